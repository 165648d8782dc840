//! Secret handling from ansible-core 2.22: `no_log` in argument specs, and `module_utils.secrets`.

use crate::support::project::Project;

const SPECS: &str = "argument_specs:
  main:
    options:
      pin: {type: int, no_log: true}
      phrase: {no_log: true, aliases: [motto]}
      users: {type: list, elements: dict, options: {name: {}, key: {no_log: true}}}
";

const TASKS: &str = r#"
- debug: {msg: "{{ pin }} {{ motto | upper }}"}
- debug: {var: origin}
- debug: {msg: "visible"}
  loop: "{{ users }}"
- name: "Write {{ motto }}"
  copy: {dest: ./out, content: "{{ pin }}\n{{ motto }}\n{{ users[0].key }}\n"}
"#;

#[track_caller]
fn assert_hidden(output: &str, secrets: &[&str]) {
    assert!(secrets.iter().all(|secret| !output.to_lowercase().contains(secret)), "{output}");
}

fn role_project(pin: &str) -> Project {
    let play = format!(
        "- hosts: localhost\n  gather_facts: false\n  roles: [app]\n  \
         vars: {{origin: tulip, motto: '{{{{ origin }}}}', pin: {pin}, users: [{{name: ann, key: orchid}}]}}\n"
    );
    Project::new(&[
        ("site.yaml", &play),
        ("roles/app/meta/argument_specs.yml", SPECS),
        ("roles/app/tasks/main.yml", TASKS),
    ])
}

#[test]
fn no_log_options_are_usable_but_never_shown() {
    let project = role_project("9184736");
    let mut output = project.run(0, "plan -v site.yaml --out plan.json");
    output += &project.lines("plan.json").concat();
    output += &project.run(0, "apply --yes -v plan.json");
    assert_hidden(&output, &["9184736", "tulip", "orchid"]);
    assert!(output.contains("(sensitive)"), "{output}");
    assert_eq!(project.lines("out"), ["9184736", "tulip", "orchid"]);
}

#[test]
fn a_validation_error_does_not_quote_them() {
    let output = role_project("zq9").run(3, "apply --yes site.yaml");
    assert!(output.contains("unable to convert to int"), "{output}");
    assert_hidden(&output, &["zq9"]);
}

#[test]
fn modules_and_plugins_register_secrets() {
    let project = Project::with_tasks(
        r#"
    - {token: {}, register: made}
    - debug: {var: made}
    - debug: {msg: "{{ 'a' | minted }}"}
    - copy: {dest: ./out, content: "{{ made.text }} {{ made.masked }} {{ 'a' | minted }}"}
"#,
    );
    let import = "from ansible.module_utils.secrets import mask_secrets, register_secret\n";
    let module = "from ansible.module_utils.basic import AnsibleModule\n\
                  text = 'is ' + register_secret('tulip')\n\
                  AnsibleModule({}).exit_json(text=text, masked=mask_secrets(text))\n";
    let filter = "class FilterModule:\n    def filters(self):\n        return {'minted': lambda _: register_secret('orchid')}\n";
    project.write("library/token.py", format!("{import}{module}"));
    project.write("filter_plugins/minted.py", format!("{import}{filter}"));
    assert_hidden(
        &project.run(0, "apply --yes -v site.yaml"),
        &["tulip", "orchid", "_ansible_new_secrets"],
    );
    assert_eq!(project.lines("out"), ["is tulip is $REDACTED$ orchid"]);
}

#[test]
fn an_empty_secret_can_be_a_warning() {
    let project = Project::with_tasks(
        "\n    - debug: {msg: \"{{ ' ' | register_secret(validation_action='warn') }}\"}",
    );
    let output = project.run(0, "apply --yes site.yaml");
    assert!(output.contains("warning: Secret must not be empty"), "{output}");
}
