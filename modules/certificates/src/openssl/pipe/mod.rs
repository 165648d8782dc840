//! The `_pipe` modules, which return their result instead of writing it to a file.

pub mod certificate;
pub mod csr;
pub mod key;
pub(crate) mod key_formats;

use protocol::arguments::{Argument, ArgumentError, Arguments, reject_unknown, require_mandatory};
use protocol::value::{Map, Value};

/// Arguments that `_pipe` modules lack: those for the output file and for the `acme` provider.
const EXCLUDED_ARGUMENTS: &str = "path state force backup return_content mode owner group seuser serole setype selevel attributes unsafe_writes \
                        acme_accountkey_path acme_challenge_path acme_chain acme_directory";

/// Declares `Args` for a `_pipe` module: the arguments of the file-writing module (`base`) without
/// `EXCLUDED_ARGUMENTS`, plus the module's own (`own`).
macro_rules! piped {
    ($base:ty, $own:ty) => {
        #[doc = "The arguments of a task."]
        #[derive(Debug, Clone)]
        pub struct Args {
            base: $base,
            own: $own,
        }

        impl protocol::arguments::Arguments for Args {
            fn declared() -> &'static [protocol::arguments::Argument] {
                static ALL: std::sync::LazyLock<Vec<protocol::arguments::Argument>> =
                    std::sync::LazyLock::new(|| $crate::openssl::pipe::declared::<$base, $own>());
                &ALL
            }
            fn parse(
                module: &str,
                given: &protocol::value::Map,
            ) -> Result<Args, protocol::arguments::ArgumentError> {
                let (base, own) = $crate::openssl::pipe::parse(module, given, Self::declared())?;
                Ok(Args { base, own })
            }
        }
    };
}
use piped;

/// Returns the arguments of a `_pipe` module: those of the file-writing module `M` without
/// `EXCLUDED_ARGUMENTS`, followed by its own, `O`.
fn declared<M: Arguments, O: Arguments>() -> Vec<Argument> {
    let pipe_arguments = O::declared();
    let is_shared = |a: &&Argument| {
        !EXCLUDED_ARGUMENTS.split_whitespace().any(|name| name == a.name)
            && !pipe_arguments.iter().any(|argument| argument.name == a.name)
    };
    M::declared().iter().filter(is_shared).chain(pipe_arguments).copied().collect()
}

/// Parses a `_pipe` task's arguments into those of the file-writing module `M`, with a dummy
/// `path`, and its own, `O`.
fn parse<M: Arguments, O: Arguments>(
    module: &str,
    given: &Map,
    declared: &[Argument],
) -> Result<(M, O), ArgumentError> {
    reject_unknown(module, given, declared)?;
    require_mandatory(module, given, declared)?;
    let select_arguments = |declared: &[Argument]| -> Map {
        let is_known = |key: &Value| {
            declared
                .iter()
                .any(|a| key.as_str().is_some_and(|key| a.name == key || a.aliases.contains(&key)))
        };
        given
            .iter()
            .filter(|(key, _)| is_known(key))
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect()
    };
    let mut file_args = select_arguments(M::declared());
    file_args.insert(Value::str("path"), Value::str("(none)"));
    Ok((M::parse(module, &file_args)?, O::parse(module, &select_arguments(O::declared()))?))
}
