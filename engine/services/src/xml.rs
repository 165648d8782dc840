//! Reads XML responses.

use formats::xml::tree::{Name, NodeId, ParseOptions, Tree};

/// The namespace of `xsi:type` attributes.
const XSI_NAMESPACE: &str = "http://www.w3.org/2001/XMLSchema-instance";

/// A parsed XML response.
pub struct XmlResponse {
    tree: Tree,
}

impl XmlResponse {
    /// Parses an XML response body.
    pub(crate) fn parse(bytes: &[u8]) -> Result<XmlResponse, String> {
        let text = std::str::from_utf8(bytes).map_err(|e| e.to_string())?;
        Tree::parse(text, ParseOptions { no_blanks: true, no_cdata: true })
            .map(|tree| XmlResponse { tree })
    }

    /// Returns the root element.
    pub fn root(&self) -> NodeId {
        self.tree.root()
    }

    /// Returns the child elements of `element`, with their local names.
    pub fn children(&self, element: NodeId) -> impl Iterator<Item = (&str, NodeId)> {
        self.tree.nodes[element]
            .children
            .iter()
            .filter_map(|id| Some((self.tree.name(*id)?.local.as_str(), *id)))
    }

    /// Returns the first child element of `element` with this name.
    pub fn child(&self, element: NodeId, name: &str) -> Option<NodeId> {
        self.children(element).find(|(child_name, _)| *child_name == name).map(|(_, id)| id)
    }

    /// Returns the element reached by following these child names from the root element.
    pub fn element_at(&self, path: &[&str]) -> Option<NodeId> {
        path.iter().try_fold(self.root(), |at, name| self.child(at, name))
    }

    /// Returns the text of the element reached by following these child names from the root, or
    /// `None` if it is missing or empty.
    pub fn text_at(&self, path: &[&str]) -> Option<String> {
        Some(self.content(self.element_at(path)?)).filter(|text| !text.is_empty())
    }

    /// Returns an element's attribute by its qualified name.
    pub(crate) fn attribute(&self, element: NodeId, name: &str) -> Option<&str> {
        self.tree
            .attributes(element)
            .iter()
            .find(|(attribute_name, _)| attribute_name.qualified_name() == name)
            .map(|(_, value)| value.as_str())
    }

    /// Returns the `xsi:type` of an element, without its namespace prefix.
    pub(crate) fn xsi_type(&self, element: NodeId) -> Option<&str> {
        let is_type =
            |name: &Name| name.local == "type" && name.space.as_deref() == Some(XSI_NAMESPACE);
        let (_, kind) = self.tree.attributes(element).iter().find(|(name, _)| is_type(name))?;
        Some(kind.rsplit(':').next().unwrap_or(kind))
    }

    /// Returns an element's text.
    pub fn content(&self, element: NodeId) -> String {
        self.tree.text(element).unwrap_or_default()
    }

    /// Returns the text of an element and all its descendants.
    pub(crate) fn all_text(&self, element: NodeId) -> String {
        self.tree.string_value(element)
    }
}
