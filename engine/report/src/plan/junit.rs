//! Renders a plan as JUnit XML for CI systems: one suite per play, and one test case per task and
//! host.
//!
//! The format has no formal standard, so this uses only what Jenkins and GitLab read: `testsuites`,
//! `testsuite`, and `testcase` with `failure`, `skipped` and `system-out`.

use super::outline::{self, format_machines};
use super::overview::Overview;
use super::review::{self, List, Prominence};
use plan::event::Status;
use plan::rules::Verdict;
use plan::{Plan, PlannedChange, PlannedResult, UndeclaredResources};
use std::fmt::Write;
use terminal::escape::escape_xml;

/// Renders the plan as XML.
pub fn render(plan: &Plan) -> String {
    render_overview(&Overview::of_plan(plan))
}

/// Renders the plan as XML, with further suites for the verdicts of rules, and for the resources
/// that a diff finds no longer declared.
pub fn render_overview(overview: &Overview<'_>) -> String {
    let (plan, verdicts) = (overview.plan, &overview.document.verdicts);
    let mut out = String::from(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"engine plan\">\n",
    );
    for play in &plan.plays {
        let rows = || play.tasks.iter().flat_map(|task| task.hosts.values());
        let (tests, failures) = (rows().count(), rows().filter(|row| row.failed).count());
        let skipped = rows().filter(|row| row.status == Status::Skipped).count();
        let name = escape_xml(&play.name);
        let _ = writeln!(
            out,
            "  <testsuite name=\"{name}\" tests=\"{tests}\" failures=\"{failures}\" skipped=\"{skipped}\">"
        );
        for task in &play.tasks {
            for (host, row) in &task.hosts {
                let host = format_machines(host.clone(), row.delegate.as_deref());
                let (name, host, location) =
                    (escape_xml(&task.name), escape_xml(&host), escape_xml(&task.place));
                let _ =
                    write!(out, "    <testcase name=\"{name} ({location})\" classname=\"{host}\"");
                let body = testcase_body(row);
                let _ = if body.is_empty() {
                    writeln!(out, "/>")
                } else {
                    writeln!(out, ">{body}</testcase>")
                };
            }
        }
        out.push_str("  </testsuite>\n");
    }
    if overview.document.is_diff && !plan.left.is_empty() {
        write_undeclared(&mut out, &plan.left);
    }
    for list in overview.document.review.iter().flat_map(review::lists) {
        write_review_list(&mut out, &list);
    }
    if !verdicts.is_empty() {
        write_verdicts(&mut out, verdicts);
    }
    out.push_str("</testsuites>\n");
    out
}

/// Writes one of a diff's lists as a suite. New mistakes are failures.
fn write_review_list(out: &mut String, list: &List) {
    let (suite, tests) = (list.title, list.items.len());
    let failures = if list.prominence == Prominence::Leading { tests } else { 0 };
    let _ = writeln!(
        out,
        "  <testsuite name=\"{suite}\" tests=\"{tests}\" failures=\"{failures}\" skipped=\"0\">"
    );
    for item in &list.items {
        let name = escape_xml(&item.line(str::to_owned, str::to_owned));
        let body =
            if failures > 0 { format!("<failure message=\"{name}\"/>") } else { String::new() };
        let _ =
            writeln!(out, "    <testcase name=\"{name}\" classname=\"{suite}\">{body}</testcase>");
    }
    out.push_str("  </testsuite>\n");
}

fn write_undeclared(out: &mut String, undeclared: &[UndeclaredResources]) {
    let (name, tests) = ("no longer declared", undeclared.len());
    let _ = writeln!(
        out,
        "  <testsuite name=\"{name}\" tests=\"{tests}\" failures=\"0\" skipped=\"0\">"
    );
    for entry in undeclared {
        let (host, resources) = (escape_xml(&entry.host), escape_xml(&entry.resources.join("\n")));
        let _ = writeln!(
            out,
            "    <testcase name=\"{name}\" classname=\"{host}\"><system-out>{resources}</system-out></testcase>"
        );
    }
    out.push_str("  </testsuite>\n");
}

fn write_verdicts(out: &mut String, verdicts: &[Verdict]) {
    let (tests, failures) =
        (verdicts.len(), verdicts.iter().filter(|verdict| !verdict.passed).count());
    let _ = writeln!(
        out,
        "  <testsuite name=\"rules\" tests=\"{tests}\" failures=\"{failures}\" skipped=\"0\">"
    );
    for verdict in verdicts {
        let (rule, messages) =
            (escape_xml(&verdict.rule), escape_xml(&verdict.messages.join("\n")));
        let body = if verdict.passed {
            format!("<system-out>{messages}</system-out>")
        } else {
            format!("<failure message=\"{messages}\"/>")
        };
        let _ =
            writeln!(out, "    <testcase name=\"{rule}\" classname=\"rules\">{body}</testcase>");
    }
    out.push_str("  </testsuite>\n");
}

/// Returns the XML inside a row's `<testcase>`: a failure, a skip, or its changes as
/// `<system-out>`. Is empty if there is nothing to report.
fn testcase_body(row: &PlannedResult) -> String {
    let reason = escape_xml(row.reason.as_deref().unwrap_or_default());
    if row.failed {
        return format!("<failure message=\"{reason}\"/>");
    }
    if row.status == Status::Skipped {
        return "<skipped/>".into();
    }
    let mut output_lines: Vec<String> =
        row.changes.iter().map(|change| describe_change(change, row)).collect();
    if row.is_tolerated_failure() {
        output_lines.insert(0, reason.clone());
    }
    if row.is_unknown() {
        output_lines.push(format!("known after apply: {reason}"));
    }
    if output_lines.is_empty() {
        String::new()
    } else {
        format!("<system-out>{}</system-out>", output_lines.join("\n"))
    }
}

/// Describes a change as XML-escaped text, such as `create file /etc/motd`.
fn describe_change(change: &PlannedChange, row: &PlannedResult) -> String {
    let (qualifier, verb) =
        (if row.is_unknown() { "may " } else { "" }, outline::verb(change.action));
    escape_xml(&format!("{qualifier}{verb} {} {}", change.kind, change.name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use plan::event::Changed;
    use plan::{PlannedPlay, PlannedTask};
    use protocol::change::Action;

    #[test]
    fn a_plan_for_a_ci_system() {
        let row = |status, failed, reason: Option<&str>, changes| PlannedResult {
            status,
            changed: Changed::Yes,
            failed,
            reason: reason.map(String::from),
            guess: None,
            delegate: None,
            changes,
        };
        let change = PlannedChange {
            action: Action::Create,
            kind: "file".into(),
            name: "/a&b\u{1b}".into(),
            fields: Vec::new(),
            needed: false,
            brought_by: None,
            is_private: false,
        };
        let hosts = [
            ("a", row(Status::Ok, false, None, vec![change])),
            ("b", row(Status::Failed, true, Some("no \"space\"\nleft"), Vec::new())),
            ("c", row(Status::Skipped, false, None, Vec::new())),
            ("d", row(Status::Unknown, false, Some("depends on r.rc"), Vec::new())),
            ("e", row(Status::Ok, false, None, Vec::new())),
        ];
        let task = PlannedTask {
            name: "<Write>".into(),
            role: None,
            module: "copy".into(),
            place: "site.yaml:3".into(),
            path: "1/site.yaml:3".into(),
            handler: false,
            register: None,
            hosts: hosts.into_iter().map(|(host, row)| (host.to_string(), row)).collect(),
        };
        let plan = Plan {
            plays: vec![PlannedPlay {
                name: "Web".into(),
                hosts: Vec::new(),
                tasks: vec![task],
                undeclared: false,
                wave: None,
            }],
            ..Plan::default()
        };
        insta::assert_snapshot!(render(&plan), @r#"
        <?xml version="1.0" encoding="UTF-8"?>
        <testsuites name="engine plan">
          <testsuite name="Web" tests="5" failures="1" skipped="1">
            <testcase name="&lt;Write&gt; (site.yaml:3)" classname="a"><system-out>create file /a&amp;b\u{1b}</system-out></testcase>
            <testcase name="&lt;Write&gt; (site.yaml:3)" classname="b"><failure message="no &quot;space&quot;&#10;left"/></testcase>
            <testcase name="&lt;Write&gt; (site.yaml:3)" classname="c"><skipped/></testcase>
            <testcase name="&lt;Write&gt; (site.yaml:3)" classname="d"><system-out>known after apply: depends on r.rc</system-out></testcase>
            <testcase name="&lt;Write&gt; (site.yaml:3)" classname="e"/>
          </testsuite>
        </testsuites>
        "#);
    }
}
