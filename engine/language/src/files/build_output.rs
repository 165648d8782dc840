//! Tells the project's sources from the files that a local command may write.
//!
//! Sources are the files that git tracks, and those of roles and collections, which are often installed
//! into an ignored directory. Without git nothing tells them apart, so every file counts as a source.

use super::checkout;
use crate::locks::lock;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::ops::Bound;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;

/// Files that mark their directory as a role or a collection.
const PACKAGE_MARKERS: [&str; 3] = ["meta/main.yml", "meta/main.yaml", "MANIFEST.json"];

struct Checkout {
    root: PathBuf,
    /// The untracked and ignored paths. A directory stands for everything below it.
    untracked: BTreeSet<PathBuf>,
}

/// The inner value is `None` if the project is not in git.
static CHECKOUT: Mutex<Option<Option<Checkout>>> = Mutex::new(None);

/// Makes the next question ask git again.
pub(super) fn forget() {
    *lock(&CHECKOUT) = None;
}

/// Returns the parts of a file or tree that are not sources. `path` is absolute.
pub(super) fn within(path: &Path) -> Vec<PathBuf> {
    let mut cached = lock(&CHECKOUT);
    let Some(checkout) = cached.get_or_insert_with(read_checkout) else { return Vec::new() };
    let resolved = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let mut parents = resolved.ancestors().take_while(|parent| !checkout.root.starts_with(parent));
    if parents.any(|parent| PACKAGE_MARKERS.iter().any(|marker| parent.join(marker).is_file())) {
        return Vec::new();
    }
    if !resolved.starts_with(&checkout.root)
        || resolved.ancestors().any(|parent| checkout.untracked.contains(parent))
    {
        return vec![path.to_owned()];
    }
    let below =
        checkout.untracked.range::<Path, _>((Bound::Excluded(&*resolved), Bound::Unbounded));
    below.map_while(|entry| Some(path.join(entry.strip_prefix(&resolved).ok()?))).collect()
}

fn read_checkout() -> Option<Checkout> {
    let root = checkout::root().canonicalize().ok()?;
    let output = Command::new("git")
        .args(["-c", "core.fsmonitor=false", "ls-files", "--others", "--directory", "-z"])
        .current_dir(&root)
        .stdin(Stdio::null())
        .output()
        .ok()
        .filter(|output| output.status.success())?;
    let names = output.stdout.split(|byte| *byte == 0).filter(|name| !name.is_empty());
    let untracked = names.map(|name| root.join(OsStr::from_bytes(name))).collect();
    Some(Checkout { root, untracked })
}
