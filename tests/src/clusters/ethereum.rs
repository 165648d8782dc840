//! The Ethereum client, packaged by the playbook's own script.

use crate::hosts::cache;
use crate::links::hex;
use crate::program::repository;
use sha2::{Digest, Sha256};
use std::fs::File;
use std::path::PathBuf;
use std::process::Command;

/// Returns the archive, which is built once and cached.
///
/// # Panics
/// If npm cannot fetch the client.
pub fn client() -> PathBuf {
    let folder = repository().join("playbooks/ethereum");
    let locked = std::fs::read(folder.join("roles/ethereum/files/package-lock.json"))
        .unwrap_or_else(|e| panic!("{}: {e}", folder.display()));
    let path = cache().join(format!("ethereumjs-{}.tar.gz", hex(&Sha256::digest(locked)[..4])));
    // Tests may request it concurrently and the archive is not reproducible, so never replace one
    // that another test has applied.
    let lock =
        File::create(path.with_extension("lock")).and_then(|file| file.lock().map(|()| file));
    let _lock = lock.unwrap_or_else(|e| panic!("{}: {e}", path.display()));
    if !path.exists() {
        let new = path.with_extension("new");
        // Inherit the environment, which specifies the npm registry.
        let packed = Command::new(folder.join("pack"))
            .arg(&new)
            .output()
            .unwrap_or_else(|e| panic!("pack: {e}"));
        assert!(packed.status.success(), "{}", String::from_utf8_lossy(&packed.stderr));
        std::fs::rename(&new, &path).unwrap_or_else(|e| panic!("{}: {e}", new.display()));
    }
    path
}
