//! What the running template has touched: values known only after apply, and secrets.

use super::errors::refuse;
use super::lazy_value::LazyValue;
use super::undefined;
use crate::diagnostic::{Diagnostic, Result};
use crate::vault::{Redaction, Vault};
use minijinja::{Error, ErrorKind, Value as JinjaValue};
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

/// What was touched.
#[derive(Debug, Clone, Default)]
pub(crate) struct Taint {
    /// Names of values known only after apply.
    pub(crate) unknown: BTreeSet<String>,
    /// Whether a secret was among them.
    pub(crate) secret: bool,
    /// The secrets, the first ones, so that messages do not quote them.
    given: Vec<LazyValue>,
}

/// What an expression depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Touched {
    /// Nothing but what is known and may be shown.
    Nothing,
    /// A text in which something is left out.
    Part,
    /// A value known only after apply.
    Unknown,
    /// A secret.
    Secret,
}

/// The name under which a text counts as unknown in which something is left out.
pub(crate) const PART: &str = "a part of a text";

/// How many secrets are remembered.
const MOST: usize = 1000;

thread_local! {
    static TAINT: RefCell<Taint> = RefCell::default();
    /// How many looks at "is it defined" are open.
    static DEFINED_TESTS: Cell<usize> = const { Cell::new(0) };
    /// Whether a printed expression is computed whose value may stay open.
    static ALLOWS_GAPS: Cell<bool> = const { Cell::new(false) };
    /// Whether encrypted texts are wanted as they are.
    static KEEPS_ENCRYPTED: Cell<bool> = const { Cell::new(false) };
}

impl Taint {
    /// Returns the result, with the secrets that were used redacted from its error. The vault remembers them, so that they are also
    /// recognised apart from this result.
    pub(crate) fn redact<T>(&self, result: Result<T>, vault: &Vault) -> Result<T> {
        self.given.iter().filter_map(LazyValue::known_data).for_each(|value| vault.remember_used(&value));
        let cover = |error: Box<Diagnostic>| {
            let values: Vec<_> = self.given.iter().filter_map(|slot| Some(slot.data().ok()?.into_secret())).collect();
            Box::new(Redaction::of(&values, vault).diagnostic(*error))
        };
        if self.secret { result.map_err(cover) } else { result }
    }

    /// Returns the names of the unknown values that were used, comma-separated.
    pub(crate) fn names(&self) -> String {
        self.unknown.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
    }
}

/// Marks what is computed now as secret.
pub(crate) fn mark_secret() {
    TAINT.with_borrow_mut(|t| t.secret = true);
}

/// Marks what is computed now as secret, and remembers the secret.
pub(crate) fn used_secret(slot: &LazyValue) {
    TAINT.with_borrow_mut(|t| {
        t.secret = true;
        if t.given.len() < MOST {
            t.given.push(slot.clone());
        }
    });
}

/// Marks the running computation as depending on `what`, which is unknown until apply, and returns the error that stops it.
pub(crate) fn unknown(what: &str) -> Error {
    TAINT.with_borrow_mut(|t| {
        t.unknown.insert(what.to_owned());
    });
    Error::new(ErrorKind::InvalidOperation, "known only after apply")
}

/// Marks the running computation as unknown, and returns a stand-in: an error value, a `Gap` in partial rendering, or an `UnknownValue`
/// inside `is defined`.
pub(crate) fn unknown_value(what: &str) -> JinjaValue {
    let error = unknown(what);
    match DEFINED_TESTS.get() {
        0 if ALLOWS_GAPS.get() => JinjaValue::from_object(undefined::Gap { secret: false }),
        0 => JinjaValue::from(error),
        _ => JinjaValue::from_object(undefined::UnknownValue(what.to_owned())),
    }
}

/// Returns true if what is computed now depends on something unknown.
pub(crate) fn is_unknown() -> bool {
    TAINT.with_borrow(|t| !t.unknown.is_empty())
}

/// Returns what has been touched so far.
pub(crate) fn current() -> Taint {
    TAINT.with_borrow(Clone::clone)
}

/// Replaces this thread's taint by one saved with `current`.
pub(crate) fn restore(taint: Taint) {
    TAINT.set(taint);
}

/// Sets whether unknown values become placeholders or stop the computation, and returns the previous setting.
pub(crate) fn allow_gaps(wanted: bool) -> bool {
    ALLOWS_GAPS.replace(wanted)
}

/// Marks what is computed now as unknown, and lets it go on.
pub(crate) fn touch_unknown(what: &str) {
    TAINT.with_borrow_mut(|t| _ = t.unknown.insert(what.to_owned()));
}

/// Resets this thread's taint and returns the previous one, for `take_since`.
pub(crate) fn begin() -> Taint {
    TAINT.take()
}

/// Classifies what was used since [`begin`], and restores the earlier taint.
pub(crate) fn take_since(before: Taint) -> Touched {
    let since = TAINT.replace(before);
    match (since.unknown.iter().any(|name| name != PART), since.secret) {
        (true, _) => Touched::Unknown,
        (_, true) => Touched::Secret,
        _ if since.unknown.is_empty() => Touched::Nothing,
        _ => Touched::Part,
    }
}

/// Restores the taint from before [`begin`], dropping the unknown values used since but keeping the secrets.
pub(crate) fn forget_unknown_since(before: Taint) {
    let since = TAINT.replace(before);
    TAINT.with_borrow_mut(|now| {
        now.secret |= since.secret;
        now.given.extend(since.given.into_iter().take(MOST.saturating_sub(now.given.len())));
    });
}

/// Marks the running computation as unknown, and returns a stand-in for a variable that may not even be defined, so that `is defined` is
/// unknown too.
pub(crate) fn unknown_name(what: &str) -> JinjaValue {
    let error = unknown(what);
    let leaves_gap = DEFINED_TESTS.get() == 0 && ALLOWS_GAPS.get();
    if leaves_gap { JinjaValue::from_object(undefined::Gap { secret: false }) } else { JinjaValue::from(error) }
}

/// Runs `f` with a clean taint and default modes, and returns its result with the unknown values and secrets that it used.
pub(crate) fn isolated<T>(f: impl FnOnce() -> T) -> (T, Taint) {
    let (outer, looks, seals) = (TAINT.take(), DEFINED_TESTS.replace(0), KEEPS_ENCRYPTED.replace(false));
    let sketches = ALLOWS_GAPS.replace(false);
    let result = f();
    ALLOWS_GAPS.set(sketches);
    DEFINED_TESTS.set(looks);
    KEEPS_ENCRYPTED.set(seals);
    (result, TAINT.replace(outer))
}

/// Sets whether vaulted variables give their ciphertext (true) or are decrypted.
pub(crate) fn keep_encrypted(wanted: bool) {
    KEEPS_ENCRYPTED.set(wanted);
}

/// Returns true if encrypted texts are wanted as they are.
pub(crate) fn keeps_encrypted() -> bool {
    KEEPS_ENCRYPTED.get()
}

/// Enters an `is defined` test, in which unknown values are handed out as `UnknownValue` instead of errors.
pub(crate) fn enter_defined_test() {
    DEFINED_TESTS.set(DEFINED_TESTS.get() + 1);
}

/// Leaves the innermost `is defined` test.
pub(crate) fn leave_defined_test() {
    DEFINED_TESTS.set(DEFINED_TESTS.get().saturating_sub(1));
}

/// Fails if the running computation has used a value unknown until apply, to keep a side effect (`what`) from acting on it.
pub(crate) fn known_only(what: &str) -> std::result::Result<(), Error> {
    if is_unknown() { Err(refuse(format!("{what} depends on a value known only after apply"))) } else { Ok(()) }
}
