//! Reads the table of workloads, and turns each into the commands to time.

use super::projects::{Project, play};
use crate::Failure;
use ::tests::program::repository_root;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Table {
    modules: BTreeMap<String, Playbook>,
    shapes: BTreeMap<String, Playbook>,
    commands: BTreeMap<String, CommandRows>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Playbook {
    pub(super) size: usize,
    project: Option<Project>,
    each: Vec<Value>,
    once: Vec<Value>,
    pub(super) host: String,
    pub(super) controller: String,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum CommandRows {
    Rows(Vec<CommandRow>),
    #[expect(dead_code, reason = "the reason is for the table's readers")]
    Exempt(String),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CommandRow {
    project: Project,
    #[serde(default)]
    before: String,
    engine: String,
    ansible: Option<String>,
}

/// A playbook, and the shell commands that are timed on it.
pub(super) struct Workload {
    pub(super) name: String,
    pub(super) playbook: Playbook,
    pub(super) engine: String,
    /// True if the playbook is also applied through a saved plan.
    pub(super) has_saved_plan: bool,
    pub(super) ansible: Option<String>,
}

fn directory() -> PathBuf {
    repository_root().join("tests/benchmark/gaps")
}

impl Table {
    pub(super) fn read() -> Result<Table, Failure> {
        Ok(serde_yaml::from_str(&fs::read_to_string(directory().join("table.yaml"))?)?)
    }

    /// Fails unless the table has every command that the output of `engine --help` lists.
    pub(super) fn require_commands(&self, help: &str) -> Result<(), Failure> {
        let commands = help.lines().take_while(|line| *line != "Options:");
        let mut commands = commands.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
        match commands.find(|name| !self.commands.contains_key(*name)) {
            Some(name) => Err(format!("the table of workloads lacks the command `{name}`").into()),
            None => Ok(()),
        }
    }

    pub(super) fn into_workloads(self) -> Vec<Workload> {
        let applies =
            self.modules.into_iter().chain(self.shapes).map(|(name, playbook)| Workload {
                name,
                playbook,
                engine: "engine apply --yes".into(),
                has_saved_plan: true,
                ansible: Some("ansible-playbook site.yaml".into()),
            });
        let rows = self.commands.into_values().flat_map(|rows| match rows {
            CommandRows::Rows(rows) => rows,
            CommandRows::Exempt(_) => Vec::new(),
        });
        let commands = rows.map(|CommandRow { project, before, engine, ansible }| Workload {
            name: engine.clone(),
            playbook: Playbook {
                size: project.usual_size(),
                project: Some(project),
                controller: before,
                ..Playbook::default()
            },
            engine,
            has_saved_plan: false,
            ansible,
        });
        applies.chain(commands).collect()
    }
}

impl Playbook {
    /// Writes a project with `site.yaml` and the inventory `hosts`. The tasks of a module run on the
    /// hosts of `inventory`.
    pub(super) fn write(
        &self,
        project: &Path,
        size: usize,
        inventory: &str,
    ) -> Result<(), Failure> {
        fs::write(project.join("ansible.cfg"), "[defaults]\ninventory = hosts\n")?;
        if let Some(generated) = self.project {
            return Ok(generated.write(project, size)?);
        }
        for name in ["app.j2", "settings.yaml", "roles"] {
            std::os::unix::fs::symlink(directory().join(name), project.join(name))?;
        }
        let mut tasks = self.once.clone();
        let each = serde_json::to_string(&self.each)?;
        for number in 0..size {
            let text = each.replace("NUMBER", &number.to_string());
            tasks.extend(serde_json::from_str::<Vec<Value>>(&text)?);
        }
        fs::write(project.join("hosts"), inventory)?;
        Ok(fs::write(project.join("site.yaml"), format!("[{}]", play("all", &tasks)))?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ::tests::program::binary_path;

    #[test]
    fn the_table_has_every_command() {
        let help =
            std::process::Command::new(binary_path("engine")).arg("--help").output().unwrap();
        let (table, help) = (Table::read().unwrap(), String::from_utf8(help.stdout).unwrap());
        table.require_commands(&help).unwrap();
        assert!(table.require_commands(&format!("  teleport  Move hosts\n{help}")).is_err());
    }
}
