//! Tasks that need two commands. If the second fails, the host looks converged, but a retry must still
//! run it.

use tests::tasks::HostFixture;

/// Applies the tasks while `program` fails for the argument `failing`.
fn apply_with_broken_program(host: &HostFixture, program: &str, failing: &str, tasks: &str) {
    host.sh(&format!(
        r#"set -e; mv {program} {program}.real
printf '#!/bin/bash\ncase "$*" in *{failing}*) exit 1 ;; esac\nexec -a {program} {program}.real "$@"\n' >{program}
chmod +x {program}"#
    ));
    host.engine(&["apply", "--yes"], tasks).expect_exit(3);
    host.sh(&format!("mv {program}.real {program}"));
}

/// Retries the tasks through a saved plan, and returns that plan.
fn retry(host: &HostFixture, tasks: &str) -> String {
    let plan = host.engine(&["plan", "--out", "plan.json"], tasks).expect_exit(0);
    tests::Program::engine(["apply", "--yes", "plan.json"], host.path(), host.path())
        .run()
        .expect_exit(0);
    host.engine(&["plan", "--detailed-exitcode"], tasks).expect_exit(0);
    plan.out
}

#[test]
#[ignore = "needs test hosts"]
fn an_alternative_that_is_active_by_priority_is_still_selected() {
    let host = HostFixture::new(&[]);
    let tasks = "- alternatives: {name: tool, link: /usr/local/bin/tool, path: /bin/true}";
    let status = || host.sh("update-alternatives --query tool | grep Status");
    apply_with_broken_program(&host, "/usr/bin/update-alternatives", "--set", tasks);
    assert_eq!(status(), "Status: auto");
    let plan = retry(&host, tasks);
    assert!(plan.contains("alternative tool"), "{plan}");
    assert_eq!(status(), "Status: manual");

    // As in Ansible, an alternative that was already active needs no change.
    host.sh("update-alternatives --auto tool");
    host.engine(&["plan", "--detailed-exitcode"], tasks).expect_exit(0);
}

#[test]
#[ignore = "needs test hosts"]
fn a_new_user_still_gets_its_first_password() {
    let host = HostFixture::new(&[]);
    let task = |name: &str| {
        format!("- user: {{name: {name}, password: $6$a$first, update_password: on_create}}")
    };
    let hash = |name: &str| host.sh(&format!("getent shadow {name} | cut -d: -f2"));
    apply_with_broken_program(&host, "/usr/sbin/chpasswd", "", &task("ann"));
    assert_eq!(hash("ann"), "!");
    retry(&host, &task("ann"));
    assert_eq!(hash("ann"), "$6$a$first");

    // The task restores neither a password that was removed, nor its own over a newer one.
    host.sh("usermod -p '!' ann");
    host.engine(&["plan", "--detailed-exitcode"], &task("ann")).expect_exit(0);
    apply_with_broken_program(&host, "/usr/sbin/chpasswd", "", &task("bob"));
    host.sh("usermod -p '$6$a$own' bob");
    host.converge(&task("bob"));
    assert_eq!(hash("bob"), "$6$a$own");
}
