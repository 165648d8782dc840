//! The `mount_facts` module: gathers mounts from fstab, the kernel or `mount`.

use contract::{arguments, module};
use host::facts::mount_facts::{size_facts_with_timeout, uuids_by_device};
use host::system::mounts::unescape;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::wildcard::matches;
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

choices! { pub enum OnTimeout { Error = "error", Warn = "warn", Ignore = "ignore" } }

arguments! {
    pub struct Args {
        /// Glob patterns. Only return mounts whose device or remote file system matches one of
        /// them.
        devices: Option<Vec<String>>,
        /// Glob patterns. Only return mounts whose file system type matches one of them.
        fstypes: Option<Vec<String>>,
        /// Where to read mounts from: files in fstab format, `mount` to run `mount_binary`, or the
        /// groups `static`, `dynamic` and `all`.
        sources: Option<Vec<String>>,
        /// The program that lists mounts. It runs if `sources` contains `mount` or its name.
        mount_binary: Option<String> = Some("mount".to_string()),
        /// How many seconds to wait for each mount to respond.
        timeout: Option<f64>,
        /// What to do if a mount times out.
        on_timeout: OnTimeout = OnTimeout::Error,
        /// If true, list all mounts in `aggregate_mounts`, including those that share a mount
        /// point.
        include_aggregate_mounts: Option<bool>,
    }
}

module! {
    name: "mount_facts", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Reads,
    tells_facts: true,
    traits: [fact_variables = &["mount_points", "aggregate_mounts"]],
    doc: "Gathers mounts as the facts `mount_points`, keyed by mount point, and \
          `aggregate_mounts`. If several sources list a mount point, the first one wins.",
    examples: [r#"{"devices": "[!/]*"}"#, r#"{"sources": ["static"], "fstypes": ["nfs", "nfs4"]}"#],
}

const DYNAMIC_SOURCES: [&str; 2] = ["/etc/mtab", "/proc/mounts"];
const STATIC_SOURCES: [&str; 1] = ["/etc/fstab"];

/// A mount parsed from one line of a source.
#[derive(Debug, PartialEq)]
struct MountEntry {
    fields: Map,
    mount_point: String,
    source: String,
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let mut mounts = Vec::new();
    let mut seen_sources = HashSet::new();
    for source in resolve_sources(args)? {
        // Read each file only once, even if it is listed under several names.
        let canonical_source = match mount_program(args, &source) {
            Some(program) => PathBuf::from(program),
            None => host.files().resolve_symlinks(Path::new(&source))?,
        };
        if seen_sources.insert(canonical_source) {
            mounts.extend(read_mounts(args, host, &source)?);
        }
    }
    let matches_patterns = |patterns: &Option<Vec<String>>, field: &str, mount: &MountEntry| {
        let text = mount.fields.get(field).and_then(Value::as_str).unwrap_or_default();
        patterns
            .as_ref()
            .is_none_or(|patterns| patterns.iter().any(|pattern| matches(pattern, text)))
    };
    mounts.retain(|mount| {
        matches_patterns(&args.devices, "device", mount)
            && matches_patterns(&args.fstypes, "fstype", mount)
    });
    let uuids = uuids_by_device();
    let (mut mount_points, mut aggregate, mut duplicates) =
        (Map::default(), Vec::new(), Vec::new());
    for mount in mounts {
        let mount_point = Value::str(&mount.mount_point);
        let is_duplicate = mount_points.contains_key(&mount_point);
        if is_duplicate && args.include_aggregate_mounts != Some(true) {
            duplicates.push(mount.mount_point);
            continue;
        }
        let details = Value::from(mount_details(args, host, mount, &uuids)?);
        if !is_duplicate {
            mount_points.insert(mount_point, details.clone());
        }
        aggregate.push(details);
    }
    if args.include_aggregate_mounts != Some(true) {
        aggregate.clear();
    }
    let outcome = Outcome::new().with(
        "ansible_facts",
        Value::map([
            ("mount_points", mount_points.into()),
            ("aggregate_mounts", Value::from(aggregate)),
        ]),
    );
    if duplicates.is_empty() || args.include_aggregate_mounts.is_some() {
        return Ok(outcome);
    }
    duplicates.dedup();
    Ok(outcome.warn(format!(
        "several mounts share a mount point: only the first is reported for {}; set `include_aggregate_mounts` to list all of them or to silence this warning",
        duplicates.join(", ")
    )))
}

/// Returns the files and programs to read mounts from, in order, with `static`, `dynamic` and `all`
/// expanded.
fn resolve_sources(args: &Args) -> Result<Vec<String>, ModuleError> {
    let default_sources = ["all".to_string()];
    let mut out = Vec::new();
    for source in args.sources.as_deref().unwrap_or(&default_sources) {
        match source.as_str() {
            "" => return Err(ModuleError::failed("sources contains an empty string")),
            "dynamic" => out.extend(DYNAMIC_SOURCES.map(str::to_string)),
            "static" => out.extend(STATIC_SOURCES.map(str::to_string)),
            "all" => {
                out.extend(DYNAMIC_SOURCES.into_iter().chain(STATIC_SOURCES).map(str::to_string))
            }
            other => out.push(other.to_string()),
        }
    }
    Ok(out)
}

/// Returns the `timeout` argument, capped so that a deadline computed from it cannot overflow.
fn timeout(args: &Args) -> Result<Option<Duration>, ModuleError> {
    let Some(seconds) = args.timeout else { return Ok(None) };
    if seconds.is_nan() || seconds < 0.0 {
        return Err(ModuleError::failed(format!("`timeout` cannot be {seconds} seconds")));
    }
    Ok(Some(Duration::from_secs_f64(seconds.min(f64::from(u32::MAX)))))
}

/// Returns `mount_binary` if the source names it or is `mount`; `None` if the source is a file.
fn mount_program<'a>(args: &'a Args, source: &str) -> Option<&'a str> {
    args.mount_binary.as_deref().filter(|program| source == "mount" || source == *program)
}

/// Returns the mounts that one source, a file or the mount program, lists. A missing file lists
/// none.
fn read_mounts(args: &Args, host: &mut Host, source: &str) -> Result<Vec<MountEntry>, ModuleError> {
    let Some(program) = mount_program(args, source) else {
        let Some(bytes) = host.files().read(&PathBuf::from(source))? else { return Ok(Vec::new()) };
        return Ok(String::from_utf8_lossy(&bytes)
            .lines()
            .filter_map(|line| parse_fstab_line(line, source))
            .collect());
    };
    let program_exists = if program.contains('/') {
        host.files().stat_followed(Path::new(program))?.is_some()
    } else {
        host.has_program(program)
    };
    if !program_exists {
        return Err(host.missing_program_error(program, "`mount_binary` names the program"));
    }
    let output = host.query(&Command { timeout: timeout(args)?, ..Command::new([program]) })?;
    Ok(output
        .require_success("cannot list the mounts")?
        .stdout_text()
        .lines()
        .filter_map(|line| parse_mount_line(line, source))
        .collect())
}

/// Builds a mount's record from device, mount point, type and options, with its source line as
/// `ansible_context`.
fn mount_entry(line: &str, source: &str, fields: [(&str, String); 4]) -> MountEntry {
    let mount_point = fields[1].1.clone();
    let mut fields: Map =
        fields.into_iter().map(|(name, text)| (Value::str(name), Value::from(text))).collect();
    let context = Value::map([("source", Value::str(source)), ("source_data", Value::str(line))]);
    fields.insert(Value::str("ansible_context"), context);
    MountEntry { fields, mount_point, source: source.to_string() }
}

/// Parses `DEVICE MOUNT_POINT TYPE OPTIONS [DUMP [PASSNO]]`, as in fstab; `None` for comments and
/// incomplete lines.
fn parse_fstab_line(line: &str, source: &str) -> Option<MountEntry> {
    let line = line.trim();
    if line.starts_with('#') {
        return None;
    }
    let words: Vec<String> =
        line.split_whitespace().take_while(|word| !word.starts_with('#')).map(unescape).collect();
    let [device, mount_point, fstype, options, numbers @ ..] = words.as_slice() else {
        return None;
    };
    let texts =
        [("device", device), ("mount", mount_point), ("fstype", fstype), ("options", options)];
    let mut mount = mount_entry(line, source, texts.map(|(name, text)| (name, text.clone())));
    for (name, number) in ["dump", "passno"].into_iter().zip(numbers) {
        mount.fields.insert(
            Value::str(name),
            number.parse::<i64>().map_or_else(|_| Value::str(number), Value::Int),
        );
    }
    Some(mount)
}

/// Parses `DEVICE on MOUNT_POINT type TYPE (OPTIONS)`, as `mount` prints it.
fn parse_mount_line(line: &str, source: &str) -> Option<MountEntry> {
    let (device, rest) = line.split_once(" on ")?;
    let (mount_point, rest) = rest.rsplit_once(" type ")?;
    let (fstype, options) = rest.split_once(' ')?;
    let options = options.trim_start_matches('(').split(')').next().unwrap_or_default();
    let texts =
        [("device", device), ("mount", mount_point), ("fstype", fstype), ("options", options)];
    Some(mount_entry(line, source, texts.map(|(name, text)| (name, text.to_string()))))
}

/// Returns a mount's facts with its UUID and sizes added. If reading the sizes times out,
/// `on_timeout` decides what happens.
fn mount_details(
    args: &Args,
    host: &mut Host,
    mount: MountEntry,
    uuids: &HashMap<String, String>,
) -> Result<Map, ModuleError> {
    let MountEntry { mut fields, mount_point, source } = mount;
    let device = fields.get("device").map(ToString::to_string).unwrap_or_default();
    let uuid = device
        .strip_prefix("UUID=")
        .or_else(|| uuids.get(&device).map(String::as_str))
        .map(Value::str);
    fields.insert(Value::str("uuid"), uuid.unwrap_or(Value::Null));
    match (size_facts_with_timeout(&mount_point, timeout(args)?), args.on_timeout) {
        (Some(sizes), _) => fields.extend(sizes),
        (None, OnTimeout::Ignore) => {}
        (None, OnTimeout::Warn) => {
            host.warn(format!("the mount {mount_point} listed in {source} did not respond in time"))
        }
        (None, OnTimeout::Error) => {
            let failure = Failure::new(format!(
                "the mount {mount_point} listed in {source} did not respond within {} s",
                args.timeout.unwrap_or_default()
            ));
            return Err(failure.hint("to omit its sizes instead, set `on_timeout: warn`").into());
        }
    }
    Ok(fields)
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    const TABLE: &str = "# comment\nUUID=ab-12 / ext4 errors=remount-ro 0 1 # root\n/dev/x /mnt/a\\040b ext4 defaults\nhost:/srv / nfs ro 0 0\n";

    fn facts(harness: &mut ModuleHarness, args: serde_json::Value) -> (Value, Vec<String>) {
        let (outcome, changes) = harness.apply(&MODULE, args);
        assert!(changes.is_empty());
        (outcome.returns.get("ansible_facts").cloned().expect("facts"), outcome.warnings)
    }

    #[test]
    fn first_mount_at_a_path_wins() {
        let mut harness = ModuleHarness::new();
        harness.write("fstab", TABLE);
        let (all, warnings) = facts(
            &mut harness,
            json!({"sources": ["/scratch/fstab", "/scratch/none", "/scratch/fstab"]}),
        );
        let points = all.get("mount_points").and_then(Value::as_map).expect("a map");
        assert_eq!(points.keys().map(ToString::to_string).collect::<Vec<_>>(), ["/", "/mnt/a b"]);
        let root = &points["/"];
        let field = |name: &str| root.get(name).map(ToString::to_string).unwrap_or_default();
        assert_eq!(
            (field("uuid"), field("passno"), field("fstype")),
            ("ab-12".into(), "1".into(), "ext4".into())
        );
        assert!(root.get("size_total").is_some() && points["/mnt/a b"].get("size_total").is_none());
        assert_eq!(
            (warnings.len(), all.get("aggregate_mounts").map(ToString::to_string)),
            (1, Some("[]".into()))
        );
        let (all, warnings) = facts(
            &mut harness,
            json!({"sources": "/scratch/fstab", "include_aggregate_mounts": true, "devices": "[!/]*"}),
        );
        assert_eq!(
            (warnings.len(), all.get("aggregate_mounts").and_then(Value::as_list).map(<[_]>::len)),
            (0, Some(2))
        );
    }

    #[test]
    fn reads_what_mount_prints() {
        let found =
            parse_mount_line("tmpfs on /run type tmpfs (rw,nosuid)", "mount").expect("a mount");
        assert_eq!(found.mount_point, "/run");
        assert_eq!(found.fields.get("options").map(ToString::to_string), Some("rw,nosuid".into()));
    }

    #[test]
    fn an_empty_source_is_refused() {
        assert_eq!(
            ModuleHarness::new().expect_failure(&MODULE, json!({"sources": [""]})),
            "sources contains an empty string"
        );
    }

    #[test]
    fn out_of_range_timeouts_do_not_panic() {
        let mut harness = ModuleHarness::new();
        harness.write("fstab", TABLE);
        let args = |seconds: f64| json!({"sources": "/scratch/fstab", "timeout": seconds});
        let (all, _) = facts(&mut harness, args(1e30));
        assert!(all.get("mount_points").is_some());
        assert_eq!(harness.expect_failure(&MODULE, args(-1.0)), "`timeout` cannot be -1 seconds");
    }
}
