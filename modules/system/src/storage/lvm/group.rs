//! The `lvg` module: manages LVM volume groups.

use super::{
    VolumeGroup, canonical_device, numeric_field, physical_volume_rows, query_report, split_options,
};
use crate::storage::filesystem::wipe_command;
use contract::{arguments, module};
use host::system::devices::describe_signatures;
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

choices! { pub enum State { Absent = "absent", Present = "present", Active = "active", Inactive = "inactive" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["vg", "pvs"];
        /// Name of the volume group.
        vg: String,
        /// Devices that make up the group. Required to create it. By default, other devices are
        /// removed from the group.
        pvs: Option<Vec<String>>,
        /// Whether the group should exist, and whether its volumes should be active.
        state: State = State::Present,
        /// Physical extent size, in megabytes unless it has a unit. It is not changed on an
        /// existing group.
        pesize: String = "4".to_string(),
        /// Additional options for `pvcreate`.
        pv_options: Option<String>,
        /// Additional options for `vgcreate`.
        vg_options: Option<String>,
        /// Resize physical volumes to fill devices that have grown.
        pvresize: bool = false,
        /// Remove devices that are not listed in `pvs` from the group.
        remove_extra_pvs: bool = true,
        /// Remove the group even if it has volumes, and use devices that already hold data. This is
        /// dangerous: that data is lost.
        force: bool = false,
        /// Assign new UUIDs to the group's physical volumes on every run.
        reset_pv_uuid: bool = false,
        /// Assign a new UUID to the group on every run.
        reset_vg_uuid: bool = false,
    }
}

module! {
    name: "lvg", collection: "community.general", aliases: [], effects: World,
    resources: |task| task.resources(Kind::VolumeGroup, "{vg}"),
    doc: "Manages LVM volume groups. A device with existing content is added only with `force`. \
          `state: inactive` also disables automatic activation at boot, if the host's LVM \
          supports that.",
    examples: [
        r#"{"vg": "data", "pvs": ["/dev/sdb", "/dev/sdc"], "pesize": "32"}"#,
        r#"{"vg": "data", "state": "absent", "force": true}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let setting = Setting { kind: "volume group", name: &args.vg, field: "devices" };
    let vg = args.vg.clone();
    let observe = |host: &mut Host| {
        if VolumeGroup::read(&vg, host)?.is_none() {
            return Ok(Value::Null);
        }
        let mut devices: Vec<String> = list_physical_volumes(host)?
            .into_iter()
            .filter(|(_, group)| *group == vg)
            .map(|(name, _)| name)
            .collect();
        devices.sort();
        Ok(Value::from(devices))
    };
    let current = host.read_setting(setting, observe)?;
    if args.state == State::Absent {
        let group = if current == Value::Null { None } else { VolumeGroup::read(&args.vg, host)? };
        let group_exists = group.is_some();
        if !args.force && group.is_some_and(|group| group.volume_count > 0) {
            let message =
                format!("Refuse to remove non-empty volume group {} without force=true", args.vg);
            return Err(host.defer_failure(Failure::new(message).hint("its volumes would be lost")));
        }
        if group_exists {
            for volume in query_report("lvs", "lv_name", Some(&args.vg), host)?
                .into_iter()
                .filter_map(|row| row.into_iter().next())
            {
                let name = format!("{}/{volume}", args.vg);
                host.require_unmounted(&format!("/dev/{name}"))?;
                host.record_change(Change::new(Action::Delete, Kind::LogicalVolume, name).field(
                    "state",
                    "present",
                    Value::Null,
                ));
            }
        }
        let build_commands =
            |_: &Value| vec![Command::new(["vgremove", "--force", "--yes", &args.vg])];
        host.converge_setting(setting, &Value::Null, observe, build_commands)?;
        return Ok(Outcome::new());
    }
    if current == Value::Null && args.pvs.is_none() {
        return Err(ModuleError::failed("No physical volumes given."));
    }
    if let Some(pvs) = &args.pvs {
        let mut wanted = Vec::new();
        for name in pvs {
            wanted.push(canonical_device(name, host)?);
        }
        let physical_volumes = list_physical_volumes(host)?;
        if let Some((name, group)) = physical_volumes
            .iter()
            .find(|(name, group)| wanted.contains(name) && !group.is_empty() && *group != args.vg)
        {
            return Err(ModuleError::failed(format!(
                "Device {name} is already in {group} volume group."
            )));
        }
        let existing: Vec<String> =
            current.as_list().unwrap_or_default().iter().map(Value::to_string).collect();
        if !args.remove_extra_pvs {
            wanted.extend(
                existing.iter().filter(|name| !wanted.contains(name)).cloned().collect::<Vec<_>>(),
            );
        }
        wanted.sort();
        let physical_volumes: Vec<&String> =
            physical_volumes.iter().map(|(name, _)| name).collect();
        let sets_autoactivation =
            args.vg_options.as_ref().is_some_and(|options| options.contains("--setautoactivation"));
        let disable_autoactivation = current == Value::Null
            && args.state == State::Inactive
            && !sets_autoactivation
            && supports_autoactivation(host)?;
        let devices_to_wipe = check_devices(
            args,
            wanted
                .iter()
                .filter(|name| !physical_volumes.contains(name) && !existing.contains(name)),
            host,
        )?;
        let build_commands = |before: &Value| {
            group_commands(
                args,
                before,
                &wanted,
                &existing,
                &physical_volumes,
                &devices_to_wipe,
                disable_autoactivation,
            )
        };
        host.converge_setting(setting, &Value::from(wanted.clone()), observe, build_commands)?;
        if args.pvresize {
            wanted.iter().try_for_each(|device| resize_physical_volume(device, host))?;
        }
    }
    for (is_requested, subject, command) in [
        (args.reset_vg_uuid, "group", vec!["vgchange", "--uuid", &args.vg]),
        (
            args.reset_pv_uuid,
            "devices",
            vec!["pvchange", "--uuid", "--select", &format!("vg_name={}", args.vg)],
        ),
    ] {
        if is_requested {
            let change = Change::new(Action::Update, Kind::VolumeGroup, args.vg.as_str()).field(
                "identity",
                format!("that of its {subject}"),
                "(new)",
            );
            host.apply_with_commands(change, &[Command::new(command)])?;
        }
    }
    if matches!(args.state, State::Active | State::Inactive) {
        set_active(&args.vg, args.state == State::Active, host)?;
        // A new group is already created with the right setting.
        if current != Value::Null && supports_autoactivation(host)? {
            set_autoactivation(&args.vg, args.state == State::Active, host)?;
        }
    }
    Ok(Outcome::new())
}

/// Checks that the devices may become physical volumes. Returns those with existing signatures that
/// `force` allows overwriting, which must be wiped first.
fn check_devices<'a>(
    args: &Args,
    devices: impl Iterator<Item = &'a String>,
    host: &mut Host,
) -> Result<Vec<String>, ModuleError> {
    let mut devices_to_wipe = Vec::new();
    for device in devices {
        if host.is_planned_physical_volume(device) {
            continue;
        }
        let signatures = host.require_overwritable_device(device, args.force)?;
        if !signatures.is_empty() {
            host.record_change(Change::new(Action::Update, Kind::Device, device.as_str()).field(
                "holds",
                describe_signatures(&signatures),
                "a physical volume of LVM",
            ));
            devices_to_wipe.push(device.clone());
        }
        host.set_planned_signatures(device, &["LVM2_member"]);
    }
    Ok(devices_to_wipe)
}

/// Lists all physical volumes as (device, volume group). The group is empty for an unassigned one.
fn list_physical_volumes(host: &mut Host) -> Result<Vec<(String, String)>, ModuleError> {
    let rows = physical_volume_rows("vg_name", host)?;
    Ok(rows
        .into_iter()
        .filter_map(|row| Some((row.first()?.clone(), row.get(1).cloned().unwrap_or_default())))
        .collect())
}

/// Returns the commands that create, extend or reduce the group so that it has the devices `wanted`
/// instead of `existing`. Devices that are not in `physical_volumes` are initialised with
/// `pvcreate`, after `devices_to_wipe` have been wiped.
fn group_commands(
    args: &Args,
    before: &Value,
    wanted: &[String],
    existing: &[String],
    physical_volumes: &[&String],
    devices_to_wipe: &[String],
    disable_autoactivation: bool,
) -> Vec<Command> {
    let added: Vec<String> =
        wanted.iter().filter(|name| !existing.contains(name)).cloned().collect();
    let removed: Vec<String> =
        existing.iter().filter(|name| !wanted.contains(name)).cloned().collect();
    let build_command = |arguments: &[&str], options: Vec<String>, names: &[String]| {
        let base_argv = arguments.iter().map(|word| word.to_string());
        Command::new(base_argv.chain(options).chain(names.iter().cloned()))
    };
    let uninitialized: Vec<&String> =
        added.iter().filter(|name| !physical_volumes.contains(name)).collect();
    let mut commands: Vec<Command> =
        devices_to_wipe.iter().map(|name| wipe_command(name)).collect();
    // If pvcreate still finds a signature, it prompts, and without an answer it leaves the device
    // unchanged.
    let pvcreate_command = |name| {
        build_command(
            &["pvcreate"],
            split_options(args.pv_options.as_deref()).collect(),
            std::slice::from_ref(name),
        )
    };
    commands.extend(uninitialized.into_iter().map(pvcreate_command));
    if *before == Value::Null {
        let size = args.pesize.to_lowercase();
        let size = if size.ends_with(|c: char| c.is_ascii_digit()) { size + "m" } else { size };
        let autoactivation_args = disable_autoactivation
            .then_some(["--setautoactivation", "n"])
            .into_iter()
            .flatten()
            .map(str::to_string);
        let options = split_options(args.vg_options.as_deref())
            .chain(autoactivation_args)
            .chain(["-s".to_string(), size, args.vg.clone()])
            .collect();
        commands.push(build_command(&["vgcreate"], options, &added));
        return commands;
    }
    if !added.is_empty() {
        commands.push(build_command(&["vgextend", &args.vg], Vec::new(), &added));
    }
    if !removed.is_empty() {
        commands.push(build_command(&["vgreduce", "--force", &args.vg], Vec::new(), &removed));
    }
    commands
}

/// Runs `pvresize` if the device has room for at least one more extent.
fn resize_physical_volume(device: &str, host: &mut Host) -> Result<(), ModuleError> {
    let setting = Setting { kind: "physical volume", name: device, field: "size" };
    let row = |host: &mut Host| -> Result<Vec<String>, ModuleError> {
        let rows = physical_volume_rows("pv_size,dev_size,pe_start,vg_extent_size", host)?;
        Ok(rows
            .into_iter()
            .find(|row| row.first().is_some_and(|name| name == device))
            .unwrap_or_default())
    };
    let current = row(host)?;
    if current.is_empty() {
        // The plan has yet to create the physical volume, which will then fill the device.
        return Ok(());
    }
    let (size, device_size, start, extent) = (
        numeric_field(&current, 1),
        numeric_field(&current, 2),
        numeric_field(&current, 3),
        numeric_field(&current, 4).max(1),
    );
    let usable = device_size.saturating_sub(start) / extent * extent;
    if usable <= size {
        return Ok(());
    }
    let observe = |host: &mut Host| Ok(Value::from(numeric_field(&row(host)?, 1) as i64));
    host.converge_setting(setting, &Value::from(usable as i64), observe, |_| {
        vec![Command::new(["pvresize", device])]
    })
    .map(|_| ())
}

/// Activates or deactivates all volumes of a group.
fn set_active(vg: &str, active: bool, host: &mut Host) -> Result<(), ModuleError> {
    let setting = Setting { kind: "volume group", name: vg, field: "active" };
    let observe = |host: &mut Host| {
        let rows = query_report("lvs", "lv_name,lv_attr", Some(vg), host)?;
        let is_active =
            |row: &Vec<String>| row.get(1).is_some_and(|attr| attr.chars().nth(4) == Some('a'));
        Ok(Value::Bool(if active {
            rows.iter().all(is_active)
        } else {
            rows.iter().any(is_active)
        }))
    };
    let yes_or_no = if active { "y" } else { "n" };
    host.converge_setting(setting, &active.into(), observe, |_| {
        vec![Command::new(["vgchange", "--activate", yes_or_no, vg])]
    })
    .map(|_| ())
}

/// Returns true if the host's LVM supports `--setautoactivation`.
fn supports_autoactivation(host: &mut Host) -> Result<bool, ModuleError> {
    Ok(host
        .query(&Command::new(["vgcreate", "--help"]))?
        .stdout_text()
        .contains("--setautoactivation"))
}

/// Sets whether a group's volumes are activated automatically at boot.
fn set_autoactivation(vg: &str, active: bool, host: &mut Host) -> Result<(), ModuleError> {
    let setting = Setting { kind: "volume group", name: vg, field: "active at boot" };
    let observe = |host: &mut Host| {
        let rows = query_report("vgs", "vg_name,vg_autoactivation", None, host)?;
        let has_autoactivation = |row: &Vec<String>| {
            row.first().is_some_and(|name| name == vg)
                && row.get(1).is_some_and(|word| word == "enabled")
        };
        Ok(Value::Bool(rows.iter().any(has_autoactivation)))
    };
    let yes_or_no = if active { "y" } else { "n" };
    host.converge_setting(setting, &active.into(), observe, |_| {
        vec![Command::new(["vgchange", "--setautoactivation", yes_or_no, vg])]
    })
    .map(|_| ())
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn steps_to_reach_the_requested_devices() {
        let given = json!({"vg": "data", "pvs": "x", "pesize": "32", "vg_options": "--shared", "pv_options": "-M2"});
        let args = Args::parse("lvg", Value::from_json(&given).as_map().unwrap()).unwrap();
        let names = |text: &str| text.split_whitespace().map(str::to_string).collect::<Vec<_>>();
        let lines = |before: &Value, wanted: &str, existing: &str, known: &str| {
            let known = names(known);
            let steps = group_commands(
                &args,
                before,
                &names(wanted),
                &names(existing),
                &known.iter().collect::<Vec<_>>(),
                &[],
                false,
            );
            steps.iter().map(Command::command_line).collect::<Vec<_>>().join("; ")
        };
        assert_eq!(
            lines(&Value::Null, "/dev/a /dev/b", "", "/dev/a"),
            "pvcreate -M2 /dev/b; vgcreate --shared -s 32m data /dev/a /dev/b"
        );
        let some = Value::list([]);
        assert_eq!(
            lines(&some, "/dev/a /dev/c", "/dev/a /dev/b", "/dev/a /dev/b"),
            "pvcreate -M2 /dev/c; vgextend data /dev/c; vgreduce --force data /dev/b"
        );
    }
}
