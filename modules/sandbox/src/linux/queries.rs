//! Recognises the system's own programs when they only query systemd, the network configuration or the firewall.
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
    /// The rules of nftables, through netlink.
    Firewall,
    /// The run level, from the login records.
    RunLevel,
}

pub(super) const SYSTEMD_SOCKETS: [&str; 2] =
    ["/run/systemd/private", "/run/dbus/system_bus_socket"];

const PROGRAM_DIRECTORIES: [&str; 4] = ["/bin", "/sbin", "/usr/bin", "/usr/sbin"];

const SYSTEMCTL_VERBS: &str = "cat get-default is-active is-enabled is-failed is-system-running \
    list-dependencies list-unit-files list-units show";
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

/// The one program behind the nftables variants of `iptables` and `iptables-save`.
const XTABLES: &str = "xtables-nft-multi";
/// Without the flags that show or reset counters.
const IPTABLES_FLAGS: &str =
    "-4 -6 -L -S -n -nL -w --line-numbers --list --list-rules --numeric --wait";
const IPTABLES_OPTIONS: &str = "-t --table";
const NFT_FLAGS: &str = "-a -j -n -nn -s -t --handle --json --numeric --stateless --terse";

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
    let called_as = Path::new(called_as).file_name()?.to_str()?;
    match (program.file_name()?.to_str()?, called_as) {
        _ if !is_genuine => None,
        (XTABLES, _) => is_iptables_query(called_as, arguments).then_some(Query::Firewall),
        ("systemctl", "runlevel") => arguments.is_empty().then_some(Query::RunLevel),
        // Under the name `reboot`, systemctl reboots.
        (program, _) => of_command(program, arguments).filter(|_| program == called_as),
    }
}

fn of_command(program: &str, arguments: &[&str]) -> Option<Query> {
    let is_network_query = match program {
        "systemctl" => return is_systemctl_query(arguments).then_some(Query::Systemd),
        "hostnamectl" => return settings_query(arguments, HOSTNAME_FILES),
        "localectl" => return settings_query(arguments, LOCALE_FILES),
        "timedatectl" => return settings_query(arguments, TIME_FILES),
        "nft" => return is_nft_query(arguments).then_some(Query::Firewall),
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

fn is_iptables_query(called_as: &str, arguments: &[&str]) -> bool {
    let operands = |arguments| operands(arguments, IPTABLES_FLAGS, IPTABLES_OPTIONS);
    match called_as.replace("ip6", "ip").replace("-nft", "").as_str() {
        "iptables-save" => operands(arguments).is_some_and(|words| words.is_empty()),
        // Any rule may follow `-C`, because iptables refuses a second command with it.
        "iptables" => match arguments.iter().position(|word| is_in("-C --check", word)) {
            Some(at) => {
                operands(&arguments[..at]).is_some_and(|words| words.is_empty())
                    && arguments[..at].last().is_none_or(|word| !is_in(IPTABLES_OPTIONS, word))
            }
            None => operands(arguments).is_some(),
        },
        _ => false,
    }
}

/// nft joins its arguments to a script, so they must not contain a separator or an include.
fn is_nft_query(arguments: &[&str]) -> bool {
    let is_name =
        |word: &&str| word.bytes().all(|c| c.is_ascii_alphanumeric() || b"_-".contains(&c));
    operands(arguments, NFT_FLAGS, "")
        .is_some_and(|words| words.first() == Some(&"list") && words.iter().all(is_name))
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
    list.split_whitespace().any(|known| known == word)
}

#[cfg(test)]
mod tests {
    use super::{is_iptables_query, of_command};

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
            ("systemctl get-default", true),
            ("systemctl set-default rescue.target", false),
            ("nft -j list chain inet filter input", true),
            ("nft list ruleset ; flush ruleset", false),
            ("nft -f list", false),
            ("nft reset counters", false),
        ] {
            let words: Vec<&str> = line.split(' ').collect();
            assert_eq!(of_command(words[0], &words[1..]).is_some(), is_query, "{line}");
        }
    }

    #[test]
    fn iptables_may_list_and_check_rules() {
        for (line, is_query) in [
            ("iptables -S", true),
            ("ip6tables-nft -t nat -n -L OUTPUT", true),
            ("iptables -w -C INPUT -p tcp --dport 22 -j ACCEPT", true),
            ("iptables-save -t filter", true),
            ("iptables -L -Z", false),
            ("iptables -A INPUT -m comment --comment -C", false),
            ("iptables -t -C -F", false),
            ("iptables-save -f rules", false),
            ("iptables-restore", false),
            ("ebtables -L", false),
        ] {
            let words: Vec<&str> = line.split(' ').collect();
            assert_eq!(is_iptables_query(words[0], &words[1..]), is_query, "{line}");
        }
    }
}
