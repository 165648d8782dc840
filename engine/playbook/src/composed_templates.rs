//! Templates that consist of more than one expression. Before ansible-core 2.19, their result was
//! an empty string if they printed nothing, and a list or dictionary if it looked like one. Since
//! 2.19, it is null in the first case and a string in the second.

/// Explains why a template that prints nothing gives null.
pub const EMPTY_IS_NULL: &str =
    "since ansible-core 2.19, a template that prints nothing gives null instead of an empty string";
/// The hint for [`EMPTY_IS_NULL`].
pub const EMPTY_IS_NULL_HINT: &str = "to get an empty string, add `{{ '' }}` to the template";
/// Explains why a rendered string is not converted to a list or dictionary.
pub const STRING_NOT_CONVERTED: &str = "since ansible-core 2.19, a string that looks like a list or dictionary is not converted to one";
/// The hint for [`STRING_NOT_CONVERTED`].
pub const STRING_NOT_CONVERTED_HINT: &str =
    "build the value in one expression, or convert the string with `| from_yaml`";
/// Explains why a registered result has no `diff`.
pub const DIFF_ON_REQUEST: &str =
    "since ansible-core 2.19, results do not have `diff` in every run";
/// The hint for [`DIFF_ON_REQUEST`].
pub const DIFF_ON_REQUEST_HINT: &str =
    "set `diff: true` on the task that registers it, and read `diff` only if that task changed";

/// Returns true if a template has statements, or text around its expressions.
pub fn is_composed(template: &str) -> bool {
    let is_one_expression = template.starts_with("{{")
        && template.trim_end().ends_with("}}")
        && template.matches("{{").count() == 1;
    template.contains("{%") || template.contains("{{") && !is_one_expression
}

/// Returns the variable of a template like `{{ name }}`.
pub fn lone_variable(template: &str) -> Option<&str> {
    let name = template.trim().strip_prefix("{{")?.strip_suffix("}}")?.trim();
    name.chars().all(|c| c.is_alphanumeric() || c == '_').then_some(name)
}

/// Returns the variables whose key `diff` a template or expression reads without a fallback.
pub fn variables_with_diff_read(text: &str) -> impl Iterator<Item = &str> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let is_guarded = text.contains("defined") || text.contains("default") || text.contains("| d(");
    let reads = [".diff", "['diff']", "[\"diff\"]"]
        .into_iter()
        .flat_map(move |key| text.match_indices(key));
    let reads =
        reads.filter(move |(at, key)| !is_guarded && !text[at + key.len()..].starts_with(is_word));
    reads.filter_map(move |(at, _)| text[..at].rsplit(|c| !is_word(c)).next())
}
