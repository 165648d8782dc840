//! Describes TLS errors. Those about certificates use OpenSSL's terms, which playbooks match on.

use rustls::{AlertDescription, CertificateError, Error, PeerIncompatible};

const SUPPORTED_ALGORITHMS: &str = "engine supports ECDHE with AES-GCM or ChaCha20, but not CBC ciphers, DHE, RSA key exchange or P-521 server keys";

pub(in crate::clients::http) fn describe(error: &Error) -> String {
    use AlertDescription as Alert;
    match error {
        Error::InvalidCertificate(problem) => {
            let reason =
                webpki_error(error).map_or_else(|| certificate_problem(problem), webpki_problem);
            format!("certificate verify failed: {reason}")
        }
        Error::AlertReceived(Alert::ProtocolVersion)
        | Error::PeerIncompatible(PeerIncompatible::ServerDoesNotSupportTls12Or13) => {
            "the server supports neither TLS 1.2 nor TLS 1.3".into()
        }
        Error::AlertReceived(Alert::HandshakeFailure | Alert::InsufficientSecurity) => {
            format!(
                "TLS handshake failure: the server requires a client certificate or another algorithm; {SUPPORTED_ALGORITHMS}"
            )
        }
        Error::AlertReceived(Alert::CertificateRequired) => {
            "the server requires a client certificate".into()
        }
        Error::AlertReceived(
            Alert::BadCertificate
            | Alert::CertificateExpired
            | Alert::CertificateRevoked
            | Alert::CertificateUnknown
            | Alert::UnknownCA,
        ) => "the server requires a valid client certificate".into(),
        Error::InvalidMessage(_) => {
            "the server's response is not valid TLS; does this port serve plain HTTP?".into()
        }
        other => other.to_string(),
    }
}

/// Returns an error of webpki for which rustls has no variant.
pub(super) fn webpki_error(error: &Error) -> Option<&webpki::Error> {
    let Error::InvalidCertificate(CertificateError::Other(other)) = error else { return None };
    other.0.downcast_ref()
}

fn certificate_problem(problem: &CertificateError) -> String {
    match problem {
        CertificateError::NotValidForNameContext { expected, .. } => {
            format!("Hostname mismatch, certificate is not valid for '{}'", expected.to_str())
        }
        CertificateError::UnknownIssuer => "unable to get local issuer certificate".into(),
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
            "certificate has expired".into()
        }
        CertificateError::NotValidYetContext { .. } => "certificate is not yet valid".into(),
        CertificateError::BadSignature => {
            "certificate signature failure, or an RSA key below 2048 bits".into()
        }
        CertificateError::BadEncoding => "the certificate is malformed".into(),
        CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            format!("unsupported key type; {SUPPORTED_ALGORITHMS}")
        }
        CertificateError::Other(other) => other.0.to_string(),
        other => other.to_string(),
    }
}

fn webpki_problem(error: &webpki::Error) -> String {
    match error {
        webpki::Error::CaUsedAsEndEntity => {
            "self-signed certificate, or a CA certificate, that is not trusted".into()
        }
        webpki::Error::EndEntityUsedAsCa | webpki::Error::UnsupportedCertVersion => {
            "invalid CA certificate".into()
        }
        webpki::Error::NameConstraintViolation => {
            "the CA may not issue certificates for this name".into()
        }
        webpki::Error::PathLenConstraintViolated => "path length constraint exceeded".into(),
        webpki::Error::UnsupportedCriticalExtension => "unhandled critical extension".into(),
        other => format!("the certificate is invalid ({other})"),
    }
}
