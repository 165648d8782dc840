//! Sets up callback plugins and notifications, from the configuration and from the playbook's
//! directory.

use super::doc::plugin_options;
use super::plugin_guard::{CallbackGuard, ignores_plugin_errors};
use crate::cli::setup::config::Config;
use crate::cli::setup::unsupported::unsupported_setting_error;
use inventory::{Inventory, Var};
use language::diagnostic::Diagnostic;
use language::vars_plugins::{CONTINUE_HINT, missing_plugin};
use playbook::library;
use report::ansible::JobEvents;
use report::listeners::{
    Callback, JsonOutput, Junit, JunitOptions, Listener, LogPlays, Login, Mail, MailDelivery,
    MailEnvelope, Notifier, NotifyWhen, ProfileTasks, PythonCallbacks, Slack, Timer,
};
use report::tree::Tree;
use run::apply::Run;
use serde_json::{Map, Value as Json, json};
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;
use terminal::output::eprint;

/// The built-in stdout callbacks. `awx_display` is the one that ansible-runner uses.
const BUILTIN_STDOUT_CALLBACKS: [&str; 7] =
    ["awx_display", "debug", "default", "json", "minimal", "oneline", "yaml"];
/// The default SMTP port.
const DEFAULT_SMTP_PORT: u16 = 25;

/// Information about the run that is passed to callbacks.
pub(crate) struct RunInfo {
    /// The playbook's path.
    pub(crate) playbook: PathBuf,
    /// The number of `-v` flags.
    pub(crate) verbosity: u8,
    /// Whether to use colour.
    pub(crate) colour: bool,
    /// The command-line options, under Ansible's names.
    pub(crate) arguments: Json,
    /// Whether a stdout callback may replace the built-in output.
    pub(crate) may_replace_stdout: bool,
}

/// Sets up the callbacks and notifications that are configured or found next to the playbook.
/// Returns the event stream that feeds them, if there are any, and the guard through which they can
/// stop the run. `variables` is called only for Python callbacks; see [`describe_variables`].
pub(crate) fn start_callbacks(
    config: &Config,
    run_info: &RunInfo,
    variables: impl FnOnce() -> Json,
) -> (Option<JobEvents>, CallbackGuard) {
    let mut listeners: Vec<Box<dyn Listener>> =
        JobEvents::runner_listener().filter(|_| run_info.may_replace_stdout).into_iter().collect();
    let stdout_callback = config
        .text("ANSIBLE_STDOUT_CALLBACK", "defaults", "stdout_callback")
        .filter(|_| run_info.may_replace_stdout);
    let enabled = enabled_callbacks(config);
    let files = find_callback_files(callback_directories(config, &run_info.playbook));
    let find_file = |name: &str| files.iter().find(|file| file.has_name(name));
    let mut python_callbacks = Vec::new();
    let (mut is_stdout_callback, mut json) = (false, None);
    if let Some(name) = &stdout_callback {
        match find_file(name)
            .filter(|_| name != "awx_display")
            .map(|file| file.path.clone())
            .or_else(|| find_in_collection(name, run_info))
        {
            Some(path) if !is_builtin_stdout_callback(name) || find_file(name).is_some() => {
                python_callbacks.push(python_callback(config, name, path));
                is_stdout_callback = true;
            }
            _ if short_name(name) == "json" => json = Some(JsonOutput::default()),
            _ if is_builtin_stdout_callback(name) => {}
            _ => eprint(&format!(
                "[WARNING]: the stdout callback `{name}` was not found; using the default\n"
            )),
        }
    }
    // A stdout callback runs only as `stdout_callback`.
    let unless_stdout = |name: &str, path: PathBuf| {
        let is_stdout = std::fs::read_to_string(&path).is_ok_and(|text| has_stdout_type(&text));
        (!is_stdout).then(|| python_callback(config, name, path))
    };
    for name in &enabled {
        if let Some(file) = find_file(name) {
            python_callbacks.extend(unless_stdout(name, file.path.clone()));
        } else if let Some(builtin) = builtin_callback(config, name, run_info) {
            listeners.extend(builtin);
        } else if let Some(path) = find_in_collection(name, run_info) {
            python_callbacks.extend(unless_stdout(name, path));
        } else if !is_builtin_stdout_callback(name) {
            eprint(&format!("[WARNING]: Skipping callback plugin '{name}', unable to load\n"));
        }
    }
    let auto_enabled = files.iter().filter(|file| {
        !file.is_stdout_callback
            && !file.needs_enabling
            && !enabled.iter().any(|name| file.has_name(name))
    });
    python_callbacks
        .extend(auto_enabled.map(|file| python_callback(config, &file.name, file.path.clone())));
    listeners.extend(
        configured_notifications(config).map(|notices| Box::new(notices) as Box<dyn Listener>),
    );
    let mut run_info_json = json!({
        "verbosity": run_info.verbosity, "colour": run_info.colour, "playbook": run_info.playbook, "arguments": run_info.arguments,
    });
    if !python_callbacks.is_empty() {
        run_info_json["variables"] = variables();
    }
    let mut guard = CallbackGuard::default();
    let stop_run = (!ignores_plugin_errors(config)).then(|| guard.stop_function());
    let python = PythonCallbacks::start_with_stop(
        &python_callbacks,
        is_stdout_callback,
        &run_info_json,
        stop_run,
    );
    guard.needs_lockstep = python.as_ref().is_some_and(PythonCallbacks::may_stop_between_tasks);
    // Added last, so that their output appears where the built-in output would.
    listeners.extend(python.map(|callbacks| Box::new(callbacks) as Box<dyn Listener>));
    listeners.extend(json.map(|json| Box::new(json) as Box<dyn Listener>));
    (JobEvents::start_with_listeners(&run_info.playbook.display().to_string(), listeners), guard)
}

/// Fails if a plugin or setting that may change the result would have no effect, such as a callback
/// of a role or of another playbook than the first. The playbooks and their roles must have been
/// loaded.
pub(crate) fn require_supported_plugins(playbooks: &[PathBuf]) -> Result<(), Vec<Diagnostic>> {
    let (config, bases) = (Config::read(), language::plugins::base_dirs());
    if let Some(error) = unsupported_setting_error(&config) {
        return Err(vec![error.hint(CONTINUE_HINT)]);
    }
    if let Some(name) = missing_plugin() {
        let error =
            Diagnostic::input(format!("the vars plugin `{name}` is enabled, but not installed"));
        let error = error.note("tasks would use other values for the variables that it sets");
        return Err(vec![error.hint(CONTINUE_HINT)]);
    }
    let Some(playbook) = playbooks.first() else { return Ok(()) };
    let (found, enabled) =
        (find_callback_files(callback_directories(&config, playbook)), enabled_callbacks(&config));
    let others =
        find_callback_files(bases.iter().map(|base| base.join("callback_plugins")).collect());
    let is_missed = |file: &&CallbackFile| {
        !file.is_stdout_callback
            && (!file.needs_enabling || enabled.iter().any(|name| file.has_name(name)))
            && !found.iter().any(|found| found.name == file.name)
    };
    let Some(file) = others.iter().find(is_missed) else { return Ok(()) };
    let error = Diagnostic::input(format!("the callback `{}` is not loaded", file.path.display()))
        .note("callbacks are found only next to the first playbook and in configured directories")
        .hint("add its directory to `callback_plugins` in ansible.cfg");
    Err(vec![error.hint(CONTINUE_HINT)])
}

/// Returns the host pattern of each play as it is written, by the play's name.
pub(crate) fn host_patterns(run: &Arc<Run>, playbooks: &[PathBuf]) -> HashMap<String, String> {
    // The run itself reports a playbook that cannot be loaded.
    let plays = playbooks.iter().filter_map(|path| {
        Some(run.load_plays(path, &[], 0).ok()?.into_iter().zip(run.listings(path).ok()?))
    });
    plays
        .flatten()
        .map(|(play_use, listing)| (listing.name, host_pattern(&play_use.play.hosts)))
        .collect()
}

/// Returns a play's `hosts` as one unrendered pattern; a list is joined with commas.
pub(super) fn host_pattern(hosts: &language::yaml::Node) -> String {
    let joined_patterns = hosts.as_list().map(|all| {
        all.iter().map(|pattern| pattern.raw_value().to_string()).collect::<Vec<_>>().join(",")
    });
    joined_patterns.unwrap_or_else(|| hosts.raw_value().to_string())
}

/// Describes the variables that Python callbacks can read: extra variables, and those that the
/// inventory itself sets on groups. They are not rendered, and nothing decrypted is included.
pub(crate) fn describe_variables(inventory: &Inventory, extra_vars: playbook::Vars) -> Json {
    let describe = |name: &str, variable: &Var| {
        let is_decrypted = matches!(variable, Var::Source(node) if node.place().source.is_secret());
        let value = if is_decrypted { variable.raw().into_secret() } else { variable.raw() };
        (name.to_owned(), value.redacted().to_json())
    };
    let groups = inventory.groups.iter().map(|(name, group)| {
        let variables = group.vars.iter().map(|(name, variable)| describe(name, variable));
        (name.clone(), Json::Object(variables.collect()))
    });
    let extra = extra_vars.into_iter().map(|(name, node)| describe(&name, &Var::Source(node)));
    json!({"groups": Json::Object(groups.collect()), "extra": Json::Object(extra.collect())})
}

/// Returns a callback's name without its collection.
fn short_name(name: &str) -> &str {
    name.rsplit('.').next().unwrap_or(name)
}

/// Returns true if a name is unqualified or in a collection bundled with Ansible. Other collections
/// may use the same short name for a different plugin.
fn is_bundled_name(name: &str) -> bool {
    name == short_name(name)
        || name.starts_with("ansible.")
        || name.starts_with("community.general.")
}

/// Returns true if `name` is a built-in stdout callback.
pub(super) fn is_builtin_stdout_callback(name: &str) -> bool {
    is_bundled_name(name) && BUILTIN_STDOUT_CALLBACKS.contains(&short_name(name))
}

/// Returns the names of the enabled callbacks.
fn enabled_callbacks(config: &Config) -> Vec<String> {
    let list = config.list("ANSIBLE_CALLBACKS_ENABLED", "defaults", "callbacks_enabled");
    // The legacy name of the setting.
    if list.is_empty() {
        config.list("ANSIBLE_CALLBACK_WHITELIST", "defaults", "callback_whitelist")
    } else {
        list
    }
}

/// A callback plugin file, with the metadata that can be read without running it.
struct CallbackFile {
    name: String,
    path: PathBuf,
    /// True for a stdout callback.
    is_stdout_callback: bool,
    /// True if the callback must be enabled explicitly.
    needs_enabling: bool,
}

impl CallbackFile {
    fn has_name(&self, name: &str) -> bool {
        self.name == name || self.path.file_stem().is_some_and(|stem| stem == name)
    }
}

/// Returns the directories with callback plugins: next to the playbook, configured and default.
fn callback_directories(config: &Config, playbook: &Path) -> Vec<PathBuf> {
    let mut directories = vec![playbook.parent().unwrap_or(Path::new("")).join("callback_plugins")];
    directories.extend(config.paths("ANSIBLE_CALLBACK_PLUGINS", "defaults", "callback_plugins"));
    directories.extend(
        language::collections::installed::home_dir()
            .map(|home| home.join(".ansible/plugins/callback")),
    );
    directories.push("/usr/share/ansible/plugins/callback".into());
    directories
}

/// Finds the Python callback plugins in these directories. As in Ansible, they run automatically
/// unless they declare that they must be enabled.
fn find_callback_files(directories: Vec<PathBuf>) -> Vec<CallbackFile> {
    let mut found: Vec<CallbackFile> = Vec::new();
    for directory in directories {
        let mut paths: Vec<PathBuf> = std::fs::read_dir(directory)
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path())
            .collect();
        paths.retain(|path| path.extension().is_some_and(|extension| extension == "py"));
        paths.sort();
        for path in paths {
            let stem =
                path.file_stem().and_then(|stem| stem.to_str()).unwrap_or_default().to_owned();
            let text = std::fs::read_to_string(&path).unwrap_or_default();
            if stem.starts_with('_')
                || !text.contains("CallbackModule")
                || found.iter().any(|file| file.has_name(&stem))
            {
                continue;
            }
            let string_constant = |name: &str| super::doc::string_constant(&text, name);
            let is_set = |name: &str| {
                text.lines().any(|line| {
                    line.split_once('=')
                        .is_some_and(|(key, value)| key.trim() == name && value.trim() == "True")
                })
            };
            found.push(CallbackFile {
                name: string_constant("CALLBACK_NAME").unwrap_or(stem),
                is_stdout_callback: has_stdout_type(&text),
                needs_enabling: is_set("CALLBACK_NEEDS_ENABLED")
                    || is_set("CALLBACK_NEEDS_WHITELIST"),
                path,
            });
        }
    }
    found
}

/// Returns true if a plugin's source declares the type `stdout`.
fn has_stdout_type(source: &str) -> bool {
    super::doc::string_constant(source, "CALLBACK_TYPE").as_deref() == Some("stdout")
}

/// Returns the path of a callback in an installed collection.
fn find_in_collection(name: &str, run_info: &RunInfo) -> Option<PathBuf> {
    let (collection, plugin_name) =
        name.rsplit_once('.').filter(|(collection, _)| collection.contains('.'))?;
    let relative_path = Path::new("plugins/callback").join(plugin_name).with_extension("py");
    let collection_dirs =
        library::collection_directories(collection, &run_info.playbook).into_iter();
    let collection_roots = library::all_collection_roots(&run_info.playbook).into_iter();
    let collection_roots = collection_roots
        .map(|root| root.join("ansible_collections").join(collection.replacen('.', "/", 1)));
    collection_dirs
        .chain(collection_roots)
        .map(|directory| directory.join(&relative_path))
        .find(|path| path.is_file())
}

/// Describes a Python callback, with the values of its documented options.
fn python_callback(config: &Config, name: &str, path: PathBuf) -> Callback {
    let documented = plugin_options(&path);
    let options: Map<String, Json> = documented
        .as_object()
        .into_iter()
        .flatten()
        .map(|(option, spec)| {
            (option.clone(), json!({"type": spec["type"], "value": option_value(config, spec)}))
        })
        .collect();
    Callback { name: name.to_owned(), path, options: options.into() }
}

/// Returns an option's value from the environment, the configuration file or its default.
fn option_value(config: &Config, spec: &Json) -> Json {
    let text = |value: &Json, name: &str| value[name].as_str().unwrap_or_default().to_owned();
    let sources = |name: &str| spec[name].as_array().cloned().unwrap_or_default();
    let from_environment =
        sources("env").iter().find_map(|source| std::env::var(text(source, "name")).ok());
    let from_file = || {
        sources("ini")
            .iter()
            .find_map(|source| config.text("", &text(source, "section"), &text(source, "key")))
    };
    from_environment.or_else(from_file).map_or_else(|| spec["default"].clone(), Json::String)
}

/// Creates the named built-in callback with its documented options. Returns `None` if there is no
/// such callback, and `Some(None)` if it is misconfigured.
fn builtin_callback(
    config: &Config,
    name: &str,
    run_info: &RunInfo,
) -> Option<Option<Box<dyn Listener>>> {
    let is_on = |variable: &str, section: &str, key: &str, fallback: bool| {
        config.flag(variable, section, key).unwrap_or(fallback)
    };
    Some(match short_name(name) {
        _ if !is_bundled_name(name) => return None,
        "timer" => Some(Box::new(Timer(Instant::now()))),
        "profile_tasks" => {
            let setting =
                |variable: &str, key: &str| config.text(variable, "callback_profile_tasks", key);
            let max_rows = setting("PROFILE_TASKS_TASK_OUTPUT_LIMIT", "task_output_limit")
                .map_or(Some(20), |text| text.parse().ok());
            let order = setting("PROFILE_TASKS_SORT_ORDER", "sort_order")
                .unwrap_or_else(|| "descending".into());
            let summary_only = is_on(
                "PROFILE_TASKS_SUMMARY_ONLY",
                "callback_profile_tasks",
                "summary_only",
                false,
            );
            // Only Ansible's output has the task headings that the timestamps belong to.
            let summary_only = summary_only || !run_info.may_replace_stdout;
            Some(Box::new(ProfileTasks::new(max_rows, order, summary_only)))
        }
        "log_plays" => {
            let directory = config
                .paths("ANSIBLE_LOG_FOLDER", "callback_log_plays", "log_folder")
                .into_iter()
                .next();
            LogPlays::new(directory.unwrap_or_else(|| "/var/log/ansible/hosts".into()))
                .map(|log| Box::new(log) as Box<dyn Listener>)
        }
        "junit" => Some(Box::new(Junit::new(junit_options(config)))),
        "tree" => {
            let directory = config
                .paths("ANSIBLE_CALLBACK_TREE_DIR", "callback_tree", "directory")
                .into_iter()
                .next();
            match Tree::of(&directory.unwrap_or_else(|| config.resolve_path("~/.ansible/tree"))) {
                Ok(tree) => Some(Box::new(tree)),
                Err(error) => {
                    eprint(&format!("[WARNING]: {}\n", error.summary));
                    None
                }
            }
        }
        "slack" => {
            let setting = |variable: &str, key: &str| config.text(variable, "callback_slack", key);
            let Some(url) = setting("SLACK_WEBHOOK_URL", "webhook_url") else {
                eprint(
                    "[WARNING]: Slack Webhook URL was not provided. The Slack Webhook URL can be provided using the `SLACK_WEBHOOK_URL` environment variable.\n",
                );
                return Some(None);
            };
            Some(Box::new(Slack {
                url,
                channel: setting("SLACK_CHANNEL", "channel").unwrap_or_else(|| "#ansible".into()),
                username: setting("SLACK_USERNAME", "username").unwrap_or_else(|| "ansible".into()),
                agent: setting("", "http_agent")
                    .unwrap_or_else(|| concat!("engine/", env!("CARGO_PKG_VERSION")).into()),
                validate_certs: is_on(
                    "SLACK_VALIDATE_CERTS",
                    "callback_slack",
                    "validate_certs",
                    true,
                ),
            }))
        }
        "mail" => {
            let list = |key: &str| config.list("", "callback_mail", key);
            let Some(from) = config.text("", "callback_mail", "sender") else {
                eprint(
                    "[WARNING]: the callback `mail` needs `sender` in the section `callback_mail`\n",
                );
                return Some(None);
            };
            let server = config
                .text("SMTPHOST", "callback_mail", "smtphost")
                .unwrap_or_else(|| "localhost".into());
            let port = config
                .text("", "callback_mail", "smtpport")
                .and_then(|text| text.parse().ok())
                .unwrap_or(DEFAULT_SMTP_PORT);
            let to = if list("to").is_empty() { vec!["root".into()] } else { list("to") };
            Some(Box::new(Mail(MailEnvelope {
                delivery: MailDelivery::Server(server, port, None),
                from,
                to,
                cc: list("cc"),
                bcc: list("bcc"),
                message_id_domain: config.text("", "callback_mail", "message_id_domain"),
            })))
        }
        _ => return None,
    })
}

/// Reads the `junit` options, which can only be set in the environment.
fn junit_options(config: &Config) -> JunitOptions {
    let text = |name: &str| config.text(&format!("JUNIT_{name}"), "", "");
    let is_on = |name: &str| text(name).is_some_and(|text| text.eq_ignore_ascii_case("true"));
    JunitOptions {
        output_dir: text("OUTPUT_DIR")
            .map_or_else(|| config.resolve_path("~/.ansible.log"), Into::into),
        task_class: is_on("TASK_CLASS"),
        task_relative_path: text("TASK_RELATIVE_PATH").map(Into::into),
        replace_out_of_tree_path: text("REPLACE_OUT_OF_TREE_PATH"),
        fail_on_change: is_on("FAIL_ON_CHANGE"),
        fail_on_ignore: is_on("FAIL_ON_IGNORE"),
        include_setup_tasks_in_report: text("INCLUDE_SETUP_TASKS_IN_REPORT")
            .is_none_or(|text| text.eq_ignore_ascii_case("true")),
        hide_task_arguments: is_on("HIDE_TASK_ARGUMENTS"),
        test_case_prefix: text("TEST_CASE_PREFIX").unwrap_or_default(),
    }
}

/// Returns the end-of-run notifications, if any are configured.
pub(in crate::cli) fn configured_notifications(config: &Config) -> Option<Notifier> {
    let setting = |key: &str| {
        config
            .text(&format!("ENGINE_NOTIFY_{}", key.to_uppercase()), "notify", key)
            .filter(|text| !text.is_empty())
    };
    let to = config.list("ENGINE_NOTIFY_MAIL", "notify", "mail");
    let (webhook, slack) = (setting("webhook"), setting("slack"));
    if webhook.is_none() && slack.is_none() && to.is_empty() {
        return None;
    }
    let when = match setting("on").as_deref() {
        None | Some("always") => NotifyWhen::Always,
        Some("change") => NotifyWhen::Change,
        Some("failure") => NotifyWhen::Failure,
        Some(other) => {
            eprint(&format!(
                "[WARNING]: `on` in the section `notify` must be always, change or failure, not `{other}`; using always\n"
            ));
            NotifyWhen::Always
        }
    };
    let delivery = setting("smtp").map_or(MailDelivery::Sendmail, |server| {
        let (name, port) = server
            .rsplit_once(':')
            .and_then(|(name, port)| Some((name, port.parse().ok()?)))
            .unwrap_or((&server, DEFAULT_SMTP_PORT));
        let password = setting("smtp_password_file")
            .and_then(|path| {
                let warn = |error: &std::io::Error| {
                    eprint(&format!(
                        "[WARNING]: `smtp_password_file` cannot be read: {path}: {error}\n"
                    ))
                };
                std::fs::read_to_string(config.resolve_path(&path)).inspect_err(warn).ok()
            })
            .unwrap_or_default();
        let login = setting("smtp_user").map(|user| Login {
            user,
            password: password.trim_end_matches(['\r', '\n']).to_owned(),
        });
        MailDelivery::Server(name.to_owned(), port, login)
    });
    let from = setting("mail_from").unwrap_or_else(|| {
        format!("engine@{}", rustix::system::uname().nodename().to_string_lossy())
    });
    let mail = (!to.is_empty()).then(|| MailEnvelope {
        delivery,
        from,
        to,
        cc: Vec::new(),
        bcc: Vec::new(),
        message_id_domain: None,
    });
    Some(Notifier {
        when,
        webhook,
        slack,
        mail,
        started: plan::document::now(),
        failures: std::sync::Mutex::default(),
    })
}
