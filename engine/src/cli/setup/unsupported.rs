//! Ansible settings that are not supported. A single warning lists those that the user has set, and
//! those that would silently change a result also stop runs.

use super::config::Config;
use language::diagnostic::Diagnostic;

/// An unsupported setting.
struct UnsupportedSetting {
    section: &'static str,
    key: &'static str,
    variable: &'static str,
    /// The behaviour that applies regardless of the setting.
    actual_behaviour: &'static str,
    /// Values that match this behaviour and need no warning.
    supported_values: &'static [&'static str],
    /// True if ignoring the setting could give tasks other values, without an error.
    changes_results: bool,
}

const fn unsupported(
    section: &'static str,
    key: &'static str,
    variable: &'static str,
    actual_behaviour: &'static str,
) -> UnsupportedSetting {
    UnsupportedSetting {
        section,
        key,
        variable,
        actual_behaviour,
        supported_values: &[],
        changes_results: false,
    }
}

/// Settings that only affect Ansible's internals, such as `pipelining`, are omitted because
/// ignoring them changes no behaviour.
const UNSUPPORTED_SETTINGS: &[UnsupportedSetting] = &[
    UnsupportedSetting {
        supported_values: &["false", "no", "0", "off"],
        ..unsupported(
            "defaults",
            "enable_task_debugger",
            "ANSIBLE_ENABLE_TASK_DEBUGGER",
            "there is no task debugger",
        )
    },
    UnsupportedSetting {
        supported_values: &["true", "yes", "1", "on"],
        ..unsupported(
            "defaults",
            "error_on_undefined_vars",
            "ANSIBLE_ERROR_ON_UNDEFINED_VARS",
            "undefined variables are errors",
        )
    },
    UnsupportedSetting {
        supported_values: &[
            "memory",
            "jsonfile",
            "ansible.builtin.memory",
            "ansible.builtin.jsonfile",
            "ansible.legacy.memory",
            "ansible.legacy.jsonfile",
        ],
        ..unsupported(
            "defaults",
            "fact_caching",
            "ANSIBLE_CACHE_PLUGIN",
            "facts are not kept between runs; only the `jsonfile` cache is supported",
        )
    },
    UnsupportedSetting {
        supported_values: &["jinja2.ext.do", "jinja2.ext.loopcontrols", "jinja2.ext.i18n"],
        ..unsupported(
            "defaults",
            "jinja2_extensions",
            "ANSIBLE_JINJA2_EXTENSIONS",
            "templates support only the `do`, `break` and `continue` extensions",
        )
    },
    UnsupportedSetting {
        supported_values: &["null", "none"],
        ..unsupported(
            "defaults",
            "null_representation",
            "ANSIBLE_NULL_REPRESENTATION",
            "null stays null",
        )
    },
    UnsupportedSetting {
        supported_values: &["top"],
        changes_results: true,
        ..unsupported(
            "defaults",
            "playbook_vars_root",
            "ANSIBLE_PLAYBOOK_VARS_ROOT",
            "variables are read from the directory of the top-level playbook",
        )
    },
    UnsupportedSetting {
        supported_values: &[".yml", ".yaml", ".json"],
        changes_results: true,
        ..unsupported(
            "defaults",
            "yaml_valid_extensions",
            "ANSIBLE_YAML_FILENAME_EXT",
            "variable files must end with .yml, .yaml or .json",
        )
    },
    UnsupportedSetting {
        supported_values: &["none"],
        ..unsupported(
            "connection",
            "ssh_agent",
            "ANSIBLE_SSH_AGENT",
            "your session's SSH agent is used; no new agent is started",
        )
    },
];

impl UnsupportedSetting {
    /// Returns true if the configured value differs from the supported behaviour.
    fn has_unsupported_value(&self, config: &Config) -> bool {
        let configured_values = config.list(self.variable, self.section, self.key);
        let normalize = |value: &String| value.trim_matches(['"', '\'', ' ']).to_lowercase();
        configured_values
            .iter()
            .map(normalize)
            .any(|value| !value.is_empty() && !self.supported_values.contains(&value.as_str()))
    }
}

/// Returns one warning that lists the configured settings that have no effect, or `None` if there
/// are none.
pub(super) fn unsupported_settings_warning(config: &Config) -> Option<Diagnostic> {
    let configured: Vec<_> = UNSUPPORTED_SETTINGS
        .iter()
        .filter(|setting| setting.has_unsupported_value(config))
        .collect();
    let names: Vec<String> =
        configured.iter().map(|setting| format!("`{}`", setting.key)).collect();
    let warning = Diagnostic::input(format!(
        "Ansible's configuration sets {}, which has no effect here",
        names.join(", ")
    ));
    let with_notes = configured.iter().fold(warning, |warning, setting| {
        warning.note(format!("`{}`: {}", setting.key, setting.actual_behaviour))
    });
    (!configured.is_empty()).then_some(with_notes)
}

/// Returns the error for a configured setting that a run cannot ignore.
pub(crate) fn unsupported_setting_error(config: &Config) -> Option<Diagnostic> {
    let setting = UNSUPPORTED_SETTINGS
        .iter()
        .find(|setting| setting.changes_results && setting.has_unsupported_value(config))?;
    let error = Diagnostic::input(format!("this value of `{}` is not supported", setting.key));
    Some(error.note("tasks could get other variables than with Ansible"))
}
