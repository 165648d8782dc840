//! Reads the state of a resource, in the same form when a change is recorded and when it is undone.

use super::model::{CONTENT_FIELD, Fields, State, fields};
use super::resource::Resource;
use super::xattr_fields;
use crate::calls::io_error_message;
use crate::files::edit::crontabs::Crontab;
use crate::files::metadata::xattrs_to_record;
use crate::files::{FileKind, HashedContent, encoding};
use crate::records::ledger::encoding::size_and_mtime;
use crate::records::ledger::encoding::to_path;
use crate::{Command, Host};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use std::io::Read;
use std::path::Path;

/// Larger files are neither kept nor hashed. Their size and modification time identify them.
pub(super) const MAX_FILE_BYTES: u64 = 64 << 20;
/// The `chattr` attributes that only the file system sets.
const AUTOMATIC_FLAGS: [char; 4] = ['e', 'E', 'I', 'N'];

/// Which expensive attributes of a path to read.
#[derive(Clone, Copy)]
pub(super) struct ObserveOptions {
    pub(super) content: bool,
    pub(super) flags: bool,
}

impl ObserveOptions {
    pub(super) const CONTENT: ObserveOptions = ObserveOptions { content: true, flags: false };
}

/// A resource's state, and the bytes of its `content` field if they were read.
#[derive(Default)]
pub(super) struct Observation {
    pub(super) state: State,
    pub(super) content: Option<Vec<u8>>,
}

impl Observation {
    fn of(fields: Fields) -> Observation {
        Observation { state: Some(fields), content: None }
    }

    fn with_content(mut fields: Fields, content: HashedContent) -> Observation {
        fields.insert(CONTENT_FIELD.to_owned(), content.hash);
        Observation { state: Some(fields), content: Some(content.bytes) }
    }
}

/// Observes a resource. Services, ports, flags and packages are not observed here, because their
/// changes state the old and new values.
pub(super) fn observe(
    host: &mut Host,
    resource: &Resource,
    options: ObserveOptions,
) -> Result<Observation, ModuleError> {
    let name = &resource.id.name;
    match resource.kind() {
        Some(Kind::File) => observe_path(host, &to_path(name), options),
        Some(Kind::User) => observe_user(host, name),
        Some(Kind::Group) => {
            let group = host.accounts().group_named(name, true)?;
            let state = group.map(|group| fields([("gid", optional_number(group.gid))]));
            Ok(Observation { state, content: None })
        }
        Some(Kind::Crontab) => {
            Ok(text_observation(&host.read_crontab(&Crontab::User(resource.crontab_user()))?))
        }
        Some(Kind::Parameter) => observe_parameter(name),
        Some(Kind::Mount) => {
            let state = host.mounts().active_mount_at(Path::new(name))?.map(|mount| {
                fields([
                    ("source", mount.source),
                    ("type", mount.fstype),
                    ("options", mount.options),
                ])
            });
            Ok(Observation { state, content: None })
        }
        Some(Kind::IptablesRule) => {
            let saved = host.query(&Command::new([format!("{name}-save")]))?;
            Ok(text_observation(&normalize_rules(
                &saved.require_success("cannot read the firewall rules")?.stdout_text(),
            )))
        }
        _ => Err(ModuleError::failed(format!("cannot read the state of {}", resource.label()))),
    }
}

/// Returns what identifies the content of a file in undo data, or `None` if there is no such file.
pub(super) fn content_identity(
    host: &mut Host,
    path: &Path,
) -> Result<Option<String>, ModuleError> {
    let resolved = host.files().resolve_recording_links(path, true, &mut Vec::new())?;
    let state = observe_path(host, &resolved, ObserveOptions::CONTENT)?.state;
    Ok(state.and_then(|mut fields| fields.remove(CONTENT_FIELD)))
}

/// Returns the state of a resource that consists of text, and does not exist if that is empty.
fn text_observation(text: &str) -> Observation {
    if text.is_empty() {
        return Observation::default();
    }
    Observation::with_content(Fields::new(), HashedContent::new(encoding::to_raw_bytes(text)))
}

fn optional_number(number: Option<impl ToString>) -> String {
    number.map(|number| number.to_string()).unwrap_or_default()
}

fn observe_path(
    host: &mut Host,
    resolved: &Path,
    options: ObserveOptions,
) -> Result<Observation, ModuleError> {
    let Some(stat) = host.files().stat_resolved(resolved)? else {
        return Ok(Observation::default());
    };
    let mut state = fields([
        ("kind", stat.kind.as_str().to_owned()),
        ("uid", stat.uid.to_string()),
        ("gid", stat.gid.to_string()),
    ]);
    // An entry that exists only in a plan has no inode.
    if stat.inode != 0 {
        state.extend(xattr_fields::encode(xattrs_to_record(host, resolved, stat.kind)?));
    }
    if let Some(target) = &stat.target {
        state.insert(
            "target".into(),
            encoding::decode_lossless(target.as_os_str().as_encoded_bytes()),
        );
        return Ok(Observation::of(state));
    }
    state.insert("mode".into(), format!("{:o}", stat.mode));
    if options.flags {
        let letters = host.files().attribute_letters(resolved, &stat).unwrap_or_default();
        state.insert("flags".into(), letters.replace(AUTOMATIC_FLAGS, ""));
    }
    if !options.content || stat.kind != FileKind::File {
        return Ok(Observation::of(state));
    }
    match host
        .files()
        .recent_content(resolved)
        .or_else(|| read_small_file(resolved, stat.size).map(HashedContent::new))
    {
        Some(content) => Ok(Observation::with_content(state, content)),
        None => {
            state.insert(CONTENT_FIELD.into(), size_and_mtime(resolved).unwrap_or_default());
            Ok(Observation::of(state))
        }
    }
}

/// Reads a file without changing its access time. Returns `None` if it is too large or unreadable.
fn read_small_file(resolved: &Path, size: u64) -> Option<Vec<u8>> {
    if size > MAX_FILE_BYTES {
        return None;
    }
    let mut content = Vec::with_capacity(size as usize);
    let file = crate::files::open_for_reading(resolved).ok()?;
    file.take(MAX_FILE_BYTES + 1).read_to_end(&mut content).ok()?;
    (content.len() as u64 <= MAX_FILE_BYTES).then_some(content)
}

fn observe_user(host: &mut Host, name: &str) -> Result<Observation, ModuleError> {
    let Some(user) = host.accounts().user(name)? else { return Ok(Observation::default()) };
    let group = host.accounts().group_name(user.entry.gid)?;
    let mut state = fields([
        ("uid", user.entry.uid.to_string()),
        ("group", group.unwrap_or_else(|| user.entry.gid.to_string())),
        ("groups", user.groups.join(",")),
        ("comment", user.entry.comment),
        ("home", user.entry.home),
        ("shell", user.entry.shell),
    ]);
    if host.accounts().is_directory_user(name)? {
        state.extend(fields([("directory", true.to_string())]));
    }
    let Some(shadow) = user.shadow else { return Ok(Observation::of(state)) };
    state.extend(fields([
        ("locked", shadow.hash.starts_with('!').to_string()),
        ("min_days", optional_number(shadow.least)),
        ("max_days", optional_number(shadow.most)),
        ("warn_days", optional_number(shadow.warn)),
        ("inactive_days", optional_number(shadow.inactive)),
        ("expires", optional_number(shadow.expires)),
    ]));
    let password = shadow.hash.trim_start_matches('!').as_bytes().to_vec();
    Ok(Observation::with_content(state, HashedContent::new(password)))
}

fn observe_parameter(name: &str) -> Result<Observation, ModuleError> {
    // In the dotted form, a slash stands for a dot in a name such as `eth0.100`.
    let is_dotted = name.chars().find(|c| matches!(c, '.' | '/')) == Some('.');
    let swap = |c: char| match c {
        '.' if is_dotted => '/',
        '/' if is_dotted => '.',
        other => other,
    };
    let path: String = name.chars().map(swap).collect();
    let value = std::fs::read_to_string(format!("/proc/sys/{path}")).map_err(|error| {
        ModuleError::failed(format!("cannot read it: {}", io_error_message(&error)))
    })?;
    Ok(Observation::of(fields([("value", value.split_whitespace().collect::<Vec<_>>().join(" "))])))
}

/// Removes from the output of `iptables-save` what changes by itself: comments, counters, the order
/// of tables, and tables that have no effect.
fn normalize_rules(saved: &str) -> String {
    let mut tables: Vec<Vec<&str>> = Vec::new();
    for line in saved.lines().filter(|line| !line.starts_with('#') && !line.is_empty()) {
        if line.starts_with('*') {
            tables.push(Vec::new());
        }
        let counters = line.rfind(" [").filter(|_| line.starts_with(':'));
        if let Some(table) = tables.last_mut() {
            table.push(&line[..counters.unwrap_or(line.len())]);
        }
    }
    let has_effect =
        |line: &&str| line.starts_with('-') || line.starts_with(':') && !line.ends_with(" ACCEPT");
    tables.retain(|table| table.iter().any(has_effect));
    tables.sort();
    tables.concat().iter().flat_map(|line| [*line, "\n"]).collect()
}

#[cfg(test)]
mod tests {
    use super::normalize_rules;

    #[test]
    fn counters_and_unused_tables_are_not_state() {
        let saved = "# Generated\n*nat\n:OUTPUT ACCEPT [3:4]\nCOMMIT\n*filter\n:INPUT DROP [10:200]\n\
                     -A INPUT -m comment --comment \"a [b]\" -j ACCEPT\nCOMMIT\n# Completed\n";
        let expected =
            "*filter\n:INPUT DROP\n-A INPUT -m comment --comment \"a [b]\" -j ACCEPT\nCOMMIT\n";
        assert_eq!(normalize_rules(saved), expected);
    }
}
