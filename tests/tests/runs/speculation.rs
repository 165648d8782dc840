//! Speculation that happens only on remote hosts: includes that are expanded before their turn, and
//! content that is sent before it is requested. `node-0` is always the slow host.

use tests::{Hosts, Program};

const EXPANDED_EARLY: &str = "expanded an include before its turn";

struct Fixture {
    hosts: Hosts,
    directory: tempfile::TempDir,
}

impl Fixture {
    fn new() -> Fixture {
        let fixture =
            Fixture { hosts: Hosts::for_test(2, &[]), directory: tempfile::tempdir().unwrap() };
        fixture.write("hosts.yaml", &fixture.hosts.inventory("root"));
        fixture.write("mark.yaml", "- lineinfile: {path: /srv/log, line: included, create: true}");
        fixture
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.directory.path().join(name), text).unwrap();
    }

    /// Applies these lines of a play to emptied hosts, and returns the debug log.
    #[track_caller]
    fn apply(&self, code: i32, lines: &[&str]) -> String {
        (0..2).for_each(|index| _ = self.hosts.sh(index, "rm -rf /srv/*; touch /srv/log"));
        // The first play finds out that the hosts are remote.
        let play = "- hosts: all\n  gather_facts: false\n  tasks:";
        self.write("site.yaml", &format!("{play} [ping: ]\n{play}\n  {}\n", lines.join("\n  ")));
        let (arguments, directory) =
            (["apply", "--yes", "-i", "hosts.yaml", "site.yaml"], self.directory.path());
        let engine = Program::engine(arguments, directory, directory);
        engine.with_env("ENGINE_LOG", "run=debug").run().expect_exit(code).printed()
    }

    fn logs(&self) -> [String; 2] {
        [0, 1].map(|index| self.hosts.sh(index, "xargs </srv/log").trim().to_owned())
    }
}

/// Returns a task that takes a second on `node-0`, and then exits with this code.
fn slow_task(code: i32) -> String {
    let validate = format!("sh -c 'sleep 1; exit {code}' %s");
    format!(
        "- {{lineinfile: {{path: /srv/log, line: slow, validate: \"{validate}\"}}, when: inventory_hostname == 'node-0', register: slow}}"
    )
}

#[test]
#[ignore = "needs test hosts"]
fn included_tasks_have_no_effect_before_their_turn() {
    let fixture = Fixture::new();
    let include = "- include_tasks: mark.yaml";
    let last = "- lineinfile: {path: /srv/log, line: last}";

    let log = fixture.apply(0, &[&slow_task(0), include, last]);
    assert!(log.contains(EXPANDED_EARLY), "{log}");
    assert_eq!(fixture.logs(), ["slow included last", "included last"]);

    let log = fixture.apply(3, &[&slow_task(1), include, last]);
    assert!(log.contains(EXPANDED_EARLY), "{log}");
    assert_eq!(fixture.logs(), ["", "included last"]);

    let log = fixture.apply(3, &[&slow_task(1), include, last, "any_errors_fatal: true"]);
    assert!(log.contains(EXPANDED_EARLY), "{log}");
    assert_eq!(fixture.logs(), ["", ""]);
}

#[test]
#[ignore = "needs test hosts"]
fn an_include_waits_if_unfinished_tasks_can_change_it() {
    let fixture = Fixture::new();
    let assert_waits = |code: i32, lines: &[&str], expected: [&str; 2]| {
        let log = fixture.apply(code, lines);
        assert!(!log.contains(EXPANDED_EARLY), "{lines:?}\n{log}");
        assert_eq!(fixture.logs(), expected, "{lines:?}");
    };
    let if_changed = "- {include_tasks: mark.yaml, when: slow is changed}";
    assert_waits(0, &[&slow_task(0), if_changed], ["slow included", ""]);

    let random = "- {include_tasks: mark.yaml, when: 9 | random >= 0}";
    assert_waits(0, &[&slow_task(0), random], ["slow included", "included"]);

    let failure = format!("  {}", slow_task(1));
    let rescue = [
        "- block:",
        &failure,
        "  rescue:",
        "  - include_tasks: mark.yaml",
        "any_errors_fatal: true",
    ];
    assert_waits(0, &rescue, ["included", "included"]);

    // A syntax error ends the run, but only after the earlier tasks.
    fixture.write("broken.yaml", "- [");
    let earlier = "- lineinfile: {path: /srv/log, line: earlier}";
    let broken = [&slow_task(0), earlier, "- include_tasks: broken.yaml"];
    assert_waits(1, &broken, ["slow earlier", "earlier"]);
}

#[test]
#[ignore = "needs test hosts"]
fn content_that_is_sent_in_advance_reaches_the_right_files() {
    let fixture = Fixture::new();
    fixture.write("app.j2", "{{ inventory_hostname }}-{{ template_destpath | basename }}\n");
    let tasks = ["a", "b", "c", "d", "e"]
        .map(|name| format!("- template: {{src: app.j2, dest: /srv/app-{name}}}"));
    fixture.apply(0, &tasks.each_ref().map(String::as_str));
    for index in 0..2 {
        let expected = ["a", "b", "c", "d", "e"].map(|name| format!("node-{index}-app-{name}"));
        assert_eq!(fixture.hosts.sh(index, "cat /srv/app-* | xargs").trim(), expected.join(" "));
    }
}
