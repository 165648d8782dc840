//! Finds out which tasks have firewall rules for a port, so that a task can replace its own rules
//! and no others.

use super::model::{Deployment, Ledger, Origin, TaskRecord, TaskStatus};
use super::source::may_be_same_inventory;
use super::storage;
use super::tracker::{Declaration, TrackedTask};
use crate::Host;
use crate::firewall::{Claimant, OpenPorts, PortClaim};
use crate::state_files::store::{LAST_ROLLBACK_FILE, state_file_path};
use protocol::kind::Kind;
use protocol::model::resource::ResourceId;

/// A rule that a recorded task declares, or has removed.
struct RecordedRule<'a> {
    id: &'a ResourceId,
    ports: OpenPorts,
    is_absent: bool,
}

/// The search for the claims on the ports of the current task.
struct ClaimSearch<'a> {
    ledger: &'a Ledger,
    current: &'a Declaration,
    /// The run's earlier declarations of ports, which are not in the ledger yet.
    earlier: &'a [Declaration],
    ports: &'a [OpenPorts],
    zone: Option<&'a str>,
}

impl Host {
    /// Returns the rules that tasks have for any of these ports. `None` if the ledger does not record
    /// the current task.
    pub(crate) fn port_claims(
        &mut self,
        ports: &[OpenPorts],
        zone: Option<&str>,
    ) -> Option<Vec<PortClaim>> {
        // The dry run of a reviewed task needs the same answer as the real run.
        let tracked = self.memory.module_run.get::<TrackedTask>();
        let no_task = Declaration::default();
        let (current, earlier) = match tracked.filter(|task| task.declaration.owner.is_some()) {
            Some(tracked) => (&tracked.declaration, tracked.earlier_ports.as_slice()),
            // A drift check changes no task, so each recorded rule is still needed.
            None if self.is_drift_check() => (&no_task, [].as_slice()),
            None => return None,
        };
        match storage::read_folded() {
            Ok(ledger) => {
                Some(ClaimSearch { ledger: &ledger, current, earlier, ports, zone }.claims())
            }
            Err(reason) => {
                self.warn(format!("cannot check for this task's former firewall rules: {reason}"));
                None
            }
        }
    }
}

impl<'a> ClaimSearch<'a> {
    fn claims(&self) -> Vec<PortClaim> {
        let mut claims = self.claims_of_this_run();
        for deployment in &self.ledger.deployments {
            let is_ours = self.current.owner.as_ref().is_some_and(|owner| {
                owner.project == deployment.project && owner.host == deployment.host
            });
            let tasks: Vec<&TaskRecord> = deployment
                .tasks
                .iter()
                .filter(|task| !self.rules_of(deployment, task).is_empty())
                .collect();
            let is_own_task = |task: &TaskRecord| {
                is_ours
                    && may_be_same_inventory(
                        &task.source.inventory,
                        &self.current.task.source.inventory,
                    )
            };
            let own_tasks: Vec<&TaskRecord> =
                tasks.iter().copied().filter(|task| is_own_task(task)).collect();
            let versions = self.earlier_versions(&own_tasks);
            for task in tasks {
                let claimant = if is_own_task(task) {
                    self.classify(deployment, task, &versions)
                } else {
                    Some(if is_dropped(task) { Claimant::DroppedTask } else { Claimant::OtherTask })
                };
                let Some(claimant) = claimant else { continue };
                let project = (!is_ours).then_some(deployment.project.as_str());
                for rule in self.rules_of(deployment, task) {
                    let claimant = match claimant {
                        _ if !rule.is_absent => claimant,
                        Claimant::Predecessor if self.may_be_incomplete(task) => claimant,
                        Claimant::Predecessor => Claimant::PredecessorRemoved,
                        _ => continue,
                    };
                    let is_created = self.is_created(deployment, &rule);
                    let task = describe(task, project);
                    claims.push(PortClaim {
                        ports: rule.ports,
                        claimant,
                        task,
                        is_created,
                        is_in_this_run: false,
                    });
                }
            }
        }
        claims
    }

    fn claims_of_this_run(&self) -> Vec<PortClaim> {
        let mut claims = Vec::new();
        for declaration in self.earlier {
            let task = &declaration.task;
            let claimant =
                if self.is_same_task(task) { Claimant::LoopItem } else { Claimant::OtherTask };
            let declared = declaration
                .findings
                .iter()
                .filter(|f| Kind::of(&f.kind) == Kind::Port && !f.absent);
            claims.extend(declared.filter_map(|finding| self.parse(&finding.name)).map(|ports| {
                PortClaim {
                    ports,
                    claimant,
                    task: describe(task, None),
                    is_created: false,
                    is_in_this_run: true,
                }
            }));
        }
        claims
    }

    /// Parses the name of a rule, unless it is masked or concerns other ports.
    fn parse(&self, name: &str) -> Option<OpenPorts> {
        let rule = OpenPorts::from_name(name).ok()?;
        self.ports.iter().any(|ports| ports.overlaps(&rule)).then_some(rule)
    }

    fn rules_of(&self, deployment: &'a Deployment, task: &'a TaskRecord) -> Vec<RecordedRule<'a>> {
        let rule = |id: &'a ResourceId| {
            let entry = deployment.resources.get(id).filter(|entry| entry.kind() == Kind::Port)?;
            Some(RecordedRule { id, ports: self.parse(&entry.name)?, is_absent: entry.absent })
        };
        task.claims.iter().map(|claim| &claim.id).filter_map(rule).collect()
    }

    fn is_same_task(&self, task: &TaskRecord) -> bool {
        task.task_id == self.current.task.task_id && task.place == self.current.task.place
    }

    fn has_same_arguments(&self, task: &TaskRecord) -> bool {
        let current = &self.current.task;
        task.invocation_digest == current.invocation_digest && task.name == current.name
    }

    /// Returns the records that may be the current task as it last ran. A loop has several.
    fn earlier_versions(&self, tasks: &[&'a TaskRecord]) -> Vec<&'a TaskRecord> {
        let select = |matches: &dyn Fn(&TaskRecord) -> bool| -> Vec<&'a TaskRecord> {
            tasks.iter().copied().filter(|task| !is_dropped(task) && matches(task)).collect()
        };
        let current = &self.current.task;
        // A record with the same arguments that is not `Declared` is a failed attempt.
        let candidates = [
            select(&|task| self.has_same_arguments(task) && task.status == TaskStatus::Declared),
            select(&|task| !self.has_same_arguments(task) && self.is_same_task(task)),
            select(&|task| !self.has_same_arguments(task) && task.task_id == current.task_id),
        ];
        candidates.into_iter().find(|records| !records.is_empty()).unwrap_or_default()
    }

    /// Relates a record of the same project and host to the current task. Returns `None` if its
    /// rules are not needed, and are in another zone.
    fn classify(
        &self,
        deployment: &Deployment,
        task: &TaskRecord,
        versions: &[&TaskRecord],
    ) -> Option<Claimant> {
        let current = &self.current.task;
        let is_similar = task.name == current.name || task.place == current.place;
        let is_version = versions.iter().any(|version| std::ptr::eq(*version, task));
        let is_failed_attempt =
            self.has_same_arguments(task) && matches!(task.status, TaskStatus::Skipped(_));
        let is_unchanged = deployment.declared_tasks().any(|other| self.has_same_arguments(other));
        // This run's declarations replace the records of the tasks that it has already evaluated.
        let is_outdated = task.task_id != current.task_id
            && self.earlier.iter().any(|earlier| earlier.task.task_id == task.task_id);
        let claimant = if is_version && versions.len() == 1 || is_failed_attempt {
            Claimant::Predecessor
        } else if is_dropped(task) || is_outdated {
            if is_similar { Claimant::PossiblePredecessor } else { Claimant::DroppedTask }
        } else if is_version || versions.is_empty() && is_similar && !is_unchanged {
            Claimant::PossiblePredecessor
        } else if task.task_id == current.task_id {
            Claimant::LoopItem
        } else {
            Claimant::OtherTask
        };
        // A rule's name does not include its zone, so the same name may be another zone's rule.
        let is_needed = matches!(claimant, Claimant::LoopItem | Claimant::OtherTask);
        (is_needed || task.argument("zone") == self.zone).then_some(claimant)
    }

    /// Returns true if a task added the rule. That task may belong to another project.
    fn is_created(&self, deployment: &Deployment, rule: &RecordedRule<'_>) -> bool {
        self.ledger.deployments.iter().any(|other| {
            other.resources.get(rule.id).is_some_and(|entry| {
                entry.origin == Origin::Created
                    && (!entry.absent || std::ptr::eq(other, deployment))
            })
        })
    }

    /// Returns true if the rules that a task has removed may still or again exist: the task failed,
    /// or an undo or a rollback followed its last change. Otherwise, such a rule is somebody else's.
    fn may_be_incomplete(&self, task: &TaskRecord) -> bool {
        let mut later_runs =
            self.ledger.runs.iter().skip_while(|past| past.run.id != task.last_changing_run);
        let project = self.current.owner.as_ref().map(|owner| &owner.project);
        let is_undone = later_runs.any(|past| past.is_undo && Some(&past.run.project) == project);
        let is_rolled_back = || {
            let began = self.ledger.find_run(&task.last_changing_run)?.began.get(..19)?;
            let marker = std::fs::metadata(state_file_path(LAST_ROLLBACK_FILE)?).ok()?;
            let rolled_back = jiff::Timestamp::try_from(marker.modified().ok()?).ok()?;
            Some(rolled_back.to_string().as_str() >= began)
        };
        task.status != TaskStatus::Declared || is_undone || is_rolled_back() == Some(true)
    }
}

fn is_dropped(task: &TaskRecord) -> bool {
    matches!(task.status, TaskStatus::Dropped(_))
}

/// Names a task in a message. `project` is given if it is not the current one.
fn describe(task: &TaskRecord, project: Option<&str>) -> String {
    let project = project.map(|name| format!(" of the project {name}")).unwrap_or_default();
    format!("the task `{}` ({}){project}", task.name, task.place)
}
