//! Typed arguments of modules: declared once, from which parsing, messages, reference pages and schemas come.

mod conversion;
mod declare;
mod options;
mod path_names;
mod suggestion;

use crate::value::{Map, Value};
pub use conversion::{Nullable, home_of};
pub use path_names::PathNames;
use std::fmt;
pub use suggestion::{is_slip, nearest};

/// One argument as declared: what the reference page and the schema show of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Argument {
    /// The name in a task.
    pub name: &'static str,
    /// Other names that mean the same.
    pub aliases: &'static [&'static str],
    /// Its type.
    pub kind: Kind,
    /// Whether a task must give it.
    pub required: bool,
    /// The default, as written in the declaration.
    pub default: Option<&'static str>,
    /// The values allowed, if only some are.
    pub choices: &'static [&'static str],
    /// What it means, in one or more sentences.
    pub doc: &'static str,
}

/// The type of an argument in the field's words: `string`, `boolean`, `list of string`, …
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Kind {
    word: &'static str,
    /// How many lists are around it.
    lists: u8,
    /// What its dictionaries hold; empty where their keys are free.
    options: &'static [Argument],
}

impl Kind {
    /// Returns the type of a single value with this name, such as `string`.
    pub const fn of(word: &'static str) -> Kind {
        Kind { word, lists: 0, options: &[] }
    }
    /// Returns the type "list of" this type.
    pub const fn listed(self) -> Kind {
        Kind { lists: self.lists + 1, ..self }
    }
    /// Returns this type with its dictionaries restricted to these suboptions.
    pub const fn with(self, options: &'static [Argument]) -> Kind {
        Kind { options, ..self }
    }
    /// Returns the suboptions of the type's dictionaries; empty if it has no dictionaries or their keys are free.
    pub const fn options(self) -> &'static [Argument] {
        self.options
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (0..self.lists).try_for_each(|_| f.write_str("list of "))?;
        f.write_str(self.word)
    }
}

/// Returns trimmed documentation text, or an empty string in the agent build, which is kept small.
pub const fn page(text: &'static str) -> &'static str {
    if cfg!(feature = "agent") { "" } else { text.trim_ascii() }
}

/// Returns a default's source text for reference pages, or `None` in the agent build, which is kept small.
pub const fn shown(default: Option<&'static str>) -> Option<&'static str> {
    if cfg!(feature = "agent") { None } else { default }
}

/// What is wrong with the arguments of a task.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize)]
#[error("{message}")]
pub struct ArgumentError {
    /// The argument as the task wrote it, where one is to blame.
    pub argument: Option<String>,
    /// What is wrong, in one sentence.
    pub message: String,
    /// What to do, if known.
    pub hint: Option<String>,
    /// The same in Ansible's words, which playbooks that expect the failure look for.
    #[serde(default)]
    pub familiar: Option<String>,
}

/// A struct of arguments, as `arguments!` makes it.
pub trait Arguments: Sized {
    /// The declarations, in order.
    fn declared() -> &'static [Argument];
    /// Reads a task's arguments; names the first mistake.
    fn parse(module: &str, given: &Map) -> Result<Self, ArgumentError>;
}

/// A type that an argument can have, read with Ansible's coercions.
pub trait FromValue: Sized {
    /// The type's name in messages and reference pages.
    const KIND: Kind;
    /// Whether a task may leave it out even without a default.
    const OPTIONAL: bool = false;
    /// The texts allowed, if only some are.
    const CHOICES: &'static [&'static str] = &[];
    /// Reads it; the error completes "must be …, not …".
    fn from_value(value: &Value) -> Result<Self, String>;
    /// What `null` stands for where a task has to name the argument; the error completes "must …".
    fn from_null() -> Result<Self, String> {
        Err("must not be null".into())
    }
    /// What stands for nothing: the value of an optional argument that the task leaves out, and of any after a mistake, when nobody
    /// will see it.
    fn blank() -> Self;
}

/// Finds what `given` says for one argument, under its name or an alias; `null` counts as not given.
pub fn find<'a>(given: &'a Map, argument: &Argument) -> Option<(&'a str, &'a Value)> {
    // Tasks give a few of many: to go through them is faster than to hash each name that there is.
    let named = |name: &&str| given.iter().find_map(|(key, value)| Some((key.as_str().filter(|key| key == name)?, value)));
    std::iter::once(&argument.name).chain(argument.aliases).filter_map(named).find(|(_, value)| !matches!(value, Value::Null))
}

/// Refuses names that are not declared, with the nearest declared one.
pub fn refuse_unknown(module: &str, given: &Map, declared: &[Argument]) -> Result<(), ArgumentError> {
    let names = || declared.iter().flat_map(|a| std::iter::once(&a.name).chain(a.aliases)).copied();
    for key in given.keys() {
        if !names().any(|name| key.as_str() == Some(name)) {
            let key = key.to_string();
            let hint = nearest(&key, names()).map(|n| format!("did you mean `{n}`?"));
            let hint = hint.or_else(|| {
                Some(format!(
                    "it takes: {}",
                    declared.iter().map(|a| a.name).filter(|name| !name.starts_with('_')).collect::<Vec<_>>().join(", ")
                ))
            });
            let familiar = Some(unsupported(module, given, declared));
            return Err(ArgumentError { message: format!("`{module}` has no argument `{key}`"), argument: Some(key), hint, familiar });
        }
    }
    options::refuse_unknown(module, given, declared)
}

/// What Ansible says of arguments that are not declared.
fn unsupported(module: &str, given: &Map, declared: &[Argument]) -> String {
    let all = |argument: &Argument| std::iter::once(argument.name).chain(argument.aliases.iter().copied()).collect::<Vec<_>>();
    let known: Vec<&str> = declared.iter().flat_map(all).collect();
    let mut wrong: Vec<String> = given.keys().map(ToString::to_string).filter(|key| !known.contains(&key.as_str())).collect();
    let mut names: Vec<&str> = declared.iter().map(|a| a.name).filter(|name| !name.starts_with('_')).collect();
    let mut aliases: Vec<&str> = declared.iter().flat_map(|a| a.aliases).copied().collect();
    wrong.sort();
    names.sort_unstable();
    aliases.sort_unstable();
    let aliases = if aliases.is_empty() { String::new() } else { format!(" ({})", aliases.join(", ")) };
    format!(
        "Unsupported parameters for ({module}) module: {}. Supported parameters include: {}{aliases}.",
        wrong.join(", "),
        names.join(", ")
    )
}

/// Whether a task names an argument, be it only to say that it is null.
fn is_named(given: &Map, argument: &Argument) -> bool {
    std::iter::once(&argument.name).chain(argument.aliases).any(|name| given.contains_key(*name))
}

/// Refuses a task that leaves out what is required. What is there with `null` is not left out.
pub fn refuse_missing(module: &str, given: &Map, declared: &[Argument]) -> Result<(), ArgumentError> {
    let mut missing: Vec<&str> = declared.iter().filter(|a| a.required && !is_named(given, a)).map(|a| a.name).collect();
    let Some(first) = missing.first() else { return Ok(()) };
    let message = format!("`{module}` needs the argument `{first}`");
    missing.sort_unstable();
    let familiar = Some(format!("missing required arguments: {}", missing.join(", ")));
    Err(ArgumentError { argument: None, message, hint: None, familiar })
}

/// Refuses a task that names none of these arguments. As in Ansible, `null` names one: where a list turns out to be empty there is nothing
/// to do, and nothing wrong.
pub fn refuse_none_of(module: &str, given: &Map, declared: &[Argument], one_of: &[&str]) -> Result<(), ArgumentError> {
    let mut asked = declared.iter().filter(|argument| one_of.contains(&argument.name));
    if one_of.is_empty() || asked.any(|argument| is_named(given, argument)) {
        return Ok(());
    }
    let message = format!("`{module}` needs one of the arguments {}", one_of.join(", "));
    let familiar = Some(format!("one of the following is required: {}", one_of.join(", ")));
    Err(ArgumentError { argument: None, message, hint: None, familiar })
}

/// Checks only that single-valued arguments are among their allowed choices; for when the other arguments cannot be parsed yet.
///
/// # Errors
/// The first such value.
pub fn refuse_other_words(module: &str, given: &Map, declared: &[Argument]) -> Result<(), ArgumentError> {
    let mut reading = Reading { module, given, declared: [].iter(), mistake: None };
    for argument in declared.iter().filter(|argument| !argument.choices.is_empty() && argument.kind.lists == 0) {
        let Some((name, value)) = find(given, argument) else { continue };
        if let Err(why) = chosen(value, argument.choices) {
            reading.refuse(argument, name, value, &why, argument.choices);
            break;
        }
    }
    reading.end(())
}

/// Returns the index of a value among `choices`, reading booleans as `yes` and `no`.
///
/// # Errors
/// The value is none of them; the text reads "must be one of …, not …".
pub fn chosen(value: &Value, choices: &[&str]) -> Result<usize, String> {
    // YAML reads `yes` and `no` as truth values before a module sees them.
    let text = match value.reveal() {
        Value::Bool(true) => "yes".to_string(),
        Value::Bool(false) => "no".to_string(),
        v => v.to_string(),
    };
    choices.iter().position(|word| *word == text).ok_or_else(|| format!("must be one of {}, not {text:?}", choices.join(", ")))
}

/// Reads one optional argument.
///
/// # Errors
/// What is wrong with its value.
pub fn read<T: FromValue>(module: &str, given: &Map, argument: &Argument) -> Result<Option<T>, ArgumentError> {
    let mut reading = Reading { module, given, declared: std::slice::from_ref(argument).iter(), mistake: None };
    let value = reading.next::<Option<T>>(None);
    reading.end(value)
}

/// Arguments of a task, read in the order of their declarations.
///
/// After a mistake it goes on with blanks, so that a struct is filled without a way out at each field. What does not depend on an
/// argument's type stands apart from what does. Both keep the agent small: it reads hundreds of structs, and it travels.
#[derive(Debug)]
pub struct Reading<'a> {
    module: &'a str,
    given: &'a Map,
    declared: std::slice::Iter<'a, Argument>,
    mistake: Option<ArgumentError>,
}

impl<'a> Reading<'a> {
    /// Starts parsing a task's arguments, recording an unknown or missing argument as the first error.
    pub fn of(module: &'a str, given: &'a Map, declared: &'a [Argument]) -> Reading<'a> {
        let mistake = refuse_unknown(module, given, declared).and_then(|()| refuse_missing(module, given, declared)).err();
        Reading { module, given, declared: declared.iter(), mistake }
    }

    /// The next argument, or its default.
    #[inline(never)]
    pub fn next<T: FromValue>(&mut self, default: Option<fn() -> T>) -> T {
        match self.find_next() {
            Some((argument, Some((name, value)))) => {
                let read = options::typed(argument, value).and_then(|value| T::from_value(&value));
                read.unwrap_or_else(|why| {
                    self.refuse(argument, name, value, &why, T::CHOICES);
                    T::blank()
                })
            }
            Some((argument, None)) if argument.required => T::from_null().unwrap_or_else(|why| {
                self.refuse(argument, argument.name, &Value::Null, &why, &[]);
                T::blank()
            }),
            Some((_, None)) => default.map_or_else(T::blank, |default| default()),
            None => T::blank(),
        }
    }

    /// What was read, unless there was a mistake.
    ///
    /// # Errors
    /// The first mistake.
    pub fn end<T>(self, read: T) -> Result<T, ArgumentError> {
        self.mistake.map_or(Ok(read), Err)
    }

    fn find_next(&mut self) -> Option<(&'a Argument, Option<(&'a str, &'a Value)>)> {
        let argument = self.declared.next().filter(|_| self.mistake.is_none())?;
        Some((argument, find(self.given, argument)))
    }

    /// Records the error for an argument's invalid value, with the nearest of `choices` as a hint.
    fn refuse(&mut self, argument: &Argument, name: &str, value: &Value, why: &str, choices: &[&str]) {
        let hint = value.as_str().and_then(|s| nearest(s, choices.iter().copied())).map(|n| format!("did you mean `{n}`?"));
        let message = format!("argument `{name}` of `{}` {why}", self.module);
        self.mistake = Some(ArgumentError { argument: Some(name.to_string()), message, hint, familiar: Some(unfit(argument, value)) });
    }
}

/// What Ansible says of a value that an argument does not take.
fn unfit(argument: &Argument, value: &Value) -> String {
    let (name, value) = (argument.name, value.reveal());
    if !argument.choices.is_empty() {
        return format!("value of {name} must be one of: {}, got: {value}", argument.choices.join(", "));
    }
    let wanted = match argument.kind {
        Kind { lists: 1.., .. } => "list",
        Kind { word: "integer", .. } => "int",
        Kind { word: "boolean", .. } => "bool",
        Kind { word: "number", .. } => "float",
        Kind { word: "dictionary", .. } => "dict",
        Kind { word: "string", .. } => "str",
        Kind { word, .. } => word,
    };
    let given = match value {
        Value::Str(_) => "str",
        Value::Int(_) => "int",
        Value::Bool(_) => "bool",
        Value::Float(_) => "float",
        Value::List(_) => "list",
        Value::Map(_) => "dict",
        _ => "NoneType",
    };
    let why = match wanted {
        "bool" => {
            let valid = "0, 'yes', '1', 1, 'n', 'false', 't', 'no', 'on', 'true', '0', 'f', 'y', 'off'";
            format!("The value '{value}' is not a valid boolean. Valid booleans include: {valid}")
        }
        wanted => format!("\"'{value}'\" cannot be converted to {} {wanted}", if wanted.starts_with('i') { "an" } else { "a" }),
    };
    format!("argument '{name}' is of type {given} and we were unable to convert to {wanted}: {why}")
}

#[cfg(test)]
mod tests {
    use super::*;

    crate::choices! { enum State { Present = "present" | "installed", Absent = "absent" } }
    crate::arguments! {
        struct Args {
            /// Where.
            path ["dest"]: String,
            state: State = State::Present,
            count: Option<u64>,
            names: Vec<String> = Vec::new(),
            force: bool = false,
        }
    }

    fn map(pairs: &[(&str, Value)]) -> Map {
        pairs.iter().map(|(k, v)| (Value::str(k), v.clone())).collect()
    }

    #[test]
    fn reads_aliases_defaults_and_coercions() {
        let args =
            Args::parse("x", &map(&[("dest", "/a".into()), ("names", "a, b".into()), ("force", "yes".into()), ("count", "3".into())]))
                .expect("valid");
        assert_eq!((args.path.as_str(), args.count, args.force, args.state.word()), ("/a", Some(3), true, "present"));
        assert_eq!(args.names, ["a", "b"]);
    }

    #[test]
    fn null_is_given_where_an_argument_has_to_be() {
        crate::arguments! { struct Needy { names ["name"]: Vec<String>, key: Nullable } }
        let args = Needy::parse("x", &map(&[("name", Value::Null), ("key", Value::Null)])).expect("both are named");
        assert!(args.names.is_empty() && args.key.is_null());
        assert_eq!(Needy::parse("x", &map(&[("names", Value::Null)])).expect_err("one is missing").message, "`x` needs the argument `key`");
        let wrong = Args::parse("x", &map(&[("path", Value::Null)])).expect_err("it is needed");
        assert_eq!((wrong.message.as_str(), wrong.argument.as_deref()), ("argument `path` of `x` must not be null", Some("path")));
        let usual = Args::parse("x", &map(&[("path", "/a".into()), ("force", Value::Null), ("count", Value::Null)])).expect("valid");
        assert_eq!((usual.force, usual.count), (false, None));
    }

    #[test]
    fn names_mistakes() {
        let wrong = |pairs: &[(&str, Value)]| Args::parse("x", &map(pairs)).expect_err("invalid");
        assert_eq!(wrong(&[("path", "/a".into()), ("stat", "absent".into())]).hint.as_deref(), Some("did you mean `state`?"));
        assert_eq!(wrong(&[]).message, "`x` needs the argument `path`");
        assert_eq!(
            wrong(&[("path", "/a".into()), ("count", "many".into())]).message,
            "argument `count` of `x` must be a whole number, not \"many\""
        );
        assert_eq!(wrong(&[("path", "/a".into()), ("state", "presnt".into())]).hint.as_deref(), Some("did you mean `present`?"));
        let of_words = |state: &str| refuse_other_words("x", &map(&[("state", state.into()), ("count", "many".into())]), Args::declared());
        assert_eq!(of_words("installed"), Ok(()));
        assert_eq!(of_words("presnt").expect_err("invalid"), wrong(&[("path", "/a".into()), ("state", "presnt".into())]));
    }
}
