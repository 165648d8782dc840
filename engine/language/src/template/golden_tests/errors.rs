//! Tests the text and the location of template errors.

use super::*;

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
