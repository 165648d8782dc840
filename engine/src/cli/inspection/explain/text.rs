//! The text format of `engine explain`.

use language::printable::{escape_json, escape_single_line};
use protocol::model::format1::read_gap;
use report::plan::text::format_hosts;
use run::explain::{
    Answer, Definition, DefinitionStatus, Evaluation, Explanation, Runs, TaskUse, Variable,
    Viewpoint,
};
use serde_json::Value as Json;
use terminal::paint::Paint;

/// The name of the empty play that is evaluated if there is no playbook.
pub(super) const NO_PLAYBOOK: &str = "(no playbook)";

/// A longer value is printed on several lines if it is the subject, and is shortened otherwise.
const MAX_INLINE_CHARS: usize = 72;
/// The number of plays or tasks that are named for one answer.
const MAX_VIEWPOINTS: usize = 3;
/// The number of definitions that are listed for the hosts that share a value.
const MAX_SHARED_DEFINITIONS: usize = 10;

/// Formats an explanation.
pub(super) fn render(explanation: &Explanation, paint: Paint) -> String {
    let mut page = Page { text: String::new(), paint };
    for answer in &explanation.values {
        page.write_answer(0, answer, true);
    }
    if !explanation.task_values.is_empty() {
        page.start_paragraph();
        page.write_line(0, &paint.bold("Some tasks see another definition or value:"));
        let is_defined = |answer: &Answer<Variable>| !answer.result.definitions.is_empty();
        let shows_all_definitions = !explanation.values.iter().any(is_defined);
        explanation
            .task_values
            .iter()
            .for_each(|answer| page.write_answer(1, answer, shows_all_definitions));
    }
    explanation.tasks.iter().for_each(|answer| page.write_task(answer));
    if !explanation.notes.is_empty() {
        page.start_paragraph();
    }
    for note in &explanation.notes {
        page.write_line(0, &format!("note: {}", escape_single_line(note)));
    }
    page.text
}

struct Page {
    text: String,
    paint: Paint,
}

impl Page {
    fn write_line(&mut self, depth: usize, text: &str) {
        self.text.extend(["  ".repeat(depth).as_str(), text.trim_end_matches(' '), "\n"]);
    }

    fn start_paragraph(&mut self) {
        if !self.text.is_empty() {
            self.text.push('\n');
        }
    }

    /// Prints the variable that was asked for. Unless `shows_all_definitions`, only its winning
    /// definition is included.
    fn write_answer(
        &mut self,
        depth: usize,
        answer: &Answer<Variable>,
        shows_all_definitions: bool,
    ) {
        self.start_paragraph();
        let variable = &answer.result;
        self.write_value(depth, variable, true);
        self.write_line(depth + 1, &self.paint.dim(&format!("on {}", host_list(&answer.hosts))));
        if answer.seen_by.is_empty() {
            self.write_line(
                depth + 1,
                &self.paint.dim("outside the playbook: no play selects the host"),
            );
        }
        let plays = answer.seen_by.iter().filter(|viewpoint| viewpoint.play != NO_PLAYBOOK);
        for viewpoint in plays.take(MAX_VIEWPOINTS) {
            self.write_line(depth + 1, &self.paint.dim(&describe_viewpoint(viewpoint)));
        }
        if answer.seen_by.len() > MAX_VIEWPOINTS {
            let more = format!("and in {} more", answer.seen_by.len() - MAX_VIEWPOINTS);
            self.write_line(depth + 1, &self.paint.dim(&more));
        }
        if shows_all_definitions {
            self.write_details(depth + 1, variable);
        } else {
            let is_used =
                |definition: &&Definition| definition.status != DefinitionStatus::Overridden;
            let used: Vec<&Definition> = variable.definitions.iter().filter(is_used).collect();
            self.write_definitions(depth + 1, &used);
        }
    }

    /// Prints `name = value`, or why there is no value.
    fn write_value(&mut self, depth: usize, variable: &Variable, is_subject: bool) {
        let name = self.paint.bold(&escape_single_line(&variable.name));
        let repeated =
            if variable.repeated { self.paint.dim("  (see above)") } else { String::new() };
        match &variable.evaluation {
            Evaluation::Known { value } | Evaluation::Unknown { value, .. } => {
                let formatted = if is_subject { format_full(value) } else { format_brief(value) };
                let indented = formatted.replace('\n', &format!("\n{}", "  ".repeat(depth)));
                self.write_line(depth, &format!("{name} = {indented}{repeated}"));
            }
            Evaluation::Undefined { .. } => {
                self.write_line(
                    depth,
                    &format!("{name} {}{repeated}", self.paint.red("is undefined")),
                );
            }
            Evaluation::Error { .. } => {
                let problem = self.paint.red("cannot be evaluated");
                self.write_line(depth, &format!("{name} {problem}{repeated}"));
            }
        }
        match &variable.evaluation {
            _ if variable.repeated => {}
            Evaluation::Known { .. } => {}
            Evaluation::Unknown { depends_on, .. } => {
                self.write_line(
                    depth + 1,
                    &format!("depends on {}", escape_single_line(depends_on)),
                );
            }
            Evaluation::Undefined { message, hints } => {
                if !variable.definitions.is_empty() {
                    self.write_line(depth + 1, &format!("because {}", escape_single_line(message)));
                }
                hints.iter().for_each(|hint| {
                    self.write_line(depth + 1, &format!("hint: {}", escape_single_line(hint)))
                });
            }
            Evaluation::Error { message } => {
                self.write_line(depth + 1, &escape_single_line(message))
            }
        }
    }

    /// Prints a variable's definitions and the variables that it is built from.
    fn write_details(&mut self, depth: usize, variable: &Variable) {
        self.write_definitions(depth, &variable.definitions.iter().collect::<Vec<_>>());
        self.write_variables(depth, "built from:", &variable.built_from, variable.truncated);
    }

    fn write_variables(
        &mut self,
        depth: usize,
        title: &str,
        variables: &[Variable],
        is_truncated: bool,
    ) {
        if !variables.is_empty() || is_truncated {
            self.write_line(depth, title);
        }
        for variable in variables {
            self.write_value(depth + 1, variable, false);
            self.write_details(depth + 2, variable);
        }
        if is_truncated {
            self.write_line(depth + 1, "and more");
        }
    }

    /// Prints definitions as a table.
    fn write_definitions(&mut self, depth: usize, definitions: &[&Definition]) {
        let is_shared = definitions.iter().any(|definition| !definition.hosts.is_empty());
        let count = if is_shared { MAX_SHARED_DEFINITIONS } else { definitions.len() };
        let rows: Vec<(&Definition, String, String)> = definitions
            .iter()
            .take(count)
            .map(|definition| (*definition, format_location(definition), format_level(definition)))
            .collect();
        let location_width = rows.iter().map(|row| row.1.chars().count()).max().unwrap_or(0);
        let level_width = rows.iter().map(|row| row.2.chars().count()).max().unwrap_or(0);
        for (definition, location, level) in &rows {
            let status = match definition.status {
                DefinitionStatus::Wins => self.paint.green("wins      "),
                DefinitionStatus::Merged => self.paint.yellow("merged    "),
                DefinitionStatus::Overridden => self.paint.dim("overridden"),
            };
            let raw_value = match &definition.written {
                Some(written) => format_brief(written),
                None if definition.precedence.is_some() => "(does not have this key)".to_owned(),
                None => String::new(),
            };
            let hosts = if is_shared && definitions.len() > 1 {
                self.paint.dim(&format!("  on {}", host_list(&definition.hosts)))
            } else {
                String::new()
            };
            let location = if location_width == 0 {
                String::new()
            } else {
                format!("{location:location_width$}  ")
            };
            self.write_line(
                depth,
                &format!("{status}  {location}{level:level_width$}  {raw_value}{hosts}"),
            );
        }
        if definitions.len() > count {
            self.write_line(depth, &format!("and {} more definitions", definitions.len() - count));
        }
    }

    /// Prints a task: its hosts, whether it runs, its arguments, its variables and its content.
    fn write_task(&mut self, answer: &Answer<TaskUse>) {
        self.start_paragraph();
        let task = &answer.result;
        for Viewpoint { task: name, place: location, item, .. } in &answer.seen_by {
            let name = self.paint.bold(&escape_single_line(name.as_deref().unwrap_or_default()));
            self.write_line(
                0,
                &format!(
                    "{name} ({}){}",
                    escape_single_line(location),
                    describe_item(item.as_deref())
                ),
            );
        }
        self.write_line(1, &self.paint.dim(&format!("on {}", host_list(&answer.hosts))));
        let reason = escape_single_line(task.reason.as_deref().unwrap_or_default());
        match task.runs {
            Runs::Yes => {}
            Runs::No => {
                self.write_line(1, &format!("{}: {reason}", self.paint.yellow("does not run")))
            }
            Runs::Maybe => {
                self.write_line(1, &format!("{}: {reason}", self.paint.yellow("may run")))
            }
        }
        self.write_line(1, &format!("{}:", escape_single_line(&task.module)));
        match &task.arguments {
            Json::Object(arguments) => arguments.iter().for_each(|(name, value)| {
                self.write_line(
                    2,
                    &format!("{}: {}", escape_single_line(name), format_brief(value)),
                );
            }),
            Json::Null => {}
            hidden => self.write_line(2, &format_brief(hidden)),
        }
        if let Some(error) = &task.error {
            self.write_line(
                1,
                &format!("{}: {}", self.paint.red("error"), escape_single_line(error)),
            );
        }
        self.write_variables(1, "variables:", &task.variables, task.truncated);
        if let Some(content) = &task.content {
            self.write_line(1, "content:");
            content
                .lines()
                .for_each(|text| self.write_line(2, &format!("| {}", escape_single_line(text))));
        }
    }
}

fn host_list(hosts: &[String]) -> String {
    format_hosts(&hosts.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Describes where a variable was evaluated: in a task, or at the start of a play.
fn describe_viewpoint(viewpoint: &Viewpoint) -> String {
    let location = escape_single_line(&viewpoint.place);
    match &viewpoint.task {
        Some(task) => {
            let item = describe_item(viewpoint.item.as_deref());
            format!("in the task `{}` ({location}){item}", escape_single_line(task))
        }
        None => {
            format!(
                "at the start of the play `{}` ({location})",
                escape_single_line(&viewpoint.play)
            )
        }
    }
}

fn describe_item(label: Option<&str>) -> String {
    label.map(|label| format!(", item {}", escape_single_line(&shorten(label)))).unwrap_or_default()
}

fn format_location(definition: &Definition) -> String {
    let file = escape_single_line(definition.file.as_deref().unwrap_or_default());
    definition.line.map_or_else(|| file.to_string(), |number| format!("{file}:{number}"))
}

/// Formats a definition's precedence level, with its number and its inventory group.
fn format_level(definition: &Definition) -> String {
    let mut text = definition.level.to_owned();
    text.extend(definition.precedence.map(|number| format!(" ({number})")));
    let group = definition.group.as_deref().filter(|_| !definition.level.ends_with("/all"));
    text.extend(group.map(|group| format!(", group {}", escape_single_line(group))));
    text
}

/// Formats a value as JSON on one line, so that `"80"` differs from `80`. Placeholders are not
/// quoted.
fn format_one_line(value: &Json) -> String {
    match value.as_str().and_then(read_gap) {
        Some(gap) => gap.placeholder().to_owned(),
        None => escape_json(&value.to_string()).into_owned(),
    }
}

fn format_brief(value: &Json) -> String {
    shorten(&format_one_line(value))
}

fn format_full(value: &Json) -> String {
    let text = format_one_line(value);
    if text.chars().count() > MAX_INLINE_CHARS {
        escape_json(&format!("{value:#}")).into_owned()
    } else {
        text
    }
}

fn shorten(text: &str) -> String {
    match text.char_indices().nth(MAX_INLINE_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
