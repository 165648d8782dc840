//! The limit on removals judges a tree by the share of its files that it loses.

use super::orphans::{site, write_playbook};
use crate::support::project::Project;

const PRUNE: &str = "apply --yes -i hosts site.yaml --project shop --prune";

fn publish(project: &Project, names: std::ops::Range<usize>, destination: &str) {
    let _ = std::fs::remove_dir_all(project.path("build"));
    std::fs::create_dir(project.path("build")).unwrap();
    names.for_each(|name| project.write(&format!("build/{}/{name}", name % 2), "x"));
    write_playbook(
        project,
        &format!("\n  - {{name: Publish, copy: {{src: build/, dest: @/{destination}/}}}}"),
    );
}

#[test]
fn a_tree_may_lose_a_third_of_its_files_net_of_new_ones() {
    for (names, destination, lost) in [
        (30..120, "www", None),
        (30..90, "www", None),
        (90..180, "www", None),
        (0..90, "release-2", None),
        (31..90, "www", Some(31)),
        (0..0, "www", Some(90)),
        (0..5, "release-2", Some(85)),
    ] {
        let project = site("");
        publish(&project, 0..90, "www");
        project.run(0, PRUNE);
        publish(&project, names.clone(), destination);
        if let Some(lost) = lost {
            let refusal = project.run(3, PRUNE);
            assert!(refusal.contains(&format!("--prune-max {lost}`")), "{refusal}");
            assert!(project.path("out/www/0/0").exists());
        }
        project.run(
            0,
            &format!("{PRUNE}{}", lost.map(|n| format!(" --prune-max {n}")).unwrap_or_default()),
        );
        assert!(!project.path("out/www/0/0").exists(), "{names:?}");
    }
}

#[test]
fn a_limit_that_is_meant_for_files_does_not_cover_access() {
    let project = site(
        "\n  - {lineinfile: {path: @/authorized_keys, create: true, line: 'key {{ item }}'}, loop: '{{ range(count | int) }}'}",
    );
    project.run(0, &format!("{PRUNE} -e count=13"));
    let refusal = project.run(3, &format!("{PRUNE} -e count=1 --prune-max 5000"));
    assert!(refusal.contains("`--prune-max 12`"), "{refusal}");
    assert_eq!(project.lines("out/authorized_keys").len(), 13);
    project.run(0, &format!("{PRUNE} -e count=1 --prune-max 12"));
    assert_eq!(project.lines("out/authorized_keys"), ["key 0"]);
}
