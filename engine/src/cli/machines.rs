//! `engine machines`, and the steps of `plan`, `apply` and `test` that concern virtual machines.

mod preflight;

use super::confirm::ask_confirmation;
use super::exit::{CommandResult, print_errors};
use super::rules::{
    EXIT_REJECTED, InventoryRules, disk_deletion_violation, unconfirmed_change_violation,
};
use super::setup::inventory::read_inventory;
use super::setup::options::InventoryOptions;
use super::setup::session::Session;
use inventory::Inventory;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_INTERRUPTED, Kind};
use machines::{Cluster, Instance, Interrupts, Machine, Outcome, Plan, Selection, StopMode, Store};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use terminal::output::{eprint, print, stdout_write_error};
use terminal::paint::Paint;
use terminal::prompt::Terminal;
use terminal::wrap;

/// Examples that `--help` prints after the options.
const EXAMPLES: &str = "\
Examples:
  engine machines up -i vms.yaml                    Create and start the declared machines
  engine machines ssh -i vms.yaml web-0             Log in to a machine
  engine machines reset -i vms.yaml --limit web-0   Replace a machine with a new one
  engine machines destroy -i vms.yaml               Remove the machines and their disks";

const INTERRUPT_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Manage the local virtual machines that an inventory declares.
///
/// An inventory file with `plugin: machines` declares QEMU virtual machines. `engine apply` creates
/// and starts them before it runs a playbook; these commands manage them without a playbook.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Machines {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List machines and their state
    List {
        /// List the existing machines of all of your inventories
        #[arg(long, conflicts_with_all = ["inventory", "limit"])]
        all: bool,
        #[command(flatten)]
        hosts: InventoryOptions,
    },
    /// Create and start machines, and remove those that are no longer declared
    Up(ChangeOptions),
    /// Shut machines down and keep their disks
    Stop {
        /// Cut the power at once; the machines lose the data that is not yet on their disks
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        hosts: InventoryOptions,
    },
    /// Log in to a machine, or run a command on it
    Ssh {
        #[command(flatten)]
        hosts: InventoryOptions,
        /// Name of the machine
        machine: String,
        /// Command to run instead of a shell
        #[arg(last = true)]
        command: Vec<String>,
    },
    /// Replace machines with new ones (destructive)
    Reset(ChangeOptions),
    /// Remove machines and their disks (destructive)
    Destroy {
        /// Remove the machines whose inventory file has been moved or deleted
        #[arg(long, conflicts_with_all = ["inventory", "limit"])]
        abandoned: bool,
        #[command(flatten)]
        options: ChangeOptions,
    },
}

// The options of the commands that can delete disks.
#[derive(Debug, clap::Args)]
struct ChangeOptions {
    /// Replace and remove machines without confirmation (required if there is no terminal)
    #[arg(short = 'y', long, alias = "auto-approve")]
    yes: bool,
    #[command(flatten)]
    hosts: InventoryOptions,
}

impl Machines {
    pub(super) fn run(&self) -> CommandResult {
        match &self.command {
            Command::List { all: true, .. } => list_all(),
            Command::List { hosts, .. } => MachineScope::read(hosts)?.list(),
            Command::Up(options) => {
                let scope = MachineScope::read(&options.hosts)?;
                scope.apply(&scope.plans(Plan::up)?, options.yes)
            }
            Command::Reset(options) => {
                let scope = MachineScope::read(&options.hosts)?;
                scope.apply(&scope.plans(Plan::reset)?, options.yes)
            }
            Command::Stop { force, hosts } => {
                let mode = if *force { StopMode::CutPower } else { StopMode::ShutDown };
                MachineScope::read(hosts)?.stop(mode)
            }
            Command::Ssh { hosts, machine, command } => {
                MachineScope::read(hosts)?.ssh(machine, command)
            }
            Command::Destroy { abandoned: true, options } => destroy_abandoned(options.yes),
            Command::Destroy { options, .. } => {
                let scope = MachineScope::read(&options.hosts)?;
                let plans =
                    scope.plans(|cluster, selection| Plan::destroy(&cluster.store, selection))?;
                scope.apply(&plans, options.yes)
            }
        }
    }

    /// Returns true if the command's result is its output, and not a change to machines.
    pub(super) fn only_prints(&self) -> bool {
        matches!(self.command, Command::List { .. })
    }
}

/// The machines that an inventory declares, and those of them that a command acts on.
pub(super) struct MachineScope {
    clusters: Vec<Arc<Cluster>>,
    selection: Selection,
    /// The source of the machines' rules. `None` if it declares no machines.
    inventory: Option<Inventory>,
    playbooks: Vec<PathBuf>,
}

impl MachineScope {
    /// Returns the scope of a run. It is empty for an inventory without virtual machines.
    pub(super) fn for_session(session: &Session) -> Result<MachineScope, Vec<Diagnostic>> {
        let (inventory, limit) = session.inventory_and_limit();
        Ok(MachineScope {
            playbooks: session.playbooks.clone(),
            ..MachineScope::new(inventory, limit)?
        })
    }

    fn new(inventory: &Inventory, limit: Option<&str>) -> Result<MachineScope, Vec<Diagnostic>> {
        let clusters = inventory.clusters().to_vec();
        let selection = match limit {
            Some(limit) if !clusters.is_empty() => Selection::named(inventory.select(limit)?),
            _ => Selection::all(),
        };
        let inventory = (!clusters.is_empty()).then(|| inventory.clone());
        Ok(MachineScope { clusters, selection, inventory, playbooks: Vec::new() })
    }

    /// Returns true, after printing why, if the inventory's rules forbid deleting the disks that
    /// these plans delete. `yes` is true if nobody will be asked.
    pub(super) fn report_rule_violation(
        &self,
        plans: &[Plan<'_>],
        yes: bool,
    ) -> Result<bool, Vec<Diagnostic>> {
        let Some(inventory) = &self.inventory else { return Ok(false) };
        let machines: Vec<&str> = plans.iter().flat_map(|plan| plan.destroyed_machines()).collect();
        let mut rules = InventoryRules::new(inventory, &self.playbooks);
        Ok(rules.report_first_violation(&machines, disk_deletion_violation)?
            || yes && rules.report_first_violation(&machines, unconfirmed_change_violation)?)
    }

    /// Applies the plans of an `engine machines` command, unless a rule forbids that.
    fn apply(&self, plans: &[Plan<'_>], yes: bool) -> CommandResult {
        if self.report_rule_violation(plans, yes)? {
            return Ok(EXIT_REJECTED);
        }
        apply_machine_plans(plans, yes)
    }

    /// Reads the inventory, and fails unless it declares machines and `--limit` selects one.
    fn read(hosts: &InventoryOptions) -> Result<MachineScope, Vec<Diagnostic>> {
        let mut scope = MachineScope::new(&read_inventory(hosts)?, hosts.limit.as_deref())?;
        if scope.clusters.is_empty() {
            let error = Diagnostic::input("the inventory declares no virtual machines");
            return Err(vec![error.hint(
                "pass an inventory file that contains `plugin: machines`, such as `-i vms.yaml`",
            )]);
        }
        let Some(limit) = &hosts.limit else { return Ok(scope) };
        let is_selected = |machine: &Machine| scope.selection.contains(&machine.name);
        if scope.clusters.iter().any(|cluster| cluster.machines.iter().any(is_selected)) {
            return Ok(scope);
        }
        // A machine that is no longer declared is not a host, but can still be selected by name.
        if scope.instances()?.iter().all(|instance| instance.name() != limit.as_str()) {
            return Err(vec![Diagnostic::input(format!("`--limit {limit}` matches no machine"))]);
        }
        scope.selection = Selection::named(vec![limit.clone()]);
        Ok(scope)
    }

    fn instances(&self) -> Result<Vec<Instance>, Vec<Diagnostic>> {
        let mut instances = Vec::new();
        for cluster in &self.clusters {
            instances.extend(cluster.store.instances()?);
        }
        Ok(instances)
    }

    /// Returns one plan for each inventory file.
    fn plans<'a>(
        &'a self,
        plan: impl Fn(&'a Cluster, &Selection) -> language::diagnostic::Result<Plan<'a>>,
    ) -> Result<Vec<Plan<'a>>, Vec<Diagnostic>> {
        let mut plans = Vec::new();
        for cluster in &self.clusters {
            plans.push(plan(cluster.as_ref(), &self.selection)?);
        }
        Ok(plans)
    }

    /// Returns the non-empty plans that bring the machines up.
    fn pending_plans(&self) -> Result<Vec<Plan<'_>>, Vec<Diagnostic>> {
        let mut plans = self.plans(Plan::up)?;
        plans.retain(|plan| !plan.is_empty());
        Ok(plans)
    }

    /// Returns the non-empty plans that remove the machines.
    pub(super) fn removal_plans(&self) -> Result<Vec<Plan<'_>>, Vec<Diagnostic>> {
        let mut plans =
            self.plans(|cluster, selection| Plan::destroy(&cluster.store, selection))?;
        plans.retain(|plan| !plan.is_empty());
        Ok(plans)
    }

    /// Returns true if a host is a declared machine.
    pub(super) fn is_declared_machine(&self, host: &str) -> bool {
        let mut machines = self.clusters.iter().flat_map(|cluster| &cluster.machines);
        machines.any(|machine| machine.name == host)
    }

    fn list(&self) -> CommandResult {
        let mut rows = vec![table_header()];
        for cluster in &self.clusters {
            let mut instances = cluster.store.instances()?;
            instances.retain(|instance| self.selection.contains(instance.name()));
            for machine in
                cluster.machines.iter().filter(|machine| self.selection.contains(&machine.name))
            {
                rows.push(
                    match instances.iter().position(|instance| instance.name() == machine.name) {
                        Some(index) => table_row(&instances.remove(index))?,
                        None => vec![
                            machine.name.clone(),
                            "not created".to_owned(),
                            machine.private_ip().to_string(),
                            "-".to_owned(),
                        ],
                    },
                );
            }
            for instance in &instances {
                let mut row = table_row(instance)?;
                row[1] += ", not declared";
                rows.push(row);
            }
        }
        print(&format_table(&rows));
        let mut instances = self.instances()?;
        instances.retain(|instance| self.selection.contains(instance.name()));
        print(&format_ports(&instances)?);
        Ok(EXIT_DONE)
    }

    fn stop(&self, mode: StopMode) -> CommandResult {
        for cluster in &self.clusters {
            if machines::stop(&cluster.store, &self.selection, mode)? == Outcome::Interrupted {
                return Ok(EXIT_INTERRUPTED);
            }
        }
        Ok(EXIT_DONE)
    }

    /// Replaces this process with `ssh`, so that its exit code is that of the remote command.
    fn ssh(&self, name: &str, command: &[String]) -> CommandResult {
        let instances = self.instances()?;
        let declared = || self.clusters.iter().flat_map(|cluster| &cluster.machines);
        let error = match instances.iter().find(|instance| instance.name() == name) {
            Some(instance) if instance.is_running()? => {
                let error = instance.ssh_command(&[]).args(command).exec();
                Diagnostic::new(Kind::System, "cannot run `ssh`").note(error.to_string())
            }
            None if declared().all(|machine| machine.name != name) => {
                Diagnostic::input(format!("there is no machine `{name}`"))
                    .suggest_similar(name, declared().map(|machine| machine.name.as_str()))
            }
            _ => Diagnostic::new(Kind::Unreachable, format!("machine `{name}` is not running"))
                .hint("start it with `engine machines up`"),
        };
        Err(vec![error])
    }

    /// Prints the machines' changes as part of a plan. `is_printed_as_text` is false if the plan is
    /// saved or has another format; neither can contain changes to machines.
    ///
    /// # Errors
    /// Fails if such a plan is requested before the machines are running as declared.
    pub(super) fn show_plan(
        &self,
        is_printed_as_text: bool,
    ) -> Result<PendingMachineChanges, Vec<Diagnostic>> {
        let plans = self.pending_plans()?;
        if plans.is_empty() {
            return Ok(PendingMachineChanges::Nothing);
        }
        let boots = plans.iter().any(Plan::boots_machines);
        if is_printed_as_text {
            print(&render(&plans, Paint::stdout()));
            print(if boots {
                "Their configuration can be planned once they are running.\n"
            } else {
                "\n"
            });
            return Ok(if boots {
                PendingMachineChanges::Boot
            } else {
                PendingMachineChanges::WithoutBoot
            });
        }
        if boots {
            eprint(&render(&plans, Paint::stderr()));
            let error = Diagnostic::input(
                "this plan cannot be made until the machines are running as declared",
            )
            .note("only an unsaved text plan can show changes to machines");
            return Err(vec![error.hint("run `engine machines up` first")]);
        }
        let warning = Diagnostic::input(
            "the declared machines have changed, and this plan does not remove or update any",
        )
        .hint("to make those changes, run `engine machines up`");
        eprint(&warning.render_warning(Paint::stderr().colour));
        Ok(PendingMachineChanges::Nothing)
    }

    /// Brings the machines up before an apply. Returns an exit code if the apply must not continue.
    pub(super) fn bring_up(
        &self,
        session: &Session,
        yes: bool,
    ) -> Result<Option<u8>, Vec<Diagnostic>> {
        let plans = self.pending_plans()?;
        if plans.is_empty() {
            return Ok(None);
        }
        if self.report_rule_violation(&plans, yes)? {
            return Ok(Some(EXIT_REJECTED));
        }
        preflight::check(session, &plans)?;
        let code = confirm_and_apply(&plans, yes, Terminal::open().is_some())?;
        eprint("\n");
        Ok((code != EXIT_DONE).then_some(code))
    }

    /// Runs `test` with the machines up. Unless `keep` is true, it then removes the machines that it
    /// created, even after a failure or an interruption.
    pub(super) fn with_test_machines(
        &self,
        session: Session,
        keep: bool,
        test: impl FnOnce(Session) -> CommandResult,
    ) -> CommandResult {
        let plans = self.pending_plans()?;
        if plans.is_empty() {
            return test(session);
        }
        if plans.iter().any(Plan::is_destructive) {
            eprint(&render(&plans, Paint::stderr()));
            let error = Diagnostic::input("a test does not replace or remove existing machines");
            return Err(vec![
                error.hint("run `engine machines up` or `engine machines destroy` first"),
            ]);
        }
        preflight::check(&session, &plans)?;
        if keep {
            return match apply(&plans)? {
                EXIT_DONE => test(session),
                code => Ok(code),
            };
        }
        let remove_new = || -> Result<(), Vec<Diagnostic>> {
            for plan in &plans {
                plan.removal_of_new_machines()?.apply()?;
            }
            Ok(())
        };
        let _interrupts = Interrupts::defer();
        let booted = apply(&plans);
        if !matches!(booted, Ok(EXIT_DONE)) {
            if let Err(errors) = remove_new() {
                print_errors(&errors);
            }
            return booted;
        }
        let (done_sender, done_receiver) = mpsc::channel::<()>();
        let mut removed = Ok(());
        let outcome = std::thread::scope(|scope| {
            // The test's steps cannot be cancelled, so another thread cleans up and exits.
            let (removed, remove_new) = (&mut removed, &remove_new);
            scope.spawn(move || {
                while !Interrupts::received()
                    && done_receiver.recv_timeout(INTERRUPT_POLL_INTERVAL)
                        == Err(RecvTimeoutError::Timeout)
                {}
                *removed = remove_new();
                if Interrupts::received() {
                    if let Err(errors) = &*removed {
                        print_errors(errors);
                    }
                    std::process::exit(EXIT_INTERRUPTED.into());
                }
            });
            // Dropping the sender, also in a panic, wakes the thread.
            let _running = done_sender;
            test(session)
        });
        match (outcome, removed) {
            (outcome, Ok(())) => outcome,
            (outcome, Err(errors)) => Err([outcome.err().unwrap_or_default(), errors].concat()),
        }
    }
}

/// The changes to machines that a plan has shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PendingMachineChanges {
    Nothing,
    /// Only removals and updates, so the hosts' configuration can be planned.
    WithoutBoot,
    /// Some machines must boot before their configuration can be planned.
    Boot,
}

/// Renders plans as text, wrapped if stdout is a terminal.
pub(super) fn render(plans: &[Plan<'_>], paint: Paint) -> String {
    let text: String = plans.iter().map(|plan| plan.render(paint)).collect();
    wrap::for_stdout(&text).into_owned()
}

/// Applies the plans of an `engine machines` command, which asks only before it deletes disks.
fn apply_machine_plans(plans: &[Plan<'_>], yes: bool) -> CommandResult {
    if plans.iter().all(Plan::is_empty) {
        print("Machines: no changes.\n");
    }
    // Even an empty plan deletes what a killed process left behind.
    confirm_and_apply(plans, yes, false)
}

/// Prints the plans and applies them. Unless `yes` is true, a destructive plan needs confirmation,
/// and so does any other plan if `always_asks` is true.
fn confirm_and_apply(plans: &[Plan<'_>], yes: bool, always_asks: bool) -> CommandResult {
    print(&render(plans, Paint::stdout()));
    let is_destructive = plans.iter().any(Plan::is_destructive);
    if !yes && (is_destructive || always_asks) {
        if Terminal::open().is_none() {
            let error = Diagnostic::input("replacing or removing a machine needs confirmation")
                .note("there is no terminal to prompt on; nothing was changed");
            return Err(vec![error.hint("to delete the machines' disks, add `--yes`")]);
        }
        if let Some(why) = stdout_write_error() {
            let error = Diagnostic::new(Kind::System, "the plan cannot be printed").note(why);
            return Err(vec![error.note("nothing was changed")]);
        }
        let question = if is_destructive {
            "Make these changes? All data on the machines that are replaced or removed is lost."
        } else {
            "Make these changes to the machines?"
        };
        if !ask_confirmation(question) {
            eprint("Nothing was changed.\n");
            return Ok(EXIT_INTERRUPTED);
        }
    }
    apply(plans)
}

/// Applies plans without asking.
pub(super) fn apply(plans: &[Plan<'_>]) -> CommandResult {
    for plan in plans {
        if plan.apply()? == Outcome::Interrupted {
            eprint("Interrupted.\n");
            return Ok(EXIT_INTERRUPTED);
        }
    }
    Ok(EXIT_DONE)
}

/// Removes the machines whose inventory file no longer exists.
fn destroy_abandoned(yes: bool) -> CommandResult {
    let stores = Store::all()?;
    let mut plans = Vec::new();
    for store in &stores {
        let instances = store.instances()?;
        // An inventory that cannot be inspected may still exist.
        if let Some(inventory) = instances.first().map(Instance::inventory)
            && matches!(inventory.try_exists(), Ok(false))
        {
            print(&format!("{} no longer exists.\n", inventory.display()));
            plans.push(Plan::destroy(store, &Selection::all())?);
        }
    }
    apply_machine_plans(&plans, yes)
}

fn list_all() -> CommandResult {
    let mut rows = vec![[table_header(), vec!["INVENTORY".to_owned()]].concat()];
    for store in Store::all()? {
        for instance in store.instances()? {
            rows.push(
                [table_row(&instance)?, vec![instance.inventory().display().to_string()]].concat(),
            );
        }
    }
    print(&format_table(&rows));
    Ok(EXIT_DONE)
}

fn table_header() -> Vec<String> {
    ["NAME", "STATE", "PRIVATE IP", "SSH"].map(str::to_owned).to_vec()
}

fn table_row(instance: &Instance) -> Result<Vec<String>, Vec<Diagnostic>> {
    let (state, ssh) = match instance.ssh_port() {
        Some(port) if instance.is_running()? => ("running", format!("127.0.0.1:{port}")),
        _ => ("stopped", "-".to_owned()),
    };
    Ok(vec![instance.name().to_owned(), state.to_owned(), instance.private_ip().to_string(), ssh])
}

/// Lists the forwarded ports of the running machines, if there are any.
fn format_ports(instances: &[Instance]) -> Result<String, Vec<Diagnostic>> {
    let mut rows = vec![vec!["NAME".to_owned(), "FORWARDED PORTS".to_owned()]];
    for instance in instances {
        let ports = instance.describe_ports();
        if !ports.is_empty() && instance.is_running()? {
            rows.push(vec![instance.name().to_owned(), ports]);
        }
    }
    Ok(if rows.len() > 1 { format!("\n{}", format_table(&rows)) } else { String::new() })
}

/// Aligns rows that all have the same number of cells.
fn format_table(rows: &[Vec<String>]) -> String {
    let width =
        |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let mut text = String::new();
    for row in rows {
        let cells =
            row.iter().enumerate().map(|(column, cell)| format!("{cell:0$}", width(column)));
        text += cells.collect::<Vec<_>>().join("  ").trim_end();
        text.push('\n');
    }
    text
}
