//! Runs playbooks and tables of module arguments with ansible-core on one host and engine on
//! another, then compares the hosts' state and the modules' return values.

mod known;
mod modules;
mod peer;
mod playbooks;
mod roles;
mod table;

use ::tests::{Failure, Hosts, Shard};
use clap::Parser;
use known::KnownDifferences;
use std::process::ExitCode;

/// Host packages needed by ansible-core and by the playbooks and tables.
const PACKAGES: [&str; 23] = [
    "python3",
    "python3-apt",
    "cron",
    "git",
    "acl",
    "attr",
    "ufw",
    "firewalld",
    "xfsprogs",
    "e2fsprogs",
    "python3-pip",
    "python3-venv",
    "debconf-utils",
    "gpg",
    "python3-debian",
    "supervisor",
    "python3-lxml",
    "python3-pexpect",
    "rpm",
    "subversion",
    "dnf",
    "python3-dnf",
    "createrepo-c",
];

/// Host packages that ansible-core needs to run roles.
const ROLE_PACKAGES: [&str; 2] = ["python3", "python3-apt"];

/// Paths excluded from the comparison: each program's own files, and crontabs, whose header
/// contains the installation time.
const IGNORED_PATHS: [&str; 6] =
    ["/.ansible", "/.cache", "/.local", "/.rpmdb", "/var/lib/engine", "/var/spool/cron/crontabs/"];

/// Run the same tasks with ansible-core and engine, and compare the results.
#[derive(Parser)]
struct Cli {
    /// Name prefixes of playbooks in `tests/differential` and tables in
    /// `tests/differential/modules` [default: all]
    names: Vec<String>,
    /// Run ansible-core again even if its results for a table are cached
    #[arg(long)]
    fresh: bool,
    /// Run the roles in `tests/roles` instead
    #[arg(long)]
    roles: bool,
    /// Run one shard; `2/4` runs every fourth playbook and table, starting with the second
    #[arg(long, value_name = "PART/PARTS", default_value = "1/1", conflicts_with = "roles")]
    part: Shard,
}

fn main() -> ExitCode {
    ::tests::exit_code(run(&Cli::parse()).map(|different| different == 0))
}

/// Returns the number of playbooks and tables that differ.
fn run(cli: &Cli) -> Result<usize, Failure> {
    if cli.roles {
        return run_roles(cli);
    }
    let hosts = Hosts::start_with(2, &PACKAGES)?;
    let mut different = 0;
    let playbooks = cli.part.select(playbooks::list(&cli.names)?);
    for playbook in &playbooks {
        let name = playbook.file_stem().unwrap_or_default().to_string_lossy();
        let lines = playbooks::compare(&hosts, playbook)?;
        different += usize::from(!lines.is_empty());
        print_result(&name, &lines, "");
    }
    let mut known = KnownDifferences::read()?;
    let tables = cli.part.select(table::load_all(&cli.names)?);
    let mut cases = 0;
    for table in &tables {
        let dedicated_hosts = match table.packages.is_empty() {
            true => None,
            false => Some(Hosts::start_with_sets(
                2,
                &[&PACKAGES, &table.packages.iter().map(String::as_str).collect::<Vec<_>>()],
            )?),
        };
        let comparison = modules::compare(
            dedicated_hosts.as_ref().unwrap_or(&hosts),
            table,
            &mut known,
            cli.fresh,
        )?;
        different += usize::from(!comparison.lines.is_empty());
        cases += table.cases.len();
        print_result(
            &table.name,
            &comparison.lines,
            &format!(" ({} cases, {} values)", table.cases.len(), comparison.values),
        );
    }
    println!(
        "{} playbooks and {} tables with {cases} cases: {different} differ",
        playbooks.len(),
        tables.len()
    );
    if cli.names.is_empty() && cli.part.is_whole() {
        for stale in known.unused() {
            println!("no longer different: {stale}");
        }
    }
    Ok(different)
}

/// Returns the number of roles that behave differently than with ansible-core.
fn run_roles(cli: &Cli) -> Result<usize, Failure> {
    let hosts = Hosts::start_with(2, &ROLE_PACKAGES)?;
    let roles = ::tests::roles::playbooks(&cli.names)?;
    let mut known = KnownDifferences::read()?;
    let mut different = 0;
    for role in &roles {
        let lines = roles::compare(&hosts, role, &mut known)?;
        different += usize::from(!lines.is_empty());
        print_result(&role.file_stem().unwrap_or_default().to_string_lossy(), &lines, "");
    }
    println!("{} roles: {different} differ", roles.len());
    Ok(different)
}

fn print_result(name: &str, lines: &[String], note: &str) {
    match lines.is_empty() {
        true => println!("equal      {name}{note}"),
        false => println!("different  {name}{note}\n{}", lines.join("\n")),
    }
}
