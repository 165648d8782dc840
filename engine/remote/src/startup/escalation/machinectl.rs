//! Runs a script through `machinectl shell` with its standard streams and exit code intact.
//!
//! `machinectl` offers only a pseudo-terminal, which merges the output streams, reacts to control
//! characters and drops the exit code. The streams therefore pass through named pipes. The other
//! user must be able to open them, so they have random names in a directory that cannot be listed.
//! Their path is sent through the terminal, because a command line is visible to all users.

use transport::quote;

/// Creates the pipes, stores the script `$b` next to them, and connects them to this shell's
/// streams. Descriptor 4 is the terminal's input, which must stay open until the session ends.
const CONNECT_PIPES: &str = concat!(
    r#"d=$(mktemp -d /tmp/engine-XXXXXXXX) || exit 1; trap 'rm -rf "$d"' EXIT; trap 'exit 1' HUP PIPE TERM; "#,
    r#"p=$d/$(od -An -N16 -tx1 /dev/urandom | tr -dc 0-9a-f); [ ${#p} -gt 50 ] && "#,
    r#"mkfifo -m 600 "$d/keys" && mkfifo -m 666 "$p.0" "$p.1" "$p.2" && "#,
    r#"printf %s "$b" >"$p.sh" && chmod 644 "$p.sh" && chmod 711 "$d" || exit 1; exec 3<&0; "#,
    r#"cat <&3 >"$p.0" 2>/dev/null & i=$!; cat "$p.1" & o=$!; cat "$p.2" >&2 & e=$!; exec 4<>"$d/keys""#,
);

/// Runs as the other user. The terminal discards early input and late output, so each message is
/// part of a handshake.
const SESSION: &str = r#"echo engine ready; read -r p; sh "$p.sh" <"$p.0" >"$p.1" 2>"$p.2"; echo "engine status $?"; read -r p"#;

/// Replies to the messages of `SESSION`, and prints the script's exit code.
const REPLY: &str = concat!(
    r#"while read -r l; do case $l in (*'engine ready'*) echo "$p" >&4;; "#,
    r#"(*'engine status'*) echo >&4; echo "${l##*status}";; esac; done | tr -dc 0-9"#,
);

/// Waits for the remaining output, unless the script never ran.
const FINISH: &str = r#"kill $i 2>/dev/null; if [ -n "$c" ]; then wait $o $e; else kill $o $e 2>/dev/null; fi; exit "${c:-1}""#;

/// Returns the shell line that runs the script in the variable `b`. `command` is the quoted
/// `machinectl` command line, up to and including `sh -c`.
pub(super) fn command_line(command: &str) -> String {
    format!("{CONNECT_PIPES}; c=$({command} {} <&4 | {REPLY}); {FINISH}", quote(SESSION))
}
