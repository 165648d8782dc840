//! Translates patterns from the syntax of Python's `re` to that of fancy-regex.
//!
//! The whole pattern is parsed, and every literal is escaped again, so that nothing gets a meaning
//! that only fancy-regex has. Four extensions are accepted where Python fails: `\p{…}`, `\z`,
//! `(?<name>…)`, and global flags after the start of the pattern.

use super::{Flags, control_character, parse_octal_prefix};

/// Python treats the ASCII separator characters as whitespace, but Unicode does not.
const SPACE: &str = r"\s\x1c-\x1f";
const ASCII_SPACE: &str = r"\x20\x09-\x0d";
const ASCII_WORD: &str = "0-9A-Za-z_";

/// The flags in effect at a position in the pattern.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Mode {
    ascii: bool,
    dotall: bool,
    ignorecase: bool,
    multiline: bool,
    verbose: bool,
}

/// What precedes the cursor, which decides whether a quantifier may follow.
#[derive(Debug, Clone, Copy)]
enum Previous {
    Nothing,
    Quantifier,
    Atom,
    /// A group that consumes nothing, starting at this offset of the output. fancy-regex cannot
    /// repeat these.
    ZeroWidth(usize),
}

/// A group whose closing parenthesis has not been read yet.
struct OpenGroup {
    outer_mode: Mode,
    /// The offset in the output.
    start: usize,
    atoms_before: usize,
    number: Option<usize>,
    is_lookaround: bool,
    /// True for `(?(1)…)` until its `|` is read.
    lacks_else: bool,
}

/// What an escape, or a member of a class, matches.
enum Member {
    /// A code point, which may be a surrogate.
    Literal(u32),
    /// A class in the output's syntax.
    Class(String),
}

struct Translator<'s> {
    rest: &'s str,
    out: String,
    mode: Mode,
    global_mode: Mode,
    previous: Previous,
    open_groups: Vec<OpenGroup>,
    /// The name, if any, of each capturing group opened up to this point.
    group_names: Vec<Option<&'s str>>,
    /// The number of atoms that have been read, without those in finished lookarounds.
    atom_count: usize,
    /// The highest group number that a conditional tests. The group may follow the conditional.
    max_tested_group: usize,
}

/// Returns the pattern in the syntax of fancy-regex, with the flags applied.
pub(super) fn translate(source: &str, flags: Flags) -> Result<String, String> {
    let mut mode = Mode {
        dotall: flags.dotall,
        ignorecase: flags.ignorecase,
        multiline: flags.multiline,
        ..Mode::default()
    };
    loop {
        let out = String::from(if mode.ignorecase { "(?i)" } else { "" });
        let mut translator = Translator {
            rest: source,
            out,
            mode,
            global_mode: mode,
            previous: Previous::Nothing,
            open_groups: Vec::new(),
            group_names: Vec::new(),
            atom_count: 0,
            max_tested_group: 0,
        };
        // A global flag also applies to what precedes it, so a new one restarts the translation.
        while translator.global_mode == mode {
            match translator.next() {
                Some(c) => translator.token(c)?,
                None => return translator.finish(),
            }
        }
        mode = translator.global_mode;
    }
}

impl<'s> Translator<'s> {
    fn finish(self) -> Result<String, String> {
        if !self.open_groups.is_empty() {
            return Err("missing ), unterminated subpattern".into());
        }
        if self.max_tested_group > self.group_names.len() {
            return Err(format!("invalid group reference {}", self.max_tested_group));
        }
        Ok(self.out)
    }

    fn next(&mut self) -> Option<char> {
        let c = self.rest.chars().next()?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }

    fn eat(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).map(|rest| self.rest = rest).is_some()
    }

    /// Consumes the text up to and including `end`, and returns it without `end`.
    fn take_until(&mut self, end: char) -> Result<&'s str, String> {
        let (text, rest) = self.rest.split_once(end).ok_or_else(|| format!("missing {end}"))?;
        self.rest = rest;
        Ok(text)
    }

    fn push(&mut self, text: &str, previous: Previous) {
        self.out.push_str(text);
        self.previous = previous;
        self.atom_count += usize::from(matches!(previous, Previous::Atom));
    }

    /// Translates the token that starts with `c`.
    fn token(&mut self, c: char) -> Result<(), String> {
        match c {
            ' ' | '\t'..='\r' if self.mode.verbose => {}
            '#' if self.mode.verbose => {
                self.rest = self.rest.split_once('\n').map_or("", |(_, rest)| rest)
            }
            '\\' => self.escape()?,
            '[' => self.class()?,
            '(' => self.open_group()?,
            ')' => self.close_group()?,
            '|' => {
                if let Some(group) = self.open_groups.last_mut() {
                    group.lacks_else = false;
                }
                self.push("|", Previous::Nothing);
            }
            '.' => self.push(if self.mode.dotall { "(?s:.)" } else { "." }, Previous::Atom),
            '^' => self.push(if self.mode.multiline { "(?m:^)" } else { r"\A" }, Previous::Nothing),
            // Python's `$` also matches before a newline at the very end.
            '$' => self
                .push(if self.mode.multiline { "(?m:$)" } else { r"(?=\n?\z)" }, Previous::Nothing),
            '*' => self.quantifier(0, None)?,
            '+' => self.quantifier(1, None)?,
            '?' => self.quantifier(0, Some(1))?,
            '{' => match self.bounds()? {
                Some((min, max)) => self.quantifier(min, max)?,
                None => self.atom(Member::Literal(c.into())),
            },
            c => self.atom(Member::Literal(c.into())),
        }
        Ok(())
    }

    fn atom(&mut self, member: Member) {
        let text = match member {
            Member::Literal(code) => literal(code),
            Member::Class(class) => class,
        };
        self.push(&text, Previous::Atom);
    }

    /// Consumes the bounds that follow a `{`. Returns `None` if the brace is a literal.
    fn bounds(&mut self) -> Result<Option<(u32, Option<u32>)>, String> {
        let after = self.rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == ',');
        let inner = &self.rest[..self.rest.len() - after.len()];
        let (min, max) = inner.split_once(',').unwrap_or((inner, inner));
        let Some(rest) =
            after.strip_prefix('}').filter(|_| !inner.is_empty() && !max.contains(','))
        else {
            return Ok(None);
        };
        self.rest = rest;
        let number = |digits: &str| {
            (!digits.is_empty())
                .then(|| digits.parse())
                .transpose()
                .map_err(|_| "the repetition number is too large")
        };
        Ok(Some((number(min)?.unwrap_or(0), number(max)?)))
    }

    fn quantifier(&mut self, min: u32, max: Option<u32>) -> Result<(), String> {
        if max.is_some_and(|max| max < min) {
            return Err("min repeat greater than max repeat".into());
        }
        let suffix = ["?", "+"].into_iter().find(|suffix| self.eat(suffix)).unwrap_or_default();
        let text = match self.previous {
            Previous::Nothing => return Err("nothing to repeat".into()),
            Previous::Quantifier => return Err("multiple repeat".into()),
            Previous::Atom => {
                format!("{{{min},{}}}{suffix}", max.map(|max| max.to_string()).unwrap_or_default())
            }
            Previous::ZeroWidth(_) if min > 0 => String::new(),
            Previous::ZeroWidth(start) => {
                let atom = self.out.split_off(start);
                if suffix == "?" || max == Some(0) {
                    format!("(?:|{atom})")
                } else {
                    format!("(?:{atom}|)")
                }
            }
        };
        self.push(&text, Previous::Quantifier);
        Ok(())
    }

    /// Translates what follows a backslash outside a class.
    fn escape(&mut self) -> Result<(), String> {
        let word = format!("[{ASCII_WORD}]");
        let assertion = match self.rest.chars().next() {
            Some('A') => r"\A".into(),
            Some('Z' | 'z') => r"\z".into(),
            Some('b') if self.mode.ascii => {
                format!("(?:(?<={word})(?!{word})|(?<!{word})(?={word}))")
            }
            Some('B') if self.mode.ascii => {
                format!("(?:(?<={word})(?={word})|(?<!{word})(?!{word}))")
            }
            Some(c @ ('b' | 'B')) => format!(r"\{c}"),
            Some('1'..='9') if parse_octal_prefix(self.rest).1 < 3 => {
                let (digits, rest) = self
                    .rest
                    .split_at(self.rest.bytes().take(2).take_while(u8::is_ascii_digit).count());
                self.rest = rest;
                return self.backreference(digits);
            }
            _ => return self.escaped_member().map(|member| self.atom(member)),
        };
        self.next();
        self.push(&assertion, Previous::Nothing);
        Ok(())
    }

    /// Reads an escape that means the same inside and outside a class.
    fn escaped_member(&mut self) -> Result<Member, String> {
        if let (code, length @ 1..) = parse_octal_prefix(self.rest) {
            self.rest = &self.rest[length..];
            return if code > 0o377 {
                Err("octal escape value outside of range 0-0o377".into())
            } else {
                Ok(Member::Literal(code))
            };
        }
        let c = self.next().ok_or("bad escape (end of pattern)")?;
        let class = |unicode: &str, ascii: &str| {
            let negation = if c.is_ascii_uppercase() { "^" } else { "" };
            Ok(Member::Class(format!(
                "[{negation}{}]",
                if self.mode.ascii { ascii } else { unicode }
            )))
        };
        match c {
            'd' | 'D' => class(r"\d", "0-9"),
            's' | 'S' => class(SPACE, ASCII_SPACE),
            'w' | 'W' => class(r"\w", ASCII_WORD),
            'x' => self.hexadecimal(c, 2),
            'u' => self.hexadecimal(c, 4),
            'U' => self.hexadecimal(c, 8),
            'N' => Err(
                r"named characters (\N) are not supported; write the character or its \u escape"
                    .into(),
            ),
            'p' | 'P' if self.eat("{") => {
                Ok(Member::Class(format!(r"\{c}{{{}}}", self.take_until('}')?)))
            }
            c if let Some(control) = control_character(c) => Ok(Member::Literal(control.into())),
            c if c.is_ascii_alphanumeric() => Err(format!(r"bad escape \{c}")),
            c => Ok(Member::Literal(c.into())),
        }
    }

    fn hexadecimal(&mut self, letter: char, length: usize) -> Result<Member, String> {
        let digits = self
            .rest
            .get(..length)
            .filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()));
        let code = digits
            .and_then(|digits| u32::from_str_radix(digits, 16).ok())
            .filter(|code| *code <= char::MAX.into());
        let code = code.ok_or_else(|| format!(r"incomplete escape \{letter}"))?;
        self.rest = &self.rest[length..];
        Ok(Member::Literal(code))
    }

    /// Resolves a group reference, which is a name or a decimal number, to the group's number.
    fn group_number(&self, group: &str) -> Result<usize, String> {
        let by_name =
            || self.group_names.iter().position(|name| *name == Some(group)).map(|index| index + 1);
        group
            .parse()
            .ok()
            .filter(|number| *number > 0)
            .or_else(by_name)
            .ok_or_else(|| format!("unknown group name '{group}'"))
    }

    fn backreference(&mut self, group: &str) -> Result<(), String> {
        let number = self.group_number(group)?;
        if number > self.group_names.len() {
            return Err(format!("invalid group reference {number}"));
        }
        if self.open_groups.iter().any(|open| open.number == Some(number)) {
            return Err("cannot refer to an open group".into());
        }
        self.push(&format!(r"(?:\{number})"), Previous::Atom);
        Ok(())
    }

    /// Translates what follows a `[`.
    fn class(&mut self) -> Result<(), String> {
        let negation = if self.eat("^") { "^" } else { "" };
        let mut members = String::new();
        // A leading `]` is a literal member of the class.
        while members.is_empty() || !self.eat("]") {
            let first = self.class_member()?;
            let last = if !self.rest.starts_with("-]") && self.eat("-") {
                Some(self.class_member()?)
            } else {
                None
            };
            members += &match (first, last) {
                (Member::Class(class), None) => class,
                (Member::Literal(code), None) => literal(code),
                (Member::Literal(first), Some(Member::Literal(last))) if first <= last => {
                    range(first, last)
                }
                _ => return Err("bad character range".into()),
            };
        }
        self.push(&format!("[{negation}{members}]"), Previous::Atom);
        Ok(())
    }

    fn class_member(&mut self) -> Result<Member, String> {
        match self.next().ok_or("unterminated character set")? {
            '\\' => self.escaped_member(),
            c => Ok(Member::Literal(c.into())),
        }
    }

    /// Translates what follows a `(`, up to the body of the group.
    fn open_group(&mut self) -> Result<(), String> {
        let (outer_mode, groups_before) = (self.mode, self.group_names.len());
        let lookaround = ["?=", "?!", "?<=", "?<!"].into_iter().find(|kind| self.eat(kind));
        let is_conditional = lookaround.is_none() && self.eat("?(");
        let kind = if let Some(kind) = lookaround {
            kind.into()
        } else if is_conditional {
            let group = self.take_until(')')?;
            let number = self.group_number(group)?;
            self.max_tested_group = self.max_tested_group.max(number);
            format!("?({number})")
        } else if !self.eat("?") {
            self.group_names.push(None);
            String::new()
        } else if self.eat("#") {
            return self.take_until(')').map(drop);
        } else if self.eat("P=") {
            let name = self.take_until(')')?;
            return self.backreference(name);
        } else if self.eat("P<") || self.eat("<") {
            format!("?P<{}>", self.group_name()?)
        } else if self.eat(">") {
            "?>".into()
        } else {
            let Some(kind) = self.flags()? else { return Ok(()) };
            kind.into()
        };
        let start = self.out.len();
        self.push(&format!("({kind}"), Previous::Nothing);
        self.open_groups.push(OpenGroup {
            outer_mode,
            start,
            atoms_before: self.atom_count,
            number: Some(self.group_names.len()).filter(|number| *number > groups_before),
            is_lookaround: lookaround.is_some(),
            lacks_else: is_conditional,
        });
        Ok(())
    }

    fn group_name(&mut self) -> Result<&'s str, String> {
        let name = self.take_until('>')?;
        if !name.starts_with(|c: char| !c.is_numeric())
            || !name.chars().all(|c| c.is_alphanumeric() || c == '_')
        {
            return Err(format!("bad character in group name '{name}'"));
        }
        if self.group_names.contains(&Some(name)) {
            return Err(format!("redefinition of group name '{name}'"));
        }
        self.group_names.push(Some(name));
        Ok(name)
    }

    /// Applies the flags after `(?`. Returns how their group begins in the output, or `None` if
    /// they are global.
    fn flags(&mut self) -> Result<Option<&'static str>, String> {
        let (mut mode, mut global_mode, mut enable) = (self.mode, self.global_mode, true);
        let is_empty = self.rest.starts_with(')');
        loop {
            let flag: fn(&mut Mode) -> &mut bool = match self.next().ok_or("missing -, : or )")? {
                'a' if enable => |mode| &mut mode.ascii,
                'i' => |mode| &mut mode.ignorecase,
                'm' => |mode| &mut mode.multiline,
                's' => |mode| &mut mode.dotall,
                'x' => |mode| &mut mode.verbose,
                'u' if enable => {
                    mode.ascii = false;
                    continue;
                }
                '-' if enable => {
                    enable = false;
                    continue;
                }
                ')' if enable && !is_empty => {
                    self.global_mode = global_mode;
                    return Ok(None);
                }
                ':' => {
                    self.mode = mode;
                    return Ok(Some(if mode.ignorecase { "?i:" } else { "?-i:" }));
                }
                c => return Err(format!("unknown extension or flag ?{c}")),
            };
            (*flag(&mut mode), *flag(&mut global_mode)) = (enable, enable);
        }
    }

    fn close_group(&mut self) -> Result<(), String> {
        let group = self.open_groups.pop().ok_or("unbalanced parenthesis")?;
        self.mode = group.outer_mode;
        if group.is_lookaround {
            self.atom_count = group.atoms_before;
        }
        let previous = if self.atom_count == group.atoms_before {
            Previous::ZeroWidth(group.start)
        } else {
            Previous::Atom
        };
        self.push(if group.lacks_else { "|)" } else { ")" }, previous);
        Ok(())
    }
}

/// Returns a pattern for one code point that is valid inside and outside a class.
fn literal(code: u32) -> String {
    match char::from_u32(code) {
        Some(c) if c.is_ascii_alphanumeric() => c.into(),
        Some(_) => format!(r"\x{{{code:x}}}"),
        // Strings contain no surrogates, so this class is empty.
        None => r"[^\s\S]".into(),
    }
}

/// Returns a range of a class, without the surrogates at its ends.
fn range(first: u32, last: u32) -> String {
    match (char::from_u32(first), char::from_u32(last)) {
        (None, None) => literal(first),
        (first, last) => format!(
            "{}-{}",
            literal(first.unwrap_or('\u{e000}').into()),
            literal(last.unwrap_or('\u{d7ff}').into())
        ),
    }
}
