//! The `stat` module: returns a path's metadata.

use host::Host;
use host::files::encoding;
use host::files::{FileKind, Stat, attribute_names};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

protocol::choices! {
    pub enum Algorithm {
        Md5 = "md5",
        Sha1 = "sha1",
        Sha224 = "sha224",
        Sha256 = "sha256",
        Sha384 = "sha384",
        Sha512 = "sha512",
    }
}

contract::arguments! {
    pub struct Args {
        /// The path to inspect.
        path ["dest", "name"]: PathBuf,
        /// If true, inspect a symlink's target instead of the link.
        follow: bool = false,
        /// If true, return the `checksum` of a regular file.
        get_checksum: bool = true,
        /// The hash algorithm for `checksum`.
        checksum_algorithm ["checksum", "checksum_algo"]: Algorithm = Algorithm::Sha1,
        /// If true, return `mimetype` and `charset`.
        get_mime ["mime", "mime_type", "mime-type"]: bool = true,
        /// If true, return the file attributes that `lsattr` shows.
        get_attributes ["attr", "attributes"]: bool = true,
        /// If true, return the SELinux user, role, type and level as `selinux_context`.
        get_selinux_context: bool = false,
        /// If true, also return the MD5 digest as `md5`, as Ansible did until version 2.13. Prints
        /// a warning; use `checksum` instead.
        get_md5: bool = false,
    }
}

contract::module! {
    name: "stat", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Reads,
    traits: [only_touches_files],
    doc: "Returns a path's metadata as `stat`: whether it exists (`stat.exists`), its type, mode, \
          owner, size, timestamps and checksum.",
    examples: [r#"{"path": "/etc/passwd", "checksum_algorithm": "sha256"}"#, r#"{"path": "/scratch/none"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path =
        if args.follow { host.files().resolve_symlinks(&args.path)? } else { args.path.clone() };
    let stat = host.files().stat(&path)?;
    let Some(stat) = stat else {
        host.files().require_certain_absence(&path)?;
        return Ok(Outcome::new().with("stat", Value::map([("exists", Value::Bool(false))])));
    };
    let mut fields = Map::default();
    let mut add = |name: &str, value: Value| fields.insert(Value::str(name), value);
    add("exists", true.into());
    add("path", args.path.display().to_string().into());
    for (name, value) in inode_fields(&stat) {
        add(name, value);
    }
    // Access checks on a symlink apply to its target.
    let target = match stat.kind {
        FileKind::Link => match host.files().stat_followed(&args.path) {
            Err(ModuleError::Failed(_)) => None,
            found => found?,
        },
        _ => Some(stat.clone()),
    };
    for (name, bit) in [("readable", 4), ("writeable", 2), ("executable", 1)] {
        add(name, target.as_ref().is_some_and(|stat| is_accessible(stat, bit)).into());
    }
    if let Some(target) = &stat.target {
        // A symlink loop cannot be resolved, so use the link's own path.
        let source = match host.follow_symlink(&args.path) {
            Err(ModuleError::Failed(_)) => formats::paths::normalize(&args.path),
            resolved => resolved?,
        };
        fields.insert(Value::str("lnk_source"), source.display().to_string().into());
        fields.insert(Value::str("lnk_target"), target.display().to_string().into());
    }
    let counts = [("block_size", stat.blocks.1), ("device_type", stat.device_type)];
    fields.extend(counts.map(|(name, count)| (Value::str(name), count.into())));
    add_owner_names(host, &stat, &mut fields)?;
    if args.get_checksum && stat.kind == FileKind::File {
        let digest = digest_or_unknown(host, &args.path, args.checksum_algorithm.word())?;
        fields.insert(Value::str("checksum"), digest);
    }
    if args.get_md5 && stat.kind == FileKind::File {
        host.warn("`get_md5` was removed from Ansible: `checksum_algorithm: md5` returns the digest as `checksum`".to_string());
        let digest = digest_or_unknown(host, &args.path, "md5")?;
        fields.insert(Value::str("md5"), digest);
    }
    if args.get_mime {
        let mime_info = match host.files().mime_type_and_charset(&args.path, &stat) {
            Err(ModuleError::Unknown(_)) => None,
            mime_info => mime_info?,
        };
        let (mimetype, charset) = mime_info.unwrap_or(("unknown", "unknown"));
        fields.insert(Value::str("mimetype"), mimetype.into());
        fields.insert(Value::str("charset"), charset.into());
    }
    if args.get_selinux_context {
        let context = host.files().selinux_context(&args.path);
        let parts = context.map_or_else(
            || vec![Value::Null; 3],
            |parts| parts.into_iter().map(Value::from).collect(),
        );
        fields.insert(Value::str("selinux_context"), Value::list(parts));
    }
    if args.get_attributes {
        let letters = host.files().attribute_letters(&args.path, &stat).unwrap_or_default();
        fields.insert(
            Value::str("attributes"),
            Value::list(attribute_names(&letters).into_iter().map(Value::str)),
        );
        fields.insert(Value::str("attr_flags"), letters.into());
        if let Some(generation) = host.files().inode_generation(&args.path, &stat) {
            fields.insert(Value::str("version"), generation.to_string().into());
        }
    }
    host.mark_uncertain_values(&path, &mut fields);
    Ok(Outcome::new().with("stat", fields))
}

/// Returns a file's digest, which is unknown if a plan cannot know the file's content.
fn digest_or_unknown(host: &mut Host, path: &Path, algorithm: &str) -> Result<Value, ModuleError> {
    let mut files = host.files();
    match files.require_lasting_content(path).and_then(|()| files.digest(path, algorithm)) {
        Err(ModuleError::Unknown(reason)) => Ok(Value::unknown(reason)),
        digest => digest.map(Value::from),
    }
}

/// Adds the owner's and group's names, if the host can resolve them.
pub(crate) fn add_owner_names(
    host: &mut Host,
    stat: &Stat,
    fields: &mut Map,
) -> Result<(), ModuleError> {
    if let Some(name) = host.user_name(stat.uid)? {
        fields.insert(Value::str("pw_name"), name.into());
    }
    if let Some(name) = host.group_name(stat.gid)? {
        fields.insert(Value::str("gr_name"), name.into());
    }
    Ok(())
}

/// Returns the fields that come from the inode alone, under Ansible's names.
pub(crate) fn inode_fields(stat: &Stat) -> Vec<(&'static str, Value)> {
    let kind = |kind: FileKind| Value::Bool(stat.kind == kind);
    let bit = |bit: u32| Value::Bool(stat.mode & bit != 0);
    vec![
        // Unlike in other modules, a four-digit mode gets no leading zero.
        ("mode", format!("{:04o}", stat.mode).into()),
        ("isdir", kind(FileKind::Directory)),
        ("ischr", kind(FileKind::CharDevice)),
        ("isblk", kind(FileKind::BlockDevice)),
        ("isreg", kind(FileKind::File)),
        ("isfifo", kind(FileKind::Fifo)),
        ("islnk", kind(FileKind::Link)),
        ("issock", kind(FileKind::Socket)),
        ("uid", stat.uid.into()),
        ("gid", stat.gid.into()),
        ("size", stat.size.into()),
        ("blocks", stat.blocks.0.into()),
        // The kernel counts 512-byte blocks, regardless of the file system's block size.
        ("disk_usage_bytes", (stat.blocks.0 * 512).into()),
        ("inode", stat.inode.into()),
        ("dev", stat.device.into()),
        ("nlink", stat.links.into()),
        ("atime", stat.times.0.into()),
        ("mtime", stat.times.1.into()),
        ("ctime", stat.times.2.into()),
        ("wusr", bit(0o200)),
        ("rusr", bit(0o400)),
        ("xusr", bit(0o100)),
        ("wgrp", bit(0o020)),
        ("rgrp", bit(0o040)),
        ("xgrp", bit(0o010)),
        ("woth", bit(0o002)),
        ("roth", bit(0o004)),
        ("xoth", bit(0o001)),
        ("isuid", bit(0o4000)),
        ("isgid", bit(0o2000)),
    ]
}

/// Returns true if the mode grants the effective user `bit` (4 read, 2 write, 1 execute). Root can
/// read and write everything, and execute any file that has an execute bit.
fn is_accessible(stat: &Stat, bit: u32) -> bool {
    let user = rustix::process::geteuid().as_raw();
    if user == 0 {
        return bit != 1 || stat.mode & 0o111 != 0;
    }
    let group = rustix::process::getegid().as_raw();
    let in_group = group == stat.gid
        || rustix::process::getgroups().is_ok_and(|all| all.iter().any(|g| g.as_raw() == stat.gid));
    let shift = match (user == stat.uid, in_group) {
        (true, _) => 6,
        (false, true) => 3,
        (false, false) => 0,
    };
    stat.mode >> shift & bit != 0
}

/// Builds one item of the `files` result of `find`: the path and its stat fields.
pub(crate) fn find_result_item(path: &Path, stat: &Stat) -> Map {
    let mut fields = Map::default();
    fields
        .insert(Value::str("path"), encoding::decode_lossless(path.as_os_str().as_bytes()).into());
    fields.extend(inode_fields(stat).into_iter().map(|(name, value)| (Value::str(name), value)));
    fields
}

#[cfg(test)]
mod tests {
    use super::MODULE;
    use contract::test_support::ModuleHarness;
    use protocol::value::Value;
    use serde_json::json;

    #[test]
    fn shows_files_and_links() {
        let mut harness = ModuleHarness::new();
        harness.write("f", "x");
        harness.write("suid", "x");
        std::fs::set_permissions(
            harness.path("suid"),
            std::os::unix::fs::PermissionsExt::from_mode(0o4755),
        )
        .unwrap();
        std::os::unix::fs::symlink("f", harness.path("l")).unwrap();
        let mut stat =
            |args| harness.assert_converges(&MODULE, args).0.returns.get("stat").cloned().unwrap();
        let file = stat(json!({"path": "/scratch/f", "checksum_algorithm": "md5"}));
        assert_eq!(file.get("checksum"), Some(&Value::str("9dd4e461268c8034f5c8564e155c67a6")));
        assert_eq!(file.get("md5"), None);
        let old = stat(json!({"path": "/scratch/f", "get_md5": true}));
        assert_eq!(old.get("md5"), Some(&Value::str("9dd4e461268c8034f5c8564e155c67a6")));
        assert_eq!(
            (file.get("mimetype"), file.get("charset")),
            (Some(&Value::str("text/plain")), Some(&Value::str("us-ascii")))
        );
        assert_eq!(
            (file.get("isreg"), file.get("size")),
            (Some(&Value::Bool(true)), Some(&Value::Int(1)))
        );
        let counts = ["blocks", "block_size", "device_type"]
            .map(|name| file.get(name).and_then(Value::as_int).unwrap());
        assert!(counts[0] >= 1 && counts[1] >= 512 && counts[2] == 0, "{counts:?}");
        assert_eq!(stat(json!({"path": "/dev/null"})).get("device_type"), Some(&Value::Int(0x103)));
        assert_eq!(stat(json!({"path": "/scratch/suid"})).get("mode"), Some(&Value::str("4755")));
        let link = stat(json!({"path": "/scratch/l"}));
        assert_eq!(
            (link.get("lnk_target"), link.get("islnk")),
            (Some(&Value::str("f")), Some(&Value::Bool(true)))
        );
        assert!(link.get("lnk_source").unwrap().to_string().ends_with("/f"));
        assert_eq!(
            stat(json!({"path": "/scratch/l", "follow": true})).get("isreg"),
            Some(&Value::Bool(true))
        );
        std::os::unix::fs::symlink("own", harness.path("own")).unwrap();
        let mut stat =
            |args| harness.assert_converges(&MODULE, args).0.returns.get("stat").cloned().unwrap();
        assert!(
            stat(json!({"path": "/scratch/own"}))
                .get("lnk_source")
                .unwrap()
                .to_string()
                .ends_with("/own")
        );
        assert_eq!(stat(json!({"path": "/scratch/no"})).to_string(), "{'exists': False}");
    }
}
