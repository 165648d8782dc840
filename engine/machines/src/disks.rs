//! A machine's disks: a copy-on-write overlay on its image, and empty extra disks.

use crate::error::{io_error, output_of};
use language::diagnostic::{Diagnostic, Result};
use std::fs::{self, File};
use std::io::Read;
use std::path::Path;
use std::process::Command;

const BASE_FILE: &str = "base.img";
const QCOW2_MAGIC: &[u8] = b"QFI\xfb";
/// The qcow2 feature bit for data that is stored in another file.
const QCOW2_EXTERNAL_DATA: u64 = 1 << 2;
/// The magic numbers of xz, gzip, zstd and zip.
const ARCHIVE_MAGICS: [&[u8]; 4] = [b"\xfd7zXZ", b"\x1f\x8b", b"\x28\xb5\x2f\xfd", b"PK\x03\x04"];

/// The start of a disk image.
pub(crate) struct Header(Vec<u8>);

impl Header {
    pub(crate) fn read(path: &Path) -> Result<Header> {
        let mut bytes = Vec::new();
        File::open(path)
            .and_then(|file| file.take(80).read_to_end(&mut bytes))
            .map_err(io_error("read", path))?;
        Ok(Header(bytes))
    }

    fn is_qcow2(&self) -> bool {
        self.0.starts_with(QCOW2_MAGIC)
    }

    /// Returns the big-endian number in a range of bytes.
    fn read_be(&self, offset: usize, length: usize) -> u64 {
        self.0
            .iter()
            .skip(offset)
            .take(length)
            .fold(0, |number, byte| (number << 8) | u64::from(*byte))
    }

    /// Fails unless this is a raw image or a self-contained qcow2 image. An image that names another
    /// file would let the guest read that file on the controller.
    pub(crate) fn check(&self, name: &str) -> Result<()> {
        let has_external_data =
            self.read_be(4, 4) >= 3 && self.read_be(72, 8) & QCOW2_EXTERNAL_DATA != 0;
        let why = if self.is_qcow2() && (self.read_be(8, 8) != 0 || has_external_data) {
            "refers to another file"
        } else if ARCHIVE_MAGICS.iter().any(|magic| self.0.starts_with(magic)) {
            "is a compressed archive"
        } else {
            return Ok(());
        };
        let error = Diagnostic::input(format!("the image `{name}` {why}"));
        Err(Box::new(error.hint("use a raw image or a self-contained qcow2 image")))
    }
}

/// Returns the file name of a disk. The root disk has index 0.
pub(crate) fn file_name(index: usize) -> String {
    format!("disk{index}.qcow2")
}

/// Creates the root disk in a machine's directory.
pub(crate) fn create_root(directory: &Path, image: &Path) -> Result<()> {
    // With its own link to the image, the machine survives the deletion of the cache.
    let base = directory.join(BASE_FILE);
    if let Err(error) = fs::hard_link(image, &base) {
        tracing::debug!(%error, "cannot link the image; copying it");
        fs::copy(image, &base).map_err(io_error("create", &base))?;
    }
    let format = if Header::read(&base)?.is_qcow2() { "qcow2" } else { "raw" };
    qemu_img(directory, "create", &["-b", BASE_FILE, "-F", format, &file_name(0)])
}

/// Creates missing disks and enlarges those that are smaller than `sizes`. Never shrinks a disk.
pub(crate) fn grow(directory: &Path, sizes: &[u64]) -> Result<()> {
    for (index, bytes) in sizes.iter().enumerate() {
        let file = file_name(index);
        let path = directory.join(&file);
        if index > 0 && !path.exists() {
            qemu_img(directory, "create", &[&file, &bytes.to_string()])?;
        } else if Header::read(&path)?.read_be(24, 8) < *bytes {
            qemu_img(directory, "resize", &[&file, &bytes.to_string()])?;
        }
    }
    Ok(())
}

fn qemu_img(directory: &Path, action: &str, arguments: &[&str]) -> Result<()> {
    let mut command = Command::new("qemu-img");
    output_of(command.args([action, "-q", "-f", "qcow2"]).args(arguments).current_dir(directory))
        .map(drop)
}
