//! What a shell offers for a Tab.

use crate::support::project::Project;
use std::os::unix::fs::PermissionsExt;

#[test]
fn candidates_come_from_the_project_without_running_it() {
    let project = Project::new(&[
        ("inventory/hosts", "[web]\nweb-1\n"),
        ("inventory/cloud", "#!/bin/sh\ntouch ran\necho {}\n"),
        ("ansible.cfg", "[defaults]\nvault_password_file = inventory/cloud\n"),
        (
            "site.yaml",
            "- {hosts: web, tasks: [{ping: , tags: deploy}, {ping: , tags: [never, destroy]}]}",
        ),
    ]);
    std::fs::set_permissions(project.path("inventory/cloud"), PermissionsExt::from_mode(0o755))
        .unwrap();
    for (words, expected) in [
        ("plan -i inventory --limit we", "web web-1"),
        ("run -i inventory we", "web web-1"),
        ("apply -i inventory --tags de", "deploy destroy"),
        ("run -m linein", "lineinfile"),
        ("modules systemd_u", "systemd_unit"),
        ("plan -i inv", "inventory/"),
        ("plan sit", "site.yaml"),
    ] {
        let printed =
            project.run_with(0, &format!("-- engine {words}"), &[("ENGINE_COMPLETE", "fish")]);
        assert_eq!(printed.split_whitespace().collect::<Vec<_>>().join(" "), expected, "{words}");
    }
    assert!(!project.path("ran").exists());
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        assert!(project.run(0, &format!("completions {shell}")).contains("ENGINE_COMPLETE"));
    }
}
