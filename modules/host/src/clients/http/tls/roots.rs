//! Finds the certificate authorities that a request trusts.

use super::{file_error, parse_certificates, read};
use crate::clients::http::Request;
use crate::clients::http::environment::env_var;
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use std::fs;
use std::path::{Path, PathBuf};
use ureq::Error;

/// The locations of the CA bundle on common distributions.
const CA_BUNDLE_PATHS: &[&str] = &[
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// OpenSSL's default directory of certificates that are named by hash.
const HASHED_DIRECTORY: &str = "/etc/ssl/certs";
/// The directories in which Ansible also trusts certificate files of any name.
const ANSIBLE_DIRECTORIES: [&str; 2] = ["/etc/pki/tls/certs", "/etc/ansible"];

/// Where a request's trusted certificates come from.
#[derive(Debug)]
pub(super) struct RootSources {
    pem: Option<Vec<u8>>,
    file: Option<PathBuf>,
    /// In the format of `SSL_CERT_DIR`. `None` if only the bundle is trusted.
    hashed_directories: Option<String>,
}

impl RootSources {
    pub(super) fn of(request: &Request) -> RootSources {
        let has_own_roots = request.ca_path.is_some() || request.pem.authorities.is_some();
        RootSources {
            pem: request.pem.authorities.clone(),
            file: request.ca_file(),
            hashed_directories: (request.has_urllib_trust() && !has_own_roots).then(|| {
                env_var(request, "SSL_CERT_DIR").unwrap_or_else(|| HASHED_DIRECTORY.into())
            }),
        }
    }

    /// Reads the bundle. The directories have hundreds of files, so they are read only if needed.
    pub(super) fn load(&self) -> Result<Roots, Error> {
        let bundle = match (&self.pem, &self.file) {
            (Some(pem), _) => Some(pem.clone()),
            (None, Some(path)) => Some(read(path)?),
            (None, None) => CA_BUNDLE_PATHS.iter().find_map(|path| fs::read(path).ok()),
        };
        let mut roots = Roots {
            store: RootCertStore::empty(),
            certificates: Vec::new(),
            unread_directories: self.hashed_directories.clone(),
        };
        match bundle {
            Some(pem) => roots.add(&pem),
            // Fall back to Mozilla's root certificates, embedded at build time.
            None => roots.store.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned()),
        }
        if roots.store.is_empty() && roots.unread_directories.is_none() {
            let path = self.file.as_deref().unwrap_or(Path::new("the CA bundle"));
            return Err(file_error(path, &"it contains no certificate in PEM format"));
        }
        Ok(roots)
    }
}

/// Trusted certificates.
#[derive(Debug, Clone)]
pub(super) struct Roots {
    pub(super) store: RootCertStore,
    pub(super) certificates: Vec<CertificateDer<'static>>,
    unread_directories: Option<String>,
}

impl Roots {
    fn add(&mut self, pem: &[u8]) {
        let certificates = parse_certificates(pem);
        self.store.add_parsable_certificates(certificates.iter().cloned());
        self.certificates.extend(certificates);
    }

    /// Returns a copy with the certificates in the directories, if the request trusts any.
    pub(super) fn with_directories(&self) -> Option<Roots> {
        let files = |directory| {
            fs::read_dir(directory).into_iter().flatten().flatten().map(|file| file.path())
        };
        let hashed = self.unread_directories.as_ref()?.split(':').flat_map(files);
        let named = ANSIBLE_DIRECTORIES.into_iter().flat_map(files).filter(|path| {
            path.extension().is_some_and(|end| matches!(end.to_str(), Some("pem" | "crt" | "cer")))
        });
        let mut roots = Roots { unread_directories: None, ..self.clone() };
        // OpenSSL also ignores dangling links and unreadable files.
        for pem in hashed.filter(|path| has_hashed_name(path)).chain(named).flat_map(fs::read) {
            roots.add(&pem);
        }
        Some(roots)
    }
}

/// Returns true for a name that `openssl rehash` creates, such as `4042bcee.0`.
fn has_hashed_name(path: &Path) -> bool {
    path.file_name().and_then(|name| name.to_str()?.split_once('.')).is_some_and(
        |(hash, number)| {
            hash.len() == 8 && u32::from_str_radix(hash, 16).is_ok() && number.parse::<u8>().is_ok()
        },
    )
}
