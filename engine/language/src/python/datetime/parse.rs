//! Reads dates and times: Python's `strptime` and `fromisoformat`, and YAML timestamps.

use super::strftime::{MONTHS, WEEKDAYS};
use super::{Temporal, Zone};
use jiff::ToSpan;
use jiff::civil::{Date, ISOWeekDate, Time, Weekday};
use regex::{Regex, RegexBuilder};
use std::sync::LazyLock;

/// The text that each directive matched, in the order of the format.
struct Fields<'t>(Vec<(char, &'t str)>);

/// Implements `datetime.strptime`.
///
/// # Errors
/// Python's message for an invalid format, for text that does not match it, and for a date that
/// does not exist.
pub(crate) fn strptime(text: &str, format: &str) -> Result<Temporal, String> {
    let (mut pattern, mut codes) = (String::from("^"), Vec::new());
    format_to_regex(format, &mut pattern, &mut codes)
        .map_err(|directive| format!("'{directive}' is a bad directive in format '{format}'"))?;
    let regex =
        RegexBuilder::new(&pattern).case_insensitive(true).build().map_err(|e| e.to_string())?;
    let captures = regex
        .captures(text)
        .ok_or_else(|| format!("time data '{text}' does not match format '{format}'"))?;
    if let Some(rest) = text.get(captures[0].len()..).filter(|rest| !rest.is_empty()) {
        return Err(format!("unconverted data remains: {rest}"));
    }
    let fields = Fields(
        codes
            .into_iter()
            .zip(captures.iter().skip(1).flatten().map(|group| group.as_str().trim()))
            .collect(),
    );
    fields.datetime().ok_or_else(|| {
        format!("time data '{text}' is out of range or incomplete for format '{format}'")
    })
}

/// Appends the regular expression for a format to `pattern`, and the directive of each group to
/// `codes`. The error is a bad directive.
fn format_to_regex(format: &str, pattern: &mut String, codes: &mut Vec<char>) -> Result<(), char> {
    let names = |names: &[&str], length: usize| {
        names.iter().map(|name| &name[..length.min(name.len())]).collect::<Vec<_>>().join("|")
    };
    // Full and abbreviated names are accepted for either directive.
    let any_name = |list: &[&str]| format!("{}|{}", names(list, usize::MAX), names(list, 3));
    let mut chars = format.chars().peekable();
    while let Some(c) = chars.next() {
        if c.is_whitespace() {
            while chars.next_if(|c| c.is_whitespace()).is_some() {}
            pattern.push_str(r"\s+");
            continue;
        }
        if c != '%' || chars.next_if_eq(&'%').is_some() {
            pattern.push_str(&regex::escape(&c.to_string()));
            continue;
        }
        let code = chars.next().ok_or('%')?;
        if let Some(expansion) = expand_directive(code) {
            format_to_regex(expansion, pattern, codes)?;
            continue;
        }
        // Longer alternatives come first, so that fields without separators split as in Python.
        let alternatives = match code {
            'Y' | 'G' => "[0-9]{4}",
            'y' => "[0-9]{2}",
            'm' | 'I' => "1[0-2]|0?[1-9]",
            'd' | 'e' => "3[01]|[12][0-9]|[0 ]?[1-9]",
            'j' => "36[0-6]|3[0-5][0-9]|[12][0-9]{2}|0?[1-9][0-9]|0{0,2}[1-9]",
            'H' => "2[0-3]|[01]?[0-9]",
            'M' => "[0-5]?[0-9]",
            'S' => "6[01]|[0-5]?[0-9]",
            'f' => "[0-9]{1,6}",
            'U' | 'W' | 'V' => "5[0-3]|[0-4]?[0-9]",
            'w' => "[0-6]",
            'u' => "[1-7]",
            'p' => "am|pm",
            'z' => "[-+][0-9]{2}:?[0-5][0-9](?::?[0-5][0-9])?|(?-i:Z)",
            'Z' => "[a-z]+",
            'a' | 'A' => &any_name(&WEEKDAYS),
            'b' | 'B' | 'h' => &any_name(&MONTHS),
            _ => return Err(code),
        };
        *pattern += &format!("({alternatives})");
        codes.push(code);
    }
    Ok(())
}

/// Returns the format that a shorthand directive such as `%F` stands for.
fn expand_directive(code: char) -> Option<&'static str> {
    match code {
        'c' => Some("%a %b %d %H:%M:%S %Y"),
        'x' => Some("%m/%d/%y"),
        'X' | 'T' => Some("%H:%M:%S"),
        'F' => Some("%Y-%m-%d"),
        _ => None,
    }
}

impl Fields<'_> {
    /// Returns the last field that one of these directives matched.
    fn last(&self, codes: &str) -> Option<(char, &str)> {
        self.0.iter().rfind(|(code, _)| codes.contains(*code)).copied()
    }

    /// Returns the last field that one of the directives in `codes` matched, as a number. Month and
    /// weekday names are numbered from 1.
    fn number(&self, codes: &str) -> Option<(char, i16)> {
        let (code, text) = self.last(codes)?;
        let matches_text =
            |name: &&str| name[..3].eq_ignore_ascii_case(text.get(..3).unwrap_or(text));
        let by_name = || {
            i16::try_from(
                MONTHS
                    .iter()
                    .position(matches_text)
                    .or_else(|| WEEKDAYS.iter().position(matches_text))?
                    + 1,
            )
            .ok()
        };
        let number = text.parse().ok().or_else(by_name)?;
        Some((code, number))
    }

    fn number_or_default(&self, codes: &str, default: i8) -> Option<i8> {
        self.number(codes).map_or(Some(default), |(_, number)| number.try_into().ok())
    }

    fn datetime(&self) -> Option<Temporal> {
        let is_afternoon = self.last("p").is_some_and(|(_, text)| text.eq_ignore_ascii_case("pm"));
        let hour = match self.number_or_default("HI", 0)? {
            hour if matches!(self.last("HI"), Some(('I', _))) => {
                hour % 12 + if is_afternoon { 12 } else { 0 }
            }
            hour => hour,
        };
        let fraction = fraction_nanos(self.last("f").map_or("", |(_, digits)| digits))?;
        let time = Time::new(
            hour,
            self.number_or_default("M", 0)?,
            self.number_or_default("S", 0)?,
            fraction,
        )
        .ok()?;
        let zone = match self.last("z") {
            Some((_, offset)) => Some(Zone {
                abbreviation: self.last("Z").map(|(_, name)| name.into()),
                ..parse_zone(offset)?
            }),
            None => None,
        };
        Some(Temporal::DateTime(
            self.date().filter(|date| date.year() >= 1)?.to_datetime(time),
            zone,
        ))
    }

    /// Builds the date from an ISO week, a day of the year, a week and weekday, or a month and day,
    /// in that order of precedence.
    fn date(&self) -> Option<Date> {
        let year = match self.number("Yy") {
            Some(('y', year)) => year + if year < 69 { 2000 } else { 1900 },
            Some((_, year)) => year,
            None => 1900,
        };
        // jiff wraps the number, so both 0 and 7 are Sunday.
        let weekday = self.number("aAwu").map(|(_, number)| Weekday::Sunday.wrapping_add(number));
        if self.last("GV").is_some() {
            return Some(
                ISOWeekDate::new(
                    self.number("G")?.1,
                    self.number("V")?.1.try_into().ok()?,
                    weekday?,
                )
                .ok()?
                .date(),
            );
        }
        let new_year = Date::new(year, 1, 1).ok()?;
        let days_into_year = match (self.number("j"), self.number("UW"), weekday) {
            (Some((_, day)), ..) => day - 1,
            (None, Some((code, week)), Some(weekday)) => {
                let week_start = if code == 'U' { Weekday::Sunday } else { Weekday::Monday };
                let (new_year_offset, offset) = (
                    i16::from(new_year.weekday().since(week_start)),
                    i16::from(weekday.since(week_start)),
                );
                if week == 0 {
                    offset - new_year_offset
                } else {
                    (7 - new_year_offset) % 7 + 7 * (week - 1) + offset
                }
            }
            _ => {
                return Date::new(
                    year,
                    self.number_or_default("mbBh", 1)?,
                    self.number_or_default("de", 1)?,
                )
                .ok();
            }
        };
        new_year.checked_add(days_into_year.days()).ok()
    }
}

/// Converts the digits after a decimal point to nanoseconds, truncated to microseconds.
fn fraction_nanos(digits: &str) -> Option<i32> {
    format!("{digits:0<6.6}000").parse().ok()
}

/// Parses `Z`, or an offset such as `+2`, `+0200` or `-02:00:30`.
fn parse_zone(text: &str) -> Option<Zone> {
    let Some(digits) = text.strip_prefix(['+', '-']) else {
        return (text == "Z").then_some(Zone::UTC);
    };
    let digits = digits.replace(':', "");
    let digits = if digits.len() % 2 == 1 { format!("0{digits}") } else { digits };
    let packed: i32 = format!("{digits:0<6}").parse().ok()?;
    let seconds = packed / 10_000 * 3600 + packed / 100 % 100 * 60 + packed % 100;
    (seconds < 86_400).then(|| Zone::fixed(if text.starts_with('-') { -seconds } else { seconds }))
}

/// Parses a YAML timestamp, or the calendar forms of ISO 8601. The result is a date if the text has
/// no time.
pub(crate) fn parse_timestamp(text: &str) -> Option<Temporal> {
    static TIMESTAMP: LazyLock<Option<Regex>> = LazyLock::new(|| {
        let date = "([0-9]{4})-?([0-9]{1,2})-?([0-9]{1,2})";
        let time = "([0-9]{1,2})(?::?([0-9]{2})(?::?([0-9]{2})(?:[.,]([0-9]*))?)?)?";
        Regex::new(&format!(r"^{date}(?:(?:[Tt]|[ \t]+){time}[ \t]*(Z|[-+][0-9:]{{1,8}})?)?$")).ok()
    });
    let captures = TIMESTAMP.as_ref()?.captures(text)?;
    let group = |index: usize| captures.get(index).map(|group| group.as_str());
    let number = |index: usize| group(index).unwrap_or("0").parse().ok();
    let date = Date::new(group(1)?.parse().ok().filter(|year| *year >= 1)?, number(2)?, number(3)?)
        .ok()?;
    if group(4).is_none() {
        return Some(Temporal::Date(date));
    }
    let time = Time::new(
        number(4)?,
        number(5)?,
        number(6)?,
        fraction_nanos(group(7).unwrap_or_default())?,
    )
    .ok()?;
    let zone = match group(8) {
        Some(offset) => Some(parse_zone(offset)?),
        None => None,
    };
    Some(Temporal::DateTime(date.to_datetime(time), zone))
}
