//! Collection metadata: `MANIFEST.json`, `FILES.json` and signatures in archives, and `galaxy.yml`
//! in source directories.

mod directives;

use super::archive::{self, Entry, Tree, files_below};
use data_encoding::HEXLOWER;
use directives::Directives;
use language::diagnostic::{Diagnostic, Kind, Result};
use protocol::wildcard;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A collection's metadata.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Collection {
    /// The namespace.
    pub namespace: String,
    /// The name within the namespace.
    pub name: String,
    /// The version. Sources in a repository may not have one yet.
    #[serde(default)]
    pub version: Option<String>,
    /// The authors.
    #[serde(default, deserialize_with = "one_or_many")]
    pub authors: Vec<String>,
    /// The path of the README file.
    #[serde(default)]
    pub readme: Option<String>,
    /// Search tags.
    #[serde(default, deserialize_with = "one_or_many")]
    pub tags: Vec<String>,
    /// A short description.
    #[serde(default)]
    pub description: Option<String>,
    /// SPDX license identifiers.
    #[serde(default, deserialize_with = "one_or_many")]
    pub license: Vec<String>,
    /// The path of a file with a custom license.
    #[serde(default)]
    pub license_file: Option<String>,
    /// The collections that it depends on, with their version ranges.
    #[serde(default, deserialize_with = "deserialize_nullable_map")]
    pub dependencies: BTreeMap<String, String>,
    /// The URL of the source repository.
    #[serde(default)]
    pub repository: Option<String>,
    /// The URL of the documentation.
    #[serde(default)]
    pub documentation: Option<String>,
    /// The URL of the homepage.
    #[serde(default)]
    pub homepage: Option<String>,
    /// The URL of the issue tracker.
    #[serde(default)]
    pub issues: Option<String>,
    /// Patterns of files to exclude from the archive.
    #[serde(default, skip_serializing, deserialize_with = "one_or_many")]
    pub build_ignore: Vec<String>,
}

impl Collection {
    /// Returns `namespace.name`.
    pub fn full_name(&self) -> String {
        format!("{}.{}", self.namespace, self.name)
    }
}

/// Deserialises a list of strings, a single string or null as a list.
fn one_or_many<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum OneOrMany {
        Many(Vec<String>),
        One(String),
        None(()),
    }
    Ok(match OneOrMany::deserialize(deserializer)? {
        OneOrMany::Many(many) => many,
        OneOrMany::One(item) => vec![item],
        OneOrMany::None(()) => Vec::new(),
    })
}

fn deserialize_nullable_map<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, String>, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}

#[derive(Deserialize)]
struct Manifest {
    collection_info: Collection,
    file_manifest_file: FileEntry,
}

#[derive(Deserialize)]
struct Files {
    files: Vec<FileEntry>,
}

#[derive(Deserialize)]
struct FileEntry {
    name: String,
    #[serde(default)]
    ftype: String,
    chksum_sha256: Option<String>,
}

/// Verifies a collection's files against the checksums in `MANIFEST.json` and `FILES.json`, and
/// returns its metadata. Removes unlisted files from the tree.
///
/// # Errors
/// Fails if the archive has no manifest or its files do not match the manifest.
pub(crate) fn verify_checksums(tree: &mut Tree) -> Result<Collection, String> {
    let read =
        |path: &str| tree.metadata_file(path).ok_or_else(|| format!("there is no `{path}` in it"));
    let parse_error =
        |path: &str, error: &dyn std::fmt::Display| format!("its `{path}` cannot be read: {error}");
    let manifest: Manifest = serde_json::from_slice(read("MANIFEST.json")?)
        .map_err(|error| parse_error("MANIFEST.json", &error))?;
    let files = read("FILES.json")?;
    let digest = HEXLOWER.encode(&Sha256::digest(files));
    if manifest.file_manifest_file.chksum_sha256.as_deref() != Some(digest.as_str()) {
        return Err("its `FILES.json` does not match its checksum in `MANIFEST.json`".into());
    }
    let files: Files =
        serde_json::from_slice(files).map_err(|error| parse_error("FILES.json", &error))?;
    let mut entries = BTreeMap::new();
    for name in ["MANIFEST.json", "FILES.json"] {
        entries.extend(tree.entries.remove_entry(name));
    }
    for listed in files.files {
        // Directories are created implicitly for their files. A symlink to a directory is listed as
        // a directory.
        let found = tree.entries.remove_entry(&listed.name);
        match (found, listed.chksum_sha256.filter(|_| listed.ftype == "file")) {
            (Some((name, Entry::File(digest, is_executable))), Some(expected))
                if digest == expected.to_lowercase() =>
            {
                entries.insert(name, Entry::File(digest, is_executable));
            }
            // The link's target is listed separately with its own digest.
            (Some((name, link @ Entry::Link(_))), _) => drop(entries.insert(name, link)),
            (None, None) => {}
            (None, Some(_)) if listed.name.ends_with(".pyc") => {}
            (None, Some(_)) => {
                return Err(format!("`{}` is listed in `FILES.json` but is missing", listed.name));
            }
            (Some(_), _) => {
                return Err(format!(
                    "`{}` does not match its checksum in `FILES.json`",
                    listed.name
                ));
            }
        }
    }
    tree.entries = entries;
    let info = manifest.collection_info;
    if !super::requirements::is_collection_name(&info.full_name()) {
        return Err(format!("`{}` is not a valid name for a collection", info.full_name()));
    }
    Ok(info)
}

/// Returns the path and the text of a collection's `galaxy.yml`, or `None` if there is none.
fn read_galaxy_file(directory: &Path) -> Result<Option<(PathBuf, String)>> {
    let mut paths = ["galaxy.yml", "galaxy.yaml"].iter().map(|name| directory.join(name));
    let Some(path) = paths.find(|path| path.is_file()) else { return Ok(None) };
    let text = language::source::Source::read(&path)?.text().to_owned();
    Ok(Some((path, text)))
}

/// Returns the directives in the key `manifest` of `galaxy.yml`, if it has that key.
fn manifest_directives(directory: &Path, info: &Collection) -> Result<Option<Directives>> {
    let Some((path, text)) = read_galaxy_file(directory)? else { return Ok(None) };
    let invalid = |why: String| {
        Box::new(Diagnostic::input(format!("`manifest` in `{}` is invalid: {why}", path.display())))
    };
    let file: serde_yaml::Value =
        serde_yaml::from_str(&text).map_err(|error| invalid(error.to_string()))?;
    file.get("manifest")
        .map(|value| Directives::parse(value.clone(), info).map_err(invalid))
        .transpose()
}

/// Reads a collection's `galaxy.yml`, or returns `None` if there is none.
///
/// # Errors
/// Fails if the file is invalid or lacks required fields.
pub fn read_galaxy_metadata(directory: &Path) -> Result<Option<Collection>> {
    let Some((path, text)) = read_galaxy_file(directory)? else { return Ok(None) };
    let info: Collection = serde_yaml::from_str(&text).map_err(|error| {
        Box::new(
            Diagnostic::input(format!("`{}` is not valid collection metadata", path.display()))
                .note(error.to_string()),
        )
    })?;
    if !super::requirements::is_collection_name(&info.full_name()) {
        let error = Diagnostic::input(format!(
            "`{}` contains the invalid collection name `{}`",
            path.display(),
            info.full_name()
        ));
        return Err(Box::new(
            error.hint("`namespace` and `name` may contain only letters, digits and `_`"),
        ));
    }
    Ok(Some(info))
}

/// Builds a reproducible collection archive from its source directory.
///
/// # Errors
/// Fails if a file cannot be read, or `manifest` in `galaxy.yml` is invalid.
pub fn build(directory: &Path, info: &Collection) -> Result<Vec<u8>> {
    let read_error = |error: std::io::Error| {
        Box::new(Diagnostic::input(format!("`{}` cannot be read: {error}", directory.display())))
    };
    let artifact_pattern = format!("{}-{}-*.tar.gz", info.namespace, info.name);
    let always_ignored = [
        "galaxy.yml",
        "galaxy.yaml",
        "MANIFEST.json",
        "FILES.json",
        "*.retry",
        "tests/output",
        artifact_pattern.as_str(),
    ];
    let is_ignored = |path: &str| {
        always_ignored
            .iter()
            .copied()
            .chain(info.build_ignore.iter().map(String::as_str))
            .any(|pattern| wildcard::matches(pattern.trim_end_matches('/'), path))
    };
    let mut files = match manifest_directives(directory, info)? {
        Some(directives) => {
            let is_generated = |path: &str| matches!(path, "MANIFEST.json" | "FILES.json");
            let mut files = files_below(directory, &is_generated).map_err(read_error)?;
            files.retain(|name, path| path.is_file() && directives.includes(name));
            files
        }
        None => files_below(directory, &is_ignored).map_err(read_error)?,
    };
    // A symlink to a directory outside the collection cannot be packed.
    files.retain(|_, path| {
        path.is_file() || path.read_link().is_ok_and(|target| target.is_relative() && path.is_dir())
    });
    let listing = files_json_entries(&files).map_err(read_error)?;
    let listing = format!("{:#}", json!({ "files": listing, "format": 1 }));
    let digest = HEXLOWER.encode(&Sha256::digest(&listing));
    let files_entry = json!({ "name": "FILES.json", "ftype": "file", "chksum_type": "sha256", "chksum_sha256": digest, "format": 1 });
    let manifest = format!(
        "{:#}",
        json!({ "collection_info": info, "file_manifest_file": files_entry, "format": 1 })
    );
    archive::pack(
        &files,
        &[("MANIFEST.json", manifest.as_bytes()), ("FILES.json", listing.as_bytes())],
    )
}

/// Returns the entries of `FILES.json`: every directory, and every file with its digest.
fn files_json_entries(files: &BTreeMap<String, PathBuf>) -> std::io::Result<Vec<Json>> {
    let entry = |name: &str, digest: Option<String>| {
        let kind = if digest.is_some() { "file" } else { "dir" };
        json!({ "name": name, "ftype": kind, "chksum_type": digest.as_ref().map(|_| "sha256"), "chksum_sha256": digest, "format": 1 })
    };
    let mut list = vec![entry(".", None)];
    let mut directories = std::collections::BTreeSet::new();
    for (name, path) in files {
        for (offset, _) in name.match_indices('/') {
            if directories.insert(&name[..offset]) {
                list.push(entry(&name[..offset], None));
            }
        }
        let digest = if path.is_dir() {
            None
        } else {
            Some(HEXLOWER.encode(&Sha256::digest(std::fs::read(path)?)))
        };
        list.push(entry(name, digest));
    }
    Ok(list)
}

/// The number of valid signatures that a manifest must have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequiredSignatures {
    /// Every signature must be valid.
    All,
    /// At least this many signatures must be valid.
    Count(usize),
}

/// Which manifest signatures are trusted, and how many are required.
#[derive(Debug, Clone)]
pub struct SignaturePolicy {
    /// The GnuPG keyring with the trusted keys.
    pub keyring: PathBuf,
    /// The number of valid signatures required.
    pub required: RequiredSignatures,
    /// Whether to reject a collection that has no signatures.
    pub strict: bool,
    /// GnuPG error statuses to ignore, such as `EXPKEYSIG`.
    pub ignored: Vec<String>,
}

impl SignaturePolicy {
    /// Parses Ansible's required signature count, such as `1`, `all` or `+1`. The bool is true for
    /// a leading `+`, which rejects unsigned collections.
    ///
    /// # Errors
    /// Fails if `text` is not a valid count.
    pub fn parse_count(text: &str) -> Result<(RequiredSignatures, bool)> {
        let (strict, number) =
            text.trim().strip_prefix('+').map_or((false, text.trim()), |number| (true, number));
        let required = match number {
            "all" | "-1" => Some(RequiredSignatures::All),
            number => number.parse().ok().filter(|count| *count > 0).map(RequiredSignatures::Count),
        };
        let invalid_count_error = || {
            Box::new(
                Diagnostic::new(Kind::Usage, format!("`{text}` is not a valid signature count"))
                    .hint(
                        "use a number above 0 or `all`, prefixed with `+` to require at least one valid signature",
                    ),
            )
        };
        Ok((required.ok_or_else(invalid_count_error)?, strict))
    }

    /// Verifies the signatures of a collection's manifest.
    ///
    /// # Errors
    /// Fails if too few signatures are valid.
    pub fn check(&self, name: &str, manifest: &[u8], signatures: &[Vec<u8>]) -> Result<()> {
        let mut failures = Vec::new();
        let mut valid_count = 0;
        for signature in signatures {
            match self.signature_failure(manifest, signature)? {
                None => valid_count += 1,
                Some(failure_reason) => failures.push(failure_reason),
            }
        }
        let is_enough = match self.required {
            _ if signatures.is_empty() => !self.strict,
            RequiredSignatures::All => failures.is_empty(),
            RequiredSignatures::Count(count) => valid_count >= count,
        };
        if is_enough {
            return Ok(());
        }
        let error = Diagnostic::input(format!(
            "the collection `{name}` failed signature verification: {valid_count} of its {} signatures are valid",
            signatures.len()
        ));
        let error = failures.into_iter().fold(error, Diagnostic::note);
        Err(Box::new(
            error.hint(format!("check that its authors' keys are in {}", self.keyring.display())),
        ))
    }

    /// Verifies one detached manifest signature with `gpg`. Returns the failure reason, or `None`
    /// if the signature is valid or its errors are ignored.
    fn signature_failure(&self, manifest: &[u8], signature: &[u8]) -> Result<Option<String>> {
        let gpg_error =
            |error: std::io::Error| {
                let error =
                    Diagnostic::new(Kind::System, format!("signatures cannot be checked: {error}"));
                Box::new(error.hint(
                    "install `gpg`, or skip signature verification with `--disable-gpg-verify`",
                ))
            };
        let temp_dir = tempfile::tempdir().map_err(gpg_error)?;
        let temp_path = |name: &str| temp_dir.path().join(name);
        std::fs::write(temp_path("manifest"), manifest)
            .and_then(|()| std::fs::write(temp_path("signature"), signature))
            .map_err(gpg_error)?;
        let mut command = std::process::Command::new("gpg");
        command
            .args(["--batch", "--status-fd=1", "--no-default-keyring", "--keyring"])
            .arg(&self.keyring);
        command
            .arg("--verify")
            .arg(temp_path("signature"))
            .arg(temp_path("manifest"))
            .stdin(std::process::Stdio::null());
        let output = language::files::output::capture(&mut command, "gpg").map_err(gpg_error)?;
        let status_output = String::from_utf8_lossy(&output.stdout).into_owned();
        let status: Vec<&str> = status_output
            .lines()
            .filter_map(|line| line.strip_prefix("[GNUPG:] ")?.split(' ').next())
            .collect();
        let failures = [
            "EXPSIG",
            "EXPKEYSIG",
            "REVKEYSIG",
            "BADSIG",
            "ERRSIG",
            "NO_PUBKEY",
            "NODATA",
            "UNEXPECTED",
            "ERROR",
            "FAILURE",
            "BADARMOR",
            "KEYEXPIRED",
            "KEYREVOKED",
        ];
        let mut error_statuses =
            status.iter().filter(|status| failures.contains(status)).peekable();
        if error_statuses.peek().is_none() {
            // The absence of errors is not enough: require an explicit `GOODSIG`.
            return Ok((!status.contains(&"GOODSIG"))
                .then(|| String::from_utf8_lossy(&output.stderr).trim().to_owned()));
        }
        Ok(error_statuses
            .find(|status| !self.ignored.iter().any(|ignored| ignored == **status))
            .map(|status| format!("gpg reported {status}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sources() -> tempfile::TempDir {
        let directory = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = directory.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        write(
            "galaxy.yml",
            "namespace: acme\nname: tools\nversion: 1.2.0\nlicense: MIT\ndependencies:\nbuild_ignore: [notes, '*.tmp']\n",
        );
        write("plugins/modules/greet.py", "print()\n");
        write("notes/x", "");
        write("a.tmp", "");
        write("acme-tools-1.1.0.tar.gz", "");
        directory
    }

    #[test]
    fn built_manifest_passes_verification() {
        let directory = sources();
        let info = read_galaxy_metadata(directory.path()).unwrap().unwrap();
        let bytes = build(directory.path(), &info).unwrap();
        let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(&bytes[..]));
        let members = archive
            .entries()
            .unwrap()
            .map(|member| member.unwrap().path().unwrap().display().to_string());
        let expected = [
            "MANIFEST.json",
            "FILES.json",
            "plugins",
            "plugins/modules",
            "plugins/modules/greet.py",
        ];
        assert_eq!(members.collect::<Vec<_>>(), expected, "`ansible-galaxy` needs the folders too");
        let mut tree = Tree::read(&bytes).unwrap();
        let read = verify_checksums(&mut tree).unwrap();
        assert_eq!(
            (read.full_name().as_str(), read.version.as_deref(), read.license),
            ("acme.tools", Some("1.2.0"), vec!["MIT".to_owned()])
        );
        assert_eq!(
            tree.entries.keys().collect::<Vec<_>>(),
            ["FILES.json", "MANIFEST.json", "plugins/modules/greet.py"]
        );
    }

    #[test]
    fn manifest_keeps_files_out_of_the_archive() {
        let directory = sources();
        let about = "\u{feff}namespace: acme\r\nname: tools\r\nmanifest:\r\n  directives: [graft notes, prune plugins]\r\n";
        std::fs::write(directory.path().join("galaxy.yml"), about).unwrap();
        let built =
            build(directory.path(), &read_galaxy_metadata(directory.path()).unwrap().unwrap())
                .unwrap();
        let tree = Tree::read(&built).unwrap();
        assert_eq!(
            tree.entries.keys().collect::<Vec<_>>(),
            ["FILES.json", "MANIFEST.json", "notes/x"]
        );
    }

    #[test]
    fn unlisted_files_are_excluded() {
        let directory = sources();
        let built =
            build(directory.path(), &read_galaxy_metadata(directory.path()).unwrap().unwrap())
                .unwrap();
        let unpacked = tempfile::tempdir().unwrap();
        Tree::read(&built).unwrap().unpack(&built, unpacked.path()).unwrap();
        let checked = |change: &dyn Fn(&Path)| {
            change(unpacked.path());
            let packed =
                archive::pack(&files_below(unpacked.path(), &|_| false).unwrap(), &[]).unwrap();
            let mut tree = Tree::read(&packed).unwrap();
            verify_checksums(&mut tree).map(|_| tree.entries.contains_key("extra"))
        };
        assert_eq!(checked(&|at| std::fs::write(at.join("extra"), "").unwrap()), Ok(false));
        let module = "plugins/modules/greet.py";
        assert!(
            checked(&|at| std::fs::write(at.join(module), "evil()").unwrap())
                .unwrap_err()
                .contains("does not match its checksum in")
        );
        assert!(
            checked(&|at| std::fs::remove_file(at.join(module)).unwrap())
                .unwrap_err()
                .contains("is missing")
        );
        assert!(
            checked(&|at| std::fs::write(at.join("FILES.json"), "{}").unwrap())
                .unwrap_err()
                .contains("does not match its checksum in")
        );
    }
}
