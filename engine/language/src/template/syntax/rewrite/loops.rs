//! Jinja evaluates the condition of `{% for x in xs if condition %}` item by item, and MiniJinja
//! for all items before the first iteration. If the body can change what the condition reads, the
//! opening tag is rewritten to:
//!
//! ```text
//! {% set _loop7 = _filtered_loop(xs) %}
//! {% macro _loop7_test(_item) %}{% set x = _item %}{% if condition %}{% set _ = _loop7.accept(_item) %}{% endif %}{% endmacro %}
//! {% for _ in _loop7 %}{% if not _loop7.advance(_loop7_test) %}{% break %}{% endif %}{% set x = _loop7.item() %}
//! ```
//!
//! In the body, `loop.last` becomes `_loop7.last()`. MiniJinja runs the `else` block after a
//! `break` in the first iteration.

use super::partial::{MUTATING_METHODS, arguments};
use super::{FILTERED_LOOP, Rewriter, end, start};
use crate::template::syntax::walk::{Visit, walk_expr, walk_stmt};
use minijinja::machinery::Token;
use minijinja::machinery::ast::{Expr, ForLoop, Stmt};
use std::collections::BTreeSet;

/// The variables that expressions read.
#[derive(Default)]
struct Variables(BTreeSet<String>);

impl Visit for Variables {
    fn stmt(&mut self, stmt: &Stmt<'_>) {
        walk_stmt(self, stmt);
    }

    fn expr(&mut self, expr: &Expr<'_>) {
        if let Expr::Var(variable) = expr {
            self.0.insert(variable.id.to_owned());
        }
        walk_expr(self, expr);
    }

    fn target(&mut self, target: &Expr<'_>) {
        self.expr(target);
    }
}

/// The in-place mutations in a template.
#[derive(Default)]
pub(super) struct Mutations {
    /// The variables whose values are changed: by a method, by an assignment to an attribute, or
    /// possibly by a macro that receives them.
    variables: Variables,
    macros: BTreeSet<String>,
    has_mutation: bool,
}

impl Mutations {
    pub(super) fn collect(template: &Stmt<'_>) -> Mutations {
        let mut mutations = Mutations::default();
        mutations.stmt(template);
        mutations
    }

    /// Returns true if the template defines or imports a macro, or a module of macros, with this
    /// name.
    pub(super) fn is_macro(&self, callee: &Expr<'_>) -> bool {
        match callee {
            Expr::Var(variable) => variable.id == "caller" || self.macros.contains(variable.id),
            Expr::GetAttr(attribute) => self.is_macro(&attribute.expr),
            _ => false,
        }
    }

    fn record_mutation(&mut self, subject: &Expr<'_>) {
        self.has_mutation = true;
        self.variables.expr(subject);
    }

    /// Returns true if a loop's condition reads something that is changed, or calls a macro that
    /// may do so.
    fn affects_condition(&self, condition: &Expr<'_>, target: &Expr<'_>) -> bool {
        let (mut condition_reads, mut loop_targets) = (Variables::default(), Variables::default());
        condition_reads.expr(condition);
        loop_targets.expr(target);
        self.has_mutation
            && condition_reads
                .0
                .difference(&loop_targets.0)
                .any(|name| self.variables.0.contains(name) || self.macros.contains(name))
    }
}

impl Visit for Mutations {
    fn stmt(&mut self, stmt: &Stmt<'_>) {
        let mut imported = Variables::default();
        match stmt {
            Stmt::Macro(definition) => _ = self.macros.insert(definition.name.to_owned()),
            Stmt::Import(import) => imported.expr(&import.name),
            Stmt::FromImport(import) => import
                .names
                .iter()
                .for_each(|(name, alias)| imported.expr(alias.as_ref().unwrap_or(name))),
            Stmt::Do(statement) => {
                if let Expr::GetAttr(method) = &statement.call.expr {
                    self.record_mutation(&method.expr);
                }
            }
            _ => {}
        }
        self.macros.extend(imported.0);
        walk_stmt(self, stmt);
    }

    fn expr(&mut self, expr: &Expr<'_>) {
        if let Expr::Call(call) = expr {
            match &call.expr {
                Expr::GetAttr(method) if MUTATING_METHODS.contains(&method.name) => {
                    self.record_mutation(&method.expr)
                }
                callee if self.is_macro(callee) => {
                    arguments(&call.args).for_each(|argument| self.variables.expr(argument))
                }
                _ => {}
            }
        }
        walk_expr(self, expr);
    }

    fn target(&mut self, target: &Expr<'_>) {
        if let Expr::GetAttr(attribute) = target {
            self.record_mutation(&attribute.expr);
        }
    }
}

impl Rewriter<'_> {
    /// Returns the variable that replaces `loop` if this loop's condition must be evaluated item by
    /// item.
    pub(super) fn filtered_loop_variable(&self, f: &ForLoop<'_>) -> Option<String> {
        let condition = f.filter_expr.as_ref()?;
        (!f.recursive && self.mutations.affects_condition(condition, &f.target))
            .then(|| format!("__engine__loop{}", start(condition)))
    }

    /// Returns what replaces `for x in` in a loop whose condition is evaluated item by item.
    pub(super) fn filtered_loop_start(variable: &str) -> String {
        format!("set {variable} = {FILTERED_LOOP}(")
    }

    /// Rewrites the opening tag of a `{% for … if … %}` loop so that its condition is evaluated
    /// item by item. `variable` stores the loop's state.
    pub(super) fn rewrite_filtered_loop(&mut self, f: &ForLoop<'_>, variable: &str) {
        let Some((first, last)) = self.enclosing_tag(start(&f.iter)) else { return };
        let span = |keyword: &str, from: usize| {
            let found = self.tokens[first..last].iter().find(|(token, at, _)| {
                *at >= from && matches!(token, Token::Ident(w) if *w == keyword)
            });
            found.map(|(_, start, end)| *start..*end)
        };
        let (Some(for_span), Some(in_span), Some(if_span)) =
            (span("for", 0), span("in", 0), span("if", end(&f.iter)))
        else {
            return;
        };
        let target = self.source[for_span.end..in_span.start].replace('\n', " ");
        let boundary = self.tag_boundary(first, last);
        // Partial rendering has already replaced these keywords.
        if self.locals.is_none() {
            self.replace(for_span.start..in_span.end, Self::filtered_loop_start(variable));
        }
        self.replace(
            if_span,
            format!(
                "){boundary}macro {variable}_test(__engine__item){boundary}set {target} = __engine__item{boundary}if "
            ),
        );
        let statements = [
            &format!("set _ = {variable}.accept(__engine__item)"),
            "endif",
            "endmacro",
            &format!("for _ in {variable}"),
            &format!("if not {variable}.advance({variable}_test)"),
            "break",
            "endif",
            &format!("set {target} = {variable}.item() "),
        ];
        self.insert(self.tokens[last].1, 1, 0, format!("{boundary}{}", statements.join(&boundary)));
    }

    /// Rewrites `loop.NAME` in the body of a loop whose condition is evaluated item by item.
    pub(super) fn rewrite_loop_attribute(&mut self, e: &Expr<'_>) {
        let (Some(variable), Expr::GetAttr(attribute)) = (self.loop_variable.clone(), e) else {
            return;
        };
        if matches!(&attribute.expr, Expr::Var(name) if name.id == "loop") {
            self.replace(start(&attribute.expr)..end(&attribute.expr), variable);
            if !matches!(attribute.name, "cycle" | "changed") {
                self.insert(end(e), 0, i64::MIN, "()");
            }
        }
    }
}
