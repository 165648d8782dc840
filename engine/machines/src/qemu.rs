//! Finds QEMU, its firmware and an accelerator, and builds a machine's command line.

use crate::error::{output_of, system_error};
use crate::spec::{Arch, MIB, Spec};
use crate::{disks, network, seed};
use language::diagnostic::{Diagnostic, Result};
use std::fs::File;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) const CONSOLE_LOG: &str = "console.log";
const ACCELERATOR_VARIABLE: &str = "ENGINE_ACCELERATOR";
/// The first version with `-netdev stream`.
const MIN_VERSION: (u32, u32) = (7, 2);
const INSTALL_HINT: &str = "install QEMU: `brew install qemu`, `dnf install qemu-system-x86 qemu-img`, \
    `apt install qemu-system-x86 qemu-utils`, or for arm64 guests `apt install qemu-system-arm qemu-efi-aarch64 qemu-utils`";

/// The locations of the UEFI firmware for arm64, relative to an installation prefix.
const ARM64_FIRMWARE: [&str; 5] = [
    "share/qemu/edk2-aarch64-code.fd",
    "share/qemu-efi-aarch64/QEMU_EFI.fd",
    "share/edk2/aarch64/QEMU_EFI.fd",
    "share/AAVMF/AAVMF_CODE.fd",
    "share/qemu/aavmf-aarch64-code.bin",
];

/// How QEMU executes guest code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Accelerator {
    Kvm,
    Hvf,
    /// Emulation.
    Tcg,
}

/// A QEMU installation for one guest architecture.
#[derive(Debug, Clone)]
pub(crate) struct Qemu {
    pub(crate) program: PathBuf,
    pub(crate) firmware: Option<PathBuf>,
    pub(crate) accelerator: Accelerator,
    /// True if the user chose the accelerator, which rules out falling back to emulation.
    pub(crate) is_forced: bool,
}

impl Qemu {
    /// Finds QEMU and the other programs that machines need.
    pub(crate) fn find(arch: Arch) -> Result<Qemu> {
        let program = require_program(&format!("qemu-system-{}", arch.name()), INSTALL_HINT)?;
        require_program("qemu-img", INSTALL_HINT)?;
        for name in ["ssh", "ssh-keygen"] {
            require_program(name, "install the OpenSSH client")?;
        }
        let version = parse_version(&output_of(Command::new(&program).arg("--version"))?);
        if let Some((major, minor)) = version.filter(|version| *version < MIN_VERSION) {
            let error = system_error(format!("QEMU {major}.{minor} is too old"));
            return Err(Box::new(
                error.hint(format!("install QEMU {}.{} or later", MIN_VERSION.0, MIN_VERSION.1)),
            ));
        }
        let firmware = (arch == Arch::Arm64).then(|| arm64_firmware(&program)).transpose()?;
        let forced = forced_accelerator()?;
        let accelerator = forced.unwrap_or_else(|| available_accelerator(arch));
        tracing::debug!(?program, ?version, ?firmware, ?accelerator, "found QEMU");
        Ok(Qemu { program, firmware, accelerator, is_forced: forced.is_some() })
    }

    /// Returns the arguments for a machine. Its files are relative to its directory.
    pub(crate) fn arguments(&self, name: &str, spec: &Spec, ssh_port: u16) -> Vec<String> {
        let (accelerator, cpu) = match (self.accelerator, spec.arch) {
            (Accelerator::Kvm, _) => ("kvm", "host"),
            (Accelerator::Hvf, _) => ("hvf", "host"),
            // These are the features of x86-64-v2, which AlmaLinux needs. `max` takes twice as long
            // to boot. The default translation cache would add 1 GiB to each machine.
            (Accelerator::Tcg, Arch::Amd64) => {
                ("tcg,tb-size=256", "qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt")
            }
            (Accelerator::Tcg, Arch::Arm64) => ("tcg,tb-size=256", "cortex-a72"),
        };
        let board = match (spec.arch, self.accelerator) {
            (Arch::Amd64, _) => "q35",
            (Arch::Arm64, Accelerator::Kvm) => "virt,gic-version=host",
            (Arch::Arm64, _) => "virt,gic-version=3",
        };
        let mut arguments = Vec::new();
        let mut add =
            |option: &str, value: &str| arguments.extend([option.to_owned(), value.to_owned()]);
        add("-name", name);
        add("-machine", board);
        add("-accel", accelerator);
        add("-cpu", cpu);
        add("-smp", &spec.cpus.to_string());
        add("-m", &format!("{}M", spec.memory_bytes / MIB));
        if let Some(firmware) = &self.firmware {
            add("-machine", &format!("firmware={}", escape(&firmware.to_string_lossy())));
        }
        add("-serial", &format!("file:{CONSOLE_LOG}"));
        add("-device", "virtio-rng-pci");
        // An empty `romfile` avoids the network boot ROMs, which some systems package separately.
        add("-netdev", &format!("user,id=nat,ipv6=off,hostfwd=tcp:127.0.0.1:{ssh_port}-:22"));
        add("-device", &format!("virtio-net-pci,netdev=nat,mac={},romfile=", seed::NAT_MAC));
        add(
            "-netdev",
            &format!("stream,id=private,server=on,addr.type=unix,addr.path={}", network::SOCKET),
        );
        let mac = seed::private_mac(spec.private_ip);
        add("-device", &format!("virtio-net-pci,netdev=private,mac={mac},romfile="));
        for index in 0..spec.disk_bytes.len() {
            let file = disks::file_name(index);
            add(
                "-drive",
                &format!("if=none,id=disk{index},format=qcow2,discard=unmap,file={file}"),
            );
            let boot = if index == 0 { ",bootindex=0" } else { "" };
            add("-device", &format!("virtio-blk-pci,drive=disk{index},serial=disk{index}{boot}"));
        }
        // QEMU presents the seed directory as a FAT disk, so no tool has to build an ISO image.
        add(
            "-drive",
            &format!(
                "if=none,id=seed,driver=vvfat,dir={},label=CIDATA,read-only=on",
                seed::DIRECTORY
            ),
        );
        add("-device", "virtio-blk-pci,drive=seed,serial=seed");
        arguments
    }
}

/// Escapes the value of a QEMU option, in which a single comma is a separator.
fn escape(value: &str) -> String {
    value.replace(',', ",,")
}

/// Returns the absolute path of a program in `PATH`.
fn require_program(name: &str, hint: &str) -> Result<PathBuf> {
    let is_executable = |path: &PathBuf| {
        path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
    };
    let search_path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&search_path)
        .filter_map(|directory| std::path::absolute(directory.join(name)).ok())
        .find(is_executable)
        .ok_or_else(|| {
            Box::new(
                system_error(format!("virtual machines need `{name}`, which is not installed"))
                    .hint(hint),
            )
        })
}

/// Extracts the major and minor version from the output of `--version`.
pub(crate) fn parse_version(output: &str) -> Option<(u32, u32)> {
    let mut numbers = output.split_once("version ")?.1.split(|c: char| !c.is_ascii_digit());
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

fn arm64_firmware(program: &Path) -> Result<PathBuf> {
    // Homebrew and Nix install a symlink to the program, and keep the firmware near its target.
    let target = program.canonicalize().unwrap_or_else(|_| program.to_owned());
    let prefixes = [target.ancestors().nth(2), program.ancestors().nth(2), Some(Path::new("/usr"))];
    prefixes
        .into_iter()
        .flatten()
        .flat_map(|prefix| ARM64_FIRMWARE.map(|file| prefix.join(file)))
        .find(|path| path.is_file())
        .ok_or_else(|| {
            let error = system_error("arm64 machines need UEFI firmware, which is not installed");
            Box::new(
                error.hint(
                    "install it: `apt install qemu-efi-aarch64`, or `dnf install edk2-aarch64`",
                ),
            )
        })
}

fn forced_accelerator() -> Result<Option<Accelerator>> {
    let value = std::env::var_os(ACCELERATOR_VARIABLE).unwrap_or_default();
    match value.to_str() {
        Some("") => Ok(None),
        Some("kvm") => Ok(Some(Accelerator::Kvm)),
        Some("hvf") => Ok(Some(Accelerator::Hvf)),
        Some("tcg") => Ok(Some(Accelerator::Tcg)),
        _ => Err(Box::new(Diagnostic::input(format!(
            "`{ACCELERATOR_VARIABLE}` must be `kvm`, `hvf` or `tcg`"
        )))),
    }
}

fn available_accelerator(arch: Arch) -> Accelerator {
    if Arch::native() != Some(arch) {
        Accelerator::Tcg
    } else if cfg!(target_os = "macos") {
        // If this Mac has no hypervisor, QEMU fails to start and the caller falls back to emulation.
        Accelerator::Hvf
    } else if File::options().read(true).write(true).open("/dev/kvm").is_ok() {
        Accelerator::Kvm
    } else {
        Accelerator::Tcg
    }
}

/// Returns the warning that machines are emulated although the user did not ask for it.
pub(crate) fn emulation_warning(arch: Arch) -> Diagnostic {
    let warning = system_error("machines are emulated, which is many times slower");
    let warning = if Arch::native() != Some(arch) {
        warning.note(format!("this computer has no {} processor", arch.name()))
    } else if cfg!(target_os = "macos") {
        warning.note("macOS's hypervisor cannot be used")
    } else {
        warning.note(
            "KVM cannot be used; it needs virtualisation support and write access to `/dev/kvm`",
        )
    };
    warning.hint(format!("to silence this warning, set `{ACCELERATOR_VARIABLE}=tcg`"))
}
