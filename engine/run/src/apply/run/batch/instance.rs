//! Prepares a play for its hosts: variables, `vars_prompt` answers and `vars_files`.

use super::prompts::resolve_vars_prompt;
use crate::apply::run::progress::HostExit;
use crate::apply::run::{PlayOccurrence, Run};
use crate::graph::check::has_template;
use crate::rules::ineffective::forbid_rule;
use crate::rules::ineffective::forbid_rules;
use crate::vars::{HostScope, PlayInstance, UncertainNames};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::files::planned;
use language::files::planned::PathLookup;
use language::locks::write;
use language::offline::{self, Cause, CauseKind};
use language::yaml::Node;
use playbook::Vars;
use std::path::Path;
use std::sync::{Arc, Mutex, RwLock};

/// Creates a play's state for one batch of hosts: prompts for `vars_prompt` and reads `vars_files`.
pub(crate) fn instantiate_play(
    run: &Run,
    occurrence: &PlayOccurrence,
    dir: &Path,
    name: String,
    vars: Vars,
    all_hosts: Vec<String>,
    batch: Vec<String>,
) -> Result<Arc<PlayInstance>> {
    let (prompted, rendered) = resolve_vars_prompt(run, occurrence, &vars)?;
    let vars = vars.into_iter().chain(rendered).collect();
    forbid_rules(&vars)?;
    prompted.keys().try_for_each(|name| forbid_rule(&name.to_string(), &occurrence.play.place))?;
    // Hosts that failed in an earlier batch or play are excluded. A host ended by `meta` is listed
    // again in the next batch.
    let departed = all_hosts
        .iter()
        .filter(|h| run.progress.exit_reason(h).is_some_and(|exit| exit != HostExit::Ended))
        .cloned()
        .collect();
    let instance = PlayInstance {
        play: occurrence.play.clone(),
        name,
        vars,
        files: RwLock::default(),
        prompted,
        roles: RwLock::default(),
        used: RwLock::default(),
        all_hosts,
        batch,
        gone: RwLock::new(departed),
        shown: Mutex::default(),
        dir: dir.to_path_buf(),
    };
    let instance = Arc::new(instance);
    let load_shared_files = || load_vars_files(run, &instance, None);
    if instance.batch.is_empty() {
        offline::without_use(load_shared_files)?
    } else {
        load_shared_files()?
    }
    for host in &instance.batch {
        // A file whose name depends on facts is read once the facts are known.
        load_vars_files(run, &instance, Some(host))?;
    }
    Ok(instance)
}

/// Reads `vars_files`. Files with literal names are read once for the play. If any name is a
/// template, all files are also read for each host. As in Ansible, a file that does not exist or
/// whose name is unknown is skipped.
pub(crate) fn load_vars_files(
    run: &Run,
    play: &Arc<PlayInstance>,
    host: Option<&str>,
) -> Result<()> {
    let mut vars = Vars::new();
    if host.is_some() && !play.play.vars_files.iter().any(has_template) {
        return Ok(());
    }
    for node in &play.play.vars_files {
        let choices: Vec<Node> =
            node.as_list().map_or_else(|| vec![node.clone()], <[Node]>::to_vec);
        if host.is_none() && choices.iter().any(has_template) {
            continue;
        }
        if let Some(host) = host.filter(|_| !vars.is_empty() && choices.iter().any(has_template)) {
            // The name may use variables from earlier files.
            write(&play.files).insert(host.to_owned(), vars.clone());
        }
        let scope = host
            .map_or_else(
                || HostScope::of_run(&run.fleet),
                |host| HostScope::of_host(&run.fleet, host),
            )
            .in_play(play.clone());
        let mut names = Vec::new();
        for choice in &choices {
            match run.templates.render_value(choice, &scope.template_scope()) {
                Ok(name) if name.first_unknown().is_none() => names.push(name.reveal().to_string()),
                Err(error) if error.kind != Kind::Undefined => {
                    vars.push(offline::substitute_variables(error, &play.play.path)?)
                }
                _ => {}
            }
        }
        let paths = names.iter().flat_map(|n| [play.dir.join("vars").join(n), play.dir.join(n)]);
        let found = Some(planned::first_existing(paths.map(offline::locate_project_file), true))
            .filter(|found| *found != PathLookup::Missing);
        if offline::is_tolerant() && !matches!(found, Some(PathLookup::There(_))) {
            // The rendered name may be secret, and may differ for every host.
            let written = choices.first().and_then(Node::as_str).filter(|_| !names.is_empty());
            let file = written.map(|name| offline::relocate(play.dir.join(name)));
            vars.extend(
                file.map(|file| offline::marker(&Cause::of_file(CauseKind::PrivateFile, &file))),
            );
            continue;
        }
        if let Some(PathLookup::Open(reason)) = &found {
            for host in play.batch.iter().filter(|name| host.is_none_or(|host| host == *name)) {
                run.fleet.add_uncertain_variables(
                    host,
                    UncertainNames::Any,
                    format!("which may come from {reason}"),
                );
            }
            continue;
        }
        let Some(PathLookup::There(path)) = found else {
            if names.len() == choices.len() {
                let warning = Diagnostic::input(format!(
                    "variables file `{}` does not exist",
                    names.join("`, `")
                ));
                run.warn(
                    warning
                        .at(node.place())
                        .note("the play continues without it, as under Ansible"),
                );
            }
            continue;
        };
        vars.extend(run.compiler.loader.load_variables(&path).map_err(|e| e.at(node.place()))?);
    }
    forbid_rules(&vars)?;
    if !vars.is_empty() {
        let mut files = write(&play.files);
        files.insert(host.unwrap_or_default().to_string(), vars);
    }
    Ok(())
}
