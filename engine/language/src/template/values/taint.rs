//! Taint tracking: records the unknown values and secrets that the current template has used.

use super::errors::template_error;
use super::lazy_value::LazyValue;
use super::undefined;
use crate::diagnostic::{Diagnostic, Result};
use crate::vault::{Redaction, Vault};
use minijinja::{Error, ErrorKind, Value as JinjaValue};
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

/// The unknown values and secrets that a computation used.
#[derive(Debug, Clone, Default)]
pub(crate) struct Taint {
    /// The names of values that are unknown until apply.
    pub(crate) unknown: BTreeSet<String>,
    /// Whether a secret was used.
    pub(crate) secret: bool,
    /// The first secrets that were used, for redaction in messages.
    used_secrets: Vec<LazyValue>,
}

/// What an expression depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TaintKind {
    /// Only known, non-secret values.
    Clean,
    /// A string that contains placeholders.
    PartialString,
    /// A value that is unknown until apply.
    Unknown,
    /// A secret.
    Secret,
}

/// The name recorded as unknown for a string that contains placeholders.
pub(crate) const PARTIAL_STRING_LABEL: &str = "a part of a text";

/// Maximum number of secrets recorded in a taint.
const MAX_RECORDED_SECRETS: usize = 1000;

thread_local! {
    static TAINT: RefCell<Taint> = RefCell::default();
    /// The number of `is defined` tests in progress.
    static DEFINED_TESTS: Cell<usize> = const { Cell::new(0) };
    /// Whether the current expression may produce a placeholder for an unknown value.
    static ALLOWS_PLACEHOLDERS: Cell<bool> = const { Cell::new(false) };
    /// Whether vaulted values stay encrypted.
    static KEEPS_ENCRYPTED: Cell<bool> = const { Cell::new(false) };
}

impl Taint {
    /// Returns the result, redacting the secrets that were used from its error. The vault also
    /// records them, so that they are recognised elsewhere.
    pub(crate) fn redact<T>(&self, result: Result<T>, vault: &Vault) -> Result<T> {
        self.used_secrets
            .iter()
            .filter_map(LazyValue::known_data)
            .for_each(|value| vault.record_used_secret(&value));
        let redact_error = |error: Box<Diagnostic>| {
            let values: Vec<_> = self
                .used_secrets
                .iter()
                .filter_map(|slot| Some(slot.data().ok()?.into_secret()))
                .collect();
            Box::new(Redaction::of(&values, vault).redact_diagnostic(*error))
        };
        if self.secret { result.map_err(redact_error) } else { result }
    }

    /// Returns the names of the unknown values that were used, comma-separated.
    pub(crate) fn unknown_names(&self) -> String {
        self.unknown.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
    }
}

/// Marks the current computation as secret.
pub(crate) fn mark_secret() {
    TAINT.with_borrow_mut(|t| t.secret = true);
}

/// Marks the current computation as secret, and records the secret.
pub(crate) fn record_secret(slot: &LazyValue) {
    TAINT.with_borrow_mut(|t| {
        t.secret = true;
        if t.used_secrets.len() < MAX_RECORDED_SECRETS {
            t.used_secrets.push(slot.clone());
        }
    });
}

/// Marks the running computation as depending on `description`, which is unknown until apply, and
/// returns the error that stops it.
pub(crate) fn unknown_error(description: &str) -> Error {
    TAINT.with_borrow_mut(|t| {
        t.unknown.insert(description.to_owned());
    });
    Error::new(ErrorKind::InvalidOperation, "known only after apply")
}

/// Marks the running computation as unknown, and returns a stand-in: an error value, a
/// `Placeholder` in partial rendering, or an `UnknownValue` inside `is defined`.
pub(crate) fn unknown_value(description: &str) -> JinjaValue {
    let error = unknown_error(description);
    match DEFINED_TESTS.get() {
        0 if ALLOWS_PLACEHOLDERS.get() => {
            JinjaValue::from_object(undefined::Placeholder { secret: false })
        }
        0 => JinjaValue::from(error),
        _ => JinjaValue::from_object(undefined::UnknownValue(description.to_owned())),
    }
}

/// Returns the label of an unknown value that the current computation depends on.
pub(crate) fn first_unknown() -> Option<String> {
    TAINT.with_borrow(|t| t.unknown.first().cloned())
}

/// Like `first_unknown`, for the values that were used since `before` was saved by `current`.
pub(crate) fn first_unknown_besides(before: &Taint) -> Option<String> {
    TAINT.with_borrow(|t| t.unknown.difference(&before.unknown).next().cloned())
}

/// Drops the unknown values that were used since `before` was saved by `current`.
pub(crate) fn forget_new_unknowns(before: Taint) {
    TAINT.with_borrow_mut(|t| t.unknown = before.unknown);
}

/// Returns true if the current computation depends on an unknown value.
pub(crate) fn is_unknown() -> bool {
    TAINT.with_borrow(|t| !t.unknown.is_empty())
}

/// Returns the current taint.
pub(crate) fn current() -> Taint {
    TAINT.with_borrow(Clone::clone)
}

/// Replaces this thread's taint with one saved by `current`.
pub(crate) fn restore(taint: Taint) {
    TAINT.set(taint);
}

/// Sets whether unknown values become placeholders or stop the computation, and returns the
/// previous setting.
pub(crate) fn allow_placeholders(enabled: bool) -> bool {
    ALLOWS_PLACEHOLDERS.replace(enabled)
}

/// Marks the current computation as unknown without stopping it.
pub(crate) fn mark_unknown(description: &str) {
    TAINT.with_borrow_mut(|t| _ = t.unknown.insert(description.to_owned()));
}

/// Resets this thread's taint and returns the previous one, for `take_since`.
pub(crate) fn begin() -> Taint {
    TAINT.take()
}

/// Classifies what was used since [`begin`], and restores the earlier taint.
pub(crate) fn take_since(before: Taint) -> TaintKind {
    let used = TAINT.replace(before);
    match (used.unknown.iter().any(|name| name != PARTIAL_STRING_LABEL), used.secret) {
        (true, _) => TaintKind::Unknown,
        (_, true) => TaintKind::Secret,
        _ if used.unknown.is_empty() => TaintKind::Clean,
        _ => TaintKind::PartialString,
    }
}

/// Restores the taint from before [`begin`], dropping the unknown values used since but keeping the
/// secrets.
pub(crate) fn forget_unknown_since(before: Taint) {
    let used = TAINT.replace(before);
    TAINT.with_borrow_mut(|taint| {
        taint.secret |= used.secret;
        taint.used_secrets.extend(
            used.used_secrets
                .into_iter()
                .take(MAX_RECORDED_SECRETS.saturating_sub(taint.used_secrets.len())),
        );
    });
}

/// Marks the running computation as unknown, and returns a placeholder for a variable that may not
/// even be defined, so that `is defined` is unknown too.
pub(crate) fn possibly_undefined_value(description: &str) -> JinjaValue {
    let error = unknown_error(description);
    // A diff has many such variables. The test keeps its taint, so only its own block becomes a gap.
    let allows_placeholder =
        (DEFINED_TESTS.get() == 0 || crate::confinement::is_active()) && ALLOWS_PLACEHOLDERS.get();
    if allows_placeholder {
        JinjaValue::from_object(undefined::Placeholder { secret: false })
    } else {
        JinjaValue::from(error)
    }
}

/// Runs `f` with a clean taint and default modes, and returns its result with the unknown values
/// and secrets that it used.
pub(crate) fn run_isolated<T>(f: impl FnOnce() -> T) -> (T, Taint) {
    let (outer, defined_tests, kept_encrypted) =
        (TAINT.take(), DEFINED_TESTS.replace(0), KEEPS_ENCRYPTED.replace(false));
    let allowed_placeholders = ALLOWS_PLACEHOLDERS.replace(false);
    let result = f();
    ALLOWS_PLACEHOLDERS.set(allowed_placeholders);
    DEFINED_TESTS.set(defined_tests);
    KEEPS_ENCRYPTED.set(kept_encrypted);
    (result, TAINT.replace(outer))
}

/// Sets whether vaulted variables yield their ciphertext (true) or are decrypted.
pub(crate) fn keep_encrypted(enabled: bool) {
    KEEPS_ENCRYPTED.set(enabled);
}

/// Returns true if vaulted values stay encrypted.
pub(crate) fn keeps_encrypted() -> bool {
    KEEPS_ENCRYPTED.get()
}

/// Enters an `is defined` test, in which unknown values are returned as `UnknownValue` instead of
/// errors.
pub(crate) fn enter_defined_test() {
    DEFINED_TESTS.set(DEFINED_TESTS.get() + 1);
}

/// Leaves the innermost `is defined` test.
pub(crate) fn leave_defined_test() {
    DEFINED_TESTS.set(DEFINED_TESTS.get().saturating_sub(1));
}

/// Fails if the current computation has used a value that is unknown until apply. This stops a side
/// effect (`description`) from acting on that value.
pub(crate) fn require_known(description: &str) -> std::result::Result<(), Error> {
    if is_unknown() {
        Err(template_error(format!("{description} depends on a value known only after apply")))
    } else {
        Ok(())
    }
}
