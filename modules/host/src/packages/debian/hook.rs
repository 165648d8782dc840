//! Hears from the run of apt-get that installs what it is about to do, before dpkg begins. A simulation beforehand would tell the same, but
//! have apt read its lists and work it all out twice.
//!
//! The hook is one of `DPkg::Pre-Install-Pkgs`, in version 3 of its protocol (apt.conf(5)): if it fails, apt-get ends without calling dpkg.

use super::dpkg::Installed;
use crate::command::gate::{Gate, Passage};
use crate::packages::Packages;
use crate::{Command, Output};
use protocol::outcome::ModuleError;

/// The hook is a shell function, as apt looks for its settings under the first word of its command.
const HOOK: &str = "engine_hook";
/// Leaves out apt's configuration, which comes first and may hold passwords.
const ONLY_STEPS: &str = "sed '1,/^$/d'";

/// Turns the lines of the hook's protocol into those that `apt-get --simulate` prints. Each has the name, the old version with its
/// architecture and kind of multiarch, a sign, the same of the new version, and what is done.
fn as_simulated(told: &str, installed: &Installed) -> String {
    let line = |line: &str| {
        let [name, old, old_arch, _, _, new, new_arch, _, action] = line.splitn(9, ' ').collect::<Vec<_>>()[..] else { return None };
        let full = format!("{name}:{}", if new == "-" { old_arch } else { new_arch });
        let name = installed.name_of(&full);
        // Of a package that left only its configuration, a simulation tells no version.
        let is_there = installed.versions.contains_key(name) || installed.is_unfinished(name);
        let old = if old == "-" || !is_there { String::new() } else { format!(" [{old}]") };
        Some(match action {
            "**REMOVE**" => format!("Remv {name}{old}\n"),
            "**CONFIGURE**" => format!("Conf {name} ({new})\n"),
            _ => format!("Inst {name}{old} ({new})\n"),
        })
    };
    told.lines().filter_map(line).collect()
}

impl Packages<'_> {
    /// Whether apt-get can be stopped before dpkg begins. Not with a time limit: what is not done by then is left to come to its end, and
    /// nobody would let it through.
    pub(super) fn may_hook(&self) -> bool {
        self.host.is_live() && self.host.time_left().is_none()
    }

    /// Runs the apt-get `command`, and asks `decide` before dpkg begins whether it may take these steps, which are given as a simulation
    /// prints them. Returns how far it came and its output, or `None` if the hook does not work on this host: nothing was installed then.
    pub(super) fn run_hooked(
        &mut self,
        command: &Command,
        decide: impl FnOnce(&mut Packages<'_>, &str) -> Result<bool, ModuleError>,
    ) -> Result<Option<(Passage, Output)>, ModuleError> {
        let (Some(gate), Some(end)) = (Gate::new(), command.argv.iter().position(|word| word == "--")) else { return Ok(None) };
        let hook = format!("DPkg::Pre-Install-Pkgs::={HOOK}() {{ {}; }}; {HOOK}", gate.script(ONLY_STEPS));
        let mut command = command.clone();
        command.argv.splice(end..end, ["-o".into(), hook, "-o".into(), format!("DPkg::Tools::Options::{HOOK}()::Version=3")]);
        let mut is_understood = true;
        let (passage, output) = self.host.perform_through(gate, &command, |host, told| {
            let mut packages = host.packages();
            let steps = as_simulated(told, &*packages.dpkg()?);
            is_understood = !steps.is_empty() && steps.lines().count() == told.trim_end().lines().count();
            Ok(is_understood && decide(&mut packages, &steps)?)
        })?;
        let has_failed = passage == Passage::NotReached && output.errors().contains(HOOK);
        Ok((is_understood && !has_failed).then_some((passage, output)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hook_tells_what_a_simulation_would() {
        let there = |name: &str| format!("Package: {name}\nStatus: install ok installed\nArchitecture: amd64\nVersion: 1\n\n");
        let installed = Installed::parse(&["dpkg", "lib", "clock"].map(there).concat());
        let told = "clock 1 amd64 none > - - none **REMOVE**\ngone 4 all none > - - none **REMOVE**\n\
            lib 1 amd64 same < 1:2 amd64 same /var/cache/apt/archives/lib_1%3a2_amd64.deb\nlib - - none < 1:2 i386 same /srv/lib.deb\n\
            shop - - none < 3 all none /srv/my packages/shop.deb\nshop - - none < 3 all none **CONFIGURE**\n\n";
        assert_eq!(
            as_simulated(told, &installed),
            "Remv clock [1]\nRemv gone\nInst lib [1] (1:2)\nInst lib:i386 (1:2)\nInst shop (3)\nConf shop (3)\n"
        );
    }
}
