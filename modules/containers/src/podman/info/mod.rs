//! Read-only modules that inspect Podman containers and images.

pub mod container;
pub mod image;

use host::{Command, Host};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;
use serde_json::Value as Json;

/// Inspects the named containers or images (`kind`), or all of them, and returns them under
/// `result_key`. Missing ones are left out.
fn inspect_objects(
    program: &str,
    kind: &str,
    names: Option<&[String]>,
    result_key: &str,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    if !program.contains('/') && !host.has_program(program) {
        return Err(host.missing_program_error(program, "install the package `podman`"));
    }
    let all = match names {
        Some(names) => names.to_vec(),
        None => {
            let list = Command::new([program, kind, "ls", "--all", "--quiet"]);
            let text = host
                .query(&list)?
                .require_success(&format!("Podman cannot list {kind}s"))?
                .stdout_text();
            let mut ids: Vec<String> = text.lines().map(str::to_string).collect();
            // An image is listed once for each of its names.
            ids.sort();
            ids.dedup();
            ids
        }
    };
    let mut found = Vec::new();
    for name in all {
        let output = host.query(&Command::new([program, kind, "inspect", &name]))?;
        let stderr = output.stderr_text().to_lowercase();
        // Skip objects that do not exist or were removed after the listing.
        if !output.success() && ["no such", "not known"].iter().any(|words| stderr.contains(words))
        {
            continue;
        }
        let output = output.require_success(&format!("Podman cannot inspect the {kind} {name}"))?;
        let json: Json = serde_json::from_slice(&output.stdout)
            .map_err(|e| ModuleError::failed(format!("Podman's output is not JSON: {e}")))?;
        found.extend(json.as_array().into_iter().flatten().map(Value::from_json));
    }
    Ok(Outcome::new().with(result_key, found))
}
