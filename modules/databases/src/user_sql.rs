//! The rules that `postgresql_query` and `mysql_query` share: how arguments get into a query, and
//! when the query runs.

use host::Host;
use protocol::change::Change;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, SECRET_PLACEHOLDER, Value};
use std::hash::{BuildHasher, RandomState};

/// Shorter arguments would match parts of an error message by chance.
const MIN_REDACTED_BYTES: usize = 4;

/// A task's queries and their arguments.
pub(crate) struct Queries<'a> {
    /// The queries with their placeholders. Only this form may be displayed.
    pub(crate) raw: Vec<String>,
    positional: Option<&'a [Value]>,
    named: Option<&'a Map>,
}

impl<'a> Queries<'a> {
    pub(crate) fn new(
        query: &Value,
        positional: Option<&'a [Value]>,
        named: Option<&'a Map>,
    ) -> Result<Queries<'a>, ModuleError> {
        if positional.is_some() && named.is_some() {
            return Err(ModuleError::failed(
                "parameters are mutually exclusive: positional_args|named_args",
            ));
        }
        let raw = match query.reveal() {
            Value::List(list) => list.iter().map(ToString::to_string).collect(),
            other => vec![other.to_string()],
        };
        Ok(Queries { raw, positional, named })
    }

    fn arguments(&self) -> impl Iterator<Item = &Value> {
        self.positional.into_iter().flatten().chain(self.named.into_iter().flat_map(Map::values))
    }

    pub(crate) fn has_arguments(&self) -> bool {
        self.arguments().next().is_some()
    }

    /// Replaces the placeholders `%s` and `%(name)s` with the arguments, formatted by `literal`.
    pub(crate) fn substitute(
        &self,
        literal: &dyn Fn(&Value) -> String,
    ) -> Result<Vec<String>, ModuleError> {
        if self.positional.is_none() && self.named.is_none() {
            return Ok(self.raw.clone());
        }
        let substitute = |query: &String| {
            self.substitute_in(query, literal)
                .map_err(|why| ModuleError::failed(format!("Cannot execute SQL '{query}': {why}")))
        };
        self.raw.iter().map(substitute).collect()
    }

    fn substitute_in(
        &self,
        query: &str,
        literal: &dyn Fn(&Value) -> String,
    ) -> Result<String, String> {
        let mut values = self.positional.into_iter().flatten();
        let (mut out, mut rest) = (String::new(), query);
        while let Some((before, after)) = rest.split_once('%') {
            out.push_str(before);
            if let Some(tail) = after.strip_prefix('%') {
                out.push('%');
                rest = tail;
            } else if let Some(tail) = after.strip_prefix('s') {
                out += &literal(values.next().ok_or("not enough arguments for format string")?);
                rest = tail;
            } else if let Some((name, tail)) =
                after.strip_prefix('(').and_then(|inner| inner.split_once(")s"))
            {
                let value = self.named.and_then(|map| map.get(name));
                out += &literal(value.ok_or_else(|| format!("no argument {name}"))?);
                rest = tail;
            } else {
                return Err("unsupported format character; a literal % is written %%".into());
            }
        }
        Ok(out + rest)
    }

    /// Redacts the arguments that a server's error message quotes.
    pub(crate) fn redact(&self, message: &str) -> String {
        let (mut pending, mut texts) = (self.arguments().collect::<Vec<_>>(), Vec::new());
        while let Some(value) = pending.pop() {
            match value.reveal() {
                Value::List(items) => pending.extend(items.iter()),
                Value::Map(map) => pending.extend(map.values()),
                Value::Str(text) if text.len() >= MIN_REDACTED_BYTES => {
                    texts.extend([text.to_string(), text.replace('\'', "''")]);
                }
                _ => {}
            }
        }
        texts.sort_by_key(|text| std::cmp::Reverse(text.len()));
        texts
            .iter()
            .fold(message.to_owned(), |message, text| message.replace(text, SECRET_PLACEHOLDER))
    }

    /// Returns substituted SQL as a return value. It is secret in a plan, which may be published.
    pub(crate) fn return_value(&self, sql: impl Into<Value>, host: &Host) -> Value {
        if self.has_arguments() && !host.is_live() { sql.into().into_secret() } else { sql.into() }
    }
}

/// What a session may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    ReadOnly,
    ReadWrite,
}

/// Why queries did not complete.
pub(crate) enum QueryError {
    /// The server returned an error.
    Rejected {
        message: String,
        /// True if the query tried to write in a read-only transaction.
        needs_write_access: bool,
    },
    Other(ModuleError),
}

impl From<ModuleError> for QueryError {
    fn from(error: ModuleError) -> QueryError {
        QueryError::Other(error)
    }
}

/// The SQLSTATE of a write in a read-only transaction.
pub(crate) const READ_ONLY_SQLSTATE: &str = "25006";

/// Runs queries by calling `send`. Returns `None` in a plan if they may write.
///
/// Only the server can tell whether a SELECT calls a function that writes. A plan, and the check
/// against a reviewed plan, therefore use a read-only transaction. Write access is given once.
pub(crate) fn run<T>(
    change: &Change,
    looks_read_only: bool,
    host: &mut Host,
    send: impl Fn(Access, &mut Host) -> Result<T, QueryError>,
) -> Result<Option<T>, ModuleError> {
    if looks_read_only && (!host.is_live() || host.is_restricted_to_review()) {
        match send(Access::ReadOnly, host) {
            Ok(results) => return Ok(Some(results)),
            Err(QueryError::Rejected { needs_write_access: true, .. }) => {}
            // In a plan, an earlier task may still create what the query reads.
            Err(QueryError::Rejected { message, .. }) => {
                return Err(host.defer_failure(Failure::new(message)));
            }
            Err(QueryError::Other(error)) => return Err(error),
        }
    }
    if !host.is_live() {
        return Ok(None);
    }
    if host.is_restricted_to_review() {
        // Without this approval, the host would run the whole module again to find its change.
        host.check_by_dry_run(&change.kind, |host| {
            host.record_change(change.clone());
            Ok(Outcome::new())
        })?;
    }
    host.begin_server_change()?;
    match send(Access::ReadWrite, host) {
        Ok(results) => Ok(Some(results)),
        Err(QueryError::Rejected { message, .. }) => Err(ModuleError::failed(message)),
        Err(QueryError::Other(error)) => Err(error),
    }
}

/// Returns 15 random characters that separate texts of any content. MySQL's client accepts no
/// longer delimiter.
pub(crate) fn random_separator() -> String {
    format!("~{:014x}", RandomState::new().hash_one(()) >> 8)
}
