//! Converts a semantic version to the syntax of each package format.

/// Returns the version for dpkg and rpm, in which `~` sorts a pre-release before its release.
pub(crate) fn for_distributions(version: &str) -> String {
    version.replacen('-', "~", 1).replace('-', ".")
}

/// Returns the normalised version of PEP 440, or an error for a pre-release that it cannot express.
pub(crate) fn for_python(version: &str) -> Result<String, String> {
    let Some((release, suffix)) = version.split_once('-') else { return Ok(version.to_owned()) };
    let phase = suffix.trim_end_matches(|character: char| character.is_ascii_digit());
    let number = if phase == suffix { "0" } else { &suffix[phase.len()..] };
    let phase = match phase.trim_end_matches('.') {
        "alpha" => "a",
        "beta" => "b",
        "rc" => "rc",
        "dev" => ".dev",
        _ => {
            return Err(format!("{version}: a pre-release must be alpha.N, beta.N, rc.N or dev.N"));
        }
    };
    Ok(format!("{release}{phase}{number}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pre_releases_follow_each_format() {
        for (version, distribution, python) in [
            ("1.0.0", "1.0.0", Some("1.0.0")),
            ("1.0.0-rc.1", "1.0.0~rc.1", Some("1.0.0rc1")),
            ("1.0.0-beta", "1.0.0~beta", Some("1.0.0b0")),
            ("1.0.0-my-test", "1.0.0~my.test", None),
        ] {
            assert_eq!(for_distributions(version), distribution);
            assert_eq!(for_python(version).ok().as_deref(), python);
        }
    }
}
