//! Repairs syntax that Jinja accepts and MiniJinja does not: `{% do x if c %}`, tuples without
//! parentheses, and `{% if x: %}`.

use minijinja::machinery::{Token, tokenize};
use minijinja::syntax::SyntaxConfig;

/// Maximum nesting depth of operators and brackets, and maximum number of `elif` branches.
pub(crate) const MAX_EXPRESSION_DEPTH: usize = 1000;

/// Returns a template's tokens with their start and end offsets, stopping at the first invalid
/// token.
pub(crate) fn token_spans<'s>(
    source: &'s str,
    syntax: &SyntaxConfig,
) -> Vec<(Token<'s>, usize, usize)> {
    let tokens = tokenize(source, false, syntax.clone()).map_while(Result::ok);
    tokens.map(|(t, s)| (t, s.start_offset as usize, s.end_offset as usize)).collect()
}

/// Rewrites such statements to forms that MiniJinja parses; `None` if there are none.
pub(crate) fn repair_statements(source: &str, syntax: &SyntaxConfig) -> Option<String> {
    let tokens = token_spans(source, syntax);
    let mut edits: Vec<(usize, usize, &str)> = Vec::new();
    for (i, pair) in tokens.windows(2).enumerate() {
        if matches!(pair[0].0, Token::VariableStart) {
            let length = tokens[i + 1..]
                .iter()
                .take_while(|(token, ..)| !matches!(token, Token::VariableEnd))
                .count();
            edits.extend(parenthesize_tuple(&tokens[i + 1..][..length]));
        }
        if !matches!(pair[0].0, Token::BlockStart) {
            continue;
        }
        let length = tokens[i + 1..]
            .iter()
            .take_while(|(token, ..)| !matches!(token, Token::BlockEnd | Token::BlockStart))
            .count();
        let (statement, colon) = match &tokens[i + 1..][..length] {
            [statement @ .., (Token::Colon, start, end)] if has_body(statement) => {
                (statement, Some((*start, *end, " ")))
            }
            statement => (statement, None),
        };
        match pair[1].0 {
            // MiniJinja's `{% do E %}` accepts only calls, but `{% set _=E %}` accepts any
            // expression.
            Token::Ident("do") => edits.push((pair[1].1, pair[1].2, "set _=")),
            Token::Ident("for") => edits.extend(parenthesize_tuple(iterable(statement))),
            Token::Ident("if" | "elif") => edits.extend(parenthesize_tuple(&statement[1..])),
            _ => {}
        }
        edits.extend(colon);
    }
    if edits.is_empty() {
        return None;
    }
    let mut out = source.to_owned();
    for (start, end, text) in edits.into_iter().rev() {
        out.replace_range(start..end, text);
    }
    Some(out)
}

/// Returns true if a body follows the statement. Jinja allows a colon before any body.
fn has_body(statement: &[(Token<'_>, usize, usize)]) -> bool {
    match statement {
        [(Token::Ident("set"), ..), _, (Token::Assign, ..), ..] => false,
        [
            (
                Token::Ident(
                    "if" | "elif" | "else" | "for" | "macro" | "call" | "filter" | "block" | "set"
                    | "autoescape",
                ),
                ..,
            ),
            ..,
        ] => true,
        _ => false,
    }
}

/// Returns the position of the first token outside all brackets that `is_wanted` accepts.
fn find_outside_brackets(
    tokens: &[(Token<'_>, usize, usize)],
    is_wanted: fn(&Token<'_>) -> bool,
) -> Option<usize> {
    let mut depth = 0;
    tokens.iter().position(|(token, ..)| {
        match token {
            Token::ParenOpen | Token::BracketOpen | Token::BraceOpen => depth += 1,
            Token::ParenClose | Token::BracketClose | Token::BraceClose => depth -= 1,
            _ => {}
        }
        depth == 0 && is_wanted(token)
    })
}

/// Returns the expression that a `for` statement iterates over.
fn iterable<'t, 's>(statement: &'t [(Token<'s>, usize, usize)]) -> &'t [(Token<'s>, usize, usize)] {
    let rest = find_outside_brackets(statement, |token| matches!(token, Token::Ident("in")))
        .map_or(&[][..], |at| &statement[at + 1..]);
    &rest[..find_outside_brackets(rest, |token| matches!(token, Token::Ident("if" | "recursive")))
        .unwrap_or(rest.len())]
}

/// Returns the edits that put parentheses around an expression, if it is a tuple without them.
fn parenthesize_tuple(
    expression: &[(Token<'_>, usize, usize)],
) -> Vec<(usize, usize, &'static str)> {
    match expression {
        [(_, start, _), .., (_, _, end)]
            if find_outside_brackets(expression, |token| matches!(token, Token::Comma))
                .is_some() =>
        {
            vec![(*start, *start, " ("), (*end, *end, ")")]
        }
        _ => Vec::new(),
    }
}

/// Returns true if parsing the template could overflow the stack. MiniJinja recurses for every
/// operator and enclosing bracket in an expression. Comma-separated siblings do not add depth.
pub(crate) fn is_too_deep(source: &str, syntax: &SyntaxConfig) -> bool {
    if source.len() < MAX_EXPRESSION_DEPTH {
        return false;
    }
    // The depth at each open bracket, and the current depth.
    let (mut bracket_depths, mut depth, mut branches) = (Vec::new(), 0, 0);
    for (token, _) in tokenize(source, false, syntax.clone()).map_while(Result::ok) {
        match token {
            Token::VariableStart | Token::BlockStart => (bracket_depths, depth) = (Vec::new(), 0),
            Token::Ident("elif") => branches += 1,
            Token::ParenOpen | Token::BracketOpen | Token::BraceOpen => {
                depth += 1;
                bracket_depths.push(depth);
            }
            Token::ParenClose | Token::BracketClose | Token::BraceClose => {
                depth = bracket_depths.pop().unwrap_or_default()
            }
            Token::Comma => depth = bracket_depths.last().copied().unwrap_or_default(),
            Token::Ident("and" | "or" | "not" | "in" | "is" | "if" | "else") => depth += 1,
            Token::Ident(_)
            | Token::Colon
            | Token::Str(_)
            | Token::String(_)
            | Token::Int(_)
            | Token::Float(_)
            | Token::TemplateData(_) => {}
            _ => depth += 1,
        }
        if depth > MAX_EXPRESSION_DEPTH || branches > MAX_EXPRESSION_DEPTH {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn depth_counts_nesting_not_siblings() {
        let deep = |source: &str| is_too_deep(source, &SyntaxConfig::default());
        assert!(deep(&format!("{{{{ {} }}}}", "a + ".repeat(1001) + "a")));
        assert!(deep(&format!("{{{{ {}a{} }}}}", "(".repeat(1001), ")".repeat(1001))));
        assert!(deep(&format!("{{{{ a{} }}}}", "[0]".repeat(1001))));
        assert!(deep(&format!("{{{{ {} }}}}", "not ".repeat(1001) + "a")));
        let item = "{'name': a.b + '.service', 'on': (c | bool), 'groups': ['x', 'y']}";
        assert!(!deep(&format!("{{{{ [{}] }}}}", format!("{item}, ").repeat(500))));
        assert!(!deep(&format!(
            "{{{{ {} [] }}}}",
            format!("([{item}] if d else []) + ").repeat(300)
        )));
    }
}
