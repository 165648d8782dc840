//! Without a playbook argument, each sample inventory runs its own playbook, and a playbook that has
//! no host is an error.

use crate::support::project::Project;
use std::path::{Path, PathBuf};

fn samples() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../inventory")
}

/// Returns the names of the plays in the task graph.
fn plays(project: &Project, arguments: &str) -> Vec<String> {
    let graph = project.run(0, &format!("graph {arguments}"));
    graph.lines().filter_map(|line| line.trim().strip_prefix("label=")).map(str::to_owned).collect()
}

#[test]
fn every_sample_inventory_selects_its_own_playbook() {
    let project = Project::new(&[]);
    let files = [samples(), samples().join("geth")].map(|path| std::fs::read_dir(path).unwrap());
    let mut count = 0;
    for path in files.into_iter().flatten().map(|entry| entry.unwrap().path()) {
        let name = path.file_stem().unwrap().to_str().unwrap().trim_end_matches("-vms");
        let playbook = match name {
            "site" => continue,
            "local" | "vms" => "loom",
            "kompira" => "swarm",
            _ if path.parent().unwrap().ends_with("geth") => "geth",
            other => other,
        };
        let inventory = format!("-i {}", path.display());
        let playbook = samples().join(format!("../playbooks/{playbook}/site.yaml"));
        let expected = plays(&project, &format!("{inventory} {}", playbook.display()));
        assert!(!expected.is_empty());
        assert_eq!(plays(&project, &inventory), expected, "{inventory}");
        count += 1;
    }
    assert!(count > 17, "{count}");
}

#[test]
fn only_optional_plays_may_lack_hosts_without_a_warning() {
    let play = |hosts| format!("- {{hosts: {hosts}, gather_facts: false, tasks: [{{ping: }}]}}\n");
    let project = Project::new(&[
        ("hosts", "[web]\na ansible_connection=local\n"),
        ("web.yaml", &play("web")),
        ("db.yaml", &play("db")),
    ]);
    for (variables, warns) in [("{engine_optional: true}", false), ("{}", true)] {
        let site = format!(
            "- import_playbook: web.yaml\n- {{import_playbook: db.yaml, vars: {variables}}}"
        );
        project.write("site.yaml", site);
        for command in ["check", "plan", "apply --yes"] {
            let output = project.run(0, &format!("{command} -i hosts"));
            assert_eq!(output.contains("`db`"), warns, "{command}: {output}");
        }
    }
}

#[test]
fn a_default_playbook_without_hosts_fails() {
    let project = Project::new(&[
        ("hosts", "[web]\na ansible_connection=local\n"),
        ("site.yaml", "- {hosts: db, tasks: [{ping: }]}"),
    ]);
    for command in ["plan", "apply --yes"] {
        let output = project.run(1, &format!("{command} -i hosts"));
        assert!(
            output.contains("no play of the default playbook site.yaml has a host"),
            "{output}"
        );
        project.run(0, &format!("{command} -i hosts site.yaml"));
    }
}
