//! Infers from a Python module's source what is safe to do with it, without running it.

use protocol::value::{Map, Value};

/// Parts of argument names that suggest a secret. They cover the options that a module inherits
/// from its collection's library, and that its own source therefore does not declare.
const SECRET_NAME_PARTS: [&str; 13] = [
    "auth", "cert", "config", "cookie", "cred", "header", "key", "pass", "private", "pwd",
    "secret", "session", "token",
];

/// Returns true if the source sets a keyword argument or dictionary key to something other than
/// `False`.
fn enables_keyword(source: &str, keyword: &str) -> bool {
    source.split(keyword).skip(1).any(|rest| {
        let rest = rest.trim_start_matches(['"', '\'', ']']).trim_start();
        rest.strip_prefix(['=', ':']).is_some_and(|value| !value.trim_start().starts_with("False"))
    })
}

/// Returns true if a module declares check mode support, or leaves that declaration to a base class
/// in its collection. `AnsibleModule` then skips the module if the class has no support.
pub(super) fn may_support_check_mode(source: &str) -> bool {
    const KEYWORD: &str = "supports_check_mode";
    if documents_no_check_mode(source) {
        return false;
    }
    if source.contains(KEYWORD) {
        return enables_keyword(source, KEYWORD);
    }
    let has_library = source.contains("plugins.module_utils") || source.contains("..module_utils");
    let mut calls = source.match_indices("AnsibleModule(");
    let builds_plain_module =
        calls.any(|(at, _)| !source[..at].ends_with(|c: char| c.is_alphanumeric()));
    let uses_module_class = source.contains("Module(") || source.contains("Module)");
    has_library && uses_module_class && !builds_plain_module
}

/// Returns true if the module's documentation has the attribute `check_mode` with `support: none`.
fn documents_no_check_mode(source: &str) -> bool {
    source.split("check_mode:").skip(1).any(|rest| rest.trim_start().starts_with("support: none"))
}

/// Returns true if some argument may be a secret, which only the module itself knows for certain.
pub(super) fn may_have_secrets(source: &str, arguments: &Map) -> bool {
    enables_keyword(source, "no_log") || has_secret_entry(arguments)
}

/// Returns true if a key's name suggests a secret, or its value looks like one.
fn has_secret_entry(map: &Map) -> bool {
    map.iter().any(|(name, value)| {
        let name = name.to_string().to_lowercase();
        SECRET_NAME_PARTS.iter().any(|part| name.contains(part)) || looks_secret(value)
    })
}

/// Returns true for a URL that may contain credentials, or a container with a secret.
fn looks_secret(value: &Value) -> bool {
    value.as_str().is_some_and(|text| text.contains("://") && text.contains('@'))
        || value.as_map().is_some_and(has_secret_entry)
        || value.as_list().is_some_and(|items| items.iter().any(looks_secret))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn check_mode_support_must_be_declared_or_inherited() {
        for (source, expected) in [
            ("AnsibleModule({}, supports_check_mode=True)", true),
            ("module = {'supports_check_mode': True}", true),
            ("AnsibleModule({}, supports_check_mode = False)", false),
            ("# No supports_check_mode here\nAnsibleModule({})", false),
            ("from ansible.module_utils.six import PY3\nos.remove(path)", false),
            ("from ..module_utils.api import call\nAnsibleModule({})", false),
            ("from ..module_utils.api import call\ncall()", false),
            (
                "check_mode:\n    support: none\nfrom ..module_utils.base import A\nShopModule({})",
                false,
            ),
            ("from ..module_utils.base import ShopAnsibleModule\nShopAnsibleModule({})", true),
        ] {
            assert_eq!(may_support_check_mode(source), expected, "{source}");
        }
    }

    #[test]
    fn possible_secrets_are_recognised() {
        for (source, arguments, expected) in [
            ("dict(no_log=False)", json!({"path": "/a", "url": "https://example.org"}), false),
            ("dict(no_log=True)", json!({"pin": "1"}), true),
            ("", json!({"users": [{"Password": "a"}]}), true),
            ("", json!({"url": "https://ann:a@example.org"}), true),
        ] {
            let map = Value::from_json(&arguments);
            assert_eq!(may_have_secrets(source, map.as_map().unwrap()), expected, "{arguments}");
        }
    }
}
