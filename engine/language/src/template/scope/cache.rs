//! Caches rendered templates, since thousands of hosts often have the same variable values.

use super::{Binding, Scope};
use crate::diagnostic::Result;
use crate::locks::{read, write};
use crate::source::Source;
use crate::yaml::Node;
use indexmap::IndexMap;
use protocol::hash_map::HashMap;
use protocol::value::Value;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::hash::{Hash, Hasher};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, RwLock};

/// Maximum number of cached results per template.
const MAX_RESULTS_PER_TEMPLATE: usize = 16;
/// After this many consecutive misses, a template bypasses the cache and is rendered for each host.
const MAX_CONSECUTIVE_MISSES: usize = 64;
/// Maximum number of cached templates. The cache is cleared when it is full.
const MAX_TEMPLATES: usize = 10_000;

/// A template file and its Jinja options. Changing the file changes the key.
pub(crate) struct FileKey(pub(crate) Source, pub(crate) Vec<(&'static str, String)>);

impl Hash for FileKey {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.path().hash(state);
    }
}

impl PartialEq for FileKey {
    fn eq(&self, other: &FileKey) -> bool {
        self.1 == other.1
            && self.0.path() == other.0.path()
            && (self.0.ptr_eq(&other.0) || self.0.text() == other.0.text())
    }
}

impl Eq for FileKey {}

/// A template identified by its node in a playbook or inventory.
pub(crate) struct NodeKey(pub(crate) Node);

impl Hash for NodeKey {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.address().hash(state);
    }
}

impl PartialEq for NodeKey {
    fn eq(&self, other: &NodeKey) -> bool {
        self.0.ptr_eq(&other.0)
    }
}

impl Eq for NodeKey {}

/// A render result.
pub(crate) trait RenderResult: Clone {
    /// Returns false if the result is unknown until apply.
    fn is_known(&self) -> bool;
}

impl RenderResult for Value {
    fn is_known(&self) -> bool {
        self.first_unknown().is_none()
    }
}

/// Returns true if a result is valid for every scope with the same variables. In `engine diff` (a
/// confined process), that includes unknown results, because they do not depend on the progress of
/// a plan.
fn is_reusable(result: &impl RenderResult) -> bool {
    result.is_known() || crate::confinement::is_active()
}

/// Cached render results, keyed by template.
pub(crate) struct RenderCache<S, T>(RwLock<HashMap<S, CacheEntry<T>>>);

impl<S, T> Default for RenderCache<S, T> {
    fn default() -> RenderCache<S, T> {
        RenderCache(RwLock::default())
    }
}

struct CacheEntry<T> {
    /// Each result with its dependencies, newest last.
    results: VecDeque<(Dependencies, T)>,
    misses: AtomicUsize,
}

/// The variables that a render looked up.
#[derive(Default)]
struct Dependencies {
    /// Variables in the render's own scope, and their bindings.
    variables: IndexMap<String, Option<Binding>>,
    /// Variables read through `hostvars`, and their version counters.
    hostvars_versions: HashMap<String, u64>,
}

/// A render in progress.
struct Recording {
    scope: Arc<dyn Scope>,
    reads: Dependencies,
    /// Whether the result depends on more than variables, and so must not be cached.
    is_uncacheable: bool,
}

/// Ends a recording, even if the render panics.
struct EndRecording;

impl Drop for EndRecording {
    fn drop(&mut self) {
        RECORDING.take();
    }
}

thread_local! {
    static RECORDING: RefCell<Option<Recording>> = const { RefCell::new(None) };
}

/// Prevents caching of the current render, because it depends on more than variables: randomness,
/// the time, files or programs.
pub(crate) fn mark_uncacheable() {
    RECORDING.with_borrow_mut(|recording| {
        recording.iter_mut().for_each(|recording| recording.is_uncacheable = true)
    });
}

/// Looks up a name, and records its binding as a dependency of the render being cached.
/// `is_hostvars` is true if the scope comes from `hostvars`.
pub(crate) fn lookup(scope: &Arc<dyn Scope>, is_hostvars: bool, name: &str) -> Option<Binding> {
    let is_recording = RECORDING.with_borrow(|recording| {
        recording.as_ref().is_some_and(|recording| !recording.is_uncacheable)
    });
    // Read the version before the value, so that a concurrent change invalidates the entry.
    let version = if is_recording { scope.age(name) } else { None };
    let binding = scope.lookup(name);
    if !is_recording {
        return binding;
    }
    // For `hostvars` itself, the version counter also covers the set of hosts.
    let is_cross_host = is_hostvars || matches!(binding, Some(Binding::Scopes(_)));
    RECORDING.with_borrow_mut(|recording| {
        let Some(recording) = recording else { return };
        if is_cross_host {
            match version {
                Some(version) => {
                    _ = recording.reads.hostvars_versions.entry(name.to_owned()).or_insert(version)
                }
                None => recording.is_uncacheable = true,
            }
        }
        if !is_hostvars {
            match is_same_scope(&recording.scope, scope) {
                true => {
                    _ = recording
                        .reads
                        .variables
                        .entry(name.to_owned())
                        .or_insert_with(|| binding.clone())
                }
                false => recording.is_uncacheable = true,
            }
        }
    });
    binding
}

fn is_same_scope(left: &Arc<dyn Scope>, right: &Arc<dyn Scope>) -> bool {
    std::ptr::addr_eq(Arc::as_ptr(left), Arc::as_ptr(right))
}

impl<S: Hash + Eq, T: RenderResult> RenderCache<S, T> {
    /// Returns the template's cached result if every variable that it read is the same in `scope`.
    /// Otherwise calls `render` and caches the result if possible.
    pub(crate) fn get_or_render(
        &self,
        template: S,
        scope: &Arc<dyn Scope>,
        render: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        // A nested template is recorded as part of the outer one.
        if RECORDING.with_borrow(Option::is_some) || !scope.may_cache() {
            return render();
        }
        // Never render while holding the lock: rendering can be slow and can re-enter this
        // function.
        let cached = read(&self.0)
            .get(&template)
            .map(|cached| cached.find_matching(scope).ok_or_else(|| cached.is_bypassed()));
        match cached {
            Some(Ok(result)) => return Ok(result),
            Some(Err(true)) => return render(),
            Some(Err(false)) | None => {}
        }
        RECORDING.set(Some(Recording {
            scope: scope.clone(),
            reads: Dependencies::default(),
            is_uncacheable: false,
        }));
        let end = EndRecording;
        let result = render();
        let recording = RECORDING.take();
        drop(end);
        if let (Ok(result), Some(Recording { reads, is_uncacheable, .. })) = (&result, recording) {
            self.store_result(
                template,
                Some((reads, result.clone()))
                    .filter(|(_, result)| !is_uncacheable && is_reusable(result)),
            );
        }
        result
    }

    /// Adds a result to a template's cache entry, evicting old results. `result` is `None` if it is
    /// not cacheable. After `MAX_CONSECUTIVE_MISSES` consecutive misses, the entry is emptied.
    fn store_result(&self, template: S, result: Option<(Dependencies, T)>) {
        let mut cache = write(&self.0);
        if cache.len() >= MAX_TEMPLATES {
            cache.clear();
        }
        let cached = cache.entry(template).or_insert_with(|| CacheEntry {
            results: VecDeque::new(),
            misses: AtomicUsize::new(0),
        });
        match cached.misses.load(Ordering::Relaxed) < MAX_CONSECUTIVE_MISSES {
            true => cached.results.extend(result),
            // Caching is now disabled for this template, so release the hosts' values.
            false => cached.results = VecDeque::new(),
        }
        if cached.results.len() > MAX_RESULTS_PER_TEMPLATE {
            cached.results.pop_front();
        }
    }
}

impl<T: RenderResult> CacheEntry<T> {
    /// Returns the cached result whose dependencies match `scope`, and counts the hit or miss.
    fn find_matching(&self, scope: &Arc<dyn Scope>) -> Option<T> {
        // Look up each variable only once, however many results it is compared with.
        let mut seen = Vec::new();
        let found =
            self.results.iter().rev().find(|(reads, _)| reads.match_scope(scope, &mut seen));
        match found {
            Some(_) => self.misses.store(0, Ordering::Relaxed),
            None => _ = self.misses.fetch_add(1, Ordering::Relaxed),
        }
        found.map(|(_, result)| result.clone())
    }

    /// Returns true if there were so many misses that the template now bypasses the cache.
    fn is_bypassed(&self) -> bool {
        self.misses.load(Ordering::Relaxed) > MAX_CONSECUTIVE_MISSES
    }
}

impl Dependencies {
    /// Returns true if the variables have the same bindings and version counters (`Scope::age`) in
    /// another scope. `seen` caches earlier lookups in that scope.
    fn match_scope<'a>(
        &'a self,
        scope: &Arc<dyn Scope>,
        seen: &mut Vec<(&'a str, Option<Binding>)>,
    ) -> bool {
        let is_unchanged = |(name, recorded): (&'a String, &Option<Binding>)| {
            let index =
                seen.iter().position(|(seen_name, _)| seen_name == name).unwrap_or_else(|| {
                    seen.push((name, scope.lookup(name)));
                    seen.len() - 1
                });
            match (recorded, &seen[index].1) {
                // A variable that is undefined now might be defined during apply, in which case
                // `Scope::open` returns the reason.
                (None, None) => scope.open(name).is_none(),
                (Some(recorded), Some(current)) => is_same_binding(recorded, current),
                _ => false,
            }
        };
        self.variables.iter().all(is_unchanged)
            && self
                .hostvars_versions
                .iter()
                .all(|(name, version)| scope.age(name) == Some(*version))
    }
}

fn is_same_binding(left: &Binding, right: &Binding) -> bool {
    match (left, right) {
        (Binding::Value(left), Binding::Value(right)) => left.is_identical(right),
        // The variables that the source reads are recorded separately.
        (Binding::Source(left), Binding::Source(right)) => left.ptr_eq(right),
        // `hostvars` is the same for all hosts, and its version is checked separately.
        (Binding::Scopes(_), Binding::Scopes(_)) => true,
        _ => false,
    }
}
