//! Tests variables, types and conditions in templates, and has the helpers of the submodules.

mod ansible_output;
mod cache;
mod collection_names;
mod contexts;
mod errors;
mod exact_values;
mod generated;
mod masking;
mod networks;
mod outside_world;
mod recorded;
mod secrets;
mod taint;
mod unknowns;

use super::scope::{Binding, Scope, Scopes, omit};
use super::{Condition, Templates};
use crate::diagnostic::Diagnostic;
use crate::source::{Source, SourceLocation};
use crate::yaml::{Data, Node, parse};
use indexmap::IndexMap;
use protocol::value::Value;
use std::path::PathBuf;
use std::sync::Arc;

#[derive(Clone, Default)]
struct MapScope(IndexMap<String, Binding>);

impl Scope for MapScope {
    fn lookup(&self, name: &str) -> Option<Binding> {
        match name {
            "vars" => Some(Binding::Scope(Arc::new(self.clone()))),
            _ => self.0.get(name).cloned(),
        }
    }
    fn names(&self) -> Vec<String> {
        self.0.keys().cloned().collect()
    }
    fn search_path(&self, _: &str) -> Vec<PathBuf> {
        match self.0.get("folder") {
            Some(Binding::Value(v)) => vec![PathBuf::from(v.to_string())],
            _ => Vec::new(),
        }
    }
}

struct FakeHostvars(Vec<&'static str>);

impl Scopes for FakeHostvars {
    fn scope(&self, name: &str) -> Option<Arc<dyn Scope>> {
        self.0.contains(&name).then(|| {
            let variables = [
                ("address", Value::from(format!("10.0.0.{}", name.len()))),
                ("fact", Value::unknown(format!("{name}.fact"))),
            ];
            Arc::new(MapScope(variables.map(|(k, v)| (k.to_owned(), Binding::Value(v))).into()))
                as Arc<dyn Scope>
        })
    }
    fn names(&self) -> Vec<String> {
        self.0.iter().map(ToString::to_string).collect()
    }
}

/// Parses the first document of a YAML string.
fn yaml(text: &str) -> Node {
    parse(&Source::new("site.yaml", text)).expect("is YAML").nodes.remove(0)
}

/// Wraps a template in a node, as if it were written in a playbook.
fn template_node(text: &str) -> Node {
    let location =
        SourceLocation { source: Source::new("site.yaml", text), line: 1, column: 1, length: 0 };
    Node::new(location, Data::Str(text.into()))
}

/// Returns a scope from YAML, whose templates are rendered on use.
fn scope(text: &str) -> Arc<dyn Scope> {
    let node = yaml(text);
    let pairs = node.as_map().expect("is a dictionary").iter();
    let mut names: IndexMap<String, Binding> =
        pairs.map(|(k, v)| (k.as_str().unwrap().to_owned(), Binding::Source(v.clone()))).collect();
    names.insert("hostvars".into(), Binding::Scopes(Arc::new(FakeHostvars(vec!["a", "bb"]))));
    Arc::new(MapScope(names))
}

/// Returns a scope of plain values, which are never rendered.
fn data_scope(pairs: impl IntoIterator<Item = (&'static str, Value)>) -> Arc<dyn Scope> {
    Arc::new(MapScope(pairs.into_iter().map(|(k, v)| (k.to_owned(), Binding::Value(v))).collect()))
}

/// Renders a template string in a scope.
fn render_template(text: &str, scope: &Arc<dyn Scope>) -> Result<Value, Box<Diagnostic>> {
    Templates::new().render_value(&template_node(text), scope)
}

/// Asserts that a template renders to the text `wanted`.
#[track_caller]
fn assert_renders_to(text: &str, scope: &Arc<dyn Scope>, wanted: &str) {
    match render_template(text, scope) {
        Ok(v) => assert_eq!(v.to_string(), wanted, "{text}"),
        Err(e) => panic!("{text}: {} {:?}", e.summary, e.notes),
    }
}

fn format_error(e: &Diagnostic) -> String {
    let mut lines = vec![format!("{:?}: {}", e.kind, e.summary)];
    lines.extend(e.place.as_ref().map(|p| format!("at {p}")));
    lines.extend(e.notes.iter().map(|n| format!("note: {n}")));
    lines.extend(e.hints.iter().map(|h| format!("hint: {h}")));
    lines.join("\n")
}

#[test]
fn templates_print_as_under_ansible() {
    let cases: Vec<(String, String, String, String)> =
        serde_json::from_str(include_str!("golden_tests/cases.json")).unwrap();
    let context: serde_json::Value = serde_json::from_str(
        r#"{"nums":[1,2,3],"name":"bob","none_v":null,"yes_v":true,"d":{"a":1},
        "people":[{"n":"ann","g":"x","q":1},{"n":"bob","g":"y","q":2},{"n":"cy","g":"x","q":3}],
        "tree":[{"v":1,"c":[{"v":2,"c":[]}]},{"v":3,"c":[]}]}"#,
    )
    .unwrap();
    let mut differences = Vec::new();
    for (name, template, kind, wanted) in &cases {
        let names = Value::from_json(&context);
        let bindings =
            names.as_map().unwrap().iter().map(|(k, v)| (k.to_string(), Binding::Value(v.clone())));
        let scope: Arc<dyn Scope> = Arc::new(MapScope(bindings.collect()));
        let got =
            Templates::new().render_text(template, &SourceLocation::synthetic("case"), &scope);
        match (&got, kind.as_str()) {
            (Ok(v), "ok") if v.to_string() == *wanted => {}
            (Err(_), "err") => {}
            (Ok(v), _) => differences.push(format!(
                "{name}: {template}\n  wanted {wanted:?}\n  got    {:?}",
                v.to_string()
            )),
            (Err(e), _) => differences.push(format!(
                "{name}: {template}\n  wanted {wanted:?}\n  failed {}",
                format_error(e)
            )),
        }
    }
    assert!(
        differences.is_empty(),
        "{} of {} differ:\n{}",
        differences.len(),
        cases.len(),
        differences.join("\n")
    );
}

/// Returns a scope with known values and values that are unknown until apply.
fn scope_with_unknowns() -> Arc<dyn Scope> {
    data_scope([
        ("u", Value::unknown("u")),
        ("k", Value::str("known")),
        ("r", Value::map([("rc", Value::Int(0)), ("stdout", Value::unknown("r.stdout"))])),
        ("xs", Value::list([Value::Int(1), Value::unknown("xs[1]")])),
    ])
}

#[test]
fn variables_render_on_use_and_keep_their_type() {
    let scope = scope(
        "{a: '{{ b + 1 }}', b: 2, list: ['{{ a }}', '{{ missing }}'], deep: {x: '{{ a }}', y: '{{ missing }}'}, t: '{{ name }}'}",
    );
    assert_renders_to("{{ a }}", &scope, "3");
    assert_eq!(render_template("{{ a }}", &scope).unwrap(), Value::Int(3));
    assert_renders_to(
        "{{ list[0] }} {{ deep.x }} {{ deep.y | default('none') }} {{ deep.y is defined }}",
        &scope,
        "3 3 none False",
    );
    assert_renders_to(
        "{{ vars['a'] }} {{ lookup('vars', 'b') }} {{ 'a' in vars }}",
        &scope,
        "3 2 True",
    );
    assert_renders_to(
        "{{ deep.z.w | default('x') }} {{ nope.a.b is defined }} {{ t | default('no name') }}",
        &scope,
        "x False no name",
    );
    assert_renders_to(
        "{{ list.7.a[nope.b] is defined }} {{ deep[nope.b] | default('x') }}",
        &scope,
        "False x",
    );
}

#[test]
fn undefined_items_are_neither_selected_nor_rejected() {
    let scope = scope("{rows: [{n: a}, {n: b, lit: true}], late: [{n: a, lit: '{{ missing }}'}]}");
    for text in [
        "rows|selectattr('lit')",
        "rows|rejectattr('lit')",
        "late|selectattr('lit')",
        "[missing, 1]|select",
        "rows|selectattr('lit', 'true')",
    ] {
        assert!(render_template(&format!("{{{{ {text} | list }}}}"), &scope).is_err(), "{text}");
    }
    assert_renders_to(
        "{{ rows|selectattr('lit', 'defined')|map(attribute='n')|list }}",
        &scope,
        "['b']",
    );
    assert_renders_to(
        "{{ late|rejectattr('lit', 'defined')|map(attribute='n')|list }}",
        &scope,
        "['a']",
    );
}

#[test]
fn a_key_exists_even_if_its_value_is_undefined() {
    let scope = scope("{d: {k: '{{ missing }}'}, x: '{{ missing }}'}");
    for test in ["KEY in MAP", "not (KEY not in MAP)", "KEY is in MAP", "MAP is contains KEY"] {
        for (key, map, expected) in [
            ("'k'", "d", "True"),
            ("'x'", "d", "False"),
            ("'x'", "vars", "True"),
            ("'missing'", "vars", "False"),
        ] {
            let test = test.replace("KEY", key).replace("MAP", map);
            assert_renders_to(&format!("{{{{ {test} }}}}"), &scope, expected);
        }
    }
}

#[test]
fn variables_with_underscores_do_not_hide_operators() {
    let variables = scope("{_items: [1, 2], _add: 3, _chain: {a: {b: 4}}, _item: 1}");
    assert_renders_to("{% for i in _items %}{{ i + _add }},{% endfor %}", &variables, "4,5,");
    assert_renders_to("{% set _less = 5 %}{{ _chain.a.b < _less }}", &variables, "True");
    assert_renders_to(
        "{{ _open is defined }} {{ _rendered | default('no') }}",
        &variables,
        "False no",
    );
    assert_renders_to(
        "{% set seen = [] %}{% for i in _items if i != _item and i not in seen %}\
         {% set _ = seen.append(i) %}{{ i }},{% endfor %}",
        &variables,
        "2,",
    );
}

#[test]
fn other_hosts_variables_are_found() {
    let scope = scope("{h: bb}");
    assert_renders_to(
        "{{ hostvars['a'].address }} {{ hostvars[h]['address'] }} {{ hostvars.keys() | list }}",
        &scope,
        "10.0.0.1 10.0.0.2 ['a', 'bb']",
    );
    assert_renders_to(
        "{{ 'a' in hostvars }} {{ hostvars['c'].x | default('-') }} {{ hostvars.a.nope is defined }}",
        &scope,
        "True - False",
    );
    assert_renders_to(
        "{% for h in hostvars %}{{ hostvars[h].address }} {% endfor %}",
        &scope,
        "10.0.0.1 10.0.0.2 ",
    );
    assert_renders_to(
        "{{ ['a', 'bb'] | map('extract', hostvars, 'address') | join(',') }}",
        &scope,
        "10.0.0.1,10.0.0.2",
    );
    assert!(matches!(
        render_template("{{ hostvars['a'].fact }}", &scope).unwrap(),
        Value::Unknown(_)
    ));
}

#[test]
fn data_is_never_rendered() {
    let scope = data_scope([("x", Value::str("{{ 1 + 1 }}"))]);
    assert_renders_to("{{ x }}", &scope, "{{ 1 + 1 }}");
    assert_renders_to("a {{ x | upper }}", &scope, "a {{ 1 + 1 }}");
    let unsafe_node = yaml("{a: !unsafe '{{ no }}'}");
    assert_eq!(
        Templates::new().render_value(&unsafe_node, &scope).unwrap().to_string(),
        "{'a': '{{ no }}'}"
    );
}

#[test]
fn omitted_entries_are_left_out() {
    let scope = scope("{a: 1, o: '{{ omit }}'}");
    let node = yaml("{x: '{{ nope | default(omit) }}', y: '{{ a }}', z: ['{{ o }}', 2]}");
    assert_eq!(
        Templates::new().render_value(&node, &scope).unwrap().to_string(),
        "{'y': 1, 'z': [2]}"
    );
    assert_eq!(render_template("{{ omit }}", &scope).unwrap(), Value::str(omit::OMIT));
}

#[test]
fn blocks_that_print_one_value_keep_its_type() {
    let scope = scope("{a: [1, 2]}");
    assert_eq!(
        render_template("{% if true %}{{ a }}{% else %}x{% endif %}", &scope).unwrap(),
        Value::list([Value::Int(1), Value::Int(2)])
    );
    assert_eq!(render_template("{{ a }} ", &scope).unwrap(), Value::str("[1, 2] "));
    assert_eq!(render_template("{{ '5' }}", &scope).unwrap(), Value::str("5"));
    // As in ansible-core 2.19, `None` is ignored when counting output values, but an empty string
    // is not.
    let collected = "{% set xs = [] %}{% for x in a %}{{ xs.append(x) }}{% endfor %}{{ xs }}";
    assert_eq!(
        render_template(collected, &scope).unwrap(),
        Value::list([Value::Int(1), Value::Int(2)])
    );
    assert_eq!(render_template("{{ true }}{{ none }}", &scope).unwrap(), Value::Bool(true));
    assert_eq!(render_template("{{ none }}{{ none }}", &scope).unwrap(), Value::Null);
    assert_eq!(render_template("{{ '' }}{{ a }}", &scope).unwrap(), Value::str("[1, 2]"));
    assert_eq!(render_template("{{ a }}{{ a }}", &scope).unwrap(), Value::str("[1, 2][1, 2]"));
}

#[test]
fn conditions() {
    let scope = scope("{t: true, s: 'yes', n: 1, l: []}");
    let templates = Templates::new();
    for (text, wanted) in [
        ("t", Condition::True),
        ("not t", Condition::False),
        ("s == 'yes' and n > 0", Condition::True),
        ("'{{ s }}' == 'yes'", Condition::True),
        ("{{ t }}", Condition::True),
        ("s | bool", Condition::True),
        ("l | length > 0", Condition::False),
        ("x is defined", Condition::False),
        ("s is search('e')", Condition::True),
        ("'1.10' is version('1.9', '>')", Condition::True),
        ("n in [1, 2]", Condition::True),
    ] {
        assert_eq!(
            templates
                .evaluate_condition(&template_node(text), &scope)
                .map_err(|e| format_error(&e)),
            Ok(wanted),
            "{text}"
        );
    }
    assert_eq!(
        templates.evaluate_condition(&template_node("u == 1"), &scope_with_unknowns()).unwrap(),
        Condition::Unknown("u".into())
    );
    assert_eq!(
        templates
            .evaluate_condition(&template_node("k == 'x' and u == 1"), &scope_with_unknowns())
            .unwrap(),
        Condition::False
    );
    let refused = templates.evaluate_condition(&template_node("s"), &scope).unwrap_err();
    assert_eq!(refused.summary, "a condition must be true or false, this one is of type string");
}
