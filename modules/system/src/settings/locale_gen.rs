//! The `locale_gen` module: generates and removes locales.

use contract::{arguments, module};
use host::files::edit::lines::Lines;
use host::files::{Content, DesiredPath};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::Path;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Names of the locales, such as `en_GB.UTF-8`.
        name: Vec<String>,
        /// Whether the locales should be available.
        state: State = State::Present,
    }
}

module! {
    name: "locale_gen", collection: "community.general", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    resources: |task| task.resources(Kind::Locale, "{name}"),
    doc: "Manages locales on Debian-based hosts by editing `/etc/locale.gen` and running \
          `locale-gen`.",
    examples: [r#"{"name": ["en_GB.UTF-8", "de_DE.UTF-8"]}"#],
}

const LOCALE_GEN_FILE: &str = "/etc/locale.gen";
const SUPPORTED_LOCALES_FILE: &str = "/usr/share/i18n/SUPPORTED";
const CUSTOM_LOCALES_FILE: &str = "/usr/local/share/i18n/SUPPORTED";

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    host.assume_file_exists();
    if !host.has_program("locale-gen")
        || host.files().stat_followed(Path::new(LOCALE_GEN_FILE))?.is_none()
    {
        return Err(host.missing_program_error("locale-gen", "install the package `locales`"));
    }
    let mut supported = read_list(host, SUPPORTED_LOCALES_FILE)?;
    let mut existing = host.read_lines(Path::new(LOCALE_GEN_FILE))?;
    let locale_gen_text = existing.to_text();
    let is_missing = |name: &str, supported: &str| {
        find_locale_line(name, supported)
            .or_else(|| find_locale_line(name, &locale_gen_text))
            .is_none()
    };
    // Read the custom list only if needed, because a plan may not know whether it exists.
    if args.name.iter().any(|name| is_missing(name, &supported)) && !host.allows_assumptions() {
        supported += &read_list(host, CUSTOM_LOCALES_FILE)?;
    }
    let unsupported: Vec<&str> =
        args.name.iter().filter(|name| is_missing(name, &supported)).map(String::as_str).collect();
    if !unsupported.is_empty() && !host.allows_assumptions() {
        return Err(Failure::new(format!(
            "The following locales you have entered are not available on your system: {}",
            unsupported.join(", ")
        ))
        .into());
    }
    let present = args.state == State::Present;
    // If the locale lists are not installed yet, derive the line from the name.
    let line = |name: &String| {
        find_locale_line(name, &supported)
            .or_else(|| find_locale_line(name, &locale_gen_text))
            .unwrap_or_else(|| default_line(name))
    };
    let lines: Vec<String> = args.name.iter().map(line).collect();
    lines.iter().try_for_each(|line| set_locale_line(&mut existing, line, present))?;
    host.write_file(
        Path::new(LOCALE_GEN_FILE),
        Content::of(existing.to_bytes()),
        DesiredPath { follow: true, ..DesiredPath::default() },
        false,
        None,
    )?;
    // The C and POSIX locales are built into libc and cannot be removed.
    for name in args.name.iter().filter(|name| {
        present || !matches!(normalize_name(name).as_str(), "C" | "C.utf8" | "POSIX")
    }) {
        let wanted = if present { Value::str("present") } else { Value::Null };
        let observe = |host: &mut Host| {
            let output = host.query(&Command::new(["locale", "-a"]))?;
            let text = host.require_answer(output, "cannot list the locales")?.stdout_text();
            Ok(if text.lines().any(|l| normalize_name(l) == normalize_name(name)) {
                Value::str("present")
            } else {
                Value::Null
            })
        };
        // Without `--purge`, previously generated locales are kept.
        let generate_argv: Vec<&str> =
            if present { vec!["locale-gen"] } else { vec!["locale-gen", "--purge"] };
        host.converge_setting(
            Setting { kind: "locale", name, field: "state" },
            &wanted,
            observe,
            |_| vec![Command::new(generate_argv)],
        )?;
    }
    Ok(Outcome::new().with("mechanism", "debian"))
}

/// Reads a list of locales, which is empty if the file is missing, and ends it with a newline.
fn read_list(host: &mut Host, path: &str) -> Result<String, ModuleError> {
    let bytes = host.files().read(Path::new(path))?.unwrap_or_default();
    Ok(format!("{}\n", String::from_utf8_lossy(&bytes)))
}

/// Returns the `NAME CHARSET` line for a locale from a locale list, whether or not it is commented
/// out.
fn find_locale_line(name: &str, text: &str) -> Option<String> {
    let lines = text.lines().map(|l| l.trim().trim_start_matches('#').trim());
    let mut lines = lines.filter(|l| l.split_whitespace().count() == 2);
    lines
        .find(|l| {
            l.split_whitespace()
                .next()
                .is_some_and(|n| n == name || normalize_name(n) == normalize_name(name))
        })
        .map(str::to_string)
}

/// Derives a locale's line from its name, such as `en_GB.UTF-8 UTF-8`.
fn default_line(name: &str) -> String {
    let charset = name
        .split_once('.')
        .map_or("ISO-8859-1", |(_, charset)| charset.split('@').next().unwrap_or(charset));
    format!("{name} {charset}")
}

/// Normalises a locale name to the form that `locale -a` prints.
fn normalize_name(name: &str) -> String {
    match name.split_once('.') {
        Some((language, charset)) => {
            let (charset, rest) = charset
                .split_once('@')
                .map_or((charset, String::new()), |(c, r)| (c, format!("@{r}")));
            format!("{language}.{}{rest}", charset.to_lowercase().replace('-', ""))
        }
        None => name.to_string(),
    }
}

/// Uncomments or appends the locale's line in locale.gen if `present` is true; else comments it
/// out.
fn set_locale_line(lines: &mut Lines, line: &str, present: bool) -> Result<(), ModuleError> {
    let matches_locale = |text: &str| text.trim().trim_start_matches('#').trim() == line;
    let is_enabled = |text: &str| matches_locale(text) && !text.trim_start().starts_with('#');
    if !present {
        let enabled_lines: Vec<usize> = lines
            .texts()
            .enumerate()
            .filter(|(_, text)| is_enabled(text))
            .map(|(at, _)| at)
            .collect();
        return enabled_lines.into_iter().try_for_each(|at| lines.set(at, &format!("# {line}")));
    }
    if lines.texts().any(is_enabled) {
        return Ok(());
    }
    let existing = lines.texts().position(matches_locale);
    match existing {
        Some(at) => lines.set(at, line),
        None => lines.push(line),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_lines() {
        assert_eq!(normalize_name("en_GB.UTF-8"), "en_GB.utf8");
        assert_eq!(normalize_name("ca_ES.UTF-8@valencia"), "ca_ES.utf8@valencia");
        let text =
            "# comment of many words\n# de_DE ISO-8859-1\n# de_DE.UTF-8 UTF-8\nen_GB.UTF-8 UTF-8\n";
        assert_eq!(find_locale_line("de_DE.UTF-8", text).as_deref(), Some("de_DE.UTF-8 UTF-8"));
        assert_eq!(find_locale_line("de_DE", text).as_deref(), Some("de_DE ISO-8859-1"));
        assert_eq!(find_locale_line("en_GB.utf8", text).as_deref(), Some("en_GB.UTF-8 UTF-8"));
        assert_eq!(find_locale_line("xx_XX", text), None);
        let line = "de_DE.UTF-8 UTF-8";
        let edited = |text: &str, line: &str, present: bool| {
            let mut lines = Lines::parse(text);
            set_locale_line(&mut lines, line, present).unwrap();
            lines.to_text()
        };
        let with = edited(text, line, true);
        assert_eq!(with, text.replace("# de_DE.UTF-8", "de_DE.UTF-8"));
        assert_eq!(edited(&with, line, true), with);
        assert_eq!(edited(&with, line, false), text);
        assert_eq!(edited("# x\n", line, true), "# x\nde_DE.UTF-8 UTF-8\n");
    }
}
