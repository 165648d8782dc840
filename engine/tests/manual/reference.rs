//! Generates the lists of filters, tests, lookups and settings from their declarations in the source
//! code, and checks that the manual has the current ones.

use super::{Sandbox, should_update_pages};
use crate::support::source::{SourceModule, is_word, product_modules, read_crate};
use proc_macro2::{Delimiter, TokenTree};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::path::{Path, PathBuf};

/// Separates the hand-written start of a page from its generated rest.
const MARKER: &str = "<!-- The rest of this page is generated: run the manual's tests with ENGINE_MANUAL=write. -->\n";

fn engine_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

/// Checks or updates the generated part of a page, and returns the whole page.
fn check_generated(name: &str, generated: &str) -> String {
    let path = engine_path("docs").join(name);
    let page = std::fs::read_to_string(&path).unwrap();
    let current = format!("{}{MARKER}{generated}", page.split_once(MARKER).unwrap().0);
    if should_update_pages() {
        std::fs::write(&path, &current).unwrap();
    } else {
        let diff = similar::TextDiff::from_lines(&page, &current).unified_diff().to_string();
        assert!(diff.is_empty(), "set `ENGINE_MANUAL=write` to update {name}\n{diff}");
    }
    current
}

fn children(token: &TokenTree) -> Vec<TokenTree> {
    match token {
        TokenTree::Group(group) => group.stream().into_iter().collect(),
        _ => Vec::new(),
    }
}

/// Returns the string literals among the tokens, at any depth.
fn strings(tokens: &[TokenTree]) -> Vec<String> {
    let of_token = |token: &TokenTree| match token {
        TokenTree::Literal(literal) => {
            let text = literal.to_string();
            Vec::from_iter(text.strip_prefix('"').and_then(|t| t.strip_suffix('"')).map(Into::into))
        }
        other => strings(&children(other)),
    };
    tokens.iter().flat_map(of_token).collect()
}

/// Returns the items of `const NAME: … = &[…];`, or none if the module has no such constant.
fn table(module: &SourceModule, name: &str) -> Vec<TokenTree> {
    let is_start = |pair: &[TokenTree]| is_word(&pair[0], "const") && is_word(&pair[1], name);
    let Some(start) = module.code.windows(2).position(is_start) else { return Vec::new() };
    let mut declaration = module.code[start..].iter();
    let end = declaration.position(|t| matches!(t, TokenTree::Punct(p) if p.as_char() == ';'));
    children(&module.code[start + end.unwrap() - 1])
}

/// Returns the tuples in a table.
fn rows(module: &SourceModule, name: &str) -> Vec<Vec<TokenTree>> {
    let is_tuple = |token: &&TokenTree| match token {
        TokenTree::Group(group) => group.delimiter() == Delimiter::Parenthesis,
        _ => false,
    };
    table(module, name).iter().filter(is_tuple).map(children).collect()
}

fn code_list(names: impl IntoIterator<Item = impl std::fmt::Display>) -> String {
    Vec::from_iter(names.into_iter().map(|name| format!("`{name}`"))).join(", ")
}

/// A kind of template plugin, and the tables that declare the built-in ones.
struct PluginKind {
    name: &'static str,
    heading: &'static str,
    /// The module below `template` that has the tables.
    module: &'static str,
    tables: &'static [&'static str],
    /// The topic of each submodule. The first match wins.
    topics: &'static [(&'static str, &'static str)],
}

const PLUGIN_KINDS: [PluginKind; 3] = [
    PluginKind {
        name: "filter",
        heading: "Filters",
        module: "filters",
        tables: &["FILTERS", "VALUE_FILTERS"],
        topics: &[
            ("containers", "Values, lists and dictionaries"),
            ("paths", "Paths"),
            ("text", "Text"),
            ("certificates", "Certificates and keys"),
            ("json", "JSON and YAML"),
            ("yaml", "JSON and YAML"),
            ("vaults", "Passwords and secrets"),
            ("masking", "Passwords and secrets"),
            ("passwords", "Passwords and secrets"),
            ("dates", "Dates and durations"),
            ("durations", "Dates and durations"),
            ("network", "Network addresses"),
            ("numbers", "Numbers and booleans"),
        ],
    },
    PluginKind {
        name: "test",
        heading: "Tests",
        module: "jinja_tests",
        tables: &["TESTS"],
        topics: &[("networks", "Networks"), ("jinja_tests", "Values, files and task results")],
    },
    PluginKind {
        name: "lookup",
        heading: "Lookups",
        module: "lookups",
        tables: &["LOOKUPS"],
        topics: &[
            ("lists", "Loops"),
            ("sequence", "Loops"),
            ("files", "Files on the controller"),
            ("tables", "Files on the controller"),
            ("password", "Files on the controller"),
            ("secrets", "Secret stores"),
            ("lookups", "Variables, settings, programs and URLs"),
        ],
    },
];

impl PluginKind {
    /// Returns the names of the built-in plugins by topic.
    fn names(&self, modules: &[SourceModule]) -> BTreeMap<&'static str, BTreeSet<String>> {
        let mut names = BTreeMap::<_, BTreeSet<_>>::new();
        let is_of_kind =
            |module: &&SourceModule| module.name.iter().take(2).eq(["template", self.module]);
        for module in modules.iter().filter(is_of_kind) {
            let topic = self.topics.iter().find(|(part, _)| module.name.iter().any(|n| n == part));
            for row in self.tables.iter().flat_map(|table| rows(module, table)) {
                let topic = topic.map_or("Other", |(_, topic)| topic);
                names.entry(topic).or_default().extend(strings(&row[..1]));
            }
        }
        names
    }
}

/// Reads the built-in plugins that belong to collections, by kind and short name.
fn collections(modules: &[SourceModule]) -> BTreeMap<(String, String), Vec<String>> {
    let module = modules.iter().find(|m| m.name == ["collections", "plugin_names"]).unwrap();
    let mut collections = BTreeMap::<_, Vec<_>>::new();
    for row in rows(module, "BUILT_IN") {
        let mut words = strings(&row);
        // The list of names may be another constant.
        words.extend(strings(&table(module, &row[4].to_string())));
        for name in &words[2..] {
            collections.entry((words[0].clone(), name.clone())).or_default().push(words[1].clone());
        }
    }
    collections
}

#[test]
fn filters_tests_and_lookups_are_current() {
    let modules = read_crate(&engine_path("language/src/lib.rs"));
    let collections = collections(&modules);
    let keyword_rows = modules.iter().flat_map(|module| rows(module, "KEYWORD_ARGUMENTS"));
    let keywords: BTreeMap<String, Vec<String>> =
        keyword_rows.map(|row| (strings(&row[..1]).concat(), strings(&row[1..]))).collect();
    let (mut out, mut uses) = (String::new(), Vec::new());
    for kind in &PLUGIN_KINDS {
        write!(out, "\n## {}\n", kind.heading).unwrap();
        for (topic, names) in kind.names(&modules) {
            write!(out, "\n### {topic}\n\n").unwrap();
            let mut by_collection = BTreeMap::<String, Vec<String>>::new();
            for name in names {
                let collection = collections.get(&(kind.name.to_owned(), name.clone()));
                let label = collection.map(|names| code_list(names) + ": ").unwrap_or_default();
                let entry = match keywords.get(&name) {
                    Some(arguments) if kind.name == "filter" && !arguments.is_empty() => {
                        format!("{name}({})", arguments.join(", "))
                    }
                    _ => name.clone(),
                };
                by_collection.entry(label).or_default().push(entry);
                uses.push((kind.name, name));
            }
            for (label, entries) in by_collection {
                writeln!(out, "- {label}{}", code_list(entries)).unwrap();
            }
        }
    }
    check_generated("templates.md", &out);

    // The program must know the names that were read from its source.
    let messages = uses.iter().filter_map(|(kind, name)| match *kind {
        "filter" => Some(format!("{{{{ x | {name} }}}}")),
        "test" if name.starts_with(char::is_alphabetic) => Some(format!("{{{{ x is {name} }}}}")),
        _ => None,
    });
    let tasks = Vec::from_iter(messages.map(|msg| serde_json::json!({"debug": {"msg": msg}})));
    assert!(tasks.len() > 250 && uses.contains(&("lookup", "env".to_owned())), "{uses:?}");
    let playbook = serde_json::json!([{"hosts": "all", "vars": {"x": 1}, "tasks": tasks}]);
    let mut sandbox = Sandbox::new();
    sandbox.write("site.yaml", &[&playbook.to_string()]);
    let output = sandbox.run("engine check site.yaml");
    assert_eq!(sandbox.code, 0, "{output}");
}

/// Returns the environment variables with this prefix that the modules name.
fn variables<'a>(
    modules: impl Iterator<Item = &'a SourceModule>,
    prefix: &str,
) -> BTreeSet<String> {
    let is_variable = |text: &String| {
        text.starts_with(prefix)
            && !text.ends_with('_')
            && text.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_')
    };
    modules.flat_map(|module| strings(&module.code)).filter(is_variable).collect()
}

#[test]
fn settings_are_current() {
    /// `engine` sets these for its own processes and builds, or only debug builds read them, or they
    /// belong to the GitLab template.
    const INTERNAL: [&str; 10] = [
        "ENGINE_DIRECTORY",
        "ENGINE_ENVIRONMENT",
        "ENGINE_INVENTORY",
        "ENGINE_PLAYBOOK",
        "ENGINE_COMPLETE",
        "ENGINE_AGENT_BUILD_ID",
        "ENGINE_ASKPASS",
        "ENGINE_ASSUME_FAR",
        "ENGINE_BUILD_VERSION",
        "ENGINE_TEST_WEAK_FINGERPRINTS",
    ];
    let crates = std::fs::read_dir(engine_path("")).unwrap().map(|entry| entry.unwrap().path());
    let crates = crates.chain([engine_path("")]);
    let modules = Vec::from_iter(crates.flat_map(|path| product_modules(&path.join("src"))));
    let is_in = |module: &SourceModule, part: &str| module.name.iter().any(|name| name == part);

    // These modules read a plugin's own options, or name settings that have no effect.
    let readers = modules.iter().filter(|module| {
        !["lookups", "clouds", "unsupported", "offline", "sops"].iter().any(|p| is_in(module, p))
            && module.name != ["cli", "ansible", "settings"]
    });
    let mut read = variables(readers, "ANSIBLE_");
    assert!(read.contains("ANSIBLE_FORKS"), "{read:?}");

    let mut sections = BTreeMap::<&str, BTreeSet<String>>::new();
    for line in include_str!("../../src/cli/ansible/settings.tsv").lines() {
        let [_, kind, keys, names, _] = Vec::from_iter(line.splitn(5, '\t'))[..] else {
            panic!("{line}")
        };
        let name = names.split(',').find(|name| read.contains(*name));
        let key = keys.split(',').next_back().and_then(|key| key.split_once('.'));
        if let (Some(name), Some((section, key))) = (name, key) {
            let row = format!("| `{key}` | `{name}` | {kind} |\n");
            sections.entry(section).or_default().insert(row);
        }
    }
    let mut out = String::new();
    for (section, rows) in sections {
        write!(out, "\n### `[{section}]`\n\n| Key | Variable | Type |\n|---|---|---|\n").unwrap();
        out.extend(rows);
    }
    let page = check_generated("settings.md", &out);

    read.extend(variables(modules.iter(), "ENGINE_"));
    read.retain(|name| !page.contains(&format!("`{name}`")) && !INTERNAL.contains(&name.as_str()));
    assert_eq!(read, BTreeSet::new(), "describe these variables in settings.md");
}
