//! External modules, written in any language. They are read on the controller, sent to the host and
//! run there.

use super::check_mode::applies_all_changes;
use super::target::resolve_target;
use super::{placeholder, run_module};
use crate::apply::context::TaskContext;
use crate::apply::outcome::UNKNOWN_RESULT;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::python_libraries::{CoreLibrary, PythonModule, package_of};
use crate::apply::run::redaction::Redactor;
use crate::vars::HostScope;
use crate::vars::prediction::{mark_depends_on_check_mode, must_not_execute};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::files::file_read_error;
use language::template::{Binding, Scope};
use plan::compare::ARGUMENTS_FIELD;
use plan::event::{Changed, Status};
use plan::unreported::{GIVEN_FIELD, describe_arguments};
use playbook::library;
use protocol::change::{Action, Change, Field};
use protocol::value::{Map, Value};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Finds the source file of an external module.
pub(crate) fn find(ctx: &TaskContext<'_>, scope: &HostScope, name: &str) -> Option<PathBuf> {
    let directories: Vec<PathBuf> = scope
        .search_path("library")
        .into_iter()
        .filter(|directory| directory.ends_with("library"))
        .collect();
    library::find_among(name, &directories, &ctx.task.path, &ctx.inherited.collections())
}

/// Detects from a module's source, as Ansible does, how it takes its arguments: `packed` (uses
/// `module_utils`), `json` (binary or `WANT_JSON`), `inserted` (into its source) or `pairs`
/// (`key=value`).
fn argument_style(source: &[u8]) -> &'static str {
    let text = String::from_utf8_lossy(source);
    let contains = |part: &str| text.contains(part);
    let imports = [
        "from ansible.module_utils",
        "import ansible.module_utils",
        "from ansible_collections.",
        "import ansible_collections.",
        "from ..module_utils",
        "from ...module_utils",
    ];
    if source.contains(&0) {
        "json"
    } else if imports.iter().any(|import| contains(import)) {
        "packed"
    } else if contains("<<INCLUDE_ANSIBLE_MODULE_JSON_ARGS>>") {
        "inserted"
    } else if contains("WANT_JSON") {
        "json"
    } else {
        "pairs"
    }
}

/// Returns the options that the task's Python module declares with `no_log`, if its source shows them.
pub(super) fn no_log_options(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
) -> Option<Arc<BTreeSet<String>>> {
    let path = find(ctx, scope, &ctx.task.action.module)?;
    let source = language::files::inputs::read(&path).ok()?;
    let playbook = ctx.batch.instance.dir.join("site.yml");
    let (text, core) = (String::from_utf8_lossy(&source), CoreLibrary::BuiltInShims);
    let module = PythonModule { path: &path, source: &text, playbook: &playbook, core: &core };
    (argument_style(&source) == "packed")
        .then(|| ctx.run.python_libraries.no_log_options(&module))?
}

/// Returns the arguments with which the `foreign` module runs the module at `path`, and the library
/// that is sent with it.
pub(crate) fn build_call(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    name: &str,
    path: &Path,
    args: Map,
) -> Result<(Map, Option<CoreLibrary>)> {
    let source = language::files::inputs::read(path).map_err(|e| file_read_error(path, &e))?;
    let style = argument_style(&source);
    let name = library::unprefixed_name(name);
    let supports_check_mode = (style == "packed"
        || String::from_utf8_lossy(&source).contains("check_mode"))
        && !must_not_execute();
    let mut arguments = args;
    if style != "pairs" {
        arguments.extend(internal_arguments(ctx, scope, name)?);
    }
    let contents = ctx.run.remotes.contents();
    let mut call = Map::default();
    call.insert("module".into(), name.into());
    call.insert("arguments".into(), arguments.into());
    call.insert("_kind".into(), style.into());
    call.insert("_aware".into(), Value::Bool(supports_check_mode));
    // With `ansible-playbook` options, a module without check mode support is reported as skipped.
    call.insert(
        "_plans".into(),
        Value::Bool(!ctx.run.mode.is_apply() && !ctx.run.options.has_task_barriers),
    );
    let playbook = ctx.batch.instance.dir.join("site.yml");
    let core = (style == "packed").then(|| CoreLibrary::of_playbook(&playbook));
    if let Some(core) = &core {
        let source = String::from_utf8_lossy(&source);
        let module = PythonModule { path, source: &source, playbook: &playbook, core };
        let library_archive = ctx.run.python_libraries.pack_for_upload(
            &module,
            contents,
            !ctx.run.options.disables_optimizations,
        );
        let library_archive = library_archive.map_err(|e| {
            Diagnostic::new(Kind::System, "cannot pack Ansible's Python library")
                .note(e.to_string())
        })?;
        call.insert("_support".into(), library_archive.into());
        if let Some(package) = package_of(path) {
            call.insert("_package".into(), package.into());
        }
    }
    call.insert("_blob".into(), contents.store(source).into());
    let python = string_variable(ctx, scope, "ansible_python_interpreter")?
        .or_else(|| ctx.run.options.python.clone());
    if let Some(python) = python.filter(|python| !python.starts_with("auto")) {
        call.insert("_interpreter".into(), python.into());
    }
    Ok((call, core))
}

/// Runs the module at `path` on the task's host.
pub(crate) async fn run(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    name: &str,
    path: &Path,
    args: Map,
) -> Result<ActionResult> {
    let shown_arguments = if ctx.run.mode.predicts_apply() {
        placeholder::public_arguments(ctx, scope, &args)
    } else {
        Vec::new()
    };
    if ctx.run.python_libraries.is_empty() && args.values().all(|it| it.first_unknown().is_none()) {
        begin_connecting(ctx, scope).await;
    }
    let (call, core) = build_call(ctx, scope, name, path, args)?;
    let planned_call = ctx.run.mode.predicts_apply().then(|| self::call_as_change(&call));
    let mut result = run_module(ctx, scope, "foreign", call).await?;
    register_secrets(ctx, &mut result);
    if let Some(planned_call) = planned_call {
        // The module did not run, so even the keys of its result are unknown.
        if result.status == Status::Ok
            && result.changes.iter().any(|change| change.action == Action::Run)
        {
            result.returns.clear();
            result.returns.insert(UNKNOWN_RESULT.into(), Value::Bool(true));
            result.changed = Changed::Unknown;
        }
        // Some collections detect check mode with a module instead of `ansible_check_mode`.
        if let Some(check_mode @ Value::Bool(true)) = result
            .returns
            .get_mut("check_mode")
            .filter(|_| ctx.inherited.innermost_keyword("check_mode").is_none())
        {
            *check_mode = Value::Bool(false);
            mark_depends_on_check_mode();
        }
        // The change of a built-in module's original names its resource.
        let is_original = modules::registry::find(&ctx.task.action.module).is_some();
        for change in &mut result.changes {
            if change.action == Action::Run {
                change.fields.extend(shown_arguments.iter().cloned());
            } else if !shown_arguments.is_empty() && !is_original {
                // The other fields are attributes of a resource, with their old values.
                let given = describe_arguments(&shown_arguments).into();
                let name = GIVEN_FIELD.into();
                change.fields.push(Field {
                    name,
                    before: Value::Null,
                    after: given,
                    partial: None,
                });
            }
            change.fields.extend(planned_call.fields.iter().cloned());
        }
    }
    // A message that quotes an `ansible…` name probably reports a failed Python import.
    if core == Some(CoreLibrary::BuiltInShims)
        && result.message.as_ref().is_some_and(|text| text.contains("'ansible"))
    {
        result.hint = Some(
            "the module needs Ansible's whole module library: run `engine install` to fetch it, or install ansible-core on this machine".into(),
        );
    }
    Ok(result)
}

/// Lets the login to the task's host proceed while this thread packs libraries.
async fn begin_connecting(ctx: &TaskContext<'_>, scope: &HostScope) {
    // The module's run reports an invalid target.
    if let Ok(target) = resolve_target(ctx, scope) {
        ctx.run.remotes.begin_connecting(&target.connection);
        // A new task waits for the thread that spawned it.
        tokio::task::yield_now().await;
    }
}

/// Removes from a result the secrets that the module registered with `module_utils.secrets`, and
/// registers them for redaction. Since ansible-core 2.22 they include the values of its `no_log`
/// options, which the module no longer masks itself.
pub(crate) fn register_secrets(ctx: &TaskContext<'_>, result: &mut ActionResult) {
    if let Some(secrets) = result.returns.shift_remove("_ansible_new_secrets") {
        ctx.run
            .host_secrets
            .register(ctx.host, &Redactor::of([&secrets.into_secret()], ctx.run.templates.vault()));
    }
}

/// Returns the change that represents one call of an external module, given the arguments of the
/// `foreign` module. Only the module can tell which of its arguments are secret, so a plan stores
/// only their fingerprint.
pub(crate) fn call_as_change(args: &Map) -> Change {
    let module = args.get("module").map(ToString::to_string).unwrap_or_default();
    let mut arguments = args.get("arguments").and_then(Value::as_map).cloned().unwrap_or_default();
    arguments.retain(|name, _| !name.as_str().is_some_and(|name| name.starts_with("_ansible_")));
    let text = Value::from(Value::from(arguments).reveal_deep().to_json_text());
    Change::new(Action::Run, protocol::kind::Kind::Module, module).field(
        ARGUMENTS_FIELD,
        Value::Null,
        text.into_secret(),
    )
}

/// Returns a host variable as a string.
fn string_variable(ctx: &TaskContext<'_>, scope: &HostScope, name: &str) -> Result<Option<String>> {
    Ok(match scope.lookup(name) {
        Some(Binding::Value(value)) => Some(value),
        Some(Binding::Source(node)) => {
            Some(ctx.run.templates.render_value(&node, &scope.template_scope())?)
        }
        _ => None,
    }
    .filter(|value| value.first_unknown().is_none() && !matches!(value, Value::Null))
    .map(|value| value.reveal().to_string()))
}

/// Returns the internal arguments that Ansible passes to every module.
fn internal_arguments(ctx: &TaskContext<'_>, scope: &HostScope, name: &str) -> Result<Map> {
    // Modules create files in this directory and then move them, so it must be on a disk filesystem
    // that preserves file attributes.
    let remote_tmp =
        string_variable(ctx, scope, "ansible_remote_tmp")?.unwrap_or_else(|| "/var/tmp".into());
    let arguments: [(&str, Value); 10] = [
        ("_ansible_remote_tmp", remote_tmp.into()),
        ("_ansible_check_mode", Value::Bool(!applies_all_changes(ctx, scope)?)),
        ("_ansible_no_log", Value::Bool(scope.hidden)),
        ("_ansible_debug", Value::Bool(false)),
        ("_ansible_diff", Value::Bool(true)),
        ("_ansible_verbosity", Value::Int(0)),
        ("_ansible_version", language::core_version::current().to_string().into()),
        ("_ansible_module_name", name.into()),
        ("_ansible_syslog_facility", "LOG_USER".into()),
        (
            "_ansible_selinux_special_fs",
            Value::list(["fuse", "nfs", "vboxsf", "ramfs", "9p", "vfat"].map(Value::str)),
        ),
    ];
    Ok(arguments.into_iter().map(|(key, value)| (Value::str(key), value)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn module_kinds_are_distinguished() {
        for (source, expected) in [
            (
                &b"#!/usr/bin/python\nfrom ansible.module_utils.basic import AnsibleModule\n"[..],
                "packed",
            ),
            (b"#!/usr/bin/python\nfrom ..module_utils.shop import ShopModule\n", "packed"),
            (b"#!/usr/bin/perl\n# WANT_JSON\n", "json"),
            (b"\x7fELF\0", "json"),
            (b"#!/bin/sh\nx='<<INCLUDE_ANSIBLE_MODULE_JSON_ARGS>>'\n", "inserted"),
            (b"#!/bin/sh\n. $1\n", "pairs"),
        ] {
            assert_eq!(argument_style(source), expected);
        }
    }
}
