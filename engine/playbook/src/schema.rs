//! JSON Schemas for playbooks, task files and inventories, generated from the engine's own keyword
//! and module definitions.

use super::controller_actions::{RAW_PARAMS, standalone_actions};
use super::keywords::{Owner, ValueType, keyword_types};
use modules::registry::MODULES;
use protocol::arguments::Argument;
use serde_json::{Map, Value, json};

/// The JSON Schema dialect, as supported by editors.
const DIALECT: &str = "https://json-schema.org/draft/2020-12/schema";

/// Returns the JSON Schema of a playbook.
pub fn playbook() -> Value {
    let play = json!({"anyOf": [{"$ref": "#/$defs/play"}, {"$ref": "#/$defs/import"}]});
    root_schema("Playbook", json!({"type": "array", "items": play}))
}

/// Returns the JSON Schema of a task or handler file.
pub fn tasks() -> Value {
    root_schema("Tasks", json!({"type": ["array", "null"], "items": {"$ref": "#/$defs/item"}}))
}

/// Returns the JSON Schema of a YAML inventory.
pub fn inventory() -> Value {
    let hosts =
        json!({"type": ["object", "null"], "additionalProperties": {"$ref": "#/$defs/vars"}});
    let groups =
        json!({"type": ["object", "null"], "additionalProperties": {"$ref": "#/$defs/group"}});
    let group = json!({
        "type": ["object", "null"],
        "properties": {"hosts": hosts, "children": groups, "vars": {"$ref": "#/$defs/vars"}},
        "additionalProperties": false,
    });
    json!({
        "$schema": DIALECT, "title": "Inventory", "type": "object",
        "additionalProperties": {"$ref": "#/$defs/group"},
        "$defs": {"group": group, "vars": {"type": ["object", "null"]}},
    })
}

/// Returns a complete JSON Schema with this title, the keys of `top`, and the definitions of plays,
/// roles, blocks and tasks.
fn root_schema(title: &str, top: Value) -> Value {
    let mut defs = shared_definitions();
    defs.insert("play".into(), keywords_object_schema(Owner::Play, &["hosts"]));
    defs.insert("import".into(), import_playbook_schema());
    defs.insert("role".into(), role_entry_schema());
    defs.insert("block".into(), keywords_object_schema(Owner::Block, &["block"]));
    defs.insert("task".into(), task_entry_schema());
    let item = json!({"if": {"required": ["block"]}, "then": {"$ref": "#/$defs/block"}, "else": {"$ref": "#/$defs/task"}});
    defs.insert("item".into(), item);
    let mut schema = json!({"$schema": DIALECT, "title": title, "$defs": defs});
    if let (Some(schema), Value::Object(top)) = (schema.as_object_mut(), top) {
        schema.extend(top);
    }
    schema
}

/// Returns the value schemas shared by keywords and arguments. A template is allowed wherever a
/// string is.
fn shared_definitions() -> Map<String, Value> {
    let reference = |name: &str| json!({"$ref": format!("#/$defs/{name}")});
    let schemas = [
        ("template", json!({"type": "string", "pattern": r"\{[{%]"})),
        ("text", json!({"type": ["string", "number", "boolean", "null"]})),
        (
            "flag",
            json!({"anyOf": [{"type": ["boolean", "null"]}, {"enum": [0, 1]}, {"type": "string", "pattern": "^(?i:yes|no|true|false|on|off|y|n|t|f|0|1)$"}, reference("template")]}),
        ),
        (
            "number",
            json!({"anyOf": [{"type": ["number", "null"]}, {"type": "string", "pattern": r"^\s*-?[0-9.]+%?\s*$"}, reference("template")]}),
        ),
        (
            "texts",
            json!({"anyOf": [reference("text"), {"type": "array", "items": reference("text")}]}),
        ),
        ("table", json!({"anyOf": [{"type": ["object", "null"]}, reference("template")]})),
        (
            "tables",
            json!({"anyOf": [reference("table"), {"type": "array", "items": reference("table")}]}),
        ),
        ("items", json!({"type": ["array", "null"], "items": reference("item")})),
        (
            "vars",
            json!({"type": ["object", "null"], "propertyNames": {"pattern": "^[A-Za-z_][A-Za-z0-9_]*$"}}),
        ),
    ];
    schemas.into_iter().map(|(name, schema)| (name.to_owned(), schema)).collect()
}

/// Returns the JSON Schema of a keyword's value.
fn keyword_value_schema(name: &str, value_type: ValueType) -> Value {
    let reference = |name: &str| json!({"$ref": format!("#/$defs/{name}")});
    match (name, value_type) {
        ("tasks" | "pre_tasks" | "post_tasks" | "handlers" | "block" | "rescue" | "always", _) => {
            reference("items")
        }
        ("vars", _) => reference("vars"),
        ("roles", _) => {
            json!({"type": ["array", "null"], "items": {"anyOf": [{"type": "string"}, reference("role")]}})
        }
        (_, ValueType::Any) => json!(true),
        (_, ValueType::Text) => reference("text"),
        (_, ValueType::Boolean) => reference("flag"),
        (_, ValueType::Number) => reference("number"),
        (_, ValueType::Dict) => reference("table"),
        (_, ValueType::DictOrList) => reference("tables"),
        (_, ValueType::List) => json!({"type": ["array", "null"]}),
        (_, ValueType::TextOrList) => reference("texts"),
        (_, ValueType::TextOrDict) => {
            json!({"anyOf": [reference("text"), {"type": "object", "additionalProperties": reference("text")}]})
        }
    }
}

/// Returns the JSON Schema of each keyword that `owner` accepts, by name.
fn keyword_schemas(owner: Owner) -> Map<String, Value> {
    keyword_types(owner)
        .map(|(name, schema)| (name.to_owned(), keyword_value_schema(name, schema)))
        .collect()
}

/// Returns the JSON Schema of a dictionary with only the keywords of `owner`.
fn keywords_object_schema(owner: Owner, required: &[&str]) -> Value {
    json!({"type": "object", "properties": keyword_schemas(owner), "required": required, "additionalProperties": false})
}

/// Returns the JSON Schema of an `import_playbook` entry.
fn import_playbook_schema() -> Value {
    let required_alternatives = ["import_playbook", "ansible.builtin.import_playbook"]
        .map(|name| json!({"required": [name]}));
    json!({"type": "object", "properties": keyword_schemas(Owner::Import), "anyOf": required_alternatives, "additionalProperties": false})
}

/// Returns the JSON Schema of a role entry. Any key that is not a keyword is a parameter.
fn role_entry_schema() -> Value {
    let required_alternatives = ["role", "name"].map(|name| json!({"required": [name]}));
    json!({"type": "object", "properties": keyword_schemas(Owner::Role), "anyOf": required_alternatives})
}

/// Returns the JSON Schema of a task: keywords and one module. Modules that are not built in are
/// allowed by fully qualified name.
fn task_entry_schema() -> Value {
    let mut all = keyword_schemas(Owner::Handler);
    all.extend(keyword_schemas(Owner::Task));
    for module in MODULES {
        let arguments = module_argument_schemas((module.arguments)());
        let qualified_name = format!("{}.{}", module.collection, module.name);
        for name in std::iter::once(module.name)
            .chain(module.aliases.iter().copied())
            .chain([qualified_name.as_str()])
        {
            all.insert(
                name.to_owned(),
                json!({"description": module.doc.trim(), "anyOf": arguments}),
            );
        }
    }
    for action in standalone_actions() {
        let properties: Map<String, Value> = action
            .arguments
            .iter()
            .filter(|name| **name != RAW_PARAMS)
            .map(|name| (name.to_string(), json!(true)))
            .collect();
        let object = json!({"type": "object", "properties": properties, "additionalProperties": properties.is_empty()});
        let schema =
            json!({"description": action.doc, "anyOf": [object, {"type": ["string", "null"]}]});
        all.insert(action.name.to_owned(), schema.clone());
        all.insert(format!("ansible.builtin.{}", action.name), schema);
    }
    let pattern_properties =
        json!({"^with_": true, "^[a-z_0-9]+\\.[a-z_0-9]+\\.[a-z_0-9.]+$": true});
    json!({"type": "object", "properties": all, "patternProperties": pattern_properties, "additionalProperties": false})
}

/// Returns the `anyOf` alternatives for a module's arguments: a dictionary, or one string.
fn module_argument_schemas(declared: &[Argument]) -> Value {
    json!([arguments_object_schema(declared), {"type": ["string", "null"]}])
}

/// Returns the JSON Schema of a dictionary with only these arguments and their aliases.
fn arguments_object_schema(declared: &[Argument]) -> Value {
    let mut properties = Map::new();
    for argument in declared.iter().filter(|argument| !argument.name.starts_with('_')) {
        let mut schema = match argument.kind.options() {
            [] => argument_type_schema(&argument.kind.to_string(), argument.choices),
            // Besides a dictionary or a list of dictionaries, a template or a name is allowed.
            options => {
                json!({"anyOf": [arguments_object_schema(options), {"type": "array", "items": {"anyOf": [arguments_object_schema(options), {"type": "string"}]}}, {"type": ["string", "null"]}]})
            }
        };
        if let Some(schema) = schema.as_object_mut() {
            schema.insert("description".into(), json!(argument.doc.trim()));
        }
        for name in std::iter::once(&argument.name).chain(argument.aliases) {
            properties.insert(name.to_string(), schema.clone());
        }
    }
    json!({"type": "object", "properties": properties, "additionalProperties": false})
}

/// Returns the JSON Schema of an argument of this type name, or with these choices.
fn argument_type_schema(kind: &str, choices: &[&str]) -> Value {
    if !choices.is_empty()
        && !choices.iter().any(|choice| matches!(*choice, "true" | "false" | "yes" | "no"))
    {
        return json!({"anyOf": [{"enum": choices}, {"$ref": "#/$defs/template"}, {"type": ["array", "null"]}]});
    }
    match kind {
        "boolean" => json!({"$ref": "#/$defs/flag"}),
        "integer" | "number" | "float" => json!({"$ref": "#/$defs/number"}),
        "string" | "path" => json!({"$ref": "#/$defs/text"}),
        _ => json!({}),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn references<'v>(value: &'v Value, found: &mut Vec<&'v str>) {
        match value {
            Value::Object(map) => {
                found.extend(map.get("$ref").and_then(Value::as_str));
                map.values().for_each(|value| references(value, found));
            }
            Value::Array(items) => items.iter().for_each(|item| references(item, found)),
            _ => {}
        }
    }

    #[test]
    fn every_reference_resolves() {
        for schema in [playbook(), tasks(), inventory()] {
            let mut found = Vec::new();
            references(&schema, &mut found);
            assert!(!found.is_empty());
            for reference in found {
                assert!(schema.pointer(reference.trim_start_matches('#')).is_some(), "{reference}");
            }
        }
    }

    #[test]
    fn modules_and_keywords_include_their_arguments() {
        let schema = playbook();
        let task = &schema["$defs"]["task"]["properties"];
        let file = &task["ansible.builtin.file"]["anyOf"][0]["properties"];
        assert_eq!(file["owner"]["$ref"], "#/$defs/text");
        assert_eq!(
            file["state"]["anyOf"][0]["enum"][0],
            modules::registry::find("file")
                .map(|m| (m.arguments)())
                .and_then(|arguments| {
                    arguments
                        .iter()
                        .find(|argument| argument.name == "state")
                        .map(|argument| argument.choices[0])
                })
                .unwrap_or_default()
        );
        assert_eq!(task["become"]["$ref"], "#/$defs/flag");
        assert!(
            task["hosts"].is_null() && !schema["$defs"]["play"]["properties"]["hosts"].is_null()
        );
        let flags = &task["iptables"]["anyOf"][0]["properties"]["tcp_flags"]["anyOf"][0];
        assert!(
            !flags["properties"]["flags_set"].is_null() && flags["additionalProperties"] == false,
            "{flags}"
        );
        assert!(!task["assert"]["anyOf"][0]["properties"]["that"].is_null());
    }
}
