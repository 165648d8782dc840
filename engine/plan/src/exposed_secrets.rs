//! Earlier releases saved the passwords in URLs and the arguments of MySQL queries. Such a plan is
//! converted to the current form, so that it still matches an unchanged host.

use crate::compare::ARGUMENTS_FIELD;
use crate::fingerprint::Fingerprinter;
use crate::{Plan, PlannedChange};
use language::unstable::url_passwords;
use language::vault::REDACTED;
use protocol::change::Change;
use protocol::model::format1::read_text;
use protocol::model::kind::Kind;
use protocol::value::Value;

/// Converts `saved`, whose fingerprints use `key`. `current` is a new plan of the same input.
pub(crate) fn redact(mut saved: Plan, current: &Plan, key: &str) -> Plan {
    let fingerprinter = Fingerprinter::new(key);
    for task in saved.plays.iter_mut().flat_map(|play| &mut play.tasks) {
        for (host, row) in &mut task.hosts {
            for change in &mut row.changes {
                if change.resource_kind() == Kind::Query && change.fields.is_empty() {
                    let rows =
                        current.host_results(host).filter(|(other, _)| other.place == task.place);
                    let mut candidates = rows.flat_map(|(_, row)| &row.changes);
                    if let Some(same) =
                        candidates.find(|other| is_same_query(change, other, &fingerprinter))
                    {
                        *change = same.clone();
                    }
                }
                redact_urls(change);
            }
        }
    }
    saved
}

/// Returns true if the name of `saved` is the query `current` with its arguments substituted.
fn is_same_query(
    saved: &PlannedChange,
    current: &PlannedChange,
    fingerprinter: &Fingerprinter,
) -> bool {
    let Some(field) = current.fields.iter().find(|field| field.name == ARGUMENTS_FIELD) else {
        return false;
    };
    if saved.name.contains(REDACTED) {
        // The plan has no record of secret arguments.
        return read_text(&query_pattern(&current.name)).matches(&saved.name);
    }
    let sql = Value::str(&saved.name).into_secret();
    let change =
        Change::new(saved.action, &saved.kind, "").field(ARGUMENTS_FIELD, Value::Null, sql);
    let fingerprints = fingerprinter.fingerprint_changes(&[change], false).concat();
    field.seal.as_ref().zip(fingerprints.first()).is_some_and(|(a, b)| a.has_same_new_value(b))
}

/// Replaces `%s` and `%(name)s` with a placeholder that matches any text.
fn query_pattern(query: &str) -> String {
    let (mut pattern, mut rest) = (String::new(), query);
    while let Some((before, after)) = rest.split_once('%') {
        let end = if after.starts_with('(') {
            ")s"
        } else if after.starts_with('%') {
            "%"
        } else {
            "s"
        };
        pattern += before;
        pattern += if end == "%" { end } else { REDACTED };
        rest = after.split_once(end).map_or("", |(_, rest)| rest);
    }
    pattern + rest
}

fn redact_urls(change: &mut PlannedChange) {
    url_passwords::redact_in_place(&mut change.name);
    for field in &mut change.fields {
        url_passwords::redact_in_place(&mut field.name);
        url_passwords::redact_sides(&mut field.before, &mut field.after);
        if let Some(diff) = field.diff.as_mut().filter(|diff| url_passwords::is_in(diff)) {
            let lines = diff.split_inclusive('\n');
            let after: String =
                lines.clone().filter_map(|line| line.strip_prefix(['+', ' '])).collect();
            let redact_previous = url_passwords::previous_redactor(&after);
            let redact_line = |line: &str| match line.strip_prefix('-') {
                Some(removed) => format!("-{}", redact_previous(removed)),
                None => url_passwords::redact(line).into_owned(),
            };
            *diff = lines.map(redact_line).collect();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value as Json, json};

    fn plan(changes: &Json) -> Plan {
        let row = json!({"status": crate::Status::Ok, "changed": crate::Changed::Yes, "changes": changes});
        let task = json!({"name": "t", "module": "m", "place": "site.yaml:1", "hosts": {"a": row}});
        serde_json::from_value(json!({"plays": [{"name": "p", "hosts": ["a"], "tasks": [task]}]}))
            .unwrap()
    }

    #[test]
    fn earlier_plans_match_only_with_the_same_arguments() {
        let sql = Value::str("do 'x'").into_secret();
        let change =
            Change::new(crate::Action::Run, "query", "").field(ARGUMENTS_FIELD, Value::Null, sql);
        let seal = &Fingerprinter::new("key").fingerprint_changes(&[change], false)[0][0];
        let current = plan(&json!([
            {"action": "run", "kind": "command", "name": "curl http://me:(sensitive)@a"},
            {"action": "run", "kind": "query", "name": "do %s",
             "fields": [{"name": ARGUMENTS_FIELD, "before": null, "after": REDACTED, "seal": seal}]},
        ]));
        for (query, matches) in [("do 'x'", true), ("do '(sensitive)'", true), ("do 'y'", false)] {
            let saved = plan(&json!([
                {"action": "run", "kind": "command", "name": "curl http://me:pw@a"},
                {"action": "run", "kind": "query", "name": query},
            ]));
            let deviations =
                crate::compare::deviations(&redact(saved, &current, "key"), &current, "a", false);
            assert_eq!(deviations.is_empty(), matches, "{query}: {deviations:?}");
        }
    }
}
