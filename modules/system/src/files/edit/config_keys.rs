//! The `config_keys` module: sets and removes keys in a TOML or JSON file that a program has generated.

use formats::json_numbers;
use formats::key_document::{Document, Format, KeyPath};
use host::Host;
use host::files::{Content, DesiredPath};
use host::ledger::FilePart;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::path::PathBuf;

protocol::choices! {
    pub enum Syntax { Toml = "toml", Json = "json" }
}

contract::arguments! {
    pub struct Args {
        /// The file to edit. It must exist.
        path ["dest"]: PathBuf,
        /// The values, by dotted path such as `p2p.laddr`. Put a name that contains a dot in double quotes. A
        /// number selects a list item. A dictionary sets the keys that it has, and leaves the others.
        set: Map = Map::default(),
        /// The dotted paths of the keys to remove.
        remove: Vec<String> = Vec::new(),
        /// The file's syntax. Defaults to its extension.
        format: Option<Syntax>,
        /// If true, back up the file before changing it.
        backup: bool = false,
        /// A command that checks the new file before it is put in place. `%s` is its path.
        validate: Option<String>,
    } with file attributes
}

contract::module! {
    name: "config_keys", collection: "engine", aliases: [], effects: Local,
    foresight: Edits,
    traits: [writes_file_content, writes_companion_files],
    resources: |task| task.resources(Kind::File, "{path}").edited(),
    doc: "Sets and removes keys in a TOML or JSON file, such as the settings that a node has generated. \
          The other keys, their order and TOML's comments stay. JSON is laid out again with its own indentation.\n\n\
          A key keeps its type: `\"26656\"` becomes a number if the file has a number, and the reverse. Any other \
          change of type is an error, and so is a null in TOML. A key that the file lacks is added.\n\n\
          Drift compares only the declared keys. Prune removes the keys that the task has added. An undo restores \
          the keys that it has changed, even if a program has changed others since.",
    examples: [
        r#"{"path": "/var/lib/chain/config/config.toml", "set": {"p2p.pex": false, "rpc": {"cors_allowed_origins": ["*"]}}, "remove": ["fastsync"]}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let (format, shown) = (format_of(args)?, args.path.display());
    let path = host.follow_symlink(&args.path)?;
    let Some(bytes) = host.files().read(&path)? else {
        let failure = Failure::new(format!("{shown} does not exist"));
        return Err(failure
            .hint("generate it in an earlier task, or write the whole file with `copy`")
            .into());
    };
    let before = String::from_utf8(bytes)
        .map_err(|_| ModuleError::failed(format!("{shown} is not UTF-8")))?;
    let original = Document::parse(format, &before)
        .map_err(|reason| ModuleError::failed(format!("{shown} cannot be parsed: {reason}")))?;

    let mut settings = Vec::new();
    for (name, value) in &args.set {
        collect_settings(
            KeyPath::parse(&name.to_string()).map_err(ModuleError::failed)?,
            value,
            &mut settings,
        );
    }
    let removals = args.remove.iter().map(|name| KeyPath::parse(name).map_err(ModuleError::failed));
    let removals = removals.collect::<Result<Vec<_>, _>>()?;
    let mut document = original.clone();
    let error = |key: &KeyPath, reason: String| {
        ModuleError::failed(format!("cannot change `{key}` in {shown}: {reason}"))
    };
    for (key, value) in &settings {
        let value = match document.get(key) {
            Some(old) if !value.is_null() => json_numbers::with_type_of(old, value.clone())
                .map_err(|reason| error(key, format!("it {reason}")))?,
            _ => value.clone(),
        };
        document.put(key, Some(&value)).map_err(|reason| error(key, reason))?;
    }
    for key in &removals {
        document.put(key, None).map_err(|reason| error(key, reason))?;
    }
    if let Some((key, _)) = settings.iter().find(|(key, _)| document.get(key).is_none()) {
        return Err(error(key, "the task both sets and removes it".into()));
    }

    for (key, _) in &settings {
        host.declare_part(&path, &before, &FilePart::key(format, key))?;
    }
    let keys = settings.iter().map(|(key, _)| key).chain(&removals);
    let changed: Vec<&KeyPath> =
        keys.filter(|key| document.get(key) != original.get(key)).collect();
    host.record_key_edit(format, &document, &changed);
    let text = if changed.is_empty() { before } else { document.to_text() };
    let desired = DesiredPath { follow: true, ..args.desired() };
    let backup = host.write_file(
        &path,
        Content::of(text.into_bytes()),
        desired,
        args.backup,
        args.validate.as_deref(),
    )?;
    let changed: Vec<String> = changed.iter().map(ToString::to_string).collect();
    let outcome = Outcome::new().with("path", shown.to_string()).with("changed_keys", changed);
    let outcome = host.with_backup_file(outcome, backup);
    host.with_path_info(&path, outcome)
}

fn format_of(args: &Args) -> Result<Format, ModuleError> {
    let extension = args.path.extension().map(|it| it.to_string_lossy().to_ascii_lowercase());
    match (args.format, extension.as_deref()) {
        (Some(Syntax::Toml), _) | (None, Some("toml")) => Ok(Format::Toml),
        (Some(Syntax::Json), _) | (None, Some("json")) => Ok(Format::Json),
        (None, _) => {
            let failure =
                Failure::new(format!("the name {} does not show its format", args.path.display()));
            Err(failure.hint("set `format` to `toml` or `json`").into())
        }
    }
}

/// Adds the path and value of each setting. A dictionary stands for its entries.
fn collect_settings(path: KeyPath, value: &Value, settings: &mut Vec<(KeyPath, Json)>) {
    match value.reveal().as_map() {
        Some(entries) => {
            for (name, value) in entries {
                collect_settings(path.join(&name.to_string()), value, settings);
            }
        }
        None => settings.push((path, json_numbers::from_value(value))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    const TEXT: &str = "# Peers\n[p2p]\nport = 1\nmax_gas = \"1\"\nold = true\n";

    #[test]
    fn keys_keep_their_types() {
        let mut harness = ModuleHarness::new();
        harness.write("c.toml", TEXT);
        let set = json!({"p2p.port": "2", "p2p": {"max_gas": 9, "seeds": ["a"]}});
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/c.toml", "set": set, "remove": ["p2p.old"]}),
        );
        assert_eq!(
            harness.read("c.toml").unwrap(),
            "# Peers\n[p2p]\nport = 2\nmax_gas = \"9\"\nseeds = [\"a\"]\n"
        );
    }

    #[test]
    fn a_mistake_leaves_the_file_alone() {
        let mut harness = ModuleHarness::new();
        harness.write("c.toml", TEXT);
        for (set, remove, expected) in [
            (json!({"p2p.port": "many"}), json!([]), "it is a number, not a string"),
            (json!({"p2p.old": false, "p2p.port": null}), json!([]), "TOML has no null"),
            (json!({"p2p": 1}), json!([]), "it is a dictionary"),
            (json!({"p2p..port": 1}), json!([]), "is not a path"),
            (json!({"p2p.port": 2}), json!(["p2p"]), "both sets and removes"),
        ] {
            let message = harness.expect_failure(
                &MODULE,
                json!({"path": "/scratch/c.toml", "set": set, "remove": remove}),
            );
            assert!(message.contains(expected), "{message}");
        }
        assert_eq!(harness.read("c.toml").unwrap(), TEXT);
    }
}
