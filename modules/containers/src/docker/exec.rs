//! The `docker_container_exec` module: runs a command in a running container.

use super::env_pairs;
use crate::arguments;
use contract::module;
use host::Host;
use host::clients::docker::{DockerRequest, demultiplex_output, url_encode};
use protocol::byte_text;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, FailureCause, ModuleError, NON_ZERO_EXIT, Outcome};
use protocol::value::{Map, Value};
use serde_json::json;
use std::time::Duration;

arguments! {
    pub struct Args {
        /// Name or ID of the container.
        container: String,
        /// Command to run, as a list of arguments.
        argv: Option<Vec<String>>,
        /// Command to run, as a string.
        command: Option<String>,
        /// Working directory for the command.
        chdir: Option<String>,
        /// Run the command in the background instead of waiting for it.
        detach: bool = false,
        /// User to run the command as.
        user: Option<String>,
        /// Text to pass to the command on standard input.
        stdin: Option<String>,
        /// Append a newline to `stdin`.
        stdin_add_newline: bool = true,
        /// Strip trailing newlines from the output.
        strip_empty_ends: bool = true,
        /// Allocate a pseudo-terminal.
        tty: bool = false,
        /// Environment variables to add to those of the container.
        env: Option<Map>,
    } with docker connection
}

module! {
    name: "docker_container_exec", collection: "community.docker", aliases: [], effects: World,
    traits: [controls_workloads, declares_nothing],
    resources: |task| {
        task.resources(Kind::Command, "{command} in the container {container}")
            .or(task.resources(Kind::Command, "in the container {container}"))
    },
    doc: "Runs a command in a running container. Its effects cannot be predicted, so a plan shows \
          only that it will run.",
    examples: [r#"{"container": "db", "argv": ["pg_isready"]}"#, r#"{"container": "web", "command": "nginx -s reload", "user": "root"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let argv = match (&args.argv, &args.command) {
        (Some(argv), None) => argv.clone(),
        (None, Some(line)) => host::processes::command::split_words(line)
            .map_err(|why| ModuleError::failed(format!("command: {why}")))?,
        (None, None) => {
            return Err(ModuleError::failed("one of the following is required: argv, command"));
        }
        _ => return Err(ModuleError::failed("parameters are mutually exclusive: argv|command")),
    };
    if args.detach && args.stdin.is_some() {
        return Err(ModuleError::failed("If detach=true, stdin cannot be provided."));
    }
    let engine = args.engine(host)?;
    let stdin = args.stdin.as_ref().map(|text| {
        let end = if args.stdin_add_newline { "\n" } else { "" };
        byte_text::to_raw_bytes(&format!("{text}{end}"))
    });
    let env = args.env.as_ref().map(env_pairs).transpose()?.unwrap_or_default();
    let env: Vec<String> = env.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let mut body = json!({"Cmd": argv, "AttachStdin": stdin.is_some(), "AttachStdout": !args.detach, "AttachStderr": !args.detach,
        "Tty": args.tty, "Env": env});
    if let Some(user) = &args.user {
        body["User"] = json!(user);
    }
    if let Some(directory) = &args.chdir {
        body["WorkingDir"] = json!(directory);
    }
    let line = argv
        .iter()
        .map(|word| host::processes::command::quoted(word))
        .collect::<Vec<_>>()
        .join(" ");
    host.record_unpredictable(Change::new(
        Action::Run,
        Kind::Command,
        format!("{line} in the container {}", args.container),
    ));
    let call =
        DockerRequest::post(format!("/containers/{}/exec", url_encode(&args.container)), &body);
    let Some(created) = host.docker_modify(&engine, &call)? else {
        let outcome = Outcome::new();
        return Ok(if args.detach {
            outcome.with_unknown("exec_id")
        } else {
            outcome.with_unknown("rc").with_unknown("stdout").with_unknown("stderr")
        });
    };
    if created.status == 404 {
        return Err(Failure::new(format!("Could not find container \"{}\"", args.container)).into());
    }
    if created.status == 409 {
        return Err(Failure::new(format!(
            "The container \"{}\" has been paused or is not running ({})",
            args.container,
            created.message()
        ))
        .into());
    }
    let id = created.require_success("cannot run the program")?.json()["Id"]
        .as_str()
        .unwrap_or_default()
        .to_string();
    let start = json!({"Detach": args.detach, "Tty": args.tty});
    let call = DockerRequest {
        stdin,
        read_timeout: Some(Duration::ZERO),
        ..DockerRequest::post(format!("/exec/{id}/start"), &start)
    };
    let response = host
        .docker_modify(&engine, &call)?
        .unwrap_or_default()
        .require_success("cannot run the program")?;
    if args.detach {
        return Ok(Outcome::new().with("exec_id", id));
    }
    let (out, err) =
        if args.tty { (response.body, Vec::new()) } else { demultiplex_output(&response.body) };
    let exec_inspection =
        host.docker_get(&engine, &format!("/exec/{id}/json"))?.unwrap_or_default();
    let rc = exec_inspection["ExitCode"].as_i64().unwrap_or(0);
    let output_value = |bytes: Vec<u8>| {
        let text = String::from_utf8_lossy(&bytes).into_owned();
        Value::from(if args.strip_empty_ends {
            text.trim_end_matches(['\r', '\n']).to_string()
        } else {
            text
        })
    };
    if rc != 0 {
        return Err(Failure::new(NON_ZERO_EXIT)
            .caused_by(FailureCause::NonZeroExit)
            .with("stdout", output_value(out))
            .with("stderr", output_value(err))
            .with("rc", rc)
            .into());
    }
    Ok(Outcome::new()
        .with("stdout", output_value(out))
        .with("stderr", output_value(err))
        .with("rc", rc))
}
