//! The `htpasswd` module: manages users in web server password files.

use crate::files::edit::lineinfile::create_parents;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use contract::{arguments, module};
use formats::crypt::{self, IMPLICIT_ROUNDS, Sha};
use host::Host;
use host::files::edit::lines::{require_single_field, require_single_line};
use host::files::{Content, Creation};
use host::ledger::{FilePart, FilePartKind};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use sha1::{Digest, Sha1};
use sha2::Sha256;
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! {
    pub enum Scheme {
        Apr = "apr_md5_crypt", Md5 = "md5_crypt", Sha256 = "sha256_crypt" | "host_apache24" | "portable_apache24", Sha512 = "sha512_crypt",
        Sha1 = "ldap_sha1" | "portable_apache22" | "host_apache22", Plaintext = "plaintext", Bcrypt = "bcrypt",
    }
}

arguments! {
    pub struct Args {
        /// The password file.
        path ["dest", "destfile"]: PathBuf,
        /// The user name.
        name ["username"]: String,
        /// The user's password. Required for a new user.
        password: Option<String>,
        /// The algorithm used to hash the password.
        hash_scheme ["crypt_scheme"]: Scheme = Scheme::Apr,
        /// Whether to add or remove the user.
        state: State = State::Present,
        /// If true, create the file if it does not exist.
        create: bool = true,
    } with file attributes
}

module! {
    name: "htpasswd", collection: "community.general", aliases: [], effects: Local,
    foresight: Edits,
    values: Lines,
    traits: [writes_file_content, changes_omit_secrets, writes_companion_files, removal_argument = Some(("state", "absent"))],
    resources: |task| task.resources(Kind::File, "{path}").part("password", "of {name}"),
    doc: "Manages users in a web server password file. A password that matches the existing hash \
          is not hashed again.",
    examples: [
        r#"{"path": "/scratch/passwords", "name": "me", "password": "secret", "hash_scheme": "ldap_sha1", "mode": "0640"}"#,
        r#"{"path": "/scratch/passwords", "name": "me", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    host.desired_metadata().creation = Creation::Inherited;
    if args.state != State::Absent && require_single_field(&args.name, |c| c == ':')?.is_empty() {
        return Err(ModuleError::failed("the name of a user cannot be empty"));
    }
    let path = host.follow_symlink(&args.path)?;
    let exists = host.files().stat_followed(&path)?.is_some();
    let display_path = args.path.display();
    let mut lines = host.read_lines(&path)?;
    let found = lines.texts().enumerate().find_map(|(at, line)| {
        Some((at, line.split_once(':').filter(|(user, _)| *user == args.name)?.1))
    });
    let existing = found.map(|(at, hash)| (at, hash.to_string()));
    if args.state == State::Absent {
        if !exists {
            return Ok(Outcome::new()
                .with("msg", format!("{display_path} not present"))
                .warn(format!("{display_path} does not exist")));
        }
        lines.retain(|line| line.split_once(':').is_none_or(|(user, _)| user != args.name));
        let msg = if existing.is_some() {
            format!("Remove {}", args.name)
        } else {
            format!("{} not present", args.name)
        };
        host.write_file(&path, Content::of(lines.to_bytes()), args.desired(), false, None)?;
        return Ok(Outcome::new().with("msg", msg));
    }
    if !exists && !args.create {
        return Err(Failure::new(format!("Destination {display_path} does not exist")).into());
    }
    host.declare_part(
        &path,
        &lines.to_text(),
        &FilePart::new(FilePartKind::Password, &args.name, "password of", &args.name),
    )?;
    let msg = match (&args.password, &existing) {
        (None, None) => {
            return Err(Failure::new("password is required when adding a new user").into());
        }
        (None, Some(_)) => format!("{} already present", args.name),
        (Some(password), Some((_, hash)))
            if password_matches(require_single_line(password)?, hash) =>
        {
            format!("{} already present", args.name)
        }
        (Some(password), _) => {
            // Servers read a plaintext password only up to the first colon.
            let password = if args.hash_scheme == Scheme::Plaintext {
                require_single_field(password, |c| c == ':')?
            } else {
                require_single_line(password)?
            };
            let salt = derive_salt(&path, &args.name, host)?;
            let hash = hash_password(args.hash_scheme, password, &salt)
                .ok_or_else(|| ModuleError::failed("cannot hash the password"))?;
            let line = format!("{}:{hash}", args.name);
            match &existing {
                Some((at, _)) => lines.set(*at, &line)?,
                None => lines.push(&line)?,
            }
            let verb = if existing.is_some() { "Add/update" } else { "Add" };
            format!("{verb} {}", args.name)
        }
    };
    if !exists {
        create_parents(host, &path)?;
    }
    // Keep the password hashes out of plans and diffs.
    host.with_hidden_content("(users with hashes of their passwords)", |host| {
        host.write_file(&path, Content::of(lines.to_bytes()), args.desired(), false, None)
    })?;
    Ok(Outcome::new().with("msg", msg))
}

/// Derives a salt from the machine id, the file's path and the user name, so that a plan shows the
/// hash that apply writes.
fn derive_salt(path: &Path, name: &str, host: &mut Host) -> Result<String, ModuleError> {
    let machine = host.files().read(Path::new("/etc/machine-id"))?.unwrap_or_default();
    let mut digest = Sha256::new();
    digest.update(machine);
    digest.update(format!("\0{}\0{name}", path.display()));
    Ok(STANDARD
        .encode(digest.finalize())
        .chars()
        .filter(char::is_ascii_alphanumeric)
        .take(8)
        .collect())
}

fn hash_password(scheme: Scheme, password: &str, salt: &str) -> Option<String> {
    /// The default of passlib, which Ansible uses.
    const BCRYPT_COST: u32 = 12;
    let bytes = password.as_bytes();
    Some(match scheme {
        Scheme::Plaintext => password.to_string(),
        Scheme::Sha1 => format!("{{SHA}}{}", STANDARD.encode(Sha1::digest(bytes))),
        // Apache supports the variant `2y` on every platform.
        Scheme::Bcrypt => {
            crypt::bcrypt("2y", bytes, *Sha256::digest(salt).first_chunk()?, BCRYPT_COST)
        }
        Scheme::Apr => crypt::md5("apr1", bytes, salt),
        Scheme::Md5 => crypt::md5("1", bytes, salt),
        Scheme::Sha256 => crypt::sha(Sha::Sha256, bytes, salt, IMPLICIT_ROUNDS)?,
        Scheme::Sha512 => crypt::sha(Sha::Sha512, bytes, salt, IMPLICIT_ROUNDS)?,
    })
}

/// Returns true if `hash`, taken from the file, matches `password`.
fn password_matches(password: &str, hash: &str) -> bool {
    if let Some(digest) = hash.strip_prefix("{SHA}") {
        return digest == STANDARD.encode(Sha1::digest(password.as_bytes()));
    }
    crypt::verify(password.as_bytes(), hash).unwrap_or(!hash.starts_with('$') && hash == password)
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn bcrypt_hashes_are_created_and_verified() {
        let mut harness = ModuleHarness::new();
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/p", "name": "ann", "password": "x", "crypt_scheme": "bcrypt"}),
        );
        assert!(harness.read("p").unwrap().starts_with("ann:$2y$12$"));
    }

    #[test]
    fn users_and_passwords() {
        let mut harness = ModuleHarness::new();
        let given = |user: &str, password: &str, scheme: &str| json!({"path": "/scratch/p", "name": user, "password": password, "hash_scheme": scheme});
        for (n, scheme) in
            ["apr_md5_crypt", "sha256_crypt", "ldap_sha1", "plaintext"].iter().enumerate()
        {
            let (_, changes) =
                harness.assert_converges(&MODULE, given(&format!("u{n}"), "it's", scheme));
            assert_eq!(changes.len(), 1, "{scheme}");
            assert!(!format!("{changes:?}").contains("it's"), "no plan shows what is in the file");
            assert!(
                harness
                    .apply(&MODULE, given(&format!("u{n}"), "it's", "apr_md5_crypt"))
                    .1
                    .is_empty(),
                "any hash that fits stays"
            );
        }
        let text = harness.read("p").unwrap();
        assert!(
            text.starts_with("u0:$apr1$")
                && text.contains("\nu2:{SHA}")
                && text.ends_with("u3:it's\n"),
            "{text}"
        );
        harness.assert_converges(&MODULE, given("u0", "other", "apr_md5_crypt"));
        assert_eq!(harness.read("p").unwrap().lines().count(), 4);
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/p", "name": "u1", "state": "absent"}),
        );
        assert!(!harness.read("p").unwrap().contains("u1:"));
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/p", "name": "new"}))
                .contains("password is required")
        );
        assert!(
            harness
                .expect_failure(
                    &MODULE,
                    json!({"path": "/scratch/none", "name": "a", "password": "b", "create": false})
                )
                .contains("does not exist")
        );
        harness
            .expect_failure(&MODULE, json!({"path": "/scratch/p", "name": "a:b", "password": "b"}));
    }
}
