//! Activates firewalld zones that exist only in the permanent configuration, preserving the runtime
//! settings that a reload discards.

use super::super::{Command, Host};
use crate::command::quoted;
use crate::overlay::creators::HostObject;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::collections::BTreeSet;

/// The exit code for an unknown zone (`INVALID_ZONE` in firewall-cmd(1)).
pub const INVALID_ZONE: i32 = 112;

/// The label of each list in a zone's listing, and the word that completes `--add-` for it.
pub(super) const SETTING_KINDS: [(&str, &str); 8] = [
    ("services", "service"),
    ("ports", "port"),
    ("protocols", "protocol"),
    ("sources", "source"),
    ("source-ports", "source-port"),
    ("forward-ports", "forward-port"),
    ("icmp-blocks", "icmp-block"),
    ("rich rules", "rich-rule"),
];

impl Host {
    /// Activates a zone that exists only in the permanent configuration, by reloading firewalld and
    /// restoring its runtime-only settings. A plan only checks that the zone will exist.
    ///
    /// # Errors
    /// Fails if the zone does not exist and no earlier task in the plan creates it.
    pub fn activate_zone(&mut self, zone: &str) -> Result<(), ModuleError> {
        if self
            .planned_state("firewalld zone", &format!("{zone} state"))
            .is_some_and(|state| state != Value::Null)
        {
            return Ok(());
        }
        let permanent_zones = self
            .query(&Command::new(["firewall-cmd", "--permanent", "--get-zones"]))?
            .stdout_text();
        if !permanent_zones.split_whitespace().any(|name| name == zone) {
            let failure = Failure::new(format!("firewalld has no zone `{zone}`"));
            return Err(match self.pending_creator(HostObject::Other) {
                Some(why) => ModuleError::Unknown(format!("the zone {zone} ({why})")),
                None => failure
                    .hint(format!(
                        "create it first, with `zone: {zone}`, `state: present` and `permanent: true`"
                    ))
                    .into(),
            });
        }
        if self.is_live() {
            let restore_commands = self.runtime_restore_commands()?;
            self.run_mutating(&Command::new(["firewall-cmd", "--reload"]))?
                .map(|output| output.require_success("cannot reload firewalld"))
                .transpose()?;
            for line in restore_commands {
                self.run_mutating(&Command::new(["/bin/sh", "-c", &line]))?
                    .map(|output| {
                        output.require_success("cannot restore firewalld's runtime configuration")
                    })
                    .transpose()?;
            }
        }
        Ok(())
    }

    /// Returns the `firewall-cmd` shell commands that restore the runtime-only settings after a
    /// reload of firewalld.
    pub(crate) fn runtime_restore_commands(&mut self) -> Result<Vec<String>, ModuleError> {
        let mut zones = |extra_options: &[&str]| -> Result<String, ModuleError> {
            let argv = [&["firewall-cmd"], extra_options, &["--list-all-zones"]].concat();
            let output = self.query(&Command::new(argv))?;
            Ok(output.require_success("cannot list firewalld's zones")?.stdout_text())
        };
        let (runtime, permanent) = (zones(&[])?, zones(&["--permanent"])?);
        let mut commands =
            restore_commands(&parse_zone_entries(&runtime), &parse_zone_entries(&permanent));
        commands.extend(interface_commands(&parse_zones(&runtime)));
        Ok(commands)
    }
}

/// Returns the shell commands that bind interfaces exactly as in `zones`. A reload does not reset
/// those bindings.
fn interface_commands(zones: &[Zone]) -> Vec<String> {
    let (mut commands, mut bound) = (Vec::new(), vec!["''".to_owned()]);
    for zone in zones {
        for interface in zone.values("interfaces") {
            let (zone, interface) = (quoted(&zone.name), quoted(interface));
            commands.push(format!("firewall-cmd --zone={zone} --change-interface={interface}"));
            bound.push(interface);
        }
    }
    commands.push(format!(
        "for name in $(firewall-cmd --get-active-zones | sed -n 's/^ *interfaces: //p'); do \
         case $name in {}) ;; *) firewall-cmd --remove-interface=\"$name\" ;; esac; done",
        bound.join("|")
    ));
    commands
}

/// A firewalld zone, as `firewall-cmd` lists it.
pub(super) struct Zone {
    pub(super) name: String,
    /// The label of each setting, such as `ports`, and its values.
    settings: Vec<(String, Vec<String>)>,
}

impl Zone {
    pub(super) fn values(&self, label: &str) -> &[String] {
        let setting = self.settings.iter().find(|(other, _)| other == label);
        setting.map_or(&[], |(_, values)| values.as_slice())
    }

    pub(super) fn values_mut(&mut self, label: &str) -> &mut Vec<String> {
        let index =
            self.settings.iter().position(|(other, _)| other == label).unwrap_or_else(|| {
                self.settings.push((label.to_owned(), Vec::new()));
                self.settings.len() - 1
            });
        &mut self.settings[index].1
    }
}

/// Parses the output of `firewall-cmd --list-all-zones`.
pub(super) fn parse_zones(text: &str) -> Vec<Zone> {
    let mut zones: Vec<Zone> = Vec::new();
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        if !line.starts_with([' ', '\t']) {
            let name = line.split(' ').next().unwrap_or_default().to_owned();
            zones.push(Zone { name, settings: Vec::new() });
            continue;
        }
        let Some(Zone { settings, .. }) = zones.last_mut() else { continue };
        if line.starts_with('\t') {
            settings.last_mut().into_iter().for_each(|(_, values)| values.push(line.trim().into()));
        } else if let Some((label, rest)) = line.trim().split_once(':') {
            settings.push((label.into(), rest.split_whitespace().map(String::from).collect()));
        }
    }
    zones
}

/// One setting of a firewalld zone: the zone, the kind of setting and its value. A flag that is on
/// has no value.
type ZoneEntry = (String, &'static str, Option<String>);

/// Returns the settings in the output of `firewall-cmd --list-all-zones` that can be restored.
fn parse_zone_entries(text: &str) -> BTreeSet<ZoneEntry> {
    let mut found = BTreeSet::new();
    for zone in parse_zones(text) {
        for (label, kind) in SETTING_KINDS {
            let values = zone.values(label).iter().cloned();
            found.extend(values.map(|value| (zone.name.clone(), kind, Some(value))));
        }
        for flag in ["forward", "icmp-block-inversion", "masquerade"] {
            if zone.values(flag) == ["yes"] {
                found.insert((zone.name.clone(), flag, None));
            }
        }
    }
    found
}

/// Returns the `firewall-cmd` commands that turn the `permanent` configuration into the `runtime`
/// one.
fn restore_commands(runtime: &BTreeSet<ZoneEntry>, permanent: &BTreeSet<ZoneEntry>) -> Vec<String> {
    let line = |verb: &str, (zone, kind, value): &ZoneEntry| {
        let value = value.as_deref().map_or(String::new(), |value| format!("={}", quoted(value)));
        format!("firewall-cmd --zone={zone} --{verb}-{kind}{value}")
    };
    let added = runtime.difference(permanent).map(|entry| line("add", entry));
    added.chain(permanent.difference(runtime).map(|entry| line("remove", entry))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn firewalld_runtime_configuration() {
        let now = "dmz\n  target: default\n  services: ssh\n  ports: \n\npublic (active)\n  interfaces: eth0\n  services: dhcpv6-client ssh\n  \
                   ports: 2222/tcp 80/tcp\n  masquerade: yes\n  forward: no\n  \
                   forward-ports: \n\tport=81:proto=tcp:toport=80:toaddr=\n  icmp-blocks: redirect\n  rich rules: \n\trule family=\"ipv4\" source address=\"10.0.0.0/8\" accept\n";
        let kept = "dmz\n  services: ssh\n  ports: \n\npublic\n  services: dhcpv6-client ssh http\n  ports: 80/tcp\n  forward: yes\n  rich rules: \n";
        let lines = restore_commands(&parse_zone_entries(now), &parse_zone_entries(kept));
        assert_eq!(
            lines,
            [
                "firewall-cmd --zone=public --add-forward-port=port=81:proto=tcp:toport=80:toaddr=",
                "firewall-cmd --zone=public --add-icmp-block=redirect",
                "firewall-cmd --zone=public --add-masquerade",
                "firewall-cmd --zone=public --add-port=2222/tcp",
                "firewall-cmd --zone=public --add-rich-rule='rule family=\"ipv4\" source address=\"10.0.0.0/8\" accept'",
                "firewall-cmd --zone=public --remove-forward",
                "firewall-cmd --zone=public --remove-service=http",
            ]
        );
    }
}
