//! TLS with OpenSSL's trust semantics: the server's own certificate may be a trust anchor.

use super::{Pem, Request};
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, ring, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, RootCertStore,
    SignatureScheme, StreamOwned,
};
use std::fs;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use ureq::Error;
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, Either, LazyBuffers, NextTimeout, Transport,
    TransportAdapter,
};

/// The locations of the CA bundle on common distributions.
const CA_BUNDLE_PATHS: &[&str] = &[
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// An error in setting up a TLS connection.
#[derive(Debug, thiserror::Error)]
pub(super) enum TlsSetupError {
    /// A certificate or key file is unusable.
    #[error("{0}: {1}")]
    File(PathBuf, String),
    /// The expected server name is invalid.
    #[error("{0:?} is not a valid server name")]
    Name(String),
    /// The TLS library rejected the settings.
    #[error(transparent)]
    Tls(rustls::Error),
}

/// A connector that adds TLS to those connections of a request that need it.
#[derive(Debug)]
pub(super) struct TlsConnector {
    validate: bool,
    ca_path: Option<PathBuf>,
    client_certificate: Option<(PathBuf, Option<PathBuf>)>,
    pem: Pem,
    /// The name expected in the server's certificate, if it differs from the URL's host.
    server_name: Option<String>,
    /// Initialised lazily, because reading the CA bundle is slow.
    client_config: OnceLock<Arc<ClientConfig>>,
}

impl TlsConnector {
    /// Takes the TLS options from a request, with `SSL_CERT_FILE` as the default CA file.
    pub(super) fn of(request: &Request) -> TlsConnector {
        let ca_path = request
            .ca_path
            .clone()
            .or_else(|| std::env::var_os("SSL_CERT_FILE").map(PathBuf::from));
        TlsConnector {
            validate: request.validate_certs,
            ca_path,
            client_certificate: request.client_certificate.clone(),
            pem: request.pem.clone(),
            server_name: request.server_name.clone(),
            client_config: OnceLock::new(),
        }
    }

    /// Returns the rustls configuration, building it on first use.
    fn client_config(&self) -> Result<Arc<ClientConfig>, Error> {
        if let Some(settings) = self.client_config.get() {
            return Ok(settings.clone());
        }
        let provider = Arc::new(ring::default_provider());
        let verifier = CertificateVerifier::new(
            self.validate,
            self.ca_path.as_deref(),
            self.pem.authorities.clone(),
            &provider,
        )?;
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(tls_error)?;
        let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let settings = match (&self.pem.client, &self.client_certificate) {
            (Some((certificate, key)), _) => {
                let private_key = PrivateKeyDer::from_pem_slice(key)
                    .map_err(|e| file_error(Path::new("the client's key"), &e))?;
                builder
                    .with_client_auth_cert(parse_certificates(certificate), private_key)
                    .map_err(tls_error)?
            }
            (None, Some((certificate, key))) => {
                let key = key.as_ref().unwrap_or(certificate);
                let private_key =
                    PrivateKeyDer::from_pem_slice(&read(key)?).map_err(|e| file_error(key, &e))?;
                builder
                    .with_client_auth_cert(parse_certificates(&read(certificate)?), private_key)
                    .map_err(tls_error)?
            }
            (None, None) => builder.with_no_client_auth(),
        };
        Ok(self.client_config.get_or_init(|| Arc::new(settings)).clone())
    }

    /// Performs a TLS handshake, expecting a certificate for the name `server`.
    fn handshake<S: Read + Write>(
        &self,
        server: &str,
        mut sock: S,
    ) -> Result<StreamOwned<ClientConnection, S>, Error> {
        let hostname = server.trim_start_matches('[').trim_end_matches(']').to_owned();
        let name = ServerName::try_from(hostname.clone())
            .map_err(|_| Error::Other(TlsSetupError::Name(hostname).into()))?;
        let mut conn = ClientConnection::new(self.client_config()?, name).map_err(tls_error)?;
        conn.complete_io(&mut sock)?;
        Ok(StreamOwned { conn, sock })
    }
}

/// Performs a TLS handshake over `sock` with the request's TLS options, expecting a certificate for
/// the name `server`.
///
/// # Errors
/// Fails if a certificate or key cannot be read, the name is invalid, or the server is not trusted.
pub fn tls_handshake<S: Read + Write>(
    request: &Request,
    server: &str,
    sock: S,
) -> Result<StreamOwned<ClientConnection, S>, String> {
    TlsConnector::of(request).handshake(server, sock).map_err(super::error_message)
}

/// Verifies that `chain`, a list of DER certificates that starts with the server's own, is trusted
/// under the request's TLS options and is valid for the name `server`. For connections whose
/// handshake another library performs.
///
/// # Errors
/// Fails if the CA file cannot be read, the name is invalid, or the server is not trusted.
pub fn verify_certificate_chain(
    request: &Request,
    server: &str,
    chain: &[Vec<u8>],
) -> Result<(), String> {
    let name = ServerName::try_from(server)
        .map_err(|_| TlsSetupError::Name(server.to_owned()).to_string())?;
    let chain: Vec<CertificateDer<'_>> =
        chain.iter().map(|der| CertificateDer::from(der.as_slice())).collect();
    let (leaf, intermediates) = chain.split_first().ok_or("the server sent no certificate")?;
    let TlsConnector { validate, ca_path, pem, .. } = TlsConnector::of(request);
    let provider = Arc::new(ring::default_provider());
    let verifier =
        CertificateVerifier::new(validate, ca_path.as_deref(), pem.authorities, &provider)
            .map_err(super::error_message)?;
    verifier
        .verify_server_cert(leaf, intermediates, &name, &[], UnixTime::now())
        .map(drop)
        .map_err(|error| error.to_string())
}

/// Wraps a rustls error as an error of the HTTP client.
fn tls_error(why: rustls::Error) -> Error {
    Error::Other(TlsSetupError::Tls(why).into())
}

/// Returns the error for an unusable certificate or key file.
fn file_error(path: &Path, why: &dyn std::fmt::Display) -> Error {
    Error::Other(TlsSetupError::File(path.to_path_buf(), why.to_string()).into())
}

fn read(path: &Path) -> Result<Vec<u8>, Error> {
    fs::read(path).map_err(|e| file_error(path, &e))
}

fn parse_certificates(pem: &[u8]) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_slice_iter(pem).filter_map(Result::ok).collect()
}

impl<In: Transport> Connector<In> for TlsConnector {
    type Out = Either<In, TlsTransport>;

    fn connect(
        &self,
        details: &ConnectionDetails<'_>,
        chained: Option<In>,
    ) -> Result<Option<Self::Out>, Error> {
        let Some(plain) = chained else { return Ok(None) };
        if !details.needs_tls() || plain.is_tls() {
            return Ok(Some(Either::A(plain)));
        }
        let mut sock = TransportAdapter::new(plain.boxed(), details.current_time.clone());
        sock.set_timeout(details.timeout);
        let name = self.server_name.as_deref().or(details.uri.host()).unwrap_or_default();
        let stream = self.handshake(name, sock)?;
        let buffers = LazyBuffers::new(
            details.config.input_buffer_size(),
            details.config.output_buffer_size(),
        );
        Ok(Some(Either::B(TlsTransport { buffers, stream })))
    }
}

/// A TLS transport.
pub(super) struct TlsTransport {
    buffers: LazyBuffers,
    stream: StreamOwned<ClientConnection, TransportAdapter>,
}

impl std::fmt::Debug for TlsTransport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("secured connection")
    }
}

impl Transport for TlsTransport {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        self.stream.sock.set_timeout(timeout);
        self.stream.write_all(&self.buffers.output()[..amount])?;
        Ok(())
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.stream.sock.set_timeout(timeout);
        let amount = self.stream.read(self.buffers.input_append_buf())?;
        self.buffers.input_appended(amount);
        Ok(amount > 0)
    }

    fn is_open(&mut self) -> bool {
        self.stream.sock.get_mut().is_open()
    }

    fn is_tls(&self) -> bool {
        true
    }
}

/// Verifies server certificates.
#[derive(Debug)]
struct CertificateVerifier {
    provider: Arc<CryptoProvider>,
    /// The certificate chain verifier, or `None` if verification is disabled.
    chain_verifier: Option<Arc<WebPkiServerVerifier>>,
    /// The trusted certificates.
    roots: Vec<CertificateDer<'static>>,
}

impl CertificateVerifier {
    fn new(
        validate: bool,
        ca_path: Option<&Path>,
        pem: Option<Vec<u8>>,
        provider: &Arc<CryptoProvider>,
    ) -> Result<CertificateVerifier, Error> {
        let provider = provider.clone();
        if !validate {
            return Ok(CertificateVerifier { provider, chain_verifier: None, roots: Vec::new() });
        }
        let bundle = match (pem, ca_path) {
            (Some(pem), _) => Some(pem),
            (None, Some(path)) => Some(read(path)?),
            (None, None) => CA_BUNDLE_PATHS.iter().find_map(|path| fs::read(path).ok()),
        };
        let mut store = RootCertStore::empty();
        let roots = bundle.as_deref().map(parse_certificates).unwrap_or_default();
        store.add_parsable_certificates(roots.iter().cloned());
        if bundle.is_none() {
            // Fall back to Mozilla's root certificates, embedded at build time.
            store.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
        }
        let bundle_error = |e| file_error(ca_path.unwrap_or(Path::new(CA_BUNDLE_PATHS[0])), &e);
        let chain_verifier =
            WebPkiServerVerifier::builder_with_provider(Arc::new(store), provider.clone())
                .build()
                .map_err(bundle_error)?;
        Ok(CertificateVerifier { provider, chain_verifier: Some(chain_verifier), roots })
    }
}

/// Returns true if a certificate was rejected only because it is a CA certificate used by a server.
/// The validity period is checked earlier.
fn is_ca_used_as_end_entity(error: &rustls::Error) -> bool {
    let rustls::Error::InvalidCertificate(CertificateError::Other(other)) = error else {
        return false;
    };
    other.0.downcast_ref::<webpki::Error>() == Some(&webpki::Error::CaUsedAsEndEntity)
}

impl ServerCertVerifier for CertificateVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let Some(chain_verifier) = &self.chain_verifier else {
            return Ok(ServerCertVerified::assertion());
        };
        match chain_verifier.verify_server_cert(
            end_entity,
            intermediates,
            server_name,
            ocsp_response,
            now,
        ) {
            // `openssl req -x509` creates a CA certificate. A user who trusts it means to trust the
            // server that presents it.
            Err(error)
                if is_ca_used_as_end_entity(&error)
                    && self.roots.iter().any(|root| root == end_entity) =>
            {
                rustls::client::verify_server_name(
                    &ParsedCertificate::try_from(end_entity)?,
                    server_name,
                )?;
                Ok(ServerCertVerified::assertion())
            }
            result => result,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, cert, dss, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, cert, dss, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Request, send_request};
    use super::*;
    use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
    use rustls::{ServerConfig, ServerConnection};

    /// Creates a self-signed CA certificate, as `openssl req -x509` does.
    fn self_signed_ca(name: &str, expired: bool) -> (rcgen::Certificate, KeyPair) {
        let mut params = CertificateParams::new([name.to_string()]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        if expired {
            params.not_after = rcgen::date_time_ymd(2001, 1, 1);
        }
        let key = KeyPair::generate().unwrap();
        (params.self_signed(&key).unwrap(), key)
    }

    /// Sends a request to a server that presents `own`, from a client that trusts `trusted`.
    fn answer(
        own: &(rcgen::Certificate, KeyPair),
        trusted: &rcgen::Certificate,
    ) -> Result<Vec<u8>, String> {
        answer_as(None, own, trusted)
    }

    /// Like `answer`, but optionally expects `name` in the certificate instead of the server's
    /// address.
    fn answer_as(
        name: Option<&str>,
        own: &(rcgen::Certificate, KeyPair),
        trusted: &rcgen::Certificate,
    ) -> Result<Vec<u8>, String> {
        let key = PrivateKeyDer::from_pem_slice(own.1.serialize_pem().as_bytes()).unwrap();
        let settings = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![own.0.der().clone()], key)
            .unwrap();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("https://{}/", listener.local_addr().unwrap());
        let server = std::thread::spawn(move || {
            let (socket, _) = listener.accept().unwrap();
            let mut stream = StreamOwned {
                conn: ServerConnection::new(Arc::new(settings)).unwrap(),
                sock: socket,
            };
            // A client that does not trust this server disconnects.
            if stream.read(&mut [0; 4096]).is_ok() {
                let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
            }
        });
        let dir = tempfile::tempdir().unwrap();
        let ca_path = dir.path().join("trusted.pem");
        fs::write(&ca_path, trusted.pem()).unwrap();
        let answer = send_request(&Request {
            use_proxy: false,
            ca_path: Some(ca_path),
            server_name: name.map(str::to_owned),
            ..Request::get(&url)
        });
        server.join().unwrap();
        answer.map(|a| a.body.into_vec()).map_err(|e| e.to_string())
    }

    #[test]
    fn a_trusted_authority_may_be_the_server() {
        let own = self_signed_ca("127.0.0.1", false);
        assert_eq!(answer(&own, &own.0), Ok(b"ok".to_vec()));
        let refused = |own: &_, trusted: &_| answer(own, trusted).unwrap_err();
        let other = self_signed_ca("127.0.0.1", false);
        assert!(
            refused(&own, &other.0).contains("certificate verify failed"),
            "{}",
            refused(&own, &other.0)
        );
        let elsewhere = self_signed_ca("127.0.0.2", false);
        assert!(
            refused(&elsewhere, &elsewhere.0).contains("certificate verify failed"),
            "{}",
            refused(&elsewhere, &elsewhere.0)
        );
        assert_eq!(answer_as(Some("127.0.0.2"), &elsewhere, &elsewhere.0), Ok(b"ok".to_vec()));
        assert!(answer_as(Some("127.0.0.2"), &own, &own.0).is_err());
        let old = self_signed_ca("127.0.0.1", true);
        assert!(refused(&old, &old.0).contains("expired"), "{}", refused(&old, &old.0));
    }
}
