//! Privilege escalation: builds the command of a `become` method, and handles its prompts and
//! errors.

mod machinectl;

use language::diagnostic::{Diagnostic, Kind, Result};
use tokio::io::{AsyncWrite, AsyncWriteExt};
use transport::{Become, Tail, quote, split_args, validate_user_name};

/// The custom prompt passed to sudo.
const PROMPT: &str = "[engine asks for the sudo password]";

/// The script's message if the user does not exist. The tools' own messages vary by implementation
/// and locale.
pub(crate) const NO_SUCH_USER: &str = "nobody";

/// How to become a user.
#[derive(Debug, Clone)]
pub struct Escalation {
    host: String,
    method: Method,
    user: String,
    argv: Vec<String>,
    password: Option<String>,
    passwords_sent: usize,
    /// True if a login shell parses the command line a second time.
    reparsed_by_shell: bool,
    /// True if the command gets a pseudo-terminal, which sudo may require without using it.
    terminal: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Method {
    Sudo,
    Su,
    Doas,
    Run0,
    Machinectl,
}

impl Escalation {
    /// Builds the command for becoming a user. Fails for an unsupported method or an invalid user
    /// name.
    pub fn new(host: &str, user: &Become) -> Result<Escalation> {
        validate_user_name(&user.user)?;
        let method = match user.method.rsplit('.').next().unwrap_or_default() {
            "sudo" => Method::Sudo,
            "su" => Method::Su,
            "doas" => Method::Doas,
            "run0" => Method::Run0,
            "machinectl" => Method::Machinectl,
            other => {
                return Err(Box::new(
                    Diagnostic::input(format!("become method `{other}` is not supported"))
                        .hint("use `sudo`, `su`, `doas`, `run0` or `machinectl`"),
                ));
            }
        };
        let mut argv = split_args(user.exe.as_deref().unwrap_or(method.name()))?;
        let flags = split_args(user.flags.as_deref().unwrap_or(if method == Method::Sudo {
            "-H -S -n"
        } else {
            ""
        }))?;
        let password =
            user.password.clone().filter(|_| matches!(method, Method::Sudo | Method::Su));
        let reparsed_by_shell =
            method == Method::Sudo && flags.iter().any(|flag| starts_shell(flag));
        match method {
            Method::Sudo => {
                argv.extend(
                    flags.into_iter().filter(|flag| flag != "-n" && flag != "--non-interactive"),
                );
                argv.extend(password.is_none().then(|| "-n".to_owned()));
                argv.extend(
                    ["-S", "-p", PROMPT, "-u", &user.user, "--", "sh", "-c"].map(str::to_owned),
                );
            }
            Method::Su => {
                argv.extend(flags);
                argv.extend([user.user.clone(), "-c".to_owned()]);
            }
            Method::Doas => {
                argv.extend(flags);
                argv.extend(["-n", "-u", &user.user, "sh", "-c"].map(str::to_owned));
            }
            Method::Run0 => {
                argv.extend(["--no-ask-password".to_owned(), format!("--user={}", user.user)]);
                argv.extend(flags);
                argv.extend(["sh", "-c"].map(str::to_owned));
            }
            Method::Machinectl => {
                argv.extend(["-q", "--no-ask-password", "shell"].map(str::to_owned));
                argv.extend(flags);
                argv.extend([format!("{}@", user.user), "/bin/sh".to_owned(), "-c".to_owned()]);
            }
        }
        Ok(Escalation {
            host: host.to_owned(),
            method,
            user: user.user.clone(),
            argv,
            password,
            passwords_sent: 0,
            reparsed_by_shell,
            terminal: false,
        })
    }

    /// Returns a copy that runs sudo in a pseudo-terminal, with no password given yet.
    pub(crate) fn with_terminal(&self) -> Escalation {
        Escalation { terminal: self.may_run_sudo(), passwords_sent: 0, ..self.clone() }
    }

    /// Returns true if sudo failed with a message that mentions a `tty`, in whatever language, so
    /// that a retry with a terminal may succeed.
    pub(crate) fn wants_terminal(&self, error: &Diagnostic) -> bool {
        let mentions_tty = |line: &String| line.to_lowercase().contains("tty");
        self.may_run_sudo()
            && !self.terminal
            && self.passwords_sent == 0
            && error.notes.iter().any(mentions_tty)
    }

    /// Returns the shell line of `wrap`, after a check that the user exists; if not, it prints
    /// `marker` followed by `NO_SUCH_USER` and exits.
    pub(crate) fn wrap_with_user_check(&self, script: &str, marker: &str) -> String {
        // sudo accepts `#UID`, which is not a user name.
        if self.user.starts_with('#') {
            return self.wrap(script);
        }
        let user = quote(&self.user);
        let user_exists_test =
            format!("id -u {user} >/dev/null 2>&1 || id -u -- {user} >/dev/null 2>&1");
        format!(
            "if {user_exists_test}; then :; else echo; echo {}; exit 0; fi; {}",
            quote(&format!("{marker}{NO_SUCH_USER}")),
            self.wrap(script)
        )
    }

    /// Returns the shell line that runs `script` as the `become` user, or directly if the login
    /// user is that user already.
    pub(crate) fn wrap(&self, script: &str) -> String {
        // su passes the command to the user's login shell, which may not be POSIX.
        let script = match self.method {
            Method::Su => format!("sh -c {}", quote(script)),
            // systemd may expand `$` in the command line of a unit.
            Method::Run0 => octal_escaped_eval(script),
            _ if self.reparsed_by_shell => octal_escaped_eval(script),
            _ => script.to_owned(),
        };
        let quoted_args: Vec<String> = self.argv.iter().map(|word| quote(word)).collect();
        // su's prompt is matched as text, so it must be in English.
        let locale_prefix =
            if self.method == Method::Su && self.password.is_some() { "env LC_ALL=C " } else { "" };
        let user = quote(&self.user);
        let line = match self.method {
            Method::Machinectl => machinectl::command_line(&quoted_args.join(" ")),
            _ => format!("exec {locale_prefix}{} \"$b\"", quoted_args.join(" ")),
        };
        let line = if self.terminal { wrap_in_terminal(&line) } else { line };
        format!(
            "b={}; if [ \"$(id -un)\" = {user} ]; then exec sh -c \"$b\"; fi; {line}",
            quote(&script)
        )
    }

    /// Returns the escalation command as a quoted shell line, for messages.
    pub fn command_line(&self) -> String {
        self.argv.iter().map(|word| quote(word)).collect::<Vec<_>>().join(" ")
    }

    /// Returns true if the command may run sudo, which can demand a terminal and record the input
    /// and output. `become_exe: sudo su -` runs it with another method.
    pub(crate) fn may_run_sudo(&self) -> bool {
        self.method == Method::Sudo
            || self.argv.first().is_some_and(|exe| exe != self.method.name())
    }

    /// Returns the text that identifies a password prompt.
    fn prompt(&self) -> &'static str {
        if self.method == Method::Sudo { PROMPT } else { "assword:" }
    }

    /// Returns stderr without the password prompt that was answered.
    pub(crate) fn without_prompt(&self, stderr: Vec<u8>) -> Vec<u8> {
        let prompt = if self.method == Method::Sudo { PROMPT } else { "Password: " };
        if self.passwords_sent == 0 {
            return stderr;
        }
        // sudo-rs puts a custom prompt in front of PAM's.
        for prompt in [format!("[sudo: {prompt}] Password: ").as_str(), prompt] {
            if let Some(at) =
                stderr.windows(prompt.len()).position(|part| part == prompt.as_bytes())
            {
                return [&stderr[..at], &stderr[at + prompt.len()..]].concat();
            }
        }
        stderr
    }

    /// Returns the error that explains a failed escalation, from its `stderr`, the host's
    /// other output `unexpected_lines` and the exit code.
    pub(crate) fn escalation_error(
        &self,
        stderr: &str,
        unexpected_lines: Vec<String>,
        code: i32,
    ) -> Diagnostic {
        let (name, user, host) = (self.method.name(), &self.user, &self.host);
        let stderr_contains_any = |words: &[&str]| words.iter().any(|word| stderr.contains(word));
        let failure = |summary: String| Diagnostic::new(Kind::Failed, summary);
        let has_no_shell =
            unexpected_lines.iter().any(|line| line.contains("account is currently not available"));
        let error = if has_no_shell {
            failure(format!(
                "{name} to `{user}` failed on {host}: the login user or the target user has no login shell"
            ))
        } else if stderr_contains_any(&[
            "not in the sudoers",
            "not allowed to",
            "may not run",
            "I'm afraid I can't do that",
            "Operation not permitted",
        ]) {
            failure(format!("the login user may not become `{user}` on {host}"))
                .hint(format!("the host's {name} configuration must allow it"))
        } else if stderr_contains_any(&[
            "unknown user",
            "does not exist",
            "no passwd entry",
            "unknown user:",
        ]) {
            self.unknown_user_error()
        } else if code == 127 && self.terminal {
            failure(format!("sudo requires a terminal on {host}, which needs the program `script`"))
                .hint("install util-linux (util-linux-script on Fedora and RHEL 10), or ask an administrator to set `!requiretty`")
        } else if code == 127 || stderr_contains_any(&["command not found", ": not found"]) {
            failure(format!("{name} is not installed on {host}"))
                .hint("set `become_method`, or log in as the user with `ansible_user`")
        } else if self.passwords_sent > 0 {
            self.wrong_password_error()
        } else if self.method == Method::Doas
            || matches!(self.method, Method::Run0 | Method::Machinectl)
                && stderr_contains_any(&["nteractive authentication", "Access denied"])
            || stderr_contains_any(&[
                "password is required",
                "authentication is required",
                "uthentication fail",
                "uthentication token",
                "a terminal is required",
            ])
        {
            self.missing_password_error()
        } else {
            failure(format!("{name} to `{user}` failed on {host}"))
        };
        let error = transport::last_lines(&stderr.replace(PROMPT, ""))
            .into_iter()
            .chain(unexpected_lines)
            .fold(error, Diagnostic::note);
        error.note(format!("{name} ended with exit code {code}"))
    }

    /// Returns the error for a user that does not exist.
    pub(crate) fn unknown_user_error(&self) -> Diagnostic {
        Diagnostic::new(
            Kind::NoUser,
            format!("user `{}` does not exist on {}", self.user, self.host),
        )
        .hint("if a task creates the user, that task must run first")
    }

    /// Names the user whose password the method asks for by default.
    fn password_owner(&self) -> String {
        if self.method == Method::Su { format!("`{}`", self.user) } else { "the login user".into() }
    }

    fn wrong_password_error(&self) -> Diagnostic {
        Diagnostic::new(
            Kind::Failed,
            format!(
                "wrong {} password for {} on {}",
                self.method.name(),
                self.password_owner(),
                self.host
            ),
        )
        .with_ansible_message(format!("Incorrect {} password", self.method.name()))
        .hint("enter it with `-K`, or set `ansible_become_password`")
    }

    fn missing_password_error(&self) -> Diagnostic {
        let error = Diagnostic::new(
            Kind::Failed,
            format!(
                "{} needs the password of {} on {}",
                self.method.name(),
                self.password_owner(),
                self.host
            ),
        )
        .with_ansible_message(format!("Missing {} password", self.method.name()));
        match self.method {
            Method::Doas => {
                error.hint("doas takes passwords only at a terminal: add `permit nopass` to doas.conf, or use `become_method: sudo`")
            }
            Method::Run0 | Method::Machinectl => {
                error.hint("polkit takes passwords only at a terminal: add a polkit rule that allows the login user without one, or use `become_method: sudo`")
            }
            Method::Sudo | Method::Su => error.hint("give it with `-K` or `ansible_become_password`"),
        }
    }
}

/// Returns true if this flag makes sudo start the user's shell, which parses the command line
/// again.
fn starts_shell(flag: &str) -> bool {
    let short = flag.strip_prefix('-').filter(|rest| !rest.starts_with('-'));
    matches!(flag, "--login" | "--shell")
        || short.is_some_and(|letters| letters.contains(['i', 's']))
}

/// Wraps a script in `eval` with `$`, quotes, backslashes and newlines as octal escapes, so that it
/// survives the extra shell of `sudo -i` or `-s`: sudo escapes every character for that but the
/// dollar.
fn octal_escaped_eval(script: &str) -> String {
    let escaped_chars = script.chars().map(|c| match c {
        '$' | '"' | '`' | '\\' | '\'' | '\n' => format!("\\0{:03o}", c as u32),
        other => other.to_string(),
    });
    format!("eval \"`printf %b '{}'`\"", escaped_chars.collect::<String>())
}

/// Wraps a shell line in `script`, so that it gets a pseudo-terminal while stdin, stdout and stderr
/// stay what they are.
fn wrap_in_terminal(line: &str) -> String {
    let inner_command = format!("{line} <&3 >&4 2>&5 3<&- 4>&- 5>&-");
    format!(
        "export b; SHELL=/bin/sh exec script -qec {} /dev/null 3<&0 4>&1 5>&2 </dev/null >/dev/null",
        quote(&inner_command)
    )
}

impl Method {
    fn name(self) -> &'static str {
        match self {
            Method::Sudo => "sudo",
            Method::Su => "su",
            Method::Doas => "doas",
            Method::Run0 => "run0",
            Method::Machinectl => "machinectl",
        }
    }
}

/// A password to send in response to a prompt.
pub(crate) struct PasswordReply(String);

impl PasswordReply {
    /// Writes the password and a newline to stdin. Ignores errors, as the program's exit then
    /// reports the failure.
    pub(crate) async fn write_password(self, stdin: &mut (impl AsyncWrite + Unpin)) {
        let _ = stdin.write_all(format!("{}\n", self.0).as_bytes()).await;
        let _ = stdin.flush().await;
    }
}

/// Waits until `sudo` or `su` prompts for a password on stderr, and returns the password to write.
/// Never returns if `escalation` is `None`.
///
/// # Errors
/// No password is configured, or the prompt appears a second time.
pub(crate) async fn wait_for_prompt(
    escalation: Option<&mut Escalation>,
    stderr: &Tail,
) -> Result<PasswordReply> {
    let Some(escalation) = escalation else { return std::future::pending().await };
    stderr.wait_for_text(escalation.prompt(), escalation.passwords_sent + 1).await;
    match &escalation.password {
        None => Err(Box::new(escalation.missing_password_error())),
        Some(_) if escalation.passwords_sent > 0 => {
            Err(Box::new(escalation.wrong_password_error()))
        }
        Some(password) => {
            escalation.passwords_sent += 1;
            Ok(PasswordReply(password.clone()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn become_user(method: &str, password: Option<&str>) -> Become {
        Become {
            method: method.into(),
            user: "app".into(),
            exe: None,
            flags: None,
            password: password.map(Into::into),
        }
    }

    #[test]
    fn command_lines() {
        let line = |user: &Become| Escalation::new("web", user).unwrap().wrap("echo 'x'");
        let sudo = line(&become_user("sudo", None));
        assert!(sudo.ends_with(r#"; exec sudo -H -S -n -S -p '[engine asks for the sudo password]' -u app -- sh -c "$b""#), "{sudo}");
        let secret = line(&become_user("ansible.builtin.sudo", Some("hunter2")));
        assert!(!secret.contains("-n ") && !secret.contains("hunter2"), "{secret}");
        assert!(line(&become_user("su", None)).ends_with(r#"fi; exec su app -c "$b""#));
        assert!(line(&become_user("doas", None)).ends_with(r#"exec doas -n -u app sh -c "$b""#));
        let run0 = line(&become_user("community.general.run0", Some("hunter2")));
        assert!(run0.ends_with(r#"exec run0 --no-ask-password --user=app sh -c "$b""#), "{run0}");
        assert!(Escalation::new("web", &become_user("pbrun", None)).is_err());
        assert!(
            Escalation::new("web", &Become { user: "-x".into(), ..become_user("sudo", None) })
                .is_err()
        );
    }

    #[test]
    fn scripts_come_through_a_shell_that_reads_them_first() {
        let flagged = |flags: &str| {
            Escalation::new(
                "web",
                &Become { flags: Some(flags.into()), ..become_user("sudo", None) },
            )
            .unwrap()
        };
        assert!(
            flagged("-i").reparsed_by_shell
                && flagged("-Hs").reparsed_by_shell
                && flagged("--login").reparsed_by_shell
                && !flagged("-H -S -n").reparsed_by_shell
        );
        let script = "v='it is'; echo \"$v $(echo `echo 5`) a\\\\b\" \n echo more";
        let out = |line: &str| {
            std::process::Command::new("sh").args(["-c", line]).output().unwrap().stdout
        };
        let plain = out(script);
        // Mimic sudo, which backslash-escapes everything except letters, digits, `_`, `-` and `$`.
        let escaped: String = octal_escaped_eval(script)
            .chars()
            .flat_map(|c| {
                (!c.is_alphanumeric() && !"_-$".contains(c)).then_some('\\').into_iter().chain([c])
            })
            .collect();
        assert_eq!(
            String::from_utf8(out(&format!("sh -c {escaped}"))).unwrap(),
            String::from_utf8(plain).unwrap()
        );
    }

    #[test]
    #[ignore = "needs script, from util-linux"]
    fn a_terminal_leaves_streams_alone() {
        let line = format!(
            "b=x; {}",
            wrap_in_terminal("exec sh -c 'cat; tty </dev/tty >/dev/null && echo \"terminal $b\"'")
        );
        let mut child = std::process::Command::new("sh");
        let mut child = child
            .args(["-c", &line])
            .stdin(std::process::Stdio::piped())
            .stdout(std::process::Stdio::piped())
            .spawn()
            .unwrap();
        std::io::Write::write_all(&mut child.stdin.take().unwrap(), b"a\r\x04\nb\n").unwrap();
        assert_eq!(child.wait_with_output().unwrap().stdout, b"a\r\x04\nb\nterminal x\n");
    }

    #[test]
    fn no_escalation_if_already_the_target_user() {
        let own = std::process::Command::new("id").arg("-un").output().unwrap();
        let user = Become {
            user: String::from_utf8(own.stdout).unwrap().trim().into(),
            exe: Some("/no/such/sudo".into()),
            ..become_user("sudo", None)
        };
        let line = Escalation::new("web", &user).unwrap().wrap("echo \"it's $((1+1))\"");
        let out = std::process::Command::new("sh").args(["-c", &line]).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&out.stdout), "it's 2\n");
    }

    #[test]
    fn refusals_are_reported() {
        let table = [
            (
                "sudo: a password is required\n",
                1,
                "sudo needs the password of the login user on web",
            ),
            (
                "sudo: unknown user app\nsudo: error initializing audit plugin",
                1,
                "user `app` does not exist on web",
            ),
            ("sh: 1: exec: sudo: not found\n", 127, "sudo is not installed on web"),
            ("me is not in the sudoers file.\n", 1, "the login user may not become `app` on web"),
            (
                "sudo: interactive authentication is required\n",
                1,
                "sudo needs the password of the login user on web",
            ),
            (
                "sudo: I'm sorry me. I'm afraid I can't do that\n",
                1,
                "the login user may not become `app` on web",
            ),
            ("odd\n", 1, "sudo to `app` failed on web"),
        ];
        for (stderr, code, summary) in table {
            let error = Escalation::new("web", &become_user("sudo", None))
                .unwrap()
                .escalation_error(stderr, vec![], code);
            // The host is reachable, so only its tasks fail, and `rescue` and `ignore_errors`
            // apply.
            let kind = if summary.starts_with("user") { Kind::NoUser } else { Kind::Failed };
            assert_eq!((error.summary.as_str(), error.kind), (summary, kind));
        }
        let noise = vec!["This account is currently not available.".to_owned()];
        let closed = Escalation::new("web", &become_user("su", None))
            .unwrap()
            .escalation_error("", noise, 1);
        assert_eq!(
            closed.summary,
            "su to `app` failed on web: the login user or the target user has no login shell"
        );
    }
}
