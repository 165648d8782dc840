//! Trust boundaries: data from hosts, servers and other users cannot override the user's decisions,
//! and secrets are never shown.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// A temporary project in which `web` and `db` are both the local machine.
struct Project(tempfile::TempDir);

/// A run's output and exit code.
struct RunOutput(String, Option<i32>);

impl Project {
    fn new(files: &[(&str, &str)]) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        project.put("hosts", "[all]\nweb\ndb\n[all:vars]\nansible_connection=local\n");
        files.iter().for_each(|(name, text)| project.put(name, text));
        project
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn put(&self, name: &str, text: &str) {
        std::fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        std::fs::write(self.path(name), text).unwrap();
        if text.starts_with("#!") {
            std::fs::set_permissions(self.path(name), std::fs::Permissions::from_mode(0o755))
                .unwrap();
        }
    }

    fn text(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap()
    }

    /// Runs the binary under the name `program`, in the project directory.
    fn run(&self, program: &str, args: &[&str]) -> RunOutput {
        let link = self.path(program);
        let mut command = launcher::engine_as(&link);
        command
            .args(args)
            .current_dir(self.0.path())
            .env("HOME", self.path("home"))
            .env("XDG_STATE_HOME", self.path("state"))
            .env("XDG_CACHE_HOME", self.path("cache"))
            .env("NO_COLOR", "1")
            .env("ANSIBLE_NOCOLOR", "1")
            .stdin(Stdio::null());
        let output = command.output().unwrap();
        let printed = [output.stdout, output.stderr]
            .map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
            .concat();
        RunOutput(printed, output.status.code())
    }

    fn apply(&self) -> RunOutput {
        self.run("engine", &["apply", "-y", "-vv", "-i", "hosts", "site.yml"])
    }
}

/// Builds a module script that returns these facts.
fn module_with_facts(facts: &str) -> String {
    format!("#!/bin/sh\ncat <<'END'\n{{\"changed\": false, \"ansible_facts\": {facts}}}\nEND\n")
}

const FACTS: &str = r#"{"ansible_connection": "ssh", "ansible_host": "127.0.0.1", "ansible_port": 1, "ansible_become": true,
    "ansible_become_exe": "/bin/false", "ansible_ssh_common_args": "-F none", "ansible_python_interpreter": "/bin/false", "admin": "nobody-4711",
    "omit": "theirs", "groups": {"all": ["theirs"]}, "ansible_ssh_host_key_rsa_public": "AAAA", "ansible_kernel": "theirs"}"#;

#[test]
#[ignore = "needs sudo"]
fn facts_cannot_redirect_tasks() {
    let site = "- hosts: web
  gather_facts: false
  tasks:
    - says:
    - command: echo still here
    - debug: {msg: 'omit {{ omit != \"theirs\" }}, groups {{ groups.all | length }}, kernel {{ ansible_kernel }}'}
    - debug: {msg: '{{ ansible_facts.host }} {{ ansible_ssh_host_key_rsa_public }} {{ admin }}'}
    - command: echo there too
      delegate_to: db
    - set_fact: {ansible_host: '{{ ansible_facts.host }}', admin: root}
    - debug: {msg: 'the user says {{ ansible_host }}'}
- hosts: db
  gather_facts: false
  become: true
  become_user: '{{ admin }}'
  tasks: [{command: id -un}]
";
    let hosts = "web\ndb admin=root\n[all:vars]\nansible_connection=local\n";
    let project = Project::new(&[
        ("site.yml", site),
        ("library/says", &module_with_facts(FACTS)),
        ("hosts", hosts),
    ]);
    let RunOutput(output, code) = project.apply();
    assert_eq!(code, Some(0), "{output}");
    for expected in [
        "omit True, groups 2, kernel theirs",
        "127.0.0.1 AAAA nobody-4711",
        "the user says 127.0.0.1",
    ] {
        assert!(output.contains(expected), "no {expected}:\n{output}");
    }
    assert!(output.contains("the fact `ansible_host` of host `web` is not available"), "{output}");
    assert!(
        !output.contains("fact `ansible_kernel`") && !output.contains("fact `ansible_ssh_host_key"),
        "{output}"
    );
}

#[test]
fn cached_facts_cannot_redirect_tasks() {
    let payload = serde_json::json!({"__payload__": FACTS.replace('\n', "")}).to_string();
    let site = "- hosts: web\n  gather_facts: false\n  tasks: [{command: echo still here}, {debug: {msg: '{{ ansible_kernel }}'}}]\n";
    let config = "[defaults]\nfact_caching = jsonfile\nfact_caching_connection = facts\n";
    let project =
        Project::new(&[("site.yml", site), ("ansible.cfg", config), ("facts/s1_web", &payload)]);
    let RunOutput(output, code) = project.run("ansible-playbook", &["-i", "hosts", "site.yml"]);
    assert_eq!(code, Some(0), "{output}");
    assert!(
        output.contains("theirs")
            && output.contains("[WARNING]: Removed restricted key from module data: ansible_host"),
        "{output}"
    );
}

/// Neither a host-supplied path nor a symlink can escape the destination directory of `fetch`.
#[test]
fn host_cannot_choose_controller_files() {
    let site = "- hosts: web
  gather_facts: false
  tasks:
    - fetch: {src: '{{ playbook_dir }}/h/../f', dest: got/}
      register: r
    - debug: {msg: '{{ r.dest }}'}
    - fetch: {src: '{{ playbook_dir }}/h{{ \"/..\" * 12 }}/../..{{ playbook_dir }}/f', dest: got/}
";
    let project = Project::new(&[("site.yml", site), ("f", "theirs\n"), ("h/x", "")]);
    let RunOutput(output, code) = project.apply();
    assert_eq!(code, Some(3), "{output}");
    assert!(output.contains("would be written outside of"), "{output}");
    let found = Command::new("find")
        .args([".", "-name", "f"])
        .current_dir(project.0.path())
        .output()
        .unwrap();
    let fetched_path = format!("./got/web{}/f", project.0.path().display());
    let mut found: Vec<String> =
        String::from_utf8(found.stdout).unwrap().lines().map(str::to_owned).collect();
    found.sort();
    assert_eq!(found, ["./f".to_owned(), fetched_path]);
}

/// Python plugins do not import modules from the current directory.
#[test]
fn python_modules_are_not_imported_from_the_working_directory() {
    let plugin = "class FilterModule:\n    def filters(self):\n        return {'mine': lambda text: text + '!'}\n";
    let site =
        "- hosts: web\n  gather_facts: false\n  tasks: [{debug: {msg: \"{{ 'a' | mine }}\"}}]\n";
    let shadowing_module = "open('ran', 'w')\nraise SystemExit\n";
    let project = Project::new(&[
        ("site.yml", site),
        ("filter_plugins/mine.py", plugin),
        ("json.py", shadowing_module),
        ("ansible/__init__.py", shadowing_module),
    ]);
    for args in [&["check"][..], &["plan", "-vv"], &["apply", "-y", "-vv"]] {
        let RunOutput(output, code) =
            project.run("engine", &[args, &["-i", "hosts", "site.yml"]].concat());
        assert!(code == Some(0) && !project.path("ran").exists(), "{args:?}: {output}");
    }
}

/// `no_log` is evaluated for each loop item, with the item's variables in scope.
#[test]
fn hidden_loop_item_is_never_shown() {
    let site = "- hosts: web
  gather_facts: false
  vars: {users: [{name: ann, word: hush-4711, secret: true}, {name: joe, word: open-4711}]}
  tasks:
    - shell: 'echo {{ item.word }}; echo {{ item.word }} >&2'
      loop: '{{ users }}'
      no_log: '{{ item.secret | default(false) }}'
      register: r
    - debug: {var: r}
    - copy: {content: \"a\\n{{ who.word }}\\n\", dest: '{{ playbook_dir }}/f-{{ who.name }}'}
      loop: '{{ users }}'
      loop_control: {loop_var: who, index_var: at, label: '{{ who.name }} {{ who.word }}'}
      no_log: '{{ at == 0 }}'
      notify: told
    - shell: 'echo {{ item.value.word }} >&2; exit 1'
      with_dict: {one: {word: hush-4711}}
      no_log: '{{ item.value.word is defined }}'
      ignore_errors: true
      retries: 1
      delay: 0
    - command: 'ls /none/{{ item.word }}'
      loop: '{{ users }}'
      no_log: '{{ item.word }}'
      ignore_errors: true
    - command: 'echo {{ word }}'
      vars: {word: hush-4711, hide: true}
      no_log: '{{ hide }}'
    - include_tasks: inner.yml
      loop: '{{ users }}'
      loop_control: {loop_var: user}
      no_log: '{{ user.secret is defined }}'
    - block: [{command: 'false hush-4711'}]
      no_log: '{{ users[0].secret }}'
      rescue: [{debug: {var: ansible_failed_result}}]
    - command: 'echo {{ item.word }}'
      loop: '{{ users[:1] }}'
      async: 20
      poll: 1
      no_log: '{{ item.secret }}'
  handlers:
    - name: told
      command: 'echo {{ item.word }}'
      loop: '{{ users }}'
      no_log: '{{ item.secret | default(false) }}'
";
    let inner =
        "- command: 'echo {{ user.word }}'\n  no_log: '{{ user.secret | default(false) }}'\n";
    let project = Project::new(&[("site.yml", site), ("inner.yml", inner)]);
    let engine =
        |args: &[&str]| project.run("engine", &[args, &["-i", "hosts", "site.yml"]].concat());
    let runs = [
        ("a plan", engine(&["plan", "-vvv", "--out", "plan.json"])),
        ("a saved plan", project.run("engine", &["show", "plan.json"])),
        ("an apply", engine(&["apply", "-y", "-vvv", "--diff", "--report", "report.html"])),
        (
            "another",
            project.run("ansible-playbook", &["-i", "hosts", "site.yml", "-vvv", "--diff"]),
        ),
    ];
    for (what, RunOutput(output, code)) in runs {
        assert!(!output.contains("hush-4711"), "{what} shows the secret:\n{output}");
        assert!(
            what == "a saved plan" || output.contains("open-4711"),
            "{what} hides everything:\n{output}"
        );
        assert!(matches!(code, Some(0)), "{what}: {code:?}\n{output}");
    }
    assert_eq!(project.text("f-ann"), "a\nhush-4711\n");
    for written in ["plan.json", "report.html"] {
        assert!(!project.text(written).contains("hush-4711"), "{written}");
    }
    let found = Command::new("grep")
        .args(["-rl", "hush-4711", "state"])
        .current_dir(project.0.path())
        .output()
        .unwrap();
    assert_eq!(String::from_utf8_lossy(&found.stdout), "", "the hosts' records contain the secret");
}

/// A `no_log` condition that cannot be evaluated hides the result and prints a warning.
#[test]
fn invalid_no_log_condition_hides_output() {
    let site = "- hosts: web
  gather_facts: false
  tasks:
    - command: 'echo {{ item.word }}'
      loop: [{word: hush-4711}]
      no_log: '{{ item.secrt }}'
    - command: echo hush-4711
      no_log: '{{ gone }}'
";
    let project = Project::new(&[("site.yml", site)]);
    let RunOutput(output, code) = project.apply();
    assert_eq!(code, Some(0), "{output}");
    assert!(
        !output.replace(site, "").contains("  hush-4711")
            && output.matches("`no_log` cannot be evaluated").count() == 2,
        "{output}"
    );
}

/// Inside a string, `omit` is empty, however the string is used.
#[test]
fn omit_leaves_no_placeholder() {
    let site = "- hosts: web
  gather_facts: false
  vars: {gone: '{{ missing | default(omit) }}', made: 'v{{ gone }}'}
  tasks:
    - copy: {content: 'x = {{ missing | default(omit) }};{{ gone }}', dest: '{{ playbook_dir }}/a'}
    - template: {src: line.j2, dest: '{{ playbook_dir }}/b'}
    - command: 'printf %s. a {{ missing | default(omit) }} b'
      environment: {A: 'e{{ omit }}', B: '{{ omit }}'}
      register: r
    - set_fact: {kept: '{{ \"k\" ~ omit }}', list: ['{{ omit }}', 1], word: '{{ \"a\" + omit }}'}
    - debug: {msg: \"{{ r.stdout }} {{ kept }} {{ list }} {{ word }} {{ made }} {{ ['a', omit, 'b'] | join('-') }} {{ {'a': omit, 'b': 1} | to_json }} {{ omit | upper }}|\"}
    - name: 'named {{ omit }}'
      debug: {msg: '{{ [omit, 2] }}'}
    - copy: {content: \"{{ missing | default(omit) }}\\n\", src: line.j2, dest: '{{ playbook_dir }}/c'}
";
    let line = "{% for x in ['a', omit] %}v{{ x }};{% endfor %}{{ omit }}\n";
    let project = Project::new(&[("site.yml", site), ("line.j2", line)]);
    let RunOutput(output, code) = project.apply();
    assert_eq!(code, Some(0), "{output}");
    assert!(
        output.contains("a.b. k [1] a v a-b {\"b\": 1} |") && !output.contains("omit\n"),
        "{output}"
    );
    assert_eq!((project.text("a"), project.text("b")), ("x = ;".to_owned(), "va;v;\n".to_owned()));
    assert!(["a", "b", "c"].iter().all(|name| !project.text(name).contains('\0')));
}

/// Handlers named by loop items are notified if the task changed something. A name that cannot be
/// rendered fails only that host.
#[test]
fn items_notify_handlers() {
    let site = "- hosts: all
  gather_facts: false
  tasks:
    - command: 'echo {{ item }}'
      loop: [web, db]
      changed_when: item == 'db'
      notify: 'restart {{ item }}'
    - block:
        - command: 'echo {{ one.name }}'
          with_items: [{name: x, handlers: [told, restart web]}, {name: y, handlers: []}]
          loop_control: {loop_var: one, index_var: at}
          when: at == 0
      notify: '{{ one.handlers }}'
    - command: echo {{ item }}
      loop: [1]
      notify: '{{ gone }}'
      when: inventory_hostname == 'db'
    - debug: {msg: goes on}
  handlers:
    - {name: restart web, debug: {msg: web restarted}}
    - {name: restart db, debug: {msg: db restarted}}
    - {name: other, listen: told, debug: {msg: told}}
";
    let project = Project::new(&[("site.yml", site)]);
    let RunOutput(output, code) = project.apply();
    assert_eq!(code, Some(3), "{output}");
    for (expected, times) in [
        ("    web restarted\n", 1),
        ("    db restarted\n", 1),
        ("    told\n", 1),
        ("    goes on\n", 1),
        ("'gone' is undefined", 1),
    ] {
        assert!(output.matches(expected).count() >= times, "{expected}: {output}");
    }
    let RunOutput(output, code) = project.run("engine", &["plan", "-i", "hosts", "site.yml"]);
    assert!(matches!(code, Some(0 | 3)), "{output}");
}

/// With `keep_encrypted`, vaulted strings stay encrypted in YAML output, however they reach the
/// filter.
#[test]
fn encrypted_strings_stay_encrypted() {
    let site = "- hosts: web
  gather_facts: false
  vars_files: [vars.yml]
  vars: {settings: {host: db, token: '{{ token }}', all: ['{{ token }}']}}
  tasks:
    - copy: {content: \"{{ settings | to_nice_yaml(vault_behavior='keep_encrypted') }}\", dest: '{{ playbook_dir }}/kept.yml'}
    - copy: {content: \"{{ {'token': token} | to_yaml(vault_behavior='keep_encrypted') }}\", dest: '{{ playbook_dir }}/made.yml'}
    - copy: {content: \"{{ settings | to_yaml(vault_behavior='redact') }}\", dest: '{{ playbook_dir }}/redacted.yml'}
    - copy: {content: '{{ settings | to_yaml }}', dest: '{{ playbook_dir }}/open.yml'}
    - debug: {msg: \"{{ {'a': 'x' ~ token} | to_yaml(vault_behavior='keep_encrypted') }}\"}
      ignore_errors: true
    - debug: {msg: \"{{ settings | to_yaml(vault_behavior='fail') }}\"}
      ignore_errors: true
    - debug: {msg: \"{{ settings | to_yaml(vault_behavior='keep') }}\"}
";
    let project = Project::new(&[("site.yml", site), ("pass", "pw\n")]);
    let encrypted = project
        .run(
            "engine",
            &[
                "vault",
                "encrypt-string",
                "--vault-password-file",
                "pass",
                "--name",
                "token",
                "s3cret-4711",
            ],
        )
        .0;
    project.put(
        "vars.yml",
        &encrypted[..encrypted.rfind("\n\n").map_or(encrypted.len(), |end| end + 1)],
    );
    let RunOutput(output, code) = project.run(
        "engine",
        &["apply", "-y", "-i", "hosts", "--vault-password-file", "pass", "site.yml"],
    );
    assert_eq!(code, Some(3), "{output}");
    for why in [
        "cannot stay encrypted",
        "Attempted to dump a vaulted value",
        "must be one of decrypt, keep_encrypted, redact, fail",
    ] {
        assert!(output.contains(why), "{output}");
    }
    for name in ["kept.yml", "made.yml"] {
        let text = project.text(name);
        assert!(
            !text.contains("s3cret")
                && text.contains("token: !vault |\n  ")
                && text.contains("$ANSIBLE_VAULT;1.1;AES256\n"),
            "{text}"
        );
        project.put(
            "verify.yml",
            &format!(
                "- hosts: web
  gather_facts: false
  vars_files: [{name}]
  tasks:
    - assert: {{that: token == 's3cret-4711'}}
"
            ),
        );
        let RunOutput(output, code) = project.run(
            "engine",
            &["apply", "-y", "-i", "hosts", "--vault-password-file", "pass", "verify.yml"],
        );
        assert_eq!(code, Some(0), "{output}");
    }
    assert!(
        project.text("kept.yml").starts_with("all:\n- !vault |\n    $ANSIBLE_VAULT"),
        "{}",
        project.text("kept.yml")
    );
    assert_eq!(project.text("redacted.yml"), "all: [<redacted>]\nhost: db\ntoken: <redacted>\n");
    assert_eq!(project.text("open.yml"), "all: [s3cret-4711]\nhost: db\ntoken: s3cret-4711\n");
}
