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
        /// the host's lines are removed as by `ssh-keygen -R`, which keeps those with `@revoked` or
        /// `@cert-authority`.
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
          existing key of the same type. The whole line is replaced, so the old key is no longer trusted \
          for the host's other names either.",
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

    /// Returns true if ssh uses the entry for this host, as `ssh-keygen -F` reports.
    fn applies_to(&self, name: &str) -> bool {
        if self.is_hashed() {
            return self.lists_host(name);
        }
        let hosts = self.hosts.to_lowercase();
        let matches = |pattern: &str| matches_pattern(pattern.as_bytes(), name.as_bytes());
        hosts.split(',').any(matches)
            && !hosts.split(',').filter_map(|host| host.strip_prefix('!')).any(matches)
    }

    /// Returns the hosts and patterns that the entry lists in plain text, without negated ones.
    fn plain_names(&self) -> Vec<String> {
        let names =
            self.hosts.split(',').filter(|host| !self.is_hashed() && !host.starts_with('!'));
        names.map(str::to_lowercase).collect()
    }

    fn has_same_key(&self, other: &HostKeyEntry<'_>) -> bool {
        (self.marker, self.key_type, self.key) == (other.marker, other.key_type, other.key)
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

/// Matches a name against a pattern with `*` and `?`; see PATTERNS in ssh_config(5).
fn matches_pattern(pattern: &[u8], name: &[u8]) -> bool {
    // Whether the pattern so far matches each prefix of the name.
    let mut matched: Vec<bool> = (0..=name.len()).map(|length| length == 0).collect();
    for symbol in pattern {
        let previous = matched.clone();
        matched[0] &= *symbol == b'*';
        for (at, byte) in name.iter().enumerate() {
            matched[at + 1] = match symbol {
                b'*' => previous[at + 1] || matched[at],
                _ => previous[at] && (*symbol == b'?' || symbol == byte),
            };
        }
    }
    matched[name.len()]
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
    // A scan of a host's name and address has lines for both.
    let entries: Vec<_> = key_lines.iter().filter_map(|line| HostKeyEntry::parse(line)).collect();
    let names_host = entries.is_empty() || entries.iter().any(|entry| entry.applies_to(&name));
    if entries.len() != key_lines.len() || !names_host {
        let failure =
            Failure::new("Host parameter does not match hashed host field in supplied key");
        return Err(failure
            .with("rc", 1)
            .hint(format!("`key` must be a line that begins with `{name}`"))
            .into());
    }
    let before = read_text(host, &args.path, &args.path, "utf-8")?;
    let mut lines = Lines::parse(before.as_deref().unwrap_or_default());
    match args.state {
        State::Present => add_keys(args, &name, &key_lines, &entries, &mut lines)?,
        State::Absent => remove_keys(&name, &entries, &mut lines)?,
    }
    for entry in entries.iter().filter(|_| args.state == State::Present) {
        let names = names_of(args, &name, entry);
        // The existing line may list other hostnames too, or may have held another key of this
        // type.
        let has_same_host_and_type = |line: &&str| {
            HostKeyEntry::parse(line).is_some_and(|existing| {
                (existing.hosts == entry.hosts
                    || names.iter().any(|name| existing.lists_host(name)))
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

/// Returns the names that a line of the task gives a key to. It is empty for the hash of another
/// name than the task's.
fn names_of(args: &Args, name: &str, entry: &HostKeyEntry<'_>) -> Vec<String> {
    if entry.lists_host(name) && (entry.is_hashed() || should_hash(args, entry)) {
        return vec![name.to_owned()];
    }
    let mut names = entry.plain_names();
    // A hashed line has room for one name.
    if should_hash(args, entry) {
        names.truncate(1);
    }
    names
}

/// Adds the task's lines, and removes the lines that give the same hosts other keys of those types.
fn add_keys(
    args: &Args,
    name: &str,
    key_lines: &[&str],
    entries: &[HostKeyEntry<'_>],
    lines: &mut Lines,
) -> Result<(), ModuleError> {
    let wanted: Vec<_> = entries.iter().map(|entry| (entry, names_of(args, name, entry))).collect();
    let is_hashed = |entry: &HostKeyEntry<'_>| entry.is_hashed() || should_hash(args, entry);
    let original = lines.clone();
    lines.retain(|line| {
        let Some(existing) = HostKeyEntry::parse(line) else { return true };
        // A line for a pattern is not this host's own, so a new key does not replace it.
        let rivals = wanted.iter().filter(|(entry, names)| {
            (existing.marker, existing.key_type) == (entry.marker, entry.key_type)
                && names.iter().any(|name| existing.lists_host(name))
        });
        let is_current = |entry: &HostKeyEntry<'_>| {
            existing.key == entry.key && existing.is_hashed() == is_hashed(entry)
        };
        // A host may have several certificate authorities and revoked keys.
        existing.marker.is_some()
            || rivals.clone().next().is_none()
            || rivals.clone().any(|(entry, _)| is_current(entry))
    });
    for (line, (entry, names)) in key_lines.iter().zip(&wanted) {
        let is_known = |name: &String| {
            lines
                .texts()
                .filter_map(HostKeyEntry::parse)
                .any(|existing| existing.has_same_key(entry) && existing.applies_to(name))
        };
        if !names.iter().all(is_known) {
            let subject = if entry.lists_host(name) { name } else { &names[0] };
            lines.push(&line_to_add(args, subject, line, entry))?;
        }
    }
    // Each scan has new salts, so the hash of another name cannot be found again.
    if *lines != original {
        for (line, _) in key_lines.iter().zip(&wanted).filter(|(_, (_, names))| names.is_empty()) {
            lines.push(line)?;
        }
    }
    Ok(())
}

/// Removes the lines with the keys of `entries`. Without any, removes what `ssh-keygen -R` would.
fn remove_keys(
    name: &str,
    entries: &[HostKeyEntry<'_>],
    lines: &mut Lines,
) -> Result<(), ModuleError> {
    for at in (0..lines.len()).rev() {
        let Some(line) = lines.text(at) else { continue };
        let Some(existing) = HostKeyEntry::parse(line) else { continue };
        let mut same_keys = entries.iter().filter(|entry| existing.has_same_key(entry));
        let is_selected = if entries.is_empty() {
            existing.marker.is_none()
        } else {
            same_keys.clone().next().is_some()
        };
        if !is_selected {
            continue;
        }
        if same_keys.any(|entry| entry.hosts == existing.hosts)
            || existing.marker.is_none() && existing.applies_to(name)
        {
            lines.remove(at);
        } else if existing.lists_host(name) {
            // An authority or a revocation stays in force for the other hosts on its line.
            match existing.other_hosts(name) {
                others if others.is_empty() => lines.remove(at),
                others => lines.set(at, &existing.with_host_field(line, &others))?,
            }
        }
    }
    Ok(())
}

/// Returns true if the entry's name is to be hashed. A hash cannot match like a pattern.
fn should_hash(args: &Args, entry: &HostKeyEntry<'_>) -> bool {
    args.hash_host && !entry.is_hashed() && !entry.hosts.contains(['*', '?'])
}

/// Returns the line to add, with the hostname hashed if `hash_host` is set.
fn line_to_add(args: &Args, name: &str, line: &str, entry: &HostKeyEntry<'_>) -> String {
    if !should_hash(args, entry) {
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
    fn only_the_lines_of_the_host_are_removed() {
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
            remove_keys("a", &[], &mut lines).unwrap();
            let is_own = |line: &str| {
                HostKeyEntry::parse(line)
                    .is_some_and(|it| it.marker.is_none() && it.applies_to("a"))
            };
            let others: String = text.split_inclusive('\n').filter(|line| !is_own(line)).collect();
            assert_eq!(lines.to_text(), others, "{text:?}");
        }
    }

    #[test]
    fn whole_lines_are_replaced_and_markers_are_kept() {
        let markers = "@cert-authority a,b ssh-rsa CCCC x\n@revoked a ssh-rsa DDDD\n";
        let (own, pattern) = ("b,a,c ssh-rsa AAAA b,a\r\n", "?,!c ssh-rsa EEEE\n");
        let shared = &format!("{markers}{own}{pattern}");
        for (args, after) in [
            (json!({"key": "a ssh-rsa BBBB"}), format!("{markers}{pattern}a ssh-rsa BBBB\n")),
            (json!({"key": "a ssh-rsa AAAA"}), shared.clone()),
            (json!({"key": "a,d ssh-rsa AAAA"}), format!("{shared}a,d ssh-rsa AAAA\n")),
            (
                json!({"key": "@cert-authority * ssh-rsa FFFF", "hash_host": true}),
                format!("{shared}@cert-authority * ssh-rsa FFFF\n"),
            ),
            (json!({"key": "a ssh-rsa AAAA", "state": "absent"}), format!("{markers}{pattern}")),
            (
                json!({"key": "@cert-authority a ssh-rsa CCCC", "state": "absent"}),
                shared.replacen("a,b", "b", 1),
            ),
            (json!({"state": "absent"}), markers.to_owned()),
            (json!({"name": "c", "state": "absent"}), format!("{markers}{pattern}")),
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
            assert_eq!(harness.read("kh"), Some(after), "{args}");
        }
    }

    #[test]
    fn accepts_all_ssh_keyscan_output() {
        let mut harness = ModuleHarness::new();
        let key = "# a:22 SSH-2.0\na ssh-rsa AAAA\na ssh-ed25519 BBBB\n";
        harness.assert_converges(&MODULE, json!({"path": "/scratch/kh", "name": "a", "key": key}));
        assert_eq!(harness.read("kh").as_deref(), Some("a ssh-rsa AAAA\na ssh-ed25519 BBBB\n"));
        let key = "10.0.0.1 ssh-rsa CCCC\na ssh-rsa CCCC\na ssh-rsa DDDD\n";
        harness.assert_converges(&MODULE, json!({"path": "/scratch/kh", "name": "a", "key": key}));
        assert_eq!(harness.read("kh"), Some(format!("a ssh-ed25519 BBBB\n{key}")));
        let other = json!({"path": "/scratch/kh", "name": "a", "key": "b ssh-rsa CCCC"});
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
