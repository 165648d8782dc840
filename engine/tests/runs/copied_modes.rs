//! Copies neither take over existing directories nor widen access to their content.

use crate::support::project::Project;
use std::os::unix::fs::PermissionsExt;

/// Runs the shell commands `setup`, then applies `tasks` as a saved plan. `@` is the project's path.
fn apply(setup: &str, tasks: &[&str]) -> Project {
    let tasks = format!("\n    - {}", tasks.join("\n    - "));
    let project = Project::with_tasks(&tasks.replace('@', "{{ playbook_dir }}"));
    let mut shell = std::process::Command::new("sh");
    shell.args(["-ec", &format!("umask 022; {setup}")]).current_dir(project.path(""));
    assert!(shell.status().unwrap().success());
    project.run(0, "plan --out plan.json");
    project.run(0, "apply --yes plan.json");
    project.run(0, "plan --detailed-exitcode --prune");
    project
}

fn modes(project: &Project, names: &str) -> String {
    let mode = |name| project.path(name).metadata().unwrap().permissions().mode() & 0o7777;
    names.split(' ').map(|name| format!("{:o}", mode(name))).collect::<Vec<_>>().join(" ")
}

#[test]
fn existing_directories_keep_their_modes() {
    let project = apply(
        "mkdir -p app/old app/new app/empty a/app/old b/old b/empty; touch app/old/f app/new/f",
        &[
            "copy: {src: app, dest: '@/a', directory_mode: '0700'}",
            "copy: {src: app/, dest: '@/b/', directory_mode: '0700'}",
            "copy: {src: app/, dest: '@/c/d', directory_mode: '0700'}",
        ],
    );
    assert_eq!(modes(&project, "a a/app a/app/old a/app/new"), "755 755 755 700");
    assert_eq!(modes(&project, "b b/old b/new b/empty c c/d"), "755 755 700 700 700 700");
}

#[test]
fn a_directory_that_a_command_creates_keeps_its_mode() {
    let project = apply(
        "mkdir -p app/sub; touch app/sub/f; echo 'mkdir -m 755 made' >script",
        &[
            "command: {cmd: sh script made other, chdir: '@', creates: made}",
            "copy: {src: app/, dest: '@/made', directory_mode: '0700'}",
            "copy: {src: app/, dest: '@/other/below', directory_mode: '0700'}",
        ],
    );
    assert_eq!(modes(&project, "made made/sub other/below"), "755 700 700");
}

#[test]
fn copies_on_the_host_stay_private() {
    let project = apply(
        "mkdir -p app/sub b/sub; echo x | tee app/key app/same app/run b/same; touch b/key one
         chmod 600 app/key app/same; chmod 4755 app/run; chmod 700 app app/sub",
        &[
            "copy: {src: '@/app', dest: '@/a', remote_src: true}",
            "copy: {src: '@/app/', dest: '@/b', remote_src: true, directory_mode: '0750'}",
            "copy: {src: '@/app/key', dest: '@/one', remote_src: true}",
        ],
    );
    assert_eq!(modes(&project, "a/app a/app/sub a/app/key a/app/run"), "700 700 600 755");
    assert_eq!(modes(&project, "b b/sub b/key b/same one"), "750 755 600 644 600");
}

#[test]
fn a_zip_archive_does_not_open_an_existing_directory() {
    let project = apply(
        "mkdir -p app/new out/app; chmod 700 out/app; chmod 750 app/new; python3 -m zipfile -c a.zip app",
        &["unarchive: {src: a.zip, dest: '@/out'}"],
    );
    assert_eq!(modes(&project, "out/app out/app/new"), "700 750");
}

#[test]
fn fetched_files_stay_private() {
    let project = apply(
        "echo x >key; touch open shared; chmod 600 key; chmod 640 shared",
        &[
            "{fetch: {src: '@/key', dest: '{{ item }}', flat: true}, loop: [new, open, shared]}",
            "copy: {src: '@/new', dest: '@/forwarded', mode: preserve}",
        ],
    );
    assert_eq!(modes(&project, "new open shared forwarded"), "600 600 640 600");
}
