//! Ansible configuration settings that change a playbook's behaviour.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::os::unix::process::CommandExt;
use std::path::Path;

const SITE: &str = r#"
- hosts: all
  gather_facts: false
  tasks:
    - name: Speak
      command: echo c4nary
      changed_when: true
      tags: loud
    - name: Break
      command: "false"
      when: inventory_hostname == "a" and breaks | default(false)
    - name: Go on
      command: echo on
      changed_when: true
"#;

fn site() -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("site.yaml"), SITE).unwrap();
    std::fs::write(
        directory.path().join("hosts"),
        "[all]\na\nb\n[all:vars]\nansible_connection=local\n",
    )
    .unwrap();
    directory
}

/// Runs an apply and returns its output and exit code.
fn apply(directory: &Path, args: &[&str], settings: &[(&str, &str)]) -> (String, Option<i32>) {
    let mut command = launcher::isolated(directory, directory, directory.join("state"));
    command
        .args(["apply", "--yes", "-vv", "-i", "hosts", "site.yaml"])
        .args(args)
        .envs(settings.iter().copied());
    let output = command.output().unwrap();
    let printed = launcher::output_text(&output);
    (printed, output.status.code())
}

#[test]
fn results_are_hidden_if_configured() {
    let directory = site();
    assert!(
        apply(directory.path(), &[], &[]).0.contains("\"stdout\": \"c4nary\""),
        "otherwise the test could not fail"
    );
    let (output, code) = apply(directory.path(), &[], &[("ANSIBLE_NO_LOG", "1")]);
    assert!(code == Some(0) && !output.contains("\"stdout\": \"c4nary\""), "{output}");
}

#[test]
fn tags_come_from_the_configuration_unless_given() {
    let directory = site();
    let ran = |output: &str, name: &str| {
        output.lines().any(|line| line.contains(name) && line.contains("changed"))
    };
    let (output, _) = apply(directory.path(), &[], &[("ANSIBLE_RUN_TAGS", "loud")]);
    assert!(ran(&output, "Speak") && !ran(&output, "Go on"), "{output}");
    let (output, _) = apply(directory.path(), &[], &[("ANSIBLE_SKIP_TAGS", "quiet, loud")]);
    assert!(!ran(&output, "Speak") && ran(&output, "Go on"), "{output}");
    let (output, _) = apply(directory.path(), &["--tags", "all"], &[("ANSIBLE_RUN_TAGS", "loud")]);
    assert!(ran(&output, "Speak") && ran(&output, "Go on"), "{output}");
    std::fs::write(directory.path().join("ansible.cfg"), "[tags]\nskip = loud\n").unwrap();
    assert!(!ran(&apply(directory.path(), &[], &[]).0, "Speak"));
}

#[test]
fn any_error_is_fatal_if_configured() {
    let directory = site();
    let count_continued = |output: &str| {
        output.lines().filter(|line| line.contains("Go on") && line.contains("changed")).count()
    };
    let breaks = ["-e", "breaks=true"];
    let (output, code) = apply(directory.path(), &breaks, &[]);
    assert_eq!((count_continued(&output), code), (1, Some(3)), "{output}");
    let (output, code) = apply(directory.path(), &breaks, &[("ANSIBLE_ANY_ERRORS_FATAL", "1")]);
    assert_eq!((count_continued(&output), code), (0, Some(3)), "{output}");
}

#[test]
fn role_variables_are_private_if_configured() {
    let directory = site();
    for role in ["a", "b", "c"] {
        for (kind, text) in [
            ("defaults", format!("{role}_port: 80\n")),
            ("tasks", "- debug: {msg: in}\n".to_owned()),
        ] {
            std::fs::create_dir_all(directory.path().join(format!("roles/{role}/{kind}"))).unwrap();
            std::fs::write(directory.path().join(format!("roles/{role}/{kind}/main.yml")), text)
                .unwrap();
        }
    }
    let sees = "{{ a_port is defined }} {{ b_port is defined }} {{ c_port is defined }}";
    let tasks = format!(
        "    - import_role: {{name: b}}\n    - import_role: {{name: c, public: true}}\n    - debug: {{msg: 'sees {sees}'}}\n"
    );
    let site = format!("- hosts: a\n  gather_facts: false\n  roles: [a]\n  tasks:\n{tasks}");
    std::fs::write(directory.path().join("site.yaml"), site).unwrap();
    assert!(apply(directory.path(), &[], &[]).0.contains("sees True True True"));
    let (output, code) = apply(directory.path(), &[], &[("ANSIBLE_PRIVATE_ROLE_VARS", "1")]);
    assert!(code == Some(0) && output.contains("sees False False True"), "{output}");
}

#[test]
fn an_installed_ansible_runs_inventory_plugins() {
    use std::os::unix::fs::PermissionsExt;
    let directory = site();
    let path = |name: &str| directory.path().join(name);
    // A fake of ansible-core's Python interpreter, which prints either the package's location or an
    // inventory. The inventory is started with a `-c` script that removes the current directory
    // from the module search path.
    std::fs::create_dir_all(path("ansible/module_utils")).unwrap();
    std::fs::write(path("ansible/module_utils/basic.py"), "").unwrap();
    let inventory = r#"{"web": {"hosts": ["w1"]}, "_meta": {"hostvars": {"w1": {"ansible_connection": "local"}}}}"#;
    let python = format!(
        "#!/bin/sh\ncase $1$3 in\n  -cansible) shift 2; echo \"$@\" > asked; echo '{inventory}' ;;\n  -c) echo {} ;;\nesac\n",
        path("ansible").display()
    );
    for (name, text) in
        [("python3", python), ("ansible-config", format!("#!{}\n", path("python3").display()))]
    {
        std::fs::write(path(name), text).unwrap();
        std::fs::set_permissions(path(name), std::fs::Permissions::from_mode(0o755)).unwrap();
    }
    std::fs::write(path("cloud.yaml"), "plugin: some.cloud.machines\n").unwrap();
    let search = format!("{}:/usr/bin:/bin", directory.path().display());
    let (output, code) = apply(directory.path(), &["-i", "cloud.yaml"], &[("PATH", &search)]);
    assert_eq!(code, Some(0), "{output}");
    assert!(output.lines().any(|line| line.contains("changed") && line.contains("w1")), "{output}");
    assert_eq!(
        std::fs::read_to_string(path("asked")).unwrap(),
        "ansible inventory --export -i cloud.yaml --list\n"
    );
}

#[test]
fn unmatched_patterns_follow_the_configuration() {
    let directory = site();
    let apply_with = |policy: &str| {
        apply(directory.path(), &["-l", "a,nobody"], &[("ANSIBLE_HOST_PATTERN_MISMATCH", policy)])
    };
    let (output, code) = apply_with("warning");
    assert!(code == Some(0) && output.contains("no host or group matches `nobody`"), "{output}");
    let (output, code) = apply_with("ignore");
    assert!(code == Some(0) && !output.contains("nobody"), "{output}");
    let (output, code) = apply_with("error");
    assert!(
        code == Some(1)
            && output.contains("error: no host or group matches `nobody`")
            && !output.contains("c4nary"),
        "{output}"
    );
    // An earlier play may create the group.
    let playbook = "- hosts: all\n  gather_facts: false\n  tasks: [{group_by: {key: made}}]\n\
                    - hosts: made\n  gather_facts: false\n  tasks: [{debug: {msg: it is there}}]\n";
    std::fs::write(directory.path().join("made.yaml"), playbook).unwrap();
    let mut command = launcher::engine();
    command
        .arg0("ansible-playbook")
        .args(["-i", "a,", "-c", "local", "made.yaml"])
        .current_dir(directory.path());
    let output = command
        .env("HOME", directory.path())
        .env("ANSIBLE_HOST_PATTERN_MISMATCH", "error")
        .output()
        .unwrap();
    assert!(
        output.status.success() && String::from_utf8_lossy(&output.stdout).contains("it is there"),
        "{output:?}"
    );
}

#[test]
fn files_beside_inventories_are_left_out_by_name() {
    let directory = site();
    std::fs::create_dir(directory.path().join("inventory")).unwrap();
    for (file, host) in [("one", "a"), ("two.old", "b"), ("three-draft", "c"), ("four.cfg", "d")] {
        std::fs::write(
            directory.path().join("inventory").join(file),
            format!("{host} ansible_connection=local\n"),
        )
        .unwrap();
    }
    let hosts = |settings: &[(&str, &str)]| {
        let mut command = launcher::engine();
        command
            .args(["inventory", "-i", "inventory", "--list"])
            .current_dir(directory.path())
            .env("HOME", directory.path());
        let output = command.envs(settings.iter().copied()).output().unwrap().stdout;
        let output = String::from_utf8_lossy(&output).into_owned();
        ["a", "b", "c", "d"]
            .into_iter()
            .filter(|host| output.contains(&format!("\"{host}\"")))
            .collect::<String>()
    };
    assert_eq!(hosts(&[]), "abc");
    assert_eq!(
        hosts(&[
            ("ANSIBLE_INVENTORY_IGNORE", ".old,~"),
            ("ANSIBLE_INVENTORY_IGNORE_REGEX", "-draft$")
        ]),
        "ad"
    );
}

#[test]
fn inventory_groups_and_scripts_follow_the_configuration() {
    use std::os::unix::fs::PermissionsExt;
    let directory = site();
    let script = directory.path().join("script");
    std::fs::write(&script, "#!/bin/sh\necho '{\"eu-west\": {\"hosts\": [\"h\"]}}'\n").unwrap();
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755)).unwrap();
    let list = |setting: (&str, &str)| {
        let mut command = launcher::engine();
        command
            .args(["inventory", "-i", "script", "--list"])
            .current_dir(directory.path())
            .env("HOME", directory.path());
        let output = command.envs([setting]).output().unwrap();
        launcher::output_text(&output)
    };
    assert!(list(("X", "")).contains("\"eu-west\""));
    assert!(list(("ANSIBLE_TRANSFORM_INVALID_GROUP_CHARS", "silently")).contains("\"eu_west\""));
    assert!(list(("ANSIBLE_INVENTORY_ENABLED", "script,yaml")).contains("\"eu-west\""));
    let refused = list(("ANSIBLE_INVENTORY_ENABLED", "yaml"));
    assert!(refused.contains("`enable_plugins` does not list `script`"), "{refused}");
}

#[test]
fn ineffective_settings_are_reported_on_errors() {
    let directory = site();
    let warns_about = |setting: (&str, &str)| {
        apply(directory.path(), &[], &[setting]).0.contains("has no effect here")
    };
    assert!(warns_about(("ANSIBLE_JINJA2_EXTENSIONS", "jinja2.ext.debug")));
    assert!(!warns_about(("ANSIBLE_JINJA2_EXTENSIONS", "jinja2.ext.do,jinja2.ext.loopcontrols")));
    assert!(!warns_about(("ANSIBLE_ERROR_ON_UNDEFINED_VARS", "True")));
    assert!(warns_about(("ANSIBLE_CACHE_PLUGIN", "community.general.redis")));
    assert!(!warns_about(("ANSIBLE_CACHE_PLUGIN", "memory")));
    assert!(!warns_about(("ANSIBLE_VARS_PLUGINS", "plugins/vars")));
}

#[test]
fn facts_are_gathered_by_configured_modules() {
    let directory = site();
    let module = "#!/bin/sh\necho '{\"changed\": false, \"ansible_facts\": {\"own\": \"mine\"}}'\n";
    std::fs::create_dir(directory.path().join("library")).unwrap();
    std::fs::write(directory.path().join("library/own_facts"), module).unwrap();
    let playbook = "- hosts: all\n  gather_facts: true\n  tasks: [{debug: {msg: \"{{ own }} {{ ansible_facts.system is defined }}\"}}]\n";
    std::fs::write(directory.path().join("site.yaml"), playbook).unwrap();
    let (output, _) = apply(directory.path(), &[], &[("ANSIBLE_FACTS_MODULES", "own_facts")]);
    assert!(output.contains("mine False"), "{output}");
    let (output, _) =
        apply(directory.path(), &[], &[("ANSIBLE_FACTS_MODULES", "smart, own_facts")]);
    assert!(output.contains("mine True"), "{output}");
}

#[test]
fn local_facts_keep_their_prefix_and_are_always_a_variable() {
    let directory = site();
    std::fs::write(directory.path().join("app.fact"), r#"{"size": 3}"#).unwrap();
    let playbook = r#"
- hosts: a
  gather_facts: false
  tasks:
    - debug: {msg: "before {{ ansible_local | default('none') }}"}
    - setup: {fact_path: "{{ playbook_dir }}", filter: ansible_local}
    - debug: {msg: "{{ ansible_local.app.size }} {{ hostvars.a.ansible_local.app.size }} {{ ansible_facts }}"}
"#;
    std::fs::write(directory.path().join("site.yaml"), playbook).unwrap();
    for (injects, before) in [("true", "before none"), ("false", "before {}")] {
        let (output, _) = apply(directory.path(), &[], &[("ANSIBLE_INJECT_FACT_VARS", injects)]);
        assert!(output.contains(before), "{output}");
        assert!(output.contains("3 3 {'ansible_local': {'app': {'size': 3}}}"), "{output}");
    }
}

#[test]
fn the_config_lookup_knows_the_old_name_of_the_collections_path() {
    let directory = site();
    let playbook = "- hosts: a\n  gather_facts: false\n  tasks: [debug: {msg: \"in {{ lookup('config', 'COLLECTIONS_PATHS') }}\"}]\n";
    std::fs::write(directory.path().join("site.yaml"), playbook).unwrap();
    std::fs::write(directory.path().join("ansible.cfg"), "[defaults]\ncollections_paths = /ini\n")
        .unwrap();
    let (old, new) = (("ANSIBLE_COLLECTIONS_PATHS", "/old"), ("ANSIBLE_COLLECTIONS_PATH", "/new"));
    for (environment, expected) in [(&[][..], "/ini"), (&[old], "/old"), (&[old, new], "/new")] {
        let (output, _) = apply(directory.path(), &[], environment);
        assert!(output.contains(&format!("in ['{expected}']")), "{output}");
    }
}

#[test]
fn variables_show_the_login_user() {
    let directory = site();
    let shown = "{{ ansible_user | default('nobody') }} by {{ ansible_ssh_private_key_file | default('no key') }}";
    let playbook =
        format!("- hosts: a\n  gather_facts: false\n  tasks: [{{debug: {{msg: \"{shown}\"}}}}]\n");
    std::fs::write(directory.path().join("site.yaml"), playbook).unwrap();
    assert!(apply(directory.path(), &[], &[]).0.contains("nobody by no key"));
    let (output, _) = apply(directory.path(), &["-u", "joe", "--private-key", "/srv/key"], &[]);
    assert!(output.contains("joe by /srv/key"), "{output}");
    assert!(
        apply(directory.path(), &[], &[("ANSIBLE_REMOTE_USER", "ann")]).0.contains("ann by no key")
    );
}
