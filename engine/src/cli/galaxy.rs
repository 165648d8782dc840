//! `engine install` and `engine galaxy` (also `ansible-galaxy`): install, list, create and publish
//! roles and collections.

mod build;
mod download;
mod init;
mod install;
mod list;
mod publish;
mod python;
mod requirements;
mod search;
mod server_roles;
mod skeleton;
mod verify;

use super::exit::CommandResult;
pub(super) use requirements::{Install, install_directories};

/// Manage roles and collections, like `ansible-galaxy`.
///
/// Subcommands used without `role` or `collection` apply to roles, except that `install -r FILE`
/// installs both the roles and the collections in the file.
#[derive(Debug, clap::Args)]
pub(super) struct Galaxy {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Manage collections
    Collection {
        #[command(subcommand)]
        command: CollectionCommand,
    },
    /// Manage roles
    Role {
        #[command(subcommand)]
        command: RoleCommand,
    },
    /// Role subcommands without the `role` prefix; `install -r` then also installs collections.
    #[command(flatten)]
    Plain(RoleCommand),
}

#[derive(Debug, clap::Subcommand)]
enum CollectionCommand {
    /// Install collections by name, or from a URL, archive, directory or requirements file
    Install(install::Collections),
    /// List installed collections
    List(list::Collections),
    /// Create the directory structure for a new collection
    Init(init::Collection),
    /// Build a collection archive from its source directory
    Build(build::Build),
    /// Upload a collection archive to a Galaxy server
    Publish(publish::Publish),
    /// Check installed collections for files that differ from the server's copy
    Verify(verify::Verify),
    /// Download collections and their dependencies for offline installation
    Download(download::Download),
}

#[derive(Debug, clap::Subcommand)]
enum RoleCommand {
    /// Install roles by name, or from a URL, archive or requirements file
    Install(install::Roles),
    /// List installed roles
    List(list::Roles),
    /// Create the directory structure for a new role
    Init(init::Role),
    /// Delete installed roles from this machine
    Remove(list::Remove),
    /// Delete a role from a Galaxy server; its GitHub repository is not affected
    Delete(server_roles::Delete),
    /// Search a Galaxy server for roles
    Search(search::SearchRoles),
    /// Show details of roles, from the installed copy and from a Galaxy server
    Info(search::Info),
    /// Import a role from a GitHub repository into a Galaxy server
    Import(search::Import),
    /// Manage integrations that make a Galaxy server import a role after a CI build, such as on
    /// Travis CI
    Setup(server_roles::Setup),
}

impl Galaxy {
    pub(super) fn run(&self) -> CommandResult {
        match &self.command {
            Command::Collection { command } => match command {
                CollectionCommand::Install(command) => command.run(),
                CollectionCommand::List(command) => command.run(),
                CollectionCommand::Init(command) => command.run(),
                CollectionCommand::Build(command) => command.run(),
                CollectionCommand::Publish(command) => command.run(),
                CollectionCommand::Verify(command) => command.run(),
                CollectionCommand::Download(command) => command.run(),
            },
            Command::Role { command } => command.run(false),
            Command::Plain(command) => command.run(true),
        }
    }
}

impl RoleCommand {
    /// Runs a role subcommand. `is_implicit_role` is true if the word `role` was left out; `install
    /// -r` then installs collections too.
    fn run(&self, is_implicit_role: bool) -> CommandResult {
        match self {
            RoleCommand::Install(command) => command.run(is_implicit_role),
            RoleCommand::List(command) => command.run(),
            RoleCommand::Init(command) => command.run(),
            RoleCommand::Remove(command) => command.run(),
            RoleCommand::Search(command) => command.run(),
            RoleCommand::Info(command) => command.run(),
            RoleCommand::Import(command) => command.run(),
            RoleCommand::Delete(command) => command.run(),
            RoleCommand::Setup(command) => command.run(),
        }
    }
}
