//! How much a template may make. Without these limits a wrong number in a playbook takes all memory, and no task is named.

use super::errors::refuse;
use minijinja::{Error, ErrorKind, Template, Value as JinjaValue};
use std::io;

/// Bytes of a text that a template makes or prints: as much as a message to a host can carry.
pub(crate) const TEXT: usize = 128 << 20;

/// Items of a list that a template makes.
pub(crate) const ITEMS: usize = 10_000_000;

/// Lists and dictionaries in a value that a template makes: few of them are many where each holds the one before it twice.
pub(crate) const CONTAINERS: usize = 2_000_000;

/// Steps of one template; each turn of a loop takes some. That is some ten seconds of work, for each host.
pub(crate) const STEPS: u64 = 200_000_000;

/// Refuses a text of more bytes than a template may make.
///
/// # Errors
/// When it is too long.
pub(crate) fn text(bytes: usize) -> Result<(), Error> {
    match bytes > TEXT {
        true => Err(refuse(format!("the text would be longer than {} MiB, the most that a template may make", TEXT >> 20))),
        false => Ok(()),
    }
}

/// Refuses a list of more items than a template may make.
///
/// # Errors
/// When it is too long.
pub(crate) fn items(count: usize) -> Result<(), Error> {
    match count > ITEMS {
        true => Err(refuse(format!("the list would have more than {ITEMS} items, the most that a template may make"))),
        false => Ok(()),
    }
}

/// Refuses a value of more lists and dictionaries than a template may make.
///
/// # Errors
/// When there are too many.
pub(crate) fn containers(count: usize) -> Result<(), Error> {
    match count > CONTAINERS {
        true => Err(refuse(format!(
            "the value would have more than {CONTAINERS} lists and dictionaries in it, the most that a template may make"
        ))),
        false => Ok(()),
    }
}

/// Returns a text so many times.
///
/// # Errors
/// When that is too long.
pub(crate) fn repeated(once: &str, times: usize) -> Result<String, Error> {
    text(once.len().saturating_mul(times))?;
    Ok(once.repeat(times))
}

/// Returns a text with every `old` replaced, at most so many.
///
/// # Errors
/// When the result is too long.
pub(crate) fn replaced(whole: &str, old: &str, new: &str, most: Option<usize>) -> Result<String, Error> {
    if new.len() > old.len() {
        let found = whole.matches(old).take(most.unwrap_or(usize::MAX)).count();
        text(whole.len().saturating_add(found.saturating_mul(new.len() - old.len())))?;
    }
    Ok(match most {
        Some(most) => whole.replacen(old, new, most),
        None => whole.replace(old, new),
    })
}

/// Returns texts with a separator between them.
///
/// # Errors
/// When the result is too long.
pub(crate) fn joined(parts: &[String], separator: &str) -> Result<String, Error> {
    let between = separator.len().saturating_mul(parts.len().saturating_sub(1));
    text(parts.iter().map(String::len).fold(between, usize::saturating_add))?;
    Ok(parts.join(separator))
}

/// Takes what a template prints, up to the limit.
#[derive(Default)]
struct Bounded {
    printed: Vec<u8>,
    is_full: bool,
}

impl io::Write for &mut Bounded {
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

/// Returns what a template prints.
///
/// # Errors
/// As of the template, and when it prints or works too much.
pub(crate) fn rendered(template: &Template<'_, '_>, names: JinjaValue) -> Result<String, Error> {
    let mut output = Bounded::default();
    let result = template.render_captured_to(names, &mut output).map(|_| ());
    match result {
        Err(_) if output.is_full => Err(text(usize::MAX).err().unwrap_or_else(|| ErrorKind::WriteFailure.into())),
        Err(error) if error.kind() == ErrorKind::OutOfFuel => {
            Err(refuse(format!("the template takes more than {STEPS} steps: does one of its loops never end?")))
        }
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
        assert!(repeated(&long, 129).is_err() && repeated(&long, 2).is_ok() && repeated("ab", usize::MAX).is_err());
        assert!(joined(&vec![String::new(); 1000], &long).is_err());
    }
}
