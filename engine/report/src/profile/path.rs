//! The critical path: the chain of steps that determined a run's duration.

use super::{Profile, Span, group_by_host};
use std::borrow::Cow;
use std::time::Duration;

impl Profile {
    /// Returns the critical path in chronological order. Each step is preceded by the span that
    /// ended last before it began. A task that had to connect to its host is split into two steps.
    pub(super) fn critical_path(&self) -> Vec<Cow<'_, Span>> {
        let mut by_end: Vec<&Span> =
            self.tasks.iter().chain(self.standalone_connections()).collect();
        by_end.sort_by_key(|span| span.ended);
        let connections = group_by_host(&self.connections);
        let mut path = Vec::new();
        let mut until = Duration::MAX;
        while let Some(at) = by_end.iter().rposition(|span| span.ended <= until) {
            let span = by_end[at];
            by_end.truncate(at);
            push_span(&mut path, span, connections.get(&*span.host).map_or(&[], Vec::as_slice));
            until = span.began;
        }
        path.reverse();
        path
    }
}

/// Appends a span to the critical path, which is built backwards. A task that overlaps connections
/// is split into the part after them and those connections.
fn push_span<'a>(path: &mut Vec<Cow<'a, Span>>, span: &'a Span, connections: &[&'a Span]) {
    let mut task_connections: Vec<&Span> = connections
        .iter()
        .copied()
        .filter(|connection| !connection.overlap(span).is_zero())
        .collect();
    task_connections.sort_by_key(|connection| connection.ended);
    let Some(last) = task_connections.last().filter(|last| !std::ptr::eq(**last, span)) else {
        return path.push(Cow::Borrowed(span));
    };
    path.push(Cow::Owned(Span { began: last.ended.min(span.ended), ..span.clone() }));
    path.extend(task_connections.into_iter().rev().map(Cow::Borrowed));
}
