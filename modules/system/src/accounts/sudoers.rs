//! The `sudoers` module: manages sudo rules, one file per rule.

use contract::{arguments, module};
use host::Host;
use host::files::edit::lines::{invalid_value_error, require_single_line};
use host::files::{Content, DesiredPath, Entry, Mode};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Validation { Absent = "absent", Detect = "detect", Required = "required" } }

arguments! {
    struct Args {
        /// The name of the rule, which is also its file name. sudo ignores a file whose name
        /// contains a dot or ends with `~`, so the task refuses to write one.
        name: String,
        /// Whether the rule should exist.
        state: State = State::Present,
        /// The user who may run the commands.
        user: Option<String>,
        /// The group whose members may run the commands.
        group: Option<String>,
        /// The allowed commands, or `ALL` for any command.
        commands: Option<Vec<String>>,
        /// The host that the rule applies to.
        host: String = "ALL".to_string(),
        /// The user that the commands may run as.
        runas: Option<String>,
        /// If true, sudo does not ask for a password.
        nopassword: bool = true,
        /// If true, the user may preserve their environment.
        setenv: bool = false,
        /// If true, prevent the commands from running other programs.
        noexec: bool = false,
        /// The directory that contains the rule files.
        sudoers_path: PathBuf = PathBuf::from("/etc/sudoers.d"),
        /// When to check the rule with `visudo` before writing it: never (`absent`), if `visudo` is
        /// installed (`detect`), or always (`required`).
        validation: Validation = Validation::Detect,
        /// `Defaults` settings for the rule's user or group, such as `!requiretty`.
        defaults: Vec<String> = Vec::new(),
    }
}

module! {
    name: "sudoers", collection: "community.general", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    traits: [writes_file_content, owns_files],
    resources: |task| task.resources(Kind::File, "{sudoers_path=/etc/sudoers.d}/{name}"),
    doc: "Manages sudo rules, one file per rule. Each rule is checked with `visudo` before it is \
          written.",
    examples: [
        r#"{"name": "backup", "user": "backup", "commands": "/usr/local/bin/backup", "sudoers_path": "/scratch"}"#,
        r#"{"name": "backup", "state": "absent", "sudoers_path": "/scratch"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let file = args.sudoers_path.join(&args.name);
    if args.name.is_empty() || args.name.contains('/') {
        return Err(ModuleError::failed(format!("`{}` cannot be the name of a file", args.name)));
    }
    if args.state == State::Absent {
        host.files().converge(
            &file,
            &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() },
        )?;
        return Ok(Outcome::new());
    }
    let rule = format_rule(args)?;
    check_file_name(args, &file, &rule, host)?;
    let has_visudo = host.has_program("visudo");
    if !has_visudo && args.validation == Validation::Required {
        return Err(host.missing_program_error("visudo", "install the package `sudo`"));
    }
    if has_visudo && args.validation != Validation::Absent {
        host.files().validate(rule.as_bytes(), "visudo -c -f %s").map_err(|error| {
            error.with_msg(format!("Failed to validate sudoers rule: {}", rule.trim_end()))
        })?;
    }
    let entry = Some(Entry::File(Content::of(rule.into_bytes())));
    host.files().converge(
        &file,
        &DesiredPath { entry, mode: Some(Mode::Bits(0o440)), ..DesiredPath::default() },
    )?;
    Ok(Outcome::new())
}

/// Refuses to write a rule that sudo would skip because of its file's name. The file is never
/// renamed, because that would activate a grant that has had no effect.
fn check_file_name(
    args: &Args,
    file: &Path,
    rule: &str,
    host: &mut Host,
) -> Result<(), ModuleError> {
    if !args.name.contains('.') && !args.name.ends_with('~') || is_included_by_name(file, host) {
        return Ok(());
    }
    let is_new = host.files().read(file)?.as_deref() != Some(rule.as_bytes());
    let problem = format!(
        "sudo does not read {}: it ignores files whose names contain a dot or end with `~`",
        file.display()
    );
    host.refuse_new_fault(
        is_new,
        problem,
        "choose another `name`, for example with `_` for each dot",
    )
}

/// Returns true if `/etc/sudoers` includes this very file, which works with any name.
fn is_included_by_name(file: &Path, host: &mut Host) -> bool {
    // Only root can read it, and for other users the name decides.
    let Ok(lines) = host.read_lines(Path::new("/etc/sudoers")) else { return false };
    lines.texts().filter_map(|line| line.trim().split_once([' ', '\t'])).any(|(directive, path)| {
        matches!(directive, "@include" | "#include")
            && Path::new("/etc").join(path.trim().trim_matches('"')) == file
    })
}

/// Formats the rule as a sudoers line, after one line for each of `defaults`.
fn format_rule(args: &Args) -> Result<String, ModuleError> {
    // Whitespace would end the field, unless it is escaped or follows a comma in a list.
    let validate_names = |text: &str| -> Result<(), ModuleError> {
        let text = require_single_line(text)?.replace("\\\\", "").replace(", ", ",");
        let delimiters =
            text.match_indices(|c: char| c.is_whitespace() || matches!(c, '=' | '(' | ')' | '#'));
        match delimiters
            .into_iter()
            .any(|(at, character)| !(text[..at].ends_with('\\') || character == "#" && at == 0))
        {
            true => Err(invalid_value_error(
                &text,
                "must contain only names: escape whitespace and sudoers(5) special characters with a backslash",
            )),
            false => Ok(()),
        }
    };
    [args.user.as_ref(), args.group.as_ref(), args.runas.as_ref(), Some(&args.host)]
        .into_iter()
        .flatten()
        .try_for_each(|text| validate_names(text))?;
    let principal = match (&args.user, &args.group) {
        (Some(_), Some(_)) => {
            return Err(ModuleError::failed("parameters are mutually exclusive: user|group"));
        }
        (Some(user), None) => user.clone(),
        (None, Some(group)) => format!("%{group}"),
        (None, None) => {
            return Err(Failure::new("the rule has no user or group")
                .hint("set `user` or `group`")
                .into());
        }
    };
    let Some(commands) = args.commands.as_ref().filter(|commands| !commands.is_empty()) else {
        return Err(ModuleError::failed(
            "state is present but all of the following are missing: commands",
        ));
    };
    commands.iter().try_for_each(|command| require_single_line(command).map(drop))?;
    let runas = args.runas.as_ref().map_or_else(String::new, |runas| format!("({runas})"));
    let tags = [(args.noexec, "NOEXEC:"), (args.nopassword, "NOPASSWD:"), (args.setenv, "SETENV:")];
    let tags: String = tags.into_iter().filter(|(on, _)| *on).map(|(_, tag)| tag).collect();
    let mut settings = String::new();
    for setting in &args.defaults {
        settings += &format!("Defaults:{principal} {}\n", require_single_line(setting)?);
    }
    Ok(format!(
        "{settings}{principal} {}={runas}{tags} {}\n",
        args.host,
        commands.iter().map(|command| escape_command(command)).collect::<Vec<_>>().join(", ")
    ))
}

/// Escapes the characters in a command's arguments that would end the command: `#` starts a
/// comment, `:` another rule and `,` another command (sudoers(5), "Other special characters and
/// reserved words"). Characters that are already escaped are left alone.
fn escape_command(text: &str) -> String {
    // Tags and digests precede the program and contain colons that must not be escaped.
    let program_start =
        text.find(['/', '^']).or_else(|| text.find("sudoedit")).unwrap_or(text.len());
    let (prefix, arguments) = text.split_at(
        text[program_start..].find(char::is_whitespace).map_or(text.len(), |at| program_start + at),
    );
    let mut out = prefix.to_string();
    for (at, character) in arguments.char_indices() {
        let starts_command = |rest: &str| {
            let rest = rest.trim_start();
            rest.starts_with(|c: char| "/!^".contains(c) || c.is_ascii_uppercase())
                || rest.starts_with("sudoedit")
                || rest.starts_with("sha")
        };
        let needs_escape = matches!(character, '#' | ':')
            || character == ',' && !starts_command(&arguments[at + 1..]);
        let is_escaped = arguments[..at].chars().rev().take_while(|c| *c == '\\').count() % 2 == 1;
        out.extend((needs_escape && !is_escaped).then_some('\\'));
        out.push(character);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn rules_are_written_as_sudo_reads_them() {
        let mut harness = ModuleHarness::new();
        for (args, rule) in [
            (json!({"user": "bob", "commands": "/usr/bin/ls"}), "bob ALL=NOPASSWD: /usr/bin/ls\n"),
            (
                json!({"group": "adm", "commands": ["/bin/a", "ALL"], "runas": "ALL:ALL", "noexec": true, "setenv": true, "host": "web"}),
                "%adm web=(ALL:ALL)NOEXEC:NOPASSWD:SETENV: /bin/a, ALL\n",
            ),
            (json!({"user": "bob", "commands": "ALL", "nopassword": false}), "bob ALL= ALL\n"),
            (
                json!({"group": "adm", "commands": "ALL", "defaults": ["!requiretty", "env_reset"]}),
                "Defaults:%adm !requiretty\nDefaults:%adm env_reset\n%adm ALL=NOPASSWD: ALL\n",
            ),
        ] {
            let mut args = args;
            args["name"] = "rule".into();
            args["sudoers_path"] = "/scratch".into();
            harness.assert_converges(&MODULE, args);
            assert_eq!(harness.read("rule").as_deref(), Some(rule));
        }
        for (argument, value) in [
            ("user", "bob ALL=(ALL) ALL #"),
            ("user", "bob\neve"),
            ("host", "web=ALL"),
            ("commands", "ls\neve ALL=ALL"),
        ] {
            let mut args = json!({"name": "rule", "user": "bob", "commands": "ls", "sudoers_path": "/scratch"});
            args[argument] = value.into();
            let reason = harness.expect_failure(&MODULE, args);
            assert!(
                reason.starts_with(&format!("argument `{argument}` of `sudoers` ")),
                "{reason}"
            );
        }
        assert!(
            harness
                .expect_failure(
                    &MODULE,
                    json!({"name": "r", "user": "bob", "commands": [], "sudoers_path": "/scratch"})
                )
                .contains("commands")
        );
        let nobody = json!({"name": "rule", "commands": "ALL", "sudoers_path": "/scratch"});
        assert_eq!(harness.expect_failure(&MODULE, nobody), "the rule has no user or group");
    }

    #[test]
    fn command_arguments_cannot_end_a_rule() {
        for (given, written) in [
            ("/bin/x a#b, c", r"/bin/x a\#b\, c"),
            ("/bin/x --at=a:1 : ALL = ALL", r"/bin/x --at=a\:1 \: ALL = ALL"),
            (r"/bin/x a\:b rw,noexec", r"/bin/x a\:b rw\,noexec"),
            ("NOPASSWD: /bin/a b, !/bin/su", "NOPASSWD: /bin/a b, !/bin/su"),
            ("sha224:0Gom+NsQ== /bin/ls", "sha224:0Gom+NsQ== /bin/ls"),
            ("ALL", "ALL"),
        ] {
            assert_eq!(escape_command(given), written);
        }
    }

    #[test]
    fn visudo_validates_unless_disabled() {
        let mut harness = ModuleHarness::new();
        harness.install_program("visudo", "#!/bin/sh\nexit 1\n");
        let args = |validation: &str| json!({"name": "rule", "user": "bob", "commands": "ls", "sudoers_path": "/scratch", "validation": validation});
        for validation in ["detect", "required"] {
            let message = harness.expect_failure(&MODULE, args(validation));
            assert!(message.starts_with("`visudo -c -f %s` rejected"), "{message}");
            assert_eq!(harness.read("rule"), None);
        }
        harness.apply(&MODULE, args("absent"));
        assert!(harness.read("rule").is_some());
    }

    #[test]
    fn a_file_that_sudo_ignores_is_not_written() {
        let mut harness = ModuleHarness::new();
        let args = json!({"name": "ann.lee", "user": "ann.lee", "commands": "ALL", "sudoers_path": "/scratch"});
        let message = harness.expect_failure(&MODULE, args.clone());
        assert!(message.starts_with("sudo does not read"), "{message}");
        assert_eq!(harness.tree(), Vec::<String>::new());
        harness.write("ann.lee", "ann.lee ALL=NOPASSWD: ALL\n");
        harness.apply(&MODULE, args);
        assert_eq!(harness.host.take_warnings(), [message]);
    }
}
