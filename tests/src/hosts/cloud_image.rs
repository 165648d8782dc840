//! The disk image for tests that boot virtual machines.

use super::cache_dir;
use crate::Failure;
use crate::program::repository_root;
use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use std::fs::File;
use std::path::PathBuf;
use std::process::Command;

/// Returns a cloud image made from Debian's packages, and builds it unless it is cached.
///
/// # Errors
/// If the image cannot be built, which needs root.
pub fn cloud_image() -> Result<PathBuf, Failure> {
    let script = repository_root().join("tests/tests/clusters/machines/image.sh");
    let digest = HEXLOWER.encode(&Sha256::digest(std::fs::read(&script)?));
    let image = cache_dir().join(format!("cloud-{}.qcow2", &digest[..8]));
    std::fs::create_dir_all(cache_dir())?;
    let lock = File::create(cache_dir().join("cloud.lock"))?;
    lock.lock()?;
    if !image.exists() && !Command::new(script).arg(&image).status()?.success() {
        return Err("cannot build the cloud image".into());
    }
    Ok(image)
}
