//! The target list, `tests/conformance/targets`, and its sharding.

/// An entry in the target list.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Target {
    pub(crate) name: String,
    /// Extra Debian packages for the target's host.
    pub(crate) packages: Vec<String>,
    pub(crate) expected: Expected,
}

impl Target {
    /// Parses a line of the list.
    pub(crate) fn parse(line: &str) -> Target {
        let (target, expected) = match line.split_once("  ") {
            None => (line, Expected::Passes),
            Some((target, rest)) => {
                let (kind, why) = rest.trim().split_once(": ").unwrap_or((rest.trim(), ""));
                (
                    target,
                    if kind == "fails" {
                        Expected::Fails(why.into())
                    } else {
                        Expected::Excluded(why.into())
                    },
                )
            }
        };
        let mut words = target.split('+').map(str::to_owned);
        Target { name: words.next().unwrap_or_default(), packages: words.collect(), expected }
    }

    /// Returns the target's collection (`None` for ansible-core) and its name within the
    /// collection.
    pub(crate) fn split_name(&self) -> (Option<(&str, &str)>, &str) {
        match self.name.splitn(3, '.').collect::<Vec<_>>()[..] {
            [namespace, collection, name] => (Some((namespace, collection)), name),
            _ => (None, &self.name),
        }
    }

    /// Identifies the kind of host that the target needs: its collection, which implies an Ansible
    /// installation, and its extra packages.
    pub(crate) fn host_kind(&self) -> (Option<(&str, &str)>, &[String]) {
        (self.split_name().0, &self.packages)
    }
}

/// A target's expected result.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Expected {
    Passes,
    Fails(String),
    Excluded(String),
    Unlisted,
}

/// Parses the target list.
pub(crate) fn parse_list(text: &str) -> Vec<Target> {
    text.lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .map(Target::parse)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn list_declares_expected_results() {
        let listed = parse_list("# c\na\nb  fails: why: so\n\nc.d.e+f+g  left out: net\n");
        let of = |name: &str, packages: &[&str], expected| Target {
            name: name.into(),
            packages: packages.iter().map(|&p| p.into()).collect(),
            expected,
        };
        let expected = [
            of("a", &[], Expected::Passes),
            of("b", &[], Expected::Fails("why: so".into())),
            of("c.d.e", &["f", "g"], Expected::Excluded("net".into())),
        ];
        assert_eq!(listed, expected);
        assert_eq!(listed[2].split_name(), (Some(("c", "d")), "e"));
    }
}
