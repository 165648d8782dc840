//! Parses the output of `systemctl show`.

use indexmap::IndexMap;
use protocol::value::Value;

/// A unit's properties as strings, by name.
pub type Properties = IndexMap<String, String>;

/// One systemd unit as its manager sees it.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Unit {
    /// All properties from `systemctl show`.
    pub properties: Properties,
}

impl Unit {
    /// Parses `NAME=value` lines. A value continues until the next line that starts with a name.
    pub fn parse(text: &str) -> Unit {
        let mut properties = Properties::new();
        let mut last: Option<String> = None;
        for line in text.lines() {
            let assignment = line.split_once('=').filter(|(name, _)| {
                !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric())
            });
            match (assignment, &last) {
                (Some((name, value)), _) => {
                    // `ExecStart` and similar properties appear once for each line in the unit
                    // file.
                    let entry: &mut String = properties.entry(name.to_string()).or_default();
                    if entry.is_empty() {
                        *entry = value.to_string();
                    } else {
                        *entry = format!("{entry}\n{value}");
                    }
                    last = Some(name.to_string());
                }
                (None, Some(name)) => {
                    if let Some(value) = properties.get_mut(name) {
                        value.push('\n');
                        value.push_str(line);
                    }
                }
                (None, None) => {}
            }
        }
        Unit { properties }
    }

    /// Returns a property; empty if it is missing.
    pub fn property(&self, name: &str) -> &str {
        self.properties.get(name).map_or("", String::as_str)
    }

    /// Returns true if the manager found a unit of this name.
    pub fn exists(&self) -> bool {
        !matches!(self.property("LoadState"), "" | "not-found")
    }

    /// Returns true if the unit is masked.
    pub fn is_masked(&self) -> bool {
        self.property("LoadState") == "masked"
            || self.property("UnitFileState").starts_with("masked")
    }

    /// Returns true if the unit is running or starting.
    pub fn is_running(&self) -> bool {
        matches!(self.property("ActiveState"), "active" | "activating" | "reloading" | "refreshing")
    }

    /// Returns true if the unit is running, starting or still stopping.
    pub(crate) fn is_stoppable(&self) -> bool {
        self.is_running() || self.property("ActiveState") == "deactivating"
    }

    /// Returns true if the unit has failed.
    pub fn has_failed(&self) -> bool {
        self.property("ActiveState") == "failed"
    }

    /// Returns whether the unit starts at boot; `None` if it cannot be enabled or disabled (static,
    /// generated, …).
    pub fn enabled(&self) -> Option<bool> {
        match self.property("UnitFileState") {
            "enabled" => Some(true),
            "disabled" | "enabled-runtime" | "linked" | "linked-runtime" | "masked"
            | "masked-runtime" | "bad" => Some(false),
            _ => None,
        }
    }

    /// Returns the programs that the unit starts, from `ExecStart={ path=/usr/bin/x ; argv[]=… }`.
    pub fn exec_paths(&self) -> Vec<&str> {
        let mut found = Vec::new();
        for name in ["ExecStartPre", "ExecStart", "ExecStartPost"] {
            let mut rest = self.property(name);
            while let Some(at) = rest.find("{ path=") {
                rest = &rest[at + 7..];
                let end = rest.find(" ;").unwrap_or(rest.len());
                found.push(&rest[..end]);
            }
        }
        found
    }

    /// Returns the words of the command lines in `ExecStart`, with options split from their values.
    /// systemd prints no quotes, so a path with a space is split too.
    pub fn command_words(&self) -> Vec<&str> {
        let lines = self.property("ExecStart").split(" argv[]=").skip(1);
        let lines = lines.filter_map(|rest| rest.split(" ; ignore_errors=").next());
        let is_separator = |c: char| c.is_whitespace() || "=;'\"".contains(c);
        lines.flat_map(|line| line.split(is_separator)).filter(|word| !word.is_empty()).collect()
    }

    /// Returns the unit's working directory, if it names one by its path.
    pub fn working_directory(&self) -> Option<&str> {
        Some(self.property("WorkingDirectory").trim_start_matches('!'))
            .filter(|path| path.starts_with('/'))
    }

    /// Returns the paths of the unit's environment files.
    pub fn environment_files(&self) -> impl Iterator<Item = &str> {
        let lines = self.property("EnvironmentFiles").lines();
        lines.filter_map(|line| Some(line.rsplit_once(" (ignore_errors=")?.0))
    }

    /// Identifies one start of the unit.
    pub(crate) fn invocation(&self) -> String {
        // systemd before 232 has no invocation IDs.
        format!("{} {}", self.property("InvocationID"), self.started_at().unwrap_or(0))
    }

    /// Returns the unit's start time in microseconds since boot; `None` if it is not running.
    pub fn started_at(&self) -> Option<u64> {
        ["ExecMainStartTimestampMonotonic", "ActiveEnterTimestampMonotonic"]
            .iter()
            .filter_map(|name| self.property(name).parse().ok())
            .find(|t| *t > 0)
    }

    /// Returns the properties in the form of Ansible's `status` return value.
    pub fn to_value(&self) -> Value {
        Value::map(self.properties.iter().map(|(k, v)| (k, Value::str(v))))
    }
}

/// Returns a unit's full name, appending `.service` unless it ends in a unit type.
pub fn full_unit_name(name: &str) -> String {
    const TYPES: [&str; 11] = [
        "service",
        "socket",
        "device",
        "mount",
        "automount",
        "swap",
        "target",
        "path",
        "timer",
        "slice",
        "scope",
    ];
    match name.rsplit_once('.') {
        Some((_, end)) if TYPES.contains(&end) => name.to_string(),
        _ => format!("{name}.service"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SSH: &str = "Type=notify\nMainPID=87\nExecMainStartTimestampMonotonic=4711\nExecStartPre={ path=/usr/sbin/sshd ; argv[]=/usr/sbin/sshd -t ; ignore_errors=no ; pid=80 }\nExecStart={ path=/usr/sbin/sshd ; argv[]=/usr/sbin/sshd -D $SSHD_OPTS ; ignore_errors=no }\nEnvironment=A=1 B=2\nActiveState=active\nSubState=running\nLoadState=loaded\nUnitFileState=enabled\nNeedDaemonReload=no\nDescription=two\n lines\n";

    #[test]
    fn running_service() {
        let unit = Unit::parse(SSH);
        assert!(unit.exists() && unit.is_running() && !unit.has_failed() && !unit.is_masked());
        assert_eq!(unit.enabled(), Some(true));
        assert_eq!(unit.exec_paths(), ["/usr/sbin/sshd", "/usr/sbin/sshd"]);
        assert_eq!(unit.started_at(), Some(4711));
        assert_eq!(unit.property("Environment"), "A=1 B=2");
        assert_eq!(unit.property("Description"), "two\n lines");
    }

    #[test]
    fn missing_and_masked() {
        let missing = Unit::parse(
            "ActiveState=inactive\nLoadState=not-found\nExecMainStartTimestampMonotonic=0\n",
        );
        assert!(!missing.exists() && !missing.is_stoppable());
        assert_eq!(missing.started_at(), None);
        assert!(Unit::parse("LoadState=masked\nActiveState=inactive\n").is_masked());
        assert_eq!(Unit::parse("UnitFileState=static\n").enabled(), None);
    }

    #[test]
    fn names() {
        for (name, full) in
            [("nginx", "nginx.service"), ("a.timer", "a.timer"), ("node@1.2", "node@1.2.service")]
        {
            assert_eq!(full_unit_name(name), full);
        }
    }
}
