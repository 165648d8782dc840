//! Draws graphs as DOT, Mermaid and SVG.

use super::StepKind;
use super::dag::{Dag, Edge, Vertex};
use language::printable::escape_single_line;
use language::printable::markup::escape_html;
use petgraph::Direction;
use petgraph::stable_graph::NodeIndex;
use petgraph::visit::{EdgeRef, IntoEdgeReferences};
use std::collections::HashMap;
use std::fmt::Write;

/// A play's name and graph.
pub type Play = (String, Dag);

/// Renders plays as Graphviz DOT, with a cluster for each play.
pub fn dot(plays: &[Play]) -> String {
    let mut out = String::from(
        "digraph engine {\n  rankdir=TB;\n  compound=true;\n  node [shape=box, fontname=\"sans-serif\"];\n",
    );
    for (number, (name, dag)) in plays.iter().enumerate() {
        let _ = writeln!(out, "  subgraph cluster_{number} {{\n    label={};", dot_string(name));
        for node in dag.node_indices() {
            let shape = if matches!(
                dag[node],
                Vertex::Barrier { .. } | Vertex::Gate | Vertex::Rendezvous { .. }
            ) {
                ", shape=point"
            } else {
                ""
            };
            let _ = writeln!(
                out,
                "    p{number}n{} [label={}{shape}];",
                node.index(),
                dot_string(&label(&dag[node]))
            );
        }
        for edge in dag.edge_references() {
            let style = if *edge.weight() == Edge::Barrier { " [style=dashed]" } else { "" };
            let _ = writeln!(
                out,
                "    p{number}n{} -> p{number}n{}{style};",
                edge.source().index(),
                edge.target().index()
            );
        }
        out.push_str("  }\n");
    }
    // Link consecutive plays with edges that end at the cluster borders.
    let drawn: Vec<usize> = plays
        .iter()
        .enumerate()
        .filter(|(_, (_, dag))| dag.node_count() > 0)
        .map(|(n, _)| n)
        .collect();
    for pair in drawn.windows(2) {
        if let (Some(last), Some(first)) =
            (plays[pair[0]].1.node_indices().next_back(), plays[pair[1]].1.node_indices().next())
        {
            let (a, b) = (pair[0], pair[1]);
            let _ = writeln!(
                out,
                "  p{a}n{} -> p{b}n{} [ltail=cluster_{a}, lhead=cluster_{b}];",
                last.index(),
                first.index()
            );
        }
    }
    out.push_str("}\n");
    out
}

/// Renders plays as a Mermaid flowchart, with a subgraph for each play. Code forges display it in
/// Markdown.
pub fn mermaid(plays: &[Play]) -> String {
    let mut out = String::from("flowchart TD\n");
    for (number, (name, dag)) in plays.iter().enumerate() {
        let _ = writeln!(out, "  subgraph p{number}[{}]", mermaid_text(name));
        for node in dag.node_indices() {
            let id = format!("p{number}n{}", node.index());
            let _ = match dag[node] {
                Vertex::Barrier { .. } | Vertex::Gate | Vertex::Rendezvous { .. } => {
                    writeln!(out, "    {id}(( ))")
                }
                _ => writeln!(out, "    {id}[{}]", mermaid_text(&label(&dag[node]))),
            };
        }
        for edge in dag.edge_references() {
            let arrow = if *edge.weight() == Edge::Barrier { "-.->" } else { "-->" };
            let _ = writeln!(
                out,
                "    p{number}n{} {arrow} p{number}n{}",
                edge.source().index(),
                edge.target().index()
            );
        }
        out.push_str("  end\n");
    }
    for number in 1..plays.len() {
        let _ = writeln!(out, "  p{} --> p{number}", number - 1);
    }
    out
}

fn label(vertex: &Vertex) -> String {
    match vertex {
        Vertex::Run { step, host, .. } => format!("{host}: {}", step_name(&step.kind)),
        Vertex::Once { step, hosts } => {
            format!("once for {} hosts: {}", hosts.len(), step_name(&step.kind))
        }
        Vertex::Expand { step, .. } => match step.kind {
            StepKind::Flush(_) => "run notified handlers".to_string(),
            _ => format!("expand: {}", step_name(&step.kind)),
        },
        Vertex::Barrier { .. } | Vertex::Gate | Vertex::Rendezvous { .. } => {
            "all hosts".to_string()
        }
    }
}

fn step_name(kind: &StepKind) -> String {
    match kind {
        StepKind::Task(task) | StepKind::Handler(task, _) => {
            task.name.as_ref().and_then(|n| n.as_str()).unwrap_or(&task.action.module).to_string()
        }
        StepKind::Flush(_) => "run notified handlers".into(),
        StepKind::BlockEnd(_) => "end of block".into(),
        StepKind::HandlerEnd(_) => "end of handler".into(),
    }
}

/// Returns `text` as an escaped, quoted, single-line DOT string.
fn dot_string(text: &str) -> String {
    format!(
        "\"{}\"",
        escape_single_line(text).replace('\\', "\\\\").replace('"', "\\\"").replace('\n', " ")
    )
}

/// Returns `text` as an escaped, quoted, single-line Mermaid label.
fn mermaid_text(text: &str) -> String {
    format!(
        "\"{}\"",
        escape_single_line(text)
            .replace('#', "#35;")
            .replace('"', "#quot;")
            .replace('<', "#lt;")
            .replace('>', "#gt;")
            .replace('\n', " ")
    )
}

/// The width and height of a node in the SVG, in pixels.
const NODE_SIZE: (usize, usize) = (220, 30);
const NODE_GAP: (usize, usize) = (24, 22);
const MARGIN: usize = 20;

/// Renders plays as SVG. Each play is a frame, and each row shows the nodes that can run
/// concurrently.
pub fn svg(plays: &[Play]) -> String {
    let mut body = String::new();
    let (mut top, mut width) = (MARGIN, 0);
    for (name, dag) in plays {
        let rows = rows(dag);
        let max_row_length = rows.iter().map(Vec::len).max().unwrap_or(0);
        let frame = (
            max_row_length.max(1) * (NODE_SIZE.0 + NODE_GAP.0) + NODE_GAP.0,
            rows.len() * (NODE_SIZE.1 + NODE_GAP.1) + 44,
        );
        let _ = writeln!(
            body,
            r##"<rect x="{MARGIN}" y="{top}" width="{}" height="{}" rx="8" fill="#f6f8fa" stroke="#d0d7de"/><text x="{}" y="{}" font-weight="bold">{}</text>"##,
            frame.0,
            frame.1,
            MARGIN + 12,
            top + 22,
            escape_html(name)
        );
        draw_play(&mut body, dag, &rows, top + 36);
        top += frame.1 + MARGIN;
        width = width.max(frame.0);
    }
    let (width, height) = (width + 2 * MARGIN, top);
    let head = r##"<defs><marker id="a" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="7" markerHeight="7" orient="auto"><path d="M0 0L8 4L0 8z" fill="#57606a"/></marker></defs>"##;
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" width=\"{width}\" height=\"{height}\" font-family=\"sans-serif\" font-size=\"12\">\n{head}\n{body}</svg>\n"
    )
}

/// Groups the nodes into rows by their longest distance from the start.
fn rows(dag: &Dag) -> Vec<Vec<NodeIndex>> {
    let mut depth: HashMap<NodeIndex, usize> = HashMap::new();
    for node in petgraph::algo::toposort(dag, None).unwrap_or_default() {
        let max_parent_depth =
            dag.neighbors_directed(node, Direction::Incoming).filter_map(|n| depth.get(&n)).max();
        depth.insert(node, max_parent_depth.map_or(0, |d| d + 1));
    }
    let mut rows = vec![Vec::new(); depth.values().max().map_or(0, |d| d + 1)];
    for node in dag.node_indices() {
        rows[depth[&node]].push(node);
    }
    rows
}

fn draw_play(body: &mut String, dag: &Dag, rows: &[Vec<NodeIndex>], top: usize) {
    let mut positions: HashMap<NodeIndex, (usize, usize)> = HashMap::new();
    let max_row_length = rows.iter().map(Vec::len).max().unwrap_or(0);
    for (row, nodes) in rows.iter().enumerate() {
        let indent = (max_row_length - nodes.len()) * (NODE_SIZE.0 + NODE_GAP.0) / 2;
        for (column, node) in nodes.iter().enumerate() {
            positions.insert(
                *node,
                (
                    MARGIN + NODE_GAP.0 + indent + column * (NODE_SIZE.0 + NODE_GAP.0),
                    top + row * (NODE_SIZE.1 + NODE_GAP.1),
                ),
            );
        }
    }
    for edge in dag.edge_references() {
        let (from, to) = (positions[&edge.source()], positions[&edge.target()]);
        let dash = if *edge.weight() == Edge::Barrier { r#" stroke-dasharray="4 3""# } else { "" };
        let _ = writeln!(
            body,
            r##"<line x1="{}" y1="{}" x2="{}" y2="{}" stroke="#57606a" marker-end="url(#a)"{dash}/>"##,
            from.0 + NODE_SIZE.0 / 2,
            from.1 + NODE_SIZE.1,
            to.0 + NODE_SIZE.0 / 2,
            to.1
        );
    }
    for (position, node) in rows.iter().flatten().map(|n| (positions[n], n)) {
        let full = label(&dag[*node]);
        let short: String = if full.chars().count() > 32 {
            full.chars().take(31).chain(['…']).collect()
        } else {
            full.clone()
        };
        let _ = writeln!(
            body,
            r##"<g><title>{}</title><rect x="{}" y="{}" width="{}" height="{}" rx="4" fill="#fff" stroke="#57606a"/><text x="{}" y="{}">{}</text></g>"##,
            escape_html(&full),
            position.0,
            position.1,
            NODE_SIZE.0,
            NODE_SIZE.1,
            position.0 + 8,
            position.1 + 19,
            escape_html(&short)
        );
    }
}
