//! The controller's record of the last alert of each scheduled job, so that none is sent twice in a row.

use super::store;
use std::collections::BTreeMap;

const FILE_NAME: &str = "alerts.json";

/// The digest of each job's last alert, by the job's name.
type Alerts = BTreeMap<String, String>;

fn digest(alert: &str) -> String {
    blake3::hash(alert.as_bytes()).to_string()
}

/// Returns true if this is the last alert that the job has sent.
///
/// # Errors
/// The record cannot be read.
pub fn is_last(job: &str, alert: &str) -> Result<bool, String> {
    let Some(file) = store::state_file_path(FILE_NAME) else { return Ok(false) };
    Ok(store::read::<Alerts>(&file)?.get(job) == Some(&digest(alert)))
}

/// Records that the job has sent an alert.
///
/// # Errors
/// The record cannot be written.
pub fn record(job: &str, alert: &str) -> Result<(), String> {
    let file = store::state_file_path(FILE_NAME).ok_or("there is no home directory to write to")?;
    let update = |alerts: &mut Alerts| drop(alerts.insert(job.to_owned(), digest(alert)));
    store::edit(&file, update, Alerts::is_empty)
}
