//! A change to one resource of a host, as shown in plans, diffs and results.

use crate::kind::NamedKind;
use crate::value::Value;
use crate::wildcard::matches;
use serde::{Deserialize, Serialize};

/// One resource that differs, or differed, from what a task declares.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Change {
    /// The action taken on the resource.
    pub action: Action,
    /// The kind of resource.
    pub kind: NamedKind,
    /// The resource's name: a path, unit name, package name or command line.
    pub name: String,
    /// The attributes that differ. File content is in the field `content`, as a string if it is
    /// text.
    pub fields: Vec<Field>,
    /// True if the task did not name the resource, as with a package that is installed as a
    /// dependency.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needed: bool,
    /// In a plan: a noun phrase for an earlier action that may create the same resource, or another
    /// in its place. The resource's prior state is then unknown, but its final state is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub brought_by: Option<String>,
    /// True if the new content goes where not every user of the host can read it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_private: bool,
}

/// What a change does to its resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    /// The resource does not exist yet.
    Create,
    /// The resource exists and differs.
    Update,
    /// The resource is removed.
    Delete,
    /// A command runs, with unpredictable effects.
    Run,
}

/// One attribute, before and after.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Field {
    /// The attribute's name: `content`, `mode`, `owner`, `enabled`, `state`, `version`, …
    pub name: String,
    /// The value on the host; null if there was none.
    pub before: Value,
    /// The declared value, which may be unknown until apply.
    pub after: Value,
    /// In a plan: which part of the text `after` contains, if the whole text is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial: Option<PartialContent>,
}

/// The known part of a text whose full content is known only after apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PartialContent {
    /// The lines that a task ensures, whatever else the text contains.
    Lines,
    /// The whole text, with `(known after apply)` in place of some values.
    Gaps,
}

/// A pattern that matches resources by kind and name, with `*` and `?` as wildcards.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ResourcePattern {
    /// The kind.
    pub kind: String,
    /// The name.
    pub name: String,
}

impl std::str::FromStr for ResourcePattern {
    type Err = String;

    fn from_str(text: &str) -> Result<ResourcePattern, String> {
        match text.trim().split_once(char::is_whitespace) {
            Some((kind, name)) => {
                Ok(ResourcePattern { kind: kind.to_owned(), name: name.trim().to_owned() })
            }
            None => {
                Err(format!("`{text}` is not of the form `KIND NAME`, such as `file /etc/motd`"))
            }
        }
    }
}

impl ResourcePattern {
    /// Returns true if both wildcard patterns match a resource's kind and name.
    pub fn matches_resource(&self, kind: &str, name: &str) -> bool {
        matches(&self.kind, kind) && self.matches_name(name)
    }

    /// Returns true if the name pattern matches `name`, whatever the kind.
    pub fn matches_name(&self, name: &str) -> bool {
        matches(&self.name, name)
    }
}

/// The resource kind of a package manager's package lists.
pub const PACKAGE_LISTS: &str = "package lists";

/// The suffix of a package's version in a plan that updates the lists first, because the apply
/// installs the newest version available then.
pub(crate) const OR_NEWER_SUFFIX: &str = " or newer";

impl Change {
    /// Creates a change without fields.
    pub fn new(action: Action, kind: impl Into<NamedKind>, name: impl Into<String>) -> Change {
        Change {
            action,
            kind: kind.into(),
            name: name.into(),
            fields: Vec::new(),
            needed: false,
            brought_by: None,
            is_private: false,
        }
    }
    /// Adds an attribute that differs.
    #[must_use]
    pub fn field(
        mut self,
        name: &str,
        before: impl Into<Value>,
        after: impl Into<Value>,
    ) -> Change {
        self.fields.push(Field {
            name: name.to_string(),
            before: before.into(),
            after: after.into(),
            partial: None,
        });
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_cover_kinds_and_names() {
        for (rule, covers) in
            [("file /etc/motd", true), ("* /etc/*", true), ("unit *", false), ("file /etc", false)]
        {
            assert_eq!(
                rule.parse::<ResourcePattern>()
                    .map(|rule| rule.matches_resource("file", "/etc/motd")),
                Ok(covers),
                "{rule}"
            );
        }
        assert!("/etc/motd".parse::<ResourcePattern>().is_err());
    }
}
