use super::*;
use protocol::model::format1::read_text;
use serde_json::json;
use std::sync::Arc;

/// Converts JSON in which `"?"` is unknown and a string that starts with `!` is secret.
fn value(json: &serde_json::Value) -> Value {
    match json {
        serde_json::Value::String(text) if text == "?" => Value::unknown("r.stdout"),
        serde_json::Value::String(text) if text.starts_with('!') => {
            Value::str(&text[1..]).into_secret()
        }
        serde_json::Value::Array(items) => Value::list(items.iter().map(value)),
        serde_json::Value::Object(map) => Value::map(map.iter().map(|(k, v)| (&**k, value(v)))),
        other => Value::from_json(other),
    }
}

fn call(arguments: serde_json::Value) -> Call {
    Call::new("user", Value::Null, value(&arguments))
}

fn fingerprinter(clone: &str) -> Arc<Fingerprinter> {
    Arc::new(Fingerprinter::new("key").with_clone_root(Some(clone.into())))
}

/// Returns the calls as a plan file holds them.
fn saved(planned: &Call) -> String {
    let log = CallLog::new(Some(fingerprinter("/clone/a")), false);
    log.record(Caller { path: "1/2", is_handler: false }, "web", planned, Grant::Arguments, false);
    serde_json::to_string(&log.take()).unwrap()
}

fn index(planned: &Call) -> CallIndex {
    CallIndex::new(serde_json::from_str::<Vec<HostCalls>>(&saved(planned)).unwrap())
}

/// Returns true if `actual`, made in another clone, matches `planned`.
fn is_granted(planned: &Call, actual: &Call) -> bool {
    let calls = TaskCalls::new(index(planned).of_task("web", "1/2").iter());
    calls.grant(actual, &fingerprinter("/clone/b")).is_some()
}

#[test]
fn only_gaps_may_be_filled() {
    let planned = call(
        json!({"name": "ann", "shell": "?", "groups": ["adm", "?"], "env": {"A": "?", "B": 1}}),
    );
    for (actual, expected) in [
        (
            json!({"name": "ann", "shell": "/bin/sh", "groups": ["adm", "x"], "env": {"A": [1], "B": 1}}),
            true,
        ),
        (json!({"env": {"B": 1}, "groups": ["adm", "x"], "name": "ann"}), true),
        (
            json!({"name": "bob", "shell": "s", "groups": ["adm", "x"], "env": {"A": 1, "B": 1}}),
            false,
        ),
        (
            json!({"name": "ann", "shell": "s", "groups": ["sudo", "x"], "env": {"A": 1, "B": 1}}),
            false,
        ),
        (
            json!({"name": "ann", "shell": "s", "groups": ["adm", "x", "sudo"], "env": {"A": 1, "B": 1}}),
            false,
        ),
        (
            json!({"name": "ann", "shell": "s", "groups": ["adm", "x"], "env": {"A": 1, "B": 2}}),
            false,
        ),
        (
            json!({"name": "ann", "shell": "s", "groups": ["adm", "x"], "env": {"A": 1, "B": 1}, "uid": 0}),
            false,
        ),
        (json!({"name": "ann", "shell": "s", "env": {"A": 1, "B": 1}}), false),
    ] {
        assert_eq!(is_granted(&planned, &call(actual.clone())), expected, "{actual}");
    }
}

#[test]
fn text_around_a_gap_must_match_in_any_clone() {
    let mut planned = call(json!({"home": "?", "skeleton": "/clone/a/skel"}));
    planned.set_text("home", read_text("/clone/a/homes/(known after apply)/x"));
    for (home, skeleton, expected) in [
        ("/clone/a/homes/1/x", "/clone/a/skel", true),
        ("/clone/b/homes/1/x", "/clone/b/skel", true),
        ("/clone/b/homes/1/y", "/clone/b/skel", false),
        ("/clone/c/homes/1/x", "/clone/b/skel", false),
        ("/clone/b/homes/1/x", "/clone/c/skel", false),
    ] {
        let actual = call(json!({"home": home, "skeleton": skeleton}));
        assert_eq!(is_granted(&planned, &actual), expected, "{home} {skeleton}");
    }
    assert!(!is_granted(&planned, &call(json!({"skeleton": "/clone/a/skel"}))));
}

#[test]
fn a_literal_placeholder_is_no_gap() {
    let planned = call(json!({"name": "(known after apply)"}));
    assert!(is_granted(&planned, &planned));
    assert!(!is_granted(&planned, &call(json!({"name": "root"}))));
}

#[test]
fn the_machine_and_the_content_are_part_of_a_call() {
    let with = |delegate: Value, content: Value| {
        let mut call = Call::new("copy", delegate, value(&json!({"dest": "/x"})));
        call.set_content(content);
        call
    };
    let planned = with("db".into(), "digest".into());
    assert!(is_granted(&planned, &planned));
    assert!(!is_granted(&planned, &with(Value::Null, "digest".into())));
    assert!(!is_granted(&planned, &with("db".into(), "other".into())));
    assert!(is_granted(&with(Value::unknown("leader"), Value::unknown("r")), &planned));
}

#[test]
fn a_value_matches_whether_or_not_it_has_become_secret() {
    let (plain, secret) =
        (call(json!({"password": "hunter22"})), call(json!({"password": "!hunter22"})));
    assert!(is_granted(&plain, &secret) && is_granted(&secret, &plain));
    assert!(!is_granted(&secret, &call(json!({"password": "!hunter23"}))));
    assert!(!saved(&secret).contains("hunter22") && saved(&secret) != saved(&plain));
}

#[test]
fn a_new_plan_differs_only_by_known_values() {
    let saved = index(&call(json!({"name": "ann", "shell": "?"})));
    for (new, expected) in [
        (json!({"name": "ann", "shell": "?"}), false),
        (json!({"name": "bob", "shell": "?"}), true),
        (json!({"name": "ann", "shell": "/bin/sh"}), false),
    ] {
        let new = index(&call(new));
        assert_eq!(!saved.changed_tasks(&new, "web").is_empty(), expected);
    }
}
