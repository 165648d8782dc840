//! A model of "exit code 0 means done". After each prune, the exit codes of the apply and of `drift`
//! must say whether the host still has anything that nobody wants or has accepted.

use crate::support::launcher;
use crate::support::project::Project;
use protocol::kind::Kind;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::process::Stdio;

const OPTIONS: &str = "-i hosts site.yaml --project shop";

/// What happens to one file, which a task has managed until then.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Fate {
    Dropped,
    /// It existed before the project did.
    DroppedExisting,
    DroppedAfterEdit,
    SwitchedOff,
    /// Its task is skipped because the file exists.
    Done,
    /// Its task is one of the many files of a copy that is killed and retried.
    DroppedAfterKill,
    /// A saved plan has changed it, and was undone.
    Undone,
}

const FATES: [Fate; 7] = [
    Fate::Dropped,
    Fate::DroppedExisting,
    Fate::DroppedAfterEdit,
    Fate::SwitchedOff,
    Fate::Done,
    Fate::DroppedAfterKill,
    Fate::Undone,
];

struct Model {
    project: Project,
    tasks: Vec<Value>,
    /// The names in `out` that a task wants, or that the user has accepted.
    expected: BTreeSet<String>,
}

impl Model {
    fn write(&self, more_tasks: &[Value]) {
        let tasks = [&self.tasks[..], more_tasks].concat();
        let play = json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]);
        self.project.write("site.yaml", format!("{play:#}"));
    }

    fn apply(&self, more_tasks: &[Value]) {
        self.write(more_tasks);
        self.project.run(0, &format!("apply --yes {OPTIONS}"));
    }

    fn unwanted(&self) -> Vec<String> {
        let entries = self.project.path("out").read_dir().unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names.filter(|name| !self.expected.contains(name)).collect()
    }

    /// Prunes twice, and compares each exit code with the host.
    fn check(&self) -> Vec<String> {
        self.write(&[]);
        for _ in 0..2 {
            let prune = format!("apply --yes {OPTIONS} --prune --prune-max 9999");
            let (code, output) = self.project.try_run(&prune, &[]);
            let unwanted = self.unwanted();
            let expected = if unwanted.is_empty() { 0 } else { 2 };
            assert_eq!(code, Some(expected), "{unwanted:?}\n{output}");
            assert_eq!(output.contains("warning"), expected == 2, "{output}");
            let drift = self.project.run(expected, "drift -v -i hosts");
            assert!(unwanted.iter().all(|name| drift.contains(name)), "{unwanted:?}\n{drift}");
        }
        let exists = |name: &String| self.project.path("out").join(name).exists();
        assert!(self.expected.iter().all(exists), "{:?}", self.expected);
        self.unwanted()
    }

    fn kill_while_copying(&self, name: &str, task: &Value) {
        (0..1500).for_each(|n| self.project.write(&format!("{name}/{n}"), n.to_string()));
        self.write(std::slice::from_ref(task));
        let root = self.project.path("");
        let mut command = launcher::isolated(&root, &root, root.join(".state"));
        command.args(["apply", "--yes"]).args(OPTIONS.split(' '));
        let mut apply = command.stdin(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let written = || root.join("out").join(name).read_dir().map_or(0, Iterator::count);
        while written() < 20 && apply.try_wait().unwrap().is_none() {
            std::thread::sleep(std::time::Duration::from_millis(2));
        }
        apply.kill().unwrap();
        apply.wait().unwrap();
    }

    fn play(&mut self, fate: Fate, name: &str) {
        let path = self.project.path("out").join(name);
        let task =
            |content: &str| json!({"name": name, "copy": {"dest": path, "content": content}});
        let with_condition = |condition: &str| {
            let mut task = task("ours");
            task["when"] = condition.into();
            task
        };
        match fate {
            Fate::Dropped => self.apply(&[task("ours")]),
            Fate::DroppedExisting => {
                std::fs::write(&path, "theirs").unwrap();
                self.apply(&[task("ours")]);
            }
            Fate::DroppedAfterEdit => {
                self.apply(&[task("ours")]);
                std::fs::write(&path, "edited").unwrap();
            }
            Fate::SwitchedOff => {
                self.apply(&[with_condition("inventory_hostname == 'web'")]);
                self.tasks.push(with_condition("inventory_hostname == 'other'"));
            }
            Fate::Done => {
                self.tasks.push(json!({"stat": {"path": path}, "register": "found"}));
                self.tasks.push(json!({"set_fact": {"is_missing": "{{ not found.stat.exists }}"}}));
                self.tasks.push(with_condition("is_missing"));
                self.apply(&[]);
                self.expected.insert(name.into());
            }
            Fate::DroppedAfterKill => {
                let task = json!({"name": name, "copy": {"src": name, "dest": path.parent()}});
                self.kill_while_copying(name, &task);
                self.apply(&[task]);
            }
            Fate::Undone => {
                self.apply(&[task("old")]);
                self.write(&[task("new")]);
                self.project.run(0, &format!("plan {OPTIONS} --out plan.json"));
                std::fs::copy(self.project.path("plan.json"), self.project.path("copy.json"))
                    .unwrap();
                self.project.run(0, "apply plan.json");
                assert!(self.project.run(0, "apply plan.json").contains("Nothing to do"));
                self.project.run(0, &format!("undo --yes {OPTIONS}"));
                for plan in ["plan.json", "copy.json"] {
                    self.project.run(5, &format!("apply {plan}"));
                }
                assert_eq!(std::fs::read_to_string(&path).unwrap(), "old");
            }
        }
    }
}

#[test]
fn exit_codes_agree_with_the_host() {
    for seed in 0..2 {
        let project =
            Project::new(&[("hosts", "web ansible_connection=local\n"), ("out/theirs", "")]);
        let mut model = Model { project, tasks: Vec::new(), expected: ["theirs".into()].into() };
        // 7 is prime, so every step visits all fates.
        for round in 0..FATES.len() {
            let fate = FATES[(round * (seed + 2) + seed) % FATES.len()];
            let name = format!("{fate:?}-{round}");
            model.play(fate, &name);
            let unwanted = model.check();
            let stays = [Fate::DroppedExisting, Fate::DroppedAfterEdit, Fate::SwitchedOff];
            assert_eq!(unwanted.contains(&name), stays.contains(&fate), "{fate:?}");
            if !unwanted.is_empty() {
                let drops = (round + seed) % 2 == 0 && fate != Fate::DroppedAfterEdit;
                let verdict = if drops { "--drop" } else { "--keep" };
                let root = model.project.path("");
                let mut settle = launcher::isolated(&root, &root, root.join(".state"));
                settle.args(["project", "settle", "--yes", verdict, "--resource", "* *"]);
                launcher::run(settle.args(OPTIONS.split(' ')), 0);
                model.expected.extend((!drops).then_some(name));
                assert_eq!(model.check(), [""; 0], "{fate:?} {verdict}");
            }
        }
    }
}

/// The servers behind most kinds are not available here, so the ledger is written directly. No
/// resource was created by the project, so none is touched.
#[test]
fn every_kind_of_kept_resource_is_work_left_until_it_is_settled() {
    let project = Project::new(&[
        ("hosts", "web ansible_connection=local\n"),
        ("site.yaml", "- {hosts: all, gather_facts: false, tasks: [copy: {dest: a, content: a}]}"),
    ]);
    project.run(0, &format!("apply --yes {OPTIONS}"));
    // The model covers paths, and the host tests cover these, whose existence is checked.
    let is_checked =
        |kind: &&Kind| kind.is_path() || matches!(kind, Kind::User | Kind::Group | Kind::Crontab);
    let kinds: Vec<&str> =
        Kind::ALL.iter().filter(|kind| !is_checked(kind)).map(|kind| kind.name()).collect();
    let file = ".state/engine/ledger.json";
    let mut ledger: Value = serde_json::from_str(&project.lines(file).concat()).unwrap();
    let deployment = &mut ledger["deployments"][0];
    for (number, kind) in kinds.iter().enumerate() {
        let id = json!({"named": {"kind": kind, "key": number.to_string()}});
        // That is how a module records a resource that it has changed without declaring it.
        let claims = [json!({"id": id, "incidental": true})];
        let task =
            json!({"name": kind, "module": "mysql_user", "identity": kind, "claims": claims});
        deployment["tasks"].as_array_mut().unwrap().push(task);
        let entry =
            json!({"kind": kind, "name": format!("left-{number}-over"), "origin": "existing"});
        deployment["resources"].as_array_mut().unwrap().push(json!([id, entry]));
    }
    project.write(file, ledger.to_string());

    project.run(0, &format!("apply --yes {OPTIONS}"));
    project.run(0, "drift -i hosts");
    let prune = format!("apply --yes -v {OPTIONS} --prune --prune-packages");
    for report in
        [project.run(2, &prune), project.run(2, &prune), project.run(2, "drift -v -i hosts")]
    {
        for (number, kind) in kinds.iter().enumerate() {
            assert!(report.contains(&format!("left-{number}-over")), "{kind}: {report}");
        }
    }
    let summary = project.run(2, "drift -i hosts");
    assert!(summary.lines().count() < 20, "{summary}");
    let root = project.path("");
    let mut settle = launcher::isolated(&root, &root, root.join(".state"));
    settle.args(["project", "settle", "--yes", "--keep", "--resource", "* *"]);
    launcher::run(settle.args(OPTIONS.split(' ')), 0);
    assert!(!project.run(0, &prune).contains("left-"));
    project.run(0, "drift -i hosts");
}
