//! Walks a template's syntax tree, visiting the children of each statement and expression in source
//! order.

use minijinja::machinery::ast::{Call, CallArg, Expr, Stmt};

/// A syntax tree visitor. Its methods descend into a node with [`walk_stmt`] and [`walk_expr`].
pub(crate) trait Visit {
    /// Visits a statement.
    fn stmt(&mut self, stmt: &Stmt<'_>);
    /// Visits an expression that is read.
    fn expr(&mut self, expr: &Expr<'_>);
    /// Visits an assignment target: a name, or a tuple of names.
    fn target(&mut self, _: &Expr<'_>) {}
}

/// Visits the children of a statement.
pub(crate) fn walk_stmt(visit: &mut impl Visit, stmt: &Stmt<'_>) {
    match stmt {
        Stmt::Template(t) => walk_stmts(visit, &t.children),
        Stmt::EmitExpr(e) => visit.expr(&e.expr),
        Stmt::ForLoop(f) => {
            visit.target(&f.target);
            visit.expr(&f.iter);
            f.filter_expr.iter().for_each(|filter| visit.expr(filter));
            walk_stmts(visit, &f.body);
            walk_stmts(visit, &f.else_body);
        }
        Stmt::IfCond(c) => {
            visit.expr(&c.expr);
            walk_stmts(visit, &c.true_body);
            walk_stmts(visit, &c.false_body);
        }
        Stmt::WithBlock(w) => {
            for (target, value) in &w.assignments {
                visit.target(target);
                visit.expr(value);
            }
            walk_stmts(visit, &w.body);
        }
        Stmt::Set(s) => {
            visit.target(&s.target);
            visit.expr(&s.expr);
        }
        Stmt::SetBlock(s) => {
            visit.target(&s.target);
            s.filter.iter().for_each(|filter| visit.expr(filter));
            walk_stmts(visit, &s.body);
        }
        Stmt::AutoEscape(a) => {
            visit.expr(&a.enabled);
            walk_stmts(visit, &a.body);
        }
        Stmt::FilterBlock(f) => {
            visit.expr(&f.filter);
            walk_stmts(visit, &f.body);
        }
        Stmt::Block(b) => walk_stmts(visit, &b.body),
        Stmt::Import(i) => {
            visit.expr(&i.expr);
            visit.target(&i.name);
        }
        Stmt::FromImport(i) => {
            visit.expr(&i.expr);
            i.names.iter().for_each(|(name, alias)| visit.target(alias.as_ref().unwrap_or(name)));
        }
        Stmt::Extends(x) => visit.expr(&x.name),
        Stmt::Include(i) => visit.expr(&i.name),
        Stmt::Macro(m) => {
            m.args.iter().for_each(|arg| visit.target(arg));
            m.defaults.iter().for_each(|default| visit.expr(default));
            walk_stmts(visit, &m.body);
        }
        Stmt::CallBlock(c) => {
            walk_call(visit, &c.call);
            c.macro_decl.args.iter().for_each(|arg| visit.target(arg));
            c.macro_decl.defaults.iter().for_each(|default| visit.expr(default));
            walk_stmts(visit, &c.macro_decl.body);
        }
        Stmt::Do(d) => walk_call(visit, &d.call),
        Stmt::EmitRaw(_) | Stmt::Continue(_) | Stmt::Break(_) => {}
    }
}

/// Visits the children of an expression.
pub(crate) fn walk_expr(visit: &mut impl Visit, expr: &Expr<'_>) {
    match expr {
        Expr::Var(_) | Expr::Const(_) => {}
        Expr::Slice(s) => {
            visit.expr(&s.expr);
            [&s.start, &s.stop, &s.step].into_iter().flatten().for_each(|x| visit.expr(x));
        }
        Expr::UnaryOp(u) => visit.expr(&u.expr),
        Expr::BinOp(b) => {
            visit.expr(&b.left);
            visit.expr(&b.right);
        }
        Expr::Compare(c) => {
            visit.expr(&c.expr);
            c.ops.iter().for_each(|o| visit.expr(&o.expr));
        }
        Expr::IfExpr(i) => {
            visit.expr(&i.test_expr);
            visit.expr(&i.true_expr);
            i.false_expr.iter().for_each(|other| visit.expr(other));
        }
        Expr::Filter(f) => {
            f.expr.iter().for_each(|x| visit.expr(x));
            walk_args(visit, &f.args);
        }
        Expr::Test(t) => {
            visit.expr(&t.expr);
            walk_args(visit, &t.args);
        }
        Expr::GetAttr(g) => visit.expr(&g.expr),
        Expr::GetItem(g) => {
            visit.expr(&g.expr);
            visit.expr(&g.subscript_expr);
        }
        Expr::Call(c) => walk_call(visit, c),
        Expr::List(l) => l.items.iter().for_each(|x| visit.expr(x)),
        Expr::Tuple(t) => t.items.iter().for_each(|x| visit.expr(x)),
        Expr::Map(m) => m.keys.iter().chain(&m.values).for_each(|x| visit.expr(x)),
    }
}

fn walk_stmts(visit: &mut impl Visit, all: &[Stmt<'_>]) {
    all.iter().for_each(|stmt| visit.stmt(stmt));
}

fn walk_call(visit: &mut impl Visit, call: &Call<'_>) {
    visit.expr(&call.expr);
    walk_args(visit, &call.args);
}

fn walk_args(visit: &mut impl Visit, all: &[CallArg<'_>]) {
    for arg in all {
        let (CallArg::Pos(e)
        | CallArg::Kwarg(_, e)
        | CallArg::PosSplat(e)
        | CallArg::KwargSplat(e)) = arg;
        visit.expr(e);
    }
}
