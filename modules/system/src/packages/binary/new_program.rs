//! Checks a new program on the host, and installs it.

use super::format::{Interpreter, Platform};
use super::version::{Reported, VersionCheck};
use super::{Args, source_label};
use host::clients::http::without_credentials;
use host::files::content::large_content::LargeContent;
use host::files::{Content, DesiredPath, FileKind, Mode};
use host::{Command, Host};
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::{Path, PathBuf};
use std::time::Duration;

const LOADER_TIMEOUT: Duration = Duration::from_secs(20);

/// A program that is about to be installed.
pub(super) struct NewProgram<'a> {
    pub(super) args: &'a Args,
    pub(super) path: &'a Path,
    pub(super) content: LargeContent,
    pub(super) desired: DesiredPath,
}

impl NewProgram<'_> {
    /// Arranges for a symlink at the destination to be replaced, unless it leads to this program.
    /// Its target may belong to a package or to another release.
    pub(super) fn spare_link_target(&mut self, host: &mut Host) -> Result<(), ModuleError> {
        let Some(target) = host.files().stat(self.path)?.and_then(|stat| stat.target) else {
            return Ok(());
        };
        let old = host.files().stat_followed(self.path)?;
        if old.is_some_and(|old| old.kind == FileKind::File)
            && host.files().read_large(self.path)?.as_ref() == Some(&self.content)
        {
            return Ok(());
        }
        self.desired.follow = false;
        host.warn(format!(
            "the program replaces the symlink {}. To replace its target {} instead, set `path` to that",
            self.path.display(),
            target.display()
        ));
        Ok(())
    }

    /// Writes the program, and returns the path of the backup, if any.
    pub(super) fn install(&self, host: &mut Host) -> Result<Option<PathBuf>, ModuleError> {
        crate::files::edit::lineinfile::create_parents(host, self.path)?;
        let content = Content::of(self.content.clone());
        host.write_file(self.path, content, self.desired.clone(), self.args.backup, None)
    }

    /// Fails unless the program suits the host and has the task's version. `installed` is what the
    /// program at the destination reports.
    pub(super) fn check(
        &self,
        host: &mut Host,
        version: Option<&VersionCheck<'_>>,
        installed: Option<Reported>,
    ) -> Result<(), ModuleError> {
        // A JAR file or a plugin is loaded by another program.
        if version.is_none()
            && matches!(self.desired.mode, Some(Mode::Bits(bits) | Mode::Decimal { meant: bits, .. }) if bits & 0o111 == 0)
        {
            return Ok(());
        }
        let platform = Platform::of_host();
        let interpreter = platform.inspect(&self.content).map_err(|kind| {
            let failure = Failure::new(format!("{} is {kind}", self.label())).hint(format!(
                "the host needs a program for {platform}. To install any other file, set `mode: \"0644\"`"
            ));
            self.source_error(host, failure)
        })?;
        let old = host.files().stat_followed(self.path)?.filter(|old| old.kind == FileKind::File);
        let is_installed = old.as_ref().is_some_and(|old| old.size == self.content.len() as u64)
            && host.files().read_large(self.path)?.as_ref() == Some(&self.content);
        let replaces_program = old.is_some() && !is_installed;
        if let Some(interpreter) = &interpreter {
            self.check_interpreter(host, interpreter, replaces_program)?;
        }
        if let (Some(version), Some(installed)) = (version, installed)
            && is_installed
            && old.is_some_and(|old| old.mode & 0o111 != 0)
        {
            let result = self.check_version(host, version, installed);
            return result.map_err(|failure| host.defer_failure(failure));
        }
        let loader = match interpreter {
            Some(Interpreter::Loader(loader)) if replaces_program => Some(loader),
            _ => None,
        };
        if !host.is_live() || version.is_none() && loader.is_none() {
            return Ok(());
        }
        if host.is_restricted_to_review() {
            // Run nothing that the reviewed plan did not show.
            host.check_by_dry_run("binary", |host| self.install(host).map(|_| Outcome::new()))?;
        }
        let staged = host.files().stage_program(self.path, &self.content)?;
        if let Some(loader) = loader {
            self.check_libraries(host, &loader, staged.path())?;
        }
        if let Some(version) = version {
            let reported = version.run(host, staged.path());
            self.check_version(host, version, reported)?;
        }
        Ok(())
    }

    /// Fails if the host lacks the program's interpreter. A new script only gets a warning, because
    /// a later task may install its interpreter.
    fn check_interpreter(
        &self,
        host: &mut Host,
        interpreter: &Interpreter,
        replaces_program: bool,
    ) -> Result<(), ModuleError> {
        let (Interpreter::Script(needed) | Interpreter::Loader(needed)) = interpreter;
        // A plan cannot tell whether an earlier task installs the interpreter; the apply can.
        let is_missing = if host.is_live() {
            host.files().stat_followed(needed)?.is_none()
        } else {
            host.files().remains_missing(needed)?
        };
        if !is_missing {
            return Ok(());
        }
        let message = format!("{} needs {}, which the host lacks", self.label(), needed.display());
        if matches!(interpreter, Interpreter::Script(_)) && !replaces_program {
            host.warn(message);
            return Ok(());
        }
        let hint = "install that first, or use a build for this host's distribution";
        Err(host.defer_failure(Failure::new(message).hint(hint)))
    }

    /// Fails if the dynamic loader can link the installed program but not the new one. If it can
    /// link neither, their service probably sets a library path.
    fn check_libraries(
        &self,
        host: &mut Host,
        loader: &Path,
        staged: &Path,
    ) -> Result<(), ModuleError> {
        let list_libraries = |host: &mut Host, loader: &Path, program: &Path| {
            let argv =
                [loader, Path::new("--list"), program].map(|word| word.display().to_string());
            host.query(&Command { timeout: Some(LOADER_TIMEOUT), ..Command::new(argv) })
        };
        let new = list_libraries(host, loader, staged)?;
        if new.success() {
            return Ok(());
        }
        let installed = host.files().resolve_symlinks(self.path)?;
        let old_format =
            host.files().read_large(&installed)?.map(|old| Platform::of_host().inspect(&old));
        let old_works = match old_format {
            Some(Ok(Some(Interpreter::Loader(loader)))) => {
                host.files().stat_followed(&loader)?.is_some()
                    && list_libraries(host, &loader, &installed)?.success()
            }
            Some(Ok(_)) => true,
            Some(Err(_)) | None => false,
        };
        if !old_works {
            return Ok(());
        }
        let reason = new.stderr_text().replace(&format!("{}: ", staged.display()), "");
        Err(Failure::new(format!("{} cannot run on this host: {}", self.label(), reason.trim()))
            .hint("install its libraries first, or use a build for this host's distribution")
            .into())
    }

    fn check_version(
        &self,
        host: &mut Host,
        version: &VersionCheck<'_>,
        reported: Reported,
    ) -> Result<(), Failure> {
        let (label, wanted) = (self.label(), version.wanted);
        let message = match reported {
            Reported::Wanted => return Ok(()),
            Reported::Ambiguous(first) => {
                host.warn(format!(
                    "{label} prints the version {first} before {wanted}. Set `version_regex` to select the program's own version"
                ));
                return Ok(());
            }
            Reported::Other(other) => format!("{label} reports version {other}, not {wanted}"),
            Reported::Nothing(why) => format!("{label} does not report version {wanted}: {why}"),
        };
        Err(Failure::new(message)
            .hint("check the source, `version`, `version_command` and `version_regex`"))
    }

    /// Converts a failure that is due to the source. Earlier tasks may still change a source that
    /// is not on the controller.
    fn source_error(&self, host: &Host, failure: Failure) -> ModuleError {
        if self.args.blob.is_some() { failure.into() } else { host.defer_failure(failure) }
    }

    fn label(&self) -> String {
        without_credentials(source_label(self.args))
    }
}
