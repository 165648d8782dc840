//! Tests secret lookups against local mock services. The expected results were recorded with the
//! original plugins.

use super::*;
use serde_json::json;
use services::test_support::serve;

/// The age identity for `secrets.sops.yaml`, which was encrypted with age 1.1.1 following the
/// documented SOPS format.
const AGE_KEY: &str = "AGE-SECRET-KEY-1PWK4SCZNUUFAWVGVX6MFL0FU5DWHQTF46PXVV0DDGX5MJFJC4L0QU3EKYS";

/// Asserts that a template renders to `wanted` and that the result is secret.
#[track_caller]
fn assert_secret(text: &str, scope: &Arc<dyn Scope>, wanted: &str) {
    let value =
        render_template(text, scope).unwrap_or_else(|e| panic!("{text}: {}", format_error(&e)));
    assert_eq!((value.reveal().to_string().as_str(), value.has_secret()), (wanted, true), "{text}");
}

/// Answers a request to the mock HashiCorp Vault with a status and a body.
fn mock_vault(target: &str, body: &str) -> (u16, String) {
    let wrapped = |data: serde_json::Value| {
        json!({"request_id": "x", "lease_id": "", "lease_duration": 0, "data": data, "auth": null})
            .to_string()
    };
    match target {
        "/v1/auth/approle/login" if body == r#"{"role_id":"r","secret_id":"s"}"# => {
            (200, json!({"auth": {"client_token": "tok", "lease_duration": 3600}}).to_string())
        }
        "/v1/auth/approle/login" => {
            (400, json!({"errors": ["invalid role or secret ID"]}).to_string())
        }
        "/v1/secret/data/shop" => (
            200,
            wrapped(json!({"data": {"password": "p2", "user": "u"}, "metadata": {"version": 2}})),
        ),
        "/v1/kv/shop" => (200, wrapped(json!({"password": "p1"}))),
        "/v1/secret/metadata?list=true" => (200, json!({"data": {"keys": ["shop"]}}).to_string()),
        "/v1/secret/data/sealed" => (503, json!({"errors": ["Vault is sealed"]}).to_string()),
        "/v1/secret/data/closed" => (403, json!({"errors": ["permission denied"]}).to_string()),
        _ => (404, json!({"errors": []}).to_string()),
    }
}

#[test]
fn vault_is_queried_once_and_its_values_are_secret() {
    let (url, requests) = serve(mock_vault);
    let scope =
        scope(&format!("{{ansible_hashi_vault_url: '{url}', ansible_hashi_vault_token: tok}}"));
    for (text, wanted) in [
        ("{{ lookup('community.hashi_vault.hashi_vault', 'secret/data/shop:password') }}", "p2"),
        ("{{ lookup('hashi_vault', 'secret=secret/data/shop').user }}", "u"),
        ("{{ lookup('community.hashi_vault.vault_kv2_get', 'shop').secret.password }}", "p2"),
        ("{{ lookup('community.hashi_vault.vault_kv2_get', 'shop').metadata.version }}", "2"),
        ("{{ lookup('community.hashi_vault.vault_kv1_get', 'shop').data.password }}", "p1"),
        ("{{ lookup('community.hashi_vault.vault_read', 'kv/shop').data.password }}", "p1"),
    ] {
        assert_secret(text, &scope, wanted);
    }
    assert_eq!(requests.lock().unwrap().len(), 2, "each path once");
    assert_secret(
        "{{ lookup('community.hashi_vault.vault_list', 'secret/metadata').data['keys'] | first }}",
        &scope,
        "shop",
    );
    let sealed =
        render_template("{{ lookup('hashi_vault', 'secret/data/sealed') }}", &scope).unwrap_err();
    assert!(format_error(&sealed).contains("is sealed"), "{}", format_error(&sealed));
    let missing =
        render_template("{{ lookup('hashi_vault', 'secret/data/none') }}", &scope).unwrap_err();
    assert!(
        missing.ansible_message().contains("The secret 'secret/data/none' doesn't seem to exist."),
        "{}",
        format_error(&missing)
    );
    let refused =
        render_template("{{ lookup('hashi_vault', 'secret/data/closed') }}", &scope).unwrap_err();
    assert!(
        refused.ansible_message().contains("Permission Denied to secret 'secret/data/closed'"),
        "{}",
        format_error(&refused)
    );
}

#[test]
fn login_happens_once() {
    let (url, requests) = serve(mock_vault);
    let scope = scope(&format!(
        "{{ansible_hashi_vault_url: '{url}', ansible_hashi_vault_auth_method: approle, ansible_hashi_vault_role_id: r}}"
    ));
    for path in ["secret/data/shop", "kv/shop"] {
        assert_secret(
            &format!("{{{{ lookup('hashi_vault', '{path} secret_id=s') | length }}}}"),
            &scope,
            if path == "kv/shop" { "1" } else { "2" },
        );
    }
    let logins = requests.lock().unwrap().iter().filter(|line| line.contains("login")).count();
    assert_eq!(logins, 1);
    let refused = render_template("{{ lookup('hashi_vault', 'kv/shop secret_id=wrong') }}", &scope)
        .unwrap_err();
    assert!(
        format_error(&refused).contains("invalid role or secret ID"),
        "{}",
        format_error(&refused)
    );
}

#[test]
fn aws_secret_stores() {
    let (url, requests) = serve(|_, body| {
        let body: serde_json::Value = serde_json::from_str(body).unwrap();
        let parameter =
            |name: &str, value: &str| json!({"Name": name, "Value": value, "Type": "SecureString"});
        match (
            body["Name"].as_str(),
            body["Path"].as_str(),
            body["NextToken"].as_str(),
            body["SecretId"].as_str(),
        ) {
            (Some("/shop/password"), ..) => {
                (200, json!({"Parameter": parameter("/shop/password", "pw")}).to_string())
            }
            (_, Some("/shop"), None, _) => (
                200,
                json!({"Parameters": [parameter("/shop/a", "1")], "NextToken": "n"}).to_string(),
            ),
            (_, Some("/shop"), Some("n"), _) => {
                (200, json!({"Parameters": [parameter("/shop/b/c", "2")]}).to_string())
            }
            (.., Some("shop")) => (
                200,
                json!({"Name": "shop", "SecretString": "{\"db\": {\"user\": \"me\"}}"}).to_string(),
            ),
            (.., Some(_)) => {
                (400, json!({"__type": "ResourceNotFoundException", "Message": "no"}).to_string())
            }
            _ => (400, json!({"__type": "ParameterNotFound"}).to_string()),
        }
    });
    let scope = scope("{}");
    let aws_options =
        format!("region='eu-west-1', access_key='A', secret_key='B', endpoint_url='{url}'");
    for (call, wanted) in [
        ("'amazon.aws.ssm_parameter', '/shop/password'", "pw"),
        ("'aws_ssm', '/shop/password'", "pw"),
        (
            "'amazon.aws.ssm_parameter', '/shop', bypath=true, recursive=true, droppath=true",
            "{'/a': '1', '/b/c': '2'}",
        ),
        ("'amazon.aws.secretsmanager_secret', 'shop.db.user', nested=true", "me"),
        ("'amazon.aws.aws_secret', 'none', on_missing='skip'", "[]"),
    ] {
        let value = render_template(&format!("{{{{ lookup({call}, {aws_options}) }}}}"), &scope)
            .unwrap_or_else(|e| panic!("{call}: {}", format_error(&e)));
        assert_eq!(value.reveal().to_string(), wanted, "{call}");
    }
    let skipped = format!(
        "{{{{ lookup('amazon.aws.ssm_parameter', 'none', on_missing='skip', {aws_options}) | default('root', true) }}}}"
    );
    let skipped = render_template(&skipped, &scope).unwrap();
    assert_eq!(
        (skipped.reveal().to_string().as_str(), skipped.has_secret()),
        ("root", false),
        "what stands in for it was written by the user"
    );
    assert_eq!(requests.lock().unwrap().len(), 6, "the same parameter is asked for once");
    let missing = render_template(
        &format!("{{{{ lookup('amazon.aws.ssm_parameter', 'none', {aws_options}) }}}}"),
        &scope,
    )
    .unwrap_err();
    assert!(
        missing.ansible_message().contains("Failed to find SSM parameter none (ResourceNotFound)"),
        "{}",
        format_error(&missing)
    );
}

#[test]
fn sops_files() {
    let directory = tempfile::tempdir().unwrap();
    let encrypted = include_str!("secrets.sops.yaml");
    std::fs::write(directory.path().join("shop.sops.yaml"), encrypted).unwrap();
    std::fs::write(
        directory.path().join("changed.sops.yaml"),
        encrypted.replace("all may read this", "all may change this"),
    )
    .unwrap();
    let scope = data_scope([
        ("folder", Value::from(directory.path().display().to_string())),
        ("sops_age_key", Value::str(AGE_KEY)),
    ]);
    let lookup = "lookup('community.sops.sops', 'shop.sops.yaml'";
    assert_secret(
        &format!("{{{{ ({lookup}) | from_yaml).db.password }}}}"),
        &scope,
        "correct horse",
    );
    assert_secret(&format!("{{{{ ({lookup}) | from_yaml).ports | sum }}}}"), &scope, "5434.5");
    assert_secret(&format!("{{{{ {lookup}, extract='[\"db\"][\"user\"]') }}}}"), &scope, "shop");
    assert!(render_template(&format!("{{{{ {lookup}) }}}}"), &scope).unwrap().has_secret());
    let changed =
        render_template("{{ lookup('community.sops.sops', 'changed.sops.yaml') }}", &scope)
            .unwrap_err();
    assert!(
        changed.ansible_message().contains("it was changed without SOPS"),
        "{}",
        format_error(&changed)
    );
}

#[test]
fn azure_secrets() {
    let (url, _) = serve(|target, body| match target {
        "/t/oauth2/v2.0/token" if body.contains("client_secret=s") => {
            (200, json!({"access_token": "x"}).to_string())
        }
        "/secrets/db?api-version=7.4" => (200, json!({"value": "k1"}).to_string()),
        "/secrets/db/old?api-version=7.4" => (200, json!({"value": "k0"}).to_string()),
        _ => (404, json!({"error": {"message": "Nothing there."}}).to_string()),
    });
    let scope = scope("{}");
    let azure = format!(
        "vault_url='{url}', adfs_authority_url='{url}/t', auth_source='auto', client_id='c', secret='s', tenant='t'"
    );
    assert_secret(
        &format!("{{{{ lookup('azure.azcollection.azure_keyvault_secret', 'db', {azure}) }}}}"),
        &scope,
        "k1",
    );
    assert_secret(
        &format!("{{{{ lookup('azure_keyvault_secret', 'db/old', {azure}) }}}}"),
        &scope,
        "k0",
    );
    let missing = render_template(
        &format!("{{{{ lookup('azure_keyvault_secret', 'none', {azure}) }}}}"),
        &scope,
    )
    .unwrap_err();
    assert!(
        missing.ansible_message().contains("Failed to fetch secret none from http"),
        "{}",
        format_error(&missing)
    );
}
