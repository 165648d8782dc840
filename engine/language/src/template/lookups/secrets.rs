//! Lookups in external secret stores: vaults, cloud services, password managers and SOPS files.
//! Each request is made once per run and shared by all callers, and the result is always marked
//! secret.

mod aws;
mod azure;
mod bitwarden;
mod google;
mod hashi_vault;
mod onepassword;
mod passwordstore;
mod program;
mod sops;

use super::{Lookup, LookupRequest};
use crate::diagnostic::{Diagnostic, Kind};
use crate::template::rendering::plugins;
use crate::template::values::errors::from_diagnostic;
use crate::template::values::lazy_value::LazyValue;
use crate::template::values::{frame, taint};
use minijinja::Error;
use protocol::value::Value;
use services::Failure;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The lookups, under their current and former names.
pub(crate) const LOOKUPS: &[(&str, Lookup)] = &[
    ("hashi_vault", hashi_vault::hashi_vault_lookup),
    ("vault_list", hashi_vault::list),
    ("vault_read", hashi_vault::read),
    ("vault_kv1_get", hashi_vault::kv1_get),
    ("vault_kv2_get", hashi_vault::kv2_get),
    ("ssm_parameter", aws::ssm_parameter_lookup),
    ("aws_ssm", aws::ssm_parameter_lookup),
    ("secretsmanager_secret", aws::secretsmanager_lookup),
    ("aws_secret", aws::secretsmanager_lookup),
    ("gcp_secret_manager", google::secret_manager_lookup),
    ("azure_keyvault_secret", azure::keyvault_lookup),
    ("sops", sops::decrypt_files),
    ("passwordstore", passwordstore::passwordstore_lookup),
    ("onepassword", onepassword::onepassword_lookup),
    ("bitwarden", bitwarden::bitwarden_lookup),
];

/// The responses cached in this run, keyed by request.
static RESPONSE_CACHE: LazyLock<Mutex<HashMap<String, CacheSlot>>> = LazyLock::new(Mutex::default);

/// The cache entry for one request. Its lock makes other callers wait while the request is in
/// flight.
type CacheSlot = Arc<Mutex<Option<CachedResponse>>>;

struct CachedResponse {
    response: StoreResponse,
    fetched_at: Instant,
    time_to_live: Option<Duration>,
}

impl CachedResponse {
    /// Returns true if the cached response is valid for a request made at `requested_at`. A value is valid
    /// until its lease expires, and a failure only for requests that were already waiting.
    fn is_valid_at(&self, requested_at: Instant) -> bool {
        match &self.response {
            Ok(_) => self
                .time_to_live
                .is_none_or(|time_to_live| self.fetched_at.elapsed() < time_to_live),
            // Callers that were waiting would get the same error. Later callers retry, because the
            // problem may have been fixed.
            Err(_) => requested_at < self.fetched_at,
        }
    }
}

/// The service's response or error.
type StoreResponse = Result<Value, Failure>;

/// Returns the cached response for the key `cache_key`. On a miss, calls `fetch` while other
/// callers wait. The response is cached for the run, or for the lease that `fetch` returns. The
/// inner error is the service's.
///
/// # Errors
/// An earlier task, which may create the secret, has not finished.
fn cached_response(
    request: &LookupRequest<'_>,
    cache_key: &str,
    fetch: impl FnOnce() -> services::Result<(Value, Option<Duration>)>,
) -> Result<StoreResponse, Error> {
    let requested_at = Instant::now();
    let slot = RESPONSE_CACHE
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .entry(cache_key.to_owned())
        .or_default()
        .clone();
    let mut cached = slot.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(cached) = cached.as_ref().filter(|cached| cached.is_valid_at(requested_at)) {
        return Ok(track_secret(&cached.response));
    }
    frame::require_task_started(Some(request.frame))?;
    let (response, time_to_live) = match fetch() {
        Ok((response, time_to_live)) => (Ok(response), time_to_live),
        Err(failure) => (Err(*failure), None),
    };
    let response = track_secret(&response);
    *cached = Some(CachedResponse {
        response: response.clone(),
        fetched_at: Instant::now(),
        time_to_live,
    });
    Ok(response)
}

/// Marks the current render as secret, so that messages do not quote it, and returns a copy of the
/// response.
fn track_secret(response: &StoreResponse) -> StoreResponse {
    if let Ok(value) = response {
        taint::record_secret(&LazyValue::Data(value.clone()));
    }
    response.clone()
}

/// Converts a secret store's failure to a template error; `ansible_message` is Ansible's wording of it, if
/// there is one.
fn store_error(failure: Failure, ansible_message: Option<String>) -> Error {
    let error = Diagnostic::new(Kind::Template, failure.summary.clone());
    let error = failure.notes.iter().fold(error, Diagnostic::note);
    let error = failure.hint.iter().fold(error, Diagnostic::hint);
    from_diagnostic(
        error.with_ansible_message(ansible_message.unwrap_or_else(|| failure.to_string())),
    )
}

/// Delegates to the Python lookup `name` of an installed collection, for a feature (`feature`) that
/// the built-in lookup lacks. The result is secret.
///
/// # Errors
/// The Python lookup is not installed, or it fails.
fn delegate_to_collection(
    request: &LookupRequest<'_>,
    name: &str,
    feature: &str,
) -> Result<Vec<Value>, Error> {
    let plugin = plugins::installed_lookup(name)?.ok_or_else(|| {
        let failure =
            Failure::new(format!("{feature} is not supported by the built-in lookup `{name}`"));
        store_error(failure.hint("to use it, install ansible-core and the collection"), None)
    })?;
    frame::require_task_started(Some(request.frame))?;
    taint::mark_secret();
    let found = plugins::run(&plugin, name, &request.terms, request.options)?;
    Ok(found.as_list().unwrap_or_default().to_vec())
}
