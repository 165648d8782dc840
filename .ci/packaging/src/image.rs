//! An OCI image archive that docker, podman and skopeo can load:
//! <https://github.com/opencontainers/image-spec>.

use crate::contents::{Contents, PackageFile, gzip};
use crate::{Result, SUMMARY, VERSION, archive, sha256_hex};
use serde_json::{Value, json};

/// Builds the image on top of the `base` file system. Without a base, the image contains only the
/// binary, for other images to copy.
pub(crate) fn build(
    architecture: &str,
    base: Option<Vec<u8>>,
    contents: &Contents,
) -> Result<Vec<u8>> {
    let program = contents.program()?;
    let program = PackageFile {
        path: "usr/bin/engine".into(),
        mode: program.mode,
        bytes: program.bytes.clone(),
    };
    let mut blobs = Vec::new();
    let mut add_blob = |kind: &str, bytes: Vec<u8>| -> Value {
        let descriptor = json!({"mediaType": format!("application/vnd.oci.image.{kind}"), "digest": format!("sha256:{}", sha256_hex(&bytes)), "size": bytes.len()});
        blobs.push(PackageFile {
            path: format!("blobs/sha256/{}", sha256_hex(&bytes)),
            mode: 0o644,
            bytes,
        });
        descriptor
    };
    let (mut layers, mut diff_ids) = (Vec::new(), Vec::new());
    for layer in base.into_iter().chain([archive::build_tar("", &[program], contents.date)?]) {
        diff_ids.push(format!("sha256:{}", sha256_hex(&layer)));
        layers.push(add_blob("layer.v1.tar+gzip", gzip(&layer)?));
    }
    let config = json!({
        "architecture": architecture,
        "os": "linux",
        "config": {
            "Entrypoint": ["/usr/bin/engine"],
            "Env": ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"],
            "WorkingDir": "/work",
            "Labels": {"org.opencontainers.image.version": VERSION, "org.opencontainers.image.description": SUMMARY},
        },
        "rootfs": {"type": "layers", "diff_ids": diff_ids},
    });
    let config = add_blob("config.v1+json", serde_json::to_vec(&config)?);
    // Docker's classic image store ignores `index.json`, and reads this instead.
    let blob_path = |descriptor: &Value| {
        format!("blobs/{}", descriptor["digest"].as_str().unwrap_or_default().replace(':', "/"))
    };
    let docker_manifest = json!([{
        "Config": blob_path(&config),
        "RepoTags": [format!("engine:{VERSION}")],
        "Layers": layers.iter().map(blob_path).collect::<Vec<_>>(),
    }]);
    let manifest = json!({
        "schemaVersion": 2,
        "mediaType": "application/vnd.oci.image.manifest.v1+json",
        "config": config,
        "layers": layers,
    });
    let mut manifest = add_blob("manifest.v1+json", serde_json::to_vec(&manifest)?);
    manifest["annotations"] = json!({"org.opencontainers.image.ref.name": VERSION, "io.containerd.image.name": format!("engine:{VERSION}")});
    let index = json!({"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": [manifest]});
    let file = |path: &str, value: &Value| {
        Ok::<_, serde_json::Error>(PackageFile {
            path: path.into(),
            mode: 0o644,
            bytes: serde_json::to_vec(value)?,
        })
    };
    blobs.sort_by(|a, b| a.path.cmp(&b.path));
    blobs.push(file("index.json", &index)?);
    blobs.push(file("manifest.json", &docker_manifest)?);
    blobs.push(file("oci-layout", &json!({"imageLayoutVersion": "1.0.0"}))?);
    archive::build_tar("", &blobs, contents.date)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashMap;
    use std::io::Read;

    #[test]
    fn docker_manifest_names_the_blobs() {
        let program = PackageFile { path: "bin/engine".into(), mode: 0o755, bytes: b"x".to_vec() };
        let packed = build("amd64", None, &Contents { items: vec![program], date: 7 }).unwrap();
        let mut files = HashMap::new();
        for entry in tar::Archive::new(&packed[..]).entries().unwrap() {
            let (mut entry, mut bytes) = (entry.unwrap(), Vec::new());
            entry.read_to_end(&mut bytes).unwrap();
            files.insert(entry.path().unwrap().display().to_string(), bytes);
        }
        let manifest: Value = serde_json::from_slice(&files["manifest.json"]).unwrap();
        let blob = |path: &Value| files[path.as_str().unwrap()].clone();
        let config: Value = serde_json::from_slice(&blob(&manifest[0]["Config"])).unwrap();
        assert_eq!(config["architecture"], "amd64");
        assert!(blob(&manifest[0]["Layers"][0]).starts_with(&[0x1f, 0x8b]));
        assert_eq!(manifest[0]["RepoTags"][0], format!("engine:{VERSION}"));
    }
}
