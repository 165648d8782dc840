//! Records how tasks run, as opposed to what they declare: keywords and connection variables.

use super::attributes::RenderedArgument;
use crate::apply::context::TaskContext;
use crate::apply::run::Run;
use crate::declarations::{Category, Collector, Declaration, Setting, Settings};
use crate::rules::REQUIRE_PLAN;
use crate::vars::HostScope;
use language::confinement::{self, IdentityBuilder};
use language::template::{Binding, OMIT, Scope};
use language::yaml::Node;
use playbook::short_name;
use protocol::arguments::FromValue;
use protocol::value::Value;

/// The inherited keywords that are false by default.
const FLAG_KEYWORDS: [&str; 6] = [
    "any_errors_fatal",
    "delegate_facts",
    "ignore_errors",
    "ignore_unreachable",
    "no_log",
    "run_once",
];
/// `become`, `become_user`, `delegate_to` and `environment` are part of a declaration instead.
const OTHER_KEYWORDS: [&str; 10] = [
    "become_exe",
    "become_flags",
    "become_method",
    "check_mode",
    "connection",
    "diff",
    "port",
    "remote_user",
    "throttle",
    "timeout",
];
const CONNECTION_VARIABLES: [&str; 20] = [
    "ansible_become_exe",
    "ansible_become_flags",
    "ansible_become_method",
    "ansible_connection",
    "ansible_host",
    "ansible_host_key_checking",
    "ansible_port",
    "ansible_private_key_file",
    "ansible_python_interpreter",
    "ansible_remote_tmp",
    "ansible_shell_executable",
    "ansible_ssh_args",
    "ansible_ssh_common_args",
    "ansible_ssh_extra_args",
    "ansible_ssh_host",
    "ansible_ssh_port",
    "ansible_ssh_private_key_file",
    "ansible_ssh_user",
    "ansible_user",
    REQUIRE_PLAN,
];
const PASSWORD_VARIABLES: [&str; 5] = [
    "ansible_become_pass",
    "ansible_become_password",
    "ansible_password",
    "ansible_ssh_pass",
    "ansible_ssh_password",
];

struct SettingsBuilder<'a> {
    run: &'a Run,
    scope: HostScope,
    settings: Settings,
}

impl<'a> SettingsBuilder<'a> {
    fn new(run: &'a Run, scope: &HostScope) -> SettingsBuilder<'a> {
        SettingsBuilder { run, scope: scope.with_no_log(false), settings: Settings::new() }
    }

    /// Adds a setting that is compared by `compared`.
    fn insert(&mut self, name: &str, shown: Value, compared: &Value, is_secret: bool) {
        let mut argument = RenderedArgument::new(name, shown);
        if is_secret || PASSWORD_VARIABLES.contains(&name) {
            argument.hide();
        }
        let mut identity = IdentityBuilder::default();
        match compared {
            // `port: 22` and `port: "22"` are the same.
            Value::Int(_) | Value::BigInt(_) => identity.add_text(&compared.to_string()),
            _ => identity.add_value(compared),
        }
        let digest = identity.finish().digest().to_owned();
        self.settings
            .insert(name.to_owned(), Setting { shown: argument.text().to_string(), digest });
    }

    fn add_rendered(&mut self, name: &str, node: Option<&Node>) {
        let Some(node) = node else { return };
        // A value that cannot be rendered is compared as written.
        let value = self.run.templates.render_value(node, &self.scope.template_scope());
        let value = value.unwrap_or_else(|_| node.raw_value());
        let value = match FLAG_KEYWORDS.contains(&name).then(|| bool::from_value(&value)) {
            Some(Ok(false)) => return,
            Some(Ok(true)) => "true".into(),
            _ if value == Value::Null || value.as_str() == Some(OMIT) => return,
            _ => value,
        };
        self.insert(name, value.clone(), &value, node.place().source.is_secret());
    }

    /// Adds a condition on the task's result. Renaming the `register` variable does not change it.
    fn add_condition(&mut self, name: &str, node: Option<&Node>, register: Option<&str>) {
        let Some(node) = node else { return };
        let conditions = node.as_list().unwrap_or(std::slice::from_ref(node));
        let texts: Vec<String> =
            conditions.iter().map(|node| node.raw_value().to_string()).collect();
        let text = texts.join(" and ");
        let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
        let without_register = text.split_inclusive(is_separator).map(|piece| {
            let word = piece.trim_end_matches(is_separator);
            if Some(word) == register { &piece[word.len()..] } else { piece }
        });
        let compared = Value::from(without_register.collect::<String>());
        self.insert(name, text.into(), &compared, node.place().source.is_secret());
    }

    fn add_connection_variables(&mut self, vars: &playbook::Vars) {
        for (name, node) in vars {
            if CONNECTION_VARIABLES.contains(&name.as_str())
                || PASSWORD_VARIABLES.contains(&name.as_str())
            {
                self.add_rendered(name, Some(node));
            }
        }
    }
}

/// Adds the settings of the task and its play to a declaration, if it is going to be compared.
pub(super) fn add_to(ctx: &TaskContext<'_>, scope: &HostScope, declaration: &mut Declaration) {
    if confinement::is_active() {
        let origin = &mut declaration.origin;
        origin.task_settings = task_settings(ctx, scope, origin.notifies.len());
        origin.play_settings = play_settings(ctx);
    }
}

fn task_settings(ctx: &TaskContext<'_>, scope: &HostScope, handler_count: usize) -> Settings {
    let (task, mut builder) = (&ctx.task, SettingsBuilder::new(ctx.run, scope));
    for name in FLAG_KEYWORDS.into_iter().chain(OTHER_KEYWORDS) {
        builder.add_rendered(name, ctx.inherited.innermost_keyword(name));
    }
    for (name, node) in [
        ("async", &task.background),
        ("delay", &task.delay),
        ("poll", &task.poll),
        ("retries", &task.retries),
    ] {
        builder.add_rendered(name, node.as_ref());
    }
    for (name, node) in [
        ("changed_when", &task.changed_when),
        ("failed_when", &task.failed_when),
        ("until", &task.until),
    ] {
        builder.add_condition(name, node.as_ref(), task.register.as_deref());
    }
    ctx.inherited.vars.iter().for_each(|vars| builder.add_connection_variables(vars));
    let mut tags = ctx.inherited.tags.clone();
    tags.sort();
    tags.dedup();
    if !tags.is_empty() {
        let tags = Value::from(tags.join(", "));
        builder.insert("tags", tags.clone(), &tags, false);
    }
    if handler_count > 0 {
        // Handlers may be renamed. What they do is compared as their own declarations.
        let count = Value::from(terminal::plural::pluralize(handler_count, "handler"));
        builder.insert("notify", count.clone(), &count, false);
    }
    builder.settings
}

fn play_settings(ctx: &TaskContext<'_>) -> Settings {
    let instance = &ctx.batch.instance;
    let (play, mut builder) = (&instance.play, SettingsBuilder::new(ctx.run, &ctx.scope));
    for (name, node) in [
        ("force_handlers", &play.force_handlers),
        ("gather_facts", &play.gather_facts),
        ("max_fail_percentage", &play.max_fail_percentage),
        ("order", &play.order),
        ("serial", &play.serial),
        ("strategy", &play.strategy),
    ] {
        builder.add_rendered(name, node.as_ref());
    }
    builder.add_connection_variables(&instance.vars);
    builder.settings
}

/// Returns a declaration that only carries the settings of a task that changes no host, such as the
/// `no_log` of a `debug`.
pub(super) fn carrier(ctx: &TaskContext<'_>) -> Option<Declaration> {
    let module = short_name(&ctx.task.action.module);
    if !confinement::is_active() || module == "meta" {
        return None;
    }
    // Such a handler exists to notify others.
    if ctx.inherited.handler && ctx.may_notify() && ctx.task.changed_when.is_some() {
        return Some(Declaration::new(Category::Command, "handler", ctx.task_info.name.clone()));
    }
    Some(Declaration::new(Category::Probe, module, String::new()))
}

/// Records the connection variables that the inventory gives these hosts.
pub(super) fn record_hosts(run: &Run, collector: &Collector, hosts: &[String]) {
    for host in hosts.iter().filter(|_| confinement::is_active()) {
        let scope = HostScope::of_host(&run.fleet, host).for_connection();
        let mut builder = SettingsBuilder::new(run, &scope);
        for name in CONNECTION_VARIABLES.into_iter().chain(PASSWORD_VARIABLES) {
            match scope.lookup(name) {
                Some(Binding::Source(node)) => builder.add_rendered(name, Some(&node)),
                Some(Binding::Value(value)) => builder.insert(name, value.clone(), &value, false),
                _ => {}
            }
        }
        collector.set_host_settings(host, builder.settings);
    }
}
