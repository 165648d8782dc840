//! Packages of tasks that wait right behind each other, installed by apt in one transaction.

use super::ahead::Simulated;
use super::apt::is_refused;
use super::dpkg::Installed;
use super::joint::{Joint, MOST, Share, is_plain, not_upgraded};
use crate::command::gate::Passage;
use crate::packages::failure::broken_packages;
use crate::packages::spec::Spec;
use crate::packages::together::{CameAlong, Together, Waiting};
use crate::packages::{Packages, Step, is_reviewed};
use crate::{Command, Output};
use protocol::messages::ReviewedPackages;
use protocol::outcome::ModuleError;
use std::collections::HashSet;

/// A waiting task that may join the transaction.
struct Candidate {
    task: Waiting,
    /// Those of its packages that are not installed.
    new: Vec<String>,
}

/// A task's part of a transaction.
#[derive(Debug)]
struct Part {
    share: Share,
    /// The packages that it names and an earlier task brings as dependencies: for its sake they count as installed manually.
    marked: Vec<String>,
}

impl Packages<'_> {
    /// Installs the packages of this task along with those of tasks that wait behind it, and records this task's steps. `command` ends with
    /// the packages `todo`; `asked` are the names as the task gives them. Returns `None` if nothing was done, as the task has to be alone.
    pub(super) fn install_together(&mut self, command: &Command, todo: &[Spec], asked: &[String]) -> Result<Option<Output>, ModuleError> {
        let Some((words, own)) = self.split_plain_install(command, todo)? else { return Ok(None) };
        let installed = self.dpkg()?;
        let mut behind = self.candidates(&own, &installed);
        while behind.iter().any(|candidate| !candidate.new.is_empty()) {
            let mut names = own.clone();
            let wanted: Vec<String> = behind.iter().flat_map(|candidate| candidate.new.clone()).collect();
            let mut seen: HashSet<&str> = own.iter().copied().collect();
            names.extend(wanted.iter().map(String::as_str).filter(|name| seen.insert(name)));
            let all = Command { argv: words.iter().cloned().chain(names.iter().map(ToString::to_string)).collect(), ..command.clone() };
            let mut split = None;
            let ran = self.run_hooked(&all, |packages, steps| {
                let joint = packages.joint(steps, &names, words)?;
                let parts = split_by_task(&joint, |_| false, (&own, &behind), packages.host.reviewed.as_ref());
                let is_whole = parts.len() > behind.len() && parts.iter().map(|part| part.share.len()).sum::<usize>() == joint.len();
                if is_whole {
                    packages.begin_all(&joint, &parts, &mut behind, asked)?;
                }
                split = Some((joint, parts));
                Ok(is_whole)
            })?;
            // The transaction is tried again up to the task that stood in the way.
            let joining = match (ran, split) {
                (Some((Passage::Passed, output)), Some((joint, parts))) => {
                    let (steps, said) = self.share_out(&joint, parts, (&own, behind), &output, &installed)?;
                    // After a failure the task is done by itself: then apt tells what is wrong with its own packages.
                    return said.map_or_else(|| self.run_recorded(command, "install", &steps, todo), |said| Ok(Some(said)));
                }
                (Some((Passage::Refused, _)), Some((joint, parts))) if joint.len() > 0 => Some(parts.len().saturating_sub(1)),
                (Some((Passage::NotReached, output)), _) if own.iter().any(|name| is_refused(name, &output)) => Some(0),
                (Some((Passage::NotReached, output)), _) => {
                    behind.iter().position(|candidate| candidate.new.iter().any(|name| is_refused(name, &output)))
                }
                _ => None,
            };
            let Some(joining) = joining.filter(|joining| *joining < behind.len()) else {
                self.host.kept.of::<Together>().has_failed = true;
                break;
            };
            behind.truncate(joining);
        }
        Ok(None)
    }

    /// Takes the waiting tasks up to the first that asks for more than bare names. Under a saved plan they end where its simulation has
    /// anything that was not reviewed: apt runs the configuration scripts of all packages before it can be stopped.
    fn candidates(&mut self, own: &[&str], installed: &Installed) -> Vec<Candidate> {
        let (mut candidates, mut count) = (Vec::new(), 0);
        for task in self.take_waiting() {
            let new: Vec<String> = task.names.iter().filter(|name| !installed.has(name)).cloned().collect();
            count += new.len();
            let may_join = |name: &String| is_plain(name) && !installed.is_unfinished(name);
            // Such a name may mean the package of the other architecture, which is there.
            if count > MOST || !task.names.iter().all(may_join) || new.iter().any(|name| installed.foreign.contains(name)) {
                break;
            }
            candidates.push(Candidate { task, new });
        }
        if let Some(reviewed) = &self.host.reviewed {
            let there = installed.with_unfinished();
            let simulated = self.host.kept.get::<Simulated>().filter(|simulated| simulated.joint.fits(&there));
            let parts = simulated.map_or(0, |Simulated { joint, .. }| {
                split_by_task(joint, |name| there.get(name) != joint.version_before(name), (own, &candidates), Some(reviewed)).len()
            });
            candidates.truncate(parts.saturating_sub(1));
        }
        candidates
    }

    /// Records the steps of this task, and writes down that the tasks `behind` begin, as far as they change anything.
    fn begin_all(&mut self, joint: &Joint, parts: &[Part], behind: &mut [Candidate], asked: &[String]) -> Result<(), ModuleError> {
        let steps = joint.steps(&parts[0].share);
        self.require_reviewed(&steps)?;
        self.record_asked(&steps, asked);
        let changing = behind.iter_mut().zip(&parts[1..]).filter(|(_, part)| !part.is_empty()).map(|(candidate, _)| &mut candidate.task);
        self.begin(changing.map(|task| Waiting {
            names: Vec::new(),
            owes: std::mem::take(&mut task.owes),
            beginning: task.beginning.take(),
        }));
        Ok(())
    }

    /// Keeps for each task behind what has come for it. Returns the steps of this task, which asks for `own`, and apt's words for them if
    /// they were all taken. `installed` is what was there before.
    fn share_out(
        &mut self,
        joint: &Joint,
        mut parts: Vec<Part>,
        (own, behind): (&[&str], Vec<Candidate>),
        output: &Output,
        installed: &Installed,
    ) -> Result<(Vec<Step>, Option<Output>), ModuleError> {
        let (there, not_upgraded) = (self.dpkg()?, not_upgraded(&output.text()));
        let have_come = |steps: &[Step]| steps.iter().all(|step| there.versions.get(&step.name) == step.after.as_ref());
        let first = parts.remove(0);
        let steps = joint.steps(&first.share);
        let along = behind.into_iter().zip(parts).filter(|(_, part)| !part.is_empty()).map(|(candidate, Part { share, marked })| {
            let new: Vec<&str> = candidate.new.iter().map(String::as_str).collect();
            let said = if share.is_empty() { String::new() } else { joint.printed(&share, &new, not_upgraded) };
            CameAlong { steps: joint.steps(&share), said, marked, names: candidate.task.names }
        });
        let (came, lost): (Vec<CameAlong>, Vec<CameAlong>) =
            along.partition(|task| have_come(&task.steps) && task.marked.iter().all(|name| there.versions.contains_key(name)));
        let together = self.host.kept.of::<Together>();
        together.has_failed = !output.success() && (!lost.is_empty() || !have_come(&steps));
        together.came_along = came;
        // What was not ready before, and is not now, is no failure of these tasks.
        let broken = if output.success() { Vec::new() } else { broken_packages(output) };
        broken.iter().filter(|other| installed.is_unfinished(&other.package)).for_each(|other| self.warn_of_other(other));
        let said = Output { stdout: joint.printed(&first.share, own, not_upgraded).into_bytes(), ..Output::default() };
        let said = have_come(&steps).then_some(said);
        Ok((steps, said))
    }
}

impl Part {
    fn is_empty(&self) -> bool {
        self.share.is_empty() && self.marked.is_empty()
    }
}

/// Returns the part of the task that asks for `own`, and those of the tasks `behind` up to the first that cannot join. `is_done` tells which
/// packages earlier tasks have dealt with; `reviewed` is what a saved plan has for all of them.
fn split_by_task(
    joint: &Joint,
    is_done: impl Fn(&str) -> bool,
    (own, behind): (&[&str], &[Candidate]),
    reviewed: Option<&ReviewedPackages>,
) -> Vec<Part> {
    let Some(share) = joint.share_of(own, &is_done) else { return Vec::new() };
    let first = joint.steps(&share);
    let mut done: HashSet<String> = first.iter().map(|step| step.name.clone()).collect();
    let mut named: HashSet<&str> = own.iter().copied().collect();
    let mut parts = vec![Part { share, marked: Vec::new() }];
    for Candidate { task, new } in behind {
        let is_done = |name: &str| done.contains(name) || is_done(name);
        let (brought, own): (Vec<&str>, Vec<&str>) = new.iter().map(String::as_str).partition(|name| is_done(name));
        let Some(share) = joint.share_of(&own, is_done) else { break };
        let steps = joint.steps(&share);
        // Nothing is removed ahead of its task's turn, which may never come.
        let may_come = |step: &Step| step.after.is_some() && reviewed.is_none_or(|reviewed| is_reviewed(reviewed, step));
        let wants_back = first.iter().any(|step| step.after.is_none() && task.names.contains(&step.name));
        if wants_back || !steps.iter().all(may_come) {
            break;
        }
        let marked = brought.into_iter().filter(|name| named.insert(name));
        parts.push(Part { share, marked: marked.map(str::to_owned).collect() });
        named.extend(own);
        done.extend(steps.into_iter().map(|step| step.name));
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::packages::debian::joint::tests::{changing, of_new_packages};

    fn candidate(name: &str) -> Candidate {
        let task = Waiting { names: vec![name.into()], owes: Vec::new(), beginning: None };
        Candidate { task, new: if ["there", "clock"].contains(&name) { Vec::new() } else { vec![name.into()] } }
    }

    /// What comes for a task that wants `own`, and for each of those behind it; a `+` stands before what is only marked.
    fn parts(joint: &Joint, own: &str, behind: &[Candidate]) -> Vec<String> {
        let names = |part: Part| {
            let marked = part.marked.iter().map(|name| format!("+{name}"));
            marked.chain(joint.steps(&part.share).into_iter().map(|step| step.name)).collect::<Vec<_>>().join(" ")
        };
        split_by_task(joint, |_| false, (&[own], behind), None).into_iter().map(names).collect()
    }

    #[test]
    fn each_task_has_what_it_would_have_brought() {
        let joint = of_new_packages();
        assert_eq!(parts(&joint, "shop", &["tool", "post"].map(candidate)), ["libx shop shop-doc", "tool", "post"]);
        assert_eq!(parts(&joint, "tool", &["there", "shop"].map(candidate)), ["libx tool", "", "shop shop-doc"]);
        assert_eq!(parts(&joint, "shop", &["libx", "libx", "shop"].map(candidate)), ["libx shop shop-doc", "+libx", "", ""]);
        let chosen = parts(&joint, "tool", &["shop", "blog", "post"].map(candidate));
        assert_eq!(chosen, ["libx tool", "shop shop-doc"], "apt decides about a mail server");
    }

    #[test]
    fn only_the_first_task_removes_anything() {
        let joint = changing("2.6.1");
        assert_eq!(parts(&joint, "old", &["new", "watch", "extra"].map(candidate)), ["old", "lib lib-dev lib-doc plugin new"]);
        assert_eq!(parts(&joint, "watch", &["old", "clock", "extra"].map(candidate)), ["clock clock-face watch", "old"]);
    }

    #[test]
    fn a_task_does_not_join_with_what_its_saved_plan_lacks() {
        let joining = |come: &[&str]| {
            let reviewed = ReviewedPackages { come: come.iter().map(|name| ((*name).to_owned(), None)).collect(), ..Default::default() };
            split_by_task(&of_new_packages(), |_| false, (&["tool"], &[candidate("shop")]), Some(&reviewed)).len() - 1
        };
        assert_eq!((joining(&["shop", "shop-doc"]), joining(&["shop"])), (1, 0));
    }
}
