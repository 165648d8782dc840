//! Checks that every command in the README works as described.

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use tests::checkout::Checkout;
use tests::program::repository_root;
use tests::readme::{block, commands, engine_arguments};
use tests::sandbox::Sandbox;
use tests::{Hosts, Program, poll_until};

/// Fetches `/status` from the nodes on these query ports.
fn statuses(sandbox: &Sandbox, ports: &[u16]) -> Vec<Value> {
    let ask =
        |port: &u16| sandbox.sh(&format!("curl -sS --max-time 5 http://127.0.0.1:{port}/status"));
    ports.iter().map(|port| serde_json::from_str(&ask(port)).unwrap()).collect()
}

#[test]
fn every_command_is_run_by_a_test() {
    for command in commands() {
        let elsewhere =
            ["tests/run", "tests/bench", "(cd vagrant && vagrant up)", "vagrant/try loom"];
        let known = engine_arguments(&command).is_some_and(|args| {
            args.iter()
                .any(|a| a.starts_with("inventory/") || ["plan.json", "vagrant/"].contains(a))
                || args[0] == "modules"
        });
        // The workspace has several binaries, so `cargo run` needs `--bin`.
        assert!(
            !command.contains("cargo run") || command.contains(" --bin "),
            "`{command}` does not specify a binary"
        );
        assert!(known || elsewhere.contains(&command.as_str()), "no test runs `{command}`");
        if let Some(path) = command
            .split(' ')
            .next()
            .filter(|c| ["tests/", "vagrant/"].iter().any(|directory| c.starts_with(directory)))
        {
            assert!(repository_root().join(path).is_file(), "there is no {path}");
        }
    }
}

#[test]
#[ignore = "needs test hosts"]
fn first_plan_matches_two_real_hosts() {
    let hosts = Hosts::for_test(2, &["nginx-light"]);
    let project = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = project.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    };
    ["hosts.yaml", "site.yaml"]
        .iter()
        .for_each(|name| write(name, &block(&format!("# {name}")).join("\n")));
    for index in 0..2 {
        let connection_vars = serde_json::json!({
            "ansible_connection": if hosts.are_outbound() { "bus" } else { "ssh" },
            "ansible_host": hosts.address(index),
            "ansible_user": "ubuntu",
            "ansible_ssh_private_key_file": hosts.key(),
            "ansible_ssh_common_args": format!("-o UserKnownHostsFile={}", hosts.known_hosts().display()),
        });
        write(
            &format!("host_vars/web-{}.example.org.json", index + 1),
            &connection_vars.to_string(),
        );
    }
    let engine = |command: &str| {
        Program::engine([command, "-i", "hosts.yaml"], project.path(), project.path())
            .run()
            .expect_exit(0)
    };
    engine("apply");
    write("site.yaml", &block("# site.yaml").join("\n").replace("10m", "50m"));
    assert_eq!(engine("plan").out.trim_end(), block("$ engine plan")[1..].join("\n"));
}

/// Returns the variable names in the first column of a playbook README's tables.
fn documented_variables(readme: &str) -> BTreeSet<String> {
    let cells = readme.lines().filter_map(|line| line.strip_prefix("| `")?.split(" |").next());
    let names = cells.flat_map(|cell| cell.split('`').step_by(2));
    names
        .filter(|name| {
            name.contains('_')
                && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
        })
        .map(str::to_owned)
        .collect()
}

#[test]
fn playbooks_document_all_their_variables() {
    for playbook in std::fs::read_dir(repository_root().join("playbooks"))
        .unwrap()
        .flatten()
        .map(|entry| entry.path())
    {
        let Ok(roles) = std::fs::read_dir(playbook.join("roles")) else { continue };
        let defaults = roles
            .flatten()
            .filter_map(|role| std::fs::read(role.path().join("defaults/main.yaml")).ok());
        let variables: BTreeSet<String> = defaults
            .flat_map(|text| {
                serde_yaml::from_slice::<BTreeMap<String, serde_yaml::Value>>(&text)
                    .unwrap()
                    .into_keys()
            })
            .collect();
        let readme = std::fs::read_to_string(playbook.join("README.md")).unwrap();
        assert!(variables.len() > 10, "{}: {variables:?}", playbook.display());
        assert_eq!(documented_variables(&readme), variables, "{}", playbook.display());
    }
}

#[test]
#[ignore = "needs network namespaces, iproute2 and curl"]
fn the_local_cluster_comes_up_stays_and_goes() {
    let (sandbox, checkout) = (Sandbox::new(), Checkout::new());
    let engine = |args: &[&str]| {
        sandbox.unprivileged(Program::engine(args, &checkout.home(), &checkout.root()))
    };
    let all = commands();
    let local: Vec<Vec<&str>> = all
        .iter()
        .filter_map(|c| engine_arguments(c))
        .filter(|args| args.contains(&"inventory/local.yaml") || args[0] == "modules")
        .collect();
    let (last, others) = local.split_last().unwrap();
    let (first, others) = others.split_first().unwrap();
    assert_eq!(first, &["apply", "--yes", "-i", "inventory/local.yaml"]);
    engine(&["plan", "--detailed-exitcode", "-i", "inventory/local.yaml"]).run().expect_exit(2);
    let ending = engine(first).run().expect_exit(0).printed();
    let last_node = "loom-3: 127.0.0.1:26687, version 1.0.0, validator, peers 3, height ";
    assert!(ending.contains(last_node) && ending.contains("mocks"), "{ending}");
    let all_reached =
        |nodes: &Vec<Value>| nodes.iter().all(|node| node["peers"].as_array().unwrap().len() == 3);
    // The playbook waits only until every pair is connected; dialing in both directions takes a
    // moment longer.
    let nodes =
        poll_until(|| Some(statuses(&sandbox, &[9999, 10009, 10019, 10029])).filter(all_reached))
            .expect("a node did not reach all others");
    for node in &nodes {
        assert_eq!(
            (&node["validators"], &node["contract_validators"]),
            (&4.into(), &4.into()),
            "{node}"
        );
        assert_eq!(node["genesis"], nodes[0]["genesis"]);
    }
    engine(first).run().expect_exit(0);
    assert_eq!(statuses(&sandbox, &[9999])[0], nodes[0], "the second apply changed something");
    engine(&["plan", "--detailed-exitcode", "-i", "inventory/local.yaml"]).run().expect_exit(0);
    for args in others {
        engine(args).run().expect_exit(0);
    }

    // The demo ends with these commands, and the README repeats them.
    let printed = |start: &'static str| {
        ending.lines().map(str::trim).filter(move |line| line.starts_with(start))
    };
    let next: Vec<&str> = printed("engine ").collect();
    let shown = block("$ alias engine").join("\n");
    assert!(next.iter().all(|command| shown.contains(command)), "{shown}");
    let run = |index: usize| engine(&engine_arguments(next[index]).unwrap()).run();
    sandbox.sh(printed("kill ").next().unwrap());
    let drift = poll_until(|| Some(run(0)).filter(|drift| drift.code == 2)).expect("no drift");
    assert!(drift.resources("loom-2").concat().contains("running"), "{}", drift.out);
    run(1).expect_exit(0);
    run(0).expect_exit(0);
    let upgraded = run(2).expect_exit(0).printed();
    assert_eq!(upgraded.matches("version 1.1.0, validator").count(), 4, "{upgraded}");
    assert!(
        last.contains(&"loom_state=absent"),
        "the last local command of the README removes the cluster, not {last:?}"
    );
    engine(last).run().expect_exit(0);
    let left = sandbox.sh("ss -Hltn | wc -l");
    assert_eq!(left.trim(), "0", "something still listens");
    assert!(!checkout.home().join(".local/share/loom").exists());
    engine(&[
        "plan",
        "--detailed-exitcode",
        "-i",
        "inventory/local.yaml",
        "-e",
        "loom_state=absent",
    ])
    .run()
    .expect_exit(0);
}
