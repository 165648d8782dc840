//! Tests how values that are unknown until apply pass through templates.

use super::*;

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
fn unknown_values_leave_gaps_in_strings() {
    let render_partial = |text: &str| {
        Templates::new()
            .render_with_gaps(&template_node(text), &scope_with_unknowns())
            .map(|text| text.to_string())
    };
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
            Templates::new()
                .render_with_gaps(&template_node(text), &scope)
                .map(|text| text.to_string())
                .as_deref(),
            Some(wanted),
            "a secret is not shown: {text}"
        );
    }
    let secret_in_macro = template_node("{{ u }} {% macro m() %}{{ s }}{% endmacro %}{{ m() }}");
    assert_eq!(
        Templates::new().render_with_gaps(&secret_in_macro, &scope).map(|text| text.to_string()),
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
