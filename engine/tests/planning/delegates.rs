//! Reports list a delegated change under the machine that it changes.

use super::withheld::commit;
use crate::support::project::Project;

const HOSTS: &str =
    "[web]\nweb-1\nweb-2\n[store]\nstore-8\nstore-9\n[all:vars]\nansible_connection=local\n";
const SITE: &str = r#"
- hosts: web
  gather_facts: false
  tasks:
    - name: Remove
      file: {path: ./uploads, state: absent}
      delegate_to: "{{ lookup('env', 'STORE') or 'store-9' }}"
      run_once: true
    - name: Announce
      command: echo {{ inventory_hostname }}
      delegate_to: "{{ item }}"
      loop: [store-8, "{{ inventory_hostname }}", store-9]
    - block:
        - {name: Local, local_action: command true, register: local}
      rescue:
        - {name: Rescue, command: echo rescue, delegate_to: "{{ item }}", loop: [store-8, store-9]}
    - {name: Maybe, command: echo maybe, when: local.stdout == '', delegate_to: store-8}
    - {name: Quiet, command: echo quiet, changed_when: false, delegate_to: store-8}
- {hosts: store, gather_facts: false, tasks: [ping: ]}
"#;

fn project() -> Project {
    Project::new(&[("hosts", HOSTS), ("site.yaml", SITE), ("uploads/a", "")])
}

#[test]
fn every_format_names_the_delegate() {
    let project = project();
    insta::assert_snapshot!("text", project.run(0, "plan -i hosts --out plan.json"));
    insta::assert_snapshot!("markdown", project.run(0, "show plan.json --format markdown"));
    for format in ["html", "junit"] {
        let report = project.run(0, &format!("show plan.json --format {format}"));
        assert!(report.contains("store-9 (delegated from web-1)"), "{report}");
    }
}

#[test]
fn saved_plan_is_refused_if_the_delegate_differs() {
    let project = project();
    project.run(0, "plan -i hosts --out plan.json");
    let (_, refusal) = project.try_run("apply plan.json", &[("STORE", "store-8")]);
    assert!(refusal.contains("expected store-9, found store-8"), "{refusal}");
    assert!(project.path("uploads").exists());
    project.run(0, "plan -i hosts --out plan.json");
    let output = project.run(0, "apply plan.json");
    assert!(output.contains("Announce (on store-8, web-1, store-9)"), "{output}");
}

#[test]
fn diff_of_revisions_names_the_old_and_new_delegate() {
    let site =
        |name| format!("- {{hosts: web, tasks: [{{user: {{name: ann}}, delegate_to: {name}}}]}}");
    let project = Project::new(&[("hosts", HOSTS), ("site.yaml", &site("store-8"))]);
    commit(&project);
    project.write("site.yaml", site("store-9"));
    let diff = project.run(0, "diff -i hosts --base HEAD");
    assert!(diff.contains("store-9 (delegated from web-1, web-2)\n  + user ann"), "{diff}");
    assert!(diff.contains("user ann (on store-8)"), "{diff}");
}
