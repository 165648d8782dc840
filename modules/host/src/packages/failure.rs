//! Extracts the cause of a package manager failure: the package, and the output of its script.
//! Managers print this among all their other output, and end with the same generic message for
//! every failure.

use crate::Output;

/// The maximum number of script output lines to show.
const MAX_SCRIPT_LINES: usize = 10;

/// A package that dpkg failed to process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FailedPackage {
    /// Its name, or the path of its file.
    pub(super) package: String,
    /// The output that explains the failure.
    pub(super) reason: String,
}

/// Prefixes of the lines with which dpkg starts a new package or step.
const STEP_PREFIXES: [&str; 12] = [
    "Setting up ",
    "Unpacking ",
    "Preparing to unpack ",
    "Selecting previously ",
    "(Reading database ",
    "Removing ",
    "Purging configuration files for ",
    "Processing triggers for ",
    "Errors were encountered",
    "Reading ",
    "Building ",
    "Fetched ",
];

/// Parses each `dpkg: error processing package NAME (--configure):` and the line after it, together
/// with the output since dpkg started on that package.
fn parse_failed_packages(output: &str) -> Vec<FailedPackage> {
    let (mut found, mut recent_lines): (Vec<FailedPackage>, Vec<&str>) = (Vec::new(), Vec::new());
    let mut lines = output.lines().peekable();
    while let Some(line) = lines.next() {
        let error_subject = line
            .strip_prefix("dpkg: error processing ")
            .and_then(|rest| rest.split_once(' '))
            .map(|(_, rest)| rest);
        let Some(package) = error_subject.and_then(|rest| rest.split(" (--").next()) else {
            match STEP_PREFIXES.iter().any(|step| line.starts_with(step)) {
                true => recent_lines.clear(),
                false => recent_lines.push(line.trim_end()),
            }
            continue;
        };
        recent_lines.retain(|line| !line.is_empty());
        let mut reason_lines: Vec<&str> =
            recent_lines.split_off(recent_lines.len().saturating_sub(MAX_SCRIPT_LINES));
        recent_lines.clear();
        while let Some(line) = lines.next_if(|line| line.starts_with(' ')) {
            reason_lines.push(line.trim());
        }
        let package = package.trim_end_matches(':').to_owned();
        match found.iter_mut().find(|known| known.package == package) {
            // The same error may appear partly on the other stream. Keep the longer version.
            Some(existing) if existing.reason.len() >= reason_lines.join("\n").len() => {}
            Some(existing) => existing.reason = reason_lines.join("\n"),
            None => found.push(FailedPackage { package, reason: reason_lines.join("\n") }),
        }
    }
    found
}

/// Returns the packages that dpkg failed to process. apt-get runs dpkg on a terminal, and copies
/// that output to its own stdout.
pub(super) fn broken_packages(output: &Output) -> Vec<FailedPackage> {
    parse_failed_packages(&format!("{}\n{}", output.stdout_text(), output.stderr_text()))
}

/// Returns one error message for each package that dpkg or apt-get failed on; if none is named, the
/// last lines of the output.
pub(super) fn dpkg_failure_messages(output: &Output) -> Vec<String> {
    let packages = broken_packages(output);
    if packages.is_empty() {
        let error_text =
            if output.stderr.is_empty() { output.stdout_text() } else { output.stderr_text() };
        return vec![last_lines(&error_text)];
    }
    packages
        .into_iter()
        .map(|FailedPackage { package, reason }| format!("the package {package}: {reason}"))
        .collect()
}

/// Markers of a failed package script in the output of rpm, apk and pacman.
const SCRIPT_FAILURE_MARKERS: [&str; 4] = [
    "scriptlet failed",
    "script exited with error",
    "command failed to execute correctly",
    "failed to execute",
];
/// Prefixes of the lines that precede a script's output.
const SCRIPT_START_PREFIXES: [&str; 8] = [
    "Running scriptlet",
    "Executing ",
    "installing ",
    "upgrading ",
    "removing ",
    "Installing",
    "Upgrading",
    "(",
];

/// Extracts the output of failed package scripts from the output of a manager other than apt.
/// Returns `None` if no script failed.
pub(super) fn script_failure_output(output: &Output) -> Option<String> {
    let extract = |output_text: String| {
        let lines: Vec<&str> = output_text.lines().map(str::trim_end).collect();
        let failed = |line: &&str| SCRIPT_FAILURE_MARKERS.iter().any(|mark| line.contains(mark));
        let first_failure = lines.iter().position(failed)?;
        let end = lines.iter().rposition(failed).unwrap_or(first_failure);
        let start_index = lines[..first_failure]
            .iter()
            .rposition(|line| {
                SCRIPT_START_PREFIXES.iter().any(|mark| line.trim_start().starts_with(mark))
            })
            .unwrap_or(first_failure.saturating_sub(MAX_SCRIPT_LINES));
        let script_output = lines[start_index..=end]
            .iter()
            .filter(|line| !line.is_empty())
            .copied()
            .collect::<Vec<_>>();
        Some(script_output[script_output.len().saturating_sub(2 * MAX_SCRIPT_LINES)..].join("\n"))
    };
    let script_output: Vec<String> =
        [output.stdout_text(), output.stderr_text()].into_iter().filter_map(extract).collect();
    Some(script_output.join("\n")).filter(|script_output| !script_output.is_empty())
}

/// Returns the last five lines of a text.
pub(super) fn last_lines(output: &str) -> String {
    let lines: Vec<&str> = output.trim().lines().collect();
    lines[lines.len().saturating_sub(5)..].join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_the_package_and_its_script_output() {
        let printed = "Setting up good (1) ...\nall is well\nSetting up case-db (1) ...\ncannot reach the database db1\r\ndpkg: error processing \
                    package case-db (--configure):\n installed case-db package post-installation script subprocess returned error exit \
                    status 1\nPreparing to unpack /srv/no.deb ...\ndpkg: error processing archive /srv/no.deb (--unpack):\n trying to \
                    overwrite '/etc/x', which is also in package y 1\nErrors were encountered while processing:\n case-db\n /srv/no.deb\n";
        let found: Vec<(String, String)> = parse_failed_packages(printed)
            .into_iter()
            .map(|broken| (broken.package, broken.reason))
            .collect();
        let script = "cannot reach the database db1\ninstalled case-db package post-installation script subprocess returned error exit status 1";
        let wanted = [
            ("case-db", script),
            ("/srv/no.deb", "trying to overwrite '/etc/x', which is also in package y 1"),
        ];
        assert_eq!(found, wanted.map(|(package, why)| (package.to_string(), why.to_string())));
        let output =
            Output { stderr: b"E: Unable to fetch some archives\n".to_vec(), ..Output::default() };
        assert_eq!(dpkg_failure_messages(&output), ["E: Unable to fetch some archives"]);
    }

    #[test]
    fn scripts_of_other_managers() {
        for (output, reported) in [
            (
                "Running transaction\n  Preparing        :  1/1\n  Running scriptlet: db-1-1.noarch    1/1\ncannot reach db1\nerror: \
                 %prein(db-1-1.noarch) scriptlet failed, exit status 1\n\nError in PREIN scriptlet in rpm package db\n",
                "  Running scriptlet: db-1-1.noarch    1/1\ncannot reach db1\nerror: %prein(db-1-1.noarch) scriptlet failed, exit status 1",
            ),
            (
                "(1/1) Installing db (1-r0)\nExecuting db-1-r0.post-install\ncannot reach db1\nERROR: db-1-r0.post-install: script exited with error 1\n",
                "Executing db-1-r0.post-install\ncannot reach db1\nERROR: db-1-r0.post-install: script exited with error 1",
            ),
        ] {
            let found =
                script_failure_output(&Output { stdout: output.into(), ..Output::default() });
            assert_eq!(found.as_deref().map(str::trim_start), Some(reported.trim_start()));
        }
        assert_eq!(
            script_failure_output(&Output {
                stdout: b"Nothing to do.\n".to_vec(),
                ..Output::default()
            }),
            None
        );
    }
}
