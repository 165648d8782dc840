//! Read-only modules that inspect Docker objects.

pub mod container;
pub mod host;
pub mod image;
pub mod network;
pub mod volume;

use super::json_to_value;
pub use ::host::Host;
use ::host::clients::docker::{Engine, url_encode};
use protocol::outcome::{ModuleError, Outcome};

/// Inspects `/COLLECTION/NAME` plus `suffix` and builds an info module's result: `exists`, and the
/// data under the key `kind`. The data is unknown if this plan creates or changes the object.
fn inspect_object(
    kind: &str,
    collection: &str,
    name: &str,
    suffix: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    if let Some(planned_state) = host.planned_state(kind, name) {
        // The result of this plan's change is known only after apply.
        let exists = !matches!(planned_state, protocol::value::Value::Null);
        let outcome = Outcome::new().with("exists", exists);
        return Ok(if exists {
            outcome.with_unknown(kind)
        } else {
            outcome.with(kind, planned_state)
        });
    }
    let inspection =
        host.docker_get(engine, &format!("/{collection}/{}{suffix}", url_encode(name)))?;
    Ok(Outcome::new()
        .with("exists", inspection.is_some())
        .with(kind, json_to_value(&inspection.unwrap_or_default())))
}
