//! The `docker_stack` module: deploys swarm stacks with the Docker CLI.

use super::difference::Stack;
use crate::arguments;
use crate::docker::{json_at, with_secret_fields};
use contract::module;
use host::clients::docker::dry_run::InterceptedRequest;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use host::files::edit::temporary::write;
use host::processes::environment::PrivateDirectory;
use host::{Command, Host, Output};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::{Value as Json, json};
use std::path::{Path, PathBuf};
use std::time::Duration;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Resolve { Always = "always", Changed = "changed", Never = "never" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "cli_context"];
        /// Name of the stack.
        name: String,
        /// Whether the stack should exist.
        state: State = State::Present,
        /// Compose definitions: paths of files on the host, or inline dictionaries.
        compose: Vec<Value> = Vec::new(),
        /// Remove services that the Compose files no longer define.
        prune: bool = false,
        /// Finish the task without waiting for the services to converge.
        detach: bool = true,
        /// When to query the registry for image digests.
        resolve_image: Option<Resolve>,
        /// Send the registry credentials to the nodes.
        with_registry_auth: bool = false,
        /// Number of times to check that the stack has been removed.
        absent_retries: u64 = 0,
        /// Seconds between those checks.
        absent_retries_interval: u64 = 1,
        /// Path of the Docker CLI, if it is not on the search path.
        docker_cli: Option<PathBuf>,
        /// Docker CLI context that selects the daemon, instead of `docker_host`.
        cli_context: Option<String>,
    } with docker connection
}

module! {
    name: "docker_stack", collection: "community.docker", aliases: [], effects: World,
    traits: [controls_workloads],
    resources: |task| task.resources(Kind::Stack, "{name}"),
    doc: "Deploys swarm stacks with the Docker CLI. Changes are detected in a dry run, in which \
          the CLI talks to a stand-in for the daemon. If there are none, nothing is deployed.",
    examples: [r#"{"name": "app", "compose": ["/srv/app/stack.yaml"], "prune": true}"#, r#"{"name": "app", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let program = args
        .docker_cli
        .as_ref()
        .map_or_else(|| "docker".to_string(), |path| path.display().to_string());
    if args.docker_cli.is_none() && !host.has_program("docker") {
        return Err(host.missing_program_error("docker", "install the Docker CLI"));
    }
    let mut engine = match &args.cli_context {
        Some(_) if args.docker_host.is_some() => {
            return Err(ModuleError::failed(
                "parameters are mutually exclusive: docker_host|cli_context",
            ));
        }
        Some(context) => engine_for_context(context, &program, args.engine(host)?, host)?,
        None => args.engine(host)?,
    };
    engine.timeout = engine.timeout.max(Duration::from_secs(30));
    if args.state == State::Absent {
        return remove(args, &program, &engine, host);
    }
    if args.compose.is_empty() {
        return Err(ModuleError::failed(
            "compose parameter must be a list containing at least one element",
        ));
    }
    let private_dir = PrivateDirectory::new()?;
    let files = compose_files(args, private_dir.path())?;
    let before = inspect_stack(&args.name, &engine, host)?;
    let requests = dry_run_deploy(args, &program, &files, &engine, host)?;
    let action = if before.services.is_empty() { Action::Create } else { Action::Update };
    let change =
        before.diff_requests(&requests, Change::new(action, Kind::Stack, args.name.as_str()));
    if change.fields.is_empty() {
        return Ok(Outcome::new().with("stack_spec_diff", Value::map::<&str>([])).with("rc", 0));
    }
    let mut output = Output::default();
    host.perform_change(change, Value::Bool(true), |host| {
        let command_output = host.run_mutating(&deploy_command(
            args,
            &program,
            &daemon_flags(args, &engine),
            args.detach,
            &files,
        ))?;
        output = command_output.unwrap_or_default().require_success("docker stack up failed")?;
        Ok(())
    })?;
    if host.planned_state("stack", &args.name).is_some() {
        return Ok(Outcome::new().with_unknown("stack_spec_diff"));
    }
    let (before, after) = (before.specs(), inspect_stack(&args.name, &engine, host)?.specs());
    let differing = after
        .iter()
        .filter(|service| !before.contains(service))
        .map(|(name, spec)| (name, with_secret_fields(spec, &["Env"])));
    Ok(Outcome::new()
        .with("stack_spec_diff", Value::map(differing))
        .with("stdout", output.stdout_text())
        .with("stderr", output.stderr_text())
        .with("rc", 0))
}

/// Returns the paths of the Compose files, in order. Inline definitions are written to `directory`,
/// which only this user can read.
fn compose_files(args: &Args, directory: &Path) -> Result<Vec<PathBuf>, ModuleError> {
    let file = |(index, entry): (usize, &Value)| {
        if entry.as_map().is_none() {
            return Ok(PathBuf::from(entry.to_string()));
        }
        let file = directory.join(format!("{index}.yaml"));
        // JSON is valid YAML.
        write(&file, entry.to_json_text().as_bytes())?;
        Ok(file)
    };
    args.compose.iter().enumerate().map(file).collect()
}

/// Returns `default_engine` with the daemon address and TLS settings of a Docker CLI context.
fn engine_for_context(
    context: &str,
    program: &str,
    default_engine: Engine,
    host: &mut Host,
) -> Result<Engine, ModuleError> {
    let output = host.query(&Command::new([program, "context", "inspect", context]))?;
    if !output.success() {
        return Err(host.defer_failure(Failure::new(output.stderr_text().trim())));
    }
    let inspection: Json = serde_json::from_str(&output.stdout_text()).unwrap_or_default();
    let (context, docker) = (&inspection[0], &inspection[0]["Endpoints"]["docker"]);
    let directory = json_at(context, "Storage.TLSPath")
        .as_str()
        .map(|directory| Path::new(directory).join("docker"));
    let names: Vec<&str> = json_at(context, "TLSMaterial.docker")
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Json::as_str)
        .collect();
    let file = |name: &str| {
        directory.as_ref().filter(|_| names.contains(&name)).map(|directory| directory.join(name))
    };
    let skip_tls_verify = docker["SkipTLSVerify"] == true;
    Ok(Engine {
        address: docker["Host"].as_str().map_or(default_engine.address, str::to_string),
        tls: skip_tls_verify || !names.is_empty(),
        validate_certs: !skip_tls_verify && !names.is_empty(),
        ca_path: file("ca.pem"),
        client_certificate: file("cert.pem").map(|certificate| (certificate, file("key.pem"))),
        ..default_engine
    })
}

/// Returns the Docker CLI flags that select the daemon: `--context`, or `--host` with its TLS
/// flags.
fn daemon_flags(args: &Args, engine: &Engine) -> Vec<String> {
    if let Some(context) = &args.cli_context {
        return vec!["--context".into(), context.clone()];
    }
    let (certificate, key) = engine.client_certificate.clone().unzip();
    let files = [
        ("--tlscacert", engine.ca_path.clone()),
        ("--tlscert", certificate),
        ("--tlskey", key.flatten()),
    ];
    let tls_flag =
        if engine.validate_certs { Some("--tlsverify") } else { engine.tls.then_some("--tls") };
    let flags = ["--host", &engine.address].into_iter().chain(tls_flag).map(str::to_string);
    flags
        .chain(files.into_iter().flat_map(|(flag, file)| {
            file.into_iter().flat_map(|file| [flag.into(), file.display().to_string()])
        }))
        .collect()
}

/// Builds the `docker stack deploy` command; `daemon_args` holds the flags that select the daemon.
fn deploy_command(
    args: &Args,
    program: &str,
    daemon_args: &[String],
    detach: bool,
    files: &[PathBuf],
) -> Command {
    let mut argv = vec![program.to_string()];
    argv.extend_from_slice(daemon_args);
    argv.extend(["stack", "deploy"].map(String::from));
    argv.extend((!detach).then(|| "--detach=false".to_string()));
    argv.extend(args.prune.then(|| "--prune".to_string()));
    argv.extend(args.with_registry_auth.then(|| "--with-registry-auth".to_string()));
    argv.extend(
        args.resolve_image
            .iter()
            .flat_map(|resolve| ["--resolve-image".to_string(), resolve.word().to_string()]),
    );
    argv.extend(
        files.iter().flat_map(|file| ["--compose-file".to_string(), file.display().to_string()]),
    );
    argv.push(args.name.clone());
    Command { timeout: Some(Duration::from_secs(600)), ..Command::new(argv) }
}

/// Dry-runs `docker stack deploy` through a proxy for the daemon, and returns the modifying API
/// requests that the proxy intercepted.
fn dry_run_deploy(
    args: &Args,
    program: &str,
    files: &[PathBuf],
    engine: &Engine,
    host: &mut Host,
) -> Result<Vec<InterceptedRequest>, ModuleError> {
    let stage = host.files().stage(files)?;
    let staged_files: Vec<PathBuf> = files.iter().map(|file| stage.readable_path(file)).collect();
    let (output, requests) = host.dry_run_docker_cli(engine, |address| {
        deploy_command(args, program, &["--host".into(), address.into()], true, &staged_files)
    })?;
    if !output.success() {
        let failure = Failure::new(format!(
            "docker stack up failed: {}",
            stage.restore_real_paths(output.stderr_text().trim())
        ));
        return Err(host
            .defer_failure(failure.with("rc", output.code).with("stderr", output.stderr_text())));
    }
    let unmask_request = |request: InterceptedRequest| InterceptedRequest {
        body: serde_json::from_str(&stage.restore_real_paths(&request.body.to_string()))
            .unwrap_or(Json::Null),
        ..request
    };
    Ok(requests.into_iter().map(unmask_request).collect())
}

/// Returns the stack's services, secrets and configs, and all networks; nothing if this plan
/// creates the swarm.
fn inspect_stack(stack: &str, engine: &Engine, host: &mut Host) -> Result<Stack, ModuleError> {
    if host.planned_state("swarm", "swarm").is_some_and(|state| state.as_str() == Some("active")) {
        return Ok(Stack::default());
    }
    let filter =
        url_encode(&json!({"label": [format!("com.docker.stack.namespace={stack}")]}).to_string());
    let mut list = |path: String| {
        let response = host.docker_read(engine, &DockerRequest::new("GET", path))?;
        if response.status == 503 {
            let hint = "stacks can only be deployed on a swarm manager: see `docker_swarm`";
            return Err(host.defer_failure(Failure::new(response.message()).hint(hint)));
        }
        Ok(response
            .require_success("cannot list the stack")?
            .json()
            .as_array()
            .cloned()
            .unwrap_or_default())
    };
    Ok(Stack {
        services: list(format!("/services?filters={filter}"))?,
        networks: list("/networks".to_string())?,
        secrets: list(format!("/secrets?filters={filter}"))?,
        configs: list(format!("/configs?filters={filter}"))?,
    })
}

fn remove(
    args: &Args,
    program: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    let exists = match host.planned_state("stack", &args.name) {
        Some(planned_state) => planned_state.truthy(),
        None => !inspect_stack(&args.name, engine, host)?.is_empty(&args.name),
    };
    if !exists {
        return Ok(Outcome::new());
    }
    let change = Change::new(Action::Delete, Kind::Stack, args.name.as_str()).field(
        "state",
        "present",
        Value::Null,
    );
    let daemon_args = daemon_flags(args, engine);
    let command = Command::new(
        [program]
            .into_iter()
            .chain(daemon_args.iter().map(String::as_str))
            .chain(["stack", "rm", &args.name]),
    );
    host.perform_change(change, Value::Bool(false), |host| {
        let mut command_output = host.run_mutating(&command)?.unwrap_or_default();
        for _ in 0..args.absent_retries {
            if inspect_stack(&args.name, engine, host)?.is_empty(&args.name) {
                return Ok(());
            }
            host.sleep(Duration::from_secs(args.absent_retries_interval))?;
            // The command fails while an object is already being removed, or is still used by one
            // that is.
            command_output = host.run_mutating(&command)?.unwrap_or_default();
        }
        if args.absent_retries > 0 && inspect_stack(&args.name, engine, host)?.is_empty(&args.name)
        {
            return Ok(());
        }
        command_output.require_success("'docker stack down' command failed")?;
        match args.absent_retries {
            0 => Ok(()),
            tries => Err(Failure::new(format!(
                "the stack {} still exists after {tries} retries",
                args.name
            ))
            .into()),
        }
    })?;
    Ok(Outcome::new())
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server};
    use protocol::arguments::Arguments;

    fn args(json: Json) -> Args {
        Args::parse("docker_stack", Value::from_json(&json).as_map().unwrap()).unwrap()
    }

    #[test]
    fn cli_receives_the_task_options() {
        let harness = ModuleHarness::new();
        let line = |json: Json| {
            let args = args(json);
            let daemon_args = daemon_flags(&args, &args.engine(&harness.host).unwrap());
            deploy_command(&args, "docker", &daemon_args, args.detach, &["/a".into(), "/b".into()])
                .argv
                .join(" ")
        };
        let far = "tcp://10.0.0.1:2376";
        assert_eq!(
            line(json!({"name": "app", "docker_host": far, "tls": true})),
            "docker --host tcp://10.0.0.1:2376 --tls stack deploy --compose-file /a --compose-file /b app"
        );
        assert_eq!(
            line(
                json!({"name": "app", "docker_host": far, "tls": true, "validate_certs": true, "ca_path": "/ca", "client_cert": "/cert",
                "client_key": "/key", "detach": false, "prune": true, "with_registry_auth": true, "resolve_image": "changed"})
            ),
            "docker --host tcp://10.0.0.1:2376 --tlsverify --tlscacert /ca --tlscert /cert --tlskey /key stack deploy --detach=false --prune \
             --with-registry-auth --resolve-image changed --compose-file /a --compose-file /b app"
        );
        assert_eq!(
            line(json!({"name": "app", "cli_context": "far"})),
            "docker --context far stack deploy --compose-file /a --compose-file /b app"
        );
    }

    #[test]
    fn stack_removal_is_awaited() {
        let filter = "?filters=%7B%22label%22%3A%5B%22com.docker.stack.namespace%3Dapp%22%5D%7D";
        let (services, secrets, configs) = (
            format!("/services{filter}"),
            format!("/secrets{filter}"),
            format!("/configs{filter}"),
        );
        let existing = r#"[{"ID": "1", "Spec": {"Name": "app_web"}}]"#;
        let server = Server::start(&[
            (&services, "200 OK", existing),
            (&secrets, "200 OK", "[]"),
            (&configs, "200 OK", "[]"),
            ("/networks", "200 OK", "[]"),
        ]);
        let mut harness = ModuleHarness::new();
        // A fake CLI that has a context for the mock server and removes nothing.
        let context = json!([{"Endpoints": {"docker": {"Host": server.url}}}]);
        harness.install_program("docker", format!("#!/bin/sh\ncase $1 in context) echo '{context}';; *) echo \"$@\" >>\"$0.said\";; esac"));
        let began = std::time::Instant::now();
        let output = harness.expect_failure(
            &MODULE,
            json!({"name": "app", "state": "absent", "docker_cli": "/scratch/docker", "cli_context": "far", "absent_retries": 3,
                "absent_retries_interval": 0}),
        );
        assert_eq!(output, "the stack app still exists after 3 retries");
        assert!(
            began.elapsed() < Duration::from_secs(3),
            "three pauses of a second are not asked for"
        );
        assert_eq!(harness.read("docker.said").unwrap(), "--context far stack rm app\n".repeat(4));
        let checks =
            server.requests().iter().filter(|request| request.contains("/services?")).count();
        assert_eq!(checks, 5, "one check at the start and one after each removal");
        let both = json!({"name": "app", "state": "absent", "docker_cli": "/scratch/docker", "cli_context": "far", "docker_host": server.url});
        assert!(harness.expect_failure(&MODULE, both).contains("mutually exclusive"));
    }
}
