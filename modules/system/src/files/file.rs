//! The `file` module: manages files, directories and links, and their attributes.

use formats::paths::normalize;
use host::Host;
use host::files::{Creation, DesiredPath, Entry, FileKind, Mode, Stat, display_path, encoding};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use protocol::arguments::FromValue;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::collections::BTreeSet;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

protocol::choices! {
    pub enum State {
        Absent = "absent",
        Directory = "directory",
        File = "file",
        Hard = "hard",
        Link = "link",
        Touch = "touch",
    }
}

contract::arguments! {
    pub struct Args {
        /// The path to manage.
        path ["dest", "name"]: PathBuf,
        /// The desired state. `absent` removes the path, including a directory's contents.
        /// `directory` creates a directory and its parents. `file` only sets the attributes of an
        /// existing file. `hard` and `link` create a link to `src`. `touch` creates an empty file
        /// or updates its timestamps. Defaults to the path's current state or, if it does not
        /// exist, to `directory` with `recurse` and `file` without.
        state: Option<State>,
        /// The link's target. For `state: link`, a relative path is relative to the link.
        src: Option<String>,
        /// If true, also set the attributes of everything beneath a directory.
        recurse: bool = false,
        /// If true, create a link even if its target does not exist, or if it has to replace a file
        /// or an empty directory.
        force: bool = false,
        /// If true, set attributes on a symlink's target instead of the link. If `src` is a symlink,
        /// `state: hard` also links to its target.
        follow: bool = true,
        /// The modification time: `preserve`, `now`, or a time in `modification_time_format`.
        /// Defaults to `now` for `touch`.
        modification_time: Option<String>,
        /// The `strptime` format of `modification_time`.
        modification_time_format: String = "%Y%m%d%H%M.%S".to_string(),
        /// The access time: `preserve`, `now`, or a time in `access_time_format`. Defaults to `now`
        /// for `touch`.
        access_time: Option<String>,
        /// The `strptime` format of `access_time`.
        access_time_format: String = "%Y%m%d%H%M.%S".to_string(),
        /// If true, only report whether the file looks binary, as `appears_binary`.
        _diff_peek: Option<bool>,
    } with file attributes
}

contract::module! {
    name: "file", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    traits: [keeps_content, manages_paths, only_touches_files, owns_files],
    doc: "Creates, removes and links files and directories, and sets their owner, group and mode.",
    examples: [
        r#"{"path": "/scratch/etc/loom/keys", "state": "directory", "mode": "0750"}"#,
        r#"{"path": "/scratch/stamp", "state": "touch", "mode": "u=rw,go=", "modification_time": "preserve", "access_time": "preserve"}"#,
        r#"{"path": "/scratch/current", "src": "releases/5", "state": "link", "force": true}"#,
        r#"{"path": "/scratch/old", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    host.desired_metadata().creation = Creation::Inherited;
    if args.state == Some(State::Absent) && host.files().is_inaccessible(&args.path) {
        host.warn(format!(
            "Insufficient permissions to access {}. Treating as absent",
            args.path.display()
        ));
        return Ok(Outcome::new().with("path", lossless_path(&args.path)).with("state", "absent"));
    }
    let is_absent = args.state == Some(State::Absent);
    if is_absent
        && !host.is_live()
        && !host.allows_assumptions()
        && host.files().stat(&args.path)?.is_none()
        && !host.files().remains_missing(&args.path)?
    {
        host.files().require_certain_absence(&args.path)?;
    }
    // A plan that cannot tell whether an earlier task creates the path assumes that it exists, if
    // this task would remove it or only set its attributes.
    let may_remove =
        is_absent && !(host.allows_assumptions() && host.files().remains_missing(&args.path)?);
    if may_remove || args.state == Some(State::File) || args.state.is_none() && !args.recurse {
        host.assume_file_exists();
    }
    let existing = host.files().stat(&args.path)?;
    let state = args.state.unwrap_or(match &existing {
        Some(stat) => match stat.kind {
            FileKind::Directory => State::Directory,
            FileKind::Link => State::Link,
            _ if stat.links > 1 => State::Hard,
            _ => State::File,
        },
        None if args.recurse => State::Directory,
        None => State::File,
    });
    if args._diff_peek == Some(true) {
        return peek_is_binary(args, host);
    }
    if args.src.is_some() && !matches!(state, State::Link | State::Hard) {
        return Err(path_error(args, "src option requires state to be 'link' or 'hard'".into()));
    }
    if args.recurse && state != State::Directory {
        return Err(path_error(args, "recurse option requires state to be 'directory'".into()));
    }
    let removed_tree = match state == State::Absent && existing.is_some() {
        true => Some(list_tree(host, &args.path)?),
        false => None,
    };
    let outcome = match state {
        State::Absent => {
            host.files().converge(
                &args.path,
                &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() },
            )?;
            Ok(Outcome::new().with("path", lossless_path(&args.path)).with("state", "absent"))
        }
        State::Directory => ensure_directory(args, host),
        State::File => ensure_file(args, host),
        State::Touch => touch(args, host),
        State::Link => ensure_symlink(args, host, existing),
        State::Hard => ensure_hard_link(args, host, existing),
    }?;
    let is_now = |time_argument: &Option<String>| {
        time_argument.as_deref().map_or(state == State::Touch, |time| time == "now")
    };
    let times = [("accessed", &args.access_time), ("modified", &args.modification_time)];
    times
        .into_iter()
        .filter(|(_, time_argument)| is_now(time_argument))
        .for_each(|(field, _)| host.mark_time_unknown(field));
    let diff = build_diff(args, host, removed_tree.flatten());
    Ok(outcome.with("_diff", diff))
}

/// Implements `_diff_peek`: reports as `appears_binary` whether the first 8 KiB hold a NUL byte,
/// and changes nothing.
fn peek_is_binary(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = host.files().resolve_symlinks(&args.path)?;
    let is_file = host.files().stat(&path)?.is_some_and(|stat| stat.kind == FileKind::File);
    let content = if is_file { host.files().read_range(&path, 0, 8 << 10)? } else { Vec::new() };
    let binary = content.contains(&0);
    host.with_path_info(
        &path,
        Outcome::new().with("path", lossless_path(&args.path)).with("appears_binary", binary),
    )
}

/// The maximum number of paths listed in the diff of a removed directory.
const MAX_LISTED_PATHS: usize = 10_000;

/// Lists the `directories` and `files` beneath a directory for the diff, stopping once past
/// `MAX_LISTED_PATHS`. Returns `None` if the path is not a directory.
fn list_tree(host: &mut Host, path: &Path) -> Result<Option<Value>, ModuleError> {
    if host.files().stat(path)?.is_none_or(|stat| stat.kind != FileKind::Directory) {
        return Ok(None);
    }
    let (mut directories, mut files, mut pending) =
        (Vec::new(), Vec::new(), vec![path.to_path_buf()]);
    while let Some(dir) = pending.pop() {
        // Ignore read errors here; the removal reports them.
        for name in host.files().entry_names(&dir).ok().flatten().unwrap_or_default() {
            let path = dir.join(name);
            let is_directory =
                host.files().stat(&path)?.is_some_and(|stat| stat.kind == FileKind::Directory);
            let list = if is_directory { &mut directories } else { &mut files };
            list.push(Value::from(display_path(&path)));
            if is_directory {
                pending.push(path);
            }
        }
        if directories.len() + files.len() > MAX_LISTED_PATHS {
            break;
        }
    }
    Ok(Some(Value::map([("directories", Value::list(directories)), ("files", Value::list(files))])))
}

/// Builds Ansible's `before` and `after` diff from the recorded changes of the path. `removed_tree`
/// lists the content of a removed directory.
fn build_diff(args: &Args, host: &Host, removed_tree: Option<Value>) -> Value {
    let mut before = Map::from_iter([(Value::str("path"), Value::from(display_path(&args.path)))]);
    let mut after = before.clone();
    let changes = host.changes();
    let path_changes =
        changes.iter().filter(|change| changes.len() == 1 || Path::new(&change.name) == args.path);
    for field in path_changes.flat_map(|change| &change.fields) {
        let name = match field.name.as_str() {
            "target" => "src",
            "modified" => "mtime",
            "accessed" => "atime",
            name => name,
        };
        before.insert(Value::str(name), field.before.clone());
        after.insert(Value::str(name), field.after.clone());
    }
    if let Some(removed_tree) = removed_tree {
        before.insert(Value::str("path_content"), removed_tree);
    }
    Value::map([("before", Value::from(before)), ("after", Value::from(after))])
}

/// Encodes a path as text for results, losslessly even if it is not UTF-8.
fn lossless_path(path: &Path) -> String {
    encoding::decode_lossless(path.as_os_str().as_bytes())
}

/// Returns a task failure with this message and `path` in its result.
fn path_error(args: &Args, message: String) -> ModuleError {
    Failure::new(message).with("path", lossless_path(&args.path)).into()
}

/// Returns the `state` value that describes an existing path.
fn state_name(stat: &Stat) -> &'static str {
    match stat.kind {
        FileKind::Directory => "directory",
        FileKind::Link => "link",
        _ if stat.links > 1 => "hard",
        _ => "file",
    }
}

/// Returns the attributes and timestamps that the task asks for.
fn desired_attributes(args: &Args, host: &Host, touch: bool) -> Result<DesiredPath, ModuleError> {
    let default = if touch { "now" } else { "preserve" };
    let parse_time_argument = |argument: &Option<String>, format: &str| {
        match argument.as_deref().unwrap_or(default) {
        "preserve" => Ok(None),
        "now" => Ok(Some(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64())),
        text => parse_time(text, format, host.time_zone()).map(Some).ok_or_else(|| {
            path_error(args, format!("the time {text:?} does not match the format {format:?}, and is neither `now` nor `preserve`"))
        }),
    }
    };
    let modification =
        parse_time_argument(&args.modification_time, &args.modification_time_format)?;
    let access = parse_time_argument(&args.access_time, &args.access_time_format)?;
    Ok(DesiredPath { follow: args.follow, times: (access, modification), ..args.desired() })
}

/// Parses a time in a `strptime` format into seconds since the Unix epoch. Without `%z`, the time is in
/// `zone`. Returns `None` if it does not match.
fn parse_time(text: &str, format: &str, zone: TimeZone) -> Option<f64> {
    let parts = jiff::fmt::strtime::parse(format, text).ok()?;
    // As in Python, the parts that a format lacks are those of the start of 1900.
    let [hour, minute, second] =
        [parts.hour(), parts.minute(), parts.second()].map(Option::unwrap_or_default);
    let (year, month, day) = (parts.year(), parts.month(), parts.day());
    let date =
        parts.to_date().or(Date::new(year.unwrap_or(1900), month.unwrap_or(1), day.unwrap_or(1)));
    let time = date.ok()?.at(hour, minute, second, parts.subsec_nanosecond().unwrap_or(0));
    let zone = parts.offset().map_or(zone, TimeZone::fixed);
    Some(zone.to_timestamp(time).ok()?.as_duration().as_secs_f64())
}

/// Implements `state: directory`: creates the directory and any missing parents, and sets its
/// attributes. With `recurse`, also sets them on everything beneath it.
fn ensure_directory(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = if args.follow { host.follow_symlink(&args.path)? } else { args.path.clone() };
    if let Some(stat) = host.files().stat(&path)?
        && stat.kind != FileKind::Directory
    {
        return Err(path_error(
            args,
            format!("{} already exists as a {}", display_path(&args.path), state_name(&stat)),
        ));
    }
    let attributes = desired_attributes(args, host, false)?;
    let to_create = DesiredPath { entry: Some(Entry::Directory), ..attributes.clone() };
    // Missing parents get the same attributes, as in Ansible.
    let mut missing = Vec::new();
    for parent in path.ancestors().skip(1).filter(|p| !p.as_os_str().is_empty()) {
        if host.files().stat_followed(parent)?.is_some() {
            break;
        }
        missing.push(parent.to_path_buf());
    }
    for parent in missing.iter().rev() {
        host.files().converge(parent, &to_create)?;
    }
    host.files().converge(&path, &to_create)?;
    if args.recurse {
        host.untracked(|host| {
            let seen = &mut BTreeSet::new();
            host.traverse(|host| {
                set_attributes_recursively(host, &path, &attributes, args.follow, seen)
            })
        })?;
        let attribute_labels =
            [args.owner.clone(), args.group.clone(), args.mode.as_ref().map(Mode::to_text)];
        let mut attribute_labels: Vec<String> = attribute_labels.into_iter().flatten().collect();
        attribute_labels.extend(host.desired_metadata().context.parts().map(str::to_owned));
        let description = attribute_labels.join(" ");
        if !description.is_empty() && !host.summarise_recursive_change(&path, &description) {
            host.plan_recursive_change(&path, &description)?;
        }
    }
    host.with_path_info(&path, Outcome::new().with("path", lossless_path(&path)))
}

/// Recursively sets the attributes of a directory's contents. `seen` guards against symlink loops.
fn set_attributes_recursively(
    host: &mut Host,
    dir: &Path,
    desired: &DesiredPath,
    follow: bool,
    seen: &mut BTreeSet<PathBuf>,
) -> Result<(), ModuleError> {
    if !seen.insert(dir.to_path_buf()) {
        return Ok(());
    }
    for name in host.files().entry_names(dir)?.unwrap_or_default() {
        let path = dir.join(name);
        let Some(stat) = host.files().stat(&path)? else { continue };
        if stat.kind == FileKind::Link {
            // The link comes last, because it may not be trusted once it has its new owner.
            if follow {
                set_attributes_of_target(host, &path, desired, seen)?;
            }
            host.files()
                .converge(&path, &DesiredPath { follow: false, mode: None, ..desired.clone() })?;
        } else {
            host.files().converge(&path, desired)?;
            if stat.kind == FileKind::Directory {
                set_attributes_recursively(host, &path, desired, follow, seen)?;
            }
        }
    }
    Ok(())
}

/// Recursively sets the attributes of a symlink's target, if it exists.
fn set_attributes_of_target(
    host: &mut Host,
    link: &Path,
    desired: &DesiredPath,
    seen: &mut BTreeSet<PathBuf>,
) -> Result<(), ModuleError> {
    // Following another user's symlink would let that user gain access to its target.
    if let Some(untrusted_link) = host.files().find_unsafe_symlink(link, true)? {
        let (link, target) = (untrusted_link.link.display(), untrusted_link.target.display());
        host.warn(format!("{link} is not followed: the link belongs to another user, who does not own its target {target}"));
        return Ok(());
    }
    let target = host.follow_symlink(link)?;
    let Some(stat) = host.files().stat(&target)? else { return Ok(()) };
    host.files().converge(&target, desired)?;
    if stat.kind == FileKind::Directory {
        set_attributes_recursively(host, &target, desired, true, seen)?;
    }
    Ok(())
}

/// Implements `state: file`: sets the attributes of an existing file. Fails if it is missing, a
/// directory or an unfollowed link.
fn ensure_file(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = if args.follow { host.follow_symlink(&args.path)? } else { args.path.clone() };
    match host.files().stat(&path)? {
        None => {
            host.files().check_owner_and_group(&args.desired())?;
            return Err(Failure::new(format!("file ({}) is absent, cannot continue", display_path(&args.path)))
                .hint("`state: file` only sets attributes; `state: touch` creates an empty file, and `copy` creates a file with content")
                .with("path", lossless_path(&args.path))
                .with("state", "absent")
                .into());
        }
        Some(stat) if matches!(stat.kind, FileKind::Directory | FileKind::Link) => {
            return Err(path_error(
                args,
                format!(
                    "file ({}) is {}, cannot continue",
                    display_path(&args.path),
                    state_name(&stat)
                ),
            ));
        }
        Some(_) => {}
    }
    let attributes = desired_attributes(args, host, false)?;
    host.files().converge(&path, &attributes)?;
    host.with_path_info(&path, Outcome::new().with("path", lossless_path(&args.path)))
}

/// Implements `state: touch`: creates an empty file if needed, and sets times and attributes.
fn touch(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = if args.follow { host.follow_symlink(&args.path)? } else { args.path.clone() };
    let attributes = desired_attributes(args, host, true)?;
    let entry = match host.files().stat(&path)? {
        Some(_) => None,
        None => Some(Entry::File(host::files::Content::of(Vec::new()))),
    };
    host.files().converge(&path, &DesiredPath { entry, ..attributes })?;
    host.with_path_info(&args.path, Outcome::new().with("dest", lossless_path(&args.path)))
}

/// Refuses to replace a file or directory with a symlink, unless `force` is set.
fn require_replaceable(
    args: &Args,
    host: &mut Host,
    existing: Option<&Stat>,
) -> Result<(), ModuleError> {
    let Some(stat) = existing.filter(|stat| stat.kind != FileKind::Link) else {
        return Ok(());
    };
    if !args.force {
        let message = format!(
            "refusing to convert from {} to symlink for {}",
            state_name(stat),
            display_path(&args.path)
        );
        return Err(path_error(args, message));
    }
    if stat.kind == FileKind::Directory
        && host.files().list(&args.path)?.is_some_and(|names| !names.is_empty())
    {
        return Err(path_error(
            args,
            format!(
                "the directory {} is not empty, refusing to convert it",
                display_path(&args.path)
            ),
        ));
    }
    Ok(())
}

/// Implements `state: link`: creates or retargets the symlink and sets attributes. `existing` is
/// what is at the path now.
fn ensure_symlink(
    args: &Args,
    host: &mut Host,
    existing: Option<Stat>,
) -> Result<Outcome, ModuleError> {
    let target =
        existing.as_ref().and_then(|stat| stat.target.as_ref()).map(|target| display_path(target));
    let Some(src) = link_source(args).or(target) else {
        return Err(path_error(args, "src is required for creating new symlinks".into()));
    };
    let is_directory = existing.as_ref().is_some_and(|stat| stat.kind == FileKind::Directory);
    let base = if is_directory {
        args.path.as_path()
    } else {
        args.path.parent().unwrap_or(Path::new("/"))
    };
    let resolved_target = normalize(&base.join(&src));
    let assumptions_before = host.assumption_count();
    // Assume that a target which an earlier task may create exists. The apply fails if it does not.
    if !args.force
        && args.src.is_some()
        && host.files().stat_followed(&resolved_target)?.is_none()
        && host.assumption_count() == assumptions_before
    {
        let message = format!(
            "src file does not exist, use 'force=yes' if you really want to create the link: {}",
            display_path(&resolved_target)
        );
        return Err(Failure::new(message)
            .with("path", lossless_path(&args.path))
            .with("src", src.as_str())
            .into());
    }
    require_replaceable(args, host, existing.as_ref())?;
    let mut outcome =
        Outcome::new().with("dest", lossless_path(&args.path)).with("src", src.as_str());
    let to_create =
        DesiredPath { entry: Some(Entry::Link(PathBuf::from(&src))), ..DesiredPath::default() };
    host.without_declared_context(|host| host.files().converge(&args.path, &to_create))?;
    let attributes = desired_attributes(args, host, false)?;
    let has_attributes = attributes.owner.is_some()
        || attributes.group.is_some()
        || attributes.mode.is_some()
        || attributes.flags.is_some()
        || host.declares_context();
    let resolved_target = if args.follow && has_attributes {
        Some(host.files().resolve_symlinks(&args.path)?)
    } else {
        None
    };
    if resolved_target
        .is_some_and(|target| host.files().stat(&target).is_ok_and(|stat| stat.is_none()))
    {
        outcome = outcome.warn(format!(
            "{}: the link's target does not exist, so its owner, group and mode are not set; `follow: false` sets those of the link",
            display_path(&args.path)
        ));
    } else if has_attributes {
        // On Linux, a symlink has no mode of its own.
        let mode: Option<Mode> = attributes.mode.clone().filter(|_| args.follow);
        host.files().converge(&args.path, &DesiredPath { mode, ..attributes })?;
    }
    host.with_path_info(&args.path, outcome)
}

/// Returns `src` with `~` and variables expanded, like any other path.
fn link_source(args: &Args) -> Option<String> {
    let src = args.src.as_ref()?;
    // Only an empty string is not a path.
    Some(
        PathBuf::from_value(&Value::str(src))
            .map_or_else(|_| src.clone(), |path| lossless_path(&path)),
    )
}

/// Implements `state: hard`: hard-links the path to `src` and sets attributes. `existing` is what
/// is at the path now.
fn ensure_hard_link(
    args: &Args,
    host: &mut Host,
    existing: Option<Stat>,
) -> Result<Outcome, ModuleError> {
    let Some(src) = &link_source(args) else {
        if existing.is_some() && args.state.is_none() {
            return ensure_file(args, host);
        }
        return Err(path_error(args, "src is required for creating new hardlinks".into()));
    };
    let source = PathBuf::from(src);
    let original = if args.follow {
        host.files().stat_followed(&source)?
    } else {
        host.files().stat(&source)?
    };
    let Some(original) = original else {
        return Err(Failure::new(format!("src does not exist: {src}"))
            .with("msg", "src does not exist")
            .with("dest", lossless_path(&args.path))
            .with("src", src.as_str())
            .into());
    };
    let is_same_inode = existing.as_ref().is_some_and(|stat| {
        (stat.device, stat.inode) == (original.device, original.inode) && stat.inode != 0
    });
    if let Some(stat) = existing
        .as_ref()
        .filter(|stat| !is_same_inode && !args.force && stat.kind != FileKind::Link)
    {
        return Err(path_error(
            args,
            format!(
                "Cannot link, {} exists at destination {}",
                state_name(stat),
                display_path(&args.path)
            ),
        ));
    }
    let attributes = desired_attributes(args, host, false)?;
    let desired = DesiredPath { entry: Some(Entry::Hard(source)), ..attributes };
    host.files().converge(&args.path, &desired)?;
    host.with_path_info(
        &args.path,
        Outcome::new().with("dest", lossless_path(&args.path)).with("src", src.as_str()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    fn times_are_read_by_format() {
        let berlin = TimeZone::posix("CET-1").unwrap();
        assert_eq!(parse_time("1970-01-01 01", "%F %H", berlin), Some(0.0));
        let parse_time = |text, format| parse_time(text, format, TimeZone::UTC);
        assert_eq!(parse_time("202001020304.05", "%Y%m%d%H%M.%S"), Some(1_577_934_245.0));
        assert_eq!(parse_time("2000-02-29", "%Y-%m-%d"), Some(951_782_400.0));
        assert_eq!(parse_time("202001011200.0", "%Y%m%d%H%M.%S"), Some(1_577_880_000.0));
        assert_eq!(parse_time("2000-13-29", "%Y-%m-%d"), None);
        assert_eq!(parse_time("x", "%Y"), None);
    }

    #[test]
    fn creates_directories_with_parents() {
        let mut harness = ModuleHarness::new();
        let (outcome, changes) = harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/a/b", "state": "directory", "mode": "0750"}),
        );
        assert_eq!(changes.len(), 2);
        assert_eq!(harness.tree(), ["a/ 750", "a/b/ 750"]);
        assert_eq!(
            (return_value_text(&outcome, "mode"), return_value_text(&outcome, "state")),
            ("0750".into(), "directory".into())
        );
    }

    #[test]
    fn links_and_refuses() {
        let mut harness = ModuleHarness::new();
        harness.write("target", "x");
        let (outcome, _) = harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/l", "src": "target", "state": "link"}),
        );
        assert_eq!(
            (return_value_text(&outcome, "src"), return_value_text(&outcome, "state")),
            ("target".into(), "link".into())
        );
        assert!(
            harness
                .expect_failure(
                    &MODULE,
                    json!({"path": "/scratch/m", "src": "no", "state": "link"})
                )
                .starts_with("src file does not exist")
        );
        assert!(
            harness
                .expect_failure(
                    &MODULE,
                    json!({"path": "/scratch/target", "src": "l", "state": "link"})
                )
                .starts_with("refusing to convert")
        );
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/m", "src": "no", "state": "link", "force": true}),
        );
        let (_, changes) = harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/l", "src": "m", "state": "link", "force": true}),
        );
        assert_eq!(changes.len(), 1);
    }

    #[test]
    fn only_touch_creates_files() {
        let mut harness = ModuleHarness::new();
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/no"}))
                .contains("is absent, cannot continue")
        );
        let keep = json!({"path": "/scratch/f", "state": "touch", "modification_time": "preserve", "access_time": "preserve"});
        harness.assert_converges(&MODULE, keep);
        assert!(
            !harness.apply(&MODULE, json!({"path": "/scratch/f", "state": "touch"})).1.is_empty()
        );
        let (_, changes) = harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/f", "modification_time": "202001020304.05"}),
        );
        assert_eq!((changes[0].fields[0].name.as_str(), changes[0].fields.len()), ("modified", 1));
        harness.assert_converges(&MODULE, json!({"path": "/scratch/f", "mode": "0600"}));
        assert_eq!(harness.tree(), ["f 600 "]);
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/f", "state": "directory"}))
                .ends_with("already exists as a file")
        );
    }

    #[test]
    fn sets_attributes_of_lsattr() {
        let mut harness = ModuleHarness::new();
        harness.write("f", "x");
        let (_, changes) = harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/f", "attributes": "+Ad", "mode": "0600"}),
        );
        let names: Vec<&str> = changes[0].fields.iter().map(|field| field.name.as_str()).collect();
        assert_eq!(names, ["mode", "attributes"]);
        let (_, changes) =
            harness.assert_converges(&MODULE, json!({"path": "/scratch/f", "attributes": "d"}));
        let after = changes[0].fields[0].after.to_string();
        assert!(after.contains('d') && !after.contains('A'), "{after}");
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/new", "state": "directory", "attributes": "+d"}),
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/dev/null", "attributes": "+d"}))
                .ends_with("its file system does not support them")
        );
    }

    #[test]
    fn recurses_and_removes() {
        let mut harness = ModuleHarness::new();
        harness.write("d/e/f", "x");
        harness.assert_converges(&MODULE, json!({"path": "/scratch/d", "state": "directory", "recurse": true, "mode": "u=rwX,go="}));
        assert_eq!(harness.tree(), ["d/ 700", "d/e/ 700", "d/e/f 600 x"]);
        harness.write("f", "y");
        std::os::unix::fs::symlink("../f", harness.path("d/l")).unwrap();
        harness.assert_converges(&MODULE, json!({"path": "/scratch/d", "state": "directory", "recurse": true, "mode": "u=rwX,g=r,o="}));
        assert_eq!(harness.tree(), ["d/ 740", "d/e/ 740", "d/e/f 640 x", "d/l -> ../f", "f 640 y"]);
        std::os::unix::fs::symlink("own", harness.path("d/own")).unwrap();
        harness.assert_converges(&MODULE, json!({"path": "/scratch/d", "state": "directory", "recurse": true, "follow": false, "mode": "u=rwX,go="}));
        assert_eq!(
            harness.tree(),
            ["d/ 700", "d/e/ 700", "d/e/f 600 x", "d/l -> ../f", "d/own -> own", "f 640 y"]
        );
        harness.assert_converges(&MODULE, json!({"path": "/scratch/d", "state": "absent"}));
        assert_eq!(harness.tree(), ["f 640 y"]);
    }
}
