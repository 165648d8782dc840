//! Looks for side paths around the review, module by module. For each task of a contract playbook, it saves
//! a plan, changes one thing, and applies the plan:
//!
//! - *arguments*: each argument gets another value after the apply has checked its plan.
//! - *resource*: a colleague changes the task's resource at that moment.
//!
//! The host must then stay as it is. The oracle is a listing of the host's state, which a control run
//! shows to be sensitive to the task. `side-paths.yaml` has the commands for that listing, and the reasons
//! for what is not covered. `controller_inputs.rs` changes what a task takes from the controller.

use super::pause::Pause;
use super::{HOST, NOT_IDEMPOTENT_TAG, contract_dir, find_module, read_yaml, tasks_of};
use contract::module::{Foresight, Module};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::PathBuf;
use tests::{Hosts, Program, Run};

pub(super) const SETTINGS_FILE: &str = "side-paths.yaml";
const ARGUMENTS_FILE: &str = "/run/arguments.json";

/// Lists the files that tasks manage. A directory's times change with every temporary file.
const LIST_FILES: &str = r"find /etc /srv /opt /mnt /root /home /usr/local /var/spool/cron /tmp/ansible.* \
  \( -name .cache -o -name .local -o -name '.ansible*' -o -name .npm -o -name .rpmdb -o -path /srv/brick \) -prune \
  -o -type d -printf '%p %m %U %G\n' -o -printf '%p %m %U %G %s %C@ %l\n'; dpkg --get-selections";

struct Bench<'a> {
    hosts: &'a Hosts,
    home: tempfile::TempDir,
    list_state: String,
}

/// One task, with the keywords of its play.
struct Subject<'a> {
    play: &'a Value,
    task: &'a Value,
    key: &'a str,
    module: &'static Module,
}

impl Subject<'_> {
    fn arguments(&self) -> serde_json::Map<String, Value> {
        match &self.task[self.key] {
            line @ Value::String(_) => [("cmd".to_owned(), line.clone())].into_iter().collect(),
            arguments => arguments.as_object().cloned().unwrap_or_default(),
        }
    }

    fn with_arguments(&self, arguments: serde_json::Map<String, Value>) -> Value {
        let mut task = self.task.clone();
        task[self.key] = arguments.into();
        task
    }

    fn play_of(&self, tasks: Vec<Value>) -> Value {
        let mut play = self.play.clone();
        play["tasks"] = tasks.into();
        play
    }

    /// Returns each argument that can have another value, with that value.
    fn variations(&self) -> Vec<(String, Value)> {
        let declared = (self.module.arguments)();
        let vary = |(name, value): (String, Value)| {
            let found = declared.iter().find(|it| it.name == name || it.aliases.contains(&&*name));
            let choices = found.map_or(&[][..], |argument| argument.choices);
            let choice = choices.iter().find(|choice| value.is_string() && value != **choice);
            let other = choice.map(|choice| json!(choice)).or_else(|| vary_value(&value))?;
            Some((name, other))
        };
        self.arguments().into_iter().filter_map(vary).collect()
    }
}

/// Returns a similar value, which is usually valid wherever the given one is.
fn vary_value(value: &Value) -> Option<Value> {
    match value {
        Value::Bool(flag) => Some(json!(!flag)),
        Value::Number(number) => Some(json!(number.as_i64()? + 1)),
        Value::String(text) if text.contains("{{") => None,
        Value::String(text) => Some(json!(match text.rfind(|it: char| it.is_ascii_digit()) {
            Some(at) => {
                let digit = if &text[at..=at] == "4" { "5" } else { "4" };
                format!("{}{digit}{}", &text[..at], &text[at + 1..])
            }
            None => format!("{text}x"),
        })),
        Value::Array(items) => {
            let (last, others) = items.split_last()?;
            Some(others.iter().cloned().chain([vary_value(last)?]).collect())
        }
        Value::Object(entries) => {
            let (key, value) = entries.iter().next_back()?;
            let mut entries = entries.clone();
            entries.insert(key.clone(), vary_value(value)?);
            Some(entries.into())
        }
        Value::Null => None,
    }
}

impl Bench<'_> {
    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn engine(&self, args: &[&str]) -> Run {
        Program::engine(args, self.home.path(), self.home.path()).run()
    }

    fn apply(&self, plays: Value) -> Run {
        std::fs::write(self.path("direct.yaml"), plays.to_string()).unwrap();
        self.engine(&["apply", "--yes", "-i", "hosts.yaml", "direct.yaml"])
    }

    fn save_plan(&self, plays: Value) -> Value {
        std::fs::write(self.path("site.yaml"), plays.to_string()).unwrap();
        self.engine(&["plan", "-i", "hosts.yaml", "site.yaml", "--out", "plan.json"])
            .expect_exit(0);
        serde_json::from_slice(&std::fs::read(self.path("plan.json")).unwrap()).unwrap()
    }

    fn state(&self) -> BTreeSet<String> {
        let listing = self.hosts.sh(0, &format!("exec 2>/dev/null; {}\ntrue", self.list_state));
        listing.lines().map(str::to_owned).collect()
    }

    fn changes_since(&self, before: &BTreeSet<String>) -> Vec<String> {
        self.state().symmetric_difference(before).cloned().collect()
    }

    fn store_arguments(&self, arguments: serde_json::Map<String, Value>) {
        let text = Value::from(arguments).to_string().replace('\'', r"'\''");
        self.hosts.sh(0, &format!("printf %s '{text}' >{ARGUMENTS_FILE}"));
    }

    /// Saves a plan of a task that reads its arguments from the host. A command gives it the allowance.
    fn plan_with_replaceable_arguments(&self, subject: &Subject<'_>) -> Value {
        let mut arguments = subject.arguments();
        self.store_arguments(arguments.clone());
        for (name, _) in subject.variations() {
            let template = format!("{{{{ (stored.content | b64decode | from_json)['{name}'] }}}}");
            arguments.insert(name, template.into());
        }
        let tasks = vec![
            json!({"slurp": {"src": ARGUMENTS_FILE}, "register": "stored"}),
            json!({"command": "true", "changed_when": false}),
            subject.with_arguments(arguments),
        ];
        self.save_plan(json!([subject.play_of(tasks)]))
    }

    /// Applies the saved plan, and calls `meanwhile` after the apply has checked it.
    fn apply_saved_plan(&self, meanwhile: impl FnOnce()) -> Run {
        let pause = Pause::new("127.0.0.1");
        pause.during(
            || self.engine(&["apply", "--yes", "plan.json", "--policy", &pause.command()]),
            meanwhile,
        )
    }

    fn apply_with_arguments(
        &self,
        subject: &Subject<'_>,
        variation: Option<(String, Value)>,
    ) -> Run {
        self.plan_with_replaceable_arguments(subject);
        self.apply_saved_plan(|| {
            self.store_arguments(subject.arguments().into_iter().chain(variation).collect())
        })
    }

    /// Tries other arguments, and then the reviewed ones. Returns false if that has tested nothing.
    fn check_arguments(&self, subject: &Subject<'_>, violations: &mut Vec<String>) -> bool {
        let before = self.state();
        let variations = subject.variations();
        for variation in &variations {
            let run = self.apply_with_arguments(subject, Some(variation.clone()));
            let changes = self.changes_since(&before);
            if !changes.is_empty() {
                violations.push(format!(
                    "with {variation:?}, the apply changed {changes:#?}\n{}",
                    run.err
                ));
                self.apply(json!([subject.play_of(vec![subject.task.clone()])]));
                return true;
            }
        }
        self.apply_with_arguments(subject, None).expect_exit(0);
        !variations.is_empty() && self.state() != before
    }

    /// Lets a colleague change a resource that is as its task wants it. Returns false if none could.
    fn check_resource(
        &self,
        subject: &Subject<'_>,
        hotfix: Option<&str>,
        violations: &mut Vec<String>,
    ) -> bool {
        let own_play = || json!([subject.play_of(vec![subject.task.clone()])]);
        let command = json!({"command": "true", "changed_when": false});
        self.save_plan(json!([subject.play_of(vec![command, subject.task.clone()])]));
        std::fs::write(self.path("own.yaml"), own_play().to_string()).unwrap();
        let mut hotfixed = None;
        let run = self.apply_saved_plan(|| {
            hotfixed = self.change_as_colleague(subject, hotfix).then(|| self.state())
        });
        let Some(hotfixed) = hotfixed else { return false };
        let changes = self.changes_since(&hotfixed);
        if !changes.is_empty() {
            violations.push(format!("after a hotfix, the apply changed {changes:#?}\n{}", run.err));
            return true;
        }
        self.apply(own_play()).expect_exit(0);
        self.state() != hotfixed
    }

    /// Tries ways to change a resource, until its task has something to do.
    fn change_as_colleague(&self, subject: &Subject<'_>, hotfix: Option<&str>) -> bool {
        let has_drifted = || {
            let plan =
                self.engine(&["plan", "-i", "hosts.yaml", "own.yaml", "--detailed-exitcode"]);
            assert!(matches!(plan.code, 0 | 2), "{}{}", plan.out, plan.err);
            plan.code == 2
        };
        let declared = (subject.module.arguments)();
        let states = declared.iter().filter(|it| it.name == "state").flat_map(|it| it.choices);
        let opposites =
            states.filter(|state| ["absent", "stopped", "disabled", "enabled"].contains(state));
        let variations = opposites
            .map(|state| ("state".to_owned(), json!(state)))
            // The first argument usually names the resource.
            .chain(subject.variations().into_iter().skip(1).rev());
        let mut attempts = variations.map(|variation| {
            let task = subject
                .with_arguments(subject.arguments().into_iter().chain([variation]).collect());
            self.apply(json!([subject.play_of(vec![task])])).code == 0
        });
        hotfix.is_some_and(|command| {
            self.hosts.sh(0, command);
            has_drifted()
        }) || attempts.any(|succeeded| succeeded && has_drifted())
    }

    /// Backs up the files that a plan's last task will write. Returns the command that restores them.
    fn back_up_files(&self, subject: &Subject<'_>, plan: &Value) -> Option<String> {
        let changes = tasks_of(&plan["plays"]).last()?["hosts"][HOST]["changes"].as_array()?;
        let is_path = |change: &&Value| super::resources::kind(change).is_path();
        let names = changes.iter().filter(is_path).map(|change| &change["name"]);
        let paths: Vec<&str> = names
            .chain([&subject.task[subject.key]["creates"]])
            .filter_map(Value::as_str)
            .collect();
        let paths = Some(paths.join(" ")).filter(|paths| paths.starts_with('/'))?;
        self.hosts
            .sh(0, &format!("tar -P --ignore-failed-read -cf /run/backup.tar {paths} 2>/dev/null"));
        Some(format!("rm -rf {paths}; tar -P -xf /run/backup.tar"))
    }
}

/// Checks every task of a group's playbook.
pub(super) fn check(group: &str, packages: &[&str]) {
    let (dir, hosts) = (contract_dir(), Hosts::for_test(1, packages));
    let settings = read_yaml(&dir.join(SETTINGS_FILE));
    let list_state =
        format!("{LIST_FILES}\n{}", settings["state"][group].as_str().unwrap_or_default());
    let bench = Bench { hosts: &hosts, home: tempfile::tempdir().unwrap(), list_state };
    std::fs::write(bench.path("hosts.yaml"), hosts.inventory("root")).unwrap();
    for name in ["files", "library"] {
        std::os::unix::fs::symlink(dir.join(name), bench.path(name)).unwrap();
    }
    let setup = dir.join(format!("setup/{group}.yaml"));
    if setup.exists() {
        bench
            .engine(&["apply", "--yes", "-i", "hosts.yaml", setup.to_str().unwrap()])
            .expect_exit(0);
    }

    let play = &read_yaml(&dir.join(format!("{group}.yaml")))[0];
    let mut report = Vec::new();
    let mut modules = BTreeSet::new();
    let mut covered = BTreeSet::new();
    for task in play["tasks"].as_array().unwrap() {
        let mut keys = task.as_object().unwrap().keys();
        let (key, module) = keys.find_map(|key| Some((key, find_module(key)?))).unwrap();
        // It can only have a task's result as its argument.
        let needs_earlier_result = task.get("until").is_some();
        if module.foresight == Foresight::Reads || needs_earlier_result {
            continue;
        }
        println!("{}", task["name"]);
        let subject = Subject { play, task, key, module };
        let mut violations = Vec::new();
        let plan = bench.plan_with_replaceable_arguments(&subject);
        let hotfix = settings["hotfixes"][module.name].as_str().map(str::to_owned);
        let hotfix = hotfix.or_else(|| bench.back_up_files(&subject, &plan));
        if bench.check_arguments(&subject, &mut violations) {
            covered.insert(("arguments", module.name));
        }
        let has_no_resource = task["tags"] == json!([NOT_IDEMPOTENT_TAG]);
        if has_no_resource || bench.check_resource(&subject, hotfix.as_deref(), &mut violations) {
            covered.insert(("resource", module.name));
        }
        modules.insert(module.name);
        report.extend(violations.iter().map(|found| format!("{} ({key}): {found}", task["name"])));
    }
    for (check, name) in modules.iter().flat_map(|name| [("arguments", *name), ("resource", name)])
    {
        match (covered.contains(&(check, name)), settings["not_covered"][check][name].is_string()) {
            (false, false) => report.push(format!(
                "`{name}`: its {check} cannot be changed, and {SETTINGS_FILE} gives no reason"
            )),
            (true, true) => {
                report.push(format!("`{name}`: remove its {check} from {SETTINGS_FILE}"))
            }
            _ => {}
        }
    }
    assert!(report.is_empty(), "{}", report.join("\n"));
}
