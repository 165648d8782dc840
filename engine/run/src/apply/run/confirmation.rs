//! `--step`: prompts for confirmation before each task.

use super::batch::Batch;
use crate::graph::{Step, StepKind};
use language::locks::lock;
use std::sync::{Arc, Mutex};
use terminal::escape::escape_single_line;
use terminal::output::print;

/// A batch, one of its steps, and whether to run that step.
type Answer = (Arc<Batch>, Arc<Step>, bool);

/// Caches the answers, so that one answer applies to all hosts of a batch.
#[derive(Default)]
pub struct StepConfirmation {
    /// Held while prompting, so that only one prompt is shown at a time.
    prompt_lock: tokio::sync::Mutex<()>,
    answers: Mutex<Vec<Answer>>,
    /// True once the user has chosen to continue without further prompts.
    skips_prompts: Mutex<bool>,
}

impl std::fmt::Debug for StepConfirmation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Confirmation({} answers)", lock(&self.answers).len())
    }
}

impl StepConfirmation {
    /// Returns true if the user confirms this step's task. `meta` tasks run without a prompt.
    pub(crate) async fn confirm(&self, batch: &Arc<Batch>, step: &Arc<Step>) -> bool {
        let Some(task) = step.task().filter(|_| step.module() != "meta") else { return true };
        let _prompt_guard = self.prompt_lock.lock().await;
        if *lock(&self.skips_prompts) {
            return true;
        }
        let is_same_step =
            |answer: &&Answer| Arc::ptr_eq(&answer.0, batch) && Arc::ptr_eq(&answer.1, step);
        if let Some((.., should_run)) = lock(&self.answers).iter().find(is_same_step) {
            return *should_run;
        }
        let task_name = task
            .name
            .as_ref()
            .map_or_else(|| task.action.module.clone(), |name| name.raw_value().to_string());
        let role =
            step.context.role.as_ref().map(|role| format!("{} : ", role.name)).unwrap_or_default();
        let kind = if matches!(step.kind, StepKind::Handler(..)) { "HANDLER" } else { "TASK" };
        let question = format!(
            "Perform task: {kind}: {} (N)o/(y)es/(c)ontinue: ",
            escape_single_line(&format!("{role}{task_name}"))
        );
        let answer = tokio::task::spawn_blocking(move || ask(&question)).await.unwrap_or_default();
        let (is_confirmed, stop_prompting) = parse_step_answer(&answer);
        *lock(&self.skips_prompts) = stop_prompting;
        lock(&self.answers).push((batch.clone(), step.clone(), is_confirmed));
        is_confirmed
    }
}

/// Prints a question and returns the line read from stdin, which is empty if there is none.
fn ask(question: &str) -> String {
    print(question);
    let mut line = String::new();
    // A read error leaves the answer empty, which means no.
    let _ = std::io::stdin().read_line(&mut line);
    print("\n");
    line
}

/// Parses an answer to `--step` into whether to run this task, and whether to run all later ones
/// without asking.
fn parse_step_answer(answer: &str) -> (bool, bool) {
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" => (true, false),
        "c" | "continue" => (true, true),
        _ => (false, false),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn default_answer_is_no() {
        let all =
            ["y\n", "Yes", "c", "continue\r\n", "n", "", "maybe"].map(super::parse_step_answer);
        assert_eq!(
            all,
            [
                (true, false),
                (true, false),
                (true, true),
                (true, true),
                (false, false),
                (false, false),
                (false, false)
            ]
        );
    }
}
