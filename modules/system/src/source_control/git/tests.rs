//! Tests for `git.rs`.

use super::{Args, Git, MODULE, RepoUrl};
use contract::test_support::{ModuleHarness, return_value_text};
use protocol::arguments::Arguments;
use protocol::value::Value;
use serde_json::json;
use std::path::Path;
use std::process::Command;

fn git(dir: &Path, line: &str) {
    let done = Command::new("git")
        .args([
            "-c",
            "user.name=n",
            "-c",
            "user.email=e@x",
            "-c",
            "init.defaultBranch=main",
            "-c",
            "commit.gpgsign=false",
        ])
        .args(line.split(' '))
        .current_dir(dir)
        .output()
        .expect("git runs");
    assert!(done.status.success(), "{line}: {}", String::from_utf8_lossy(&done.stderr));
}

#[test]
fn submodules_beside_the_repository_get_no_login() {
    let harness = ModuleHarness::new();
    harness.write("here/.gitmodules", "[submodule \"part\"]\n\tpath = part\n\turl = ../part\n");
    let work_tree = harness.path("here");
    let id = "1".repeat(40);
    for line in [
        "init -q",
        &format!("update-index --add --cacheinfo 160000,{id},part"),
        "remote add origin https://me:s3cret@host/team/app",
    ] {
        git(&work_tree, line);
    }
    let args = json!({"repo": "https://me:s3cret@host/team/app", "dest": work_tree});
    let args = Args::parse("git", Value::from_json(&args).as_map().expect("a dictionary"))
        .expect("arguments");
    let checkout = Git {
        repo_url: RepoUrl::parse(&args.repo),
        dest: work_tree.clone(),
        args: &args,
        ssh_program: "ssh".into(),
    };
    for step in checkout.submodule_sync_commands() {
        assert!(!step.command_line().contains("s3cret"), "{}", step.command_line());
        let done = Command::new(&step.argv[0])
            .args(&step.argv[1..])
            .current_dir(&work_tree)
            .output()
            .expect("git runs");
        assert!(
            done.status.success(),
            "{}: {}",
            step.command_line(),
            String::from_utf8_lossy(&done.stderr)
        );
    }
    let config = harness.read("here/.git/config").expect("there");
    assert!(config.contains("url = https://host/team/part"), "{config}");
}

#[test]
fn an_unsigned_version_is_refused_each_time() {
    let mut harness = ModuleHarness::new();
    harness.write("origin/f", "1");
    let origin = harness.path("origin");
    for line in ["init -q", "add f", "commit -q -m one"] {
        git(&origin, line);
    }
    let args = json!({"repo": "/scratch/origin", "dest": "/scratch/here", "verify_commit": true, "umask": "077"});
    for _ in 0..2 {
        assert_eq!(
            harness.expect_failure(&MODULE, args.clone()),
            "Failed to verify GPG signature of commit/tag \"HEAD\""
        );
    }
    let mode = std::os::unix::fs::PermissionsExt::mode(
        &std::fs::metadata(harness.path("here/f")).unwrap().permissions(),
    );
    assert_eq!(mode & 0o777, 0o600);
}

/// Creates a repository with a commit tagged `v1`, and a second commit on the branch `next` that
/// adds `settings.ini` and `conf/a`.
fn create_origin(harness: &ModuleHarness) -> std::path::PathBuf {
    harness.write("origin/f", "1");
    let origin = harness.path("origin");
    for line in ["init -q", "add f", "commit -q -m one", "tag -a v1 -m note", "checkout -q -b next"]
    {
        git(&origin, line);
    }
    harness.write("origin/settings.ini", "sample");
    harness.write("origin/conf/a", "a");
    for line in ["add .", "commit -q -m two", "checkout -q main"] {
        git(&origin, line);
    }
    origin
}

#[test]
fn a_local_path_is_cloned_to_the_requested_depth() {
    let mut harness = ModuleHarness::new();
    create_origin(&harness);
    let args =
        json!({"repo": "/scratch/origin", "dest": "/scratch/site", "version": "next", "depth": 1});
    harness.assert_converges(&MODULE, args);
    assert!(harness.read("site/.git/shallow").is_some());
}

#[test]
fn a_clone_of_a_plain_path_is_up_to_date() {
    let mut harness = ModuleHarness::new();
    let origin = create_origin(&harness);
    git(&origin, &format!("clone -q {} ../site", origin.display()));
    let args = json!({"repo": "/scratch/origin", "dest": "/scratch/site", "version": "main"});
    let (_, changes) = harness.apply(&MODULE, args);
    assert!(changes.is_empty(), "{changes:?}");
}

#[test]
fn untracked_files_are_never_overwritten() {
    for (ignored, file) in [("", "settings.ini"), ("settings.ini", "settings.ini"), ("", "conf")] {
        let mut harness = ModuleHarness::new();
        create_origin(&harness);
        harness.apply(
            &MODULE,
            json!({"repo": "/scratch/origin", "dest": "/scratch/site", "version": "main"}),
        );
        harness.write("site/.git/info/exclude", ignored);
        harness.write(&format!("site/{file}"), "the password");
        let args = json!({"repo": "/scratch/origin", "dest": "/scratch/site", "version": "next"});
        let planned = harness.run(false, &MODULE, args.clone()).result;
        let message = harness.expect_failure(&MODULE, args.clone());
        assert!(
            planned.is_err() && message.contains("would be overwritten") && message.ends_with(file),
            "{message}"
        );
        assert_eq!(harness.read(&format!("site/{file}")).as_deref(), Some("the password"));
        let mut forced = args;
        forced["force"] = true.into();
        let (_, changes) = harness.assert_converges(&MODULE, forced);
        assert!(
            changes[0].fields.iter().any(|field| field.before.to_string() == file),
            "{changes:?}"
        );
        assert_eq!(harness.read("site/settings.ini").as_deref(), Some("sample"));
    }
}

#[test]
fn identical_or_unrelated_files_are_kept() {
    let mut harness = ModuleHarness::new();
    create_origin(&harness);
    harness.apply(
        &MODULE,
        json!({"repo": "/scratch/origin", "dest": "/scratch/site", "version": "main"}),
    );
    harness.write("site/settings.ini", "sample");
    harness.write("site/conf/own", "mine");
    harness.assert_converges(
        &MODULE,
        json!({"repo": "/scratch/origin", "dest": "/scratch/site", "version": "next"}),
    );
    assert_eq!(
        (harness.read("site/conf/own").as_deref(), harness.read("site/conf/a").as_deref()),
        (Some("mine"), Some("a"))
    );
}

#[test]
fn unpushed_commits_are_kept() {
    let mut harness = ModuleHarness::new();
    let origin = create_origin(&harness);
    let args = json!({"repo": "/scratch/origin", "dest": "/scratch/site", "version": "main"});
    harness.apply(&MODULE, args.clone());
    harness.write("site/f", "mended here");
    git(&harness.path("site"), "commit -q -a -m mended");
    let message = harness.expect_failure(&MODULE, args.clone());
    assert!(
        message.contains("unpushed commits that would be lost") && message.ends_with("mended"),
        "{message}"
    );
    // Commits on a separate branch are safe, and commits that the remote once had do not count as
    // unpushed.
    git(&harness.path("site"), "checkout -q -b mine");
    git(&harness.path("site"), "branch -f main origin/main");
    harness.write("origin/f", "another history");
    git(&origin, "commit -q -a --amend -m other");
    harness.assert_converges(&MODULE, args);
    assert_eq!(harness.read("site/f").as_deref(), Some("another history"));
}

#[test]
fn versions_are_compared_as_commits() {
    let mut harness = ModuleHarness::new();
    let origin = create_origin(&harness);
    let output = Command::new("git")
        .args(["rev-parse", "v1^{commit}"])
        .current_dir(&origin)
        .output()
        .expect("git runs");
    let commit = String::from_utf8(output.stdout).expect("text").trim().to_string();
    for version in [
        commit.as_str(),
        &commit[..8],
        &commit[..4],
        "v1",
        "refs/tags/v1",
        "tags/v1",
        "origin/main",
        "refs/heads/main",
    ] {
        let (outcome, _) =
            harness.assert_converges(&MODULE, json!({"repo": "/scratch/origin", "dest": format!("/scratch/{}", version.len()), "version": version}));
        assert_eq!(return_value_text(&outcome, "after"), commit, "{version}");
    }
    // The same holds when switching from another version.
    harness.apply(
        &MODULE,
        json!({"repo": "/scratch/origin", "dest": "/scratch/site", "version": "next"}),
    );
    let (outcome, _) = harness.assert_converges(
        &MODULE,
        json!({"repo": "/scratch/origin", "dest": "/scratch/site", "version": commit[..7]}),
    );
    assert_eq!(return_value_text(&outcome, "after"), commit);
}

#[test]
#[ignore = "needs root"]
fn repository_of_another_user_is_reported() {
    let mut harness = ModuleHarness::new();
    let origin = create_origin(&harness);
    harness.apply(&MODULE, json!({"repo": "/scratch/origin", "dest": "/scratch/site"}));
    std::os::unix::fs::chown(harness.path("site"), Some(4711), None).expect("given");
    harness.environment = vec![("HOME".into(), origin.display().to_string())];
    let message = harness.expect_failure(
        &MODULE,
        json!({"repo": "/scratch/origin", "dest": "/scratch/site", "version": "next"}),
    );
    assert!(
        message.starts_with("git refuses to work in") && message.contains("another user"),
        "{message}"
    );
}

#[test]
fn clones_updates_and_keeps_local_changes() {
    let mut harness = ModuleHarness::new();
    harness.write("origin/f", "1");
    let origin = harness.path("origin");
    for line in ["init -q", "add f", "commit -q -m one", "tag v1"] {
        git(&origin, line);
    }
    harness.write("origin/f", "2");
    git(&origin, "commit -q -a -m two");
    let args = |version: &str| json!({"repo": "/scratch/origin", "dest": "/scratch/here", "version": version});
    let (outcome, changes) = harness.assert_converges(&MODULE, args("v1"));
    assert_eq!(
        (harness.read("here/f").as_deref(), return_value_text(&outcome, "before"), changes.len()),
        (Some("1"), "None".into(), 1)
    );
    let (outcome, _) = harness.assert_converges(&MODULE, args("HEAD"));
    assert_eq!(harness.read("here/f").as_deref(), Some("2"));
    assert_ne!(return_value_text(&outcome, "before"), return_value_text(&outcome, "after"));
    harness.write("here/f", "mine");
    assert!(harness.expect_failure(&MODULE, args("v1")).starts_with("Local modifications exist"));
    let mut forced = args("v1");
    forced["force"] = true.into();
    harness.assert_converges(&MODULE, forced);
    assert_eq!(harness.read("here/f").as_deref(), Some("1"));
    assert!(
        harness
            .expect_failure(&MODULE, args("no-such"))
            .contains("has no branch, tag or commit `no-such`")
    );
}

#[test]
fn repositories_without_a_working_tree_follow_all_branches() {
    let mut harness = ModuleHarness::new();
    let origin = create_origin(&harness);
    let args = |force: bool| json!({"repo": "/scratch/origin", "dest": "/scratch/site.git", "bare": true, "force": force});
    let list_refs = |harness: &ModuleHarness, dir: &str| {
        let words =
            ["for-each-ref", "--format=%(objectname) %(refname)", "refs/heads", "refs/tags"];
        String::from_utf8(
            Command::new("git")
                .args(words)
                .current_dir(harness.path(dir))
                .output()
                .expect("git runs")
                .stdout,
        )
        .expect("text")
    };
    harness.assert_converges(&MODULE, args(false));
    for (branch, text) in [("next", "3"), ("main", "4")] {
        git(&origin, &format!("checkout -q {branch}"));
        harness.write("origin/f", text);
        git(&origin, "commit -q -a -m more");
        let (outcome, changes) = harness.assert_converges(&MODULE, args(false));
        assert_eq!((changes.len(), changes[0].fields[0].name.as_str()), (1, branch));
        assert_eq!(
            return_value_text(&outcome, "before") == return_value_text(&outcome, "after"),
            branch == "next",
            "it shows the main branch first"
        );
        assert_eq!(list_refs(&harness, "site.git"), list_refs(&harness, "origin"));
    }
    // The remote rewrites its history; the dropped commit does not count as unpushed.
    git(&origin, "commit -q -a --amend -m another");
    harness.assert_converges(&MODULE, args(false));

    // Someone pushes to the bare repository.
    git(&harness.path(""), "clone -q site.git work");
    harness.write("work/f", "mine");
    git(&harness.path("work"), "commit -q -a -m mine");
    git(&harness.path("work"), "push -q origin main");
    let pushed = list_refs(&harness, "site.git");
    for _ in 0..2 {
        let message = harness.expect_failure(&MODULE, args(false));
        assert!(
            message.contains("unpushed commits that would be lost") && message.ends_with("mine"),
            "{message}"
        );
    }
    assert_eq!(list_refs(&harness, "site.git"), pushed);
    let (_, changes) = harness.assert_converges(&MODULE, args(true));
    assert!(
        changes[0].fields.iter().any(|field| field.name == "commits no server has"),
        "{changes:?}"
    );
    assert_eq!(list_refs(&harness, "site.git"), list_refs(&harness, "origin"));
}
