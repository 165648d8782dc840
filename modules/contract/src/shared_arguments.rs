//! Module arguments: re-exports those of [`protocol`] and adds groups of arguments that several
//! modules share.

pub use protocol::arguments::*;

/// Declares a module's arguments like [`protocol::arguments!`]. End the declaration with
/// `with file attributes` to add `mode`, `owner`, `group` and related arguments, and the method
/// `desired` that returns them.
#[macro_export]
macro_rules! arguments {
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($body:tt)* } with file attributes) => {
        $crate::arguments! {
            $(#[$meta])*
            $vis struct $name {
                $($body)*
                /// The permissions: an octal string (`"0644"`) or a symbolic mode (`u+rwx,g-w`).
                mode: Option<$crate::host::files::Mode>,
                /// The owner, as a name or UID.
                owner: Option<String>,
                /// The group, as a name or GID.
                group: Option<String>,
                /// The user part of the SELinux context, or `_default` for the policy's.
                seuser: Option<String>,
                /// The role part of the SELinux context, or `_default` for the policy's.
                serole: Option<String>,
                /// The type part of the SELinux context, or `_default` for the policy's.
                setype: Option<String>,
                /// The level part of the SELinux context, or `_default` for the policy's.
                selevel: Option<String>,
                /// File attributes in `chattr` syntax: letters after `+`, `-` or `=`. Without an
                /// operator, exactly these attributes are set.
                attributes ["attr"]: Option<$crate::host::files::ChattrFlags>,
                /// If true, write the file in place if it cannot be replaced atomically, e.g.
                /// because a container engine has mounted it. This is unsafe: a failure can leave
                /// the file half written. Defaults to `ANSIBLE_UNSAFE_WRITES`.
                unsafe_writes: Option<bool>,
            }
        }
        impl $name {
            /// Returns the file attributes that the task declares.
            $vis fn desired(&self) -> $crate::host::files::DesiredPath {
                $crate::host::files::DesiredPath {
                    owner: self.owner.clone(),
                    group: self.group.clone(),
                    mode: self.mode.clone(),
                    flags: self.attributes,
                    follow: true,
                    in_place: self.unsafe_writes,
                    ..Default::default()
                }
            }
        }
    };
    ($($declaration:tt)*) => {
        $crate::protocol::arguments! { $($declaration)* }
    };
}
