//! Passes data of any size through a program.

use crate::state_files::private_directory::PrivateDirectory;
use crate::{Command, Host};
use protocol::outcome::ModuleError;
use std::fs::File;

impl Host {
    /// Runs a program with one option on `input`, and returns its output. Files carry the data, because
    /// captured output has a limit.
    pub fn filter(
        &mut self,
        [program, option]: [&str; 2],
        input: &[u8],
    ) -> Result<File, ModuleError> {
        if !self.has_program(program) {
            let hint = format!("install the package `{program}`");
            return Err(self.missing_program_error(program, &hint));
        }
        let failed = |error| ModuleError::failed(format!("cannot run {program}: {error}"));
        let directory = PrivateDirectory::on_disk()?;
        std::fs::write(directory.path().join("input"), input).map_err(failed)?;
        let command = Command {
            cwd: Some(directory.path().to_owned()),
            ..Command::new(["sh", "-c", r#"exec "$0" "$1" <input >output"#, program, option])
        };
        self.query(&command)?.require_success(&format!("{program} failed"))?;
        File::open(directory.path().join("output")).map_err(failed)
    }
}
