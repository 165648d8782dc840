//! The `etcd3` module: manages keys in etcd.
//!
//! Source: <https://etcd.io/docs/v3.4/dev-guide/api_grpc_gateway/>.

use crate::arguments;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::module;
use host::Host;
use host::clients::http::{Request, Response};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::withheld::withhold_old_value;
use protocol::{byte_text, choices};
use serde_json::{Value as Json, json};
use std::path::PathBuf;
use std::time::Duration;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// The key.
        key: String,
        /// The value to store.
        value: String,
        /// Whether the key should exist.
        state: State,
        /// The host of the etcd member.
        host: String = "localhost".to_string(),
        /// The port of the etcd member.
        port: u16 = 2379,
        /// The user to authenticate as.
        user: Option<String>,
        /// The password for `user`.
        password: Option<String>,
        /// The CA certificates to trust. Enables TLS.
        ca_cert: Option<PathBuf>,
        /// The client certificate.
        client_cert: Option<PathBuf>,
        /// The private key for `client_cert`.
        client_key: Option<PathBuf>,
        /// The request timeout in seconds.
        timeout: Option<u64>,
    }
}

module! {
    name: "etcd3", collection: "community.general", aliases: [], effects: World,
    resources: |task| task.resources(Kind::EtcdKey, "{key}"),
    doc: "Manages keys in etcd through its HTTP gateway, which requires etcd 3.4 or later.",
    examples: [r#"{"key": "web/port", "value": "80", "state": "present"}"#, r#"{"key": "web/port", "value": "", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.user.is_some() != args.password.is_some() {
        return Err(ModuleError::failed("parameters are required together: user, password"));
    }
    if args.client_cert.is_some() != args.client_key.is_some() {
        return Err(ModuleError::failed(
            "parameters are required together: client_cert, client_key",
        ));
    }
    let token = login(args, host)?;
    let existing = match host.planned_state("etcd key", &args.key) {
        Some(planned_state) => planned_state.as_str().map(str::to_string),
        None => read(args, token.as_deref(), host)?,
    };
    let outcome = Outcome::new().with("key", args.key.as_str()).with("old_value", existing.clone());
    let wanted = (args.state == State::Present).then(|| args.value.clone());
    if existing == wanted {
        return Ok(outcome);
    }
    let action = match (&existing, &wanted) {
        (None, _) => Action::Create,
        (_, None) => Action::Delete,
        _ => Action::Update,
    };
    let mut change = Change::new(action, Kind::EtcdKey, args.key.as_str()).field(
        "value",
        existing,
        wanted.clone(),
    );
    withhold_old_value(&mut change, "value");
    host.perform_change(change, wanted.clone().into(), |host| {
        let key = STANDARD.encode(&args.key);
        let request = match &wanted {
            Some(value) => build_post_request(
                args,
                token.as_deref(),
                "kv/put",
                &json!({"key": key, "value": STANDARD.encode(byte_text::to_raw_bytes(value))}),
            ),
            None => {
                build_post_request(args, token.as_deref(), "kv/deleterange", &json!({"key": key}))
            }
        };
        match host.http_modify(&request)? {
            Some(response) => parse_response(&response, &format!("etcd cannot write {}", args.key))
                .map(|_| ())
                .map_err(ModuleError::from),
            None => Ok(()),
        }
    })?;
    Ok(outcome)
}

/// Builds, without sending it, a JSON POST request for a path of etcd's `/v3` gateway.
fn build_post_request(args: &Args, token: Option<&str>, path: &str, body: &Json) -> Request {
    let scheme =
        if args.ca_cert.is_some() || args.client_cert.is_some() { "https" } else { "http" };
    let mut headers = vec![("Content-Type".to_string(), "application/json".to_string())];
    headers.extend(token.map(|token| ("Authorization".to_string(), token.to_string())));
    Request {
        method: "POST".into(),
        headers,
        body: Some(body.to_string().into_bytes()),
        timeout: Duration::from_secs(args.timeout.unwrap_or(30)),
        use_proxy: false,
        ca_path: args.ca_cert.clone(),
        client_certificate: args
            .client_cert
            .clone()
            .map(|certificate| (certificate, args.client_key.clone())),
        ..Request::get(&format!("{scheme}://{}:{}/v3/{path}", args.host, args.port))
    }
}

/// Returns the JSON of a response with status 200, otherwise a failure that begins with `context`.
fn parse_response(response: &Response, context: &str) -> Result<Json, Failure> {
    let json: Json = serde_json::from_slice(&response.body).unwrap_or_default();
    match response.status {
        Some(200) if json.is_object() => Ok(json),
        Some(200) => Err(Failure::new(format!("{context}: the response is not a JSON object"))
            .hint("check that `host` and `port` are those of etcd")),
        Some(404) => Err(Failure::new(format!("{context}: the server has no HTTP gateway at /v3"))
            .hint("the gateway requires etcd 3.4 or later")),
        status => {
            let message = ["message", "error"]
                .iter()
                .find_map(|key| json[*key].as_str())
                .unwrap_or("no reason given")
                .to_string();
            Err(Failure::new(format!("{context}: {} {message}", status.unwrap_or(0))))
        }
    }
}

/// Authenticates and returns the token, or `None` if no user is given. A login changes no key, so
/// plans do it too.
fn login(args: &Args, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let (Some(user), Some(password)) = (&args.user, &args.password) else { return Ok(None) };
    let response = host.send_read_only(&build_post_request(
        args,
        None,
        "auth/authenticate",
        &json!({"name": user, "password": password}),
    ))?;
    let json = parse_response(&response, &format!("etcd rejected the login of {user}"))
        .map_err(|failure| host.defer_failure(failure))?;
    Ok(json["token"].as_str().map(str::to_string))
}

fn read(args: &Args, token: Option<&str>, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let response = host.send_read_only(&build_post_request(
        args,
        token,
        "kv/range",
        &json!({"key": STANDARD.encode(&args.key)}),
    ))?;
    let json = parse_response(&response, &format!("etcd cannot read {}", args.key))
        .map_err(|failure| host.defer_failure(failure))?;
    // etcd omits the `value` field if the value is empty.
    let found = json["kvs"]
        .as_array()
        .and_then(|all| all.first())
        .map(|entry| entry["value"].as_str().unwrap_or_default().to_string());
    Ok(found
        .map(|encoded| byte_text::decode_lossless(&STANDARD.decode(encoded).unwrap_or_default())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server};
    use protocol::value::Value;

    fn args(server: &Server, value: &str, state: &str) -> Json {
        let port: u16 = server.url.rsplit(':').next().unwrap().parse().unwrap();
        json!({"key": "a", "value": value, "state": state, "host": "127.0.0.1", "port": port})
    }

    #[test]
    fn plans_only_read() {
        let one = r#"{"header":{"revision":"5"},"kvs":[{"key":"YQ==","create_revision":"2","value":"MQ=="}],"count":"1"}"#;
        let server = Server::start(&[
            ("/v3/kv/range", "200 OK", one),
            ("/v3/kv/put", "200 OK", "{}"),
            ("/v3/kv/deleterange", "200 OK", "{}"),
        ]);
        let mut harness = ModuleHarness::new();
        assert_eq!(harness.assert_converges(&MODULE, args(&server, "1", "present")).1, []);
        for (value, state, action) in
            [("2", "present", Action::Update), ("", "absent", Action::Delete)]
        {
            let planned = harness.run(false, &MODULE, args(&server, value, state)).changes;
            let wrote = server.requests().len();
            let (outcome, changes) = harness.apply(&MODULE, args(&server, value, state));
            assert_eq!((&planned, planned[0].action), (&changes, action));
            assert_eq!(outcome.returns["old_value"], Value::str("1"));
            assert!(server.requests().len() > wrote + 1, "apply wrote nothing");
        }
        assert!(
            server.requests().iter().any(|r| r.starts_with("POST /v3/kv/put")
                && r.ends_with(r#"{"key":"YQ==","value":"Mg=="}"#))
        );
    }

    #[test]
    fn another_service_does_not_prove_that_a_key_is_absent() {
        let server = Server::start(&[("/v3/kv/range", "200 OK", "<html>")]);
        let run = ModuleHarness::new().run(true, &MODULE, args(&server, "", "absent"));
        assert!(
            matches!(run.result, Err(ModuleError::Failed(failure)) if failure.message.contains("JSON"))
        );
    }

    #[test]
    fn refusals() {
        let server = Server::start(&[(
            "/v3/kv/range",
            "400 Bad Request",
            r#"{"error":"etcdserver: user name is empty","code":3}"#,
        )]);
        let mut harness = ModuleHarness::new();
        assert_eq!(
            harness.expect_failure(&MODULE, args(&server, "1", "present")),
            "etcd cannot read a: 400 etcdserver: user name is empty"
        );
        let mut half = args(&server, "1", "present");
        half["user"] = json!("root");
        assert!(harness.expect_failure(&MODULE, half).contains("required together"));
    }

    #[test]
    fn the_password_is_exchanged_for_a_token() {
        let server = Server::start(&[
            ("/v3/auth/authenticate", "200 OK", r#"{"token":"t0k"}"#),
            ("/v3/kv/range", "200 OK", "{}"),
        ]);
        let mut login = args(&server, "", "absent");
        login["user"] = json!("root");
        login["password"] = json!("s3cret");
        ModuleHarness::new().apply(&MODULE, login);
        let seen = server.requests();
        assert!(seen[0].ends_with(r#"{"name":"root","password":"s3cret"}"#), "{seen:?}");
        assert!(seen[1].to_lowercase().contains("authorization: t0k"), "{seen:?}");
    }
}
