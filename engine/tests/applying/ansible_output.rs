//! Output when invoked as `ansible-playbook`, under the settings of Ansible's default callback.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;

const SITE: &str = r#"
- hosts: all
  gather_facts: false
  tasks:
    - command: echo hello
      changed_when: item == 2
      when: item != 3
      loop: [1, 2, 3]
    - fail: {msg: no reason}
      ignore_errors: true
    - copy: {content: "a\n", dest: "{{ playbook_dir }}/made"}
      diff: true
    - debug: {var: inventory_hostname}
    - command: "true"
      check_mode: true
    - include_tasks: more.yml
- hosts: all
  gather_facts: false
  strategy: free
  tasks:
    - assert: {that: 1 == 1, quiet: true}
"#;

/// Returns the output and exit code, with anything that varies between runs removed.
fn run(settings: &[(&str, &str)], args: &[&str]) -> String {
    let directory = tempfile::tempdir().unwrap();
    let program = directory.path().join("ansible-playbook");
    std::fs::write(directory.path().join("site.yml"), SITE).unwrap();
    std::fs::write(directory.path().join("more.yml"), "- debug: {msg: more}\n").unwrap();
    let mut command = launcher::isolate(
        launcher::engine_as(&program),
        directory.path(),
        directory.path(),
        directory.path().join(".state"),
    );
    command
        .args(["-i", "localhost,", "-c", "local", "site.yml"])
        .args(args)
        .envs(settings.iter().copied());
    let output = command.output().unwrap();
    let log = std::fs::read_to_string(directory.path().join("log")).unwrap_or_default();
    let log = log
        .lines()
        .map(|line| line.split_once("n=ansible ").map_or(line, |(_, rest)| rest))
        .collect::<Vec<_>>()
        .join("\n");
    let text = |bytes: &[u8]| {
        String::from_utf8_lossy(bytes).replace(&directory.path().display().to_string(), "[folder]")
    };
    let (printed, errors, log) = (text(&output.stdout), text(&output.stderr), text(log.as_bytes()));
    format!("{printed}-- stderr\n{errors}-- log\n{log}\n-- exit {}", output.status.code().unwrap())
}

#[test]
fn output_matches_ansible() {
    insta::assert_snapshot!(run(&[], &[]));
}

#[test]
fn minimal_output_on_request() {
    let less = [
        ("ANSIBLE_DISPLAY_OK_HOSTS", "no"),
        ("ANSIBLE_DISPLAY_SKIPPED_HOSTS", "no"),
        ("ANSIBLE_DISPLAY_FAILED_STDERR", "yes"),
    ];
    insta::assert_snapshot!(run(&less, &[]));
}

#[test]
fn results_in_yaml_with_a_log() {
    let settings = [
        ("ANSIBLE_CALLBACK_RESULT_FORMAT", "yaml"),
        ("ANSIBLE_LOG_PATH", "log"),
        ("ANSIBLE_CHECK_MODE_MARKERS", "1"),
    ];
    insta::assert_snapshot!(run(&settings, &["--check"]));
}

#[test]
fn settings_are_listed_as_by_ansible_config() {
    let directory = tempfile::tempdir().unwrap();
    let program = directory.path().join("ansible-config");
    let text = "[defaults]\nforks = 20\nroles_path = roles:/x\nhost_key_checking = no\n";
    std::fs::write(directory.path().join("ansible.cfg"), text).unwrap();
    let run = |args: &[&str]| {
        let mut command = launcher::engine_as(&program);
        command
            .args(args)
            .current_dir(directory.path())
            .env_clear()
            .env("HOME", directory.path())
            .env("ANSIBLE_TIMEOUT", "33");
        let output = command.output().unwrap();
        let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
            .replace(&directory.path().display().to_string(), "[folder]");
        format!("{printed}exit {}", output.status.code().unwrap())
    };
    insta::assert_snapshot!(run(&["dump", "--only-changed"]), @r"
    CONFIG_FILE() = [folder]/ansible.cfg
    DEFAULT_FORKS([folder]/ansible.cfg) = 20
    DEFAULT_ROLES_PATH([folder]/ansible.cfg) = ['[folder]/roles', '/x']
    DEFAULT_TIMEOUT(env: ANSIBLE_TIMEOUT) = 33
    HOST_KEY_CHECKING([folder]/ansible.cfg) = False

    GALAXY_SERVERS:
    exit 0
    ");
    assert_eq!(run(&["view"]), format!("{text}exit 0"));
    // The output of `init` is a valid configuration that changes no setting.
    std::fs::write(directory.path().join("all.cfg"), run(&["init"]).trim_end_matches("exit 0"))
        .unwrap();
    assert_eq!(run(&["validate", "-c", "all.cfg"]), "exit 0");
    std::fs::write(directory.path().join("wrong.cfg"), "[defaults]\nforkz = 20\n").unwrap();
    assert!(
        run(&["validate", "-c", "wrong.cfg"]).starts_with(
            "[ERROR]: Found unknown configuration setting 'forkz' in section 'defaults'"
        )
    );
}

/// Parses the output as ansible-runner does: it finds the event markers and reads a file for each
/// one.
#[test]
fn events_are_emitted_for_ansible_runner() {
    let directory = tempfile::tempdir().unwrap();
    let program = directory.path().join("ansible-playbook");
    let site = "- hosts: all\n  gather_facts: false\n  tasks:\n    - name: Say\n      debug: {msg: hi}\n    - name: Fail\n      command: 'false'\n\
                      \x20     ignore_errors: true\n      no_log: true\n    - set_stats: {data: {built: 7}}\n";
    std::fs::write(directory.path().join("site.yml"), site).unwrap();
    let mut command = launcher::engine_as(&program);
    command
        .args(["-i", "here,", "-c", "local", "site.yml"])
        .current_dir(directory.path())
        .env_clear()
        .env("HOME", directory.path())
        .env("PATH", std::env::var_os("PATH").unwrap())
        .env("ANSIBLE_STDOUT_CALLBACK", "awx_display")
        .env("AWX_ISOLATED_DATA_DIR", directory.path().join("artifacts"));
    let output = String::from_utf8(command.output().unwrap().stdout).unwrap();
    let markers = regex::Regex::new(r"\x1b\[K((?:[A-Za-z0-9+/=]+\x1b\[\d+D)+)\x1b\[K").unwrap();
    let cursor_back = regex::Regex::new(r"\x1b\[\d+D").unwrap();
    let mut reported = String::new();
    for mark in markers.captures_iter(&output) {
        let data = base64::Engine::decode(
            &base64::engine::general_purpose::STANDARD,
            &*cursor_back.replace_all(&mark[1], ""),
        )
        .unwrap();
        let data: serde_json::Value = serde_json::from_slice(&data).unwrap();
        let Some(uuid) = data["uuid"].as_str() else { continue };
        let event = std::fs::read(
            directory.path().join(format!("artifacts/job_events/{uuid}-partial.json")),
        )
        .unwrap();
        let event: serde_json::Value = serde_json::from_slice(&event).unwrap();
        let data = &event["event_data"];
        let result = if data["res"]["censored"].is_null() {
            &data["res"]["msg"]
        } else {
            &data["res"]["censored"]
        };
        reported += &format!("{} {} {} {}\n", event["event"], data["task"], data["host"], result);
        if event["event"] == "playbook_on_stats" {
            reported += &format!("{} {}\n", data["ok"], data["artifact_data"]);
        }
    }
    insta::assert_snapshot!(reported.replace('"', ""));
    // Without the markers, the output is Ansible's usual output.
    assert!(markers.replace_all(&output, "").starts_with("\nPLAY [all] ***"), "{output:?}");
}

#[test]
fn job_events_have_task_arguments_only_on_request() {
    let directory = tempfile::tempdir().unwrap();
    let site = "- hosts: all\n  gather_facts: false\n  tasks:\n    - uri:\n        \
        {url: 'http://me:canary@127.0.0.1:1/', url_username: visible, url_password: canary, creates: /}\n";
    std::fs::write(directory.path().join("site.yml"), site).unwrap();
    let read_all = |name: &str| -> String {
        let files = std::fs::read_dir(directory.path().join(name)).unwrap();
        files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()).collect()
    };
    for setting in ["false", "true"] {
        let mut command = launcher::engine_as(&directory.path().join("ansible-playbook"));
        command
            .args(["-i", "here,", "-c", "local", "site.yml"])
            .current_dir(directory.path())
            .env("AWX_ISOLATED_DATA_DIR", setting)
            .env("ANSIBLE_STDOUT_CALLBACK", "awx_display")
            .env("ANSIBLE_CALLBACKS_ENABLED", "junit")
            .env("JUNIT_OUTPUT_DIR", "junit")
            .env("ANSIBLE_DISPLAY_ARGS_TO_STDOUT", setting);
        launcher::run(&mut command, 0);
        let events = read_all(&format!("{setting}/job_events"));
        assert!(events.contains("task_args") && !events.contains("canary"), "{events}");
        assert_eq!(events.contains("url_username=visible"), setting == "true", "{events}");
    }
    let junit = read_all("junit");
    assert!(junit.contains("url_username=visible") && !junit.contains("canary"), "{junit}");
}
