//! Resolves collection requirements to compatible versions.

use super::api::{Api, Release};
use super::lock::Locked;
use super::version::{self, Range};
use super::{abbreviated_list, parallel_map};
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use semver::Version;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex};

/// The maximum number of versions to try before giving up.
const MAX_STEPS: usize = 20_000;

/// A version constraint on a collection.
#[derive(Debug, Clone)]
pub(crate) struct Constraint {
    /// The collection's name.
    pub name: String,
    /// The allowed versions.
    pub range: Range,
    /// What requires it, for messages.
    pub by: String,
}

/// A chosen version of a collection.
#[derive(Debug, Clone)]
pub struct Choice {
    /// The version.
    pub version: Version,
    /// Its dependencies.
    pub dependencies: BTreeMap<String, String>,
    /// Its release metadata and server. `None` if it is locked, already installed or not on Galaxy.
    pub release: Option<(Arc<Release>, Arc<Api>)>,
}

/// A server, and the versions of a collection that it has.
type ServerVersions = (Arc<Api>, Arc<Vec<Version>>);
type VersionListCache = HashMap<String, Result<Option<ServerVersions>>>;
type ReleaseCache = HashMap<(String, Version), Result<Option<(Arc<Release>, Arc<Api>)>>>;

/// A backtracking version solver that caches server responses.
pub struct Solver<'a> {
    /// The servers that may have a collection, in order.
    pub servers: &'a (dyn Fn(&str) -> Result<Vec<Arc<Api>>> + Sync),
    /// Versions to keep if they satisfy the constraints.
    pub preferred: &'a [Locked],
    /// Whether to allow pre-releases.
    pub previews: bool,
    /// Whether to skip dependencies.
    pub alone: bool,
    /// Whether to accept collections that require a different ansible-core version.
    pub any_ansible: bool,
    version_lists: Mutex<VersionListCache>,
    releases: Mutex<ReleaseCache>,
    /// The first conflict found. It involves the newest versions, so it is the most useful one to
    /// report.
    conflict: Mutex<Option<Box<Diagnostic>>>,
    versions_tried: Mutex<usize>,
}

impl<'a> Solver<'a> {
    /// Creates a version solver with empty caches.
    pub fn new(
        servers: &'a (dyn Fn(&str) -> Result<Vec<Arc<Api>>> + Sync),
        preferred: &'a [Locked],
        allow_prereleases: bool,
    ) -> Solver<'a> {
        let (version_lists, releases, conflict, versions_tried) = Default::default();
        Solver {
            servers,
            preferred,
            previews: allow_prereleases,
            alone: false,
            any_ansible: false,
            version_lists,
            releases,
            conflict,
            versions_tried,
        }
    }

    /// Chooses a version of each required collection and all their dependencies. The versions in
    /// `fixed` are already decided.
    ///
    /// # Errors
    /// Fails if constraints conflict, naming their origins, or if no server has a collection.
    pub(crate) fn solve(
        &self,
        constraints: Vec<Constraint>,
        fixed: BTreeMap<String, Choice>,
    ) -> Result<BTreeMap<String, Choice>> {
        self.prefetch(&constraints, &fixed);
        let (mut constraints, mut chosen) = (constraints, fixed);
        for constraint in &constraints {
            if let Some(fixed) = chosen
                .get(&constraint.name)
                .filter(|fixed| !constraint.range.allows(&fixed.version, true))
            {
                return Err(self.conflict_error(
                    &constraint.name,
                    &constraints,
                    std::slice::from_ref(&fixed.version),
                ));
            }
        }
        if self.solve_remaining(&mut constraints, &mut chosen)? {
            return Ok(chosen);
        }
        let conflict = lock(&self.conflict).take();
        Err(conflict.unwrap_or_else(|| {
            Box::new(Diagnostic::input(
                "no compatible combination of collection versions was found",
            ))
        }))
    }

    /// Prefetches, in parallel, the metadata of the best versions and of their dependencies, so
    /// that the search itself rarely waits. Dependencies are skipped if `alone` is set.
    fn prefetch(&self, constraints: &[Constraint], fixed: &BTreeMap<String, Choice>) {
        let mut seen: BTreeSet<String> = fixed.keys().cloned().collect();
        let mut current_level: Vec<Constraint> = constraints.to_vec();
        while !current_level.is_empty() {
            current_level.retain(|constraint| seen.insert(constraint.name.clone()));
            let found = parallel_map(&current_level, |constraint| {
                let ranges = [constraint.range.clone()];
                let best = |use_version_list: bool| {
                    self.candidates(&constraint.name, &ranges, use_version_list)
                        .ok()?
                        .into_iter()
                        .next()
                };
                let version = best(false).or_else(|| best(true))?;
                self.choice(&constraint.name, &version).ok()?.map(|choice| choice.dependencies)
            });
            let dependencies = found.into_iter().flatten().flatten().filter(|_| !self.alone);
            current_level = dependencies
                .filter_map(|(name, range)| {
                    Some(Constraint { range: Range::parse(&range).ok()?, name, by: String::new() })
                })
                .collect();
        }
    }

    /// Chooses versions for the remaining collections, with backtracking. Returns false if no
    /// combination works.
    fn solve_remaining(
        &self,
        constraints: &mut Vec<Constraint>,
        chosen: &mut BTreeMap<String, Choice>,
    ) -> Result<bool> {
        let Some(name) = constraints
            .iter()
            .map(|constraint| &constraint.name)
            .find(|name| !chosen.contains_key(*name))
            .cloned()
        else {
            return Ok(true);
        };
        let ranges: Vec<Range> = constraints
            .iter()
            .filter(|constraint| constraint.name == name)
            .map(|constraint| constraint.range.clone())
            .collect();
        let mut tried = BTreeSet::new();
        // First try candidates that need no version list from the server; they usually suffice.
        for use_version_list in [false, true] {
            for version in self.candidates(&name, &ranges, use_version_list)? {
                if tried.insert(version.clone())
                    && self.try_version(&name, &version, constraints, chosen)?
                {
                    return Ok(true);
                }
            }
        }
        if tried.is_empty() {
            let available = self
                .available_versions(&name)?
                .map(|(_, versions)| versions.to_vec())
                .unwrap_or_default();
            let error = self.conflict_error(&name, constraints, &available);
            lock(&self.conflict).get_or_insert(error);
        }
        Ok(false)
    }

    /// Tries one version of a collection and continues the search. Returns false, with
    /// `constraints` and `chosen` restored, if that leads to no solution or the step limit is
    /// reached.
    fn try_version(
        &self,
        name: &str,
        version: &Version,
        constraints: &mut Vec<Constraint>,
        chosen: &mut BTreeMap<String, Choice>,
    ) -> Result<bool> {
        *lock(&self.versions_tried) += 1;
        if *lock(&self.versions_tried) > MAX_STEPS {
            return Ok(false);
        }
        let Some(choice) = self.choice(name, version)? else { return Ok(false) };
        let dependent = format!("{name} {version}");
        let required =
            choice.release.as_ref().and_then(|(release, _)| release.requires_ansible.as_deref());
        if let Some(why) = version::ansible_core_mismatch(required).filter(|_| !self.any_ansible) {
            lock(&self.conflict)
                .get_or_insert_with(|| Box::new(incompatible_core_error(&dependent, &why)));
            return Ok(false);
        }
        let previous_len = constraints.len();
        for (dependency, range) in choice.dependencies.iter().filter(|_| !self.alone) {
            let range = Range::parse(range).map_err(|why| {
                Box::new(Diagnostic::input(format!(
                    "{dependent} has an invalid version range for `{dependency}`: {why}"
                )))
            })?;
            constraints.push(Constraint { name: dependency.clone(), range, by: dependent.clone() });
        }
        let violated = constraints[previous_len..].iter().find_map(|constraint| {
            let other = chosen.get(&constraint.name)?;
            (!constraint.range.allows(&other.version, true))
                .then(|| (constraint.name.clone(), other.version.clone()))
        });
        if let Some((other, chosen_version)) = violated {
            let why = self.conflict_error(&other, constraints, &[chosen_version]);
            lock(&self.conflict).get_or_insert(why);
        } else {
            chosen.insert(name.to_owned(), choice);
            if self.solve_remaining(constraints, chosen)? {
                return Ok(true);
            }
            chosen.remove(name);
        }
        constraints.truncate(previous_len);
        Ok(false)
    }

    /// Returns the error for a collection with no suitable version, listing each constraint, its
    /// origin and the `available` versions.
    fn conflict_error(
        &self,
        name: &str,
        constraints: &[Constraint],
        available: &[Version],
    ) -> Box<Diagnostic> {
        let requirement_notes: Vec<String> = constraints
            .iter()
            .filter(|constraint| constraint.name == name)
            .map(|constraint| format!("{} requires {}", constraint.by, constraint.range))
            .collect();
        let error = match (available, requirement_notes.len()) {
            ([], _) => Diagnostic::input(format!("no galaxy server has the collection `{name}`")),
            (_, 1) => {
                Diagnostic::input(format!("there is no such version of the collection `{name}`"))
            }
            _ => Diagnostic::input(format!(
                "no version of the collection `{name}` satisfies all requirements"
            )),
        };
        let error = requirement_notes.into_iter().fold(error, Diagnostic::note);
        let version_list = abbreviated_list(available.iter().map(ToString::to_string));
        Box::new(match available {
            [] => error.hint("check the name. To use another server, set `source`, or `server_list` in `ansible.cfg`"),
            [_] => error.note(format!("selected: {version_list}")),
            _ => error.note(format!("available versions: {version_list}")),
        })
    }

    /// Returns the versions that all ranges allow, best first: from the server's list if
    /// `use_version_list` is true, and otherwise only a pinned or preferred version.
    fn candidates(
        &self,
        name: &str,
        ranges: &[Range],
        use_version_list: bool,
    ) -> Result<Vec<Version>> {
        // Pinning a pre-release allows pre-releases for the other ranges too.
        let pins_prerelease =
            |range: &Range| range.exact().is_some_and(|exact| !exact.pre.is_empty());
        let allow_prereleases = self.previews || ranges.iter().any(pins_prerelease);
        let satisfies_all =
            |version: &Version| ranges.iter().all(|range| range.allows(version, allow_prereleases));
        if let Some(exact) = ranges.iter().find_map(Range::exact) {
            let is_available = satisfies_all(exact) && self.choice(name, exact)?.is_some();
            return Ok(if is_available { vec![exact.clone()] } else { Vec::new() });
        }
        if !use_version_list {
            let preferred = self
                .preferred(name)
                .and_then(|preferred| version::parse(preferred.version.as_deref()?));
            return Ok(preferred
                .filter(|preferred| ranges.iter().all(|range| range.allows(preferred, true)))
                .into_iter()
                .collect());
        }
        let list = self
            .available_versions(name)?
            .map(|(_, versions)| versions.to_vec())
            .unwrap_or_default();
        Ok(list.into_iter().filter(satisfies_all).collect())
    }

    /// Returns the locked or installed Galaxy entry of a collection, whose version is tried first.
    fn preferred(&self, name: &str) -> Option<&Locked> {
        self.preferred.iter().find(|locked| locked.name == name && locked.how == "galaxy")
    }

    /// Returns one version of a collection with its dependencies, from its preferred entry or else
    /// from a server. Returns `None` if that version does not exist.
    fn choice(&self, name: &str, version: &Version) -> Result<Option<Choice>> {
        let preferred_entry = self.preferred(name).filter(|preferred_entry| {
            preferred_entry.version.as_deref().and_then(version::parse).as_ref() == Some(version)
        });
        if let Some(preferred_entry) = preferred_entry {
            return Ok(Some(Choice {
                version: version.clone(),
                dependencies: preferred_entry.dependencies.clone(),
                release: None,
            }));
        }
        let found = self.release(name, version)?;
        Ok(found.map(|(release, api)| Choice {
            version: version.clone(),
            dependencies: release.dependencies.clone(),
            release: Some((release, api)),
        }))
    }

    /// Returns the versions on the first server that has the collection, newest first. Later
    /// servers are ignored to prevent dependency confusion, in which someone publishes a private
    /// name elsewhere with a higher version.
    fn available_versions(&self, name: &str) -> Result<Option<ServerVersions>> {
        if let Some(cached) = lock(&self.version_lists).get(name) {
            return cached.clone();
        }
        let fetch = || {
            for api in (self.servers)(name)? {
                if let Some(mut versions) =
                    api.versions(name)?.filter(|versions| !versions.is_empty())
                {
                    versions.sort_by(|a, b| b.cmp(a));
                    versions.dedup();
                    return Ok(Some((api, Arc::new(versions))));
                }
            }
            Ok(None)
        };
        let found = fetch();
        lock(&self.version_lists).insert(name.to_owned(), found.clone());
        found
    }

    /// Fetches and caches the metadata of one version from the first server that has the
    /// collection. Returns `None` if that server lacks the version.
    fn release(&self, name: &str, version: &Version) -> Result<Option<(Arc<Release>, Arc<Api>)>> {
        let key = (name.to_owned(), version.clone());
        if let Some(cached) = lock(&self.releases).get(&key) {
            return cached.clone();
        }
        let fetch = || {
            let cached_list = lock(&self.version_lists).get(name).cloned().transpose()?.flatten();
            let servers = match cached_list {
                Some((api, _)) => vec![api],
                None => (self.servers)(name)?,
            };
            for api in servers {
                if let Some(release) = api.release(name, &version.to_string())? {
                    return Ok(Some((Arc::new(release), api)));
                }
                // Only the first server that has the collection is used, even if it lacks this
                // version.
                if api.versions(name)?.is_some_and(|versions| !versions.is_empty()) {
                    return Ok(None);
                }
            }
            Ok(None)
        };
        let found = fetch();
        lock(&self.releases).insert(key, found.clone());
        found
    }
}

/// Returns the error for a collection that requires a different ansible-core version.
pub(super) fn incompatible_core_error(name: &str, why: &str) -> Diagnostic {
    let error = Diagnostic::input(format!("the collection `{name}` cannot be installed: {why}"));
    let error = error.hint(
        "`ansible_core_version` in the `[engine]` section of `ansible.cfg` selects another version of ansible-core",
    );
    error.hint(
        "`collections_on_ansible_version_mismatch = ignore` in `ansible.cfg` installs it anyway",
    )
}
