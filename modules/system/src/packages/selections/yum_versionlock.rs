//! The `yum_versionlock` module: locks packages to their version in yum and dnf.

use contract::{arguments, module};
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;
use protocol::wildcard::matches;

const KIND: &str = "version lock";

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The packages, each as a name, a name with a version, or a glob pattern.
        name: Vec<String>,
        /// Whether the packages should be locked.
        state: State = State::Present,
    }
}

module! {
    name: "yum_versionlock", collection: "community.general", aliases: [], effects: Local,
    resources: |task| task.resources(Kind::VersionLock, "{name}"),
    doc: "Locks packages to their version with the `versionlock` plugin of yum and dnf. Tested \
          against sample output of the plugin, not on a real host.",
    examples: [r#"{"name": ["httpd", "nginx"]}"#, r#"{"name": "httpd", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let Some(program) = ["dnf", "yum"].into_iter().find(|program| host.has_program(program)) else {
        return Err(
            host.missing_program_error("yum", "only hosts with yum or dnf have version locks")
        );
    };
    let text = host
        .query(&Command::new([program, "-q", "versionlock", "list"]))?
        .require_success("cannot list the version locks")?
        .stdout_text();
    let should_lock = args.state == State::Present;
    let mut names = Vec::new();
    for name in &args.name {
        let locked = match host.planned_state(KIND, &format!("{name} state")) {
            Some(planned) => planned != Value::Null,
            None => text.lines().any(|line| lock_matches(line, name)),
        };
        names.extend((locked != should_lock).then_some(name));
    }
    if !names.is_empty() {
        let (verb, state_name) =
            if should_lock { ("add", "locked") } else { ("delete", "unlocked") };
        let argv = [program, "-q", "versionlock", verb]
            .into_iter()
            .chain(names.iter().map(|name| name.as_str()));
        let values = if should_lock {
            [Value::Null, Value::str("locked")]
        } else {
            [Value::str("locked"), Value::Null]
        };
        let changes: Vec<_> = names
            .iter()
            .map(|name| ((*name).clone(), values[0].clone(), values[1].clone()))
            .collect();
        host.converge_batch(
            (KIND, "state"),
            &changes,
            &Command::new(argv),
            &format!("packages cannot be {state_name}"),
        )?;
    }
    Ok(Outcome::new().with("packages", args.name.clone()).with("state", args.state.word()))
}

/// Returns true if a line of the lock list, `httpd-0:2.4.57-2.el9.*` or the older
/// `0:httpd-2.4.6-1.el7.*`, matches the package.
fn lock_matches(line: &str, name: &str) -> bool {
    let line = line.trim().trim_end_matches(".*");
    // The line is name, version and release. The epoch may precede either the name or the version.
    let without_epoch = line
        .split_once(':')
        .filter(|(epoch, _)| epoch.chars().all(|c| c.is_ascii_digit()))
        .map_or(line, |(_, rest)| rest);
    let mut parts = without_epoch.rsplitn(3, '-');
    let package = parts.nth(2).unwrap_or(without_epoch);
    [package, without_epoch, line]
        .into_iter()
        .any(|text| matches(name.trim_end_matches(".*"), text))
}

#[cfg(test)]
mod tests {
    use super::lock_matches;

    #[test]
    fn locks_are_found_by_name_version_and_pattern() {
        for (line, name, found) in [
            ("httpd-0:2.4.57-2.el9.*", "httpd", true),
            ("0:httpd-2.4.6-1.el7.*", "httpd", true),
            ("httpd-0:2.4.57-2.el9.*", "httpd-0:2.4.57-2.el9", true),
            ("httpd-tools-0:2.4.57-2.el9.*", "httpd", false),
            ("httpd-tools-0:2.4.57-2.el9.*", "httpd*", true),
            ("Last metadata expiration check: 0:01:02 ago", "httpd", false),
        ] {
            assert_eq!(lock_matches(line, name), found, "{line} {name}");
        }
    }
}
