//! Converts a task's arguments to attributes, so that equivalent spellings compare as equal.

use crate::apply::context::TaskContext;
use crate::apply::module::http;
use crate::declarations::{Attribute, Declaration};
use crate::vars::HostScope;
use language::confinement::IdentityBuilder;
use protocol::arguments::{Argument, ArgumentType, FromValue};
use protocol::model::format1::read_text;
use protocol::model::text::{Gap, Text};
use protocol::url_passwords;
use protocol::value::{Map, Value, private_keys};
use std::sync::Arc;

/// A longer value is compared, but not shown.
pub(super) const MAX_SHOWN_BYTES: usize = 4 << 20;

/// A rendered argument.
#[derive(Clone)]
pub(super) struct RenderedArgument {
    pub(super) name: String,
    pub(super) value: Value,
    /// The text to show instead of the value.
    pub(super) display_text: Option<Arc<Text>>,
}

/// Formats a value as YAML that keeps its lines, so that an edit of one line is shown as one.
pub(super) fn readable_yaml(value: &Value) -> String {
    language::yaml::to_folded_yaml(value, 2, usize::MAX, true)
}

impl RenderedArgument {
    pub(super) fn new(name: &str, value: Value) -> RenderedArgument {
        RenderedArgument { name: name.to_owned(), value, display_text: None }
    }

    /// Returns the value as it may be shown.
    pub(super) fn text(&self) -> Arc<str> {
        let text = self.text_with_url_passwords();
        if url_passwords::is_in(&text) { url_passwords::redact(&text).into() } else { text }
    }

    /// Returns the value with the expression of each unknown part, if it has such parts.
    pub(super) fn text_with_expressions(&self) -> Option<Arc<str>> {
        let text = self.display_text.as_ref()?.with_expressions()?;
        Some(url_passwords::redact(&private_keys::redact(&text)).into())
    }

    fn text_with_url_passwords(&self) -> Arc<str> {
        match (&self.display_text, &self.value) {
            (Some(shown), _) => private_keys::redact(&shown.to_string()).into(),
            (None, Value::Str(text)) if !private_keys::is_in(text) => text.to_arc(),
            (None, Value::Map(_)) => {
                readable_yaml(&with_placeholders(&self.value.redacted())).into()
            }
            (None, Value::Secret(hidden)) if hidden.first_unknown().is_some() => {
                protocol::value::UNKNOWN_PLACEHOLDER.into()
            }
            (None, value) => value.redacted().to_string().into(),
        }
    }

    /// Redacts what looks like a credential in a URL. The digest still covers it.
    pub(super) fn hide_url_tokens(&mut self) {
        let url = self.text();
        let redacted = http::redact_tokens(&url);
        if redacted != *url {
            self.display_text = Some(read_text(&redacted).into());
        }
    }

    /// Returns true if no part of the value is known.
    fn is_wholly_unknown(&self) -> bool {
        match (&self.display_text, &self.value) {
            (Some(shown), _) => shown.has(Gap::Unknown) && shown.literals().eq(["", ""]),
            (None, Value::Secret(hidden)) => hidden.first_unknown().is_some(),
            (None, value) => matches!(value, Value::Unknown(_)),
        }
    }

    /// Returns true if the first word of the value is not fully known.
    pub(super) fn starts_with_unknown_word(&self) -> bool {
        let has_known_word =
            |shown: &Arc<Text>| shown.literal_prefix().trim_start().contains(char::is_whitespace);
        self.value.first_unknown().is_some()
            && !self.display_text.as_ref().is_some_and(has_known_word)
    }

    /// Returns true if `text` shows the value in full.
    pub(super) fn is_plain(&self) -> bool {
        self.display_text.is_none()
            && !url_passwords::is_in_value(&self.value)
            && !self.value.has_secret()
            && private_keys::redact_value(&self.value).is_none()
            && self.value.first_unknown().is_none()
            && self.value.as_str().is_none_or(|text| text.len() <= MAX_SHOWN_BYTES)
    }

    /// Returns the value with text in place of each part that cannot be shown.
    pub(super) fn displayed_value(&self) -> Value {
        let of = |value: &Value| RenderedArgument::new("", value.clone()).displayed_value();
        match &self.value {
            _ if self.is_plain() => self.value.clone(),
            Value::List(items) if self.display_text.is_none() => Value::list(items.iter().map(of)),
            Value::Map(entries) if self.display_text.is_none() => {
                entries.iter().map(|(key, item)| (of(key), of(item))).collect::<Map>().into()
            }
            _ => Value::Str(self.text().into()),
        }
    }

    /// Returns a digest of the value, or `None` if `text` shows the value in full and can be
    /// compared instead. Adds the value's unknown inputs to the declaration.
    pub(super) fn digest(&self, declaration: &mut Declaration) -> Option<String> {
        if self.is_plain() {
            return None;
        }
        let mut builder = IdentityBuilder::default();
        builder.add_value(&self.value);
        let identity = builder.finish();
        declaration.unknown_inputs.extend(identity.causes().clone());
        Some(identity.digest().to_owned())
    }

    /// Adds the argument to a declaration as an attribute.
    pub(super) fn add_to(&self, declaration: &mut Declaration) {
        let (text, digest) = (self.text(), self.digest(declaration));
        let is_short = text.len() <= MAX_SHOWN_BYTES;
        let display_value = if is_short { text } else { format!("({} bytes)", text.len()).into() };
        let is_unknown = self.value.first_unknown().is_some();
        let items = match &self.value {
            Value::List(items) if is_short && self.display_text.is_none() => items
                .iter()
                .map(|item| {
                    let text = RenderedArgument::new("", item.clone()).text();
                    // Without a dash, the entries of neighbouring dictionaries would run together.
                    if item.as_map().is_some() {
                        format!("- {}", text.trim_end().replace('\n', "\n  "))
                    } else {
                        text.to_string()
                    }
                })
                .collect(),
            _ => Vec::new(),
        };
        declaration.attributes.push(Attribute {
            items,
            name: self.name.clone(),
            display_value,
            with_expressions: self.text_with_expressions().filter(|_| is_short),
            digest,
            is_unknown,
            is_wholly_unknown: self.is_wholly_unknown(),
            is_withheld: false,
        });
    }

    /// Hides the value, for `no_log`.
    pub(super) fn hide(&mut self) {
        self.display_text = Some(Text::gap(Gap::Secret).into());
    }
}

/// Returns the arguments under their main names and in canonical form, without those that have
/// their default values.
pub(super) fn normalize(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: Map,
) -> Vec<RenderedArgument> {
    let module = modules::registry::find(if module == "template" { "copy" } else { module });
    let declared = module.map(|module| (module.arguments)()).unwrap_or_default();
    let mut settings = Vec::with_capacity(args.len());
    for (raw_name, value) in args.into_iter().filter(|(_, value)| !matches!(value, Value::Null)) {
        let raw_name = raw_name.as_str().unwrap_or_default();
        let argument = declared
            .iter()
            .find(|candidate| candidate.name == raw_name || candidate.aliases.contains(&raw_name));
        let mut setting =
            RenderedArgument::new(argument.map_or(raw_name, |candidate| candidate.name), value);
        if setting.value.first_unknown().is_some() || setting.value.has_secret() {
            setting.display_text = render_partially(ctx, scope, raw_name, &setting.value);
        } else {
            setting.value = canonical_value(argument, setting.value);
            if argument.is_some_and(|argument| is_default(argument, &setting.value)) {
                continue;
            }
        }
        settings.push(setting);
    }
    settings
}

/// Renders an argument with placeholders for its unknown and secret parts.
fn render_partially(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    name: &str,
    value: &Value,
) -> Option<Arc<Text>> {
    let action = &ctx.task.action;
    let named_node = action.args.iter().find(|(key, _)| key == name).map(|(_, node)| node);
    let node = action.free_form.as_ref().filter(|_| name == "_raw_params").or(named_node)?;
    let text = ctx.run.templates.render_with_gaps(node, &scope.template_scope())?;
    // A password argument is secret by its name, even if it is rendered from public values.
    let is_safe_to_show = !value.has_secret() || text.has(Gap::Secret);
    let is_scalar = value.as_list().is_none() && value.as_map().is_none();
    (is_safe_to_show && is_scalar).then(|| text.into())
}

/// Normalizes booleans, file modes, string lists and key order, so that equivalent values are
/// equal.
fn canonical_value(argument: Option<&Argument>, value: Value) -> Value {
    let kind = argument.map(|argument| argument.kind);
    match &value {
        _ if kind == Some(bool::KIND) => {
            bool::from_value(&value).map_or(value, |flag| flag.to_string().into())
        }
        Value::Int(mode) if kind == Some(ArgumentType::of("mode")) => format!("{mode:04o}").into(),
        Value::Str(mode) if kind == Some(ArgumentType::of("mode")) => {
            match u32::from_str_radix(mode, 8) {
                Ok(mode) => format!("{mode:04o}").into(),
                Err(_) => value,
            }
        }
        _ if kind == Some(<Vec<String>>::KIND) => {
            <Vec<String>>::from_value(&value).map_or(value, Value::from)
        }
        _ => with_sorted_keys(&value),
    }
}

/// Replaces the unknown parts of a value with a placeholder.
fn with_placeholders(value: &Value) -> Value {
    match value {
        Value::Unknown(_) => protocol::value::UNKNOWN_PLACEHOLDER.into(),
        Value::List(items) => Value::list(items.iter().map(with_placeholders)),
        Value::Map(entries) => {
            let entries =
                entries.iter().map(|(key, item)| (with_placeholders(key), with_placeholders(item)));
            entries.collect::<Map>().into()
        }
        scalar => scalar.clone(),
    }
}

fn with_sorted_keys(value: &Value) -> Value {
    match value {
        Value::List(items) => Value::list(items.iter().map(with_sorted_keys)),
        Value::Map(entries) => {
            let mut entries: Vec<(Value, Value)> =
                entries.iter().map(|(key, item)| (key.clone(), with_sorted_keys(item))).collect();
            entries.sort_by_cached_key(|(key, _)| key.to_string());
            entries.into_iter().collect::<Map>().into()
        }
        scalar => scalar.clone(),
    }
}

/// Returns true if a value is that of an argument's default, which is given as Rust source such as
/// `true` or `State::Present`.
fn is_default(argument: &Argument, value: &Value) -> bool {
    let Some(source) = argument.default else { return false };
    let text = value.to_string();
    match source.rsplit_once("::") {
        Some((_, variant)) => {
            argument.choices.contains(&text.as_str())
                && text.replace(['_', '-'], "").eq_ignore_ascii_case(variant.trim())
        }
        None => source == text,
    }
}
