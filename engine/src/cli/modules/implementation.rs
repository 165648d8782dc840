//! Describes whether a built-in module or its original runs in the current project.

use contract::module::Module;
use playbook::library::originals::{BuiltinCall, Choice, LOSSES, upstream};
use protocol::value::Map;
use std::path::Path;

#[derive(serde::Serialize)]
pub(super) struct Implementation {
    /// True if the project selects the original for all tasks.
    #[serde(rename = "original")]
    pub(super) is_original: bool,
    /// The upstream versions that the built-in module follows.
    follows: &'static [&'static str],
    /// The same in sentences, with the reason for the choice and what is lost.
    pub(super) notes: Vec<String>,
}

impl Implementation {
    pub(super) fn of(module: &Module) -> Implementation {
        let follows = upstream::versions(module);
        let (name, args) = (modules::registry::unambiguous_name(module), Map::default());
        let call = BuiltinCall::new(&name, &args, Path::new("site.yaml"));
        let Some(call) = call.filter(|_| !follows.is_empty()) else {
            let notes = vec!["The module is built in, and has no original in Ansible.".into()];
            return Implementation { is_original: false, follows, notes };
        };
        let choice = call.choose();
        let is_original = !matches!(choice, Choice::BuiltIn(_));
        let selection = match choice {
            Choice::Original(original) => format!("Here, {}.", original.notice()),
            Choice::Unavailable(error) => format!("Here, {}.", error.summary),
            Choice::BuiltIn(Some(warning)) => format!("Here, {warning}."),
            Choice::BuiltIn(None) if call.needs_action_plugin() => {
                "It always runs, because its original needs an action plugin.".into()
            }
            Choice::BuiltIn(None) => {
                format!("It runs here. `original_modules` selects the original, but {LOSSES}.")
            }
        };
        let versions =
            format!("The built-in module follows {} {}.", module.collection, follows.join(" and "));
        Implementation { is_original, follows, notes: vec![versions, selection] }
    }
}
