//! Finds the roles, files and variables that a file refers to, without rendering anything.

use language::source::Source;
use language::yaml::{self, Data, Node};
use playbook::{short_name, walk};
use std::collections::HashSet;
use std::path::Path;

/// The keys whose values are expressions without braces.
const EXPRESSION_KEYS: [&str; 6] = ["changed_when", "failed_when", "that", "until", "var", "when"];
/// The keys whose values are paths on the controller, even if they are a single word.
const SOURCE_KEYS: [&str; 5] = ["dir", "paths", "src", "with_fileglob", "with_filetree"];
/// The keys whose values never are.
const HOST_PATH_KEYS: [&str; 6] = ["chdir", "creates", "dest", "hosts", "msg", "tags"];

/// What a file or a variable refers to. In paths and role names, `*` stands for a template.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Reference {
    Role(String),
    /// A word that may be a path.
    Path(String),
    /// A file or directory that a task reads.
    Source(String),
    Playbook(String),
    Variable(String),
    /// A variable whose name is computed.
    AnyVariable,
    /// A variable whose computed name contains this text.
    NamePart(String),
    /// The hosts of a group, or with `None`, of any group.
    Group(Option<String>),
    /// The variables of other hosts.
    OtherHosts,
    /// Something that depends on the other hosts of the play, such as `run_once` or their facts.
    PlayHosts,
    /// `add_host` or `group_by`, after which the inventory no longer decides a play's hosts.
    InventoryChange,
}

pub(super) type References = HashSet<Reference>;

/// Returns the first document of a YAML file, or `None` if it has none or is invalid.
pub(super) fn parse(path: &Path, text: &str) -> Option<Node> {
    yaml::parse(&Source::new(path, text)).ok()?.nodes.into_iter().next()
}

/// Returns the entries of a mapping that have string keys.
pub(super) fn entries(node: &Node) -> impl Iterator<Item = (&str, &Node)> {
    node.as_map().into_iter().flatten().filter_map(|(key, value)| Some((key.as_str()?, value)))
}

/// Returns true if two nodes differ at most in comments and formatting.
pub(super) fn is_same_data(old: &Node, new: &Node) -> bool {
    match (old.data(), new.data()) {
        (Data::Null, Data::Null) => true,
        (Data::Bool(old), Data::Bool(new)) => old == new,
        (Data::Int(old), Data::Int(new)) => old == new,
        (Data::Float(old), Data::Float(new)) => old == new,
        (Data::Str(old), Data::Str(new))
        | (Data::Exact(old), Data::Exact(new))
        | (Data::Vault(old), Data::Vault(new)) => old == new,
        (Data::Unsafe(old), Data::Unsafe(new)) => is_same_data(old, new),
        (Data::List(old), Data::List(new)) => {
            old.len() == new.len() && old.iter().zip(new).all(|(old, new)| is_same_data(old, new))
        }
        (Data::Map(old), Data::Map(new)) => {
            old.len() == new.len()
                && old
                    .iter()
                    .zip(new)
                    .all(|(old, new)| is_same_data(&old.0, &new.0) && is_same_data(&old.1, &new.1))
        }
        _ => false,
    }
}

/// Adds the references in `node`, which is the value of `key`.
pub(super) fn scan_node(key: &str, node: &Node, found: &mut References) {
    match key {
        "add_host" | "group_by" => _ = found.insert(Reference::InventoryChange),
        "variable_start_string" => _ = found.insert(Reference::AnyVariable),
        "run_once" | "delegate_facts" => _ = found.insert(Reference::PlayHosts),
        "with_inventory_hostnames" => _ = found.insert(Reference::Group(None)),
        _ => {}
    }
    node.as_list().into_iter().flatten().for_each(|item| scan_node(key, item, found));
    for (key, value) in entries(node) {
        scan_template(key, found);
        scan_node(short_name(key), value, found);
    }
    let Some(text) = node.as_str() else { return };
    if EXPRESSION_KEYS.contains(&key) {
        return scan_expression(text, found);
    }
    scan_template(text, found);
    let module = short_name(text.split_whitespace().next().unwrap_or_default());
    if matches!(key, "action" | "local_action" | "module")
        && matches!(module, "add_host" | "group_by")
    {
        found.insert(Reference::InventoryChange);
    } else if SOURCE_KEYS.contains(&key) {
        found.insert(Reference::Source(with_wildcards(text)));
    } else if !HOST_PATH_KEYS.contains(&key) {
        for word in with_wildcards(text).split_whitespace() {
            match word.trim_matches(['"', '\'']).split_once('=') {
                Some(("src" | "file" | "dir", path)) => {
                    found.insert(Reference::Source(path.trim_matches(['"', '\'']).to_owned()));
                }
                Some(_) => {}
                None => found.extend(path_reference(word)),
            }
        }
    }
}

/// Returns the references of a play, a task or a role's metadata.
pub(super) fn of_entry(entry: &Node) -> References {
    let mut found = References::new();
    scan_node("", entry, &mut found);
    let pattern = |name: &Node| name.as_str().map(with_wildcards);
    found.extend(walk::imported_playbook(entry).and_then(pattern).map(Reference::Playbook));
    found.extend(walk::role_names(entry).iter().filter_map(pattern).map(Reference::Role));
    found
}

fn path_reference(word: &str) -> Option<Reference> {
    (word.contains(['/', '.']) && !word.contains("://")).then(|| Reference::Path(word.to_owned()))
}

/// Adds the references in a template's expressions and statements.
pub(super) fn scan_template(text: &str, found: &mut References) {
    if text.starts_with("#jinja2:") && text.contains("_start_string") {
        found.insert(Reference::AnyVariable);
    }
    for (start, end) in [("{{", "}}"), ("{%", "%}")] {
        for piece in text.split(start).skip(1) {
            scan_expression(piece.rsplit_once(end).map_or(piece, |(inner, _)| inner), found);
        }
    }
}

fn scan_expression(text: &str, found: &mut References) {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    let mut offset = 0;
    for piece in text.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        let rest = &text[offset + word.len()..];
        offset += piece.len();
        match word {
            "" => {}
            "groups" => _ = found.insert(Reference::Group(literal_key(rest).map(str::to_owned))),
            "ansible_play_batch"
            | "ansible_play_hosts"
            | "ansible_play_hosts_all"
            | "play_hosts" => found.extend([Reference::Group(None), Reference::PlayHosts]),
            "inventory_hostnames" => _ = found.insert(Reference::Group(None)),
            "vars" | "varnames" if !rest.starts_with(['/', '.']) => {
                _ = found.insert(Reference::AnyVariable)
            }
            "hostvars" => scan_hostvars(&text[..offset - piece.len()], rest, found),
            _ => _ = found.insert(Reference::Variable(word.to_owned())),
        }
    }
    for literal in text.split(['"', '\'']).skip(1).step_by(2) {
        found.extend(path_reference(literal));
    }
}

/// Adds the references of a use of `hostvars`, which is between `before` and `rest`.
fn scan_hostvars(before: &str, rest: &str, found: &mut References) {
    if !rest.starts_with("[inventory_hostname]") {
        found.insert(Reference::OtherHosts);
        let is_fact = |rest: &str| {
            !["host", "port", "ssh", "user"]
                .contains(&rest.split(|c: char| !c.is_alphabetic()).next().unwrap_or_default())
        };
        // Unless a variable is selected here, any fact may be read later.
        if rest.split("ansible_").skip(1).any(is_fact)
            || !rest.contains("][") && !rest.contains("].")
        {
            found.insert(Reference::PlayHosts);
        }
    }
    let host_end = rest.strip_prefix('[').and_then(|inner| {
        let mut depth = 1;
        let end = inner.find(|c| {
            depth += i32::from(c == '[') - i32::from(c == ']');
            depth == 0
        })?;
        Some(&inner[end + 1..])
    });
    match host_end {
        None => {
            found.insert(Reference::Group(None));
            // Unless it only yields host names or an extracted variable, any variable may be read later.
            let lists_hosts =
                before.trim_end().ends_with(" in") && !rest.trim_start().starts_with(['.', '|']);
            let extracts = rest.starts_with(',')
                && rest.trim_start_matches([',', ' ', '[']).starts_with(['"', '\'']);
            found.extend((!lists_hosts && !extracts).then_some(Reference::AnyVariable));
        }
        // Computed names that start like this are facts.
        Some(key)
            if literal_key(key).is_some()
                || key.get(2..).is_some_and(|key| key.starts_with("ansible_")) => {}
        Some(key) => {
            _ = found.insert(name_part(key).map_or(Reference::AnyVariable, Reference::NamePart))
        }
    }
}

/// Returns `_ip` if the text starts with a subscript such as `[item + '_ip']`.
fn name_part(text: &str) -> Option<String> {
    let (subscript, _) = text.strip_prefix('[')?.split_once(']')?;
    let operands = || subscript.split(['+', '~']).map(str::trim);
    let is_concatenation = operands().all(|operand| !operand.contains([' ', '|', '(', '[']));
    let literal = operands()
        .find_map(|operand| operand.strip_prefix(['"', '\''])?.strip_suffix(['"', '\'']))?;
    is_concatenation.then(|| literal.to_owned())
}

/// Returns `key` if the text starts with `.key` or `['key']`.
fn literal_key(text: &str) -> Option<&str> {
    if let Some(rest) = text.strip_prefix('.') {
        let key = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next()?;
        return (!rest[key.len()..].starts_with('(')).then_some(key);
    }
    let (key, rest) = text.strip_prefix('[')?.strip_prefix(['"', '\''])?.split_once(['"', '\''])?;
    rest.starts_with(']').then_some(key)
}

/// Replaces each expression with `*`.
fn with_wildcards(text: &str) -> String {
    let mut pieces = text.split("{{");
    let mut pattern = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        pattern.extend(["*", piece.split_once("}}").map_or("", |(_, rest)| rest)]);
    }
    pattern
}
