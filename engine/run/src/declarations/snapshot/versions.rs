//! Recognises the only command output that a snapshot records: a program's version. Roles often
//! choose their configuration by it. Both the command and its output must qualify.

use protocol::value::{Map, Value};

/// `-v` is missing because it usually means "verbose".
const VERSION_OPTIONS: [&str; 3] = ["--version", "-version", "-V"];

/// Longer output includes more than the version, such as the options that the program was built with.
const MAX_BANNER_BYTES: usize = 512;

/// A longer run of letters and digits may be a key or a token.
const MAX_WORD_BYTES: usize = 15;

/// Returns true if a command's arguments are a program and a version option, and nothing else.
pub(crate) fn asks_for_version(args: &Map) -> bool {
    let line = args.get("_raw_params").or(args.get("cmd")).and_then(Value::as_str);
    let argv: Vec<Option<&str>> = match args.get("argv").and_then(Value::as_list) {
        Some(words) => words.iter().map(Value::as_str).collect(),
        None => line.unwrap_or_default().split_whitespace().map(Some).collect(),
    };
    let [Some(program), Some(option)] = argv.as_slice() else { return false };
    // A shell runs a line break as the start of another command.
    line.is_none_or(|line| !line.trim().contains('\n'))
        && VERSION_OPTIONS.contains(option)
        && program.chars().all(|c| c.is_ascii_alphanumeric() || "/._+-".contains(c))
}

/// Returns true if output is short, and has a number such as `9.2` in its first line.
pub(super) fn is_version_banner(output: &str) -> bool {
    let first_line = output.lines().next().unwrap_or_default().as_bytes();
    let is_number = |bytes: &[u8]| matches!(bytes, [b'0'..=b'9', b'.', b'0'..=b'9']);
    output.len() <= MAX_BANNER_BYTES
        && first_line.windows(3).any(is_number)
        && output.split(|c: char| !c.is_alphanumeric()).all(|word| word.len() <= MAX_WORD_BYTES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_program_with_a_version_option_qualifies() {
        let asks = |line: &str| {
            let args: Map = [(Value::str("_raw_params"), Value::str(line))].into_iter().collect();
            asks_for_version(&args)
        };
        for line in ["ssh -V", "/usr/bin/python3.11 --version\n", "java -version"] {
            assert!(asks(line), "{line}");
        }
        for line in ["env -v", "cat key --version", "env;ssh -V", "env\n-V", "$TOOL -V", "-V"] {
            assert!(!asks(line), "{line}");
        }
    }

    #[test]
    fn only_short_output_with_a_version_qualifies() {
        assert!(is_version_banner("OpenSSH_9.2p1 Debian-2+deb12u7, OpenSSL 3.0.17 1 Jul 2025"));
        assert!(!is_version_banner("hunter2"));
        assert!(!is_version_banner("shop 1.2\nlicence 0123456789abcdef"));
        assert!(!is_version_banner(&"shop 1.2 ".repeat(100)));
    }
}
