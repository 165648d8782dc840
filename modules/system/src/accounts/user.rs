//! The `user` module: manages users and their groups, passwords, home directories and SSH keys.

use contract::{arguments, module};
use host::Host;
use host::accounts::{Ageing, DesiredKeyPair, DesiredUser, User};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum UpdatePassword { Always = "always", OnCreate = "on_create" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "groups"];
        /// The user name.
        name ["user"]: String,
        /// Whether the user should exist.
        state: State = State::Present,
        /// The user ID.
        uid: Option<i64>,
        /// The lowest UID that the system may assign.
        uid_min: Option<i64>,
        /// The highest UID that the system may assign.
        uid_max: Option<i64>,
        /// If true, allow a UID that another user already has.
        non_unique: bool = false,
        /// The primary group, as a name or GID. By default, a new user gets a new group with the
        /// same name or, if that group already exists, the host's default group (usually `users`).
        group: Option<String>,
        /// The groups that list the user as a member, which may include the primary group. An empty
        /// list removes the user from all of them.
        groups: Option<Vec<String>>,
        /// If true, keep the user in groups that are not listed in `groups`.
        append: bool = false,
        /// The account's comment, usually the user's full name.
        comment: Option<String>,
        /// The home directory.
        home: Option<PathBuf>,
        /// If true, create the home directory along with the user.
        create_home ["createhome"]: bool = true,
        /// If true, move the existing home directory when `home` changes.
        move_home: bool = false,
        /// The directory whose contents are copied into a new home directory.
        skeleton: Option<String>,
        /// The umask used to create the home directory.
        umask: Option<String>,
        /// The login shell.
        shell: Option<PathBuf>,
        /// The password hash, as stored in `/etc/shadow`. Use the `password_hash` filter to
        /// generate one.
        password: Option<String>,
        /// Whether to set `password` always, or only when the user is created.
        update_password: UpdatePassword = UpdatePassword::Always,
        /// If true, lock the password. If false, unlock it; this has no effect if the user has no
        /// password.
        password_lock: Option<bool>,
        /// When the account expires, in seconds since the Unix epoch. A negative value means never.
        expires: Option<f64>,
        /// The minimum number of days between password changes.
        password_expire_min: Option<i64>,
        /// The number of days after which the password must be changed.
        password_expire_max: Option<i64>,
        /// How many days before the password expires the user is warned.
        password_expire_warn: Option<i64>,
        /// How many days after the password expires the account is disabled.
        password_expire_account_disable: Option<i64>,
        /// If true, create the user as a system account. Has no effect on an existing user.
        system: bool = false,
        /// The SELinux user.
        seuser: Option<String>,
        /// If true, use the tools that only change local account files.
        local: bool = false,
        /// If true, `state: absent` also deletes the home directory.
        remove: bool = false,
        /// If true, `state: absent` removes the user even while logged in, and `generate_ssh_key`
        /// overwrites an existing key.
        force: bool = false,
        /// If true, generate an SSH key pair for the user.
        generate_ssh_key: bool = false,
        /// The SSH key size in bits.
        ssh_key_bits: Option<u64>,
        /// The SSH key type.
        ssh_key_type: String = "rsa".to_string(),
        /// The SSH key file, relative to the home directory. Defaults to `.ssh/id_TYPE`.
        ssh_key_file: Option<PathBuf>,
        /// The comment for the SSH public key.
        ssh_key_comment: Option<String>,
        /// The passphrase for the SSH private key.
        ssh_key_passphrase: Option<String>,
        /// Solaris authorizations. Ignored, as Ansible does on Linux.
        authorization: Option<String> => NoEffect,
        /// Solaris profiles. Ignored, as Ansible does on Linux.
        profile: Option<String> => NoEffect,
        /// Solaris roles. Ignored, as Ansible does on Linux.
        role: Option<String> => NoEffect,
        /// The BSD login class. Ignored, as Ansible does on Linux.
        login_class: Option<String> => NoEffect,
        /// Hides the user from the macOS login window. Ignored, as Ansible does on Linux.
        hidden: Option<bool> => NoEffect,
    }
}

module! {
    name: "user", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    traits: [writes_companion_files],
    resources: |task| task.resources(Kind::User, "{name}"),
    doc: "Manages users and their UIDs, groups, shells, home directories, passwords and SSH keys.",
    examples: [
        r#"{"name": "engine-example", "shell": "/bin/bash", "groups": ["adm"], "append": true}"#,
        r#"{"name": "engine-example", "state": "absent", "remove": true}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.state == State::Absent && super::is_invalid_account_name(&args.name) {
        return Ok(Outcome::new()
            .with("name", args.name.as_str())
            .with("state", args.state.word()));
    }
    if args.name.is_empty() || args.name.starts_with('-') || args.name.contains([':', '/', '\n']) {
        return Err(ModuleError::failed(format!("`{}` cannot be the name of a user", args.name)));
    }
    validate_local_args(args)?;
    let base_outcome =
        Outcome::new().with("name", args.name.as_str()).with("state", args.state.word());
    if args.state == State::Absent {
        host.accounts().remove_user(&args.name, args.remove, args.force, args.local)?;
        return Ok(if host.has_changes() {
            base_outcome.with("remove", args.remove).with("force", args.force)
        } else {
            base_outcome
        });
    }
    let existing = host.accounts().user_named(&args.name, args.local)?;
    require_no_plain_password(args, existing.as_ref(), host)?;
    let existed = existing.is_some();
    // useradd(8) rejects `-Z` on hosts without SELinux.
    let ignored_seuser = args.seuser.as_ref().filter(|_| !host.has_selinux());
    let seuser = args.seuser.clone().filter(|_| ignored_seuser.is_none());
    let user = host
        .accounts()
        .converge_user(&args.name, &DesiredUser { seuser, ..desired_user(args)? })?;
    let mut outcome =
        with_warnings(args, host, add_return_values(args, base_outcome, &user, existed));
    if let Some(seuser) = ignored_seuser {
        let warning =
            "SELinux is not enabled on this system. The 'seuser' parameter will be ignored.";
        outcome = outcome.warn(format!("'seuser' is set to '{seuser}' but {warning}"));
    }
    if !args.generate_ssh_key {
        return Ok(outcome);
    }
    let key = host.accounts().converge_key(&user, &ssh_key_spec(args))?;
    let outcome = outcome.with("ssh_key_file", key.file.to_string_lossy().into_owned());
    let with_value_or_unknown = |outcome: Outcome, name: &str, value: Option<String>| match value {
        Some(value) => outcome.with(name, value),
        None => outcome.with_unknown(name),
    };
    Ok(with_value_or_unknown(
        with_value_or_unknown(outcome, "ssh_public_key", key.public),
        "ssh_fingerprint",
        key.fingerprint,
    ))
}

/// Fails if `local` is combined with `umask`, `uid_min` or `uid_max`, which the local tools do not
/// support.
fn validate_local_args(args: &Args) -> Result<(), ModuleError> {
    let unsupported_args = [
        ("umask", args.umask.is_some()),
        ("uid_min", args.uid_min.is_some()),
        ("uid_max", args.uid_max.is_some()),
    ];
    match unsupported_args.iter().find(|(_, is_set)| args.local && *is_set) {
        Some((name, _)) => {
            Err(Failure::new(format!("'{name}' can not be used with 'local'")).into())
        }
        None => Ok(()),
    }
}

/// Fails if the task would store a plain password in `/etc/shadow`, where no login would accept it.
/// It is not hashed instead, because that would enable a password that has never worked.
fn require_no_plain_password(
    args: &Args,
    user: Option<&User>,
    host: &Host,
) -> Result<(), ModuleError> {
    let Some(password) = args.password.as_deref() else { return Ok(()) };
    // Markers such as `x`, `NP` and `*LK*` disable the password, and `$` starts any kind of hash.
    let is_plain = password.len() > 2
        && !password.starts_with(['!', '*', '$'])
        && !is_hash(password)
        && !host.has_gap(password);
    let is_new = user.is_none_or(|user| {
        args.update_password == UpdatePassword::Always
            && user.shadow.as_ref().is_some_and(|it| it.hash.trim_start_matches('!') != password)
    });
    if is_plain && is_new {
        let failure = Failure::new(
            "argument `password` of `user` is not a hash, so no login would accept it",
        );
        return Err(failure.hint("use the filter `password_hash`, or `!` for no password").into());
    }
    Ok(())
}

/// Adds warnings to the outcome for a password that is not hashed, and for `append` without
/// `groups`.
fn with_warnings(args: &Args, host: &Host, outcome: Outcome) -> Outcome {
    let outcome = match &args.password {
        Some(password) if !is_hash(password) && !host.has_gap(password) => outcome.warn(
            "The input password appears not to have been hashed. The 'password' argument must be encrypted for this module to work properly.",
        ),
        _ => outcome,
    };
    if args.append && args.groups.as_ref().is_none_or(Vec::is_empty) {
        return outcome.warn("'append' is set, but no 'groups' are specified. Use 'groups' for appending new groups.");
    }
    outcome
}

/// Returns true if `password` looks like a crypt(5) hash or a marker that disables password login.
fn is_hash(password: &str) -> bool {
    if matches!(password, "" | "!" | "*" | "*************" | "!!") {
        return true;
    }
    let hash = password.trim_start_matches('!');
    let allowed =
        |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '/'));
    match hash.strip_prefix('$') {
        // The digest comes last; salts and parameters may contain other characters.
        Some(parts) => {
            parts.split('$').count() >= 3
                && parts.rsplit('$').next().is_some_and(|last| last.len() >= 22 && allowed(last))
        }
        None => hash.len() == 13 && allowed(hash),
    }
}

/// Converts the argument `name` to a 32-bit user id; fails if it is out of range.
fn to_uid(name: &str, value: Option<i64>) -> Result<Option<u32>, ModuleError> {
    value.map(u32::try_from).transpose().map_err(|_| {
        Failure::new(format!("argument `{name}` of `user` must be a number from 0 to 4294967295"))
            .into()
    })
}

fn path_to_string(path: Option<&PathBuf>) -> Option<String> {
    path.map(|p| p.to_string_lossy().into_owned())
}

fn desired_user(args: &Args) -> Result<DesiredUser, ModuleError> {
    Ok(DesiredUser {
        uid: to_uid("uid", args.uid)?,
        non_unique: args.non_unique,
        group: args.group.clone(),
        groups: args.groups.clone(),
        append: args.append,
        comment: args.comment.clone(),
        home: path_to_string(args.home.as_ref()),
        create_home: args.create_home,
        move_home: args.move_home,
        skeleton: args.skeleton.clone(),
        umask: args.umask.clone(),
        shell: path_to_string(args.shell.as_ref()),
        password: args.password.clone(),
        password_on_create_only: args.update_password == UpdatePassword::OnCreate,
        locked: args.password_lock,
        expires: args.expires,
        ageing: Ageing {
            least: args.password_expire_min,
            most: args.password_expire_max,
            warn: args.password_expire_warn,
        },
        inactive: args.password_expire_account_disable,
        system: args.system,
        range: (to_uid("uid_min", args.uid_min)?, to_uid("uid_max", args.uid_max)?),
        seuser: args.seuser.clone(),
        local: args.local,
    })
}

/// Builds the description of the user's SSH key pair from the `ssh_key_*` arguments and their
/// defaults.
fn ssh_key_spec(args: &Args) -> DesiredKeyPair {
    let nodename = rustix::system::uname().nodename().to_string_lossy().into_owned();
    DesiredKeyPair {
        file: args
            .ssh_key_file
            .clone()
            .unwrap_or_else(|| format!(".ssh/id_{}", args.ssh_key_type).into()),
        kind: args.ssh_key_type.clone(),
        bits: args.ssh_key_bits.unwrap_or(0),
        comment: args
            .ssh_key_comment
            .clone()
            .unwrap_or_else(|| format!("engine-generated on {nodename}")),
        passphrase: args.ssh_key_passphrase.clone(),
        force: args.force,
    }
}

/// Adds the user's return values to the outcome `base_outcome`. `existed` is true if the account
/// existed before the task.
fn add_return_values(args: &Args, base_outcome: Outcome, user: &User, existed: bool) -> Outcome {
    let outcome = base_outcome
        .with("comment", user.entry.comment.as_str())
        .with("home", user.entry.home.as_str())
        .with("shell", user.entry.shell.as_str());
    let outcome = match existed {
        true => outcome.with("append", args.append).with("move_home", args.move_home),
        false => outcome.with("create_home", args.create_home).with("system", args.system),
    };
    // Report the account's actual groups, not the requested ones.
    let outcome = outcome.with("groups", user.groups.join(","));
    let outcome = if args.password.is_some() {
        outcome.with("password", "NOT_LOGGING_PASSWORD")
    } else {
        outcome
    };
    let id_or_unknown = |planned: bool, name: &str, id: u32| {
        if planned { Value::unknown(name) } else { id.into() }
    };
    let uid = id_or_unknown(user.planned, "uid", user.entry.uid);
    outcome
        .with("uid", uid)
        .with("group", id_or_unknown(user.planned_group, "group", user.entry.gid))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn recognises_hashes() {
        for (password, is) in [
            ("plaintextpassword", false),
            ("!", true),
            ("*", true),
            (
                "$6$rounds=656000$TT4O7jz2M57npccl$33LF6FcUMSW11qrESXL1HX0BS.bsiT6aenFLLiVpsQh6hDtI9pJh5iY7x8J7ePkN4fP8hmElidHXaeD51pbGS.",
                true,
            ),
            ("$6$salt$33LF6FcUMSW11qrESXL1HX0BS.bsiT6aenFLLiVpsQh+++++", false),
            ("$y$jCT$ZiF3ZV39/maUl9Lzt2Hk80$Ih6bI4OXU52OnWWqt3T1BAmVn8eH.4qlcP.8/NOjGN5", true),
            ("$1$short", false),
        ] {
            assert_eq!(is_hash(password), is, "{password}");
        }
    }

    #[test]
    fn local_tools_support_no_ranges_or_umask() {
        let mut harness = ModuleHarness::new();
        for argument in ["umask", "uid_min", "uid_max"] {
            let message = harness.expect_failure(
                &MODULE,
                json!({"name": "no-such-user", "local": true, argument: 70}),
            );
            assert_eq!(message, format!("'{argument}' can not be used with 'local'"));
        }
    }

    #[test]
    fn planned_user_is_remembered() {
        let mut harness = ModuleHarness::new();
        let args = json!({"name": "engine-no-such-user", "password_expire_max": 9, "password_lock": true, "expires": 0, "append": true});
        let ran = harness.run(false, &MODULE, args.clone());
        assert_eq!(ran.changes.len(), 1, "{:?}", ran.changes);
        assert_eq!(ran.result.expect("planned").warnings.len(), 1);
        assert_eq!(harness.run(false, &MODULE, args).changes, Vec::new());
        let ran = harness.run(
            false,
            &MODULE,
            json!({"name": "engine-no-such-user", "password_expire_max": 10, "expires": -1}),
        );
        let fields: Vec<&str> = ran.changes[0].fields.iter().map(|f| f.name.as_str()).collect();
        assert_eq!(fields, ["expires", "password_expire_max"]);
    }

    #[test]
    fn fields_cannot_inject_other_fields() {
        let mut harness = contract::test_support::ModuleHarness::new();
        for (argument, value) in [
            ("password", "$6$a$b\nroot:$6$a$b"),
            ("password", "a:b"),
            ("comment", "a:0:0"),
            ("shell", "/bin/sh\nx"),
            ("home", "/h:"),
        ] {
            let mut args = serde_json::json!({"name": "engine-no-such-user"});
            args[argument] = value.into();
            let Err(ModuleError::Failed(failure)) = harness.run(false, &MODULE, args).result else {
                panic!("{argument}")
            };
            assert!(
                failure.message.starts_with(&format!("argument `{argument}` of `user` ")),
                "{}",
                failure.message
            );
        }
    }

    #[test]
    fn a_plain_password_is_not_stored() {
        let mut harness = ModuleHarness::new();
        let mut plan = |password: &str| {
            harness
                .run(false, &MODULE, json!({"name": "engine-no-such-user", "password": password}))
                .result
        };
        assert!(
            matches!(plan("correct horse"), Err(ModuleError::Failed(it)) if it.message.contains("not a hash"))
        );
        assert!(plan("*LK*").is_ok());
    }
}
