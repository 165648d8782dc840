//! The `package` module: manages packages with the host's package manager.

use contract::arguments;
use contract::module::{Effects, Foresight, Module, converge_with};
use host::Host;
use host::packages::{PackageManager, PackageState};
use host::traits::ModuleTraits;
use protocol::arguments::{Argument, ArgumentError, Arguments, FromValue, doc_unless_agent};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::{arguments as args, choices};
use std::sync::LazyLock;

choices! {
    pub enum State { Present = "present" | "installed", Latest = "latest", Absent = "absent" | "removed" }
}

impl State {
    pub(crate) fn to_desired(self) -> PackageState {
        match self {
            State::Present => PackageState::Present,
            State::Latest => PackageState::Latest,
            State::Absent => PackageState::Absent,
        }
    }
}

arguments! {
    /// The arguments that every package manager supports.
    pub struct CommonArgs {
        /// The package names, as used by the host's distribution.
        name ["pkg", "package"]: Vec<String>,
        /// The desired state of the packages.
        state: State = State::Present,
        /// If true, update the package lists first. A plan leaves the host's lists unchanged.
        update_cache ["update-cache"]: bool = false,
    }
}

/// The module's registry entry. It accepts the arguments of the package managers' own modules.
pub const MODULE: Module = Module {
    name: "package",
    collection: "ansible.builtin",
    aliases: &[],
    doc: "Manages packages with the host's package manager: apt, dnf, yum, zypper, apk or pacman. \
          Arguments specific to that manager's module are passed through.",
    examples: &[r#"{"name": "curl"}"#, r#"{"name": ["telnet"], "state": "absent"}"#],
    effects: Effects::Local,
    foresight: Foresight::Depends,
    tells_facts: false,
    arguments: declared_arguments,
    check,
    converge,
};

/// What the core needs to know about the module.
pub const MODULE_TRAITS: ModuleTraits =
    host::module_traits![installs_packages, original_is_action, resolves_packages_ahead];

/// Returns the union of all package manager modules' arguments.
fn declared_arguments() -> &'static [Argument] {
    static ALL: LazyLock<Vec<Argument>> = LazyLock::new(merge_declarations);
    &ALL
}

/// Merges the declared arguments of all package managers' modules into one list, with `use` added
/// and none required.
fn merge_declarations() -> Vec<Argument> {
    let mut merged = vec![Argument {
        name: "use",
        aliases: &[],
        kind: String::KIND,
        required: false,
        default: Some("auto"),
        choices: &[],
        doc: doc_unless_agent(
            "The package manager module to use. Detected from the host by default.",
        ),
    }];
    for argument in CommonArgs::declared()
        .iter()
        .chain(crate::packages::apt::Args::declared())
        .chain(crate::packages::dnf::Args::declared())
        .chain(crate::packages::zypper::Args::declared())
        .chain(crate::packages::apk::Args::declared())
        .chain(crate::packages::pacman::Args::declared())
    {
        if !merged.iter().any(|existing| existing.name == argument.name) {
            merged.push(*argument);
        }
    }
    let names: Vec<&str> = merged.iter().map(|a| a.name).collect();
    let mut seen_aliases: Vec<&str> = Vec::new();
    for argument in &mut merged {
        // Defaults and aliases can differ between managers.
        argument.default = argument.default.filter(|_| matches!(argument.name, "use" | "state"));
        // Some tasks only update the package lists or upgrade everything.
        argument.required = false;
        if argument
            .aliases
            .iter()
            .any(|alias| names.contains(alias) || seen_aliases.contains(alias))
        {
            argument.aliases = &[];
        }
        seen_aliases.extend(argument.aliases);
    }
    merged
}

/// Rejects unknown arguments, and a task that sets nothing but `use` and `state`.
fn check(arguments: &Map) -> Result<(), ArgumentError> {
    args::reject_unknown("package", arguments, declared_arguments())?;
    let has_action = arguments.keys().any(|name| !matches!(name.as_str(), Some("use" | "state")));
    if has_action {
        Ok(())
    } else {
        args::require_mandatory("package", arguments, CommonArgs::declared())
    }
}

fn converge(arguments: &Map, host: &mut Host) -> Result<Outcome, ModuleError> {
    let mut manager_args = arguments.clone();
    let requested_manager = manager_args
        .shift_remove(&Value::str("use"))
        .filter(|v| !matches!(v, Value::Null))
        .map_or_else(|| "auto".to_string(), |v| v.to_string());
    let manager = match requested_manager.rsplit('.').next().unwrap_or_default() {
        "auto" => PackageManager::detect().ok_or_else(|| {
            Failure::new("Could not detect which package manager to use. Try gathering facts or setting the \"use\" option.")
                .hint("the supported package managers are apt, dnf, yum, zypper, apk and pacman")
        })?,
        "apt" => PackageManager::Apt,
        "dnf" | "dnf5" | "dnf4" => PackageManager::Dnf,
        "yum" => PackageManager::Yum,
        "zypper" => PackageManager::Zypper,
        "apk" => PackageManager::Apk,
        "pacman" => PackageManager::Pacman,
        _ => {
            let message = format!("Could not find a matching action for the \"{requested_manager}\" package manager.");
            return Err(Failure::new(message).hint("the supported package managers are apt, dnf, yum, zypper, apk and pacman").into());
        }
    };
    match manager {
        PackageManager::Apt => {
            converge_with("apt", &manager_args, host, crate::packages::apt::converge)
        }
        PackageManager::Dnf | PackageManager::Yum => {
            converge_with("dnf", &manager_args, host, crate::packages::dnf::converge)
        }
        PackageManager::Zypper => {
            converge_with("zypper", &manager_args, host, crate::packages::zypper::converge)
        }
        PackageManager::Apk => {
            converge_with("apk", &manager_args, host, crate::packages::apk::converge)
        }
        PackageManager::Pacman => {
            converge_with("pacman", &manager_args, host, crate::packages::pacman::converge)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn an_unknown_manager_is_named() {
        let mut harness = ModuleHarness::new();
        let message = harness.expect_failure(&MODULE, json!({"name": "x", "use": "lola"}));
        assert_eq!(message, "Could not find a matching action for the \"lola\" package manager.");
    }

    #[test]
    fn may_only_update_lists() {
        let given = |json: serde_json::Value| {
            protocol::value::Value::from_json(&json).as_map().cloned().unwrap()
        };
        assert!(check(&given(json!({"update_cache": true}))).is_ok());
        assert_eq!(
            check(&given(json!({"state": "latest"}))).unwrap_err().message,
            "`package` needs the argument `name`"
        );
    }

    #[test]
    fn backend_module_refuses_unknown_arguments() {
        let mut harness = ModuleHarness::new();
        let message = harness.expect_failure(
            &MODULE,
            json!({"name": "x", "use": "ansible.builtin.apt", "enablerepo": "y"}),
        );
        assert_eq!(message, "`apt` has no argument `enablerepo`");
    }
}
