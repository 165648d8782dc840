//! Parses the result tables that the client prints with `--xml`.

use formats::xml::tree::{NodeId, ParseOptions, Tree};
use protocol::outcome::ModuleError;

/// The result set of one statement, with its columns in order. `None` is NULL.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Table {
    /// The statement.
    pub(crate) statement: String,
    /// The rows, as pairs of column name and value.
    pub(crate) rows: Vec<Vec<(String, Option<String>)>>,
}

impl Table {
    /// The first value of the first row.
    pub(crate) fn first_value(&self) -> Option<String> {
        self.rows.first()?.first()?.1.clone()
    }
    /// The first value of each row.
    pub(crate) fn first_column(&self) -> Vec<String> {
        self.rows.iter().filter_map(|row| row.first()?.1.clone()).collect()
    }
}

/// Parses the client's `--xml` output into one table for each result set.
pub(crate) fn parse_tables(text: &str) -> Result<Vec<Table>, ModuleError> {
    let documents = text.split("<?xml version=\"1.0\"?>").skip(1);
    let tables = documents.map(|document| {
        // XML would read a carriage return as a line feed, and has no reference for NUL.
        let document = document.replace('\r', "&#13;").replace("&#x0;", "\0");
        let tree = Tree::parse(&document, ParseOptions::default());
        let tree = tree.map_err(|why| {
            ModuleError::failed(format!("cannot read the output of the client: {why}"))
        })?;
        let attribute = |node: NodeId, wanted: &str| {
            let found = tree.attributes(node).iter().find(|(name, _)| name.local == wanted);
            found.map(|(_, value)| value.clone())
        };
        let elements = |node: NodeId| {
            tree.nodes[node].children.iter().copied().filter(|child| tree.name(*child).is_some())
        };
        let field = |node| {
            let value = attribute(node, "nil").is_none().then(|| tree.string_value(node));
            (attribute(node, "name").unwrap_or_default(), value)
        };
        Ok(Table {
            statement: attribute(tree.root(), "statement").unwrap_or_default(),
            rows: elements(tree.root()).map(|row| elements(row).map(field).collect()).collect(),
        })
    });
    tables.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_client_output() {
        let text = "<?xml version=\"1.0\"?>\n\n<resultset statement=\"select 1 as a, &apos;\" xmlns:xsi=\"x\">\n  <row>\n\t<field name=\"a\">1</field>\n\t<field name=\"b\">x&lt;y &amp;lt;\r\u{1}&#x0;</field>\n\t<field name=\"c\" xsi:nil=\"true\" />\n\t<field name=\"d\"></field>\n  </row>\n</resultset>\n<?xml version=\"1.0\"?>\n<resultset statement=\"show x\" xmlns:xsi=\"x\"></resultset>\n";
        let found = parse_tables(text).unwrap();
        assert_eq!(found.len(), 2);
        let row: Vec<(&str, Option<&str>)> =
            found[0].rows[0].iter().map(|(k, v)| (k.as_str(), v.as_deref())).collect();
        assert_eq!(
            row,
            [("a", Some("1")), ("b", Some("x<y &lt;\r\u{1}\0")), ("c", None), ("d", Some(""))]
        );
        assert_eq!((found[1].statement.as_str(), found[1].rows.len()), ("show x", 0));
    }
}
