//! Tests for `command.rs`.

use super::*;
use std::sync::Arc;

fn run_command(command: &Command) -> Result<Output, ModuleError> {
    run(
        command,
        &CommandContext {
            environment: &[("T".into(), "task".into())],
            deadline: None,
            children: &ChildProcesses::default(),
        },
    )
}

fn sh(script: &str) -> Command {
    Command::new(["sh", "-c", script])
}

fn failure(result: Result<Output, ModuleError>) -> String {
    match result {
        Err(ModuleError::Failed(failure)) => failure.message,
        other => panic!("no failure: {other:?}"),
    }
}

#[test]
fn reports_exit_status() {
    for (script, code, stdout, stderr) in [
        ("echo a; echo b >&2; exit 3", 3, "a\n", "b\n"),
        ("kill -9 $$", 137, "", ""),
        ("printf %s \"$T\"", 0, "task", ""),
        ("cat", 0, "", ""),
    ] {
        let output = run_command(&sh(script)).expect("runs");
        assert_eq!(
            (output.code, output.stdout_text().as_str(), output.stderr_text().as_str()),
            (code, stdout, stderr),
            "{script}"
        );
    }
}

#[test]
fn programs_of_modules_are_found_whatever_path_a_task_sets() {
    let environment = [("PATH".to_string(), "/nowhere".to_string())];
    let context = CommandContext {
        environment: &environment,
        deadline: None,
        children: &ChildProcesses::default(),
    };
    let command = Command::new(["sh", "-c", "printf %s \"$PATH\""]);
    assert_eq!(run(&command, &context).expect("found").stdout_text(), "/nowhere");
    assert!(failure(run(&Command { of_task: true, ..command }, &context)).contains("not found"));
}

#[test]
fn takes_input_environment_and_directory() {
    let command = Command {
        stdin: Some(b"in".to_vec()),
        cwd: Some("/".into()),
        environment: vec![("T".into(), "own".into())],
        ..sh("cat; printf ' %s %s' \"$T\" \"$PWD\"")
    };
    assert_eq!(run_command(&command).expect("runs").stdout_text(), "in own /");
}

#[test]
fn transfers_large_input_and_output_without_deadlock() {
    let large_input = vec![b'x'; 3 << 20];
    let command =
        Command { stdin: Some(large_input.clone()), ..sh("cat; head -c 1000000 /dev/zero >&2") };
    let output = run_command(&command).expect("runs");
    assert_eq!(
        (output.stdout.len(), output.stderr.len(), output.cut),
        (large_input.len(), 1_000_000, false)
    );
}

#[test]
fn excess_output_is_truncated() {
    let output = run_command(&sh("head -c 67108870 /dev/zero")).expect("runs");
    assert_eq!((output.stdout.len(), output.cut), (MAX_OUTPUT_BYTES, true));
}

#[test]
fn timeout_kills_the_process_group() {
    let started = Instant::now();
    let command =
        Command { timeout: Some(Duration::from_millis(200)), ..sh("echo begun; sleep 60 & wait") };
    let message = failure(run_command(&command));
    assert!(message.contains("was terminated after") && message.contains("sleep 60"), "{message}");
    assert!(started.elapsed() < Duration::from_secs(20));
}

#[test]
fn kills_a_program_that_ignores_sigterm() {
    let command = Command {
        timeout: Some(Duration::from_millis(100)),
        ..sh("trap '' TERM; while :; do sleep 0.1; done")
    };
    assert!(failure(run_command(&command)).contains("was terminated"));
}

#[test]
fn does_not_wait_for_a_daemon_left_behind() {
    let started = Instant::now();
    let output =
        run_command(&sh("sleep 60 & head -c 60000 /dev/zero; echo started")).expect("runs");
    assert_eq!(
        (output.stdout.len(), output.stdout_text().ends_with("started\n")),
        (60_008, true),
        "all that was written by its end"
    );
    assert!(started.elapsed() < Duration::from_secs(60));
}

#[test]
fn another_thread_can_kill_it() {
    let children = Arc::new(ChildProcesses::default());
    let other = Arc::clone(&children);
    let ender = std::thread::spawn(move || {
        std::thread::sleep(Duration::from_millis(200));
        other.shut_down();
    });
    let context = CommandContext { environment: &[], deadline: None, children: &children };
    assert!(failure(run(&sh("sleep 60"), &context)).contains("connection to this host ended"));
    ender.join().expect("ends");
    assert!(failure(run(&sh("true"), &context)).contains("was not run"));
}

#[test]
fn searches_sbin_directories() {
    let all = "/usr/local/bin:/usr/bin:/bin:/usr/local/sbin:/usr/sbin:/sbin";
    for (inherited_path, expected) in [
        ("", all),
        (
            "/opt/x:/bin:/usr/bin",
            "/opt/x:/bin:/usr/bin:/usr/local/bin:/usr/local/sbin:/usr/sbin:/sbin",
        ),
    ] {
        assert_eq!(with_standard_directories(inherited_path.into()), expected);
    }
}

#[test]
fn dies_with_its_parent() {
    // The parent-death signal is sent when the spawning thread exits, just as when the whole
    // process does.
    let start = || {
        let children = ChildProcesses::default();
        spawn(
            &sh("sleep 60"),
            &CommandContext { environment: &[], deadline: None, children: &children },
            None,
        )
        .expect("starts")
    };
    let mut child = std::thread::spawn(start).join().expect("no panic");
    assert_eq!(child.wait().expect("waited").signal(), Some(9));
}

#[test]
fn start_failures_name_the_program() {
    let cases = [
        (Command::new(["no-such-program"]), "cannot run `no-such-program`: not found on this host"),
        (Command::new(["/no/such"]), "cannot run `/no/such`: not found: there is no such file"),
        (Command::new(["/etc"]), "cannot run `/etc`: Permission denied"),
        (
            Command { cwd: Some("/no/dir".into()), ..sh("true") },
            "cannot run `sh` in /no/dir: there is no such directory",
        ),
        (Command::default(), "there is no program to run"),
    ];
    for (command, expected) in cases {
        let message = failure(run_command(&command));
        assert!(message.starts_with(expected), "{message}");
    }
}

#[test]
fn quotes_and_splits_as_a_shell() {
    for (line, split) in [
        ("a 'b c' \"d $e\" f\\ g", vec!["a", "b c", "d $e", "f g"]),
        ("x=\"a \\\"b\\\"\" ''", vec!["x=a \"b\"", ""]),
        ("", vec![]),
        ("it\"'\"s", vec!["it's"]),
    ] {
        let found = split_words(line).expect("complete");
        assert_eq!(found, split);
        assert_eq!(
            split_words(&Command::new(found.clone()).command_line()).expect("quoted"),
            found
        );
    }
    assert!(
        split_words("a 'b").is_err() && split_words("a \\").is_err() && split_words("\"").is_err()
    );
    assert_eq!(
        Command::new(["echo", "it's", "", "/a-b"]).command_line(),
        r"echo 'it'\''s' '' /a-b"
    );
}
