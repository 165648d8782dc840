//! Obtains the steps of an installation from the apt-get run itself, before dpkg starts. A prior
//! simulation would give the same steps, but apt would read its lists and resolve dependencies
//! twice.
//!
//! This uses a `DPkg::Pre-Install-Pkgs` hook with protocol version 3 (apt.conf(5)). If the hook
//! fails, apt-get exits without calling dpkg.

use super::dpkg::DpkgDatabase;
use crate::command::gate::{ApprovalGate, GateOutcome};
use crate::packages::Packages;
use crate::{Command, Output};
use protocol::outcome::ModuleError;

/// The hook is a shell function, because apt looks up a hook's options by the first word of its
/// command.
const HOOK_FUNCTION: &str = "engine_hook";
/// Drops apt's configuration, which comes first and may contain passwords.
const STRIP_CONFIG_FILTER: &str = "sed '1,/^$/d'";

/// Converts the hook protocol to the format of `apt-get --simulate`. Each input line has the name,
/// the old version with its architecture and multiarch type, a comparison sign, the same fields for
/// the new version, and the action.
fn to_simulation_format(report: &str, installed: &DpkgDatabase) -> String {
    let line = |line: &str| {
        let [name, old, old_arch, _, _, new, new_arch, _, action] =
            line.splitn(9, ' ').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let qualified_name = format!("{name}:{}", if new == "-" { old_arch } else { new_arch });
        let name = installed.canonical_name(&qualified_name);
        // A simulation prints no version for a package of which only configuration files remain.
        let is_installed = installed.versions.contains_key(name) || installed.is_unfinished(name);
        let old = if old == "-" || !is_installed { String::new() } else { format!(" [{old}]") };
        Some(match action {
            "**REMOVE**" => format!("Remv {name}{old}\n"),
            "**CONFIGURE**" => format!("Conf {name} ({new})\n"),
            _ => format!("Inst {name}{old} ({new})\n"),
        })
    };
    report.lines().filter_map(line).collect()
}

impl Packages<'_> {
    /// Returns true if apt-get can be paused before dpkg starts. That is not possible with a time
    /// limit: a command that times out is left to finish, and nothing would release the hook.
    pub(super) fn can_use_apt_hook(&self) -> bool {
        self.host.is_live() && self.host.time_left().is_none()
    }

    /// Runs the apt-get `command`, and calls `decide` before dpkg starts to approve its steps,
    /// which are passed in simulation format. Returns how far the command got and its output.
    /// Returns `None`, with nothing installed, if the hook does not work on this host.
    pub(super) fn run_with_apt_hook(
        &mut self,
        command: &Command,
        decide: impl FnOnce(&mut Packages<'_>, &str) -> Result<bool, ModuleError>,
    ) -> Result<Option<(GateOutcome, Output)>, ModuleError> {
        let (Some(gate), Some(end)) =
            (ApprovalGate::new(), command.argv.iter().position(|word| word == "--"))
        else {
            return Ok(None);
        };
        let hook = format!(
            "DPkg::Pre-Install-Pkgs::={HOOK_FUNCTION}() {{ {}; }}; {HOOK_FUNCTION}",
            gate.hook_script(STRIP_CONFIG_FILTER)
        );
        let mut command = command.clone();
        command.argv.splice(
            end..end,
            [
                "-o".into(),
                hook,
                "-o".into(),
                format!("DPkg::Tools::Options::{HOOK_FUNCTION}()::Version=3"),
            ],
        );
        let mut is_parsed = true;
        let (gate_outcome, output) =
            self.host.run_mutating_with_gate(gate, &command, |host, report| {
                let mut packages = host.packages();
                let steps = to_simulation_format(report, &*packages.dpkg_database()?);
                is_parsed =
                    !steps.is_empty() && steps.lines().count() == report.trim_end().lines().count();
                Ok(is_parsed && decide(&mut packages, &steps)?)
            })?;
        let has_failed =
            gate_outcome == GateOutcome::NotReached && output.stderr_text().contains(HOOK_FUNCTION);
        Ok((is_parsed && !has_failed).then_some((gate_outcome, output)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hook_output_matches_a_simulation() {
        let there = |name: &str| {
            format!(
                "Package: {name}\nStatus: install ok installed\nArchitecture: amd64\nVersion: 1\n\n"
            )
        };
        let installed = DpkgDatabase::parse(&["dpkg", "lib", "clock"].map(there).concat());
        let reported = "clock 1 amd64 none > - - none **REMOVE**\ngone 4 all none > - - none **REMOVE**\n\
            lib 1 amd64 same < 1:2 amd64 same /var/cache/apt/archives/lib_1%3a2_amd64.deb\nlib - - none < 1:2 i386 same /srv/lib.deb\n\
            shop - - none < 3 all none /srv/my packages/shop.deb\nshop - - none < 3 all none **CONFIGURE**\n\n";
        assert_eq!(
            to_simulation_format(reported, &installed),
            "Remv clock [1]\nRemv gone\nInst lib [1] (1:2)\nInst lib:i386 (1:2)\nInst shop (3)\nConf shop (3)\n"
        );
    }
}
