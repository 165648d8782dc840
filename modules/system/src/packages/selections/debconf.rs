//! The `debconf` module: preseeds answers to Debian package configuration questions.

use contract::{arguments, module};
use host::files::edit::lines::{require_single_line, require_single_word};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::arguments::FromValue;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};

choices! {
    pub enum Kind {
        Boolean = "boolean", Error = "error", Multiselect = "multiselect", Note = "note", Password = "password", Seen = "seen",
        Select = "select", String = "string", Text = "text", Title = "title",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "question"];
        /// The package name.
        name ["pkg"]: String,
        /// The debconf question. If omitted, the package's current answers are returned.
        question ["selection", "setting"]: Option<String>,
        /// The type of the answer.
        vtype: Option<Kind>,
        /// The answer. Use a list for `multiselect`.
        value ["answer"]: Option<Value>,
        /// If true, do not mark the question as seen.
        unseen: bool = false,
    }
}

module! {
    name: "debconf", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    resources: |task| task.resources(Kind::DebconfAnswer, "{question}"),
    doc: "Preseeds answers to the configuration questions of Debian packages. A package that is \
          already installed applies them when it is reconfigured.",
    examples: [r#"{"name": "tzdata", "question": "tzdata/Areas", "vtype": "select", "value": "Europe"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let answer_args = (args.question.as_ref(), args.vtype, args.value.as_ref());
    let (question, kind, value) = match answer_args {
        (None, None, None) => {
            let current = current_answers(host, &args.name)?;
            return Ok(Outcome::new().with("current", current).with("msg", ""));
        }
        (Some(question), Some(kind), Some(value)) => (question, kind, format_answer(kind, value)?),
        _ => {
            return Err(ModuleError::failed(
                "parameters are required together: question, vtype, value",
            ));
        }
    };
    // `debconf-set-selections` reads one line of fields, so require single words and a single line.
    require_single_word(question)?;
    require_single_word(&args.name)?;
    require_single_line(&value)?;
    let before = current_answers(host, &args.name)?;
    if kind == Kind::Password {
        converge_password(args, question, &value, host)?;
        return answer_outcome(args, question, Value::str(&value).into_secret(), before, host);
    }
    let setting = Setting {
        kind: "answer",
        name: question,
        field: if kind == Kind::Seen { "seen" } else { "value" },
    };
    let (package, question_name) = (args.name.clone(), question.clone());
    let is_list = args.value.as_ref().is_some_and(|value| value.as_list().is_some());
    let observe = move |host: &mut Host| match kind {
        Kind::Seen => Ok(Value::str(if is_seen(host, &question_name)? { "true" } else { "false" })),
        _ => Ok(match current_answers(host, &package)?.get(question_name.as_str()) {
            Some(answer) => Value::str(normalize_answer(kind, is_list, &answer.to_string())),
            // A package answers its own questions when it is installed.
            None if !host.is_live() && host.overlay().installs_packages() => {
                Value::unknown("the answers of new packages")
            }
            None => Value::Null,
        }),
    };
    let wanted = Value::str(normalize_answer(kind, is_list, &value));
    let build_commands = |_: &Value| vec![set_selection_command(args, question, kind, &value)];
    host.converge_setting(setting, &wanted, observe, build_commands)?;
    answer_outcome(args, question, Value::str(&value), before, host)
}

/// Builds the result: the new answer as `current` and the old as `previous`; if nothing changed,
/// all answers of the package as `current`.
fn answer_outcome(
    args: &Args,
    question: &str,
    value: Value,
    mut before: Map,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    let outcome = Outcome::new().with("msg", "");
    if !host.has_changes() {
        return Ok(outcome.with("current", current_answers(host, &args.name)?));
    }
    // As in Ansible, `previous` holds the old answer or, if there was none, all other answers.
    match before.get(question).cloned() {
        Some(old) => before = Map::from_iter([(question.into(), old)]),
        None => drop(before.insert(question.into(), "".into())),
    }
    Ok(outcome.with("current", Value::map([(question, value)])).with("previous", before))
}

/// Sets a password answer if it differs, without ever showing it. It is read with
/// `debconf-communicate`, because debconf stores passwords separately, readable only by root.
fn converge_password(
    args: &Args,
    question: &str,
    value: &str,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let setting = Setting { kind: "answer", name: question, field: "value" };
    let (package, question_name) = (args.name.clone(), question.to_string());
    let observe = move |host: &mut Host| {
        let stdin = Some(format!("GET {question_name}\n").into_bytes());
        let output =
            host.query(&Command { stdin, ..Command::new(["debconf-communicate", &package]) })?;
        // The reply is `0 ANSWER`, or just `0` for an empty answer. Other codes mean an unknown
        // question.
        let text = output.stdout_text();
        let (code, answer) = text.trim_end().split_once(' ').unwrap_or((text.trim_end(), ""));
        Ok(if code == "0" { Value::str(answer).into_secret() } else { Value::Null })
    };
    let build_commands =
        |_: &Value| vec![set_selection_command(args, question, Kind::Password, value)];
    host.converge_setting(setting, &Value::str(value).into_secret(), observe, build_commands)?;
    Ok(())
}

/// Converts `value` to debconf's text: a multiselect list comma-separated, a boolean as `true` or
/// `false`.
fn format_answer(kind: Kind, value: &Value) -> Result<String, ModuleError> {
    match (kind, value.reveal()) {
        (Kind::Multiselect, Value::List(items)) if has_mixed_types(items) => {
            Err(ModuleError::failed(
                "Invalid value provided for 'multiselect': some of the list's items are text and some are not",
            ))
        }
        (Kind::Multiselect, Value::List(items)) => {
            Ok(items.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "))
        }
        (Kind::Boolean, Value::Bool(truth)) => Ok(truth.to_string()),
        (_, other) => String::from_value(other).map_err(|reason| {
            ModuleError::failed(format!("argument `value` of `debconf` {reason}"))
        }),
    }
}

/// Returns true if some items are strings and some are not.
fn has_mixed_types(items: &[Value]) -> bool {
    items.iter().any(|item| item.as_str().is_some())
        && items.iter().any(|item| item.as_str().is_none())
}

/// Normalises an answer for comparison: lower-cases a boolean, and sorts a multiselect if the task
/// gave it as a list (`is_list`).
fn normalize_answer(kind: Kind, is_list: bool, value: &str) -> String {
    match kind {
        Kind::Boolean => value.to_lowercase(),
        Kind::Multiselect if is_list => {
            let mut parts: Vec<&str> = value.split(',').map(str::trim).collect();
            parts.sort_unstable();
            parts.join(", ")
        }
        _ => value.to_string(),
    }
}

/// Builds the `debconf-set-selections` command that sets one answer.
fn set_selection_command(args: &Args, question: &str, kind: Kind, value: &str) -> Command {
    let unseen_flag = args.unseen.then(|| "-u".to_string());
    let line = format!("{} {question} {} {value}\n", args.name, kind.word());
    // Pass the answer on standard input, because it may be a secret.
    Command {
        stdin: Some(line.into_bytes()),
        ..Command::new(std::iter::once("debconf-set-selections".to_string()).chain(unseen_flag))
    }
}

/// Returns true if the question's `seen` flag is set in debconf.
fn is_seen(host: &mut Host, question: &str) -> Result<bool, ModuleError> {
    let stdin = Some(format!("FGET {question} seen\n").into_bytes());
    let output = host.query(&Command { stdin, ..Command::new(["debconf-communicate"]) })?;
    Ok(output.stdout_text().trim().ends_with("true"))
}

/// Returns a package's current answers, by question.
fn current_answers(host: &mut Host, package: &str) -> Result<Map, ModuleError> {
    if !host.has_program("debconf-show") {
        return Err(host.missing_program_error("debconf-show", "is this a Debian-based host?"));
    }
    let output = host
        .query(&Command::new(["debconf-show", package]))?
        .require_success("debconf-show failed")?;
    Ok(parse_answers(&output.stdout_text()))
}

/// Parses lines of the form `* question: answer`, where the star marks a seen question.
fn parse_answers(text: &str) -> Map {
    let pairs = text.lines().filter_map(|line| line.trim_start_matches(['*', ' ']).split_once(':'));
    pairs
        .map(|(question, answer)| (Value::str(question.trim()), Value::str(answer.trim())))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_of_debconf_show() {
        let found =
            Value::from(parse_answers("* tzdata/Areas: Etc\n  tzdata/Zones/Etc: UTC\n  a/b:\n"));
        assert_eq!(
            found.to_string(),
            "{'tzdata/Areas': 'Etc', 'tzdata/Zones/Etc': 'UTC', 'a/b': ''}"
        );
    }

    #[test]
    fn answers_compare_by_what_they_mean() {
        assert_eq!(normalize_answer(Kind::Boolean, false, "True"), "true");
        assert_eq!(
            normalize_answer(Kind::Multiselect, true, "b,a"),
            normalize_answer(Kind::Multiselect, true, "a, b")
        );
        assert_ne!(
            normalize_answer(Kind::Multiselect, false, "b, a"),
            normalize_answer(Kind::Multiselect, false, "a, b")
        );
        assert_ne!(normalize_answer(Kind::String, false, "A"), "a");
    }

    #[test]
    fn multiselect_values_must_be_strings() {
        let list = |items: Vec<Value>| format_answer(Kind::Multiselect, &Value::list(items));
        assert_eq!(list(vec![Value::str("b"), Value::str("a")]).unwrap(), "b, a");
        let refused = list(vec![Value::str("b"), Value::from(1)]);
        assert!(
            matches!(refused, Err(ModuleError::Failed(why)) if why.message.starts_with("Invalid value provided for 'multiselect'"))
        );
    }
}
