//! Restores crontabs, mounts and kernel parameters.

use super::{RestoreResult, Restorer, require_fully_restored};
use crate::files::edit::crontabs::Crontab;
use crate::files::encoding;
use crate::records::ledger::storage;
use crate::records::ledger::undo::history::ResourceHistory;
use crate::records::ledger::undo::model::{Fields, field};
use crate::records::ledger::undo::resource::Resource;
use crate::system::mounts::FstabEntry;
use protocol::kind::Kind;
use std::path::Path;

/// Mount options that a remount keeps, each with the option that clears it.
const STICKY_OPTIONS: [(&str, &str); 4] =
    [("nodev", "dev"), ("noexec", "exec"), ("nosuid", "suid"), ("hidepid=", "hidepid=0")];

fn fstab_entry(path: &str, state: &Fields) -> FstabEntry {
    FstabEntry {
        source: field(state, "source").to_owned(),
        path: path.to_owned(),
        fstype: field(state, "type").to_owned(),
        options: field(state, "options").to_owned(),
        dump: "0".to_owned(),
        passno: "0".to_owned(),
    }
}

impl Restorer<'_> {
    pub(super) fn remove_crontab(
        &mut self,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> RestoreResult {
        if resource.kind() != Some(Kind::Crontab) {
            return Ok(());
        }
        let (current, target) = self.current_and_target(resource, history)?;
        if current.is_some() && target.state.is_none() {
            let crontab = Crontab::User(resource.crontab_user());
            self.write_crontab(&crontab, "", history.is_secret)?;
            self.host.remove_empty_crontab(&crontab)?;
        }
        Ok(())
    }

    fn write_crontab(&mut self, crontab: &Crontab, text: &str, is_secret: bool) -> RestoreResult {
        if is_secret || storage::has_secret_cron_entries() {
            self.host.with_hidden_content("(the previous entries)", |host| {
                host.converge_crontab(crontab, text, false)
            })?;
        } else {
            self.host.converge_crontab(crontab, text, false)?;
        }
        Ok(())
    }

    pub(super) fn unmount(
        &mut self,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> RestoreResult {
        let Some(path) = resource.name_of(Kind::Mount) else { return Ok(()) };
        let (current, target) = self.current_and_target(resource, history)?;
        if let Some(current) = current.filter(|_| target.state.is_none()) {
            self.host.mounts().unmount(&fstab_entry(path, &current))?;
        }
        Ok(())
    }

    /// Restores a crontab, mount or kernel parameter. Ignores other resources.
    pub(super) fn restore_setting(
        &mut self,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> RestoreResult {
        if !matches!(resource.kind(), Some(Kind::Crontab | Kind::Mount | Kind::Parameter)) {
            return Ok(());
        }
        let (current, target) = self.current_and_target(resource, history)?;
        let Some(wanted) = target.state.as_ref().filter(|_| target.state != current) else {
            return require_fully_restored(&target);
        };
        let name = &resource.id.name;
        match (resource.id.kind(), &current) {
            (Kind::Crontab, _) => {
                let text = encoding::decode_lossless(&self.saved_content(wanted, history)?);
                self.write_crontab(
                    &Crontab::User(resource.crontab_user()),
                    &text,
                    history.is_secret,
                )?;
            }
            (Kind::Mount, None) => {
                // Only fstab has the options and credentials that the kernel does not report.
                let fstab = Some(Path::new("/etc/fstab"));
                self.host.mounts().mount(&fstab_entry(name, wanted), fstab, false)?;
            }
            (Kind::Mount, Some(current)) => self.remount(name, current, wanted)?,
            (Kind::Parameter, Some(current)) => {
                let (old, new) = (field(current, "value"), field(wanted, "value"));
                if let Some(output) = self.host.set_sysctl(name, old, new, true)? {
                    output.require_success(&format!("cannot set {name}"))?;
                    // `sysctl` may succeed although the kernel has rejected the value.
                    if self.current_and_target(resource, history)?.0 != target.state {
                        return Err("the kernel does not accept its previous value".into());
                    }
                }
            }
            _ => {}
        }
        require_fully_restored(&target)
    }

    fn remount(&mut self, path: &str, current: &Fields, wanted: &Fields) -> RestoreResult {
        if field(current, "source") != field(wanted, "source") {
            return Err("another file system was mounted in its place".into());
        }
        let mut line = fstab_entry(path, wanted);
        for (option, opposite) in STICKY_OPTIONS {
            let has_option = |state: &Fields| {
                field(state, "options")
                    .split(',')
                    .any(|mount_option| mount_option.starts_with(option))
            };
            if has_option(current) && !has_option(wanted) {
                line.options = format!("{},{opposite}", line.options);
            }
        }
        self.host.mounts().remount(&line)?;
        let remounted = self.host.mounts().active_mount_at(Path::new(path))?;
        if self.host.is_live()
            && remounted.is_none_or(|mount| mount.options != field(wanted, "options"))
        {
            return Err("remounting did not restore all of its options".into());
        }
        Ok(())
    }
}
