//! One macro for the shared argument groups of all module crates.

/// Declares a module's arguments. The declaration may end with any shared group that
/// [`contract::arguments!`], [`containers::arguments!`] or [`databases::arguments!`] accepts.
#[macro_export]
macro_rules! arguments {
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($body:tt)* } with $subject:ident connection) => {
        $crate::containers::arguments! { $(#[$meta])* $vis struct $name { $($body)* } with $subject connection }
    };
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($body:tt)* } with $subject:ident login) => {
        $crate::databases::arguments! { $(#[$meta])* $vis struct $name { $($body)* } with $subject login }
    };
    ($($declaration:tt)*) => {
        $crate::contract::arguments! { $($declaration)* }
    };
}
