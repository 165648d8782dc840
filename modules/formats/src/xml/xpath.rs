//! Parses XPath 1.0 expressions into syntax trees. Variables and extension functions are not
//! supported.
//!
//! Source: <https://www.w3.org/TR/1999/REC-xpath-19991116/>.

use super::tree::is_valid_name;

/// The maximum nesting depth of expressions.
const MAX_DEPTH: usize = 60;

/// An XPath expression.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "these are standard XPath terms")]
pub enum Expression {
    Text(String),
    Number(f64),
    Path(Path),
    /// A filter expression: a primary expression, its predicates, and a relative path.
    Filter(Box<Expression>, Vec<Expression>, Path),
    Call(String, Vec<Expression>),
    Binary(&'static str, Box<Expression>, Box<Expression>),
    Minus(Box<Expression>),
}

/// A location path.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Path {
    /// True if the path starts at the document node.
    pub absolute: bool,
    /// The location steps.
    pub steps: Vec<Step>,
}

/// One location step.
#[derive(Debug, Clone, PartialEq)]
pub struct Step {
    /// The axis to search.
    pub axis: Axis,
    /// The node test.
    pub test: NodeTest,
    /// The predicates that selected nodes must satisfy.
    pub predicates: Vec<Expression>,
}

/// A node test.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "these are standard XPath terms")]
pub enum NodeTest {
    /// Matches elements or attributes by prefix and local name. `*` matches any.
    Name(String, String),
    Node,
    Text,
    Comment,
    Instruction(Option<String>),
}

/// An XPath axis.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "these are standard XPath terms")]
pub enum Axis {
    Ancestor,
    AncestorOrSelf,
    Attribute,
    Child,
    Descendant,
    DescendantOrSelf,
    Following,
    FollowingSibling,
    Parent,
    Preceding,
    PrecedingSibling,
    /// The `self` axis. `Self` is a Rust keyword.
    Own,
}

const AXES: [(&str, Axis); 12] = [
    ("ancestor", Axis::Ancestor),
    ("ancestor-or-self", Axis::AncestorOrSelf),
    ("attribute", Axis::Attribute),
    ("child", Axis::Child),
    ("descendant", Axis::Descendant),
    ("descendant-or-self", Axis::DescendantOrSelf),
    ("following", Axis::Following),
    ("following-sibling", Axis::FollowingSibling),
    ("parent", Axis::Parent),
    ("preceding", Axis::Preceding),
    ("preceding-sibling", Axis::PrecedingSibling),
    ("self", Axis::Own),
];

impl Step {
    fn without_predicates(axis: Axis, test: NodeTest) -> Step {
        Step { axis, test, predicates: Vec::new() }
    }
}

/// The binary operators, from lowest to highest precedence. All are left-associative.
const OPERATORS: [&[&str]; 7] = [
    &["or"],
    &["and"],
    &["=", "!="],
    &["<", "<=", ">", ">="],
    &["+", "-"],
    &["*", "div", "mod"],
    &["|"],
];

const SYMBOLS: [&str; 22] = [
    "::", "//", "..", "!=", "<=", ">=", "(", ")", "[", "]", ".", "@", ",", "/", "|", "+", "-", "=",
    "<", ">", "*", "$",
];

#[derive(Debug, Clone, PartialEq)]
enum Token {
    Symbol(&'static str),
    Word(String),
    Text(String),
    Number(f64),
}

/// Parses an XPath expression.
///
/// # Errors
/// Returns a description of the syntax error.
pub fn parse(text: &str) -> Result<Expression, String> {
    let mut parser = Parser { tokens: tokenise(text)?, position: 0, depth: 0 };
    let found = parser.binary(0)?;
    match parser.peek() {
        None => Ok(found),
        Some(_) => Err("Invalid expression".into()),
    }
}

fn tokenise(text: &str) -> Result<Vec<Token>, String> {
    let mut out = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let length = if let '"' | '\'' = first {
            let end = rest[1..].find(first).ok_or("a string literal is not closed")?;
            out.push(Token::Text(rest[1..=end].to_string()));
            end + 2
        } else if first.is_ascii_digit()
            || first == '.' && rest[1..].starts_with(|c: char| c.is_ascii_digit())
        {
            let end = rest.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(rest.len());
            out.push(Token::Number(
                rest[..end].parse().map_err(|_| format!("{:?} is not a number", &rest[..end]))?,
            ));
            end
        } else if first.is_alphabetic() || first == '_' {
            let end = name_length(rest);
            out.push(Token::Word(rest[..end].to_string()));
            end
        } else {
            let symbol = SYMBOLS
                .into_iter()
                .find(|symbol| rest.starts_with(symbol))
                .ok_or_else(|| format!("unexpected character {first:?}"))?;
            out.push(Token::Symbol(symbol));
            symbol.len()
        };
        rest = rest[length..].trim_start();
    }
    Ok(out)
}

/// Returns the length in bytes of the name that starts `text`, including its prefix.
fn name_length(text: &str) -> usize {
    let part = |text: &str| {
        text.find(|c: char| !c.is_alphanumeric() && !"_-.·".contains(c)).unwrap_or(text.len())
    };
    let end = part(text);
    match text[end..].strip_prefix(':') {
        Some(rest) if rest.starts_with('*') => end + 2,
        Some(rest) if !rest.starts_with(':') && part(rest) > 0 => end + 1 + part(rest),
        _ => end,
    }
}

struct Parser {
    tokens: Vec<Token>,
    position: usize,
    depth: usize,
}

impl Parser {
    fn peek(&self) -> Option<&Token> {
        self.tokens.get(self.position)
    }

    /// Returns true if the next token is `symbol`.
    fn next_is(&self, symbol: &str) -> bool {
        matches!(self.peek(), Some(Token::Symbol(found)) if *found == symbol)
    }

    /// Consumes the next token if it is `symbol`, and returns whether it did.
    fn eat(&mut self, symbol: &str) -> bool {
        let found = self.next_is(symbol);
        self.position += usize::from(found);
        found
    }

    fn expect(&mut self, symbol: &str) -> Result<(), String> {
        if self.eat(symbol) { Ok(()) } else { Err("Invalid expression".to_string()) }
    }

    /// Parses an expression whose binary operators have at least the precedence `level`, an index
    /// into `OPERATORS`.
    fn binary(&mut self, level: usize) -> Result<Expression, String> {
        let Some(operators) = OPERATORS.get(level) else { return self.operand() };
        // Only `|` binds tighter than unary minus.
        if level + 1 == OPERATORS.len() && self.eat("-") {
            self.depth += 1;
            self.check_depth()?;
            let operand = self.binary(level)?;
            self.depth -= 1;
            return Ok(Expression::Minus(Box::new(operand)));
        }
        self.depth += usize::from(level == 0);
        self.check_depth()?;
        let mut left = self.binary(level + 1)?;
        loop {
            let found = match self.peek() {
                Some(Token::Symbol(symbol)) => operators.iter().find(|o| *o == symbol),
                Some(Token::Word(word)) => operators.iter().find(|o| *o == word),
                _ => None,
            };
            let Some(operator) = found.copied() else { break };
            self.position += 1;
            left = Expression::Binary(operator, Box::new(left), Box::new(self.binary(level + 1)?));
        }
        self.depth -= usize::from(level == 0);
        Ok(left)
    }

    fn check_depth(&self) -> Result<(), String> {
        if self.depth > MAX_DEPTH {
            return Err("it is nested too deeply".into());
        }
        Ok(())
    }

    fn operand(&mut self) -> Result<Expression, String> {
        let next = self.tokens.get(self.position + 1);
        let primary = match self.peek() {
            Some(Token::Text(text)) => Expression::Text(text.clone()),
            Some(Token::Number(number)) => Expression::Number(*number),
            Some(Token::Symbol("(")) => {
                self.position += 1;
                let inner = self.binary(0)?;
                if !self.next_is(")") {
                    return Err("Invalid expression".into());
                }
                inner
            }
            Some(Token::Symbol("$")) => return Err("variables are not supported".into()),
            Some(Token::Word(name)) if next == Some(&Token::Symbol("(")) && !is_node_type(name) => {
                let name = name.clone();
                self.position += 2;
                let mut arguments = Vec::new();
                while !self.next_is(")") {
                    if !arguments.is_empty() {
                        self.expect(",")?;
                    }
                    arguments.push(self.binary(0)?);
                }
                Expression::Call(name, arguments)
            }
            _ => return Ok(Expression::Path(self.path()?)),
        };
        self.position += 1;
        let predicates = self.predicates()?;
        let mut relative_path = Path::default();
        if self.next_is("/") || self.next_is("//") {
            self.steps(&mut relative_path)?;
        }
        Ok(match predicates.is_empty() && relative_path.steps.is_empty() {
            true => primary,
            false => Expression::Filter(Box::new(primary), predicates, relative_path),
        })
    }

    fn path(&mut self) -> Result<Path, String> {
        let mut path =
            Path { absolute: self.next_is("/") || self.next_is("//"), steps: Vec::new() };
        if self.next_is("/") && !self.starts_step(1) {
            self.position += 1;
            return Ok(path);
        }
        if !path.absolute {
            path.steps.push(self.step()?);
        }
        self.steps(&mut path)?;
        Ok(path)
    }

    fn starts_step(&self, ahead: usize) -> bool {
        matches!(
            self.tokens.get(self.position + ahead),
            Some(Token::Word(_) | Token::Symbol("*" | "@" | "." | ".."))
        )
    }

    /// Parses the remaining steps of a path, each introduced by `/` or `//`.
    fn steps(&mut self, path: &mut Path) -> Result<(), String> {
        loop {
            if self.eat("//") {
                path.steps.push(Step::without_predicates(Axis::DescendantOrSelf, NodeTest::Node));
            } else if !self.eat("/") {
                return Ok(());
            }
            path.steps.push(self.step()?);
        }
    }

    fn step(&mut self) -> Result<Step, String> {
        if self.eat(".") {
            return Ok(Step::without_predicates(Axis::Own, NodeTest::Node));
        }
        if self.eat("..") {
            return Ok(Step::without_predicates(Axis::Parent, NodeTest::Node));
        }
        let mut axis = if self.eat("@") { Axis::Attribute } else { Axis::Child };
        if let (Some(Token::Word(word)), Some(Token::Symbol("::"))) =
            (self.peek(), self.tokens.get(self.position + 1))
        {
            axis = AXES
                .iter()
                .find(|(name, _)| name == word)
                .ok_or_else(|| format!("there is no axis {word}"))?
                .1;
            self.position += 2;
        }
        let test = self.node_test()?;
        Ok(Step { axis, test, predicates: self.predicates()? })
    }

    /// Parses a node test: a name, `*`, or a node type such as `text()`.
    fn node_test(&mut self) -> Result<NodeTest, String> {
        let found = self.peek().cloned();
        self.position += 1;
        let word = match found {
            Some(Token::Symbol("*")) => return Ok(NodeTest::Name("*".into(), "*".into())),
            Some(Token::Word(word)) => word,
            _ => return Err("Invalid expression".into()),
        };
        if self.next_is("(") && is_node_type(&word) {
            self.position += 1;
            let target = match self.peek().cloned() {
                Some(Token::Text(target)) => {
                    self.position += 1;
                    Some(target)
                }
                _ => None,
            };
            self.expect(")")?;
            return Ok(match word.as_str() {
                "text" => NodeTest::Text,
                "comment" => NodeTest::Comment,
                "node" => NodeTest::Node,
                _ => NodeTest::Instruction(target),
            });
        }
        let (prefix, local) = word.split_once(':').unwrap_or(("", &word));
        if local != "*" && !is_valid_name(&word) {
            return Err("Invalid expression".into());
        }
        Ok(NodeTest::Name(prefix.to_string(), local.to_string()))
    }

    fn predicates(&mut self) -> Result<Vec<Expression>, String> {
        let mut all = Vec::new();
        while self.eat("[") {
            all.push(self.binary(0)?);
            self.expect("]")?;
        }
        Ok(all)
    }
}

/// Returns true if `word` names an XPath node type, such as `text` or `comment`, and so is not a
/// function.
fn is_node_type(word: &str) -> bool {
    ["text", "comment", "node", "processing-instruction"].contains(&word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unary_minus_counts_as_nesting() {
        let nested = format!("{}1", "-".repeat(MAX_DEPTH));
        assert_eq!(parse(&nested).unwrap_err(), "it is nested too deeply");
        assert!(parse(&["--1"; MAX_DEPTH].join(" + ")).is_ok());
    }
}
