//! The files into which secrets were written. Their content is redacted wherever a later task shows
//! or returns it.

use crate::{Host, tidy};
use protocol::ledger::Resource;
use protocol::value::{Map, Value};
use std::path::Path;

/// A shorter line of output could occur in a file by chance.
const MIN_LINE_BYTES: usize = 8;
const MAX_COMPARED_FILE_BYTES: u64 = 1 << 20;

impl Host {
    /// Returns true if this run or a recorded one has written a secret into a file.
    pub fn holds_secret(&mut self, path: &Path) -> bool {
        if self.secret_files.is_none() {
            let ledger = crate::ledger::storage::read();
            if let Err(why) = &ledger {
                self.hides_all = true;
                self.warn(format!("what files hold is not shown, since it may be secret: {why}"));
            }
            self.secret_files =
                Some(ledger.map(|ledger| ledger.secret_files()).unwrap_or_default());
        }
        if self.hides_all || self.secret_files.as_ref().is_none_or(|files| files.is_empty()) {
            return self.hides_all;
        }
        let resolved = self.files().followed(path).ok();
        self.secret_files.iter().any(|files| {
            [path].into_iter().chain(resolved.as_deref()).any(|path| files.contains(&tidy(path)))
        })
    }

    /// Marks a file as holding a secret, so that its content is redacted from now on.
    pub(crate) fn hold_secret(&mut self, path: &Path) {
        self.holds_secret(path);
        let resolved = self.files().followed(path).ok();
        self.secret_files
            .get_or_insert_default()
            .extend([path].into_iter().chain(resolved.as_deref()).map(tidy));
        let resource = Resource {
            kind: "file".into(),
            name: tidy(path),
            absent: false,
            made: false,
            whole: false,
            mark: None,
            secret: true,
        };
        self.note(resource);
    }

    /// Treats what the current module run writes as secret, if it copies from a file that holds a
    /// secret.
    pub fn inherit_secrecy(&mut self, source: &Path) {
        self.secret |= self.holds_secret(source);
    }

    /// Marks a command's output as secret if it repeats content of a secret file that the command
    /// line names.
    pub fn redact_output(&mut self, returns: &mut Map) {
        let text = |name: &str| returns.get(name).map(Value::to_string).unwrap_or_default();
        let (line, output) = (text("cmd"), text("stdout"));
        if output.is_empty() {
            return;
        }
        let words = line
            .split(|c: char| c.is_whitespace() || "'\"<>|;&()[],=".contains(c))
            .filter(|word| word.starts_with(['/', '~']));
        for path in words.map(|word| self.expand_home(word)).collect::<Vec<_>>() {
            let is_small_file = std::fs::metadata(&path)
                .is_ok_and(|stat| stat.is_file() && stat.len() <= MAX_COMPARED_FILE_BYTES);
            // A file that this process cannot read was not read by its command either.
            let Some(content) = (is_small_file && self.holds_secret(&path))
                .then(|| std::fs::read(&path).ok())
                .flatten()
            else {
                continue;
            };
            let content = String::from_utf8_lossy(&content);
            let is_repeated =
                |line: &str| line.trim().len() >= MIN_LINE_BYTES && content.contains(line.trim());
            if !content.trim().is_empty() && output.contains(content.trim())
                || output.lines().any(is_repeated)
            {
                let outputs = returns
                    .iter_mut()
                    .filter(|(name, _)| matches!(name.as_str(), Some("stdout" | "stdout_lines")));
                return outputs.for_each(|(_, value)| *value = std::mem::take(value).into_secret());
            }
        }
    }
}
