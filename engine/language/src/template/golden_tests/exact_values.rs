//! Integers of any size and binary data. The expected output was recorded from ansible-core 2.21.5.

use super::{assert_renders_to, render_template, scope};

const VARIABLES: &str = r#"
big: 1606938044258990275541962092341162602522202993782792835301376
hexadecimal: 0x1_0000_0000_0000_0000
key: "{{ 'hYdr/w==' | b64decode }}"
tagged: !!binary hYdr/w==
private: "\U0010FFE9"
"#;

#[track_caller]
fn assert_expressions(cases: &[(&str, &str)]) {
    let scope = scope(VARIABLES);
    for (expression, expected) in cases {
        assert_renders_to(&format!("<{{{{ {expression} }}}}>"), &scope, &format!("<{expected}>"));
    }
}

#[test]
fn integers_are_exact_at_any_size() {
    assert_expressions(&[
        ("'web-1' | hash('md5') | int(base=16)", "216517020614757585766844616419861376072"),
        ("'web-1' | hash('sha1') | int(0, 16) % 60", "45"),
        ("'web-1' | hash('sha512') | int(base=16) // 7 ** 170", "17946356251"),
        ("('web-1' | hash('sha256') | int(base=16)) | type_debug", "int"),
        ("'18446744073709551616' | int + 1", "18446744073709551617"),
        ("'-0x1f' | int(base=16)", "-31"),
        ("'0b101' | int(base=0)", "5"),
        ("'10.5' | int(base=16)", "10"),
        ("'1__0' | int(7)", "7"),
        ("1e30 | int", "1000000000000000019884624838656"),
        ("'inf' | int(7)", "7"),
        ("big", "1606938044258990275541962092341162602522202993782792835301376"),
        ("big + 1 - big", "1"),
        (
            "big * big",
            "2582249878086908589655919172003011874329705792829223512830659356540647622016841194629645353280137831435903171972747493376",
        ),
        ("(0 - big) // 7", "-229562577751284325077423156048737514646028999111827547900197"),
        ("(0 - big) % 7", "3"),
        ("(0 - big) | abs", "1606938044258990275541962092341162602522202993782792835301376"),
        ("big / 3", "5.356460147529967e+59"),
        ("big * big / (big * 8)", "2.008672555323738e+59"),
        ("1 / 3", "0.3333333333333333"),
        ("-7 / 2", "-3.5"),
        ("big + 0.5", "1.6069380442589903e+60"),
        ("2 ** 64", "18446744073709551616"),
        ("hexadecimal", "18446744073709551616"),
        (
            "[0 - big < 0, 0 - big > -1, big > 1e300, big >= big, big + 1 <= big, 0 - big < 1 - big]",
            "[True, False, False, True, False, True]",
        ),
        (
            "[(1) < (2), not 2 < 1, 1 + 1 > 1 and 2 > 1, -1 < 0, 'a' ~ 'b' < 'b', [1] < [2], (1, 2) < (1, 3), 1 < 2 < 3]",
            "[True, True, True, True, True, True, True, True]",
        ),
        (
            "[big == big + 0, big == big + 1, big in [big + 0], 9007199254740993 is eq(9007199254740992)]",
            "[True, False, True, False]",
        ),
        (
            "[big is number, big is integer, big is string, big is even, big is odd, big is divisibleby(5), big is gt(9)]",
            "[True, True, False, True, False, False, True]",
        ),
        (
            "[big, 10, 2 ** 64, 0 - big, 9.5] | sort",
            "[-1606938044258990275541962092341162602522202993782792835301376, 9.5, 10, 18446744073709551616, 1606938044258990275541962092341162602522202993782792835301376]",
        ),
        (
            "[big, 9, big + 1] | max",
            "1606938044258990275541962092341162602522202993782792835301377",
        ),
        ("[9007199254740993, 9007199254740992] | unique", "[9007199254740993, 9007199254740992]"),
        (
            "[9223372036854775807, 1, big] | sum",
            "1606938044258990275541962092341162602522212217154829690077184",
        ),
        ("(big + 50) | round(-2)", "1606938044258990275541962092341162602522202993782792835301400"),
        ("100 | random(seed=big)", "72"),
        ("'1Y' | human_to_bytes", "1208925819614629174706176"),
        (
            "{'n': big, 'digits': big | string} | to_json",
            "{\"n\": 1606938044258990275541962092341162602522202993782792835301376, \"digits\": \"1606938044258990275541962092341162602522202993782792835301376\"}",
        ),
        (
            "{'n': big, 'digits': big | string} | to_yaml",
            "{digits: '1606938044258990275541962092341162602522202993782792835301376', n: 1606938044258990275541962092341162602522202993782792835301376}\n",
        ),
        (
            "('[18446744073709551616, \"18446744073709551616\"]' | from_json) | map('type_debug') | list",
            "['int', 'str']",
        ),
        ("('n: 18446744073709551616' | from_yaml).n + 1", "18446744073709551617"),
        (
            "'%d %064x %s %d%%' % (big, big, big, 5)",
            "1606938044258990275541962092341162602522202993782792835301376 0000000000000100000000000000000000000000000000000000000000000000 1606938044258990275541962092341162602522202993782792835301376 5%",
        ),
        ("'%x' | format(2 ** 128 - 1)", "ffffffffffffffffffffffffffffffff"),
    ]);
}

#[test]
fn oversized_integers_are_refused() {
    for expression in
        ["10 ** 4301", "9 ** (9 ** 9)", "('9' * 1000000) | int", "(2 ** 14000) * (2 ** 14000)"]
    {
        let Err(error) = render_template(&format!("{{{{ {expression} }}}}"), &scope(VARIABLES))
        else {
            panic!("{expression} is accepted")
        };
        assert!(
            super::format_error(&error).contains("up to 4300 digits"),
            "{expression}: {error:?}"
        );
    }
}

#[test]
fn strings_carry_binary_data() {
    assert_expressions(&[
        ("key | b64encode", "hYdr/w=="),
        ("key | length", "4"),
        ("key | hash('sha1')", "43ca54fc794abfdbccfe9b16ff406c866eb50e0a"),
        ("key | md5", "f4d3fc00860f59cc921409dafaf3e26f"),
        ("key | to_json", "\"\\udc85\\udc87k\\udcff\""),
        ("[key]", "['\\udc85\\udc87k\\udcff']"),
        ("(key ~ 'é') | b64encode", "hYdr/8Op"),
        ("key.split('k') | map('b64encode') | list", "['hYc=', '/w==']"),
        ("tagged | b64encode", "hYdr/w=="),
        ("private | b64encode", "9I+/qQ=="),
    ]);
}

#[test]
fn a_result_that_is_not_a_real_number_is_an_error() {
    let scope = scope(VARIABLES);
    for expression in [
        "0 | log",
        "-10 | log(10)",
        "2 | log(1)",
        "2 | log(0)",
        "0 | pow(-2)",
        "-4 | root",
        "1 | root(0)",
        "(-1) ** 0.5",
        "0.0 ** -1",
        "9.0 ** 999",
    ] {
        assert!(
            render_template(&format!("{{{{ {expression} }}}}"), &scope).is_err(),
            "{expression}"
        );
    }
    assert_expressions(&[("'inf' | float | log", "inf"), ("(-8.0) ** 2.0", "64.0")]);
}
