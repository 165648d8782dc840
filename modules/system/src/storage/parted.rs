//! The `parted` module: manages disk partitions.

use crate::storage::lvm::canonical_device;
use contract::{arguments, module};
use host::system::devices::{describe_signatures, is_partition_table};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::cell::Cell;
use std::path::Path;

choices! { pub enum State { Absent = "absent", Present = "present", Info = "info" } }
choices! { pub enum Align { Cylinder = "cylinder", Minimal = "minimal", None = "none", Optimal = "optimal", Undefined = "undefined" } }
choices! { pub enum Part { Extended = "extended", Logical = "logical", Primary = "primary" } }
choices! {
    pub enum Label {
        Aix = "aix", Amiga = "amiga", Bsd = "bsd", Dvh = "dvh", Gpt = "gpt", Loop = "loop", Mac = "mac", Msdos = "msdos", Pc98 = "pc98",
        Sun = "sun",
    }
}
choices! {
    pub enum Unit {
        Sectors = "s", B = "B", Kb = "KB", Kib = "KiB", Mb = "MB", Mib = "MiB", Gb = "GB", Gib = "GiB", Tb = "TB", Tib = "TiB", Percent = "%",
        Cyl = "cyl", Chs = "chs", Compact = "compact",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["device"];
        /// Path of the disk device or image file.
        device: String,
        /// Partition number. Required unless `state` is `info`.
        number: Option<u64>,
        /// Whether the partition should exist. `info` only returns the current layout.
        state: State = State::Info,
        /// Partition table type. A table of another type is replaced only if it has no partitions
        /// or `force` is set.
        label: Label = Label::Msdos,
        /// Start of a new partition, such as `10%` or `10GiB`. A bare number is in `unit`, and a
        /// negative value is measured from the end of the disk.
        part_start: String = "0%".to_string(),
        /// End of the partition, in the same notation as `part_start`.
        part_end: String = "100%".to_string(),
        /// Type of a new partition, for `msdos` and `dvh` tables.
        part_type: Part = Part::Primary,
        /// File system type to record for a new partition. No file system is created.
        fs_type: Option<String>,
        /// Flags of the partition. Flags that are not listed are cleared.
        flags: Option<Vec<String>>,
        /// Name of the partition, for `gpt` and `mac` tables.
        name: Option<String>,
        /// Resize an existing partition to end at `part_end`.
        resize: bool = false,
        /// Alignment of new partitions.
        align: Align = Align::Optimal,
        /// Unit for sizes that are given without one, and for returned sizes.
        unit: Unit = Unit::Kib,
        /// Write a new partition table even if the disk has partitions in a table of another type,
        /// or other content. This is dangerous: everything on the disk is lost.
        force: bool = false,
    }
}

module! {
    name: "parted", collection: "community.general", aliases: [], effects: World,
    resources: |task| {
        task.resources(Kind::Partition, "{device} {number}")
            .only_if(task.is("state", &["present", "absent"]))
    },
    doc: "Creates, resizes and removes disk partitions, and sets their names and flags, with \
          `parted`.",
    examples: [
        r#"{"device": "/dev/sdb", "number": 1, "state": "present", "label": "gpt", "name": "data", "part_end": "50%", "fs_type": "ext4"}"#,
        r#"{"device": "/dev/sdb", "number": 1, "state": "absent"}"#,
        r#"{"device": "/dev/sdb", "unit": "MiB"}"#,
    ],
}

/// Tolerance for a partition's end: parted aligns partitions, and tables reserve space at the end
/// of the disk.
const END_TOLERANCE_BYTES: u64 = (1 << 20) + (64 << 10);

/// A disk as parted reports it, with all sizes in one unit.
#[derive(Debug, Clone, Default, PartialEq)]
struct Disk {
    path: String,
    size: f64,
    logical_block_size: i64,
    physical_block_size: i64,
    table: Option<String>,
    model: String,
    partitions: Vec<Partition>,
}

#[derive(Debug, Clone, Default, PartialEq)]
struct Partition {
    number: u64,
    begin: f64,
    end: f64,
    size: f64,
    fstype: String,
    name: String,
    flags: Vec<String>,
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.state != State::Info && args.number.is_none() {
        return Err(ModuleError::failed(format!(
            "state is {} but all of the following are missing: number",
            args.state.word()
        )));
    }
    if !host.has_program("parted") {
        return Err(host.missing_program_error("parted", "install the package `parted`"));
    }
    // Only check that the device exists. parted should report the disk under the name that the task
    // uses.
    canonical_device(&args.device, host)?;
    let mut script = Vec::new();
    if let Some(number) = args.number.filter(|_| args.state == State::Absent) {
        if let Some(partition) = partition_device(&args.device, number, host) {
            host.require_device_unused(&partition)?;
        }
        let operation = vec!["rm".to_string(), number.to_string()];
        converge_partition(args, number, &Value::Null, &operation, false, &mut script, host)?;
    } else if let Some(number) = args.number.filter(|_| args.state == State::Present) {
        ensure_present(args, number, &mut script, host)?;
    }
    let unit = args.unit.word();
    let (disk, partitions) = Disk::read(&args.device, unit, host)?.to_return_values(unit);
    let print_script = Value::str(format!("unit {} print", unit.to_lowercase()));
    // The documented return value is `partition_info`, but playbooks use the top-level keys.
    let info = Value::map([
        ("disk", disk.clone()),
        ("partitions", partitions.clone()),
        ("script", print_script),
    ]);
    Ok(Outcome::new()
        .with("disk", disk)
        .with("partitions", partitions)
        .with("partition_info", info)
        .with("script", script))
}

/// Implements `state: present`: creates the partition table and the partition as needed, then sets
/// end, name and flags. Appends the parted commands used to `script`.
fn ensure_present(
    args: &Args,
    number: u64,
    script: &mut Vec<String>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    // Validate before a new table destroys the existing partitions.
    for (name, position) in [("part_start", &args.part_start), ("part_end", &args.part_end)] {
        if !position.trim_start_matches('-').starts_with(|first: char| first.is_ascii_digit()) {
            return Err(Failure::new(format!("{name}: {position:?} is not a valid disk position"))
                .hint("write it as `10%`, `10GiB` or `-1GiB`")
                .into());
        }
    }
    let table = Setting { kind: "partition table", name: &args.device, field: "label" };
    let observe = |host: &mut Host| Ok(Disk::read(&args.device, "B", host)?.table.into());
    let operation = vec!["mklabel".to_string(), args.label.word().to_string()];
    if host.read_setting(table, observe)? != Value::str(args.label.word()) {
        check_table_replacement(args, host)?;
    }
    let converged =
        host.converge_setting(table, &Value::str(args.label.word()), observe, |_| {
            vec![parted_command(args, &operation)]
        })?;
    if converged.differed {
        host.set_planned_signatures(
            &args.device,
            &[if args.label == Label::Msdos { "dos" } else { args.label.word() }],
        );
        script.push(operation.join(" "));
    }
    let supports_names = matches!(args.label, Label::Gpt | Label::Mac);
    let mut operation = vec!["mkpart".to_string()];
    operation.push(match (&args.name, args.label) {
        (Some(name), _) if supports_names => quote_name(name),
        _ if matches!(args.label, Label::Sun) => String::new(),
        _ => args.part_type.word().to_string(),
    });
    operation.extend(args.fs_type.clone());
    operation.extend([args.part_start.clone(), args.part_end.clone()]);
    operation.retain(|word| !word.is_empty());
    let created = converge_partition(
        args,
        number,
        &Value::str("present"),
        &operation,
        converged.differed,
        script,
        host,
    )?;
    let name = format!("{} {number}", args.device);
    let read_partition = |host: &mut Host| {
        Ok::<_, ModuleError>(
            Disk::read(&args.device, "B", host)?
                .partitions
                .into_iter()
                .find(|part| part.number == number),
        )
    };
    // A partition that the plan has yet to create will have the settings that it is created with.
    let is_new = Cell::new(created);
    if args.resize && !created {
        let disk_size = Disk::read(&args.device, "B", host)?.size as u64;
        let wanted = position_to_bytes(&args.part_end, args.unit, disk_size).ok_or_else(|| {
            Failure::new(format!("{:?} is not a valid size to resize to", args.part_end))
        })?;
        let observe = |host: &mut Host| {
            let end = read_partition(host)?.map_or(0, |part| part.end as u64 + 1);
            Ok(Value::from(
                if end.abs_diff(wanted) <= END_TOLERANCE_BYTES { wanted } else { end } as i64
            ))
        };
        let operation = vec!["resizepart".to_string(), number.to_string(), args.part_end.clone()];
        let setting = Setting { kind: "partition", name: &name, field: "end" };
        if host
            .converge_setting(setting, &Value::from(wanted as i64), observe, |_| {
                vec![parted_command(args, &operation)]
            })?
            .differed
        {
            script.push(operation.join(" "));
        }
    }
    if let Some(wanted) = args.name.as_ref().filter(|_| supports_names) {
        let observe = |host: &mut Host| match is_new.get() && !host.is_live() {
            true => Ok(Value::str(wanted)),
            false => Ok(read_partition(host)?.map_or(Value::Null, |part| Value::from(part.name))),
        };
        let operation = vec!["name".to_string(), number.to_string(), quote_name(wanted)];
        let setting = Setting { kind: "partition", name: &name, field: "name" };
        if host
            .converge_setting(setting, &Value::str(wanted), observe, |_| {
                vec![parted_command(args, &operation)]
            })?
            .differed
        {
            script.push(operation.join(" "));
        }
    }
    if let Some(flags) = &args.flags {
        set_flags(args, number, flags, is_new, script, host)?;
    }
    Ok(())
}

/// Checks that a new partition table may be written: fails if the disk is in use, or not empty
/// without `force`. Records what will be lost as changes.
fn check_table_replacement(args: &Args, host: &mut Host) -> Result<(), ModuleError> {
    host.require_device_unused(&args.device)?;
    let mut disk = Disk::read(&args.device, "B", host)?;
    if disk.table.as_deref() == Some("loop") {
        // parted reports a file system on the whole disk as a partition.
        disk.partitions.clear();
    }
    let signatures = host.device_signatures(&args.device)?;
    if signatures.iter().all(|kind| is_partition_table(kind)) && disk.partitions.is_empty() {
        return Ok(());
    }
    if !args.force {
        let contents = match disk.partitions.len() {
            0 => describe_signatures(&signatures),
            count => format!(
                "{} with {count} partition{}",
                describe_signatures(&signatures),
                if count == 1 { "" } else { "s" }
            ),
        };
        let message = format!(
            "{} is not empty: it contains {contents}, which a new table ({}) would destroy",
            args.device,
            args.label.word()
        );
        let failure = Failure::new(message).hint(
            "is it the right disk, and the right `label`? `force: true` discards its contents",
        );
        return Err(host.failure_or_unknown(failure));
    }
    for part in &disk.partitions {
        let name = format!("{} {}", args.device, part.number);
        host.record_change(Change::new(Action::Delete, Kind::Partition, name).field(
            "state",
            "present",
            Value::Null,
        ));
    }
    if !signatures.iter().all(|kind| is_partition_table(kind)) {
        host.record_change(Change::new(Action::Update, Kind::Device, args.device.as_str()).field(
            "holds",
            describe_signatures(&signatures),
            "a table of partitions",
        ));
    }
    Ok(())
}

/// Returns the Linux device path of a partition, or `None` if there is no such device.
fn partition_device(disk: &str, number: u64, host: &mut Host) -> Option<String> {
    let disk = std::path::absolute(disk).ok()?.display().to_string();
    let separator = if disk.ends_with(|last: char| last.is_ascii_digit()) { "p" } else { "" };
    let path = format!("{disk}{separator}{number}");
    host.files().stat_followed(Path::new(&path)).ok().flatten().map(|_| path)
}

/// Sets exactly these flags on a partition, and appends a summary to `script` if they differed.
/// `is_new` is true if this task creates the partition.
fn set_flags(
    args: &Args,
    number: u64,
    flags: &[String],
    is_new: Cell<bool>,
    script: &mut Vec<String>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let mut wanted: Vec<String> = flags.to_vec();
    // On GPT, `boot` and `esp` are the same flag.
    if args.label == Label::Gpt && wanted.iter().any(|flag| flag == "boot" || flag == "esp") {
        wanted.extend(["boot".to_string(), "esp".to_string()]);
    }
    wanted.sort();
    wanted.dedup();
    let name = format!("{} {number}", args.device);
    let wants_lba = wanted.contains(&"lba".to_string());
    let observe = |host: &mut Host| {
        // A new partition's initial flags cannot be predicted, so the first observation reports
        // none.
        if is_new.replace(false) {
            return Ok(Value::from(Vec::<String>::new()));
        }
        let part = Disk::read(&args.device, "B", host)?
            .partitions
            .into_iter()
            .find(|part| part.number == number);
        let mut flags = part.map(|part| part.flags).unwrap_or_default();
        // Ignore `lba` unless requested: it follows from the partition's file system type.
        flags.retain(|flag| flag != "lba" || wants_lba);
        flags.sort();
        Ok(Value::from(flags))
    };
    let build_commands = |before: &Value| {
        let before: Vec<String> =
            before.as_list().unwrap_or_default().iter().map(Value::to_string).collect();
        let flags_to_clear =
            before.iter().filter(|flag| !wanted.contains(flag)).map(|flag| (flag, "off"));
        let flags_to_set =
            wanted.iter().filter(|flag| !before.contains(flag)).map(|flag| (flag, "on"));
        flags_to_clear
            .chain(flags_to_set)
            .map(|(flag, state)| {
                parted_command(
                    args,
                    &["set".to_string(), number.to_string(), flag.clone(), state.to_string()],
                )
            })
            .collect()
    };
    let setting = Setting { kind: "partition", name: &name, field: "flags" };
    if host
        .converge_setting(setting, &Value::from(wanted.clone()), observe, build_commands)?
        .differed
    {
        script.push(format!("set {number} {}", wanted.join(",")));
    }
    Ok(())
}

/// Creates or removes the partition by running the parted command `operation`, unless it is already
/// in the state `wanted`. Returns true if that is a change. `is_table_new` is true if the table was
/// just created and has no partitions.
fn converge_partition(
    args: &Args,
    number: u64,
    wanted: &Value,
    operation: &[String],
    is_table_new: bool,
    script: &mut Vec<String>,
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let is_table_new = Cell::new(is_table_new);
    let observe = |host: &mut Host| {
        if is_table_new.replace(false) {
            return Ok(Value::Null);
        }
        let disk = Disk::read(&args.device, "B", host)?;
        Ok(if disk.partitions.iter().any(|part| part.number == number) {
            Value::str("present")
        } else {
            Value::Null
        })
    };
    let setting =
        Setting { kind: "partition", name: &format!("{} {number}", args.device), field: "state" };
    let differed = host
        .converge_setting(setting, wanted, observe, |_| vec![parted_command(args, operation)])?
        .differed;
    if differed {
        script.push(operation.join(" "));
    }
    Ok(differed)
}

/// Quotes a name for parted's command parser.
fn quote_name(name: &str) -> String {
    format!("\"{name}\"")
}

fn parted_command(args: &Args, operation: &[String]) -> Command {
    let mut argv = vec!["parted", "-s", "-m"];
    if args.align != Align::Undefined {
        argv.extend(["-a", args.align.word()]);
    }
    argv.extend([args.device.as_str(), "--", "unit", args.unit.word()]);
    let full_argv = argv.into_iter().map(str::to_string).chain(operation.iter().cloned());
    Command { environment: vec![("LC_ALL".into(), "C".into())], ..Command::new(full_argv) }
}

/// Converts a position to bytes from the start of the disk. Returns `None` for an unsupported
/// notation.
fn position_to_bytes(text: &str, unit: Unit, disk_size: u64) -> Option<u64> {
    let text = text.trim();
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic() || c == '%');
    let number: f64 = digits.parse().ok()?;
    let factor = match if digits.len() == text.len() { unit.word() } else { &text[digits.len()..] }
    {
        "%" => disk_size as f64 / 100.0,
        "s" => 512.0,
        "B" => 1.0,
        "KB" | "kB" => 1e3,
        "KiB" | "kiB" => 1024.0,
        "MB" | "compact" => 1e6,
        "MiB" => 1024f64.powi(2),
        "GB" => 1e9,
        "GiB" => 1024f64.powi(3),
        "TB" => 1e12,
        "TiB" => 1024f64.powi(4),
        _ => return None,
    };
    let offset = number * factor;
    Some(if number < 0.0 {
        (disk_size as f64 + offset).max(0.0)
    } else {
        offset.min(disk_size as f64)
    } as u64)
}

impl Disk {
    fn read(device: &str, unit: &str, host: &mut Host) -> Result<Disk, ModuleError> {
        let argv = ["parted", "-s", "-m", device, "--", "unit", unit, "print"];
        let output = host.query(&Command {
            environment: vec![("LC_ALL".into(), "C".into())],
            ..Command::new(argv)
        })?;
        // For a disk without a table, parted prints the disk but also exits with an error.
        match Disk::parse(&output.stdout_text()) {
            Some(disk) => Ok(disk),
            None => Err(output
                .require_success(&format!("parted cannot read {device}"))
                .err()
                .unwrap_or_else(|| {
                    ModuleError::failed(format!("parted returned no information about {device}"))
                })),
        }
    }

    fn parse(text: &str) -> Option<Disk> {
        let lines: Vec<&str> = text.lines().map(|line| line.trim().trim_end_matches(';')).collect();
        let at = lines.iter().position(|line| ["BYT", "CHS", "CYL"].contains(line))?;
        let number = |text: &str| -> f64 {
            text.trim_end_matches(|c: char| c.is_ascii_alphabetic() || c == '%')
                .parse()
                .unwrap_or(0.0)
        };
        // The model and partition names may contain colons; the fields before them cannot.
        let fields: Vec<&str> = lines.get(at + 1)?.splitn(7, ':').collect();
        let [path, size, _, logical, physical, table, rest] = fields[..] else { return None };
        let partition = |line: &&str| {
            let fields: Vec<&str> = line.splitn(6, ':').collect();
            let [id, begin, end, size, fstype, rest] = fields[..] else { return None };
            let (name, flags) = rest.rsplit_once(':').unwrap_or((rest, ""));
            Some(Partition {
                number: id.parse().ok()?,
                begin: number(begin),
                end: number(end),
                size: number(size),
                fstype: fstype.to_string(),
                name: name.to_string(),
                flags: flags
                    .split(", ")
                    .filter(|flag| !flag.is_empty())
                    .map(str::to_string)
                    .collect(),
            })
        };
        Some(Disk {
            path: path.to_string(),
            size: number(size),
            logical_block_size: logical.parse().unwrap_or(512),
            physical_block_size: physical.parse().unwrap_or(512),
            table: Some(table.to_string()).filter(|table| table != "unknown"),
            model: rest.split(':').next().unwrap_or_default().to_string(),
            partitions: lines[at + 2..].iter().filter_map(partition).collect(),
        })
    }

    /// Builds the return values `disk` and `partitions`, labelled with `unit`.
    fn to_return_values(&self, unit: &str) -> (Value, Value) {
        let unit = unit.to_lowercase();
        let disk = Value::map([
            ("dev", Value::str(&self.path)),
            ("size", self.size.into()),
            ("unit", Value::str(&unit)),
            ("table", Value::str(self.table.as_deref().unwrap_or("unknown"))),
            ("model", Value::str(&self.model)),
            ("logical_block", self.logical_block_size.into()),
            ("physical_block", self.physical_block_size.into()),
        ]);
        let partitions = self.partitions.iter().map(|part| {
            Value::map([
                ("num", Value::from(part.number as i64)),
                ("begin", part.begin.into()),
                ("end", part.end.into()),
                ("size", part.size.into()),
                ("fstype", Value::str(&part.fstype)),
                ("name", Value::str(&part.name)),
                ("flags", part.flags.clone().into()),
                ("unit", Value::str(&unit)),
            ])
        });
        (disk, Value::list(partitions))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_parted_output() {
        // Output of parted 3.5.
        let text = "BYT;\n/tmp/img:104857600B:file:512:512:gpt::;\n1:1048576B:52428799B:51380224B:ext4:da:ta:boot, esp;\n2:52428800B:104840191B:52411392B::two words:;\n";
        let disk = Disk::parse(text).unwrap();
        assert_eq!(
            (disk.size, disk.table.as_deref(), disk.partitions.len()),
            (104_857_600.0, Some("gpt"), 2)
        );
        let part = &disk.partitions[0];
        assert_eq!(
            (part.fstype.as_str(), part.name.as_str(), part.end),
            ("ext4", "da:ta", 52_428_799.0)
        );
        assert_eq!(part.flags, ["boot", "esp"]);
        assert_eq!(
            (disk.partitions[1].name.as_str(), disk.partitions[1].flags.len()),
            ("two words", 0)
        );
        let bare = Disk::parse("BYT;\n/tmp/img:102400kiB:file:512:512:unknown::;\n").unwrap();
        assert_eq!((bare.table, bare.size), (None, 102_400.0));
        assert_eq!(Disk::parse("Error: Could not stat device"), None);
    }

    #[test]
    fn disk_positions() {
        for (text, unit, wanted) in [
            ("50%", Unit::Kib, Some(500_000)),
            ("100%", Unit::Kib, Some(1_000_000)),
            ("10KiB", Unit::Mb, Some(10_240)),
            ("10", Unit::Kib, Some(10_240)),
            ("-10", Unit::Kb, Some(990_000)),
            ("5GiB", Unit::Kib, Some(1_000_000)),
            ("x", Unit::Kib, None),
        ] {
            assert_eq!(position_to_bytes(text, unit, 1_000_000), wanted, "{text}");
        }
    }
}
