//! Shares one connection to a jump host among all hosts behind it. sshd drops connections if many
//! arrive at once (`MaxStartups` in sshd_config(5)), but forwards any number over one connection.

use super::{Ssh, quote};
use data_encoding::HEXLOWER;
use fancy_regex::Regex;
use sha2::{Digest, Sha256};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{LazyLock, Mutex, PoisonError};
use std::time::Duration;

/// The ssh options that take a value (ssh(1)).
const OPTIONS_WITH_VALUE: &str = "BbcDEeFIiJLlmOoPpQRSWw";
/// Matches ssh's `-W %h:%p` forwarding option.
static FORWARD_OPTION: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r#"\s-W\s*['"]?\[?%h\]?:%p['"]?"#).ok());
/// The control sockets of jump hosts for which sharing failed in this run. Each host connects to
/// these separately.
static UNSHAREABLE_SOCKETS: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// A jump host found in ssh's arguments.
#[derive(Debug, PartialEq, Eq)]
struct JumpHost {
    /// The arguments that specify the jump host.
    arg_range: Range<usize>,
    /// The program that connects to the jump host, in shell syntax.
    program: String,
    /// The program's arguments, including the forwarding to the target.
    args_with_forward: String,
    /// The same arguments without the forwarding, for logging in to the jump host.
    args_without_forward: String,
}

impl JumpHost {
    /// Finds the jump host in ssh's arguments (`-J`, `ProxyJump`, `ProxyCommand`). Returns `None`
    /// if there is none, or if it is not a plain `ssh -W` whose connection can be shared.
    fn find(args: &[String], client: &str) -> Option<JumpHost> {
        let config_file =
            parse_ssh_options(args).find(|(option, ..)| *option == 'F').map(|(_, file, _)| file);
        let (line, arg_range) =
            parse_ssh_options(args).find_map(|(option, value, arg_range)| match option {
                'J' => Some((proxy_command(value, client, config_file), arg_range)),
                'o' => {
                    let (name, value) = value.trim_start().split_once(['=', ' '])?;
                    let value = value.trim_start_matches(['=', ' ']);
                    match name.to_ascii_lowercase().as_str() {
                        "proxyjump" => Some((proxy_command(value, client, config_file), arg_range)),
                        "proxycommand" => Some((value.to_owned(), arg_range)),
                        _ => None,
                    }
                }
                _ => None,
            })?;
        let (program, rest) =
            line.trim().strip_prefix("exec ").unwrap_or(line.trim()).split_once(' ')?;
        let args_with_forward = format!(" {rest}");
        let forward_option = FORWARD_OPTION.as_ref()?.find(&args_with_forward).ok()??;
        let args_without_forward = [
            &args_with_forward[..forward_option.start()],
            &args_with_forward[forward_option.end()..],
        ]
        .concat();
        // Do not share if the command has other `%` tokens, which differ per host, runs further
        // commands, or already uses connection sharing.
        let is_unshareable = args_without_forward.contains(['%', '|', ';', '&', '\n'])
            || args_without_forward.contains("Control")
            || args_without_forward.contains(" -S");
        let is_ssh = program.rsplit('/').next() == Some("ssh");
        (is_ssh && !is_unshareable).then(|| JumpHost {
            arg_range,
            program: program.to_owned(),
            args_with_forward,
            args_without_forward,
        })
    }

    /// Returns the shell command that starts a control master to the jump host at `socket`.
    fn master_command(&self, socket: &Path) -> String {
        let socket = quote(&socket.to_string_lossy());
        format!(
            "exec {} -M -N -f -S {socket} -o ControlPersist=60s -o BatchMode=yes{}",
            self.program, self.args_without_forward
        )
    }

    /// Returns `args` with the jump option replaced by a `ProxyCommand` that uses the control
    /// master at `socket`.
    fn args_via_master(&self, args: &[String], socket: &Path) -> Vec<String> {
        let socket = quote(&socket.to_string_lossy()).replace('%', "%%");
        let command = format!(
            "ProxyCommand={} -S {socket} -o ControlMaster=no{}",
            self.program, self.args_with_forward
        );
        [&args[..self.arg_range.start], &["-o".to_owned(), command], &args[self.arg_range.end..]]
            .concat()
    }
}

/// Returns the options in ssh's arguments, each with its value and its range of arguments.
fn parse_ssh_options(args: &[String]) -> impl Iterator<Item = (char, &str, Range<usize>)> {
    let mut cursor = 0;
    std::iter::from_fn(move || {
        while let Some(word) = args.get(cursor) {
            let start = cursor;
            cursor += 1;
            let letters = word.strip_prefix('-').unwrap_or_default();
            if let Some((index, option)) =
                letters.char_indices().find(|(_, letter)| OPTIONS_WITH_VALUE.contains(*letter))
            {
                let value = &letters[index + 1..];
                // Skip an option bundled with other flags, since replacing the argument would drop
                // them.
                let range_start = if index == 0 { start } else { usize::MAX };
                if !value.is_empty() {
                    return Some((option, value, range_start..cursor));
                }
                cursor += 1;
                return Some((option, args.get(start + 1)?, range_start..cursor));
            }
        }
        None
    })
    .filter(|(_, _, arg_range)| arg_range.start != usize::MAX)
}

/// Converts a `ProxyJump` value to the equivalent `ProxyCommand` (ssh_config(5)), in which the last
/// host forwards to the target. Returns `none` for `none` and for values with `%` or spaces.
fn proxy_command(hosts: &str, client: &str, config_file: Option<&str>) -> String {
    let (earlier_hops, last) =
        hosts.rsplit_once(',').map_or((None, hosts), |(before, last)| (Some(before), last));
    if last.eq_ignore_ascii_case("none") || hosts.contains(['%', ' ']) {
        return "none".to_owned();
    }
    let last = last.strip_prefix("ssh://").unwrap_or(last);
    let (user, address) =
        last.rsplit_once('@').map_or((None, last), |(user, address)| (Some(user), address));
    let (address, port) =
        match address.strip_prefix('[').and_then(|address| address.split_once(']')) {
            Some((address, port)) => (address, port.strip_prefix(':')),
            None => match address.split_once(':') {
                Some((host, port)) if !port.contains(':') => (host, Some(port)),
                _ => (address, None),
            },
        };
    let options = [("-F", config_file), ("-J", earlier_hops), ("-l", user), ("-p", port)];
    let options = options
        .into_iter()
        .filter_map(|(option, value)| Some(format!("{option} {} ", quote(value?))));
    format!("{} {}-W '[%h]:%p' -- {}", quote(client), options.collect::<String>(), quote(address))
}

/// Returns the `proxyjump` or `proxycommand` line that `ssh -G` reports for a host, as a value for
/// `-o`. Returns `None` if the user's configuration sets none.
async fn configured_proxy(ssh: &Ssh, client: &str) -> Option<String> {
    static CONFIG_MAY_SET_PROXY: LazyLock<bool> = LazyLock::new(|| {
        let home = std::env::var_os("HOME").map(PathBuf::from).unwrap_or_default();
        let text = std::fs::read_to_string(home.join(".ssh/config"))
            .unwrap_or_default()
            .to_ascii_lowercase();
        ["proxyjump", "proxycommand", "include"].iter().any(|word| text.contains(word))
    });
    if !*CONFIG_MAY_SET_PROXY && !ssh.args.iter().any(|word| word.starts_with("-F")) {
        return None;
    }
    let mut command = tokio::process::Command::new(client);
    command
        .arg("-G")
        .args(ssh.user.iter().flat_map(|user| ["-l", user]))
        .args(ssh.port.iter().flat_map(|port| ["-p".to_owned(), port.to_string()]));
    let output = command
        .args(&ssh.args)
        .args(["--", &ssh.address])
        .stdin(Stdio::null())
        .output()
        .await
        .ok()?;
    let output = String::from_utf8(output.stdout).ok()?;
    let line = output
        .lines()
        .find(|line| line.starts_with("proxyjump ") || line.starts_with("proxycommand "))?;
    Some(line.to_owned())
}

/// Returns the ssh arguments that reach a host over a shared connection to its jump host; `None` if
/// there is no jump host or the connection cannot be shared.
pub(super) async fn shared_connection_args(
    ssh: &Ssh,
    client: &str,
    socket_dir: &Path,
    timeout: Duration,
) -> Option<Vec<String>> {
    let mut args = Cow::Borrowed(&ssh.args);
    if !parse_ssh_options(&args).any(|(option, value, _)| {
        option == 'J'
            || option == 'o' && value.trim_start().to_ascii_lowercase().starts_with("proxy")
    }) {
        // Arguments take precedence, so only consult the configuration if they set no proxy.
        args.to_mut().extend(["-o".to_owned(), configured_proxy(ssh, client).await?]);
    }
    let jump = JumpHost::find(&args, client)?;
    let digest = Sha256::digest(format!("{}{}", jump.program, jump.args_with_forward));
    let name: String = HEXLOWER.encode(&digest[..10]);
    let socket = socket_dir.join(name);
    let unshareable_sockets = || UNSHAREABLE_SOCKETS.lock().unwrap_or_else(PoisonError::into_inner);
    let _lock = super::ssh::lock_file(socket.with_extension("lock")).await.ok()?;
    if unshareable_sockets().contains(&socket) {
        return None;
    }
    if !is_master_alive(&socket).await {
        let _ = std::fs::remove_file(&socket);
        let mut command = tokio::process::Command::new("sh");
        command
            .args(["-c", &jump.master_command(&socket)])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .kill_on_drop(true);
        let master_status = tokio::time::timeout(timeout, command.status()).await;
        if !matches!(master_status, Ok(Ok(status)) if status.success())
            || !is_master_alive(&socket).await
        {
            unshareable_sockets().insert(socket);
            return None;
        }
    }
    Some(jump.args_via_master(&args, &socket))
}

/// Returns true if an ssh control master responds at `socket` within five seconds.
async fn is_master_alive(socket: &Path) -> bool {
    let session = openssh::Session::resume_mux(socket.into(), None);
    socket.exists()
        && matches!(tokio::time::timeout(Duration::from_secs(5), session.check()).await, Ok(Ok(())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jump_host_routes_are_detected() {
        let found = |line: &str| {
            let args = super::super::split_args(line).unwrap();
            JumpHost::find(&args, "ssh").map(|jump| {
                (
                    jump.master_command(Path::new("/s")),
                    jump.args_via_master(&args, Path::new("/s")).join(" "),
                )
            })
        };
        let opens = |words: &str| {
            format!("exec ssh -M -N -f -S /s -o ControlPersist=60s -o BatchMode=yes {words}")
        };
        let goes = |words: &str| format!("-o ProxyCommand=ssh -S /s -o ControlMaster=no {words}");
        for (line, opening, going) in [
            ("-J bastion", "-- bastion", "-W '[%h]:%p' -- bastion"),
            (
                "-Jops@bastion:2222",
                "-l ops -p 2222 -- bastion",
                "-l ops -p 2222 -W '[%h]:%p' -- bastion",
            ),
            (
                "-o ProxyJump=a,ssh://b@[::1]:22",
                "-J a -l b -p 22 -- ::1",
                "-J a -l b -p 22 -W '[%h]:%p' -- ::1",
            ),
            ("-o 'ProxyCommand ssh -i ~/k -q b -W %h:%p'", "-i ~/k -q b", "-i ~/k -q b -W %h:%p"),
            (
                "-oproxycommand=\"ssh -W '[%h]:%p' b 2>/dev/null\"",
                "b 2>/dev/null",
                "-W '[%h]:%p' b 2>/dev/null",
            ),
        ] {
            assert_eq!(found(line), Some((opens(opening), goes(going))), "{line}");
        }
        let (_, all) = found("-4C -i key -F conf -J b -o ProxyCommand=none -p 1").unwrap();
        assert_eq!(
            all,
            format!(
                "-4C -i key -F conf {} -o ProxyCommand=none -p 1",
                goes("-F conf -W '[%h]:%p' -- b")
            )
        );
        for line in [
            "",
            "-i key -o User=J",
            "-J none",
            "-J none -J b",
            "-o ProxyCommand=none -J b",
            "-o 'ProxyCommand nc %h %p'",
            "-o 'ProxyCommand ssh b nc %h %p'",
            "-o 'ProxyCommand ssh -W %h:%p %r@b'",
            "-o 'ProxyCommand ssh -W %h:%p b | tee log'",
            "-o 'ProxyCommand ssh -o ControlPath=/x -W %h:%p b'",
        ] {
            assert_eq!(found(line), None, "{line}");
        }
    }
}
