//! The module contract: what a module declares, what it answers, and how it stops.

mod option_names;

use host::files::edit::lines;
use host::{Assumption, Host};
use protocol::arguments::{Argument, ArgumentError, Arguments};
#[doc(hidden)]
pub use protocol::outcome::Halt;
pub use protocol::outcome::{Failure, ModuleError, Outcome, Refused};
use protocol::value::{Map, Value};
use serde::{Deserialize, Serialize};

/// A module as the registry lists it. Made by `module!` in the module's own file.
pub struct Module {
    /// Short name in a task, e.g. `file`.
    pub name: &'static str,
    /// The collection it belongs to, e.g. `ansible.builtin`, or `engine` for this project's own.
    pub collection: &'static str,
    /// Other short names, e.g. `systemd_service` for `systemd`.
    pub aliases: &'static [&'static str],
    /// What it does, in Markdown; the first sentence is its summary.
    pub doc: &'static str,
    /// Arguments of example tasks, each a JSON object; the laws run over them.
    pub examples: &'static [&'static str],
    /// What it may observe and change, which decides where the graph needs barriers.
    pub effects: Effects,
    /// What a plan can say of it where it does not know what is on the host.
    pub foresight: Foresight,
    /// Whether it tells facts (`ansible_facts`): what reads them waits for it.
    pub tells_facts: bool,
    /// The arguments declared.
    pub arguments: fn() -> &'static [Argument],
    /// Checks arguments without a host.
    pub check: fn(&Map) -> Result<(), ArgumentError>,
    /// Makes the host match the arguments.
    pub converge: fn(&Map, &mut Host) -> Result<Outcome, ModuleError>,
}

/// What a module may observe beyond its own host's files, accounts and packages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Effects {
    /// Reads and writes only its own host's files, accounts and packages: tasks before and after need no barrier.
    Local,
    /// May observe other hosts (commands, services, network): all hosts finish what stands before it first.
    World,
    /// Works on the controller, as whoever runs `engine` there, and touches nothing: what it makes is its result.
    Controller,
}

/// What a plan can say of a module where something that ran before may have made what it looks at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Foresight {
    /// It only reads: there is nothing to show.
    Reads,
    /// The task declares all of what will be there: it is shown, only what was there before is not known.
    Declares,
    /// It changes parts of files and leaves the rest: the parts are shown, whatever the rest is.
    Edits,
    /// What it makes depends on what it finds: known after apply.
    Depends,
}

impl Foresight {
    /// Returns what a plan assumes of things that an earlier task may have made, missing or there; `None` if it cannot go on without
    /// knowing.
    pub(crate) fn guess(self) -> Option<Assumption> {
        match self {
            Foresight::Declares => Some(Assumption::Missing),
            Foresight::Edits => Some(Assumption::There),
            Foresight::Reads | Foresight::Depends => None,
        }
    }
}

/// Reads a task's arguments, and refuses names that programs would take for options.
///
/// # Errors
/// The first mistake.
pub fn read<A: Arguments>(module: &str, given: &Map) -> Result<A, protocol::arguments::ArgumentError> {
    let args = A::parse(module, given)?;
    option_names::refuse_options(module, A::declared(), given)?;
    Ok(args)
}

/// Parses a task's arguments like `read`, and also requires at least one of `one_of`; an explicit `null` counts as given.
///
/// # Errors
/// The first mistake.
pub fn read_one_of<A: Arguments>(module: &str, given: &Map, one_of: &[&str]) -> Result<A, protocol::arguments::ArgumentError> {
    let args = read(module, given)?;
    protocol::arguments::refuse_none_of(module, given, A::declared(), one_of)?;
    Ok(args)
}

/// Parses the arguments and hands them to the module's function.
pub fn converge_with<A: Arguments>(
    module: &str,
    given: &Map,
    host: &mut Host,
    converge: fn(&A, &mut Host) -> Result<Outcome, ModuleError>,
) -> Result<Outcome, ModuleError> {
    converge_with_one_of(module, given, &[], host, converge)
}

/// Parses the arguments, requiring at least one of `one_of` unless that is empty, and calls the module's `converge` with them.
pub fn converge_with_one_of<A: Arguments>(
    module: &str,
    given: &Map,
    one_of: &[&str],
    host: &mut Host,
    converge: fn(&A, &mut Host) -> Result<Outcome, ModuleError>,
) -> Result<Outcome, ModuleError> {
    let args = read_one_of::<A>(module, given, one_of).map_err(|e| {
        let returns = e.familiar.iter().map(|text| (Value::str("msg"), Value::str(text))).collect();
        Failure { hint: e.hint.map(Into::into), returns, ..Failure::new(e.message) }
    })?;
    converge(&args, host).map_err(|halt| lines::blamed(halt, module, given))
}

/// Declares `MODULE` for the module's file, from its `Args` and its function `converge`.
///
/// ```text
/// module! {
///     name: "ping", collection: "ansible.builtin", aliases: [], effects: Local,
///     doc: "Answers `pong`. …",
///     examples: [r#"{"data": "hello"}"#],
/// }
/// ```
#[macro_export]
macro_rules! module {
    (@foresight) => { $crate::module::Foresight::Depends };
    (@foresight $foresight:ident) => { $crate::module::Foresight::$foresight };
    (@tells) => { false };
    (@tells $tells:literal) => { $tells };
    (@given $given:ident) => { $given };
    // What its values become are lines, or parts of one.
    (@given $given:ident Lines) => { &$crate::host::files::edit::lines::unended($given) };
    (name: $name:literal, collection: $collection:literal, aliases: [$($alias:literal),* $(,)?], effects: $effects:ident, $(foresight: $foresight:ident,)? $(tells_facts: $tells:literal,)? $(values: $values:ident,)? $(one_of: [$($one:literal),* $(,)?],)? doc: $doc:expr, examples: [$($example:expr),* $(,)?] $(,)?) => {
        /// The module as the registry lists it.
        pub const MODULE: $crate::module::Module = $crate::module::Module {
            name: $name,
            collection: $collection,
            aliases: &[$($alias),*],
            doc: $crate::protocol::arguments::page($doc),
            examples: &[$($crate::protocol::arguments::page($example)),*],
            effects: $crate::module::Effects::$effects,
            foresight: $crate::module!(@foresight $($foresight)?),
            tells_facts: $crate::module!(@tells $($tells)?),
            arguments: <Args as $crate::protocol::arguments::Arguments>::declared,
            check: |given| $crate::module::read_one_of::<Args>($name, given, &[$($($one),*)?]).map(|_| ()),
            converge: |given, host| {
                let given = $crate::module!(@given given $($values)?);
                $crate::module::converge_with_one_of::<Args>($name, given, &[$($($one),*)?], host, converge)
            },
        };
    };
}
