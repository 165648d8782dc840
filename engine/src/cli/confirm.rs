//! Confirmation prompts shown during an apply.

use language::diagnostic::{Diagnostic, Kind};
use language::locks::lock;
use plan::compare::Confirm;
use plan::unreported::Unreported;
use plan::{Plan, PlannedPlay, PlannedTask};
use report::live::ProgressDisplay;
use report::plan::{text, unreported};
use std::io::IsTerminal;
use std::sync::{Arc, Mutex};
use terminal::output::{print, stdout_write_error};
use terminal::paint::Paint;
use terminal::prompt;
use terminal::prompt::Terminal;

/// Asks a question on the terminal, and returns true only for the answer `yes`. Returns false if
/// there is no terminal.
pub(super) fn ask_confirmation(question: &str) -> bool {
    // Read from the terminal rather than stdin, because piped input may be meant for another
    // program.
    let accepted =
        if std::io::stdin().is_terminal() { "Only `yes`" } else { "Only `yes`, typed here," };
    let answer = Terminal::open()
        .and_then(|terminal| terminal.ask(&format!("\n{question} {accepted} is accepted: ")).ok());
    answer.is_some_and(|line| line.trim() == "yes")
}

/// Asks the user to confirm a plan that was printed to stdout, after listing the actions that its
/// tasks take without reporting a change (`unreported`). Repeats the summary if stdout is not a
/// terminal. Fails if the plan could not be printed.
pub(super) fn confirm_plan(
    question: &str,
    plan: &Plan,
    unreported: &[Unreported],
) -> Result<bool, Vec<Diagnostic>> {
    print(&unreported::render_text(unreported, plan.hosts().len(), Paint::stdout()));
    if let Some(why) = stdout_write_error() {
        let error =
            Diagnostic::new(Kind::System, "the plan cannot be shown, so it cannot be confirmed")
                .note(why);
        return Err(vec![error.note("nothing was changed")]);
    }
    let summary = if std::io::stdout().is_terminal() {
        String::new()
    } else {
        format!("{}\n", text::summary(plan))
    };
    Ok(ask_confirmation(&format!("{summary}{question}")))
}

/// Returns the callback that shows changes which are not in the confirmed plan, and asks whether to
/// make them.
pub(super) fn unplanned_change_prompt(progress: Arc<ProgressDisplay>) -> Confirm {
    let one_question_at_a_time = Mutex::new(());
    Arc::new(move |task: &PlannedTask| {
        let _guard = lock(&one_question_at_a_time);
        let play = PlannedPlay {
            hosts: task.hosts.keys().cloned().collect(),
            tasks: vec![task.clone()],
            ..PlannedPlay::default()
        };
        let changes = text::render_changes_only(
            &Plan { plays: vec![play], ..Plan::default() },
            Paint::stderr(),
        );
        progress.without_progress(|| {
            prompt::prompt(&format!(
                "\nThis was not in the plan that you confirmed:\n\n{}\n",
                changes.trim_end()
            ));
            ask_confirmation("Apply it too? Otherwise this host stops here.")
        })
    })
}
