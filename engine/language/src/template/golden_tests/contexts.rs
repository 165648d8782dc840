//! Output recorded from ansible-core 2.21 for undefined intermediate values and template imports.

use super::*;

#[test]
fn undefined_values_propagate_until_used() {
    let scope = scope("{d: {a: 1}, names: [x], made: '{{ d.b.c }}'}");
    for template in [
        "false | ternary(d.b.c, 5)",
        "false | ternary(missing.x.y, 5)",
        "true | ternary(5, d.b.c)",
        "[d.b.c, 1] | first | default(5)",
        "missing | default(d.b.c) | default(5)",
        "missing.split(',') | default(5)",
        "missing.x.split(',')[0].y | default(5)",
        "missing() | default(5)",
        "missing[0:2] | default(5)",
        "d.b.c[1:] | default(5)",
        "{'k': d.b.c}.k | default(5)",
        "(d.b.c if true else 1) | default(5)",
        "made | default(5)",
        "made.x.y | default(5)",
        "names | map('extract', {'x': 5}) | first | default(d.b.c)",
    ] {
        assert_renders_to(&format!("{{{{ {template} }}}}"), &scope, "5");
    }
    assert_renders_to("{% set x = d.b.c %}{{ x | default(5) }}", &scope, "5");
    assert_renders_to(
        "{{ names[0:1] }}{{ names.index('x') }}{{ 'a,b'.split(',')[1:] | first }}",
        &scope,
        "['x']0b",
    );
    // Using the value is an error that names the missing variable or attribute.
    for (template, missing) in [
        ("{{ true | ternary(d.b.c, 5) }}", "`d` has no attribute `b`"),
        ("{{ true | ternary(d.b.c, 5) }}", "`d` has no attribute `b`"),
        ("{{ [d.a, gone.x.y] | join(',') }}", "`gone` is undefined"),
        ("{{ d.b.c }}", "`d` has no attribute `b`"),
        ("{{ d.b.c | upper }}", "`d` has no attribute `b`"),
        ("{% if true | ternary(d.b.c, 5) %}{% endif %}", "`d` has no attribute `b`"),
    ] {
        let error = render_template(template, &scope).expect_err(template);
        assert_eq!(error.summary, missing, "{template}");
    }
}

#[test]
fn imports_see_variables_only_with_context() {
    let directory = tempfile::tempdir().unwrap();
    let shared = "{% set own = 'own' %}{% macro hello(name=who | default('nothing')) %}{{ own }} sees {{ name }}{% endmacro %}{% set seen = who | default('nothing') %}";
    std::fs::write(directory.path().join("macros.j2"), shared).unwrap();
    std::fs::write(
        directory.path().join("part.j2"),
        "{{ who | default('nothing') }}{{ local | default('') }}",
    )
    .unwrap();
    let names = [
        ("who", Value::str("world")),
        ("folder", Value::from(directory.path().display().to_string())),
    ];
    let scope = data_scope(names);
    for (template, wanted) in [
        ("{% import 'macros.j2' as m %}{{ m.hello() }}, {{ m.seen }}", "own sees nothing, nothing"),
        (
            "{% import 'macros.j2' as m with context %}{{ m.hello() }}, {{ m.seen }}",
            "own sees world, world",
        ),
        ("{% import 'macros.j2' as m without context %}{{ m.hello('x') }}", "own sees x"),
        (
            "{% from 'macros.j2' import hello, seen %}{{ hello() }}, {{ seen }}",
            "own sees nothing, nothing",
        ),
        ("{% from 'macros.j2' import hello with context %}{{ hello() }}", "own sees world"),
        ("{% set who = 'set' %}{% import 'macros.j2' as m %}{{ m.seen }}{{ who }}", "nothingset"),
        ("{% set local = '!' %}{% include 'part.j2' %}", "world!"),
        ("{% include 'part.j2' without context %}", "nothing"),
        ("{% include ['none.j2', 'part.j2'] without context %}", "nothing"),
    ] {
        assert_renders_to(template, &scope, wanted);
    }
}

#[test]
fn regular_expression_types_are_named_correctly() {
    let empty_scope = data_scope([]);
    assert_renders_to(
        "{{ 'abc' is regex('b') }}{{ 'abc' is regex('b', match_type='match') }}",
        &empty_scope,
        "TrueFalse",
    );
    let error = render_template("{{ 'abc' is regex('b', match_type='somewhere') }}", &empty_scope)
        .unwrap_err();
    assert!(
        error.ansible_message().contains("match, fullmatch, search"),
        "{}",
        error.ansible_message()
    );
}

#[test]
fn yaml_dates_and_large_numbers_are_not_strings() {
    let scope = scope(
        "{day: 2026-01-02, at: 2026-01-02T03:04:05Z, east: 2026-1-2 03:04:05.5 +01:30, big: 12345678901234567890, said: '2026-01-02'}",
    );
    for (template, wanted) in [
        (
            "{{ day }}, {{ at }}, {{ east }}",
            "2026-01-02, 2026-01-02 03:04:05+00:00, 2026-01-02 03:04:05.500000+01:30",
        ),
        (
            "{{ day.strftime('%d.%m.%Y') }} {{ day.year }} {{ day | type_debug }}",
            "02.01.2026 2026 date",
        ),
        (
            "{{ {'at': at, 'day': day} | to_json }}",
            r#"{"at": "2026-01-02T03:04:05+00:00", "day": "2026-01-02"}"#,
        ),
        ("{{ big + 1 }}", "12345678901234567891"),
        ("{{ day is string }} {{ said is string }} {{ day == said }}", "False True False"),
        ("{{ (at - east).total_seconds() }}", "5399.5"),
    ] {
        assert_renders_to(template, &scope, wanted);
    }
}
