//! Tables of module arguments, and the playbooks generated from them. A table tests the module that
//! its file is named after, unless a case names another.
//!
//! ```yaml
//! kind: the kind of host, if the table needs a particular one
//! packages: [extra Debian packages; tables with the same list share an image]
//! once: a shell command that the harness runs once, before everything else
//! before: a shell command run before each case, in a fresh /srv/m
//! task: task keywords for each case that has none of its own
//! look: a shell command that prints the host's state; by default, the files under /srv/m
//! cases:
//!   - {path: /srv/m/a, state: touch}
//!   - {path: /srv/m/b, _before: a command for this case only, _look: …, _task: {become: true}}
//!   - {state: nonsense, _wrong: true}
//!   - {_module: copy, content: x, dest: /srv/m/c}
//! ```

use crate::Failure;
use ::tests::hosts::Kind;
use ::tests::program::repository_root;
use host::command::quoted;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::path::{Path, PathBuf};

/// The contents of a table file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct TableFile {
    kind: Option<Kind>,
    #[serde(default)]
    packages: Vec<String>,
    /// A shell command that runs once, before all cases.
    #[serde(default)]
    once: String,
    /// A shell command that runs before each case.
    #[serde(default)]
    before: String,
    /// A shell command that prints the host's state after each case.
    #[serde(default)]
    look: Option<String>,
    #[serde(default)]
    task: Map<String, Value>,
    /// Host directories excluded from the final comparison.
    #[serde(default)]
    without: Vec<String>,
    /// Whether to also run the module in check mode. Turn this off for commands, whose results
    /// engine cannot predict.
    #[serde(default = "yes")]
    check: bool,
    cases: Vec<Value>,
}

fn yes() -> bool {
    true
}

/// One case: the module's arguments, with their setup and task keywords.
#[derive(Debug)]
pub(crate) struct Case {
    /// Its position in the table file.
    pub(crate) number: usize,
    pub(crate) module: String,
    pub(crate) args: Value,
    setup: Option<String>,
    state_command: Option<String>,
    keywords: Map<String, Value>,
}

/// A table for one module or for several.
#[derive(Debug)]
pub(crate) struct Table {
    pub(crate) name: String,
    pub(crate) kind: Option<Kind>,
    /// Whether each case starts with [`USED_STATE_COMMAND`] and the previous case's task.
    pub(crate) starts_used: bool,
    pub(crate) packages: Vec<String>,
    pub(crate) one_time_setup: String,
    pub(crate) excluded_paths: Vec<String>,
    pub(crate) cases: Vec<Case>,
    case_setup: String,
    state_command: String,
    runs_check_mode: bool,
}

/// The runs of a case whose results are compared.
const RUNS: [&str; 3] = ["check", "first", "second"];

/// The key under which a case's results hold the host's final state.
pub(crate) const HOST_STATE_KEY: &str = "host";

/// The key for extended attributes and parent directories, which are compared whatever `look` prints.
pub(crate) const METADATA_KEY: &str = "metadata";

/// The key for engine's plan on the host that ansible-core has converged: an empty string if the
/// plan is empty, and null if none was made.
pub(crate) const PLAN_KEY: &str = "plan";

/// Separates the host's state from its metadata in a task's output.
const METADATA_MARKER: &str = "=metadata=";

/// Prints the metadata of /srv/m, and of the paths in the shell's arguments.
const METADATA_COMMAND: &str = r#"{ getfattr -RPh -dm- -ehex /srv/m; for path; do getfattr -h -dm- -ehex "$path" "${path%/*}/"; done; } |
awk '/^# file: / { file = substr($0, 9); next } NF { print file, $0 }' | sort -u
for path in /srv/m "$@"; do stat -c '%n %a %U:%G' "${path%/*}/"; done"#;

/// Gives the files in /srv/m a history.
const USED_STATE_COMMAND: &str = "find /srv/m ! -type l -exec setfattr -n user.origin -v old {} +
find /srv/m -type d -exec setfacl -d -m g:adm:rwx,o::- {} +; chgrp adm /srv/m; chmod g+s /srv/m";

const DEFAULT_STATE_COMMAND: &str =
    "find . -printf '%P %y %m %u:%g %l\\n' | sort; find . -type f -exec sha1sum {} + | sort -k2";

/// Loads the tables whose names start with one of `wanted`, or all tables if it is empty.
/// `NAME:0,4-7` selects cases of the table with exactly that name.
pub(crate) fn load_all(wanted: &[String]) -> Result<Vec<Table>, Failure> {
    let directory = repository_root().join("tests/differential/modules");
    let mut paths: Vec<PathBuf> =
        std::fs::read_dir(directory)?.flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| path.extension().is_some_and(|ending| ending == "yaml"));
    paths.sort();
    let name = |path: &PathBuf| path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let short = |path: &PathBuf| name(path).rsplit('.').next().unwrap_or_default().to_owned();
    let has_prefix = |path: &PathBuf, start: &String| {
        short(path).starts_with(start.as_str()) || name(path).starts_with(start.as_str())
    };
    let mut tables = Vec::new();
    for path in &paths {
        let mut selections = wanted.iter().filter_map(|selection| selection.split_once(':'));
        if let Some((_, ranges)) =
            selections.find(|(table, _)| *table == short(path) || *table == name(path))
        {
            let (mut table, numbers) = (load(path)?, parse_ranges(ranges)?);
            table.cases.retain(|case| numbers.contains(&case.number));
            tables.push(table);
        } else if wanted.is_empty() || wanted.iter().any(|start| has_prefix(path, start)) {
            tables.push(load(path)?);
        }
    }
    Ok(tables)
}

/// Loads the table in a file.
pub(crate) fn load(path: &Path) -> Result<Table, Failure> {
    let text =
        std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
    Table::parse(&path.file_stem().unwrap_or_default().to_string_lossy(), &text)
}

fn parse_ranges(text: &str) -> Result<Vec<usize>, Failure> {
    let mut numbers = Vec::new();
    for range in text.split(',') {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        numbers.extend(first.parse::<usize>()?..=last.parse()?);
    }
    Ok(numbers)
}

fn playbook_of(tasks: &[Value]) -> String {
    json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]).to_string()
}

impl Table {
    fn parse(name: &str, text: &str) -> Result<Table, Failure> {
        let read = || {
            let mut value: serde_yaml::Value = serde_yaml::from_str(text)?;
            value.apply_merge()?;
            serde_yaml::from_value(value)
        };
        let file: TableFile =
            read().map_err(|error: serde_yaml::Error| format!("{name}: {error}"))?;
        Ok(Table {
            name: name.to_owned(),
            kind: file.kind,
            starts_used: false,
            packages: file.packages,
            one_time_setup: file.once,
            excluded_paths: file.without,
            cases: file
                .cases
                .into_iter()
                .enumerate()
                .map(|(number, case)| Case::of(number, case, name, &file.task))
                .collect(),
            runs_check_mode: file.check,
            case_setup: file.before.trim().to_owned(),
            state_command: file
                .look
                .map_or_else(|| DEFAULT_STATE_COMMAND.to_owned(), |look| look.trim().to_owned()),
        })
    }

    /// Builds a playbook that runs each case in check mode and then twice for real, and writes the
    /// results to `results_file`. If a case has converged, its entry in `plan_commands` runs on the
    /// controller.
    pub(crate) fn playbook(&self, results_file: &str, plan_commands: &[String]) -> String {
        let mut tasks = vec![self.transition_task(None, self.cases.first(), "start".to_owned())];
        for (number, case) in self.cases.iter().enumerate() {
            if let Some(previous) = self.cases[..number].last().filter(|_| self.starts_used) {
                let mut task = previous.task();
                task.insert("ignore_errors".into(), json!(true));
                tasks.push(Value::Object(task));
            }
            for run in self.runs() {
                let mut task = case.task();
                task.insert("register".into(), json!(format!("{run}_{number}")));
                task.insert("ignore_errors".into(), json!(true));
                if *run == "check" {
                    task.insert("check_mode".into(), json!(true));
                }
                tasks.push(Value::Object(task));
            }
            if let Some(command) = plan_commands.get(number).filter(|_| self.runs_check_mode) {
                tasks.push(json!({
                    "set_fact": {format!("plan_{number}"): "{{ lookup('pipe', plan_command) }}"},
                    "vars": {"plan_command": command},
                    "when": format!("second_{number} is success and second_{number} is not changed"),
                }));
            }
            tasks.push(self.transition_task(
                Some(case),
                self.cases.get(number + 1),
                format!("host_{number}"),
            ));
        }
        let results_expression = |number: usize| {
            let named: Vec<String> =
                self.runs().iter().map(|run| format!("'{run}': {run}_{number}")).collect();
            let parts = format!("host_{number}.stdout.split('{METADATA_MARKER}')");
            format!(
                "{{{}, '{HOST_STATE_KEY}': {parts}[0].rstrip(), '{METADATA_KEY}': {parts}[1], \
                 '{PLAN_KEY}': plan_{number} | default(none)}}",
                named.join(", ")
            )
        };
        let all: Vec<String> = (0..self.cases.len()).map(results_expression).collect();
        tasks.push(json!({"copy": {"content": format!("{{{{ [{}] | to_json }}}}", all.join(", ")), "dest": results_file}}));
        playbook_of(&tasks)
    }

    /// Returns the runs that each case gets.
    pub(crate) fn runs(&self) -> &'static [&'static str] {
        if self.runs_check_mode { &RUNS } else { &RUNS[1..] }
    }

    /// Builds a task that records the host's state after one case and prepares the host for the
    /// next.
    fn transition_task(&self, done: Option<&Case>, next: Option<&Case>, register: String) -> Value {
        let mut script = String::new();
        if let Some(case) = done {
            script += &format!(
                "( mkdir -p /srv/m; cd /srv/m\n{}\n) 2>&1\n",
                case.state_command.as_ref().unwrap_or(&self.state_command)
            );
            let paths = ["path", "dest"].into_iter().filter_map(|name| case.args[name].as_str());
            let paths: Vec<String> =
                paths.filter(|path| path.starts_with('/')).map(quoted).collect();
            script += &format!(
                "echo {METADATA_MARKER}; ( set -- {}\n{METADATA_COMMAND}\n) 2>/dev/null\n",
                paths.join(" ")
            );
        }
        if let Some(case) = next {
            let setup = case.setup.as_deref().unwrap_or_default();
            let history = if self.starts_used { USED_STATE_COMMAND } else { "" };
            script += &format!(
                "( rm -rf /srv/m; mkdir /srv/m; cd /srv/m\n{}\n{setup}\n{history}\n) >/dev/null 2>&1\n",
                self.case_setup
            );
        }
        script += "true";
        // Disable templating, because the commands may contain braces.
        json!({"shell": {"cmd": format!("{{% raw %}}{script}{{% endraw %}}")}, "register": register})
    }
}

impl Case {
    fn task(&self) -> Map<String, Value> {
        let mut task = self.keywords.clone();
        task.insert(self.module.clone(), self.args.clone());
        task
    }

    /// Builds a playbook of this case's task alone.
    pub(crate) fn playbook(&self) -> String {
        playbook_of(&[Value::Object(self.task())])
    }

    /// Parses a case. `module` and `task` are the table's defaults, which the case may override.
    fn of(number: usize, entry: Value, module: &str, task: &Map<String, Value>) -> Case {
        let Value::Object(mut args) = entry else {
            return Case {
                number,
                module: module.to_owned(),
                args: entry,
                setup: None,
                state_command: None,
                keywords: task.clone(),
            };
        };
        let mut text =
            |name: &str| args.shift_remove(name).and_then(|v| v.as_str().map(str::to_owned));
        let (before, state_command) = (text("_before"), text("_look"));
        let module = text("_module").unwrap_or_else(|| module.to_owned());
        let keywords = args
            .shift_remove("_task")
            .and_then(|v| v.as_object().cloned())
            .unwrap_or_else(|| task.clone());
        // Hide invalid arguments in templates. Otherwise, validation before the run would reject
        // the whole playbook and nothing would be compared.
        if args.shift_remove("_wrong").is_some() {
            for value in args.values_mut() {
                *value = json!(format!("{{{{ {value} }}}}"));
            }
        }
        let args = args.shift_remove("_raw").unwrap_or(Value::Object(args));
        Case { number, module, args, setup: before, state_command, keywords }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_becomes_a_playbook_of_three_runs() {
        let text = "before: touch a\ncases:\n- {path: /srv/m/a, _before: rm a, _task: {become: true}}\n- {_module: stat, state: no, _wrong: true}\n";
        let table = Table::parse("file", text).unwrap();
        let plays: Value = serde_json::from_str(&table.playbook("/x", &[])).unwrap();
        let tasks = plays[0]["tasks"].as_array().unwrap();
        assert_eq!(tasks.len(), 1 + 2 * 4 + 1);
        assert!(tasks[0]["shell"]["cmd"].as_str().unwrap().contains("touch a\nrm a\n"));
        assert_eq!(tasks[1]["check_mode"], json!(true));
        assert_eq!(
            (&tasks[2]["file"], &tasks[2]["become"], &tasks[2]["register"]),
            (&json!({"path": "/srv/m/a"}), &json!(true), &json!("first_0"))
        );
        assert_eq!(tasks[5]["stat"], json!({"state": "{{ \"no\" }}"}));
        assert_eq!(tasks[9]["copy"]["dest"], json!("/x"));
    }
}
