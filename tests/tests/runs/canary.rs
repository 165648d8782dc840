//! Passes canary secrets to every string argument of every module. No secret may appear in any
//! output, nor in a process's command line or a log unless the argument is inherently public, such
//! as a name.

use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use tests::hosts::CAROLS_PASSWORD;
use tests::program::binary_path;
use tests::{Hosts, Program};

/// The prefix of every secret.
const CANARY_PREFIX: &str = "c4nary";

/// Programs that modules call but the hosts lack. Each is replaced with a stub that succeeds
/// silently.
const STUBBED_PROGRAMS: &str = "docker podman helm kubectl virsh gluster mysql psql npm pip3 gem composer supervisorctl semanage svn rpm dnf zypper \
    apk pacman locale-gen parted vgs lvs pvs mkfs.ext4 a2enmod udevadm nmcli ovs-vsctl rabbitmqctl rabbitmq-plugins mongosh";

/// Modules to skip: those that control the run and take no plain strings, and those that would take
/// the host down.
const SKIPPED_MODULES: [&str; 5] = ["import_", "include", "meta", "assert", "reboot"];

/// Arguments that may appear in command lines and logs, grouped by reason. Each is
/// `MODULE.ARGUMENT`, with `*` as a wildcard.
const PUBLIC_ARGUMENTS: [(&str, &str); 4] = [
    (
        "identifies or locates a resource",
        "*.name *.path *.dest *.file *.fstab *.own_copy *.prefix *.suffix *.sysctl_file *.config *.divert *.holder *.node *.nodes *.vhost \
         *.repo *.repo_url *.repo_name *.repository *.registry *.gem_source *.release_name *.release_namespace *.context *.cli_context *.host \
         *.login_host *.login_db *.replica_set *.uri *.server_url *.ca_cert *.kubeconfig *.revision *.version *.names *.tag *.cron_file *.question *.source *.domain *.store *.installroot deploy_helper.*_path \
         getent.*",
    ),
    (
        "identifies a user; passwords are passed separately",
        "*.username *.repo_username user.comment user.home user.shell user.umask",
    ),
    (
        "a program or its arguments",
        "*.executable *.binary_path *.supervisorctl_path *.bindir *.command *.cmd *.cmd_args *.build_flags *.extra_args *.extra_args_precommand \
         *.update_cache_extra_args *.connection_options *.log_level pip.umask git.umask",
    ),
    (
        "readable by every user on the host",
        "iptables.* nmcli.* gluster_volume.* openvswitch_* rabbitmq_policy.* sysctl.value modprobe.params mount.opts \
         mount.src",
    ),
];

/// The commands to run on each host, in order.
const COMMANDS: [&str; 10] = [
    "engine plan $with -vvv --out plan.json",
    "engine show plan.json",
    "engine show plan.json --format json",
    "engine show plan.json --format markdown",
    "engine show plan.json --format html",
    "engine show plan.json --format junit",
    "ansible-playbook $with -vvvv --check --diff",
    "strace -f --seccomp-bpf -qq -s 100000 -e trace=execve,execveat -o trace engine apply $with --yes -vvv --diff --report done.html",
    "engine drift $way",
    "engine history $way",
];

/// The paths where programs leave logs, state and reports.
const SEARCHED_PATHS: &str =
    "/var/lib/engine /var/log /run /tmp /var/tmp /root/.cache plan.json done.html";

#[test]
#[ignore = "needs test hosts"]
fn secrets_are_never_shown() {
    // Split the modules between two hosts to halve the run time.
    let count = 2;
    let hosts = Hosts::for_test(count, &["strace", "git"]);
    let home = tempfile::tempdir().unwrap();
    let known = Program::engine(["modules", "--format", "json"], home.path(), home.path())
        .run()
        .expect_exit(0)
        .out;
    let known: Vec<Value> = serde_json::from_str(&known).unwrap();
    let mut known: Vec<&Value> = known
        .iter()
        .filter(|m| {
            !SKIPPED_MODULES.iter().any(|name| m["name"].as_str().unwrap().starts_with(name))
        })
        .collect();
    // Run these modules last, because they make the rest of a plan less certain.
    known.sort_by_key(|module| {
        matches!(module["name"].as_str(), Some("command" | "shell" | "script" | "raw" | "expect"))
    });
    thread::scope(|scope| {
        let spawn_check = |index: usize| {
            let (hosts, some) =
                (&hosts, known.iter().skip(index).step_by(count).copied().collect::<Vec<_>>());
            scope.spawn(move || assert_no_leaks(hosts, index, &some))
        };
        (0..count)
            .map(spawn_check)
            .collect::<Vec<_>>()
            .into_iter()
            .for_each(|some| some.join().unwrap());
    });
}

/// The ways in which a value reaches a playbook without a vault.
const OUTSIDE_SOURCES: [&str; 5] = [
    "from_option",
    "from_options_file",
    "lookup('file', 'local/text')",
    "lookup('pipe', 'cat local/output')",
    "lookup('env', 'FROM_ENVIRONMENT')",
];

#[test]
#[ignore = "needs test hosts"]
fn secrets_without_a_vault_are_not_published_and_can_be_deleted() {
    let hosts = Hosts::for_test(1, &["git", "cron"]);
    std::fs::copy(binary_path("engine"), hosts.root(0).join("usr/local/bin/engine")).unwrap();
    let run = |script: &str| {
        let output =
            hosts.run(0, &format!("set -e; mkdir -p /srv/case; cd /srv/case; {script}")).unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert!(output.status.success(), "{script}: {text}");
        text
    };
    // The host builds the values, so that no script or program on its disk has them.
    let set_values = "c=$(printf '%s-' 0ut s1de); export FROM_ENVIRONMENT=${c}environment; \
        with=\"-e from_option=${c}option -e @local/vars.yaml\"";
    let mut writes = vec![json!({"file": {"path": "/srv/app", "state": "directory"}})];
    for (index, source) in OUTSIDE_SOURCES.iter().enumerate() {
        let text = format!("value = {{{{ {source} }}}}");
        let path = |module: &str| format!("/srv/app/{module}{index}");
        let line = |path| json!({"path": path, "line": text, "create": true, "mode": "0600"});
        writes.extend([
            json!({"copy": {"dest": path("copy"), "content": text, "mode": "0600"}}),
            json!({"lineinfile": line(path("line"))}),
            json!({"lineinfile": line(path("job")), "async": 60, "poll": 0.2}),
            json!({"blockinfile": {"path": path("block"), "block": text, "create": true, "mode": "0640"}}),
            json!({"ini_file": {"path": path("ini"), "section": "a", "option": "b", "value": text, "mode": "0600"}}),
            // Cron logs each job that it runs.
            json!({"cron": {"name": format!("job{index}"), "job": text, "special_time": "reboot"}}),
        ]);
    }
    writes.push(json!({"copy": {"src": "local/text", "dest": "/srv/app/source", "mode": "0600"}}));
    let edit = json!({"lineinfile": {"path": "/srv/app/line0", "line": "port = 1"}});
    let mut deletions = vec![json!({"file": {"path": "/srv/app", "state": "absent"}})];
    deletions.extend(
        (0..OUTSIDE_SOURCES.len())
            .map(|index| json!({"cron": {"name": format!("job{index}"), "state": "absent"}})),
    );
    run("mkdir local; echo local/ >.gitignore");
    for (name, tasks) in [("write", writes), ("edit", vec![edit]), ("delete", deletions)] {
        let play = json!([{"hosts": "localhost", "gather_facts": false, "tasks": tasks}]);
        std::fs::write(hosts.root(0).join(format!("srv/case/{name}.json")), play.to_string())
            .unwrap();
    }

    let published = run(&format!(
        "{set_values}; git init -q; git add .; \
         echo ${{c}}text >local/text; echo ${{c}}output >local/output; echo \"from_options_file: ${{c}}file\" >local/vars.yaml; \
         engine plan write.json $with --out plan.json --format markdown; cat plan.json; \
         for format in html json junit; do engine plan write.json $with --format $format; done; \
         engine apply plan.json $with --report done.html >/dev/null 2>&1; cat done.html"
    ));
    assert!(published.contains("/srv/app/line0") && !published.contains("0ut-s1de"), "{published}");

    let search = "grep -rlaF \"$(printf '%s-' 0ut s1de)\" /etc /home /opt /root /run /srv /tmp /usr/local /var /dev/shm 2>/dev/null || true";
    assert!(run(search).contains("/srv/app/job0"));
    run("rm -r local; engine apply --yes edit.json; engine apply --yes delete.json");
    assert_eq!(run(search), "");
}

/// Passes secrets to modules on one host and searches for leaks.
fn assert_no_leaks(hosts: &Hosts, index: usize, modules: &[&Value]) {
    let root = hosts.root(index);
    std::fs::create_dir_all(root.join("srv/case/group_vars/all")).unwrap();
    let write = |name: &str, text: Value| {
        std::fs::write(root.join("srv/case").join(name), format!("{text:#}\n")).unwrap()
    };
    let (mut hidden, mut plain, mut argument_by_canary) = (Map::new(), Map::new(), BTreeMap::new());
    let mut tasks: Vec<Value> = modules
        .iter()
        .flat_map(|module| canary_tasks(module, &mut hidden, &mut plain, &mut argument_by_canary))
        .collect();
    tasks
        .push(json!({"git": {"repo": "http://me:{{ door }}@127.0.0.1:9/app", "dest": "/srv/app"}}));
    // The history records the hostname, so reset it to a value that is not secret.
    tasks.push(json!({"hostname": {"name": "here"}}));
    hidden.insert("door".into(), CAROLS_PASSWORD.into());
    write("group_vars/all/hidden.json", hidden.into());
    write("group_vars/all/plain.json", plain.into());
    // Login passwords, like those in URLs, must not leak either.
    let login_play = json!({"hosts": "there", "gather_facts": false, "become": true, "tasks": [{"command": "id -u"}]});
    write(
        "site.json",
        json!([login_play, {"hosts": "here", "gather_facts": false, "ignore_errors": true, "tasks": tasks}]),
    );
    let login = json!({"ansible_host": "127.0.0.1", "ansible_user": "carol", "ansible_password": "{{ door }}",
        "ansible_become_password": "{{ door }}", "ansible_host_key_checking": false});
    write(
        "hosts.json",
        json!({"all": {"hosts": {"here": {"ansible_connection": "local"}, "there": login}}}),
    );
    std::fs::copy(binary_path("engine"), root.join("usr/local/bin/engine")).unwrap();
    let run = |line: &str| {
        let set_options = "export ENGINE_TEST_WEAK_FINGERPRINTS=1; \
            way='-i hosts.json --vault-password-file hosts.json'; with=\"$way site.json\"";
        let output = hosts.run(index, &format!("cd /srv/case; {set_options}; {line}")).unwrap();
        String::from_utf8_lossy(&output.stdout).into_owned()
            + &String::from_utf8_lossy(&output.stderr)
    };
    run(&format!(
        "cd /usr/local/bin; ln -s engine ansible-playbook; for name in {STUBBED_PROGRAMS}; do \
         command -v $name || {{ echo '#!/bin/sh' >$name; chmod +x $name; }}; done"
    ));
    run("engine vault encrypt --vault-password-file hosts.json group_vars/all/hidden.json");

    let mut output_leaks = Vec::new();
    for line in COMMANDS {
        let printed = run(line);
        let found = printed.lines().filter(|line| {
            !leaked_arguments(line, &argument_by_canary).is_empty()
                || line.contains(CAROLS_PASSWORD)
        });
        output_leaks.extend(found.map(|found| {
            format!(
                "{line}: {} {}",
                leaked_arguments(found, &argument_by_canary).join(" "),
                &found[..found.len().min(200)]
            )
        }));
    }
    assert_eq!(output_leaks, Vec::<String>::new());
    let traces_and_logs = run(&format!(
        "cat trace; journalctl; grep -rhiaE '{CANARY_PREFIX}|{CAROLS_PASSWORD}' {SEARCHED_PATHS}"
    ));
    assert!(
        traces_and_logs.matches("execve(").count() > 100
            && !traces_and_logs.contains(CAROLS_PASSWORD)
    );
    let is_public = |what: &str| {
        PUBLIC_ARGUMENTS
            .iter()
            .flat_map(|(_, names)| names.split(' '))
            .any(|name| matches_pattern(name, what))
    };
    let leaks: BTreeSet<&str> = traces_and_logs
        .lines()
        .flat_map(|line| leaked_arguments(line, &argument_by_canary))
        .filter(|what| !is_public(what))
        .collect();
    assert_eq!(leaks, BTreeSet::new(), "in command lines, files or logs");
}

/// Returns the arguments whose secrets occur in `text`.
fn leaked_arguments<'a>(
    text: &str,
    argument_by_canary: &'a BTreeMap<String, String>,
) -> Vec<&'a str> {
    let text = text.to_lowercase();
    let words = text
        .match_indices(CANARY_PREFIX)
        .filter_map(|(at, _)| text.get(at..at + CANARY_PREFIX.len() + 16));
    words.filter_map(|word| argument_by_canary.get(word)).map(String::as_str).collect()
}

/// Whether a pattern such as `*.name` matches an argument.
fn matches_pattern(pattern: &str, argument: &str) -> bool {
    match pattern.split_once('*') {
        Some((start, end)) => argument.starts_with(start) && argument.ends_with(end),
        None => pattern == argument,
    }
}

/// Builds a task for each string argument of a module: the module's example, with a secret in that
/// argument. Passwords are secret by themselves; other values are secret because they are encrypted
/// or because the task has `no_log`.
fn canary_tasks(
    module: &Value,
    hidden: &mut Map<String, Value>,
    plain: &mut Map<String, Value>,
    argument_by_canary: &mut BTreeMap<String, String>,
) -> Vec<Value> {
    let name = module["name"].as_str().unwrap();
    let example = module["examples"].get(0).cloned().unwrap_or_else(|| json!({}));
    let takes_text = |argument: &&Value| {
        let is_other =
            matches!(argument["type"].as_str(), Some("boolean" | "integer" | "number" | "mode"));
        !is_other && argument["choices"].as_array().is_none_or(Vec::is_empty)
    };
    let mut tasks = Vec::new();
    for (number, argument) in
        module["arguments"].as_array().into_iter().flatten().filter(takes_text).enumerate()
    {
        let (kind, argument) =
            (argument["type"].as_str().unwrap_or_default(), argument["name"].as_str().unwrap());
        let is_password = kind == "string" && argument.contains("password");
        let is_name = kind == "path" || ["path", "dest", "name"].contains(&argument);
        // Other tasks can discover a file's owner by inspecting the file.
        let is_discoverable = is_name || ["owner", "group"].contains(&argument);
        let (secrets, list) = if is_password || !is_discoverable && number % 2 == 1 {
            (&mut *plain, "plain")
        } else {
            (&mut *hidden, "hidden")
        };
        let key = format!("{list}_{name}__{argument}");
        let value = json!(format!("{{{{ {key} }}}}"));
        // Use paths outside the test's directory, where messages would mention files with these
        // names.
        let path_prefix = if is_name && argument != "name" { "/srv/" } else { "" };
        // Make the secrets dissimilar, so that no "did you mean" hint suggests another one.
        let digits: String =
            Sha256::digest(&key).iter().take(8).map(|byte| format!("{byte:02x}")).collect();
        secrets.insert(key, format!("{path_prefix}{CANARY_PREFIX}{digits}").into());
        argument_by_canary.insert(format!("{CANARY_PREFIX}{digits}"), format!("{name}.{argument}"));
        let value = match kind {
            "dictionary" => json!({"key": value}),
            "list of dictionary" => json!([{"key": value}]),
            _ => value,
        };
        let mut args = example.clone();
        args[argument] = value;
        // Keys of the usual size take seconds to generate and make no difference to this test.
        if name.starts_with("openssl")
            && module["arguments"]
                .as_array()
                .into_iter()
                .flatten()
                .any(|other| other["name"] == "size")
        {
            args["size"] = json!(1024);
        }
        tasks.push(json!({"name": format!("{name} {argument}"), name: args, "timeout": 5, "no_log": list == "plain" && !is_password}));
    }
    // Run `no_log` tasks last: `no_log` hides a task, but not what later tasks see of its effects.
    tasks.sort_by_key(|task| task["no_log"] == true);
    tasks
}
