//! Finds out whether a name in a task is installed. dnf tries a name as a package first, and only
//! then as a capability (dnf(8), "Specifying Packages"). rpm answers faster, so dnf is asked only if
//! rpm's answer is ambiguous.

use super::{DnfOptions, FOREIGN_ARCHITECTURES, dnf_command, resource_name};
use crate::packages::{PackageManager, Packages};
use protocol::outcome::ModuleError;

/// What a name in a task refers to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Request {
    /// A package or capability that is installed, or would be by this plan.
    Installed,
    /// A package or capability that is not.
    Missing,
    /// A wildcard pattern, which may match both.
    Pattern,
    /// A package group or a module stream.
    Group,
    /// The path or URL of a package file.
    File,
}

impl Packages<'_> {
    pub(super) fn classify_request(
        &mut self,
        manager: PackageManager,
        name: &str,
        options: &DnfOptions,
    ) -> Result<Request, ModuleError> {
        Ok(if name.starts_with('@') {
            Request::Group
        } else if name.ends_with(".rpm") || name.contains("://") {
            Request::File
        } else if name.contains(['*', '?', '[']) {
            Request::Pattern
        } else if self.is_satisfied(manager, name, options)? {
            Request::Installed
        } else {
            Request::Missing
        })
    }

    fn is_satisfied(
        &mut self,
        manager: PackageManager,
        name: &str,
        options: &DnfOptions,
    ) -> Result<bool, ModuleError> {
        // A bare name matches a package of any architecture.
        if FOREIGN_ARCHITECTURES.iter().any(|architecture| {
            self.planned_version(&resource_name(name, architecture)).flatten().is_some()
        }) {
            return Ok(true);
        }
        let capability = name.split(['<', '>', '=']).next().unwrap_or(name).trim();
        let has_comparison = capability != name;
        match self.planned_version(capability) {
            Some(None) => return Ok(false),
            Some(Some(_)) if !has_comparison => return Ok(true),
            _ => {}
        }
        if !has_comparison && self.query_rpm(&["-q", "--", name], options)?.success() {
            return Ok(true);
        }
        if !self.query_rpm(&["-q", "--whatprovides", "--", capability], options)?.success() {
            return Ok(false);
        }
        // yum has no `repoquery` command.
        if manager != PackageManager::Dnf || name.starts_with('/') {
            return Ok(!has_comparison);
        }
        let selection = if has_comparison {
            ["--installed".to_owned(), format!("--whatprovides={name}")]
        } else {
            ["--available".to_owned(), name.to_owned()]
        };
        let args = [&["--qf=name=%{name}\\n".to_owned()], &selection[..]].concat();
        let output = self.run_dnf_query(manager, |extra_args| {
            dnf_command(manager, "repoquery", &args, options, &[&["-q"], extra_args].concat())
        })?;
        // A plan may lack the package lists. The transaction's preview then reports the package as
        // unknown.
        if !output.success() && !self.host.is_live() {
            return Ok(false);
        }
        let text = output.require_success(&format!("dnf cannot look up {name}"))?.stdout_text();
        let mut found = text.lines().filter_map(|line| line.strip_prefix("name="));
        // curl-minimal provides `curl`, but does not satisfy it if a package has that name.
        Ok(if has_comparison { found.next().is_some() } else { found.all(|other| other != name) })
    }
}

/// Returns true if a name, a versioned name or a package file's path refers to this package.
pub(super) fn refers_to(requested: &str, package: &str) -> bool {
    let requested = requested.rsplit('/').next().unwrap_or(requested);
    requested.strip_prefix(package).is_some_and(|rest| match rest.strip_prefix('-') {
        Some(version) => version.trim_start_matches('v').starts_with(|c: char| !c.is_alphabetic()),
        None => rest.is_empty() || rest.starts_with([' ', '.', '=', '<']),
    })
}
