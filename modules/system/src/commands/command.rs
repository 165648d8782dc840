//! The `command` module: runs a program without a shell.

use contract::{arguments, module};
use host::files::encoding;
use host::files::glob::expand_glob;
use host::ledger::{Marker, Recovery};
use host::processes::shell_words;
use host::{Command, Host, Output};
use protocol::outcome::{Failure, FailureCause, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

arguments! {
    pub struct Args {
        @paths [chdir, creates, removes];
        /// The free-form command line after the module name. It is split into words with shell
        /// quoting rules, but without shell expansion.
        _raw_params: Option<String>,
        /// The command line to run.
        cmd: Option<String>,
        /// The program and its arguments as a list, which avoids word splitting.
        argv: Option<Vec<Value>>,
        /// The working directory for the command.
        chdir: Option<String>,
        /// A path or glob pattern. If it matches anything, the command is skipped.
        creates: Option<String>,
        /// A path or glob pattern. If it matches nothing, the command is skipped.
        removes: Option<String>,
        /// Data to pass to the program on standard input.
        stdin: Option<String>,
        /// If true, append a newline to `stdin`.
        stdin_add_newline: bool = true,
        /// If true, strip trailing newlines from the output.
        strip_empty_ends: bool = true,
        /// If true, expand `$NAME` and `~` in the arguments.
        expand_argument_vars: bool = true,
        /// Ignored with a warning, because no shell is used.
        executable: Option<String> => NoEffect,
        /// Ignored with a warning. Ansible removed this argument in 2.14.
        warn: Option<Value> => NoEffect,
    }
}

module! {
    name: "command", collection: "ansible.builtin", aliases: [], effects: World, foresight: Declares,
    traits: [
        declares_nothing,
        only_runs_program,
        runs_command,
        starts_process,
        takes_command_line,
        writes_unnamed_files,
    ],
    doc: "Runs a program without a shell, so `|`, `>` and `*` have no special meaning. A plan \
          cannot predict the command's effects. With `creates` or `removes`, both plan and apply \
          skip the command if it is not needed.",
    examples: [
        r#"{"_raw_params": "uname -r"}"#,
        r#"{"argv": ["/usr/bin/loom", "init"], "chdir": "/opt/loom", "creates": "/opt/loom/genesis.json"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let (mut argv, reported_cmd) = resolve_argv(args)?;
    if let Some(executable) = &args.executable {
        host.warn(format!("The parameter 'executable' is no longer supported with the 'command' module. Not using '{executable}'."));
    }
    if args.warn.is_some() {
        host.warn(WARN_REMOVED_MESSAGE.to_string());
    }
    if let Some(operator) = shell_operator(args, &argv) {
        host.warn(format!(
            "`command` passes `{operator}` to the program as an argument: use `shell`, or quote it if that is intended"
        ));
    }
    let chdir = args.chdir.as_deref().map(|d| host.expand_home(d));
    let conditions = SkipConditions {
        creates: args.creates.as_deref(),
        removes: args.removes.as_deref(),
        chdir: chdir.as_deref(),
    };
    if let Some(reason) = conditions.skip_reason(host)? {
        return Ok(skipped_outcome(reported_cmd, reason));
    }
    if args.expand_argument_vars {
        for word in &mut argv {
            *word = encoding::decode_lossless(
                host.expand_home(&expand_variables(word, host)).as_os_str().as_bytes(),
            );
        }
    }
    let stdin = stdin_bytes(args.stdin.as_deref(), args.stdin_add_newline);
    let command = Command { cwd: chdir, stdin, of_task: true, ..Command::new(argv) };
    run_and_report(host, reported_cmd.clone(), args.strip_empty_ends, COMMAND_FAILED, |host| {
        host.run_task_command(&command, &reported_cmd)
    })
}

/// Returns an unquoted word of the command line that only a shell would interpret.
fn shell_operator<'a>(args: &Args, argv: &'a [String]) -> Option<&'a str> {
    let line = args.cmd.as_ref().or(args.raw_line())?;
    argv.iter().map(String::as_str).find(|word| {
        matches!(*word, "|" | "||" | "&&" | "<" | ">" | ">>" | "2>&1")
            && line.split_whitespace().any(|written| written == *word)
    })
}

/// Ansible's error message for a missing command.
pub(crate) const NO_COMMAND: &str = "one of the following is required: _raw_params, cmd, argv";

/// The warning for the `warn` argument, which Ansible accepted until version 2.13.
pub(crate) const WARN_REMOVED_MESSAGE: &str =
    "the argument `warn` has no effect any more: leave it out";

/// Returns the argv to run, from `argv`, `cmd` or the free-form line, and a copy of it for the
/// return value `cmd`.
fn resolve_argv(args: &Args) -> Result<(Vec<String>, Value), ModuleError> {
    let argv = match (&args.argv, args.cmd.as_ref().or(args.raw_line())) {
        (Some(_), Some(_)) => {
            return Err(Failure::new("`command` takes either a command line or `argv`, not both")
                .with("msg", "parameters are mutually exclusive: _raw_params|cmd|argv")
                .into());
        }
        (Some(list), None) => list.iter().map(|v| v.reveal().to_string()).collect(),
        (None, Some(line)) => shell_words::split(line).map_err(|reason| {
            ModuleError::failed(format!("cannot split the command line `{line}`: {reason}"))
        })?,
        (None, None) => Vec::new(),
    };
    if argv.first().is_none_or(String::is_empty) {
        return Err(Failure::new("no command given")
            .hint("write it after `command:`, as `cmd`, or as a list `argv`")
            .with("msg", NO_COMMAND)
            .with("rc", 256)
            .into());
    }
    let reported_cmd = Value::list(argv.iter().map(Value::str));
    Ok((argv, reported_cmd))
}

impl Args {
    /// Returns the free-form command line, unless it is missing or blank.
    fn raw_line(&self) -> Option<&String> {
        self._raw_params.as_ref().filter(|l| !l.trim().is_empty())
    }
}

/// The conditions under which a command is skipped.
pub(crate) struct SkipConditions<'a> {
    /// A path or pattern that the command creates.
    pub(crate) creates: Option<&'a str>,
    /// A path or pattern that the command removes.
    pub(crate) removes: Option<&'a str>,
    /// The base directory for relative paths.
    pub(crate) chdir: Option<&'a Path>,
}

/// Why a command was skipped, worded for `msg`, for `stdout` and for the `script` module.
pub(crate) struct SkipReason {
    message: String,
    stdout: String,
    pub(crate) script_message: String,
}

impl SkipConditions<'_> {
    /// Returns why `creates` or `removes` skips the command, or `None` if it has to run. Checks the
    /// files in plans too.
    ///
    /// # Errors
    /// They would skip a command that has begun and has not succeeded.
    pub(crate) fn skip_reason(&self, host: &mut Host) -> Result<Option<SkipReason>, ModuleError> {
        let reason = self.reason_in_files(host)?;
        let resolve = |pattern| self.resolve(host, pattern);
        let marker =
            Marker { creates: self.creates.map(resolve), removes: self.removes.map(resolve) };
        let is_done = host.is_guarded_task_done(marker, reason.is_some(), Recovery::Ask)?;
        Ok(reason.filter(|_| is_done))
    }

    fn reason_in_files(&self, host: &mut Host) -> Result<Option<SkipReason>, ModuleError> {
        let auxiliary_verb = if host.is_live() { "Did" } else { "Would" };
        if let Some(creates) = self.creates
            && self.glob_matches_any(host, creates)?
        {
            let (message, stdout) = (
                format!("{auxiliary_verb} not run command since '{creates}' exists"),
                format!("skipped, since {creates} exists"),
            );
            return Ok(Some(SkipReason {
                message,
                stdout,
                script_message: format!("{creates} exists, matching creates option"),
            }));
        }
        let assumptions_before = host.assumption_count();
        if let Some(removes) = self.removes
            && !self.glob_matches_any(host, removes)?
        {
            // An earlier task may create the path, so plan to run the command. The change reports
            // that assumption.
            if host.assumption_count() != assumptions_before {
                return Ok(None);
            }
            let message =
                format!("{auxiliary_verb} not run command since '{removes}' does not exist");
            let stdout = format!("skipped, since {removes} does not exist");
            return Ok(Some(SkipReason {
                message,
                stdout,
                script_message: format!("{removes} does not exist, matching removes option"),
            }));
        }
        Ok(None)
    }

    fn glob_matches_any(&self, host: &mut Host, pattern: &str) -> Result<bool, ModuleError> {
        let pattern = self.resolve(host, pattern);
        Ok(!expand_glob(host, &pattern)?.is_empty())
    }

    /// Makes a glob pattern absolute. It may begin with `~`, or be relative to `chdir`.
    fn resolve(&self, host: &Host, pattern: &str) -> PathBuf {
        let directory = std::env::current_dir().unwrap_or_else(|_| "/".into());
        directory.join(self.chdir.unwrap_or(&directory)).join(host.expand_home(pattern))
    }
}

/// Expands the environment variables `$NAME` and `${NAME}`; unset ones stay as written.
fn expand_variables(word: &str, host: &Host) -> String {
    let mut out = String::new();
    let mut rest = word;
    while let Some(at) = rest.find('$') {
        out.push_str(&rest[..at]);
        let after = &rest[at + 1..];
        let braced = after
            .strip_prefix('{')
            .and_then(|t| t.split_once('}').map(|(name, _)| (name, name.len() + 2)));
        let unbraced_length = after.len()
            - after.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_').len();
        let (name, length) = braced.unwrap_or((&after[..unbraced_length], unbraced_length));
        match host.env_var(name).filter(|_| !name.is_empty()) {
            Some(value) => out.push_str(&value),
            None => out.push_str(&rest[at..at + 1 + length]),
        }
        rest = &after[length..];
    }
    out + rest
}

/// Returns the bytes for stdin; `add_newline` appends a newline unless the text ends with one.
pub(crate) fn stdin_bytes(text: Option<&str>, add_newline: bool) -> Option<Vec<u8>> {
    text.map(|t| {
        let mut bytes = encoding::to_raw_bytes(t);
        if add_newline && !t.ends_with('\n') {
            bytes.push(b'\n');
        }
        bytes
    })
}

/// Builds the result of a command that `creates` or `removes` skipped.
pub(crate) fn skipped_outcome(cmd: Value, reason: SkipReason) -> Outcome {
    let mut outcome = Outcome::new()
        .with("cmd", cmd)
        .with("rc", 0)
        .with("msg", reason.message)
        .with("stdout", reason.stdout)
        .with("stderr", "")
        .with("start", Value::Null)
        .with("end", Value::Null)
        .with("delta", Value::Null);
    outcome.skipped = true;
    outcome
}

/// The `msg` of `command` and `shell` for a non-zero exit code, as in ansible-core since 2.21.
/// Other modules use the shorter `NON_ZERO_EXIT`.
pub(crate) const COMMAND_FAILED: &str = "The command exited with a non-zero return code.";

/// Calls `execute` and builds the return values of Ansible's command modules (`rc`, `stdout`,
/// `delta` …), which are unknown if `execute` returns `None`, as in a plan. Fails with
/// `exit_message` on a non-zero exit code.
pub(crate) fn run_and_report(
    host: &mut Host,
    cmd: Value,
    strip: bool,
    exit_message: &str,
    execute: impl FnOnce(&mut Host) -> Result<Option<Output>, ModuleError>,
) -> Result<Outcome, ModuleError> {
    host.guard_live_output(&cmd);
    let start = SystemTime::now();
    let output = execute(host).map_err(|error| add_start_failure_fields(error, &cmd))?;
    let end = SystemTime::now();
    let Some(output) = output else {
        return Ok(deferred_outcome(cmd));
    };
    let zone = host.time_zone();
    let format_timestamp = |time: SystemTime| {
        let time = zone.to_datetime(time.try_into().unwrap_or_default());
        time.strftime("%F %T%.6f").to_string()
    };
    let mut returns = output_fields(&output, strip);
    returns.insert(Value::str("cmd"), cmd);
    returns.insert(Value::str("rc"), output.code.into());
    returns.insert(Value::str("start"), format_timestamp(start).into());
    returns.insert(Value::str("end"), format_timestamp(end).into());
    returns.insert(
        Value::str("delta"),
        format_timedelta(end.duration_since(start).unwrap_or_default()).into(),
    );
    if !host.is_live() {
        // The command was observed, and the apply runs it at another time.
        for name in ["start", "end", "delta"] {
            returns.insert(Value::str(name), Value::unknown(name));
        }
    }
    host.redact_output(&mut returns);
    if host.is_answer_expected() {
        for name in ["rc", "stdout", "stderr"] {
            if let Some(value) = returns.get_mut(name) {
                *value = Value::expected(name, std::mem::take(value));
            }
        }
    }
    // An expected failure must not fail the plan, because the apply may get another answer.
    if output.success() || host.is_answer_expected() {
        returns.insert(Value::str("msg"), "".into());
        return Ok(Outcome { returns, ..Outcome::default() });
    }
    Err(Failure { returns, ..Failure::new(exit_message).caused_by(FailureCause::NonZeroExit) }
        .into())
}

/// Returns the result of a command that only the apply runs.
fn deferred_outcome(cmd: Value) -> Outcome {
    let unknown =
        ["rc", "stdout", "stdout_lines", "stderr", "stderr_lines", "start", "end", "delta"];
    unknown
        .iter()
        .fold(Outcome::new().with("cmd", cmd), |o, name| o.with_unknown(name))
        .with("msg", "")
}

/// Replaces the result of a command that a plan has run with an unknown one, because the apply may
/// get a different result.
pub fn unknown_result(result: Result<Outcome, ModuleError>) -> Outcome {
    let returns = match result {
        Ok(outcome) => outcome.returns,
        Err(ModuleError::Failed(failure)) => failure.returns,
        Err(ModuleError::Unknown(_)) => Map::default(),
    };
    deferred_outcome(returns.get("cmd").cloned().unwrap_or_default())
}

/// Adds `cmd`, `rc` 2 and empty `stdout` and `stderr`, where missing, to the failure of a command
/// that could not start.
fn add_start_failure_fields(error: ModuleError, cmd: &Value) -> ModuleError {
    match error {
        ModuleError::Failed(mut failure) => {
            for (name, value) in [
                ("cmd", cmd.clone()),
                ("rc", 2.into()),
                ("stdout", "".into()),
                ("stderr", "".into()),
            ] {
                failure.returns.entry(Value::str(name)).or_insert(value);
            }
            ModuleError::Failed(failure)
        }
        other => other,
    }
}

/// Returns the return values `stdout` and `stderr`, without trailing newlines if `strip`. The
/// receiver of the result derives `stdout_lines` and `stderr_lines` from them.
pub(crate) fn output_fields(output: &Output, strip: bool) -> Map {
    let mut returns = Map::default();
    for (name, text) in [
        ("stdout", encoding::decode_lossless(&output.stdout)),
        ("stderr", encoding::decode_lossless(&output.stderr)),
    ] {
        let text = if strip { text.trim_end_matches(['\r', '\n']) } else { &text };
        returns.insert(Value::str(name), text.into());
    }
    if output.cut {
        returns.insert(Value::str("output_truncated"), true.into());
    }
    returns
}

/// Formats a duration like Python's `timedelta`: `0:00:01.002003`.
fn format_timedelta(d: std::time::Duration) -> String {
    let s = d.as_secs();
    format!("{}:{:02}:{:02}.{:06}", s / 3600, s / 60 % 60, s % 60, d.subsec_micros())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removed_arguments_are_reported() {
        let mut harness = contract::test_support::ModuleHarness::new();
        for module in [&MODULE, &crate::commands::shell::MODULE] {
            harness.apply(module, serde_json::json!({"cmd": "true", "warn": false}));
            assert_eq!(harness.host.take_warnings(), [WARN_REMOVED_MESSAGE], "{}", module.name);
        }
    }

    #[test]
    fn output_as_ansible_returns_it() {
        let output = Output {
            stdout: b"a\nb\r\n\n".to_vec(),
            stderr: b"\xff".to_vec(),
            ..Output::default()
        };
        let returns = output_fields(&output, true);
        assert_eq!(returns.get("stdout"), Some(&Value::str("a\nb")));
        assert_eq!(returns.get("stderr"), Some(&Value::from(encoding::decode_lossless(b"\xff"))));
        assert_eq!(output_fields(&output, false).get("stdout"), Some(&Value::str("a\nb\r\n\n")));
        assert_eq!(format_timedelta(std::time::Duration::from_millis(61_500)), "0:01:01.500000");
    }
}
