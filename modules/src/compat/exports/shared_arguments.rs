//! Module arguments: re-exports those of `protocol` and adds groups of arguments that several
//! modules share.

pub use ::contract::shared_arguments::{
    Argument, ArgumentError, ArgumentParser, ArgumentType, Arguments, FromValue, Kind, Nullable,
    NullableString, PathExpansionContext, PathNames, Reading, check_choices, choice_index, chosen,
    closest_match, default_unless_agent, doc_unless_agent, find, home_of, is_single_typo, is_slip,
    nearest, page, parse_optional, read, refuse_missing, refuse_none_of, refuse_other_words,
    refuse_unknown, reject_unknown, require_any_of, require_mandatory, shown,
};
