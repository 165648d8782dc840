//! Evaluates XPath expressions against a document.

use super::tree::{Id, Kind, Name, Tree};
use super::xpath::{Axis, Expression, Path, Step, Test};
use std::cmp::Ordering;

/// A node or one of its attributes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Item {
    /// The node.
    pub node: Id,
    /// The attribute's index, if this item is an attribute.
    pub attribute: Option<usize>,
}

impl Item {
    fn of(node: Id) -> Item {
        Item { node, attribute: None }
    }
}

/// The value of an XPath expression.
#[derive(Debug, Clone, PartialEq)]
pub enum Found {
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
    from: Id,
) -> Result<Found, String> {
    let mut order = vec![0; tree.nodes.len()];
    number(tree, 0, &mut 0, &mut order);
    Evaluator { tree, spaces: namespaces, order }
        .value(expression, &Context { item: Item::of(from), position: 1, size: 1 })
}

/// Stores the document-order positions of a node and its descendants in `order`, starting at
/// `next`.
fn number(tree: &Tree, id: Id, next: &mut usize, order: &mut [usize]) {
    order[id] = *next;
    *next += 1;
    tree.nodes[id].children.iter().for_each(|child| number(tree, *child, next, order));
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
            .find(|(known, _)| known == prefix)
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
    spaces: &'a Namespaces,
    /// The document-order position of each node.
    order: Vec<usize>,
}

impl Evaluator<'_> {
    /// Evaluates an expression in a context.
    fn value(&self, expression: &Expression, context: &Context) -> Result<Found, String> {
        Ok(match expression {
            Expression::Text(text) => Found::Text(text.clone()),
            Expression::Number(number) => Found::Number(*number),
            Expression::Minus(inner) => Found::Number(-self.number(&self.value(inner, context)?)),
            Expression::Path(path) => {
                let start = if path.absolute { Item::of(0) } else { context.item };
                Found::Items(self.walk(path, vec![start])?)
            }
            Expression::Filter(inner, predicates, relative_path) => {
                let mut items = self.items(inner, context)?;
                for predicate in predicates {
                    items = self.filtered(items, predicate)?;
                }
                Found::Items(self.walk(relative_path, items)?)
            }
            Expression::Call(name, arguments) => self.call(name, arguments, context)?,
            Expression::Binary("or", left, right) => Found::Bool(
                to_boolean(&self.value(left, context)?) || to_boolean(&self.value(right, context)?),
            ),
            Expression::Binary("and", left, right) => Found::Bool(
                to_boolean(&self.value(left, context)?) && to_boolean(&self.value(right, context)?),
            ),
            Expression::Binary("|", left, right) => {
                let mut items = self.items(left, context)?;
                items.extend(self.items(right, context)?);
                Found::Items(self.sorted(items))
            }
            Expression::Binary(operator, left, right) => {
                let (left, right) = (self.value(left, context)?, self.value(right, context)?);
                match *operator {
                    "=" | "!=" | "<" | "<=" | ">" | ">=" => {
                        Found::Bool(self.compare(operator, &left, &right))
                    }
                    operator => {
                        let (left, right) = (self.number(&left), self.number(&right));
                        Found::Number(match operator {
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
    fn items(&self, expression: &Expression, context: &Context) -> Result<Vec<Item>, String> {
        match self.value(expression, context)? {
            Found::Items(items) => Ok(items),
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
                next.extend(self.step(step, item)?);
            }
            items = self.sorted(next);
        }
        Ok(items)
    }

    /// Returns the nodes on a step's axis from `from` that pass its node test and predicates.
    fn step(&self, step: &Step, from: Item) -> Result<Vec<Item>, String> {
        let mut found = Vec::new();
        for item in self.axis(step.axis, from) {
            if self.passes_node_test(&step.test, item)? {
                found.push(item);
            }
        }
        for predicate in &step.predicates {
            found = self.filtered(found, predicate)?;
        }
        Ok(found)
    }

    fn filtered(&self, items: Vec<Item>, predicate: &Expression) -> Result<Vec<Item>, String> {
        let (size, mut kept) = (items.len(), Vec::new());
        for (at, item) in items.into_iter().enumerate() {
            let is_selected =
                match self.value(predicate, &Context { item, position: at + 1, size })? {
                    Found::Number(number) => number == (at + 1) as f64,
                    other => to_boolean(&other),
                };
            kept.extend(is_selected.then_some(item));
        }
        Ok(kept)
    }

    /// Returns the nodes on an axis, nearest first. `Axis::Own` is XPath's `self` axis.
    fn axis(&self, axis: Axis, from: Item) -> Vec<Item> {
        let node = from.node;
        let parent =
            if from.attribute.is_some() { Some(node) } else { self.tree.nodes[node].parent };
        let children = |id: Id| self.tree.nodes[id].children.clone();
        let siblings = |after: bool| -> Vec<Id> {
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
        let ids: Vec<Id> = match axis {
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
                let ancestor_ids: Vec<Id> = ancestors().collect();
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
    fn descendants(&self, id: Id) -> Vec<Id> {
        let mut all = Vec::new();
        for child in &self.tree.nodes[id].children {
            all.push(*child);
            all.extend(self.descendants(*child));
        }
        all
    }

    /// Returns true if a node or attribute passes an XPath node test.
    fn passes_node_test(&self, test: &Test, item: Item) -> Result<bool, String> {
        let kind = &self.tree.nodes[item.node].kind;
        let is_node = item.attribute.is_none();
        Ok(match test {
            Test::Node => true,
            Test::Text => is_node && matches!(kind, Kind::Text(_) | Kind::Cdata(_)),
            Test::Comment => is_node && matches!(kind, Kind::Comment(_)),
            Test::Instruction(target) => match kind {
                Kind::Instruction(text) if is_node => {
                    target.as_ref().is_none_or(|t| text.split_whitespace().next() == Some(t))
                }
                _ => false,
            },
            Test::Name(prefix, local) => {
                let Some(name) = self.name(item) else { return Ok(false) };
                let namespace =
                    if prefix == "*" { None } else { namespace_of(self.spaces, prefix)? };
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

    fn string_of(&self, item: Item) -> String {
        match item.attribute {
            Some(at) => self
                .tree
                .attributes(item.node)
                .get(at)
                .map(|(_, value)| value.clone())
                .unwrap_or_default(),
            None => self.tree.string(item.node),
        }
    }

    /// Converts a value to a string, as XPath's `string()` does.
    fn text(&self, found: &Found) -> String {
        match found {
            Found::Items(items) => {
                items.first().map(|item| self.string_of(*item)).unwrap_or_default()
            }
            Found::Text(text) => text.clone(),
            Found::Bool(truth) => truth.to_string(),
            Found::Number(number) if number.is_infinite() => {
                if *number > 0.0 { "Infinity" } else { "-Infinity" }.to_string()
            }
            Found::Number(number) => number.to_string(),
        }
    }

    /// Converts a value to a number, as XPath's `number()` does; NaN if it is not numeric.
    fn number(&self, found: &Found) -> f64 {
        match found {
            Found::Number(number) => *number,
            Found::Bool(truth) => f64::from(u8::from(*truth)),
            other => {
                let text = self.text(other);
                let text = text.trim();
                let plain = text
                    .strip_prefix('-')
                    .unwrap_or(text)
                    .chars()
                    .all(|c| c.is_ascii_digit() || c == '.');
                text.parse().ok().filter(|_| plain).unwrap_or(f64::NAN)
            }
        }
    }

    fn compare(&self, operator: &str, left: &Found, right: &Found) -> bool {
        match (left, right) {
            // A comparison with a node set is true if it is true for any node.
            (Found::Items(items), other) if !matches!(other, Found::Bool(_)) => items
                .iter()
                .any(|item| self.compare(operator, &Found::Text(self.string_of(*item)), other)),
            (other, Found::Items(items)) if !matches!(other, Found::Bool(_)) => items
                .iter()
                .any(|item| self.compare(operator, other, &Found::Text(self.string_of(*item)))),
            _ => {
                let equal = || match (left, right) {
                    (Found::Bool(_), _) | (_, Found::Bool(_)) => {
                        to_boolean(left) == to_boolean(right)
                    }
                    (Found::Number(_), _) | (_, Found::Number(_)) => {
                        self.number(left) == self.number(right)
                    }
                    _ => self.text(left) == self.text(right),
                };
                let order = || self.number(left).partial_cmp(&self.number(right));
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
    ) -> Result<Found, String> {
        let values = arguments
            .iter()
            .map(|argument| self.value(argument, context))
            .collect::<Result<Vec<_>, _>>()?;
        let context_node = Found::Items(vec![context.item]);
        let text = |at: usize| self.text(values.get(at).unwrap_or(&context_node));
        let first = || values.first().unwrap_or(&context_node);
        let first_node_name = || match first() {
            Found::Items(items) => Ok(items.first().and_then(|item| self.name(*item))),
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
            ("last", _) => Found::Number(context.size as f64),
            ("position", _) => Found::Number(context.position as f64),
            ("true" | "false", _) => Found::Bool(name == "true"),
            ("count", Found::Items(items)) => Found::Number(items.len() as f64),
            ("sum", Found::Items(items)) => Found::Number(
                items.iter().map(|item| self.number(&Found::Text(self.string_of(*item)))).sum(),
            ),
            ("count" | "sum", _) => return Err("Invalid type".to_string()),
            ("name", _) => Found::Text(first_node_name()?.map(Name::written).unwrap_or_default()),
            ("local-name", _) => {
                Found::Text(first_node_name()?.map(|name| name.local.clone()).unwrap_or_default())
            }
            ("namespace-uri", _) => Found::Text(
                first_node_name()?.and_then(|name| name.space.clone()).unwrap_or_default(),
            ),
            ("string", found) => Found::Text(self.text(found)),
            ("concat", _) => Found::Text(values.iter().map(|value| self.text(value)).collect()),
            ("starts-with", _) => Found::Bool(text(0).starts_with(&text(1))),
            ("contains", _) => Found::Bool(text(0).contains(&text(1))),
            ("substring-before", _) => Found::Text(
                text(0).split_once(&text(1)).map_or("", |(before, _)| before).to_string(),
            ),
            ("substring-after", _) => {
                Found::Text(text(0).split_once(&text(1)).map_or("", |(_, after)| after).to_string())
            }
            ("substring", _) => {
                let from = (self.number(&values[1]) + 0.5).floor();
                let to = values
                    .get(2)
                    .map_or(f64::INFINITY, |length| from + (self.number(length) + 0.5).floor());
                let is_in_range = |at: usize| ((at + 1) as f64) >= from && ((at + 1) as f64) < to;
                Found::Text(
                    text(0)
                        .chars()
                        .enumerate()
                        .filter(|(at, _)| is_in_range(*at))
                        .map(|(_, c)| c)
                        .collect(),
                )
            }
            ("string-length", _) => Found::Number(text(0).chars().count() as f64),
            ("normalize-space", _) => {
                Found::Text(text(0).split_whitespace().collect::<Vec<_>>().join(" "))
            }
            ("translate", _) => {
                let (from, to): (Vec<char>, Vec<char>) =
                    (text(1).chars().collect(), text(2).chars().collect());
                let translate = |c: char| {
                    from.iter()
                        .position(|known| *known == c)
                        .map_or(Some(c), |at| to.get(at).copied())
                };
                Found::Text(text(0).chars().filter_map(translate).collect())
            }
            ("boolean" | "not", found) => Found::Bool(to_boolean(found) == (name == "boolean")),
            ("floor", found) => Found::Number(self.number(found).floor()),
            ("ceiling", found) => Found::Number(self.number(found).ceil()),
            ("round", found) => Found::Number((self.number(found) + 0.5).floor()),
            (_, found) => Found::Number(self.number(found)),
        })
    }
}

/// Converts a value to a boolean, as XPath's `boolean()` does.
fn to_boolean(found: &Found) -> bool {
    match found {
        Found::Items(items) => !items.is_empty(),
        Found::Text(text) => !text.is_empty(),
        Found::Number(number) => *number != 0.0 && !number.is_nan(),
        Found::Bool(truth) => *truth,
    }
}
