//! Output in a colour terminal contains no escape sequence that was printed as text, and none that
//! the program should not emit.

use regex::Regex;
use std::path::Path;
use std::sync::LazyLock;
use tests::Program;
use tests::program::binary_path;

/// Colours and styles, and the cursor movements of the progress display.
static EXPECTED_SEQUENCE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\x1b\[(?:[0-9;]*m|[0-9]*[ABK])").unwrap());
/// Any other control character, an escaped one, or the rest of a colour code.
static STRAY_SEQUENCE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]|\\u\{[0-9a-f]+\}|\\x1b|\[[0-9;]+m").unwrap()
});

const ANSIBLE_COMMANDS: [&str; 9] = [
    "ansible",
    "ansible-config",
    "ansible-console",
    "ansible-doc",
    "ansible-galaxy",
    "ansible-inventory",
    "ansible-playbook",
    "ansible-pull",
    "ansible-vault",
];

fn directory_with_programs() -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    for name in ANSIBLE_COMMANDS.into_iter().chain(["engine"]) {
        std::os::unix::fs::symlink(binary_path("engine"), directory.path().join(name)).unwrap();
    }
    directory
}

/// Runs a command in a pseudo-terminal in which `typed` is entered. Checks its exit code and escape
/// sequences, and returns the plain text.
#[track_caller]
fn run_in_terminal(directory: &Path, code: i32, command: &str, typed: &str) -> String {
    let script = r#"printf %s "$1" | script -qec "stty cols 100 rows 50; ./$0" /dev/null"#;
    let program = Program::new("sh", ["-c", script, command, typed], directory, directory);
    let program = program
        .with_env("NO_COLOR", "")
        .with_env("TERM", "xterm-256color")
        .with_env("XDG_STATE_HOME", directory.join("state"));
    let output = program.run().expect_exit(code).out;
    assert!(EXPECTED_SEQUENCE.is_match(&output), "`{command}` printed no colours:\n{output}");
    let plain = EXPECTED_SEQUENCE.replace_all(&output, "").replace('\r', "");
    assert_eq!(
        STRAY_SEQUENCE.find(&plain).map(|stray| stray.as_str()),
        None,
        "`{command}` printed:\n{plain}"
    );
    plain
}

#[test]
#[ignore = "needs script, from util-linux"]
fn the_help_of_every_command_is_clean() {
    let directory = directory_with_programs();
    let mut pending: Vec<String> =
        ANSIBLE_COMMANDS.into_iter().chain(["engine"]).map(str::to_owned).collect();
    let mut checked = Vec::new();
    while let Some(command) = pending.pop() {
        let help = run_in_terminal(directory.path(), 0, &format!("{command} --help"), "");
        assert!(help.contains("Usage: "), "{command}: {help}");
        // `engine` lists its commands in groups, of which this is the first.
        let listed = help
            .lines()
            .skip_while(|line| !["Commands:", "Plan and apply:"].contains(line))
            .skip(1)
            .take_while(|line| !line.is_empty() || command == "engine")
            .take_while(|line| *line != "Options:");
        let names = listed
            .filter_map(|line| line.strip_prefix("  ")?.split(' ').next())
            .filter(|name| !["", "help"].contains(name));
        pending.extend(names.map(|name| format!("{command} {name}")));
        checked.push(command);
    }
    assert!(
        checked.iter().any(|command| command == "engine galaxy collection install"),
        "{checked:?}"
    );
}

#[test]
#[ignore = "needs script, from util-linux"]
fn an_interactive_apply_asks_about_a_change_that_was_not_in_its_plan() {
    let site = "- hosts: localhost
  gather_facts: false
  tasks:
    - {shell: echo precious > stray; chmod 600 site.yaml, changed_when: false}
    - {stat: {path: site.yaml, get_checksum: false}, register: site}
    - file: {path: '{{ (site.stat.mode == \"0600\") | ternary(\"stray\", \"other\") }}', state: absent}
    - copy: {dest: last, content: reviewed}";
    for (answer, code, is_approved) in [("yes", 0, true), ("no", 5, false)] {
        let directory = directory_with_programs();
        std::fs::write(directory.path().join("site.yaml"), site).unwrap();
        let output =
            run_in_terminal(directory.path(), code, "engine apply", &format!("yes\n{answer}\n"));
        let (_, question) =
            output.split_once("This was not in the plan that you confirmed").expect(&output);
        assert!(question.contains("- file stray"), "{output}");
        let exists = |name: &str| directory.path().join(name).exists();
        assert_eq!((exists("stray"), exists("last")), (!is_approved, is_approved), "{output}");
    }
}

#[test]
#[ignore = "needs script, from util-linux"]
fn errors_plans_and_applies_are_clean() {
    let directory = directory_with_programs();
    let site = "- hosts: localhost
  tasks:
    - {name: Write a file, copy: {dest: greeting, content: \"hello\\nworld\\n\"}, tags: files}
    - {name: Wait, command: sleep 1}
    - {name: Fail, fail: , ignore_errors: true}";
    for (name, content) in [
        ("site.yaml", site),
        ("greeting", "hello\nthere\n"),
        ("broken.yaml", "- hosts: all\n  taks: []"),
    ] {
        std::fs::write(directory.path().join(name), content).unwrap();
    }
    for (code, command, typed, expected) in [
        (1, "engine", "", "Usage: engine"),
        (1, "engine aply", "", "'apply'"),
        (1, "engine plan --format mardown", "", "'markdown'"),
        (1, "engine plan broken.yaml", "", "has no keyword `taks`"),
        (0, "engine plan --skip-tags other", "", "+world"),
        (0, "engine apply", "yes\n", "2 changed"),
        (0, "ansible-playbook site.yaml", "", "PLAY RECAP"),
    ] {
        let output = run_in_terminal(directory.path(), code, command, typed);
        assert!(output.contains(expected), "`{command}` printed:\n{output}");
    }
}
