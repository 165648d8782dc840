//! The `known_hosts` module: manages the host keys that SSH clients trust.

use crate::files::edit::lineinfile::read_text;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use formats::digest;
use host::Host;
use host::files::edit::lines;
use host::files::edit::lines::Lines;
use host::files::encoding;
use host::files::{Content, DesiredPath, Entry};
use host::ledger::FilePart;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

protocol::choices! {
    pub enum State { Present = "present", Absent = "absent" }
}

contract::arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Hostname as it appears in the file. Use `[host]:port` for a port other than 22.
        name ["host"]: String,
        /// The full `known_hosts` line, including the hostname. If omitted with `state: absent`,
        /// all keys of the host are removed.
        key: Option<String>,
        /// Path of the `known_hosts` file.
        path: PathBuf = protocol::arguments::FromValue::from_value(&Value::str("~/.ssh/known_hosts")).unwrap_or_default(),
        /// Store the hostname as a hash.
        hash_host: bool = false,
        /// Whether the key should be in the file.
        state: State = State::Present,
    }
}

contract::module! {
    name: "known_hosts", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Edits,
    values: Lines,
    traits: [writes_file_content, writes_companion_files, removal_argument = Some(("state", "absent"))],
    resources: |task| {
        task.resources(Kind::File, "{path=~/.ssh/known_hosts}").entry("host key", "of {name}")
    },
    doc: "Adds or removes a host's key in a `known_hosts` file. A new key replaces the host's \
          existing key of the same type. Other hosts that share the line keep their key.",
    examples: [
        r#"{"path": "/scratch/known_hosts", "name": "node1", "key": "node1 ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJNpXQLsuSoLFThzU+fEXPhMtXUrKbV/pCnF7QE8WcdI"}"#,
        r#"{"path": "/scratch/known_hosts", "name": "node2", "hash_host": true, "key": "node2 ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJNpXQLsuSoLFThzU+fEXPhMtXUrKbV/pCnF7QE8WcdI"}"#,
        r#"{"path": "/scratch/known_hosts", "name": "node3", "state": "absent"}"#,
    ],
}

/// A `known_hosts` entry; see sshd(8).
#[derive(Debug, PartialEq, Eq)]
struct HostKeyEntry<'a> {
    marker: Option<&'a str>,
    hosts: &'a str,
    key_type: &'a str,
    key: &'a str,
}

impl<'a> HostKeyEntry<'a> {
    fn parse(line: &'a str) -> Option<HostKeyEntry<'a>> {
        let mut fields = line.split_ascii_whitespace().peekable();
        if fields.peek()?.starts_with('#') {
            return None;
        }
        let marker = fields.next_if(|word| word.starts_with('@'));
        Some(HostKeyEntry {
            marker,
            hosts: fields.next()?,
            key_type: fields.next()?,
            key: fields.next()?,
        })
    }

    fn is_hashed(&self) -> bool {
        self.hosts.starts_with("|1|")
    }

    /// Returns true if the entry lists this exact hostname or its hash. Patterns are compared
    /// literally.
    fn lists_host(&self, name: &str) -> bool {
        let Some((salt, hash)) =
            self.hosts.strip_prefix("|1|").and_then(|rest| rest.split_once('|'))
        else {
            return self.hosts.split(',').any(|host| host.eq_ignore_ascii_case(name));
        };
        STANDARD
            .decode(salt)
            .is_ok_and(|salt| STANDARD.encode(digest::hmac_sha1(&salt, name.as_bytes())) == hash)
    }

    /// Returns `line`, from which this entry was parsed, with its host field replaced by `names`.
    fn with_host_field(&self, line: &str, names: &str) -> String {
        let marker_end = self
            .marker
            .and_then(|marker| Some(line.find(marker)? + marker.len()))
            .unwrap_or_default();
        let (before, rest) = line.split_at(marker_end);
        format!("{before}{}", rest.replacen(self.hosts, names, 1))
    }

    /// Returns the entry's host field without `name`; empty if it is hashed or only negated
    /// patterns remain.
    fn other_hosts(&self, name: &str) -> String {
        let remaining_hosts: Vec<&str> = self
            .hosts
            .split(',')
            .filter(|host| !self.is_hashed() && !host.eq_ignore_ascii_case(name))
            .collect();
        if remaining_hosts.iter().all(|host| host.starts_with('!')) {
            String::new()
        } else {
            remaining_hosts.join(",")
        }
    }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let name = args.name.to_lowercase();
    if name.contains(',') {
        let message = "Comma separated list of names is not supported. Please pass a single name to lookup in the known_hosts file.";
        return Err(ModuleError::failed(message));
    }
    lines::require_single_word(&name)?;
    // `ssh-keyscan` prints a line for each type of key, and comments.
    let key_lines = args.key.as_deref().unwrap_or_default().lines().map(str::trim);
    let key_lines: Vec<&str> =
        key_lines.filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
    if key_lines.is_empty() && args.state == State::Present {
        return Err(Failure::new("No key specified when adding a host")
            .hint("give the host's line as `key`")
            .into());
    }
    let validate_line = |line: &&'_ str| {
        let message = "Host parameter does not match hashed host field in supplied key";
        let failure = || {
            Failure::new(message)
                .with("rc", 1)
                .hint(format!("`key` must be a line that begins with `{name}`"))
        };
        HostKeyEntry::parse(line)
            .filter(|entry| entry.lists_host(&name))
            .map(|_| ())
            .ok_or_else(failure)
    };
    key_lines.iter().try_for_each(validate_line)?;
    let before = read_text(host, &args.path, &args.path, "utf-8")?;
    let mut lines = Lines::parse(before.as_deref().unwrap_or_default());
    if key_lines.is_empty() {
        remove_host(&mut lines, &name, |_| true)?;
    }
    for line in &key_lines {
        converge_key(args, &name, line, &mut lines)?;
    }
    for entry in key_lines
        .iter()
        .filter_map(|line| HostKeyEntry::parse(line))
        .filter(|_| args.state == State::Present)
    {
        // The existing line may list other hostnames too, or may have held another key of this
        // type.
        let has_same_host_and_type = |line: &&str| {
            HostKeyEntry::parse(line).is_some_and(|existing| {
                existing.lists_host(&name)
                    && (existing.marker, existing.key_type) == (entry.marker, entry.key_type)
            })
        };
        let before = before.as_deref().unwrap_or_default();
        let replaced =
            before.lines().find(has_same_host_and_type).filter(|_| entry.marker.is_none());
        if let Some(line) =
            lines.texts().filter(has_same_host_and_type).find(|line| line.contains(entry.key))
        {
            host.declare_part(&args.path, before, &FilePart::lines(line).replacing(replaced))?;
        }
    }
    let after = lines.to_text();
    if before.as_deref().unwrap_or_default() != after {
        let content = Content::of(lines.to_bytes());
        host.files().converge(
            &args.path,
            &DesiredPath {
                entry: Some(Entry::File(content)),
                follow: true,
                ..DesiredPath::default()
            },
        )?;
    }
    let path_text = args.path.display().to_string();
    let header = |suffix: &str| Value::str(format!("{path_text}{suffix}"));
    let diff = Value::map([
        ("before_header", if before.is_some() { header("") } else { Value::str("/dev/null") }),
        ("after_header", header("")),
        ("before", encoding::escape_for_display(&before.unwrap_or_default()).into()),
        ("after", encoding::escape_for_display(&after).into()),
    ]);
    let outcome = Outcome::new()
        .with("name", args.name.as_str())
        .with("key", args.key.clone())
        .with("path", path_text)
        .with("hash_host", args.hash_host)
        .with("state", args.state.word())
        .with("diff", diff);
    host.with_path_info(&args.path, outcome)
}

/// Adds one key line of the host, replacing an outdated key of the same type, or removes it for
/// `state: absent`.
fn converge_key(args: &Args, name: &str, line: &str, lines: &mut Lines) -> Result<(), ModuleError> {
    let Some(entry) = HostKeyEntry::parse(line) else { return Ok(()) };
    // A host has one key of each type, but may have several certificate authorities and revoked
    // keys.
    let has_same_type = |existing: &HostKeyEntry<'_>| {
        (existing.marker, existing.key_type) == (entry.marker, entry.key_type)
            && (existing.marker.is_none() || existing.key == entry.key)
    };
    let has_same_key =
        |existing: &HostKeyEntry<'_>| has_same_type(existing) && existing.key == entry.key;
    if args.state == State::Absent {
        return remove_host(lines, name, has_same_key);
    }
    let (mut found, hashed) = (false, args.hash_host || entry.is_hashed());
    remove_host(lines, name, |existing| {
        let is_exact_match = has_same_key(existing) && existing.is_hashed() == hashed && !found;
        found |= is_exact_match;
        !is_exact_match && has_same_type(existing)
    })?;
    if found { Ok(()) } else { lines.push(&line_to_add(args, name, line, &entry)) }
}

/// Removes the host from each of its lines for which `should_remove` returns true. A line that also
/// lists other hosts is kept for them.
fn remove_host(
    lines: &mut Lines,
    name: &str,
    mut should_remove: impl FnMut(&HostKeyEntry<'_>) -> bool,
) -> Result<(), ModuleError> {
    let mut at = 0;
    while let Some(line) = lines.text(at) {
        let existing = HostKeyEntry::parse(line)
            .filter(|existing| existing.lists_host(name) && should_remove(existing));
        match existing.map(|existing| (existing.other_hosts(name), existing)) {
            None => at += 1,
            Some((remaining_hosts, _)) if remaining_hosts.is_empty() => lines.remove(at),
            Some((remaining_hosts, existing)) => {
                let line = existing.with_host_field(line, &remaining_hosts);
                lines.set(at, &line)?;
                at += 1;
            }
        }
    }
    Ok(())
}

/// Returns the line to add, with the hostname hashed if `hash_host` is set.
fn line_to_add(args: &Args, name: &str, line: &str, entry: &HostKeyEntry<'_>) -> String {
    if !args.hash_host || entry.is_hashed() {
        return line.to_string();
    }
    // Derive the salt from the key, so that apply writes exactly what was planned.
    let salt = digest::hmac_sha1(entry.key.as_bytes(), name.as_bytes());
    let hash = digest::hmac_sha1(&salt, name.as_bytes());
    entry.with_host_field(line, &format!("|1|{}|{}", STANDARD.encode(salt), STANDARD.encode(hash)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, SeededRandom};
    use serde_json::json;

    #[test]
    fn only_the_name_is_removed_from_a_line() {
        let mut rng = SeededRandom(4);
        for _ in 0..5000 {
            let text = rng.text(
                &[
                    "@x", " ", "a", ",", "!", "b", "|1|", "|", "ssh-rsa", "\n", "#", "*", "\u{e9}",
                    "\t", "\r\n",
                ],
                14,
            );
            let mut lines = Lines::parse(&text);
            remove_host(&mut lines, "a", |_| true).unwrap();
            assert!(
                !lines.texts().any(|line| HostKeyEntry::parse(line)
                    .is_some_and(|existing| existing.lists_host("a"))),
                "{text:?}"
            );
            let others = |text: &str| {
                text.lines()
                    .filter(|line| {
                        HostKeyEntry::parse(line).is_none_or(|existing| !existing.lists_host("a"))
                    })
                    .count()
            };
            assert!(others(&lines.to_text()) >= others(&text), "{text:?}");
        }
    }

    #[test]
    fn other_hosts_on_a_line_are_kept() {
        let shared = "@cert-authority a,b ssh-rsa CCCC x\nb,a,c ssh-rsa AAAA b,a\r\n";
        for (args, after) in [
            (
                json!({"key": "a ssh-rsa BBBB"}),
                "@cert-authority a,b ssh-rsa CCCC x\nb,c ssh-rsa AAAA b,a\r\na ssh-rsa BBBB\n",
            ),
            (json!({"key": "a ssh-rsa AAAA"}), shared),
            (
                json!({"key": "a ssh-rsa AAAA", "state": "absent"}),
                "@cert-authority a,b ssh-rsa CCCC x\nb,c ssh-rsa AAAA b,a\r\n",
            ),
            (
                json!({"state": "absent"}),
                "@cert-authority b ssh-rsa CCCC x\nb,c ssh-rsa AAAA b,a\r\n",
            ),
        ] {
            let mut harness = ModuleHarness::new();
            harness.write("kh", shared);
            harness.assert_converges(
                &MODULE,
                contract::test_support::merge_arguments(
                    json!({"path": "/scratch/kh", "name": "a"}),
                    &args,
                ),
            );
            assert_eq!(harness.read("kh").as_deref(), Some(after), "{args}");
        }
    }

    #[test]
    fn accepts_all_ssh_keyscan_output() {
        let mut harness = ModuleHarness::new();
        let key = "# a:22 SSH-2.0\na ssh-rsa AAAA\na ssh-ed25519 BBBB\n";
        harness.assert_converges(&MODULE, json!({"path": "/scratch/kh", "name": "a", "key": key}));
        assert_eq!(harness.read("kh").as_deref(), Some("a ssh-rsa AAAA\na ssh-ed25519 BBBB\n"));
        let other =
            json!({"path": "/scratch/kh", "name": "a", "key": "a ssh-rsa AAAA\nb ssh-rsa CCCC"});
        assert!(
            harness.expect_failure(&MODULE, other).starts_with("Host parameter does not match")
        );
    }

    #[test]
    fn adds_hashes_and_removes() {
        let mut harness = ModuleHarness::new();
        harness.write("kh", "other ssh-rsa AAAA\n# host ssh-rsa XXXX");
        let args = |key: &str, hash: bool, state: &str| json!({"path": "/scratch/kh", "name": "Host", "key": key, "hash_host": hash, "state": state});
        harness.assert_converges(&MODULE, args("host ssh-rsa BBBB me\n", false, "present"));
        assert_eq!(
            harness.read("kh").as_deref(),
            Some("other ssh-rsa AAAA\n# host ssh-rsa XXXX\nhost ssh-rsa BBBB me\n")
        );
        harness.assert_converges(&MODULE, args("host ssh-ed25519 CCCC", false, "absent"));
        harness.assert_converges(&MODULE, args("host ssh-rsa BBBB", true, "present"));
        let text = harness.read("kh").unwrap_or_default();
        assert!(
            text.lines()
                .nth(2)
                .is_some_and(|line| line.starts_with("|1|") && line.ends_with(" ssh-rsa BBBB")),
            "{text}"
        );
        harness.assert_converges(&MODULE, args("host ssh-rsa DDDD", false, "present"));
        assert_eq!(
            harness.read("kh").as_deref(),
            Some("other ssh-rsa AAAA\n# host ssh-rsa XXXX\nhost ssh-rsa DDDD\n")
        );
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/kh", "name": "host", "state": "absent"}),
        );
        assert_eq!(
            harness.read("kh").as_deref(),
            Some("other ssh-rsa AAAA\n# host ssh-rsa XXXX\n")
        );
        assert!(
            harness
                .expect_failure(&MODULE, args("you ssh-rsa BBBB", false, "present"))
                .starts_with("Host parameter does not match")
        );
        assert!(harness.expect_failure(&MODULE, json!({"name": "host"})).starts_with("No key"));
    }
}
