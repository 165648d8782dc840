//! Tests of what all formats share: unknown entries in their place, new files, and counts.

use super::{html, junit, markdown, text};
use plan::Plan;
use plan::unified_diff::unified;
use serde_json::{Value, json};
use terminal::paint::Paint;

/// Builds a plan from tasks, each with a name, its space-separated hosts and their result.
fn plan(tasks: &[(&str, &str, Value)]) -> Plan {
    let task = |(line, (name, hosts, row)): (usize, &(&str, &str, Value))| {
        let rows: serde_json::Map<_, _> =
            hosts.split(' ').map(|host| (host.to_owned(), row.clone())).collect();
        json!({"name": name, "module": "meta", "place": format!("site.yaml:{line}"), "hosts": rows})
    };
    let hosts: indexmap::IndexSet<&str> = tasks.iter().flat_map(|task| task.1.split(' ')).collect();
    let tasks: Vec<Value> = (1..).zip(tasks).map(task).collect();
    let play = json!({"name": "all", "hosts": Vec::from_iter(hosts), "tasks": tasks});
    serde_json::from_value(json!({"plays": [play]})).unwrap()
}

fn known(changes: &[Value]) -> Value {
    json!({"status": "ok", "changed": "yes", "changes": changes})
}

fn unknown(reason: &str, changes: &[Value]) -> Value {
    json!({"status": "unknown", "changed": "unknown", "reason": reason, "changes": changes})
}

fn change(action: &str, kind: &str, name: &str, fields: &[Value]) -> Value {
    json!({"action": action, "kind": kind, "name": name, "fields": fields})
}

fn field(name: &str, after: impl Into<Value>) -> Value {
    json!({"name": name, "before": null, "after": after.into()})
}

fn diff(name: &str, before: &str, after: &str) -> Value {
    json!({"name": name, "before": null, "after": null, "diff": unified(before, after)})
}

fn new_file(path: &str, content: &str) -> Value {
    change("create", "file", path, &[diff("content", "", content)])
}

fn package(name: &str, is_dependency: bool) -> Value {
    let mut package = change("create", "package", name, &[field("version", "1")]);
    package["needed"] = is_dependency.into();
    package
}

fn numbered_lines(count: usize) -> String {
    (1..=count).map(|number| format!("line {number}\n")).collect()
}

fn render_text(plan: &Plan, all: bool) -> String {
    text::render_with_style(plan, text::Style { paint: Paint { colour: false }, width: 120, all })
}

fn conditional_plan() -> Plan {
    const MAY_RUN: &str = "may run: its condition depends on r.rc";
    let service = |name, before: Value, after: Value| {
        change(
            "update",
            "unit",
            "x.service",
            &[json!({"name": name, "before": before, "after": after})],
        )
    };
    let user = [field("groups", json!(["sudo"])), field("shell", "(known after apply)")];
    let block = [diff("block", "", "a\nb\n"), diff("marker", "", "c\nd\n"), field("mode", "0600")];
    plan(&[
        ("Ask", "a", known(&[change("run", "command", "true", &[])])),
        ("Install", "a", unknown(MAY_RUN, &[package("x", false), package("libx", true)])),
        (
            "Write",
            "a",
            unknown(
                MAY_RUN,
                &[new_file("/etc/x", "a\nb\n"), change("delete", "file", "/etc/y", &[])],
            ),
        ),
        (
            "Start",
            "a",
            unknown(
                MAY_RUN,
                &[
                    service("enabled", false.into(), true.into()),
                    service("state", "stopped".into(), "started".into()),
                ],
            ),
        ),
        ("Between", "a", known(&[package("y", false), package("liby", true)])),
        (
            "Add",
            "a",
            unknown(
                "depends on r.stdout",
                &[
                    change("run", "user", "ann", &user),
                    change("run", "blockinfile", "/etc/z", &block),
                ],
            ),
        ),
        ("End", "a", unknown(MAY_RUN, &[])),
        (
            "Gap",
            "a",
            known(&[change("create", "file", "/v", &[field("content", "v(known after apply)")])]),
        ),
    ])
}

#[test]
fn unknown_entries_are_shown_in_place_and_counted() {
    let plan = conditional_plan();
    let text = render_text(&plan, false);
    let marked_lines = text.lines().filter(|line| line.trim_start().starts_with("? ")).count();
    assert_eq!(plan.totals().unknown, marked_lines);
    insta::assert_snapshot!("unknown_entries_as_text", text);
    insta::assert_snapshot!("unknown_entries_as_markdown", markdown::render(&plan, 65_000));
    assert!(junit::render(&plan).contains("may create file /etc/x\nmay remove file /etc/y\n"));
    let page = html::Page { plan: &plan, about: String::new(), graph: None, timeline: None };
    assert!(page.render().contains(r#""a":"unknown","c":"delete""#));
}

#[test]
fn an_id_that_the_host_chooses_leaves_a_change_certain() {
    let user = change("create", "user", "ann", &[field("uid", "(known after apply)")]);
    let text = render_text(&plan(&[("Add", "a", known(&[user]))]), false);
    assert!(text.ends_with("Plan: 1 host, 1 to create.\n"), "{text}");
}

/// Returns the section titles and commands of a text plan, in order.
fn steps(plan: &Plan) -> String {
    let text = text::render_changes_only(plan, Paint { colour: false });
    let step = |line: &str| match line.split_once("command ") {
        Some((_, command)) => command.split(' ').next().map(str::to_owned),
        None => line.starts_with('n').then(|| format!("[{line}]")),
    };
    text.lines().filter_map(step).collect::<Vec<_>>().join(" ")
}

#[test]
fn the_steps_of_a_cluster_keep_their_order_across_hosts() {
    let may_run = |name: &str| unknown("may run", &[change("run", "command", name, &[])]);
    let will_run = |name: &str| known(&[change("run", "command", name, &[])]);
    for bootstrap in [may_run("bootstrap"), will_run("bootstrap")] {
        let cluster = plan(&[
            ("Stop", "n1 n2", may_run("stop")),
            ("Bootstrap", "n2", bootstrap),
            ("Start", "n1 n2", may_run("start")),
        ]);
        assert_eq!(steps(&cluster), "[n1, n2] stop [n2] bootstrap [n1, n2] start");
    }

    // Each host's own variants of the same tasks stay together.
    let mut variants = plan(&[("One", "n1 n2", may_run("a")), ("Two", "n1 n2", may_run("b"))]);
    variants.plays[0].tasks.iter_mut().for_each(|task| task.hosts[1].changes[0].name.push('2'));
    assert_eq!(steps(&variants), "[n1] a b [n2] a2 b2");
}

#[test]
fn long_new_files_are_folded_and_repeated_content_is_shown_once() {
    let (long, secret) = (numbered_lines(21), numbered_lines(3) + "key = (sensitive)\n");
    let files = [
        new_file("/ann/rc", &long),
        new_file("/bob/rc", &long),
        new_file("/ann/key", &secret),
        new_file("/bob/key", &secret),
    ];
    let plan = plan(&[
        ("Dotfiles", "a", known(&files)),
        ("Other", "b", unknown("may run", &[new_file("/eve/rc", &long)])),
    ]);
    insta::assert_snapshot!("new_files_as_text", render_text(&plan, false));
    insta::assert_snapshot!("new_files_as_markdown", markdown::render(&plan, 65_000));
    for complete in [render_text(&plan, true), text::render(&plan, Paint { colour: false })] {
        assert!(complete.matches("+line 21\n").count() == 1 && !complete.contains("folded"));
    }
    for max_bytes in (300..1200).step_by(20) {
        let comment = markdown::render(&plan, max_bytes);
        assert!(comment.len() <= max_bytes, "{comment}");
        assert_eq!(comment.matches("<details>").count(), comment.matches("</details>").count());
    }
}

#[test]
fn existing_files_are_never_folded_or_shared() {
    let fill = |path| change("update", "file", path, &[diff("content", "", &numbered_lines(30))]);
    let plan = plan(&[(
        "Fill",
        "a",
        known(&[new_file("/new", &numbered_lines(30)), fill("/x"), fill("/y")]),
    )]);
    let text = render_text(&plan, false);
    assert!(text.matches("+line 30\n").count() == 2 && !text.contains("same "), "{text}");
}

#[test]
fn files_that_differ_only_in_folded_lines_are_kept_apart() {
    let content = numbered_lines(30);
    for other in [content.replace("line 29", "evil"), content.trim_end().to_owned()] {
        let mut plan = plan(&[("Write", "a b", known(&[new_file("/x", &content)]))]);
        plan.plays[0].tasks[0].hosts[1].changes[0].fields[0].diff = Some(unified("", &other));
        for report in [render_text(&plan, false), markdown::render(&plan, 65_000)] {
            let is_shared = report.contains("<b>a, b") || report.starts_with("a, b");
            assert!(!is_shared && !report.contains("same "), "{report}");
        }
    }
}
