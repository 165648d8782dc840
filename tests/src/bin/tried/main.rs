//! Finds declared module arguments that no example, case, playbook or `tests/differential` table
//! uses, and modules that are not tested as a non-root user or through a symlink.
//!
//! `tests/tried-in-rust.yaml` adds what only Rust tests cover. Everything else must be tested unless
//! `tests/untried.yaml` lists it with a reason.

mod scenarios;

use ::tests::Failure;
use ::tests::program::{binary_path, repository_root};
use clap::Parser;
use regex::Regex;
use scenarios::{Scenarios, scan_table};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

/// List module arguments that no test uses, and modules that are tested neither as a non-root user
/// nor with a symlink in their path.
#[derive(Parser)]
struct Cli {
    /// Modules to check [default: all]
    modules: Vec<String>,
}

fn main() -> ExitCode {
    ::tests::exit_code(run(&Cli::parse()))
}

fn run(cli: &Cli) -> Result<bool, Failure> {
    let modules = modules()?;
    let (tested_arguments, tested_scenarios) = scan_tests(&modules)?;
    let untested = untested_arguments(&modules, &tested_arguments);
    let is_selected =
        |name: &str| cli.modules.is_empty() || cli.modules.iter().any(|wanted| wanted == name);
    for (module, names) in untested.iter().filter(|(module, _)| is_selected(&module.name)) {
        println!("{}: {}", module.name, names.iter().copied().collect::<Vec<_>>().join(", "));
    }
    for scenario in [scenarios::NON_ROOT_USER, scenarios::THROUGH_SYMLINK] {
        let missing = modules_lacking_scenario(&modules, &tested_scenarios, scenario);
        let total = modules
            .iter()
            .filter(|module| scenarios::required_for(module).any(|wanted| wanted == scenario))
            .count();
        let named: Vec<&str> = missing
            .iter()
            .filter(|module| is_selected(&module.name))
            .map(|module| module.name.as_str())
            .collect();
        println!(
            "{} of {total} modules are not tested {scenario}: {}",
            missing.len(),
            named.join(", ")
        );
    }
    let count = |core: bool| -> (usize, usize) {
        let is_counted = |module: &Module| !core || module.is_core();
        let all = modules
            .iter()
            .filter(|module| is_counted(module))
            .map(|module| module.arguments.len())
            .sum();
        (
            untested
                .iter()
                .filter(|(module, _)| is_counted(module))
                .map(|(_, names)| names.len())
                .sum(),
            all,
        )
    };
    let ((untested_core, total_core), (untested_overall, total_overall)) =
        (count(true), count(false));
    println!(
        "{untested_core} of {total_core} arguments of ansible-core's modules are not tested; of all modules {untested_overall} of {total_overall}"
    );
    Ok(untested_core == 0)
}

/// A module as `engine modules --format json` lists it.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Module {
    name: String,
    collection: String,
    aliases: Vec<String>,
    arguments: Vec<Argument>,
    /// The arguments used in its examples.
    examples: BTreeSet<String>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Argument {
    name: String,
    aliases: Vec<String>,
    kind: String,
    /// The description. Shared arguments are declared once, so it is identical across modules.
    description: String,
}

impl Module {
    fn is_core(&self) -> bool {
        self.collection == "ansible.builtin"
    }
}

fn strings(value: &Value) -> Vec<String> {
    value.as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect()
}

fn modules() -> Result<Vec<Module>, Failure> {
    let output = Command::new(binary_path("engine")).args(["modules", "--format=json"]).output()?;
    let listed: Vec<Value> = serde_json::from_slice(&output.stdout)?;
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let argument = |value: &Value| Argument {
        name: text(&value["name"]),
        aliases: strings(&value["aliases"]),
        kind: text(&value["type"]),
        description: text(&value["description"]),
    };
    let module = |value: &Value| Module {
        name: text(&value["name"]),
        collection: text(&value["collection"]),
        aliases: strings(&value["aliases"]),
        arguments: value["arguments"]
            .as_array()
            .into_iter()
            .flatten()
            .map(argument)
            .filter(|a| !a.name.starts_with('_'))
            .collect(),
        examples: value["examples"]
            .as_array()
            .into_iter()
            .flatten()
            .flat_map(|e| e.as_object().into_iter().flat_map(|o| o.keys().cloned()))
            .collect(),
    };
    Ok(listed.iter().map(module).collect())
}

/// The arguments that tests pass to each module, by module name.
type TestedArguments = BTreeMap<String, BTreeSet<String>>;

/// Scans all tests for the arguments that they pass to each module, and for the scenarios (a
/// non-root user, a symlink) that they cover.
fn scan_tests(modules: &[Module]) -> Result<(TestedArguments, Scenarios), Failure> {
    let mut tested_scenarios = Scenarios::new();
    let mut tested_arguments: TestedArguments =
        modules.iter().map(|module| (module.name.clone(), module.examples.clone())).collect();
    let root = repository_root();
    for directory in ["engine/tests", "tests", "playbooks"] {
        for file in files(&root.join(directory), &["yaml", "yml", "case", "plan"])? {
            let text = std::fs::read_to_string(&file)?;
            let name = file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            match file.parent().is_some_and(|parent| parent.ends_with("differential/modules")) {
                true => {
                    scan_table(&name, &text, &mut tested_scenarios)?;
                    record_arguments(
                        &mut tested_arguments,
                        modules,
                        name.rsplit('.').next().unwrap_or_default(),
                        assigned_names(&text),
                    );
                }
                false => scan_tasks(&text, |module, names| {
                    record_arguments(&mut tested_arguments, modules, module, names)
                }),
            }
        }
    }
    let listed = std::fs::read_to_string(root.join("tests/tried-in-rust.yaml"))?;
    for (module, mut names) in serde_yaml::from_str::<TestedArguments>(&listed)? {
        if names.remove(scenarios::THROUGH_SYMLINK) {
            tested_scenarios.insert((module.clone(), scenarios::THROUGH_SYMLINK));
        }
        let declarations = modules.iter().filter(|declared| declared.name == module);
        let declared: Vec<&String> = declarations
            .flat_map(|declared| &declared.arguments)
            .map(|argument| &argument.name)
            .collect();
        if let Some(name) = names.iter().find(|name| !declared.contains(name)) {
            return Err(format!("tried-in-rust.yaml: `{module}` declares no `{name}`").into());
        }
        record_arguments(&mut tested_arguments, modules, &module, names);
    }
    Ok((tested_arguments, tested_scenarios))
}

fn record_arguments(
    tested_arguments: &mut TestedArguments,
    modules: &[Module],
    name: &str,
    names: BTreeSet<String>,
) {
    for module in modules
        .iter()
        .filter(|module| module.name == name || module.aliases.iter().any(|alias| alias == name))
    {
        tested_arguments.entry(module.name.clone()).or_default().extend(names.iter().cloned());
    }
}

/// Returns the names that `text` assigns, as `name: x` or `name=x`.
fn assigned_names(text: &str) -> BTreeSet<String> {
    static NAME: std::sync::LazyLock<Regex> =
        std::sync::LazyLock::new(|| Regex::new(r#"([A-Za-z_]\w*)"?[:=]"#).expect("a valid regex"));
    NAME.captures_iter(text).map(|found| found[1].to_owned()).collect()
}

/// Calls `report` for each `word:` in `text`, with the names assigned on its line and on the more
/// deeply indented lines below it.
fn scan_tasks(text: &str, mut report: impl FnMut(&str, BTreeSet<String>)) {
    static WORD: std::sync::LazyLock<Regex> = std::sync::LazyLock::new(|| {
        Regex::new(r#"(?:^|[\s{"'])(?:\w+\.\w+\.)?(\w+)"?:(?:\s|$)"#).expect("a valid regex")
    });
    let lines: Vec<&str> = text.lines().collect();
    for (number, line) in lines.iter().enumerate() {
        for word in WORD.captures_iter(line) {
            let (Some(whole_match), Some(name)) = (word.get(0), word.get(1)) else { continue };
            let is_nested = |below: &&&str| {
                below.trim().is_empty() || below.len() - below.trim_start().len() > name.start()
            };
            let below: Vec<&str> =
                lines[number + 1..].iter().take_while(is_nested).copied().collect();
            report(
                &word[1],
                assigned_names(&format!("{}\n{}", &line[whole_match.end()..], below.join("\n"))),
            );
        }
    }
}

/// Recursively lists the files in `directory` that have one of these extensions.
fn files(directory: &Path, extensions: &[&str]) -> Result<Vec<PathBuf>, Failure> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            found.extend(files(&path, extensions)?);
        } else if path
            .extension()
            .is_some_and(|ending| extensions.iter().any(|wanted| ending == *wanted))
        {
            found.push(path);
        }
    }
    Ok(found)
}

/// Returns each module's untested arguments. A shared argument counts as tested if any module tests
/// it.
fn untested_arguments<'a>(
    modules: &'a [Module],
    tested_arguments: &TestedArguments,
) -> BTreeMap<&'a Module, BTreeSet<&'a str>> {
    let is_tested = |module: &Module, argument: &Argument| {
        let names = &tested_arguments[&module.name];
        names.contains(&argument.name) || argument.aliases.iter().any(|alias| names.contains(alias))
    };
    let all_arguments = || {
        modules
            .iter()
            .flat_map(|module| module.arguments.iter().map(move |argument| (module, argument)))
    };
    let shared: BTreeSet<(&str, &str)> = all_arguments()
        .filter(|(module, argument)| is_tested(module, argument))
        .map(|(_, argument)| (&*argument.name, &*argument.description))
        .collect();
    let mut untested: BTreeMap<&Module, BTreeSet<&str>> = BTreeMap::new();
    for (module, argument) in all_arguments()
        .filter(|(_, argument)| !shared.contains(&(&*argument.name, &*argument.description)))
    {
        untested.entry(module).or_default().insert(&argument.name);
    }
    untested
}

/// Returns the modules that should be tested in this scenario but are not.
fn modules_lacking_scenario<'a>(
    modules: &'a [Module],
    tested_scenarios: &Scenarios,
    scenario: &'static str,
) -> Vec<&'a Module> {
    let is_tested = |module: &Module| {
        [&module.name]
            .into_iter()
            .chain(&module.aliases)
            .any(|name| tested_scenarios.contains(&(name.clone(), scenario)))
    };
    modules
        .iter()
        .filter(|module| {
            scenarios::required_for(module).any(|wanted| wanted == scenario) && !is_tested(module)
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn untested_options_have_a_reason() {
        let reasons =
            std::fs::read_to_string(repository_root().join("tests/untried.yaml")).unwrap();
        let reasons: BTreeMap<String, String> = serde_yaml::from_str(&reasons).unwrap();
        let modules = modules().unwrap();
        let (given, ways) = scan_tests(&modules).unwrap();
        let untested = untested_arguments(&modules, &given);
        let mut found: BTreeSet<String> = untested
            .iter()
            .flat_map(|(module, names)| names.iter().map(|name| format!("{} {name}", module.name)))
            .collect();
        for scenario in [scenarios::NON_ROOT_USER, scenarios::THROUGH_SYMLINK] {
            found.extend(
                modules_lacking_scenario(&modules, &ways, scenario)
                    .iter()
                    .map(|module| format!("{} {scenario}", module.name)),
            );
        }
        // `package *` exempts all of one module's arguments, and `k8s* *` those of several modules.
        let is_like = |pattern: &str, word: &str| {
            pattern.strip_suffix('*').map_or(pattern == word, |start| word.starts_with(start))
        };
        let exempts = |line: &str, name: &str| {
            let (module, argument) = (
                line.split_once(' ').unwrap_or((line, "")),
                name.split_once(' ').unwrap_or((name, "")),
            );
            is_like(module.0, argument.0) && is_like(module.1, argument.1)
        };
        let fresh: Vec<&String> =
            found.iter().filter(|name| !reasons.keys().any(|line| exempts(line, name))).collect();
        assert_eq!(
            fresh,
            Vec::<&String>::new(),
            "test these, and list them in tried-in-rust.yaml if the test is in Rust"
        );
        let stale: Vec<&String> =
            reasons.keys().filter(|line| !found.iter().any(|name| exempts(line, name))).collect();
        assert_eq!(stale, Vec::<&String>::new(), "now tested: remove them from untried.yaml");
    }

    #[test]
    fn task_arguments() {
        let text = "- name: x\n  copy:\n    dest: /a\n\n    mode: 1\n  when: y\n- ansible.builtin.file: {path: /a}\n- command: ls chdir=/\n";
        let mut found = BTreeMap::new();
        scan_tasks(text, |module, names| {
            found.insert(module.to_owned(), names.into_iter().collect::<Vec<_>>().join(" "));
        });
        assert_eq!(
            (&*found["copy"], &*found["file"], &*found["command"]),
            ("dest mode", "path", "chdir")
        );
    }
}
