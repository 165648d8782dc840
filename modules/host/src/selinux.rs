//! Queries the kernel's SELinux interface.

use rustix::fs::StatVfsMountFlags;
use std::fs::{self, OpenOptions};
use std::io::{self, Read, Write};
use std::path::Path;
use std::sync::OnceLock;

const SELINUXFS: &str = "/sys/fs/selinux";
pub(crate) const CONFIG_FILE: &str = "/etc/selinux/config";

/// The `statfs` types of NFS, FUSE, vboxsf, ramfs, 9p and FAT, whose files share the mount's context.
const SINGLE_CONTEXT_FILESYSTEMS: [u32; 6] =
    [0x6969, 0x6573_5546, 0x786f_4256, 0x8584_58f6, 0x0102_1997, 0x4d44];

/// Returns true if SELinux is enabled, which only a reboot changes. As in libselinux, it is disabled
/// in a container that sees its host's interface read-only, or has no configuration.
pub(crate) fn is_enabled() -> bool {
    static IS_ENABLED: OnceLock<bool> = OnceLock::new();
    *IS_ENABLED.get_or_init(|| {
        rustix::fs::statvfs(Path::new(SELINUXFS).join("enforce"))
            .is_ok_and(|mount| !mount.f_flag.contains(StatVfsMountFlags::RDONLY))
            && Path::new(CONFIG_FILE).exists()
    })
}

/// Converts a value from the kernel, which may have a terminator, to a string.
pub(crate) fn to_text(value: &[u8]) -> String {
    String::from_utf8_lossy(value).trim_end_matches(['\0', '\n']).to_owned()
}

/// Reads a file of the interface, such as `enforce`.
pub(crate) fn read(name: &str) -> io::Result<String> {
    Ok(to_text(&fs::read(Path::new(SELINUXFS).join(name))?))
}

/// Returns true if contexts have a level.
pub(crate) fn has_levels() -> bool {
    static HAS_LEVELS: OnceLock<bool> = OnceLock::new();
    *HAS_LEVELS.get_or_init(|| read("mls").map_or(true, |flag| flag == "1"))
}

fn query(name: &str, request: &str) -> io::Result<String> {
    let path = Path::new(SELINUXFS).join(name);
    let mut file = OpenOptions::new().read(true).write(true).open(path)?;
    file.write_all(request.as_bytes())?;
    let mut response = Vec::new();
    file.read_to_end(&mut response)?;
    Ok(to_text(&response))
}

/// Returns a context as the kernel reports it, with aliases resolved and categories merged. Fails
/// with `InvalidInput` if the policy does not define it.
pub(crate) fn canonical_context(context: &str) -> io::Result<String> {
    query("context", context)
}

/// Returns the context that an object of this class would get if this process created it at `path`.
pub(crate) fn inherited_context(
    path: &Path,
    class: &str,
    directory_context: &str,
) -> io::Result<String> {
    let process = to_text(&fs::read("/proc/self/attr/current")?);
    let class = read(&format!("class/{class}/index"))?;
    let name = path.file_name().unwrap_or_default().as_encoded_bytes();
    let name: String = name.iter().map(|byte| format!("%{byte:02x}")).collect();
    query("create", &format!("{process} {directory_context} {class} {name}"))
}

/// Returns true if the file system of a path, which need not exist, has one context for all files.
pub(crate) fn has_single_context(path: &Path) -> bool {
    path.ancestors()
        .filter(|ancestor| !ancestor.is_symlink())
        .find_map(|ancestor| rustix::fs::statfs(ancestor).ok())
        .is_some_and(|mount| SINGLE_CONTEXT_FILESYSTEMS.contains(&(mount.f_type as u32)))
}
