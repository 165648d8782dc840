//! Renders a plan or an apply result as a self-contained HTML page that fetches nothing.
//!
//! Names and text from hosts are embedded as JSON in a data block, escaped so that they cannot
//! close it, and the page's script inserts them only as text. As a second defence, the Content
//! Security Policy allows only that script, by hash.

mod data;
mod head;
mod timeline;

use super::outline::Outline;
use super::overview::Overview;
use super::rolling_update;
use super::rolling_update::Rollout;
use base64::Engine;
use minijinja::{Environment, context};
use plan::Plan;
use sha2::{Digest, Sha256};
use terminal::escape::escape_html;
pub use timeline::{TaskTimings, Timeline};

const PAGE: &str = include_str!("html/page.html");
const STYLE: &str = include_str!("html/page.css");
const SCRIPT: &str = include_str!("html/page.js");

/// The contents of a page.
pub struct Page<'a> {
    /// The planned or applied changes.
    pub plan: &'a Plan,
    /// A one-line description of the plan's origin.
    pub about: String,
    /// The graph as SVG, if it was compiled.
    pub graph: Option<String>,
    /// The task timings, after an apply.
    pub timeline: Option<TaskTimings>,
}

impl Page<'_> {
    /// Renders the self-contained HTML page.
    pub fn render(&self) -> String {
        self.render_overview(&Overview::of_plan(self.plan))
    }

    /// Renders the page with the plan's origin, counts per group and rule verdicts.
    pub fn render_overview(&self, overview: &Overview<'_>) -> String {
        let summary = match self.timeline {
            None => overview.title(),
            Some(_) => to_past_tense(&overview.title()),
        };
        let outline = Outline::of(overview.plan, &overview.document.causes);
        let certainty_summary = outline
            .certainty
            .summarize(|task| format!("{} ({})", task.name, task.location))
            .filter(|_| !overview.document.is_diff)
            .map(|(certainty_summary, causes)| {
                let items: String =
                    causes.iter().map(|line| format!("<li>{}</li>", escape_html(line))).collect();
                format!(
                    "<details id=\"certain\" open><summary>{}</summary><ul>{items}</ul></details>",
                    escape_html(&certainty_summary)
                )
            });
        let allowance = overview.document.allowance().map(|lines| {
            format!("<p class=\"quiet\">{}</p>", escape_html(&lines.join(" ").replace('`', "")))
        });
        let mut environment = Environment::empty();
        environment.set_auto_escape_callback(|_| minijinja::AutoEscape::None);
        let graph =
            self.graph.as_ref().map(|svg| format!("<template id=\"drawing\">{svg}</template>"));
        let page = environment.render_str(
            PAGE,
            context! {
                title => escape_html(&summary),
                summary => escape_html(&summary),
                about => escape_html(&self.about),
                head => head::render(overview, &outline),
                certain => certainty_summary.unwrap_or_default() + &allowance.unwrap_or_default(),
                waves => rolling_update::find_rollouts(overview.plan).iter().map(render_rollout).collect::<String>(),
                graph => graph.unwrap_or_default(),
                data => data::to_embedded_json(overview, &outline, self.timeline.as_ref()),
                style => STYLE,
                script => SCRIPT,
                style_digest => sha256_base64(STYLE),
                script_digest => sha256_base64(SCRIPT),
            },
        );
        // The template is built in and all its variables are set, so rendering should not fail.
        page.unwrap_or_else(|e| e.to_string())
    }
}

/// Renders the waves (`serial` batches) of a play's rolling update as an HTML `<details>` block.
fn render_rollout(rollout: &Rollout) -> String {
    let Rollout { waves, stop_rule, .. } = rollout;
    let hosts: String =
        waves.iter().map(|hosts| format!("<li>{}</li>", escape_html(hosts))).collect();
    let (title, rule) = (escape_html(&rollout.title()), escape_html(stop_rule));
    format!(
        "<details class=\"waves\" open><summary>{title}</summary><ol>{hosts}</ol><p class=\"quiet\">{rule}</p></details>\n"
    )
}

/// Rewrites a plan's summary for a finished apply: `Plan:` becomes `Applied:`, `to create` becomes
/// `created`, and so on.
fn to_past_tense(summary: &str) -> String {
    let replacements = [
        ("Plan:", "Applied:"),
        ("to create", "created"),
        ("to change", "changed"),
        ("to remove", "removed"),
        ("to run", "run"),
    ];
    replacements
        .iter()
        .fold(summary.to_string(), |text, (present, past)| text.replace(present, past))
}

/// Returns the SHA-256 of `text` in base64, for the page's Content Security Policy.
fn sha256_base64(text: &str) -> String {
    base64::engine::general_purpose::STANDARD.encode(Sha256::digest(text))
}

#[cfg(test)]
mod tests {
    use super::*;
    use plan::event::{Changed, Status};
    use plan::{PlannedChange, PlannedField, PlannedPlay, PlannedResult, PlannedTask};
    use protocol::change::Action;
    use protocol::value::Value;

    const HOSTILE: &str = "</script><script>alert(1)</script><!--\u{2028}&lt;\"'";

    fn plan() -> Plan {
        let field = |name: &str, diff| PlannedField {
            name: name.into(),
            before: HOSTILE.into(),
            after: Value::Null,
            diff: Some(diff).filter(|d: &String| !d.is_empty()),
            partial: None,
            seal: None,
        };
        let fields = vec![
            field("content", format!("@@ -1 +1 @@\n-a\n+{HOSTILE}\n")),
            field("mode", String::new()),
        ];
        let change = PlannedChange {
            action: Action::Update,
            kind: HOSTILE.into(),
            name: HOSTILE.into(),
            fields,
            needed: false,
            brought_by: None,
            is_private: false,
        };
        let row = PlannedResult {
            status: Status::Ok,
            changed: Changed::Yes,
            failed: false,
            reason: Some(HOSTILE.into()),
            guess: None,
            delegate: None,
            changes: vec![change],
        };
        let task = PlannedTask {
            name: HOSTILE.into(),
            role: None,
            module: HOSTILE.into(),
            place: "site.yaml:1".into(),
            path: "1/site.yaml:1".into(),
            handler: false,
            register: None,
            hosts: [(HOSTILE.to_string(), row)].into_iter().collect(),
        };
        let play = PlannedPlay {
            name: HOSTILE.into(),
            hosts: vec![HOSTILE.into(), "quiet".into()],
            tasks: vec![task],
            undeclared: false,
            wave: None,
        };
        Plan { plays: vec![play], warnings: vec![HOSTILE.into()], ..Plan::default() }
    }

    #[test]
    fn host_data_cannot_run_scripts() {
        let plan = plan();
        let page =
            Page { plan: &plan, about: HOSTILE.into(), graph: None, timeline: None }.render();
        assert_eq!(page.matches("<script").count(), 2, "its data and its own");
        assert_eq!(page.matches("</script").count(), 2);
        let block = page
            .split("id=\"data\">")
            .nth(1)
            .and_then(|rest| rest.split("</script>").next())
            .unwrap();
        assert!(!block.contains(['<', '>', '&', '\u{2028}']));
        let data: serde_json::Value = serde_json::from_str(block).unwrap();
        assert_eq!(
            data["hosts"][0].as_str().map(terminal::escape::unescape).as_deref(),
            Some(HOSTILE),
            "and yet it is all there"
        );
        assert_eq!(data["unchanged"], "quiet");
        assert!(page.contains(&format!("script-src 'sha256-{}'", sha256_base64(SCRIPT))));
    }

    #[test]
    fn page_has_no_external_urls() {
        let own = format!("{PAGE}{STYLE}{}", SCRIPT.replace("http://www.w3.org/2000/svg", ""));
        for word in [
            "http:",
            "https:",
            "//cdn",
            "@import",
            "url(",
            "fetch(",
            "XMLHttpRequest",
            "innerHTML",
            "insertAdjacentHTML",
            "eval(",
        ] {
            assert!(!own.contains(word), "{word}");
        }
    }
}
