//! The `assemble` module: builds one file from the fragments in a directory.

use formats::python_regex::{Flags, Pattern};
use host::Host;
use host::files::{Content, DesiredPath, FileKind, Mode};
use protocol::byte_text;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::PathBuf;

contract::arguments! {
    pub struct Args {
        /// The directory that contains the fragments. It is on the host unless `remote_src` is
        /// false.
        src: PathBuf,
        /// The file to write.
        dest: PathBuf,
        /// If true, back up the file before replacing it.
        backup: bool = false,
        /// A line to insert between fragments.
        delimiter: Option<String>,
        /// If true, `src` is on the host. If false, it is on the controller.
        remote_src: bool = true,
        /// A regular expression that a fragment's name must match.
        regexp: Option<String>,
        /// If true, skip fragments whose names begin with a dot.
        ignore_hidden: bool = false,
        /// If true, decrypt Vault-encrypted fragments.
        decrypt: bool = true,
        /// A command that validates the new content before it is installed. `%s` is replaced with
        /// the path of the file to check.
        validate: Option<String>,
        /// The controller's fragments, by path and SHA-256. Set by `engine`.
        _tree: Option<Vec<Map>>,
    } with file attributes
}

contract::module! {
    name: "assemble", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    traits: [
        writes_file_content,
        ignores_home_variable,
        manages_paths,
        owns_files,
        reads_controller_files,
        runs_partly_on_controller,
        sets_whole_content,
    ],
    doc: "Concatenates the files in a directory, sorted by name, into one file.",
    examples: [r#"{"src": "/scratch/app.conf.d", "dest": "/scratch/app.conf", "regexp": "\\.conf$", "mode": "0644"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let src_text = args.src.display().to_string();
    let pattern = args.regexp.as_deref().map(|source| Pattern::new(source, Flags::default()));
    let pattern =
        pattern.transpose().map_err(|reason| Failure::new(format!("Invalid Regexp ({reason})")))?;
    let mut out: Vec<u8> = Vec::new();
    for (name, content) in read_fragments(args, host)? {
        let hidden = args.ignore_hidden && name.starts_with('.');
        if hidden || pattern.as_ref().is_some_and(|pattern| !pattern.is_found_in(&name)) {
            continue;
        }
        let bytes = match content {
            Content::Bytes(bytes) => bytes,
            Content::Blob(hash) => host.fetch_content(&hash)?,
        };
        append_fragment(&mut out, &bytes, args.delimiter.as_deref());
    }
    let mut desired = DesiredPath { follow: false, ..args.desired() };
    // A file that replaces a symlink inherits the owner, group and mode of the link's target.
    if let Some(old) =
        host.files().stat_followed(&args.dest)?.filter(|_| rustix::process::geteuid().is_root())
    {
        desired.owner.get_or_insert(old.uid.to_string());
        desired.group.get_or_insert(old.gid.to_string());
        desired.mode.get_or_insert(Mode::Bits(old.mode));
    }
    let backup_path = host.write_file(
        &args.dest,
        Content::of(out),
        desired,
        args.backup,
        args.validate.as_deref(),
    )?;
    let outcome = Outcome::new()
        .with("src", src_text)
        .with("dest", args.dest.display().to_string())
        .with("msg", "OK");
    let mut outcome = host.with_backup_file(outcome, backup_path);
    for (field, algorithm) in [("checksum", "sha1"), ("md5sum", "md5")] {
        if let Some(digest) = host.files().digest(&args.dest, algorithm)? {
            outcome = outcome.with(field, digest);
        }
    }
    host.with_path_info(&args.dest, outcome)
}

/// Returns the fragments with their names, sorted by name.
fn read_fragments(args: &Args, host: &mut Host) -> Result<Vec<(String, Content)>, ModuleError> {
    if let Some(tree) = &args._tree {
        let text =
            |item: &Map, key: &str| item.get(key).and_then(Value::as_str).map(str::to_string);
        let file = |item: &Map| Some((text(item, "path")?, Content::Blob(text(item, "blob")?)));
        return Ok(tree.iter().filter_map(file).filter(|(name, _)| !name.contains('/')).collect());
    }
    let src_text = args.src.display().to_string();
    match host.files().stat_followed(&args.src)? {
        None => return Err(ModuleError::failed(format!("Source ({src_text}) does not exist"))),
        Some(stat) if stat.kind != FileKind::Directory => {
            return Err(ModuleError::failed(format!("Source ({src_text}) is not a directory")));
        }
        Some(_) => host.files().require_lasting_content(&args.src)?,
    }
    let mut fragments = Vec::new();
    for name in host.files().entry_names(&args.src)?.unwrap_or_default() {
        let path = args.src.join(&name);
        let name = name.to_string_lossy().into_owned();
        if host.files().stat_followed(&path)?.is_some_and(|stat| stat.kind == FileKind::File) {
            host.inherit_secrecy(&path);
            fragments
                .push((name, Content::of(host.files().read_large(&path)?.unwrap_or_default())));
        }
    }
    Ok(fragments)
}

/// Appends a fragment, starting on a new line. The delimiter goes on its own line between
/// fragments.
fn append_fragment(out: &mut Vec<u8>, fragment: &[u8], delimiter: Option<&str>) {
    let end_line = |out: &mut Vec<u8>| {
        if !out.is_empty() && !out.ends_with(b"\n") {
            out.push(b'\n');
        }
    };
    if out.is_empty() {
        out.extend_from_slice(fragment);
        return;
    }
    end_line(out);
    if let Some(delimiter) = delimiter {
        // As in Ansible, `\n` and `\t` in a delimiter are escape sequences.
        let text = delimiter.replace("\\n", "\n").replace("\\t", "\t");
        out.extend(byte_text::to_raw_bytes(&text));
        end_line(out);
    }
    out.extend_from_slice(fragment);
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    fn joins_in_order() {
        let mut harness = ModuleHarness::new();
        harness.write("parts/b", "2\n");
        harness.write("parts/a", "1");
        harness.write("parts/.c", "3\n");
        let (outcome, _) = harness.assert_converges(
            &MODULE,
            json!({"src": "/scratch/parts", "dest": "/scratch/out", "mode": "0600"}),
        );
        assert_eq!(
            (harness.read("out").as_deref(), return_value_text(&outcome, "mode")),
            (Some("3\n1\n2\n"), "0600".into())
        );
        harness.assert_converges(&MODULE, json!({"src": "/scratch/parts", "dest": "/scratch/out", "ignore_hidden": true, "delimiter": "# --"}));
        assert_eq!(harness.read("out").as_deref(), Some("1\n# --\n2\n"));
        harness.assert_converges(
            &MODULE,
            json!({"src": "/scratch/parts", "dest": "/scratch/out", "regexp": "^a$"}),
        );
        assert_eq!(harness.read("out").as_deref(), Some("1"));
        let tree = json!([{"path": "a", "blob": harness.add_blob(b"x")}, {"path": "b", "blob": harness.add_blob(b"y")}]);
        harness.assert_converges(
            &MODULE,
            json!({"src": "parts", "dest": "/scratch/out", "remote_src": false, "_tree": tree}),
        );
        assert_eq!(harness.read("out").as_deref(), Some("x\ny"));
        assert!(
            harness
                .expect_failure(&MODULE, json!({"src": "/scratch/no", "dest": "/scratch/out"}))
                .ends_with("does not exist")
        );
    }
}
