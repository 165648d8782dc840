//! Rewrites operators and slices as calls of functions that have Python's semantics.

use super::{
    ADD, COMPARE, CONCATENATE, DIVIDE, DIVIDE_FLOORED, GREATER, GREATER_OR_EQUAL, LESS,
    LESS_OR_EQUAL, MODULO, MULTIPLY, NEGATE, POWER, PREVIOUS_OPERAND, Rewriter, SEARCHABLE, SLICE,
    SUBTRACT, end, start,
};
use crate::template::syntax::repair;
use minijinja::machinery::Token;
use minijinja::machinery::ast::{BinOp, BinOpKind, Compare, CompareOpKind, Expr};
use minijinja::syntax::SyntaxConfig;
use std::ops::Range;

fn is_operator(token: &Token<'_>) -> bool {
    use Token::{Div, Eq, FloorDiv, Gt, Gte, Lt, Lte, Minus, Mod, Mul, Ne, Plus, Pow, Tilde};
    matches!(
        token,
        Plus | Minus | Mul | Div | FloorDiv | Mod | Pow | Tilde | Lt | Lte | Gt | Gte | Eq | Ne
    )
}

/// Replaces each unary `+`, which MiniJinja does not parse, with two negations. Returns `None` if
/// there is none.
pub(super) fn without_unary_plus(source: &str, syntax: &SyntaxConfig) -> Option<String> {
    let expects_operand = |token: &Token<'_>| {
        use Token::{
            Assign, BraceOpen, BracketOpen, Colon, Comma, Ident, ParenOpen, VariableStart,
        };
        is_operator(token)
            || matches!(
                token,
                VariableStart | ParenOpen | BracketOpen | BraceOpen | Comma | Colon | Assign
            )
            || matches!(token, Ident("if" | "elif" | "else" | "and" | "or" | "not" | "in"))
    };
    let mut rewritten = None;
    for pair in repair::token_spans(source, syntax).windows(2).rev() {
        if expects_operand(&pair[0].0) && matches!(pair[1].0, Token::Plus) {
            rewritten
                .get_or_insert_with(|| source.to_owned())
                .replace_range(pair[1].1..pair[1].2, " - -");
        }
    }
    rewritten
}

impl Rewriter<'_> {
    /// Returns the range of the operator that follows an operand.
    fn operator_after(&self, operand: &Expr<'_>) -> Option<Range<usize>> {
        let first = self.tokens.partition_point(|(_, start, _)| *start < end(operand));
        self.tokens[first..]
            .iter()
            .find(|(token, ..)| is_operator(token))
            .map(|(_, start, end)| *start..*end)
    }

    /// Rewrites a binary operation in the source range `from..to` as a call: `a + b` becomes
    /// `_add(a, b)`.
    pub(super) fn rewrite_binary_operator(
        &mut self,
        operation: &BinOp<'_>,
        from: usize,
        to: usize,
    ) {
        let function = match operation.op {
            BinOpKind::Add => ADD,
            BinOpKind::Sub => SUBTRACT,
            BinOpKind::Mul => MULTIPLY,
            BinOpKind::Div => DIVIDE,
            BinOpKind::FloorDiv => DIVIDE_FLOORED,
            BinOpKind::Pow => POWER,
            BinOpKind::Rem => MODULO,
            BinOpKind::Concat => CONCATENATE,
            BinOpKind::Lt => LESS,
            BinOpKind::Lte => LESS_OR_EQUAL,
            BinOpKind::Gt => GREATER,
            BinOpKind::Gte => GREATER_OR_EQUAL,
            BinOpKind::In
                if !matches!(operation.right, Expr::List(_) | Expr::Tuple(_) | Expr::Const(_)) =>
            {
                return self.wrap(SEARCHABLE, start(&operation.right), end(&operation.right));
            }
            _ => return,
        };
        if let Some(operator) = self.operator_after(&operation.left) {
            self.wrap(function, from, to);
            self.replace(operator, ",");
        }
    }

    /// Rewrites `-x` to `_negate(x)`.
    pub(super) fn rewrite_negation(&mut self, e: &Expr<'_>) {
        self.wrap(NEGATE, start(e), end(e));
        self.replace(start(e)..start(e) + 1, "");
    }

    /// Rewrites `a < b <= c` to `(_compare(a, '<', b) and _compare(_previous_operand(), '<=', c))`.
    pub(super) fn rewrite_comparison_chain(&mut self, chain: &Compare<'_>, from: usize, to: usize) {
        if chain.ops.iter().any(|link| matches!(link.op, CompareOpKind::In | CompareOpKind::NotIn))
        {
            return;
        }
        self.wrap("", from, to);
        self.wrap(COMPARE, from, to);
        let left_operands =
            std::iter::once(&chain.expr).chain(chain.ops.iter().map(|link| &link.expr));
        for (index, left) in left_operands.take(chain.ops.len()).enumerate() {
            let Some(operator) = self.operator_after(left) else { continue };
            let before = if index == 0 {
                String::new()
            } else {
                format!(") and {COMPARE}({PREVIOUS_OPERAND}()")
            };
            let text = format!("{before}, '{}', ", &self.source[operator.clone()]);
            self.replace(operator, text);
        }
    }

    /// Rewrites `x[a::c]` to `x._slice(a, none, c)`.
    pub(super) fn rewrite_slice(&mut self, e: &Expr<'_>) {
        let mut depth = 0;
        for index in (0..self.tokens.partition_point(|(_, start, _)| *start < end(e))).rev() {
            let (token, start, end) = &self.tokens[index];
            let lacks_bound = matches!(
                self.tokens.get(index + 1),
                Some((Token::Colon | Token::BracketClose, ..))
            );
            let bound = if lacks_bound { "none" } else { "" };
            let text = match token {
                Token::BracketClose if depth == 0 => Some(")".to_owned()),
                Token::Colon if depth == 1 => Some(format!(",{bound}")),
                Token::BracketOpen if depth == 1 => Some(format!(".{SLICE}({bound}")),
                _ => None,
            };
            match token {
                Token::BracketClose | Token::ParenClose | Token::BraceClose => depth += 1,
                Token::BracketOpen | Token::ParenOpen | Token::BraceOpen => depth -= 1,
                _ => {}
            }
            if let Some(text) = text {
                self.replace(*start..*end, text);
            }
            if depth == 0 {
                return;
            }
        }
    }
}
