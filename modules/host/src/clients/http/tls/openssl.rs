//! Verifies a certificate with the machine's `openssl` program.

use base64::prelude::{BASE64_STANDARD, Engine};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{CertificateError, OtherError};
use std::io::{self, Write};
use std::process::{Command, Output};
use std::sync::Arc;
use tempfile::NamedTempFile;

/// The security level that Python sets. It rejects SHA-1 and RSA keys below 2048 bits.
const SECURITY_LEVEL: &str = "2";
const BYTES_PER_PEM_LINE: usize = 48;

/// Verifies a chain and the server's name against `roots` only. `feature` names what webpki lacks.
pub(super) fn verify(
    feature: &str,
    roots: &[CertificateDer<'_>],
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    name: &ServerName<'_>,
) -> Result<(), rustls::Error> {
    tracing::debug!(feature, "verifying a certificate with openssl");
    let reason = match run(roots, leaf, intermediates, name) {
        // Old versions exit with 0 after a failure.
        Ok(output) if output.status.success() && output.stdout == b"stdin: OK\n" => return Ok(()),
        Ok(Output { stdout, stderr, .. }) => {
            let text = String::from_utf8_lossy(&[stderr, stdout].concat()).into_owned();
            let reason = text.split_once("depth lookup: ").map_or(&*text, |(_, reason)| reason);
            reason.lines().next().unwrap_or("`openssl verify` failed").to_owned()
        }
        Err(error) => {
            format!("verifying a certificate with {feature} needs the program `openssl`: {error}")
        }
    };
    Err(CertificateError::Other(OtherError(Arc::new(io::Error::other(reason)))).into())
}

fn run(
    roots: &[CertificateDer<'_>],
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    name: &ServerName<'_>,
) -> io::Result<Output> {
    let (roots, untrusted) = (pem_file(roots)?, pem_file(intermediates)?);
    let name_option =
        if matches!(name, ServerName::DnsName(_)) { "-verify_hostname" } else { "-verify_ip" };
    let mut command = Command::new("openssl");
    command.args(["verify", "-purpose", "sslserver", "-auth_level", SECURITY_LEVEL]);
    command.args([name_option, &*name.to_str(), "-trusted"]).arg(roots.path());
    if !intermediates.is_empty() {
        command.arg("-untrusted").arg(untrusted.path());
    }
    command.stdin(pem_file(std::slice::from_ref(leaf))?.reopen()?).output()
}

fn pem_file(certificates: &[CertificateDer<'_>]) -> io::Result<NamedTempFile> {
    let mut file = NamedTempFile::new()?;
    for certificate in certificates {
        let lines: Vec<String> = certificate
            .chunks(BYTES_PER_PEM_LINE)
            .map(|line| BASE64_STANDARD.encode(line))
            .collect();
        writeln!(
            file,
            "-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----",
            lines.join("\n")
        )?;
    }
    Ok(file)
}
