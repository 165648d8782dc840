//! The `rpm_key` module: manages signing keys in the rpm database.

use contract::{arguments, module};
use formats::openpgp::{normalise_key_id, parse_keyring};
use host::processes::environment::PrivateDirectory;
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::Path;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["key"];
        /// The key: a URL, a file on the host, or the ID of an imported key.
        key: String,
        /// Whether to import or remove the key.
        state: State = State::Present,
        /// Expected fingerprints. The key must match one of them.
        fingerprint: Option<Vec<String>>,
        /// If false, do not verify the TLS certificate when `key` is a URL (insecure).
        validate_certs: bool = true,
    }
}

module! {
    name: "rpm_key", collection: "ansible.builtin", aliases: [], effects: Local,
    resources: |task| task.resources(Kind::RpmKey, "{key}"),
    doc: "Manages the keys that rpm uses to verify packages. Does not need gpg.",
    examples: [r#"{"key": "https://example.com/RPM-GPG-KEY"}"#, r#"{"key": "DEADB33F", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("rpm") {
        return Err(host.missing_program_error("rpm", "is this a Red Hat-based host?"));
    }
    let is_id = normalise_key_id(&args.key).len() >= 8
        && normalise_key_id(&args.key).chars().all(|c| c.is_ascii_hexdigit());
    let content = match (args.key.contains("://"), is_id) {
        (true, _) => Some(host.download_with_tls_option(&args.key, args.validate_certs)?),
        (false, true) => None,
        (false, false) => {
            let content = host.files().read_large(Path::new(&args.key))?;
            Some(content.ok_or_else(|| Failure::new(format!("Not a valid key {}", args.key)))?)
        }
    };
    let (id, fingerprint) = match &content {
        None => (normalise_key_id(&args.key), None),
        Some(content) => {
            let found = parse_keyring(content).ok_or_else(|| {
                Failure::new(format!(
                    "Not a public key: {}",
                    host::clients::http::without_credentials(&args.key)
                ))
            })?;
            let fingerprint = found[0].fingerprint.clone();
            (fingerprint.clone(), Some(fingerprint))
        }
    };
    if let (Some(wanted), Some(actual)) = (&args.fingerprint, &fingerprint)
        && !wanted.iter().any(|w| normalise_key_id(w) == *actual)
    {
        let wanted: Vec<String> = wanted.iter().map(|w| normalise_key_id(w)).collect();
        let message = format!(
            "The specified fingerprint, '{}', does not match the key fingerprint '{actual}'",
            wanted.join(", ")
        );
        return Err(ModuleError::failed(message));
    }
    let short_id = id.get(id.len().saturating_sub(8)..).unwrap_or_default().to_lowercase();
    let present_value = Value::str("present");
    let wanted = if args.state == State::Present { present_value.clone() } else { Value::Null };
    let observe = |host: &mut Host| {
        let output = host.query(&Command {
            environment: vec![("LC_ALL".into(), "C".into())],
            ..Command::new(["rpm", "-q", "gpg-pubkey", "--qf", "%{VERSION}\n"])
        })?;
        let output = host
            .require_answer_or_none(output, "rpm cannot list its keys", |output| {
                output.code == 1 && !output.stderr_text().contains("error:")
            })?
            .stdout_text();
        Ok(if output.lines().any(|l| l.trim().ends_with(&short_id)) {
            present_value.clone()
        } else {
            Value::Null
        })
    };
    let setting = Setting { kind: "rpm key", name: &id, field: "state" };
    if args.state == State::Absent {
        let build_commands = |_: &Value| {
            vec![Command::new([
                "rpm".to_string(),
                "--erase".into(),
                "--allmatches".into(),
                format!("gpg-pubkey-{short_id}"),
            ])]
        };
        host.converge_setting(setting, &wanted, observe, build_commands)?;
        return Ok(Outcome::new());
    }
    let Some(content) = content else {
        let is_imported = host.read_setting(setting, observe)? != Value::Null;
        let failure = || {
            Failure::new(format!(
                "When importing a key, a valid file must be given: rpm has no key {}",
                args.key
            ))
        };
        return if is_imported { Ok(Outcome::new()) } else { Err(failure().into()) };
    };
    let dir = PrivateDirectory::new()?;
    let file = dir.path().join("key");
    host::files::edit::temporary::write(&file, &content)?;
    let build_commands =
        |_: &Value| vec![Command::new(["rpm", "--import", &file.to_string_lossy()])];
    host.converge_setting(setting, &wanted, observe, build_commands)?;
    Ok(Outcome::new())
}
