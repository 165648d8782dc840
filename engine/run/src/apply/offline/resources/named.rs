//! Converts the resources that a module names (see `protocol::model::resource::naming`) to
//! declarations.

use super::{DeclarationBuilder, PATH_KEY_PREFIX, RenderedArgument};
use crate::declarations::{BECOME_USER, Category};
use language::confinement::IdentityBuilder;
use language::printable::truncated_value;
use protocol::change::Action;
use protocol::kind::Kind;
use protocol::model::resource::Part;
use protocol::model::resource::naming::{Effect, NamedResource, Recreation, Source, TaskArguments};
use protocol::model::text::Text;
use protocol::value::Value;

/// The name of a part may be a whole line, or the data of a key.
const MAX_PART_NAME_CHARS: usize = 80;
/// The attributes that come from keywords, and so concern every resource of a task.
const KEYWORD_ATTRIBUTES: [&str; 2] = [BECOME_USER, "environment"];

impl DeclarationBuilder<'_> {
    /// Returns the resources that the module finds in the task's arguments.
    pub(super) fn named_resources(&self) -> Vec<NamedResource> {
        let Some(module) = modules::registry::find(self.module) else { return Vec::new() };
        let arguments = self
            .arguments
            .iter()
            .map(|argument| (Value::str(&argument.name), argument.displayed_value()));
        let task = TaskArguments::new(arguments.collect());
        modules::registry::traits(module.name).resources.resources_of(&task)
    }

    /// Declares each resource, with the arguments that its name does not show as its attributes.
    pub(super) fn declare_named(&mut self, resources: &[NamedResource]) {
        self.attach_project_files();
        let arguments = std::mem::take(&mut self.arguments);
        for resource in resources {
            self.arguments = attributes_of(resource, &arguments);
            self.declare_resource(resource, &name_of(resource, &arguments));
        }
    }

    fn declare_resource(&mut self, resource: &NamedResource, name: &RenderedArgument) {
        let kind = resource.id.kind();
        let action = match resource.effect {
            Effect::Ensure => Action::Create,
            Effect::Update | Effect::Edit | Effect::RemovePart => Action::Update,
            Effect::Remove => Action::Delete,
            Effect::Run => Action::Run,
        };
        if action == Action::Delete && self.string_argument("state") == Some("absent") {
            self.take(&["state"]);
        }
        let category = match kind {
            _ if action == Action::Run => Category::Command,
            Kind::User | Kind::Group => Category::State,
            _ => Category::Rule,
        };
        let is_edit = matches!(resource.effect, Effect::Edit | Effect::RemovePart);
        // Resources of one kind and name differ by module, as a MySQL and a PostgreSQL database do.
        let module = modules::registry::find(self.module).map_or(self.module, |found| found.name);
        let family = match &resource.id.part {
            Some(part) if resource.is_independent_part => format!("{module} {}", part.name),
            _ if is_edit && kind.is_path() && !resource.is_independent_part => {
                PATH_KEY_PREFIX.to_owned()
            }
            _ => format!("{module} {}", resource.id.kind_name()),
        };
        let hides_part = self.scope.hidden || self.ctx.evaluate_diff(self.scope) == Some(false);
        let part = resource.id.part.as_ref().filter(|_| !hides_part).map(|part| {
            Part::new(&part.noun, truncated_value(&Value::str(&part.name), MAX_PART_NAME_CHARS))
        });
        let fixed_settings = fixed_settings(resource.recreation, &self.arguments);
        let declaration = self.push_declaration(
            (category, action),
            (family.as_str(), resource.id.kind_name()),
            name,
            &[],
        );
        declaration.resource.part = part;
        declaration.is_entry = resource.is_independent_part;
        declaration.part_attributes =
            resource.part_sources.iter().map(|source| source.argument.to_owned()).collect();
        declaration.is_partial = is_edit || resource.effect == Effect::Update && kind.is_path();
        declaration.removes_part = resource.effect == Effect::RemovePart;
        declaration.fixed_settings = fixed_settings;
    }
}

/// Returns the argument, or the item of it, that a name is built from.
fn source_value(source: Source, arguments: &[RenderedArgument]) -> Option<RenderedArgument> {
    let argument = arguments.iter().find(|argument| argument.name == source.argument)?;
    let item = source.index.and_then(|index| argument.value.as_list()?.get(index));
    Some(item.map_or_else(
        || argument.clone(),
        |item| RenderedArgument::new(source.argument, item.clone()),
    ))
}

/// Returns a resource's name with the values behind its placeholders, so that a change to a secret
/// or unknown part of it is detected.
fn name_of(resource: &NamedResource, arguments: &[RenderedArgument]) -> RenderedArgument {
    let text = resource.id.name.as_str();
    let sources = resource.sources.iter().filter_map(|source| source_value(*source, arguments));
    let hidden: Vec<RenderedArgument> = sources.filter(|source| !source.is_plain()).collect();
    match hidden.as_slice() {
        [] => RenderedArgument::new("name", text.into()),
        [only] if *only.text() == *text => only.clone(),
        _ => RenderedArgument {
            name: "name".into(),
            value: Value::list(hidden.into_iter().map(|source| source.value).chain([text.into()])),
            display_text: Some(Text::literal(text).into()),
        },
    }
}

/// Returns the arguments that describe a resource, apart from those that its name shows in full.
fn attributes_of(
    resource: &NamedResource,
    arguments: &[RenderedArgument],
) -> Vec<RenderedArgument> {
    let attribute = |argument: &RenderedArgument| {
        let name = argument.name.as_str();
        let is_relevant = resource.only_arguments.is_none_or(|only| only.contains(&name))
            || KEYWORD_ATTRIBUTES.contains(&name);
        match resource.sources.iter().find(|source| source.argument == name) {
            Some(source) => source_value(*source, arguments)
                .filter(|value| !resource.id.name.contains(&*value.text())),
            None => is_relevant.then(|| argument.clone()),
        }
    };
    arguments.iter().filter_map(attribute).collect()
}

/// Returns a digest of each setting that can only be made by replacing the resource.
fn fixed_settings(recreation: Recreation, arguments: &[RenderedArgument]) -> Vec<String> {
    let digest = |setting: Value| {
        let mut builder = IdentityBuilder::default();
        builder.add_value(&setting);
        builder.finish().digest().to_owned()
    };
    let pair = |argument: &RenderedArgument, value: Value| {
        Value::list([Value::str(&argument.name), value])
    };
    match recreation {
        Recreation::Never => Vec::new(),
        Recreation::Always => {
            let all = arguments.iter().map(|argument| pair(argument, argument.value.clone()));
            vec![digest(Value::list(all))]
        }
        Recreation::ToSet(names) => {
            let mut digests = Vec::new();
            for argument in arguments.iter().filter(|found| names.contains(&found.name.as_str())) {
                let settings: Vec<Value> = match &argument.value {
                    Value::List(items) => items.to_vec(),
                    Value::Map(entries) => entries
                        .iter()
                        .map(|(key, value)| Value::list([key.clone(), value.clone()]))
                        .collect(),
                    value => vec![value.clone()],
                };
                digests.extend(settings.into_iter().map(|value| digest(pair(argument, value))));
            }
            digests
        }
    }
}
