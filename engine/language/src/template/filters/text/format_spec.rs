//! Python's format specifications, such as `>8.2f`. The `%` operator is built on them too.

use crate::template::values::convert::{python_type, repr, text_of, to_plain_data};
use crate::template::values::errors::template_error;
use crate::template::values::{integers, limits, unicode};
use minijinja::{Error, Value as JinjaValue};
use num_bigint::BigInt;
use num_traits::{Signed, ToPrimitive};
use protocol::value::python_float;

/// Rust's formatting panics at a precision of 65,536. No float has this many digits.
const MAX_FLOAT_PRECISION: usize = 10_000;

#[derive(Debug, Default)]
pub(crate) struct FormatSpec {
    pub(crate) fill: Option<char>,
    /// `<`, `>`, `^`, or `=` to pad between the sign and the digits.
    pub(crate) align: Option<char>,
    /// What precedes a number that is not negative.
    pub(crate) positive_sign: &'static str,
    pub(crate) no_negative_zero: bool,
    pub(crate) alternate: bool,
    pub(crate) zero_padded: bool,
    pub(crate) width: usize,
    pub(crate) separator: Option<char>,
    /// For an integer, the minimum number of digits.
    pub(crate) precision: Option<usize>,
    /// The presentation type, such as `d`, `f` or `x`.
    pub(crate) format_code: Option<char>,
}

/// Applies the conversion `s`, `r` or `a`.
pub(crate) fn convert(value: &JinjaValue, conversion: char) -> Result<String, Error> {
    match conversion {
        'r' => repr(value),
        'a' => Ok(unicode::escape_unless(&repr(value)?, |c| c.is_ascii())),
        _ => text_of(value),
    }
}

/// Removes the first character of `rest` and returns it, if it is one of `options`.
pub(crate) fn take_one_of(rest: &mut &str, options: &str) -> Option<char> {
    let first = rest.chars().next().filter(|c| options.contains(*c))?;
    *rest = &rest[first.len_utf8()..];
    Some(first)
}

/// Removes the leading digits of `rest` and returns their value, which is zero if there are none.
pub(crate) fn take_size(rest: &mut &str) -> Result<usize, Error> {
    let mut size = 0_usize;
    while let Some(digit) = take_one_of(rest, "0123456789").and_then(|c| c.to_digit(10)) {
        size = size * 10 + digit as usize;
        limits::check_text_length(size)?;
    }
    Ok(size)
}

impl FormatSpec {
    pub(crate) fn parse(text: &str) -> Result<FormatSpec, Error> {
        const ALIGNMENTS: &str = "<>^=";
        let mut characters = text.chars();
        let fill = characters
            .next()
            .filter(|_| characters.as_str().starts_with(|c| ALIGNMENTS.contains(c)));
        let rest = &mut if fill.is_some() { characters.as_str() } else { text };
        let spec = FormatSpec {
            fill,
            align: take_one_of(rest, ALIGNMENTS),
            positive_sign: match take_one_of(rest, "+- ") {
                Some('+') => "+",
                Some(' ') => " ",
                _ => "",
            },
            no_negative_zero: take_one_of(rest, "z").is_some(),
            alternate: take_one_of(rest, "#").is_some(),
            zero_padded: fill.is_none() && take_one_of(rest, "0").is_some(),
            width: take_size(rest)?,
            separator: take_one_of(rest, ",_"),
            precision: take_one_of(rest, ".").map(|_| take_size(rest)).transpose()?,
            format_code: take_one_of(rest, "bcdeEfFgGnosxX%"),
        };
        if rest.is_empty() {
            Ok(spec)
        } else {
            Err(template_error(format!("invalid format specifier '{text}'")))
        }
    }

    fn unsupported_code_error(&self, python_type: &str) -> Error {
        template_error(format!(
            "the format code '{}' is not valid for a value of type '{python_type}'",
            self.format_code.unwrap_or(' ')
        ))
    }

    fn fill(&self) -> char {
        self.fill.unwrap_or(if self.zero_padded { '0' } else { ' ' })
    }

    fn pad(&self, prefix: &str, body: &str, default_align: char) -> Result<String, Error> {
        let missing = self.width.saturating_sub(prefix.len() + body.chars().count());
        let padding =
            |count: usize| limits::checked_repeat(self.fill().encode_utf8(&mut [0; 4]), count);
        Ok(match self.align.unwrap_or(default_align) {
            '<' => format!("{prefix}{body}{}", padding(missing)?),
            '^' => format!(
                "{}{prefix}{body}{}",
                padding(missing / 2)?,
                padding(missing - missing / 2)?
            ),
            '=' => format!("{prefix}{}{body}", padding(missing)?),
            _ => format!("{}{prefix}{body}", padding(missing)?),
        })
    }

    pub(crate) fn format_string(&self, text: &str) -> Result<String, Error> {
        if !matches!(self.format_code, None | Some('s')) {
            return Err(self.unsupported_code_error("str"));
        }
        self.pad(
            "",
            &text.chars().take(self.precision.unwrap_or(usize::MAX)).collect::<String>(),
            '<',
        )
    }

    pub(crate) fn format_number(&self, value: &JinjaValue) -> Result<String, Error> {
        if !integers::is_number(value) {
            to_plain_data(value)?;
            return Err(self.unsupported_code_error(python_type(value)));
        }
        match integers::from_jinja(value) {
            Some(integer) if self.format_code.is_some_and(|kind| "eEfFgG%".contains(kind)) => {
                self.format_float(integers::to_float(&integer)?)
            }
            Some(integer) => self.format_integer(&integer),
            None => self.format_float(f64::try_from(value.clone())?),
        }
    }

    pub(crate) fn format_integer(&self, integer: &BigInt) -> Result<String, Error> {
        let (radix, prefix) = match self.format_code {
            None | Some('d' | 'i' | 'u' | 'n' | 's') => (10, ""),
            Some('b') => (2, "0b"),
            Some('o') => (8, "0o"),
            Some('x' | 'X') => (16, "0x"),
            Some('c') => {
                let character = integer
                    .to_u32()
                    .and_then(char::from_u32)
                    .ok_or_else(|| template_error("invalid Unicode code point"))?;
                return self.pad("", &character.to_string(), '>');
            }
            Some(_) => return Err(self.unsupported_code_error("int")),
        };
        let digits = integer.magnitude().to_str_radix(radix);
        let digits =
            limits::checked_repeat("0", self.precision.unwrap_or(0).saturating_sub(digits.len()))?
                + &digits;
        self.assemble(
            integer.is_negative(),
            if self.alternate { prefix } else { "" },
            &digits,
            "",
            if radix == 10 { 3 } else { 4 },
        )
    }

    fn format_float(&self, float: f64) -> Result<String, Error> {
        let precision = self.precision.unwrap_or(6);
        if precision > MAX_FLOAT_PRECISION {
            return Err(template_error(format!(
                "a float's precision may be at most {MAX_FLOAT_PRECISION}"
            )));
        }
        let (magnitude, suffix) = if self.format_code == Some('%') {
            (float.abs() * 100.0, "%")
        } else {
            (float.abs(), "")
        };
        let mut text = match self.format_code {
            _ if !magnitude.is_finite() => python_float(magnitude),
            None if self.precision.is_none() => python_float(magnitude),
            None | Some('g' | 'G' | 'n') => self.format_general(magnitude, precision.max(1)),
            Some('f' | 'F' | '%') => format!("{magnitude:.precision$}"),
            Some('e' | 'E') => {
                let (mantissa, exponent) = scientific(magnitude, precision);
                format!("{mantissa}e{exponent:+03}")
            }
            Some(_) => return Err(self.unsupported_code_error("float")),
        };
        let whole_digits = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
        if self.alternate && magnitude.is_finite() && !text.contains('.') {
            text.insert(whole_digits, '.');
        }
        let is_negative = float.is_sign_negative()
            && !float.is_nan()
            && !(self.no_negative_zero && text.parse() == Ok(0.0));
        text.push_str(suffix);
        self.assemble(is_negative, "", &text[..whole_digits], &text[whole_digits..], 3)
    }

    /// Formats with a number of significant digits. Without a format code, a number in fixed
    /// notation keeps one decimal.
    fn format_general(&self, magnitude: f64, digits: usize) -> String {
        let trim = |text: &str| {
            if self.alternate || !text.contains('.') {
                text
            } else {
                text.trim_end_matches('0').trim_end_matches('.')
            }
            .to_owned()
        };
        let (mantissa, exponent) = scientific(magnitude, digits - 1);
        let decimals = (digits - 1).checked_add_signed(-exponent);
        match decimals
            .filter(|decimals| exponent >= -4 && (self.format_code.is_some() || *decimals > 0))
        {
            Some(decimals) => {
                let text = trim(&format!("{magnitude:.decimals$}"));
                if self.format_code.is_none() && !text.contains('.') { text + ".0" } else { text }
            }
            None => format!("{}e{exponent:+03}", trim(&mantissa)),
        }
    }

    /// Joins a number's sign, base prefix, grouped digits and remainder, and pads the result.
    fn assemble(
        &self,
        is_negative: bool,
        base: &str,
        digits: &str,
        remainder: &str,
        group_size: usize,
    ) -> Result<String, Error> {
        let mut prefix = format!("{}{base}", if is_negative { "-" } else { self.positive_sign });
        let default_align = if self.zero_padded { '=' } else { '>' };
        let mut body = digits.to_owned();
        if let Some(separator) = self.separator.filter(|_| !digits.is_empty()) {
            // Zeros that pad the digits are grouped with them.
            let pads_digits = self.fill() == '0' && self.align.unwrap_or(default_align) == '=';
            let width = if pads_digits {
                self.width.saturating_sub(prefix.len() + remainder.len())
            } else {
                0
            };
            body = group_digits(digits, separator, group_size, width);
        }
        body.push_str(remainder);
        if self.format_code.is_some_and(|kind| kind.is_ascii_uppercase()) {
            prefix.make_ascii_uppercase();
            body.make_ascii_uppercase();
        }
        self.pad(&prefix, &body, default_align)
    }
}

/// Returns the mantissa with this many decimals, and the exponent.
fn scientific(magnitude: f64, decimals: usize) -> (String, isize) {
    let text = format!("{magnitude:.decimals$e}");
    let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    (mantissa.to_owned(), exponent.parse().unwrap_or(0))
}

/// Separates groups of digits, with leading zeros up to `width`.
fn group_digits(digits: &str, separator: char, size: usize, width: usize) -> String {
    let mut reversed = String::new();
    for (index, digit) in digits.chars().rev().chain(std::iter::repeat('0')).enumerate() {
        if index >= digits.len() && reversed.len() >= width {
            break;
        }
        if index > 0 && index % size == 0 {
            reversed.push(separator);
        }
        reversed.push(digit);
    }
    reversed.chars().rev().collect()
}
