//! Regular expressions with the semantics of Python's `re`, built on fancy-regex. Modules and
//! templates share this implementation.

mod replacement;
mod translate;

use fancy_regex::{CompileError, Regex, RegexBuilder, RegexInput};
use replacement::Replacement;
use std::sync::OnceLock;

const MAX_BACKTRACKING_STEPS: usize = 10_000_000;
/// Unicode classes are large, and a repetition such as `\w{1,255}` copies its class each time.
const MAX_COMPILED_BYTES: usize = 64 << 20;

/// A match with its groups.
pub type Captures<'t> = fancy_regex::Captures<'t, str>;

/// A compiled pattern with Python's semantics.
#[derive(Debug)]
pub struct Pattern {
    regex: Regex,
    /// Whether a match must begin where the search begins. Wrapping the pattern in `\A(?:…)`
    /// instead would make a final `$` backtrack.
    is_anchored: bool,
    /// The same pattern without its empty matches, or `None` if it has no others. Compiled after
    /// the first empty match.
    non_empty: OnceLock<Result<Option<Box<Regex>>, String>>,
}

/// The `re` flags that modules can set.
#[derive(Debug, Clone, Copy, Default)]
pub struct Flags {
    /// If true, `^` and `$` match at the start and end of every line.
    pub multiline: bool,
    /// If true, `.` also matches a newline.
    pub dotall: bool,
    /// If true, matching is case-insensitive.
    pub ignorecase: bool,
}

impl Pattern {
    /// Compiles a pattern.
    ///
    /// # Errors
    /// Returns a message that explains why the pattern is invalid.
    pub fn new(source: &str, flags: Flags) -> Result<Pattern, String> {
        Pattern::compile(source, flags, "", "")
    }

    /// Compiles a pattern that matches only at the start of a text, like `re.match`.
    ///
    /// # Errors
    /// As for [`Pattern::new`].
    pub fn anchored_at_start(source: &str, flags: Flags) -> Result<Pattern, String> {
        Ok(Pattern { is_anchored: true, ..Pattern::new(source, flags)? })
    }

    /// Compiles a pattern that matches only a whole text, like `re.fullmatch`.
    ///
    /// # Errors
    /// As for [`Pattern::new`].
    pub fn full_match(source: &str, flags: Flags) -> Result<Pattern, String> {
        Pattern::compile(source, flags, r"\A(?:", r")\z")
    }

    fn compile(source: &str, flags: Flags, prefix: &str, suffix: &str) -> Result<Pattern, String> {
        let build = |translated: String| {
            builder(&[prefix, &translated, suffix].concat()).build().map_err(|e| e.to_string())
        };
        let regex = translate::translate(source, flags).and_then(build);
        let regex =
            regex.map_err(|reason| format!("{source:?} is not a regular expression: {reason}"))?;
        Ok(Pattern { regex, is_anchored: false, non_empty: OnceLock::new() })
    }

    /// Returns true if the pattern matches anywhere in `text`. A search that exceeds the
    /// backtracking limit counts as no match.
    pub fn is_found_in(&self, text: &str) -> bool {
        self.is_match(text).unwrap_or(false)
    }

    /// Returns true if the pattern matches anywhere in `text`.
    ///
    /// # Errors
    /// Fails if the search exceeds the backtracking limit.
    pub fn is_match(&self, text: &str) -> Result<bool, String> {
        // fancy-regex 0.20 ignores `anchored` in `is_match_input`.
        self.regex
            .find_input(RegexInput::new(text).anchored(self.is_anchored))
            .map(|found| found.is_some())
            .map_err(|e| e.to_string())
    }

    /// Returns the first match in `text` with its groups. A search that exceeds the backtracking
    /// limit counts as no match.
    pub fn search<'t>(&self, text: &'t str) -> Option<Captures<'t>> {
        self.matches(text).next()?.ok()
    }

    /// Iterates over the matches like `re.finditer`. The iterator ends with an error if a search
    /// exceeds the backtracking limit.
    pub fn matches<'t>(&self, text: &'t str) -> impl Iterator<Item = Result<Captures<'t>, String>> {
        let mut cursor = Some((0, false));
        std::iter::from_fn(move || {
            let (position, follows_empty) = cursor.take()?;
            let found = self.next_match(text, position, follows_empty).transpose()?;
            cursor = found
                .as_ref()
                .ok()
                .and_then(|captures| captures.get(0))
                .map(|whole| (whole.end(), whole.range().is_empty()));
            Some(found)
        })
    }

    /// Finds the first match from `position`. After an empty match, only a longer match may start
    /// at the same position.
    fn next_match<'t>(
        &self,
        text: &'t str,
        mut position: usize,
        follows_empty: bool,
    ) -> Result<Option<Captures<'t>>, String> {
        if follows_empty {
            let Some(next) = text[position..].chars().next() else { return Ok(None) };
            let anchored_input = RegexInput::new(text).from_pos(position).anchored(true);
            if let Some(regex) = self.non_empty()?
                && let Some(longer) =
                    regex.captures_input(anchored_input).map_err(|e| e.to_string())?
            {
                return Ok(Some(longer));
            }
            position += next.len_utf8();
        }
        self.regex
            .captures_input(RegexInput::new(text).from_pos(position).anchored(self.is_anchored))
            .map_err(|e| e.to_string())
    }

    /// Returns the variant of this pattern that skips empty matches, compiling it on first use;
    /// `None` if the pattern matches only the empty string.
    fn non_empty(&self) -> Result<Option<&Regex>, String> {
        let compiled = self.non_empty.get_or_init(|| {
            match builder(self.regex.as_str()).find_not_empty(true).build() {
                Ok(regex) => Ok(Some(Box::new(regex))),
                Err(fancy_regex::Error::CompileError(error))
                    if matches!(*error, CompileError::PatternCanNeverMatch) =>
                {
                    Ok(None)
                }
                Err(error) => Err(error.to_string()),
            }
        });
        compiled.as_ref().map(Option::as_deref).map_err(String::clone)
    }

    /// Replaces every match with `template`, as Python's `re.subn` does. Returns the new text and
    /// the number of replacements.
    ///
    /// # Errors
    /// Fails if `template` refers to a group that the pattern does not have, or contains an invalid
    /// escape.
    pub fn replace_all(&self, text: &str, template: &str) -> Result<(String, usize), String> {
        self.replace(text, template, usize::MAX, usize::MAX)
    }

    /// Replaces the first `max_count` matches. Stops early once the result is longer than
    /// `max_bytes`, which the caller must check.
    ///
    /// # Errors
    /// As for [`Pattern::replace_all`].
    pub fn replace(
        &self,
        text: &str,
        template: &str,
        max_count: usize,
        max_bytes: usize,
    ) -> Result<(String, usize), String> {
        let replacement = self.parse_replacement(template)?;
        let (mut out, mut copied, mut count) = (String::with_capacity(text.len()), 0, 0);
        for captures in self.matches(text).take(max_count) {
            let captures = captures?;
            let Some(whole) = captures.get(0).filter(|_| out.len() <= max_bytes) else { break };
            out.push_str(&text[copied..whole.start()]);
            replacement.append(&captures, &mut out, max_bytes);
            (copied, count) = (whole.end(), count + 1);
        }
        out.push_str(&text[copied..]);
        Ok((out, count))
    }

    /// Fills a replacement template from one match of this pattern, like `Match.expand`.
    ///
    /// # Errors
    /// As for [`Pattern::replace_all`].
    pub fn expand(&self, captures: &Captures<'_>, template: &str) -> Result<String, String> {
        Ok(self.parse_replacement(template)?.expand(captures))
    }

    fn parse_replacement(&self, template: &str) -> Result<Replacement, String> {
        Replacement::parse(template, self.regex.captures_len(), &|name| {
            self.regex.capture_names().position(|group_name| group_name == Some(name))
        })
    }

    /// Returns the names of the named groups.
    pub fn group_names(&self) -> impl Iterator<Item = &str> {
        self.regex.capture_names().flatten()
    }
}

/// Expands `\1`, `\g<name>` and escapes such as `\n` in a replacement template. Unlike
/// [`Pattern::expand`], it fails for a named group that did not participate in the match.
pub fn expand(captures: &Captures<'_>, template: &str) -> Result<String, String> {
    let group_named = |name: &str| {
        let named = captures.name(name)?;
        captures.iter().position(|group| group == Some(named))
    };
    Ok(Replacement::parse(template, captures.len(), &group_named)?.expand(captures))
}

fn builder(translated: &str) -> RegexBuilder {
    let mut builder = RegexBuilder::new(translated);
    builder.backtrack_limit(MAX_BACKTRACKING_STEPS).delegate_size_limit(MAX_COMPILED_BYTES);
    builder
}

/// Returns the character for the letter of an escape such as `\n`.
fn control_character(letter: char) -> Option<char> {
    "abfnrtv".find(letter).map(|index| char::from(b"\x07\x08\x0c\n\r\t\x0b"[index]))
}

/// Parses up to three leading octal digits, and returns their value and how many there are.
fn parse_octal_prefix(text: &str) -> (u32, usize) {
    text.chars()
        .take(3)
        .map_while(|c| c.to_digit(8))
        .fold((0, 0), |(value, length), digit| (value * 8 + digit, length + 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_as_python_does() {
        for (pattern, text, found) in [
            ("a$", "a\n", true),
            ("a$", "a\n\n", false),
            (r"a\Z", "a\n", false),
            ("[[]x", "[x", true),
            ("[]x]+$", "]x", true),
            ("{{ a }}", "{{ a }}", true),
            ("a{,2}b", "aab", true),
            ("x{", "x{", true),
            (r"\<a\>", "<a>", true),
            (r"\#\ \%", "# %", true),
            ("(?P<n>a)(?P=n)", "aa", true),
            (r"(a)\1", "aa", true),
            ("^(?!x)", "x", false),
            ("(?i)A", "a", true),
            ("[a&&b]", "&", true),
            (r"^\s*#?\s*PermitRootLogin", "  # PermitRootLogin no", true),
            (r"[\w.-]+", "-", true),
            (r"\033\[", "\x1b[", true),
            ("[[:digit:]]", "1", false),
            ("(?x) a \\  b # comment", "a b", true),
            ("^a(?i)B", "Ab", true),
            (r"^\w{1,255}$", "name", true),
        ] {
            assert_eq!(
                Pattern::new(pattern, Flags::default()).unwrap().is_found_in(text),
                found,
                "{pattern} in {text:?}"
            );
        }
        for invalid in [
            "(",
            ")",
            "[a",
            "a**",
            "^*",
            r"\q",
            r"\1",
            "[b-a]",
            "a{2,1}",
            "(?(1)a)",
            "(?P<n>a)(?P<n>b)",
            "\\",
        ] {
            assert!(Pattern::new(invalid, Flags::default()).is_err(), "{invalid}");
        }
        assert!(Pattern::new("(?m)^b$", Flags::default()).unwrap().is_found_in("a\nb\nc"));
    }

    #[test]
    fn a_final_dollar_needs_no_backtracking() {
        let pattern = Pattern::anchored_at_start(r"(\w+\s?)*$", Flags::default()).unwrap();
        assert_eq!(pattern.is_match(&("word ".repeat(30) + "!")), Ok(false));
        assert_eq!(pattern.is_match("two words\n"), Ok(true));
        assert_eq!(pattern.is_match("! word"), Ok(false));
    }

    #[test]
    fn fills_replacements() {
        let pattern = Pattern::new("(?P<k>[a-z]+)=([0-9]*)", Flags::default()).unwrap();
        assert_eq!(
            pattern.replace_all("a=1 b=", r"\2:\g<k>\n").unwrap(),
            ("1:a\n :b\n".to_string(), 2)
        );
        assert!(pattern.replace_all("a=1", r"\3").is_err());
        assert!(pattern.replace_all("no match", r"\g<x>").is_err());
        let anything = Pattern::new(".*", Flags { multiline: true, ..Flags::default() }).unwrap();
        assert_eq!(anything.replace_all("a\nb", "x").unwrap(), ("xx\nxx".to_string(), 4));
        assert!(pattern.replace_all("a=1", r"\q").is_err());
        let optional = Pattern::new("(?P<comment>#)?(a)", Flags::default()).unwrap();
        assert_eq!(
            optional.expand(&optional.search("a").unwrap(), r"\g<comment>\2\101").unwrap(),
            "aA"
        );
        let lazy = Pattern::new("a*?", Flags::default()).unwrap();
        assert_eq!(lazy.replace_all("a", "-").unwrap(), ("---".to_string(), 3));
    }
}
