//! The key `manifest` of `galaxy.yml`, which selects the files of an archive with directives in the
//! format of Python's `MANIFEST.in`.
//!
//! Source:
//! <https://docs.ansible.com/ansible/latest/dev_guide/developing_collections_distributing.html#manifest-directives>.

use super::Collection;
use protocol::wildcard;
use serde::Deserialize;

/// The directives that come before the user's.
const DEFAULT_INCLUDES: [&str; 11] = [
    "include meta/*.yml *.txt *.md *.rst *.license COPYING LICENSE",
    "graft .reuse",
    "graft LICENSES",
    "graft tests",
    "recursive-include docs *.rst *.yml *.yaml *.json *.j2 *.txt *.license",
    "recursive-include roles *.yml *.yaml *.json *.j2 *.license",
    "recursive-include playbooks *.yml *.yaml *.json *.license",
    "recursive-include changelogs *.yml *.yaml *.license",
    "recursive-include plugins/* *.py *.license",
    "recursive-include plugins/modules *.ps1 *.yml *.yaml",
    "recursive-include plugins/module_utils *.ps1 *.psm1 *.cs",
];

/// The plugin types whose documentation may be in YAML files.
const DOCUMENTED_PLUGIN_TYPES: [&str; 14] = [
    "become",
    "cache",
    "callback",
    "cliconf",
    "connection",
    "filter",
    "httpapi",
    "inventory",
    "lookup",
    "netconf",
    "shell",
    "strategy",
    "test",
    "vars",
];

/// The directives that come after the user's.
const DEFAULT_EXCLUDES: [&str; 3] = [
    "exclude galaxy.yml galaxy.yaml",
    "prune tests/output",
    "global-exclude /.* *.pyc *.pyo *.bak *~ *.swp",
];

/// The value of `manifest`.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Settings {
    directives: Vec<String>,
    omit_default_directives: bool,
}

/// One pattern of a directive. In patterns, `*` does not match a slash.
struct Rule {
    includes: bool,
    /// The components that the path must start with.
    prefix: Vec<String>,
    /// The components that the path must end with, anywhere below `prefix`. With `None`, `prefix`
    /// is the whole path.
    suffix: Option<Vec<String>>,
}

impl Rule {
    /// Returns true if the rule applies to a path, given as its components.
    fn matches(&self, path: &[&str]) -> bool {
        let all_match = |patterns: &[String], names: &[&str]| {
            patterns.len() == names.len()
                && patterns
                    .iter()
                    .zip(names)
                    .all(|(pattern, name)| wildcard::matches(pattern, name))
        };
        let Some(end) = &self.suffix else { return all_match(&self.prefix, path) };
        let Some((start, rest)) = path.split_at_checked(self.prefix.len()) else { return false };
        // At the top level, a pattern's leading slash matches the start of the path.
        let rest = if self.prefix.is_empty() { [&[""][..], rest].concat() } else { rest.to_vec() };
        let last = rest.len().checked_sub(end.len()).map(|offset| &rest[offset..]);
        all_match(&self.prefix, start) && last.is_some_and(|last| all_match(end, last))
    }
}

/// Parses a directive into a rule for each of its patterns.
fn parse_directive(directive: &str) -> Result<Vec<Rule>, String> {
    let words: Vec<&str> = directive.split_whitespace().collect();
    let components = |pattern: &str| pattern.split('/').map(str::to_owned).collect::<Vec<_>>();
    let includes =
        !matches!(words.first(), Some(word) if word.ends_with("exclude") || *word == "prune");
    // Ansible ignores `prune keys/` because of the trailing slash. Honour it, so that files that
    // the user meant to exclude are not published.
    let directory =
        |name: &str| components(if includes { name } else { name.trim_end_matches('/') });
    let exact_rule = |pattern: &&str| Rule { includes, prefix: components(pattern), suffix: None };
    // The pattern may start in the middle of a name: `global-exclude .key` matches `site.key`.
    let recursive_rule = |prefix: Vec<String>, pattern: &str| Rule {
        includes,
        prefix,
        suffix: Some(components(&format!("*{pattern}"))),
    };
    let is_action = |word: &str| word.ends_with("include") || !includes || word == "graft";
    Ok(match words.as_slice() {
        ["include" | "exclude", patterns @ ..] if !patterns.is_empty() => {
            patterns.iter().map(exact_rule).collect()
        }
        ["global-include" | "global-exclude", patterns @ ..] if !patterns.is_empty() => {
            patterns.iter().map(|pattern| recursive_rule(Vec::new(), pattern)).collect()
        }
        ["recursive-include" | "recursive-exclude", name, patterns @ ..]
            if !patterns.is_empty() =>
        {
            patterns.iter().map(|pattern| recursive_rule(directory(name), pattern)).collect()
        }
        ["graft" | "prune", name] => vec![recursive_rule(directory(name), "")],
        [pattern] if !is_action(pattern) => vec![exact_rule(pattern)],
        _ => return Err(format!("`{directive}` is not a valid directive")),
    })
}

/// Decides which files are packed.
pub(super) struct Directives(Vec<Rule>);

impl Directives {
    /// Parses the value of `manifest`, and adds the default directives unless it omits them.
    ///
    /// # Errors
    /// Returns a description of what is invalid.
    pub(super) fn parse(value: serde_yaml::Value, info: &Collection) -> Result<Directives, String> {
        let settings: Option<Settings> =
            serde_yaml::from_value(value).map_err(|error| error.to_string())?;
        let Settings { directives, omit_default_directives } = settings.unwrap_or_default();
        if !info.build_ignore.is_empty() {
            return Err("it cannot be combined with `build_ignore`".into());
        }
        if omit_default_directives && directives.is_empty() {
            return Err("with `omit_default_directives`, it needs `directives`".into());
        }
        let all: Vec<String> = if omit_default_directives {
            directives
        } else {
            let documentation = DOCUMENTED_PLUGIN_TYPES
                .map(|kind| format!("recursive-include plugins/{kind} *.yml *.yaml"));
            let license = info.license_file.iter().map(|file| format!("include {file}"));
            let archives = format!("exclude {}-{}-*.tar.gz", info.namespace, info.name);
            let default_includes =
                DEFAULT_INCLUDES.map(str::to_owned).into_iter().chain(documentation).chain(license);
            default_includes
                .chain(directives)
                .chain(DEFAULT_EXCLUDES.map(str::to_owned))
                .chain([archives])
                .collect()
        };
        let mut rules = Vec::new();
        for directive in &all {
            rules.extend(parse_directive(directive)?);
        }
        Ok(Directives(rules))
    }

    /// Returns true if the last rule that matches a file's relative path includes it.
    pub(super) fn includes(&self, path: &str) -> bool {
        let components: Vec<&str> = path.split('/').collect();
        self.0.iter().rev().find(|rule| rule.matches(&components)).is_some_and(|rule| rule.includes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILES: [&str; 9] = [
        ".env",
        "README.md",
        "galaxy.yml",
        "plugins/modules/a.py",
        "plugins/top.py",
        "roles/web/files/old/site.key",
        "roles/web/files/site.key",
        "roles/web/tasks/main.yml",
        "tests/output/log",
    ];

    fn packed(manifest: &str) -> Result<String, String> {
        let info = serde_yaml::from_str("{namespace: acme, name: tools}").unwrap();
        let directives = Directives::parse(serde_yaml::from_str(manifest).unwrap(), &info)?;
        Ok(FILES.into_iter().filter(|path| directives.includes(path)).collect::<Vec<_>>().join(" "))
    }

    /// The expected lists are those of `ansible-galaxy collection build`.
    #[test]
    fn directives_select_files() {
        for (manifest, expected) in [
            ("null", "README.md plugins/modules/a.py roles/web/tasks/main.yml"),
            (
                "directives: [graft roles, exclude roles/web/files/*.key, prune plugins]",
                "README.md roles/web/files/old/site.key roles/web/tasks/main.yml",
            ),
            (
                "directives: [global-include *, global-exclude .key]",
                "README.md plugins/modules/a.py plugins/top.py roles/web/tasks/main.yml",
            ),
            (
                "{omit_default_directives: true, directives: [.env, recursive-include roles old/*]}",
                ".env roles/web/files/old/site.key",
            ),
        ] {
            assert_eq!(packed(manifest).as_deref(), Ok(expected), "{manifest}");
        }
    }

    #[test]
    fn invalid_manifests_are_refused() {
        for manifest in [
            "directive: [prune keys]",
            "directives: [omit keys]",
            "directives: [exclude]",
            "directives: [prune a b]",
            "omit_default_directives: true",
        ] {
            assert!(packed(manifest).is_err(), "{manifest}");
        }
    }
}
