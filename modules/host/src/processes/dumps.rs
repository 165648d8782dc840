//! Checks that an SQL dump is complete. A truncated dump imports without errors, so partial data
//! could otherwise be mistaken for a full restore.

use crate::{Command, Host};
use protocol::outcome::{Failure, ModuleError};
use std::io::{Read, Seek, SeekFrom};
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

/// The header line and closing line that each dump program writes.
const DUMP_MARKERS: [(&str, &str); 4] = [
    ("-- PostgreSQL database cluster dump", "-- PostgreSQL database cluster dump complete"),
    ("-- PostgreSQL database dump", "-- PostgreSQL database dump complete"),
    ("-- MySQL dump", "-- Dump completed"),
    ("-- MariaDB dump", "-- Dump completed"),
];
/// The number of bytes read from each end of a dump.
const SAMPLE_BYTES: u64 = 4096;

impl Host {
    /// Fails if an SQL dump is truncated, that is, lacks the closing line that its dump program
    /// writes. `unpack` is the command that decompresses it to stdout, if it is compressed.
    pub fn require_complete_dump(
        &mut self,
        file: &Path,
        unpack: Option<&str>,
    ) -> Result<(), ModuleError> {
        // A pipe can be read only once, so the import would miss whatever this check read.
        if file.metadata().is_ok_and(|metadata| metadata.file_type().is_fifo()) {
            return Ok(());
        }
        let (head, tail) = match unpack {
            None => head_and_tail(file)
                .map_err(|e| ModuleError::failed(format!("cannot read {}: {e}", file.display())))?,
            Some(unpack) => {
                let file_path = file.display().to_string();
                let head = self
                    .query(&Command::new([
                        "sh",
                        "-c",
                        &format!("{unpack} -- \"$0\" | head -c {SAMPLE_BYTES}"),
                        &file_path,
                    ]))?
                    .stdout_text();
                // A pipeline's status is that of its last command, so capture the decompressor's
                // separately.
                let tail_script = format!(
                    "exec 4>&1; s=$( {{ {{ {unpack} -- \"$0\" 3>&-; echo $? >&3; }} | tail -c {SAMPLE_BYTES} >&4 3>&-; }} 3>&1 ); exit \"$s\""
                );
                let output = self.query(&Command::new(["sh", "-c", &tail_script, &file_path]))?;
                (
                    head,
                    output
                        .require_success(&format!(
                            "{file_path} cannot be decompressed, so nothing was imported"
                        ))?
                        .stdout_text(),
                )
            }
        };
        match missing_closing_line(&head, &tail) {
            None => Ok(()),
            Some(closing_line) => Err(Failure::new(format!(
                "{} is incomplete: its last line, `{closing_line}`, is missing, so nothing was imported",
                file.display()
            ))
            .hint("the dump was interrupted, or the file was only partly copied")
            .into()),
        }
    }
}

/// Returns the closing line that a dump that starts with `head` must have, if `tail` lacks it.
/// Returns `None` for unknown formats.
fn missing_closing_line(head: &str, tail: &str) -> Option<&'static str> {
    let (_, closing_line) = DUMP_MARKERS
        .iter()
        .find(|(opening_line, _)| head.lines().any(|line| line.starts_with(opening_line)))?;
    (!tail.lines().any(|line| line.starts_with(closing_line))).then_some(closing_line)
}

/// Returns the first and last `SAMPLE_BYTES` bytes of a file as text. Both are empty if it is not a
/// regular file.
fn head_and_tail(file: &Path) -> std::io::Result<(String, String)> {
    let mut dump = std::fs::File::open(file)?;
    let read = |dump: &mut std::fs::File| {
        let mut part = Vec::new();
        dump.take(SAMPLE_BYTES)
            .read_to_end(&mut part)
            .map(|_| String::from_utf8_lossy(&part).into_owned())
    };
    let head = read(&mut dump)?;
    let length = dump.metadata()?.len();
    if !dump.metadata()?.is_file() {
        return Ok((String::new(), String::new()));
    }
    dump.seek(SeekFrom::Start(length.saturating_sub(SAMPLE_BYTES)))?;
    Ok((head, read(&mut dump)?))
}

#[cfg(test)]
mod tests {
    use crate::test_support::TestHost;

    #[test]
    fn a_dump_in_a_pipe_is_not_consumed() {
        use std::io::Write;
        use std::os::fd::AsRawFd;
        for decompressor in [None, Some("cat")] {
            let (reader, mut writer) = std::io::pipe().unwrap();
            writer.write_all(b"SELECT 1;\n").unwrap();
            drop(writer);
            let path = format!("/proc/{}/fd/{}", std::process::id(), reader.as_raw_fd());
            TestHost::new().host.require_complete_dump(path.as_ref(), decompressor).unwrap();
            assert_eq!(std::io::read_to_string(reader).unwrap(), "SELECT 1;\n");
        }
    }

    #[test]
    fn truncated_dumps_are_detected() {
        let mut harness = TestHost::new();
        let rows = "INSERT INTO t VALUES (1);\n".repeat(1000);
        let dump = |end: &str| format!("--\n-- PostgreSQL database dump\n--\n{rows}{end}");
        let whole = dump("--\n-- PostgreSQL database dump complete\n--\n\n\\unrestrict x\n");
        harness.write("whole.sql", &whole);
        harness.write("half.sql", dump(""));
        harness.write("own.sql", &rows);
        let pack =
            "cd \"$0\" && gzip -k whole.sql half.sql && head -c 100 whole.sql.gz >cut.sql.gz";
        assert!(
            std::process::Command::new("sh")
                .args(["-c", pack])
                .arg(harness.path(""))
                .status()
                .unwrap()
                .success()
        );
        for (name, expected) in [
            ("whole.sql", None),
            ("half.sql", Some("is incomplete")),
            ("own.sql", None),
            ("whole.sql.gz", None),
            ("half.sql.gz", Some("is incomplete")),
            ("cut.sql.gz", Some("cannot be decompressed")),
        ] {
            let file = harness.path(name);
            let output = harness
                .host
                .require_complete_dump(&file, name.ends_with(".gz").then_some("gzip -dc"));
            let output = output.err().map(|error| format!("{error:?}"));
            assert_eq!(output.is_some(), expected.is_some(), "{name}: {output:?}");
            assert!(output.unwrap_or_default().contains(expected.unwrap_or_default()), "{name}");
        }
    }
}
