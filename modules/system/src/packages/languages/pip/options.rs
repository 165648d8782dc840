//! Classifies pip's options by their effect on packages that are already installed.

use super::{Args, State};
use host::Host;

/// Options with a value that select package sources. `pip list` also accepts them.
const INDEX_OPTIONS: [&str; 9] = [
    "-i",
    "--index-url",
    "--extra-index-url",
    "-f",
    "--find-links",
    "--trusted-host",
    "--proxy",
    "--cert",
    "--client-cert",
];

/// Flags that never make pip replace a package that satisfies its requirement.
const NEUTRAL_FLAGS: [&str; 13] = [
    "-q",
    "--quiet",
    "-v",
    "--verbose",
    "--user",
    "--no-cache-dir",
    "--no-compile",
    "--no-build-isolation",
    "--no-warn-script-location",
    "--prefer-binary",
    "--require-hashes",
    "--break-system-packages",
    "--disable-pip-version-check",
];

/// Like `NEUTRAL_FLAGS`, for options with a value.
const NEUTRAL_OPTIONS: [&str; 8] = [
    "--timeout",
    "--default-timeout",
    "--retries",
    "--cache-dir",
    "--only-binary",
    "--progress-bar",
    "--root-user-action",
    "--exists-action",
];

/// Environment variables that request more than the named packages, with the equivalent option.
const VARIABLES: [(&str, &str); 7] = [
    ("PIP_UPGRADE", "--upgrade"),
    ("PIP_FORCE_REINSTALL", "--force-reinstall"),
    ("PIP_IGNORE_INSTALLED", "--ignore-installed"),
    ("PIP_CONSTRAINT", "--constraint"),
    ("PIP_TARGET", "--target"),
    ("PIP_PREFIX", "--prefix"),
    ("PIP_ROOT", "--root"),
];

/// The effects of a task's options.
#[derive(Default)]
pub(super) struct Options {
    /// The options that select package sources.
    pub(super) index: Vec<String>,
    pub(super) upgrades: bool,
    pub(super) skips_dependencies: bool,
    /// True if packages are installed in a place that `pip list` does not show.
    pub(super) installs_elsewhere: bool,
    /// True if only pip can determine the effect of an option. That includes all unknown options.
    pub(super) needs_resolver: bool,
    /// True if even a dry run may execute a package's build script.
    pub(super) may_build: bool,
}

impl Options {
    pub(super) fn new(args: &Args, words: &[String], host: &Host) -> Options {
        let mut options = Options {
            upgrades: args.state == State::Latest,
            needs_resolver: args.editable,
            may_build: args.editable,
            ..Options::default()
        };
        options.add(words);
        for (variable, option) in VARIABLES {
            let value = host.env_var(variable).unwrap_or_default().to_lowercase();
            if !matches!(value.as_str(), "" | "0" | "false" | "no" | "off") {
                options.add(&[option.to_string()]);
            }
        }
        options
    }

    fn add(&mut self, words: &[String]) {
        let mut rest = words.iter();
        while let Some(word) = rest.next() {
            let (name, attached_value) = split_option(word);
            let mut take_value = || if attached_value.is_none() { rest.next() } else { None };
            match name {
                "--no-index" | "--pre" => self.index.push(word.clone()),
                "-U" | "--upgrade" => self.upgrades = true,
                "--no-deps" => self.skips_dependencies = true,
                "-t" | "--target" | "--prefix" | "--root" => self.installs_elsewhere = true,
                "-c" | "--constraint" | "--upgrade-strategy" => {
                    take_value();
                    self.needs_resolver = true;
                }
                "--no-binary" => {
                    take_value();
                    self.may_build = true;
                }
                _ if INDEX_OPTIONS.contains(&name) => {
                    self.index.extend([word].into_iter().chain(take_value()).cloned())
                }
                _ if NEUTRAL_OPTIONS.contains(&name) => {
                    take_value();
                }
                _ if NEUTRAL_FLAGS.contains(&name) => {}
                _ => {
                    self.needs_resolver = true;
                    // Further requirements may be source trees.
                    self.may_build |= matches!(name, "-e" | "--editable" | "-r" | "--requirement")
                        || !name.starts_with('-');
                }
            }
        }
    }
}

/// Splits `--option=value` or `-ovalue` into the option and its value.
pub(super) fn split_option(word: &str) -> (&str, Option<&str>) {
    match word.split_at_checked(2) {
        Some((name @ ("-c" | "-e" | "-f" | "-i" | "-r" | "-t"), value)) if !value.is_empty() => {
            (name, Some(value))
        }
        _ => word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value))),
    }
}
