//! The command-line interface, with one file per command.

mod ansible;
mod apply;
mod bus;
mod ci;
mod completion;
mod confirm;
mod destroy;
mod diff;
mod exit;
mod galaxy;
mod help;
mod inspection;
mod logging;
mod machines;
mod markdown;
mod modules;
mod plan;
mod records;
mod rules;
mod saved;
mod serve;
mod setup;
mod snapshot;
mod terraform;
mod test;
mod undo;
mod vault;

use inspection::{check, explain, facts, graph, inventory, schema};

use records::{drift, handlers, history, project};

use ansible::{adhoc, program_name};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use exit::{exit_code_for_errors, print_errors, report_clap_error, stdout_error};
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_INPUT, Kind};
use std::path::PathBuf;
use std::process::ExitCode;
use transport::bus::ServedHosts;

const EXIT_CODES: &str = "\
Exit codes:
  0    Success, or nothing to do
  1    Invalid usage or input
  2    Changes (`plan --detailed-exitcode`), drift, or an unfinished prune or undo
  3    A task failed
  4    A host was unreachable or locked
  5    The saved plan is stale
  6    A rule rejected the plan or refused a change
  130  Interrupted, or the confirmation prompt was declined";

/// Run Ansible playbooks on Linux hosts, with or without a reviewed plan.
///
/// If you confirm a plan or apply a saved one, the apply is checked against that plan. With `--yes`
/// or without a terminal, a playbook runs at once. Hosts need a shell and sshd, but not Python.
#[derive(Debug, Parser)]
#[command(name = "engine", version = env!("ENGINE_BUILD_VERSION"), max_term_width = 100, arg_required_else_help = true, after_long_help = EXIT_CODES)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

// Each command's help is the doc comment of its arguments struct. A doc comment on the variant
// would replace it, long description included.
#[derive(Debug, Subcommand)]
enum Command {
    Plan(plan::Plan),
    Diff(diff::Diff),
    Snapshot(snapshot::BuildSnapshot),
    Apply(apply::Apply),
    Undo(undo::Undo),
    Destroy(destroy::Destroy),
    Run(adhoc::RunTask),
    Show(saved::Show),
    Drift(drift::Drift),
    History(history::History),
    Handlers(handlers::Handlers),
    Project(project::Project),
    Test(test::Test),
    #[command(alias = "validate")]
    Check(check::Check),
    Explain(explain::Explain),
    Graph(graph::Graph),
    Inventory(inventory::Show),
    Machines(machines::Machines),
    Facts(facts::Facts),
    Modules(modules::Modules),
    Install(galaxy::Install),
    Galaxy(galaxy::Galaxy),
    Links(ansible::links::Links),
    Schema(schema::Schema),
    Vault(vault::Vault),
    Worker(bus::Worker),
    Enroll(bus::enroll::Enroll),
    Bus(bus::Bus),
    Serve(serve::Serve),
    /// Print a shell completion script
    Completions {
        /// Shell to generate the script for
        shell: clap_complete::Shell,
    },
    /// Generate man pages for all commands, for packaging
    #[command(hide = true)]
    Man {
        /// Output directory
        folder: std::path::PathBuf,
        /// Write Markdown pages for the manual instead
        #[arg(long)]
        markdown: bool,
    },
    #[command(hide = true)]
    Ci(ci::Ci),
    /// Evaluate one revision in a sandbox, for `engine diff`
    #[command(hide = true)]
    Evaluate,
    /// Run the host-side agent, which executes modules and communicates over stdin and stdout
    #[command(hide = true)]
    Agent {
        /// Run a single task and exit
        #[arg(long, conflicts_with = "claim")]
        job: bool,
        /// Lock the host against other runs, on behalf of the run with this encoded identity
        #[arg(long)]
        claim: Option<String>,
        /// Write a debug log to standard error
        #[arg(long)]
        log: bool,
        /// Encrypt messages for the controller with this public key, if sudo may log them
        #[arg(long, hide = true, conflicts_with_all = ["job", "bus"])]
        seal: Option<String>,
        /// Connect to this NATS server and receive tasks over the message bus instead of stdin
        ///
        /// This option has no environment variable, because agents started by other processes would
        /// inherit it.
        #[arg(long, value_name = "URL", conflicts_with_all = ["job", "claim", "log"])]
        bus: Option<String>,
        /// Directory containing this machine's bus key and its list of trusted controllers
        /// [default: ~/.config/engine/bus]
        #[arg(long, value_name = "DIR", requires = "bus")]
        bus_folder: Option<PathBuf>,
        /// Name of this agent on the bus [default: this machine's hostname]
        #[arg(long, requires = "bus")]
        name: Option<String>,
    },
}

/// Returns true for an agent that a controller or another agent has started. It inherits
/// `ENGINE_LOG`, but logs only if it receives `--log`.
fn is_agent_for_controller() -> bool {
    let mut arguments = std::env::args_os().skip(1);
    arguments.next().is_some_and(|first| first == "agent")
        && !arguments.any(|argument| argument.as_encoded_bytes().starts_with(b"--bus"))
}

/// Parses the command line. Otherwise prints the help or a usage error, and returns the exit code.
fn parse_arguments() -> Result<Cli, ExitCode> {
    let reject = |error: Diagnostic| {
        print_errors(&[error]);
        ExitCode::from(EXIT_INPUT)
    };
    if let Some(error) = terraform::single_dash_error(std::env::args_os().skip(1)) {
        return Err(reject(error));
    }
    let mut command = help::with_grouped_commands(Cli::command());
    if std::env::args_os().any(|word| word == "-h") {
        command = help::with_short_help(command);
    }
    let matches = command.try_get_matches();
    matches.and_then(|mut matches| Cli::from_arg_matches_mut(&mut matches)).map_err(|error| {
        terraform::improve_usage_error(&error)
            .map_or_else(|| report_clap_error(&error, EXIT_INPUT), reject)
    })
}

/// Runs the program. The exit codes are defined in [`language::diagnostic`].
pub fn main() -> ExitCode {
    if !is_agent_for_controller()
        && let Err(error) = logging::start()
    {
        print_errors(&[*error]);
        return ExitCode::from(EXIT_INPUT);
    }
    if let Some(code) = program_name::main() {
        return code;
    }
    completion::answer_shell(Cli::command);
    let cli = match parse_arguments() {
        Ok(cli) => cli,
        Err(code) => return code,
    };
    // For commands that change hosts, the exit code reports the outcome on the hosts even if the
    // output could not be written.
    let output_is_result = match &cli.command {
        Command::Apply(command) => !command.may_change_hosts(),
        Command::Undo(command) => !command.may_change_hosts(),
        Command::Destroy(command) => !command.may_change_hosts(),
        Command::Ci(_) | Command::Enroll(_) => false,
        Command::Test(_) => false,
        Command::Machines(command) => command.only_prints(),
        _ => true,
    };
    let outcome = match cli.command {
        Command::Plan(command) => command.run(),
        Command::Diff(command) => command.run(),
        Command::Snapshot(command) => command.run(),
        Command::Ci(command) => command.run(),
        Command::Evaluate => diff::evaluate(),
        Command::Apply(command) => command.run(),
        Command::Undo(command) => command.run(),
        Command::Destroy(command) => command.run(),
        Command::Run(command) => command.run(),
        Command::Show(command) => command.run(),
        Command::Drift(command) => command.run(),
        Command::History(command) => command.run(),
        Command::Handlers(command) => command.run(),
        Command::Project(command) => command.run(),
        Command::Test(command) => command.run(),
        Command::Check(command) => command.run(),
        Command::Explain(command) => command.run(),
        Command::Graph(command) => command.run(),
        Command::Inventory(command) => command.run(),
        Command::Machines(command) => command.run(),
        Command::Facts(command) => command.run(),
        Command::Modules(command) => command.run(),
        Command::Install(command) => command.run(),
        Command::Galaxy(command) => command.run(),
        Command::Links(command) => command.run(),
        Command::Schema(command) => command.run(),
        Command::Vault(command) => command.run(),
        Command::Worker(command) => command.run(),
        Command::Serve(command) => command.run(),
        Command::Bus(command) => command.run(),
        Command::Enroll(command) => command.run(),
        Command::Completions { shell } => completion::print_script(shell),
        Command::Agent { bus: Some(servers), bus_folder: directory, name, .. } => bus::run_worker(
            bus::BusOptions { servers, folder: directory, name },
            ServedHosts::ThisHost,
        ),
        Command::Man { folder: directory, markdown } => {
            let written = if markdown {
                help::markdown::write_pages(Cli::command(), &directory)
            } else {
                clap_mangen::generate_to(Cli::command(), &directory)
            };
            match written {
                Ok(()) => Ok(EXIT_DONE),
                Err(e) => Err(vec![
                    Diagnostic::new(
                        Kind::System,
                        format!("cannot write man pages to `{}`", directory.display()),
                    )
                    .note(e.to_string()),
                ]),
            }
        }
        Command::Agent { job: true, .. } => return ::modules::agent::async_job_main(),
        Command::Agent { claim, log, seal, .. } => {
            if log {
                ::modules::agent::log::start();
            }
            match seal.as_deref().map(::modules::agent::negotiate_encryption) {
                Some(Err(error)) => Err(vec![Diagnostic::new(Kind::System, error.to_string())]),
                _ => return ::modules::agent::main(claim.as_deref()),
            }
        }
    };
    let code = match setup::guest_panics::add_to(outcome) {
        Ok(code) => code,
        Err(errors) => {
            print_errors(&errors);
            exit_code_for_errors(&errors)
        }
    };
    match stdout_error() {
        Some(error) => {
            print_errors(&[error]);
            ExitCode::from(if output_is_result { EXIT_INPUT } else { code })
        }
        None => ExitCode::from(code),
    }
}
