//! The `zfs` module: manages ZFS file systems, volumes and snapshots.

use contract::{arguments, module};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::collections::BTreeMap;
use std::path::Path;

const KIND: &str = Kind::ZfsDataset.name();

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "origin"];
        /// Name of the file system, volume or snapshot, such as `pool/name` or
        /// `pool/name@snapshot`.
        name: String,
        /// Whether the dataset should exist. `absent` also destroys all its descendants.
        state: State,
        /// Snapshot to clone a new dataset from.
        origin: Option<String>,
        /// ZFS properties of the dataset. Setting `volsize` creates a volume.
        extra_zfs_properties: Map = Map::default(),
    }
}

module! {
    name: "zfs", collection: "community.general", aliases: [], effects: Local,
    resources: |task| task.resources(Kind::ZfsDataset, "{name}"),
    doc: "Manages ZFS file systems, volumes and snapshots, and their properties. Missing parents \
          are created, and removing a dataset destroys its descendants. The module is tested \
          against a fake `zfs` command, not on a host with ZFS.",
    examples: [
        r#"{"name": "tank/home", "state": "present", "extra_zfs_properties": {"quota": "10G", "setuid": "off"}}"#,
        r#"{"name": "tank/home@monday", "state": "absent"}"#,
    ],
}

type Properties = BTreeMap<String, String>;

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("zfs") {
        return Err(
            host.missing_program_error("zfs", "install the package `zfsutils-linux` or `zfs`")
        );
    }
    let name = args.name.as_str();
    if name.starts_with('-') {
        return Err(ModuleError::failed(format!("`{name}` is not a valid ZFS name")));
    }
    let existing = match host.planned_state(KIND, name) {
        Some(planned) => planned.as_map().map(|map| {
            map.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect()
        }),
        None => read_properties(name, host)?,
    };
    let outcome = Outcome::new().with("name", name).with("state", args.state.word());
    if args.state == State::Absent {
        if existing.is_some() {
            let mut change = Change::new(Action::Delete, Kind::ZfsDataset, name).field(
                "state",
                "present",
                Value::Null,
            );
            let listing = host
                .query(&Command::new(["zfs", "list", "-H", "-r", "-t", "all", "-o", "name", name]))?
                .stdout_text();
            let descendants: Vec<&str> = listing.lines().filter(|other| *other != name).collect();
            if !descendants.is_empty() {
                change = change.field("below", descendants.join("\n"), Value::Null);
            }
            host.perform_change(change, Value::Null, |host| {
                host.run_unrecorded(&[Command::new(["zfs", "destroy", "-r", name])])
            })?;
        }
        return Ok(outcome);
    }
    let wanted: Properties = args
        .extra_zfs_properties
        .iter()
        .map(|(key, value)| (key.to_string(), format_value(value)))
        .collect();
    let differs = |existing: &Properties, key: &String, value: &String| {
        existing.get(key).map(|actual| normalize_value(actual)) != Some(normalize_value(value))
    };
    let commands = match &existing {
        None => vec![create_command(args, &wanted)],
        Some(existing) => {
            let differing = wanted.iter().filter(|(key, value)| differs(existing, key, value));
            differing
                .map(|(key, value)| {
                    Command::new([
                        "zfs".to_string(),
                        "set".into(),
                        format!("{key}={value}"),
                        name.into(),
                    ])
                })
                .collect()
        }
    };
    if commands.is_empty() {
        return Ok(outcome);
    }
    let mut change = Change::new(
        if existing.is_some() { Action::Update } else { Action::Create },
        Kind::ZfsDataset,
        name,
    );
    if existing.is_none() {
        change = change.field("state", Value::Null, "present");
    }
    let is_new = existing.is_none();
    let before = existing.unwrap_or_default();
    for (key, value) in wanted.iter().filter(|(key, value)| differs(&before, key, value)) {
        change = change.field(key, Value::from(before.get(key).cloned()), value.as_str());
    }
    let properties_after =
        Value::map(before.iter().chain(&wanted).map(|(key, value)| (key, Value::str(value))));
    host.perform_change(change, properties_after, |host| {
        host.run_unrecorded(&commands)?;
        let current = read_properties(name, host)?.unwrap_or_default();
        match wanted.iter().find(|(key, value)| differs(&current, key, value)) {
            None => Ok(()),
            Some((key, value)) => {
                let actual = current.get(key).map_or("nothing", String::as_str);
                Err(Failure::new(format!("{name} did not converge: its {key} is {actual}, not {value}, though zfs reported no error")).into())
            }
        }
    })?;
    let is_filesystem = !name.contains('@') && !wanted.contains_key("volsize");
    if !host.is_live()
        && is_new
        && is_filesystem
        && let Some(mount_path) = mount_point(name, &wanted, host)?
    {
        // A clone starts with its snapshot's content.
        let replacement = args.origin.as_ref().map(|origin| format!("the snapshot {origin}"));
        host.replace_directory(Path::new(&mount_path), replacement.as_deref())?;
    }
    Ok(outcome)
}

/// Returns the mount point of a new file system: its `mountpoint` property, or else a path below
/// its parent's; see zfsprops(7).
fn mount_point(
    name: &str,
    wanted: &Properties,
    host: &mut Host,
) -> Result<Option<String>, ModuleError> {
    if let Some(mountpoint) = wanted.get("mountpoint") {
        return Ok(Some(mountpoint.clone()).filter(|path| path.starts_with('/')));
    }
    let Some((parent, leaf_name)) = name.rsplit_once('/') else {
        return Ok(Some(format!("/{name}")));
    };
    let existing = match host.planned_state(KIND, parent) {
        Some(_) => None,
        None => read_properties(parent, host)?,
    };
    let parent = mount_point(parent, &existing.unwrap_or_default(), host)?;
    Ok(parent.map(|parent| format!("{}/{leaf_name}", parent.trim_end_matches('/'))))
}

/// Reads all properties of a dataset, with sizes in bytes; `None` if it does not exist.
fn read_properties(name: &str, host: &mut Host) -> Result<Option<Properties>, ModuleError> {
    let output =
        host.query(&Command::new(["zfs", "get", "-H", "-p", "-o", "property,value", "all", name]))?;
    if !output.success() {
        let missing = output.stderr_text().contains("does not exist");
        return if missing {
            Ok(None)
        } else {
            output.require_success(&format!("cannot inspect {name}")).map(|_| None)
        };
    }
    Ok(Some(
        output
            .stdout_text()
            .lines()
            .filter_map(|line| line.split_once('\t'))
            .map(|(key, value)| (key.into(), value.into()))
            .collect(),
    ))
}

/// Builds the `zfs create`, `clone` or `snapshot` command with the wanted properties.
fn create_command(args: &Args, wanted: &Properties) -> Command {
    let verb = match &args.origin {
        Some(_) => "clone",
        None if args.name.contains('@') => "snapshot",
        None => "create",
    };
    let mut argv = vec!["zfs".to_string(), verb.into()];
    argv.extend((verb != "snapshot").then(|| "-p".to_string()));
    for (key, value) in wanted {
        match (verb, key.as_str()) {
            ("create", "volsize") => argv.extend(["-V".to_string(), value.clone()]),
            ("create", "volblocksize") => argv.extend(["-b".to_string(), value.clone()]),
            _ => argv.extend(["-o".to_string(), format!("{key}={value}")]),
        }
    }
    argv.extend(args.origin.clone());
    argv.push(args.name.clone());
    Command::new(argv)
}

/// Formats a property's value for zfs: booleans as `on` or `off`.
fn format_value(value: &Value) -> String {
    match value.reveal() {
        Value::Bool(on) => if *on { "on" } else { "off" }.to_string(),
        other => other.to_string(),
    }
}

/// Normalises a property's value for comparison: sizes like `10M` become bytes, and `-` and `0`
/// become `none`.
fn normalize_value(text: &str) -> String {
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let power = match text[end..].trim_end_matches(['B', 'b', 'i']).to_uppercase().as_str() {
        "" => 0,
        unit if unit.len() == 1 => "KMGTPEZ".find(unit).map_or(0, |at| at + 1),
        _ => 0,
    };
    match (text, text[..end].parse::<f64>()) {
        ("none" | "-" | "0", _) => "none".into(),
        (_, Ok(number)) if power > 0 => format!("{:.0}", number * 1024_f64.powi(power as i32)),
        _ => text.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use host::ModuleRun;
    use serde_json::json;

    #[test]
    fn equivalent_sizes() {
        for (one, other) in [
            ("10M", "10485760"),
            ("1.5G", "1610612736"),
            ("none", "0"),
            ("off", "off"),
            ("8K", "8192"),
        ] {
            assert_eq!(normalize_value(one), normalize_value(other), "{one}");
        }
        assert_ne!(normalize_value("sha256"), normalize_value("sha512"));
    }

    /// A fake `zfs` that stores a single dataset's properties in a file.
    const ZFS: &str = r#"#!/bin/sh
here=$(dirname "$0")
case "$1" in
  get) [ -e "$here/set" ] || { echo "cannot open 'tank/a': dataset does not exist" >&2; exit 1; }
    printf 'type\tfilesystem\n'; cat "$here/set" ;;
  create|set) for word; do case "$word" in *=*) printf '%s\t%s\n' "${word%%=*}" "${word#*=}" >>"$here/set" ;; esac; done; touch "$here/set" ;;
  destroy) rm "$here/set" ;;
esac
"#;

    #[test]
    fn datasets_are_created_changed_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("bin/zfs", ZFS);
        for (given, fields) in [
            (json!({"state": "present", "extra_zfs_properties": {"quota": "10M"}}), "state quota"),
            (
                json!({"state": "present", "extra_zfs_properties": {"quota": "10M", "atime": false}}),
                "atime",
            ),
            (json!({"state": "absent"}), "state"),
        ] {
            let mut given = given.clone();
            given["name"] = json!("tank/a");
            let args = Value::from_json(&given);
            let changes = [false, true, true].map(|live| {
                let environment = harness.environment.clone();
                harness.host.begin_module_run(ModuleRun::new(live, environment));
                (MODULE.converge)(args.as_map().unwrap(), &mut harness.host).expect("it works");
                let changes = harness.host.finish_module_run();
                harness.host.clear_overlay();
                changes
                    .iter()
                    .flat_map(|change| &change.fields)
                    .map(|field| field.name.clone())
                    .collect::<Vec<_>>()
                    .join(" ")
            });
            assert_eq!(changes, [fields, fields, ""], "{given}");
        }
    }

    #[test]
    fn plan_includes_the_mount_point_of_a_new_dataset() {
        let mut harness = ModuleHarness::new();
        harness.install_program("bin/zfs", ZFS);
        let location = harness.path("data");
        let args = json!({"name": "tank/a", "state": "present", "extra_zfs_properties": {"mountpoint": location}});
        harness.run(false, &MODULE, args).result.expect("planned");
        assert!(harness.host.files().stat(&location).expect("known").is_some());
        let mount_point = |harness: &mut ModuleHarness, name: &str| {
            mount_point(name, &Properties::default(), &mut harness.host).expect("known")
        };
        assert_eq!(mount_point(&mut harness, "tank").as_deref(), Some("/tank"));
        assert_eq!(mount_point(&mut harness, "tank/b/c").as_deref(), Some("/tank/b/c"));
    }

    #[test]
    fn snapshot_clone() {
        let args =
            Value::from_json(&json!({"name": "tank/b", "state": "present", "origin": "tank/a@1"}));
        let args =
            <Args as protocol::arguments::Arguments>::parse("zfs", args.as_map().unwrap()).unwrap();
        assert_eq!(
            create_command(&args, &Properties::default()).command_line(),
            "zfs clone -p tank/a@1 tank/b"
        );
    }
}
