//! The `filesize` module: creates or resizes a file, e.g. for swap or a file system image.

use contract::{arguments, module};
use formats::size::{SizeStyle, format_size};
use host::files::{Content, Creation, DesiredPath, Entry, FileKind};
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::{Path, PathBuf};

/// The default for `blocksize`, in bytes.
const DEFAULT_BLOCK_BYTES: u64 = 4096;

arguments! {
    pub struct Args {
        /// The file.
        path: PathBuf,
        /// The file size, as a number of blocks or with a unit. `10G` and `10GiB` use powers of
        /// 1024; `10GB` uses powers of 1000.
        size: Value,
        /// The block size. Defaults to 4096 bytes, or to the unit of `size` if the size is not a
        /// multiple of 4096.
        blocksize: Option<Value>,
        /// The file or device to read new content from.
        source: PathBuf = PathBuf::from("/dev/zero"),
        /// If true, discard the file's content and rewrite it on every run.
        force: bool = false,
        /// If true, create a sparse file, which uses no disk space until it is written to.
        sparse: bool = false,
    } with file attributes
}

module! {
    name: "filesize", collection: "community.general", aliases: [], effects: Local,
    resources: |task| task.resources(Kind::File, "{path}"),
    doc: "Creates a file of a given size, or grows or shrinks an existing file in place, e.g. for \
          swap or a file system image.",
    examples: [r#"{"path": "/scratch/swapfile", "size": "1M", "mode": "0600"}"#, r#"{"path": "/scratch/disk", "size": "8TB", "sparse": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    host.desired_metadata().creation = Creation::Inherited;
    if args.force && args.sparse {
        return Err(ModuleError::failed(
            "parameters values are mutually exclusive: force=true|sparse=true",
        ));
    }
    let parsed_block_size = args.blocksize.as_ref().map(|given| {
        parse_size_argument(given, 1)
            .and_then(|size| if size > 0 { Ok(size) } else { Err(NOT_A_SIZE_MESSAGE) })
    });
    let requested_block_size = parsed_block_size.transpose().map_err(|reason| match reason {
        FRACTIONAL_BYTES_MESSAGE => invalid_size(
            "blocksize",
            args.blocksize.as_ref(),
            "invalid blocksize value: bytes require an integer value",
        ),
        reason => invalid_size("blocksize", args.blocksize.as_ref(), reason),
    })?;
    let size = parse_size_argument(&args.size, requested_block_size.unwrap_or(DEFAULT_BLOCK_BYTES))
        .map_err(|reason| invalid_size("size", Some(&args.size), reason))?;
    let block_size =
        requested_block_size.unwrap_or_else(|| default_block_size(&args.size.to_string(), size));
    let path = host.follow_symlink(&args.path)?;
    let existing = host.files().stat(&path)?;
    if let Some(stat) = existing.as_ref().filter(|stat| stat.kind != FileKind::File) {
        let failure = Failure::new(format!("{} exists but is not a regular file", path.display()));
        return Err(failure.hint(format!("it is a {}", stat.kind.as_str())).into());
    }
    if existing.is_none()
        && host.files().stat_followed(path.parent().unwrap_or(Path::new("/")))?.is_none()
    {
        return Err(host.defer_failure(Failure::new(
            "parent directory of the file must exist prior to run this module",
        )));
    }
    let path_text = path.display().to_string();
    let empty = existing.is_none().then(|| Entry::File(Content::of(Vec::new())));
    host.files().converge(&path, &DesiredPath { entry: empty, ..args.desired() })?;
    // A plan tracks only the file's size, not its content.
    let before = match host.planned_state("sized file", &path_text).and_then(|size| size.as_int()) {
        Some(planned) => planned as u64,
        None => existing.as_ref().map_or(0, |stat| stat.size),
    };
    let mut outcome = Outcome::new();
    let commands =
        resize_commands(args, &path, if args.force { 0 } else { before }, size, block_size);
    if before != size || args.force || existing.is_none() {
        let fallback_command = || format!("truncate -s {size} -- {path_text}");
        outcome = outcome
            .with("cmd", commands.last().map_or_else(fallback_command, Command::command_line));
    }
    if before != size || args.force {
        let after = if before == size {
            Value::from(format!("{size} (written anew)"))
        } else {
            Value::from(size)
        };
        host.record_change(
            Change::new(Action::Update, Kind::File, path_text.as_str())
                .field("size", before, after),
        );
        host.set_planned_state("sized file", &path_text, Value::from(size));
        let error_context = format!(
            "creating file {path_text} with size {} from source {}",
            args.size,
            args.source.display()
        );
        let result = host.run_unrecorded(&commands);
        result.map_err(|error| {
            error.with_msg(format!("dd error while {error_context}: see stderr for details"))
        })?;
        let length = if host.is_live() {
            host.files().stat(&path)?.map_or(0, |stat| stat.size)
        } else {
            size
        };
        if length != size {
            return Err(ModuleError::failed(format!(
                "module error while {error_context}: file is {length} bytes long"
            )));
        }
    }
    let sizes = Value::map([
        ("blocks", Value::from(size / block_size)),
        ("blocksize", Value::from(block_size)),
        ("bytes", Value::from(size)),
        ("iec", Value::from(format_size(size, SizeStyle::Iec))),
        ("si", Value::from(format_size(size, SizeStyle::Si))),
    ]);
    let difference = size as i64 - before as i64;
    let outcome = host.with_path_info(
        &path,
        outcome.with("path", path_text).with("filesize", sizes).with("size_diff", difference),
    )?;
    Ok(outcome.with("size", size))
}

/// Error messages for invalid sizes.
const NOT_A_SIZE_MESSAGE: &str = "invalid size: not a number with a unit";
const INVALID_UNIT_MESSAGE: &str = "invalid size unit";
const FRACTIONAL_BYTES_MESSAGE: &str = "byte is the smallest unit and requires an integer value";

/// Returns the error for the argument `name`, whose value is not a valid size.
fn invalid_size(name: &str, value: Option<&Value>, reason: &str) -> ModuleError {
    let value = value.map(Value::to_string).unwrap_or_default();
    let failure = Failure::new(format!("{name}: `{value}` is not a valid size: {reason}"))
        .with("msg", reason);
    failure.hint("write a number with a unit: 512, 10M, 1.5GiB, 8GB").into()
}

/// Parses a size argument into bytes; a number without a unit counts blocks of `block` bytes.
fn parse_size_argument(value: &Value, block: u64) -> Result<u64, &'static str> {
    match value {
        Value::List(_) | Value::Map(_) => {
            Err("invalid value type: a size must be a number or a string")
        }
        value => parse_size(&value.to_string(), block),
    }
}

/// Returns the `truncate` and `dd` commands that resize the file from `from` to `size` bytes.
fn resize_commands(args: &Args, path: &Path, from: u64, size: u64, block: u64) -> Vec<Command> {
    let path_text = path.display().to_string();
    let mut commands = Vec::new();
    if args.sparse || from > size || args.force {
        let size = if args.force { 0 } else { size };
        commands.push(Command::new(["truncate", "-s", &size.to_string(), "--", &path_text]));
    }
    if !args.sparse && from < size {
        let count = size - from;
        commands.push(Command::new([
            "dd".to_string(),
            format!("if={}", args.source.display()),
            format!("of={path_text}"),
            format!("bs={}", block.max(1 << 20)),
            format!("seek={from}"),
            format!("count={count}"),
            "iflag=fullblock,count_bytes".into(),
            "oflag=seek_bytes".into(),
            "conv=notrunc".into(),
            "status=none".into(),
        ]));
    }
    commands
}

/// Picks the block size if `blocksize` is not given: the first of `DEFAULT_BLOCK_BYTES`, the unit
/// in `text` (1 MB at most) and 1 that divides `size`.
fn default_block_size(text: &str, size: u64) -> u64 {
    let unit = text.trim().trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    let unit = parse_size(&format!("1{unit}"), DEFAULT_BLOCK_BYTES)
        .unwrap_or(DEFAULT_BLOCK_BYTES)
        .min(1_000_000);
    [DEFAULT_BLOCK_BYTES, unit].into_iter().find(|block| size.is_multiple_of(*block)).unwrap_or(1)
}

/// Parses a size into bytes. A number without a unit counts blocks.
fn parse_size(text: &str, block: u64) -> Result<u64, &'static str> {
    let text = text.trim();
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) =
        (text[..end].parse::<f64>().map_err(|_| NOT_A_SIZE_MESSAGE)?, text[end..].trim());
    let mut letters = unit.chars();
    let factor = match letters.next() {
        None => block as f64,
        Some('B') if unit.len() == 1 => 1.0,
        Some(letter) => {
            let power = "KMGTPEZY".find(letter.to_ascii_uppercase()).ok_or(INVALID_UNIT_MESSAGE)?
                as i32
                + 1;
            let base: f64 = match letters.as_str() {
                "" | "iB" | "ib" => 1024.0,
                "B" | "b" => 1000.0,
                _ => return Err(INVALID_UNIT_MESSAGE),
            };
            base.powi(power)
        }
    };
    if factor == 1.0 && number.fract() != 0.0 {
        return Err(FRACTIONAL_BYTES_MESSAGE);
    }
    let size = number * factor;
    if (0.0..1.8e19).contains(&size) {
        Ok(size.round() as u64)
    } else {
        Err("invalid size: too large")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use serde_json::json;

    #[test]
    fn sizes_with_units() {
        for (text, size) in [
            ("512", Ok(2_097_152)),
            ("440B", Ok(440)),
            ("1.5KiB", Ok(1536)),
            ("2GB", Ok(2_000_000_000)),
            ("1g", Ok(1 << 30)),
            ("1x", Err(INVALID_UNIT_MESSAGE)),
            ("1b", Err(INVALID_UNIT_MESSAGE)),
            ("1.5B", Err(FRACTIONAL_BYTES_MESSAGE)),
            ("", Err(NOT_A_SIZE_MESSAGE)),
        ] {
            assert_eq!(parse_size(text, 4096), size, "{text}");
        }
        let blocks = |text: &str| {
            default_block_size(text, parse_size(text, DEFAULT_BLOCK_BYTES).unwrap_or_default())
        };
        assert_eq!(
            ["3", "1M", "100kB", "5GB", "9B", "1KiB"].map(blocks),
            [4096, 4096, 1000, 1_000_000, 1, 1024]
        );
    }

    #[test]
    fn files_are_resized_in_place() {
        let mut harness = ModuleHarness::new();
        let length = |harness: &ModuleHarness| {
            std::fs::metadata(harness.path("f")).map(|file| file.len()).unwrap_or(0)
        };
        harness.write("f", "begins so");
        for (size, wanted) in [("3K", 3072), ("4B", 4), ("10B", 10)] {
            harness.assert_converges(&MODULE, json!({"path": "/scratch/f", "size": size}));
            assert_eq!(length(&harness), wanted);
        }
        assert_eq!(harness.read("f").as_deref(), Some("begi\0\0\0\0\0\0"));
        for (more, reason) in [
            (json!({"size": "1M", "source": "/dev/null"}), "file is 0 bytes long"),
            (json!({"size": "1M", "source": "/dev/missing"}), "No such file"),
            (json!({"size": {"bytes": 1}}), "invalid value type"),
            (json!({"size": 1, "blocksize": "1.5"}), "bytes require an integer value"),
        ] {
            let given = merge_arguments(json!({"path": "/scratch/wrong"}), &more);
            let message = harness.expect_failure(&MODULE, given);
            assert!(message.contains(reason), "{message}");
        }
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/new", "size": "1M", "sparse": true, "mode": "0600"}),
        );
        assert!(harness.tree().iter().any(|line| line.starts_with("new 600")));
    }
}
