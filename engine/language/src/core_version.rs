//! The ansible-core version that a project expects: the setting `ansible_core_version`.
//!
//! The version is process-wide. `template/before_2_19` has the rules that older versions select.

use crate::diagnostic::{Diagnostic, Result};
use crate::locks::{read, write};
use std::fmt;
use std::sync::RwLock;
use std::sync::atomic::{AtomicBool, Ordering};

/// The hint for an error that an older version would not have.
pub const OLDER_VERSION_HINT: &str = "if the project is written for ansible-core 2.18 or earlier, set `ansible_core_version` in the `[engine]` section of `ansible.cfg`";

/// The supported release series, each with the release that its short name selects.
pub const RELEASES: [CoreVersion; 7] = [
    CoreVersion { minor: 16, patch: 20 },
    CoreVersion { minor: 17, patch: 14 },
    CoreVersion { minor: 18, patch: 19 },
    CoreVersion { minor: 19, patch: 15 },
    CoreVersion { minor: 20, patch: 10 },
    DEFAULT,
    CoreVersion { minor: 22, patch: 1 },
];

const DEFAULT: CoreVersion = CoreVersion { minor: 21, patch: 5 };

static CONFIGURED: RwLock<Option<CoreVersion>> = RwLock::new(None);
// Templates read these for every value that they print, so they are not behind the lock.
static IS_BEFORE_2_19: AtomicBool = AtomicBool::new(false);
static USES_OLD_NATIVE_MODE: AtomicBool = AtomicBool::new(false);

/// A release of ansible-core 2.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CoreVersion {
    /// The release series: 18 for 2.18.6.
    pub minor: u16,
    /// The release within the series: 6 for 2.18.6.
    pub patch: u16,
}

impl CoreVersion {
    /// Parses a release series such as `2.18`, or a release such as `2.18.6`.
    ///
    /// # Errors
    /// The text is not a version of a supported series.
    pub fn parse(text: &str) -> Result<CoreVersion> {
        let series = |minor: &str| RELEASES.into_iter().find(|r| r.minor.to_string() == minor);
        let version = match text.trim().split('.').collect::<Vec<_>>()[..] {
            ["2", minor] => series(minor),
            ["2", minor, patch] => series(minor)
                .and_then(|release| Some(CoreVersion { patch: patch.parse().ok()?, ..release })),
            _ => None,
        };
        version.ok_or_else(|| {
            let error = Diagnostic::input(format!("`ansible_core_version` cannot be `{text}`"));
            let error =
                error.note("it is set in `ansible.cfg`, or by `ENGINE_ANSIBLE_CORE_VERSION`");
            Box::new(error.hint(format!(
                "use a version from 2.{} to 2.{}, such as `2.18` or `2.18.6`",
                RELEASES[0].minor,
                RELEASES[RELEASES.len() - 1].minor
            )))
        })
    }

    /// Returns true if a version such as `2.18.6` is in this release series.
    pub fn has_series_of(self, version: &str) -> bool {
        version.starts_with(&format!("2.{}.", self.minor))
    }
}

impl fmt::Display for CoreVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "2.{}.{}", self.minor, self.patch)
    }
}

/// Sets the version for the whole process; `None` selects the default. `jinja2_native` is Ansible's
/// setting, which has no effect since 2.19.
pub fn configure(version: Option<CoreVersion>, jinja2_native: bool) {
    let is_old = version.is_some_and(|version| version.minor < 19);
    *write(&CONFIGURED) = version;
    IS_BEFORE_2_19.store(is_old, Ordering::Relaxed);
    USES_OLD_NATIVE_MODE.store(is_old && jinja2_native, Ordering::Relaxed);
}

/// Returns the version that the project has set, if any.
pub fn configured() -> Option<CoreVersion> {
    *read(&CONFIGURED)
}

/// Returns the version in effect.
pub fn current() -> CoreVersion {
    configured().unwrap_or(DEFAULT)
}

/// Returns true if templates and conditions follow the rules from before ansible-core 2.19.
pub fn is_before_2_19() -> bool {
    IS_BEFORE_2_19.load(Ordering::Relaxed)
}

/// Returns true if those rules apply with `jinja2_native`.
pub(crate) fn uses_old_native_mode() -> bool {
    USES_OLD_NATIVE_MODE.load(Ordering::Relaxed)
}

/// Describes the version and mode in effect, for a saved plan. Returns `None` for the default.
pub fn description() -> Option<String> {
    let mode = if uses_old_native_mode() { " with jinja2_native" } else { "" };
    (current() != DEFAULT).then(|| format!("{}{mode}", current()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_series_or_a_release_is_accepted() {
        let parse = |text| CoreVersion::parse(text).ok().map(|version| version.to_string());
        assert_eq!(parse("2.18").as_deref(), Some("2.18.19"));
        assert_eq!(parse("2.16.3").as_deref(), Some("2.16.3"));
        assert_eq!(parse("2.21").as_deref(), Some(crate::ANSIBLE_CORE_VERSION));
        for text in ["", "2", "2.9", "2.2", "2.99", "11.1", "2.18.x", "2.18.1.1", ">=2.18"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
