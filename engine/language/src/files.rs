//! File access on the controller: reads the user's input files and writes output files.

mod build_output;
pub mod checkout;
pub(crate) mod encrypted;
pub mod file_cache;
pub mod inputs;
pub mod output;
pub mod pinned;
pub mod planned;
pub mod project;
mod read;
pub mod trust;
pub mod write;

pub use read::{file_read_error, format_path_list, similar_file_name};

/// Returns this program's cache directory on the controller: `engine` in `$XDG_CACHE_HOME`, or else
/// in `~/.cache`.
pub fn user_cache_dir() -> Option<std::path::PathBuf> {
    let variable = |name: &str| {
        std::env::var_os(name).filter(|value| !value.is_empty()).map(std::path::PathBuf::from)
    };
    let base = variable("XDG_CACHE_HOME")
        .filter(|path| path.is_absolute())
        .or_else(|| variable("HOME").map(|home| home.join(".cache")));
    base.map(|base| base.join("engine"))
}
