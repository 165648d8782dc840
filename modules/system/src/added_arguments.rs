//! Adds arguments to modules whose `Args` struct is released, and therefore cannot get new fields.

use protocol::arguments::{Argument, ArgumentError, Arguments, reject_unknown};
use protocol::value::Map;

/// Declares a module like `contract::module!`, with the arguments of both `Args` and `AddedArgs`.
/// The module's `converge` receives both. An added argument replaces a released one of the same
/// name.
macro_rules! module_with_added_arguments {
    ($($declaration:tt)*) => {
        pub use registry_entry::{MODULE, MODULE_TRAITS};

        mod registry_entry {
            use protocol::arguments::{Argument, ArgumentError, Arguments};
            use protocol::outcome::{ModuleError, Outcome};
            use std::sync::LazyLock;

            struct Args(super::Args, super::AddedArgs);

            impl Arguments for Args {
                const NO_LEADING_DASH: &'static [&'static str] = <super::Args as Arguments>::NO_LEADING_DASH;

                fn declared() -> &'static [Argument] {
                    static ALL: LazyLock<Vec<Argument>> = LazyLock::new($crate::added_arguments::merged_declarations::<super::Args, super::AddedArgs>);
                    &ALL
                }

                fn parse(module: &str, given: &protocol::value::Map) -> Result<Args, ArgumentError> {
                    let (released, added) = $crate::added_arguments::parse(module, given, Args::declared())?;
                    Ok(Args(released, added))
                }
            }

            fn converge(args: &Args, host: &mut host::Host) -> Result<Outcome, ModuleError> {
                super::converge(&args.0, &args.1, host)
            }

            contract::module! { $($declaration)* }
        }
    };
}

pub(crate) use module_with_added_arguments;

/// Returns the declarations of the released and the added arguments.
pub(crate) fn merged_declarations<Released: Arguments, Added: Arguments>() -> Vec<Argument> {
    let mut all = Released::declared().to_vec();
    for added in Added::declared() {
        match all.iter_mut().find(|released| released.name == added.name) {
            Some(released) => *released = *added,
            None => all.push(*added),
        }
    }
    all
}

/// Parses a task's arguments into the released and the added ones. `all` declares both.
pub(crate) fn parse<Released: Arguments, Added: Arguments>(
    module: &str,
    args: &Map,
    all: &[Argument],
) -> Result<(Released, Added), ArgumentError> {
    reject_unknown(module, args, all)?;
    let (mut released, mut added) = (args.clone(), Map::default());
    for argument in Added::declared() {
        added.extend(released.shift_remove_entry(argument.name));
    }
    Ok((Released::parse(module, &released)?, Added::parse(module, &added)?))
}
