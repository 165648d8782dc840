//! The `tempfile` module: creates a private temporary file or directory with a unique name.

use host::Host;
use protocol::outcome::{ModuleError, Outcome};
use std::path::PathBuf;

protocol::choices! {
    pub enum State { File = "file", Directory = "directory" }
}

contract::arguments! {
    pub struct Args {
        /// Whether to create a file or a directory.
        state: State = State::File,
        /// The parent directory. Defaults to the system's temporary directory.
        path: Option<PathBuf>,
        /// The prefix of the name.
        prefix: String = "ansible.".to_string(),
        /// The suffix of the name.
        suffix: String = String::new(),
    }
}

contract::module! {
    name: "tempfile", collection: "ansible.builtin", aliases: [], effects: Local,
    traits: [declares_nothing, returns_temporary_path],
    doc: "Creates a file (mode 0600) or directory (mode 0700) with a unique name. Its `path` is \
          known after apply.",
    examples: [r#"{"state": "directory", "suffix": ".build"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    for (name, part) in [("prefix", &args.prefix), ("suffix", &args.suffix)] {
        if part.contains('/') {
            return Err(ModuleError::failed(format!("{name} must be a valid file name component")));
        }
    }
    let directory = args.path.clone().unwrap_or_else(std::env::temp_dir);
    match host.create_temporary(
        &directory,
        &args.prefix,
        &args.suffix,
        args.state == State::Directory,
    )? {
        Some(path) => {
            host.with_path_info(&path, Outcome::new().with("path", path.display().to_string()))
        }
        None => {
            let unknown_names = ["path", "uid", "gid", "owner", "group", "mode", "size"];
            let outcome = Outcome::new().with("state", args.state.word());
            Ok(unknown_names.into_iter().fold(outcome, Outcome::with_unknown))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    fn creates_private_unique_paths() {
        let mut harness = ModuleHarness::new();
        let args = json!({"path": "/scratch", "suffix": ".x"});
        let planned = harness.run(false, &MODULE, args.clone());
        let returns = planned.result.unwrap().returns;
        assert!(returns.get("path").unwrap().first_unknown().is_some());
        assert!(harness.tree().is_empty());
        let (first, changes) = harness.apply(&MODULE, args.clone());
        let (second, _) = harness.apply(&MODULE, args);
        assert_eq!(planned.changes, changes);
        assert_eq!(returns.get("state"), first.returns.get("state"));
        assert!(
            first
                .returns
                .keys()
                .all(|name| returns.contains_key(name) || *name == "secontext".into())
        );
        assert_ne!(return_value_text(&first, "path"), return_value_text(&second, "path"));
        assert!(
            return_value_text(&first, "path").ends_with(".x")
                && return_value_text(&first, "mode") == "0600"
        );
        let (dir, _) = harness.apply(&MODULE, json!({"path": "/scratch", "state": "directory"}));
        assert_eq!(
            (return_value_text(&dir, "mode"), return_value_text(&dir, "state")),
            ("0700".into(), "directory".into())
        );
        assert!(harness.expect_failure(&MODULE, json!({"path": "/scratch/no"})).contains("/no"));
        let outside = json!({"path": "/scratch", "prefix": "../x"});
        assert_eq!(
            harness.expect_failure(&MODULE, outside),
            "prefix must be a valid file name component"
        );
    }
}
