//! The `zypper_repository` module: manages SUSE and openSUSE repositories.

use contract::{arguments, module};
use formats::xml::tree::{NodeId, ParseOptions, Tree};
use host::clients::http::without_credentials;
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::Path;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The repository's alias. Optional with a `.repo` file, which defines its own alias.
        name: Option<String>,
        /// The repository's URL, or the URL or path of a `.repo` file.
        repo: Option<String>,
        /// Whether the repository should exist.
        state: State = State::Present,
        /// A human-readable name for the repository.
        description: Option<String>,
        /// If true, do not verify package signatures (insecure).
        disable_gpg_check: bool = false,
        /// If true, refresh the repository's metadata automatically before using it.
        autorefresh ["refresh"]: bool = true,
        /// The repository's priority. If several repositories provide a package, the lowest number
        /// wins.
        priority: Option<i64>,
        /// If true, replace all repositories that have this alias or URL, even if there are
        /// several.
        overwrite_multiple: bool = false,
        /// If true, automatically trust and import a new repository's signing key.
        auto_import_keys: bool = false,
        /// If true, refresh the repository's metadata. With `repo: "*"`, refresh all repositories.
        runrefresh: bool = false,
        /// If false, the repository is disabled.
        enabled: bool = true,
    }
}

module! {
    name: "zypper_repository", collection: "community.general", aliases: [], effects: World,
    resources: |task| {
        task.resources(Kind::Repository, "{name}").or(task.resources(Kind::Repository, "{repo}"))
    },
    doc: "Manages SUSE and openSUSE repositories with zypper. Tested against sample output of \
          zypper 1.14, not on a real host.",
    examples: [
        r#"{"name": "nginx", "repo": "https://nginx.org/packages/sles/15/", "auto_import_keys": true}"#,
        r#"{"name": "nginx", "state": "absent"}"#,
    ],
}

/// The settings of a repository that are compared.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Repository {
    alias: String,
    url: String,
    description: String,
    priority: i64,
    enabled: bool,
    refresh: bool,
    gpg_check: bool,
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("zypper") {
        return Err(host.missing_program_error("zypper", "is this a SUSE-based host?"));
    }
    let import_keys_flag = args.auto_import_keys.then_some("--gpg-auto-import-keys");
    let refresh = |alias: Option<&str>, host: &mut Host| -> Result<(), ModuleError> {
        let argv = ["zypper", "--non-interactive"]
            .into_iter()
            .chain(import_keys_flag)
            .chain(["refresh"])
            .chain(alias);
        host.run_and_record(&Command::new(argv).uninterruptible())?
            .map(|output| output.require_success("zypper refresh failed"))
            .transpose()
            .map(|_| ())
    };
    let outcome =
        Outcome::new().with("repodata", Value::map::<&str>([])).with("state", args.state.word());
    if args.repo.as_deref() == Some("*") || args.name.as_deref() == Some("*") {
        if !args.runrefresh {
            return Err(ModuleError::failed("repo=* can only be used with the runrefresh option."));
        }
        refresh(None, host)?;
        return Ok(outcome);
    }
    let wanted = desired_repository(args, host)?;
    let configured = list_repositories(host)?;
    let is_same_repository = |repository: &&Repository| {
        repository.alias == wanted.alias || !wanted.url.is_empty() && repository.url == wanted.url
    };
    let existing: Vec<&Repository> = configured.iter().filter(is_same_repository).collect();
    if existing.len() > 1 && !args.overwrite_multiple && args.state == State::Present {
        let names: Vec<&str> =
            existing.iter().map(|repository| repository.alias.as_str()).collect();
        let message =
            format!("More than one repo matched \"{}\": \"{}\".", wanted.alias, names.join(" "));
        return Err(Failure::new(message)
            .hint("to replace all of them, set `overwrite_multiple: true`")
            .into());
    }
    let target = match args.state {
        State::Present => comparable_settings(&wanted, args),
        State::Absent => Value::Null,
    };
    let alias = existing
        .first()
        .map_or(wanted.alias.as_str(), |repository| repository.alias.as_str())
        .to_string();
    let setting = Setting {
        kind: "repository",
        name: if wanted.alias.is_empty() { &alias } else { &wanted.alias },
        field: "settings",
    };
    let observe = |host: &mut Host| {
        let configured = list_repositories(host)?;
        let existing: Vec<&Repository> = configured.iter().filter(is_same_repository).collect();
        Ok(match existing[..] {
            [] => Value::Null,
            [repository] => comparable_settings(repository, args),
            _ => Value::list(existing.iter().map(|repository| Value::str(&repository.alias))),
        })
    };
    let converged = host.converge_setting(setting, &target, observe, |_| {
        repository_commands(args, &wanted, &existing)
    })?;
    if args.state == State::Present
        && converged.differed
        && (args.runrefresh || args.auto_import_keys)
    {
        refresh(Some(&wanted.alias), host)?;
    } else if args.state == State::Present && args.runrefresh {
        refresh(Some(&alias), host)?;
    }
    Ok(outcome.with("name", wanted.alias.as_str()))
}

/// Returns a URL without trailing slashes and without an empty host, as zypper prints it:
/// `file:///srv/` becomes `file:/srv`.
fn normalized_url(url: &str) -> String {
    url.trim_end_matches('/').replacen(":///", ":/", 1)
}

/// Builds the repository that the task asks for; if `repo` names a `.repo` file, reads or downloads
/// it for alias and URL.
fn desired_repository(args: &Args, host: &mut Host) -> Result<Repository, ModuleError> {
    let mut wanted = Repository {
        alias: args.name.clone().unwrap_or_default(),
        url: normalized_url(args.repo.as_deref().unwrap_or_default()),
        description: args.description.clone().unwrap_or_default(),
        priority: args.priority.unwrap_or(99),
        enabled: args.enabled,
        refresh: args.autorefresh,
        gpg_check: !args.disable_gpg_check,
    };
    if args.state == State::Present && args.repo.is_none() {
        return Err(ModuleError::failed("Module option state=present requires repo"));
    }
    if let Some(repo) = args.repo.as_deref().filter(|repo| repo.ends_with(".repo")) {
        let text = match repo.contains("://") {
            true => host.download_with_tls_option(repo, true)?,
            false => host.files().read_large(Path::new(repo))?.ok_or_else(|| {
                Failure::new(format!("Error reading file {repo}: it does not exist"))
            })?,
        };
        let (alias, url) = parse_repo_file(&String::from_utf8_lossy(&text)).ok_or_else(|| {
            let repo = without_credentials(repo);
            Failure::new(format!("Invalid format, .repo file {repo} could not be parsed"))
        })?;
        wanted.alias = args.name.clone().unwrap_or(alias);
        wanted.url = normalized_url(&url);
    }
    match wanted.alias.is_empty() && (args.state == State::Present || wanted.url.is_empty()) {
        true => Err(Failure::new("Name required when adding non-repo files.").into()),
        false => Ok(wanted),
    }
}

/// Extracts the alias and URL from a `.repo` file.
fn parse_repo_file(text: &str) -> Option<(String, String)> {
    let alias = text.lines().find_map(|line| line.trim().strip_prefix('[')?.strip_suffix(']'))?;
    let url = text
        .lines()
        .find_map(|line| {
            line.split_once('=').filter(|(key, _)| ["baseurl", "url"].contains(&key.trim()))
        })?
        .1;
    Some((alias.to_string(), url.trim().to_string()))
}

/// Returns the repositories configured on the host.
fn list_repositories(host: &mut Host) -> Result<Vec<Repository>, ModuleError> {
    let output =
        host.query(&Command::new(["zypper", "--quiet", "--non-interactive", "--xmlout", "repos"]))?;
    // Exit code 6 means that there are no repositories.
    if output.code == 6 {
        return Ok(Vec::new());
    }
    parse_repos(&output.require_success("zypper repos failed")?.stdout_text())
        .map_err(|reason| ModuleError::failed(format!("cannot parse zypper's output: {reason}")))
}

/// Parses the output of `zypper --xmlout repos`.
fn parse_repos(text: &str) -> Result<Vec<Repository>, String> {
    let tree = Tree::parse(text, ParseOptions::default())?;
    let has_name =
        |id: &NodeId, name: &str| tree.name(*id).is_some_and(|node_name| node_name.local == name);
    let repositories = (0..tree.nodes.len()).filter(|id| has_name(id, "repo"));
    Ok(repositories
        .map(|id| {
            let attribute = |name: &str| {
                tree.attributes(id)
                    .iter()
                    .find(|(node_name, _)| node_name.local == name)
                    .map_or("", |(_, value)| value.as_str())
            };
            let url = tree.nodes[id]
                .children
                .iter()
                .find(|child| has_name(child, "url"))
                .map(|child| tree.string_value(*child));
            Repository {
                alias: attribute("alias").to_string(),
                url: normalized_url(&url.unwrap_or_default()),
                description: attribute("name").to_string(),
                priority: attribute("priority").parse().unwrap_or(99),
                enabled: attribute("enabled") == "1",
                refresh: attribute("autorefresh") == "1",
                gpg_check: attribute("gpgcheck") != "0",
            }
        })
        .collect())
}

/// Returns the repository's settings as a map to compare and show; description and priority only if
/// the task gives them.
fn comparable_settings(repository: &Repository, args: &Args) -> Value {
    let mut pairs = vec![
        ("alias", Value::str(&repository.alias)),
        ("url", Value::str(&repository.url)),
        ("enabled", repository.enabled.into()),
        ("autorefresh", repository.refresh.into()),
        ("gpgcheck", repository.gpg_check.into()),
    ];
    pairs.extend(
        args.description.is_some().then(|| ("description", Value::str(&repository.description))),
    );
    pairs.extend(args.priority.is_some().then_some(("priority", Value::from(repository.priority))));
    Value::map(pairs)
}

/// Returns the commands that remove the matching repositories `existing` and, unless `state` is
/// `absent`, add the wanted one: zypper cannot modify every setting in place.
fn repository_commands(args: &Args, wanted: &Repository, existing: &[&Repository]) -> Vec<Command> {
    let zypper = |arguments: Vec<&str>| {
        Command::new(["zypper", "--quiet", "--non-interactive"].into_iter().chain(arguments))
    };
    let mut commands: Vec<Command> =
        existing.iter().map(|repository| zypper(vec!["removerepo", &repository.alias])).collect();
    if args.state == State::Absent {
        return commands;
    }
    let mut arguments = vec!["addrepo"];
    let priority = args.priority.map(|priority| priority.to_string());
    arguments.extend(priority.iter().flat_map(|priority| ["--priority", priority.as_str()]));
    arguments.extend(args.description.iter().flat_map(|text| ["--name", text.as_str()]));
    arguments.push(if wanted.gpg_check { "--gpgcheck" } else { "--no-gpgcheck" });
    arguments.push(if wanted.refresh { "--refresh" } else { "--no-refresh" });
    arguments.extend((!wanted.enabled).then_some("--disable"));
    arguments.extend([wanted.url.as_str(), wanted.alias.as_str()]);
    commands.push(zypper(arguments));
    commands
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server, merge_arguments};
    use protocol::arguments::Arguments;
    use serde_json::json;

    /// Sample output of zypper 1.14.
    const REPOS: &str = "<?xml version='1.0'?>\n<stream>\n<repo-list>\n<repo alias=\"repo-oss\" name=\"Main &amp; more\" type=\"rpm-md\" priority=\"99\" enabled=\"1\" autorefresh=\"1\" gpgcheck=\"1\" repo_gpgcheck=\"1\" pkg_gpgcheck=\"0\" raw_gpgcheck=\"1\">\n<url>http://download.opensuse.org/tumbleweed/repo/oss/</url>\n</repo>\n<repo alias=\"own\" name=\"own\" priority=\"50\" enabled=\"0\" autorefresh=\"0\" gpgcheck=\"0\">\n<url>http://x/own</url>\n</repo>\n</repo-list>\n</stream>\n";

    #[test]
    fn parses_zypper_output() {
        let known = parse_repos(REPOS).unwrap();
        assert_eq!(known.len(), 2);
        let oss = &known[0];
        assert_eq!(
            (oss.alias.as_str(), oss.url.as_str()),
            ("repo-oss", "http://download.opensuse.org/tumbleweed/repo/oss")
        );
        assert_eq!(
            (oss.description.as_str(), oss.priority, oss.enabled, oss.refresh, oss.gpg_check),
            ("Main & more", 99, true, true, true)
        );
        assert_eq!(
            (known[1].priority, known[1].enabled, known[1].refresh, known[1].gpg_check),
            (50, false, false, false)
        );
        assert!(parse_repos("nonsense").is_err());
    }

    #[test]
    fn repositories_are_compared_by_requested_fields_and_recreated() {
        let of = |given: serde_json::Value| {
            Args::parse("zypper_repository", Value::from_json(&given).as_map().unwrap()).unwrap()
        };
        let mut harness = ModuleHarness::new();
        let known = parse_repos(REPOS).unwrap();
        let mut same = |given: serde_json::Value, at: usize| {
            let args = of(given);
            let wanted = desired_repository(&args, &mut harness.host).unwrap();
            comparable_settings(&wanted, &args) == comparable_settings(&known[at], &args)
        };
        let oss = "http://download.opensuse.org/tumbleweed/repo/oss/";
        assert!(same(json!({"name": "repo-oss", "repo": oss}), 0));
        assert!(!same(json!({"name": "repo-oss", "repo": oss, "description": "x"}), 0));
        assert!(!same(json!({"name": "repo-oss", "repo": oss, "priority": 10}), 0));
        assert!(!same(json!({"name": "repo-oss", "repo": oss, "disable_gpg_check": true}), 0));
        assert!(same(
            json!({"name": "own", "repo": "http://x/own", "enabled": false, "refresh": false, "disable_gpg_check": true, "priority": 50}),
            1
        ));
        let lines = |given: serde_json::Value, existing: &[&Repository]| {
            let args = of(given);
            let wanted = desired_repository(&args, &mut ModuleHarness::new().host).unwrap();
            repository_commands(&args, &wanted, existing)
                .iter()
                .map(Command::command_line)
                .collect::<Vec<_>>()
                .join("; ")
        };
        assert_eq!(
            lines(
                json!({"name": "a", "repo": "http://x/a/", "priority": 5, "description": "A b", "enabled": false}),
                &[&known[1]]
            ),
            "zypper --quiet --non-interactive removerepo own; zypper --quiet --non-interactive addrepo --priority 5 --name 'A b' --gpgcheck --refresh --disable http://x/a a"
        );
        assert_eq!(
            lines(json!({"name": "own", "state": "absent"}), &[&known[1]]),
            "zypper --quiet --non-interactive removerepo own"
        );
        assert_eq!(
            parse_repo_file("[a b]\nname=x\nbaseurl = http://x/y/\n"),
            Some(("a b".into(), "http://x/y/".into()))
        );
        assert_eq!(parse_repo_file("no file"), None);
    }

    #[test]
    fn one_repository_replaces_several() {
        let mut harness = ModuleHarness::new();
        harness.write("repos", REPOS);
        let script = "case \"$*\" in *repos) cat repos ;; *) echo \"$*\" >>said ;; esac";
        harness
            .install_program("zypper", format!("#!/bin/sh\ncd \"$(dirname \"$0\")\"\n{script}\n"));
        let both = json!({"name": "repo-oss", "repo": "http://x/own"});
        assert_eq!(
            harness.expect_failure(&MODULE, both.clone()),
            "More than one repo matched \"repo-oss\": \"repo-oss own\"."
        );
        let run_task =
            |harness: &mut ModuleHarness, args: serde_json::Value, more: serde_json::Value| {
                std::fs::remove_file(harness.path("said")).ok();
                harness.run(true, &MODULE, merge_arguments(args, &more));
                harness
                    .read("said")
                    .unwrap_or_default()
                    .replace("--quiet ", "")
                    .replace("--non-interactive ", "")
            };
        let script = run_task(&mut harness, both, json!({"overwrite_multiple": true}));
        assert_eq!(
            script,
            "removerepo repo-oss\nremoverepo own\naddrepo --gpgcheck --refresh http://x/own repo-oss\n"
        );
        let existing = json!({"name": "repo-oss", "repo": "http://download.opensuse.org/tumbleweed/repo/oss/"});
        assert_eq!(run_task(&mut harness, existing.clone(), json!({})), "");
        assert_eq!(
            run_task(&mut harness, existing, json!({"runrefresh": true})),
            "refresh repo-oss\n"
        );
        assert_eq!(
            run_task(&mut harness, json!({"repo": "*"}), json!({"runrefresh": true})),
            "refresh\n"
        );
    }

    #[test]
    fn an_invalid_repo_file_is_reported_without_the_password_in_its_url() {
        let server = Server::start(&[("/a.repo", "200 OK", "Please log in")]);
        let url = format!("{}/a.repo", server.url);
        let given = Value::from_json(&json!({"repo": url.replace("://", "://ann:hunter2@")}));
        let args = Args::parse("zypper_repository", given.as_map().unwrap()).unwrap();
        let result = desired_repository(&args, &mut ModuleHarness::new().host);
        let Err(ModuleError::Failed(failure)) = result else { panic!("the file was accepted") };
        assert_eq!(
            failure.message,
            format!("Invalid format, .repo file {url} could not be parsed")
        );
    }
}
