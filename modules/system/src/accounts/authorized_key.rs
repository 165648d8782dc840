//! The `authorized_key` module: manages the SSH keys that can log in as a user.

use contract::{arguments, module};
use formats::authorized_keys::Key;
use host::Host;
use host::clients::http::without_credentials;
use host::files::edit::lines;
use host::files::edit::lines::Lines;
use host::files::{Content, Creation, DesiredPath, Entry, Mode, encoding};
use host::ledger::{FilePart, FilePartKind};
use host::overlay::creators::HostObject;
use protocol::arguments::NullableString;
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::collections::HashSet;
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["user"];
        @paths [path];
        /// The user whose authorized keys are managed.
        user: String,
        /// Public keys, one per line, or a URL that the host downloads them from. If `null`, the
        /// task does nothing.
        key: NullableString,
        /// The file to edit instead of `~/.ssh/authorized_keys`.
        path: Option<String>,
        /// If true, create the file's directory and set its owner and permissions.
        manage_dir: bool = true,
        /// Whether to add or remove the keys.
        state: State = State::Present,
        /// Options to put before each key, e.g. `no-port-forwarding,from="10.0.1.1"`.
        key_options: Option<String>,
        /// If true, remove all other keys from the file. This can lock users out.
        exclusive: bool = false,
        /// Replaces the comment after each key.
        comment: Option<String>,
        /// If false, do not verify the TLS certificate when `key` is a URL (insecure).
        validate_certs: bool = true,
        /// If true, follow a symlink instead of replacing it.
        follow: bool = false,
    }
}

module! {
    name: "authorized_key", collection: "ansible.posix", aliases: [], effects: Local,
    foresight: Edits,
    values: Lines except "key",
    traits: [writes_file_content, writes_companion_files, removal_argument = Some(("state", "absent"))],
    resources: |task| {
        let file = task
            .resources(Kind::File, "{path}")
            .or(task.resources(Kind::File, "~{user}/.ssh/authorized_keys"));
        // An exclusive task sets all keys, so a different key replaces the previous one.
        let key = if task.flag("exclusive") {
            file.part("SSH key", "{key}")
        } else {
            file.entry("SSH key", "{key}")
        };
        key.part_renamed(|text| {
            let text = Some(text.trim()).filter(|text| !text.contains('\n'))?;
            Some(Key::parse(text).map_or_else(|| text.to_owned(), |key| key_name(&key).to_owned()))
        })
    },
    doc: "Manages the SSH keys that can log in as a user. Comments in the file are preserved, and \
          so are other keys unless `exclusive` is set.",
    examples: [r#"{"user": "root", "key": "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIExample me@example.org"}"#],
}

/// Returns the name by which reports refer to a key.
fn key_name(key: &Key) -> &str {
    if key.comment.is_empty() { &key.content } else { &key.comment }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    host.desired_metadata().creation = Creation::Labelled;
    if args.key.is_null() {
        return Ok(Outcome::new()
            .with("user", args.user.as_str())
            .with("key", Value::Null)
            .with("state", args.state.word()));
    }
    let is_url =
        ["http://", "https://", "file://"].iter().any(|scheme| args.key.starts_with(scheme));
    let key_text = match is_url {
        true => encoding::decode_lossless(
            &host.download_with_tls_option(args.key.trim_end(), args.validate_certs)?,
        ),
        false => args.key.to_string(),
    };
    let lines = key_text.lines().map(str::trim).filter(|l| !l.is_empty() && !l.starts_with('#'));
    let keys = deduplicate(lines.map(|l| parse_key(l, args)).collect::<Result<_, _>>()?);
    let user = host.accounts().user(&args.user)?;
    if user.is_none()
        && let Some(pending) = host.pending_creator(HostObject::User(&args.user))
    {
        return Err(ModuleError::Unknown(format!("the user {} ({pending})", args.user)));
    }
    let user = user.ok_or_else(|| {
        Failure::new(format!(
            "Failed to lookup user {}: there is no such user on this host",
            args.user
        ))
        .hint("create it first, with the module `user`")
    })?;
    let file = match &args.path {
        Some(path) => host.expand_home(path),
        None => Path::new(&user.entry.home).join(".ssh/authorized_keys"),
    };
    host.files().refuse_unsafe_symlink(&file)?;
    let before = host.files().read(&file)?;
    let existing = Lines::from_bytes(before.as_deref().unwrap_or_default());
    let has_no_keys = keys.is_empty() && args.state == State::Present;
    // Roles pass an empty list for users who have no key, so that is allowed. But a URL without
    // keys is the wrong URL, and an empty list must not lock anyone out.
    if has_no_keys
        && (is_url || args.exclusive && existing.texts().any(|line| Key::parse(line).is_some()))
    {
        let subject = if is_url {
            format!("the response from {} contains", without_credentials(args.key.trim_end()))
        } else {
            "argument `key` of `authorized_key` contains".into()
        };
        return Err(Failure::new(format!("{subject} no key, but `state: present` requires one"))
            .hint("is the list of keys empty? To remove keys, name them with `state: absent`")
            .into());
    }
    let text = existing.to_text();
    for key in keys.iter().filter(|_| args.state == State::Present) {
        host.declare_part(
            &file,
            &text,
            &FilePart::new(FilePartKind::SshKey, &key.content, "SSH key", key_name(key)),
        )?;
    }
    let after = edit_keys(existing.clone(), &keys, args.state == State::Present, args.exclusive)?;
    if after != existing || (args.state == State::Present && before.is_none()) {
        let group = host.accounts().primary_group_of(&user);
        let group = host.account_lookup().group_id(&group)?.map(|_| group);
        write_keys_file(args, group, host, &file, before.is_none(), after.to_bytes())?;
    }
    let string_or_null = |text: &Option<String>| text.as_deref().map_or(Value::Null, Value::str);
    let outcome = Outcome::new()
        .with("user", args.user.as_str())
        .with("key", &*args.key)
        .with("keyfile", file.to_string_lossy().into_owned())
        .with("path", string_or_null(&args.path))
        .with("state", args.state.word())
        .with("comment", string_or_null(&args.comment))
        .with("key_options", string_or_null(&args.key_options))
        .with("exclusive", args.exclusive)
        .with("follow", args.follow)
        .with("manage_dir", args.manage_dir)
        .with("validate_certs", args.validate_certs);
    // Add the file attributes that every module with a `path` returns.
    if args.path.is_some() { host.with_path_info(&file, outcome) } else { Ok(outcome) }
}

/// Writes the keys file and, with `manage_dir`, creates its directory. Sets the owner and mode 0600
/// if the file is new (`is_new`) or `manage_dir` is on.
fn write_keys_file(
    args: &Args,
    group: Option<String>,
    host: &mut Host,
    file: &Path,
    is_new: bool,
    text: Vec<u8>,
) -> Result<(), ModuleError> {
    let with_ownership = |entry: Entry, mode: u32| DesiredPath {
        entry: Some(entry),
        owner: Some(args.user.clone()),
        group: group.clone(),
        mode: Some(Mode::Bits(mode)),
        follow: args.follow,
        ..DesiredPath::default()
    };
    if args.manage_dir
        && let Some(dir) = file.parent()
    {
        // An account without a home often has a placeholder, such as `/nonexistent`.
        if let Some(home) = dir.parent().filter(|home| !home.as_os_str().is_empty())
            && host.files().stat_followed(home)?.is_none()
        {
            let (dir, home) = (dir.display(), home.display());
            let message = format!("Failed to create directory {dir}: {home} does not exist");
            return Err(Failure::new(message).hint("create it first, or set `path`").into());
        }
        host.files().converge(
            dir,
            &DesiredPath { follow: true, ..with_ownership(Entry::Directory, 0o700) },
        )?;
    }
    let content = Entry::File(Content::of(text));
    let desired = if is_new || args.manage_dir {
        with_ownership(content, 0o600)
    } else {
        DesiredPath { entry: Some(content), follow: args.follow, ..DesiredPath::default() }
    };
    host.files().converge(&PathBuf::from(file), &desired).map(|_| ())
}

/// Parses a public key line and applies the task's `key_options` and `comment`. Fails if the result
/// would not be read back as the same key.
fn parse_key(line: &str, args: &Args) -> Result<Key, ModuleError> {
    let mut key = Key::parse(line).ok_or_else(|| {
        Failure::new(format!("invalid key specified: {line}"))
            .hint("a public key starts with its type, e.g. ssh-ed25519")
    })?;
    if let Some(options) = &args.key_options {
        key.options = options.trim().to_string();
    }
    if let Some(comment) = &args.comment {
        key.comment = comment.trim().to_string();
    }
    // Reject line breaks, which would inject another key.
    lines::require_single_line(&key.options)?;
    lines::require_single_line(&key.comment)?;
    // sshd uses the first thing that looks like a key and treats the rest as its comment.
    match Key::parse(&key.to_line()).as_ref() == Some(&key) {
        true => Ok(key),
        false => Err(lines::invalid_value_error(
            &key.options,
            "must not contain unquoted whitespace: the text after it would be read as the key",
        )),
    }
}

/// Removes duplicate keys. If duplicates differ in comment or options, the last one wins.
fn deduplicate(mut keys: Vec<Key>) -> Vec<Key> {
    keys.reverse();
    let mut seen = HashSet::new();
    keys.retain(|key| seen.insert(key.content.clone()));
    keys.reverse();
    keys
}

/// Returns the file's lines with `keys` added or updated if `present`, else removed. With `present`
/// and `exclusive`, all other keys are removed.
fn edit_keys(
    mut lines: Lines,
    keys: &[Key],
    present: bool,
    exclusive: bool,
) -> Result<Lines, ModuleError> {
    let mut keys_to_add: Vec<&Key> = keys.iter().collect();
    lines.retain(|line| {
        let Some(existing) = Key::parse(line).filter(|_| !line.trim_start().starts_with('#'))
        else {
            return true;
        };
        let Some(wanted) = keys.iter().find(|key| key.content == existing.content) else {
            return !(present && exclusive);
        };
        // Drop duplicates. A changed key moves to the end of the file, like a new one.
        let is_kept = present
            && existing == *wanted
            && keys_to_add.iter().any(|key| key.content == wanted.content);
        keys_to_add.retain(|key| !is_kept || key.content != wanted.content);
        is_kept
    });
    for key in keys_to_add.into_iter().filter(|_| present) {
        lines.push(&key.to_line())?;
    }
    Ok(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str =
        "# mine\nssh-rsa AAA me@x\nfrom=\"10.0.0.1, 10.0.0.2\",no-pty ssh-ed25519 BBB\n";

    fn keys(text: &str) -> Vec<Key> {
        text.lines().map(|l| Key::parse(l).unwrap()).collect()
    }

    fn edit(text: &str, keys: &[Key], present: bool, exclusive: bool) -> String {
        super::edit_keys(Lines::parse(text), keys, present, exclusive).unwrap().to_text()
    }

    #[test]
    fn keys_round_trip() {
        let mut rng = contract::test_support::SeededRandom(3);
        let pieces = [
            "ssh-rsa", "sk-ssh-x", " ", "\t", "\"", "\\", "from=", ",", "AAAA", "#", "\u{e9}",
            "\u{2003}",
        ];
        for _ in 0..5000 {
            let line = rng.text(&pieces, 12);
            if let Some(key) = Key::parse(&line) {
                assert_eq!(Key::parse(&key.to_line()), Some(key), "{line:?}");
            }
        }
    }

    #[test]
    fn keys_with_options() {
        let key = Key::parse("from=\"a b\",no-pty ssh-ed25519 BBB you and me").unwrap();
        assert_eq!(
            (key.options.as_str(), key.content.as_str(), key.comment.as_str()),
            ("from=\"a b\",no-pty", "BBB", "you and me")
        );
        let key = Key::parse(r#"command="say \"ssh-rsa X\"" ssh-rsa BBB"#).unwrap();
        assert_eq!(
            (key.options.as_str(), key.content.as_str()),
            (r#"command="say \"ssh-rsa X\"""#, "BBB")
        );
        assert_eq!(Key::parse("nonsense"), None);
    }

    #[test]
    fn file_with_the_keys_is_unchanged() {
        let mut harness = contract::test_support::ModuleHarness::new();
        harness.write("k", "ssh-rsa AAA me\n");
        harness.write("other.pub", "ssh-rsa CCC they\n");
        let address = format!("file://{}", harness.path("other.pub").display());
        let mut changed = |key: &str| {
            let given = serde_json::json!({"user": "root", "path": harness.path("k"), "key": key, "manage_dir": false});
            harness.apply(&MODULE, given).1.len()
        };
        assert_eq!((changed("ssh-rsa AAA me"), changed("ssh-rsa BBB you")), (0, 1));
        assert_eq!((changed(&address), changed(&address)), (1, 0), "a file of the host");
        let reason = harness.expect_failure(
            &MODULE,
            serde_json::json!({"user": "root", "key": "http://127.0.0.1:9/keys"}),
        );
        assert!(reason.contains("refused"), "keys are fetched: {reason}");
    }

    #[test]
    fn edits() {
        assert_eq!(edit(FILE, &keys("ssh-rsa AAA me@x"), true, false), FILE);
        let changed = FILE.replace("ssh-rsa AAA me@x\n", "") + "ssh-rsa AAA you\n";
        assert_eq!(edit(FILE, &keys("ssh-rsa AAA you"), true, false), changed);
        assert_eq!(
            edit("ssh-rsa AAA x\n", &keys("ssh-rsa BBB y\nssh-rsa AAA z"), true, false),
            "ssh-rsa BBB y\nssh-rsa AAA z\n"
        );
        assert_eq!(
            edit(FILE, &keys("ssh-rsa CCC z"), true, false),
            format!("{FILE}ssh-rsa CCC z\n")
        );
        assert_eq!(
            edit(FILE, &keys("ssh-ed25519 BBB"), false, false),
            "# mine\nssh-rsa AAA me@x\n"
        );
        assert_eq!(edit(FILE, &keys("ssh-rsa CCC z"), true, true), "# mine\nssh-rsa CCC z\n");
        assert_eq!(edit("", &keys("ssh-rsa CCC"), true, false), "ssh-rsa CCC\n");
        assert_eq!(
            deduplicate(keys("ssh-rsa A 1\nssh-rsa B 2\nssh-rsa A 3")),
            keys("ssh-rsa B 2\nssh-rsa A 3")
        );
    }

    #[test]
    #[ignore = "needs root"]
    fn empty_key_list_cannot_lock_out_users() {
        let mut harness = contract::test_support::ModuleHarness::new();
        harness.write("k", "ssh-rsa AAA me\n");
        harness.write("none.pub", "# nobody\n\n");
        let file = format!("file://{}", harness.path("none.pub").display());
        for key in ["", "\n", "# nobody", "[]", &file] {
            for exclusive in [true, false] {
                let given = serde_json::json!({"user": "root", "path": "/scratch/k", "key": key, "exclusive": exclusive, "manage_dir": false});
                match exclusive || !matches!(key, "" | "\n" | "# nobody") {
                    true => _ = harness.expect_failure(&MODULE, given),
                    false => assert_eq!(
                        harness.apply(&MODULE, given).1.len(),
                        0,
                        "who adds none changes nothing"
                    ),
                }
                assert_eq!(harness.read("k").as_deref(), Some("ssh-rsa AAA me\n"), "{key:?}");
            }
        }
        // A new file cannot lock anyone out.
        let new = serde_json::json!({"user": "root", "path": "/scratch/new", "key": "", "exclusive": true, "manage_dir": false});
        harness.assert_converges(&MODULE, new);
        assert_eq!(harness.read("new").as_deref(), Some(""));
    }

    #[test]
    fn options_and_comments_add_no_key() {
        let mut harness = contract::test_support::ModuleHarness::new();
        for (argument, value) in [
            ("key_options", "no-pty\nssh-rsa BBB you"),
            ("key_options", "no-pty ssh-rsa BBB you"),
            ("key_options", "command=\"x ssh-rsa BBB"),
            ("comment", "me\nssh-rsa BBB you"),
        ] {
            let mut given = serde_json::json!({"user": "root", "path": "/scratch/k", "key": "ssh-rsa AAA me", "manage_dir": false});
            given[argument] = value.into();
            let reason = harness.expect_failure(&MODULE, given);
            assert!(
                reason.starts_with(&format!("argument `{argument}` of `authorized_key` ")),
                "{reason}"
            );
            assert_eq!(harness.read("k"), None);
        }
    }

    #[test]
    fn links_are_followed_or_replaced() {
        for follow in [true, false] {
            let mut harness = contract::test_support::ModuleHarness::new();
            harness.write("real", "ssh-rsa AAA me\n");
            std::os::unix::fs::symlink(harness.path("real"), harness.path("link")).unwrap();
            let given = serde_json::json!({
                "user": "root", "path": "/scratch/link", "key": "ssh-rsa BBB you", "manage_dir": false, "follow": follow
            });
            harness.assert_converges(&MODULE, given);
            assert_eq!(harness.path("link").is_symlink(), follow);
            assert_eq!(harness.read("real").unwrap().contains("BBB"), follow);
        }
    }

    #[test]
    #[ignore = "needs root"]
    fn returns_the_key_as_given() {
        let mut harness = contract::test_support::ModuleHarness::new();
        harness.write("me.pub", "ssh-rsa AAA me\n");
        let url = format!("file://{}\n", harness.path("me.pub").display());
        for key in ["ssh-rsa AAA me\n", url.as_str()] {
            let given = serde_json::json!({"user": "root\n", "path": "/scratch/k", "key": key, "manage_dir": false});
            let (outcome, _) = harness.apply(&MODULE, given);
            assert_eq!(contract::test_support::return_value_text(&outcome, "key"), key);
            assert_eq!(harness.read("k").as_deref(), Some("ssh-rsa AAA me\n"));
        }
    }
}
