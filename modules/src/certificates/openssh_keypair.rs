//! Module `openssh_keypair`: pairs of keys for SSH.

use crate::{arguments, choices, module};
use host::files::edit::lines;
use host::files::{Content, Desired, Entry, FileKind, Mode};
use host::{Command, Host};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Kind { Rsa = "rsa", Dsa = "dsa", Rsa1 = "rsa1", Ecdsa = "ecdsa", Ed25519 = "ed25519" } }
choices! { pub enum Format { Auto = "auto", Pkcs1 = "pkcs1", Pkcs8 = "pkcs8", Ssh = "ssh" } }
choices! { pub enum Backend { Auto = "auto", Cryptography = "cryptography", Binary = "opensshbin" } }
choices! {
    pub enum Regenerate {
        Never = "never", Fail = "fail", Partial = "partial_idempotence", Full = "full_idempotence", Always = "always",
    }
}

arguments! {
    pub struct Args {
        /// The private key; the public one stands beside it, as `PATH.pub`.
        path: PathBuf,
        /// Whether they are there.
        state: State = State::Present,
        /// The algorithm.
        kind as "type": Kind = Kind::Rsa,
        /// Its bits: 4096 for `rsa`, 1024 for `dsa`, and 256, 384 or 521 for `ecdsa`.
        size: Option<i64>,
        /// A comment in the public key; one that is there stays without it.
        comment: Option<String>,
        /// What the private key is encrypted with.
        passphrase: Option<String>,
        /// How a new private key is written.
        private_key_format: Format = Format::Auto,
        /// When keys that are there are made anew: never, not even where the task fails for it, if they are of another type or size, also
        /// if they cannot be read, or always.
        regenerate: Regenerate = Regenerate::Partial,
        /// Makes them anew in any case.
        force: bool = false,
        /// Accepted: the host's `ssh-keygen` makes them.
        backend: Backend = Backend::Auto,
    } with file attributes
}

module! {
    name: "openssh_keypair", collection: "community.crypto", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    doc: "Pairs of keys for SSH, made by the host's `ssh-keygen`. Keys that are there stay if they are of the type and size that the task \
          asks for. No plan and no result shows a private key.",
    examples: [r#"{"path": "/scratch/id", "type": "ed25519", "comment": "backup"}"#, r#"{"path": "/scratch/id", "state": "absent"}"#],
}

/// The public half of a key.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Public {
    /// Algorithm and number: the first two words of its line.
    key: String,
    comment: String,
}

impl Public {
    fn parse(text: &str) -> Public {
        let line = text.lines().next().unwrap_or_default().trim();
        let end = line.match_indices(' ').nth(1).map_or(line.len(), |(at, _)| at);
        Public { key: line[..end].to_string(), comment: line[end..].trim().to_string() }
    }
    fn line(&self) -> String {
        format!("{} {}", self.key, self.comment).trim_end().to_string() + "\n"
    }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    // Its program reads a line.
    args.passphrase.iter().try_for_each(|text| lines::one(text).map(drop))?;
    if !host.has_program("ssh-keygen") {
        return Err(host.missing_program("ssh-keygen", "install the package `openssh-client` or `openssh`"));
    }
    let size = size(args)?;
    let path = host.resolve(&args.path)?;
    let beside = PathBuf::from(format!("{}.pub", path.display()));
    let outcome = Outcome::new().with("filename", args.path.display().to_string()).with("type", args.kind.word()).with("size", size);
    if host.files().stat(&path)?.is_some_and(|stat| stat.kind == FileKind::Directory) {
        return Err(ModuleError::failed(format!("{} is a directory. Please specify a path to a file.", path.display())));
    }
    // What is there keeps its mode.
    let mut desired = |path: &Path, mode: u32| -> Result<Desired, ModuleError> {
        let (desired, is_new) = (args.desired(), host.files().stat(path)?.is_none());
        Ok(Desired { mode: desired.mode.clone().or(is_new.then_some(Mode::Bits(mode))), ..desired })
    };
    let (of_private, of_public) = (desired(&path, 0o600)?, desired(&beside, 0o644)?);
    if host.is_to_be_made(&path) && args.state == State::Present {
        host.files().converge(&path, &of_private)?;
        return Ok(with_unknown_key(outcome, args));
    }
    let private = host.files().read(&path)?;
    let public = host.files().read(&beside)?.map(|bytes| Public::parse(&String::from_utf8_lossy(&bytes)));
    if args.state == State::Absent {
        let outcome = if host.is_to_be_made(&path) {
            with_unknown_key(outcome, args)
        } else {
            with_public_key(outcome, &public.unwrap_or_default(), host)?
        };
        for path in [&path, &beside] {
            host.files().converge(path, &Desired { entry: Some(Entry::Absent), ..Desired::default() })?;
        }
        return Ok(outcome);
    }
    let Some(key) = reusable_public_key(args, size, private.as_deref(), host)? else {
        let made = make(args, size, &path, &beside, [of_private, of_public], host)?;
        return made.map_or_else(|| Ok(with_unknown_key(outcome.clone(), args)), |public| with_public_key(outcome.clone(), &public, host));
    };
    host.files().converge(&path, &of_private)?;
    let known = public.filter(|public| public.key == key).map(|public| public.comment).unwrap_or_default();
    let public = Public { key, comment: args.comment.clone().unwrap_or(known) };
    host.edit(&beside, Content::of(public.line().into_bytes()), of_public, false, None)?;
    with_public_key(outcome, &public, host)
}

/// Adds the return values for a key that the plan has not generated: the comment, and an unknown public key and fingerprint.
fn with_unknown_key(outcome: Outcome, args: &Args) -> Outcome {
    outcome.with_unknown("public_key").with_unknown("fingerprint").with("comment", args.comment.clone().unwrap_or_default())
}

/// Returns the key size in bits, as given or the type's default. Fails if the type does not allow it.
fn size(args: &Args) -> Result<i64, ModuleError> {
    let (usual, allowed): (i64, &[i64]) = match args.kind {
        Kind::Rsa | Kind::Rsa1 => (4096, &[]),
        Kind::Dsa => (1024, &[1024]),
        Kind::Ecdsa => (256, &[256, 384, 521]),
        // It has but one, whatever a task says.
        Kind::Ed25519 => return Ok(256),
    };
    let size = args.size.unwrap_or(usual);
    if size < 1024 && allowed.is_empty() || !allowed.is_empty() && !allowed.contains(&size) {
        let sizes =
            if allowed.is_empty() { "at least 1024".into() } else { allowed.iter().map(i64::to_string).collect::<Vec<_>>().join(", ") };
        return Err(Failure::new(format!("size: keys of type {} cannot have {size} bits", args.kind.word()))
            .hint(format!("{sizes} bits"))
            .into());
    }
    Ok(size)
}

/// Returns the public key of the existing private key if that can stay, or `None` if a new one is to be generated. Fails if it is
/// unreadable or does not match and `regenerate` forbids replacing it.
fn reusable_public_key(args: &Args, size: i64, private: Option<&[u8]>, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let Some(private) = private.filter(|_| !args.force && args.regenerate != Regenerate::Always) else { return Ok(None) };
    let found = host.with_private_file("key", private, |host, file| {
        let passphrase = args.passphrase.as_deref().unwrap_or_default();
        let file = file.display().to_string();
        let read = ["ssh-keygen", "-y", "-f", &file];
        let open = host.query(&Command::new(read.into_iter().chain(["-P", ""])))?;
        if passphrase.is_empty() || open.success() {
            // One that anybody can read is not what a task with a passphrase asks for.
            return Ok((passphrase.is_empty() && open.success()).then(|| Public::parse(&open.text()).key));
        }
        // Told where it is asked for: as an argument every user of the host could read it.
        let output = host.query(&Command { stdin: Some(format!("{passphrase}\n").into_bytes()), ..Command::new(read) })?;
        Ok(output.success().then(|| Public::parse(&output.text()).key))
    })?;
    let Some(key) = found else {
        let message = "Unable to read the key. The key is protected with a passphrase or broken. Will not proceed.";
        return match args.regenerate {
            Regenerate::Full => Ok(None),
            _ => Err(Failure::new(message).hint("`regenerate: full_idempotence` makes it anew").into()),
        };
    };
    let (bits, _, kind) = measure(&key, host)?;
    if (kind == args.kind.word() && bits == size && is_written_as(args, private)) || args.regenerate == Regenerate::Never {
        return Ok(Some(key));
    }
    match args.regenerate {
        Regenerate::Fail => {
            let failure = Failure::new(format!("Key has wrong type and/or size. Will not proceed. It is {kind} with {bits} bits"));
            Err(failure.hint("`regenerate: partial_idempotence` makes it anew").into())
        }
        _ => Ok(None),
    }
}

/// Whether a private key is written as the task says.
fn is_written_as(args: &Args, private: &[u8]) -> bool {
    let text = String::from_utf8_lossy(private);
    let (own, plain) = (text.contains("BEGIN OPENSSH"), text.contains("BEGIN PRIVATE") || text.contains("BEGIN ENCRYPTED"));
    match args.private_key_format {
        // There is but one way to write these.
        _ if args.kind == Kind::Ed25519 => true,
        Format::Auto => true,
        Format::Ssh => own,
        Format::Pkcs8 => plain,
        Format::Pkcs1 => !own && !plain,
    }
}

/// Bits, fingerprint and type of a public key.
fn measure(key: &str, host: &mut Host) -> Result<(i64, String, String), ModuleError> {
    let command = Command { stdin: Some(format!("{key}\n").into_bytes()), ..Command::new(["ssh-keygen", "-l", "-f", "-"]) };
    let text = host.query(&command)?.require("ssh-keygen cannot read the key")?.text();
    let words: Vec<&str> = text.split_whitespace().collect();
    let word = |at: Option<&&str>| at.map(|word| word.trim_matches(['(', ')']).to_lowercase()).unwrap_or_default();
    let bits = words.first().and_then(|word| word.parse().ok()).unwrap_or(0);
    Ok((bits, words.get(1).copied().unwrap_or_default().to_string(), word(words.last())))
}

/// Generates the key pair and writes it to `path` and `beside`. Returns the public key; `None` in a plan.
fn make(args: &Args, size: i64, path: &Path, beside: &Path, desired: [Desired; 2], host: &mut Host) -> Result<Option<Public>, ModuleError> {
    let [of_private, of_public] = desired;
    let mut public = None;
    host.edit_made(path, of_private, false, "ssh-keygen", |host| {
        let (private, line) = generate(args, size, host)?;
        public = Some(Public::parse(&line));
        Ok(private)
    })?;
    let line = public.as_ref().map(Public::line).unwrap_or_default();
    host.edit_made(beside, of_public, false, "ssh-keygen", |_| Ok(line.into_bytes()))?;
    Ok(public)
}

/// A new private key, and the line of its public half.
fn generate(args: &Args, size: i64, host: &mut Host) -> Result<(Vec<u8>, String), ModuleError> {
    let passphrase = args.passphrase.as_deref().unwrap_or_default();
    // The folder is private; what stands in it goes with it.
    host.with_private_file("seat", b"", |host, seat| {
        let file = seat.with_file_name("key");
        let (size, name) = (size.to_string(), file.display().to_string());
        let mut argv = vec!["ssh-keygen", "-q", "-t", args.kind.word(), "-C", args.comment.as_deref().unwrap_or_default(), "-f", &name];
        if args.kind != Kind::Ed25519 {
            argv.extend(["-b", &size]);
        }
        match args.private_key_format {
            Format::Pkcs1 => argv.extend(["-m", "PEM"]),
            Format::Pkcs8 => argv.extend(["-m", "PKCS8"]),
            Format::Auto | Format::Ssh => {}
        }
        if passphrase.is_empty() {
            argv.extend(["-N", ""]);
        }
        let stdin = Some(format!("{passphrase}\n{passphrase}\n").into_bytes());
        host.perform(&Command { stdin, ..Command::new(argv) })?.unwrap_or_default().require("ssh-keygen cannot make the key")?;
        let public = host.files().read(&file.with_extension("pub"))?.unwrap_or_default();
        Ok((host.files().read(&file)?.unwrap_or_default(), String::from_utf8_lossy(&public).into_owned()))
    })
}

/// Adds the return values `public_key`, `comment` and `fingerprint`.
fn with_public_key(outcome: Outcome, public: &Public, host: &mut Host) -> Result<Outcome, ModuleError> {
    let fingerprint = if public.key.is_empty() { String::new() } else { measure(&public.key, host)?.1 };
    let outcome = outcome.with("public_key", public.key.as_str()).with("comment", public.comment.as_str());
    Ok(outcome.with("fingerprint", Value::from(fingerprint)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::bench::{Bench, merged, returned};
    use serde_json::json;

    #[test]
    fn pairs_stay_as_long_as_they_fit() {
        let mut bench = Bench::new();
        let key = |more: serde_json::Value| merged(json!({"path": "/scratch/id", "type": "ed25519"}), &more);
        let (outcome, changes) = bench.law(&MODULE, key(json!({})));
        assert_eq!((changes.len(), returned(&outcome, "size").as_str()), (2, "256"));
        assert!(!format!("{changes:?}").contains("PRIVATE KEY"), "a key is shown nowhere");
        assert!(bench.tree().iter().any(|line| line.starts_with("id 600 -----BEGIN OPENSSH PRIVATE KEY")), "{:?}", bench.tree());
        let first = bench.read("id");
        let (outcome, changes) = bench.law(&MODULE, key(json!({"comment": "of me"})));
        assert_eq!((changes.len(), returned(&outcome, "comment").as_str()), (1, "of me"));
        assert!(bench.read("id.pub").unwrap().ends_with(" of me\n"));
        std::fs::remove_file(bench.path("id.pub")).unwrap();
        assert_eq!(bench.law(&MODULE, key(json!({}))).1.len(), 1, "the public key comes back");
        assert_eq!(bench.law(&MODULE, key(json!({"type": "ecdsa", "regenerate": "never"}))).1.len(), 0);
        assert!(bench.failure(&MODULE, key(json!({"type": "ecdsa", "regenerate": "fail"}))).contains("ed25519 with 256 bits"));
        assert_eq!(bench.read("id"), first);
        bench.law(&MODULE, key(json!({"type": "ecdsa", "size": 384})));
        bench.law(&MODULE, key(json!({"type": "ecdsa", "size": 384, "private_key_format": "pkcs8"})));
        assert!(bench.read("id").unwrap().contains("BEGIN PRIVATE KEY"));
        assert_ne!(bench.read("id"), first);
        assert!(bench.failure(&MODULE, key(json!({"type": "ecdsa", "size": 100}))).contains("100 bits"));
        assert_eq!(bench.law(&MODULE, key(json!({"state": "absent"}))).1.len(), 2);
    }

    #[test]
    fn passphrases_open_what_they_closed() {
        let mut bench = Bench::new();
        let key = |passphrase: &str| json!({"path": "/scratch/id", "type": "ed25519", "passphrase": passphrase});
        bench.law(&MODULE, key("it's secret"));
        assert!(bench.failure(&MODULE, key("")).contains("passphrase"));
        assert!(bench.failure(&MODULE, key("another")).contains("passphrase"));
        bench.apply(&MODULE, json!({"path": "/scratch/open", "type": "ed25519"}));
        let closed = json!({"path": "/scratch/open", "type": "ed25519", "passphrase": "x"});
        assert!(bench.failure(&MODULE, closed).contains("passphrase"), "it is open to anybody");
    }
}
