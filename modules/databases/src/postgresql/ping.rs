//! The `postgresql_ping` module: checks whether a server is available.

use super::LOGIN_ERROR_PREFIX;
use crate::arguments;
use contract::module;
use host::Host;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;

arguments! {
    pub struct Args {
        /// The database to connect to.
        login_db ["db"]: String = "postgres".to_string(),
    } with postgresql login
}

module! {
    name: "postgresql_ping", collection: "community.postgresql", aliases: [], effects: World,
    foresight: Reads,
    traits: [client_programs = &["psql"]],
    doc: "Reports whether a PostgreSQL server is available, and its version.",
    examples: [r#"{"login_db": "app"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    args.reject_sql_injection(&[args.session_role.as_deref().unwrap_or_default()])?;
    match args.login().connect(&args.login_db, host) {
        Ok(client) => {
            let (major, minor) = (client.version / 10000, client.version % 10000);
            // This is also the first query that runs as `session_role`.
            let raw =
                client.query_row("SELECT pg_catalog.version() AS raw", host)?.unwrap_or_default();
            let version = Value::map([
                ("major", Value::Int(major)),
                ("minor", Value::Int(minor)),
                ("full", Value::from(format!("{major}.{minor}"))),
                ("raw", Value::from_json(&raw["raw"])),
            ]);
            Ok(Outcome::new()
                .with("is_available", true)
                .with("server_version", version)
                .with("conn_err_msg", ""))
        }
        Err(ModuleError::Failed(failure)) => {
            let empty_map = Value::map::<&str>([]);
            let why = failure.message.trim_start_matches(LOGIN_ERROR_PREFIX).to_string();
            Ok(Outcome::new()
                .with("is_available", false)
                .with("server_version", empty_map)
                .with("conn_err_msg", why))
        }
        Err(unknown) => Err(unknown),
    }
}
