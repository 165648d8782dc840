//! Parses the result tables that the client prints with `--xml`.

use std::collections::VecDeque;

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
pub(crate) fn parse_tables(text: &str) -> Vec<Table> {
    let mut out: Vec<Table> = Vec::new();
    let mut rest = text;
    let mut current_row: VecDeque<(String, Option<String>)> = VecDeque::new();
    while let Some(start) = rest.find('<') {
        let Some(end) = rest[start..].find('>').map(|n| start + n) else { break };
        let (tag, after) = (&rest[start + 1..end], &rest[end + 1..]);
        rest = after;
        if tag.starts_with("resultset") {
            out.push(Table {
                statement: attribute(tag, "statement").unwrap_or_default(),
                rows: Vec::new(),
            });
        } else if tag == "/row" {
            if let Some(table) = out.last_mut() {
                table.rows.push(current_row.drain(..).collect());
            }
        } else if tag.starts_with("field") {
            let name = attribute(tag, "name").unwrap_or_default();
            let value = if tag.ends_with('/') {
                (!tag.contains("xsi:nil")).then(String::new)
            } else {
                let close = after.find("</field>").unwrap_or(after.len());
                rest = &after[close..];
                Some(unescape_xml(&after[..close]))
            };
            current_row.push_back((name, value));
        }
    }
    out
}

fn attribute(tag: &str, name: &str) -> Option<String> {
    let from = tag.find(&format!("{name}=\""))? + name.len() + 2;
    let to = tag[from..].find('"')? + from;
    Some(unescape_xml(&tag[from..to]))
}

/// Decodes the XML entities that the client writes.
fn unescape_xml(text: &str) -> String {
    text.replace("&lt;", "<")
        .replace("&gt;", ">")
        .replace("&quot;", "\"")
        .replace("&#x0;", "\0")
        .replace("&amp;", "&")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_client_output() {
        let text = "<?xml version=\"1.0\"?>\n\n<resultset statement=\"select 1 as a, &apos;\" xmlns:xsi=\"x\">\n  <row>\n\t<field name=\"a\">1</field>\n\t<field name=\"b\">x&lt;y &amp;lt;</field>\n\t<field name=\"c\" xsi:nil=\"true\" />\n\t<field name=\"d\"></field>\n  </row>\n</resultset>\n<?xml version=\"1.0\"?>\n<resultset statement=\"show x\" xmlns:xsi=\"x\"></resultset>\n";
        let found = parse_tables(text);
        assert_eq!(found.len(), 2);
        let row: Vec<(&str, Option<&str>)> =
            found[0].rows[0].iter().map(|(k, v)| (k.as_str(), v.as_deref())).collect();
        assert_eq!(row, [("a", Some("1")), ("b", Some("x<y &lt;")), ("c", None), ("d", Some(""))]);
        assert_eq!((found[1].statement.as_str(), found[1].rows.len()), ("show x", 0));
    }
}
