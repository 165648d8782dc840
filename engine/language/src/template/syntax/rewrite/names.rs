//! The names of the internal functions that only rewritten templates use.
//!
//! They share a namespace with users' variables, which often begin with one or two underscores, so
//! each has the prefix `__engine__`. Comments in the rewriter shorten that prefix to `_`.

/// Wraps a list or dictionary expression to make its value mutable.
pub(crate) const MAKE_MUTABLE: &str = "__engine__make_mutable";
/// Replaces `%`.
pub(crate) const MODULO: &str = "__engine__modulo";
/// Replaces `~`.
pub(crate) const CONCATENATE: &str = "__engine__concatenate";
/// Makes every attribute of an undefined value undefined too.
pub(crate) const CHAIN: &str = "__engine__chain";
/// Ends a chain started by `CHAIN`.
pub(crate) const UNCHAIN: &str = "__engine__unchain";
/// The method that replaces a slice.
pub(crate) const SLICE: &str = "__engine__slice";
/// Replaces unary `-`.
pub(crate) const NEGATE: &str = "__engine__negate";
/// Replaces one link of a chained comparison.
pub(crate) const COMPARE: &str = "__engine__compare";
/// Returns the right operand of the previous link.
pub(crate) const PREVIOUS_OPERAND: &str = "__engine__previous_operand";
/// Wraps the right operand of `in`.
pub(crate) const SEARCHABLE: &str = "__engine__searchable";
/// Starts the output of a `set` or `filter` block.
pub(crate) const BEGIN_CAPTURE: &str = "__engine__begin_capture";
/// The filter that turns that output into its value.
pub(crate) const END_CAPTURE: &str = "__engine__end_capture";
/// The filter that turns `None` into an empty string.
pub(crate) const NONE_AS_EMPTY: &str = "__engine__none_as_empty";
/// Creates the state of a loop whose condition is evaluated item by item.
pub(crate) const FILTERED_LOOP: &str = "__engine__filtered_loop";
/// Marks a file that is imported without context.
pub(crate) const MARK_IMPORTED: &str = "__engine__mark_imported";
/// The object through which such a file reads outer variables. All of them are undefined.
pub(crate) const FOREIGN_NAMES: &str = "__engine__foreign_names";
/// Starts an `is defined` test.
pub(crate) const BEGIN_DEFINED_TEST: &str = "__engine__begin_defined_test";
/// Ends the `is defined` test that its first argument started.
pub(crate) const END_DEFINED_TEST: &str = "__engine__end_defined_test";
/// Like `END_DEFINED_TEST`, for an argument that a filter may ignore.
pub(crate) const END_BRANCH: &str = "__engine__end_branch";
/// Starts a section in which vaulted values stay encrypted.
pub(crate) const BEGIN_ENCRYPTED: &str = "__engine__begin_encrypted";
/// Ends the section that its first argument started.
pub(crate) const END_ENCRYPTED: &str = "__engine__end_encrypted";
/// Preserves the value of a single-expression template.
pub(crate) const SINGLE_EXPRESSION: &str = "__engine__single_expression";
/// Replaces `-`.
pub(crate) const SUBTRACT: &str = "__engine__subtract";
/// Replaces `+`.
pub(crate) const ADD: &str = "__engine__add";
/// Replaces `*`.
pub(crate) const MULTIPLY: &str = "__engine__multiply";
/// Replaces `/`.
pub(crate) const DIVIDE: &str = "__engine__divide";
/// Replaces `//`.
pub(crate) const DIVIDE_FLOORED: &str = "__engine__divide_floored";
/// Replaces `**`.
pub(crate) const POWER: &str = "__engine__power";
/// Replaces `<`.
pub(crate) const LESS: &str = "__engine__less";
/// Replaces `<=`.
pub(crate) const LESS_OR_EQUAL: &str = "__engine__less_or_equal";
/// Replaces `>`.
pub(crate) const GREATER: &str = "__engine__greater";
/// Replaces `>=`.
pub(crate) const GREATER_OR_EQUAL: &str = "__engine__greater_or_equal";
/// The result of a false inline `if` without `else`.
pub(crate) const MISSING_ELSE: &str = "__engine__missing_else";
/// Wraps a loop's iterable.
pub(crate) const ITEMS: &str = "__engine__items";
/// Wraps a macro, so that its result keeps its type.
pub(crate) const MACRO: &str = "__engine__macro";
/// Renders a template in a string literal that is a lookup argument.
pub(crate) const RENDER_NESTED: &str = "__engine__render_nested";
/// Starts an expression whose value may be unknown.
pub(crate) const BEGIN_EXPRESSION: &str = "__engine__begin_gaps";
/// Ends the output expression that its first argument started.
pub(crate) const END_OUTPUT: &str = "__engine__end_gaps";
/// Ends an assigned value or macro argument that may be unknown.
pub(crate) const END_ASSIGNMENT: &str = "__engine__end_assignment";
/// Marks the current expression as unknown if a value is or contains a placeholder.
pub(crate) const CHECK_PLACEHOLDERS: &str = "__engine__check_gaps";
/// Ends a condition, and returns true if it is unknown.
pub(crate) const END_CONDITION: &str = "__engine__end_condition";
/// Like `END_CONDITION`, for what a loop iterates over.
pub(crate) const END_ITERABLE: &str = "__engine__end_iterable";
/// Returns the value of that condition or iterable, if it is known.
pub(crate) const LAST_KNOWN: &str = "__engine__last_known";
/// The placeholder for an unknown value.
pub(crate) const UNKNOWN: &str = "__engine__unknown";
/// What a partial render prints for an unknown value. It differs from the text that plans show,
/// which a template or a variable may contain literally.
pub(crate) const UNKNOWN_MARKER: &str = "(__engine__unknown)";
/// In a diff, follows `UNKNOWN_MARKER`. Then come the unknown expression in hex, and `)`.
pub(crate) const EXPRESSION_MARKER: &str = "(__engine__expression:";
/// What a partial render prints for a secret.
pub(crate) const SECRET_MARKER: &str = "(__engine__secret)";
/// Ends a macro definition, whose captured variables may be unknown.
pub(crate) const END_MACRO_DEFINITION: &str = "__engine__end_macro_definition";
/// Aborts partial rendering, because a possible side effect cannot be marked unknown.
pub(crate) const ABORT_PARTIAL_RENDER: &str = "__engine__abort_partial_render";

/// Calls a user's filter or test, whose name is its first argument.
pub(crate) const DISPATCH_PLUGIN: &str = "__engine__dispatch_plugin";

/// Returns true if a name is one of the internal helpers that the rewriter inserts into templates.
pub(crate) fn is_internal_name(name: &str) -> bool {
    name.starts_with("__engine__")
}
