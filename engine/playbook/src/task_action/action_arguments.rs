//! Documentation for the arguments of controller actions, as printed by `engine modules`.

use super::controller_actions::{Action, RAW_PARAMS};
use modules::registry;
use protocol::arguments::{Argument, ArgumentType};

/// An argument's name, type, default and description.
type ArgumentDoc = (&'static str, &'static str, &'static str, &'static str);

const ROLE_ARGUMENT_DOCS: &[ArgumentDoc] = &[
    ("name", "string", "", "Name of the role."),
    ("role", "string", "", "Alias for `name`."),
    ("tasks_from", "string", "main", "File to load from the role's `tasks` directory."),
    ("handlers_from", "string", "main", "File to load from the role's `handlers` directory."),
    ("vars_from", "string", "main", "File to load from the role's `vars` directory."),
    ("defaults_from", "string", "main", "File to load from the role's `defaults` directory."),
    (
        "public",
        "boolean",
        "false",
        "Make the role's variables available to later tasks in the play.",
    ),
    (
        "allow_duplicates",
        "boolean",
        "true",
        "Run the role even if it has already run with the same variables.",
    ),
    (
        "rolespec_validate",
        "boolean",
        "true",
        "Validate the role's variables against its argument spec.",
    ),
    ("apply", "dictionary", "", "Keywords to apply to each of the role's tasks."),
    ("rescuable", "boolean", "true", "Let `rescue` handle a missing or unreadable role."),
];

/// The arguments of each action, by action name.
const ARGUMENTS: &[(&str, &[ArgumentDoc])] = &[
    (
        "assert",
        &[
            (
                "that",
                "list of string",
                "",
                "Conditions that must all be true, in the same syntax as `when`.",
            ),
            ("fail_msg", "string", "Assertion failed", "Message to print if a condition is false."),
            ("msg", "string", "", "Alias for `fail_msg`."),
            (
                "success_msg",
                "string",
                "All assertions passed",
                "Message to print if all conditions are true.",
            ),
            ("quiet", "boolean", "false", "Do not repeat the conditions in the result."),
        ],
    ),
    (
        "debug",
        &[
            ("msg", "string", "Hello world!", "Message to print."),
            ("var", "string", "", "Variable or expression to print instead of `msg`."),
            (
                "verbosity",
                "integer",
                "0",
                "Minimum number of `-v` flags needed to print the output.",
            ),
        ],
    ),
    ("fail", &[("msg", "string", "Failed as requested from task", "Failure message.")]),
    (
        "fetch",
        &[
            ("src", "path", "", "Path of the file on the host."),
            (
                "dest",
                "path",
                "",
                "Directory on the controller. The file is saved as `dest/HOST/src`.",
            ),
            (
                "flat",
                "boolean",
                "false",
                "Save the file as `dest`, or inside `dest` if it ends with `/`.",
            ),
            ("fail_on_missing", "boolean", "true", "Fail if the file does not exist."),
            ("validate_checksum", "boolean", "true", "Ignored. The checksum is always validated."),
            ("mode", "mode", "", "Ignored, as in Ansible."),
        ],
    ),
    (
        "group_by",
        &[
            (
                "key",
                "string",
                "",
                "Group name, usually a template such as `os_{{ ansible_facts.distribution }}`.",
            ),
            ("parents", "list of string", "all", "Parent groups of the group."),
        ],
    ),
    ("import_role", ROLE_ARGUMENT_DOCS),
    (
        "import_tasks",
        &[(
            "file",
            "string",
            "",
            "Task file to import. The name can also follow `import_tasks:` directly.",
        )],
    ),
    ("include_role", ROLE_ARGUMENT_DOCS),
    (
        "include_tasks",
        &[
            (
                "file",
                "string",
                "",
                "Task file to include. The name can also follow `include_tasks:` directly.",
            ),
            ("apply", "dictionary", "", "Keywords to apply to each included task."),
        ],
    ),
    (
        "include_vars",
        &[
            (
                "file",
                "string",
                "",
                "Variables file to load. The name can also follow `include_vars:` directly.",
            ),
            ("dir", "string", "", "Directory whose files are all loaded, in name order."),
            ("name", "string", "", "Store the variables in a dictionary with this name."),
            (
                "depth",
                "integer",
                "0",
                "Maximum number of directory levels to read in `dir`; 0 means unlimited.",
            ),
            (
                "files_matching",
                "string",
                "",
                "Load only the files in `dir` whose names match this regular expression.",
            ),
            ("ignore_files", "list of string", "", "Files in `dir` to skip."),
            (
                "extensions",
                "list of string",
                "yaml,yml,json",
                "File extensions of variables files.",
            ),
            (
                "ignore_unknown_extensions",
                "boolean",
                "false",
                "Skip files with other extensions instead of failing.",
            ),
            (
                "hash_behaviour",
                "string",
                "",
                "Whether to `replace` or `merge` existing dictionaries.",
            ),
        ],
    ),
    (
        "pause",
        &[
            ("minutes", "number", "", "Minutes to wait."),
            ("seconds", "number", "", "Seconds to wait."),
            (
                "prompt",
                "string",
                "",
                "Prompt to show. Without a duration, the task waits for Enter and returns the input as `user_input`.",
            ),
            ("echo", "boolean", "true", "Show the input as it is typed."),
        ],
    ),
    (
        "raw",
        &[
            ("executable", "path", "", "Absolute path of the shell."),
            ("creates", "path", "", "Ignored, as in Ansible."),
            ("removes", "path", "", "Ignored, as in Ansible."),
        ],
    ),
    (
        "reboot",
        &[
            (
                "boot_time_command",
                "string",
                "cat /proc/sys/kernel/random/boot_id",
                "Command whose output changes with every boot.",
            ),
            ("connect_timeout", "integer", "", "Timeout for each connection attempt, in seconds."),
            ("connect_timeout_sec", "integer", "", "Alias for `connect_timeout`."),
            (
                "msg",
                "string",
                "Reboot initiated by engine",
                "Message shown to logged-in users before the reboot.",
            ),
            (
                "post_reboot_delay",
                "integer",
                "0",
                "Seconds to wait after the reboot command before polling the host.",
            ),
            ("post_reboot_delay_sec", "integer", "", "Alias for `post_reboot_delay`."),
            (
                "pre_reboot_delay",
                "integer",
                "0",
                "Seconds to wait before rebooting. On Linux, less than 60 means no delay.",
            ),
            ("pre_reboot_delay_sec", "integer", "", "Alias for `pre_reboot_delay`."),
            ("reboot_command", "string", "", "Command to run instead of `shutdown`."),
            (
                "reboot_timeout",
                "integer",
                "600",
                "Maximum seconds to wait for the host to be reachable again.",
            ),
            ("reboot_timeout_sec", "integer", "", "Alias for `reboot_timeout`."),
            (
                "search_paths",
                "list of string",
                "/sbin,/bin,/usr/sbin,/usr/bin,/usr/local/sbin",
                "Directories to search for `shutdown`.",
            ),
            ("test_command", "string", "whoami", "Command that succeeds once the host is ready."),
        ],
    ),
    (
        "set_stats",
        &[
            ("data", "dictionary", "", "Names and values of the statistics."),
            ("per_host", "boolean", "false", "Keep separate statistics for each host."),
            (
                "aggregate",
                "boolean",
                "true",
                "Add numbers and append lists to existing values instead of replacing them.",
            ),
        ],
    ),
    (
        "template",
        &[
            (
                "src",
                "path",
                "",
                "Template on the controller, in the `templates` directory or next to the playbook.",
            ),
            (
                "dest",
                "path",
                "",
                "Destination path on the host. If it is a directory, the file is written inside it.",
            ),
            ("trim_blocks", "boolean", "true", "Remove the newline after a block tag (`{% … %}`)."),
            ("lstrip_blocks", "boolean", "false", "Remove the indentation before a block tag."),
            ("newline_sequence", "string", "\\n", "Line ending to use: `\\n`, `\\r` or `\\r\\n`."),
            ("output_encoding", "string", "utf-8", "Encoding of the output file."),
            ("block_start_string", "string", "{%", "Opening delimiter of a block."),
            ("block_end_string", "string", "%}", "Closing delimiter of a block."),
            ("variable_start_string", "string", "{{", "Opening delimiter of an expression."),
            ("variable_end_string", "string", "}}", "Closing delimiter of an expression."),
            ("comment_start_string", "string", "{#", "Opening delimiter of a comment."),
            ("comment_end_string", "string", "#}", "Closing delimiter of a comment."),
            ("attr", "string", "", "Alias for `attributes`."),
            ("follow", "boolean", "false", "If `dest` is a symbolic link, write to its target."),
        ],
    ),
    (
        "wait_for_connection",
        &[
            ("timeout", "integer", "600", "Maximum seconds to wait for the host to be reachable."),
            ("delay", "integer", "0", "Seconds to wait before the first attempt."),
            ("sleep", "integer", "1", "Seconds to wait between attempts."),
            (
                "connect_timeout",
                "integer",
                "",
                "Timeout for each attempt, in seconds. Defaults to the usual connection timeout.",
            ),
        ],
    ),
];

/// Returns an action's arguments for the reference. The file options that `template` shares with
/// `copy` use the descriptions from `copy`.
pub fn argument_docs(action: &Action) -> Vec<Argument> {
    let documented = ARGUMENTS
        .iter()
        .find(|(name, _)| *name == action.name)
        .map_or(&[][..], |(_, documented)| documented);
    let copy_arguments = registry::find("copy").map_or(&[][..], |copy| (copy.arguments)());
    let describe = |name: &&'static str| match documented
        .iter()
        .find(|(documented_name, ..)| documented_name == name)
    {
        Some(&(name, kind, default, doc)) => {
            let item_kind = kind.strip_prefix("list of ");
            let kind =
                item_kind.map_or(ArgumentType::of(kind), |kind| ArgumentType::of(kind).into_list());
            let required = action.required.iter().any(|names| names.first() == Some(&name));
            Argument {
                name,
                aliases: &[],
                kind,
                required,
                default: Some(default).filter(|text| !text.is_empty()),
                choices: &[],
                doc,
            }
        }
        None => match copy_arguments.iter().find(|argument| argument.name == *name) {
            Some(argument) => Argument { aliases: &[], ..*argument },
            None => Argument {
                name,
                aliases: &[],
                kind: ArgumentType::of("string"),
                required: false,
                default: None,
                choices: &[],
                doc: "",
            },
        },
    };
    action.arguments.iter().filter(|name| **name != RAW_PARAMS).map(describe).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controller_actions::standalone_actions;

    #[test]
    fn every_argument_is_described() {
        for action in standalone_actions() {
            let missing: Vec<&str> = argument_docs(action)
                .iter()
                .filter(|argument| argument.doc.is_empty())
                .map(|argument| argument.name)
                .collect();
            assert!(missing.is_empty(), "{}: {missing:?}", action.name);
        }
        for (name, own) in ARGUMENTS {
            let action = standalone_actions().find(|action| action.name == *name).unwrap();
            let all = own.iter().filter(|(argument, ..)| {
                !matches!((*name, *argument), ("import_role", "apply" | "rescuable"))
            });
            all.for_each(|(argument, ..)| {
                assert!(action.arguments.contains(argument), "{name} {argument}")
            });
        }
    }
}
