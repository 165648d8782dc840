//! The `mounts` option of `docker_container`.

use super::super::{parse_bytes, suboption, to_docker_string, to_string_map};
use protocol::arguments::FromValue;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};

/// Converts one entry of `mounts` to a mount of Docker's API.
pub(super) fn to_api_mount(entry: &Map) -> Result<Json, ModuleError> {
    let target = suboption(entry, "target")
        .map(to_docker_string)
        .ok_or_else(|| Failure::new("mounts: `target` is required"))?;
    let kind = suboption(entry, "type").map_or_else(|| "volume".to_string(), to_docker_string);
    if !["bind", "npipe", "tmpfs", "volume", "cluster", "image"].contains(&kind.as_str()) {
        return Err(ModuleError::failed(format!(
            "mounts: value of type must be one of: bind, npipe, tmpfs, volume, cluster, image, got: {kind}"
        )));
    }
    let mut out = json!({"Type": kind, "Target": target});
    for (name, path, required_type) in [
        ("source", "Source", ""),
        ("consistency", "Consistency", ""),
        ("propagation", "BindOptions.Propagation", "bind"),
        ("volume_driver", "VolumeOptions.DriverConfig.Name", "volume"),
        (
            "subpath",
            if kind == "image" { "ImageOptions.Subpath" } else { "VolumeOptions.Subpath" },
            "volume image",
        ),
    ] {
        if let Some(value) = option_for_type(entry, name, required_type, &kind)? {
            super::set_at_path(&mut out, path, json!(to_docker_string(value)));
        }
    }
    for (name, path, required_type) in [
        ("read_only", "ReadOnly", ""),
        ("create_mountpoint", "BindOptions.CreateMountpoint", "bind"),
        ("non_recursive", "BindOptions.NonRecursive", "bind"),
        ("read_only_force_recursive", "BindOptions.ReadOnlyForceRecursive", "bind"),
        ("read_only_non_recursive", "BindOptions.ReadOnlyNonRecursive", "bind"),
        ("no_copy", "VolumeOptions.NoCopy", "volume"),
    ] {
        if let Some(value) = option_for_type(entry, name, required_type, &kind)? {
            let enabled = bool::from_value(value)
                .map_err(|why| ModuleError::failed(format!("mounts: {name} {why}")))?;
            super::set_at_path(&mut out, path, json!(enabled));
        }
    }
    for (name, path) in [
        ("labels", "VolumeOptions.Labels"),
        ("volume_options", "VolumeOptions.DriverConfig.Options"),
    ] {
        if let Some(map) = option_for_type(entry, name, "volume", &kind)?.and_then(Value::as_map) {
            super::set_at_path(&mut out, path, to_string_map(map));
        }
    }
    if let Some(size) = option_for_type(entry, "tmpfs_size", "tmpfs", &kind)? {
        super::set_at_path(
            &mut out,
            "TmpfsOptions.SizeBytes",
            json!(parse_bytes("mounts: tmpfs_size", &to_docker_string(size))?),
        );
    }
    if let Some(mode) = option_for_type(entry, "tmpfs_mode", "tmpfs", &kind)? {
        let bits = u32::from_str_radix(&to_docker_string(mode), 8)
            .map_err(|_| Failure::new("mounts: tmpfs_mode must be an octal number"))?;
        super::set_at_path(&mut out, "TmpfsOptions.Mode", json!(bits));
    }
    if let Some(options) =
        option_for_type(entry, "tmpfs_options", "tmpfs", &kind)?.and_then(Value::as_list)
    {
        let pairs = options.iter().filter_map(Value::as_map).flatten();
        let words: Vec<Json> = pairs
            .map(|(k, v)| {
                if matches!(v, Value::Null) {
                    json!([k.to_string()])
                } else {
                    json!([k.to_string(), to_docker_string(v)])
                }
            })
            .collect();
        super::set_at_path(&mut out, "TmpfsOptions.Options", Json::Array(words));
    }
    Ok(out)
}

/// Returns the mount option `name`, if given. Fails if the mount's type `kind` is not among the
/// space-separated `kinds`; empty `kinds` allows any.
fn option_for_type<'a>(
    entry: &'a Map,
    name: &str,
    kinds: &str,
    kind: &str,
) -> Result<Option<&'a Value>, ModuleError> {
    let Some(value) = suboption(entry, name) else { return Ok(None) };
    if !kinds.is_empty() && !kinds.split(' ').any(|k| k == kind) {
        return Err(ModuleError::failed(format!(
            "{name} cannot be specified for mount of type \"{kind}\" (needs type {kinds:?})"
        )));
    }
    Ok(Some(value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_of_mounts() {
        let of =
            |json: Json| to_api_mount(Value::from_json(&json).as_map().unwrap()).map_err(|_| ());
        assert_eq!(
            of(
                json!({"type": "bind", "source": "/a", "target": "/b", "read_only": "yes", "propagation": "rslave"})
            ),
            Ok(
                json!({"Type": "bind", "Target": "/b", "Source": "/a", "BindOptions": {"Propagation": "rslave"}, "ReadOnly": true})
            )
        );
        assert_eq!(
            of(json!({"type": "tmpfs", "target": "/t", "tmpfs_size": "1M", "tmpfs_mode": "1777"})),
            Ok(
                json!({"Type": "tmpfs", "Target": "/t", "TmpfsOptions": {"SizeBytes": 1 << 20, "Mode": 0o1777}})
            )
        );
        assert_eq!(
            of(
                json!({"target": "/v", "source": "data", "volume_driver": "local", "labels": {"a": 1}})
            ),
            Ok(json!({"Type": "volume", "Target": "/v", "Source": "data",
                "VolumeOptions": {"DriverConfig": {"Name": "local"}, "Labels": {"a": "1"}}}))
        );
        assert_eq!(of(json!({"type": "bind", "target": "/b", "tmpfs_size": "1M"})), Err(()));
        assert_eq!(of(json!({"type": "disk", "target": "/b"})), Err(()));
    }
}
