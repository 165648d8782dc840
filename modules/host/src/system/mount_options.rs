//! Compares mount options with those in force. Only options that the kernel reports reliably are
//! compared.

use super::mounts::{ActiveMount, FstabEntry};
use crate::Host;
use protocol::outcome::ModuleError;
use std::path::Path;

/// Flags that the kernel reports, each with the options that clear it.
const FLAGS: [(&str, &[&str]); 8] = [
    ("ro", &["rw"]),
    ("nosuid", &["suid"]),
    ("nodev", &["dev"]),
    ("noexec", &["exec"]),
    ("noatime", &["atime", "strictatime"]),
    ("nodiratime", &["diratime"]),
    ("nosymfollow", &["symfollow"]),
    ("sync", &["async"]),
];

/// File systems that are read-only regardless of their options.
const READ_ONLY_TYPES: [&str; 5] = ["iso9660", "udf", "squashfs", "erofs", "cramfs"];

/// The kernel rounds the size of a tmpfs up to whole pages.
const MAX_PAGE_BYTES: u64 = 64 << 10;

/// Returns those of the `wanted` options that are not in force. `defaults` asks for nothing:
/// lifting a restriction that an administrator or the kernel has added is not safe.
pub(super) fn inactive_options<'a>(mounted: &ActiveMount, wanted: &'a str) -> Vec<&'a str> {
    let is_bind = wanted.split(',').any(|option| matches!(option, "bind" | "rbind"));
    let mut missing = Vec::new();
    for (flag, opposites) in FLAGS {
        let Some(option) = deciding_option(wanted, flag, opposites) else { continue };
        let is_set = deciding_option(&mounted.options, flag, opposites)
            .is_some_and(|found| !opposites.contains(&found));
        // `sync` belongs to the file system, which a bind mount shares with its source.
        let is_fixed = flag == "sync" && is_bind
            || option == "rw" && READ_ONLY_TYPES.contains(&mounted.fstype.as_str());
        if is_set == opposites.contains(&option) && !is_fixed && !missing.contains(&option) {
            missing.push(option);
        }
    }
    if mounted.fstype == "tmpfs"
        && !is_bind
        && let (Some((_, current)), Some((option, bytes))) =
            (size_option(&mounted.options), size_option(wanted))
        && current.abs_diff(bytes) >= MAX_PAGE_BYTES
    {
        missing.push(option);
    }
    missing
}

/// Warns if the file system is mounted with restrictions that `line` does not have. They are not
/// lifted, because the kernel makes a damaged file system read-only.
///
/// # Errors
/// The mount table cannot be read.
pub fn warn_about_undeclared_restrictions(
    host: &mut Host,
    line: &FstabEntry,
) -> Result<(), ModuleError> {
    let Some(mounted) = host.mounts().active_mount_at(Path::new(&line.path))? else {
        return Ok(());
    };
    let restrictions = undeclared_restrictions(&mounted, &line.options);
    if !restrictions.is_empty() {
        let opposites: Vec<&str> =
            restrictions.iter().map(|flag| flag.strip_prefix("no").unwrap_or("rw")).collect();
        host.warn(format!(
            "{} is mounted with `{}`, which `opts` does not ask for. To lift that, add `{}` to `opts`",
            line.path,
            restrictions.join(","),
            opposites.join(",")
        ));
    }
    Ok(())
}

/// Returns the restrictions that are in force although `wanted` neither sets nor clears them.
fn undeclared_restrictions(mounted: &ActiveMount, wanted: &str) -> Vec<&'static str> {
    // A bind mount inherits these from its source, and the helper of a FUSE file system adds them.
    let has_implicit_flags = mounted.fstype.starts_with("fuse")
        || wanted.split(',').any(|option| matches!(option, "bind" | "rbind"));
    let is_reported = |flag: &str| match flag {
        "ro" => !READ_ONLY_TYPES.contains(&mounted.fstype.as_str()),
        "nosuid" | "nodev" | "noexec" => !has_implicit_flags,
        _ => false,
    };
    let is_undeclared = |(flag, opposites): &(&str, &[&str])| {
        is_reported(flag)
            && deciding_option(&mounted.options, flag, opposites) == Some(*flag)
            && deciding_option(wanted, flag, opposites).is_none()
    };
    FLAGS.into_iter().filter(is_undeclared).map(|(flag, _)| flag).collect()
}

/// Returns an option for the root of a tmpfs that differs. A remount accepts these and ignores them.
pub(super) fn ignored_by_remount<'a>(mounted: &ActiveMount, wanted: &'a str) -> Option<&'a str> {
    let differs = |option: &&str| {
        let Some((name, value)) = option.split_once('=') else { return false };
        // The kernel omits the defaults.
        let default = match name {
            "mode" => "1777",
            "uid" | "gid" => "0",
            _ => return false,
        };
        let mut reported = mounted.options.split(',').filter_map(|other| other.split_once('='));
        let current =
            reported.find(|(other, _)| *other == name).map_or(default, |(_, value)| value);
        current.trim_start_matches('0') != value.trim_start_matches('0')
    };
    wanted.split(',').find(differs).filter(|_| mounted.fstype == "tmpfs")
}

/// Returns the last option that sets or clears `flag`.
fn deciding_option<'a>(options: &'a str, flag: &str, opposites: &[&str]) -> Option<&'a str> {
    let implies = |option: &str| match option {
        "user" | "users" => matches!(flag, "nosuid" | "nodev" | "noexec"),
        "owner" | "group" => matches!(flag, "nosuid" | "nodev"),
        _ => false,
    };
    // The kernel prefers `strictatime` to `noatime` in any order.
    let strict = options.split(',').find(|option| flag == "noatime" && *option == "strictatime");
    strict.or_else(|| {
        options
            .rsplit(',')
            .find(|option| *option == flag || opposites.contains(option) || implies(option))
    })
}

/// Returns the `size` option and its value in bytes; `None` for a percentage.
fn size_option(options: &str) -> Option<(&str, u64)> {
    let option = options.rsplit(',').find(|option| option.starts_with("size="))?;
    let value = option.strip_prefix("size=")?.to_ascii_lowercase();
    let digits = value.trim_end_matches(char::is_alphabetic);
    let power = ["", "k", "m", "g", "t"].iter().position(|unit| *unit == &value[digits.len()..])?;
    Some((option, digits.parse::<u64>().ok()?.checked_mul(1 << (10 * power))?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remount_ignores_a_new_mode_or_owner_of_a_tmpfs() {
        let [path, source, fstype, options] =
            ["/mnt", "tmpfs", "tmpfs", "rw,mode=755"].map(String::from);
        let mounted = ActiveMount { path, source, fstype, options };
        assert_eq!(ignored_by_remount(&mounted, "size=1m,mode=0755,uid=0"), None);
        assert_eq!(ignored_by_remount(&mounted, "mode=0755,gid=5"), Some("gid=5"));
    }

    #[test]
    fn restrictions_that_nobody_declared() {
        for (fstype, current, wanted, expected) in [
            ("ext4", "ro,noexec,noatime", "defaults", "ro,noexec"),
            ("ext4", "ro,nosuid,nodev,noexec", "ro,user", ""),
            ("ext4", "ro,nosuid", "bind", "ro"),
            ("fuse.sshfs", "rw,nosuid,nodev", "defaults", ""),
            ("iso9660", "ro", "loop", ""),
        ] {
            let [path, source, fstype, options] = ["/mnt", "x", fstype, current].map(String::from);
            let mounted = ActiveMount { path, source, fstype, options };
            assert_eq!(undeclared_restrictions(&mounted, wanted).join(","), expected, "{current}");
        }
    }

    #[test]
    fn options_that_are_not_in_force() {
        for (fstype, current, wanted, expected) in [
            ("ext4", "rw,relatime", "ro", "ro"),
            ("ext4", "ro,nosuid", "nosuid,ro", ""),
            ("ext4", "ro", "rw", "rw"),
            ("ext4", "ro,noexec", "defaults,x-a,dev", ""),
            ("ext4", "rw,nosuid", "noexec,nosuid,noatime", "noexec,noatime"),
            ("ext4", "rw", "noexec,exec", ""),
            ("ext4", "rw,nosuid,nodev", "user,exec", ""),
            ("ext4", "rw,nosuid,nodev,noexec", "exec,user", ""),
            ("ext4", "rw", "user", "user"),
            ("ext4", "rw", "strictatime,noatime", ""),
            ("ext4", "rw", "bind,sync", ""),
            ("iso9660", "ro", "rw,loop", ""),
            ("tmpfs", "rw,size=8192k", "size=8M", ""),
            ("tmpfs", "rw,size=8192k", "size=1g", "size=1g"),
            ("tmpfs", "rw,size=8192k", "size=10%", ""),
        ] {
            let mounted = ActiveMount {
                path: "/mnt".into(),
                source: "x".into(),
                fstype: fstype.into(),
                options: current.into(),
            };
            assert_eq!(
                inactive_options(&mounted, wanted).join(","),
                expected,
                "{current} and {wanted}"
            );
        }
    }
}
