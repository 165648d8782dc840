//! The expressions of tar's `--transform`:
//! <https://www.gnu.org/software/tar/manual/html_section/transform.html>

use fancy_regex::{Regex, RegexBuilder};

/// The kinds of names that an expression can apply to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NameKind {
    Member,
    SymlinkTarget,
    HardLinkTarget,
}

/// Limits the growth of a name, which doubles with each expression like `s/.*/&&/`.
const MAX_NAME_BYTES: usize = 4096;

/// One `s/regexp/replacement/flags`.
#[derive(Debug)]
pub(super) struct Transform {
    pattern: Regex,
    replacement: Vec<ReplacementPart>,
    /// The number of the first match to replace, counted from 1.
    occurrence: usize,
    is_global: bool,
    /// Whether the expression applies to each kind of name, indexed by [`NameKind`].
    scope: [bool; 3],
}

#[derive(Debug)]
enum ReplacementPart {
    Literal(char),
    Group(usize),
}

impl Transform {
    /// Parses expressions that are separated by semicolons.
    pub(super) fn parse_all(text: &str) -> Result<Vec<Transform>, String> {
        let (mut transforms, mut scope, mut rest) = (Vec::new(), [true; 3], text);
        while !rest.is_empty() {
            if let Some(flags) = rest.strip_prefix("flags=") {
                let (flags, after) = flags.split_once(';').unwrap_or((flags, ""));
                scope = [false; 3];
                flags.chars().try_for_each(|flag| set_scope(&mut scope, flag))?;
                rest = after;
                continue;
            }
            let mut chars =
                rest.strip_prefix('s').ok_or("it must have the form s/old/new/")?.chars();
            let delimiter = chars.next().ok_or("it must have the form s/old/new/")?;
            let (pattern, after) = split_unescaped(chars.as_str(), delimiter)?;
            let (replacement, after) = split_unescaped(after, delimiter)?;
            let (flags, after) = after.split_once(';').unwrap_or((after, ""));
            transforms.push(Transform::new(pattern, replacement, flags, scope)?);
            rest = after;
        }
        Ok(transforms)
    }

    fn new(
        pattern: &str,
        replacement: &str,
        flags: &str,
        mut scope: [bool; 3],
    ) -> Result<Transform, String> {
        flags
            .chars()
            .filter(|flag| !flag.is_ascii_digit() && !"gix".contains(*flag))
            .try_for_each(|flag| set_scope(&mut scope, flag))?;
        let occurrence = flags.trim_matches(|c: char| !c.is_ascii_digit()).parse().unwrap_or(1);
        let pattern = RegexBuilder::new(&translate_posix_regex(pattern, flags.contains('x')))
            .case_insensitive(flags.contains('i'))
            .build();
        let pattern = pattern.map_err(|error| error.to_string())?;
        let replacement = parse_replacement(replacement)?;
        if replacement
            .iter()
            .any(|piece| matches!(piece, ReplacementPart::Group(number) if *number >= pattern.captures_len()))
        {
            return Err("the replacement refers to a group that the pattern does not have".into());
        }
        Ok(Transform { pattern, replacement, occurrence, is_global: flags.contains('g'), scope })
    }

    pub(super) fn apply(&self, name: &str, kind: NameKind) -> Result<String, String> {
        if !self.scope[kind as usize] {
            return Ok(name.to_owned());
        }
        let (mut result, mut copied_up_to) = (String::new(), 0);
        let count = if self.is_global { usize::MAX } else { 1 };
        for captures in
            self.pattern.captures_iter(name).skip(self.occurrence.saturating_sub(1)).take(count)
        {
            let captures = captures.map_err(|error| error.to_string())?;
            let Some(full_match) = captures.get(0) else { continue };
            result.push_str(&name[copied_up_to..full_match.start()]);
            for piece in &self.replacement {
                match piece {
                    ReplacementPart::Literal(c) => result.push(*c),
                    ReplacementPart::Group(number) => {
                        result.push_str(captures.get(*number).map_or("", |group| group.as_str()))
                    }
                }
            }
            copied_up_to = full_match.end();
            if result.len() > MAX_NAME_BYTES {
                return Err("the new name is too long".into());
            }
        }
        Ok(result + &name[copied_up_to..])
    }
}

/// Applies one of the flags `r`, `s` and `h`, or their negations in upper case.
fn set_scope(scope: &mut [bool; 3], flag: char) -> Result<(), String> {
    let index = "rsh"
        .find(flag.to_ascii_lowercase())
        .ok_or_else(|| format!("the flag {flag} is unknown"))?;
    scope[index] = flag.is_ascii_lowercase();
    Ok(())
}

/// Splits at the first `delimiter` that is not escaped with a backslash.
fn split_unescaped(text: &str, delimiter: char) -> Result<(&str, &str), String> {
    let mut chars = text.char_indices();
    while let Some((at, c)) = chars.next() {
        if c == delimiter {
            return Ok((&text[..at], &text[at + c.len_utf8()..]));
        }
        if c == '\\' {
            chars.next();
        }
    }
    Err(format!("a {delimiter} is missing"))
}

/// Parses a sed replacement, in which `&` is the whole match and `\1` to `\9` are groups.
fn parse_replacement(text: &str) -> Result<Vec<ReplacementPart>, String> {
    let (mut pieces, mut chars) = (Vec::new(), text.chars());
    while let Some(c) = chars.next() {
        pieces.push(match c {
            '&' => ReplacementPart::Group(0),
            '\\' => match chars.next().unwrap_or('\\') {
                digit @ '0'..='9' => ReplacementPart::Group(usize::from(digit as u8 - b'0')),
                letter if letter.is_ascii_alphabetic() => {
                    return Err(format!("\\{letter} is not supported"));
                }
                other => ReplacementPart::Literal(other),
            },
            other => ReplacementPart::Literal(other),
        });
    }
    Ok(pieces)
}

/// Translates a POSIX basic or extended regular expression, with GNU's extensions, to the syntax of
/// fancy-regex.
fn translate_posix_regex(pattern: &str, is_extended: bool) -> String {
    let (mut result, mut chars) = (String::new(), pattern.chars());
    let mut is_at_start = true;
    while let Some(c) = chars.next() {
        let escaped = if c == '\\' { chars.next() } else { None };
        let (c, is_escaped) = (escaped.unwrap_or(c), escaped.is_some());
        let rest = chars.as_str();
        let is_special = match c {
            '(' | ')' | '{' | '}' | '|' | '+' | '?' => is_escaped != is_extended,
            _ if is_escaped => false,
            '*' => !is_at_start,
            '^' => is_extended || is_at_start,
            '$' => {
                is_extended || rest.is_empty() || rest.starts_with("\\)") || rest.starts_with("\\|")
            }
            _ => matches!(c, '.' | '['),
        };
        if is_special {
            result.push(c);
        } else if is_escaped && "wWsSbB<>123456789".contains(c) {
            result.extend(['\\', c]);
        } else {
            result.push_str(&fancy_regex::escape(c.encode_utf8(&mut [0; 4])));
        }
        if is_special && c == '[' {
            chars = translate_bracket(rest, &mut result).chars();
        }
        is_at_start = is_special && matches!(c, '(' | '|' | '^');
    }
    result
}

/// Translates a bracket expression from just after its `[`, and returns the text that follows it.
/// POSIX has no escapes in brackets.
fn translate_bracket<'a>(text: &'a str, result: &mut String) -> &'a str {
    let members = text.strip_prefix('^').inspect(|_| result.push('^')).unwrap_or(text);
    let mut at = 0;
    while let Some(c) = members[at..].chars().next() {
        if c == ']' && at > 0 {
            result.push(']');
            return &members[at + 1..];
        }
        let class_length = members[at..]
            .starts_with("[:")
            .then(|| members[at..].find(":]"))
            .flatten()
            .map(|end| end + 2);
        if class_length.is_none() && "\\[]&~".contains(c) {
            result.push('\\');
        }
        let length = class_length.unwrap_or(c.len_utf8());
        result.push_str(&members[at..at + length]);
        at += length;
    }
    ""
}
