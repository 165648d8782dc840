//! Makes macros, `set` blocks and `filter` blocks keep the type of their output if it is a single
//! value, as whole templates do.

use super::{
    BEGIN_CAPTURE, Block, END_CAPTURE, MACRO, NONE_AS_EMPTY, Rewriter, start, unqualified_name,
};
use minijinja::machinery::Token;
use minijinja::machinery::ast::{Expr, Filter, Macro, Spanned};

/// Filters that fail for `None`. Empty output is `None` since ansible-core 2.19, but templates
/// written earlier pass it to them.
const STRING_FILTERS: [&str; 6] = ["indent", "wordwrap", "truncate", "split", "length", "count"];

/// Returns where the first filter of a block's chain starts.
fn first_filter_offset(chain: &Expr<'_>) -> usize {
    match chain {
        Expr::Filter(filter) if let Some(input) = &filter.expr => first_filter_offset(input),
        first => start(first),
    }
}

impl Rewriter<'_> {
    /// Adds a statement after the tag with these first and last tokens.
    fn add_statement(&mut self, (first, last): (usize, usize), text: String) {
        let ((_, open_start, open_end), (_, close_start, close_end)) =
            (&self.tokens[first], &self.tokens[last]);
        self.blocks.push(Block {
            at: *close_end,
            open: *open_start..*open_end,
            close: *close_start..*close_end,
            text,
        });
    }

    /// Rewrites `{% set x | f %}` to `{% set x | _end_capture | f %}{% set _ = _begin_capture()
    /// %}`, and a `filter` block likewise.
    pub(super) fn capture_block(&mut self, statement_start: usize, filters: Option<&Expr<'_>>) {
        let Some(tag) = self.enclosing_tag(statement_start) else { return };
        match filters {
            Some(chain) => {
                self.insert(first_filter_offset(chain), 1, i64::MIN, format!("{END_CAPTURE} | "))
            }
            None => self.insert(self.tokens[tag.1].1, 1, 0, format!(" | {END_CAPTURE} ")),
        }
        self.add_statement(tag, format!(" set {BEGIN_CAPTURE}_ = {BEGIN_CAPTURE}() "));
    }

    /// Wraps a macro after its definition. A macro that uses `varargs` or `kwargs` gets them as its
    /// last parameters.
    pub(super) fn wrap_macro(&mut self, definition: &Spanned<Macro<'_>>) {
        let span = definition.span();
        let (Some(header), Some(footer)) = (
            self.enclosing_tag(span.start_offset as usize),
            self.enclosing_tag(span.end_offset as usize),
        ) else {
            return;
        };
        let is_special = |name: &str| matches!(name, "varargs" | "kwargs");
        let is_variadic = self.tokens[header.1..footer.0]
            .iter()
            .any(|(token, ..)| matches!(token, Token::Ident(name) if is_special(name)))
            && !definition.args.iter().any(
                |parameter| matches!(parameter, Expr::Var(variable) if is_special(variable.id)),
            );
        if is_variadic {
            let comma = if matches!(self.tokens[header.1 - 2].0, Token::ParenOpen | Token::Comma) {
                ""
            } else {
                ", "
            };
            self.insert(
                self.tokens[header.1 - 1].1,
                1,
                0,
                format!("{comma}varargs=none, kwargs=none"),
            );
        }
        self.add_statement(
            footer,
            format!(" set {0} = {MACRO}({0}, {is_variadic}) ", definition.name),
        );
    }

    /// Lets a filter that needs a string take the empty output of a macro or block as an empty
    /// string.
    pub(super) fn accept_empty_output(&mut self, filter: &Filter<'_>, at: usize) {
        let is_captured_output = filter.expr.as_ref().is_none_or(
            |input| matches!(input, Expr::Call(call) if self.mutations.is_macro(&call.expr)),
        );
        if is_captured_output && STRING_FILTERS.contains(&unqualified_name(filter.name)) {
            self.insert(at, 1, 0, format!("{NONE_AS_EMPTY} | "));
        }
    }
}
