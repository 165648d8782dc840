//! Documentation fragments: shared documentation in a collection's `doc_fragments`, referenced by
//! `extends_documentation_fragment`.

use super::catalog::parse_yaml;
use super::python;
use playbook::library::{all_collection_roots, ansible_installation, collection_directories};
use serde_json::{Map, Value as Json};
use std::path::{Path, PathBuf};

/// Merges the fragments named in `extends_documentation_fragment` into `doc`. Adds a note for each
/// fragment that is not installed.
pub(super) fn merge_fragments(doc: &mut Map<String, Json>, base_path: &Path) {
    let fragment_names = match doc.remove("extends_documentation_fragment") {
        Some(Json::String(text)) => text.split(',').map(|name| name.trim().to_owned()).collect(),
        Some(Json::Array(names)) => {
            names.iter().filter_map(|name| Some(name.as_str()?.trim().to_owned())).collect()
        }
        _ => Vec::new(),
    };
    for name in fragment_names {
        match read_fragment(&name, base_path) {
            Some(Json::Object(fragment)) => merge(doc, fragment),
            _ => {
                let note =
                    format!("More options are documented in {name}, which is not installed.");
                merge(doc, Map::from_iter([("notes".to_owned(), Json::Array(vec![note.into()]))]));
            }
        }
    }
}

/// Reads a fragment named like `files` or `namespace.collection.name`, optionally followed by a
/// section.
fn read_fragment(name: &str, base_path: &Path) -> Option<Json> {
    let parts: Vec<&str> = name.split('.').collect();
    let (file, section) = match parts[..] {
        [namespace, collection, file, ref section @ ..] => {
            let relative_path: PathBuf = ["plugins", "doc_fragments"].iter().collect();
            let collection_dirs =
                collection_directories(&format!("{namespace}.{collection}"), base_path).into_iter();
            // This includes the collections next to an installed ansible-core.
            let fallback_dirs = all_collection_roots(base_path)
                .into_iter()
                .map(|root| root.join("ansible_collections").join(namespace).join(collection));
            let file = collection_dirs
                .chain(fallback_dirs)
                .map(|directory| directory.join(&relative_path).join(format!("{file}.py")))
                .find(|path| path.is_file())?;
            (file, section.first().copied())
        }
        [file, ref section @ ..] => (
            ansible_installation()?
                .package
                .join("plugins/doc_fragments")
                .join(format!("{file}.py")),
            section.first().copied(),
        ),
        [] => return None,
    };
    let text = std::fs::read_to_string(&file).ok()?;
    parse_yaml(
        &file,
        &python::string_constant(&text, &section.unwrap_or("documentation").to_uppercase())?,
    )
}

/// Merges a fragment into `doc`. Values already in `doc` take precedence.
fn merge(doc: &mut Map<String, Json>, fragment: Map<String, Json>) {
    for (name, fragment_value) in fragment {
        let Some(doc_value) = doc.get_mut(&name) else {
            doc.insert(name, fragment_value);
            continue;
        };
        match (doc_value, fragment_value) {
            (Json::Object(doc_value), Json::Object(fragment_value)) => {
                merge(doc_value, fragment_value)
            }
            (doc_value, Json::Array(fragment_value))
                if matches!(name.as_str(), "notes" | "requirements" | "seealso") =>
            {
                let before = match doc_value.take() {
                    Json::Array(items) => items,
                    single => vec![single],
                };
                *doc_value = before.into_iter().chain(fragment_value).collect();
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn own_documentation_overrides_fragments() {
        let Json::Object(mut doc) =
            json!({"options": {"a": {"type": "str"}}, "notes": "One.", "description": "Own."})
        else {
            panic!("not an object")
        };
        let Json::Object(more) = json!({"options": {"a": {"type": "int", "default": 1}, "b": {}}, "notes": ["Two."], "description": ["x"], "author": "n"})
        else {
            panic!("not an object")
        };
        merge(&mut doc, more);
        let merged = json!({"options": {"a": {"type": "str", "default": 1}, "b": {}}, "notes": ["One.", "Two."], "description": "Own.", "author": "n"});
        assert_eq!(Json::Object(doc), merged);
    }
}
