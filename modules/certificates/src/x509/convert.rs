//! The `x509_certificate_convert` module: converts certificates between PEM and DER.

use super::ParseError;
use super::certificate::parse_certificate;
use crate::x509::asn1::decode::{encode_pem, extract_der};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::{arguments, module};
use host::Host;
use host::files::Content;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use std::path::PathBuf;

choices! { pub enum Format { Pem = "pem", Der = "der" } }

arguments! {
    pub struct Args {
        /// Path of the converted certificate.
        dest_path: PathBuf,
        /// Output format: PEM (text) or DER (binary).
        format: Format,
        /// Path of the certificate, in either format. If a PEM file has several certificates, the
        /// first is used.
        src_path: Option<PathBuf>,
        /// Content of the certificate as PEM, instead of `src_path`.
        src_content: Option<String>,
        /// Decode `src_content` from Base64, which DER requires.
        src_content_base64: bool = false,
        /// Fail if the input has more than one PEM block.
        strict: bool = false,
        /// Ignored. Input that is not a certificate is always rejected.
        verify_cert_parsable: bool = false => NoEffect,
        /// Back up the existing file before replacing it.
        backup: bool = false,
    } with file attributes
}

module! {
    name: "x509_certificate_convert", collection: "community.crypto", aliases: [], effects: Local,
    resources: |task| task.resources(Kind::File, "{dest_path}"),
    doc: "Converts a certificate between PEM and DER and writes it to a file.",
    examples: [r#"{"src_path": "/etc/ssl/www.crt", "dest_path": "/scratch/www.der", "format": "der"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = host.follow_symlink(&args.dest_path)?;
    let source = match (&args.src_path, &args.src_content) {
        (Some(_), Some(_)) => {
            return Err(ModuleError::failed(
                "parameters are mutually exclusive: src_path|src_content",
            ));
        }
        (None, None) => {
            return Err(ModuleError::failed(
                "one of the following is required: src_path, src_content",
            ));
        }
        (None, Some(text)) if args.src_content_base64 => {
            let bytes = STANDARD.decode(text.split_whitespace().collect::<String>());
            bytes.map_err(|why| ModuleError::failed(format!("src_content is not Base64: {why}")))?
        }
        _ => super::read_input(args.src_path.as_deref(), args.src_content.as_deref(), host)?,
    };
    let count = String::from_utf8_lossy(&source).matches("-----BEGIN ").count();
    if args.strict && count > 1 {
        return Err(ModuleError::failed(format!(
            "The input contains {count} PEM objects, expecting only one since strict=true"
        )));
    }
    parse_certificate(&source)?;
    let der = extract_der(&source, &["CERTIFICATE", "X509 CERTIFICATE"])
        .ok_or(ParseError::Other("a certificate"))?;
    let content =
        if args.format == Format::Der { der } else { encode_pem("CERTIFICATE", &der).into_bytes() };
    let backup_path =
        host.write_file(&path, Content::of(content), args.desired(), args.backup, None)?;
    Ok(host.with_backup_file(Outcome::new(), backup_path))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use serde_json::json;

    #[test]
    fn conversion_round_trips() {
        let mut harness = ModuleHarness::new();
        let text = include_str!("samples/ec.crt");
        harness.write("a.crt", text);
        let convert = |source: &str, dest: &str, format: &str| json!({"src_path": format!("/scratch/{source}"), "dest_path": format!("/scratch/{dest}"), "format": format});
        harness.assert_converges(&MODULE, convert("a.crt", "a.der", "der"));
        harness.assert_converges(&MODULE, convert("a.der", "b.crt", "pem"));
        assert!(text.contains(harness.read("b.crt").unwrap().trim()));
        assert_eq!(
            harness
                .assert_converges(
                    &MODULE,
                    merge_arguments(
                        convert("a.der", "a.crt", "der"),
                        &json!({"backup": true, "mode": "0600"})
                    )
                )
                .1
                .len(),
            1
        );
        harness.write("two.crt", format!("{text}{text}"));
        let two = merge_arguments(convert("two.crt", "c.crt", "pem"), &json!({"strict": true}));
        assert!(harness.expect_failure(&MODULE, two).contains("2 PEM objects"));
        let given = |text: &str| json!({"src_content": text, "src_content_base64": true, "dest_path": "/scratch/d", "format": "der"});
        harness.assert_converges(
            &MODULE,
            given(&STANDARD.encode(std::fs::read(harness.path("a.der")).unwrap())),
        );
        assert!(harness.expect_failure(&MODULE, given("aGVsbG8=")).contains("not a certificate"));
        assert!(harness.expect_failure(&MODULE, given("?")).contains("not Base64"));
    }
}
