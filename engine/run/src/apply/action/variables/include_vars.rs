//! `include_vars`: loads host variables from a file or directory. Values are not rendered until
//! they are used.

use crate::apply::context::TaskContext;
use crate::apply::outcome::CENSORED;
use crate::apply::outcome::action_result::{ActionResult, FactOwner};
use crate::vars::{HostScope, UncertainNames};
use formats::python_regex::{Flags, Pattern};
use inventory::merge;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::files::planned;
use language::files::planned::PathLookup;
use language::offline::{self, Cause, CauseKind};
use language::template::{Binding, Scope};
use language::yaml::{Data, Node};
use playbook::Vars;
use protocol::arguments::FromValue;
use protocol::hash_map::IndexMap;
use protocol::value::{Map, Value};
use std::path::{Path, PathBuf};

/// Arguments that are only valid with a file.
const FILE_ARGUMENTS: [&str; 2] = ["file", "_raw_params"];
/// Arguments that are only valid with a directory.
const DIR_ARGUMENTS: [&str; 6] =
    ["dir", "depth", "files_matching", "ignore_files", "extensions", "ignore_unknown_extensions"];
/// Arguments that are valid with both.
const COMMON_ARGUMENTS: [&str; 2] = ["name", "hash_behaviour"];
/// The maximum directory depth to search, in case symlinks form a cycle.
const DEPTH_LIMIT: i64 = 64;
/// The end of Ansible's message for a file that does not exist.
const NOT_FOUND_SUFFIX: &str = "on the Ansible Controller.\nIf you are using a module and expect the file to exist on the remote, see the remote_src option";

/// Loads variables from the files specified by the arguments.
pub(crate) fn include_vars(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
) -> Result<ActionResult> {
    if let Some(cause) = args.values().find_map(Value::first_unknown) {
        ctx.run.fleet.add_uncertain_variables(
            ctx.host,
            UncertainNames::Any,
            format!("which may come from an `include_vars` that uses {cause}"),
        );
        return Ok(ActionResult::unknown(format!(
            "reads variables from a file that depends on {cause}"
        )));
    }
    let (files, included) = match read_files(ctx, scope, args) {
        Ok(Ok(read)) => read,
        Ok(Err(failed)) => {
            let is_optional = ctx.task.failed_when.is_some()
                || ctx.inherited.others.contains_key("ignore_errors");
            if offline::is_tolerant() && !is_optional {
                // The evaluation continues, and must not fail again for each of the file's variables.
                let cause = Cause::of_file(CauseKind::Mistake, &ctx.task.path);
                ctx.run
                    .fleet
                    .add_included_vars(ctx.host, IndexMap::from_iter([offline::marker(&cause)]));
            }
            return Ok(*failed);
        }
        Err(error) if error.kind == Kind::Unknown && offline::is_tolerant() => {
            (Vec::new(), vec![offline::marker(&Cause::of_error(&error, &ctx.task.path))])
        }
        Err(error) if error.kind == Kind::Unknown => {
            ctx.run.fleet.add_uncertain_variables(
                ctx.host,
                UncertainNames::Any,
                format!("which may come from {}", error.summary),
            );
            return Ok(ActionResult::unknown(format!("reads variables from {}", error.summary)));
        }
        Err(error) => return Err(error),
    };
    for (name, node) in &included {
        ctx.run.compiler.loader.warn_if_reserved(name, node.place());
        ctx.run.forbid_rule(ctx.host, name, node.place())?;
    }
    let text = |name: &str| args.get(name).map(|v| v.reveal().to_string());
    if let Some(namespace) = text("name")
        && let Some(source) =
            included.iter().find_map(|(name, node)| offline::marker_identity(name, node))
    {
        ctx.run.fleet.add_uncertain_variables(
            ctx.host,
            UncertainNames::Included(namespace),
            source.label(),
        );
        return Ok(ActionResult::unknown(
            "reads variables from a file that cannot be read".to_owned(),
        ));
    }
    if let Some(inspector) = ctx.run.mode.inspector() {
        // The files of a directory may override each other, so record them one by one.
        let recorded_vars: Vars = match text("name") {
            None => included.clone(),
            name => nest_under_name(ctx, name, included.clone()).into_iter().collect(),
        };
        recorded_vars.iter().for_each(|(name, node)| inspector.record_included(scope, name, node));
    }
    let vars = nest_under_name(ctx, text("name"), included);
    let vars = if text("hash_behaviour").as_deref() == Some("merge") {
        merged_with_existing(scope, vars)
    } else {
        vars
    };
    // One secret file hides the whole result, including variables from other files.
    let has_secret = vars.values().any(is_secret);
    let facts = vars.iter().map(|(k, v)| (Value::str(k), v.raw_value())).collect::<Map>().into();
    let facts = if has_secret { Value::into_secret(facts) } else { facts };
    ctx.run.fleet.add_included_vars(ctx.host, vars);
    let mut returns = Map::default();
    returns.insert(
        "ansible_included_var_files".into(),
        Value::list(files.iter().map(|f| Value::str(f.display().to_string()))),
    );
    returns.insert("ansible_facts".into(), facts);
    if has_secret {
        returns.insert("censored".into(), CENSORED.into());
    }
    Ok(ActionResult { fact_owner: FactOwner::Nobody, ..ActionResult::ok(returns) })
}

/// Returns the names of the variables that the task would set, for use when it is unknown at plan
/// time whether the task runs. Returns `Any` if the names are unknown too.
pub(crate) fn variable_names(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
) -> Vec<UncertainNames> {
    let are_arguments_known = args.values().all(|value| value.first_unknown().is_none());
    match are_arguments_known.then(|| read_files(ctx, scope, args)) {
        Some(Ok(Ok((_, included)))) => {
            let name = args.get("name").map(|name| name.reveal().to_string());
            nest_under_name(ctx, name, included).into_keys().map(UncertainNames::Included).collect()
        }
        _ => vec![UncertainNames::Any],
    }
}

/// Returns the variables that the task would read, without nesting them under `name`. A file that
/// would fail the task has none.
pub(crate) fn definitions(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map) -> Vars {
    match read_files(ctx, scope, args) {
        Ok(Ok((_, variables))) => variables,
        Err(error) if error.kind == Kind::Unknown && offline::is_tolerant() => {
            vec![offline::marker(&Cause::of_error(&error, &ctx.task.path))]
        }
        _ => Vars::new(),
    }
}

/// The files and their variables, or the failed result if they cannot be read.
type LoadedVars = std::result::Result<(Vec<PathBuf>, Vars), Box<ActionResult>>;

/// Reads the files specified by the arguments, without setting any variables.
fn read_files(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map) -> Result<LoadedVars> {
    if let Some(reason) = argument_error(args) {
        return Ok(Err(Box::new(ActionResult::failed(reason))));
    }
    let text = |name: &str| args.get(name).map(|v| v.reveal().to_string());
    let files = match (text("dir"), text("file").or_else(|| text("_raw_params"))) {
        (Some(dir), _) => match files_in_dir(ctx, scope, &dir, args)? {
            Ok(files) => files,
            Err(failed) => return Ok(Err(failed)),
        },
        (None, file) => {
            // A lookup that finds nothing returns an empty value.
            let has_file_name = ["file", "_raw_params"]
                .iter()
                .find_map(|name| args.get(*name))
                .is_some_and(Value::truthy);
            let file = file.filter(|_| has_file_name).unwrap_or_default();
            let file = file.trim();
            match planned::first_existing(
                scope.search_path("vars").iter().map(|dir| dir.join(file)),
                true,
            ) {
                PathLookup::There(path) => vec![path],
                PathLookup::Missing => {
                    return Ok(Err(Box::new(missing_file_result(ctx, scope, file))));
                }
                PathLookup::Open(reason) => {
                    return Err(Box::new(Diagnostic::new(Kind::Unknown, reason)));
                }
            }
        }
    };
    let mut included = Vars::new();
    let loader = &ctx.run.compiler.loader;
    for file in &files {
        match loader.load_variables(file) {
            Ok(vars) => included.extend(vars),
            Err(error) if matches!(loader.document(file), Ok(Some(document)) if document.as_map().is_none()) =>
            {
                return Ok(Err(Box::new(failed(
                    &format!("{} must be stored as a dictionary/hash", file.display()),
                    *error,
                ))));
            }
            Err(error) => return Err(error),
        }
    }
    Ok(Ok((files, included)))
}

/// Returns true if any part of the value comes from an encrypted file.
fn is_secret(node: &Node) -> bool {
    node.place().source.is_secret()
        || match node.data() {
            Data::List(items) => items.iter().any(is_secret),
            Data::Map(pairs) => pairs.iter().any(|(_, value)| is_secret(value)),
            _ => false,
        }
}

/// Returns an error message if the arguments are invalid.
fn argument_error(args: &Map) -> Option<String> {
    let has_any =
        |names: &[&str]| args.keys().filter_map(Value::as_str).any(|k| names.contains(&k));
    if has_any(&FILE_ARGUMENTS) && has_any(&DIR_ARGUMENTS) {
        return Some(
            "You are mixing file only and dir only arguments, these are incompatible".into(),
        );
    }
    let is_supported = |k: &&str| {
        FILE_ARGUMENTS.contains(k) || DIR_ARGUMENTS.contains(k) || COMMON_ARGUMENTS.contains(k)
    };
    let unsupported = args.keys().filter_map(Value::as_str).find(|k| !is_supported(k))?;
    Some(format!("{unsupported} is not a valid option in include_vars"))
}

/// Returns the variables keyed by name, or nested in a single dictionary if the task sets `name`.
fn nest_under_name(
    ctx: &TaskContext<'_>,
    name: Option<String>,
    included: Vars,
) -> IndexMap<String, Node> {
    let Some(name) = name else { return included.into_iter().collect() };
    let all: IndexMap<String, Node> = included.into_iter().collect();
    let pairs = all
        .into_iter()
        .map(|(k, v)| (Node::new(v.place().clone(), Data::Str(k.as_str().into())), v));
    IndexMap::from_iter([(
        name,
        Node::new(ctx.task.action.place.clone(), Data::Map(pairs.collect())),
    )])
}

/// Merges dictionaries into the host's existing variables of the same name
/// (`hash_behaviour: merge`).
fn merged_with_existing(scope: &HostScope, vars: IndexMap<String, Node>) -> IndexMap<String, Node> {
    let merged = |(name, node): (String, Node)| {
        let existing = scope.lookup(&name);
        match existing
            .map(|existing| merge::merge_bindings(&existing, Binding::Source(node.clone())))
        {
            Some(Binding::Source(merged)) => (name, merged),
            _ => (name, node),
        }
    };
    vars.into_iter().map(merged).collect()
}

/// Returns a failed result with the same keys as Ansible's.
fn failed(message: &str, error: Diagnostic) -> ActionResult {
    let error_result = ActionResult::task_error(&error);
    let mut returns = Map::default();
    returns.insert("ansible_facts".into(), Map::default().into());
    returns.insert("ansible_included_var_files".into(), Value::list([]));
    returns.insert("message".into(), message.into());
    // `ignore_errors` and `rescue` apply to this failure.
    ActionResult { returns, is_task_error: false, ..error_result }
}

/// Returns the failed result for a missing variables file, listing the directories that were
/// searched.
fn missing_file_result(ctx: &TaskContext<'_>, scope: &HostScope, file: &str) -> ActionResult {
    let action = &ctx.task.action;
    let file_node = action
        .args
        .iter()
        .find(|(name, _)| name == "file")
        .map(|(_, node)| node)
        .or(action.free_form.as_ref());
    let directories = scope.search_path("vars");
    let error = Diagnostic::input(format!("variables file `{file}` does not exist"))
        .at(file_node.map_or(&action.place, Node::place));
    let error =
        error.note(format!("looked in {}", language::files::format_path_list(&directories)));
    let searched: String =
        directories.iter().map(|dir| format!("\n\t{}", dir.join(file).display())).collect();
    let message = match file {
        "" => format!("Could not find file {NOT_FOUND_SUFFIX}"),
        _ => {
            format!("Could not find or access '{file}'\nSearched in:{searched} {NOT_FOUND_SUFFIX}")
        }
    };
    failed(&message, error)
}

/// Returns the sorted files selected by `include_vars: dir=`, or a failed result.
fn files_in_dir(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    dir: &str,
    args: &Map,
) -> Result<Result<Vec<PathBuf>, Box<ActionResult>>> {
    let directories = scope.search_path("vars");
    let paths = || directories.iter().map(|base| offline::relocate(base.join(dir)));
    let Some(root) = paths().find(|path| path.is_dir()) else {
        if let Some(path) = paths().find(|path| offline::is_private(path)) {
            let label = Cause::of_file(CauseKind::PrivateFile, &path).label();
            return Err(Box::new(Diagnostic::new(Kind::Unknown, label)));
        }
        if let Some(file) =
            directories.iter().map(|base| base.join(dir)).find(|path| path.is_file())
        {
            let message = format!("{} is not a directory", file.display());
            let error = Diagnostic::input(format!("`dir` must be a directory: {message}"))
                .at(&ctx.task.action.place);
            return Ok(Err(Box::new(failed(
                &message,
                error.hint("use `file` to load a single file"),
            ))));
        }
        let error = Diagnostic::input(format!("the variables directory `{dir}` does not exist"))
            .at(&ctx.task.action.place);
        let path = directories.last().map_or_else(|| PathBuf::from(dir), |base| base.join(dir));
        let error =
            error.note(format!("looked in {}", language::files::format_path_list(&directories)));
        return Ok(Err(Box::new(failed(
            &format!("{} directory does not exist", path.display()),
            error,
        ))));
    };
    let is_list = |name: &str| {
        args.get(name).is_none_or(|value| {
            matches!(value.reveal(), Value::Null | Value::List(_) | Value::Str(_))
        })
    };
    if let Some(name) = ["ignore_files", "extensions"].into_iter().find(|name| !is_list(name)) {
        return Ok(Err(Box::new(ActionResult::failed(format!(
            "The '{name}' option must be a list."
        )))));
    }
    let string_list = |name: &str| args.get(name).map(Vec::<String>::from_value).transpose();
    let argument_error = |reason: String| {
        Box::new(
            Diagnostic::input(format!("an argument of `include_vars` {reason}"))
                .at(&ctx.task.action.place),
        )
    };
    let extensions = string_list("extensions")
        .map_err(argument_error)?
        .unwrap_or_else(|| ["yaml", "yml", "json"].map(String::from).to_vec());
    let ignored = string_list("ignore_files").map_err(argument_error)?.unwrap_or_default();
    let name_pattern =
        args.get("files_matching").map(|v| Pattern::new(&v.reveal().to_string(), Flags::default()));
    let name_pattern = name_pattern
        .transpose()
        .map_err(|e| argument_error(format!("is invalid: `files_matching` {e}")))?;
    let depth = args.get("depth").and_then(|v| i64::from_value(v).ok()).unwrap_or(0);
    let skips_unknown =
        args.get("ignore_unknown_extensions").is_some_and(|v| bool::from_value(v).unwrap_or(false));
    let mut files = Vec::new();
    collect_files(&root, 1, depth, &mut files)?;
    let name = |file: &PathBuf| file.file_name().unwrap_or_default().to_string_lossy().into_owned();
    files.retain(|file| {
        let matches = name_pattern.as_ref().is_none_or(|m| m.is_found_in(&name(file)));
        matches && !ignored.contains(&name(file))
    });
    let has_valid_extension = |file: &PathBuf| {
        extensions.iter().any(|e| **e == *file.extension().unwrap_or_default().to_string_lossy())
    };
    if let Some(invalid) = files.iter().find(|f| !skips_unknown && !has_valid_extension(f)) {
        let error =
            Diagnostic::input(format!("`{}` does not have a valid extension", invalid.display()))
                .at(&ctx.task.action.place);
        let message = format!(
            "{} does not have a valid extension: {}",
            invalid.display(),
            extensions.join(", ")
        );
        return Ok(Err(Box::new(failed(&message, error))));
    }
    files.retain(has_valid_extension);
    Ok(Ok(files))
}

/// Appends the sorted files of `dir`, then those of its subdirectories, to `files`. `level` is the
/// depth of `dir`, starting at 1. A `max_depth` of 0 means `DEPTH_LIMIT`.
fn collect_files(dir: &Path, level: i64, max_depth: i64, files: &mut Vec<PathBuf>) -> Result<()> {
    let entries = std::fs::read_dir(dir).map_err(|e| {
        Diagnostic::input(format!("cannot read {}", dir.display())).note(e.to_string())
    })?;
    let mut paths: Vec<PathBuf> = entries.flatten().map(|e| e.path()).collect();
    paths.sort();
    files.extend(paths.iter().filter(|p| p.is_file()).cloned());
    for subdirectory in paths
        .iter()
        .filter(|p| p.is_dir() && level < DEPTH_LIMIT && (max_depth == 0 || level < max_depth))
    {
        collect_files(subdirectory, level + 1, max_depth, files)?;
    }
    Ok(())
}
