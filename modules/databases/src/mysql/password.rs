//! Computes the changes to an account's password and authentication plugin.

pub(crate) mod caching_sha2;

use super::account::Account;
use super::account_update::AccountUpdate;
use super::user::{Args, UpdatePassword};
use super::{Client, quote_identifier, quote_literal};
use host::Host;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use sha1::{Digest, Sha1};

const NATIVE_PLUGIN: &str = "mysql_native_password";
const SHA2_PLUGIN: &str = "caching_sha2_password";
/// Authentication plugins that store no password, and so are unaffected by a password change.
const PASSWORDLESS_PLUGINS: [&str; 5] =
    ["unix_socket", "auth_socket", "pam", "gssapi", "named_pipe"];

/// An authentication plugin and its stored credential.
type AuthMethod = (String, Option<String>);

/// An account's desired authentication: the `IDENTIFIED` clause and the resulting methods.
struct DesiredAuth {
    clause: String,
    auth_methods: Vec<AuthMethod>,
}

/// Adds to `update` the `CREATE USER` for a new account, or the `ALTER USER` if an existing one's
/// password or plugin has to change.
pub(super) fn add_authentication(
    args: &Args,
    account_sql: &str,
    existing: Option<&Account>,
    client: &Client,
    host: &mut Host,
    update: &mut AccountUpdate,
) -> Result<(), ModuleError> {
    if existing.is_some() && args.update_password != UpdatePassword::Always {
        return Ok(());
    }
    let current: Vec<AuthMethod> = existing.map(Account::auth_methods).unwrap_or_default();
    let wanted = match (&args.plugin, &args.password) {
        (Some(plugin), _) => Some(plugin_auth(args, plugin, client)),
        (None, Some(password)) if client.is_mariadb() => {
            Some(mariadb_auth(args, password, &current, client))
        }
        (None, Some(password)) => Some(mysql_auth(args, password, &current, client, host)?),
        (None, None) => None,
    };
    let secret = |method: Option<&AuthMethod>| {
        Value::from(method.and_then(|(_, stored)| stored.clone())).into_secret()
    };
    if existing.is_none() {
        let clause = wanted.as_ref().map_or("", |wanted| &wanted.clause);
        update.sql += &format!("CREATE USER {account_sql}{clause};\n");
        update.fields.push(("state", Value::Null, "present".into()));
        update.account.expires = "default".into();
    }
    let Some(wanted) = wanted else { return Ok(()) };
    if existing.is_none() {
        update.fields.push(("password", Value::Null, secret(wanted.auth_methods.first())));
    } else {
        if is_up_to_date(args, &current, &wanted) {
            return Ok(());
        }
        update.sql += &format!("ALTER USER {account_sql}{};\n", wanted.clause);
        update.fields.push((
            "password",
            secret(current.first()),
            secret(wanted.auth_methods.first()),
        ));
        let names = |auth_methods: &[AuthMethod]| {
            auth_methods.iter().map(|(plugin, _)| plugin.clone()).collect::<Vec<_>>()
        };
        let (before, after) = (names(&current), names(&wanted.auth_methods));
        // Show when an authentication method is removed, because someone may depend on it.
        if before.iter().any(|plugin| !after.contains(plugin)) {
            update.fields.push((
                "plugin",
                Value::from(before.join(" or ")),
                Value::from(after.join(" or ")),
            ));
        }
    }
    update.account.set_auth_methods(wanted.auth_methods);
    Ok(())
}

/// Returns true if the account already has the desired authentication.
fn is_up_to_date(args: &Args, current: &[AuthMethod], wanted: &DesiredAuth) -> bool {
    let stored_credential = |method: &AuthMethod| method.1.clone().unwrap_or_default();
    if let (None, Some(password)) = (&args.plugin, &args.password) {
        let matches_method = |method: &AuthMethod| match method.0.as_str() {
            SHA2_PLUGIN => {
                !args.encrypted
                    && caching_sha2::matches_password(password, &stored_credential(method))
            }
            NATIVE_PLUGIN => stored_credential(method) == desired_native_hash(args, password),
            _ => false,
        };
        return current.iter().any(matches_method);
    }
    match (current.first(), wanted.auth_methods.first()) {
        // If the expected stored credential cannot be computed, assume that it differs.
        (Some(current), Some(wanted)) => {
            current.0 == wanted.0
                && wanted.1.as_ref().is_some_and(|stored_credential| {
                    current.1.as_deref().unwrap_or_default() == stored_credential
                })
        }
        _ => false,
    }
}

/// Returns the `IDENTIFIED` clause and resulting authentication method for a task that names a
/// `plugin`.
fn plugin_auth(args: &Args, plugin: &str, client: &Client) -> DesiredAuth {
    let name = quote_identifier(plugin);
    let (clause, stored) = match (&args.plugin_hash_string, &args.plugin_auth_string) {
        (Some(hash), _) => {
            (format!(" IDENTIFIED WITH {name} AS {}", quote_literal(hash)), Some(hash.clone()))
        }
        (None, Some(text)) if client.is_mariadb() && plugin == "pam" => {
            (format!(" IDENTIFIED WITH {name} USING {}", quote_literal(text)), Some(text.clone()))
        }
        (None, Some(text)) if client.is_mariadb() => (
            format!(" IDENTIFIED VIA {name} USING PASSWORD({})", quote_literal(text)),
            Some(native_hash(text)),
        ),
        (None, Some(text)) => (format!(" IDENTIFIED WITH {name} BY {}", quote_literal(text)), None),
        (None, None) => (format!(" IDENTIFIED WITH {name}"), Some(String::new())),
    };
    DesiredAuth { clause, auth_methods: vec![(plugin.to_string(), stored)] }
}

/// Returns the `IDENTIFIED` clause and resulting methods for setting a password on MariaDB. From
/// 10.4 on, passwordless methods are kept, because root and the package's maintenance scripts log
/// in through the Unix socket.
fn mariadb_auth(
    args: &Args,
    password: &str,
    current: &[AuthMethod],
    client: &Client,
) -> DesiredAuth {
    let native_method = (NATIVE_PLUGIN.to_string(), Some(desired_native_hash(args, password)));
    let is_preserved = |method: &AuthMethod| {
        PASSWORDLESS_PLUGINS.contains(&method.0.as_str()) && client.is_at_least(10, 4)
    };
    let mut auth_methods: Vec<AuthMethod> = Vec::new();
    for method in current {
        if is_preserved(method) {
            auth_methods.push(method.clone());
        } else if !auth_methods.contains(&native_method) {
            auth_methods.push(native_method.clone());
        }
    }
    if !auth_methods.contains(&native_method) {
        auth_methods.push(native_method);
    }
    let method_clause = |(plugin, stored): &AuthMethod| {
        let using_clause = stored
            .as_ref()
            .filter(|stored| !stored.is_empty())
            .map_or(String::new(), |stored| format!(" USING {}", quote_literal(stored)));
        format!("{plugin}{using_clause}")
    };
    let clause = match &auth_methods[..] {
        [(_, stored)] => {
            format!(
                " IDENTIFIED BY PASSWORD {}",
                quote_literal(stored.as_deref().unwrap_or_default())
            )
        }
        auth_methods => {
            format!(
                " IDENTIFIED VIA {}",
                auth_methods.iter().map(method_clause).collect::<Vec<_>>().join(" OR ")
            )
        }
    };
    DesiredAuth { clause, auth_methods }
}

/// Returns the `IDENTIFIED` clause and resulting method for setting a password on MySQL. Uses
/// `mysql_native_password` if available (never in 9, and in 8.4 only if enabled), otherwise
/// `caching_sha2_password`. An account that already uses the latter keeps it unless `encrypted` is
/// set.
fn mysql_auth(
    args: &Args,
    password: &str,
    current: &[AuthMethod],
    client: &Client,
    host: &mut Host,
) -> Result<DesiredAuth, ModuleError> {
    let uses_sha2 = current.first().is_some_and(|(plugin, _)| plugin == SHA2_PLUGIN);
    if args.encrypted || !uses_sha2 && has_native_password_plugin(client, host)? {
        if !has_native_password_plugin(client, host)? {
            return Err(Failure::new(format!(
                "`encrypted` means a hash of {NATIVE_PLUGIN}, which the server {} does not have",
                client.version
            ))
            .hint(format!(
                "set the plaintext password, or `plugin: {SHA2_PLUGIN}` with `plugin_hash_string`"
            ))
            .into());
        }
        let hash = desired_native_hash(args, password);
        return Ok(DesiredAuth {
            clause: format!(" IDENTIFIED WITH {NATIVE_PLUGIN} AS {}", quote_literal(&hash)),
            auth_methods: vec![(NATIVE_PLUGIN.into(), Some(hash))],
        });
    }
    let clause = format!(" IDENTIFIED WITH {SHA2_PLUGIN} BY {}", quote_literal(password));
    Ok(DesiredAuth {
        clause,
        auth_methods: vec![(
            SHA2_PLUGIN.into(),
            Some(caching_sha2::authentication_string(password)),
        )],
    })
}

/// Returns true if the server has the plugin `mysql_native_password` active.
fn has_native_password_plugin(client: &Client, host: &mut Host) -> Result<bool, ModuleError> {
    if !client.is_at_least(8, 4) {
        return Ok(true);
    }
    let sql = format!(
        "SELECT PLUGIN_STATUS FROM information_schema.PLUGINS WHERE PLUGIN_NAME={}",
        quote_literal(NATIVE_PLUGIN)
    );
    Ok(client.query_tables(&sql, host)?.first().and_then(super::Table::first_value).as_deref()
        == Some("ACTIVE"))
}

/// Returns the password's `mysql_native_password` hash; with `encrypted`, the password is that hash
/// already.
fn desired_native_hash(args: &Args, password: &str) -> String {
    if args.encrypted { password.to_uppercase() } else { native_hash(password) }
}

/// Returns the hash of `mysql_native_password`: `*` and the hex of SHA1(SHA1(password)) in
/// capitals, or nothing for an empty password.
pub(super) fn native_hash(password: &str) -> String {
    if password.is_empty() {
        return String::new();
    }
    let double_hash = Sha1::digest(Sha1::digest(password.as_bytes()));
    format!("*{}", double_hash.iter().map(|b| format!("{b:02X}")).collect::<String>())
}
