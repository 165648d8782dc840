//! Runs playbooks and tables of module arguments with ansible-core on one host and engine on
//! another, then compares the hosts' state and the modules' return values.

mod known;
mod modules;
mod peer;
mod playbooks;
mod roles;
mod table;

use ::tests::hosts::Kind;
use ::tests::{Failure, Hosts, Shard};
use clap::Parser;
use known::KnownDifferences;
use std::path::PathBuf;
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
    /// `tests/differential/modules`; `TABLE:0,4-7` selects cases [default: all]
    names: Vec<String>,
    /// Run the table in this file instead
    #[arg(long, value_name = "FILE", conflicts_with_all = ["names", "roles"])]
    table: Option<PathBuf>,
    /// Kind of host, for the tables that do not name their own
    #[arg(long, value_enum, default_value_t)]
    kind: Kind,
    /// Start each case from a used state: files have extended attributes, directories have default
    /// ACLs, and the previous case's task has run
    #[arg(long, conflicts_with = "roles")]
    used: bool,
    /// Reuse ansible-core's results from an earlier run of a table, which skips the plans on its host
    #[arg(long)]
    cached: bool,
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
    let mut known = KnownDifferences::read()?;
    let (playbooks, mut tables) = match &cli.table {
        Some(path) => (Vec::new(), vec![table::load(path)?]),
        None => (
            cli.part.select(playbooks::list(&cli.names)?),
            cli.part.select(table::load_all(&cli.names)?),
        ),
    };
    let mut different = 0;
    if !playbooks.is_empty() {
        let hosts = Hosts::start_kind(cli.kind, 2, &[&PACKAGES])?;
        for playbook in &playbooks {
            let name = playbook.file_stem().unwrap_or_default().to_string_lossy();
            let lines = playbooks::compare(&hosts, playbook)?;
            different += usize::from(!lines.is_empty());
            print_result(&name, &lines, "");
        }
    }
    let mut cases = 0;
    for table in &mut tables {
        table.starts_used = cli.used;
        let packages: Vec<&str> = table.packages.iter().map(String::as_str).collect();
        let hosts = Hosts::start_kind(table.kind.unwrap_or(cli.kind), 2, &[&PACKAGES, &packages])?;
        let comparison = modules::compare(&hosts, table, &mut known, cli.cached)?;
        different += usize::from(!comparison.lines.is_empty());
        cases += table.cases.len();
        print_result(
            &table.name,
            &comparison.lines,
            &format!(
                " ({} cases, {} values, {} plans)",
                table.cases.len(),
                comparison.values,
                comparison.plans
            ),
        );
    }
    println!(
        "{} playbooks and {} tables with {cases} cases: {different} differ",
        playbooks.len(),
        tables.len()
    );
    if cli.names.is_empty() && cli.table.is_none() && cli.part.is_whole() {
        for stale in known.unused() {
            println!("no longer different: {stale}");
        }
    }
    Ok(different)
}

/// Returns the number of roles that behave differently than with ansible-core.
fn run_roles(cli: &Cli) -> Result<usize, Failure> {
    let hosts = Hosts::start_kind(cli.kind, 2, &[&ROLE_PACKAGES])?;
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
