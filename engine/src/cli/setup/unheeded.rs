//! Settings of Ansible's configuration that have no effect here. What the user expects of them is said to be missing, once.

use super::config::Config;
use crate::error::Diagnostic;

/// A setting without effect.
struct Unheeded {
    section: &'static str,
    key: &'static str,
    variable: &'static str,
    /// What holds here whatever it says.
    instead: &'static str,
    /// Values that ask for just that: nothing is missing then.
    suits: &'static [&'static str],
}

const fn of(section: &'static str, key: &'static str, variable: &'static str, instead: &'static str) -> Unheeded {
    Unheeded { section, key, variable, instead, suits: &[] }
}

/// Settings that only concern how Ansible works inside (such as `pipelining`) are not here: nothing is missing without them.
const UNHEEDED: &[Unheeded] = &[
    Unheeded {
        suits: &["false", "no", "0", "off"],
        ..of("defaults", "enable_task_debugger", "ANSIBLE_ENABLE_TASK_DEBUGGER", "there is no task debugger")
    },
    Unheeded {
        suits: &["true", "yes", "1", "on"],
        ..of("defaults", "error_on_undefined_vars", "ANSIBLE_ERROR_ON_UNDEFINED_VARS", "undefined variables are errors")
    },
    Unheeded {
        suits: &["jinja2.ext.do", "jinja2.ext.loopcontrols", "jinja2.ext.i18n"],
        ..of("defaults", "jinja2_extensions", "ANSIBLE_JINJA2_EXTENSIONS", "templates know `do`, `break` and `continue`, and no others")
    },
    Unheeded { suits: &["null", "none"], ..of("defaults", "null_representation", "ANSIBLE_NULL_REPRESENTATION", "null stays null") },
    Unheeded {
        suits: &["top"],
        ..of("defaults", "playbook_vars_root", "ANSIBLE_PLAYBOOK_VARS_ROOT", "variables are read beside the playbook that is run")
    },
    Unheeded {
        suits: &["host_group_vars", "ansible.builtin.host_group_vars"],
        ..of("defaults", "vars_plugins_enabled", "ANSIBLE_VARS_ENABLED", "variables come from inventories, `group_vars/` and `host_vars/`")
    },
    Unheeded {
        suits: &[".yml", ".yaml", ".json"],
        ..of("defaults", "yaml_valid_extensions", "ANSIBLE_YAML_FILENAME_EXT", "files of variables end with .yml, .yaml or .json")
    },
    Unheeded {
        suits: &["none"],
        ..of("connection", "ssh_agent", "ANSIBLE_SSH_AGENT", "the agent of your session is used, and none is started")
    },
];

impl Unheeded {
    /// Returns true if the configuration asks for anything else than what holds here.
    fn is_missed(&self, config: &Config) -> bool {
        let wanted = config.list(self.variable, self.section, self.key);
        let plain = |value: &String| value.trim_matches(['"', '\'', ' ']).to_lowercase();
        wanted.iter().map(plain).any(|value| !value.is_empty() && !self.suits.contains(&value.as_str()))
    }
}

/// Returns one warning that names the configured Ansible settings which have no effect here, or `None` if there are none.
pub(super) fn warning(config: &Config) -> Option<Diagnostic> {
    let set: Vec<_> = UNHEEDED.iter().filter(|setting| setting.is_missed(config)).collect();
    let names: Vec<String> = set.iter().map(|setting| format!("`{}`", setting.key)).collect();
    let warning = Diagnostic::input(format!("Ansible's configuration sets {}, which has no effect here", names.join(", ")));
    let told = set.iter().fold(warning, |warning, setting| warning.note(format!("`{}`: {}", setting.key, setting.instead)));
    (!set.is_empty()).then_some(told)
}
