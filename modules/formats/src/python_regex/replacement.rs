//! Replacement templates of Python's `re.sub`: `\1`, `\g<name>`, octal escapes and control
//! characters.

use super::{Captures, control_character, parse_octal_prefix};

#[derive(Debug)]
enum Part {
    Literal(char),
    Group(usize),
}

/// A parsed replacement template.
#[derive(Debug)]
pub(super) struct Replacement(Vec<Part>);

impl Replacement {
    /// Parses a template for a pattern with `group_count` groups, counting group 0. `group_named`
    /// returns the number of a named group.
    pub(super) fn parse(
        template: &str,
        group_count: usize,
        group_named: &dyn Fn(&str) -> Option<usize>,
    ) -> Result<Replacement, String> {
        let group = |name: &str| match name.parse().ok().filter(|_| !name.starts_with('+')) {
            Some(number) if number < group_count => Ok(Part::Group(number)),
            Some(number) => Err(format!("invalid group reference {number}")),
            None => group_named(name)
                .map(Part::Group)
                .ok_or_else(|| format!("unknown group name {name:?}")),
        };
        let (mut parts, mut rest) = (Vec::new(), template);
        while let Some((before, escape)) = rest.split_once('\\') {
            parts.extend(before.chars().map(Part::Literal));
            let (code, octal_digits) = parse_octal_prefix(escape);
            let (part, length) = match escape.chars().next().ok_or("bad escape (end of pattern)")? {
                'g' => {
                    let (name, _) = escape
                        .strip_prefix("g<")
                        .and_then(|name| name.split_once('>'))
                        .ok_or(r"missing <name> after \g")?;
                    (group(name)?, name.len() + "g<>".len())
                }
                c if c == '0' || octal_digits == 3 => {
                    let byte = u8::try_from(code)
                        .map_err(|_| "octal escape value outside of range 0-0o377")?;
                    (Part::Literal(byte.into()), octal_digits)
                }
                '1'..='9' => {
                    let length = escape.bytes().take(2).take_while(u8::is_ascii_digit).count();
                    (group(&escape[..length])?, length)
                }
                '\\' => (Part::Literal('\\'), 1),
                c if let Some(control) = control_character(c) => (Part::Literal(control), 1),
                c if c.is_ascii_alphabetic() => {
                    return Err(format!(r"bad escape \{c} in the replacement"));
                }
                _ => (Part::Literal('\\'), 0),
            };
            parts.push(part);
            rest = &escape[length..];
        }
        parts.extend(rest.chars().map(Part::Literal));
        Ok(Replacement(parts))
    }

    /// Appends the replacement for one match, until `out` is longer than `max_bytes`. A group that
    /// took no part in the match is empty.
    pub(super) fn append(&self, captures: &Captures<'_>, out: &mut String, max_bytes: usize) {
        for part in &self.0 {
            match part {
                _ if out.len() > max_bytes => return,
                Part::Literal(c) => out.push(*c),
                Part::Group(number) => {
                    out.push_str(captures.get(*number).map_or("", |group| group.as_str()))
                }
            }
        }
    }

    /// Returns the replacement for one match.
    pub(super) fn expand(&self, captures: &Captures<'_>) -> String {
        let mut out = String::new();
        self.append(captures, &mut out, usize::MAX);
        out
    }
}
