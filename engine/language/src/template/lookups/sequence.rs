//! The `sequence` lookup: `start=1 end=9 stride=2 format=host%02d`, or `1-9/2:host%02d`.

use super::{Lookup, LookupRequest};
use crate::template::filters::text::printf;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;

pub(crate) const LOOKUPS: &[(&str, Lookup)] = &[("sequence", sequence)];

/// Maximum length of a sequence.
const MAX_SEQUENCE_LENGTH: i64 = 1_000_000;

/// The range and format of a sequence.
struct Sequence {
    start: i64,
    end: Option<i64>,
    count: Option<i64>,
    stride: i64,
    format: String,
}

fn sequence(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let mut out = Vec::new();
    let names = ["start", "end", "count", "stride", "format"];
    let mut keyword_options = Vec::new();
    for name in names {
        keyword_options.extend(request.string_option(name)?.map(|value| (name, value)));
    }
    let has_only_options = request.terms.is_empty() && !keyword_options.is_empty();
    let terms: Vec<String> =
        if has_only_options { vec![String::new()] } else { request.term_strings().collect() };
    for term in terms {
        let mut sequence =
            Sequence { start: 1, end: None, count: None, stride: 1, format: "%d".into() };
        for (name, value) in &keyword_options {
            sequence.set(name, value)?;
        }
        let term = term.trim();
        match term.contains('=') || term.is_empty() {
            true => {
                let options: Vec<(&str, &str)> =
                    term.split_whitespace().map(|o| o.split_once('=').unwrap_or((o, ""))).collect();
                let unknown: Vec<&str> =
                    options.iter().map(|(n, _)| *n).filter(|n| !names.contains(n)).collect();
                if !unknown.is_empty() {
                    return Err(template_error(format!(
                        "unrecognized arguments to with_sequence: {}",
                        unknown.join(", ")
                    )));
                }
                options.iter().try_for_each(|(name, value)| sequence.set(name, value))?;
            }
            false => sequence.parse_shorthand(term)?,
        }
        sequence.append_to(&mut out)?;
    }
    Ok(out)
}

/// Parses an integer: decimal, or with the prefix `0x`, `0o` or `0b`.
fn parse_integer(text: &str) -> Option<i64> {
    let (sign, digits) = text.strip_prefix('-').map_or((1, text), |t| (-1, t));
    let found =
        match (digits.strip_prefix("0x"), digits.strip_prefix("0o"), digits.strip_prefix("0b")) {
            (Some(hex), ..) => i64::from_str_radix(hex, 16).ok(),
            (_, Some(octal), _) => i64::from_str_radix(octal, 8).ok(),
            (.., Some(binary)) => i64::from_str_radix(binary, 2).ok(),
            _ => digits.parse().ok(),
        };
    found.map(|n| n * sign)
}

/// Parses the integer option `name`, with an error that names it.
fn integer_option(name: &str, text: &str) -> Result<i64, Error> {
    parse_integer(text).ok_or_else(|| {
        template_error(format!("option '{name}' has an invalid value: '{text}' is not an integer"))
    })
}

impl Sequence {
    /// Parses `[start-]end[/stride][:format]`.
    fn parse_shorthand(&mut self, term: &str) -> Result<(), Error> {
        let (numbers, format) = term.split_once(':').map_or((term, None), |(n, f)| (n, Some(f)));
        let (range, stride) =
            numbers.split_once('/').map_or((numbers, None), |(r, s)| (r, Some(s)));
        let (start, end) = range.split_once('-').map_or((None, range), |(s, e)| (Some(s), e));
        (self.end, self.count) = (Some(integer_option("end", end)?), None);
        if let Some(start) = start {
            self.start = integer_option("start", start)?;
        }
        if let Some(stride) = stride {
            self.stride = integer_option("stride", stride)?;
        }
        if let Some(format) = format {
            self.format = format.to_owned();
        }
        Ok(())
    }

    fn set(&mut self, name: &str, value: &str) -> Result<(), Error> {
        match name {
            "start" => self.start = integer_option(name, value)?,
            "end" => self.end = Some(integer_option(name, value)?),
            "count" => self.count = Some(integer_option(name, value)?),
            "stride" => self.stride = integer_option(name, value)?,
            _ => self.format = value.to_owned(),
        }
        Ok(())
    }

    /// Appends the sequence's formatted numbers to `out`. Fails if the options conflict or produce
    /// more than a million numbers.
    fn append_to(&self, out: &mut Vec<Value>) -> Result<(), Error> {
        let end = match (self.end, self.count) {
            (_, Some(0)) => return Ok(()),
            (None, Some(count)) => self.start + count * self.stride - 1,
            (Some(end), None) => end,
            (None, None) => {
                return Err(template_error("must specify count or end in with_sequence"));
            }
            (Some(_), Some(_)) => {
                return Err(template_error("can't specify both count and end in with_sequence"));
            }
        };
        if self.stride == 0 {
            return Ok(());
        }
        if self.stride > 0 && end < self.start {
            return Err(template_error("to count backwards make stride negative"));
        }
        if self.stride < 0 && end > self.start {
            return Err(template_error("to count forward don't make stride negative"));
        }
        if self.format.matches('%').count() != 1 {
            return Err(template_error(format!("bad formatting string: {}", self.format)));
        }
        if (end - self.start) / self.stride > MAX_SEQUENCE_LENGTH {
            return Err(template_error("the sequence exceeds the limit of one million numbers"));
        }
        let mut current = self.start;
        while (self.stride > 0 && current <= end) || (self.stride < 0 && current >= end) {
            out.push(Value::from(printf::percent_format(
                &self.format,
                &[minijinja::Value::from(current)],
            )?));
            current += self.stride;
        }
        Ok(())
    }
}
