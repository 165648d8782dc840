//! The `ini_file` module: manages options in an INI file.

mod continuation;
mod entries;

use crate::files::edit::lineinfile::{create_parents, read_text};
use entries::{Entry, parse_entries};
use formats::key_document::{Document, Format};
use host::Host;
use host::files::edit::lines::{
    invalid_value_error, require_single_field, require_single_line, strip_line_ending,
};
use host::files::{Content, DesiredPath, FileKind, Mode};
use host::ledger::FilePart;
use indexmap::IndexSet;
use protocol::arguments::FromValue;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::{Path, PathBuf};

protocol::choices! {
    pub enum State { Present = "present", Absent = "absent" }
}

contract::arguments! {
    pub struct Args {
        /// The file to edit.
        path ["dest"]: PathBuf,
        /// The section name, without brackets. If omitted, the task applies to the options before
        /// the first section.
        section: Option<String>,
        /// Selects among several sections with the same name by the options they contain. Each item
        /// has `option`, and `value` or `values`. If no section matches, one is created with these
        /// options.
        section_has_values: Vec<Map> {
            /// The name of an option.
            option: String,
            /// The option's value.
            value: Option<String>,
            /// The option's values, if it occurs several times.
            values: Option<Vec<String>>,
        } = Vec::new(),
        /// The option's name. If omitted, the task applies to the section itself.
        option: Option<String>,
        /// The option's value.
        value: Option<String>,
        /// A list of values. The option is written once for each value.
        values: Option<Vec<String>>,
        /// Whether the option or section should exist.
        state: State = State::Present,
        /// If true, remove other occurrences of the option.
        exclusive: bool = true,
        /// If true, write `option=value` without spaces.
        no_extra_spaces: bool = false,
        /// If true, do not rewrite a line that differs only in the spaces around `=`.
        ignore_spaces: bool = false,
        /// If true, allow an option without a value.
        allow_no_value: bool = false,
        /// If true, create the file if it does not exist.
        create: bool = true,
        /// If true, back up the file before changing it.
        backup: bool = false,
        /// If true, replace a commented-out line of the option instead of adding a new line.
        modify_inactive_option: bool = true,
        /// If true and `path` is a symlink, edit its target. If false, replace the link with a
        /// regular file.
        follow: bool = false,
    } with file attributes
}

contract::module! {
    name: "ini_file", collection: "community.general", aliases: [], effects: Local,
    foresight: Edits,
    values: Lines,
    traits: [writes_file_content, writes_companion_files],
    resources: |task| {
        task.resources(Kind::File, "{path}")
            .entry("setting", "[{section}] {option}")
            .entry("setting", "{option}")
            .entry("section", "{section}")
    },
    doc: "Sets or removes an option in a section of an INI file, leaving the rest of the file \
          unchanged. An option keeps its indentation, and a new one is indented like the others.\n\n\
          A value that spans several lines is replaced as a whole. If the lines below an option could be \
          either its value or options of their own, a task that would change it fails.\n\n\
          If a section occurs several times, the option is set in each part that has it. If the parts disagree \
          on another option, they may be separate records: select one with `section_has_values`.",
    examples: [
        r#"{"path": "/scratch/app.ini", "section": "server", "option": "port", "value": "9999", "mode": "0644"}"#,
        r#"{"path": "/scratch/app.ini", "section": "peers", "option": "peer", "values": ["a", "b"]}"#,
        r#"{"path": "/scratch/none.ini", "section": "old", "state": "absent", "create": false}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.value.is_some() && args.values.is_some() {
        return Err(ModuleError::failed("parameters are mutually exclusive: value|values"));
    }
    let requested_values =
        args.values.clone().unwrap_or_else(|| args.value.clone().into_iter().collect());
    let values: Vec<String> =
        requested_values.into_iter().collect::<IndexSet<_>>().into_iter().collect();
    if args.state == State::Present && values.is_empty() && !args.allow_no_value {
        return Err(Failure::new(
            "Parameter 'value(s)' must be defined if state=present and allow_no_value=False.",
        )
        .hint("`allow_no_value: true` writes an option without a value, or an empty section")
        .into());
    }
    if args.state == State::Present
        && args.exclusive
        && args.option.is_some()
        && args.values.as_ref().is_some_and(Vec::is_empty)
    {
        return Err(Failure::new(
            "argument `values` of `ini_file` is an empty list, and `exclusive` would remove every existing value",
        )
        .hint("is the source list empty? To remove all values, set `state: absent`")
        .into());
    }
    let conditions = args
        .section_has_values
        .iter()
        .map(SectionCondition::parse)
        .collect::<Result<Vec<_>, _>>()?;
    if args.state == State::Absent {
        let section = args
            .section
            .as_deref()
            .map_or_else(|| "above all sections".to_string(), |section| format!("in [{section}]"));
        host.describe_edit(|| {
            args.option.as_ref().map_or_else(
                || format!("without what is {section}"),
                |option| format!("without `{option}` {section}"),
            )
        });
    }
    let path = if args.follow { host.follow_symlink(&args.path)? } else { args.path.clone() };
    let before = read_text(host, &path, &args.path, "utf-8")?;
    let outcome = Outcome::new().with("path", args.path.display().to_string());
    if before.is_none() {
        if args.state == State::Absent {
            return Ok(outcome.with("msg", "OK"));
        }
        if !args.create {
            return Err(Failure::new(format!(
                "Destination {} does not exist!",
                args.path.display()
            ))
            .with("rc", 257)
            .into());
        }
        create_parents(host, &path)?;
    }
    // A byte order mark would hide the first section.
    let existing = before.as_deref().unwrap_or_default();
    let (bom, existing) =
        existing.split_at(existing.len() - existing.trim_start_matches('\u{feff}').len());
    let edit = |text: &str| {
        let parsed = parse_entries(text, args.option.as_deref());
        let parts = parts_to_edit(args, &conditions, &parsed.0, &values);
        let (entries, message) = apply_edit(args, &conditions, parsed, &parts.ranges, &values)?;
        let text: String =
            entries.iter().flat_map(|entry| &entry.lines).map(String::as_str).collect();
        Ok::<_, ModuleError>((text, message, parts.is_ambiguous))
    };
    let (edited, message, is_ambiguous) = edit(existing)?;
    // For example, the line above the new one may end with a backslash.
    if edited != existing && conditions.is_empty() && edit(&edited)?.0 != edited {
        let failure = Failure::new(format!(
            "cannot edit {}: the option would not be read back as it is written",
            args.path.display()
        ));
        return Err(failure.hint("does a value next to it continue on the following line?").into());
    }
    if is_ambiguous {
        let problem = format!(
            "{} sets `{}` in a later section [{}] too, which may override the first",
            args.path.display(),
            args.option.as_deref().unwrap_or_default(),
            args.section.as_deref().unwrap_or_default()
        );
        let hint = "select the section with `section_has_values`, or merge the sections";
        host.refuse_new_fault(message != "OK", problem, hint)?;
    }
    // Without `exclusive`, the task does not own the option's other values.
    if let Some(option) = args
        .option
        .as_deref()
        .filter(|_| args.state == State::Present && args.exclusive && conditions.is_empty())
    {
        host.declare_part(
            &path,
            existing,
            &FilePart::setting(args.section.as_deref().filter(|name| !name.is_empty()), option),
        )?;
    }
    let text = format!("{bom}{edited}");
    require_valid_toml(&args.path, existing, &text)?;
    let content = Content::of(host::files::encoding::to_raw_bytes(&text));
    let link = host.files().stat(&path)?.filter(|stat| stat.kind == FileKind::Link);
    let backup_path = match (link, before) {
        (Some(_), Some(before)) if before == text => {
            host.files().converge(&path, &DesiredPath { follow: true, ..args.desired() })?;
            None
        }
        (Some(_), _) => {
            let desired = link_replacement_attributes(args.desired(), &path, host)?;
            host.write_file(&path, content, desired, args.backup, None)?
        }
        (None, _) => host.write_file(&path, content, args.desired(), args.backup, None)?,
    };
    let outcome = outcome.with("msg", message);
    let outcome = host.with_backup_file(outcome, backup_path);
    host.with_path_info(&path, outcome)
}

/// Fails if an edit turns a valid TOML file into an invalid one.
fn require_valid_toml(path: &Path, before: &str, after: &str) -> Result<(), ModuleError> {
    let is_toml = path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"));
    if is_toml
        && let Err(reason) = Document::parse(Format::Toml, after)
        && Document::parse(Format::Toml, before).is_ok()
    {
        let failure =
            Failure::new(format!("the edit would make {} invalid TOML: {reason}", path.display()));
        return Err(failure
            .hint("use the module `config_keys`, which quotes values and reads TOML's lists")
            .into());
    }
    Ok(())
}

/// Returns the attributes for a file that replaces a symlink: mode, owner and group default to
/// those of the link's target.
fn link_replacement_attributes(
    desired: DesiredPath,
    path: &Path,
    host: &mut Host,
) -> Result<DesiredPath, ModuleError> {
    let desired = DesiredPath { follow: false, ..desired };
    let Some(target) = host.files().stat_followed(path)? else { return Ok(desired) };
    Ok(DesiredPath {
        mode: desired.mode.or(Some(Mode::Bits(target.mode))),
        owner: desired.owner.or_else(|| Some(target.uid.to_string())),
        group: desired.group.or_else(|| Some(target.gid.to_string())),
        ..desired
    })
}

/// An option that distinguishes a section from others with the same name.
struct SectionCondition {
    option: String,
    values: Vec<String>,
}

impl SectionCondition {
    /// Parses one item of `section_has_values`.
    fn parse(item: &Map) -> Result<SectionCondition, ModuleError> {
        let invalid = |reason: String| ModuleError::failed(format!("section_has_values: {reason}"));
        let get_field = |key: &str| item.get(key).filter(|value| !matches!(value, Value::Null));
        let option = get_field("option")
            .ok_or_else(|| invalid("each item needs an `option`".into()))?
            .to_string();
        let single_value = get_field("value").map(|value| vec![value.to_string()]);
        let values = single_value
            .or(get_field("values").map(Vec::from_value).transpose().map_err(invalid)?);
        Ok(SectionCondition { option, values: values.unwrap_or_default() })
    }

    /// Returns true if the entries set this option, not commented out, to each of its values;
    /// without values, to anything.
    fn is_met_by(&self, entries: &[Entry]) -> bool {
        let has_option = |wanted: Option<&str>| {
            let mut settings = entries.iter().filter_map(|entry| entry.option.as_ref());
            settings.any(|existing| {
                !existing.is_commented_out
                    && existing.name == self.option
                    && (wanted.is_none() || existing.value.as_deref() == wanted)
            })
        };
        if self.values.is_empty() {
            has_option(None)
        } else {
            self.values.iter().all(|value| has_option(Some(value)))
        }
    }
}

/// Returns the start and exclusive end of the body of each section that has this name and meets all
/// `conditions`. If `section` is `None`, returns the range before the first heading.
fn section_ranges(
    entries: &[Entry],
    section: Option<&str>,
    conditions: &[SectionCondition],
) -> Vec<(usize, usize)> {
    let range_to_next_heading = |start: usize| {
        let end = entries[start..]
            .iter()
            .position(|entry| entry.heading().is_some())
            .map_or(entries.len(), |offset| start + offset);
        (start, end)
    };
    let Some(section) = section else { return vec![range_to_next_heading(0)] };
    let ranges = entries
        .iter()
        .enumerate()
        .filter(|(_, entry)| entry.heading() == Some(section.trim()))
        .map(|(at, _)| range_to_next_heading(at + 1));
    let meets_conditions = |(start, end): &(usize, usize)| {
        conditions.iter().all(|condition| condition.is_met_by(&entries[*start..*end]))
    };
    ranges.filter(meets_conditions).collect()
}

/// The bodies of the sections that a task edits, among those with its section's name.
struct Parts {
    ranges: Vec<(usize, usize)>,
    /// True if a section that is not edited may override the result.
    is_ambiguous: bool,
}

/// Chooses among sections with the same name. Most programs merge them, so that the last value
/// wins, but WireGuard's `[Peer]` and systemd's `[Route]` are separate records.
fn parts_to_edit(
    args: &Args,
    conditions: &[SectionCondition],
    entries: &[Entry],
    values: &[String],
) -> Parts {
    let section = args.section.as_deref().filter(|section| !section.is_empty());
    let mut all = section_ranges(entries, section, conditions);
    if all.is_empty() && args.state == State::Present && args.exclusive {
        // An earlier run may have replaced the value that selects the section.
        let after_edit = conditions.iter().map(|condition| SectionCondition {
            option: condition.option.clone(),
            values: if args.option.as_ref() == Some(&condition.option) {
                values.to_vec()
            } else {
                condition.values.clone()
            },
        });
        all = section_ranges(entries, section, &after_edit.collect::<Vec<_>>());
    }
    let Some(name) = args.option.as_deref().filter(|_| all.len() > 1) else {
        return Parts { ranges: all, is_ambiguous: false };
    };
    let settings =
        |(start, end): (usize, usize)| entries[start..end].iter().filter_map(Entry::active_option);
    let values_in = |range, name: &str| -> Vec<Option<&str>> {
        settings(range).filter(|it| it.name == name).map(|it| it.value.as_deref()).collect()
    };
    let is_network_file = args
        .path
        .extension()
        .is_some_and(|extension| extension == "network" || extension == "netdev");
    let only_adds = args.state == State::Present && !args.exclusive;
    let with_option: Vec<_> =
        all.iter().copied().filter(|range| !values_in(*range, name).is_empty()).collect();
    let first = all[0];
    if !conditions.is_empty() || is_network_file || only_adds || with_option.is_empty() {
        return Parts { ranges: vec![first], is_ambiguous: false };
    }
    let disagrees_with_first = |range: &(usize, usize)| {
        settings(*range).filter(|other| other.name != name).any(|other| {
            let in_first = values_in(first, &other.name);
            !in_first.is_empty() && in_first != values_in(*range, &other.name)
        })
    };
    if !all.iter().any(disagrees_with_first) {
        return Parts { ranges: with_option, is_ambiguous: false };
    }
    let is_as_declared = |range: &(usize, usize)| {
        let declared = values.iter().map(|value| Some(value.as_str()));
        args.state == State::Present && values_in(*range, name).into_iter().eq(declared)
    };
    let is_ambiguous = with_option.iter().any(|range| *range != first && !is_as_declared(range));
    Parts { ranges: vec![first], is_ambiguous }
}

/// The whitespace around an option's line.
#[derive(Clone, Copy)]
struct Layout<'a> {
    indentation: &'a str,
    line_ending: &'a str,
}

/// Returns the indentation for an option that is added below `entries`, in a section whose first
/// option has the indentation `first`. A line that is deeper than the option above it could
/// continue that option's value.
fn new_indentation(first: &str, entries: &[Entry]) -> String {
    let above =
        entries.iter().rfind(|entry| entry.active_option().is_some()).map(Entry::indentation);
    above.filter(|above| above.len() < first.len()).unwrap_or(first).to_owned()
}

/// Formats an option's line, honouring `no_extra_spaces`. Refuses a name or value that would not
/// parse back.
fn format_option(
    args: &Args,
    name: &str,
    value: Option<&str>,
    Layout { indentation, line_ending }: Layout<'_>,
) -> Result<Entry, ModuleError> {
    let has_reserved_prefix = name.starts_with(['[', '#', ';']);
    if require_single_field(name, |c| c == '=')?.trim().is_empty() || has_reserved_prefix {
        return Err(invalid_value_error(
            name,
            "cannot be the name of an option: it would be parsed differently",
        ));
    }
    let text = match value.map(require_single_line).transpose()? {
        Some(value) if args.no_extra_spaces => format!("{indentation}{name}={value}{line_ending}"),
        Some(value) => format!("{indentation}{name} = {value}{line_ending}"),
        None => format!("{indentation}{name}{line_ending}"),
    };
    Ok(Entry::from_line(text))
}

/// A file's entries, with its line ending (before an edit) or the result's `msg` (after it).
type Edited = (Vec<Entry>, &'static str);

/// Applies the task to the parsed entries, given with the file's line ending. Returns the new
/// entries and the result's `msg`.
fn apply_edit(
    args: &Args,
    conditions: &[SectionCondition],
    (mut entries, line_ending): Edited,
    ranges: &[(usize, usize)],
    values: &[String],
) -> Result<Edited, ModuleError> {
    let section = args.section.as_deref().filter(|section| !section.is_empty());
    if entries.is_empty() && args.state == State::Present {
        // Start a new file with a blank line, as Ansible does.
        entries.push(Entry::from_line(line_ending.to_string()));
    }
    let Some(name) = &args.option else {
        return Ok(match (args.state, ranges.is_empty(), section) {
            (State::Absent, false, Some(_)) => {
                for (start, end) in ranges.iter().rev() {
                    entries.drain(start - 1..*end);
                }
                (entries, "section removed")
            }
            (State::Present, true, Some(section)) => {
                append_heading(&mut entries, section, line_ending)?;
                (entries, "only section added")
            }
            _ => (entries, "OK"),
        });
    };
    if ranges.is_empty() && args.state == State::Present {
        append_heading(&mut entries, section.unwrap_or_default(), line_ending)?;
        let layout = Layout { indentation: "", line_ending };
        for condition in conditions.iter().filter(|condition| condition.option != *name) {
            for value in values_to_write(&condition.values) {
                entries.push(format_option(args, &condition.option, value, layout)?);
            }
        }
        let condition_values = conditions
            .iter()
            .filter(|condition| condition.option == *name && !args.exclusive)
            .flat_map(|condition| &condition.values)
            .filter(|value| !values.contains(value))
            .map(|value| Some(value.as_str()));
        for value in values_to_write(values).into_iter().chain(condition_values) {
            entries.push(format_option(args, name, value, layout)?);
        }
        return Ok((entries, "section and option added"));
    }
    let mut message = "OK";
    for range in ranges.iter().rev() {
        let result = edit_section(args, name, values, &mut entries, *range, line_ending)?;
        message = if result == "OK" { message } else { result };
    }
    Ok((entries, message))
}

/// Returns the value of each line to write. An option without values has one line.
fn values_to_write(values: &[String]) -> Vec<Option<&str>> {
    if values.is_empty() {
        vec![None]
    } else {
        values.iter().map(|value| Some(value.as_str())).collect()
    }
}

/// Sets or removes the option `name` in the body of one section. Returns the result's `msg`.
fn edit_section(
    args: &Args,
    name: &str,
    values: &[String],
    entries: &mut Vec<Entry>,
    (start, section_end): (usize, usize),
    line_ending: &str,
) -> Result<&'static str, ModuleError> {
    let wanted = values_to_write(values);
    let first_option = entries[start..section_end].iter().find(|it| it.active_option().is_some());
    let first_indentation = first_option.map_or("", Entry::indentation).to_owned();
    let mut replaced_indentation = None;
    let mut missing = wanted.clone();
    let (mut body, mut replace_at) = (Vec::new(), None);
    let settings = entries[start..section_end].iter().filter_map(|entry| entry.option.as_ref());
    let active_values: Vec<_> = settings
        .filter(|existing| !existing.is_commented_out && existing.name == name)
        .map(|existing| existing.value.clone())
        .collect();
    // A comment that is only the option's name is documentation, unless the option is to have no
    // value.
    let is_replaceable = |existing: &entries::Setting| {
        args.modify_inactive_option
            && args.exclusive
            && existing.is_commented_out
            && existing.name == name
            && (existing.value.is_some() || values.is_empty())
    };
    let mut message = "OK";
    for entry in entries.drain(start..section_end).collect::<Vec<_>>() {
        let Some(existing) = entry.option.clone().filter(|existing| existing.name == name) else {
            body.push(entry);
            continue;
        };
        let value = existing.value.as_deref();
        // If the task's own value ends with a backslash, the next line is not the task's.
        let first_line = value.and_then(|value| value.lines().next());
        if let Some(at) = missing.iter().position(|wanted| *wanted == first_line)
            && args.state == State::Present
            && entry.lines.len() > 1
            && first_line.is_some_and(|line| line.ends_with('\\'))
        {
            missing.remove(at);
            body.push(entry);
            continue;
        }
        let wanted_index = missing.iter().position(|wanted| *wanted == value);
        let own_ending = entry.line_ending().unwrap_or(line_ending);
        match (args.state, existing.is_commented_out, wanted_index) {
            (State::Present, false, Some(at)) => {
                missing.remove(at);
                let new = if args.ignore_spaces {
                    entry.clone()
                } else {
                    let layout =
                        Layout { indentation: entry.indentation(), line_ending: own_ending };
                    format_option(args, name, value, layout)?
                };
                // The last line of a file may have no line ending.
                let is_unchanged = entry.lines.concat() == strip_line_ending(&new.lines.concat())
                    || new.lines == entry.lines;
                message = if is_unchanged { message } else { "option changed" };
                body.push(if is_unchanged { entry } else { new });
            }
            (State::Present, true, Some(at))
                if args.modify_inactive_option && !active_values.contains(&existing.value) =>
            {
                missing.remove(at);
                message = "option changed";
                let indentation = &new_indentation(&first_indentation, &body);
                let layout = Layout { indentation, line_ending: own_ending };
                body.push(format_option(args, name, value, layout)?);
            }
            (State::Present, true, _) if is_replaceable(&existing) => {
                replace_at.get_or_insert(body.len());
                body.push(entry);
            }
            (_, true, _) => body.push(entry),
            (State::Absent, false, _) if !args.exclusive && !wanted.contains(&value) => {
                body.push(entry)
            }
            (State::Present, false, None) if !args.exclusive => body.push(entry),
            (_, false, _) if entry.may_continue => return Err(unclear_value_error(args, name)),
            // The new value goes in this option's place. Keep the comments between its lines.
            (_, false, _) => {
                message = "option changed";
                if replace_at.is_none() {
                    replace_at = Some(body.len());
                    replaced_indentation = Some(entry.indentation().to_owned());
                }
                body.extend(entry.comments());
            }
        }
    }
    if args.state == State::Present && !missing.is_empty() {
        message =
            if message == "OK" && replace_at.is_none() { "option added" } else { "option changed" };
        // Insert before trailing comments, which may belong to the next section.
        let at = replace_at.unwrap_or(
            body.len() - body.iter().rev().take_while(|entry| entry.is_blank_or_comment()).count(),
        );
        let is_replaceable_entry =
            |entry: &Entry| entry.option.as_ref().is_some_and(is_replaceable);
        if replace_at.is_some() && body.get(at).is_some_and(is_replaceable_entry) {
            body.remove(at);
        }
        let indentation = &replaced_indentation
            .unwrap_or_else(|| new_indentation(&first_indentation, &body[..at]));
        let new = missing
            .into_iter()
            .map(|value| format_option(args, name, value, Layout { indentation, line_ending }))
            .collect::<Result<Vec<_>, _>>()?;
        let previous = if at == 0 { entries[..start].last_mut() } else { body.get_mut(at - 1) };
        previous.into_iter().for_each(|previous| terminate_last_line(previous, line_ending));
        body.splice(at..at, new);
    }
    entries.splice(start..start, body);
    Ok(message)
}

fn unclear_value_error(args: &Args, name: &str) -> ModuleError {
    let failure = Failure::new(format!(
        "cannot change `{name}` in {}: the lines below it may be either its value or other options",
        args.path.display()
    ));
    failure
        .hint("if they are options, indent them alike. Otherwise use `replace`, or `config_keys` for TOML")
        .into()
}

/// Adds a line ending to the entry's last line if it has none.
fn terminate_last_line(entry: &mut Entry, line_ending: &str) {
    if let Some(last) = entry.lines.last_mut().filter(|last| !last.ends_with('\n')) {
        last.push_str(line_ending);
    }
}

/// Appends a section's heading to the entries.
fn append_heading(
    entries: &mut Vec<Entry>,
    section: &str,
    line_ending: &str,
) -> Result<(), ModuleError> {
    let heading = format!("[{}]{line_ending}", require_single_field(section, |c| c == ']')?);
    entries.last_mut().into_iter().for_each(|last| terminate_last_line(last, line_ending));
    entries.push(Entry::from_line(heading));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use serde_json::json;

    #[test]
    fn edits_options_in_their_sections() {
        let ini = "x = 0\n[a]\n# port = 1\nhost = h\n\n[b]\nhost = h\n";
        for (before, args, after) in [
            ("", json!({"section": "a", "option": "o", "value": 1}), "\n[a]\no = 1\n"),
            ("", json!({"option": "o", "value": 1}), "o = 1\n\n"),
            (
                "[a]\nx = 1\n[a]\nx = 2\n",
                json!({"section": "a", "option": "x", "value": 7, "section_has_values": [{"option": "x", "value": 1}]}),
                "[a]\nx = 7\n[a]\nx = 2\n",
            ),
            (
                "[a]\nx = 2\n",
                json!({"section": "a", "option": "x", "value": 7, "section_has_values": [{"option": "x", "value": 1}]}),
                "[a]\nx = 2\n[a]\nx = 7\n",
            ),
            (
                "[a]\nx=1\n;y=2\n",
                json!({"section": "a", "option": "y", "value": "3", "modify_inactive_option": false}),
                "[a]\nx=1\ny = 3\n;y=2\n",
            ),
            (
                ini,
                json!({"section": "a", "option": "port", "value": 2}),
                "x = 0\n[a]\nport = 2\nhost = h\n\n[b]\nhost = h\n",
            ),
            (
                ini,
                json!({"section": "b", "option": "host", "value": "i"}),
                "x = 0\n[a]\n# port = 1\nhost = h\n\n[b]\nhost = i\n",
            ),
            (
                ini,
                json!({"section": "a", "option": "new", "value": "1", "no_extra_spaces": true}),
                "x = 0\n[a]\n# port = 1\nhost = h\nnew=1\n\n[b]\nhost = h\n",
            ),
            (
                ini,
                json!({"section": "a", "option": "host", "state": "absent"}),
                "x = 0\n[a]\n# port = 1\n\n[b]\nhost = h\n",
            ),
            (ini, json!({"section": "a", "state": "absent"}), "x = 0\n[b]\nhost = h\n"),
            (
                ini,
                json!({"option": "x", "value": "5"}),
                "x = 5\n[a]\n# port = 1\nhost = h\n\n[b]\nhost = h\n",
            ),
            (
                "[a]\np = 1\np = 2\n",
                json!({"section": "a", "option": "p", "values": ["2", "3"]}),
                "[a]\np = 3\np = 2\n",
            ),
            (
                "[a]\np = 1\n",
                json!({"section": "a", "option": "p", "values": ["2"], "exclusive": false}),
                "[a]\np = 1\np = 2\n",
            ),
            (
                "[a]\nx=1\n;y=2\n\n[b]\n",
                json!({"section": "a", "option": "n", "value": "v"}),
                "[a]\nx=1\nn = v\n;y=2\n\n[b]\n",
            ),
            (
                "[a]\nx=1",
                json!({"section": "b", "option": "n", "value": "v"}),
                "[a]\nx=1\n[b]\nn = v\n",
            ),
            ("[a]\nx=1\n", json!({"section": "b", "allow_no_value": true}), "[a]\nx=1\n[b]\n"),
            (
                "\u{feff}[a]\nx=1\n",
                json!({"section": "a", "option": "y", "value": "2"}),
                "\u{feff}[a]\nx=1\ny = 2\n",
            ),
            (
                "[a]\r\nx=1\r\ny=1",
                json!({"section": "a", "option": "x", "value": "2"}),
                "[a]\r\nx = 2\r\ny=1",
            ),
            (
                "[a]\r\nx=1\r\ny=1",
                json!({"section": "a", "option": "z", "value": ">2\n"}),
                "[a]\r\nx=1\r\ny=1\r\nz = >2\r\n",
            ),
            (
                "[a]\nx =\n  1\n  # why\n  2\n# y\ny=1\n",
                json!({"section": "a", "option": "x", "value": "1"}),
                "[a]\nx = 1\n  # why\n# y\ny=1\n",
            ),
            (
                "[a]\nx=1 \\\n  --z=2\ny=1\n",
                json!({"section": "a", "option": "x", "state": "absent"}),
                "[a]\ny=1\n",
            ),
            (
                "[a]\nx=1 \\\n  2\n",
                json!({"section": "a", "option": "x", "value": "3", "exclusive": false}),
                "[a]\nx=1 \\\n  2\nx = 3\n",
            ),
            (
                "[ a ]\nx=1\n",
                json!({"section": "a", "option": "x", "value": "2"}),
                "[ a ]\nx = 2\n",
            ),
            (
                "[a]\n; o\n;  Why\n;o = 1\n",
                json!({"section": "a", "option": "o", "value": "2"}),
                "[a]\n; o\n;  Why\no = 2\n",
            ),
            (
                "[a]\n; o\nx=1\n",
                json!({"section": "a", "option": "o", "value": "2"}),
                "[a]\n; o\nx=1\no = 2\n",
            ),
            (
                "[a]\no=1\n; o\n",
                json!({"section": "a", "option": "o", "value": "2"}),
                "[a]\no = 2\n; o\n",
            ),
            (
                "[a]\n; o\nx=1\n",
                json!({"section": "a", "option": "o", "allow_no_value": true}),
                "[a]\no\nx=1\n",
            ),
            (
                "[a]\n;;o=1\nx=1\n",
                json!({"section": "a", "option": "o", "value": "2"}),
                "[a]\n;;o=1\nx=1\no = 2\n",
            ),
            (
                "[a]\n;o=1\nx=1\n",
                json!({"section": "a", "option": "o", "value": "2", "exclusive": false}),
                "[a]\n;o=1\nx=1\no = 2\n",
            ),
            (
                "[a]\n;o=1\n;o=2\nx=1\n",
                json!({"section": "a", "option": "o", "value": "2", "exclusive": false}),
                "[a]\n;o=1\no = 2\nx=1\n",
            ),
            (
                "[a]\n",
                json!({"section": " a ", "option": "x", "values": ["2", "3", "2"]}),
                "[a]\nx = 2\nx = 3\n",
            ),
        ] {
            let mut harness = ModuleHarness::new();
            harness.write("f", before);
            let mut given = args.clone();
            given["path"] = "/scratch/f".into();
            harness.assert_converges(&MODULE, given);
            assert_eq!(harness.read("f").as_deref(), Some(after), "{before:?} {args}");
        }
    }

    #[test]
    fn no_value_adds_a_line_or_a_section() {
        let mut harness = ModuleHarness::new();
        for (argument, value) in [
            ("value", "1\nevil = 2"),
            ("option", "x\ny"),
            ("option", "[s] x"),
            ("option", "x=1"),
            ("section", "a]\n[b"),
        ] {
            let mut args =
                json!({"path": "/scratch/f", "section": "a", "option": "x", "value": "1"});
            args[argument] = value.into();
            let reason = harness.expect_failure(&MODULE, args);
            assert!(
                reason.starts_with(&format!("argument `{argument}` of `ini_file` ")),
                "{reason}"
            );
            assert_eq!(harness.read("f"), None);
        }
    }

    #[test]
    fn sections_are_selected_by_their_values() {
        let peers = "[p]\nz = 3\nz = 4\n\n[p]\nz = 9\n\n\n[c]\nk=1\n";
        for (more, after) in [
            (
                json!({"option": "q", "value": "7", "section_has_values": [{"option": "z", "value": 9}]}),
                peers.replace("9\n", "9\nq = 7\n"),
            ),
            (
                json!({"option": "q", "value": "7", "section_has_values": [{"option": "z", "values": ["4", "3"]}]}),
                peers.replace("4\n", "4\nq = 7\n"),
            ),
            (
                json!({"option": "q", "value": "7", "section_has_values": [{"option": "z", "value": "8"}]}),
                format!("{peers}[p]\nz = 8\nq = 7\n"),
            ),
            (
                json!({"option": "z", "values": ["5", "8"], "exclusive": false, "section_has_values": [{"option": "z", "values": ["8", "7"]}]}),
                format!("{peers}[p]\nz = 5\nz = 8\nz = 7\n"),
            ),
            (
                json!({"state": "absent", "section_has_values": [{"option": "z", "value": "9"}]}),
                peers.replace("[p]\nz = 9\n\n\n", ""),
            ),
            (
                json!({"state": "absent", "section_has_values": [{"option": "z", "value": "8"}]}),
                peers.to_string(),
            ),
        ] {
            let mut harness = ModuleHarness::new();
            harness.write("f", peers);
            let given = merge_arguments(json!({"path": "/scratch/f", "section": "p"}), &more);
            harness.assert_converges(&MODULE, given);
            assert_eq!(harness.read("f").unwrap(), after, "{more}");
        }
        let mut harness = ModuleHarness::new();
        harness.write("f", peers);
        let wrong = json!({"path": "/scratch/f", "section": "p", "option": "q", "value": "1", "section_has_values": [{"name": "z"}]});
        assert!(harness.expect_failure(&MODULE, wrong).contains("has no option `name`"));
    }

    #[test]
    fn links_stay_only_where_they_are_followed() {
        for (follow, target, is_link) in
            [(false, "[a]\nx=1\n", false), (true, "[a]\nx = 2\n", true)]
        {
            let mut harness = ModuleHarness::new();
            harness.write("f", "[a]\nx=1\n");
            std::fs::set_permissions(
                harness.path("f"),
                std::os::unix::fs::PermissionsExt::from_mode(0o600),
            )
            .unwrap();
            std::os::unix::fs::symlink("f", harness.path("l")).unwrap();
            let of = |value: &str| json!({"path": "/scratch/l", "section": "a", "option": "x", "value": value, "follow": follow, "no_extra_spaces": value == "1"});
            assert_eq!(harness.assert_converges(&MODULE, of("1")).1, []);
            assert!(harness.path("l").is_symlink());
            harness.assert_converges(&MODULE, of("2"));
            assert_eq!(
                (harness.read("f").unwrap().as_str(), harness.path("l").is_symlink()),
                (target, is_link)
            );
            let mode = std::os::unix::fs::PermissionsExt::mode(
                &std::fs::metadata(harness.path("l")).unwrap().permissions(),
            );
            assert_eq!(mode & 0o777, 0o600);
        }
    }

    fn set(section: &str, option: &str, value: &str) -> serde_json::Value {
        json!({"path": "/scratch/f", "section": section, "option": option, "value": value})
    }

    #[test]
    fn neighbours_and_indentation_are_kept() {
        let idmap = "   idmap config * : backend = tdb\n   log level = 1\n";
        for (before, after) in [
            (format!("[s]\n   o = 1\n{idmap}"), format!("[s]\n   o = 2\n{idmap}")),
            // Ansible removes the indentation of the options that it sets.
            (format!("[s]\no = 1\n{idmap}"), format!("[s]\no = 2\n{idmap}")),
            (format!("[s]\n   a = 1\no =\n{idmap}"), format!("[s]\n   a = 1\no = 2\n{idmap}")),
            (format!("[s]\n{idmap}"), format!("[s]\n{idmap}   o = 2\n")),
            (format!("[s]\n;   o = 1\n{idmap}"), format!("[s]\n   o = 2\n{idmap}")),
            ("[s]\n\tR = {\no = 1\n\t}\n".into(), "[s]\n\tR = {\no = 2\n\t}\n".into()),
            ("[s]\no = 1\n  flag\n  a = 1\n".into(), "[s]\no = 2\n  flag\n  a = 1\n".into()),
            ("[s]\no = C:\\x\\\na b* = 1\n".into(), "[s]\no = 2\na b* = 1\n".into()),
            ("[s]\na = A=1\n  B=2\n".into(), "[s]\na = A=1\n  B=2\no = 2\n".into()),
            ("[s]\no: 1\no:x = 1\n".into(), "[s]\no = 2\no:x = 1\n".into()),
        ] {
            let mut harness = ModuleHarness::new();
            harness.write("f", &before);
            harness.assert_converges(&MODULE, set("s", "o", "2"));
            assert_eq!(harness.read("f"), Some(after), "{before:?}");
        }
    }

    #[test]
    fn a_value_of_unclear_length_is_not_changed() {
        for (value, below) in
            [("1", "  flag\n"), ("", "  A=1\n"), ("[", "  1,\n]\n"), ("{", " a = 1\n}\n")]
        {
            let (mut harness, before) =
                (ModuleHarness::new(), format!("[s]\no = {value}\n{below}"));
            harness.write("f", &before);
            assert_eq!(harness.assert_converges(&MODULE, set("s", "o", value)).1, []);
            let message = harness.expect_failure(&MODULE, set("s", "o", "2"));
            assert!(message.contains("either its value or other options"), "{message}");
            assert_eq!(harness.read("f"), Some(before));
        }
    }

    #[test]
    fn a_later_part_of_a_section_does_not_override_the_task() {
        let mut harness = ModuleHarness::new();
        harness.write("f", "[s]\no = 1\n[t]\no = 1\n[s]\na = 1\n[s]\no = 3\n");
        harness.assert_converges(&MODULE, set("s", "o", "2"));
        assert_eq!(harness.read("f").unwrap(), "[s]\no = 2\n[t]\no = 1\n[s]\na = 1\n[s]\no = 2\n");
        let absent = json!({"path": "/scratch/f", "section": "s", "state": "absent"});
        harness.assert_converges(&MODULE, absent);
        assert_eq!(harness.read("f").unwrap(), "[t]\no = 1\n");

        let peers = "[Peer]\nKey = a\nIPs = 1\n[Peer]\nKey = b\nIPs = 2\n";
        harness.write("f", peers);
        let message = harness.expect_failure(&MODULE, set("Peer", "IPs", "3"));
        assert!(message.contains("in a later section [Peer]"), "{message}");
        harness.apply(&MODULE, set("Peer", "IPs", "1"));
        assert_eq!(
            (harness.host.take_warnings(), harness.read("f").unwrap()),
            (vec![message], peers.into())
        );
    }

    #[test]
    fn a_backslash_joins_no_neighbour_to_the_option() {
        let mut harness = ModuleHarness::new();
        harness.write("f", "[s]\no = 1\na = 1 \\\n");
        harness.assert_converges(&MODULE, set("s", "o", "2 \\"));
        assert_eq!(harness.read("f").unwrap(), "[s]\no = 2 \\\na = 1 \\\n");
        assert!(harness.expect_failure(&MODULE, set("s", "b", "1")).contains("not be read back"));
    }
}
