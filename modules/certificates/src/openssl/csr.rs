//! The `openssl_csr` module: manages certificate signing requests (CSRs).

use super::config::csr_config;
use super::{
    PrivateKeySource, content_return_value, converge_generated_file, openssl_command,
    remove_output_file,
};
use crate::x509::ParsedFields;
use crate::x509::csr::parse_csr;
use contract::{arguments, module};
use host::Host;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// Path of the CSR.
        path: PathBuf,
        /// Whether the CSR should exist.
        state: State = State::Present,
        /// Path of the private key.
        privatekey_path: Option<PathBuf>,
        /// Content of the private key, instead of `privatekey_path`.
        privatekey_content: Option<String>,
        /// Passphrase of the private key.
        privatekey_passphrase: Option<String>,
        /// Digest algorithm for the signature.
        digest: String = "sha256".to_string(),
        /// CSR version. Version 1 is the only one that exists.
        version: i64 = 1,
        /// Subject, as a dictionary of attributes. Each value is a string or a list of strings.
        subject: Option<Map>,
        /// Like `subject`, but ordered: a list of dictionaries with one attribute each.
        subject_ordered: Option<Vec<Map>>,
        /// Country of the subject.
        country_name ["C", "countryName"]: Option<String>,
        /// State or province of the subject.
        state_or_province_name ["ST", "stateOrProvinceName"]: Option<String>,
        /// Locality of the subject.
        locality_name ["L", "localityName"]: Option<String>,
        /// Organization of the subject.
        organization_name ["O", "organizationName"]: Option<String>,
        /// Organizational unit of the subject.
        organizational_unit_name ["OU", "organizationalUnitName"]: Option<String>,
        /// Common name of the subject.
        common_name ["CN", "commonName"]: Option<String>,
        /// Email address of the subject.
        email_address ["E", "emailAddress"]: Option<String>,
        /// Subject alternative names, such as `DNS:a.example.org` or `IP:10.0.0.1`.
        subject_alt_name ["subjectAltName"]: Option<Vec<String>>,
        /// Mark the subject alternative name extension as critical.
        subject_alt_name_critical ["subjectAltName_critical"]: bool = false,
        /// Use the common name as the alternative name if `subject_alt_name` is not set.
        use_common_name_for_san ["useCommonNameForSAN"]: bool = true,
        /// Permitted uses of the key.
        key_usage ["keyUsage"]: Option<Vec<String>>,
        /// Mark the key usage extension as critical.
        key_usage_critical ["keyUsage_critical"]: bool = false,
        /// Extended key usages, such as `serverAuth`.
        extended_key_usage ["extKeyUsage", "extendedKeyUsage"]: Option<Vec<String>>,
        /// Mark the extended key usage extension as critical.
        extended_key_usage_critical ["extKeyUsage_critical", "extendedKeyUsage_critical"]: bool = false,
        /// Basic constraints, such as `CA:TRUE` or `pathlen:0`.
        basic_constraints ["basicConstraints"]: Option<Vec<String>>,
        /// Mark the basic constraints extension as critical.
        basic_constraints_critical ["basicConstraints_critical"]: bool = false,
        /// Require the server to staple an OCSP response that shows the certificate is not revoked.
        ocsp_must_staple ["ocspMustStaple"]: bool = false,
        /// Mark the OCSP Must-Staple extension as critical.
        ocsp_must_staple_critical ["ocspMustStaple_critical"]: bool = false,
        /// Names that the CA may issue certificates for.
        name_constraints_permitted: Option<Vec<String>>,
        /// Names that the CA must not issue certificates for.
        name_constraints_excluded: Option<Vec<String>>,
        /// Mark the name constraints extension as critical.
        name_constraints_critical: bool = false,
        /// Derive the subject key identifier from a hash of the public key.
        create_subject_key_identifier: bool = false,
        /// Subject key identifier, in hexadecimal.
        subject_key_identifier: Option<String>,
        /// Identifier of the signing key, such as `00:11:22`.
        authority_key_identifier: Option<String>,
        /// Issuer of the signing certificate, such as `DNS:ca.example.org`. Requires
        /// `authority_cert_serial_number`.
        authority_cert_issuer: Option<Vec<String>>,
        /// Serial number of the signing certificate. Requires `authority_cert_issuer`.
        authority_cert_serial_number: Option<i64>,
        /// CRL distribution points. Each has `full_name` or `relative_name`, and optionally
        /// `crl_issuer` and `reasons`.
        crl_distribution_points: Option<Vec<Map>> {
            /// Location of the CRL, such as `URI:https://ca.example.org/list.crl`.
            full_name: Option<Vec<String>>,
            /// Location of the CRL, relative to the name of its issuer.
            relative_name: Option<Vec<String>>,
            /// Issuer of the CRL, if it is not the issuer of the certificate.
            crl_issuer: Option<Vec<String>>,
            /// Revocation reasons that the CRL covers.
            reasons: Option<Vec<String>>,
        },
        /// Regenerate the CSR on every run.
        force: bool = false,
        /// Back up the existing file before replacing or removing it.
        backup: bool = false,
        /// Return the CSR as `csr`.
        return_content: bool = false,
        /// Ignored. The host's `openssl` is always used.
        select_crypto_backend: String = "auto".to_string() => NoEffect,
    } with file attributes
}

module! {
    name: "openssl_csr", collection: "community.crypto", aliases: [], effects: Local,
    foresight: Declares,
    traits: [client_programs = &["openssl"]],
    resources: |task| task.resources(Kind::File, "{path}"),
    doc: "Manages certificate signing requests (CSRs) with the host's `openssl`. An existing CSR \
          is kept if its content and its key match the task.",
    examples: [r#"{"path": "/scratch/www.csr", "privatekey_path": "/scratch/none.pem", "common_name": "www.example.org"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = host.follow_symlink(&args.path)?;
    if args.state == State::Absent {
        return remove_output_file(
            &path,
            argument_outcome(args)?,
            args.return_content.then_some("csr"),
            args.backup,
            host,
        );
    }
    let display_name = path.display().to_string();
    let outcome = argument_outcome(args)?.with("filename", display_name);
    let generated = generate_csr(args, host)?;
    let existing = host.files().read(&path)?;
    let is_pending = host.is_generated_during_apply(&path);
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
    Ok(if args.return_content {
        outcome.with("csr", content_return_value(&path, host)?)
    } else {
        outcome
    })
}

/// Returns an outcome with the return values that follow from the arguments alone: subject,
/// alternative names, key usages and constraints.
pub(super) fn argument_outcome(args: &Args) -> Result<Outcome, ModuleError> {
    let subject = subject_attributes(args)?;
    let names = alternative_names(args, &subject);
    let subject =
        subject.into_iter().map(|(part, text)| Value::list([Value::from(part), Value::from(text)]));
    Ok(Outcome::new()
        .with("privatekey", args.privatekey_path.as_ref().map(|path| path.display().to_string()))
        .with("subject", Value::list(subject))
        .with("subjectAltName", (!names.is_empty()).then_some(names))
        .with("basicConstraints", args.basic_constraints.clone())
        .with("keyUsage", args.key_usage.clone())
        .with("extendedKeyUsage", args.extended_key_usage.clone())
        .with(
            "name_constraints_permitted",
            args.name_constraints_permitted.clone().unwrap_or_default(),
        )
        .with(
            "name_constraints_excluded",
            args.name_constraints_excluded.clone().unwrap_or_default(),
        )
        // Ansible documents one spelling and returns the other.
        .with("ocsp_must_staple", args.ocsp_must_staple)
        .with("ocspMustStaple", args.ocsp_must_staple))
}

/// Returns the subject alternative names: those in the task, or else the common name.
fn alternative_names(args: &Args, subject: &[(String, String)]) -> Vec<String> {
    let common = subject
        .iter()
        .find(|(part, _)| matches!(part.as_str(), "CN" | "commonName"))
        .map(|(_, text)| text);
    match (&args.subject_alt_name, common) {
        (Some(names), _) => names.clone(),
        (None, Some(common)) if args.use_common_name_for_san => vec![format!("DNS:{common}")],
        _ => Vec::new(),
    }
}

/// Generates the CSR with openssl without writing it, and returns it as PEM. Returns `None` in a
/// plan that has yet to create the private key.
pub(super) fn generate_csr(args: &Args, host: &mut Host) -> Result<Option<Vec<u8>>, ModuleError> {
    let subject = subject_attributes(args)?;
    let config = csr_config(args, &subject, &alternative_names(args, &subject))?;
    let key = PrivateKeySource {
        path: args.privatekey_path.as_deref(),
        content: args.privatekey_content.as_deref(),
        passphrase: args.privatekey_passphrase.as_deref(),
    };
    let generated = key.with_key_file(host, |host, file, passphrase_args| {
        host.with_private_file("request.cnf", config.as_bytes(), |host, config| {
            let config = config.display().to_string();
            let digest = format!("-{}", args.digest);
            let openssl_args: Vec<&str> =
                ["req", "-new", "-batch", "-key", file, "-config", &config]
                    .into_iter()
                    .chain(digest_option(&digest))
                    // The configuration file cannot express an empty subject.
                    .chain(subject.is_empty().then_some(["-subj", "/"]).into_iter().flatten())
                    .chain(passphrase_args.iter().copied())
                    .collect();
            Ok(host
                .query(&openssl_command(
                    &openssl_args,
                    args.privatekey_passphrase.as_deref(),
                    None,
                ))?
                .require_success("openssl cannot create the CSR")?
                .stdout)
        })
    });
    match generated {
        // The plan has yet to create the key, so the CSR is unknown too.
        Err(ModuleError::Unknown(_))
            if args.privatekey_path.as_ref().is_some_and(|p| host.is_generated_during_apply(p)) =>
        {
            Ok(None)
        }
        other => other.map(Some),
    }
}

/// Returns the digest option for openssl, or `None` for `-none`, since EdDSA keys sign without a
/// digest.
fn digest_option(digest: &str) -> Option<&str> {
    (digest != "-none").then_some(digest)
}

/// Returns true if the existing CSR has the same content as the new one and its signature verifies.
pub(super) fn is_equivalent(
    args: &Args,
    existing: &[u8],
    generated: &[u8],
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let Ok(actual) = parse_csr(existing) else { return Ok(false) };
    let wanted = parse_csr(generated)?;
    Ok(normalize(args, actual) == normalize(args, wanted)
        && verified_text(existing.to_vec(), host)?.is_some())
}

/// OIDs of the extensions that a parsed CSR already has dedicated fields for.
const PARSED_EXTENSIONS: [&str; 8] = [
    "1.3.6.1.5.5.7.1.24",
    "2.5.29.14",
    "2.5.29.15",
    "2.5.29.17",
    "2.5.29.19",
    "2.5.29.30",
    "2.5.29.35",
    "2.5.29.37",
];

/// Normalises a CSR's description for comparing: the order of names, purposes and extensions is
/// ignored, as is that of the subject unless the task gives `subject_ordered`.
fn normalize(args: &Args, description: ParsedFields) -> Vec<(&'static str, Value)> {
    let sorted = |value: &Value| {
        let all: BTreeSet<String> =
            value.as_list().unwrap_or_default().iter().map(ToString::to_string).collect();
        Value::from(all.into_iter().collect::<Vec<_>>())
    };
    let comparable_field = |(name, value): (&'static str, Value)| {
        let value = match name {
            "signature_valid" | "subject" => return None,
            "subject_ordered" if args.subject_ordered.is_some() => value,
            "extensions_by_oid" => {
                let unparsed_extensions =
                    value.as_map().into_iter().flatten().filter(|(oid, _)| {
                        !oid.as_str().is_some_and(|oid| PARSED_EXTENSIONS.contains(&oid))
                    });
                let unparsed_extensions: BTreeMap<String, Value> = unparsed_extensions
                    .map(|(oid, value)| (oid.to_string(), value.clone()))
                    .collect();
                Value::map(unparsed_extensions)
            }
            _ if value.as_list().is_some() => sorted(&value),
            _ => value,
        };
        Some((name, value))
    };
    description.into_iter().filter_map(comparable_field).collect()
}

/// Returns the output of `openssl req -text` for a CSR; `None` if it cannot be parsed or its
/// signature does not verify.
pub(super) fn verified_text(
    request: Vec<u8>,
    host: &mut Host,
) -> Result<Option<String>, ModuleError> {
    let output =
        host.query(&openssl_command(&["req", "-noout", "-text", "-verify"], None, Some(request)))?;
    Ok(output.success().then(|| output.stdout_text()))
}

/// Returns the attributes of the subject, in order.
fn subject_attributes(args: &Args) -> Result<Vec<(String, String)>, ModuleError> {
    let attribute_arguments = [
        ("C", &args.country_name),
        ("ST", &args.state_or_province_name),
        ("L", &args.locality_name),
        ("O", &args.organization_name),
        ("OU", &args.organizational_unit_name),
        ("CN", &args.common_name),
        ("emailAddress", &args.email_address),
    ];
    if args.subject_ordered.is_some()
        && (args.subject.is_some() || attribute_arguments.iter().any(|(_, given)| given.is_some()))
    {
        let hint = "`subject_ordered` sets the whole subject and cannot be combined with `subject` or arguments such as `common_name`";
        return Err(Failure::new(
            "parameters are mutually exclusive: subject_ordered and other parts of the subject",
        )
        .hint(hint)
        .into());
    }
    let mut out: Vec<(String, String)> = attribute_arguments
        .into_iter()
        .filter_map(|(name, given)| Some((name.to_string(), given.clone()?)))
        .collect();
    out.extend(name_attributes(args.subject.iter().chain(args.subject_ordered.iter().flatten())));
    Ok(out)
}

/// Flattens dictionaries of distinguished name attributes, whose values are strings or lists, into
/// pairs of attribute and value.
pub(super) fn name_attributes<'a>(maps: impl Iterator<Item = &'a Map>) -> Vec<(String, String)> {
    let texts = |value: &Value| {
        value
            .as_list()
            .unwrap_or(std::slice::from_ref(value))
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
    };
    maps.flatten()
        .flat_map(|(name, value)| texts(value).into_iter().map(|text| (name.to_string(), text)))
        .collect()
}
