//! Changes an existing user with the system's account tools.

use super::differences::{ChangeTool, Difference};
use super::{DesiredUser, User, pending_password_subject, without_lock_prefix};
use crate::accounts::{Accounts, has_program};
use crate::notes::write_note;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::path::Path;

impl Accounts<'_> {
    /// Applies the differences to an existing user with `usermod`, `chage` and `chpasswd`, or their
    /// libuser variants.
    pub(super) fn modify_user(
        &mut self,
        user: &User,
        desired: &DesiredUser,
        differences: &[Difference],
    ) -> Result<(), ModuleError> {
        let name = user.entry.name.as_str();
        if !has_program("usermod") && differences.iter().any(|d| d.tool != ChangeTool::Password) {
            return Err(Failure::new(format!(
                "cannot change the user {name}: this host has no usermod"
            ))
            .hint("install the package `shadow`")
            .into());
        }
        if desired.move_home && differences.iter().any(|d| d.name == "home") {
            if self.host.files().stat_followed(Path::new(&user.entry.home))?.is_none() {
                self.host.warn(format!(
                    "the home directory {} of {name} does not exist, so there is nothing to move",
                    user.entry.home
                ));
            }
            self.host.require_unprotected(&Change::new(
                Action::Delete,
                Kind::Directory,
                &*user.entry.home,
            ))?;
            // A move across file systems copies the directory and then deletes it, including
            // anything mounted inside.
            self.host.files().require_no_mounts(Path::new(&user.entry.home))?;
        }
        let error_context = format!("cannot change the user {name}");
        for (tool, libuser_program, shadow_program) in
            [(ChangeTool::Account, "lusermod", "usermod"), (ChangeTool::Ageing, "lchage", "chage")]
        {
            let options: Vec<String> = differences
                .iter()
                .filter(|d| d.tool == tool)
                .flat_map(|d| d.options.clone())
                .collect();
            if !options.is_empty() {
                let program = if desired.local && has_program(libuser_program) {
                    libuser_program
                } else {
                    shadow_program
                };
                self.run_account_tool(
                    std::iter::once(program.to_string())
                        .chain(options)
                        .chain([name.to_string()])
                        .collect(),
                    None,
                    &error_context,
                )?;
            }
        }
        for group in
            differences.iter().filter(|d| d.tool == ChangeTool::Groups).flat_map(|d| &d.options)
        {
            // Each option is `+GROUP` or `-GROUP`.
            let (sign, group) = group.split_at(1);
            let option = if sign == "+" { "-M" } else { "-m" };
            self.run_account_tool(
                vec!["lgroupmod".into(), option.into(), name.into(), group.into()],
                None,
                &error_context,
            )?;
        }
        // Each `usermod -U` removes only one leading `!`.
        if differences.iter().any(|d| d.name == "password_lock" && d.after == Value::Bool(false)) {
            let lock_prefix_length = user
                .shadow
                .as_ref()
                .map_or(0, |shadow| shadow.hash.len() - without_lock_prefix(&shadow.hash).len());
            (1..lock_prefix_length).try_for_each(|_| {
                self.run_account_tool(
                    vec!["usermod".into(), "-U".into(), name.into()],
                    None,
                    &error_context,
                )
            })?;
        }
        // Pass the hash on stdin, because process arguments are visible to all users.
        if differences.iter().any(|d| d.tool == ChangeTool::Password) {
            self.set_password(name, desired)?;
        }
        Ok(())
    }

    /// Sets the password hash with `chpasswd`, adding or removing the `!` lock prefix as
    /// `desired.locked` requires. Does nothing if the task sets no password.
    pub(super) fn set_password(
        &mut self,
        name: &str,
        desired: &DesiredUser,
    ) -> Result<(), ModuleError> {
        let Some(hash) = &desired.password else { return Ok(()) };
        let hash = match desired.locked {
            Some(true) if !hash.starts_with('!') => format!("!{hash}"),
            Some(false) if !without_lock_prefix(hash).is_empty() => {
                without_lock_prefix(hash).to_string()
            }
            _ => hash.clone(),
        };
        let error_context = format!("cannot set the password of {name}");
        let line = format!("{name}:{hash}\n").into_bytes();
        let mut chpasswd = |option: &str| {
            let argv = vec!["chpasswd".into(), option.into()];
            self.run_account_tool(argv, Some(line.clone()), &error_context)
        };
        match chpasswd("-e") {
            // In shadow 4.20, `-e` rejects older hashes and markers such as `!!`. The method `NONE`
            // stores any value as it is, but BusyBox lacks it.
            Err(_) if has_program("usermod") => chpasswd("--crypt-method=NONE"),
            result => result,
        }?;
        write_note(self.host, &pending_password_subject(name), None);
        Ok(())
    }
}
