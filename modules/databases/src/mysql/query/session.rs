//! Sends each query as one request: on a direct connection, or through the command-line client if
//! the login needs it. The choice is made before any query is sent.

use super::direct::{ClientSession, DirectConnection};
use super::values::{QueryResult, guessed_value};
use super::wire::Error;
use crate::mysql::{Client, parse_tables};
use crate::normalised_sql_words;
use crate::user_sql::{QueryError, READ_ONLY_SQLSTATE, random_separator};
use host::Host;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::io::ErrorKind;

/// Runs after each query to delimit the client's output and fetch the row count.
const ROW_COUNT_QUERY: &str = "SELECT ROW_COUNT() AS engine_rows";

/// The queries of one task.
pub(super) struct Session<'a> {
    pub(super) client: &'a Client,
    pub(super) database: Option<&'a str>,
    pub(super) begin: &'static str,
    pub(super) queries: &'a [String],
    pub(super) end: Option<&'static str>,
}

impl Session<'_> {
    pub(super) fn run(
        &self,
        login: Option<&ClientSession>,
        host: &mut Host,
    ) -> Result<Vec<QueryResult>, QueryError> {
        if self.client.is_pending {
            return Err(ModuleError::Unknown("the server is not available yet".into()).into());
        }
        let reads_local_file =
            |query: &String| normalised_sql_words(query).contains(" LOCAL INFILE ");
        let direct = match login {
            _ if self.queries.iter().any(reads_local_file) => {
                Err(Error::Unsupported("LOCAL INFILE".into()))
            }
            Some(login) => DirectConnection::open(self.client, login, self.database, host),
            None => Err(Error::Unsupported("this server".into())),
        };
        match direct {
            Ok(mut direct) => {
                let results = self.run_directly(&mut direct, host);
                direct.connection.close();
                results.map_err(query_error)
            }
            Err(why) => {
                let results = self.run_through_client(host)?;
                if results.iter().flat_map(|result| &result.tables).any(|rows| !rows.is_empty()) {
                    host.warn(format!(
                        "the column types are unknown, so values that look like integers are numbers \
                         and all others are strings; cannot connect directly: {why}"
                    ));
                }
                Ok(results)
            }
        }
    }

    fn run_directly(
        &self,
        direct: &mut DirectConnection,
        host: &Host,
    ) -> Result<Vec<QueryResult>, Error> {
        let mut send = |sql: &str| {
            if host.children().is_shutting_down() {
                return Err(Error::Io(ErrorKind::Interrupted.into()));
            }
            direct.set_timeout(host.time_left())?;
            direct.connection.query(sql)
        };
        send(&format!("{}{}", self.client.session_setup, self.begin))?;
        // A list that was made by splitting a file ends with a blank query, which servers reject.
        let results = self.queries.iter().map(|query| {
            if query.trim().is_empty() { Ok(QueryResult::default()) } else { send(query) }
        });
        let results = results.collect::<Result<_, _>>()?;
        self.end.map(send).transpose()?;
        Ok(results)
    }

    fn run_through_client(&self, host: &mut Host) -> Result<Vec<QueryResult>, QueryError> {
        let delimiter = random_separator();
        let queries = self.queries.iter().flat_map(|query| [query.as_str(), ROW_COUNT_QUERY]);
        let mut script = format!("{};\nDELIMITER {delimiter}\n", self.begin);
        for sql in queries.chain(self.end) {
            script += &format!("{sql}\n{delimiter}\n");
        }
        let output = self.client.query(&script, self.database, host)?;
        if !output.success() {
            // The client may echo the statement, with its arguments, before the error.
            let stderr = output.stderr_text();
            let message = stderr[stderr.rfind("\nERROR ").unwrap_or(0)..].trim().to_owned();
            let needs_write_access =
                message.split(' ').nth(2) == Some(&format!("({READ_ONLY_SQLSTATE})"));
            return Err(QueryError::Rejected { message, needs_write_access });
        }
        let row_value = |row: &Vec<(String, Option<String>)>| {
            Value::map(
                row.iter()
                    .map(|(name, text)| (name, text.as_deref().map_or(Value::Null, guessed_value))),
            )
        };
        let (mut results, mut current) = (Vec::new(), QueryResult::default());
        for table in parse_tables(&output.stdout_text())? {
            if table.statement.trim() == ROW_COUNT_QUERY {
                let count = table.first_value().and_then(|text| text.parse::<i64>().ok());
                current.affected_rows.extend(count.filter(|count| *count >= 0));
                results.push(std::mem::take(&mut current));
            } else {
                current.tables.push(table.rows.iter().map(row_value).collect());
            }
        }
        if results.len() != self.queries.len() {
            return Err(ModuleError::failed(
                "the queries were sent, but the client did not return a result for each",
            )
            .into());
        }
        Ok(results)
    }
}

fn query_error(error: Error) -> QueryError {
    let cause = match &error {
        Error::Server { state, .. } => {
            return QueryError::Rejected {
                message: error.to_string(),
                needs_write_access: state == READ_ONLY_SQLSTATE,
            };
        }
        Error::Io(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {
            "the task exceeded its time limit".to_owned()
        }
        _ => format!("the connection to the server was lost ({error})"),
    };
    ModuleError::failed(format!("{cause}; the query may have run")).into()
}
