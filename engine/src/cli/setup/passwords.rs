//! Questions for passwords.

use super::config::Config;
use super::options::ConnectionOptions;
use crate::error::{Diagnostic, Result};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

/// Answers by their questions, while these are kept.
static ANSWERS: Mutex<Option<BTreeMap<String, String>>> = Mutex::new(None);

/// True once somebody has answered a question.
static TYPED: AtomicBool = AtomicBool::new(false);

/// Returns true if this program works with passwords or other answers that somebody gave it while it ran.
pub(crate) fn were_typed() -> bool {
    TYPED.load(Ordering::Relaxed)
}

/// From now on nobody is asked for the same password twice.
pub(crate) fn keep_answers() {
    ANSWERS.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert_default();
}

/// Asks for a password; on a terminal it is not shown, elsewhere it is a line of standard input.
pub(crate) fn ask(prompt: &str) -> Result<String> {
    let known = || ANSWERS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(answer) = known().as_ref().and_then(|answers| answers.get(prompt)) {
        return Ok(answer.clone());
    }
    let given = answer(prompt, true)?;
    if let Some(answers) = known().as_mut() {
        answers.insert(prompt.to_owned(), given.clone());
    }
    Ok(given)
}

/// Reads one line from stdin. On a terminal it shows the prompt first, and turns echo off if `hidden`.
pub(crate) fn answer(prompt: &str, hidden: bool) -> Result<String> {
    TYPED.store(true, Ordering::Relaxed);
    let read = crate::report::terminal::read_line(prompt, hidden);
    read.map_err(|e| Box::new(Diagnostic::input("cannot read the password from standard input").note(e.to_string())))
}

/// The passwords of a run.
pub(crate) struct Passwords {
    /// What logging in needs.
    pub(crate) login: Option<String>,
    /// What becoming another user needs.
    pub(crate) escalation: Option<String>,
}

impl Passwords {
    /// Reads the login and `become` passwords from files, or prompts for them, as the options and the configuration say.
    ///
    /// # Errors
    /// A file that cannot be read, a question without an answer.
    pub(crate) fn collect(options: &ConnectionOptions, config: &Config) -> std::result::Result<Passwords, Vec<Diagnostic>> {
        let asks = |given: bool, variable: &str, section: &str, key: &str| given || config.flag(variable, section, key) == Some(true);
        let file = |given: &Option<PathBuf>, variable: &str, key: &str| {
            given.clone().or_else(|| config.text(variable, "defaults", key).map(|path| config.path(&path)))
        };
        let login = match file(&options.connection_password_file, "ANSIBLE_CONNECTION_PASSWORD_FILE", "connection_password_file") {
            Some(path) => Some(read_password_file(&path)?),
            None if asks(options.ask_pass, "ANSIBLE_ASK_PASS", "defaults", "ask_pass") => {
                Some(ask("SSH password: ").map_err(|e| vec![*e])?)
            }
            None => None,
        };
        let escalation = match file(&options.become_password_file, "ANSIBLE_BECOME_PASSWORD_FILE", "become_password_file") {
            Some(path) => Some(read_password_file(&path)?),
            None if asks(options.ask_become_pass, "ANSIBLE_BECOME_ASK_PASS", "privilege_escalation", "become_ask_pass") => {
                let prompt = if login.is_some() { "BECOME password[defaults to SSH password]: " } else { "BECOME password: " };
                let given = ask(prompt).map_err(|e| vec![*e])?;
                Some(if given.is_empty() { login.clone().unwrap_or_default() } else { given })
            }
            None => None,
        };
        Ok(Passwords { login, escalation })
    }
}

/// Reads a password from a file, without trailing line endings.
fn read_password_file(path: &std::path::Path) -> std::result::Result<String, Vec<Diagnostic>> {
    let text = std::fs::read_to_string(path).map_err(|e| vec![*crate::source::unreadable(path, &e)])?;
    Ok(text.trim_end_matches(['\r', '\n']).to_string())
}
