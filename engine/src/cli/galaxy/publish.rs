//! `collection publish`: uploads an archive to a Galaxy server.

use super::requirements::ServerOptions;
use crate::cli::exit::CommandResult;
use crate::cli::setup::config::Config;
use galaxy::fetch;
use galaxy::lock::Locked;
use galaxy::package::Package;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use std::path::PathBuf;
use std::time::Duration;
use terminal::output::print;

/// `ansible-galaxy collection publish`.
#[derive(Debug, clap::Args)]
pub(super) struct Publish {
    /// Archive created by `collection build`
    #[arg(value_name = "ARCHIVE")]
    archive: PathBuf,
    /// Exit after the upload, without waiting for the server to import the collection
    #[arg(long)]
    no_wait: bool,
    /// Seconds to wait for the import; 0 waits indefinitely
    #[arg(long, value_name = "SECONDS", default_value = "0")]
    import_timeout: u64,
    #[command(flatten)]
    servers: ServerOptions,
}

impl Publish {
    pub(super) fn run(&self) -> CommandResult {
        let bytes = fetch::read_archive(&self.archive)?;
        let lock_entry = Locked {
            how: "file".into(),
            source: self.archive.display().to_string(),
            ..Locked::default()
        };
        // Validate the archive first: one that cannot be installed must not be published.
        let package = Package::from_collection_archive(lock_entry, bytes.clone())?;
        let servers = self.servers.clients(&Config::read())?;
        let api = servers
            .first()
            .ok_or_else(|| vec![Diagnostic::input("no galaxy server is configured")])?;
        let name =
            format!("{} {}", package.locked.name, package.locked.version.unwrap_or_default());
        let file = self
            .archive
            .file_name()
            .map(|name| name.to_string_lossy().into_owned())
            .unwrap_or_default();
        let task = api.publish(&file, &bytes)?;
        match task.filter(|_| !self.no_wait) {
            Some(task) => {
                let limit =
                    (self.import_timeout > 0).then(|| Duration::from_secs(self.import_timeout));
                api.wait_for_import(&task, limit)?;
                print(&format!("{name} was published to {}\n", api.server.name));
            }
            None => print(&format!(
                "{name} was sent to {}, which is now importing it\n",
                api.server.name
            )),
        }
        Ok(EXIT_DONE)
    }
}
