//! The calls that a plan has reviewed: for each task, the machine and the rendered arguments.
//!
//! A plan stores a fingerprint of what it knew of a call, and the position of each unknown value.
//! The apply may fill those gaps, and nothing else.

mod doubts;
mod index;
mod log;
mod outline;

use crate::event::TaskInfo;
use crate::fingerprint::Fingerprinter;
pub use doubts::{Doubt, Doubts};
pub use index::{CallIndex, TaskCalls};
pub use log::CallLog;
pub(crate) use outline::Outline;
use protocol::model::planned::Fingerprint;
use protocol::model::text::{Gap, Text};
use protocol::value::{Map, Value};
use serde::{Deserialize, Serialize};
use std::ops::Not;

const ARGUMENTS: &str = "arguments";
const BECOME_USER: &str = "become_user";
const CONTENT: &str = "content";
const ENVIRONMENT: &str = "environment";
const ORIGINAL: &str = "original";

/// What an attempt of a task asks for. In a plan, its values may be unknown.
#[derive(Debug, Clone)]
pub struct Call {
    module: Value,
    delegate: Value,
    arguments: Value,
    become_user: Option<Value>,
    environment: Option<Value>,
    content: Option<Value>,
    original: Option<Value>,
    /// The known text of the arguments that are only partly unknown.
    texts: Vec<(String, Text)>,
    /// The same for content, of which only an [`Outline`] is stored.
    partial_contents: Vec<(GapPath, Text)>,
    /// True if not even an outline may be stored, because short parts can be guessed from it.
    is_content_private: bool,
    /// The text that the digests of the content stand for, if it comes from a template.
    rendered_template: Option<Value>,
    is_secret: bool,
}

impl Call {
    /// Describes a call of a module. `delegate` is null if the task runs on its own host.
    pub fn new(module: &str, delegate: Value, mut arguments: Value) -> Call {
        if let Value::Map(map) = &mut arguments
            && map.contains_key("validate")
        {
            // A plan omits a validation command that it does not know.
            std::sync::Arc::make_mut(map).shift_remove("validate");
        }
        Call {
            is_secret: delegate.has_secret() || arguments.has_secret(),
            module: module.into(),
            delegate,
            arguments,
            become_user: None,
            environment: None,
            content: None,
            original: None,
            texts: Vec::new(),
            partial_contents: Vec::new(),
            is_content_private: false,
            rendered_template: None,
        }
    }

    /// Sets the user that the task becomes.
    pub fn set_become_user(&mut self, user: Value) {
        self.is_secret |= user.has_secret();
        self.become_user = Some(user);
    }

    /// Records that the original runs in place of the built-in module. Only the original knows which
    /// of its arguments are secret.
    pub fn mark_original(&mut self) {
        (self.original, self.is_secret) = (Some(true.into()), true);
    }

    /// Returns true if the original runs in place of the built-in module.
    pub fn is_original(&self) -> bool {
        self.original.is_some()
    }

    /// Returns a call with only the module, the machine and the user of this one.
    pub fn target(&self) -> Call {
        let mut target = Call::new(&self.module.to_string(), self.delegate.clone(), Value::Null);
        if let Some(user) = self.become_user.clone() {
            target.set_become_user(user);
        }
        target.original.clone_from(&self.original);
        target
    }

    /// Returns this call with a gap in place of each argument that contains a secret.
    pub fn with_open_secrets(&self) -> Call {
        let mut call = self.clone();
        if let Value::Map(arguments) = &mut call.arguments {
            let values = std::sync::Arc::make_mut(arguments).values_mut();
            values
                .filter(|value| value.has_secret())
                .for_each(|value| *value = Value::unknown("secret"));
        }
        call
    }

    /// Sets the digests of the content that the controller sends with the call.
    pub fn set_content(&mut self, digests: Value) {
        self.is_secret |= digests.has_secret();
        self.content = Some(digests);
    }

    /// Sets the known text around the gaps of an unknown argument.
    pub fn set_text(&mut self, argument: &str, text: Text) {
        self.texts.push((argument.to_owned(), text));
    }

    /// Sets the known text of an argument that is written to a file.
    pub fn set_partial_argument(&mut self, argument: &str, text: Text, is_public: bool) {
        self.is_content_private |= !is_public;
        self.partial_contents.push((vec![ARGUMENTS.into(), argument.into()], text));
    }

    /// Sets the known text of a template.
    pub fn set_partial_template(&mut self, text: Text, is_public: bool) {
        self.is_content_private |= !is_public;
        self.partial_contents.push((vec![CONTENT.into()], text));
    }

    /// Sets the whole text of a template.
    pub fn set_rendered_template(&mut self, text: Value) {
        self.rendered_template = Some(text);
    }

    /// Sets the values of the task's `environment` keywords, outermost first.
    pub fn set_environment(&mut self, layers: Vec<Value>) {
        self.environment = Some(Value::list(layers));
    }

    /// Returns true if `set_environment` was called.
    pub fn has_environment(&self) -> bool {
        self.environment.is_some()
    }

    /// Returns true if the plan may hide the known parts of content that has gaps.
    pub fn has_private_content(&self) -> bool {
        self.is_content_private
    }

    fn partial_content(&self, path: &GapPath) -> Option<&Text> {
        self.partial_contents.iter().find(|(at, _)| at == path).map(|(_, text)| text)
    }

    /// Makes the call as hard to guess from its fingerprint as a secret.
    pub fn mark_secret(&mut self) {
        self.is_secret = true;
    }

    /// Returns true if no value is unknown, apart from the named arguments, the environment and
    /// the gaps in content.
    pub fn is_known_except(&self, arguments: &[&str]) -> bool {
        self.gap_paths().iter().all(|path| {
            matches!(&path[..], [part, name] if part == ARGUMENTS && arguments.contains(&&**name))
                || path.first().is_some_and(|part| part == ENVIRONMENT)
                || self.partial_content(path).is_some()
        })
    }

    fn parts(&self) -> impl Iterator<Item = (&'static str, &Value)> {
        let parts = [
            ("module", Some(&self.module)),
            ("delegate", Some(&self.delegate)),
            (ARGUMENTS, Some(&self.arguments)),
            (BECOME_USER, self.become_user.as_ref()),
            (ENVIRONMENT, self.environment.as_ref()),
            (CONTENT, self.content.as_ref()),
            (ORIGINAL, self.original.as_ref()),
        ];
        parts.into_iter().filter_map(|(name, value)| Some((name, value?)))
    }

    /// Returns the form that is fingerprinted.
    fn to_value(&self) -> Value {
        let mut parts: Map =
            self.parts().map(|(name, value)| (name.into(), value.clone())).collect();
        if let Some(Value::Map(arguments)) = parts.get_mut(ARGUMENTS) {
            // The order depends on `module_defaults` and `omit`.
            std::sync::Arc::make_mut(arguments).sort_by_cached_key(|name, _| name.to_string());
        }
        parts.into()
    }

    /// Returns the position of each unknown value.
    fn gap_paths(&self) -> Vec<GapPath> {
        let mut paths = Vec::new();
        if self.parts().any(|(_, value)| value.first_unknown().is_some()) {
            find_gaps(&self.to_value(), &mut Vec::new(), &mut paths);
        }
        paths
    }

    /// Fingerprints everything but the values at `gaps`, and returns those values too.
    fn split(
        &self,
        gaps: &[GapPath],
        is_secret: bool,
        fingerprinter: &Fingerprinter,
    ) -> (Fingerprint, Vec<Option<Value>>) {
        let mut known = self.to_value().reveal_deep();
        let fillings = gaps.iter().map(|path| take(&mut known, path)).collect();
        // No plan shows the environment, so it counts as a secret. Many tasks share it, and hashing
        // it separately lets them share the slow fingerprint too.
        if let Value::Map(parts) = &mut known
            && let Some(environment) = std::sync::Arc::make_mut(parts).get_mut(ENVIRONMENT)
        {
            let text = environment.to_json().to_string();
            *environment = fingerprinter
                .fingerprint_text(&fingerprinter.portable_text(&text), true)
                .exact
                .into();
        }
        (fingerprinter.fingerprint_text(&known.to_json().to_string(), is_secret), fillings)
    }

    /// Returns the form in which a plan stores the call.
    fn to_reviewed(
        &self,
        caller: Caller<'_>,
        grant: Grant,
        is_binding: bool,
        fingerprinter: &Fingerprinter,
    ) -> ReviewedCall {
        let paths = self.gap_paths();
        let (Fingerprint { exact, portable }, _) =
            self.split(&paths, self.is_secret, fingerprinter);
        let gap = |at: GapPath| {
            let is_its_text = |name: &String| matches!(&at[..], [part, last] if part == ARGUMENTS && last == name);
            let text = self.texts.iter().find(|(name, _)| is_its_text(name));
            let around = text.map(|(_, text)| text.literals().map(str::to_owned).collect());
            let around: Vec<String> = around.unwrap_or_default();
            let portable = |literal: &String| fingerprinter.portable_text(literal).into_owned();
            let around_anywhere: Vec<String> = around.iter().map(portable).collect();
            let around_anywhere = Some(around_anywhere).filter(|portable| *portable != around);
            let mut outline =
                self.partial_content(&at).map(|text| Outline::of(text, fingerprinter));
            let private = outline.take_if(|_| self.is_content_private);
            let private_outline = private.map(|outline| outline.keep_private(fingerprinter));
            CallGap { at, around, around_anywhere, outline, private_outline }
        };
        ReviewedCall {
            path: caller.path.to_owned(),
            is_handler: caller.is_handler,
            grant,
            is_binding,
            is_original: self.is_original(),
            fingerprint: exact,
            portable,
            is_secret: self.is_secret,
            gaps: paths.into_iter().map(gap).collect(),
        }
    }
}

/// The task that makes a call.
#[derive(Debug, Clone, Copy)]
pub struct Caller<'a> {
    path: &'a str,
    is_handler: bool,
}

impl<'a> Caller<'a> {
    /// Identifies a task in every run of the same input.
    pub fn of(task: &'a TaskInfo) -> Caller<'a> {
        Caller { path: &task.path, is_handler: task.handler }
    }
}

/// The keys and list indexes that lead to a value.
type GapPath = Vec<String>;

fn find_gaps(value: &Value, path: &mut GapPath, found: &mut Vec<GapPath>) {
    if value.first_unknown().is_none() {
        return;
    }
    let entries: Vec<(String, &Value)> = match value.reveal() {
        Value::Map(map) if !map.keys().any(Value::has_secret) && !is_secret(value) => {
            map.iter().map(|(key, value)| (key.to_string(), value)).collect()
        }
        Value::List(items) => items.iter().enumerate().map(|(at, v)| (at.to_string(), v)).collect(),
        // The keys of a secret dictionary must not be stored, so all of it is one gap.
        _ => return found.push(path.clone()),
    };
    for (key, value) in entries {
        path.push(key);
        find_gaps(value, path, found);
        path.pop();
    }
}

fn is_secret(value: &Value) -> bool {
    matches!(value, Value::Secret(_))
}

/// Removes the value at a path. A key may be missing, because an unknown value may be `omit`.
fn take(value: &mut Value, path: &[String]) -> Option<Value> {
    let (key, rest) = path.split_first()?;
    match value {
        Value::Map(map) => {
            let map = std::sync::Arc::make_mut(map);
            let at = map.keys().position(|other| other.to_string() == *key)?;
            if rest.is_empty() {
                map.shift_remove_index(at).map(|(_, value)| value)
            } else {
                take(map.get_index_mut(at)?.1, rest)
            }
        }
        Value::List(items) => {
            let item = std::sync::Arc::make_mut(items).get_mut(key.parse::<usize>().ok()?)?;
            if rest.is_empty() { Some(std::mem::take(item)) } else { take(item, rest) }
        }
        _ => None,
    }
}

/// What a task may do if it is called as reviewed. Of several grants, the last one applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Grant {
    /// Nothing. The call is a [`Call::target`]: the task may act on no other machine, and as no other
    /// user.
    Target,
    /// Make the changes that the plan lists.
    ListedChanges,
    /// Like `DeclaredState`, for a task that the plan skipped because of an earlier task's result.
    /// It may run a program that the plan lists as skipped.
    IfReached,
    /// Also bring its resources to the declared state, because an earlier step may have changed
    /// them. This destroys nothing that the plan does not list.
    DeclaredState,
    /// Do whatever these arguments ask for. The plan shows them instead of changes.
    Arguments,
    /// For an include whose tasks the plan cannot list: they may create and change resources, but
    /// destroy none and run no program.
    UnlistedTasks,
}

/// A call as a plan stores it.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ReviewedCall {
    /// The task's identity, as in `PlannedTask::path`.
    path: String,
    /// True for a handler. A role's task and handler have one path if they are on the same line of
    /// their `main.yaml`.
    #[serde(default, rename = "handler", skip_serializing_if = "Not::not")]
    pub(crate) is_handler: bool,
    /// What the task may do.
    pub grant: Grant,
    /// True if the task may make even its listed changes only through a reviewed call, because they
    /// do not show all that matters.
    #[serde(default, rename = "binding", skip_serializing_if = "Not::not")]
    is_binding: bool,
    /// True if the original runs in place of the built-in module.
    #[serde(default, rename = "original", skip_serializing_if = "Not::not")]
    is_original: bool,
    /// The fingerprint of the call without its gaps.
    fingerprint: String,
    /// The same without the path of the repository's clone, if the call contains that path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    portable: Option<String>,
    /// True if the fingerprints are those of a secret.
    #[serde(default, rename = "secret", skip_serializing_if = "Not::not")]
    is_secret: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    gaps: Vec<CallGap>,
}

impl ReviewedCall {
    /// Returns the parts of its arguments that the call stores as text.
    pub(crate) fn known_texts(&mut self) -> impl Iterator<Item = &mut String> {
        let gaps = self.gaps.iter_mut();
        gaps.flat_map(|gap| gap.around.iter_mut().chain(gap.around_anywhere.iter_mut().flatten()))
    }
}

/// A value that is known only after apply.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct CallGap {
    at: GapPath,
    /// The known parts of a text, with an unknown part between each two. Empty for any value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    around: Vec<String>,
    /// The same without the path of the repository's clone, if they contain it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    around_anywhere: Option<Vec<String>>,
    /// The known parts of content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    outline: Option<Outline>,
    /// For private content: the fingerprint of its outline, as of a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    private_outline: Option<String>,
}

impl CallGap {
    /// Returns false if `call` writes content that lacks the known parts, and `None` if those parts
    /// are private and this process has not planned them again.
    fn accepts_content(
        &self,
        call: &Call,
        filling: Option<&Value>,
        fingerprinter: &Fingerprinter,
    ) -> Option<bool> {
        let private = match &self.private_outline {
            Some(fingerprint) => Some(Outline::find_private(fingerprint, fingerprinter)?),
            None => None,
        };
        let content = if self.at == [CONTENT] { call.rendered_template.as_ref() } else { filling };
        Some(self.outline.as_ref().or(private.as_ref()).is_none_or(|outline| {
            let text = content.map(|text| text.reveal().to_string()).unwrap_or_default();
            outline.matches(&text, fingerprinter)
        }))
    }

    fn accepts(&self, filling: Option<&Value>, fingerprinter: &Fingerprinter) -> bool {
        if self.around.is_empty() {
            return true;
        }
        let Some(text) = filling.map(ToString::to_string) else { return false };
        let matches = |literals: &[String], text: &str| {
            let mut pattern = Text::default();
            for (index, literal) in literals.iter().enumerate() {
                if index > 0 {
                    pattern.push_gap(Gap::Unknown);
                }
                pattern.push_str(literal);
            }
            pattern.matches(text)
        };
        matches(&self.around, &text)
            || (self.around_anywhere.as_ref())
                .is_some_and(|around| matches(around, &fingerprinter.portable_text(&text)))
    }
}

/// A call, and the hosts that make it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct HostCalls {
    /// The call.
    #[serde(flatten)]
    pub call: ReviewedCall,
    /// The names of the hosts, sorted.
    pub hosts: Vec<String>,
}

#[cfg(test)]
mod tests;
