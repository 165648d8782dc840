//! The kinds of resources, and the properties on which decisions about them depend.

mod named;
mod table;

use crate::value::Value;
pub use named::NamedKind;
pub use table::Kind;

/// The field that any kind reports if its resource is removed and created again.
pub const RECREATED_FIELD: &str = "recreated";
/// The attribute of a planned change that holds the arguments of an external module.
pub const ARGUMENTS_FIELD: &str = "module arguments";
/// The directory attribute that describes the changes to all of its content.
pub const DIRECTORY_CONTENTS_FIELD: &str = "all it holds";
pub(crate) const FILE_COUNT_FIELD: &str = "files";
pub(crate) const MIN_FILE_COUNT_FIELD: &str = "files (at least)";

/// What sort of thing a resource is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Class {
    /// An entry in the file system, named by its path.
    Path,
    /// A process that a service manager starts.
    Service,
    /// Containers, which run from the moment that they are created.
    Workload,
    /// Something that happens and leaves no state to manage.
    Event,
    /// Any other lasting state.
    State,
}

/// How a resource is observed, restored and removed once its task has run. The ledger, undo, prune
/// and rollback dispatch on this.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mechanism {
    /// Through the file system.
    Path,
    /// Through systemd.
    Systemd,
    /// Through init scripts, or launchd on macOS.
    InitScript,
    /// Through the user database.
    User,
    /// Through the group database.
    Group,
    /// Through the program `crontab`.
    Crontab,
    /// Through `/proc/sys`.
    Sysctl,
    /// Through the mount table.
    Mount,
    /// Through the system's package manager.
    Package,
    /// Through whichever firewall the host uses.
    AnyFirewall,
    /// Through all rules of iptables at once, since their order matters.
    Iptables,
    /// Through ufw's files.
    Ufw,
    /// Through firewalld's configuration.
    Firewalld,
    /// It can only be run again.
    Command,
    /// Only its module can observe and remove it, and nothing restores it.
    Module,
}

/// The changes that replace a resource, besides those that report [`RECREATED_FIELD`] or the state
/// of that name.
#[derive(Debug, Clone, Copy)]
enum Replacement {
    None,
    /// A change of this field.
    Field(&'static str),
    /// A change of any field but `state`.
    AnyOption,
    /// Taking the place of a file or directory.
    OverContent,
}

/// One row of the table of kinds.
#[derive(Debug, Clone, Copy)]
struct Properties {
    name: &'static str,
    class: Class,
    mechanism: Mechanism,
    replacement: Replacement,
    /// The `state` in which the resource is gone, although plans show a change and not a removal.
    removed_state: Option<&'static str>,
    fields: &'static [&'static str],
    /// Fields that only inform the reader of a plan.
    informational_fields: &'static [&'static str],
    /// Fields that hold a time, which changes without anyone's doing.
    time_fields: &'static [&'static str],
    /// Values of `state` that the resource leaves by itself.
    passing_states: &'static [&'static str],
    /// True if further fields are named after options, keys or properties that the task chooses.
    has_open_fields: bool,
    is_always_declared: bool,
    is_prone_to_side_effects: bool,
    runs_foreign_code: bool,
}

impl Properties {
    const fn new(name: &'static str, fields: &'static [&'static str]) -> Properties {
        Properties {
            name,
            class: Class::State,
            mechanism: Mechanism::Module,
            replacement: Replacement::None,
            removed_state: None,
            fields,
            informational_fields: &[],
            time_fields: &[],
            passing_states: &[],
            has_open_fields: false,
            is_always_declared: false,
            is_prone_to_side_effects: false,
            runs_foreign_code: false,
        }
    }

    const fn class(self, class: Class) -> Properties {
        Properties { class, ..self }
    }

    const fn through(self, mechanism: Mechanism) -> Properties {
        Properties { mechanism, ..self }
    }

    const fn path(self) -> Properties {
        self.class(Class::Path).through(Mechanism::Path).times(&["accessed", "modified", "time"])
    }

    const fn replaced_by(self, replacement: Replacement) -> Properties {
        Properties { replacement, ..self }
    }

    const fn removed_in_state(self, state: &'static str) -> Properties {
        Properties { removed_state: Some(state), ..self }
    }

    const fn counts_files(self) -> Properties {
        Properties { informational_fields: &[FILE_COUNT_FIELD, MIN_FILE_COUNT_FIELD], ..self }
    }

    const fn shows_version(self) -> Properties {
        Properties { informational_fields: &["version"], ..self }
    }

    const fn times(self, time_fields: &'static [&'static str]) -> Properties {
        Properties { time_fields, ..self }
    }

    const fn passes_through(self, passing_states: &'static [&'static str]) -> Properties {
        Properties { passing_states, ..self }
    }

    const fn open(self) -> Properties {
        Properties { has_open_fields: true, ..self }
    }

    const fn runs_code(self) -> Properties {
        Properties { runs_foreign_code: true, ..self }
    }

    const fn always_declared(self) -> Properties {
        Properties { is_always_declared: true, ..self }
    }

    const fn prone_to_side_effects(self) -> Properties {
        Properties { is_prone_to_side_effects: true, ..self }
    }
}

impl Kind {
    /// Returns the kind's name in plans. It is empty unless the kind is built in.
    pub const fn name(self) -> &'static str {
        self.properties().name
    }

    /// Returns true for files, directories and links.
    pub fn is_path(self) -> bool {
        self.properties().class == Class::Path
    }

    /// Returns true for the services of systemd, init scripts and launchd.
    pub fn is_service(self) -> bool {
        self.properties().class == Class::Service
    }

    /// Returns true for containers and groups of them, which run as soon as they are created.
    pub fn is_workload(self) -> bool {
        self.properties().class == Class::Workload
    }

    /// Returns true for something that happens and leaves no state to manage, such as a command.
    pub fn is_event(self) -> bool {
        self.properties().class == Class::Event
    }

    /// Returns how resources of this kind are observed, restored and removed.
    pub fn mechanism(self) -> Mechanism {
        self.properties().mechanism
    }

    /// Returns true if a change of this kind may have this field.
    pub fn has_field(self, field: &str) -> bool {
        let properties = self.properties();
        properties.has_open_fields
            || properties.fields.contains(&field)
            || properties.informational_fields.contains(&field)
    }

    /// Returns true if a field only informs the reader of a plan, and is never compared.
    pub fn is_informational(self, field: &str) -> bool {
        self.properties().informational_fields.contains(&field)
    }

    /// Returns true if a field's old value may change by itself, so that it is no precondition of a
    /// saved plan.
    pub fn is_passing(self, field: &str, old_value: Option<&str>) -> bool {
        let Properties { time_fields, passing_states, .. } = self.properties();
        time_fields.contains(&field)
            || field == DIRECTORY_CONTENTS_FIELD
            || field == "state" && old_value.is_some_and(|state| passing_states.contains(&state))
    }

    /// Returns true if this new value of a field means that the resource is removed.
    pub fn is_removed_by(self, field: &str, after: &Value) -> bool {
        let removed_state = self.properties().removed_state;
        field == "state" && removed_state.is_some() && after.as_str() == removed_state
    }

    /// Returns true if this change of a field removes the resource and creates a new one.
    pub(crate) fn is_replaced_by(self, field: &str, before: &Value, after: &Value) -> bool {
        let is_state = field == "state";
        let is_reported =
            field == RECREATED_FIELD || is_state && after.as_str() == Some(RECREATED_FIELD);
        is_reported
            || match self.properties().replacement {
                Replacement::None => false,
                Replacement::Field(replacing) => field == replacing,
                Replacement::AnyOption => !is_state,
                Replacement::OverContent => {
                    is_state
                        && matches!(
                            before.as_str().map(Kind::of),
                            Some(Kind::File | Kind::Directory)
                        )
                }
            }
    }

    /// Returns true if the module declares such resources in every successful run, and they belong
    /// to whoever added them last.
    pub fn is_always_declared(self) -> bool {
        self.properties().is_always_declared
    }

    /// Returns true if changing such a resource runs code whose effects a plan cannot list, as a
    /// package's scripts and a Python module do, or decides what that code is.
    pub fn runs_foreign_code(self) -> bool {
        self.properties().runs_foreign_code
    }

    /// Returns true if commands and packages commonly change such resources, and they are quick to
    /// inspect.
    pub fn is_prone_to_side_effects(self) -> bool {
        self.properties().is_prone_to_side_effects
    }
}

#[cfg(test)]
mod tests {
    use super::Kind;

    #[test]
    fn each_name_means_one_kind() {
        for kind in Kind::ALL {
            assert_eq!(Kind::of(kind.name()), *kind);
        }
        assert_eq!(Kind::of("Deployment"), Kind::Other);
        assert_eq!(Kind::of(""), Kind::Other);
    }

    #[test]
    fn file_counts_do_not_make_a_plan_stale() {
        assert!(Kind::Directory.is_informational("files"));
        assert!(Kind::User.is_informational("files (at least)"));
        assert!(!Kind::Directory.is_informational("mode"));
        assert!(!Kind::Other.is_informational("files"));
    }
}
