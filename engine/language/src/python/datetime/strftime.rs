//! Python's `strftime` with the GNU C library in the C locale. jiff's own differs in its flags and
//! rejects unknown directives.

use super::{MICROS_PER_SECOND, Zone, local_zone, microsecond, unix_micros};
use jiff::civil::DateTime;

pub(super) const WEEKDAYS: [&str; 7] =
    ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
pub(super) const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

/// Keeps a short format from producing a huge string.
const MAX_WIDTH: usize = 255;

enum Field {
    /// A number, with its default width and padding.
    Number(i64, usize, char),
    Text(String),
}

/// Formats a datetime. Without a zone, `%Z` and `%z` print nothing.
pub(crate) fn strftime(clock: DateTime, zone: Option<&Zone>, format: &str) -> String {
    let (mut out, mut rest) = (String::new(), format);
    while let Some((before, directive)) = rest.split_once('%') {
        out.push_str(before);
        // Python expands these itself, and only without flags.
        if let Some(code) =
            ["f", "z", ":z", "Z"].into_iter().find(|code| directive.starts_with(code))
        {
            out += &match (code, zone) {
                ("f", _) => format!("{:06}", microsecond(clock.time())),
                (_, None) => String::new(),
                ("Z", Some(zone)) => zone.to_string(),
                (_, Some(zone)) => zone.offset_text(code.trim_end_matches('z')),
            };
            rest = &directive[code.len()..];
            continue;
        }
        let (flags, after) = split_while(directive, |c| "-_0^#".contains(c));
        let (width, after) = split_while(after, |c| c.is_ascii_digit());
        let mut after = after.strip_prefix(['E', 'O']).unwrap_or(after).chars();
        let code = after.next();
        rest = after.as_str();
        let verbatim = || Field::Text(format!("%{}", &directive[..directive.len() - rest.len()]));
        let field = code.and_then(|code| directive_value(clock, code)).unwrap_or_else(verbatim);
        out += &apply_padding(field, code, flags, width.parse().unwrap_or(0).min(MAX_WIDTH));
    }
    out + rest
}

/// Formats a Unix time as naive local time. The result is empty outside the years 1 to 9999.
pub(crate) fn format_local_time(unix_micros: i128, format: &str) -> String {
    local_zone::local_time_at(unix_micros)
        .map(|clock| strftime(clock, None, format))
        .unwrap_or_default()
}

fn split_while(text: &str, matches: fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.len() - text.trim_start_matches(matches).len())
}

/// Applies the flags and the minimum width of a directive.
fn apply_padding(field: Field, code: Option<char>, flags: &str, width: usize) -> String {
    let padding = flags.chars().rfind(|flag| "-_0".contains(*flag));
    match field {
        Field::Number(number, default_width, default_padding) => {
            match (padding.unwrap_or(default_padding), width.max(default_width)) {
                ('-', _) => format!("{number:width$}"),
                ('0', width) => format!("{number:0width$}"),
                (_, width) => format!("{number:width$}"),
            }
        }
        Field::Text(text) => {
            let text = match code {
                Some('z') => return text,
                Some('P') => text,
                Some('p') if flags.contains('#') => text.to_lowercase(),
                Some('a' | 'A' | 'b' | 'B' | 'h') if flags.contains('#') => text.to_uppercase(),
                _ if flags.contains('^') => text.to_uppercase(),
                _ => text,
            };
            if padding == Some('0') {
                format!("{text:0>width$}")
            } else {
                format!("{text:>width$}")
            }
        }
    }
}

/// Returns the value of a directive, such as `Y` for `%Y`, or `None` if there is no such directive.
fn directive_value(clock: DateTime, code: char) -> Option<Field> {
    let zeros = |number: i16, width| Field::Number(number.into(), width, '0');
    let spaces = |number: i8| Field::Number(number.into(), 2, '_');
    let text = |text: &str| Field::Text(text.into());
    let composed = |format| Field::Text(strftime(clock, None, format));
    let (from_monday, from_sunday) =
        (clock.weekday().to_monday_zero_offset(), clock.weekday().to_sunday_zero_offset());
    let (weekday, month) = (WEEKDAYS[from_monday as usize], MONTHS[clock.month() as usize - 1]);
    let week =
        |days_into_week: i8| zeros((clock.day_of_year() + 6 - i16::from(days_into_week)) / 7, 2);
    let hour_of_12 = (clock.hour() + 11) % 12 + 1;
    Some(match code {
        'Y' => zeros(clock.year(), 1),
        'y' => zeros(clock.year() % 100, 2),
        'C' => zeros(clock.year() / 100, 2),
        'G' => zeros(clock.iso_week_date().year(), 1),
        'g' => zeros(clock.iso_week_date().year() % 100, 2),
        'V' => zeros(clock.iso_week_date().week().into(), 2),
        'U' => week(from_sunday),
        'W' => week(from_monday),
        'm' => zeros(clock.month().into(), 2),
        'j' => zeros(clock.day_of_year(), 3),
        'd' => zeros(clock.day().into(), 2),
        'e' => spaces(clock.day()),
        'w' => zeros(from_sunday.into(), 1),
        'u' => zeros((from_monday + 1).into(), 1),
        'H' => zeros(clock.hour().into(), 2),
        'k' => spaces(clock.hour()),
        'I' => zeros(hour_of_12.into(), 2),
        'l' => spaces(hour_of_12),
        'M' => zeros(clock.minute().into(), 2),
        'S' => zeros(clock.second().into(), 2),
        // The C library takes the clock as local time, even if the datetime has a zone.
        's' => Field::Text(unix_micros(clock, None).div_euclid(MICROS_PER_SECOND).to_string()),
        'p' => text(if clock.hour() < 12 { "AM" } else { "PM" }),
        'P' => text(if clock.hour() < 12 { "am" } else { "pm" }),
        'A' => text(weekday),
        'a' => text(&weekday[..3]),
        'B' => text(month),
        'b' | 'h' => text(&month[..3]),
        'F' => composed("%Y-%m-%d"),
        'T' | 'X' => composed("%H:%M:%S"),
        'R' => composed("%H:%M"),
        'r' => composed("%I:%M:%S %p"),
        'D' | 'x' => composed("%m/%d/%y"),
        'c' => composed("%a %b %e %H:%M:%S %Y"),
        'z' | 'Z' => text(""),
        'n' => text("\n"),
        't' => text("\t"),
        '%' => text("%"),
        _ => return None,
    })
}
