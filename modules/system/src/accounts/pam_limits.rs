//! The `pam_limits` module: manages resource limits for user sessions.

use crate::files::edit::lineinfile::create_parents;
use contract::{arguments, module};
use host::Host;
use host::files::Content;
use host::files::edit::lines::{Lines, require_single_line, require_single_word};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::PathBuf;

choices! { pub enum Kind { Hard = "hard", Soft = "soft", Both = "-" } }
choices! {
    pub enum Item {
        Core = "core", Data = "data", Fsize = "fsize", Memlock = "memlock", Nofile = "nofile", Rss = "rss", Stack = "stack", Cpu = "cpu",
        Nproc = "nproc", As = "as", Maxlogins = "maxlogins", Maxsyslogins = "maxsyslogins", Priority = "priority", Locks = "locks",
        Sigpending = "sigpending", Msgqueue = "msgqueue", Nice = "nice", Rtprio = "rtprio", Chroot = "chroot",
    }
}

arguments! {
    pub struct Args {
        /// Who the limit applies to: a user, `@group`, an ID range, or `*`.
        domain: String,
        /// Whether to set the hard limit, the soft limit, or both (`-`).
        limit_type: Kind,
        /// The resource to limit.
        limit_item: Item,
        /// The limit. `unlimited`, `infinity` and -1 all mean no limit.
        value: String,
        /// If true, keep the existing value if it is higher.
        use_max: bool = false,
        /// If true, keep the existing value if it is lower.
        use_min: bool = false,
        /// A comment to add after the limit.
        comment: String = String::new(),
        /// The limits file to edit.
        dest: PathBuf = PathBuf::from("/etc/security/limits.conf"),
        /// If true, back up the file before changing it.
        backup: bool = false,
    } with file attributes
}

module! {
    name: "pam_limits", collection: "community.general", aliases: [], effects: Local,
    foresight: Edits,
    values: Lines,
    resources: |task| {
        task.resources(Kind::File, "{dest=/etc/security/limits.conf}")
            .entry("limit", "{domain} {limit_type} {limit_item}")
    },
    doc: "Manages the resource limits that PAM applies to user sessions.",
    examples: [r#"{"domain": "@app", "limit_type": "soft", "limit_item": "nofile", "value": 65536, "dest": "/scratch/limits.conf"}"#],
}

/// Returns true if a value means no limit: `unlimited`, `infinity` or `-1`.
fn is_unlimited(value: &str) -> bool {
    matches!(value, "unlimited" | "infinity" | "-1")
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.use_max && args.use_min {
        return Err(ModuleError::failed("Cannot use use_min and use_max at the same time."));
    }
    let is_signed = matches!(args.limit_item, Item::Nice | Item::Priority);
    let number: Option<i64> = args.value.parse().ok();
    let is_valid = match is_signed {
        true => number.is_some_and(|n| (-20..=19).contains(&n)),
        false => is_unlimited(&args.value) || number.is_some_and(|n| n >= 0),
    };
    if !is_valid && args.limit_item != Item::Chroot {
        let message = if is_signed {
            "Value must be a number in the range -20 to 19 inclusive, when limit_item is set to nice or priority"
        } else {
            "Value must be either 'unlimited', 'infinity' or '-1', all of which indicate no limit, or a limit of 0 or larger"
        };
        return Err(Failure::new(format!(
            "{message}. Refer to the manual pages for limits.conf for more details."
        ))
        .into());
    }
    let path = host.follow_symlink(&args.dest)?;
    if host.files().stat_followed(&path)?.is_none() {
        create_parents(host, &path)?;
    }
    let mut lines = host.read_lines(&path)?;
    let msg = set_limit(args, &mut lines)?;
    let backup_path =
        host.write_file(&path, Content::of(lines.to_bytes()), args.desired(), args.backup, None)?;
    let outcome = Outcome::new().with("msg", msg + "\n");
    Ok(host.with_backup_file(outcome, backup_path))
}

/// Sets the task's limit in the file's lines, removing duplicates, and returns the resulting line.
fn set_limit(args: &Args, lines: &mut Lines) -> Result<String, ModuleError> {
    let (domain, kind, item) =
        (require_single_word(&args.domain)?, args.limit_type.word(), args.limit_item.word());
    require_single_word(&args.value)?;
    let comment = if args.comment.is_empty() {
        String::new()
    } else {
        format!("\t#{}", require_single_line(&args.comment)?)
    };
    let line = |value: &str| format!("{domain}\t{kind}\t{item}\t{value}{comment}");
    let (mut result_line, mut at) = (None, 0);
    while let Some(old) = lines.text(at) {
        let words: Vec<&str> =
            old.split('#').next().unwrap_or_default().split_ascii_whitespace().collect();
        let existing = match words[..] {
            [line_domain, line_kind, line_item, value]
                if (line_domain, line_kind, line_item) == (domain, kind, item) =>
            {
                value
            }
            _ => {
                at += 1;
                continue;
            }
        };
        // Remove later duplicates, which would override the first line.
        if result_line.is_some() {
            lines.remove(at);
            continue;
        }
        let value = value_to_write(args, existing);
        let new = if value == existing && old.ends_with(&comment) {
            old.to_string()
        } else {
            // Without a comment of its own, the task keeps that of the line.
            let old_comment = old.split_once('#').filter(|_| comment.is_empty());
            line(value) + &old_comment.map_or(String::new(), |(_, text)| format!("\t#{text}"))
        };
        lines.set(at, &new)?;
        result_line = Some(new);
        at += 1;
    }
    match result_line {
        Some(result_line) => Ok(result_line),
        None => {
            // Append at the very end, even after trailing comments, as Ansible does.
            let new = line(&args.value);
            lines.push(&new)?;
            Ok(new)
        }
    }
}

/// Returns `existing` if `use_max` or `use_min` keeps it or both values mean unlimited; otherwise
/// the task's value.
fn value_to_write<'a>(args: &'a Args, existing: &'a str) -> &'a str {
    let numeric_limit =
        |value: &str| if is_unlimited(value) { i64::MAX } else { value.parse().unwrap_or(0) };
    let (wanted, current) = (numeric_limit(&args.value), numeric_limit(existing));
    let keep_existing = args.use_max && current >= wanted
        || args.use_min && current <= wanted
        || is_unlimited(existing) && is_unlimited(&args.value);
    if keep_existing { existing } else { &args.value }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::merge_arguments;
    use protocol::arguments::Arguments;
    use protocol::value::Value;
    use serde_json::json;

    fn edit(more: serde_json::Value, text: &str) -> String {
        let given = merge_arguments(
            json!({"domain": "app", "limit_type": "-", "limit_item": "nofile", "value": "100"}),
            &more,
        );
        let mut lines = Lines::parse(text);
        super::set_limit(
            &Args::parse("pam_limits", Value::from_json(&given).as_map().unwrap()).unwrap(),
            &mut lines,
        )
        .unwrap();
        lines.to_text()
    }

    #[test]
    fn lines_of_the_file() {
        assert_eq!(edit(json!({}), ""), "app\t-\tnofile\t100\n");
        assert_eq!(edit(json!({}), "app - nofile 100 # x\n"), "app - nofile 100 # x\n");
        assert_eq!(
            edit(json!({}), "# a\napp - nofile 7\napp - nofile 8\n# End of file\n"),
            "# a\napp\t-\tnofile\t100\n# End of file\n"
        );
        assert_eq!(edit(json!({}), "app - nofile 7 # x\n"), "app\t-\tnofile\t100\t# x\n");
        assert_eq!(edit(json!({}), "# End of file\n"), "# End of file\napp\t-\tnofile\t100\n");
        assert_eq!(edit(json!({}), "# End of file"), "# End of file\napp\t-\tnofile\t100\n");
        assert_eq!(edit(json!({}), "# a\r\n\r\n"), "# a\r\n\r\napp\t-\tnofile\t100\r\n");
        assert_eq!(edit(json!({"use_max": true}), "app - nofile 200\n"), "app - nofile 200\n");
        assert_eq!(
            edit(json!({"use_max": true}), "app - nofile unlimited\n"),
            "app - nofile unlimited\n"
        );
        assert_eq!(edit(json!({"use_min": true}), "app - nofile 200\n"), "app\t-\tnofile\t100\n");
        assert_eq!(
            edit(json!({"value": "-1"}), "app - nofile unlimited\n"),
            "app - nofile unlimited\n"
        );
        assert_eq!(
            edit(json!({"comment": "c"}), "app - nofile 100\n"),
            "app\t-\tnofile\t100\t#c\n"
        );
        assert_eq!(
            edit(json!({}), "#app - nofile 7\napp soft nofile 7\n"),
            "#app - nofile 7\napp soft nofile 7\napp\t-\tnofile\t100\n"
        );
    }
}
