//! Facts about the host's Python, if it has one. The agent itself does not need Python.

use super::super::{Command, Host};
use super::{Facts, insert_fact};
use protocol::value::Value;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The probe script, which prints the facts on one line. It queries the import finders directly,
/// because importing `importlib.util` would double its run time.
const PROBE_SCRIPT: &str = "import sys;v=sys.version_info;s=next(filter(None,(f.find_spec('_ssl') for f in sys.meta_path)),None);\
print('\\t'.join([sys.executable,sys.implementation.name,str(s and s.origin)]+[str(x) for x in v]))";

/// The fact that names the interpreter for running Python modules.
pub const INTERPRETER_FACT: &str = "discovered_interpreter_python";

/// The major version to report if Python is missing: the one that distributions install.
const DEFAULT_MAJOR_VERSION: i64 = 3;

impl Host {
    pub(super) fn python_facts(&mut self, facts: &mut Facts) {
        let Some((metadata, python)) =
            self.discover_python().and_then(|path| Some((std::fs::metadata(&path).ok()?, path)))
        else {
            // Ansible always has Python on the host, so playbooks use this fact unconditionally to
            // choose names such as `python3-docker`.
            return insert_fact(
                facts,
                "python",
                Value::map([(
                    "version",
                    Value::map([("major", Value::Int(DEFAULT_MAJOR_VERSION))]),
                )]),
            );
        };
        // Cache the probe's output: Python is slow to start, and the output changes only when the
        // interpreter does.
        let cache = ProbeCache {
            file: cache_file(),
            key: format!(
                "{python} {} {} {}.{}",
                metadata.ino(),
                metadata.size(),
                metadata.ctime(),
                metadata.ctime_nsec()
            ),
        };
        let line = cache.read().or_else(|| {
            let output = self
                .query(&Command::new([python.as_str(), "-I", "-S", "-c", PROBE_SCRIPT]))
                .ok()
                .filter(super::super::Output::success)?;
            let line = output.stdout_text().trim().to_string();
            cache.store(&line);
            Some(line)
        });
        if let Some((version, python)) = line.and_then(|line| parse_probe_output(&line)) {
            insert_fact(facts, "python_version", version);
            insert_fact(
                facts,
                INTERPRETER_FACT,
                python.get("executable").cloned().unwrap_or_default(),
            );
            insert_fact(facts, "python", python);
        }
    }
}

/// Returns the path of the Python facts cache in the agent's directory, which is private to its
/// user. Returns `None` if this program is not an uploaded agent.
fn cache_file() -> Option<PathBuf> {
    let program = std::env::current_exe().ok()?;
    program.file_name()?.to_str()?.starts_with("agent-").then(|| program.with_file_name("python"))
}

/// The cached probe output of one interpreter.
struct ProbeCache {
    file: Option<PathBuf>,
    /// The cache key, which identifies the interpreter.
    key: String,
}

impl ProbeCache {
    /// Returns the cached output of the Python probe, unless the interpreter has changed or its
    /// `_ssl` module is missing.
    fn read(&self) -> Option<String> {
        let text = std::fs::read_to_string(self.file.as_ref()?).ok()?;
        let line = text.strip_prefix(&self.key)?.strip_prefix('\n')?.to_string();
        // The `_ssl` module may come from a separate package, and so disappear independently.
        let ssl = line.split('\t').nth(2)?;
        (Path::new(ssl).exists() || ssl == "built-in").then_some(line)
    }

    /// Writes the probe's output to the cache file atomically. Errors are ignored, since the probe
    /// then simply runs again.
    fn store(&self, line: &str) {
        if let Some(file) = &self.file {
            let temporary_file = file.with_extension(std::process::id().to_string());
            let _ = std::fs::write(&temporary_file, format!("{}\n{line}", self.key))
                .and_then(|()| std::fs::rename(&temporary_file, file));
        }
    }
}

/// Parses the probe's tab-separated line into the `python_version` and `python` facts.
fn parse_probe_output(line: &str) -> Option<(String, Value)> {
    let words: Vec<&str> = line.split('\t').collect();
    let [executable, kind, ssl, major, minor, micro, level, serial] = words[..] else {
        return None;
    };
    let number = |text: &str| text.parse::<i64>().map(Value::Int).unwrap_or_default();
    let parts = [number(major), number(minor), number(micro), Value::str(level), number(serial)];
    let names = ["major", "minor", "micro", "releaselevel", "serial"];
    let python = Value::map([
        ("executable", Value::str(executable)),
        ("has_sslcontext", Value::Bool(ssl != "None")),
        ("type", Value::str(kind)),
        ("version", Value::map(names.into_iter().zip(parts.clone()))),
        ("version_info", Value::list(parts)),
    ]);
    Some((format!("{major}.{minor}.{micro}"), python))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_line() {
        let (version, python) =
            parse_probe_output("/usr/bin/python3\tcpython\t/lib/_ssl.so\t3\t11\t2\tfinal\t0")
                .unwrap();
        assert_eq!(version, "3.11.2");
        assert_eq!(
            python.get("version_info").map(Value::to_string),
            Some("[3, 11, 2, 'final', 0]".into())
        );
        assert_eq!(python.get("version").and_then(|v| v.get("minor")), Some(&Value::Int(11)));
        assert!(parse_probe_output("Python 2").is_none());
    }

    #[test]
    fn result_is_cached_until_the_interpreter_changes() {
        let directory = tempfile::tempdir().unwrap();
        let ssl = directory.path().join("_ssl.so");
        std::fs::write(&ssl, "").unwrap();
        let line = format!("/usr/bin/python3\tcpython\t{}\t3", ssl.display());
        let of = |python: &str| ProbeCache {
            file: Some(directory.path().join("python")),
            key: python.into(),
        };
        assert_eq!(of("one").read(), None);
        of("one").store(&line);
        assert_eq!((of("one").read(), of("other").read()), (Some(line), None));
        std::fs::remove_file(ssl).unwrap();
        assert_eq!(of("one").read(), None, "the module for TLS is gone");
        assert_eq!(cache_file(), None, "nothing is kept beside what was installed");
    }
}
