//! Prevents option injection through names that are passed to programs as command-line arguments. A
//! name that starts with a dash would be parsed as an option, chosen by whoever named the branch,
//! package or account.
//!
//! A module lists the arguments that contain such names after `@no_leading_dash` in `arguments!`.
//! No valid name of these kinds starts with a dash: accounts and groups (useradd(8)), hostnames
//! (RFC 1123), git references (git-check-ref-format(1)), packages (Debian Policy 5.6.1), units
//! (systemd.unit(5)), volumes (lvm(8)).

use protocol::arguments::{Argument, ArgumentError, FromValue, find};
use protocol::value::{Map, Value};
use std::path::PathBuf;

/// Guards against option injection: refuses a value that begins with a dash in a path argument or
/// one that `names` lists.
///
/// # Errors
/// Such a value is given; the error names the argument.
pub(crate) fn reject_option_injection(
    module: &str,
    declared: &[Argument],
    names: &[&str],
    task_args: &Map,
) -> Result<(), ArgumentError> {
    debug_assert!(
        names.iter().all(|name| declared.iter().any(|argument| argument.name == *name)),
        "`{module}` does not declare all of {names:?}"
    );
    for argument in declared {
        let is_path = argument.kind == PathBuf::KIND || argument.kind == PathBuf::KIND.into_list();
        if !is_path && !names.contains(&argument.name) {
            continue;
        }
        let Some((given_name, value)) = find(task_args, argument) else { continue };
        if let Some(word) = find_option_like(value, argument.kind == String::KIND.into_list()) {
            return Err(ArgumentError {
                argument: Some(given_name.to_owned()),
                message: format!(
                    "`{given_name}` of `{module}` cannot begin with a dash: `{word}` would be parsed as a command-line option"
                ),
                hint: is_path.then(|| format!("write `./{word}`")),
                ansible_message: None,
            });
        }
    }
    Ok(())
}

/// Returns the first item of a value that looks like an option. A list may be written as a
/// comma-separated string.
fn find_option_like(value: &Value, is_list: bool) -> Option<String> {
    let is_option = |word: &&str| word.len() > 1 && word.starts_with('-');
    match value.reveal() {
        Value::Str(text) if is_list => {
            text.split(',').map(str::trim).find(is_option).map(str::to_owned)
        }
        Value::Str(text) => Some(text.as_ref()).filter(is_option).map(str::to_owned),
        Value::List(items) => items.iter().find_map(|item| find_option_like(item, false)),
        _ => None,
    }
}
