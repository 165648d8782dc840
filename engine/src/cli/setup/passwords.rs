//! Password prompts and password files.

use super::config::Config;
use super::options::ConnectionOptions;
use language::diagnostic::{Diagnostic, Result};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

/// Cached answers by prompt, or `None` if caching is off.
static ANSWERS: Mutex<Option<BTreeMap<String, String>>> = Mutex::new(None);

/// True once the user has been prompted for input.
static HAS_PROMPTED: AtomicBool = AtomicBool::new(false);

/// Returns true if this process uses passwords or other answers that were entered at a prompt.
pub(crate) fn has_prompted() -> bool {
    HAS_PROMPTED.load(Ordering::Relaxed)
}

/// Enables caching, so that the user is not prompted for the same password twice.
pub(crate) fn enable_answer_cache() {
    ANSWERS.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert_default();
}

/// Returns the cached answers, for a child process that needs the same passwords.
pub(crate) fn cached_answers() -> BTreeMap<String, String> {
    ANSWERS.lock().unwrap_or_else(PoisonError::into_inner).clone().unwrap_or_default()
}

/// Uses the answers of the parent process instead of prompting.
pub(crate) fn use_answers(answers: BTreeMap<String, String>) {
    *ANSWERS.lock().unwrap_or_else(PoisonError::into_inner) = Some(answers);
}

/// Prompts for a password without echo, or reads a line from stdin if it is not a terminal.
pub(crate) fn prompt_password(prompt: &str) -> Result<String> {
    let cache = || ANSWERS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(answer) = cache().as_ref().and_then(|answers| answers.get(prompt)) {
        return Ok(answer.clone());
    }
    let password = read_answer(prompt, true)?;
    if let Some(answers) = cache().as_mut() {
        answers.insert(prompt.to_owned(), password.clone());
    }
    Ok(password)
}

/// Reads one line from stdin. On a terminal it shows the prompt first, and turns echo off if
/// `hidden`.
pub(crate) fn read_answer(prompt: &str, hidden: bool) -> Result<String> {
    HAS_PROMPTED.store(true, Ordering::Relaxed);
    let read = terminal::prompt::read_line(prompt, hidden);
    read.map_err(|e| {
        Box::new(
            Diagnostic::input("cannot read the password from standard input").note(e.to_string()),
        )
    })
}

/// The passwords for a run.
pub(crate) struct Passwords {
    /// The login password.
    pub(crate) login: Option<String>,
    /// The privilege escalation password.
    pub(crate) escalation: Option<String>,
}

impl Passwords {
    /// Reads the login and `become` passwords from files or prompts, according to the options and
    /// the configuration.
    ///
    /// # Errors
    /// Fails if a password file or a prompt's answer cannot be read.
    pub(crate) fn collect(
        options: &ConnectionOptions,
        config: &Config,
    ) -> std::result::Result<Passwords, Vec<Diagnostic>> {
        // The configuration of an untrusted project must not choose files to read, or prompt.
        if language::confinement::is_active() {
            return Ok(Passwords { login: None, escalation: None });
        }
        let should_prompt = |has_flag: bool, variable: &str, section: &str, key: &str| {
            has_flag || config.flag(variable, section, key) == Some(true)
        };
        let file = |cli_path: &Option<PathBuf>, variable: &str, key: &str| {
            cli_path.clone().or_else(|| {
                config
                    .text(variable, "defaults", key)
                    .map(|path| config.setting_path(variable, &path))
                    .filter(|path| !language::offline::is_tolerant() || path.exists())
            })
        };
        let login = match file(
            &options.connection_password_file,
            "ANSIBLE_CONNECTION_PASSWORD_FILE",
            "connection_password_file",
        ) {
            Some(path) => Some(read_password_file(&path)?),
            None if should_prompt(options.ask_pass, "ANSIBLE_ASK_PASS", "defaults", "ask_pass") => {
                Some(prompt_password("SSH password: ").map_err(|e| vec![*e])?)
            }
            None => None,
        };
        let escalation = match file(
            &options.become_password_file,
            "ANSIBLE_BECOME_PASSWORD_FILE",
            "become_password_file",
        ) {
            Some(path) => Some(read_password_file(&path)?),
            None if should_prompt(
                options.ask_become_pass,
                "ANSIBLE_BECOME_ASK_PASS",
                "privilege_escalation",
                "become_ask_pass",
            ) =>
            {
                let prompt = if login.is_some() {
                    "BECOME password[defaults to SSH password]: "
                } else {
                    "BECOME password: "
                };
                let password = prompt_password(prompt).map_err(|e| vec![*e])?;
                Some(if password.is_empty() { login.clone().unwrap_or_default() } else { password })
            }
            None => None,
        };
        Ok(Passwords { login, escalation })
    }
}

/// Reads a password from a file, without trailing line endings.
fn read_password_file(path: &std::path::Path) -> std::result::Result<String, Vec<Diagnostic>> {
    let text = std::fs::read_to_string(path)
        .map_err(|e| vec![*language::files::file_read_error(path, &e)])?;
    Ok(text.trim_end_matches(['\r', '\n']).to_string())
}
