//! The `deploy_helper` module: manages a project's release directories and the link to the current
//! release.

use contract::{arguments, module};
use host::Host;
use host::files::{DesiredPath, Entry, FileKind};
use host::overlay::creators::HostObject;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::{Path, PathBuf};

choices! {
    pub enum State { Present = "present", Finalize = "finalize", Absent = "absent", Clean = "clean", Query = "query" }
}

arguments! {
    pub struct Args {
        @paths [shared_path, current_path];
        /// The project directory.
        path ["dest"]: PathBuf,
        /// The action. `present` creates the project's directories, `finalize` makes a release
        /// current, `clean` removes old releases, `query` only returns the facts, and `absent`
        /// deletes the whole project.
        state: State = State::Present,
        /// The name of the release. Defaults to a timestamp for a new release.
        release: Option<String>,
        /// The directory that contains the releases, absolute or relative to `path`.
        releases_path: String = "releases".to_string(),
        /// The directory for files shared between releases. If empty, there is none.
        shared_path: String = "shared".to_string(),
        /// The symlink to the current release.
        current_path: String = "current".to_string(),
        /// The name of the file that marks a release as unfinished.
        unfinished_filename: String = "DEPLOY_UNFINISHED".to_string(),
        /// If true, `finalize` also removes old releases.
        clean: bool = true,
        /// How many old releases to keep, in addition to the current one.
        keep_releases: u64 = 5,
    } with file attributes
}

module! {
    name: "deploy_helper", collection: "community.general", aliases: [], effects: Local,
    tells_facts: true,
    traits: [fills_directory],
    resources: |task| {
        let directory = task.resources(Kind::Directory, "{path}");
        if task.is("state", &["absent"]) { directory } else { directory.updated() }
    },
    doc: "Manages a project's release directories and a symlink to the current release. The \
          `deploy_helper` fact contains the path for a new release.",
    examples: [
        r#"{"path": "/scratch/shop", "release": "1.0"}"#,
        r#"{"path": "/scratch/shop", "release": "1.0", "state": "finalize", "keep_releases": 3}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let (releases, current) =
        (args.path.join(&args.releases_path), args.path.join(&args.current_path));
    let outcome = Outcome::new().with("state", args.state.word());
    let link = host.files().stat(&current)?;
    if link.as_ref().is_some_and(|stat| stat.kind != FileKind::Link) && args.state != State::Absent
    {
        return Err(Failure::new(format!(
            "{} exists but is not a symbolic link",
            current.display()
        ))
        .into());
    }
    match args.state {
        State::Present | State::Query => {
            if args.state == State::Present {
                let shared =
                    (!args.shared_path.is_empty()).then(|| args.path.join(&args.shared_path));
                for dir in
                    [Some(args.path.clone()), Some(releases.clone()), shared].into_iter().flatten()
                {
                    host.files().converge(
                        &dir,
                        &DesiredPath { entry: Some(Entry::Directory), ..args.desired() },
                    )?;
                }
            }
            let previous = link.and_then(|stat| stat.target);
            Ok(outcome.with(
                "ansible_facts",
                Value::map([(
                    "deploy_helper",
                    build_facts(args, &releases, &current, previous.as_deref(), host),
                )]),
            ))
        }
        State::Finalize => {
            let Some(release) = &args.release else {
                return Err(ModuleError::failed(
                    "state is finalize but all of the following are missing: release",
                ));
            };
            let release = releases.join(release);
            if host.files().stat_followed(&release)?.is_none() {
                let message = format!("there is no release {}", release.display());
                return Err(match host.pending_creator(HostObject::Path(&release)) {
                    Some(reason) => {
                        ModuleError::Unknown(format!("the release {} ({reason})", release.display()))
                    }
                    None => Failure::new(message)
                        .hint("the current release is kept; `state: present` returns the path for a new release")
                        .into(),
                });
            }
            remove(&release.join(&args.unfinished_filename), host)?;
            host.without_declared_context(|host| {
                host.files().converge(
                    &current,
                    &DesiredPath {
                        entry: Some(Entry::Link(release.clone())),
                        ..DesiredPath::default()
                    },
                )
            })?;
            if args.clean {
                clean_releases(args, &releases, Some(&release), host)?;
            }
            Ok(outcome)
        }
        State::Clean => {
            let release = link.and_then(|stat| stat.target).map(|target| args.path.join(target));
            clean_releases(args, &releases, release.as_deref(), host)?;
            Ok(outcome)
        }
        State::Absent => {
            remove(&args.path, host)?;
            Ok(outcome.with("ansible_facts", Value::map([("deploy_helper", Value::list([]))])))
        }
    }
}

fn remove(path: &Path, host: &mut Host) -> Result<(), ModuleError> {
    host.files()
        .converge(path, &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() })
        .map(drop)
}

/// Builds the `deploy_helper` fact: the project's paths and the previous and new release. An
/// unnamed release is a timestamp, unknown in a plan.
fn build_facts(
    args: &Args,
    releases: &Path,
    current: &Path,
    previous: Option<&Path>,
    host: &mut Host,
) -> Value {
    let text = |path: &Path| Value::from(path.display().to_string());
    let (release, release_path) = match &args.release {
        Some(release) => (Value::str(release), text(&releases.join(release))),
        // The apply would generate a different timestamp than the plan.
        None if !host.is_live() => {
            (Value::unknown("the time of the release"), Value::unknown("the time of the release"))
        }
        None => {
            let now = host.time_zone().to_datetime(jiff::Timestamp::now());
            let release = now.strftime("%Y%m%d%H%M%S").to_string();
            (Value::str(&release), text(&releases.join(&release)))
        }
    };
    let name = previous.and_then(Path::file_name).map(|name| name.to_string_lossy().into_owned());
    let shared = if args.shared_path.is_empty() {
        Value::Null
    } else {
        text(&args.path.join(&args.shared_path))
    };
    Value::map([
        ("project_path", text(&args.path)),
        ("current_path", text(current)),
        ("releases_path", text(releases)),
        ("shared_path", shared),
        ("previous_release", Value::from(name)),
        ("previous_release_path", previous.map_or(Value::Null, |path| text(&args.path.join(path)))),
        ("new_release", release),
        ("new_release_path", release_path),
        ("unfinished_filename", Value::str(&args.unfinished_filename)),
    ])
}

/// Removes unfinished releases and all but the newest `keep_releases` of the others. Never removes
/// the current release.
fn clean_releases(
    args: &Args,
    releases: &Path,
    current: Option<&Path>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let mut old = Vec::new();
    for name in host.files().entry_names(releases)?.unwrap_or_default() {
        let release = releases.join(name);
        let Some(stat) =
            host.files().stat(&release)?.filter(|stat| stat.kind == FileKind::Directory)
        else {
            continue;
        };
        if current == Some(&release) {
            continue;
        }
        if host.files().stat(&release.join(&args.unfinished_filename))?.is_some() {
            remove(&release, host)?;
        } else {
            old.push((stat.times.2, release));
        }
    }
    // Sort by ctime, newest first. Break ties by name, which is often a timestamp.
    old.sort_by(|(left_time, left_path), (right_time, right_path)| {
        right_time.total_cmp(left_time).then_with(|| right_path.cmp(left_path))
    });
    let keep = usize::try_from(args.keep_releases).unwrap_or(usize::MAX);
    old.into_iter().skip(keep).try_for_each(|(_, release)| remove(&release, host))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    fn release_becomes_current_and_old_ones_are_removed() {
        let mut harness = ModuleHarness::new();
        let (outcome, _) =
            harness.assert_converges(&MODULE, json!({"path": "/scratch/shop", "release": "4"}));
        assert!(return_value_text(&outcome, "ansible_facts").contains("shop/releases/4'"));
        for (release, file) in
            [("1", "f"), ("2", "DEPLOY_UNFINISHED"), ("3", "f"), ("4", "DEPLOY_UNFINISHED")]
        {
            harness.write(&format!("shop/releases/{release}/{file}"), "");
            std::thread::sleep(std::time::Duration::from_millis(20));
        }
        harness.assert_converges(&MODULE, json!({"path": "/scratch/shop", "release": "4", "state": "finalize", "keep_releases": 1}));
        let left: Vec<String> = harness
            .tree()
            .iter()
            .filter_map(|line| line.strip_prefix("shop/releases/"))
            .map(str::to_string)
            .collect();
        assert_eq!(
            left.iter().map(|line| line.split(' ').next().unwrap()).collect::<Vec<_>>(),
            ["", "3/", "3/f", "4/"]
        );
        assert!(std::fs::read_link(harness.path("shop/current")).unwrap().ends_with("releases/4"));
        let missing = json!({"path": "/scratch/shop", "release": "5", "state": "finalize"});
        assert!(harness.expect_failure(&MODULE, missing).starts_with("there is no release"));
        harness.assert_converges(&MODULE, json!({"path": "/scratch/shop", "state": "absent"}));
    }
}
