//! Kinds of machines that agents are built for, by what `uname` calls them.

use std::env::consts::{ARCH, OS};

/// A system on a processor.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Machine {
    /// Its name in the names of files: `engine-agent-aarch64`.
    pub(crate) name: &'static str,
    /// What `uname -s` says.
    system: &'static str,
    /// What `uname -m` says. The kernel decides: one of 64 bits runs a static agent of 64 bits, whatever else is installed there.
    processors: &'static [&'static str],
    /// Its name for Rust.
    pub(crate) target: &'static str,
    /// The package of Debian with a C compiler for it, without `gcc-`; it is also the prefix of the compiler's name.
    pub(crate) compiler: &'static str,
}

const fn linux(name: &'static str, processors: &'static [&'static str], target: &'static str, compiler: &'static str) -> Machine {
    Machine { name, system: "Linux", processors, target, compiler }
}

/// All that agents are published for.
pub(crate) static MACHINES: [Machine; 5] = [
    linux("x86_64", &["x86_64"], "x86_64-unknown-linux-gnu", "x86-64-linux-gnu"),
    linux("aarch64", &["aarch64"], "aarch64-unknown-linux-gnu", "aarch64-linux-gnu"),
    // An ARM processor of 64 bits calls itself `armv8l` where it is told to run programs of 32 bits only.
    linux("armv7", &["armv7l", "armv8l"], "armv7-unknown-linux-gnueabihf", "arm-linux-gnueabihf"),
    linux("i686", &["i686", "i586", "i486", "i386"], "i686-unknown-linux-gnu", "i686-linux-gnu"),
    linux("riscv64", &["riscv64"], "riscv64gc-unknown-linux-gnu", "riscv64-linux-gnu"),
];

/// This program's own, where none of those above is.
static OTHER: Machine = Machine {
    name: ARCH,
    system: if cfg!(target_os = "macos") { "Darwin" } else { "Linux" },
    // Apple says `arm64`.
    processors: if cfg!(all(target_os = "macos", target_arch = "aarch64")) { &["arm64"] } else { &[ARCH] },
    target: "",
    compiler: "",
};

impl Machine {
    /// What this program runs on.
    pub(crate) fn own() -> &'static Machine {
        let name = match ARCH {
            "x86" => "i686",
            "arm" => "armv7",
            other => other,
        };
        MACHINES.iter().find(|machine| OS == "linux" && machine.name == name).unwrap_or(&OTHER)
    }

    /// Returns the machine that the output of `uname -sm` names, or `None` if no agent is published for it.
    pub(crate) fn of(uname: &str) -> Option<&'static Machine> {
        MACHINES.iter().find(|machine| machine.names().any(|name| name == uname))
    }

    /// Returns every output of `uname -sm` that stands for this machine.
    pub(crate) fn names(&self) -> impl Iterator<Item = String> {
        self.processors.iter().map(|processor| format!("{} {processor}", self.system))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_machine_is_known_by_its_name() {
        let uname = rustix::system::uname();
        let name = format!("{} {}", uname.sysname().to_string_lossy(), uname.machine().to_string_lossy());
        assert!(Machine::own().names().any(|own| own == name), "{name}");
        assert_eq!(Machine::of("Linux armv8l").map(|machine| machine.name), Some("armv7"));
        assert_eq!(Machine::of("Darwin arm64"), None);
    }
}
