//! Vagrant inventories: a directory with a Vagrantfile is read through `vagrant ssh-config`.

use crate::builder::InventoryBuilder;
use crate::sources::vars_dir_of;
use crate::{Var, host_names};
use formats::shell::quoted;
use language::commands::{last_lines, split_args};
use language::diagnostic::{Diagnostic, Result};
use language::source::SourceLocation;
use protocol::value::Value;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

/// A script that prints a machine's bridges, default route and addresses. It needs only a shell and
/// `ip`.
const NETWORK_PROBE_SCRIPT: &str = "for b in /sys/class/net/*/bridge; do b=${b%/bridge}; echo \"bridge ${b##*/}\"; done; \
    ip -4 route show default; ip -4 -o address show scope global";

/// SSH options that map to host variables.
const SSH_OPTION_VARS: [(&str, &str); 4] = [
    ("HostName", "ansible_host"),
    ("User", "ansible_user"),
    ("Port", "ansible_port"),
    ("IdentityFile", "ansible_ssh_private_key_file"),
];

/// A machine's `Host` block in the SSH configuration.
#[derive(Debug, Default, PartialEq, Eq)]
struct Machine {
    name: String,
    options: Vec<(String, String)>,
}

/// How long to wait for another Vagrant process that is using the machines.
const BUSY_TIMEOUT: Duration = Duration::from_secs(60);

/// Adds the machines of a Vagrantfile, with their connection variables and their private network
/// address as `private_ip`. Machines whose names differ only in a trailing number form a group.
///
/// # Errors
/// Fails if Vagrant is not installed, has no machines here, or some machines are not running.
pub(crate) fn read(vagrantfile: &Path, builder: &mut InventoryBuilder) -> Result<()> {
    if language::confinement::is_active() {
        return super::substitute_hosts::read(vagrantfile, builder);
    }
    let directory = vars_dir_of(vagrantfile);
    let location = SourceLocation::synthetic(&vagrantfile.display().to_string());
    let run_ssh_config =
        || run_vagrant(&directory, &["ssh-config"]).map_err(|error| Box::new(error.at(&location)));
    let (started_at, mut output) = (Instant::now(), run_ssh_config()?);
    // `vagrant up` boots machines in parallel, and their configuration is unavailable until they
    // are ready.
    while !output.status.success() && is_busy(&output) && started_at.elapsed() < BUSY_TIMEOUT {
        std::thread::sleep(Duration::from_secs(1));
        output = run_ssh_config()?;
    }
    if !output.status.success() {
        return Err(Box::new(ssh_config_error(&directory, &output).at(&location)));
    }
    let config = String::from_utf8_lossy(&output.stdout);
    let machines = parse_host_blocks(&config)?;
    if let Some(why) =
        machines.iter().find_map(|machine| host_names::invalid_name_reason(&machine.name))
    {
        return Err(Box::new(
            Diagnostic::input("a Vagrant machine's name is not a valid host name")
                .at(&location)
                .label(why),
        ));
    }
    let addresses = private_addresses(&config, &machines);
    for (machine, address) in machines.iter().zip(addresses) {
        let group = name_without_number(&machine.name)
            .filter(|group| machines.iter().all(|other| other.name != *group));
        builder.add_host(&machine.name, group.unwrap_or("ungrouped"));
        for (name, value) in connection_vars(machine) {
            builder.set_host_var(&machine.name, name, Var::Data(value));
        }
        match address {
            Ok(Some(address)) => {
                builder.set_host_var(&machine.name, "private_ip", Var::Data(Value::from(address)))
            }
            Ok(None) => {}
            Err(error_lines) => {
                let warning = Diagnostic::input(format!(
                    "machine `{}` did not report its private address",
                    machine.name
                ))
                .at(&location);
                builder.warn(error_lines.into_iter().fold(warning, Diagnostic::note));
            }
        }
    }
    Ok(())
}

fn run_vagrant(directory: &Path, args: &[&str]) -> Result<Output> {
    let mut command = Command::new("vagrant");
    command.args(args).current_dir(directory).stdin(Stdio::null());
    // The working directory selects the machines. Vagrant's update check would only add delay.
    command
        .env_remove("VAGRANT_CWD")
        .env("VAGRANT_CHECKPOINT_DISABLE", "1")
        .env("VAGRANT_NO_COLOR", "1");
    language::files::output::capture(&mut command, &format!("vagrant {}", args.join(" "))).map_err(
        |error| {
            Box::new(match error.kind() {
                std::io::ErrorKind::NotFound => {
                    Diagnostic::input("using a Vagrantfile as an inventory requires `vagrant`")
                        .hint("install Vagrant, or specify an inventory file in that directory")
                }
                _ => Diagnostic::input("cannot start `vagrant`").note(error.to_string()),
            })
        },
    )
}

/// Returns true if another Vagrant process is using a machine. Vagrant always prints this message
/// in English.
fn is_busy(output: &Output) -> bool {
    String::from_utf8_lossy(&output.stderr)
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
        .contains("another Vagrant process")
}

/// Returns the error for a failed `vagrant ssh-config`. It names the machines that are not running,
/// which is the usual cause.
fn ssh_config_error(directory: &Path, output: &Output) -> Diagnostic {
    let states = run_vagrant(directory, &["status", "--machine-readable"])
        .map(|o| String::from_utf8_lossy(&o.stdout).into_owned());
    let stopped: Vec<String> = states
        .iter()
        .flat_map(|text| stopped_machines(text))
        .map(|(name, state)| format!("`{name}` ({state})"))
        .collect();
    if stopped.is_empty() {
        let error_lines = last_lines(&String::from_utf8_lossy(&output.stderr));
        return error_lines
            .into_iter()
            .fold(Diagnostic::input("`vagrant ssh-config` failed"), Diagnostic::note);
    }
    let (noun, verb) = if stopped.len() == 1 { ("machine", "is") } else { ("machines", "are") };
    Diagnostic::input(format!("{noun} {} {verb} not running", stopped.join(", "))).hint(format!(
        "start the stopped machines: cd {} && vagrant up",
        quoted(&directory.display().to_string())
    ))
}

/// Returns the machines that are not running, with their states. Parses the
/// `time,machine,state,VALUE` rows of `vagrant status --machine-readable`.
fn stopped_machines(text: &str) -> Vec<(&str, &str)> {
    let rows = text.lines().map(|line| line.split(',').collect::<Vec<_>>());
    rows.filter_map(|row| match row[..] {
        [_, name, "state", state] if state != "running" => Some((name, state)),
        _ => None,
    })
    .collect()
}

/// Parses the `Host` blocks of an SSH configuration. Values with spaces are quoted.
fn parse_host_blocks(config: &str) -> Result<Vec<Machine>> {
    let mut machines: Vec<Machine> = Vec::new();
    for line in
        config.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        let (key, value) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        let value = match value.trim() {
            text if text.starts_with('"') => split_args(text)?.join(" "),
            plain => plain.to_owned(),
        };
        match machines.last_mut() {
            _ if key == "Host" => machines.push(Machine { name: value, options: Vec::new() }),
            Some(machine) => machine.options.push((key.to_owned(), value)),
            None => {}
        }
    }
    Ok(machines)
}

/// Converts a machine's SSH options to variables. Options without a matching variable become `ssh`
/// arguments.
fn connection_vars(machine: &Machine) -> Vec<(&'static str, Value)> {
    let mut vars: Vec<(&'static str, Value)> = Vec::new();
    let mut args = Vec::new();
    for (key, value) in &machine.options {
        match SSH_OPTION_VARS.iter().find(|(option, _)| option == key) {
            Some((_, name)) if vars.iter().all(|(existing, _)| existing != name) => {
                vars.push((
                    name,
                    value.parse::<i64>().map_or_else(|_| Value::str(value), Value::from),
                ));
            }
            _ if key == "Include" => args.push(format!("-F {}", quoted(value))),
            // A quieter level would hide why `ssh` cannot reach a machine.
            _ if key == "LogLevel" => args.push("-o LogLevel=ERROR".to_owned()),
            _ => args.push(format!("-o {}", quoted(&format!("{key}={value}")))),
        }
    }
    if !args.is_empty() {
        vars.push(("ansible_ssh_common_args", Value::from(args.join(" "))));
    }
    vars
}

/// Returns a machine's name without its trailing number, such as `web` for `web-1` and `web2`.
/// Returns `None` for a name without a number.
fn name_without_number(name: &str) -> Option<&str> {
    let without_digits = name.trim_end_matches(|c: char| c.is_ascii_digit());
    let stem = without_digits.trim_end_matches(['-', '_', '.']);
    (without_digits.len() < name.len() && !stem.is_empty()).then_some(stem)
}

/// Queries all machines in parallel for their private addresses. An error contains the messages
/// from `ssh`.
fn private_addresses(
    config: &str,
    machines: &[Machine],
) -> Vec<Result<Option<String>, Vec<String>>> {
    let file = tempfile::NamedTempFile::new()
        .and_then(|mut file| file.write_all(config.as_bytes()).map(|()| file));
    let file = match file {
        Ok(file) => file,
        Err(error) => return machines.iter().map(|_| Err(vec![error.to_string()])).collect(),
    };
    let query_address = |machine: &Machine| {
        let mut ssh = Command::new("ssh");
        ssh.args(["-o", "LogLevel=ERROR", "-o", "BatchMode=yes", "-o", "ConnectTimeout=10", "-F"])
            .arg(file.path());
        let output = ssh
            .args(["--", &machine.name, NETWORK_PROBE_SCRIPT])
            .stdin(Stdio::null())
            .output()
            .map_err(|e| vec![e.to_string()])?;
        match output.status.success() {
            true => {
                Ok(private_address(&String::from_utf8_lossy(&output.stdout)).map(str::to_owned))
            }
            false => Err(last_lines(&String::from_utf8_lossy(&output.stderr))),
        }
    };
    std::thread::scope(|scope| {
        let threads: Vec<_> =
            machines.iter().map(|machine| scope.spawn(|| query_address(machine))).collect();
        threads
            .into_iter()
            .map(|thread| thread.join().unwrap_or_else(|_| Err(Vec::new())))
            .collect()
    })
}

/// Returns the word that follows `word` in a row.
fn word_after<'a>(row: &[&'a str], word: &str) -> Option<&'a str> {
    row.iter().position(|w| *w == word).and_then(|index| row.get(index + 1).copied())
}

/// Returns the first address in the output of [`NETWORK_PROBE_SCRIPT`] that belongs to neither the
/// default route's interface nor a bridge.
fn private_address(probe_output: &str) -> Option<&str> {
    let rows: Vec<Vec<&str>> =
        probe_output.lines().map(|line| line.split_whitespace().collect()).collect();
    let excluded_devices: Vec<&str> = rows
        .iter()
        .filter_map(|row| match row[..] {
            ["bridge", name] => Some(name),
            ["default", ..] => word_after(row, "dev"),
            _ => None,
        })
        .collect();
    rows.iter()
        .filter(|row| row.get(1).is_some_and(|device| !excluded_devices.contains(device)))
        .find_map(|row| word_after(row, "inet")?.split('/').next())
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONFIG: &str = "Host web-1\n  HostName 127.0.0.1\n  User vagrant\n  Port 2222\n  UserKnownHostsFile /dev/null\n  \
        StrictHostKeyChecking no\n  IdentityFile \"/home/a b/key\"\n  IdentityFile /more\n  LogLevel FATAL\n\n\
        Host db\n  HostName 192.168.121.7\n  ProxyCommand ssh -W %h:%p jump\n\n";

    #[test]
    fn ssh_configuration_becomes_variables() {
        let machines = parse_host_blocks(CONFIG).unwrap();
        assert_eq!(machines.iter().map(|m| m.name.as_str()).collect::<Vec<_>>(), ["web-1", "db"]);
        let shown = |machine| {
            connection_vars(machine)
                .iter()
                .map(|(name, value)| format!("{name}: {value}"))
                .collect::<Vec<_>>()
        };
        assert_eq!(
            shown(&machines[0]),
            [
                "ansible_host: 127.0.0.1",
                "ansible_user: vagrant",
                "ansible_port: 2222",
                "ansible_ssh_private_key_file: /home/a b/key",
                "ansible_ssh_common_args: -o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no -o IdentityFile=/more -o LogLevel=ERROR",
            ]
        );
        assert_eq!(
            shown(&machines[1]),
            [
                "ansible_host: 192.168.121.7",
                "ansible_ssh_common_args: -o 'ProxyCommand=ssh -W %h:%p jump'"
            ]
        );
    }

    #[test]
    fn numbered_names_form_groups() {
        for (name, group) in [
            ("web-1", Some("web")),
            ("web2", Some("web")),
            ("my_app_03", Some("my_app")),
            ("db", None),
            ("7", None),
        ] {
            assert_eq!(name_without_number(name), group, "{name}");
        }
    }

    #[test]
    fn stopped_machines_are_reported() {
        let text = "1,a,metadata,provider,libvirt\n1,a,state,running\n1,b,state,poweroff\n1,b,state-human-short,poweroff\n2,c,state,not_created\n";
        assert_eq!(stopped_machines(text), [("b", "poweroff"), ("c", "not_created")]);
    }

    #[test]
    fn private_address_is_not_the_nat_address() {
        let answer = "bridge docker0\ndefault via 10.0.2.2 dev eth0 proto dhcp src 10.0.2.15 metric 100\n\
            2: eth0    inet 10.0.2.15/24 brd 10.0.2.255 scope global dynamic eth0\\       valid_lft 86282sec\n\
            3: docker0    inet 172.17.0.1/16 scope global docker0\\       valid_lft forever\n\
            4: eth1    inet 172.31.99.10/24 brd 172.31.99.255 scope global eth1\\       valid_lft forever\n";
        assert_eq!(private_address(answer), Some("172.31.99.10"));
        assert_eq!(private_address(answer.split("4:").next().unwrap()), None);
    }
}
