//! The steps of `engine test --from`.

use super::old_revision::OldRevision;
use super::{IDEMPOTENCE_STEP, StepResult, Test, check_empty_plan, report_step, summarize};
use crate::cli::apply::Apply;
use crate::cli::exit::CommandResult;
use crate::cli::plan::{run_exit_code, run_plan};
use crate::cli::setup::options::{InventoryOptions, PlaybookOptions, ProfileOptions};
use crate::cli::setup::runtime::runtime;
use crate::cli::setup::session::Session;
use crate::cli::{rules, saved};
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_FAILED, EXIT_INTERRUPTED};
use plan::Plan;
use plan::event::Observers;
use plan::hidden_values::HiddenValues;
use report::plan::text;
use run::apply::TestHosts;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use terminal::escape::escape_single_line;
use terminal::paint::Paint;

/// Pairs of a host and a unit.
type Units = BTreeSet<(String, String)>;

pub(super) fn run(
    test: &Test,
    old: &OldRevision,
    session: &Session,
    names: &[String],
) -> CommandResult {
    let run = session.new_run(false, Arc::new(Observers(Vec::new())))?;
    let hosts = TestHosts::new(run, &session.playbooks, names)?;
    let failed_units =
        || -> Result<Units, Vec<Diagnostic>> { Ok(runtime()?.block_on(hosts.failed_units())?) };
    let allowed = hosts.addresses()?;
    let inventory = InventoryOptions { allowed: Some(allowed.clone()), ..test.hosts.clone() };

    let failed_at_start = failed_units()?;
    match old.apply(session, allowed)? {
        EXIT_DONE => {}
        code => return Ok(code),
    }
    // A unit that the old revision has repaired must not fail again.
    let ignored_units = &failed_at_start & &failed_units()?;

    let plan_file = old.scratch_directory().join("plan.json");
    let (plan, mut code) = save_plan(test, &inventory, &plan_file)?;
    if code == EXIT_DONE {
        code = apply_plan(test, &inventory, &plan_file)?;
    }
    let upgrade = match code {
        EXIT_DONE => Ok(summarize(&plan)),
        EXIT_INTERRUPTED => return Ok(code),
        _ => Err(text::render(&plan, Paint::stdout())),
    };
    let new_session = || Session::open(&inventory, &test.playbook, &test.connection, true);
    let has_passed = report_step("a saved plan upgrades to the work tree", upgrade)
        && report_step(IDEMPOTENCE_STEP, check_empty_plan(&new_session()?)?)
        && report_step("no systemd unit has failed", check_units(&failed_units()?, &ignored_units));
    Ok(if has_passed { EXIT_DONE } else { EXIT_FAILED })
}

/// Plans the work tree and writes the plan to `path`. Returns the plan and its exit code.
fn save_plan(
    test: &Test,
    inventory: &InventoryOptions,
    path: &Path,
) -> Result<(Plan, u8), Vec<Diagnostic>> {
    let Test { playbook, connection, .. } = test;
    let mut session = Session::open(inventory, playbook, connection, true)?;
    let (key, fingerprinter) = saved::new_fingerprinter()?;
    session.set_fingerprinter(fingerprinter.clone());
    let (plan, run) = run_plan(&session, &ProfileOptions::default(), |mut document| {
        let command = saved::recorded_command(
            &session,
            inventory,
            playbook,
            connection,
            Some(&*fingerprinter),
        )?;
        (document.command, document.key) = (command, key);
        rules::annotate(&session, &mut document);
        HiddenValues::collect(&mut document.plan).hide_in_saved_plan(&mut document);
        document.save(path)?;
        Ok(document.plan)
    })?;
    Ok((plan, run_exit_code(&run)))
}

/// Runs `engine apply PLAN`, with the options that a saved plan does not store.
fn apply_plan(test: &Test, inventory: &InventoryOptions, path: &Path) -> CommandResult {
    let playbook = PlaybookOptions {
        playbooks: vec![path.to_owned()],
        extra_vars: test.playbook.extra_vars.clone(),
        ..PlaybookOptions::default()
    };
    let hosts = InventoryOptions { inventory: Vec::new(), limit: None, ..inventory.clone() };
    Apply::for_playbooks(playbook, hosts, test.connection.clone(), true).run()
}

fn check_units(failed: &Units, ignored: &Units) -> StepResult {
    let describe = |units: &Units| -> Vec<String> {
        units.iter().map(|(host, unit)| format!("{} on {host}", escape_single_line(unit))).collect()
    };
    if !failed.is_subset(ignored) {
        Err(format!("  {}", describe(&(failed - ignored)).join("\n  ")))
    } else if failed.is_empty() {
        Ok(String::new())
    } else {
        Ok(format!(" (except before the test: {})", describe(failed).join(", ")))
    }
}
