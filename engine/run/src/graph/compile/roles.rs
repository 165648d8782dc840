//! Expands roles: those listed in plays, role dependencies, and imported or included roles.

use super::{
    MAX_NESTING_DEPTH, PlayExpander, recursion_error, role_name_location, with_search_dir,
};
use crate::graph::Context;
use crate::rules::ineffective::forbid_rules;
use crate::vars::{RoleInstance, RoleRun};
use language::diagnostic::{Diagnostic, Result};
use language::locks::{read, write};
use language::source::SourceLocation;
use playbook::walk::{Inclusion, argument, inclusion};
use playbook::{Role, RoleUse, Task, VarTable, library};
use protocol::arguments::FromValue;
use std::sync::{Arc, RwLock};

/// `import_role` or `include_role` with its arguments rendered.
#[derive(Debug, Clone)]
pub struct RoleCall {
    /// Name of the role.
    pub name: String,
    /// `tasks_from`. Defaults to `main`.
    pub tasks_from: String,
    /// `handlers_from`.
    pub handlers_from: String,
    /// `vars_from`.
    pub vars_from: Option<String>,
    /// `defaults_from`.
    pub defaults_from: Option<String>,
    /// True if the role's variables are visible to the whole play.
    pub public: bool,
    /// `allow_duplicates`: if true, the role runs again even if another call has already run it.
    pub repeats: bool,
    /// `rolespec_validate`: if true, the role's variables are validated against its
    /// `argument_specs`.
    pub validates: bool,
    /// The source location of the call.
    pub place: SourceLocation,
}

impl RoleCall {
    /// Returns a key that is equal for calls that expand to the same steps. Any argument may be a
    /// template that differs between hosts, so the pattern is exhaustive: a new field does not
    /// compile until it is considered here.
    pub(crate) fn key(&self) -> String {
        let RoleCall {
            name,
            tasks_from,
            handlers_from,
            vars_from,
            defaults_from,
            public,
            repeats,
            validates,
            place: _,
        } = self;
        format!(
            "{:?}",
            (name, tasks_from, handlers_from, vars_from, defaults_from, public, repeats, validates)
        )
    }
}

impl PlayExpander<'_> {
    /// Renders the arguments of an `import_role` task, without any host.
    pub(super) fn render_role_call(&self, task: &Task, context: &Context) -> Result<RoleCall> {
        let text = |name: &str| -> Result<Option<String>> {
            let node = argument(task, name);
            node.map(|n| self.render_static_name(n, context, "import_role")).transpose()
        };
        let flag = |name: &str, default: bool| -> Result<bool> {
            Ok(text(name)?
                .map_or(default, |given| bool::from_value(&given.into()).unwrap_or(false)))
        };
        let Some(Inclusion::Role(name)) = inclusion(task) else {
            let error = Diagnostic::input("`import_role` needs the argument `name`");
            return Err(Box::new(error.at(&task.place)));
        };
        Ok(RoleCall {
            name: self.render_static_name(name, context, "import_role")?,
            tasks_from: text("tasks_from")?.unwrap_or_else(|| "main".into()),
            handlers_from: text("handlers_from")?.unwrap_or_else(|| "main".into()),
            vars_from: text("vars_from")?,
            defaults_from: text("defaults_from")?,
            public: flag("public", self.compiler.private_roles != Some(true))?,
            repeats: flag("allow_duplicates", true)?,
            validates: flag("rolespec_validate", true)?,
            place: role_name_location(task),
        })
    }

    pub(super) fn load_role(
        &self,
        name: &str,
        context: &Context,
        location: &SourceLocation,
    ) -> Result<Arc<Role>> {
        let sibling_roles_dir = context.role.as_ref().and_then(|r| r.role.path.parent());
        self.compiler.loader.load_role_or_substitute(
            name,
            &self.play.dir,
            sibling_roles_dir,
            &context.collections(),
            location,
        )
    }

    /// Loads a dependency of the role `owner`, searching the owner's collections and the roles
    /// next to it. If it is not found there, searches as `context` does.
    fn load_dependency(
        &self,
        name: &str,
        owner: &Role,
        context: &Context,
        location: &SourceLocation,
    ) -> Result<Arc<Role>> {
        let collections = library::searched_collections(owner.collections.as_ref());
        let sibling_roles_dir = owner.path.parent();
        match self.compiler.loader.load_role_among(
            name,
            &self.play.dir,
            sibling_roles_dir,
            &collections,
        ) {
            Ok(role) => Ok(role),
            Err(error) => {
                self.load_role(name, context, location).map_err(|_| error.at(location).into())
            }
        }
    }

    /// Expands an imported or included role into steps: its dependencies, the check of its
    /// arguments, then its tasks. Also registers its handlers and, if it is public, its variables.
    pub(super) fn expand_role_call(&mut self, call: &RoleCall, context: &Context) -> Result<()> {
        self.depth += 1;
        if self.depth > MAX_NESTING_DEPTH {
            return Err(recursion_error(&call.name).at(&call.place).into());
        }
        let role = self.load_role(&call.name, context, &call.place)?;
        let mut resolved_dependencies = Vec::new();
        for dependency in &role.dependencies {
            self.resolve_role(
                dependency,
                context,
                context.role.clone(),
                Some(&role),
                &mut resolved_dependencies,
            )?;
        }
        let dependency_roles =
            resolved_dependencies.iter().map(|(instance, _)| instance.role.clone()).collect();
        for (instance, context) in resolved_dependencies {
            self.add_role_validation(&instance, "main", &context, &call.place);
            self.expand_role_tasks(&instance, "main", &context)?;
        }
        let variables = |kind: &str, from: &Option<String>, main: &VarTable| match from {
            Some(from) => role.variables(kind, from).map(VarTable::from),
            None => Ok(main.clone()),
        };
        // Only `import_role` and `include_role` calls, which have no keywords, count as earlier
        // calls. Entries in `roles:` do not.
        let is_same_call =
            |run: &&RoleRun| run.keywords.is_none() && run.instance.role.path == role.path;
        let first_instance =
            read(&self.play.used).iter().find(is_same_call).map(RoleRun::first_instance);
        let instance = Arc::new(RoleInstance {
            name: call.name.clone(),
            defaults: variables("defaults", &call.defaults_from, &role.defaults)?,
            vars: variables("vars", &call.vars_from, &role.vars)?,
            params: Vec::new(),
            parent: context.role.clone(),
            dependency: false,
            first: first_instance,
            once: !call.repeats,
            dependencies: RwLock::new(dependency_roles),
            role,
        });
        write(&self.play.used).push(RoleRun { instance: instance.clone(), keywords: None });
        let mut context = context.clone();
        context.enter_role(instance.clone());
        if call.public {
            write(&self.play.roles).push(instance.clone());
        }
        self.add_role_handlers(&instance, &call.handlers_from, &context)?;
        if call.validates {
            self.add_role_validation(&instance, &call.tasks_from, &context, &call.place);
        }
        let result = self.expand_role_tasks(&instance, &call.tasks_from, &context);
        self.depth -= 1;
        result
    }

    /// Adds the handlers of a role's handler file `handlers_from` to those of the play.
    pub(super) fn add_role_handlers(
        &mut self,
        instance: &Arc<RoleInstance>,
        handlers_from: &str,
        context: &Context,
    ) -> Result<()> {
        let context = with_search_dir(context, &instance.role.path.join("handlers/main.yml"));
        for item in instance.role.handlers(handlers_from)? {
            self.out.handlers.push((item, context.clone()));
        }
        Ok(())
    }

    /// Expands a role's task file `tasks_from` into steps.
    pub(super) fn expand_role_tasks(
        &mut self,
        instance: &Arc<RoleInstance>,
        tasks_from: &str,
        context: &Context,
    ) -> Result<()> {
        for vars in [&*instance.defaults, &*instance.vars, &instance.params] {
            forbid_rules(vars)?;
        }
        let items = instance.role.tasks(tasks_from)?;
        self.expand_selected_items(
            &items,
            &with_search_dir(context, &instance.role.path.join("tasks/main.yml")),
        )
    }

    /// Loads a role listed in `roles:` or as a dependency, and appends it to `resolved` after its
    /// own dependencies. Each role runs once, unless its parameters or keywords differ or it allows
    /// duplicates. `owner` is the role that has it as a dependency.
    pub(super) fn resolve_role(
        &mut self,
        role_use: &RoleUse,
        outer: &Context,
        parent: Option<Arc<RoleInstance>>,
        owner: Option<&Role>,
        resolved: &mut Vec<(Arc<RoleInstance>, Context)>,
    ) -> Result<()> {
        self.depth += 1;
        let name = self.render_static_name(&role_use.name, outer, "roles")?;
        if self.depth > MAX_NESTING_DEPTH {
            return Err(recursion_error(&name).at(&role_use.place).into());
        }
        let search_context = Context { role: parent.clone(), ..outer.clone() };
        let role = match owner {
            Some(owner) => {
                self.load_dependency(&name, owner, &search_context, role_use.name.place())?
            }
            None => self.load_role(&name, &search_context, role_use.name.place())?,
        };
        let dependency = owner.is_some();
        let mut context = self.inherit(outer, &role_use.keywords)?;
        let mut instance = RoleInstance {
            name,
            defaults: role.defaults.clone(),
            vars: role.vars.clone(),
            params: role_use.params.clone(),
            parent,
            dependency,
            first: None,
            once: false,
            dependencies: RwLock::default(),
            role: role.clone(),
        };
        if !role.allow_duplicates {
            instance.first = read(&self.play.used)
                .iter()
                .find(|other| other.is_duplicated_by(&instance, &role_use.keywords))
                .map(RoleRun::first_instance);
            instance.once = instance.first.is_some();
        }
        let instance = Arc::new(instance);
        for dependency in &role.dependencies {
            self.resolve_role(dependency, &context, Some(instance.clone()), Some(&role), resolved)?;
        }
        if let Some(parent) = instance.parent.as_ref().filter(|_| dependency) {
            parent.add_dependency(&role);
        }
        context.enter_role(instance.clone());
        if instance.first.is_none() {
            // Record this only after resolving dependencies, so that a role that depends on itself
            // is an error and not a duplicate.
            write(&self.play.used).push(RoleRun {
                instance: instance.clone(),
                keywords: Some(role_use.keywords.clone()),
            });
            if self.compiler.private_roles != Some(true) {
                write(&self.play.roles).push(instance.clone());
            }
        }
        // Do this for a repeated role too. As in Ansible, the last copy of a handler is the one
        // that runs.
        self.add_role_handlers(&instance, "main", &context)?;
        resolved.push((instance, context));
        self.depth -= 1;
        Ok(())
    }
}
