//! The `getent` module: queries the host's name service databases.

use contract::{arguments, module};
use host::overlay::creators::HostObject;
use host::{Command, Host};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::Path;

arguments! {
    pub struct Args {
        @no_leading_dash ["database", "key", "service"];
        /// The database to query, e.g. `passwd`, `group` or `hosts`.
        database: String,
        /// The key to look up. If omitted, all entries are returned.
        key: Option<String>,
        /// If true, fail if the key is not found.
        fail_key: bool = true,
        /// The name service to query, e.g. `files`. Requires glibc.
        service: Option<String>,
        /// The field separator. Defaults to `:` or whitespace, depending on the database.
        split: Option<String>,
    }
}

module! {
    name: "getent", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Reads,
    tells_facts: true,
    doc: "Queries one of the host's name service databases and returns the entries as the fact \
          `getent_DATABASE`.",
    examples: [r#"{"database": "passwd", "key": "root"}"#],
}

const KEY_NOT_FOUND_MESSAGE: &str = "One or more supplied key could not be found in the database.";

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.split.as_deref() == Some("") {
        return Err(
            Failure::new("Invalid split value. The value must be a non-empty string").into()
        );
    }
    let mut argv = vec!["getent".to_string()];
    argv.extend(args.service.iter().flat_map(|s| ["-s".to_string(), s.clone()]));
    // Alpine's getent would read `--` as the database. No argument can start with a dash.
    argv.push(args.database.clone());
    argv.extend(args.key.clone());
    let output = host.query(&Command::new(argv))?;
    // Only glibc's getent accepts options.
    if let Some(service) = &args.service
        && !output.success()
        && !host.query(&Command::new(["getent", "--version"]))?.success()
    {
        let message = format!("Specifying service `{service}` not supported on this platform.");
        return Err(Failure::new(message).hint("remove `service`, which requires glibc").into());
    }
    let key = args.key.as_deref().unwrap_or_default();
    let name = format!("getent_{}", args.database);
    let mut found = parse_entries(&output.stdout_text(), &args.database, args.split.as_deref());
    if !host.is_live()
        && matches!(output.code, 0 | 2)
        && !apply_planned_changes(args, host, &mut found)?
    {
        let unknown = || Value::unknown(name.as_str());
        // A lookup by name has a known key, even if its fields are unknown.
        let facts = args
            .key
            .as_deref()
            .filter(|key| key.parse::<u32>().is_err())
            .map_or_else(unknown, |key| Value::map([(key, unknown())]));
        return Ok(Outcome::new().with("ansible_facts", Value::map([(name.as_str(), facts)])));
    }
    // In a plan, derive getent's exit code (0: found, 2: not found) from the planned entries.
    let code = match output.code {
        0 | 2 if args.key.is_some() && !host.is_live() => {
            if found.is_empty() {
                2
            } else {
                0
            }
        }
        code => code,
    };
    let facts = match code {
        0 => found,
        2 if !args.fail_key => Map::from_iter([(Value::str(key), Value::Null)]),
        1 => {
            return Err(Failure::new("Missing arguments, or database unknown.")
                .hint(format!("see `getent {}`", args.database))
                .into());
        }
        2 => return Err(Failure::new(KEY_NOT_FOUND_MESSAGE).into()),
        3 => return Err(Failure::new("Enumeration not supported on this database.").into()),
        _ => {
            return Err(output
                .require_success("getent failed")
                .err()
                .unwrap_or_else(|| ModuleError::failed("getent failed")));
        }
    };
    let outcome = Outcome::new().with("ansible_facts", Value::map([(name, Value::from(facts))]));
    Ok(if code == 2 { outcome.with("msg", KEY_NOT_FOUND_MESSAGE) } else { outcome })
}

/// Applies a plan's changes to the host's current entries. Returns false if the entries are only
/// known after apply.
fn apply_planned_changes(
    args: &Args,
    host: &mut Host,
    entries: &mut Map,
) -> Result<bool, ModuleError> {
    let file = Path::new("/etc").join(if args.database.starts_with("ahosts") {
        "hosts"
    } else {
        &args.database
    });
    if host.overlay().changed_paths().any(|path| path == file) {
        return Ok(false);
    }
    let kind = match args.database.as_str() {
        "passwd" | "shadow" => Kind::User,
        "group" | "gshadow" => Kind::Group,
        _ => return Ok(true),
    };
    let is_requested = |name: &str| {
        args.key.as_deref().is_none_or(|key| key == name) || entries.contains_key(name)
    };
    let planned: Vec<String> = host
        .planned_resources(kind.name())
        .into_iter()
        .map(|(name, _)| name)
        .filter(|name| is_requested(name))
        .collect();
    for name in &planned {
        match planned_fields(&args.database, name, host)? {
            Some(fields) => entries.insert(Value::str(name), fields),
            None => entries.shift_remove(name.as_str()),
        };
    }
    if kind == Kind::Group && !host.planned_resources(Kind::User.name()).is_empty() {
        entries.values_mut().for_each(|fields| *fields = with_unknown_members(fields));
    }
    Ok(match args.key.as_deref() {
        Some(key) if entries.is_empty() && planned.is_empty() => {
            let account =
                if kind == Kind::User { HostObject::User(key) } else { HostObject::Group(key) };
            let id_may_be_assigned =
                key.parse::<u32>().is_ok() && !host.planned_resources(kind.name()).is_empty();
            !id_may_be_assigned && host.pending_creator(account).is_none()
        }
        Some(_) => true,
        None => !host.overlay().installs_packages(),
    })
}

/// Returns the fields of an account that the plan creates or changes, or `None` if it removes the
/// account.
fn planned_fields(
    database: &str,
    name: &str,
    host: &mut Host,
) -> Result<Option<Value>, ModuleError> {
    let id_or_unknown = |id: Option<u32>, what: &str| {
        id.map_or_else(|| Value::unknown(format!("{what} of {name}")), |id| id.to_string().into())
    };
    let unknown = Value::unknown(format!("the {database} entry of {name}"));
    Ok(match database {
        "passwd" => host.accounts().user(name)?.map(|user| {
            let (uid, gid) = (
                (!user.planned).then_some(user.entry.uid),
                (!user.planned_group).then_some(user.entry.gid),
            );
            let (comment, home, shell) =
                (user.entry.comment.into(), user.entry.home.into(), user.entry.shell.into());
            Value::list([
                "x".into(),
                id_or_unknown(uid, "uid"),
                id_or_unknown(gid, "gid"),
                comment,
                home,
                shell,
            ])
        }),
        "shadow" => host.accounts().user(name)?.map(|_| unknown),
        "group" => host
            .accounts()
            .group(name)?
            .map(|group| Value::list(["x".into(), id_or_unknown(group.gid, "gid"), unknown])),
        _ => host.accounts().group(name)?.map(|_| unknown),
    })
}

/// Returns the fields of a group with the last one, its members, unknown.
fn with_unknown_members(fields: &Value) -> Value {
    match fields.as_list().and_then(<[Value]>::split_last) {
        Some((_, leading_fields)) => Value::list(
            leading_fields.iter().cloned().chain([Value::unknown("the members of a group")]),
        ),
        None => fields.clone(),
    }
}

/// Parses the output of `getent` into a map from each line's first field to a list of its other
/// fields.
fn parse_entries(text: &str, database: &str, split: Option<&str>) -> Map {
    let is_colon_separated = ["passwd", "shadow", "group", "gshadow"].contains(&database);
    let mut found = Map::default();
    for line in text.lines() {
        let fields: Vec<&str> = match split.or(is_colon_separated.then_some(":")) {
            Some(separator) => line.split(separator).collect(),
            None => line.split_whitespace().collect(),
        };
        if let Some((key, rest)) = fields.split_first() {
            found.insert(Value::str(key), Value::list(rest.iter().map(Value::str)));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn databases() {
        let found = Value::from(parse_entries("root:x:0:0:root:/root:/bin/bash\n", "passwd", None));
        assert_eq!(
            found.get("root").map(Value::to_string).as_deref(),
            Some("['x', '0', '0', 'root', '/root', '/bin/bash']")
        );
        let found = Value::from(parse_entries("10.0.0.1        a b\n", "hosts", None));
        assert_eq!(found.to_string(), "{'10.0.0.1': ['a', 'b']}");
    }
    #[test]
    fn empty_separator_does_not_split_fields() {
        let message =
            ModuleHarness::new().expect_failure(&MODULE, json!({"database": "group", "split": ""}));
        assert_eq!(message, "Invalid split value. The value must be a non-empty string");
    }

    #[test]
    fn supports_a_getent_without_options() {
        let mut harness = ModuleHarness::new();
        harness
            .install_program("bin/getent", "#!/bin/sh\n[ \"$1\" = group ] && echo wheel:x:10:\n");
        let (outcome, _) = harness.apply(&MODULE, json!({"database": "group"}));
        assert_eq!(
            contract::test_support::return_value_text(&outcome, "ansible_facts"),
            "{'getent_group': {'wheel': ['x', '10', '']}}"
        );
        let message =
            harness.expect_failure(&MODULE, json!({"database": "group", "service": "files"}));
        assert!(message.contains("`files` not supported"), "{message}");
    }
}
