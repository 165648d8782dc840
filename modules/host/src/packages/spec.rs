//! Package specs for apt, as written in tasks: `nginx`, `nginx=1.22.*`, `nginx>=1.22`.

use super::dpkg::DpkgDatabase;
use super::{PackageStep, without_architecture};

/// A package name with an optional version constraint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PackageSpec {
    pub(super) name: String,
    /// The version after `=` (true; may contain `*`) or after `>=` (false).
    pub(super) version: Option<(bool, String)>,
}

impl PackageSpec {
    pub(super) fn parse(text: &str) -> PackageSpec {
        if let Some((name, version)) = text.split_once(">=") {
            return PackageSpec {
                name: name.trim().into(),
                version: Some((false, version.trim().into())),
            };
        }
        match text.split_once('=') {
            Some((name, version)) => PackageSpec {
                name: name.trim().into(),
                version: Some((true, version.trim().into())),
            },
            None => PackageSpec { name: text.trim().into(), version: None },
        }
    }

    /// Returns true if the version cannot be passed to apt-get, which does not support `>=` and
    /// reliably handles only a single trailing `*`.
    pub(super) fn needs_version_lookup(&self) -> bool {
        match &self.version {
            Some((true, pattern)) => {
                pattern.strip_suffix('*').unwrap_or(pattern).contains(['*', '?', '['])
            }
            other => other.is_some(),
        }
    }

    /// Returns true for a spec such as `nginx=1.22.*`.
    pub(super) fn has_version_pattern(&self) -> bool {
        matches!(&self.version, Some((true, pattern)) if pattern.contains(['*', '?', '[']))
    }

    /// Returns the spec as a task writes it: `name`, `name=version` or `name>=version`.
    pub(super) fn as_written(&self) -> String {
        match &self.version {
            Some((exact, version)) => {
                format!("{}{}{version}", self.name, if *exact { "=" } else { ">=" })
            }
            None => self.name.clone(),
        }
    }

    /// Returns the argument for apt-get: `name=version` for an exact version, otherwise the name
    /// alone.
    pub(super) fn apt_argument(&self) -> String {
        match &self.version {
            Some((true, version)) => format!("{}={version}", self.name),
            _ => self.name.clone(),
        }
    }

    pub(super) fn accepts(&self, version: &str) -> bool {
        match &self.version {
            None => true,
            Some((true, pattern)) => protocol::wildcard::matches(pattern, version),
            Some((false, minimum)) => {
                protocol::model::version::compare_debian_versions(version, minimum).is_ge()
            }
        }
    }

    /// Returns the package's name in `steps`. apt picks a foreign architecture if there is no
    /// native package.
    pub(super) fn name_in_steps<'a>(&'a self, steps: &'a [PackageStep]) -> &'a str {
        let matching = steps
            .iter()
            .map(|step| step.name.as_str())
            .filter(|name| without_architecture(name) == self.name);
        matching.min_by_key(|name| name.len()).unwrap_or(&self.name)
    }

    /// Returns the installed version of the package with this name.
    pub(super) fn installed_version(&self, installed: &DpkgDatabase) -> Option<String> {
        installed.versions.get(&self.name).cloned()
    }

    /// Returns true if the spec has no version and is not installed itself, but an installed
    /// package provides its name. That suffices only if no real package of that name is available.
    pub(super) fn is_provided(&self, installed: &DpkgDatabase) -> bool {
        self.version.is_none()
            && self.installed_version(installed).is_none()
            && installed.provided.contains(without_architecture(&self.name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_with_versions() {
        assert_eq!(PackageSpec::parse("curl").apt_argument(), "curl");
        let spec = PackageSpec::parse("nginx=1.22.*");
        assert_eq!(spec.apt_argument(), "nginx=1.22.*");
        assert!(spec.accepts("1.22.1-9") && !spec.accepts("1.24.0"));
        let least = PackageSpec::parse("nginx>=1.22");
        assert!(least.accepts("1.22.1-9") && !least.accepts("1.9"));
        assert_eq!(least.apt_argument(), "nginx");
        let lookups = ["a", "a=1.2", "a=1.*", "a=2.*0-*", "a=1.?", "a>=1"]
            .map(|name| PackageSpec::parse(name).needs_version_lookup());
        assert_eq!(lookups, [false, false, false, true, true, true]);
    }
}
