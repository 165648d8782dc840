//! `--tags` and `--skip-tags`: selects the steps to run.

/// The tag selection of a run.
#[derive(Debug, Clone, Default)]
pub struct Selection {
    /// `--tags`; empty means `all`.
    pub only: Vec<String>,
    /// `--skip-tags`.
    pub skip: Vec<String>,
}

/// Tags that have a meaning even if no task has them.
const SPECIAL_TAGS: [&str; 5] = ["all", "always", "never", "tagged", "untagged"];

impl Selection {
    /// Returns each tag of the selection, other than the special ones, with the option that names
    /// it.
    pub(crate) fn explicit_tags(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let only = self.only.iter().map(|tag| ("--tags", tag.as_str()));
        let skip = self.skip.iter().map(|tag| ("--skip-tags", tag.as_str()));
        only.chain(skip).filter(|(_, tag)| !tag.is_empty() && !SPECIAL_TAGS.contains(tag))
    }

    /// Returns true if something with these tags is selected.
    pub fn selects(&self, tags: &[String]) -> bool {
        let has = |wanted: &[String], name: &str| wanted.iter().any(|w| w == name);
        let has_any_of = |wanted: &[String]| wanted.iter().any(|w| tags.contains(w));
        let tagged = tags.iter().any(|t| t != "untagged");
        let is_in_selected_class =
            self.only.is_empty() || has(&self.only, "all") || has(&self.only, "tagged") && tagged;
        let wanted = has(tags, "always")
            || has_any_of(&self.only)
            || is_in_selected_class && !has(tags, "never")
            || has(&self.only, "untagged") && tags.is_empty();
        let skipped = has_any_of(&self.skip)
            || has(&self.skip, "all") && !has(tags, "always")
            || has(&self.skip, "tagged") && tagged
            || has(&self.skip, "untagged") && tags.is_empty();
        wanted && !skipped
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selects_as_documented() {
        let takes = |only: &[&str], skip: &[&str], tags: &[&str]| {
            let texts = |list: &[&str]| list.iter().map(|t| t.to_string()).collect::<Vec<_>>();
            Selection { only: texts(only), skip: texts(skip) }.selects(&texts(tags))
        };
        for (only, skip, tags, expected) in [
            (&[][..], &[][..], &[][..], true),
            (&[], &[], &["never"], false),
            (&[], &[], &["never", "always"], true),
            (&["a"], &[], &["never", "always"], true),
            (&["never"], &["tagged"], &["never"], false),
            (&["a"], &[], &["a", "never"], true),
            (&["never"], &[], &["never"], true),
            (&["a"], &[], &["b"], false),
            (&["a"], &[], &[], false),
            (&["a"], &[], &["always"], true),
            (&["a"], &["always"], &["always"], false),
            (&["tagged"], &[], &["b"], true),
            (&["tagged"], &[], &[], false),
            (&["untagged"], &[], &[], true),
            (&["untagged"], &[], &["b"], false),
            (&["all"], &[], &["never"], false),
            (&[], &["a"], &["a", "b"], false),
            (&[], &["tagged"], &["b"], false),
            (&[], &["untagged"], &[], false),
        ] {
            assert_eq!(
                takes(only, skip, tags),
                expected,
                "tags {only:?} skip {skip:?} of {tags:?}"
            );
        }
    }
}
