//! Which facts a task asks for: the words of `gather_subset`, and how they combine.

use super::Subset;

/// What has to be known to find other facts, and is told with them, also where it was refused by name.
const NEEDS: [(&str, &[&str]); 4] = [
    ("hardware", &["platform"]),
    ("network", &["distribution", "platform"]),
    ("pkg_mgr", &["distribution"]),
    ("service_mgr", &["distribution", "platform"]),
];

/// Returns the parts of the `min` subset that the subset `name` depends on.
pub(super) fn needs(name: &str) -> &'static [&'static str] {
    NEEDS.iter().find(|(needy, _)| *needy == name).map_or(&[], |(_, needs)| needs)
}

/// What `gather_subset` asks for.
#[derive(Debug, Clone)]
pub struct Choice {
    wanted: Vec<Subset>,
    /// The only parts of the least group that are wanted; `None` for all.
    parts: Option<Vec<String>>,
    refused: Vec<String>,
    /// Parts of the least group that others need.
    needed: Vec<&'static str>,
}

impl Choice {
    /// Parses the entries of `gather_subset`.
    ///
    /// # Errors
    /// The first name that is not known.
    pub fn of(names: &[String]) -> Result<Choice, String> {
        let wanted = Subset::chosen(names)?;
        let parts = Subset::parts(names).map(|parts| parts.into_iter().map(str::to_owned).collect::<Vec<_>>());
        // What is asked for by its own name is not refused.
        let refused = names.iter().filter_map(|name| name.strip_prefix('!')).filter(|name| !names.iter().any(|other| other == name));
        let refused: Vec<String> = refused.filter(|name| *name != "all" && !super::GROUPS.contains(name)).map(str::to_owned).collect();
        let is_found = |name: &str| match (name, &parts) {
            ("hardware", _) => wanted.contains(&Subset::Hardware),
            ("network", _) => wanted.contains(&Subset::Network),
            (name, Some(parts)) => parts.iter().any(|part| part == name),
            (name, None) => wanted.contains(&Subset::Min) && !refused.iter().any(|refused| refused == name),
        };
        let needed = NEEDS.iter().filter(|(name, _)| is_found(name)).flat_map(|(_, needs)| needs.iter().copied()).collect();
        Ok(Choice { wanted, parts, refused, needed })
    }

    /// The groups to gather: of each only what [`Choice::holds`] is told.
    pub fn groups(&self) -> Vec<Subset> {
        super::ALL.into_iter().filter(|subset| self.wanted.contains(subset) || *subset == Subset::Min && !self.needed.is_empty()).collect()
    }

    /// Whether a fact of a group is asked for.
    pub fn holds(&self, group: Subset, fact: &str) -> bool {
        let is_least = group == Subset::Min;
        let is_own = |part: &str| Subset::is_own(fact, part);
        let is_wanted = match &self.parts {
            Some(parts) if is_least => parts.iter().any(|part| is_own(part)),
            _ => self.wanted.contains(&group),
        };
        // The same name may begin facts of another group.
        let is_refused = self.refused.iter().any(|part| Subset::named(part) == Some(group) && is_own(part));
        is_wanted && !is_refused || is_least && self.needed.iter().any(|part| is_own(part))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_and_how_they_combine() {
        const FACTS: [(Subset, &str); 9] = [
            (Subset::Min, "date_time"),
            (Subset::Min, "distribution"),
            (Subset::Min, "env"),
            (Subset::Min, "hostname"),
            (Subset::Min, "pkg_mgr"),
            (Subset::Hardware, "mounts"),
            (Subset::Hardware, "memtotal_mb"),
            (Subset::Network, "default_ipv4"),
            (Subset::Virtual, "virtualization_type"),
        ];
        for (names, told) in [
            ("all", "date_time distribution env hostname pkg_mgr mounts memtotal_mb default_ipv4 virtualization_type"),
            ("all !date_time", "distribution env hostname pkg_mgr mounts memtotal_mb default_ipv4 virtualization_type"),
            ("all !mounts !env", "date_time distribution hostname pkg_mgr memtotal_mb default_ipv4 virtualization_type"),
            ("all !facter !ohai", "date_time distribution env hostname pkg_mgr mounts memtotal_mb default_ipv4 virtualization_type"),
            ("!date_time", "distribution env hostname pkg_mgr"),
            ("!all", "date_time distribution env hostname pkg_mgr"),
            ("!all !date_time", "distribution env hostname pkg_mgr"),
            ("!all !min pkg_mgr", "distribution pkg_mgr"),
            ("!all !min virtual", "virtualization_type"),
            ("!all !min network", "distribution hostname default_ipv4"),
            ("!all !min env date_time !date_time", "date_time env"),
            ("all !hardware !distribution", "date_time distribution env hostname pkg_mgr default_ipv4 virtualization_type"),
            ("!distribution !pkg_mgr !service_mgr", "date_time env hostname"),
            ("!min", ""),
        ] {
            let names: Vec<String> = names.split(' ').map(str::to_owned).collect();
            let choice = Choice::of(&names).expect("known names");
            let groups = choice.groups();
            let held = FACTS.iter().filter(|(group, fact)| groups.contains(group) && choice.holds(*group, fact)).map(|(_, fact)| *fact);
            assert_eq!(held.collect::<Vec<_>>().join(" "), told, "{names:?}");
        }
        assert!(Choice::of(&["!dat_time".to_owned()]).is_err());
    }
}
