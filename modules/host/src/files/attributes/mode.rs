//! Parses and applies octal and symbolic file modes as Ansible does.

use crate::Host;
use crate::files::Mode;
use protocol::arguments::{ArgumentType, FromValue};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::path::Path;

impl FromValue for Mode {
    const KIND: ArgumentType = ArgumentType::of("mode");

    fn from_value(value: &Value) -> Result<Self, String> {
        let value = value.reveal();
        let bits = |n: i64| u32::try_from(n).ok().filter(|bits| *bits <= 0o7777).map(Mode::Bits);
        let mode = match value {
            Value::Int(n) => {
                u32::try_from(*n).ok().and_then(Mode::from_decimal).or_else(|| bits(*n))
            }
            Value::Str(text) => {
                let text = text.trim();
                let octal = text.strip_prefix("0o").unwrap_or(text);
                if octal.starts_with(|c: char| c.is_ascii_digit()) {
                    i64::from_str_radix(octal, 8).ok().and_then(bits)
                } else {
                    parse_clauses(text).map(|_| Mode::Symbolic(text.to_string()))
                }
            }
            _ => None,
        };
        mode.ok_or_else(|| match value {
            Value::Str(text) => {
                format!("must be a mode such as \"0644\" or \"u=rw,g=r,o=r\", not {text:?}")
            }
            Value::Int(n) => {
                format!("must be a mode such as \"0644\", not the number {n}: write it in quotes")
            }
            v => format!(
                "must be a mode such as \"0644\" or \"u=rw,g=r,o=r\", not a {}",
                v.type_name()
            ),
        })
    }
    fn blank() -> Self {
        Mode::Bits(0)
    }
}

/// Returns true if the owner can read, and neither the group nor others have more permissions than
/// the class before them.
fn is_usual(bits: u32) -> bool {
    let (owner, group, others) = (bits >> 6 & 7, bits >> 3 & 7, bits & 7);
    owner & 4 != 0 && group & !owner == 0 && others & !group == 0
}

impl Mode {
    /// Recognises a mode that lacks its leading zero. Only the number is known here, not how it was
    /// written, so its digits must be a usual mode while the number itself is not.
    pub fn from_decimal(number: u32) -> Option<Mode> {
        let meant =
            u32::from_str_radix(&number.to_string(), 8).ok().filter(|bits| *bits <= 0o7777)?;
        // These are also 0620 and 0764, which are rare.
        let is_likely_mistake = !is_usual(number) || matches!(number, 400 | 500);
        (is_usual(meant) && is_likely_mistake).then_some(Mode::Decimal { meant, number })
    }

    /// Fails if both readings of a decimal mode are usual, and the path, whose mode is `current`,
    /// has neither. Warns if the path keeps the bits that nobody meant.
    pub(in crate::files) fn check_decimal(
        &self,
        path: &Path,
        current: Option<u32>,
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        let Mode::Decimal { meant, number } = *self else { return Ok(()) };
        let hint = format!("write the mode in quotes: \"{meant:04o}\"");
        if current == Some(number) {
            let path = path.display();
            host.warn(format!(
                "{path} keeps the mode {number:04o}, which is the decimal number {number}; {hint}"
            ));
        } else if is_usual(number) && current != Some(meant) {
            let failure =
                Failure::new(format!("the mode {number} may mean {meant:04o} or {number:04o}"));
            return Err(failure.hint(format!("{hint} or \"{number:04o}\"")).into());
        }
        Ok(())
    }

    /// Returns the permission bits that result from applying this mode to `current`, as `chmod`
    /// would.
    pub fn apply(&self, current: u32, is_directory: bool, umask: u32) -> u32 {
        match self {
            Mode::Bits(bits) => *bits,
            Mode::Decimal { number, .. } if current & 0o7777 == *number => *number,
            Mode::Decimal { meant, .. } => *meant,
            Mode::Symbolic(text) => {
                let apply = |mode, clause: &Clause<'_>| clause.apply(mode, is_directory, umask);
                parse_clauses(text).unwrap_or_default().iter().fold(current & 0o7777, apply)
            }
        }
    }
}

/// One clause of a symbolic mode, such as `u+x`, `go-w` or `=r`.
struct Clause<'a> {
    classes: &'a str,
    operator: char,
    permissions: &'a str,
}

/// Parses a symbolic mode such as `u=rw,go-w` into its clauses. Returns `None` if it is invalid.
fn parse_clauses(text: &str) -> Option<Vec<Clause<'_>>> {
    let mut all = Vec::new();
    for part in text.split(',') {
        let start = part.find(['+', '-', '='])?;
        let (classes, mut rest) = part.split_at(start);
        if !classes.chars().all(|c| "ugoa".contains(c)) {
            return None;
        }
        while let Some(operator) = rest.chars().next() {
            let end = rest[1..].find(['+', '-', '=']).map_or(rest.len(), |at| at + 1);
            let permissions = &rest[1..end];
            let copies_class = matches!(permissions, "u" | "g" | "o");
            if !copies_class && !permissions.chars().all(|c| "rwxXst".contains(c)) {
                return None;
            }
            all.push(Clause { classes, operator, permissions });
            rest = &rest[end..];
        }
    }
    Some(all)
}

impl Clause<'_> {
    fn apply(&self, mode: u32, is_directory: bool, umask: u32) -> u32 {
        // As with `chmod`, omitting the class means all classes, subject to the umask.
        let (classes, mask) =
            if self.classes.is_empty() { ("a", 0o7777 & !umask) } else { (self.classes, 0o7777) };
        let classes = if classes.contains('a') { "ugo" } else { classes };
        classes.chars().fold(mode, |new_mode, class| {
            let (shift, special) = match class {
                'u' => (6, 0o4000),
                'g' => (3, 0o2000),
                _ => (0, 0o1000),
            };
            let bits = self.bits(mode, shift, special, is_directory) & mask;
            match self.operator {
                '+' => new_mode | bits,
                '-' => new_mode & !bits,
                _ => (new_mode & !(0o7 << shift | special)) | bits,
            }
        })
    }

    /// Returns the bits that the clause names for the class (user, group or others) at `shift`,
    /// whose setuid, setgid or sticky bit is `special`.
    fn bits(&self, mode: u32, shift: u32, special: u32, is_directory: bool) -> u32 {
        let executable = is_directory || mode & 0o111 != 0;
        self.permissions.chars().fold(0, |bits, c| {
            bits | match c {
                'r' => 0o4 << shift,
                'w' => 0o2 << shift,
                'x' => 0o1 << shift,
                'X' if executable => 0o1 << shift,
                's' if shift > 0 => special,
                't' if shift == 0 => special,
                'u' => (mode >> 6 & 0o7) << shift,
                'g' => (mode >> 3 & 0o7) << shift,
                'o' => (mode & 0o7) << shift,
                _ => 0,
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_numbers_and_text() {
        for (value, expected) in [
            (Value::Int(0o644), Some(Mode::Bits(0o644))),
            (Value::str("0644"), Some(Mode::Bits(0o644))),
            (Value::str("644"), Some(Mode::Bits(0o644))),
            (Value::str("0o1777"), Some(Mode::Bits(0o1777))),
            (Value::str("u=rwX,g=rx,o="), Some(Mode::Symbolic("u=rwX,g=rx,o=".into()))),
            (Value::str("+x"), Some(Mode::Symbolic("+x".into()))),
            (Value::str("u+r-w"), Some(Mode::Symbolic("u+r-w".into()))),
            (Value::str("0999"), None),
            (Value::str("77777"), None),
            (Value::str("rw"), None),
            (Value::str("u=rw;g=r"), None),
            (Value::str("u=gr"), None),
            (Value::str(""), None),
            (Value::Int(-1), None),
            (Value::Int(100_000), None),
            (Value::Bool(true), None),
        ] {
            assert_eq!(Mode::from_value(&value).ok(), expected, "{value}");
        }
    }

    #[test]
    fn applies_symbolic_changes() {
        for (text, before, directory, after) in [
            ("u=rwX,g=rX,o=", 0o644, false, 0o640),
            ("u=rwX,g=rX,o=", 0o644, true, 0o750),
            ("u=rwX,g=rX,o=", 0o755, false, 0o750),
            ("a+x", 0o644, false, 0o755),
            ("+x", 0o600, false, 0o711),
            ("+w", 0o444, false, 0o644),
            ("a+w", 0o444, false, 0o666),
            ("go-rwx", 0o777, false, 0o700),
            ("g=u", 0o750, false, 0o770),
            ("o=g-w", 0o771, false, 0o775),
            ("u+s,g+s", 0o755, false, 0o6755),
            ("+t", 0o755, true, 0o1755),
            ("u=rw", 0o4755, false, 0o655),
            ("u=,g=,o=r", 0o777, false, 0o004),
            ("ug=rw,o=r", 0o000, false, 0o664),
        ] {
            let mode = Mode::from_value(&Value::str(text)).expect("valid");
            let got = mode.apply(before, directory, 0o022);
            assert_eq!(got, after, "{text} on {before:o}: {got:o}, not {after:o}");
        }
    }

    #[test]
    fn only_a_missing_zero_is_read_as_octal() {
        let applied = |number: u32, current| {
            Mode::from_value(&Value::Int(number.into())).unwrap().apply(current, false, 0o022)
        };
        assert_eq!(
            [660, 644, 777, 1777, 4755].map(|it| applied(it, 0o600)),
            [0o660, 0o644, 0o777, 0o1777, 0o4755]
        );
        assert_eq!(applied(660, 660), 660);
        // Of the usual modes, and of some that are less so, only two look like a mistake.
        let modes =
            (0..=0o777).filter(|bits| is_usual(*bits)).chain([0, 0o111, 0o200, 0o705, 0o730]);
        let special = [
            0o1777, 0o1770, 0o1733, 0o1730, 0o2775, 0o2755, 0o2750, 0o3775, 0o4755, 0o4711, 0o6755,
        ];
        let misread: Vec<u32> =
            modes.chain(special).filter(|bits| applied(*bits, 0o1) != *bits).collect();
        assert_eq!(misread, [0o620, 0o764]);
    }
}
