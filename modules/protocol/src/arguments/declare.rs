//! The macros with which modules declare their arguments and choice types.

/// Declares a module's arguments.
///
/// ```
/// protocol::arguments! {
///     pub struct Args {
///         /// The path of the file.
///         path ["dest", "name"]: String,
///         /// Lines to keep.
///         lines: u64 = 10,
///         /// The owner of the file.
///         owner: Option<String>,
///         /// An argument whose name is a Rust keyword.
///         kind as "type": Option<String>,
///         /// Limits, in a dictionary whose keys are declared as well.
///         limits: Option<protocol::value::Map> {
///             /// The maximum number of lines.
///             lines: Option<u64>,
///         },
///     }
/// }
/// ```
/// `T` is required, `Option<T>` is optional, and `T = default` has a default. Braces after a type
/// declare the suboptions of its dictionaries. The module receives them under their canonical
/// names, coerced to their types; undeclared keys are rejected.
///
/// An argument that the module does not implement ends with `=> NoEffect`, `=> Ignored` or
/// `=> Rejected`.
///
/// A first line such as `@no_leading_dash ["name"];` lists the arguments whose values are passed to
/// programs, and so must not begin with a dash. A line such as `@paths [src];` then lists the
/// string fields in which `~` and `$NAME` expand, as they do in a `PathBuf`.
#[macro_export]
macro_rules! arguments {
    (@default) => { None };
    (@default $default:expr) => { Some($default) };
    (@text) => { None::<&'static str> };
    (@text $default:expr) => { Some::<&'static str>(stringify!($default)) };
    (@support) => { $crate::arguments::Support::Implemented };
    (@support $support:ident) => { $crate::arguments::Support::$support };
    (@name $field:ident) => { stringify!($field) };
    (@name $field:ident $rename:literal) => { $rename };
    (@declared $(
        $(#[doc = $doc:literal])* $field:ident $(as $rename:literal)? $([$($alias:literal),* $(,)?])? : $ty:ty $({ $($option:tt)* })? $(= $default:expr)? $(=> $support:ident)?
    ),* $(,)?) => {
        &[$( $crate::arguments::Argument {
            name: $crate::arguments!(@name $field $($rename)?),
            aliases: &[$($($alias),*)?],
            kind: $crate::arguments!(@support $($support)?).attach_to(<$ty as $crate::arguments::FromValue>::KIND $(.with_options({
                const OPTIONS: &[$crate::arguments::Argument] = $crate::arguments!(@declared $($option)*);
                OPTIONS
            }))?),
            required: $crate::arguments!(@text $($default)?).is_none() && !<$ty as $crate::arguments::FromValue>::OPTIONAL,
            default: $crate::arguments::default_unless_agent($crate::arguments!(@text $($default)?)),
            choices: <$ty as $crate::arguments::FromValue>::CHOICES,
            doc: $crate::arguments::doc_unless_agent(concat!($($doc, "\n",)*)),
        } ),*]
    };
    (
        $(#[$meta:meta])*
        $vis:vis struct $name:ident {
            $(@no_leading_dash [$($guarded:literal),* $(,)?];)?
            $(@paths [$($path:ident),+];)?
            $( $(#[doc = $doc:literal])* $field:ident $(as $rename:literal)? $([$($alias:literal),* $(,)?])? : $ty:ty $({ $($option:tt)* })? $(= $default:expr)? $(=> $support:ident)? ),* $(,)?
        }
    ) => {
        $(#[$meta])*
        #[derive(Debug, Clone)]
        #[doc = "The arguments of a task."]
        $vis struct $name { $( $(#[doc = $doc])* pub $field: $ty ),* }

        impl $name {
            const DECLARED: &'static [$crate::arguments::Argument] = $crate::arguments!(@declared $(
                $(#[doc = $doc])* $field $(as $rename)? $([$($alias),*])? : $ty $({ $($option)* })? $(= $default)? $(=> $support)?
            ),*);
        }

        impl $crate::arguments::Arguments for $name {
            const NO_LEADING_DASH: &'static [&'static str] = &[$($($guarded),*)?];
            fn declared() -> &'static [$crate::arguments::Argument] {
                Self::DECLARED
            }
            fn parse(module: &str, given: &$crate::value::Map) -> Result<Self, $crate::arguments::ArgumentError> {
                let mut reading = $crate::arguments::ArgumentParser::of(module, given, <Self as $crate::arguments::Arguments>::declared());
                let args = Self { $( $field: reading.next::<$ty>($crate::arguments!(@default $(|| -> $ty { $default })?)) ),* };
                $( let mut args = args; $( $crate::arguments::ExpandPaths::expand_paths(&mut args.$path); )+ )?
                reading.finish(args)
            }
        }
    };
}

/// Declares an argument type with a fixed set of string values.
///
/// ```
/// protocol::choices! {
///     pub enum State { Present = "present" | "installed", Absent = "absent" }
/// }
/// ```
#[macro_export]
macro_rules! choices {
    ($(#[$meta:meta])* $vis:vis enum $name:ident { $( $(#[$vmeta:meta])* $variant:ident = $first:literal $(| $other:literal)* ),* $(,)? }) => {
        $(#[$meta])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        #[doc = "The values that the argument accepts."]
        $vis enum $name { $( $(#[$vmeta])* #[doc = concat!("`", $first, "`")] $variant ),* }
        impl $name {
            /// Returns the value as written in a task.
            $vis fn word(self) -> &'static str {
                match self { $( Self::$variant => $first ),* }
            }
        }
        impl $crate::arguments::FromValue for $name {
            const KIND: $crate::arguments::ArgumentType = $crate::arguments::ArgumentType::of("string");
            const CHOICES: &'static [&'static str] = &[$( $first $(, $other)* ),*];
            fn from_value(value: &$crate::value::Value) -> Result<Self, String> {
                const VARIANTS: &[$name] = &[$( $name::$variant $(, { let _ = $other; $name::$variant })* ),*];
                $crate::arguments::choice_index(value, <Self as $crate::arguments::FromValue>::CHOICES).map(|at| VARIANTS[at])
            }
            fn blank() -> Self {
                [$( $name::$variant ),*][0]
            }
        }
    };
}
