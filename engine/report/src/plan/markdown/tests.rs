//! Tests of the pull request comment.

use super::*;
use crate::plan::text;
use plan::document::{Base, PlanDocument};
use plan::event::{Changed, Status};
use plan::{PlannedField, PlannedPlay};
use protocol::value::Value;
use terminal::paint::Paint;

fn plan(hosts: &[String], diff: &str) -> Plan {
    let field = PlannedField {
        name: "content".into(),
        before: Value::Null,
        after: Value::Null,
        diff: Some(diff.into()),
        partial: None,
        seal: None,
    };
    let mode = PlannedField {
        name: "mode".into(),
        before: "0644".into(),
        after: "`x`".into(),
        diff: None,
        partial: None,
        seal: None,
    };
    let change = PlannedChange {
        action: Action::Update,
        kind: "file".into(),
        name: "/etc/x".into(),
        fields: vec![field, mode],
        needed: false,
        brought_by: None,
        is_private: false,
    };
    let row = PlannedResult {
        status: Status::Ok,
        changed: Changed::Yes,
        failed: false,
        reason: None,
        guess: None,
        delegate: None,
        changes: vec![change],
    };
    let task = PlannedTask {
        name: "<b>Write*".into(),
        role: None,
        module: "copy".into(),
        place: "site.yaml:3".into(),
        path: "1/site.yaml:3".into(),
        handler: false,
        register: None,
        hosts: hosts.iter().map(|host| (host.clone(), row.clone())).collect(),
    };
    let unchanged_hosts = ["quiet".to_string()];
    let hosts = hosts.iter().chain(&unchanged_hosts).cloned().collect();
    Plan {
        plays: vec![PlannedPlay {
            name: "p".into(),
            hosts,
            tasks: vec![task],
            undeclared: false,
            wave: None,
        }],
        ..Plan::default()
    }
}

#[test]
fn a_plan_for_a_comment() {
    let hosts = ["web1", "web2", "web3", "db"].map(String::from);
    insta::assert_snapshot!(render(&plan(&hosts, "@@ -1 +1 @@\n-a\n+```\n"), 65_000), @r"
    <!-- engine plan -->
    ### Plan: 4 to change on 4 hosts.

    #### Changes

    - **change** file `/etc/x` (mode `0644` → `` `x` ``, …) on web&#91;1:3&#93;, db

    <details><summary>Details for <b>web&#91;1:3&#93;, db</b> (4 hosts)</summary>

    &lt;b&gt;Write&#42; (`site.yaml:3`)
    - **change** file `/etc/x`: mode `0644` → `` `x` ``
      ````diff
      @@ -1 +1 @@
      -a
      +```
      ````

    </details>

    <details><summary>No changes: 1 host</summary>

    quiet

    </details>
    ");
}

#[test]
fn a_thousand_hosts_fit_into_a_comment_and_each_is_named() {
    let hosts: Vec<String> =
        (0..1000).map(|n| format!("host-{}.example.org", n * 7 % 1000)).collect();
    let text = render(&plan(&hosts, &format!("+{}\n", "x".repeat(1000)).repeat(70)), 65_000);
    assert!(text.len() <= 65_000, "{}", text.len());
    assert!(hosts.iter().all(|host| text.contains(host.as_str())));
    assert!(text.contains("- **change** file `/etc/x`") && text.contains(" lines left out\n"));
}

#[test]
fn what_goes_or_fails_is_told_before_all_else() {
    let mut plan = plan(&["a".to_owned()], &format!("+{}\n", "x".repeat(1000)).repeat(20));
    let task = plan.plays[0].tasks[0].clone();
    let mut removal = task.clone();
    removal.hosts[0].changes[0] = PlannedChange {
        action: Action::Delete,
        fields: Vec::new(),
        ..removal.hosts[0].changes[0].clone()
    };
    plan.plays[0].tasks = [vec![task; 5], vec![removal]].concat();
    let text = render(&plan, 45_000);
    assert!(
        text.contains("- **remove** file `/etc/x`")
            && text.matches("- **change** file `/etc/x`:").count() == 5
            && text.find("- **remove** file") < text.find("<details>")
            && text.len() <= 45_000,
        "{text}"
    );
}

#[test]
fn names_that_count() {
    for (hosts, expected) in [
        (&["n08", "n09", "n10", "m"][..], "n[08:10], m"),
        (&["n1", "n2"], "n1, n2"),
        (&["a9b", "a10b", "a11b"], "a[9:11]b"),
        (&["n09", "n10", "n011"], "n09, n10, n011"),
        (&["x", "y", "z"], "x, y, z"),
    ] {
        assert_eq!(format_host_ranges(hosts), expected);
    }
}

/// Returns a plan in which each host changes `files` files, with contents of its own.
fn large_plan(hosts: usize, files: usize) -> Plan {
    let names: Vec<String> = (0..hosts).map(|number| format!("h{number}x")).collect();
    let mut plan = plan(&names, "");
    for (number, row) in plan.plays[0].tasks[0].hosts.values_mut().enumerate() {
        let mut change = row.changes.remove(0);
        change.fields[0].diff = Some(format!("+é {number}\n").repeat(200));
        let named = |file: usize| PlannedChange { name: format!("/etc/{file}"), ..change.clone() };
        row.changes.extend((0..files).map(named));
    }
    plan
}

#[test]
fn contents_are_shortened_before_names_are_dropped() {
    let text = render(&large_plan(10, 20), 30_000);
    assert_eq!(text.matches("`: mode").count(), 200, "{text}");
    assert_eq!(text.matches("```diff").count(), 200, "each file gets its share: {text}");
    assert!(text.contains("Shortened to fit") && !text.contains("left out here"), "{text}");
}

#[test]
fn the_size_limit_holds_and_leaves_no_block_open() {
    for (hosts, files) in [(1, 150), (150, 1), (12, 12)] {
        let plan = large_plan(hosts, files);
        for max_bytes in [100, 300, 1_000, 3_000, 7_000, 20_000] {
            let text = render(&plan, max_bytes);
            assert!(text.len() <= max_bytes, "{hosts} hosts in {max_bytes} bytes: {text}");
            assert_eq!(text.matches("<details>").count(), text.matches("</details>").count());
            assert_eq!(text.matches("```diff\n").count(), text.matches("```\n").count());
        }
    }
}

#[test]
fn a_shared_change_is_shown_once_even_if_its_task_differs_between_hosts() {
    let mut plan = plan(&["a1".to_owned(), "b1".to_owned()], "+shared\n");
    let row = &mut plan.plays[0].tasks[0].hosts[1];
    let other =
        PlannedChange { name: "/etc/y".into(), fields: Vec::new(), ..row.changes[0].clone() };
    row.changes.push(other);
    let text = render(&plan, 65_000);
    assert_eq!(
        (text.matches("+shared").count(), text.matches("/etc/y`\n").count()),
        (1, 1),
        "{text}"
    );
}

#[test]
fn many_removals_are_counted_and_hosts_keep_their_order() {
    let mut plan = large_plan(2, 12);
    let task = &mut plan.plays[0].tasks[0];
    task.hosts.reverse();
    for change in task.hosts.values_mut().flat_map(|row| &mut row.changes) {
        (change.action, change.fields) = (Action::Delete, Vec::new());
    }
    let text = render(&plan, 65_000);
    assert!(text.contains("- **remove** 12 × file in `/etc/`: `0`, `1`, "), "{text}");
    assert!(text.contains("`11`\\\n  on h0x, h1x — "), "{text}");
}

#[test]
fn drift_is_listed_apart_from_the_changes_of_the_commit() {
    let mut plan = plan(&["a1".to_owned()], "+new\n");
    let row = &mut plan.plays[0].tasks[0].hosts[0];
    let mut removal = row.changes[0].clone();
    (removal.action, removal.name, removal.fields) = (Action::Delete, "/stray".into(), Vec::new());
    row.changes.push(removal);
    let mut document = PlanDocument::default();
    document.mark_drift(0, 0, "a1", Some(1));
    document.base = Some(Base::new("main".into(), "0123456789abcdef".into()));
    let mut overview = Overview::of_plan(&plan);
    overview.document = &document;

    let comment = render_overview(&overview, 65_000);
    assert!(comment.contains("- **remove** file `/stray`, as drift\\\n  on a1 — "), "{comment}");
    let style = text::Style { paint: Paint { colour: false }, width: 100, all: false };
    for report in [comment, text::render_overview(&overview, style)] {
        let (_, parts) = report.split_once("Changes from this commit").unwrap();
        let (from_commit, drift) =
            parts.split_once("Drift that the apply will also correct").unwrap();
        assert!(from_commit.contains("/etc/x") && !from_commit.contains("/stray"), "{report}");
        assert!(drift.contains("/stray") && !drift.contains("/etc/x"), "{report}");
        assert_eq!(report.matches("quiet\n").count(), 1, "{report}");
    }
}

#[test]
fn what_a_message_quotes_is_inline_code() {
    for (message, expected) in [
        ("depends on `a_b`, which <is> `@c` too", "depends on `a_b`, which &lt;is&gt; `@c` too"),
        ("one ` <b>", "one &#96; &lt;b&gt;"),
        ("`a``<b>`", "&#96;a&#96;&#96;&lt;b&gt;&#96;"),
        ("ask `a`@all", "``ask `a`@all``"),
    ] {
        assert_eq!(super::format_message(message), expected);
    }
}
