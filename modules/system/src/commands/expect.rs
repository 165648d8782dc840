//! The `expect` module: runs an interactive program and answers its prompts.

use crate::commands::command::{SkipConditions, run_and_report, skipped_outcome};
use contract::{arguments, module};
use formats::python_regex::{Flags, Pattern};
use host::processes::prompts::{InteractiveSettings, Prompt};
use host::processes::shell_words;
use host::{Command, Host};
use protocol::outcome::{Failure, ModuleError, NON_ZERO_EXIT, Outcome};
use protocol::value::{Map, Value};
use std::time::Duration;

arguments! {
    pub struct Args {
        @paths [chdir, creates, removes];
        /// The program and its arguments. They are split with shell quoting rules, but no shell is
        /// used.
        command: String,
        /// Maps regular expressions that match prompts to their answers. A list gives one answer
        /// for each occurrence of the prompt.
        responses: Map,
        /// The working directory for the command.
        chdir: Option<String>,
        /// A path or glob pattern. If it matches anything, the command is skipped.
        creates: Option<String>,
        /// A path or glob pattern. If it matches nothing, the command is skipped.
        removes: Option<String>,
        /// How many seconds to wait for the next prompt or for the program to exit. A negative
        /// value waits indefinitely.
        timeout: i64 = 30,
        /// If true, echo the answers in the output.
        echo: bool = false,
    }
}

module! {
    name: "expect", collection: "ansible.builtin", aliases: [], effects: World,
    traits: [declares_nothing, only_runs_program, takes_command_line],
    doc: "Runs a program in a pseudo-terminal and answers its prompts. A plan cannot predict the \
          command's effects. With `creates` or `removes`, both plan and apply skip the command if \
          it is not needed.",
    examples: [
        r#"{"command": "passwd app", "responses": {"(?i)password": "MySekretPa$$word"}}"#,
        r#"{"command": "/srv/app/setup", "creates": "/srv/app/done", "responses": {"Question": ["first", "second"]}, "timeout": 60}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.command.trim().is_empty() {
        return Err(Failure::new("no command given").with("rc", 256).into());
    }
    let reported_cmd = Value::str(&args.command);
    let chdir = args.chdir.as_deref().map(|d| host.expand_home(d));
    let conditions = SkipConditions {
        creates: args.creates.as_deref(),
        removes: args.removes.as_deref(),
        chdir: chdir.as_deref(),
    };
    if let Some(reason) = conditions.skip_reason(host)? {
        return Ok(skipped_outcome(reported_cmd, reason));
    }
    let argv = shell_words::split(&args.command).map_err(|reason| {
        ModuleError::failed(format!("cannot split the command line `{}`: {reason}", args.command))
    })?;
    let settings = InteractiveSettings {
        questions: args
            .responses
            .iter()
            .map(|(pattern, answer)| compile_response(&pattern.to_string(), answer))
            .collect::<Result<_, _>>()?,
        echo: args.echo,
        reply_timeout: u64::try_from(args.timeout).ok().map(Duration::from_secs),
    };
    let mut timed_out = false;
    let result = run_and_report(host, reported_cmd, true, NON_ZERO_EXIT, |host| {
        let session_result =
            host.run_interactive(&Command { cwd: chdir.clone(), ..Command::new(argv) }, &settings)?;
        timed_out = session_result.as_ref().is_some_and(|session_result| session_result.late);
        Ok(session_result.map(|session_result| session_result.output))
    });
    // A terminal has no separate stderr.
    let drop_stderr = |returns: &mut Map| {
        returns.retain(|name, _| !name.as_str().is_some_and(|name| name.starts_with("stderr")))
    };
    match result {
        Ok(mut outcome) => {
            drop_stderr(&mut outcome.returns);
            Ok(outcome)
        }
        Err(ModuleError::Failed(mut failure)) => {
            drop_stderr(&mut failure.returns);
            if timed_out {
                failure.message = "command exceeded timeout".into();
                failure.hint = Some("the command showed a prompt that is not in `responses`, or takes longer than `timeout`".into());
                failure.returns.insert(Value::str("rc"), Value::Null);
            }
            Err(ModuleError::Failed(failure))
        }
        Err(unknown) => Err(unknown),
    }
}

/// Compiles one entry of `responses`: the prompt's regular expression, with either one answer that
/// is used every time or a list of answers that are used in order.
fn compile_response(prompt_regex: &str, answer: &Value) -> Result<Prompt, ModuleError> {
    let pattern = Pattern::new(prompt_regex, Flags { dotall: true, ..Flags::default() })
        .map_err(ModuleError::failed)?;
    let (answers, repeats) = match answer.reveal() {
        Value::List(list) => {
            (list.iter().map(|response| response.reveal().to_string()).collect(), false)
        }
        response => (vec![response.to_string()], true),
    };
    Ok(Prompt { pattern, answers, always: repeats, shown: prompt_regex.to_string() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments, return_value_text};
    use serde_json::json;

    #[test]
    fn prompts_are_answered() {
        let mut harness = ModuleHarness::new();
        let line = |script: &str, more: serde_json::Value| {
            merge_arguments(
                json!({"command": format!("/bin/sh -c '{script}'"), "responses": {"(?i)name:": "bob"}}),
                &more,
            )
        };
        let hello = r#"printf "Name: "; read n; echo "hi $n""#;
        let (outcome, changes) = harness.apply(&MODULE, line(hello, json!({})));
        assert_eq!(return_value_text(&outcome, "stdout"), "Name: hi bob");
        assert_eq!(
            (
                return_value_text(&outcome, "rc"),
                return_value_text(&outcome, "stderr"),
                changes.len()
            ),
            ("0".into(), "(none)".into(), 1)
        );
        let (outcome, _) = harness.apply(&MODULE, line(hello, json!({"echo": true})));
        assert_eq!(return_value_text(&outcome, "stdout"), "Name: bob\r\nhi bob");
        let thrice = r#"for i in 1 2 3; do printf "Q: "; read n; echo "<$n>"; done"#;
        let message =
            harness.expect_failure(&MODULE, line(thrice, json!({"responses": {"Q:": ["a", "b"]}})));
        assert!(
            message.starts_with("No remaining responses for 'Q:', output was 'Q: <a>"),
            "{message}"
        );
        let (outcome, _) = harness.apply(
            &MODULE,
            line(thrice, json!({"responses": {"Q:": ["a", "b", "c"], "never": "x"}})),
        );
        assert!(return_value_text(&outcome, "stdout").ends_with("Q: <c>"));
        let (outcome, _) = harness.apply(&MODULE, line("test -t 0 && tty", json!({})));
        assert!(return_value_text(&outcome, "stdout").starts_with("/dev/pts/"));
        let (outcome, _) = harness.apply(&MODULE, line("sleep 60 & echo done", json!({})));
        assert_eq!(return_value_text(&outcome, "stdout"), "done");
    }

    #[test]
    fn exits_and_failures() {
        let mut harness = ModuleHarness::new();
        for (args, message) in [
            (json!({"command": "sh -c 'exit 3'", "responses": {}}), "non-zero return code"),
            (
                json!({"command": "sleep 60", "responses": {"x": "y"}, "timeout": 1}),
                "command exceeded timeout",
            ),
            (
                json!({"command": "/nowhere/program", "responses": {}}),
                "cannot run `/nowhere/program`",
            ),
            (json!({"command": " ", "responses": {}}), "no command given"),
            (json!({"command": "ls", "responses": {"(": "x"}}), "is not a regular expression"),
        ] {
            let error_message = harness.expect_failure(&MODULE, args.clone());
            assert!(error_message.contains(message), "{args}: {error_message}");
        }
        let (outcome, changes) = harness.assert_converges(
            &MODULE,
            json!({"command": "ls", "responses": {}, "creates": "/etc/passwd"}),
        );
        assert!(outcome.skipped && changes.is_empty());
        let planned =
            harness.run(false, &MODULE, json!({"command": "touch /scratch/x", "responses": {}}));
        assert_eq!((planned.changes.len(), harness.read("x")), (1, None));
    }
}
