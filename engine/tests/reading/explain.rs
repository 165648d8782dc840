//! `engine explain`.

use crate::support::launcher;
use crate::support::project::Project;
use serde_json::{Value as Json, json};
use std::path::Path;
use std::process::{Command, Stdio};

const INVENTORY: &str = "web:\n  hosts: {web-1: , web-2: , web-3: }\n";

/// Creates a project with three hosts. A connection to any of them creates the file `connected` and
/// fails.
fn project(files: &[(&str, &str)]) -> Project {
    let project = Project::new(&[("hosts.yaml", INVENTORY)]);
    let marker = project.path("connected");
    project.write("ssh", format!("#!/bin/sh\ntouch {}\nexit 255\n", marker.display()));
    let mode = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    std::fs::set_permissions(project.path("ssh"), mode).unwrap();
    let program = project.path("ssh");
    project.write(
        "ansible.cfg",
        format!("[ssh_connection]\nssh_executable = {}\n", program.display()),
    );
    files.iter().for_each(|(name, content)| project.write(name, content));
    project
}

fn engine(project: &Project, arguments: &[&str]) -> Command {
    let mut command =
        launcher::isolated(project.path(""), project.path(""), project.path(".state"));
    command.args(arguments).stdin(Stdio::null());
    command
}

/// Runs a command that must print JSON.
#[track_caller]
fn json_of(mut command: Command) -> Json {
    let output = command.args(["--format", "json"]).output().unwrap();
    serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|error| panic!("{error}: {}", launcher::output_text(&output)))
}

#[track_caller]
fn explain(project: &Project, arguments: &[&str]) -> Json {
    json_of(engine(project, &[&["explain", "-i", "hosts.yaml"], arguments].concat()))
}

#[track_caller]
fn explain_as_text(project: &Project, code: i32, arguments: &[&str]) -> String {
    let arguments = [&["explain", "-i", "hosts.yaml"], arguments].concat();
    launcher::run(&mut engine(project, &arguments), code)
}

fn items(list: &Json) -> &[Json] {
    list.as_array().unwrap_or_else(|| panic!("not a list: {list}"))
}

/// Returns each definition as `STATUS FILE:LINE PRECEDENCE WRITTEN`.
fn definitions(variable: &Json) -> Vec<String> {
    let describe = |definition: &Json| {
        let (status, file) =
            (definition["status"].as_str().unwrap(), definition["file"].as_str().unwrap_or("-"));
        format!(
            "{status} {file}:{} {} {}",
            definition["line"], definition["precedence"], definition["written"]
        )
    };
    items(&variable["definitions"]).iter().map(describe).collect()
}

fn names(variables: &Json) -> Vec<&str> {
    items(variables).iter().map(|variable| variable["name"].as_str().unwrap()).collect()
}

#[test]
fn agrees_with_tasks_and_with_ansible_at_all_22_levels() {
    let project = Project::new(&[]);
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/reading/precedence");
    launcher::run(Command::new("cp").arg("-R").arg(fixture.join(".")).arg(project.path("")), 0);
    let options =
        ["-i", "inventory", "-e", "@vars/extra.yaml", "-u", "level 1", "--private-key", "level 1"];
    let run = |arguments: &[&str]| engine(&project, &[arguments, &options].concat());

    let ansible: Json = serde_json::from_str(&project.lines("ansible.json").concat()).unwrap();
    let applied = launcher::run(&mut run(&["apply", "--yes"]), 0);
    let message = &applied[applied.find('{').unwrap()..=applied.rfind('}').unwrap()];
    assert_eq!(serde_json::from_str::<Json>(message).unwrap(), ansible);

    for level in 1..=22 {
        let (name, lowest) = match level {
            1 => ("ansible_user".to_owned(), 1),
            2 => ("ansible_private_key_file".to_owned(), 1),
            _ => (format!("up_to_{level}"), 2),
        };
        let explained = json_of(run(&["explain", "localhost", &name, "--task", "Report"]));
        let [variable] = items(&explained["values"]) else { panic!("{explained}") };
        assert_eq!(variable["value"], ansible[&name], "{name}");
        assert_eq!(variable["value"], format!("level {level}"));
        let all = items(&variable["definitions"]);
        // A variable that is set with `-e` is not prompted for.
        let numbers: Vec<usize> =
            (lowest..=level).rev().filter(|number| (level, *number) != (22, 13)).collect();
        assert_eq!(all.len(), numbers.len(), "{variable:#}");
        for (definition, number) in all.iter().zip(numbers) {
            let written = format!("level {number}");
            assert_eq!(definition["precedence"], number, "{variable:#}");
            assert_eq!(definition["written"], written);
            assert_eq!(definition["status"], if number == level { "wins" } else { "overridden" });
            // Options and facts are not written in any file.
            if ![1, 11].contains(&number) {
                let lines = project.lines(definition["file"].as_str().unwrap());
                let line = usize::try_from(definition["line"].as_u64().unwrap()).unwrap();
                // `set_fact` is located by its task.
                let expected = if number == 19 { "set_fact" } else { &name };
                assert!(lines[line - 1].contains(expected), "{definition}");
            }
        }
    }
}

#[test]
fn definitions_that_are_replaced_within_a_level_are_listed() {
    let site = "\
- hosts: web
  vars_files: [one.yaml, two.yaml]
  roles: [app]
  tasks:
    - include_vars: three.yaml
    - include_vars: four.yaml
    - set_fact: {port: 11}
    - set_fact: {port: 12}
    - {name: Last, debug: }
";
    let project = project(&[
        (
            "hosts.yaml",
            "a:\n  hosts:\n    web-1: {port: 5}\nweb:\n  hosts:\n    web-1: {port: 6}\n",
        ),
        ("site.yaml", site),
        ("roles/app/defaults/main/a.yaml", "port: 1\n"),
        ("roles/app/defaults/main/b.yaml", "port: 2\n"),
        ("group_vars/all/a.yaml", "\u{feff}other: 0\r\nport: 3\r\n"),
        ("group_vars/all/b.yaml", "port: 4\n"),
        ("one.yaml", "port: 7\n"),
        ("two.yaml", "port: 8\n"),
        ("three.yaml", "port: 9\n"),
        ("four.yaml", "port: 10\n"),
    ]);
    let explained = explain(
        &project,
        &["web-1", "port", "--task", "site.yaml:9", "-e", "port=13", "-e", "port=14"],
    );
    assert_eq!(
        definitions(&explained["values"][0]),
        [
            "wins --extra-vars:null 22 \"14\"",
            "overridden --extra-vars:null 22 \"13\"",
            "overridden site.yaml:8 19 12",
            "overridden site.yaml:7 19 11",
            "overridden four.yaml:1 18 10",
            "overridden three.yaml:1 18 9",
            "overridden two.yaml:1 14 8",
            "overridden one.yaml:1 14 7",
            "overridden hosts.yaml:6 8 6",
            "overridden hosts.yaml:3 8 5",
            "overridden group_vars/all/b.yaml:1 5 4",
            "overridden group_vars/all/a.yaml:2 5 3",
            "overridden roles/app/defaults/main/b.yaml:1 2 2",
            "overridden roles/app/defaults/main/a.yaml:1 2 1",
        ]
    );
    assert!(!project.path("connected").exists());
}

#[test]
fn a_value_is_traced_to_the_variables_that_it_really_reads() {
    let vars = "\
url: \"{{ address if secure else unused }}/{{ lookup('vars', 'pa' ~ 'th') }}/{{ hostvars['web-2'].zone }}\"
address: \"{{ inventory_hostname }}:{{ port }}\"
secure: true
unused: x
path: \"v{{ port }}\"
port: 443
zone: a
cycle: \"{{ cycle }}\"
broken: \"{{ prot }}\"
";
    let project = project(&[("group_vars/all.yaml", vars), ("host_vars/web-2.yaml", "zone: b\n")]);
    let url = &explain(&project, &["web-1", "url"])["values"][0];
    assert_eq!(url["value"], "web-1:443/v443/b");
    let parts = &url["built_from"];
    assert_eq!(names(parts), ["secure", "address", "path", "hostvars['web-2'].zone"]);
    assert_eq!(names(&parts[1]["built_from"]), ["inventory_hostname", "port"]);
    assert_eq!(parts[2]["built_from"][0]["repeated"], true);
    assert_eq!(definitions(&parts[3])[0], "wins host_vars/web-2.yaml:1 10 \"b\"");

    assert!(explain_as_text(&project, 1, &["web-1", "cycle"]).contains("recursive loop"));
    let broken = explain_as_text(&project, 1, &["web-1", "broken"]);
    assert!(
        broken.contains("because `prot` is undefined") && broken.contains("`port`?"),
        "{broken}"
    );
}

#[test]
fn a_path_selects_the_definitions_of_one_key() {
    let project = project(&[
        ("group_vars/all.yaml", "nginx:\n  port: 80\n  sites:\n    - name: shop\n"),
        ("host_vars/web-1.yaml", "# Only the port\nnginx:\n  port: 81\n"),
    ]);
    let explain_value = |name: &str| explain(&project, &["web-1", name])["values"][0].clone();
    assert_eq!(
        definitions(&explain_value("nginx.port")),
        ["wins host_vars/web-1.yaml:3 10 81", "overridden group_vars/all.yaml:2 5 80"]
    );
    assert_eq!(explain_value("nginx.sites.0.name")["state"], "undefined");
    assert_eq!(
        definitions(&explain_value("nginx.sites[0]['name']")),
        ["wins host_vars/web-1.yaml:2 10 null", "overridden group_vars/all.yaml:4 5 \"shop\""]
    );

    project.write("ansible.cfg", "[defaults]\nhash_behaviour = merge\n");
    assert_eq!(explain_value("nginx.sites.0.name")["value"], "shop");
    assert_eq!(
        definitions(&explain_value("nginx.sites.0.name")),
        ["wins group_vars/all.yaml:4 5 \"shop\""]
    );
    assert!(definitions(&explain_value("nginx"))[1].starts_with("merged group_vars/all.yaml:1 5"));
}

#[test]
fn a_group_is_grouped_by_value() {
    let project = project(&[
        ("group_vars/web.yaml", "port: 80\n"),
        ("host_vars/web-2.yaml", "port: \"80\"\n"),
        ("host_vars/web-3.yaml", "port: \"{{ 40 * 2 }}\"\n"),
    ]);
    let explained = explain(&project, &["web", "port"]);
    let [number, string] = items(&explained["values"]) else { panic!("{explained}") };
    assert_eq!((&number["value"], &number["hosts"]), (&json!(80), &json!(["web-1", "web-3"])));
    assert_eq!(number["definitions"][1]["file"], "host_vars/web-3.yaml");
    assert_eq!(number["definitions"][1]["hosts"], json!(["web-3"]));
    assert_eq!((&string["value"], &string["hosts"]), (&json!("80"), &json!(["web-2"])));
}

#[test]
fn a_large_inventory_gets_the_same_answers() {
    let site = "- hosts: web\n  vars: {port: \"{{ base + 1 }}\"}\n  tasks:\n    - set_fact: {base: 1}\n    - {name: Last, debug: }\n";
    let project = project(&[
        (
            "hosts.yaml",
            "web:\n  vars: {base: 80}\n  hosts:\n    web-[1:300]:\n    web-7: {base: 90}\n",
        ),
        ("site.yaml", site),
    ]);
    let all = explain(&project, &["web", "port"]);
    assert_eq!(
        (&all["values"][0]["value"], items(&all["values"][0]["hosts"]).len()),
        (&json!(81), 299)
    );
    assert_eq!(all["values"][1]["hosts"], json!(["web-7"]));
    assert!(all["notes"][0].as_str().unwrap().contains("--task"), "{all}");
    let one = explain(&project, &["web-7", "port"]);
    assert_eq!(
        (&one["values"][0]["value"], &one["task_values"][0]["value"]),
        (&json!(91), &json!(2))
    );
    assert_eq!(explain(&project, &["web", "port", "--task", "Last"])["values"][0]["value"], 2);
}

#[test]
fn tasks_are_found_in_includes_loops_and_handlers() {
    let site = "\
- hosts: web-2
  tasks:
    - set_fact: {leader: two}
- hosts: web-1
  vars: {port: 1, copied: \"{{ hostvars['web-2'].leader }}\"}
  tasks:
    - include_role: {name: app}
      vars: {port: 2}
    - {command: /bin/false, register: result}
    - {name: Each, debug: , loop: [3, 4], vars: {port: \"{{ item }}\"}}
  handlers:
    - {name: Never notified, debug: , vars: {port: 5}}
";
    let project = project(&[
        ("site.yaml", site),
        ("roles/app/tasks/main.yaml", "- {name: Inner, debug: }\n"),
    ]);
    let values = |name: &str, task: &str| -> Vec<Json> {
        let explained = explain(&project, &["web-1", name, "--task", task]);
        items(&explained["values"]).iter().map(|answer| answer["value"].clone()).collect()
    };
    assert_eq!(values("port", "Inner"), [2]);
    assert_eq!(values("port", "app : In*"), [2]);
    assert_eq!(values("port", "Each"), [3, 4]);
    assert_eq!(values("port", "Never notified"), [5]);
    assert_eq!(values("copied", "Inner"), ["two"]);
    let result = &explain(&project, &["web-1", "result.stdout", "--task", "Each"])["values"][0];
    assert_eq!(
        (&result["state"], &result["definitions"][0]["level"]),
        (&json!("unknown"), &json!("register"))
    );

    let without_task = explain(&project, &["web-1", "port"]);
    assert_eq!(without_task["values"][0]["value"], 1);
    let in_tasks = items(&without_task["task_values"]);
    assert_eq!(in_tasks.iter().map(|answer| &answer["value"]).collect::<Vec<_>>(), [2, 2, 3, 4]);
    assert_eq!(in_tasks[1]["seen_by"][0]["task"], "app : Inner");
    assert!(
        explain_as_text(&project, 1, &["web-1", "port", "--task", "Other"]).contains("no task")
    );
    assert!(!project.path("connected").exists());
}

#[test]
fn a_resource_is_traced_to_its_tasks_variables_and_content() {
    let site = "\
- hosts: web
  vars: {port: 80, unused: 1, directory: /etc/nginx}
  tasks:
    - name: Configure
      template: {src: nginx.j2, dest: \"{{ directory }}/nginx.conf\"}
    - name: Tune
      lineinfile: {path: \"{{ item }}\", line: gzip on}
      loop: [/etc/other, /etc/nginx/nginx.conf]
      when: port == 81
    - name: Start
      service: {name: nginx, state: started}
    - name: Welcome
      copy: {src: motd, dest: /etc/}
";
    let project = project(&[
        ("site.yaml", site),
        ("templates/nginx.j2", "listen {{ port }};\n{% include 'more.j2' %}\n"),
        ("templates/more.j2", "workers {{ workers }};"),
        ("files/motd", "Welcome\n"),
        ("group_vars/all.yaml", "workers: 2\n"),
        ("host_vars/web-3.yaml", "workers: 8\n"),
    ]);
    let explained = explain(&project, &["web-1", "/etc/nginx/nginx.conf"]);
    let [configure, tune] = items(&explained["tasks"]) else { panic!("{explained:#}") };
    assert_eq!(configure["seen_by"][0]["place"], "site.yaml:4");
    assert_eq!(configure["content"], "listen 80;\nworkers 2;\n");
    assert_eq!(names(&configure["variables"]), ["directory", "port", "workers"]);
    assert_eq!((&tune["runs"], &tune["arguments"]["line"]), (&json!("no"), &json!("gzip on")));

    let group = explain(&project, &["web", "/etc/nginx/nginx.conf", "--task", "Configure"]);
    assert_eq!(group["tasks"][0]["hosts"], json!(["web-1", "web-2"]));
    assert_eq!(group["tasks"][1]["content"], "listen 80;\nworkers 8;\n");
    assert_eq!(explain(&project, &["web-1", "/etc/motd"])["tasks"][0]["content"], "Welcome\n");
    assert!(explain_as_text(&project, 0, &["web-1", "unit nginx.service"]).starts_with("Start ("));
    assert!(explain_as_text(&project, 1, &["web-1", "/etc/nothing"]).contains("no task manages"));
    assert!(!project.path("connected").exists());
}

#[test]
fn facts_are_gathered_only_if_the_answer_needs_them() {
    let site = "\
- hosts: web
  vars: {system: \"{{ ansible_facts['system'] }}\", port: 80}
  tasks:
    - include_vars: \"{{ ansible_system }}.yaml\"
    - {name: Last, debug: }
";
    let project = project(&[
        ("site.yaml", site),
        ("Linux.yaml", "port: 81\n"),
        ("host_vars/web-2.yaml", "ansible_connection: local\n"),
    ]);
    assert_eq!(explain(&project, &["web-1", "port"])["values"][0]["value"], 80);
    let offline = explain(&project, &["web-1", "system", "--facts", "never"]);
    assert_eq!(offline["values"][0]["state"], "unknown");
    assert!(!project.path("connected").exists());

    assert_eq!(explain(&project, &["web-2", "system"])["values"][0]["value"], "Linux");
    assert_eq!(explain(&project, &["web-2", "port", "--task", "Last"])["values"][0]["value"], 81);
    assert!(!project.path("connected").exists());

    let unreachable = explain_as_text(&project, 0, &["web-1", "system"]);
    assert!(unreachable.contains("cannot gather facts from web-1"), "{unreachable}");
    assert!(project.path("connected").exists());
}

#[test]
fn nothing_is_executed_or_changed() {
    let site = "\
- hosts: web
  name: \"{{ lookup('pipe', 'touch play-name') }}\"
  connection: local
  vars:
    piped: \"{{ lookup('pipe', 'touch ' ~ playbook_dir ~ '/piped') }}\"
    generated: \"{{ lookup('password', playbook_dir ~ '/generated') }}\"
  tasks:
    - {command: \"touch {{ playbook_dir }}/forced\", check_mode: false}
    - {raw: \"touch {{ playbook_dir }}/raw\", check_mode: false}
    - {copy: {dest: \"{{ playbook_dir }}/copied\", content: x}, check_mode: false, delegate_to: localhost}
    - set_fact: {both: \"{{ generated }}{{ piped }}\", cacheable: true}
    - {name: Last, debug: {msg: \"{{ piped }}\"}}
";
    let project = project(&[("site.yaml", site)]);
    project.write(
        "ansible.cfg",
        "[defaults]\nfact_caching = jsonfile\nfact_caching_connection = cached\n",
    );
    for name in ["piped", "generated", "both"] {
        let explained = explain(&project, &["web-1", name, "--task", "Last", "--facts", "never"]);
        assert_eq!(explained["values"][0]["state"], "unknown", "{explained}");
    }
    explain_as_text(&project, 0, &["web", "--task", "*", "--facts", "never"]);
    for name in
        ["play-name", "piped", "generated", "forced", "raw", "copied", "cached", ".state", ".cache"]
    {
        assert!(!project.path(name).exists(), "{name}");
    }
}

#[test]
fn secrets_are_masked_in_every_output() {
    let site = "\
- hosts: web
  roles: [app]
  tasks:
    - {set_fact: {quiet: s3cr3t-fact}, no_log: true}
    - {name: Hidden, copy: {dest: /etc/hidden, content: \"{{ own }}\"}, vars: {own: s3cr3t-own}, no_log: true}
    - {name: Account, user: {name: ann, password: s3cr3t-argument}}
    - {name: Sealed, copy: {dest: /etc/sealed, src: sealed}}
    - {name: Write, template: {dest: /etc/app, src: app.j2}}
";
    let plain = "\
password: s3cr3t-previous
db: {user: ann, password: s3cr3t-nested}
replaced: s3cr3t-lowest
declared: \"{{ part }}\"
part: s3cr3t-part
token: s3cr3t-spec
ansible_become_password: s3cr3t-become
url: \"db://{{ db.user }}:{{ password }}@{{ token }}/{{ quiet | default('') }}\"
";
    let spec = "argument_specs: {main: {options: {token: {no_log: true}}}}\n";
    let template = "user {{ db.user }}\n{{ url }} {{ db.password }} {{ declared }} {{ inline }}\n";
    let project = project(&[
        ("site.yaml", site),
        ("key", "key\n"),
        ("group_vars/all.yaml", plain),
        (
            "group_vars/web.yaml",
            "password: s3cr3t-vault\nreplaced: {s3cr3t-key: s3cr3t-overridden}\n",
        ),
        ("files/sealed", "s3cr3t-file\n"),
        ("roles/app/meta/argument_specs.yaml", spec),
        ("templates/app.j2", template),
    ]);
    project.run(0, "vault encrypt group_vars/web.yaml files/sealed --vault-password-file key");
    let arguments = [
        "vault",
        "encrypt-string",
        "--vault-password-file",
        "key",
        "--name",
        "inline",
        "s3cr3t-inline",
    ];
    let inline = String::from_utf8(engine(&project, &arguments).output().unwrap().stdout).unwrap();
    assert!(inline.contains("!vault"), "{inline}");
    let winners = "db: {user: ann, password: \"{{ password }}\"}\n";
    project.write("host_vars/web-1.yaml", format!("replaced: public\n{winners}{inline}"));
    project.write("host_vars/web-2.yaml", format!("replaced: public\n{winners}{inline}"));

    let options = ["--vault-password-file", "key", "--sensitive", "declared"];
    for hosts in ["web-1", "web-1,web-2"] {
        for question in [
            &["password"][..],
            &["db"],
            &["replaced"],
            &["declared"],
            &["token"],
            &["inline"],
            &["ansible_become_pass"],
            &["url"],
            &["quiet"],
            &["own"],
            &["/etc/*"],
            &["--task", "*"],
        ] {
            for format in ["text", "json"] {
                let arguments = [&[hosts, "--format", format], question, &options].concat();
                let text = explain_as_text(&project, 0, &arguments);
                assert!(
                    text.contains("(sensitive)") || question == ["replaced"],
                    "{question:?}: {text}"
                );
                assert!(
                    !text.contains("s3cr3t") && !text.contains("ANSIBLE_VAULT"),
                    "{question:?}: {text}"
                );
            }
        }
    }
    // Only the secret parts are masked.
    let explained = |name: &str| explain(&project, &[&["web-1", name][..], &options].concat());
    assert_eq!(
        explained("db")["values"][0]["value"],
        json!({"user": "ann", "password": "(sensitive)"})
    );
    assert_eq!(explained("replaced")["values"][0]["value"], "public");
    assert!(
        explained("/etc/app")["tasks"][0]["content"].as_str().unwrap().starts_with("user ann\n")
    );
}

#[test]
fn text_from_files_cannot_control_the_terminal() {
    let site = "- hosts: web\n  name: \"a\\e[2J\"\n  vars: {x: \"b\\e[31m\\nnote: c\"}\n";
    let text = explain_as_text(&project(&[("site.yaml", site)]), 0, &["web-1", "x"]);
    assert!(!text.contains('\u{1b}') && !text.contains("\nnote"), "{text}");
}

#[test]
fn an_undefined_variable_error_names_a_command_that_explains_it() {
    let site = "\
- hosts: web-1
  gather_facts: false
  vars: {outer: \"{{ inner }}\"}
  tasks:
    - {debug: {msg: \"{{ outer }}\"}, register: result, ignore_errors: true}
    - assert: {that: \"result.msg is search(\\\"'inner' is undefined$\\\") and 'explain' not in result | string\"}
    - debug: {msg: \"{{ item }}\"}
      loop: \"{{ outer }}\"
";
    let project = project(&[("site.yaml", site)]);
    let failed = project.run(3, "apply -i hosts.yaml --yes");
    let command = "explain -i INVENTORY -p PLAYBOOK web-1 --task site.yaml:7";
    assert!(failed.contains(&format!("`engine {command}`")), "{failed}");
    let explained = project
        .run(0, &command.replace("INVENTORY", "hosts.yaml").replace("PLAYBOOK", "site.yaml"));
    assert!(
        explained.contains("outer is undefined") && explained.contains("site.yaml:3"),
        "{explained}"
    );
    assert!(explained.contains("inner is undefined"), "{explained}");
}

#[test]
fn wrong_questions_are_rejected() {
    let project = project(&[]);
    assert!(explain_as_text(&project, 1, &["wbe", "x"]).contains("did you mean `web`?"));
    assert!(explain_as_text(&project, 1, &["web", "x|upper"]).contains("neither a variable"));
    assert!(explain_as_text(&project, 1, &["web", "/etc/motd"]).contains("site.yaml"));
    assert!(explain_as_text(&project, 1, &["web", "x"]).starts_with("x is undefined"));
}
