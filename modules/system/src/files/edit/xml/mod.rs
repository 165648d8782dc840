//! The `xml` module: queries and edits XML files with XPath.

use contract::{arguments, module};
use formats::xml::edit::Editor;
use formats::xml::evaluate::Item;
use formats::xml::tree::{Name, ParseOptions, Tree};
use formats::xml::xpath::Expression;
use host::Host;
use host::files::edit::lines::detect_line_ending;
use host::files::{Content, DesiredPath, encoding};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum ContentKind { Attribute = "attribute", Text = "text" } }
choices! { pub enum Input { Xml = "xml", Yaml = "yaml" } }

arguments! {
    pub struct Args {
        /// The XML file.
        path ["dest", "file"]: Option<PathBuf>,
        /// An XML string to use instead of a file. The result is returned as `xmlstring`.
        xmlstring: Option<String>,
        /// An XPath 1.0 expression that selects elements, attributes or text nodes.
        xpath: Option<String>,
        /// Maps the prefixes used in `xpath` and in element names to namespaces.
        namespaces: Map = Map::default(),
        /// Whether the nodes selected by `xpath` should exist. Missing nodes are created if the
        /// expression describes them precisely enough.
        state ["ensure"]: State = State::Present,
        /// The attribute to set to `value`.
        attribute: Option<Value>,
        /// The text to set in the selected elements, or in their `attribute`.
        value: Option<Value>,
        /// Children to append to the selected elements. Each is a name, `name: text`, or `name:
        /// {attribute: value, _: [elements], +value: text}`. Not idempotent: every run adds them
        /// again.
        add_children: Option<Vec<Value>>,
        /// The children that the selected elements should have. All other children are removed.
        set_children: Option<Vec<Value>>,
        /// If true, return the number of matches.
        count: bool = false,
        /// If true, return the path of each match.
        print_match: bool = false,
        /// If true, write each element on its own line, indented.
        pretty_print: bool = false,
        /// Return the attributes or the text of the selected elements.
        content: Option<ContentKind>,
        /// The format of `add_children` and `set_children`.
        input_type: Input = Input::Yaml,
        /// If true, back up the file before changing it.
        backup: bool = false,
        /// If true, convert CDATA sections to plain text.
        strip_cdata_tags: bool = false,
        /// If true, insert `add_children` before the selected elements instead of into them.
        insertbefore: bool = false,
        /// If true, insert `add_children` after the selected elements instead of into them.
        insertafter: bool = false,
    }
}

module! {
    name: "xml", collection: "community.general", aliases: [], effects: Local,
    foresight: Edits,
    resources: |task| task.resources(Kind::File, "{path}").part("node", "{xpath}"),
    doc: "Queries and edits the elements, attributes and text of an XML file. Supports XPath 1.0 \
          except for variables. Entities declared in the document are preserved as written. A \
          changed file is written as UTF-8 with an XML declaration; an unchanged file is left \
          byte for byte as it was.",
    examples: [
        r#"{"path": "/nowhere/server.xml", "xpath": "/Server/Service/Connector[@protocol='HTTP/1.1']", "attribute": "port", "value": "8081"}"#,
        r#"{"path": "/nowhere/server.xml", "xpath": "/Server/Listener", "count": true}"#,
        r#"{"path": "/nowhere/pom.xml", "xpath": "/m:project/m:modules", "namespaces": {"m": "http://maven.apache.org/POM/4.0.0"}, "set_children": [{"m:module": "core"}]}"#,
    ],
}

/// The kind of operation that a task performs.
enum Operation {
    Query,
    Change,
    /// Only the formatting may change.
    Reformat,
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    validate_args(args)?;
    let namespace_uris: Vec<(String, String)> =
        args.namespaces.iter().map(|(prefix, uri)| (prefix.to_string(), uri.to_string())).collect();
    let (path, before) = read_source(args, host)?;
    let parse_options =
        ParseOptions { no_blanks: args.pretty_print, no_cdata: args.strip_cdata_tags };
    let source_name = args
        .path
        .as_ref()
        .map_or_else(|| "xmlstring".to_string(), |path| path.display().to_string());
    let tree = Tree::parse(&before, parse_options).map_err(|reason| {
        ModuleError::failed(format!("Error while parsing document: {source_name} ({reason})"))
    })?;
    let xpath_text = args.xpath.as_deref().unwrap_or_default();
    let expression = args.xpath.as_deref().map(|text| {
        formats::xml::xpath::parse(text).map_err(|reason| {
            ModuleError::failed(format!("Syntax error in xpath expression: {text} ({reason})"))
        })
    });
    let expression = expression.transpose()?;
    let original_xml = tree.to_xml(args.pretty_print);
    let mut editor = Editor { tree, spaces: &namespace_uris, shown: xpath_text };
    let outcome = Outcome::new().with(
        "actions",
        Value::map([
            ("xpath", args.xpath.as_deref().map_or(Value::Null, Value::str)),
            ("namespaces", Value::Map(std::sync::Arc::new(args.namespaces.clone()))),
            ("state", Value::str(args.state.word())),
        ]),
    );
    let (outcome, operation) = run_operation(args, expression.as_ref(), &mut editor, outcome)
        .map_err(ModuleError::failed)?;
    let after = editor.tree.to_xml(args.pretty_print);
    let differs = matches!(operation, Operation::Change) && after != original_xml;
    let after =
        if detect_line_ending(&before) == "\r\n" { after.replace('\n', "\r\n") } else { after };
    let differs = match operation {
        Operation::Query => false,
        Operation::Change => differs,
        Operation::Reformat => after != before,
    };
    let Some(path) = path else {
        if differs {
            // Nothing on the host changes, but the returned string differs from the input.
            let change = Change::new(Action::Run, Kind::Text, "xmlstring").field(
                "content",
                before.as_str(),
                after.as_str(),
            );
            host.record_change(change);
        }
        return Ok(outcome.with("xmlstring", after));
    };
    let backup_path = match differs {
        true => host.write_file(
            &path,
            Content::of(after.into_bytes()),
            DesiredPath::default(),
            args.backup,
            None,
        )?,
        false => None,
    };
    Ok(host.with_backup_file(outcome, backup_path))
}

fn validate_args(args: &Args) -> Result<(), ModuleError> {
    let require_exclusive = |options_set: &[bool], names: &str| match options_set
        .iter()
        .filter(|is_set| **is_set)
        .count()
        > 1
    {
        true => Err(ModuleError::failed(format!("parameters are mutually exclusive: {names}"))),
        false => Ok(()),
    };
    let (add, set, value) =
        (args.add_children.is_some(), args.set_children.is_some(), args.value.is_some());
    require_exclusive(
        &[add, args.content.is_some(), args.count, args.print_match, set, value],
        "add_children|content|count|print_match|set_children|value",
    )?;
    require_exclusive(&[args.path.is_some(), args.xmlstring.is_some()], "path|xmlstring")?;
    require_exclusive(&[args.insertbefore, args.insertafter], "insertbefore|insertafter")?;
    if args.path.is_none() && args.xmlstring.is_none() {
        return Err(ModuleError::failed("one of the following is required: path, xmlstring"));
    }
    if args.attribute.is_some() && !value {
        return Err(ModuleError::failed("missing parameter(s) required by 'attribute': value"));
    }
    for (is_set, name) in [
        (add, "add_children"),
        (set, "set_children"),
        (value, "value"),
        (args.content.is_some(), "content"),
        (args.count, "count"),
        (args.print_match, "print_match"),
        (args.insertbefore, "insertbefore"),
        (args.insertafter, "insertafter"),
    ] {
        if is_set && args.xpath.is_none() {
            return Err(ModuleError::failed(format!(
                "missing parameter(s) required by '{name}': xpath"
            )));
        }
    }
    Ok(())
}

/// Returns the XML file's resolved path and its text, decoded from the encoding in its XML
/// declaration. For `xmlstring`, returns that string and no path.
fn read_source(args: &Args, host: &mut Host) -> Result<(Option<PathBuf>, String), ModuleError> {
    let Some(path) = &args.path else {
        return Ok((None, args.xmlstring.clone().unwrap_or_default()));
    };
    let missing =
        || Failure::new(format!("The target XML source '{}' does not exist.", path.display()));
    let resolved_path = host.follow_symlink(path)?;
    let bytes = host.files().read(&resolved_path)?.ok_or_else(missing)?;
    // Everything before the encoding name must be ASCII.
    let head = String::from_utf8_lossy(&bytes[..bytes.len().min(200)]).into_owned();
    let declaration = head
        .trim_start_matches('\u{feff}')
        .strip_prefix("<?xml")
        .and_then(|rest| rest.split_once("?>"))
        .map(|(inner, _)| inner);
    let encoding_name =
        declaration.and_then(|text| text.split_once("encoding")).and_then(|(_, rest)| {
            let rest = rest.trim_start().strip_prefix('=')?.trim_start();
            let quote = rest.chars().next()?;
            rest[quote.len_utf8()..].split(quote).next()
        });
    let text = encoding::decode(&bytes, encoding_name.unwrap_or("utf-8"), host).map_err(|_| {
        Failure::new(format!(
            "Error while parsing document: {} (it is not {})",
            path.display(),
            encoding_name.unwrap_or("UTF-8")
        ))
    })?;
    Ok((Some(resolved_path), text))
}

/// Runs the task's query or edit on the document. Returns the result and whether it was a query, an
/// edit or only pretty-printing. `editor.shown` is the XPath as written, for messages.
fn run_operation(
    args: &Args,
    expression: Option<&Expression>,
    editor: &mut Editor<'_>,
    outcome: Outcome,
) -> Result<(Outcome, Operation), String> {
    let Some(expression) = expression else {
        return match args.pretty_print {
            true => Ok((outcome, Operation::Reformat)),
            false => Err("Don't know what to do".into()),
        };
    };
    if args.print_match {
        let locations: Vec<String> =
            editor.select(expression)?.iter().map(|item| xpath_location(editor, item)).collect();
        let msg = format!(
            "selector '{}' match: {}",
            editor.shown,
            serde_json::json!(locations).to_string().replace("\",\"", "\", \"")
        );
        return Ok((outcome.with("matches", locations).with("msg", msg), Operation::Query));
    }
    if args.count {
        let count = editor.select(expression)?.len() as i64;
        return Ok((
            outcome.with("count", count).with("msg", format!("found {count} nodes")),
            Operation::Query,
        ));
    }
    if let Some(content_kind) = args.content {
        return Ok((
            add_matched_content(content_kind, editor, expression, outcome)?,
            Operation::Query,
        ));
    }
    if args.state == State::Absent {
        editor.delete(expression)?;
    } else if let Some(children) = &args.set_children {
        let children = build_children(args, children, editor)?;
        editor.set_children(expression, &children)?;
    } else if let Some(children) = &args.add_children {
        let children = build_children(args, children, editor)?;
        editor.add_children(
            expression,
            &children,
            (args.insertbefore || args.insertafter).then_some(args.insertafter),
        )?;
    } else {
        editor.create_missing(expression)?;
        if let Some(value) = &args.value {
            set_value(args, &value.reveal().to_string(), editor, expression)?;
        }
    }
    Ok((outcome, Operation::Change))
}

/// Returns the XPath location of a matched node or attribute, for `print_match`.
fn xpath_location(editor: &Editor<'_>, item: &Item) -> String {
    let attribute = item.attribute.and_then(|at| editor.tree.attributes(item.node).get(at));
    let attribute =
        attribute.map(|(name, _)| format!("/@{}", name.qualified_name())).unwrap_or_default();
    editor.tree.xpath_of(item.node) + &attribute
}

/// Adds the texts or attributes of the matched elements to the result as `matches`, with their
/// `count`. If none match, fails and quotes the XPath (`editor.shown`).
fn add_matched_content(
    content_kind: ContentKind,
    editor: &Editor<'_>,
    expression: &Expression,
    outcome: Outcome,
) -> Result<Outcome, String> {
    let elements = editor.select_elements(expression)?;
    if elements.is_empty() {
        return Err(format!("Xpath {} does not reference a node!", editor.shown));
    }
    let matches: Vec<Value> = elements
        .iter()
        .map(|id| {
            let name = editor.tree.name(*id).map(Name::clark_notation).unwrap_or_default();
            let inner = match content_kind {
                ContentKind::Text => editor.tree.text(*id).map_or(Value::Null, Value::from),
                ContentKind::Attribute => Value::map(
                    editor
                        .tree
                        .attributes(*id)
                        .iter()
                        .map(|(name, value)| (name.clark_notation(), Value::str(value))),
                ),
            };
            Value::map([(name, inner)])
        })
        .collect();
    let count = matches.len() as i64;
    Ok(outcome.with("count", count).with("msg", count).with("matches", matches))
}

/// Builds unattached elements from the values of `add_children` or `set_children`, parsed according
/// to `input_type`.
fn build_children(
    args: &Args,
    values: &[Value],
    editor: &mut Editor<'_>,
) -> Result<Vec<formats::xml::tree::NodeId>, String> {
    let build_child = |child: &Value| match args.input_type {
        Input::Yaml => editor.build_element(child),
        Input::Xml => editor.parse_element(&child.reveal().to_string()),
    };
    values.iter().map(build_child).collect()
}

/// Sets the task's `attribute`, or else the text, of every matched element to `value`.
fn set_value(
    args: &Args,
    value: &str,
    editor: &mut Editor<'_>,
    expression: &Expression,
) -> Result<(), String> {
    for id in editor.select_elements(expression)? {
        match &args.attribute {
            Some(attribute) => {
                let name = editor.parse_name(&attribute.reveal().to_string())?;
                editor.tree.set_attribute(id, name, value);
            }
            None if editor.tree.text(id).unwrap_or_default() != value => {
                editor.tree.set_text(id, value)
            }
            None => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
