//! The `postgresql_ext` module: manages the extensions of a database.

use super::{comment_on_sql, quote_identifier, quote_literal};
use crate::arguments;
use contract::module;
use host::Host;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::{Value as Json, json};

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// The extension name.
        name ["ext"]: String,
        /// Whether the extension should be installed.
        state: State = State::Present,
        /// The database that contains the extension.
        login_db ["db"]: String,
        /// The schema for the extension's objects. Some extensions cannot be moved after they are
        /// created.
        schema: Option<String>,
        /// The extension version, or `latest` for the newest available.
        version: Option<String>,
        /// If true, also install the extension's dependencies, or drop the objects that depend on
        /// it.
        cascade: bool = false,
        /// A comment on the extension. An empty string removes it.
        comment: Option<String>,
    } with postgresql login
}

module! {
    name: "postgresql_ext", collection: "community.postgresql", aliases: [], effects: World,
    foresight: Declares,
    traits: [client_programs = &["psql"]],
    resources: |task| task.resources(Kind::DatabaseExtension, "{login_db} {name}"),
    doc: "Manages the extensions of a PostgreSQL database.",
    examples: [r#"{"name": "pg_trgm", "login_db": "app"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    args.reject_sql_injection(&[&args.name])?;
    let client = args.login().connect(&args.login_db, host)?;
    let key = format!("{} {}", args.login_db, args.name);
    let existing = match host.planned_state("database extension", &key) {
        Some(Value::Null) => None,
        Some(planned_state) => Some(planned_state.to_json()),
        None => {
            let query = format!(
                "SELECT e.extversion AS version, n.nspname AS schema, e.extrelocatable AS relocatable, pg_catalog.obj_description(e.oid, 'pg_extension') AS comment \
                 FROM pg_catalog.pg_extension e JOIN pg_catalog.pg_namespace n ON n.oid = e.extnamespace WHERE e.extname = {}",
                quote_literal(&args.name)
            );
            client.query_row(&query, host)?
        }
    };
    let name = quote_identifier(&args.name);
    let outcome = Outcome::new().with("ext", args.name.as_str()).with("db", args.login_db.as_str());
    let cascade = if args.cascade { " CASCADE" } else { "" };
    let previous =
        existing.as_ref().and_then(|t| t["version"].as_str()).unwrap_or_default().to_string();
    let mut sql = Vec::new();
    if args.state == State::Absent {
        if existing.is_some() {
            sql.push(format!("DROP EXTENSION {name}{cascade}"));
            let change = Change::new(Action::Delete, Kind::DatabaseExtension, key.as_str()).field(
                "version",
                previous.as_str(),
                Value::Null,
            );
            host.perform_change(change, Value::Null, |host| client.execute(&sql, host))?;
        }
        return Ok(outcome.with("prev_version", previous).with("version", "").with("queries", sql));
    }
    let available_query = format!(
        "SELECT default_version AS version FROM pg_catalog.pg_available_extensions WHERE name = {}",
        quote_literal(&args.name)
    );
    let Some(available) = client.query_row(&available_query, host)? else {
        let failure = Failure::new(format!("Extension {} is not available", args.name))
            .hint("install the package that provides it");
        return Err(host.defer_failure(failure));
    };
    let newest = available["version"].as_str().unwrap_or_default().to_string();
    let wanted = match args.version.as_deref() {
        Some("latest") => Some(newest.clone()),
        other => other.map(str::to_string),
    };
    let mut new_state =
        existing.clone().unwrap_or_else(|| json!({"version": newest, "schema": args.schema}));
    let mut change = Change::new(
        if existing.is_some() { Action::Update } else { Action::Create },
        Kind::DatabaseExtension,
        key.as_str(),
    );
    if existing.is_none() {
        let schema = args
            .schema
            .as_ref()
            .map_or(String::new(), |s| format!(" WITH SCHEMA {}", quote_identifier(s)));
        let version =
            wanted.as_ref().map_or(String::new(), |v| format!(" VERSION {}", quote_literal(v)));
        sql.push(format!("CREATE EXTENSION {name}{schema}{version}{cascade}"));
        new_state["version"] = json!(wanted.clone().unwrap_or(newest));
        change = change.field("version", Value::Null, Value::from_json(&new_state["version"]));
    } else {
        if let Some(version) = wanted.filter(|v| new_state["version"] != json!(v)) {
            sql.push(format!("ALTER EXTENSION {name} UPDATE TO {}", quote_literal(&version)));
            change =
                change.field("version", Value::from_json(&new_state["version"]), version.as_str());
            new_state["version"] = json!(version);
        }
        if let Some(schema) = args
            .schema
            .as_ref()
            .filter(|s| new_state["relocatable"] == true && new_state["schema"] != json!(s))
        {
            sql.push(format!("ALTER EXTENSION {name} SET SCHEMA {}", quote_identifier(schema)));
            change =
                change.field("schema", Value::from_json(&new_state["schema"]), schema.as_str());
            new_state["schema"] = json!(schema);
        }
    }
    // A new extension has its own comment, so only a different comment is a change.
    let comment_of = |json: &Json| json["comment"].as_str().unwrap_or_default().to_string();
    if let Some(comment) = args.comment.as_ref().filter(|c| comment_of(&new_state) != **c) {
        sql.push(comment_on_sql(&format!("EXTENSION {name}"), comment));
        change = change.field("comment", Value::from_json(&new_state["comment"]), comment.as_str());
        new_state["comment"] = json!(comment);
    }
    if !sql.is_empty() {
        host.perform_change(change, Value::from_json(&new_state), |host| {
            client.execute(&sql, host)
        })?;
    }
    Ok(outcome
        .with("prev_version", previous)
        .with("version", Value::from_json(&new_state["version"]))
        .with("queries", sql))
}
