//! Recognises the common call, whose arguments the built-in module fully supports. This runs for
//! every task and host, so it looks only at the arguments that are given.

use contract::module::Module;
use modules::registry::MODULES;
use protocol::arguments::{Argument, Support, choice_index};
use protocol::hash_map::HashMap;
use protocol::value::Map;
use std::sync::{LazyLock, OnceLock};

type ArgumentsByName = HashMap<&'static str, &'static Argument>;

/// Returns false if an argument needs a closer look.
pub(super) fn are_plainly_supported(module: &Module, args: &Map) -> bool {
    static INDEX: LazyLock<HashMap<(&str, &str), OnceLock<ArgumentsByName>>> =
        LazyLock::new(|| {
            MODULES.iter().map(|it| ((it.collection, it.name), OnceLock::new())).collect()
        });
    let plain = INDEX[&(module.collection, module.name)].get_or_init(|| plain_arguments(module));
    args.iter().all(|(name, value)| {
        name.as_str().and_then(|name| plain.get(name)).is_some_and(|argument| {
            argument.choices.is_empty() || choice_index(value, argument.choices).is_ok()
        })
    })
}

/// Returns the implemented arguments that have no suboptions.
fn plain_arguments(module: &Module) -> ArgumentsByName {
    (module.arguments)()
        .iter()
        .filter(|it| Support::of(it) == Support::Implemented && it.kind.options().is_empty())
        .flat_map(|it| it.aliases.iter().chain([&it.name]).map(move |name| (*name, it)))
        .collect()
}
