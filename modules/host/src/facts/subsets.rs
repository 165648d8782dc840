//! Interprets `gather_subset` to select the facts that a task gathers.

use super::Subset;

/// The dependencies of each subset. They are returned along with it, even if they are excluded by
/// name.
const DEPENDENCIES: [(&str, &[&str]); 4] = [
    ("hardware", &["platform"]),
    ("network", &["distribution", "platform"]),
    ("pkg_mgr", &["distribution"]),
    ("service_mgr", &["distribution", "platform"]),
];

/// The selection of facts that `gather_subset` describes.
#[derive(Debug, Clone)]
pub struct FactSelection {
    wanted: Vec<Subset>,
    /// The selected parts of the `min` subset, or `None` for all of them.
    min_parts: Option<Vec<String>>,
    excluded: Vec<String>,
    /// The parts of the `min` subset that other selected facts depend on.
    dependencies: Vec<&'static str>,
}

impl FactSelection {
    /// Parses the entries of `gather_subset`.
    ///
    /// # Errors
    /// Fails on the first unknown name that is not an exclusion.
    pub fn of(names: &[String]) -> Result<FactSelection, String> {
        let wanted = Subset::from_gather_subset(names)?;
        let min_parts = Subset::selected_min_parts(names)
            .map(|parts| parts.into_iter().map(str::to_owned).collect::<Vec<_>>());
        // Including a name explicitly overrides its exclusion.
        let excluded = names
            .iter()
            .filter_map(|name| name.strip_prefix('!'))
            .filter(|name| !names.iter().any(|other| other == name));
        let excluded: Vec<String> = excluded
            .filter(|name| Subset::subset_of(name).is_some() && !super::SUBSET_NAMES.contains(name))
            .map(str::to_owned)
            .collect();
        let is_selected = |name: &str| match (name, &min_parts) {
            ("hardware", _) => wanted.contains(&Subset::Hardware),
            ("network", _) => wanted.contains(&Subset::Network),
            (name, Some(parts)) => parts.iter().any(|part| part == name),
            (name, None) => {
                wanted.contains(&Subset::Min) && !excluded.iter().any(|excluded| excluded == name)
            }
        };
        let dependencies = DEPENDENCIES
            .iter()
            .filter(|(name, _)| is_selected(name))
            .flat_map(|(_, required_parts)| required_parts.iter().copied())
            .collect();
        Ok(FactSelection { wanted, min_parts, excluded, dependencies })
    }

    /// Returns the subsets to gather. Filter their facts with [`FactSelection::includes`].
    pub fn subsets(&self) -> Vec<Subset> {
        super::ALL_SUBSETS
            .into_iter()
            .filter(|subset| {
                self.wanted.contains(subset)
                    || *subset == Subset::Min && !self.dependencies.is_empty()
            })
            .collect()
    }

    /// Returns true if a fact of the given subset is selected.
    pub fn includes(&self, subset: Subset, fact: &str) -> bool {
        let is_min_subset = subset == Subset::Min;
        let provides_fact = |part: &str| Subset::is_fact_directly_in_part(fact, part);
        let is_wanted = match &self.min_parts {
            Some(parts) if is_min_subset => parts.iter().any(|part| provides_fact(part)),
            _ => self.wanted.contains(&subset),
        };
        // Facts of another subset may have the same prefix.
        let is_excluded = self
            .excluded
            .iter()
            .any(|part| Subset::subset_of(part) == Some(subset) && provides_fact(part));
        is_wanted && !is_excluded
            || is_min_subset && self.dependencies.iter().any(|part| provides_fact(part))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subset_names_and_combinations() {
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
        for (names, reported) in [
            (
                "all",
                "date_time distribution env hostname pkg_mgr mounts memtotal_mb default_ipv4 virtualization_type",
            ),
            (
                "all !date_time",
                "distribution env hostname pkg_mgr mounts memtotal_mb default_ipv4 virtualization_type",
            ),
            (
                "all !mounts !env",
                "date_time distribution hostname pkg_mgr memtotal_mb default_ipv4 virtualization_type",
            ),
            (
                "all !facter !ohai",
                "date_time distribution env hostname pkg_mgr mounts memtotal_mb default_ipv4 virtualization_type",
            ),
            ("!date_time", "distribution env hostname pkg_mgr"),
            ("!all", "date_time distribution env hostname pkg_mgr"),
            ("!all !date_time", "distribution env hostname pkg_mgr"),
            ("!all !min pkg_mgr", "distribution pkg_mgr"),
            ("!all !min virtual", "virtualization_type"),
            ("!all !min network", "distribution hostname default_ipv4"),
            ("!all !min env date_time !date_time", "date_time env"),
            (
                "all !hardware !distribution",
                "date_time distribution env hostname pkg_mgr default_ipv4 virtualization_type",
            ),
            ("!distribution !pkg_mgr !service_mgr", "date_time env hostname"),
            ("!min", ""),
            ("!all !dat_time", "date_time distribution env hostname pkg_mgr"),
        ] {
            let names: Vec<String> = names.split(' ').map(str::to_owned).collect();
            let choice = FactSelection::of(&names).expect("known names");
            let groups = choice.subsets();
            let held = FACTS
                .iter()
                .filter(|(group, fact)| groups.contains(group) && choice.includes(*group, fact))
                .map(|(_, fact)| *fact);
            assert_eq!(held.collect::<Vec<_>>().join(" "), reported, "{names:?}");
        }
        assert!(FactSelection::of(&["dat_time".to_owned()]).is_err());
    }
}
