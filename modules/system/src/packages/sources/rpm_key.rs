//! The `rpm_key` module: manages signing keys in the rpm database.

use contract::{arguments, module};
use formats::key_id::abbreviates;
use formats::openpgp::{normalise_key_id, parse_keyring};
use host::processes::environment::PrivateDirectory;
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::collections::BTreeSet;
use std::path::Path;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["key"];
        /// The key: a URL, a file on the host, or the ID of an imported key.
        key: String,
        /// Whether to import or remove the key.
        state: State = State::Present,
        /// Expected fingerprints. The key must match one of them.
        fingerprint: Option<Vec<String>>,
        /// If false, do not verify the TLS certificate when `key` is a URL (insecure).
        validate_certs: bool = true,
    }
}

module! {
    name: "rpm_key", collection: "ansible.builtin", aliases: [], effects: Local,
    resources: |task| task.resources(Kind::RpmKey, "{key}"),
    doc: "Manages the keys that rpm uses to verify packages. Does not need gpg.",
    examples: [r#"{"key": "https://example.com/RPM-GPG-KEY"}"#, r#"{"key": "DEADB33F", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("rpm") {
        return Err(host.missing_program_error("rpm", "is this a Red Hat-based host?"));
    }
    let is_id = normalise_key_id(&args.key).len() >= 8
        && normalise_key_id(&args.key).chars().all(|c| c.is_ascii_hexdigit());
    let content = match (args.key.contains("://"), is_id) {
        (true, _) => Some(host.download_with_tls_option(&args.key, args.validate_certs)?),
        (false, true) => None,
        (false, false) => {
            let content = host.files().read_large(Path::new(&args.key))?;
            Some(content.ok_or_else(|| Failure::new(format!("Not a valid key {}", args.key)))?)
        }
    };
    let (id, fingerprint) = match &content {
        None => (normalise_key_id(&args.key), None),
        Some(content) => {
            let found = parse_keyring(content).ok_or_else(|| {
                Failure::new(format!(
                    "Not a public key: {}",
                    host::clients::http::without_credentials(&args.key)
                ))
            })?;
            let fingerprint = found[0].fingerprint.clone();
            (fingerprint.clone(), Some(fingerprint))
        }
    };
    if let (Some(wanted), Some(actual)) = (&args.fingerprint, &fingerprint)
        && !wanted.iter().any(|w| normalise_key_id(w) == *actual)
    {
        let wanted: Vec<String> = wanted.iter().map(|w| normalise_key_id(w)).collect();
        let message = format!(
            "The specified fingerprint, '{}', does not match the key fingerprint '{actual}'",
            wanted.join(", ")
        );
        return Err(ModuleError::failed(message));
    }
    let present_value = Value::str("present");
    let wanted = if args.state == State::Present { present_value.clone() } else { Value::Null };
    let observe = |host: &mut Host| {
        let is_imported = !removal_commands(&id, host)?.is_empty();
        Ok(if is_imported { present_value.clone() } else { Value::Null })
    };
    let setting = Setting { kind: "rpm key", name: &id, field: "state" };
    if args.state == State::Absent {
        host.converge_setting_with(setting, &wanted, observe, |host, _| {
            let commands = removal_commands(&id, host)?;
            host.run_unrecorded(&commands).map(|()| Vec::new())
        })?;
        return Ok(Outcome::new());
    }
    let Some(content) = content else {
        let is_imported = host.read_setting(setting, observe)? != Value::Null;
        let failure = || {
            Failure::new(format!(
                "When importing a key, a valid file must be given: rpm has no key {}",
                args.key
            ))
        };
        return if is_imported { Ok(Outcome::new()) } else { Err(failure().into()) };
    };
    let dir = PrivateDirectory::new()?;
    let file = dir.path().join("key");
    host::files::edit::temporary::write(&file, &content)?;
    let build_commands =
        |_: &Value| vec![Command::new(["rpm", "--import", &file.to_string_lossy()])];
    host.converge_setting(setting, &wanted, observe, build_commands)?;
    Ok(Outcome::new())
}

/// Returns a command that removes each imported key with this ID or fingerprint. It uses the name
/// that rpm lists: the fingerprint since rpm 6, and the short key ID before.
fn removal_commands(id: &str, host: &mut Host) -> Result<Vec<Command>, ModuleError> {
    let is_match = |listed: &String| {
        let listed = normalise_key_id(listed);
        abbreviates(id, &listed) || abbreviates(&listed, id)
    };
    let fingerprints = listed_fingerprints(host)?;
    if !fingerprints.is_empty() {
        let delete = |key: String| Command::new(["rpmkeys", "--delete", &key]);
        return Ok(fingerprints.into_iter().filter(is_match).map(delete).collect());
    }
    let output = host.query(&Command {
        environment: vec![("LC_ALL".into(), "C".into())],
        ..Command::new(["rpm", "-q", "gpg-pubkey", "--qf", "%{VERSION}\n"])
    })?;
    let output = host.require_answer_or_none(output, "rpm cannot list its keys", |output| {
        output.code == 1 && !output.stderr_text().contains("error:")
    })?;
    let versions: BTreeSet<String> = output.stdout_text().lines().map(String::from).collect();
    let erase = |key: String| {
        Command::new(["rpm", "--erase", "--allmatches", &format!("gpg-pubkey-{key}")])
    };
    Ok(versions.into_iter().filter(is_match).map(erase).collect())
}

/// Returns the fingerprints that `rpmkeys` lists, which includes keys that rpm 6 stores outside its
/// database. Older versions reject the option or list no fingerprints.
fn listed_fingerprints(host: &mut Host) -> Result<Vec<String>, ModuleError> {
    if !host.has_program("rpmkeys") {
        return Ok(Vec::new());
    }
    let text = host.query(&Command::new(["rpmkeys", "--list"]))?.stdout_text();
    let is_fingerprint =
        |word: &&str| word.len() >= 40 && word.chars().all(|c| c.is_ascii_hexdigit());
    let first_words = text.lines().filter_map(|line| line.split(' ').next());
    Ok(first_words.filter(is_fingerprint).map(String::from).collect())
}

#[cfg(test)]
mod tests {
    use super::MODULE;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    const V4: &str = "1643c77d34dbc1e0102ba907e7e4a3eaee1ab32c";
    const V6: &str = "1451ac62c2f6b035c6be32e52e44184f4d1560dde2202c5f16538687ab7032a5";

    /// A mock of `rpm` and `rpmkeys`, which remove a key only by the name that they list.
    const RPM: &str = r#"#!/bin/sh
keys=$(dirname "$0")/keys
for name; do :; done
case $1 in
  -q) cat "$keys" ;;
  --list) grep -q '.\{40\}' "$keys" && sed 's/$/ Vendor public key/' "$keys" ;;
  --erase | --delete) grep -qx "${name#gpg-pubkey-}" "$keys" && sed -i "/${name#gpg-pubkey-}/d" "$keys" ;;
esac
"#;

    #[test]
    fn keys_are_removed_by_any_of_their_ids() {
        for (listed, other, ids) in [
            (V4, V6, &[V4, &V4[24..], &V4[32..]][..]),
            (V6, V4, &[V6, &V6[..16], &V6[8..16]]),
            (&V4[32..], &V6[8..16], &[V4, &V4[24..], &V4[32..]]),
            (&V6[8..16], &V4[32..], &[V6, &V6[..16]]),
        ] {
            for id in ids {
                let mut harness = ModuleHarness::new();
                harness.install_program("rpm", RPM);
                harness.install_program("rpmkeys", RPM);
                harness.write("keys", format!("{listed}\n{other}\n"));
                harness.assert_converges(&MODULE, json!({"key": id, "state": "absent"}));
                assert_eq!(harness.read("keys"), Some(format!("{other}\n")), "{id} for {listed}");
            }
        }
    }
}
