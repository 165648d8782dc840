//! Packages that later tasks ask for, simulated along with those of the first: apt takes as long for one package as for twenty.

use super::apt::{is_missing, is_refused};
use super::joint::{Joint, MOST, is_plain, not_upgraded};
use crate::packages::Packages;
use crate::packages::spec::Spec;
use crate::{Command, Output};
use protocol::outcome::ModuleError;
use std::collections::HashSet;

/// How often apt is asked: it names unknown packages first, and those that do not go together only when all are known.
const TRIES: usize = 3;

/// The words of a command before its packages, and the names of these.
type PlainInstall<'a> = (&'a [String], Vec<&'a str>);

/// What one simulation told of the packages of several tasks.
#[derive(Debug, Default)]
pub(crate) struct Simulated {
    /// The command without its packages.
    command: Vec<String>,
    /// When the package lists were fetched.
    lists: u64,
    /// The packages that were held at their version.
    held: HashSet<String>,
    /// How many packages apt leaves without their upgrade.
    not_upgraded: usize,
    /// What apt said when it failed for some of the packages.
    refusals: Vec<Output>,
    pub(super) joint: Joint,
}

impl Packages<'_> {
    /// Returns the output of the simulation `command`, which ends with the packages `todo`, derived from a cached simulation that also
    /// covers later tasks' packages; runs that first if needed. Returns `None` if the task needs a simulation of its own.
    pub(super) fn simulated_ahead(&mut self, command: &Command, todo: &[Spec]) -> Result<Option<Output>, ModuleError> {
        let Some((words, own)) = self.split_plain_install(command, todo)? else { return Ok(None) };
        let (expected, lists) = (self.expected()?, self.lists_fetched());
        let there = expected.with_unfinished();
        let holds = |simulated: &Simulated| {
            let is_known = own.iter().all(|name| simulated.joint.asked.contains(*name));
            is_known
                && simulated.command == words
                && simulated.lists == lists
                && simulated.held == expected.held
                && simulated.joint.fits(&there)
        };
        if !self.host.kept.get::<Simulated>().is_some_and(holds) {
            if self.host.packages_later.is_empty() {
                return Ok(None);
            }
            let simulated = self.simulate_all(command, words, &own, lists)?;
            self.host.kept.set(simulated);
        }
        let Some(Simulated { joint, not_upgraded, refusals, .. }) = self.host.kept.get::<Simulated>() else { return Ok(None) };
        // A plan that leaves the lists as they are finds no more packages by asking again. An apply reports apt's words for its task alone.
        if let Some(refusal) = refusals.iter().find(|said| !self.host.is_live() && own.iter().any(|name| is_missing(name, said))) {
            return Ok(Some(refusal.clone()));
        }
        let share = joint.share_of(&own, |name| there.get(name) != joint.version_before(name));
        Ok(share.map(|share| Output { stdout: joint.printed(&share, &own, *not_upgraded).into_bytes(), ..Output::default() }))
    }

    /// Splits a command that installs the new packages `todo` by their bare names into its first words and these names. Returns `None` for
    /// any other command.
    pub(super) fn split_plain_install<'a>(
        &mut self,
        command: &'a Command,
        todo: &'a [Spec],
    ) -> Result<Option<PlainInstall<'a>>, ModuleError> {
        let installed = self.expected()?;
        let own: Vec<&str> = todo.iter().map(|spec| spec.name.as_str()).collect();
        let (words, names) = command.argv.split_at(command.argv.len().saturating_sub(own.len()));
        // What is there and only has to be configured is no step of a transaction: it is the matter of the task that names it.
        let is_new = |name: &&str| is_plain(name) && !installed.versions.contains_key(*name) && !installed.is_unfinished(name);
        let is_plain_install = words.ends_with(&["install".into(), "--".into()]) && names == own && own.iter().all(is_new);
        Ok(is_plain_install.then_some((words, own)))
    }

    /// Simulates one transaction for `own` and up to `MOST` missing packages of later tasks, but for those that apt refuses. `words` is
    /// `command` without packages; `lists` is when the package lists were fetched.
    fn simulate_all(&mut self, command: &Command, words: &[String], own: &[&str], lists: u64) -> Result<Simulated, ModuleError> {
        let (installed, later) = (self.expected()?, self.host.packages_later.clone());
        let is_new = |name: &&str| is_plain(name) && !installed.has(name) && !installed.is_unfinished(name);
        let mut asked: Vec<&str> = own.to_vec();
        for name in later.iter().map(String::as_str).filter(is_new).take(MOST) {
            if !asked.contains(&name) {
                asked.push(name);
            }
        }
        let (mut left, mut said, mut refusals) = (asked.clone(), String::new(), Vec::new());
        for _ in 0..TRIES {
            let argv = words.iter().cloned().chain(left.iter().map(ToString::to_string));
            let output = self.foresee_apt(&Command { argv: argv.collect(), ..command.clone() })?;
            if output.success() {
                said = output.text();
                break;
            }
            // A repository that an earlier task adds is not there yet in a plan.
            let count = left.len();
            left.retain(|name| !is_refused(name, &output));
            refusals.push(output);
            if left.is_empty() || left.len() == count {
                break;
            }
        }
        let joint = self.joint(&said, &asked, words)?;
        Ok(Simulated { command: words.to_vec(), lists, held: installed.held.clone(), not_upgraded: not_upgraded(&said), refusals, joint })
    }
}
