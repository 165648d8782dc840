//! The `consul_kv` module: manages keys in Consul's key-value store.
//!
//! Source: <https://developer.hashicorp.com/consul/api-docs/kv>.

use crate::arguments;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::module;
use host::Host;
use host::clients::docker::url_encode;
use host::clients::http::{Request, Response};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use protocol::withheld::withhold_old_value;
use protocol::{byte_text, choices};
use serde_json::Value as Json;
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent", Acquire = "acquire", Release = "release" } }

arguments! {
    pub struct Args {
        /// The key.
        key: String,
        /// The value to store. If omitted, the key is only read.
        value: Option<String>,
        /// Whether the key should exist, or whether `session` acquires or releases its lock.
        state: State = State::Present,
        /// If true, act on all keys that have `key` as a prefix.
        recurse: bool = false,
        /// If true, return the stored value.
        retrieve: bool = true,
        /// The session that acquires or releases the lock.
        session: Option<String>,
        /// Check-and-set: write only if the key has this index. 0 means that the key must not
        /// exist.
        cas: Option<String>,
        /// A number to store along with the key.
        flags: Option<String>,
        /// The datacenter, if it is not the Consul agent's own.
        datacenter: Option<String>,
        /// The ACL token to authenticate with.
        token: Option<String>,
        /// The Consul agent's host.
        host: String = "localhost".to_string(),
        /// The Consul agent's port.
        port: u16 = 8500,
        /// `http` or `https`.
        scheme: String = "http".to_string(),
        /// If false, do not verify the server's TLS certificate (insecure).
        validate_certs: bool = true,
        /// The CA certificates to trust.
        ca_path: Option<PathBuf>,
    }
}

module! {
    name: "consul_kv", collection: "community.general", aliases: [], effects: World,
    resources: |task| task.resources(Kind::ConsulKey, "{key}"),
    doc: "Manages keys in Consul's key-value store through its HTTP API. Tested against the \
          responses shown in Consul's documentation.",
    examples: [r#"{"key": "web/port", "value": "80"}"#, r#"{"key": "web", "state": "absent", "recurse": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if matches!(args.state, State::Acquire | State::Release) && args.session.is_none() {
        return Err(ModuleError::failed(format!(
            "state is {} but the following is missing: session",
            args.state.word()
        )));
    }
    let existing = match host.planned_state("consul key", &args.key) {
        Some(Value::Null) => Vec::new(),
        Some(planned_state) => vec![
            serde_json::json!({"Key": args.key, "Value": STANDARD.encode(byte_text::to_raw_bytes(&planned_state.to_string()))}),
        ],
        None => read(args, host)?,
    };
    let outcome = Outcome::new().with("key", args.key.as_str());
    match args.state {
        State::Absent => {
            if !existing.is_empty() {
                let change = Change::new(Action::Delete, Kind::ConsulKey, args.key.as_str());
                let before = if args.recurse {
                    Value::Int(existing.len() as i64)
                } else {
                    decoded_value(&existing[0]).into()
                };
                let mut change =
                    change.field(if args.recurse { "keys" } else { "value" }, before, Value::Null);
                withhold_old_value(&mut change, "value");
                host.perform_change(change, Value::Null, |host| write(args, "DELETE", None, host))?;
            }
            Ok(outcome)
        }
        State::Present | State::Acquire | State::Release => {
            converge_key(args, &existing, host, outcome)
        }
    }
}

/// Writes the key's value, flags and lock where they differ from the entries `existing`, and adds
/// the return value `data`. Only reads if there is neither a value nor a lock to set.
fn converge_key(
    args: &Args,
    existing: &[Json],
    host: &mut Host,
    outcome: Outcome,
) -> Result<Outcome, ModuleError> {
    let current = existing.iter().find(|entry| entry["Key"] == *args.key);
    // Acquiring or releasing a lock keeps the current value.
    let current_value =
        || (args.state != State::Present).then(|| current.map(decoded_value).unwrap_or_default());
    let Some(wanted) = &args.value.clone().or_else(current_value) else {
        host.declare_nothing();
        let data = if args.recurse {
            Value::list(existing.iter().map(entry_value))
        } else {
            existing.first().map_or(Value::Null, entry_value)
        };
        return Ok(outcome.with("data", data));
    };
    let action = if current.is_some() { Action::Update } else { Action::Create };
    let mut change = Change::new(action, Kind::ConsulKey, args.key.as_str());
    if current.map(decoded_value).as_ref() != Some(wanted) {
        change = change.field("value", current.map(decoded_value), wanted.as_str());
        withhold_old_value(&mut change, "value");
    }
    let flags = current.map(|entry| entry["Flags"].to_string());
    if args.flags.is_some() && args.flags != flags {
        change = change.field("flags", flags.clone(), args.flags.clone());
    }
    // A write without flags resets them to 0, so resend the current ones.
    let flags = args.flags.clone().or(flags.filter(|flags| flags != "0" && flags != "null"));
    let holder = current.and_then(|entry| entry["Session"].as_str()).map(str::to_string);
    let wanted_holder = match args.state {
        State::Acquire => args.session.clone(),
        State::Release if holder == args.session => None,
        _ => holder.clone(),
    };
    if holder != wanted_holder {
        change = change.field("session", holder, wanted_holder);
    }
    if !change.fields.is_empty() {
        host.perform_change(change, Value::str(wanted), |host| {
            write(args, "PUT", Some((wanted, flags.as_deref())), host)
        })?;
    }
    if !args.retrieve || host.planned_state("consul key", &args.key).is_some() {
        return Ok(if args.retrieve { outcome.with_unknown("data") } else { outcome });
    }
    let data = read(args, host)?;
    Ok(outcome.with("data", data.first().map_or(Value::Null, entry_value)))
}

/// Returns an entry's `Value`, decoded from Base64.
fn decoded_value(entry: &Json) -> String {
    let bytes = entry["Value"]
        .as_str()
        .and_then(|encoded| STANDARD.decode(encoded).ok())
        .unwrap_or_default();
    byte_text::decode_lossless(&bytes)
}

/// Converts an entry to a return value, with its `Value` decoded from Base64.
fn entry_value(entry: &Json) -> Value {
    let mut map = Value::from_json(entry).as_map().cloned().unwrap_or_default();
    map.insert(Value::str("Value"), decoded_value(entry).into());
    map.into()
}

/// Builds the HTTP request for the task's key; `extra` holds query parameters, of which those with
/// `None` are left out.
fn build_request(args: &Args, method: &str, extra: &[(&str, Option<&str>)]) -> Request {
    let mut query = Vec::new();
    for (name, value) in extra.iter().chain(&[("dc", args.datacenter.as_deref())]) {
        query.extend(value.map(|value| format!("{name}={}", url_encode(value))));
    }
    query.extend(args.recurse.then(|| "recurse".to_string()));
    let key = args.key.split('/').map(url_encode).collect::<Vec<_>>().join("/");
    let query = if query.is_empty() { String::new() } else { format!("?{}", query.join("&")) };
    Request {
        method: method.to_string(),
        headers: args
            .token
            .iter()
            .map(|token| ("X-Consul-Token".to_string(), token.clone()))
            .collect(),
        validate_certs: args.validate_certs,
        ca_path: args.ca_path.clone(),
        ..Request::get(&format!("{}://{}:{}/v1/kv/{key}{query}", args.scheme, args.host, args.port))
    }
}

/// Builds the failure for an error response from Consul.
fn response_failure(response: &Response, context: &str, key: &str) -> Failure {
    let body_text = String::from_utf8_lossy(&response.body).trim().to_string();
    let failure = Failure::new(format!(
        "Consul cannot {context} {key}: {} {body_text}",
        response.status.unwrap_or(0)
    ));
    if response.status == Some(403) {
        failure.hint("set `token` to an ACL token that permits this")
    } else {
        failure
    }
}

/// Returns the key's entry, or with `recurse` all entries with that prefix; none if it does not
/// exist.
fn read(args: &Args, host: &mut Host) -> Result<Vec<Json>, ModuleError> {
    let response = host.send_read_only(&build_request(args, "GET", &[]))?;
    match response.status {
        Some(404) => Ok(Vec::new()),
        Some(200) if response.body.is_empty() => Ok(Vec::new()),
        Some(200) => match serde_json::from_slice::<Option<Vec<Json>>>(&response.body) {
            Ok(entries) => Ok(entries.unwrap_or_default()),
            Err(error) => Err(host.defer_failure(Failure::new(format!(
                "Consul's response for {} is not a JSON list: {error}",
                args.key
            )))),
        },
        _ => Err(host.defer_failure(response_failure(&response, "read", &args.key))),
    }
}

/// Sends a PUT or DELETE for the key; `put` holds the value and its flags. Fails if Consul rejects
/// the check-and-set or lock.
fn write(
    args: &Args,
    method: &str,
    put: Option<(&String, Option<&str>)>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let session = args.session.as_deref();
    let extra = [
        ("cas", args.cas.as_deref()),
        ("flags", put.and_then(|(_, flags)| flags)),
        ("acquire", session.filter(|_| args.state == State::Acquire)),
        ("release", session.filter(|_| args.state == State::Release)),
    ];
    let body = put.map(|(value, _)| byte_text::to_raw_bytes(value));
    let Some(response) =
        host.http_modify(&Request { body, ..build_request(args, method, &extra) })?
    else {
        return Ok(());
    };
    match (response.status, String::from_utf8_lossy(&response.body).trim()) {
        (Some(200), "false") => Err(Failure::new(format!(
            "Consul did not write {}: another client changed or locked it",
            args.key
        ))
        .into()),
        (Some(200), _) => Ok(()),
        _ => Err(response_failure(&response, "write", &args.key).into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server, merge_arguments, return_value_text};
    use protocol::arguments::Arguments;
    use serde_json::json;

    const ONE: &str = r#"[{"LockIndex":0,"Key":"web/port","Flags":0,"Value":"ODA=","CreateIndex":7,"ModifyIndex":9}]"#;

    fn port(server: &Server) -> u16 {
        server.url.rsplit(':').next().unwrap().parse().unwrap()
    }

    #[test]
    fn correct_values_are_left_unchanged() {
        let server = Server::start(&[
            ("/v1/kv/web/port", "200 OK", ONE),
            ("/v1/kv/web/port?dc=b", "403 Forbidden", "ACL not found"),
        ]);
        let mut harness = ModuleHarness::new();
        let (outcome, changes) = harness.assert_converges(
            &MODULE,
            json!({"key": "web/port", "value": "80", "host": "127.0.0.1", "port": port(&server)}),
        );
        assert_eq!(changes, []);
        assert!(
            return_value_text(&outcome, "data").contains("'Value': '80'"),
            "{}",
            return_value_text(&outcome, "data")
        );
        let output = harness.expect_failure(&MODULE, json!({"key": "web/port", "datacenter": "b", "host": "127.0.0.1", "port": port(&server)}));
        assert_eq!(output, "Consul cannot read web/port: 403 ACL not found");
    }

    #[test]
    fn writes_what_differs_and_plans_without_writing() {
        let server = Server::start(&[
            ("/v1/kv/web/port", "200 OK", ONE),
            ("/v1/kv/web/port?cas=9", "200 OK", "true\n"),
        ]);
        let args = |cas: &str| json!({"key": "web/port", "value": "81", "cas": cas, "token": "t", "host": "127.0.0.1", "port": port(&server)});
        let mut harness = ModuleHarness::new();
        let planned = harness.run(false, &MODULE, args("9"));
        assert!(
            server.requests().iter().all(|request| request.starts_with("GET ")),
            "a plan wrote"
        );
        let (_, changes) = harness.apply(&MODULE, args("9"));
        assert_eq!(planned.changes, changes);
        assert_eq!(
            (changes[0].action, changes[0].fields[0].before.disclosed().to_string().as_str()),
            (Action::Update, "80")
        );
        let put =
            server.requests().into_iter().find(|request| request.starts_with("PUT ")).unwrap();
        assert!(
            put.ends_with("\r\n\r\n81") && put.to_lowercase().contains("x-consul-token: t"),
            "{put}"
        );
        assert!(
            harness
                .expect_failure(&MODULE, args("3"))
                .starts_with("Consul cannot write web/port: 404")
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"key": "a", "state": "acquire"}))
                .contains("missing: session")
        );
    }

    #[test]
    fn removing_a_missing_key_changes_nothing() {
        let server = Server::start(&[]);
        let mut harness = ModuleHarness::new();
        let (_, changes) = harness.assert_converges(
            &MODULE,
            json!({"key": "gone", "state": "absent", "host": "127.0.0.1", "port": port(&server)}),
        );
        assert_eq!(changes, []);
    }

    #[test]
    fn locks_flags_and_encrypted_connections() {
        let existing = ONE
            .replace("\"Flags\":0", "\"Flags\":7")
            .replace("\"Key\"", "\"Session\":\"s1\",\"Key\"");
        let server = Server::start(&[
            ("/v1/kv/web/port", "200 OK", &existing),
            ("/v1/kv/web/port?flags=7&release=s1", "200 OK", "true"),
            ("/v1/kv/web/port?flags=7&acquire=s2", "200 OK", "false"),
        ]);
        let args = |more: Json| {
            merge_arguments(
                json!({"key": "web/port", "value": "80", "host": "127.0.0.1", "port": port(&server), "retrieve": false}),
                &more,
            )
        };
        let mut harness = ModuleHarness::new();
        let (outcome, changes) = harness.assert_converges(
            &MODULE,
            args(json!({"state": "acquire", "session": "s1", "flags": "7"})),
        );
        assert_eq!((changes.len(), return_value_text(&outcome, "data").as_str()), (0, "(none)"));
        let release = json!({"state": "release", "session": "s1", "value": null});
        let (_, changes) = harness.apply(&MODULE, args(release));
        assert_eq!(changes[0].fields[0].name, "session");
        let put =
            server.requests().into_iter().find(|request| request.starts_with("PUT ")).unwrap();
        assert!(
            put.contains("flags=7&release=s1") && put.ends_with("\r\n\r\n80"),
            "flags and value stay: {put}"
        );
        let output =
            harness.expect_failure(&MODULE, args(json!({"state": "acquire", "session": "s2"})));
        assert_eq!(output, "Consul did not write web/port: another client changed or locked it");
        let given =
            Value::from_json(&json!({"key": "a b", "scheme": "https", "ca_path": "/ca.pem"}));
        let request =
            build_request(&Args::parse("consul_kv", given.as_map().unwrap()).unwrap(), "GET", &[]);
        assert_eq!(
            (request.url.as_str(), request.ca_path),
            ("https://localhost:8500/v1/kv/a%20b", Some("/ca.pem".into()))
        );
    }

    #[test]
    fn a_malformed_response_is_not_a_missing_key() {
        let server = Server::start(&[("/v1/kv/web", "200 OK", "<html>")]);
        let args =
            json!({"key": "web", "state": "absent", "host": "127.0.0.1", "port": port(&server)});
        let output = ModuleHarness::new().expect_failure(&MODULE, args);
        assert!(output.starts_with("Consul's response for web is not a JSON list"), "{output}");
    }
}
