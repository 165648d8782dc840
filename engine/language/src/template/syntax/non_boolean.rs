//! Statically detects conditions that are not boolean, and suggests how to rewrite them.

use super::rewrite::{start, unqualified_name};
use minijinja::machinery::ast::{BinOpKind, CallArg, Const, Expr, Filter, Stmt, UnaryOpKind};
use minijinja::machinery::parse;
use minijinja::syntax::SyntaxConfig;

/// The type of a non-boolean value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NonBooleanType {
    /// A string.
    Text,
    /// A string that represents a boolean, such as `yes`.
    Word,
    /// A number.
    Number,
    /// A list.
    List,
    /// A dictionary.
    Dictionary,
}

impl NonBooleanType {
    /// Returns the type's name for messages, with an article.
    pub fn with_article(self) -> &'static str {
        match self {
            NonBooleanType::Text | NonBooleanType::Word => "a string",
            NonBooleanType::Number => "a number",
            NonBooleanType::List => "a list",
            NonBooleanType::Dictionary => "a dictionary",
        }
    }
}

/// A condition that is rejected, always or for some values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NonBooleanCondition {
    /// The non-boolean part of the condition.
    pub part: String,
    /// The type of that part.
    pub kind: NonBooleanType,
    /// True if the condition is rejected every time it is evaluated.
    pub always: bool,
    /// The suggested replacement for the condition.
    pub mended: String,
}

/// The inferred type of a part.
struct InferredType {
    kind: NonBooleanType,
    /// True if the type applies only when a variable is undefined.
    only_if_undefined: bool,
    /// True if the variable may be overridden with another type.
    is_overridable: bool,
}

impl InferredType {
    /// Returns a type that is certain: it neither comes from a `default` nor can be overridden.
    fn certain(kind: NonBooleanType) -> Option<InferredType> {
        Some(InferredType { kind, only_if_undefined: false, is_overridable: false })
    }
}

const STRING_FILTERS: &[&str] = &[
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
const LIST_FILTERS: &[&str] = &[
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
const NUMBER_FILTERS: &[&str] = &["length", "count", "int", "float", "round", "abs", "wordcount"];
const DICT_FILTERS: &[&str] = &["combine", "items2dict"];

/// Finds the first part that makes a condition non-boolean, and suggests a rewrite; `None` if there
/// is none. `variable_type` returns a variable's type, if its definition is known.
pub(crate) fn find_non_boolean(
    condition: &str,
    variable_type: &dyn Fn(&str) -> Option<NonBooleanType>,
) -> Option<NonBooleanCondition> {
    const PREFIX: &str = "{{ ";
    // Templates inside conditions are deprecated anyway.
    if super::is_template(condition) || condition.trim().is_empty() {
        return None;
    }
    let source = format!("{PREFIX}{condition} }}}}");
    let template = parse(&source, "condition", SyntaxConfig::default()).ok()?;
    let Stmt::Template(template) = &template else { return None };
    let [Stmt::EmitExpr(emit)] = template.children.as_slice() else { return None };
    let mut parts = Vec::new();
    collect_result_parts(&emit.expr, &mut parts);
    let non_boolean: Vec<_> =
        parts.iter().filter_map(|part| Some((*part, infer_type(part, variable_type)?))).collect();
    let (first, first_type) = non_boolean.first()?;
    let text = |part: &Expr<'_>| {
        source.get(start(part)..part.span().end_offset as usize).unwrap_or_default().to_owned()
    };
    let always = parts.len() == 1 && !first_type.only_if_undefined && !first_type.is_overridable;
    let (part, kind) = (text(first), first_type.kind);
    let mut repaired_source = source.clone();
    for (part, inferred) in non_boolean.iter().rev() {
        repaired_source.replace_range(
            start(part)..part.span().end_offset as usize,
            &as_boolean(&text(part), part, inferred),
        );
    }
    let repaired_source =
        repaired_source.strip_prefix(PREFIX)?.strip_suffix("}}")?.trim().to_owned();
    Some(NonBooleanCondition { part, kind, always, mended: repaired_source })
}

/// Collects the subexpressions that can become the condition's value. For example, `a and b`
/// evaluates to one of its operands.
fn collect_result_parts<'e, 's>(e: &'e Expr<'s>, found: &mut Vec<&'e Expr<'s>>) {
    match e {
        Expr::BinOp(b) if matches!(b.op, BinOpKind::ScAnd | BinOpKind::ScOr) => {
            collect_result_parts(&b.left, found);
            collect_result_parts(&b.right, found);
        }
        Expr::IfExpr(i) => {
            collect_result_parts(&i.true_expr, found);
            i.false_expr.iter().for_each(|other| collect_result_parts(other, found));
        }
        other => found.push(other),
    }
}

/// Rewrites a non-boolean part as a boolean expression, such as `x | length > 0`.
fn as_boolean(text: &str, part: &Expr<'_>, inferred: &InferredType) -> String {
    let text = if matches!(part, Expr::BinOp(_) | Expr::UnaryOp(_)) {
        format!("({text})")
    } else {
        text.to_owned()
    };
    match inferred.kind {
        // If the variable is defined, it can have any type.
        _ if inferred.only_if_undefined => format!("{text} is truthy"),
        NonBooleanType::Word => format!("{text} | bool"),
        NonBooleanType::Number => format!("{text} != 0"),
        NonBooleanType::Text | NonBooleanType::List | NonBooleanType::Dictionary => {
            format!("{text} | length > 0")
        }
    }
}

/// Returns the type of a string or number literal; `None` for any other.
fn literal_type(c: &Const) -> Option<NonBooleanType> {
    let value = &c.value;
    match () {
        () if value.as_str().is_some() => Some(NonBooleanType::Text),
        () if value.kind() == minijinja::value::ValueKind::Number => Some(NonBooleanType::Number),
        () => None,
    }
}

/// Infers the type of an expression; `None` if it may be a boolean or cannot be inferred.
fn infer_type(
    e: &Expr<'_>,
    variable_type: &dyn Fn(&str) -> Option<NonBooleanType>,
) -> Option<InferredType> {
    match e {
        Expr::Const(c) => literal_type(c).and_then(InferredType::certain),
        Expr::List(_) | Expr::Tuple(_) => InferredType::certain(NonBooleanType::List),
        Expr::Map(_) => InferredType::certain(NonBooleanType::Dictionary),
        Expr::Var(v) => variable_type(v.id).map(|kind| InferredType {
            kind,
            only_if_undefined: false,
            is_overridable: true,
        }),
        Expr::UnaryOp(u) if matches!(u.op, UnaryOpKind::Neg) => {
            InferredType::certain(NonBooleanType::Number)
        }
        Expr::BinOp(b) => match b.op {
            BinOpKind::Concat => InferredType::certain(NonBooleanType::Text),
            BinOpKind::Sub
            | BinOpKind::Mul
            | BinOpKind::Div
            | BinOpKind::FloorDiv
            | BinOpKind::Pow => InferredType::certain(NonBooleanType::Number),
            BinOpKind::Add => {
                infer_type(&b.left, variable_type).or_else(|| infer_type(&b.right, variable_type))
            }
            _ => None,
        },
        Expr::Filter(f) => infer_filter_type(f, variable_type),
        Expr::GetAttr(g) => command_result_type(g.name),
        Expr::Call(c) => match &c.expr {
            Expr::GetAttr(method) => match method.name {
                "split" | "splitlines" | "keys" | "values" | "items" => {
                    InferredType::certain(NonBooleanType::List)
                }
                "lower" | "upper" | "strip" | "lstrip" | "rstrip" | "replace" | "join"
                | "format" => InferredType::certain(NonBooleanType::Text),
                "find" | "count" | "index" => InferredType::certain(NonBooleanType::Number),
                _ => None,
            },
            _ => None,
        },
        _ => None,
    }
}

/// Infers the type of an attribute that is typical of a command's result, such as `stdout` or `rc`.
fn command_result_type(name: &str) -> Option<InferredType> {
    match name {
        "stdout" | "stderr" => InferredType::certain(NonBooleanType::Text),
        "stdout_lines" | "stderr_lines" => InferredType::certain(NonBooleanType::List),
        "rc" => InferredType::certain(NonBooleanType::Number),
        _ => None,
    }
}

/// Infers the type of a filter's result; `None` if it may be a boolean or cannot be inferred.
fn infer_filter_type(
    f: &Filter<'_>,
    variable_type: &dyn Fn(&str) -> Option<NonBooleanType>,
) -> Option<InferredType> {
    let name = unqualified_name(f.name);
    if matches!(name, "default" | "d") {
        let input_type = f.expr.as_ref().and_then(|inner| infer_type(inner, variable_type));
        let fallback = match f.args.first() {
            Some(CallArg::Pos(fallback)) => {
                infer_type(fallback, variable_type).map(|inferred| inferred.kind)
            }
            Some(_) => None,
            None => Some(NonBooleanType::Text),
        };
        return input_type.or_else(|| {
            fallback.map(|kind| InferredType {
                kind,
                only_if_undefined: true,
                is_overridable: true,
            })
        });
    }
    let type_if_listed = |names: &[&str], kind: NonBooleanType| {
        if names.contains(&name) { InferredType::certain(kind) } else { None }
    };
    type_if_listed(STRING_FILTERS, NonBooleanType::Text)
        .or_else(|| type_if_listed(LIST_FILTERS, NonBooleanType::List))
        .or_else(|| type_if_listed(NUMBER_FILTERS, NonBooleanType::Number))
        .or_else(|| type_if_listed(DICT_FILTERS, NonBooleanType::Dictionary))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn non_boolean_conditions_are_rewritten() {
        let variable = |name: &str| match name {
            "users" => Some(NonBooleanType::List),
            "enabled" => Some(NonBooleanType::Word),
            _ => None,
        };
        for (condition, always, corrected) in [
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
            let found = find_non_boolean(condition, &variable).unwrap();
            assert_eq!((found.always, found.mended.as_str()), (always, corrected), "{condition}");
            assert_eq!(find_non_boolean(corrected, &variable), None, "{corrected}");
        }
        for fine in [
            "x",
            "not users",
            "x | bool",
            "x == 1",
            "x | default(false)",
            "'a' in x.stdout",
            "x is changed",
            "x.stat.exists",
            "true",
            "",
        ] {
            assert_eq!(find_non_boolean(fine, &variable), None, "{fine}");
        }
    }
}
