//! `engine run`: runs a single task on hosts without a playbook.

use crate::support::launcher;
use std::process::Stdio;

#[test]
fn runs_commands_and_modules_immediately() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(
        dir.path().join("hosts"),
        "a ansible_connection=local\nb ansible_connection=local\n",
    )
    .unwrap();
    let run = |code: i32, args: &[&str]| {
        let mut command = launcher::engine();
        command
            .args(["run", "-i", "hosts"])
            .args(args)
            .current_dir(dir.path())
            .env("HOME", dir.path())
            .env("XDG_STATE_HOME", dir.path().join("state"))
            .stdin(Stdio::null());
        launcher::run(&mut command, code)
    };
    let output = run(0, &["all", "echo $((6 * 7)) | cat"]);
    assert!(
        output.contains("a | CHANGED | rc=0 >>\n42\n") && output.contains("b | CHANGED"),
        "a shell command line: {output}"
    );
    assert!(
        run(0, &["a", "printf", "%s", "-n $HOME"]).contains(">>\n-n $HOME"),
        "a command's arguments are as they were written"
    );
    assert!(
        run(0, &["-a", "echo one text", "a"]).contains(">>\none text\n"),
        "the syntax of `ansible` is accepted"
    );
    assert!(
        run(0, &["a", "-m", "file", "-a", "path=folder state=directory", "-C"])
            .contains("\"changed\": true")
    );
    let file = dir.path().join("made").display().to_string();
    let copy_args =
        ["a", "--module", "copy", "content=two words", &format!("dest={file}")].map(str::to_owned);
    let copy_args: Vec<&str> = copy_args.iter().map(String::as_str).collect();
    assert!(
        run(0, &[&["--check"], &copy_args[..]].concat()).contains("\"changed\": true")
            && !dir.path().join("made").exists()
    );
    assert!(run(0, &copy_args).contains("a | CHANGED"));
    assert!(run(0, &copy_args).contains("a | SUCCESS"));
    assert_eq!(std::fs::read_to_string(&file).unwrap(), "two words");
    assert!(
        !dir.path().join("state/engine/ledger.json").exists(),
        "an ad hoc task declares no state"
    );
    assert!(
        run(0, &["--check", "a", "touch", "no"]).contains("a | would run")
            && !dir.path().join("no").exists()
    );
    assert!(run(3, &["b", "false"]).contains("b | FAILED | rc=1"));
    assert!(run(1, &["all"]).contains("nothing to run"));
    assert!(run(1, &["all", "-m", "copyy", "x=1"]).contains("copy"), "an unknown module");
}
