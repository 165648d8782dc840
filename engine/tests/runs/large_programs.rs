//! An undo restores a program that is too large for the undo data.

use super::orphans::site;

const APPLY: &str = "apply --yes -i hosts site.yaml";

#[test]
fn an_undo_returns_to_the_large_program_of_the_last_success() {
    let project = site(
        "
  - binary: {path: @/node, src: '@/../node-{{ release }}', remote_src: true}
  - assert: {that: release | int < 3}",
    );
    for release in 1..=4 {
        let name = format!("node-{release}");
        project.write(&name, format!("#!/bin/sh\necho {release}\nexit\n"));
        let file = std::fs::File::options().write(true).open(project.path(&name)).unwrap();
        file.set_len(65 << 20).unwrap();
        project.run(if release < 3 { 0 } else { 3 }, &format!("{APPLY} -e release={release}"));
    }
    project.run(0, "undo --yes -i hosts site.yaml");
    assert!(
        std::fs::read(project.path("out/node")).unwrap()
            == std::fs::read(project.path("node-2")).unwrap()
    );
}

#[test]
fn plain_http_needs_a_checksum() {
    let project = site("\n  - binary: {path: @/node, url: 'http://127.0.0.1:9/node'}");
    assert!(project.run(3, APPLY).contains("needs a `checksum`"));
}
