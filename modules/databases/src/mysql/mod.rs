//! Modules for MySQL and MariaDB accounts, databases, queries and variables. They use the server's
//! own command-line client.

pub mod account;
mod account_update;
pub mod db;
mod password;
pub mod query;
pub mod replication;
pub mod user;
pub mod variables;
mod xml;

use host::{Command, Host, Output};
use protocol::outcome::{Failure, ModuleError};
use std::path::{Path, PathBuf};
pub(crate) use xml::{Table, parse_tables};

/// A task's connection settings.
#[derive(Debug, Clone, Default)]
pub struct Login {
    /// The user name.
    pub user: Option<String>,
    /// The password.
    pub password: Option<String>,
    /// The server's host.
    pub host: String,
    /// The server's port.
    pub port: u16,
    /// The server's Unix socket.
    pub socket: Option<String>,
    /// The client option file.
    pub config: String,
    /// The connection timeout in seconds.
    pub timeout: u64,
    /// The CA certificates to trust.
    pub ca: Option<PathBuf>,
    /// The client certificate.
    pub cert: Option<PathBuf>,
    /// The private key for the client certificate.
    pub key: Option<PathBuf>,
    /// Whether to verify the server's host name.
    pub check_hostname: Option<bool>,
    /// Whether to first try root without a password.
    pub implicit_admin: bool,
    /// Statements to run at the start of each session.
    pub first: String,
}

/// A client with a tested login.
#[derive(Debug, Clone)]
pub(crate) struct Client {
    program: &'static str,
    option_file_content: String,
    session_setup: String,
    /// The server's version string, e.g. `10.11.18-MariaDB`.
    pub(crate) version: String,
    /// True if the plan assumes a server that does not exist yet and is therefore empty.
    is_pending: bool,
}

impl Login {
    /// Finds the client program and tests the login. If a plan assumes a server that does not exist
    /// yet, the client returns an empty result for every query.
    ///
    /// # Errors
    /// Fails if no client is installed or the server rejects the login. In a plan, an earlier task
    /// may still fix either.
    pub(crate) fn connect(&self, host: &mut Host) -> Result<Client, ModuleError> {
        let Some(program) =
            ["mariadb", "mysql"].into_iter().find(|program| host.has_program(program))
        else {
            return Err(host.missing_program_error(
                "mysql",
                "install the client: the package `mariadb-client` or `mysql-client`",
            ));
        };
        let mut logins =
            vec![self.option_file_content(host, self.user.as_deref(), self.password.as_deref())];
        if self.implicit_admin {
            logins.insert(0, self.option_file_content(host, Some("root"), Some("")));
        }
        let mut last_error = String::new();
        for option_file_content in logins {
            let mut client = Client {
                program,
                option_file_content,
                session_setup: String::new(),
                version: String::new(),
                is_pending: false,
            };
            // The password may contain the placeholder for a value that is known only after apply.
            let version_output = match host.has_gap(&client.option_file_content) {
                true => Err(ModuleError::Unknown("the login password".into())),
                false => client.query("SELECT VERSION() AS v", None, host),
            };
            let output = match version_output {
                Err(ModuleError::Unknown(_)) if host.allows_assumptions() => {
                    Output { code: 1, ..Output::default() }
                }
                output => output?,
            };
            if !output.success() && host.allows_assumptions() {
                host.assume_nothing_exists();
                return Ok(Client { is_pending: true, ..client });
            }
            if output.success() {
                // `first` holds the statements that start each session.
                client.session_setup = self.first.clone();
                client.version = parse_tables(&output.stdout_text())?
                    .first()
                    .and_then(Table::first_value)
                    .unwrap_or_default();
                return Ok(client);
            }
            last_error = output.stderr_text().trim().to_string();
        }
        let message = format!(
            "unable to connect to database, check login_user and login_password are correct or the option file has the credentials. Exception message: {last_error}"
        );
        Err(host.defer_failure(Failure::new(message)))
    }

    /// Returns the content of a client option file with this login, which keeps it out of the
    /// process list.
    fn option_file_content(
        &self,
        host: &Host,
        user: Option<&str>,
        password: Option<&str>,
    ) -> String {
        let mut text = String::new();
        let config = host.expand_home(&self.config);
        if !self.config.is_empty() && host.may_read(&config) && is_file(&config) {
            text += &format!("!include {}\n", config.display());
        }
        text += "[client]\n";
        let mut set = |name: &str, value: &str| {
            text.push_str(&format!("{name}={}\n", quote_option_value(value)))
        };
        if let Some(user) = user {
            set("user", user);
        }
        if let Some(password) = password {
            set("password", password);
        }
        match &self.socket {
            Some(socket) => set("socket", socket),
            None if self.host != "localhost" || self.port != 3306 => {
                set("host", &self.host);
                set("port", &self.port.to_string());
                set("protocol", "TCP");
            }
            None => {}
        }
        for (name, path) in [("ssl-ca", &self.ca), ("ssl-cert", &self.cert), ("ssl-key", &self.key)]
        {
            if let Some(path) = path {
                set(name, &path.display().to_string());
            }
        }
        if self.check_hostname == Some(true) {
            set("ssl-verify-server-cert", "1");
        }
        // The dump program does not support this option, so keep it out of `[client]`.
        text + &format!("[mysql]\nconnect-timeout={}\n", self.timeout)
    }
}

fn is_file(path: &Path) -> bool {
    rustix::fs::stat(path)
        .is_ok_and(|stat| rustix::fs::FileType::from_raw_mode(stat.st_mode).is_file())
}

/// Quotes and escapes a value for an option file.
fn quote_option_value(value: &str) -> String {
    format!("\"{}\"", value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

impl Client {
    fn command(&self, file: &Path, sql: &str, database: Option<&str>) -> Command {
        let mut argv =
            vec![self.program.to_string(), format!("--defaults-file={}", file.display())];
        argv.extend(["--batch", "--xml", "--default-character-set=utf8mb4"].map(String::from));
        // Send the text unchanged and once, and stop at an error whatever the option file says.
        argv.extend(
            ["--binary-mode", "--comments", "--skip-reconnect", "--skip-force"].map(String::from),
        );
        if let Some(database) = database {
            argv.push(format!("--database={database}"));
        }
        let sql = format!("{}{sql}", self.session_setup);
        Command { stdin: Some(sql.into_bytes()), ..Command::new(argv) }
    }

    /// Runs statements that change nothing, in plans too.
    pub(crate) fn query(
        &self,
        sql: &str,
        database: Option<&str>,
        host: &mut Host,
    ) -> Result<Output, ModuleError> {
        if self.is_pending {
            return Ok(Output::default());
        }
        host.with_private_file("client.cnf", self.option_file_content.as_bytes(), |host, file| {
            host.query(&self.command(file, sql, database))
        })
    }

    /// Runs read-only statements and returns their result tables. Fails if the server reports an
    /// error.
    pub(crate) fn query_tables(
        &self,
        sql: &str,
        host: &mut Host,
    ) -> Result<Vec<Table>, ModuleError> {
        let output = self.query(sql, None, host)?.require_success("the server rejected a query")?;
        parse_tables(&output.stdout_text())
    }

    /// Runs statements as part of a recorded change. Returns `None` in a plan.
    pub(crate) fn execute(
        &self,
        sql: &str,
        database: Option<&str>,
        host: &mut Host,
    ) -> Result<Option<Output>, ModuleError> {
        host.with_private_file("client.cnf", self.option_file_content.as_bytes(), |host, file| {
            host.run_mutating(&self.command(file, sql, database))
        })
    }

    /// Calls `work` with the path of a private option file that holds this login, for other client
    /// programs such as `mysqldump`.
    pub(crate) fn with_option_file<T>(
        &self,
        host: &mut Host,
        work: impl FnOnce(&mut Host, &Path) -> Result<T, ModuleError>,
    ) -> Result<T, ModuleError> {
        host.with_private_file("client.cnf", self.option_file_content.as_bytes(), work)
    }

    /// Returns true if the server is at least this version.
    pub(crate) fn is_at_least(&self, major: u32, minor: u32) -> bool {
        let mut numbers = self
            .version
            .split(|c: char| !c.is_ascii_digit())
            .map(|number| number.parse::<u32>().unwrap_or(0));
        (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0)) >= (major, minor)
    }

    /// Returns a client that logs in with this user and password if the current login has stopped
    /// working, otherwise a copy of this one.
    pub(crate) fn with_updated_login(
        &self,
        user: &str,
        password: Option<&str>,
        host: &mut Host,
    ) -> Result<Client, ModuleError> {
        let Some(password) = password.filter(|_| host.is_live()) else { return Ok(self.clone()) };
        if self.query("SELECT 1", None, host)?.success() {
            return Ok(self.clone());
        }
        // If an option appears twice, the last value wins.
        let option_file_content = format!(
            "{}[client]\nuser={}\npassword={}\n",
            self.option_file_content,
            quote_option_value(user),
            quote_option_value(password)
        );
        Ok(Client { option_file_content, ..self.clone() })
    }

    pub(crate) fn is_mariadb(&self) -> bool {
        self.version.contains("MariaDB")
    }
}

/// Quotes text as an SQL string literal. Assumes backslash escapes, which the session's `sql_mode`
/// enables.
pub(crate) fn quote_literal(text: &str) -> String {
    let mut out = String::from("'");
    for c in text.chars() {
        match c {
            '\'' => out.push_str("''"),
            '\\' => out.push_str("\\\\"),
            '\0' => out.push_str("\\0"),
            c => out.push(c),
        }
    }
    out + "'"
}

/// Quotes a name as an SQL identifier, in backticks.
pub(crate) fn quote_identifier(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

/// Resets the session's `sql_mode`, so that statements parse the same on every server.
pub(crate) const RESET_SQL_MODE: &str = "SET SESSION sql_mode='';\n";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_in_statements_and_files() {
        assert_eq!(quote_literal(r"it's a \ b"), r"'it''s a \\ b'");
        assert_eq!(quote_identifier("a`b"), "`a``b`");
        assert_eq!(quote_option_value(r#"p"a\ss#"#), r#""p\"a\\ss#""#);
    }
}
