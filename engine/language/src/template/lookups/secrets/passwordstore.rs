//! `community.general.passwordstore`: entries of `pass` and `gopass`.
//!
//! Source: <https://www.passwordstore.org>.

use super::program::{PasswordManagerCli, stderr_contains};
use super::{delegate_to_collection, store_error};
use crate::configuration::OptionOrigin::{Argument, Env, Ini, IniPath, Variable};
use crate::locks::lock;
use crate::source::Source;
use crate::template::lookups::LookupRequest;
use crate::template::lookups::settings::LookupOptions;
use crate::template::values::errors::template_error;
use crate::template::values::frame;
use crate::yaml::{self, Node};
use minijinja::Error;
use protocol::value::Value;
use services::Failure;
use std::sync::Mutex;

const SECTION: &str = "passwordstore_lookup";

/// The options that may also be given inside a term.
const TERM_OPTIONS: &[&str] = &[
    "backup",
    "create",
    "directory",
    "keep_trailing_newline",
    "length",
    "missing",
    "missing_subkey",
    "nosymbols",
    "overwrite",
    "preserve",
    "returnall",
    "subkey",
    "timestamp",
    "umask",
    "userpass",
];

/// Serialises reads for `lock=readwrite`, because gpg-agent can fail under concurrent requests.
static READ_LOCK: Mutex<()> = Mutex::new(());

/// Implements `passwordstore`: returns the first line of an entry, or the value of `subkey`.
pub(super) fn passwordstore_lookup(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let mut settings = LookupOptions::new(request);
    settings.warn_unknown_options(
        "passwordstore",
        &[TERM_OPTIONS, &["backend", "lock", "locktimeout"]],
    );
    let delegate = |option: &str| {
        let feature = format!("writing an entry (`{option}`)");
        delegate_to_collection(request, "community.general.passwordstore", &feature)
    };
    let mut out = Vec::new();
    for term in request.term_strings() {
        let mut words = term.split_whitespace();
        let name = words.next().ok_or_else(|| template_error("the name of the entry is empty"))?;
        // As in the Python lookup, an option in one term also applies to the terms after it.
        for word in words {
            let option = word.split_once('=').filter(|(option, _)| TERM_OPTIONS.contains(option));
            let (option, value) = option.ok_or_else(|| {
                let option = word.split('=').next().unwrap_or_default();
                template_error(format!("`{option}` is not a valid option in a term"))
            })?;
            settings.inline_options.insert(option.to_owned(), value.to_owned());
        }
        if settings.flag("overwrite", false)? {
            return delegate("overwrite");
        }
        let on_missing =
            settings.choice(&[Argument("missing")], &["error", "warn", "empty", "create"])?;
        let creating_option = if settings.flag("create", false)? {
            Some("create")
        } else {
            (on_missing == "create").then_some("missing")
        };
        let subkey = settings.argument(&["subkey"])?.filter(|key| key != "password");
        let entry = read_entry(&settings, name)?;
        let is_complete = entry.as_deref().is_some_and(|entry| {
            subkey.as_deref().is_none_or(|key| subkey_of(entry, key).is_some_and(|it| it.truthy()))
        });
        if let Some(option) = creating_option.filter(|_| !is_complete) {
            return delegate(option);
        }
        let not_found_message = format!("the password store has no entry `{name}`");
        out.push(match entry {
            Some(entry) => select_from_entry(&settings, name, &entry, subkey.as_deref())?,
            None if on_missing == "error" => {
                let message =
                    format!("passwordstore: passname {name} not found and missing=error is set");
                return Err(store_error(Failure::new(not_found_message), Some(message)));
            }
            None if on_missing == "warn" => {
                settings.warn(not_found_message);
                Value::Null
            }
            None => Value::Null,
        });
    }
    Ok(out)
}

/// Returns the text of an entry, or `None` if it does not exist.
fn read_entry(settings: &LookupOptions<'_>, name: &str) -> Result<Option<String>, Error> {
    let backend = settings.choice(
        &[Argument("backend"), Variable("passwordstore_backend"), Ini(SECTION, "backend")],
        &["pass", "gopass"],
    )?;
    let directory = settings.path(&[
        Argument("directory"),
        Variable("passwordstore"),
        Env("PASSWORD_STORE_DIR"),
        IniPath(SECTION, "directory"),
    ])?;
    let directory =
        directory.unwrap_or_else(|| settings.environment.expand_path("~/.password-store"));
    let file = directory.join(format!("{}.gpg", name.trim_start_matches('/')));
    let mut program = PasswordManagerCli {
        request: settings.request,
        name: backend,
        // A missing entry is recognised by the English message.
        env_vars: vec![("LANGUAGE", "C".into())],
        install_hint: "install it, or use another secret store",
        // A task or another lookup may rewrite the entry.
        cache_version: format!(
            "{:?}",
            file.metadata().and_then(|metadata| metadata.modified()).ok()
        ),
    };
    if backend == "gopass" {
        program.env_vars.push(("GOPASS_NO_REMINDER", "YES".into()));
    } else {
        program.env_vars.push(("PASSWORD_STORE_DIR", directory.display().to_string()));
    }
    // Given a directory, `pass show` succeeds and prints a listing, which is not a password.
    if backend == "pass" && !file.is_file() && is_standard_pass(&program)? {
        // An earlier task may create the entry.
        frame::require_task_started(Some(settings.request.frame))?;
        if directory.is_dir() {
            return Ok(None);
        }
        let directory = directory.display();
        return Err(template_error(format!("the password store `{directory}` does not exist")));
    }
    let locking = settings
        .choice(&[Argument("lock"), Ini(SECTION, "lock")], &["write", "readwrite", "none"])?;
    let _guard = (locking == "readwrite").then(|| lock(&READ_LOCK));
    match program.run_cached(&["show", name])? {
        Ok(printed) => Ok(Some(printed.to_string())),
        Err(failure) if stderr_contains(&failure, "not in the password store") => Ok(None),
        Err(failure) => Err(store_error(failure, None)),
    }
}

/// Returns false if `pass` is a wrapper around another program, which has its own storage.
fn is_standard_pass(program: &PasswordManagerCli<'_>) -> Result<bool, Error> {
    let version =
        program.run_cached(&["--version"])?.map_err(|failure| store_error(failure, None))?;
    Ok(version.to_string().contains("the standard unix password manager"))
}

/// Returns the part of an entry that the options select.
fn select_from_entry(
    settings: &LookupOptions<'_>,
    name: &str,
    entry: &str,
    subkey: Option<&str>,
) -> Result<Value, Error> {
    if settings.flag("returnall", false)? {
        let mut text = entry.lines().collect::<Vec<_>>().join("\n");
        if entry.ends_with('\n') && settings.flag("keep_trailing_newline", false)? {
            text.push('\n');
        }
        return Ok(Value::from(text));
    }
    let Some(key) = subkey else {
        let password = entry.lines().next().map(Value::str);
        return password.ok_or_else(|| template_error(format!("the entry `{name}` is empty")));
    };
    if let Some(value) = subkey_of(entry, key) {
        return Ok(value);
    }
    let message = format!("passwordstore: subkey {key} for passname {name} not found");
    let origins = [Argument("missing_subkey"), Ini(SECTION, "missing_subkey")];
    match settings.choice(&origins, &["empty", "warn", "error"])? {
        "error" => return Err(template_error(message)),
        "warn" => settings.warn(message),
        _ => {}
    }
    Ok(Value::Null)
}

/// Returns a value from the lines after the password. They are a YAML dictionary or, failing that,
/// `key: value` lines.
fn subkey_of(entry: &str, key: &str) -> Option<Value> {
    let (_, rest) = entry.split_once('\n')?;
    if let Ok(documents) = yaml::parse(&Source::secret("entry", rest))
        && let [root] = documents.nodes.as_slice()
        && root.as_map().is_some()
    {
        return root.get(key).map(Node::raw_value);
    }
    let mut pairs = rest.lines().rev().filter_map(|line| line.split_once(':'));
    pairs.find(|(name, _)| name.trim() == key).map(|(_, value)| Value::str(value.trim()))
}
