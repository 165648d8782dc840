//! The software bill of materials: every crate in the binary, in CycloneDX 1.5 format.

use crate::Result;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

/// Builds the bill of materials for a Rust target, as JSON.
pub(crate) fn make(target: &str, date: u32) -> Result<Vec<u8>> {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["metadata", "--format-version", "1", "--locked", "--filter-platform", target]);
    let output = cargo
        .args(["--manifest-path", concat!(env!("CARGO_MANIFEST_DIR"), "/../../Cargo.toml")])
        .output()?;
    if !output.status.success() {
        return Err(format!("cargo metadata: {}", String::from_utf8_lossy(&output.stderr)).into());
    }
    Ok(serde_json::to_vec_pretty(&list(&serde_json::from_slice(&output.stdout)?, date)?)?)
}

/// Builds the bill of materials from the output of `cargo metadata`.
fn list(metadata: &Value, date: u32) -> Result<Value> {
    let all = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let packages: BTreeMap<String, Value> = all(&metadata["packages"])
        .into_iter()
        .map(|package| (text(&package["id"]), package))
        .collect();
    // Follow normal dependencies only, not build or dev dependencies.
    let parts = |node: &Value| {
        let is_part = |dependency: &Value| {
            all(&dependency["dep_kinds"]).iter().any(|kind| kind["kind"].is_null())
        };
        all(&node["deps"])
            .iter()
            .filter(|dependency| is_part(dependency))
            .map(|dependency| text(&dependency["pkg"]))
            .collect::<Vec<_>>()
    };
    let nodes: BTreeMap<String, Vec<String>> = all(&metadata["resolve"]["nodes"])
        .iter()
        .map(|node| (text(&node["id"]), parts(node)))
        .collect();
    let own = packages
        .iter()
        .find(|(_, package)| package["name"] == "engine" && package["source"].is_null());
    let own = own.map(|(id, _)| id.clone()).ok_or("cargo metadata lists no package `engine`")?;
    let (mut found, mut next) = (BTreeSet::new(), vec![own.clone()]);
    while let Some(id) = next.pop() {
        if found.insert(id.clone()) {
            next.extend(nodes.get(&id).into_iter().flatten().cloned());
        }
    }
    let address = |id: &str| {
        packages.get(id).map(|package| {
            format!("pkg:cargo/{}@{}", text(&package["name"]), text(&package["version"]))
        })
    };
    let component = |id: &String| {
        let package = &packages[id];
        json!({
            "type": if *id == own { "application" } else { "library" },
            "bom-ref": address(id),
            "purl": address(id),
            "name": package["name"],
            "version": package["version"],
            "licenses": package["license"].as_str().map(|licence| json!([{"expression": licence.replace('/', " OR ")}])).unwrap_or(json!([])),
        })
    };
    let depends = |id: &String| {
        let mut on: Vec<_> =
            nodes.get(id).into_iter().flatten().filter_map(|id| address(id)).collect();
        on.sort();
        on.dedup();
        json!({"ref": address(id), "dependsOn": on})
    };
    Ok(json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": component(&own), "properties": [{"name": "date", "value": date.to_string()}]},
        "components": found.iter().filter(|id| **id != own).map(component).collect::<Vec<_>>(),
        "dependencies": found.iter().map(depends).collect::<Vec<_>>(),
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
        let list = list(&metadata, 0).unwrap();
        assert_eq!(list["components"].as_array().unwrap().len(), 1);
        assert_eq!(list["components"][0]["licenses"][0]["expression"], "MIT OR Apache-2.0");
        assert_eq!(
            list["dependencies"][0]["dependsOn"],
            json!([format!("pkg:cargo/part@{VERSION}")])
        );
    }
}
