//! The rules for templates and conditions from before ansible-core 2.19. They apply only if
//! `core_version` selects them; every function here is neutral otherwise.
//!
//! Those versions printed a template's result as text, and then parsed some of that text as a
//! Python literal. The parsed value is data, so templates in it are never rendered.

pub(crate) mod conditions;
pub(crate) mod verbatim;

use super::syntax::template_name;
use super::values::call_arguments::is_missing_else;
use super::values::convert::{output_text, to_jinja};
use super::values::frame::Frame;
use super::values::node_values::unrendered_value;
use super::values::{group, integers};
use super::{Binding, syntax};
use crate::core_version::{self, is_before_2_19, uses_old_native_mode};
use crate::python_literal::{self, JsonNames};
use crate::source::SourceLocation;
use minijinja::value::ValueKind;
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;

/// The tests that only look at the type or identity of a value.
const TYPE_TESTS: [&str; 11] = [
    "boolean", "false", "float", "integer", "mapping", "none", "number", "sameas", "sequence",
    "string", "true",
];

/// How the output of a template, macro or block becomes a value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Conversion {
    /// A single printed value keeps its type, and no output is null. This is the rule since 2.19.
    #[default]
    Nothing,
    /// The output is text.
    Text,
    /// The output is text, unless it looks like a list, a dictionary, `True` or `False`.
    Collections,
    /// Like `Nothing`, but text that looks like any literal other than a string becomes that value.
    Literals,
}

impl Conversion {
    /// Returns the conversion for a string in a playbook or a variable.
    pub(crate) fn for_string() -> Conversion {
        match (is_before_2_19(), uses_old_native_mode()) {
            (false, _) => Conversion::Nothing,
            (true, false) => Conversion::Collections,
            (true, true) => Conversion::Literals,
        }
    }

    /// Returns the conversion for a template file.
    pub(crate) fn for_file() -> Conversion {
        if is_before_2_19() { Conversion::Text } else { Conversion::Nothing }
    }

    /// Returns the conversion for a file of the `template` lookup, given its `convert_data` and
    /// `jinja2_native` options.
    pub(crate) fn for_lookup(text: &str, converts_data: bool, is_native: bool) -> Conversion {
        match Conversion::for_string() {
            Conversion::Nothing => Conversion::Nothing,
            _ if !syntax::is_template(text) => Conversion::Text,
            Conversion::Literals if is_native => Conversion::Literals,
            _ if converts_data => Conversion::Collections,
            _ => Conversion::Text,
        }
    }

    /// Converts an output: its only printed value, or else its text. `None` is an empty output.
    pub(crate) fn apply(self, output: Option<JinjaValue>) -> Result<JinjaValue, Error> {
        let Some(value) = output else {
            let is_null = matches!(self, Conversion::Nothing | Conversion::Literals);
            return Ok(if is_null { JinjaValue::from(()) } else { JinjaValue::from("") });
        };
        if self == Conversion::Nothing {
            return Ok(value);
        }
        match value.kind() {
            ValueKind::String if verbatim::is_marked(&value) => Ok(value),
            ValueKind::String => {
                Ok(value.as_str().and_then(|text| self.parse(text)).map_or(value, to_jinja))
            }
            _ if self == Conversion::Literals => Ok(value),
            // Parsing the text would give an equal value, but without its secret and unknown parts.
            _ if self == Conversion::Collections && survives_printing(&value) => Ok(value),
            ValueKind::None if !prints_none() => Ok(JinjaValue::from("")),
            _ => output_text(&value).map(JinjaValue::from),
        }
    }

    /// Converts the output of the template with this `template_name`. In a template such as
    /// `{{ port }}`, a variable that is itself a number or null keeps its type.
    pub(crate) fn apply_to_template(
        self,
        output: Option<JinjaValue>,
        name: &str,
        frame: &Frame,
    ) -> Result<JinjaValue, Error> {
        match output {
            Some(value)
                if self == Conversion::Collections
                    && (value.is_none() || integers::is_number(&value))
                    && template_name::source_of(name)
                        .is_some_and(|text| is_lone_constant_variable(&text, frame)) =>
            {
                Ok(value)
            }
            output => self.apply(output),
        }
    }

    /// Returns the value that a text is converted to, or `None` if it stays a string.
    fn parse(self, text: &str) -> Option<Value> {
        let json_names = match self {
            Conversion::Collections
                if text.starts_with(['[', '{']) || matches!(text, "True" | "False") =>
            {
                JsonNames::Accepted
            }
            Conversion::Literals if may_be_literal(text) => JsonNames::Rejected,
            _ => return None,
        };
        let node =
            python_literal::parse(text, json_names, &SourceLocation::synthetic("a literal"))?;
        let is_set = text.starts_with('{') && node.as_map().is_none();
        (node.as_str().is_none() && !is_set).then(|| unrendered_value(&node))
    }
}

/// Returns true for the values whose text `Conversion::Collections` converts back.
fn survives_printing(value: &JinjaValue) -> bool {
    match value.kind() {
        ValueKind::Bool | ValueKind::Map => true,
        ValueKind::Seq | ValueKind::Iterable => {
            !(value.is_tuple() || group::is_group(value) || is_missing_else(value))
        }
        _ => false,
    }
}

/// Returns false for a text that no conversion changes, judging by its first character.
fn may_be_literal(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_digit() || "[{(+-.'\"TFN".contains(c))
}

/// Returns true if a template is `{{ name }}`, and the variable's definition is not a template.
fn is_lone_constant_variable(text: &str, frame: &Frame) -> bool {
    let name = text.strip_prefix("{{").and_then(|rest| rest.strip_suffix("}}")).map(str::trim);
    let name = name.filter(|name| name.chars().all(|c| c.is_alphanumeric() || c == '_'));
    match name.and_then(|name| frame.binding(name)) {
        Some(Binding::Source(node)) => !node.as_str().is_some_and(syntax::is_template),
        binding => binding.is_some(),
    }
}

/// Returns true if a playbook string's text may become another value once its gaps are known.
/// `fill_gaps` returns the text with this string in each gap.
pub(crate) fn may_convert_when_known(fill_gaps: impl Fn(&str) -> String) -> bool {
    let conversion = Conversion::for_string();
    conversion != Conversion::Nothing
        && ["0", "[]", "0: 0"].iter().any(|sample| conversion.parse(&fill_gaps(sample)).is_some())
}

/// Returns true if the `template` lookup returns verbatim text instead of its converted result.
pub(crate) fn lookup_returns_text(converts_data: bool, is_native: bool) -> bool {
    if uses_old_native_mode() { !is_native } else { !converts_data }
}

/// Returns true if `None` is printed as `None` instead of as nothing.
pub(crate) fn prints_none() -> bool {
    uses_old_native_mode()
}

/// Returns true if tuples are printed with parentheses instead of as lists.
pub(crate) fn prints_tuples() -> bool {
    is_before_2_19()
}

/// Returns true if the items of a loop keep `omit`, so that `{{ item.mode }}` can omit an argument.
pub(crate) fn loops_keep_omit() -> bool {
    is_before_2_19()
}

/// Returns true if the `bool` filter returns `None` unchanged.
pub(crate) fn bool_keeps_none() -> bool {
    is_before_2_19() && core_version::current().minor > 16
}

/// Returns true if this test is false for an undefined value, instead of failing.
pub(crate) fn is_false_for_undefined(test: &str) -> bool {
    is_before_2_19() && TYPE_TESTS.contains(&syntax::rewrite::unqualified_name(test))
}

/// Returns true if Python filters and tests are called with undefined values, instead of failing.
pub(crate) fn plugins_receive_undefined() -> bool {
    is_before_2_19()
}

/// Returns the value that `set_fact` stores: `yes`, `no`, `true` and `false` become booleans.
pub fn fact_value(value: Value) -> Value {
    if Conversion::for_string() != Conversion::Collections {
        return value;
    }
    let is_any = |words: [&str; 2]| {
        value.as_str().is_some_and(|text| words.iter().any(|word| text.eq_ignore_ascii_case(word)))
    };
    let truth = is_any(["yes", "true"]);
    if !truth && !is_any(["no", "false"]) {
        value
    } else if value.has_secret() {
        Value::Bool(truth).into_secret()
    } else {
        Value::Bool(truth)
    }
}
