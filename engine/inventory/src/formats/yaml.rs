//! YAML inventories: groups with `hosts`, `vars` and `children`.

use crate::Var;
use crate::builder::InventoryBuilder;
use language::diagnostic::Diagnostic;
use language::yaml::Node;

const GROUP_KEYS: [&str; 3] = ["hosts", "vars", "children"];

/// Adds the groups of a YAML inventory to `builder`, or runs the plugin named by its `plugin` key.
/// Records errors in `builder`.
pub(crate) fn read(root: &Node, builder: &mut InventoryBuilder) {
    let pairs = root.as_map().unwrap_or_default();
    if let Some((key, value)) = pairs.iter().find(|(k, _)| k.as_str() == Some("plugin")) {
        let name = value.raw_value();
        let full_name = name.as_str().unwrap_or_default();
        let short_name = playbook::short_name(full_name);
        if let Err(error) = builder.check_plugin_enabled(
            &[full_name, short_name, "auto", "ansible.builtin.auto"],
            root.place().source.path(),
        ) {
            builder.errors.push(*error);
            return;
        }
        let result = match short_name {
            "constructed" => super::constructed::run_constructed(root, builder),
            "machines" if full_name == short_name => super::machines::read(root, builder),
            "generator" => super::constructed::run_generator(root, builder),
            _ if language::confinement::is_active() => {
                super::substitute_hosts::read(root.place().source.path(), builder)
            }
            _ => crate::plugins::read(root, full_name, builder)
                .or_else(|| super::script::run_ansible_plugin(root.place().source.path(), builder))
                .unwrap_or_else(|| Err(Box::new(unknown_plugin(&name, key.place()))))
                .or_else(|error| {
                    super::substitute_hosts::recover(*error, root.place().source.path(), builder)
                }),
        };
        builder.errors.extend(result.err().map(|error| *error));
        return;
    }
    for (key, value) in pairs {
        add_group(key, value, builder);
    }
}

fn unknown_plugin(
    name: &protocol::value::Value,
    location: &language::source::SourceLocation,
) -> Diagnostic {
    let error =
        Diagnostic::input(format!("the inventory plugin `{name}` is not supported")).at(location);
    error.hint("install ansible-core to use it, or use an executable script that prints JSON")
}

/// Adds a group with its hosts, variables and children, and returns its name. Warns and returns
/// `None` if its body is not a dictionary.
fn add_group(key: &Node, body: &Node, builder: &mut InventoryBuilder) -> Option<String> {
    let name = key.raw_value().to_string();
    let Some(pairs) = body.as_map().or_else(|| body.is_null().then_some(&[])) else {
        let warning = Diagnostic::input(format!("skipping `{name}`: a group must be a dictionary"))
            .at(body.place());
        builder.warn(
            warning
                .label(format!("this is {}", language::diagnostic::with_article(body.type_name())))
                .hint("a group has `hosts`, `vars` and `children`"),
        );
        return None;
    };
    builder.ensure_group(&name);
    for (key, value) in pairs {
        let section = key.raw_value().to_string();
        if !GROUP_KEYS.contains(&section.as_str()) {
            let warning =
                Diagnostic::input(format!("skipping unknown key `{section}` in group `{name}`"))
                    .at(key.place());
            builder.warn(
                warning
                    .label("a group has `hosts`, `vars` and `children`")
                    .suggest_similar(&section, GROUP_KEYS),
            );
            continue;
        }
        // `hosts: name` is short for `hosts: {name: }`.
        let single_entry =
            [(value.clone(), Node::new(value.place().clone(), language::yaml::Data::Null))];
        let entries = match value.data() {
            language::yaml::Data::Null => continue,
            language::yaml::Data::Str(_) if section != "vars" => &single_entry,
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
                builder.errors.push(if value.as_list().is_some() {
                    error.hint("write `name:` instead of `- name`")
                } else {
                    error
                });
                continue;
            }
        };
        for (key, value) in entries {
            add_entry(&section, &name, key, value, builder);
        }
    }
    Some(name)
}

/// Adds one entry of the section `vars`, `children` or `hosts` to the group `owner`.
fn add_entry(section: &str, owner: &str, key: &Node, value: &Node, builder: &mut InventoryBuilder) {
    match section {
        "vars" => {
            builder.set_group_var(owner, &key.raw_value().to_string(), Var::Source(value.clone()))
        }
        "children" => {
            if let Some(child) = add_group(key, value, builder) {
                builder.add_child(owner, &child, key.place());
            }
        }
        _ => add_hosts(owner, key, value, builder),
    }
}

/// Adds the hosts that `key` expands to, with the variables in `value`, to the group `owner`.
fn add_hosts(owner: &str, key: &Node, value: &Node, builder: &mut InventoryBuilder) {
    let Some(vars) = value.as_map().or_else(|| value.is_null().then_some(&[])) else {
        let error = Diagnostic::input("variables of a host must be a dictionary").at(value.place());
        return builder.errors.push(
            error.label(format!(
                "this is {}",
                language::diagnostic::with_article(value.type_name())
            )),
        );
    };
    if matches!(key.data(), language::yaml::Data::Int(_) | language::yaml::Data::Float(_)) {
        let text = format!(
            "Host pattern {} must be a string. Enclose integers/floats in quotation marks.",
            key.raw_value()
        );
        return builder.errors.push(Diagnostic::input(text).at(key.place()));
    }
    for name in builder.add_host_range(&key.raw_value().to_string(), owner, key.place()) {
        for (key, value) in vars {
            builder.set_host_var(&name, &key.raw_value().to_string(), Var::Source(value.clone()));
        }
    }
}
