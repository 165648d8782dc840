//! Edits the parts of an XML document that an XPath expression selects, creating missing nodes if
//! needed.

use super::evaluate::{Item, Namespaces, XPathValue, evaluate, namespace_of};
use super::tree::{Kind, Name, NodeId, ParseOptions, Tree, is_valid_name};
use super::xpath::{Axis, Expression, NodeTest, Path, Step};
use protocol::value::Value;

/// A document being edited, with the namespace prefixes that names may use.
pub struct Editor<'a> {
    /// The document.
    pub tree: Tree,
    /// Namespace URIs, keyed by prefix.
    pub spaces: &'a Namespaces,
    /// The expression as written in the task, for messages.
    pub shown: &'a str,
}

impl Editor<'_> {
    /// Returns the nodes and attributes that an XPath expression selects. Fails if it evaluates to
    /// a string, number or boolean.
    pub fn select(&self, expression: &Expression) -> Result<Vec<Item>, String> {
        match self.evaluate_at(expression, self.tree.root())? {
            XPathValue::Items(items) => Ok(items),
            _ => Err(format!("Xpath {} does not reference a node!", self.shown)),
        }
    }

    /// Evaluates an XPath expression with `from` as the context node.
    fn evaluate_at(&self, expression: &Expression, from: NodeId) -> Result<XPathValue, String> {
        let syntax_error =
            |why| format!("Syntax error in xpath expression: {} ({why})", self.shown);
        evaluate(&self.tree, self.spaces, expression, from).map_err(syntax_error)
    }

    /// Returns the elements that an XPath expression selects. Fails if it selects anything else.
    pub fn select_elements(&self, expression: &Expression) -> Result<Vec<NodeId>, String> {
        let is_element =
            |item: &Item| item.attribute.is_none() && self.tree.name(item.node).is_some();
        let items = self.select(expression)?;
        match items.iter().all(is_element) {
            true => Ok(items.into_iter().map(|item| item.node).collect()),
            false => Err(format!("Xpath {} does not reference a node!", self.shown)),
        }
    }

    /// Deletes the nodes and attributes that an XPath expression selects. Fails for the root
    /// element.
    pub fn delete(&mut self, expression: &Expression) -> Result<(), String> {
        let items = self.select(expression)?;
        // Delete in reverse order, so that the attribute indices stay valid.
        for Item { node, attribute } in items.into_iter().rev() {
            match attribute {
                Some(at) => self
                    .tree
                    .attributes_mut(node)
                    .map(|all| drop(all.remove(at)))
                    .unwrap_or_default(),
                None if node == self.tree.root() || node == 0 => {
                    return Err(format!(
                        "Couldn't delete xpath target: {} (the root element cannot be deleted)",
                        self.shown
                    ));
                }
                None if matches!(self.tree.nodes[node].kind, Kind::Text(_) | Kind::Cdata(_)) => {
                    if let Some(parent) = self.tree.nodes[node].parent.take() {
                        self.tree.nodes[parent].children.retain(|child| *child != node);
                    }
                }
                None => self.tree.remove(node),
            }
        }
        Ok(())
    }

    /// Creates the missing elements and attributes that an XPath expression needs in order to
    /// match.
    pub fn create_missing(&mut self, expression: &Expression) -> Result<(), String> {
        self.satisfy(expression, self.tree.root())
    }

    /// Returns the error message for an XPath expression from which no nodes can be created.
    fn cannot_create_message(&self) -> String {
        format!("Can't process Xpath {} in order to spawn nodes!", self.shown)
    }

    /// Creates nodes and sets values until an expression is true at the element `context_node`.
    /// Supports only paths, `and` and `path = literal`.
    fn satisfy(&mut self, expression: &Expression, context_node: NodeId) -> Result<(), String> {
        match (expression, self.evaluate_at(expression, context_node)?) {
            (_, XPathValue::Bool(true)) => Ok(()),
            (_, XPathValue::Items(items)) if !items.is_empty() => Ok(()),
            (Expression::Path(path), _) => self.find_or_create(path, context_node).map(|_| ()),
            (Expression::Binary("and", left, right), _) => {
                self.satisfy(left, context_node)?;
                self.satisfy(right, context_node)
            }
            (Expression::Binary("=", path, value), _) => match (&**path, &**value) {
                (Expression::Path(path), Expression::Text(value)) => {
                    self.assign(path, value, context_node)
                }
                (Expression::Path(path), Expression::Number(value)) => {
                    self.assign(path, &value.to_string(), context_node)
                }
                _ => Err(self.cannot_create_message()),
            },
            _ => Err(self.cannot_create_message()),
        }
    }

    /// Sets the elements' text or the attributes that `path` selects to `value`, creating them if
    /// missing. A path of the form `name/text()` appends a new element instead.
    fn assign(&mut self, path: &Path, value: &str, context_node: NodeId) -> Result<(), String> {
        let mut path = path.clone();
        let is_text = path
            .steps
            .last()
            .is_some_and(|step| step.test == NodeTest::Text && step.predicates.is_empty());
        if is_text {
            path.steps.pop();
        }
        // No element has this text, so add a new element instead of overwriting an existing one.
        if let Some(last) = if is_text { path.steps.pop() } else { None } {
            let parents = if path.steps.is_empty() && !path.absolute {
                vec![Item { node: context_node, attribute: None }]
            } else {
                self.find_or_create(&path, context_node)?
            };
            for parent in
                parents.iter().filter(|item| item.attribute.is_none()).map(|item| item.node)
            {
                let child = self.create_element(parent, &last)?;
                self.tree.set_text(child, value);
            }
            return Ok(());
        }
        let targets = match path.steps.is_empty() && !path.absolute {
            true => vec![Item { node: context_node, attribute: None }],
            false => self.find_or_create(&path, context_node)?,
        };
        for Item { node, attribute } in targets {
            match attribute.and_then(|at| self.tree.attributes_mut(node)?.get_mut(at)) {
                Some((_, current_value)) => *current_value = value.to_string(),
                None => self.tree.set_text(node, value),
            }
        }
        Ok(())
    }

    /// Returns the nodes that `path` selects from `context_node`, after creating them and their
    /// ancestors if there are none.
    fn find_or_create(&mut self, path: &Path, context_node: NodeId) -> Result<Vec<Item>, String> {
        let expression = Expression::Path(path.clone());
        if let XPathValue::Items(items) = self.evaluate_at(&expression, context_node)?
            && !items.is_empty()
        {
            return Ok(items);
        }
        let mut parent_path = path.clone();
        let Some(step) = parent_path.steps.pop() else { return Err(self.cannot_create_message()) };
        let NodeTest::Name(_, local) = &step.test else { return Err(self.cannot_create_message()) };
        // `//name` does not identify a parent.
        let has_no_parent = parent_path.steps.last().map_or(parent_path.absolute, |last| {
            last.axis == Axis::DescendantOrSelf && last.test == NodeTest::Node
        });
        if local == "*" || has_no_parent || !matches!(step.axis, Axis::Child | Axis::Attribute) {
            return Err(self.cannot_create_message());
        }
        let parents = match parent_path.steps.is_empty() {
            true => vec![Item { node: context_node, attribute: None }],
            false => self.find_or_create(&parent_path, context_node)?,
        };
        for parent in parents.iter().filter(|item| item.attribute.is_none()).map(|item| item.node) {
            if step.axis == Axis::Attribute {
                let name = self.name_of(&step)?;
                self.tree.set_attribute(parent, name, "");
            } else {
                self.create_element(parent, &step)?;
            }
        }
        match self.evaluate_at(&expression, context_node)? {
            XPathValue::Items(items) if !items.is_empty() => Ok(items),
            _ => Err(self.cannot_create_message()),
        }
    }

    /// Returns the name in a step's node test, with its prefix resolved to a namespace URI.
    fn name_of(&self, step: &Step) -> Result<Name, String> {
        let NodeTest::Name(prefix, local) = &step.test else {
            return Err(self.cannot_create_message());
        };
        let namespace = namespace_of(self.spaces, prefix)?.map(str::to_string);
        Ok(Name { prefix: prefix.clone(), local: local.clone(), space: namespace })
    }

    /// Appends the element that a step names to `parent`, makes it satisfy the step's predicates,
    /// and returns it.
    fn create_element(&mut self, parent: NodeId, step: &Step) -> Result<NodeId, String> {
        let child = self.name_of(step)?;
        let child = self.tree.add_element(child);
        self.tree.append(parent, child);
        step.predicates.iter().try_for_each(|predicate| self.satisfy(predicate, child))?;
        Ok(child)
    }

    /// Returns unattached deep copies of `children`, in which elements without a namespace take the
    /// default namespace of `destination`.
    fn deep_copies(&mut self, children: &[NodeId], destination: NodeId) -> Vec<NodeId> {
        let source = self.tree.clone();
        let copies: Vec<NodeId> =
            children.iter().map(|child| self.tree.import_node(&source, *child)).collect();
        copies.iter().for_each(|copy| self.tree.inherit_default_namespace(*copy, destination));
        copies
    }

    /// Adds copies of `children` at each selected element: as its last children if `insert_after`
    /// is `None`, after it if `Some(true)`, before it if `Some(false)`.
    pub fn add_children(
        &mut self,
        expression: &Expression,
        children: &[NodeId],
        insert_after: Option<bool>,
    ) -> Result<(), String> {
        for target in self.select_elements(expression)? {
            let copies = self.deep_copies(children, target);
            let (parent, at) = match insert_after {
                None => (target, self.tree.nodes[target].children.len()),
                Some(after) => {
                    let parent = self.tree.nodes[target].parent.filter(|parent| *parent != 0);
                    let parent = parent.ok_or_else(|| {
                        format!("Xpath {}: the root element cannot have siblings", self.shown)
                    })?;
                    let siblings = &self.tree.nodes[parent].children;
                    let at = siblings.iter().position(|child| *child == target).unwrap_or(0);
                    // Text that follows an element is its tail and stays with it.
                    let is_text = |id: &&NodeId| {
                        matches!(self.tree.nodes[**id].kind, Kind::Text(_) | Kind::Cdata(_))
                    };
                    (
                        parent,
                        if after {
                            at + 1 + siblings[at + 1..].iter().take_while(is_text).count()
                        } else {
                            at
                        },
                    )
                }
            };
            for (offset, child) in copies.into_iter().enumerate() {
                self.tree.insert(parent, at + offset, child);
            }
        }
        Ok(())
    }

    /// Replaces the children of each selected element with copies of `children`, unless they are
    /// equal already.
    pub fn set_children(
        &mut self,
        expression: &Expression,
        children: &[NodeId],
    ) -> Result<(), String> {
        for target in self.select_elements(expression)? {
            let is_markup =
                |id: &NodeId| !matches!(self.tree.nodes[*id].kind, Kind::Text(_) | Kind::Cdata(_));
            let old: Vec<NodeId> =
                self.tree.nodes[target].children.iter().copied().filter(is_markup).collect();
            let children = self.deep_copies(children, target);
            if old.len() == children.len()
                && old
                    .iter()
                    .zip(&children)
                    .all(|(first, second)| self.elements_equal(*first, *second))
            {
                continue;
            }
            old.into_iter().for_each(|child| self.tree.remove(child));
            children.into_iter().for_each(|child| self.tree.append(target, child));
        }
        Ok(())
    }

    /// Returns true if two elements have equal names, attributes, leading text and child elements.
    /// Content between child elements is ignored.
    fn elements_equal(&self, first: NodeId, second: NodeId) -> bool {
        let elements = |id: NodeId| -> Vec<NodeId> {
            self.tree.nodes[id]
                .children
                .iter()
                .copied()
                .filter(|c| self.tree.name(*c).is_some())
                .collect()
        };
        let (Some(name), Some(wanted)) = (self.tree.name(first), self.tree.name(second)) else {
            return false;
        };
        let (actual_attributes, wanted_attributes) =
            (self.tree.attributes(first), self.tree.attributes(second));
        let (actual_children, wanted_children) = (elements(first), elements(second));
        let text = |id: NodeId| self.tree.text(id).unwrap_or_default();
        name.is_equivalent(wanted)
            && actual_attributes.len() == wanted_attributes.len()
            && wanted_attributes.iter().all(|(name, value)| {
                actual_attributes.iter().any(|(actual_name, actual_value)| {
                    actual_name.is_equivalent(name) && actual_value == value
                })
            })
            && (text(first) == text(second)
                || !actual_children.is_empty() && text(first).trim() == text(second).trim())
            && actual_children.len() == wanted_children.len()
            && actual_children
                .iter()
                .zip(&wanted_children)
                .all(|(first, second)| self.elements_equal(*first, *second))
    }

    /// Builds an unattached element from a task's value: a name, `{name: text}` or
    /// `{name: attributes}`. Among the attributes, `_` lists the children and `+value` is the text.
    pub fn build_element(&mut self, spec: &Value) -> Result<NodeId, String> {
        match spec.reveal() {
            Value::Str(name) => {
                let name = self.parse_name(name)?;
                Ok(self.tree.add_element(name))
            }
            Value::Map(map) => {
                let [(name, inner)] = map.iter().collect::<Vec<_>>()[..] else {
                    return Err("Can only create children from hashes with one key".into());
                };
                let name = self.parse_name(&name.to_string())?;
                let id = self.tree.add_element(name);
                match inner.reveal() {
                    Value::Null => {}
                    Value::Map(parts) => self.populate_element(id, parts)?,
                    text => self.tree.set_text(id, &text.to_string()),
                }
                Ok(id)
            }
            other => Err(format!(
                "Invalid child type: {}. Children must be either strings or hashes.",
                other.type_name()
            )),
        }
    }

    /// Sets an element's attributes, children (key `_`) and text (key `+value`) from a task's
    /// mapping.
    fn populate_element(
        &mut self,
        id: NodeId,
        entries: &protocol::value::Map,
    ) -> Result<(), String> {
        for (key, value) in entries {
            let key = key.to_string();
            match (key.as_str(), value.reveal()) {
                ("_", Value::List(children)) => {
                    for child in children.iter() {
                        let child = self.build_element(child)?;
                        self.tree.append(id, child);
                    }
                }
                ("+value", text) => self.tree.set_text(id, &text.to_string()),
                ("_", _) => {
                    return Err("Invalid children type: the value of `_` must be a list".into());
                }
                (key, value) => {
                    let name = self.parse_name(key)?;
                    self.tree.set_attribute(id, name, &value.to_string());
                }
            }
        }
        Ok(())
    }

    /// Parses XML text and returns its root element as an unattached node of this document.
    pub fn parse_element(&mut self, text: &str) -> Result<NodeId, String> {
        let other = Tree::parse(text, ParseOptions::default())
            .map_err(|why| format!("Error while parsing child element: {why}"))?;
        Ok(self.tree.import_node(&other, other.root()))
    }

    /// Parses `prefix:local` or `local` into a name and resolves its namespace prefix.
    pub fn parse_name(&self, text: &str) -> Result<Name, String> {
        if !is_valid_name(text) {
            return Err(format!("Invalid name '{text}'"));
        }
        let (prefix, local) = text.split_once(':').unwrap_or(("", text));
        let namespace = namespace_of(self.spaces, prefix)?.map(str::to_string);
        Ok(Name { prefix: prefix.to_string(), local: local.to_string(), space: namespace })
    }
}
