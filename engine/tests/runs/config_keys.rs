//! Drift, prune and undo of `config_keys` work by key.

use super::orphans::site;
use crate::support::project::Project;

const APPLY: &str = "apply --yes -i hosts site.yaml";

/// The name and generated text of a file in each format.
const FILES: [(&str, &str); 2] = [
    ("c.toml", "# Node\nheight = 1\n\n[p2p]\nport = 26656\n"),
    ("c.json", "{\n  \"height\": 1,\n  \"p2p\": {\n    \"port\": 26656\n  }\n}\n"),
];

fn edited(name: &str, generated: &str) -> Project {
    let project = site(&format!(
        "\n  - config_keys: {{path: @/{name}, set: {{p2p.port: 26000, p2p.pex: false}}}}"
    ));
    project.write(&format!("out/{name}"), generated);
    project.run(0, "plan -i hosts site.yaml --out plan.json");
    project.run(0, "apply plan.json");
    project
}

fn text(project: &Project, name: &str) -> String {
    std::fs::read_to_string(project.path("out").join(name)).unwrap()
}

/// Edits the file, as its program would.
fn replace(project: &Project, name: &str, old: &str, new: &str) {
    project.write(&format!("out/{name}"), text(project, name).replacen(old, new, 1));
}

#[test]
fn drift_and_undo_ignore_the_keys_of_others() {
    for (name, generated) in FILES {
        let project = edited(name, generated);
        replace(&project, name, " 1", " 2");
        project.run(0, "drift -i hosts");

        replace(&project, name, "26000", "26001");
        assert!(project.run(2, "drift -i hosts").contains("26001"));
        project.run(2, "undo --yes -i hosts site.yaml");
        assert!(text(&project, name).contains("26001"));

        let project = edited(name, generated);
        replace(&project, name, " 1", " 2");
        project.run(0, "undo --yes -i hosts site.yaml");
        assert_eq!(text(&project, name), generated.replacen(" 1", " 2", 1));
    }
}

#[test]
fn destroy_removes_only_the_added_key() {
    for (name, generated) in FILES {
        let project = edited(name, generated);
        project.run(2, "destroy --yes -i hosts site.yaml");
        assert_eq!(text(&project, name), generated.replace("26656", "26000"));
    }
}

#[test]
fn ini_file_does_not_break_a_toml_file() {
    let project =
        site("\n  - ini_file: {path: @/c.toml, section: p2p, option: moniker, value: two words}");
    project.write("out/c.toml", FILES[0].1);
    assert!(project.run(3, APPLY).contains("config_keys"));
    assert_eq!(text(&project, "c.toml"), FILES[0].1);
}

#[test]
fn a_link_is_followed_and_a_rejected_file_is_not_installed() {
    let task = |port: u32| {
        format!(
            "\n  - config_keys: {{path: @/link.toml, set: {{port: {port}}}, validate: 'grep -q 2 %s'}}"
        )
    };
    for (port, code, expected) in [(2, 0, "port = 2\n"), (3, 3, "port = 1\n")] {
        let project = site(&task(port));
        project.write("out/c.toml", "port = 1\n");
        std::os::unix::fs::symlink("c.toml", project.path("out/link.toml")).unwrap();
        project.run(code, APPLY);
        assert_eq!(text(&project, "c.toml"), expected);
        assert!(project.path("out/link.toml").is_symlink());
    }
}
