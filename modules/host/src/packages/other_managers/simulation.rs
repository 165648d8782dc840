//! Asks zypper, apk or pacman what a transaction would do.

use super::PackageManagerCli;
use crate::packages::{PackageManager, PackageStep, Packages};
use formats::xml::tree::{ParseOptions, Tree};
use protocol::outcome::{Failure, ModuleError};
use std::collections::BTreeMap;

impl Packages<'_> {
    /// Returns the steps of the manager's command `args`, or the reason why it would fail.
    pub(super) fn simulate_with_manager(
        &mut self,
        program: &PackageManagerCli,
        mut args: Vec<String>,
    ) -> Result<Result<Vec<PackageStep>, Failure>, ModuleError> {
        type Parser = fn(&str) -> Vec<PackageStep>;
        let (global, of_command, parse): (&[&str], &[&str], Parser) = match program.manager {
            PackageManager::Apk => (&[], &["--simulate"], parse_apk_steps),
            PackageManager::Pacman => (&[], &["--print-format", "%n %v"], parse_pacman_targets),
            _ => (&["--xmlout"], &["--dry-run"], parse_zypper_summary),
        };
        args.splice(1..1, of_command.iter().map(|option| option.to_string()));
        args.splice(0..0, global.iter().map(|option| option.to_string()));
        args.splice(0..0, self.private_list_options(program)?);
        let output = self.host.query(&program.command(args))?;
        let steps = parse(&output.stdout_text());
        // apk's exit code also counts the packages that earlier runs left broken.
        let is_resolved = program.succeeded(&output)
            || program.manager == PackageManager::Apk && !steps.is_empty();
        Ok(if is_resolved { Ok(steps) } else { Err(program.manager_error(&output, &[])) })
    }
}

/// Parses lines such as `(1/2) Upgrading curl@edge (8.1-r0 -> 8.2-r0)`.
fn parse_apk_steps(text: &str) -> Vec<PackageStep> {
    let step = |line: &str| {
        let (_, line) = line.strip_prefix('(')?.split_once(") ")?;
        let (action, versions) = line.strip_suffix(')')?.split_once(" (")?;
        let (verb, name) = action.split_once(' ')?;
        let (before, after) = match (verb, versions.split_once(" -> ")) {
            (_, Some((before, after))) => (Some(before), Some(after)),
            ("Installing", None) => (None, Some(versions)),
            ("Purging", None) => (Some(versions), None),
            _ => return None,
        };
        Some(PackageStep {
            name: super::without_version(PackageManager::Apk, name).to_owned(),
            before: before.map(str::to_owned),
            after: after.map(str::to_owned),
            ..PackageStep::default()
        })
    };
    text.lines().filter_map(step).collect()
}

/// Parses lines with a name and its new version.
fn parse_pacman_targets(text: &str) -> Vec<PackageStep> {
    let step = |(name, version): (&str, &str)| PackageStep {
        name: name.to_owned(),
        after: Some(version.to_owned()),
        ..PackageStep::default()
    };
    text.lines().filter_map(|line| line.split_once(' ')).map(step).collect()
}

/// Parses the XML of a zypper dry run into steps. Patches, products and patterns are skipped, as
/// they are only names for packages.
fn parse_zypper_summary(xml: &str) -> Vec<PackageStep> {
    let Ok(tree) = Tree::parse(xml, ParseOptions::default()) else { return Vec::new() };
    let mut steps = BTreeMap::new();
    for (id, node) in tree.nodes.iter().enumerate() {
        let attribute = |wanted: &str| {
            tree.attributes(id)
                .iter()
                .find(|(name, _)| name.local == wanted)
                .map(|(_, value)| value.clone())
        };
        let parent_name =
            node.parent.and_then(|parent| tree.name(parent)).map_or("", |name| name.local.as_str());
        let is_package =
            attribute("type").or_else(|| attribute("kind")).as_deref() == Some("package");
        let (Some(name), true, true) =
            (attribute("name"), is_package, parent_name.starts_with("to-"))
        else {
            continue;
        };
        let (before, after) = match parent_name {
            "to-remove" => (attribute("edition"), None),
            _ => (attribute("edition-old"), attribute("edition")),
        };
        steps.insert(
            name.clone(),
            PackageStep { name, before, after, unknown: false, ..PackageStep::default() },
        );
    }
    steps.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_zypper_dry_run() {
        let output = r#"<?xml version='1.0'?>
<stream>
<install-summary download-size="9" space-usage-diff="1" packages-to-change="4">
<to-upgrade><solvable type="package" name="curl" edition="8.2-1" arch="x86_64" edition-old="8.0-1" arch-old="x86_64" summary="Gets"/>
<solvable type="patch" name="curl-9" edition="1" arch="noarch"/></to-upgrade>
<to-install><solvable type="package" name="libnew" edition="1-1" arch="x86_64">
More about it.</solvable></to-install>
<to-remove><solvable type="package" name="libold" edition="0-9" arch="x86_64"/></to-remove>
</install-summary>
</stream>"#;
        let steps = parse_zypper_summary(output).into_iter().map(|step| {
            (step.name, step.before.unwrap_or_default(), step.after.unwrap_or_default())
        });
        let wanted = [("curl", "8.0-1", "8.2-1"), ("libnew", "", "1-1"), ("libold", "0-9", "")];
        assert_eq!(
            steps.collect::<Vec<_>>(),
            wanted.map(|(a, b, c)| (a.to_string(), b.to_string(), c.to_string()))
        );
    }

    #[test]
    fn parses_apk_simulation() {
        let output = "( 1/10) Installing lib-x (1-r0)\n( 2/10) Downgrading curl@edge (8.2-r0 -> 8.1-r0)\n\
                      ( 3/10) Updating pinning zsh@edge (5-r0)\n( 4/10) Purging old (3-r1)\nOK: 1 MiB in 9 packages\n";
        let steps = parse_apk_steps(output).into_iter().map(|step| {
            format!("{} {:?} {:?}", step.name, step.before, step.after).replace('"', "")
        });
        assert_eq!(
            steps.collect::<Vec<_>>(),
            ["lib-x None Some(1-r0)", "curl Some(8.2-r0) Some(8.1-r0)", "old Some(3-r1) None"]
        );
    }
}
