//! Module `mysql_user`: accounts of MySQL and MariaDB, their passwords and privileges.

use super::account::Account;
use super::steps::steps;
use super::{Client, PLAIN_MODE, identifier, literal};
use crate::{arguments, choices, module};
use host::Host;
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum UpdatePassword { Always = "always", OnCreate = "on_create", OnNewUsername = "on_new_username" } }
choices! { pub enum Expire { Now = "now", Never = "never", Default = "default", Interval = "interval" } }

arguments! {
    pub struct Args {
        /// The account's user.
        name ["user"]: String,
        /// From where the user comes.
        host: String = "localhost".to_string(),
        /// Means the user from everywhere where there is an account.
        host_all: bool = false,
        /// Whether the account is there.
        state: State = State::Present,
        /// Its password.
        password: Option<String>,
        /// Whether `password` is a hash of `mysql_native_password`.
        encrypted: bool = false,
        /// When a password is set.
        update_password: UpdatePassword = UpdatePassword::Always,
        /// How it is authenticated.
        plugin: Option<String>,
        /// What the plugin keeps.
        plugin_hash_string: Option<String>,
        /// What the plugin makes its own of.
        plugin_auth_string: Option<String>,
        /// Salt for `plugin_auth_string`; refused, as the server chooses one.
        salt: Option<String>,
        /// Privileges: `database.table:SELECT,INSERT/other.*:ALL`, or a dictionary.
        r#priv as "priv": Option<Value>,
        /// Keeps privileges beyond `priv`.
        append_privs: bool = false,
        /// Takes `priv` away instead.
        subtract_privs: bool = false,
        /// Whether names of columns in `priv` are as written.
        column_case_sensitive: Option<bool>,
        /// What connections need: `SSL`, `X509`, or `SUBJECT`, `ISSUER`, `CIPHER` with values.
        tls_requires: Option<Map>,
        /// Limits such as `MAX_QUERIES_PER_HOUR`.
        resource_limits: Option<Map>,
        /// Whether nobody can log in with it.
        locked: Option<bool>,
        /// When its password expires.
        password_expire: Option<Expire>,
        /// After how many days, with `interval`.
        password_expire_interval: Option<i64>,
        /// Notes on it by name, null for none; MySQL 8 alone.
        attributes: Option<Map>,
        /// Works within the database `mysql`.
        force_context: bool = false,
        /// Variables of the session.
        session_vars: Option<Map>,
        /// Whether the binary log has it.
        sql_log_bin: bool = true,
        /// Tries root without a password first.
        check_implicit_admin: bool = false,
    } with mysql login
}

module! {
    name: "mysql_user", collection: "community.mysql", aliases: [], effects: World,
    foresight: Declares,
    doc: "Accounts of MySQL and MariaDB. Password, privileges, limits and what connections need are compared with what the server \
          shows; statements reach its client on standard input and the login in a private file, so no list of processes shows them.",
    examples: [
        r#"{"name": "app", "host": "%", "password": "secret", "priv": "app.*:ALL", "login_unix_socket": "/run/mysqld/mysqld.sock"}"#,
        r#"{"name": "old", "host_all": true, "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.append_privs && args.subtract_privs {
        return Err(ModuleError::failed("parameters are mutually exclusive: append_privs|subtract_privs"));
    }
    if args.salt.is_some() {
        return Err(ModuleError::failed("the argument `salt` is not supported: give `plugin_hash_string`, which compares as well"));
    }
    if args.password_expire == Some(Expire::Interval) && args.password_expire_interval.is_none_or(|days| days < 1) {
        return Err(ModuleError::failed("password_expire value interval requires password_expire_interval, a positive integer"));
    }
    if args.host_all && args.state == State::Present && args.host != "localhost" {
        return Err(ModuleError::failed("host_all and host cannot be given together"));
    }
    let mut first = PLAIN_MODE.to_string();
    if !args.sql_log_bin {
        first += "SET SESSION sql_log_bin=0;\n";
    }
    for (name, value) in args.session_vars.iter().flatten() {
        let value = match value.reveal() {
            Value::Str(text) => literal(text),
            other => other.to_string(),
        };
        first += &format!("SET SESSION {}={value};\n", identifier(&name.to_string()));
    }
    if args.force_context {
        first += "USE `mysql`;\n";
    }
    let mut client = args.login(first, args.check_implicit_admin).open(host)?;
    let hosts = hosts(args, &client, host)?;
    for from in &hosts {
        converge_account(args, from, &mut client, host)?;
    }
    let word = match (args.state, host.changes().first()) {
        (_, None) => "unchanged",
        (State::Absent, _) => "deleted",
        (State::Present, Some(change)) if change.action == Action::Create => "added",
        (State::Present, _) => "modified",
    };
    let password = host.changes().iter().flat_map(|change| &change.fields).any(|field| field.name == "password");
    Ok(Outcome::new().with("user", args.name.as_str()).with("msg", format!("User {word}")).with("password_changed", password))
}

/// Returns the host parts of the accounts that the task means: its `host`, or with `host_all` all that the user has.
fn hosts(args: &Args, client: &Client, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    if !args.host_all {
        return Ok(vec![args.host.to_lowercase()]);
    }
    let sql = format!("SELECT Host FROM mysql.user WHERE User={}", literal(&args.name));
    let found: Vec<String> = client.read(&sql, host)?.iter().flat_map(super::Table::column).collect();
    if found.is_empty() && args.state == State::Present {
        return Err(Failure::new("host_all parameter cannot be used when adding a user").into());
    }
    Ok(found)
}

/// Returns the quoted account name `'user'@'host'`.
fn who(user: &str, from: &str) -> String {
    format!("{}@{}", literal(user), literal(from))
}

/// Reads the user's account for the host `from`; `None` if there is none.
fn read_account(args: &Args, from: &str, client: &Client, host: &mut Host) -> Result<Option<Account>, ModuleError> {
    let sql = format!("SELECT COUNT(*) FROM mysql.user WHERE User={} AND Host={}", literal(&args.name), literal(from));
    if client.read(&sql, host)?.first().and_then(super::Table::single).as_deref() == Some("0") {
        return Ok(None);
    }
    let who = who(&args.name, from);
    Ok(Some(parse_account(args, &client.read(&show(&who, client), host)?)))
}

/// Returns the SQL that shows an account: `SHOW CREATE USER` and `SHOW GRANTS`. It asks MySQL 8 for hashes in hex, as they hold binary
/// data; older versions skip that line.
fn show(who: &str, client: &Client) -> String {
    let hex = if client.is_mariadb() { "" } else { "/*!80017 SET SESSION print_identified_with_as_hex=1 */;\n" };
    format!("{hex}SHOW CREATE USER {who};\nSHOW GRANTS FOR {who};")
}

/// Parses the result tables of `SHOW CREATE USER` and `SHOW GRANTS` into an account.
fn parse_account(args: &Args, tables: &[super::Table]) -> Account {
    let created = tables.first().and_then(super::Table::single).unwrap_or_default();
    let grants: Vec<String> = tables.iter().skip(1).flat_map(super::Table::column).collect();
    Account::parse(&created, &grants, args.column_case_sensitive == Some(true))
}

/// Creates, alters or drops the user's account for the host `from`. Updates `client` if that changes its own password.
fn converge_account(args: &Args, from: &str, client: &mut Client, host: &mut Host) -> Result<(), ModuleError> {
    let name = format!("{}@{from}", args.name);
    let there = match host.remembered("database user", &name) {
        Some(known) => serde_json::from_value(known.to_json()).ok(),
        None => read_account(args, from, client, host)?,
    };
    let who = who(&args.name, from);
    if args.state == State::Absent {
        if let Some(there) = &there {
            require_administrator(args, from, there, None, client, host)?;
            let change = Change::new(Action::Delete, "database user", name.as_str()).field("state", "present", Value::Null);
            let sql = format!("DROP USER {who};");
            host.make_so(change, Value::Null, |host| tell(client, &sql, host))?;
        }
        return Ok(());
    }
    let elsewhere = match there {
        None if args.update_password == UpdatePassword::OnNewUsername => as_elsewhere(args, client, host)?,
        _ => None,
    };
    let args = elsewhere.as_ref().unwrap_or(args);
    let steps = steps(args, &who, there.as_ref(), client, host)?;
    if steps.sql.is_empty() {
        return Ok(());
    }
    if let Some(there) = &there {
        require_administrator(args, from, there, Some(&steps.account), client, host)?;
    }
    let mut change = Change::new(if there.is_some() { Action::Update } else { Action::Create }, "database user", name.as_str());
    for (field, before, after) in steps.fields {
        change = change.field(field, before, after);
    }
    let becomes = serde_json::to_value(&steps.account).map(|json| Value::from_json(&json)).unwrap_or_default();
    host.make_so(change, becomes, |host| {
        // Asked over the same connection: the login may be the one that has just been changed.
        let after = match client.tell(&format!("{}{}", steps.sql, show(&who, client)), None, host)? {
            Some(output) => Some(parse_account(args, &super::tables(&output.require("the server refuses it")?.text()))),
            None => None,
        };
        *client = client.renewed(&args.name, args.password.as_deref(), host)?;
        let left = super::steps::steps(args, &who, after.as_ref(), client, host)?.fields;
        // Passwords of plugins are kept as only the plugin can tell.
        match left.iter().find(|(field, ..)| *field != "password" && *field != "attributes") {
            Some((field, is, wanted)) => {
                Err(Failure::new(format!("the account {name} did not converge: its {field} is {is}, not {wanted}")).into())
            }
            None => Ok(()),
        }
    })
}

/// Fails if the change would remove the last account that may manage others, as nobody could grant that again. Only warns if others remain
/// but the task's own login loses the right.
fn require_administrator(
    args: &Args,
    from: &str,
    there: &Account,
    after: Option<&Account>,
    client: &Client,
    host: &mut Host,
) -> Result<(), ModuleError> {
    if !there.administers() || after.is_some_and(Account::administers) {
        return Ok(());
    }
    let others = format!(
        "SELECT COUNT(*) FROM mysql.user WHERE Create_user_priv='Y' AND Grant_priv='Y' AND NOT (User={} AND Host={})",
        literal(&args.name),
        literal(from)
    );
    let mut ask = |sql: &str| Ok::<_, ModuleError>(client.read(sql, host)?.first().and_then(super::Table::single).unwrap_or_default());
    let (others, own) = (ask(&others)?, ask("SELECT CURRENT_USER()")?);
    let name = format!("{}@{from}", args.name);
    if others == "0" {
        let failure = Failure::new(format!("{name} is the last account that may manage others: nobody could do so any more"));
        return Err(host.premature(failure.hint("make another administrator first")));
    }
    if own == name {
        host.warn(format!("{name}, with which this task logs in, may not manage accounts any more: later tasks need another login"));
    }
    Ok(())
}

/// Runs SQL that changes something, and fails if the server refuses it.
fn tell(client: &Client, sql: &str, host: &mut Host) -> Result<(), ModuleError> {
    client.tell(sql, None, host)?.map(|o| o.require("the server refuses it")).transpose().map(|_| ())
}

/// Returns the task's arguments with the plugin and hash that the user's accounts on other hosts share, for `on_new_username`; `None` if
/// there are none or they differ.
fn as_elsewhere(args: &Args, client: &Client, host: &mut Host) -> Result<Option<Args>, ModuleError> {
    let sql = format!("SELECT Host FROM mysql.user WHERE User={}", literal(&args.name));
    let hosts: Vec<String> = client.read(&sql, host)?.iter().flat_map(super::Table::column).collect();
    let mut logins = Vec::new();
    for from in &hosts {
        logins.extend(
            read_account(args, from, client, host)?.map(|account| (account.plugin, account.secret.filter(|secret| !secret.is_empty()))),
        );
    }
    logins.dedup();
    let [(plugin, secret)] = &logins[..] else { return Ok(None) };
    Ok(Some(Args { password: None, plugin: plugin.clone(), plugin_hash_string: secret.clone(), plugin_auth_string: None, ..args.clone() }))
}
