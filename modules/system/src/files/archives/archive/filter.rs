//! Runs the host's programs for the compression formats that are not built in.

use host::Host;
use host::files::content::large_content::LargeContent;
use protocol::outcome::ModuleError;

/// The first bytes of each format, and the program that reads it.
const PROGRAMS: [(&[u8], &str); 6] = [
    (b"BZh", "bzip2"),
    (b"\x04\x22\x4d\x18", "lz4"),
    (b"\x02\x21\x4c\x18", "lz4"),
    (b"LZIP", "lzip"),
    (b"\x89LZO\0", "lzop"),
    (b"\x1f\x9d", "gzip"),
];

/// Returns the program that decompresses this data, if it needs one.
pub(super) fn program_for(data: &[u8]) -> Option<&'static str> {
    PROGRAMS.iter().find(|(magic, _)| data.starts_with(magic)).map(|(_, program)| *program)
}

/// Passes `input` through a program.
pub(super) fn run(
    host: &mut Host,
    command: [&str; 2],
    input: &[u8],
) -> Result<LargeContent, ModuleError> {
    super::read_limited(host.filter(command, input)?)
        .map_err(|error| ModuleError::failed(format!("cannot read from {}: {error}", command[0])))
}
