//! Notes the jobs that have been below an entry's comment. If somebody deletes the job but not the
//! comment, the next job moves up to it, and only these notes distinguish that job from an old version.

use super::job_words;
use formats::digest::content_hash;
use host::files::edit::crontabs::Crontab;
use host::{Host, read_note, write_note};
use indexmap::IndexSet;

/// How many schedules and programs are kept, so that an undo can restore earlier ones.
const MAX_MARKS: usize = 16;
/// The length of a mark's hash, in hexadecimal digits.
const MARK_LENGTH: usize = 12;

/// The schedules and programs of one entry's versions.
pub(super) struct History {
    subject: String,
    /// True if a job names its user before its program.
    has_user_field: bool,
    /// Their hashes, newest first. Empty if no apply has seen the entry.
    marks: IndexSet<String>,
}

impl History {
    pub(super) fn read(host: &mut Host, crontab: &Crontab, name: &str) -> History {
        let (table, has_user_field) = match crontab {
            Crontab::File(path) => (path.display().to_string(), true),
            Crontab::User(user) => (user.clone().unwrap_or_default(), false),
        };
        let subject = format!("cron job {table} {name}");
        let note = read_note(host, &subject).unwrap_or_default();
        History {
            subject,
            has_user_field,
            marks: note.split_whitespace().map(str::to_owned).collect(),
        }
    }

    /// Returns false if the job on `line` has neither the schedule nor the program of any noted
    /// version, or of the `wanted` one. Without notes, every job may be the entry's own.
    pub(super) fn may_own(&self, line: &str, wanted: Option<&str>) -> bool {
        let wanted: Vec<String> = wanted.into_iter().flat_map(|line| self.marks_of(line)).collect();
        self.marks.is_empty()
            || self
                .marks_of(line)
                .iter()
                .any(|mark| self.marks.contains(mark) || wanted.contains(mark))
    }

    /// In an apply, notes these versions of the entry. Without any, the entry is forgotten.
    pub(super) fn write(&self, host: &mut Host, versions: &[&str]) {
        let marks =
            versions.iter().flat_map(|line| self.marks_of(line)).chain(self.marks.iter().cloned());
        let marks: Vec<String> =
            marks.collect::<IndexSet<_>>().into_iter().take(MAX_MARKS).collect();
        write_note(host, &self.subject, (!versions.is_empty()).then(|| marks.join(" ")));
    }

    fn marks_of(&self, line: &str) -> [String; 2] {
        let (schedule, rest) = job_words(line.trim_start_matches(['#', ' ', '\t']));
        let program = rest.get(usize::from(self.has_user_field)).copied().unwrap_or_default();
        [&schedule.join(" "), program]
            .map(|text| content_hash(text.as_bytes()).chars().take(MARK_LENGTH).collect())
    }
}
