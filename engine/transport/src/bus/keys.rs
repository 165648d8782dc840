//! The keys that controllers and workers use to authenticate each other, regardless of who runs the
//! bus.

use base64::prelude::{BASE64_STANDARD, Engine};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::files::file_read_error;
use language::source::Source;
use std::fmt::Write as _;
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// The Noise IK handshake, in which both sides have the other's public key in advance.
pub(super) const NOISE_PATTERN: &str = "Noise_IK_25519_ChaChaPoly_BLAKE2s";

/// The key pair that identifies a machine.
#[derive(Clone)]
pub(super) struct KeyPair {
    pub(super) private: Vec<u8>,
    pub(super) public: Vec<u8>,
}

/// A trusted machine: one `NAME KEY` line of the `workers` or `controllers` file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NamedKey {
    /// The machine's name on the bus.
    pub name: String,
    /// The machine's public key.
    pub key: Vec<u8>,
}

/// The directory with this machine's key and the keys that it trusts.
#[derive(Debug, Clone)]
pub struct BusDirectory(PathBuf);

impl BusDirectory {
    /// Uses the given directory, or `~/.config/engine/bus` by default.
    pub fn new(configured: Option<PathBuf>) -> BusDirectory {
        let default_dir = || {
            let variable =
                |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
            variable("XDG_CONFIG_HOME")
                .or_else(|| variable("HOME").map(|home| home.join(".config")))
                .unwrap_or_default()
                .join("engine/bus")
        };
        BusDirectory(configured.unwrap_or_else(default_dir))
    }

    /// Returns the directory's path.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Returns the path of a file in the directory.
    pub fn file(&self, name: &str) -> PathBuf {
        self.0.join(name)
    }

    /// Returns this machine's public key, generating a key pair if there is none.
    ///
    /// # Errors
    /// The directory cannot be written, or the existing key is corrupt.
    pub fn public_key(&self) -> Result<String> {
        let path = self.file("key");
        if !path.exists() {
            self.generate_key(&path)?;
        }
        Ok(BASE64_STANDARD.encode(&self.read_key_pair()?.public))
    }

    fn generate_key(&self, path: &Path) -> Result<()> {
        let params = NOISE_PATTERN.parse().map_err(|e| invalid_key_error(path, format!("{e}")))?;
        let pair = snow::Builder::new(params)
            .generate_keypair()
            .map_err(|e| invalid_key_error(path, e.to_string()))?;
        let mut text =
            "# Keep this file secret: anyone who has it can impersonate this machine on the bus.\n"
                .to_owned();
        for (name, key) in [("private", &pair.private), ("public", &pair.public)] {
            // Writing to a `String` cannot fail.
            let _ = writeln!(text, "{name} {}", BASE64_STANDARD.encode(key));
        }
        let write = || {
            std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&self.0)?;
            std::fs::OpenOptions::new()
                .create_new(true)
                .write(true)
                .mode(0o600)
                .open(path)?
                .write_all(text.as_bytes())
        };
        write().map_err(|e: std::io::Error| {
            Box::new(
                Diagnostic::new(Kind::System, format!("cannot write {}", path.display()))
                    .note(e.to_string()),
            )
        })
    }

    /// Reads this machine's key pair. Fails if the file is missing, damaged or accessible to other
    /// users.
    pub(super) fn read_key_pair(&self) -> Result<KeyPair> {
        let path = self.file("key");
        if !path.exists() {
            let error = Diagnostic::input(format!(
                "this machine has no key for the message bus: {} is missing",
                path.display()
            ));
            return Err(Box::new(
                error.hint("`engine bus key` creates one and prints where to add it"),
            ));
        }
        let group_other_bits = std::fs::metadata(&path)
            .map(|found| found.permissions().mode() & 0o077)
            .unwrap_or_default();
        if group_other_bits != 0 {
            let error = Diagnostic::input(format!(
                "others may read this machine's private key, {}",
                path.display()
            ));
            return Err(Box::new(error.hint(format!(
                "`chmod 600 {}`; if someone has read the key, create a new one",
                path.display()
            ))));
        }
        let source = read_text(&path)?;
        let lines = parse_key_lines(&source, "a word and a key")?;
        let find = |name: &str| {
            let found = lines.iter().find(|line| line.name == name).map(|line| line.key.clone());
            found.ok_or_else(|| invalid_key_error(&path, format!("it has no line `{name}`")))
        };
        Ok(KeyPair { private: find("private")?, public: find("public")? })
    }

    /// The controllers that a worker trusts.
    pub(super) fn trusted_controllers(&self) -> Result<Vec<NamedKey>> {
        self.read_trusted_keys("controllers", "`engine bus key` on a controller prints its line")
    }

    /// Returns the controllers that may take over this controller's runs, and vice versa.
    pub(super) fn peers(&self) -> Result<Vec<NamedKey>> {
        let path = self.file("peers");
        if path.exists() {
            parse_key_lines(&read_text(&path)?, "a name and a key")
        } else {
            Ok(Vec::new())
        }
    }

    /// Reads the trusted keys from the file `name` in the directory. Fails with `hint` if there are
    /// none.
    fn read_trusted_keys(&self, name: &str, hint: &str) -> Result<Vec<NamedKey>> {
        let path = self.file(name);
        let keys = if path.exists() {
            parse_key_lines(&read_text(&path)?, "a name and a key")?
        } else {
            Vec::new()
        };
        if keys.is_empty() {
            let error = Diagnostic::input(format!(
                "no {name} are trusted: {} has no line `NAME KEY`",
                path.display()
            ));
            return Err(Box::new(error.hint(hint)));
        }
        Ok(keys)
    }
}

/// Reads a file in the key directory. It is not recorded as an input of the plan, because other
/// controllers have other keys.
pub(super) fn read_text(path: &Path) -> Result<Source> {
    Source::decode(path, std::fs::read(path).map_err(|error| file_read_error(path, &error))?)
}

/// Returns the error for an invalid key file.
fn invalid_key_error(path: &Path, why: String) -> Box<Diagnostic> {
    Box::new(Diagnostic::input(format!("{} is not a valid bus key", path.display())).note(why))
}

/// Parses a file's `NAME KEY` lines, ignoring blank lines and comments.
fn parse_key_lines(source: &Source, expected_format: &str) -> Result<Vec<NamedKey>> {
    parse_lines(source, expected_format, |key, words| {
        words.is_empty().then_some(key).ok_or("the line must have exactly two words")
    })
}

/// Parses lines that begin with `NAME KEY`. `finish` gets the other words of each.
pub(super) fn parse_lines<T>(
    source: &Source,
    expected_format: &str,
    finish: impl Fn(NamedKey, &[&str]) -> Result<T, &'static str>,
) -> Result<Vec<T>> {
    let mut key_lines = Vec::new();
    for (number, line) in source.text().replace("\r\n", "\n").split(['\n', '\r']).enumerate() {
        let line = line.split('#').next().unwrap_or_default();
        let words: Vec<&str> = line.split_whitespace().collect();
        let invalid_line_error = |why: &str| {
            let display_path = source.path().display();
            Box::new(
                Diagnostic::input(format!(
                    "line {} of {display_path} is not {expected_format}",
                    number + 1
                ))
                .note(why.to_owned()),
            )
        };
        match words[..] {
            [] => {}
            [name, key, ref others @ ..] => {
                let key = BASE64_STANDARD.decode(key.as_bytes()).ok().filter(|key| key.len() == 32);
                let key = key.ok_or_else(|| {
                    invalid_line_error("a key is 44 characters long and ends with `=`")
                })?;
                let key = NamedKey { name: validate_name(name)?.to_owned(), key };
                key_lines.push(finish(key, others).map_err(invalid_line_error)?);
            }
            [_] => return Err(invalid_line_error("the line has only one word")),
        }
    }
    Ok(key_lines)
}

/// Returns `name` if it is valid on the bus, else an error. It becomes part of a NATS subject,
/// where dots separate parts and `*` and `>` are wildcards.
pub fn validate_name(name: &str) -> Result<&str> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.:@".contains(c);
    if name.is_empty() || name.len() > 255 || !name.chars().all(is_allowed) {
        let error = Diagnostic::input(format!(
            "`{}` cannot be a name on the message bus",
            name.escape_debug()
        ));
        return Err(Box::new(error.hint("use letters, digits, and `-`, `_`, `.`, `:`, `@`")));
    }
    Ok(name)
}

/// Encodes a name as one token of a NATS subject, with its dots percent-encoded.
pub(super) fn subject_token(name: &str) -> String {
    // A dot would start a new token, which has separate permissions.
    name.replace('.', "%2E")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_made_once_and_stays_private() {
        let dir = tempfile::tempdir().unwrap();
        let directory = BusDirectory::new(Some(dir.path().join("bus")));
        assert!(directory.read_key_pair().is_err_and(|e| e.hints[0].contains("engine bus key")));
        let public = directory.public_key().unwrap();
        assert_eq!(
            (
                directory.public_key().unwrap(),
                BASE64_STANDARD.encode(&directory.read_key_pair().unwrap().public)
            ),
            (public.clone(), public)
        );
        let inputs = language::files::inputs::recorded_digests();
        assert!(!inputs.keys().any(|path| path.ends_with("bus/key")), "{inputs:?}");
        std::fs::set_permissions(directory.file("key"), std::fs::Permissions::from_mode(0o644))
            .unwrap();
        assert!(directory.read_key_pair().is_err_and(|e| e.summary.contains("others may read")));
    }

    #[test]
    fn key_lists_are_read_in_common_encodings() {
        let dir = tempfile::tempdir().unwrap();
        let directory = BusDirectory::new(Some(dir.path().to_owned()));
        let key = BASE64_STANDARD.encode([7; 32]);
        let text = format!("# ours\n\n  east-1 {key}  # by the door\nwest.example.org\t{key}\n");
        let utf16: Vec<u8> = [0xff, 0xfe]
            .into_iter()
            .chain(text.encode_utf16().flat_map(u16::to_le_bytes))
            .collect();
        for bytes in [
            text.clone().into_bytes(),
            text.replace('\n', "\r\n").into_bytes(),
            format!("\u{feff}{text}").into_bytes(),
            utf16,
        ] {
            std::fs::write(directory.file("workers"), bytes).unwrap();
            let names: Vec<String> = crate::bus::roles::read(&directory)
                .unwrap()
                .into_iter()
                .map(|peer| peer.key.name)
                .collect();
            assert_eq!(names, ["east-1", "west.example.org"]);
        }
        for (wrong, reported) in [
            ("east", "one word"),
            ("\r\n\r\neast", "line 3 of"),
            ("east short", "44 characters"),
            (&format!("ea*st {key}")[..], "cannot be a name"),
        ] {
            std::fs::write(directory.file("workers"), wrong).unwrap();
            let error = crate::bus::roles::read(&directory).unwrap_err();
            assert!(format!("{} {:?}", error.summary, error.notes).contains(reported), "{error:?}");
        }
        assert!(directory.trusted_controllers().is_err());
    }
}
