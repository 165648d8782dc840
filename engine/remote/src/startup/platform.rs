//! The platforms that agents are built for, identified by `uname`.

use std::env::consts::{ARCH, OS};

/// An operating system and CPU architecture.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Platform {
    /// The suffix in file names, as in `engine-agent-aarch64`.
    pub(crate) name: &'static str,
    /// The output of `uname -s`.
    system: &'static str,
    /// The possible outputs of `uname -m`. Only the kernel matters: a 64-bit kernel runs a static
    /// 64-bit agent regardless of the userland.
    processors: &'static [&'static str],
}

const fn linux(name: &'static str, processors: &'static [&'static str]) -> Platform {
    Platform { name, system: "Linux", processors }
}

/// All platforms that agents are published for.
pub(crate) static PLATFORMS: [Platform; 5] = [
    linux("x86_64", &["x86_64"]),
    linux("aarch64", &["aarch64"]),
    // A 64-bit ARM processor reports `armv8l` when restricted to 32-bit programs.
    linux("armv7", &["armv7l", "armv8l"]),
    linux("i686", &["i686", "i586", "i486", "i386"]),
    linux("riscv64", &["riscv64"]),
];

/// The controller's platform, if it is not listed above.
static OTHER: Platform = Platform {
    name: ARCH,
    system: if cfg!(target_os = "macos") { "Darwin" } else { "Linux" },
    // macOS reports `arm64`.
    processors: if cfg!(all(target_os = "macos", target_arch = "aarch64")) {
        &["arm64"]
    } else {
        &[ARCH]
    },
};

impl Platform {
    /// Returns the platform that this program runs on.
    pub(crate) fn local() -> &'static Platform {
        let name = match ARCH {
            "x86" => "i686",
            "arm" => "armv7",
            other => other,
        };
        PLATFORMS.iter().find(|machine| OS == "linux" && machine.name == name).unwrap_or(&OTHER)
    }

    /// Returns the platform that the output of `uname -sm` names, or `None` if no agent is
    /// published for it.
    pub(crate) fn from_uname(uname: &str) -> Option<&'static Platform> {
        PLATFORMS.iter().find(|machine| machine.uname_outputs().any(|name| name == uname))
    }

    /// Returns every output of `uname -sm` that identifies this platform.
    pub(crate) fn uname_outputs(&self) -> impl Iterator<Item = String> {
        self.processors.iter().map(|processor| format!("{} {processor}", self.system))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_machine_is_identified_by_name() {
        let uname = rustix::system::uname();
        let name =
            format!("{} {}", uname.sysname().to_string_lossy(), uname.machine().to_string_lossy());
        assert!(Platform::local().uname_outputs().any(|own| own == name), "{name}");
        assert_eq!(Platform::from_uname("Linux armv8l").map(|machine| machine.name), Some("armv7"));
        assert_eq!(Platform::from_uname("Darwin arm64"), None);
    }
}
