//! Decrypts a SOPS file's data key with one of its recipients' keys.

use super::age::{Identity, decrypt_age_message};
use crate::aws::{Client, CredentialChain, CredentialOptions, resolve_endpoint};
use crate::{Environment, Failure, Result};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use protocol::value::Value;
use serde_json::json;
use std::io::Write;
use std::process::{Command, Stdio};

/// Decrypts the data key that the values of a file are encrypted with. Tries the age, PGP and AWS
/// KMS entries of the file's SOPS metadata `sops_metadata`, in that order.
///
/// # Errors
/// No available key decrypts it, or it is split by `shamir_threshold`.
pub(super) fn decrypt_data_key(
    sops_metadata: &Value,
    environment: &Environment,
) -> Result<Vec<u8>> {
    let entries =
        |kind: &str| sops_metadata.get(kind).and_then(Value::as_list).unwrap_or_default().to_vec();
    let message = |entry: &Value| entry.get("enc").map(ToString::to_string).unwrap_or_default();
    if sops_metadata.get("shamir_threshold").and_then(Value::as_int).unwrap_or(0) > 1 {
        return Err(Box::new(
            Failure::new(
                "its key is split across key groups (`shamir_threshold`), which is not supported",
            )
            .hint("install `sops`, which supports key groups"),
        ));
    }
    let mut failures = Vec::new();
    let (age, pgp) = (entries("age"), entries("pgp"));
    if !age.is_empty() {
        let identities = age_identities(environment)?;
        if let Some(key) =
            age.iter().find_map(|entry| decrypt_age_message(&message(entry), &identities))
        {
            return Ok(key);
        }
        let names: Vec<String> = age
            .iter()
            .filter_map(|entry| entry.get("recipient"))
            .map(ToString::to_string)
            .collect();
        let reason = if identities.is_empty() {
            "no age key was found"
        } else {
            "none of the available age keys matches"
        };
        failures.push(format!("{reason}; the file is encrypted for {}", names.join(", ")));
    }
    for entry in &pgp {
        match decrypt_with_gpg(&message(entry), environment) {
            Ok(key) => return Ok(key),
            Err(why) => failures.push(format!(
                "PGP {}: {why}",
                entry.get("fp").map(ToString::to_string).unwrap_or_default()
            )),
        }
    }
    for entry in &entries("kms") {
        match decrypt_with_kms(entry, environment) {
            Ok(key) => return Ok(key),
            Err(failure) => failures.push(failure.to_string()),
        }
    }
    let unsupported: Vec<&str> = ["gcp_kms", "azure_kv", "hc_vault"]
        .into_iter()
        .filter(|kind| !entries(kind).is_empty())
        .collect();
    if !unsupported.is_empty() {
        failures.push(format!("keys of {} need the program `sops`", unsupported.join(", ")));
    }
    let failure =
        failures.into_iter().fold(Failure::new("no available key can decrypt it"), Failure::note);
    Err(Box::new(failure.hint("set SOPS_AGE_KEY_FILE, or import the PGP key into gpg; SSH keys, age plugins and other key types need the program `sops`")))
}

/// Decrypts the data key in a `kms` entry with AWS KMS.
///
/// Source: <https://docs.aws.amazon.com/kms/latest/APIReference/API_Decrypt.html>.
fn decrypt_with_kms(entry: &Value, environment: &Environment) -> Result<Vec<u8>> {
    let text =
        |name: &str| entry.get(name).map(ToString::to_string).filter(|text| !text.is_empty());
    let arn = text("arn").unwrap_or_default();
    let region = arn.split(':').nth(3).unwrap_or_default();
    let options = CredentialOptions { key: None, profile: text("aws_profile"), role: text("role") };
    let chain = CredentialChain::new(environment, region);
    let endpoint =
        resolve_endpoint("kms", region, chain.profile(&options), &chain.profiles, environment);
    let client = Client {
        service: "kms",
        region: region.to_owned(),
        endpoint,
        credentials: chain.resolve(&options)?,
        around: environment,
    };
    let context = entry.get("context").map(Value::to_json).unwrap_or_else(|| json!({}));
    let kms_response = client.call_json(
        "TrentService.Decrypt",
        &json!({"CiphertextBlob": text("enc"), "EncryptionContext": context, "KeyId": arn}),
    )?;
    let plain =
        kms_response.get("Plaintext").and_then(serde_json::Value::as_str).unwrap_or_default();
    BASE64_STANDARD.decode(plain).map_err(|e| {
        Box::new(Failure::new(format!("AWS KMS returned no key for {arn}")).note(e.to_string()))
    })
}

/// Collects the private age keys from where SOPS looks for them: the `SOPS_AGE_KEY…` variables and
/// the default `keys.txt`.
fn age_identities(environment: &Environment) -> Result<Vec<Identity>> {
    let mut identities = Identity::parse_all(environment.get("SOPS_AGE_KEY").unwrap_or_default());
    if let Some(command_line) = environment.get("SOPS_AGE_KEY_CMD") {
        let command_error = |why: String| {
            Box::new(Failure::new("the command in SOPS_AGE_KEY_CMD returned no key").note(why))
        };
        let output = Command::new("sh")
            .args(["-c", command_line])
            .output()
            .map_err(|e| command_error(e.to_string()))?;
        if !output.status.success() {
            return Err(command_error(String::from_utf8_lossy(&output.stderr).trim().to_owned()));
        }
        identities.extend(Identity::parse_all(&String::from_utf8_lossy(&output.stdout)));
    }
    if let Some(path) = environment.get("SOPS_AGE_KEY_FILE") {
        let path = environment.expand_path(path);
        let text = formats::text::read(&path).map_err(|e| {
            Box::new(
                Failure::new(format!("cannot read SOPS_AGE_KEY_FILE, {}", path.display()))
                    .note(e.to_string()),
            )
        })?;
        identities.extend(Identity::parse_all(&text));
    }
    let directory = environment.get("XDG_CONFIG_HOME").unwrap_or(if cfg!(target_os = "macos") {
        "~/Library/Application Support"
    } else {
        "~/.config"
    });
    let default_keys =
        formats::text::read(environment.expand_path(directory).join("sops/age/keys.txt"))
            .unwrap_or_default();
    identities.extend(Identity::parse_all(&default_keys));
    Ok(identities)
}

/// Decrypts a PGP message with the user's `gpg`, which may ask for a passphrase in its own way.
fn decrypt_with_gpg(message: &str, environment: &Environment) -> Result<Vec<u8>, String> {
    let program = environment.get("SOPS_GPG_EXEC").unwrap_or("gpg");
    let mut command = Command::new(program);
    command.args(["--no-tty", "--quiet", "--decrypt"]).envs(environment.pairs());
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().map_err(|e| format!("cannot start `{program}`: {e}"))?;
    // The message fits in the pipe buffer. If gpg does not read it, its error is reported below.
    let _ = child.stdin.take().map(|mut input| input.write_all(message.as_bytes()));
    let output = child.wait_with_output().map_err(|e| e.to_string())?;
    match output.status.success() {
        true => Ok(output.stdout),
        false => Err(String::from_utf8_lossy(&output.stderr)
            .trim()
            .lines()
            .last()
            .unwrap_or("gpg failed")
            .to_owned()),
    }
}
