//! The `filesystem` module: creates and removes file systems on block devices.

mod uuid;

use contract::{arguments, module};
use host::files::FileKind;
use host::overlay::creators::HostObject;
use host::system::devices::{describe_signatures, is_partition_table};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::Path;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    struct Args {
        @no_leading_dash ["dev", "fstype"];
        @paths [dev];
        /// Path of the block device or image file.
        dev ["device"]: String,
        /// Whether the device should have a file system. `absent` wipes it.
        state: State = State::Present,
        /// File system type, such as `ext4`, `xfs`, `btrfs`, `vfat`, `swap` or `lvm`.
        fstype ["type"]: Option<String>,
        /// Overwrite whatever is on the device, on every run. This is dangerous: its data is lost.
        force: bool = false,
        /// Grow the file system to the size of the device. Supported for ext2, ext3, ext4 and
        /// `lvm`.
        resizefs: bool = false,
        /// Additional options for `mkfs` or its equivalent.
        opts: Option<String>,
        /// UUID of the file system, which is also set on an existing one. `random`, `time` and
        /// `generate` assign a new UUID on every run.
        uuid: Option<String>,
        /// The lock table of a new `gfs2` file system, as `CLUSTER:LOCKSPACE`, unless `opts` sets
        /// one. Ignored for other types; set their label in `opts`.
        label: Option<String>,
    }
}

module! {
    name: "filesystem", collection: "community.general", aliases: [], effects: World,
    resources: |task| {
        task.resources(Kind::FileSystem, "{dev}").recreated_if(task.flag("force"))
    },
    doc: "Creates a file system on a block device. Existing content is overwritten only with \
          `force`, whether it is another file system, a partition table, or a member of a RAID, \
          LVM or ZFS. A device that is mounted or otherwise in use is never overwritten.",
    examples: [r#"{"dev": "/dev/sdb1", "fstype": "ext4"}"#, r#"{"dev": "/dev/sdb1", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if host.files().stat_followed(Path::new(&args.dev))?.is_none()
        && !host.is_planned_device(&args.dev)
    {
        if args.state == State::Absent {
            return Ok(Outcome::new());
        }
        return Err(match host.pending_creator(HostObject::Path(Path::new(&args.dev))) {
            Some(reason) => ModuleError::Unknown(format!("the device {} ({reason})", args.dev)),
            None => Failure::new(format!("Device {} not found.", args.dev)).into(),
        });
    }
    let setting = Setting { kind: "file system", name: &args.dev, field: "type" };
    let observe = |host: &mut Host| probe_device(&args.dev, host);
    if args.state == State::Absent {
        return ensure_absent(args, setting, host);
    }
    let Some(fstype) = &args.fstype else {
        return Err(ModuleError::failed(
            "state is present but all of the following are missing: fstype",
        ));
    };
    let kind = if fstype == "lvm" { "LVM2_member" } else { fstype };
    let current = host.read_setting(setting, observe)?;
    if current == Value::str(kind) && !args.force {
        if args.resizefs {
            grow(args, kind, host)?;
        }
        if let Some(wanted) = effective_uuid(args, kind) {
            uuid::converge(&args.dev, kind, wanted, host)?;
        }
        return Ok(Outcome::new());
    }
    let signatures =
        if current == Value::Null { Vec::new() } else { host.device_signatures(&args.dev)? };
    if current != Value::Null && !args.force {
        let message =
            format!("'{}' is already used as {current}, use force=true to overwrite", args.dev);
        return Err(host.failure_or_unknown(
            Failure::new(message).hint("its data would be lost; is it the right device?"),
        ));
    }
    let mut command = mkfs_command(args, kind, current != Value::Null)?;
    if let Some(label) = args.label.as_deref().filter(|_| kind == "gfs2") {
        add_lock_table(&mut command, label);
    }
    // Check for the tool before wiping anything.
    let program =
        if command.argv[0] == "mkfs" { format!("mkfs.{kind}") } else { command.argv[0].clone() };
    if !host.has_program(&program) {
        return Err(host.missing_program_error(
            &program,
            "install the package that provides this file system's tools",
        ));
    }
    host.require_device_unused(&args.dev)?;
    // Wipe first: old file system or partition table signatures at other offsets would survive and
    // conflict with the new one.
    let mut commands: Vec<Command> =
        (!signatures.is_empty()).then(|| wipe_command(&args.dev)).into_iter().collect();
    commands.push(command);
    if current == Value::str(kind) {
        // `force` recreates the file system even if the type already matches.
        let change = Change::new(Action::Update, setting.kind, setting.name);
        host.record_change(change.field(
            setting.field,
            current,
            format!("{kind} (made anew, and empty)"),
        ));
        host.run_unrecorded(&commands)?;
        uuid::record_planned_uuid(&args.dev, effective_uuid(args, kind), host);
        return Ok(Outcome::new());
    }
    host.converge_setting(setting, &Value::str(kind), observe, |_| commands)?;
    host.set_planned_signatures(&args.dev, &[kind]);
    uuid::record_planned_uuid(&args.dev, effective_uuid(args, kind), host);
    Ok(Outcome::new())
}

/// Returns the argument `uuid`, unless `opts` sets a UUID too, which takes precedence.
fn effective_uuid<'a>(args: &'a Args, fstype: &str) -> Option<&'a str> {
    let flag = if fstype == "LVM2_member" { "-u" } else { "-U" };
    let mut options = args.opts.iter().flat_map(|options| options.split_whitespace());
    let is_overridden = options.any(|option| {
        option.starts_with(flag) || option.starts_with("--uuid") || option.contains("uuid=")
    });
    args.uuid.as_deref().filter(|_| !is_overridden)
}

/// Builds the `wipefs` command that erases every signature on a device, partition tables included.
pub(crate) fn wipe_command(device: &str) -> Command {
    // Without `--force`, wipefs leaves partition tables. Callers first check that the device is not
    // in use.
    Command::new(["wipefs", "--all", "--force", "--", device])
}

/// Implements `state: absent`: wipes the file system's signatures but leaves a partition table.
/// Refuses a device that is in use.
fn ensure_absent(
    args: &Args,
    setting: Setting<'_>,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    let observe = |host: &mut Host| {
        let signatures = host.device_signatures(&args.dev)?;
        Ok(if signatures.iter().all(|kind| is_partition_table(kind)) {
            Value::Null
        } else {
            probe_device(&args.dev, host)?
        })
    };
    if host.read_setting(setting, observe)? == Value::Null {
        return Ok(Outcome::new());
    }
    host.require_device_unused(&args.dev)?;
    let signatures = host.device_signatures(&args.dev)?;
    let (tables, filesystems): (Vec<String>, Vec<String>) =
        signatures.into_iter().partition(|kind| is_partition_table(kind));
    let build_commands = |_: &Value| {
        vec![Command::new(["wipefs", "--all", "--types", &filesystems.join(","), "--", &args.dev])]
    };
    host.converge_setting(setting, &Value::Null, observe, build_commands)?;
    host.set_planned_signatures(&args.dev, &tables.iter().map(String::as_str).collect::<Vec<_>>());
    Ok(Outcome::new())
}

/// Describes what is on the device: its file system type, a list of all signatures if there are
/// several or none is a file system, or null if it is blank. A boot sector next to a file system
/// looks like a partition table and is ignored.
fn probe_device(device: &str, host: &mut Host) -> Result<Value, ModuleError> {
    let signatures = host.device_signatures(device)?;
    let filesystems: Vec<&String> =
        signatures.iter().filter(|kind| !is_partition_table(kind)).collect();
    Ok(match (filesystems.as_slice(), signatures.is_empty()) {
        (_, true) => Value::Null,
        ([fstype], _) => Value::str(*fstype),
        _ => Value::from(describe_signatures(&signatures)),
    })
}

/// Builds the `mkfs`, `mkswap` or `pvcreate` command for `fstype`; `replace` adds its force
/// flag.
fn mkfs_command(args: &Args, fstype: &str, replace: bool) -> Result<Command, ModuleError> {
    let (program, force_flag, uuid_flag): (&[&str], &str, &str) = match fstype {
        "ext2" | "ext3" | "ext4" | "ext4dev" => (&["mkfs", "-t", fstype], "-F", "-U"),
        "xfs" => (&["mkfs.xfs"], "-f", "-m uuid="),
        "btrfs" => (&["mkfs.btrfs"], "-f", "-U"),
        "f2fs" => (&["mkfs.f2fs"], "-f", ""),
        "reiserfs" => (&["mkfs.reiserfs", "-q"], "-f", "-u"),
        "ocfs2" => (&["mkfs.ocfs2"], "-Fx", "-U"),
        "vfat" => (&["mkfs.vfat"], "-I", "-i"),
        "swap" => (&["mkswap"], "-f", "-U"),
        "LVM2_member" => (&["pvcreate"], "-f", "-u"),
        "gfs2" => (&["mkfs.gfs2"], "-O", "-U"),
        "bcachefs" => (&["mkfs.bcachefs"], "--force", "--uuid"),
        _ => {
            return Err(Failure::new(format!(
                "module does not support this filesystem ({fstype}) yet"
            ))
            .into());
        }
    };
    let mut argv: Vec<String> = program.iter().map(|w| w.to_string()).collect();
    argv.extend(
        (replace || fstype.starts_with("ext") || fstype == "gfs2").then(|| force_flag.to_string()),
    );
    // A new file system gets a random UUID anyway, and only mke2fs accepts keywords such as
    // `random`.
    if let Some(id) = effective_uuid(args, fstype)
        .filter(|id| fstype.starts_with("ext") || !uuid::requests_new_uuid(id))
    {
        argv.extend((fstype == "LVM2_member").then(|| "--norestorefile".to_string()));
        match uuid_flag {
            "" => {
                return Err(ModuleError::failed(format!(
                    "a file system of type {fstype} takes no uuid"
                )));
            }
            flag if flag.ends_with('=') => {
                argv.extend(format!("{flag}{id}").split(' ').map(String::from))
            }
            flag => argv.extend([flag.to_string(), id.to_string()]),
        }
    }
    argv.extend(args.opts.iter().flat_map(|o| o.split_whitespace()).map(str::to_string));
    argv.push(args.dev.clone());
    Ok(Command::new(argv))
}

/// Adds the lock table to a `mkfs.gfs2` command, before the device, unless it has one.
fn add_lock_table(command: &mut Command, table: &str) {
    if !command.argv.iter().any(|word| word.starts_with("-t")) {
        let device_index = command.argv.len().saturating_sub(1);
        command.argv.splice(device_index..device_index, ["-t".to_owned(), table.to_owned()]);
    }
}

/// Returns the size in bytes of a device or image file.
fn device_size_bytes(device: &str, host: &mut Host) -> Result<i64, ModuleError> {
    if let Some(stat) =
        host.files().stat_followed(Path::new(device))?.filter(|stat| stat.kind == FileKind::File)
    {
        return Ok(i64::try_from(stat.size).unwrap_or(i64::MAX));
    }
    let output = host
        .query(&Command::new(["blockdev", "--getsize64", device]))?
        .require_success("cannot determine the device's size")?
        .stdout_text();
    output.trim().parse().map_err(|_| {
        ModuleError::failed(format!(
            "blockdev returned {:?} as the size of {device}",
            output.trim()
        ))
    })
}

/// Grows the file system to the size of its device, if the type is supported.
fn grow(args: &Args, kind: &str, host: &mut Host) -> Result<(), ModuleError> {
    let setting = Setting { kind: "file system", name: &args.dev, field: "size" };
    let number = |text: &str, key: &str| {
        text.lines().find_map(|l| l.trim().strip_prefix(key)?.trim().parse::<i64>().ok())
    };
    match kind {
        "ext2" | "ext3" | "ext4" => {
            let device_bytes = device_size_bytes(&args.dev, host)?;
            let observe = |host: &mut Host| {
                let text = host.query(&Command::new(["dumpe2fs", "-h", &args.dev]))?.stdout_text();
                let (blocks, size) = (
                    number(&text, "Block count:").unwrap_or(0),
                    number(&text, "Block size:").unwrap_or(1),
                );
                // A remainder of less than one block is unusable.
                Ok(Value::from(if device_bytes - blocks * size < size {
                    device_bytes
                } else {
                    blocks * size
                }))
            };
            let build_commands = |_: &Value| vec![Command::new(["resize2fs", &args.dev])];
            host.converge_setting(setting, &Value::from(device_bytes), observe, build_commands)
                .map(|_| ())
        }
        "LVM2_member" => host
            .run_and_record(&Command::new(["pvresize", &args.dev]).uninterruptible())?
            .map(|o| o.require_success("pvresize failed"))
            .transpose()
            .map(|_| ()),
        _ => {
            Err(Failure::new(format!("module does not support resizing {kind} filesystem yet"))
                .into())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn an_image_is_as_large_as_its_file() {
        let mut harness = contract::test_support::ModuleHarness::new();
        harness.write("image", [0; 2048]);
        let path = harness.path("image").display().to_string();
        assert_eq!(device_size_bytes(&path, &mut harness.host).unwrap(), 2048);
        assert!(device_size_bytes("/dev/null", &mut harness.host).is_err());
    }

    #[test]
    #[ignore = "needs e2fsprogs and util-linux"]
    fn image_is_overwritten_only_with_force() {
        let mut harness = contract::test_support::ModuleHarness::new();
        // A partition table with one Linux partition.
        let mut disk = vec![0; 8 << 20];
        disk[446..462].copy_from_slice(&[0, 0, 0, 0, 0x83, 0, 0, 0, 0, 8, 0, 0, 0, 16, 0, 0]);
        disk[510..512].copy_from_slice(&[0x55, 0xaa]);
        harness.write("disk", &disk);
        let given = |fstype: &str, force: bool| json!({"dev": "/scratch/disk", "fstype": fstype, "force": force});
        let planned = harness.run(false, &MODULE, given("ext4", false)).result;
        let message = harness.expect_failure(&MODULE, given("ext4", false));
        assert!(planned.is_err() && message.contains("a table of partitions (dos)"), "{message}");
        assert!(
            harness
                .run(true, &MODULE, json!({"dev": "/scratch/disk", "state": "absent"}))
                .changes
                .is_empty()
        );
        assert!(std::fs::read(harness.path("disk")).unwrap() == disk);
        let (_, changes) = harness.apply(&MODULE, given("swap", true));
        assert_eq!(changes[0].fields[0].before.to_string(), "a table of partitions (dos)");
        harness.assert_converges(&MODULE, given("swap", false));
        let message = harness.expect_failure(&MODULE, given("ext4", false));
        assert!(
            message.ends_with("is already used as swap, use force=true to overwrite"),
            "{message}"
        );
        harness.assert_converges(&MODULE, json!({"dev": "/scratch/disk", "state": "absent"}));
        let (_, changes) = harness.assert_converges(&MODULE, given("ext4", false));
        assert_eq!(changes.len(), 1);
    }

    #[test]
    #[ignore = "needs wipefs"]
    fn the_label_of_gfs2_is_its_lock_table() {
        for (opts, expected) in [("-j 2", "-O -j 2 -t web:data /"), ("-t a:b", "-O -t a:b /")] {
            let mut harness = contract::test_support::ModuleHarness::new();
            harness.write("disk", vec![0; 1 << 20]);
            harness.install_program("mkfs.gfs2", "#!/bin/sh\necho \"$@\" >\"$0.said\"\n");
            let args = json!({"dev": "/scratch/disk", "fstype": "gfs2", "label": "web:data", "opts": opts});
            harness.run(true, &MODULE, args);
            let output = harness.read("mkfs.gfs2.said").unwrap();
            assert!(output.starts_with(expected), "{output}");
        }
    }

    #[test]
    fn mkfs_commands() {
        let line = |json: serde_json::Value, kind: &str, replace: bool| {
            let args =
                Args::parse("filesystem", Value::from_json(&json).as_map().unwrap()).unwrap();
            mkfs_command(&args, kind, replace)
                .map(|c| c.command_line())
                .unwrap_or_else(|_| "refused".into())
        };
        assert_eq!(
            line(json!({"dev": "/dev/x", "opts": "-L data"}), "ext4", false),
            "mkfs -t ext4 -F -L data /dev/x"
        );
        assert_eq!(
            line(json!({"dev": "/dev/x", "uuid": "u"}), "xfs", true),
            "mkfs.xfs -f -m uuid=u /dev/x"
        );
        assert_eq!(line(json!({"dev": "/dev/x"}), "swap", false), "mkswap /dev/x");
        assert_eq!(line(json!({"dev": "/dev/x"}), "zfs", false), "refused");
    }

    #[test]
    #[ignore = "needs e2fsprogs and util-linux"]
    fn an_existing_file_system_gets_the_uuid() {
        let mut harness = contract::test_support::ModuleHarness::new();
        let (old, new) =
            ("11111111-1111-4111-8111-111111111111", "AAAAAAAA-2222-4222-8222-222222222222");
        for fstype in ["ext4", "swap"] {
            harness.write(fstype, vec![0; 8 << 20]);
            let args = |uuid: &str| json!({"dev": format!("/scratch/{fstype}"), "fstype": fstype, "uuid": uuid});
            harness.assert_converges(&MODULE, args(old));
            let (_, changes) = harness.assert_converges(&MODULE, args(new));
            let field = &changes[0].fields[0];
            assert_eq!(
                (field.before.to_string(), field.after.to_string()),
                (old.to_string(), new.to_lowercase())
            );
        }
        let random = json!({"dev": "/scratch/ext4", "fstype": "ext4", "uuid": "random"});
        harness.apply(&MODULE, random.clone());
        assert_ne!(
            harness.apply(&MODULE, random).1[0].fields[0].before.to_string(),
            new.to_lowercase()
        );
    }
}
