//! Resolves other containers that a task refers to by name, since Docker stores their IDs.

use super::super::json_at;
use host::Host;
use host::clients::docker::{Engine, url_encode};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use serde_json::Value as Json;

/// The result of looking up another container.
#[derive(Debug, Clone)]
pub(super) enum ContainerLookup {
    /// The container exists.
    Exists(Json),
    /// The plan creates or recreates the container, so its ID is not known yet.
    Planned(Json),
    /// The container does not exist.
    Missing,
}

/// Looks up a container by name, ID or ID prefix, taking into account what earlier tasks of a plan
/// would do to it.
pub(super) fn find_container(
    name: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<ContainerLookup, ModuleError> {
    let find_planned = |host: &mut Host, name: &str| {
        host.planned_state("container", name).map(|planned_state| match planned_state {
            Value::Null => ContainerLookup::Missing,
            planned_state if planned_state.get("Id").is_some() => {
                ContainerLookup::Exists(planned_state.to_json())
            }
            planned_state => ContainerLookup::Planned(planned_state.to_json()),
        })
    };
    if let Some(other) = find_planned(host, name) {
        return Ok(other);
    }
    let Some(existing) =
        host.docker_get(engine, &format!("/containers/{}/json", url_encode(name)))?
    else {
        return Ok(ContainerLookup::Missing);
    };
    Ok(find_planned(host, container_name(&existing)).unwrap_or(ContainerLookup::Exists(existing)))
}

/// Returns an inspected container's name without the leading `/`.
pub(super) fn container_name(container: &Json) -> &str {
    container["Name"].as_str().unwrap_or_default().trim_start_matches('/')
}

/// A namespace mode, which may refer to another container.
#[derive(Debug, Clone, Default)]
pub(super) struct Namespace {
    /// The mode for the Docker API: `container:ID`, or any other mode as written in the task.
    pub(super) mode: String,
    /// Other spellings that Docker may report for the same mode.
    aliases: Vec<String>,
    /// The name of the container that owns the namespace, if its ID is known only after apply.
    pub(super) pending_container: Option<String>,
}

impl Namespace {
    /// Resolves a namespace mode: `container:NAME` becomes `container:ID` if that container exists;
    /// other modes stay as they are.
    pub(super) fn resolve(
        mode: &str,
        engine: &Engine,
        host: &mut Host,
    ) -> Result<Namespace, ModuleError> {
        let unresolved = Namespace { mode: mode.to_string(), ..Namespace::default() };
        let Some(name) = mode.strip_prefix("container:") else { return Ok(unresolved) };
        Ok(match find_container(name, engine, host)? {
            ContainerLookup::Exists(existing) => {
                let id = existing["Id"].as_str().unwrap_or(name);
                // If another client created the container, Docker reports the name that the client
                // used.
                let aliases =
                    vec![mode.to_string(), format!("container:{}", container_name(&existing))];
                Namespace { mode: format!("container:{id}"), aliases, pending_container: None }
            }
            ContainerLookup::Planned(_) => {
                Namespace { pending_container: Some(name.to_string()), ..unresolved }
            }
            ContainerLookup::Missing => unresolved,
        })
    }

    /// Returns true if `reported_mode`, the mode that Docker reports, means this namespace.
    pub(super) fn matches(&self, reported_mode: &str) -> bool {
        self.mode == reported_mode
            || self.pending_container.is_none()
                && self.aliases.iter().any(|alias| alias == reported_mode)
    }
}

/// Returns false if `container` and `other` have different volumes at a path shared through
/// `volumes_from`, as happens after `other` is recreated.
pub(super) fn has_same_volumes(container: &Json, other: &Json) -> bool {
    let list = |path: &str| json_at(container, path).as_array().into_iter().flatten();
    // The container's own mounts override shared ones at the same path.
    let binds = list("HostConfig.Binds").filter_map(|bind| bind.as_str()?.split(':').nth(1));
    let own_targets: Vec<&str> = binds
        .chain(list("HostConfig.Mounts").filter_map(|mount| mount["Target"].as_str()))
        .collect();
    let mounts = json_at(other, "Mounts").as_array().into_iter().flatten();
    let volumes = mounts.filter(|mount| {
        mount["Type"] == "volume"
            && !own_targets.contains(&mount["Destination"].as_str().unwrap_or_default())
    });
    volumes.into_iter().all(|mount| {
        let own_mount =
            list("Mounts").find(|own_mount| own_mount["Destination"] == mount["Destination"]);
        own_mount.is_none_or(|own_mount| own_mount["Name"] == mount["Name"])
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn volumes_that_are_shared() {
        let volume = |name: &str| json!({"Type": "volume", "Name": name, "Destination": "/data"});
        let with =
            |mounts: Json, binds: Json| json!({"Mounts": mounts, "HostConfig": {"Binds": binds}});
        let other = with(json!([volume("new")]), json!(null));
        assert!(has_same_volumes(&with(json!([volume("new")]), json!(null)), &other));
        assert!(!has_same_volumes(&with(json!([volume("old")]), json!(null)), &other));
        assert!(has_same_volumes(&with(json!([volume("own")]), json!(["own:/data:rw"])), &other));
    }
}
