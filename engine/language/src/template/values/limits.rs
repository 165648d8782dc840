//! Resource limits for templates. Without them, a wrong number in a playbook could exhaust memory
//! without any indication of the task.

use super::errors::template_error;
use minijinja::{Error, ErrorKind, Template, Value as JinjaValue};
use std::io;

/// Maximum bytes in a string that a template builds or prints. This is as much as a message to a
/// host can carry.
pub(crate) const MAX_TEXT_BYTES: usize = 128 << 20;

/// Maximum items in a list that a template builds.
pub(crate) const MAX_ITEMS: usize = 10_000_000;

/// Maximum lists and dictionaries in a value that a template builds. The count grows exponentially
/// if each contains the previous one twice.
pub(crate) const MAX_CONTAINERS: usize = 2_000_000;

/// Maximum evaluation steps of a template; each loop iteration takes several. This is roughly ten
/// seconds of work per host.
pub(crate) const MAX_STEPS: u64 = 200_000_000;

/// Checks a string length against the limit.
///
/// # Errors
/// The string is too long.
pub(crate) fn check_text_length(bytes: usize) -> Result<(), Error> {
    match bytes > MAX_TEXT_BYTES {
        true => Err(template_error(format!(
            "the text would be longer than {} MiB, the limit for a template",
            MAX_TEXT_BYTES >> 20
        ))),
        false => Ok(()),
    }
}

/// Checks a list length against the limit.
///
/// # Errors
/// The list is too long.
pub(crate) fn check_item_count(count: usize) -> Result<(), Error> {
    match count > MAX_ITEMS {
        true => Err(template_error(format!(
            "the list would have more than {MAX_ITEMS} items, the limit for a template"
        ))),
        false => Ok(()),
    }
}

/// Checks the number of lists and dictionaries in a value against the limit.
///
/// # Errors
/// There are too many.
pub(crate) fn check_container_count(count: usize) -> Result<(), Error> {
    match count > MAX_CONTAINERS {
        true => Err(template_error(format!(
            "the value would have more than {MAX_CONTAINERS} lists and dictionaries in it, the limit for a template"
        ))),
        false => Ok(()),
    }
}

/// Repeats a string.
///
/// # Errors
/// The result is too long.
pub(crate) fn checked_repeat(text: &str, times: usize) -> Result<String, Error> {
    check_text_length(text.len().saturating_mul(times))?;
    Ok(text.repeat(times))
}

/// Replaces occurrences of `old` with `new`, at most `max_count` times.
///
/// # Errors
/// The result is too long.
pub(crate) fn checked_replace(
    text: &str,
    old: &str,
    new: &str,
    max_count: Option<usize>,
) -> Result<String, Error> {
    if new.len() > old.len() {
        let found = text.matches(old).take(max_count.unwrap_or(usize::MAX)).count();
        check_text_length(text.len().saturating_add(found.saturating_mul(new.len() - old.len())))?;
    }
    Ok(match max_count {
        Some(max_count) => text.replacen(old, new, max_count),
        None => text.replace(old, new),
    })
}

/// Joins strings with a separator.
///
/// # Errors
/// The result is too long.
pub(crate) fn checked_join(parts: &[String], separator: &str) -> Result<String, Error> {
    let separator_bytes = separator.len().saturating_mul(parts.len().saturating_sub(1));
    check_text_length(parts.iter().map(String::len).fold(separator_bytes, usize::saturating_add))?;
    Ok(parts.join(separator))
}

/// An output buffer that enforces the size limit.
#[derive(Default)]
struct BoundedOutput {
    printed: Vec<u8>,
    is_full: bool,
}

impl io::Write for &mut BoundedOutput {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.printed.len() + bytes.len() > MAX_TEXT_BYTES {
            self.is_full = true;
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.printed.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Renders a template to a string.
///
/// # Errors
/// The template fails, or exceeds the output or step limit.
pub(crate) fn render_bounded(
    template: &Template<'_, '_>,
    variables: JinjaValue,
) -> Result<String, Error> {
    let mut output = BoundedOutput::default();
    let result = template.render_captured_to(variables, &mut output).map(|_| ());
    match result {
        Err(_) if output.is_full => Err(check_text_length(usize::MAX)
            .err()
            .unwrap_or_else(|| ErrorKind::WriteFailure.into())),
        Err(error) if error.kind() == ErrorKind::OutOfFuel => Err(template_error(format!(
            "the template takes more than {MAX_STEPS} steps: check it for an infinite loop"
        ))),
        Err(error) => Err(error),
        Ok(()) => String::from_utf8(output.printed).map_err(|_| ErrorKind::WriteFailure.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn result_size_is_checked_before_allocation() {
        assert_eq!(checked_replace("aXbX", "X", "12", None).unwrap(), "a12b12");
        assert_eq!(checked_replace("aXbX", "X", "12", Some(1)).unwrap(), "a12bX");
        assert_eq!(checked_join(&["a".into(), "b".into()], ", ").unwrap(), "a, b");
        let long = "x".repeat(1 << 20);
        assert!(checked_replace(&long, "x", &"y".repeat(1000), None).is_err());
        assert!(checked_replace(&long, "x", &"y".repeat(1000), Some(2)).is_ok());
        assert!(
            checked_repeat(&long, 129).is_err()
                && checked_repeat(&long, 2).is_ok()
                && checked_repeat("ab", usize::MAX).is_err()
        );
        assert!(checked_join(&vec![String::new(); 1000], &long).is_err());
    }
}
