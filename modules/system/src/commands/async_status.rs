//! The `async_status` module: reports the status of a background task.

use contract::{arguments, module};
use host::Host;
use host::processes::background::DEFAULT_ASYNC_DIR;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

choices! {
    /// What to do with a job.
    #[derive(Default)]
    pub enum Mode {
        /// Report the job's status.
        #[default]
        Status = "status",
        /// Remove the job's result without waiting for the job to finish.
        Cleanup = "cleanup",
    }
}

arguments! {
    pub struct Args {
        /// The job ID, as returned in `ansible_job_id` by the task that started the job.
        jid: String,
        /// Whether to report the job's status or remove its result.
        mode: Mode = Mode::Status,
        /// The directory that stores job results. Defaults to the `ansible_async_dir` variable, or
        /// `~/.ansible_async`.
        folder as "_async_dir": Option<String>,
    }
}

module! {
    name: "async_status", collection: "ansible.builtin", aliases: [], effects: World,
    foresight: Reads,
    traits: [declares_nothing, not_journalled, not_pipelined, not_reviewed],
    doc: "Reports the status of a background task (`async` with `poll: 0`), and its result once \
          it has finished.",
    examples: [r#"{"jid": "j360874038559.4169"}"#, r#"{"jid": "j360874038559.4169", "mode": "cleanup"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let dir = args.folder.as_deref().unwrap_or(DEFAULT_ASYNC_DIR);
    if args.mode == Mode::Cleanup {
        let file = host.remove_job_results(dir, &args.jid)?;
        let outcome = Outcome::new().with("ansible_job_id", args.jid.as_str());
        return Ok(outcome.with("erased", file.display().to_string()));
    }
    let job_status = host.job_status(dir, &args.jid)?;
    let mut state = job_status.state;
    host.record_job_changes(job_status.changes);
    if state.shift_remove("failed").is_some_and(|failed| failed.truthy()) {
        let message = state.shift_remove("msg").map(|m| m.to_string()).unwrap_or_default();
        return Err(
            Failure { returns: state, cause: job_status.cause, ..Failure::new(message) }.into()
        );
    }
    let entry = |name: &str| state.get(name).cloned().unwrap_or_else(|| Value::str(""));
    let (stdout, stderr) = (entry("stdout"), entry("stderr"));
    Ok(Outcome { returns: state, ..Outcome::new() }.with("stdout", stdout).with("stderr", stderr))
}
