//! Finds the reviewed calls that an actual call matches.

use super::{Call, GapPath, Grant, HostCalls, ReviewedCall};
use crate::fingerprint::Fingerprinter;
use std::collections::HashMap;
use std::sync::Arc;

/// The calls of a plan by host and task path.
#[derive(Default)]
pub struct CallIndex(HashMap<String, HashMap<String, Vec<Arc<ReviewedCall>>>>);

impl CallIndex {
    /// Indexes the calls of a plan.
    pub fn new(calls: impl IntoIterator<Item = HostCalls>) -> CallIndex {
        let mut index = CallIndex::default();
        for HostCalls { call, hosts } in calls {
            let call = Arc::new(call);
            for host in hosts {
                let tasks = index.0.entry(host).or_default();
                tasks.entry(call.path.clone()).or_default().push(call.clone());
            }
        }
        index
    }

    /// Returns the calls of a host's task.
    pub(crate) fn of_task<'s>(&'s self, host: &str, path: &str) -> &'s [Arc<ReviewedCall>] {
        self.0.get(host).and_then(|tasks| tasks.get(path)).map_or(&[], Vec::as_slice)
    }

    /// Returns the paths of the tasks that have calls, once for each host.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        self.0.values().flat_map(HashMap::keys).map(String::as_str)
    }

    /// Returns the paths of the tasks that run the original of a built-in module only in a new plan.
    pub(crate) fn switched_tasks<'n>(&self, new: &'n CallIndex, host: &str) -> Vec<&'n str> {
        let has_original = |calls: &[Arc<ReviewedCall>]| calls.iter().any(|call| call.is_original);
        let tasks = new.0.get(host).into_iter().flatten();
        let tasks = tasks
            .filter(|(path, calls)| has_original(calls) && !has_original(self.of_task(host, path)));
        let mut paths: Vec<&str> = tasks.map(|(path, _)| &**path).collect();
        paths.sort_unstable();
        paths
    }

    /// Returns the paths of the tasks that a new plan calls with other known values than this one.
    /// Calls that differ in what is unknown are compared when they run.
    pub(crate) fn changed_tasks<'n>(&self, new: &'n CallIndex, host: &str) -> Vec<&'n str> {
        let has_changed = |(path, calls): &(&String, &Vec<Arc<ReviewedCall>>)| {
            [false, true].into_iter().any(|is_handler| {
                let is_its_call = |call: &&Arc<ReviewedCall>| call.is_handler == is_handler;
                let saved = TaskCalls::new(self.of_task(host, path).iter().filter(is_its_call));
                calls.iter().filter(is_its_call).any(|call| saved.contradicts(call))
            })
        };
        let tasks = new.0.get(host).into_iter().flatten();
        let mut paths: Vec<&str> = tasks.filter(has_changed).map(|(path, _)| &**path).collect();
        paths.sort_unstable();
        paths
    }
}

/// The positions of a call's gaps, and whether it is secret. Calls of one shape are fingerprinted
/// in the same way.
type Shape = (Vec<GapPath>, bool);

fn shape_of(call: &ReviewedCall) -> Shape {
    (call.gaps.iter().map(|gap| gap.at.clone()).collect(), call.is_secret)
}

/// The reviewed calls of one task on one host, by shape and fingerprint. A loop has one per item.
#[derive(Default)]
pub struct TaskCalls {
    shapes: HashMap<Shape, HashMap<String, Vec<Arc<ReviewedCall>>>>,
    highest_grant: Option<Grant>,
    is_binding: bool,
    has_original: bool,
    has_built_in: bool,
    /// The calls with [`Grant::Target`], which the other fields leave out.
    targets: Option<Box<TaskCalls>>,
}

impl TaskCalls {
    pub(crate) fn new<'c>(calls: impl Iterator<Item = &'c Arc<ReviewedCall>>) -> TaskCalls {
        let mut task = TaskCalls::default();
        for call in calls {
            task.has_original |= call.is_original;
            task.has_built_in |= !call.is_original;
            if call.grant == Grant::Target {
                task.targets.get_or_insert_default().insert(call);
            } else {
                task.insert(call);
            }
        }
        task
    }

    fn insert(&mut self, call: &Arc<ReviewedCall>) {
        self.highest_grant = self.highest_grant.max(Some(call.grant));
        self.is_binding |= call.is_binding;
        let by_fingerprint = self.shapes.entry(shape_of(call)).or_default();
        for fingerprint in std::iter::once(&call.fingerprint).chain(&call.portable) {
            by_fingerprint.entry(fingerprint.clone()).or_default().push(call.clone());
        }
    }

    /// Returns true if the task was planned only for other machines or users than those of `call`.
    pub fn has_other_target(&self, call: &Call, fingerprinter: &Fingerprinter) -> bool {
        let targets = self.targets.as_ref();
        targets.is_some_and(|targets| targets.grant(&call.target(), fingerprinter).is_none())
    }

    /// Returns whether the task was planned with the original of its built-in module. Returns `None`
    /// if it has no calls, or if that differs between its items.
    pub fn runs_original(&self) -> Option<bool> {
        (self.has_original != self.has_built_in).then_some(self.has_original)
    }

    /// Returns the most that any of the calls is granted, or `None` if there are none.
    pub fn highest_grant(&self) -> Option<Grant> {
        self.highest_grant
    }

    /// Returns true if the task may change nothing through any other call.
    pub fn is_binding(&self) -> bool {
        self.is_binding
    }

    /// Returns what an actual call is granted, or `None` if it was not reviewed.
    pub fn grant(&self, call: &Call, fingerprinter: &Fingerprinter) -> Option<Grant> {
        let grant = |((gaps, is_secret), by_fingerprint): (&Shape, &HashMap<_, Vec<_>>)| {
            let (fingerprint, fillings) = call.split(gaps, *is_secret, fingerprinter);
            let fingerprints = std::iter::once(&fingerprint.exact).chain(&fingerprint.portable);
            let fills_gaps = |reviewed: &&Arc<ReviewedCall>| {
                let mut pairs = reviewed.gaps.iter().zip(&fillings);
                pairs.all(|(gap, filling)| gap.accepts(filling.as_ref(), fingerprinter))
            };
            let candidates = fingerprints.filter_map(|key| by_fingerprint.get(key)).flatten();
            let grant = |reviewed: &Arc<ReviewedCall>| {
                let mut grant = reviewed.grant;
                for (gap, filling) in reviewed.gaps.iter().zip(&fillings) {
                    match gap.accepts_content(call, filling.as_ref(), fingerprinter) {
                        Some(true) => {}
                        // The listed change may show nothing that the content could contradict.
                        Some(false) if gap.private_outline.is_some() => return None,
                        // Such a call has no listed changes to fall back on.
                        None if grant == Grant::Arguments => {}
                        _ => grant = Grant::ListedChanges,
                    }
                }
                Some(grant)
            };
            candidates.filter(fills_gaps).filter_map(grant).max()
        };
        self.shapes.iter().filter_map(grant).max()
    }

    /// Returns true if all calls have the shape of `new`, and none has its known values.
    fn contradicts(&self, new: &ReviewedCall) -> bool {
        let calls = if new.grant == Grant::Target { self.targets.as_deref() } else { Some(self) };
        let calls = calls.filter(|calls| calls.shapes.len() == 1);
        let same_shape = calls.and_then(|calls| calls.shapes.get(&shape_of(new)));
        same_shape.is_some_and(|by_fingerprint| {
            let mut fingerprints = std::iter::once(&new.fingerprint).chain(&new.portable);
            !fingerprints.any(|fingerprint| by_fingerprint.contains_key(fingerprint))
        })
    }
}
