//! Recognises the inputs of an observed command that change by themselves, even if two runs in a
//! row happen to print the same.

use formats::command_line::candidate_names;
use sandbox::{Access, Observation};
use std::path::{Path, PathBuf};

/// The entries of `/proc` that change only with the system's configuration.
const STABLE_PROC_ENTRIES: [&str; 29] = [
    "1/cgroup",
    "1/cmdline",
    "1/comm",
    "1/mountinfo",
    "1/mounts",
    "cgroups",
    "cmdline",
    "config.gz",
    "cpuinfo",
    "crypto",
    "devices",
    "filesystems",
    "modules",
    "partitions",
    "self/auxv",
    "self/cgroup",
    "self/cmdline",
    "self/environ",
    "self/exe",
    "self/fd",
    "self/maps",
    "self/mountinfo",
    "self/mounts",
    "self/net/ip6_tables_names",
    "self/net/ip_tables_names",
    "self/uid_map",
    "swaps",
    "sys",
    "version",
];

/// Counters among the kernel's parameters.
const COUNTERS: [&str; 5] = [
    "/proc/sys/fs/dentry-state",
    "/proc/sys/fs/file-nr",
    "/proc/sys/fs/inode-nr",
    "/proc/sys/kernel/random",
    "/proc/sys/net/netfilter/nf_conntrack_count",
];

/// Programs that report usage or choose at random, through calls that other programs make too.
const VOLATILE_PROGRAMS: [&str; 3] = ["df", "shuf", "uptime"];

/// Words that ask for random values. A choice among few values may be the same twice.
const RANDOM_WORDS: [&str; 8] =
    ["/dev/random", "/dev/urandom", "RANDOM", "SRANDOM", "rand", "randint", "random", "srand"];

/// The states that systemd and its units leave by themselves.
const PASSING_STATES: [&str; 4] = ["activating", "auto-restart", "reloading", "starting"];

/// The fields of `timedatectl` that change by themselves.
const CLOCK_FIELDS: [&str; 5] = ["Local time", "RTC time", "TimeUSec", "Universal", "ynchronized"];

/// Returns a noun phrase for a volatile input of a command, whose line or script is `source`.
pub(super) fn volatile_source(seen: &Observation, source: &str) -> Option<String> {
    if candidate_names(source).any(|word| RANDOM_WORDS.contains(&word)) {
        return Some("random values".into());
    }
    let output = String::from_utf8_lossy(&seen.stdout);
    let has_read = |state: &str| seen.reads.contains_key(Path::new(state));
    if has_read(sandbox::SYSTEMD_STATE) && PASSING_STATES.iter().any(|state| output.contains(state))
    {
        return Some("a passing state of a service".into());
    }
    // A service reads the clock for this program, so the second run does not reveal that.
    let shows_clock = |field: &&str| output.contains(field) || source.contains(field);
    if seen.reads.keys().any(|path| path.ends_with("timedatectl"))
        && CLOCK_FIELDS.iter().any(shows_clock)
    {
        return Some("the clock".into());
    }
    if has_read(sandbox::NETWORK_STATE) && output.split_whitespace().any(is_countdown) {
        return Some("the remaining lifetime of an address or route".into());
    }
    if has_read(sandbox::FIREWALL_STATE) && output.contains("counter packets") {
        return Some("the firewall's counters".into());
    }
    // systemd's programs look at the name of their tracer, to detect a container.
    let is_systemd_library = |path: &PathBuf| {
        path.file_name()
            .is_some_and(|name| name.as_encoded_bytes().starts_with(b"libsystemd-shared"))
    };
    let runs_systemd_program =
        seen.reads.keys().any(|path| path.ends_with("systemctl") || is_systemd_library(path));
    let is_about_tracer = |path: &Path| path.ends_with("comm") || path.ends_with("self/status");
    let mut inputs =
        seen.reads.iter().filter(|(path, _)| !(runs_systemd_program && is_about_tracer(path)));
    let (path, _) = inputs.find(|(path, access)| is_volatile(path, **access, source))?;
    Some(format!("{}, whose results change by themselves", path.display()))
}

fn is_countdown(word: &str) -> bool {
    word.strip_suffix("sec").is_some_and(|seconds| seconds.parse::<u64>().is_ok())
}

fn is_volatile(path: &Path, access: Access, source: &str) -> bool {
    let Ok(entry) = path.strip_prefix("/proc") else {
        let is_program = path.parent().is_some_and(|directory| directory.ends_with("bin"));
        return access == Access::Content
            && (is_program && VOLATILE_PROGRAMS.iter().any(|name| path.ends_with(name))
                || path.starts_with("/sys") && path.iter().any(|part| part == "statistics"));
    };
    let is_process = entry.iter().next().is_some_and(|first| {
        first != "1" && first.as_encoded_bytes().iter().all(u8::is_ascii_digit)
    });
    if access == Access::Metadata {
        is_process
    } else if entry == Path::new("meminfo") {
        // Only the totals are stable.
        !source.contains("Total")
    } else {
        COUNTERS.iter().any(|counter| path.starts_with(counter))
            || !STABLE_PROC_ENTRIES.iter().any(|stable| entry.starts_with(stable))
    }
}
