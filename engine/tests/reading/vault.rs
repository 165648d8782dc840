//! End-to-end tests of encrypted files and values: `engine vault`, and runs that use its output.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};

/// A temporary working directory with password files.
struct Directory(tempfile::TempDir);

impl Directory {
    fn new() -> Directory {
        let directory = Directory(tempfile::tempdir().unwrap());
        directory.put("pass", "geheim\n");
        directory.put("prod", "anders\n");
        directory
    }
    fn path(&self, name: &str) -> std::path::PathBuf {
        self.0.path().join(name)
    }
    fn put(&self, name: &str, text: &str) {
        std::fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        std::fs::write(self.path(name), text).unwrap();
    }
    fn text(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap()
    }
    fn command(&self, args: &[&str]) -> Command {
        let mut command = launcher::engine();
        command
            .args(args)
            .current_dir(self.0.path())
            .env("HOME", self.0.path())
            .env("XDG_STATE_HOME", self.0.path().join("state"))
            .env("NO_COLOR", "1");
        for name in [
            "ANSIBLE_CONFIG",
            "ANSIBLE_VAULT_PASSWORD_FILE",
            "ANSIBLE_VAULT_IDENTITY_LIST",
            "VISUAL",
            "EDITOR",
        ] {
            command.env_remove(name);
        }
        command.stdin(Stdio::null());
        command
    }
    fn run(&self, args: &[&str]) -> Output {
        self.command(args).output().unwrap()
    }
    /// Asserts that the command succeeds and returns its stdout.
    fn succeeds(&self, args: &[&str]) -> String {
        let output = self.run(args);
        assert!(output.status.success(), "{args:?}: {}", combined_output(&output));
        String::from_utf8(output.stdout).unwrap()
    }
    /// Asserts that the command fails and returns its output.
    fn fails(&self, args: &[&str]) -> String {
        let output = self.run(args);
        assert_eq!(output.status.code(), Some(1), "{args:?}: {}", combined_output(&output));
        combined_output(&output)
    }
}

fn combined_output(output: &Output) -> String {
    format!(
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    )
}

fn mode(path: &Path) -> u32 {
    use std::os::unix::fs::PermissionsExt;
    std::fs::metadata(path).unwrap().permissions().mode() & 0o777
}

#[test]
fn files_round_trip() {
    let directory = Directory::new();
    directory.put("a.yml", "a: 1\n");
    directory.put("b.yml", "b: 2\n");
    let mode_before = mode(&directory.path("a.yml"));
    directory.succeeds(&["vault", "encrypt", "--vault-password-file", "pass", "a.yml", "b.yml"]);
    assert!(directory.text("a.yml").starts_with("$ANSIBLE_VAULT;1.1;AES256\n"));
    assert_eq!(mode(&directory.path("a.yml")), mode_before);
    assert_eq!(
        directory.succeeds(&["vault", "view", "--vault-password-file", "pass", "a.yml", "b.yml"]),
        "a: 1\nb: 2\n"
    );
    assert!(
        directory
            .fails(&["vault", "encrypt", "--vault-password-file", "pass", "a.yml"])
            .contains("already encrypted")
    );
    assert!(
        directory
            .fails(&["vault", "view", "--vault-password-file", "prod", "a.yml"])
            .contains("none of the vault passwords can decrypt this")
    );
    // If one file cannot be decrypted, no file is changed.
    let before = directory.text("a.yml");
    directory.fails(&[
        "vault",
        "rekey",
        "--vault-password-file",
        "pass",
        "--new-vault-id",
        "prod@prod",
        "a.yml",
        "pass",
    ]);
    assert_eq!(directory.text("a.yml"), before);
    directory.succeeds(&[
        "vault",
        "rekey",
        "--vault-password-file",
        "pass",
        "--new-vault-id",
        "prod@prod",
        "a.yml",
    ]);
    assert!(directory.text("a.yml").starts_with("$ANSIBLE_VAULT;1.2;AES256;prod\n"));
    directory.succeeds(&[
        "vault",
        "decrypt",
        "--vault-id",
        "prod@prod",
        "--output",
        "plain",
        "a.yml",
    ]);
    assert_eq!(
        (directory.text("plain").as_str(), mode(&directory.path("plain"))),
        ("a: 1\n", 0o600)
    );
    directory.succeeds(&["vault", "decrypt", "--vault-id", "prod@prod", "a.yml"]);
    assert_eq!(directory.text("a.yml"), "a: 1\n");
    assert!(
        directory
            .fails(&["vault", "decrypt", "--vault-id", "prod@prod", "a.yml"])
            .contains("is not encrypted")
    );
    let ids = ["--vault-id", "dev@pass", "--vault-id", "prod@prod"];
    assert!(
        directory
            .fails(&[&["vault", "encrypt", "a.yml"], &ids[..]].concat())
            .contains("several passwords")
    );
    directory.succeeds(
        &[&["vault", "encrypt", "a.yml", "--encrypt-vault-id", "prod"], &ids[..]].concat(),
    );
    assert!(directory.text("a.yml").contains(";prod\n"));
}

#[test]
fn passwords_are_prompted_and_configured() {
    let directory = Directory::new();
    directory.put("a", "secret\n");
    let run_with_input = |args: &[&str], answers: &str| {
        let mut child = directory
            .command(args)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        child.stdin.take().unwrap().write_all(answers.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    };
    assert!(
        combined_output(&run_with_input(&["vault", "encrypt", "a"], "one\ntwo\n"))
            .contains("the two passwords differ")
    );
    assert!(run_with_input(&["vault", "encrypt", "a"], "geheim\ngeheim\n").status.success());
    assert_eq!(run_with_input(&["vault", "view", "a"], "geheim\n").stdout, b"secret\n");
    directory.put("ansible.cfg", "[defaults]\nvault_password_file = pass\n");
    assert_eq!(directory.succeeds(&["vault", "view", "a"]), "secret\n");
    directory.put("ansible.cfg", "[defaults]\nvault_identity_list = dev@missing, prod@pass\n");
    let output = directory.run(&["vault", "view", "a"]);
    assert_eq!(output.stdout, b"secret\n");
    assert!(combined_output(&output).contains("missing"), "{}", combined_output(&output));
}

#[test]
fn an_editor_sees_the_text_in_memory_only() {
    use std::os::unix::fs::PermissionsExt;
    let directory = Directory::new();
    directory.put("a.yml", "a: 1\n");
    directory.succeeds(&["vault", "encrypt", "--vault-id", "prod@prod", "a.yml"]);
    directory.put(
        "editor",
        "#!/bin/sh\nstat -c '%a %n' \"$1\" > seen\ncat \"$1\" >> seen\necho 'b: 2' >> \"$1\"\n",
    );
    std::fs::set_permissions(directory.path("editor"), std::fs::Permissions::from_mode(0o700))
        .unwrap();
    let edit = |args: &[&str]| {
        directory
            .command(args)
            .env("EDITOR", "./editor")
            .env_remove("XDG_RUNTIME_DIR")
            .output()
            .unwrap()
    };
    let output = edit(&["vault", "edit", "--vault-id", "prod@prod", "a.yml"]);
    assert!(output.status.success(), "{}", combined_output(&output));
    let seen = directory.text("seen");
    let (line, text) = seen.split_once('\n').unwrap();
    let temp_path = line.strip_prefix("600 ").unwrap();
    assert!(
        temp_path.starts_with("/dev/shm/vault-") && temp_path.ends_with("/a.yml"),
        "{temp_path}"
    );
    assert!(!Path::new(temp_path).parent().unwrap().exists(), "the text is gone");
    assert_eq!(text, "a: 1\n");
    assert!(directory.text("a.yml").starts_with("$ANSIBLE_VAULT;1.2;AES256;prod\n"));
    assert_eq!(
        directory.succeeds(&["vault", "view", "--vault-id", "prod@prod", "a.yml"]),
        "a: 1\nb: 2\n"
    );
    // An unchanged file is not rewritten.
    let before = directory.text("a.yml");
    let output = directory
        .command(&["vault", "edit", "--vault-id", "prod@prod", "a.yml"])
        .env("EDITOR", "true")
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", combined_output(&output));
    assert_eq!(directory.text("a.yml"), before);
    assert!(edit(&["vault", "create", "--vault-password-file", "pass", "new"]).status.success());
    assert_eq!(
        directory.succeeds(&["vault", "view", "--vault-password-file", "pass", "new"]),
        "b: 2\n"
    );
    assert_eq!(mode(&directory.path("new")), 0o600);
}

#[test]
fn a_run_uses_secrets_and_shows_none() {
    let directory = Directory::new();
    let out = directory.path("out").display().to_string();
    std::fs::create_dir(&out).unwrap();
    let value = directory.succeeds(&[
        "vault",
        "encrypt-string",
        "--vault-id",
        "prod@prod",
        "-n",
        "inline",
        "inl1ne-s3cret",
    ]);
    assert!(value.starts_with("inline: !vault |\n          $ANSIBLE_VAULT;1.2;AES256;prod\n"));
    directory.put("group_vars/all/plain.yml", &format!("{value}who: '{{{{ inline }}}}'\n"));
    directory.put(
        "group_vars/all/vault.yml",
        "filed: f1led-s3cret\nport: 8443\nflag: true\ntemplated: 'x-{{ filed }}'\nwords: [w0rd-one-s3cret, w0rd-two-s3cret]\n",
    );
    directory.put("vars.yml", "more: m0re-s3cret\n");
    directory.put("key.pem", "k3y-s3cret\n");
    directory.put("t.j2", "{{ inline }} {{ filed }} {{ port }}\n");
    directory.put(
        "more.yml",
        "- name: Included\n  copy: {content: '{{ more }}', dest: '{{ out }}/more'}\n  when: flag\n",
    );
    directory.put("hosts", "localhost ansible_connection=local\n");
    directory.put(
        "site.yml",
        r"
- hosts: all
  gather_facts: false
  vars_files: [vars.yml]
  tasks:
    - template: {src: t.j2, dest: '{{ out }}/t'}
    - copy: {src: key.pem, dest: '{{ out }}/key'}
    - copy: {content: 'pw={{ who }}', dest: '{{ out }}/content'}
    - lineinfile: {path: '{{ out }}/line', line: 'pw={{ filed }}', create: true}
    - command: 'echo {{ inline }} {{ templated }}'
      register: echoed
    - copy: {content: '{{ echoed.stdout }}', dest: '{{ out }}/echoed'}
    - set_fact: {fact: '{{ filed | upper }}'}
    - debug: {var: fact}
    - debug: {msg: 'it is {{ inline }} on {{ port }}'}
    - debug: {var: echoed}
    - shell: 'echo $PW >&2; false'
      environment: {PW: '{{ filed }}'}
      ignore_errors: true
    - copy: {content: '{{ item }}', dest: '{{ out }}/{{ item | hash }}'}
      loop: '{{ words }}'
    - debug: {msg: '{{ lookup(''file'', ''key.pem'') }}'}
    - include_tasks: more.yml
    - include_vars: vars.yml
      register: included
    - debug: {var: included}
    - assert: {that: [included.ansible_facts.more == more, included.censored is search('hidden')]}
",
    );
    for file in ["group_vars/all/vault.yml", "vars.yml", "key.pem", "t.j2", "more.yml"] {
        directory.succeeds(&["vault", "encrypt", "--vault-password-file", "pass", file]);
    }
    let passwords = ["--vault-password-file", "pass", "--vault-id", "prod@prod"];
    let extra = format!("out={out}");
    let common = ["-i", "hosts", "site.yml", "-e", &extra, "-vv"];
    let check = |output: &Output, what: &str| {
        let printed = combined_output(output);
        assert!(output.status.success(), "{what}: {printed}");
        assert!(!printed.to_lowercase().contains("s3cret"), "{what} shows a secret:\n{printed}");
        assert!(printed.contains("(sensitive)"), "{what}: {printed}");
    };
    check(&directory.run(&[&["plan"], &common[..], &passwords[..]].concat()), "plan");
    check(
        &directory.run(&[&["apply", "-y", "--diff"], &common[..], &passwords[..]].concat()),
        "apply",
    );
    assert_eq!(directory.text("out/t"), "inl1ne-s3cret f1led-s3cret 8443\n");
    assert_eq!(directory.text("out/key"), "k3y-s3cret\n");
    assert_eq!(directory.text("out/content"), "pw=inl1ne-s3cret");
    assert_eq!(directory.text("out/line"), "pw=f1led-s3cret\n");
    assert_eq!(directory.text("out/echoed"), "inl1ne-s3cret x-f1led-s3cret");
    assert_eq!(directory.text("out/more"), "m0re-s3cret");
    let refused = directory.fails(&[&["plan"], &common[..]].concat());
    assert!(
        refused.contains("this is encrypted, and no vault password was given")
            && refused.contains("vault.yml"),
        "{refused}"
    );
    let shown = directory.succeeds(&[
        "inventory",
        "-i",
        "hosts",
        "--host",
        "localhost",
        "--vault-password-file",
        "pass",
    ]);
    assert!(shown.contains("__ansible_vault") && !shown.contains("f1led"), "{shown}");
}

#[test]
fn messages_do_not_quote_encrypted_files() {
    let directory = Directory::new();
    directory.put("hosts", "localhost ansible_connection=local\n");
    directory.put("host_vars/localhost.yml", "a: s3cret: s3cret\n");
    directory.succeeds(&[
        "vault",
        "encrypt",
        "--vault-password-file",
        "pass",
        "host_vars/localhost.yml",
    ]);
    let refused = directory.fails(&["inventory", "-i", "hosts", "--vault-password-file", "pass"]);
    assert!(refused.contains("localhost.yml:1:") && !refused.contains("s3cret"), "{refused}");
    directory.put("wrong.yml", "only-s3cret\n");
    directory.put("site.yml", "- hosts: all\n  gather_facts: false\n  tasks: [ping:]\n");
    directory.succeeds(&["vault", "encrypt", "--vault-password-file", "pass", "wrong.yml"]);
    let mut command = directory.command(&[
        "-i",
        "localhost,",
        "site.yml",
        "-e",
        "@wrong.yml",
        "--vault-password-file",
        "pass",
    ]);
    let output = command.arg0("ansible-playbook").output().unwrap();
    let refused = combined_output(&output);
    assert!(
        !output.status.success() && refused.contains("wrong.yml:1:") && !refused.contains("s3cret"),
        "{refused}"
    );
}
