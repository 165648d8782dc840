//! A copy of what a user has after cloning and building: playbooks, inventories and the `loom`
//! stand-in at its build path.

use crate::program::{binary_path, repository_root};
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

/// A copy of the repository's `playbooks/` and `inventory/`, with a separate home directory.
pub struct Checkout {
    directory: TempDir,
}

impl Checkout {
    /// Creates a copy that is world-readable and writable by the test user.
    ///
    /// # Panics
    /// If the copy cannot be created.
    #[expect(clippy::new_without_default, reason = "it copies files")]
    pub fn new() -> Checkout {
        let directory =
            tempfile::tempdir().unwrap_or_else(|e| panic!("cannot create a directory: {e}"));
        let script = r#"set -e
            mkdir -p "$2/home" "$2/repository/target/$(uname -m)-unknown-linux-gnu/release"
            cp -r "$1/playbooks" "$1/inventory" "$2/repository"
            cp "$3" "$3-next" "$2/repository/target/$(uname -m)-unknown-linux-gnu/release"
            chmod 755 "$2"
            if [ "$(id -u)" = 0 ]; then chown -R nobody: "$2"; fi"#;
        let status = Command::new("sh")
            .args(["-c", script, "copy"])
            .arg(repository_root())
            .arg(directory.path())
            .arg(binary_path("loom"))
            .status();
        assert!(status.is_ok_and(|s| s.success()), "cannot copy the repository");
        Checkout { directory }
    }

    /// The repository's root.
    pub fn root(&self) -> PathBuf {
        self.directory.path().join("repository")
    }

    /// An initially empty home directory.
    pub fn home(&self) -> PathBuf {
        self.directory.path().join("home")
    }

    /// A path in the repository.
    pub fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.root().join(name)
    }
}
