//! The `podman_image` module: manages Podman images.

use crate::arguments;
use base64::Engine;
use contract::module;
use formats::digest::hex;
use host::processes::command::split_words;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use std::path::{Path, PathBuf};

const KIND: &str = Kind::PodmanImage.name();
/// The label that holds the digest of an image's Containerfile. Ansible's module writes it too.
const HASH_LABEL: &str = "containerfile.hash";

choices! { pub enum State { Present = "present", Absent = "absent", Build = "build" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Name of the image, optionally with its registry and tag.
        name: String,
        /// Tag to use if `name` has none.
        tag: String = "latest".to_string(),
        /// Whether the image should exist. `build` builds it on the host.
        state: State = State::Present,
        /// Pull the image if it is missing.
        pull: bool = true,
        /// Pull or build the image even if it already exists. With `state: absent`, force its
        /// removal.
        force: bool = false,
        /// Directory of the build context.
        path: Option<PathBuf>,
        /// Build settings, such as `file` or `container_file`, `target`, `format` and `extra_args`.
        build ["build_args", "buildargs"]: Map {
            /// Annotations to add to the image.
            annotation: Option<Map>,
            /// Use cached layers.
            cache: Option<bool>,
            /// Remove intermediate containers even if the build fails.
            force_rm: Option<bool>,
            /// Remove intermediate containers after a successful build.
            rm: Option<bool>,
            /// Image format: `oci` or `docker`.
            format: Option<String>,
            /// Directories to mount during the build, as `HOST:CONTAINER`.
            volume: Option<Vec<String>>,
            /// Build stage to stop at.
            target: Option<String>,
            /// Path of the Containerfile.
            file: Option<std::path::PathBuf>,
            /// Content of the Containerfile, instead of `file`.
            container_file: Option<String>,
            /// Additional options for `podman build`.
            extra_args: Option<String>,
        } = Map::default(),
        /// Push the image on every run.
        push: bool = false,
        /// Push settings, such as `dest`, `transport` and `format`.
        push_args: Map {
            /// Destination to push to.
            dest ["destination"]: Option<String>,
            /// Transport, such as `dir`, `docker-archive` or `oci-archive`.
            transport: Option<String>,
            /// Compress the layers, with the `dir` transport.
            compress: Option<bool>,
            /// Manifest format.
            format: Option<String>,
            /// Discard the image's existing signatures.
            remove_signatures: Option<bool>,
            /// Key to sign the image with.
            sign_by: Option<String>,
            /// Ignored. The host's SSH configuration is used.
            ssh: Option<String> => Ignored,
            /// Additional options for `podman push`.
            extra_args: Option<String>,
        } = Map::default(),
        /// Additional options for `podman pull`.
        pull_extra_args: Option<String>,
        /// CPU architecture of the image.
        arch: Option<String>,
        /// User name for the registry.
        username: Option<String>,
        /// Password for the registry.
        password: Option<String>,
        /// Path of a registry credentials file.
        auth_file ["authfile"]: Option<PathBuf>,
        /// Directory with TLS certificates for the registry.
        ca_cert_dir: Option<PathBuf>,
        /// Verify the registry's TLS certificate. Disabling this is insecure.
        validate_certs ["tlsverify", "tls_verify"]: Option<bool>,
        /// Name or path of the `podman` binary.
        executable: String = "podman".to_string(),
    }
}

module! {
    name: "podman_image", collection: "containers.podman", aliases: [], effects: World,
    resources: |task| {
        task.resources(Kind::PodmanImage, "{name}")
            .renamed(|name| with_default_tag(name, task.text("tag").unwrap_or("latest")))
    },
    doc: "Pulls, builds, pushes and removes images with the `podman` CLI. An image is rebuilt if \
          its Containerfile has changed. `force` and `push` act on every run. The password never \
          appears on a command line.",
    examples: [r#"{"name": "docker.io/library/nginx", "tag": "1.27"}"#, r#"{"name": "docker.io/library/nginx", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !args.executable.contains('/') && !host.has_program(&args.executable) {
        return Err(host.missing_program_error(&args.executable, "install the package `podman`"));
    }
    let name = with_default_tag(&args.name, &args.tag);
    let exists = |name: &str, host: &mut Host| match host
        .query(&podman_command(args, ["image", "exists", name]))?
    {
        output if output.code <= 1 => Ok(output.success()),
        output => {
            output.require_success("Podman cannot check whether the image exists").map(|_| false)
        }
    };
    let is_present = match host.planned_state(KIND, &name) {
        Some(planned) => planned != Value::Null,
        None => exists(&name, host)?,
    };
    if args.state == State::Absent {
        // `name` may be an image ID, which takes no tag.
        let existing_name = if is_present {
            Some(name.clone())
        } else {
            host.is_unchanged_by_plan(KIND, &name).then_some(args.name.clone())
        };
        let existing_name = match existing_name {
            Some(name) if is_present || exists(&name, host)? => name,
            _ => {
                return Ok(Outcome::new()
                    .with("actions", Value::list([]))
                    .with("image", Map::default()));
            }
        };
        let remove = podman_command(
            args,
            ["image".to_string(), "rm".into()]
                .into_iter()
                .chain(args.force.then(|| "--force".into()))
                .chain([existing_name.clone()]),
        );
        let change = Change::new(Action::Delete, Kind::PodmanImage, name).field(
            "state",
            "present",
            Value::Null,
        );
        host.perform_change(change, Value::Null, |host| host.run_unrecorded(&[remove]))?;
        return Ok(Outcome::new()
            .with("actions", Value::list([Value::from(format!("Removed image {existing_name}"))]))
            .with("image", Map::default()));
    }
    let mut actions = Vec::new();
    let builds = args.state == State::Build || args.path.is_some() || !args.build.is_empty();
    let containerfile_digest = if builds { containerfile_digest(args, host)? } else { None };
    let containerfile_changed = is_present
        && host.is_unchanged_by_plan(KIND, &name)
        && containerfile_digest.is_some()
        && containerfile_hash_label(args, &name, host)?
            .is_some_and(|old| Some(old) != containerfile_digest);
    if !is_present || containerfile_changed || args.force {
        if !builds && !args.pull {
            return Err(Failure::new(format!(
                "the image {name} does not exist locally, and `pull` is false"
            ))
            .into());
        }
        let new_state = if builds { "built" } else { "pulled" };
        let change = match is_present {
            false => Change::new(Action::Create, Kind::PodmanImage, name.as_str()).field(
                "state",
                Value::Null,
                new_state,
            ),
            true if containerfile_changed => Change::new(
                Action::Update,
                Kind::PodmanImage,
                name.as_str(),
            )
            .field("built of", "another file", "this file"),
            true => Change::new(Action::Run, Kind::PodmanImage, name.as_str()).field(
                "state",
                "present",
                format!("{new_state} anew"),
            ),
        };
        host.perform_change(change, Value::str(new_state), |host| {
            if builds {
                build(args, &name, containerfile_digest.as_deref(), host)
            } else {
                pull(args, &name, host)
            }
        })?;
        actions
            .push(Value::from(format!("{} image {name}", if builds { "Built" } else { "Pulled" })));
    }
    if args.push {
        let (target, push_args) = (push_destination(args, &name), push_options(args)?);
        host.record_change(Change::new(Action::Run, Kind::PodmanImage, name.as_str()).field(
            "pushed",
            Value::Null,
            target.as_str(),
        ));
        with_login(args, &target, host, |host, options| {
            let argv = ["push".to_string()]
                .into_iter()
                .chain(options)
                .chain(push_args)
                .chain([name.clone(), target.clone()]);
            host.run_unrecorded(&[podman_command(args, argv)])
        })?;
        actions.push(Value::from(format!("Pushed image {name} to {target}")));
    }
    let outcome = Outcome::new().with("actions", Value::list(actions));
    if !host.is_unchanged_by_plan(KIND, &name) {
        return Ok(outcome.with_unknown("image"));
    }
    let output = host
        .query(&podman_command(args, ["image", "inspect", &name]))?
        .require_success("Podman cannot inspect the image")?;
    let json: Json = serde_json::from_slice(&output.stdout)
        .map_err(|e| ModuleError::failed(format!("Podman's output is not JSON: {e}")))?;
    Ok(outcome.with("image", Value::from_json(&json)))
}

/// Appends the tag to an image name, unless it already has a tag or digest.
fn with_default_tag(name: &str, tag: &str) -> String {
    let last = name.rsplit('/').next().unwrap_or_default();
    if last.contains([':', '@']) { name.to_string() } else { format!("{name}:{tag}") }
}

fn podman_command<S: Into<String>>(args: &Args, arguments: impl IntoIterator<Item = S>) -> Command {
    Command::new([args.executable.clone()].into_iter().chain(arguments.into_iter().map(Into::into)))
}

/// Calls `work` with the `podman` options for the registry. A password is passed in a file that
/// only this user can read.
fn with_login(
    args: &Args,
    image: &str,
    host: &mut Host,
    work: impl FnOnce(&mut Host, Vec<String>) -> Result<(), ModuleError>,
) -> Result<(), ModuleError> {
    let mut options: Vec<String> =
        args.validate_certs.iter().map(|verify| format!("--tls-verify={verify}")).collect();
    options.extend(
        args.ca_cert_dir.iter().map(|directory| format!("--cert-dir={}", directory.display())),
    );
    let Some((user, password)) =
        args.username.as_ref().zip(args.password.as_ref()).filter(|_| host.is_live())
    else {
        options.extend(args.auth_file.iter().map(|file| format!("--authfile={}", file.display())));
        return work(host, options);
    };
    let image = image.split_once("://").map_or(image, |(_, rest)| rest);
    let registry = image.split('/').next().filter(|registry| {
        image.contains('/') && (registry.contains(['.', ':']) || *registry == "localhost")
    });
    let login = base64::engine::general_purpose::STANDARD.encode(format!("{user}:{password}"));
    let logins = json!({"auths": {registry.unwrap_or("docker.io"): {"auth": login}}}).to_string();
    host.with_private_file("auth.json", logins.as_bytes(), |host, file| {
        options.push(format!("--authfile={}", file.display()));
        work(host, options)
    })
}

fn pull(args: &Args, name: &str, host: &mut Host) -> Result<(), ModuleError> {
    let extra_args = split_extra_args("pull_extra_args", args.pull_extra_args.as_deref())?;
    with_login(args, name, host, |host, options| {
        let arch = args.arch.iter().map(|arch| format!("--arch={arch}"));
        let argv = ["pull".to_string(), "--quiet".into()]
            .into_iter()
            .chain(options)
            .chain(arch)
            .chain(extra_args)
            .chain([name.to_string()]);
        host.run_unrecorded(&[podman_command(args, argv)])
    })
}

/// Splits an argument such as `extra_args` into words, as a shell would.
fn split_extra_args(argument: &str, line: Option<&str>) -> Result<Vec<String>, ModuleError> {
    split_words(line.unwrap_or_default())
        .map_err(|why| ModuleError::failed(format!("{argument}: {why}")))
}

/// Returns the SHA-256 of the Containerfile that the image is to be built from, or `None` if none
/// is found.
fn containerfile_digest(args: &Args, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let build_option = |key: &str| {
        args.build
            .get(key)
            .filter(|value| !matches!(value, Value::Null))
            .map(|value| value.reveal().to_string())
    };
    if let Some(text) = build_option("container_file") {
        return Ok(hex("sha256", text.as_bytes()));
    }
    let default_file = args
        .path
        .iter()
        .flat_map(|path| ["Containerfile", "Dockerfile"].map(|name| path.join(name)));
    for file in build_option("file").map(PathBuf::from).into_iter().chain(default_file) {
        if host.files().stat_followed(&file)?.is_some() {
            return host.files().digest(&file, "sha256");
        }
    }
    Ok(None)
}

/// Returns the image's `containerfile.hash` label, the digest of the Containerfile that it was
/// built from.
fn containerfile_hash_label(
    args: &Args,
    name: &str,
    host: &mut Host,
) -> Result<Option<String>, ModuleError> {
    let format = format!("--format={{{{index .Config.Labels {HASH_LABEL:?}}}}}");
    let output = host.query(&podman_command(args, ["image", "inspect", &format, name]))?;
    Ok(Some(output.stdout_text().trim().to_string())
        .filter(|text| output.success() && !text.is_empty() && text != "<no value>"))
}

fn build(
    args: &Args,
    name: &str,
    containerfile_digest: Option<&str>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let build_option = |key: &str| {
        args.build.get(key).filter(|value| !matches!(value, Value::Null)).map(Value::reveal)
    };
    let mut options = vec!["build".to_string(), format!("--tag={name}")];
    options.push(format!(
        "--format={}",
        build_option("format").map_or_else(|| "oci".to_string(), ToString::to_string)
    ));
    options.extend(
        build_option("cache").is_some_and(|on| !on.truthy()).then(|| "--no-cache".to_string()),
    );
    options.extend(
        build_option("force_rm").is_some_and(Value::truthy).then(|| "--force-rm".to_string()),
    );
    options.extend(build_option("rm").map(|on| format!("--rm={}", on.truthy())));
    options.extend(build_option("target").map(|target| format!("--target={target}")));
    options.extend(
        build_option("volume")
            .and_then(Value::as_list)
            .into_iter()
            .flatten()
            .map(|volume| format!("--volume={volume}")),
    );
    options.extend(
        build_option("annotation")
            .and_then(Value::as_map)
            .into_iter()
            .flatten()
            .map(|(key, value)| format!("--annotation={key}={value}")),
    );
    options.extend(args.arch.iter().map(|arch| format!("--arch={arch}")));
    options.extend(containerfile_digest.map(|hash| format!("--label={HASH_LABEL}={hash}")));
    options.extend(split_extra_args(
        "extra_args",
        build_option("extra_args").map(ToString::to_string).as_deref(),
    )?);
    let text = build_option("container_file").map(ToString::to_string);
    let context = |file: &Path| {
        args.path
            .clone()
            .unwrap_or_else(|| file.parent().unwrap_or(file).to_path_buf())
            .display()
            .to_string()
    };
    with_login(args, name, host, |host, login| match (text, build_option("file"), &args.path) {
        (Some(text), ..) => {
            host.with_private_file("Containerfile", text.as_bytes(), |host, file| {
                let file = (format!("--file={}", file.display()), context(file));
                host.run_unrecorded(&[podman_command(
                    args,
                    options.into_iter().chain(login).chain([file.0, file.1]),
                )])
            })
        }
        (None, _, None) => {
            Err(ModuleError::failed("state is build but all of the following are missing: path"))
        }
        (None, file, Some(path)) => {
            let file = file.map(|file| format!("--file={file}"));
            host.run_unrecorded(&[podman_command(
                args,
                options.into_iter().chain(login).chain(file).chain([path.display().to_string()]),
            )])
        }
    })
}

/// Returns the push destination. `dest` may be a namespace in a registry or a full image name.
fn push_destination(args: &Args, name: &str) -> String {
    let push_option = |key: &str| {
        args.push_args.get(key).map(ToString::to_string).filter(|text| !text.is_empty())
    };
    let last = name.rsplit('/').next().unwrap_or_default();
    let dest = match push_option("dest").or_else(|| push_option("destination")) {
        None => name.to_string(),
        Some(dest) if push_option("transport").is_some_and(|transport| transport != "docker") => {
            dest
        }
        Some(dest)
            if dest
                .rsplit('/')
                .next()
                .is_some_and(|end| end.split(':').next() == last.split(':').next()) =>
        {
            dest
        }
        Some(dest) => format!("{}/{last}", dest.trim_end_matches('/')),
    };
    match push_option("transport").as_deref() {
        None | Some("scp") => dest,
        Some("docker") => format!("docker://{dest}"),
        Some(transport) => format!("{transport}:{dest}"),
    }
}

fn push_options(args: &Args) -> Result<Vec<String>, ModuleError> {
    let flags = [
        ("compress", "compress"),
        ("format", "format"),
        ("remove_signatures", "remove-signatures"),
        ("sign_by", "sign-by"),
    ];
    let push_option =
        |key: &str| args.push_args.get(key).filter(|value| !matches!(value, Value::Null));
    let options = flags.iter().filter_map(|(key, option)| {
        Some(format!("--{option}={}", super::options::to_podman_string(push_option(key)?)))
    });
    Ok(options
        .chain(split_extra_args(
            "extra_args",
            push_option("extra_args").map(ToString::to_string).as_deref(),
        )?)
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};

    /// A fake `podman` that stores images as files and logs its arguments.
    const PODMAN: &str = r#"#!/bin/sh
here=$(dirname "$0")
echo "$*" >>"$here/said"
for last; do :; done
case "$1 $2" in
  "image exists") [ -e "$here/image" ] ;;
  "image inspect") case "$3" in --format*) ;; *) echo '[{"Id": "1"}]' ;; esac ;;
  "image rm") rm "$here/image" ;;
  pull*|build*) touch "$here/image"; for word; do case $word in --authfile=*) cat "${word#*=}" >"$here/login" ;; esac; done ;;
esac
"#;

    #[test]
    fn images_are_added_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("podman", PODMAN);
        let with = |more: serde_json::Value| {
            merge_arguments(
                json!({"name": "r.example:5000/nginx", "executable": "/scratch/podman", "username": "me", "password": "hidden"}),
                &more,
            )
        };
        // `assert_converges` cannot be used: it compares file trees, and the command log is in the
        // tree.
        let mut changes = |args: serde_json::Value| {
            [true, true].map(|live| harness.run(live, &MODULE, args.clone()).changes.len())
        };
        assert_eq!(changes(with(json!({}))), [1, 0]);
        assert_eq!(changes(with(json!({"state": "absent"}))), [1, 0]);
        assert_eq!(
            changes(with(json!({"state": "build", "build": {"container_file": "FROM scratch"}}))),
            [1, 0]
        );
        let (output, login) = (harness.read("said").unwrap(), harness.read("login").unwrap());
        assert!(
            output.contains("r.example:5000/nginx:latest") && !output.contains("hidden"),
            "{output}"
        );
        assert!(login.contains("r.example:5000") && login.contains("bWU6aGlkZGVu"), "{login}");
    }

    #[test]
    fn podman_receives_the_task_options() {
        let mut harness = ModuleHarness::new();
        harness.install_program("podman", PODMAN);
        harness.write("site/Containerfile", "FROM scratch");
        let directory = harness.path("site").display().to_string();
        let mut output = |more: serde_json::Value| {
            let args = merge_arguments(
                json!({"name": "r.example/web", "executable": "/scratch/podman"}),
                &more,
            );
            harness.write("said", "");
            harness.apply(&MODULE, args);
            let output = harness.read("said").unwrap();
            output.lines().filter(|line| !line.starts_with("image ")).collect::<Vec<_>>().join("; ")
        };
        let registry = json!({
            "arch": "arm64", "auth_file": "/auth", "ca_cert_dir": "/certs", "validate_certs": false, "pull_extra_args": "--retry 3"
        });
        let options = "--tls-verify=false --cert-dir=/certs --authfile=/auth";
        assert_eq!(
            output(registry.clone()),
            format!("pull --quiet {options} --arch=arm64 --retry 3 r.example/web:latest")
        );
        assert_eq!(output(registry), "");
        assert_eq!(output(json!({"force": true})), "pull --quiet r.example/web:latest");
        assert_eq!(output(json!({"push": true})), "push r.example/web:latest r.example/web:latest");
        let pushed = output(
            json!({"push": true, "validate_certs": false, "auth_file": "/auth", "push_args": {"dest": "r.example/x"}}),
        );
        assert_eq!(
            pushed,
            "push --tls-verify=false --authfile=/auth r.example/web:latest r.example/x/web:latest"
        );
        let built = output(json!({"path": "/scratch/site", "force": true, "arch": "arm64"}));
        assert!(
            built
                .starts_with("build --tag=r.example/web:latest --format=oci --arch=arm64 --label=")
                && built.ends_with(&directory),
            "{built}"
        );
        let missing = json!({"name": "other", "executable": "/scratch/podman", "pull": false, "state": "present"});
        std::fs::remove_file(harness.path("image")).unwrap();
        assert_eq!(
            harness.expect_failure(&MODULE, missing),
            "the image other:latest does not exist locally, and `pull` is false"
        );
    }

    #[test]
    fn names_and_destinations() {
        for (name, full) in [
            ("nginx", "nginx:4"),
            ("r:5000/nginx", "r:5000/nginx:4"),
            ("nginx:1", "nginx:1"),
            ("a/b@sha256:0", "a/b@sha256:0"),
        ] {
            assert_eq!(with_default_tag(name, "4"), full);
        }
        for (push, target) in [
            (json!({}), "nginx:1"),
            (json!({"dest": "quay.io/acme"}), "quay.io/acme/nginx:1"),
            (json!({"dest": "quay.io/acme/nginx:2"}), "quay.io/acme/nginx:2"),
            (json!({"dest": "/tmp/x", "transport": "dir"}), "dir:/tmp/x"),
        ] {
            let given = Value::from_json(&json!({"name": "nginx", "push_args": push}));
            let args = <Args as protocol::arguments::Arguments>::parse(
                "podman_image",
                given.as_map().unwrap(),
            )
            .unwrap();
            assert_eq!(push_destination(&args, "nginx:1"), target);
        }
    }
}
