//! The SOPS lookup without an installed `sops`. SOPS itself has written both files.

use crate::support::project::Project;

const AGE_KEY: &str = "AGE-SECRET-KEY-1PWK4SCZNUUFAWVGVX6MFL0FU5DWHQTF46PXVV0DDGX5MJFJC4L0QU3EKYS";

#[test]
fn the_lookup_prints_yaml_as_sops_does() {
    let project = Project::with_tasks(
        "
    - copy:
        dest: out
        content: \"{{ lookup('community.sops.sops', 'shop.yaml', rstrip=false) }}\"",
    );
    project.write("shop.yaml", include_str!("sops/encrypted.txt"));
    project.run_with(
        0,
        "apply --yes site.yaml",
        &[("SOPS_AGE_KEY", AGE_KEY), ("PATH", "/usr/bin:/bin")],
    );
    assert_eq!(
        std::fs::read_to_string(project.path("out")).unwrap(),
        include_str!("sops/decrypted.txt")
    );
}
