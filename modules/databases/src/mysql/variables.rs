//! The `mysql_variables` module: reads and sets server variables.

use super::{RESET_SQL_MODE, Table, quote_identifier, quote_literal};
use crate::arguments;
use contract::module;
use host::Host;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

choices! { pub enum Mode { Global = "global", Persist = "persist", PersistOnly = "persist_only" } }

arguments! {
    pub struct Args {
        /// The variable name.
        variable: String,
        /// The value to set. If omitted, the current value is returned.
        value: Option<String>,
        /// Whether to set the variable on the running server (`global`), also across restarts
        /// (`persist`), or only from the next restart (`persist_only`).
        mode: Mode = Mode::Global,
    } with mysql login
}

module! {
    name: "mysql_variables", collection: "community.mysql", aliases: [], effects: World,
    foresight: Declares,
    traits: [client_programs = &["mysql", "mariadb"]],
    resources: |task| {
        task.resources(Kind::DatabaseVariable, "{variable}")
            .updated()
            .only_if(task.get("value").is_some())
    },
    doc: "Reads and sets the variables of a MySQL or MariaDB server.",
    examples: [r#"{"variable": "max_connections", "value": "200"}"#],
}

/// The resource kind of a variable's value on the running server.
const RUNNING_KIND: &str = Kind::DatabaseVariable.name();
/// The overlay's resource kind for a variable's value after a restart.
const PERSISTED_KIND: &str = "persisted database variable";

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let name = &args.variable;
    if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "_.".contains(c)) {
        return Err(ModuleError::failed(format!("invalid variable name \"{name}\"")));
    }
    let client = args.login(RESET_SQL_MODE.to_string(), false).connect(host)?;
    let read = |kind: &str, host: &mut Host| {
        if let Some(planned) = host.planned_state(kind, name) {
            return Ok(planned.as_str().map(str::to_owned));
        }
        let (sql, column) = match kind {
            PERSISTED_KIND => (
                format!(
                    "SELECT VARIABLE_VALUE FROM performance_schema.persisted_variables WHERE VARIABLE_NAME={}",
                    quote_literal(name)
                ),
                0,
            ),
            _ => (format!("SHOW GLOBAL VARIABLES WHERE Variable_name={}", quote_literal(name)), 1),
        };
        let tables = client.query_tables(&sql, host)?;
        Ok::<_, ModuleError>(
            tables.first().and_then(|t: &Table| t.rows.first()?.get(column)?.1.clone()),
        )
    };
    let running = read(RUNNING_KIND, host)?;
    let current =
        if args.mode == Mode::PersistOnly { read(PERSISTED_KIND, host)? } else { running.clone() };
    if current.is_none() && args.mode != Mode::PersistOnly {
        return Err(Failure::new(format!("Variable not available \"{name}\"")).into());
    }
    let Some(wanted) = &args.value else {
        host.declare_nothing();
        return Ok(Outcome::new().with("msg", current));
    };
    let outcome = Outcome::new();
    let is_wanted = |value: Option<&str>| value.is_some_and(|value| is_equivalent(value, wanted));
    // With `persist`, the running value and the persisted value must both match.
    let compared = if args.mode == Mode::Persist && is_wanted(current.as_deref()) {
        read(PERSISTED_KIND, host)?
    } else {
        current.clone()
    };
    if is_wanted(compared.as_deref()) {
        return Ok(outcome.with("msg", "Variable is already set to requested value."));
    }
    let scope = match args.mode {
        Mode::Global => "GLOBAL",
        Mode::Persist => "PERSIST",
        Mode::PersistOnly => "PERSIST_ONLY",
    };
    let is_numeric = wanted.parse::<i64>().is_ok() || wanted.parse::<f64>().is_ok();
    let quoted_name = name.split('.').map(quote_identifier).collect::<Vec<_>>().join(".");
    let sql = format!(
        "SET {scope} {quoted_name} = {}",
        if is_numeric { wanted.clone() } else { quote_literal(wanted) }
    );
    let change = Change::new(Action::Update, Kind::DatabaseVariable, name.as_str()).field(
        "value",
        compared,
        wanted.as_str(),
    );
    if args.mode != Mode::Global {
        host.set_planned_state(PERSISTED_KIND, name, Value::str(wanted));
    }
    let new_running =
        if args.mode == Mode::PersistOnly { Value::from(running) } else { Value::str(wanted) };
    host.perform_change(change, new_running, |host| {
        client
            .execute(&format!("{sql};"), None, host)?
            .map(|o| o.require_success("the server rejected the statement"))
            .transpose()
            .map(|_| ())
    })?;
    let before = current.unwrap_or_else(|| "None".into());
    Ok(outcome
        .with("msg", format!("Variable change succeeded prev_value={before}"))
        .with("queries", vec![sql]))
}

/// Returns true if two values of a variable are equivalent.
fn is_equivalent(a: &str, b: &str) -> bool {
    let parse_bool = |text: &str| match text.to_uppercase().as_str() {
        "ON" | "1" | "TRUE" => Some(true),
        "OFF" | "0" | "FALSE" => Some(false),
        _ => None,
    };
    let numbers = a.parse::<f64>().ok().zip(b.parse::<f64>().ok());
    a == b
        || parse_bool(a).is_some() && parse_bool(a) == parse_bool(b)
        || numbers.is_some_and(|(a, b)| a == b)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equivalent_values() {
        assert!(
            is_equivalent("ON", "1")
                && is_equivalent("OFF", "off")
                && is_equivalent("10.0", "10")
                && is_equivalent("utf8", "utf8")
        );
        assert!(!is_equivalent("ON", "0") && !is_equivalent("a", "b") && !is_equivalent("2", "3"));
    }

    #[test]
    fn persist_compares_the_running_and_the_persisted_value() {
        for (running, persisted, changes) in [(200, 200, 0), (200, 100, 1), (100, 200, 1)] {
            let mut harness = contract::test_support::ModuleHarness::new();
            let script = format!(
                "#!/bin/sh\n\
                 case $(cat) in *persisted_variables*) v={persisted};; *) v={running};; esac\n\
                 echo '<?xml version=\"1.0\"?>'\n\
                 echo \"<resultset><row><field>$v</field><field>$v</field></row></resultset>\"\n"
            );
            harness.install_program("bin/mariadb", script);
            let args = serde_json::json!({"variable": "max_connections", "value": "200", "mode": "persist"});
            assert_eq!(harness.plan(&MODULE, args.clone()).changes.len(), changes);
            assert!(harness.plan(&MODULE, args.clone()).changes.is_empty(), "already planned");
            assert_eq!(harness.apply(&MODULE, args).1.len(), changes);
        }
    }
}
