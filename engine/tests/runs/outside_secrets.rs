//! A published report shows only what the repository shows, and no output shows a loaded vault value.

use crate::support::project::Project;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

const SECRET: &str = "Vt83kq0Pz71mwx4L";

/// Returns a repository that ignores `local/`. Its task writes `value` to a file with this mode.
fn project(value: &str, mode: &str) -> Project {
    let project = Project::with_tasks(&format!(
        r#"
    - copy: {{dest: ./out, mode: '{mode}', content: "port = 80\nlogin = {{{{ {value} }}}}\n"}}
  vars: {{db_password: "{{{{ lookup('pipe', 'cat local/open') }}}}"}}"#
    ));
    std::fs::set_permissions(project.path(""), Permissions::from_mode(0o755)).unwrap();
    project.write(".gitignore", "local/\n");
    for (name, text, mode) in [
        ("local/open", SECRET.to_owned(), 0o644),
        ("local/closed", SECRET.to_owned(), 0o600),
        ("local/api-token", SECRET.to_owned(), 0o644),
        ("local/open.yaml", format!("plain: {SECRET}"), 0o644),
        ("local/closed.yaml", format!("plain: {SECRET}"), 0o600),
        ("local/named.yaml", format!("db: {{password: {SECRET}}}"), 0o644),
    ] {
        project.write(name, text);
        std::fs::set_permissions(project.path(name), Permissions::from_mode(mode)).unwrap();
    }
    let mut git = std::process::Command::new("sh");
    assert!(
        git.args(["-c", "git init -q && git add ."])
            .current_dir(project.path(""))
            .status()
            .unwrap()
            .success()
    );
    project
}

/// Returns the comment and the saved plan.
fn publish(project: &Project, options: &str) -> String {
    project.run(0, &format!("plan site.yaml --format markdown --out plan.json{options}"))
        + &project.lines("plan.json").concat()
}

#[test]
fn a_value_is_hidden_by_its_source_its_name_or_its_destination() {
    let (plain, named) = (format!(" -e plain={SECRET}"), format!(" -e api_token={SECRET}"));
    for (value, options, mode, is_shown) in [
        ("plain", &*plain, "0644", true),
        ("plain", &plain, "0600", false),
        ("plain", &plain, "0640", false),
        ("api_token", &named, "0644", false),
        ("plain", " -e @local/open.yaml", "0644", true),
        ("plain", " -e @local/open.yaml", "0600", false),
        ("plain", " -e @local/closed.yaml", "0644", false),
        ("db.password", " -e @local/named.yaml", "0644", false),
        ("lookup('file', 'local/open')", "", "0644", true),
        ("lookup('file', 'local/open')", "", "0600", false),
        ("lookup('file', 'local/closed')", "", "0644", false),
        ("lookup('file', 'local/api-token')", "", "0644", false),
        ("lookup('pipe', 'cat local/open')", "", "0644", true),
        ("lookup('pipe', 'cat local/open')", "", "0600", false),
        ("db_password", "", "0644", false),
    ] {
        let project = project(value, mode);
        let published = publish(&project, options);
        assert_eq!(published.contains(SECRET), is_shown, "{value}{options} {mode}: {published}");
        assert!(published.contains("+port = 80"), "{published}");
        project.run(0, &format!("apply plan.json{options}"));
        assert_eq!(project.lines("out")[1], format!("login = {SECRET}"));
    }
}

#[test]
fn a_secret_that_is_a_number_is_hidden_too() {
    let project = Project::with_tasks(
        "
    - {shell: 'echo {} >keys.json; echo keys.json', register: created}
    - config_keys: {path: '{{ created.stdout }}', set: {pin: '{{ db_password }}'}}
    - ini_file: {path: '{{ created.stdout }}.ini', section: db, option: pin, value: '{{ db_password }}'}",
    );
    let options = r#" -e {"db_password":48151623}"#;
    let published = publish(&project, options);
    assert!(!published.contains("48151623"), "{published}");
    assert!(published.contains("(from variable db_password)"), "{published}");
    project.run(0, &format!("apply plan.json{options}"));
    for file in ["keys.json", "keys.json.ini"] {
        assert!(project.lines(file).concat().contains("48151623"), "{file}");
    }
}

#[test]
fn an_ordinary_file_shows_what_a_private_one_hides() {
    let project = project("version", "0600");
    let second =
        "    - copy: {dest: ./open, mode: '0644', content: \"version {{ version }}\\n\"}\n  vars:";
    project.write("site.yaml", project.lines("site.yaml").join("\n").replace("  vars:", second));
    let published = publish(&project, " -e version=4711");
    assert!(published.contains("+version 4711"), "{published}");
    assert!(published.contains("+login = (from variable version)"), "{published}");
    let plan = "plan -v site.yaml -e version=4711";
    assert!(project.run_on_terminal(plan, &[]).contains("login = 4711"));
    assert!(!project.run(0, plan).contains("login = 4711"), "a log may be public");
    project.run(0, "apply plan.json -e version=4711");
}

#[test]
fn a_private_source_is_hidden_unless_git_tracks_it() {
    for (source, is_shown) in [("local/closed", false), (".gitignore", true)] {
        let project = project("1", "0644");
        project.write(source, format!("local/\n{SECRET}\n"));
        std::fs::set_permissions(project.path(source), Permissions::from_mode(0o600)).unwrap();
        let task = format!("copy: {{src: {source}, dest: ./out, mode: '0644'}}");
        project.write(
            "site.yaml",
            format!("- {{hosts: localhost, gather_facts: false, tasks: [{task}]}}"),
        );
        let published = publish(&project, "");
        assert_eq!(published.contains(SECRET), is_shown, "{published}");
        project.run(0, "apply plan.json");
    }
}

#[test]
fn a_diff_hides_the_same_options() {
    for (mode, is_shown) in [("0644", true), ("0600", false), ("u=rw,go=", false)] {
        let project = project("plain", mode);
        let site = project.lines("site.yaml").join("\n");
        project.write("site.yaml", "- {hosts: localhost, gather_facts: false, tasks: []}");
        let script = "git add . && git -c user.name=a -c user.email=a@example.org commit -qm base";
        let mut git = std::process::Command::new("sh");
        assert!(git.args(["-c", script]).current_dir(project.path("")).status().unwrap().success());
        project.write("site.yaml", site);
        let options =
            format!("-i localhost, site.yaml --base HEAD --format markdown -e plain={SECRET}");
        let comment = project.run(0, &format!("diff {options}"));
        assert!(
            comment.contains("+port = 80") && comment.contains(SECRET) == is_shown,
            "{comment}"
        );
    }
}

#[test]
fn a_changed_value_is_not_applied() {
    let project = project("lookup('pipe', 'cat local/open')", "0600");
    publish(&project, "");
    project.write("local/open", "another-value");
    assert!(!project.run(5, "apply plan.json").contains(SECRET));
    assert!(!project.path("out").exists());
}

#[test]
fn output_shows_no_vault_value_although_no_task_has_used_it() {
    let project = Project::with_tasks(
        "
    - {command: cat printed, register: printed}
    - debug: {msg: 'got {{ printed.stdout }}'}
    - debug: {msg: 'written Zq7x'}
    - copy: {dest: ./count, content: 'length {{ printed.stdout | length }}'}
    - shell: cat printed >&2; false",
    );
    project.write("pass", "x");
    project.write("secrets.yaml", format!("long: {SECRET}\nshort: Zq7x\npin: 902211"));
    project.run(0, "vault encrypt secrets.yaml --vault-password-file pass");
    let inline =
        project.run(0, "vault encrypt_string Inl1ne --name inline --vault-password-file pass");
    project.write("inline.yaml", &inline[inline.find("inline:").unwrap()..]);
    project.write("printed", format!("a={SECRET} b=Zq7x c=902211 d=Inl1ne e=Zq7xy"));
    let output = project.run(
        3,
        "apply --yes -v --diff site.yaml -e @secrets.yaml -e @inline.yaml --vault-password-file pass",
    );
    for hidden in [SECRET, "b=Zq7x", "902211", "Inl1ne"] {
        assert!(!output.contains(hidden), "{output}");
    }
    for shown in ["got a=(sensitive)", "e=Zq7xy", "written Zq7x", "length 51"] {
        assert!(output.contains(shown), "{shown}: {output}");
    }
}
