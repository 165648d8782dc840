//! The `foreign` module: runs an Ansible module, in any language, sent by the controller.

mod source;

use formats::shell::single_quoted;
use host::processes::check_mode::{PlanInfluence, UNKNOWN_RESULT_KEY};
use host::processes::external_program::ExternalModule;
use host::processes::python::parse_cached_libraries;
use host::{CONTENT_NOT_RECORDED, Host, Output};
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use source::{may_have_secrets, may_support_check_mode};

protocol::choices! {
    pub enum Kind {
        /// A Python module that imports `ansible.module_utils`, which is sent with it.
        Packed = "packed",
        /// Reads its arguments from a JSON file.
        Json = "json",
        /// Has its arguments substituted into its source.
        Inserted = "inserted",
        /// Reads its arguments from a file of `name='value'` pairs.
        Pairs = "pairs",
    }
}

contract::arguments! {
    pub struct Args {
        /// The module's name.
        module: String,
        /// The module's arguments.
        arguments: Map = Map::default(),
        /// The digest of the module's file. Set by `engine`.
        _blob: Option<String>,
        /// How the module receives its arguments. Set by `engine`.
        _kind: Kind = Kind::Json,
        /// The digests of the Python libraries that the module imports. Set by `engine`.
        _support: Option<String>,
        /// The Python package that the module belongs to. Set by `engine`.
        _package: String = "ansible.modules".into(),
        /// The host's Python interpreter. Set by `engine`.
        _interpreter: Option<String>,
        /// True if the module supports check mode, so that a plan may run it. Set by `engine`.
        _aware: bool = false,
        /// True if the run is a plan, where a module that skips check mode has an unknown result.
        /// Set by `engine`.
        _plans: bool = false,
    }
}

contract::module! {
    name: "foreign", collection: "engine", aliases: [], effects: World,
    traits: [not_pipelined, reports_skipped, runs_external_module],
    doc: "Runs a module, written in any language, from a `library` directory, a collection or an \
          installed ansible-core. Tasks do not use `foreign` directly; they call such a module by \
          its own name.",
    examples: [r#"{"module": "greet", "arguments": {"name": "you"}}"#],
}

/// Result keys that describe the module's status and are not ordinary return values.
const STATUS_KEYS: [&str; 6] = ["changed", "failed", "skipped", "warnings", "diff", "exception"];

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let Some(blob) = &args._blob else {
        return Err(Failure::new(format!("the module `{}` was not sent to the host", args.module))
            .hint("call it by its own name")
            .into());
    };
    let source = host.module_source(blob)?;
    let libraries = args._support.as_deref().and_then(parse_cached_libraries).unwrap_or_default();
    let support = args._support.as_ref().filter(|_| libraries.is_empty());
    let support = support.map(|hash| host.fetch_content(hash)).transpose()?;
    let mut arguments = args.arguments.clone();
    // The controller cannot know when an apply dry-runs the module, so set check mode here.
    if let Some(check_mode) = arguments.get_mut("_ansible_check_mode").filter(|_| !host.is_live()) {
        *check_mode = Value::Bool(true);
    }
    let json = Value::from(arguments).reveal_deep().to_json();
    let (source, arguments) = match args._kind {
        Kind::Packed => (source, serde_json::json!({ "ANSIBLE_MODULE_ARGS": json }).to_string()),
        Kind::Json => (source, json.to_string()),
        Kind::Inserted => (insert_json_args(&source, &json.to_string()), json.to_string()),
        Kind::Pairs => (source, format_key_value_args(&args.arguments)),
    };
    let program = ExternalModule {
        name: &args.module,
        source: &source,
        arguments: arguments.as_bytes(),
        support: support.as_deref(),
        package: &args._package,
        python: args._interpreter.as_deref(),
    };
    if host.is_live() {
        let output = host.run_module_with_libraries(&program, &libraries, args._aware)?;
        let Some(output) = output else { return Ok(unknown_outcome()) };
        let outcome = parse_result(args, host, &output, PlanInfluence::None)?;
        if is_repeatable(args, &source) && !outcome.skipped {
            host.cache_for_drift_checks(blob, &source);
        }
        return Ok(outcome);
    }
    let predicted = dry_run(args, host, &program, &libraries);
    // A module may fail in check mode although nothing has drifted.
    if host.is_drift_check() && !matches!(predicted, Ok(Some(_))) {
        return Err(ModuleError::Unknown(CONTENT_NOT_RECORDED.into()));
    }
    Ok(predicted?.unwrap_or_else(|| {
        host.record_planned_module_run(&args.module);
        unknown_outcome()
    }))
}

/// Returns the outcome of a module that was not run.
fn unknown_outcome() -> Outcome {
    ["changed", "msg"].iter().fold(Outcome::new(), |outcome, name| outcome.with_unknown(name))
}

/// Returns true if a drift check may run the module again. It must be a Python module (`Packed`)
/// that supports check mode (`_aware`), and its arguments, which are stored on the host, must not
/// be secret.
fn is_repeatable(args: &Args, source: &[u8]) -> bool {
    let source = String::from_utf8_lossy(source);
    args._aware
        && args._kind == Kind::Packed
        && may_support_check_mode(&source)
        && !may_have_secrets(&source, &args.arguments)
}

/// Runs the module in check mode, if it supports that (`_aware`), and records the change that it
/// reports. Returns `None` if the module cannot predict what an apply would do.
fn dry_run(
    args: &Args,
    host: &mut Host,
    program: &ExternalModule<'_>,
    libraries: &[&str],
) -> Result<Option<Outcome>, ModuleError> {
    // A plan (`_plans`) or a dry run within an apply needs a prediction. If the user asked for
    // check mode instead, an unsupported module skips itself:
    // <https://docs.ansible.com/ansible/latest/playbook_guide/playbooks_checkmode.html>
    let is_prediction =
        args._plans || args.arguments.get("_ansible_check_mode") == Some(&Value::Bool(false));
    let can_dry_run = match args._kind {
        // A module with `key=value` arguments never receives the check mode flag.
        Kind::Pairs => false,
        Kind::Packed if is_prediction => {
            may_support_check_mode(&String::from_utf8_lossy(program.source))
        }
        Kind::Packed | Kind::Json | Kind::Inserted => true,
    };
    if !args._aware || !can_dry_run {
        return Ok(None);
    }
    let influence = if args._plans {
        host.plan_influence_on(&args.module, &args.arguments)
    } else {
        PlanInfluence::None
    };
    let plan = host.suspend_plan();
    let output = host.run_module_with_libraries(program, libraries, true);
    host.restore_plan(plan);
    let parsed = match output {
        Ok(Some(output)) => parse_result(args, host, &output, influence),
        Ok(None) => return Ok(None),
        Err(error) => Err(error),
    };
    let outcome = match parsed {
        // An earlier task may provide what is missing, including Python itself.
        Err(ModuleError::Failed(_)) if influence > PlanInfluence::None => return Ok(None),
        parsed => parsed?,
    };
    let is_doubtful = !host.has_changes()
        && (influence == PlanInfluence::Likely
            || influence > PlanInfluence::None && names_missing_file(&args.arguments, host));
    if outcome.skipped && is_prediction || is_doubtful {
        return Ok(None);
    }
    Ok(Some(match influence {
        PlanInfluence::None => outcome,
        _ => Outcome::new().with(UNKNOWN_RESULT_KEY, true),
    }))
}

/// Returns true if the file that a module should manage does not exist. Some modules report no
/// change in check mode without looking.
fn names_missing_file(arguments: &Map, host: &mut Host) -> bool {
    let text = |name: &str| arguments.get(name).and_then(Value::as_str);
    let mut paths = ["path", "dest"].into_iter().filter_map(text).map(std::path::Path::new);
    text("state").is_none_or(|state| state == "present")
        && paths.any(|path| path.is_absolute() && matches!(host.files().stat(path), Ok(None)))
}

/// Returns the module's source with `<<INCLUDE_ANSIBLE_MODULE_JSON_ARGS>>` replaced by the JSON of
/// its arguments.
fn insert_json_args(source: &[u8], json: &str) -> Vec<u8> {
    String::from_utf8_lossy(source)
        .replace("<<INCLUDE_ANSIBLE_MODULE_JSON_ARGS>>", json)
        .into_bytes()
}

/// Formats arguments as shell-quoted `name='value'` words, secrets revealed.
fn format_key_value_args(arguments: &Map) -> String {
    let format_pair = |(name, value): (&Value, &Value)| {
        format!("{name}={}", single_quoted(&value.reveal().to_string()))
    };
    arguments.iter().map(format_pair).collect::<Vec<_>>().join(" ")
}

/// Extracts the JSON object from a module's stdout, ignoring any text around it.
fn extract_json_object(text: &str) -> Option<Map> {
    let parse_object = |text: &str| Value::parse_json(text.trim()).ok()?.as_map().cloned();
    let from_brace = || {
        text.find('{')
            .and_then(|at| text.rfind('}').and_then(|end| parse_object(text.get(at..=end)?)))
    };
    parse_object(text)
        .or_else(|| {
            text.lines()
                .rev()
                .find_map(|line| parse_object(line).filter(|_| line.trim_start().starts_with('{')))
        })
        .or_else(from_brace)
}

/// Turns an external module's output into the task's outcome, recording its warnings and change.
/// Fails if it reports failure or prints no JSON object.
/// `influence` is how likely the plan's earlier changes are to affect that result.
fn parse_result(
    args: &Args,
    host: &mut Host,
    output: &Output,
    influence: PlanInfluence,
) -> Result<Outcome, ModuleError> {
    let text = output.stdout_text();
    let Some(result) = extract_json_object(&text) else {
        let diagnostics =
            if output.stderr.is_empty() { text.clone() } else { output.stderr_text() };
        let last = diagnostics.trim_end().lines().last().unwrap_or_default().to_string();
        return Err(Failure::new(format!(
            "the module `{}` ended without a result (exit code {}): {last}",
            args.module, output.code
        ))
        .with("module_stdout", text)
        .with("module_stderr", output.stderr_text())
        .with("rc", output.code)
        .with("msg", "MODULE FAILURE\nSee stdout/stderr for the exact error")
        .into());
    };
    if let Some(rest) = text.rsplit('}').next().map(str::trim).filter(|rest| !rest.is_empty()) {
        host.warn(format!("Module invocation had junk after the JSON data: {rest}"));
    }
    let flag = |name: &str| {
        result.get(name).is_some_and(|value| {
            <bool as protocol::arguments::FromValue>::from_value(value).unwrap_or(false)
        })
    };
    for warning in result.get("warnings").and_then(Value::as_list).unwrap_or_default() {
        host.warn(event_message(warning).unwrap_or(warning).to_string());
    }
    if flag("changed") {
        let mut change = reported_change(args, &result);
        let path = ["path", "dest"].iter().find_map(|name| args.arguments.get(*name)?.as_str());
        let path = path.map(|path| host.expand_home(path));
        host.withhold_reported_text(&mut change, path.as_deref());
        change.brought_by =
            (influence >= PlanInfluence::Possible).then(|| "an earlier change".into());
        host.record_module_change(&args.module, change);
    }
    let mut returns: Map = result
        .iter()
        .filter(|(key, _)| !key.as_str().is_some_and(|key| STATUS_KEYS.contains(&key)))
        .map(|(k, v)| (k.clone(), v.clone()))
        .collect();
    if let Some(deprecations) = result.get("deprecations").and_then(Value::as_list) {
        let plain = deprecations.iter().map(flatten_deprecation);
        returns.insert(Value::str("deprecations"), Value::list(plain));
    }
    if let Some(diff) = result.get("diff") {
        returns.insert(Value::str("_diff"), diff.clone());
    }
    let failed = match result.get("failed") {
        Some(_) => flag("failed"),
        None => result.get("rc").and_then(Value::as_int).is_some_and(|rc| rc != 0),
    };
    if failed {
        let message = result
            .get("msg")
            .map_or_else(|| format!("the module `{}` failed", args.module), ToString::to_string);
        return Err(Failure { returns, ..Failure::new(message) }.into());
    }
    Ok(Outcome { returns, skipped: flag("skipped"), warnings: Vec::new() })
}

/// Returns the text of a warning or deprecation in the structured form of ansible-core 2.19 and
/// later; `None` for the older form.
fn event_message(notice: &Value) -> Option<&Value> {
    notice.get("__ansible_type").and(notice.get("event")?.get("msg"))
}

/// Converts a structured deprecation to the form that Ansible registers.
fn flatten_deprecation(notice: &Value) -> Value {
    let Some(message) = event_message(notice) else { return notice.clone() };
    let deprecator = |key: &str| {
        notice.get("deprecator").and_then(|plugin| plugin.get(key)).cloned().unwrap_or(Value::Null)
    };
    let mut plain = Map::default();
    plain.insert("msg".into(), message.clone());
    plain.insert("collection_name".into(), deprecator("resolved_name"));
    for key in ["version", "date"] {
        plain.extend(notice.get(key).map(|value| (Value::str(key), value.clone())));
    }
    let plugin = ["resolved_name", "type"].map(|key| (Value::str(key), deprecator(key)));
    plain.insert("deprecator".into(), Value::from(Map::from_iter(plugin)));
    plain.into()
}

/// Builds the change that an external module reports, named by its argument `path`, `dest` or
/// `name`, with its diff if it has one.
fn reported_change(args: &Args, result: &Map) -> Change {
    let resource_name = ["path", "dest", "name"]
        .iter()
        .find_map(|name| args.arguments.get(*name))
        .map(|value| value.redacted().to_string());
    let mut change =
        Change::new(Action::Update, args.module.as_str(), resource_name.unwrap_or_default());
    let diff =
        result.get("diff").map(|diff| diff.as_list().and_then(<[Value]>::first).unwrap_or(diff));
    if let Some(diff) = diff
        && let (Some(before), Some(after)) = (diff.get("before"), diff.get("after"))
    {
        change = change.field("content", before.clone(), after.clone());
    }
    change
}

#[cfg(test)]
mod tests {
    use super::MODULE;
    use contract::test_support::{ModuleHarness, return_value_text};
    use protocol::outcome::ModuleError;
    use serde_json::json;

    #[test]
    fn runs_modules_of_every_kind() {
        let mut harness = ModuleHarness::new();
        let pairs = harness.add_blob(b"#!/bin/sh\n. \"$1\"\necho noise\necho \"{\\\"msg\\\": \\\"Hi, $name!\\\", \\\"changed\\\": true}\"\n");
        let args = json!({"module": "greet", "arguments": {"name": "it's me"}, "_blob": pairs, "_kind": "pairs"});
        let (outcome, changes) = harness.apply(&MODULE, args.clone());
        assert_eq!((return_value_text(&outcome, "msg"), changes.len()), ("Hi, it's me!".into(), 1));
        let planned = harness.run(false, &MODULE, args);
        assert!(planned.result.is_ok_and(|outcome| {
            outcome.returns.get("msg").is_some_and(|msg| msg.first_unknown().is_some())
        }));
        let json_args =
            harness.add_blob(b"#!/bin/sh\n# WANT_JSON\necho '{\"got\": '; cat \"$1\"; echo '}'\n");
        let (outcome, changes) = harness
            .apply(&MODULE, json!({"module": "echo", "arguments": {"a": [1]}, "_blob": json_args}));
        assert_eq!((return_value_text(&outcome, "got"), changes.len()), ("{'a': [1]}".into(), 0));
        let inserted =
            harness.add_blob(b"#!/bin/sh\necho '<<INCLUDE_ANSIBLE_MODULE_JSON_ARGS>>'\n");
        let (outcome, _) = harness.apply(
            &MODULE,
            json!({"module": "e", "arguments": {"b": "c"}, "_blob": inserted, "_kind": "inserted"}),
        );
        assert_eq!(return_value_text(&outcome, "b"), "c");
    }

    #[test]
    fn output_after_the_result_is_reported() {
        let mut harness = ModuleHarness::new();
        let noisy_module =
            harness.add_blob(b"#!/bin/sh\necho first; echo '{\"changed\": false}'; echo last\n");
        harness.apply(&MODULE, json!({"module": "t", "_blob": noisy_module}));
        assert_eq!(
            harness.host.take_warnings(),
            ["Module invocation had junk after the JSON data: last"]
        );
    }

    #[test]
    fn structured_warnings_and_deprecations_become_text() {
        let mut harness = ModuleHarness::new();
        let result = json!({
            "warnings": [
                {"event": {"msg": "nearly full", "__ansible_type": "Event"}, "__ansible_type": "WarningSummary"},
                "plain",
            ],
            "deprecations": [{
                "event": {"msg": "old", "__ansible_type": "Event"},
                "deprecator": {"resolved_name": "a.b", "type": null, "__ansible_type": "PluginInfo"},
                "version": "9.0",
                "__ansible_type": "DeprecationSummary",
            }],
        });
        let blob = harness.add_blob(format!("#!/bin/sh\necho '{result}'\n").as_bytes());
        let (outcome, _) = harness.apply(&MODULE, json!({"module": "disk", "_blob": blob}));
        assert_eq!(harness.host.take_warnings(), ["nearly full", "plain"]);
        assert_eq!(
            return_value_text(&outcome, "deprecations"),
            "[{'msg': 'old', 'collection_name': 'a.b', 'version': '9.0', \
             'deprecator': {'resolved_name': 'a.b', 'type': None}}]"
        );
    }

    #[test]
    fn reports_failures() {
        let mut harness = ModuleHarness::new();
        let fails = harness.add_blob(
            b"#!/bin/sh\necho '{\"failed\": true, \"msg\": \"no\", \"rc\": 3}'; exit 1\n",
        );
        let Err(ModuleError::Failed(failure)) =
            harness.run(true, &MODULE, json!({"module": "f", "_blob": fails})).result
        else {
            panic!("it fails")
        };
        assert_eq!(
            (failure.message.as_str(), failure.returns.get("rc").map(ToString::to_string)),
            ("no", Some("3".into()))
        );
        let failing_module = harness.add_blob(b"#!/bin/sh\necho broken >&2; exit 4\n");
        let message =
            harness.expect_failure(&MODULE, json!({"module": "f", "_blob": failing_module}));
        assert_eq!(message, "the module `f` ended without a result (exit code 4): broken");
    }

    #[test]
    fn modules_without_check_mode_are_planned_to_run() {
        // Use a fresh host each time: once a command would run, later state is uncertain.
        let run = |plans: bool| {
            let mut harness = ModuleHarness::new();
            let blob = harness.add_blob(b"#!/bin/sh\n# WANT_JSON\necho '{\"skipped\": true, \"msg\": \"does not support check mode\"}'\n");
            harness.run(
                false,
                &MODULE,
                json!({"module": "f", "_blob": blob, "_aware": true, "_plans": plans}),
            )
        };
        let planned = run(true);
        assert_eq!(
            (planned.changes[0].action, planned.changes[0].name.as_str()),
            (protocol::change::Action::Run, "f")
        );
        assert!(planned.result.is_ok_and(
            |outcome| !outcome.skipped && outcome.returns["changed"].first_unknown().is_some()
        ));
        // In an apply, a check mode task is skipped, as in Ansible.
        assert!(run(false).result.is_ok_and(|outcome| outcome.skipped));
    }

    #[test]
    fn plan_runs_modules_that_support_check_mode() {
        let mut harness = ModuleHarness::new();
        let blob =
            harness.add_blob(b"#!/bin/sh\n# WANT_JSON check_mode\necho '{\"changed\": true, \"diff\": {\"before\": \"a\", \"after\": \"b\"}}'\n");
        let args =
            json!({"module": "f", "arguments": {"name": "x"}, "_blob": blob, "_aware": true});
        let planned = harness.run(false, &MODULE, args.clone());
        let (_, changes) = harness.apply(&MODULE, args);
        assert_eq!((planned.changes.len(), &planned.changes), (1, &changes));
    }
}
