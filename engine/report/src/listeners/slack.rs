//! The `slack` callback: posts a message when the run starts, for each play, and when the run ends.

use super::{JobEvent, Listener, post_json, string_field, warn_failure};
use serde_json::{Map, Value as Json, json};
use std::fmt::Write;

/// Slack splits a message after 4,000 characters and cuts it at 40,000, so a message has at most
/// this many hosts.
const MAX_TABLE_ROWS: usize = 20;

/// Posts messages to a Slack or Slack-compatible webhook.
pub struct Slack {
    /// The webhook's URL.
    pub url: String,
    /// The channel to post in.
    pub channel: String,
    /// The name to post under.
    pub username: String,
    /// The `User-Agent` header.
    pub agent: String,
    /// If true, the server's TLS certificate is verified.
    pub validate_certs: bool,
}

/// Escapes `&`, `<` and `>` for a Slack message (Slack's documentation, "Escaping text").
pub(super) fn escape_for_slack(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// Formats text as a code block that the text cannot close.
pub(super) fn code_block(text: &str) -> String {
    format!("```\n{}```", escape_for_slack(text).replace("``", "`\u{200b}`\u{200b}"))
}

/// What happened on a host, most important first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    Failed,
    Changed,
    Unchanged,
}

/// Returns the hosts of a `playbook_on_stats` event, sorted by their outcome.
fn hosts_by_outcome(data: &Map<String, Json>) -> Vec<(Outcome, &String)> {
    let outcome = |host: &String| {
        let has_count = |name: &str| {
            data.get(name)
                .and_then(|by_host| by_host.get(host)?.as_u64())
                .is_some_and(|count| count > 0)
        };
        if has_count("failures") || has_count("dark") {
            Outcome::Failed
        } else if has_count("changed") {
            Outcome::Changed
        } else {
            Outcome::Unchanged
        }
    };
    let hosts = data.get("processed").and_then(Json::as_object).into_iter().flatten();
    let mut hosts: Vec<_> = hosts.map(|(host, _)| (outcome(host), host)).collect();
    hosts.sort_by_key(|(outcome, _)| *outcome);
    hosts
}

/// Formats the counts of all hosts of a `playbook_on_stats` event as a plain-text table.
pub(super) fn format_stats_table(data: &Map<String, Json>) -> String {
    format_rows(data, &hosts_by_outcome(data))
}

/// Like `format_stats_table`, but if there are many hosts, lists only the first that failed or
/// changed, and counts the others.
pub(super) fn format_short_stats_table(data: &Map<String, Json>) -> String {
    let hosts = hosts_by_outcome(data);
    if hosts.len() <= MAX_TABLE_ROWS {
        return format_rows(data, &hosts);
    }
    let failed_or_changed_count =
        hosts.partition_point(|(outcome, _)| *outcome != Outcome::Unchanged);
    let (listed, omitted) = hosts.split_at(failed_or_changed_count.min(MAX_TABLE_ROWS));
    let [failed, changed, unchanged] =
        [Outcome::Failed, Outcome::Changed, Outcome::Unchanged].map(|counted_outcome| {
            omitted.iter().filter(|(outcome, _)| *outcome == counted_outcome).count()
        });
    format!(
        "{}not listed: {failed} failed, {changed} changed, {unchanged} unchanged\n",
        format_rows(data, listed)
    )
}

fn format_rows(data: &Map<String, Json>, hosts: &[(Outcome, &String)]) -> String {
    let hosts: Vec<&String> = hosts.iter().map(|(_, host)| *host).collect();
    let width = hosts.iter().map(|host| host.chars().count()).max().unwrap_or_default().max(4);
    let mut out =
        format!("{:width$}  ok  changed  unreachable  failed  rescued  ignored\n", "host");
    for host in hosts {
        let count = |name: &str| {
            data.get(name)
                .and_then(|by_host| by_host.get(host))
                .and_then(Json::as_u64)
                .unwrap_or_default()
        };
        let [ok, changed, unreachable, failed, rescued, ignored] =
            ["ok", "changed", "dark", "failures", "rescued", "ignored"].map(count);
        let _ = writeln!(
            out,
            "{host:width$}  {ok:2}  {changed:7}  {unreachable:11}  {failed:6}  {rescued:7}  {ignored:7}"
        );
    }
    out
}

/// Returns whether any host failed or was unreachable (`dark`, in Ansible's statistics).
pub(super) fn has_failed(data: &Map<String, Json>) -> bool {
    ["failures", "dark"].iter().any(|name| {
        data.get(*name).and_then(Json::as_object).is_some_and(|hosts| !hosts.is_empty())
    })
}

impl Slack {
    fn send(&self, message: &str, colour: &str) {
        let message = json!({
            "channel": self.channel, "username": self.username, "parse": "none",
            "attachments": [{"fallback": message, "text": message, "color": colour, "mrkdwn_in": ["text", "fallback"]}],
        });
        if let Err(error) = post_json(&self.url, &message, &self.agent, self.validate_certs) {
            warn_failure("Could not submit message to Slack", &error);
        }
    }
}

impl Listener for Slack {
    /// Handles a job event: posts a message when the run or a play starts, or the run ends.
    fn hear(&self, event: &JobEvent, print_output: &mut dyn FnMut()) {
        print_output();
        let name = |name: &str| escape_for_slack(string_field(&event.data, name));
        match event.name.as_str() {
            "playbook_on_start" => {
                self.send(&format!("*Playbook initiated*\n\n*{}*", name("playbook")), "warning")
            }
            "playbook_on_play_start" => {
                self.send(&format!("*Starting play*\n\n*{}*", name("name")), "warning")
            }
            "playbook_on_stats" => {
                let (status_label, colour) = if has_failed(&event.data) {
                    ("Failed!", "danger")
                } else {
                    ("Success!", "good")
                };
                self.send(
                    &format!(
                        "*Playbook Complete*\n\n*{status_label}*\n{}",
                        code_block(&format_short_stats_table(&event.data))
                    ),
                    colour,
                );
            }
            _ => {}
        }
    }
}
