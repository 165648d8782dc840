//! The result of `engine explain`. It is also the JSON format, and it holds no secret: values are
//! masked before they are stored here.

use serde::Serialize;
use serde_json::Value as Json;

/// Everything that was found for a question.
#[derive(Debug, Default, Serialize)]
pub struct Explanation {
    /// The variable's values, at the start of plays or in the selected tasks.
    pub values: Vec<Answer<Variable>>,
    /// The values in tasks that see another definition or value than the start of their play.
    pub task_values: Vec<Answer<Variable>>,
    /// The tasks that manage the resource, or the selected tasks if no variable was named.
    pub tasks: Vec<Answer<TaskUse>>,
    /// Reasons why the explanation may be incomplete.
    pub notes: Vec<String>,
}

/// A result, with the hosts and the points in the playbook that share it.
#[derive(Debug, Serialize)]
pub struct Answer<T> {
    /// The hosts, in inventory order.
    pub hosts: Vec<String>,
    /// The plays or tasks. Empty for a host that no play selects.
    pub seen_by: Vec<Viewpoint>,
    /// The result.
    #[serde(flatten)]
    pub result: T,
}

/// The start of a play, or a task.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
pub struct Viewpoint {
    /// The play's name.
    pub play: String,
    /// The task's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub task: Option<String>,
    /// The `file:line` of the task, or else of the play.
    pub place: String,
    /// The label of the loop item.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub item: Option<String>,
}

/// A variable's value and where it comes from.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
pub struct Variable {
    /// The name, with the path into its value.
    pub name: String,
    /// The value.
    #[serde(flatten)]
    pub evaluation: Evaluation,
    /// The definitions, highest precedence first.
    pub definitions: Vec<Definition>,
    /// The variables that the value is computed from.
    pub built_from: Vec<Variable>,
    /// True if `built_from` omits variables because there are too many.
    pub truncated: bool,
    /// True if the variable appears earlier in the same answer, and the details are omitted here.
    pub repeated: bool,
}

/// The result of evaluating a variable.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum Evaluation {
    /// The value is known.
    Known {
        /// The value.
        value: Json,
    },
    /// The value is known only during an apply, at least in part.
    Unknown {
        /// The value, with placeholders for the unknown parts.
        value: Json,
        /// What the first unknown part depends on.
        depends_on: String,
    },
    /// The variable, the path or a variable that it uses is undefined.
    Undefined {
        /// What is undefined.
        message: String,
        /// Suggestions, such as a similar name.
        hints: Vec<String>,
    },
    /// The value cannot be rendered.
    Error {
        /// The reason.
        message: String,
    },
}

/// One place that defines a variable.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
pub struct Definition {
    /// The definition's effect on the value.
    pub status: DefinitionStatus,
    /// The position in Ansible's order of precedence, from 1 (lowest) to 22. `None` for values
    /// outside that order, such as magic variables.
    pub precedence: Option<u8>,
    /// The name of the precedence level.
    pub level: &'static str,
    /// The group, for a group variable.
    pub group: Option<String>,
    /// The file or option.
    pub file: Option<String>,
    /// The line in that file.
    pub line: Option<u32>,
    /// The unrendered value. `None` for a magic variable, or if the path is not in this definition.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub written: Option<Json>,
    /// If several hosts are explained, those that use this definition.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
}

/// A definition's effect on a variable's value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum DefinitionStatus {
    /// It provides the value.
    Wins,
    /// It is a dictionary that provides some of the keys.
    Merged,
    /// It has no effect.
    Overridden,
}

/// What a task does on a host, for one loop item.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
pub struct TaskUse {
    /// The module as written.
    pub module: String,
    /// Whether the task runs.
    pub runs: Runs,
    /// Why the task does not run, or may not run.
    pub reason: Option<String>,
    /// The rendered arguments, except `content`.
    pub arguments: Json,
    /// The content that the task writes to a file, if it is text.
    pub content: Option<String>,
    /// Why the arguments or the content cannot be rendered.
    pub error: Option<String>,
    /// The variables that the task reads.
    pub variables: Vec<Variable>,
    /// True if `variables` omits some because there are too many.
    pub truncated: bool,
}

/// Whether a task runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Runs {
    /// It runs.
    Yes,
    /// It does not run.
    No,
    /// Known only during an apply.
    Maybe,
}
