//! The `gluster_volume` module: manages GlusterFS volumes.

use super::{element_texts, gluster, query, read_names_from_disk, run_mutating};
use contract::{arguments, module};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};

choices! { pub enum State { Present = "present", Absent = "absent", Started = "started", Stopped = "stopped" } }
choices! { pub enum Transport { Tcp = "tcp", Rdma = "rdma", Both = "tcp,rdma" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "cluster", "bricks", "host", "directory"];
        /// Name of the volume.
        name ["volume"]: String,
        /// Whether the volume should exist, and whether it should be running.
        state: State,
        /// Hosts that provide the bricks. Defaults to this host.
        cluster: Vec<String> = Vec::new(),
        /// Name of this host, used if `cluster` is omitted.
        host: Option<String>,
        /// Brick directories on each host.
        bricks ["brick"]: Vec<String> = Vec::new(),
        /// Number of copies of each file.
        replicas: Option<u64>,
        /// Number of replicas that are arbiters, which only take part in the quorum.
        arbiters: Option<u64>,
        /// Not supported: GlusterFS no longer has striped volumes.
        stripes: Option<u64> => Rejected,
        /// Number of bricks that each file is dispersed over.
        disperses: Option<u64>,
        /// Number of dispersed bricks that can be lost without losing data.
        redundancies: Option<u64>,
        /// Transport type of the volume.
        transport: Transport = Transport::Tcp,
        /// Start a volume that has never been started.
        start_on_create: bool = true,
        /// Rebalance the volume after adding bricks.
        rebalance: bool = false,
        /// Directory in the volume that `quota` applies to. Defaults to `/`.
        directory: Option<String>,
        /// Size limit for `directory`, such as `10GB`.
        quota: Option<String>,
        /// Volume options to set.
        options: Map = Map::default(),
        /// Allow bricks on the root file system.
        force: bool = false,
    }
}

module! {
    name: "gluster_volume", collection: "gluster.gluster", aliases: [], effects: World,
    resources: |task| task.resources(Kind::GlusterVolume, "{name}"),
    doc: "Creates, expands, starts, stops and deletes GlusterFS volumes, and sets their options. \
          Run it on one host of the pool, with `run_once`. Bricks are added but never removed, \
          since that would lose files.",
    examples: [
        r#"{"name": "shared", "state": "present", "bricks": ["/data/shared"], "cluster": ["a", "b", "c"], "replicas": 3, "force": true}"#,
        r#"{"name": "shared", "state": "absent"}"#,
    ],
}

/// The current state of a volume.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Volume {
    started: bool,
    was_never_started: bool,
    bricks: Vec<String>,
    options: Vec<(String, String)>,
}

impl Volume {
    /// Returns the state that the later tasks of a plan read.
    fn to_planned_state(&self) -> Value {
        Value::map([
            ("started", Value::Bool(self.started)),
            ("was_never_started", Value::Bool(self.was_never_started)),
            ("bricks", Value::from(self.bricks.clone())),
        ])
    }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.stripes.is_some() {
        return Err(Failure::new(
            "gluster_volume: `stripes` is not supported: GlusterFS has no striped volumes any more",
        )
        .hint("use `disperses`")
        .into());
    }
    let name = args.name.as_str();
    let existing = observe(name, host)?;
    if args.state == State::Absent {
        if let Some(volume) = existing {
            let change = Change::new(Action::Delete, Kind::GlusterVolume, name).field(
                "state",
                state_name(volume.started),
                Value::Null,
            );
            host.perform_change(change, Value::Null, |host| {
                if volume.started {
                    run_mutating(&["volume", "stop", name, "force"], host)?;
                }
                run_mutating(&["volume", "delete", name], host)
            })?;
        }
        return Ok(Outcome::new());
    }
    let wanted = desired_bricks(args, host)?;
    let existing = match existing {
        Some(volume) => volume,
        None if args.state == State::Present && !wanted.is_empty() => create(args, &wanted, host)?,
        None => {
            let failure = Failure::new(format!("volume not found {name}"));
            return Err(host.defer_failure(if args.state == State::Present {
                failure.hint("to create the volume, set `bricks`")
            } else {
                failure
            }));
        }
    };
    add_bricks(args, &wanted, &existing, host)?;
    set_options(args, &existing, host)?;
    start_or_stop(args, &existing, host)?;
    Ok(Outcome::new())
}

fn state_name(started: bool) -> &'static str {
    if started { "started" } else { "stopped" }
}

/// Returns the volume's current state, including the changes of earlier tasks in a plan.
fn observe(name: &str, host: &mut Host) -> Result<Option<Volume>, ModuleError> {
    if let Some(planned) = host.planned_state("gluster volume", name) {
        let texts = |key: &str| {
            planned
                .get(key)
                .and_then(Value::as_list)
                .unwrap_or_default()
                .iter()
                .map(ToString::to_string)
                .collect()
        };
        let flag = |key: &str| planned.get(key).is_some_and(Value::truthy);
        return Ok(planned.truthy().then(|| Volume {
            started: flag("started"),
            was_never_started: flag("was_never_started"),
            bricks: texts("bricks"),
            options: Vec::new(),
        }));
    }
    match query(&gluster(["--xml", "volume", "info"]), host) {
        Ok(output) => Ok(parse_volume_info(
            &output.require_success("gluster volume info")?.stdout_text(),
            name,
        )),
        Err(ModuleError::Unknown(_))
            if !read_names_from_disk("vols", host)?.iter().any(|existing| existing == name) =>
        {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

/// Finds the volume `name` in the output of `gluster --xml volume info`.
fn parse_volume_info(text: &str, name: &str) -> Option<Volume> {
    let volume = text
        .split("<volume>")
        .skip(1)
        .find(|part| element_texts(part, "name").first() == Some(&name))?;
    let bricks = volume
        .split("<brick ")
        .skip(1)
        .filter_map(|part| element_texts(part, "name").first().map(|brick| brick.to_string()));
    let options = volume.split("<option>").skip(1).filter_map(|part| {
        Some((
            element_texts(part, "name").first()?.to_string(),
            element_texts(part, "value").first()?.to_string(),
        ))
    });
    let status = element_texts(volume, "statusStr").first().copied();
    Some(Volume {
        started: status == Some("Started"),
        was_never_started: status == Some("Created"),
        bricks: bricks.collect(),
        options: options.collect(),
    })
}

/// Returns the wanted bricks as `host:/path`: each path on every host of `cluster`, or on this
/// host, one path after the other.
fn desired_bricks(args: &Args, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let mut hosts = args.cluster.clone();
    if hosts.is_empty() && !args.bricks.is_empty() {
        hosts.push(match &args.host {
            Some(name) => name.clone(),
            None => host.query(&Command::new(["hostname"]))?.stdout_text().trim().to_string(),
        });
    }
    let paths = args
        .bricks
        .iter()
        .flat_map(|item| item.split(','))
        .map(str::trim)
        .filter(|path| !path.is_empty());
    Ok(paths.flat_map(|path| hosts.iter().map(move |name| format!("{name}:{path}"))).collect())
}

fn create(args: &Args, bricks: &[String], host: &mut Host) -> Result<Volume, ModuleError> {
    let name = args.name.as_str();
    let counts = [
        ("replica", args.replicas.filter(|n| *n > 1)),
        ("arbiter", args.arbiters),
        ("disperse", args.disperses),
        ("redundancy", args.redundancies),
    ];
    let mut arguments: Vec<String> = vec!["volume".into(), "create".into(), name.into()];
    let mut change = Change::new(Action::Create, Kind::GlusterVolume, name).field(
        "bricks",
        Value::Null,
        bricks.to_vec(),
    );
    for (word, count) in counts.into_iter().filter_map(|(word, count)| Some((word, count?))) {
        arguments.extend([word.to_string(), count.to_string()]);
        change = change.field(word, Value::Null, count);
    }
    arguments.extend(["transport".to_string(), args.transport.word().to_string()]);
    arguments.extend(bricks.iter().cloned());
    arguments.extend(args.force.then(|| "force".to_string()));
    let started = args.start_on_create;
    let change = change.field("state", Value::Null, state_name(started));
    let volume = Volume {
        started,
        was_never_started: !started,
        bricks: bricks.to_vec(),
        options: Vec::new(),
    };
    host.perform_change(change, volume.to_planned_state(), |host| {
        let argv: Vec<&str> = arguments.iter().map(String::as_str).collect();
        run_mutating(&argv, host)?;
        if started { run_mutating(&["volume", "start", name], host) } else { Ok(()) }
    })?;
    Ok(volume)
}

/// Adds the wanted bricks that the volume lacks, and rebalances if requested. Existing bricks that
/// are not declared only cause a warning.
fn add_bricks(
    args: &Args,
    wanted: &[String],
    existing: &Volume,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let name = args.name.as_str();
    let new: Vec<&String> =
        wanted.iter().filter(|brick| !existing.bricks.contains(brick)).collect();
    let unlisted_bricks: Vec<&str> = existing
        .bricks
        .iter()
        .filter(|brick| !wanted.is_empty() && !wanted.contains(brick))
        .map(String::as_str)
        .collect();
    if !unlisted_bricks.is_empty() {
        host.warn(format!(
            "the volume {name} keeps bricks that are not declared: {}",
            unlisted_bricks.join(", ")
        ));
    }
    if new.is_empty() {
        return Ok(());
    }
    let mut all_bricks = existing.bricks.clone();
    all_bricks.extend(new.iter().map(|brick| brick.to_string()));
    let change = Change::new(Action::Update, Kind::GlusterVolume, name).field(
        "bricks",
        existing.bricks.clone(),
        all_bricks.clone(),
    );
    let planned = Volume { bricks: all_bricks, ..existing.clone() }.to_planned_state();
    host.perform_change(change, planned, |host| {
        let replicas = args.replicas.filter(|n| *n > 1).map(|n| n.to_string());
        let mut arguments = vec!["volume", "add-brick", name];
        if let Some(replicas) = &replicas {
            arguments.extend(["replica", replicas]);
        }
        arguments.extend(new.iter().map(|brick| brick.as_str()));
        arguments.extend(args.force.then_some("force"));
        run_mutating(&arguments, host)?;
        if args.rebalance && existing.started {
            run_mutating(&["volume", "rebalance", name, "start"], host)
        } else {
            Ok(())
        }
    })
}

/// Sets the volume options and the quota that differ from the task's.
fn set_options(args: &Args, existing: &Volume, host: &mut Host) -> Result<(), ModuleError> {
    let name = args.name.as_str();
    let mut change = Change::new(Action::Update, Kind::GlusterVolume, name);
    let mut commands: Vec<Vec<String>> = Vec::new();
    for (option, value) in &args.options {
        let option = option.to_string();
        let value = match value.reveal() {
            Value::Bool(on) => if *on { "on" } else { "off" }.to_string(),
            value => value.to_string(),
        };
        // gluster accepts the last component of an option's name, but reports the full name.
        let is_named = |name: &str| {
            name == option || name.strip_suffix(&option).is_some_and(|before| before.ends_with('.'))
        };
        let current = existing
            .options
            .iter()
            .find(|(name, _)| is_named(name))
            .map(|(_, value)| value.clone());
        if current.as_ref() != Some(&value)
            && host
                .planned_state("gluster option", &format!("{name} {option}"))
                .is_none_or(|v| v != value.as_str().into())
        {
            change = change.field(&option, current, value.as_str());
            host.set_planned_state(
                "gluster option",
                &format!("{name} {option}"),
                value.as_str().into(),
            );
            commands.push(vec!["volume".into(), "set".into(), name.into(), option, value]);
        }
    }
    if let Some(quota) = &args.quota {
        let enabled = existing.options.iter().any(|(n, v)| n == "features.quota" && v == "on");
        let dir = args.directory.clone().unwrap_or_else(|| "/".into());
        let current = if enabled { current_quota(name, &dir, host)? } else { None };
        let is_same = |current: &String| {
            current == quota
                || parse_size(current).is_some() && parse_size(current) == parse_size(quota)
        };
        if !current.as_ref().is_some_and(is_same)
            && host.planned_state("gluster quota", &format!("{name} {dir}")).is_none()
        {
            change = change.field(&format!("quota {dir}"), current, quota.as_str());
            host.set_planned_state(
                "gluster quota",
                &format!("{name} {dir}"),
                quota.as_str().into(),
            );
            commands.extend(
                (!enabled).then(|| ["volume", "quota", name, "enable"].map(String::from).to_vec()),
            );
            commands.push(
                ["volume", "quota", name, "limit-usage", &dir, quota].map(String::from).to_vec(),
            );
        }
    }
    if commands.is_empty() {
        return Ok(());
    }
    host.record_change(change);
    for arguments in &commands {
        let argv: Vec<&str> = arguments.iter().map(String::as_str).collect();
        run_mutating(&argv, host)?;
    }
    Ok(())
}

/// Returns a directory's quota, converted from gluster's notation (`10.0GB`) to a task's (`10GB`).
fn current_quota(name: &str, dir: &str, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let output = query(&gluster(["volume", "quota", name, "list", dir]), host)?;
    let text = output.stdout_text();
    let line = text.lines().find(|line| line.split_whitespace().next() == Some(dir));
    let size = line.and_then(|line| line.split_whitespace().nth(1));
    Ok(size.map(|size| {
        let (number, unit) = size
            .split_at(size.find(|letter: char| letter.is_ascii_alphabetic()).unwrap_or(size.len()));
        format!("{}{unit}", number.strip_suffix(".0").unwrap_or(number))
    }))
}

/// Parses a size in gluster's units into bytes. `1024MB` equals `1GB`.
fn parse_size(size: &str) -> Option<u64> {
    let end =
        size.find(|letter: char| !letter.is_ascii_digit() && letter != '.').unwrap_or(size.len());
    let unit = match size[end..].trim().to_ascii_uppercase().trim_end_matches('B') {
        "" | "BYTES" | "BYTE" => 0,
        "K" => 1,
        "M" => 2,
        "G" => 3,
        "T" => 4,
        "P" => 5,
        _ => return None,
    };
    let number: f64 = size[..end].parse().ok()?;
    Some((number * 1024_f64.powi(unit)) as u64)
}

/// Starts or stops the volume for `state: started` or `stopped`, if needed.
fn start_or_stop(args: &Args, existing: &Volume, host: &mut Host) -> Result<(), ModuleError> {
    let should_run = match args.state {
        State::Started => true,
        State::Stopped => false,
        // An earlier run may have ended between creating the volume and starting it.
        State::Present if args.start_on_create && existing.was_never_started => true,
        _ => return Ok(()),
    };
    if existing.started == should_run {
        return Ok(());
    }
    let name = args.name.as_str();
    let change = Change::new(Action::Update, Kind::GlusterVolume, name).field(
        "state",
        state_name(existing.started),
        state_name(should_run),
    );
    let planned = Volume { started: should_run, was_never_started: false, ..existing.clone() };
    host.perform_change(change, planned.to_planned_state(), |host| {
        run_mutating(&["volume", if should_run { "start" } else { "stop" }, name], host)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use serde_json::json;

    #[test]
    fn volumes_as_gluster_writes_them() {
        let text = "<cliOutput><volInfo><volumes><volume><name>other</name><statusStr>Created</statusStr></volume>\
            <volume><name>gvol0</name><statusStr>Started</statusStr><bricks><brick uuid=\"1\">m-0:/b<name>m-0:/b</name><isArbiter>0</isArbiter></brick>\
            <brick uuid=\"2\">m-1:/b<name>m-1:/b</name></brick></bricks><options><option><name>nfs.disable</name><value>on</value></option></options>\
            </volume><count>2</count></volumes></volInfo></cliOutput>";
        let volume = parse_volume_info(text, "gvol0").unwrap();
        assert_eq!(
            (volume.started, volume.bricks),
            (true, vec!["m-0:/b".to_string(), "m-1:/b".to_string()])
        );
        assert_eq!(volume.options, [("nfs.disable".to_string(), "on".to_string())]);
        let created = Volume { was_never_started: true, ..Volume::default() };
        assert_eq!(parse_volume_info(text, "other"), Some(created));
        assert_eq!(parse_volume_info(text, "gone"), None);
    }

    /// A fake `gluster` that reads its volume from a file and reports a quota once one is set.
    const GLUSTER: &str = r#"#!/bin/sh
here=$(dirname "$0"); shift
case "$*" in
  "--xml volume info") cat "$here/volume" 2>/dev/null ;;
  "volume quota a list /logs") [ -e "$here/quota" ] && printf 'Path Hard-limit\n---\n/logs 10.0GB 80%%(8.0GB)\n' ;;
  *) echo "$*" >>"$here/said" ;;
esac
"#;

    #[test]
    fn volumes_are_created_grown_and_limited_as_requested() {
        let mut harness = ModuleHarness::new();
        harness.install_program("gluster", GLUSTER);
        let mut run_task = |more: serde_json::Value, existing: &str| {
            let given =
                merge_arguments(json!({"name": "a", "state": "present", "host": "me"}), &more);
            harness.write("volume", existing);
            harness.write("said", "");
            harness.apply(&MODULE, given);
            harness.read("said").unwrap().trim().replace('\n', "; ")
        };
        assert_eq!(
            run_task(
                json!({"bricks": "/1,/2,/3", "disperses": 3, "redundancies": 1, "transport": "tcp,rdma", "start_on_create": false}),
                ""
            ),
            "volume create a disperse 3 redundancy 1 transport tcp,rdma me:/1 me:/2 me:/3"
        );
        assert_eq!(
            run_task(
                json!({"bricks": "/1,/2,/3", "replicas": 3, "arbiters": 1, "quota": "10GB", "directory": "/logs"}),
                ""
            ),
            "volume create a replica 3 arbiter 1 transport tcp me:/1 me:/2 me:/3; volume start a; volume quota a enable; \
             volume quota a limit-usage /logs 10GB"
        );
        let existing = "<volume><name>a</name><statusStr>Started</statusStr><brick uuid=\"1\"><name>me:/1</name></brick><option>\
                     <name>features.quota</name><value>on</value></option></volume>";
        assert_eq!(
            run_task(json!({"bricks": "/1,/2", "rebalance": true}), existing),
            "volume add-brick a me:/2; volume rebalance a start"
        );
        assert_eq!(run_task(json!({}), &existing.replace("Started", "Created")), "volume start a");
        assert_eq!(run_task(json!({}), &existing.replace("Started", "Stopped")), "");
        assert_eq!(
            run_task(json!({"quota": "20GB", "directory": "/logs"}), existing),
            "volume quota a limit-usage /logs 20GB"
        );
        harness.write("quota", "");
        harness.write("said", "");
        for quota in ["10GB", "10240MB", "10737418240"] {
            harness.apply(
                &MODULE,
                json!({"name": "a", "state": "present", "quota": quota, "directory": "/logs"}),
            );
        }
        assert_eq!(harness.read("said").as_deref(), Some(""));
        harness.write(
            "volume",
            existing
                .replace("features.quota", "performance.cache-size")
                .replace("<value>on", "<value>32MB"),
        );
        harness.apply(
            &MODULE,
            json!({"name": "a", "state": "present", "options": {"cache-size": "32MB"}}),
        );
        assert_eq!(
            harness.read("said").as_deref(),
            Some(""),
            "an option by the last part of its name"
        );
    }

    #[test]
    fn striped_volumes_are_refused() {
        let message = ModuleHarness::new()
            .expect_failure(&MODULE, json!({"name": "a", "state": "present", "stripes": 2}));
        assert!(message.contains("no striped volumes"), "{message}");
    }
}
