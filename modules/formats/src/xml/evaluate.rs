//! Evaluates XPath expressions against a document.

use super::tree::{Kind, Name, NodeId, Tree};
use super::xpath::{Axis, Expression, NodeTest, Path, Step};
use std::cmp::Ordering;

/// A node or one of its attributes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Item {
    /// The node.
    pub node: NodeId,
    /// The attribute's index, if this item is an attribute.
    pub attribute: Option<usize>,
}

impl Item {
    fn of(node: NodeId) -> Item {
        Item { node, attribute: None }
    }
}

/// The value of an XPath expression.
#[derive(Debug, Clone, PartialEq)]
pub enum XPathValue {
    /// A node set, in document order.
    Items(Vec<Item>),
    /// A string.
    Text(String),
    /// A number.
    Number(f64),
    /// A boolean.
    Bool(bool),
}

/// Pairs of a prefix used in expressions and its namespace URI.
pub(crate) type Namespaces = [(String, String)];

/// Evaluates an XPath expression with `from` as the context node.
///
/// # Errors
/// Fails on an unknown prefix or function, on invalid arguments, or if a value that must be a node
/// set is not.
pub fn evaluate(
    tree: &Tree,
    namespaces: &Namespaces,
    expression: &Expression,
    from: NodeId,
) -> Result<XPathValue, String> {
    let mut order = vec![0; tree.nodes.len()];
    assign_document_order(tree, 0, &mut 0, &mut order);
    Evaluator { tree, namespaces, order }
        .evaluate(expression, &Context { item: Item::of(from), position: 1, size: 1 })
}

/// Stores the document-order positions of a node and its descendants in `order`, starting at
/// `next`.
fn assign_document_order(tree: &Tree, id: NodeId, next: &mut usize, order: &mut [usize]) {
    order[id] = *next;
    *next += 1;
    tree.nodes[id]
        .children
        .iter()
        .for_each(|child| assign_document_order(tree, *child, next, order));
}

/// Resolves a prefix to its namespace URI.
pub(crate) fn namespace_of<'a>(
    namespaces: &'a Namespaces,
    prefix: &str,
) -> Result<Option<&'a str>, String> {
    match prefix {
        "" => Ok(None),
        "xml" => Ok(Some("http://www.w3.org/XML/1998/namespace")),
        prefix => namespaces
            .iter()
            .find(|(declared_prefix, _)| declared_prefix == prefix)
            .map(|(_, namespace)| Some(namespace.as_str()))
            .ok_or_else(|| format!("Undefined namespace prefix {prefix}")),
    }
}

struct Context {
    item: Item,
    position: usize,
    size: usize,
}

struct Evaluator<'a> {
    tree: &'a Tree,
    namespaces: &'a Namespaces,
    /// The document-order position of each node.
    order: Vec<usize>,
}

impl Evaluator<'_> {
    /// Evaluates an expression in a context.
    fn evaluate(&self, expression: &Expression, context: &Context) -> Result<XPathValue, String> {
        Ok(match expression {
            Expression::Text(text) => XPathValue::Text(text.clone()),
            Expression::Number(number) => XPathValue::Number(*number),
            Expression::Minus(inner) => {
                XPathValue::Number(-self.to_number(&self.evaluate(inner, context)?))
            }
            Expression::Path(path) => {
                let start = if path.absolute { Item::of(0) } else { context.item };
                XPathValue::Items(self.walk(path, vec![start])?)
            }
            Expression::Filter(inner, predicates, relative_path) => {
                let mut items = self.evaluate_node_set(inner, context)?;
                for predicate in predicates {
                    items = self.apply_predicate(items, predicate)?;
                }
                XPathValue::Items(self.walk(relative_path, items)?)
            }
            Expression::Call(name, arguments) => self.call(name, arguments, context)?,
            Expression::Binary("or", left, right) => XPathValue::Bool(
                to_boolean(&self.evaluate(left, context)?)
                    || to_boolean(&self.evaluate(right, context)?),
            ),
            Expression::Binary("and", left, right) => XPathValue::Bool(
                to_boolean(&self.evaluate(left, context)?)
                    && to_boolean(&self.evaluate(right, context)?),
            ),
            Expression::Binary("|", left, right) => {
                let mut items = self.evaluate_node_set(left, context)?;
                items.extend(self.evaluate_node_set(right, context)?);
                XPathValue::Items(self.sorted(items))
            }
            Expression::Binary(operator, left, right) => {
                let (left, right) = (self.evaluate(left, context)?, self.evaluate(right, context)?);
                match *operator {
                    "=" | "!=" | "<" | "<=" | ">" | ">=" => {
                        XPathValue::Bool(self.compare(operator, &left, &right))
                    }
                    operator => {
                        let (left, right) = (self.to_number(&left), self.to_number(&right));
                        XPathValue::Number(match operator {
                            "+" => left + right,
                            "-" => left - right,
                            "*" => left * right,
                            "div" => left / right,
                            _ => left % right,
                        })
                    }
                }
            }
        })
    }

    /// Evaluates an expression that must yield a node set.
    fn evaluate_node_set(
        &self,
        expression: &Expression,
        context: &Context,
    ) -> Result<Vec<Item>, String> {
        match self.evaluate(expression, context)? {
            XPathValue::Items(items) => Ok(items),
            _ => Err("Invalid expression: expected a node set".into()),
        }
    }

    /// Sorts nodes into document order and removes duplicates.
    fn sorted(&self, mut items: Vec<Item>) -> Vec<Item> {
        items.sort_by_key(|item| (self.order[item.node], item.attribute));
        items.dedup();
        items
    }

    /// Applies the steps of a path to the starting nodes `items`, and returns the selected nodes in
    /// document order.
    fn walk(&self, path: &Path, mut items: Vec<Item>) -> Result<Vec<Item>, String> {
        for step in &path.steps {
            let mut next = Vec::new();
            for item in items {
                next.extend(self.evaluate_step(step, item)?);
            }
            items = self.sorted(next);
        }
        Ok(items)
    }

    /// Returns the nodes on a step's axis from `from` that pass its node test and predicates.
    fn evaluate_step(&self, step: &Step, from: Item) -> Result<Vec<Item>, String> {
        let mut found = Vec::new();
        for item in self.nodes_on_axis(step.axis, from) {
            if self.passes_node_test(&step.test, item)? {
                found.push(item);
            }
        }
        for predicate in &step.predicates {
            found = self.apply_predicate(found, predicate)?;
        }
        Ok(found)
    }

    fn apply_predicate(
        &self,
        items: Vec<Item>,
        predicate: &Expression,
    ) -> Result<Vec<Item>, String> {
        let (size, mut kept) = (items.len(), Vec::new());
        for (at, item) in items.into_iter().enumerate() {
            let is_selected =
                match self.evaluate(predicate, &Context { item, position: at + 1, size })? {
                    XPathValue::Number(number) => number == (at + 1) as f64,
                    other => to_boolean(&other),
                };
            kept.extend(is_selected.then_some(item));
        }
        Ok(kept)
    }

    /// Returns the nodes on an axis, nearest first. `Axis::Own` is XPath's `self` axis.
    fn nodes_on_axis(&self, axis: Axis, from: Item) -> Vec<Item> {
        let node = from.node;
        let parent =
            if from.attribute.is_some() { Some(node) } else { self.tree.nodes[node].parent };
        let children = |id: NodeId| self.tree.nodes[id].children.clone();
        let siblings = |after: bool| -> Vec<NodeId> {
            let all = parent.filter(|_| from.attribute.is_none()).map(children).unwrap_or_default();
            let at = all.iter().position(|id| *id == node).unwrap_or(0);
            if after {
                all[(at + 1).min(all.len())..].to_vec()
            } else {
                all[..at].iter().rev().copied().collect()
            }
        };
        let ancestors = || std::iter::successors(parent, |id| self.tree.nodes[*id].parent);
        let all = || self.descendants(0);
        let is_attribute = from.attribute.is_some();
        let ids: Vec<NodeId> = match axis {
            Axis::Own => return vec![from],
            Axis::Attribute if !is_attribute => {
                return (0..self.tree.attributes(node).len())
                    .map(|at| Item { node, attribute: Some(at) })
                    .collect();
            }
            Axis::Attribute => Vec::new(),
            Axis::Child => {
                if is_attribute {
                    Vec::new()
                } else {
                    children(node)
                }
            }
            Axis::Parent => parent.into_iter().collect(),
            Axis::Ancestor => ancestors().collect(),
            Axis::AncestorOrSelf => {
                return std::iter::once(from).chain(ancestors().map(Item::of)).collect();
            }
            Axis::Descendant => {
                if is_attribute {
                    Vec::new()
                } else {
                    self.descendants(node)
                }
            }
            Axis::DescendantOrSelf if is_attribute => return vec![from],
            Axis::DescendantOrSelf => std::iter::once(node).chain(self.descendants(node)).collect(),
            Axis::FollowingSibling => siblings(true),
            Axis::PrecedingSibling => siblings(false),
            Axis::Following => {
                let descendant_ids = self.descendants(node);
                all()
                    .into_iter()
                    .filter(|id| self.order[*id] > self.order[node] && !descendant_ids.contains(id))
                    .collect()
            }
            Axis::Preceding => {
                let ancestor_ids: Vec<NodeId> = ancestors().collect();
                all()
                    .into_iter()
                    .rev()
                    .filter(|id| self.order[*id] < self.order[node] && !ancestor_ids.contains(id))
                    .collect()
            }
        };
        ids.into_iter().map(Item::of).collect()
    }

    /// Returns all descendants of a node in document order.
    fn descendants(&self, id: NodeId) -> Vec<NodeId> {
        let mut all = Vec::new();
        for child in &self.tree.nodes[id].children {
            all.push(*child);
            all.extend(self.descendants(*child));
        }
        all
    }

    /// Returns true if a node or attribute passes an XPath node test.
    fn passes_node_test(&self, test: &NodeTest, item: Item) -> Result<bool, String> {
        let kind = &self.tree.nodes[item.node].kind;
        let is_node = item.attribute.is_none();
        Ok(match test {
            NodeTest::Node => true,
            NodeTest::Text => is_node && matches!(kind, Kind::Text(_) | Kind::Cdata(_)),
            NodeTest::Comment => is_node && matches!(kind, Kind::Comment(_)),
            NodeTest::Instruction(target) => match kind {
                Kind::Instruction(text) if is_node => {
                    target.as_ref().is_none_or(|t| text.split_whitespace().next() == Some(t))
                }
                _ => false,
            },
            NodeTest::Name(prefix, local) => {
                let Some(name) = self.name(item) else { return Ok(false) };
                let namespace =
                    if prefix == "*" { None } else { namespace_of(self.namespaces, prefix)? };
                (prefix == "*" || name.space.as_deref() == namespace)
                    && (local == "*" || name.local == *local)
            }
        })
    }

    fn name(&self, item: Item) -> Option<&Name> {
        match item.attribute {
            Some(at) => self.tree.attributes(item.node).get(at).map(|(name, _)| name),
            None => self.tree.name(item.node),
        }
    }

    fn string_value(&self, item: Item) -> String {
        match item.attribute {
            Some(at) => self
                .tree
                .attributes(item.node)
                .get(at)
                .map(|(_, value)| value.clone())
                .unwrap_or_default(),
            None => self.tree.string_value(item.node),
        }
    }

    /// Converts a value to a string, as XPath's `string()` does.
    fn to_text(&self, value: &XPathValue) -> String {
        match value {
            XPathValue::Items(items) => {
                items.first().map(|item| self.string_value(*item)).unwrap_or_default()
            }
            XPathValue::Text(text) => text.clone(),
            XPathValue::Bool(truth) => truth.to_string(),
            XPathValue::Number(number) if number.is_infinite() => {
                if *number > 0.0 { "Infinity" } else { "-Infinity" }.to_string()
            }
            XPathValue::Number(number) => number.to_string(),
        }
    }

    /// Converts a value to a number, as XPath's `number()` does; NaN if it is not numeric.
    fn to_number(&self, value: &XPathValue) -> f64 {
        match value {
            XPathValue::Number(number) => *number,
            XPathValue::Bool(truth) => f64::from(u8::from(*truth)),
            other => {
                let text = self.to_text(other);
                let text = text.trim();
                let is_decimal = text
                    .strip_prefix('-')
                    .unwrap_or(text)
                    .chars()
                    .all(|c| c.is_ascii_digit() || c == '.');
                text.parse().ok().filter(|_| is_decimal).unwrap_or(f64::NAN)
            }
        }
    }

    fn compare(&self, operator: &str, left: &XPathValue, right: &XPathValue) -> bool {
        match (left, right) {
            // A comparison with a node set is true if it is true for any node.
            (XPathValue::Items(items), other) if !matches!(other, XPathValue::Bool(_)) => {
                items.iter().any(|item| {
                    self.compare(operator, &XPathValue::Text(self.string_value(*item)), other)
                })
            }
            (other, XPathValue::Items(items)) if !matches!(other, XPathValue::Bool(_)) => {
                items.iter().any(|item| {
                    self.compare(operator, other, &XPathValue::Text(self.string_value(*item)))
                })
            }
            _ => {
                let equal = || match (left, right) {
                    (XPathValue::Bool(_), _) | (_, XPathValue::Bool(_)) => {
                        to_boolean(left) == to_boolean(right)
                    }
                    (XPathValue::Number(_), _) | (_, XPathValue::Number(_)) => {
                        self.to_number(left) == self.to_number(right)
                    }
                    _ => self.to_text(left) == self.to_text(right),
                };
                let order = || self.to_number(left).partial_cmp(&self.to_number(right));
                match operator {
                    "=" => equal(),
                    "!=" => !equal(),
                    "<" => order() == Some(Ordering::Less),
                    "<=" => order().is_some_and(Ordering::is_le),
                    ">" => order() == Some(Ordering::Greater),
                    _ => order().is_some_and(Ordering::is_ge),
                }
            }
        }
    }

    /// Calls the built-in XPath function `name` with `arguments`.
    fn call(
        &self,
        name: &str,
        arguments: &[Expression],
        context: &Context,
    ) -> Result<XPathValue, String> {
        let values = arguments
            .iter()
            .map(|argument| self.evaluate(argument, context))
            .collect::<Result<Vec<_>, _>>()?;
        let context_node = XPathValue::Items(vec![context.item]);
        let text = |at: usize| self.to_text(values.get(at).unwrap_or(&context_node));
        let first = || values.first().unwrap_or(&context_node);
        let first_node_name = || match first() {
            XPathValue::Items(items) => Ok(items.first().and_then(|item| self.name(*item))),
            _ => Err("Invalid type".to_string()),
        };
        let (min_args, max_args) = match name {
            "last" | "position" | "true" | "false" => (0, 0),
            "name" | "local-name" | "namespace-uri" | "string" | "string-length"
            | "normalize-space" | "number" => (0, 1),
            "count" | "boolean" | "not" | "sum" | "floor" | "ceiling" | "round" => (1, 1),
            "starts-with" | "contains" | "substring-before" | "substring-after" => (2, 2),
            "substring" => (2, 3),
            "translate" => (3, 3),
            "concat" => (2, usize::MAX),
            _ => return Err(format!("Unregistered function {name}")),
        };
        if !(min_args..=max_args).contains(&values.len()) {
            return Err(format!("Invalid number of arguments of {name}"));
        }
        Ok(match (name, first()) {
            ("last", _) => XPathValue::Number(context.size as f64),
            ("position", _) => XPathValue::Number(context.position as f64),
            ("true" | "false", _) => XPathValue::Bool(name == "true"),
            ("count", XPathValue::Items(items)) => XPathValue::Number(items.len() as f64),
            ("sum", XPathValue::Items(items)) => XPathValue::Number(
                items
                    .iter()
                    .map(|item| self.to_number(&XPathValue::Text(self.string_value(*item))))
                    .sum(),
            ),
            ("count" | "sum", _) => return Err("Invalid type".to_string()),
            ("name", _) => {
                XPathValue::Text(first_node_name()?.map(Name::qualified_name).unwrap_or_default())
            }
            ("local-name", _) => XPathValue::Text(
                first_node_name()?.map(|name| name.local.clone()).unwrap_or_default(),
            ),
            ("namespace-uri", _) => XPathValue::Text(
                first_node_name()?.and_then(|name| name.space.clone()).unwrap_or_default(),
            ),
            ("string", found) => XPathValue::Text(self.to_text(found)),
            ("concat", _) => {
                XPathValue::Text(values.iter().map(|value| self.to_text(value)).collect())
            }
            ("starts-with", _) => XPathValue::Bool(text(0).starts_with(&text(1))),
            ("contains", _) => XPathValue::Bool(text(0).contains(&text(1))),
            ("substring-before", _) => XPathValue::Text(
                text(0).split_once(&text(1)).map_or("", |(before, _)| before).to_string(),
            ),
            ("substring-after", _) => XPathValue::Text(
                text(0).split_once(&text(1)).map_or("", |(_, after)| after).to_string(),
            ),
            ("substring", _) => {
                let from = (self.to_number(&values[1]) + 0.5).floor();
                let to = values
                    .get(2)
                    .map_or(f64::INFINITY, |length| from + (self.to_number(length) + 0.5).floor());
                let is_in_range = |at: usize| ((at + 1) as f64) >= from && ((at + 1) as f64) < to;
                XPathValue::Text(
                    text(0)
                        .chars()
                        .enumerate()
                        .filter(|(at, _)| is_in_range(*at))
                        .map(|(_, c)| c)
                        .collect(),
                )
            }
            ("string-length", _) => XPathValue::Number(text(0).chars().count() as f64),
            ("normalize-space", _) => {
                XPathValue::Text(text(0).split_whitespace().collect::<Vec<_>>().join(" "))
            }
            ("translate", _) => {
                let (from, to): (Vec<char>, Vec<char>) =
                    (text(1).chars().collect(), text(2).chars().collect());
                let translate = |c: char| {
                    from.iter()
                        .position(|candidate| *candidate == c)
                        .map_or(Some(c), |at| to.get(at).copied())
                };
                XPathValue::Text(text(0).chars().filter_map(translate).collect())
            }
            ("boolean" | "not", found) => {
                XPathValue::Bool(to_boolean(found) == (name == "boolean"))
            }
            ("floor", found) => XPathValue::Number(self.to_number(found).floor()),
            ("ceiling", found) => XPathValue::Number(self.to_number(found).ceil()),
            ("round", found) => XPathValue::Number((self.to_number(found) + 0.5).floor()),
            (_, found) => XPathValue::Number(self.to_number(found)),
        })
    }
}

/// Converts a value to a boolean, as XPath's `boolean()` does.
fn to_boolean(value: &XPathValue) -> bool {
    match value {
        XPathValue::Items(items) => !items.is_empty(),
        XPathValue::Text(text) => !text.is_empty(),
        XPathValue::Number(number) => *number != 0.0 && !number.is_nan(),
        XPathValue::Bool(truth) => *truth,
    }
}
