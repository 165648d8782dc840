//! The `x509_certificate_pipe` module: returns a certificate instead of writing a file.

use super::super::certificate::{
    self, input_paths_outcome, is_equivalent, sign_candidate, validate_args,
    with_certificate_details,
};
use super::piped;
use contract::{arguments, module};
use host::Host;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};

choices! { pub enum Provider { OwnCa = "ownca", SelfSigned = "selfsigned" } }

arguments! {
    /// Arguments that `x509_certificate` lacks or defines differently.
    pub struct Own {
        /// How to sign the certificate: with its own key (`selfsigned`) or with a CA on the host
        /// (`ownca`).
        provider: Provider,
        /// The existing certificate. It is returned unchanged if it matches the task.
        content: Option<String>,
        /// Generate a new certificate even if `content` matches.
        force: bool = false,
    }
}
piped! { certificate::Args, Own }

module! {
    name: "x509_certificate_pipe", collection: "community.crypto", aliases: [], effects: Local,
    traits: [client_programs = &["openssl"]],
    doc: "Generates a certificate that is self-signed or signed by a CA on the host, and returns \
          it as `certificate`. The task reports a change unless `content` is a certificate \
          that differs from a new one only in its serial number and validity period.",
    examples: [r#"{"provider": "selfsigned", "privatekey_path": "/scratch/none.pem"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let self_signed = validate_args(&args.base)?;
    let generated = sign_candidate(&args.base, self_signed, host)?;
    let outcome_for = |certificate: &str| {
        with_certificate_details(certificate.as_bytes(), input_paths_outcome(&args.base))
            .with("certificate", certificate)
    };
    if let (Some(content), Some(generated), false) = (&args.own.content, &generated, args.own.force)
        && is_equivalent(&args.base, content.as_bytes(), generated, host)?
    {
        return Ok(outcome_for(content));
    }
    let action = if args.own.content.is_some() { Action::Update } else { Action::Create };
    host.record_change(Change::new(action, Kind::Certificate, args.own.provider.word()));
    match generated {
        Some(generated) if host.is_live() => Ok(outcome_for(&String::from_utf8_lossy(&generated))),
        _ => Ok(input_paths_outcome(&args.base).with_unknown("certificate")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    #[ignore = "needs openssl"]
    fn equivalent_certificate_is_returned_unchanged() {
        let mut harness = ModuleHarness::new();
        harness.apply(
            &crate::openssl::key::MODULE,
            json!({"path": "/scratch/key.pem", "type": "ECC", "curve": "secp256r1"}),
        );
        let mut certificate = |provider: &str, content: Option<&str>, force: bool| {
            let args = json!({"provider": provider, "privatekey_path": "/scratch/key.pem", "content": content, "force": force});
            harness.run(true, &MODULE, args)
        };
        let first = certificate("selfsigned", None, false);
        let text = return_value_text(&first.result.unwrap(), "certificate");
        assert!(text.starts_with("-----BEGIN CERTIFICATE") && first.changes.len() == 1, "{text}");
        let again = certificate("selfsigned", Some(&text), false);
        assert_eq!(
            (return_value_text(&again.result.unwrap(), "certificate"), again.changes.len()),
            (text.clone(), 0)
        );
        assert_eq!(certificate("selfsigned", Some(&text), true).changes.len(), 1);
        assert!(
            certificate("acme", None, false).result.is_err()
                && certificate("ownca", None, false).result.is_err()
        );
    }
}
