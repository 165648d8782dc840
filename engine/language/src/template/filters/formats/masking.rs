//! The filters `register_secret` and `mask_secrets` of ansible-core 2.22.

use crate::template::scope::speculation::is_speculative;
use crate::template::values::call_arguments::{Call, DataFilter};
use crate::template::values::errors::template_error;
use crate::template::values::frame::{self, Frame};
use crate::template::values::lazy_value::LazyValue;
use crate::template::values::{limits, taint};
use minijinja::Error;
use protocol::value::Value;
use std::sync::Arc;

pub(crate) const FILTERS: &[(&str, DataFilter)] =
    &[("register_secret", register_secret), ("mask_secrets", mask_secrets)];

fn running_frame() -> Result<Arc<Frame>, Error> {
    Frame::current()
        .ok_or_else(|| template_error("secrets are only available while a template is rendered"))
}

/// Returns the value unchanged, and redacts it in all later output.
fn register_secret(value: &Value, call: &Call) -> Result<Value, Error> {
    let problem = match value.as_str().filter(|_| value.python_type() == "str").map(str::trim) {
        None => "Secret must be a string",
        Some("") => "Secret must not be empty after trimming whitespace",
        Some(secret) => {
            running_frame()?.engine().vault().register_secret(secret);
            taint::record_secret(&LazyValue::Data(value.clone()));
            return Ok(value.clone());
        }
    };
    match call.text(usize::MAX, "validation_action")?.as_deref() {
        Some("ignore") => Ok(value.clone()),
        Some("warn") => {
            if !is_speculative() {
                running_frame()?.engine().warn(problem.to_owned());
            }
            Ok(value.clone())
        }
        _ => Err(template_error(problem)),
    }
}

fn mask_secrets(value: &Value, call: &Call) -> Result<Value, Error> {
    let frame = running_frame()?;
    // Earlier tasks may register more secrets.
    frame::require_task_started(Some(&frame))?;
    let placeholder = call.text(0, "mask_placeholder")?.unwrap_or_else(|| "$REDACTED$".into());
    match value {
        Value::Null => Ok(Value::Null),
        Value::Str(text) => {
            // At most every second character starts a placeholder.
            limits::check_text_length((text.len() / 2).saturating_mul(placeholder.len()))?;
            Ok(Value::from(frame.engine().vault().mask(text, &placeholder)))
        }
        other => Err(template_error(format!(
            "only a string can be masked, not a value of type {}",
            other.python_type()
        ))),
    }
}
