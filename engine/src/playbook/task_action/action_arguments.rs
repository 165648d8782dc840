//! Documentation for the arguments of controller actions, as printed by `engine modules`.

use super::controller_actions::{Action, FREE};
use modules::registry;
use modules::shared_arguments::{Argument, Kind};

/// An argument's name, type, default and description.
type Described = (&'static str, &'static str, &'static str, &'static str);

const ROLE: &[Described] = &[
    ("name", "string", "", "The role."),
    ("role", "string", "", "The same as `name`."),
    ("tasks_from", "string", "main", "The file in its folder `tasks`."),
    ("handlers_from", "string", "main", "The file in its folder `handlers`."),
    ("vars_from", "string", "main", "The file in its folder `vars`."),
    ("defaults_from", "string", "main", "The file in its folder `defaults`."),
    ("public", "boolean", "false", "Later tasks of the play see its variables, too."),
    ("allow_duplicates", "boolean", "true", "It runs again although it ran with the same variables before."),
    ("rolespec_validate", "boolean", "true", "Its variables are checked against its argument spec."),
    ("apply", "dictionary", "", "Keywords for each of its tasks."),
    ("rescuable", "boolean", "true", "`rescue` and `ignore_errors` hold if the role is missing or cannot be read."),
];

/// The arguments of each action, by action name.
const ARGUMENTS: &[(&str, &[Described])] = &[
    (
        "assert",
        &[
            ("that", "list of string", "", "Conditions as in `when`, which must all hold."),
            ("fail_msg", "string", "Assertion failed", "What is said if one does not."),
            ("msg", "string", "", "The same as `fail_msg`."),
            ("success_msg", "string", "All assertions passed", "What is said if all hold."),
            ("quiet", "boolean", "false", "The result does not repeat the conditions."),
        ],
    ),
    (
        "debug",
        &[
            ("msg", "string", "Hello world!", "What to show."),
            ("var", "string", "", "A variable or an expression to show, instead of `msg`."),
            ("verbosity", "integer", "0", "How many `-v` it takes to see it."),
        ],
    ),
    ("fail", &[("msg", "string", "Failed as requested from task", "Why it fails.")]),
    (
        "fetch",
        &[
            ("src", "path", "", "The file on the host."),
            ("dest", "path", "", "The folder here. The file goes to `dest/HOST/src`."),
            ("flat", "boolean", "false", "The file goes to `dest` itself; into it, if it ends with `/`."),
            ("fail_on_missing", "boolean", "true", "It is a failure if there is no such file."),
            ("validate_checksum", "boolean", "true", "What arrived is compared with what was sent."),
            ("mode", "mode", "", "Without effect, as in Ansible."),
        ],
    ),
    (
        "group_by",
        &[
            ("key", "string", "", "The group, named by a template: `os_{{ ansible_facts.distribution }}`."),
            ("parents", "list of string", "all", "The groups that it belongs to."),
        ],
    ),
    ("import_role", ROLE),
    ("import_tasks", &[("file", "string", "", "The file. Its name may stand right behind `import_tasks:`.")]),
    ("include_role", ROLE),
    (
        "include_tasks",
        &[
            ("file", "string", "", "The file. Its name may stand right behind `include_tasks:`."),
            ("apply", "dictionary", "", "Keywords for each of its tasks."),
        ],
    ),
    (
        "include_vars",
        &[
            ("file", "string", "", "The file. Its name may stand right behind `include_vars:`."),
            ("dir", "string", "", "A folder, of which all files are read in the order of their names."),
            ("name", "string", "", "A dictionary of this name gets the variables."),
            ("depth", "integer", "0", "How many folders deep `dir` is read; 0 is all."),
            ("files_matching", "string", "", "Of `dir`, only files whose names match this regular expression."),
            ("ignore_files", "list of string", "", "Of `dir`, files to leave out."),
            ("extensions", "list of string", "yaml,yml,json", "Endings of files with variables."),
            ("ignore_unknown_extensions", "boolean", "false", "Files with other endings are left out; otherwise they are an error."),
            ("hash_behaviour", "string", "", "`replace` or `merge`: what becomes of dictionaries that are there already."),
        ],
    ),
    (
        "pause",
        &[
            ("minutes", "number", "", "How long to wait."),
            ("seconds", "number", "", "How long to wait."),
            ("prompt", "string", "", "What to ask. Without a time, it waits for Enter, and `user_input` holds what was typed."),
            ("echo", "boolean", "true", "What is typed is shown."),
        ],
    ),
    (
        "raw",
        &[
            ("executable", "path", "", "The shell, with its full path."),
            ("creates", "path", "", "Without effect, as in Ansible."),
            ("removes", "path", "", "Without effect, as in Ansible."),
        ],
    ),
    (
        "reboot",
        &[
            ("boot_time_command", "string", "cat /proc/sys/kernel/random/boot_id", "A command that prints something else after each boot."),
            ("connect_timeout", "integer", "", "Seconds for each try to connect."),
            ("connect_timeout_sec", "integer", "", "The same as `connect_timeout`."),
            ("msg", "string", "Reboot initiated by engine", "What users of the host read before."),
            ("post_reboot_delay", "integer", "0", "Seconds to wait once the host answers again."),
            ("post_reboot_delay_sec", "integer", "", "The same as `post_reboot_delay`."),
            ("pre_reboot_delay", "integer", "0", "Seconds to wait before; less than a minute counts as none on Linux."),
            ("pre_reboot_delay_sec", "integer", "", "The same as `pre_reboot_delay`."),
            ("reboot_command", "string", "", "The command that reboots, instead of `shutdown`."),
            ("reboot_timeout", "integer", "600", "Seconds until the host must be back."),
            ("reboot_timeout_sec", "integer", "", "The same as `reboot_timeout`."),
            ("search_paths", "list of string", "/sbin,/bin,/usr/sbin,/usr/bin,/usr/local/sbin", "Where `shutdown` is looked for."),
            ("test_command", "string", "whoami", "A command that succeeds once the host is ready."),
        ],
    ),
    (
        "set_stats",
        &[
            ("data", "dictionary", "", "Names and values."),
            ("per_host", "boolean", "false", "Each host has its own."),
            ("aggregate", "boolean", "true", "Numbers are added to what is there, and lists appended; otherwise they replace it."),
        ],
    ),
    (
        "template",
        &[
            ("src", "path", "", "The template here, in the folder `templates` or beside the playbook."),
            ("dest", "path", "", "The file on the host. Into it, if it is a folder."),
            ("trim_blocks", "boolean", "true", "The line's end after a block (`{% … %}`) is left out."),
            ("lstrip_blocks", "boolean", "false", "Blanks before a block are left out."),
            ("newline_sequence", "string", "\\n", "How lines end: `\\n`, `\\r` or `\\r\\n`."),
            ("output_encoding", "string", "utf-8", "The encoding of the file."),
            ("block_start_string", "string", "{%", "What begins a block."),
            ("block_end_string", "string", "%}", "What ends a block."),
            ("variable_start_string", "string", "{{", "What begins an expression."),
            ("variable_end_string", "string", "}}", "What ends an expression."),
            ("comment_start_string", "string", "{#", "What begins a comment."),
            ("comment_end_string", "string", "#}", "What ends a comment."),
            ("attr", "string", "", "The same as `attributes`."),
            ("follow", "boolean", "false", "If `dest` is a link, what it leads to is written."),
        ],
    ),
    (
        "wait_for_connection",
        &[
            ("timeout", "integer", "600", "Seconds until the host must answer."),
            ("delay", "integer", "0", "Seconds before the first try."),
            ("sleep", "integer", "1", "Seconds between tries."),
            ("connect_timeout", "integer", "", "Seconds for each try; otherwise as long as for other connections."),
        ],
    ),
];

/// Returns an action's arguments for the reference. The file options that `template` shares with
/// `copy` use the descriptions from `copy`.
pub(crate) fn described(action: &Action) -> Vec<Argument> {
    let own = ARGUMENTS.iter().find(|(name, _)| *name == action.name).map_or(&[][..], |(_, own)| own);
    let shared = registry::find("copy").map_or(&[][..], |copy| (copy.arguments)());
    let describe = |name: &&'static str| match own.iter().find(|(known, ..)| known == name) {
        Some(&(name, kind, default, doc)) => {
            let is_list = kind.strip_prefix("list of ");
            let kind = is_list.map_or(Kind::of(kind), |kind| Kind::of(kind).listed());
            let required = action.needed.iter().any(|names| names.first() == Some(&name));
            Argument { name, aliases: &[], kind, required, default: Some(default).filter(|text| !text.is_empty()), choices: &[], doc }
        }
        None => match shared.iter().find(|argument| argument.name == *name) {
            Some(argument) => Argument { aliases: &[], ..*argument },
            None => Argument { name, aliases: &[], kind: Kind::of("string"), required: false, default: None, choices: &[], doc: "" },
        },
    };
    action.arguments.iter().filter(|name| **name != FREE).map(describe).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::playbook::controller_actions::documented;

    #[test]
    fn every_argument_is_described() {
        for action in documented() {
            let missing: Vec<&str> =
                described(action).iter().filter(|argument| argument.doc.is_empty()).map(|argument| argument.name).collect();
            assert!(missing.is_empty(), "{}: {missing:?}", action.name);
        }
        for (name, own) in ARGUMENTS {
            let action = documented().find(|action| action.name == *name).unwrap();
            let all = own.iter().filter(|(argument, ..)| !matches!((*name, *argument), ("import_role", "apply" | "rescuable")));
            all.for_each(|(argument, ..)| assert!(action.arguments.contains(argument), "{name} {argument}"));
        }
    }
}
