//! Tests how secret values pass through templates.

use super::*;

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
    let secret =
        crate::vault::VaultPassword { id: "default".into(), password: b"p".to_vec(), source: None };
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
