//! Tests for `outline.rs`.

use super::*;
use crate::plan::rendered::Block;

fn change(
    action: Action,
    kind: &str,
    name: &str,
    fields: &[(&str, Value, Value)],
) -> PlannedChange {
    let field = |(name, before, after): &(&str, Value, Value)| PlannedField {
        name: (*name).to_owned(),
        before: before.clone(),
        after: after.clone(),
        diff: None,
        partial: None,
        seal: None,
    };
    PlannedChange {
        action,
        kind: kind.into(),
        name: name.into(),
        fields: fields.iter().map(field).collect(),
        needed: false,
        brought_by: None,
        is_private: false,
    }
}

fn describe(entries: &[Entry<'_>]) -> Vec<String> {
    let describe_entry = |entry: &Entry<'_>| match entry {
        Entry::Change(change) => change.name.clone(),
        Entry::Packages(_, packages, needed) => {
            format!(
                "{} and {needed}",
                packages.iter().map(|p| format_package(p)).collect::<Vec<_>>().join(" ")
            )
        }
        Entry::More(rest) => rest.clone(),
    };
    entries.iter().map(describe_entry).collect()
}

#[test]
fn of_an_archive_only_new_files_without_text_are_counted() {
    let mut changes: Vec<PlannedChange> = (0..=TRUNCATE_ABOVE)
        .map(|at| change(Action::Create, "file", &format!("/srv/{at}"), &[]))
        .collect();
    assert_eq!(describe(&display_entries(&changes[..TRUNCATE_ABOVE], false)).len(), TRUNCATE_ABOVE);
    changes.push(change(Action::Delete, "file", "/gone", &[]));
    changes.push(change(Action::Create, "file", "/text", &[("content", Value::Null, "x".into())]));
    let digest = host::files::content::desired::describe_by_digest(b"x", false);
    changes.push(change(
        Action::Create,
        "file",
        "/program",
        &[("content", Value::Null, digest.clone())],
    ));
    changes.push(change(Action::Update, "file", "/other", &[("content", "y".into(), digest)]));
    let described = describe(&display_entries(&changes, false));
    assert_eq!(
        described[SHOWN_WHEN_TRUNCATED..],
        ["/gone", "/text", "/other", "… and 182 more: +182 file"]
    );
    assert_eq!(describe(&display_entries(&changes, true)).len(), changes.len());
}

#[test]
fn long_structures_are_shown_as_yaml() {
    let ports = |last: i64| {
        Value::list(
            (1..last).map(|port| Value::map([("port", Value::Int(port)), ("name", "a: b".into())])),
        )
    };
    let diff_of = |before: Value, after: Value| {
        changed_lines(
            Action::Update,
            &change(Action::Update, "Service", "web", &[("spec.ports", before, after)]).fields[0],
        )
    };
    for (sign, before, after) in [("+", Value::Null, ports(4)), ("-", ports(4), Value::Null)] {
        let ports: String =
            (1..4).map(|port| format!("{sign}- port: {port}\n{sign}  name: 'a: b'\n")).collect();
        assert_eq!(diff_of(before, after), Some(format!("{sign}spec.ports:\n{ports}")));
    }
    let more = "@@ -5,3 +5,5 @@\n   name: 'a: b'\n - port: 3\n   name: 'a: b'\n+- port: 4\n+  name: 'a: b'\n";
    assert_eq!(diff_of(ports(4), ports(5)).as_deref(), Some(more));
    assert_eq!(diff_of(ports(2), ports(1)), None, "what is short has no lines of its own");
}

#[test]
fn packages_installed_together_are_one_entry() {
    let package = |action, name: &str, before: Value, after: &str| {
        change(action, "package", name, &[("version", before, after.into())])
    };
    let mut changes = vec![
        package(Action::Create, "libx", Value::Null, "1"),
        package(Action::Update, "libc6", "2".into(), "3"),
        package(Action::Delete, "old", "1".into(), ""),
        package(Action::Create, "x", Value::Null, "4"),
    ];
    changes[0].needed = true;
    assert_eq!(
        describe(&display_entries(&changes, false)),
        ["x 4 and 1", "libc6 2 -> 3 and 0", "old"]
    );
    assert_eq!(
        describe(&display_entries(&changes, true)),
        ["libx 1 x 4 and 0", "libc6 2 -> 3 and 0", "old"]
    );
}

fn positioned<T>(entries: Vec<T>) -> Vec<(T, Position)> {
    entries.into_iter().map(|entry| (entry, Position::default())).collect()
}

#[test]
fn hosts_share_equal_changes_and_keep_their_own() {
    let hosts = [
        ("a", vec!["x", "own", "x", "y"]),
        ("b", vec!["x", "x", "y"]),
        ("c", vec![]),
        ("d", vec!["x"]),
    ];
    let all = Sections::of(hosts.map(|(host, entries)| (host, positioned(entries))), |_| None);
    let described: Vec<String> = all
        .sections
        .iter()
        .map(|s| {
            format!(
                "{}: {}",
                s.hosts.concat(),
                all.entries_in(s).iter().map(|t| **t).collect::<Vec<_>>().join(" ")
            )
        })
        .collect();
    assert_eq!(described, ["abd: x", "a: own", "ab: x y"]);
    assert_eq!(all.unchanged_hosts, ["c"]);
}

#[test]
fn host_name_does_not_prevent_grouping() {
    let source = TaskLabel { name: "Copy", location: "site.yaml:1" };
    let rendered = |text: &str| TaskSummary {
        has_alternatives: false,
        delegate: None,
        group: Group::Play,
        task: source,
        failed: text.starts_with('x'),
        unknown: None,
        rendered: Rendered { blocks: vec![Block::Text(text.into())] },
    };
    let all = vec![
        (
            "db",
            vec![
                rendered("+ /var/db"),
                rendered("+ /srv/db/x"),
                rendered("+ /only/db"),
                rendered("x db at 10.0.0.1"),
            ],
        ),
        (
            "web",
            vec![rendered("+ /var/db"), rendered("+ /srv/web/x"), rendered("x web at 10.0.0.2")],
        ),
    ];
    let all = all.into_iter().map(|(host, summaries)| (host, positioned(summaries)));
    let described: Vec<Vec<TaskSummary<'_>>> = sharing::generalize(all)
        .map(|(_, tasks)| tasks.into_iter().map(|(summary, _)| summary).collect())
        .collect();
    let (shared, failed) = ("+ /srv/‹host›/x", "x the host at (address)");
    assert_eq!(
        described,
        [
            ["+ /var/db", shared, "+ /only/db", failed].map(rendered).to_vec(),
            ["+ /var/db", shared, failed].map(rendered).to_vec()
        ]
    );
}

#[test]
fn absolute_paths_are_shown_relative_to_the_project() {
    let plan = |places: &[&str]| {
        let task = |location: &&str| PlannedTask {
            name: String::new(),
            role: None,
            module: String::new(),
            place: (*location).to_owned(),
            path: Default::default(),
            handler: false,
            register: None,
            hosts: IndexMap::new(),
        };
        let play =
            plan::PlannedPlay { tasks: places.iter().map(task).collect(), ..Default::default() };
        Plan { plays: vec![play], ..Plan::default() }
    };
    for (places, expected) in [
        (&["/w/shop/site.yaml:3", "/w/shop/roles/web/tasks/main.yaml:1"][..], "/w/shop/"),
        (&["/w/shop/roles/web/tasks/main.yaml:1"], "/w/shop/"),
        (&["/w/shop/site.yaml:3", "/w/shops/x.yaml:1"], "/w/"),
        (&["/w/site.yaml:3", "/v/site.yaml:1"], ""),
        (&["site.yaml:3", "/v/roles/x/tasks/main.yaml:1"], ""),
    ] {
        assert_eq!(common_directory(&plan(places)), expected);
    }
}
