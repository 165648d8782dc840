//! `ansible.cfg` settings that control the output of `ansible-playbook` and the files it writes.

use super::ansible_commands::Workspace;

#[test]
fn diff_context_and_the_directory_of_retry_files() {
    let config = "[defaults]\nretry_files_enabled = true\nretry_files_save_path = $HOME/new/retries\n[diff]\ncontext = 1\n";
    let play = "- hosts: localhost\n  gather_facts: false\n  tasks: [lineinfile: {path: ./lines, regexp: c, line: x}, fail: {}]\n";
    let workspace = Workspace::new(&[
        ("ansible.cfg", config),
        ("site.yml", play),
        ("lines", "a\nb\nc\nd\ne\n"),
    ]);
    let (output, errors, _) = workspace.run("ansible-playbook", &["--diff", "site.yml"], &[], "");
    assert!(output.contains("@@ -2,3 +2,3 @@\n b\n-c\n+x\n d\n"), "{output}{errors}");
    assert_eq!(
        std::fs::read_to_string(workspace.path().join("new/retries/site.retry")).ok().as_deref(),
        Some("localhost\n"),
        "{errors}"
    );
}
