//! A mistake or an error never turns a safeguard off, and what a plan refuses stays refused.

use crate::support::project::Project;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

const COPY_TREE: &str = "\n    - copy: {src: source/, dest: ./target/}";

#[test]
fn a_prune_that_the_plan_refused_is_not_applied() {
    let project = Project::with_tasks(COPY_TREE);
    (0..40).for_each(|number| project.write(&format!("source/{number}"), "x"));
    project.run(0, "apply --yes -i localhost, -c local");
    (10..40).for_each(|number| {
        std::fs::remove_file(project.path(&format!("source/{number}"))).unwrap()
    });
    project.run(3, "plan -i localhost, -c local --prune --out plan.json");
    project.run(3, "apply plan.json");
    assert_eq!(project.path("target").read_dir().unwrap().count(), 40);
}

#[test]
fn a_file_name_that_is_not_unicode_is_saved_and_shown_to_policies() {
    let project = Project::with_tasks(COPY_TREE);
    let name = OsStr::from_bytes(b"caf\xe9");
    project.write("source/other", "");
    std::fs::write(project.path("source").join(name), "the menu").unwrap();
    project.write("policy", "! grep -q 'the menu'");
    project.run(6, "plan -i localhost, -c local --policy sh\tpolicy");
    project.run(0, "plan -i localhost, -c local --out plan.json");
    std::fs::write(project.path("source").join(name), "edited").unwrap();
    project.run(5, "apply plan.json");
    std::fs::write(project.path("source").join(name), "the menu").unwrap();
    project.run(0, "apply plan.json");
    assert_eq!(std::fs::read(project.path("target").join(name)).unwrap(), b"the menu");
}

#[test]
fn a_bad_engine_setting_stops_every_command_that_uses_it() {
    let project = Project::with_tasks("\n    - command: touch made");
    for setting in ["strict = true for CI", "observe = ture", "undo_runs = ten"] {
        project.write("ansible.cfg", format!("[engine]\n{setting}\n"));
        for command in [
            "apply --yes -i localhost, -c local",
            "plan -i localhost, -c local",
            "run -i localhost, -c local all touch made",
        ] {
            let output = project.run(1, command);
            assert!(output.contains(setting.split_once(" = ").unwrap().1), "{output}");
        }
    }
    project.write("ansible.cfg", "");
    project.run_with(1, "apply --yes -i localhost, -c local", &[("ENGINE_STRICT", "ye")]);
    assert!(!project.path("made").exists());
}

#[test]
fn a_misspelt_safeguard_gets_the_right_spelling() {
    for (file, text, spelling) in [
        ("ansible.cfg", "[engine]\nstrickt = true", "`strict`"),
        ("ansible.cfg", "[defaults]\nstrict = true", "`[engine]`"),
        ("hosts", "localhost engine_require_plans=true", "`engine_require_plan`"),
        ("group_vars/all.yaml", "engine_protected: [file /a]", "`engine_protect`"),
    ] {
        let project = Project::with_tasks("\n    - ping:");
        project.write("hosts", "localhost");
        project.write(file, text);
        for command in ["plan -i hosts -c local", "apply --yes -i hosts -c local", "check -i hosts"]
        {
            let output = project.run(1, command);
            assert_eq!(output.matches(spelling).count(), 1, "{command}\n{output}");
        }
    }
}

#[test]
fn options_after_an_ad_hoc_command_are_refused_if_they_are_ours() {
    let project =
        Project::new(&[("hosts", "web1 ansible_connection=local\nweb2 ansible_connection=local")]);
    for words in [
        "touch\tmade --check",
        "touch\tmade -l web1",
        "touch made --limit web1",
        "touch made --check --limit=web1",
    ] {
        let output = project.run(1, &format!("run -i hosts all {words}"));
        assert_eq!(output.matches("`engine run -i hosts all ").count(), 2, "{output}");
    }
    project.run(1, "run -i hosts -m file all path=made state=touch --check");
    assert!(!project.path("made").exists());
    assert!(project.run(0, "run -i hosts web1 ls -l hosts").contains("-rw"));
    assert!(
        project.run(0, "run -i hosts web1 -- echo said --limit web1").contains("said --limit web1")
    );
}
