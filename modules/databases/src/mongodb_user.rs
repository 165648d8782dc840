//! The `mongodb_user` module: manages MongoDB users.

use crate::arguments;
use contract::module;
use host::clients::docker::url_encode;
use host::{Command, Host, Output};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::{Value as Json, json};
use std::collections::BTreeSet;
use std::path::PathBuf;

const KIND: &str = Kind::MongodbUser.name();

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum UpdatePassword { Always = "always", OnCreate = "on_create" } }
choices! { pub enum Mechanism { Sha256 = "SCRAM-SHA-256", Sha1 = "SCRAM-SHA-1", X509 = "MONGODB-X509", Gssapi = "GSSAPI", Plain = "PLAIN" } }
choices! { pub enum Certificates { None = "CERT_NONE", Optional = "CERT_OPTIONAL", Required = "CERT_REQUIRED" } }

arguments! {
    pub struct Args {
        /// The user name.
        name ["user"]: String,
        /// The database that the user belongs to.
        database ["db"]: String,
        /// The user's password.
        password ["pass"]: Option<String>,
        /// Whether to update an existing user's password if it differs (`always`), or set it only
        /// for a new user (`on_create`).
        update_password: UpdatePassword = UpdatePassword::Always,
        /// The user's roles: names of roles in `database`, or dictionaries with `db` and `role`.
        /// All other roles are revoked. If omitted, the roles are left unchanged.
        roles: Option<Vec<Value>>,
        /// Whether the user should exist.
        state: State = State::Present,
        /// The user to log in as.
        login_user: Option<String>,
        /// The password for `login_user`.
        login_password: Option<String>,
        /// The server's host.
        login_host: String = "localhost".to_string(),
        /// The server's port.
        login_port: u16 = 27017,
        /// The database that `login_user` belongs to.
        login_database: String = "admin".to_string(),
        /// The name of the replica set. If set, the shell connects to its primary.
        replica_set: Option<String>,
        /// The authentication mechanism.
        auth_mechanism: Option<Mechanism>,
        /// Additional connection URI options, as `KEY=VALUE` strings or dictionaries.
        connection_options: Vec<Value> = Vec::new(),
        /// If true, connect with TLS.
        ssl ["tls"]: bool = false,
        /// A file with the CA certificates to trust.
        ssl_ca_certs ["tlsCAFile"]: Option<String>,
        /// Any value other than `CERT_REQUIRED` disables verification of the server's certificate
        /// (insecure).
        ssl_cert_reqs ["tlsAllowInvalidCertificates"]: Certificates = Certificates::Required,
        /// A file with the client certificate and its private key.
        ssl_certfile ["tlsCertificateKeyFile"]: Option<String>,
        /// Must be empty: encrypted private keys are not supported.
        ssl_pem_passphrase ["tlsCertificateKeyFilePassword"]: Option<String> => Rejected,
        /// Must be empty: the MongoDB shell expects the key in `ssl_certfile`.
        ssl_keyfile: Option<String>,
        /// Must be empty: certificate revocation lists are not supported.
        ssl_crlfile: Option<String> => Rejected,
        /// A marker file that is written after the first user is created without a login. If it
        /// exists and `login_user` is not set, the task does nothing.
        create_for_localhost_exception: Option<PathBuf>,
        /// Accepted but ignored: the connection URI carries what MongoDB Atlas needs.
        atlas_auth: bool = false => Ignored,
        /// Accepted but ignored: the shell and the server check each other's versions.
        strict_compatibility: bool = true => NoEffect,
    }
}

module! {
    name: "mongodb_user", collection: "community.mongodb", aliases: [], effects: World,
    traits: [checked_without = &["password"], changes_omit_secrets, client_programs = &["mongosh", "mongo"]],
    resources: |task| task.resources(Kind::MongodbUser, "{database}.{name}"),
    doc: "Manages MongoDB users through the `mongosh` or `mongo` shell on the task's host. \
          Passwords reach the shell in a file that only the current user can read. Tested against \
          a mock shell, not a real server.",
    examples: [
        r#"{"database": "shop", "name": "app", "password": "changeme", "roles": "readWrite"}"#,
        r#"{"database": "shop", "name": "app", "state": "absent"}"#,
    ],
}

/// A user on the server: their roles as `ROLE@DATABASE`, and whether the task's password matches
/// theirs.
#[derive(Debug, Clone, PartialEq, Eq)]
struct User {
    roles: BTreeSet<String>,
    password_matches: bool,
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let outcome = Outcome::new().with("user", args.name.as_str());
    if args.login_user.is_some() != args.login_password.is_some()
        && args.auth_mechanism != Some(Mechanism::X509)
    {
        return Err(ModuleError::failed(
            "when supplying login arguments, both login_user and login_password must be provided",
        ));
    }
    let localhost_marker =
        args.create_for_localhost_exception.as_ref().filter(|_| args.login_user.is_none());
    if let Some(file) = localhost_marker
        && host.files().stat_followed(file)?.is_some()
    {
        return Ok(outcome);
    }
    let qualified_name = format!("{}.{}", args.database, args.name);
    let existing = match host.planned_state(KIND, &qualified_name) {
        Some(Value::Null) => None,
        Some(planned) => Some(User {
            roles: planned.as_list().unwrap_or_default().iter().map(ToString::to_string).collect(),
            password_matches: true,
        }),
        None => read_user(args, host)?,
    };
    let user = json!(args.name);
    if args.state == State::Absent {
        if existing.is_some() {
            let change = Change::new(Action::Delete, Kind::MongodbUser, qualified_name).field(
                "state",
                "present",
                Value::Null,
            );
            host.perform_change(change, Value::Null, |host| {
                run_script(args, &format!("target.dropUser({user});"), host)
            })?;
        }
        return Ok(outcome);
    }
    let roles = args.roles.as_ref().map(|roles| qualified_roles(roles, &args.database));
    let role_documents: Vec<Json> = roles
        .iter()
        .flatten()
        .filter_map(|role| role.rsplit_once('@'))
        .map(|(role, db)| json!({"role": role, "db": db}))
        .collect();
    let secret = |password: &str| Value::str(password).into_secret();
    let (change, script) = match &existing {
        None => {
            let mut account = json!({"user": args.name, "roles": role_documents});
            let mut change = Change::new(
                Action::Create,
                Kind::MongodbUser,
                qualified_name.as_str(),
            )
            .field("state", Value::Null, "present");
            if let Some(password) = &args.password {
                account["pwd"] = json!(password);
                change = change.field("password", Value::Null, secret(password));
            }
            (
                change.field("roles", Value::Null, roles_value(roles.as_ref())),
                format!("target.createUser({account});"),
            )
        }
        Some(current) => {
            let (mut change, mut update) = (
                Change::new(Action::Update, Kind::MongodbUser, qualified_name.as_str()),
                json!({}),
            );
            if let Some(password) = args.password.as_ref().filter(|_| {
                args.update_password == UpdatePassword::Always && !current.password_matches
            }) {
                update["pwd"] = json!(password);
                change = change.field("password", secret("(another one)"), secret(password));
            }
            if roles.as_ref().is_some_and(|roles| *roles != current.roles) {
                update["roles"] = json!(role_documents);
                change = change.field(
                    "roles",
                    roles_value(Some(&current.roles)),
                    roles_value(roles.as_ref()),
                );
            }
            if change.fields.is_empty() {
                return Ok(outcome);
            }
            (change, format!("target.updateUser({user}, {update});"))
        }
    };
    let new_roles = roles.or_else(|| existing.map(|current| current.roles)).unwrap_or_default();
    host.perform_change(change, roles_value(Some(&new_roles)), |host| {
        run_script(args, &script, host)
    })?;
    if let Some(file) = localhost_marker {
        use host::files::{Content, DesiredPath, Entry};
        host.files().converge(
            file,
            &DesiredPath {
                entry: Some(Entry::File(Content::of(Vec::new()))),
                ..DesiredPath::default()
            },
        )?;
    }
    Ok(outcome)
}

/// Converts roles to a list value; `None` gives an empty list.
fn roles_value(roles: Option<&BTreeSet<String>>) -> Value {
    Value::list(roles.into_iter().flatten().map(Value::str))
}

/// Normalises the task's roles to `ROLE@DATABASE`, with `database` as the default.
fn qualified_roles(roles: &[Value], database: &str) -> BTreeSet<String> {
    let text = |role: &Value| match role.as_map() {
        Some(map) => format!(
            "{}@{}",
            map.get("role").cloned().unwrap_or_default(),
            map.get("db").map_or_else(|| database.into(), ToString::to_string)
        ),
        None => format!("{role}@{database}"),
    };
    roles.iter().filter(|role| role.truthy()).map(text).collect()
}

/// Builds the `mongodb://` connection URI, without credentials. Fails on unsupported TLS options.
fn connection_uri(args: &Args) -> Result<String, ModuleError> {
    let mut options: Vec<String> = args
        .replica_set
        .iter()
        .filter(|name| !name.is_empty())
        .map(|name| format!("replicaSet={}", url_encode(name)))
        .collect();
    if args.ssl {
        options.push("tls=true".into());
        options
            .extend(args.ssl_ca_certs.iter().map(|file| format!("tlsCAFile={}", url_encode(file))));
        options.extend(
            args.ssl_certfile
                .iter()
                .map(|file| format!("tlsCertificateKeyFile={}", url_encode(file))),
        );
        options.extend(
            (args.ssl_cert_reqs != Certificates::Required)
                .then(|| "tlsAllowInvalidCertificates=true".into()),
        );
    }
    for option in &args.connection_options {
        match option.as_map() {
            Some(map) => options.extend(map.iter().map(|(key, value)| format!("{key}={value}"))),
            None => options.push(option.to_string()),
        }
    }
    for (given, name) in [
        (&args.ssl_keyfile, "ssl_keyfile"),
        (&args.ssl_crlfile, "ssl_crlfile"),
        (&args.ssl_pem_passphrase, "ssl_pem_passphrase"),
    ] {
        if given.as_ref().is_some_and(|text| !text.is_empty()) {
            return Err(Failure::new(format!("`{name}` is not supported"))
                .hint("`ssl_certfile` can also contain the unencrypted key")
                .into());
        }
    }
    let query = if options.is_empty() { String::new() } else { format!("?{}", options.join("&")) };
    Ok(format!("mongodb://{}:{}/{query}", args.login_host, args.login_port))
}

/// Returns the JavaScript statement that logs in, or `None` without user and password. It checks
/// the result, as the older shell returns 0 where the newer one throws.
fn login_statement(args: &Args) -> Option<String> {
    let mut login =
        json!({"user": args.login_user.as_ref()?, "pwd": args.login_password.as_ref()?});
    if let Some(mechanism) = args.auth_mechanism {
        login["mechanism"] = json!(mechanism.word());
    }
    let database = json!(args.login_database);
    Some(format!(
        "if (!db.getSiblingDB({database}).auth({login})) {{ throw new Error('Authentication failed.'); }}\n"
    ))
}

/// Writes `script` to a private file and passes `run` the `mongosh` or `mongo` command that
/// executes it. The script runs after the login, with `target` set to the user's database.
fn with_mongo_shell(
    args: &Args,
    script: &str,
    host: &mut Host,
    run: impl FnOnce(&mut Host, &Command) -> Result<Option<Output>, ModuleError>,
) -> Result<Option<Output>, ModuleError> {
    let Some(program) = ["mongosh", "mongo"].into_iter().find(|program| host.has_program(program))
    else {
        return Err(host.missing_program_error("mongosh", "install the package `mongodb-mongosh`"));
    };
    let mut lines = login_statement(args).unwrap_or_default();
    lines += &format!("var target = db.getSiblingDB({});\n{script}\n", json!(args.database));
    let address = connection_uri(args)?;
    host.with_private_file("task.js", lines.as_bytes(), |host, file| {
        run(
            host,
            &Command::new([program, "--quiet", "--norc", &address, &file.display().to_string()]),
        )
    })
}

/// Returns the user's roles and whether the task's password is theirs. Returns `None` if the user
/// does not exist, or if the server demands a login and the task, which creates the user, has none.
fn read_user(args: &Args, host: &mut Host) -> Result<Option<User>, ModuleError> {
    let password = args.password.as_ref().map_or_else(
        || "false".to_string(),
        |password| {
            let login = json!({"user": args.name, "pwd": password});
            format!("(function() {{ try {{ return !!target.auth({login}); }} catch (e) {{ return false; }} }})()")
        },
    );
    let script = format!(
        "var user = target.getUser({});\nprint('engine ' + JSON.stringify({{user: user, password: user ? {password} : false}}));",
        json!(args.name)
    );
    let output =
        with_mongo_shell(args, &script, host, |host, command| host.query(command).map(Some))?
            .unwrap_or_default();
    let text = output.stdout_text() + &output.stderr_text();
    if !output.success() {
        // Nobody can log in until the first user exists. Creating the user shows whether that is
        // the cause, but nothing would show that a user is absent.
        let needs_authentication = args.login_user.is_none()
            && args.state != State::Absent
            && (text.contains("requires authentication") || text.contains("not authorized"));
        if needs_authentication {
            return Ok(None);
        }
        return Err(host.defer_failure(
            Failure::new(format!("cannot read the MongoDB users: {}", error_line(&text)))
                .with("rc", output.code),
        ));
    }
    let result_line = text.lines().find_map(|line| line.trim().strip_prefix("engine "));
    let json: Json = serde_json::from_str(result_line.unwrap_or_default()).map_err(|_| {
        ModuleError::failed(format!("the MongoDB shell reports: {}", error_line(&text)))
    })?;
    if json["user"].is_null() {
        return Ok(None);
    }
    let roles = json["user"]["roles"].as_array().into_iter().flatten();
    let roles = roles.map(|role| {
        format!(
            "{}@{}",
            role["role"].as_str().unwrap_or_default(),
            role["db"].as_str().unwrap_or_default()
        )
    });
    Ok(Some(User { roles: roles.collect(), password_matches: json["password"] == true }))
}

/// Runs a script that changes something in the MongoDB shell. Fails with the shell's error line.
fn run_script(args: &Args, script: &str, host: &mut Host) -> Result<(), ModuleError> {
    let output = with_mongo_shell(args, script, host, |host, command| host.run_mutating(command))?
        .unwrap_or_default();
    if output.success() {
        return Ok(());
    }
    Err(Failure::new(format!(
        "MongoDB rejected the command: {}",
        error_line(&(output.stdout_text() + &output.stderr_text()))
    ))
    .with("rc", output.code)
    .into())
}

/// Returns the first line that contains `Error`, otherwise the last non-empty line.
fn error_line(text: &str) -> &str {
    let lines = || text.lines().map(str::trim).filter(|line| !line.is_empty());
    lines().find(|line| line.contains("Error")).or_else(|| lines().next_back()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use host::ModuleRun;
    use protocol::arguments::Arguments;

    /// A mock shell that stores its only user's roles and password in a file.
    const SHELL: &str = r#"#!/bin/sh
here=$(dirname "$0")
for file; do :; done
text=$(cat "$file")
case "$text" in
  *createUser*|*updateUser*) echo "$text" >"$here/user" ;;
  *dropUser*) rm "$here/user" ;;
  *) if [ -e "$here/user" ]; then
       role=$(sed -n 's/.*"role":"\([a-zA-Z]*\)".*/\1/p' "$here/user"); password=$(sed -n 's/.*"pwd":"\([a-z]*\)".*/\1/p' "$here/user")
       case "$text" in *"\"pwd\":\"$password\""*) same=true ;; *) same=false ;; esac
       echo "engine {\"user\": {\"roles\": [{\"role\": \"$role\", \"db\": \"shop\"}]}, \"password\": $same}"
     else echo 'engine {"user": null, "password": false}'; fi ;;
esac
"#;

    #[test]
    fn a_denied_lookup_does_not_prove_that_a_user_is_absent() {
        let mut harness = ModuleHarness::new();
        harness.install_program(
            "bin/mongosh",
            "#!/bin/sh\necho 'Error: usersInfo requires authentication'; exit 1\n",
        );
        let path = harness.path("bin").display().to_string();
        let given =
            Value::from_json(&json!({"database": "shop", "name": "app", "state": "absent"}));
        let args = Args::parse("mongodb_user", given.as_map().unwrap()).unwrap();
        harness.host.begin_module_run(ModuleRun::new(true, vec![("PATH".into(), path)]));
        let result = converge(&args, &mut harness.host);
        assert!(
            matches!(result, Err(ModuleError::Failed(failure)) if failure.message.contains("cannot read"))
        );
    }

    #[test]
    fn users_are_created_changed_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("bin/mongosh", SHELL);
        let path = format!("{}:/usr/bin:/bin", harness.path("bin").display());
        let first = harness.path("first");
        let mut run = |more: Json| {
            let given = merge_arguments(json!({"database": "shop", "name": "app"}), &more);
            let given = Value::from_json(&given);
            let args = Args::parse("mongodb_user", given.as_map().unwrap()).expect("valid");
            let fields = [false, true, true].map(|live| {
                harness
                    .host
                    .begin_module_run(ModuleRun::new(live, vec![("PATH".into(), path.clone())]));
                converge(&args, &mut harness.host).expect("it works");
                let changes = harness.host.finish_module_run();
                harness.host.clear_overlay();
                changes
                    .iter()
                    .flat_map(|change| &change.fields)
                    .map(|field| field.name.clone())
                    .collect::<Vec<_>>()
                    .join(" ")
            });
            assert_eq!(
                (&fields[0], fields[2].as_str()),
                (&fields[1], ""),
                "the plan is what happens, once: {more}"
            );
            fields[0].clone()
        };
        assert_eq!(run(json!({"password": "one", "roles": "read"})), "state password roles");
        assert_eq!(run(json!({"password": "two", "update_password": "on_create"})), "");
        assert_eq!(run(json!({"password": "two", "roles": ["readWrite"]})), "password roles");
        assert_eq!(run(json!({"state": "absent"})), "state");
        // A server's first user is created once, without a login.
        let file = first.display().to_string();
        assert!(
            run(json!({"password": "one", "create_for_localhost_exception": file}))
                .starts_with("state password roles state")
        );
        assert_eq!(run(json!({"password": "two", "create_for_localhost_exception": file})), "");
    }

    #[test]
    fn roles_have_their_database() {
        let roles = [
            Value::str("read"),
            Value::map([("db", Value::str("local")), ("role", Value::str("read"))]),
        ];
        assert_eq!(
            qualified_roles(&roles, "shop").into_iter().collect::<Vec<_>>(),
            ["read@local", "read@shop"]
        );
    }

    #[test]
    fn urls_and_logins() {
        let args = |more: Json| {
            let given = merge_arguments(json!({"database": "shop", "name": "app"}), &more);
            Args::parse("mongodb_user", Value::from_json(&given).as_map().unwrap()).unwrap()
        };
        let root = json!({"login_user": "root", "login_password": "x", "login_database": "staff", "auth_mechanism": "SCRAM-SHA-1"});
        let login = login_statement(&args(root)).unwrap();
        assert!(
            login.contains(r#"db.getSiblingDB("staff").auth("#)
                && login.contains(r#""mechanism":"SCRAM-SHA-1""#),
            "{login}"
        );
        let address = |more: Json| super::connection_uri(&args(more));
        assert_eq!(
            address(json!({"atlas_auth": true, "strict_compatibility": false})).unwrap(),
            "mongodb://localhost:27017/"
        );
        let given = json!({"login_host": "db", "replica_set": "rs0", "connection_options": ["w=1", {"appName": "x"}], "ssl": true,
            "ssl_ca_certs": "/ca.pem", "ssl_certfile": "/own.pem", "ssl_cert_reqs": "CERT_NONE"});
        let options = "replicaSet=rs0&tls=true&tlsCAFile=%2Fca.pem&tlsCertificateKeyFile=%2Fown.pem&tlsAllowInvalidCertificates=true";
        assert_eq!(address(given).unwrap(), format!("mongodb://db:27017/?{options}&w=1&appName=x"));
        for refused in ["ssl_keyfile", "ssl_crlfile", "ssl_pem_passphrase"] {
            assert!(address(json!({refused: "x"})).is_err());
        }
    }
}
