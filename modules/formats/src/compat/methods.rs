//! Methods under the names that released versions had. Do not use them here.

use crate::calendar::CivilTime;
use crate::digest::ContentHasher;
use crate::openpgp::Key;
use crate::python_regex::Pattern;
use crate::xml::edit::Editor;
use crate::xml::evaluate::Item;
use crate::xml::tree::{Name, NodeId, Tree};
use crate::xml::xpath::Expression;
use protocol::value::Value;

#[doc(hidden)]
impl CivilTime {
    /// Alias for `from_unix_time`.
    pub fn at(since_epoch: std::time::Duration, utc_offset: i64) -> CivilTime {
        Self::from_unix_time(since_epoch, utc_offset)
    }

    /// Alias for `format_timestamp`.
    pub fn stamp(&self) -> String {
        self.format_timestamp()
    }
}

#[doc(hidden)]
impl ContentHasher {
    /// Alias for `hex_digest`.
    pub fn name(&self) -> String {
        self.hex_digest()
    }
}

#[doc(hidden)]
impl Key {
    /// Alias for `matches_id`.
    pub fn is(&self, id: &str) -> bool {
        self.matches_id(id)
    }
}

#[doc(hidden)]
impl Pattern {
    /// Alias for `is_found_in`.
    pub fn found(&self, text: &str) -> bool {
        self.is_found_in(text)
    }

    /// Alias for `group_names`.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.group_names()
    }
}

#[doc(hidden)]
impl Editor<'_> {
    /// Alias for `select`.
    pub fn items(&self, expression: &Expression) -> Result<Vec<Item>, String> {
        self.select(expression)
    }

    /// Alias for `select_elements`.
    pub fn elements(&self, expression: &Expression) -> Result<Vec<NodeId>, String> {
        self.select_elements(expression)
    }

    /// Alias for `create_missing`.
    pub fn ensure(&mut self, expression: &Expression) -> Result<(), String> {
        self.create_missing(expression)
    }

    /// Alias for `add_children`.
    pub fn add(
        &mut self,
        expression: &Expression,
        children: &[NodeId],
        insert_after: Option<bool>,
    ) -> Result<(), String> {
        self.add_children(expression, children, insert_after)
    }

    /// Alias for `set_children`.
    pub fn set(&mut self, expression: &Expression, children: &[NodeId]) -> Result<(), String> {
        self.set_children(expression, children)
    }

    /// Alias for `build_element`.
    pub fn child(&mut self, spec: &Value) -> Result<NodeId, String> {
        self.build_element(spec)
    }

    /// Alias for `parse_element`.
    pub fn literal(&mut self, text: &str) -> Result<NodeId, String> {
        self.parse_element(text)
    }

    /// Alias for `parse_name`.
    pub fn named(&self, text: &str) -> Result<Name, String> {
        self.parse_name(text)
    }
}

#[doc(hidden)]
impl Name {
    /// Alias for `qualified_name`.
    pub fn written(&self) -> String {
        self.qualified_name()
    }

    /// Alias for `clark_notation`.
    pub fn full(&self) -> String {
        self.clark_notation()
    }
}

#[doc(hidden)]
impl Tree {
    /// Alias for `string_value`.
    pub fn string(&self, id: NodeId) -> String {
        self.string_value(id)
    }

    /// Alias for `xpath_of`.
    pub fn place(&self, id: NodeId) -> String {
        self.xpath_of(id)
    }

    /// Alias for `to_xml`.
    pub fn write(&self, pretty: bool) -> String {
        self.to_xml(pretty)
    }
}
