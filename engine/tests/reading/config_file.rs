//! A configuration file is used, or a warning explains why it is not.

use crate::support::project::Project;
use std::os::unix::fs::PermissionsExt;

fn project(config: &str) -> Project {
    Project::new(&[("ansible.cfg", config), ("hosts", "web-1\n")])
}

#[test]
fn a_file_in_a_world_writable_directory_is_used_only_if_it_is_named() {
    let project = project("[defaults] ; comment\ninventory = hosts\n");
    std::fs::set_permissions(project.path(""), std::fs::Permissions::from_mode(0o777)).unwrap();
    let output = project.run(0, "inventory --graph");
    assert_eq!(
        output
            .matches("`ansible.cfg` is ignored because the current directory is world-writable")
            .count(),
        1,
        "{output}"
    );
    assert!(!output.contains("web-1"), "{output}");
    for named in ["ansible.cfg", ".", "~/ansible.cfg"] {
        let output = project.run_with(0, "inventory --graph", &[("ANSIBLE_CONFIG", named)]);
        assert!(output.contains("web-1") && !output.contains("ignored"), "{named}: {output}");
    }
}

#[test]
fn missing_files_and_settings_outside_a_section_are_reported() {
    let output = project("inventory = hosts\n").run_with(
        0,
        "inventory --graph",
        &[("ANSIBLE_CONFIG", "typo.cfg")],
    );
    for warning in [
        "ANSIBLE_CONFIG is ignored: `typo.cfg` does not exist",
        "`inventory` in `ansible.cfg` is ignored",
    ] {
        assert!(output.contains(warning), "{output}");
    }
}

#[test]
fn paths_in_the_environment_are_relative_to_the_current_directory() {
    let project = Project::new(&[
        ("shared/ansible.cfg", "[defaults]\ninventory = hosts\n"),
        ("shared/hosts", "production-1\n"),
        ("hosts", "staging-1\n"),
    ]);
    for (inventory, host) in [("", "production-1"), ("hosts", "staging-1")] {
        let variables =
            [("ANSIBLE_CONFIG", "shared/ansible.cfg"), ("ANSIBLE_INVENTORY", inventory)];
        let output = project.run_with(0, "inventory --graph", &variables);
        assert!(output.contains(host), "{output}");
    }
}
