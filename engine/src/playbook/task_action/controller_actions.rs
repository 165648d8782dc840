//! The registry of the actions that the controller carries out itself, or does a part of: their arguments, and what the rest of the program
//! has to know of them. What each of them does stands in `apply/action.rs`.

use Trait::{
    ArgumentsAreData, ChangesNoHost, DeclaresNothing, GathersFacts, HasModule, ObservesOwnHostOnly, OnlyLooks, ReadsControllerFiles,
    Repeatable, RunsOncePerPlay, TakesFreeText,
};

/// Stands for text after the action's name.
pub(crate) const FREE: &str = "_raw_params";

/// What `meta` can be told.
pub(crate) const META: [&str; 11] = [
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

/// An action.
pub(crate) struct Action {
    /// Its name, of `ansible.builtin`.
    pub(crate) name: &'static str,
    /// What it does, in a sentence.
    pub(crate) doc: &'static str,
    /// Its arguments; none listed: any.
    pub(crate) arguments: &'static [&'static str],
    /// The arguments it needs, each with others that serve as well.
    pub(crate) needed: &'static [&'static [&'static str]],
    /// What else is true of it.
    traits: &'static [Trait],
}

/// Something that is true of some actions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trait {
    /// It changes no host: a plan need not say what may come of it if it runs.
    ChangesNoHost,
    /// It only looks, whatever it finds: a plan need not show it.
    OnlyLooks,
    /// It leaves nothing behind that the ledger of a host would keep.
    DeclaresNothing,
    /// Preparing it twice does no harm, so that it may be prepared before earlier steps are over.
    Repeatable,
    /// The first host of a play does it for all.
    RunsOncePerPlay,
    /// It sees and changes nothing but its own host, as far as its arguments do not lead elsewhere.
    ObservesOwnHostOnly,
    /// It gathers facts.
    GathersFacts,
    /// It reads files of the controller.
    ReadsControllerFiles,
    /// It takes text that is no `key=value` word.
    TakesFreeText,
    /// The names of its arguments are the user's: variables of a host, say.
    ArgumentsAreData,
    /// A module of this name documents it and checks its arguments.
    HasModule,
}

/// The action of this name, unless a module documents it.
pub(crate) fn find(name: &str) -> Option<&'static Action> {
    documented().find(|action| action.name == name)
}

/// The actions that no module documents, by name.
pub(crate) fn documented() -> impl Iterator<Item = &'static Action> {
    ACTIONS.iter().filter(|action| !action.traits.contains(&HasModule))
}

/// Returns true if the controller action with this short name has the trait `wanted`.
pub(crate) fn has(name: &str, wanted: Trait) -> bool {
    ACTIONS.iter().any(|action| action.name == name && action.traits.contains(&wanted))
}

/// Arguments of tasks that import or include a role.
pub(crate) const ROLE: &[&str] = &[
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
/// The same for imports, which take neither `apply` nor `rescuable`.
const IMPORTED_ROLE: &[&str] = match ROLE {
    [others @ .., _, _] => others,
    _ => ROLE,
};

/// All of them, by name.
pub(crate) const ACTIONS: &[Action] = &[
    Action {
        name: "add_host",
        doc: "Adds a host to the inventory, for the rest of the run. Further arguments are its variables.",
        arguments: &[],
        needed: &[&["name", "hostname", "host"]],
        traits: &[RunsOncePerPlay, TakesFreeText, ArgumentsAreData],
    },
    Action {
        name: "assert",
        doc: "Fails unless all conditions in `that` hold.",
        arguments: &["that", "fail_msg", "msg", "success_msg", "quiet"],
        needed: &[&["that"]],
        traits: &[ChangesNoHost, OnlyLooks, DeclaresNothing, Repeatable, ObservesOwnHostOnly],
    },
    Action {
        name: "async_status",
        doc: "Tells what a task in the background has come to.",
        arguments: &[],
        needed: &[],
        traits: &[HasModule],
    },
    Action {
        name: "debug",
        doc: "Shows a text or the value of a variable.",
        arguments: &["msg", "var", "verbosity"],
        needed: &[],
        traits: &[ChangesNoHost, OnlyLooks, DeclaresNothing, Repeatable, ObservesOwnHostOnly],
    },
    Action {
        name: "fail",
        doc: "Fails with a message.",
        arguments: &["msg"],
        needed: &[],
        traits: &[ChangesNoHost, OnlyLooks, DeclaresNothing, Repeatable, ObservesOwnHostOnly],
    },
    Action {
        name: "fetch",
        doc: "Copies a file from the host into a folder of the controller.",
        arguments: &["src", "dest", "flat", "fail_on_missing", "validate_checksum", "mode"],
        needed: &[&["src"], &["dest"]],
        traits: &[],
    },
    Action {
        name: "gather_facts",
        doc: "Gathers facts of the host.",
        arguments: &[],
        needed: &[],
        traits: &[OnlyLooks, Repeatable, GathersFacts, HasModule],
    },
    Action {
        name: "group_by",
        doc: "Puts the host into a group named by a template, for the rest of the run.",
        arguments: &["key", "parents"],
        needed: &[&["key"]],
        traits: &[TakesFreeText, ArgumentsAreData],
    },
    Action {
        name: "import_role",
        doc: "Puts a role's tasks in its place, before anything runs.",
        arguments: IMPORTED_ROLE,
        needed: &[&["name", "role"]],
        traits: &[TakesFreeText],
    },
    Action {
        name: "import_tasks",
        doc: "Puts a file's tasks in its place, before anything runs.",
        arguments: &["file"],
        needed: &[&["file", FREE]],
        traits: &[TakesFreeText],
    },
    Action {
        name: "include",
        doc: "The older name of `include_tasks`, gone from Ansible 2.16, with a warning. Further arguments are variables of the tasks.",
        arguments: &[],
        needed: &[&["file", FREE]],
        traits: &[Repeatable, ObservesOwnHostOnly, ReadsControllerFiles, TakesFreeText],
    },
    Action {
        name: "include_role",
        doc: "Runs a role where it is reached.",
        arguments: ROLE,
        needed: &[&["name", "role"]],
        traits: &[Repeatable, ObservesOwnHostOnly, ReadsControllerFiles, TakesFreeText],
    },
    Action {
        name: "include_tasks",
        doc: "Runs the tasks of a file where it is reached.",
        arguments: &["file", "apply"],
        needed: &[&["file", FREE]],
        traits: &[Repeatable, ObservesOwnHostOnly, ReadsControllerFiles, TakesFreeText],
    },
    Action {
        name: "include_vars",
        doc: "Reads variables from a file or a folder.",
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
        needed: &[&["file", "dir", FREE]],
        traits: &[ChangesNoHost, ObservesOwnHostOnly, ReadsControllerFiles, TakesFreeText],
    },
    Action {
        name: "meta",
        doc: "Tells the run itself what to do: `flush_handlers`, `end_host`, `end_play`, `reset_connection` and others.",
        arguments: &[],
        needed: &[&[FREE]],
        traits: &[ChangesNoHost, TakesFreeText],
    },
    Action {
        name: "pause",
        doc: "Waits for a time, or until Enter is pressed.",
        arguments: &["minutes", "seconds", "prompt", "echo"],
        needed: &[],
        traits: &[ChangesNoHost, OnlyLooks, RunsOncePerPlay],
    },
    Action {
        name: "raw",
        doc: "Sends a line to the shell of the host; needs nothing else there. As in Ansible, `creates` and `removes` are taken and not heeded.",
        arguments: &["executable", "creates", "removes"],
        needed: &[&[FREE]],
        traits: &[DeclaresNothing],
    },
    Action {
        name: "reboot",
        doc: "Reboots the host and waits until it answers again.",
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
        needed: &[],
        traits: &[],
    },
    Action { name: "script", doc: "Runs a script of the controller on the host.", arguments: &[], needed: &[], traits: &[HasModule] },
    Action {
        name: "set_fact",
        doc: "Sets variables of the host, each argument one.",
        arguments: &[],
        needed: &[],
        traits: &[ChangesNoHost, OnlyLooks, DeclaresNothing, ObservesOwnHostOnly, TakesFreeText, ArgumentsAreData],
    },
    Action {
        name: "set_stats",
        doc: "Adds numbers and texts to what the run shows at its end (`show_custom_stats`).",
        arguments: &["data", "per_host", "aggregate"],
        needed: &[&["data"]],
        traits: &[ChangesNoHost],
    },
    Action {
        name: "setup",
        doc: "Gathers facts of the host.",
        arguments: &[],
        needed: &[],
        traits: &[Repeatable, ObservesOwnHostOnly, GathersFacts, HasModule],
    },
    Action {
        name: "template",
        doc: "Renders a template of the controller into a file on the host.",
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
        needed: &[&["src"], &["dest"]],
        traits: &[ObservesOwnHostOnly, ReadsControllerFiles],
    },
    Action {
        name: "validate_argument_spec",
        doc: "Checks variables against a role's argument spec.",
        arguments: &[],
        needed: &[],
        traits: &[ReadsControllerFiles, HasModule],
    },
    Action {
        name: "wait_for_connection",
        doc: "Waits until the host can be reached.",
        arguments: &["timeout", "delay", "sleep", "connect_timeout"],
        needed: &[],
        traits: &[OnlyLooks],
    },
];
