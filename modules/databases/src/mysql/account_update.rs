//! Computes the SQL statements and the diff that bring a MySQL account to its desired state.

use super::account::{
    Account, Grants, covers_all_privileges, merge_columns, parse_requested_grants, quoted_object,
};
use super::user::{Args, Expire};
use super::{Client, quote_identifier, quote_literal};
use host::Host;
use protocol::arguments::FromValue;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

/// The statements that update an account, the fields that they change, and the resulting account.
pub(super) struct AccountUpdate {
    pub(super) sql: String,
    pub(super) fields: Vec<(&'static str, Value, Value)>,
    pub(super) account: Account,
}

/// Works out, without running it, the SQL that turns the account `existing` into what the task
/// wants, with the fields that differ and the resulting account. `account_sql` is the quoted
/// `'user'@'host'`.
pub(super) fn compute_update(
    args: &Args,
    account_sql: &str,
    existing: Option<&Account>,
    client: &Client,
    host: &mut Host,
) -> Result<AccountUpdate, ModuleError> {
    let mut update = AccountUpdate {
        sql: String::new(),
        fields: Vec::new(),
        account: existing.cloned().unwrap_or_default(),
    };
    super::password::add_authentication(args, account_sql, existing, client, host, &mut update)?;
    if let Some(requirements) = &args.tls_requires {
        let wanted: BTreeMap<String, String> =
            requirements.iter().map(|(k, v)| tls_requirement(&k.to_string(), v)).collect();
        if existing.map(|t| &t.require) != Some(&wanted) {
            let clause = |(name, value): (&String, &String)| {
                if value.is_empty() {
                    name.clone()
                } else {
                    format!("{name} {}", quote_literal(value))
                }
            };
            let text = wanted.iter().map(clause).collect::<Vec<_>>().join(" AND ");
            update.sql += &format!(
                "ALTER USER {account_sql} REQUIRE {};\n",
                if text.is_empty() { "NONE" } else { &text }
            );
            update.fields.push((
                "tls_requires",
                map_value(existing.map(|t| &t.require)),
                map_value(Some(&wanted)),
            ));
            update.account.require = wanted;
        }
    }
    add_resource_limits(args, account_sql, existing, &mut update)?;
    if let Some(locked) = args.locked
        && existing.map_or(locked, |t| t.locked != locked)
    {
        update.sql += &format!(
            "ALTER USER {account_sql} ACCOUNT {};\n",
            if locked { "LOCK" } else { "UNLOCK" }
        );
        update.fields.push(("locked", existing.map(|t| t.locked).into(), locked.into()));
        update.account.locked = locked;
    }
    if let Some(expire) = args.password_expire {
        let days = args.password_expire_interval.unwrap_or(0).to_string();
        let wanted =
            if expire == Expire::Interval { days.clone() } else { expire.word().to_string() };
        let current = existing.map_or("default", |t| t.expires.as_str());
        if current != wanted {
            let clause = match expire {
                Expire::Now => String::new(),
                Expire::Never => " NEVER".into(),
                Expire::Default => " DEFAULT".into(),
                Expire::Interval => format!(" INTERVAL {days} DAY"),
            };
            update.sql += &format!("ALTER USER {account_sql} PASSWORD EXPIRE{clause};\n");
            update.fields.push((
                "password_expire",
                existing.map(|t| t.expires.clone()).into(),
                wanted.as_str().into(),
            ));
            update.account.expires = wanted;
        }
    }
    if let Some(privileges) = &args.r#priv {
        add_grants(args, privileges, account_sql, existing, client, &mut update)?;
    }
    if let Some(attributes) = &args.attributes {
        add_attributes(args, attributes, account_sql, client, host, &mut update)?;
    }
    Ok(update)
}

/// Normalises one entry of `tls_requires` to an upper-case name and its value, which is empty for
/// `SSL` and `X509`.
fn tls_requirement(name: &str, value: &Value) -> (String, String) {
    let name = name.to_uppercase();
    let text = match value.reveal() {
        Value::Null | Value::Bool(_) => String::new(),
        _ if name == "SSL" || name == "X509" => String::new(),
        other => other.to_string(),
    };
    (name, text)
}

/// Converts a map of strings to a value; null for `None`.
fn map_value(map: Option<&BTreeMap<String, String>>) -> Value {
    map.map_or(Value::Null, |map| Value::map(map.iter().map(|(k, v)| (k, Value::str(v)))))
}

/// Adds to `update` the `ALTER USER … WITH` for the resource limits that differ.
fn add_resource_limits(
    args: &Args,
    account_sql: &str,
    existing: Option<&Account>,
    update: &mut AccountUpdate,
) -> Result<(), ModuleError> {
    let mut clauses = Vec::new();
    for (name, value) in args.resource_limits.iter().flatten() {
        let name = name.to_string().to_uppercase();
        let supported = [
            "MAX_QUERIES_PER_HOUR",
            "MAX_UPDATES_PER_HOUR",
            "MAX_CONNECTIONS_PER_HOUR",
            "MAX_USER_CONNECTIONS",
            "MAX_STATEMENT_TIME",
        ];
        if !supported.contains(&name.as_str()) {
            return Err(Failure::new(format!("Unsupported resource limit: {name}"))
                .hint(format!("valid values: {}", supported.join(", ")))
                .into());
        }
        let wanted = i64::from_value(value)
            .map_err(|why| ModuleError::failed(format!("resource_limits: {name} {why}")))?;
        let current = existing.and_then(|t| t.limits.get(&name)).copied().unwrap_or(0);
        if current != wanted {
            clauses.push(format!("{name} {wanted}"));
            update.fields.push((
                "resource_limits",
                format!("{name} {current}").into(),
                format!("{name} {wanted}").into(),
            ));
            update.account.limits.insert(name, wanted);
        }
    }
    if !clauses.is_empty() {
        update.sql += &format!("ALTER USER {account_sql} WITH {};\n", clauses.join(" "));
    }
    Ok(())
}

/// Adds to `update` the REVOKE and GRANT statements that apply `priv`, honouring `append_privs` and
/// `subtract_privs`.
fn add_grants(
    args: &Args,
    privileges: &Value,
    account_sql: &str,
    existing: Option<&Account>,
    client: &Client,
    update: &mut AccountUpdate,
) -> Result<(), ModuleError> {
    let requested = parse_requested_grants(privileges, args.column_case_sensitive != Some(false))?;
    let empty = BTreeSet::new();
    let no_grants = Grants::new();
    let current = existing.map_or(&no_grants, |t| &t.grants);
    let mut after = current.clone();
    for (grant_target, wanted) in &requested {
        let actual = current.get(grant_target).unwrap_or(&empty);
        let set = after.entry(grant_target.clone()).or_default();
        if args.subtract_privs {
            set.retain(|p| !wanted.contains(p) && !wanted.contains("ALL"));
        } else if args.append_privs {
            set.extend(wanted.iter().cloned());
            if actual.contains("ALL") {
                set.retain(|p| p == "ALL" || p == "GRANT");
            }
        } else {
            *set = wanted.clone();
        }
        *set = merge_columns(set);
        if actual.contains("ALL") && covers_all_privileges(grant_target, set, client) {
            set.retain(|p| p == "GRANT");
            set.insert("ALL".into());
        }
        // Newer servers list `ALL` as its individual privileges.
        if wanted.contains("ALL")
            && !args.subtract_privs
            && actual.len() > 25
            && (actual.contains("GRANT") || !wanted.contains("GRANT"))
        {
            *set = actual.clone();
        }
    }
    if !args.append_privs && !args.subtract_privs {
        for (grant_target, set) in &mut after {
            if !requested.contains_key(grant_target) {
                set.clear();
            }
        }
    }
    let sql_len_before = update.sql.len();
    for (grant_target, set) in &after {
        let actual = current.get(grant_target).unwrap_or(&empty);
        let list = |set: &mut dyn Iterator<Item = &String>| {
            let words = set
                .map(|p| if p == "GRANT" { "GRANT OPTION".to_string() } else { privilege_sql(p) });
            words.collect::<Vec<_>>().join(", ")
        };
        let object = quoted_object(grant_target);
        let removed = list(&mut actual.difference(set));
        if !removed.is_empty() {
            // `GRANT OPTION` cannot be revoked in the same statement as `ALL`.
            if actual.difference(set).any(|p| p == "GRANT") {
                update.sql += &format!("REVOKE GRANT OPTION ON {object} FROM {account_sql};\n");
            }
            let rest = list(&mut actual.difference(set).filter(|p| *p != "GRANT"));
            if !rest.is_empty() {
                update.sql += &format!("REVOKE {rest} ON {object} FROM {account_sql};\n");
            }
        }
        // After `ALL` is revoked, the privileges to keep must be granted again.
        let added: BTreeSet<String> = if actual.contains("ALL") && !set.contains("ALL") {
            set.clone()
        } else {
            set.difference(actual).cloned().collect()
        };
        if added.is_empty() {
            continue;
        }
        let option = if added.contains("GRANT") { " WITH GRANT OPTION" } else { "" };
        let rest = list(&mut added.iter().filter(|p| *p != "GRANT"));
        let rest = if rest.is_empty() { "USAGE".to_string() } else { rest };
        update.sql += &format!("GRANT {rest} ON {object} TO {account_sql}{option};\n");
    }
    if update.sql.len() != sql_len_before {
        after.retain(|_, set| !set.is_empty());
        update.fields.push(("privileges", grants_value(current), grants_value(&after)));
        update.account.grants = after;
    }
    Ok(())
}

/// Formats a privilege for a statement, quoting its column names.
fn privilege_sql(privilege: &str) -> String {
    match privilege.split_once(" (") {
        Some((name, columns)) => {
            let columns: Vec<String> =
                columns.trim_end_matches(')').split(", ").map(quote_identifier).collect();
            format!("{name} ({})", columns.join(", "))
        }
        None => privilege.to_string(),
    }
}

/// Converts grants to a map from object to comma-separated privileges, for the diff.
fn grants_value(grants: &Grants) -> Value {
    let all = grants.iter().filter(|(_, set)| !set.is_empty());
    Value::map(all.map(|(grant_target, set)| {
        (grant_target, Value::from(set.iter().cloned().collect::<Vec<_>>().join(",")))
    }))
}

/// Adds to `update` the `ALTER USER … ATTRIBUTE` if the account's attributes differ. Fails on
/// MariaDB, which has none.
fn add_attributes(
    args: &Args,
    wanted: &Map,
    account_sql: &str,
    client: &Client,
    host: &mut Host,
    update: &mut AccountUpdate,
) -> Result<(), ModuleError> {
    if client.is_mariadb() {
        return Err(ModuleError::failed(
            "user attributes were specified but the server does not support user attributes",
        ));
    }
    let sql = format!(
        "SELECT attribute FROM information_schema.user_attributes WHERE user={} AND host={}",
        quote_literal(&args.name),
        quote_literal(&args.host)
    );
    let text = client
        .query_tables(&sql, host)?
        .first()
        .and_then(super::Table::first_value)
        .unwrap_or_default();
    let current: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
    let differs = wanted.iter().any(|(k, v)| match v.reveal() {
        Value::Null => current.get(k.to_string()).is_some(),
        value => current.get(k.to_string()) != Some(&value.to_json()),
    });
    if differs {
        let json = Value::from(wanted.clone()).to_json_text();
        update.sql += &format!("ALTER USER {account_sql} ATTRIBUTE {};\n", quote_literal(&json));
        update.fields.push(("attributes", Value::from_json(&current), wanted.clone().into()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::merge_arguments;
    use protocol::arguments::Arguments;
    use serde_json::json;

    fn sql(json: serde_json::Value, existing: Option<&Account>, version: &str) -> String {
        let args = Args::parse("mysql_user", Value::from_json(&json).as_map().unwrap()).unwrap();
        let client = Client {
            program: "mysql",
            option_file_content: String::new(),
            session_setup: String::new(),
            version: version.into(),
            is_pending: false,
        };
        let mut harness = contract::test_support::ModuleHarness::new();
        compute_update(&args, "'u'@'h'", existing, &client, &mut harness.host).unwrap().sql
    }

    #[test]
    fn passwords() {
        let hash = "*7B9EBEED26AA52ED10C0F549FA863F13C39E0209";
        assert_eq!(super::super::password::native_hash("p"), hash);
        let given = json!({"name": "u", "password": "p"});
        assert_eq!(
            sql(given.clone(), None, "10-MariaDB"),
            format!("CREATE USER 'u'@'h' IDENTIFIED BY PASSWORD '{hash}';\n")
        );
        assert_eq!(
            sql(given.clone(), None, "8.0"),
            format!("CREATE USER 'u'@'h' IDENTIFIED WITH mysql_native_password AS '{hash}';\n")
        );
        let existing = Account {
            plugin: Some("mysql_native_password".into()),
            secret: Some(hash.into()),
            ..Account::default()
        };
        assert_eq!(sql(given.clone(), Some(&existing), "8.0"), "");
        assert_ne!(sql(json!({"name": "u", "password": "q"}), Some(&existing), "8.0"), "");
        assert_eq!(
            sql(
                json!({"name": "u", "password": "q", "update_password": "on_create"}),
                Some(&existing),
                "8.0"
            ),
            ""
        );
        // An account that already uses the newer plugin keeps it.
        let kept = |password: &str| Account {
            plugin: Some("caching_sha2_password".into()),
            secret: Some(crate::mysql::password::caching_sha2::authentication_string(password)),
            ..Account::default()
        };
        assert_eq!(sql(given.clone(), Some(&kept("p")), "9.1.0"), "");
        assert_eq!(
            sql(given, Some(&kept("q")), "9.1.0"),
            "ALTER USER 'u'@'h' IDENTIFIED WITH caching_sha2_password BY 'p';\n"
        );
    }

    #[test]
    fn password_keeps_socket_authentication() {
        let hash = "*7B9EBEED26AA52ED10C0F549FA863F13C39E0209";
        let given = json!({"name": "u", "password": "p"});
        for (created, clause) in [
            (
                "IDENTIFIED VIA unix_socket",
                format!("VIA unix_socket OR mysql_native_password USING '{hash}'"),
            ),
            (
                "IDENTIFIED VIA mysql_native_password USING 'invalid' OR unix_socket",
                format!("VIA mysql_native_password USING '{hash}' OR unix_socket"),
            ),
            ("IDENTIFIED VIA ed25519 USING 'x'", format!("BY PASSWORD '{hash}'")),
        ] {
            let existing = Account::parse(&format!("CREATE USER `u`@`h` {created}"), &[], false);
            let reported = sql(given.clone(), Some(&existing), "10.11.6-MariaDB");
            assert_eq!(reported, format!("ALTER USER 'u'@'h' IDENTIFIED {clause};\n"));
            let then =
                Account::parse(&reported.replace("ALTER", "CREATE").replace(";", ""), &[], false);
            assert_eq!(sql(given.clone(), Some(&then), "10.11.6-MariaDB"), "", "{created}");
        }
    }

    #[test]
    fn privileges() {
        let existing = |text: &str| Account {
            grants: parse_requested_grants(&Value::str(text), true).unwrap(),
            ..Account::default()
        };
        let of = |wanted: &str, is: &str, more: serde_json::Value| {
            let given = merge_arguments(json!({"name": "u", "priv": wanted}), &more);
            sql(given, Some(&existing(is)), "10-MariaDB")
        };
        assert_eq!(of("a.*:ALL", "a.*:ALL", json!({})), "");
        assert_eq!(
            of("a.*:ALL,GRANT", "a.*:ALL", json!({})),
            "GRANT USAGE ON `a`.* TO 'u'@'h' WITH GRANT OPTION;\n"
        );
        assert_eq!(
            of("a.*:SELECT", "a.*:SELECT,INSERT/b.*:ALL", json!({})),
            "REVOKE INSERT ON `a`.* FROM 'u'@'h';\nREVOKE ALL ON `b`.* FROM 'u'@'h';\n"
        );
        assert_eq!(
            of("a.*:SELECT", "a.*:INSERT/b.*:ALL", json!({"append_privs": true})),
            "GRANT SELECT ON `a`.* TO 'u'@'h';\n"
        );
        assert_eq!(of("a.*:SELECT", "a.*:ALL", json!({"append_privs": true})), "");
        assert_eq!(
            of("a.*:SELECT", "a.*:SELECT,INSERT", json!({"subtract_privs": true})),
            "REVOKE SELECT ON `a`.* FROM 'u'@'h';\n"
        );
        assert_eq!(
            of("a.*:SELECT", "a.*:ALL", json!({})),
            "REVOKE ALL ON `a`.* FROM 'u'@'h';\nGRANT SELECT ON `a`.* TO 'u'@'h';\n"
        );
        assert_eq!(of("*.*:USAGE", "*.*:USAGE", json!({})), "");
        assert_eq!(
            of(
                "*.*:REPLICATION CLIENT,replication  replica",
                "*.*:BINLOG MONITOR,REPLICATION SLAVE",
                json!({})
            ),
            ""
        );
        assert_eq!(
            of(
                "TABLE a.t:SELECT (a),SELECT (b)/procedure a.p:EXECUTE",
                "a.t:SELECT (a, b)/PROCEDURE a.p:EXECUTE",
                json!({})
            ),
            ""
        );
        assert_eq!(of("a.t:SELECT (a)", "a.t:SELECT (a, b)", json!({"append_privs": true})), "");
        let all = "a.t:SELECT,INSERT,UPDATE,DELETE,CREATE,DROP,REFERENCES,INDEX,ALTER,CREATE VIEW,SHOW VIEW,TRIGGER,DELETE HISTORY";
        assert_eq!(of(all, "a.t:ALL", json!({})), "");
        assert_ne!(of(&all.replace("DROP,", ""), "a.t:ALL", json!({})), "");
        assert_eq!(
            of("a.t:SELECT (b, a)", "a.t:USAGE", json!({"column_case_sensitive": false})),
            "GRANT SELECT (`A`, `B`) ON `a`.`t` TO 'u'@'h';\n"
        );
    }

    #[test]
    fn tls_requirements_and_resource_limits() {
        let existing = Account::default();
        assert_eq!(
            sql(json!({"name": "u", "tls_requires": {"SSL": null}}), Some(&existing), "8"),
            "ALTER USER 'u'@'h' REQUIRE SSL;\n"
        );
        assert_eq!(sql(json!({"name": "u", "tls_requires": {}}), Some(&existing), "8"), "");
        assert_eq!(
            sql(
                json!({"name": "u", "resource_limits": {"MAX_USER_CONNECTIONS": 3}, "locked": true}),
                Some(&existing),
                "8"
            ),
            "ALTER USER 'u'@'h' WITH MAX_USER_CONNECTIONS 3;\nALTER USER 'u'@'h' ACCOUNT LOCK;\n"
        );
    }
}
