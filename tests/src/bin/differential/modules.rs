//! Compares tables of module arguments: each program's return values and its changes to the host.

use crate::known::{KnownDifferences, Location, OnlyIn};
use crate::peer::{Tool, apply, plan_on_ansible_host};
use crate::table::{Case, HOST_STATE_KEY, METADATA_KEY, PLAN_KEY, Table};
use crate::{Failure, IGNORED_PATHS, PACKAGES};
use ::tests::Hosts;
use ::tests::host_state::HostState;
use ::tests::hosts::{Kind, cache_dir};
use ::tests::program::repository_root;
use ::tests::python::ANSIBLE;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

/// The file on the host to which a playbook writes its results.
const RESULTS_FILE: &str = "/root/.cache/answers.json";

/// One program's results for a table.
#[derive(Debug, Serialize, Deserialize)]
struct TableResults {
    cases: Vec<BTreeMap<String, Value>>,
    /// What changed on the host over the whole table.
    changes: Vec<String>,
}

/// The result of a comparison.
#[derive(Default)]
pub(crate) struct Comparison {
    pub(crate) lines: Vec<String>,
    /// How many values were compared.
    pub(crate) values: usize,
    /// How many cases were planned on ansible-core's host.
    pub(crate) plans: usize,
}

/// Compares both programs' results for a table.
pub(crate) fn compare(
    hosts: &Hosts,
    table: &Table,
    known: &mut KnownDifferences,
    cached: bool,
) -> Result<Comparison, Failure> {
    for directory in ["files", "templates"] {
        let link = hosts.directory().join(directory);
        if !link.exists() {
            std::os::unix::fs::symlink(
                repository_root().join("tests/differential").join(directory),
                link,
            )?;
        }
    }
    let cache_file = cache_dir().join("answers").join(cache_key(table, hosts.kind())?);
    let ansible = match std::fs::read(&cache_file) {
        Ok(text) if cached => {
            let mut results: TableResults = serde_json::from_slice(&text)?;
            // Another build of engine may have made the plans.
            for case in &mut results.cases {
                case.remove(PLAN_KEY);
            }
            results
        }
        _ => {
            let results = match run_table(Tool::Ansible, hosts, table)? {
                Ok(results) => results,
                Err(output) => {
                    return Ok(Comparison {
                        lines: vec![format!("  ansible-core cannot run the table:\n{output}")],
                        ..Comparison::default()
                    });
                }
            };
            std::fs::create_dir_all(cache_dir().join("answers"))?;
            std::fs::write(&cache_file, serde_json::to_vec(&results)?)?;
            results
        }
    };
    let engine = match run_table(Tool::Engine, hosts, table)? {
        Ok(results) => results,
        Err(output) => {
            return Ok(Comparison {
                lines: vec![format!("  engine cannot run the table:\n{output}")],
                ..Comparison::default()
            });
        }
    };
    let mut comparison = Comparison::default();
    for (index, case) in table.cases.iter().enumerate() {
        comparison.add_case(table, case, [&ansible.cases[index], &engine.cases[index]], known);
    }
    let subtract = |these: &[String], those: &[String]| {
        these.iter().filter(|l| !those.contains(l)).cloned().collect::<Vec<_>>()
    };
    for (program, lines) in [
        ("ansible-core", subtract(&ansible.changes, &engine.changes)),
        ("engine", subtract(&engine.changes, &ansible.changes)),
    ] {
        let unexplained = lines.into_iter().filter(|line| {
            let key = format!("after.{line}");
            !known.explains(&Location {
                table: &table.name,
                module: &table.name,
                case: 0,
                key: &key,
                failing: false,
                only: None,
                fails: None,
            })
        });
        comparison
            .lines
            .extend(unexplained.map(|line| format!("  final state, {program}: {line}")));
    }
    Ok(comparison)
}

impl Comparison {
    /// Compares ansible-core's and engine's results for one case.
    fn add_case(
        &mut self,
        table: &Table,
        case: &Case,
        results: [&BTreeMap<String, Value>; 2],
        known: &mut KnownDifferences,
    ) {
        let results_of = |run: &str| results.map(|runs| runs.get(run).unwrap_or(&Value::Null));
        let failures = |run: &str| results_of(run).map(|result| result["failed"] == true);
        let sole_failure = |run: &str| match failures(run) {
            [true, false] => Some(OnlyIn::Ansible),
            [false, true] => Some(OnlyIn::Engine),
            _ => None,
        };
        let fails = ["first", "second", "check"].into_iter().find_map(sole_failure);
        let mut explains = |key: &str, failing, only| {
            let (table, module) = (&table.name, &case.module);
            known.explains(&Location {
                table,
                module,
                case: case.number,
                key,
                failing,
                only,
                fails,
            })
        };
        let mut lines = Vec::new();
        for run in table.runs().iter().copied().chain([HOST_STATE_KEY, METADATA_KEY]) {
            let failing =
                failures(run) == [true; 2] || run == "check" && failures("first") == [true; 2];
            // A failure's values cannot be compared with those of a success.
            if let Some(program) = sole_failure(run) {
                self.values += 1;
                if !explains(&format!("{run}.failed"), failing, None) {
                    let message = &results_of(run)[usize::from(program == OnlyIn::Engine)]["msg"];
                    lines.push(format!("    {run}.failed: only {program:?} fails: {message}"));
                }
                continue;
            }
            let [theirs, mut ours] = results_of(run).map(|result| {
                let mut values = BTreeMap::new();
                flatten(run, result, &mut values);
                values
            });
            // engine's failures also have the values that it gathered before it failed.
            ours.retain(|key, _| !failing || theirs.contains_key(key));
            self.values += theirs.len();
            lines.extend(unexplained_differences(&theirs, &ours, |key, only| {
                explains(key, failing, only)
            }));
        }
        if let Some(plan) = results_of(PLAN_KEY)[0].as_str() {
            self.plans += 1;
            if !plan.is_empty() && !explains(PLAN_KEY, false, None) {
                let plan = plan.replace('\n', "\n        ");
                lines.push(format!(
                    "    {PLAN_KEY}: not empty after ansible-core converged: {plan}"
                ));
            }
        }
        if !lines.is_empty() {
            self.lines.push(format!("  case {}: {} {}", case.number, case.module, case.args));
            self.lines.extend(lines);
        }
    }
}

/// Writes the table's playbook for a program. ansible-core's also runs engine's plans.
fn write_playbook(tool: Tool, hosts: &Hosts, table: &Table) -> Result<PathBuf, Failure> {
    let mut plan_commands = Vec::new();
    for case in table.cases.iter().filter(|_| tool == Tool::Ansible) {
        let path = hosts.directory().join(format!("case-{}.json", case.number));
        std::fs::write(&path, case.playbook())?;
        plan_commands.push(plan_on_ansible_host(hosts, &path)?);
    }
    let path = hosts.directory().join(format!("{}.json", table.name));
    std::fs::write(&path, table.playbook(RESULTS_FILE, &plan_commands))?;
    Ok(path)
}

/// Runs a table. Returns its results, or the program's output if the run did not finish.
fn run_table(
    tool: Tool,
    hosts: &Hosts,
    table: &Table,
) -> Result<Result<TableResults, String>, Failure> {
    let host = tool.host();
    let files = repository_root().join("tests/differential/modules/files");
    let copied = Command::new("cp")
        .arg("-rT")
        .arg(files)
        .arg(hosts.root(host).join("root/files"))
        .status()?;
    if !copied.success() {
        return Err("the tables' files cannot be copied".into());
    }
    // Installing these packages enables their services, and the firewalls would interfere with the
    // tables.
    let firewalld = if hosts.kind() == Kind::Firewalld { "" } else { "firewalld" };
    hosts.sh(host, &format!("mkdir -p /root/.cache; systemctl disable -q --now {firewalld} ufw supervisor 2>/dev/null; true"));
    // Podman's service writes to its storage when it exits, five seconds after the boot. That would
    // look like a task's change.
    hosts.sh(host, "! systemctl is-active -q podman.service || systemctl stop podman.service");
    if !table.one_time_setup.is_empty() {
        let output = hosts
            .run(host, &format!("exec 2>&1; set -e; cd /root/files\n{}", table.one_time_setup))?;
        if !output.status.success() {
            return Ok(Err(format!("`once` fails: {}", String::from_utf8_lossy(&output.stdout))));
        }
    }
    let excluded: Vec<&str> = table.excluded_paths.iter().map(String::as_str).collect();
    let before = HostState::capture(hosts, host, &excluded).without_timestamps();
    let (_, printed) = apply(tool, hosts, &write_playbook(tool, hosts, table)?)?;
    let Ok(text) = std::fs::read(hosts.root(host).join(RESULTS_FILE.trim_start_matches('/')))
    else {
        return Ok(Err(printed));
    };
    let mut changes =
        before.changes(&HostState::capture(hosts, host, &excluded).without_timestamps());
    changes.retain(|line| {
        !IGNORED_PATHS.iter().any(|ignored| line.contains(ignored)) && !line.contains("/srv/m")
    });
    let json = escape_lone_surrogates(&quote_big_integers(&String::from_utf8(text)?))?;
    Ok(Ok(TableResults { cases: serde_json::from_str(&json)?, changes }))
}

/// Turns the JSON escape of each lone surrogate into text. Python uses them for bytes that are not
/// UTF-8, and a Rust string cannot hold them.
fn escape_lone_surrogates(json: &str) -> Result<String, regex::Error> {
    // The other alternatives skip surrogate pairs and escaped backslashes.
    let escapes = regex::Regex::new(r"\\ud[89ab]..\\u....|(\\udc..)|\\.")?;
    let escape = |found: &regex::Captures| match found.get(1) {
        Some(lone) => format!("\\{}", lone.as_str()),
        None => found[0].to_owned(),
    };
    Ok(escapes.replace_all(json, escape).into_owned())
}

/// Quotes JSON integers that are too long for a 64-bit number, such as those in keys.
fn quote_big_integers(json: &str) -> String {
    let (mut out, mut digits, mut quoted, mut escaped) =
        (String::new(), String::new(), false, false);
    for c in json.chars() {
        if !quoted && c.is_ascii_digit() {
            digits.push(c);
            continue;
        }
        let mark = if digits.len() > 18 { "\"" } else { "" };
        out.extend([mark, std::mem::take(&mut digits).as_str(), mark]);
        out.push(c);
        quoted ^= c == '"' && !escaped;
        escaped = c == '\\' && !escaped;
    }
    out
}

/// Returns the cache key for ansible-core's results for a table: a digest of everything they depend
/// on.
fn cache_key(table: &Table, kind: Kind) -> Result<PathBuf, Failure> {
    let mut inputs = format!(
        "{ANSIBLE:?} {kind:?} {PACKAGES:?} {} {:?} {}",
        table.one_time_setup,
        table.excluded_paths,
        table.playbook(RESULTS_FILE, &[])
    );
    inputs += &table.packages.join(" ");
    let mut files: Vec<PathBuf> =
        std::fs::read_dir(repository_root().join("tests/differential/modules/files"))
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path())
            .collect();
    files.sort();
    files.extend(kind.setup_script());
    for file in files {
        inputs += &String::from_utf8_lossy(&std::fs::read(&file)?);
    }
    Ok(Sha256::digest(inputs).iter().take(8).map(|b| format!("{b:02x}")).collect::<String>().into())
}

/// Flattens a value into a map from path to leaf value.
fn flatten(path: &str, value: &Value, into: &mut BTreeMap<String, String>) {
    match value {
        Value::Object(map) if !map.is_empty() => {
            map.iter().for_each(|(key, value)| flatten(&format!("{path}.{key}"), value, into))
        }
        Value::Array(list) if !list.is_empty() => {
            // Directory entries come in no particular order.
            let mut list: Vec<&Value> = list.iter().collect();
            if list.iter().all(|value| value["path"].is_string()) {
                list.sort_by_key(|value| value["path"].to_string());
            }
            // Neither do the names that Docker has pruned.
            if matches!(path, "first.networks" | "first.volumes") {
                list.sort_by_key(|value| value.as_str());
            }
            list.iter()
                .enumerate()
                .for_each(|(at, value)| flatten(&format!("{path}.{at}"), value, into));
        }
        other => {
            into.insert(path.to_owned(), normalize(&other.to_string()));
        }
    }
}

/// Masks the parts of a value that vary between runs, such as the names of temporary files and
/// backups.
fn normalize(text: &str) -> String {
    static VOLATILE_PATTERNS: LazyLock<[(regex::Regex, &str); 7]> = LazyLock::new(|| {
        [
            (r"(/root|/home/[a-z/]+)/\.ansible/tmp/ansible-tmp-[^/]*/[A-Za-z_]*", "TEMPORARY"),
            (r"\.\d+\.\d{4}-\d\d-\d\d@\d\d:\d\d:\d\d~", ".BACKUP"),
            (r"10\.213\.\d+\.\d+", "ADDRESS"),
            (r"node-[01]\b", "NODE"),
            (r"fetched-[01]", "FETCHED"),
            (r"/run/\d+/", "/run/"),
            // Python runs programs in a locale with different quotation marks.
            ("[‘’]", "'"),
        ]
        .map(|(pattern, name)| (regex::Regex::new(pattern).unwrap_or_else(|e| panic!("{e}")), name))
    });
    let patterns = VOLATILE_PATTERNS.iter();
    patterns.fold(text.to_owned(), |text, (pattern, name)| {
        pattern.replace_all(&text, *name).into_owned()
    })
}

/// Describes the differing values that are not known differences.
fn unexplained_differences(
    theirs: &BTreeMap<String, String>,
    ours: &BTreeMap<String, String>,
    mut explained: impl FnMut(&str, Option<OnlyIn>) -> bool,
) -> Vec<String> {
    let mut keys: Vec<&String> = theirs.keys().chain(ours.keys()).collect();
    keys.sort();
    keys.dedup();
    keys.retain(|key| theirs.get(*key) != ours.get(*key));
    let format_value = |value: Option<&String>| match value {
        None => "nothing".to_owned(),
        Some(text) if text.contains("\\n") => {
            format!("\n        {}\n     ", text.replace("\\n", "\n        "))
        }
        Some(text) => text.clone(),
    };
    let mut lines = Vec::new();
    for key in keys {
        let only = match (theirs.get(key), ours.get(key)) {
            (Some(_), None) => Some(OnlyIn::Ansible),
            (None, Some(_)) => Some(OnlyIn::Engine),
            _ => None,
        };
        if !explained(key, only) {
            lines.push(format!(
                "    {key}: ansible {}, engine {}",
                format_value(theirs.get(key)),
                format_value(ours.get(key))
            ));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn lone_surrogates_become_text() {
        let json = escape_lone_surrogates(r#"["\udcff", "\ud83d\udc80", "\\udcff"]"#).unwrap();
        assert_eq!(
            serde_json::from_str::<Value>(&json).unwrap(),
            json!([r"\udcff", "💀", r"\udcff"])
        );
    }

    #[test]
    fn values_are_compared_by_path_ignoring_random_parts() {
        let flat = |value: Value| {
            let mut values = BTreeMap::new();
            flatten("first", &value, &mut values);
            values
        };
        let theirs = flat(
            json!({"changed": true, "backup_file": "/a.12.2024-01-02@03:04:05~", "l": [1, {"x": 2}], "t": 1}),
        );
        let ours = flat(
            json!({"changed": "true", "backup_file": "/a.345.2025-11-12@13:14:15~", "l": [1, {"x": 3}], "t": 2}),
        );
        let lines = unexplained_differences(&theirs, &ours, |key, _| key.ends_with(".t"));
        let keys: Vec<&str> =
            lines.iter().map(|line| line.trim().split(':').next().unwrap()).collect();
        assert_eq!(keys, ["first.changed", "first.l.1.x"]);
    }
}
