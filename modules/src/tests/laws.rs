//! The contract for all modules, checked against the examples in the registry.

use crate::registry::{MODULES, find};
use contract::module::{Effects, Module};
use contract::test_support::{ModuleHarness, ModuleRunResult};
use protocol::arguments;
use protocol::arguments::Argument;
use protocol::change::Change;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use std::collections::HashMap;

fn example(text: &str) -> Map {
    let json: serde_json::Value =
        serde_json::from_str(text).unwrap_or_else(|e| panic!("not JSON: {e}: {text}"));
    Value::from_json(&json).as_map().unwrap_or_else(|| panic!("not an object: {text}")).clone()
}

/// Every module with each of its examples.
fn examples() -> impl Iterator<Item = (&'static Module, &'static str)> {
    MODULES.iter().flat_map(|module| module.examples.iter().map(move |example| (module, *example)))
}

/// Whether an example is safe to run: the module affects only its own host, and the example only
/// the scratch directory.
fn can_run(module: &Module, example: &str) -> bool {
    module.effects == Effects::Local && example.contains("\"/scratch")
}

#[test]
fn names_are_found_and_mean_one_module() {
    let mut seen: HashMap<String, &str> = HashMap::new();
    for module in MODULES {
        for name in std::iter::once(&module.name).chain(module.aliases) {
            // Different collections may have modules with the same name.
            let full = format!("{}.{name}", module.collection);
            assert_eq!(seen.insert(full.clone(), module.name), None, "`{full}` names two modules");
            assert_eq!(
                find(&full).map(|m| (m.name, m.collection)),
                Some((module.name, module.collection)),
                "{full}"
            );
        }
    }
}

#[test]
fn everything_is_documented() {
    for module in MODULES {
        let Module { name, doc, .. } = module;
        assert!(doc.contains('.') && doc.len() > 20, "`{name}` says nothing of itself: {doc:?}");
        assert!(!module.examples.is_empty(), "`{name}` has no example");
        let mut arguments: Vec<&Argument> = (module.arguments)().iter().collect();
        while let Some(argument) = arguments.pop() {
            assert!(
                argument.doc.len() > 3,
                "`{name}`: the argument `{}` is not documented",
                argument.name
            );
            arguments.extend(argument.kind.options());
        }
    }
}

#[test]
fn examples_are_accepted_and_unknown_arguments_refused() {
    for (module, text) in examples() {
        let mut given = example(text);
        (module.check)(&given)
            .unwrap_or_else(|e| panic!("`{}` refuses its example {text}: {e}", module.name));
        given.insert(Value::str("no_such_argument"), Value::Int(1));
        let refused = (module.check)(&given).expect_err("an unknown argument is refused");
        assert_eq!(
            refused.argument.as_deref(),
            Some("no_such_argument"),
            "{}: {refused}",
            module.name
        );
    }
}

#[test]
fn null_satisfies_one_of_the_required_arguments() {
    let mut harness = ModuleHarness::new();
    harness.install_program("apk", "#!/bin/sh\n");
    harness.install_program("pacman", "#!/bin/sh\n");
    for (name, needs) in [
        ("apk", "name, update_cache, upgrade"),
        ("pacman", "name, update_cache, upgrade"),
        ("pip", "name, requirements, virtualenv"),
        ("timezone", "hwclock, name"),
    ] {
        let module = find(name).unwrap();
        let refused = (module.check)(&Map::default()).expect_err("none is named");
        assert_eq!(
            refused.ansible_message,
            Some(format!("one of the following is required: {needs}"))
        );
        let ModuleRunResult { result, changes, .. } =
            harness.run(true, module, serde_json::json!({"name": null}));
        assert!(
            result.is_ok() && changes.is_empty(),
            "`{name}` has nothing to do: {result:?} {changes:?}"
        );
    }
}

#[test]
fn unknown_options_inside_of_arguments_are_refused() {
    let mut seen = 0;
    for module in MODULES {
        for argument in
            (module.arguments)().iter().filter(|argument| !argument.kind.options().is_empty())
        {
            let given =
                Value::map([(argument.name, Value::map([("no_such_option", Value::Int(1))]))]);
            let refused = arguments::reject_unknown(
                module.name,
                given.as_map().unwrap(),
                (module.arguments)(),
            )
            .expect_err("it is not declared");
            assert!(
                refused.message.ends_with("has no option `no_such_option`"),
                "`{}`: {refused}",
                module.name
            );
            seen += 1;
        }
    }
    assert!(seen > 40, "only {seen} arguments have options");
}

#[test]
fn aliases_of_arguments_mean_one_argument() {
    for module in MODULES {
        let declared = (module.arguments)();
        let mut names: Vec<&str> = declared
            .iter()
            .flat_map(|a| std::iter::once(a.name).chain(a.aliases.iter().copied()))
            .collect();
        names.sort_unstable();
        let double = names.windows(2).find(|pair| pair[0] == pair[1]);
        assert_eq!(double, None, "`{}` declares an argument twice", module.name);
        for argument in declared.iter().filter(|a| a.required) {
            let without: Map = Map::default();
            assert!(arguments::find(&without, argument).is_none());
            assert!(
                (module.check)(&without).is_err(),
                "`{}` needs `{}` but accepts nothing",
                module.name,
                argument.name
            );
        }
    }
}

/// Returns a run's changes or its failure message.
fn changes_or_error(ran: ModuleRunResult) -> Result<Vec<Change>, String> {
    match ran.result {
        Ok(_) => Ok(ran.changes),
        Err(ModuleError::Failed(failure)) => Err(failure.message),
        Err(ModuleError::Unknown(why)) => Err(format!("unknown: {why}")),
    }
}

/// Modules whose examples fail in an empty directory, because they need input files. The playbooks
/// in `tests/hosts/contract` provide those.
const NEED_INPUT_FILES: [&str; 11] = [
    "assemble",
    "deploy_helper",
    "openssl_csr",
    "openssl_csr_pipe",
    "openssl_pkcs12",
    "openssl_privatekey_convert",
    "openssl_publickey",
    "openssl_signature",
    "x509_certificate",
    "x509_certificate_convert",
    "x509_certificate_pipe",
];

#[test]
#[ignore = "needs openssl and ssh-keygen"]
fn apply_matches_the_plan_and_is_idempotent() {
    let mut changing_examples = 0;
    for (module, text) in examples().filter(|(module, text)| can_run(module, text)) {
        let given: serde_json::Value = serde_json::from_str(text).expect("checked above");
        let mut harness = ModuleHarness::new();
        let untouched = harness.tree();
        let planned = changes_or_error(harness.run(false, module, given.clone()));
        let planned_again = changes_or_error(harness.run(false, module, given.clone()));
        assert_eq!(harness.tree(), untouched, "`{}`: a plan changes nothing: {text}", module.name);
        let applied = changes_or_error(harness.run(true, module, given.clone()));
        assert_eq!(planned, applied, "`{}`: the plan is what happens: {text}", module.name);
        let Ok(changes) = &applied else {
            assert!(
                NEED_INPUT_FILES.contains(&module.name),
                "`{}`: the example fails: {text}: {applied:?}",
                module.name
            );
            continue;
        };
        assert_eq!(
            planned_again,
            Ok(Vec::new()),
            "`{}`: a plan sees what it planned: {text}",
            module.name
        );
        let again = changes_or_error(harness.run(true, module, given.clone()));
        assert_eq!(
            again,
            Ok(Vec::new()),
            "`{}`: a second apply changes nothing: {text}",
            module.name
        );
        let plan = changes_or_error(harness.run(false, module, given));
        assert_eq!(plan, Ok(Vec::new()), "`{}`: a plan after apply is empty: {text}", module.name);
        changing_examples += usize::from(!changes.is_empty());
    }
    assert!(
        changing_examples > 5,
        "only {changing_examples} examples changed something: are they still run?"
    );
}

#[test]
fn plans_of_local_modules_complete() {
    for (module, text) in examples().filter(|(module, _)| module.effects == Effects::Local) {
        let mut harness = ModuleHarness::new();
        let untouched = harness.tree();
        let given: serde_json::Value = serde_json::from_str(text).expect("checked above");
        // Failure is allowed, because this machine may lack what the example needs.
        let _ = harness.run(false, module, given);
        assert_eq!(harness.tree(), untouched, "`{}`: a plan changes nothing: {text}", module.name);
    }
}

#[test]
fn a_plan_does_not_fail_for_what_it_cannot_know() {
    for (module, text) in examples().filter(|(module, text)| can_run(module, text)) {
        let given: serde_json::Value = serde_json::from_str(text).expect("checked above");
        let mut harness = ModuleHarness::new();
        let by_itself = changes_or_error(harness.run(false, module, given.clone()));
        let mut harness = ModuleHarness::new();
        harness.host.overlay().add_step("something", host::overlay::footprint::Footprint::Anything);
        let afterwards = harness.run(false, module, given).result;
        let fails = matches!(&afterwards, Err(ModuleError::Failed(_)));
        assert!(
            by_itself.is_err() || !fails,
            "`{}` fails after something ran that may make what it misses: {afterwards:?}: {text}",
            module.name
        );
    }
}
