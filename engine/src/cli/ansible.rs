//! Drop-in replacements for Ansible's programs, with the same options, output and exit codes, for
//! scripts and tools that call them by name.

pub(crate) mod adhoc;
pub(crate) mod callbacks;
pub(crate) mod console;
pub(crate) mod doc;
pub(crate) mod inventory;
pub(crate) mod links;
pub(crate) mod playbook;
pub(crate) mod plugin_guard;
pub(crate) mod program_name;
pub(crate) mod pull;
pub(crate) mod settings;
mod trailing_options;

use super::setup::config::Config;
use language::collections::installed::ansible_installation;
use language::core_version;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The exit code for usage errors, matching Python's `argparse`.
const EXIT_USAGE: u8 = 2;
/// The exit code for conflicting options.
const EXIT_OPTIONS_ERROR: u8 = 5;
/// Returns the `verbosity` setting, which `-v` adds to, or 0.
fn configured_verbosity(config: &Config) -> u8 {
    config
        .text("ANSIBLE_VERBOSITY", "defaults", "verbosity")
        .and_then(|text| text.trim().parse().ok())
        .unwrap_or_default()
}

/// Returns the version that these programs print.
fn version() -> &'static str {
    static VERSION: OnceLock<String> = OnceLock::new();
    VERSION.get_or_init(|| {
        // ansible-lint refuses to run unless this is the version of the library that it imports.
        // Finding that library starts Python, and clap calls this function for every command.
        let selected = core_version::configured();
        let is_pinned = selected.is_some_and(|version| !core_version::RELEASES.contains(&version));
        let installed =
            if is_version_requested() && !is_pinned { installed_version() } else { None };
        let installed =
            installed.filter(|version| selected.is_none_or(|series| series.has_series_of(version)));
        let number = installed.unwrap_or_else(|| core_version::current().to_string());
        let locations = if is_version_requested() { locations() } else { String::new() };
        format!("[core {number}] engine{locations}")
    })
}

/// Returns the lines below the version. Ansible's language server and ansible-navigator read them.
fn locations() -> String {
    let config = Config::read();
    let text =
        |path: Option<PathBuf>| path.map_or("None".into(), |path| path.display().to_string());
    let setting = |name| settings::value_of(&config, name).unwrap_or_default();
    let collections = setting("COLLECTIONS_PATHS");
    let collections = collections.as_list().into_iter().flatten().map(ToString::to_string);
    let installation = ansible_installation();
    let python = installation.map_or(Path::new("python3"), |found| &found.python);
    let ask_python = |script: &str| {
        let output = std::process::Command::new(python).args(["-I", "-c", script]).output().ok();
        let output = output.filter(|output| output.status.success());
        output.map_or("None".into(), |output| String::from_utf8_lossy(&output.stdout).trim().into())
    };
    let lines: [(&str, String); 7] = [
        ("config file", setting("CONFIG_FILE").to_string()),
        ("configured module search path", setting("DEFAULT_MODULE_PATH").to_string()),
        ("ansible python module location", text(installation.map(|found| found.package.clone()))),
        ("ansible collection location", collections.collect::<Vec<_>>().join(":")),
        ("executable location", text(std::env::current_exe().ok())),
        (
            "python version",
            ask_python("import sys; print(*sys.version.split(), f'({sys.executable})')"),
        ),
        ("jinja version", ask_python("import jinja2; print(jinja2.__version__)")),
    ];
    lines.map(|(name, value)| format!("\n  {name} = {value}")).concat()
}

fn is_version_requested() -> bool {
    std::env::args_os().any(|word| word == "--version" || word == "-V")
}

/// Returns the version of the controller's ansible-core, if it has one.
fn installed_version() -> Option<String> {
    let text = std::fs::read_to_string(ansible_installation()?.package.join("release.py")).ok()?;
    doc::string_constant(&text, "__version__")
}
