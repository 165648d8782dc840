//! Modules that inspect certificates, CSRs, CRLs and keys.

pub mod asn1;
pub mod certificate;
pub mod convert;
pub mod crl;
pub mod csr;
pub mod private_key;
pub mod public_key;

use asn1::decode::{Element, OID};
use host::Host;
use host::overlay::creators::HostObject;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::Path;

/// The fields of a parsed object, under the names of the module's return values.
pub type ParsedFields = Vec<(&'static str, Value)>;

/// An error from parsing a certificate, a related object or a time.
#[derive(Debug, Clone, thiserror::Error, PartialEq, Eq)]
pub enum ParseError {
    /// The input is malformed or is another kind of object.
    #[error("this is not {0}, in PEM or DER")]
    Other(&'static str),
    /// The input is neither a timestamp nor a relative time.
    #[error("{0:?} is not a time such as `20300101000000Z` or `+3d12h`")]
    Time(String),
}

impl From<ParseError> for ModuleError {
    fn from(why: ParseError) -> ModuleError {
        ModuleError::failed(why.to_string())
    }
}

/// Returns the bytes of the file `path` or of `content`, exactly one of which must be set. Fails
/// with `ModuleError::Unknown` if the plan has yet to create the file.
fn read_input(
    path: Option<&Path>,
    content: Option<&str>,
    host: &mut Host,
) -> Result<Vec<u8>, ModuleError> {
    match (path, content) {
        (Some(_), Some(_)) => {
            Err(ModuleError::failed("parameters are mutually exclusive: path|content"))
        }
        (None, None) => Err(ModuleError::failed("one of the following is required: path, content")),
        (None, Some(content)) => Ok(content.as_bytes().to_vec()),
        (Some(path), None) => {
            if host.is_generated_during_apply(path) {
                return Err(ModuleError::Unknown(path.display().to_string()));
            }
            match host.files().read(path)? {
                Some(bytes) => Ok(bytes),
                None => Err(match host.pending_creator(HostObject::Path(path)) {
                    Some(why) => ModuleError::Unknown(format!("{} ({why})", path.display())),
                    None => ModuleError::failed(format!("{} does not exist", path.display())),
                }),
            }
        }
    }
}

/// Signature algorithms: OID and name.
pub(crate) const SIGNATURE_ALGORITHMS: &[(&str, &str)] = &[
    ("1.2.840.113549.1.1.4", "md5WithRSAEncryption"),
    ("1.2.840.113549.1.1.5", "sha1WithRSAEncryption"),
    ("1.2.840.113549.1.1.10", "rsassaPss"),
    ("1.2.840.113549.1.1.11", "sha256WithRSAEncryption"),
    ("1.2.840.113549.1.1.12", "sha384WithRSAEncryption"),
    ("1.2.840.113549.1.1.13", "sha512WithRSAEncryption"),
    ("1.2.840.113549.1.1.14", "sha224WithRSAEncryption"),
    ("1.2.840.10045.4.1", "ecdsa-with-SHA1"),
    ("1.2.840.10045.4.3.1", "ecdsa-with-SHA224"),
    ("1.2.840.10045.4.3.2", "ecdsa-with-SHA256"),
    ("1.2.840.10045.4.3.3", "ecdsa-with-SHA384"),
    ("1.2.840.10045.4.3.4", "ecdsa-with-SHA512"),
    ("1.2.840.10040.4.3", "dsaWithSHA1"),
    ("2.16.840.1.101.3.4.3.1", "dsa_with_SHA224"),
    ("2.16.840.1.101.3.4.3.2", "dsa_with_SHA256"),
    ("1.3.101.112", "ED25519"),
    ("1.3.101.113", "ED448"),
];

/// Returns the name of a signature's AlgorithmIdentifier, e.g. `sha256WithRSAEncryption`, or its
/// OID if unknown.
fn signature_algorithm(algorithm: &Element<'_>) -> String {
    let oid = algorithm.children().take_if(OID).map(|oid| oid.oid()).unwrap_or_default();
    SIGNATURE_ALGORITHMS
        .iter()
        .find(|known| known.0 == oid)
        .map_or(oid, |known| known.1.to_string())
}

#[cfg(test)]
mod tests;
