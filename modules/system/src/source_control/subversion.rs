//! The `subversion` module: checks out a repository at a revision.

use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

contract::arguments! {
    pub struct Args {
        @no_leading_dash ["repo", "revision"];
        /// The repository URL.
        repo ["name", "repository"]: String,
        /// The directory of the checkout. Not required if `checkout`, `update` and `export` are all
        /// false.
        dest: Option<PathBuf>,
        /// The revision to check out.
        revision ["rev", "version"]: String = "HEAD".to_string(),
        /// If true, discard local changes in the checkout, and let an export overwrite existing
        /// files.
        force: bool = false,
        /// If true, check out into an existing directory that is not a checkout.
        in_place: bool = false,
        /// The user to log in as.
        username: Option<String>,
        /// The password. It is passed on standard input, which requires svn 1.10 or later.
        password: Option<String>,
        /// The path of `svn`, if it is not in `PATH`.
        executable: Option<PathBuf>,
        /// If true, check out the repository if there is no checkout yet.
        checkout: bool = true,
        /// If true, update an existing checkout to `revision`.
        update: bool = true,
        /// If true, export a copy without the `.svn` directory.
        export: bool = false,
        /// If true, switch a checkout of another path in the repository to `repo`.
        switch: bool = true,
        /// If true, the server's certificate must be issued by a CA that the host trusts. If false,
        /// an unknown CA is accepted (insecure).
        validate_certs: bool = false,
    }
}

contract::module! {
    name: "subversion", collection: "ansible.builtin", aliases: [], effects: World,
    traits: [fills_directory],
    resources: |task| task.resources(Kind::Checkout, "{dest}"),
    doc: "Checks out a Subversion repository or updates a checkout to a revision. Needs `svn` on \
          the host. A plan queries the repository for the revision.",
    examples: [
        r#"{"repo": "https://svn.example.org/app/trunk", "dest": "/srv/app"}"#,
        r#"{"repo": "https://svn.example.org/app/tags/1.2", "dest": "/srv/app", "export": true}"#,
    ],
}

/// The output of `svn info` for a checkout or a repository.
#[derive(Debug, Clone, PartialEq, Eq)]
struct SvnInfo {
    revision: String,
    url: String,
    /// The last changed revision, which is the same if the content is the same.
    last_changed_revision: String,
}

impl SvnInfo {
    fn parse(text: &str) -> Option<SvnInfo> {
        let field = |name: &str| {
            text.lines()
                .find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
                .map(str::to_string)
        };
        Some(SvnInfo {
            revision: field("Revision")?,
            url: field("URL")?,
            last_changed_revision: field("Last Changed Rev").unwrap_or_default(),
        })
    }

    /// Formats the two lines that Ansible returns.
    fn summary_lines(&self) -> Value {
        Value::list(
            [format!("Revision: {}", self.revision), format!("URL: {}", self.url)].map(Value::from),
        )
    }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.executable.is_none() && !host.has_program("svn") {
        return Err(host.missing_program_error("svn", "install the package `subversion`"));
    }
    let Some(dest) = &args.dest else {
        if args.checkout || args.update || args.export {
            let message = "the destination directory must be specified unless checkout=no, update=no, and export=no";
            return Err(ModuleError::failed(message));
        }
        return Ok(Outcome::new().with(
            "after",
            format!("Revision: {}", remote_info(args, host, &args.repo)?.revision),
        ));
    };
    if !(args.checkout || args.update || args.export) {
        return Ok(Outcome::new().with(
            "after",
            format!("Revision: {}", remote_info(args, host, &args.repo)?.revision),
        ));
    }
    let dest_exists = host.files().stat_followed(dest)?.is_some();
    if args.export {
        return export(args, host, &dest.display().to_string(), dest_exists);
    }
    let dest_text = dest.display().to_string();
    if dest_exists
        && let Some(before) =
            query_info(host, &svn(args, ["info", &escape_peg_revision(&dest_text)]))?
    {
        return if args.update {
            update(args, host, &dest_text, &before)
        } else {
            Ok(Outcome::new())
        };
    }
    if dest_exists && !args.in_place {
        return Err(Failure::new(format!(
            "ERROR: {dest_text} folder already exists, but its not a subversion repository."
        ))
        .hint("to check out over the existing files, set `in_place: true`")
        .into());
    }
    if !args.checkout {
        return Ok(Outcome::new());
    }
    let after = remote_info(args, host, &args.repo)?;
    let mut svn_args = vec!["checkout", "-r", &args.revision];
    svn_args.extend(dest_exists.then_some("--force"));
    svn_args.extend([args.repo.as_str(), &dest_text]);
    let mut commands = vec![svn(args, svn_args)];
    commands.extend(
        (dest_exists && args.force)
            .then(|| svn(args, ["revert", "-R", &escape_peg_revision(&dest_text)])),
    );
    let change = Change::new(Action::Create, Kind::Checkout, dest_text).field(
        "revision",
        Value::Null,
        after.revision.as_str(),
    );
    host.apply_with_commands(change, &commands)?;
    Ok(Outcome::new().with("before", Value::Null).with("after", after.summary_lines()))
}

/// Runs `svn export`. An export has no revision to compare, so an existing `dest` (`dest_exists`)
/// is overwritten with `force` and is an error without.
fn export(
    args: &Args,
    host: &mut Host,
    dest: &str,
    dest_exists: bool,
) -> Result<Outcome, ModuleError> {
    let mut svn_args = vec!["export", "-r", &args.revision];
    svn_args.extend(args.force.then_some("--force"));
    let escaped_dest = escape_peg_revision(dest);
    svn_args.extend([args.repo.as_str(), &escaped_dest]);
    let command = svn(args, svn_args);
    if dest_exists && !args.force {
        return Err(Failure::new(format!("cannot export to {dest}: the directory already exists"))
            .hint("to overwrite it, set `force: true`")
            .into());
    }
    if dest_exists {
        host.run_and_record(&command)?
            .map(|output| output.require_success("the export failed"))
            .transpose()?;
        return Ok(Outcome::new());
    }
    let after = remote_info(args, host, &args.repo)?;
    let change = Change::new(Action::Create, Kind::Checkout, dest).field(
        "revision",
        Value::Null,
        after.revision.as_str(),
    );
    host.apply_with_commands(change, &[command])?;
    Ok(Outcome::new())
}

/// Updates or switches an existing checkout to the revision. Local changes are reverted with
/// `force` and are an error without.
fn update(
    args: &Args,
    host: &mut Host,
    dest: &str,
    before: &SvnInfo,
) -> Result<Outcome, ModuleError> {
    let escaped_dest = escape_peg_revision(dest);
    let status = host
        .query(&svn(args, ["status", "--quiet", "--ignore-externals", &escaped_dest]))?
        .require_success("cannot inspect the checkout")?;
    let modified = !status.stdout_text().trim().is_empty();
    if modified && !args.force {
        return Err(Failure::new("ERROR: modified files exist in the repository.")
            .hint("`force: true` discards them")
            .into());
    }
    let url = if args.switch { args.repo.trim_end_matches('/') } else { before.url.as_str() };
    let after = remote_info(args, host, url)?;
    let url_changed = before.url != after.url;
    let mut commands = Vec::new();
    commands.extend(modified.then(|| svn(args, ["revert", "-R", &escaped_dest])));
    commands.extend(
        url_changed.then(|| svn(args, ["switch", "--revision", args.revision.as_str(), url, dest])),
    );
    commands.extend(
        (!url_changed).then(|| svn(args, ["update", "-r", args.revision.as_str(), &escaped_dest])),
    );
    let mut change = Change::new(Action::Update, Kind::Checkout, dest);
    if before.last_changed_revision != after.last_changed_revision {
        change = change.field("revision", before.revision.as_str(), after.revision.as_str());
    }
    if modified {
        change = change.field("local changes", true, false);
    }
    if url_changed {
        change = change.field("repository", before.url.as_str(), after.url.as_str());
    }
    match change.fields.is_empty() {
        // Only other parts of the repository changed, so just update the revision number.
        true if before.revision != after.revision => host.run_unrecorded(&commands)?,
        true => {}
        false => host.apply_with_commands(change, &commands)?,
    }
    Ok(Outcome::new().with("before", before.summary_lines()).with("after", after.summary_lines()))
}

/// Appends `@` to a path whose last component contains one, which svn would otherwise read as a peg
/// revision.
fn escape_peg_revision(dir: &str) -> String {
    if dir.rsplit('/').next().is_some_and(|name| name.contains('@')) {
        format!("{dir}@")
    } else {
        dir.to_string()
    }
}

/// Runs `svn info` on the repository URL at the task's revision.
fn remote_info(args: &Args, host: &mut Host, url: &str) -> Result<SvnInfo, ModuleError> {
    let output = host.query(&svn(args, ["info", "-r", &args.revision, url]))?;
    let text = output.require_success(&format!("cannot query the repository {url}"))?.stdout_text();
    SvnInfo::parse(&text).ok_or_else(|| {
        ModuleError::failed(format!("`svn info` returned no information about {url}: {text}"))
    })
}

/// Runs the given `svn info` command and parses its output; `None` if it fails, as it does outside
/// a checkout.
fn query_info(host: &mut Host, command: &Command) -> Result<Option<SvnInfo>, ModuleError> {
    let output = host.query(command)?;
    Ok(SvnInfo::parse(&output.stdout_text()).filter(|_| output.success()))
}

fn svn<'w>(args: &Args, svn_args: impl IntoIterator<Item = &'w str>) -> Command {
    let program = args
        .executable
        .as_ref()
        .map_or_else(|| "svn".to_string(), |path| path.display().to_string());
    let mut argv = vec![program, "--non-interactive".into(), "--no-auth-cache".into()];
    argv.extend((!args.validate_certs).then(|| "--trust-server-cert".to_string()));
    argv.extend(args.username.iter().flat_map(|name| ["--username".to_string(), name.clone()]));
    argv.extend(args.password.as_ref().map(|_| "--password-from-stdin".to_string()));
    argv.extend(svn_args.into_iter().map(str::to_string));
    let stdin = args.password.as_ref().map(|password| password.clone().into_bytes());
    Command { stdin, environment: vec![("LC_ALL".into(), "C.UTF-8".into())], ..Command::new(argv) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use protocol::arguments::Arguments;
    use serde_json::json;

    /// A mock `svn`, which test machines may lack. The repository has two revisions, and each
    /// checkout records its own.
    const SVN: &str = r#"#!/bin/sh
while case "$1" in --*) true ;; *) false ;; esac; do shift; done
info() { printf 'Path: x\nURL: file:///r\nRevision: %s\nLast Changed Rev: %s\n' "$1" "$1"; }
case "$1" in
  info) if [ "$2" = -r ]; then info "$3"; elif [ -e "$2/at" ]; then info "$(cat "$2/at")"; else exit 1; fi ;;
  checkout) mkdir -p "$5" && echo "$3" >"$5/at" ;;
  update) echo "$3" >"$4/at" ;;
  status) cat "$4/modified" 2>/dev/null || true ;;
  revert) rm "$3/modified" ;;
esac
"#;

    #[test]
    fn checks_out_updates_and_keeps_local_changes() {
        let mut harness = ModuleHarness::new();
        harness.install_program("svn", SVN);
        let args = |revision: u8, force: bool| json!({"repo": "file:///r", "dest": "/scratch/here", "revision": revision, "executable": "/scratch/svn", "force": force});
        let (outcome, _) = harness.assert_converges(&MODULE, args(1, false));
        assert_eq!(
            (return_value_text(&outcome, "before").as_str(), harness.read("here/at").as_deref()),
            ("None", Some("1\n"))
        );
        let (outcome, _) = harness.assert_converges(&MODULE, args(2, false));
        assert_eq!(return_value_text(&outcome, "before"), "['Revision: 1', 'URL: file:///r']");
        assert_eq!(return_value_text(&outcome, "after"), "['Revision: 2', 'URL: file:///r']");
        harness.write("here/modified", "M f\n");
        assert_eq!(
            harness.expect_failure(&MODULE, args(2, false)),
            "ERROR: modified files exist in the repository."
        );
        harness.assert_converges(&MODULE, args(2, true));
        assert_eq!(harness.read("here/modified"), None);
        harness.write("other/f", "");
        let other =
            json!({"repo": "file:///r", "dest": "/scratch/other", "executable": "/scratch/svn"});
        assert!(harness.expect_failure(&MODULE, other).contains("not a subversion repository"));
    }

    #[test]
    fn names_with_an_at_sign_are_not_revisions() {
        assert_eq!(
            ["/srv/a@b", "/srv/a@b/c", "/srv/a"].map(escape_peg_revision),
            ["/srv/a@b@", "/srv/a@b/c", "/srv/a"]
        );
    }

    #[test]
    fn passwords_are_not_on_the_command_line() {
        let given = Value::from_json(
            &json!({"repo": "u", "username": "me", "password": "secret", "validate_certs": true}),
        );
        let args = Args::parse("subversion", given.as_map().expect("an object")).expect("valid");
        let command = svn(&args, ["info", "u"]);
        assert_eq!(
            command.command_line(),
            "svn --non-interactive --no-auth-cache --username me --password-from-stdin info u"
        );
        assert_eq!(command.stdin.as_deref(), Some(&b"secret"[..]));
    }
}
