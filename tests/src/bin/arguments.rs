//! Compares every module's arguments with Ansible's documentation: names, aliases, choices,
//! defaults, types and whether they are required. Intentional differences are listed with their
//! reasons in `tests/arguments.yaml`.

use ::tests::Failure;
use ::tests::program::{binary_path, repository_root};
use clap::Parser;
use regex::Regex;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::{Command, ExitCode};

/// Compare module arguments with Ansible's documentation.
#[derive(Parser)]
struct Cli {
    /// `ansible-doc` executable of an installation that includes the collections
    #[arg(long, default_value = "ansible-doc")]
    ansible_doc: PathBuf,
    /// Modules to check [default: all]
    modules: Vec<String>,
}

/// Maps an intentional difference, as printed (`MODULE ARGUMENT what`), to its reason. `*` is a
/// wildcard.
type Differences = BTreeMap<String, String>;

fn main() -> ExitCode {
    ::tests::exit_code(run(&Cli::parse()))
}

fn run(cli: &Cli) -> Result<bool, Failure> {
    let output =
        Command::new(binary_path("engine")).args(["modules", "--format", "json"]).output()?;
    let modules: Vec<Value> = serde_json::from_slice(&output.stdout)?;
    let is_selected = |m: &&Value| {
        cli.modules.is_empty() || cli.modules.iter().any(|name| m["name"] == name.as_str())
    };
    let modules: Vec<&Value> =
        modules.iter().filter(|m| m["collection"] != "engine").filter(is_selected).collect();
    let names: Vec<String> = modules
        .iter()
        .map(|m| format!("{}.{}", text(&m["collection"]), text(&m["name"])))
        .collect();
    let output =
        Command::new(&cli.ansible_doc).args(["-t", "module", "-j"]).args(&names).output()?;
    let documented: Map<String, Value> = serde_json::from_slice(&output.stdout).map_err(|e| {
        format!(
            "{} printed invalid JSON ({e}): {}",
            cli.ansible_doc.display(),
            String::from_utf8_lossy(&output.stderr)
        )
    })?;
    let file = repository_root().join("tests/arguments.yaml");
    let intentional: Differences = serde_yaml::from_str(&std::fs::read_to_string(&file)?)?;

    let mut found = BTreeSet::new();
    let mut undocumented = 0;
    for (module, name) in modules.iter().zip(&names) {
        match documented.get(name).map(|entry| &entry["doc"]["options"]) {
            Some(options) => found.extend(differences(module, options)),
            None => undocumented += 1,
        }
    }
    let intentional = intentional
        .keys()
        .map(|line| Ok((line, wildcard_regex(line)?)))
        .collect::<Result<Vec<_>, regex::Error>>()?;
    let unexpected: Vec<&String> = found
        .iter()
        .filter(|line| !intentional.iter().any(|(_, pattern)| pattern.is_match(line)))
        .collect();
    let stale = intentional.iter().filter(|(_, pattern)| {
        cli.modules.is_empty() && !found.iter().any(|line| pattern.is_match(line))
    });
    let stale: Vec<&String> = stale.map(|(line, _)| *line).collect();
    unexpected.iter().for_each(|line| println!("differs   {line}"));
    stale.iter().for_each(|line| println!("stale     {line}"));
    println!(
        "{} modules, {undocumented} of them undocumented in Ansible; {} differences, {} of them with a reason",
        modules.len(),
        found.len(),
        found.len() - unexpected.len()
    );
    Ok(unexpected.is_empty() && stale.is_empty())
}

/// Compiles a key of `arguments.yaml` into a regex that matches differences.
fn wildcard_regex(line: &str) -> Result<Regex, regex::Error> {
    Regex::new(&format!("^{}$", regex::escape(line).replace(r"\*", ".*")))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns the items of an array, or the keys of an object, as strings.
fn strings(value: &Value) -> BTreeSet<String> {
    let list = value.as_array().into_iter().flatten().map(format_value);
    list.chain(value.as_object().into_iter().flat_map(|map| map.keys().cloned())).collect()
}

/// Formats a value as it would be written in a task.
fn format_value(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(s) => s.clone(),
        Value::Array(l) => l.iter().map(format_value).collect::<Vec<_>>().join(","),
        Value::Object(map) if map.is_empty() => String::new(),
        Value::Number(n) if n.as_f64().is_some_and(|f| f.fract() == 0.0) => {
            n.as_f64().map_or_else(String::new, |f| format!("{f:.0}"))
        }
        other => other.to_string(),
    }
}

/// Lists the differences between a module's arguments and its documented options.
fn differences(module: &Value, options: &Value) -> Vec<String> {
    let none = Map::new();
    let options = options.as_object().unwrap_or(&none);
    let arguments: Vec<&Value> = module["arguments"].as_array().into_iter().flatten().collect();
    let name = text(&module["name"]);
    let mut found = Vec::new();
    let names = |a: &Value| {
        strings(&a["aliases"])
            .into_iter()
            .chain([text(&a["name"]).to_owned()])
            .collect::<BTreeSet<_>>()
    };
    for (option, spec) in options {
        let Some(ours) = arguments.iter().find(|a| text(&a["name"]) == option) else {
            let is_alias = arguments.iter().any(|a| names(a).contains(option));
            found.push(format!(
                "{name} {option} {}",
                if is_alias { "is an alias" } else { "is missing" }
            ));
            continue;
        };
        let mut compare = |property: &str, ours: String, theirs: String| {
            if ours != theirs {
                found.push(format!("{name} {option} {property}: {ours:?}, documented {theirs:?}"));
            }
        };
        let joined = |set: BTreeSet<String>| set.into_iter().collect::<Vec<_>>().join(",");
        if ours["type"].is_null() {
            // Modules that run on the controller list only their argument names.
            continue;
        }
        compare("aliases", joined(strings(&ours["aliases"])), joined(strings(&spec["aliases"])));
        let choices = |value: &Value| {
            joined(
                strings(value)
                    .iter()
                    .filter(|c| !c.is_empty())
                    .map(|c| normalize_bool(c).to_owned())
                    .collect(),
            )
        };
        compare("choices", choices(&ours["choices"]), choices(&spec["choices"]));
        let default = |value: &Value| match format_value(value).as_str() {
            "[]" | "{}" => String::new(),
            other => normalize_bool(other).to_owned(),
        };
        compare("default", default(&ours["default"]), default(&spec["default"]));
        compare(
            "required",
            (ours["required"] == true).to_string(),
            (spec["required"] == true).to_string(),
        );
        compare(
            "type",
            ansible_type_name(text(&ours["type"])).to_owned(),
            spec["type"].as_str().unwrap_or("str").replace("string", "str"),
        );
    }
    for ours in arguments
        .iter()
        .filter(|a| !text(&a["name"]).starts_with('_') && !options.contains_key(text(&a["name"])))
    {
        let is_documented_alias =
            options.values().any(|spec| strings(&spec["aliases"]).contains(text(&ours["name"])));
        found.push(format!(
            "{name} {} {}",
            text(&ours["name"]),
            if is_documented_alias { "is no alias" } else { "is not documented" }
        ));
    }
    found
}

/// Normalises the spellings of a boolean and leaves other words unchanged.
fn normalize_bool(word: &str) -> &str {
    match word {
        "yes" | "True" => "true",
        "no" | "False" => "false",
        other => other,
    }
}

/// Converts a type name to Ansible's.
fn ansible_type_name(type_name: &str) -> &str {
    match type_name {
        "string" => "str",
        "boolean" => "bool",
        "integer" => "int",
        "number" => "float",
        "dictionary" => "dict",
        "any" | "mode" => "raw",
        list if list.starts_with("list") => "list",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::{differences, wildcard_regex};
    use serde_json::json;

    #[test]
    fn each_difference_is_named() {
        let own = json!({"name": "m", "arguments": [
            {"name": "same", "aliases": ["s"], "type": "list of string", "required": false, "default": "[]", "choices": []},
            {"name": "other", "aliases": [], "type": "string", "required": false, "default": "a", "choices": ["a", "no"]},
            {"name": "here", "description": "carried out by the controller"},
            {"name": "own", "aliases": ["once"], "type": "string", "required": false, "default": null, "choices": []},
        ]});
        let intentional = wildcard_regex("m * is (really) *").unwrap();
        assert!(
            intentional.is_match("m x is (really) missing")
                && !intentional.is_match("mm x is (really) missing")
        );
        let spec = json!({
            "same": {"aliases": ["s"], "type": "list", "default": []},
            "other": {"type": "path", "required": true, "choices": ["a"], "default": "b", "aliases": ["o"]},
            "once": {"type": "str"},
            "here": {"type": "bool", "default": true},
            "gone": {},
        });
        let mut found = differences(&own, &spec);
        found.sort();
        assert_eq!(
            found,
            [
                "m gone is missing",
                "m once is an alias",
                "m other aliases: \"\", documented \"o\"",
                "m other choices: \"a,false\", documented \"a\"",
                "m other default: \"a\", documented \"b\"",
                "m other required: \"false\", documented \"true\"",
                "m other type: \"str\", documented \"path\"",
                "m own is not documented",
            ]
        );
    }
}
