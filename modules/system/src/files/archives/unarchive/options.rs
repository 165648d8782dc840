//! The options of tar and unzip in `extra_opts`. They are implemented here, because a plan cannot
//! run these programs.

use super::name_pattern::{MatchOptions, NamePattern};
use super::transform::Transform;
use protocol::outcome::{Failure, ModuleError};

/// Options that only affect output or compression, or that request the default behaviour.
const IGNORED_OPTIONS: &str = "-v --verbose -q -qq -z --gzip --gunzip -J --xz --bzip2 --zstd --lzip --lzop -Z -S --sparse -a --auto-compress -x --extract --overwrite \
    --show-transformed-names --show-stored-names --overwrite-dir --no-acls \
    --no-xattrs --no-selinux --delay-directory-restore --force-local";

/// Options that take a value. tar ignores `--owner`, `--group` and `--mode` when it extracts. The
/// program of `-I` is not needed, because the content shows its compression.
const OPTIONS_WITH_VALUE: &str = "--strip-components --strip --transform --xform --exclude --add-file --owner --group --mode --warning \
    -I --use-compress-program";

#[derive(Debug, Default)]
pub(super) struct Options {
    /// The members to extract; all if there are none. Each must be in the archive.
    pub(super) members: Vec<NamePattern>,
    pub(super) excluded: Vec<NamePattern>,
    /// The matching options as they are after the last option. They apply to the arguments
    /// `include` and `exclude`.
    pub(super) matching: MatchOptions,
    pub(super) transforms: Vec<Transform>,
    pub(super) strip_components: usize,
    /// The directory of `--one-top-level`.
    pub(super) top_level: Option<String>,
    /// unzip's `-j`.
    pub(super) flatten: bool,
    pub(super) skip_existing: bool,
    pub(super) keep_newer: bool,
    pub(super) keep_directory_symlinks: bool,
    pub(super) keep_directory_attributes: bool,
    pub(super) ignore_owner: bool,
    pub(super) same_owner: bool,
    pub(super) numeric_owner: bool,
    pub(super) apply_umask: bool,
    pub(super) ignore_times: bool,
    pub(super) is_zip: bool,
}

impl Options {
    /// Parses `extra_opts` for the archive called `archive_name`.
    pub(super) fn parse(
        extra_opts: &[String],
        is_zip: bool,
        archive_name: &str,
    ) -> Result<Options, ModuleError> {
        // tar keeps an archive's permissions only for root.
        let apply_umask = !is_zip && !rustix::process::geteuid().is_root();
        let mut options = Options { apply_umask, is_zip, ..Options::default() };
        let mut words = extra_opts
            .iter()
            .flat_map(|option| split_words(option))
            .filter(|word| !word.is_empty());
        while let Some(word) = words.next() {
            let (name, value) =
                word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value)));
            if word.len() > 2 && word.starts_with("-I") {
                continue;
            }
            if !word.starts_with('-') {
                options.members.push(NamePattern::for_include(word, options.matching));
            } else if is_listed(OPTIONS_WITH_VALUE, name) {
                let missing =
                    || ModuleError::failed(format!("{name} in `extra_opts` needs a value"));
                options.set_value(name, value.or_else(|| words.next()).ok_or_else(missing)?)?;
            } else if name == "--one-top-level" {
                options.top_level = Some(
                    value
                        .unwrap_or_else(|| base_name(archive_name))
                        .trim_end_matches('/')
                        .to_owned(),
                );
            } else {
                options.set_flag(word, is_zip)?;
            }
        }
        Ok(options)
    }

    fn set_value(&mut self, name: &str, value: &str) -> Result<(), ModuleError> {
        match name {
            "--strip-components" | "--strip" => {
                self.strip_components = value.parse().map_err(|_| {
                    ModuleError::failed(format!("{name} in `extra_opts` needs a number"))
                })?;
            }
            "--transform" | "--xform" => {
                let invalid = |reason| {
                    ModuleError::failed(format!(
                        "the expression `{value}` of {name} in `extra_opts` is invalid: {reason}"
                    ))
                };
                self.transforms.extend(Transform::parse_all(value).map_err(invalid)?);
            }
            "--exclude" => self.excluded.push(NamePattern::for_exclude(value, self.matching)),
            "--add-file" => self.members.push(NamePattern::for_include(value, self.matching)),
            _ => {}
        }
        Ok(())
    }

    fn set_flag(&mut self, flag: &str, is_zip: bool) -> Result<(), ModuleError> {
        match (flag, is_zip) {
            ("-j", true) => self.flatten = true,
            ("-j", false) | ("-o", true) => {}
            ("-n", true) | ("--skip-old-files" | "--keep-old-files" | "-k", _) => {
                self.skip_existing = true
            }
            ("-C", true) | ("--ignore-case", _) => self.matching.ignore_case = true,
            ("--no-ignore-case", _) => self.matching.ignore_case = false,
            ("--wildcards" | "--no-wildcards", _) => {
                self.matching.wildcards = Some(flag == "--wildcards")
            }
            ("--anchored" | "--no-anchored", _) => {
                self.matching.anchored = Some(flag == "--anchored")
            }
            ("--wildcards-match-slash", _) => self.matching.wildcards_stop_at_slash = false,
            ("--no-wildcards-match-slash", _) => self.matching.wildcards_stop_at_slash = true,
            ("--keep-newer-files", _) => self.keep_newer = true,
            ("--keep-directory-symlink", _) => self.keep_directory_symlinks = true,
            ("--no-overwrite-dir", _) => self.keep_directory_attributes = true,
            ("--no-same-owner" | "-o", _) => self.ignore_owner = true,
            ("--same-owner", _) => self.same_owner = true,
            ("--numeric-owner", _) => self.numeric_owner = true,
            ("--no-same-permissions", _) => self.apply_umask = true,
            ("-p" | "--preserve-permissions" | "--same-permissions", _) => self.apply_umask = false,
            ("--touch" | "-m", _) => self.ignore_times = true,
            // unzip's `-x` begins a list of exclusions, and its `-a` converts line endings.
            _ if is_listed(IGNORED_OPTIONS, flag) && !(is_zip && matches!(flag, "-x" | "-a")) => {}
            _ => {
                let failure =
                    Failure::new(format!("the option {flag} in `extra_opts` is not supported"));
                return Err(failure
                    .hint("`engine modules unarchive` lists the supported options; for others, run tar with `command`")
                    .into());
            }
        }
        Ok(())
    }
}

/// Returns true if the whitespace-separated `list` contains `option`.
fn is_listed(list: &str, option: &str) -> bool {
    list.split_whitespace().any(|listed| listed == option)
}

/// Splits an item such as `--strip-components 1`. Names, patterns and expressions keep their
/// spaces.
fn split_words(item: &str) -> Vec<&str> {
    let name = item.split(['=', ' ']).next().unwrap_or_default();
    let takes_text = is_listed(
        "--transform --xform --exclude --add-file --one-top-level -I --use-compress-program",
        name,
    );
    match item[name.len()..].strip_prefix(' ') {
        Some(value) if takes_text => vec![name, value],
        _ if takes_text || !item.starts_with('-') => vec![item],
        _ => item.split_whitespace().collect(),
    }
}

/// Returns the file name of an archive without its extensions: `tool-1.2` for
/// `/tmp/tool-1.2.tar.gz`.
fn base_name(archive: &str) -> &str {
    let name = archive.rsplit('/').next().unwrap_or(archive);
    let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
    stem.strip_suffix(".tar").unwrap_or(stem)
}
