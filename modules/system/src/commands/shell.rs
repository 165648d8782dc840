//! The `shell` module: runs a command line in a shell.

use crate::commands::command::{
    COMMAND_FAILED, NO_COMMAND, SkipConditions, WARN_REMOVED_MESSAGE, run_and_report,
    skipped_outcome, stdin_bytes,
};
use contract::{arguments, module};
use host::{Command, Host};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

arguments! {
    struct Args {
        @paths [chdir, creates, removes, executable];
        /// The free-form command line after the module name.
        _raw_params: Option<String>,
        /// The command line to run.
        cmd: Option<String>,
        /// The words of the command line, each of which is quoted for the shell.
        argv: Option<Vec<Value>>,
        /// The working directory for the command.
        chdir: Option<String>,
        /// A path or glob pattern. If it matches anything, the command is skipped.
        creates: Option<String>,
        /// A path or glob pattern. If it matches nothing, the command is skipped.
        removes: Option<String>,
        /// The absolute path of the shell.
        executable: Option<String>,
        /// Data to pass to the shell on standard input.
        stdin: Option<String>,
        /// If true, append a newline to `stdin`.
        stdin_add_newline: bool = true,
        /// If true, strip trailing newlines from the output.
        strip_empty_ends: bool = true,
        /// Rejected, because the shell expands variables itself. Only `command` supports this
        /// argument.
        expand_argument_vars: Option<Value>,
        /// Ignored with a warning. Ansible removed this argument in 2.14.
        warn: Option<Value> => NoEffect,
    }
}

module! {
    name: "shell", collection: "ansible.builtin", aliases: [], effects: World, foresight: Declares,
    traits: [
        declares_nothing,
        only_runs_program,
        runs_command,
        starts_process,
        takes_command_line,
        writes_unnamed_files,
    ],
    doc: "Runs a command line in a shell (`/bin/sh -c`). A plan cannot predict the command's \
          effects. With `creates` or `removes`, both plan and apply skip the command if it is not \
          needed.",
    examples: [r#"{"_raw_params": "dmesg | tail -1 > /tmp/last", "creates": "/tmp/last"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.expand_argument_vars.is_some() {
        return Err(Failure::new("`shell` has no argument `expand_argument_vars`")
            .hint("the shell expands variables itself; quote anything that it must not expand")
            .with("msg", "Unsupported parameters for (shell) module: expand_argument_vars")
            .into());
    }
    if args.warn.is_some() {
        host.warn(WARN_REMOVED_MESSAGE.to_string());
    }
    let (line, reported_cmd) = resolve_line(args)?;
    let chdir = args.chdir.as_deref().map(|d| host.expand_home(d));
    let conditions = SkipConditions {
        creates: args.creates.as_deref(),
        removes: args.removes.as_deref(),
        chdir: chdir.as_deref(),
    };
    if let Some(reason) = conditions.skip_reason(host)? {
        return Ok(skipped_outcome(reported_cmd, reason));
    }
    let shell = args.executable.as_deref().unwrap_or("/bin/sh");
    let stdin = stdin_bytes(args.stdin.as_deref(), args.stdin_add_newline);
    let command = Command { cwd: chdir.clone(), stdin, ..Command::new([shell, "-c", &line]) };
    run_and_report(host, reported_cmd.clone(), args.strip_empty_ends, COMMAND_FAILED, |host| {
        host.run_task_command(&command, &reported_cmd)
    })
}

/// Returns the command line, and the return value `cmd`.
fn resolve_line(args: &Args) -> Result<(String, Value), ModuleError> {
    match (&args.argv, args.cmd.as_ref().or(args._raw_params.as_ref())) {
        (Some(_), Some(_)) => {
            Err(Failure::new("`shell` takes either a command line or `argv`, not both")
                .with("msg", "parameters are mutually exclusive: _raw_params|cmd|argv")
                .into())
        }
        (Some(list), None) if !list.is_empty() => {
            let words: Vec<String> = list.iter().map(|word| word.reveal().to_string()).collect();
            let quoted: Vec<String> =
                words.iter().map(|word| formats::shell::quoted(word)).collect();
            Ok((quoted.join(" "), Value::list(words.iter().map(Value::str))))
        }
        (None, Some(line)) if !line.trim().is_empty() => Ok((line.clone(), Value::str(line))),
        _ => Err(Failure::new("no command given")
            .hint("write it after `shell:` or as `cmd`")
            .with("msg", NO_COMMAND)
            .with("rc", 256)
            .into()),
    }
}
