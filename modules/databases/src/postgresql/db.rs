//! The `postgresql_db` module: manages PostgreSQL databases.

use super::{Client, comment_on_sql, quote_identifier, quote_literal};
use crate::arguments;
use contract::module;
use host::files::edit::temporary::{dump_to_directory_script, dump_to_file_script};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::{Value as Json, json};
use std::path::Path;

choices! { pub enum State { Present = "present", Absent = "absent", Dump = "dump", Restore = "restore", Rename = "rename" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        @paths [target];
        /// The database name.
        name ["db"]: String,
        /// Whether the database should exist, or be dumped to, restored from or renamed to
        /// `target`.
        state: State = State::Present,
        /// The role that owns the database.
        owner: String = String::new(),
        /// The template database to copy when creating the database.
        template: String = String::new(),
        /// The character encoding.
        encoding: String = String::new(),
        /// The locale for sorting.
        lc_collate: String = String::new(),
        /// The locale for character classification.
        lc_ctype: String = String::new(),
        /// The ICU locale, for `locale_provider: icu`.
        icu_locale: String = String::new(),
        /// The locale provider: `icu` or `libc`.
        locale_provider: String = String::new(),
        /// The maximum number of concurrent connections.
        conn_limit: String = String::new(),
        /// The database's tablespace.
        tablespace: String = String::new(),
        /// A comment on the database. An empty string removes it.
        comment: Option<String>,
        /// The file to dump to or restore from, or the new name for `state: rename`.
        target: String = String::new(),
        /// Additional command-line options for the dump or restore program.
        target_opts: String = String::new(),
        /// Additional command-line options for the dump program.
        dump_extra_args: Option<String>,
        /// If true, terminate other sessions' connections in order to drop the database.
        force: bool = false,
        /// The database to connect to.
        maintenance_db: String = "postgres".to_string(),
    } with postgresql login
}

module! {
    name: "postgresql_db", collection: "community.postgresql", aliases: [], effects: World,
    foresight: Declares,
    traits: [client_programs = &["psql"]],
    resources: |task| {
        match task.text("state") {
            Some("dump" | "restore") => task.resources(Kind::Command, "{state} {name} {target}"),
            Some("rename") => task.resources(Kind::Database, "{name}").updated(),
            _ => task.resources(Kind::Database, "{name}"),
        }
    },
    doc: "Creates, alters, drops, renames, dumps and restores PostgreSQL databases. Dumps and \
          restores run every time, and plans show that they will run. A restore is \
          all-or-nothing; to continue after errors, set `target_opts: --set=ON_ERROR_STOP=0`.",
    examples: [
        r#"{"name": "app", "owner": "app", "encoding": "UTF8", "template": "template0"}"#,
        r#"{"name": "app", "state": "dump", "target": "/srv/app.sql.gz"}"#,
    ],
}

/// Returns a database's owner, encoding, locale and other settings from `pg_database`; `None` if it
/// does not exist.
fn read_database(
    name: &str,
    client: &Client,
    host: &mut Host,
) -> Result<Option<Json>, ModuleError> {
    let provider = if client.version >= 150_000 { "d.datlocprovider::text" } else { "'c'" };
    let icu = match client.version {
        170_000.. => "d.datlocale",
        150_000.. => "d.daticulocale",
        _ => "''",
    };
    let query = format!(
        "SELECT pg_catalog.pg_get_userbyid(d.datdba) AS owner, pg_catalog.pg_encoding_to_char(d.encoding) AS encoding, \
         d.datcollate AS lc_collate, d.datctype AS lc_ctype, d.datconnlimit AS conn_limit, t.spcname AS tablespace, \
         CASE {provider} WHEN 'i' THEN 'icu' WHEN 'b' THEN 'builtin' ELSE 'libc' END AS locale_provider, {icu} AS icu_locale, pg_catalog.shobj_description(d.oid, 'pg_database') AS comment \
         FROM pg_catalog.pg_database d JOIN pg_catalog.pg_tablespace t ON t.oid = d.dattablespace WHERE d.datname = {}",
        quote_literal(name)
    );
    client.query_row(&query, host)
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    args.reject_sql_injection(&[
        &args.name,
        &args.owner,
        &args.template,
        &args.tablespace,
        args.comment.as_deref().unwrap_or_default(),
    ])?;
    if args.state == State::Rename {
        if args.target.is_empty() {
            return Err(ModuleError::failed(
                "The \"target\" option must be defined when the \"rename\" option is used.",
            ));
        }
        if args.target == args.name {
            return Err(ModuleError::failed(
                "The \"name/db\" option and the \"target\" option cannot be the same.",
            ));
        }
        if args.maintenance_db == args.name {
            return Err(ModuleError::failed(
                "The \"maintenance_db\" option and the \"name/db\" option cannot be the same.",
            ));
        }
    }
    let client = args.login().connect(&args.maintenance_db, host)?;
    let find = |name: &str, host: &mut Host| match host.planned_state("database", name) {
        Some(Value::Null) => Ok(None),
        Some(planned_state) => Ok(Some(planned_state.to_json())),
        None => read_database(name, &client, host),
    };
    let existing = find(&args.name, host)?;
    let name = quote_identifier(&args.name);
    let mut outcome = Outcome::new();
    let mut sql = Vec::new();
    match args.state {
        State::Absent => {
            if existing.is_some() {
                let force = args.force && client.version >= 130_000;
                if args.force && !force {
                    sql.push(format!(
                        "SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity WHERE datname = {}",
                        quote_literal(&args.name)
                    ));
                }
                sql.push(format!(
                    "DROP DATABASE {name}{}",
                    if force { " WITH (FORCE)" } else { "" }
                ));
                let change = Change::new(Action::Delete, Kind::Database, args.name.as_str()).field(
                    "state",
                    "present",
                    Value::Null,
                );
                host.perform_change(change, Value::Null, |host| {
                    client.execute_without_transaction(&sql, host)
                })?;
                super::mark_dropped("database", &args.name, host);
            }
        }
        State::Rename => {
            let target_database = find(&args.target, host)?;
            match (&existing, target_database) {
                (None, Some(_)) => {}
                (None, None) => {
                    return Err(host.defer_failure(Failure::new(
                        "The source and the target databases do not exist.",
                    )));
                }
                (Some(_), Some(_)) => {
                    return Err(ModuleError::failed(
                        "Both the source and the target databases exist.",
                    ));
                }
                (Some(old), None) => {
                    sql.push(format!(
                        "ALTER DATABASE {name} RENAME TO {}",
                        quote_identifier(&args.target)
                    ));
                    let change = Change::new(Action::Update, Kind::Database, args.name.as_str())
                        .field("name", args.name.as_str(), args.target.as_str());
                    host.perform_change(change, Value::Null, |host| {
                        client.execute_without_transaction(&sql, host)
                    })?;
                    super::mark_dropped("database", &args.name, host);
                    host.set_planned_state("database", &args.target, Value::from_json(old));
                }
            }
        }
        State::Present => converge_present(args, existing, &client, host, &mut sql)?,
        State::Dump | State::Restore => {
            if args.target.is_empty() {
                return Err(ModuleError::failed(format!(
                    "state={} needs the argument `target`",
                    args.state.word()
                )));
            }
            if existing.is_none() {
                return Err(host.defer_failure(Failure::new(format!(
                    "the database {} does not exist",
                    args.name
                ))));
            }
            outcome = dump_or_restore(args, &client, host, &mut sql)?;
        }
    }
    Ok(outcome.with("db", args.name.as_str()).with("executed_commands", sql))
}

/// Carries out `state: present`: creates or alters the database, adding the statements to `sql`.
/// Fails if the encoding or locale would have to change.
fn converge_present(
    args: &Args,
    existing: Option<Json>,
    client: &Client,
    host: &mut Host,
    sql: &mut Vec<String>,
) -> Result<(), ModuleError> {
    let name = quote_identifier(&args.name);
    let limit: Option<i64> = match args.conn_limit.trim() {
        "" => None,
        text => Some(
            text.parse()
                .map_err(|_| Failure::new(format!("conn_limit must be a number, not {text:?}")))?,
        ),
    };
    let mut change = Change::new(
        if existing.is_some() { Action::Update } else { Action::Create },
        Kind::Database,
        args.name.as_str(),
    );
    let mut new_state = existing.clone().unwrap_or_else(|| json!({}));
    let creation_settings = [
        ("encoding", &args.encoding, "ENCODING"),
        ("lc_collate", &args.lc_collate, "LC_COLLATE"),
        ("lc_ctype", &args.lc_ctype, "LC_CTYPE"),
    ];
    match &existing {
        None => {
            let mut text = format!("CREATE DATABASE {name}");
            if !args.owner.is_empty() {
                text += &format!(" OWNER {}", super::quote_role(&args.owner));
            }
            if !args.template.is_empty() {
                text += &format!(" TEMPLATE {}", quote_identifier(&args.template));
            }
            change = change.field("state", Value::Null, "present");
            for (field, value, keyword) in
                creation_settings.iter().filter(|(_, value, _)| !value.is_empty())
            {
                text += &format!(" {keyword} {}", quote_literal(value));
                change = change.field(field, Value::Null, value.as_str());
                new_state[*field] = json!(value);
            }
            for (value, keyword) in
                [(&args.icu_locale, "ICU_LOCALE"), (&args.locale_provider, "LOCALE_PROVIDER")]
            {
                if !value.is_empty() {
                    text += &format!(" {keyword} {}", quote_literal(value));
                }
            }
            if !args.tablespace.is_empty() {
                text += &format!(" TABLESPACE {}", quote_identifier(&args.tablespace));
            }
            if let Some(limit) = limit {
                text += &format!(" CONNECTION LIMIT {limit}");
            }
            sql.push(text);
        }
        Some(current) => {
            let normalize = |text: &str| text.to_lowercase().replace(['-', '_'], "");
            let immutable_settings =
                creation_settings.iter().map(|(field, value, _)| (field, *value));
            let immutable_settings = immutable_settings.chain([
                (&"icu_locale", &args.icu_locale),
                (&"locale_provider", &args.locale_provider),
            ]);
            for (field, value) in immutable_settings.filter(|(_, value)| !value.is_empty()) {
                // A database that is only planned lacks the settings that its task omits.
                let Some(actual) = current.get(*field) else { continue };
                let actual = actual.as_str().unwrap_or_default();
                let is_same = normalize(actual) == normalize(value)
                    || *field == "encoding" && is_same_encoding(actual, value, client, host)?;
                if !is_same {
                    let message = format!(
                        "Changing {field} is not supported. Current {field}: {actual}, wanted: {value}"
                    );
                    return Err(Failure::new(message)
                        .hint("drop and recreate the database")
                        .into());
                }
            }
            if !args.owner.is_empty() && current["owner"] != json!(args.owner) {
                sql.push(format!(
                    "ALTER DATABASE {name} OWNER TO {}",
                    super::quote_role(&args.owner)
                ));
                change =
                    change.field("owner", Value::from_json(&current["owner"]), args.owner.as_str());
            }
            if let Some(limit) = limit.filter(|limit| current["conn_limit"] != json!(limit)) {
                sql.push(format!("ALTER DATABASE {name} CONNECTION LIMIT {limit}"));
                change =
                    change.field("conn_limit", Value::from_json(&current["conn_limit"]), limit);
            }
            if !args.tablespace.is_empty() && current["tablespace"] != json!(args.tablespace) {
                sql.push(format!(
                    "ALTER DATABASE {name} SET TABLESPACE {}",
                    quote_identifier(&args.tablespace)
                ));
                change = change.field(
                    "tablespace",
                    Value::from_json(&current["tablespace"]),
                    args.tablespace.as_str(),
                );
            }
        }
    }
    for (key, value) in [("owner", &args.owner), ("tablespace", &args.tablespace)] {
        if !value.is_empty() {
            if existing.is_none() {
                change = change.field(key, Value::Null, value.as_str());
            }
            new_state[key] = json!(value);
        }
    }
    if let Some(limit) = limit {
        new_state["conn_limit"] = json!(limit);
    }
    if let Some(comment) =
        args.comment.as_ref().filter(|c| new_state["comment"].as_str().unwrap_or_default() != *c)
    {
        sql.push(comment_on_sql(&format!("DATABASE {name}"), comment));
        change = change.field("comment", Value::from_json(&new_state["comment"]), comment.as_str());
        new_state["comment"] = json!(comment);
    }
    if sql.is_empty() {
        return Ok(());
    }
    host.perform_change(change, Value::from_json(&new_state), |host| {
        client.execute_without_transaction(sql, host)
    })
}

/// Asks the server whether two names mean one encoding, as `unicode` and `UTF8` do.
fn is_same_encoding(
    left: &str,
    right: &str,
    client: &Client,
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let [left, right] = [left, right]
        .map(|name| format!("pg_catalog.pg_char_to_encoding({})", quote_literal(name)));
    let row = client.query_row(&format!("SELECT {left} = {right} AS is_same"), host)?;
    // A server that is not installed yet returns no rows.
    Ok(row.is_none_or(|row| row["is_same"] == true))
}

/// Returns the extra options that make a restore stop at the first error and run in one
/// transaction, as far as the task's `options` allow.
fn atomic_restore_options(program: &str, options: &[String]) -> Vec<&'static str> {
    let has_option = |names: &[&str]| {
        options.iter().any(|option| names.iter().any(|name| option.starts_with(name)))
    };
    match program {
        // The task sets its own error handling.
        "psql" if options.iter().any(|option| option.contains("ON_ERROR_STOP")) => vec![],
        "psql" => vec!["--set=ON_ERROR_STOP=1", "--single-transaction"],
        // A restore that creates databases or uses several connections cannot run in one
        // transaction.
        _ if has_option(&["-C", "--create", "-j", "--jobs", "--transaction-size"]) => {
            vec!["--exit-on-error"]
        }
        _ => vec!["--exit-on-error", "--single-transaction"],
    }
}

/// Returns true if an SQL file may have a statement that cannot run in a transaction. Trying it out
/// would run the earlier statements twice, and a rollback does not undo all their effects.
fn needs_autocommit(
    file: &Path,
    compressor: Option<&str>,
    host: &mut Host,
) -> Result<bool, ModuleError> {
    const STATEMENTS: [&str; 6] = [
        r"(vacuum|reindex|cluster( verbose)?;|discard all|\\ir?|\\include(_relative)?)( |;|$)",
        "(create|drop) (database|tablespace)",
        "(drop subscription|alter system|(commit|rollback) prepared)",
        "alter (database .* tablespace|subscription .* publication|type .* add value)",
        "(create|drop|alter) .*concurrently",
        r"(create subscription|.*\\gexec)",
    ];
    let pattern =
        format!("(^|;)[[:space:]]*({})", STATEMENTS.join("|").replace(' ', "[[:space:]]+"));
    let read = compressor.map_or("cat".to_owned(), |program| format!("{program} -dc"));
    // A pipe can be read only once. The rows of COPY are data.
    let script = format!(
        r#"export LC_ALL=C; test -f "$0" && {read} -- "$0" | sed '/^COPY .* FROM stdin;$/,/^\\\.$/d; /^--/d' | grep -Eiq "$1""#
    );
    let command = Command::new(["sh", "-c", &script, &file.display().to_string(), &pattern]);
    Ok(host.query(&command)?.success())
}

/// Runs the dump or restore, choosing program, format and compression by the target's extension,
/// and adds the command line to `sql`.
fn dump_or_restore(
    args: &Args,
    client: &Client,
    host: &mut Host,
    sql: &mut Vec<String>,
) -> Result<Outcome, ModuleError> {
    let target = args.target.as_str();
    let split_arguments = |text: &str, name: &str| {
        host::processes::command::split_words(text)
            .map_err(|why| ModuleError::failed(format!("{name}: {why}")))
    };
    let mut options = split_arguments(&args.target_opts, "target_opts")?;
    let has_extension = |end: &str| target.ends_with(end);
    let compressor = [(".gz", "gzip"), (".bz2", "bzip2"), (".xz", "xz")]
        .into_iter()
        .find(|(end, _)| has_extension(end))
        .map(|(_, program)| program);
    let is_dump = args.state == State::Dump;
    if is_dump {
        options.extend(split_arguments(
            args.dump_extra_args.as_deref().unwrap_or_default(),
            "dump_extra_args",
        )?);
    }
    let format = [(".tar", "tar"), (".pgc", "custom"), (".dir", "directory")]
        .into_iter()
        .find(|(end, _)| has_extension(end))
        .map(|(_, name)| name);
    let program = match (is_dump, format) {
        (true, _) => "pg_dump",
        (false, Some(_)) => "pg_restore",
        (false, None) => "psql",
    };
    let mut base_argv = vec![program.to_string()];
    base_argv.extend((program == "psql").then(|| "--no-psqlrc".to_string()));
    base_argv.push(format!("--dbname={}", args.name));
    // With both database and user given, psql ignores words in `target_opts` that are only meant
    // for pg_dump.
    base_argv.extend((program == "psql").then(|| format!("--username={}", args.login_user)));
    base_argv.extend(format.map(|name| format!("--format={name}")));
    base_argv.extend(
        args.session_role
            .as_ref()
            .filter(|_| program != "psql")
            .map(|role| format!("--role={role}")),
    );
    let mut atomic_options =
        if is_dump { Vec::new() } else { atomic_restore_options(program, &options) };
    let script = match (is_dump, compressor, format) {
        (true, _, Some("directory")) => dump_to_directory_script("toc.dat"),
        (true, compressor, _) => dump_to_file_script(
            &compressor.map_or("cat".to_string(), |program| format!("{program} -c")),
        ),
        (false, Some(unpack), _) => format!("{unpack} -dc -- \"$0\" | \"$@\""),
        (false, None, Some("directory")) => "exec \"$@\" \"$0\"".to_string(),
        (false, None, Some(_)) => "exec \"$@\" <\"$0\"".to_string(),
        // With `--file`, psql reports the file and line of an error.
        (false, None, None) => "exec \"$@\" --file=\"$0\"".to_string(),
    };
    let command_line_with = |atomic_options: &[&str]| {
        base_argv
            .iter()
            .cloned()
            .chain(atomic_options.iter().map(ToString::to_string))
            .chain(options.iter().cloned())
            .collect::<Vec<_>>()
    };
    sql.push(command_line_with(&atomic_options).join(" "));
    host.record_unpredictable(Change::new(
        Action::Run,
        Kind::Command,
        format!("{} {} {target}", args.state.word(), args.name),
    ));
    let location =
        if host.is_live() { host.follow_symlink(Path::new(target))? } else { target.into() };
    if host.is_live() && program == "psql" {
        host.require_complete_dump(
            &location,
            compressor.map(|program| format!("{program} -dc")).as_deref(),
        )?;
        if !atomic_options.is_empty() && needs_autocommit(&location, compressor, host)? {
            atomic_options.retain(|option| *option != "--single-transaction");
        }
    }
    let argv = ["sh", "-c", &script, &location.display().to_string()]
        .map(str::to_string)
        .into_iter()
        .chain(command_line_with(&atomic_options));
    let command: Command = client.command_with_login(argv.collect()).uninterruptible();
    let Some(output) = host.run_mutating(&command)? else { return Ok(Outcome::new()) };
    if !output.success() && !is_dump {
        let (stderr, code) = (output.stderr_text(), output.code);
        let message = format!(
            "restoration of the database {} failed: {}",
            args.name,
            summarize_errors(&stderr).unwrap_or_else(|| stderr.trim().to_string())
        );
        let mut failure = Failure::new(message);
        if stderr.contains("cannot run inside a transaction block") {
            let option = if program == "psql" { "--set=ON_ERROR_STOP=1" } else { "--jobs=1" };
            failure = failure
                .hint(format!("to restore without a transaction, add `{option}` to `target_opts`"));
        }
        return Err(failure
            .with("rc", code)
            .with("stdout", output.stdout_text())
            .with("stderr", stderr)
            .into());
    }
    let output = output.require_success(&format!(
        "{} of the database {} failed",
        args.state.word(),
        args.name
    ))?;
    if let Some(errors) = summarize_errors(&output.stderr_text()).filter(|_| !is_dump) {
        host.warn(format!(
            "the restoration of the database {} continued after errors: {errors}",
            args.name
        ));
    }
    Ok(Outcome::new()
        .with("rc", 0)
        .with("msg", output.stdout_text())
        .with("stderr", output.stderr_text()))
}

/// Returns the first error line in a program's stderr, with the count if there are several; `None`
/// if there is none.
fn summarize_errors(stderr: &str) -> Option<String> {
    let mut errors =
        stderr.lines().filter(|line| line.contains("ERROR:") || line.contains("error:"));
    let first = errors.next()?.trim();
    let remaining = errors.count();
    Some(if remaining == 0 {
        first.to_string()
    } else {
        format!("{first} (the first of {})", remaining + 1)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restores_are_atomic_by_default() {
        let of = |program: &str, options: &str| {
            atomic_restore_options(
                program,
                &options.split(' ').map(str::to_string).collect::<Vec<_>>(),
            )
            .join(" ")
        };
        assert_eq!(of("psql", "-q"), "--set=ON_ERROR_STOP=1 --single-transaction");
        assert_eq!(of("psql", "-v ON_ERROR_STOP=0"), "");
        assert_eq!(of("pg_restore", "--clean"), "--exit-on-error --single-transaction");
        assert_eq!(of("pg_restore", "--jobs=4"), "--exit-on-error");
    }

    #[test]
    fn errors_are_counted() {
        assert_eq!(summarize_errors("NOTICE: x\n"), None);
        assert_eq!(
            summarize_errors("psql:f:1: ERROR:  a\nLINE 1\n").unwrap(),
            "psql:f:1: ERROR:  a"
        );
        assert_eq!(
            summarize_errors("ERROR:  a\nERROR:  b\n").unwrap(),
            "ERROR:  a (the first of 2)"
        );
    }
}
