//! The `lvol` module: manages LVM logical volumes.

use super::{VolumeGroup, canonical_device, numeric_field, query_report, split_options};
use contract::{arguments, module};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

choices! { pub enum State { Absent = "absent", Present = "present" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["vg", "lv", "pvs", "snapshot", "thinpool"];
        /// Name of the volume group.
        vg: String,
        /// Name of the logical volume. With `snapshot`, the origin volume.
        lv: Option<String>,
        /// Size in megabytes, with a unit, or as `N%VG`, `N%PVS`, `N%FREE` or `N%ORIGIN`.
        ///
        /// A leading `+` or `-` grows or shrinks the volume by that amount. `N%FREE` never shrinks
        /// a volume.
        size: Option<String>,
        /// Whether the volume should exist.
        state: State = State::Present,
        /// Activate the volume. If false, deactivate it.
        active: bool = true,
        /// Allow shrinking or removing the volume. This is dangerous: data can be lost.
        force: bool = false,
        /// Additional options for `lvcreate`.
        opts: Option<String>,
        /// Name of a snapshot of `lv` to create.
        snapshot: Option<String>,
        /// Physical volumes to allocate the volume on.
        pvs: Option<Vec<String>>,
        /// Name of a thin pool to create, or to create `lv` in.
        thinpool: Option<String>,
        /// Shrink the volume if it is larger than `size`. Shrinking also requires `force`.
        shrink: bool = true,
        /// Resize the file system together with the volume.
        resizefs: bool = false,
    }
}

module! {
    name: "lvol", collection: "community.general", aliases: [], effects: World,
    resources: |task| {
        task.resources(Kind::LogicalVolume, "{vg}/{snapshot}")
            .or(task.resources(Kind::LogicalVolume, "{vg}/{lv}"))
            .or(task.resources(Kind::LogicalVolume, "{vg}/{thinpool}"))
    },
    doc: "Manages LVM logical volumes, including thin volumes, thin pools and snapshots. Sizes \
          are rounded to whole extents: absolute sizes up, percentages down.",
    examples: [
        r#"{"vg": "data", "lv": "home", "size": "10g"}"#,
        r#"{"vg": "data", "lv": "rest", "size": "100%FREE", "shrink": false}"#,
        r#"{"vg": "data", "lv": "home", "state": "absent", "force": true}"#,
    ],
}

/// Whether a size is relative or absolute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sign {
    Plus,
    Minus,
    Absolute,
}

#[derive(Debug, Clone, PartialEq)]
enum Amount {
    Bytes(f64),
    Percent(u64, String),
}

#[derive(Debug, Clone, PartialEq)]
struct Size {
    sign: Sign,
    amount: Amount,
}

/// The current state of a logical volume.
#[derive(Debug, Clone, PartialEq)]
struct Volume {
    size: u64,
    active: Option<bool>,
    thin: bool,
}

/// Reads a logical volume's size and state from `lvs`; `None` if it does not exist.
fn read_volume(vg: &str, name: &str, host: &mut Host) -> Result<Option<Volume>, ModuleError> {
    let rows = query_report("lvs", "lv_name,lv_size,lv_attr,pool_lv", Some(vg), host)?;
    let row = rows
        .iter()
        .find(|row| row.first().is_some_and(|row_name| row_name.trim_matches(['[', ']']) == name));
    Ok(row.map(|row| Volume {
        size: numeric_field(row, 1),
        active: match row.get(2).and_then(|attr| attr.chars().nth(4)) {
            Some('a') => Some(true),
            Some('-') => Some(false),
            // LVM could not query the kernel.
            _ => None,
        },
        thin: row.get(2).is_some_and(|attr| attr.starts_with('V')),
    }))
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let size = args.size.as_deref().map(Size::parse).transpose().map_err(ModuleError::failed)?;
    let args = &Args {
        pvs: args
            .pvs
            .as_ref()
            .filter(|_| args.state == State::Present)
            .map(|names| resolve_devices(names, host))
            .transpose()?,
        ..args.clone()
    };
    let Some(name) = args.snapshot.as_ref().or(args.lv.as_ref()).or(args.thinpool.as_ref()) else {
        return Err(ModuleError::failed("one of the following is required: lv, thinpool"));
    };
    let full_name = format!("{}/{name}", args.vg);
    let setting = Setting { kind: "logical volume", name: &full_name, field: "size" };
    let planned_size = host.planned_state(setting.kind, &format!("{full_name} size"));
    let Some(group) = VolumeGroup::read(&args.vg, host)? else {
        let failure = Failure::new(format!("Volume group {} does not exist.", args.vg));
        return match (args.state, planned_size) {
            (State::Absent, _) => Ok(Outcome::new().with("stdout", failure.message)),
            (_, Some(_)) => Ok(Outcome::new()),
            (State::Present, None) => Err(host.defer_failure(failure)),
        };
    };
    let mut existing = read_volume(&args.vg, name, host)?;
    // Use the size planned by earlier tasks, if any.
    if let (Some(existing), Some(size)) =
        (&mut existing, planned_size.as_ref().and_then(Value::as_int))
    {
        existing.size = u64::try_from(size).unwrap_or(0);
    }
    let present =
        planned_size.map_or(existing.is_some(), |planned_size| planned_size != Value::Null);
    if args.state == State::Absent {
        if present && !args.force {
            let message = format!("Sorry, no removal of logical volume {name} without force=true.");
            return Err(Failure::new(message).hint("its data would be lost").into());
        }
        if present {
            host.require_unmounted(&format!("/dev/{full_name}"))?;
        }
        let build_commands =
            |_: &Value| vec![Command::new(["lvremove", "--force", "--yes", &full_name])];
        host.converge_setting(
            setting,
            &Value::Null,
            |host| observed_size(&args.vg, name, None, host),
            build_commands,
        )?;
        return Ok(Outcome::new());
    }
    let origin = match (&args.snapshot, &args.lv) {
        (Some(_), Some(lv)) => Some(read_volume(&args.vg, lv, host)?.ok_or_else(|| {
            Failure::new(format!(
                "Snapshot origin LV {lv} does not exist in volume group {}.",
                args.vg
            ))
        })?),
        _ => None,
    };
    let current_size = existing.as_ref().map(|existing| existing.size);
    let target = size.as_ref().map(|size| {
        size.target_bytes(current_size, &group, origin.as_ref().map(|origin| origin.size))
    });
    let Some(existing) = existing else {
        if !present {
            create(args, name, size.as_ref(), target, &group, origin.as_ref(), host)?;
        }
        return Ok(Outcome::new());
    };
    if let Some(target) = target.transpose().map_err(ModuleError::failed)?.flatten() {
        resize(args, name, &existing, target, &group, host)?;
    }
    if let Some(active) = existing.active {
        let setting = Setting { field: "active", ..setting };
        let observe = |host: &mut Host| {
            Ok(read_volume(&args.vg, name, host)?
                .and_then(|existing| existing.active)
                .unwrap_or(active)
                .into())
        };
        let flag = if args.active { "-ay" } else { "-an" };
        host.converge_setting(setting, &args.active.into(), observe, |_| {
            vec![Command::new(["lvchange", flag, &full_name])]
        })?;
    }
    Ok(Outcome::new())
}

/// Resolves devices to the names that LVM uses, keeping any extent range, as in `/dev/sdb:0-99`.
fn resolve_devices(names: &[String], host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let resolve_device = |name: &String, host: &mut Host| {
        // Names in `/dev/disk/by-path` and `/dev/disk/by-id` can end like an extent range, so use
        // the longest prefix that exists.
        let mut path = name.as_str();
        while let Some((prefix, range)) = path.rsplit_once(':')
            && path.starts_with('/')
            && range.bytes().all(|byte| byte.is_ascii_digit() || b"-+".contains(&byte))
            && !host.is_planned_device(path)
            && host.files().stat_followed(std::path::Path::new(path))?.is_none()
        {
            path = prefix;
        }
        let extent_ranges = &name[path.len()..];
        // Anything other than a path is an LVM tag, which selects the devices that have it.
        let path =
            if path.starts_with('/') { canonical_device(path, host)? } else { path.to_string() };
        Ok(format!("{path}{extent_ranges}"))
    };
    names.iter().map(|name| resolve_device(name, host)).collect()
}

/// Returns the volume's size in bytes, or null if it does not exist. `wanted` is (size, tolerance):
/// a size within the tolerance is reported as that size.
fn observed_size(
    vg: &str,
    name: &str,
    wanted: Option<(u64, u64)>,
    host: &mut Host,
) -> Result<Value, ModuleError> {
    let size = read_volume(vg, name, host)?.map(|existing| match wanted {
        Some((wanted, tolerance)) if existing.size.abs_diff(wanted) <= tolerance => wanted,
        _ => existing.size,
    });
    Ok(size.map_or(Value::Null, |size| Value::from(size as i64)))
}

/// Returns the tolerance for LVM's rounding. Stripes and mirrors allocate equally on each device,
/// so they can round further.
fn rounding_tolerance(args: &Args, group: &VolumeGroup) -> u64 {
    if args.opts.is_some() { 64 * group.extent_size } else { group.extent_size }
}

/// Creates the logical volume. `target` is the result of converting `size` to bytes, and `origin`
/// is the volume to take a snapshot of.
fn create(
    args: &Args,
    name: &str,
    size: Option<&Size>,
    target: Option<Result<Option<u64>, String>>,
    group: &VolumeGroup,
    origin: Option<&Volume>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    if size.is_some_and(|size| size.sign == Sign::Minus) {
        let text = args.size.as_deref().unwrap_or_default();
        return Err(ModuleError::failed(format!(
            "Bad size specification of '{text}' for creating LV"
        )));
    }
    let target = target.transpose().map_err(ModuleError::failed)?.flatten();
    // A snapshot of a thin volume allocates space from the pool on demand.
    let thin_snapshot = origin.is_some_and(|origin| origin.thin) && size.is_none();
    if target.is_none() && !thin_snapshot {
        return Err(ModuleError::failed("No size given."));
    }
    let full_name = format!("{}/{name}", args.vg);
    let setting = Setting { kind: "logical volume", name: &full_name, field: "size" };
    let wanted = target.or(origin.map(|origin| origin.size)).unwrap_or(0);
    let build_commands = |_: &Value| vec![lvcreate_command(args, name, target, thin_snapshot)];
    let observe = |host: &mut Host| {
        observed_size(&args.vg, name, Some((wanted, rounding_tolerance(args, group))), host)
    };
    host.converge_setting(setting, &Value::from(wanted as i64), observe, build_commands).map(|_| ())
}

/// Builds the `lvcreate` command for a plain volume, thin volume, thin pool or snapshot of `target`
/// bytes.
fn lvcreate_command(args: &Args, name: &str, target: Option<u64>, thin_snapshot: bool) -> Command {
    let mut argv = vec!["lvcreate".to_string(), "--yes".to_string()];
    if !args.active {
        argv.push("-an".into());
    }
    let size = target.map(|bytes| format!("{bytes}b"));
    let size_option = |flag: &str| {
        size.iter().flat_map(|size| [flag.to_string(), size.clone()]).collect::<Vec<_>>()
    };
    match (&args.snapshot, &args.lv, &args.thinpool) {
        (Some(_), lv, _) => {
            argv.extend(if thin_snapshot { vec!["-kn".to_string()] } else { size_option("-L") });
            argv.extend(["-s".into(), "-n".into(), name.into()]);
            argv.extend(split_options(args.opts.as_deref()));
            argv.push(format!("{}/{}", args.vg, lv.as_deref().unwrap_or_default()));
            return Command::new(argv);
        }
        (None, Some(_), Some(pool)) => {
            argv.extend(["-n".into(), name.into()].into_iter().chain(size_option("-V")));
            argv.extend(split_options(args.opts.as_deref()));
            argv.extend(["-T".into(), format!("{}/{pool}", args.vg)]);
        }
        (None, None, Some(pool)) => {
            argv.extend(size_option("-L"));
            argv.extend(split_options(args.opts.as_deref()));
            argv.extend(["-T".into(), format!("{}/{pool}", args.vg)]);
        }
        _ => {
            argv.extend(["-n".into(), name.into()].into_iter().chain(size_option("-L")));
            argv.extend(split_options(args.opts.as_deref()));
            argv.push(args.vg.clone());
        }
    }
    argv.extend(args.pvs.iter().flatten().cloned());
    Command::new(argv)
}

/// Resizes the volume to `target` bytes. Skips shrinking if `shrink` is false or the difference is
/// within rounding; otherwise shrinking fails without `force`.
fn resize(
    args: &Args,
    name: &str,
    existing: &Volume,
    target: u64,
    group: &VolumeGroup,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let full_name = format!("{}/{name}", args.vg);
    let grows = target > existing.size;
    if !grows && (!args.shrink || existing.size - target <= rounding_tolerance(args, group)) {
        return Ok(());
    }
    if grows && !existing.thin && target - existing.size > group.free && args.opts.is_none() {
        let (needed, free) = (target - existing.size, group.free);
        let message = format!(
            "Logical Volume {name} could not be extended. Not enough free space left ({needed}b required / {free}b available)"
        );
        return Err(host.defer_failure(Failure::new(message)));
    }
    if !grows && target == 0 {
        return Err(ModuleError::failed(format!("Sorry, no shrinking of {name} to 0 permitted.")));
    }
    if !grows && !args.force {
        return Err(Failure::new(format!("Sorry, no shrinking of {name} without force=true."))
            .hint("its data may be lost")
            .into());
    }
    let setting = Setting { kind: "logical volume", name: &full_name, field: "size" };
    let build_commands = |_: &Value| {
        let mut argv = vec![if grows { "lvextend" } else { "lvreduce" }.to_string()];
        argv.extend((!grows).then(|| "--force".to_string()));
        argv.extend(args.resizefs.then(|| "--resizefs".to_string()));
        argv.extend(["-L".to_string(), format!("{target}b"), full_name.clone()]);
        if grows {
            argv.extend(args.pvs.iter().flatten().cloned());
        }
        vec![Command::new(argv)]
    };
    // Compare exactly: the current size differs from the target by more than rounding, and the new
    // size will not.
    let observe = |host: &mut Host| observed_size(&args.vg, name, Some((target, 0)), host);
    if args.opts.is_none() {
        return host
            .converge_setting(setting, &Value::from(target as i64), observe, build_commands)
            .map(|_| ());
    }
    let observe = |host: &mut Host| {
        observed_size(
            &args.vg,
            name,
            Some((target, rounding_tolerance(args, group).min(target.abs_diff(existing.size) / 2))),
            host,
        )
    };
    host.converge_setting(setting, &Value::from(target as i64), observe, build_commands).map(|_| ())
}

impl Size {
    fn parse(text: &str) -> Result<Size, String> {
        let size_error = || format!("Bad size specification of '{text}'");
        let (sign, rest) = match text.as_bytes().first() {
            Some(b'+') => (Sign::Plus, &text[1..]),
            Some(b'-') => (Sign::Minus, &text[1..]),
            _ => (Sign::Absolute, text),
        };
        if let Some((percent, percent_base)) = rest.split_once('%') {
            let percent: u64 = percent.parse().map_err(|_| size_error())?;
            let percent_base = percent_base.to_uppercase();
            if percent > 100 && sign == Sign::Absolute && percent_base != "ORIGIN" {
                return Err("Size percentage cannot be larger than 100%".into());
            }
            if !["VG", "PVS", "FREE", "ORIGIN"].contains(&percent_base.as_str()) {
                return Err("Specify extents as a percentage of VG|PVS|FREE|ORIGIN".into());
            }
            return Ok(Size { sign, amount: Amount::Percent(percent, percent_base) });
        }
        let digits = rest.trim_end_matches(|c: char| c.is_ascii_alphabetic());
        let number: f64 = digits
            .parse()
            .ok()
            .filter(|_| digits.starts_with(|c: char| c.is_ascii_digit()))
            .ok_or_else(size_error)?;
        let unit = rest[digits.len()..].to_ascii_lowercase();
        // LVM treats input units as powers of two, regardless of their case.
        let factor = match unit.as_str() {
            "" | "m" => 1 << 20,
            "b" => 1,
            "s" => 512,
            "k" => 1 << 10,
            "g" => 1 << 30,
            "t" => 1u64 << 40,
            "p" => 1 << 50,
            "e" => 1 << 60,
            _ => return Err(format!("Bad size specification for unit {unit}")),
        };
        Ok(Size { sign, amount: Amount::Bytes(number * factor as f64) })
    }

    /// Returns the size in bytes that the volume should have, in whole extents; `None` if `N%FREE`
    /// would not enlarge it.
    fn target_bytes(
        &self,
        current_size: Option<u64>,
        group: &VolumeGroup,
        origin: Option<u64>,
    ) -> Result<Option<u64>, String> {
        let extent = group.extent_size;
        let amount = match &self.amount {
            Amount::Bytes(bytes) => (*bytes as u64).div_ceil(extent) * extent,
            Amount::Percent(percent, percent_base) => {
                let base = match percent_base.as_str() {
                    "FREE" => group.free,
                    "ORIGIN" => origin.ok_or("only a snapshot has an ORIGIN")?,
                    _ => group.size,
                };
                (u128::from(base) * u128::from(*percent) / 100) as u64 / extent * extent
            }
        };
        let current_size = current_size.unwrap_or(0);
        Ok(match (self.sign, &self.amount) {
            (Sign::Plus, _) => Some(current_size + amount),
            (Sign::Minus, _) => Some(current_size.saturating_sub(amount)),
            (Sign::Absolute, Amount::Percent(_, percent_base))
                if percent_base == "FREE" && current_size >= amount && current_size > 0 =>
            {
                None
            }
            (Sign::Absolute, _) => Some(amount),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use host::ModuleRun;
    use protocol::arguments::Arguments;
    use serde_json::json;

    const MIB: u64 = 1 << 20;

    #[test]
    fn sizes() {
        let group =
            VolumeGroup { size: 400 * MIB, free: 100 * MIB, extent_size: 4 * MIB, volume_count: 1 };
        let of = |text: &str, current_size: Option<u64>| {
            Size::parse(text).and_then(|size| {
                size.target_bytes(current_size.map(|n| n * MIB), &group, Some(80 * MIB))
            })
        };
        for (text, current_size, wanted) in [
            ("50", None, Some(52)),
            ("50m", Some(52), Some(52)),
            ("1G", None, Some(1024)),
            ("0.5g", None, Some(512)),
            ("8192k", None, Some(8)),
            ("50%VG", None, Some(200)),
            ("100%FREE", None, Some(100)),
            ("100%free", Some(300), None),
            ("+100%FREE", Some(300), Some(400)),
            ("+10m", Some(20), Some(32)),
            ("-8m", Some(20), Some(12)),
            ("20%ORIGIN", None, Some(16)),
        ] {
            assert_eq!(of(text, current_size), Ok(wanted.map(|mib| mib * MIB)), "{text}");
        }
        for (text, expected) in [
            ("x", "Bad size specification of 'x'"),
            ("5q", "Bad size specification for unit q"),
            ("120%VG", "Size percentage cannot be larger than 100%"),
            ("5%all", "Specify extents"),
        ] {
            assert!(of(text, None).unwrap_err().starts_with(expected), "{text}");
        }
    }

    #[test]
    fn commands_that_create_volumes() {
        let line = |json: serde_json::Value, name: &str, thin: bool| {
            let args = Args::parse("lvol", Value::from_json(&json).as_map().unwrap()).unwrap();
            lvcreate_command(&args, name, (!thin).then_some(8 * MIB), thin).command_line()
        };
        assert_eq!(
            line(json!({"vg": "v", "lv": "a", "opts": "-r 16", "pvs": ["/dev/b"]}), "a", false),
            "lvcreate --yes -n a -L 8388608b -r 16 v /dev/b"
        );
        assert_eq!(
            line(json!({"vg": "v", "lv": "a", "snapshot": "s"}), "s", false),
            "lvcreate --yes -L 8388608b -s -n s v/a"
        );
        assert_eq!(
            line(json!({"vg": "v", "lv": "a", "snapshot": "s"}), "s", true),
            "lvcreate --yes -kn -s -n s v/a"
        );
        assert_eq!(
            line(json!({"vg": "v", "lv": "a", "thinpool": "p"}), "a", false),
            "lvcreate --yes -n a -V 8388608b -T v/p"
        );
        assert_eq!(
            line(json!({"vg": "v", "thinpool": "p", "active": false}), "p", false),
            "lvcreate --yes -an -L 8388608b -T v/p"
        );
    }

    #[test]
    fn parses_tool_reports() {
        // Output of `lvs` from LVM 2.03.16.
        let rows = super::super::parse_rows(
            "  lv1;54525952;-wi-XX----;\n  [pool_tmeta];4194304;ewi-ao----;\n\n",
        );
        assert_eq!(
            rows,
            [
                vec!["lv1", "54525952", "-wi-XX----", ""],
                vec!["[pool_tmeta]", "4194304", "ewi-ao----", ""]
            ]
        );
        assert_eq!(numeric_field(&rows[0], 1), 54_525_952);
    }

    #[test]
    fn device_names_can_contain_colons() {
        let mut harness = contract::test_support::ModuleHarness::new();
        harness.write("sdb", "");
        let (device, link) = (harness.path("sdb"), harness.path("pci-0000:00:10.0-scsi-0:0:1:0"));
        std::os::unix::fs::symlink(&device, &link).unwrap();
        harness.host.begin_module_run(ModuleRun::new(true, Vec::new()));
        for ranges in ["", ":0-99", ":0-9:20+5"] {
            let names = [format!("{}{ranges}", link.display())];
            assert_eq!(
                resolve_devices(&names, &mut harness.host).unwrap(),
                [format!("{}{ranges}", device.display())]
            );
        }
    }
}
