//! Conditions that are neither true nor false, found without evaluating them, and how to write them so that they are.

use super::rewrite::{short, start};
use minijinja::machinery::ast::{BinOpKind, CallArg, Const, Expr, Filter, Stmt, UnaryOpKind};
use minijinja::machinery::parse;
use minijinja::syntax::SyntaxConfig;

/// The type of a value that is no truth value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Text.
    Text,
    /// A text that stands for a truth value, such as `yes`.
    Word,
    /// A number.
    Number,
    /// A list.
    List,
    /// A dictionary.
    Dictionary,
}

impl Kind {
    /// Its name in messages, with an article.
    pub fn with_article(self) -> &'static str {
        match self {
            Kind::Text | Kind::Word => "a text",
            Kind::Number => "a number",
            Kind::List => "a list",
            Kind::Dictionary => "a dictionary",
        }
    }
}

/// A condition that is refused, always or at times.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NoTruthValue {
    /// The part whose value is none.
    pub part: String,
    /// What that is.
    pub kind: Kind,
    /// True if the condition is refused whenever it is evaluated.
    pub always: bool,
    /// The condition as it should be written.
    pub mended: String,
}

/// What is known of a part.
struct Known {
    kind: Kind,
    /// True if this is only so where a variable is not defined.
    by_default: bool,
    /// True if somebody may give the variable another type.
    may_differ: bool,
}

impl Known {
    /// Returns a type that is certain: it neither comes from a `default` nor can be overridden.
    fn sure(kind: Kind) -> Option<Known> {
        Some(Known { kind, by_default: false, may_differ: false })
    }
}

const TEXTS: &[&str] = &[
    "string",
    "join",
    "lower",
    "upper",
    "trim",
    "replace",
    "regex_replace",
    "regex_search",
    "basename",
    "dirname",
    "to_json",
    "to_nice_json",
    "to_yaml",
    "to_nice_yaml",
    "capitalize",
    "title",
    "b64encode",
    "b64decode",
    "hash",
    "quote",
    "expanduser",
    "realpath",
    "type_debug",
];
const LISTS: &[&str] = &[
    "list",
    "map",
    "select",
    "selectattr",
    "reject",
    "rejectattr",
    "unique",
    "flatten",
    "union",
    "intersect",
    "difference",
    "dict2items",
    "split",
    "sort",
    "regex_findall",
    "symmetric_difference",
    "subelements",
    "zip",
];
const NUMBERS: &[&str] = &["length", "count", "int", "float", "round", "abs", "wordcount"];
const DICTIONARIES: &[&str] = &["combine", "items2dict"];

/// Finds the first part that keeps a condition from being a boolean, and suggests a rewrite; `None` if there is none. `variable` gives the
/// types of variables as far as they are written somewhere.
pub(crate) fn missing(condition: &str, variable: &dyn Fn(&str) -> Option<Kind>) -> Option<NoTruthValue> {
    const BEFORE: &str = "{{ ";
    // Templates within conditions are outdated themselves.
    if super::is_template(condition) || condition.trim().is_empty() {
        return None;
    }
    let source = format!("{BEFORE}{condition} }}}}");
    let template = parse(&source, "condition", SyntaxConfig::default()).ok()?;
    let Stmt::Template(template) = &template else { return None };
    let [Stmt::EmitExpr(condition_itself)] = template.children.as_slice() else { return None };
    let mut parts = Vec::new();
    values(&condition_itself.expr, &mut parts);
    let wrong: Vec<_> = parts.iter().filter_map(|part| Some((*part, known(part, variable)?))).collect();
    let (first, what) = wrong.first()?;
    let text = |part: &Expr<'_>| source.get(start(part)..part.span().end_offset as usize).unwrap_or_default().to_owned();
    let always = parts.len() == 1 && !what.by_default && !what.may_differ;
    let (part, kind) = (text(first), what.kind);
    let mut mended = source.clone();
    for (part, known) in wrong.iter().rev() {
        mended.replace_range(start(part)..part.span().end_offset as usize, &as_boolean(&text(part), part, known));
    }
    let mended = mended.strip_prefix(BEFORE)?.strip_suffix("}}")?.trim().to_owned();
    Some(NoTruthValue { part, kind, always, mended })
}

/// Collects the parts of which a condition takes its value: `a and b` gives one of both.
fn values<'e, 's>(e: &'e Expr<'s>, found: &mut Vec<&'e Expr<'s>>) {
    match e {
        Expr::BinOp(b) if matches!(b.op, BinOpKind::ScAnd | BinOpKind::ScOr) => {
            values(&b.left, found);
            values(&b.right, found);
        }
        Expr::IfExpr(i) => {
            values(&i.true_expr, found);
            i.false_expr.iter().for_each(|other| values(other, found));
        }
        other => found.push(other),
    }
}

/// Rewrites a non-boolean part as a boolean expression, such as `x | length > 0`.
fn as_boolean(text: &str, part: &Expr<'_>, known: &Known) -> String {
    let text = if matches!(part, Expr::BinOp(_) | Expr::UnaryOp(_)) { format!("({text})") } else { text.to_owned() };
    match known.kind {
        // Where it is defined it may be of any type.
        _ if known.by_default => format!("{text} is truthy"),
        Kind::Word => format!("{text} | bool"),
        Kind::Number => format!("{text} != 0"),
        Kind::Text | Kind::List | Kind::Dictionary => format!("{text} | length > 0"),
    }
}

/// Returns the type of a string or number literal; `None` for any other.
fn constant(c: &Const) -> Option<Kind> {
    let value = &c.value;
    match () {
        () if value.as_str().is_some() => Some(Kind::Text),
        () if value.kind() == minijinja::value::ValueKind::Number => Some(Kind::Number),
        () => None,
    }
}

/// Infers the type of an expression; `None` if it may be a boolean or cannot be inferred.
fn known(e: &Expr<'_>, variable: &dyn Fn(&str) -> Option<Kind>) -> Option<Known> {
    match e {
        Expr::Const(c) => constant(c).and_then(Known::sure),
        Expr::List(_) | Expr::Tuple(_) => Known::sure(Kind::List),
        Expr::Map(_) => Known::sure(Kind::Dictionary),
        Expr::Var(v) => variable(v.id).map(|kind| Known { kind, by_default: false, may_differ: true }),
        Expr::UnaryOp(u) if matches!(u.op, UnaryOpKind::Neg) => Known::sure(Kind::Number),
        Expr::BinOp(b) => match b.op {
            BinOpKind::Concat => Known::sure(Kind::Text),
            BinOpKind::Sub | BinOpKind::Mul | BinOpKind::Div | BinOpKind::FloorDiv | BinOpKind::Pow => Known::sure(Kind::Number),
            BinOpKind::Add => known(&b.left, variable).or_else(|| known(&b.right, variable)),
            _ => None,
        },
        Expr::Filter(f) => filtered(f, variable),
        Expr::GetAttr(g) => result_of_command(g.name),
        Expr::Call(c) => match &c.expr {
            Expr::GetAttr(method) => match method.name {
                "split" | "splitlines" | "keys" | "values" | "items" => Known::sure(Kind::List),
                "lower" | "upper" | "strip" | "lstrip" | "rstrip" | "replace" | "join" | "format" => Known::sure(Kind::Text),
                "find" | "count" | "index" => Known::sure(Kind::Number),
                _ => None,
            },
            _ => None,
        },
        _ => None,
    }
}

/// Infers the type of an attribute that is typical of a command's result, such as `stdout` or `rc`.
fn result_of_command(name: &str) -> Option<Known> {
    match name {
        "stdout" | "stderr" => Known::sure(Kind::Text),
        "stdout_lines" | "stderr_lines" => Known::sure(Kind::List),
        "rc" => Known::sure(Kind::Number),
        _ => None,
    }
}

/// Infers the type of a filter's result; `None` if it may be a boolean or cannot be inferred.
fn filtered(f: &Filter<'_>, variable: &dyn Fn(&str) -> Option<Kind>) -> Option<Known> {
    let name = short(f.name);
    if matches!(name, "default" | "d") {
        let own = f.expr.as_ref().and_then(|inner| known(inner, variable));
        let other = match f.args.first() {
            Some(CallArg::Pos(other)) => known(other, variable).map(|known| known.kind),
            Some(_) => None,
            None => Some(Kind::Text),
        };
        return own.or_else(|| other.map(|kind| Known { kind, by_default: true, may_differ: true }));
    }
    let of = |names: &[&str], kind: Kind| if names.contains(&name) { Known::sure(kind) } else { None };
    of(TEXTS, Kind::Text)
        .or_else(|| of(LISTS, Kind::List))
        .or_else(|| of(NUMBERS, Kind::Number))
        .or_else(|| of(DICTIONARIES, Kind::Dictionary))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_that_are_no_truth_values_are_mended() {
        let variable = |name: &str| match name {
            "users" => Some(Kind::List),
            "enabled" => Some(Kind::Word),
            _ => None,
        };
        for (condition, always, mended) in [
            ("x | length", true, "x | length != 0"),
            ("found.stdout", true, "found.stdout | length > 0"),
            ("found.rc and x == 1", false, "found.rc != 0 and x == 1"),
            ("x is defined and users", false, "x is defined and users | length > 0"),
            ("users", false, "users | length > 0"),
            ("enabled", false, "enabled | bool"),
            ("x | default('')", false, "x | default('') is truthy"),
            ("x | default([]) or a - 1", false, "x | default([]) is truthy or (a - 1) != 0"),
            ("name.split(',')", true, "name.split(',') | length > 0"),
            ("x | selectattr('a') | list", true, "x | selectattr('a') | list | length > 0"),
        ] {
            let found = missing(condition, &variable).unwrap();
            assert_eq!((found.always, found.mended.as_str()), (always, mended), "{condition}");
            assert_eq!(missing(mended, &variable), None, "{mended}");
        }
        for fine in
            ["x", "not users", "x | bool", "x == 1", "x | default(false)", "'a' in x.stdout", "x is changed", "x.stat.exists", "true", ""]
        {
            assert_eq!(missing(fine, &variable), None, "{fine}");
        }
    }
}
