//! The files `~/.aws/config` and `~/.aws/credentials`.
//!
//! Source: <https://docs.aws.amazon.com/sdkref/latest/guide/file-format.html>.

use crate::Environment;
use formats::ini;
use std::collections::HashMap;

/// The merged contents of both files.
#[derive(Default)]
pub struct Profiles {
    /// Keyed by `profile NAME`, `sso-session NAME` or `services NAME`.
    sections: HashMap<String, HashMap<String, String>>,
}

impl Profiles {
    /// Reads the AWS config and credentials files; a missing one counts as empty.
    pub fn read(environment: &Environment) -> Profiles {
        let text = |variable: &str, default_path: &str| {
            let path = environment.expand_path(environment.get(variable).unwrap_or(default_path));
            std::fs::read(path).map(|bytes| formats::text::decode_lossy(&bytes)).unwrap_or_default()
        };
        let mut profiles = Profiles::default();
        profiles.add(&text("AWS_CONFIG_FILE", "~/.aws/config"), false);
        // The credentials file takes precedence.
        profiles.add(&text("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials"), true);
        profiles
    }

    /// Parses an INI text into the sections, overriding earlier keys. `is_credentials_file` is true
    /// for the credentials file, whose sections have no `profile` prefix.
    fn add(&mut self, text: &str, is_credentials_file: bool) {
        let (mut section, mut parent_key) = (None, None);
        for line in ini::lines(text) {
            // A header without its closing bracket still starts a section.
            if let Some(name) = line.section().or(line.text.strip_prefix('[')) {
                let words: Vec<&str> = name.split_whitespace().collect();
                section = match words[..] {
                    [name] if is_credentials_file || name == "default" => {
                        Some(format!("profile {name}"))
                    }
                    [kind, name] => Some(format!("{kind} {}", name.trim_matches(['"', '\'']))),
                    _ => None,
                };
                parent_key = None;
                continue;
            }
            let entry = line.entry(&['='], &[" #", " ;"]);
            let (Some(section), Some((key, value))) = (&section, entry) else {
                continue;
            };
            let key = key.to_ascii_lowercase();
            let key = match &parent_key {
                Some(outer) if line.is_indented => format!("{outer}.{key}"),
                _ => {
                    parent_key = value.is_empty().then(|| key.clone());
                    key
                }
            };
            self.sections.entry(section.clone()).or_default().insert(key, value.to_owned());
        }
    }

    /// Returns whether the profile exists.
    pub fn has(&self, profile: &str) -> bool {
        self.sections.contains_key(&format!("profile {profile}"))
    }

    /// Returns a profile's setting; `None` if it is missing or empty.
    pub fn get(&self, profile: &str, key: &str) -> Option<&str> {
        self.get_in_section("profile", profile, key)
    }

    /// Returns a setting of the section `[kind name]`, such as `[sso-session x]`; `None` if it is
    /// missing or empty.
    pub(crate) fn get_in_section(&self, kind: &str, name: &str, key: &str) -> Option<&str> {
        self.sections
            .get(&format!("{kind} {name}"))?
            .get(key)
            .map(String::as_str)
            .filter(|value| !value.is_empty())
    }

    /// Returns the sorted names of all profiles.
    pub fn names(&self) -> Vec<&str> {
        let mut names: Vec<&str> =
            self.sections.keys().filter_map(|name| name.strip_prefix("profile ")).collect();
        names.sort_unstable();
        names
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_files_make_a_profile() {
        let mut profiles = Profiles::default();
        let config = "[default]\r\nregion = eu-west-1\r\n[profile 'dev']\nregion=us-east-2 # near\nservices = local\n\
                      s3 =\n  addressing_style = path\nOutput = json\n[services local]\nec2 =\n  endpoint_url = http://127.0.0.1:1\n[stray]\nregion = x\n";
        profiles.add(config, false);
        profiles.add("# keys\n[default]\naws_access_key_id = A\n[dev]\nregion = us-east-3\n", true);
        assert_eq!(profiles.get("default", "region"), Some("eu-west-1"));
        assert_eq!(profiles.get("default", "aws_access_key_id"), Some("A"));
        assert_eq!(profiles.get("dev", "region"), Some("us-east-3"));
        assert_eq!(profiles.get("dev", "s3.addressing_style"), Some("path"));
        assert_eq!(profiles.get("dev", "output"), Some("json"));
        assert_eq!(
            profiles.get_in_section("services", "local", "ec2.endpoint_url"),
            Some("http://127.0.0.1:1")
        );
        assert_eq!(profiles.names(), ["default", "dev"]);
    }
}
