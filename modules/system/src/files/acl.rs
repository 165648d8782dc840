//! The `acl` module: manages access control list entries of files and directories.

use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

protocol::choices! {
    pub enum State { Present = "present", Absent = "absent", Query = "query" }
}

protocol::choices! {
    pub enum Etype { User = "user", Group = "group", Mask = "mask", Other = "other" }
}

protocol::choices! {
    pub enum Mask { Default = "default", Mask = "mask", NoMask = "no_mask" }
}

contract::arguments! {
    pub struct Args {
        @no_leading_dash ["entity"];
        /// The file or directory.
        path ["name"]: PathBuf,
        /// Whether the entry should exist. `query` only returns the current list.
        state: State = State::Query,
        /// The user or group that the entry applies to.
        entity: String = String::new(),
        /// The type of the entry.
        etype: Option<Etype>,
        /// The permissions: any of the letters `rwxX`, or `-`.
        permissions: Option<String>,
        /// The whole entry in `setfacl` syntax: `[default:]user:name:rwx`.
        entry: Option<String>,
        /// If true, manage the directory's default ACL, which new files inherit.
        default: bool = false,
        /// If true, also apply to everything in the directory.
        recursive ["recurse"]: bool = false,
        /// If true, follow a symlink at `path`.
        follow: bool = true,
        /// When to recalculate the mask: by `setfacl`'s own rules (`default`), always (`mask`) or
        /// never (`no_mask`).
        recalculate_mask: Mask = Mask::Default,
        /// Must be false: NFSv4 ACLs are not supported.
        use_nfsv4_acls: bool = false => Rejected,
    }
}

contract::module! {
    name: "acl", collection: "ansible.posix", aliases: [], effects: World,
    resources: |task| task.resources(Kind::Acl, "{path}").updated(),
    doc: "Sets and removes entries of access control lists. Needs `setfacl` and `getfacl` on the host.",
    examples: [r#"{"path": "/srv/app", "entity": "web", "etype": "user", "permissions": "rx", "state": "present"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.use_nfsv4_acls {
        let failure = Failure::new("NFSv4 access control lists are not supported");
        return Err(failure.hint("run `nfs4_setfacl` with the `command` module").into());
    }
    if host.files().stat_followed(&args.path)?.is_none() {
        return Err(ModuleError::failed("Path not found or not accessible."));
    }
    // `setfacl` cannot examine a path that exists only in the plan.
    let is_planned = host.files().is_new_in_plan(&args.path)?;
    let mut msg = "current acl".to_string();
    if args.state != State::Query {
        let entry = build_entry(args)?;
        msg = format!("{} is {}", entry.trim_start_matches("default:"), args.state.word());
        let option = if args.state == State::Present { "-m" } else { "-x" };
        // `setfacl` cannot see the entry that an earlier task of the plan sets or removes.
        let (subject, wanted) = match entry.rsplit_once(':') {
            Some((subject, _)) if args.state == State::Present => (subject, Value::str(&entry)),
            _ => (entry.as_str(), Value::Null),
        };
        let key = format!("{subject} of {}", args.path.display());
        let is_undone = host.planned_state("acl", &key).is_some_and(|planned| planned != wanted);
        if is_planned || would_change(args, host, option, &entry)? || is_undone {
            host.set_planned_state("acl", &key, wanted);
            if entry.starts_with("default:") || entry.starts_with("d:") {
                host.files().plan_default_acl(&args.path)?;
            }
            let (before, after) = if args.state == State::Present {
                (None, Some(entry.clone()))
            } else {
                (Some(entry.clone()), None)
            };
            let before = if is_planned {
                Value::unknown(format!("the ACL of {}", args.path.display()))
            } else {
                before.into()
            };
            let change = Change::new(Action::Update, Kind::Acl, args.path.display().to_string())
                .field("entry", before, after);
            host.apply_with_commands(
                change,
                &[Command::new(setfacl_argv(args, &[option, &entry]))],
            )?;
        }
    }
    if is_planned {
        return Ok(Outcome::new().with_unknown("acl").with("msg", msg));
    }
    let listed = host.query(&Command::new(getfacl_argv(args)))?.stdout_text();
    // Blank lines separate the files.
    let lines = listed.trim_end().lines().map(|line| Value::str(line.trim()));
    Ok(Outcome::new().with("acl", Value::list(lines)).with("msg", msg))
}

fn would_change(
    args: &Args,
    host: &mut Host,
    option: &str,
    entry: &str,
) -> Result<bool, ModuleError> {
    let output = host.query(&Command::new(setfacl_argv(args, &["--test", option, entry])))?;
    let output = output.require_success("`setfacl` rejected the entry")?;
    // `setfacl --test` prints `*` for an unchanged list.
    Ok(output.stdout_text().lines().any(|line| !line.trim_end().ends_with("*,*")))
}

/// Returns the `getfacl` command line that prints the ACLs that the task manages.
fn getfacl_argv(args: &Args) -> Vec<String> {
    let default = args.default
        || args
            .entry
            .as_ref()
            .is_some_and(|entry| entry.starts_with("default:") || entry.starts_with("d:"));
    let flags =
        [(default, "--default"), (args.recursive, "--recursive"), (!args.follow, "--physical")];
    let base_argv = ["getfacl", "--omit-header", "--absolute-names"];
    let argv = base_argv
        .into_iter()
        .chain(flags.into_iter().filter_map(|(enabled, flag)| enabled.then_some(flag)))
        .map(str::to_string);
    argv.chain([args.path.display().to_string()]).collect()
}

/// Returns the `setfacl` command line with the task's flags, the arguments `extra_args` and the
/// path.
fn setfacl_argv(args: &Args, extra_args: &[&str]) -> Vec<String> {
    let mut argv = vec!["setfacl".to_string()];
    argv.extend(args.recursive.then(|| "--recursive".to_string()));
    argv.extend((!args.follow).then(|| "--physical".to_string()));
    argv.extend(match args.recalculate_mask {
        Mask::Default => None,
        Mask::Mask => Some("--mask".to_string()),
        Mask::NoMask => Some("--no-mask".to_string()),
    });
    argv.extend(extra_args.iter().map(ToString::to_string));
    argv.push(args.path.display().to_string());
    argv
}

/// Builds the ACL entry for `setfacl` from `entry`, or from `etype`, `entity` and `permissions`.
/// Fails if those options conflict.
fn build_entry(args: &Args) -> Result<String, ModuleError> {
    let reject = |message: &str| Err(Failure::new(message).into());
    let is_removal = args.state == State::Absent;
    if let Some(entry) = &args.entry {
        if args.etype.is_some() || args.permissions.is_some() || !args.entity.is_empty() {
            return reject(
                "'entry' MUST NOT be set when 'entity', 'etype' or 'permissions' are set.",
            );
        }
        let prefix = if args.default && !entry.starts_with("default:") && !entry.starts_with("d:") {
            "default:"
        } else {
            ""
        };
        // An entry to remove has no permissions: `[default:]user:name`.
        let part_count =
            if entry.starts_with("default:") || entry.starts_with("d:") { 3 } else { 2 };
        let entry = if is_removal {
            entry.splitn(part_count + 1, ':').take(part_count).collect::<Vec<_>>().join(":")
        } else {
            entry.clone()
        };
        return Ok(format!("{prefix}{entry}"));
    }
    let Some(etype) = args.etype else {
        return reject(
            "'etype' MUST be set to 'user', 'group', 'mask' or 'other', or 'entry' be given.",
        );
    };
    let default_prefix = if args.default { "default:" } else { "" };
    let qualifier = format!("{default_prefix}{}:{}", etype.word(), args.entity);
    match &args.permissions {
        Some(_) if is_removal => reject("'permissions' MUST NOT be set when 'state=absent'."),
        Some(permissions) => Ok(format!("{qualifier}:{permissions}")),
        None if is_removal => Ok(qualifier),
        None => reject("'permissions' MUST be set when 'state=present'."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn writes_entries() {
        for (given, expected) in [
            (
                json!({"etype": "user", "entity": "joe", "permissions": "rx", "state": "present"}),
                Ok("user:joe:rx"),
            ),
            (
                json!({"etype": "group", "entity": "a", "permissions": "r", "state": "present", "default": true}),
                Ok("default:group:a:r"),
            ),
            (json!({"etype": "user", "entity": "joe", "state": "absent"}), Ok("user:joe")),
            (
                json!({"entry": "user:joe:rw-", "state": "present", "default": true}),
                Ok("default:user:joe:rw-"),
            ),
            (
                json!({"entry": "group:a b:rw-", "state": "absent", "default": true}),
                Ok("default:group:a b"),
            ),
            (json!({"entry": "d:user:joe:r", "state": "absent"}), Ok("d:user:joe")),
            (json!({"entry": "user:joe", "state": "absent"}), Ok("user:joe")),
            (
                json!({"etype": "user", "state": "present"}),
                Err("'permissions' MUST be set when 'state=present'."),
            ),
        ] {
            let mut given = given;
            given["path"] = "/x".into();
            let value = Value::from_json(&given);
            let args = Args::parse("acl", value.as_map().expect("an object")).expect("valid");
            let found = build_entry(&args).map_err(|error| match error {
                ModuleError::Failed(failure) => failure.message,
                ModuleError::Unknown(reason) => reason,
            });
            assert_eq!(found.as_deref().map_err(String::as_str), expected, "{given}");
        }
    }

    #[test]
    fn lists_the_requested_entries() {
        let given = Value::from_json(
            &json!({"path": "/x", "default": true, "recursive": true, "follow": false}),
        );
        let args = Args::parse("acl", given.as_map().expect("an object")).expect("valid");
        assert_eq!(
            getfacl_argv(&args).join(" "),
            "getfacl --omit-header --absolute-names --default --recursive --physical /x"
        );
    }
}
