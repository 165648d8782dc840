//! The Ethereum client, packaged by the playbook's own script.

use crate::hosts::cache_dir;
use crate::program::repository_root;
use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use std::fs::File;
use std::path::PathBuf;
use std::process::Command;

/// Returns the archive, which is built once and cached.
///
/// # Panics
/// If npm cannot fetch the client.
pub fn client_archive() -> PathBuf {
    let directory = repository_root().join("playbooks/ethereum");
    let package_lock = std::fs::read(directory.join("roles/ethereum/files/package-lock.json"))
        .unwrap_or_else(|e| panic!("{}: {e}", directory.display()));
    let path = cache_dir()
        .join(format!("ethereumjs-{}.tar.gz", HEXLOWER.encode(&Sha256::digest(package_lock)[..4])));
    // Tests may request it concurrently and the archive is not reproducible, so never replace one
    // that another test has applied.
    let lock =
        File::create(path.with_extension("lock")).and_then(|file| file.lock().map(|()| file));
    let _lock = lock.unwrap_or_else(|e| panic!("{}: {e}", path.display()));
    if !path.exists() {
        let new = path.with_extension("new");
        // Inherit the environment, which specifies the npm registry.
        let packed = Command::new(directory.join("pack"))
            .arg(&new)
            .output()
            .unwrap_or_else(|e| panic!("pack: {e}"));
        assert!(packed.status.success(), "{}", String::from_utf8_lossy(&packed.stderr));
        std::fs::rename(&new, &path).unwrap_or_else(|e| panic!("{}: {e}", new.display()));
    }
    path
}
