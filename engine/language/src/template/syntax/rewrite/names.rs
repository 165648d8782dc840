//! The names of functions that stand in rewritten templates only.

/// Wraps an expression so that its list or dictionary can be changed.
pub(crate) const FRESH: &str = "_fresh";
/// Stands for `%`.
pub(crate) const MODULO: &str = "_modulo";
/// Stands for `~`.
pub(crate) const CONCATENATE: &str = "_concatenate";
/// Makes an undefined value answer every attribute with itself.
pub(crate) const CHAIN: &str = "_chain";
/// Ends such a chain.
pub(crate) const UNCHAIN: &str = "_unchain";
/// The method that stands for a slice.
pub(crate) const SLICE: &str = "_slice";
/// Stands for unary `-`.
pub(crate) const NEGATE: &str = "_negate";
/// Stands for one link of a chain of comparisons.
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
pub(crate) const IMPORTED: &str = "_imported";
/// Holds the variables around such a file, of which it sees none.
pub(crate) const FOREIGN: &str = "_foreign";
/// Starts a look at whether something is defined.
pub(crate) const BEGIN_DEFINED_TEST: &str = "_look";
/// Ends the look that its first argument started.
pub(crate) const END_DEFINED_TEST: &str = "_looked";
/// Lets encrypted texts be taken as they are.
pub(crate) const BEGIN_ENCRYPTED: &str = "_seal";
/// Ends what its first argument started.
pub(crate) const END_ENCRYPTED: &str = "_sealed";
/// Keeps the value of a template that is one expression.
pub(crate) const ALONE: &str = "_alone";
/// Stands for `-`.
pub(crate) const SUBTRACT: &str = "_subtract";
/// Stands for `+`.
pub(crate) const ADD: &str = "_add";
/// Stands for `*`.
pub(crate) const MULTIPLY: &str = "_multiply";
/// Stands for `/`.
pub(crate) const DIVIDE: &str = "_divide";
/// Stands for `//`.
pub(crate) const DIVIDE_FLOORED: &str = "_divide_floored";
/// Stands for `**`.
pub(crate) const POWER: &str = "_power";
/// Stands for `<`.
pub(crate) const LESS: &str = "_less";
/// Stands for `<=`.
pub(crate) const LESS_OR_EQUAL: &str = "_less_or_equal";
/// Stands for `>`.
pub(crate) const GREATER: &str = "_greater";
/// Stands for `>=`.
pub(crate) const GREATER_OR_EQUAL: &str = "_greater_or_equal";
/// What an inline `if` without `else` gives.
pub(crate) const MISSING_ELSE: &str = "_nothing";
/// Wraps what a loop iterates over.
pub(crate) const ITEMS: &str = "_items";
/// Wraps a macro, so that its result keeps its type.
pub(crate) const MACRO: &str = "_macro";
/// Renders a text that is written as an argument of a lookup.
pub(crate) const RENDERED: &str = "_rendered";
/// Starts a printed expression whose value may stay open.
pub(crate) const BEGIN_GAPS: &str = "_sketch";
/// Ends the one that its first argument started.
pub(crate) const END_GAPS: &str = "_sketched";
/// Ends a value that is kept under a name, and that may be unknown.
pub(crate) const KEEP_GAPS: &str = "_kept";
/// Marks what is computed as unknown where a value is, or holds a part that is.
pub(crate) const HAS_GAPS: &str = "_checked";
/// Ends a condition, or what a loop runs over: true where it is unknown.
pub(crate) const OPEN: &str = "_open";
/// What it was, where it is known.
pub(crate) const TOLD: &str = "_told";
/// Stands for a value that is unknown.
pub(crate) const UNKNOWN: &str = "_unknown";
/// Ends what stands around a macro: names that it takes along may be unknown.
pub(crate) const ENCLOSED: &str = "_enclosed";
/// Gives the text up: what may have changed cannot be marked.
pub(crate) const FORGET: &str = "_forget";

/// Calls a user's filter or test, whose name is its first argument.
pub(crate) const BY_NAME: &str = "_plugin";

const OWN: &[&str] = &[
    FRESH,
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
    IMPORTED,
    FOREIGN,
    BEGIN_DEFINED_TEST,
    END_DEFINED_TEST,
    BEGIN_ENCRYPTED,
    END_ENCRYPTED,
    ALONE,
    SUBTRACT,
    ADD,
    MULTIPLY,
    DIVIDE,
    DIVIDE_FLOORED,
    POWER,
    MISSING_ELSE,
    ITEMS,
    MACRO,
    RENDERED,
    BEGIN_GAPS,
    END_GAPS,
    KEEP_GAPS,
    HAS_GAPS,
    OPEN,
    TOLD,
    UNKNOWN,
    ENCLOSED,
    FORGET,
];

/// Returns true if a name is one of the internal helpers that the rewriter inserts into templates.
pub(crate) fn is_own(name: &str) -> bool {
    OWN.contains(&name)
}
