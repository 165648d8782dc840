//! Finds what `drift` can check of a task whose arguments the ledger must not store.

use super::TrackedTask;
use crate::Host;
use crate::records::ledger::model::PublicCheck;
use protocol::url_passwords;
use protocol::value::{Map, Value, private_keys};

/// The texts that a task with `no_log` shows anyway, as the name and state of its resource.
const SHOWN_ARGUMENTS: [&str; 3] = ["name", "scope", "state"];

impl Host {
    /// Names the call by which `drift` checks the task's resource if the task has secrets.
    pub fn declare_public_check(&mut self, module: &'static str, args: Map) {
        self.tracker().into_iter().for_each(|task| task.public_call = Some((module, args.clone())));
    }
}

impl TrackedTask {
    /// Returns the call without the task's secrets, if it still names the same resource.
    pub(super) fn public_check(&self, args: &Map) -> Option<Box<PublicCheck>> {
        let (module, args) = match &self.public_call {
            Some((module, args)) => (*module, args.clone()),
            None if self.traits.manages_service => (&*self.declaration.task.module, args.clone()),
            // The environment may select the server.
            None if self.traits.checked_without.is_empty() || self.has_environment => return None,
            None => {
                let mut args = args.clone();
                self.traits.checked_without.iter().for_each(|name| drop(args.shift_remove(*name)));
                (&*self.declaration.task.module, args)
            }
        };
        let is_public = |(name, value): (&Value, &Value)| {
            let is_shown = matches!(value, Value::Bool(_))
                || name.as_str().is_some_and(|name| SHOWN_ARGUMENTS.contains(&name));
            (if is_shown {
                self.secrets.are_absent_from(value)
            } else {
                self.secrets.is_public(value)
            }) && !self.environment_values.occur_in(value)
                && !url_passwords::is_in_value(value)
                && !private_keys::is_in(&value.to_string())
        };
        args.iter().all(is_public).then(|| {
            let args = formats::exact_json::encode(&Value::from(args.clone()));
            Box::new(PublicCheck { module: module.to_owned(), args })
        })
    }
}
