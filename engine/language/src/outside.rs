//! Tracks the values that a run takes from outside the tracked repository. Reports must not publish those
//! that may be secret.
//!
//! The state is process-wide, like that of [`crate::files::inputs`].

mod files;

use crate::locks::lock;
pub use files::record_playbook;
use indexmap::IndexSet;
use protocol::value::Value;
use std::path::PathBuf;
use std::sync::{LazyLock, Mutex};

/// A larger text is data, and not a setting or a project's source.
pub const MAX_TEXT_BYTES: usize = 1 << 20;

/// What the run has received, each with its label and names.
static RECEIVED: LazyLock<Mutex<IndexSet<(String, String, Value)>>> = LazyLock::new(Mutex::default);

/// A text from outside the repository.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct OutsideValue {
    /// Where it comes from, in the same words on every controller. It contains no value.
    pub label: String,
    /// The names of the file, variables and keys that hold it.
    pub names: String,
    /// The text.
    pub text: String,
    /// True if it comes from a private file.
    pub is_private: bool,
    /// True for the whole text of a file whose values are listed too.
    pub is_document: bool,
}

/// The texts that a run has read so far.
#[derive(Default)]
pub struct Texts {
    /// Those that the repository does not show.
    pub outside: IndexSet<OutsideValue>,
    repository: Vec<PathBuf>,
}

/// Records a variable from the command line, a prompt or a program.
pub fn record_variable(name: &str, value: Value) {
    record(format!("variable {name}"), name.to_owned(), value);
}

/// Records a value that the repository does not contain. See [`OutsideValue`] for `label` and `names`.
pub fn record(label: String, names: String, value: Value) {
    lock(&RECEIVED).insert((label, names, value));
}

/// Returns the texts that this process has read so far. A run may copy thousands of files to hosts, so such a
/// file is included only if `includes_copy` accepts its label and text.
pub fn texts(includes_copy: &dyn Fn(&str, &str) -> bool) -> Texts {
    let mut texts = Texts::default();
    files::add_texts(&mut texts, includes_copy);
    for (label, names, value) in lock(&RECEIVED).iter() {
        let (label, names, text) = (label.clone(), names.clone(), String::new());
        let whole = OutsideValue { label, names, text, is_private: false, is_document: false };
        texts.add_members(&whole, value);
    }
    texts
}

impl Texts {
    /// Returns the contents of the repository's files. Skipping one only hides more.
    pub fn repository(&self) -> impl Iterator<Item = String> {
        self.repository.iter().filter_map(|path| files::read_text(path))
    }

    /// Adds the strings and numbers in a value, except those that are redacted anyway.
    fn add_members(&mut self, whole: &OutsideValue, value: &Value) {
        match value {
            Value::List(items) => items.iter().for_each(|item| self.add_members(whole, item)),
            Value::Map(entries) => {
                for (key, member) in entries.iter() {
                    let names = format!("{} {key}", whole.names);
                    self.add_members(&OutsideValue { names, ..whole.clone() }, member);
                }
            }
            Value::Str(text) if text.len() > MAX_TEXT_BYTES => {}
            Value::Str(_) | Value::Int(_) | Value::BigInt(_) => {
                self.outside.insert(OutsideValue { text: value.to_string(), ..whole.clone() });
            }
            _ => {}
        }
    }
}
