//! Patterns that select or exclude members:
//! <https://www.gnu.org/software/tar/manual/html_section/wildcards.html>

use protocol::wildcard;

/// How a pattern is matched. `None` stands for the default, which differs between selecting and
/// excluding.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct MatchOptions {
    pub(super) wildcards: Option<bool>,
    pub(super) anchored: Option<bool>,
    pub(super) wildcards_stop_at_slash: bool,
    pub(super) ignore_case: bool,
}

#[derive(Debug)]
pub(super) struct NamePattern {
    pub(super) text: String,
    matching: MatchOptions,
    is_exclusion: bool,
}

impl NamePattern {
    pub(super) fn for_include(text: &str, matching: MatchOptions) -> NamePattern {
        NamePattern { text: text.trim_end_matches('/').to_owned(), matching, is_exclusion: false }
    }

    pub(super) fn for_exclude(text: &str, matching: MatchOptions) -> NamePattern {
        NamePattern { is_exclusion: true, ..NamePattern::for_include(text, matching) }
    }

    /// Returns true if the pattern matches the name or one of its parent directories.
    pub(super) fn matches(&self, name: &str) -> bool {
        let fold_case = |text: &str| {
            if self.matching.ignore_case { text.to_lowercase() } else { text.to_owned() }
        };
        let (pattern, name) = (fold_case(&self.text), fold_case(name));
        let slashes = || name.match_indices('/').map(|(at, _)| at);
        let is_anchored = self.matching.anchored.unwrap_or(!self.is_exclusion);
        let mut starts =
            std::iter::once(0).chain(slashes().map(|at| at + 1).filter(|_| !is_anchored));
        starts.any(|start| {
            slashes()
                .chain([name.len()])
                .filter(|end| *end > start)
                .any(|end| self.matches_whole(&pattern, &name[start..end]))
        })
    }

    /// Matches the whole of `name`, literally or as a glob, according to the matching options.
    fn matches_whole(&self, pattern: &str, name: &str) -> bool {
        if !self.matching.wildcards.unwrap_or(self.is_exclusion) {
            return pattern == name;
        }
        let depth = |text: &str| text.matches('/').count();
        (!self.matching.wildcards_stop_at_slash || depth(pattern) == depth(name))
            // Unlike Python, tar also negates a set with `^`.
            && wildcard::matches(&pattern.replace("[^", "[!"), name)
    }
}
