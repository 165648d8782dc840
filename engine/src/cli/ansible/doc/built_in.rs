//! Documents the built-in modules in the format of `ansible-doc --json`.

use crate::cli::modules::BuiltinModule;
use serde_json::{Map, Value as Json, json};

/// Returns a built-in module's documentation in the form of `ansible-doc --json`.
pub(super) fn documentation(builtin: BuiltinModule) -> Json {
    let spec = builtin.json();
    let text = |name: &str| spec[name].as_str().unwrap_or_default();
    let qualified_name = full_name(builtin);
    let options: Map<String, Json> = spec["arguments"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|argument| {
            Some((argument["name"].as_str()?.to_owned(), option_entry(argument)))
        })
        .collect();
    let examples: String = spec["examples"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|arguments| {
            serde_yaml::to_string(&json!([{ qualified_name.as_str(): arguments }]))
                .unwrap_or_default()
        })
        .collect::<Vec<_>>()
        .join("\n");
    json!({
        "doc": {
            "collection": text("collection"),
            "description": text("description").lines().map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>(),
            "filename": executable_path(),
            "has_action": matches!(builtin, BuiltinModule::Action(_)),
            "module": text("name"),
            "options": options,
            "plugin_name": qualified_name,
            "short_description": summary(builtin),
        },
        "examples": if examples.is_empty() { Json::Null } else { examples.into() },
        "metadata": null,
        "return": null,
    })
}

/// Returns a built-in module's fully qualified name.
pub(super) fn full_name(builtin: BuiltinModule) -> String {
    match builtin {
        BuiltinModule::Module(module) => format!("{}.{}", module.collection, module.name),
        BuiltinModule::Action(action) => format!("ansible.builtin.{}", action.name),
    }
}

/// Returns the first sentence of a built-in module's description, without the full stop.
pub(super) fn summary(builtin: BuiltinModule) -> String {
    crate::cli::modules::first_sentence(builtin.doc()).trim_end_matches('.').to_owned()
}

/// Returns the path of this executable, which `ansible-doc` shows as the file of built-in modules.
pub(super) fn executable_path() -> String {
    std::env::current_exe().map_or_else(|_| "engine".to_owned(), |path| path.display().to_string())
}

/// Converts an argument to an option entry, using Ansible's names for its type and default.
fn option_entry(argument: &Json) -> Json {
    let kind = argument["type"].as_str().unwrap_or("any");
    let ansible_type = match kind.trim_start_matches("list of ") {
        "string" => "str",
        "boolean" => "bool",
        "integer" => "int",
        "number" => "float",
        "dictionary" => "dict",
        "path" => "path",
        _ => "raw",
    };
    let is_list = kind.starts_with("list of ");
    let mut option = Map::new();
    let mut set_field = |name: &str, value: Json| _ = option.insert(name.to_owned(), value);
    set_field("type", if is_list { "list" } else { ansible_type }.into());
    if is_list {
        set_field("elements", ansible_type.into());
    }
    let description = argument["description"].as_str().unwrap_or_default().trim();
    set_field(
        "description",
        json!([description.lines().map(str::trim).collect::<Vec<_>>().join(" ")]),
    );
    if argument["required"] == json!(true) {
        set_field("required", true.into());
    }
    if let Some(default) = argument["default"].as_str() {
        set_field("default", parse_default(default, if is_list { "list" } else { ansible_type }));
    }
    for name in ["aliases", "choices"] {
        if argument[name].as_array().is_some_and(|words| !words.is_empty()) {
            set_field(name, argument[name].clone());
        }
    }
    if let Some(suboptions) = argument["options"].as_array() {
        let suboptions: Map<String, Json> = suboptions
            .iter()
            .filter_map(|suboption| {
                Some((suboption["name"].as_str()?.to_owned(), self::option_entry(suboption)))
            })
            .collect();
        set_field("suboptions", suboptions.into());
    }
    Json::Object(option)
}

/// Parses a default, which declarations store as a string, into JSON of the Ansible type `kind`. A
/// `dict` is always empty.
fn parse_default(text: &str, kind: &str) -> Json {
    let as_string = || json!(text);
    match kind {
        "list" if matches!(text, "" | "[]") => json!([]),
        "list" => text.split(',').collect(),
        "dict" => json!({}),
        "bool" => text.parse::<bool>().map_or_else(|_| as_string(), Json::from),
        "int" => text.parse::<i64>().map_or_else(|_| as_string(), Json::from),
        "float" => text.parse::<f64>().map_or_else(|_| as_string(), Json::from),
        _ => as_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn modules_are_documented_as_in_ansible() {
        let copy = documentation(BuiltinModule::named("copy").expect("it is there"));
        assert_eq!(copy["doc"]["plugin_name"], json!("ansible.builtin.copy"));
        let option = |name: &str| copy["doc"]["options"][name].clone();
        assert_eq!(option("dest")["required"], json!(true));
        assert_eq!(
            (&option("backup")["type"], &option("backup")["default"]),
            (&json!("bool"), &json!(false))
        );
        let apt = documentation(BuiltinModule::named("apt").expect("it is there"));
        let name = &apt["doc"]["options"]["name"];
        assert_eq!((&name["type"], &name["elements"]), (&json!("list"), &json!("str")));
        for builtin in BuiltinModule::all() {
            let documented = documentation(builtin);
            assert!(
                documented["doc"]["short_description"]
                    .as_str()
                    .is_some_and(|text| !text.is_empty()),
                "{documented}"
            );
            assert!(documented["doc"]["options"].is_object());
        }
    }
}
