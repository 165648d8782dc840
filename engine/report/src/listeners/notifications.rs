//! End-of-run notifications by webhook, Slack or email.

use super::mail::MailEnvelope;
use super::slack::{
    code_block, escape_for_slack, format_short_stats_table, format_stats_table, has_failed,
};
use super::{JobEvent, Listener, post_json, qualified_task_name, string_field, warn_failure};
use language::locks::lock;
use language::printable::escape_single_line;
use serde_json::{Map, Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

/// Failure messages are truncated to this many characters.
const MAX_MESSAGE_CHARS: usize = 500;
/// The maximum number of failures listed.
const MAX_LISTED_FAILURES: usize = 20;
/// The space for failures in a Slack message. With the table, it stays below the 4,000 characters
/// at which Slack splits a message.
const MAX_SLACK_FAILURE_BYTES: usize = 2000;

/// Which runs trigger a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotifyWhen {
    /// Every run.
    Always,
    /// Something changed or failed.
    Change,
    /// Something failed.
    Failure,
}

/// Sends notifications when a run ends.
pub struct Notifier {
    /// Which runs trigger a notification.
    pub when: NotifyWhen,
    /// The URL that receives a JSON summary of the run.
    pub webhook: Option<String>,
    /// The URL of a Slack webhook.
    pub slack: Option<String>,
    /// The sender, recipients and delivery method for email.
    pub mail: Option<MailEnvelope>,
    /// The run's start time, in RFC 3339.
    pub started: String,
    /// The failures recorded during the run.
    pub failures: Mutex<Vec<Json>>,
}

/// Returns the run's status: `failed`, `changed` or `ok`.
fn run_status(data: &Map<String, Json>) -> &'static str {
    let changed =
        data.get("changed").and_then(Json::as_object).is_some_and(|hosts| !hosts.is_empty());
    match (has_failed(data), changed) {
        (true, _) => "failed",
        (false, true) => "changed",
        _ => "ok",
    }
}

/// The result of a drift check.
#[derive(Debug)]
pub struct DriftAlert {
    /// The verdict.
    pub status: DriftStatus,
    /// What differs or is left to do, by host.
    pub findings: BTreeMap<String, BTreeSet<String>>,
}

/// The verdict of a drift check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DriftStatus {
    /// Nothing was found.
    Ok,
    /// A host differs, or has work left.
    Drifted,
    /// A host could not be checked.
    Failed,
}

/// Formats a Slack message: the first failures, then the table of hosts.
fn slack_text(title: &str, failures: &[String], table: &str) -> String {
    let mut text = String::new();
    for failure in failures {
        if !text.is_empty() && text.len() + failure.len() > MAX_SLACK_FAILURE_BYTES {
            text.push_str("…\n");
            break;
        }
        text.push_str(failure);
    }
    if !text.is_empty() {
        text.push('\n');
    }
    text.push_str(table);
    format!("*{}*\n{}", escape_for_slack(title), code_block(&text))
}

impl Notifier {
    /// Builds the JSON summary of the run for the webhook: status, times, user, counts per host and
    /// the first failures.
    fn build_summary(&self, data: &Map<String, Json>) -> Json {
        let hosts = data.get("processed").and_then(Json::as_object).into_iter().flatten().map(|(host, _)| {
            let count = |name: &str| data.get(name).and_then(|by_host| by_host.get(host)).cloned().unwrap_or_else(|| json!(0));
            let counts = json!({
                "ok": count("ok"), "changed": count("changed"), "unreachable": count("dark"), "failed": count("failures"),
                "skipped": count("skipped"), "rescued": count("rescued"), "ignored": count("ignored"),
            });
            (host.clone(), counts)
        });
        let hosts: Map<String, Json> = hosts.collect();
        // Omit failures that a `rescue` block handled.
        let host_still_failed = |failure: &&Json| {
            hosts
                .get(failure["host"].as_str().unwrap_or_default())
                .is_some_and(|counts| counts["failed"] != 0 || counts["unreachable"] != 0)
        };
        let failures: Vec<Json> = lock(&self.failures)
            .iter()
            .filter(host_still_failed)
            .take(MAX_LISTED_FAILURES)
            .cloned()
            .collect();
        json!({
            "playbook": string_field(data, "playbook"), "status": run_status(data), "started": self.started, "ended": plan::document::now(),
            "user": remote::user_at_machine(), "hosts": hosts, "failures": failures,
        })
    }

    /// Sends the run's summary to each configured target (webhook, Slack, mail), and only warns if
    /// one fails.
    fn send(&self, data: &Map<String, Json>) {
        let document = self.build_summary(data);

        let title = format!(
            "{} {}",
            string_field(data, "playbook"),
            if run_status(data) == "ok" { "changed nothing" } else { run_status(data) }
        );
        let failures = document["failures"].as_array().into_iter().flatten();
        let failures: Vec<String> = failures
            .map(|failure| {
                ["host", "task", "message"]
                    .map(|name| failure[name].as_str().unwrap_or_default())
                    .join(": ")
                    + "\n"
            })
            .collect();
        let slack = slack_text(&title, &failures, &format_short_stats_table(data));
        let mail = format!("{}\n{}", failures.concat(), format_stats_table(data));
        self.deliver(&document, &slack, &title, mail.trim_start());
    }

    /// Sends the result of a drift check if `when` selects it. Drift counts as a failure. Returns false
    /// if a target could not be reached.
    pub fn send_drift(&self, alert: &DriftAlert) -> bool {
        let (status, title) = match alert.status {
            DriftStatus::Ok if self.when != NotifyWhen::Always => return true,
            DriftStatus::Ok => ("ok", "no drift"),
            DriftStatus::Drifted => ("drifted", "drift found"),
            DriftStatus::Failed => ("failed", "the drift check failed"),
        };
        let document = json!({
            "command": "drift",
            "status": status,
            "started": self.started,
            "ended": plan::document::now(),
            "user": remote::user_at_machine(),
            "findings": alert.findings,
        });
        let mut lines = Vec::new();
        for (host, findings) in &alert.findings {
            let line = |finding| format!("{}\n", escape_single_line(&format!("{host}: {finding}")));
            lines.extend(findings.iter().map(line));
        }
        self.deliver(&document, &slack_text(title, &lines, ""), title, &lines.concat())
    }

    /// Sends each target its form of a notification. Returns false if any has failed.
    fn deliver(&self, document: &Json, slack: &str, subject: &str, mail: &str) -> bool {
        let user_agent = concat!("engine/", env!("CARGO_PKG_VERSION"));
        let post = |url: &String, body: &Json| post_json(url, body, user_agent, true);
        let results = [
            ("webhook", self.webhook.as_ref().map(|url| post(url, document))),
            ("chat", self.slack.as_ref().map(|url| post(url, &json!({"text": slack})))),
            ("email", self.mail.as_ref().map(|envelope| envelope.send(subject, mail))),
        ];
        let mut is_delivered = true;
        for (target, result) in results {
            if let Some(Err(error)) = result {
                warn_failure(&format!("the {target} notification could not be sent"), &error);
                is_delivered = false;
            }
        }
        is_delivered
    }
}

impl Listener for Notifier {
    /// Handles a job event: records a failure, or sends the notifications when the run ends.
    fn hear(&self, event: &JobEvent, print_output: &mut dyn FnMut()) {
        print_output();
        let data = &event.data;
        match event.name.as_str() {
            "runner_on_failed" | "runner_on_unreachable"
                if data.get("ignore_errors") != Some(&Json::Bool(true)) =>
            {
                let msg = data.get("res").map(|result| &result["msg"]);
                let message: String = msg
                    .and_then(Json::as_str)
                    .unwrap_or_default()
                    .chars()
                    .take(MAX_MESSAGE_CHARS)
                    .collect();
                lock(&self.failures).push(
                    json!({"host": string_field(data, "host"), "task": qualified_task_name(data), "message": message}),
                );
            }
            "playbook_on_stats" => {
                let should_notify = match self.when {
                    NotifyWhen::Always => true,
                    NotifyWhen::Change => run_status(data) != "ok",
                    NotifyWhen::Failure => run_status(data) == "failed",
                };
                if should_notify {
                    self.send(data);
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slack_messages_are_short_and_start_with_failures() {
        let hosts: Map<String, Json> =
            (0..700).map(|number| (format!("web{number}"), json!(1))).collect();
        let data = json!({"processed": hosts, "failures": {"web699": 1}, "changed": {"web5": 2}});
        let failures =
            vec![format!("web699: t: ```<!here> {}\n", "x".repeat(MAX_MESSAGE_CHARS)); 20];
        let text =
            slack_text("p failed", &failures, &format_short_stats_table(data.as_object().unwrap()));
        assert!(text.starts_with("*p failed*\n```\nweb699: t: ") && text.len() < 4000, "{text}");
        assert!(text.matches("```").count() == 2 && !text.contains('<'), "{text}");
        let rows: Vec<&str> = text.lines().skip_while(|line| !line.starts_with("host ")).collect();
        assert!(rows[1].starts_with("web699 ") && rows[2].starts_with("web5 "), "{text}");
        assert_eq!(rows[3], "not listed: 0 failed, 0 changed, 698 unchanged");
    }

    #[test]
    fn only_unrecovered_failures_are_listed() {
        let notices = Notifier {
            when: NotifyWhen::Failure,
            webhook: None,
            slack: None,
            mail: None,
            started: String::new(),
            failures: Mutex::default(),
        };
        for host in ["lost", "rescued"] {
            let Json::Object(data) =
                json!({"host": host, "task": "t", "role": "r", "res": {"msg": "no"}})
            else {
                panic!("not an object")
            };
            notices.hear(&JobEvent { name: "runner_on_failed".into(), data }, &mut || {});
        }
        let Json::Object(data) = json!({"playbook": "p", "processed": {"lost": 1, "rescued": 1}, "failures": {"lost": 1}, "rescued": {"rescued": 1}})
        else {
            panic!("not an object")
        };
        let document = notices.build_summary(&data);
        assert_eq!(
            document["failures"],
            json!([{"host": "lost", "task": "r : t", "message": "no"}])
        );
        assert_eq!(
            (&document["status"], &document["hosts"]["lost"]["failed"]),
            (&json!("failed"), &json!(1))
        );
    }
}
