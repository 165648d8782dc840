//! Validates filters' keyword arguments. An unknown argument is an error and is never silently
//! ignored.

use crate::template::values::call_arguments::Call;
use crate::template::values::errors::template_error;
use minijinja::Error;

/// The keyword arguments of each filter, according to the Jinja and ansible-core plugin references.
/// Unlisted filters accept any argument or do their own validation.
const KEYWORD_ARGUMENTS: &[(&str, &[&str])] = &[
    ("abs", &[]),
    ("b64decode", &["encoding", "urlsafe"]),
    ("b64encode", &["encoding", "urlsafe"]),
    ("batch", &["linecount", "fill_with"]),
    ("bool", &[]),
    ("capitalize", &[]),
    ("center", &["width"]),
    ("checksum", &["hash_func"]),
    ("combinations", &["r"]),
    ("commonpath", &[]),
    ("count", &[]),
    ("d", &["default_value", "boolean"]),
    ("default", &["default_value", "boolean"]),
    ("dict2items", &["key_name", "value_name"]),
    ("dictsort", &["case_sensitive", "by", "reverse"]),
    ("difference", &["b"]),
    ("e", &[]),
    ("escape", &[]),
    ("extract", &["container", "morekeys"]),
    ("fileglob", &[]),
    ("filesizeformat", &["binary"]),
    ("first", &[]),
    ("flatten", &["levels", "skip_nulls"]),
    ("float", &["default"]),
    ("forceescape", &[]),
    ("from_yaml", &[]),
    ("from_yaml_all", &[]),
    ("groupby", &["attribute", "default", "case_sensitive"]),
    ("hash", &["hashtype"]),
    ("human_readable", &["isbits", "unit"]),
    ("human_to_bytes", &["default_unit", "isbits"]),
    ("indent", &["width", "first", "blank"]),
    ("int", &["default", "base"]),
    ("intersect", &["b"]),
    ("items", &[]),
    ("items2dict", &["key_name", "value_name"]),
    ("join", &["d", "attribute"]),
    ("last", &[]),
    ("length", &[]),
    ("list", &[]),
    ("log", &["base"]),
    ("lower", &[]),
    ("mandatory", &["msg"]),
    ("max", &["case_sensitive", "attribute"]),
    ("md5", &[]),
    ("min", &["case_sensitive", "attribute"]),
    ("password_hash", &["hashtype", "salt", "salt_size", "rounds", "ident"]),
    ("path_join", &[]),
    ("permutations", &["r"]),
    ("pow", &["y"]),
    ("pprint", &[]),
    ("quote", &[]),
    ("random", &["start", "step", "seed"]),
    ("regex_escape", &["re_type"]),
    ("regex_findall", &["regex", "multiline", "ignorecase"]),
    (
        "regex_replace",
        &["pattern", "replacement", "ignorecase", "multiline", "count", "mandatory_count"],
    ),
    ("rekey_on_member", &["key", "duplicates"]),
    ("replace", &["old", "new", "count"]),
    ("reverse", &[]),
    ("root", &["base"]),
    ("round", &["precision", "method"]),
    ("safe", &[]),
    ("sha1", &["hash_func"]),
    ("shuffle", &["seed"]),
    ("slice", &["slices", "fill_with"]),
    ("sort", &["reverse", "case_sensitive", "attribute"]),
    ("strftime", &["second", "utc"]),
    ("string", &[]),
    ("striptags", &[]),
    ("subelements", &["subelement_obj", "skip_missing"]),
    ("sum", &["attribute", "start"]),
    ("symmetric_difference", &["b"]),
    ("ternary", &["true_val", "false_val", "none_val"]),
    ("title", &[]),
    ("to_datetime", &["format"]),
    ("to_uuid", &["namespace"]),
    ("tojson", &["indent"]),
    ("trim", &["chars"]),
    ("truncate", &["length", "killwords", "end", "leeway"]),
    ("type_debug", &[]),
    ("union", &["b"]),
    ("unique", &["case_sensitive", "attribute"]),
    ("unvault", &["secret", "vault_id", "vaultid"]),
    ("upper", &[]),
    ("urldecode", &["encoding", "errors"]),
    ("urlencode", &[]),
    ("urlize", &["trim_url_limit", "nofollow", "target", "rel", "extra_schemes"]),
    ("urlsplit", &["query", "alias"]),
    ("vault", &["secret", "salt", "vault_id", "vaultid", "wrap_object"]),
    ("wordcount", &[]),
    ("wordwrap", &["width", "break_long_words", "wrapstring", "break_on_hyphens"]),
];

/// Rejects a keyword argument that the filter does not support.
///
/// # Errors
/// The message names the unknown argument and lists the valid ones.
pub(crate) fn reject_unknown_keywords(filter: &str, call: &Call) -> Result<(), Error> {
    if call.named.is_empty() {
        return Ok(());
    }
    let Some((_, supported)) = KEYWORD_ARGUMENTS.iter().find(|(name, _)| *name == filter) else {
        return Ok(());
    };
    let Some((unknown, _)) =
        call.named.iter().find(|(name, _)| !supported.contains(&name.as_str()))
    else {
        return Ok(());
    };
    let valid_hint = if supported.is_empty() {
        "takes no keyword arguments".to_owned()
    } else {
        format!("accepts {}", supported.join(", "))
    };
    Err(template_error(format!(
        "{filter}() got an unexpected keyword argument '{unknown}': it {valid_hint}"
    )))
}
