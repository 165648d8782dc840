//! Runs commands directly over the transport, for hosts that have only a shell.

use crate::startup::launcher::Launcher;
use crate::startup::shell::{CaptureStderr, MARK, Shell};
use futures::future::BoxFuture;
use host::Output;
use language::diagnostic::{Diagnostic, Result};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use transport::{Become, Tail, connection_lost_error};

/// Runs a command line with `sh` as a user and waits for it to exit.
pub(crate) fn run<'a>(
    launcher: Launcher<'a>,
    user: Option<&'a Become>,
    command_line: &'a str,
) -> BoxFuture<'a, Result<Output>> {
    Box::pin(async move {
        let host = launcher.host();
        let capture: CaptureStderr = |_, stderr| Tail::follow(stderr, usize::MAX);
        let Shell { mut stdin, mut stdout, stderr_tail, exit_code, escalation, .. } =
            if user.is_some() {
                // The marker separates the command's output and exit code from those of sudo.
                let script = format!("echo; echo {MARK}ready; {command_line}");
                launcher.launch(user, &script, capture).await?.0
            } else {
                Shell::new(host, launcher.open_channel(command_line).await?, None, capture)
            };
        // The command gets no input. If either stream is broken, the exit code shows why.
        let _ = stdin.shutdown().await;
        drop(stdin);
        let mut output = Output::default();
        let _ = stdout.read_to_end(&mut output.stdout).await;
        output.code = exit_code.await;
        stderr_tail.wait_for_eof().await;
        if output.code == 255 && !launcher.transport.is_alive().await {
            let lines = stderr_tail.last_lines().into_iter();
            return Err(Box::new(lines.fold(connection_lost_error(host), Diagnostic::note)));
        }
        output.stderr = match escalation {
            Some(escalation) => escalation.without_prompt(stderr_tail.bytes()),
            None => stderr_tail.bytes(),
        };
        Ok(output)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use transport::{Connection, ConnectionKind};

    async fn run_locally(user: Option<&Become>, line: &str) -> Result<Output> {
        let connection = Connection { host: "web".into(), kind: ConnectionKind::Local };
        crate::Remotes::new(Default::default()).run_raw(&connection, user, line).await
    }

    /// A fake sudo that prints the `-p` prompt and accepts the password `open sesame`.
    const SUDO: &str = r#"#!/bin/sh
prompt=; noask=
while [ "$1" != -- ]; do case $1 in -p) prompt=$2; shift;; -n) noask=1;; esac; shift; done; shift
[ -z "$noask" ] || { echo "sudo: a password is required" >&2; exit 1; }
for try in 1 2; do
  printf %s "$prompt" >&2
  read -r word || { echo "sudo: no password was provided" >&2; exit 1; }
  [ "$word" != "open sesame" ] || exec "$@"
  echo "Sorry, try again." >&2
done
exit 1
"#;

    #[tokio::test]
    async fn passwords_are_sent_when_prompted() {
        let dir = tempfile::tempdir().unwrap();
        let sudo = dir.path().join("fake sudo");
        std::fs::write(&sudo, SUDO).unwrap();
        let raw = |password: Option<&str>| {
            let user = Become {
                method: "sudo".into(),
                user: "daemon".into(),
                exe: Some(format!("sh '{}'", sudo.display())),
                flags: None,
                password: password.map(Into::into),
            };
            async move { run_locally(Some(&user), "cat; echo done; echo odd >&2; exit 4").await }
        };
        let out = raw(Some("open sesame")).await.unwrap();
        assert_eq!(
            (out.code, out.stdout_text().as_str(), out.stderr_text().as_str()),
            (4, "done\n", "odd\n")
        );
        let refused = raw(Some("guess")).await.unwrap_err();
        assert_eq!(
            (refused.summary.as_str(), refused.ansible_message()),
            ("wrong sudo password for the login user on web", "Incorrect sudo password")
        );
        assert_eq!(
            raw(None).await.unwrap_err().summary,
            "sudo needs the password of the login user on web"
        );
    }

    #[tokio::test]
    async fn output_is_complete() {
        let out =
            run_locally(None, "head -c 300000 /dev/zero; head -c 100000 /dev/zero >&2; kill -9 $$")
                .await
                .unwrap();
        assert_eq!((out.code, out.stdout.len(), out.stderr.len()), (137, 300_000, 100_000));
    }
}
