//! Which versions of collections fit together.

use super::api::{Api, Release};
use super::lock::Locked;
use super::version::{self, Range};
use super::{in_parallel, shown_list};
use crate::error::{Diagnostic, Result};
use semver::Version;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// How many versions are tried before the search ends.
const STEPS: usize = 20_000;

/// What somebody wants of a collection.
#[derive(Debug, Clone)]
pub struct Want {
    /// Its name.
    pub name: String,
    /// Which versions.
    pub range: Range,
    /// Who wants it.
    pub by: String,
}

/// A version that was chosen.
#[derive(Debug, Clone)]
pub struct Choice {
    /// The version.
    pub version: Version,
    /// What it needs.
    pub dependencies: BTreeMap<String, String>,
    /// What its server says of it, and which that is; none for what is locked, installed or not on Galaxy.
    pub release: Option<(Arc<Release>, Arc<Api>)>,
}

/// What servers were asked already.
/// A server, and the versions that it has of a collection.
type Listed = (Arc<Api>, Arc<Vec<Version>>);
type Lists = HashMap<String, Result<Option<Listed>>>;
type Releases = HashMap<(String, Version), Result<Option<(Arc<Release>, Arc<Api>)>>>;

/// The search, with what servers have said so far.
pub struct Solver<'a> {
    /// The servers that may have a collection, in order.
    pub servers: &'a (dyn Fn(&str) -> Result<Vec<Arc<Api>>> + Sync),
    /// Versions that are kept where they fit.
    pub preferred: &'a [Locked],
    /// Whether previews are taken.
    pub previews: bool,
    /// Whether dependencies are left out.
    pub alone: bool,
    /// Whether collections are taken that are for other versions of ansible-core.
    pub any_ansible: bool,
    lists: Mutex<Lists>,
    releases: Mutex<Releases>,
    /// Why the first way did not lead on: it went by the newest versions, so it is the one to tell of.
    conflict: Mutex<Option<Box<Diagnostic>>>,
    steps: Mutex<usize>,
}

impl<'a> Solver<'a> {
    /// Creates a version solver with empty caches.
    pub fn new(servers: &'a (dyn Fn(&str) -> Result<Vec<Arc<Api>>> + Sync), preferred: &'a [Locked], previews: bool) -> Solver<'a> {
        let (lists, releases, conflict, steps) = Default::default();
        Solver { servers, preferred, previews, alone: false, any_ansible: false, lists, releases, conflict, steps }
    }

    /// Returns a version of each collection that is wanted, and of all that they need. `fixed` are there already.
    ///
    /// # Errors
    /// Wants that contradict each other, with who has them; collections that no server has.
    pub fn solve(&self, wants: Vec<Want>, fixed: BTreeMap<String, Choice>) -> Result<BTreeMap<String, Choice>> {
        self.ask_ahead(&wants, &fixed);
        let (mut wants, mut chosen) = (wants, fixed);
        for want in &wants {
            if let Some(fixed) = chosen.get(&want.name).filter(|fixed| !want.range.allows(&fixed.version, true)) {
                return Err(self.contradiction(&want.name, &wants, std::slice::from_ref(&fixed.version)));
            }
        }
        if self.step(&mut wants, &mut chosen)? {
            return Ok(chosen);
        }
        let conflict = locked(&self.conflict).take();
        Err(conflict.unwrap_or_else(|| Box::new(Diagnostic::input("no versions of the collections fit together"))))
    }

    /// Prefetches, in parallel, the metadata of the best versions and of their dependencies, so that the search itself rarely waits.
    fn ask_ahead(&self, wants: &[Want], fixed: &BTreeMap<String, Choice>) {
        let mut seen: BTreeSet<String> = fixed.keys().cloned().collect();
        let mut wave: Vec<Want> = wants.to_vec();
        while !wave.is_empty() {
            wave.retain(|want| seen.insert(want.name.clone()));
            let found = in_parallel(&wave, |want| {
                let ranges = [want.range.clone()];
                let best = |listed: bool| self.candidates(&want.name, &ranges, listed).ok()?.into_iter().next();
                let version = best(false).or_else(|| best(true))?;
                self.choice(&want.name, &version).ok()?.map(|choice| choice.dependencies)
            });
            let needs = found.into_iter().flatten().flatten().filter(|_| !self.alone);
            wave = needs.filter_map(|(name, range)| Some(Want { range: Range::parse(&range).ok()?, name, by: String::new() })).collect();
        }
    }

    /// Chooses versions for all wanted collections that have none yet, with backtracking. Returns false if no combination fits.
    fn step(&self, wants: &mut Vec<Want>, chosen: &mut BTreeMap<String, Choice>) -> Result<bool> {
        let Some(name) = wants.iter().map(|want| &want.name).find(|name| !chosen.contains_key(*name)).cloned() else { return Ok(true) };
        let ranges: Vec<Range> = wants.iter().filter(|want| want.name == name).map(|want| want.range.clone()).collect();
        let mut tried = BTreeSet::new();
        // What needs no list comes first, and usually suffices.
        for listed in [false, true] {
            for version in self.candidates(&name, &ranges, listed)? {
                if tried.insert(version.clone()) && self.follow(&name, &version, wants, chosen)? {
                    return Ok(true);
                }
            }
        }
        if tried.is_empty() {
            let known = self.list(&name)?.map(|(_, versions)| versions.to_vec()).unwrap_or_default();
            let why = self.contradiction(&name, wants, &known);
            locked(&self.conflict).get_or_insert(why);
        }
        Ok(false)
    }

    /// Tries one version of a collection and continues the search. Returns false, with `wants` and `chosen` restored, if that leads to no
    /// solution or the step limit is reached.
    fn follow(&self, name: &str, version: &Version, wants: &mut Vec<Want>, chosen: &mut BTreeMap<String, Choice>) -> Result<bool> {
        *locked(&self.steps) += 1;
        if *locked(&self.steps) > STEPS {
            return Ok(false);
        }
        let Some(choice) = self.choice(name, version)? else { return Ok(false) };
        let by = format!("{name} {version}");
        let required = choice.release.as_ref().and_then(|(release, _)| release.requires_ansible.as_deref());
        if let Some(why) = version::unsuited(required).filter(|_| !self.any_ansible) {
            locked(&self.conflict).get_or_insert_with(|| Box::new(unsuited(&by, &why)));
            return Ok(false);
        }
        let length = wants.len();
        for (needed, range) in choice.dependencies.iter().filter(|_| !self.alone) {
            let range =
                Range::parse(range).map_err(|why| Box::new(Diagnostic::input(format!("{by} needs `{needed}` in no version: {why}"))))?;
            wants.push(Want { name: needed.clone(), range, by: by.clone() });
        }
        let broken = wants[length..].iter().find_map(|need| {
            let other = chosen.get(&need.name)?;
            (!need.range.allows(&other.version, true)).then(|| (need.name.clone(), other.version.clone()))
        });
        if let Some((other, has)) = broken {
            let why = self.contradiction(&other, wants, &[has]);
            locked(&self.conflict).get_or_insert(why);
        } else {
            chosen.insert(name.to_owned(), choice);
            if self.step(wants, chosen)? {
                return Ok(true);
            }
            chosen.remove(name);
        }
        wants.truncate(length);
        Ok(false)
    }

    /// Returns the error that no version of a collection fits, listing who wants which range and the `known` versions.
    fn contradiction(&self, name: &str, wants: &[Want], known: &[Version]) -> Box<Diagnostic> {
        let by: Vec<String> =
            wants.iter().filter(|want| want.name == name).map(|want| format!("{} wants {}", want.by, want.range)).collect();
        let error = match (known, by.len()) {
            ([], _) => Diagnostic::input(format!("no galaxy server has the collection `{name}`")),
            (_, 1) => Diagnostic::input(format!("there is no such version of the collection `{name}`")),
            _ => Diagnostic::input(format!("no version of the collection `{name}` suits everybody who wants it")),
        };
        let error = by.into_iter().fold(error, Diagnostic::note);
        let shown = shown_list(known.iter().map(ToString::to_string));
        Box::new(match known {
            [] => error.hint("is the name right? Another server can be named by `source`, or in `server_list` of `ansible.cfg`"),
            [_] => error.note(format!("chosen is {shown}")),
            _ => error.note(format!("there are {shown}")),
        })
    }

    /// Returns the versions that all ranges allow, best first: from the server's list if `listed`, else only an exactly named or preferred
    /// version.
    fn candidates(&self, name: &str, ranges: &[Range], listed: bool) -> Result<Vec<Version>> {
        // Whoever names a preview wants it, whatever the others say.
        let names_preview = |range: &Range| range.exact().is_some_and(|exact| !exact.pre.is_empty());
        let previews = self.previews || ranges.iter().any(names_preview);
        let fits = |version: &Version| ranges.iter().all(|range| range.allows(version, previews));
        if let Some(exact) = ranges.iter().find_map(Range::exact) {
            let is_there = fits(exact) && self.choice(name, exact)?.is_some();
            return Ok(if is_there { vec![exact.clone()] } else { Vec::new() });
        }
        if !listed {
            let kept = self.preferred(name).and_then(|kept| version::parse(kept.version.as_deref()?));
            return Ok(kept.filter(|kept| ranges.iter().all(|range| range.allows(kept, true))).into_iter().collect());
        }
        let list = self.list(name)?.map(|(_, versions)| versions.to_vec()).unwrap_or_default();
        Ok(list.into_iter().filter(fits).collect())
    }

    /// Returns the locked or installed Galaxy entry of a collection, whose version is tried first.
    fn preferred(&self, name: &str) -> Option<&Locked> {
        self.preferred.iter().find(|locked| locked.name == name && locked.how == "galaxy")
    }

    /// Returns one version of a collection with its dependencies, from its preferred entry or else from a server; `None` if that version
    /// does not exist.
    fn choice(&self, name: &str, version: &Version) -> Result<Option<Choice>> {
        let kept = self.preferred(name).filter(|kept| kept.version.as_deref().and_then(version::parse).as_ref() == Some(version));
        if let Some(kept) = kept {
            return Ok(Some(Choice { version: version.clone(), dependencies: kept.dependencies.clone(), release: None }));
        }
        let found = self.release(name, version)?;
        Ok(found.map(|(release, api)| Choice {
            version: version.clone(),
            dependencies: release.dependencies.clone(),
            release: Some((release, api)),
        }))
    }

    /// Returns the versions of the first server that has the collection, newest first. Later servers are not asked: else whoever
    /// publishes a private name elsewhere with a higher version would be installed.
    fn list(&self, name: &str) -> Result<Option<Listed>> {
        if let Some(known) = locked(&self.lists).get(name) {
            return known.clone();
        }
        let ask = || {
            for api in (self.servers)(name)? {
                if let Some(mut versions) = api.versions(name)?.filter(|versions| !versions.is_empty()) {
                    versions.sort_by(|one, other| other.cmp(one));
                    versions.dedup();
                    return Ok(Some((api, Arc::new(versions))));
                }
            }
            Ok(None)
        };
        let found = ask();
        locked(&self.lists).insert(name.to_owned(), found.clone());
        found
    }

    /// Fetches and caches the metadata of one version from the first server that has the collection; `None` if that server lacks the
    /// version.
    fn release(&self, name: &str, version: &Version) -> Result<Option<(Arc<Release>, Arc<Api>)>> {
        let key = (name.to_owned(), version.clone());
        if let Some(known) = locked(&self.releases).get(&key) {
            return known.clone();
        }
        let ask = || {
            let listed = locked(&self.lists).get(name).cloned().transpose()?.flatten();
            let servers = match listed {
                Some((api, _)) => vec![api],
                None => (self.servers)(name)?,
            };
            for api in servers {
                if let Some(release) = api.release(name, &version.to_string())? {
                    return Ok(Some((Arc::new(release), api)));
                }
                // The first server that has the collection decides, whichever versions it has.
                if api.versions(name)?.is_some_and(|versions| !versions.is_empty()) {
                    return Ok(None);
                }
            }
            Ok(None)
        };
        let found = ask();
        locked(&self.releases).insert(key, found.clone());
        found
    }
}

/// The error for a collection that is for other versions of ansible-core.
pub(super) fn unsuited(name: &str, why: &str) -> Diagnostic {
    let error = Diagnostic::input(format!("the collection `{name}` is not installed: {why}"));
    error.hint("`collections_on_ansible_version_mismatch = ignore` in `ansible.cfg` takes it nevertheless")
}

/// Locks a mutex, even if it is poisoned.
fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // What a panicking thread left is whole: every change is one step.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
