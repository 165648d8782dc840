//! Rewrites a template's source so that MiniJinja evaluates it as Jinja would. Text is inserted
//! around expressions, and line numbers never change.

mod captures;
mod chains;
mod loops;
mod names;
mod operators;
mod partial;

pub(crate) use names::*;

use super::walk::{Visit, walk_expr, walk_stmt};
use super::{isolated_imports, repair, tags};
use crate::plugins::Kind;
use crate::template::{before_2_19, syntax};
use minijinja::machinery::ast::{self, CallArg, Expr, Stmt};
use minijinja::machinery::{Token, parse};
use minijinja::syntax::SyntaxConfig;
use minijinja::{Error, ErrorKind};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;

/// Resolves filter and test names.
pub(crate) trait PluginResolver {
    /// Returns true if this name refers to a user's plugin.
    fn is_user_plugin(&self, kind: Kind, name: &str) -> bool;
    /// Returns the name under which the built-in that this name refers to is registered.
    fn builtin_name<'n>(&self, kind: Kind, name: &'n str) -> Option<Cow<'n, str>>;
}

/// Replaces `start..end` in the source with `text`. Among edits at the same offset, closing edits
/// (`rank` 0) come first.
struct Edit {
    start: usize,
    end: usize,
    rank: u8,
    order: i64,
    text: String,
}

/// A block tag to insert at an offset, using the delimiters found at the `open` and `close` ranges.
struct Block {
    at: usize,
    open: Range<usize>,
    close: Range<usize>,
    text: String,
}

struct Rewriter<'s> {
    source: &'s str,
    /// The template's local variables. Set only for partial rendering.
    locals: Option<partial::LocalNames>,
    /// Resolves filter and test names.
    plugins: &'s dyn PluginResolver,
    tokens: Vec<(Token<'s>, usize, usize)>,
    edits: Vec<Edit>,
    mutations: loops::Mutations,
    /// The variable that replaces `loop` here, if the innermost loop evaluates its condition item
    /// by item.
    loop_variable: Option<String>,
    /// Blocks to add.
    blocks: Vec<Block>,
    /// Whether the visitor is inside the arguments of a lookup.
    in_lookup: bool,
    /// The offset of that lookup's name, which is never a template.
    lookup_name: Option<usize>,
    /// The ranges of the chains that have already been rewritten.
    chained: BTreeSet<(usize, usize)>,
}

/// How a template's output expressions are rendered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OutputMode {
    /// As text.
    Text,
    /// As text, except that a lone expression keeps its value.
    Value,
    /// As text, with placeholders for unknown values.
    Partial,
}

/// Rewrites a template's source so that MiniJinja evaluates it as Jinja would. `with_context` is
/// false for a template imported without context.
///
/// # Errors
/// The template has a syntax error.
pub(crate) fn rewrite(
    source: &str,
    syntax: &SyntaxConfig,
    output_mode: OutputMode,
    with_context: bool,
    plugins: &dyn PluginResolver,
) -> Result<String, Error> {
    if repair::is_too_deep(source, syntax) {
        return Err(Error::new(
            ErrorKind::SyntaxError,
            format!(
                "an expression has more than {} nested operators",
                repair::MAX_EXPRESSION_DEPTH
            ),
        ));
    }
    let source = &*make_parsable(source, syntax)?;
    let parsed = parse(source, "template", syntax.clone())?;
    let mut rewriter = Rewriter {
        source,
        locals: None,
        tokens: repair::token_spans(source, syntax),
        plugins,
        edits: Vec::new(),
        mutations: loops::Mutations::collect(&parsed),
        loop_variable: None,
        blocks: Vec::new(),
        in_lookup: false,
        lookup_name: None,
        chained: BTreeSet::new(),
    };
    match output_mode {
        OutputMode::Value if is_single_expression(&parsed) => rewriter.wrap_single_expression(),
        OutputMode::Partial => rewriter.rewrite_partial(&parsed),
        _ => {}
    }
    rewriter.stmt(&parsed);
    if !with_context {
        rewriter.hide_foreign_names(&parsed, source);
    }
    let rewritten = rewriter.finish(source);
    match parse(&rewritten, "template", syntax.clone()) {
        Ok(_) => Ok(rewritten),
        Err(_) => Ok(source.to_owned()),
    }
}

/// Returns the source in a form that MiniJinja parses, rewriting what only Jinja accepts.
///
/// # Errors
/// The template has a syntax error.
pub(crate) fn make_parsable<'s>(
    source: &'s str,
    syntax: &SyntaxConfig,
) -> Result<Cow<'s, str>, Error> {
    let source = tags::normalise_tags(source);
    let Err(error) = parse(&source, "template", syntax.clone()) else { return Ok(source) };
    let without_plus = operators::without_unary_plus(&source, syntax);
    match repair::repair_statements(without_plus.as_deref().unwrap_or(&source), syntax)
        .or(without_plus)
    {
        Some(repaired) if parse(&repaired, "template", syntax.clone()).is_ok() => {
            Ok(Cow::Owned(repaired))
        }
        _ => Err(error),
    }
}

/// Returns true if the text is a single `{{ … }}` whose nested templates are all inside string
/// literals.
pub(crate) fn is_single_nested_expression(text: &str) -> bool {
    let has_nested_delimiters =
        text.starts_with("{{") && text.ends_with("}}") && text.matches("{{").count() > 1;
    has_nested_delimiters
        && parse(text, "template", SyntaxConfig::default())
            .is_ok_and(|parsed| is_single_expression(&parsed))
}

/// Returns true if a template is one expression and nothing else.
fn is_single_expression(template: &Stmt<'_>) -> bool {
    match template {
        Stmt::Template(t) => matches!(t.children.as_slice(), [Stmt::EmitExpr(_)]),
        _ => false,
    }
}

/// Returns the start offset of an expression. The parser starts the span of every postfix operator
/// but the first at the operator's own token.
pub(super) fn start(e: &Expr<'_>) -> usize {
    let span_start = e.span().start_offset as usize;
    match e {
        Expr::GetAttr(g) => span_start.min(start(&g.expr)),
        Expr::GetItem(g) => span_start.min(start(&g.expr)),
        Expr::Slice(g) => span_start.min(start(&g.expr)),
        Expr::Call(c) => span_start.min(start(&c.expr)),
        Expr::Filter(f) => f.expr.as_ref().map_or(span_start, |x| span_start.min(start(x))),
        Expr::Test(t) => span_start.min(start(&t.expr)),
        // The parser starts comparisons and conditional expressions at the token before them.
        Expr::BinOp(b) if is_comparison(b) => start(&b.left),
        Expr::Compare(c) => start(&c.expr),
        Expr::IfExpr(i) => start(&i.true_expr),
        Expr::BinOp(b) => span_start.min(start(&b.left)),
        // `not in` has the span of its comparison, and `is not` that of its test.
        Expr::UnaryOp(u) if u.expr.span().start_offset as usize == span_start => start(&u.expr),
        _ => span_start,
    }
}

fn end(e: &Expr<'_>) -> usize {
    e.span().end_offset as usize
}

/// Returns a plugin's name without its collection: the part after the last dot.
pub(crate) fn unqualified_name(name: &str) -> &str {
    name.rsplit('.').next().unwrap_or(name)
}

fn is_comparison(operation: &ast::BinOp<'_>) -> bool {
    use ast::BinOpKind::{Eq, Gt, Gte, In, Lt, Lte, Ne};
    matches!(operation.op, Eq | Ne | Lt | Lte | Gt | Gte | In)
}

impl Rewriter<'_> {
    /// Queues an insertion at an offset; `rank`, then `order`, sort edits at the same offset.
    fn insert(&mut self, at: usize, rank: u8, order: i64, text: impl Into<String>) {
        self.edits.push(Edit { start: at, end: at, rank, order, text: text.into() });
    }

    fn replace(&mut self, range: Range<usize>, text: impl Into<String>) {
        self.edits.push(Edit {
            start: range.start,
            end: range.end,
            rank: 2,
            order: 0,
            text: text.into(),
        });
    }

    /// Returns the indices of the first and last token of the tag that contains an offset.
    fn enclosing_tag(&self, at: usize) -> Option<(usize, usize)> {
        let before = &self.tokens[..self.tokens.partition_point(|(_, start, _)| *start <= at)];
        let first = before.iter().rposition(|(token, ..)| matches!(token, Token::BlockStart))?;
        let last =
            self.tokens[first..].iter().position(|(token, ..)| matches!(token, Token::BlockEnd))?
                + first;
        Some((first, last))
    }

    /// Returns the text that ends a statement and starts the next, in the delimiters of the tag
    /// with these first and last tokens.
    fn tag_boundary(&self, first: usize, last: usize) -> String {
        let text = |index: usize| &self.source[self.tokens[index].1..self.tokens[index].2];
        format!(
            " {}{} ",
            text(last).trim_start_matches(['-', '+']),
            text(first).trim_end_matches(['-', '+'])
        )
    }

    /// Wraps the source range in a call of `function`.
    fn wrap(&mut self, function: &str, start: usize, end: usize) {
        self.wrap_with_prefix(&format!("{function}("), start, end);
    }

    /// Moves `start` back to include the opening parentheses of those that close within
    /// `start..end`, and returns it.
    fn balanced_start(&self, start: usize, end: usize) -> usize {
        let mut depth = 0i32;
        let mut unmatched = 0i32;
        let first = self.tokens.partition_point(|(_, s, _)| *s < start);
        for (token, ..) in self.tokens[first..].iter().take_while(|(_, _, e)| *e <= end) {
            match token {
                Token::ParenOpen => depth += 1,
                Token::ParenClose => depth -= 1,
                _ => {}
            }
            unmatched = unmatched.max(-depth);
        }
        let open_parens = self.tokens[..first]
            .iter()
            .rev()
            .take(usize::try_from(unmatched).unwrap_or(0))
            .filter(|(t, ..)| matches!(t, Token::ParenOpen));
        open_parens.map(|(_, s, _)| *s).min().unwrap_or(start)
    }

    /// Inserts `opening` before the source range and `)` after it.
    fn wrap_with_prefix(&mut self, opening: &str, start: usize, end: usize) {
        let start = self.balanced_start(start, end);
        self.insert(start, 1, -(end as i64), opening);
        self.insert(end, 0, -(start as i64), ")");
    }

    /// Wraps everything between the first `{{` and the last `}}` in a call of `SINGLE_EXPRESSION`,
    /// so that the value keeps its type.
    fn wrap_single_expression(&mut self) {
        let from = self
            .tokens
            .iter()
            .find(|(t, ..)| matches!(t, Token::VariableStart))
            .map(|(_, _, end)| *end);
        let to = self
            .tokens
            .iter()
            .rfind(|(t, ..)| matches!(t, Token::VariableEnd))
            .map(|(_, start, _)| *start);
        if let (Some(from), Some(to)) = (from, to) {
            self.insert(from, 0, i64::MAX, format!("{SINGLE_EXPRESSION}("));
            self.insert(to, 1, i64::MIN, ")");
        }
    }

    /// Rewrites each variable that the template does not set itself as an attribute of
    /// `FOREIGN_NAMES`, so that it is undefined in an import without context.
    fn hide_foreign_names(&mut self, template: &Stmt<'_>, source: &str) {
        for (start, end) in isolated_imports::foreign_names(template) {
            self.edits.push(Edit {
                start,
                end,
                rank: 2,
                order: 0,
                text: format!("{FOREIGN_NAMES}.{}", &source[start..end]),
            });
        }
    }

    /// Returns true if the tag around the file name `name` has `modifier` (`with` or `without`)
    /// followed by `context`.
    fn has_context_modifier(&self, name: &Expr<'_>, modifier: &str) -> bool {
        let after = self.tokens.iter().skip_while(|(_, start, _)| *start < end(name));
        let rest: Vec<_> = after
            .map(|(token, ..)| token)
            .take_while(|token| !matches!(token, Token::BlockEnd))
            .collect();
        rest.windows(2).any(
            |pair| matches!(pair, [Token::Ident(a), Token::Ident("context")] if *a == modifier),
        )
    }

    /// Wraps the file name of an import or include in `MARK_IMPORTED`, unless it gets this
    /// template's context (`with_context`).
    fn mark_import(&mut self, name: &Expr<'_>, with_context: bool) {
        if !with_context {
            self.wrap(MARK_IMPORTED, start(name), end(name));
        }
    }

    /// Replaces a fully qualified filter or test name at offset `at` by the name of the built-in
    /// that it refers to.
    fn shorten_plugin_name(&mut self, kind: Kind, name: &str, at: usize) {
        if name.contains('.')
            && let Some(builtin) = self.plugins.builtin_name(kind, name)
        {
            let text = builtin.into_owned();
            self.edits.push(Edit { start: at, end: at + name.len(), rank: 2, order: 0, text });
        }
    }

    /// Rewrites the call of a user's filter or test at offset `at` as a call of
    /// [`DISPATCH_PLUGIN`], whose first argument is the name.
    fn dispatch_user_plugin(&mut self, name: &str, at: usize, args: &[ast::CallArg<'_>]) {
        let end = at + name.len();
        let parenthesis = self
            .tokens
            .iter()
            .find(|(_, start, _)| *start >= end)
            .filter(|(t, ..)| matches!(t, Token::ParenOpen));
        let comma = if args.is_empty() { "" } else { ", " };
        let text = format!("{}('{name}'{comma}", DISPATCH_PLUGIN);
        match (parenthesis, args.last()) {
            (Some((_, _, after)), _) => {
                self.edits.push(Edit { start: at, end: *after, rank: 2, order: 0, text })
            }
            (None, Some(ast::CallArg::Pos(arg))) => {
                self.edits.push(Edit { start: at, end, rank: 2, order: 0, text });
                self.insert(self::end(arg), 0, i64::MAX, ")");
            }
            (None, _) => {
                self.edits.push(Edit { start: at, end, rank: 2, order: 0, text: text + ")" })
            }
        }
    }

    /// Rewrites a filter call: dispatches a user's plugin, shortens a qualified name, and prepares
    /// the input of `default` and `unvault`.
    fn rewrite_filter(&mut self, f: &ast::Filter<'_>, at: usize) {
        if self.plugins.is_user_plugin(Kind::Filter, f.name) {
            return self.dispatch_user_plugin(f.name, at, &f.args);
        }
        self.shorten_plugin_name(Kind::Filter, f.name, at);
        self.accept_empty_output(f, at);
        let Some(x) = &f.expr else { return };
        if matches!(f.name, "default" | "d" | "ansible.builtin.default") {
            self.wrap_chain(x);
            f.args.iter().take(1).for_each(|arg| self.mark_branch(arg));
        }
        if matches!(f.name, "ternary" | "ansible.builtin.ternary") {
            f.args.iter().for_each(|arg| self.mark_branch(arg));
        }
        if unqualified_name(f.name) == "unvault" {
            self.keep_encrypted(x);
        }
    }

    /// Wraps an argument that its filter may ignore, so that it is unknown only if it is chosen.
    fn mark_branch(&mut self, arg: &CallArg<'_>) {
        let CallArg::Pos(value) = arg else { return };
        if matches!(value, Expr::Const(_)) || matches!(value, Expr::Var(name) if name.id == "omit")
        {
            return;
        }
        let to = end(value);
        let from = self.balanced_start(start(value), to);
        self.insert(from, 1, -(to as i64) - 1, format!("{END_BRANCH}({BEGIN_DEFINED_TEST}(), "));
        self.insert(to, 0, -(from as i64) + 1, ")");
    }

    /// Rewrites a test call: dispatches a user's plugin, shortens a qualified name, and prepares
    /// the input of `defined`, `undefined` and `vault_encrypted`.
    fn rewrite_test(&mut self, t: &ast::Test<'_>, at: usize) {
        if self.plugins.is_user_plugin(Kind::Test, t.name) {
            return self.dispatch_user_plugin(t.name, at, &t.args);
        }
        self.shorten_plugin_name(Kind::Test, t.name, at);
        if unqualified_name(t.name) == "vault_encrypted" {
            self.keep_encrypted(&t.expr);
        }
        if before_2_19::is_false_for_undefined(t.name) {
            self.wrap_chain(&t.expr);
        }
        if matches!(t.name, "defined" | "undefined") {
            let (from, to) = (start(&t.expr), end(&t.expr));
            self.insert(
                from,
                1,
                -(to as i64) - 1,
                format!("{END_DEFINED_TEST}({BEGIN_DEFINED_TEST}(), "),
            );
            self.insert(to, 0, -(from as i64) + 1, ")");
            self.wrap_chain(&t.expr);
        }
    }

    /// Wraps a variable access so that a vaulted value gives its ciphertext instead of being
    /// decrypted.
    fn keep_encrypted(&mut self, e: &Expr<'_>) {
        if matches!(e, Expr::Var(_) | Expr::GetAttr(_) | Expr::GetItem(_)) {
            let (from, to) = (start(e), end(e));
            self.insert(
                from,
                1,
                -(to as i64) - 1,
                format!("{END_ENCRYPTED}({BEGIN_ENCRYPTED}(), "),
            );
            self.insert(to, 0, -(from as i64) + 1, ")");
        }
    }

    /// Rewrites a loop and its body.
    fn rewrite_for_loop(&mut self, f: &ast::ForLoop<'_>) {
        let variable = self.filtered_loop_variable(f);
        match &variable {
            Some(variable) => self.rewrite_filtered_loop(f, variable),
            None => self.wrap(ITEMS, start(&f.iter), end(&f.iter)),
        }
        self.expr(&f.iter);
        f.filter_expr.iter().for_each(|condition| self.expr(condition));
        let outer = std::mem::replace(&mut self.loop_variable, variable);
        f.body.iter().for_each(|stmt| self.stmt(stmt));
        self.loop_variable = outer;
        f.else_body.iter().for_each(|stmt| self.stmt(stmt));
    }

    /// Applies all queued edits to the source and returns the result.
    fn finish(mut self, source: &str) -> String {
        for Block { at, open, close, text } in std::mem::take(&mut self.blocks) {
            let open = source[open].trim_end_matches(['-', '+']);
            self.insert(at, 0, 0, format!("{open}{text}{}", &source[close]));
        }
        self.edits.sort_by_key(|e| (e.start, e.rank, e.order));
        let mut out = String::with_capacity(source.len() + self.edits.len() * 8);
        let mut at = 0;
        for edit in self.edits {
            out.push_str(&source[at.min(edit.start)..edit.start]);
            out.push_str(&edit.text);
            at = edit.end.max(at);
        }
        out.push_str(&source[at..]);
        out
    }
}

impl Visit for Rewriter<'_> {
    fn stmt(&mut self, stmt: &Stmt<'_>) {
        self.rewrite_partial_stmt(stmt, self.source);
        match stmt {
            Stmt::ForLoop(f) => return self.rewrite_for_loop(f),
            Stmt::Macro(m) => self.wrap_macro(m),
            Stmt::SetBlock(s) => {
                self.capture_block(s.span().start_offset as usize, s.filter.as_ref())
            }
            Stmt::FilterBlock(f) => {
                self.capture_block(f.span().start_offset as usize, Some(&f.filter))
            }
            Stmt::Import(i) => {
                self.mark_import(&i.expr, self.has_context_modifier(&i.expr, "with"))
            }
            Stmt::FromImport(i) => {
                self.mark_import(&i.expr, self.has_context_modifier(&i.expr, "with"))
            }
            Stmt::Include(i) => {
                self.mark_import(&i.name, !self.has_context_modifier(&i.name, "without"))
            }
            Stmt::Set(s) => self.wrap_chain(&s.expr),
            _ => {}
        }
        walk_stmt(self, stmt);
    }

    fn expr(&mut self, e: &Expr<'_>) {
        self.rewrite_partial_expr(e);
        self.wrap_nested_chains(e);
        match e {
            Expr::List(_) | Expr::Map(_) => self.wrap(MAKE_MUTABLE, start(e), end(e)),
            Expr::Slice(_) => self.rewrite_slice(e),
            Expr::GetAttr(_) => self.rewrite_loop_attribute(e),
            Expr::BinOp(b) => self.rewrite_binary_operator(b, start(e), end(e)),
            Expr::Compare(c) => self.rewrite_comparison_chain(c, start(e), end(e)),
            Expr::UnaryOp(u)
                if matches!(u.op, ast::UnaryOpKind::Neg)
                    && !matches!(&u.expr, Expr::Const(c) if c.value.is_number()) =>
            {
                self.rewrite_negation(e);
            }
            // The `else` precedes the parentheses that close around the whole expression.
            Expr::IfExpr(i) if i.false_expr.is_none() => {
                self.insert(
                    end(e),
                    0,
                    -(self.balanced_start(start(e), end(e)) as i64) - 1,
                    format!(" else {MISSING_ELSE}"),
                );
            }
            Expr::Filter(f) => self.rewrite_filter(f, f.span().start_offset as usize),
            Expr::Test(t) => self.rewrite_test(t, t.span().start_offset as usize),
            Expr::Const(c)
                if self.in_lookup
                    && self.lookup_name != Some(start(e))
                    && c.value.as_str().is_some_and(syntax::is_template) =>
            {
                self.wrap(RENDER_NESTED, start(e), end(e));
            }
            _ => {}
        }
        let outer_lookup = (self.in_lookup, self.lookup_name);
        if let Expr::Call(call) = e
            && matches!(&call.expr, Expr::Var(v) if matches!(v.id, "lookup" | "query" | "q"))
        {
            let name = call.args.first().and_then(|arg| {
                if let CallArg::Pos(name) = arg { Some(start(name)) } else { None }
            });
            (self.in_lookup, self.lookup_name) = (true, name);
        }
        walk_expr(self, e);
        (self.in_lookup, self.lookup_name) = outer_lookup;
    }
}
