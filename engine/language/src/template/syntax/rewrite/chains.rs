//! Chained access on undefined values. Attributes, items, slices and call results of an undefined
//! value are also undefined, and cause an error only when used.

use super::{CHAIN, Rewriter, UNCHAIN, end, start};
use crate::template::syntax::FUNCTIONS;
use minijinja::machinery::ast::{CallArg, Expr};

/// Names that MiniJinja handles specially, but only if they are not wrapped.
const MINIJINJA_NAMES: [&str; 4] = ["loop", "self", "super", "caller"];

/// Returns the expression to which an attribute access, subscript, slice or call applies.
fn postfix_operand<'e, 's>(link: &'e Expr<'s>) -> Option<&'e Expr<'s>> {
    match link {
        Expr::GetAttr(g) => Some(&g.expr),
        Expr::GetItem(g) => Some(&g.expr),
        Expr::Slice(s) => Some(&s.expr),
        Expr::Call(c) => Some(&c.expr),
        _ => None,
    }
}

/// Returns the expression to which a postfix operation applies; for a method call, the receiver.
fn receiver<'e, 's>(link: &'e Expr<'s>) -> Option<&'e Expr<'s>> {
    match (link, postfix_operand(link)?) {
        (Expr::Call(_), Expr::GetAttr(method)) => Some(&method.expr),
        (_, inner) => Some(inner),
    }
}

/// Returns true if the variable `name` must not be wrapped in this operation: it is special to
/// MiniJinja, such as `loop`, or a global function being called.
fn must_stay_unwrapped(link: &Expr<'_>, name: &Expr<'_>) -> bool {
    let Expr::Var(v) = name else { return false };
    MINIJINJA_NAMES.contains(&v.id)
        || matches!(link, Expr::Call(c) if matches!(c.expr, Expr::Var(_)))
            && FUNCTIONS.contains(&v.id)
}

impl Rewriter<'_> {
    /// Applies `wrap_chain` to the parts of an expression whose values are only passed on: items of
    /// containers, and arguments.
    pub(super) fn wrap_nested_chains(&mut self, e: &Expr<'_>) {
        let args = match e {
            Expr::List(l) => return l.items.iter().for_each(|item| self.wrap_chain(item)),
            Expr::Tuple(t) => return t.items.iter().for_each(|item| self.wrap_chain(item)),
            Expr::Map(m) => return m.values.iter().for_each(|value| self.wrap_chain(value)),
            Expr::Filter(f) => &f.args,
            Expr::Test(t) => &t.args,
            Expr::Call(c) => &c.args,
            _ => return,
        };
        for arg in args {
            if let CallArg::Pos(value) | CallArg::Kwarg(_, value) = arg {
                self.wrap_chain(value);
            }
        }
    }

    /// Rewrites `a.b[c].d()` as `_unchain(_chain(_chain(_chain(a).b)[c]).d())`, so that an
    /// undefined link makes the whole chain undefined instead of failing.
    pub(super) fn wrap_chain(&mut self, e: &Expr<'_>) {
        match e {
            Expr::Filter(f) => return f.expr.iter().for_each(|inner| self.wrap_chain(inner)),
            Expr::IfExpr(i) => {
                self.wrap_chain(&i.true_expr);
                return i.false_expr.iter().for_each(|other| self.wrap_chain(other));
            }
            _ => {}
        }
        if receiver(e).is_none_or(|subject| must_stay_unwrapped(e, subject))
            || !self.chained.insert((start(e), end(e)))
        {
            return;
        }
        self.wrap(UNCHAIN, start(e), end(e));
        let mut link = e;
        while let Some(inner) = receiver(link) {
            if let Expr::GetItem(item) = link {
                // The subscript may also be undefined.
                self.wrap_chain(&item.subscript_expr);
            }
            let may_be_undefined =
                postfix_operand(inner).is_some() || matches!(inner, Expr::Var(_) | Expr::Filter(_));
            if may_be_undefined && !must_stay_unwrapped(link, inner) {
                self.wrap(CHAIN, start(inner), end(inner));
            }
            link = inner;
        }
    }
}
