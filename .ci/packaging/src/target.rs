//! Architecture names in each package format.

use crate::Result;

/// A build target's names in each package format.
pub(crate) struct Target {
    pub(crate) linux: Option<LinuxArchitectures>,
    /// The wheel's platform tags. A static binary does not depend on the C library version, so it
    /// uses the oldest tags that pip supports.
    pub(crate) wheel: &'static str,
}

/// Architecture names in the Linux package formats.
pub(crate) struct LinuxArchitectures {
    pub(crate) debian: &'static str,
    pub(crate) redhat: &'static str,
    pub(crate) container: &'static str,
}

impl Target {
    /// Looks up a Rust target triple.
    pub(crate) fn of(name: &str) -> Result<Target> {
        let linux = |debian, redhat, container, wheel| Target {
            linux: Some(LinuxArchitectures { debian, redhat, container }),
            wheel,
        };
        Ok(match name {
            "x86_64-unknown-linux-gnu" => {
                linux("amd64", "x86_64", "amd64", "manylinux_2_17_x86_64.musllinux_1_1_x86_64")
            }
            "aarch64-unknown-linux-gnu" => {
                linux("arm64", "aarch64", "arm64", "manylinux_2_17_aarch64.musllinux_1_1_aarch64")
            }
            "armv7-unknown-linux-gnueabihf" => {
                linux("armhf", "armv7hl", "arm", "manylinux_2_17_armv7l.musllinux_1_1_armv7l")
            }
            "i686-unknown-linux-gnu" => {
                linux("i386", "i686", "386", "manylinux_2_17_i686.musllinux_1_1_i686")
            }
            "riscv64gc-unknown-linux-gnu" => {
                linux("riscv64", "riscv64", "riscv64", "manylinux_2_31_riscv64")
            }
            "aarch64-apple-darwin" => Target { linux: None, wheel: "macosx_11_0_arm64" },
            "x86_64-apple-darwin" => Target { linux: None, wheel: "macosx_10_12_x86_64" },
            other => return Err(format!("there are no packages for {other}").into()),
        })
    }
}
