//! Recognises the system's own programs when they only query systemd or the network configuration.
//!
//! The kernel cannot tell a query on a socket from a command. A process therefore gets such a socket
//! only if it runs one of these programs, and every argument is known to ask for nothing else. The
//! programs have one thread, and pass no socket on.

use super::tracee::Tracee;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// What a process may query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Query {
    /// systemd, through [`SYSTEMD_SOCKETS`].
    Systemd,
    /// Interfaces, addresses and routes, through netlink.
    Network,
}

pub(super) const SYSTEMD_SOCKETS: [&str; 2] =
    ["/run/systemd/private", "/run/dbus/system_bus_socket"];

const PROGRAM_DIRECTORIES: [&str; 4] = ["/bin", "/sbin", "/usr/bin", "/usr/sbin"];

const SYSTEMCTL_VERBS: &str = "cat is-active is-enabled is-failed is-system-running \
    list-unit-files list-units show";
const SYSTEMCTL_FLAGS: &str = "-a -l -q --all --failed --full --no-legend --no-pager --plain \
    --quiet --system --value --version";
const SYSTEMCTL_OPTIONS: &str = "-P -p -t --property --state --type";

const IP_FLAGS: &str = "-4 -6 -br -brief -d -details -j -json -o -oneline";
const IP_OBJECTS: &str = "a addr address l link r ro route rule";
/// No abbreviations, because `ip link s` means `set`.
const IP_VERBS: &str = "get list ls show";

const HOSTNAME_FLAGS: &str = "-I -d -f -i --all-ip-addresses --domain --fqdn --ip-address --long";

/// Returns what a process queries, if it does nothing else.
pub(super) fn of_process(tracee: Tracee) -> Option<Query> {
    let (program, file) =
        (tracee.entry("exe").read_link().ok()?, tracee.entry("exe").metadata().ok()?);
    let environment = std::fs::read(tracee.entry("environ")).ok()?;
    let is_genuine = PROGRAM_DIRECTORIES.iter().any(|at| program.parent() == Some(Path::new(at)))
        && file.uid() == 0
        && !environment.split(|byte| *byte == 0).any(|variable| variable.starts_with(b"LD_"));
    let line = std::fs::read_to_string(tracee.entry("cmdline")).ok()?;
    let words: Vec<&str> = line.split_terminator('\0').collect();
    let (called_as, arguments) = words.split_first()?;
    // Under the name `reboot`, systemctl reboots.
    if !is_genuine || Path::new(called_as).file_name() != program.file_name() {
        return None;
    }
    of_command(program.file_name()?.to_str()?, arguments)
}

fn of_command(program: &str, arguments: &[&str]) -> Option<Query> {
    let is_network_query = match program {
        "systemctl" => return is_systemctl_query(arguments).then_some(Query::Systemd),
        "ip" => {
            let mut words = arguments.iter().skip_while(|word| is_in(IP_FLAGS, word));
            words.next().is_some_and(|object| is_in(IP_OBJECTS, object))
                && words.next().is_none_or(|verb| is_in(IP_VERBS, verb))
        }
        "hostname" => arguments.iter().all(|word| is_in(HOSTNAME_FLAGS, word)),
        _ => false,
    };
    is_network_query.then_some(Query::Network)
}

fn is_systemctl_query(arguments: &[&str]) -> bool {
    let (mut words, mut verb) = (arguments.iter(), None);
    while let Some(word) = words.next() {
        let has_value =
            word.split_once('=').is_some_and(|(name, _)| is_in(SYSTEMCTL_OPTIONS, name));
        if is_in(SYSTEMCTL_OPTIONS, word) {
            words.next();
        } else if !word.starts_with('-') {
            verb.get_or_insert(word);
        } else if !has_value && !is_in(SYSTEMCTL_FLAGS, word) {
            return false;
        }
    }
    verb.is_none_or(|verb| is_in(SYSTEMCTL_VERBS, verb))
}

fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

#[cfg(test)]
mod tests {
    use super::of_command;

    #[test]
    fn every_argument_must_be_known_to_be_harmless() {
        for (line, is_query) in [
            ("systemctl -q is-active stop", true),
            ("systemctl show -p MainPID --value cron", true),
            ("systemctl --type=service", true),
            ("systemctl -p show stop cron", false),
            ("systemctl --message show stop cron", false),
            ("systemctl is-enabled --now cron", false),
            ("systemctl -H other show", false),
            ("ip -4 -o addr show dev lo", true),
            ("ip route", true),
            ("ip link s lo down", false),
            ("ip -b route", false),
            ("ip route flush all", false),
            ("ip netns list", false),
            ("hostname -I", true),
            ("hostname new", false),
            ("busctl list", false),
        ] {
            let words: Vec<&str> = line.split(' ').collect();
            assert_eq!(of_command(words[0], &words[1..]).is_some(), is_query, "{line}");
        }
    }
}
