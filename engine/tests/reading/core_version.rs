//! The setting `ansible_core_version`. The expected values are those of ansible-core 2.18.

use crate::support::launcher;
use crate::support::project::Project;
use serde_json::{Value, json};
use std::process::Command;

const SETTING: &str = "ENGINE_ANSIBLE_CORE_VERSION";
const OLD: &[(&str, &str)] = &[(SETTING, "2.18")];
const OLD_NATIVE: &[(&str, &str)] = &[(SETTING, "2.18"), ("ANSIBLE_JINJA2_NATIVE", "true")];
const APPLY: &str = "apply --yes site.yaml";

const VARIABLES: &str = r#"
  vars:
    port: 80
    unset: null
    names: [a, b]
    entry: {size: 1, note: null}
    same_port: "{{ port }}"
    listed: "[{% for name in names %}'{{ name }}', {% endfor %}]"
    encoded: "{{ names | to_json }}"
    nothing: "{% if false %}x{% endif %}"
    flag: "{% if false %}True{% else %}False{% endif %}"
    operator: "=="
    variable: port
    key: size
    comparison: port == 81
    word: "false"
"#;

fn project(tasks: &[Value]) -> Project {
    let tasks: String = tasks.iter().map(|task| format!("\n    - {task}")).collect();
    Project::with_tasks(&format!("{tasks}{VARIABLES}"))
}

fn append(line: &str) -> Value {
    json!({"path": "./out", "create": true, "line": line})
}

fn assert_values(environment: &[(&str, &str)], cases: &[(&str, Value)]) {
    let templates: Vec<&str> = cases.iter().map(|(template, _)| *template).collect();
    let task = json!({"lineinfile": append("{{ found | to_json }}"), "vars": {"found": templates}});
    let project = project(&[task]);
    project.run_with(0, APPLY, environment);
    let found: Vec<Value> = serde_json::from_str(&project.lines("out")[0]).unwrap();
    assert_eq!(found.len(), cases.len());
    for ((template, expected), found) in cases.iter().zip(&found) {
        assert_eq!(found, expected, "{template}");
    }
}

#[test]
fn output_is_text_unless_it_looks_like_a_collection_or_boolean() {
    assert_values(
        OLD,
        &[
            ("{{ ansible_version.full }}", json!("2.18.19")),
            ("{{ port }}", json!(80)),
            ("{{ same_port }}", json!("80")),
            ("{{ port + 1 }}", json!("81")),
            ("{{ unset }}", json!(null)),
            ("{{ entry.note }}", json!("")),
            ("{{ nothing }}", json!("")),
            ("{{ flag }}", json!(false)),
            ("{{ listed[1] }}", json!("b")),
            ("{'a': {{ port }}, \"b\": [true, null]}", json!({"a": 80, "b": [true, null]})),
            (" {{ names }}", json!(" ['a', 'b']")),
            ("[{{ key }}]", json!("[size]")),
            ("{{ encoded }}", json!("[\"a\", \"b\"]")),
            ("{{ encoded | trim }}", json!(["a", "b"])),
            ("x{{ [(1, 2)] }}", json!("x[(1, 2)]")),
            ("{% macro m(x) %}{{ x }}{% endmacro %}{{ [m(1), m([1])] }}", json!(["1", [1]])),
            ("{{ entry.missing.deeper is none }}", json!(false)),
            ("{{ [entry] | selectattr('missing', 'string') }}", json!([])),
        ],
    );
}

#[test]
fn native_mode_parses_any_literal_but_a_string() {
    assert_values(
        OLD_NATIVE,
        &[
            ("{{ port + 1 }}", json!(81)),
            ("{{ '1.10' }}", json!(1.1)),
            ("{{ '0644' }}", json!("0644")),
            ("{{ port | string }}", json!("80")),
            ("'{{ key }}'", json!("'size'")),
            ("{{ nothing }}", json!(null)),
            ("a{{ unset }}", json!("aNone")),
            ("[{{ port }}, true]", json!("[80, true]")),
        ],
    );
}

#[test]
fn newer_versions_ignore_native_mode() {
    assert_values(
        &[(SETTING, "2.19.3"), ("ANSIBLE_JINJA2_NATIVE", "true")],
        &[("{{ ansible_version.revision }}", json!(3)), ("{{ '1.10' }}", json!("1.10"))],
    );
}

#[test]
fn conditions_are_rendered_and_need_not_be_booleans() {
    let cases = [
        (json!("port"), true),
        (json!(0), false),
        (json!("word"), true),
        (json!("{{ word }}"), false),
        (json!("{{ nothing }}"), false),
        (json!("not {{ comparison }}"), true),
        (json!("port {{ operator }} 80"), true),
        (json!("{{ variable }}_x is defined"), false),
        (json!("entry.{{ key }} == 1"), true),
        (json!("'{{ entry['size'] }}' == '1'"), true),
        (json!("'a' in {{ names }}"), true),
        (json!("{% if port %}port == 81{% endif %}"), false),
    ];
    let task = |(index, (when, _)): (usize, &(Value, bool))| json!({"lineinfile": append(&index.to_string()), "when": when});
    let project = project(&cases.iter().enumerate().map(task).collect::<Vec<_>>());
    project.run_with(0, APPLY, OLD);
    for (index, (when, runs)) in cases.iter().enumerate() {
        assert_eq!(project.lines("out").contains(&index.to_string()), *runs, "{when}");
    }
    assert!(project.run_with(0, "check site.yaml", OLD).contains("nothing wrong"));
}

#[test]
fn facts_and_loops_follow_the_old_rules() {
    let project = project(&[
        json!({"set_fact": {"enabled": "No", "text": "{{ names | to_json }}"}}),
        json!({"lineinfile": append("{{ enabled | type_debug }}")}),
        json!({"lineinfile": append("{{ item | type_debug }}"), "loop": ["{{ text }}"]}),
        json!({"lineinfile": append("{{ item }}"), "with_items": "{{ listed }}"}),
        json!({"file": {"path": "./out", "mode": "{{ item.mode }}"}, "loop": [{"mode": "{{ omit }}"}]}),
    ]);
    let output = project.run_with(0, APPLY, OLD);
    assert_eq!(project.lines("out"), ["bool", "str", "a", "b"]);
    assert!(!output.contains("2.19"), "{output}");
}

#[test]
fn python_filters_may_check_for_undefined_values() {
    let filters = "from jinja2.runtime import StrictUndefined
class FilterModule:
    def filters(self):
        return {
            'pin': lambda name, version: name if isinstance(version, StrictUndefined) else name + '=' + version,
            'lacks_size': lambda entry: isinstance(entry['size'], StrictUndefined),
            'text': lambda value: '%s' % value,
        }
";
    let run = |code, environment, template: &str| {
        let project = project(&[json!({"debug": {"msg": template}})]);
        project.write("filter_plugins/own.py", filters);
        project.run_with(code, APPLY, environment)
    };
    let checks = "<{{ 'a' | pin(missing) }} {{ 'b' | pin(version=missing.deeper) }} {{ 'c' | pin('1') }} {{ missing | lacks_size }}>";
    assert!(run(0, OLD, checks).contains("<a b c=1 True>"));
    for (environment, template) in [(OLD, "{{ missing | text }}"), (&[], checks)] {
        let output = run(3, environment, template);
        assert!(output.contains("`missing` is undefined"), "{output}");
    }
}

#[test]
fn output_of_a_command_never_becomes_code() {
    let code = "lookup('pipe', 'touch ran')";
    for (printed, task, exit_code) in [
        (code.to_owned(), json!({"debug": {}, "when": "{{ out.stdout }}"}), 3),
        (code.to_owned(), json!({"debug": {}, "when": "true and {{ out.stdout }}"}), 3),
        (code.to_owned(), json!({"debug": {}, "when": "{% if 1 %}{{ out.stdout }}{% endif %}"}), 3),
        (format!("' ~ {code} ~ '"), json!({"debug": {}, "when": "'{{ out.stdout }}' == ''"}), 0),
        (format!("[{code}]"), json!({"debug": {"msg": "{{ out.stdout }}"}}), 0),
        (
            format!("[\"{{{{ {code} }}}}\"]"),
            json!({"debug": {"msg": "{{ item }}"}, "loop": "{{ out.stdout }}"}),
            0,
        ),
    ] {
        let project =
            project(&[json!({"command": "cat printed", "register": "out"}), task.clone()]);
        project.write("printed", printed);
        project.run_with(exit_code, APPLY, OLD);
        assert!(!project.path("ran").exists(), "{task}");
    }
}

#[test]
fn a_converted_secret_stays_secret() {
    let project = project(&[
        json!({"debug": {"msg": "{{ login.password }}"}, "vars": {"login": "{'password': '{{ token }}'}"}}),
        json!({"copy": {"dest": "./out", "content": "['{{ token }}']"}}),
    ]);
    let options = "site.yaml -e token=correct-horse --sensitive token";
    let output = project.run_with(0, &format!("plan {options} --out plan.json"), OLD)
        + &project.run_with(0, "apply plan.json -e token=correct-horse", OLD)
        + &project.lines("plan.json").concat();
    assert!(!output.contains("correct-horse"), "{output}");
    assert_eq!(project.lines("out"), ["[\"correct-horse\"]"]);
}

#[test]
fn a_saved_plan_keeps_its_rules() {
    let project = project(&[
        json!({"command": "echo 1", "register": "out"}),
        json!({"copy": {"dest": "./out", "content": "['a', {{ out.stdout }}]"}}),
    ]);
    project.run_with(0, "plan site.yaml --out plan.json", OLD);
    for other in [&[][..], &[(SETTING, "2.16")], OLD_NATIVE] {
        let output = project.run_with(5, "apply plan.json", other);
        assert!(output.contains("was made for ansible-core 2.18.19,"), "{output}");
    }
    project.run_with(0, "apply plan.json", OLD);
    assert_eq!(project.lines("out"), ["[\"a\", 1]"]);
}

#[test]
fn errors_that_the_setting_avoids_suggest_it() {
    for task in [
        json!({"debug": {}, "when": "port"}),
        json!({"debug": {}, "when": "entry.{{ key }} == 1"}),
        json!({"debug": {"msg": "{{ nothing | length }}"}}),
        json!({"debug": {}, "with_items": "{{ listed }}"}),
        json!({"assert": {"that": "ansible_version.full is version('2.19', '<')"}}),
        json!({"fail": {}, "when": "ansible_version.minor > 18"}),
    ] {
        let project = project(std::slice::from_ref(&task));
        let (_, output) = project.try_run(APPLY, &[]);
        assert!(output.contains("`ansible_core_version`"), "{task}\n{output}");
        project.write("ansible.cfg", "[engine]\nansible_core_version = 2.18\n");
        assert!(!project.run(0, APPLY).contains("`ansible_core_version`"), "{task}");
    }
}

#[test]
fn an_unsupported_version_is_an_error() {
    let project = project(&[json!({"lineinfile": append("x")})]);
    for command in [APPLY, "check site.yaml"] {
        let output = project.run_with(1, command, &[(SETTING, "2.9")]);
        assert!(output.contains("cannot be `2.9`"), "{output}");
    }
    assert!(!project.path("out").exists());
}

#[test]
fn ansible_playbook_prints_the_version() {
    let project = Project::new(&[("ansible.cfg", "[engine]\nansible_core_version = 2.16.3\n")]);
    let mut command = launcher::engine_as(&project.path("ansible-playbook"));
    let output = launcher::run(command.arg("--version").current_dir(project.path("")), 0);
    assert_eq!(output.lines().next(), Some("ansible-playbook [core 2.16.3] engine"));
}

#[test]
fn install_replaces_the_library_of_another_version() {
    let lock = "version: 1\npython:\n- name: ansible-core\n  version: 2.21.5\n  file: core.whl\n  archive: sha256:00\n";
    let project =
        Project::new(&[("requirements.yml", "collections: []\n"), ("requirements.lock", lock)]);
    let environment = [(SETTING, "2.18"), ("ENGINE_PYTHON_INDEX", "wheels")];
    let output = project.run_with(0, "install --check", &environment);
    assert!(output.contains("Python package ansible-core 2.18.19"), "{output}");
    let output = project.run_with(1, "install --locked", &environment);
    assert!(output.contains("the lock file has ansible-core 2.21.5"), "{output}");
}

#[test]
fn diff_follows_the_setting() {
    let project = project(&[json!({"debug": {}})]);
    project.write("hosts", "localhost ansible_connection=local\n");
    for arguments in ["init -q", "add .", "-c user.name=a -c user.email=a@example.org commit -qm a"]
    {
        let mut git = Command::new("git");
        assert!(
            git.args(arguments.split(' '))
                .current_dir(project.path(""))
                .status()
                .unwrap()
                .success()
        );
    }
    let task = json!({"copy": {"dest": "/etc/{{ item }}.conf", "content": "x"}, "with_items": "{{ listed }}"});
    project.write("site.yaml", format!("- hosts: localhost\n  tasks: [{task}]{VARIABLES}"));
    let output = project.run_with(0, "diff -i hosts --base HEAD", OLD);
    assert!(output.contains("/etc/b.conf"), "{output}");
}

#[test]
fn plugins_and_modules_see_the_version_without_an_installed_library() {
    let line = "{{ 0 | core_version }} {{ module.version }}";
    let project =
        project(&[json!({"own": {}, "register": "module"}), json!({"lineinfile": append(line)})]);
    let filter = "from ansible.release import __version__
class FilterModule:
    def filters(self):
        return {'core_version': lambda _: __version__}
";
    project.write("filter_plugins/own.py", filter);
    let module = "from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.ansible_release import __version__
AnsibleModule({}).exit_json(version=__version__)
";
    project.write("library/own.py", module);
    project.run_with(0, APPLY, OLD);
    assert_eq!(project.lines("out"), ["2.18.19 2.18.19"]);
}
