//! Writes output to stdout or stderr, and to the log file set by `log_path`.

use language::locks::lock;
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::sync::Mutex;
use terminal::output::{eprint_with_colours, print_with_colours};

/// Prints lines and optionally logs them.
#[derive(Debug, Default)]
pub struct Console {
    log: Option<Mutex<File>>,
    user: String,
}

impl Console {
    /// Creates a console that also appends its output to the log file at `path`.
    ///
    /// # Errors
    /// The log cannot be opened for writing.
    pub fn with_log_file(path: &Path) -> std::io::Result<Console> {
        let log = language::files::write::open_log(path)?;
        let user = ["USER", "LOGNAME"]
            .iter()
            .find_map(|name| std::env::var(name).ok())
            .unwrap_or_default();
        Ok(Console { log: Some(Mutex::new(log)), user })
    }

    /// Prints a line to stdout and adds it to the log.
    pub(super) fn print_line(&self, text: &str) {
        print_with_colours(&format!("{text}\n"), true);
        self.append_to_log("INFO", text);
    }

    /// Prints a line to stderr and adds it to the log at `level`.
    pub(super) fn print_error(&self, level: &str, text: &str) {
        eprint_with_colours(&format!("{text}\n"), true);
        self.append_to_log(level, text);
    }

    /// Appends `text` to the log file, if there is one, in Ansible's log format and without
    /// colours.
    fn append_to_log(&self, level: &str, text: &str) {
        let text = text.trim_matches('\n');
        let Some(log) = self.log.as_ref().filter(|_| !text.is_empty()) else { return };
        let now = language::template::format_current_time("%Y-%m-%d %H:%M:%S,%f");
        let timestamp = &now[..now.len().saturating_sub(3)];
        // Keep printing even if the log cannot be written, as on a full disk.
        let _ = writeln!(
            lock(log),
            "{timestamp} p={} u={} n=ansible {level}| {}",
            std::process::id(),
            self.user,
            strip_colours(text)
        );
    }
}

/// Removes ANSI colour codes.
fn strip_colours(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |out, part| out + part.split_once('m').map_or(part, |(_, rest)| rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_contains_the_output() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let console = Console { user: "me".into(), ..Console::with_log_file(file.path()).unwrap() };
        console.append_to_log("INFO", "\n\x1b[32mok: [h]\x1b[0m\n");
        console.append_to_log("INFO", "");
        let text = std::fs::read_to_string(file.path()).unwrap();
        let (time, rest) = text.split_at(23);
        assert_eq!((time.as_bytes()[10], time.as_bytes()[19]), (b' ', b','));
        assert_eq!(rest, format!(" p={} u=me n=ansible INFO| ok: [h]\n", std::process::id()));
    }
}
