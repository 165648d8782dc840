//! The install script, with this release as its default.

use crate::VERSION;

const SCRIPT: &str = include_str!("../../../.github/install.sh");

/// Returns the script. `repository` must not contain quotes.
pub(crate) fn build(repository: Option<&str>) -> String {
    let defaults = format!(
        "default_repository='{}' default_version='{VERSION}'",
        repository.unwrap_or_default()
    );
    SCRIPT.replacen("default_repository='' default_version=''", &defaults, 1)
}

#[cfg(test)]
mod tests {
    #[test]
    fn defaults_name_this_release() {
        let script = super::build(Some("https://example.org/engine"));
        let defaults = format!(
            "\ndefault_repository='https://example.org/engine' default_version='{}'\n",
            crate::VERSION
        );
        assert!(script.contains(&defaults), "{script}");
    }

    #[test]
    fn urls_with_logins_or_code_are_refused() {
        for url in ["https://me:secret@example.org/a", "https://example.org/it's", "/srv/engine"] {
            assert!(crate::parse_url(url).is_err(), "{url}");
        }
        assert_eq!(crate::parse_url("https://example.org/a/").unwrap(), "https://example.org/a");
    }
}
