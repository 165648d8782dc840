//! Module `openssl_csr`: requests for certificates.

use super::config::request;
use super::{Key, gone, openssl, returned, settle};
use crate::certificates::x509::Description;
use crate::certificates::x509::csr::describe;
use crate::{arguments, choices, module};
use host::Host;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// The file.
        path: PathBuf,
        /// Whether it is there.
        state: State = State::Present,
        /// The private key's file.
        privatekey_path: Option<PathBuf>,
        /// The private key itself.
        privatekey_content: Option<String>,
        /// What the private key is encrypted with.
        privatekey_passphrase: Option<String>,
        /// What signs it.
        digest: String = "sha256".to_string(),
        /// Version; there is only one.
        version: i64 = 1,
        /// Parts of the name: texts, or lists of texts.
        subject: Option<Map>,
        /// Parts of the name in order: each a dictionary with one.
        subject_ordered: Option<Vec<Map>>,
        /// The name's country.
        country_name ["C", "countryName"]: Option<String>,
        /// The name's state.
        state_or_province_name ["ST", "stateOrProvinceName"]: Option<String>,
        /// The name's place.
        locality_name ["L", "localityName"]: Option<String>,
        /// The name's organization.
        organization_name ["O", "organizationName"]: Option<String>,
        /// The name's department.
        organizational_unit_name ["OU", "organizationalUnitName"]: Option<String>,
        /// The common name.
        common_name ["CN", "commonName"]: Option<String>,
        /// The name's address for mail.
        email_address ["E", "emailAddress"]: Option<String>,
        /// Other names: `DNS:a.example.org`, `IP:10.0.0.1`, …
        subject_alt_name ["subjectAltName"]: Option<Vec<String>>,
        /// Whether who does not know the other names has to refuse it.
        subject_alt_name_critical ["subjectAltName_critical"]: bool = false,
        /// Takes the common name for another name where there is none.
        use_common_name_for_san ["useCommonNameForSAN"]: bool = true,
        /// What the key is for.
        key_usage ["keyUsage"]: Option<Vec<String>>,
        /// Whether who does not know that has to refuse it.
        key_usage_critical ["keyUsage_critical"]: bool = false,
        /// What else the key is for.
        extended_key_usage ["extKeyUsage", "extendedKeyUsage"]: Option<Vec<String>>,
        /// Whether who does not know that has to refuse it.
        extended_key_usage_critical ["extKeyUsage_critical", "extendedKeyUsage_critical"]: bool = false,
        /// Whether it is an authority: `CA:TRUE`, `pathlen:0`.
        basic_constraints ["basicConstraints"]: Option<Vec<String>>,
        /// Whether who does not know that has to refuse it.
        basic_constraints_critical ["basicConstraints_critical"]: bool = false,
        /// Whether the server has to show that it is not revoked.
        ocsp_must_staple ["ocspMustStaple"]: bool = false,
        /// Whether who does not know that has to refuse it.
        ocsp_must_staple_critical ["ocspMustStaple_critical"]: bool = false,
        /// Names that an authority may sign for.
        name_constraints_permitted: Option<Vec<String>>,
        /// Names that it may not.
        name_constraints_excluded: Option<Vec<String>>,
        /// Whether who does not know that has to refuse it.
        name_constraints_critical: bool = false,
        /// Names the key by its digest.
        create_subject_key_identifier: bool = false,
        /// The key's name.
        subject_key_identifier: Option<String>,
        /// The signing key's name, e.g. `00:11:22`.
        authority_key_identifier: Option<String>,
        /// The signing certificate's issuer, e.g. `DNS:ca.example.org`; goes with its number.
        authority_cert_issuer: Option<Vec<String>>,
        /// The signing certificate's number; goes with its issuer.
        authority_cert_serial_number: Option<i64>,
        /// Where revocations are listed: each with `full_name` or `relative_name`, and maybe `crl_issuer` and `reasons`.
        crl_distribution_points: Option<Vec<Map>> {
            /// Where the list is, e.g. `URI:https://ca.example.org/list.crl`.
            full_name: Option<Vec<String>>,
            /// Where it is, as seen from its issuer.
            relative_name: Option<Vec<String>>,
            /// Who signs it, if that is not who signs the certificate.
            crl_issuer: Option<Vec<String>>,
            /// For which reasons it revokes.
            reasons: Option<Vec<String>>,
        },
        /// Makes it anew in any case.
        force: bool = false,
        /// Keeps the old file aside.
        backup: bool = false,
        /// Returns the request.
        return_content: bool = false,
        /// Accepted: the host's openssl makes it.
        select_crypto_backend: String = "auto".to_string(),
    } with file attributes
}

module! {
    name: "openssl_csr", collection: "community.crypto", aliases: [], effects: Local,
    foresight: Declares,
    doc: "Requests for certificates, made by the host's openssl. One that is there stays if all that it says is what the task would \
          have it say, and its key is the same.",
    examples: [r#"{"path": "/scratch/www.csr", "privatekey_path": "/scratch/none.pem", "common_name": "www.example.org"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = host.resolve(&args.path)?;
    if args.state == State::Absent {
        return gone(&path, described(args)?, args.return_content.then_some("csr"), args.backup, host);
    }
    let shown = path.display().to_string();
    let outcome = described(args)?.with("filename", shown);
    let fresh = fresh(args, host)?;
    let there = host.files().read(&path)?;
    let planned = host.is_to_be_made(&path);
    let same = match (&there, &fresh) {
        _ if planned => true,
        (Some(there), Some(fresh)) => says_the_same(args, there, fresh, host)?,
        _ => false,
    };
    let make = |_: &mut Host| Ok(fresh.unwrap_or_default());
    let outcome = settle(&path, args.desired(), same && !args.force, args.backup, outcome, host, make)?;
    Ok(if args.return_content { outcome.with("csr", returned(&path, host)?) } else { outcome })
}

/// Returns an outcome with the return values that follow from the arguments alone: subject, alternative names, key usages and constraints.
pub(super) fn described(args: &Args) -> Result<Outcome, ModuleError> {
    let subject = subject(args)?;
    let names = alternative_names(args, &subject);
    let subject = subject.into_iter().map(|(part, text)| Value::list([Value::from(part), Value::from(text)]));
    Ok(Outcome::new()
        .with("privatekey", args.privatekey_path.as_ref().map(|path| path.display().to_string()))
        .with("subject", Value::list(subject))
        .with("subjectAltName", (!names.is_empty()).then_some(names))
        .with("basicConstraints", args.basic_constraints.clone())
        .with("keyUsage", args.key_usage.clone())
        .with("extendedKeyUsage", args.extended_key_usage.clone())
        .with("name_constraints_permitted", args.name_constraints_permitted.clone().unwrap_or_default())
        .with("name_constraints_excluded", args.name_constraints_excluded.clone().unwrap_or_default())
        // Documented by one name, returned by the other.
        .with("ocsp_must_staple", args.ocsp_must_staple)
        .with("ocspMustStaple", args.ocsp_must_staple))
}

/// The names that the request is for besides its subject: those given, else the common name.
fn alternative_names(args: &Args, subject: &[(String, String)]) -> Vec<String> {
    let common = subject.iter().find(|(part, _)| matches!(part.as_str(), "CN" | "commonName")).map(|(_, text)| text);
    match (&args.subject_alt_name, common) {
        (Some(names), _) => names.clone(),
        (None, Some(common)) if args.use_common_name_for_san => vec![format!("DNS:{common}")],
        _ => Vec::new(),
    }
}

/// Generates the CSR with openssl without writing it, and returns it as PEM. Returns `None` in a plan that has yet to create the private
/// key.
pub(super) fn fresh(args: &Args, host: &mut Host) -> Result<Option<Vec<u8>>, ModuleError> {
    let subject = subject(args)?;
    let config = request(args, &subject, &alternative_names(args, &subject))?;
    let key = Key {
        path: args.privatekey_path.as_deref(),
        content: args.privatekey_content.as_deref(),
        passphrase: args.privatekey_passphrase.as_deref(),
    };
    let fresh = key.with(host, |host, file, pass| {
        host.with_private_file("request.cnf", config.as_bytes(), |host, config| {
            let config = config.display().to_string();
            let digest = format!("-{}", args.digest);
            let words: Vec<&str> = ["req", "-new", "-batch", "-key", file, "-config", &config]
                .into_iter()
                .chain(digest_option(&digest))
                // A name of no parts cannot be configured.
                .chain(subject.is_empty().then_some(["-subj", "/"]).into_iter().flatten())
                .chain(pass.iter().copied())
                .collect();
            Ok(host
                .query(&openssl(&words, args.privatekey_passphrase.as_deref(), None))?
                .require("openssl cannot make the request")?
                .stdout)
        })
    });
    match fresh {
        // The key is made by this plan: so is the request.
        Err(ModuleError::Unknown(_)) if args.privatekey_path.as_ref().is_some_and(|p| host.is_to_be_made(p)) => Ok(None),
        other => other.map(Some),
    }
}

/// Returns the digest option for openssl, or `None` for `-none`, since EdDSA keys sign without a digest.
fn digest_option(digest: &str) -> Option<&str> {
    (digest != "-none").then_some(digest)
}

/// Whether a request says what a new one would, and fits its key.
pub(super) fn says_the_same(args: &Args, there: &[u8], fresh: &[u8], host: &mut Host) -> Result<bool, ModuleError> {
    let Ok(is) = describe(there) else { return Ok(false) };
    let wanted = describe(fresh)?;
    Ok(essence(args, is) == essence(args, wanted) && text(there.to_vec(), host)?.is_some())
}

/// Extensions of which a description tells all.
const DESCRIBED: [&str; 8] =
    ["1.3.6.1.5.5.7.1.24", "2.5.29.14", "2.5.29.15", "2.5.29.17", "2.5.29.19", "2.5.29.30", "2.5.29.35", "2.5.29.37"];

/// Normalises a CSR's description for comparing: the order of names, purposes and extensions is ignored, as is that of the subject unless
/// the task gives `subject_ordered`.
fn essence(args: &Args, said: Description) -> Vec<(&'static str, Value)> {
    let sorted = |value: &Value| {
        let all: BTreeSet<String> = value.as_list().unwrap_or_default().iter().map(ToString::to_string).collect();
        Value::from(all.into_iter().collect::<Vec<_>>())
    };
    let counts = |(name, value): (&'static str, Value)| {
        let value = match name {
            "signature_valid" | "subject" => return None,
            "subject_ordered" if args.subject_ordered.is_some() => value,
            "extensions_by_oid" => {
                let others =
                    value.as_map().into_iter().flatten().filter(|(oid, _)| !oid.as_str().is_some_and(|oid| DESCRIBED.contains(&oid)));
                let others: BTreeMap<String, Value> = others.map(|(oid, value)| (oid.to_string(), value.clone())).collect();
                Value::map(others)
            }
            _ if value.as_list().is_some() => sorted(&value),
            _ => value,
        };
        Some((name, value))
    };
    said.into_iter().filter_map(counts).collect()
}

/// Returns the output of `openssl req -text` for a CSR; `None` if it cannot be parsed or its signature does not verify.
pub(super) fn text(request: Vec<u8>, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let output = host.query(&openssl(&["req", "-noout", "-text", "-verify"], None, Some(request)))?;
    Ok(output.success().then(|| output.text()))
}

/// The parts of the name, in order.
fn subject(args: &Args) -> Result<Vec<(String, String)>, ModuleError> {
    let single = [
        ("C", &args.country_name),
        ("ST", &args.state_or_province_name),
        ("L", &args.locality_name),
        ("O", &args.organization_name),
        ("OU", &args.organizational_unit_name),
        ("CN", &args.common_name),
        ("emailAddress", &args.email_address),
    ];
    if args.subject_ordered.is_some() && (args.subject.is_some() || single.iter().any(|(_, given)| given.is_some())) {
        let hint = "`subject_ordered` names all parts: neither `subject` nor arguments such as `common_name` go with it";
        return Err(Failure::new("parameters are mutually exclusive: subject_ordered and other parts of the subject").hint(hint).into());
    }
    let mut out: Vec<(String, String)> = single.into_iter().filter_map(|(name, given)| Some((name.to_string(), given.clone()?))).collect();
    out.extend(parts_of(args.subject.iter().chain(args.subject_ordered.iter().flatten())));
    Ok(out)
}

/// Flattens dictionaries of distinguished name attributes, whose values are strings or lists, into pairs of attribute and value.
pub(super) fn parts_of<'a>(all: impl Iterator<Item = &'a Map>) -> Vec<(String, String)> {
    let texts = |value: &Value| value.as_list().unwrap_or(std::slice::from_ref(value)).iter().map(ToString::to_string).collect::<Vec<_>>();
    all.flatten().flat_map(|(name, value)| texts(value).into_iter().map(|text| (name.to_string(), text))).collect()
}
