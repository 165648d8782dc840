//! Resolves user and group names and IDs, including those of accounts that a plan would create.

use crate::Host;
use crate::overlay::creators::HostObject;
pub use crate::overlay::is_absent;
use protocol::hash_map::HashMap;
use protocol::name_service::{GroupEntry, Key, PasswdEntry};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::path::PathBuf;

/// Resolves a host's account names and IDs, including accounts that the plan would create.
pub struct AccountResolver<'a> {
    host: &'a mut Host,
}

/// Selects the user or the group database.
#[derive(Debug, Clone, Copy, PartialEq)]
enum AccountKind {
    User,
    Group,
}

impl AccountKind {
    fn label(self) -> &'static str {
        if self == AccountKind::User { "user" } else { "group" }
    }
    fn database(self) -> &'static str {
        if self == AccountKind::User { "passwd" } else { "group" }
    }
    /// Returns the overlay's kind for accounts that do not exist yet, but that an earlier task of
    /// the plan may create.
    fn pending_kind(self) -> &'static str {
        if self == AccountKind::User { "awaited user" } else { "awaited group" }
    }
}

/// The accounts that a traversal has looked up, by database.
#[derive(Default)]
struct KnownAccounts {
    names: HashMap<(&'static str, u32), String>,
    ids: HashMap<(&'static str, String), Option<u32>>,
}

impl Host {
    /// Returns the name that the current traversal has found for a user or group ID.
    pub(crate) fn cached_account_name(
        &mut self,
        database: &'static str,
        id: u32,
    ) -> Option<String> {
        self.traversal_lookups::<KnownAccounts>()?.names.get(&(database, id)).cloned()
    }
}

impl<'a> AccountResolver<'a> {
    /// Creates a resolver for the accounts of `host`.
    pub fn of(host: &'a mut Host) -> AccountResolver<'a> {
        AccountResolver { host }
    }

    /// Resolves a user name or number to a UID. Returns `None` if the user does not exist.
    pub fn user_id(&mut self, user: &str) -> Result<Option<u32>, ModuleError> {
        self.resolve_id(AccountKind::User, user)
    }

    /// Resolves a group name or number to a GID. Returns `None` if the group does not exist.
    pub fn group_id(&mut self, group: &str) -> Result<Option<u32>, ModuleError> {
        self.resolve_id(AccountKind::Group, group)
    }

    /// Returns the name for a UID, or the UID as a string if no user has it.
    pub fn user_name(&mut self, uid: u32) -> Result<String, ModuleError> {
        self.resolve_name(AccountKind::User, uid)
    }

    /// Returns the name for a GID, or the GID as a string if no group has it.
    pub fn group_name(&mut self, gid: u32) -> Result<String, ModuleError> {
        self.resolve_name(AccountKind::Group, gid)
    }

    /// Returns a user's home directory, or `None` if the user does not exist.
    pub fn home(&mut self, user: &str) -> Result<Option<PathBuf>, ModuleError> {
        if let Some(state) = self.planned_state(AccountKind::User, user) {
            if is_absent(state) {
                return Ok(None);
            }
            if let Some(home) = state.get("home").and_then(Value::as_str) {
                return Ok(Some(PathBuf::from(home)));
            }
        }
        Ok(self.host.find_account::<PasswdEntry>(Key::Name(user))?.map(|user| user.home.into()))
    }

    /// Resolves a task's `require_uid` to a UID.
    ///
    /// # Errors
    /// Fails if the user does not exist.
    pub fn require_uid(&mut self, user: &str) -> Result<u32, ModuleError> {
        self.user_id(user)?.map_or_else(|| self.missing_account_id(AccountKind::User, user), Ok)
    }

    /// Resolves a task's `group` to a GID.
    ///
    /// # Errors
    /// Fails if the group does not exist.
    pub fn require_gid(&mut self, group: &str) -> Result<u32, ModuleError> {
        self.group_id(group)?.map_or_else(|| self.missing_account_id(AccountKind::Group, group), Ok)
    }

    /// Handles an account that the host lacks. In a plan where its name is unknown or an earlier
    /// task may create it, returns a placeholder ID or `ModuleError::Unknown`; otherwise fails.
    fn missing_account_id(&mut self, kind: AccountKind, name: &str) -> Result<u32, ModuleError> {
        // In a plan, the name itself may be known only after apply.
        if self.host.has_gap(name) {
            self.host.overlay.set_state(kind.pending_kind(), name, Value::Null);
            return Ok(placeholder_id(name));
        }
        let label = kind.label();
        let object = if kind == AccountKind::User {
            HostObject::User(name)
        } else {
            HostObject::Group(name)
        };
        match self
            .host
            .overlay
            .possible_creator_of(object)
            .map(str::to_owned)
            .filter(|_| !self.host.live)
        {
            Some(_) if self.host.allows_assumptions() => {
                self.host.overlay.set_state(kind.pending_kind(), name, Value::Null);
                Ok(placeholder_id(name))
            }
            Some(creator) => Err(ModuleError::Unknown(format!(
                "the {label} `{name}` may be created by {creator}"
            ))),
            None => Err(AccountResolver::account_not_found(label, name)),
        }
    }

    /// Returns the error that a user or group (`label`) does not exist, with Ansible's
    /// `chown failed` or `chgrp failed` as `msg`.
    fn account_not_found(label: &str, name: &str) -> ModuleError {
        let tool = if label == "user" { "chown" } else { "chgrp" };
        Failure::new(format!("there is no {label} `{name}` on this host"))
            .with("msg", format!("{tool} failed: failed to look up {label} {name}"))
            .hint(format!("create it first with the module `{label}`, or use a numeric ID"))
            .into()
    }

    /// Returns the account's state in the plan's overlay, or `None` if it has none or this is an
    /// apply.
    fn planned_state(&self, kind: AccountKind, name: &str) -> Option<&Value> {
        if self.host.live { None } else { self.host.overlay.state(kind.label(), name) }
    }

    /// Resolves an account's name or number to its ID, looking at the plan's overlay first. An
    /// account that the plan creates without an ID gets a placeholder.
    fn resolve_id(&mut self, kind: AccountKind, name: &str) -> Result<Option<u32>, ModuleError> {
        let state = self.planned_state(kind, name).cloned();
        if state.as_ref().is_some_and(is_absent) {
            return Ok(None);
        }
        let key = if kind == AccountKind::User { "uid" } else { "gid" };
        let declared = state
            .as_ref()
            .and_then(|s| s.get(key))
            .and_then(Value::as_int)
            .and_then(|id| u32::try_from(id).ok());
        if declared.is_some() {
            return Ok(declared);
        }
        if let Some(id) = self.existing_id(kind, name)? {
            return Ok(Some(id));
        }
        Ok(state.map(|_| placeholder_id(name)).or_else(|| name.parse().ok()))
    }

    /// Returns the ID of an existing account. A traversal looks each name up once.
    fn existing_id(&mut self, kind: AccountKind, name: &str) -> Result<Option<u32>, ModuleError> {
        let key = (kind.database(), name.to_owned());
        if let Some(id) =
            self.host.traversal_lookups::<KnownAccounts>().and_then(|known| known.ids.get(&key))
        {
            return Ok(*id);
        }
        let id = self.find(kind, Key::Name(name))?.map(|(_, id)| id);
        if let Some(known) = self.host.traversal_lookups::<KnownAccounts>() {
            known.ids.insert(key, id);
        }
        Ok(id)
    }

    /// Returns the cached name for an ID, looking it up on first use. An ID without an account is
    /// returned as text.
    fn resolve_name(&mut self, kind: AccountKind, id: u32) -> Result<String, ModuleError> {
        if let Some(cached) = self.host.cached_account_name(kind.database(), id) {
            return Ok(cached);
        }
        let name = self.look_up_name(kind, id)?;
        if let Some(known) = self.host.traversal_lookups::<KnownAccounts>() {
            known.names.insert((kind.database(), id), name.clone());
        }
        Ok(name)
    }

    /// Resolves an ID to a name through the plan's overlay or the name service.
    /// Falls back to the ID as text.
    fn look_up_name(&mut self, kind: AccountKind, id: u32) -> Result<String, ModuleError> {
        let text = id.to_string();
        let key = if kind == AccountKind::User { "uid" } else { "gid" };
        let planned = |(name, state): (&str, &Value)| {
            let has_id = state.get(key).and_then(Value::as_int) == Some(id.into())
                || placeholder_id(name) == id;
            (has_id && !is_absent(state)).then(|| name.to_string())
        };
        let overlay = &self.host.overlay;
        let pending_name = || {
            overlay
                .states_of(kind.pending_kind())
                .find(|(name, _)| placeholder_id(name) == id)
                .map(|(name, _)| name.to_owned())
        };
        if !self.host.live
            && let Some(name) =
                overlay.states_of(kind.label()).find_map(planned).or_else(pending_name)
        {
            return Ok(name);
        }
        Ok(self.find(kind, Key::Id(id))?.map_or(text, |(name, _)| name))
    }

    /// Returns the canonical name and the ID of an existing account.
    fn find(
        &mut self,
        kind: AccountKind,
        key: Key<'_>,
    ) -> Result<Option<(String, u32)>, ModuleError> {
        Ok(match kind {
            AccountKind::User => {
                self.host.find_account(key)?.map(|user: PasswdEntry| (user.name, user.uid))
            }
            AccountKind::Group => {
                self.host.find_account(key)?.map(|group: GroupEntry| (group.name, group.gid))
            }
        })
    }
}

/// Returns a placeholder ID for an account that a plan has not created yet. It is far above real
/// IDs and stable for a given name.
fn placeholder_id(name: &str) -> u32 {
    let hash = name
        .bytes()
        .fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    0xf000_0000 | (hash & 0x0fff_fff0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ModuleRun;
    use crate::large_content::LargeContent;
    use crate::{BlobSource, Command};

    struct Nothing;
    impl BlobSource for Nothing {
        fn fetch(&mut self, hash: &str) -> Result<LargeContent, ModuleError> {
            Err(ModuleError::failed(hash))
        }
    }

    #[test]
    fn resolves_root_and_ids_and_refuses_unknown_names() {
        let mut host = Host::new(Box::new(Nothing));
        for live in [false, true] {
            host.begin_module_run(ModuleRun::new(live, Vec::new()));
            let mut names = host.account_lookup();
            assert_eq!(names.user_id("root").expect("readable"), Some(0));
            assert_eq!(names.user_id("4711").expect("readable"), Some(4711));
            assert_eq!(names.user_name(0).expect("readable"), "root");
            assert_eq!(names.user_name(4_000_000_001).expect("readable"), "4000000001");
            assert_eq!(names.home("root").expect("readable"), Some("/root".into()));
            let Err(ModuleError::Failed(failure)) = names.require_uid("no-such-user") else {
                panic!("found a stranger")
            };
            assert_eq!(failure.message, "there is no user `no-such-user` on this host");
        }
    }

    #[test]
    fn resolves_planned_accounts() {
        let mut host = Host::new(Box::new(Nothing));
        host.overlay().set_state("user", "new", Value::map([("home", Value::str("/home/new"))]));
        host.overlay().set_state("group", "known", Value::map([("gid", Value::Int(4711))]));
        host.overlay().set_state("user", "root", Value::map([("state", Value::str("absent"))]));
        assert_eq!(host.expand_home("~new/x"), std::path::Path::new("/home/new/x"));
        assert_eq!(
            host.path_expansion_context().homes,
            [("new".to_string(), "/home/new".to_string())]
        );
        let mut names = host.account_lookup();
        let uid = names.require_uid("new").expect("planned");
        assert_eq!(names.user_name(uid).expect("readable"), "new");
        assert_eq!(names.home("new").expect("readable"), Some("/home/new".into()));
        assert_eq!(names.require_gid("known").expect("planned"), 4711);
        assert_eq!(names.group_name(4711).expect("readable"), "known");
        assert_eq!(names.user_id("root").expect("readable"), None);
        host.begin_module_run(ModuleRun::new(true, Vec::new()));
        assert_eq!(
            host.account_lookup().user_id("new").expect("readable"),
            None,
            "a live run sees the host alone"
        );
    }

    #[test]
    fn unknown_account_may_come_from_an_earlier_command() {
        let mut host = Host::new(Box::new(Nothing));
        host.run_and_record(&Command::new(["sh", "-c", "install-it"])).expect("planned");
        assert!(matches!(
            host.account_lookup().require_uid("no-such-user"),
            Err(ModuleError::Unknown(_))
        ));
    }
}
