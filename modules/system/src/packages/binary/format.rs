//! Reads a program's header to tell whether a host can execute it.

use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

/// An operating system and a processor, as `uname` names them.
pub(super) struct Platform {
    system: String,
    machine: String,
}

/// The program that the kernel starts in order to run another one.
#[derive(Debug, PartialEq)]
pub(super) enum Interpreter {
    /// The program in a script's `#!` line.
    Script(PathBuf),
    /// The dynamic loader of an ELF program.
    Loader(PathBuf),
}

/// A processor as an ELF header describes it.
struct Processor {
    name: &'static str,
    elf_machine: u64,
    is_64_bit: bool,
    is_big_endian: bool,
    /// Prefixes of the `uname` machine names that can run its programs.
    runs_on: &'static [&'static str],
}

const fn little_endian(
    name: &'static str,
    elf_machine: u64,
    is_64_bit: bool,
    runs_on: &'static [&'static str],
) -> Processor {
    Processor { name, elf_machine, is_64_bit, is_big_endian: false, runs_on }
}

const PROCESSORS: [Processor; 8] = [
    little_endian("x86_64", 62, true, &["x86_64"]),
    little_endian("i386", 3, false, &["x86_64", "i386", "i486", "i586", "i686"]),
    little_endian("aarch64", 183, true, &["aarch64"]),
    little_endian("32-bit ARM", 40, false, &["aarch64", "arm"]),
    little_endian("riscv64", 243, true, &["riscv64"]),
    little_endian("ppc64le", 21, true, &["ppc64le"]),
    little_endian("loongarch64", 258, true, &["loongarch64"]),
    Processor { is_big_endian: true, ..little_endian("s390x", 22, true, &["s390x"]) },
];

/// The values of `EI_OSABI` in Linux programs: System V, GNU and two for ARM.
const LINUX_ABIS: [u8; 4] = [0, 3, 64, 97];
const ET_EXEC: u64 = 2;
const ET_DYN: u64 = 3;
const PT_LOAD: u64 = 1;
const PT_INTERP: u64 = 3;
const MACH_O_ARM64: [u8; 4] = [0x0c, 0, 0, 1];

impl Platform {
    /// Returns the platform of this host.
    pub(super) fn of_host() -> Platform {
        let uname = rustix::system::uname();
        Platform {
            system: uname.sysname().to_string_lossy().into_owned(),
            machine: uname.machine().to_string_lossy().into_owned(),
        }
    }

    /// Returns the interpreter that a program needs, if any. If the platform cannot execute the
    /// program, returns what the file is instead, such as "a Windows program".
    pub(super) fn inspect(&self, program: &[u8]) -> Result<Option<Interpreter>, String> {
        let is_mac = self.system == "Darwin";
        match program {
            [] => Err("empty".into()),
            [b'#', b'!', rest @ ..] => {
                let mut words = rest.split(|byte| *byte == b'\n').take(1).flat_map(|line| {
                    line.split(|byte| b" \t".contains(byte)).filter(|word| !word.is_empty())
                });
                let interpreter = words.next().ok_or("a script that names no interpreter")?;
                if interpreter.ends_with(b"\r") || words.any(|word| word.ends_with(b"\r")) {
                    return Err("a script with Windows line endings".into());
                }
                Ok(Some(Interpreter::Script(path_from(interpreter))))
            }
            [0x7f, b'E', b'L', b'F', ..] if is_mac => Err("a Linux program".into()),
            [0x7f, b'E', b'L', b'F', ..] => self.inspect_elf(program),
            [0xce | 0xcf, 0xfa, 0xed, 0xfe, ..] | [0xca, 0xfe, 0xba, 0xbe | 0xbf, ..] => {
                if !is_mac {
                    Err("a macOS program".into())
                } else if program[4..].starts_with(&MACH_O_ARM64) && self.machine != "arm64" {
                    Err("a program for arm64".into())
                } else {
                    Ok(None)
                }
            }
            [b'M', b'Z', ..] => Err("a Windows program".into()),
            _ => Err("neither a program nor a script that starts with `#!`".into()),
        }
    }

    fn inspect_elf(&self, bytes: &[u8]) -> Result<Option<Interpreter>, String> {
        let elf = Elf {
            bytes,
            is_64_bit: bytes.get(4) == Some(&2),
            is_big_endian: bytes.get(5) == Some(&2),
        };
        let machine = elf.number(18, 2)?;
        let processor = PROCESSORS.iter().find(|processor| {
            (processor.elf_machine, processor.is_64_bit, processor.is_big_endian)
                == (machine, elf.is_64_bit, elf.is_big_endian)
        });
        let runs_here = |processor: &Processor| {
            processor.runs_on.iter().any(|prefix| self.machine.starts_with(prefix))
        };
        match processor {
            Some(processor) if !runs_here(processor) => {
                return Err(format!("a program for {}", processor.name));
            }
            None if PROCESSORS.iter().any(runs_here) => {
                return Err("a program for another processor".into());
            }
            _ => {}
        }
        if self.system == "Linux" && !LINUX_ABIS.contains(&bytes[7]) {
            return Err("a program for another operating system".into());
        }
        let entry_point = elf.word(24, 24)?;
        if ![ET_EXEC, ET_DYN].contains(&elf.number(16, 2)?) || entry_point == 0 {
            return Err("a library or an object file".into());
        }
        Ok(elf.loader()?.map(Interpreter::Loader))
    }
}

impl std::fmt::Display for Platform {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} on {}", self.system, self.machine)
    }
}

/// An ELF file, or a part of one.
#[derive(Clone, Copy)]
struct Elf<'a> {
    bytes: &'a [u8],
    is_64_bit: bool,
    is_big_endian: bool,
}

impl<'a> Elf<'a> {
    fn slice(self, offset: u64, length: u64) -> Result<&'a [u8], String> {
        let range = usize::try_from(offset).ok().zip(usize::try_from(length).ok());
        range
            .and_then(|(offset, length)| self.bytes.get(offset..)?.get(..length))
            .ok_or_else(|| "a truncated program".into())
    }

    fn number(self, offset: u64, length: u64) -> Result<u64, String> {
        let bytes = self.slice(offset, length)?.iter();
        let append = |number: u64, byte: &u8| (number << 8) | u64::from(*byte);
        Ok(if self.is_big_endian { bytes.fold(0, append) } else { bytes.rev().fold(0, append) })
    }

    /// Reads an address or a size, whose offset and width depend on the file's class.
    fn word(self, offset_32: u64, offset_64: u64) -> Result<u64, String> {
        if self.is_64_bit { self.number(offset_64, 8) } else { self.number(offset_32, 4) }
    }

    /// Returns the dynamic loader, if any. Fails if a segment lies beyond the end of the file.
    fn loader(self) -> Result<Option<PathBuf>, String> {
        let sizes_offset = if self.is_64_bit { 54 } else { 42 };
        let (size, count) = (self.number(sizes_offset, 2)?, self.number(sizes_offset + 2, 2)?);
        let table = Elf { bytes: self.slice(self.word(28, 32)?, size * count)?, ..self };
        let mut loader = None;
        for index in 0..count {
            let header = Elf { bytes: table.slice(index * size, size)?, ..self };
            let (kind, length) = (header.number(0, 4)?, header.word(16, 32)?);
            if [PT_LOAD, PT_INTERP].contains(&kind) && length > 0 {
                let segment = self.slice(header.word(4, 8)?, length)?;
                if kind == PT_INTERP {
                    loader = segment.split(|byte| *byte == 0).next().map(path_from);
                }
            }
        }
        Ok(loader)
    }
}

fn path_from(bytes: &[u8]) -> PathBuf {
    std::ffi::OsStr::from_bytes(bytes).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds an x86-64 program with one segment, which names its loader.
    fn elf() -> Vec<u8> {
        let mut bytes = vec![0; 120];
        bytes[..6].copy_from_slice(b"\x7fELF\x02\x01");
        for (offset, value) in
            [(16, 2), (18, 62), (24, 1), (32, 64), (54, 56), (56, 1), (64, 3), (72, 120), (96, 8)]
        {
            bytes[offset] = value;
        }
        [bytes.as_slice(), b"/lib/ld\0"].concat()
    }

    fn inspect(system: &str, machine: &str, program: &[u8]) -> Result<Option<Interpreter>, String> {
        Platform { system: system.into(), machine: machine.into() }.inspect(program)
    }

    #[test]
    fn programs_and_scripts_name_their_interpreters() {
        let loader = Interpreter::Loader("/lib/ld".into());
        assert_eq!(inspect("Linux", "x86_64", &elf()), Ok(Some(loader)));
        let shell = Interpreter::Script("/bin/sh".into());
        assert_eq!(inspect("Linux", "s390x", b"#! /bin/sh -e\ntrue\r\n"), Ok(Some(shell)));
        assert_eq!(inspect("Darwin", "arm64", b"\xcf\xfa\xed\xfe\x0c\0\0\x01"), Ok(None));
    }

    #[test]
    fn other_files_are_described() {
        let patched = |offset: usize, value: u8| {
            let mut bytes = elf();
            bytes[offset] = value;
            bytes
        };
        for (program, expected) in [
            (patched(18, 183), "a program for aarch64"),
            (patched(18, 8), "a program for another processor"),
            (patched(7, 9), "a program for another operating system"),
            (patched(16, 1), "a library or an object file"),
            (patched(24, 0), "a library or an object file"),
            (elf()[..124].to_vec(), "a truncated program"),
            (b"\x7fELF".to_vec(), "a truncated program"),
            (b"\xcf\xfa\xed\xfe".to_vec(), "a macOS program"),
            (b"MZ\x90".to_vec(), "a Windows program"),
            (b"#!/usr/bin/env sh\r\n".to_vec(), "a script with Windows line endings"),
            (b"<html>".to_vec(), "neither a program nor a script that starts with `#!`"),
            (Vec::new(), "empty"),
        ] {
            assert_eq!(inspect("Linux", "x86_64", &program), Err(expected.into()));
        }
        assert_eq!(inspect("Linux", "aarch64", &elf()), Err("a program for x86_64".into()));
    }
}
