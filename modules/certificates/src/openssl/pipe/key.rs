//! The `openssl_privatekey_pipe` module: returns a private key instead of writing a file.

use super::super::key::{
    self, KeyAction, base_outcome, choose_action, fingerprints, validate_args,
};
use super::piped;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::{arguments, module};
use host::Host;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;

arguments! {
    /// Arguments that `openssl_privatekey` lacks.
    pub struct Own {
        /// The existing key. It is kept if it has the requested type, size, curve, format and
        /// passphrase.
        content: Option<String>,
        /// Decode `content` from Base64, which raw keys require.
        content_base64: bool = false,
        /// Return the key even if the existing one is kept.
        return_current_key: bool = false,
    }
}
piped! { key::Args, Own }

module! {
    name: "openssl_privatekey_pipe", collection: "community.crypto", aliases: [], effects: Controller,
    traits: [original_is_action],
    doc: "Generates a private key with the controller's `openssl` and returns it as `privatekey`, \
          for example to store it in a secrets vault. The key is redacted in all output. The task \
          reports a change unless `content` is a matching key.",
    examples: [r#"{"type": "ECC", "curve": "secp256r1"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("openssl") {
        return Err(host.missing_program_error("openssl", "install the package `openssl`"));
    }
    let key_args = &args.base;
    validate_args(key_args)?;
    let existing = match &args.own.content {
        Some(text) if args.own.content_base64 => Some(
            STANDARD
                .decode(text.trim())
                .map_err(|why| ModuleError::failed(format!("content is not Base64: {why}")))?,
        ),
        text => text.as_ref().map(|text| text.as_bytes().to_vec()),
    };
    let key_action = choose_action(key_args, existing.as_deref(), host)?;
    let keep_existing = matches!(key_action, KeyAction::Keep);
    if !keep_existing {
        let action = if existing.is_some() { Action::Update } else { Action::Create };
        host.record_change(Change::new(action, Kind::PrivateKey, key_args.kind.word()));
        if !host.is_live() {
            return Ok(base_outcome(key_args)
                .with_unknown("privatekey")
                .with_unknown("fingerprint"));
        }
    }
    let key = key_action.produce_key(key_args, &existing.unwrap_or_default(), host)?;
    let outcome =
        base_outcome(key_args).with("fingerprint", fingerprints(key_args, key.clone(), host)?);
    if keep_existing && !args.own.return_current_key {
        return Ok(outcome);
    }
    // Raw keys are binary.
    let text = if key.starts_with(b"-----") {
        String::from_utf8_lossy(&key).into_owned()
    } else {
        STANDARD.encode(&key)
    };
    Ok(outcome.with("privatekey", Value::from(text).into_secret()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use serde_json::json;

    #[test]
    #[ignore = "needs openssl"]
    fn matching_keys_are_kept() {
        let mut harness = ModuleHarness::new();
        let mut key = |more: serde_json::Value| {
            let args = merge_arguments(
                json!({"type": "ECC", "curve": "secp256r1", "passphrase": "word"}),
                &more,
            );
            let (outcome, changes) = harness.apply(&MODULE, args);
            (outcome.returns.get("privatekey").map(|key| key.reveal().to_string()), changes.len())
        };
        let (first, changes) = key(json!({}));
        let first = first.expect("a new one is returned");
        assert!(first.contains("ENCRYPTED") && changes == 1);
        assert_eq!(key(json!({"content": first})), (None, 0));
        assert_eq!(
            key(json!({"content": first, "return_current_key": true})),
            (Some(first.clone()), 0)
        );
        let (other, changes) = key(json!({"content": first, "curve": "secp384r1"}));
        assert!(other.is_some_and(|other| other != first) && changes == 1);
        let raw = json!({"type": "Ed25519", "passphrase": null, "format": "raw"});
        let bytes = key(raw.clone()).0.expect("a new one");
        assert_eq!(STANDARD.decode(&bytes).unwrap().len(), 32);
        assert_eq!(
            key(merge_arguments(raw, &json!({"content": bytes, "content_base64": true}))),
            (None, 0)
        );
    }
}
