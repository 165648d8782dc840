//! Opens sessions: reads the configuration, the passwords and the inventory, and finds the playbooks.

use super::Session;
use crate::cli::ansible::callbacks::require_supported_plugins;
use crate::cli::ansible::plugin_guard::ignores_plugin_errors;
use crate::cli::setup::config::{Config, warn_about_module_settings};
use crate::cli::setup::inventory::{
    check_limit, inventory_sources, read_options, require_named_sources,
};
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use crate::cli::setup::playbooks::{
    default_playbook, exists_and_is_not_directory, missing_playbook_error, resolve_playbooks,
};
use crate::cli::setup::settings::resolve_run_options;
use crate::cli::setup::unsupported;
use inventory::Inventory;
use language::diagnostic::Diagnostic;
use language::files::project::Project;
use playbook::DuplicateKeyPolicy;
use remote::{ContentStore, Remotes};
use run::vars::Options;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;
use terminal::output::eprint;
use transport::bus::{Bus, BusAddress, BusDirectory};

impl Session {
    /// Reads the inventory and finds the playbooks.
    pub(crate) fn open(
        hosts: &InventoryOptions,
        playbook: &PlaybookOptions,
        connection: &ConnectionOptions,
        diff: bool,
    ) -> Result<Session, Vec<Diagnostic>> {
        let config = Config::read();
        let sources = inventory_sources(hosts, &config);
        let is_default_playbook = playbook.playbooks.is_empty();
        let playbooks = if is_default_playbook {
            vec![default_playbook(&sources)?]
        } else {
            playbook.playbooks.clone()
        };
        let playbook =
            &PlaybookOptions { playbooks: resolve_playbooks(&playbooks), ..playbook.clone() };
        let default_project = Project::of(&playbook.playbooks);
        // A saved plan records the project name from the clone in which it was made, which may
        // equal this clone's own name.
        let project = playbook
            .project
            .as_ref()
            .filter(|name| **name != default_project.name)
            .map_or(default_project, |name| Project::named(name));
        if let Some(missing) =
            playbook.playbooks.iter().find(|p| !p.is_file() && !exists_and_is_not_directory(p))
        {
            return Err(vec![missing_playbook_error(missing)]);
        }
        playbook
            .playbooks
            .iter()
            .for_each(|path| playbook::library::add_enclosing_collection(path));
        let mut session = Session::build(hosts, playbook, connection, diff, &config)?;
        session.run_options.project = Some(project.name);
        // The project's former names and this clone's identity let hosts match it to their existing
        // records.
        session.run_options.former_project_names = project.formerly;
        session.run_options.clone_id = project.clone;
        session.run_options.requires_hosts = is_default_playbook;
        if !ignores_plugin_errors(&config) {
            session.run_options.plugin_check = Some(require_supported_plugins);
        }
        session.run_options.playbook = playbook.playbooks.first().cloned();
        Ok(session)
    }

    /// Opens a session for an in-memory playbook, given its nominal path and its content.
    pub(crate) fn for_inline_playbook(
        hosts: &InventoryOptions,
        playbook: &PlaybookOptions,
        connection: &ConnectionOptions,
        diff: bool,
        (path, text): (PathBuf, String),
    ) -> Result<Session, Vec<Diagnostic>> {
        let playbook = PlaybookOptions { playbooks: vec![path.clone()], ..playbook.clone() };
        let session = Session::build(hosts, &playbook, connection, diff, &Config::read())?;
        Ok(Session { inline_playbook: Some((path, text)), ..session })
    }

    /// Opens a session with only the inventory and connection settings, for commands that run no
    /// playbook.
    pub(crate) fn without_playbook(
        hosts: &InventoryOptions,
        connection: &ConnectionOptions,
    ) -> Result<Session, Vec<Diagnostic>> {
        Session::build(hosts, &PlaybookOptions::default(), connection, false, &Config::read())
    }

    /// Opens a session without playbooks for the project that `--project` names, if any.
    pub(crate) fn for_project(
        hosts: &InventoryOptions,
        playbook: &PlaybookOptions,
        connection: &ConnectionOptions,
    ) -> Result<Session, Vec<Diagnostic>> {
        let mut session = Session::build(hosts, playbook, connection, true, &Config::read())?;
        session.run_options.project.clone_from(&playbook.project);
        Ok(session)
    }

    /// Opens a session for the project that the playbooks or `--project` identify. If nothing does,
    /// also returns the error about that.
    pub(crate) fn for_playbook_or_project(
        hosts: &InventoryOptions,
        playbook: &PlaybookOptions,
        connection: &ConnectionOptions,
    ) -> Result<(Session, Option<Vec<Diagnostic>>), Vec<Diagnostic>> {
        let mut missing_playbook = None;
        if playbook.playbooks.is_empty() && playbook.project.is_none() {
            let sources = inventory_sources(hosts, &Config::read());
            missing_playbook = default_playbook(&sources).err();
        }
        for error in missing_playbook.iter_mut().flatten() {
            error.hints = vec!["pass the project's playbook, or `--project NAME`".to_owned()];
        }
        // With only `--project`, a `site.yaml` may belong to another project.
        let has_playbook = !playbook.playbooks.is_empty()
            || playbook.project.is_none() && missing_playbook.is_none();
        let session = if has_playbook {
            Session::open(hosts, playbook, connection, true)?
        } else {
            Session::for_project(hosts, playbook, connection)?
        };
        Ok((session, missing_playbook))
    }

    /// Builds a session: reads the vault passwords, the inventory and the settings, and prints
    /// their warnings. No project is set yet.
    fn build(
        hosts: &InventoryOptions,
        playbook: &PlaybookOptions,
        connection: &ConnectionOptions,
        diff: bool,
        config: &Config,
    ) -> Result<Session, Vec<Diagnostic>> {
        let opened_at = Instant::now();
        let playbook = &with_configured_tags(playbook, config);
        let inventory_sources = inventory_sources(hosts, config);
        require_named_sources(hosts)?;
        let vault = hosts.vault.open(config)?;
        let inventory_options = read_options(hosts, &playbook.extra_vars, config, &vault)?;
        let inventory = if hosts.records_origins {
            Inventory::read_with_origins(&inventory_sources, &inventory_options)?
        } else {
            Inventory::read_deferring_var_errors(&inventory_sources, &inventory_options)?
        };
        let unmatched = check_limit(&inventory, hosts.limit.as_deref())?;
        for warning in inventory.warnings.iter().chain(&unmatched) {
            match hosts.lenient {
                // Use Ansible's warning format.
                true => eprint(&format!("[WARNING]: {}\n", warning.ansible_message())),
                false => eprint(&warning.render_warning(terminal::paint::Paint::stderr().colour)),
            }
        }
        if let Some(warning) = unsupported::unsupported_settings_warning(config) {
            eprint(&warning.render_warning(terminal::paint::Paint::stderr().colour));
        }
        warn_about_module_settings();
        let run_options = resolve_run_options(hosts, connection, playbook, config)?;
        let options = Options {
            check: false,
            diff: diff || config.flag("ANSIBLE_DIFF_ALWAYS", "diff", "always") == Some(true),
            forks: run_options.forks,
            connection: run_options.connection.clone(),
            timeout: run_options.connect_timeout_seconds,
            verbosity: connection.verbose,
            tags: playbook.tags.clone(),
            skip_tags: playbook.skip_tags.clone(),
            sensitive: playbook.sensitive.clone(),
            limit: hosts.limit.clone(),
            merge: config.merges_dictionaries(),
            gathering: config.gathering(),
            hides_facts: config.flag(
                "ANSIBLE_INJECT_FACT_VARS",
                "defaults",
                "inject_facts_as_vars",
            ) == Some(false),
            cache: config.fact_cache(),
        };
        let remotes = Remotes::new(Arc::new(ContentStore::default()));
        if let Some(servers) = &connection.bus {
            remotes.use_bus(Bus::new(BusAddress {
                servers: servers.clone(),
                folder: BusDirectory::new(connection.bus_folder.clone()),
            }));
        }
        Ok(Session {
            inventory,
            inventory_sources,
            options,
            run_options,
            playbook: playbook.clone(),
            roles_path: config.paths("ANSIBLE_ROLES_PATH", "defaults", "roles_path"),
            facts_modules: config.list("ANSIBLE_FACTS_MODULES", "defaults", "facts_modules"),
            private_role_vars: config.flag(
                "ANSIBLE_PRIVATE_ROLE_VARS",
                "defaults",
                "private_role_vars",
            ),
            vault,
            show_custom_stats: config
                .flag("ANSIBLE_SHOW_CUSTOM_STATS", "defaults", "show_custom_stats")
                .unwrap_or(false),
            duplicate_key_policy: match config
                .text("ANSIBLE_DUPLICATE_YAML_DICT_KEY", "defaults", "duplicate_dict_key")
                .as_deref()
            {
                Some("error") => DuplicateKeyPolicy::Refuse,
                Some("ignore") => DuplicateKeyPolicy::Ignore,
                _ => DuplicateKeyPolicy::Warn,
            },
            playbooks: playbook.playbooks.clone(),
            inline_playbook: None,
            remotes,
            verbosity: connection.verbose,
            opened_at,
        })
    }
}

/// Returns the options with the configured tags filled in if none were given on the command line.
fn with_configured_tags(playbook: &PlaybookOptions, config: &Config) -> PlaybookOptions {
    let or_configured = |cli_tags: &Vec<String>, variable: &str, key: &str| {
        let configured = || config.text(variable, "tags", key).unwrap_or_default();
        let split_tags = |text: String| {
            text.split(',')
                .map(str::trim)
                .filter(|tag| !tag.is_empty())
                .map(str::to_owned)
                .collect()
        };
        if cli_tags.is_empty() { split_tags(configured()) } else { cli_tags.clone() }
    };
    PlaybookOptions {
        tags: or_configured(&playbook.tags, "ANSIBLE_RUN_TAGS", "run"),
        skip_tags: or_configured(&playbook.skip_tags, "ANSIBLE_SKIP_TAGS", "skip"),
        ..playbook.clone()
    }
}
