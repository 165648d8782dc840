//! Validates crontab entries (crontab(5)). One invalid entry makes cron ignore the whole file, with
//! at most a log message, so invalid entries are never written. `crontab` runs the same check on
//! user crontabs; whatever Debian's version accepts is accepted here.

use super::Args;
use host::Host;
use host::files::edit::lines;
use host::files::encoding;
use host::overlay::creators::HostObject;
use protocol::outcome::{Failure, ModuleError};
use std::path::Path;

/// The directory that cron reads in addition to user crontabs.
pub(super) const CRON_DIR: &str = "/etc/cron.d";

/// A time field: its name, minimum, maximum, and the names of its values, such as `jan`.
struct TimeField(&'static str, u32, u32, &'static [&'static str]);

const TIME_FIELDS: [TimeField; 5] = [
    TimeField("minute", 0, 59, &[]),
    TimeField("hour", 0, 23, &[]),
    TimeField("day", 1, 31, &[]),
    TimeField(
        "month",
        1,
        12,
        &["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"],
    ),
    // Sunday is 0 and 7.
    TimeField("weekday", 0, 7, &["sun", "mon", "tue", "wed", "thu", "fri", "sat"]),
];

/// The maximum length of a command or variable line in Debian's cron.
const MAX_LINE_BYTES: usize = 998;

impl TimeField {
    /// Returns true if the text is valid for this time field: `*`, numbers, ranges, steps, and
    /// lists of these.
    fn is_valid(&self, text: &str) -> bool {
        !text.is_empty() && text.split(',').all(|part| self.check_item(part).is_some())
    }

    /// Checks one comma-separated item of the field: `None` if it is invalid, `Some(false)` for a
    /// reversed range, which never matches, else `Some(true)`.
    fn check_item(&self, part: &str) -> Option<bool> {
        let (span, step) =
            part.split_once('/').map_or((part, None), |(span, step)| (span, Some(step)));
        if let Some(step) = step {
            let is_numeric = step.chars().all(|c| c.is_ascii_digit());
            step.parse::<u32>()
                .ok()
                .filter(|step| is_numeric && *step > 0 && (span == "*" || span.contains('-')))?;
        }
        match span.split_once(['-', '~']) {
            Some((from, to)) => Some(self.parse_value(from)? <= self.parse_value(to)?),
            None if span == "*" => Some(true),
            None => self.parse_value(span).map(|_| true),
        }
    }

    /// Parses a number or the name of a month or weekday (`self.3`); `None` if it is invalid or
    /// outside the field's range (`self.1..=self.2`).
    fn parse_value(&self, text: &str) -> Option<u32> {
        let named_value = self
            .3
            .iter()
            .position(|word| word.eq_ignore_ascii_case(text))
            .map(|at| at as u32 + self.1);
        let is_numeric = text.chars().all(|c| c.is_ascii_digit());
        named_value
            .or_else(|| text.parse().ok().filter(|_| is_numeric))
            .filter(|number| (self.1..=self.2).contains(number))
    }
}

fn schedule(args: &Args) -> impl Iterator<Item = (&'static TimeField, &String)> {
    TIME_FIELDS.iter().zip([&args.minute, &args.hour, &args.day, &args.month, &args.weekday])
}

/// Returns true if the host has Debian's cron, or would get it. The daemon of Cronie and BusyBox is
/// called `crond`.
fn has_debian_cron(host: &Host) -> bool {
    !host.has_program("crond") && (host.has_program("cron") || host.has_program("dpkg"))
}

/// Returns true if cron is that of BusyBox, for which `%` is an ordinary character.
pub(super) fn is_busybox(host: &mut Host) -> bool {
    let daemon = host.files().resolve_symlinks(Path::new("/usr/sbin/crond"));
    daemon.is_ok_and(|program| program.ends_with("busybox"))
}

/// Rejects an entry that cron would reject.
pub(super) fn validate_job(args: &Args, job: &str, host: &mut Host) -> Result<(), ModuleError> {
    for (field, text) in schedule(args) {
        if !field.is_valid(text.trim()) {
            let TimeField(name, min, max, value_names) = field;
            let name_range = value_names
                .first()
                .zip(value_names.last())
                .map_or_else(String::new, |(first, last)| format!(" or {first} to {last}"));
            let message = format!(
                "argument `{name}` of `cron` cannot be {text:?}: cron would ignore the whole crontab"
            );
            let failure = Failure::new(message);
            return Err(failure
                .hint(format!(
                    "`{name}` must be {min} to {max}{name_range}, `*`, `*/2`, a range or a list"
                ))
                .into());
        }
    }
    check_line_length(job, host)
}

/// Refuses a descending range, unless the job is installed already (`is_new` is false).
pub(super) fn check_ranges(args: &Args, is_new: bool, host: &mut Host) -> Result<(), ModuleError> {
    for (field, text) in schedule(args) {
        // Cronie reads a Sunday at the end of a range as 7.
        let ends_week = |part: &str| {
            let end = part.split(['-', '/']).nth(1).and_then(|end| field.parse_value(end));
            field.0 == "weekday" && end == Some(0) && !has_debian_cron(host)
        };
        if text
            .trim()
            .split(',')
            .any(|part| field.check_item(part) == Some(false) && !ends_week(part))
        {
            let problem = format!(
                "cron never matches the {} {text:?}: a range must be in ascending order",
                field.0
            );
            host.refuse_new_fault(
                is_new,
                problem,
                "write two ranges, such as `22-23,0-2`; Sunday is both 0 and 7",
            )?;
        }
    }
    Ok(())
}

/// Refuses to write to a file that Debian's cron ignores because of another, invalid entry.
pub(super) fn check_other_lines(
    file: &Path,
    before: &str,
    after: &str,
    is_new: bool,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let Some((number, line)) = invalid_lines(after).next() else { return Ok(()) };
    let path = host.files().resolve_symlinks(file)?;
    if path.parent() != Some(Path::new(CRON_DIR)) || !has_debian_cron(host) {
        return Ok(());
    }
    let problem = format!(
        "nothing in {} will run: cron cannot read its line {number}, `{}`, and ignores all other lines",
        path.display(),
        encoding::escape_for_display(line)
    );
    // Several tasks may each repair one line.
    let is_repair = invalid_lines(after).count() < invalid_lines(before).count();
    host.refuse_new_fault(is_new && !is_repair, problem, "correct or remove that line first")
}

/// Returns the lines with invalid time fields, and their line numbers.
fn invalid_lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let has_schedule = |line: &str| line.starts_with(|c: char| c.is_ascii_digit() || c == '*');
    let is_valid_line = |line: &str| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        fields.len() > TIME_FIELDS.len()
            && TIME_FIELDS.iter().zip(fields).all(|(field, word)| field.is_valid(word))
    };
    (1..)
        .zip(text.lines().map(str::trim))
        .filter(move |(_, line)| has_schedule(line) && !is_valid_line(line))
}

/// Rejects text that is too long for cron. Cronie and BusyBox, whose daemon is called `crond`,
/// accept longer lines.
pub(super) fn check_line_length(text: &str, host: &Host) -> Result<(), ModuleError> {
    match text.len() > MAX_LINE_BYTES && !host.has_program("crond") {
        true => Err(lines::invalid_value_error(
            text,
            &format!(
                "is too long: cron reads {MAX_LINE_BYTES} characters, and would ignore the whole crontab"
            ),
        )),
        false => Ok(()),
    }
}

/// Rejects a job whose user does not exist. Files outside `/etc/cron.d` are not checked, because
/// they may be meant for another system.
pub(super) fn check_user(file: &Path, user: &str, host: &mut Host) -> Result<(), ModuleError> {
    lines::require_single_word(user)?;
    if file.parent() != Some(Path::new(CRON_DIR)) || host.accounts().user(user)?.is_some() {
        return Ok(());
    }
    let message = format!(
        "cron would ignore all of {}: there is no user {user} on this host",
        file.display()
    );
    Err(match host.pending_creator(HostObject::User(user)) {
        Some(_) if host.allows_assumptions() => return Ok(()),
        Some(reason) => ModuleError::Unknown(format!("the user {user} ({reason})")),
        None => Failure::new(message).hint("create the user first, with the module `user`").into(),
    })
}

/// Refuses to write to a file of `/etc/cron.d` that cron ignores because of its name. It is never
/// renamed, because that would start its other jobs.
pub(super) fn check_file_name(
    file: &Path,
    is_new: bool,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let Some(name) = file.file_name().filter(|_| file.parent() == Some(Path::new(CRON_DIR))) else {
        return Ok(());
    };
    let name = name.to_string_lossy();
    let is_valid_name = if has_debian_cron(host) {
        name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
    } else {
        !name.starts_with('.')
            && !["~", ".rpmsave", ".rpmorig", ".rpmnew"].iter().any(|end| name.ends_with(end))
    };
    if is_valid_name {
        return Ok(());
    }
    let problem =
        format!("nothing in {} will run: cron ignores a file with this name", file.display());
    host.refuse_new_fault(
        is_new,
        problem,
        "use only letters, digits, hyphens and underscores in `cron_file`",
    )
}

/// Formats a crontab line `NAME="value"`, with single quotes if the value contains double quotes.
/// Fails if it contains both kinds or a line break.
pub(super) fn format_variable(name: &str, value: &str) -> Result<String, ModuleError> {
    lines::require_single_line(value)?;
    match (value.contains('"'), value.contains('\'')) {
        (false, _) => Ok(format!("{name}=\"{value}\"")),
        (true, false) => Ok(format!("{name}='{value}'")),
        (true, true) => Err(lines::invalid_value_error(
            value,
            "must not contain both kinds of quotes: cron could not find where it ends",
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_schedules() {
        let reads = |name: &str, text: &str| {
            TIME_FIELDS.iter().find(|field| field.0 == name).unwrap().is_valid(text)
        };
        for (name, text) in [
            ("minute", "*"),
            ("minute", "0,15-20,*/7"),
            ("minute", "1-59/2"),
            ("hour", "23"),
            ("day", "31"),
            ("month", "JAN,3"),
            ("month", "jan-Mar"),
            ("weekday", "7"),
            ("weekday", "mon-fri"),
        ] {
            assert!(reads(name, text), "{name} {text}");
        }
        for (name, text) in [
            ("minute", "60"),
            ("hour", "24"),
            ("day", "0"),
            ("day", "32"),
            ("month", "13"),
            ("month", "januar"),
            ("weekday", "8"),
            ("minute", ""),
            ("minute", "1,"),
            ("minute", "*/0"),
            ("minute", "*/+1"),
            ("minute", "+5"),
            ("minute", "1 2"),
            ("hour", "mon"),
            ("minute", "~"),
            ("minute", "-1"),
            ("minute", "1-"),
            ("minute", "5/2"),
        ] {
            assert!(!reads(name, text), "{name} {text}");
        }
        assert_eq!(
            (TIME_FIELDS[0].check_item("0~9"), TIME_FIELDS[4].check_item("fri-mon")),
            (Some(true), Some(false))
        );
    }

    #[test]
    fn one_line_silences_a_file() {
        let unread = |text: &str| invalid_lines(text).next().map(|(number, _)| number);
        assert_eq!(
            unread("# 99 x\nPATH=/bin\nA = 5 4\n@daily root x\n*/5 1-3 * jan mon root x\n\n"),
            None
        );
        for line in ["* 25 * * * root x", "5 4 * *", "61 * * * * root x", "* * * * *"] {
            assert_eq!(unread(&format!("#\n{line}\n* * * * * root x\n")), Some(2), "{line}");
        }
    }

    #[test]
    fn variables_are_quoted_as_they_can_be() {
        for (value, line) in [("a b", "X=\"a b\""), ("a\"b", "X='a\"b'"), ("it's", "X=\"it's\"")] {
            assert_eq!(format_variable("X", value).unwrap(), line);
        }
        assert!(format_variable("X", "a\"b'c").is_err() && format_variable("X", "a\nb").is_err());
    }
}
