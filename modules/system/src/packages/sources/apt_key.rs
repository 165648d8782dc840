//! The `apt_key` module: manages the keys that apt trusts for all repositories.

use contract::{arguments, module};
use formats::openpgp::{Key, armor, normalise_key_id, parse_keyring};
use host::files::content::large_content::LargeContent;
use host::files::{Content, DesiredPath, Entry, Mode};
use host::{Command, Host};
use protocol::byte_text;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["id", "keyserver"];
        /// The key ID: the full fingerprint, or its last 8 or 16 digits.
        id: Option<String>,
        /// The key data.
        data: Option<String>,
        /// A file on the host that contains the key.
        file: Option<PathBuf>,
        /// The URL to download the key from.
        url: Option<String>,
        /// The keyserver to fetch the key `id` from.
        keyserver: Option<String>,
        /// The keyring file. By default, keys are added to `/etc/apt/trusted.gpg` and also looked
        /// up in `/etc/apt/trusted.gpg.d`. apt 2.9.24 and later no longer trust `trusted.gpg`, so
        /// there a new key gets its own file in `trusted.gpg.d`.
        keyring: Option<PathBuf>,
        /// Whether to add or remove the key.
        state: State = State::Present,
        /// If false, do not verify the TLS certificate of `url` (insecure).
        validate_certs: bool = true,
    }
}

module! {
    name: "apt_key", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    resources: |task| {
        task.resources(Kind::File, "{keyring=/etc/apt/trusted.gpg}")
            .entry("key", "{id}")
            .entry("key", "{url}")
            .entry("key", "{file}")
    },
    doc: "Manages the keys that apt trusts for all repositories. Needs neither gpg nor apt-key. \
          Prefer giving each repository its own key, with `deb822_repository` or `signed-by`.",
    examples: [
        r#"{"id": "36A1D7869245C8950F966E92D8576A8BA88D21E9", "state": "absent"}"#,
        r#"{"url": "https://example.com/key.asc", "keyring": "/etc/apt/trusted.gpg.d/example.gpg"}"#,
    ],
}

const LEGACY_KEYRING: &str = "/etc/apt/trusted.gpg";
const KEYRING_DIR: &str = "/etc/apt/trusted.gpg.d";

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let key_sources =
        [args.data.is_some(), args.file.is_some(), args.url.is_some(), args.keyserver.is_some()];
    if key_sources.iter().filter(|g| **g).count() > 1 {
        return Err(ModuleError::failed(
            "parameters are mutually exclusive: data|file|keyserver|url",
        ));
    }
    if let Some(id) = &args.id
        && (normalise_key_id(id).len() < 8
            || !normalise_key_id(id).chars().all(|c| c.is_ascii_hexdigit()))
    {
        return Err(ModuleError::failed(format!("Invalid key_id: {id}")));
    }
    let mut keyring_paths = keyrings_to_search(args, host)?;
    let before = fingerprints(host, &keyring_paths)?;
    let id = args.id.as_deref();
    let mut first_fingerprint = None;
    if args.state == State::Absent {
        let Some(id) = id else {
            return Err(ModuleError::failed("key is required to remove a key"));
        };
        for keyring_path in &keyring_paths {
            remove_key(host, keyring_path, id)?;
        }
    } else if !(id.is_some() && has_key(host, &keyring_paths, id)?) {
        first_fingerprint = match add_keys(args, host, &mut keyring_paths) {
            Err(ModuleError::Unknown(reason)) if !host.is_live() => {
                return plan_unknown_keys(args, host, &keyring_paths, reason);
            }
            first_fingerprint => first_fingerprint?,
        };
    }
    let after = fingerprints(host, &keyring_paths)?;
    let outcome = Outcome::new().with("before", before).with("after", after.clone());
    let long_id = first_fingerprint
        .map(|fingerprint| fingerprint[fingerprint.len().saturating_sub(16)..].to_string());
    let normalized_id = id.map(normalise_key_id).or(long_id).unwrap_or_default();
    let id_suffix = |n: usize| {
        normalized_id.get(normalized_id.len().saturating_sub(n)..).unwrap_or_default().to_string()
    };
    Ok(outcome
        .with("id", id.unwrap_or(&normalized_id))
        .with("fp", normalized_id.as_str())
        .with("key_id", id_suffix(16))
        .with("short_id", id_suffix(8)))
}

/// For a plan that cannot fetch the keys yet: shows the keyring as written, with unknown results.
/// Returns `ModuleError::Unknown` if it is not certain which keyring that is.
fn plan_unknown_keys(
    args: &Args,
    host: &mut Host,
    keyring_paths: &[PathBuf],
    reason: String,
) -> Result<Outcome, ModuleError> {
    let Some(keyring_path) = keyring_paths.first().filter(|keyring_path| {
        args.keyring.is_some() || *keyring_path == Path::new(LEGACY_KEYRING)
    }) else {
        return Err(ModuleError::Unknown(reason));
    };
    host.plan_unknown_file(
        keyring_path,
        DesiredPath { mode: Some(Mode::Bits(0o644)), follow: true, ..DesiredPath::default() },
        "the keys that are fetched",
    )?;
    let unknown_fields = ["before", "after", "id", "fp", "key_id", "short_id"]
        .map(|name| (name, Value::unknown(name)));
    Ok(unknown_fields
        .into_iter()
        .fold(Outcome::new(), |outcome, (name, value)| outcome.with(name, value)))
}

/// Returns the keyrings to search.
fn keyrings_to_search(args: &Args, host: &mut Host) -> Result<Vec<PathBuf>, ModuleError> {
    if let Some(keyring_path) = &args.keyring {
        return Ok(vec![keyring_path.clone()]);
    }
    // Keys can still be removed from a keyring that apt no longer trusts.
    let mut keyring_paths: Vec<PathBuf> = (args.state == State::Absent
        || trusts_legacy_keyring(host))
    .then(|| LEGACY_KEYRING.into())
    .into_iter()
    .collect();
    let names = host.files().list(Path::new(KEYRING_DIR))?.unwrap_or_default();
    keyring_paths.extend(
        names
            .into_iter()
            .filter(|n| n.ends_with(".gpg") || n.ends_with(".asc"))
            .map(|n| Path::new(KEYRING_DIR).join(n)),
    );
    Ok(keyring_paths)
}

/// Returns true if apt still trusts `/etc/apt/trusted.gpg`, or cannot be queried. Checks for the
/// setting `Dir::Etc::trusted`, which apt 2.9.24 removed (see its NEWS file).
fn trusts_legacy_keyring(host: &mut Host) -> bool {
    let command = Command::new(["apt-config", "shell", "found", "Dir::Etc::trusted"]);
    // Without apt, assume that the keyring is trusted.
    host.query(&command)
        .map_or(true, |output| !output.success() || !output.stdout_text().trim().is_empty())
}

/// Returns the OpenPGP keys in a keyring file; none if it is missing or cannot be parsed.
fn read_keyring(host: &mut Host, keyring_path: &Path) -> Result<Vec<Key>, ModuleError> {
    Ok(host
        .files()
        .read(keyring_path)?
        .and_then(|content| parse_keyring(&content))
        .unwrap_or_default())
}

fn fingerprints(host: &mut Host, keyring_paths: &[PathBuf]) -> Result<Vec<String>, ModuleError> {
    let mut all = Vec::new();
    for keyring_path in keyring_paths {
        all.extend(read_keyring(host, keyring_path)?.into_iter().map(|k| k.fingerprint));
    }
    Ok(all)
}

/// Returns true if one of the keyrings holds the key `id`.
fn has_key(
    host: &mut Host,
    keyring_paths: &[PathBuf],
    id: Option<&str>,
) -> Result<bool, ModuleError> {
    for keyring_path in keyring_paths {
        if read_keyring(host, keyring_path)?
            .iter()
            .any(|key| id.is_some_and(|id| key.matches_id(id)))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Adds the task's keys that are not yet in any keyring, and returns the first key's fingerprint.
/// They are written to `keyring` or, if apt still trusts it, to `trusted.gpg`. Otherwise they go in
/// a new file, which is prepended to `keyring_paths`.
fn add_keys(
    args: &Args,
    host: &mut Host,
    keyring_paths: &mut Vec<PathBuf>,
) -> Result<Option<String>, ModuleError> {
    let content = read_key_material(args, host)?;
    let task_keys = parse_keyring(&content).ok_or_else(|| {
        Failure::new("the data given contains no OpenPGP key").hint("is the URL correct?")
    })?;
    if let Some(id) =
        args.id.as_deref().filter(|id| !task_keys.iter().any(|key| key.matches_id(id)))
    {
        return Err(Failure::new(format!(
            "the key given is not {id} but {}",
            task_keys[0].fingerprint
        ))
        .into());
    }
    let first_fingerprint = task_keys.first().map(|key| key.fingerprint.clone());
    let existing_fingerprints = fingerprints(host, keyring_paths)?;
    let new_packets: Vec<u8> = task_keys
        .into_iter()
        .filter(|key| !existing_fingerprints.contains(&key.fingerprint))
        .flat_map(|key| key.packets)
        .collect();
    if new_packets.is_empty() {
        return Ok(first_fingerprint);
    }
    let has_target_keyring = args.keyring.is_some()
        || keyring_paths
            .first()
            .is_some_and(|keyring_path| keyring_path == Path::new(LEGACY_KEYRING));
    if !has_target_keyring {
        let name = first_fingerprint
            .as_deref()
            .map_or("", |fingerprint| &fingerprint[fingerprint.len().saturating_sub(16)..]);
        keyring_paths.insert(0, Path::new(KEYRING_DIR).join(format!("{name}.gpg")));
    }
    let keyring_path = &keyring_paths[0];
    if host.files().read(keyring_path)?.is_some_and(|existing| {
        !existing.trim_ascii().is_empty() && parse_keyring(&existing).is_none()
    }) {
        let failure = Failure::new(format!(
            "{} contains data other than OpenPGP keys, which would be lost",
            keyring_path.display()
        ));
        return Err(failure
            .hint(
                "name another `keyring`; `gpg --export` turns a keybox into a file that apt reads",
            )
            .into());
    }
    let all_packets: Vec<u8> = read_keyring(host, keyring_path)?
        .into_iter()
        .flat_map(|key| key.packets)
        .chain(new_packets)
        .collect();
    write_keyring(host, keyring_path, all_packets)?;
    Ok(first_fingerprint)
}

/// Removes the key `id` from a keyring, and deletes the file if no key is left.
fn remove_key(host: &mut Host, keyring_path: &Path, id: &str) -> Result<(), ModuleError> {
    let all = read_keyring(host, keyring_path)?;
    let remaining: Vec<Key> = all.iter().filter(|key| !key.matches_id(id)).cloned().collect();
    if remaining.len() == all.len() {
        return Ok(());
    }
    if remaining.is_empty() {
        host.files().converge(
            keyring_path,
            &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() },
        )?;
        return Ok(());
    }
    write_keyring(host, keyring_path, remaining.into_iter().flat_map(|key| key.packets).collect())
}

fn write_keyring(
    host: &mut Host,
    keyring_path: &Path,
    packets: Vec<u8>,
) -> Result<(), ModuleError> {
    // apt distinguishes armored from binary keyrings by their extension (apt-key(8)).
    let content = if keyring_path.extension().is_some_and(|suffix| suffix == "asc") {
        armor(&packets).into_bytes()
    } else {
        packets
    };
    let entry = Some(Entry::File(Content::of(content)));
    host.files().converge(
        keyring_path,
        &DesiredPath {
            entry,
            mode: Some(Mode::Bits(0o644)),
            follow: true,
            ..DesiredPath::default()
        },
    )?;
    Ok(())
}

/// Returns the key material from `data`, `file`, `url` or `keyserver`.
fn read_key_material(args: &Args, host: &mut Host) -> Result<Vec<u8>, ModuleError> {
    if let Some(data) = &args.data {
        return Ok(byte_text::to_raw_bytes(data));
    }
    if let Some(file) = &args.file {
        return host.files().read(file)?.ok_or_else(|| {
            ModuleError::failed(format!("there is no file {} on the host", file.display()))
        });
    }
    if let Some(url) = &args.url {
        return host.download_with_tls_option(url, args.validate_certs).map(LargeContent::into_vec);
    }
    match (&args.keyserver, &args.id) {
        (Some(server), Some(id)) => {
            host.download(&keyserver_url(server, id)).map(LargeContent::into_vec)
        }
        (Some(_), None) => {
            Err(ModuleError::failed("the argument `keyserver` needs the key's `id`"))
        }
        (None, _) => {
            Err(Failure::new("no key to add: set `data`, `file`, `url` or `keyserver`").into())
        }
    }
}

/// Returns the HTTPS URL at which a keyserver serves the key `id`.
pub(crate) fn keyserver_url(server: &str, id: &str) -> String {
    let host = server
        .split("://")
        .last()
        .unwrap_or(server)
        .trim_end_matches('/')
        .split(':')
        .next()
        .unwrap_or(server);
    format!("https://{host}/pks/lookup?op=get&options=mr&search=0x{}", normalise_key_id(id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use host::test_support::{ARMORED_KEY, FINGERPRINT};
    use serde_json::json;

    #[test]
    fn keys_are_added_and_removed_without_gpg() {
        let mut harness = ModuleHarness::new();
        let keyring_path = "/scratch/ring.gpg";
        let (outcome, changes) = harness
            .assert_converges(&MODULE, json!({"data": ARMORED_KEY, "keyring": keyring_path}));
        assert_eq!(changes.len(), 1);
        let id = &FINGERPRINT.trim()[24..];
        assert_eq!(return_value_text(&outcome, "fp"), id);
        let (_, changes) = harness.assert_converges(
            &MODULE,
            json!({"id": id, "url": "http://no.example/x", "keyring": keyring_path}),
        );
        assert!(changes.is_empty(), "what is there is not fetched");
        let (outcome, _) = harness.assert_converges(
            &MODULE,
            json!({"id": id, "state": "absent", "keyring": keyring_path}),
        );
        assert_eq!(return_value_text(&outcome, "after"), "[]");
        assert_eq!(harness.read("ring.gpg"), None);
    }

    #[test]
    fn keyrings_keep_their_format_and_content() {
        let mut harness = ModuleHarness::new();
        harness.assert_converges(
            &MODULE,
            json!({"data": ARMORED_KEY, "keyring": "/scratch/ring.asc"}),
        );
        assert_eq!(harness.read("ring.asc").as_deref().map(str::trim), Some(ARMORED_KEY.trim()));
        harness.write("box.gpg", "a keybox");
        let message = harness
            .expect_failure(&MODULE, json!({"data": ARMORED_KEY, "keyring": "/scratch/box.gpg"}));
        assert!(message.ends_with("which would be lost"), "{message}");
    }

    #[test]
    fn refuses_invalid_or_mismatched_keys() {
        let mut harness = ModuleHarness::new();
        let keyring_path = "/scratch/ring.gpg";
        assert_eq!(
            harness.expect_failure(&MODULE, json!({"data": "xx", "keyring": keyring_path})),
            "the data given contains no OpenPGP key"
        );
        let message = harness.expect_failure(
            &MODULE,
            json!({"data": ARMORED_KEY, "id": "DEADBEEF", "keyring": keyring_path}),
        );
        assert!(message.starts_with("the key given is not DEADBEEF but "), "{message}");
        assert_eq!(
            harness.expect_failure(&MODULE, json!({"id": "nope", "state": "absent"})),
            "Invalid key_id: nope"
        );
        let nobody = json!({"id": "DEADBEEF", "keyserver": "127.0.0.1:9", "validate_certs": false, "keyring": keyring_path});
        let message = harness.expect_failure(&MODULE, nobody);
        assert!(message.contains("refused"), "{message}");
        assert_eq!(
            keyserver_url("hkp://keyserver.ubuntu.com:80", "0xab12"),
            "https://keyserver.ubuntu.com/pks/lookup?op=get&options=mr&search=0xAB12"
        );
    }
}
