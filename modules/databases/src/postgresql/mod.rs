//! Modules for PostgreSQL roles, databases, privileges, queries and extensions. They use the `psql`
//! client.

pub mod db;
pub mod ext;
pub mod membership;
pub mod ping;
pub mod privs;
pub mod query;
pub mod schema;
pub mod user;

use host::{Command, Host, Output};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use serde_json::Value as Json;

protocol::choices! {
    pub enum SslMode {
        Allow = "allow", Disable = "disable", Prefer = "prefer", Require = "require", VerifyCa = "verify-ca", VerifyFull = "verify-full",
    }
}

/// A task's connection settings.
#[derive(Debug, Clone, Default)]
pub struct Login {
    /// The user name.
    pub user: String,
    /// The password.
    pub password: String,
    /// The server's host, or empty to use its Unix socket.
    pub host: String,
    /// The server's port.
    pub port: u16,
    /// The directory of the Unix socket.
    pub socket: String,
    /// The TLS mode.
    pub ssl_mode: &'static str,
    /// The certificate and key files, by environment variable.
    pub certificates: [(&'static str, Option<String>); 3],
    /// Additional connection parameters.
    pub parameters: Map,
    /// The role to switch to after logging in.
    pub session_role: Option<String>,
    /// The task's `trust_input`. If true, do not check `session_role` for SQL injection.
    pub trusts: bool,
}

/// The prefix of the error message for a failed login.
const LOGIN_ERROR_PREFIX: &str = "unable to connect to database: ";

/// The settings that quoting and parsing rely on. Connection poolers reject them in `PGOPTIONS`.
const SESSION_SETTINGS: &str = "SET client_min_messages = warning; SET standard_conforming_strings = on; SET DateStyle = ISO;\n";

/// The overlay's kind for the databases and roles that a plan drops, even if it creates them again.
const DROPPED_KIND: &str = "dropped database object";

/// Notes that a plan drops a `database` or `role`. What the server lists for it no longer applies.
fn mark_dropped(kind: &str, name: &str, host: &mut Host) {
    host.set_planned_state(DROPPED_KIND, &format!("{kind} {name}"), Value::Bool(true));
}

fn is_dropped(kind: &str, name: &str, host: &mut Host) -> bool {
    host.planned_state(DROPPED_KIND, &format!("{kind} {name}")).is_some()
}

/// A client with a tested login.
#[derive(Debug, Clone)]
pub(crate) struct Client {
    environment: Vec<(String, String)>,
    session_setup: String,
    /// The version as one number, e.g. `150018`.
    pub(crate) version: i64,
    /// True if the plan assumes a server that does not exist yet and is therefore empty.
    is_pending: bool,
}

impl Login {
    /// Finds `psql` and tests the login to a database. If a plan assumes a server that does not
    /// exist yet, the client returns no rows.
    ///
    /// # Errors
    /// Fails if `psql` is not installed or the server rejects the login. In a plan, an earlier task
    /// may still fix either.
    pub(crate) fn connect(&self, database: &str, host: &mut Host) -> Result<Client, ModuleError> {
        if !host.has_program("psql") {
            return Err(
                host.missing_program_error("psql", "install the package `postgresql-client`")
            );
        }
        if let Some(role) =
            self.session_role.as_ref().filter(|role| !self.trusts && is_suspicious(role))
        {
            return Err(ModuleError::failed(format!(
                "Passed input '{role}' is potentially dangerous"
            )));
        }
        let mut client = self.client(database);
        client.apply_environment(host);
        // The password may contain the placeholder for a value that is known only after apply.
        let login_output = if host.has_gap(&self.password) {
            Err(ModuleError::Unknown("the login password".into()))
        } else if is_dropped("database", database, host) {
            Err(ModuleError::Unknown(format!("the database {database} (an earlier task drops it)")))
        } else {
            client.query("SHOW server_version_num;", host)
        };
        let output = match login_output {
            Err(ModuleError::Unknown(_)) if host.allows_assumptions() => {
                Output { code: 1, ..Output::default() }
            }
            output => output?,
        };
        if !output.success() && host.allows_assumptions() {
            host.assume_nothing_exists();
            client.is_pending = true;
            return Ok(client);
        }
        if !output.success() {
            let message = format!("{LOGIN_ERROR_PREFIX}{}", psql_error_text(&output));
            let hint = "with `become_user: postgres`, the PostgreSQL superuser can log in without a password";
            return Err(host.defer_failure(Failure::new(message).hint(hint)));
        }
        client.version = output.stdout_text().trim().parse().unwrap_or(0);
        client.session_setup = self
            .session_role
            .as_ref()
            .map(|role| format!("SET SESSION ROLE {};\n", quote_identifier(role)))
            .unwrap_or_default();
        Ok(client)
    }

    /// Builds a client whose `PG*` environment variables hold this login, without connecting.
    fn client(&self, database: &str) -> Client {
        let mut environment: Vec<(String, String)> = Vec::new();
        let mut set =
            |name: &str, value: &str| environment.push((name.to_string(), value.to_string()));
        set("PGUSER", &self.user);
        set("PGDATABASE", database);
        set("PGPORT", &self.port.to_string());
        set("PGSSLMODE", self.ssl_mode);
        set("PGCLIENTENCODING", "UTF8");
        // Use a fixed locale, because messages are both matched and displayed.
        set("LC_ALL", "C.UTF-8");
        if !self.password.is_empty() {
            set("PGPASSWORD", &self.password);
        }
        // Ansible roles often set both `localhost` and a socket, and mean the socket.
        let uses_socket =
            self.host.is_empty() || self.host == "localhost" && !self.socket.is_empty();
        let location = if uses_socket { &self.socket } else { &self.host };
        if !location.is_empty() {
            set("PGHOST", location);
        }
        for (name, file) in &self.certificates {
            if let Some(file) = file {
                set(name, file);
            }
        }
        for (name, value) in &self.parameters {
            if let Some(variable) = libpq_variable(&name.to_string()) {
                set(&variable, &value.to_string());
            }
        }
        Client { environment, session_setup: String::new(), version: 0, is_pending: false }
    }
}

/// Returns the environment variable from which libpq reads a connection parameter.
fn libpq_variable(parameter: &str) -> Option<String> {
    Some(match parameter {
        // Statements and results are always UTF-8.
        "client_encoding" => return None,
        "dbname" => "PGDATABASE".to_owned(),
        "connect_timeout" => "PGCONNECT_TIMEOUT".to_owned(),
        "application_name" => "PGAPPNAME".to_owned(),
        other => format!("PG{}", other.replace('_', "").to_uppercase()),
    })
}

/// Returns `psql`'s stderr without its `psql: error: ` prefix.
fn psql_error_text(output: &Output) -> String {
    output
        .stderr_text()
        .trim()
        .trim_start_matches("psql: ")
        .trim_start_matches("error: ")
        .to_string()
}

/// Returns true if a string looks like SQL injection: a quote followed by `--`, by `union` and
/// `select`, or by `or` and `=`.
pub(crate) fn is_suspicious(text: &str) -> bool {
    let lower = text.to_lowercase();
    let Some((_, rest)) = lower.split_once(['\'', '"']) else { return false };
    let contains_in_order = |first: &str, second: &str| {
        rest.split_once(first).is_some_and(|(_, rest)| rest.contains(second))
    };
    rest.contains("--") || contains_in_order("union", "select") || contains_in_order("or", "=")
}

impl Client {
    /// Takes `PGUSER` and `PGPORT` from the task's environment if the arguments have their
    /// defaults, as PostgreSQL's own programs do, and appends its `PGOPTIONS` to the `options`
    /// parameter.
    fn apply_environment(&mut self, host: &Host) {
        for (name, value) in &mut self.environment {
            let is_default = [("PGUSER", "postgres"), ("PGPORT", "5432")]
                .contains(&(name.as_str(), value.as_str()));
            match host.env_var(name) {
                Some(from_environment) if is_default => *value = from_environment,
                Some(from_environment) if name == "PGOPTIONS" => {
                    *value = format!("{value} {from_environment}")
                }
                _ => {}
            }
        }
    }

    fn command(&self, sql: &str) -> Command {
        let argv = [
            "psql",
            "--no-psqlrc",
            "--no-password",
            "--quiet",
            "--no-align",
            "--tuples-only",
            "--set=ON_ERROR_STOP=1",
        ];
        let stdin = format!("{SESSION_SETTINGS}{}{sql}\n", self.session_setup).into_bytes();
        Command {
            stdin: Some(stdin),
            environment: self.environment.clone(),
            cwd: Some("/".into()),
            ..Command::new(argv)
        }
    }

    /// Runs read-only SQL with `psql`, in plans too. The caller checks the exit code.
    fn query(&self, sql: &str, host: &mut Host) -> Result<Output, ModuleError> {
        host.query(&self.command(sql))
    }

    /// Runs a read-only query, in plans too, and returns its rows as JSON objects. Returns no rows
    /// if the plan assumes a server that does not exist yet.
    pub(crate) fn query_rows(
        &self,
        query: &str,
        host: &mut Host,
    ) -> Result<Vec<Json>, ModuleError> {
        if self.is_pending {
            return Ok(Vec::new());
        }
        let output = self.query(&json_rows_sql(query), host)?;
        if !output.success() {
            return Err(host.defer_failure(Failure::new(format!(
                "the server rejected a query: {}",
                psql_error_text(&output)
            ))));
        }
        serde_json::from_slice(&output.stdout).map_err(|why| {
            ModuleError::failed(format!("cannot read the rows that psql returned: {why}"))
        })
    }

    /// Runs a read-only query and returns its first row, if any.
    pub(crate) fn query_row(
        &self,
        query: &str,
        host: &mut Host,
    ) -> Result<Option<Json>, ModuleError> {
        Ok(self.query_rows(query, host)?.into_iter().next())
    }

    /// Runs statements in one transaction, as part of a recorded change. Does nothing in a plan.
    pub(crate) fn execute(
        &self,
        statements: &[String],
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        let body: String = statements.iter().map(|s| format!("{s};\n")).collect();
        self.execute_sql(&format!("BEGIN;\n{body}COMMIT;"), host).map(drop)
    }

    /// Runs statements in one transaction, then returns the first row of `query`. Uses
    /// one connection, as the statements may change the login.
    pub(crate) fn execute_and_query(
        &self,
        statements: &[String],
        query: &str,
        host: &mut Host,
    ) -> Result<Option<Json>, ModuleError> {
        let body: String = statements.iter().map(|s| format!("{s};\n")).collect();
        let stdout =
            self.execute_sql(&format!("BEGIN;\n{body}COMMIT;\n{}", json_rows_sql(query)), host)?;
        let json: Json = serde_json::from_str(stdout.trim()).unwrap_or_default();
        Ok(json.as_array().and_then(|rows| rows.first()).cloned())
    }

    /// Runs statements outside a transaction, as `CREATE DATABASE` requires. Does nothing in a
    /// plan.
    pub(crate) fn execute_without_transaction(
        &self,
        statements: &[String],
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        let body: String = statements.iter().map(|s| format!("{s};\n")).collect();
        self.execute_sql(&body, host).map(drop)
    }

    /// Runs SQL that changes something and returns its stdout, or fails with the server's error. In
    /// a plan, runs nothing and returns an empty string.
    fn execute_sql(&self, sql: &str, host: &mut Host) -> Result<String, ModuleError> {
        match host.run_mutating(&self.command(sql))? {
            Some(output) if !output.success() => {
                let stderr = psql_error_text(&output);
                let error = stderr.lines().find_map(|line| {
                    line.split_once("ERROR:").map(|(_, error)| error.trim().to_string())
                });
                Err(Failure::new(format!("the server rejected the statement: {stderr}"))
                    .with("msg", error.unwrap_or(stderr))
                    .into())
            }
            output => Ok(output.unwrap_or_default().stdout_text()),
        }
    }

    /// Builds a command for another client program, such as `pg_dump`, with this login in its
    /// environment.
    pub(crate) fn command_with_login(&self, argv: Vec<String>) -> Command {
        Command {
            environment: self.environment.clone(),
            cwd: Some("/".into()),
            ..Command::new(argv)
        }
    }
}

/// Wraps a query so that it returns all its rows as one JSON array.
fn json_rows_sql(query: &str) -> String {
    format!("SELECT coalesce(json_agg(row_to_json(t)), '[]') FROM ({query}) t;")
}

/// Returns, without running them, the REVOKE statements that take `members` out of `groups`. From
/// version 16 on there is one per grantor, as a plain `REVOKE` ends only the membership that the
/// current user granted and merely warns if there is none
/// (<https://www.postgresql.org/docs/16/sql-revoke.html>).
pub(crate) fn revoke_membership_sql(
    client: &Client,
    groups: &[String],
    members: &[String],
    host: &mut Host,
) -> Result<Vec<String>, ModuleError> {
    let quoted_list = |names: &[String], quote_with: fn(&str) -> String| {
        names.iter().map(|name| quote_with(name)).collect::<Vec<_>>().join(", ")
    };
    let simple_revoke = format!(
        "REVOKE {} FROM {}",
        quoted_list(groups, quote_identifier),
        quoted_list(members, quote_role)
    );
    if client.version < 160_000 {
        return Ok(vec![simple_revoke]);
    }
    let query = format!(
        "SELECT pg_catalog.format('REVOKE %I FROM %I GRANTED BY %I', g.rolname, m.rolname, pg_catalog.pg_get_userbyid(a.grantor)) AS sql \
         FROM pg_catalog.pg_auth_members a JOIN pg_catalog.pg_roles g ON g.oid = a.roleid JOIN pg_catalog.pg_roles m ON m.oid = a.member \
         WHERE g.rolname IN ({}) AND m.rolname IN ({}) ORDER BY 1",
        quoted_list(groups, quote_literal),
        quoted_list(members, quote_literal)
    );
    let found: Vec<String> = client
        .query_rows(&query, host)?
        .iter()
        .filter_map(|row| row["sql"].as_str().map(str::to_string))
        .collect();
    // A plan may include groups that do not exist on the server yet.
    Ok(if found.is_empty() { vec![simple_revoke] } else { found })
}

/// Quotes text as an SQL string literal, dropping NUL characters.
pub(crate) fn quote_literal(text: &str) -> String {
    format!("'{}'", text.replace('\0', "").replace('\'', "''"))
}

/// Quotes a name as an SQL identifier.
pub(crate) fn quote_identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Quotes a role's name as an identifier, except for keywords such as `PUBLIC` and `CURRENT_USER`.
pub(crate) fn quote_role(name: &str) -> String {
    match name.to_uppercase().as_str() {
        word @ ("PUBLIC" | "CURRENT_USER" | "SESSION_USER" | "CURRENT_ROLE") => word.to_string(),
        _ => quote_identifier(name),
    }
}

/// Unquotes a name that is written as a quoted identifier, such as `"a.b"`; other names stay as
/// they are.
pub(crate) fn unquote_identifier(name: &str) -> String {
    let inner = name
        .strip_prefix('"')
        .and_then(|rest| rest.strip_suffix('"'))
        .filter(|inner| !inner.replace("\"\"", "").contains('"'));
    inner.map_or_else(|| name.to_string(), |inner| inner.replace("\"\"", "\""))
}

/// Returns the `COMMENT ON` statement for an object; an empty text removes the comment.
pub(crate) fn comment_on_sql(object: &str, text: &str) -> String {
    format!("COMMENT ON {object} IS {}", quote_literal(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_parameters_use_the_variables_of_libpq() {
        for (parameter, variable) in [
            ("target_session_attrs", Some("PGTARGETSESSIONATTRS")),
            ("channel_binding", Some("PGCHANNELBINDING")),
            ("ssl_min_protocol_version", Some("PGSSLMINPROTOCOLVERSION")),
            ("connect_timeout", Some("PGCONNECT_TIMEOUT")),
            ("options", Some("PGOPTIONS")),
            ("client_encoding", None),
        ] {
            assert_eq!(libpq_variable(parameter).as_deref(), variable);
        }
    }

    #[test]
    fn statement_keywords() {
        assert_eq!(quote_literal(r"it's \"), r"'it''s \'");
        assert_eq!(quote_identifier("a\"b"), "\"a\"\"b\"");
        assert_eq!(
            (quote_role("public").as_str(), quote_role("app").as_str()),
            ("PUBLIC", "\"app\"")
        );
        assert_eq!(comment_on_sql("ROLE x", ""), "COMMENT ON ROLE x IS ''");
        assert_eq!(
            ["a.b", "\"a.b\"", "\"a\"\"b\"", "\"a\"b\""].map(unquote_identifier),
            ["a.b", "a.b", "a\"b", "\"a\"b\""]
        );
        assert!(
            is_suspicious("x\"; DROP TABLE y; --")
                && is_suspicious("a' or 1=1")
                && !is_suspicious("o'brien")
                && !is_suspicious("a--b")
        );
    }

    #[test]
    fn logins_reach_the_client_by_its_environment() {
        let login = Login {
            user: "me".into(),
            password: "secret".into(),
            socket: "/run/pg".into(),
            port: 5433,
            ssl_mode: "prefer",
            ..Login::default()
        };
        let goes_to = |host: &str| {
            let environment =
                Login { host: host.into(), ..login.clone() }.client("app").environment;
            environment.into_iter().find(|(name, _)| name == "PGHOST").map(|(_, location)| location)
        };
        assert_eq!(
            ["localhost", "db"].map(goes_to),
            ["/run/pg", "db"].map(|location| Some(location.to_owned()))
        );
        let command = login.client("app").command("SELECT 1");
        assert!(!command.command_line().contains("secret"));
        let of = |name: &str| {
            command.environment.iter().find(|(n, _)| n == name).map(|(_, v)| v.as_str())
        };
        assert_eq!(
            (of("PGPASSWORD"), of("PGHOST"), of("PGPORT"), of("PGDATABASE")),
            (Some("secret"), Some("/run/pg"), Some("5433"), Some("app"))
        );
    }
}
