//! The `find` module: searches directories by name, type, age, size, content and mode.

use crate::files::stat::{Algorithm, add_owner_names, find_result_item};
use formats::python_regex::{Flags, Pattern};
use host::Host;
use host::files::{FileKind, Mode, Stat, encoding};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::wildcard;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

protocol::choices! {
    pub enum FileType { File = "file", Directory = "directory", Link = "link", Any = "any" }
}

protocol::choices! {
    pub enum AgeStamp { Atime = "atime", Ctime = "ctime", Mtime = "mtime" }
}

contract::arguments! {
    pub struct Args {
        /// The directories to search.
        paths ["name", "path"]: Vec<PathBuf>,
        /// Glob patterns, or regular expressions with `use_regex`. A file's name must match at
        /// least one.
        patterns ["pattern"]: Vec<String> = Vec::new(),
        /// Patterns for file names to exclude.
        excludes ["exclude"]: Vec<String> = Vec::new(),
        /// A regular expression that must match at the start of a line in the file.
        contains: Option<String>,
        /// If true, match `contains` against the whole file instead of line by line.
        read_whole_file: bool = false,
        /// The type of file to find.
        file_type: FileType = FileType::File,
        /// The minimum age, or the maximum if negative. In seconds, or with a unit: `s`, `m`, `h`,
        /// `d` or `w`.
        age: Option<String>,
        /// The timestamp that `age` is compared with.
        age_stamp: AgeStamp = AgeStamp::Mtime,
        /// The minimum size, or the maximum if negative. In bytes, or with a unit: `b`, `k`, `m`,
        /// `g` or `t`.
        size: Option<String>,
        /// If true, also search subdirectories.
        recurse: bool = false,
        /// If true, include files whose names begin with a dot.
        hidden: bool = false,
        /// If true, follow symlinks to directories.
        follow: bool = false,
        /// If true, return each file's `checksum`.
        get_checksum: bool = false,
        /// The hash algorithm for `checksum`.
        checksum_algorithm ["checksum", "checksum_algo"]: Algorithm = Algorithm::Sha1,
        /// If true, `patterns` and `excludes` are regular expressions.
        use_regex: bool = false,
        /// The maximum number of directory levels to search.
        depth: Option<u64>,
        /// Only return files with this mode.
        mode: Option<Mode>,
        /// If true, a file's mode must equal `mode`. If false, it must include all of the bits of
        /// `mode`.
        exact_mode: bool = true,
        /// The maximum number of files to return.
        limit: Option<u64>,
        /// The encoding of the files searched with `contains`. Defaults to UTF-8.
        encoding: Option<String>,
    }
}

contract::module! {
    name: "find", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Reads,
    resources: |task| task.resources(Kind::Directory, "{paths}"),
    doc: "Searches directories on the host and returns the matches as `files`, with the same \
          fields as `stat`.",
    examples: [r#"{"paths": "/etc", "patterns": "pass*"}"#, r#"{"paths": ["/scratch"], "file_type": "any", "recurse": true}"#],
}

/// A search's parsed filters and its results.
struct Search<'a> {
    args: &'a Args,
    patterns: Vec<NamePattern>,
    excludes: Vec<NamePattern>,
    contains: Option<Pattern>,
    /// The age limit in seconds, and whether it is an upper bound.
    age: Option<(i64, bool)>,
    /// The size limit in bytes, and whether it is an upper bound.
    size: Option<(i64, bool)>,
    now: f64,
    found: Vec<Value>,
    examined: usize,
    skipped_paths: Map,
}

enum NamePattern {
    Wildcard(String),
    Regex(Pattern),
}

impl NamePattern {
    fn matches(&self, name: &str) -> bool {
        match self {
            NamePattern::Wildcard(pattern) => wildcard::matches(pattern, name),
            NamePattern::Regex(pattern) => pattern.is_found_in(name),
        }
    }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    // Include the working directory in the cache key, because relative paths depend on it.
    let cache_key = format!("{args:?} {:?}", std::env::current_dir().ok());
    host.cached_search(cache_key, |host| host.traverse(|host| search(args, host)))
}

/// Walks the task's paths and returns the matches.
fn search(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let compile_patterns = |sources: &[String]| -> Result<Vec<NamePattern>, ModuleError> {
        let compile_name_pattern = |source: &String| match args.use_regex {
            true => Pattern::anchored_at_start(source, Flags::default())
                .map(NamePattern::Regex)
                .map_err(ModuleError::failed),
            false => Ok(NamePattern::Wildcard(source.clone())),
        };
        sources.iter().map(compile_name_pattern).collect()
    };
    let contains = args.contains.as_ref().map(|source| {
        let compile = if args.read_whole_file { Pattern::new } else { Pattern::anchored_at_start };
        compile(source, Flags::default())
    });
    let mut search = Search {
        args,
        patterns: compile_patterns(&args.patterns)?,
        excludes: compile_patterns(&args.excludes)?,
        contains: contains.transpose().map_err(ModuleError::failed)?,
        age: parse_bound(
            args.age.as_deref(),
            "age",
            &[('s', 1), ('m', 60), ('h', 3600), ('d', 86_400), ('w', 604_800)],
        )?,
        size: parse_bound(
            args.size.as_deref(),
            "size",
            &[('b', 1), ('k', 1 << 10), ('m', 1 << 20), ('g', 1 << 30), ('t', 1 << 40)],
        )?,
        now: SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64(),
        found: Vec::new(),
        examined: 0,
        skipped_paths: Map::default(),
    };
    for path in &args.paths {
        match host.files().stat_followed(path)? {
            Some(stat) if stat.kind == FileKind::Directory => {
                match search.search_directory(host, path, 1)? {
                    Ok(()) => {}
                    Err(reason) => search.skip(host, path, reason),
                }
            }
            _ => {
                let reason = format!("'{}' is not a directory", path.display());
                search.skip(host, path, reason);
            }
        }
    }
    let message = if search.skipped_paths.is_empty() {
        "All paths examined"
    } else {
        "Not all paths examined, check warnings for details"
    };
    let matched = search.found.len();
    Ok(Outcome::new()
        .with("files", Value::list(search.found))
        .with("matched", matched)
        .with("examined", search.examined)
        .with("skipped_paths", search.skipped_paths)
        .with("msg", message))
}

/// Parses `age` or `size` into seconds or bytes, and whether a leading minus makes it an upper
/// bound. `None` if not given or empty.
fn parse_bound(
    text: Option<&str>,
    argument_name: &str,
    units: &[(char, i64)],
) -> Result<Option<(i64, bool)>, ModuleError> {
    let Some(text) = text.map(str::trim).filter(|text| !text.is_empty()) else {
        return Ok(None);
    };
    let (negative, rest) = text.strip_prefix('-').map_or((false, text), |rest| (true, rest));
    let lower = rest.to_ascii_lowercase();
    let unit = units.iter().find(|(unit, _)| lower.ends_with(*unit));
    let digits = unit.map_or(lower.as_str(), |_| &lower[..lower.len() - 1]);
    let number: i64 = digits.parse().map_err(|_| {
        ModuleError::failed(format!(
            "failed to process {argument_name}: {text:?} is not a number with a unit"
        ))
    })?;
    Ok(Some((number.saturating_mul(unit.map_or(1, |(_, factor)| *factor)), negative)))
}

impl Search<'_> {
    /// Returns true if `limit` files have been found.
    fn limit_reached(&self) -> bool {
        self.args.limit.is_some_and(|limit| self.found.len() as u64 >= limit)
    }

    /// Records a skipped path and warns with the reason.
    fn skip(&mut self, host: &mut Host, path: &Path, reason: String) {
        host.warn(format!("Skipped '{}' path due to this access issue: {reason}", path.display()));
        self.skipped_paths.insert(Value::str(path.display().to_string()), reason.into());
    }

    /// Searches a directory. The inner error says why the search of this whole path was abandoned.
    fn search_directory(
        &mut self,
        host: &mut Host,
        dir: &Path,
        level: u64,
    ) -> Result<Result<(), String>, ModuleError> {
        let mut subdirectories = Vec::new();
        host.files().require_known_entries(dir)?;
        let names = match host.files().entry_names(dir) {
            Ok(names) => names.unwrap_or_default(),
            Err(ModuleError::Failed(failure)) => {
                self.skip(host, dir, failure.message);
                return Ok(Ok(()));
            }
            Err(unknown) => return Err(unknown),
        };
        // Entries beyond `depth` are only counted.
        if self.args.depth.is_some_and(|depth| level > depth) {
            self.examined += names.len();
            return Ok(Ok(()));
        }
        for name in names {
            let path = dir.join(&name);
            let name = name.to_string_lossy();
            let Some(stat) = host.files().stat(&path)? else { continue };
            self.examined += 1;
            let followed = if self.args.follow { host.files().stat_followed(&path)? } else { None };
            if stat.kind == FileKind::Directory
                || followed.as_ref().is_some_and(|f| f.kind == FileKind::Directory)
            {
                subdirectories.push(path.clone());
            }
            if self.limit_reached() || name.starts_with('.') && !self.args.hidden {
                continue;
            }
            match self.passes_filters(host, &name, &path, &stat)? {
                Ok(true) => self.add_match(host, &path, &stat)?,
                Ok(false) => {}
                Err(reason) => return Ok(Err(reason)),
            }
        }
        for path in subdirectories.into_iter().filter(|_| self.args.recurse && level < 200) {
            if let Err(reason) = self.search_directory(host, &path, level + 1)? {
                return Ok(Err(reason));
            }
        }
        Ok(Ok(()))
    }

    /// Returns true if the entry passes all the task's filters. The inner error says why `contains`
    /// could not be checked.
    fn passes_filters(
        &self,
        host: &mut Host,
        name: &str,
        path: &Path,
        stat: &Stat,
    ) -> Result<Result<bool, String>, ModuleError> {
        let type_matches = match self.args.file_type {
            FileType::Any => true,
            FileType::File => stat.kind == FileKind::File,
            FileType::Directory => stat.kind == FileKind::Directory,
            FileType::Link => stat.kind == FileKind::Link,
        };
        let time = match self.args.age_stamp {
            AgeStamp::Atime => stat.times.0,
            AgeStamp::Mtime => stat.times.1,
            AgeStamp::Ctime => stat.times.2,
        };
        let is_within_bound = |value: f64, bound: Option<(i64, bool)>| match bound {
            Some((bound, true)) => value <= bound as f64,
            Some((bound, false)) => value >= bound as f64,
            None => true,
        };
        let mode_matches = match (&self.args.mode, self.args.exact_mode) {
            (None, _) => true,
            (Some(mode), exact) => {
                let bits = mode.apply(0, stat.kind == FileKind::Directory, 0);
                if exact { stat.mode == bits } else { stat.mode & bits == bits }
            }
        };
        // As in Ansible, the size and content filters only apply to regular files.
        let is_file = stat.kind == FileKind::File;
        let passes = type_matches
            && mode_matches
            && (self.patterns.is_empty()
                || self.patterns.iter().any(|pattern| pattern.matches(name)))
            && !self.excludes.iter().any(|pattern| pattern.matches(name))
            && is_within_bound(self.now - time, self.age)
            && (!is_file || is_within_bound(stat.size as f64, self.size));
        if passes && is_file { self.content_matches(host, path) } else { Ok(Ok(passes)) }
    }

    /// Returns true if the file matches `contains`, or if `contains` is not set. The inner error
    /// says why the file could not be decoded.
    fn content_matches(
        &self,
        host: &mut Host,
        path: &Path,
    ) -> Result<Result<bool, String>, ModuleError> {
        let Some(pattern) = &self.contains else { return Ok(Ok(true)) };
        let bytes = host.files().read_large(path)?.unwrap_or_default();
        let text = match &self.args.encoding {
            None => match str::from_utf8(&bytes) {
                Ok(text) => std::borrow::Cow::Borrowed(text),
                Err(_) => {
                    return Ok(Err(format!(
                        "Failed to decode the file '{}' with encoding: UTF-8 (Python default)",
                        path.display()
                    )));
                }
            },
            Some(name) => match encoding::decode(&bytes, name, host) {
                Ok(text) => text.into(),
                Err(encoding::EncodingError::Unknown) => {
                    return Ok(Err(format!("unknown encoding: {name}")));
                }
                Err(_) => {
                    return Ok(Err(format!(
                        "Failed to decode the file '{}' with encoding: {name}",
                        path.display()
                    )));
                }
            },
        };
        // Python reads the file with universal newlines, and each line keeps its newline.
        let text = text.replace("\r\n", "\n").replace('\r', "\n");
        Ok(Ok(if self.args.read_whole_file {
            pattern.is_found_in(&text)
        } else {
            text.split_inclusive('\n').any(|line| pattern.is_found_in(line))
        }))
    }

    /// Adds a match to the results, with its stat fields, owner names and, if requested, checksum.
    fn add_match(&mut self, host: &mut Host, path: &Path, stat: &Stat) -> Result<(), ModuleError> {
        let mut entry = find_result_item(path, stat);
        add_owner_names(host, stat, &mut entry)?;
        if self.args.get_checksum && stat.kind == FileKind::File {
            let digest = host.files().digest(path, self.args.checksum_algorithm.word())?;
            entry.insert(Value::str("checksum"), digest.into());
        }
        self.found.push(entry.into());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use serde_json::json;

    fn found(harness: &mut ModuleHarness, args: serde_json::Value) -> Vec<String> {
        let (outcome, _) = harness.assert_converges(&MODULE, args);
        let files = outcome.returns.get("files").and_then(Value::as_list).unwrap().to_vec();
        let base = harness.path("").display().to_string();
        files.iter().map(|file| file.get("path").unwrap().to_string().replace(&base, "")).collect()
    }

    #[test]
    fn non_utf8_names_round_trip() {
        use std::os::unix::ffi::OsStrExt;
        let mut harness = ModuleHarness::new();
        let name = harness.path("").join(std::ffi::OsStr::from_bytes(b"caf\xe9"));
        std::fs::write(&name, "x").unwrap();
        let (outcome, _) = harness.assert_converges(&MODULE, json!({"paths": "/scratch"}));
        let path = outcome.returns.get("files").and_then(Value::as_list).unwrap()[0]
            .get("path")
            .unwrap()
            .to_string();
        harness
            .assert_converges(&crate::files::file::MODULE, json!({"path": path, "mode": "0600"}));
        harness.assert_converges(
            &crate::commands::command::MODULE,
            json!({"argv": ["rm", path], "removes": path}),
        );
        assert!(!name.exists());
    }

    #[test]
    fn a_plan_searches_once_until_a_task_would_change_something() {
        let mut harness = ModuleHarness::new();
        let matched = |harness: &mut ModuleHarness, live: bool, patterns: &str| {
            let outcome = harness
                .run(live, &MODULE, json!({"paths": "/scratch", "patterns": patterns}))
                .result
                .unwrap();
            outcome.returns.get("matched").and_then(Value::as_int).unwrap()
        };
        harness.write("a", "");
        assert_eq!(matched(&mut harness, false, "*"), 1);
        harness.write("b", "");
        assert_eq!(
            [matched(&mut harness, false, "*"), matched(&mut harness, false, "?")],
            [1, 2],
            "only the same search is spared"
        );
        harness
            .run(
                false,
                &crate::files::file::MODULE,
                json!({"path": "/scratch/c", "state": "touch"}),
            )
            .result
            .unwrap();
        assert_eq!(matched(&mut harness, false, "*"), 3);
        harness
            .run(
                false,
                &crate::files::file::MODULE,
                json!({"path": "/scratch/c", "state": "absent"}),
            )
            .result
            .unwrap();
        assert_eq!(matched(&mut harness, false, "*"), 2);
        assert_eq!(matched(&mut harness, true, "*"), 2);
        harness.write("d", "");
        assert_eq!(
            [matched(&mut harness, true, "*"), matched(&mut harness, false, "*")],
            [3, 3],
            "an apply looks each time"
        );
    }

    #[test]
    fn finds_by_conditions() {
        let mut harness = ModuleHarness::new();
        harness.write("a.txt", "one\ntwo\n");
        harness.write("b.log", "x".repeat(2000));
        harness.write(".hidden", "");
        harness.write("d/c.txt", "");
        let all = |extra: serde_json::Value| merge_arguments(json!({"paths": "/scratch"}), &extra);
        for (args, expected) in [
            (json!({}), vec!["a.txt", "b.log"]),
            (json!({"patterns": "*.txt", "recurse": true}), vec!["a.txt", "d/c.txt"]),
            (json!({"patterns": "^[ab]", "use_regex": true}), vec!["a.txt", "b.log"]),
            (json!({"excludes": "*.log"}), vec!["a.txt"]),
            (json!({"hidden": true, "size": "-0"}), vec![".hidden"]),
            (json!({"size": "1k"}), vec!["b.log"]),
            (json!({"contains": "tw"}), vec!["a.txt"]),
            (json!({"contains": "wo"}), vec![]),
            (json!({"file_type": "directory"}), vec!["d"]),
            (json!({"age": "1d"}), vec![]),
            (json!({"age": "-1d", "limit": 1}), vec!["a.txt"]),
        ] {
            assert_eq!(found(&mut harness, all(args.clone())), expected, "{args}");
        }
        let (outcome, _) = harness.assert_converges(&MODULE, all(json!({"patterns": "b.log"})));
        let file = &outcome.returns.get("files").and_then(Value::as_list).unwrap()[0];
        let number = |name: &str| file.get(name).and_then(Value::as_int).unwrap();
        assert_eq!(number("disk_usage_bytes"), number("blocks") * 512);
    }
}
