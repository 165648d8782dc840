//! The `script` module: runs a script from the playbook's directory on the host.

use crate::commands::command::{SkipConditions, run_and_report, skipped_outcome};
use contract::{arguments, module};
use host::Host;
use host::processes::shell_words;
use protocol::outcome::{Failure, ModuleError, NON_ZERO_EXIT, Outcome};
use protocol::value::Value;

arguments! {
    struct Args {
        /// The script and its arguments, in free form after the module name.
        _raw_params: Option<String>,
        /// The script and its arguments.
        cmd: Option<String>,
        /// The digest of the script's content. Set by `engine`.
        _blob: Option<String>,
        /// The script's file name. Set by `engine`.
        _source_name: Option<String>,
        /// The shell that runs the command line. Set by `engine`.
        _shell: Option<String>,
        /// The working directory for the script.
        chdir: Option<String>,
        /// A path or glob pattern. If it matches anything, the script is skipped.
        creates: Option<String>,
        /// A path or glob pattern. If it matches nothing, the script is skipped.
        removes: Option<String>,
        /// The interpreter that runs the script.
        executable: Option<String>,
        /// If true, decrypt a Vault-encrypted script before sending it to the host.
        decrypt: bool = true,
    }
}

module! {
    name: "script", collection: "ansible.builtin", aliases: [], effects: World, foresight: Declares,
    traits: [
        completed_on_controller,
        declares_nothing,
        no_async,
        only_runs_program,
        reads_controller_files,
        reports_skipped,
        starts_process,
        takes_command_line,
        writes_unnamed_files,
    ],
    doc: "Runs a script from the playbook's directory on the host, with arguments. The host's \
          shell runs the line, so it expands variables and globs, and honours pipes and \
          redirections. Pass untrusted values through the `quote` filter.",
    examples: [
        r#"{"_raw_params": "setup.sh --fast", "creates": "/opt/done"}"#,
        r#"{"cmd": "setup.sh", "decrypt": false}"#,
    ],
}

/// Ansible's error message for a missing script.
pub const NO_SCRIPT: &str = "one of the following is required: _raw_params, cmd";

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let line = args.cmd.as_ref().or(args._raw_params.as_ref()).filter(|l| !l.trim().is_empty());
    let line = line.ok_or_else(|| {
        Failure::new("no script given")
            .hint("write its path after `script:` or as `cmd`")
            .with("msg", NO_SCRIPT)
    })?;
    let argv = shell_words::split(line).map_err(|reason| {
        ModuleError::failed(format!("cannot split the command line `{line}`: {reason}"))
    })?;
    let name = args
        ._source_name
        .as_deref()
        .or(argv.first().map(String::as_str))
        .unwrap_or("script")
        .to_string();
    let chdir = args.chdir.as_deref().map(|d| host.expand_home(d));
    let conditions = SkipConditions {
        creates: args.creates.as_deref(),
        removes: args.removes.as_deref(),
        chdir: chdir.as_deref(),
    };
    if let Some(reason) = conditions.skip_reason(host)? {
        let message = reason.script_message.clone();
        return Ok(skipped_outcome(Value::str(line), reason).with("msg", message));
    }
    let blob = args._blob.as_deref().ok_or_else(|| {
        ModuleError::failed(format!("the script {name} was not sent to the host"))
    })?;
    let shell = args._shell.as_deref().unwrap_or("/bin/sh");
    let interpreter = args.executable.as_deref().unwrap_or_default().trim();
    run_and_report(host, Value::str(line), false, NON_ZERO_EXIT, |host| {
        host.execute_script_in_shell(
            shell,
            (&name, blob),
            interpreter,
            after_first_word(line),
            chdir,
        )
    })
}

/// Returns the text after the script's path, which may be quoted, exactly as it is written.
fn after_first_word(line: &str) -> &str {
    let line = line.trim_start();
    // Whitespace inside quotes or after a backslash leaves an incomplete word before it.
    let mut gaps = line.match_indices(char::is_whitespace).map(|(at, _)| at);
    gaps.find(|at| shell_words::split(&line[..*at]).is_ok())
        .map_or("", |at| line[at..].trim_start_matches([' ', '\t']))
}
