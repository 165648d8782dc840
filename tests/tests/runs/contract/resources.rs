//! Checks that a diff, a plan and the ledger name the same resources, and that rules therefore give
//! the same verdict for a diff as for a plan.

use super::{HOST, contract_dir, find_module, read_yaml, tasks_of};
use protocol::kind::Kind;
use protocol::value::UNKNOWN_PLACEHOLDER;
use serde_json::{Value, json};
use std::path::Path;
use tests::Program;

/// The kinds whose names contain something that only the host knows.
const NAMED_BY_HOST: [Kind; 7] = [
    Kind::Command,
    Kind::Crontab,
    Kind::DatabasePrivileges,
    Kind::HaproxyServer,
    Kind::PackageLists,
    Kind::PythonPackage,
    Kind::RpmKey,
];

/// Copies the ledgers of root and of the only other become user to the controller.
const FETCH_LEDGERS: &str = r#"
- hosts: all
  gather_facts: false
  tasks:
    - shell: cat "${XDG_STATE_HOME:-/var/lib}"/engine/ledger.json ~postgres/.local/state/engine/ledger.json
      register: ledgers
      failed_when: false
    - copy: {dest: "{{ playbook_dir }}/ledgers.json", content: "{{ ledgers.stdout }}\n"}
      delegate_to: localhost
"#;

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn kind(resource: &Value) -> Kind {
    Kind::of(text(&resource["kind"]))
}

fn labels(resources: &[&Value]) -> Vec<String> {
    let label = |found: &&Value| format!("{} {}", text(&found["kind"]), text(&found["name"]));
    resources.iter().map(label).collect()
}

/// Returns the changes of a task, or `None` unless the report can predict them.
fn changes_of<'a>(report: &'a Value, task: &str) -> Option<Vec<&'a Value>> {
    let rows = tasks_of(&report["plays"]).filter(|entry| entry["name"] == task);
    let rows: Vec<&Value> = rows.map(|entry| &entry["hosts"][HOST]).collect();
    let changes = rows.iter().flat_map(|row| items(&row["changes"])).collect();
    rows.iter().all(|row| row["status"] == "ok").then_some(changes)
}

/// Returns true if a resource of a diff is the one that a host reported.
fn is_same(declared: &Value, reported: &Value) -> bool {
    let (name, reported_name) = (text(&declared["name"]), text(&reported["name"]));
    if kind(declared).is_path() && kind(reported).is_path() {
        return match name.strip_prefix('~').and_then(|path| path.split_once('/')) {
            Some((_, below_home)) => Path::new(reported_name).ends_with(below_home),
            None => Path::new(reported_name).starts_with(name),
        };
    }
    let is_named_by_host =
        NAMED_BY_HOST.contains(&kind(declared)) || name.contains(UNKNOWN_PLACEHOLDER);
    declared["kind"] == reported["kind"] && (is_named_by_host || name == reported_name)
}

/// Returns the records of the resources that a task claims. A part counts as its file.
fn ledger_resources<'a>(ledgers: &'a [Value], task: &str) -> Vec<&'a Value> {
    let mut records = Vec::new();
    for deployment in ledgers.iter().flat_map(|ledger| items(&ledger["deployments"])) {
        let tasks = items(&deployment["tasks"]).filter(|record| record["name"] == task);
        for claim in tasks.flat_map(|record| items(&record["claims"])) {
            let id = claim["id"].get("part").map_or(&claim["id"], |part| &part["container"]);
            let entries = items(&deployment["resources"]).filter(|entry| entry[0] == *id);
            records.extend(entries.map(|entry| &entry[1]));
        }
    }
    records
}

/// Returns a group's playbook with only the tasks that accept `state: absent`, set to that state and
/// in reverse order.
fn removal_playbook(playbook: &Value) -> Value {
    let removal = |task: &Value| {
        let mut task = task.clone();
        let mut entries = task.as_object_mut()?.iter_mut();
        let (module, args) = entries.find_map(|(key, args)| Some((find_module(key)?, args)))?;
        let mut declared = (module.arguments)().iter();
        let state = declared.find(|argument| {
            argument.name.ends_with("state") && argument.choices.contains(&"absent")
        })?;
        let args = args.as_object_mut()?;
        args.retain(|name, _| !state.aliases.contains(&name.as_str()));
        args.insert(state.name.into(), "absent".into());
        Some(task)
    };
    let play = |play: &Value| {
        let mut play = play.clone();
        let tasks = play["tasks"].as_array().unwrap().iter().rev();
        play["tasks"] = tasks.filter_map(removal).collect();
        play["ignore_errors"] = true.into();
        play
    };
    items(playbook).map(play).collect()
}

/// Returns the disagreements about a playbook that `plan` describes and that has been applied.
pub(super) fn violations(group: &str, home: &Path, inventory: &str, plan: &Value) -> Vec<String> {
    let project = home.join("project");
    let run = |program: &str, args: &[&str]| {
        let mut command = std::process::Command::new(program);
        assert!(command.args(args).current_dir(home).status().unwrap().success(), "{args:?}");
    };
    run("cp", &["-R", contract_dir().to_str().unwrap(), "project"]);
    std::fs::write(project.join("site.yaml"), "- {hosts: all, gather_facts: false}").unwrap();
    let author = ["-c", "user.name=Ann", "-c", "user.email=ann@example.org", "-C", "project"];
    for args in [&["init", "-q"][..], &["add", "."], &["commit", "-qm", "Start"]] {
        run("git", &[&author, args].concat());
    }
    let report = |command: &[&str], playbook: &Value| {
        std::fs::write(project.join("site.yaml"), playbook.to_string()).unwrap();
        let args = [command, &["-i", inventory, "site.yaml", "--format", "json"]].concat();
        let run = Program::engine(&args, home, &project).run();
        let out = run.out.replace(project.to_str().unwrap(), contract_dir().to_str().unwrap());
        serde_json::from_str::<Value>(&out).unwrap_or_else(|_| panic!("{}{}", run.out, run.err))
    };
    let playbook = read_yaml(&contract_dir().join(format!("{group}.yaml")));
    let removals = removal_playbook(&playbook);
    let diff = report(&["diff", "--base", "HEAD"], &playbook);
    let removal_diff = report(&["diff", "--base", "HEAD"], &removals);
    let removal_plan = report(&["plan"], &removals);

    std::fs::write(project.join("ledgers.yaml"), FETCH_LEDGERS).unwrap();
    let fetch = ["apply", "--yes", "-i", inventory, "ledgers.yaml"];
    Program::engine(fetch, home, &project).run().expect_exit(0);
    let ledgers = std::fs::read(project.join("ledgers.json")).unwrap();
    let ledgers = serde_json::Deserializer::from_slice(&ledgers).into_iter();
    let ledgers: Vec<Value> = ledgers.map(Result::unwrap).collect();

    let mut violations = undeclared_kinds_and_fields(plan);
    violations.extend(undeclared_kinds_and_fields(&removal_plan));
    let mut compared_count = 0;
    for task in tasks_of(&playbook).map(|task| text(&task["name"])) {
        let mut declared = changes_of(&diff, task).unwrap_or_default();
        // These name no resource, or only a whole of which a host reports the members.
        declared.retain(|change| {
            let is_module = kind(change) == Kind::Other
                && !text(&change["kind"]).starts_with(char::is_uppercase);
            !is_module && kind(change) != Kind::ComposeProject
        });
        if declared.is_empty() {
            continue;
        }
        let planned = changes_of(plan, task).unwrap_or_default();
        for (source, reported) in [("plan", planned), ("ledger", ledger_resources(&ledgers, task))]
        {
            compared_count += reported.len();
            let is_reported = |ours: &&Value| reported.iter().any(|theirs| is_same(ours, theirs));
            if !reported.is_empty() && !declared.iter().any(is_reported) {
                violations.push(format!(
                    "`{task}`: the diff names {:?}, but the {source} {:?}",
                    labels(&declared),
                    labels(&reported)
                ));
            }
        }
        if let Some((declared, planned)) =
            changes_of(&removal_diff, task).zip(changes_of(&removal_plan, task))
        {
            violations.extend(removal_violation(task, &declared, &planned));
        }
    }
    assert!(compared_count > 0, "nothing was compared: {}", json!([diff, ledgers]));
    violations
}

/// Compares what a diff and a plan remove, which is all that `engine_protect` and
/// `--fail-on remove` look at.
fn removal_violation(task: &str, declared: &[&Value], planned: &[&Value]) -> Option<String> {
    let is_removal = |change: &&Value| {
        let removes = |field: &Value| {
            kind(change).is_removed_by(text(&field["name"]), &text(&field["after"]).into())
        };
        change["action"] == "delete" || items(&change["fields"]).any(removes)
    };
    let removed: Vec<&Value> = planned.iter().copied().filter(is_removal).collect();
    let agrees = if declared.iter().any(is_removal) {
        let is_planned = |ours: &&Value| removed.iter().any(|theirs| is_same(ours, theirs));
        planned.is_empty() || declared.iter().copied().filter(is_removal).any(|c| is_planned(&c))
    } else {
        // Only the host knows whether an edit leaves a file empty, so that it is removed.
        removed.iter().all(|change| kind(change).is_path())
    };
    (!agrees).then(|| {
        let declared: Vec<&Value> = declared.iter().copied().filter(is_removal).collect();
        format!(
            "`{task}` with `state: absent`: the diff removes {:?}, but the plan {:?}",
            labels(&declared),
            labels(&removed)
        )
    })
}

/// Returns the kinds and fields in a plan that the table of kinds lacks.
fn undeclared_kinds_and_fields(plan: &Value) -> Vec<String> {
    let mut violations = Vec::new();
    for entry in tasks_of(&plan["plays"]) {
        let is_named_at_run_time = find_module(text(&entry["module"]))
            .is_none_or(|module| matches!(module.name, "k8s" | "foreign"));
        let row = &entry["hosts"][HOST];
        for change in items(&row["changes"]).filter(|_| row["status"] == "ok") {
            if kind(change) == Kind::Other && !is_named_at_run_time {
                violations.push(format!("the kind {} is not declared", change["kind"]));
            }
            let fields = items(&change["fields"]).map(|field| text(&field["name"]));
            for field in fields.filter(|field| !kind(change).has_field(field)) {
                violations.push(format!("the kind {} lacks the field {field}", change["kind"]));
            }
        }
    }
    violations
}
