//! Verifies a server's certificate. webpki follows the rules of the public web, so the machine's
//! OpenSSL judges the kinds of certificate that only private authorities issue.

use super::errors::webpki_error;
use super::openssl;
use super::roots::Roots;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};

/// The DER encoding of the object identifier of `commonName`.
const COMMON_NAME_OID: [u8; 5] = [0x06, 0x03, 0x55, 0x04, 0x03];
const DER_SEQUENCE: u8 = 0x30;

#[derive(Debug)]
pub(super) struct CertificateVerifier {
    pub(super) algorithms: WebPkiSupportedAlgorithms,
    /// `None` if verification is disabled.
    pub(super) roots: Option<Roots>,
    /// True if a certificate without DNS names may identify the server by its common name.
    pub(super) accepts_common_name: bool,
}

impl CertificateVerifier {
    fn verify(
        &self,
        roots: &Roots,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Error> {
        let ask_openssl =
            |feature| openssl::verify(feature, &roots.certificates, leaf, intermediates, name);
        let may_use_common_name = || self.accepts_common_name && has_common_name(leaf, name);
        let name_mismatch = || CertificateError::NotValidForNameContext {
            expected: name.to_owned(),
            presented: Vec::new(),
        };
        let parsed = match ParsedCertificate::try_from(leaf) {
            Err(error) if webpki_error(&error) == Some(&webpki::Error::UnsupportedCertVersion) => {
                return if may_use_common_name() {
                    ask_openssl("X.509 version 1")
                } else {
                    Err(name_mismatch().into())
                };
            }
            parsed => parsed?,
        };
        let chain = verify_server_cert_signed_by_trust_anchor(
            &parsed,
            &roots.store,
            intermediates,
            now,
            self.algorithms.all,
        );
        let has_unsupported_algorithm = match chain {
            Ok(()) => false,
            // `openssl req -x509` creates a CA certificate. A user who trusts it means to trust the
            // server that presents it. Its validity period has been checked by now.
            Err(error)
                if webpki_error(&error) == Some(&webpki::Error::CaUsedAsEndEntity)
                    && roots.certificates.iter().any(|root| root == leaf) =>
            {
                false
            }
            Err(Error::InvalidCertificate(
                CertificateError::UnsupportedSignatureAlgorithmContext { .. }
                | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. },
            )) => true,
            Err(error) => return Err(error),
        };
        match verify_server_name(&parsed, name) {
            Ok(()) if has_unsupported_algorithm => ask_openssl("this signature algorithm"),
            // OpenSSL also applies the authorities' name constraints to the common name.
            Err(_) if !has_dns_names(leaf) && may_use_common_name() => {
                ask_openssl("only a common name")
            }
            result => result,
        }
    }
}

impl ServerCertVerifier for CertificateVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Some(roots) = &self.roots
            && let Err(error) = self.verify(roots, leaf, intermediates, name, now)
        {
            self.verify(&roots.with_directories().ok_or(error)?, leaf, intermediates, name, now)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        if ParsedCertificate::try_from(certificate).is_ok() {
            return crypto::verify_tls12_signature(message, certificate, signed, &self.algorithms);
        }
        let key = public_key(certificate)?;
        let key = webpki::RawPublicKeyEntity::try_from(&key)
            .map_err(|_| CertificateError::BadEncoding)?;
        // In TLS 1.2, a scheme does not determine the curve.
        let schemes = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        schemes
            .flat_map(|(_, algorithms)| *algorithms)
            .any(|algorithm| key.verify_signature(*algorithm, message, signed.signature()).is_ok())
            .then(HandshakeSignatureValid::assertion)
            .ok_or(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls13_signature_with_raw_key(
            message,
            &public_key(certificate)?,
            signed,
            &self.algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Returns the key of a certificate of any version.
fn public_key(certificate: &CertificateDer<'_>) -> Result<SubjectPublicKeyInfoDer<'static>, Error> {
    // Only the parser for trust anchors reads version 1. It strips the key's tag and length.
    let parsed =
        webpki::anchor_from_trusted_cert(certificate).map_err(|_| CertificateError::BadEncoding)?;
    let content: &[u8] = &parsed.subject_public_key_info;
    let length = u16::try_from(content.len()).map_err(|_| CertificateError::BadEncoding)?;
    let mut der = match length.to_be_bytes() {
        [0, low @ ..0x80] => vec![DER_SEQUENCE, low],
        [0, low] => vec![DER_SEQUENCE, 0x81, low],
        [high, low] => vec![DER_SEQUENCE, 0x82, high, low],
    };
    der.extend(content);
    Ok(der.into())
}

fn has_dns_names(certificate: &CertificateDer<'_>) -> bool {
    webpki::EndEntityCert::try_from(certificate)
        .is_ok_and(|parsed| parsed.valid_dns_names().next().is_some())
}

/// Returns true if the subject appears to name the server. OpenSSL makes the real check, but unlike
/// Python it would also accept a partial wildcard such as `w*.example.org`.
fn has_common_name(certificate: &CertificateDer<'_>, name: &ServerName<'_>) -> bool {
    let (ServerName::DnsName(name), Ok(parsed)) =
        (name, webpki::anchor_from_trusted_cert(certificate))
    else {
        return false;
    };
    let (name, subject): (&str, &[u8]) = (name.as_ref(), &parsed.subject);
    let wildcard = name.split_once('.').map(|(_, domain)| format!("*.{domain}"));
    let common_name_at = |start: usize| match subject[start..].strip_prefix(&COMMON_NAME_OID)? {
        [_string_type, length, rest @ ..] => rest.get(..usize::from(*length)),
        _ => None,
    };
    (0..subject.len()).filter_map(common_name_at).any(|found| {
        wildcard
            .as_deref()
            .into_iter()
            .chain([name])
            .any(|name| found.eq_ignore_ascii_case(name.as_bytes()))
    })
}
