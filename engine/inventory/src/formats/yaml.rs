//! YAML inventories: groups with `hosts`, `vars` and `children`.

use crate::Var;
use crate::builder::InventoryBuilder;
use language::diagnostic::Diagnostic;
use language::yaml::Node;

const KEYS: [&str; 3] = ["hosts", "vars", "children"];

/// Adds the groups of a YAML inventory to `draft`, or runs the plugin named by its `plugin` key.
/// Records errors in `draft`.
pub(crate) fn read(root: &Node, draft: &mut InventoryBuilder) {
    let pairs = root.as_map().unwrap_or_default();
    if let Some((key, value)) = pairs.iter().find(|(k, _)| k.as_str() == Some("plugin")) {
        let name = value.raw();
        let named = name.as_str().unwrap_or_default();
        let short = playbook::short_name(named);
        if let Err(error) = draft.check_plugin_enabled(
            &[named, short, "auto", "ansible.builtin.auto"],
            root.place().source.path(),
        ) {
            draft.errors.push(*error);
            return;
        }
        let done = match short {
            "constructed" => super::constructed::constructed(root, draft),
            "machines" if named == short => super::machines::read(root, draft),
            "generator" => super::constructed::generator(root, draft),
            _ if language::confinement::is_active() => {
                super::stand_ins::read(root.place().source.path(), draft)
            }
            _ => crate::plugins::read(root, named, draft)
                .or_else(|| super::script::run_ansible_plugin(root.place().source.path(), draft))
                .unwrap_or_else(|| Err(Box::new(unknown_plugin(&name, key.place())))),
        };
        draft.errors.extend(done.err().map(|error| *error));
        return;
    }
    for (key, value) in pairs {
        group(key, value, draft);
    }
}

fn unknown_plugin(name: &protocol::value::Value, place: &language::source::Place) -> Diagnostic {
    let error =
        Diagnostic::input(format!("the inventory plugin `{name}` is not supported")).at(place);
    error.hint("install ansible-core to use it, or use an executable script that prints JSON")
}

/// Adds a group with its hosts, variables and children, and returns its name. Warns and returns
/// `None` if its body is not a dictionary.
fn group(key: &Node, body: &Node, draft: &mut InventoryBuilder) -> Option<String> {
    let name = key.raw().to_string();
    let Some(pairs) = body.as_map().or_else(|| body.is_null().then_some(&[])) else {
        let warning = Diagnostic::input(format!("skipping `{name}`: a group must be a dictionary"))
            .at(body.place());
        draft.warn(
            warning
                .label(format!("this is {}", language::diagnostic::with_article(body.type_name())))
                .hint("a group has `hosts`, `vars` and `children`"),
        );
        return None;
    };
    draft.group(&name);
    for (key, value) in pairs {
        let section = key.raw().to_string();
        if !KEYS.contains(&section.as_str()) {
            let warning =
                Diagnostic::input(format!("skipping unknown key `{section}` in group `{name}`"))
                    .at(key.place());
            draft.warn(
                warning.label("a group has `hosts`, `vars` and `children`").nearest(&section, KEYS),
            );
            continue;
        }
        // `hosts: name` is short for `hosts: {name: }`.
        let short = [(value.clone(), Node::new(value.place().clone(), language::yaml::Data::Null))];
        let entries = match value.data() {
            language::yaml::Data::Null => continue,
            language::yaml::Data::Str(_) if section != "vars" => &short,
            language::yaml::Data::Map(pairs) => pairs.as_slice(),
            _ => {
                let error = Diagnostic::input(format!(
                    "`{section}` of group `{name}` must be a dictionary"
                ))
                .at(value.place());
                let error = error.label(format!(
                    "this is {}",
                    language::diagnostic::with_article(value.type_name())
                ));
                draft.errors.push(if value.as_list().is_some() {
                    error.hint("write `name:` instead of `- name`")
                } else {
                    error
                });
                continue;
            }
        };
        for (key, value) in entries {
            entry(&section, &name, key, value, draft);
        }
    }
    Some(name)
}

/// Adds one entry of the section `vars`, `children` or `hosts` to the group `owner`.
fn entry(section: &str, owner: &str, key: &Node, value: &Node, draft: &mut InventoryBuilder) {
    match section {
        "vars" => draft.group_var(owner, &key.raw().to_string(), Var::Source(value.clone())),
        "children" => {
            if let Some(child) = group(key, value, draft) {
                draft.child(owner, &child, key.place());
            }
        }
        _ => host(owner, key, value, draft),
    }
}

/// Adds the hosts that `key` expands to, with the variables in `value`, to the group `owner`.
fn host(owner: &str, key: &Node, value: &Node, draft: &mut InventoryBuilder) {
    let Some(vars) = value.as_map().or_else(|| value.is_null().then_some(&[])) else {
        let error = Diagnostic::input("variables of a host must be a dictionary").at(value.place());
        return draft.errors.push(
            error.label(format!(
                "this is {}",
                language::diagnostic::with_article(value.type_name())
            )),
        );
    };
    if matches!(key.data(), language::yaml::Data::Int(_) | language::yaml::Data::Float(_)) {
        let text = format!(
            "Host pattern {} must be a string. Enclose integers/floats in quotation marks.",
            key.raw()
        );
        return draft.errors.push(Diagnostic::input(text).at(key.place()));
    }
    for name in draft.hosts(&key.raw().to_string(), owner, key.place()) {
        for (key, value) in vars {
            draft.host_var(&name, &key.raw().to_string(), Var::Source(value.clone()));
        }
    }
}
