//! The names of the internal functions that only rewritten templates use.

/// Wraps a list or dictionary expression to make its value mutable.
pub(crate) const MAKE_MUTABLE: &str = "_fresh";
/// Replaces `%`.
pub(crate) const MODULO: &str = "_modulo";
/// Replaces `~`.
pub(crate) const CONCATENATE: &str = "_concatenate";
/// Makes every attribute of an undefined value undefined too.
pub(crate) const CHAIN: &str = "_chain";
/// Ends a chain started by `CHAIN`.
pub(crate) const UNCHAIN: &str = "_unchain";
/// The method that replaces a slice.
pub(crate) const SLICE: &str = "_slice";
/// Replaces unary `-`.
pub(crate) const NEGATE: &str = "_negate";
/// Replaces one link of a chained comparison.
pub(crate) const COMPARE: &str = "_compare";
/// Returns the right operand of the previous link.
pub(crate) const PREVIOUS_OPERAND: &str = "_previous_operand";
/// Wraps the right operand of `in`.
pub(crate) const SEARCHABLE: &str = "_searchable";
/// Starts the output of a `set` or `filter` block.
pub(crate) const BEGIN_CAPTURE: &str = "_capture";
/// The filter that turns that output into its value.
pub(crate) const END_CAPTURE: &str = "_captured";
/// The filter that turns `None` into an empty string.
pub(crate) const NONE_AS_EMPTY: &str = "_none_as_empty";
/// Creates the state of a loop whose condition is evaluated item by item.
pub(crate) const FILTERED_LOOP: &str = "_filtered_loop";
/// Marks a file that is imported without context.
pub(crate) const MARK_IMPORTED: &str = "_imported";
/// The object through which such a file reads outer variables. All of them are undefined.
pub(crate) const FOREIGN_NAMES: &str = "_foreign";
/// Starts an `is defined` test.
pub(crate) const BEGIN_DEFINED_TEST: &str = "_look";
/// Ends the `is defined` test that its first argument started.
pub(crate) const END_DEFINED_TEST: &str = "_looked";
/// Starts a section in which vaulted values stay encrypted.
pub(crate) const BEGIN_ENCRYPTED: &str = "_seal";
/// Ends the section that its first argument started.
pub(crate) const END_ENCRYPTED: &str = "_sealed";
/// Preserves the value of a single-expression template.
pub(crate) const SINGLE_EXPRESSION: &str = "_alone";
/// Replaces `-`.
pub(crate) const SUBTRACT: &str = "_subtract";
/// Replaces `+`.
pub(crate) const ADD: &str = "_add";
/// Replaces `*`.
pub(crate) const MULTIPLY: &str = "_multiply";
/// Replaces `/`.
pub(crate) const DIVIDE: &str = "_divide";
/// Replaces `//`.
pub(crate) const DIVIDE_FLOORED: &str = "_divide_floored";
/// Replaces `**`.
pub(crate) const POWER: &str = "_power";
/// Replaces `<`.
pub(crate) const LESS: &str = "_less";
/// Replaces `<=`.
pub(crate) const LESS_OR_EQUAL: &str = "_less_or_equal";
/// Replaces `>`.
pub(crate) const GREATER: &str = "_greater";
/// Replaces `>=`.
pub(crate) const GREATER_OR_EQUAL: &str = "_greater_or_equal";
/// The result of a false inline `if` without `else`.
pub(crate) const MISSING_ELSE: &str = "_nothing";
/// Wraps a loop's iterable.
pub(crate) const ITEMS: &str = "_items";
/// Wraps a macro, so that its result keeps its type.
pub(crate) const MACRO: &str = "_macro";
/// Renders a template in a string literal that is a lookup argument.
pub(crate) const RENDER_NESTED: &str = "_rendered";
/// Starts an expression whose value may be unknown.
pub(crate) const BEGIN_GAPS: &str = "_sketch";
/// Ends the output expression that its first argument started.
pub(crate) const END_GAPS: &str = "_sketched";
/// Ends an assigned value or macro argument that may be unknown.
pub(crate) const END_ASSIGNMENT: &str = "_kept";
/// Marks the current expression as unknown if a value is or contains a placeholder.
pub(crate) const CHECK_GAPS: &str = "_checked";
/// Ends a condition or a loop's iterable, and returns true if it is unknown.
pub(crate) const END_CONDITION: &str = "_open";
/// Returns the value of that condition or iterable, if it is known.
pub(crate) const LAST_KNOWN: &str = "_told";
/// The placeholder for an unknown value.
pub(crate) const UNKNOWN: &str = "_unknown";
/// Ends a macro definition, whose captured variables may be unknown.
pub(crate) const END_MACRO_DEFINITION: &str = "_enclosed";
/// Aborts partial rendering, because a possible side effect cannot be marked unknown.
pub(crate) const ABORT_PARTIAL_RENDER: &str = "_forget";

/// Calls a user's filter or test, whose name is its first argument.
pub(crate) const DISPATCH_PLUGIN: &str = "_plugin";

const INTERNAL_NAMES: &[&str] = &[
    MAKE_MUTABLE,
    MODULO,
    CONCATENATE,
    LESS,
    LESS_OR_EQUAL,
    GREATER,
    GREATER_OR_EQUAL,
    CHAIN,
    UNCHAIN,
    SLICE,
    NEGATE,
    COMPARE,
    PREVIOUS_OPERAND,
    SEARCHABLE,
    BEGIN_CAPTURE,
    END_CAPTURE,
    NONE_AS_EMPTY,
    FILTERED_LOOP,
    MARK_IMPORTED,
    FOREIGN_NAMES,
    BEGIN_DEFINED_TEST,
    END_DEFINED_TEST,
    BEGIN_ENCRYPTED,
    END_ENCRYPTED,
    SINGLE_EXPRESSION,
    SUBTRACT,
    ADD,
    MULTIPLY,
    DIVIDE,
    DIVIDE_FLOORED,
    POWER,
    MISSING_ELSE,
    ITEMS,
    MACRO,
    RENDER_NESTED,
    BEGIN_GAPS,
    END_GAPS,
    END_ASSIGNMENT,
    CHECK_GAPS,
    END_CONDITION,
    LAST_KNOWN,
    UNKNOWN,
    END_MACRO_DEFINITION,
    ABORT_PARTIAL_RENDER,
];

/// Returns true if a name is one of the internal helpers that the rewriter inserts into templates.
pub(crate) fn is_internal_name(name: &str) -> bool {
    INTERNAL_NAMES.contains(&name)
}
