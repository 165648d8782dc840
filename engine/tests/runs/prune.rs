//! `--prune` removes what a project no longer declares, and nothing else.

use super::local::LocalProject;

/// Builds a play from these tasks.
fn play(tasks: &[&str]) -> String {
    let head = "- name: Web\n  hosts: all\n  gather_facts: false\n  vars: {root: \"{{ playbook_dir }}/root\"}\n  tasks:\n";
    tasks.iter().fold(head.to_string(), |text, task| text + &format!("    - {task}\n"))
}

const KEPT_TASK: &str = "copy: {dest: \"{{ root }}/kept\", content: kept}";
const ALL_TASKS: [&str; 8] = [
    KEPT_TASK,
    "file: {path: \"{{ root }}/conf\", state: directory}",
    "copy: {dest: \"{{ root }}/conf/a\", content: a}",
    "copy: {dest: \"{{ root }}/conf/touched\", content: b}",
    "copy: {dest: \"{{ root }}/there\", content: after}",
    "lineinfile: {path: \"{{ root }}/hosts\", line: ours}",
    "copy: {dest: \"{{ root }}/key\", content: c4nary-4711}\n      no_log: true",
    "copy: {dest: \"{{ root }}/shared\", content: both}",
];

fn site() -> LocalProject {
    let site = LocalProject::new(
        "web",
        &[("site.yaml", &play(&ALL_TASKS)), ("less.yaml", &play(&[KEPT_TASK]))],
    );
    std::fs::create_dir(site.path("root")).unwrap();
    site.write("root/there", "before");
    site.write("root/hosts", "theirs\n");
    site
}

/// These tests remove enough of the recorded resources to need `--prune-max`.
const PRUNE: [&str; 3] = ["--prune", "--prune-max", "9"];

/// Adds a fixed project name, so that the full and the reduced playbook are the same project.
fn project_args<'a>(command: &[&'a str], playbook: &'a str) -> Vec<&'a str> {
    [command, &["--project", "shop", playbook]].concat()
}

#[test]
fn undeclared_resources_are_removed_and_modified_ones_kept() {
    let site = site();
    site.engine(0, &project_args(&["apply", "--yes"], "site.yaml"));
    site.write("other.yaml", &play(&[ALL_TASKS[7]]));
    site.engine(0, &["apply", "--yes", "--project", "other", "other.yaml"]);
    site.write("root/conf/touched", "by somebody");

    assert!(
        site.engine(0, &project_args(&["plan", "--detailed-exitcode"], "less.yaml"))
            .contains("no changes"),
        "only if asked"
    );
    for limited in [
        &["--limit", "web"][..],
        &["--tags", "all"],
        &["--skip-tags", "x"],
        &["--start-at-task", "x"],
    ] {
        let output = site.engine(
            1,
            &project_args(&[&["apply", "--yes", "--prune"], limited].concat(), "less.yaml"),
        );
        assert!(output.contains("`--prune` needs a run of the whole project"), "{output}");
    }
    let before = site.read("state/engine/ledger.json");
    let plan = site.engine(
        2,
        &project_args(&[&["plan", "-v", "--detailed-exitcode"], &PRUNE[..]].concat(), "less.yaml"),
    );
    for part in [
        "no longer declared:",
        "- file ",
        "/conf/a",
        "/root/key",
        "/root/hosts",
        "-ours",
        "/conf/touched is no longer declared but is kept: it was changed since",
        "/conf is no longer declared but is kept: it contains touched",
        "/there is no longer declared but is kept: it already existed before this project managed it",
        "/shared is no longer declared but is kept: the project other declares it too",
        "2 to remove",
    ] {
        assert!(plan.contains(part), "no {part} in\n{plan}");
    }
    assert!(!plan.contains("c4nary"), "{plan}");
    assert_eq!(
        (site.read("root/conf/a"), site.read("state/engine/ledger.json")),
        ("a".into(), before),
        "a plan changes nothing"
    );
    let format = |format: &str| {
        site.engine(
            0,
            &project_args(&[&["plan", "--format", format], &PRUNE[..]].concat(), "less.yaml"),
        )
    };
    let markdown = format("markdown");
    assert!(
        markdown.contains("**No longer declared:**") && markdown.contains("- **remove** file"),
        "{markdown}"
    );
    assert!(format("html").contains("\"u\":true"));
    assert!(format("junit").contains("<testsuite name=\"no longer declared\""));

    let output =
        site.engine(2, &project_args(&[&["apply", "--yes"], &PRUNE[..]].concat(), "less.yaml"));
    assert!(
        output.contains("no longer declared") && output.contains("was changed since"),
        "{output}"
    );
    let exists = |name: &str| site.path("root").join(name).exists();
    assert_eq!(
        ["conf/a", "key", "conf/touched", "there", "shared", "kept"].map(exists),
        [false, false, true, true, true, true]
    );
    assert_eq!(site.read("root/hosts"), "theirs\n");
    let plan = site.engine(0, &project_args(&[&["plan"], &PRUNE[..]].concat(), "less.yaml"));
    assert!(
        ["no changes", "conf/touched", "already existed"].iter().all(|part| plan.contains(part)),
        "what is kept stays work left:\n{plan}"
    );
    let settle = ["project", "settle", "--yes", "--project", "shop", "--keep"];
    site.engine(0, &[&settle[..], &["--resource", "file */there"]].concat());
    std::fs::remove_file(site.path("root/conf/touched")).unwrap();
    site.engine(0, &project_args(&[&["apply", "--yes"], &PRUNE[..]].concat(), "less.yaml"));
    assert!(!exists("conf"));
    assert!(site.engine(0, &["drift"]).contains("Drift: none"));
}

#[test]
fn a_saved_plan_removes_what_was_reviewed() {
    let site = site();
    site.engine(0, &project_args(&["apply", "--yes"], "site.yaml"));
    for (touched, code) in [(true, 5), (false, 2)] {
        site.engine(
            0,
            &project_args(&[&["plan", "--out", "plan.json"], &PRUNE[..]].concat(), "less.yaml"),
        );
        let json: serde_json::Value = serde_json::from_str(&site.read("plan.json")).unwrap();
        assert_eq!(
            (&json["plays"][1]["undeclared"], &json["command"]["prune"]),
            (&true.into(), &true.into()),
            "{json}"
        );
        let modified = std::fs::metadata(site.path("root/conf/a")).unwrap().modified().unwrap();
        if touched {
            site.write("root/conf/a", "by somebody");
        }
        let output = site.engine(code, &["apply", "--yes", "plan.json"]);
        assert_eq!(site.path("root/conf/a").exists(), touched, "{output}");
        if touched {
            // Restore the file, including its modification time.
            site.write("root/conf/a", "a");
            std::fs::File::options()
                .write(true)
                .open(site.path("root/conf/a"))
                .unwrap()
                .set_modified(modified)
                .unwrap();
        }
    }
    assert!(
        site.engine(1, &["apply", "--yes", "--prune", "plan.json"])
            .contains("cannot be given with a saved plan")
    );
}

#[test]
fn mass_removal_needs_confirmation() {
    let many: Vec<String> =
        (0..12).map(|n| format!("copy: {{dest: \"{{{{ root }}}}/f{n}\", content: x}}")).collect();
    let many: Vec<&str> = many.iter().map(String::as_str).chain([KEPT_TASK]).collect();
    let site = LocalProject::new(
        "web",
        &[("site.yaml", &play(&many)), ("less.yaml", &play(&[KEPT_TASK]))],
    );
    std::fs::create_dir(site.path("root")).unwrap();
    site.engine(0, &project_args(&["apply", "--yes"], "site.yaml"));
    let output = site.engine(3, &project_args(&["plan", "--prune"], "less.yaml"));
    assert!(
        output.contains("12 of 13 resources are no longer declared")
            && output.contains("--prune-max 12"),
        "{output}"
    );
    site.engine(3, &project_args(&["apply", "--yes", "--prune", "--prune-max", "11"], "less.yaml"));
    assert!(site.path("root/f0").exists());
    site.engine(0, &project_args(&["apply", "--yes", "--prune", "--prune-max", "12"], "less.yaml"));
    assert_eq!(std::fs::read_dir(site.path("root")).unwrap().count(), 1);
}

#[test]
fn possibly_declared_resources_are_not_removed() {
    let unknown = [
        "command: echo x\n      register: said",
        "copy: {dest: \"{{ root }}/{{ said.stdout }}\", content: x}",
    ];
    let site = LocalProject::new(
        "web",
        &[
            ("site.yaml", &play(&[&unknown[..], &[ALL_TASKS[7]]].concat())),
            ("less.yaml", &play(&unknown)),
        ],
    );
    std::fs::create_dir(site.path("root")).unwrap();
    site.engine(0, &project_args(&["apply", "--yes"], "site.yaml"));
    let output = site.engine(0, &project_args(&["plan", "--prune"], "less.yaml"));
    assert!(output.contains("the plan cannot show what is no longer declared"), "{output}");
    site.engine(0, &project_args(&["apply", "--yes", "--prune"], "less.yaml"));
    assert_eq!(["shared", "x"].map(|name| site.path("root").join(name).exists()), [false, true]);
}

#[test]
fn skipped_tasks_still_declare_their_resources() {
    let tasks = |condition: &str| {
        play(&[
            KEPT_TASK,
            &format!(
                "copy: {{dest: \"{{{{ root }}}}/once\", content: x}}\n      when: {condition}"
            ),
            &format!(
                "copy: {{dest: \"{{{{ root }}}}/{{{{ item }}}}\", content: x}}\n      loop: [one]\n      when: {condition}"
            ),
            "copy: {dest: \"{{ root }}/tagged\", content: x}\n      tags: [never, rare]",
            &format!("include_tasks: more.yaml\n      when: {condition}"),
        ])
    };
    let more = "- copy: {dest: \"{{ root }}/more\", content: x}\n";
    let site = LocalProject::new("web", &[("site.yaml", &tasks("true")), ("more.yaml", more)]);
    std::fs::create_dir(site.path("root")).unwrap();
    site.engine(0, &project_args(&["apply", "--yes", "--tags", "all,rare"], "site.yaml"));
    site.write("site.yaml", &tasks("false"));
    let output =
        site.engine(0, &project_args(&["plan", "--prune", "--prune-max", "9"], "site.yaml"));
    // A condition has switched three tasks off. The one that its tag leaves out is no work left.
    let undecided = output.lines().find(|line| line.contains("may still declare"));
    assert_eq!(undecided.unwrap_or_default().matches("file /").count(), 3, "{output}");
    assert!(output.contains("no changes"), "{output}");

    let fails =
        play(&["copy: {dest: \"{{ root }}/no/folder\", content: x}\n      ignore_errors: true"]);
    site.write("site.yaml", &fails);
    let output = site
        .engine(0, &project_args(&["apply", "--yes", "--prune", "--prune-max", "9"], "site.yaml"));
    assert!(output.contains("the run did not complete every task"), "{output}");
    assert_eq!(std::fs::read_dir(site.path("root")).unwrap().count(), 5);
}

#[test]
fn connection_reset_does_not_change_declarations() {
    let mark = "shell: echo once >> {{ root }}/log";
    let tasks = [
        KEPT_TASK,
        mark,
        "meta: reset_connection",
        "copy: {dest: \"{{ root }}/last\", content: last}",
        "command: test -e {{ root }}/there",
    ];
    let site = LocalProject::new(
        "web",
        &[("site.yaml", &play(&tasks)), ("less.yaml", &play(&tasks[1..]))],
    );
    std::fs::create_dir(site.path("root")).unwrap();
    site.engine(3, &project_args(&["apply", "--yes"], "site.yaml"));
    site.write("root/there", "");
    site.engine(0, &project_args(&["apply", "--yes", "--resume"], "site.yaml"));
    assert_eq!(site.read("root/log"), "once\n", "completed steps are not repeated");
    let ledger: serde_json::Value =
        serde_json::from_str(&site.read("state/engine/ledger.json")).unwrap();
    let tasks = ledger["deployments"][0]["tasks"].as_array().unwrap();
    let declared: Vec<&str> =
        tasks.iter().filter_map(|task| task["claims"][0]["id"]["path"].as_str()).collect();
    let names: Vec<&str> = declared.iter().filter_map(|path| path.rsplit('/').next()).collect();
    assert_eq!(names, ["kept", "last"], "each once");
    for _ in 0..2 {
        let output =
            site.engine(0, &project_args(&[&["apply", "--yes"], &PRUNE[..]].concat(), "site.yaml"));
        assert!(
            !output.contains("no longer declared") && site.path("root/kept").exists(),
            "{output}"
        );
    }
    let output =
        site.engine(0, &project_args(&[&["apply", "--yes"], &PRUNE[..]].concat(), "less.yaml"));
    assert!(output.contains("no longer declared") && !site.path("root/kept").exists(), "{output}");
}
