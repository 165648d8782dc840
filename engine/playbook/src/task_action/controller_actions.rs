//! The registry of actions that run wholly or partly on the controller, with their arguments and
//! traits. They are implemented in `apply/action.rs`.

use Trait::{
    ArgumentsAreData, ChangesNoHost, DeclaresNothing, GathersFacts, HasModule, LikeModule,
    ObservesOwnHostOnly, ReadOnly, ReadsControllerFiles, Repeatable, RunsOncePerPlay,
    TakesFreeText,
};
use host::module_traits;
use host::traits::ModuleTraits;

/// The argument name for the free-form text after an action's name.
pub const RAW_PARAMS: &str = "_raw_params";

/// The valid `meta` actions.
pub const META_ACTIONS: [&str; 11] = [
    "flush_handlers",
    "clear_facts",
    "clear_host_errors",
    "end_host",
    "end_play",
    "end_batch",
    "end_role",
    "noop",
    "refresh_inventory",
    "reset_connection",
    "role_complete",
];

/// A controller action.
pub struct Action {
    /// The short name within `ansible.builtin`.
    pub name: &'static str,
    /// A one-sentence description.
    pub doc: &'static str,
    /// The accepted arguments. If empty, any are accepted.
    pub arguments: &'static [&'static str],
    /// The required arguments, each with its alternatives.
    pub required: &'static [&'static [&'static str]],
    /// The action's traits.
    traits: &'static [Trait],
}

/// A property of a controller action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trait {
    /// Changes no host, so a plan need not show its possible effects.
    ChangesNoHost,
    /// Always read-only, so a plan need not show it.
    ReadOnly,
    /// Leaves no entry in a host's ledger.
    DeclaresNothing,
    /// Safe to prepare twice, so it may be prepared before earlier steps have finished.
    Repeatable,
    /// Runs on the play's first host on behalf of all hosts.
    RunsOncePerPlay,
    /// Observes and changes only its own host, unless its arguments refer to others.
    ObservesOwnHostOnly,
    /// Gathers facts.
    GathersFacts,
    /// Reads files on the controller.
    ReadsControllerFiles,
    /// Accepts free-form text other than `key=value` words.
    TakesFreeText,
    /// Its argument names are chosen by the user, for example as host variable names.
    ArgumentsAreData,
    /// A module of the same name documents it and validates its arguments.
    HasModule,
    /// It has no module, but is treated like a module with these traits.
    LikeModule(&'static ModuleTraits),
}

/// Returns the action with this name, unless a module documents it.
pub fn find(name: &str) -> Option<&'static Action> {
    ACTIONS.iter().find(|action| action.name == name && !action.traits.contains(&HasModule))
}

/// Returns the actions that no module documents, sorted by name.
pub fn standalone_actions() -> impl Iterator<Item = &'static Action> {
    ACTIONS.iter().filter(|action| !action.traits.contains(&HasModule))
}

/// Returns true if the controller action with this short name has the trait `wanted`.
pub fn has_trait(name: &str, wanted: Trait) -> bool {
    ACTIONS.iter().any(|action| action.name == name && action.traits.contains(&wanted))
}

/// Returns true if a module runs whatever the user wrote, and therefore has no end state: a command, a
/// script or an HTTP request.
pub fn has_no_end_state(name: &str) -> bool {
    let traits = traits(name);
    traits.takes_command_line || traits.sends_http_request
}

/// Returns the traits of the module or controller action with this short name.
pub fn traits(name: &str) -> &'static ModuleTraits {
    let mut declared = find(name).into_iter().flat_map(|action| action.traits);
    declared
        .find_map(|declared| if let LikeModule(traits) = *declared { Some(traits) } else { None })
        .unwrap_or_else(|| modules::registry::traits(name))
}

const FETCH: ModuleTraits =
    module_traits![ignores_home_variable, no_async, writes_controller_files, writes_unnamed_files];
const RAW: ModuleTraits = module_traits![
    no_async,
    runs_command,
    starts_process,
    takes_command_line,
    writes_unnamed_files
];
const SETS_VARIABLES: ModuleTraits = module_traits![sets_variables];
const TEMPLATE: ModuleTraits =
    module_traits![writes_file_content, diff_is_list, ignores_home_variable, no_async];
const WAIT_FOR_CONNECTION: ModuleTraits = module_traits![is_health_check];

/// The arguments of tasks that import or include a role.
pub const ROLE_ARGUMENTS: &[&str] = &[
    "name",
    "role",
    "tasks_from",
    "handlers_from",
    "vars_from",
    "defaults_from",
    "public",
    "allow_duplicates",
    "rolespec_validate",
    "apply",
    "rescuable",
];
/// The arguments of `import_role`, which accepts neither `apply` nor `rescuable`.
const IMPORT_ROLE_ARGUMENTS: &[&str] = match ROLE_ARGUMENTS {
    [others @ .., _, _] => others,
    _ => ROLE_ARGUMENTS,
};

/// All controller actions, sorted by name.
pub(crate) const ACTIONS: &[Action] = &[
    Action {
        name: "add_host",
        doc: "Adds a host to the inventory for the rest of the run. Additional arguments become \
              its variables.",
        arguments: &[],
        required: &[&["name", "hostname", "host"]],
        traits: &[RunsOncePerPlay, TakesFreeText, ArgumentsAreData, LikeModule(&SETS_VARIABLES)],
    },
    Action {
        name: "assert",
        doc: "Fails unless all conditions in `that` are true.",
        arguments: &["that", "fail_msg", "msg", "success_msg", "quiet"],
        required: &[&["that"]],
        traits: &[ChangesNoHost, ReadOnly, DeclaresNothing, Repeatable, ObservesOwnHostOnly],
    },
    Action {
        name: "async_status",
        doc: "Returns the status of a background task.",
        arguments: &[],
        required: &[],
        traits: &[HasModule],
    },
    Action {
        name: "debug",
        doc: "Prints a message or the value of a variable.",
        arguments: &["msg", "var", "verbosity"],
        required: &[],
        traits: &[ChangesNoHost, ReadOnly, DeclaresNothing, Repeatable, ObservesOwnHostOnly],
    },
    Action {
        name: "fail",
        doc: "Fails with a message.",
        arguments: &["msg"],
        required: &[],
        traits: &[ChangesNoHost, ReadOnly, DeclaresNothing, Repeatable, ObservesOwnHostOnly],
    },
    Action {
        name: "fetch",
        doc: "Copies a file from the host to a directory on the controller.",
        arguments: &["src", "dest", "flat", "fail_on_missing", "validate_checksum", "mode"],
        required: &[&["src"], &["dest"]],
        traits: &[LikeModule(&FETCH)],
    },
    Action {
        name: "gather_facts",
        doc: "Gathers facts about the host.",
        arguments: &[],
        required: &[],
        traits: &[ReadOnly, Repeatable, GathersFacts, HasModule],
    },
    Action {
        name: "group_by",
        doc: "Adds the host to a group for the rest of the run. The group name is usually a \
              template.",
        arguments: &["key", "parents"],
        required: &[&["key"]],
        traits: &[TakesFreeText, ArgumentsAreData],
    },
    Action {
        name: "import_role",
        doc: "Inserts a role's tasks at this point, before anything runs.",
        arguments: IMPORT_ROLE_ARGUMENTS,
        required: &[&["name", "role"]],
        traits: &[TakesFreeText],
    },
    Action {
        name: "import_tasks",
        doc: "Inserts a file's tasks at this point, before anything runs.",
        arguments: &["file"],
        required: &[&["file", RAW_PARAMS]],
        traits: &[TakesFreeText],
    },
    Action {
        name: "include",
        doc: "The old name of `include_tasks`, removed in Ansible 2.16. Using it prints a \
              warning. Additional arguments become variables of the included tasks.",
        arguments: &[],
        required: &[&["file", RAW_PARAMS]],
        traits: &[Repeatable, ObservesOwnHostOnly, ReadsControllerFiles, TakesFreeText],
    },
    Action {
        name: "include_role",
        doc: "Loads and runs a role when this task is reached.",
        arguments: ROLE_ARGUMENTS,
        required: &[&["name", "role"]],
        traits: &[Repeatable, ObservesOwnHostOnly, ReadsControllerFiles, TakesFreeText],
    },
    Action {
        name: "include_tasks",
        doc: "Loads and runs a task file when this task is reached.",
        arguments: &["file", "apply"],
        required: &[&["file", RAW_PARAMS]],
        traits: &[Repeatable, ObservesOwnHostOnly, ReadsControllerFiles, TakesFreeText],
    },
    Action {
        name: "include_vars",
        doc: "Loads variables from a file or directory.",
        arguments: &[
            "file",
            "dir",
            "name",
            "depth",
            "files_matching",
            "ignore_files",
            "extensions",
            "ignore_unknown_extensions",
            "hash_behaviour",
        ],
        required: &[&["file", "dir", RAW_PARAMS]],
        traits: &[
            ChangesNoHost,
            ObservesOwnHostOnly,
            ReadsControllerFiles,
            TakesFreeText,
            LikeModule(&SETS_VARIABLES),
        ],
    },
    Action {
        name: "meta",
        doc: "Controls the run itself: `flush_handlers`, `end_host`, `end_play`, \
              `reset_connection` and others.",
        arguments: &[],
        required: &[&[RAW_PARAMS]],
        traits: &[ChangesNoHost, TakesFreeText],
    },
    Action {
        name: "pause",
        doc: "Waits for a given time, or until Enter is pressed.",
        arguments: &["minutes", "seconds", "prompt", "echo"],
        required: &[],
        traits: &[ChangesNoHost, ReadOnly, RunsOncePerPlay],
    },
    Action {
        name: "raw",
        doc: "Runs a command line directly in the host's shell, and needs nothing else on the \
              host. As in Ansible, `creates` and `removes` are accepted but ignored.",
        arguments: &["executable", "creates", "removes"],
        required: &[&[RAW_PARAMS]],
        traits: &[DeclaresNothing, LikeModule(&RAW)],
    },
    Action {
        name: "reboot",
        doc: "Reboots the host and waits until it is reachable again.",
        arguments: &[
            "boot_time_command",
            "connect_timeout",
            "connect_timeout_sec",
            "msg",
            "post_reboot_delay",
            "post_reboot_delay_sec",
            "pre_reboot_delay",
            "pre_reboot_delay_sec",
            "reboot_command",
            "reboot_timeout",
            "reboot_timeout_sec",
            "search_paths",
            "test_command",
        ],
        required: &[],
        traits: &[],
    },
    Action {
        name: "script",
        doc: "Runs a local script on the remote host.",
        arguments: &[],
        required: &[],
        traits: &[HasModule],
    },
    Action {
        name: "set_fact",
        doc: "Sets a host variable for each argument.",
        arguments: &[],
        required: &[],
        traits: &[
            ChangesNoHost,
            ReadOnly,
            DeclaresNothing,
            ObservesOwnHostOnly,
            TakesFreeText,
            ArgumentsAreData,
            LikeModule(&SETS_VARIABLES),
        ],
    },
    Action {
        name: "set_stats",
        doc: "Adds custom statistics to the summary at the end of the run (`show_custom_stats`).",
        arguments: &["data", "per_host", "aggregate"],
        required: &[&["data"]],
        traits: &[ChangesNoHost],
    },
    Action {
        name: "setup",
        doc: "Gathers facts about the host.",
        arguments: &[],
        required: &[],
        traits: &[Repeatable, ObservesOwnHostOnly, GathersFacts, HasModule],
    },
    Action {
        name: "template",
        doc: "Renders a template on the controller and writes the result to a file on the host.",
        arguments: &[
            "src",
            "dest",
            "owner",
            "group",
            "mode",
            "backup",
            "force",
            "follow",
            "validate",
            "trim_blocks",
            "lstrip_blocks",
            "newline_sequence",
            "output_encoding",
            "block_start_string",
            "block_end_string",
            "variable_start_string",
            "variable_end_string",
            "comment_start_string",
            "comment_end_string",
            "attributes",
            "attr",
            "selevel",
            "serole",
            "setype",
            "seuser",
            "unsafe_writes",
        ],
        required: &[&["src"], &["dest"]],
        traits: &[ObservesOwnHostOnly, ReadsControllerFiles, Repeatable, LikeModule(&TEMPLATE)],
    },
    Action {
        name: "validate_argument_spec",
        doc: "Checks variables against a role's argument spec.",
        arguments: &[],
        required: &[],
        traits: &[ReadsControllerFiles, HasModule],
    },
    Action {
        name: "wait_for_connection",
        doc: "Waits until the host is reachable.",
        arguments: &["timeout", "delay", "sleep", "connect_timeout"],
        required: &[],
        traits: &[ReadOnly, LikeModule(&WAIT_FOR_CONNECTION)],
    },
];

/// Returns true if a short name is that of a built-in module or controller action.
pub fn is_built_in(name: &str) -> bool {
    modules::registry::find(name).is_some() || find(name).is_some()
}
