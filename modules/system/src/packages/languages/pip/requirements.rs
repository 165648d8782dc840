//! Reads pip's requirements files.

use super::Spec;
use super::options::split_option;
use host::Host;
use protocol::outcome::ModuleError;
use std::path::Path;

/// Ends the recursion if files include each other.
const MAX_INCLUDE_DEPTH: usize = 16;

/// The content of a requirements file and of the files that it includes.
#[derive(Default)]
pub(super) struct Requirements {
    pub(super) specs: Vec<Spec>,
    pub(super) option_words: Vec<String>,
}

pub(super) fn read(path: &Path, host: &mut Host) -> Result<Requirements, ModuleError> {
    let mut requirements = Requirements::default();
    requirements.include(path, 0, host)?;
    Ok(requirements)
}

impl Requirements {
    fn include(&mut self, path: &Path, depth: usize, host: &mut Host) -> Result<(), ModuleError> {
        if depth > MAX_INCLUDE_DEPTH {
            return Err(ModuleError::failed(format!(
                "the requirements file {} includes itself",
                path.display()
            )));
        }
        let Some(content) = host.files().read(path)? else {
            return Err(ModuleError::failed(format!(
                "there is no requirements file {} on the host",
                path.display()
            )));
        };
        let text = String::from_utf8_lossy(&content);
        let lines: Vec<&str> =
            text.lines().filter(|line| !line.trim_start().starts_with('#')).collect();
        for line in lines.join("\n").replace("\\\n", "").lines() {
            let line = line.split(" #").next().unwrap_or(line).trim();
            let mut words = line.split_whitespace();
            let Some((option, attached_value)) = words.next().map(split_option) else { continue };
            match (option, attached_value.or_else(|| words.next())) {
                ("-r" | "--requirement", Some(file)) if !file.contains([':', '$', '"', '\'']) => {
                    self.include(&path.with_file_name(file), depth + 1, host)?;
                }
                // These have no name, so they never count as satisfied.
                ("-r" | "--requirement" | "-e" | "--editable", _) => {
                    self.specs.push(Spec::parse(line))
                }
                _ if line.starts_with('-') => {
                    self.option_words.extend(line.split_whitespace().map(String::from))
                }
                // Options such as `--hash` may follow the requirement.
                _ => self.specs.push(Spec::parse(line.split(" --").next().unwrap_or(line))),
            }
        }
        Ok(())
    }
}
