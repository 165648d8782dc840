//! Rewrites templates for partial rendering. Parts that depend on values unknown until apply become
//! placeholders, and the rest renders normally.
//!
//! `{{ x }}` becomes `{{ _end_gaps(_begin_gaps(), x) }}`, which prints a placeholder if `x` depends
//! on an unknown value. A condition becomes
//! `{% if _end_condition(_begin_gaps(), x) %}(known after apply){% elif _last_known() %}`, and a
//! loop is wrapped in a similar condition. Variables set in a skipped part are unknown from then
//! on. A macro still runs if some of its arguments or captured variables are unknown.

use super::names::{EXPRESSION_MARKER, UNKNOWN_MARKER};
use super::{
    ABORT_PARTIAL_RENDER, BEGIN_EXPRESSION, Block, CHECK_PLACEHOLDERS, END_ASSIGNMENT,
    END_CONDITION, END_ITERABLE, END_MACRO_DEFINITION, END_OUTPUT, Edit, LAST_KNOWN, Rewriter,
    UNKNOWN, end, start,
};
use crate::template::syntax::walk::{Visit, walk_expr, walk_stmt};
use data_encoding::HEXLOWER;
use minijinja::machinery::Token;
use minijinja::machinery::ast::{CallArg, Expr, ForLoop, IfCond, Stmt};
use std::collections::BTreeSet;

/// A diff cuts a longer expression.
const MAX_EXPRESSION_CHARS: usize = 80;

/// Returns what a partial render prints for an unknown expression or tag. In a diff, that includes its
/// source, because no apply follows that would show the value.
fn unknown_marker(open: &str, expression: &str, close: &str) -> String {
    if !crate::confinement::is_active() {
        return UNKNOWN_MARKER.to_owned();
    }
    let mut words = expression.split_whitespace().collect::<Vec<_>>().join(" ");
    if let Some((end, _)) = words.char_indices().nth(MAX_EXPRESSION_CHARS) {
        words.replace_range(end.., "…");
    }
    // Hex is literal text in a template, whatever its delimiters.
    let encoded = HEXLOWER.encode(format!("{open} {words} {close}").as_bytes());
    format!("{UNKNOWN_MARKER}{EXPRESSION_MARKER}{encoded})")
}

/// Methods that mutate their receiver.
pub(super) const MUTATING_METHODS: [&str; 13] = [
    "add",
    "append",
    "clear",
    "discard",
    "extend",
    "insert",
    "pop",
    "popitem",
    "remove",
    "reverse",
    "setdefault",
    "sort",
    "update",
];

/// The variables that a template assigns or its macros capture, and the macros that it defines or
/// imports.
#[derive(Default)]
pub(super) struct LocalNames {
    values: BTreeSet<String>,
    functions: BTreeSet<String>,
    /// The number of enclosing macros.
    macro_depth: usize,
}

impl LocalNames {
    /// Collects the local variables and the macros of a template.
    pub(super) fn collect(template: &Stmt<'_>) -> LocalNames {
        let mut names = LocalNames::default();
        names.stmt(template);
        names
    }
}

impl Visit for LocalNames {
    fn stmt(&mut self, stmt: &Stmt<'_>) {
        match stmt {
            Stmt::Set(s) => self.values.extend(assigned_variables(&s.target)),
            Stmt::SetBlock(s) => self.values.extend(assigned_variables(&s.target)),
            Stmt::WithBlock(w) => self
                .values
                .extend(w.assignments.iter().flat_map(|(target, _)| assigned_variables(target))),
            Stmt::Macro(m) => {
                self.functions.insert(m.name.to_owned());
                self.values.extend(m.args.iter().flat_map(assigned_variables));
            }
            Stmt::Import(i) => self.functions.extend(assigned_variables(&i.name)),
            Stmt::FromImport(i) => self.functions.extend(
                i.names
                    .iter()
                    .flat_map(|(name, alias)| assigned_variables(alias.as_ref().unwrap_or(name))),
            ),
            Stmt::CallBlock(c) => {
                self.functions.insert("caller".to_owned());
                self.values.extend(c.macro_decl.args.iter().flat_map(assigned_variables));
            }
            _ => {}
        }
        let is_macro = matches!(stmt, Stmt::Macro(_) | Stmt::CallBlock(_));
        self.macro_depth += usize::from(is_macro);
        walk_stmt(self, stmt);
        self.macro_depth -= usize::from(is_macro);
    }

    fn expr(&mut self, expr: &Expr<'_>) {
        match expr {
            _ if self.macro_depth == 0 => {}
            Expr::Var(v) => _ = self.values.insert(v.id.to_owned()),
            // The callee is a function, not a captured value.
            Expr::Call(c) if matches!(c.expr, Expr::Var(_)) => {
                arguments(&c.args).for_each(|argument| self.expr(argument))
            }
            _ => walk_expr(self, expr),
        }
    }
}

/// Returns the argument expressions of a call.
pub(super) fn arguments<'a, 's>(
    call_args: &'a [CallArg<'s>],
) -> impl Iterator<Item = &'a Expr<'s>> {
    call_args.iter().map(|argument| match argument {
        CallArg::Pos(e) | CallArg::Kwarg(_, e) | CallArg::PosSplat(e) | CallArg::KwargSplat(e) => e,
    })
}

/// Returns the variables that an assignment target sets, or whose attribute it sets.
fn assigned_variables(target: &Expr<'_>) -> Vec<String> {
    match target {
        Expr::Var(v) => vec![v.id.to_owned()],
        Expr::GetAttr(g) => assigned_variables(&g.expr),
        Expr::GetItem(g) => assigned_variables(&g.expr),
        Expr::Tuple(t) => t.items.iter().flat_map(assigned_variables).collect(),
        Expr::List(l) => l.items.iter().flat_map(assigned_variables).collect(),
        _ => Vec::new(),
    }
}

/// The side effects of statements that may or may not run.
#[derive(Default)]
struct SideEffects<'s> {
    source: &'s str,
    /// The source text of their assignment targets.
    assigned: BTreeSet<String>,
    /// The number of enclosing loops and blocks, whose variables are local.
    scope_depth: usize,
    /// Whether they have effects that cannot be marked unknown, such as mutating a list or changing
    /// the control flow of the enclosing loop.
    has_untrackable_effect: bool,
}

impl SideEffects<'_> {
    /// Records an assignment's target, unless it is a variable local to an inner loop or block.
    fn record_assignment(&mut self, target: &Expr<'_>) {
        match target {
            Expr::Tuple(t) => t.items.iter().for_each(|item| self.record_assignment(item)),
            Expr::List(l) => l.items.iter().for_each(|item| self.record_assignment(item)),
            Expr::Var(_) if self.scope_depth > 0 => {}
            other => _ = self.assigned.insert(self.source[start(other)..end(other)].to_owned()),
        }
    }
}

impl Visit for SideEffects<'_> {
    fn stmt(&mut self, stmt: &Stmt<'_>) {
        match stmt {
            Stmt::Set(s) => self.record_assignment(&s.target),
            Stmt::SetBlock(s) => self.record_assignment(&s.target),
            Stmt::Macro(_)
            | Stmt::Import(_)
            | Stmt::FromImport(_)
            | Stmt::Extends(_)
            | Stmt::Break(_)
            | Stmt::Continue(_) => {
                self.has_untrackable_effect = true;
            }
            _ => {}
        }
        let opens_scope = matches!(
            stmt,
            Stmt::ForLoop(_) | Stmt::WithBlock(_) | Stmt::CallBlock(_) | Stmt::Block(_)
        );
        self.scope_depth += usize::from(opens_scope);
        walk_stmt(self, stmt);
        self.scope_depth -= usize::from(opens_scope);
    }

    fn expr(&mut self, expr: &Expr<'_>) {
        if let Expr::Call(call) = expr
            && let Expr::GetAttr(method) = &call.expr
        {
            self.has_untrackable_effect |= MUTATING_METHODS.contains(&method.name);
        }
        walk_expr(self, expr);
    }
}

impl<'s> Rewriter<'s> {
    /// Starts rewriting for partial rendering: wraps each `{{ … }}` so that it prints a placeholder
    /// if its value is unknown.
    pub(super) fn rewrite_partial(&mut self, template: &Stmt<'_>) {
        let delimiters = self.tokens.iter().filter_map(|(token, start, end)| match token {
            Token::VariableStart => Some(*end),
            Token::VariableEnd => Some(*start),
            _ => None,
        });
        for pair in delimiters.collect::<Vec<_>>().as_chunks::<2>().0.iter() {
            let (from, to) = (pair[0], pair[1]);
            let marker = unknown_marker("{{", &self.source[from..to], "}}");
            let call = format!("{END_OUTPUT}({BEGIN_EXPRESSION}() and '{marker}', ");
            self.insert(from, 0, i64::MAX, call);
            self.insert(to, 1, i64::MIN, ")");
        }
        self.locals = Some(LocalNames::collect(template));
    }

    /// Rewrites a statement for partial rendering, so that rendering continues if it depends on an
    /// unknown value. Call this before wrapping anything else in the statement.
    pub(super) fn rewrite_partial_stmt(&mut self, stmt: &Stmt<'_>, source: &'s str) {
        if self.locals.is_none() {
            return;
        }
        match stmt {
            Stmt::IfCond(c) => self.rewrite_partial_if(c, source),
            Stmt::ForLoop(f) => self.rewrite_partial_loop(f, source),
            Stmt::Set(s) => self.wrap_assigned_value(&s.target, &s.expr),
            Stmt::WithBlock(w) => w
                .assignments
                .iter()
                .for_each(|(target, value)| self.wrap_assigned_value(target, value)),
            Stmt::Macro(m) => {
                self.wrap_macro_definition(
                    m.span().start_offset as usize,
                    m.span().end_offset as usize,
                    source,
                );
                m.defaults.iter().for_each(|default| self.wrap_macro_argument(default));
            }
            Stmt::CallBlock(c) => {
                self.wrap_macro_definition(
                    c.span().start_offset as usize,
                    c.span().end_offset as usize,
                    source,
                );
                self.wrap_macro_arguments(&c.call.args);
                c.macro_decl.defaults.iter().for_each(|default| self.wrap_macro_argument(default));
            }
            _ => {}
        }
    }

    /// Wraps a use of a local variable or macro in `CHECK_PLACEHOLDERS`, since it may hold a
    /// placeholder. Does nothing outside partial rendering.
    pub(super) fn rewrite_partial_expr(&mut self, e: &Expr<'_>) {
        let Some(locals) = &self.locals else { return };
        let is_in = |names: &BTreeSet<String>, e: &Expr<'_>| matches!(e, Expr::Var(v) if names.contains(v.id));
        let may_have_placeholders = match e {
            Expr::Var(_) => is_in(&locals.values, e),
            Expr::GetAttr(g) => is_in(&locals.values, &g.expr),
            Expr::GetItem(g) => is_in(&locals.values, &g.expr),
            Expr::Call(c) => {
                is_in(&locals.functions, &c.expr)
                    || matches!(&c.expr, Expr::GetAttr(g) if is_in(&locals.functions, &g.expr))
            }
            _ => false,
        };
        if may_have_placeholders {
            self.wrap(CHECK_PLACEHOLDERS, start(e), end(e));
            if let Expr::Call(c) = e {
                self.wrap_macro_arguments(&c.args);
            }
        }
    }

    /// Rewrites each macro argument, so that the macro still runs if it is known only after apply.
    fn wrap_macro_arguments(&mut self, call_args: &[CallArg<'_>]) {
        for argument in call_args {
            if let CallArg::Pos(e) | CallArg::Kwarg(_, e) = argument {
                self.wrap_macro_argument(e);
            }
        }
    }

    /// Wraps a non-constant macro argument, so that it becomes a placeholder if it is unknown.
    fn wrap_macro_argument(&mut self, e: &Expr<'_>) {
        if !matches!(e, Expr::Const(_)) {
            self.wrap_with_prefix(
                &format!("{END_ASSIGNMENT}({BEGIN_EXPRESSION}(), "),
                start(e),
                end(e),
            );
        }
    }

    /// Adds tags around the macro between these offsets, so that the variables it captures may be
    /// unknown.
    fn wrap_macro_definition(&mut self, from: usize, to: usize, source: &'s str) {
        let closing = self
            .tokens
            .iter()
            .find(|(token, start, _)| matches!(token, Token::BlockEnd) && *start >= to);
        let (Some((first, last)), Some((_, close_start, close_end))) =
            (self.enclosing_tag(from), closing)
        else {
            return;
        };
        let (close_start, close_end) = (*close_start, *close_end);
        let ((_, from, to), (_, start, end)) = (&self.tokens[first], &self.tokens[last]);
        let (at, open, close) =
            (*from, &source[*from..*to], source[*start..*end].trim_start_matches(['-', '+']));
        let opening = format!("{open} set __engine__around = {BEGIN_EXPRESSION}() {close}");
        self.blocks.push(Block {
            at: close_end,
            open: *from..*to,
            close: close_start..close_end,
            text: format!(" set __engine__around = {END_MACRO_DEFINITION}() "),
        });
        self.insert(at, 1, 0, opening);
    }

    /// Wraps an assigned value in a call that yields `(known after apply)` if it is not known yet.
    fn wrap_assigned_value(&mut self, target: &Expr<'_>, value: &Expr<'_>) {
        let assign_end = self
            .tokens
            .iter()
            .find(|(token, at, _)| matches!(token, Token::Assign) && *at >= end(target))
            .map(|(_, _, end)| *end);
        if let Some(assign_end) = assign_end {
            self.open_tracking_call(END_ASSIGNMENT, assign_end);
            self.insert(self.end_with_parentheses(value), 0, i64::MAX, ")");
        }
    }

    /// Opens a call of `function` at `at`, the end of the keyword or `=` before an expression. The
    /// parser's span of some expressions starts at that token.
    fn open_tracking_call(&mut self, function: &str, at: usize) {
        self.insert(at, 0, i64::MAX, format!(" {function}({BEGIN_EXPRESSION}(), "));
    }

    /// Returns the end offset of an expression, including enclosing parentheses.
    fn end_with_parentheses(&self, e: &Expr<'_>) -> usize {
        let after = self
            .tokens
            .iter()
            .filter(|(_, at, _)| *at >= end(e))
            .take_while(|(token, ..)| matches!(token, Token::ParenClose));
        after.map(|(_, _, end)| *end).last().unwrap_or(end(e))
    }

    /// Returns the `endfor` tag of the loop whose first token is at this index.
    fn end_of_loop(&self, first: usize) -> Option<(usize, usize)> {
        let mut depth = 0;
        for (at, pair) in self.tokens.windows(2).enumerate().skip(first) {
            match (&pair[0].0, &pair[1].0) {
                (Token::BlockStart, Token::Ident("for")) => depth += 1,
                (Token::BlockStart, Token::Ident("endfor")) => depth -= 1,
                _ => continue,
            }
            if depth == 0 {
                return self.enclosing_tag(pair[0].1).filter(|(found, _)| *found == at);
            }
        }
        None
    }

    /// Builds the replacement for a skipped `if` or `for` body: a placeholder, with a line break if
    /// the tag is on a line of its own, and tags that make what the body sets unknown. Returns the
    /// opening delimiter, that text, and the closing delimiter.
    fn skipped_body<'t, 'e: 't>(
        &self,
        (first, last): (usize, usize),
        body: impl IntoIterator<Item = &'t Stmt<'e>>,
        source: &'s str,
    ) -> (String, String, String) {
        let (open, close) = (&self.tokens[first], &self.tokens[last]);
        let (before, after) = (&source[..open.1], &source[close.2..]);
        let mut text = unknown_marker("{%", &source[open.2..close.1], "%}…");
        let (open, close) = (
            source[open.1..open.2].trim_end_matches(['-', '+']),
            source[close.1..close.2].trim_start_matches(['-', '+']),
        );
        let mut effects = SideEffects { source, ..SideEffects::default() };
        body.into_iter().for_each(|stmt| effects.stmt(stmt));
        let is_on_own_line =
            before.trim_end_matches([' ', '\t']).chars().next_back().is_none_or(|c| c == '\n')
                && after.starts_with('\n');
        if is_on_own_line {
            text.push('\n');
        }
        for name in &effects.assigned {
            text.push_str(&format!("{open} set {name} = {UNKNOWN} {close}"));
        }
        if effects.has_untrackable_effect {
            text.push_str(&format!("{open} set __engine__lost = {ABORT_PARTIAL_RENDER}() {close}"));
        }
        (open.to_owned(), text, close.to_owned())
    }

    /// Rewrites an `if` so that it prints a placeholder instead of a branch if its condition is
    /// unknown.
    fn rewrite_partial_if(&mut self, c: &IfCond<'_>, source: &'s str) {
        let Some(tag) = self.enclosing_tag(start(&c.expr)) else { return };
        let (open, text, close) =
            self.skipped_body(tag, c.true_body.iter().chain(&c.false_body), source);
        self.open_tracking_call(END_CONDITION, self.tokens[tag.0 + 1].2);
        let at = self.tokens[tag.1].1;
        self.insert(at, 1, i64::MIN, format!(") {close}{text}{open} elif {LAST_KNOWN}() "));
    }

    /// Rewrites a `for` so that it prints a placeholder instead of looping if its iterable is
    /// unknown.
    fn rewrite_partial_loop(&mut self, f: &ForLoop<'_>, source: &'s str) {
        let Some(tag) = self.enclosing_tag(start(&f.iter)) else { return };
        let is_in = |(token, at, _): &(Token<'_>, usize, usize)| {
            matches!(token, Token::Ident("in")) && *at <= start(&f.iter)
        };
        let (Some(keyword), Some((_, to, from)), Some((first, last))) = (
            self.tokens.get(tag.0 + 1),
            self.tokens[tag.0..tag.1].iter().rfind(|token| is_in(token)),
            self.end_of_loop(tag.0),
        ) else {
            return;
        };
        let (keyword, to, from) = (keyword.1, *to, *from);
        let target = source[keyword..to].trim_start_matches("for").trim().to_owned();
        let (open, text, close) = self.skipped_body(tag, f.body.iter().chain(&f.else_body), source);
        self.edits.push(Edit { start: keyword, end: from, rank: 2, order: 0, text: "if".into() });
        self.open_tracking_call(END_ITERABLE, from);
        let at = self.end_with_parentheses(&f.iter);
        let header = self
            .filtered_loop_variable(f)
            .map_or_else(|| format!("for {target} in"), |name| Self::filtered_loop_start(&name));
        self.insert(
            at,
            0,
            i64::MAX,
            format!(") {close}{text}{open} else {close}{open} {header} {LAST_KNOWN}()"),
        );
        let ((_, from, to), (_, start, end)) = (&self.tokens[first], &self.tokens[last]);
        self.blocks.push(Block {
            at: *end,
            open: *from..*to,
            close: *start..*end,
            text: " endif ".into(),
        });
    }
}
