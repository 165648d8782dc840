//! The `postgresql_schema` module: manages the schemas of a database.

use super::{comment_on_sql, quote_identifier, quote_literal, unquote_identifier};
use crate::arguments;
use contract::module;
use host::Host;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;
use serde_json::json;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// The schema name.
        name ["schema"]: String,
        /// Whether the schema should exist.
        state: State = State::Present,
        /// The database that contains the schema.
        login_db ["db", "database"]: String = "postgres".to_string(),
        /// The role that owns the schema.
        owner: String = String::new(),
        /// A comment on the schema. An empty string removes it.
        comment: Option<String>,
        /// If true, dropping the schema also drops all objects in it.
        cascade_drop: bool = false,
    } with postgresql login
}

module! {
    name: "postgresql_schema", collection: "community.postgresql", aliases: [], effects: World,
    foresight: Declares,
    traits: [client_programs = &["psql"]],
    resources: |task| task.resources(Kind::DatabaseSchema, "{login_db=postgres} {name}"),
    doc: "Manages the schemas of a PostgreSQL database.",
    examples: [r#"{"name": "app", "login_db": "app", "owner": "app"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    args.reject_sql_injection(&[
        &args.name,
        &args.owner,
        args.comment.as_deref().unwrap_or_default(),
    ])?;
    let args = &Args { name: unquote_identifier(&args.name), ..args.clone() };
    let client = args.login().connect(&args.login_db, host)?;
    let key = format!("{} {}", args.login_db, args.name);
    let existing = match host.planned_state("database schema", &key) {
        Some(Value::Null) => None,
        Some(planned_state) => Some(planned_state.to_json()),
        None => {
            let query = format!(
                "SELECT pg_catalog.pg_get_userbyid(nspowner) AS owner, pg_catalog.obj_description(oid, 'pg_namespace') AS comment \
                 FROM pg_catalog.pg_namespace WHERE nspname = {}",
                quote_literal(&args.name)
            );
            client.query_row(&query, host)?
        }
    };
    let name = quote_identifier(&args.name);
    let mut sql = Vec::new();
    let mut change = Change::new(
        if existing.is_some() { Action::Update } else { Action::Create },
        Kind::DatabaseSchema,
        key.as_str(),
    );
    let mut new_state = existing.clone().unwrap_or_else(|| json!({}));
    if args.state == State::Absent {
        if existing.is_some() {
            sql.push(format!(
                "DROP SCHEMA {name}{}",
                if args.cascade_drop { " CASCADE" } else { "" }
            ));
            let change = Change::new(Action::Delete, Kind::DatabaseSchema, key.as_str()).field(
                "state",
                "present",
                Value::Null,
            );
            host.perform_change(change, Value::Null, |host| client.execute(&sql, host))?;
        }
        return Ok(Outcome::new().with("schema", args.name.as_str()).with("queries", sql));
    }
    let owner = new_state["owner"].clone();
    if existing.is_none() {
        let clause = if args.owner.is_empty() {
            String::new()
        } else {
            format!(" AUTHORIZATION {}", super::quote_role(&args.owner))
        };
        sql.push(format!("CREATE SCHEMA {name}{clause}"));
        change = change.field("state", Value::Null, "present");
    } else if !args.owner.is_empty() && owner != json!(args.owner) {
        sql.push(format!("ALTER SCHEMA {name} OWNER TO {}", super::quote_role(&args.owner)));
        change = change.field("owner", Value::from_json(&owner), args.owner.as_str());
    }
    if !args.owner.is_empty() {
        new_state["owner"] = json!(args.owner);
    }
    if let Some(comment) =
        args.comment.as_ref().filter(|c| new_state["comment"].as_str().unwrap_or_default() != *c)
    {
        sql.push(comment_on_sql(&format!("SCHEMA {name}"), comment));
        change = change.field("comment", Value::from_json(&new_state["comment"]), comment.as_str());
        new_state["comment"] = json!(comment);
    }
    if !sql.is_empty() {
        host.perform_change(change, Value::from_json(&new_state), |host| {
            client.execute(&sql, host)
        })?;
    }
    Ok(Outcome::new().with("schema", args.name.as_str()).with("queries", sql))
}
