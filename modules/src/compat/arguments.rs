//! The released `Args` structs of the modules that have since gained choices. Callers match the
//! released enums exhaustively, so those never change. The modules use private types instead.

pub(crate) mod archive {
    use std::path::PathBuf;

    protocol::choices! { pub enum Format { Bz2 = "bz2", Gz = "gz", Tar = "tar", Xz = "xz", Zip = "zip" } }

    contract::arguments! {
        pub struct Args {
            /// The paths or glob patterns to archive.
            path: Vec<PathBuf>,
            /// The archive to create. Required for directories and multiple files. For a single file,
            /// defaults to its path with `format` appended as an extension.
            dest: Option<PathBuf>,
            /// The archive or compression format.
            format: Format = Format::Gz,
            /// Paths or glob patterns to remove from the list in `path`.
            exclude_path: Vec<PathBuf> = Vec::new(),
            /// Glob patterns for member names to leave out of the archive.
            exclusion_patterns: Vec<String> = Vec::new(),
            /// If true, put a single file in an archive instead of only compressing it.
            force_archive: bool = false,
            /// If true, delete the source files after archiving them. Excluded files are kept.
            remove: bool = false,
        } with file attributes
    }
}
