//! Paths of programs in command lines.

/// Strips a leading standard program directory, such as `/usr/bin/`, from a word.
pub fn program_name(word: &str) -> &str {
    ["/usr/bin/", "/usr/sbin/", "/bin/", "/sbin/"]
        .iter()
        .find_map(|directory| word.strip_prefix(directory))
        .unwrap_or(word)
}
