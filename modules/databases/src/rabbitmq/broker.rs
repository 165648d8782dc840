//! Access to a RabbitMQ broker, through `rabbitmqctl` on the broker's host or through the
//! management API from any host.
//!
//! Source: <https://www.rabbitmq.com/docs/management#http-api>.

use super::string_property;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use host::clients::docker::url_encode;
use host::clients::http::Request;
use host::{Command, Host};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha256, Sha512};
use std::collections::BTreeSet;

/// How a broker is reached.
#[derive(Debug, Clone)]
pub(super) enum Broker {
    /// Through `rabbitmqctl`, with this node name.
    Rabbitmqctl(String),
    /// Through the management API, with this base request, which has no path.
    ManagementApi(Box<Request>),
}

/// The resources that a broker can list. Each item is a map of properties.
#[derive(Debug, Clone, Copy)]
pub(super) enum Listing<'a> {
    Vhosts,
    /// The policies of this virtual host.
    Policies(&'a str),
    Users,
    /// The permissions of this user.
    Permissions(&'a str),
    /// The topic permissions of this user.
    TopicPermissions(&'a str),
}

/// An operation that changes a broker.
#[derive(Debug, Clone)]
pub(super) enum Operation<'a> {
    AddVhost(&'a str),
    DeleteVhost(&'a str),
    Trace {
        vhost: &'a str,
        on: bool,
    },
    SetPolicy {
        vhost: &'a str,
        name: &'a str,
        pattern: &'a str,
        apply_to: &'a str,
        priority: &'a str,
        definition: Json,
    },
    ClearPolicy {
        vhost: &'a str,
        name: &'a str,
    },
    /// Adds a user with this password. An empty password means none.
    AddUser(&'a str, &'a str),
    DeleteUser(&'a str),
    /// Sets an existing user's password. An empty password means none.
    SetPassword(&'a str, &'a str),
    SetTags(&'a str, &'a BTreeSet<String>),
    /// Sets a user's configure, write and read permissions in a virtual host.
    SetPermissions(&'a str, &'a str, &'a [String; 3]),
    ClearPermissions(&'a str, &'a str),
    /// Sets a user's write and read permissions for a topic exchange in a virtual host.
    SetTopicPermissions(&'a str, &'a str, &'a str, &'a [String; 2]),
    ClearTopicPermissions(&'a str, &'a str, &'a str),
}

impl Broker {
    /// Returns the task's broker: the one at `api` if given, otherwise the one on the host.
    pub(super) fn for_task(
        node: &str,
        api: Option<Request>,
        host: &mut Host,
    ) -> Result<Broker, ModuleError> {
        if let Some(api) = api {
            return Ok(Broker::ManagementApi(Box::new(api)));
        }
        if !host.has_program("rabbitmqctl") {
            return Err(host.missing_program_error(
                "rabbitmqctl",
                "install the package `rabbitmq-server`, or set `login_host` to use the management API",
            ));
        }
        Ok(Broker::Rabbitmqctl(node.to_string()))
    }

    /// Returns a resource's name for changes, with the broker's URL appended if it is reached
    /// through the management API.
    pub(super) fn resource_name(&self, name: &str) -> String {
        match self {
            Broker::Rabbitmqctl(_) => name.to_string(),
            Broker::ManagementApi(request) => format!("{name} at {}", request.url),
        }
    }

    pub(super) fn list(
        &self,
        listing: Listing<'_>,
        host: &mut Host,
    ) -> Result<Vec<Value>, ModuleError> {
        let (verb, options, operands, path): (_, &[&str], &[&str], _) = match &listing {
            Listing::Vhosts => ("list_vhosts", &[], &["name", "tracing"], vec!["vhosts"]),
            Listing::Policies(vhost) => {
                ("list_policies", &["-p", vhost], &[], vec!["policies", vhost])
            }
            Listing::Users => ("list_users", &[], &[], vec!["users"]),
            Listing::Permissions(user) => {
                ("list_user_permissions", &[], &[user], vec!["users", user, "permissions"])
            }
            Listing::TopicPermissions(user) => (
                "list_user_topic_permissions",
                &[],
                &[user],
                vec!["users", user, "topic-permissions"],
            ),
        };
        let json = match self {
            Broker::ManagementApi(request) => api_get(request, &path, host)?,
            Broker::Rabbitmqctl(node) => {
                let options: Vec<&str> =
                    options.iter().copied().chain(["--formatter=json"]).collect();
                let output = host.query(&rabbitmqctl(node, verb, &options, operands))?;
                if !output.success() {
                    let output_text = if output.stderr.is_empty() {
                        output.stdout_text()
                    } else {
                        output.stderr_text()
                    };
                    let message =
                        format!("the broker {node} failed to run `{verb}`: {}", output_text.trim());
                    return Err(host.defer_failure(Failure::new(message).with("rc", output.code)));
                }
                parse_listing(&output.stdout_text()).map_err(|why| {
                    ModuleError::failed(format!("`rabbitmqctl {verb}` did not return JSON: {why}"))
                })?
            }
        };
        let rows = json.as_array().ok_or_else(|| {
            ModuleError::failed(format!("the broker's response to `{verb}` is not a list"))
        })?;
        Ok(rows.iter().map(Value::from_json).collect())
    }

    /// Returns true if the user already has this password.
    pub(super) fn has_password(
        &self,
        user: &str,
        password: &str,
        host: &mut Host,
    ) -> Result<bool, ModuleError> {
        match self {
            Broker::Rabbitmqctl(node) => Ok(host
                .query(&with_password_on_stdin(
                    rabbitmqctl(node, "authenticate_user", &[], &[user]),
                    password,
                ))?
                .success()),
            Broker::ManagementApi(request) => {
                Ok(password_matches(&api_get(request, &["users", user], host)?, password))
            }
        }
    }

    /// Returns true if the task logs in to the management API as this user.
    pub(super) fn is_login_user(&self, user: &str) -> bool {
        matches!(self, Broker::ManagementApi(request) if request.login.as_ref().is_some_and(|(login_user, _)| login_user == user))
    }

    /// Returns a copy of this broker that logs in to the management API with another password.
    pub(super) fn with_password(&self, password: &str) -> Broker {
        match self {
            Broker::ManagementApi(request) => {
                let login =
                    request.login.as_ref().map(|(user, _)| (user.clone(), password.to_string()));
                Broker::ManagementApi(Box::new(Request { login, ..(**request).clone() }))
            }
            Broker::Rabbitmqctl(_) => self.clone(),
        }
    }

    /// Runs the operations in order, as part of a recorded change. If one changes the login's own
    /// password, the rest use the new password.
    pub(super) fn execute(
        &self,
        operations: &[Operation<'_>],
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        let mut broker = self.clone();
        for operation in operations {
            match &broker {
                Broker::Rabbitmqctl(node) => host.run_unrecorded(&operation.commands(node))?,
                Broker::ManagementApi(request) => operation.send(request, host)?,
            }
            // Later requests need the new password.
            if let Operation::SetPassword(user, password) = operation
                && broker.is_login_user(user)
            {
                broker = broker.with_password(password);
            }
        }
        Ok(())
    }
}

impl Operation<'_> {
    /// Returns the `rabbitmqctl` commands for this operation.
    fn commands(&self, node: &str) -> Vec<Command> {
        let run = |verb: &str, options: &[&str], operands: &[&str]| {
            rabbitmqctl(node, verb, options, operands)
        };
        let command = match self {
            Operation::AddVhost(name) => run("add_vhost", &[], &[name]),
            Operation::DeleteVhost(name) => run("delete_vhost", &[], &[name]),
            Operation::Trace { vhost, on } => {
                run(if *on { "trace_on" } else { "trace_off" }, &["-p", vhost], &[])
            }
            Operation::SetPolicy { vhost, name, pattern, apply_to, priority, definition } => run(
                "set_policy",
                &["-p", vhost, "--priority", priority, "--apply-to", apply_to],
                &[name, pattern, &definition.to_string()],
            ),
            Operation::ClearPolicy { vhost, name } => run("clear_policy", &["-p", vhost], &[name]),
            Operation::AddUser(name, password) => {
                let add = with_password_on_stdin(run("add_user", &[], &[name]), password);
                return [add]
                    .into_iter()
                    .chain(password.is_empty().then(|| run("clear_password", &[], &[name])))
                    .collect();
            }
            Operation::DeleteUser(name) => run("delete_user", &[], &[name]),
            Operation::SetPassword(name, "") => run("clear_password", &[], &[name]),
            Operation::SetPassword(name, password) => {
                with_password_on_stdin(run("change_password", &[], &[name]), password)
            }
            Operation::SetTags(name, tags) => run(
                "set_user_tags",
                &[],
                &[name]
                    .into_iter()
                    .copied()
                    .chain(tags.iter().map(String::as_str))
                    .collect::<Vec<_>>(),
            ),
            Operation::SetPermissions(vhost, user, [configure, write, read]) => {
                run("set_permissions", &["-p", vhost], &[user, configure, write, read])
            }
            Operation::ClearPermissions(vhost, user) => {
                run("clear_permissions", &["-p", vhost], &[user])
            }
            Operation::SetTopicPermissions(vhost, user, exchange, [write, read]) => {
                run("set_topic_permissions", &["-p", vhost], &[user, exchange, write, read])
            }
            Operation::ClearTopicPermissions(vhost, user, exchange) => {
                run("clear_topic_permissions", &["-p", vhost], &[user, exchange])
            }
        };
        vec![command]
    }

    /// Runs this operation through the management API.
    fn send(&self, base_request: &Request, host: &mut Host) -> Result<(), ModuleError> {
        let mut put =
            |path: &[&str], body: Json| api_write(base_request, "PUT", path, Some(body), host);
        match self {
            Operation::AddVhost(name) => put(&["vhosts", name], json!({})),
            Operation::Trace { vhost, on } => put(&["vhosts", vhost], json!({"tracing": on})),
            Operation::SetPolicy { vhost, name, pattern, apply_to, priority, definition } => {
                let priority: i64 = priority
                    .parse()
                    .map_err(|_| Failure::new(format!("priority: {priority:?} is not a number")))?;
                let body = json!({"pattern": pattern, "apply-to": apply_to, "priority": priority, "definition": definition});
                put(&["policies", vhost, name], body)
            }
            Operation::SetPermissions(vhost, user, [configure, write, read]) => put(
                &["permissions", vhost, user],
                json!({"configure": configure, "write": write, "read": read}),
            ),
            Operation::SetTopicPermissions(vhost, user, exchange, [write, read]) => put(
                &["topic-permissions", vhost, user],
                json!({"exchange": exchange, "write": write, "read": read}),
            ),
            Operation::AddUser(name, password) => {
                let mut body = password_body(password);
                body["tags"] = json!("");
                put(&["users", name], body)
            }
            // A PUT replaces the whole user, so resend the current tags.
            Operation::SetPassword(name, password) => {
                let mut body = password_body(password);
                body["tags"] = json!(
                    user_tags(&Value::from_json(&api_get(base_request, &["users", name], host)?))
                        .join(",")
                );
                api_write(base_request, "PUT", &["users", name], Some(body), host)
            }
            Operation::SetTags(name, tags) => {
                let user = api_get(base_request, &["users", name], host)?;
                let tags = tags.iter().cloned().collect::<Vec<_>>().join(",");
                let body = json!({"password_hash": user["password_hash"], "hashing_algorithm": user["hashing_algorithm"], "tags": tags});
                api_write(base_request, "PUT", &["users", name], Some(body), host)
            }
            Operation::DeleteVhost(name) => {
                api_write(base_request, "DELETE", &["vhosts", name], None, host)
            }
            Operation::ClearPolicy { vhost, name } => {
                api_write(base_request, "DELETE", &["policies", vhost, name], None, host)
            }
            Operation::DeleteUser(name) => {
                api_write(base_request, "DELETE", &["users", name], None, host)
            }
            Operation::ClearPermissions(vhost, user) => {
                api_write(base_request, "DELETE", &["permissions", vhost, user], None, host)
            }
            Operation::ClearTopicPermissions(vhost, user, exchange) => api_write(
                base_request,
                "DELETE",
                &["topic-permissions", vhost, user, exchange],
                None,
                host,
            ),
        }
    }
}

/// Parses the JSON list that `rabbitmqctl` printed, skipping the warnings that newer versions of
/// Erlang put before it.
fn parse_listing(output_text: &str) -> Result<Json, serde_json::Error> {
    let parsed = serde_json::from_str(output_text);
    let mut array_starts = output_text
        .match_indices('[')
        .map(|(at, _)| at)
        .filter(|at| *at == 0 || output_text.as_bytes()[at - 1] == b'\n');
    match parsed {
        Err(why) => {
            array_starts.find_map(|at| serde_json::from_str(&output_text[at..]).ok()).ok_or(why)
        }
        parsed => parsed,
    }
}

/// Builds a `rabbitmqctl` command. `operands` follow `--`, so they are never taken for options.
fn rabbitmqctl(node: &str, verb: &str, options: &[&str], operands: &[&str]) -> Command {
    // Omit `-n` for the default, so that `rabbitmqctl` also finds a node name set in the broker's
    // configuration.
    let node: &[&str] = if node == "rabbit" { &[] } else { &["-n", node] };
    let head = ["rabbitmqctl", "-q"]
        .into_iter()
        .chain(node.iter().copied())
        .chain([verb])
        .chain(options.iter().copied());
    Command::new(head.chain(["--"]).chain(operands.iter().copied()))
}

/// Passes the password to the command on stdin, which keeps it out of the process list.
fn with_password_on_stdin(command: Command, password: &str) -> Command {
    Command { stdin: Some(format!("{password}\n").into_bytes()), ..command }
}

/// Returns the password field for a user in the management API; an empty password becomes an empty
/// hash, which means none.
fn password_body(password: &str) -> Json {
    if password.is_empty() { json!({"password_hash": ""}) } else { json!({"password": password}) }
}

/// Returns the tags of a listed user. Older brokers list them as one comma-separated string.
pub(super) fn user_tags(user: &Value) -> Vec<String> {
    match user.get("tags").and_then(Value::as_list) {
        Some(list) => list.iter().map(ToString::to_string).collect(),
        None => string_property(user, "tags")
            .split(',')
            .filter(|tag| !tag.is_empty())
            .map(str::to_string)
            .collect(),
    }
}

/// Returns true if the user's hash matches this password. The hash is a four-byte salt followed by
/// the digest of salt and password.
fn password_matches(user: &Json, password: &str) -> bool {
    let stored =
        STANDARD.decode(user["password_hash"].as_str().unwrap_or_default()).unwrap_or_default();
    let Some((salt, hash)) = stored.split_at_checked(4) else { return false };
    let salted = [salt, password.as_bytes()].concat();
    match user["hashing_algorithm"].as_str().unwrap_or_default() {
        "rabbit_password_hashing_sha512" => Sha512::digest(salted).as_slice() == hash,
        _ => Sha256::digest(salted).as_slice() == hash,
    }
}

fn request(base_request: &Request, method: &str, path: &[&str], body: Option<Json>) -> Request {
    let path: Vec<String> = path.iter().map(|part| url_encode(part)).collect();
    Request {
        url: format!("{}/api/{}", base_request.url, path.join("/")),
        method: method.into(),
        headers: vec![("Content-Type".into(), "application/json".into())],
        body: body.map(|json| json.to_string().into_bytes()),
        ..base_request.clone()
    }
}

/// Sends a GET to the management API and returns the JSON. Fails unless the status is 200.
fn api_get(base_request: &Request, path: &[&str], host: &mut Host) -> Result<Json, ModuleError> {
    let response = host.send_read_only(&request(base_request, "GET", path, None))?;
    let json = serde_json::from_slice(&response.body).unwrap_or_default();
    if response.status == Some(200) {
        Ok(json)
    } else {
        Err(host.defer_failure(api_failure(base_request, response.status, &json)))
    }
}

/// Sends a request that changes something to the management API, and fails unless the status is
/// 2xx. In a plan, sends nothing.
fn api_write(
    base_request: &Request,
    method: &str,
    path: &[&str],
    body: Option<Json>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    match host.http_modify(&request(base_request, method, path, body))? {
        Some(response) if !matches!(response.status, Some(200..=299)) => Err(api_failure(
            base_request,
            response.status,
            &serde_json::from_slice(&response.body).unwrap_or_default(),
        )
        .into()),
        _ => Ok(()),
    }
}

fn api_failure(base_request: &Request, status: Option<u16>, json: &Json) -> Failure {
    let reason =
        ["reason", "error"].iter().find_map(|key| json[*key].as_str()).unwrap_or("no reason given");
    Failure::new(format!(
        "the broker at {} rejected the request: {} {reason}",
        base_request.url,
        status.unwrap_or(0)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server, merge_arguments};

    #[test]
    fn users_via_the_management_api() {
        let hash = STANDARD
            .encode([&[1, 2, 3, 4][..], &Sha256::digest(b"\x01\x02\x03\x04secret")].concat());
        let joe = json!({"name": "joe", "password_hash": hash, "hashing_algorithm": "rabbit_password_hashing_sha256", "tags": ["management"]});
        let rights = r#"[{"user":"joe","vhost":"/","configure":"^$","write":"^$","read":"^$"}]"#;
        let (users, joe) = (json!([joe]).to_string(), joe.to_string());
        let server = Server::start(&[
            ("/api/users", "200 OK", &users),
            ("/api/users/joe", "200 OK", &joe),
            ("/api/users/joe/permissions", "200 OK", rights),
            ("/api/users/joe/topic-permissions", "200 OK", "[]"),
        ]);
        let port = server.url.rsplit(':').next().unwrap();
        let args = |more: Json| {
            merge_arguments(
                json!({"user": "joe", "login_host": "127.0.0.1", "login_port": port, "login_user": "admin", "login_password": "pw",
                "update_password": "always", "password": "secret", "tags": "management"}),
                &more,
            )
        };
        let mut harness = ModuleHarness::new();
        assert_eq!(harness.assert_converges(&super::super::user::MODULE, args(json!({}))).1, []);
        let planned = harness
            .run(false, &super::super::user::MODULE, args(json!({"password": "other"})))
            .changes;
        assert_eq!(planned[0].fields[0].name, "password");
        assert!(
            server.requests().iter().all(|request| request.starts_with("GET ")),
            "a plan wrote"
        );
        harness.run(true, &super::super::user::MODULE, args(json!({"tags": "monitoring"})));
        let put = server
            .requests()
            .into_iter()
            .find(|request| request.starts_with("PUT /api/users/joe "))
            .unwrap();
        assert!(
            put.contains(&hash) && put.contains(r#""tags":"monitoring""#),
            "a user keeps the password with other tags: {put}"
        );
    }

    #[test]
    fn warnings_before_a_list() {
        for output in
            ["[1]\n", "Warning: the module x is [deprecated]\n[1]\n", "[warning] x\n[1]\n"]
        {
            assert_eq!(parse_listing(output).ok(), Some(json!([1])), "{output}");
        }
        assert!(parse_listing("Error").is_err());
    }

    #[test]
    fn changing_the_own_password_switches_to_the_new_one() {
        let joe = r#"{"name": "joe", "password_hash": "", "tags": ["administrator"]}"#;
        let rights = r#"[{"user":"joe","vhost":"/","configure":"^$","write":"^$","read":"^$"}]"#;
        let server = Server::start(&[
            ("/api/users", "200 OK", &format!("[{joe}]")),
            ("/api/users/joe", "200 OK", joe),
            ("/api/users/joe/permissions", "200 OK", rights),
            ("/api/users/joe/topic-permissions", "200 OK", "[]"),
        ]);
        let port = server.url.rsplit(':').next().unwrap();
        let args = json!({"user": "joe", "login_host": "127.0.0.1", "login_port": port, "login_user": "joe", "login_password": "old",
            "update_password": "always", "password": "new", "tags": "administrator"});
        let mut harness = ModuleHarness::new();
        harness.run(true, &super::super::user::MODULE, args.clone()).result.expect("it works");
        let seen = server.requests();
        let put =
            seen.iter().position(|request| request.starts_with("PUT ")).expect("another password");
        let (old, new) = (STANDARD.encode("joe:old"), STANDARD.encode("joe:new"));
        assert!(
            seen[..=put].iter().all(|request| request.contains(&old))
                && seen[put + 1..].iter().all(|request| request.contains(&new))
        );
        assert!(seen.len() > put + 1, "it is looked at afterwards");
        // A login cannot remove its own administrator tag.
        let output = harness.expect_failure(
            &super::super::user::MODULE,
            merge_arguments(args, &json!({"tags": []})),
        );
        assert!(output.contains("would no longer be an administrator"), "{output}");
    }
}
