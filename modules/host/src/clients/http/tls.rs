//! TLS connections.

mod errors;
mod openssl;
mod roots;
mod verifier;

pub(super) use errors::describe as describe_error;

use super::{Pem, Request};
use roots::RootSources;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, ClientConnection, InconsistentKeys, StreamOwned};
use std::fs;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use ureq::Error;
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, Either, LazyBuffers, NextTimeout, Transport,
    TransportAdapter,
};
use verifier::CertificateVerifier;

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
    roots: RootSources,
    accepts_common_name: bool,
    client_certificate: Option<(PathBuf, Option<PathBuf>)>,
    pem: Pem,
    /// The name expected in the server's certificate, if it differs from the URL's host.
    server_name: Option<String>,
    /// Initialised lazily, because reading the CA bundle is slow.
    client_config: OnceLock<Arc<ClientConfig>>,
}

impl TlsConnector {
    /// Takes the TLS options from a request.
    pub(super) fn of(request: &Request) -> TlsConnector {
        TlsConnector {
            validate: request.validate_certs,
            roots: RootSources::of(request),
            accepts_common_name: request.has_urllib_trust(),
            client_certificate: request.client_certificate.clone(),
            pem: request.pem.clone(),
            server_name: request.server_name.clone(),
            client_config: OnceLock::new(),
        }
    }

    fn verifier(&self, provider: &CryptoProvider) -> Result<CertificateVerifier, Error> {
        Ok(CertificateVerifier {
            algorithms: provider.signature_verification_algorithms,
            roots: self.validate.then(|| self.roots.load()).transpose()?,
            accepts_common_name: self.accepts_common_name,
        })
    }

    /// Returns the rustls configuration, building it on first use.
    fn client_config(&self) -> Result<Arc<ClientConfig>, Error> {
        if let Some(settings) = self.client_config.get() {
            return Ok(settings.clone());
        }
        let provider = Arc::new(crypto_provider());
        let verifier = self.verifier(&provider)?;
        let builder = ClientConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .map_err(tls_error)?;
        let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let settings = match (&self.pem.client, &self.client_certificate) {
            (Some((certificate, key)), _) => {
                let private_key = PrivateKeyDer::from_pem_slice(key)
                    .map_err(|e| file_error(Path::new("the client's key"), &e))?;
                builder.with_client_cert_resolver(client_identity(
                    certificate,
                    private_key,
                    &provider,
                )?)
            }
            (None, Some((certificate, key))) => {
                let key = key.as_ref().unwrap_or(certificate);
                let private_key =
                    PrivateKeyDer::from_pem_slice(&read(key)?).map_err(|e| file_error(key, &e))?;
                builder.with_client_cert_resolver(client_identity(
                    &read(certificate)?,
                    private_key,
                    &provider,
                )?)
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
    let verifier =
        TlsConnector::of(request).verifier(&crypto_provider()).map_err(super::error_message)?;
    verifier
        .verify_server_cert(leaf, intermediates, &name, &[], UnixTime::now())
        .map(drop)
        .map_err(|error| describe_error(&error))
}

/// Pairs a client certificate with its key. The server judges the certificate, so it may be one
/// that rustls cannot parse, such as X.509 version 1.
fn client_identity(
    pem: &[u8],
    key: PrivateKeyDer<'static>,
    provider: &CryptoProvider,
) -> Result<Arc<SingleCertAndKey>, Error> {
    let key = provider.key_provider.load_private_key(key).map_err(tls_error)?;
    let identity = CertifiedKey::new(parse_certificates(pem), key);
    match identity.keys_match() {
        Ok(())
        | Err(
            rustls::Error::InvalidCertificate(_)
            | rustls::Error::InconsistentKeys(InconsistentKeys::Unknown),
        ) => Ok(Arc::new(identity.into())),
        Err(error) => Err(tls_error(error)),
    }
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

#[expect(
    deprecated,
    reason = "every host receives the agent, and aws-lc would add a second crypto library"
)]
fn crypto_provider() -> rustls::crypto::CryptoProvider {
    ring::default_provider()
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
        let settings = ServerConfig::builder_with_provider(Arc::new(crypto_provider()))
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
