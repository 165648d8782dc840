//! What the controller, the agent and the ledger need to know about a module, beyond its registry
//! entry.

use protocol::model::resource::naming::Naming;

/// A module's traits, declared with the key `traits` of `module!`. A flag is true if its
/// description applies to the module.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ModuleTraits {
    /// The controller completes its arguments, so only their names can be checked before it runs.
    pub completed_on_controller: bool,
    /// It asks which paths and units the run's earlier tasks have changed or declared.
    pub consults_earlier_tasks: bool,
    /// The undo data keeps the file that it replaces whatever its size, by a link.
    pub keeps_large_predecessor: bool,
    /// It can stop, disable or mask the systemd unit in its argument `name`.
    pub controls_systemd_units: bool,
    /// It can stop or replace a running container or process that is not a service of the init system.
    pub controls_workloads: bool,
    /// It has no state to compare, so it needs no entry in the ledger.
    pub declares_nothing: bool,
    /// Its `diff` is always a list, because it shows content and attributes separately. Otherwise,
    /// a single change is a dictionary.
    pub diff_is_list: bool,
    /// It manages a file's content, but only writes the file if the source has changed.
    pub downloads_content: bool,
    /// It fills a directory with content that a plan may not know: a copied directory, a checkout,
    /// an archive's files, libraries.
    pub fills_directory: bool,
    /// It gathers the facts that a play starts with.
    pub gathers_standard_facts: bool,
    /// In its paths, `~` is the home directory of the user that the task runs as, regardless of the
    /// task's `environment`.
    pub ignores_home_variable: bool,
    /// It installs system packages in batches, and `--prune` may remove them.
    pub installs_packages: bool,
    /// Its tasks count as health checks for a wave of a rolling update.
    pub is_health_check: bool,
    /// It never changes the content of an existing file.
    pub keeps_content: bool,
    /// With `force: false`, it keeps the content of an existing file.
    pub keeps_content_unless_forced: bool,
    /// It restores the paths that it created, so `engine test` may remove them.
    pub manages_paths: bool,
    /// It starts and enables services, so `engine test` may stop and disable them.
    pub manages_service: bool,
    /// It handles a list in `name` in one call, but its tasks are not batched.
    pub name_accepts_list: bool,
    /// It does not support `async`, because part of its work runs on the controller.
    pub no_async: bool,
    /// It only waits, so a resumed run repeats it.
    pub not_journalled: bool,
    /// Its tasks cannot safely be prepared twice, so they are not pipelined.
    pub not_pipelined: bool,
    /// It only reports the result of an earlier task, so it is not compared with a reviewed plan.
    pub not_reviewed: bool,
    /// It only runs a program, so the statistics do not expect it to declare resources.
    pub only_runs_program: bool,
    /// It only works on files, so it finishes quickly and cannot affect the connection.
    pub only_touches_files: bool,
    /// Its tasks declare the paths that they write, so `--prune` may remove those paths.
    pub owns_files: bool,
    /// Even its plan may have side effects, so it is not planned if nothing may be executed.
    pub plan_has_side_effects: bool,
    /// It reads files on the controller, so it must wait for tasks that write them.
    pub reads_controller_files: bool,
    /// If the agent skips it, the task counts as skipped.
    pub reports_skipped: bool,
    /// The packages that it installs can be resolved together with those of other tasks.
    pub resolves_packages_ahead: bool,
    /// It returns a temporary path, which differs between runs.
    pub returns_temporary_path: bool,
    /// It runs a command that is on the host, unless `creates` or `removes` prevents that.
    pub runs_command: bool,
    /// It runs a module from a collection or role.
    pub runs_external_module: bool,
    /// It runs partly on the controller, so a module file cannot override it.
    pub runs_partly_on_controller: bool,
    /// It sets a file's whole content, so `engine test` may append to the file.
    pub sets_whole_content: bool,
    /// Each call starts one process, whose output is the result.
    pub starts_process: bool,
    /// Its free-form text is a command line, not a list of `key=value` words.
    pub takes_command_line: bool,
    /// The controller uploads its `src`. If an action plugin calls the module, `src` is already on
    /// the host.
    pub uploads_src: bool,
    /// Its tasks declare an account or a part of a file, and may create paths for that resource.
    pub writes_companion_files: bool,
    /// It can write files on the controller, even if the task runs on another host.
    pub writes_controller_files: bool,
    /// What it changes is the content of files, so the tasks that depend on that change can be repeated.
    pub writes_file_content: bool,
    /// It can create files that its arguments do not name.
    pub writes_unnamed_files: bool,
    /// It stores a secret argument in a form that its changes do not show. The apply of a plan therefore
    /// holds it to its secret arguments too.
    pub changes_omit_secrets: bool,
    /// It writes a systemd unit's file, may start the unit, and removes both with `state: absent`.
    pub defines_systemd_unit: bool,
    /// It sends an HTTP request. Although it reports no change, the request may change anything.
    pub sends_http_request: bool,
    /// It sets variables of the user's choice, which later plays see.
    pub sets_variables: bool,
    /// Its original is an action plugin, which cannot run in its place.
    pub original_is_action: bool,
    /// The arguments for which its original needs an action plugin, each with the only value for
    /// which it does, if any. Without them, the original runs despite `runs_partly_on_controller`.
    pub action_arguments: &'static [(&'static str, Option<&'static str>)],
    /// It needs one of these programs, whereas its original uses a Python library.
    pub client_programs: &'static [&'static str],
    /// The top-level variables that it sets as facts.
    pub fact_variables: &'static [&'static str],
    /// The arguments that hold the content of a whole file, which may be secret.
    pub file_content_arguments: &'static [&'static str],
    /// The arguments that `drift` does not need to check that the task's resource exists and runs. If
    /// the ledger cannot store them, it checks the task without them.
    pub checked_without: &'static [&'static str],
    /// The arguments with which a task may replace existing content. `removal_argument` does not
    /// restore that content.
    pub replacing_arguments: &'static [&'static str],
    /// The secret arguments that cannot be recognised by name.
    pub secret_arguments: &'static [&'static str],
    /// The arguments that often hold secrets, so `engine diff` omits their values.
    pub withheld_arguments: &'static [&'static str],
    /// The argument and value with which `--prune` makes a task remove a named resource, such as a
    /// container, that it has created.
    pub prune_argument: Option<(&'static str, &'static str)>,
    /// The argument and value with which `engine test` makes a task remove what it has created.
    pub removal_argument: Option<(&'static str, &'static str)>,
    /// The resources that its arguments name, declared with the key `resources` of `module!`.
    pub resources: Naming,
}

impl ModuleTraits {
    /// The traits of a module that declares none.
    pub const NONE: ModuleTraits = ModuleTraits {
        completed_on_controller: false,
        consults_earlier_tasks: false,
        keeps_large_predecessor: false,
        controls_systemd_units: false,
        controls_workloads: false,
        declares_nothing: false,
        diff_is_list: false,
        downloads_content: false,
        fills_directory: false,
        gathers_standard_facts: false,
        ignores_home_variable: false,
        installs_packages: false,
        is_health_check: false,
        keeps_content: false,
        keeps_content_unless_forced: false,
        manages_paths: false,
        manages_service: false,
        name_accepts_list: false,
        no_async: false,
        not_journalled: false,
        not_pipelined: false,
        not_reviewed: false,
        only_runs_program: false,
        only_touches_files: false,
        owns_files: false,
        plan_has_side_effects: false,
        reads_controller_files: false,
        reports_skipped: false,
        resolves_packages_ahead: false,
        returns_temporary_path: false,
        runs_command: false,
        runs_external_module: false,
        runs_partly_on_controller: false,
        sets_whole_content: false,
        starts_process: false,
        takes_command_line: false,
        uploads_src: false,
        writes_companion_files: false,
        writes_controller_files: false,
        writes_file_content: false,
        writes_unnamed_files: false,
        changes_omit_secrets: false,
        defines_systemd_unit: false,
        sends_http_request: false,
        sets_variables: false,
        original_is_action: false,
        action_arguments: &[],
        client_programs: &[],
        fact_variables: &[],
        file_content_arguments: &[],
        checked_without: &[],
        replacing_arguments: &[],
        secret_arguments: &[],
        withheld_arguments: &[],
        prune_argument: None,
        removal_argument: None,
        resources: Naming::NONE,
    };
}

/// Builds a [`ModuleTraits`] constant. A bare field name sets a flag; other fields take a value.
///
/// ```text
/// module_traits![fills_directory, secret_arguments = &["data"]]
/// ```
#[macro_export]
macro_rules! module_traits {
    (@value) => { true };
    (@value $value:expr) => { $value };
    () => { $crate::traits::ModuleTraits::NONE };
    ($($field:ident $(= $value:expr)?),+ $(,)?) => {{
        let mut traits = $crate::traits::ModuleTraits::NONE;
        $(traits.$field = $crate::module_traits!(@value $($value)?);)+
        traits
    }};
}
