//! Tests for `compare.rs`.

use super::*;
use crate::event::{Changed, Fingerprint, Status};
use crate::{PlannedChange, PlannedField};
use protocol::change::{Action, PartialContent};
use protocol::value::Value;

/// Builds a planned field. A `before` of `?` or an `after` of `None` is unknown until apply.
fn field(name: &str, before: &str, after: Option<&str>) -> PlannedField {
    let before = Some(before).filter(|b| *b != "?");
    let seal = Some(Fingerprint {
        before: before.map(|b| format!("s-{b}")),
        after: after.map(|a| format!("s-{a}")),
        anywhere: None,
    });
    let before = before.unwrap_or("(known after apply)");
    let after = after.map_or_else(|| Value::str("(known after apply)"), Value::str);
    PlannedField {
        name: name.into(),
        before: before.into(),
        after,
        diff: None,
        partial: None,
        seal,
    }
}

fn row(fields: Vec<PlannedField>) -> PlannedResult {
    let change = PlannedChange {
        action: Action::Update,
        kind: "file".into(),
        name: "/x".into(),
        fields,
        needed: false,
        brought_by: None,
        is_private: false,
    };
    PlannedResult {
        status: Status::Ok,
        changed: Changed::Yes,
        failed: false,
        reason: None,
        guess: None,
        delegate: None,
        changes: vec![change],
    }
}

fn deviations(saved: &Plan, new: &Plan) -> Vec<Deviation> {
    let calls = CallIndex::default();
    Comparison { resumes: false, compares_text: true }.deviations(
        (saved, &calls),
        (new, &calls),
        "h",
    )
}

fn plan(module: &str, rows: Vec<PlannedResult>) -> Plan {
    let task = |row| super::super::PlannedTask {
        name: "t".into(),
        role: None,
        module: module.into(),
        place: "p:1".into(),
        path: "1/p:1".into(),
        handler: false,
        register: None,
        hosts: [("h".to_string(), row)].into_iter().collect(),
    };
    let tasks = rows.into_iter().map(task).collect();
    Plan {
        plays: vec![super::super::PlannedPlay {
            name: "p".into(),
            hosts: vec!["h".into()],
            tasks,
            undeclared: false,
            wave: None,
        }],
        ..Plan::default()
    }
}

/// Compares a saved plan with a new one, and formats each deviation as `subject: expected / found`.
fn describe_deviations(saved: Vec<PlannedResult>, found: Vec<PlannedResult>) -> Vec<String> {
    let all = deviations(&plan("file", saved), &plan("file", found));
    all.into_iter().map(|d| format!("{}: {} / {}", d.what, d.expected, d.found)).collect()
}

#[test]
fn identical_or_newly_known_values_are_no_deviation() {
    assert!(
        describe_deviations(
            vec![row(vec![field("mode", "1", Some("2"))])],
            vec![row(vec![field("mode", "1", Some("2"))])]
        )
        .is_empty()
    );
    assert!(
        describe_deviations(
            vec![row(vec![field("mode", "1", None)])],
            vec![row(vec![field("mode", "1", Some("2"))])]
        )
        .is_empty()
    );
    let make_row = |action| {
        let mut row = row(vec![field("mode", "1", Some("2"))]);
        row.changes[0].action = action;
        vec![row]
    };
    let before_unknown =
        || vec![row(vec![field("mode", "?", Some("2")), field("owner", "?", Some("me"))])];
    assert!(
        describe_deviations(before_unknown(), make_row(Action::Create)).is_empty(),
        "what a command makes may be there or not"
    );
    assert!(
        !describe_deviations(before_unknown(), vec![row(vec![field("mode", "1", Some("3"))])])
            .is_empty()
    );
    let unknown = PlannedResult {
        status: Status::Unknown,
        changed: Changed::Unknown,
        changes: Vec::new(),
        ..row(Vec::new())
    };
    assert!(
        describe_deviations(vec![unknown.clone()], vec![row(vec![field("mode", "1", Some("2"))])])
            .is_empty()
    );
    assert!(describe_deviations(vec![unknown], Vec::new()).is_empty());
}

#[test]
fn newer_version_is_accepted_after_a_list_update() {
    let package = |name: &str, action, version: &str| {
        let after = Some(version).filter(|version| !version.ends_with(" or newer"));
        let fields = vec![PlannedField { after: version.into(), ..field("version", "0.9", after) }];
        PlannedChange {
            action,
            kind: "package".into(),
            name: name.into(),
            fields,
            needed: false,
            brought_by: None,
            is_private: false,
        }
    };
    let tasks = |changes: Vec<PlannedChange>| vec![PlannedResult { changes, ..row(Vec::new()) }];
    let planned = || {
        tasks(vec![
            package("lib1", Action::Create, "1 or newer"),
            package("tool", Action::Update, "1 or newer"),
        ])
    };
    for version in ["1", "2", "2 or newer"] {
        let found = vec![
            package("lib2", Action::Create, version),
            package("tool", Action::Update, version),
        ];
        assert!(describe_deviations(planned(), tasks(found)).is_empty(), "{version}");
    }
    let removes = vec![package("tool", Action::Update, "2"), package("web", Action::Delete, "0")];
    assert_eq!(
        describe_deviations(planned(), tasks(removes)),
        ["package web: no change / to remove"]
    );
    let exact = || tasks(vec![package("tool", Action::Update, "1")]);
    assert_eq!(
        describe_deviations(exact(), tasks(vec![package("tool", Action::Update, "2")])),
        ["package tool: version (new value): 1 / 2"]
    );
    assert!(
        describe_deviations(exact(), tasks(vec![package("tool", Action::Update, "1 or newer")]))
            .is_empty(),
        "the lists have grown old since"
    );
    assert_eq!(
        describe_deviations(exact(), tasks(vec![package("tool", Action::Update, "2 or newer")]))
            .len(),
        1
    );
    let more = vec![package("tool", Action::Update, "1"), package("more", Action::Create, "1")];
    assert_eq!(describe_deviations(exact(), tasks(more)), ["package more: no change / to create"]);
}

#[test]
fn every_difference_is_reported() {
    let saved = || vec![row(vec![field("mode", "1", Some("2"))])];
    assert_eq!(
        describe_deviations(saved(), vec![row(vec![field("mode", "9", Some("2"))])]),
        ["file /x: mode: 1 / 9"]
    );
    assert_eq!(
        describe_deviations(saved(), vec![row(vec![field("mode", "1", Some("3"))])]),
        ["file /x: mode (new value): 2 / 3"]
    );
    assert_eq!(
        describe_deviations(saved(), Vec::new()),
        ["file /x: to change (mode) / no such change is needed"]
    );
    assert_eq!(describe_deviations(Vec::new(), saved()), ["file /x: no change / to change (mode)"]);
    let more = vec![row(vec![field("mode", "1", Some("2")), field("owner", "a", Some("b"))])];
    assert_eq!(describe_deviations(saved(), more), ["file /x: owner: as declared / a"]);
    let failed = PlannedResult {
        failed: true,
        reason: Some("no space".into()),
        changes: Vec::new(),
        ..row(Vec::new())
    };
    assert_eq!(describe_deviations(saved(), vec![failed]), ["file: no failure / no space"]);
}

/// Builds a change with its content as diffs. An old value of `?` means that it was unknown at plan
/// time.
fn change(
    action: Action,
    kind: &str,
    name: &str,
    fields: &[(&str, &str, Option<&str>)],
) -> PlannedChange {
    let fields = fields.iter().map(|(name, before, diff)| {
        let diff = diff.map(str::to_owned);
        let partial = (diff.is_some() && *before == "?").then_some(PartialContent::Lines);
        PlannedField { diff, partial, ..field(name, before, Some("x")) }
    });
    PlannedChange {
        action,
        kind: kind.into(),
        name: name.into(),
        fields: fields.collect(),
        needed: false,
        brought_by: None,
        is_private: false,
    }
}

#[test]
fn command_runs_unless_its_output_exists() {
    let command = |name: &str| PlannedResult {
        changes: vec![PlannedChange {
            brought_by: Some("`init`".into()),
            ..change(Action::Run, "command", name, &[])
        }],
        ..row(Vec::new())
    };
    assert!(describe_deviations(vec![command("make key")], vec![command("make key")]).is_empty());
    assert!(describe_deviations(vec![command("make key")], Vec::new()).is_empty());
    assert_eq!(
        describe_deviations(vec![command("make key")], vec![command("make all")]),
        ["command make all: no change / to run"]
    );
}

#[test]
fn only_predicted_side_effects_are_accepted() {
    use Action::{Create, Delete, Update};
    let compare = |planned: &[PlannedChange], now: &[PlannedChange]| {
        let row = |changes: &[PlannedChange]| {
            vec![PlannedResult { changes: changes.to_vec(), ..row(Vec::new()) }]
        };
        describe_deviations(row(planned), row(now))
    };
    let edit = [change(Update, "file", "/etc/shop/conf", &[("content", "?", Some("+a = 1\n"))])];
    let edited = |diff| [change(Update, "file", "/etc/shop/conf", &[("content", "y", Some(diff))])];
    assert!(compare(&edit, &edited("@@ -1 +1 @@\n-a=0\n+a = 1\n")).is_empty());
    assert_eq!(compare(&edit, &edited("@@ -1 +1 @@\n-a=0\n+a = 10\n")).len(), 1);
    assert_eq!(
        compare(&edit, &edited("@@ -1 +1 @@\n-a=0\n+a=2\n")),
        ["file /etc/shop/conf: content (new value): the content in the plan / different content"]
    );
    assert!(compare(&edit, &[]).is_empty(), "the package brought the line");
    let link = [change(Delete, "file", "/etc/shop/default", &[("state", "?", None)])];
    assert!(
        compare(&link, &[change(Delete, "link", "/etc/shop/default", &[("state", "link", None)])])
            .is_empty()
    );
    assert_eq!(
        compare(&link, &[change(Delete, "link", "/etc/shop", &[("state", "link", None)])]).len(),
        1
    );
    let new = [change(Create, "file", "/etc/shop/conf", &[("state", "?", None)])];
    let directory = |name| change(Create, "directory", name, &[("state", "absent", None)]);
    assert!(compare(&new, &[directory("/etc/shop"), new[0].clone()]).is_empty());
    assert_eq!(compare(&new, &[directory("/etc/other"), new[0].clone()]).len(), 1);
    let unit = |field, before| change(Update, "unit", "shop.service", &[(field, before, None)]);
    assert!(
        compare(&[unit("enabled", "?"), unit("state", "?")], &[unit("state", "inactive")])
            .is_empty()
    );
    assert_eq!(compare(&[unit("enabled", "?")], &[unit("masked", "no")]).len(), 1);
}

#[test]
fn tasks_of_an_unknown_include_are_no_deviation() {
    let unknown = PlannedResult {
        status: Status::Unknown,
        changed: Changed::Unknown,
        changes: Vec::new(),
        ..row(Vec::new())
    };
    let saved = plan("include_tasks", vec![unknown.clone()]);
    let new = plan("include_tasks", vec![unknown, row(vec![field("mode", "1", Some("2"))])]);
    assert!(deviations(&saved, &new).is_empty());
}
