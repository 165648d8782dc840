//! Locates a Compose project's files, as they are or as a plan leaves them.

use super::cli::Compose;
use super::{Args, last_line};
use host::Host;
use host::files::edit::temporary::write;
use host::processes::environment::PrivateDirectory;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use serde_json::Value as Json;
use std::path::{Path, PathBuf};

/// The files that Compose looks for, unless it is given others.
const DEFAULT_FILES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];

/// The inputs of Compose.
pub(super) struct Project {
    pub(super) directory: PathBuf,
    pub(super) name: Option<String>,
    pub(super) files: Vec<PathBuf>,
    pub(super) env_files: Vec<PathBuf>,
    /// Holds generated files until the task ends.
    _scratch: Option<PrivateDirectory>,
}

impl Project {
    /// Returns the project that a task describes. An inline definition is written to a private
    /// directory.
    pub(super) fn open(args: &Args, host: &mut Host) -> Result<Project, ModuleError> {
        let (directory, scratch) = match (&args.project_src, &args.definition) {
            (Some(directory), None) => (absolute(directory)?, None),
            (None, Some(_)) if args.project_name.is_none() => {
                return Err(ModuleError::failed(
                    "missing parameter(s) required by 'definition': project_name",
                ));
            }
            (None, Some(definition)) if args.files.is_empty() => {
                let scratch = PrivateDirectory::new()?;
                // JSON is valid YAML.
                let text = Value::from(definition.clone()).to_json_text();
                write(&scratch.path().join(DEFAULT_FILES[0]), text.as_bytes())?;
                (scratch.path().to_path_buf(), Some(scratch))
            }
            (None, None) => {
                return Err(ModuleError::failed(
                    "one of the following is required: definition, project_src",
                ));
            }
            (_, Some(_)) => {
                return Err(ModuleError::failed(
                    "parameters are mutually exclusive: definition|project_src, definition|files",
                ));
            }
        };
        let join_to_directory = |files: &[PathBuf]| -> Vec<PathBuf> {
            files.iter().map(|file| directory.join(file)).collect()
        };
        let (files, env_files) =
            (join_to_directory(&args.files), join_to_directory(&args.env_files));
        let project = Project {
            directory,
            name: args.project_name.clone(),
            files,
            env_files,
            _scratch: scratch,
        };
        if args.definition.is_none() {
            project.require_files(args, host)?;
        }
        Ok(project)
    }

    /// Fails if a Compose file is missing. The files are read, so that the result is unknown if a
    /// plan does not know their content.
    fn require_files(&self, args: &Args, host: &mut Host) -> Result<(), ModuleError> {
        let directory = self.directory.display();
        if host.files().stat_followed(&self.directory)?.is_none() {
            return Err(ModuleError::failed(format!("\"{directory}\" is not a directory")));
        }
        for file in self.files.iter().chain(&self.env_files) {
            if host.files().read(file)?.is_none() {
                return Err(ModuleError::failed(format!(
                    "cannot find the file {}",
                    file.display()
                )));
            }
        }
        let names = host.files().entry_names(&self.directory)?.unwrap_or_default();
        let mut has_default_file = false;
        for name in DEFAULT_FILES.into_iter().chain([".env"]) {
            if names.iter().any(|entry_name| Path::new(entry_name) == Path::new(name)) {
                host.files().read(&self.directory.join(name))?;
                has_default_file |= name != ".env";
            }
        }
        if has_default_file || !self.files.is_empty() || !args.check_files_existing {
            return Ok(());
        }
        let message = format!("\"{directory}\" does not contain {}", DEFAULT_FILES.join(" or "));
        Err(host.defer_failure(Failure::new(message)))
    }

    /// Returns the project's model: its Compose files, merged and with variables substituted.
    ///
    /// If the plan changes the project's directory, the model is built from a staged copy, and then
    /// replaces the files. A dry run in the copy itself would find different paths in every bind
    /// mount.
    pub(super) fn resolve_model(
        &mut self,
        args: &Args,
        host: &mut Host,
    ) -> Result<Json, ModuleError> {
        let inputs: Vec<PathBuf> = std::iter::once(self.directory.join(DEFAULT_FILES[0]))
            .chain(self.files.iter().chain(&self.env_files).cloned())
            .collect();
        if args.definition.is_some() {
            return self.query_model(args, host);
        }
        let stage = host.files().stage(&inputs)?;
        if inputs.iter().all(|file| stage.readable_path(file) == *file) {
            return self.query_model(args, host);
        }
        let staged_paths = |files: &[PathBuf]| -> Vec<PathBuf> {
            files.iter().map(|file| stage.readable_path(file)).collect()
        };
        let mut staged = Project {
            directory: stage
                .readable_path(&inputs[0])
                .parent()
                .unwrap_or(&self.directory)
                .to_path_buf(),
            name: self.name.clone(),
            files: staged_paths(&self.files),
            env_files: staged_paths(&self.env_files),
            _scratch: None,
        };
        let mut model = staged.query_model(args, host)?;
        if staged.name.is_none() && model["name"] == default_name(&staged.directory) {
            staged.name = Some(default_name(&self.directory));
            model = staged.query_model(args, host)?;
        }
        let scratch = PrivateDirectory::new()?;
        let file = scratch.path().join(DEFAULT_FILES[0]);
        write(&file, stage.restore_real_paths(&model.to_string()).as_bytes())?;
        // Variables such as `COMPOSE_PROFILES` apply to the dry run too.
        let mut env_files = Vec::new();
        let default_env_file = [self.directory.join(".env")];
        let sources =
            if self.env_files.is_empty() { &default_env_file[..] } else { &self.env_files[..] };
        for (index, source) in sources.iter().enumerate() {
            if let Ok(Some(content)) = host.files().read(source) {
                let copy = scratch.path().join(format!("{index}.env"));
                write(&copy, &content)?;
                env_files.push(copy);
            }
        }
        *self = Project {
            directory: scratch.path().to_path_buf(),
            name: model["name"].as_str().map(str::to_owned),
            files: vec![file],
            env_files,
            _scratch: Some(scratch),
        };
        Ok(model)
    }

    /// Returns the output of `docker compose config` for all profiles.
    fn query_model(&self, args: &Args, host: &mut Host) -> Result<Json, ModuleError> {
        let subcommand =
            ["--profile", "*", "config", "--format", "json"].map(String::from).to_vec();
        let output = host.query(&Compose::new(args, self).command(subcommand))?;
        match serde_json::from_slice(&output.stdout) {
            Ok(model) if output.success() => Ok(model),
            _ => {
                let errors = output.stderr_text();
                let failure =
                    Failure::new(format!("docker compose failed: {}", last_line(&errors)));
                Err(host.defer_failure(failure.with("rc", output.code).with("stderr", errors)))
            }
        }
    }
}

fn absolute(path: &Path) -> Result<PathBuf, ModuleError> {
    std::path::absolute(path)
        .map_err(|error| ModuleError::failed(format!("cannot resolve {}: {error}", path.display())))
}

/// Returns the project name that Compose derives from a directory.
fn default_name(directory: &Path) -> String {
    let name = directory.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    let allowed = name.chars().filter(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'));
    allowed.skip_while(|c| !c.is_ascii_alphanumeric()).collect()
}
