//! Finds a template's free variables, and which of them it guards with `is defined` or `default`.

use super::rewrite::{self, unqualified_name};
use super::walk::{Visit, walk_expr, walk_stmt};
use crate::diagnostic::Result;
use crate::plugins::Kind;
use minijinja::Error;
use minijinja::machinery::ast::{Expr, Stmt};
use minijinja::machinery::parse;
use minijinja::syntax::SyntaxConfig;
use std::collections::BTreeSet;

/// The variables of one template.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct TemplateReferences {
    /// Each variable that is read, with its 1-based line and column.
    pub read: Vec<(String, u32, u32)>,
    /// Variables that may be undefined: `x is defined`, `x | default(…)`.
    pub optional: BTreeSet<String>,
    /// Variables that are read only inside a conditional branch.
    pub conditional: BTreeSet<String>,
    /// The filters and tests that the template calls, with the 1-based line and column of each
    /// call.
    pub called: Vec<(Kind, String, u32, u32)>,
}

#[derive(Default)]
struct VariableCollector {
    names: TemplateReferences,
    bound: BTreeSet<String>,
    /// The number of enclosing conditionals.
    branch_depth: usize,
    /// Variables that are read unconditionally.
    always_used: BTreeSet<String>,
}

impl VariableCollector {
    /// Runs `walk` one condition deeper, so that the variables it reads count as conditional.
    fn in_branch(&mut self, walk: impl FnOnce(&mut VariableCollector)) {
        self.branch_depth += 1;
        walk(self);
        self.branch_depth -= 1;
    }
}

/// Returns the variables of a template.
///
/// # Errors
/// The template has a syntax error.
pub(crate) fn collect_references(
    source: &str,
    syntax: &SyntaxConfig,
) -> Result<TemplateReferences, Error> {
    let source = rewrite::make_parsable(source, syntax)?;
    let template = parse(&source, "template", syntax.clone())?;
    let mut collector = VariableCollector::default();
    collector.stmt(&template);
    let VariableCollector { mut names, bound, always_used, .. } = collector;
    names.read.retain(|(name, ..)| !bound.contains(name));
    names.conditional = names
        .read
        .iter()
        .map(|(name, ..)| name)
        .filter(|name| !always_used.contains(*name))
        .cloned()
        .collect();
    Ok(names)
}

/// Returns the variable that a chain of attributes starts from.
fn root_variable<'a>(e: &'a Expr<'_>) -> Option<&'a str> {
    match e {
        Expr::Var(v) => Some(v.id),
        Expr::GetAttr(g) => root_variable(&g.expr),
        Expr::GetItem(g) => root_variable(&g.expr),
        Expr::Filter(f) => f.expr.as_ref().and_then(root_variable),
        Expr::Slice(s) => root_variable(&s.expr),
        _ => None,
    }
}

impl Visit for VariableCollector {
    fn stmt(&mut self, stmt: &Stmt<'_>) {
        if let Stmt::Macro(m) = stmt {
            self.bound.insert(m.name.to_owned());
        }
        if let Stmt::IfCond(condition) = stmt {
            self.expr(&condition.expr);
            return self.in_branch(|walk| {
                condition
                    .true_body
                    .iter()
                    .chain(&condition.false_body)
                    .for_each(|inner| walk.stmt(inner))
            });
        }
        walk_stmt(self, stmt);
    }

    fn target(&mut self, target: &Expr<'_>) {
        match target {
            Expr::Var(v) => drop(self.bound.insert(v.id.to_owned())),
            Expr::Tuple(t) => t.items.iter().for_each(|item| self.target(item)),
            Expr::List(l) => l.items.iter().for_each(|item| self.target(item)),
            // `{% set namespace.x = … %}` reads the namespace.
            other => self.expr(other),
        }
    }

    fn expr(&mut self, e: &Expr<'_>) {
        let plugin_call = match e {
            Expr::Filter(f) => Some((Kind::Filter, f.name, f.span())),
            Expr::Test(t) => Some((Kind::Test, t.name, t.span())),
            _ => None,
        };
        self.names.called.extend(plugin_call.map(|(kind, name, span)| {
            (kind, name.to_owned(), u32::from(span.start_line), u32::from(span.start_col) + 1)
        }));
        let optional_operand = match e {
            Expr::Var(v) => {
                let span = v.span();
                self.names.read.push((
                    v.id.to_owned(),
                    u32::from(span.start_line),
                    u32::from(span.start_col) + 1,
                ));
                if self.branch_depth == 0 {
                    self.always_used.insert(v.id.to_owned());
                }
                None
            }
            Expr::Filter(f)
                if matches!(unqualified_name(f.name), "default" | "d" | "mandatory") =>
            {
                f.expr.as_ref()
            }
            Expr::Test(t) if matches!(unqualified_name(t.name), "defined" | "undefined") => {
                Some(&t.expr)
            }
            _ => None,
        };
        self.names.optional.extend(optional_operand.and_then(root_variable).map(str::to_owned));
        if let Expr::IfExpr(if_expr) = e {
            self.expr(&if_expr.test_expr);
            return self.in_branch(|walk| {
                std::iter::once(&if_expr.true_expr)
                    .chain(&if_expr.false_expr)
                    .for_each(|inner| walk.expr(inner))
            });
        }
        walk_expr(self, e);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(source: &str) -> (Vec<String>, Vec<String>) {
        let names = collect_references(source, &SyntaxConfig::default()).unwrap();
        (
            names.read.into_iter().map(|(name, ..)| name).collect(),
            names.optional.into_iter().collect(),
        )
    }

    #[test]
    fn variables_set_by_the_template_are_not_free() {
        let text = "{% set a = b %}{% for x, y in c if d %}{{ x.z }}{{ a }}{{ loop.index }}{% endfor %}{% macro m(p, q=r) %}{{ p }}{% endmacro %}";
        assert_eq!(read(text).0, ["b", "c", "d", "loop", "r"]);
    }

    #[test]
    fn variables_that_are_tested_first_may_be_undefined() {
        let (read, optional) = read(
            "{{ a.b['c'] | default(d) }}{% if e is defined and f is not undefined %}{{ e ~ g }}{% endif %}",
        );
        assert_eq!(read, ["a", "d", "e", "f", "e", "g"]);
        assert_eq!(optional, ["a", "e", "f"]);
    }

    #[test]
    fn reports_conditional_uses() {
        let text = "{% if a %}{{ b ~ c }}{% elif d %}{{ e }}{% endif %}{{ f if g else h }}{{ c }}";
        let names = collect_references(text, &SyntaxConfig::default()).unwrap();
        assert_eq!(names.conditional.into_iter().collect::<Vec<_>>(), ["b", "d", "e", "f", "h"]);
    }

    #[test]
    fn reports_called_functions() {
        let names = collect_references(
            "{{ a | x.y.z(b | upper) }}\n{% if c is odd %}{% endif %}",
            &SyntaxConfig::default(),
        )
        .unwrap();
        let called: Vec<_> = names
            .called
            .iter()
            .map(|(kind, name, line, _)| format!("{} {name} {line}", kind.as_str()))
            .collect();
        assert_eq!(called, ["filter x.y.z 1", "filter upper 1", "test odd 2"]);
    }

    #[test]
    fn positions_are_one_based() {
        assert_eq!(
            collect_references("a\n {{ b }}", &SyntaxConfig::default()).unwrap().read,
            [("b".to_owned(), 2, 5)]
        );
    }
}
