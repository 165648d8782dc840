//! `engine install`, and `engine galaxy`, which is also `ansible-galaxy`: installs, lists, makes and publishes roles and collections.

mod build;
mod download;
mod init;
mod install;
mod list;
mod publish;
mod requirements;
mod search;
mod server_roles;
mod skeleton;
mod verify;

use super::exit::Done;
pub(super) use requirements::{Install, places};

/// Install, list, make and publish roles and collections, as `ansible-galaxy` does
#[derive(Debug, clap::Args)]
pub(super) struct Galaxy {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Collections
    Collection {
        #[command(subcommand)]
        command: CollectionCommand,
    },
    /// Roles
    Role {
        #[command(subcommand)]
        command: RoleCommand,
    },
    /// Without a word for the kind, roles are meant; `install -r` takes both out of a file.
    #[command(flatten)]
    Plain(RoleCommand),
}

#[derive(Debug, clap::Subcommand)]
enum CollectionCommand {
    /// Install collections by name, address, file or folder, or those of a file of requirements
    Install(install::Collections),
    /// List installed collections
    List(list::Collections),
    /// Make the folder of a new collection
    Init(init::Collection),
    /// Build the archive of a collection from its sources
    Build(build::Build),
    /// Publish an archive to a Galaxy server
    Publish(publish::Publish),
    /// Compare installed collections with those of their server
    Verify(verify::Verify),
    /// Download archives with their dependencies, for machines that reach no server
    Download(download::Download),
}

#[derive(Debug, clap::Subcommand)]
enum RoleCommand {
    /// Install roles by name, address or file, or those of a file of requirements
    Install(install::Roles),
    /// List installed roles
    List(list::Roles),
    /// Make the folder of a new role
    Init(init::Role),
    /// Remove installed roles
    Remove(list::Remove),
    /// Remove a role from a Galaxy server; its repository stays as it is
    Delete(server_roles::Delete),
    /// Look for roles on a Galaxy server
    Search(search::SearchRoles),
    /// Tell what is known of roles, here and on a Galaxy server
    Info(search::Info),
    /// Have a Galaxy server import a role from a repository of GitHub
    Import(search::Import),
    /// Have a Galaxy server hear of builds elsewhere, such as Travis CI's, and import a role after them
    Setup(server_roles::Setup),
}

impl Galaxy {
    pub(super) fn run(&self) -> Done {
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
    /// Runs a role subcommand. `plain` is true if the word `role` was left out; `install -r` then installs collections too.
    fn run(&self, plain: bool) -> Done {
        match self {
            RoleCommand::Install(command) => command.run(plain),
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
