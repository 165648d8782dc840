//! The `slurp` module: returns a file's content as Base64.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::ZlibEncoder;
use host::Host;
use host::files::FileKind;
use host::files::content::large_content::require_size;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use protocol::wire::OUTPUT_LIMIT;
use protocol::withheld::PRIVATE_CONTENT_MARKER;
use std::io::Write;
use std::path::PathBuf;

contract::arguments! {
    pub struct Args {
        /// The file to read.
        src ["path"]: PathBuf,
        /// If true, return the content as Base64. If false, return it as text, which requires a
        /// UTF-8 file.
        armor: bool = true,
        /// The offset of the first byte to read, if a large file is transferred in chunks. Set by
        /// `engine`.
        from as "_from": u64 = 0,
        /// The maximum number of bytes to read. Set by `engine`.
        most as "_most": Option<u64>,
        /// If true, compress the content if that makes it smaller, and report this as `packed`. Set
        /// by `engine`.
        packs as "_packs": bool = false,
    }
}

contract::module! {
    name: "slurp", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Reads,
    doc: "Reads a file on the host and returns it as Base64 in `content`. Use the `b64decode` \
          filter to decode it.",
    examples: [r#"{"src": "/etc/passwd"}"#],
}

/// Reads the whole file or, for `fetch`, one chunk of up to `args.most` bytes at the offset
/// `args.from`. `args.packs` allows the chunk to be compressed.
fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let src_text = args.src.display().to_string();
    if !host.may_read(&args.src) {
        return Err(Failure::new(format!("File is not readable: {src_text}"))
            .hint("permission denied: does it need `become: true`?")
            .into());
    }
    let parent_stat =
        args.src.parent().map(|parent| host.files().stat_followed(parent)).transpose()?.flatten();
    if parent_stat.is_some_and(|stat| stat.kind != FileKind::Directory) {
        return Err(ModuleError::failed(format!(
            "Unable to slurp file: {src_text}: a part of the path is a file, not a directory"
        )));
    }
    // For the first chunk of a transfer, also set the return value that `cause` names, so that
    // `fetch` can act on it.
    let not_a_file = |message: String, cause: &str| {
        let error = ModuleError::failed(message);
        if args.most.is_some() && args.from == 0 {
            error.with_return_value(cause, true)
        } else {
            error
        }
    };
    match host.files().stat_followed(&args.src)? {
        None => return Err(not_a_file(format!("File not found: {src_text}"), "missing")),
        Some(stat) if stat.kind == FileKind::Directory => {
            let message = format!("Source is a directory and must be a file: {src_text}");
            return Err(not_a_file(message, "is_directory"));
        }
        Some(stat) if args.most.is_none() => require_size(&src_text, stat.size, OUTPUT_LIMIT)?,
        Some(_) => {}
    }
    if host.is_generated_during_apply(&args.src) {
        return Err(ModuleError::Unknown(format!("{src_text} has not been generated yet")));
    }
    // The allowance covers what `fetch` writes, whatever the content.
    if args.most.is_none() {
        host.files().require_lasting_content(&args.src)?;
    }
    let is_secret = host.holds_secret(&args.src);
    let content_value = |content: String| {
        if is_secret { Value::from(content).into_secret() } else { Value::from(content) }
    };
    let mut outcome = Outcome::new().with("source", src_text.as_str());
    if args.most.is_none() && !is_secret && host.is_private_file(&args.src) {
        outcome = outcome.with(PRIVATE_CONTENT_MARKER, true);
    }
    if !args.armor {
        let content = String::from_utf8(host.files().read(&args.src)?.unwrap_or_default());
        let hint = "omit `armor: false`, and decode `content` with `b64decode`";
        let content = content
            .map_err(|_| Failure::new(format!("{src_text} is not valid UTF-8")).hint(hint))?;
        return Ok(outcome.with("encoding", "utf-8").with("content", content_value(content)));
    }
    let outcome = outcome.with("encoding", "base64");
    let Some(max_bytes) = args.most else {
        return Ok(outcome.with(
            "content",
            content_value(STANDARD.encode(host.files().read(&args.src)?.unwrap_or_default())),
        ));
    };
    let part = host.files().read_range(&args.src, args.from, max_bytes)?;
    let outcome = match args.packs.then(|| compress_if_worthwhile(&part)).flatten() {
        Some(compressed) => {
            outcome.with("content", STANDARD.encode(compressed)).with("packed", true)
        }
        None => outcome.with("content", STANDARD.encode(part)),
    };
    // Return the size, mode and checksum only with the first chunk.
    if args.from > 0 {
        return Ok(outcome);
    }
    let stat = host.files().stat_followed(&args.src)?;
    let size = stat.as_ref().map(|stat| stat.size);
    let mode = stat.map(|stat| host.files().mode_without_acl(&args.src, &stat)).transpose()?;
    let outcome = outcome.with("mode", mode.map(i64::from));
    Ok(outcome.with("size", size).with("checksum", host.files().digest(&args.src, "sha1")?))
}

/// Compresses content with zlib (RFC 1950); `None` unless that saves more than a sixteenth.
fn compress_if_worthwhile(content: &[u8]) -> Option<Vec<u8>> {
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::fast());
    let compressed = encoder.write_all(content).and_then(|()| encoder.finish()).ok()?;
    (compressed.len() < content.len() / 16 * 15).then_some(compressed)
}

#[cfg(test)]
mod tests {
    use super::MODULE;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    fn reads_files_only() {
        let mut harness = ModuleHarness::new();
        harness.write("f", [0, 255]);
        assert_eq!(
            return_value_text(
                &harness.assert_converges(&MODULE, json!({"src": "/scratch/f"})).0,
                "content"
            ),
            "AP8="
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"src": "/scratch/f", "armor": false}))
                .ends_with("is not valid UTF-8")
        );
        harness.write("text", "a\n");
        assert_eq!(
            return_value_text(
                &harness
                    .assert_converges(&MODULE, json!({"src": "/scratch/text", "armor": false}))
                    .0,
                "content"
            ),
            "a\n"
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"src": "/scratch/no"}))
                .starts_with("File not found: ")
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"src": "/scratch"}))
                .starts_with("Source is a directory")
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"src": "/scratch/f/x"}))
                .starts_with("Unable to slurp file")
        );
    }
    #[test]
    fn only_compressible_content_is_compressed() {
        let mut harness = ModuleHarness::new();
        let noise: Vec<u8> = (0..1000_u64)
            .flat_map(|n| n.wrapping_mul(0x9E37_79B9_7F4A_7C15).wrapping_pow(3).to_le_bytes())
            .collect();
        harness.write("text", "a line\n".repeat(1000));
        harness.write("noise", &noise);
        harness.write("empty", "");
        let mut asked = |name: &str, packs: bool| {
            let args = json!({"src": format!("/scratch/{name}"), "_from": 0, "_most": 1 << 20, "_packs": packs});
            let outcome = harness.apply(&MODULE, args).0;
            let is_packed = outcome.returns.contains_key("packed");
            (is_packed, return_value_text(&outcome, "content").len())
        };
        assert!(
            matches!(asked("text", true), (true, ..500))
                && matches!(asked("text", false), (false, 7000..))
        );
        assert_eq!(
            (asked("noise", true), asked("empty", true).0),
            ((false, noise.len().div_ceil(3) * 4), false)
        );
    }
}
