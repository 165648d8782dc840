//! The option `retries`: repeats requests that failed, in addition to the client's own retries.

use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::arguments::FromValue;
use protocol::value::Value;
use std::time::Duration;

/// The longest pause between attempts, as in `urllib3`.
const MAX_PAUSE_SECONDS: f64 = 120.0;

/// When and how often to repeat a request.
pub(super) struct Retries {
    total: i64,
    backoff_seconds: f64,
    statuses: Vec<i64>,
    /// The HTTP methods that are repeated; all of them if this is empty.
    methods: Vec<String>,
}

impl Retries {
    /// Parses the option: a number, or a dictionary with settings of `urllib3`.
    pub(super) fn parse(value: Option<Value>) -> Result<Retries, Error> {
        let statuses = vec![412, 500, 502, 503];
        let mut retries = Retries { total: 0, backoff_seconds: 0.3, statuses, methods: Vec::new() };
        let invalid = |problem: String| template_error(format!("the option `retries` {problem}"));
        let Some(value) = value else { return Ok(retries) };
        let Some(settings) = super::client::parse_dictionary(&value) else {
            retries.total = i64::from_value(&value).map_err(invalid)?;
            return Ok(retries);
        };
        // A dictionary starts from the defaults of `urllib3`.
        retries = Retries { total: 10, backoff_seconds: 0.0, statuses: Vec::new(), ..retries };
        for (name, value) in &settings {
            let items = value.as_list().unwrap_or_default().iter();
            match name.to_string().as_str() {
                "total" => retries.total = i64::from_value(value).map_err(invalid)?,
                "backoff_factor" => {
                    retries.backoff_seconds = f64::from_value(value).map_err(invalid)?
                }
                "status_forcelist" => retries.statuses = items.filter_map(Value::as_int).collect(),
                "allowed_methods" | "method_whitelist" => {
                    retries.methods = items.map(ToString::to_string).collect();
                }
                other => return Err(invalid(format!("does not support `{other}`"))),
            }
        }
        Ok(retries)
    }

    /// Calls `send` until it succeeds or fails permanently, and `on_retry` before each retry.
    pub(super) fn run<T>(
        &self,
        method: &str,
        send: impl Fn() -> services::Result<T>,
        on_retry: impl Fn(&services::Failure),
    ) -> services::Result<T> {
        let may_repeat = self.methods.is_empty() || self.methods.iter().any(|it| it == method);
        // A failure without a status is a connection error.
        let is_temporary = |status: Option<u16>| {
            status.is_none_or(|status| self.statuses.contains(&i64::from(status)))
        };
        let mut pause = self.backoff_seconds;
        for _ in 0..self.total {
            match send() {
                Err(failure) if may_repeat && is_temporary(failure.status) => on_retry(&failure),
                result => return result,
            }
            // A negative factor means no pause.
            std::thread::sleep(
                Duration::try_from_secs_f64(pause.min(MAX_PAUSE_SECONDS)).unwrap_or_default(),
            );
            pause *= 2.0;
        }
        send()
    }
}
