//! Reads XML responses.

use host::formats::xml::tree::{Id, Name, ParseOptions, Tree};

/// The namespace of `xsi:type` attributes.
const XSI_NAMESPACE: &str = "http://www.w3.org/2001/XMLSchema-instance";

/// A parsed XML response.
pub struct Answer {
    tree: Tree,
}

impl Answer {
    /// Parses an XML response body.
    pub(crate) fn read(bytes: &[u8]) -> Result<Answer, String> {
        let text = std::str::from_utf8(bytes).map_err(|e| e.to_string())?;
        Tree::parse(text, ParseOptions { no_blanks: true, no_cdata: true })
            .map(|tree| Answer { tree })
    }

    /// Returns the root element.
    pub fn root(&self) -> Id {
        self.tree.root()
    }

    /// Returns the child elements of `element`, with their local names.
    pub fn children(&self, element: Id) -> impl Iterator<Item = (&str, Id)> {
        self.tree.nodes[element]
            .children
            .iter()
            .filter_map(|id| Some((self.tree.name(*id)?.local.as_str(), *id)))
    }

    /// Returns the first child element of `element` with this name.
    pub fn child(&self, element: Id, name: &str) -> Option<Id> {
        self.children(element).find(|(child_name, _)| *child_name == name).map(|(_, id)| id)
    }

    /// Returns the element reached by following these child names from the root element.
    pub fn at(&self, path: &[&str]) -> Option<Id> {
        path.iter().try_fold(self.root(), |at, name| self.child(at, name))
    }

    /// Returns the text of the element reached by following these child names from the root, or
    /// `None` if it is missing or empty.
    pub fn text(&self, path: &[&str]) -> Option<String> {
        Some(self.content(self.at(path)?)).filter(|text| !text.is_empty())
    }

    /// Returns an element's attribute by its qualified name.
    pub(crate) fn attribute(&self, element: Id, name: &str) -> Option<&str> {
        self.tree
            .attributes(element)
            .iter()
            .find(|(attribute_name, _)| attribute_name.written() == name)
            .map(|(_, value)| value.as_str())
    }

    /// Returns the `xsi:type` of an element, without its namespace prefix.
    pub(crate) fn stated_type(&self, element: Id) -> Option<&str> {
        let is_type =
            |name: &Name| name.local == "type" && name.space.as_deref() == Some(XSI_NAMESPACE);
        let (_, kind) = self.tree.attributes(element).iter().find(|(name, _)| is_type(name))?;
        Some(kind.rsplit(':').next().unwrap_or(kind))
    }

    /// Returns an element's text.
    pub fn content(&self, element: Id) -> String {
        self.tree.text(element).unwrap_or_default()
    }

    /// Returns the text of an element and all its descendants.
    pub(crate) fn all_text(&self, element: Id) -> String {
        self.tree.string(element)
    }
}
