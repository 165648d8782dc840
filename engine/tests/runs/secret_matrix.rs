//! Every source of secrets against every output. The canary in `tests` does the same for every
//! argument of every module.

use crate::support::launcher;
use crate::support::project::Project;
use std::process::Stdio;
use std::time::{Duration, Instant};

/// Each source: its name, and the expression that yields its secret `c4nary-NAME`.
const SOURCES: [(&str, &str); 8] = [
    ("file", "from_file"),
    ("inline", "from_inline"),
    ("option", "from_option"),
    ("lookup", "lookup('password', 'stored-password')"),
    ("encrypted", "lookup('file', 'encrypted')"),
    ("result", "hidden_result.stdout"),
    ("filter", "lookup('file', 'registered') | register_secret"),
    ("spec", "from_spec"),
];

/// Writes a secret, reads it back in several ways, and fails with it.
const USES: &str = r#"
- copy: {dest: '{{ playbook_dir }}/out/NAME', content: "token = {{ VALUE }}\n"}
- file: {path: "{{ playbook_dir }}/out/NAME-{{ VALUE }}/logs", state: directory}
- debug: {msg: "is {{ VALUE | upper }}"}
- {slurp: {src: '{{ playbook_dir }}/out/NAME'}, register: read}
- debug: {msg: "{{ read.content | b64decode }}"}
- debug: {msg: "{{ lookup('file', playbook_dir ~ '/out/NAME') }}"}
- {command: "ls {{ VALUE }}", ignore_errors: true}
"#;

/// Slow commands, whose output is shown while they run.
const LIVE: &str = r#"
- shell: cat {{ playbook_dir }}/out/file >&2; sleep 0.7
- shell: cd out; cat $(ls -p | grep -v /); ls; sleep 0.7
- shell: head -n 2 key; sleep 0.7; tail -n +3 key; cat url; sleep 0.7
"#;

const KEY: &str = "-----BEGIN PRIVATE KEY-----\n\
                   MC4CAQAwBQYDK2VwBCIEIOqFvVt0m1r9c3Zl0kQ2mX7dYb8uJ5nHs4aTc4naryA\n\
                   c4naryQAwBQYDK2VwBCIEIOqFvVt0m1r9c3Zl0kQ2mX7dYb8uJ5nHs4aTeWpLAAA\n\
                   -----END PRIVATE KEY-----\n";

const OPTIONS: &str = "-i hosts site.yaml --vault-password-file password --sensitive from_option";
const RECORDS: &str = "-i hosts --vault-password-file password";

fn project() -> Project {
    let uses = SOURCES.map(|(name, value)| USES.replace("NAME", name).replace("VALUE", value));
    let project = Project::new(&[
        ("hosts", "web ansible_connection=local\n"),
        ("password", "the vault's own c4nary\n"),
        ("site.yaml", "- {hosts: all, gather_facts: false, roles: [app]}\n"),
        ("group_vars/all/vault.yaml", "from_file: c4nary-file\n"),
        ("group_vars/all/plain.yaml", "{from_option: c4nary-option, from_spec: c4nary-spec}\n"),
        ("stored-password", "c4nary-lookup\n"),
        ("encrypted", "c4nary-encrypted"),
        ("registered", "c4nary-filter"),
        ("result", "c4nary-result"),
        ("key", KEY),
        ("url", "db://me:c4nary-url@host/db\n"),
        ("out/theirs", "old\n"),
        (
            "roles/app/meta/argument_specs.yml",
            "argument_specs: {main: {options: {from_spec: {no_log: true}}}}\n",
        ),
    ]);
    let hidden = "- {command: cat result, register: hidden_result, no_log: true, changed_when: false, check_mode: false}";
    project.write("roles/app/tasks/main.yml", format!("{hidden}{}{LIVE}", uses.concat()));
    let vault = "--vault-password-file password";
    project.run(0, &format!("vault encrypt {vault} group_vars/all/vault.yaml encrypted"));
    let inline =
        project.run(0, &format!("vault encrypt_string {vault} --name from_inline c4nary-inline"));
    project.write("group_vars/all/inline.yaml", &inline[inline.find("from_inline").unwrap()..]);
    project
}

#[track_caller]
fn assert_hidden(output: &str, text: &str) {
    // The second form is the prefix in Base64, after `token = `.
    let leaks =
        |line: &&str| line.to_lowercase().contains("c4nary") || line.contains("PSBjNG5hcnkt");
    assert_eq!(text.lines().filter(leaks).collect::<Vec<_>>(), [""; 0], "in {output}");
}

#[test]
fn no_source_reaches_any_output() {
    let project = project();
    let run = |code: i32, arguments: &str| {
        let output = project.run_with(code, arguments, &[("ENGINE_LOG", "debug")]);
        assert_hidden(arguments, &output);
        output
    };
    run(0, &format!("plan {OPTIONS} -vvv --out plan.json"));
    for format in ["text", "json", "markdown", "html", "junit"] {
        run(0, &format!("show plan.json --format {format}"));
    }
    let applied = run(0, &format!("apply --yes {OPTIONS} -vvv --diff --report report.html"));
    assert!(applied.contains("web | db://me:(sensitive)@host/db"), "no live output:\n{applied}");
    for (name, _) in SOURCES {
        assert_eq!(project.lines(&format!("out/{name}")), [format!("token = c4nary-{name}")]);
        project.write(&format!("out/{name}"), format!("token = c4nary-{name}-edited\n"));
    }
    run(2, &format!("drift {RECORDS}"));
    run(0, &format!("plan {OPTIONS} --format json"));
    run(0, &format!("apply --yes {OPTIONS}"));
    run(0, &format!("history -v {RECORDS}"));
    run(0, &format!("undo --check {RECORDS}"));
    run(0, &format!("destroy --check {RECORDS}"));
    for file in ["plan.json", "report.html"] {
        assert_hidden(file, &project.lines(file).join("\n"));
    }
    assert!(!project.state_contains("c4nary"));
}

#[test]
fn no_source_reaches_the_output_or_log_of_ansible_playbook() {
    let project = project();
    project.write("group_vars/all/plain.yaml", "{from_option: public, from_spec: c4nary-spec}\n");
    // Like Ansible, it prints results as they are, unless they hold a secret.
    project.write("url", "");
    let (root, link) = (project.path(""), project.path("ansible-playbook"));
    let mut command =
        launcher::isolate(launcher::engine_as(&link), &root, &root, root.join(".state"));
    command
        .args(OPTIONS.split(' ').take(5))
        .args(["-vvv", "--diff"])
        .env("ANSIBLE_LOG_PATH", "log");
    assert_hidden("the output", &launcher::run(&mut command, 0));
    let log = project.lines("log").join("\n");
    assert!(log.contains("PLAY RECAP"), "{log}");
    assert_hidden("the log", &log);
}

#[test]
fn no_source_reaches_the_metrics_or_logs_of_a_scheduled_job() {
    let project = project();
    project.run(0, &format!("apply --yes {OPTIONS}"));
    project.write("out/file", "token = c4nary-file-edited\n");
    let job = |name: &str, line: String| format!("  - {{name: {name}, every: 1h, run: {line}}}\n");
    project.write("jobs.yaml", format!("jobs:\n{}", job("drift", format!("drift -v {RECORDS}"))));
    let root = project.path("");
    let mut command = launcher::isolated(&root, &root, root.join(".state"));
    command.args(["serve", "jobs.yaml", "--listen", "127.0.0.1:0"]);
    let mut server = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let announcement = launcher::wait_for_stderr(&mut server, "/metrics");
    let address = announcement.rsplit("http://").next().unwrap().trim_end_matches("/metrics");
    let fetch = || {
        let mut stream = std::net::TcpStream::connect(address).unwrap();
        std::io::Write::write_all(&mut stream, b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
        std::io::read_to_string(stream).unwrap()
    };
    let deadline = Instant::now() + Duration::from_mins(2);
    while !fetch().contains("host=\"web\"") && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(200));
    }
    let metrics = fetch();
    launcher::send_signal("-TERM", server.id());
    assert_hidden(
        "the server's output",
        &launcher::output_text(&server.wait_with_output().unwrap()),
    );
    assert!(metrics.contains("host=\"web\""), "{metrics}");
    assert_hidden("the metrics", &metrics);
    assert!(!project.state_contains("c4nary"));
}

#[test]
fn only_the_apply_shows_a_password_that_is_stored_nowhere() {
    let project = Project::with_tasks(
        r#"
    - set_fact: {made: "{{ lookup('password', '/dev/null') }}"}
    - copy: {dest: made, content: "{{ made }}"}
    - debug: {msg: "Login: {{ made }}, PIN: {{ pin | reverse }}."}
    - {debug: {msg: "Hidden: {{ made }}"}, no_log: true}
    - debug: {msg: "Kept: {{ lookup('password', 'kept') }}"}
"#,
    );
    let output =
        project.run(0, "apply --yes site.yaml -e pin=yran4c --sensitive pin --report r.html");
    let made = project.lines("made").concat();
    assert!(output.contains(&format!("| Login: {made}, PIN: (sensitive).\n")), "{output}");
    assert_eq!(output.matches(&made).count(), 1, "{output}");
    assert!(!output.contains(&project.lines("kept").concat()), "{output}");
    assert!(!project.lines("r.html").concat().contains(&made) && !project.state_contains(&made));
}

#[test]
fn a_file_with_a_secret_and_an_unknown_value_shows_its_edit() {
    let lines = ["image: shop:{{ release }}", "user: {{ id.stdout }}", "password: {{ pin }}"];
    for order in [[0, 1, 2], [2, 1, 0]] {
        let text = order.map(|index| lines[index]).join("\n") + "\n";
        for task in [
            "template: {dest: out, src: out.j2}".into(),
            format!("copy: {{dest: out, content: {text:?}}}"),
        ] {
            let project = Project::with_tasks(&format!(
                "\n    - {{command: id -u, register: id, changed_when: false}}\n    - {task}\n"
            ));
            project.write("out.j2", &text);
            let options = "site.yaml -e pin=c4nary-pin --sensitive pin -e release=";
            project.run(0, &format!("apply --yes {options}1.4.2"));
            let plan = project.run(0, &format!("plan --out plan.json {options}1.5.0"));
            assert!(plan.contains("+image: shop:1.5.0\n"), "{plan}");
            let applied =
                project.run(0, "apply --diff plan.json -e pin=c4nary-pin -e release=1.5.0");
            assert_hidden("the plan or the apply", &(plan + &applied));
            assert!(project.lines("out").contains(&"image: shop:1.5.0".into()));
        }
    }
}

#[test]
fn only_check_names_a_secret_that_also_occurs_in_clear() {
    let project = Project::with_tasks(
        "\n    - file: {path: postgresql, state: directory}\n  vars_files: [vault]\n",
    );
    project.write("password", "any\n");
    project.write("vault", "db: {password: postgres}\nother: c4nary-other\n");
    let run = |command: &str| project.run(0, &format!("{command} --vault-password-file password"));
    run("vault encrypt vault");
    let checked = run("check site.yaml");
    assert!(checked.contains("`db.password` also occurs in clear, in site.yaml"), "{checked}");
    assert!(checked.contains("1 warning") && !checked.contains("postgres"), "{checked}");
    assert!(!run("plan site.yaml --format markdown").contains("db.password"));
}
