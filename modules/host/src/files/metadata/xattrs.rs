//! Reads and writes extended attributes, without following symlinks.

use crate::calls::io_error_message;
use crate::files::encoding::{decode_lossless, to_raw_bytes};
use crate::selinux;
use rustix::fs::{self, XattrFlags};
use rustix::io::Errno;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;

pub(crate) const LABEL: &str = "security.selinux";
pub(crate) const CAPABILITIES: &str = "security.capability";
pub(crate) const ACCESS_ACL: &str = "system.posix_acl_access";
pub(crate) const DEFAULT_ACL: &str = "system.posix_acl_default";

/// Signatures of the old content, and XFS's second view of the ACLs.
const NEVER_COPIED: [&str; 4] =
    ["security.ima", "security.evm", "trusted.SGI_ACL_FILE", "trusted.SGI_ACL_DEFAULT"];
/// Linux's limit for a value, and for the list of names.
const MAX_BYTES: usize = 64 << 10;

/// Values by name. An empty ACL means that the path has none.
pub(crate) type Xattrs = BTreeMap<String, Vec<u8>>;

/// Returns the attribute that stores an SELinux context.
pub(in crate::files) fn label(context: String) -> (String, Vec<u8>) {
    (LABEL.to_owned(), (context + "\0").into_bytes())
}

/// Calls `fill` with a buffer that is large enough.
fn read_with(fill: impl Fn(&mut [u8]) -> Result<usize, Errno>) -> Result<Vec<u8>, Errno> {
    let mut small = [0; 256];
    match fill(&mut small) {
        Err(Errno::RANGE) => {
            let mut large = vec![0; MAX_BYTES];
            fill(&mut large).map(|length| large[..length].to_vec())
        }
        result => result.map(|length| small[..length].to_vec()),
    }
}

/// Returns an attribute, or `None` if it is missing or this user may not read it.
pub(crate) fn read(path: &Path, name: &str) -> Option<Vec<u8>> {
    Target::Path(path).get(&to_raw_bytes(name)).ok()
}

/// Returns a path's SELinux context.
pub(crate) fn read_label(path: &Path) -> Option<String> {
    read(path, LABEL).as_deref().map(selinux::to_text)
}

/// Returns the attributes that this user may read, and that are valid on another file.
pub(super) fn read_all(path: &Path) -> io::Result<Xattrs> {
    let names = match read_with(|buffer| fs::llistxattr(path, buffer)) {
        Err(Errno::NOTSUP | Errno::NOSYS | Errno::INVAL | Errno::ACCESS | Errno::NODATA) => {
            Vec::new()
        }
        names => names?,
    };
    let names = names.split(|byte| *byte == 0).map(decode_lossless);
    Ok(names
        .filter(|name| !name.is_empty() && !NEVER_COPIED.contains(&name.as_str()))
        .filter_map(|name| read(path, &name).map(|value| (name, value)))
        .collect())
}

/// The file whose attributes are set.
#[derive(Clone, Copy)]
pub(in crate::files) enum Target<'a> {
    Path(&'a Path),
    Open(&'a File),
}

impl Target<'_> {
    fn get(self, name: &[u8]) -> Result<Vec<u8>, Errno> {
        read_with(|buffer| match self {
            Target::Path(path) => fs::lgetxattr(path, name, buffer),
            Target::Open(file) => fs::fgetxattr(file, name, buffer),
        })
    }

    /// Sets an attribute unless it has that value, which this user may not be allowed to set.
    fn set(self, name: &str, value: &[u8]) -> Result<(), Errno> {
        let is_removal = value.is_empty() && [ACCESS_ACL, DEFAULT_ACL].contains(&name);
        let name = &to_raw_bytes(name)[..];
        if self.get(name).map_or(is_removal, |current| current == value) {
            return Ok(());
        }
        match self {
            Target::Path(path) if is_removal => fs::lremovexattr(path, name),
            Target::Open(file) if is_removal => fs::fremovexattr(file, name),
            Target::Path(path) => fs::lsetxattr(path, name, value, XattrFlags::empty()),
            Target::Open(file) => fs::fsetxattr(file, name, value, XattrFlags::empty()),
        }
    }

    /// Sets attributes. Call it after `chown`, which removes capabilities, and before `chmod`,
    /// because an ACL changes the mode. Skips those that the file system or this user cannot set,
    /// but fails if SELinux refuses a context.
    pub(in crate::files) fn set_all(self, xattrs: &Xattrs) -> io::Result<()> {
        // Reverse order sets `user.*` before an ACL can make the file read-only.
        for (name, value) in xattrs.iter().rev() {
            match self.set(name, value) {
                Ok(()) | Err(Errno::NOTSUP) => {}
                Err(errno) if name == LABEL && selinux::is_enabled() => {
                    let error = io::Error::from(errno);
                    let (context, reason) = (selinux::to_text(value), io_error_message(&error));
                    let message = format!("cannot set the SELinux context {context}: {reason}");
                    return Err(io::Error::new(error.kind(), message));
                }
                Err(errno @ (Errno::PERM | Errno::ACCESS | Errno::INVAL)) => {
                    tracing::debug!(%errno, "skipping an extended attribute");
                }
                Err(errno) => return Err(errno.into()),
            }
        }
        Ok(())
    }
}
