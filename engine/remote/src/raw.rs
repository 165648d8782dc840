//! Runs commands directly over the transport, for hosts that have only a shell.

use super::bootstrap::MARK;
use super::escalation;
use super::escalation::Escalation;
use futures::future::BoxFuture;
use host::Output;
use language::diagnostic::{Diagnostic, Result};
use std::pin::pin;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use transport::{Become, Channel, Tail, Transport, connection_lost_error, last_lines};

/// Runs a command line with `sh` as a user and waits for it to exit.
pub(crate) fn run<'a>(
    host: &'a str,
    transport: &'a Transport,
    user: Option<&'a Become>,
    command_line: &'a str,
) -> BoxFuture<'a, Result<Output>> {
    Box::pin(async move {
        let mut escalation = user.map(|user| Escalation::new(host, user)).transpose()?;
        // The marker separates the command's output and exit code from those of sudo.
        let script = escalation.as_ref().map_or_else(
            || command_line.to_owned(),
            |escalation| escalation.wrap(&format!("echo {MARK}; {command_line}")),
        );
        let Channel { stdin, mut stdout, stderr, exit_code } =
            transport.start(host, &script).await?;
        let stderr_tail = Tail::follow(stderr, usize::MAX);
        // The command gets no input; stdin stays open only for a password.
        let mut stdin = escalation.as_ref().is_some_and(Escalation::has_password).then_some(stdin);
        let mut stdout_bytes = Vec::new();
        {
            let mut read_stdout = pin!(stdout.read_to_end(&mut stdout_bytes));
            loop {
                tokio::select! {
                    _ = &mut read_stdout => break,
                    prompted = escalation::wait_for_prompt(escalation.as_mut(), &stderr_tail) => {
                        let prompted = prompted?;
                        if let Some(mut stdin) = stdin.take() {
                            prompted.write_password(&mut stdin).await;
                            let _ = stdin.shutdown().await;
                        }
                    }
                }
            }
        }
        drop(stdin);
        let code = exit_code.await;
        stderr_tail.wait_for_eof().await;
        if code == 255 && !transport.is_alive().await {
            return Err(Box::new(
                stderr_tail
                    .last_lines()
                    .into_iter()
                    .fold(connection_lost_error(host), Diagnostic::note),
            ));
        }
        let Some(escalation) = escalation else {
            return Ok(Output {
                code,
                stdout: stdout_bytes,
                stderr: stderr_tail.bytes(),
                ..Output::default()
            });
        };
        match output_after_marker(&stdout_bytes) {
            Some(stdout) => Ok(Output {
                code,
                stdout,
                stderr: escalation.without_prompt(stderr_tail.bytes()),
                ..Output::default()
            }),
            None => Err(Box::new(escalation.escalation_error(
                &stderr_tail.text(),
                last_lines(&String::from_utf8_lossy(&stdout_bytes)),
                code,
            ))),
        }
    })
}

/// Returns the output after the marker that shows that privilege escalation succeeded; `None` if
/// there is no marker.
fn output_after_marker(out: &[u8]) -> Option<Vec<u8>> {
    let marker = format!("{}\n", MARK.trim_end());
    let offset = out.windows(marker.len()).position(|part| part == marker.as_bytes())?;
    Some(out[offset + marker.len()..].to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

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
                user: "someone".into(),
                exe: Some(format!("sh '{}'", sudo.display())),
                flags: None,
                password: password.map(Into::into),
            };
            async move {
                run("web", &Transport::Local, Some(&user), "cat; echo done; echo odd >&2; exit 4")
                    .await
            }
        };
        let out = raw(Some("open sesame")).await.unwrap();
        assert_eq!(
            (out.code, out.stdout_text().as_str(), out.stderr_text().as_str()),
            (4, "done\n", "odd\n")
        );
        let refused = raw(Some("guess")).await.unwrap_err();
        assert_eq!(
            (refused.summary.as_str(), refused.ansible_message()),
            ("wrong sudo password for `someone` on web", "Incorrect sudo password")
        );
        assert_eq!(
            raw(None).await.unwrap_err().summary,
            "sudo needs a password for `someone` on web"
        );
    }

    #[tokio::test]
    async fn output_is_complete() {
        let out = run(
            "web",
            &Transport::Local,
            None,
            "head -c 300000 /dev/zero; head -c 100000 /dev/zero >&2; kill -9 $$",
        )
        .await
        .unwrap();
        assert_eq!((out.code, out.stdout.len(), out.stderr.len()), (137, 300_000, 100_000));
    }
}
