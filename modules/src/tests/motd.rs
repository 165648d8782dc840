//! The `motd` module: sets the message that users see when they log in.

use contract::arguments;
use contract::module;
use host::Host;
use host::files::{Content, DesiredPath, Entry};
use protocol::outcome::{ModuleError, Outcome};
use std::path::PathBuf;

arguments! {
    struct Args {
        /// The message. A trailing newline is added.
        text: String,
        /// The file to write the message to.
        path ["dest"]: PathBuf = PathBuf::from("/etc/motd"),
    } with file attributes
}

module! {
    name: "motd", collection: "engine", aliases: [], effects: Local,
    foresight: Declares,
    doc: "Sets the message that users see when they log in.",
    examples: [r#"{"text": "Welcome", "path": "/scratch/motd"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let entry = Entry::File(Content::of(format!("{}\n", args.text).into_bytes()));
    host.files().converge(&args.path, &DesiredPath { entry: Some(entry), ..args.desired() })?;
    Ok(Outcome::new().with("path", args.path.display().to_string()))
}

#[cfg(test)]
mod tests {
    use super::MODULE;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn text_ends_with_a_newline() {
        let mut harness = ModuleHarness::new();
        harness.assert_converges(&MODULE, json!({"text": "Welcome", "path": "/scratch/motd"}));
        assert_eq!(harness.read("motd").as_deref(), Some("Welcome\n"));
    }
}
