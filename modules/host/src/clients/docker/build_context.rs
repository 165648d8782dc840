//! Packs a directory as a Docker build context, honouring `.dockerignore`.

use crate::Host;
use protocol::outcome::{Failure, ModuleError};
use regex::Regex;
use std::fs;
use std::path::Path;

impl Host {
    /// Packs a directory into a tar archive for use as a build context.
    ///
    /// # Errors
    /// Fails if the directory or a file in it cannot be read.
    pub fn pack_build_context(
        &mut self,
        directory: &Path,
        dockerfile: &str,
    ) -> Result<Vec<u8>, ModuleError> {
        if !directory.is_dir() {
            return Err(Failure::new(format!(
                "Requested build path {} could not be found or you do not have access.",
                directory.display()
            ))
            .into());
        }
        let ignore_file = directory.join(".dockerignore");
        // Without the rules, the files that they exclude would end up in the image.
        let text = match fs::read(&ignore_file) {
            Ok(bytes) => formats::text::decode_lossy(&bytes),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => String::new(),
            Err(error) => {
                let message = format!("cannot read {}: {error}", ignore_file.display());
                return Err(Failure::new(message).into());
            }
        };
        let rules = parse_ignore_rules(&text);
        let mut archive = tar::Builder::new(Vec::new());
        archive.follow_symlinks(false);
        add_directory(directory, "", &rules, dockerfile, &mut archive)
            .and_then(|()| archive.into_inner())
            .map_err(|e| Failure::new(format!("cannot pack {}: {e}", directory.display())).into())
    }

    /// Runs `work` in an apply and returns true. In a plan, skips it and returns false.
    pub fn run_if_live(
        &mut self,
        work: impl FnOnce(&mut Host) -> Result<(), ModuleError>,
    ) -> Result<bool, ModuleError> {
        self.require_approval()?;
        if self.is_live() { work(self).map(|()| true) } else { Ok(false) }
    }

    /// Returns true if the plan has recorded no state for this resource, so that its real state
    /// applies.
    pub fn is_unchanged_by_plan(&mut self, kind: &str, name: &str) -> bool {
        self.planned_state(kind, name).is_none()
    }
}

/// Recursively adds the directory `relative_dir`, relative to `root`, to the archive. Skips paths
/// that the `.dockerignore` rules exclude.
fn add_directory(
    root: &Path,
    relative_dir: &str,
    rules: &[(Regex, bool)],
    dockerfile: &str,
    archive: &mut tar::Builder<Vec<u8>>,
) -> std::io::Result<()> {
    let mut names: Vec<String> = fs::read_dir(root.join(relative_dir))?
        .map(|e| e.map(|e| e.file_name().to_string_lossy().into_owned()))
        .collect::<Result<_, _>>()?;
    names.sort();
    for name in names {
        let path = if relative_dir.is_empty() { name } else { format!("{relative_dir}/{name}") };
        let full_path = root.join(&path);
        let kind = fs::symlink_metadata(&full_path)?.file_type();
        let is_required = path == dockerfile || path == ".dockerignore";
        let is_excluded = is_ignored(&path, rules) && !is_required;
        if kind.is_dir() {
            if !is_excluded {
                archive.append_dir(&path, &full_path)?;
            }
            // A `!` rule may re-include entries of an excluded directory.
            if !is_excluded || rules.iter().any(|(_, ignore)| !ignore) {
                add_directory(root, &path, rules, dockerfile, archive)?;
            }
        } else if !is_excluded && (kind.is_file() || kind.is_symlink()) {
            archive.append_path_with_name(&full_path, &path)?;
        }
    }
    Ok(())
}

/// Returns true if a path is excluded. The last rule that matches the path or one of its ancestors
/// wins.
fn is_ignored(path: &str, rules: &[(Regex, bool)]) -> bool {
    let mut is_excluded = false;
    for (rule, ignore) in rules {
        let is_match = path
            .match_indices('/')
            .map(|(at, _)| &path[..at])
            .chain([path])
            .any(|part| rule.is_match(part));
        if is_match {
            is_excluded = *ignore;
        }
    }
    is_excluded
}

/// Parses a `.dockerignore` into regular expressions, each with true if it excludes and false if it
/// re-includes (`!`).
fn parse_ignore_rules(text: &str) -> Vec<(Regex, bool)> {
    let lines =
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines
        .filter_map(|line| {
            let (line, ignore) =
                line.strip_prefix('!').map_or((line, true), |rest| (rest.trim(), false));
            let line = line.trim_start_matches("./").trim_matches('/');
            let mut source = String::from("^");
            let mut chars = line.chars().peekable();
            while let Some(c) = chars.next() {
                match c {
                    '*' if chars.peek() == Some(&'*') => {
                        chars.next();
                        if chars.peek() == Some(&'/') {
                            chars.next();
                            source += "(.*/)?";
                        } else {
                            source += ".*";
                        }
                    }
                    '*' => source += "[^/]*",
                    '?' => source += "[^/]",
                    '[' | ']' => source.push(c),
                    c => source += &regex::escape(&c.to_string()),
                }
            }
            Regex::new(&(source + "$")).ok().map(|rule| (rule, ignore))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::TestHost;

    #[test]
    fn excluded_files() {
        let rules = parse_ignore_rules("# no\n*.log\n/target/\n**/tmp\n!keep.log\nsrc/?.c\n");
        for (path, out) in [
            ("a.log", true),
            ("keep.log", false),
            ("sub/a.log", false),
            ("target/debug/x", true),
            ("a/b/tmp", true),
            ("tmp", true),
            ("src/a.c", true),
            ("src/ab.c", false),
        ] {
            assert_eq!(is_ignored(path, &rules), out, "{path}");
        }
    }

    #[test]
    fn packs_a_folder() {
        let mut harness = TestHost::new();
        harness.write("app/Dockerfile", "FROM scratch\n");
        harness.write("app/.dockerignore", "*\n!bin\n");
        harness.write("app/bin/run", "x");
        harness.write("app/secret", "y");
        let path = harness.path("app");
        let packed = harness.host.pack_build_context(&path, "Dockerfile").unwrap();
        let mut archive = tar::Archive::new(packed.as_slice());
        let names: Vec<String> = archive
            .entries()
            .unwrap()
            .map(|e| e.unwrap().path().unwrap().display().to_string())
            .collect();
        assert_eq!(names, [".dockerignore", "Dockerfile", "bin", "bin/run"]);
        assert!(harness.host.pack_build_context(&path.join("nothing"), "Dockerfile").is_err());
    }

    #[test]
    fn ignore_rules_are_never_dropped() {
        let mut harness = TestHost::new();
        harness.write("app/secret", "y");
        let (path, ignore_file) = (harness.path("app"), harness.path("app/.dockerignore"));
        for rules in [&b"\xef\xbb\xbfsecret\r\n"[..], b"# caf\xe9\nsecret\n"] {
            fs::write(&ignore_file, rules).unwrap();
            let packed = harness.host.pack_build_context(&path, "Dockerfile").unwrap();
            assert_eq!(tar::Archive::new(packed.as_slice()).entries().unwrap().count(), 1);
        }
        fs::remove_file(&ignore_file).unwrap();
        fs::create_dir(&ignore_file).unwrap();
        assert!(harness.host.pack_build_context(&path, "Dockerfile").is_err());
    }
}
