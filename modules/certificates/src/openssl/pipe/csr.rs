//! The `openssl_csr_pipe` module: returns a certificate signing request instead of writing a file.

use super::super::csr::{self, argument_outcome, generate_csr, is_equivalent};
use super::piped;
use contract::{arguments, module};
use host::Host;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};

arguments! {
    /// Arguments that `openssl_csr` lacks.
    pub struct Own {
        /// The existing CSR. It is returned unchanged if it matches the task.
        content: Option<String>,
    }
}
piped! { csr::Args, Own }

module! {
    name: "openssl_csr_pipe", collection: "community.crypto", aliases: [], effects: Local,
    traits: [client_programs = &["openssl"]],
    doc: "Generates a certificate signing request with the host's `openssl` and returns it as \
          `csr`. The task reports a change unless `content` is a matching CSR.",
    examples: [r#"{"privatekey_path": "/scratch/none.pem", "common_name": "www.example.org"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let outcome = argument_outcome(&args.base)?;
    let generated = generate_csr(&args.base, host)?;
    if let (Some(content), Some(generated)) = (&args.own.content, &generated)
        && is_equivalent(&args.base, content.as_bytes(), generated, host)?
    {
        return Ok(outcome.with("csr", content.as_str()));
    }
    let name = args.base.common_name.clone().unwrap_or_default();
    host.record_change(Change::new(
        if args.own.content.is_some() { Action::Update } else { Action::Create },
        Kind::CertificateRequest,
        name,
    ));
    match generated {
        Some(generated) if host.is_live() => {
            Ok(outcome.with("csr", String::from_utf8_lossy(&generated).into_owned()))
        }
        _ => Ok(outcome.with_unknown("csr")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    #[ignore = "needs openssl"]
    fn equivalent_request_is_returned_unchanged() {
        let mut harness = ModuleHarness::new();
        harness.apply(
            &crate::openssl::key::MODULE,
            json!({"path": "/scratch/key.pem", "type": "ECC", "curve": "secp256r1"}),
        );
        let args = |name: &str, content: Option<&str>| json!({"privatekey_path": "/scratch/key.pem", "common_name": name, "content": content});
        let mut csr = |name: &str, content: Option<&str>| {
            let (outcome, changes) = harness.apply(&MODULE, args(name, content));
            (return_value_text(&outcome, "csr"), changes.len())
        };
        let (first, changes) = csr("a.example.org", None);
        assert!(first.starts_with("-----BEGIN CERTIFICATE REQUEST") && changes == 1, "{first}");
        assert_eq!(csr("a.example.org", Some(&first)), (first.clone(), 0));
        let (other, changes) = csr("b.example.org", Some(&first));
        assert!(other != first && changes == 1);
    }
}
