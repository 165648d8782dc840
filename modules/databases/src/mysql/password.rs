//! Computes the changes to an account's password and authentication plugin.

pub(crate) mod caching_sha2;

use super::account::Account;
use super::steps::Steps;
use super::user::{Args, UpdatePassword};
use super::{Client, identifier, literal};
use host::Host;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use sha1::{Digest, Sha1};

const NATIVE: &str = "mysql_native_password";
const SHA2: &str = "caching_sha2_password";
/// Authentication plugins that store no password, and so are unaffected by a password change.
const PASSWORDLESS_PLUGINS: [&str; 5] =
    ["unix_socket", "auth_socket", "pam", "gssapi", "named_pipe"];

/// An authentication plugin and its stored credential.
type AuthMethod = (String, Option<String>);

/// An account's desired authentication: the `IDENTIFIED` clause and the resulting methods.
struct DesiredAuth {
    clause: String,
    ways: Vec<AuthMethod>,
}

/// Adds to `steps` the `CREATE USER` for a new account, or the `ALTER USER` if an existing one's
/// password or plugin has to change.
pub(super) fn password(
    args: &Args,
    who: &str,
    existing: Option<&Account>,
    client: &Client,
    host: &mut Host,
    steps: &mut Steps,
) -> Result<(), ModuleError> {
    if existing.is_some() && args.update_password != UpdatePassword::Always {
        return Ok(());
    }
    let now: Vec<AuthMethod> = existing.map(Account::ways).unwrap_or_default();
    let wanted = match (&args.plugin, &args.password) {
        (Some(plugin), _) => Some(plugin_auth(args, plugin, client)),
        (None, Some(password)) if client.is_mariadb() => {
            Some(mariadb_auth(args, password, &now, client))
        }
        (None, Some(password)) => Some(mysql_auth(args, password, &now, client, host)?),
        (None, None) => None,
    };
    let secret = |way: Option<&AuthMethod>| {
        Value::from(way.and_then(|(_, kept)| kept.clone())).into_secret()
    };
    if existing.is_none() {
        let clause = wanted.as_ref().map_or("", |wanted| &wanted.clause);
        steps.sql += &format!("CREATE USER {who}{clause};\n");
        steps.fields.push(("state", Value::Null, "present".into()));
        steps.account.expires = "default".into();
    }
    let Some(wanted) = wanted else { return Ok(()) };
    if existing.is_none() {
        steps.fields.push(("password", Value::Null, secret(wanted.ways.first())));
    } else {
        if is_up_to_date(args, &now, &wanted) {
            return Ok(());
        }
        steps.sql += &format!("ALTER USER {who}{};\n", wanted.clause);
        steps.fields.push(("password", secret(now.first()), secret(wanted.ways.first())));
        let names =
            |ways: &[AuthMethod]| ways.iter().map(|(plugin, _)| plugin.clone()).collect::<Vec<_>>();
        let (before, after) = (names(&now), names(&wanted.ways));
        // Show when an authentication method is removed, because someone may depend on it.
        if before.iter().any(|plugin| !after.contains(plugin)) {
            steps.fields.push((
                "plugin",
                Value::from(before.join(" or ")),
                Value::from(after.join(" or ")),
            ));
        }
    }
    steps.account.set_auth_methods(wanted.ways);
    Ok(())
}

/// Returns true if the account already has the desired authentication.
fn is_up_to_date(args: &Args, now: &[AuthMethod], wanted: &DesiredAuth) -> bool {
    let kept = |way: &AuthMethod| way.1.clone().unwrap_or_default();
    if let (None, Some(password)) = (&args.plugin, &args.password) {
        let fits = |way: &AuthMethod| match way.0.as_str() {
            SHA2 => !args.encrypted && caching_sha2::is_of(password, &kept(way)),
            NATIVE => kept(way) == native(args, password),
            _ => false,
        };
        return now.iter().any(fits);
    }
    match (now.first(), wanted.ways.first()) {
        // Without the expected stored credential, only the plugin could check for a match.
        (Some(now), Some(wanted)) => {
            now.0 == wanted.0
                && wanted
                    .1
                    .as_ref()
                    .is_some_and(|kept| now.1.as_deref().unwrap_or_default() == kept)
        }
        _ => false,
    }
}

/// Returns the `IDENTIFIED` clause and resulting authentication method for a task that names a
/// `plugin`.
fn plugin_auth(args: &Args, plugin: &str, client: &Client) -> DesiredAuth {
    let name = identifier(plugin);
    let (clause, kept) = match (&args.plugin_hash_string, &args.plugin_auth_string) {
        (Some(hash), _) => {
            (format!(" IDENTIFIED WITH {name} AS {}", literal(hash)), Some(hash.clone()))
        }
        (None, Some(text)) if client.is_mariadb() && plugin == "pam" => {
            (format!(" IDENTIFIED WITH {name} USING {}", literal(text)), Some(text.clone()))
        }
        (None, Some(text)) if client.is_mariadb() => (
            format!(" IDENTIFIED VIA {name} USING PASSWORD({})", literal(text)),
            Some(native_hash(text)),
        ),
        (None, Some(text)) => (format!(" IDENTIFIED WITH {name} BY {}", literal(text)), None),
        (None, None) => (format!(" IDENTIFIED WITH {name}"), Some(String::new())),
    };
    DesiredAuth { clause, ways: vec![(plugin.to_string(), kept)] }
}

/// Returns the `IDENTIFIED` clause and resulting methods for setting a password on MariaDB. From
/// 10.4 on, methods without a password stay, as the host's root and the package's scripts log in by
/// socket.
fn mariadb_auth(args: &Args, password: &str, now: &[AuthMethod], client: &Client) -> DesiredAuth {
    let own = (NATIVE.to_string(), Some(native(args, password)));
    let keeps = |way: &AuthMethod| {
        PASSWORDLESS_PLUGINS.contains(&way.0.as_str()) && client.is_at_least(10, 4)
    };
    let mut ways: Vec<AuthMethod> = Vec::new();
    for way in now {
        if keeps(way) {
            ways.push(way.clone());
        } else if !ways.contains(&own) {
            ways.push(own.clone());
        }
    }
    if !ways.contains(&own) {
        ways.push(own);
    }
    let one = |(plugin, kept): &AuthMethod| {
        let using = kept
            .as_ref()
            .filter(|kept| !kept.is_empty())
            .map_or(String::new(), |kept| format!(" USING {}", literal(kept)));
        format!("{plugin}{using}")
    };
    let clause = match &ways[..] {
        [(_, kept)] => {
            format!(" IDENTIFIED BY PASSWORD {}", literal(kept.as_deref().unwrap_or_default()))
        }
        ways => {
            format!(" IDENTIFIED VIA {}", ways.iter().map(one).collect::<Vec<_>>().join(" OR "))
        }
    };
    DesiredAuth { clause, ways }
}

/// Returns the `IDENTIFIED` clause and resulting method for setting a password on MySQL. Uses
/// `mysql_native_password` if available (never in 9, and in 8.4 only if enabled), otherwise
/// `caching_sha2_password`. An account that already uses the latter keeps it unless `encrypted` is
/// set.
fn mysql_auth(
    args: &Args,
    password: &str,
    now: &[AuthMethod],
    client: &Client,
    host: &mut Host,
) -> Result<DesiredAuth, ModuleError> {
    let is_newer = now.first().is_some_and(|(plugin, _)| plugin == SHA2);
    if args.encrypted || !is_newer && has_native(client, host)? {
        if !has_native(client, host)? {
            return Err(Failure::new(format!(
                "`encrypted` means a hash of {NATIVE}, which the server {} does not have",
                client.version
            ))
            .hint(format!(
                "give the password itself, or `plugin: {SHA2}` with `plugin_hash_string`"
            ))
            .into());
        }
        let hash = native(args, password);
        return Ok(DesiredAuth {
            clause: format!(" IDENTIFIED WITH {NATIVE} AS {}", literal(&hash)),
            ways: vec![(NATIVE.into(), Some(hash))],
        });
    }
    let clause = format!(" IDENTIFIED WITH {SHA2} BY {}", literal(password));
    Ok(DesiredAuth { clause, ways: vec![(SHA2.into(), Some(caching_sha2::kept(password)))] })
}

/// Returns true if the server has the plugin `mysql_native_password` active.
fn has_native(client: &Client, host: &mut Host) -> Result<bool, ModuleError> {
    if !client.is_at_least(8, 4) {
        return Ok(true);
    }
    let sql = format!(
        "SELECT PLUGIN_STATUS FROM information_schema.PLUGINS WHERE PLUGIN_NAME={}",
        literal(NATIVE)
    );
    Ok(client.read(&sql, host)?.first().and_then(super::Table::single).as_deref() == Some("ACTIVE"))
}

/// Returns the password's `mysql_native_password` hash; with `encrypted`, the password is that hash
/// already.
fn native(args: &Args, password: &str) -> String {
    if args.encrypted { password.to_uppercase() } else { native_hash(password) }
}

/// Returns the hash of `mysql_native_password`: `*` and the hex of SHA1(SHA1(password)) in
/// capitals, or nothing for an empty password.
pub(super) fn native_hash(password: &str) -> String {
    if password.is_empty() {
        return String::new();
    }
    let twice = Sha1::digest(Sha1::digest(password.as_bytes()));
    format!("*{}", twice.iter().map(|b| format!("{b:02X}")).collect::<String>())
}
