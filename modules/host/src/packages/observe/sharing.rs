//! Divides the archives that a plan reads among its hosts.

use super::unpack::ArchiveContents;
use super::{DownloadSettings, Origin, PackageSources, Unreadable};
use crate::packages::Packages;
use protocol::wire::Encoded;
use std::collections::{BTreeMap, HashSet};

impl Packages<'_> {
    /// Like `read_batch`, but downloads only the archives that no other host of the run has read.
    pub(super) fn read_once_per_run(
        &mut self,
        sources: &mut PackageSources,
        settings: &DownloadSettings,
        origins: &[&Origin],
    ) -> Vec<Result<ArchiveContents, Unreadable>> {
        let keys = self.archive_keys(settings, origins);
        let key_of = |index: usize| keys.get(&origins[index].spec()?).cloned();
        let claimed: HashSet<String> =
            self.host.blobs.claim_archives(keys.values().cloned().collect()).into_iter().collect();
        let (own, others): (Vec<usize>, Vec<usize>) = (0..origins.len())
            .partition(|index| key_of(*index).is_none_or(|key| claimed.contains(&key)));
        let mut read = |packages: &mut Self, indexes: Vec<usize>| {
            let selected: Vec<&Origin> = indexes.iter().map(|index| origins[*index]).collect();
            indexes.into_iter().zip(packages.read_batch(sources, settings, &selected))
        };
        // Sharing before waiting keeps two hosts from waiting for each other.
        let mut results: BTreeMap<_, _> = read(self, own).collect();
        for (index, result) in &results {
            if let Some(key) = key_of(*index) {
                self.host.blobs.share_archive(key, result.as_ref().ok().map(Encoded::new));
            }
        }
        let mut unshared = Vec::new();
        for index in others {
            let shared = key_of(index).and_then(|key| self.host.blobs.shared_archive(key));
            match shared.and_then(|contents| contents.decode().ok()) {
                Some(contents) => _ = results.insert(index, Ok(contents)),
                None => unshared.push(index),
            }
        }
        results.extend(read(self, unshared));
        results.into_values().collect()
    }

    /// Returns what identifies each archive on any host, by spec.
    fn archive_keys(
        &mut self,
        settings: &DownloadSettings,
        origins: &[&Origin],
    ) -> BTreeMap<String, String> {
        let specs: Vec<String> = origins.iter().filter_map(|origin| origin.spec()).collect();
        if specs.is_empty() {
            return BTreeMap::new();
        }
        let keys = if settings.is_rpm() {
            self.rpm_keys(&specs, &settings.flags)
        } else {
            self.deb_keys(&specs)
        };
        // The download reports the error. Tasks that verify less must not read for the others.
        let keys = keys.unwrap_or_default().into_iter();
        keys.map(|(spec, key)| (spec, format!("{key} {}", settings.flags.join(" ")))).collect()
    }
}
