//! Captures a firewall's rules before a change, as shell commands that restore them.

use super::restore_commands::RollbackStep;
use crate::command::quoted;
use crate::firewall::{Backend, RULE_LOADING_UNITS, port_filter};
use crate::{Command, Host};
use protocol::change::Change;
use protocol::kind::Mechanism;
use protocol::outcome::ModuleError;
use std::path::Path;

/// Tables created by iptables contain rules that only iptables can restore.
const NFT_SAVE: &str = "mkdir -p {folder}/nft && nft list tables | while read -r _ family table; do \
    nft list table $family $table 2>&1 >/dev/null | grep -q iptables-nft || nft list table $family $table >{folder}/nft/$family-$table.nft; \
    done; for program in iptables ip6tables; do $program-save >{folder}/nft/$program 2>/dev/null; done; true";
const NFT_RESTORE: &str = "{ echo flush ruleset; cat {folder}/nft/*.nft; } | nft -f -; \
    for program in iptables ip6tables; do [ ! -s {folder}/nft/$program ] || $program-restore <{folder}/nft/$program; done";

const FIREWALLD_RESTORE: &str = "rm -rf /etc/firewalld; cp -a {folder}/firewalld /etc/firewalld";

impl Host {
    /// Returns the firewall that a change affects, if any.
    pub(super) fn firewall_affected_by(
        &mut self,
        change: &Change,
    ) -> Result<Option<Backend>, ModuleError> {
        let unit = change.name.strip_suffix(".service").unwrap_or(&change.name);
        match change.kind.get().mechanism() {
            Mechanism::Systemd if change.name == port_filter::UNIT => Ok(Some(Backend::Nftables)),
            // A unit's files may no longer match the active rules, so those are backed up too.
            Mechanism::Systemd | Mechanism::InitScript => Ok(RULE_LOADING_UNITS
                .iter()
                .find(|(name, _)| *name == unit)
                .map(|(_, backend)| *backend)),
            Mechanism::Iptables => Ok(Some(Backend::Iptables)),
            Mechanism::Ufw => Ok(Some(Backend::Ufw)),
            Mechanism::Firewalld => Ok(Some(Backend::Firewalld)),
            Mechanism::AnyFirewall => self.firewall().detect(),
            _ => Ok(None),
        }
    }

    /// Backs up all rules of a firewall in `directory`, since they depend on each other, and
    /// returns the shell command that restores them. Returns `None` if `steps` already has that
    /// command, or if no tool for saving the rules is installed.
    pub(super) fn back_up_firewall(
        &mut self,
        backend: Backend,
        directory: &Path,
        steps: &[RollbackStep],
    ) -> Result<Option<String>, ModuleError> {
        let file = |name: &str| directory.join(name).display().to_string();
        let save_and_restore: Vec<(String, String)> = match backend {
            Backend::Iptables => ["iptables", "ip6tables"]
                .iter()
                .filter(|program| self.has_program(&format!("{program}-save")))
                .map(|program| {
                    // With no rules, the save command prints nothing, but the rollback must still
                    // remove new rules.
                    let empty_ruleset = r"printf '*filter\n:INPUT ACCEPT\n:FORWARD ACCEPT\n:OUTPUT ACCEPT\nCOMMIT\n'";
                    let save = format!("{{ {empty_ruleset}; {program}-save; }} >{}", quoted(&file(program)));
                    (save, format!("{program}-restore <{{folder}}/{program}"))
                })
                .collect(),
            Backend::Nftables => vec![(NFT_SAVE.replace("{folder}", &quoted(&directory.display().to_string())), NFT_RESTORE.into())],
            Backend::Ufw => {
                let was_on = self.query(&Command::new(["ufw", "status"]))?.stdout_text().contains("Status: active");
                let restore = if was_on { "ufw --force enable; ufw reload" } else { "ufw --force disable" };
                let save = format!("cp -a /etc/ufw {}; cp -a /etc/default/ufw {}", quoted(&file("ufw")), quoted(&file("ufw.default")));
                vec![(save, format!("cp -a {{folder}}/ufw/. /etc/ufw/; cp -a {{folder}}/ufw.default /etc/default/ufw; {restore}"))]
            }
            // The existing backup is older, and querying the daemon for its runtime rules is slow.
            Backend::Firewalld if steps.iter().any(|step| step.command.starts_with(FIREWALLD_RESTORE)) => return Ok(None),
            Backend::Firewalld => {
                let mut restore = vec![FIREWALLD_RESTORE.to_string()];
                if self.query(&Command::new(["firewall-cmd", "--state"]))?.success() {
                    restore.push("firewall-cmd --complete-reload".into());
                    restore.extend(self.runtime_restore_commands()?);
                }
                vec![(format!("cp -a /etc/firewalld {}", quoted(&file("firewalld"))), restore.join("; "))]
            }
        };
        let restore = save_and_restore
            .iter()
            .map(|(_, restore)| restore.as_str())
            .collect::<Vec<_>>()
            .join("; ");
        if steps.iter().any(|step| step.command == restore) {
            return Ok(None);
        }
        for (save, _) in &save_and_restore {
            self.query(&Command::new(["/bin/sh", "-c", save]))?
                .require_success("cannot back up the firewall rules")?;
        }
        Ok(Some(restore).filter(|restore| !restore.is_empty()))
    }
}
