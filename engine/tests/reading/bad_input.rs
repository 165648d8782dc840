//! Bad input: the exact error message and exit code for every kind of mistake.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::{SshServer, launcher};
use insta::assert_snapshot;
use std::fmt::Write;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// A temporary directory with an inventory of one local host, `web1`, plus any files that a test
/// adds.
struct Directory(tempfile::TempDir);

impl Directory {
    fn new() -> Directory {
        let directory = Directory(tempfile::tempdir().unwrap());
        directory.file("hosts", "web1 ansible_connection=local\n");
        directory
    }

    fn with_file(name: &str, text: impl AsRef<[u8]>) -> Directory {
        let directory = Directory::new();
        directory.file(name, text);
        directory
    }

    fn file(&self, name: &str, text: impl AsRef<[u8]>) -> PathBuf {
        let path = self.0.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, text).unwrap();
        path
    }

    /// Runs a program in the directory and returns its exit code, stdout and stderr.
    fn run(&self, program: &mut Command) -> String {
        program.current_dir(self.0.path()).env_clear().stdin(Stdio::null());
        program
            .env("PATH", std::env::var_os("PATH").unwrap())
            .env("HOME", "/dev/null")
            .env("LANG", "C.UTF-8");
        // Keep state outside the directory, so that it does not show up in hints.
        let state = self.0.path().with_extension("state");
        program.env("XDG_CACHE_HOME", self.0.path().join(".cache")).env("XDG_STATE_HOME", &state);
        let output = program.output().unwrap();
        let _ = std::fs::remove_dir_all(state);
        let mut shown = format!("exit {}\n", output.status.code().unwrap_or(-1));
        for (name, bytes) in [("stdout", &output.stdout), ("stderr", &output.stderr)] {
            let text = launcher::without_run_id(&String::from_utf8_lossy(bytes));
            if !text.trim().is_empty() {
                write!(shown, "-- {name}\n{}\n", text.trim_matches('\n')).unwrap();
            }
        }
        let shown = shown.replace(&self.0.path().display().to_string(), "[folder]");
        regex::Regex::new(r"\d+\.\d+s\b").unwrap().replace_all(&shown, "[time]").into_owned()
    }

    fn engine(&self, args: &[&str]) -> String {
        self.run(launcher::engine().args(args))
    }

    fn plan(&self) -> String {
        self.engine(&["plan", "-i", "hosts", "site.yaml"])
    }

    fn apply(&self) -> String {
        self.engine(&["apply", "--yes", "-i", "hosts", "site.yaml"])
    }
}

/// The output of all cases in one test, each under its name.
#[derive(Default)]
struct Transcript(String);

impl Transcript {
    fn add(&mut self, name: &str, output: String) {
        writeln!(self.0, "=== {}: {output}", name.replace('_', " ")).unwrap();
    }
}

/// Returns the output of `plan` for a playbook.
fn plan(playbook: &str) -> String {
    Directory::with_file("site.yaml", playbook).plan()
}

/// Returns the output of `plan` for a play with these tasks on `web1`.
fn plan_tasks(tasks: &str) -> String {
    plan(&play(tasks))
}

fn play(tasks: &str) -> String {
    let tasks: String = tasks.lines().map(|line| format!("    {line}\n")).collect();
    format!(
        "- hosts: web1\n  gather_facts: false\n  vars: {{package_name: nginx, sizes: [1, 2]}}\n  tasks:\n{tasks}"
    )
}

#[test]
fn broken_yaml() {
    let mut page = Transcript::default();
    page.add(
        "open_brace",
        plan("- hosts: all\n  tasks:\n    - file: {path: /tmp/x\n    - debug: msg=1\n"),
    );
    page.add("tab", plan("- hosts: all\n  tasks:\n\t- debug: msg=1\n"));
    page.add(
        "unquoted_template",
        plan("- hosts: all\n  tasks:\n    - debug:\n        msg: {{ name }}\n"),
    );
    page.add("unquoted_colon", plan("- hosts: all\n  tasks:\n    - debug: msg=hello: world\n"));
    page.add(
        "indentation",
        plan("- hosts: all\n  tasks:\n    - debug:\n        msg: x\n       var: y\n"),
    );
    page.add(
        "deep_nesting",
        plan(&format!(
            "a:\n{}",
            (1..400).map(|n| format!("{}a:\n", " ".repeat(n))).collect::<String>()
        )),
    );
    assert_snapshot!(page.0);
}

#[test]
fn duplicate_key() {
    assert_snapshot!(plan(
        "- hosts: all\n  gather_facts: false\n  tasks:\n    - debug: msg=one\n      debug: msg=two\n"
    ));
}

#[test]
fn binary_files() {
    let mut page = Transcript::default();
    page.add(
        "latin1",
        Directory::with_file("site.yaml", b"- hosts: all\n  vars: {drink: caf\xe9}\n").plan(),
    );
    page.add("utf16 cut off", Directory::with_file("site.yaml", b"\xff\xfe-\0 ").plan());
    page.add("inventory_latin1", {
        let directory = Directory::with_file("site.yaml", "- hosts: all\n");
        directory.file("hosts", b"web1 drink=caf\xe9\n");
        directory.plan()
    });
    assert_snapshot!(page.0);
}

#[test]
fn large_files_are_read() {
    let tasks: String = (0..90_000)
        .map(|n| format!("    - debug: {{msg: '{n} {}'}}\n      tags: never\n", "x".repeat(72)))
        .collect();
    let text =
        format!("- hosts: all\n  gather_facts: false\n  tasks:\n{tasks}    - debug: {{mgs: x}}\n");
    assert!(text.len() > 10_000_000);
    assert_snapshot!(plan(&text));
}

#[test]
fn unknown_keys() {
    let mut page = Transcript::default();
    page.add("play", plan("- hosts: all\n  task:\n    - debug: msg=1\n  tagss: x\n"));
    page.add("task", plan_tasks("- debug: msg=1\n  whenn: true"));
    page.add("several", plan_tasks("- debug: msg=1\n  whenn: true\n- debgu:\n- name: nothing"));
    page.add("no_list_of_plays", plan("hosts: all\ntasks: []\n"));
    page.add("empty_playbook", plan(""));
    page.add("no_hosts", plan("- tasks: []\n- hosts: [{a: b}]\n"));
    page.add("inventory_as_playbook", Directory::new().engine(&["plan", "-i", "hosts", "hosts"]));
    assert_snapshot!(page.0);
}

#[test]
fn unknown_modules() {
    let mut page = Transcript::default();
    page.add("near", plan_tasks("- tempalte: {src: a, dest: b}"));
    page.add("far", plan_tasks("- no_such_thing: {src: a, dest: b}"));
    page.add("in_collection", plan_tasks("- amazon.aws.s3_bucket: {name: b}"));
    page.add("two", plan_tasks("- ping:\n  debug: msg=1"));
    assert_snapshot!(page.0);
}

#[test]
fn arguments() {
    let mut page = Transcript::default();
    for (name, text) in [
        ("missing", "- file: {owner: root}"),
        ("missing_although_templates", "- copy: {content: \"{{ package_name }}\"}"),
        ("unknown", "- file:\n    path: /tmp/x\n    owners: root"),
        ("unknown_in_words", "- shell: chdirr=/ echo\n- file: path=/tmp/x owners=root"),
        ("unknown_of_controller", "- debug: {mgs: hello}"),
        ("mistyped", "- wait_for: {port: http}"),
        ("no_boolean", "- file: {path: /tmp/x, follow: maybe}"),
        ("no_choice", "- file: {path: /tmp/x, state: direktory}"),
        ("no_mode", "- file: {path: /tmp/x, mode: rwx}"),
        ("mistyped_by_template", "- wait_for: {port: \"{{ package_name }}\"}"),
        ("free_text", "- file: path=/tmp/x and more"),
        ("list", "- command: [ls, -l]"),
        ("open_quote", "- command: echo it's"),
        ("no_variable", "- set_fact: nothing"),
        ("register", "- ping:\n  register: a b\n  retries: x\n  become: perhaps"),
    ] {
        page.add(&format!("argument_{name}"), plan_tasks(text));
    }
    assert_snapshot!(page.0);
}

#[test]
fn undefined_variables() {
    let mut page = Transcript::default();
    page.add(
        "undefined",
        plan_tasks("- name: say it\n  debug:\n    msg: \"hello {{ pakage_name }}\""),
    );
    page.add(
        "undefined_attribute",
        plan_tasks("- debug: msg=\"{{ app.prot }}\"\n  vars: {app: {port: 80}}"),
    );
    page.add("undefined_in_condition", plan_tasks("- ping:\n  when: nothing == 1"));
    page.add(
        "undefined_in_variable",
        plan_tasks("- debug: msg=\"{{ outer }}\"\n  vars:\n    outer: \"{{ inner }}\""),
    );
    page.add(
        "undefined_in_loop",
        plan_tasks("- debug: msg=\"{{ item.size }}\"\n  loop: [{size: 1}, {sise: 2}]"),
    );
    let directory =
        Directory::with_file("site.yaml", play("- template: {src: motd.j2, dest: /tmp/motd}"));
    directory.file("templates/motd.j2", "Welcome\nto {{ hostnam }}\n");
    page.add("undefined_in_template", directory.plan());
    directory.file("site.yaml", play("- debug: {msg: \"{{ version }}\"}"));
    page.add("undefined_when_applied", directory.apply());
    directory.file("hosts", "web1 ansible_connection=local\nweb2 ansible_connection=local\n");
    directory.file(
        "site.yaml",
        "- hosts: all\n  gather_facts: false\n  tasks:\n    - debug: {msg: \"{{ version }}\"}\n",
    );
    page.add("undefined_on_two_hosts", directory.plan());
    assert_snapshot!(page.0);
}

#[test]
fn templates() {
    let mut page = Transcript::default();
    for (name, text) in [
        ("syntax", "- ping:\n- debug:\n    msg: |\n      one\n      {{ 1 + }}"),
        ("open", "- debug: {msg: \"{% if true %}x\"}"),
        ("condition_syntax", "- ping:\n  when: package_name =="),
        ("filter", "- debug: {msg: \"{{ package_name | uper }}\"}"),
        ("test", "- ping:\n  when: package_name is strin"),
        ("types", "- debug: {msg: \"{{ package_name + 1 }}\"}"),
        ("lookup", "- debug: {msg: \"{{ lookup('flie', 'x') }}\"}"),
        ("lookup_file", "- debug: {msg: \"{{ lookup('file', 'nope') }}\"}"),
        ("circle", "- debug: {msg: \"{{ a }}\"}\n  vars: {a: \"{{ b }}\", b: \"{{ a }}\"}"),
        ("deep", &format!("- debug:\n    msg: \"{{{{ 1{} }}}}\"", " + 1".repeat(5000))),
    ] {
        let output = plan_tasks(text);
        // The message truncates the long line; the exact position does not matter here.
        page.add(&format!("template_{name}"), output.replace(&" + 1".repeat(20), " …"));
    }
    let directory =
        Directory::with_file("site.yaml", play("- template: {src: a.j2, dest: /tmp/a}"));
    directory.file("a.j2", "one\n{% if x %}\n");
    page.add("template_file", directory.plan());
    assert_snapshot!(page.0);
}

#[test]
fn conditions_and_loops() {
    let mut page = Transcript::default();
    page.add("condition_dictionary", plan_tasks("- ping:\n  when: {a: 1}"));
    page.add("condition_list", plan_tasks("- ping:\n  when: sizes"));
    page.add("condition_text", plan_tasks("- ping:\n  when: package_name"));
    page.add("loop_dictionary", plan_tasks("- debug: msg=x\n  loop: {a: 1}"));
    page.add(
        "loop_rendered_dictionary",
        plan_tasks("- debug: msg=x\n  loop: \"{{ one }}\"\n  vars: {one: {a: 1}}"),
    );
    page.add(
        "loop_control",
        plan_tasks("- debug: msg=x\n  loop: [1]\n  loop_control: {lop_var: x}"),
    );
    assert_snapshot!(page.0);
}

#[test]
fn handlers() {
    let text = play("- command: \"true\"\n  notify: restart ngnix")
        + "  handlers:\n    - name: restart nginx\n      ping:\n";
    assert_snapshot!(plan(&text));
}

#[test]
fn files_that_are_missing() {
    let mut page = Transcript::default();
    page.add("role", plan("- hosts: all\n  roles: [ngnix]\n"));
    page.add("included_role", plan_tasks("- include_role: {name: ngnix}"));
    page.add("imported_role", plan_tasks("- import_role: {name: ngnix}"));
    page.add("included_file", plan_tasks("- include_tasks: more.yaml"));
    page.add("imported_file", plan_tasks("- import_tasks: more.yaml"));
    page.add("imported_playbook", plan("- import_playbook: more.yaml\n"));
    page.add("variables", plan("- hosts: all\n  vars_files: [more.yaml]\n"));
    page.add("included_variables", plan_tasks("- include_vars: more.yaml"));
    let directory = Directory::with_file(
        "site.yaml",
        play("- template: {src: motd.j, dest: /tmp/motd}\n- copy: src=motd dest=/tmp/motd"),
    );
    directory.file("templates/motd.j2", "");
    page.add("template", directory.plan());
    page.add("playbook", directory.engine(&["plan", "-i", "hosts", "site.yml"]));
    page.add("folder_as_playbook", directory.engine(&["plan", "-i", "hosts", "."]));
    page.add("no_playbook", Directory::new().engine(&["plan", "-i", "hosts"]));
    assert_snapshot!(page.0);
}

#[test]
fn cycles() {
    let mut page = Transcript::default();
    let directory = Directory::with_file("site.yaml", "- import_playbook: other.yaml\n");
    directory.file("other.yaml", "- import_playbook: site.yaml\n");
    page.add("imported_playbooks", directory.plan());
    let directory = Directory::with_file("site.yaml", play("- import_tasks: a.yaml"));
    directory.file("a.yaml", "- import_tasks: b.yaml\n");
    directory.file("b.yaml", "- import_tasks: a.yaml\n");
    page.add("imported_tasks", directory.plan());
    let directory = Directory::with_file("site.yaml", play("- include_tasks: a.yaml"));
    directory.file("a.yaml", "- include_tasks: a.yaml\n");
    page.add("included_tasks", directory.plan());
    assert_snapshot!(page.0);
}

#[test]
fn hosts_that_do_not_match() {
    let mut page = Transcript::default();
    page.add("pattern", plan("- name: web servers\n  hosts: wbe1\n"));
    page.add("part_of_pattern", plan("- hosts: web1,db\n  gather_facts: false\n"));
    let directory = Directory::with_file("site.yaml", "- hosts: all\n");
    page.add("limit", directory.engine(&["plan", "-i", "hosts", "-l", "wbe1", "site.yaml"]));
    std::fs::remove_file(directory.file("hosts", "")).unwrap();
    page.add("no_inventory", directory.engine(&["plan", "site.yaml"]));
    directory.file("hosts", "web1\nweb2\n");
    directory.file("site.yaml", "- hosts: web1\n");
    page.add(
        "limit_elsewhere",
        directory.engine(&["plan", "-i", "hosts", "-l", "web2", "site.yaml"]),
    );
    page.add(
        "host_of_inventory",
        directory.engine(&["inventory", "-i", "hosts", "--host", "web3"]),
    );
    assert_snapshot!(page.0);
}

#[test]
fn inventories() {
    let mut page = Transcript::default();
    let directory = Directory::with_file("site.yaml", "- hosts: all\n");
    page.add("inventory_missing", directory.engine(&["plan", "-i", "hots", "site.yaml"]));
    directory.file("bad.yaml", "all:\n  host:\n    a:\n");
    page.add("inventory_unknown_key", directory.engine(&["plan", "-i", "bad.yaml", "site.yaml"]));
    for (name, text) in [
        ("fails", "#!/bin/sh\necho no network >&2\nexit 3\n"),
        ("no_json", "#!/bin/sh\necho hello\n"),
        ("no_interpreter", "#!/no/such/program\n"),
    ] {
        let path = directory.file(name, text);
        std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o755))
            .unwrap();
        page.add(
            &format!("inventory_script_{name}"),
            directory.engine(&["plan", "-i", name, "site.yaml"]),
        );
    }
    assert_snapshot!(page.0);
}

#[test]
fn options() {
    let mut page = Transcript::default();
    let directory = Directory::with_file("site.yaml", "- hosts: all\n");
    for (name, value) in [
        ("word", "a"),
        ("list", "[1]"),
        ("open_quote", "a=\"x"),
        ("open_brace", "{a"),
        ("missing_file", "@host"),
        ("wrong_file", "@hosts"),
    ] {
        page.add(
            &format!("extra_vars_{name}"),
            directory.engine(&["plan", "-i", "hosts", "site.yaml", "-e", value]),
        );
    }
    page.add("unknown_option", directory.engine(&["plan", "--limt", "web1"]));
    page.add("unknown_command", directory.engine(&["aply"]));
    page.add("forks", directory.engine(&["plan", "-f", "many"]));
    page.add("unknown_page", directory.engine(&["modules", "tempalte"]));
    assert_snapshot!(page.0);
}

#[test]
fn play_keywords() {
    let mut page = Transcript::default();
    for (name, line) in [
        ("serial", "serial: many"),
        ("serial_list", "serial: [1, {a: b}]"),
        ("strategy", "strategy: fre"),
        ("order", "order: sortd"),
        ("environment", "environment: [1]"),
    ] {
        let text =
            format!("- hosts: web1\n  gather_facts: false\n  {line}\n  tasks: [{{ping: }}]\n");
        page.add(&format!("play_{name}"), plan(&text));
    }
    assert_snapshot!(page.0);
}

#[test]
#[ignore = "needs ssh"]
fn connections() {
    let mut page = Transcript::default();
    let directory = Directory::with_file(
        "site.yaml",
        "- hosts: all\n  gather_facts: false\n  tasks:\n    - name: see\n      ping:\n",
    );
    directory.file("hosts", "web1 ansible_connection=winrm\n");
    page.add("connection_unsupported", directory.plan());
    directory.file("hosts", "web1\n");
    directory.file(
        "site.yaml",
        "- hosts: all\n  gather_facts: false\n  connection: winrm\n  tasks: [{ping: }]\n",
    );
    page.add("connection_unsupported_in_play", directory.plan());
    directory.file("site.yaml", play("- ping:\n  delegate_to: web2.invalid"));
    directory.file("hosts", "web1 ansible_connection=local\n[others]\nweb2.example\n");
    let resolver = regex::Regex::new("(web2.invalid): [A-Z].*").unwrap();
    page.add(
        "delegate_to_unknown",
        resolver.replace_all(&directory.plan(), "$1: [why]").into_owned(),
    );
    assert_snapshot!(page.0);
}

#[test]
fn names_that_look_like_options() {
    let mut page = Transcript::default();
    let directory = Directory::with_file(
        "site.yaml",
        "- hosts: all\n  gather_facts: false\n  tasks:\n    - ping:\n",
    );
    directory.file("hosts", "-oProxyCommand=touch${IFS}pwned ansible_connection=ssh\n");
    page.add("option_as_host", directory.plan());
    directory.file("hosts", "web1 ansible_host=-oProxyCommand=touch${IFS}pwned\n");
    page.add("option_as_address", directory.plan());
    directory.file("hosts", "web1 ansible_user=-oProxyCommand=touch${IFS}pwned\n");
    page.add("option_as_user", directory.plan());
    directory.file("hosts", "web1 ansible_connection=local\n");
    directory.file("site.yaml", play("- ping:\n  delegate_to: -oProxyCommand=touch${IFS}pwned\n  vars: {ansible_connection: ssh}"));
    page.add("option_as_delegate", directory.plan());
    assert!(!directory.0.path().join("pwned").exists());
    assert_snapshot!(page.0);
}

#[test]
#[ignore = "needs ssh"]
fn unreachable_hosts() {
    let mut page = Transcript::default();
    let directory = Directory::with_file(
        "site.yaml",
        "- hosts: all\n  gather_facts: false\n  tasks:\n    - name: see\n      ping:\n",
    );
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    directory.file(
        "hosts",
        format!("web1 ansible_host=127.0.0.1 ansible_port={port}\nweb2 ansible_connection=local\n"),
    );
    page.add("applied", directory.apply().replace(&port.to_string(), "[port]"));
    page.add("planned", directory.plan().replace(&port.to_string(), "[port]"));
    assert_snapshot!(page.0);
}

#[test]
#[ignore = "needs sshd"]
fn logins_that_are_refused() {
    let server = SshServer::start();
    let mut page = Transcript::default();
    let directory = Directory::with_file(
        "site.yaml",
        "- hosts: all\n  gather_facts: false\n  tasks:\n    - name: see\n      ping:\n",
    );
    let hosts = |key: &str, known_hosts: &str| {
        format!(
            "web1 ansible_host=127.0.0.1 ansible_port={} ansible_user=me ansible_ssh_private_key_file={} ansible_ssh_common_args='-F none -o IdentitiesOnly=yes -o UserKnownHostsFile={}'\n",
            server.port,
            server.path(key).display(),
            server.path(known_hosts).display(),
        )
    };
    let output = |key: &str, known_hosts: &str| {
        directory.file("hosts", hosts(key, known_hosts));
        let output = directory
            .plan()
            .replace(&server.port.to_string(), "[port]")
            .replace(&server.dir.path().display().to_string(), "[keys]");
        regex::Regex::new(r"denied \(.*\)")
            .unwrap()
            .replace_all(&output, "denied [methods]")
            .into_owned()
    };
    page.add("wrong_key", output("stranger", "known"));
    page.add("unknown_host_key", output("user", "none"));
    page.add("missing_key", output("no-such-key", "known"));
    assert_snapshot!(page.0);
}

#[test]
fn failing_tasks() {
    let mut page = Transcript::default();
    page.add(
        "command",
        Directory::with_file(
            "site.yaml",
            play("- name: list\n  shell: echo one; echo two >&2; exit 3"),
        )
        .apply(),
    );
    page.add(
        "no_program",
        Directory::with_file("site.yaml", play("- command: no-such-program --now")).apply(),
    );
    page.add(
        "assertion",
        plan_tasks("- assert: {that: [sizes | length == 2, package_name == 'x']}"),
    );
    page.add(
        "no_folder",
        Directory::with_file(
            "site.yaml",
            play("- copy: {content: x, dest: \"{{ playbook_dir }}/a/b\"}"),
        )
        .apply(),
    );
    let gone = "- copy: {content: x, dest: \"{{ playbook_dir }}/a\"}\n- command: rm {{ playbook_dir }}/a\n- copy: {src: a, dest: b}";
    page.add("vanished", Directory::with_file("site.yaml", play(gone)).apply());
    assert_snapshot!(page.0);
}

/// Runs `engine` without root's capability to bypass file permissions.
fn run_unprivileged(directory: &Directory, args: &[&str]) -> String {
    let setpriv_args = ["--bounding-set=-all", "--inh-caps=-all", "--", launcher::ENGINE];
    match rustix::process::geteuid().is_root() {
        true => directory.run(Command::new("setpriv").args(setpriv_args).args(args)),
        false => directory.engine(args),
    }
}

#[test]
fn no_permission() {
    let mut page = Transcript::default();
    let directory = Directory::with_file(
        "site.yaml",
        play("- copy: {content: x, dest: \"{{ playbook_dir }}/closed/a\"}"),
    );
    let set_mode = |path: &Path, mode| {
        std::fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(mode)).unwrap()
    };
    let closed = directory.file("closed/b", "").parent().unwrap().to_owned();
    set_mode(&closed, 0o555);
    page.add(
        "no_permission_to_write",
        run_unprivileged(&directory, &["apply", "--yes", "-i", "hosts", "site.yaml"]),
    );
    set_mode(&closed, 0o755);
    set_mode(&directory.0.path().join("site.yaml"), 0);
    page.add(
        "no_permission_to_read",
        run_unprivileged(&directory, &["plan", "-i", "hosts", "site.yaml"]),
    );
    assert_snapshot!(page.0);
}

#[test]
#[ignore = "needs user namespaces"]
fn disk_full() {
    let unshare_args = ["--user", "--map-root-user", "--mount"];
    let directory = Directory::with_file(
        "site.yaml",
        play("- copy: {src: large, dest: \"{{ playbook_dir }}/small/copy\"}"),
    );
    directory.file("large", vec![b'x'; 300_000]);
    directory.file("small/.keep", "");
    let line = format!(
        "mount -t tmpfs -o size=64k tmpfs small && {{ {} apply --yes -i hosts site.yaml; code=$?; ls -A small; exit $code; }}",
        launcher::ENGINE
    );
    assert_snapshot!(
        directory.run(Command::new("unshare").args(unshare_args).args(["sh", "-c", &line]))
    );
}
