//! The `package` module: manages packages with the host's package manager.

use contract::arguments;
use contract::module::{Effects, Foresight, Module, converge_with};
use host::Host;
use host::packages::{Manager, Wanted};
use host::traits::ModuleTraits;
use protocol::arguments as args;
use protocol::arguments::{Argument, ArgumentError, Arguments, FromValue, page};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::sync::LazyLock;

choices! {
    pub enum State { Present = "present" | "installed", Latest = "latest", Absent = "absent" | "removed" }
}

impl State {
    pub(crate) fn wanted(self) -> Wanted {
        match self {
            State::Present => Wanted::Present,
            State::Latest => Wanted::Latest,
            State::Absent => Wanted::Absent,
        }
    }
}

arguments! {
    /// The arguments that every package manager supports.
    pub struct Common {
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
    arguments: declared,
    check,
    converge,
};

/// What the core needs to know about the module.
pub const MODULE_TRAITS: ModuleTraits =
    host::module_traits![installs_packages, resolves_packages_ahead];

/// Returns the union of all package manager modules' arguments.
fn declared() -> &'static [Argument] {
    static ALL: LazyLock<Vec<Argument>> = LazyLock::new(merge_declarations);
    &ALL
}

/// Merges the declared arguments of all package managers' modules into one list, with `use` added
/// and none required.
fn merge_declarations() -> Vec<Argument> {
    let mut all = vec![Argument {
        name: "use",
        aliases: &[],
        kind: String::KIND,
        required: false,
        default: Some("auto"),
        choices: &[],
        doc: page("The package manager module to use. Detected from the host by default."),
    }];
    for argument in Common::declared()
        .iter()
        .chain(crate::packages::apt::Args::declared())
        .chain(crate::packages::dnf::Args::declared())
        .chain(crate::packages::zypper::Args::declared())
        .chain(crate::packages::apk::Args::declared())
        .chain(crate::packages::pacman::Args::declared())
    {
        if !all.iter().any(|known| known.name == argument.name) {
            all.push(*argument);
        }
    }
    let names: Vec<&str> = all.iter().map(|a| a.name).collect();
    let mut seen: Vec<&str> = Vec::new();
    for argument in &mut all {
        // Defaults and aliases can differ between managers.
        argument.default = argument.default.filter(|_| matches!(argument.name, "use" | "state"));
        // Some tasks only update the package lists or upgrade everything.
        argument.required = false;
        if argument.aliases.iter().any(|alias| names.contains(alias) || seen.contains(alias)) {
            argument.aliases = &[];
        }
        seen.extend(argument.aliases);
    }
    all
}

/// Rejects unknown arguments, and a task that sets nothing but `use` and `state`.
fn check(given: &Map) -> Result<(), ArgumentError> {
    args::refuse_unknown("package", given, declared())?;
    let has_action = given.keys().any(|name| !matches!(name.as_str(), Some("use" | "state")));
    if has_action { Ok(()) } else { args::refuse_missing("package", given, Common::declared()) }
}

fn converge(given: &Map, host: &mut Host) -> Result<Outcome, ModuleError> {
    let mut rest = given.clone();
    let wanted = rest
        .shift_remove(&Value::str("use"))
        .filter(|v| !matches!(v, Value::Null))
        .map_or_else(|| "auto".to_string(), |v| v.to_string());
    let manager = match wanted.rsplit('.').next().unwrap_or_default() {
        "auto" => Manager::detect().ok_or_else(|| {
            Failure::new("Could not detect which package manager to use. Try gathering facts or setting the \"use\" option.")
                .hint("the supported package managers are apt, dnf, yum, zypper, apk and pacman")
        })?,
        "apt" => Manager::Apt,
        "dnf" | "dnf5" | "dnf4" => Manager::Dnf,
        "yum" => Manager::Yum,
        "zypper" => Manager::Zypper,
        "apk" => Manager::Apk,
        "pacman" => Manager::Pacman,
        _ => {
            let message = format!("Could not find a matching action for the \"{wanted}\" package manager.");
            return Err(Failure::new(message).hint("the supported package managers are apt, dnf, yum, zypper, apk and pacman").into());
        }
    };
    match manager {
        Manager::Apt => converge_with("apt", &rest, host, crate::packages::apt::converge),
        Manager::Dnf | Manager::Yum => {
            converge_with("dnf", &rest, host, crate::packages::dnf::converge)
        }
        Manager::Zypper => converge_with("zypper", &rest, host, crate::packages::zypper::converge),
        Manager::Apk => converge_with("apk", &rest, host, crate::packages::apk::converge),
        Manager::Pacman => converge_with("pacman", &rest, host, crate::packages::pacman::converge),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::Bench;
    use serde_json::json;

    #[test]
    fn an_unknown_manager_is_named() {
        let mut bench = Bench::new();
        let message = bench.failure(&MODULE, json!({"name": "x", "use": "lola"}));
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
        let mut bench = Bench::new();
        let message = bench.failure(
            &MODULE,
            json!({"name": "x", "use": "ansible.builtin.apt", "enablerepo": "y"}),
        );
        assert_eq!(message, "`apt` has no argument `enablerepo`");
    }
}
