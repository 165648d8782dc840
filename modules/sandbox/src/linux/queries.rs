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
    /// The service of systemd that reports the settings in these files. The bus starts it on demand,
    /// and it exits when idle.
    Settings(&'static [&'static str]),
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

const SETTINGS_VERBS: &str = "hostname list-keymaps list-locales list-timezones show status";
const SETTINGS_FLAGS: &str = "-a --all --no-pager --pretty --static --transient --value";
const SETTINGS_OPTIONS: &str = "-P -p --property";
const TIME_FILES: &[&str] = &["/etc/adjtime", "/etc/localtime"];
const HOSTNAME_FILES: &[&str] =
    &["/etc/hostname", "/etc/machine-info", "/proc/sys/kernel/hostname"];
const LOCALE_FILES: &[&str] = &[
    "/etc/X11/xorg.conf.d/00-keyboard.conf",
    "/etc/default/keyboard",
    "/etc/default/locale",
    "/etc/locale.conf",
    "/etc/vconsole.conf",
];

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
        "hostnamectl" => return settings_query(arguments, HOSTNAME_FILES),
        "localectl" => return settings_query(arguments, LOCALE_FILES),
        "timedatectl" => return settings_query(arguments, TIME_FILES),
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
    operands(arguments, SYSTEMCTL_FLAGS, SYSTEMCTL_OPTIONS)
        .is_some_and(|words| words.first().is_none_or(|verb| is_in(SYSTEMCTL_VERBS, verb)))
}

fn settings_query(arguments: &[&str], files: &'static [&'static str]) -> Option<Query> {
    let words = operands(arguments, SETTINGS_FLAGS, SETTINGS_OPTIONS)?;
    // With another word, `hostname` sets the name.
    let is_query = words.len() <= 1 && words.iter().all(|verb| is_in(SETTINGS_VERBS, verb));
    is_query.then_some(Query::Settings(files))
}

/// Returns the arguments that are not options, or `None` if an option is not in either list.
fn operands<'a>(arguments: &[&'a str], flags: &str, options: &str) -> Option<Vec<&'a str>> {
    let (mut words, mut operands) = (arguments.iter(), Vec::new());
    while let Some(word) = words.next() {
        let has_value = word.split_once('=').is_some_and(|(name, _)| is_in(options, name));
        if is_in(options, word) {
            words.next();
        } else if !word.starts_with('-') {
            operands.push(*word);
        } else if !has_value && !is_in(flags, word) {
            return None;
        }
    }
    Some(operands)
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
            ("timedatectl show -p Timezone --value", true),
            ("timedatectl set-timezone UTC", false),
            ("localectl", true),
            ("localectl -H other status", false),
            ("hostnamectl --static hostname", true),
            ("hostnamectl hostname status", false),
            ("busctl list", false),
        ] {
            let words: Vec<&str> = line.split(' ').collect();
            assert_eq!(of_command(words[0], &words[1..]).is_some(), is_query, "{line}");
        }
    }
}
