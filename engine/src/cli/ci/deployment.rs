//! What a project deploys: the arguments that its diffs, plans and applies share.

use super::Result;
use crate::cli::setup::config::Config;
use crate::cli::setup::inventory::{configured_sources, inventory_sources};
use crate::cli::setup::options::InventoryOptions;
use language::diagnostic::Diagnostic;
use std::path::{Path, PathBuf};
use terminal::output::eprint;

#[derive(Debug, clap::Args)]
pub(super) struct DeploymentOptions {
    /// What is deployed: arguments of `engine plan`, one per line
    #[arg(long, value_name = "LINES", default_value = "", allow_hyphen_values = true)]
    deploy: String,
    /// A file with more such arguments, quoted as in a shell
    #[arg(long, value_name = "FILE")]
    deploy_file: Option<PathBuf>,
    /// More inventories, one per line
    #[arg(long, value_name = "LINES", default_value = "")]
    inventory: String,
    /// More playbooks, one per line
    #[arg(long, value_name = "LINES", default_value = "")]
    playbook: String,
}

impl DeploymentOptions {
    fn missing_file(&self) -> Option<&Path> {
        self.deploy_file.as_deref().filter(|path| !path.exists())
    }
}

pub(super) struct Deployment {
    pub(super) arguments: Vec<String>,
    /// True if the project says what it deploys, so that everything else is known to be left out.
    pub(super) is_stated: bool,
}

pub(super) fn lines(text: &str) -> impl Iterator<Item = String> {
    text.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned)
}

impl Deployment {
    pub(super) fn read(options: &DeploymentOptions) -> Result<Deployment> {
        if let Some(path) = options.missing_file() {
            let error = Diagnostic::input(format!("`{}` does not exist", path.display()));
            let hint = "commit what you deploy to that file, such as `-i hosts.yaml site.yaml`";
            return Err(vec![error.hint(hint)]);
        }
        Deployment::read_existing(options)
    }

    /// A diff changes nothing, so a project can use it before it has stated what it deploys.
    pub(super) fn read_for_diff(options: &DeploymentOptions) -> Result<Deployment> {
        if let Some(path) = options.missing_file() {
            let path = path.display();
            eprint(&format!(
                "`{path}` does not exist, so the report cannot list what is not deployed.\n"
            ));
        }
        Deployment::read_existing(options)
    }

    fn read_existing(options: &DeploymentOptions) -> Result<Deployment> {
        let mut stated: Vec<String> = lines(&options.deploy).collect();
        if let Some(path) = options.deploy_file.as_ref().filter(|path| path.exists()) {
            stated.extend(read_words(path)?);
        }
        let is_stated = !stated.is_empty();
        let inventories = lines(&options.inventory).map(|source| format!("--inventory={source}"));
        let arguments = inventories.chain(stated).chain(lines(&options.playbook)).collect();
        let mut deployment = Deployment { arguments, is_stated };
        let config = Config::read();
        // Left alone, a diff would cover every inventory of the repository.
        if deployment.inventories().is_empty() && configured_sources(&config).is_empty() {
            let found = inventory_sources(&InventoryOptions::default(), &config);
            deployment.arguments.splice(..0, found.iter().map(|it| format!("--inventory={it}")));
        }
        Ok(deployment)
    }

    pub(super) fn extra_vars(&self) -> Vec<&str> {
        self.option("-e", "--extra-vars")
    }

    pub(super) fn inventories(&self) -> Vec<&str> {
        self.option("-i", "--inventory")
    }

    /// Returns the words of each use of an option.
    fn option(&self, short: &str, long: &str) -> Vec<&str> {
        let (mut words, mut found) = (self.arguments.iter().map(String::as_str), Vec::new());
        while let Some(word) = words.next() {
            if word == short || word == long {
                found.push(word);
                found.extend(words.next());
            } else if word.starts_with(short) || word.starts_with(&format!("{long}=")) {
                found.push(word);
            }
        }
        found
    }
}

fn read_words(path: &Path) -> Result<Vec<String>> {
    let text = formats::text::read(path)
        .map_err(|error| vec![*language::files::file_read_error(path, &error)])?;
    let text: Vec<String> = lines(&text).filter(|line| !line.starts_with('#')).collect();
    formats::shell::split_words(&text.join(" ")).map_err(|why| {
        vec![Diagnostic::input(format!("cannot read the arguments in `{}`: {why}", path.display()))]
    })
}
