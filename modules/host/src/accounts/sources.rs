//! Finds accounts for modules: in the local files as a plan leaves them, and in the directory.

use crate::Host;
use protocol::name_service::{self, Account, Key};
use protocol::outcome::{Failure, ModuleError};
use std::collections::HashMap;
use std::path::Path;

/// The directory's answers in this module run, which may visit many files with the same owner.
struct DirectoryCache<A> {
    by_name: HashMap<String, Option<A>>,
    by_id: HashMap<u32, Option<A>>,
}

impl<A> Default for DirectoryCache<A> {
    fn default() -> Self {
        DirectoryCache { by_name: HashMap::new(), by_id: HashMap::new() }
    }
}

impl Host {
    /// Looks up an account in all sources.
    pub(crate) fn find_account<A: Account>(
        &mut self,
        key: Key<'_>,
    ) -> Result<Option<A>, ModuleError> {
        if let Some(account) = self.find_local_account(key)? {
            return Ok(Some(account));
        }
        let cache = self.memory.module_run.get_or_default::<DirectoryCache<A>>();
        let cached = match key {
            Key::Name(name) => cache.by_name.get(name),
            Key::Id(id) => cache.by_id.get(&id),
        };
        if let Some(answer) = cached {
            return Ok(answer.clone());
        }
        let answer = name_service::find_in_directory::<A>(key).map_err(name_service_error)?;
        match key {
            Key::Name(name) => cache.by_name.insert(name.to_owned(), answer.clone()),
            Key::Id(id) => cache.by_id.insert(id, answer.clone()),
        };
        Ok(answer)
    }

    pub(crate) fn find_local_account<A: Account>(
        &mut self,
        key: Key<'_>,
    ) -> Result<Option<A>, ModuleError> {
        Ok(name_service::find_in_text(&self.read_account_file(A::FILE)?, key))
    }

    pub(crate) fn local_accounts<A: Account>(&mut self) -> Result<Vec<A>, ModuleError> {
        Ok(A::parse(&self.read_account_file(A::FILE)?))
    }

    /// Returns true if the directory has the account, and the local file does not.
    pub(super) fn is_only_in_directory<A: Account>(
        &mut self,
        name: &str,
    ) -> Result<bool, ModuleError> {
        Ok(self.find_local_account::<A>(Key::Name(name))?.is_none()
            && self.find_account::<A>(Key::Name(name))?.is_some())
    }

    fn read_account_file(&mut self, file: &str) -> Result<String, ModuleError> {
        let bytes = self.files().read_if_exists(Path::new(file))?.unwrap_or_default();
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}

pub(super) fn name_service_error(error: std::io::Error) -> ModuleError {
    ModuleError::failed(format!("cannot ask the host's name service: {error}"))
}

/// Returns the failure for a change that only the directory's administrator can make.
pub(super) fn directory_account_failure(action: &str, kind: &str, name: &str) -> Failure {
    Failure::new(format!(
        "cannot {action} the {kind} {name}: it is a directory account, not a local one"
    ))
    .hint("make the change in the directory, such as LDAP or Active Directory")
}
