//! Read-only modules that inspect Docker objects.

pub mod container;
pub mod host;
pub mod image;
pub mod network;
pub mod volume;

use super::value;
pub use ::host::Host;
use ::host::clients::docker::{Engine, escaped};
use protocol::outcome::{ModuleError, Outcome};

/// Inspects `/FOLDER/NAME` plus `tail` and builds an info module's result: `exists`, and the data
/// under the key `kind`. The data is unknown if this plan creates or changes the object.
fn inspect_object(
    kind: &str,
    folder: &str,
    name: &str,
    tail: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    if let Some(known) = host.planned_state(kind, name) {
        // The result of this plan's change is known only after apply.
        let exists = !matches!(known, protocol::value::Value::Null);
        let outcome = Outcome::new().with("exists", exists);
        return Ok(if exists { outcome.with_unknown(kind) } else { outcome.with(kind, known) });
    }
    let inspection = host.docker_get(engine, &format!("/{folder}/{}{tail}", escaped(name)))?;
    Ok(Outcome::new()
        .with("exists", inspection.is_some())
        .with(kind, value(&inspection.unwrap_or_default())))
}
