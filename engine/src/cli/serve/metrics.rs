//! Prometheus metrics for the jobs of `engine serve`.
//!
//! Source: <https://prometheus.io/docs/instrumenting/exposition_formats/>.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// The maximum number of request bytes to read.
const MAX_REQUEST_BYTES: usize = 8 << 10;
/// The timeout for reading a request, and for writing the response.
const IO_TIMEOUT: Duration = Duration::from_secs(5);

/// The metrics of all jobs, by job name.
#[derive(Debug, Default)]
pub(super) struct Metrics {
    jobs: BTreeMap<String, JobMetrics>,
}

#[derive(Debug, Default)]
struct JobMetrics {
    /// The number of completed runs, by exit code.
    runs: BTreeMap<u8, u64>,
    running: bool,
    start_time: f64,
    duration: f64,
    last_exit_code: Option<u8>,
    /// The number of drifted resources, by host.
    drifted: BTreeMap<String, usize>,
}

/// A metric's samples, as pairs of extra labels and value.
type Samples = Vec<(String, f64)>;

impl Metrics {
    /// Records that a job has started.
    pub(super) fn record_start(&mut self, job: &str) {
        let job = self.jobs.entry(job.to_owned()).or_default();
        job.running = true;
        job.start_time =
            SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64();
    }

    /// Records a job's exit code and duration. `drifted` is the number of drifted resources by
    /// host, for a `drift` job.
    pub(super) fn record_finish(
        &mut self,
        job: &str,
        code: u8,
        duration: Duration,
        drifted: Option<BTreeMap<String, usize>>,
    ) {
        let job = self.jobs.entry(job.to_owned()).or_default();
        *job.runs.entry(code).or_default() += 1;
        (job.running, job.duration, job.last_exit_code) =
            (false, duration.as_secs_f64(), Some(code));
        job.drifted = drifted.unwrap_or_default();
    }

    /// Renders all metrics in Prometheus's text exposition format.
    pub(super) fn render(&self) -> String {
        let mut out = String::new();
        let mut write_metric =
            |name: &str, kind: &str, help: &str, samples: &dyn Fn(&JobMetrics) -> Samples| {
                let _ = writeln!(out, "# HELP {name} {help}\n# TYPE {name} {kind}");
                for (job, metrics) in &self.jobs {
                    for (extra_labels, value) in samples(metrics) {
                        let _ = writeln!(
                            out,
                            "{name}{{job_name=\"{}\"{extra_labels}}} {value}",
                            escape_label(job)
                        );
                    }
                }
            };
        let single_sample = |value: f64| vec![(String::new(), value)];
        write_metric(
            "engine_job_runs_total",
            "counter",
            "Number of finished runs of a job, by exit code.",
            &|job| {
                job.runs
                    .iter()
                    .map(|(code, count)| (format!(",code=\"{code}\""), *count as f64))
                    .collect()
            },
        );
        write_metric("engine_job_running", "gauge", "1 while a job runs.", &|job| {
            single_sample(f64::from(u8::from(job.running)))
        });
        write_metric(
            "engine_job_last_begin_seconds",
            "gauge",
            "Start of a job's last run, in Unix time.",
            &|job| single_sample(job.start_time),
        );
        write_metric(
            "engine_job_last_duration_seconds",
            "gauge",
            "Duration of a job's last run.",
            &|job| single_sample(job.duration),
        );
        write_metric(
            "engine_job_last_exit_code",
            "gauge",
            "Exit code of a job's last run.",
            &|job| {
                job.last_exit_code
                    .map(|code| (String::new(), f64::from(code)))
                    .into_iter()
                    .collect()
            },
        );
        write_metric(
            "engine_drifted_resources",
            "gauge",
            "Number of drifted resources on a host.",
            &|job| {
                job.drifted
                    .iter()
                    .map(|(host, count)| {
                        (format!(",host=\"{}\"", escape_label(host)), *count as f64)
                    })
                    .collect()
            },
        );
        out
    }
}

/// Escapes a label value for Prometheus's text format.
fn escape_label(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

/// Handles one HTTP request: metrics at `/metrics`, and a liveness check at `/healthz`.
pub(super) async fn handle_request(mut stream: TcpStream, metrics: impl FnOnce() -> String) {
    let mut request = Vec::new();
    let read = async {
        let mut buffer = [0; 1024];
        while request.len() < MAX_REQUEST_BYTES && !request.windows(4).any(|end| end == b"\r\n\r\n")
        {
            match stream.read(&mut buffer).await {
                Ok(0) | Err(_) => return,
                Ok(count) => request.extend_from_slice(&buffer[..count]),
            }
        }
    };
    if tokio::time::timeout(IO_TIMEOUT, read).await.is_err() {
        return;
    }
    let line = String::from_utf8_lossy(&request).lines().next().unwrap_or_default().to_owned();
    let mut words = line.split(' ');
    let (status, body) = match (
        words.next(),
        words.next().map(|target| target.split('?').next().unwrap_or_default()),
    ) {
        (Some("GET"), Some("/metrics")) => ("200 OK", metrics()),
        (Some("GET"), Some("/healthz")) => ("200 OK", "ok\n".to_owned()),
        (Some("GET"), _) => ("404 Not Found", "metrics are at /metrics\n".to_owned()),
        _ => ("405 Method Not Allowed", String::new()),
    };
    let kind = "text/plain; version=0.0.4; charset=utf-8";
    let response = format!(
        "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
        body.len()
    );
    // Ignore errors: the client may have disconnected.
    let _ = tokio::time::timeout(IO_TIMEOUT, stream.write_all(response.as_bytes())).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_use_the_prometheus_format() {
        let mut metrics = Metrics::default();
        metrics.record_start("a \"b\"");
        metrics.record_finish(
            "a \"b\"",
            2,
            Duration::from_millis(1500),
            Some(BTreeMap::from([("web\\1".to_owned(), 3)])),
        );
        metrics.record_start("c");
        let text = metrics.render();
        for line in [
            "# TYPE engine_job_runs_total counter",
            r#"engine_job_runs_total{job_name="a \"b\"",code="2"} 1"#,
            r#"engine_job_last_duration_seconds{job_name="a \"b\""} 1.5"#,
            r#"engine_drifted_resources{job_name="a \"b\"",host="web\\1"} 3"#,
            r#"engine_job_running{job_name="c"} 1"#,
        ] {
            assert!(text.lines().any(|found| found == line), "{line} in\n{text}");
        }
        assert!(
            !text.contains(r#"engine_job_last_exit_code{job_name="c"}"#),
            "it has not ended yet"
        );
    }
}
