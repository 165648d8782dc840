//! How format 1 treated the tasks of each module. These lists are part of that format, so new
//! modules are not added to them.

/// Returns true if the module's tasks declare the paths that they write.
pub(super) fn owns_files(module: &str) -> bool {
    matches!(
        module,
        "assemble"
            | "binary"
            | "copy"
            | "deb822_repository"
            | "file"
            | "get_url"
            | "sudoers"
            | "systemd_unit"
            | "unarchive"
    )
}

/// Returns true if the module manages only part of a file. Format 1 recorded such a file as created
/// whenever a task changed it.
pub(super) fn edits_part_of_file(module: &str) -> bool {
    matches!(
        module,
        "apt_repository"
            | "authorized_key"
            | "blockinfile"
            | "cron"
            | "htpasswd"
            | "known_hosts"
            | "lineinfile"
    )
}

/// Returns true if the module's tasks may create paths as a side effect, such as a user's home
/// directory or the file that holds a managed line.
pub(super) fn writes_companion_files(module: &str) -> bool {
    edits_part_of_file(module)
        || matches!(module, "ini_file" | "sysctl" | "user" | "yum_repository")
}

/// Returns true if the module has no state to compare.
pub(super) fn declares_nothing(module: &str) -> bool {
    matches!(
        module,
        "async_status"
            | "command"
            | "expect"
            | "make"
            | "ping"
            | "script"
            | "shell"
            | "tempfile"
            | "uri"
            | "wait_for"
    ) || ["_exec", "_prune", "_query", "_script"].iter().any(|suffix| module.ends_with(suffix))
}
