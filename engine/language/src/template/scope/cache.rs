//! Keeps what templates were rendered to, since thousands of hosts often see the same values.

use super::{Binding, Scope};
use crate::diagnostic::Result;
use crate::locks::{read, write};
use crate::source::Source;
use crate::yaml::Node;
use indexmap::IndexMap;
use modules::fast::HashMap;
use modules::value::Value;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::hash::{Hash, Hasher};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, RwLock};

/// How many results are kept of one template.
const KEPT: usize = 16;
/// After so many misses in a row, a template is rendered for each host without a look at the cache.
const PATIENCE: usize = 64;
/// How many templates are kept. Then the cache starts anew.
const TEMPLATES: usize = 10_000;

/// A template file with Jinja's options for it. A file that has changed is another key.
pub(crate) struct FileKey(pub(crate) Source, pub(crate) Vec<(&'static str, String)>);

impl Hash for FileKey {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.path().hash(state);
    }
}

impl PartialEq for FileKey {
    fn eq(&self, other: &FileKey) -> bool {
        self.1 == other.1 && self.0.path() == other.0.path() && (self.0.is(&other.0) || self.0.text() == other.0.text())
    }
}

impl Eq for FileKey {}

/// A template at its place in a playbook or an inventory.
pub(crate) struct NodeKey(pub(crate) Node);

impl Hash for NodeKey {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.address().hash(state);
    }
}

impl PartialEq for NodeKey {
    fn eq(&self, other: &NodeKey) -> bool {
        self.0.is(&other.0)
    }
}

impl Eq for NodeKey {}

/// A result of rendering.
pub(crate) trait Known: Clone {
    /// Returns false if only apply will tell the result.
    fn is_known(&self) -> bool;
}

impl Known for Value {
    fn is_known(&self) -> bool {
        self.first_unknown().is_none()
    }
}

/// The results of templates, which are found by a key.
pub(crate) struct RenderCache<S, T>(RwLock<HashMap<S, Results<T>>>);

impl<S, T> Default for RenderCache<S, T> {
    fn default() -> RenderCache<S, T> {
        RenderCache(RwLock::default())
    }
}

struct Results<T> {
    /// What each result depends on, and the result, the newest last.
    results: VecDeque<(Dependencies, T)>,
    misses: AtomicUsize,
}

/// The names that a rendering looked up.
#[derive(Default)]
struct Dependencies {
    /// Names of its own scope, and what they meant there.
    own: IndexMap<String, Option<Binding>>,
    /// Names of any host's scope, and the age of what hosts know under them.
    others: HashMap<String, u64>,
}

/// A rendering that runs.
struct Recording {
    scope: Arc<dyn Scope>,
    reads: Dependencies,
    /// Whether its result must not be kept, since it depends on more than names.
    is_uncacheable: bool,
}

/// Ends a recording, also where the rendering panics.
struct EndRecording;

impl Drop for EndRecording {
    fn drop(&mut self) {
        RECORDING.take();
    }
}

thread_local! {
    static RECORDING: RefCell<Option<Recording>> = const { RefCell::new(None) };
}

/// Keeps the result of the running template out of the cache, since it depends on more than names: on chance, the time, files or programs.
pub(crate) fn do_not_store() {
    RECORDING.with_borrow_mut(|recording| recording.iter_mut().for_each(|recording| recording.is_uncacheable = true));
}

/// Looks a name up, and records its binding as a dependency of the rendering that is being cached. `host` tells whether the scope is one of
/// `hostvars`.
pub(crate) fn lookup(scope: &Arc<dyn Scope>, host: bool, name: &str) -> Option<Binding> {
    let reads = RECORDING.with_borrow(|recording| recording.as_ref().is_some_and(|recording| !recording.is_uncacheable));
    // Asked for before the name: what changes meanwhile is newer.
    let age = if reads { scope.age(name) } else { None };
    let found = scope.lookup(name);
    if !reads {
        return found;
    }
    // `hostvars`: which hosts there are is as old as what they know.
    let shared = host || matches!(found, Some(Binding::Scopes(_)));
    RECORDING.with_borrow_mut(|recording| {
        let Some(recording) = recording else { return };
        if shared {
            match age {
                Some(age) => _ = recording.reads.others.entry(name.to_owned()).or_insert(age),
                None => recording.is_uncacheable = true,
            }
        }
        if !host {
            match is_same_scope(&recording.scope, scope) {
                true => _ = recording.reads.own.entry(name.to_owned()).or_insert_with(|| found.clone()),
                false => recording.is_uncacheable = true,
            }
        }
    });
    found
}

fn is_same_scope(one: &Arc<dyn Scope>, other: &Arc<dyn Scope>) -> bool {
    std::ptr::addr_eq(Arc::as_ptr(one), Arc::as_ptr(other))
}

impl<S: Hash + Eq, T: Known> RenderCache<S, T> {
    /// Returns the template's cached result if every variable that it read is the same in `scope`; else calls `render` and caches the
    /// result if it may.
    pub(crate) fn of(&self, template: S, scope: &Arc<dyn Scope>, render: impl FnOnce() -> Result<T>) -> Result<T> {
        // A template within a template counts as a part of it.
        if RECORDING.with_borrow(Option::is_some) || !scope.may_cache() {
            return render();
        }
        // Nothing is rendered under the lock: that may take long, and come here again.
        let known = read(&self.0).get(&template).map(|known| known.of(scope).ok_or_else(|| known.is_useless()));
        match known {
            Some(Ok(result)) => return Ok(result),
            Some(Err(true)) => return render(),
            Some(Err(false)) | None => {}
        }
        RECORDING.set(Some(Recording { scope: scope.clone(), reads: Dependencies::default(), is_uncacheable: false }));
        let end = EndRecording;
        let result = render();
        let recording = RECORDING.take();
        drop(end);
        if let (Ok(result), Some(Recording { reads, is_uncacheable, .. })) = (&result, recording) {
            self.keep(template, Some((reads, result.clone())).filter(|(_, result)| !is_uncacheable && result.is_known()));
        }
        result
    }

    /// Adds a result to a template's cache entry (`None`: it is not cacheable), evicting old ones. After `PATIENCE` misses in a row the
    /// entry is emptied.
    fn keep(&self, template: S, result: Option<(Dependencies, T)>) {
        let mut all = write(&self.0);
        if all.len() >= TEMPLATES {
            all.clear();
        }
        let known = all.entry(template).or_insert_with(|| Results { results: VecDeque::new(), misses: AtomicUsize::new(0) });
        match known.misses.load(Ordering::Relaxed) < PATIENCE {
            true => known.results.extend(result),
            // This was the last time: what hosts know is not held any longer.
            false => known.results = VecDeque::new(),
        }
        if known.results.len() > KEPT {
            known.results.pop_front();
        }
    }
}

impl<T: Known> Results<T> {
    /// Returns the cached result whose dependencies hold in `scope`, and counts the hit or miss.
    fn of(&self, scope: &Arc<dyn Scope>) -> Option<T> {
        // Each name is looked up once, whatever it is compared with.
        let mut seen = Vec::new();
        let found = self.results.iter().rev().find(|(reads, _)| reads.hold_in(scope, &mut seen));
        match found {
            Some(_) => self.misses.store(0, Ordering::Relaxed),
            None => _ = self.misses.fetch_add(1, Ordering::Relaxed),
        }
        found.map(|(_, result)| result.clone())
    }

    /// Returns true if so many hosts have missed that the template is rendered for each from now on.
    fn is_useless(&self) -> bool {
        self.misses.load(Ordering::Relaxed) > PATIENCE
    }
}

impl Dependencies {
    /// Returns true if the names mean the same in another scope. What has been looked up in it before is in `seen`.
    fn hold_in<'a>(&'a self, scope: &Arc<dyn Scope>, seen: &mut Vec<(&'a str, Option<Binding>)>) -> bool {
        let same = |(name, meant): (&'a String, &Option<Binding>)| {
            let at = seen.iter().position(|(known, _)| known == name).unwrap_or_else(|| {
                seen.push((name, scope.lookup(name)));
                seen.len() - 1
            });
            match (meant, &seen[at].1) {
                // Whether a name means nothing may be known only after apply.
                (None, None) => scope.open(name).is_none(),
                (Some(meant), Some(means)) => is_same(meant, means),
                _ => false,
            }
        };
        self.own.iter().all(same) && self.others.iter().all(|(name, age)| scope.age(name) == Some(*age))
    }
}

fn is_same(one: &Binding, other: &Binding) -> bool {
    match (one, other) {
        (Binding::Value(one), Binding::Value(other)) => one.is_identical(other),
        // What is read in it is noted beside it.
        (Binding::Source(one), Binding::Source(other)) => one.is(other),
        // `hostvars`: all hosts see the same, as old as it is.
        (Binding::Scopes(_), Binding::Scopes(_)) => true,
        _ => false,
    }
}
