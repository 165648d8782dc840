//! Benchmark results, as a table and as JSON.

use super::Failure;
use serde::Serialize;
use std::path::Path;

/// The measurements of one scenario.
#[derive(Serialize)]
pub(super) struct Row {
    /// The scenario's name, shown in the first column.
    what: String,
    /// The scenario's metrics, one for each column.
    figures: Vec<Metric>,
}

#[derive(Serialize)]
struct Metric {
    name: String,
    value: f64,
    /// `s`, `ms`, `MiB`, `KiB`, `x` (a ratio) or empty.
    unit: &'static str,
    #[serde(flatten)]
    goal: Option<Goal>,
}

/// The target for a measurement.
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

    pub(super) fn metric(
        mut self,
        name: impl Into<String>,
        value: f64,
        unit: &'static str,
        goal: Option<Goal>,
    ) -> Row {
        self.figures.push(Metric { name: name.into(), value, unit, goal });
        self
    }
}

impl Metric {
    fn meets_goal(&self) -> bool {
        match self.goal {
            Some(Goal::AtLeast(least)) => self.value >= least,
            Some(Goal::AtMost(most)) => self.value <= most,
            None => true,
        }
    }

    fn text(&self) -> String {
        let digits =
            if self.value.abs() < 10.0 { 2 } else { usize::from(self.value.abs() < 100.0) };
        format!(
            "{:.digits$}{}{}",
            self.value,
            if matches!(self.unit, "x" | "") { "" } else { " " },
            self.unit
        )
    }
}

/// The cost of one run.
#[derive(Clone, Copy, Default)]
pub(super) struct Cost {
    pub(super) seconds: f64,
    /// CPU seconds on the controller and the hosts, which other load on the machine does not
    /// affect.
    pub(super) cpu_seconds: f64,
}

impl Cost {
    /// Returns the median of each field.
    pub(super) fn median(costs: &[Cost]) -> Cost {
        let median_of = |metric: fn(&Cost) -> f64| median(costs.iter().map(metric).collect());
        Cost {
            seconds: median_of(|cost| cost.seconds),
            cpu_seconds: median_of(|cost| cost.cpu_seconds),
        }
    }
}

/// Returns the median, or infinity if there are no values.
pub(super) fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::INFINITY)
}

/// Prints one run's duration as progress output.
pub(super) fn log_duration(scenario: &str, program: &str, seconds: f64) {
    eprintln!("{scenario}: {program} took {seconds:.2} s");
}

/// Prints the rows as a table with one column per metric, followed by any missed goals. Also writes
/// them to `json`, if given. Returns whether all goals were met.
pub(super) fn print_results(rows: &[Row], json: Option<&Path>) -> Result<bool, Failure> {
    let mut names: Vec<&str> = Vec::new();
    for metric in rows.iter().flat_map(|row| &row.figures) {
        if !names.contains(&metric.name.as_str()) {
            names.push(&metric.name);
        }
    }
    let label_width = rows.iter().map(|row| row.what.len()).max().unwrap_or_default();
    let print_line = |label: &str, cells: Vec<String>| {
        let cells: String = cells
            .iter()
            .zip(&names)
            .map(|(cell, name)| format!("  {cell:>width$}", width = name.len().max(9)))
            .collect();
        println!("{}", format!("{label:label_width$}{cells}").trim_end());
    };
    print_line("", names.iter().map(|&name| name.to_owned()).collect());
    for row in rows {
        let cell = |name: &&str| {
            row.figures
                .iter()
                .find(|metric| metric.name == *name)
                .map(Metric::text)
                .unwrap_or_default()
        };
        print_line(&row.what, names.iter().map(cell).collect());
    }
    let mut all_goals_met = true;
    for (row, metric) in
        rows.iter().flat_map(|row| row.figures.iter().map(move |metric| (row, metric)))
    {
        if let (false, Some(Goal::AtLeast(wanted) | Goal::AtMost(wanted))) =
            (metric.meets_goal(), metric.goal)
        {
            let side = if metric.value < wanted { "at least" } else { "at most" };
            println!(
                "goal missed: {}, {}: {}, expected {side} {wanted}{}",
                row.what,
                metric.name,
                metric.text(),
                metric.unit
            );
            all_goals_met = false;
        }
    }
    if let Some(path) = json {
        std::fs::write(path, serde_json::to_string_pretty(rows)? + "\n")?;
    }
    Ok(all_goals_met)
}
