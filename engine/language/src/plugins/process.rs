//! The Python processes: one for the whole run, started at the first use, and one for each action that runs at the same time.

use super::messages::{self, Answer};
use super::stand_ins::{self, is_package};
use super::{Answers, Trouble};
use crate::collections::installed;
use modules::value::Value;
use serde_json::Value as Json;
use std::cell::RefCell;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Stdio};
use std::sync::{Mutex, PoisonError};

/// What the process runs: its part of the conversation, which comes as the first line of its input.
const SCRIPT: &str = include_str!("helper.py");
/// Reads that line, and not a byte more.
const START: &str = "import json; script, sources = json.loads(open(0, 'rb', 0, closefd=False).readline()); exec(script)";

pub(super) struct Helper {
    process: Child,
    to: ChildStdin,
    from: BufReader<ChildStdout>,
}

/// The process while nobody talks to it.
static IDLE: Mutex<Option<Helper>> = Mutex::new(None);

thread_local! {
    /// The process while this thread answers a question of a plugin, for which it may need another plugin.
    static WAITING: RefCell<Option<Helper>> = const { RefCell::new(None) };
}

/// Sends a request to the shared Python process, starting it if need be, and returns the reply. `answers` serves the plugin's questions
/// meanwhile; `path`, its file, is recorded as an input of the plan.
pub(super) fn ask(request: &Json, path: &Path, answers: &mut Answers<'_>) -> Result<Value, Trouble> {
    // A saved plan holds to the plugins that it was made with.
    let _ = crate::files::inputs::read(path);
    if let Some(helper) = WAITING.take() {
        let (helper, answer) = helper.talk(request, answers);
        WAITING.set(Some(helper));
        return answer;
    }
    let mut idle = IDLE.lock().unwrap_or_else(PoisonError::into_inner);
    let helper = idle.take().map_or_else(|| Helper::start(path), Ok)?;
    let (helper, answer) = helper.talk(request, answers);
    // One that ended is not asked again: the next plugin gets a new one.
    *idle = Some(helper).filter(|_| !matches!(answer, Err(Trouble::NoPython(_))));
    answer
}

/// Processes whose action is over.
static APART: Mutex<Vec<Helper>> = Mutex::new(Vec::new());

/// Sends a request as `ask` does, but to a pooled process of its own, so that a slow action blocks no other plugin.
pub(super) fn ask_apart(request: &Json, path: &Path, answers: &mut Answers<'_>) -> Result<Value, Trouble> {
    let _ = crate::files::inputs::read(path);
    let free = || APART.lock().unwrap_or_else(PoisonError::into_inner);
    let idle = free().pop();
    let (helper, answer) = idle.map_or_else(|| Helper::start(path), Ok)?.talk(request, answers);
    if !matches!(answer, Err(Trouble::NoPython(_))) {
        free().push(helper);
    }
    answer
}

impl Helper {
    /// Starts a Python helper process that can import the collections found from `near`.
    pub(super) fn start(near: &Path) -> Result<Helper, Trouble> {
        let python = installed::installed().map_or_else(|| "python3".into(), |ansible| ansible.python.clone());
        // Nothing is written beside the user's files.
        let mut command = crate::python::code(&python, &["-B", "-W", "ignore"], START);
        command.args(installed::collections(near));
        // Ctrl-C is this program's to answer; the process ends with it, and what the process runs.
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let failed = |e: std::io::Error| Trouble::NoPython(format!("cannot start `{}`: {e}", python.display()));
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().map_err(failed)?;
        match (process.stdin.take(), process.stdout.take()) {
            (Some(mut to), Some(from)) => {
                let sources: Vec<_> = stand_ins::all().map(|(name, text)| (name, (text, is_package(name)))).collect();
                writeln!(to, "{}", serde_json::json!([SCRIPT, sources])).map_err(failed)?;
                Ok(Helper { process, to, from: BufReader::new(from) })
            }
            _ => Err(Trouble::NoPython("it has no input and output".into())),
        }
    }

    /// Sends a request, and answers questions until the reply to it comes.
    fn talk(mut self, request: &Json, answers: &mut Answers<'_>) -> (Helper, Result<Value, Trouble>) {
        let mut heard = self.exchange(request);
        while let Ok(Answer::Asks(question)) = heard {
            WAITING.set(Some(self));
            let answer = answers(question);
            // Whoever took it meanwhile has put it back.
            let Some(back) = WAITING.take() else { unreachable!("a thread that answers holds the process") };
            self = back;
            heard = self.exchange(&messages::answer(&answer));
        }
        let answer = match heard {
            Ok(Answer::Value(value)) => Ok(value),
            Ok(Answer::Error { words, line }) => Err(Trouble::Raised(words, line)),
            Ok(Answer::Asks(_)) => Err(Trouble::NoPython("it asks in vain".into())),
            Err(trouble) => Err(trouble),
        };
        (self, answer)
    }

    /// Sends a line and reads one.
    fn exchange(&mut self, message: &Json) -> Result<Answer, Trouble> {
        self.send(message)?;
        let line = self.line()?;
        messages::said(&line).ok_or_else(|| Trouble::NoPython(format!("it said `{}`", line.trim_end())))
    }

    /// Sends a line.
    pub(super) fn send(&mut self, message: &Json) -> Result<(), Trouble> {
        writeln!(self.to, "{message}").and_then(|()| self.to.flush()).map_err(|_| self.ended())
    }

    /// Reads a line.
    pub(super) fn line(&mut self) -> Result<String, Trouble> {
        let mut line = String::new();
        match self.from.read_line(&mut line) {
            Ok(1..) => Ok(line),
            _ => Err(self.ended()),
        }
    }

    /// Waits for the Python process to exit and returns the error with its exit status.
    fn ended(&mut self) -> Trouble {
        let ended = self.process.wait().map_or_else(|e| e.to_string(), |status| status.to_string());
        Trouble::NoPython(format!("Python ended ({ended})"))
    }
}
