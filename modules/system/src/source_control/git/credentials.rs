//! Keeps secrets out of git's command lines, which every user on a machine can read.

use host::Command;
use host::clients::http::{url_credentials, without_credentials};

/// Takes the place of a secret until it is written to git's config file.
const PLACEHOLDER: &str = "engine-held-back";
/// The `GIT_EDITOR` script. It replaces [`PLACEHOLDER`] with the value, using only shell built-ins
/// to handle the value.
const EDITOR_SCRIPT: &str = "f() { umask 077; while IFS= read -r l || [ -n \"$l\" ]; do \
    case $l in *engine-held-back*) l=\"${l%%engine-held-back*}$ENGINE_GIT_VALUE${l#*engine-held-back}\" ;; esac; printf '%s\\n' \"$l\"; \
    done <\"$1\" >\"$1.engine\" && cat \"$1.engine\" >\"$1\"; rm -f \"$1.engine\"; }; f";
/// The credential helper that supplies the login to git.
const CREDENTIAL_HELPER: &str = "!f() { [ \"$1\" = get ] && printf 'username=%s\\npassword=%s\\n' \"$ENGINE_GIT_USER\" \"$ENGINE_GIT_PASSWORD\"; }; f";

/// A repository URL, with its credentials split off because git passes URLs to its subprocesses
/// unchanged.
pub(super) struct RepoUrl {
    pub(super) url: String,
    login: Option<(String, String)>,
}

impl RepoUrl {
    /// Splits an HTTP(S) repository URL into its credentials and the URL without the password. An
    /// absolute path becomes a `file` URL, as in Ansible, because git ignores `--depth` for a path.
    pub(super) fn parse(repo: &str) -> RepoUrl {
        let login = url_credentials(repo).filter(|_| repo.starts_with("http"));
        let url = match &login {
            Some(_) => without_credentials(repo),
            None if repo.starts_with('/') => format!("file://{repo}"),
            None => repo.to_string(),
        };
        RepoUrl { url, login }
    }

    pub(super) fn has_credentials(&self) -> bool {
        self.login.is_some()
    }

    /// Returns the `-c credential.…helper` options and the environment variables that pass the
    /// credentials to git; both empty without credentials.
    pub(super) fn credential_helper_options(&self) -> (Vec<String>, Vec<(String, String)>) {
        let Some((user, password)) = &self.login else { return Default::default() };
        let server = self
            .url
            .match_indices('/')
            .nth(2)
            .map_or(self.url.as_str(), |(end, _)| &self.url[..end]);
        // The empty helper clears all configured helpers, which would store the password.
        let options = ["", CREDENTIAL_HELPER]
            .iter()
            .flat_map(|helper| ["-c".to_string(), format!("credential.{server}.helper={helper}")]);
        let variables = [("ENGINE_GIT_USER", user), ("ENGINE_GIT_PASSWORD", password)];
        (
            options.collect(),
            variables.map(|(name, value)| (name.to_string(), value.clone())).to_vec(),
        )
    }
}

/// Returns two commands that write a secret into git's config without it appearing on a command
/// line. `set_command` builds the command that stores a placeholder; `edit`, a `git config --edit`
/// of the same file, replaces it.
pub(crate) fn write_secret_commands(
    value: &str,
    set_command: impl FnOnce(&str) -> Command,
    edit: Command,
) -> [Command; 2] {
    let editor_env = [
        ("GIT_EDITOR".to_string(), EDITOR_SCRIPT.to_string()),
        ("ENGINE_GIT_VALUE".to_string(), quote_config_value(value)),
    ];
    [
        set_command(PLACEHOLDER),
        Command {
            environment: edit.environment.iter().cloned().chain(editor_env).collect(),
            ..edit
        },
    ]
}

/// Escapes and, if needed, quotes a value for a git config file.
fn quote_config_value(value: &str) -> String {
    let escaped =
        value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").replace('\t', "\\t");
    let is_safe_unquoted = value.trim() == value && !value.contains([';', '#']);
    if is_safe_unquoted { escaped } else { format!("\"{escaped}\"") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base64::Engine as _;
    use contract::test_support::{ModuleHarness, Server};
    use serde_json::json;

    #[test]
    fn values_are_written_as_they_are() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("config").display().to_string();
        let run = |command: &Command| {
            assert!(!command.command_line().contains("s3cret"), "{}", command.command_line());
            let mut process = std::process::Command::new(&command.argv[0]);
            process
                .args(&command.argv[1..])
                .envs(command.environment.iter().map(|(name, value)| (name, value)));
            let output = process.output().expect("git runs");
            assert!(output.status.success(), "{}: {output:?}", command.command_line());
            String::from_utf8(output.stdout).expect("text")
        };
        let git =
            |words: &[&str]| Command::new([&["git", "config", "--file", &file], words].concat());
        run(&git(&["a.other", "stays % \\ \"so\""]));
        for value in [
            "https://me:s3cret@host/x?a=1",
            "s3cret \\n \"b\" ; # $HOME %s",
            " s3cret `id` ",
            "s3cret\n\tand more",
        ] {
            write_secret_commands(value, |value| git(&["a.b", value]), git(&["--edit"]))
                .iter()
                .for_each(|step| drop(run(step)));
            assert_eq!(run(&git(&["--get", "a.b"])), format!("{value}\n"));
        }
        assert_eq!(run(&git(&["--get", "a.other"])), "stays % \\ \"so\"\n");
        assert_eq!(
            std::fs::read_dir(dir.path()).expect("there").count(),
            1,
            "nothing is left beside it"
        );
    }

    #[test]
    fn server_receives_the_url_credentials() {
        let server = Server::start(&[(
            "/r/info/refs?service=git-upload-pack",
            "401 Unauthorized\r\nWWW-Authenticate: Basic realm=x",
            "",
        )]);
        let repo = server.url.replace("//", "//me:p%40s3cret@") + "/r";
        let mut harness = ModuleHarness::new();
        let message = harness.expect_failure(
            &crate::source_control::git::MODULE,
            json!({"repo": repo, "dest": "/scratch/here"}),
        );
        assert!(
            message.contains(&format!("cannot query the repository {}/r", server.url))
                && !message.contains("s3cret"),
            "{message}"
        );
        let login = base64::engine::general_purpose::STANDARD.encode("me:p@s3cret");
        assert!(
            server.requests().iter().any(|request| request.contains(&login)),
            "{:?}",
            server.requests()
        );
    }
}
