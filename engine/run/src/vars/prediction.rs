//! The state of a plan that predicts an apply.
//!
//! Such a plan has values that Ansible's check mode lacks: `ansible_check_mode` is false, commands
//! have results, and modules see the simulated effects of earlier tasks. Those values may enable a
//! task or a lookup with real effects, and a plan must not execute more than check mode would. The
//! plan therefore tracks what depends on them and only simulates those tasks, even if they have
//! `check_mode: false`.
//!
//! The same record of reads tells which expressions depend on a result that the plan only expects.

use super::context::{Section, SectionKind};
use super::expectations::Expectations;
use super::{read, write};
use plan::calls::Doubt;
use protocol::hash_map::HashMap;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::sync::RwLock;

tokio::task_local! {
    /// It is task-local because templates also read variables through scopes that belong to no task,
    /// such as `hostvars`.
    static CURRENT_TASK: Cell<TaskRestrictions>;
    /// Set while `doubtful_reads` evaluates an expression.
    static DOUBTFUL_READS: RefCell<Vec<DoubtfulRead>>;
}

/// A read of a variable whose value the plan only expects.
pub(crate) struct DoubtfulRead {
    pub(crate) host: String,
    pub(crate) name: String,
    pub(crate) doubt: Doubt,
}

/// What a plan may not execute for a task, because check mode might not run it in the same way.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Restriction {
    #[default]
    None,
    /// `check_mode: false` is honoured only together with `changed_when: false`. This is for what
    /// many tasks depend on and check mode rarely disagrees about, such as facts and assertions.
    NoChanges,
    /// Neither the task nor its lookups are executed.
    NoExecution,
    /// The same, because of `ansible_check_mode`. What the task influences is restricted on all
    /// hosts.
    CheckMode,
}

#[derive(Debug, Clone, Copy, Default)]
struct TaskRestrictions {
    own: Restriction,
    /// For the tasks that its result influences, besides `own`.
    of_result: Restriction,
}

/// The restrictions for the tasks of one host, or of all hosts.
#[derive(Default)]
struct Restrictions {
    /// For the tasks that read a variable.
    variables: HashMap<String, Restriction>,
    /// For included tasks, by the prefix of their paths.
    includes: HashMap<String, Restriction>,
    /// For the tasks in a `rescue`, by the ID of its block.
    rescues: HashMap<u32, Restriction>,
    handlers: Restriction,
    later_tasks: Restriction,
}

/// The tasks that an earlier task influences.
#[derive(Clone, Copy)]
pub(crate) enum Dependants<'a> {
    ReadersOf(&'a str),
    /// The tasks of the include with this path.
    Included(&'a str),
    /// The `rescue` of the block with this ID.
    Rescue(u32),
    Handlers,
    LaterTasks,
}

impl Restrictions {
    fn add(&mut self, dependants: Dependants<'_>, restriction: Restriction) {
        let current = match dependants {
            Dependants::ReadersOf(name) => self.variables.entry(name.to_owned()).or_default(),
            Dependants::Included(path) => self.includes.entry(format!("{path}[")).or_default(),
            Dependants::Rescue(block) => self.rescues.entry(block).or_default(),
            Dependants::Handlers => &mut self.handlers,
            Dependants::LaterTasks => &mut self.later_tasks,
        };
        *current = restriction.max(*current);
    }

    fn of_task(&self, path: &str, sections: &[Section], is_handler: bool) -> Restriction {
        let includes =
            path.match_indices('[').filter_map(|(end, _)| self.includes.get(&path[..=end]));
        let rescues = sections
            .iter()
            .filter(|section| section.part == SectionKind::Rescue)
            .filter_map(|section| self.rescues.get(&section.block));
        let handlers = is_handler.then_some(&self.handlers);
        includes.chain(rescues).chain(handlers).copied().fold(self.later_tasks, Restriction::max)
    }
}

/// Exists only in a plan. Tracks what depends on values that check mode lacks.
#[derive(Default)]
pub struct Prediction {
    of_all_hosts: RwLock<Restrictions>,
    /// Hosts are planned concurrently, so one host's results must not restrict another's tasks: the
    /// plan would depend on their timing.
    by_host: RwLock<HashMap<String, Restrictions>>,
    /// The variables that restrict their readers, or are in doubt, on any host.
    tracked_variables: RwLock<BTreeSet<String>>,
    /// The variables whose values are only expected, by host.
    doubts: RwLock<HashMap<String, HashMap<String, Doubt>>>,
    pub(crate) expectations: Expectations,
    forbids_execution: bool,
}

impl Prediction {
    /// Creates the state of a plan in which no lookup runs a program or sends a request.
    pub fn without_execution() -> Prediction {
        Prediction { forbids_execution: true, ..Prediction::default() }
    }

    pub(super) fn forbids_execution(&self) -> bool {
        self.forbids_execution
    }

    /// Returns true if reading a variable may restrict a task.
    pub(super) fn is_tracked(&self, name: &str) -> bool {
        name == "ansible_check_mode" || read(&self.tracked_variables).contains(name)
    }

    /// Records that the current task reads a variable of `host`.
    pub(super) fn record_read(&self, host: Option<&str>, name: &str) {
        if name == "ansible_check_mode" {
            mark_depends_on_check_mode();
        } else if self.is_tracked(name) {
            let of_variable =
                |all: &Restrictions| all.variables.get(name).copied().unwrap_or_default();
            restrict_current_task(self.strictest(host, of_variable));
            let _ = DOUBTFUL_READS.try_with(|reads| {
                let host = host?;
                let doubt = *read(&self.doubts).get(host)?.get(name)?;
                reads.borrow_mut().push(DoubtfulRead {
                    host: host.into(),
                    name: name.into(),
                    doubt,
                });
                Some(())
            });
        }
    }

    /// Records that the value of a host's variable is only expected.
    pub(crate) fn mark_doubtful(&self, host: &str, name: &str, doubt: Doubt) {
        write(&self.tracked_variables).insert(name.to_owned());
        write(&self.doubts).entry(host.to_owned()).or_default().insert(name.to_owned(), doubt);
    }

    /// Returns the names of a host's variables with at least this doubt.
    pub(crate) fn doubtful_variables(&self, host: &str, minimum: Doubt) -> Vec<String> {
        let doubts = read(&self.doubts);
        let of_host = doubts.get(host).into_iter().flatten();
        of_host.filter(|(_, doubt)| **doubt >= minimum).map(|(name, _)| name.clone()).collect()
    }

    /// Returns the doubtful variables that `evaluate` reads, directly or not. It executes no lookup.
    pub(crate) fn doubtful_reads(&self, evaluate: impl FnOnce()) -> Vec<DoubtfulRead> {
        if read(&self.doubts).is_empty() {
            return Vec::new();
        }
        DOUBTFUL_READS.sync_scope(RefCell::default(), || {
            without_executing(evaluate);
            DOUBTFUL_READS.with(RefCell::take)
        })
    }

    /// Returns the restriction that results from how a host has reached a task.
    pub(crate) fn restriction_of_task(
        &self,
        host: &str,
        path: &str,
        sections: &[Section],
        is_handler: bool,
    ) -> Restriction {
        self.strictest(Some(host), |all| all.of_task(path, sections, is_handler))
    }

    fn strictest(
        &self,
        host: Option<&str>,
        select: impl Fn(&Restrictions) -> Restriction,
    ) -> Restriction {
        let of_host = host.and_then(|host| read(&self.by_host).get(host).map(&select));
        select(&read(&self.of_all_hosts)).max(of_host.unwrap_or_default())
    }

    /// Restricts tasks on `host`, or with `None` on all hosts.
    pub(crate) fn restrict(
        &self,
        host: Option<&str>,
        dependants: Dependants<'_>,
        restriction: Restriction,
    ) {
        if let Dependants::ReadersOf(name) = dependants
            && !self.is_tracked(name)
        {
            write(&self.tracked_variables).insert(name.to_owned());
        }
        match host.filter(|_| restriction != Restriction::CheckMode) {
            Some(host) => write(&self.by_host)
                .entry(host.to_owned())
                .or_default()
                .add(dependants, restriction),
            None => write(&self.of_all_hosts).add(dependants, restriction),
        }
    }

    /// Replaces the restriction for the readers of a host's variable, which has a new value.
    pub(crate) fn replace_variable(&self, host: &str, name: &str, restriction: Restriction) {
        if self.is_tracked(name) {
            let mut by_host = write(&self.by_host);
            by_host
                .entry(host.to_owned())
                .or_default()
                .variables
                .insert(name.to_owned(), restriction);
        }
    }
}

/// Runs a task and tracks its restriction, which starts at `initial`.
pub(crate) fn track_restriction<F: Future>(
    initial: Restriction,
    task: F,
) -> impl Future<Output = F::Output> {
    CURRENT_TASK.scope(Cell::new(TaskRestrictions { own: initial, ..Default::default() }), task)
}

/// Runs a task and tracks its restriction. With `depends`, it depends on check mode from the start.
pub(crate) fn track_check_mode_dependence<F: Future>(
    depends: bool,
    task: F,
) -> impl Future<Output = F::Output> {
    track_restriction(if depends { Restriction::CheckMode } else { Restriction::None }, task)
}

fn update_current_task(update: impl FnOnce(&mut TaskRestrictions)) {
    // Nothing is executed outside of tasks.
    let _ = CURRENT_TASK.try_with(|cell| {
        let mut restrictions = cell.get();
        update(&mut restrictions);
        cell.set(restrictions);
    });
}

fn current_task() -> TaskRestrictions {
    CURRENT_TASK.try_with(Cell::get).unwrap_or_default()
}

fn restrict_current_task(restriction: Restriction) {
    update_current_task(|task| task.own = task.own.max(restriction));
}

/// Records that the current task depends on check mode.
pub(crate) fn mark_depends_on_check_mode() {
    restrict_current_task(Restriction::CheckMode);
}

/// Records that check mode may give the current task another result. That restricts the tasks which
/// the result influences, but not the task's other loop items.
pub(crate) fn mark_result_as_predicted(restriction: Restriction) {
    update_current_task(|task| task.of_result = task.of_result.max(restriction));
}

/// Returns the restriction of the current task.
pub(crate) fn current_restriction() -> Restriction {
    current_task().own
}

/// Returns the restriction for the tasks that the current task influences.
pub(crate) fn restriction_of_dependants() -> Restriction {
    let task = current_task();
    task.own.max(task.of_result)
}

/// Renders the templates of a task that may never run, without executing any lookup.
pub(crate) fn without_executing<T>(render: impl FnOnce() -> T) -> T {
    let restrictions = TaskRestrictions { own: Restriction::CheckMode, ..Default::default() };
    CURRENT_TASK.sync_scope(Cell::new(restrictions), render)
}

/// Returns true if the current task must not execute anything, because Ansible's check mode might
/// not run it in the same way.
pub(crate) fn must_not_execute() -> bool {
    current_restriction() >= Restriction::NoExecution
}
