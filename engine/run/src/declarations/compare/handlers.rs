//! Finds the handlers that the differences of one host trigger.

use super::host::load_matching;
use super::resource::{Certainty, Difference, Positioned};
use crate::declarations::spool::{Header, Reader};
use crate::declarations::{Category, Declaration};
use indexmap::IndexMap;
use std::io;
use std::rc::Rc;

const ONLY_IF_NOTIFIED: &str = "runs only if a task that notifies it changes something";
const NO_SUCH_HANDLER: &str = "no installed role has this handler";

/// Adds the handlers that the differences notify, and those that differ and may run anyway. Returns
/// the other handlers that differ.
pub(super) fn add_handlers(
    differences: &mut Vec<Difference>,
    head: &mut Reader,
    lines: &[(u32, Header)],
) -> io::Result<Vec<Difference>> {
    let mut changed: Vec<Difference> = differences
        .extract_if(.., |candidate| candidate.declaration.origin.handler.is_some())
        .collect();
    // Certain notifications are at the end, and so are handled first.
    let mut pending: Vec<_> = differences.iter().flat_map(notifications).collect();
    let is_wanted = |header: &Header| header.is_handler && header.category != Category::Probe;
    let mut handlers =
        if pending.is_empty() { Vec::new() } else { load_matching(head, lines, is_wanted)? };
    pending.sort_unstable();
    while let Some((notification, (play, number))) = pending.pop() {
        let is_notified = |(_, handler): &mut Positioned| {
            (handler.origin.play, handler.origin.handler) == (play, Some(number))
        };
        let mut seen = Vec::new();
        for handler in handlers.extract_if(.., is_notified) {
            // A handler is evaluated once for each flush.
            let identity = handler.1.identity();
            let own: Vec<_> = changed.extract_if(.., |other| other.position == handler.0).collect();
            let is_changed = own.iter().any(|own| !own.certainty.is_guess());
            if seen.contains(&identity) {
                continue;
            }
            seen.push(identity);
            let mut difference = if is_changed {
                Difference::added(&handler)
            } else {
                Difference::triggered(&handler)
            };
            let reason = ONLY_IF_NOTIFIED.to_owned();
            match &notification {
                Notification::Certain => {}
                Notification::Guessed(cause) if !is_changed => {
                    difference.certainty = Certainty::Guess { reason, cause: cause.clone() };
                }
                _ => difference.certainty = Certainty::Unknown(reason),
            }
            pending.extend(notifications(&difference));
            differences.push(difference);
        }
        pending.sort_unstable();
    }
    // These may affect any task, and so may trigger any handler.
    let has_unknown_effects = differences.iter().any(|candidate| {
        matches!(candidate.declaration.category, Category::Opaque | Category::Probe)
    });
    let is_untriggered = |handler: &mut Difference| {
        handler.certainty == Certainty::Known && !handler.is_recurring && !has_unknown_effects
    };
    let untriggered = changed.extract_if(.., is_untriggered).collect();
    for difference in changed {
        let reason = ONLY_IF_NOTIFIED.to_owned();
        let certainty = match &difference.certainty {
            Certainty::Guess { cause, .. } => Certainty::Guess { reason, cause: cause.clone() },
            _ => Certainty::Unknown(reason),
        };
        differences.push(Difference { certainty, ..difference });
    }
    Ok(untriggered)
}

/// How certain it is that a handler is notified, in ascending order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Notification {
    /// By a guess with this cause.
    Guessed(String),
    Possible,
    Certain,
}

/// Returns the handlers that a difference notifies, as play and number.
fn notifications(difference: &Difference) -> Vec<(Notification, (usize, usize))> {
    let notification = match &difference.certainty {
        Certainty::Failed(_) => return Vec::new(),
        Certainty::Guess { cause, .. } => Notification::Guessed(cause.clone()),
        Certainty::Unknown(_) => Notification::Possible,
        Certainty::Known => Notification::Certain,
    };
    difference.notifies.iter().map(|handler| (notification.clone(), *handler)).collect()
}

/// Adds the notified handlers that only a missing role can have, at `position`.
pub(super) fn add_missing_handlers(differences: &mut Vec<Difference>, position: usize) {
    let mut handlers = IndexMap::new();
    for difference in differences
        .iter()
        .filter(|difference| !matches!(difference.certainty, Certainty::Failed(_)))
    {
        for name in &difference.declaration.origin.missing_handlers {
            let notifier = handlers.entry(name).or_insert(difference);
            if notifier.certainty.is_guess() {
                *notifier = difference;
            }
        }
    }
    let handler = |(name, notifier): (&String, &Difference)| {
        let handler = Declaration {
            origin: notifier.declaration.origin.clone(),
            unknown_reason: Some(NO_SUCH_HANDLER.to_owned()),
            ..Declaration::new(Category::Command, "handler", name.clone())
        };
        let mut difference = Difference::triggered(&(position, Rc::new(handler)));
        if let Certainty::Guess { cause, .. } = &notifier.certainty {
            difference.certainty =
                Certainty::Guess { reason: NO_SUCH_HANDLER.to_owned(), cause: cause.clone() };
        }
        difference
    };
    let handlers: Vec<Difference> = handlers.into_iter().map(handler).collect();
    differences.extend(handlers);
}
