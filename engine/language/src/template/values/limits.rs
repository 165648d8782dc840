//! Resource limits for templates. Without them, a wrong number in a playbook could exhaust memory
//! without any indication of the task.

use super::errors::refuse;
use minijinja::{Error, ErrorKind, Template, Value as JinjaValue};
use std::io;

/// Maximum bytes in a string that a template builds or prints. This is as much as a message to a
/// host can carry.
pub(crate) const TEXT: usize = 128 << 20;

/// Maximum items in a list that a template builds.
pub(crate) const ITEMS: usize = 10_000_000;

/// Maximum lists and dictionaries in a value that a template builds. The count grows exponentially
/// if each contains the previous one twice.
pub(crate) const CONTAINERS: usize = 2_000_000;

/// Maximum evaluation steps of a template; each loop iteration takes several. This is roughly ten
/// seconds of work per host.
pub(crate) const STEPS: u64 = 200_000_000;

/// Checks a string length against the limit.
///
/// # Errors
/// The string is too long.
pub(crate) fn text(bytes: usize) -> Result<(), Error> {
    match bytes > TEXT {
        true => Err(refuse(format!(
            "the text would be longer than {} MiB, the limit for a template",
            TEXT >> 20
        ))),
        false => Ok(()),
    }
}

/// Checks a list length against the limit.
///
/// # Errors
/// The list is too long.
pub(crate) fn items(count: usize) -> Result<(), Error> {
    match count > ITEMS {
        true => Err(refuse(format!(
            "the list would have more than {ITEMS} items, the limit for a template"
        ))),
        false => Ok(()),
    }
}

/// Checks the number of lists and dictionaries in a value against the limit.
///
/// # Errors
/// There are too many.
pub(crate) fn containers(count: usize) -> Result<(), Error> {
    match count > CONTAINERS {
        true => Err(refuse(format!(
            "the value would have more than {CONTAINERS} lists and dictionaries in it, the limit for a template"
        ))),
        false => Ok(()),
    }
}

/// Repeats a string.
///
/// # Errors
/// The result is too long.
pub(crate) fn repeated(once: &str, times: usize) -> Result<String, Error> {
    text(once.len().saturating_mul(times))?;
    Ok(once.repeat(times))
}

/// Replaces occurrences of `old` with `new`, at most `most` times.
///
/// # Errors
/// The result is too long.
pub(crate) fn replaced(
    whole: &str,
    old: &str,
    new: &str,
    most: Option<usize>,
) -> Result<String, Error> {
    if new.len() > old.len() {
        let found = whole.matches(old).take(most.unwrap_or(usize::MAX)).count();
        text(whole.len().saturating_add(found.saturating_mul(new.len() - old.len())))?;
    }
    Ok(match most {
        Some(most) => whole.replacen(old, new, most),
        None => whole.replace(old, new),
    })
}

/// Joins strings with a separator.
///
/// # Errors
/// The result is too long.
pub(crate) fn joined(parts: &[String], separator: &str) -> Result<String, Error> {
    let between = separator.len().saturating_mul(parts.len().saturating_sub(1));
    text(parts.iter().map(String::len).fold(between, usize::saturating_add))?;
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
        if self.printed.len() + bytes.len() > TEXT {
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
pub(crate) fn rendered(template: &Template<'_, '_>, names: JinjaValue) -> Result<String, Error> {
    let mut output = BoundedOutput::default();
    let result = template.render_captured_to(names, &mut output).map(|_| ());
    match result {
        Err(_) if output.is_full => {
            Err(text(usize::MAX).err().unwrap_or_else(|| ErrorKind::WriteFailure.into()))
        }
        Err(error) if error.kind() == ErrorKind::OutOfFuel => Err(refuse(format!(
            "the template takes more than {STEPS} steps: does one of its loops never end?"
        ))),
        Err(error) => Err(error),
        Ok(()) => String::from_utf8(output.printed).map_err(|_| ErrorKind::WriteFailure.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_are_measured_before_they_are_made() {
        assert_eq!(replaced("aXbX", "X", "12", None).unwrap(), "a12b12");
        assert_eq!(replaced("aXbX", "X", "12", Some(1)).unwrap(), "a12bX");
        assert_eq!(joined(&["a".into(), "b".into()], ", ").unwrap(), "a, b");
        let long = "x".repeat(1 << 20);
        assert!(replaced(&long, "x", &"y".repeat(1000), None).is_err());
        assert!(replaced(&long, "x", &"y".repeat(1000), Some(2)).is_ok());
        assert!(
            repeated(&long, 129).is_err()
                && repeated(&long, 2).is_ok()
                && repeated("ab", usize::MAX).is_err()
        );
        assert!(joined(&vec![String::new(); 1000], &long).is_err());
    }
}
