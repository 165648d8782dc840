//! Extracts string literals from Python source without running it. Modules and plugins keep their
//! YAML documentation in such literals.

/// Returns the string literal that Python source assigns to `name`, at any indentation.
pub(in crate::cli::ansible) fn string_constant(source: &str, name: &str) -> Option<String> {
    source.match_indices(name).find_map(|(at, _)| {
        let before = source[..at].rsplit('\n').next().unwrap_or_default();
        let after = source[at + name.len()..].trim_start_matches([' ', '\t']).strip_prefix('=')?;
        before
            .trim()
            .is_empty()
            .then(|| parse_literal(after.trim_start_matches([' ', '\t', '('])))?
    })
}

/// Parses the Python string literal at the start of `text` (see "String and Bytes literals" in the
/// Python reference).
fn parse_literal(text: &str) -> Option<String> {
    let (prefix, quoted) = text.split_at(text.find(['"', '\''])?);
    if prefix.len() > 2 || !prefix.chars().all(|character| character.is_ascii_alphabetic()) {
        return None;
    }
    let is_raw = prefix.contains(['r', 'R']);
    let quote = ["\"\"\"", "'''", "\"", "'"].into_iter().find(|quote| quoted.starts_with(quote))?;
    let quote_char = quote.chars().next()?;
    let (mut out, mut rest) = (String::new(), &quoted[quote.len()..]);
    loop {
        let (plain, special) = rest.split_at(rest.find(['\\', quote_char])?);
        out.push_str(plain);
        if special.starts_with(quote) {
            return Some(out);
        }
        let mut chars = special.chars();
        match chars.next()? {
            '\\' if is_raw => {
                out.push('\\');
                out.extend(chars.next());
                rest = chars.as_str();
            }
            '\\' => rest = decode_escape(chars.as_str(), &mut out),
            other => {
                out.push(other);
                rest = chars.as_str();
            }
        }
    }
}

/// Decodes the Python escape sequence at the start of `text`, which follows a backslash, into
/// `out`. Returns the rest of the text.
fn decode_escape<'a>(text: &'a str, out: &mut String) -> &'a str {
    let mut chars = text.chars();
    let digits = match chars.next() {
        Some('\n') | None => return chars.as_str(),
        Some('x') => 2,
        Some('u') => 4,
        Some('U') => 8,
        Some(character) => {
            match character {
                'n' => out.push('\n'),
                't' => out.push('\t'),
                'r' => out.push('\r'),
                '\\' | '\'' | '"' => out.push(character),
                other => out.extend(['\\', other]),
            }
            return chars.as_str();
        }
    };
    let number =
        chars.as_str().get(..digits).and_then(|number| u32::from_str_radix(number, 16).ok());
    match number.and_then(char::from_u32) {
        Some(character) => {
            out.push(character);
            &chars.as_str()[digits..]
        }
        None => {
            out.push('\\');
            text
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_are_parsed_as_in_python() {
        let source = "# DOCUMENTATION = 'no'\nprint(DOCUMENTATION == 'x')\nDOCUMENTATION = r'''\na: '\\d'\n'''\nEXAMPLES = \"\"\"- \\\n x: \\\"\\u00e4\\\"\\n\\d\"\"\"\n\nclass X:\n    FILES = ('short')\n";
        assert_eq!(string_constant(source, "DOCUMENTATION").as_deref(), Some("\na: '\\d'\n"));
        assert_eq!(string_constant(source, "EXAMPLES").as_deref(), Some("-  x: \"ä\"\n\\d"));
        assert_eq!(string_constant(source, "FILES").as_deref(), Some("short"));
        assert_eq!(string_constant(source, "RETURN"), None);
        assert_eq!(string_constant("RETURN = '''never ends", "RETURN"), None);
        assert_eq!(string_constant("RETURN = returned('x')", "RETURN"), None);
        assert_eq!(
            string_constant("RETURN = '\\xzz\\U0001F600'", "RETURN").as_deref(),
            Some("\\xzz\u{1F600}")
        );
    }
}
