//! `register_secret` and `mask_secrets`. The masked strings were recorded from ansible-core 2.22.0.

use super::{data_scope, render_template, template_node};
use crate::template::Templates;
use crate::vault::Redaction;
use protocol::value::Value;

#[test]
fn a_registered_secret_is_secret_wherever_it_occurs_later() {
    let (templates, scope) = (Templates::new(), data_scope([("token", Value::str(" hunter2\n"))]));
    let render = |text: &str| templates.render_value(&template_node(text), &scope).unwrap();
    assert!(!render("{{ token }}").has_secret());
    assert_eq!(render("{{ token | register_secret }}"), Value::str(" hunter2\n").into_secret());
    for text in ["{{ token }}", "{{ {'a': [token]} }}", "the literal hunter2"] {
        assert!(render(text).has_secret(), "{text}");
    }
    assert!(!render("{{ 'hunter' }}").has_secret());
    assert_eq!(Redaction::of([], templates.vault()).redact("got hunter2"), "got (sensitive)");
}

#[test]
fn known_secrets_are_masked() {
    let (templates, scope) =
        (Templates::new(), data_scope([("quoted", Value::str("q\"\n\u{e9}"))]));
    let render = |text: &str| templates.render_value(&template_node(text), &scope).unwrap();
    render("{{ ['abcd', 'cdef', quoted] | map('register_secret') | list }}");
    assert_eq!(
        render("{{ 'abcdef abcd x cdefabcd' | mask_secrets }}"),
        Value::str("$REDACTED$ $REDACTED$ x $REDACTED$")
    );
    assert_eq!(render("{{ 'a abcd b' | mask_secrets('*') }}"), Value::str("a * b"));
    assert_eq!(render("{{ quoted | to_json | mask_secrets }}"), Value::str("\"$REDACTED$\""));
    assert_eq!(
        render("{{ ('x ' ~ lookup('password', '/dev/null seed=1')) | mask_secrets }}").reveal(),
        &Value::str("x $REDACTED$")
    );
}

#[test]
fn only_strings_with_content_can_be_registered() {
    for input in ["5", "' '", "['a']"] {
        assert!(
            render_template(&format!("{{{{ {input} | register_secret }}}}"), &data_scope([]))
                .is_err(),
            "{input}"
        );
        assert!(
            !render_template(
                &format!("{{{{ {input} | register_secret(validation_action='ignore') }}}}"),
                &data_scope([])
            )
            .unwrap()
            .has_secret()
        );
    }
}
