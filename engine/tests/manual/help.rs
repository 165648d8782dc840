//! Checks `engine --help`, and the pages that are generated for commands and modules.

use super::Sandbox;
use std::collections::BTreeSet;

#[test]
fn help_lists_every_command_once_within_80_columns() {
    let mut sandbox = Sandbox::new();
    let help = sandbox.run("COLUMNS=80 engine --help");
    assert_eq!(help.lines().find(|line| line.chars().count() > 80), None);
    let groups = help.lines().take_while(|line| *line != "Options:");
    let entries = groups.filter_map(|line| line.strip_prefix("  ")?.split_once("  "));
    let mut listed: Vec<&str> =
        entries.filter(|(_, about)| !about.trim().is_empty()).map(|(name, _)| name).collect();
    listed.sort_unstable();

    // The pages come from clap's own list of commands.
    let pages = sandbox.run("mkdir pages && engine man --markdown pages && ls pages");
    let pages = pages.lines().filter_map(|name| name.strip_suffix(".md"));
    let commands: BTreeSet<&str> = pages.filter(|name| *name != "README").collect();
    assert!(commands.contains("apply"), "{commands:?}");
    assert_eq!(listed, Vec::from_iter(commands));
}

#[test]
fn command_pages_have_options_defaults_and_subcommands() {
    let mut sandbox = Sandbox::new();
    let pages = sandbox.run("engine man --markdown . && cat apply.md explain.md galaxy.md");
    for text in [
        "# engine apply\n",
        "\n- `-l`, `--limit <PATTERN>`\n",
        " Environment variable: `ENGINE_PROJECT`.",
        " Default: `auto`.\n  - `auto`",
        "\n## engine galaxy collection install\n",
    ] {
        assert!(pages.contains(text), "{text}\n{pages}");
    }
}

#[test]
fn modules_with_the_same_short_name_have_their_own_pages() {
    let titles =
        Sandbox::new().run("engine modules --format markdown --out . && head -qn1 *dpkg_divert.md");
    assert_eq!(titles, "# debops.debops.dpkg_divert\n# community.general.dpkg_divert\n");
}

/// Defaults are declared in Rust, and converted for display.
#[test]
fn no_module_shows_rust_source_as_a_default() {
    let json = Sandbox::new().run("engine modules --format json");
    let modules: Vec<serde_json::Value> = serde_json::from_str(&json).unwrap();
    let rust = regex::Regex::new(r"::|\w!?\(|vec!|^[A-Z]+(_[A-Z]+)+$|^\d+(_\d+)+$").unwrap();
    let (mut count, mut found) = (0, Vec::new());
    for module in &modules {
        let mut arguments = Vec::from_iter(module["arguments"].as_array().unwrap());
        while let Some(argument) = arguments.pop() {
            arguments.extend(argument["options"].as_array().into_iter().flatten());
            let Some(default) = argument["default"].as_str() else { continue };
            count += 1;
            let is_choice = argument["choices"].as_array().unwrap().iter().any(|c| c == default);
            // This file name only looks like a constant.
            if rust.is_match(default) && !is_choice && default != "DEPLOY_UNFINISHED" {
                found.push(format!("{} {}: {default}", module["name"], argument["name"]));
            }
        }
    }
    assert_eq!(found, Vec::<String>::new());
    assert!(count > 500, "{count} defaults");
}
