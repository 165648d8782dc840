//! The block store, which holds only the height of the chain.

use super::Error;
use super::home::DATA;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

pub(crate) const BLOCK_INTERVAL: Duration = Duration::from_millis(250);

/// A node's blocks.
pub(crate) struct Chain {
    height: AtomicU64,
    file: File,
}

impl Chain {
    /// Opens the block store. As in Tendermint, it exists from the first start, before any block.
    pub(crate) fn open(home: &Path) -> Result<Chain, Error> {
        let path = home.join(DATA).join("blockstore.db");
        let open = || -> io::Result<Chain> {
            std::fs::create_dir_all(&path)?;
            let file = File::options()
                .read(true)
                .write(true)
                .create(true)
                .truncate(false)
                .open(path.join("height"))?;
            let mut bytes = [0; size_of::<u64>()];
            file.set_len(bytes.len() as u64)?;
            file.read_exact_at(&mut bytes, 0)?;
            Ok(Chain { height: u64::from_le_bytes(bytes).into(), file })
        };
        open().map_err(|cause| Error::Io { path, cause })
    }

    pub(crate) fn height(&self) -> u64 {
        self.height.load(Ordering::Relaxed)
    }

    /// Accepts the blocks of a peer with this height.
    pub(crate) fn catch_up(&self, height: u64) {
        self.height.fetch_max(height, Ordering::Relaxed);
    }

    pub(crate) fn add_block(&self) -> Result<(), Error> {
        let height = self.height.fetch_add(1, Ordering::Relaxed) + 1;
        let written = self.file.write_all_at(&height.to_le_bytes(), 0);
        written.map_err(|cause| Error::Io { path: DATA.into(), cause })
    }
}

/// Tendermint commits a block with more than two thirds of the voting power.
pub(crate) fn can_commit(present_power: u64, total_power: u64) -> bool {
    3 * present_power > 2 * total_power
}

#[cfg(test)]
mod tests {
    use super::can_commit;

    #[test]
    fn two_thirds_are_not_enough() {
        assert!(can_commit(1, 1) && can_commit(3, 4));
        assert!(!can_commit(2, 3) && !can_commit(2, 4));
    }
}
