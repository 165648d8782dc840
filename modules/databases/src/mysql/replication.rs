//! The `mysql_replication` module: manages MySQL and MariaDB replication.

use super::{Client, RESET_SQL_MODE, Table, quote_literal};
use crate::arguments;
use contract::module;
use host::Host;
use host::overlay::creators::HostObject;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::Path;

const KIND: &str = Kind::DatabaseReplica.name();

choices! {
    pub enum Mode {
        GetReplica = "getreplica", GetPrimary = "getprimary", ChangePrimary = "changeprimary", ChangeReplication = "changereplication",
        StartReplica = "startreplica", StopReplica = "stopreplica", ResetPrimary = "resetprimary", ResetReplica = "resetreplica",
        ResetReplicaAll = "resetreplicaall",
    }
}
choices! { pub enum Gtid { Current = "current_pos", Replica = "replica_pos", Disabled = "disabled" } }

arguments! {
    pub struct Args {
        /// The action to perform or the status to return.
        mode: Mode = Mode::GetReplica,
        /// The host of the primary.
        primary_host ["master_host"]: Option<String>,
        /// The user that the replica logs in to the primary as.
        primary_user ["master_user"]: Option<String>,
        /// The password for `primary_user`.
        primary_password ["master_password"]: Option<String>,
        /// The port of the primary.
        primary_port ["master_port"]: Option<u64>,
        /// How many seconds the replica waits between connection attempts.
        primary_connect_retry ["master_connect_retry"]: Option<u64>,
        /// The primary's binary log file to start from.
        primary_log_file ["master_log_file"]: Option<String>,
        /// The position in `primary_log_file` to start from.
        primary_log_pos ["master_log_pos"]: Option<u64>,
        /// The relay log file to resume from.
        relay_log_file: Option<String>,
        /// The position in `relay_log_file` to resume from.
        relay_log_pos: Option<u64>,
        /// How many seconds the replica lags behind the primary.
        primary_delay ["master_delay"]: Option<u64>,
        /// If true, use GTIDs to find the replication position.
        primary_auto_position ["master_auto_position"]: bool = false,
        /// How MariaDB uses GTIDs.
        primary_use_gtid ["master_use_gtid"]: Option<Gtid>,
        /// If true, connect to the primary with TLS.
        primary_ssl ["master_ssl"]: Option<bool>,
        /// A file with the CA certificates to trust.
        primary_ssl_ca ["master_ssl_ca"]: Option<String>,
        /// A directory with the CA certificates to trust.
        primary_ssl_capath ["master_ssl_capath"]: Option<String>,
        /// The replica's client certificate.
        primary_ssl_cert ["master_ssl_cert"]: Option<String>,
        /// The private key for `primary_ssl_cert`.
        primary_ssl_key ["master_ssl_key"]: Option<String>,
        /// The allowed TLS ciphers.
        primary_ssl_cipher ["master_ssl_cipher"]: Option<String>,
        /// If true, the primary's certificate must match its host name.
        primary_ssl_verify_server_cert: Option<bool>,
        /// The MySQL replication channel, for a replica with several primaries.
        channel: Option<String>,
        /// The MariaDB connection name, for a replica with several primaries.
        connection_name: Option<String>,
        /// If true, fail if the replica cannot be started, stopped or reset, instead of returning a
        /// message.
        fail_on_error: bool = false,
    } with mysql login
}

module! {
    name: "mysql_replication", collection: "community.mysql", aliases: [], effects: World,
    traits: [client_programs = &["mysql", "mariadb"]],
    doc: "Manages MySQL and MariaDB replication. If the replica already follows the given \
          primary, only the settings that differ are changed, so it continues from its current \
          position. The log position and password are set on a stopped replica but left alone on \
          a running one. The current password is read from a table on MySQL, and on MariaDB from \
          a root-readable file on the task's host. If it cannot be read, it is set every time.",
    examples: [r#"{"mode": "getreplica"}"#, r#"{"mode": "changeprimary", "primary_host": "192.0.2.1", "primary_user": "replica"}"#],
}

/// Replication keywords, which depend on the server. MySQL renamed them in 8.0.23 and later dropped
/// the old ones.
struct Keywords {
    replica: &'static str,
    change: &'static str,
    prefix: &'static str,
    primary_status: &'static str,
    reset_primary: &'static str,
}

impl Keywords {
    /// Returns the replication keywords for this server's flavour and version.
    fn for_server(client: &Client) -> Keywords {
        let number = |at: usize| {
            client
                .version
                .split(['.', '-'])
                .nth(at)
                .and_then(|text| text.parse::<u32>().ok())
                .unwrap_or(0)
        };
        let version = (number(0), number(1), number(2));
        let binlog_statements = if !client.is_mariadb() && version >= (8, 4, 0) {
            ("SHOW BINARY LOG STATUS", "RESET BINARY LOGS AND GTIDS")
        } else {
            ("SHOW MASTER STATUS", "RESET MASTER")
        };
        let has_new_keywords = !client.is_mariadb() && version >= (8, 0, 23);
        Keywords {
            replica: if has_new_keywords { "REPLICA" } else { "SLAVE" },
            change: if has_new_keywords { "CHANGE REPLICATION SOURCE" } else { "CHANGE MASTER" },
            prefix: if has_new_keywords { "SOURCE" } else { "MASTER" },
            primary_status: binlog_statements.0,
            reset_primary: binlog_statements.1,
        }
    }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let client = args.login(RESET_SQL_MODE.to_string(), false).connect(host)?;
    let keywords = Keywords::for_server(&client);
    // MariaDB puts the connection name in the middle of a statement; MySQL puts the channel at the
    // end.
    let connection = args
        .connection_name
        .as_ref()
        .map(|name| format!(" {}", quote_literal(name)))
        .unwrap_or_default();
    let channel = args
        .channel
        .as_ref()
        .map(|name| format!(" FOR CHANNEL {}", quote_literal(name)))
        .unwrap_or_default();
    let name =
        args.connection_name.as_ref().or(args.channel.as_ref()).map_or("default", String::as_str);
    let status = |host: &mut Host| match host.planned_state(KIND, name) {
        Some(planned) => Ok(planned.as_map().cloned().unwrap_or_default()),
        // The server returns an error for a named connection or channel that does not exist yet.
        None => {
            match query_first_row(
                &client,
                &format!("SHOW {}{connection} STATUS{channel}", keywords.replica),
                host,
            ) {
                Err(ModuleError::Failed(failure))
                    if ["ERROR 1617 ", "ERROR 3074 "]
                        .iter()
                        .any(|code| failure.message.contains(code)) =>
                {
                    Ok(Map::default())
                }
                other => other,
            }
        }
    };
    let apply_statement =
        |field: &str, before: Value, after: &str, new_state: Map, sql: String, host: &mut Host| {
            let change = Change::new(
                if before == Value::Null { Action::Create } else { Action::Update },
                Kind::DatabaseReplica,
                name,
            )
            .field(field, before, after);
            host.perform_change(change, new_state.into(), |host| {
                let mut output =
                    client.execute(&format!("{sql};"), None, host)?.unwrap_or_default();
                if let Some(password) = &args.primary_password {
                    // The client echoes the failed statement, so redact the password.
                    output.stderr = output
                        .stderr_text()
                        .replace(&quote_literal(password), "'********'")
                        .into_bytes();
                }
                output.require_success("the server rejected the statement").map(drop)
            })
        };
    let replica = keywords.replica;
    match args.mode {
        Mode::GetPrimary => {
            host.declare_nothing();
            let status = query_first_row(&client, keywords.primary_status, host)?;
            Ok(status_outcome(status, "Is_Primary", "Server is not configured as mysql primary"))
        }
        Mode::GetReplica => {
            host.declare_nothing();
            Ok(status_outcome(
                status(host)?,
                "Is_Replica",
                "Server is not configured as mysql replica",
            ))
        }
        Mode::ChangePrimary | Mode::ChangeReplication => {
            let status = status(host)?;
            let settings = requested_settings(args);
            if settings.is_empty() {
                return Err(ModuleError::failed(format!(
                    "{}: there is nothing to change: no `primary_…` is given",
                    args.mode.word()
                )));
            }
            let password = match &args.primary_password {
                Some(_) if !status.is_empty() => {
                    current_primary_password(args, &client, &status, host)
                }
                _ => None,
            };
            let differing = settings_to_send(&settings, &status, password.as_deref());
            if args.primary_password.is_some()
                && password.is_none()
                && differing.iter().all(|setting| setting.name != "PASSWORD")
            {
                host.warn("`primary_password` was not checked, because the current one cannot be read; to set it, stop the replica first".into());
            }
            if differing.is_empty() {
                return Ok(Outcome::new().with("queries", Value::list([])));
            }
            let list = |redact: bool| {
                differing
                    .iter()
                    .map(|setting| setting.sql(keywords.prefix, redact))
                    .collect::<Vec<_>>()
                    .join(",")
            };
            let sql = |redact: bool| {
                format!("{}{connection} TO {}{channel}", keywords.change, list(redact))
            };
            let before = status
                .get("Master_Host")
                .or_else(|| status.get("Source_Host"))
                .cloned()
                .unwrap_or_default();
            let mut new_state = status.clone();
            for setting in &differing {
                new_state.extend(
                    setting
                        .column
                        .map(|column| (Value::str(column), Value::str(&setting.status_value))),
                );
            }
            let display_name = args.primary_host.clone().unwrap_or_else(|| before.to_string());
            let display_name = if before.as_str() == Some(&display_name) {
                format!(
                    "{display_name} ({})",
                    differing
                        .iter()
                        .map(|setting| setting.name.to_lowercase())
                        .collect::<Vec<_>>()
                        .join(", ")
                )
            } else {
                display_name
            };
            apply_statement("primary", before, &display_name, new_state, sql(false), host)?;
            Ok(Outcome::new().with("queries", vec![sql(true)]))
        }
        Mode::StartReplica | Mode::StopReplica => {
            let start = args.mode == Mode::StartReplica;
            let mut status = status(host)?;
            let (verb, success_message) =
                if start { ("START", "Replica started") } else { ("STOP", "Replica stopped") };
            let sql = format!("{verb} {replica}{connection}{channel}");
            if status.is_empty() {
                let failure = Failure::new("the server is not a replica")
                    .hint("configure replication first with `mode: changeprimary`");
                if args.fail_on_error || host.pending_creator(HostObject::Other).is_some() {
                    return Err(host.defer_failure(failure));
                }
                let state_name = if start { "started" } else { "stopped" };
                let message = format!("Replica already {state_name} (Or cannot be {state_name})");
                return Ok(Outcome::new().with("msg", message).with("queries", Value::list([])));
            }
            let threads = [
                "Slave_IO_Running",
                "Slave_SQL_Running",
                "Replica_IO_Running",
                "Replica_SQL_Running",
            ];
            let is_running = threads
                .iter()
                .filter_map(|column| status.get(*column))
                .all(|value| value.as_str() != Some("No"));
            let is_stopped = threads
                .iter()
                .filter_map(|column| status.get(*column))
                .all(|value| value.as_str() == Some("No"));
            if if start { is_running } else { is_stopped } {
                let state_name = if start { "started" } else { "stopped" };
                return Ok(Outcome::new()
                    .with("msg", format!("Replica already {state_name}"))
                    .with("queries", Value::list([])));
            }
            for column in threads
                .iter()
                .filter(|column| status.contains_key(**column))
                .copied()
                .collect::<Vec<_>>()
            {
                status.insert(Value::str(column), Value::str(if start { "Yes" } else { "No" }));
            }
            let state_name = |is_started: bool| if is_started { "started" } else { "stopped" };
            apply_statement(
                "state",
                Value::str(state_name(!start)),
                state_name(start),
                status,
                sql.clone(),
                host,
            )?;
            Ok(Outcome::new().with("msg", success_message).with("queries", vec![sql]))
        }
        Mode::ResetPrimary | Mode::ResetReplica | Mode::ResetReplicaAll => {
            let (sql, success_message) = match args.mode {
                Mode::ResetPrimary => (keywords.reset_primary.to_string(), "Primary reset"),
                Mode::ResetReplica => {
                    (format!("RESET {replica}{connection}{channel}"), "Replica reset")
                }
                _ => (format!("RESET {replica}{connection} ALL{channel}"), "Replica reset"),
            };
            host.record_change(Change::new(Action::Run, Kind::DatabaseReplica, name).field(
                "reset",
                Value::Null,
                sql.as_str(),
            ));
            match client.execute(&format!("{sql};"), None, host)? {
                Some(output) if !output.success() && !args.fail_on_error => {
                    host.discard_last_change();
                    let stderr = output.stderr_text();
                    let message = format!(
                        "nothing was reset: {}",
                        stderr.trim().lines().last().unwrap_or_default()
                    );
                    let outcome = Outcome::new().with("msg", message.as_str());
                    return Ok(outcome.with("queries", vec![sql]).warn(message));
                }
                Some(output) => drop(output.require_success("the server rejected the statement")?),
                // Later tasks of the plan must not find the old settings.
                None if args.mode == Mode::ResetReplicaAll => {
                    host.set_planned_state(KIND, name, Map::default().into())
                }
                None => {}
            }
            Ok(Outcome::new().with("msg", success_message).with("queries", vec![sql]))
        }
    }
}

/// Runs a read-only query and returns its first row as a map, with integers parsed; empty if there
/// is no row.
fn query_first_row(client: &Client, sql: &str, host: &mut Host) -> Result<Map, ModuleError> {
    let tables = client.query_tables(sql, host)?;
    let row = tables
        .into_iter()
        .next()
        .and_then(|table| table.rows.into_iter().next())
        .unwrap_or_default();
    let value = |text: Option<String>| match text {
        None => Value::Null,
        Some(text) => text.parse::<i64>().map_or_else(|_| Value::from(text), Value::Int),
    };
    Ok(row.into_iter().map(|(name, text)| (Value::from(name), value(text))).collect())
}

/// Returns the replica's current password for its primary, if the server stores it somewhere
/// readable.
fn current_primary_password(
    args: &Args,
    client: &Client,
    status: &Map,
    host: &mut Host,
) -> Option<String> {
    if !client.is_mariadb() {
        let channel = quote_literal(args.channel.as_deref().unwrap_or_default());
        return query_first_value(
            client,
            &format!(
                "SELECT User_password FROM mysql.slave_master_info WHERE Channel_name = {channel}"
            ),
            host,
        );
    }
    if args.login_unix_socket.is_none()
        && !["localhost", "127.0.0.1", "::1"].contains(&args.login_host.as_str())
    {
        return None;
    }
    let data_dir = query_first_value(client, "SELECT @@datadir", host)?;
    let file = match &args.connection_name {
        Some(name) => format!("master-{}.info", name.to_lowercase()),
        None => "master.info".to_string(),
    };
    let text = host.files().read(&Path::new(&data_dir).join(file)).ok()??;
    password_from_master_info(&String::from_utf8_lossy(&text), status).map(str::to_string)
}

/// Runs a read-only query and returns its first value; `None` if there is none or the query fails.
fn query_first_value(client: &Client, sql: &str, host: &mut Host) -> Option<String> {
    client.query_tables(sql, host).ok()?.first().and_then(Table::first_value)
}

/// Returns the password in the text of MariaDB's `master.info`, if the host and user there match
/// the replica's status.
fn password_from_master_info<'a>(info: &'a str, status: &Map) -> Option<&'a str> {
    let mut lines = info.lines().skip(3);
    let matches_status = |column: &str, line: &str| {
        status.get(column).is_some_and(|value| value.to_string() == line)
    };
    let is_same_primary = matches_status("Master_Host", lines.next()?)
        && matches_status("Master_User", lines.next()?);
    lines.next().filter(|_| is_same_primary)
}

/// Returns a status row as return values. `flag` is true if there is a row; if not, `msg` is
/// `fallback_message`.
fn status_outcome(status: Map, flag: &str, fallback_message: &str) -> Outcome {
    let has_status = !status.is_empty();
    let outcome = Outcome { returns: status, ..Outcome::new() }
        .with(flag, has_status)
        .with("queries", Value::list([]));
    if has_status { outcome } else { outcome.with("msg", fallback_message) }
}

/// One option of `CHANGE MASTER`.
struct Setting {
    /// The option name without `MASTER_` or `SOURCE_`.
    name: &'static str,
    /// The value as an SQL literal.
    value: String,
    /// The value as it appears in `column` of the replica status. The password has no column.
    status_value: String,
    column: Option<&'static str>,
}

/// Returns the settings to send in `CHANGE MASTER`. Naming the primary resets the replica's log
/// position, so the primary is omitted if it has not changed.
fn settings_to_send<'a>(
    settings: &'a [Setting],
    status: &Map,
    password: Option<&str>,
) -> Vec<&'a Setting> {
    let threads =
        ["Slave_IO_Running", "Slave_SQL_Running", "Replica_IO_Running", "Replica_SQL_Running"];
    let is_running = threads
        .iter()
        .filter_map(|column| status.get(*column))
        .any(|value| value.as_str() != Some("No"));
    let is_current_password =
        |setting: &Setting| setting.name == "PASSWORD" && password == Some(&setting.status_value);
    let differs = |setting: &&Setting| {
        setting.differs(status)
            && !is_current_password(setting)
            && (!(is_running && setting.is_log_position_or_password())
                || setting.name == "PASSWORD" && password.is_some())
    };
    let changed: Vec<&Setting> = settings.iter().filter(differs).collect();
    let is_new =
        status.is_empty() || changed.iter().any(|setting| matches!(setting.name, "HOST" | "PORT"));
    // Send a log position in full, or the server would fill in the missing part. The server itself
    // rejects other attempts to move a running replica.
    if is_new || is_running && settings.iter().all(Setting::is_log_position_or_password) {
        return settings.iter().collect();
    }
    let position_changed = changed.iter().any(|setting| setting.name.contains("LOG"));
    settings
        .iter()
        .filter(|setting| differs(setting) || position_changed && setting.name.contains("LOG"))
        .collect()
}

impl Setting {
    /// Formats the setting as `PREFIX_NAME=value` for `CHANGE MASTER`; `redact` redacts the
    /// password.
    fn sql(&self, prefix: &str, redact: bool) -> String {
        let value = if redact && self.name == "PASSWORD" { "'********'" } else { &self.value };
        if self.name.starts_with("RELAY") {
            format!("{}={value}", self.name)
        } else {
            format!("{prefix}_{}={value}", self.name)
        }
    }

    /// Returns true for a log position, which a running replica advances by itself, and for the
    /// password, which no status shows.
    fn is_log_position_or_password(&self) -> bool {
        self.column.is_none() || self.name.contains("LOG")
    }

    fn differs(&self, status: &Map) -> bool {
        let Some(column) = self.column else { return true };
        let renamed = column.replace("Master", "Source");
        let actual = status
            .get(column)
            .or_else(|| status.get(renamed.as_str()))
            .map(ToString::to_string)
            .unwrap_or_default();
        !actual.eq_ignore_ascii_case(&self.status_value)
    }
}

/// Returns the `CHANGE MASTER` options that the task sets.
fn requested_settings(args: &Args) -> Vec<Setting> {
    let mut all = Vec::new();
    let mut text = |name, column, given: &Option<String>| {
        all.extend(given.as_ref().map(|text| Setting {
            name,
            value: quote_literal(text),
            status_value: text.clone(),
            column,
        }));
    };
    text("HOST", Some("Master_Host"), &args.primary_host);
    text("USER", Some("Master_User"), &args.primary_user);
    text("PASSWORD", None, &args.primary_password);
    text("LOG_FILE", Some("Master_Log_File"), &args.primary_log_file);
    text("RELAY_LOG_FILE", Some("Relay_Log_File"), &args.relay_log_file);
    text("SSL_CA", Some("Master_SSL_CA_File"), &args.primary_ssl_ca);
    text("SSL_CAPATH", Some("Master_SSL_CA_Path"), &args.primary_ssl_capath);
    text("SSL_CERT", Some("Master_SSL_Cert"), &args.primary_ssl_cert);
    text("SSL_KEY", Some("Master_SSL_Key"), &args.primary_ssl_key);
    text("SSL_CIPHER", Some("Master_SSL_Cipher"), &args.primary_ssl_cipher);
    for (name, column, given) in [
        ("PORT", Some("Master_Port"), args.primary_port),
        ("CONNECT_RETRY", Some("Connect_Retry"), args.primary_connect_retry),
        ("DELAY", Some("SQL_Delay"), args.primary_delay),
        ("LOG_POS", Some("Read_Master_Log_Pos"), args.primary_log_pos),
        ("RELAY_LOG_POS", Some("Relay_Log_Pos"), args.relay_log_pos),
    ] {
        all.extend(given.map(|number| Setting {
            name,
            value: number.to_string(),
            status_value: number.to_string(),
            column,
        }));
    }
    for (name, column, given) in [
        ("SSL", "Master_SSL_Allowed", args.primary_ssl),
        (
            "SSL_VERIFY_SERVER_CERT",
            "Master_SSL_Verify_Server_Cert",
            args.primary_ssl_verify_server_cert,
        ),
    ] {
        let status_value = |on: bool| if on { "Yes" } else { "No" }.to_string();
        all.extend(given.map(|on| Setting {
            name,
            value: i32::from(on).to_string(),
            status_value: status_value(on),
            column: Some(column),
        }));
    }
    if args.primary_auto_position {
        all.push(Setting {
            name: "AUTO_POSITION",
            value: "1".into(),
            status_value: "1".into(),
            column: Some("Auto_Position"),
        });
    }
    if let Some(gtid) = args.primary_use_gtid {
        let (value, status_value) = match gtid {
            Gtid::Current => ("current_pos", "Current_Pos"),
            Gtid::Replica => ("slave_pos", "Slave_Pos"),
            Gtid::Disabled => ("no", "No"),
        };
        all.push(Setting {
            name: "USE_GTID",
            value: value.into(),
            status_value: status_value.into(),
            column: Some("Using_Gtid"),
        });
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn replica_settings() {
        let given = json!({"primary_host": "a", "primary_user": "u", "primary_password": "p", "primary_log_file": "l.2", "primary_log_pos": 4});
        let status = |is_running: &str, host: &str, user: &str, location: i64| {
            let status = json!({"Slave_IO_Running": is_running, "Master_Host": host, "Master_User": user, "Master_Log_File": "l.2", "Read_Master_Log_Pos": location});
            Value::from_json(&status).as_map().cloned().unwrap()
        };
        let sent_with = |given: &serde_json::Value, status: Map, password: Option<&str>| {
            let args = Args::parse("mysql_replication", Value::from_json(given).as_map().unwrap())
                .unwrap();
            settings_to_send(&requested_settings(&args), &status, password)
                .iter()
                .map(|setting| setting.name)
                .collect::<Vec<_>>()
                .join(" ")
        };
        let sent = |given: &serde_json::Value, status: Map| sent_with(given, status, None);
        let all = "HOST USER PASSWORD LOG_FILE LOG_POS";
        assert_eq!(sent(&given, Map::default()), all);
        assert_eq!(sent(&given, status("Yes", "b", "u", 4)), all);
        assert_eq!(sent(&given, status("Yes", "a", "u", 99)), "");
        assert_eq!(sent(&given, status("Yes", "a", "other", 99)), "USER");
        assert_eq!(sent(&given, status("No", "a", "u", 4)), "PASSWORD");
        assert_eq!(sent(&given, status("No", "a", "u", 99)), "PASSWORD LOG_FILE LOG_POS");
        assert_eq!(sent(&json!({"primary_password": "p"}), status("Yes", "a", "u", 4)), "PASSWORD");
        // The format that MariaDB 10.11 writes.
        let info = "33\nl.2\n4\na\nu\np\n3306\n60\n0\n\n\n";
        let with = |status: Map| {
            sent_with(&given, status.clone(), password_from_master_info(info, &status))
        };
        assert_eq!(with(status("No", "a", "u", 4)), "");
        assert_eq!(with(status("No", "a", "other", 4)), "USER PASSWORD");
        assert_eq!(with(status("No", "b", "u", 4)), all);
        assert_eq!(sent_with(&given, status("No", "a", "u", 4), Some("old")), "PASSWORD");
        assert_eq!(sent_with(&given, status("Yes", "a", "u", 4), Some("old")), "PASSWORD");
        assert_eq!(sent_with(&given, status("Yes", "a", "u", 4), Some("p")), "");
    }
}
