//! The height of the chain. Blocks are only counted: they are neither exchanged nor stored.

use crate::peers::Node;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

const BLOCK_INTERVAL: Duration = Duration::from_millis(250);

/// The number of blocks since the node started.
#[derive(Default)]
pub(crate) struct Chain(AtomicU64);

impl Chain {
    pub(crate) fn height(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    /// Adds empty blocks forever, whenever enough validators are connected.
    pub(crate) fn grow(&self, node: &Node) {
        loop {
            std::thread::sleep(BLOCK_INTERVAL);
            // A node starts only if the genesis lists it, so every peer is a validator.
            if can_commit(node.connected().len() + 1, node.identity().genesis.validators) {
                self.0.fetch_add(1, Ordering::Relaxed);
            }
        }
    }
}

/// Tendermint commits a block with the votes of more than two thirds of the validators.
fn can_commit(present: usize, validators: usize) -> bool {
    3 * present > 2 * validators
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
