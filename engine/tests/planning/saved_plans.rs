//! Saved plans: an apply makes the reviewed changes or none at all.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use crate::support::plans::with_valid_digest;
use insta::assert_snapshot;
use std::path::Path;

const SITE: &str = r#"
- hosts: all
  gather_facts: false
  vars:
    root: "{{ playbook_dir }}/out/{{ inventory_hostname }}"
  tasks:
    - name: Make the folder
      file: {path: "{{ root }}", state: directory, mode: "0755"}
    - name: Write the settings
      copy:
        dest: "{{ root }}/settings"
        mode: "0644"
        content: "{{ lookup('file', 'words') }} {{ extra | default('') }}\n{{ secret | default('') }}\n"
      notify: Count
    - name: Look
      command: cat {{ root }}/settings
      register: looked
      changed_when: false
    - name: Keep what was seen
      copy: {dest: "{{ root }}/seen", content: "{{ looked.stdout }}", mode: "0644"}
  handlers:
    - name: Count
      shell: echo once >> {{ root }}/counted
"#;

struct Site(tempfile::TempDir);

impl Site {
    fn new() -> Site {
        let directory = tempfile::tempdir().unwrap();
        let site = Site(directory);
        site.write("site.yaml", SITE);
        site.write("words", "one\n");
        site.write("hosts", "a ansible_connection=local\nb ansible_connection=local\n");
        std::fs::create_dir(site.path().join("out")).unwrap();
        site
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.path().join(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path().join(name)).unwrap_or_else(|e| e.to_string())
    }

    /// Returns the exit code and output, with anything that varies between runs masked.
    fn engine(&self, args: &[&str]) -> String {
        // Other tests use the same host names, so keep their state separate.
        let mut command = launcher::isolated(self.path(), "/dev/null", self.path().join(".state"));
        let output = command.args(args).env("USER", "me").output().unwrap();
        let printed = launcher::without_run_id(&launcher::output_text(&output));
        let machine = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
        let printed = printed
            .replace(&self.path().display().to_string(), "[site]")
            .replace(&format!("me@{}", machine.trim()), "me@here");
        let masked = mask_times(&printed);
        format!("exit {}\n{masked}", output.status.code().unwrap())
    }
}

/// Replaces timestamps and durations with `T`.
fn mask_times(output: &str) -> String {
    let word = |word: &str| {
        let seconds =
            word.strip_suffix('s').is_some_and(|n| n.contains('.') && n.parse::<f64>().is_ok());
        let stamp =
            word.len() >= 20 && word.starts_with("20") && word.contains("T") && word.contains("Z");
        if seconds || stamp { "T".to_string() } else { word.to_string() }
    };
    output
        .lines()
        .map(|line| line.split(' ').map(word).collect::<Vec<_>>().join(" "))
        .collect::<Vec<_>>()
        .join("\n")
}

#[test]
fn reviewed_plan_is_applied_once() {
    let site = Site::new();
    let planned = site.engine(&["plan", "-i", "hosts", "--out", "plan.json"]);
    assert!(planned.ends_with("\nSaved: `engine apply plan.json` does exactly this."), "{planned}");
    let (planned, _) = planned.split_once("\nSaved: ").unwrap();
    assert_eq!(
        site.engine(&["show", "plan.json"]),
        planned,
        "a saved plan is shown as it was first printed"
    );
    assert_eq!(site.read("out/a/settings"), "No such file or directory (os error 2)");
    let applied = site.engine(&["apply", "plan.json"]);
    assert!(applied.starts_with("exit 0\n"), "{applied}");
    assert_eq!(site.read("out/b/settings"), "one \n");
    assert_eq!(site.read("out/b/seen"), "one ");
    assert_eq!(site.read("out/a/counted"), "once\n");
    assert_snapshot!(site.engine(&["apply", "plan.json"]), @r"
    exit 0
    Nothing to do: the plan `plan.json` was fully applied on T by me@here, and nothing has changed since.
    ");
}

#[test]
fn copy_of_an_applied_plan_is_also_spent() {
    let site = Site::new();
    site.write("pay.yaml", "- hosts: all\n  gather_facts: false\n  tasks:\n    - shell: echo paid >>{{ playbook_dir }}/payments\n");
    site.engine(&["plan", "-i", "hosts", "pay.yaml", "--out", "plan.json"]);
    std::fs::copy(site.path().join("plan.json"), site.path().join("copy.json")).unwrap();
    let output = site.engine(&["apply", "--yes", "plan.json"]);
    assert!(output.starts_with("exit 0"), "{output}");
    for _ in 0..2 {
        insta::allow_duplicates! {
            assert_snapshot!(site.engine(&["apply", "--yes", "copy.json"]), @r"
            exit 0
            Nothing to do: the plan `copy.json` was fully applied on T by me@here, and nothing has changed since.
            ");
        }
    }
    assert_eq!(site.read("payments"), "paid\npaid\n", "once for each host");
}

#[test]
fn rerun_job_reports_that_the_plan_is_already_applied() {
    let site = Site::new();
    site.engine(&["plan", "-i", "hosts", "--out", "plan.json"]);
    std::fs::copy(site.path().join("plan.json"), site.path().join("copy.json")).unwrap();
    assert!(site.engine(&["apply", "plan.json"]).starts_with("exit 0"));
    // The hosts no longer match the plan's starting state, because they are in its target state.
    assert_snapshot!(site.engine(&["apply", "copy.json"]), @r"
    exit 0
    Nothing to do: the plan `copy.json` was fully applied on T by me@here, and nothing has changed since.
    ");
    assert_eq!(site.read("out/a/counted"), "once\n");
}

#[test]
fn interrupted_plan_is_not_marked_done() {
    let site = Site::new();
    site.write(
        "pay.yaml",
        r#"
- hosts: all
  gather_facts: false
  vars: {out: "{{ playbook_dir }}/out"}
  tasks:
    - shell: echo {{ inventory_hostname }} >>{{ out }}/payments
    - shell: test -e {{ out }}/ready
      when: inventory_hostname == 'b'
    - copy: {dest: "{{ out }}/{{ inventory_hostname }}", content: "paid\n"}
"#,
    );
    site.engine(&["plan", "-i", "hosts", "pay.yaml", "--out", "plan.json"]);
    for copy in ["second.json", "third.json", "fourth.json"] {
        std::fs::copy(site.path().join("plan.json"), site.path().join(copy)).unwrap();
    }
    assert!(site.engine(&["apply", "plan.json"]).starts_with("exit 3"));
    for plan in ["plan.json", "second.json"] {
        let output = site.engine(&["apply", plan]);
        let expected = "note: on T by me@here; a plan is applied once\nhint: plan again; `--resume` continues an interrupted apply";
        assert_eq!(
            output,
            format!("exit 5\nerror: the plan `{plan}` has been applied\n{expected}")
        );
    }
    site.write("out/ready", "");
    let resumed = site.engine(&["apply", "--resume", "third.json"]);
    assert!(resumed.starts_with("exit 0"), "{resumed}");
    let output = site.engine(&["apply", "fourth.json"]);
    assert!(output.starts_with("exit 0\nNothing to do:"), "{output}");
    let mut payments: Vec<String> = site.read("out/payments").lines().map(str::to_owned).collect();
    payments.sort();
    assert_eq!(payments, ["a", "b"]);
    assert_eq!(site.read("out/b"), "paid\n");
}

#[test]
fn host_that_differs_from_the_plan_is_left_unchanged() {
    let site = Site::new();
    site.engine(&["plan", "-i", "hosts", "--out", "plan.json"]);
    std::fs::create_dir(site.path().join("out/a")).unwrap();
    site.write("out/a/settings", "somebody's\n");
    let output = site.engine(&["apply", "plan.json"]);
    assert_eq!(site.read("out/a/settings"), "somebody's\n");
    assert_eq!(site.read("out/b/settings"), "one \n", "the other host is unchanged");
    assert!(output.starts_with("exit 5\n"), "{output}");
    assert_snapshot!(output[output.find("error: ").unwrap()..], @r"
    error: a no longer matches the plan; nothing is changed there
    note: directory [site]/out/a: expected to create, found no such change is needed  # Make the folder (site.yaml:7)
    note: file [site]/out/a/settings: expected to create, found to change (content)  # Write the settings (site.yaml:9)
    hint: plan again, and have it reviewed
    ");
}

#[test]
fn tasks_after_an_unexpected_failure_are_not_called_unnecessary() {
    let site = Site::new();
    site.write(
        "site.yaml",
        r#"
- hosts: a
  gather_facts: false
  tasks:
    - file: {path: "{{ playbook_dir }}/out/before", state: directory, mode: "0755"}
    - slurp: {src: "{{ playbook_dir }}/out/needed"}
    - file: {path: "{{ playbook_dir }}/out/after", state: directory, mode: "0755"}
"#,
    );
    site.write("out/needed", "");
    site.engine(&["plan", "-i", "hosts", "--out", "plan.json"]);
    std::fs::remove_file(site.path().join("out/needed")).unwrap();
    std::fs::create_dir(site.path().join("out/before")).unwrap();
    let output = site.engine(&["apply", "plan.json"]);
    assert!(output.starts_with("exit 5") && output.contains("expected no failure"), "{output}");
    assert!(output.contains("out/before: expected to create"), "{output}");
    assert!(!output.contains("out/after") && !site.path().join("out/after").exists(), "{output}");
}

#[test]
fn known_loop_items_are_enforced() {
    let site = Site::new();
    site.write(
        "site.yaml",
        r#"
- hosts: a
  gather_facts: false
  tasks:
    - command: echo new
      register: word
    - name: Write
      copy: {dest: "{{ playbook_dir }}/out/{{ item }}", content: "{{ item }}\n", mode: "0644"}
      loop: [one, two]
      when: item == 'one' or word.stdout == 'new'
"#,
    );
    let plan = || site.engine(&["plan", "-i", "hosts", "--out", "plan.json"]);
    let output = plan();
    assert!(
        output.contains("+ file [site]/out/one  content \"one\", mode 0644")
            && output.contains("file [site]/out/two  content \"two\""),
        "{output}"
    );
    assert!(site.engine(&["apply", "plan.json"]).starts_with("exit 0"));
    assert_eq!((site.read("out/one"), site.read("out/two")), ("one\n".into(), "two\n".into()));
    std::fs::remove_file(site.path().join("out/one")).unwrap();
    plan();
    site.write("out/one", "somebody's\n");
    let refused = site.engine(&["apply", "plan.json"]);
    assert!(refused.starts_with("exit 5") && refused.contains("file [site]/out/one"), "{refused}");
    assert_eq!(site.read("out/one"), "somebody's\n");
}

#[test]
fn changed_inputs_are_refused_before_any_change() {
    let site = Site::new();
    site.engine(&["plan", "-i", "hosts", "--out", "plan.json"]);
    site.write("words", "two\n");
    assert_snapshot!(site.engine(&["apply", "plan.json"]), @r"
    exit 5
    error: the plan `plan.json` is stale: its inputs have changed
    note: `words` has changed since the plan was made
    hint: plan again, and have it reviewed
    ");
    site.write("words", "one\n");
    std::fs::create_dir(site.path().join("group_vars")).unwrap();
    site.write("group_vars/all.yaml", "unused: 1\n");
    assert_snapshot!(site.engine(&["apply", "plan.json"]), @r"
    exit 5
    error: the plan `plan.json` is stale: it now has additional inputs
    note: `group_vars/all.yaml` was not an input of the saved plan
    hint: plan again, and have it reviewed
    ");
    assert!(!site.path().join("out/a").exists());
    std::fs::remove_dir_all(site.path().join("group_vars")).unwrap();
    let text = site.read("plan.json").replace("\"version\": 1", "\"version\": 9");
    site.write("plan.json", &text);
    let output = site.engine(&["apply", "plan.json"]);
    assert_snapshot!(output.replace(env!("CARGO_PKG_VERSION"), "[version]"), @r"
    exit 5
    error: the plan `plan.json` was made by another version
    note: it was saved by engine [version], format 9; this is engine [version], format 1
    hint: plan again, and have it reviewed
    ");
}

#[test]
fn plans_of_earlier_releases_are_applied_but_not_those_of_later_ones() {
    let site = Site::new();
    site.engine(&["plan", "-i", "hosts", "--out", "plan.json"]);
    let mut plan: serde_json::Value = serde_json::from_str(&site.read("plan.json")).unwrap();

    for (release, code) in [("99.0.0", 5), ("0.100.0", 5), ("nightly", 5), ("0.0.9", 0)] {
        plan["program"] = release.into();
        site.write("plan.json", &with_valid_digest(plan.clone()));
        let output = site.engine(&["apply", "plan.json"]);
        assert!(output.starts_with(&format!("exit {code}")), "{release}: {output}");
        assert_eq!(output.contains("made by another version"), code == 5, "{release}: {output}");
        assert_eq!(site.path().join("out/a").exists(), code == 0, "{release}");
    }
}

#[test]
fn command_line_values_are_not_stored() {
    let site = Site::new();
    site.write("more.yaml", "extra: more\n");
    site.engine(&[
        "plan",
        "-i",
        "hosts",
        "-e",
        "secret=tr0ub4dor",
        "-e",
        "@more.yaml",
        "--out",
        "plan.json",
    ]);
    let text = site.read("plan.json");
    assert!(!text.contains("secret=tr0ub4dor") && text.contains("more.yaml"), "{text}");
    assert_snapshot!(site.engine(&["apply", "plan.json"]), @r"
    exit 1
    error: the plan was made with `-e` for secret
    note: plans do not store variables from the command line, since they may be secret
    hint: pass the same `-e` again
    ");
    assert_snapshot!(site.engine(&["apply", "plan.json", "-e", "secret=other"]), @r"
    exit 5
    error: the plan was made with a different `-e` for secret
    ");
    assert_snapshot!(site.engine(&["apply", "plan.json", "-e", "secret=tr0ub4dor", "-e", "x=1"]), @r"
    exit 1
    error: the plan was made without `-e` for x
    ");
    assert_snapshot!(site.engine(&["apply", "plan.json", "--limit", "a"]), @r"
    exit 1
    error: `--limit` cannot be given with a saved plan
    hint: a saved plan keeps the options it was made with; plan again to change them
    ");
    let applied = site.engine(&["apply", "plan.json", "-e", "secret=tr0ub4dor"]);
    assert!(applied.starts_with("exit 0\n"), "{applied}");
    assert_eq!(site.read("out/a/settings"), "one more\ntr0ub4dor\n");
}

#[test]
fn secrets_stay_out_of_the_file() {
    let site = Site::new();
    site.write("password", "open sesame");
    let vault = |args: &[&str]| {
        site.engine(&[&["vault"], args, &["--vault-password-file", "password"]].concat())
    };
    site.write("secrets.yaml", "secret: hunter2hunter2\n");
    assert!(vault(&["encrypt", "secrets.yaml"]).starts_with("exit 0"));
    let secret_args = ["-e", "@secrets.yaml", "--vault-password-file", "password"];
    let plan =
        site.engine(&[&["plan", "-i", "hosts", "--out", "plan.json"], &secret_args[..]].concat());
    assert!(!plan.contains("hunter2") && !site.read("plan.json").contains("hunter2"));
    let markdown = site.engine(&["show", "plan.json", "--format", "markdown"]);
    assert!(!markdown.contains("hunter2") && markdown.contains("(sensitive)"), "{markdown}");
    let applied = site.engine(&["apply", "plan.json", "--vault-password-file", "password"]);
    assert!(applied.starts_with("exit 0\n"), "{applied}");
    assert_eq!(site.read("out/a/settings"), "one \nhunter2hunter2\n");
}

#[test]
fn variables_that_are_named_secret_are_shown_nowhere() {
    let site = Site::new();
    site.write("hosts", "a ansible_connection=local\n[all:vars]\npin=canary-4711\n");
    site.write(
        "site.yaml",
        r#"
- hosts: all
  gather_facts: false
  vars: {url: "https://user:{{ pin }}@example.org", root: "{{ playbook_dir }}/out"}
  tasks:
    - copy: {dest: "{{ root }}/a", content: "{{ url }}\nmore\n"}
    - lineinfile: {path: "{{ root }}/b", line: "pin={{ hostvars.a.pin | upper }}", create: true}
    - command: "echo {{ pin }}"
      register: echoed
    - debug: {var: echoed}
    - debug: {msg: "{{ vars['pin'] }} {{ url }}"}
    - set_fact: {kept: "{{ pin }}"}
    - debug: {var: kept}
    - fail: {msg: "no {{ pin }}"}
      ignore_errors: true
"#,
    );
    let assert_redacted = |what: &str, output: &str| {
        assert!(output.starts_with("exit 0") || what == "file", "{what}: {output}");
        assert!(!output.to_lowercase().contains("canary"), "{what} shows the secret:\n{output}");
        assert!(output.contains("(sensitive)"), "{what}:\n{output}");
    };
    assert_redacted(
        "plan",
        &site.engine(&["plan", "-vvv", "-i", "hosts", "--sensitive", "pin", "--out", "plan.json"]),
    );
    assert_redacted("file", &site.read("plan.json"));
    for format in ["text", "json", "markdown", "html"] {
        assert_redacted(format, &site.engine(&["show", "plan.json", "--format", format]));
    }
    assert!(!site.engine(&["show", "plan.json", "--format", "junit"]).contains("canary"));
    assert_redacted(
        "apply",
        &site.engine(&["apply", "-vvv", "--diff", "--report", "done.html", "plan.json"]),
    );
    assert!(!site.read("done.html").to_lowercase().contains("canary"));
    assert_eq!(site.read("out/a"), "https://user:canary-4711@example.org\nmore\n");
    assert_eq!(site.read("out/b"), "pin=CANARY-4711\n");
}

/// Tasks that depend on command output, which a plan cannot know.
const UNKNOWN_OUTPUT_PLAYBOOK: &str = r#"
- hosts: all
  gather_facts: false
  tasks:
    - command: printf 'a\nb'
      register: looked
    - template: {src: list.j2, dest: "{{ playbook_dir }}/out/{{ inventory_hostname }}.conf", mode: "0644"}
"#;

#[test]
fn templates_are_shown_except_for_unknown_parts() {
    let site = Site::new();
    site.write("listed.yaml", UNKNOWN_OUTPUT_PLAYBOOK);
    let list = "name = shop\n{% for line in looked.stdout_lines %}\nserver {{ line }}\n{% endfor %}\n{% if looked.rc == 1 %}\nbroken\n\
                {% endif %}\nport = 80\nkey = {{ key }}\nend = {{ looked.stdout_lines | last }}\n";
    site.write("list.j2", list);
    let secret = ["-e", "key=hunter22", "--sensitive", "key"];
    let planned = site.engine(
        &[&["plan", "-i", "hosts", "listed.yaml", "--out", "plan.json"], &secret[..]].concat(),
    );
    let placeholder = "(known after apply)";
    let shown = [
        "name = shop",
        placeholder,
        placeholder,
        "port = 80",
        "key = (sensitive)",
        &format!("end = {placeholder}"),
    ]
    .map(|line| format!("      +{line}\n"));
    assert!(planned.contains(&shown.concat()) && !planned.contains("hunter22"), "{planned}");
    assert!(!site.read("plan.json").contains("hunter22"));
    let applied = site.engine(&[&["apply", "plan.json"], &secret[..]].concat());
    assert!(applied.starts_with("exit 0\n"), "{applied}");
    assert_eq!(
        site.read("out/a.conf"),
        "name = shop\nserver a\nserver b\nport = 80\nkey = hunter22\nend = b\n"
    );

    // For an existing file, the apply must match the text around the unknown values.
    site.write("list.j2", &list.replace("{{ key }}", "x"));
    let planned = site.engine(&["plan", "-i", "hosts", "listed.yaml", "--out", "plan.json"]);
    assert!(planned.contains("Plan: 2 hosts"), "{planned}");
    let applied = site.engine(&["apply", "plan.json"]);
    assert!(applied.starts_with("exit 0\n"), "{applied}");
    assert!(site.read("out/b.conf").contains("server b\nport = 80\nkey = x\n"));
}

#[test]
fn later_tasks_read_a_large_file_that_the_plan_copies_to_this_machine() {
    let site = Site::new();
    let large = "a line\n".repeat(100_000);
    site.write("large", &large);
    site.write("out/b", "smaller\n");
    let tasks = r#"
    - copy: {src: large, dest: "{{ copy }}"}
    - copy: {dest: "{{ copy }}.length", content: "{{ lookup('file', copy, rstrip=false) | length }}"}
    - copy: {src: "{{ copy }}", dest: "{{ copy }}.again"}"#;
    let copy = "{{ playbook_dir }}/out/{{ inventory_hostname }}";
    site.write(
        "site.yaml",
        &format!(
            "- hosts: all\n  gather_facts: false\n  vars: {{copy: '{copy}'}}\n  tasks:{tasks}\n"
        ),
    );
    let planned = site.engine(&["plan", "-i", "hosts", "--out", "plan.json"]);
    assert!(planned.contains("\"700000\"") && !planned.contains("known after apply"), "{planned}");
    let applied = site.engine(&["apply", "plan.json"]);
    assert!(applied.starts_with("exit 0\n"), "{applied}");
    assert!(
        ["out/a.again", "out/b.again"].iter().all(|name| site.read(name) == large)
            && site.read("out/b.length") == "700000"
    );
}

#[test]
fn retried_search_finds_new_files() {
    let site = Site::new();
    // The first evaluation of the condition creates the file, as a concurrent process might.
    let tasks = r#"
    - find: {paths: out}
      register: found
      until: found.matched > 0 or lookup('pipe', 'touch out/late') == 'never'
      retries: 2
      delay: 0
    - copy: {dest: count, content: "{{ found.matched }} found"}"#;
    site.write("site.yaml", &format!("- hosts: a\n  gather_facts: false\n  tasks:{tasks}\n"));
    let planned = site.engine(&["plan", "-i", "hosts"]);
    assert!(planned.contains("1 found"), "{planned}");
}
