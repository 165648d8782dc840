//! Apt's sources as a whole: whether apt can read them, and which of them a playbook still wants.

use super::Packages;
use crate::Command;
use crate::notes::{read_note, write_note};
use crate::state_files::private_directory::{PrivateDirectory, write_private_executable};
use protocol::outcome::{Failure, ModuleError};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The main list of one-line sources.
pub const SOURCES_LIST: &str = "/etc/apt/sources.list";
/// The directory of the other lists.
pub const SOURCES_DIR: &str = "/etc/apt/sources.list.d";

/// The one-line sources that this run's tasks have declared.
#[derive(Default)]
struct DeclaredSources {
    present: BTreeSet<String>,
    absent: BTreeSet<String>,
}

impl Packages<'_> {
    /// Fails if apt can read its sources now, but could not if `file` had this content. One
    /// malformed entry, or two keys for one repository, stop every use of apt.
    pub fn require_readable_sources(
        &mut self,
        file: &Path,
        content: &[u8],
    ) -> Result<(), ModuleError> {
        if !self.host.has_program("apt-get") {
            return Ok(());
        }
        let mut files = match self.read_sources() {
            // The apply checks what a plan cannot know.
            Err(ModuleError::Unknown(_)) => return Ok(()),
            files => files?,
        };
        let before = files.clone();
        files.insert(file.to_owned(), content.to_vec());
        if files == before {
            return Ok(());
        }
        let Some(errors) = self.source_errors(&files)? else { return Ok(()) };
        // The task may be one of several that repair the sources.
        if self.source_errors(&before)?.is_some() {
            return Ok(());
        }
        let failure = Failure::new(format!(
            "apt could not read its sources with this {}: {errors}",
            file.display()
        ));
        let hint =
            "if another file lists the same repository, remove that entry in an earlier task";
        Err(self.host.defer_failure(failure.hint(hint)))
    }

    /// Reads the files that list sources, as a plan's earlier tasks leave them.
    fn read_sources(&mut self) -> Result<BTreeMap<PathBuf, Vec<u8>>, ModuleError> {
        let names = self.host.files().list(Path::new(SOURCES_DIR))?.unwrap_or_default();
        let names =
            names.into_iter().filter(|name| name.ends_with(".list") || name.ends_with(".sources"));
        let mut files = BTreeMap::new();
        for path in names.map(|name| Path::new(SOURCES_DIR).join(name)).chain([SOURCES_LIST.into()])
        {
            files.extend(self.host.files().read(&path)?.map(|content| (path, content)));
        }
        Ok(files)
    }

    /// Lets apt parse copies of `files`. Returns its errors, or `None` if it accepts them.
    fn source_errors(
        &mut self,
        files: &BTreeMap<PathBuf, Vec<u8>>,
    ) -> Result<Option<String>, ModuleError> {
        let (main, parts) = (PrivateDirectory::new()?, PrivateDirectory::new()?);
        for (path, content) in files {
            let directory = if path == Path::new(SOURCES_LIST) { &main } else { &parts };
            write_private_executable(
                &directory.path().join(path.file_name().unwrap_or_default()),
                content,
            )?;
        }
        let (main, parts) = (main.path().display().to_string(), parts.path().display().to_string());
        let mut command = Command::new(["apt-get", "indextargets", "--no-release-info"]);
        command.argv.extend([
            format!("-oDir::Etc::SourceList={main}/sources.list"),
            format!("-oDir::Etc::SourceParts={parts}"),
        ]);
        let output = self.host.query(&command)?;
        let errors = output.stderr_text().replace(&main, "/etc/apt").replace(&parts, SOURCES_DIR);
        Ok((!output.success()).then(|| errors.trim().replace('\n', " ")))
    }

    /// Records that a task wants the one-line source `line`. `covers` returns true for an unwanted
    /// source whose removal would include this line.
    ///
    /// Playbooks remove a source in its old form and then add it with `signed-by`. A note on that
    /// pair lets the next run's removal, which comes first, leave the new form alone.
    pub fn declare_source(&mut self, line: &str, covers: impl Fn(&str) -> bool) {
        let declared = self.host.memory.agent.get_or_default::<DeclaredSources>();
        declared.present.insert(line.to_owned());
        let removals: Vec<String> =
            declared.absent.iter().filter(|it| covers(it)).cloned().collect();
        for removal in removals {
            write_note(self.host, &pair_subject(&removal, line), Some(String::new()));
        }
    }

    /// Records that a task removes the one-line source `removal`.
    pub fn declare_absent_source(&mut self, removal: &str) {
        self.host
            .memory
            .agent
            .get_or_default::<DeclaredSources>()
            .absent
            .insert(removal.to_owned());
    }

    /// Returns true if a playbook that removes the source `removal` also wants `line`.
    pub fn is_source_wanted(&mut self, removal: &str, line: &str) -> bool {
        self.host.memory.agent.get::<DeclaredSources>().is_some_and(|it| it.present.contains(line))
            || read_note(self.host, &pair_subject(removal, line)).is_some()
    }
}

fn pair_subject(removal: &str, line: &str) -> String {
    format!("apt source {removal}\n{line}")
}
