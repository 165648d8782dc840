//! `engine modules`: lists modules and prints their reference pages, generated from their
//! declarations.

mod implementation;
mod markdown;

use super::exit::CommandResult;
use ::contract::module::Module;
use ::modules::registry::{MODULES, find, unambiguous_name};
use implementation::Implementation;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use playbook::controller_actions::{Action, standalone_actions};
use playbook::{action_arguments, controller_actions};
use protocol::arguments::{Argument, Support};
use std::borrow::Cow;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use terminal::output::print;

/// List the built-in modules, or show a module's documentation.
#[derive(Debug, clap::Args)]
pub(super) struct Modules {
    /// Module to show; omit to list all modules
    #[arg(value_name = "MODULE")]
    name: Option<String>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    /// Write one file per module to this directory, in the selected format
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Format {
    Text,
    Json,
    Markdown,
}

impl Format {
    fn file_extension(self) -> &'static str {
        match self {
            Format::Text => "txt",
            Format::Json => "json",
            Format::Markdown => "md",
        }
    }
}

/// A built-in module that runs on hosts, or an action that runs on the controller.
#[derive(Clone, Copy)]
pub(in crate::cli) enum BuiltinModule {
    Module(&'static Module),
    Action(&'static Action),
}

impl BuiltinModule {
    /// Returns all built-in modules and documented controller actions, sorted by name.
    pub(in crate::cli) fn all() -> Vec<BuiltinModule> {
        let mut all: Vec<BuiltinModule> = MODULES
            .iter()
            .map(BuiltinModule::Module)
            .chain(standalone_actions().map(BuiltinModule::Action))
            .collect();
        all.sort_by_key(|builtin| builtin.name());
        all
    }
    /// Looks up a controller action or, failing that, a module by its short or fully qualified
    /// name.
    pub(in crate::cli) fn named(name: &str) -> Option<BuiltinModule> {
        let short = playbook::short_name(name);
        controller_actions::find(short)
            .map(BuiltinModule::Action)
            .or_else(|| find(short).map(BuiltinModule::Module))
    }
    pub(in crate::cli) fn name(self) -> &'static str {
        match self {
            BuiltinModule::Module(module) => module.name,
            BuiltinModule::Action(action) => action.name,
        }
    }
    /// Returns the name, with its collection if the short name means another module.
    fn unique_name(self) -> Cow<'static, str> {
        match self {
            BuiltinModule::Module(module) => unambiguous_name(module),
            BuiltinModule::Action(action) => action.name.into(),
        }
    }
    pub(in crate::cli) fn doc(self) -> &'static str {
        match self {
            BuiltinModule::Module(module) => module.doc,
            BuiltinModule::Action(action) => action.doc,
        }
    }
    pub(in crate::cli) fn json(self) -> serde_json::Value {
        match self {
            BuiltinModule::Module(module) => module_json(module),
            BuiltinModule::Action(action) => action_json(action),
        }
    }
    fn page(self, format: Format) -> String {
        match (format, self) {
            (Format::Text, BuiltinModule::Module(module)) => module_reference(module),
            (Format::Text, BuiltinModule::Action(action)) => action_reference(action),
            (Format::Json, builtin) => to_pretty_json(&builtin.json()),
            (Format::Markdown, builtin) => markdown::page(&builtin.json()),
        }
    }
}

fn to_pretty_json(json: &serde_json::Value) -> String {
    format!("{}\n", serde_json::to_string_pretty(json).unwrap_or_default())
}

impl Modules {
    pub(super) fn run(&self) -> CommandResult {
        // This applies the project's choice of modules, and its search paths.
        super::setup::config::Config::read();
        super::setup::config::warn_about_module_settings();
        let format = self.format;
        let selected = match &self.name {
            Some(name) => {
                vec![BuiltinModule::named(name).ok_or_else(|| vec![unknown_module_error(name)])?]
            }
            None => BuiltinModule::all(),
        };
        if let Some(directory) = &self.out {
            return write_pages(directory, &selected, format);
        }
        print(&match (&selected[..], format) {
            ([builtin], _) => builtin.page(format),
            (all, Format::Text) => format_list(all),
            (all, Format::Json) => {
                to_pretty_json(&all.iter().map(|builtin| builtin.json()).collect())
            }
            (all, Format::Markdown) => markdown::index(
                all.iter().map(|builtin| (builtin.unique_name(), first_sentence(builtin.doc()))),
            ),
        });
        Ok(EXIT_DONE)
    }
}

/// Writes a page for each module, plus an index for Markdown.
fn write_pages(directory: &Path, selected: &[BuiltinModule], format: Format) -> CommandResult {
    let write_error = |path: &Path, why: std::io::Error| {
        vec![Diagnostic::input(format!("cannot write {}: {why}", path.display()))]
    };
    std::fs::create_dir_all(directory).map_err(|why| write_error(directory, why))?;
    let mut pages: Vec<(PathBuf, String)> = selected
        .iter()
        .map(|builtin| {
            (
                directory.join(format!("{}.{}", builtin.unique_name(), format.file_extension())),
                builtin.page(format),
            )
        })
        .collect();
    if format == Format::Markdown {
        let index = markdown::index(
            selected.iter().map(|builtin| (builtin.unique_name(), first_sentence(builtin.doc()))),
        );
        pages.push((directory.join("README.md"), index));
    }
    for (path, text) in &pages {
        language::files::write::write_public(path, text.as_bytes())
            .map_err(|why| write_error(path, why))?;
    }
    Ok(EXIT_DONE)
}

/// Formats one line per module: its name and the first sentence of its description.
fn format_list(all: &[BuiltinModule]) -> String {
    let width = all.iter().map(|builtin| builtin.unique_name().len()).max().unwrap_or(0);
    all.iter().fold(String::new(), |mut out, builtin| {
        let mark = match builtin {
            BuiltinModule::Module(module) if Implementation::of(module).is_original => {
                "(original) "
            }
            _ => "",
        };
        let _ = writeln!(
            out,
            "{:width$}  {mark}{}",
            builtin.unique_name(),
            first_sentence(builtin.doc())
        );
        out
    })
}

/// Returns the error for a module name that does not exist, with a spelling suggestion.
fn unknown_module_error(name: &str) -> Diagnostic {
    let module_names = MODULES.iter().map(|m| m.name).chain(standalone_actions().map(|a| a.name));
    let error = Diagnostic::input(format!("there is no module `{name}`"))
        .suggest_similar(name, module_names);
    if error.hints.is_empty() {
        error.hint("run `engine modules` to list the available modules")
    } else {
        error
    }
}

fn action_reference(action: &Action) -> String {
    let mut out = format!("ansible.builtin.{}\n\n{}\n", action.name, action.doc);
    if !action.arguments.is_empty() {
        out.push_str("\nArguments:\n");
    }
    write_arguments(&action_arguments::argument_docs(action), 2, &mut out);
    out
}

fn action_json(action: &Action) -> serde_json::Value {
    let arguments = arguments_json(&action_arguments::argument_docs(action));
    serde_json::json!({
        "name": action.name, "collection": "ansible.builtin", "description": action.doc, "arguments": arguments,
    })
}

pub(in crate::cli) fn first_sentence(doc: &str) -> String {
    let line = doc.trim().lines().next().unwrap_or_default();
    // Require a capital letter after the full stop, so that "e.g." does not end the sentence.
    let starts_sentence = |at: &usize| line[at + 2..].starts_with(char::is_uppercase);
    let end = line.match_indices(". ").map(|(at, _)| at).find(starts_sentence);
    end.map_or(line, |at| &line[..=at]).to_string()
}

/// Formats a module's reference page as text: description, arguments and examples.
fn module_reference(module: &Module) -> String {
    let mut out =
        format!("{}.{}\n\n{}\n\nArguments:\n", module.collection, module.name, module.doc.trim());
    write_arguments((module.arguments)(), 2, &mut out);
    if !module.examples.is_empty() {
        out.push_str("\nExamples:\n");
    }
    for example in module.examples {
        let arguments: serde_json::Value = serde_json::from_str(example).unwrap_or_default();
        let task = serde_json::json!([{ module.name: arguments }]);
        for line in serde_yaml::to_string(&task).unwrap_or_default().lines() {
            let _ = writeln!(out, "  {line}");
        }
    }
    out.push_str("\nImplementation:\n");
    for note in Implementation::of(module).notes {
        let _ = writeln!(out, "  {note}");
    }
    out
}

/// Appends each public argument to `out` with its type, default, choices and description, and its
/// suboptions indented below it.
fn write_arguments(arguments: &[Argument], indent: usize, out: &mut String) {
    for argument in arguments.iter().filter(|a| !a.name.starts_with('_')) {
        let mut notes = vec![argument.kind.to_string()];
        if argument.required {
            notes.push("required".into());
        }
        if let Some(default_source) = argument.default {
            notes.push(format!("default {}", format_default(default_source, argument.choices)));
        }
        if !argument.choices.is_empty() {
            notes.push(format!("one of {}", argument.choices.join(", ")));
        }
        if Support::of(argument) != Support::Implemented {
            notes.push(Support::of(argument).name().into());
        }
        if !argument.aliases.is_empty() {
            notes.push(format!("also {}", argument.aliases.join(", ")));
        }
        let _ = writeln!(out, "{:indent$}{} ({})", "", argument.name, notes.join("; "));
        for line in argument.doc.lines() {
            let _ = writeln!(out, "{:indent$}    {}", "", line.trim());
        }
        write_arguments(argument.kind.options(), indent + 4, out);
    }
}

/// Converts the Rust source of a declared default (`State::Present`, `"x".to_string()`) to the
/// value as written in a task.
fn format_default(source: &str, choices: &[&str]) -> String {
    let normalize = |word: &str| word.to_lowercase().replace(['-', '_', '.'], "");
    // Show a single-item list as the item, which tasks may also write.
    let single_item = source
        .strip_prefix("vec![")
        .and_then(|list| list.strip_suffix(']'))
        .filter(|list| !list.is_empty());
    let source = single_item.unwrap_or(source);
    if source.contains('"') {
        return source.split('"').skip(1).step_by(2).collect::<Vec<_>>().join(",");
    }
    if let Some(octal_digits) = source.split("0o").nth(1) {
        return format!("0{}", octal_digits.trim_end_matches(')'));
    }
    let (kind, last) =
        source.rsplit_once("::").map_or(("", source), |(kind, last)| (kind.trim(), last.trim()));
    match last {
        "new()" | "default()" if kind.ends_with("Map") => "{}".into(),
        "new()" if kind.ends_with("Vec") => "[]".into(),
        "new()" => String::new(),
        "vec![]" => "[]".into(),
        word if kind.is_empty() => word.to_string(),
        // A variant's name matches its choice, a prefix of the choice or, for versions, a suffix.
        // The choice may also abbreviate the name.
        word => {
            let name = normalize(word);
            let exact_match = choices.iter().find(|c| normalize(c) == name);
            let partial_match = || {
                choices
                    .iter()
                    .find(|c| normalize(c).starts_with(&name) || normalize(c).ends_with(&name))
            };
            exact_match
                .or_else(partial_match)
                .or_else(|| choices.iter().find(|c| name.starts_with(&normalize(c))))
                .map_or_else(|| word.to_lowercase(), ToString::to_string)
        }
    }
}

/// Converts arguments to JSON. Dictionaries with declared keys get nested `options` in the same
/// format.
fn arguments_json(arguments: &[Argument]) -> Vec<serde_json::Value> {
    let argument_json = |a: &Argument| {
        let mut entry = serde_json::json!({
            "name": a.name, "aliases": a.aliases, "type": a.kind.to_string(), "required": a.required,
            "default": a.default.map(|default_source| format_default(default_source, a.choices)), "choices": a.choices, "description": a.doc,
            "support": Support::of(a).name(),
        });
        if !a.kind.options().is_empty() {
            entry["options"] = arguments_json(a.kind.options()).into();
        }
        entry
    };
    arguments.iter().filter(|a| !a.name.starts_with('_')).map(argument_json).collect()
}

fn module_json(module: &Module) -> serde_json::Value {
    let arguments = arguments_json((module.arguments)());
    let examples: Vec<serde_json::Value> =
        module.examples.iter().filter_map(|text| serde_json::from_str(text).ok()).collect();
    serde_json::json!({
        "name": module.name, "collection": module.collection, "aliases": module.aliases,
        "description": module.doc.trim(), "arguments": arguments, "examples": examples,
        "implementation": Implementation::of(module),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_are_shown_as_tasks_write_them() {
        for (written, choices, expected) in [
            ("Algorithm::Sha1", &["md5", "sha1"][..], "sha1"),
            ("vec![Type::Deb]", &["deb", "deb-src"], "deb"),
            ("vec![200]", &[], "200"),
            ("[\"a\", \"b\"].map(String::from).to_vec()", &[], "a,b"),
            ("Regenerate::Full", &["never", "full_idempotence"], "full_idempotence"),
            ("Version::V4", &["ipv6", "ipv4"], "ipv4"),
            ("BodyFormat::FormUrlencoded", &["json", "form-urlencoded"], "form-urlencoded"),
            ("\"auto\".to_string()", &[], "auto"),
            ("String :: new()", &[], ""),
            ("Map::default()", &[], "{}"),
            ("Mode::Bits(0o644)", &[], "0644"),
            ("PathBuf::from(\"pacman\")", &[], "pacman"),
            ("true", &[], "true"),
        ] {
            assert_eq!(format_default(written, choices), expected, "{written}");
        }
        for module in MODULES {
            for argument in (module.arguments)() {
                let Some(source) = argument.default else { continue };
                let shown = format_default(source, argument.choices);
                let is_value = source.contains('"')
                    || ["", "[]", "{}", "true", "false"].contains(&&*shown)
                    || shown.parse::<f64>().is_ok()
                    || argument.choices.contains(&&*shown)
                    || argument.choices.is_empty()
                        && shown.chars().all(|c| c.is_lowercase() || c == '-');
                assert!(is_value, "`{}` of `{}` shows {shown}", argument.name, module.name);
            }
            let page = BuiltinModule::Module(module).page(Format::Markdown);
            assert!(!page.contains("::") || module.doc.contains("::"), "{page}");
        }
    }
}
