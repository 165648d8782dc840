//! Collection plugins that share a short name with another plugin. The results were recorded from
//! Ansible 14.

use super::{assert_renders_to, format_error, render_template, scope};

#[test]
fn filters_of_community_general_differ_from_their_namesakes() {
    let scope = scope("items: [{ab: 1, ba: {ab: 2}, c: 3}, {c: 4}]");
    for (filter, expected) in [
        ("community.general.remove_keys(target='ab')", "[{'ba': {'ab': 2}, 'c': 3}, {'c': 4}]"),
        ("ansible.utils.remove_keys(['a'], 'regex')", "[{'ba': {}, 'c': 3}, {'c': 4}]"),
        ("community.general.keep_keys(['ab'])", "[{'ab': 1}, {}]"),
        (
            "community.general.replace_keys([{'before': 'a', 'after': 'X'}], 'regex')",
            "[{'X': 1, 'ba': {'ab': 2}, 'c': 3}, {'c': 4}]",
        ),
        ("community.general.to_nice_yaml", "- ab: 1\n  ba:\n    ab: 2\n  c: 3\n- c: 4\n"),
        ("map('community.general.to_nice_yaml') | first", "ab: 1\nba:\n  ab: 2\nc: 3\n"),
        ("first | ansible.builtin.to_nice_yaml", "ab: 1\nba:\n    ab: 2\nc: 3\n"),
    ] {
        assert_renders_to(&format!("{{{{ items | {filter} }}}}"), &scope, expected);
    }
}

#[test]
fn a_plugin_of_a_missing_collection_is_not_its_built_in_namesake() {
    let scope = scope("word: a");
    for expression in [
        "word | acme.tools.upper",
        "[word] | map('acme.tools.upper') | list",
        "lookup('acme.tools.items', [1])",
        "word is acme.tools.string",
        "[word] | select('acme.tools.string') | list",
    ] {
        let error =
            format_error(&render_template(&format!("{{{{ {expression} }}}}"), &scope).unwrap_err());
        assert!(error.contains("engine install acme.tools`"), "{expression}: {error}");
    }
    assert_renders_to("{{ '192.0.2.1' | ansible.netcommon.ipaddr }}", &scope, "192.0.2.1");
    assert_renders_to("{{ word | community.crypto.upper }}", &scope, "A");
}
