//! Tests of the pull request comment.

use super::*;
use plan::event::{Changed, Status};
use plan::{PlannedField, PlannedPlay};
use protocol::value::Value;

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
    };
    let row = Row {
        status: Status::Ok,
        changed: Changed::Yes,
        failed: false,
        reason: None,
        delegate: None,
        changes: vec![change],
    };
    let task = PlannedTask {
        name: "<b>Write*".into(),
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
    ### Plan: 5 hosts, 4 to change.

    <details><summary><b>web&#91;1:3&#93;, db</b> (4 hosts)</summary>

    &lt;b&gt;Write&#42; (`site.yaml:3`)
    - **change** file `/etc/x`: mode `0644` → `` `x` ``
      ````diff
      @@ -1 +1 @@
      -a
      +```
      ````

    </details>

    No changes: quiet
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
    let mut gone = task.clone();
    gone.hosts[0].changes[0] = PlannedChange {
        action: Action::Delete,
        fields: Vec::new(),
        ..gone.hosts[0].changes[0].clone()
    };
    plan.plays[0].tasks = [vec![task; 5], vec![gone]].concat();
    let text = render(&plan, 45_000);
    assert!(
        text.contains("- **remove** file `/etc/x`")
            && text.matches("- **change** file `/etc/x`").count() == 5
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
