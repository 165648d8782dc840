//! Edits saved plans.

use data_encoding::HEXLOWER;
use serde_json::Value;
use sha2::{Digest, Sha256};

/// Returns a plan with a valid digest, as anyone who knows the format can compute it.
pub(crate) fn with_valid_digest(mut plan: Value) -> String {
    plan.as_object_mut().unwrap().shift_remove("digest");
    plan["digest"] =
        format!("sha256:{}", HEXLOWER.encode(&Sha256::digest(plan.to_string()))).into();
    plan.to_string()
}
