//! Approximate parsing of shell command lines, used to estimate what they read and write.

use crate::program_path::program_name;

/// Words that indicate a command whose output differs on every run.
const VOLATILE_WORDS: [&str; 22] = [
    "/dev/random",
    "/dev/urandom",
    "/proc/sys/kernel/random/uuid",
    "RANDOM",
    "apg",
    "date",
    "datetime",
    "df",
    "free",
    "genkey",
    "mkpasswd",
    "mktemp",
    "pwgen",
    "rand",
    "random",
    "secrets",
    "shuf",
    "time.time",
    "uptime",
    "uuid",
    "uuid.uuid4",
    "uuidgen",
];

/// Splits a command line into the words that may name programs and files.
pub fn candidate_names(line: &str) -> impl Iterator<Item = &str> {
    line.split(|c: char| c.is_whitespace() || "\"'`;|&<>(){}$=,".contains(c))
        .filter(|word| !word.is_empty() && !word.starts_with('-'))
}

/// Returns true if a command line is likely to print different output on each run, such as the time
/// or a random value.
pub fn is_volatile(line: &str) -> bool {
    candidate_names(line)
        .any(|word| VOLATILE_WORDS.contains(&word) || VOLATILE_WORDS.contains(&program_name(word)))
}
