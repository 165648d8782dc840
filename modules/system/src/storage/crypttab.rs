//! The `crypttab` module: manages the encrypted devices that are unlocked at boot.

use contract::{arguments, module};
use host::Host;
use host::files::edit::lines::require_single_word;
use host::files::{Content, DesiredPath};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent", OptsPresent = "opts_present", OptsAbsent = "opts_absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Name of the unlocked device. A leading `/dev/mapper/` is removed.
        name: String,
        /// Whether the entry should exist. `opts_present` and `opts_absent` add or remove only the
        /// options in `opts`.
        state: State,
        /// Path or `UUID=…` of the encrypted device.
        backing_device: Option<String>,
        /// Path of the key file. `-` prompts for the password at boot.
        password: Option<PathBuf>,
        /// Comma-separated options.
        opts: Option<String>,
        /// Path of the crypttab file.
        path: PathBuf = PathBuf::from("/etc/crypttab"),
    }
}

module! {
    name: "crypttab", collection: "community.general", aliases: [], effects: Local,
    foresight: Edits,
    values: Lines,
    resources: |task| {
        task.resources(Kind::File, "{path=/etc/crypttab}").entry("device", "{name}")
    },
    doc: "Manages entries in `/etc/crypttab`, which lists the encrypted devices to unlock at \
          boot. Fields that the task omits are left unchanged.",
    examples: [
        r#"{"name": "home", "state": "present", "backing_device": "UUID=123e4567", "opts": "discard", "path": "/scratch/crypttab"}"#,
        r#"{"name": "home", "state": "absent", "path": "/scratch/crypttab"}"#,
    ],
}

/// The fields of an entry: name, device, password and options. A missing password is `none`.
#[derive(Debug, Clone, PartialEq, Eq)]
struct CrypttabEntry([String; 4]);

impl CrypttabEntry {
    fn parse(text: &str) -> Option<CrypttabEntry> {
        let mut fields = text
            .split_ascii_whitespace()
            .map(str::to_string)
            .filter(|_| !text.trim_start().starts_with('#'));
        let (name, device) = (fields.next()?, fields.next()?);
        Some(CrypttabEntry([
            name,
            device,
            fields.next().unwrap_or_else(|| "none".into()),
            fields.next().unwrap_or_default(),
        ]))
    }
    /// Formats the crypttab line. Fails if a field contains whitespace, for which crypttab(5) has
    /// no escape.
    fn to_line(&self) -> Result<String, ModuleError> {
        let CrypttabEntry([name, device, password, options]) = self;
        let mut fields = vec![name, device];
        fields.extend((password != "none" || !options.is_empty()).then_some(password));
        fields.extend((!options.is_empty()).then_some(options));
        Ok(fields
            .into_iter()
            .map(|field| require_single_word(field))
            .collect::<Result<Vec<_>, _>>()?
            .join(" "))
    }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let name = args.name.trim_start_matches("/dev/mapper/");
    let task_options = args.opts.as_deref().unwrap_or_default();
    if args.state != State::Absent
        && args.backing_device.is_none()
        && args.password.is_none()
        && args.opts.is_none()
    {
        return Err(ModuleError::failed(
            "expected one or more of 'backing_device', 'password' or 'opts'",
        ));
    }
    let path = host.follow_symlink(&args.path)?;
    let mut lines = host.read_lines(&path)?;
    let found = lines.texts().enumerate().find_map(|(at, text)| {
        Some((at, CrypttabEntry::parse(text).filter(|line| line.0[0] == name)?))
    });
    // An entry's fields are name, device, password and options. The message `?` means that nothing
    // changed.
    let message = match (args.state, found) {
        (State::Absent, Some((at, _))) => {
            lines.remove(at);
            "removed line"
        }
        (State::Absent | State::OptsAbsent, None) => "?",
        (_, None) => {
            let Some(device) = &args.backing_device else {
                return Err(Failure::new("'backing_device' required to add a new entry").into());
            };
            let password = args
                .password
                .as_ref()
                .map_or_else(|| "none".into(), |path| path.display().to_string());
            lines.push(
                &CrypttabEntry([name.into(), device.clone(), password, task_options.into()])
                    .to_line()?,
            )?;
            "added line"
        }
        (state, Some((at, old))) => {
            let mut line = old.clone();
            match state {
                State::OptsPresent => line.0[3] = merge_options(&old.0[3], task_options),
                State::OptsAbsent => line.0[3] = remove_options(&old.0[3], task_options),
                _ => {
                    line.0[1] = args.backing_device.clone().unwrap_or(line.0[1].clone());
                    line.0[2] = args
                        .password
                        .as_ref()
                        .map_or(line.0[2].clone(), |path| path.display().to_string());
                    line.0[3] = args.opts.clone().unwrap_or(line.0[3].clone());
                }
            }
            if line != old {
                lines.set(at, &line.to_line()?)?;
            }
            match (line != old, state) {
                (false, _) => "?",
                (true, State::OptsPresent) => "updated options",
                (true, State::OptsAbsent) => "removed options",
                (true, _) => "updated line",
            }
        }
    };
    if message != "?" {
        host.write_file(
            &path,
            Content::of(lines.to_bytes()),
            DesiredPath { follow: true, ..DesiredPath::default() },
            false,
            None,
        )?;
    }
    let password = args.password.as_ref().map(|path| path.display().to_string());
    let outcome = Outcome::new()
        .with("msg", message)
        .with("name", args.name.as_str())
        .with("path", args.path.display().to_string());
    let outcome = outcome
        .with("backing_device", args.backing_device.clone())
        .with("password", password)
        .with("opts", args.opts.clone());
    host.with_path_info(&path, outcome)
}

/// Returns the name of a `name=value` option.
fn option_name(option: &str) -> &str {
    option.split('=').next().unwrap_or(option)
}

fn split_options(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(|option| !option.is_empty() && *option != "none")
}

/// Merges the comma-separated `task_options` into `existing`, replacing those of the same name and
/// appending the others.
fn merge_options(existing: &str, task_options: &str) -> String {
    let mut merged: Vec<&str> = split_options(existing).collect();
    for option in split_options(task_options) {
        match merged.iter_mut().find(|current| option_name(current) == option_name(option)) {
            Some(current) => *current = option,
            None => merged.push(option),
        }
    }
    merged.join(",")
}

/// Removes the options named in `task_options` from the comma-separated list `existing`, whatever
/// their values.
fn remove_options(existing: &str, task_options: &str) -> String {
    split_options(existing)
        .filter(|current| {
            !split_options(task_options).any(|option| option_name(option) == option_name(current))
        })
        .collect::<Vec<_>>()
        .join(",")
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    fn lines_and_options_are_added_and_removed() {
        for (given, message, line) in [
            (
                json!({"name": "home", "state": "present", "opts": "luks"}),
                "updated line",
                "home UUID=1 none luks\n",
            ),
            (
                json!({"name": "/dev/mapper/home", "state": "present", "password": "/k"}),
                "updated line",
                "home UUID=1 /k luks,discard\n",
            ),
            (
                json!({"name": "home", "state": "opts_present", "opts": "discard"}),
                "?",
                "home UUID=1 none luks,discard\n",
            ),
            (
                json!({"name": "swap", "state": "opts_present", "opts": "cipher=x,new"}),
                "updated options",
                "swap /dev/b /dev/urandom swap,cipher=x,new\n",
            ),
            (
                json!({"name": "swap", "state": "opts_absent", "opts": "cipher"}),
                "removed options",
                "swap /dev/b /dev/urandom swap\n",
            ),
            (
                json!({"name": "new", "state": "present", "backing_device": "/dev/x"}),
                "added line",
                "new /dev/x\n",
            ),
            (json!({"name": "home", "state": "absent"}), "removed line", "# head\nswap"),
            (json!({"name": "none", "state": "absent"}), "?", "# head\n"),
        ] {
            let mut harness = ModuleHarness::new();
            harness.write(
                "crypttab",
                "# head\nhome UUID=1 none luks,discard\nswap /dev/b /dev/urandom swap,cipher=aes\n",
            );
            let mut args = given.clone();
            args["path"] = json!("/scratch/crypttab");
            let (outcome, _) = harness.assert_converges(&MODULE, args);
            assert_eq!(return_value_text(&outcome, "msg"), message, "{given}");
            assert!(
                harness.read("crypttab").unwrap().contains(line),
                "{given}: {:?}",
                harness.read("crypttab")
            );
        }
        let failure = ModuleHarness::new().expect_failure(
            &MODULE,
            json!({"name": "new", "state": "present", "opts": "a", "path": "/scratch/none"}),
        );
        assert!(failure.contains("'backing_device' required"));
    }
}
