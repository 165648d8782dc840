//! The `x509_certificate` module: manages certificates signed with a key on the host.

use super::{
    PrivateKeySource, content_return_value, converge_generated_file, openssl_command,
    remove_output_file, require_input_file, sort_extension_values,
};
use crate::x509::certificate::{parse_certificate, resolve_time};
use contract::{arguments, module};
use host::Host;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Provider { Acme = "acme", OwnCa = "ownca", SelfSigned = "selfsigned" } }
choices! { pub enum KeyName { IfNotProvided = "create_if_not_provided", Always = "always_create", Never = "never_create" } }

arguments! {
    pub struct Args {
        /// Path of the certificate.
        path: PathBuf,
        /// Whether the certificate should exist.
        state: State = State::Present,
        /// How to sign the certificate: with its own key (`selfsigned`) or with a CA on the host
        /// (`ownca`).
        provider: Option<Provider>,
        /// Path of the certificate signing request (CSR).
        csr_path: Option<PathBuf>,
        /// Content of the CSR, instead of `csr_path`.
        csr_content: Option<String>,
        /// Path of the private key.
        privatekey_path: Option<PathBuf>,
        /// Content of the private key, instead of `privatekey_path`.
        privatekey_content: Option<String>,
        /// Passphrase of the private key.
        privatekey_passphrase: Option<String>,
        /// Digest algorithm for the signature, with `selfsigned`.
        selfsigned_digest: String = "sha256".to_string(),
        /// Start of the validity period: a relative time such as `-1d`, or a timestamp such as
        /// `20300101000000Z`.
        selfsigned_not_before ["selfsigned_notBefore"]: String = "+0s".to_string(),
        /// End of the validity period: a relative time such as `+3650d`, or a timestamp such as
        /// `20300101000000Z`.
        selfsigned_not_after ["selfsigned_notAfter"]: String = "+3650d".to_string(),
        /// X.509 version. Only 3 is supported.
        selfsigned_version: i64 = 3,
        /// When to create a subject key identifier, with `selfsigned`.
        selfsigned_create_subject_key_identifier: KeyName = KeyName::IfNotProvided,
        /// Path of the CA certificate.
        ownca_path: Option<PathBuf>,
        /// Content of the CA certificate, instead of `ownca_path`.
        ownca_content: Option<String>,
        /// Path of the CA's private key.
        ownca_privatekey_path: Option<PathBuf>,
        /// Content of the CA's private key, instead of `ownca_privatekey_path`.
        ownca_privatekey_content: Option<String>,
        /// Passphrase of the CA's private key.
        ownca_privatekey_passphrase: Option<String>,
        /// Digest algorithm for the signature, with `ownca`.
        ownca_digest: String = "sha256".to_string(),
        /// Start of the validity period: a relative time such as `-1d`, or a timestamp such as
        /// `20300101000000Z`.
        ownca_not_before: String = "+0s".to_string(),
        /// End of the validity period: a relative time such as `+3650d`, or a timestamp such as
        /// `20300101000000Z`.
        ownca_not_after: String = "+3650d".to_string(),
        /// X.509 version. Only 3 is supported.
        ownca_version: i64 = 3,
        /// When to create a subject key identifier, with `ownca`.
        ownca_create_subject_key_identifier: KeyName = KeyName::IfNotProvided,
        /// Add an authority key identifier that refers to the CA's key.
        ownca_create_authority_key_identifier: bool = true,
        /// Keep an existing certificate that differs only in its validity period.
        ignore_timestamps: bool = true,
        /// For the `acme` provider, which is not supported.
        acme_accountkey_path: Option<PathBuf> => Rejected,
        /// For the `acme` provider, which is not supported.
        acme_challenge_path: Option<PathBuf> => Rejected,
        /// For the `acme` provider, which is not supported.
        acme_chain: bool = false => Rejected,
        /// For the `acme` provider, which is not supported.
        acme_directory: String = "https://acme-v02.api.letsencrypt.org/directory".to_string() => Rejected,
        /// Regenerate the certificate on every run.
        force: bool = false,
        /// Back up the existing file before replacing or removing it.
        backup: bool = false,
        /// Return the certificate as `certificate`.
        return_content: bool = false,
        /// Ignored. The host's `openssl` is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    } with file attributes
}

module! {
    name: "x509_certificate", collection: "community.crypto", aliases: ["openssl_certificate"], effects: Local,
    foresight: Declares,
    traits: [client_programs = &["openssl"]],
    resources: |task| task.resources(Kind::File, "{path}"),
    doc: "Manages certificates that are self-signed or signed by a CA on the host. An existing \
          certificate is kept if a new one would differ only in its serial number and validity \
          period.",
    examples: [r#"{"path": "/scratch/www.crt", "privatekey_path": "/scratch/none.pem", "csr_path": "/scratch/none.csr", "provider": "selfsigned"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = host.follow_symlink(&args.path)?;
    if args.state == State::Absent {
        return remove_output_file(
            &path,
            input_paths_outcome(args),
            args.return_content.then_some("certificate"),
            args.backup,
            host,
        );
    }
    let self_signed = validate_args(args)?;
    let display_name = path.display().to_string();
    let outcome = input_paths_outcome(args).with("filename", display_name);
    let is_pending = host.is_generated_during_apply(&path);
    let generated = if is_pending { None } else { sign_candidate(args, self_signed, host)? };
    let existing = host.files().read(&path)?;
    let is_up_to_date = match (&existing, &generated) {
        _ if is_pending => true,
        (Some(existing), Some(generated)) => is_equivalent(args, existing, generated, host)?,
        _ => false,
    };
    let generate_content = |_: &mut Host| Ok(generated.unwrap_or_default());
    let outcome = converge_generated_file(
        &path,
        args.desired(),
        is_up_to_date && !args.force,
        args.backup,
        outcome,
        host,
        generate_content,
    )?;
    let outcome = if args.return_content {
        outcome.with("certificate", content_return_value(&path, host)?)
    } else {
        outcome
    };
    Ok(with_certificate_details(&host.files().read(&path)?.unwrap_or_default(), outcome))
}

/// Validates the arguments, and returns true if the certificate is to be self-signed.
pub(super) fn validate_args(args: &Args) -> Result<bool, ModuleError> {
    let Some(provider) = args.provider else {
        return Err(ModuleError::failed(
            "state is present but all of the following are missing: provider",
        ));
    };
    if provider == Provider::Acme {
        return Err(Failure::new("the provider acme is not supported")
            .hint("run an ACME client on the host, e.g. certbot")
            .into());
    }
    for (path, content, names) in [
        (&args.csr_path, &args.csr_content, "csr_path|csr_content"),
        (&args.ownca_path, &args.ownca_content, "ownca_path|ownca_content"),
    ] {
        if path.is_some() && content.is_some() {
            return Err(ModuleError::failed(format!("parameters are mutually exclusive: {names}")));
        }
    }
    let self_signed = provider == Provider::SelfSigned;
    let (name, version) = if self_signed {
        ("selfsigned_version", args.selfsigned_version)
    } else {
        ("ownca_version", args.ownca_version)
    };
    if version != 3 {
        return Err(ModuleError::failed(format!(
            "value of {name} must be one of: 3, got: {version}"
        )));
    }
    Ok(self_signed)
}

/// Returns true if the existing certificate has the same content as the new one and, with `ownca`,
/// is signed by the same CA.
pub(super) fn is_equivalent(
    args: &Args,
    existing: &[u8],
    generated: &[u8],
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let (actual, wanted) = (
        normalized_text(existing.to_vec(), args.ignore_timestamps, host)?,
        normalized_text(generated.to_vec(), args.ignore_timestamps, host)?,
    );
    Ok(actual.is_some()
        && actual == wanted
        && (args.provider == Some(Provider::SelfSigned) || is_signed_by_ca(args, existing, host)?))
}

/// Returns an outcome with the paths of the CSR, the private key and, for `ownca`, the CA's
/// certificate and key.
pub(super) fn input_paths_outcome(args: &Args) -> Outcome {
    let display_path =
        |path: &Option<PathBuf>| path.as_ref().map(|path| path.display().to_string());
    let outcome = Outcome::new()
        .with("csr", display_path(&args.csr_path))
        .with("privatekey", display_path(&args.privatekey_path));
    match args.provider {
        Some(Provider::OwnCa) => outcome
            .with("ca_cert", display_path(&args.ownca_path))
            .with("ca_privatekey", display_path(&args.ownca_privatekey_path)),
        _ => outcome,
    }
}

/// Adds a certificate's `notBefore`, `notAfter` and `serial_number` to the return values; unknown
/// if it cannot be parsed, as in a plan.
pub(super) fn with_certificate_details(certificate: &[u8], outcome: Outcome) -> Outcome {
    let names = [
        ("not_before", "notBefore"),
        ("not_after", "notAfter"),
        ("serial_number", "serial_number"),
    ];
    let Ok(details) = parse_certificate(certificate) else {
        // The plan has yet to create the certificate.
        return names.iter().fold(outcome, |outcome, (_, name)| outcome.with_unknown(name));
    };
    let return_values = details.into_iter().filter_map(|(name, value)| {
        Some((names.iter().find(|(field_name, _)| *field_name == name)?.1, value))
    });
    return_values.fold(outcome, |outcome, (name, value)| outcome.with(name, value))
}

/// Signs a certificate from the arguments without writing it, self-signed or by the CA, and returns
/// it as PEM. Returns `None` in a plan that has yet to create one of its input files.
pub(super) fn sign_candidate(
    args: &Args,
    self_signed: bool,
    host: &mut Host,
) -> Result<Option<Vec<u8>>, ModuleError> {
    for path in
        [&args.csr_path, &args.privatekey_path, &args.ownca_path, &args.ownca_privatekey_path]
            .into_iter()
            .flatten()
    {
        if host.is_generated_during_apply(path) {
            return Ok(None);
        }
    }
    let key = if self_signed {
        PrivateKeySource {
            path: args.privatekey_path.as_deref(),
            content: args.privatekey_content.as_deref(),
            passphrase: args.privatekey_passphrase.as_deref(),
        }
    } else {
        PrivateKeySource {
            path: args.ownca_privatekey_path.as_deref(),
            content: args.ownca_privatekey_content.as_deref(),
            passphrase: args.ownca_privatekey_passphrase.as_deref(),
        }
    };
    let csr = load_csr(args, self_signed, &key, host)?;
    let key_id_policy = if self_signed {
        args.selfsigned_create_subject_key_identifier
    } else {
        args.ownca_create_subject_key_identifier
    };
    let csr_has_key_id = super::csr::verified_text(csr.clone(), host)?
        .unwrap_or_default()
        .contains("Subject Key Identifier");
    let mut extensions = Vec::new();
    match key_id_policy {
        KeyName::Always => extensions.push("subjectKeyIdentifier=hash"),
        KeyName::IfNotProvided if !csr_has_key_id => extensions.push("subjectKeyIdentifier=hash"),
        KeyName::Never if !csr_has_key_id => {
            extensions.extend(suppress_key_identifier("subjectKeyIdentifier=none", host)?)
        }
        KeyName::IfNotProvided | KeyName::Never => {}
    }
    if !self_signed {
        match args.ownca_create_authority_key_identifier {
            true => extensions.push("authorityKeyIdentifier=keyid:always"),
            false => {
                extensions.extend(suppress_key_identifier("authorityKeyIdentifier=none", host)?)
            }
        }
    }
    let (digest, not_before, not_after) = match self_signed {
        true => (&args.selfsigned_digest, &args.selfsigned_not_before, &args.selfsigned_not_after),
        false => (&args.ownca_digest, &args.ownca_not_before, &args.ownca_not_after),
    };
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs() as i64;
    let (not_before, not_after) = (resolve_time(not_before, now)?, resolve_time(not_after, now)?);
    key.with_key_file(host, |host, key_file, passphrase_args| {
        with_ca_config(&extensions, host, |host, config| {
            let mut openssl_args = vec![
                "ca",
                "-batch",
                "-notext",
                "-preserveDN",
                "-config",
                config,
                "-in",
                "/dev/stdin",
            ];
            openssl_args.extend([
                "-md",
                digest,
                "-startdate",
                &not_before,
                "-enddate",
                &not_after,
                "-keyfile",
                key_file,
            ]);
            openssl_args.extend(passphrase_args);
            let run = |host: &mut Host, extra: &[&str]| {
                let openssl_args: Vec<&str> = openssl_args.iter().chain(extra).copied().collect();
                let output =
                    host.query(&openssl_command(&openssl_args, key.passphrase, Some(csr.clone())))?;
                let certificate =
                    output.require_success("openssl cannot create the certificate")?.stdout;
                match certificate.is_empty() {
                    // `openssl ca -selfsign` silently skips a CSR that belongs to another key.
                    true => Err(Failure::new("the CSR does not match this private key")
                        .hint("create the CSR with the same `privatekey_path`")
                        .into()),
                    false => Ok(certificate),
                }
            };
            match self_signed {
                true => run(host, &["-selfsign"]),
                false => with_ca_certificate(args, host, |host, authority| {
                    run(host, &["-cert", authority])
                }),
            }
        })
    })
    .map(Some)
}

/// Returns `line`, an extension such as `subjectKeyIdentifier=none` that stops openssl from adding
/// a key identifier. Returns `None` for OpenSSL 1, which adds no identifier and does not support
/// `none`.
fn suppress_key_identifier(
    line: &'static str,
    host: &mut Host,
) -> Result<Option<&'static str>, ModuleError> {
    let version = host.query(&openssl_command(&["version"], None, None))?.stdout_text();
    Ok((!version.starts_with("OpenSSL 1.")).then_some(line))
}

/// Calls `work` with the configuration file of a temporary CA with an empty database. `openssl ca`
/// is used because it can set any validity period in every OpenSSL version found on hosts.
fn with_ca_config<T>(
    extensions: &[&str],
    host: &mut Host,
    work: impl FnOnce(&mut Host, &str) -> Result<T, ModuleError>,
) -> Result<T, ModuleError> {
    host.with_private_file("index", b"", |host, index| {
        let (index, directory) = (index.display(), index.parent().unwrap_or(index).display());
        let config = format!(
            "[ca]\ndefault_ca=own\n[own]\ndatabase={index}\nnew_certs_dir={directory}\nrand_serial=yes\nunique_subject=no\nemail_in_dn=yes\n\
             policy=any\ncopy_extensions=copyall\nx509_extensions=ext\n[any]\n[ext]\n{}\n",
            extensions.join("\n")
        );
        host.with_private_file("ca.cnf", config.as_bytes(), |host, config| work(host, &config.display().to_string()))
    })
}

/// Returns the task's CSR. For a self-signed certificate without one, generates a CSR with
/// an empty subject.
fn load_csr(
    args: &Args,
    self_signed: bool,
    key: &PrivateKeySource<'_>,
    host: &mut Host,
) -> Result<Vec<u8>, ModuleError> {
    if let Some(content) = &args.csr_content {
        return Ok(content.as_bytes().to_vec());
    }
    if let Some(path) = &args.csr_path {
        require_input_file(path, "request", host)?;
        return Ok(host.files().read(path)?.unwrap_or_default());
    }
    if !self_signed {
        return Err(ModuleError::failed(
            "csr_path or csr_content is required for the provider ownca",
        ));
    }
    let config = "[req]\nprompt=no\ndistinguished_name=dn\n[dn]\n";
    key.with_key_file(host, |host, file, passphrase_args| {
        host.with_private_file("request.cnf", config.as_bytes(), |host, config| {
            let config = config.display().to_string();
            let openssl_args: Vec<&str> =
                ["req", "-new", "-batch", "-key", file, "-config", &config, "-subj", "/"]
                    .into_iter()
                    .chain(passphrase_args.iter().copied())
                    .collect();
            Ok(host
                .query(&openssl_command(&openssl_args, key.passphrase, None))?
                .require_success("openssl cannot create the CSR")?
                .stdout)
        })
    })
}

/// Calls `work` with the path of the CA's certificate, written to a temporary file if the task
/// gives its content.
fn with_ca_certificate<T>(
    args: &Args,
    host: &mut Host,
    work: impl FnOnce(&mut Host, &str) -> Result<T, ModuleError>,
) -> Result<T, ModuleError> {
    match (&args.ownca_content, &args.ownca_path) {
        (Some(content), _) => host.with_private_file("ca.pem", content.as_bytes(), |host, file| {
            work(host, &file.display().to_string())
        }),
        (None, Some(path)) => {
            require_input_file(path, "CA certificate", host)?;
            work(host, &path.display().to_string())
        }
        (None, None) => Err(ModuleError::failed(
            "provider is ownca but all of the following are missing: ownca_path, ownca_content",
        )),
    }
}

/// Returns true if the task's CA signed the certificate.
fn is_signed_by_ca(args: &Args, certificate: &[u8], host: &mut Host) -> Result<bool, ModuleError> {
    with_ca_certificate(args, host, |host, authority| {
        host.with_private_file("certificate.pem", certificate, |host, file| {
            // Check only the signature: an expired certificate is still signed by the CA.
            let openssl_args = [
                "verify",
                "-partial_chain",
                "-no_check_time",
                "-trusted",
                authority,
                &file.display().to_string(),
            ];
            let output = host.query(&openssl_command(&openssl_args, None, None))?;
            let errors = output.stderr_text();
            let mut verify_errors =
                errors.lines().filter(|line| line.contains(" lookup:")).peekable();
            // It also does not matter whether the signing certificate is marked as a CA.
            let only_invalid_ca_errors = verify_errors.peek().is_some()
                && verify_errors.all(|line| line.ends_with("invalid CA certificate"));
            Ok(output.success() || only_invalid_ca_errors)
        })
    })
}

/// Returns the normalised text form of a certificate, without the serial number, the signature and,
/// if `ignore_timestamps`, the validity. Returns `None` if it cannot be parsed.
fn normalized_text(
    certificate: Vec<u8>,
    ignore_timestamps: bool,
    host: &mut Host,
) -> Result<Option<String>, ModuleError> {
    let output = host.query(&openssl_command(
        &["x509", "-noout", "-text", "-nameopt", "RFC2253,utf8"],
        None,
        Some(certificate),
    ))?;
    Ok(output
        .success()
        .then(|| normalize(&sort_extension_values(&output.stdout_text()), ignore_timestamps)))
}

/// Normalises the output of `openssl x509 -text` for comparing: drops the serial number, the
/// signature and, if `ignore_timestamps`, the validity, and sorts the extensions.
fn normalize(text: &str, ignore_timestamps: bool) -> String {
    let mut out: Vec<String> = Vec::new();
    // Index of the first extension. Each extension is a heading and its indented lines.
    let mut extensions_start = None;
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        let trimmed = line.trim_start();
        if trimmed.starts_with("Serial Number:") {
            // A long serial number is printed on the next line.
            if !line.contains("(0x")
                && lines
                    .peek()
                    .is_some_and(|next| next.contains(':') && next.starts_with("            "))
            {
                lines.next();
            }
        } else if line.starts_with("    Signature Algorithm:") && !line.starts_with("        ") {
            break;
        } else if ignore_timestamps
            && (trimmed.starts_with("Not Before") || trimmed.starts_with("Not After"))
        {
            continue;
        } else if extensions_start.is_some() && line.starts_with("                ") {
            // A continuation line of the previous extension.
            let before = out.pop().unwrap_or_default();
            out.push(before + "\n" + line);
        } else {
            out.push(line.to_string());
            extensions_start =
                extensions_start.or((trimmed == "X509v3 extensions:").then_some(out.len()));
        }
    }
    // The order of extensions has no meaning and depends on the program that issued the
    // certificate.
    let from = extensions_start.unwrap_or(out.len());
    out[from..].sort();
    out.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compared_fields() {
        let text = "Certificate:\n    Data:\n        Serial Number:\n            4a:bb\n        Signature Algorithm: x\n            Not Before: a\n        Subject: CN=a\n    Signature Algorithm: x\n    Signature Value:\n        aa\n";
        assert_eq!(
            normalize(text, true),
            "Certificate:\n    Data:\n        Signature Algorithm: x\n        Subject: CN=a"
        );
        assert!(normalize(text, false).contains("Not Before"));
        let with = |extensions: &str| {
            normalize(
                &format!("        X509v3 extensions:\n{extensions}    Signature Algorithm: x\n"),
                true,
            )
        };
        let (one, other) = (
            "            X509v3 Key Usage:\n                Signing\n",
            "            X509v3 Names:\n                a\n",
        );
        assert_eq!(with(&format!("{one}{other}")), with(&format!("{other}{one}")));
        assert_ne!(with(one), with(&one.replace("Signing", "None")));
    }
}
