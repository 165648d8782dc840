//! Modules that manage keys, CSRs and certificates with the host's `openssl`.

pub mod certificate;
mod config;
pub mod convert;
pub mod crl;
pub mod csr;
pub mod dhparam;
pub mod key;
pub mod pipe;
pub mod pkcs12;
pub mod publickey;
pub mod signature;

use host::files::{DesiredPath, Entry, Mode};
use host::overlay::creators::HostObject;
use host::{Command, Host};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;
use std::collections::BTreeSet;
use std::path::Path;

/// The environment variable that passes a passphrase to openssl.
const PASSPHRASE_VARIABLE: &str = "ENGINE_PASSPHRASE";

/// Builds an `openssl` command. The passphrase goes in the environment variable
/// `ENGINE_PASSPHRASE`, to keep it off the command line.
pub(crate) fn openssl_command(
    args: &[&str],
    passphrase: Option<&str>,
    stdin: Option<Vec<u8>>,
) -> Command {
    let argv = std::iter::once("openssl").chain(args.iter().copied());
    let environment =
        passphrase.map(|p| (PASSPHRASE_VARIABLE.to_string(), p.to_string())).into_iter().collect();
    Command { environment, stdin: Some(stdin.unwrap_or_default()), ..Command::new(argv) }
}

/// The source of a private key: a file or inline content.
#[derive(Debug, Clone, Copy)]
struct PrivateKeySource<'a> {
    path: Option<&'a Path>,
    content: Option<&'a str>,
    passphrase: Option<&'a str>,
}

impl PrivateKeySource<'_> {
    /// Checks the passphrase, then returns the private key from its file or inline content. The key
    /// is not decrypted.
    fn read(&self, host: &mut Host) -> Result<Vec<u8>, ModuleError> {
        let key = match (self.path, self.content) {
            (Some(_), Some(_)) => {
                return Err(ModuleError::failed(
                    "parameters are mutually exclusive: privatekey_path|privatekey_content",
                ));
            }
            (None, None) => {
                return Err(ModuleError::failed(
                    "one of the following is required: privatekey_path, privatekey_content",
                ));
            }
            (None, Some(content)) => content.as_bytes().to_vec(),
            (Some(path), None) => read_input_file(path, "private key", host)?,
        };
        self.check_passphrase(&key, host)?;
        Ok(key)
    }

    /// Calls `work` with the path of the key file and the openssl arguments that supply its
    /// passphrase.
    fn with_key_file<T>(
        &self,
        host: &mut Host,
        work: impl FnOnce(&mut Host, &str, &[&str]) -> Result<T, ModuleError>,
    ) -> Result<T, ModuleError> {
        let passphrase_args: &[&str] =
            if self.passphrase.is_some() { &["-passin", "env:ENGINE_PASSPHRASE"] } else { &[] };
        let key = self.read(host)?;
        match self.path {
            Some(path) => work(host, &path.display().to_string(), passphrase_args),
            None => host.with_private_file("key.pem", &key, |host, file| {
                work(host, &file.display().to_string(), passphrase_args)
            }),
        }
    }

    /// Returns the public key as PEM.
    fn public_key_pem(&self, host: &mut Host) -> Result<Vec<u8>, ModuleError> {
        let key = self.read(host)?;
        let openssl_args: &[&str] = &["pkey", "-pubout", "-passin", "env:ENGINE_PASSPHRASE"];
        let output = host.query(&openssl_command(
            openssl_args,
            Some(self.passphrase.unwrap_or_default()),
            Some(key),
        ))?;
        Ok(output.require_success("openssl cannot read the private key")?.stdout)
    }

    /// Fails unless the passphrase decrypts the key. An unencrypted key must be given no
    /// passphrase.
    fn check_passphrase(&self, key: &[u8], host: &mut Host) -> Result<(), ModuleError> {
        let text = String::from_utf8_lossy(key);
        // OpenSSH's format has no visible marker for encryption.
        let (can_detect_encryption, is_encrypted) =
            (text.contains("-----BEGIN") && !text.contains("OPENSSH"), text.contains("ENCRYPTED"));
        let passphrase = self.passphrase.filter(|passphrase| !passphrase.is_empty());
        match passphrase {
            Some(_) if can_detect_encryption && !is_encrypted => Err(ModuleError::failed(
                "a passphrase is given, but the private key is not encrypted",
            )),
            None if is_encrypted => {
                Err(ModuleError::failed("the private key is encrypted, but no passphrase is given"))
            }
            Some(_) if is_encrypted => {
                let openssl_args = ["pkey", "-noout", "-passin", "env:ENGINE_PASSPHRASE"];
                match host
                    .query(&openssl_command(&openssl_args, passphrase, Some(key.to_vec())))?
                    .success()
                {
                    true => Ok(()),
                    false => {
                        Err(ModuleError::failed("the passphrase does not decrypt the private key"))
                    }
                }
            }
            _ => Ok(()),
        }
    }
}

/// Sorts and deduplicates the extended key usages and alternative names in openssl's text of a
/// certificate, since their order has no meaning.
fn sort_extension_values(text: &str) -> String {
    let mut follows_list_heading = false;
    let mut lines = Vec::new();
    for line in text.lines() {
        // Directory names contain commas themselves.
        let sorted_line =
            (follows_list_heading && !line.contains("DirName:") && !line.contains("othername:"))
                .then(|| {
                    let all: BTreeSet<&str> = line.trim().split(", ").collect();
                    all.into_iter().collect::<Vec<_>>().join(", ")
                });
        lines.push(sorted_line.unwrap_or_else(|| line.to_string()));
        follows_list_heading =
            line.contains("Extended Key Usage:") || line.contains("Subject Alternative Name:");
    }
    lines.join("\n")
}

/// Fails unless the input file exists. The error is `Unknown` if the plan will or may create it.
/// `what` names the file in messages.
fn require_input_file(path: &Path, what: &str, host: &mut Host) -> Result<(), ModuleError> {
    if host.is_generated_during_apply(path) {
        return Err(ModuleError::Unknown(format!("the {what} {}", path.display())));
    }
    if host.files().stat_followed(path)?.is_some() {
        return Ok(());
    }
    Err(match host.pending_creator(HostObject::Path(path)) {
        Some(why) => ModuleError::Unknown(format!("the {what} {} ({why})", path.display())),
        None => ModuleError::failed(format!("The {what} {} does not exist", path.display())),
    })
}

/// Reads an input file. Fails like `require_input_file` if it does not exist.
fn read_input_file(path: &Path, what: &str, host: &mut Host) -> Result<Vec<u8>, ModuleError> {
    require_input_file(path, what, host)?;
    Ok(host.files().read(path)?.unwrap_or_default())
}

/// Writes what `generate_content` generates to a file without showing the content; with
/// `keep_content`, only sets its attributes. Returns `outcome` with the backup's name added, if one
/// was made.
fn converge_generated_file(
    path: &Path,
    desired: DesiredPath,
    keep_content: bool,
    backup: bool,
    outcome: Outcome,
    host: &mut Host,
    generate_content: impl FnOnce(&mut Host) -> Result<Vec<u8>, ModuleError>,
) -> Result<Outcome, ModuleError> {
    let backup_path = match keep_content {
        true => host.files().converge(path, &desired).map(|_| None)?,
        false => host.write_generated(path, desired, backup, "openssl", generate_content)?,
    };
    Ok(host.with_backup_file(outcome, backup_path))
}

/// Removes a file for `state: absent`, after a backup if requested. Returns `outcome` with
/// `filename` and the backup's name added, and with the return value `content_key` set to null.
fn remove_output_file(
    path: &Path,
    outcome: Outcome,
    content_key: Option<&str>,
    backup: bool,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    let backup_path = if backup && host.files().stat(path)?.is_some() {
        Some(host.files().backup(path)?)
    } else {
        None
    };
    host.files()
        .converge(path, &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() })?;
    let outcome =
        host.with_backup_file(outcome, backup_path).with("filename", path.display().to_string());
    Ok(content_key.into_iter().fold(outcome, |outcome, name| outcome.with(name, Value::Null)))
}

/// Returns the file attributes with `mode` as the default if the task sets none.
fn with_default_mode(mut desired: DesiredPath, mode: u32) -> DesiredPath {
    desired.mode = Some(desired.mode.unwrap_or(Mode::Bits(mode)));
    desired
}

/// Returns the file's content as a return value, which is unknown if the plan has yet to write the
/// file.
fn content_return_value(path: &Path, host: &mut Host) -> Result<Value, ModuleError> {
    if host.is_generated_during_apply(path) {
        return Ok(Value::unknown(path.display().to_string()));
    }
    Ok(host.files().read(path)?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).into())
}

#[cfg(test)]
mod tests {
    use contract::test_support::{ModuleHarness, merge_arguments, return_value_text};
    use serde_json::json;

    #[test]
    #[ignore = "needs openssl"]
    fn keys_requests_and_certificates() {
        let mut harness = ModuleHarness::new();
        let key = json!({"path": "/scratch/key.pem", "type": "ECC", "curve": "secp256r1"});
        let (outcome, changes) = harness.assert_converges(&super::key::MODULE, key);
        assert_eq!((return_value_text(&outcome, "type").as_str(), changes.len()), ("ECC", 1));
        assert!(!format!("{changes:?}").contains("PRIVATE KEY"), "a key is shown nowhere");
        assert!(
            harness
                .tree()
                .iter()
                .any(|line| line.starts_with("key.pem 600 -----BEGIN EC PRIVATE KEY")),
            "{:?}",
            harness.tree()
        );
        let csr = json!({"path": "/scratch/a.csr", "privatekey_path": "/scratch/key.pem", "common_name": "a.example.org", "country_name": "DE",
            "subject_alt_name": ["DNS:a.example.org", "IP:10.0.0.1"], "key_usage": ["digitalSignature", "Key Encipherment"],
            "extended_key_usage": ["serverAuth"], "basic_constraints": ["CA:FALSE"], "basic_constraints_critical": true});
        harness.assert_converges(&super::csr::MODULE, csr.clone());
        let mut other = csr.clone();
        other["subject_alt_name"] = json!(["DNS:b.example.org"]);
        harness.assert_converges(&super::csr::MODULE, other);
        let own = json!({"path": "/scratch/a.crt", "privatekey_path": "/scratch/key.pem", "csr_path": "/scratch/a.csr", "provider": "selfsigned"});
        harness.assert_converges(&super::certificate::MODULE, own.clone());
        // A changed CSR regenerates the certificate.
        harness.assert_converges(&super::csr::MODULE, csr);
        assert_eq!(harness.assert_converges(&super::certificate::MODULE, own).1.len(), 1);
        // A private CA.
        harness.assert_converges(
            &super::key::MODULE,
            json!({"path": "/scratch/ca.key", "type": "Ed25519", "passphrase": "it's secret"}),
        );
        harness.assert_converges(
            &super::csr::MODULE,
            json!({"path": "/scratch/ca.csr", "privatekey_path": "/scratch/ca.key", "privatekey_passphrase": "it's secret",
            "common_name": "CA", "basic_constraints": ["CA:TRUE"], "use_common_name_for_san": false}),
        );
        harness.assert_converges(
            &super::certificate::MODULE,
            json!({"path": "/scratch/ca.crt", "privatekey_path": "/scratch/ca.key",
            "privatekey_passphrase": "it's secret", "csr_path": "/scratch/ca.csr", "provider": "selfsigned"}),
        );
        let signed = json!({"path": "/scratch/b.crt", "csr_path": "/scratch/a.csr", "provider": "ownca", "ownca_path": "/scratch/ca.crt",
            "ownca_privatekey_path": "/scratch/ca.key", "ownca_privatekey_passphrase": "it's secret", "ownca_not_after": "+90d"});
        harness.assert_converges(&super::certificate::MODULE, signed);
        harness.assert_converges(
            &super::publickey::MODULE,
            json!({"path": "/scratch/key.pub", "privatekey_path": "/scratch/key.pem"}),
        );
        harness.assert_converges(
            &super::dhparam::MODULE,
            json!({"path": "/scratch/dh.pem", "size": 512}),
        );
        assert!(harness.read("dh.pem").unwrap().contains("BEGIN DH PARAMETERS"));
        harness.assert_converges(
            &super::dhparam::MODULE,
            json!({"path": "/scratch/dh.pem", "state": "absent"}),
        );
    }

    #[test]
    #[ignore = "needs openssl"]
    fn content_can_replace_file_arguments() {
        let mut harness = ModuleHarness::new();
        let mut text = |module, args: serde_json::Value, what: &str| {
            let mut args = args;
            args["return_content"] = json!(true);
            harness
                .assert_converges(module, args)
                .0
                .returns
                .get(what)
                .expect("returned")
                .reveal()
                .to_string()
        };
        let key = |name: &str| json!({"path": format!("/scratch/{name}.key"), "type": "ECC", "curve": "secp256r1"});
        let (own, authority) = (
            text(&super::key::MODULE, key("own"), "privatekey"),
            text(&super::key::MODULE, key("ca"), "privatekey"),
        );
        let public = text(
            &super::publickey::MODULE,
            json!({"path": "/scratch/own.pub", "privatekey_content": own}),
            "publickey",
        );
        assert!(public.starts_with("-----BEGIN PUBLIC KEY"), "{public}");
        let request = json!({"path": "/scratch/own.csr", "privatekey_content": own, "common_name": "own.example"});
        let csr = text(&super::csr::MODULE, request, "csr");
        let piped =
            json!({"privatekey_content": own, "common_name": "own.example", "content": csr});
        let request = json!({"path": "/scratch/ca.csr", "privatekey_content": authority, "common_name": "CA", "basic_constraints": ["CA:TRUE"]});
        let request = text(&super::csr::MODULE, request, "csr");
        let signed = json!({"path": "/scratch/ca.crt", "provider": "selfsigned", "privatekey_content": authority, "csr_content": request});
        let ca = text(&super::certificate::MODULE, signed, "certificate");
        let signed = json!({"path": "/scratch/own.crt", "provider": "ownca", "csr_content": csr, "ownca_content": ca, "ownca_privatekey_content": authority});
        text(&super::certificate::MODULE, signed, "certificate");
        assert!(
            text(
                &super::dhparam::MODULE,
                json!({"path": "/scratch/dh.pem", "size": 512}),
                "dhparams"
            )
            .contains("BEGIN DH PARAMETERS")
        );
        assert_eq!(
            harness.assert_converges(&super::pipe::csr::MODULE, piped).1,
            [],
            "the request says the same"
        );
        let info = harness
            .assert_converges(
                &crate::x509::certificate::MODULE,
                json!({"path": "/scratch/own.crt"}),
            )
            .0;
        assert_eq!(return_value_text(&info, "public_key"), public);
    }

    #[test]
    fn order_of_key_usages_is_ignored() {
        let text = |purposes: &str| {
            super::sort_extension_values(&format!(
                "Subject: CN=b, CN=a\n  X509v3 Extended Key Usage: \n    {purposes}\n"
            ))
        };
        assert_eq!(text("B, A, B"), text("A, B"));
        assert!(text("A").starts_with("Subject: CN=b, CN=a"));
    }

    #[test]
    #[ignore = "needs openssl"]
    fn keys_in_other_formats() {
        let mut harness = ModuleHarness::new();
        let run = |command: &str| {
            String::from_utf8(
                std::process::Command::new("sh").args(["-c", command]).output().unwrap().stdout,
            )
            .unwrap()
        };
        for (kind, more) in [
            ("RSA", json!({"size": 2048})),
            ("Ed25519", json!({})),
            ("ECC", json!({"curve": "secp256r1"})),
        ] {
            let key = merge_arguments(
                json!({"path": "/scratch/key", "type": kind, "force": true}),
                &more,
            );
            harness.apply(&super::key::MODULE, key);
            let public = json!({"path": "/scratch/key.pub", "privatekey_path": "/scratch/key", "format": "OpenSSH"});
            harness.assert_converges(&super::publickey::MODULE, public);
            let own = harness.read("key.pub").unwrap();
            // OpenSSH cannot read an Ed25519 private key in openssl's format, but it can validate
            // the public key.
            let file = |name: &str| harness.path(name).display().to_string();
            let output = run(&format!(
                "ssh-keygen -y -f {}; ssh-keygen -lf {}",
                file("key"),
                file("key.pub")
            ));
            assert!(
                if kind == "Ed25519" {
                    output.contains("(ED25519)")
                } else {
                    output.starts_with(&own)
                },
                "{kind}: {own} {output}"
            );
        }
        let raw = |more: serde_json::Value| {
            merge_arguments(
                json!({"path": "/scratch/raw", "type": "X25519", "format": "raw"}),
                &more,
            )
        };
        assert!(
            harness
                .expect_failure(&super::key::MODULE, raw(json!({"passphrase": "x"})))
                .contains("cannot be encrypted")
        );
        harness.assert_converges(&super::key::MODULE, raw(json!({})));
        assert_eq!(std::fs::read(harness.path("raw")).unwrap().len(), 32);
        harness.assert_converges(
            &super::key::MODULE,
            raw(json!({"format": "pkcs8", "format_mismatch": "convert"})),
        );
        assert!(harness.read("raw").unwrap().starts_with("-----BEGIN PRIVATE KEY"));
    }

    #[test]
    #[ignore = "needs openssl"]
    fn certificates_have_the_requested_validity() {
        let mut harness = ModuleHarness::new();
        harness.apply(
            &super::key::MODULE,
            json!({"path": "/scratch/key", "type": "ECC", "curve": "secp256r1"}),
        );
        let certificate = |not_after: &str| {
            json!({
                "path": "/scratch/crt", "provider": "selfsigned", "privatekey_path": "/scratch/key", "ignore_timestamps": false,
                "selfsigned_not_before": "20200101000000Z", "selfsigned_not_after": not_after
            })
        };
        let (outcome, _) =
            harness.assert_converges(&super::certificate::MODULE, certificate("20400101000000Z"));
        assert_eq!(
            (
                return_value_text(&outcome, "notBefore").as_str(),
                return_value_text(&outcome, "notAfter").as_str()
            ),
            ("20200101000000Z", "20400101000000Z")
        );
        assert_eq!(
            harness
                .assert_converges(&super::certificate::MODULE, certificate("20410101000000Z"))
                .1
                .len(),
            1
        );
    }

    #[test]
    #[ignore = "needs openssl"]
    fn mismatched_keys() {
        let mut harness = ModuleHarness::new();
        let key = |more: serde_json::Value| {
            merge_arguments(
                json!({"path": "/scratch/k", "type": "ECC", "curve": "secp256r1"}),
                &more,
            )
        };
        harness.assert_converges(&super::key::MODULE, key(json!({})));
        let first = harness.read("k");
        harness.assert_converges(
            &super::key::MODULE,
            key(json!({"curve": "secp384r1", "regenerate": "never"})),
        );
        assert_eq!(harness.read("k"), first);
        assert!(
            harness
                .expect_failure(
                    &super::key::MODULE,
                    key(json!({"curve": "secp384r1", "regenerate": "fail"}))
                )
                .contains("curve")
        );
        harness.assert_converges(
            &super::key::MODULE,
            key(json!({"curve": "secp384r1", "backup": true})),
        );
        assert_ne!(harness.read("k"), first);
        harness.assert_converges(
            &super::key::MODULE,
            key(json!({"curve": "secp384r1", "format": "pkcs8", "format_mismatch": "convert"})),
        );
        assert!(harness.read("k").unwrap().starts_with("-----BEGIN PRIVATE KEY"));
        let open = key(json!({"curve": "secp384r1", "passphrase": ""}));
        assert_eq!(
            harness.assert_converges(&super::key::MODULE, open).1,
            [],
            "an empty passphrase is none"
        );
        harness.assert_converges(
            &super::key::MODULE,
            key(json!({"curve": "secp384r1", "passphrase": "x"})),
        );
        assert!(harness.read("k").unwrap().contains("ENCRYPTED"));
        assert!(
            harness
                .expect_failure(&super::key::MODULE, key(json!({"curve": "secp384r1", "passphrase": "y", "regenerate": "partial_idempotence"})))
                .contains("passphrase")
        );
    }
}
