//! Switches the agent between its own session and that of a task with other `become` settings.

use crate::command::absent_variables;
use crate::files::system::{set_umask, umask};
use protocol::wire::Session;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The working directory and the umask belong to the process, and so does this.
static CURRENT: Mutex<Option<OtherSession>> = Mutex::new(None);

struct OtherSession {
    own_directory: Option<PathBuf>,
    own_umask: u32,
    /// The variables that the agent lacks, or has with another value.
    added_variables: Vec<(String, String)>,
}

fn current() -> MutexGuard<'static, Option<OtherSession>> {
    CURRENT.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Enters a request's session, or returns to the agent's own.
pub fn enter_session(session: Option<&Session>) {
    let mut current = current();
    if let Some(OtherSession { own_directory, own_umask, .. }) = current.take() {
        own_directory.as_deref().into_iter().for_each(change_directory);
        set_umask(own_umask);
        absent_variables::set(Vec::new());
    }
    let Some(Session { directory, umask: session_umask, variables, .. }) = session else { return };
    let own_names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    let is_added = |(name, value): &&(String, String)| std::env::var(name).as_ref() != Ok(value);
    *current = Some(OtherSession {
        own_directory: std::env::current_dir().ok(),
        own_umask: umask(),
        added_variables: variables.iter().filter(is_added).cloned().collect(),
    });
    let is_absent = |own: &String| variables.iter().all(|(name, _)| name != own);
    absent_variables::set(own_names.filter(is_absent).collect());
    change_directory(directory);
    set_umask(*session_umask);
}

/// Without a login shell, a user starts in the login user's home, and may not be able to enter it.
fn change_directory(directory: &Path) {
    if let Err(error) = std::env::set_current_dir(directory) {
        tracing::debug!(directory = %directory.display(), %error, "staying in the current directory");
    }
}

/// Returns the session's variables followed by a task's, which take precedence.
pub(crate) fn with_session_variables(mut task: Vec<(String, String)>) -> Vec<(String, String)> {
    if let Some(session) = &*current() {
        task.splice(..0, session.added_variables.iter().cloned());
    }
    task
}
