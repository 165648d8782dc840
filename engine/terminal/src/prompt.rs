//! Prompts on the user's terminal, even if output is redirected.

use super::escape::escape_controls;
use super::wrap;
use indicatif::TermLike;
use language::locks::lock;
use rustix::termios::tcgetwinsize;
use std::fmt::Write as _;
use std::fs::File;
use std::io::{BufRead, BufReader, IsTerminal, Result, Write};
use std::sync::Mutex;

/// An interactive terminal.
pub struct Terminal(File);

impl Terminal {
    /// Opens the user's terminal for reading and writing. Returns `None` if none of stdin, stdout
    /// and stderr is a terminal, as in scripts, even those started by hand.
    pub fn open() -> Option<Terminal> {
        let streams = [
            std::io::stdin().is_terminal(),
            std::io::stdout().is_terminal(),
            std::io::stderr().is_terminal(),
        ];
        // If the terminal is not the controlling terminal, it is only reachable through the
        // standard streams.
        let controlling_terminal = streams.contains(&true).then(|| "/dev/tty".to_owned());
        let stream_paths = (0..3)
            .filter(|number| streams[*number])
            .map(|number| format!("/proc/self/fd/{number}"));
        controlling_terminal
            .into_iter()
            .chain(stream_paths)
            .find_map(|path| File::options().read(true).write(true).open(path).ok())
            .map(Terminal)
    }

    /// Writes text to the terminal, with control characters escaped.
    pub(crate) fn write_escaped(&self, text: &str) -> Result<()> {
        (&self.0).write_all(escape_controls(text, true).as_bytes())
    }

    /// Prints a question and returns the line typed in answer, without its line end. Returns an
    /// empty string at the end of input.
    pub fn ask(&self, question: &str) -> Result<String> {
        self.write_escaped(&wrap::for_terminal(&self.0, question))?;
        let mut line = String::new();
        if BufReader::new(&self.0).read_line(&mut line)? == 0 {
            // End of input does not echo a newline, so end the prompt's line here.
            self.write_escaped("\n")?;
        }
        Ok(line.trim_end_matches(['\r', '\n']).to_owned())
    }
}

/// Draws progress on stderr, whose terminal may be closed at any time. indicatif's own draw target
/// would abort the program in that case.
#[derive(Debug, Default)]
pub struct ProgressTarget(Mutex<String>);

impl ProgressTarget {
    /// Appends formatted text to the buffer that `flush` writes to stderr.
    fn buffer(&self, text: std::fmt::Arguments<'_>) -> Result<()> {
        // Writing to a `String` cannot fail.
        let _ = lock(&self.0).write_fmt(text);
        Ok(())
    }

    /// Buffers a cursor movement by `count` lines or columns, in the direction of ECMA-48's `letter`.
    fn move_cursor(&self, count: usize, letter: char) -> Result<()> {
        if count > 0 { self.buffer(format_args!("\u{1b}[{count}{letter}")) } else { Ok(()) }
    }
}

impl TermLike for ProgressTarget {
    fn width(&self) -> u16 {
        tcgetwinsize(std::io::stderr())
            .ok()
            .map(|size| size.ws_col)
            .filter(|width| *width > 0)
            .unwrap_or(80)
    }

    fn height(&self) -> u16 {
        tcgetwinsize(std::io::stderr())
            .ok()
            .map(|size| size.ws_row)
            .filter(|height| *height > 0)
            .unwrap_or(24)
    }

    fn move_cursor_up(&self, count: usize) -> Result<()> {
        self.move_cursor(count, 'A')
    }

    fn move_cursor_down(&self, count: usize) -> Result<()> {
        self.move_cursor(count, 'B')
    }

    fn move_cursor_right(&self, count: usize) -> Result<()> {
        self.move_cursor(count, 'C')
    }

    fn move_cursor_left(&self, count: usize) -> Result<()> {
        self.move_cursor(count, 'D')
    }

    fn write_line(&self, text: &str) -> Result<()> {
        self.buffer(format_args!("{text}\n"))
    }

    fn write_str(&self, text: &str) -> Result<()> {
        self.buffer(format_args!("{text}"))
    }

    fn clear_line(&self) -> Result<()> {
        self.buffer(format_args!("\r\u{1b}[2K"))
    }

    fn flush(&self) -> Result<()> {
        let buffered = std::mem::take(&mut *lock(&self.0));
        let mut err = std::io::stderr().lock();
        let _ = err.write_all(buffered.as_bytes()).and_then(|()| err.flush());
        Ok(())
    }
}

/// Shows a prompt on the terminal, or on stderr if there is no terminal.
pub fn prompt(text: &str) {
    if Terminal::open().is_none_or(|terminal| terminal.write_escaped(text).is_err()) {
        super::output::eprint(text);
    }
}

/// Reads one line from stdin, and returns it without its line ending. On a terminal it shows the
/// prompt first, and turns echo off if `hidden`.
pub fn read_line(text: &str, hidden: bool) -> std::io::Result<String> {
    use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
    let stdin = std::io::stdin();
    let original_mode = tcgetattr(&stdin).ok();
    if let Some(original_mode) = &original_mode {
        let mut prompt_mode = original_mode.clone();
        if hidden {
            prompt_mode.local_modes.remove(LocalModes::ECHO);
        }
        tcsetattr(&stdin, OptionalActions::Now, &prompt_mode)?;
        prompt(text);
    }
    let mut line = String::new();
    let read = stdin.read_line(&mut line);
    if let Some(original_mode) = &original_mode {
        tcsetattr(&stdin, OptionalActions::Now, original_mode)?;
        if hidden {
            prompt("\n");
        }
    }
    read.map(|_| line.trim_end_matches(['\r', '\n']).to_owned())
}
