//! Tests for `options.rs`.

use super::*;

#[test]
fn option_values() {
    assert_eq!(link_in_task_form("/db:/web/store"), "db:store");
    assert_eq!(normalize_bind("/a/:/b"), normalize_bind("/a:/b:rw"));
    assert_eq!(normalize_bind("/a:/b:z,ro"), normalize_bind("/a:/b:ro,z"));
    assert_eq!(parse_ulimit("nofile:1").unwrap(), json!({"Name": "nofile", "Soft": 1, "Hard": 1}));
    assert!(parse_ulimit("nofile").is_err());
    assert_eq!(
        normalize_capabilities(&json!(["CAP_SYS_TIME", "net_admin"])),
        json!(["SYS_TIME", "NET_ADMIN"])
    );
}

#[test]
fn healthchecks() {
    let parse =
        |json: Json| to_api_healthcheck(Value::from_json(&json).as_map().unwrap()).map_err(|_| ());
    assert_eq!(
        parse(json!({"test": "true", "interval": "1m", "retries": "3"})),
        Ok(json!({"Test": ["CMD-SHELL", "true"], "Interval": 60_000_000_000i64, "Retries": 3}))
    );
    assert_eq!(parse(json!({"test": ["CMD", "true"]})), Ok(json!({"Test": ["CMD", "true"]})));
    assert_eq!(parse(json!({"interval": "1s"})), Ok(json!({"Test": ["NONE"]})));
    assert_eq!(
        parse(json!({"interval": "1s", "test_cli_compatible": true})),
        Ok(json!({"Interval": 1_000_000_000}))
    );
    assert_eq!(parse(json!({"test": ["true"]})), Err(()));
}
