//! The `pamd` module: manages the rules of a PAM service.

use crate::files::edit::lineinfile::{read_text, split_lines};
use contract::{arguments, module};
use host::Host;
use host::files::edit::lines::{require_single_line, strip_line_ending};
use host::files::encoding;
use host::files::{Content, DesiredPath};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::PathBuf;

choices! {
    pub enum Type {
        Account = "account", MaybeAccount = "-account", Auth = "auth", MaybeAuth = "-auth", Password = "password",
        MaybePassword = "-password", Session = "session", MaybeSession = "-session",
    }
}
choices! {
    pub enum State {
        Absent = "absent", Before = "before", After = "after", ArgsAbsent = "args_absent", ArgsPresent = "args_present", Updated = "updated",
    }
}

arguments! {
    pub struct Args {
        /// The PAM service, which is also the name of its file.
        name: String,
        /// The type of the rules to match. A rule matches only if its type, control and module all
        /// match.
        kind as "type": Type,
        /// The control of the rules to match, e.g. `required` or `[success=1 default=ignore]`.
        control: String,
        /// The module of the rules to match, e.g. `pam_unix.so`.
        module_path: String,
        /// What to do with each matching rule: update it, remove it, or insert a rule before or
        /// after it.
        state: State = State::Updated,
        /// The new type of the matching rules, or the type of the inserted rule.
        new_type: Option<Type>,
        /// The new control of the matching rules, or the control of the inserted rule.
        new_control: Option<String>,
        /// The new module of the matching rules, or the module of the inserted rule.
        new_module_path: Option<String>,
        /// The module arguments to set, remove or add, depending on `state`.
        module_arguments: Option<Vec<String>>,
        /// The directory that contains the PAM service files.
        path: PathBuf = PathBuf::from("/etc/pam.d"),
        /// If true, back up the file before changing it.
        backup: bool = false,
    }
}

module! {
    name: "pamd", collection: "community.general", aliases: [], effects: Local,
    foresight: Edits,
    values: Lines,
    resources: |task| {
        task.resources(Kind::File, "{path=/etc/pam.d}/{name}").part("rule", "{type} {module_path}")
    },
    doc: "Manages the rules of a PAM service. All other lines are preserved byte for byte, and no \
          timestamp is written to the file.",
    examples: [
        r#"{"name": "system-auth", "type": "auth", "control": "required", "module_path": "pam_faillock.so", "new_control": "sufficient"}"#,
        r#"{"name": "su", "type": "auth", "control": "sufficient", "module_path": "pam_rootok.so", "state": "after", "new_type": "auth", "new_control": "required", "new_module_path": "pam_wheel.so", "module_arguments": "use_uid"}"#,
    ],
}

/// A parsed PAM rule.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Rule {
    kind: String,
    control: String,
    module: String,
    arguments: Vec<String>,
    comment: String,
}

impl Rule {
    fn parse(line: &str) -> Option<Rule> {
        let (text, comment) = line.find('#').map_or((line, ""), |at| line.split_at(at));
        let mut words = split_words(text).into_iter();
        let kind = words.next().filter(|word| !word.starts_with('@'))?;
        let (control, module) = (words.next()?, words.next()?);
        Some(Rule {
            kind,
            control,
            module,
            arguments: words.collect(),
            comment: comment.trim_end().to_string(),
        })
    }

    /// Returns true if the rule has this type, control and module.
    fn matches_rule(&self, kind: &str, control: &str, module: &str) -> bool {
        self.kind == kind && self.control == control && self.module == module
    }

    fn to_line(&self) -> String {
        let mut line = format!("{:<10} {} {}", self.kind, self.control, self.module);
        for word in
            self.arguments.iter().chain(Some(&self.comment).filter(|comment| !comment.is_empty()))
        {
            line.push(' ');
            line.push_str(word);
        }
        line
    }

    /// Formats the rule as a line that ends with `line_ending`. Fails if it would be parsed back as
    /// a different rule.
    fn to_checked_line(&self, line_ending: &str) -> Result<String, ModuleError> {
        let line = require_single_line(&self.to_line())?.to_string();
        match Rule::parse(&line).as_ref() == Some(self) {
            true => Ok(line + line_ending),
            false => {
                let failure = Failure::new(
                    "PAM would parse a different rule from the one that the task declares",
                );
                Err(failure.hint("only a bracketed control or argument may contain whitespace, and no value may contain `#`").into())
            }
        }
    }
}

/// Splits `text` into words. A bracketed group counts as one word.
fn split_words(text: &str) -> Vec<String> {
    let (mut words, mut word, mut in_brackets) = (Vec::new(), String::new(), false);
    for c in text.replace("\\\r\n", " ").replace("\\\n", " ").chars() {
        match c {
            '[' if word.is_empty() => in_brackets = true,
            ']' => in_brackets = false,
            c if c.is_whitespace() && !in_brackets => {
                words.extend(Some(std::mem::take(&mut word)).filter(|word| !word.is_empty()));
                continue;
            }
            _ => {}
        }
        word.push(c);
    }
    words.extend(Some(word).filter(|word| !word.is_empty()));
    words
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let adds_rule = matches!(args.state, State::Before | State::After);
    let missing: Vec<&str> = [
        ("new_control", adds_rule && args.new_control.is_none()),
        ("new_module_path", adds_rule && args.new_module_path.is_none()),
        ("new_type", adds_rule && args.new_type.is_none()),
        (
            "module_arguments",
            matches!(args.state, State::ArgsAbsent | State::ArgsPresent)
                && args.module_arguments.is_none(),
        ),
    ]
    .into_iter()
    .filter_map(|(name, is_missing)| is_missing.then_some(name))
    .collect();
    if !missing.is_empty() {
        return Err(ModuleError::failed(format!(
            "state is {} but all of the following are missing: {}",
            args.state.word(),
            missing.join(", ")
        )));
    }
    let requested_path = args.path.join(&args.name);
    let path = host.follow_symlink(&requested_path)?;
    let Some(before) = read_text(host, &path, &requested_path, "utf-8")? else {
        return Err(Failure::new(format!(
            "Unable to open/read PAM module file {}: there is no such file",
            requested_path.display()
        ))
        .into());
    };
    let (after, count) = edit_rules(args, &before)?;
    let backup_path = host.write_file(
        &path,
        Content::of(encoding::to_raw_bytes(&after)),
        DesiredPath::default(),
        args.backup,
        None,
    )?;
    let backup_path = backup_path.map_or_else(|| "".into(), |copy| host.backup_file_value(&copy));
    Ok(Outcome::new().with("change_count", count as i64).with("backupdest", backup_path))
}

/// Splits the file into logical lines, joining lines that end with a backslash.
fn logical_lines(text: &str) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    for line in split_lines(text) {
        match all.last_mut().filter(|last| strip_line_ending(last).ends_with('\\')) {
            Some(last) => last.push_str(&line),
            None => all.push(line),
        }
    }
    all
}

/// Returns the edited file content and the number of rules changed.
fn edit_rules(args: &Args, text: &str) -> Result<(String, usize), ModuleError> {
    args.module_arguments
        .iter()
        .flatten()
        .try_for_each(|text| require_single_line(text).map(drop))?;
    let task_arguments: Vec<String> =
        args.module_arguments.iter().flatten().flat_map(|text| split_words(text)).collect();
    // Always end lines with LF: PAM treats a carriage return as part of the last word.
    let (lines, line_ending) = (logical_lines(text), "\n");
    let rules: Vec<Option<Rule>> = lines.iter().map(|line| Rule::parse(line)).collect();
    let new = Rule {
        kind: args.new_type.map(Type::word).unwrap_or_default().to_string(),
        control: args.new_control.clone().unwrap_or_default(),
        module: args.new_module_path.clone().unwrap_or_default(),
        arguments: task_arguments.clone(),
        comment: String::new(),
    };
    let matches_new_rule = |rule: Option<&Rule>| {
        rule.is_some_and(|rule| rule.matches_rule(&new.kind, &new.control, &new.module))
    };
    let (mut out, mut count) = (String::new(), 0);
    for (at, line) in lines.iter().enumerate() {
        let Some(rule) = rules[at]
            .as_ref()
            .filter(|rule| rule.matches_rule(args.kind.word(), &args.control, &args.module_path))
        else {
            out.push_str(line);
            continue;
        };
        let terminated_line =
            if line.ends_with('\n') { line.clone() } else { format!("{line}{line_ending}") };
        match args.state {
            State::Absent => count += 1,
            State::Before if !matches_new_rule(rules[..at].iter().rev().flatten().next()) => {
                out += &(new.to_checked_line(line_ending)? + line);
                count += 1;
            }
            State::After if !matches_new_rule(rules[at + 1..].iter().flatten().next()) => {
                out += &(terminated_line + &new.to_checked_line(line_ending)?);
                count += 1;
            }
            State::Before | State::After => out.push_str(line),
            State::Updated | State::ArgsAbsent | State::ArgsPresent => {
                let changed = apply_state(args, rule, &task_arguments);
                count += usize::from(changed != *rule);
                out.push_str(&if changed == *rule {
                    line.clone()
                } else {
                    changed.to_checked_line(line_ending)?
                });
            }
        }
    }
    Ok((out, count))
}

/// Returns `rule` with the task's `state` applied: `task_arguments` removed or added, or its
/// fields replaced.
fn apply_state(args: &Args, rule: &Rule, task_arguments: &[String]) -> Rule {
    let mut rule = rule.clone();
    match args.state {
        State::ArgsAbsent => rule.arguments.retain(|word| !task_arguments.contains(word)),
        State::ArgsPresent => {
            for word in task_arguments
                .iter()
                .filter(|word| !rule.arguments.contains(word))
                .cloned()
                .collect::<Vec<_>>()
            {
                let name = word
                    .split_once('=')
                    .filter(|_| !word.starts_with('['))
                    .map(|(name, _)| format!("{name}="));
                match name.and_then(|name| {
                    rule.arguments.iter_mut().find(|existing| existing.starts_with(&name))
                }) {
                    Some(existing) => *existing = word,
                    None => rule.arguments.push(word),
                }
            }
        }
        _ => {
            rule.kind = args.new_type.map_or(rule.kind, |kind| kind.word().to_string());
            rule.control = args.new_control.clone().unwrap_or(rule.control);
            rule.module = args.new_module_path.clone().unwrap_or(rule.module);
            if args.module_arguments.is_some() {
                rule.arguments = task_arguments.to_vec();
            }
        }
    }
    rule
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments, return_value_text};
    use serde_json::json;

    const FILE: &str = "#%PAM-1.0\nauth        required      pam_env.so\nauth\tsufficient pam_unix.so nullok try_first_pass # why\n\
        password  [success=1 default=ignore]  pam_unix.so obscure\n@include common-session\nsession required \\\n  pam_unix.so\n";

    #[test]
    fn rules_change_and_the_rest_stays() {
        let unix = "auth\tsufficient pam_unix.so nullok try_first_pass # why\n";
        for (args, old, new, count) in [
            (
                json!({"new_control": "required"}),
                unix,
                "auth       required pam_unix.so nullok try_first_pass # why\n",
                "1",
            ),
            (json!({"new_control": "sufficient"}), "", "", "0"),
            (
                json!({"module_arguments": "a b=c"}),
                unix,
                "auth       sufficient pam_unix.so a b=c # why\n",
                "1",
            ),
            (
                json!({"module_arguments": ""}),
                unix,
                "auth       sufficient pam_unix.so # why\n",
                "1",
            ),
            (
                json!({"module_arguments": ["[a b] c"]}),
                unix,
                "auth       sufficient pam_unix.so [a b] c # why\n",
                "1",
            ),
            (json!({"state": "absent"}), unix, "", "1"),
            (
                json!({"state": "args_absent", "module_arguments": "nullok"}),
                unix,
                "auth       sufficient pam_unix.so try_first_pass # why\n",
                "1",
            ),
            (
                json!({"state": "args_present", "module_arguments": "nullok,crypt=4"}),
                unix,
                "auth       sufficient pam_unix.so nullok try_first_pass crypt=4 # why\n",
                "1",
            ),
            (
                json!({"type": "password", "control": "[success=1 default=ignore]", "state": "args_present", "module_arguments": "obscure min=8"}),
                "password  [success=1 default=ignore]  pam_unix.so obscure\n",
                "password   [success=1 default=ignore] pam_unix.so obscure min=8\n",
                "1",
            ),
            (
                json!({"type": "session", "control": "required", "new_type": "-session"}),
                "session required \\\n  pam_unix.so\n",
                "-session   required pam_unix.so\n",
                "1",
            ),
            (json!({"module_path": "none.so", "new_control": "required"}), "", "", "0"),
        ] {
            let mut harness = ModuleHarness::new();
            harness.write("f", FILE);
            let given = merge_arguments(
                json!({"path": "/scratch", "name": "f", "type": "auth", "control": "sufficient", "module_path": "pam_unix.so"}),
                &args,
            );
            let (outcome, _) = match args.get("new_control").or(args.get("new_type")) {
                // The changed rule no longer matches the task, so a second run finds nothing.
                Some(_) => harness.apply(&MODULE, given),
                None => harness.assert_converges(&MODULE, given),
            };
            assert_eq!(
                (harness.read("f").unwrap(), return_value_text(&outcome, "change_count")),
                (FILE.replacen(old, new, 1), count.into()),
                "{args}"
            );
        }
    }

    #[test]
    fn rules_are_inserted_next_to_others() {
        let mut harness = ModuleHarness::new();
        harness.write("f", FILE);
        let of = |state: &str, module: &str| {
            json!({"path": "/scratch", "name": "f", "type": "auth", "control": "sufficient", "module_path": "pam_unix.so", "state": state,
                   "new_type": "auth", "new_control": "required", "new_module_path": module, "module_arguments": "x y", "backup": true})
        };
        let (outcome, _) = harness.assert_converges(&MODULE, of("before", "pam_a.so"));
        assert!(return_value_text(&outcome, "backupdest").contains("/f."));
        harness.assert_converges(&MODULE, of("after", "pam_b.so"));
        let text = harness.read("f").unwrap();
        assert!(
            text.contains("auth       required pam_a.so x y\nauth\tsufficient pam_unix.so nullok"),
            "{text}"
        );
        assert!(text.contains("# why\nauth       required pam_b.so x y\npassword"), "{text}");
        assert_eq!(harness.apply(&MODULE, of("before", "pam_a.so")).1, []);
        let missing = harness.expect_failure(
            &MODULE,
            json!({"path": "/scratch", "name": "f", "type": "auth", "control": "a", "module_path": "b", "state": "after"}),
        );
        assert_eq!(
            missing,
            "state is after but all of the following are missing: new_control, new_module_path, new_type"
        );
        let none = harness.expect_failure(&MODULE, json!({"path": "/scratch", "name": "none", "type": "auth", "control": "a", "module_path": "b"}));
        assert!(none.starts_with("Unable to open/read PAM module file"), "{none}");
    }
}
