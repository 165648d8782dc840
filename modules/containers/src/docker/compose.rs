//! The `docker_compose_v2` module: manages Compose projects with the Docker CLI.

mod cli;
mod events;
mod project;

use cli::Compose;
use contract::{arguments, module};
use host::Host;
use project::Project;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Stopped = "stopped", Restarted = "restarted", Absent = "absent" } }
choices! { pub enum Pull { Always = "always", Missing = "missing", Never = "never", Policy = "policy" } }
choices! { pub enum Build { Always = "always", Never = "never", Policy = "policy" } }
choices! { pub enum Recreate { Always = "always", Never = "never", Auto = "auto" } }
choices! { pub enum Images { All = "all", Local = "local" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["project_name", "profiles", "services", "cli_context"];
        /// The directory that contains the Compose files.
        project_src: Option<PathBuf>,
        /// The Compose file as a dictionary, instead of `project_src`. Requires `project_name`.
        definition: Option<Map>,
        /// The project's name. Defaults to the name in the Compose file, then to the directory
        /// name.
        project_name: Option<String>,
        /// The Compose files to merge, relative to `project_src`.
        files: Vec<PathBuf> = Vec::new(),
        /// The files to read variables from instead of `.env`, relative to `project_src`.
        env_files: Vec<PathBuf> = Vec::new(),
        /// The profiles to enable.
        profiles: Vec<String> = Vec::new(),
        /// If true and `files` is not set, require a Compose file with one of the usual names.
        check_files_existing: bool = true,
        /// Runs `docker compose up` (`present`), `stop`, `restart` or `down` (`absent`). `stopped`
        /// also creates missing containers.
        state: State = State::Present,
        /// The services to act on. Defaults to all.
        services: Vec<String> = Vec::new(),
        /// Also start or restart the services that these depend on.
        dependencies: bool = true,
        /// When to pull images. `policy` follows the Compose file.
        pull: Pull = Pull::Policy,
        /// When to build images. `policy` follows the Compose file.
        build: Build = Build::Policy,
        /// If false, `build: always` reports a change even if no container is recreated.
        ignore_build_events: bool = true,
        /// When to recreate containers. `auto` does so if their configuration or image has changed.
        recreate: Recreate = Recreate::Auto,
        /// Give recreated containers new anonymous volumes. The data in the old ones is not kept.
        renew_anon_volumes: bool = false,
        /// Remove the containers of services that the Compose files no longer define.
        remove_orphans: bool = false,
        /// With `state: absent`, also remove the volumes. This is dangerous: their data is lost.
        remove_volumes: bool = false,
        /// With `state: absent`, also remove all images, or only those without a custom tag.
        remove_images: Option<Images>,
        /// The number of containers for each service.
        scale: Map = Map::default(),
        /// Seconds to wait for a container to stop before it is killed.
        timeout: Option<u64>,
        /// Wait until the services are running and healthy.
        wait: bool = false,
        /// The maximum number of seconds for `wait`.
        wait_timeout: Option<u64>,
        /// Recreate volumes whose configuration has changed. This is dangerous: their data is lost.
        assume_yes: bool = false,
        /// Path of the Docker CLI, if it is not on the search path.
        docker_cli: Option<PathBuf>,
        /// Docker CLI context that selects the daemon, instead of `docker_host`.
        cli_context: Option<String>,
        /// The URL of the Docker Engine. Defaults to that of the Docker CLI.
        docker_host ["docker_url"]: Option<String>,
        /// The API version. `auto` uses the Docker Engine's own version.
        api_version ["docker_api_version"]: String = "auto".to_string(),
        /// If true, use TLS without verifying the Docker Engine's certificate (insecure).
        tls: bool = false,
        /// If true, use TLS and verify the Docker Engine's certificate.
        validate_certs ["tls_verify"]: bool = false,
        /// Ignored. The Docker CLI expects the host name in `docker_host`.
        tls_hostname: Option<String> => Ignored,
        /// A file with the CA certificates to trust.
        ca_path ["ca_cert", "tls_ca_cert", "cacert_path"]: Option<PathBuf>,
        /// The client certificate.
        client_cert ["tls_client_cert", "cert_path"]: Option<PathBuf>,
        /// The private key for the client certificate.
        client_key ["tls_client_key", "key_path"]: Option<PathBuf>,
    }
}

module! {
    name: "docker_compose_v2", collection: "community.docker", aliases: [], effects: World,
    traits: [controls_workloads],
    resources: |task| {
        task.resources(Kind::ComposeProject, "{project_name}")
            .or(task.resources(Kind::ComposeProject, "{project_src}"))
    },
    doc: "Starts, stops and removes Compose projects. Needs the Docker CLI with Compose 2.18 or \
          later. A plan lists the containers, networks and volumes that change, using the Compose \
          files as earlier tasks leave them. Changes that depend on pulling or building a newer \
          image are known only after apply.",
    examples: [
        r#"{"project_src": "/srv/shop", "remove_orphans": true, "wait": true}"#,
        r#"{"project_src": "/srv/shop", "state": "absent"}"#,
    ],
}

/// The kind of a project in the ledger and in the overlay.
const PROJECT_KIND: &str = "compose project";

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.docker_host.is_some() && args.cli_context.is_some() {
        return Err(ModuleError::failed(
            "parameters are mutually exclusive: docker_host|cli_context",
        ));
    }
    if args.docker_cli.is_none() && !host.has_program("docker") {
        return Err(host.missing_program_error("docker", "install the Docker CLI"));
    }
    let project = Project::open(args, host)?;
    // The ledger holds the project as a whole, since a run lists only the parts that it changes.
    let name = project.name.clone().unwrap_or_else(|| project.directory.display().to_string());
    host.declare_resource(PROJECT_KIND, name, args.state == State::Absent);
    host.untracked(|host| {
        if host.is_live() { apply(args, &project, host) } else { plan(args, project, host) }
    })
}

/// Runs Compose, and records the changes that it reports. Containers and images are not listed if
/// nothing uses the task's return values (`Host::is_result_unused`).
fn apply(args: &Args, project: &Project, host: &mut Host) -> Result<Outcome, ModuleError> {
    let compose = Compose::new(args, project);
    let running = running_containers(args, &compose, host)?;
    let (mut stdout, mut stderr, mut code) = (String::new(), String::new(), 0);
    for subcommand in cli::subcommands(args, false) {
        let output = host.run_mutating(&compose.command(subcommand))?.unwrap_or_default();
        stdout.push_str(&output.stdout_text());
        stderr.push_str(&output.stderr_text());
        code = output.code;
        if !output.success() {
            break;
        }
    }
    let events = events::parse(&stderr, running.as_deref());
    let mut changes = events::changes(&events, false);
    changes.extend(build_change(args));
    // If the apply is limited to a reviewed plan, a dry run has already checked these changes.
    changes.into_iter().for_each(|change| host.record_reported_change("docker_compose_v2", change));
    let mut outcome = Outcome::new()
        .with("actions", events::actions(&events))
        .with("stdout", stdout)
        .with("stderr", stderr.as_str());
    if code != 0 {
        let failure = Failure::new(format!("docker compose failed: {}", last_line(&stderr)));
        return Err(Failure { returns: outcome.returns, ..failure }.with("rc", code).into());
    }
    if !host.is_result_unused() {
        outcome = compose.with_containers_and_images(outcome, host)?;
    }
    Ok(outcome)
}

/// Predicts the changes with Compose's dry run. Containers and images are not listed if nothing
/// uses the task's return values (`Host::is_result_unused`).
fn plan(args: &Args, mut project: Project, host: &mut Host) -> Result<Outcome, ModuleError> {
    let model = project.resolve_model(args, host)?;
    let name = model["name"].as_str().unwrap_or_default();
    // The dry run sees the containers as they are now.
    if host.planned_state(PROJECT_KIND, name).is_some() {
        return Err(unknown_result_error(
            name,
            "an earlier task changes this Compose project",
            host,
        ));
    }
    let compose = Compose::new(args, &project);
    let running = running_containers(args, &compose, host)?;
    let mut log = String::new();
    for subcommand in cli::subcommands(args, true) {
        match host.query(&compose.dry_run_command(subcommand)) {
            Ok(output) if output.success() => log.push_str(&output.stderr_text()),
            // Dry runs fail for some projects that Compose can start.
            Ok(output) => {
                let why = format!("Compose's dry run fails: {}", last_line(&output.stderr_text()));
                return Err(unknown_result_error(name, &why, host));
            }
            Err(_) => {
                return Err(unknown_result_error(name, "Compose's dry run does not finish", host));
            }
        }
    }
    let events = events::parse(&log, running.as_deref());
    let mut changes = events::changes(&events, true);
    for change in &mut changes {
        compose.add_change_details(change, &model, host)?;
    }
    changes.extend(build_change(args));
    let has_changes = !changes.is_empty();
    changes.into_iter().for_each(|change| host.record_change(change));
    if may_get_new_images(args, &model, host) {
        return Err(unknown_result_error(name, "a new image may replace containers", host));
    }
    let outcome = Outcome::new().with("actions", events::actions(&events));
    if !has_changes {
        return if host.is_result_unused() {
            Ok(outcome)
        } else {
            compose.with_containers_and_images(outcome, host)
        };
    }
    mark_as_changed(name, host);
    Ok(["containers", "images", "stdout", "stderr"]
        .into_iter()
        .fold(outcome, Outcome::with_unknown))
}

/// Returns the names of the running containers if the task stops containers. Compose reports
/// stopping a container even if it was not running.
fn running_containers(
    args: &Args,
    compose: &Compose<'_>,
    host: &mut Host,
) -> Result<Option<Vec<String>>, ModuleError> {
    if args.state != State::Stopped {
        return Ok(None);
    }
    let containers = compose.containers(host)?;
    let running = containers.iter().filter(|container| {
        matches!(container["State"].as_str(), Some("running" | "paused" | "restarting"))
    });
    Ok(Some(
        running.filter_map(|container| container["Name"].as_str()).map(str::to_owned).collect(),
    ))
}

/// Returns the change for a forced build, if the task reports builds.
fn build_change(args: &Args) -> Option<Change> {
    let builds =
        args.build == Build::Always && matches!(args.state, State::Present | State::Stopped);
    (builds && !args.ignore_build_events)
        .then(|| Change::new(Action::Run, Kind::Command, "docker compose build"))
}

/// Returns true if the apply may pull or build an image that differs from the one on the host.
fn may_get_new_images(args: &Args, model: &Json, host: &mut Host) -> bool {
    let may_recreate =
        matches!(args.state, State::Present | State::Stopped) && args.recreate != Recreate::Never;
    // A newer image in the registry is not drift.
    if !may_recreate || host.is_drift_check() {
        return false;
    }
    let mut services = model["services"].as_object().into_iter().flat_map(|all| all.values());
    let policy_pulls = |service: &Json| {
        service["pull_policy"]
            .as_str()
            .is_some_and(|policy| !matches!(policy, "never" | "missing" | "if_not_present"))
    };
    args.pull == Pull::Always
        || args.build == Build::Always
        || args.pull == Pull::Policy && services.any(policy_pulls)
        || !host.planned_resources("image").is_empty()
}

/// Records in the overlay that the project changes, so that later tasks of the plan expect that its
/// containers, and files that they create, may exist.
fn mark_as_changed(project: &str, host: &mut Host) {
    host.set_planned_state(PROJECT_KIND, project, Value::Bool(true));
    host.overlay().add_step_with_objects(format!("the Compose project {project}"));
}

/// Marks the project as changed, and returns the error for a result that is known only after apply.
fn unknown_result_error(project: &str, why: &str, host: &mut Host) -> ModuleError {
    mark_as_changed(project, host);
    ModuleError::Unknown(why.to_owned())
}

fn last_line(text: &str) -> &str {
    text.trim_end().lines().last().unwrap_or_default().trim()
}

#[cfg(test)]
mod tests;
