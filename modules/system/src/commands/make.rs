//! The `make` module: builds Makefile targets.

use host::{Command, Host};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};

contract::arguments! {
    pub struct Args {
        @no_leading_dash ["target", "targets"];
        @paths [chdir, file, make];
        /// The directory to run `make` in.
        chdir: String,
        /// The target to build. Defaults to the Makefile's default target.
        target: Option<String>,
        /// A list of targets to build.
        targets: Option<Vec<String>>,
        /// Makefile variables to set. A variable without a value is passed as a bare name.
        params: Option<Map>,
        /// The Makefile, if it does not have a default name.
        file: Option<String>,
        /// The number of parallel jobs.
        jobs: Option<u64>,
        /// The `make` executable to use instead of the one in `PATH`.
        make: Option<String>,
    }
}

contract::module! {
    name: "make", collection: "community.general", aliases: [], effects: World,
    traits: [declares_nothing, fills_directory, writes_unnamed_files],
    resources: |task| task.resources(Kind::Command, "make"),
    doc: "Builds Makefile targets that are out of date. Both plan and apply check them with \
          `make --question`.",
    examples: [r#"{"chdir": "/srv/app", "target": "install", "params": {"PREFIX": "/usr/local"}}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.target.is_some() && args.targets.is_some() {
        return Err(ModuleError::failed("parameters are mutually exclusive: target|targets"));
    }
    let dir = host.expand_home(&args.chdir);
    let question_command =
        Command { cwd: Some(dir.clone()), ..Command::new(make_argv(args, true)) };
    let command = Command { cwd: Some(dir.clone()), ..Command::new(make_argv(args, false)) };
    let outcome = Outcome::new()
        .with("chdir", dir.display().to_string())
        .with("command", command.command_line())
        .with("file", args.file.clone())
        .with("jobs", args.jobs.map_or(Value::Null, Value::from))
        .with("target", args.target.clone())
        .with(
            "targets",
            args.targets
                .clone()
                .map(|targets| Value::list(targets.into_iter().map(Value::from)))
                .unwrap_or(Value::Null),
        )
        .with("params", args.params.clone().map_or(Value::Null, Value::from));
    let question_output = host.query(&question_command)?;
    if question_output.success() {
        return Ok(outcome
            .with("stdout", question_output.stdout_text().trim_end())
            .with("stderr", question_output.stderr_text().trim_end()));
    }
    let Some(output) = host.run_and_record(&command)? else {
        return Ok(["stdout", "stderr"]
            .iter()
            .fold(outcome, |outcome, name| outcome.with_unknown(name)));
    };
    let output = output.require_success("`make` failed")?;
    Ok(outcome
        .with("stdout", output.stdout_text().trim_end())
        .with("stderr", output.stderr_text().trim_end()))
}

/// Builds the argv of `make`; `question_mode` adds `--question`, which only checks whether the
/// targets are up to date.
fn make_argv(args: &Args, question_mode: bool) -> Vec<String> {
    let mut argv = vec![args.make.clone().unwrap_or_else(|| "make".into())];
    if question_mode {
        argv.push("--question".into());
    }
    if let Some(jobs) = args.jobs {
        argv.extend(["-j".into(), jobs.to_string()]);
    }
    if let Some(file) = &args.file {
        argv.extend(["-f".into(), file.clone()]);
    }
    argv.extend(args.target.clone());
    argv.extend(args.targets.clone().unwrap_or_default());
    let format_param = |(name, value): (&Value, &Value)| match value {
        Value::Null => name.to_string(),
        value => format!("{name}={}", value.reveal()),
    };
    argv.extend(args.params.iter().flatten().map(format_param));
    argv
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn builds_the_command_line() {
        let given = Value::from_json(
            &json!({"chdir": "/x", "targets": ["a", "b"], "params": {"V": 1, "Q": null}, "jobs": 2, "file": "M"}),
        );
        let args = Args::parse("make", given.as_map().expect("an object")).expect("valid");
        assert_eq!(make_argv(&args, true).join(" "), "make --question -j 2 -f M a b V=1 Q");
    }

    #[test]
    fn builds_outdated_targets() {
        let mut harness = ModuleHarness::new();
        // A fake `make`, which test machines may lack: the target `made` is up to date once it
        // exists.
        harness.install_program(
            "make",
            "#!/bin/sh\ncase \"$1\" in --question) test -e made ;; *) touch made ;; esac\n",
        );
        let (_, changes) = harness.assert_converges(
            &MODULE,
            json!({"chdir": "/scratch", "make": "/scratch/make", "target": "made"}),
        );
        assert_eq!((changes.len(), harness.read("made").as_deref()), (1, Some("")));
    }
}
