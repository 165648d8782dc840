//! The files in every package: the binary, man pages, shell completions and licence.

use crate::Result;
use flate2::{Compression, GzBuilder};
use std::ffi::OsStr;
use std::io::Write;
use std::path::Path;
use std::process::Command;

/// A file to install under `/usr`.
pub(crate) struct PackageFile {
    /// The relative path, such as `bin/engine`.
    pub(crate) path: String,
    pub(crate) mode: u32,
    pub(crate) bytes: Vec<u8>,
}

/// All files of a package and their modification time.
pub(crate) struct Contents {
    pub(crate) items: Vec<PackageFile>,
    pub(crate) date: u32,
}

/// Where each shell looks for completions installed by packages.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "share/bash-completion/completions/engine"),
    ("fish", "share/fish/vendor_completions.d/engine.fish"),
    ("zsh", "share/zsh/site-functions/_engine"),
];

impl Contents {
    /// Collects the files. `program` may be cross-compiled, so `native_binary`, which runs on this
    /// machine, generates the man pages and completions.
    pub(crate) fn gather(program: &Path, native_binary: &Path, date: u32) -> Result<Contents> {
        let item = |path: &str, mode, bytes| PackageFile { path: path.to_owned(), mode, bytes };
        let mut items = vec![
            item("bin/engine", 0o755, std::fs::read(program)?),
            item("share/doc/engine/copyright", 0o644, include_bytes!("../../../LICENSE").to_vec()),
        ];
        for (shell, path) in COMPLETIONS {
            items.push(item(
                path,
                0o644,
                capture_stdout(native_binary, &["completions".as_ref(), shell.as_ref()])?,
            ));
        }
        let pages = tempfile::tempdir()?;
        capture_stdout(native_binary, &["man".as_ref(), pages.path().as_os_str()])?;
        for page in std::fs::read_dir(pages.path())? {
            let page = page?;
            let path = format!("share/man/man1/{}.gz", page.file_name().to_string_lossy());
            items.push(item(&path, 0o644, gzip(&std::fs::read(page.path())?)?));
        }
        items.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(Contents { items, date })
    }

    /// Returns the `engine` binary.
    pub(crate) fn program(&self) -> Result<&PackageFile> {
        self.items
            .iter()
            .find(|item| item.path == "bin/engine")
            .ok_or_else(|| "there is no binary in the package".into())
    }
}

fn capture_stdout(program: &Path, args: &[&OsStr]) -> Result<Vec<u8>> {
    let output = Command::new(program)
        .args(args)
        .output()
        .map_err(|e| format!("{}: {e}", program.display()))?;
    if !output.status.success() {
        let command = args.first().map(|arg| arg.to_string_lossy()).unwrap_or_default();
        return Err(format!(
            "`{} {command}` failed: {}",
            program.display(),
            String::from_utf8_lossy(&output.stderr)
        )
        .into());
    }
    Ok(output.stdout)
}

/// Compresses `bytes` without a timestamp in the header.
pub(crate) fn gzip(bytes: &[u8]) -> Result<Vec<u8>> {
    let mut encoder = GzBuilder::new().write(Vec::new(), Compression::new(9));
    encoder.write_all(bytes)?;
    Ok(encoder.finish()?)
}
