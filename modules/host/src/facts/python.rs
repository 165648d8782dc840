//! Facts about the host's Python, where there is one; nothing here needs it.

use super::super::{Command, Host};
use super::{Facts, put};
use protocol::value::Value;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Prints what the facts say, in one line. It asks the finders themselves: importing `importlib.util` takes as long as all else.
const PROGRAM: &str = "import sys;v=sys.version_info;s=next(filter(None,(f.find_spec('_ssl') for f in sys.meta_path)),None);\
print('\\t'.join([sys.executable,sys.implementation.name,str(s and s.origin)]+[str(x) for x in v]))";

/// The fact by which modules in Python are known to run with this one.
pub const DISCOVERED: &str = "discovered_interpreter_python";

/// The major version that distributions install.
const TO_COME: i64 = 3;

impl Host {
    pub(super) fn python_facts(&mut self, facts: &mut Facts) {
        let usual = ["/usr/bin/python3", "/usr/libexec/platform-python", "/usr/local/bin/python3"];
        let Some((python, is)) = usual.into_iter().find_map(|path| Some((path, std::fs::metadata(path).ok()?))) else {
            // Ansible runs on no host without it, so playbooks choose names such as `python3-docker` by this without asking first.
            return put(facts, "python", Value::map([("version", Value::map([("major", Value::Int(TO_COME))]))]));
        };
        // It is slow to start, and says the same until another one is installed.
        let known =
            Known { file: beside_the_agent(), python: format!("{python} {} {} {}.{}", is.ino(), is.size(), is.ctime(), is.ctime_nsec()) };
        let line = known.read().or_else(|| {
            let output = self.query(&Command::new([python, "-I", "-S", "-c", PROGRAM])).ok().filter(super::super::Output::success)?;
            let line = output.text().trim().to_string();
            known.keep(&line);
            Some(line)
        });
        if let Some((version, python)) = line.and_then(|line| described(&line)) {
            put(facts, "python_version", version);
            put(facts, DISCOVERED, python.get("executable").cloned().unwrap_or_default());
            put(facts, "python", python);
        }
    }
}

/// Returns the path of the cache file for Python facts in the agent's folder, which is private to its user. Returns `None` if this program
/// is no uploaded agent.
fn beside_the_agent() -> Option<PathBuf> {
    let program = std::env::current_exe().ok()?;
    program.file_name()?.to_str()?.starts_with("agent-").then(|| program.with_file_name("python"))
}

/// What a Python has said of itself.
struct Known {
    file: Option<PathBuf>,
    /// Tells it from others.
    python: String,
}

impl Known {
    /// Returns the cached output of the Python probe, unless the interpreter has changed or its `_ssl` module is missing.
    fn read(&self) -> Option<String> {
        let text = std::fs::read_to_string(self.file.as_ref()?).ok()?;
        let line = text.strip_prefix(&self.python)?.strip_prefix('\n')?.to_string();
        // Its parts are packages of their own.
        let ssl = line.split('\t').nth(2)?;
        (Path::new(ssl).exists() || ssl == "built-in").then_some(line)
    }

    /// Writes the probe's output to the cache file atomically. Errors are ignored: Python is then asked again.
    fn keep(&self, line: &str) {
        if let Some(file) = &self.file {
            let new = file.with_extension(std::process::id().to_string());
            let _ = std::fs::write(&new, format!("{}\n{line}", self.python)).and_then(|()| std::fs::rename(&new, file));
        }
    }
}

/// Parses the probe's tab-separated line into the `python_version` and `python` facts.
fn described(line: &str) -> Option<(String, Value)> {
    let words: Vec<&str> = line.split('\t').collect();
    let [executable, kind, ssl, major, minor, micro, level, serial] = words[..] else { return None };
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
        let (version, python) = described("/usr/bin/python3\tcpython\t/lib/_ssl.so\t3\t11\t2\tfinal\t0").unwrap();
        assert_eq!(version, "3.11.2");
        assert_eq!(python.get("version_info").map(Value::to_string), Some("[3, 11, 2, 'final', 0]".into()));
        assert_eq!(python.get("version").and_then(|v| v.get("minor")), Some(&Value::Int(11)));
        assert!(described("Python 2").is_none());
    }

    #[test]
    fn what_it_said_holds_until_it_is_another() {
        let folder = tempfile::tempdir().unwrap();
        let ssl = folder.path().join("_ssl.so");
        std::fs::write(&ssl, "").unwrap();
        let line = format!("/usr/bin/python3\tcpython\t{}\t3", ssl.display());
        let of = |python: &str| Known { file: Some(folder.path().join("python")), python: python.into() };
        assert_eq!(of("one").read(), None);
        of("one").keep(&line);
        assert_eq!((of("one").read(), of("other").read()), (Some(line), None));
        std::fs::remove_file(ssl).unwrap();
        assert_eq!(of("one").read(), None, "the module for TLS is gone");
        assert_eq!(beside_the_agent(), None, "nothing is kept beside what was installed");
    }
}
