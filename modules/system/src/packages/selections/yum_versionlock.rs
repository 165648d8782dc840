//! The `yum_versionlock` module: locks packages to their version in yum and dnf.

use contract::{arguments, module};
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use protocol::wildcard::matches;
use std::collections::BTreeSet;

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
    doc: "Locks packages to their version with the `versionlock` command of yum and dnf. dnf 5 \
          unlocks all versions of a package together, and also drops its exclusions.",
    examples: [r#"{"name": ["httpd", "nginx"]}"#, r#"{"name": "httpd", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let programs = ["dnf", "yum", "dnf5"];
    let Some(program) = programs.into_iter().find(|program| host.has_program(program)) else {
        return Err(
            host.missing_program_error("yum", "only hosts with yum or dnf have version locks")
        );
    };
    let locks = list_locks(program, host)?;
    let should_lock = args.state == State::Present;
    let mut names = Vec::new();
    for name in &args.name {
        let locked = match host.planned_state(KIND, &format!("{name} state")) {
            Some(planned) => planned != Value::Null,
            None => locks.iter().any(|lock| lock.matches(name)),
        };
        names.extend((locked != should_lock).then_some(name.as_str()));
    }
    let outcome =
        Outcome::new().with("packages", args.name.clone()).with("state", args.state.word());
    if names.is_empty() {
        return Ok(outcome);
    }
    let (verb, operands, before, after) = if should_lock {
        ("add", names.clone(), Value::Null, Value::str("locked"))
    } else {
        ("delete", delete_operands(&names, &locks)?, Value::str("locked"), Value::Null)
    };
    let changes: Vec<_> =
        names.iter().map(|name| ((*name).to_owned(), before.clone(), after.clone())).collect();
    let command = Command::new([program, "-q", "versionlock", verb].into_iter().chain(operands));
    let problem = format!("cannot be {}", if should_lock { "locked" } else { "unlocked" });
    let error_context = format!("packages {problem}");
    if let Some(output) =
        host.converge_batch((KIND, "state"), &changes, &command, &error_context)?
    {
        // dnf also succeeds if a name matches nothing.
        let locks = list_locks(program, host)?;
        names.retain(|name| locks.iter().any(|lock| lock.matches(name)) != should_lock);
        if !names.is_empty() {
            let failure = Failure::new(format!("{} {problem}", names.join(", ")))
                .hint("is there a package with that name and version?");
            return Err(failure
                .with("stdout", output.stdout_text())
                .with("stderr", output.stderr_text())
                .into());
        }
    }
    Ok(outcome)
}

/// Returns the arguments for `versionlock delete`. dnf 5 takes only exact package names.
fn delete_operands<'a>(names: &[&'a str], locks: &'a [Lock]) -> Result<Vec<&'a str>, ModuleError> {
    if !locks.iter().any(|lock| lock.is_from_dnf5) {
        return Ok(names.to_vec());
    }
    let (selected, kept): (Vec<&Lock>, Vec<&Lock>) =
        locks.iter().partition(|lock| names.iter().any(|name| lock.matches(name)));
    let packages: BTreeSet<&str> = selected.iter().map(|lock| lock.package.as_str()).collect();
    if let Some(Lock { package, .. }) = kept.iter().find(|lock| packages.contains(&*lock.package)) {
        return Err(Failure::new(format!("dnf 5 cannot unlock only some versions of {package}"))
            .hint("name the package without a version, to unlock all of them")
            .into());
    }
    Ok(packages.into_iter().collect())
}

fn list_locks(program: &str, host: &mut Host) -> Result<Vec<Lock>, ModuleError> {
    let command = Command {
        environment: vec![("LC_ALL".into(), "C".into())],
        ..Command::new([program, "-q", "versionlock", "list"])
    };
    let output = host.query(&command)?.require_success("cannot list the version locks")?;
    Ok(parse_locks(&output.stdout_text()))
}

/// Parses the lock list, without its exclusions. dnf 5 prints a paragraph for each lock, and its
/// predecessors print a line.
fn parse_locks(text: &str) -> Vec<Lock> {
    let mut paragraphs = text.split("Package name: ");
    let lines = paragraphs.next().unwrap_or_default().lines().map(str::trim);
    let lines = lines.filter(|line| !line.is_empty() && !line.contains([' ', '!']));
    lines.map(Lock::from_line).chain(paragraphs.filter_map(Lock::from_paragraph)).collect()
}

struct Lock {
    package: String,
    /// `EPOCH:VERSION-RELEASE`, if the lock is for one version.
    version: Option<String>,
    is_from_dnf5: bool,
}

impl Lock {
    /// Parses `httpd-0:2.4.57-2.el9.*`, or yum's `0:httpd-2.4.6-1.el7.*`.
    fn from_line(line: &str) -> Lock {
        let line = line.trim_end_matches(".*");
        let (epoch, rest) = split_epoch(line);
        let (package, version) = match rest.rsplitn(3, '-').collect::<Vec<_>>()[..] {
            [release, version, package] if version.contains(':') => {
                (package, Some(format!("{version}-{release}")))
            }
            [release, version, package] => (package, Some(format!("{epoch}:{version}-{release}"))),
            _ => (rest, None),
        };
        Lock { package: package.to_owned(), version, is_from_dnf5: false }
    }

    /// Parses a package name, followed by conditions such as `evr = 2.4.57-2.fc44`.
    fn from_paragraph(paragraph: &str) -> Option<Lock> {
        let mut lines = paragraph.lines().take_while(|line| !line.is_empty());
        let package = lines.next()?.to_owned();
        let conditions: Vec<&str> = lines.collect();
        let version = conditions.iter().find_map(|line| line.strip_prefix("evr = "));
        let version = version.map(split_epoch).map(|(epoch, rest)| format!("{epoch}:{rest}"));
        let is_exclusion = conditions.iter().all(|line| line.contains(" != "));
        (!is_exclusion).then_some(Lock { package, version, is_from_dnf5: true })
    }

    /// Returns true if a name or pattern selects this lock. It may have an epoch, a version, a
    /// release and an architecture, although a lock applies to all architectures.
    fn matches(&self, name: &str) -> bool {
        let package = &self.package;
        let mut forms = vec![package.clone()];
        if let Some((epoch, full)) = self.version.as_deref().map(split_epoch) {
            for version in [full, full.split('-').next().unwrap_or(full)] {
                forms.push(format!("{package}-{version}"));
                forms.push(format!("{package}-{epoch}:{version}"));
                forms.push(format!("{epoch}:{package}-{version}"));
            }
        }
        let architectures = ["*", "noarch", "i686", std::env::consts::ARCH];
        let without_architecture =
            name.rsplit_once('.').filter(|(_, it)| architectures.contains(it));
        let patterns = [name, without_architecture.map_or(name, |(rest, _)| rest)];
        patterns.iter().any(|pattern| forms.iter().any(|form| matches(pattern, form)))
    }
}

/// Splits off a leading `EPOCH:`, which is 0 by default.
fn split_epoch(text: &str) -> (&str, &str) {
    text.split_once(':').filter(|(epoch, _)| epoch.parse::<u32>().is_ok()).unwrap_or(("0", text))
}

#[cfg(test)]
mod tests {
    use super::{MODULE, parse_locks};
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn locks_are_found_by_name_version_and_pattern() {
        for (list, name, found) in [
            ("httpd-0:2.4.57-2.el9.*", "httpd", true),
            ("0:httpd-2.4.6-1.el7.*", "httpd", true),
            ("httpd-0:2.4.57-2.el9.*", "httpd-0:2.4.57-2.el9", true),
            ("httpd-0:2.4.57-2.el9.*", "httpd-2.4.57", true),
            ("httpd-0:2.4.57-2.el9.*", "httpd-2.4.*", true),
            ("httpd-0:2.4.57-2.el9.*", "httpd-2.4.57-2.el9.noarch", true),
            ("httpd-0:2.4.57-2.el9.*", "httpd-2.4.5", false),
            ("!httpd-0:2.4.57-2.el9.*", "*", false),
            ("httpd-tools-0:2.4.57-2.el9.*", "httpd", false),
            ("httpd-tools-0:2.4.57-2.el9.*", "httpd*", true),
            ("Last metadata expiration check: 0:01:02 ago", "*", false),
            ("Package name: httpd\nevr = 1:2.4-2.fc44", "httpd-1:2.4-2.fc44", true),
            ("Package name: httpd\nevr >= 2\nevr < 3", "httpd", true),
            ("Package name: httpd\nevr != 2.4-2.fc44\n\n# Added by hand", "httpd", false),
        ] {
            let is_found = parse_locks(list).iter().any(|lock| lock.matches(name));
            assert_eq!(is_found, found, "{list} {name}");
        }
    }

    /// A mock of dnf 5.4, which succeeds whether or not a name matches, and deletes by exact name.
    const DNF5: &str = r##"#!/bin/sh
locks=$(dirname "$0")/locks verb=$3
shift 3
for name; do
  case $verb:$name in
    add:web | add:web-tools) echo "$name 1-1" >>"$locks" ;;
    delete:*) awk -v name="$name" '$1 != name' "$locks" >"$locks.new" && mv "$locks.new" "$locks" ;;
  esac
done
[ $verb != list ] || awk '{ print "# Added by versionlock\nPackage name: " $1 "\nevr = " $2 "\n" }' "$locks"
"##;

    #[test]
    fn locks_and_unlocks_with_dnf5() {
        let mut harness = ModuleHarness::new();
        harness.install_program("dnf", DNF5);
        harness.write("locks", "db 1-1\ndb 2-1\n");
        harness.assert_converges(&MODULE, json!({"name": ["web", "web-tools"]}));
        harness.assert_converges(&MODULE, json!({"name": "web*", "state": "absent"}));
        assert_eq!(harness.expect_failure(&MODULE, json!({"name": "no"})), "no cannot be locked");
        harness.expect_failure(&MODULE, json!({"name": "db-1", "state": "absent"}));
        assert_eq!(harness.read("locks").unwrap(), "db 1-1\ndb 2-1\n");
    }
}
