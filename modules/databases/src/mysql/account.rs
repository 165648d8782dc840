//! A MySQL account, parsed from `SHOW CREATE USER` and `SHOW GRANTS`.

use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Maps each object, e.g. `app.*`, to its privileges: `SELECT`, `INSERT`, `GRANT`, …
pub type Grants = BTreeMap<String, BTreeSet<String>>;

/// A MySQL or MariaDB account.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// The authentication plugin.
    pub plugin: Option<String>,
    /// The stored credential, e.g. the password hash.
    pub secret: Option<String>,
    /// Alternative authentication methods, as pairs of plugin and stored credential.
    #[serde(default)]
    pub others: Vec<(String, Option<String>)>,
    /// The requirements for connections, e.g. `SSL`.
    pub require: BTreeMap<String, String>,
    /// The resource limits.
    pub limits: BTreeMap<String, i64>,
    /// Whether the account is locked.
    pub locked: bool,
    /// When the password expires: `now`, `never`, `default` or a number of days.
    pub expires: String,
    /// The granted privileges.
    pub grants: Grants,
}

/// Splits an SQL statement into unquoted words, each with whether it was quoted.
fn split_sql_words(text: &str) -> Vec<(String, bool)> {
    let mut out = Vec::new();
    let mut chars = text.chars().peekable();
    while let Some(&c) = chars.peek() {
        if c.is_whitespace() {
            chars.next();
        } else if matches!(c, '\'' | '`' | '"') {
            chars.next();
            let mut word = String::new();
            while let Some(inner) = chars.next() {
                match inner {
                    '\\' if c != '`' => word.extend(chars.next()),
                    inner if inner == c && chars.peek() == Some(&c) => {
                        chars.next();
                        word.push(c);
                    }
                    inner if inner == c => break,
                    inner => word.push(inner),
                }
            }
            out.push((word, true));
        } else {
            let mut word = String::new();
            while let Some(&inner) =
                chars.peek().filter(|c| !c.is_whitespace() && !matches!(c, '\'' | '`' | '"'))
            {
                word.push(inner);
                chars.next();
            }
            out.push((word, false));
        }
    }
    out
}

impl Account {
    /// Returns true if the account is unlocked and may manage others: it has `GRANT OPTION` and
    /// `ALL` or `CREATE USER` on `*.*`.
    pub(super) fn is_administrator(&self) -> bool {
        let global_grants = self.grants.get("*.*");
        let has_privilege =
            |privilege: &str| global_grants.is_some_and(|all| all.contains(privilege));
        !self.locked
            && has_privilege("GRANT")
            && (has_privilege("ALL") || has_privilege("CREATE USER"))
    }

    /// Returns all authentication methods, the primary one first, as pairs of plugin and stored
    /// credential.
    pub(super) fn auth_methods(&self) -> Vec<(String, Option<String>)> {
        self.plugin
            .iter()
            .map(|plugin| (plugin.clone(), self.secret.clone()))
            .chain(self.others.iter().cloned())
            .collect()
    }

    /// Sets the authentication methods from pairs of plugin and stored credential, the primary one
    /// first.
    pub(super) fn set_auth_methods(&mut self, auth_methods: Vec<(String, Option<String>)>) {
        let mut auth_methods = auth_methods.into_iter();
        (self.plugin, self.secret) =
            auth_methods.next().map_or((None, None), |(plugin, secret)| (Some(plugin), secret));
        self.others = auth_methods.collect();
    }

    /// Parses the output of `SHOW CREATE USER` and `SHOW GRANTS`. `case_sensitive` applies to
    /// column names.
    pub fn parse(create_statement: &str, grants: &[String], case_sensitive: bool) -> Account {
        let mut account = Account { expires: "default".into(), ..Account::default() };
        let words = split_sql_words(create_statement);
        let word_at = |n: usize| words.get(n).map_or(("", false), |(w, q)| (w.as_str(), *q));
        let mut n = 0;
        while n < words.len() {
            match (word_at(n).0, word_at(n).1) {
                ("IDENTIFIED", false) => match word_at(n + 1).0 {
                    "BY" if word_at(n + 2).0 == "PASSWORD" => {
                        account.plugin = Some("mysql_native_password".into());
                        account.secret = Some(word_at(n + 3).0.to_string());
                    }
                    "VIA" | "WITH" => {
                        account.plugin = Some(word_at(n + 2).0.to_string());
                        if matches!(word_at(n + 3).0, "USING" | "AS") {
                            account.secret = Some(decode_credential(word_at(n + 4)));
                        }
                    }
                    _ => {}
                },
                ("OR", false) => {
                    let stored = matches!(word_at(n + 2).0, "USING" | "AS")
                        .then(|| decode_credential(word_at(n + 3)));
                    account.others.push((word_at(n + 1).0.to_string(), stored));
                }
                ("REQUIRE", false) => {
                    while let word @ ("SSL" | "X509" | "SUBJECT" | "ISSUER" | "CIPHER" | "NONE"
                    | "AND") = word_at(n + 1).0
                    {
                        n += 1;
                        match word {
                            "SSL" | "X509" => {
                                account.require.insert(word.to_string(), String::new());
                            }
                            "SUBJECT" | "ISSUER" | "CIPHER" => {
                                account
                                    .require
                                    .insert(word.to_string(), word_at(n + 1).0.to_string());
                                n += 1;
                            }
                            _ => {}
                        }
                    }
                }
                (word, false) if word.starts_with("MAX_") => {
                    account.limits.insert(word.to_string(), word_at(n + 1).0.parse().unwrap_or(0));
                }
                ("ACCOUNT", false) => account.locked = word_at(n + 1).0 == "LOCK",
                ("PASSWORD", false) if word_at(n + 1).0 == "EXPIRE" => {
                    account.expires = match word_at(n + 2).0 {
                        "NEVER" => "never".into(),
                        "DEFAULT" => "default".into(),
                        "INTERVAL" => word_at(n + 3).0.to_string(),
                        _ => "now".into(),
                    }
                }
                _ => {}
            }
            n += 1;
        }
        for line in grants {
            parse_grant_line(line, case_sensitive, &mut account.grants);
        }
        account
    }
}

/// Returns a plugin's stored credential from a word of a statement, decoding an unquoted `0x…` hex
/// literal.
fn decode_credential((word, quoted): (&str, bool)) -> String {
    let digits = word.strip_prefix("0x").filter(|_| !quoted);
    let byte =
        |at: usize| digits.and_then(|digits| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok());
    let bytes: Option<Vec<u8>> =
        digits.and_then(|digits| (0..digits.len()).step_by(2).map(byte).collect());
    bytes.and_then(|bytes| String::from_utf8(bytes).ok()).unwrap_or_else(|| word.to_string())
}

/// Adds the privileges in a line of `SHOW GRANTS` to `grants`. Ignores grants of roles and `PROXY`,
/// which are on no database object.
fn parse_grant_line(line: &str, case_sensitive: bool, grants: &mut Grants) {
    let Some(rest) = line.strip_prefix("GRANT ") else { return };
    let Some((privileges, rest)) = rest.split_once(" ON ") else { return };
    let Some((grant_target, rest)) = rest.split_once(" TO ") else { return };
    let is_object = unquoted_object(grant_target).contains('.') && !grant_target.contains('@');
    if !is_object || privileges.trim().eq_ignore_ascii_case("PROXY") {
        return;
    }
    let set = grants.entry(unquoted_object(grant_target)).or_default();
    set.extend(parse_privileges(privileges, case_sensitive));
    if rest.contains("WITH GRANT OPTION")
        || rest
            .rsplit_once(" WITH ")
            .is_some_and(|(_, with_clause)| with_clause.starts_with("GRANT OPTION"))
    {
        set.insert("GRANT".into());
    }
}

/// Removes the backticks from a grant's object, giving e.g. `app.*` or `PROCEDURE app.run`.
pub(crate) fn unquoted_object(text: &str) -> String {
    let text = text.replace('`', "");
    match text.trim().split_once(' ').map(|(kind, name)| (kind.to_uppercase(), name.trim())) {
        Some((kind, name)) if kind == "TABLE" => name.to_string(),
        Some((kind, name)) if kind == "PROCEDURE" || kind == "FUNCTION" => format!("{kind} {name}"),
        _ => text.trim().to_string(),
    }
}

/// Merges the column lists of each privilege, as the server does: `SELECT (A)` and `SELECT (B)`
/// become `SELECT (A, B)`.
pub(super) fn merge_columns(privileges: &BTreeSet<String>) -> BTreeSet<String> {
    let mut columns: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let mut merged = BTreeSet::new();
    for privilege in privileges {
        match privilege.split_once(" (") {
            Some((name, list)) => {
                columns.entry(name).or_default().extend(list.trim_end_matches(')').split(", "))
            }
            None => drop(merged.insert(privilege.clone())),
        }
    }
    merged.extend(
        columns
            .into_iter()
            .map(|(name, columns)| format!("{name} ({})", Vec::from_iter(columns).join(", "))),
    );
    merged
}

/// Returns true if the privileges are all that exist for the database or table `grant_target`. The
/// server lists those as `ALL PRIVILEGES`.
pub(super) fn covers_all_privileges(
    grant_target: &str,
    privileges: &BTreeSet<String>,
    client: &super::Client,
) -> bool {
    const TABLE_PRIVILEGES: &str = "SELECT,INSERT,UPDATE,DELETE,CREATE,DROP,REFERENCES,INDEX,ALTER,CREATE VIEW,SHOW VIEW,TRIGGER";
    const DATABASE_PRIVILEGES: &str =
        "CREATE TEMPORARY TABLES,LOCK TABLES,EXECUTE,CREATE ROUTINE,ALTER ROUTINE,EVENT";
    let has_all = |names: &str| names.split(',').all(|name| privileges.contains(name));
    let is_mariadb_since = |major, minor| client.is_mariadb() && client.is_at_least(major, minor);
    let on_tables =
        has_all(TABLE_PRIVILEGES) && (has_all("DELETE HISTORY") || !is_mariadb_since(10, 3));
    let on_database = has_all(DATABASE_PRIVILEGES)
        && (has_all("SHOW CREATE ROUTINE") || !is_mariadb_since(11, 3));
    grant_target != "*.*" && on_tables && (on_database || !grant_target.ends_with(".*"))
}

/// Parses a comma-separated list of privileges into a normalised set: upper case, columns sorted,
/// `ALL` and `GRANT` for their long forms, no `USAGE`.
pub(crate) fn parse_privileges(text: &str, case_sensitive: bool) -> BTreeSet<String> {
    let mut parts = Vec::new();
    let (mut depth, mut from) = (0, 0);
    for (at, c) in text.char_indices() {
        match c {
            '(' => depth += 1,
            ')' => depth -= 1,
            ',' if depth == 0 => {
                parts.push(&text[from..at]);
                from = at + 1;
            }
            _ => {}
        }
    }
    parts.push(&text[from..]);
    let parse_privilege = |part: &str| {
        let part = part.trim().replace('`', "");
        match part.split_once('(') {
            Some((name, columns)) => {
                let normalize_column = |column: &str| {
                    if case_sensitive {
                        column.trim().to_string()
                    } else {
                        column.trim().to_uppercase()
                    }
                };
                let mut columns: Vec<String> =
                    columns.trim_end_matches(')').split(',').map(normalize_column).collect();
                columns.sort();
                format!("{} ({})", name.trim().to_uppercase(), columns.join(", "))
            }
            None => {
                match part.split_whitespace().collect::<Vec<_>>().join(" ").to_uppercase().as_str()
                {
                    "ALL PRIVILEGES" => "ALL".to_string(),
                    "GRANT OPTION" => "GRANT".to_string(),
                    // MariaDB's synonyms. The older name is kept, because every version that has
                    // the privilege accepts it.
                    "BINLOG MONITOR" => "REPLICATION CLIENT".to_string(),
                    "REPLICATION REPLICA" => "REPLICATION SLAVE".to_string(),
                    "REPLICA MONITOR" => "SLAVE MONITOR".to_string(),
                    "REPLICATION REPLICA ADMIN" => "REPLICATION SLAVE ADMIN".to_string(),
                    "READ ONLY ADMIN" => "READ_ONLY ADMIN".to_string(),
                    "DELETE VERSIONING ROWS" => "DELETE HISTORY".to_string(),
                    other => other.to_string(),
                }
            }
        }
    };
    parts.into_iter().map(parse_privilege).filter(|p| !p.is_empty() && p != "USAGE").collect()
}

/// Parses a task's `priv`, either `app.*:SELECT,INSERT/other.*:ALL` or a dictionary, into grants.
pub(crate) fn parse_requested_grants(
    priv_: &Value,
    case_sensitive: bool,
) -> Result<Grants, ModuleError> {
    let mut out = Grants::new();
    let mut add = |grant_target: &str, privileges: &str| {
        let invalid_privileges = || {
            Failure::new(format!(
                "invalid privileges string: {grant_target:?} is not of the form database.table"
            ))
        };
        if !grant_target.contains('.') {
            return Err(ModuleError::from(invalid_privileges()));
        }
        let set = out.entry(unquoted_object(grant_target)).or_default();
        set.extend(parse_privileges(privileges, case_sensitive));
        Ok(())
    };
    match priv_.reveal() {
        Value::Map(map) => add_grants_from_map(map, &mut add)?,
        other => {
            for part in other.to_string().trim().split('/').filter(|p| !p.trim().is_empty()) {
                let Some((grant_target, privileges)) = part.trim().rsplit_once(':') else {
                    return Err(ModuleError::failed(format!(
                        "invalid privileges string: {part:?} has no colon"
                    )));
                };
                add(grant_target, privileges)?;
            }
        }
    }
    // Every account implicitly has `USAGE`, which means no privileges, so it is not recorded.
    Ok(out)
}

/// Calls `add` with each object and its comma-separated privileges in the dictionary form of
/// `priv`.
fn add_grants_from_map(
    map: &Map,
    add: &mut impl FnMut(&str, &str) -> Result<(), ModuleError>,
) -> Result<(), ModuleError> {
    for (grant_target, privileges) in map {
        let privileges = match privileges.as_list() {
            Some(list) => list.iter().map(ToString::to_string).collect::<Vec<_>>().join(","),
            None => privileges.to_string(),
        };
        add(&grant_target.to_string(), &privileges)?;
    }
    Ok(())
}

/// Quotes a grant's object, such as `app.*` or `PROCEDURE app.run`, for a GRANT or REVOKE
/// statement.
pub(crate) fn quoted_object(grant_target: &str) -> String {
    let (kind, rest) = match grant_target.split_once(' ') {
        Some((kind, rest))
            if matches!(kind.to_uppercase().as_str(), "PROCEDURE" | "FUNCTION" | "PACKAGE") =>
        {
            (format!("{} ", kind.to_uppercase()), rest)
        }
        Some((kind, rest)) if kind.eq_ignore_ascii_case("table") => (String::new(), rest),
        _ => (String::new(), grant_target),
    };
    let quote =
        |part: &str| if part == "*" { "*".to_string() } else { super::quote_identifier(part) };
    let (database, table) = rest.split_once('.').unwrap_or((rest, "*"));
    format!("{kind}{}.{}", quote(database), quote(table))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accounts_of_mariadb_and_mysql() {
        let text = "CREATE USER `u`@`%` IDENTIFIED BY PASSWORD '*7B9E' REQUIRE SUBJECT '/CN=it''s' AND CIPHER 'A' WITH MAX_QUERIES_PER_HOUR 5 ACCOUNT LOCK PASSWORD EXPIRE INTERVAL 5 DAY";
        let account = Account::parse(text, &[], false);
        assert_eq!(
            (account.plugin.as_deref(), account.secret.as_deref()),
            (Some("mysql_native_password"), Some("*7B9E"))
        );
        assert_eq!(
            account.require,
            BTreeMap::from([("SUBJECT".into(), "/CN=it's".into()), ("CIPHER".into(), "A".into())])
        );
        assert_eq!(
            (account.limits["MAX_QUERIES_PER_HOUR"], account.locked, account.expires.as_str()),
            (5, true, "5")
        );
        let text = "CREATE USER `u`@`%` IDENTIFIED WITH 'caching_sha2_password' AS '$A$005$x' REQUIRE NONE PASSWORD EXPIRE DEFAULT ACCOUNT UNLOCK PASSWORD HISTORY DEFAULT";
        let account = Account::parse(text, &[], false);
        assert_eq!(
            (account.plugin.as_deref(), account.secret.as_deref()),
            (Some("caching_sha2_password"), Some("$A$005$x"))
        );
        assert_eq!(
            (account.require.len(), account.locked, account.expires.as_str()),
            (0, false, "default")
        );
        let text = "CREATE USER `root`@`localhost` IDENTIFIED VIA mysql_native_password USING 'invalid' OR unix_socket";
        let account = Account::parse(text, &[], false);
        assert_eq!(
            (account.plugin.as_deref(), account.others),
            (Some("mysql_native_password"), vec![("unix_socket".into(), None)])
        );
        let text = "CREATE USER `u`@`%` IDENTIFIED WITH 'caching_sha2_password' AS 0x24412430303524 REQUIRE NONE";
        assert_eq!(Account::parse(text, &[], false).secret.as_deref(), Some("$A$005$"));
    }

    #[test]
    fn existing_and_requested_grants() {
        let lines = [
            "GRANT USAGE ON *.* TO `u`@`%` IDENTIFIED BY PASSWORD '*7B' REQUIRE SSL WITH MAX_QUERIES_PER_HOUR 5",
            "GRANT ALL PRIVILEGES ON `t1`.* TO `u`@`%`",
            "GRANT SELECT (`b`, `a`), INSERT ON `t1`.`t` TO `u`@`%` WITH GRANT OPTION",
            "GRANT EXECUTE ON PROCEDURE `t1`.`p` TO `u`@`%`",
            "GRANT `role`@`%` TO `u`@`%`",
            "GRANT PROXY ON ''@'%' TO 'u'@'%' WITH GRANT OPTION",
            "GRANT PROXY ON 'other'@'10.0.0.1' TO 'u'@'%'",
            "SET DEFAULT ROLE `role` FOR `u`@`%`",
            "REVOKE SELECT ON `mysql`.* FROM `u`@`%`",
        ]
        .map(String::from);
        let there = Account::parse("", &lines, false).grants;
        let asked = parse_requested_grants(
            &Value::str("*.*:USAGE/t1.*:ALL/t1.t:insert,select(a,b),GRANT/PROCEDURE t1.p:EXECUTE"),
            false,
        )
        .unwrap();
        assert_eq!(there, asked);
        assert!(
            super::parse_requested_grants(&Value::str("t1:ALL"), false).is_err()
                && super::parse_requested_grants(&Value::str("t1.*"), false).is_err()
        );
        assert_eq!(quoted_object("PROCEDURE t1.p"), "PROCEDURE `t1`.`p`");
        assert_eq!(quoted_object("*.*"), "*.*");
    }
}
