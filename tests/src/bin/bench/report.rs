//! What was measured: as a table for people, as JSON for programs.

use super::Failure;
use serde::Serialize;
use std::path::Path;

/// What something took.
#[derive(Serialize)]
pub(super) struct Row {
    what: String,
    figures: Vec<Figure>,
}

#[derive(Serialize)]
struct Figure {
    name: String,
    value: f64,
    /// `s`, `ms`, `MiB`, `KiB`, `x` (times) or nothing.
    unit: &'static str,
    #[serde(flatten)]
    goal: Option<Goal>,
}

/// What a figure is wanted to be.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Goal {
    AtLeast(f64),
    AtMost(f64),
}

impl Row {
    pub(super) fn new(what: impl Into<String>) -> Row {
        Row { what: what.into(), figures: Vec::new() }
    }

    pub(super) fn figure(mut self, name: impl Into<String>, value: f64, unit: &'static str, goal: Option<Goal>) -> Row {
        self.figures.push(Figure { name: name.into(), value, unit, goal });
        self
    }
}

impl Figure {
    fn is_as_wanted(&self) -> bool {
        match self.goal {
            Some(Goal::AtLeast(least)) => self.value >= least,
            Some(Goal::AtMost(most)) => self.value <= most,
            None => true,
        }
    }

    fn text(&self) -> String {
        let digits = if self.value.abs() < 10.0 { 2 } else { usize::from(self.value.abs() < 100.0) };
        format!("{:.digits$}{}{}", self.value, if matches!(self.unit, "x" | "") { "" } else { " " }, self.unit)
    }
}

/// What one run takes.
#[derive(Clone, Copy, Default)]
pub(super) struct Cost {
    pub(super) seconds: f64,
    /// Seconds of processors, here and on the hosts: what a machine that is busy otherwise does not change.
    pub(super) worked: f64,
}

impl Cost {
    /// The median of each figure.
    pub(super) fn median(costs: &[Cost]) -> Cost {
        let of = |figure: fn(&Cost) -> f64| median(costs.iter().map(figure).collect());
        Cost { seconds: of(|cost| cost.seconds), worked: of(|cost| cost.worked) }
    }
}

/// The middle one of what several runs took.
pub(super) fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::INFINITY)
}

/// Says meanwhile what one run took.
pub(super) fn note(what: &str, program: &str, seconds: f64) {
    eprintln!("{what}: {program} took {seconds:.2} s");
}

/// Prints the rows, a column for each name of a figure, and what is not as wanted; into `json`, if named, they are written whole.
/// Whether all is as wanted.
pub(super) fn tell(rows: &[Row], json: Option<&Path>) -> Result<bool, Failure> {
    let mut names: Vec<&str> = Vec::new();
    for figure in rows.iter().flat_map(|row| &row.figures) {
        if !names.contains(&figure.name.as_str()) {
            names.push(&figure.name);
        }
    }
    let first = rows.iter().map(|row| row.what.len()).max().unwrap_or_default();
    let line = |what: &str, cells: Vec<String>| {
        let cells: String = cells.iter().zip(&names).map(|(cell, name)| format!("  {cell:>width$}", width = name.len().max(9))).collect();
        println!("{}", format!("{what:first$}{cells}").trim_end());
    };
    line("", names.iter().map(|&name| name.to_owned()).collect());
    for row in rows {
        let cell = |name: &&str| row.figures.iter().find(|figure| figure.name == *name).map(Figure::text).unwrap_or_default();
        line(&row.what, names.iter().map(cell).collect());
    }
    let mut met = true;
    for (row, figure) in rows.iter().flat_map(|row| row.figures.iter().map(move |figure| (row, figure))) {
        if let (false, Some(Goal::AtLeast(wanted) | Goal::AtMost(wanted))) = (figure.is_as_wanted(), figure.goal) {
            let side = if figure.value < wanted { "at least" } else { "at most" };
            println!("not as wanted: {}, {}: {}, {side} {wanted}{}", row.what, figure.name, figure.text(), figure.unit);
            met = false;
        }
    }
    if let Some(path) = json {
        std::fs::write(path, serde_json::to_string_pretty(rows)? + "\n")?;
    }
    Ok(met)
}
