//! Generates systemd units for a container or pod with `podman generate systemd`.

use host::files::{Content, DesiredPath, Entry};
use host::{Command, Host};
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use std::path::PathBuf;

/// Maps suboptions of `generate_systemd` to the options of `podman generate systemd`.
const OPTIONS: [(&str, &str); 13] = [
    ("after", "after"),
    ("container_prefix", "container-prefix"),
    ("names", "name"),
    ("new", "new"),
    ("no_header", "no-header"),
    ("pod_prefix", "pod-prefix"),
    ("requires", "requires"),
    ("restart_policy", "restart-policy"),
    ("restart_sec", "restart-sec"),
    ("separator", "separator"),
    ("start_timeout", "start-timeout"),
    ("stop_timeout", "stop-timeout"),
    ("wants", "wants"),
];

/// The container or pod to generate units for.
#[derive(Debug, Clone, Copy)]
pub(super) struct UnitSource<'a> {
    pub(super) program: &'a str,
    /// `container` or `pod`.
    pub(super) kind: &'a str,
    pub(super) name: &'a str,
    /// True if the units contain a secret from the container's environment.
    pub(super) secret: bool,
    /// True if this task creates or changes it, so that the units' content is known only
    /// afterwards.
    pub(super) is_changed: bool,
}

impl UnitSource<'_> {
    /// Generates the systemd units, writes them to the directory in the suboption `path` if it is
    /// set, and returns their contents by name. Returns `None` if `is_pending`, that is, if a plan
    /// has yet to create or change the container or pod.
    pub(super) fn generate(
        &self,
        suboptions: &Map,
        is_pending: bool,
        host: &mut Host,
    ) -> Result<Option<Map>, ModuleError> {
        let command = self.command(suboptions);
        let directory: Option<PathBuf> =
            suboptions.get("path").map(|directory| host.expand_home(&directory.to_string()));
        if let Some(directory) = &directory {
            host.files().converge(
                directory,
                &DesiredPath { entry: Some(Entry::Directory), ..DesiredPath::default() },
            )?;
        }
        if is_pending {
            if let Some(directory) = directory {
                let suboption_or = |name: &str, default: &str| {
                    suboptions.get(name).map_or_else(|| default.to_string(), ToString::to_string)
                };
                let (prefix, separator) = (
                    suboption_or(&format!("{}_prefix", self.kind), self.kind),
                    suboption_or("separator", "-"),
                );
                self.write(
                    &directory.join(format!("{prefix}{separator}{}.service", self.name)),
                    String::new(),
                    host,
                )?;
            }
            return Ok(None);
        }
        let output =
            host.query(&command)?.require_success("Podman cannot generate the systemd units")?;
        let json: serde_json::Value = serde_json::from_slice(&output.stdout).map_err(|e| {
            ModuleError::failed(format!("the output of `podman generate systemd` is not JSON: {e}"))
        })?;
        let units = Value::from_json(&json).as_map().cloned().unwrap_or_default();
        for (name, text) in directory.iter().flat_map(|_| &units) {
            let file = directory
                .iter()
                .map(|directory| directory.join(format!("{name}.service")))
                .next()
                .unwrap_or_default();
            let existing =
                host.files().read(&file)?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
            // Ignore comments, since the header contains a timestamp.
            if existing.is_none_or(|existing| {
                without_comments(&existing) != without_comments(&text.to_string())
            }) {
                self.write(&file, text.to_string(), host)?;
            }
        }
        Ok(Some(units))
    }

    fn command(&self, suboptions: &Map) -> Command {
        let mut argv = vec![
            self.program.to_string(),
            "generate".into(),
            "systemd".into(),
            "--format=json".into(),
        ];
        for (key, value) in suboptions.iter().filter(|(key, _)| key.as_str() != Some("path")) {
            let Some((_, option)) = OPTIONS.iter().find(|(name, _)| key.as_str() == Some(name))
            else {
                continue;
            };
            match value.reveal() {
                // YAML parses `no` as a boolean.
                Value::Bool(false) if *option == "restart-policy" => {
                    argv.push("--restart-policy=no".into())
                }
                Value::List(items) => {
                    argv.extend(items.iter().map(|item| format!("--{option}={item}")))
                }
                Value::Bool(flag) => argv.push(format!("--{option}={flag}")),
                other => argv.push(format!("--{option}={other}")),
            }
        }
        argv.extend((!suboptions.contains_key("names")).then(|| "--name=true".to_string()));
        argv.push(self.name.to_string());
        Command::new(argv)
    }

    /// Writes a unit file. If the container or pod changes, a plan shows the content as unknown.
    fn write(
        &self,
        file: &std::path::Path,
        text: String,
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        let desired = DesiredPath { secret: self.secret, ..DesiredPath::default() };
        if self.is_changed {
            return host
                .write_generated(file, desired, false, "podman", |_| Ok(text.into_bytes()))
                .map(drop);
        }
        let entry = Some(Entry::File(Content::of(text.into_bytes())));
        host.files().converge(file, &DesiredPath { entry, ..desired }).map(drop)
    }
}

fn without_comments(text: &str) -> Vec<&str> {
    text.lines().filter(|line| !line.starts_with('#') && !line.trim().is_empty()).collect()
}
