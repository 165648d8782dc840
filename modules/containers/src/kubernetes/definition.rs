//! Loads a task's object definitions and converts them to the form that the server stores.

use super::config::parse_yaml_documents;
use super::object::Args;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use host::Host;
use host::overlay::creators::HostObject;
use protocol::model::resource::ResourceId;
use protocol::model::resource::naming::TaskArguments;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use serde_json::{Value as Json, json};
use std::collections::BTreeMap;

/// Returns the task's object definitions.
pub(super) fn load_definitions(args: &Args, host: &mut Host) -> Result<Vec<Json>, ModuleError> {
    let mut found = Vec::new();
    match (&args.resource_definition, &args.src) {
        (Some(_), Some(_)) => {
            return Err(ModuleError::failed(
                "parameters are mutually exclusive: resource_definition|src",
            ));
        }
        (Some(given), None) => found = inline_definitions(given)?,
        (None, Some(path)) => {
            let Some(bytes) = host.files().read(path)? else {
                return Err(match host.pending_creator(HostObject::Path(path)) {
                    Some(why) => {
                        ModuleError::Unknown(format!("the file {} ({why})", path.display()))
                    }
                    None => ModuleError::failed(format!(
                        "Error loading resource_definition: {} does not exist on the host",
                        path.display()
                    )),
                });
            };
            found = parse_documents(&String::from_utf8_lossy(&bytes), &path.display().to_string())?;
        }
        (None, None) => {
            let (Some(kind), Some(_)) =
                (&args.kind, args.name.as_ref().or(args.generate_name.as_ref()))
            else {
                return Err(Failure::new("k8s: no object is defined")
                    .hint("set `definition`, `src`, or `kind` and `name`")
                    .into());
            };
            found.push(json!({"apiVersion": args.api_version, "kind": kind, "metadata": {"name": args.name}}));
        }
    }
    Ok(found.into_iter().flat_map(expand_list).filter(|document| !document.is_null()).collect())
}

fn parse_documents(text: &str, origin: &str) -> Result<Vec<Json>, ModuleError> {
    parse_yaml_documents(text).map_err(|why| ModuleError::failed(format!("{origin}: {why}")))
}

/// Returns the documents in the argument `resource_definition`.
fn inline_definitions(given: &Value) -> Result<Vec<Json>, ModuleError> {
    let mut found = Vec::new();
    let given = given.reveal();
    for item in given.as_list().unwrap_or(std::slice::from_ref(given)) {
        match item.reveal() {
            Value::Str(text) => found.extend(parse_documents(text, "resource_definition")?),
            item => found.push(item.reveal_deep().to_json()),
        }
    }
    Ok(found)
}

/// Returns the objects that a task's arguments name. A plan also shows the default namespace, which
/// only the host knows.
pub(super) fn named_objects(task: &TaskArguments) -> Vec<ResourceId> {
    let definitions = match task.get("resource_definition") {
        // The plan reports a definition that cannot be read.
        Some(given) => inline_definitions(given).unwrap_or_default(),
        None => vec![json!({})],
    };
    let identify = |definition: Json| {
        let value = |field: &Json, argument| {
            non_empty_string(field).or_else(|| task.text(argument).map(str::to_owned))
        };
        let metadata = &definition["metadata"];
        let (kind, name) = (value(&definition["kind"], "kind")?, value(&metadata["name"], "name")?);
        let namespace = value(&metadata["namespace"], "namespace");
        let prefix = namespace.map(|namespace| namespace + "/").unwrap_or_default();
        Some(ResourceId::named(&kind, prefix + &name))
    };
    definitions.into_iter().flat_map(expand_list).filter_map(identify).collect()
}

/// Returns the items of a `…List` document, filling in the `kind` and `apiVersion` that they omit;
/// any other document is returned alone.
fn expand_list(document: Json) -> Vec<Json> {
    let kind = document["kind"].as_str().and_then(|kind| kind.strip_suffix("List"));
    let (Some(kind), Some(items)) = (kind, document["items"].as_array()) else {
        return vec![document];
    };
    let complete_item = |item: &Json| {
        let mut item = item.clone();
        if !kind.is_empty() && item["kind"].is_null() {
            item["kind"] = kind.into();
            item["apiVersion"] = document["apiVersion"].clone();
        }
        item
    };
    items.iter().map(complete_item).collect()
}

/// Returns the JSON string, or `None` if it is empty or not a string.
pub(super) fn non_empty_string(json: &Json) -> Option<String> {
    json.as_str().filter(|text| !text.is_empty()).map(str::to_string)
}

/// Returns the name suffix for `append_hash`: ten characters of the content's SHA-256, with those
/// that could form words replaced.
pub(super) fn name_hash_suffix(kind: &str, name: &str, definition: &Json) -> String {
    let sorted = |value: &Json| {
        value
            .as_object()
            .map(|all| all.iter().collect::<BTreeMap<_, _>>())
            .map_or_else(|| json!(""), |all| json!(all))
    };
    let mut content = BTreeMap::from([
        ("data", sorted(&definition["data"])),
        ("kind", json!(kind)),
        ("name", json!(name)),
    ]);
    if kind == "Secret" {
        content.insert("type", json!(definition["type"].as_str().unwrap_or_default()));
    }
    // Include these fields only if present, so that they do not affect the hash of other objects.
    let extra_data_key = if kind == "Secret" { "stringData" } else { "binaryData" };
    if definition[extra_data_key].as_object().is_some_and(|content| !content.is_empty()) {
        content.insert(extra_data_key, sorted(&definition[extra_data_key]));
    }
    let mut ascii = String::new();
    for c in json!(content).to_string().chars() {
        match c {
            ' '..='~' => ascii.push(c),
            _ => ascii
                .extend(c.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}"))),
        }
    }
    let hex = formats::digest::hex("sha256", ascii.as_bytes()).unwrap_or_default();
    let encode_hash_char =
        |c: char| "013ae".find(c).and_then(|at| "ghkmt".chars().nth(at)).unwrap_or(c);
    hex.chars().take(10).map(encode_hash_char).collect()
}

/// Moves a Secret's `stringData` into `data`, Base64-encoded. The server does not track ownership
/// of `stringData`, so a key that is dropped from it would never be deleted.
pub(super) fn encode_string_data(
    kind: &str,
    title: &str,
    body: &mut Json,
) -> Result<(), ModuleError> {
    if kind != "Secret" || !body["stringData"].is_object() {
        return Ok(());
    }
    let string_data =
        body.as_object_mut().and_then(|body| body.shift_remove("stringData")).unwrap_or_default();
    for (key, value) in string_data.as_object().into_iter().flatten() {
        let Some(text) = value.as_str() else {
            let failure =
                Failure::new(format!("Secret {title}: `stringData.{key}` must be a string"));
            return Err(failure.hint("quote the value").into());
        };
        if !body["data"].is_object() {
            body["data"] = json!({});
        }
        body["data"][key] = STANDARD.encode(text).into();
    }
    Ok(())
}

/// Redacts the values of the Secret `body`, plain and Base64, from a message of the server.
pub(super) fn redact_secret_values(message: &str, body: &Json) -> String {
    let mut content = Vec::new();
    for value in ["data", "stringData"]
        .iter()
        .flat_map(|part| body[part].as_object().into_iter().flatten())
        .map(|(_, value)| value)
    {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_string);
        content.extend(STANDARD.decode(&text).ok().and_then(|plain| String::from_utf8(plain).ok()));
        content.push(text);
    }
    content.sort_by_key(|text| std::cmp::Reverse(text.len()));
    let redact = |redacted: String, text: &String| match text.trim() {
        "" => redacted,
        // A short value would also match inside unrelated words.
        short if short.len() < 4 => redacted
            .replace(&format!("Value:{short}}}"), "Value:(sensitive)}")
            .replace(&format!("{short:?}"), "(sensitive)"),
        long => redacted.replace(long, "(sensitive)"),
    };
    content.iter().fold(message.to_string(), redact)
}
