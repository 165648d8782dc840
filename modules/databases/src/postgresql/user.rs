//! The `postgresql_user` module: manages PostgreSQL roles.

use super::{Client, comment_on_sql, quote_identifier, quote_literal};
use crate::arguments;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use contract::module;
use data_encoding::HEXLOWER;
use hmac::{Hmac, KeyInit, Mac};
use host::Host;
use md5::{Digest, Md5};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use sha2::Sha256;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// The role name.
        name ["user"]: String,
        /// Whether the role should exist.
        state: State = State::Present,
        /// The password, in plaintext or as an MD5 or SCRAM hash.
        password: Option<String>,
        /// Accepted but ignored: servers always store passwords as hashes.
        encrypted: bool = true => NoEffect,
        /// If true, do not change the password of an existing role.
        no_password_changes: bool = false,
        /// Role attributes, e.g. `CREATEDB,NOSUPERUSER`.
        role_attr_flags: String = String::new(),
        /// When the password expires, or `infinity` for never.
        expires: Option<String>,
        /// The maximum number of concurrent connections, or -1 for no limit.
        conn_limit: Option<i64>,
        /// A comment on the role. An empty string removes it.
        comment: Option<String>,
        /// Default configuration parameters for the role's sessions. A null value resets a
        /// parameter.
        configuration: Map = Map::default(),
        /// If true, quote the values in `configuration` as SQL strings.
        quote_configuration_values: bool = true,
        /// If true, reset the parameters that are not listed in `configuration`.
        reset_unspecified_configuration: bool = false,
        /// If true, fail if the role cannot be dropped. If false, keep the role and warn.
        fail_on_user ["fail_on_role"]: bool = true,
        /// The database to connect to.
        login_db ["db"]: String = String::new(),
    } with postgresql login
}

module! {
    name: "postgresql_user", collection: "community.postgresql", aliases: [], effects: World,
    foresight: Declares,
    traits: [checked_without = &["password"], client_programs = &["psql"]],
    resources: |task| task.resources(Kind::DatabaseRole, "{name}"),
    doc: "Manages PostgreSQL roles. The password is compared with the stored hash and only set if \
          it differs, or if the login user may not read the hash. Neither the password nor the \
          login appears in the process list.",
    examples: [
        r#"{"name": "app", "password": "secret", "role_attr_flags": "CREATEDB,NOSUPERUSER"}"#,
        r#"{"name": "old", "state": "absent"}"#,
    ],
}

/// The keywords of `role_attr_flags`, each with its column in `pg_roles`.
const ROLE_FLAGS: &[(&str, &str)] = &[
    ("SUPERUSER", "rolsuper"),
    ("CREATEROLE", "rolcreaterole"),
    ("CREATEUSER", "rolsuper"),
    ("CREATEDB", "rolcreatedb"),
    ("INHERIT", "rolinherit"),
    ("LOGIN", "rolcanlogin"),
    ("REPLICATION", "rolreplication"),
    ("BYPASSRLS", "rolbypassrls"),
];

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let flags = parse_flags(&args.role_attr_flags)?;
    args.reject_sql_injection(&[
        &args.name,
        args.password.as_deref().unwrap_or_default(),
        args.expires.as_deref().unwrap_or_default(),
    ])?;
    if args.configuration.keys().any(|key| key.to_string().contains(['\'', '"'])) {
        return Err(ModuleError::failed(
            "The key of a configuration may not contain single or double quotes",
        ));
    }
    let client = args
        .login()
        .connect(if args.login_db.is_empty() { "postgres" } else { &args.login_db }, host)?;
    let existing = match host.planned_state("database role", &args.name) {
        Some(Value::Null) => None,
        Some(planned_state) => Some(planned_state.to_json()),
        None => read_role(args, &client, host)?,
    };
    let mut queries = Vec::new();
    let outcome = Outcome::new().with("user", args.name.as_str());
    if args.state == State::Absent {
        let exists = existing.is_some();
        if exists && args.fail_on_user {
            require_remaining_superuser(args, existing.as_ref(), None, &client, host)?;
        }
        if exists {
            let sql = format!("DROP USER {}", quote_identifier(&args.name));
            let change = Change::new(Action::Delete, Kind::DatabaseRole, args.name.as_str()).field(
                "state",
                "present",
                Value::Null,
            );
            let mut drop_error = None;
            host.perform_change(change, Value::Null, |host| {
                match client.execute(std::slice::from_ref(&sql), host) {
                    Err(ModuleError::Failed(failure)) if !args.fail_on_user => {
                        drop_error = Some(failure.message);
                        Ok(())
                    }
                    other => other.map_err(|error| {
                        error.with_msg(format!("Unable to remove user {}", args.name))
                    }),
                }
            })?;
            super::mark_dropped("role", &args.name, host);
            queries.push(sql);
            if let Some(why) = drop_error {
                host.discard_last_change();
                let outcome = outcome.with("queries", queries).with("user_removed", false);
                return Ok(outcome.warn(format!("the role {} was not removed: {why}", args.name)));
            }
        }
        return Ok(outcome.with("queries", queries).with("user_removed", exists));
    }
    let update = compute_update(args, &flags, existing.as_ref());
    if !update.sql.is_empty() {
        require_remaining_superuser(
            args,
            existing.as_ref(),
            Some(&update.new_state),
            &client,
            host,
        )?;
        let mut change = Change::new(
            if existing.is_some() { Action::Update } else { Action::Create },
            Kind::DatabaseRole,
            args.name.as_str(),
        );
        for (field, before, after) in &update.fields {
            change = change.field(field, before.clone(), after.clone());
        }
        let query = role_query(args, &client, host)?;
        host.perform_change(change, Value::from_json(&update.new_state), |host| {
            let after = client.execute_and_query(&update.sql, &query, host)?;
            let is_hidden = |field: &str| {
                field == "password"
                    && after.as_ref().is_some_and(|after| after["hidden"] == json!(true))
            };
            match self::compute_update(args, &flags, after.as_ref())
                .fields
                .iter()
                .find(|(field, ..)| !is_hidden(field))
            {
                Some((field, actual, wanted)) => Err(Failure::new(format!(
                    "the role {} did not converge: its {field} is {actual}, not {wanted}",
                    args.name
                ))
                .into()),
                None => Ok(()),
            }
        })?;
    }
    // Redact the password in the returned queries.
    let redacted_sql =
        update.sql.iter().map(|sql| match (&args.password, sql.split_once(" PASSWORD ")) {
            (Some(_), Some((before_password, _))) => format!("{before_password} PASSWORD ********"),
            _ => sql.clone(),
        });
    Ok(outcome.with("queries", redacted_sql.collect::<Vec<_>>()))
}

/// Fails if the change would leave no superuser who can log in, because nobody could create
/// another. Like the server, also refuses to drop the role that the task logs in with.
fn require_remaining_superuser(
    args: &Args,
    existing: Option<&Json>,
    after: Option<&Json>,
    client: &Client,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let is_login_superuser =
        |role: &Json| role["rolsuper"] == json!(true) && role["rolcanlogin"] == json!(true);
    if !existing.is_some_and(is_login_superuser) || after.is_some_and(is_login_superuser) {
        return Ok(());
    }
    let name = quote_literal(&args.name);
    let other_superusers = format!(
        "(SELECT count(*) FROM pg_catalog.pg_roles WHERE rolsuper AND rolcanlogin AND rolname <> {name})"
    );
    let Some(row) = client.query_row(
        &format!("SELECT session_user = {name} AS own, {other_superusers} AS others"),
        host,
    )?
    else {
        return Ok(());
    };
    let failure = if row["others"] == json!(0) {
        Failure::new(format!(
            "{} is the last superuser who may log in: this change would leave no administrator",
            args.name
        ))
    } else if after.is_none() && row["own"] == json!(true) {
        Failure::new(format!("Unable to remove user {}: the task logs in with it", args.name))
    } else {
        return Ok(());
    };
    Err(host.defer_failure(failure.hint("create another superuser first, and log in as that user")))
}

/// Parses `role_attr_flags` into tuples of keyword, its column in `pg_roles`, and whether it is on.
fn parse_flags(text: &str) -> Result<Vec<(&'static str, &'static str, bool)>, ModuleError> {
    let words = text.split([',', ' ']).map(str::trim).filter(|w| !w.is_empty());
    words
        .map(|word| {
            let upper = word.to_uppercase();
            let parsed =
                ROLE_FLAGS.iter().find_map(|(flag, column)| match upper.strip_prefix("NO") {
                    _ if upper == *flag => Some((*flag, *column, true)),
                    Some(rest) if rest == *flag => Some((*flag, *column, false)),
                    _ => None,
                });
            let valid_flags =
                ROLE_FLAGS.iter().map(|(flag, _)| *flag).collect::<Vec<_>>().join(", ");
            parsed.ok_or_else(|| {
                Failure::new(format!("Invalid role_attr_flags specified: {word}"))
                    .hint(format!("valid flags: {valid_flags}, each optionally prefixed with NO"))
                    .into()
            })
        })
        .collect()
}

/// Reads the role's attributes from the server; `None` if it does not exist.
fn read_role(args: &Args, client: &Client, host: &mut Host) -> Result<Option<Json>, ModuleError> {
    client.query_row(&role_query(args, client, host)?, host)
}

/// Returns the SQL query for the role's attributes. It includes the password hash only if that is
/// to be compared and, as a check on the server shows, may be read. The column `hidden` is true if
/// reading the hash is denied, and `expiry_matches` if the role's expiry matches the task.
fn role_query(args: &Args, client: &Client, host: &mut Host) -> Result<String, ModuleError> {
    let compare_password = args.password.is_some() && !args.no_password_changes;
    // Only a superuser may read the password hashes.
    let privilege_query =
        "SELECT pg_catalog.has_table_privilege('pg_catalog.pg_authid', 'SELECT') AS may";
    let hidden = compare_password
        && client.query_row(privilege_query, host)?.is_none_or(|row| row["may"] != json!(true));
    let password = match compare_password && !hidden {
        true => "(SELECT a.rolpassword FROM pg_catalog.pg_authid a WHERE a.oid = r.oid)",
        false => "NULL::text",
    };
    let expiry_matches = args.expires.as_ref().map_or("true".to_string(), |expires| {
        format!("coalesce(r.rolvaliduntil, 'infinity') = {}::timestamptz", quote_literal(expires))
    });
    Ok(format!(
        "SELECT r.rolsuper, r.rolinherit, r.rolcreaterole, r.rolcreatedb, r.rolcanlogin, r.rolreplication, r.rolbypassrls, \
         r.rolconnlimit, r.rolvaliduntil, {expiry_matches} AS expiry_matches, {password} AS password, {hidden} AS hidden, \
         pg_catalog.shobj_description(r.oid, 'pg_authid') AS comment, \
         (SELECT s.setconfig FROM pg_catalog.pg_db_role_setting s WHERE s.setrole = r.oid AND s.setdatabase = 0) AS config \
         FROM pg_catalog.pg_roles r WHERE r.rolname = {}",
        quote_literal(&args.name)
    ))
}

/// The statements that update a role, the fields that they change, and the resulting role.
struct RoleUpdate {
    sql: Vec<String>,
    fields: Vec<(String, Value, Value)>,
    new_state: Json,
}

/// Computes, without running it, the SQL that turns the role `existing` into what the task wants,
/// with the fields that differ and the resulting role. `existing` is a row of `role_query`, in
/// which `expiry_matches` is true if the expiry already matches the task.
fn compute_update(
    args: &Args,
    flags: &[(&str, &str, bool)],
    existing: Option<&Json>,
) -> RoleUpdate {
    let name = quote_identifier(&args.name);
    let mut update = RoleUpdate {
        sql: Vec::new(),
        fields: Vec::new(),
        new_state: existing.cloned().unwrap_or_else(
            || json!({"rolcanlogin": true, "rolinherit": true, "rolconnlimit": -1}),
        ),
    };
    let mut clauses = Vec::new();
    let empty = json!({});
    let current = existing.unwrap_or(&empty);
    if existing.is_none() {
        update.fields.push(("state".into(), Value::Null, "present".into()));
    }
    for (flag, column, enabled) in flags {
        if current[*column] != json!(enabled) {
            clauses.push(format!("{}{flag}", if *enabled { "" } else { "NO" }));
            update.fields.push((
                flag.to_lowercase(),
                Value::from_json(&current[*column]),
                (*enabled).into(),
            ));
            update.new_state[*column] = json!(enabled);
        }
    }
    if let Some(limit) = args.conn_limit
        && current["rolconnlimit"] != json!(limit)
    {
        clauses.push(format!("CONNECTION LIMIT {limit}"));
        update.fields.push((
            "conn_limit".into(),
            Value::from_json(&current["rolconnlimit"]),
            limit.into(),
        ));
        update.new_state["rolconnlimit"] = json!(limit);
    }
    if let Some(expires) = &args.expires
        && current["expiry_matches"] != json!(true)
    {
        clauses.push(format!("VALID UNTIL {}", quote_literal(expires)));
        update.fields.push((
            "expires".into(),
            Value::from_json(&current["rolvaliduntil"]),
            expires.as_str().into(),
        ));
        update.new_state["expiry_matches"] = json!(true);
    }
    if let Some(password) = &args.password
        && (existing.is_none()
            || !args.no_password_changes
                && !password_matches(
                    &args.name,
                    password,
                    current["password"].as_str().unwrap_or_default(),
                ))
    {
        let sql = if password.is_empty() { "NULL".to_string() } else { quote_literal(password) };
        clauses.push(format!("PASSWORD {sql}"));
        update.fields.push((
            "password".into(),
            Value::from_json(&current["password"]).into_secret(),
            Value::str(password).into_secret(),
        ));
        update.new_state["password"] = json!(placeholder_hash(&args.name, password));
    }
    let with_clause =
        if clauses.is_empty() { String::new() } else { format!(" WITH {}", clauses.join(" ")) };
    match existing {
        None => update.sql.push(format!("CREATE USER {name}{with_clause}")),
        Some(_) if !clauses.is_empty() => {
            update.sql.push(format!("ALTER USER {name}{with_clause}"))
        }
        Some(_) => {}
    }
    if let Some(comment) = &args.comment
        && current["comment"].as_str().unwrap_or_default() != comment
    {
        update.sql.push(comment_on_sql(&format!("ROLE {name}"), comment));
        update.fields.push((
            "comment".into(),
            Value::from_json(&current["comment"]),
            comment.as_str().into(),
        ));
        update.new_state["comment"] = json!(comment);
    }
    add_configuration(args, &name, current, &mut update);
    update
}

/// Adds to `update` the `ALTER USER … SET` and `RESET` statements that apply `configuration`.
fn add_configuration(args: &Args, name: &str, role_row: &Json, update: &mut RoleUpdate) {
    let lines = role_row["config"].as_array().into_iter().flatten().filter_map(Json::as_str);
    let current: Vec<(String, String)> = lines
        .filter_map(|l| l.split_once('='))
        .map(|(k, v)| (k.to_string(), v.to_string()))
        .collect();
    let mut after = current.clone();
    let current_setting = |key: &str| {
        current.iter().find(|(k, _)| k.eq_ignore_ascii_case(key)).map(|(_, v)| v.clone())
    };
    let mut push = |sql: String, key: &str, before: Option<String>, value: Value| {
        update.sql.push(sql);
        update.fields.push((format!("configuration {key}"), before.into(), value));
    };
    for (key, value) in &args.configuration {
        let key = key.to_string();
        let text = match value.reveal() {
            Value::Bool(truth) => if *truth { "on" } else { "off" }.to_string(),
            other => other.to_string(),
        };
        let quoted = key.split('.').map(quote_identifier).collect::<Vec<_>>().join(".");
        after.retain(|(k, _)| !k.eq_ignore_ascii_case(&key));
        match (value.reveal(), current_setting(&key)) {
            (Value::Null, None) => {}
            (Value::Null, before) => {
                push(format!("ALTER USER {name} RESET {quoted}"), &key, before, Value::Null)
            }
            (_, Some(before)) if same_setting(&before, &text) => after.push((key, before)),
            (_, before) => {
                let value = if args.quote_configuration_values {
                    quote_literal(&text)
                } else {
                    text.clone()
                };
                push(
                    format!("ALTER USER {name} SET {quoted} TO {value}"),
                    &key,
                    before,
                    Value::str(&text),
                );
                after.push((key, text));
            }
        }
    }
    if args.reset_unspecified_configuration {
        for (key, before) in &current {
            if !args.configuration.keys().any(|k| k.to_string().eq_ignore_ascii_case(key)) {
                push(
                    format!("ALTER USER {name} RESET {}", quote_identifier(key)),
                    key,
                    Some(before.clone()),
                    Value::Null,
                );
                after.retain(|(k, _)| k != key);
            }
        }
    }
    update.new_state["config"] =
        json!(after.iter().map(|(k, v)| format!("{k}={v}")).collect::<Vec<_>>());
}

/// Returns true if two values of a parameter are equal apart from whitespace and quotes, which the
/// server rewrites in lists.
fn same_setting(stored: &str, wanted: &str) -> bool {
    let normalize = |text: &str| {
        text.chars().filter(|c| !c.is_whitespace() && !matches!(c, '"' | '\'')).collect::<String>()
    };
    stored == wanted || normalize(stored) == normalize(wanted)
}

fn md5_password_hash(user: &str, password: &str) -> String {
    let digest = Md5::digest(format!("{password}{user}").as_bytes());
    format!("md5{}", HEXLOWER.encode(&digest))
}

fn is_hash(password: &str) -> bool {
    password.starts_with("SCRAM-SHA-256$")
        || password.len() == 35
            && password.starts_with("md5")
            && password[3..].chars().all(|c| c.is_ascii_hexdigit())
}

/// Returns a stand-in for the password hash that the server will store, for plans: the MD5 hash, or
/// the password itself if it is a hash or empty.
fn placeholder_hash(user: &str, password: &str) -> String {
    match password {
        "" => String::new(),
        hash if is_hash(hash) => hash.to_string(),
        plain => md5_password_hash(user, plain),
    }
}

/// Returns true if the stored MD5 or SCRAM hash `stored` matches this password, which may itself be
/// a hash.
fn password_matches(user: &str, password: &str, stored: &str) -> bool {
    if password.is_empty() || stored.is_empty() || is_hash(password) {
        return password == stored;
    }
    if stored.starts_with("md5") {
        return stored == md5_password_hash(user, password);
    }
    scram_matches(password, stored).unwrap_or(false)
}

/// Checks a password against a stored `SCRAM-SHA-256$ITERATIONS:SALT$STORED:SERVER` (RFC 5803).
/// Returns `None` if `stored_hash` has another form.
fn scram_matches(password: &str, stored_hash: &str) -> Option<bool> {
    let (front, keys) = stored_hash.strip_prefix("SCRAM-SHA-256$")?.split_once('$')?;
    let (iterations, salt) = front.split_once(':')?;
    let stored = STANDARD.decode(keys.split_once(':')?.0).ok()?;
    let mut salted = [0u8; 32];
    pbkdf2::pbkdf2::<Hmac<Sha256>>(
        password.as_bytes(),
        &STANDARD.decode(salt).ok()?,
        iterations.parse().ok()?,
        &mut salted,
    )
    .ok()?;
    let mut mac = Hmac::<Sha256>::new_from_slice(&salted).ok()?;
    mac.update(b"Client Key");
    Some(Sha256::digest(mac.finalize().into_bytes()).as_slice() == stored)
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;

    fn sql(given: Json, existing: Option<Json>) -> Vec<String> {
        let args =
            Args::parse("postgresql_user", Value::from_json(&given).as_map().unwrap()).unwrap();
        compute_update(&args, &parse_flags(&args.role_attr_flags).unwrap(), existing.as_ref()).sql
    }

    #[test]
    fn statements() {
        assert_eq!(sql(json!({"name": "a"}), None), [r#"CREATE USER "a""#]);
        let given = json!({"name": "a", "password": "it's", "role_attr_flags": "CREATEDB,NOLOGIN", "conn_limit": 3});
        assert_eq!(
            sql(given.clone(), None),
            [r#"CREATE USER "a" WITH CREATEDB NOLOGIN CONNECTION LIMIT 3 PASSWORD 'it''s'"#]
        );
        let existing = json!({"rolcreatedb": true, "rolcanlogin": false, "rolconnlimit": 3, "password": md5_password_hash("a", "it's")});
        assert_eq!(sql(given.clone(), Some(existing.clone())), [""; 0]);
        let given =
            json!({"name": "a", "password": "other", "no_password_changes": true, "comment": "x"});
        assert_eq!(sql(given, Some(existing)), [r#"COMMENT ON ROLE "a" IS 'x'"#]);
        assert!(parse_flags("CREATEBD").is_err());
    }

    #[test]
    fn parameters() {
        let existing = json!({"config": ["search_path=a, b", "work_mem=4MB"]});
        let given = json!({"name": "a", "configuration": {"search_path": "a,b", "work_mem": null, "x.y": true}});
        assert_eq!(
            sql(given, Some(existing.clone())),
            [r#"ALTER USER "a" RESET "work_mem""#, r#"ALTER USER "a" SET "x"."y" TO 'on'"#]
        );
        let given = json!({"name": "a", "configuration": {"work_mem": "4MB"}, "reset_unspecified_configuration": true});
        assert_eq!(sql(given, Some(existing)), [r#"ALTER USER "a" RESET "search_path""#]);
    }

    #[test]
    fn stored_passwords() {
        // The hash that PostgreSQL 15 stores for the password `secret`.
        let scram = "SCRAM-SHA-256$4096:x5iQqKDnIwqK+P/zPziSCA==$DWcsR/QrPaNQjUjq47iKiDNNyOeOLshHLIqzcBmE/M4=:hHIwTtRmgsWCKc3E52pDIXDoxIoLyl0Tbnb05SizrL4=";
        assert!(
            password_matches("app", "secret", scram) && !password_matches("app", "Secret", scram)
        );
        assert!(password_matches("app", scram, scram));
        assert_eq!(md5_password_hash("app", "secret"), "md56a422f785c9e20873908ce25d1736ae2");
        assert!(
            password_matches("app", "secret", &md5_password_hash("app", "secret"))
                && !password_matches("other", "secret", &md5_password_hash("app", "secret"))
        );
        assert!(password_matches("app", "", "") && !password_matches("app", "x", ""));
    }
}
