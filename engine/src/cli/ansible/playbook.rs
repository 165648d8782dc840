//! `ansible-playbook`: runs playbooks with that program's options, output and exit codes.

use super::EXIT_USAGE;
use super::callbacks::{self, RunInfo};
use crate::cli::apply::signals::run_until_signal;
use crate::cli::setup::config::Config;
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use crate::cli::setup::runtime::runtime;
use crate::cli::setup::session::Session;
use clap::Parser;
use language::diagnostic::{Cause, Diagnostic};
use plan::event::Observers;
use report::ansible::{AnsibleOutput, Console, ResultLayout, Style, error_block};
use report::minimal::MinimalOutput;
use run::apply::{HostExit, PlayOccurrence, Run};
use std::process::ExitCode;
use std::sync::Arc;
use terminal::output::{eprint, print};
use terminal::paint::Paint;

/// Run playbooks, with the options and exit codes of `ansible-playbook`.
///
/// At least one playbook is required.
#[derive(Debug, Parser)]
#[command(name = "ansible-playbook", version = super::version(), max_term_width = 100)]
pub(super) struct Options {
    #[command(flatten)]
    pub(super) hosts: InventoryOptions,
    #[command(flatten)]
    pub(super) playbook: PlaybookOptions,
    #[command(flatten)]
    pub(super) connection: ConnectionOptions,
    /// Report what would change without changing anything (check mode)
    #[arg(short = 'C', long)]
    pub(super) check: bool,
    /// Show diffs of changed files
    #[arg(short = 'D', long)]
    pub(super) diff: bool,
    /// Check the playbooks' syntax without running them
    #[arg(long)]
    pub(super) syntax_check: bool,
    /// List the hosts that each play targets, without running any tasks
    #[arg(long)]
    pub(super) list_hosts: bool,
    /// List the selected tasks without running them
    #[arg(long)]
    pub(super) list_tasks: bool,
    /// List the tags of the selected tasks without running them
    #[arg(long)]
    pub(super) list_tags: bool,
    /// Discard the inventory hosts' cached facts before running
    #[arg(long)]
    pub(super) flush_cache: bool,
    /// Ask for confirmation before each task
    #[arg(long)]
    pub(super) step: bool,
}

/// Exit codes of `ansible-playbook`.
const EXIT_HOST_FAILED: u8 = 2;
const EXIT_HOST_UNREACHABLE: u8 = 4;
const EXIT_PARSE_ERROR: u8 = 4;
const EXIT_ERROR: u8 = 1;
/// Parses the command line as `ansible-playbook` does, runs it, and returns that program's exit
/// code.
pub(crate) fn main() -> ExitCode {
    match Options::try_parse() {
        Ok(options) => ExitCode::from(options.run_and_report()),
        Err(error) => crate::cli::exit::report_clap_error(&error, EXIT_USAGE),
    }
}

impl Options {
    /// Runs the playbooks, prints any errors, and returns the exit code.
    pub(super) fn run_and_report(mut self) -> u8 {
        self.connection.verbose += super::configured_verbosity(&Config::read());
        if self.playbook.playbooks.is_empty() {
            eprint("ERROR! You must specify a playbook file to run\n");
            return EXIT_USAGE;
        }
        match self.run() {
            Ok(code) => match crate::cli::exit::stdout_error().filter(|_| !self.may_change_hosts())
            {
                Some(error) => {
                    crate::cli::exit::print_errors(&[error]);
                    EXIT_ERROR
                }
                None => code,
            },
            Err(errors) => {
                errors.iter().for_each(|error| eprint(&Paint::stderr().red(&error_block(error))));
                let is_missing_file =
                    errors.iter().any(|error| error.cause == Some(Cause::MissingFile));
                if is_missing_file { EXIT_ERROR } else { EXIT_PARSE_ERROR }
            }
        }
    }

    /// Returns true if the run may change hosts, that is, without `--check`, `--syntax-check` or a
    /// `--list-…` option.
    fn may_change_hosts(&self) -> bool {
        !(self.check || self.list_hosts || self.list_tasks || self.list_tags || self.syntax_check)
    }

    fn run(&self) -> Result<u8, Vec<Diagnostic>> {
        let hosts = InventoryOptions { lenient: true, ..self.hosts.clone() };
        let mut session = Session::open(&hosts, &self.playbook, &self.connection, self.diff)?;
        if self.list_tags {
            session.select_all_tags_by_default();
        }
        let config = Config::read();
        session.use_ansible_behaviour();
        if !self.may_change_hosts() {
            session.disable_ledger();
        } else if config.flag("ENGINE_KEEP_LEDGER", "engine", "keep_ledger") != Some(true) {
            session.record_only_with_ledger();
        }
        if self.step {
            session.enable_step_prompts();
        }
        if self.flush_cache {
            session.flush_cache();
        }
        if self.list_hosts || self.list_tasks || self.list_tags || self.syntax_check {
            session.disable_prompts();
        }
        let layout = result_layout(&config)?;
        let only_lists = self.list_hosts || self.list_tasks || self.list_tags || self.syntax_check;
        let (events, callback_guard) = if only_lists {
            Default::default()
        } else {
            callbacks::start_callbacks(&config, &self.run_info(&config), || {
                session.callback_variables()
            })
        };
        let ansible_output =
            AnsibleOutput::new(self.style(&config), open_console(&config), colour_mode(&config))
                .with_result_layout(layout)
                .with_events(events);
        let output = config
            .text("ANSIBLE_STDOUT_CALLBACK", "defaults", "stdout_callback")
            .filter(|name| callbacks::is_builtin_stdout_callback(name));
        let ansible_output = Arc::new(match output.as_deref().map(playbook::short_name) {
            Some(name @ ("minimal" | "oneline")) => ansible_output.with_results_only(
                MinimalOutput::new(name == "oneline", self.diff)
                    .with_diff_context(config.diff_context()),
            ),
            _ => ansible_output,
        });
        let observers = Arc::new(Observers(vec![ansible_output.clone()]));
        let run = session.new_guarded_run(!self.check, observers, &callback_guard)?;
        if self.list_hosts || self.list_tasks || self.list_tags || self.syntax_check {
            return self.print_listing(&run, &session);
        }
        if self.connection.verbose > 1 {
            for path in &session.playbooks {
                print(&format!(
                    "\nPLAYBOOK: {}\n{} plays in {}\n",
                    path.display(),
                    run.load_plays(path, &[], 0)?.len(),
                    path.display()
                ));
            }
        }
        ansible_output.set_host_patterns(|| callbacks::host_patterns(&run, &session.playbooks));
        run.enable_host_locking();
        let outcome = runtime()?.block_on(async {
            let outcome = run_until_signal(&run, &session.playbooks).await;
            if self.may_change_hosts() {
                run.reconcile_ledgers().await;
                run.record_run_end(outcome.is_ok() && run.completed_all_work()).await;
            }
            run.remotes.close().await;
            outcome
        });
        let counts: Vec<_> =
            run.progress.counts().into_iter().map(|(host, counts, _)| (host, counts)).collect();
        if outcome.is_ok() || !counts.is_empty() {
            ansible_output.print_recap_with_stats(&counts, &language::locks::lock(&run.stats));
            if session.show_custom_stats {
                ansible_output.print_custom_stats(&language::locks::lock(&run.stats));
            }
            ansible_output.finish();
        }
        callback_guard.check()?;
        crate::cli::rules::report_if_rejected(&run, outcome)?;
        // As in Ansible, an unmatched `--start-at-task` does not fail the run.
        run.unmatched_start_at_error()
            .iter()
            .for_each(|error| eprint(&Paint::stderr().red(&error_block(error))));
        self.write_retry_file(&config, &run);
        Ok(ansible_exit_code(&run))
    }

    /// Returns the command-line information that is passed to callbacks.
    fn run_info(&self, config: &Config) -> RunInfo {
        let arguments = serde_json::json!({
            "args": self.playbook.playbooks, "check": self.check, "diff": self.diff, "verbosity": self.connection.verbose,
            "tags": self.playbook.tags, "skip_tags": self.playbook.skip_tags, "subset": self.hosts.limit, "inventory": self.hosts.inventory,
            "forks": self.connection.forks, "become": self.connection.becomes, "remote_user": self.connection.user,
            "extra_vars": self.playbook.extra_vars, "start_at_task": self.playbook.start_at_task,
        });
        let playbook = self.playbook.playbooks.first().cloned().unwrap_or_default();
        RunInfo {
            playbook,
            verbosity: self.connection.verbose,
            colour: colour_mode(config).colour,
            arguments,
            may_replace_stdout: true,
        }
    }

    /// Writes the failed hosts to a retry file for `--limit @FILE`, if retry files are enabled.
    fn write_retry_file(&self, config: &Config, run: &Run) {
        let counts = run.progress.counts();
        let failed: Vec<&str> = counts
            .iter()
            .filter(|(_, c, _)| c.failed + c.unreachable > 0)
            .map(|(host, ..)| host.as_str())
            .collect();
        let Some(playbook) = self.playbook.playbooks.first().filter(|_| !failed.is_empty()) else {
            return;
        };
        if config.flag("ANSIBLE_RETRY_FILES_ENABLED", "defaults", "retry_files_enabled")
            != Some(true)
        {
            return;
        }
        let next_to_playbook = std::path::absolute(playbook)
            .unwrap_or_else(|_| playbook.clone())
            .with_extension("retry");
        let directory = config
            .paths("ANSIBLE_RETRY_FILES_SAVE_PATH", "defaults", "retry_files_save_path")
            .into_iter()
            .next();
        let path = directory
            .and_then(|directory| Some(directory.join(next_to_playbook.file_name()?)))
            .unwrap_or(next_to_playbook);
        let created = path.parent().map_or(Ok(()), std::fs::create_dir_all);
        match created.and_then(|()| {
            language::files::write::write_public(
                &path,
                format!("{}\n", failed.join("\n")).as_bytes(),
            )
        }) {
            Ok(()) => print(&format!("\tto retry, use: --limit @{}\n", path.display())),
            Err(error) => eprint(&format!(
                "[WARNING]: Could not create retry file '{}'. {error}\n",
                path.display()
            )),
        }
    }

    /// Reads the output style from the configuration.
    fn style(&self, config: &Config) -> Style {
        let flag = |variable: &str, key: &str| config.flag(variable, "defaults", key);
        let format =
            config.text("ANSIBLE_CALLBACK_RESULT_FORMAT", "defaults", "callback_result_format");
        // The legacy `yaml` stdout callback is equivalent to this option.
        let plugin = config.text("ANSIBLE_STDOUT_CALLBACK", "defaults", "stdout_callback");
        Style {
            verbosity: self.connection.verbose,
            checks: self.check,
            skipped: flag("ANSIBLE_DISPLAY_SKIPPED_HOSTS", "display_skipped_hosts") != Some(false),
            ok: flag("ANSIBLE_DISPLAY_OK_HOSTS", "display_ok_hosts") != Some(false),
            failures_apart: flag("ANSIBLE_DISPLAY_FAILED_STDERR", "display_failed_stderr")
                == Some(true),
            markers: flag("ANSIBLE_CHECK_MODE_MARKERS", "check_mode_markers") == Some(true),
            paths: flag("ANSIBLE_SHOW_TASK_PATH_ON_FAILURE", "show_task_path_on_failure")
                == Some(true),
            starts: flag("ANSIBLE_SHOW_PER_HOST_START", "show_per_host_start") == Some(true),
            included: flag("ANSIBLE_DISPLAY_INCLUDED_HOSTS", "display_included_hosts")
                != Some(false),
            arguments: flag("ANSIBLE_DISPLAY_ARGS_TO_STDOUT", "display_args_to_stdout")
                == Some(true),
            yaml: format.or(plugin).is_some_and(|name| name.rsplit('.').next() == Some("yaml")),
            pretty: flag("ANSIBLE_CALLBACK_FORMAT_PRETTY", "callback_format_pretty"),
        }
    }

    /// Prints each playbook's plays for `--list-hosts`, `--list-tasks` and `--list-tags`. For
    /// `--syntax-check` it only compiles them.
    fn print_listing(&self, run: &Arc<Run>, session: &Session) -> Result<u8, Vec<Diagnostic>> {
        for path in &session.playbooks {
            print(&format!("\nplaybook: {}\n", path.display()));
            let plays = run.load_plays(path, &[], 0)?;
            let listings = run.listings(path)?;
            for (number, (play_use, listing)) in plays.iter().zip(&listings).enumerate() {
                if !self.syntax_check {
                    self.print_play_listing(number + 1, play_use, listing);
                }
            }
        }
        Ok(0)
    }

    fn print_play_listing(
        &self,
        number: usize,
        play_use: &PlayOccurrence,
        listing: &run::apply::PlayListing,
    ) {
        let tags = |tags: &[String]| {
            let mut tags = tags.to_vec();
            tags.sort();
            format!("TAGS: [{}]", tags.join(", "))
        };
        let pattern = play_use.play.hosts.raw_value().to_string();
        print(&format!(
            "\n  play #{number} ({pattern}): {}\t{}\n",
            listing.name,
            tags(&listing.tags)
        ));
        if self.list_hosts {
            print(&format!("    pattern: ['{pattern}']\n    hosts ({}):\n", listing.hosts.len()));
            listing.hosts.iter().for_each(|h| print(&format!("      {h}\n")));
        }
        if self.list_tasks {
            print("    tasks:\n");
            listing.tasks.iter().for_each(|(name, task_tags)| {
                print(&format!("      {name}\t{}\n", tags(task_tags)))
            });
        }
        if self.list_tags {
            let mut all: Vec<String> = listing.tasks.iter().flat_map(|(_, t)| t.clone()).collect();
            all.sort();
            all.dedup();
            print(&format!("      TASK {}\n", tags(&all)));
        }
    }
}

/// Returns the console, logging to the configured `log_path` if there is one.
fn open_console(config: &Config) -> Console {
    let Some(path) = config.text("ANSIBLE_LOG_PATH", "defaults", "log_path") else {
        return Console::default();
    };
    let path = config.setting_path("ANSIBLE_LOG_PATH", &path);
    Console::with_log_file(&path).unwrap_or_else(|error| {
        eprint(&format!("[WARNING]: log file at '{}' is not writeable and we cannot create it, aborting: {error}\n", path.display()));
        Console::default()
    })
}

/// Returns the colour mode, based on the terminal and the configuration.
pub(super) fn colour_mode(config: &Config) -> Paint {
    let forbidden = config.flag("ANSIBLE_NOCOLOR", "defaults", "nocolor") == Some(true);
    let forced = config.flag("ANSIBLE_FORCE_COLOR", "defaults", "force_color") == Some(true);
    Paint { colour: !forbidden && (forced || Paint::stdout().colour) }
}

/// Returns the exit code of a run, based on the final state of its hosts.
pub(crate) fn ansible_exit_code(run: &Run) -> u8 {
    let counts = run.progress.counts();
    // Only the final state matters, because `clear_host_errors` resets failures.
    let failed = counts.iter().any(|(_, _, host_exit)| *host_exit == Some(HostExit::Failed));
    let unreachable =
        counts.iter().any(|(_, _, host_exit)| *host_exit == Some(HostExit::Unreachable));
    match (failed, unreachable) {
        _ if run.is_rejected_by_rule() => crate::cli::rules::EXIT_REJECTED,
        _ if run.has_exceeded_max_failures() => EXIT_HOST_FAILED,
        (_, true) => EXIT_HOST_UNREACHABLE,
        (true, false) => EXIT_HOST_FAILED,
        _ => 0,
    }
}

/// Reads the result layout from the configuration.
fn result_layout(config: &Config) -> Result<ResultLayout, Vec<Diagnostic>> {
    let invalid_setting = |key: &str, value: &str, expected: &str| {
        vec![Diagnostic::input(format!("`{key}` is `{value}`: {expected}"))]
    };
    let indentation = match config.text(
        "ANSIBLE_CALLBACK_RESULT_INDENTATION",
        "defaults",
        "callback_result_indentation",
    ) {
        Some(text) => text.parse::<u8>().map_err(|_| {
            invalid_setting(
                "callback_result_indentation",
                &text,
                "expected an integer from 0 to 255",
            )
        })?,
        None => 4,
    };
    let width = config.text(
        "ANSIBLE_CALLBACK_YAML_LINE_WIDTH",
        "defaults",
        "callback_result_yaml_line_width",
    );
    let width = match width.as_deref() {
        None | Some("default") => Some(80),
        Some("no-break") => None,
        Some("terminal-width") => Some(report::ansible::columns()),
        Some(other) => {
            return Err(invalid_setting(
                "callback_result_yaml_line_width",
                other,
                "expected `default`, `no-break` or `terminal-width`",
            ));
        }
    };
    let callback = config.text("ANSIBLE_STDOUT_CALLBACK", "defaults", "stdout_callback");
    let is_debug = matches!(callback.as_deref(), Some("debug" | "ansible.posix.debug"));
    Ok(ResultLayout::new(indentation.into(), width)
        .with_text_sections(is_debug)
        .with_diff_context(config.diff_context()))
}
