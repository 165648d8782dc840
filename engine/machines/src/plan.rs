//! Compares declared machines with existing ones. Planning changes nothing and does not need QEMU.

use crate::declaration::{Cluster, Machine};
use crate::host_names::{self, HostNames};
use crate::process;
use crate::spec::Spec;
use crate::state::{Instance, Store};
use language::diagnostic::Result;
use terminal::paint::Paint;

/// The machines that a command acts on.
#[derive(Debug, Clone)]
pub struct Selection(Option<Vec<String>>);

impl Selection {
    /// Selects all machines, including those that are no longer declared.
    pub fn all() -> Selection {
        Selection(None)
    }

    /// Selects the machines with these names.
    pub fn named(names: Vec<String>) -> Selection {
        Selection(Some(names))
    }

    /// Returns true if the machine with this name is selected.
    pub fn contains(&self, name: &str) -> bool {
        self.0.as_ref().is_none_or(|names| names.iter().any(|selected| selected == name))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    Create,
    Start,
    /// Shuts a running machine down and starts it with new settings.
    Restart,
    /// Completes the start of a running machine, after `engine` or the network's hub was killed.
    Reconnect,
    /// Gives a running machine the current names of the other machines.
    Update,
    Replace,
    Remove,
}

impl Action {
    fn verb(self) -> &'static str {
        match self {
            Action::Create => "create",
            Action::Start => "start",
            Action::Restart => "restart",
            Action::Reconnect => "reconnect",
            Action::Update => "update",
            Action::Replace => "replace",
            Action::Remove => "remove",
        }
    }

    /// Returns true if the action ends with waiting for a login.
    pub(crate) fn boots(self) -> bool {
        !matches!(self, Action::Update | Action::Remove)
    }

    pub(crate) fn deletes_disks(self) -> bool {
        matches!(self, Action::Replace | Action::Remove)
    }

    pub(crate) fn creates_disks(self) -> bool {
        matches!(self, Action::Create | Action::Replace)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) action: Action,
    pub(crate) name: String,
    pub(crate) before: Option<Spec>,
    pub(crate) after: Option<Spec>,
    /// The old and new host names of a machine that is kept, if they differ.
    pub(crate) host_names: Option<(HostNames, HostNames)>,
}

#[derive(Debug, Clone, Copy)]
enum Goal<'a> {
    Up(&'a Cluster),
    Reset(&'a Cluster),
    Destroy,
}

/// The changes to one inventory file's machines.
#[derive(Debug)]
pub struct Plan<'a> {
    pub(crate) store: &'a Store,
    pub(crate) changes: Vec<Change>,
    goal: Goal<'a>,
    selection: Selection,
}

impl<'a> Plan<'a> {
    /// Plans to run the selected machines as declared, and to remove those that are not declared.
    ///
    /// # Errors
    /// Fails if the machines' state cannot be read.
    pub fn up(cluster: &'a Cluster, selection: &Selection) -> Result<Plan<'a>> {
        Plan::new(&cluster.store, Goal::Up(cluster), selection)
    }

    /// Like [`Plan::up`], but replaces every selected machine that exists.
    ///
    /// # Errors
    /// See [`Plan::up`].
    pub fn reset(cluster: &'a Cluster, selection: &Selection) -> Result<Plan<'a>> {
        Plan::new(&cluster.store, Goal::Reset(cluster), selection)
    }

    /// Plans to remove the selected machines.
    ///
    /// # Errors
    /// See [`Plan::up`].
    pub fn destroy(store: &'a Store, selection: &Selection) -> Result<Plan<'a>> {
        Plan::new(store, Goal::Destroy, selection)
    }

    fn new(store: &'a Store, goal: Goal<'a>, selection: &Selection) -> Result<Plan<'a>> {
        let mut plan = Plan { store, changes: Vec::new(), goal, selection: selection.clone() };
        plan.changes = plan.compute_changes()?;
        Ok(plan)
    }

    /// Returns the names of the machines whose disks the plan deletes.
    pub fn destroyed_machines(&self) -> Vec<&str> {
        let destructive = self.changes.iter().filter(|change| change.action.deletes_disks());
        destructive.map(|change| change.name.as_str()).collect()
    }

    pub(crate) fn cluster(&self) -> Option<&'a Cluster> {
        match self.goal {
            Goal::Up(cluster) | Goal::Reset(cluster) => Some(cluster),
            Goal::Destroy => None,
        }
    }

    /// Returns the changes that the machines' current state calls for.
    pub(crate) fn compute_changes(&self) -> Result<Vec<Change>> {
        let instances = self.store.instances()?;
        let declared =
            self.cluster().map(|cluster| cluster.machines.as_slice()).unwrap_or_default();
        let names = self.cluster().map(Cluster::host_names).unwrap_or_default();
        let mut changes = Vec::new();
        for machine in declared.iter().filter(|machine| self.selection.contains(&machine.name)) {
            let instance = instances.iter().find(|instance| instance.name() == machine.name);
            let old_names = instance.map(|instance| &instance.record.host_names);
            // A machine of a release without host names gets them when it next starts.
            let is_outdated = matches!(old_names, Some(Some(old)) if *old != names);
            let action =
                self.required_action(machine, instance)?.or(is_outdated.then_some(Action::Update));
            changes.extend(action.map(|action| {
                Change {
                    action,
                    name: machine.name.clone(),
                    before: instance.map(|instance| instance.record.spec.clone()),
                    after: Some(machine.spec.clone()),
                    host_names: old_names
                        .map(|old| (old.clone().unwrap_or_default(), names.clone()))
                        .filter(|(old, new)| old != new && !action.creates_disks()),
                }
            }));
        }
        for instance in &instances {
            let name = instance.name();
            if self.selection.contains(name) && declared.iter().all(|machine| machine.name != name)
            {
                let before = Some(instance.record.spec.clone());
                changes.push(Change {
                    action: Action::Remove,
                    name: name.to_owned(),
                    before,
                    after: None,
                    host_names: None,
                });
            }
        }
        Ok(changes)
    }

    /// Returns the action that makes a machine run as declared, or `None` if it already does.
    /// `instance` is the existing machine, if there is one.
    fn required_action(
        &self,
        machine: &Machine,
        instance: Option<&Instance>,
    ) -> Result<Option<Action>> {
        let Some(instance) = instance else { return Ok(Some(Action::Create)) };
        let record = &instance.record;
        Ok(if matches!(self.goal, Goal::Reset(_)) || record.spec.needs_replacement(&machine.spec) {
            Some(Action::Replace)
        } else if !instance.is_running()? {
            Some(Action::Start)
        } else if record.spec != machine.spec {
            Some(Action::Restart)
        } else if record.ready
            && record.connected
            && process::is_running(&self.store.network_directory())?
        {
            None
        } else {
            Some(Action::Reconnect)
        })
    }

    /// Returns true if there is nothing to do.
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    /// Returns true if the plan deletes a machine's disks.
    pub fn is_destructive(&self) -> bool {
        self.changes.iter().any(|change| change.action.deletes_disks())
    }

    /// Returns true if the plan boots a machine, whose configuration cannot be planned before that.
    pub fn boots_machines(&self) -> bool {
        self.changes.iter().any(|change| change.action.boots())
    }

    /// Returns the declared machines that the plan boots.
    pub fn booted_machines(&self) -> impl Iterator<Item = &'a Machine> {
        self.declared_changes().filter(|(action, _)| action.boots()).map(|(_, machine)| machine)
    }

    /// Returns the declared machines that the plan changes, with their actions.
    pub(crate) fn declared_changes(&self) -> impl Iterator<Item = (Action, &'a Machine)> {
        self.cluster().into_iter().flat_map(|cluster| &cluster.machines).filter_map(|machine| {
            let change = self.changes.iter().find(|change| change.name == machine.name)?;
            Some((change.action, machine))
        })
    }

    /// Plans to remove the machines that this plan has created so far.
    ///
    /// # Errors
    /// See [`Plan::up`].
    pub fn removal_of_new_machines(&self) -> Result<Plan<'a>> {
        let created = self.changes.iter().filter(|change| change.action == Action::Create);
        Plan::destroy(
            self.store,
            &Selection::named(created.map(|change| change.name.clone()).collect()),
        )
    }

    /// Renders the changes and a summary line. An empty plan renders as an empty string.
    pub fn render(&self, paint: Paint) -> String {
        if self.is_empty() {
            return String::new();
        }
        let changes: String = self.changes.iter().map(|change| change.render(paint)).collect();
        let actions = [
            Action::Create,
            Action::Start,
            Action::Restart,
            Action::Reconnect,
            Action::Update,
            Action::Replace,
            Action::Remove,
        ];
        let totals: Vec<String> = actions
            .into_iter()
            .filter_map(|action| {
                let count = self.changes.iter().filter(|change| change.action == action).count();
                (count > 0).then(|| format!("{count} to {}", action.verb()))
            })
            .collect();
        format!("{changes}\n{}\n", paint.bold(&format!("Machines: {}.", totals.join(", "))))
    }
}

impl Change {
    fn render(&self, paint: Paint) -> String {
        let title = format!("{} machine {}", self.action.verb(), self.name);
        let mut text = match self.action {
            Action::Create => paint.green(&format!("+ {title}")),
            Action::Start | Action::Restart | Action::Reconnect | Action::Update => {
                paint.yellow(&format!("~ {title}"))
            }
            Action::Replace => {
                paint.red(&format!("-/+ {title} (destructive: its disks are deleted)"))
            }
            Action::Remove => paint.red(&format!("- {title} (destructive: its disks are deleted)")),
        };
        match (&self.before, &self.after) {
            (None, Some(after)) => {
                let fields = after.fields().into_iter();
                let fields =
                    fields.filter(|(name, _)| *name != "ssh_port" || after.ssh_port.is_some());
                let fields: Vec<String> =
                    fields.map(|(name, value)| format!("{name}: {value}")).collect();
                // The image and architecture get their own line, because a URL can be long.
                let (image, hardware) = fields.split_at(2);
                text += &format!("\n    {}\n    {}", image.join(", "), hardware.join(", "));
                for (name, value) in after.optional_fields() {
                    if !value.is_empty() {
                        text += &format!("\n    {name}: {value}");
                    }
                }
            }
            (Some(before), Some(after)) => {
                let fields = |spec: &Spec| {
                    let mut fields = [&spec.fields()[..], &spec.optional_fields()[..]].concat();
                    for (_, value) in fields.iter_mut().filter(|(_, value)| value.is_empty()) {
                        value.push_str("none");
                    }
                    fields
                };
                for ((name, old), (_, new)) in fields(before).into_iter().zip(fields(after)) {
                    if old != new {
                        text += &format!("\n    {name}: {old} -> {new}");
                    }
                }
                // The content may be secret.
                if before.cloud_init != after.cloud_init {
                    text += "\n    cloud_init: changed";
                }
            }
            (_, None) => {}
        }
        if let Some((old, new)) = &self.host_names {
            let change = host_names::describe_change(old, new);
            text += &format!("\n    {}: {change}", host_names::FILE);
        }
        text + "\n"
    }
}
