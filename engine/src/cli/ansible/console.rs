//! `ansible-console`: an interactive shell that runs one task per line on a changeable selection of
//! hosts.

use super::adhoc::{AdHoc, AdHocOptions};
use super::doc;
use crate::cli::setup::passwords;
use crate::cli::setup::session::Session;
use clap::{CommandFactory, FromArgMatches, Parser};
use language::diagnostic::{Diagnostic, EXIT_DONE};
use playbook::{is_builtin_module, library};
use std::io::{BufRead, IsTerminal};
use std::path::PathBuf;
use terminal::output::{eprint, print};

/// Run tasks interactively, with the options of `ansible-console`.
#[derive(Debug, Parser)]
#[command(name = "ansible-console", version = super::version(), max_term_width = 100, after_help = HELP)]
pub(crate) struct ConsoleProgram {
    #[command(flatten)]
    options: AdHocOptions,
    /// Directory to treat as the playbook directory [default: the `playbook_dir` setting, or the
    /// current directory]
    #[arg(long, value_name = "DIR")]
    playbook_dir: Option<PathBuf>,
}

const HELP: &str = "\
Enter a module name followed by its arguments, or one of these commands:
  !COMMAND, shell COMMAND   Run a shell command on the selected hosts
  cd [PATTERN]              Select the hosts that match a pattern (default: all)
  list [groups]             List the selected hosts, or the inventory's groups
  become [yes|no]           Set or toggle privilege escalation
  become_user USER          Set the user to become
  become_method METHOD      Set the privilege escalation method
  remote_user USER          Set the user to log in as
  check [yes|no]            Set or toggle check mode
  diff [yes|no]             Set or toggle diffs of changed files
  forks N                   Set the number of hosts to work on in parallel
  timeout SECONDS           Set the connection timeout
  verbosity N               Set the verbosity level
  help [MODULE]             Show this help, or a module's documentation
  exit                      Leave the console (or press Ctrl-D)
";

/// Parses the command line of `ansible-console`, whose pattern defaults to `all`.
///
/// # Errors
/// Returns a usage error, or the help text if it was requested.
pub(super) fn parse_args() -> Result<ConsoleProgram, clap::Error> {
    let command = ConsoleProgram::command()
        .mut_arg("pattern", |pattern| pattern.required(false).default_value("all"));
    ConsoleProgram::from_arg_matches(&command.try_get_matches()?)
}

/// Whether the console reads another line or exits.
enum LineOutcome {
    Continue,
    Exit,
}

impl ConsoleProgram {
    pub(crate) fn run(mut self) -> Result<u8, Vec<Diagnostic>> {
        // Each line opens a new session, so cache passwords to avoid prompting again.
        passwords::enable_answer_cache();
        if self.options.list_hosts {
            self.print_hosts_or_groups(None)?;
            return Ok(EXIT_DONE);
        }
        let stdin = std::io::stdin();
        loop {
            if stdin.is_terminal() {
                let user = self
                    .options
                    .connection
                    .user
                    .clone()
                    .or_else(|| std::env::var("USER").ok())
                    .unwrap_or_default();
                terminal::prompt::prompt(&format!(
                    "{user}@{}{} ",
                    self.options.pattern,
                    if self.options.connection.becomes { "#" } else { "$" }
                ));
            }
            let mut line = String::new();
            match stdin.lock().read_line(&mut line) {
                Ok(1..) => {}
                _ => return Ok(EXIT_DONE),
            }
            match self.execute_line(line.trim()) {
                Ok(LineOutcome::Continue) => {}
                Ok(LineOutcome::Exit) => return Ok(EXIT_DONE),
                Err(errors) => errors.iter().for_each(|error| {
                    eprint(&format!("[ERROR]: {}\n", super::program_name::format_error(error)))
                }),
            }
        }
    }

    /// Executes one line, either a console command or a module call, and returns whether to
    /// continue.
    fn execute_line(&mut self, line: &str) -> Result<LineOutcome, Vec<Diagnostic>> {
        let (command, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        let rest = rest.trim();
        let input_error = |summary: String| Err(vec![Diagnostic::input(summary)]);
        let flag = |before: bool| match rest.to_lowercase().as_str() {
            "" => Some(!before),
            "yes" | "true" | "on" | "1" => Some(true),
            "no" | "false" | "off" | "0" => Some(false),
            _ => None,
        };
        let connection = &mut self.options.connection;
        let argument = (!rest.is_empty()).then(|| rest.to_owned());
        match command {
            _ if line.is_empty() || line.starts_with('#') => {}
            "exit" | "quit" | "EOF" => return Ok(LineOutcome::Exit),
            "help" | "?" if rest.is_empty() => print(HELP),
            "help" | "?" => {
                let page = doc::DocProgram::try_parse_from(["ansible-doc", "--", rest]);
                page.map_err(|error| vec![Diagnostic::input(error.to_string())])?.run()?;
            }
            "cd" => self.options.pattern = argument.unwrap_or_else(|| "all".into()),
            "list" => self.print_hosts_or_groups(argument.as_deref())?,
            "become_user" => connection.become_user = argument,
            "become_method" => connection.become_method = argument,
            "remote_user" => connection.user = argument,
            "forks" | "timeout" | "verbosity" => match (command, rest.parse::<u32>()) {
                ("forks", Ok(number @ 1..)) => connection.forks = Some(number as usize),
                ("timeout", Ok(number)) => connection.timeout = Some(number.into()),
                ("verbosity", Ok(number)) => connection.verbose = u8::try_from(number).unwrap_or(6),
                _ => return input_error(format!("`{command}` requires a number")),
            },
            "become" | "check" | "diff" => {
                let setting = match command {
                    "become" => &mut connection.becomes,
                    "check" => &mut self.options.check,
                    _ => &mut self.options.diff,
                };
                match flag(*setting) {
                    Some(value) => *setting = value,
                    None => return input_error(format!("`{command}` requires yes or no")),
                }
                print(&format!("{command}: {}\n", if *setting { "yes" } else { "no" }));
            }
            _ if line.starts_with('!') => self.run_module("shell", line[1..].trim())?,
            _ if is_builtin_module(command)
                || library::find(command, &[], &self.playbook_directory().join("site.yml"))
                    .is_some() =>
            {
                self.run_module(command, rest)?
            }
            _ => {
                return input_error(format!(
                    "there is no command or module `{command}`: `help` lists the commands, `ansible-doc -l` the modules"
                ));
            }
        }
        Ok(LineOutcome::Continue)
    }

    /// Runs a module ad hoc on the selected hosts, and discards the exit code.
    fn run_module(&self, module: &str, args: &str) -> Result<(), Vec<Diagnostic>> {
        AdHoc::for_module(self.options.clone(), module, args, self.playbook_dir.clone())
            .run()
            .map(drop)
    }

    /// Returns the directory used as the playbook directory.
    fn playbook_directory(&self) -> PathBuf {
        crate::cli::setup::playbooks::playbook_directory(self.playbook_dir.as_deref())
    }

    /// Lists the selected hosts, or the inventory's groups.
    fn print_hosts_or_groups(&self, subject: Option<&str>) -> Result<(), Vec<Diagnostic>> {
        let session = Session::without_playbook(&self.options.hosts, &self.options.connection)?;
        let names = if subject == Some("groups") {
            session.groups()
        } else {
            session.selected_hosts(&self.options.pattern)?
        };
        print(
            &names
                .iter()
                .map(|name| format!("{}\n", terminal::escape::escape_single_line(name)))
                .collect::<String>(),
        );
        Ok(())
    }
}
