//! The software bill of materials: every crate in the binary, in CycloneDX 1.5 format.

use crate::Result;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

/// Builds the bill of materials for a Rust target, as JSON.
pub(crate) fn build(target: &str, date: u32) -> Result<Vec<u8>> {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["metadata", "--format-version", "1", "--locked", "--filter-platform", target]);
    let output = cargo
        .args(["--manifest-path", concat!(env!("CARGO_MANIFEST_DIR"), "/../../Cargo.toml")])
        .output()?;
    if !output.status.success() {
        return Err(format!("cargo metadata: {}", String::from_utf8_lossy(&output.stderr)).into());
    }
    Ok(serde_json::to_vec_pretty(&from_metadata(&serde_json::from_slice(&output.stdout)?, date)?)?)
}

/// Builds the bill of materials from the output of `cargo metadata`.
fn from_metadata(metadata: &Value, date: u32) -> Result<Value> {
    let array = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let packages: BTreeMap<String, Value> = array(&metadata["packages"])
        .into_iter()
        .map(|package| (text(&package["id"]), package))
        .collect();
    // Follow normal dependencies only, not build or dev dependencies.
    let normal_dependencies = |node: &Value| {
        let is_normal = |dependency: &Value| {
            array(&dependency["dep_kinds"]).iter().any(|kind| kind["kind"].is_null())
        };
        array(&node["deps"])
            .iter()
            .filter(|dependency| is_normal(dependency))
            .map(|dependency| text(&dependency["pkg"]))
            .collect::<Vec<_>>()
    };
    let nodes: BTreeMap<String, Vec<String>> = array(&metadata["resolve"]["nodes"])
        .iter()
        .map(|node| (text(&node["id"]), normal_dependencies(node)))
        .collect();
    let root = packages
        .iter()
        .find(|(_, package)| package["name"] == "engine" && package["source"].is_null());
    let root = root.map(|(id, _)| id.clone()).ok_or("cargo metadata lists no package `engine`")?;
    let (mut reachable, mut pending) = (BTreeSet::new(), vec![root.clone()]);
    while let Some(id) = pending.pop() {
        if reachable.insert(id.clone()) {
            pending.extend(nodes.get(&id).into_iter().flatten().cloned());
        }
    }
    let package_url = |id: &str| {
        packages.get(id).map(|package| {
            format!("pkg:cargo/{}@{}", text(&package["name"]), text(&package["version"]))
        })
    };
    let component = |id: &String| {
        let package = &packages[id];
        json!({
            "type": if *id == root { "application" } else { "library" },
            "bom-ref": package_url(id),
            "purl": package_url(id),
            "name": package["name"],
            "version": package["version"],
            "licenses": package["license"].as_str().map(|licence| json!([{"expression": licence.replace('/', " OR ")}])).unwrap_or(json!([])),
        })
    };
    let dependency_entry = |id: &String| {
        let mut depends_on: Vec<_> =
            nodes.get(id).into_iter().flatten().filter_map(|id| package_url(id)).collect();
        depends_on.sort();
        depends_on.dedup();
        json!({"ref": package_url(id), "dependsOn": depends_on})
    };
    Ok(json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": component(&root), "properties": [{"name": "date", "value": date.to_string()}]},
        "components": reachable.iter().filter(|id| **id != root).map(component).collect::<Vec<_>>(),
        "dependencies": reachable.iter().map(dependency_entry).collect::<Vec<_>>(),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::VERSION;

    #[test]
    fn lists_only_dependencies_linked_into_the_binary() {
        let package = |name: &str| json!({"id": name, "name": name, "version": VERSION, "source": null, "license": "MIT/Apache-2.0"});
        let dependency =
            |name: &str, kind: Value| json!({"pkg": name, "dep_kinds": [{"kind": kind}]});
        let metadata = json!({
            "packages": (["engine", "part", "builder", "other"].map(package)),
            "resolve": {"nodes": [
                {"id": "engine", "deps": [dependency("part", Value::Null), dependency("builder", "build".into())]},
                {"id": "part", "deps": []}, {"id": "builder", "deps": []}, {"id": "other", "deps": []},
            ]},
        });
        let list = from_metadata(&metadata, 0).unwrap();
        assert_eq!(list["components"].as_array().unwrap().len(), 1);
        assert_eq!(list["components"][0]["licenses"][0]["expression"], "MIT OR Apache-2.0");
        assert_eq!(
            list["dependencies"][0]["dependsOn"],
            json!([format!("pkg:cargo/part@{VERSION}")])
        );
    }
}
