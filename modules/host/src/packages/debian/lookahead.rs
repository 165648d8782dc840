//! Simulates the packages of later tasks together with those of the current task, because apt takes
//! as long for one package as for twenty.

use super::apt::{reports_missing_package, reports_rejected_package};
use super::batch_transaction::{
    BatchTransaction, MAX_BATCH_PACKAGES, is_bare_name, parse_not_upgraded_count,
};
use crate::packages::Packages;
use crate::packages::spec::PackageSpec;
use crate::{Command, Output};
use protocol::outcome::ModuleError;
use std::collections::HashSet;

/// The maximum number of simulations. apt reports unknown packages first, and conflicts only once
/// all packages are known.
const MAX_ATTEMPTS: usize = 3;

/// A command's arguments before the packages, and the package names.
type PlainInstall<'a> = (&'a [String], Vec<&'a str>);

/// The result of one simulation for the packages of several tasks.
#[derive(Debug, Default)]
pub(crate) struct BatchSimulation {
    /// The command without its packages.
    command: Vec<String>,
    /// When the package lists were fetched.
    lists_fetched_at: u64,
    /// The packages that were held at their version.
    held: HashSet<String>,
    /// The number of packages that apt reports as not upgraded.
    not_upgraded: usize,
    /// The number of tasks whose steps were derived from this simulation; `None` if it covers only
    /// queued tasks, and no packages that later tasks are merely expected to install.
    use_count: Option<usize>,
    pub(super) transaction: BatchTransaction,
}

/// The output of failed multi-task simulations, each with its command minus the packages.
#[derive(Default)]
struct FailedSimulations(Vec<(Vec<String>, Output)>);

impl Packages<'_> {
    /// Returns the output of the simulation `command`, which ends with the packages `pending`,
    /// derived from a cached simulation that also covers later tasks' packages; runs that first if
    /// needed. Returns `None` if the task needs a simulation of its own.
    pub(super) fn simulation_from_batch(
        &mut self,
        command: &Command,
        pending: &[PackageSpec],
    ) -> Result<Option<Output>, ModuleError> {
        let Some((base_args, task_packages)) = self.split_plain_install(command, pending)? else {
            return Ok(None);
        };
        if let Some(cached_error) = self.cached_failure(base_args, &task_packages) {
            return Ok(Some(cached_error));
        }
        let (expected, lists_fetched_at) = (self.predicted_database()?, self.lists_fetched_at());
        let installed_versions = expected.versions_including_unfinished();
        let is_reusable = |simulated: &BatchSimulation| {
            let is_known =
                task_packages.iter().all(|name| simulated.transaction.includes_package(name));
            let has_same_inputs = simulated.command == base_args
                && simulated.lists_fetched_at == lists_fetched_at
                && simulated.held == expected.held;
            is_known && has_same_inputs && simulated.transaction.is_valid_for(&installed_versions)
        };
        if !self.host.memory.agent.get::<BatchSimulation>().is_some_and(is_reusable) {
            if !self.simulate_with_later_tasks(command, base_args, &task_packages)? {
                return Ok(None);
            }
            if let Some(cached_error) = self.cached_failure(base_args, &task_packages) {
                return Ok(Some(cached_error));
            }
        }
        let is_live = self.host.is_live();
        let BatchSimulation { transaction, not_upgraded, use_count, .. } =
            self.host.memory.agent.get_or_default::<BatchSimulation>();
        let is_done = |name: &str| installed_versions.get(name) != transaction.version_before(name);
        let task_subset = transaction.packages_for_task(&task_packages, is_done).filter(|share| {
            is_live || transaction.is_independent_of_other_tasks(&task_packages, share, is_done)
        });
        tracing::debug!(
            packages = task_packages.len(),
            is_usable = task_subset.is_some(),
            "looked up the task in the batched apt simulation"
        );
        use_count.iter_mut().for_each(|use_count| *use_count += usize::from(task_subset.is_some()));
        Ok(task_subset.map(|share| Output {
            stdout: transaction
                .simulation_output(&share, &task_packages, *not_upgraded)
                .into_bytes(),
            ..Output::default()
        }))
    }

    /// Returns true if a plan has simulated this package together with those of all later tasks.
    pub(in crate::packages) fn is_in_batch_simulation(&self, name: &str) -> bool {
        let simulated = self
            .host
            .memory
            .agent
            .get::<BatchSimulation>()
            .filter(|simulated| simulated.use_count.is_some());
        simulated.is_some_and(|simulated| simulated.transaction.includes_package(name))
    }

    /// In a plan, returns the earlier output of the command `base_args` if it reported one of these
    /// packages as missing, since a retry would fail the same way. An apply reports apt's output
    /// for the current task alone.
    fn cached_failure(&mut self, base_args: &[String], names: &[&str]) -> Option<Output> {
        let failures =
            &self.host.memory.plan.get::<FailedSimulations>().filter(|_| !self.host.is_live())?.0;
        let matches_request = |(command, failed_output): &&(Vec<String>, Output)| {
            command == base_args
                && names.iter().any(|name| reports_missing_package(name, failed_output))
        };
        failures.iter().find(matches_request).map(|(_, failed_output)| failed_output.clone())
    }

    /// Splits a command that installs the new packages `pending` by bare name into its leading
    /// arguments and those names. Returns `None` for any other command.
    pub(super) fn split_plain_install<'a>(
        &mut self,
        command: &'a Command,
        pending: &'a [PackageSpec],
    ) -> Result<Option<PlainInstall<'a>>, ModuleError> {
        let installed = self.predicted_database()?;
        let task_packages: Vec<&str> = pending.iter().map(|spec| spec.name.as_str()).collect();
        let (base_args, names) =
            command.argv.split_at(command.argv.len().saturating_sub(task_packages.len()));
        // A package that is unpacked and only needs configuring is not a transaction step. The task
        // that names it handles it.
        let is_new = |name: &&str| {
            is_bare_name(name)
                && !installed.versions.contains_key(*name)
                && !installed.is_unfinished(name)
        };
        let is_plain_install = base_args.ends_with(&["install".into(), "--".into()])
            && names == task_packages
            && task_packages.iter().all(is_new);
        Ok(is_plain_install.then_some((base_args, task_packages)))
    }

    /// Simulates and caches one transaction for `task_packages` and the packages of later tasks.
    /// `base_args` is `command` without packages. Returns false if no later task is known to need a
    /// new package.
    fn simulate_with_later_tasks(
        &mut self,
        command: &Command,
        base_args: &[String],
        task_packages: &[&str],
    ) -> Result<bool, ModuleError> {
        if let Some(use_count) =
            self.host.memory.agent.take::<BatchSimulation>().and_then(|earlier| earlier.use_count)
        {
            self.record_batch_usage(use_count);
        }
        let (queued, guessed) = (self.host.packages_later.clone(), self.guessed_packages());
        let certain = self.add_later_packages(task_packages, &queued, base_args)?;
        let all = self.add_later_packages(&certain, &guessed, base_args)?;
        if all.len() > certain.len() {
            let simulated = self.simulate_all(command, base_args, &all)?;
            if simulated.transaction.len() > 0
                || all.iter().all(|name| self.cached_failure(base_args, &[name]).is_some())
            {
                self.host.memory.agent.set(BatchSimulation { use_count: Some(0), ..simulated });
                return Ok(true);
            }
            self.stop_guessing_packages();
        }
        if certain.len() > task_packages.len() {
            let simulated = self.simulate_all(command, base_args, &certain)?;
            self.host.memory.agent.set(simulated);
        }
        Ok(certain.len() > task_packages.len())
    }

    /// Returns `names`, followed by up to `MAX_BATCH_PACKAGES` of `later` that are neither
    /// installed nor known to be missing from the lists.
    fn add_later_packages<'a>(
        &mut self,
        names: &[&'a str],
        later: &'a [String],
        base_args: &[String],
    ) -> Result<Vec<&'a str>, ModuleError> {
        let (installed, mut seen) =
            (self.predicted_database()?, names.iter().copied().collect::<HashSet<_>>());
        let is_new = |name: &&str| {
            is_bare_name(name)
                && !installed.versions.contains_key(*name)
                && !installed.is_unfinished(name)
        };
        let new = later.iter().map(String::as_str).filter(is_new).filter(|name| seen.insert(name));
        Ok(names
            .iter()
            .copied()
            .chain(
                new.filter(|name| self.cached_failure(base_args, &[name]).is_none())
                    .take(MAX_BATCH_PACKAGES),
            )
            .collect())
    }

    /// Simulates one transaction for the packages `requested`, except those that apt rejects.
    /// `base_args` is `command` without packages.
    fn simulate_all(
        &mut self,
        command: &Command,
        base_args: &[String],
        requested: &[&str],
    ) -> Result<BatchSimulation, ModuleError> {
        tracing::debug!(
            packages = requested.len(),
            "simulating one apt transaction for several tasks"
        );
        let (mut remaining, mut stdout) = (requested.to_vec(), String::new());
        for _ in 0..MAX_ATTEMPTS {
            let argv = base_args.iter().cloned().chain(remaining.iter().map(ToString::to_string));
            let output = self.predict_apt(&Command { argv: argv.collect(), ..command.clone() })?;
            if output.success() {
                stdout = output.stdout_text();
                break;
            }
            // In a plan, a repository that an earlier task adds does not exist yet.
            let count = remaining.len();
            remaining.retain(|name| !reports_rejected_package(name, &output));
            self.host
                .memory
                .plan
                .get_or_default::<FailedSimulations>()
                .0
                .push((base_args.to_vec(), output));
            if remaining.is_empty() || remaining.len() == count {
                break;
            }
        }
        let mut batch = self.build_batch_transaction(&stdout, requested, base_args)?;
        if !self.host.is_live() {
            self.load_candidates(&mut batch)?;
        }
        let (lists_fetched_at, held) =
            (self.lists_fetched_at(), self.predicted_database()?.held.clone());
        Ok(BatchSimulation {
            command: base_args.to_vec(),
            lists_fetched_at,
            held,
            not_upgraded: parse_not_upgraded_count(&stdout),
            use_count: None,
            transaction: batch,
        })
    }
}
