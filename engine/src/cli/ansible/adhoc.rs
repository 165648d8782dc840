//! Ad hoc commands (`engine run` and `ansible`): runs one task on the hosts that match a pattern.

use super::EXIT_OPTIONS_ERROR;
use super::callbacks::{RunInfo, host_patterns, start_callbacks};
use super::playbook::colour_mode;
use super::plugin_guard::CallbackGuard;
use super::trailing_options::Words;
use crate::cli::apply::signals::run_until_signal;
use crate::cli::exit::CommandResult;
use crate::cli::setup::config::Config;
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use crate::cli::setup::runtime::runtime;
use crate::cli::setup::session::Session;
use clap::Parser;
use language::diagnostic::Diagnostic;
use plan::event::{Observer, Observers};
use playbook::accepts_free_form;
use report::ansible::{AnsibleOutput, Console, JobEvents, Style};
use report::minimal::MinimalOutput;
use report::tree::Tree;
use run::apply::Run;
use serde_json::{Value as Json, json};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use terminal::output::{eprint, print};

/// Options shared by the commands that run ad hoc tasks.
#[derive(Debug, Clone, clap::Args)]
pub(super) struct AdHocOptions {
    #[command(flatten)]
    pub(super) hosts: InventoryOptions,
    #[command(flatten)]
    pub(super) connection: ConnectionOptions,
    /// Host pattern, such as `web` or `web:&production`
    #[arg(value_name = "PATTERN")]
    pub(super) pattern: String,
    /// Set extra variables from `name=value` pairs, inline YAML or JSON, or `@FILE` (repeatable)
    #[arg(short = 'e', long = "extra-vars", value_name = "VARS")]
    extra_vars: Vec<String>,
    /// Report what would change without changing anything (check mode)
    #[arg(short = 'C', long)]
    pub(super) check: bool,
    /// Show diffs of changed files
    #[arg(short = 'D', long)]
    pub(super) diff: bool,
    /// Print each host's result on a single line
    #[arg(short = 'o', long)]
    one_line: bool,
    /// List the matching hosts without running anything
    #[arg(long)]
    pub(super) list_hosts: bool,
    /// Fail the task if it runs longer than this many seconds
    #[arg(long, value_name = "SECONDS")]
    task_timeout: Option<u64>,
}

/// Run an ad hoc command or module on hosts.
///
/// The task runs immediately, without a plan or a confirmation prompt.
///
/// A single argument is run by the host's shell: `engine run web 'df -h | tail -1'`
///
/// Several arguments are run as a command, without a shell:
/// `engine run web systemctl restart nginx`
///
/// With `--module`, the arguments are passed to the module:
/// `engine run web -b -m apt name=nginx state=present`
///
/// Options must precede the command, because everything after its first word belongs to it.
#[derive(Debug, clap::Args)]
pub(crate) struct RunTask {
    #[command(flatten)]
    options: AdHocOptions,
    /// Run this module instead of a command
    #[arg(short = 'm', long, value_name = "MODULE")]
    module: Option<String>,
    /// The command or module arguments as a single string, as with `ansible -a`
    #[arg(
        short = 'a',
        long,
        value_name = "ARGS",
        allow_hyphen_values = true,
        conflicts_with = "words"
    )]
    args: Option<String>,
    /// Command to run, or module arguments as `name=value` pairs
    #[arg(value_name = "ARG", trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<String>,
}

/// Run a single task on hosts, with the options and exit codes of `ansible`.
#[derive(Debug, Parser)]
#[command(name = "ansible", version = super::version(), max_term_width = 100)]
pub(crate) struct AdHoc {
    #[command(flatten)]
    options: AdHocOptions,
    /// Module to run [default: the `module_name` setting, or `command`]
    #[arg(short = 'm', long = "module-name", value_name = "MODULE")]
    module: Option<String>,
    /// Module arguments, as `name=value` pairs or a JSON object
    #[arg(
        short = 'a',
        long = "args",
        value_name = "ARGS",
        default_value = "",
        allow_hyphen_values = true
    )]
    args: String,
    /// Directory to treat as the playbook directory [default: the `playbook_dir` setting, or the
    /// current directory]
    #[arg(long, value_name = "DIR")]
    playbook_dir: Option<PathBuf>,
    /// Run the task asynchronously, with this time limit in seconds
    #[arg(short = 'B', long, value_name = "SECONDS")]
    background: Option<u64>,
    /// Seconds between status checks of a `--background` task
    #[arg(short = 'P', long, value_name = "SECONDS", default_value = "15")]
    poll: u64,
    /// Save each host's result to its own file in this directory
    #[arg(short = 't', long, value_name = "DIR")]
    tree: Option<PathBuf>,
    /// Discard the inventory hosts' cached facts before running
    #[arg(long)]
    flush_cache: bool,
}

impl AdHocOptions {
    /// Opens a session whose only playbook is a single play containing this task.
    fn open_session(
        &self,
        name: &str,
        directory: Option<&std::path::Path>,
        mut task: Json,
        lenient: bool,
    ) -> Result<Session, Vec<Diagnostic>> {
        if let Some(seconds) = self.task_timeout {
            task["timeout"] = seconds.into();
        }
        let play = json!([{ "name": name, "hosts": self.pattern, "gather_facts": false, "tasks": [task] }]);
        let playbook =
            PlaybookOptions { extra_vars: self.extra_vars.clone(), ..PlaybookOptions::default() };
        let inline_playbook = (
            crate::cli::setup::playbooks::playbook_directory(directory).join("adhoc"),
            play.to_string(),
        );
        let hosts =
            InventoryOptions { lenient: lenient || self.hosts.lenient, ..self.hosts.clone() };
        Session::for_inline_playbook(
            &hosts,
            &playbook,
            &self.connection,
            self.diff,
            inline_playbook,
        )
    }

    /// Runs the task and returns the finished run. With `--list-hosts`, prints the hosts instead
    /// and returns `None`.
    fn execute(
        &self,
        session: &Session,
        output: MinimalOutput,
        tree: Option<&Path>,
        (events, guard): (Option<JobEvents>, CallbackGuard),
    ) -> Result<Option<Arc<Run>>, Vec<Diagnostic>> {
        let config = Config::read();
        let output = output.with_diff_context(config.diff_context());
        let mut observers: Vec<Arc<dyn Observer>> = Vec::new();
        let mut event_output = None;
        if events.is_some() {
            let full =
                AnsibleOutput::new(Style::default(), Console::default(), colour_mode(&config));
            let full = Arc::new(full.with_events(events).with_results_only(output));
            observers.push(full.clone());
            event_output = Some(full);
        } else {
            observers.push(Arc::new(output));
        }
        if let Some(directory) = tree.filter(|_| !self.list_hosts) {
            observers.push(Arc::new(Tree::of(directory).map_err(|error| vec![*error])?));
        }
        let run = session.new_guarded_run(!self.check, Arc::new(Observers(observers)), &guard)?;
        if self.list_hosts {
            let hosts = session.selected_hosts(&self.pattern)?;
            let lines: String = hosts.iter().map(|h| format!("    {h}\n")).collect();
            print(&format!("  hosts ({}):\n{lines}", hosts.len()));
            return Ok(None);
        }
        if let Some(output) = &event_output {
            output.set_host_patterns(|| host_patterns(&run, &session.playbooks));
        }
        let outcome = runtime()?.block_on(async {
            let outcome = run_until_signal(&run, &session.playbooks).await;
            run.remotes.close().await;
            outcome
        });
        if let Some(output) = &event_output {
            let counts = run.progress.counts().into_iter().map(|(host, counts, _)| (host, counts));
            output.print_recap(&counts.collect::<Vec<_>>());
        }
        guard.check()?;
        crate::cli::rules::report_if_rejected(&run, outcome)?;
        Ok(Some(run))
    }
}

impl RunTask {
    pub(crate) fn run(&self) -> CommandResult {
        let task = match (&self.module, self.words.as_slice()) {
            (module, []) if self.args.is_some() => {
                json!({ module.as_deref().unwrap_or("command"): self.args })
            }
            (Some(module), []) => json!({ module: null }),
            (Some(module), words) => json!({ module: parse_module_arguments(module, words) }),
            (None, []) if self.options.list_hosts => json!({ "ping": null }),
            (None, []) => {
                let error =
                    Diagnostic::new(language::diagnostic::Kind::Usage, "there is nothing to run");
                return Err(vec![
                    error.hint("`engine run PATTERN COMMAND…`, or `--module MODULE NAME=VALUE…`"),
                ]);
            }
            (None, [line]) => json!({ "shell": { "cmd": line } }),
            (None, words) => json!({ "command": { "argv": words, "expand_argument_vars": false } }),
        };
        let mut session = self.options.open_session("engine run", None, task, false)?;
        let are_pairs = self.module.as_deref().is_some_and(|module| !accepts_free_form(module));
        let command = <RunTask as clap::Args>::augment_args(clap::Command::new("run"));
        let (inventory, _) = session.inventory_and_limit();
        let selects_host =
            |pattern: &str| inventory.select(pattern).is_ok_and(|hosts| !hosts.is_empty());
        Words { words: &self.words, are_pairs }.check(&command, selects_host)?;
        session.disable_ledger();
        let AdHocOptions { one_line, diff, .. } = self.options;
        let output = MinimalOutput::new(one_line, diff);
        Ok(self
            .options
            .execute(
                &session,
                if one_line { output } else { output.with_live_output() },
                None,
                Default::default(),
            )?
            .map_or(language::diagnostic::EXIT_DONE, |run| crate::cli::plan::run_exit_code(&run)))
    }
}

/// Converts command-line words to module arguments. Returns a dictionary if every word is
/// `name=value` (values may contain spaces) and the module takes no free-form argument, and
/// otherwise a single string.
fn parse_module_arguments(module: &str, args: &[String]) -> Json {
    let pair = |word: &String| {
        word.split_once('=').map(|(name, value)| (name.to_owned(), Json::from(value)))
    };
    let pairs: Option<serde_json::Map<String, Json>> = args.iter().map(pair).collect();
    match pairs {
        Some(pairs) if !accepts_free_form(module) => pairs.into(),
        _ => args.join(" ").into(),
    }
}

impl AdHoc {
    /// Creates the command from a module and its arguments, as given by `-m` and `-a`.
    pub(super) fn for_module(
        options: AdHocOptions,
        module: &str,
        args: &str,
        playbook_dir: Option<PathBuf>,
    ) -> AdHoc {
        let module = Some(module.to_owned());
        AdHoc {
            options,
            module,
            args: args.to_owned(),
            playbook_dir,
            background: None,
            poll: 15,
            tree: None,
            flush_cache: false,
        }
    }

    /// Returns the module to run: `-m`, then the `module_name` setting, then `command`.
    fn module(&self, config: &Config) -> String {
        let configured =
            || config.text("", "defaults", "module_name").unwrap_or_else(|| "command".into());
        self.module.clone().unwrap_or_else(configured)
    }

    /// Returns the module arguments: `-a`, or else the `module_args` setting.
    fn args(&self, config: &Config) -> String {
        let configured = || config.text("ANSIBLE_MODULE_ARGS", "defaults", "module_args");
        Some(self.args.clone())
            .filter(|args| !args.is_empty())
            .or_else(configured)
            .unwrap_or_default()
    }

    pub(crate) fn run(&self) -> Result<u8, Vec<Diagnostic>> {
        let config = Config::read();
        let module = self.module(&config);
        let short = playbook::short_name(&module);
        if matches!(short, "command" | "shell" | "raw" | "script")
            && self.args(&config).trim().is_empty()
            && !self.options.list_hosts
        {
            eprint(&format!("[ERROR]: No argument passed to {module} module\n"));
            return Ok(EXIT_OPTIONS_ERROR);
        }
        Ok(self.execute()?.map_or(0, |run| super::playbook::ansible_exit_code(&run)))
    }

    /// Runs the task and returns the finished run. With `--list-hosts`, prints the hosts instead
    /// and returns `None`.
    pub(super) fn execute(&self) -> Result<Option<Arc<Run>>, Vec<Diagnostic>> {
        let config = Config::read();
        let module = self.module(&config);
        let mut session = self.options.open_session(
            "Ansible Ad-Hoc",
            self.playbook_dir.as_deref(),
            self.build_task(&module, &self.args(&config)),
            true,
        )?;
        session.use_ansible_behaviour();
        session.disable_ledger();
        if self.flush_cache {
            session.flush_cache();
        }
        let setting = config.text("ANSIBLE_STDOUT_CALLBACK", "defaults", "stdout_callback");
        let one_line = self.options.one_line || setting.as_deref() == Some("oneline");
        self.options.execute(
            &session,
            MinimalOutput::new(one_line, self.options.diff),
            self.tree.as_deref(),
            self.start_callbacks(&config, &session),
        )
    }

    /// Starts the callbacks if `bin_ansible_callbacks` is set, as ansible-runner does.
    fn start_callbacks(
        &self,
        config: &Config,
        session: &Session,
    ) -> (Option<JobEvents>, CallbackGuard) {
        let setting =
            config.flag("ANSIBLE_LOAD_CALLBACK_PLUGINS", "defaults", "bin_ansible_callbacks");
        if setting != Some(true) || self.options.list_hosts {
            return Default::default();
        }
        let run_info = RunInfo {
            playbook: self.playbook_dir.clone().unwrap_or_default().join("__adhoc_playbook__"),
            verbosity: self.options.connection.verbose,
            colour: colour_mode(config).colour,
            arguments: json!({
                "args": self.options.pattern, "check": self.options.check, "diff": self.options.diff,
                "module_name": self.module(config), "module_args": self.args(config),
                "subset": self.options.hosts.limit, "inventory": self.options.hosts.inventory,
            }),
            may_replace_stdout: true,
        };
        start_callbacks(config, &run_info, || session.callback_variables())
    }

    /// Builds the playbook task as JSON from a module and its `-a` string, adding `async` and
    /// `poll` if `-B` is given.
    fn build_task(&self, module: &str, args: &str) -> Json {
        let args: Json = match serde_json::from_str(args) {
            Ok(map @ Json::Object(_)) => map,
            _ => Json::from(args),
        };
        let mut task = match (module.contains("{{"), &args) {
            (false, Json::String(text)) if text.is_empty() => json!({ module: null }),
            (false, args) => json!({ module: args }),
            (true, Json::String(text)) => json!({ "action": format!("{module} {text}") }),
            (true, args) => json!({ "action": { "module": module }, "args": args }),
        };
        if let Some(seconds) = self.background {
            task["async"] = seconds.into();
            task["poll"] = self.poll.into();
        }
        task
    }
}
