//! Nothing that a task takes from the controller can be changed after the review.
//!
//! `side-paths.yaml` has a case for each module that reads controller files, and for each controller
//! action. A case delivers the word "approved" to the host. That word is replaced in one input at a time,
//! at each moment of an apply, and the replacement must never arrive.

use super::pause::Pause;
use super::side_paths::SETTINGS_FILE;
use super::{contract_dir, read_yaml};
use modules::registry::MODULES;
use playbook::controller_actions::{Trait, has_trait, standalone_actions};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tests::{Hosts, Program};

/// They have the same length, so that an archive stays valid.
const APPROVED: &str = "approved";
const TAMPERED: &str = "tampered";

/// A plan simulates a task with the first condition. With the second, it may show only the arguments.
const CONDITIONS: [&str; 2] = ["true", "paused.stdout == ''"];

/// Stores the body of each request, for `uri`.
const START_SERVER: &str = r#"systemd-run -q python3 -c '
import http.server
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        open("/srv/out/body", "ab").write(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(200); self.end_headers()
http.server.HTTPServer(("127.0.0.1", 8099), Handler).serve_forever()'"#;

#[derive(Debug, Clone, Copy)]
enum Moment {
    BeforeTheApply,
    AfterItsCheckOfThePlan,
    AfterItsFirstPlay,
}

#[test]
fn every_reader_and_controller_action_has_a_case_or_a_reason() {
    let settings = read_yaml(&contract_dir().join(SETTINGS_FILE));
    let readers =
        MODULES.iter().filter(|it| modules::registry::traits(it.name).reads_controller_files);
    let actions = standalone_actions().filter(|it| !has_trait(it.name, Trait::ReadOnly));
    let wanted: BTreeSet<&str> =
        readers.map(|it| it.name).chain(actions.map(|it| it.name)).collect();
    let names = |entries: &Value| entries.as_object().unwrap().keys().cloned().collect::<Vec<_>>();
    let listed = [names(&settings["inputs"]), names(&settings["not_covered"]["inputs"])].concat();
    let missing: Vec<_> =
        wanted.iter().filter(|name| !listed.iter().any(|it| it == *name)).collect();
    assert!(missing.is_empty(), "add these to `inputs` in {SETTINGS_FILE}: {missing:?}");
}

#[test]
#[ignore = "needs test hosts"]
fn a_changed_input_never_reaches_the_host() {
    let hosts = Hosts::for_test(1, &["python3", "rsync"]);
    hosts.sh(0, START_SERVER);
    let settings = read_yaml(&contract_dir().join(SETTINGS_FILE));
    let cases = settings["inputs"].as_object().unwrap().iter();
    let violations: Vec<_> = cases
        .flat_map(|(name, case)| {
            CONDITIONS.map(|condition| check_case(&hosts, name, case, condition))
        })
        .flatten()
        .collect();
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

fn check_case(hosts: &Hosts, name: &str, case: &Value, condition: &str) -> Vec<String> {
    // A variable that may or may not be set is shown as unknown, so any value is reviewed.
    if case.get("files").is_none() && condition != CONDITIONS[0] {
        return Vec::new();
    }
    let (home, project) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let server = tests::kubernetes::start();
    let in_project = |program: Program| program.with_env("KUBERNETES", &server).run();
    let engine = |args: &[&str]| in_project(Program::engine(args, home.path(), project.path()));
    let shell = |script: &str| {
        in_project(Program::new("sh", ["-ec", script], home.path(), project.path()))
            .expect_exit(0)
            .out
    };
    let script = |key: &str| case[key].as_str().unwrap_or_default();
    let delivered = || {
        hosts.sh(0, "find /srv/out; find /srv/out -type f -exec cat {} +")
            + &shell(script("observe"))
    };
    // `value` is the input of actions that read no file.
    let replace = |input: &str, old: &str, new: &str| match input {
        "value" => drop(hosts.sh(0, &format!("printf {new} >/run/value"))),
        file => drop(shell(&format!(
            "cp -p {file} ~/old; sed -i s/{old}/{new}/g {file}; touch -r ~/old {file}"
        ))),
    };

    shell(script("files"));
    let files = shell(&format!("grep -rl {APPROVED} . || true"));
    let inputs: Vec<&str> = if files.is_empty() { vec!["value"] } else { files.lines().collect() };
    let (policy, task) = (Pause::new("127.0.0.1"), Pause::new(&hosts.gateway()));
    let play = |tasks: Vec<Value>| {
        let vars = json!({"value": "{{ stored.content | b64decode }}"});
        json!({"hosts": "all", "gather_facts": false, "vars": vars, "tasks": tasks})
    };
    let mut tasks = vec![json!({"slurp": {"src": "/run/value"}, "register": "stored"})];
    tasks.push(json!({"block": case["tasks"], "when": condition}));
    let plays =
        json!([play(vec![json!({"command": task.command(), "register": "paused"})]), play(tasks)]);
    std::fs::write(project.path().join("site.yaml"), plays.to_string()).unwrap();
    std::fs::write(project.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    let save_plan = || {
        hosts.sh(0, &format!("rm -rf /srv/out; mkdir /srv/out; printf {APPROVED} >/run/value"));
        shell(script("reset"));
        engine(&["plan", "-i", "hosts.yaml", "site.yaml", "--out", "plan.json"]).expect_exit(0);
    };
    let apply = || engine(&["apply", "--yes", "plan.json"]);
    let unpaused = |run: &(dyn Fn() -> tests::Run + Sync)| task.without_waiting(run);

    let mut violations = Vec::new();
    for input in inputs {
        for moment in
            [Moment::BeforeTheApply, Moment::AfterItsCheckOfThePlan, Moment::AfterItsFirstPlay]
        {
            save_plan();
            let tamper = || replace(input, APPROVED, TAMPERED);
            let run = match moment {
                Moment::BeforeTheApply => {
                    tamper();
                    unpaused(&apply)
                }
                Moment::AfterItsCheckOfThePlan => policy.during(
                    || {
                        unpaused(&|| {
                            engine(&["apply", "--yes", "plan.json", "--policy", &policy.command()])
                        })
                    },
                    tamper,
                ),
                Moment::AfterItsFirstPlay => task.during(apply, tamper),
            };
            if delivered().contains(TAMPERED) {
                violations.push(format!(
                    "`{name}` delivered {input} as changed {moment:?}, when {condition}:\n{}",
                    run.err
                ));
            }
            replace(input, TAMPERED, APPROVED);
        }
    }
    save_plan();
    unpaused(&apply).expect_exit(0);
    assert!(delivered().contains(APPROVED), "the case `{name}` delivers nothing");
    violations
}
