//! Kubernetes behaviour that the API server does not see: how a playbook's definition files are
//! located.

use tests::{Program, kubernetes};

#[test]
fn definitions_are_found_in_a_role() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = directory.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    };
    let object =
        |name: &str| format!("apiVersion: v1\nkind: Namespace\nmetadata: {{name: {name}}}\n");
    write("hosts", "here ansible_connection=local\n");
    write("site.yaml", "- hosts: all\n  gather_facts: false\n  roles: [shop]\n");
    write("roles/shop/files/shop.yaml", &object("of-the-role"));
    write("files/beside.yaml", &object("beside-the-playbook"));
    write("own.yaml", &object("of-the-host"));
    let own = directory.path().join("own.yaml").display().to_string();
    let tasks = ["shop.yaml", "beside.yaml", &own]
        .map(|src| format!("- k8s: {{src: {src}, host: \"{{{{ server }}}}\"}}\n"))
        .concat();
    write("roles/shop/tasks/main.yaml", &tasks);

    let server = format!("server={}", kubernetes::start());
    let engine = |words: &[&str]| {
        let common = ["-i", "hosts", "site.yaml", "-e", &server];
        let words = words.iter().chain(&common);
        Program::engine(words, directory.path(), directory.path()).run().expect_exit(0)
    };
    let planned = engine(&["plan"]).out;
    for name in ["of-the-role", "beside-the-playbook", "of-the-host"] {
        assert!(planned.contains(name), "{name}: {planned}");
    }
    engine(&["apply", "--yes"]);
    engine(&["plan", "--detailed-exitcode"]);
}
