//! The `timezone` module: sets the time zone and the hardware clock's mode.

use contract::{arguments, module};
use host::Host;
use host::files::{Content, DesiredPath, Entry};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::{Path, PathBuf};

choices! { pub enum Clock { Utc = "UTC", Local = "local" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Name of the time zone, such as `Europe/Berlin`.
        name: Option<String>,
        /// Whether the hardware clock keeps UTC or local time.
        hwclock ["rtc"]: Option<Clock>,
    }
}

module! {
    name: "timezone", collection: "community.general", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    one_of: ["hwclock", "name"],
    resources: |task| {
        let link = task.resources(Kind::Link, "/etc/localtime").only_if(task.get("name").is_some());
        link.or(task.resources(Kind::File, "/etc/adjtime")).updated()
    },
    doc: "Sets the time zone in `/etc/localtime`, and in `/etc/timezone` if that exists. Also \
          sets the hardware clock's mode in `/etc/adjtime`.",
    examples: [r#"{"name": "Europe/Berlin"}"#, r#"{"hwclock": "UTC"}"#],
}

const ZONEINFO_DIR: &str = "/usr/share/zoneinfo";

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let mut outcome = Outcome::new();
    if let Some(name) = &args.name {
        let diff_side = |name: &str| Value::map([("name", Value::str(name))]);
        if let Some(before) = set_zone(name, host)? {
            outcome = outcome.with(
                "diff",
                Value::map([("before", diff_side(&before)), ("after", diff_side(name))]),
            );
        }
    }
    if let Some(clock) = args.hwclock {
        set_hardware_clock(clock, host)?;
    }
    Ok(outcome)
}

/// Sets the time zone in `/etc/localtime`, and in `/etc/timezone` if that exists. Returns the
/// previous zone if the link changed.
fn set_zone(name: &str, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let target = Path::new(ZONEINFO_DIR).join(name);
    let is_valid_name = !name.is_empty()
        && !name.starts_with('/')
        && !name.split('/').any(|part| matches!(part, ".." | "." | ""));
    if !is_valid_name {
        return Err(ModuleError::failed(format!("`{name}` cannot be the name of a time zone")));
    }
    if host.files().stat_followed(&target)?.is_none() {
        let failure = Failure::new(format!(
            "there is no time zone {name}: {} does not exist",
            target.display()
        ));
        return Err(failure.hint("is the name right, and the package `tzdata` installed?").into());
    }
    let link = PathBuf::from("/etc/localtime");
    let current_target = host.files().stat(&link)?.and_then(|s| s.target);
    let points_to_zone = |link_target: &Path| {
        link_target
            .to_string_lossy()
            .trim_start_matches("..")
            .ends_with(&format!("zoneinfo/{name}"))
    };
    let differs = !current_target.as_deref().is_some_and(points_to_zone);
    if differs {
        // It may be a copy of the zone file, which a link cannot replace.
        if current_target.is_none() {
            let absent = DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() };
            host.files().converge(&link, &absent)?;
        }
        // Use a relative link, as timedatectl does.
        let target = if host.runs_systemd() {
            Path::new("..").join(target.strip_prefix("/").unwrap_or(&target))
        } else {
            target
        };
        host.files().converge(
            &link,
            &DesiredPath { entry: Some(Entry::Link(target)), ..DesiredPath::default() },
        )?;
    }
    let timezone_file = Path::new("/etc/timezone");
    if host.files().stat(timezone_file)?.is_some() {
        let entry = Some(Entry::File(Content::of(format!("{name}\n").into_bytes())));
        host.files().converge(timezone_file, &DesiredPath { entry, ..DesiredPath::default() })?;
    }
    let before = current_target
        .as_deref()
        .and_then(Path::to_str)
        .and_then(|link_target| link_target.split_once("zoneinfo/"))
        .map_or("n/a", |(_, name)| name);
    Ok(differs.then(|| before.to_string()))
}

/// Sets the hardware clock's mode, `UTC` or `LOCAL`, in the third line of `/etc/adjtime`; a missing
/// file means UTC.
fn set_hardware_clock(clock: Clock, host: &mut Host) -> Result<(), ModuleError> {
    let file = Path::new("/etc/adjtime");
    let before = host.files().read(file)?.map(|b| String::from_utf8_lossy(&b).into_owned());
    let text = before.clone().unwrap_or_else(|| "0.0 0 0.0\n0\nUTC\n".into());
    let mut lines: Vec<&str> = text.lines().collect();
    lines.resize(lines.len().max(3), "0");
    let clock_mode = if clock == Clock::Utc { "UTC" } else { "LOCAL" };
    if lines[2] == clock_mode && (before.is_some() || clock == Clock::Utc) {
        return Ok(());
    }
    lines[2] = clock_mode;
    let entry = Some(Entry::File(Content::of(
        lines.iter().flat_map(|l| [l, "\n"]).collect::<String>().into_bytes(),
    )));
    host.files().converge(file, &DesiredPath { entry, ..DesiredPath::default() })?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn names_are_validated_first() {
        let mut harness = ModuleHarness::new();
        assert_eq!(
            harness.expect_failure(&MODULE, json!({"name": "../../etc/shadow"})),
            "`../../etc/shadow` cannot be the name of a time zone"
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"name": "Nowhere/At_All"}))
                .starts_with("there is no time zone Nowhere/At_All")
        );
    }
}
