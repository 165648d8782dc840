//! The Ethereum client as the playbook's own script packs it.

use crate::hosts::cache;
use crate::links::hex;
use crate::program::repository;
use sha2::{Digest, Sha256};
use std::fs::File;
use std::path::PathBuf;
use std::process::Command;

/// The archive, packed once for all runs.
///
/// # Panics
/// When npm cannot have it.
pub fn client() -> PathBuf {
    let folder = repository().join("playbooks/ethereum");
    let locked =
        std::fs::read(folder.join("roles/ethereum/files/package-lock.json")).unwrap_or_else(|e| panic!("{}: {e}", folder.display()));
    let path = cache().join(format!("ethereumjs-{}.tar.gz", hex(&Sha256::digest(locked)[..4])));
    // Several cases may want it at once, and no two archives are the same: one must not replace what another case has applied.
    let lock = File::create(path.with_extension("lock")).and_then(|file| file.lock().map(|()| file));
    let _lock = lock.unwrap_or_else(|e| panic!("{}: {e}", path.display()));
    if !path.exists() {
        let new = path.with_extension("new");
        // With the environment as it is, which says where npm's registry is.
        let packed = Command::new(folder.join("pack")).arg(&new).output().unwrap_or_else(|e| panic!("pack: {e}"));
        assert!(packed.status.success(), "{}", String::from_utf8_lossy(&packed.stderr));
        std::fs::rename(&new, &path).unwrap_or_else(|e| panic!("{}: {e}", new.display()));
    }
    path
}
