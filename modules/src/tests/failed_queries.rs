//! A query that fails must not be read as "absent", "empty" or "up to date".

use super::plan_with_agent;
use contract::test_support::ModuleHarness;
use host::ModuleRun;
use protocol::outcome::ModuleError;
use serde_json::{Value, json};

/// Returns tasks, each with the program that it queries and a script in which that query fails.
fn tasks() -> Vec<(&'static str, Value, &'static str, &'static str)> {
    let rule = json!({"chain": "INPUT", "jump": "DROP", "state": "absent"});
    let firewalld = "[ $1 = --state ] || fail 253";
    let npm = r#"[ $1 = list ] && echo '{"dependencies": {"a": {"version": "1"}}}' && exit
        echo '{"error": {"code": "ECONNREFUSED", "summary": "refused"}}'; fail 1"#;
    vec![
        ("iptables", rule.clone(), "iptables", "fail 4"),
        ("iptables", rule, "iptables", "fail 3"),
        (
            "iptables",
            json!({"chain": "A", "chain_management": true, "state": "absent"}),
            "iptables",
            "fail 4",
        ),
        ("iptables", json!({"flush": true}), "iptables", "fail 4"),
        ("firewalld", json!({"service": "http", "state": "disabled"}), "firewall-cmd", firewalld),
        (
            "firewalld",
            json!({"zone": "a", "permanent": true, "state": "absent"}),
            "firewall-cmd",
            firewalld,
        ),
        ("cron", json!({"name": "a", "state": "absent"}), "crontab", "fail 1"),
        ("supervisorctl", json!({"name": "a", "state": "absent"}), "supervisorctl", "fail 4"),
        ("npm", json!({"name": "a", "global": true, "state": "absent"}), "npm", "fail 1"),
        ("npm", json!({"name": "a", "global": true, "state": "latest"}), "npm", npm),
        (
            "pip",
            json!({"name": "a", "state": "latest"}),
            "pip3",
            "[ $2 = --outdated ] && fail 2; echo a==1",
        ),
        (
            "docker_login",
            json!({"config_path": "/scratch/docker.json", "state": "absent"}),
            "docker-credential-a",
            "fail 1",
        ),
        ("rpm_key", json!({"key": "DEADB33F", "state": "absent"}), "rpm", "fail 1"),
        ("helm_repository", json!({"name": "a", "state": "absent"}), "helm", "fail 1"),
        (
            "pacman",
            json!({"name": "a", "state": "latest"}),
            "pacman",
            r#"case "$*" in *-Qu*) fail 1;; esac; echo a 1-1"#,
        ),
        (
            "pacman",
            json!({"name": "a", "state": "absent"}),
            "pacman",
            "echo 'failed to initialize alpm' >&2; fail 255",
        ),
    ]
}

fn harness_with(program: &str, script: &str) -> ModuleHarness {
    let mut harness = ModuleHarness::new();
    harness.write("docker.json", r#"{"credsStore": "a"}"#);
    let fail = "fail() { echo 'error: Permission denied' >&2; exit $1; }";
    harness.install_program(program, format!("#!/bin/sh\n{fail}\n{script}\n"));
    harness
}

#[test]
fn a_failed_query_fails_the_task() {
    let mut unnoticed = Vec::new();
    for (module, args, program, script) in tasks() {
        for live in [false, true] {
            let definition = crate::registry::find(module).unwrap();
            let mut harness = harness_with(program, script);
            let (arguments, environment) = (harness.arguments(&args), harness.environment.clone());
            // No earlier task has pending changes that could fix the query.
            harness.host.begin_module_run(ModuleRun {
                is_before_any_change: true,
                ..ModuleRun::new(live, environment)
            });
            match (definition.converge)(&arguments, &mut harness.host) {
                Err(ModuleError::Failed(failure))
                    if failure.message.contains("Permission denied") => {}
                result => unnoticed.push(format!("{module} {args}, live: {live}: {result:?}")),
            }
        }
    }
    assert!(unnoticed.is_empty(), "{unnoticed:#?}");
}

#[test]
fn a_plan_continues_if_an_earlier_task_may_fix_the_query() {
    for (module, args, program, script) in tasks() {
        let mut harness = harness_with(program, script);
        plan_with_agent(&mut harness, "shell", json!({"_raw_params": "./set-up"})).unwrap();
        let result = plan_with_agent(&mut harness, module, args.clone());
        assert!(result.is_ok(), "{module} {args}: {result:?}");
    }
}

#[test]
fn npm_replaces_or_removes_a_version_that_the_project_rules_out() {
    let list = r#"echo '{"dependencies": {"a": {"version": "1.0.0", "invalid": "2 from the root project"}}}'; exit 1"#;
    for args in
        [json!({"path": "/scratch"}), json!({"path": "/scratch", "name": "a", "state": "absent"})]
    {
        assert_eq!(plan_with_agent(&mut harness_with("npm", list), "npm", args).unwrap().len(), 1);
    }
}
