//! Packages of tasks that wait right behind each other, installed by apt in one transaction.

use crate::packages::ahead::Simulated;
use crate::packages::failure::broken_packages;
use crate::packages::spec::Spec;
use crate::packages::together::{CameAlong, Together, Waiting};
use crate::packages::{Packages, Step};
use crate::{Command, Output};
use protocol::outcome::ModuleError;
use std::collections::HashSet;

impl Packages<'_> {
    /// Installs the packages of this task along with those of tasks that wait behind it; `None` where it has to be done alone.
    /// `command` ends with the packages of this task.
    pub(in crate::packages) fn install_together(&mut self, command: &Command, todo: &[Spec]) -> Result<Option<Output>, ModuleError> {
        let waiting = self.take_waiting();
        if waiting.is_empty() {
            return Ok(None);
        }
        let installed = self.dpkg()?;
        let own: Vec<&str> = todo.iter().map(|spec| spec.name.as_str()).collect();
        let Some(simulated) = self.host.kept.get::<Simulated>() else { return Ok(None) };
        let Some((steps, said, along)) =
            split_by_task(simulated, &own, &waiting, |name| installed.versions.contains_key(name) || installed.provided.contains(name))
        else {
            return Ok(None);
        };
        self.begin(waiting.into_iter().filter(|task| along.iter().any(|other| other.names == task.names)));
        let mut all = command.clone();
        // What an earlier task brings already is not asked for by name, so that its own task finds it as it would have.
        let is_new = |task: &CameAlong, name: &&String| task.steps.iter().any(|step| step.name == **name);
        all.argv.extend(along.iter().flat_map(|task| task.names.iter().filter(|name| is_new(task, name))).cloned());
        let output = self.host.perform(&all.whole())?.unwrap_or_default();
        let done = output.success();
        let there = self.dpkg()?;
        let has_come = |step: &Step| there.versions.get(&step.name) == step.after.as_ref();
        // After a failure, each task whose packages are not all there is done by itself: then it is told for which one it failed.
        let count = along.len();
        let came: Vec<CameAlong> = along.into_iter().filter(|task| task.steps.iter().all(has_come)).collect();
        self.host.kept.of::<Together>().has_failed = !done && (came.len() < count || !steps.iter().all(has_come));
        self.host.kept.of::<Together>().came_along = came;
        // What was not ready before, and is not now, is no failure of these tasks.
        let broken = if done { Vec::new() } else { broken_packages(&output) };
        broken.iter().filter(|other| installed.is_unfinished(&other.package)).for_each(|other| self.warn_of_other(other));
        Ok(steps.iter().all(has_come).then(|| Output { stdout: said.into_bytes(), ..Output::default() }))
    }
}

/// Splits a batch simulation by task. Returns the steps and apt output for the packages `own`, and the share of each queued task; `None` if
/// no queued task can join the transaction.
fn split_by_task(
    simulated: &Simulated,
    own: &[&str],
    waiting: &[Waiting],
    is_there: impl Fn(&str) -> bool,
) -> Option<(Vec<Step>, String, Vec<CameAlong>)> {
    let mut come: HashSet<String> = HashSet::new();
    let mut take = |names: &[&str]| {
        let new: Vec<&str> = names.iter().copied().filter(|name| !come.contains(*name)).collect();
        let (steps, said) = simulated.told(&new, |name| is_there(name) || come.contains(name))?;
        come.extend(steps.iter().map(|step| step.name.clone()));
        Some((steps, said))
    };
    let (own_steps, said) = take(own)?;
    let mut along = Vec::new();
    for task in waiting {
        let new: Vec<&str> = task.names.iter().map(String::as_str).filter(|name| !is_there(name)).collect();
        let Some((steps, said)) = take(&new) else { break };
        if !steps.is_empty() {
            along.push(CameAlong { names: task.names.clone(), steps, said });
        }
    }
    (!along.is_empty()).then_some((own_steps, said, along))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::packages::ahead::tests::simulated;

    /// What comes for a task that wants `own`, and for each of those behind it.
    fn comes(own: &str, behind: &[&str]) -> Option<Vec<Vec<String>>> {
        let task = |name: &&str| Waiting { names: vec![(*name).to_string()], owes: Vec::new(), beginning: None };
        let waiting: Vec<Waiting> = behind.iter().map(task).collect();
        let (own, _, along) = split_by_task(&simulated(), &[own], &waiting, |name| name == "libc6" || name == "there")?;
        let names = |steps: Vec<Step>| steps.into_iter().map(|step| step.name).collect();
        Some(std::iter::once(own).chain(along.into_iter().map(|task| task.steps)).map(names).collect())
    }

    #[test]
    fn each_task_has_what_it_would_have_brought() {
        let names =
            |all: &[&[&str]]| Some(all.iter().map(|names| names.iter().map(ToString::to_string).collect()).collect::<Vec<Vec<_>>>());
        assert_eq!(comes("shop", &["tool", "post"]), names(&[&["libx", "shop", "shop-doc"], &["tool"], &["post"]]));
        assert_eq!(comes("tool", &["there", "shop"]), names(&[&["libx", "tool"], &["shop", "shop-doc"]]));
        assert_eq!(comes("shop", &["libx"]), None, "it came with the first: its own task only keeps it");
        assert_eq!(
            comes("tool", &["shop", "blog", "post"]),
            names(&[&["libx", "tool"], &["shop", "shop-doc"]]),
            "apt decides about a mail server"
        );
        assert_eq!(comes("tool", &["shop=1.0", "post"]), None, "a version is another question");
    }
}
