//! The `openvswitch_db` module: manages values in the Open vSwitch database.

use super::OvsClient;
use contract::{arguments, module};
use host::Host;
use host::system::settings::Setting;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["table", "record", "col"];
        /// Name of the table, such as `Bridge`.
        table: String,
        /// Name of the record, or `.` for a table with a single record.
        record: String,
        /// Column of the record.
        col: String,
        /// Key within the column, if the column is a map.
        key: Option<String>,
        /// Value to set.
        value: Option<String>,
        /// Whether the value should be set or cleared.
        state: State = State::Present,
        /// Timeout for `ovs-vsctl`, in seconds.
        timeout: u64 = 5,
    }
}

module! {
    name: "openvswitch_db", collection: "openvswitch.openvswitch", aliases: [], effects: World,
    resources: |task| task.resources(Kind::OpenvswitchRecord, "{table} {record}"),
    doc: "Manages a value in the Open vSwitch database: a column of a record, or one key of a map \
          column.",
    examples: [
        r#"{"table": "Open_vSwitch", "record": ".", "col": "other_config", "key": "max-idle", "value": "50000"}"#,
        r#"{"table": "Bridge", "record": "br-int", "col": "other_config", "key": "disable-in-band", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let Args { table, record, col, key, value, .. } = args;
    let switch = OvsClient { timeout: args.timeout, socket: None };
    let column_spec =
        key.as_ref().map_or_else(|| col.clone(), |key| format!("{col}:{}", quote_value(key)));
    let observe = |host: &mut Host| {
        let error_context = format!("cannot read {column_spec} of {table} {record}");
        let text = switch.query_stdout(
            host,
            &["--if-exists", "get", table, record, &column_spec],
            &error_context,
        )?;
        Ok(parse_value(&text))
    };
    let (wanted, command) = match (args.state, value) {
        (State::Present, None) => {
            return Err(ModuleError::failed(
                "state is present but all of the following are missing: value",
            ));
        }
        (State::Present, Some(value)) => (
            Value::str(value),
            switch.command([
                "set",
                table.as_str(),
                record,
                &format!("{column_spec}={}", quote_value(value)),
            ]),
        ),
        (State::Absent, _) => match key {
            Some(key) => (
                Value::Null,
                switch.command(["remove", table.as_str(), record, col, &quote_value(key)]),
            ),
            None => (Value::Null, switch.command(["clear", table.as_str(), record, col])),
        },
    };
    let name = format!("{table} {record}");
    host.converge_setting(
        Setting { kind: "openvswitch record", name: &name, field: &column_spec },
        &wanted,
        observe,
        |_| vec![command],
    )?;
    Ok(Outcome::new())
}

/// Quotes a string for `ovs-vsctl` unless it has only safe characters.
fn quote_value(text: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "_-./+%@".contains(c);
    if !text.is_empty() && text.chars().all(is_safe) {
        text.to_string()
    } else {
        Value::str(text).to_json().to_string()
    }
}

/// Parses a value that `ovs-vsctl get` prints: unquotes strings, and returns null for no output, an
/// empty set or an empty map.
fn parse_value(text: &str) -> Value {
    match text {
        "" | "[]" | "{}" => Value::Null,
        quoted if quoted.starts_with('"') => {
            serde_json::from_str::<String>(quoted).map_or_else(|_| Value::str(quoted), Value::from)
        }
        other => Value::str(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_round_trip() {
        for text in ["1e", "50000", "a b", "x=1,y=2", "", "10.0.0.1:6640", "say \"hi\""] {
            assert_eq!(
                parse_value(&quote_value(text)),
                if text.is_empty() { Value::str("") } else { Value::str(text) },
                "{text}"
            );
        }
        assert_eq!((parse_value("[]"), parse_value("")), (Value::Null, Value::Null));
    }
}
