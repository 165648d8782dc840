//! Derives the resources that a task declares from its arguments. Kinds and names are those that a
//! live plan shows, as far as the arguments determine them.
//!
//! Most modules name their own resources (see `named`). Files, packages, units and commands are
//! handled here, by their modules' traits, because they need the controller's files and snapshot.

mod named;

use super::attributes::{self, RenderedArgument};
use super::{content, redacted_message};
use crate::apply::action::recording::reports_facts;
use crate::apply::context::TaskContext;
use crate::apply::module::http;
use crate::apply::module::subject::only_subject_argument;
use crate::apply::module::target::{changed_delegate, delegate_host};
use crate::apply::outcome::no_log::is_public_argument;
use crate::declarations::{BECOME_USER, Category, Declaration, describe_unknown_inputs};
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind as ErrorKind};
use language::files::planned;
use language::template::{Binding, OMIT, Scope};
use language::yaml::Node;
use playbook::controller_actions::traits;
use playbook::short_name;
use protocol::arguments::FromValue;
use protocol::change::{Action, PACKAGE_LISTS};
use protocol::kind::Kind;
use protocol::model::text::Text;
use protocol::value::{Map, Value};
use protocol::withheld::is_metadata;
use std::ffi::OsStr;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

const PATH_ARGUMENTS: [&str; 2] = ["path", "dest"];
const COMMAND_ARGUMENTS: [&str; 4] = ["_raw_params", "cmd", "command", "argv"];
/// The arguments that may name a file on the controller.
const SOURCE_ARGUMENTS: [&str; 2] = ["src", "template"];
/// The arguments of package modules that concern the package lists.
const PACKAGE_LIST_ARGUMENTS: [&str; 2] = ["update_cache", "cache_valid_time"];
/// The key prefix of everything in the file system, whichever module manages it.
const PATH_KEY_PREFIX: &str = "path";

/// A task that is being converted to declarations.
struct DeclarationBuilder<'a> {
    ctx: &'a TaskContext<'a>,
    scope: &'a HostScope,
    module: &'a str,
    /// The arguments that have not been consumed. They become the attributes.
    arguments: Vec<RenderedArgument>,
    error: Option<Box<Diagnostic>>,
    declarations: Vec<Declaration>,
}

/// Returns the declarations of a task with these arguments. `error` is why they are incomplete, and
/// `is_recorded` is true if the task's result comes from a snapshot.
pub(super) fn declare(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    mut args: Map,
    mut error: Option<Box<Diagnostic>>,
    is_recorded: bool,
) -> Vec<Declaration> {
    let module = short_name(&ctx.task.action.module);
    let mut template = None;
    if module == "template" {
        let source = args.get("src").cloned().unwrap_or_default();
        template = Some(match content::locate(ctx, scope, "templates", &source, &mut error) {
            Ok(path) => content::template_content(ctx, scope, &path, &mut args, &mut error),
            Err(unknown) => RenderedArgument::new("content", unknown),
        });
    }
    let request = http::is_write(module, &args).then(|| args.clone());
    let arguments = attributes::normalize(ctx, scope, module, args);
    let mut task =
        DeclarationBuilder { ctx, scope, module, arguments, error, declarations: Vec::new() };
    if let Some(args) = request {
        task.declare_request(&args);
        return task.declarations;
    }
    let only_checks = ctx.inherited.innermost_keyword("check_mode").is_some()
        && ctx.bool_keyword_in(scope, "check_mode").unwrap_or(false);
    if only_checks || reports_facts(module) || modules::registry::is_read_only(module) {
        task.declare_query();
        return task.declarations;
    }
    let named_resources = task.named_resources();
    task.add_keyword_attributes();
    match module {
        _ if !named_resources.is_empty() => task.declare_named(&named_resources),
        "copy" | "template" => task.declare_copy(template),
        "raw" => task.declare_command(is_recorded),
        _ if traits(module).takes_command_line => task.declare_command(is_recorded),
        _ if traits(module).installs_packages => task.declare_packages(),
        _ if traits(module).manages_service => task.declare_service(),
        _ if traits(module).manages_paths => task.declare_path(),
        _ => task.declare_subject(),
    }
    task.declarations
}

impl DeclarationBuilder<'_> {
    /// Removes and returns the first of these arguments that is set.
    fn take(&mut self, names: &[&str]) -> Option<RenderedArgument> {
        let position =
            |name: &&str| self.arguments.iter().position(|setting| setting.name == *name);
        let at = names.iter().find_map(position)?;
        Some(self.arguments.remove(at))
    }

    fn string_argument(&self, name: &str) -> Option<&str> {
        self.arguments.iter().find(|setting| setting.name == name)?.value.as_str()
    }

    /// Returns the action for a resource that is created unless its `state` is `absent`.
    fn creation_or_removal(&mut self) -> Action {
        if matches!(self.string_argument("state"), Some("absent" | "removed")) {
            self.take(&["state"]);
            Action::Delete
        } else {
            Action::Create
        }
    }

    /// Returns the value of a connection variable, or else of the keyword that it overrides.
    fn connection_option(&self, variable: &str, keyword: &str) -> Option<Value> {
        let render = |node: &Node| {
            self.ctx.run.templates.render_value(node, &self.scope.template_scope()).ok()
        };
        let is_set = |value: &Value| *value != Value::Null && value.as_str() != Some(OMIT);
        let from_variable = match self.scope.lookup(variable) {
            Some(Binding::Value(value)) => Some(value),
            Some(Binding::Source(node)) => render(&node),
            _ => None,
        };
        let nodes = self.ctx.inherited.others.get(keyword).into_iter().flatten().rev();
        from_variable.filter(is_set).or_else(|| nodes.filter_map(render).find(is_set))
    }

    /// Adds the keywords that affect what a module does to the host.
    fn add_keyword_attributes(&mut self) {
        let (ctx, defaults) = (self.ctx, &self.ctx.run.options);
        let user = match self.connection_option("ansible_become", "become") {
            Some(unknown) if unknown.first_unknown().is_some() => Some(unknown),
            become_flag if become_flag.as_ref().map_or(defaults.becomes, is_true) => Some(
                self.connection_option("ansible_become_user", "become_user")
                    .unwrap_or_else(|| defaults.become_user.as_deref().unwrap_or("root").into()),
            ),
            _ => None,
        };
        self.arguments.extend(user.map(|user| RenderedArgument::new(BECOME_USER, user)));
        if traits(self.module).only_touches_files || self.module == "template" {
            return;
        }
        let mut environment = Map::default();
        for node in ctx.inherited.others.get("environment").into_iter().flatten() {
            let value = ctx.run.templates.render_value(node, &self.scope.template_scope());
            let value = value.unwrap_or_else(|_| node.raw_value());
            for part in value.as_list().unwrap_or(std::slice::from_ref(&value)) {
                match part {
                    Value::Map(variables) => environment.extend(Map::clone(variables)),
                    Value::Unknown(_) | Value::Secret(_) => {
                        environment.insert(environment.len().into(), part.clone());
                    }
                    _ => {}
                }
            }
        }
        if !environment.is_empty() {
            self.arguments.push(RenderedArgument::new("environment", environment.into()));
        }
    }

    /// Adds a declaration with the remaining arguments and `extra_settings` as its attributes.
    /// Declarations with the same `family` and name concern the same resource.
    fn push_declaration(
        &mut self,
        (category, action): (Category, Action),
        (family, kind): (&str, &str),
        name: &RenderedArgument,
        extra_settings: &[RenderedArgument],
    ) -> &mut Declaration {
        let mut declaration = Declaration::new(category, kind, name.text().to_string());
        declaration.action = action;
        let identity = name.digest(&mut declaration);
        declaration.has_unknown_name = name.value.first_unknown().is_some();
        // An error is no less certain for having left the name unknown.
        if declaration.has_unknown_name && self.error.is_none() {
            let causes = describe_unknown_inputs(declaration.unknown_inputs.iter());
            declaration.unknown_reason =
                Some(format!("acts on something that depends on {causes}"));
        }
        let target = delegate_host(self.ctx, self.scope).unwrap_or_else(|error| {
            declaration.has_unknown_name |= error.kind == ErrorKind::Unknown;
            Some(error.summary)
        });
        let target = target.filter(|target| target != self.ctx.host);
        let identity = identity.as_deref().unwrap_or(&declaration.resource.name);
        declaration.key = format!("{family} {identity} {}", target.as_deref().unwrap_or_default());
        declaration.resource.machine = changed_delegate(self.ctx, self.scope);
        if Kind::of(kind) == Kind::Unit && declaration.resource.machine.is_none() {
            let collector = self.ctx.run.mode.collector();
            declaration.shown_name = collector.and_then(|collector| {
                collector.aliased_unit(self.ctx.host, &declaration.resource.name)
            });
        }
        if let Some(written) = name.text_with_expressions() {
            declaration.shown_name = Some(written.trim().to_owned());
        }
        for setting in self.arguments.iter().chain(extra_settings) {
            if self.scope.hidden && !is_public_argument(self.module, &setting.name, &setting.value)
            {
                let mut setting = setting.clone();
                setting.hide();
                setting.add_to(&mut declaration);
            } else {
                setting.add_to(&mut declaration);
            }
        }
        let hides_diff = self.ctx.evaluate_diff(self.scope) == Some(false);
        let withheld_arguments = modules::registry::traits(self.module).withheld_arguments;
        for attribute in &mut declaration.attributes {
            attribute.is_withheld = withheld_arguments.contains(&attribute.name.as_str())
                || hides_diff && !is_metadata(&attribute.name) && attribute.name != BECOME_USER;
        }
        declaration.attributes.sort_by(|a, b| a.name.cmp(&b.name));
        declaration.error =
            self.error.as_ref().map(|error| redacted_message(self.ctx, self.scope, &error.summary));
        if family == PATH_KEY_PREFIX && declaration.resource.machine.as_deref() == Some("localhost")
        {
            // A later task may read the file on the controller.
            let planned_content = declaration.identity().described_as("a task on the controller");
            planned::mark_content_unknown(
                Path::new(&declaration.resource.name),
                &planned_content.label(),
            );
        }
        let index = self.declarations.len();
        self.declarations.push(declaration);
        &mut self.declarations[index]
    }

    /// Removes the argument that names the resource. Without one, the name is empty.
    fn take_name(&mut self, names: &[&str]) -> RenderedArgument {
        self.take(names).unwrap_or_else(|| RenderedArgument::new("name", "".into()))
    }

    /// Removes the argument by which a plan names a task that it cannot predict.
    fn take_subject(&mut self) -> RenderedArgument {
        let names = self.arguments.iter().map(|setting| (Value::str(&setting.name), Value::Null));
        let subject = only_subject_argument(&names.collect());
        let name = subject.keys().next().and_then(Value::as_str);
        self.take_name(name.as_slice())
    }

    /// Declares a read-only task, if its result is used or its arguments have an error.
    fn declare_query(&mut self) {
        // An error in the arguments fails the host, even if the task only reads.
        let category = if self.error.is_some() { Category::Failure } else { Category::Probe };
        let is_used = self.ctx.task.register.is_some() || reports_facts(self.module);
        if is_used || category == Category::Failure {
            let named = self.named_resources();
            let mut name = match named.first().and_then(|resource| resource.sources.first()) {
                Some(source) => self.take_name(&[source.argument]),
                None => self.take_subject(),
            };
            if let Some(items) = name.value.redacted().as_list() {
                let items: Vec<String> = items.iter().map(Value::to_string).collect();
                name.display_text = Some(Text::literal(items.join(", ")).into());
            }
            if traits(self.module).sends_http_request {
                name.hide_url_tokens();
            }
            self.push_declaration(
                (category, Action::Update),
                (self.module, self.module),
                &name,
                &[],
            );
        }
    }

    /// Declares an HTTP request that may change something. Like a command, it leaves no resource.
    fn declare_request(&mut self, args: &Map) {
        let mut url = self.take_name(&["url"]);
        if url.is_plain() {
            url.value = http::label(args, &url.value.to_string()).into();
            self.arguments.retain(|argument| argument.name != "method" || !argument.is_plain());
        }
        url.hide_url_tokens();
        if self.scope.hidden {
            url.hide();
        }
        let kind = (self.module, self.module);
        self.push_declaration((Category::Command, Action::Run), kind, &url, &[]);
    }

    /// Declares a command. If its result comes from a snapshot (`is_recorded`), also declares it as
    /// a query, because an earlier change may make the recorded result stale.
    fn declare_command(&mut self, is_recorded: bool) {
        let mut command_line = self.take_name(&COMMAND_ARGUMENTS);
        if let Value::List(words) = command_line.displayed_value() {
            let words: Vec<String> =
                words.iter().map(|word| formats::shell::quoted(&word.to_string())).collect();
            if command_line.is_plain() {
                command_line.value = words.join(" ").into();
            } else {
                command_line.display_text = Some(Text::literal(words.join(" ")).into());
            }
        }
        if let Some(text) = command_line.value.as_str().filter(|_| !command_line.value.has_secret())
        {
            command_line.value = text.trim().into();
        }
        if self.module == "script" {
            self.attach_script(&mut command_line);
        }
        if self.scope.hidden {
            command_line.hide();
        }
        if is_recorded {
            self.push_declaration(
                (Category::Probe, Action::Run),
                ("result", "result of"),
                &command_line,
                &[],
            );
        }
        self.push_declaration(
            (Category::Command, Action::Run),
            (self.module, "command"),
            &command_line,
            &[],
        );
    }

    /// Adds the content of the script that a command line starts with, and removes its directory.
    fn attach_script(&mut self, line: &mut RenderedArgument) {
        let text = line.text();
        let word = text.split_whitespace().next().unwrap_or_default();
        let source = if line.starts_with_unknown_word() {
            line.value.clone()
        } else {
            word.trim_matches(['"', '\'']).into()
        };
        let content = match content::locate(self.ctx, self.scope, "files", &source, &mut self.error)
        {
            Ok(path) => content::file_content(self.ctx, &path),
            Err(unknown) => RenderedArgument::new("content", unknown),
        };
        self.arguments.push(content);
        if line.display_text.is_none() && matches!(line.value, Value::Str(_)) {
            line.value = text[word.rfind('/').map_or(0, |at| at + 1)..].into();
        }
    }

    fn declare_packages(&mut self) {
        let mut cache_settings = Vec::new();
        while let Some(setting) = self.take(&PACKAGE_LIST_ARGUMENTS) {
            cache_settings.push(setting);
        }
        if cache_settings.iter().any(|setting| setting.value.as_str() != Some("false")) {
            // How often the lists are updated is not a property of any package.
            let arguments = std::mem::take(&mut self.arguments);
            let name = RenderedArgument::new("name", "".into());
            self.push_declaration(
                (Category::State, Action::Update),
                (PACKAGE_LISTS, PACKAGE_LISTS),
                &name,
                &[],
            );
            self.arguments = arguments;
        }
        let Some(names) = self.take(&["name"]) else {
            if self.arguments.iter().any(|setting| setting.name != BECOME_USER) {
                self.declare_subject();
            }
            return;
        };
        if matches!(self.string_argument("state"), Some("present" | "installed")) {
            self.take(&["state"]);
        }
        let action = self.creation_or_removal();
        for name in split_names(names) {
            let text = name.value.as_str().filter(|_| !name.value.has_secret());
            let pinned = text.and_then(|text| text.split_once('='));
            let (name, version) = match pinned.filter(|(name, _)| !name.contains(['<', '>', '/'])) {
                Some((name, version)) => (
                    RenderedArgument::new("name", name.into()),
                    Some(RenderedArgument::new("version", version.into())),
                ),
                None => (name.clone(), None),
            };
            self.push_declaration(
                (Category::State, action),
                ("package", "package"),
                &name,
                version.as_slice(),
            );
        }
    }

    fn declare_service(&mut self) {
        let Some(mut name) = self.take(&["name"]) else {
            self.declare_subject();
            return;
        };
        if let Value::Str(text) = &name.value
            && !has_unit_suffix(text)
        {
            name.value = format!("{text}.service").into();
        }
        // Two restarts are not the same as one.
        let is_event = matches!(self.string_argument("state"), Some("restarted" | "reloaded"));
        let category = if is_event { Category::Rule } else { Category::State };
        let kind = Kind::Unit.name();
        self.push_declaration((category, Action::Update), (kind, kind), &name, &[]).is_partial =
            is_event;
    }

    fn declare_path(&mut self) {
        let path = without_trailing_slash(self.take_name(&PATH_ARGUMENTS));
        let kind = match self.string_argument("state") {
            Some("directory") => "directory",
            Some("link" | "hard") => "link",
            _ => "file",
        };
        let only_sets_attributes =
            self.module == "file" && matches!(self.string_argument("state"), None | Some("file"));
        let action = if only_sets_attributes { Action::Update } else { self.creation_or_removal() };
        if self.module != "file" {
            self.attach_project_files();
        }
        self.push_declaration((Category::State, action), (PATH_KEY_PREFIX, kind), &path, &[]);
    }

    /// Declares a task whose module names no resource, as a plan shows a task that it cannot
    /// predict: with the module as the kind, and the task's subject as the name.
    fn declare_subject(&mut self) {
        self.attach_project_files();
        let names = self.take_subject();
        // Without a name, a service module only reloads the service manager.
        let is_event = traits(self.module).only_runs_program
            || traits(self.module).manages_service
            || self.module == "reboot";
        let action = if is_event { Action::Run } else { self.creation_or_removal() };
        let definition = modules::registry::find(self.module);
        let kind = definition.map_or(self.module, |definition| definition.name);
        for name in split_names(names) {
            self.push_declaration((Category::Rule, action), (kind, kind), &name, &[]);
        }
    }

    fn attach_project_files(&mut self) {
        if self.string_argument("remote_src") == Some("true") {
            return;
        }
        for setting in &mut self.arguments {
            if SOURCE_ARGUMENTS.contains(&setting.name.as_str()) {
                content::attach_project_file(self.ctx, self.scope, setting);
            }
        }
    }

    /// Declares the files that `copy` or `template` writes. For the latter, `template` is the
    /// rendered content.
    fn declare_copy(&mut self, template: Option<RenderedArgument>) {
        const FILE: (Category, Action) = (Category::State, Action::Create);
        let destination = self.take_name(&PATH_ARGUMENTS);
        let is_remote = self.string_argument("remote_src") == Some("true");
        let Some(source) = (if is_remote { None } else { self.take(&["src"]) }) else {
            self.push_declaration(FILE, (PATH_KEY_PREFIX, "file"), &destination, &[]);
            return;
        };
        let kind = if template.is_some() { "templates" } else { "files" };
        let located = content::locate(self.ctx, self.scope, kind, &source.value, &mut self.error);
        let source_text = source.text();
        let file_name = Path::new(&*source_text).file_name().unwrap_or_default();
        let into_directory = destination.text().ends_with('/');
        let file_destination = if into_directory {
            child_path(&destination, Path::new(file_name))
        } else {
            destination.clone()
        };
        let path = match located {
            Ok(path) => path,
            Err(unknown) => {
                let mut settings = content::changed_candidates(self.ctx, self.scope, kind);
                let paths: Vec<String> = settings.iter().map(|file| file.name.clone()).collect();
                settings.push(RenderedArgument::new("content", unknown));
                let declaration = self.push_declaration(
                    FILE,
                    (PATH_KEY_PREFIX, "file"),
                    &file_destination,
                    &settings,
                );
                if !paths.is_empty() {
                    let reason = "its source file is chosen at run time";
                    declaration.unknown_reason.get_or_insert_with(|| reason.to_owned());
                }
                declaration.origin.variables = paths;
                return;
            }
        };
        let mode = self.take(&["mode"]);
        let mode_setting = |path: &Path| match &mode {
            Some(mode) if mode.value.as_str() == Some("preserve") => {
                let bits =
                    path.metadata().map_or(0, |metadata| metadata.permissions().mode() & 0o7777);
                Some(RenderedArgument::new("mode", format!("{bits:04o}").into()))
            }
            other => other.clone(),
        };
        if !path.is_dir() {
            let content = template.unwrap_or_else(|| content::file_content(self.ctx, &path));
            let extra_settings: Vec<RenderedArgument> =
                [content].into_iter().chain(mode_setting(&path)).collect();
            self.push_declaration(
                FILE,
                (PATH_KEY_PREFIX, "file"),
                &file_destination,
                &extra_settings,
            )
            .origin
            .source = Some(path.display().to_string());
            return;
        }
        // `dir` copies the directory itself, and `dir/` copies its content.
        let prefix = Path::new(if source_text.ends_with('/') { OsStr::new("") } else { file_name });
        for relative in content::entries(&path) {
            let (name, entry) =
                (child_path(&destination, &prefix.join(&relative)), path.join(&relative));
            if entry.is_dir() {
                let state = RenderedArgument::new("state", "directory".into());
                self.push_declaration(FILE, (PATH_KEY_PREFIX, "directory"), &name, &[state]);
            } else {
                let content = content::file_content(self.ctx, &entry);
                let extra_settings: Vec<RenderedArgument> =
                    [content].into_iter().chain(mode_setting(&entry)).collect();
                self.push_declaration(FILE, (PATH_KEY_PREFIX, "file"), &name, &extra_settings)
                    .origin
                    .source = Some(entry.display().to_string());
            }
        }
    }
}

fn is_true(value: &Value) -> bool {
    bool::from_value(value).unwrap_or(false)
}

fn has_unit_suffix(name: &str) -> bool {
    const TYPES: &str = "automount device mount path scope service slice socket swap target timer";
    name.rsplit_once('.')
        .is_some_and(|(_, suffix)| TYPES.split(' ').any(|unit_type| unit_type == suffix))
}

/// Splits an argument that lists several resources.
fn split_names(names: RenderedArgument) -> Vec<RenderedArgument> {
    match &names.value {
        Value::List(items) => {
            items.iter().map(|item| RenderedArgument::new("name", item.clone())).collect()
        }
        _ => vec![names],
    }
}

fn without_trailing_slash(path: RenderedArgument) -> RenderedArgument {
    match &path.value {
        Value::Str(text) if text.len() > 1 && text.ends_with('/') => {
            RenderedArgument::new(&path.name, text.trim_end_matches('/').into())
        }
        _ => path,
    }
}

/// Returns the path of an entry in a directory, whose own path may be unknown or secret.
fn child_path(directory: &RenderedArgument, relative: &Path) -> RenderedArgument {
    let text = format!("{}/{}", directory.text().trim_end_matches('/'), relative.display());
    if matches!(directory.value, Value::Str(_)) {
        return RenderedArgument::new("name", text.into());
    }
    let value = Value::list([directory.value.clone(), relative.display().to_string().into()]);
    let shown = match directory.display_text.as_deref() {
        Some(shown) if shown.with_expressions().is_some() => {
            let mut shown = shown.clone();
            shown.push_str(if directory.text().ends_with('/') { "" } else { "/" });
            shown.push_str(&relative.to_string_lossy());
            shown
        }
        _ => Text::literal(text),
    };
    RenderedArgument { name: "name".into(), value, display_text: Some(shown.into()) }
}
