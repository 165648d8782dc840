//! Templates from the generator in `tests/comparisons/expressions`, with the answers that ansible-core gave.

use super::{MapScope, template_node};
use crate::core_version::{self, CoreVersion};
use crate::template::{Binding, Scope, Templates};
use protocol::byte_text;
use protocol::value::Value;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

const VARIABLES: &str = include_str!("../../../../../tests/comparisons/expressions/variables.json");
const RECORDED: &str = include_str!("../../../../../tests/comparisons/expressions/recorded.jsonl");

/// Writes a value with its type, as `canonical` in `reference.py` does.
fn canonical(value: &Value) -> String {
    match value.reveal() {
        Value::Str(text) => {
            format!("'{}'", byte_text::to_raw_bytes(text).escape_ascii())
        }
        Value::List(items) => {
            format!("[{}]", items.iter().map(canonical).collect::<Vec<_>>().join(", "))
        }
        Value::Map(entries) => {
            let entries: Vec<_> = entries
                .iter()
                .map(|(key, item)| format!("{}: {}", canonical(key), canonical(item)))
                .collect();
            format!("{{{}}}", entries.join(", "))
        }
        scalar => scalar.to_string(),
    }
}

/// Returns a function that renders a template to its canonical value, or to `!` and the error
/// message.
fn canonical_renderer() -> impl Fn(&str) -> String {
    let variables = Value::parse_json(VARIABLES).unwrap();
    let bindings = variables
        .as_map()
        .unwrap()
        .iter()
        .map(|(name, value)| (name.to_string(), Binding::Value(value.clone())));
    let scope: Arc<dyn Scope> = Arc::new(MapScope(bindings.collect()));
    let templates = Templates::new();
    move |template| {
        templates
            .render_value(&template_node(template), &scope)
            .map_or_else(|error| format!("!{}", error.summary), |value| canonical(&value))
    }
}

/// Renders the new templates that `compare.py` has put in a directory.
fn render_new_templates(directory: &Path) {
    let templates: Vec<String> =
        serde_json::from_slice(&std::fs::read(directory.join("templates.json")).unwrap()).unwrap();
    if let Ok(version) = std::env::var("ENGINE_ANSIBLE_CORE_VERSION") {
        let is_native = std::env::var_os("ANSIBLE_JINJA2_NATIVE").is_some();
        core_version::configure(Some(CoreVersion::parse(&version).unwrap()), is_native);
    }
    let render = canonical_renderer();
    let answers: Vec<String> = templates
        .iter()
        .map(|template| {
            catch_unwind(AssertUnwindSafe(|| render(template))).unwrap_or_else(|_| "panic".into())
        })
        .collect();
    std::fs::write(directory.join("answers.json"), serde_json::to_vec(&answers).unwrap()).unwrap();
}

#[test]
fn generated_templates_give_the_recorded_answers() {
    if let Some(directory) = std::env::var_os("ENGINE_TEST_EXPRESSIONS") {
        return render_new_templates(Path::new(&directory));
    }
    let render = canonical_renderer();
    let mut differences = Vec::new();
    for line in RECORDED.lines() {
        let (template, expected): (String, Option<String>) = serde_json::from_str(line).unwrap();
        let answer = render(&template);
        if expected.as_ref().map_or(!answer.starts_with('!'), |expected| *expected != answer) {
            differences.push(format!(
                "{template}\n  ansible: {}\n  engine:  {answer}",
                expected.as_deref().unwrap_or("an error")
            ));
        }
    }
    assert!(!RECORDED.is_empty() && differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn values_behave_as_in_python() {
    let render = canonical_renderer();
    for (template, expected) in [
        (
            "{{ [sizes.pop('token', none), host.find('.', 5), 'my_service'.title(), '{:.0%}'.format(ratio)] }}",
            "[None, 7, 'My_Service', '75%']",
        ),
        ("{% macro large(n) %}{{ n > 4096 }}{% endmacro %}{{ 16 if large(512) else 2 }}", "2"),
        ("{{ users | map(attribute='group') | select('defined') | join(',') }}", "'admins,Admins'"),
        (
            "{% set s = [] %}{% for p in ports if p not in s %}{{ s.append(p) }}{{ p }}{{ '.' if loop.last else ',' }}{% endfor %}",
            "'443,80,8080.'",
        ),
        ("{{ [][::-1] }}", "[]"),
        ("{{ settings.get(settings) }}", "None"),
        ("{{ ['a' if true, 'b' if false] | select }}", "['a']"),
        ("{{ [{'a': 1 if false}, {'a': 2}] | selectattr('a') | length }}", "1"),
        ("{{ ['a', 'b' if false] | select('string') }}", "['a']"),
        ("{{ ['a', 'b' if false] | select('defined') }}", "['a']"),
        ("{{ ('a' if false) is none }}", "False"),
        ("{{ dict.fromkeys('ab', 0) }}", "{'a': 0, 'b': 0}"),
        // Deliberate differences from ansible-core 2.21.
        ("{{ dict.get(dict([['a', 1]], b=2), 'b') }}", "2"),
        ("{{ ports.count(80) }}", "2"),
        ("{% filter indent(2) %}{% endfilter %}x", "'x'"),
    ] {
        assert_eq!(render(template), expected, "{template}");
    }
    for template in [
        "{{ 'x' in users | map(attribute='group') }}",
        "{{ '10' > 5 }}",
        "{{ '%9999999999d' % 1 }}",
        "{{ '{:.99999f}'.format(1.0) }}",
    ] {
        assert!(render(template).starts_with('!'), "{template}");
    }
}

#[test]
fn bool_warns_once_of_a_word_that_it_treats_as_false() {
    let templates = Templates::new();
    let value = templates
        .render_value(
            &template_node("{{ ['y', 'y', 'no', 'hunter2'] | map('bool') }}"),
            &super::data_scope([]),
        )
        .unwrap();
    assert_eq!(canonical(&value), "[False, False, False, False]");
    let warnings = templates.take_warnings();
    assert!(
        warnings.len() == 2
            && warnings[0].summary.contains("`y`")
            && !warnings[1].summary.contains("hunter2"),
        "{warnings:?}"
    );
    assert!(templates.take_warnings().is_empty());
}
