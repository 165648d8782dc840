//! Builds `docker compose` command lines, and queries a project's containers and images.

use super::project::Project;
use super::{Args, Build, Pull, Recreate, State, last_line};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::Value as Json;
use std::collections::BTreeMap;
use std::time::Duration;

/// Some versions of Compose wait for the containers that a dry run only pretends to start.
const DRY_RUN_TIMEOUT: Duration = Duration::from_secs(60);

/// The Compose CLI for one project.
pub(super) struct Compose<'a> {
    args: &'a Args,
    project: &'a Project,
}

impl<'a> Compose<'a> {
    pub(super) fn new(args: &'a Args, project: &'a Project) -> Compose<'a> {
        Compose { args, project }
    }

    /// Returns the Docker CLI command, with `subcommand` after the options that select the daemon.
    fn docker_command(&self, subcommand: impl IntoIterator<Item = String>) -> Command {
        let args = self.args;
        let program = args.docker_cli.as_ref().map(|path| path.display().to_string());
        let mut argv = vec![program.unwrap_or_else(|| "docker".to_owned())];
        argv.extend(args.cli_context.iter().map(|context| format!("--context={context}")));
        argv.extend(args.docker_host.iter().map(|url| format!("--host={url}")));
        let tls =
            if args.validate_certs { Some("--tlsverify") } else { args.tls.then_some("--tls") };
        argv.extend(tls.map(str::to_owned));
        for (flag, file) in [
            ("--tlscacert", &args.ca_path),
            ("--tlscert", &args.client_cert),
            ("--tlskey", &args.client_key),
        ] {
            argv.extend(file.iter().map(|file| format!("{flag}={}", file.display())));
        }
        argv.extend(subcommand);
        let mut environment = vec![("COMPOSE_PROGRESS".to_owned(), "plain".to_owned())];
        if args.api_version != "auto" {
            environment.push(("DOCKER_API_VERSION".to_owned(), args.api_version.clone()));
        }
        Command { cwd: Some(self.project.directory.clone()), environment, ..Command::new(argv) }
    }

    /// Returns the Compose command, with `subcommand` after the options that select the project.
    pub(super) fn command(&self, subcommand: Vec<String>) -> Command {
        let Project { directory, name, files, env_files, .. } = self.project;
        let mut argv = vec!["compose".to_owned(), "--ansi=never".to_owned()];
        argv.push(format!("--project-directory={}", directory.display()));
        argv.extend(name.iter().map(|name| format!("--project-name={name}")));
        argv.extend(files.iter().map(|file| format!("--file={}", file.display())));
        argv.extend(env_files.iter().map(|file| format!("--env-file={}", file.display())));
        argv.extend(self.args.profiles.iter().map(|profile| format!("--profile={profile}")));
        self.docker_command(argv.into_iter().chain(subcommand))
    }

    /// Like `command`, for a run that changes nothing.
    pub(super) fn dry_run_command(&self, mut subcommand: Vec<String>) -> Command {
        subcommand.insert(0, "--dry-run".to_owned());
        Command { timeout: Some(DRY_RUN_TIMEOUT), ..self.command(subcommand) }
    }

    /// Returns the entries of `docker compose ps` or `images`. Depending on its version, Compose
    /// prints an array, a dictionary by container name, or one entry per line.
    fn list(&self, subcommand: &[&str], host: &mut Host) -> Result<Vec<Json>, ModuleError> {
        let subcommand =
            subcommand.iter().chain(&["--format", "json"]).map(ToString::to_string).collect();
        let output = host.query(&self.command(subcommand))?;
        if !output.success() {
            let message = format!("docker compose failed: {}", last_line(&output.stderr_text()));
            return Err(host.defer_failure(Failure::new(message)));
        }
        let mut entries = Vec::new();
        for document in serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Json>() {
            let unreadable = |error: serde_json::Error| {
                ModuleError::failed(format!("cannot read Compose's output: {error}"))
            };
            match document.map_err(unreadable)? {
                Json::Array(items) => entries.extend(items),
                Json::Object(by_name) if !by_name.contains_key("ID") => {
                    entries.extend(by_name.into_iter().map(|(_, entry)| entry))
                }
                Json::Null => {}
                entry => entries.push(entry),
            }
        }
        Ok(entries)
    }

    /// Returns the project's containers, including stopped ones.
    pub(super) fn containers(&self, host: &mut Host) -> Result<Vec<Json>, ModuleError> {
        self.list(&["ps", "--all"], host)
    }

    /// Adds the return values `containers` and `images`.
    pub(super) fn with_containers_and_images(
        &self,
        outcome: Outcome,
        host: &mut Host,
    ) -> Result<Outcome, ModuleError> {
        let containers = self.containers(host)?.into_iter().map(with_split_lists).collect();
        let outcome = outcome.with("containers", Value::from_json(&Json::Array(containers)));
        // Listing fails if the image of some container has been removed.
        Ok(match self.list(&["images"], host) {
            Ok(images) => outcome.with("images", Value::from_json(&Json::Array(images))),
            Err(_) => outcome
                .with("images", Value::list([]))
                .warn("cannot list the project's images".to_owned()),
        })
    }

    /// Adds fields to a container's change that show how its image and environment differ from its
    /// service in `model`. Environment values are secret, because they may come from a file on the
    /// host.
    pub(super) fn add_change_details(
        &self,
        change: &mut Change,
        model: &Json,
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        let is_recreated =
            change.fields.iter().any(|field| field.after.as_str() == Some("recreated"));
        if change.kind.get() != Kind::Container || change.action != Action::Create && !is_recreated
        {
            return Ok(());
        }
        let Some(service) = service_of(&change.name, model) else { return Ok(()) };
        let mut current = Json::Null;
        if is_recreated {
            let subcommand = ["container", "inspect", "--format={{json .Config}}", &change.name];
            let output = host.query(&self.docker_command(subcommand.map(String::from)))?;
            // The details are optional: without them, the change is still listed.
            let Ok(config) = serde_json::from_slice(&output.stdout) else { return Ok(()) };
            current = config;
        }
        let mut described = change.clone();
        if service["image"].is_string() && service["image"] != current["Image"] {
            let (before, after) =
                (Value::from_json(&current["Image"]), Value::from_json(&service["image"]));
            described = described.field("image", before, after);
        }
        let entries = current["Env"].as_array().into_iter().flatten().filter_map(Json::as_str);
        let variables: BTreeMap<&str, &str> =
            entries.filter_map(|entry| entry.split_once('=')).collect();
        for (name, value) in
            service["environment"].as_object().filter(|_| is_recreated).into_iter().flatten()
        {
            let before = variables.get(name.as_str()).copied();
            // The model escapes dollar signs.
            let Some(after) = value.as_str().map(|value| value.replace("$$", "$")) else {
                continue;
            };
            if before != Some(after.as_str()) {
                let before = before.map_or(Value::Null, |text| Value::str(text).into_secret());
                described = described.field(
                    &format!("env.{name}"),
                    before,
                    Value::from(after).into_secret(),
                );
            }
        }
        *change = described;
        Ok(())
    }
}

/// Returns the service in `model` that a container belongs to, judging by the container's name.
fn service_of<'m>(container: &str, model: &'m Json) -> Option<&'m Json> {
    let project = model["name"].as_str()?;
    let unnumbered = container.rsplit_once('-').map(|(rest, _)| rest);
    let mut services = model["services"].as_object()?.iter();
    let found = services.find(|(name, service)| {
        service["container_name"] == container
            || unnumbered == Some(format!("{project}-{name}").as_str())
    });
    found.map(|(_, service)| service)
}

/// Splits the comma-separated fields of a container into the types that Ansible returns.
fn with_split_lists(mut container: Json) -> Json {
    let items = |name: &str| -> Vec<String> {
        let text = container[name].as_str().unwrap_or_default();
        text.split(',').filter(|item| !item.is_empty()).map(str::to_owned).collect()
    };
    let (labels, names, networks) = (items("Labels"), items("Names"), items("Networks"));
    let labels = labels.iter().map(|label| label.split_once('=').unwrap_or((label.as_str(), "")));
    if let Some(fields) = container.as_object_mut() {
        fields.insert("Labels".into(), labels.collect());
        fields.insert("Names".into(), names.into());
        fields.insert("Networks".into(), networks.into());
    }
    container
}

/// Returns the Compose subcommands that implement a task, each with its options. A dry run neither
/// waits, nor pulls or builds images that exist.
pub(super) fn subcommands(args: &Args, is_dry_run: bool) -> Vec<Vec<String>> {
    let subcommand =
        |name: &str, flags: &[(bool, &str)], mut options: Vec<String>| -> Vec<String> {
            let flags = flags.iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| *flag);
            options.extend(args.timeout.map(|seconds| format!("--timeout={seconds}")));
            let words = std::iter::once(name).chain(flags).map(str::to_owned);
            words.chain(options).chain(args.services.iter().cloned()).collect()
        };
    let up = |should_start: bool| {
        let should_wait = should_start && args.wait && !is_dry_run;
        let flags = [
            (should_start, "--detach"),
            (!should_start, "--no-start"),
            (true, "--quiet-pull"),
            (args.remove_orphans, "--remove-orphans"),
            (args.recreate == Recreate::Always, "--force-recreate"),
            (args.recreate == Recreate::Never, "--no-recreate"),
            (args.renew_anon_volumes, "--renew-anon-volumes"),
            (!args.dependencies, "--no-deps"),
            (args.build == Build::Always && !is_dry_run, "--build"),
            (args.build == Build::Never, "--no-build"),
            (args.assume_yes, "--yes"),
            (should_wait, "--wait"),
        ];
        let pull = match args.pull {
            Pull::Always if is_dry_run => Some(Pull::Missing),
            Pull::Policy => None,
            other => Some(other),
        };
        let mut options: Vec<String> =
            pull.iter().map(|pull| format!("--pull={}", pull.word())).collect();
        options
            .extend(args.scale.iter().map(|(service, count)| format!("--scale={service}={count}")));
        options.extend(
            args.wait_timeout
                .filter(|_| should_wait)
                .map(|seconds| format!("--wait-timeout={seconds}")),
        );
        subcommand("up", &flags, options)
    };
    match args.state {
        State::Present => vec![up(true)],
        State::Stopped => vec![up(false), subcommand("stop", &[], Vec::new())],
        State::Restarted => {
            vec![subcommand("restart", &[(!args.dependencies, "--no-deps")], Vec::new())]
        }
        State::Absent => {
            let flags =
                [(args.remove_orphans, "--remove-orphans"), (args.remove_volumes, "--volumes")];
            let images = args.remove_images.iter().map(|images| format!("--rmi={}", images.word()));
            vec![subcommand("down", &flags, images.collect())]
        }
    }
}
