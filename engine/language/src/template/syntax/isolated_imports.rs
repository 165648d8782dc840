//! Support for imports without context, which cannot access the importing template's variables.

use super::FUNCTIONS;
use super::walk::{Visit, walk_expr, walk_stmt};
use minijinja::machinery::ast::{Expr, Stmt};
use std::collections::BTreeSet;

/// Names other than functions that are available in every template, with or without context.
const BUILTIN_NAMES: [&str; 9] =
    ["None", "caller", "kwargs", "lipsum", "loop", "omit", "self", "super", "varargs"];

/// Returns the source ranges where a template reads variables that it does not set itself.
pub(super) fn foreign_names(template: &Stmt<'_>) -> BTreeSet<(usize, usize)> {
    let mut top_level = TopLevelNames::default();
    walk_stmt(&mut top_level, template);
    let mut finder = ForeignNameFinder {
        scopes: vec![BTreeSet::new()],
        top_level: top_level.0,
        foreign: BTreeSet::new(),
    };
    walk_stmt(&mut finder, template);
    finder.foreign
}

/// The names that a template sets outside of loops, blocks and macros.
#[derive(Default)]
struct TopLevelNames(BTreeSet<String>);

impl Visit for TopLevelNames {
    fn stmt(&mut self, stmt: &Stmt<'_>) {
        match stmt {
            Stmt::Macro(m) => _ = self.0.insert(m.name.to_owned()),
            Stmt::ForLoop(_) | Stmt::WithBlock(_) | Stmt::CallBlock(_) | Stmt::Block(_) => {}
            other => walk_stmt(self, other),
        }
    }
    fn expr(&mut self, _: &Expr<'_>) {}
    fn target(&mut self, target: &Expr<'_>) {
        self.0.extend(bound_names(target));
    }
}

/// Returns the names that an assignment target binds.
fn bound_names(target: &Expr<'_>) -> Vec<String> {
    match target {
        Expr::Var(v) => vec![v.id.to_owned()],
        Expr::Tuple(t) => t.items.iter().flat_map(bound_names).collect(),
        Expr::List(l) => l.items.iter().flat_map(bound_names).collect(),
        _ => Vec::new(),
    }
}

struct ForeignNameFinder {
    /// The names bound so far in each scope, innermost last.
    scopes: Vec<BTreeSet<String>>,
    /// All names that the template sets. A macro can also access those that are set after its
    /// definition.
    top_level: BTreeSet<String>,
    /// Kept as a set, because the iterable of a loop is visited twice.
    foreign: BTreeSet<(usize, usize)>,
}

impl ForeignNameFinder {
    /// Runs `visit` in a nested scope in which `names` are bound.
    fn with_scope(&mut self, names: BTreeSet<String>, visit: impl FnOnce(&mut ForeignNameFinder)) {
        self.scopes.push(names);
        visit(self);
        self.scopes.pop();
    }

    /// Returns true if the name is built in or bound by the template at this point.
    fn is_bound(&self, name: &str) -> bool {
        BUILTIN_NAMES.contains(&name)
            || FUNCTIONS.contains(&name)
            || self.scopes.iter().any(|names| names.contains(name))
    }
}

impl Visit for ForeignNameFinder {
    fn stmt(&mut self, stmt: &Stmt<'_>) {
        match stmt {
            // The target is not bound until its value has been evaluated.
            Stmt::Set(s) => {
                self.expr(&s.expr);
                self.target(&s.target);
            }
            Stmt::ForLoop(f) => {
                self.expr(&f.iter);
                self.with_scope(bound_names(&f.target).into_iter().collect(), |finder| {
                    walk_stmt(finder, stmt)
                });
            }
            Stmt::WithBlock(_) | Stmt::Block(_) | Stmt::SetBlock(_) => {
                self.with_scope(BTreeSet::new(), |finder| walk_stmt(finder, stmt))
            }
            Stmt::Macro(m) => {
                let visible_names = self
                    .top_level
                    .iter()
                    .cloned()
                    .chain(m.args.iter().flat_map(bound_names))
                    .collect();
                self.with_scope(visible_names, |finder| walk_stmt(finder, stmt));
                self.scopes
                    .iter_mut()
                    .rev()
                    .take(1)
                    .for_each(|names| _ = names.insert(m.name.to_owned()));
            }
            Stmt::CallBlock(c) => self
                .with_scope(c.macro_decl.args.iter().flat_map(bound_names).collect(), |finder| {
                    walk_stmt(finder, stmt)
                }),
            other => walk_stmt(self, other),
        }
        if let Stmt::SetBlock(s) = stmt {
            self.target(&s.target);
        }
    }

    fn target(&mut self, target: &Expr<'_>) {
        match (target, self.scopes.last_mut()) {
            (Expr::Var(_) | Expr::Tuple(_) | Expr::List(_), Some(names)) => {
                names.extend(bound_names(target))
            }
            // `{% set namespace.x = … %}` reads the namespace.
            (other, _) => self.expr(other),
        }
    }

    fn expr(&mut self, expr: &Expr<'_>) {
        if let Expr::Var(v) = expr
            && !self.is_bound(v.id)
        {
            self.foreign.insert((v.span().start_offset as usize, v.span().end_offset as usize));
        }
        walk_expr(self, expr);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use minijinja::machinery::parse;

    #[test]
    fn names_not_yet_set_by_the_template_are_external() {
        let text = "{% set a = a ~ b %}{{ a }}{% macro m(p, q=c) %}{{ p ~ q ~ late ~ d }}{{ n() }}{% endmacro %}{% macro n() %}{% endmacro %}\
                    {% set late = 1 %}{% for x in e if x.f %}{{ x ~ loop.index }}{% endfor %}{{ x | default(omit) }}{{ lookup('env', 'HOME') }}";
        let template = parse(text, "template", Default::default()).unwrap();
        let found: Vec<_> =
            foreign_names(&template).into_iter().map(|(from, to)| &text[from..to]).collect();
        assert_eq!(found, ["a", "b", "c", "d", "e", "x"]);
    }
}
