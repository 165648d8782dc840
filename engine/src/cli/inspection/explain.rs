//! `engine explain`: where a variable's value comes from, and which tasks manage a resource.

mod facts;
mod text;

use crate::cli::exit::CommandResult;
use crate::cli::setup::config::Config;
use crate::cli::setup::inventory::inventory_sources;
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use crate::cli::setup::playbooks::{has_default_playbook, playbook_directory};
use crate::cli::setup::runtime::runtime;
use crate::cli::setup::session::Session;
use facts::HostFacts;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_INPUT};
use protocol::change::ResourcePattern;
use run::explain::{
    Evaluation, Explanation, Inspector, PASSWORD_VARIABLES, Question, Reference, Subject,
};
use std::path::PathBuf;
use std::sync::Arc;
use terminal::output::{print, print_json};
use terminal::paint::Paint;

/// The version of the JSON output.
const FORMAT_VERSION: u32 = 1;

/// Tasks are evaluated for at most this many hosts that the question does not require.
const MAX_EVALUATED_HOSTS: usize = 100;

const NAME_HINT: &str = "write a variable as `nginx.sites[0].name`, and a resource as `/etc/motd` or `'unit nginx.service'`";

/// Trace a variable's value, or the tasks that manage a resource.
///
/// For a variable, prints its value, the definition that wins, those that it overrides, and the
/// variables that it is built from. For a resource, prints the tasks that manage it, the variables
/// that they read, and its content. Secrets are masked. Hosts are contacted only to gather facts,
/// and only if the answer depends on them.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Explain {
    /// Host, group or host pattern
    #[arg(value_name = "HOSTS")]
    pattern: String,
    /// Variable, such as `nginx_port` or `nginx.sites[0].name`; resource, such as
    /// `/etc/nginx/nginx.conf` or `unit nginx.service`; or task name [default: the variables that `--task` reads]
    #[arg(value_name = "NAME", required_unless_present = "task")]
    name: Option<String>,
    /// Explain as seen by the tasks with this name, or at `FILE:LINE`; `*` and `?` are wildcards
    #[arg(long, value_name = "TASK")]
    task: Option<String>,
    /// When to connect to hosts and gather their facts
    #[arg(long, value_enum, value_name = "WHEN", default_value_t = GatherFacts::Auto)]
    facts: GatherFacts,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Playbook options")]
    playbook: ExplainedPlaybooks,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
}

/// The playbook options that affect variables.
#[derive(Debug, clap::Args)]
struct ExplainedPlaybooks {
    /// Playbook to evaluate (repeatable) [default: `site.yaml` or `site.yml`, if it exists]
    #[arg(short = 'p', long = "playbook", value_name = "FILE")]
    playbooks: Vec<PathBuf>,
    /// Set extra variables from `name=value` pairs, inline YAML or JSON, or `@FILE` (repeatable)
    #[arg(short = 'e', long = "extra-vars", value_name = "VARS")]
    extra_vars: Vec<String>,
    /// Evaluate only tasks that have one of these tags (comma-separated)
    #[arg(short = 't', long = "tags", value_name = "TAGS", value_delimiter = ',')]
    tags: Vec<String>,
    /// Skip tasks that have one of these tags (comma-separated)
    #[arg(long = "skip-tags", value_name = "TAGS", value_delimiter = ',')]
    skip_tags: Vec<String>,
    /// Also treat these variables as secrets (comma-separated)
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    sensitive: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum GatherFacts {
    /// If the answer depends on a fact that is not cached
    Auto,
    /// Before anything is evaluated
    Always,
    /// Never connect; show what depends on facts as unknown
    Never,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Format {
    Text,
    Json,
}

/// The part of the playbooks that is evaluated.
enum EvaluationScope {
    /// All tasks, for all hosts that `--limit` allows.
    Everything,
    /// All tasks, for the hosts that match this pattern.
    Hosts(String),
    /// The start of each play.
    Plays,
}

impl Explain {
    pub(in crate::cli) fn run(&self) -> CommandResult {
        language::offline::enable();
        let subject = self.subject();
        if let (Subject::Tasks, Some(name)) = (&subject, &self.name)
            && (self.task.is_some() || !self.has_playbook())
        {
            let error = Diagnostic::input(format!("`{name}` is neither a variable nor a resource"));
            return Err(vec![error.hint(NAME_HINT)]);
        }
        let task =
            self.task.clone().or(self.name.clone().filter(|_| matches!(subject, Subject::Tasks)));
        let mut session = self.open_session(&subject)?;
        let question = Question {
            hosts: self.selected_hosts(&session)?,
            subject,
            task,
            extra_vars: session.extra_var_definitions()?,
        };
        let mut explanation = self.build_explanation(&mut session, &question)?;
        // A task's name may look like a variable or a resource.
        if !is_answered(&explanation)
            && question.task.is_none()
            && question.hosts.len() <= MAX_EVALUATED_HOSTS
            && !session.has_inline_playbook()
        {
            let question =
                Question { subject: Subject::Tasks, task: self.name.clone(), ..question.clone() };
            let of_tasks = self.build_explanation(&mut session, &question)?;
            if is_answered(&of_tasks) {
                explanation = of_tasks;
            }
        }
        if explanation.values.is_empty() && explanation.tasks.is_empty() {
            return Err(vec![self.no_task_error(&question, explanation.notes)]);
        }
        match self.format {
            Format::Text => print(&text::render(&explanation, Paint::stdout())),
            Format::Json => print_json(&Document {
                format: "engine-explain",
                version: FORMAT_VERSION,
                explanation: &explanation,
            }),
        }
        Ok(if is_answered(&explanation) { EXIT_DONE } else { EXIT_INPUT })
    }

    /// Parses the `NAME` argument as a variable or a resource. Otherwise, tasks are explained.
    fn subject(&self) -> Subject {
        let Some(name) = &self.name else { return Subject::Tasks };
        if let Some(reference) = Reference::parse(name) {
            return Subject::Variable(reference);
        }
        if name.starts_with(['/', '~']) {
            return Subject::Resource(ResourcePattern { kind: "*".into(), name: name.clone() });
        }
        let has_kind = |resource: &ResourcePattern| {
            resource.kind.chars().all(|c| c.is_alphanumeric() || c == '_')
        };
        name.parse().ok().filter(has_kind).map_or(Subject::Tasks, Subject::Resource)
    }

    fn has_playbook(&self) -> bool {
        !self.playbook.playbooks.is_empty()
            || has_default_playbook(&inventory_sources(&self.hosts, &Config::read()))
    }

    /// Opens a session for the playbooks, or for an empty play if there are none and only a
    /// variable is explained.
    fn open_session(&self, subject: &Subject) -> Result<Session, Vec<Diagnostic>> {
        let ExplainedPlaybooks { playbooks, extra_vars, tags, skip_tags, sensitive } =
            &self.playbook;
        let playbook = PlaybookOptions {
            playbooks: playbooks.clone(),
            extra_vars: extra_vars.clone(),
            tags: tags.clone(),
            skip_tags: skip_tags.clone(),
            sensitive: sensitive
                .iter()
                .cloned()
                .chain(PASSWORD_VARIABLES.map(String::from))
                .collect(),
            ..PlaybookOptions::default()
        };
        let hosts = InventoryOptions { records_origins: true, ..self.hosts.clone() };
        // A speculatively prepared task would see values that turn out to be wrong.
        let connection = ConnectionOptions { lockstep: true, ..self.connection.clone() };
        let needs_playbook = self.task.is_some() || !matches!(subject, Subject::Variable(_));
        let mut session = if needs_playbook || self.has_playbook() {
            Session::open(&hosts, &playbook, &connection, false)?
        } else {
            // Variables such as `playbook_dir` and `ansible_host` exist only in a play.
            let play = serde_json::json!([{"name": text::NO_PLAYBOOK, "hosts": self.pattern}]);
            let inline = (playbook_directory(None).join(text::NO_PLAYBOOK), play.to_string());
            Session::for_inline_playbook(&hosts, &playbook, &connection, false, inline)?
        };
        session.disable_prompts();
        session.disable_ledger();
        Ok(session)
    }

    fn selected_hosts(&self, session: &Session) -> Result<Vec<String>, Vec<Diagnostic>> {
        let (inventory, _) = session.inventory_and_limit();
        let hosts = session.require_selected_hosts(&self.pattern).map_err(|errors| {
            let names =
                || inventory.hosts.keys().chain(inventory.groups.keys()).map(String::as_str);
            errors
                .into_iter()
                .map(|error| error.suggest_similar(&self.pattern, names()))
                .collect::<Vec<_>>()
        })?;
        inventory.require_variables(&hosts)?;
        Ok(hosts)
    }

    /// Decides how much to evaluate. Other hosts matter because their tasks may set variables that
    /// are read through `hostvars`, but a large fleet would take as long as its plan.
    fn evaluation_scope(&self, session: &Session, question: &Question) -> EvaluationScope {
        let (inventory, limit) = session.inventory_and_limit();
        let is_about_plays =
            question.task.is_none() && matches!(question.subject, Subject::Variable(_));
        let is_small = inventory.hosts.len() <= MAX_EVALUATED_HOSTS;
        if is_about_plays && question.hosts.len() > MAX_EVALUATED_HOSTS {
            EvaluationScope::Plays
        } else if limit.is_some() || is_small && inventory.unreadable_vars().is_empty() {
            EvaluationScope::Everything
        } else {
            let hosts = question.hosts.iter().map(String::as_str).chain(["localhost"]);
            EvaluationScope::Hosts(hosts.collect::<Vec<_>>().join(","))
        }
    }

    /// Evaluates the playbooks, and does so again if that reveals new secrets or a need for facts.
    fn build_explanation(
        &self,
        session: &mut Session,
        question: &Question,
    ) -> Result<Explanation, Vec<Diagnostic>> {
        let runtime = runtime()?;
        let evaluation_scope = self.evaluation_scope(session, question);
        let mut facts = HostFacts::default();
        if self.facts == GatherFacts::Always {
            facts = runtime.block_on(facts::gather(session, &question.hosts))?;
        }
        let mut may_gather = self.facts == GatherFacts::Auto;
        loop {
            let inspector = Arc::new(Inspector::new(question.clone()));
            let explanation =
                runtime.block_on(evaluate(session, &inspector, &evaluation_scope, &facts))?;
            let mut is_outdated = session.add_secret_names(inspector.secret_names());
            let hosts_without_facts = inspector.hosts_without_facts();
            if may_gather && !hosts_without_facts.is_empty() {
                may_gather = false;
                facts = runtime.block_on(facts::gather(session, &hosts_without_facts))?;
                is_outdated |= !facts.is_empty();
            }
            if !is_outdated {
                return Ok(explanation);
            }
            tracing::debug!("evaluating the playbooks again, with facts or more secret variables");
        }
    }

    fn no_task_error(&self, question: &Question, notes: Vec<String>) -> Diagnostic {
        let pattern = &self.pattern;
        let task = question.task.as_deref().unwrap_or_default();
        let error = match (&question.subject, &self.name) {
            (Subject::Resource(_), Some(name)) => {
                Diagnostic::input(format!("no task manages `{name}` on `{pattern}`"))
                    .hint("write the resource as a plan shows it; `*` and `?` are wildcards")
            }
            (Subject::Tasks, Some(name)) => Diagnostic::input(format!(
                "`{name}` is neither a variable, a resource nor a task on `{pattern}`"
            ))
            .hint(NAME_HINT),
            _ => Diagnostic::input(format!("no task on `{pattern}` matches `{task}`"))
                .hint("pass the task's name or its `FILE:LINE`; `*` and `?` are wildcards"),
        };
        let error = Diagnostic { notes, ..error };
        if self.playbook.playbooks.is_empty() {
            error.hint("to search another playbook, pass `--playbook FILE`")
        } else {
            error
        }
    }
}

/// Returns true if a task was found, or a variable has a value.
fn is_answered(explanation: &Explanation) -> bool {
    let mut values = explanation.values.iter().chain(&explanation.task_values);
    !explanation.tasks.is_empty()
        || values.any(|answer| {
            matches!(
                answer.result.evaluation,
                Evaluation::Known { .. } | Evaluation::Unknown { .. }
            )
        })
}

/// Evaluates the playbooks once, without hosts.
async fn evaluate(
    session: &mut Session,
    inspector: &Arc<Inspector>,
    evaluation_scope: &EvaluationScope,
    facts: &HostFacts,
) -> Result<Explanation, Vec<Diagnostic>> {
    let limit = if let EvaluationScope::Hosts(pattern) = evaluation_scope {
        Some(pattern.clone())
    } else {
        None
    };
    let run = session.new_inspection_run(inspector.clone(), limit)?;
    facts.iter().for_each(|(host, facts)| run.fleet.add_facts(host, facts));
    let (mut explanation, note) = match evaluation_scope {
        EvaluationScope::Everything => return run.explain_tasks(inspector, &session.playbooks).await,
        EvaluationScope::Hosts(_) => (
            run.explain_tasks(inspector, &session.playbooks).await?,
            "tasks were not evaluated for other hosts; to include some, list all hosts in `--limit`"
                .to_owned(),
        ),
        EvaluationScope::Plays => (
            run.explain_plays(inspector, &session.playbooks)?,
            format!(
                "tasks may set other values; for more than {MAX_EVALUATED_HOSTS} hosts, they are evaluated only with `--task`"
            ),
        ),
    };
    if !session.has_inline_playbook() {
        explanation.notes.push(note);
    }
    Ok(explanation)
}

/// The JSON output.
#[derive(serde::Serialize)]
struct Document<'a> {
    format: &'static str,
    version: u32,
    #[serde(flatten)]
    explanation: &'a Explanation,
}
