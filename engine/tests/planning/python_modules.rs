//! Plans and drift checks run Python modules in check mode, if they support it.

use crate::support::project::Project;

/// A module that writes `value` to the file `path`.
const SETTING_MODULE: &str = r#"#!/usr/bin/python3
import os
from ansible.module_utils.basic import AnsibleModule
module = AnsibleModule(dict(path={}, value={}, token={}), supports_check_mode=True)
path, wanted = module.params["path"], module.params["value"] + "\n"
if not os.path.isdir(os.path.dirname(path) or "."):
    module.fail_json(msg="no such directory")
found = open(path).read() if os.path.exists(path) else ""
if found != wanted and not module.check_mode:
    with open(path, "w") as file:
        file.write(wanted)
module.exit_json(changed=found != wanted, diff=dict(before=found, after=wanted))
"#;

fn project(tasks: &str) -> Project {
    let project = Project::with_tasks(tasks);
    project.write("library/setting.py", SETTING_MODULE);
    project.write("colour", "red\n");
    project.write("size", "big\n");
    project
}

#[test]
fn modules_are_planned_after_other_changes() {
    for (first, is_provisional) in
        [("copy: {dest: motd, content: text}", false), ("command: touch motd", true)]
    {
        let project = project(&format!(
            "
    - {first}
    - setting: {{path: colour, value: green}}
    - {{name: Unchanged, setting: {{path: size, value: big}}}}"
        ));
        let plan = project.run(0, "plan --out plan.json");
        assert!(plan.contains("green") && !plan.contains("Unchanged"), "{plan}");
        let saved = project.lines("plan.json").concat();
        assert_eq!(
            saved.contains(r#""brought_by": "an earlier change""#),
            is_provisional,
            "{saved}"
        );
        assert_eq!(project.lines("colour"), ["red"]);
        project.run(0, "apply plan.json");
        assert_eq!(project.lines("colour"), ["green"]);
    }
}

#[test]
fn a_result_that_an_earlier_change_invalidates_is_not_trusted() {
    for (first, path) in [
        ("copy: {dest: size, content: small}", "size"),
        ("setting: {path: size, value: small}", "size"),
        ("command: mkdir new", "new/size"),
    ] {
        let project =
            project(&format!("\n    - {first}\n    - setting: {{path: {path}, value: big}}"));
        let plan = project.run(0, "plan --out plan.json");
        assert!(plan.contains("! module setting"), "{plan}");
        project.run(0, "apply plan.json");
        assert_eq!(project.lines(path), ["big"]);
    }
}

#[test]
fn a_guess_that_check_mode_cannot_repeat_does_not_refuse_the_apply() {
    for (exists_in_plan, value, code) in [(true, "big", 0), (false, "big", 0), (true, "small", 5)] {
        let project = project(
            "
    - {slurp: {src: size}, register: size}
    - command: sh prepare
    - setting: {path: new/size, value: \"{{ size.content | b64decode | trim }}\"}",
        );
        project.write("prepare", "mkdir -p new");
        let directory = project.path("new");
        if exists_in_plan {
            std::fs::create_dir(&directory).unwrap();
        }
        let plan = project.run(0, "plan --out plan.json");
        assert_eq!(plan.contains("! module setting"), !exists_in_plan, "{plan}");
        if exists_in_plan {
            std::fs::remove_dir(&directory).unwrap();
        } else {
            std::fs::create_dir(&directory).unwrap();
        }
        project.write("size", value);
        project.run(code, "apply plan.json");
        assert_eq!(project.path("new/size").exists(), code == 0);
    }
}

#[test]
fn only_an_observed_answer_of_check_mode_is_a_precondition() {
    for (first, code) in [("command: touch motd", 0), ("copy: {dest: motd, content: text}", 5)] {
        for colour in ["blue", "green"] {
            let project =
                project(&format!("\n    - {first}\n    - setting: {{path: colour, value: green}}"));
            project.run(0, "plan --out plan.json");
            project.write("colour", format!("{colour}\n"));
            project.run(code, "apply plan.json");
            assert_eq!(project.lines("colour"), [if code == 0 { "green" } else { colour }]);
        }
    }
}

#[test]
fn a_guess_is_still_held_to_its_arguments() {
    let project = project(
        "
    - {slurp: {src: size}, register: size}
    - command: touch motd
    - setting: {path: colour, value: \"{{ size.content | b64decode | trim }}\"}",
    );
    project.run(0, "plan --out plan.json");
    project.write("size", "small\n");
    project.run(5, "apply plan.json");
    assert_eq!(project.lines("colour"), ["red"]);
}

#[test]
fn a_change_that_check_mode_misses_is_reported() {
    for option in ["", "--strict"] {
        let project = project(
            "
    - setting: {path: colour, value: green}
    - copy: {dest: later, content: text}",
        );
        let module = SETTING_MODULE.replace(
            "changed=found != wanted",
            "changed=found != wanted and not module.check_mode",
        );
        project.write("library/setting.py", module);
        project.run(0, "plan --out plan.json");
        let apply = project.run(5, format!("apply plan.json {option}").trim_end());
        assert!(apply.contains("although the module's check mode reported no change"), "{apply}");
        assert_eq!(project.path("later").exists(), option.is_empty());
    }
}

#[test]
fn a_module_without_check_mode_is_not_started() {
    let project = Project::with_tasks("\n    - eager: {}");
    project.write(
        "library/eager.py",
        "#!/usr/bin/python3\nfrom ansible.module_utils.basic import AnsibleModule\n\
         open('started', 'w').close()\nAnsibleModule({}).exit_json(changed=True)\n",
    );
    assert!(project.run(0, "plan --out plan.json").contains("! module eager"));
    assert!(!project.path("started").exists());
    project.run(0, "apply plan.json");
    assert!(project.path("started").exists());
}

#[test]
fn a_module_shows_its_item_and_its_arguments_without_secrets() {
    let project = project(
        "
    - setting: {path: size, value: small, pin: canary-1}
    - command: mkdir new
    - setting: {path: 'new/{{ item.file }}', value: green, token: canary-2, pin: '{{ item.p | b64encode }}'}
      loop: [{file: colour, team: web, p: canary-3, more: {password: canary-4}}]
    - {setting: {path: new/private, value: canary-5}, no_log: true}
    - {setting: {path: new/undiffed, value: canary-6}, diff: false}",
    );
    let module = SETTING_MODULE.replace("token={}", "token={}, pin=dict(no_log=True)");
    project.write("library/setting.py", module);
    let plan = project.run(0, "plan --out plan.json");
    for shown in ["path new/colour", "value green", r#""team":"web""#, "value small"] {
        assert!(plan.contains(shown), "{shown}\n{plan}");
    }
    let saved = project.lines("plan.json").concat();
    for hidden in ["canary", "Y2FuYXJ5", "new/private"] {
        assert!(!plan.contains(hidden) && !saved.contains(hidden), "{plan}\n{saved}");
    }
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("new/colour"), ["green"]);
}

#[test]
fn drift_repeats_modules_unless_they_may_have_secrets() {
    let project = project(
        "
    - setting: {path: colour, value: green}
    - {name: With a token, setting: {path: size, value: small, token: hunter2}}",
    );
    project.write("hosts", "localhost ansible_connection=local\n");
    project.run(0, "apply --yes -i hosts site.yaml");
    let clean = project.run(0, "drift -i hosts");
    assert!(clean.contains("Not checked") && clean.contains("With a token"), "{clean}");
    project.write("colour", "blue\n");
    std::fs::remove_dir_all(project.path("library")).unwrap();
    let drift = project.run(2, "drift -i hosts");
    assert!(drift.contains("setting colour") && drift.contains("blue"), "{drift}");
    assert_eq!(project.lines("colour"), ["blue"]);
}

#[test]
fn a_module_whose_check_mode_overlooks_its_missing_file_does_not_fail_the_plan() {
    let project = Project::with_tasks(
        "
    - copy: {dest: earlier, content: a}
    - keyring: {path: '{{ playbook_dir }}/key'}
    - slurp: {src: '{{ playbook_dir }}/key'}
      register: key
    - copy: {dest: out, content: '{{ key.content | b64decode }}'}",
    );
    let module = "from ansible.module_utils.basic import AnsibleModule
module = AnsibleModule({'path': {}}, supports_check_mode=True)
if not module.check_mode:
    open(module.params['path'], 'w').write('made')
module.exit_json(changed=not module.check_mode)
";
    project.write("library/keyring.py", module);
    project.run(0, "plan --out plan.json");
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("out"), ["made"]);
}
