//! Template tests: output recorded from Ansible, unknown values, secrets, lazy evaluation and
//! errors.

mod ansible_output;
mod cache;
mod collection_names;
mod contexts;
mod exact_values;
mod generated;
mod masking;
mod networks;
mod outside_world;
mod recorded;
mod secrets;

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
fn unknown_values_propagate() {
    let unknown = [
        "{{ u|upper }}",
        "a{{ r }}",
        "{{ r|dictsort }}",
        "{{ r|tojson }}",
        "{{ xs == [1,2] }}",
        "{{ 5 in xs }}",
        "{{ xs|select('eq',1)|list }}",
        "{{ r == {'rc':0,'stdout':'x'} }}",
        "{% for x in xs %}{{ loop.index }}{% endfor %}",
        "{{ xs|map('string')|join }}",
        "{{ k ~ xs }}",
        "{{ u.b }}",
        "{{ u | default('x') }}",
        "{{ u.b is defined }}",
        "{{ 'a' if u else 'b' }}",
        "{% if u is defined and u %}x{% endif %}",
        "{{ [u, 1] }}",
        "{{ r.items()|list|length }}",
        "{{ lookup('env', u) }}",
        "{% set x = u %}{{ k }}{{ x }}",
        "{{ 'x' ~ u }}",
    ];
    for text in unknown {
        assert!(
            matches!(render_template(text, &scope_with_unknowns()).unwrap(), Value::Unknown(_)),
            "{text}: {:?}",
            render_template(text, &scope_with_unknowns())
        );
    }
}

#[test]
fn independent_values_stay_known() {
    let known = [
        ("{{ k }}", "known"),
        ("{{ r.rc }}", "0"),
        ("{{ xs|length }}", "2"),
        ("{{ xs[0] }}", "1"),
        ("{{ 'rc' in r }}", "True"),
        ("{{ true or u }}", "True"),
        ("{{ false and u }}", "False"),
        ("{{ 'a' if k == 'known' else u }}", "a"),
        ("{{ u is defined }}", "True"),
        ("{{ u is not defined }}", "False"),
        ("{{ r.stdout is defined and k == 'known' }}", "True"),
        ("{% set z = namespace(v=r) %}{{ z.v.rc }}", "0"),
        ("{% for x in r %}{{ x }} {% endfor %}", "rc stdout "),
        ("{{ r.keys() | list }}", "['rc', 'stdout']"),
    ];
    for (text, wanted) in known {
        assert_renders_to(text, &scope_with_unknowns(), wanted);
    }
}

#[test]
fn unknown_values_affect_only_their_own_part() {
    let node = yaml("{a: '{{ u }}', b: ['{{ k }}', 'x{{ u }}'], c: '{{ r }}'}");
    let got = Templates::new().render_value(&node, &scope_with_unknowns()).unwrap();
    assert_eq!(
        got.to_string(),
        "{'a': (known after apply), 'b': ['known', (known after apply)], 'c': {'rc': 0, 'stdout': (known after apply)}}"
    );
}

#[test]
fn variables_derived_from_unknowns_stay_unknown() {
    let mut names: IndexMap<String, Binding> =
        [("u".to_owned(), Binding::Value(Value::unknown("u")))].into();
    names.insert("v".into(), Binding::Source(template_node("x{{ u }}")));
    let scope: Arc<dyn Scope> = Arc::new(MapScope(names));
    let got = Templates::new()
        .render_value(&yaml("['{{ v }}', '{{ v }}', '{{ v is defined }}']"), &scope)
        .unwrap();
    assert_eq!(got.to_string(), "[(known after apply), (known after apply), True]");
}

#[test]
fn secrets_taint_what_they_touch() {
    let scope = data_scope([
        ("s", Value::str("pw").into_secret()),
        ("d", Value::map([("p", Value::str("pw").into_secret()), ("q", Value::Int(1))])),
    ]);
    for (text, secret) in [
        ("{{ s }}", true),
        ("a {{ s }} b", true),
        ("{{ d.q }}", false),
        ("{{ d.p | upper }}", true),
        ("{{ d | to_json }}", true),
    ] {
        assert_eq!(
            matches!(render_template(text, &scope).unwrap(), Value::Secret(_)),
            secret,
            "{text}"
        );
    }
    assert_eq!(render_template("a {{ s }}", &scope).unwrap().reveal(), &Value::str("a pw"));
    assert_eq!(
        render_template("{{ d | to_json }}", &scope).unwrap().reveal().to_string(),
        r#"{"p": "pw", "q": 1}"#
    );
    assert!(render_template("{{ d }}", &scope).unwrap().has_secret());
}

#[test]
fn decrypted_values_are_recorded() {
    let ciphertext = "$ANSIBLE_VAULT;1.1;AES256\n61";
    let scope = data_scope([
        ("s", Value::str("pw").into_secret_with_ciphertext(ciphertext.into())),
        ("p", Value::str("pw").into_secret()),
    ]);
    assert_renders_to("{{ s is vault_encrypted }}", &scope, "True");
    assert_eq!(
        render_template("{{ p is vault_encrypted }}", &scope).unwrap().reveal(),
        &Value::Bool(false)
    );
    assert_eq!(render_template("a {{ s }}", &scope).unwrap(), Value::str("a pw").into_secret());
    assert!(matches!(render_template("{{ s }}", &scope).unwrap(), Value::Secret(_)));
}

#[test]
fn encrypted_variables_open_with_the_password_of_a_filter_alone() {
    let secret = crate::vault::VaultPassword { id: "default".into(), password: b"p".to_vec() };
    let ciphertext = crate::vault::encrypt(b"plain", &secret).unwrap();
    let text = ciphertext.lines().map(|l| format!("  {l}\n")).collect::<String>();
    let scope =
        scope(&format!("v: !vault |\n{text}d:\n  v: !vault |\n{}", text.replace("  ", "    ")));
    for text in ["{{ v|unvault('p') }}", "{{ d.v|unvault('p') }}"] {
        assert_eq!(
            render_template(text, &scope).unwrap(),
            Value::str("plain").into_secret(),
            "{text}"
        );
    }
    assert_renders_to(
        "{{ v is vault_encrypted }} {{ d['v'] is vault_encrypted }} {{ 'v' is vault_encrypted }}",
        &scope,
        "True True False",
    );
    for text in [
        "{{ v }}",
        "{{ v|unvault('q') }}",
        "{{ [v|unvault('p'), v] }}",
        "{{ v == 'plain' }}",
        "{{ v|string }}",
    ] {
        assert!(render_template(text, &scope).is_err(), "{text}");
    }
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

#[test]
fn messages() {
    let scope = scope(
        "{package_name: x, ansible_facts: {hostname: h}, loop_a: '{{ loop_b }}', loop_b: '{{ loop_a }}', indirect: '{{ gone }}'}",
    );
    let describe_result = |text: &str| match render_template(text, &scope) {
        Ok(v) => format!("{text} => {v}"),
        Err(e) => format!("{text} => {}", format_error(&e)),
    };
    let texts = [
        "{{ pakage_name }}",
        "{{ ansible_facts.hostnam }}",
        "{{ ansible_facts['hostnam'] }}",
        "{{ loop_a }}",
        "{{ indirect }}",
        "{{ package_name | uper }}",
        "{{ package_name is strin }}",
        "{{ 1 + }}",
        "{% if x %}",
        "{{ 'a' | from_json }}",
        "{{ package_name.x.y }}",
        "{{ lookup('nope') }}",
        "{{ hostvars['zz'].x }}",
        "{{ nope | mandatory }}",
        "{{ undef('set it in the inventory') }}",
        "{{ nope.x | upper }}",
        "{{ [1] | map('nope') | list }}",
    ];
    insta::assert_snapshot!(texts.map(describe_result).join("\n\n"));
}

#[test]
fn a_missing_variable_of_another_host_names_the_host() {
    let scope = scope("{addres: x, fact_: 1}");
    let e = render_template("{{ hostvars['bb'].addres }}", &scope).unwrap_err();
    assert_eq!(
        format_error(&e),
        "Undefined: `hostvars['bb']` has no variable `addres`\nat site.yaml:1:19\nhint: did you mean `address`?"
    );
    let e = render_template("{{ hostvars['bb'].part }}", &scope).unwrap_err();
    assert!(format_error(&e).contains("`--limit`"), "{}", format_error(&e));
    let e = render_template("{{ hostvars[who].x }}", &scope).unwrap_err();
    assert_eq!(format_error(&e), "Undefined: `who` is undefined\nat site.yaml:1:13");
}

#[test]
fn error_locations_are_exact() {
    let text = "a: \"x {{ ok }} {{ gone }}\"\nb: >-\n  {{ ok }}\n  and {{ ok }}{{ gone }}\nc: |\n  {% for x in ok %}\n  {{ x.gone }} {{ x | uper }}\n  {% endfor %}\nd: ok == 1 and gone\n";
    let scope = scope("{ok: [{a: 1}]}");
    let node = yaml(text);
    for (key, wanted) in [("a", "site.yaml:1:19"), ("b", "site.yaml:4:18"), ("c", "site.yaml:7:8")]
    {
        let value =
            node.as_map().unwrap().iter().find(|(k, _)| k.as_str() == Some(key)).unwrap().1.clone();
        let e = Templates::new().render_value(&value, &scope).unwrap_err();
        assert_eq!(e.place.as_ref().unwrap().to_string(), wanted, "{}", format_error(&e));
    }
    let condition =
        node.as_map().unwrap().iter().find(|(k, _)| k.as_str() == Some("d")).unwrap().1.clone();
    let e = Templates::new().evaluate_condition(&condition, &self::scope("{ok: 1}")).unwrap_err();
    assert_eq!(format_error(&e), "Undefined: `gone` is undefined\nat site.yaml:9:16");
}

#[test]
fn user_plugins_preserve_secret_and_unknown_values() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    std::fs::create_dir(dir.path().join("filter_plugins")).expect("made");
    let text = "class FilterModule:\n  def filters(self):\n    return {'twice': lambda x: x * 2}\n";
    std::fs::write(dir.path().join("filter_plugins/twice.py"), text).expect("written");
    crate::plugins::add_base_dir(dir.path());
    let scope = data_scope([
        ("s", Value::str("pw").into_secret()),
        ("u", Value::unknown("u")),
        ("k", Value::Int(2)),
    ]);
    assert_eq!(render_template("{{ k | twice }}", &scope).unwrap(), Value::Int(4));
    assert!(matches!(render_template("{{ s | twice }}", &scope).unwrap(), Value::Secret(_)));
    assert_eq!(render_template("{{ u | twice }}", &scope).unwrap().first_unknown(), Some("u"));
    assert_eq!(
        render_template("{{ k | twicer }}", &scope).unwrap_err().summary,
        "there is no filter `twicer`"
    );
}

#[test]
fn unknown_values_leave_gaps_in_strings() {
    let render_partial =
        |text: &str| Templates::new().render_partial(&template_node(text), &scope_with_unknowns());
    for (text, wanted) in [
        ("port={{ u }}\nhost={{ k }}\n", Some("port=(known after apply)\nhost=known\n")),
        ("{{ r.stdout | upper }} {{ k }}", Some("(known after apply) known")),
        ("{{ u.split(':')[0] }}{{ 'x' ~ u }}.", Some("(known after apply)(known after apply).")),
        ("{% for x in [1] %}{{ x }};{% endfor %}{{ xs[1] }}", Some("1;(known after apply)")),
        (
            "{% if r.stdout is defined %}{{ 'a' if u else 'b' }}{% endif %}!",
            Some("(known after apply)!"),
        ),
        ("{% macro m(x) %}<{{ x }}>{% endmacro %}{{ m(k) }}", Some("<known>")),
        ("{% if u %}a{% endif %}{{ k }}", Some("(known after apply)known")),
        ("{% if k %}a{% elif u %}b{% endif %}", Some("a")),
        (
            "{% if not k %}a{% elif u == 1 %}b{% else %}c{% endif %}{{ k }}",
            Some("(known after apply)known"),
        ),
        ("{% for x in u %}a{% endfor %}{{ k }}", Some("(known after apply)known")),
        ("{% for x in ([1, 2]) if x > 1 -%} {{ x }},{% endfor -%} {{ k }}", Some("2,known")),
        ("a\n{% for x in u %}\nb {{ x }}\n{% endfor %}\nc\n", Some("a\n(known after apply)\nc\n")),
        (
            "{% set n = 1 %}{% if u %}{% set n = 2 %}{% endif %}{{ n }}{{ k }}",
            Some("(known after apply)(known after apply)known"),
        ),
        (
            "{% set n = u %}{% if n == 1 %}a{% endif %}.{{ n.x }}",
            Some("(known after apply).(known after apply)"),
        ),
        (
            "{% set n = namespace(x=1) %}{% for i in u %}{% set n.x = i %}{% endfor %}{{ n.x }}",
            Some("(known after apply)(known after apply)"),
        ),
        (
            "{% set t %}{{ k }} {{ u }}{% endset %}{{ t }}{% if t == 'known a' %}a{% endif %}",
            Some("known (known after apply)(known after apply)"),
        ),
        (
            "{% macro m(x) %}<{{ x }}{{ u }}>{% endmacro %}{{ m(k) }}{{ m(k) | length }}",
            Some("<known(known after apply)>(known after apply)"),
        ),
        (
            "{% macro m(x, y) %}{{ y }}={{ x }}{% endmacro %}{{ m(u, k) }} {{ m(y=u.a, x=1) }}",
            Some("known=(known after apply) (known after apply)=1"),
        ),
        (
            "{% macro m(x) %}{% for i in x %}{{ i }}{% endfor %}{% endmacro %}{{ m(u) }}.{{ m([1, 2]) }}",
            Some("(known after apply).12"),
        ),
        (
            "{% macro m(x=u) %}{% if x %}a{% endif %}{{ k }}{% endmacro %}{{ m() }}{{ m(false) }}",
            Some("(known after apply)knownknown"),
        ),
        (
            "a\n  {%- macro m() -%} {{ u }} {%- endmacro -%}  \nb{{ m() }}",
            Some("ab(known after apply)"),
        ),
        (
            "{% macro m(x) %}[{{ x }}{{ caller(1) }}]{% endmacro %}{% call(y) m(u) %}{{ y }}{{ u }}{{ k }}{% endcall %}",
            Some("[(known after apply)1(known after apply)known]"),
        ),
        ("{% set l = [] %}{% if u %}{% set _ = l.append(1) %}{% endif %}{{ l }}", None),
        (
            "{{ u + 1 }}{{ 'a' if u is match('a') else 'b' }}",
            Some("(known after apply)(known after apply)"),
        ),
    ] {
        assert_eq!(render_partial(text).as_deref(), wanted, "{text}");
    }
    let scope = data_scope([("s", Value::str("pw").into_secret()), ("u", Value::unknown("u"))]);
    for (text, wanted) in [
        ("{{ u }} {{ s }}", "(known after apply) (sensitive)"),
        ("{{ u }} {% set x = s %}{{ x | upper }}", "(known after apply) (sensitive)"),
        ("{{ u }} {% if s == 'pw' %}a{% endif %}", "(known after apply) (known after apply)"),
        (
            "{{ u }} {% macro m(x) %}{{ x }}{% endmacro %}{{ m(s) }}",
            "(known after apply) (sensitive)",
        ),
        (
            "{{ u }} {% for x in [s] %}{{ x }}{% endfor %}",
            "(known after apply) (known after apply)",
        ),
        ("{{ u }} {% with x = s %}{{ x }}{% endwith %}", "(known after apply) (sensitive)"),
        ("{{ u }} {% set x %}{{ s }}{% endset %}{{ x }}", "(known after apply) (sensitive)"),
    ] {
        assert_eq!(
            Templates::new().render_partial(&template_node(text), &scope).as_deref(),
            Some(wanted),
            "a secret is not shown: {text}"
        );
    }
    let secret_in_macro = template_node("{{ u }} {% macro m() %}{{ s }}{% endmacro %}{{ m() }}");
    assert_eq!(
        Templates::new().render_partial(&secret_in_macro, &scope),
        None,
        "nor one that a macro takes along"
    );
}

#[test]
fn text_that_looks_like_a_placeholder_is_not_a_gap() {
    use protocol::model::text::Gap;
    let scope = data_scope([
        ("s", Value::str("pw").into_secret()),
        ("u", Value::unknown("u")),
        ("note", Value::str("(sensitive) (known after apply)")),
    ]);
    for (template, shown, gaps) in [
        ("(sensitive) {{ u }}", "(sensitive) (known after apply)", [true, false]),
        ("(known after apply) {{ s }}", "(known after apply) (sensitive)", [false, true]),
        ("{% set x = note %}{{ x | length }} {{ s }}", "31 (sensitive)", [false, true]),
        (
            "{% for x in [note] %}{% if x %}yes{% endif %}{% endfor %} {{ s }}",
            "yes (sensitive)",
            [false, true],
        ),
    ] {
        let text = Templates::new().render_with_gaps(&template_node(template), &scope).unwrap();
        assert_eq!(text.to_string(), shown);
        assert_eq!([text.has(Gap::Unknown), text.has(Gap::Secret)], gaps, "{template}");
    }
}
