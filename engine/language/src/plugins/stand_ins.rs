//! Replacements for the parts of Ansible's Python library that modules and plugins import most
//! often, for machines without Ansible. They were written for this project from Ansible's developer
//! guide. An installed library takes precedence.

/// Python module sources by name.
pub const SOURCES: [(&str, &str); 42] = [
    ("ansible", "__version__ = '2.21.5'\n"),
    ("ansible.context", "CLIARGS = {}\n"),
    ("ansible.errors", include_str!("stand_ins/errors.py")),
    ("ansible.release", "__version__ = '2.21.5'\n"),
    ("ansible.module_utils", ""),
    ("ansible.module_utils._text", "from ansible.module_utils.common.text.converters import *\n"),
    (
        "ansible.module_utils.ansible_release",
        "__version__, __author__, __codename__ = '2.21.5', '', ''\n",
    ),
    ("ansible.module_utils.basic", include_str!("stand_ins/module_utils/basic.py")),
    ("ansible.module_utils.common", ""),
    ("ansible.module_utils.common._collections_compat", "from collections.abc import *\n"),
    ("ansible.module_utils.common.arg_spec", include_str!("stand_ins/module_utils/arg_spec.py")),
    ("ansible.module_utils.common.arguments", include_str!("stand_ins/module_utils/arguments.py")),
    (
        "ansible.module_utils.common.collections",
        include_str!("stand_ins/module_utils/collections.py"),
    ),
    (
        "ansible.module_utils.common.dict_transformations",
        include_str!("stand_ins/module_utils/dict_transformations.py"),
    ),
    ("ansible.module_utils.common.files", include_str!("stand_ins/module_utils/files.py")),
    ("ansible.module_utils.common.process", include_str!("stand_ins/module_utils/process.py")),
    ("ansible.module_utils.common.text", ""),
    (
        "ansible.module_utils.common.text.converters",
        include_str!("stand_ins/module_utils/converters.py"),
    ),
    ("ansible.module_utils.compat", ""),
    ("ansible.module_utils.compat.version", include_str!("stand_ins/module_utils/version.py")),
    ("ansible.module_utils.parsing", ""),
    (
        "ansible.module_utils.parsing.convert_bool",
        include_str!("stand_ins/module_utils/convert_bool.py"),
    ),
    ("ansible.module_utils.six", include_str!("stand_ins/module_utils/six.py")),
    (
        "ansible.module_utils.six.moves",
        "from builtins import filter, input, map, range, zip\nfrom functools import reduce\n",
    ),
    ("ansible.module_utils.six.moves.urllib", "from urllib import error, parse, request\n"),
    ("ansible.module_utils.six.moves.urllib.error", "from urllib.error import *\n"),
    ("ansible.module_utils.six.moves.urllib.parse", "from urllib.parse import *\n"),
    ("ansible.module_utils.testing", include_str!("stand_ins/testing.py")),
    ("ansible.module_utils.urls", include_str!("stand_ins/module_utils/urls.py")),
    ("ansible.plugins", ""),
    ("ansible.plugins.action", include_str!("stand_ins/action.py")),
    ("ansible.plugins.callback", include_str!("stand_ins/callback.py")),
    ("ansible.plugins.callback.default", include_str!("stand_ins/callback_default.py")),
    ("ansible.plugins.lookup", include_str!("stand_ins/lookup.py")),
    ("ansible.template", include_str!("stand_ins/template.py")),
    ("ansible.utils", ""),
    ("ansible.utils.color", include_str!("stand_ins/color.py")),
    ("ansible.utils.display", include_str!("stand_ins/display.py")),
    (
        "ansible.utils.unsafe_proxy",
        "AnsibleUnsafeText = str\n\n\ndef wrap_var(value):\n    return value\n",
    ),
    ("ansible.utils.vars", include_str!("stand_ins/vars.py")),
    ("ansible.constants", include_str!("stand_ins/constants.py")),
    ("jinja2", include_str!("stand_ins/jinja2.py")),
];

/// Python modules added in ansible-core 2.22. They are not in [`SOURCES`], whose length is part of
/// its public type.
const SOURCES_OF_2_22: &[(&str, &str)] =
    &[("ansible.module_utils.secrets", include_str!("stand_ins/module_utils/secrets.py"))];

/// Returns the names and sources of all bundled replacements for Ansible's Python modules.
pub fn all() -> impl Iterator<Item = &'static (&'static str, &'static str)> {
    SOURCES.iter().chain(SOURCES_OF_2_22)
}

/// Returns true if a bundled replacement Python module is a package. `ansible.plugins.action` is a
/// package because it has a submodule for each built-in action.
pub fn is_package(name: &str) -> bool {
    name == "ansible.plugins.action"
        || all()
            .any(|(other, _)| other.strip_prefix(name).is_some_and(|rest| rest.starts_with('.')))
}
