//! Repairs what the engine's parser does not read though Jinja does: `{% do x if c %}` and `{% for x in 1, 2 %}`.

use minijinja::machinery::{Token, tokenize};
use minijinja::syntax::SyntaxConfig;

/// How many operators and brackets may stand inside one another, and how many branches an `if` may have.
pub(crate) const DEEPEST: usize = 1000;

/// Returns the tokens of a template, each with its start and end, up to the first that cannot be read.
pub(crate) fn spots<'s>(source: &'s str, syntax: &SyntaxConfig) -> Vec<(Token<'s>, usize, usize)> {
    let tokens = tokenize(source, false, syntax.clone()).map_while(Result::ok);
    tokens.map(|(t, s)| (t, s.start_offset as usize, s.end_offset as usize)).collect()
}

/// Rewrites `{% do … %}` and `{% for x in a, b %}` to forms that MiniJinja parses; `None` if there are none.
pub(crate) fn repaired(source: &str, syntax: &SyntaxConfig) -> Option<String> {
    let tokens = spots(source, syntax);
    let mut edits: Vec<(usize, usize, &str)> = Vec::new();
    for (i, pair) in tokens.windows(2).enumerate() {
        if !matches!(pair[0].0, Token::BlockStart) {
            continue;
        }
        match pair[1].0 {
            // `{% do E %}` takes calls only; as `{% set _=E %}` it takes any expression.
            Token::Ident("do") => edits.push((pair[1].1, pair[1].2, "set _=")),
            Token::Ident("for") => edits.extend(tuple_of_loop(&tokens[i + 2..])),
            _ => {}
        }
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

/// Puts parentheses around what a loop runs over, if it is items with commas between them.
fn tuple_of_loop<'t>(tokens: &[(Token<'_>, usize, usize)]) -> Vec<(usize, usize, &'t str)> {
    let (mut depth, mut from, mut to, mut commas) = (0, None, 0, false);
    for (token, _, end) in tokens {
        match token {
            Token::BlockEnd => break,
            Token::Ident("if" | "recursive") if depth == 0 && from.is_some() => break,
            Token::ParenOpen | Token::BracketOpen | Token::BraceOpen => depth += 1,
            Token::ParenClose | Token::BracketClose | Token::BraceClose => depth -= 1,
            Token::Comma if depth == 0 && from.is_some() => commas = true,
            Token::Ident("in") if depth == 0 && from.is_none() => from = Some(*end),
            _ => {}
        }
        to = *end;
    }
    match from {
        Some(from) if commas => vec![(from, from, " ("), (to, to, ")")],
        _ => Vec::new(),
    }
}

/// Returns true if reading the template could exhaust the stack: the engine recurses for every operator of an expression and for every
/// bracket around it. What stands beside one another with commas between is not deeper for it.
pub(crate) fn is_too_deep(source: &str, syntax: &SyntaxConfig) -> bool {
    if source.len() < DEEPEST {
        return false;
    }
    // The depth where each open bracket stands, and the depth here.
    let (mut around, mut depth, mut branches) = (Vec::new(), 0, 0);
    for (token, _) in tokenize(source, false, syntax.clone()).map_while(Result::ok) {
        match token {
            Token::VariableStart | Token::BlockStart => (around, depth) = (Vec::new(), 0),
            Token::Ident("elif") => branches += 1,
            Token::ParenOpen | Token::BracketOpen | Token::BraceOpen => {
                depth += 1;
                around.push(depth);
            }
            Token::ParenClose | Token::BracketClose | Token::BraceClose => depth = around.pop().unwrap_or_default(),
            Token::Comma => depth = around.last().copied().unwrap_or_default(),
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
        if depth > DEEPEST || branches > DEEPEST {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn depth_is_what_stands_inside_not_beside() {
        let deep = |source: &str| is_too_deep(source, &SyntaxConfig::default());
        assert!(deep(&format!("{{{{ {} }}}}", "a + ".repeat(1001) + "a")));
        assert!(deep(&format!("{{{{ {}a{} }}}}", "(".repeat(1001), ")".repeat(1001))));
        assert!(deep(&format!("{{{{ a{} }}}}", "[0]".repeat(1001))));
        assert!(deep(&format!("{{{{ {} }}}}", "not ".repeat(1001) + "a")));
        let item = "{'name': a.b + '.service', 'on': (c | bool), 'groups': ['x', 'y']}";
        assert!(!deep(&format!("{{{{ [{}] }}}}", format!("{item}, ").repeat(500))));
        assert!(!deep(&format!("{{{{ {} [] }}}}", format!("([{item}] if d else []) + ").repeat(300))));
    }
}
