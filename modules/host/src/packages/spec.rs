//! Package specs for apt, as written in tasks: `nginx`, `nginx=1.22.*`, `nginx>=1.22`.

use super::dpkg::Installed;
use super::{Step, without_architecture};

/// A package name with an optional version constraint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Spec {
    pub(super) name: String,
    /// The version after `=` (true; may contain `*`) or after `>=` (false).
    pub(super) version: Option<(bool, String)>,
}

impl Spec {
    pub(super) fn parse(text: &str) -> Spec {
        if let Some((name, version)) = text.split_once(">=") {
            return Spec {
                name: name.trim().into(),
                version: Some((false, version.trim().into())),
            };
        }
        match text.split_once('=') {
            Some((name, version)) => {
                Spec { name: name.trim().into(), version: Some((true, version.trim().into())) }
            }
            None => Spec { name: text.trim().into(), version: None },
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
    pub(super) fn argument(&self) -> String {
        match &self.version {
            Some((true, version)) => format!("{}={version}", self.name),
            _ => self.name.clone(),
        }
    }

    pub(super) fn accepts(&self, version: &str) -> bool {
        match &self.version {
            None => true,
            Some((true, pattern)) => protocol::wildcard::matches(pattern, version),
            Some((false, minimum)) => super::other_managers::compare(version, minimum).is_ge(),
        }
    }

    /// Returns the package's name in `steps`. apt picks a foreign architecture if there is no
    /// native package.
    pub(super) fn name_in_steps<'a>(&'a self, steps: &'a [Step]) -> &'a str {
        let matching = steps
            .iter()
            .map(|step| step.name.as_str())
            .filter(|name| without_architecture(name) == self.name);
        matching.min_by_key(|name| name.len()).unwrap_or(&self.name)
    }

    /// Returns the installed version of the package with this name.
    pub(super) fn installed(&self, installed: &Installed) -> Option<String> {
        installed.versions.get(&self.name).cloned()
    }

    /// Returns true if the spec has no version and is not installed itself, but an installed
    /// package provides its name. That suffices only if no real package of that name is available.
    pub(super) fn is_provided(&self, installed: &Installed) -> bool {
        self.version.is_none()
            && self.installed(installed).is_none()
            && installed.provided.contains(without_architecture(&self.name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_with_versions() {
        assert_eq!(Spec::parse("curl").argument(), "curl");
        let spec = Spec::parse("nginx=1.22.*");
        assert_eq!(spec.argument(), "nginx=1.22.*");
        assert!(spec.accepts("1.22.1-9") && !spec.accepts("1.24.0"));
        let least = Spec::parse("nginx>=1.22");
        assert!(least.accepts("1.22.1-9") && !least.accepts("1.9"));
        assert_eq!(least.argument(), "nginx");
        let lookups = ["a", "a=1.2", "a=1.*", "a=2.*0-*", "a=1.?", "a>=1"]
            .map(|name| Spec::parse(name).needs_version_lookup());
        assert_eq!(lookups, [false, false, false, true, true, true]);
    }
}
