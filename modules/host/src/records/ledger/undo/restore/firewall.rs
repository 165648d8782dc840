//! Restores firewall rules.

use super::{RestoreResult, Restorer, bool_field, require_fully_restored};
use crate::files::encoding;
use crate::firewall::{Backend, Edit, OpenPorts};
use crate::records::ledger::undo::history::ResourceHistory;
use crate::records::ledger::undo::observe::{ObserveOptions, observe};
use crate::records::ledger::undo::resource::{Control, Resource};
use crate::system::settings::Setting;
use crate::{Command, Host};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::Path;

impl Restorer<'_> {
    pub(super) fn restore_firewall(&mut self, reloads: bool) -> Result<(), ModuleError> {
        if reloads && self.history.restarts.contains_key(&Resource::ufw()) {
            let result = self.reload_ufw();
            self.report_result(&Resource::ufw().label(), result)?;
        }
        self.restore_each(&mut |restorer, resource, history| {
            let (kind, name) = (resource.id.kind_name(), resource.id.name.as_str());
            match &resource.control {
                Some(Control::Firewall { backend, zone }) => {
                    restorer.restore_port(name, backend, zone.as_deref(), history)
                }
                Some(Control::Flag { field, commands }) => {
                    restorer.restore_flag(Setting { kind, name, field }, commands, history)
                }
                None if resource.id.kind() == Kind::IptablesRule => {
                    restorer.restore_iptables(name, resource, history)
                }
                _ => Ok(()),
            }
        })
    }

    /// Makes ufw's active rules match its restored files.
    fn reload_ufw(&mut self) -> RestoreResult {
        let settings = self.host.files().read_if_exists(Path::new("/etc/ufw/ufw.conf"))?;
        let settings = encoding::decode_lossless(&settings.unwrap_or_default());
        let is_enabled = settings.lines().any(|line| line.trim() == "ENABLED=yes");
        let status = Command {
            environment: vec![("LC_ALL".into(), "C".into())],
            ..Command::new(["ufw", "status"])
        };
        let is_active = self.host.query(&status)?.stdout_text().contains("Status: active");
        let (after, verb) = match (is_active, is_enabled) {
            // Disabling it again would reset the policies of another firewall.
            (false, false) => return Ok(()),
            (false, true) => ("enabled", "enable"),
            (true, false) => ("disabled", "disable"),
            (true, true) => ("reloaded", "reload"),
        };
        let before = if is_active { "enabled" } else { "disabled" };
        self.host.record_change(
            Change::new(Action::Update, Kind::Ufw, "ufw").field("state", before, after),
        );
        Ok(self.host.run_unrecorded(&[Command::new(["ufw", "--force", verb])])?)
    }

    fn restore_iptables(
        &mut self,
        program: &str,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> RestoreResult {
        let current = observe(self.host, resource, ObserveOptions::CONTENT)?;
        let target = history.restore_target(&current.state);
        if target.state != current.state {
            let wanted = target.state.as_ref().map(|state| self.saved_content(state, history));
            let wanted = encoding::decode_lossless(&wanted.transpose()?.unwrap_or_default());
            let rules = encoding::decode_lossless(&current.content.unwrap_or_default());
            let stdin = Some(encoding::to_raw_bytes(&with_emptied_tables(&wanted, &rules)));
            let change =
                Change::new(Action::Update, Kind::IptablesChain, format!("{program} rules"));
            self.host.record_change(change.field("content", rules, wanted));
            let restore = Command { stdin, ..Command::new([format!("{program}-restore")]) };
            self.host.run_unrecorded(&[restore])?;
        }
        require_fully_restored(&target)
    }

    fn restore_port(
        &mut self,
        name: &str,
        backend: &str,
        zone: Option<&str>,
        history: &ResourceHistory,
    ) -> RestoreResult {
        let wanted = history.flags_to_restore();
        if wanted.is_empty() {
            return Ok(());
        }
        let ports = OpenPorts::from_name(name).map_err(ModuleError::failed)?;
        let Some(backend) = Backend::from_name(backend) else {
            return Err("its firewall is not supported".into());
        };
        let (running, saved) = (bool_field(&wanted, "open"), bool_field(&wanted, "permanent"));
        Ok(self.host.firewall().edit_rule(backend, zone, &Edit { ports, running, saved })?)
    }

    /// Restores an on/off setting. The three `commands` query it, turn it on and turn it off.
    fn restore_flag(
        &mut self,
        setting: Setting<'_>,
        commands: &[Vec<String>; 3],
        history: &ResourceHistory,
    ) -> RestoreResult {
        let Some(is_on) = bool_field(&history.flags_to_restore(), "on") else { return Ok(()) };
        let commands = commands.clone().map(Command::new);
        let value = |is_on: bool| if is_on { Value::str("enabled") } else { Value::Null };
        let query = |host: &mut Host| -> Result<Value, ModuleError> {
            Ok(value(host.query(&commands[0])?.success()))
        };
        if query(self.host)? != value(is_on) {
            self.host.before_flag_change(setting, !is_on, commands.clone());
            let change = |_: &Value| vec![commands[if is_on { 1 } else { 2 }].clone()];
            self.host.converge_setting(setting, &value(is_on), query, change)?;
        }
        Ok(())
    }
}

/// Returns the input for `iptables-restore` that replaces the `current` rules with the `wanted`
/// ones. That program leaves a table alone unless its input has it.
fn with_emptied_tables(wanted: &str, current: &str) -> String {
    let (mut input, mut is_obsolete) = (String::new(), false);
    for line in current.lines() {
        if line.starts_with('*') {
            is_obsolete = wanted.lines().all(|input_line| input_line != line);
        }
        let chain = line.split_once(' ').filter(|_| line.starts_with(':'));
        match chain {
            _ if !is_obsolete || line.starts_with('-') => {}
            // Only built-in chains have a policy.
            Some((_, "-")) => {}
            Some((chain, _)) => input.extend([chain, " ACCEPT [0:0]\n"]),
            None => input.extend([line, "\n"]),
        }
    }
    for line in wanted.lines() {
        input.extend([line, if line.starts_with(':') { " [0:0]\n" } else { "\n" }]);
    }
    input
}

#[cfg(test)]
mod tests {
    use super::with_emptied_tables;

    #[test]
    fn a_table_that_had_no_rules_is_emptied() {
        let current = "*filter\n:INPUT DROP\n:own -\n-A INPUT -j own\nCOMMIT\n\
                       *nat\n:OUTPUT ACCEPT\n-A OUTPUT -j RETURN\n-A OUTPUT -j ACCEPT\nCOMMIT\n";
        let wanted = "*nat\n:OUTPUT ACCEPT\n-A OUTPUT -j RETURN\nCOMMIT\n";
        assert_eq!(
            with_emptied_tables(wanted, current),
            "*filter\n:INPUT ACCEPT [0:0]\nCOMMIT\n\
             *nat\n:OUTPUT ACCEPT [0:0]\n-A OUTPUT -j RETURN\nCOMMIT\n"
        );
    }
}
