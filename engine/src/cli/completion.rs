//! Shell completion. The script that a shell loads calls this program for each Tab, so that it can
//! offer the project's hosts, groups and tags.

use super::diff::sandbox;
use super::exit::CommandResult;
use super::modules::BuiltinModule;
use super::setup::inventory::read_inventory;
use super::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions, VaultOptions};
use super::setup::session::Session;
use crate::cli::setup::options::InventorySearch;
use clap::{Arg, Command, ValueHint};
use clap_complete::engine::{ArgValueCandidates, CompletionCandidate};
use clap_complete::env::{CompleteEnv, Shells};
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind};
use plan::event::Observers;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use terminal::output::print;

/// The script sets this variable to the shell's name.
const SHELL_VARIABLE: &str = "ENGINE_COMPLETE";
/// zsh loads a file in `fpath` at the first Tab, and expects it to complete as well.
const ZSH_AUTOLOAD: &str =
    "[[ $funcstack[1] != _engine ]] || _clap_dynamic_completer_engine \"$@\"\n";

pub(super) fn print_script(shell: clap_complete::Shell) -> CommandResult {
    let (shells, name, mut script) = (Shells::builtins(), shell.to_string(), Vec::new());
    let completer = shells.completer(&name);
    let completer =
        completer.ok_or_else(|| vec![Diagnostic::input(format!("`{name}` has no completion"))])?;
    completer
        .write_registration(SHELL_VARIABLE, "engine", "engine", "engine", &mut script)
        .map_err(|error| vec![Diagnostic::new(Kind::System, error.to_string())])?;
    print(&String::from_utf8_lossy(&script));
    if shell == clap_complete::Shell::Zsh {
        print(ZSH_AUTOLOAD);
    }
    Ok(EXIT_DONE)
}

/// If a completion script has started this process, prints the candidates and exits.
pub(super) fn answer_shell(program: fn() -> Command) {
    CompleteEnv::with_factory(|| with_candidates(program())).var(SHELL_VARIABLE).complete();
}

/// Chooses each option's candidates by the name of its value.
fn with_candidates(command: Command) -> Command {
    let is_for_galaxy = command.get_name() == "galaxy";
    let extend = |option: Arg| {
        let names: fn() -> Option<BTreeSet<String>> =
            match option.get_value_names().and_then(<[_]>::first).map(|name| name.as_str()) {
                Some("PATTERN" | "HOST" | "HOSTS" | "GROUP" | "HOST[:RESOURCE]") => {
                    hosts_and_groups
                }
                Some("TAGS") => tags,
                Some("MODULE") => modules,
                Some("INVENTORY" | "FILE" | "DIR" | "DIRS") => {
                    return option.value_hint(ValueHint::AnyPath);
                }
                _ => return option,
            };
        let candidates = move || {
            // A project with errors has no candidates. A shell would insert any other name unquoted.
            let is_word =
                |name: &String| name.chars().all(|c| c.is_alphanumeric() || "._-".contains(c));
            names().into_iter().flatten().filter(is_word).map(CompletionCandidate::new).collect()
        };
        option.add(ArgValueCandidates::new(candidates))
    };
    if is_for_galaxy { command } else { command.mut_args(extend).mut_subcommands(with_candidates) }
}

/// Returns the inventory options in the words typed so far. Tab must not run a project's scripts or
/// plugins, or ask for a password, so this also confines the process as `engine diff` does.
fn confined_inventory_options() -> Option<InventoryOptions> {
    sandbox::enter(&["/".into()], true).ok()?;
    let words: Vec<String> =
        std::env::args_os().map(|word| word.to_string_lossy().into()).collect();
    let source = |pair: &[String]| match pair[0].as_str() {
        "-i" | "--inventory" => Some(pair[1].clone()),
        word => word.strip_prefix("--inventory=").map(str::to_owned),
    };
    Some(InventoryOptions {
        inventory: words.windows(2).filter_map(source).collect(),
        vault: VaultOptions { received: Some(Vec::new()), ..VaultOptions::default() },
        search: InventorySearch::Silent,
        ..InventoryOptions::default()
    })
}

fn hosts_and_groups() -> Option<BTreeSet<String>> {
    let inventory = read_inventory(&confined_inventory_options()?).ok()?;
    let hosts = inventory
        .hosts
        .iter()
        .filter(|(_, host)| !host.vars.contains_key(inventory::PLACEHOLDER_SOURCE));
    Some(hosts.map(|(name, _)| name).chain(inventory.groups.keys()).cloned().collect())
}

fn tags() -> Option<BTreeSet<String>> {
    let hosts = confined_inventory_options()?;
    let is_playbook = |word: &PathBuf| {
        word.extension().is_some_and(|extension| extension == "yml" || extension == "yaml")
            && word.is_file()
            && !hosts.inventory.iter().any(|source| word.as_os_str() == source.as_str())
    };
    let playbooks = std::env::args_os().map(PathBuf::from).filter(is_playbook).collect();
    // `never` also selects the tasks that run only on request.
    let tags = vec!["all".to_owned(), "never".to_owned()];
    let playbook = PlaybookOptions { playbooks, tags, ..PlaybookOptions::default() };
    let mut session =
        Session::open(&hosts, &playbook, &ConnectionOptions::default(), false).ok()?;
    let collector = Arc::new(run::declarations::Collector::for_preflight());
    let run = session.new_offline_run(collector, Arc::new(Observers(Vec::new()))).ok()?;
    let plays = session.playbooks.iter().filter_map(|path| run.listings(path).ok()).flatten();
    Some(plays.flat_map(|play| play.tasks).flat_map(|(_, tags)| tags).collect())
}

fn modules() -> Option<BTreeSet<String>> {
    Some(BuiltinModule::all().into_iter().map(|module| module.name().to_owned()).collect())
}
