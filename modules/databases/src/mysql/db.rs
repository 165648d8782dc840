//! The `mysql_db` module: creates, drops, dumps and imports databases.

use super::{RESET_SQL_MODE, Table, quote_identifier, quote_literal};
use crate::arguments;
use contract::module;
use host::files::edit::temporary::dump_to_file_script;
use host::overlay::creators::HostObject;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent", Dump = "dump", Import = "import" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The database names. A dump or import also accepts `all`.
        name ["db"]: Vec<String>,
        /// Whether the databases should exist, or be dumped to or imported from `target`.
        state: State = State::Present,
        /// The collation of a new database.
        collation: String = String::new(),
        /// The character set of a new database, a dump or an import.
        encoding: String = String::new(),
        /// The dump file. It is compressed if its name ends with `.gz`, `.bz2`, `.xz` or `.zst`.
        target: Option<PathBuf>,
        /// The working directory for an import.
        chdir: Option<PathBuf>,
        /// If true, continue a dump or import after SQL errors.
        force: bool = false,
        /// If true, dump in a single transaction.
        single_transaction: bool = false,
        /// If true, stream rows to the dump instead of buffering them.
        quick: bool = true,
        /// If true, dump without locking tables.
        skip_lock_tables: bool = false,
        /// If true, dump binary columns in hexadecimal.
        hex_blob: bool = false,
        /// Tables to leave out of the dump, as `database.table`.
        ignore_tables: Vec<String> = Vec::new(),
        /// Whether the dump records the binary log position: 0 for no, 1 for yes, 2 for a comment.
        master_data: u16 = 0,
        /// Additional command-line options for the dump program.
        dump_extra_args: Option<String>,
        /// Accepted but ignored: a failed dump always fails the task.
        pipefail: bool = false => NoEffect,
        /// Accepted but ignored: task arguments are never interpreted by a shell.
        use_shell: bool = false => NoEffect,
        /// Accepted but ignored: the password never appears on a command line.
        unsafe_login_password: bool = false => NoEffect,
        /// Accepted but ignored: only `config_file` is ever read.
        restrict_config_file: bool = false => NoEffect,
        /// Accepted but ignored: the task's arguments always take precedence.
        config_overrides_defaults: bool = false => Ignored,
        /// If false, do not write the changes to the binary log.
        sql_log_bin: bool = true,
        /// If true, first try to log in as root without a password.
        check_implicit_admin: bool = false,
    } with mysql login
}

module! {
    name: "mysql_db", collection: "community.mysql", aliases: [], effects: World,
    foresight: Declares,
    traits: [client_programs = &["mysql", "mariadb"]],
    resources: |task| {
        if task.is("state", &["dump", "import"]) {
            task.resources(Kind::Command, "{state} {target}")
        } else {
            task.resources(Kind::Database, "{name}")
        }
    },
    doc: "Manages MySQL and MariaDB databases. Dumps and imports run every time, and plans show \
          that they will run.",
    examples: [
        r#"{"name": "app", "encoding": "utf8mb4", "login_unix_socket": "/run/mysqld/mysqld.sock"}"#,
        r#"{"name": "app", "state": "import", "target": "/srv/app.sql.gz"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let all_databases = args.name.iter().any(|name| name == "all");
    if all_databases && (args.name.len() > 1 || !matches!(args.state, State::Dump | State::Import))
    {
        return Err(ModuleError::failed(
            "name=all may only be provided alone, and with state=dump or state=import",
        ));
    }
    if matches!(args.state, State::Dump | State::Import) && args.target.is_none() {
        return Err(ModuleError::failed(format!(
            "with state={} target is required",
            args.state.word()
        )));
    }
    if args.state == State::Import && args.name.len() > 1 {
        return Err(ModuleError::failed("Multiple databases are not supported with state=import"));
    }
    let mut session_setup = RESET_SQL_MODE.to_string();
    if !args.sql_log_bin {
        session_setup += "SET SESSION sql_log_bin=0;\n";
    }
    let login = args.login(session_setup, args.check_implicit_admin);
    let client = login.connect(host)?;
    let exists = |name: &str, host: &mut Host| match host.planned_state("database", name) {
        Some(planned_state) => Ok(!matches!(planned_state, Value::Null)),
        None => {
            let sql = format!(
                "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME={}",
                quote_literal(name)
            );
            Ok::<_, ModuleError>(
                client.query_tables(&sql, host)?.first().and_then(Table::first_value).is_some(),
            )
        }
    };
    let mut executed: Vec<String> = Vec::new();
    match args.state {
        State::Present | State::Absent => {
            for name in &args.name {
                let wanted = args.state == State::Present;
                if exists(name, host)? == wanted {
                    if !wanted {
                        warn_if_hidden(name, &client, host)?;
                    }
                    continue;
                }
                let sql = if wanted {
                    create_database_sql(args, name)
                } else {
                    format!("DROP DATABASE {}", quote_identifier(name))
                };
                let change = Change::new(
                    if wanted { Action::Create } else { Action::Delete },
                    Kind::Database,
                    name.as_str(),
                );
                let state =
                    |is_present: bool| if is_present { Value::str("present") } else { Value::Null };
                let change = change.field("state", state(!wanted), state(wanted));
                host.perform_change(change, state(wanted), |host| {
                    let output = client.execute(&format!("{sql};"), None, host)?;
                    output
                        .map(|o| o.require_success(&format!("error with the database {name}")))
                        .transpose()
                        .map(|_| ())
                })?;
                executed.push(sql);
            }
        }
        State::Dump | State::Import => {
            let target = args.target.clone().unwrap_or_default();
            if args.state == State::Import {
                import(args, &target, all_databases, &exists, &client, host, &mut executed)?;
            } else {
                dump(args, &target, all_databases, &exists, &client, host, &mut executed)?;
            }
        }
    }
    let names = Value::list(args.name.iter().map(Value::str));
    Ok(Outcome::new()
        .with("db", args.name.join(" "))
        .with("db_list", names)
        .with("executed_commands", executed))
}

/// Warns if the login has no access to a database, which the server then omits from its lists.
fn warn_if_hidden(name: &str, client: &super::Client, host: &mut Host) -> Result<(), ModuleError> {
    const ACCESS_DENIED: &str = "ERROR 1044 ";
    if client.query("SELECT 1", Some(name), host)?.stderr_text().contains(ACCESS_DENIED) {
        host.warn(format!("the database {name} may still exist: the login has no access to it"));
    }
    Ok(())
}

/// Returns the `CREATE DATABASE` statement, with the task's encoding and collation.
fn create_database_sql(args: &Args, name: &str) -> String {
    let mut sql = format!("CREATE DATABASE {}", quote_identifier(name));
    if !args.encoding.is_empty() {
        sql += &format!(" CHARACTER SET {}", quote_literal(&args.encoding));
    }
    if !args.collation.is_empty() {
        sql += &format!(" COLLATE {}", quote_literal(&args.collation));
    }
    sql
}

/// Returns the commands that compress and decompress a file with this extension, or `None` if it is
/// not a compressed one.
fn compression_commands(target: &Path) -> Option<(&'static str, &'static str)> {
    match target.extension().and_then(|e| e.to_str()) {
        Some("gz") => Some(("gzip -c", "gzip -dc")),
        Some("bz2") => Some(("bzip2 -c", "bzip2 -dc")),
        Some("xz") => Some(("xz -c", "xz -dc")),
        Some("zst") => Some(("zstd -c", "zstd -dc")),
        _ => None,
    }
}

/// Resolves `target` against `chdir`. The result is absolute if `chdir` is set, because the client
/// runs in that directory and the agent does not.
fn resolve_target(args: &Args, target: &Path) -> Result<PathBuf, ModuleError> {
    let Some(directory) = &args.chdir else { return Ok(target.to_path_buf()) };
    let path = directory.join(target);
    std::path::absolute(&path)
        .map_err(|error| ModuleError::failed(format!("cannot resolve {}: {error}", path.display())))
}

/// Imports the dump `target`, creating the database if it is missing. Appends the commands to
/// `executed`.
fn import(
    args: &Args,
    target: &Path,
    all_databases: bool,
    exists: &dyn Fn(&str, &mut Host) -> Result<bool, ModuleError>,
    client: &super::Client,
    host: &mut Host,
    executed: &mut Vec<String>,
) -> Result<(), ModuleError> {
    let dump_path = resolve_target(args, target)?;
    if host.files().stat_followed(&dump_path)?.is_none() {
        return Err(match host.pending_creator(HostObject::Path(&dump_path)) {
            Some(why) => ModuleError::Unknown(format!("the file {} ({why})", target.display())),
            None => Failure::new(format!("target {} does not exist on the host", target.display()))
                .into(),
        });
    }
    let name = args.name.first().map(String::as_str).unwrap_or_default();
    // Packages of MariaDB 11 may omit the `mysql` symlink.
    let program = if host.has_program("mysql") { "mysql" } else { client.program };
    let mut argv = vec![program.to_string()];
    argv.extend(args.force.then(|| "-f".to_string()));
    if !args.encoding.is_empty() {
        argv.push(format!("--default-character-set={}", args.encoding));
    }
    if !all_databases {
        if !exists(name, host)? {
            let sql = create_database_sql(args, name);
            let change = Change::new(Action::Create, Kind::Database, name).field(
                "state",
                Value::Null,
                "present",
            );
            host.perform_change(change, Value::str("present"), |host| {
                client
                    .execute(&format!("{sql};"), None, host)?
                    .map(|o| o.require_success("cannot create the database"))
                    .transpose()
                    .map(|_| ())
            })?;
            executed.push(sql);
        }
        argv.extend(["--one-database".to_string(), name.to_string()]);
    }
    // Standard input is the file or a decompressor's output. The pipe needs a shell.
    let script = match compression_commands(target) {
        Some((_, unpack)) => format!("{unpack} -- \"$0\" | \"$@\""),
        None => "exec \"$@\" <\"$0\"".to_string(),
    };
    run_dump_or_import(args, "import", &script, target, &argv, client, host, executed)
}

/// Dumps the databases to `target`, and appends the command to `executed`. Fails if a database does
/// not exist.
fn dump(
    args: &Args,
    target: &Path,
    all_databases: bool,
    exists: &dyn Fn(&str, &mut Host) -> Result<bool, ModuleError>,
    client: &super::Client,
    host: &mut Host,
    executed: &mut Vec<String>,
) -> Result<(), ModuleError> {
    for name in args.name.iter().filter(|_| !all_databases) {
        if !exists(name, host)? {
            return Err(ModuleError::failed(format!("Cannot dump database(s) {name}: not found")));
        }
    }
    let mut argv = vec![
        if host.has_program("mariadb-dump") { "mariadb-dump" } else { "mysqldump" }.to_string(),
    ];
    let mut flag = |enabled: bool, flag: &str| argv.extend(enabled.then(|| flag.to_string()));
    flag(args.force, "--force");
    flag(args.quick, "--quick");
    flag(args.single_transaction, "--single-transaction=true");
    flag(args.skip_lock_tables, "--skip-lock-tables");
    flag(args.hex_blob, "--hex-blob");
    flag(!args.encoding.is_empty(), &format!("--default-character-set={}", args.encoding));
    flag(args.master_data > 0, &format!("--master-data={}", args.master_data));
    argv.extend(args.ignore_tables.iter().map(|table| format!("--ignore-table={table}")));
    if let Some(extra_args) = &args.dump_extra_args {
        argv.extend(
            host::processes::command::split_words(extra_args)
                .map_err(|why| ModuleError::failed(format!("dump_extra_args: {why}")))?,
        );
    }
    match all_databases {
        true => argv.push("--all-databases".into()),
        false => {
            // With `--databases` the dump names its database and could not be imported into another
            // one.
            argv.extend((args.name.len() > 1).then(|| "--databases".to_string()));
            argv.extend(args.name.iter().cloned());
        }
    }
    let script = dump_to_file_script(compression_commands(target).map_or("cat", |(pack, _)| pack));
    run_dump_or_import(args, "dump", &script, target, &argv, client, host, executed)
}

/// Records a dump or import (`operation`) and runs it. The shell `script` receives `target` as
/// `$0`, and `client_argv` plus the login's option file as its arguments. An import first checks
/// that the dump is complete.
#[expect(clippy::too_many_arguments, reason = "shared by dump and import")]
fn run_dump_or_import(
    args: &Args,
    operation: &str,
    script: &str,
    target: &Path,
    client_argv: &[String],
    client: &super::Client,
    host: &mut Host,
    executed: &mut Vec<String>,
) -> Result<(), ModuleError> {
    let description = format!("{operation} {} {}", args.name.join(" "), target.display());
    host.record_unpredictable(Change::new(Action::Run, Kind::Command, description));
    executed.push(client_argv.join(" "));
    let dump_path = resolve_target(args, target)?;
    let dump_path = if host.is_live() { host.follow_symlink(&dump_path)? } else { dump_path };
    if host.is_live() && args.state == State::Import {
        // The server would not roll back the statements that ran before a truncated dump ends.
        host.require_complete_dump(
            &dump_path,
            compression_commands(target).map(|(_, unpack)| unpack),
        )?;
    }
    let command_output = client.with_option_file(host, |host, file| {
        let mut argv = vec![
            "sh".to_string(),
            "-c".into(),
            script.to_string(),
            dump_path.display().to_string(),
        ];
        argv.push(client_argv.first().cloned().unwrap_or_default());
        argv.push(format!("--defaults-file={}", file.display()));
        argv.extend(client_argv.iter().skip(1).cloned());
        let command = Command { cwd: args.chdir.clone(), ..Command::new(argv).uninterruptible() };
        host.run_mutating(&command)?
            .map(|o| o.require_success(&format!("the {operation} failed")))
            .transpose()
    })?;
    let stderr = command_output.map(|output| output.stderr_text()).unwrap_or_default();
    let mut errors = stderr.lines().filter(|line| line.starts_with("ERROR "));
    if let Some(first) = errors.next().filter(|_| args.force) {
        host.warn(format!(
            "the {operation} continued after {} errors, the first of them: {first}",
            errors.count() + 1
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn statements_and_files() {
        let args = Args::parse(
            "mysql_db",
            Value::from_json(
                &json!({"name": "a", "encoding": "utf8mb4", "collation": "utf8mb4_bin"}),
            )
            .as_map()
            .unwrap(),
        )
        .unwrap();
        assert_eq!(
            create_database_sql(&args, "a`b"),
            "CREATE DATABASE `a``b` CHARACTER SET 'utf8mb4' COLLATE 'utf8mb4_bin'"
        );
        assert_eq!(compression_commands(Path::new("/x/a.sql.gz")).unwrap().1, "gzip -dc");
        assert!(compression_commands(Path::new("/x/a.sql")).is_none());
    }
}
