//! Tests for `bootstrap.rs`.

use super::*;
use crate::startup::executable::{Executable, Identity};
use crate::startup::platform::Platform;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::io::AsyncReadExt;

const CLAIM: &str = "Y2xhaW0";

/// Creates a fake agent script that prints its first argument and `number` if it receives the
/// claim.
fn fake_agent(dir: &Path, number: u32) -> Program {
    let path = dir.join(format!("program-{number}"));
    std::fs::write(
        &path,
        format!("#!/bin/sh\n[ \"$2$3\" = --claim{CLAIM} ] && echo \"$1 {number} $(umask)\"\n"),
    )
    .unwrap();
    Program::at(&path)
}

/// Runs the shell code in `prelude` and then the bootstrap script in `shell` with this home
/// directory. Returns the agent's output.
async fn run_bootstrap(
    shell: &[&str],
    home: &Path,
    program: &Program,
    forms: &[UploadFormat],
    prelude: &str,
) -> Result<String> {
    let home = format!("HOME={}", home.display());
    let mut forms = forms.to_vec();
    let mut started = loop {
        let line = format!(
            "{prelude}{}",
            script(
                &program.agents().await?,
                &forms,
                &arguments(Some(CLAIM)),
                AgentLocation::Home,
                program.fallback_dir_of("web").as_deref()
            )
        );
        let args: Vec<&str> = ["-u", "XDG_CACHE_HOME", &home]
            .into_iter()
            .chain(shell.iter().copied())
            .chain(["-c", &line])
            .collect();
        let channel = Channel::spawn_local("/usr/bin/env".as_ref(), "env".as_ref(), &args).unwrap();
        let mut shell = Shell::new("web", channel, None, agent_log::capture_stderr);
        let message = shell.read_message().await?;
        match drive_bootstrap(shell, message, program).await? {
            StartOutcome::OtherPlatform(uname) => program.load_agent_for("web", &uname)?,
            received => {
                if let Some(started) = received.started_or_drop_compression(&mut forms)? {
                    break started;
                }
            }
        }
    };
    let mut output = String::new();
    started.stdout.read_to_string(&mut output).await.unwrap();
    Ok(output)
}

fn cached_agents(home: &Path) -> Vec<PathBuf> {
    let found = std::fs::read_dir(home.join(".cache/engine")).unwrap().map(|e| e.unwrap().path());
    let mut found: Vec<PathBuf> =
        found.filter(|path| path.to_string_lossy().contains("/agent-")).collect();
    found.sort();
    found
}

fn installed_shells() -> Vec<Vec<&'static str>> {
    let all = [vec!["sh"], vec!["bash"], vec!["busybox", "sh"]];
    all.into_iter()
        .filter(|shell| {
            std::process::Command::new(shell[0])
                .args(&shell[1..])
                .args(["-c", ":"])
                .output()
                .is_ok()
        })
        .collect()
}

#[test]
fn script_works_in_every_login_shell() {
    for location in [AgentLocation::Home, AgentLocation::TempDir, AgentLocation::Shared] {
        let agent = Executable::from_file("agent".as_ref(), "agent".as_ref(), Platform::local());
        let script = script(
            &[(agent.into(), Identity { hash: "ab".repeat(32), size: 5, core: None })],
            &UploadFormat::ALL,
            &arguments(None),
            location,
            Some("$HOME/tmp"),
        );
        assert!(!script.contains(['\'', '\\', '!', '\n']), "{script}");
    }
}

#[tokio::test]
async fn agent_is_sent_once_and_resent_if_damaged() {
    for shell in installed_shells() {
        for forms in (0..=UploadFormat::ALL.len()).map(|from| &UploadFormat::ALL[from..]) {
            let dir = tempfile::tempdir().unwrap();
            let program = fake_agent(dir.path(), 1);
            let umask = String::from_utf8(
                std::process::Command::new("sh").args(["-c", "umask"]).output().unwrap().stdout,
            )
            .unwrap();
            let expected = format!("agent 1 {umask}");
            assert_eq!(
                run_bootstrap(&shell, dir.path(), &program, forms, "").await.unwrap(),
                expected,
                "{shell:?}"
            );
            let files = cached_agents(dir.path());
            assert_eq!(files.len(), 1, "{files:?}");
            let inode = std::fs::metadata(&files[0]).unwrap().ino();
            assert_eq!(std::fs::metadata(&files[0]).unwrap().mode() & 0o777, 0o700);
            assert_eq!(
                run_bootstrap(&shell, dir.path(), &program, forms, "echo Welcome; printf unended;")
                    .await
                    .unwrap(),
                expected
            );
            assert_eq!(std::fs::metadata(&files[0]).unwrap().ino(), inode, "found, not sent");
            let failing_checksum = "sha256sum() { echo read again >&2; return 1; };";
            assert_eq!(
                run_bootstrap(&shell, dir.path(), &program, forms, failing_checksum).await.unwrap(),
                expected
            );
            assert_eq!(std::fs::metadata(&files[0]).unwrap().ino(), inode, "found, not read");
            let broken = std::fs::read_to_string(&files[0]).unwrap().replace('1', "2");
            std::fs::write(&files[0], broken).unwrap();
            assert_eq!(
                run_bootstrap(&shell, dir.path(), &program, forms, "").await.unwrap(),
                expected
            );
            assert_ne!(std::fs::metadata(&files[0]).unwrap().ino(), inode, "sent again");
        }
    }
}

#[tokio::test]
async fn falls_back_to_another_format_if_unpacking_fails() {
    let dir = tempfile::tempdir().unwrap();
    let program = fake_agent(dir.path(), 1);
    let broken_decompressors = "zstd() { cat; }; xz() { echo XZ Utils; }; gzip() { echo; };";
    assert!(
        run_bootstrap(&["sh"], dir.path(), &program, &UploadFormat::ALL, broken_decompressors)
            .await
            .unwrap()
            .starts_with("agent 1 ")
    );
    assert_eq!(cached_agents(dir.path()).len(), 1);
}

#[tokio::test]
async fn large_agents_are_sent_in_chunks() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("program");
    let mut bytes = b"#!/bin/sh\nwc -c < $0\nexit\n".to_vec();
    let mut state = 1_u64;
    bytes.extend((0..3 * UPLOAD_CHUNK_BYTES).map(|_| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 56) as u8
    }));
    std::fs::write(&path, &bytes).unwrap();
    let program = Program::at(&path);
    assert!(
        program.agents().await.unwrap()[0].0.compressed(UploadFormat::Gzip).await.unwrap().len()
            > 2 * UPLOAD_CHUNK_BYTES
    );
    for forms in (0..=UploadFormat::ALL.len()).map(|from| &UploadFormat::ALL[from..]) {
        let home = dir.path().join(forms.len().to_string());
        std::fs::create_dir(&home).unwrap();
        let output = run_bootstrap(&["sh"], &home, &program, forms, "").await.unwrap();
        assert_eq!(output.trim(), bytes.len().to_string());
    }
}

#[tokio::test]
async fn links_are_ignored_and_old_agents_removed() {
    let dir = tempfile::tempdir().unwrap();
    for number in 1..=4 {
        let program = fake_agent(dir.path(), number);
        assert!(
            run_bootstrap(&["sh"], dir.path(), &program, &UploadFormat::ALL[1..], "")
                .await
                .unwrap()
                .starts_with(&format!("agent {number} "))
        );
    }
    assert_eq!(cached_agents(dir.path()).len(), 2);
    assert_eq!(
        std::fs::read_dir(dir.path().join(".cache/engine")).unwrap().count(),
        4,
        "each with what was seen of it"
    );
    let program = fake_agent(dir.path(), 5);
    let cached_path = dir
        .path()
        .join(".cache/engine")
        .join(format!("agent-{}", program.agents().await.unwrap()[0].1.hash));
    std::fs::set_permissions(&program.path, std::os::unix::fs::PermissionsExt::from_mode(0o755))
        .unwrap();
    std::os::unix::fs::symlink(&program.path, &cached_path).unwrap();
    run_bootstrap(&["sh"], dir.path(), &program, &UploadFormat::ALL[1..], "").await.unwrap();
    assert!(
        std::fs::symlink_metadata(&cached_path).unwrap().is_file(),
        "a link is replaced by the agent itself"
    );
}

#[tokio::test]
async fn partial_uploads_are_cleaned_up() {
    let dir = tempfile::tempdir().unwrap();
    let directory = dir.path().join(".cache/engine");
    std::fs::create_dir_all(&directory).unwrap();
    let hours_ago = |hours: u64| std::time::SystemTime::now() - Duration::from_secs(hours * 3600);
    for (name, age) in [(".new-1", 2), (".new-2.zst", 2), (".new-3", 0)] {
        std::fs::File::create(directory.join(name)).unwrap().set_modified(hours_ago(age)).unwrap();
    }
    run_bootstrap(&["sh"], dir.path(), &fake_agent(dir.path(), 1), &UploadFormat::ALL[1..], "")
        .await
        .unwrap();
    let left = std::fs::read_dir(&directory)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap());
    assert_eq!(left.filter(|name| name.starts_with(".new-")).collect::<Vec<_>>(), [".new-3"]);
}

#[tokio::test]
async fn each_machine_gets_its_own_agent() {
    for shell in installed_shells() {
        let dir = tempfile::tempdir().unwrap();
        let native = fake_agent(dir.path(), 1);
        std::fs::copy(&fake_agent(dir.path(), 2).path, dir.path().join("engine-agent-i686"))
            .unwrap();
        let fake_i686 = "uname() { echo Linux i686; }; read() { if [ \"$2\" = m ]; then m=i686; else command read \"$@\"; fi; };";
        for (prelude, number) in [("", 1), (fake_i686, 2), (fake_i686, 2), ("", 1)] {
            let output =
                run_bootstrap(&shell, dir.path(), &native, &UploadFormat::ALL[1..], prelude)
                    .await
                    .unwrap();
            assert!(output.starts_with(&format!("agent {number} ")), "{shell:?}: {output}");
        }
        assert_eq!(cached_agents(dir.path()).len(), 2, "both are kept");
    }
}

#[tokio::test]
async fn configured_directory_replaces_the_home_directory() {
    let dir = tempfile::tempdir().unwrap();
    let (program, fallback_dir) = (fake_agent(dir.path(), 1), dir.path().join("named"));
    program.set_fallback_dir("web", &fallback_dir.display().to_string());
    let output =
        run_bootstrap(&["sh"], &dir.path().join("missing"), &program, &UploadFormat::ALL[1..], "")
            .await
            .unwrap();
    assert!(output.starts_with("agent 1 "), "{output}");
    let kept = std::fs::read_dir(fallback_dir)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap());
    assert!(kept.into_iter().all(|name| name.starts_with(".engine-")));
}

#[tokio::test]
async fn unsupported_hosts_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    let program = fake_agent(dir.path(), 1);
    let foreign = "uname() { echo Linux riscv64; };";
    let error = run_bootstrap(&["sh"], dir.path(), &program, &UploadFormat::ALL[1..], foreign)
        .await
        .err()
        .unwrap();
    assert_eq!(
        error.summary,
        "web is a `Linux riscv64` machine, and this program has no agent for it"
    );
    let disk_full = "head() { echo no space >&2; return 1; };";
    let error = run_bootstrap(&["sh"], dir.path(), &program, &[UploadFormat::Gzip], disk_full)
        .await
        .err()
        .unwrap();
    assert_eq!(
        (error.summary.as_str(), &error.notes[0][..]),
        ("the agent upload was incomplete on web", "no space")
    );
    let error = run_bootstrap(
        &["sh"],
        dir.path(),
        &program,
        &UploadFormat::ALL[1..],
        "echo This account is closed; exit 1;",
    )
    .await
    .err()
    .unwrap();
    assert_eq!(error.summary, "web does not run shell commands");
    assert!(error.notes.iter().any(|note| note == "This account is closed"), "{:?}", error.notes);
}
