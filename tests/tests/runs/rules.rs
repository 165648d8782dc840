//! Rules with real programs: the manual's conftest example, and protected accounts and packages.

use tests::{Hosts, Program, conda};

const MANUAL: &str = include_str!("../../../engine/docs/rules.md");

/// Returns the content of the manual's code block that starts with `start`.
fn manual_block(start: &str) -> &'static str {
    let block = &MANUAL[MANUAL.find(start).expect(start)..];
    block.split_once("```").expect(start).0
}

#[test]
#[ignore = "needs conftest from conda-forge"]
fn the_conftest_example_prints_what_the_manual_shows() {
    let programs = conda::ensure_installed("conftest-0.68", &["conftest=0.68"]).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path().display().to_string();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    std::fs::create_dir(directory.path().join("policy")).unwrap();
    write("policy/modes.rego", manual_block("# policy/modes.rego"));
    write("hosts.yaml", "db: {hosts: {db-1.example.org: {ansible_connection: local}}}");
    let playbook = manual_block("# uploads.yaml").replace("/srv", &root);
    let (command, shown) =
        manual_block("$ engine plan -i hosts.yaml uploads.yaml").split_once('\n').unwrap();
    let policy = command.split('\'').nth(1).unwrap();
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    let engine = |command: &str| {
        let args = [command, "-i", "hosts.yaml", "uploads.yaml", "--policy", policy];
        Program::engine(args, directory.path(), directory.path()).with_env("PATH", &path).run()
    };

    write("uploads.yaml", &playbook);
    for command in ["plan", "apply"] {
        let output = engine(command).expect_exit(6).out.replace(&root, "/srv");
        assert!(output.contains(shown.trim_start_matches("…\n")), "{output}");
    }
    assert!(!directory.path().join("uploads").exists());
    write("uploads.yaml", &playbook.replace("0777", "0750"));
    engine("apply").expect_exit(0);
    assert!(directory.path().join("uploads").exists());
}

#[test]
#[ignore = "needs test hosts"]
fn protected_accounts_and_packages_are_not_removed_indirectly() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("hosts.yaml", &hosts.inventory("ubuntu"));
    std::fs::create_dir(directory.path().join("group_vars")).unwrap();
    write(
        "group_vars/all.yaml",
        "engine_protect: [user app, directory /home/ann/mail, package cron]",
    );
    let engine = |task: &str, args: &[&str]| {
        write(
            "site.yaml",
            &format!("- {{hosts: all, become: true, gather_facts: false, tasks: [{task}]}}"),
        );
        Program::engine(
            args.iter().chain(&["-i", "hosts.yaml"]),
            directory.path(),
            directory.path(),
        )
        .run()
    };
    let apply = ["apply", "--yes"];

    engine("{user: {name: app}}", &apply).expect_exit(0);
    hosts.sh(0, "useradd -m ann && mkdir /home/ann/mail && touch /home/ann/mail/1");
    let remove_home = "{user: {name: ann, state: absent, remove: true}}";
    let comment = engine(remove_home, &["plan", "--format", "markdown"]).expect_exit(6).out;
    assert!(comment.contains("user `ann` and home directory `/home/ann` **with "), "{comment}");
    // `cron` depends on `cron-daemon-common`, so apt would remove both.
    for task in [
        remove_home,
        "{user: {name: app, state: absent}}",
        "{apt: {name: cron-daemon-common, state: absent}}",
    ] {
        engine(task, &["plan"]).expect_exit(6);
        engine(task, &apply).expect_exit(6);
    }
    engine("{ping: }", &["apply", "--yes", "--prune"]).expect_exit(0);
    engine("{ping: }", &["destroy", "--yes"]).expect_exit(0);
    let left = "id -un app; id -un ann; ls /home/app/.profile /home/ann/mail/1 /usr/sbin/cron";
    assert_eq!(
        hosts.sh(0, left),
        "app\nann\n/home/ann/mail/1\n/home/app/.profile\n/usr/sbin/cron\n"
    );
}
