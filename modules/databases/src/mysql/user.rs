//! The `mysql_user` module: manages MySQL and MariaDB accounts, passwords and privileges.

use super::account::Account;
use super::account_update::compute_update;
use super::{Client, RESET_SQL_MODE, quote_identifier, quote_literal};
use crate::arguments;
use contract::module;
use host::Host;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum UpdatePassword { Always = "always", OnCreate = "on_create", OnNewUsername = "on_new_username" } }
choices! { pub enum Expire { Now = "now", Never = "never", Default = "default", Interval = "interval" } }

arguments! {
    pub struct Args {
        /// The user name.
        name ["user"]: String,
        /// The host part of the account name, which limits where the user can connect from.
        host: String = "localhost".to_string(),
        /// If true, act on all of the user's existing accounts, whatever their host part.
        host_all: bool = false,
        /// Whether the account should exist.
        state: State = State::Present,
        /// The account's password.
        password: Option<String>,
        /// If true, `password` is a `mysql_native_password` hash.
        encrypted: bool = false,
        /// When to set the password: `always`, or only for a new account (`on_create`).
        /// `on_new_username` is like `on_create`, but reuses the credentials of the user's other
        /// accounts if they all match.
        update_password: UpdatePassword = UpdatePassword::Always,
        /// The authentication plugin.
        plugin: Option<String>,
        /// The credential for `plugin`, in the form in which the plugin stores it.
        plugin_hash_string: Option<String>,
        /// The plaintext from which `plugin` derives its stored credential.
        plugin_auth_string: Option<String>,
        /// The salt for `plugin_auth_string`. Rejected, because the server chooses the salt.
        salt: Option<String>,
        /// The privileges, as `database.table:SELECT,INSERT/other.*:ALL` or a dictionary.
        r#priv as "priv": Option<Value>,
        /// If true, keep privileges that are not listed in `priv`.
        append_privs: bool = false,
        /// If true, revoke the privileges in `priv` instead of granting them.
        subtract_privs: bool = false,
        /// If false, convert the column names in `priv` to upper case. Defaults to true.
        column_case_sensitive: Option<bool>,
        /// TLS requirements for connections: `SSL`, `X509`, or `SUBJECT`, `ISSUER` and `CIPHER`
        /// with values.
        tls_requires: Option<Map>,
        /// Resource limits, such as `MAX_QUERIES_PER_HOUR`.
        resource_limits: Option<Map>,
        /// If true, lock the account so that nobody can log in with it. If false, unlock it.
        locked: Option<bool>,
        /// When the password expires.
        password_expire: Option<Expire>,
        /// The password lifetime in days, for `password_expire: interval`.
        password_expire_interval: Option<i64>,
        /// User attributes by name; null removes an attribute. MySQL 8 only.
        attributes: Option<Map>,
        /// If true, run the statements with `mysql` as the current database.
        force_context: bool = false,
        /// Session variables to set.
        session_vars: Option<Map>,
        /// If false, do not write the changes to the binary log.
        sql_log_bin: bool = true,
        /// If true, first try to log in as root without a password.
        check_implicit_admin: bool = false,
    } with mysql login
}

module! {
    name: "mysql_user", collection: "community.mysql", aliases: [], effects: World,
    foresight: Declares,
    traits: [checked_without = &["password", "plugin_auth_string", "plugin_hash_string"], client_programs = &["mysql", "mariadb"]],
    resources: |task| task.resources(Kind::DatabaseUser, "{name}@{host=localhost}"),
    doc: "Manages MySQL and MariaDB accounts. The password, privileges, limits and TLS \
          requirements are compared with those on the server. The client receives statements on \
          standard input and the login in a private file, so neither appears in the process list.",
    examples: [
        r#"{"name": "app", "host": "%", "password": "secret", "priv": "app.*:ALL", "login_unix_socket": "/run/mysqld/mysqld.sock"}"#,
        r#"{"name": "old", "host_all": true, "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.append_privs && args.subtract_privs {
        return Err(ModuleError::failed(
            "parameters are mutually exclusive: append_privs|subtract_privs",
        ));
    }
    if args.salt.is_some() {
        return Err(ModuleError::failed(
            "the argument `salt` is not supported: use `plugin_hash_string`, which is also idempotent",
        ));
    }
    if args.password_expire == Some(Expire::Interval)
        && args.password_expire_interval.is_none_or(|days| days < 1)
    {
        return Err(ModuleError::failed(
            "password_expire value interval requires password_expire_interval, a positive integer",
        ));
    }
    if args.host_all && args.state == State::Present && args.host != "localhost" {
        return Err(ModuleError::failed("host_all and host cannot be given together"));
    }
    let mut session_setup = RESET_SQL_MODE.to_string();
    if !args.sql_log_bin {
        session_setup += "SET SESSION sql_log_bin=0;\n";
    }
    for (name, value) in args.session_vars.iter().flatten() {
        let value = match value.reveal() {
            Value::Str(text) => quote_literal(text),
            other => other.to_string(),
        };
        session_setup += &format!("SET SESSION {}={value};\n", quote_identifier(&name.to_string()));
    }
    if args.force_context {
        session_setup += "USE `mysql`;\n";
    }
    let mut client = args.login(session_setup, args.check_implicit_admin).connect(host)?;
    let hosts = account_hosts(args, &client, host)?;
    for account_host in &hosts {
        converge_account(args, account_host, &mut client, host)?;
    }
    let summary = match (args.state, host.changes().first()) {
        (_, None) => "unchanged",
        (State::Absent, _) => "deleted",
        (State::Present, Some(change)) if change.action == Action::Create => "added",
        (State::Present, _) => "modified",
    };
    let password_changed = host
        .changes()
        .iter()
        .flat_map(|change| &change.fields)
        .any(|field| field.name == "password");
    Ok(Outcome::new()
        .with("user", args.name.as_str())
        .with("msg", format!("User {summary}"))
        .with("password_changed", password_changed))
}

/// Returns the host parts of the accounts to manage: the task's `host`, or with `host_all` all that
/// the user has.
fn account_hosts(
    args: &Args,
    client: &Client,
    host: &mut Host,
) -> Result<Vec<String>, ModuleError> {
    if !args.host_all {
        return Ok(vec![args.host.to_lowercase()]);
    }
    let sql = format!("SELECT Host FROM mysql.user WHERE User={}", quote_literal(&args.name));
    let found: Vec<String> =
        client.query_tables(&sql, host)?.iter().flat_map(super::Table::first_column).collect();
    if found.is_empty() && args.state == State::Present {
        return Err(host
            .defer_failure(Failure::new("host_all parameter cannot be used when adding a user")));
    }
    Ok(found)
}

/// Returns the quoted account name `'user'@'host'`.
fn quoted_account(user: &str, account_host: &str) -> String {
    format!("{}@{}", quote_literal(user), quote_literal(account_host))
}

/// Reads the user's account for the host `account_host`; `None` if there is none.
fn read_account(
    args: &Args,
    account_host: &str,
    client: &Client,
    host: &mut Host,
) -> Result<Option<Account>, ModuleError> {
    let sql = format!(
        "SELECT COUNT(*) FROM mysql.user WHERE User={} AND Host={}",
        quote_literal(&args.name),
        quote_literal(account_host)
    );
    if client.query_tables(&sql, host)?.first().and_then(super::Table::first_value).as_deref()
        == Some("0")
    {
        return Ok(None);
    }
    let account_sql = quoted_account(&args.name, account_host);
    Ok(Some(parse_account(
        args,
        &client.query_tables(&show_account_sql(&account_sql, client), host)?,
    )))
}

/// Returns the SQL that shows an account: `SHOW CREATE USER` and `SHOW GRANTS`. MySQL 8 prints
/// hashes in hex on request, which is needed because they hold binary data; older versions skip
/// that line.
fn show_account_sql(account_sql: &str, client: &Client) -> String {
    let hex = if client.is_mariadb() {
        ""
    } else {
        "/*!80017 SET SESSION print_identified_with_as_hex=1 */;\n"
    };
    format!("{hex}SHOW CREATE USER {account_sql};\nSHOW GRANTS FOR {account_sql};")
}

/// Parses the result tables of `SHOW CREATE USER` and `SHOW GRANTS` into an account.
fn parse_account(args: &Args, tables: &[super::Table]) -> Account {
    let created = tables.first().and_then(super::Table::first_value).unwrap_or_default();
    let grants: Vec<String> = tables.iter().skip(1).flat_map(super::Table::first_column).collect();
    Account::parse(&created, &grants, args.column_case_sensitive != Some(false))
}

/// Creates, alters or drops the user's account for the host `account_host`. Updates `client` if
/// that changes its own password.
fn converge_account(
    args: &Args,
    account_host: &str,
    client: &mut Client,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let name = format!("{}@{account_host}", args.name);
    let existing = match host.planned_state("database user", &name) {
        Some(planned_state) => serde_json::from_value(planned_state.to_json()).ok(),
        None => read_account(args, account_host, client, host)?,
    };
    let account_sql = quoted_account(&args.name, account_host);
    if args.state == State::Absent {
        if let Some(existing) = &existing {
            require_remaining_administrator(args, account_host, existing, None, client, host)?;
            let change = Change::new(Action::Delete, Kind::DatabaseUser, name.as_str()).field(
                "state",
                "present",
                Value::Null,
            );
            let sql = format!("DROP USER {account_sql};");
            host.perform_change(change, Value::Null, |host| execute_checked(client, &sql, host))?;
        }
        return Ok(());
    }
    let shared_credential_args = match existing {
        None if args.update_password == UpdatePassword::OnNewUsername => {
            args_with_shared_credentials(args, client, host)?
        }
        _ => None,
    };
    let args = shared_credential_args.as_ref().unwrap_or(args);
    let update = compute_update(args, &account_sql, existing.as_ref(), client, host)?;
    if update.sql.is_empty() {
        return Ok(());
    }
    if let Some(existing) = &existing {
        require_remaining_administrator(
            args,
            account_host,
            existing,
            Some(&update.account),
            client,
            host,
        )?;
    }
    let mut change = Change::new(
        if existing.is_some() { Action::Update } else { Action::Create },
        Kind::DatabaseUser,
        name.as_str(),
    );
    for (field, before, after) in update.fields {
        change = change.field(field, before, after);
    }
    let new_state = serde_json::to_value(&update.account)
        .map(|json| Value::from_json(&json))
        .unwrap_or_default();
    host.perform_change(change, new_state, |host| {
        // Read the account back in the same session, because the change may affect the task's own
        // login.
        let after = match client.execute(
            &format!("{}{}", update.sql, show_account_sql(&account_sql, client)),
            None,
            host,
        )? {
            Some(output) => Some(parse_account(
                args,
                &super::parse_tables(
                    &output.require_success("the server rejected the statement")?.stdout_text(),
                )?,
            )),
            None => None,
        };
        *client = client.with_updated_login(&args.name, args.password.as_deref(), host)?;
        let remaining_differences = super::account_update::compute_update(
            args,
            &account_sql,
            after.as_ref(),
            client,
            host,
        )?
        .fields;
        // Skip the password, whose stored form only the plugin can verify.
        match remaining_differences
            .iter()
            .find(|(field, ..)| *field != "password" && *field != "attributes")
        {
            Some((field, actual, wanted)) => Err(Failure::new(format!(
                "the account {name} did not converge: its {field} is {actual}, not {wanted}"
            ))
            .into()),
            None => Ok(()),
        }
    })
}

/// Fails if the change would remove the last account that can manage others, because nobody could
/// grant that right again. Only warns if other administrators remain but the task's own login loses
/// the right.
fn require_remaining_administrator(
    args: &Args,
    account_host: &str,
    existing: &Account,
    after: Option<&Account>,
    client: &Client,
    host: &mut Host,
) -> Result<(), ModuleError> {
    if !existing.is_administrator() || after.is_some_and(Account::is_administrator) {
        return Ok(());
    }
    let other_admins = format!(
        "SELECT COUNT(*) FROM mysql.user WHERE Create_user_priv='Y' AND Grant_priv='Y' AND NOT (User={} AND Host={})",
        quote_literal(&args.name),
        quote_literal(account_host)
    );
    let mut query_value = |sql: &str| {
        Ok::<_, ModuleError>(
            client
                .query_tables(sql, host)?
                .first()
                .and_then(super::Table::first_value)
                .unwrap_or_default(),
        )
    };
    let (other_admins, current_user) =
        (query_value(&other_admins)?, query_value("SELECT CURRENT_USER()")?);
    let name = format!("{}@{account_host}", args.name);
    if other_admins == "0" {
        let failure = Failure::new(format!(
            "{name} is the last account that may manage others: this change would leave no administrator"
        ));
        return Err(host.defer_failure(failure.hint("create another administrator first")));
    }
    if current_user == name {
        host.warn(format!("{name}, this task's login account, can no longer manage accounts: later tasks need another login"));
    }
    Ok(())
}

/// Runs SQL that changes something, and fails if the server rejects it.
fn execute_checked(client: &Client, sql: &str, host: &mut Host) -> Result<(), ModuleError> {
    client
        .execute(sql, None, host)?
        .map(|o| o.require_success("the server rejected the statement"))
        .transpose()
        .map(|_| ())
}

/// Returns the task's arguments with the plugin and hash that the user's accounts on other hosts
/// share, for `on_new_username`; `None` if there are none or they differ.
fn args_with_shared_credentials(
    args: &Args,
    client: &Client,
    host: &mut Host,
) -> Result<Option<Args>, ModuleError> {
    let sql = format!("SELECT Host FROM mysql.user WHERE User={}", quote_literal(&args.name));
    let hosts: Vec<String> =
        client.query_tables(&sql, host)?.iter().flat_map(super::Table::first_column).collect();
    let mut logins = Vec::new();
    for account_host in &hosts {
        logins.extend(
            read_account(args, account_host, client, host)?.map(|account| {
                (account.plugin, account.secret.filter(|secret| !secret.is_empty()))
            }),
        );
    }
    logins.dedup();
    let [(plugin, secret)] = &logins[..] else { return Ok(None) };
    Ok(Some(Args {
        password: None,
        plugin: plugin.clone(),
        plugin_hash_string: secret.clone(),
        plugin_auth_string: None,
        ..args.clone()
    }))
}
