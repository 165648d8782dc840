//! Runs requests in parallel.

use crate::Result;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Services limit the number of concurrent requests per client.
const MAX_CONCURRENT_REQUESTS: usize = 16;

/// Calls `send_request` for each item on several threads, and returns the results in the order of
/// the items. After a failure no more calls start.
///
/// # Errors
/// The first failure in that order.
pub fn map_parallel<I: Sync, T: Send>(
    items: &[I],
    send_request: impl Fn(&I) -> Result<T> + Sync,
) -> Result<Vec<T>> {
    let next = AtomicUsize::new(0);
    let results: Vec<Mutex<Option<Result<T>>>> = items.iter().map(|_| Mutex::new(None)).collect();
    let failed = std::sync::atomic::AtomicBool::new(false);
    let work = || {
        while !failed.load(Ordering::Relaxed) {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let (Some(item), Some(result_slot)) = (items.get(index), results.get(index)) else {
                return;
            };
            let item_result = send_request(item);
            failed.fetch_or(item_result.is_err(), Ordering::Relaxed);
            *result_slot.lock().unwrap_or_else(std::sync::PoisonError::into_inner) =
                Some(item_result);
        }
    };
    std::thread::scope(|threads| {
        // The current thread is also a worker.
        for _ in 1..items.len().min(MAX_CONCURRENT_REQUESTS) {
            threads.spawn(work);
        }
        work();
    });
    // Skipped items always come after a failure, so they can be ignored.
    results
        .into_iter()
        .filter_map(|result_slot| {
            result_slot.into_inner().unwrap_or_else(std::sync::PoisonError::into_inner)
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Failure;

    #[test]
    fn results_keep_the_request_order() {
        let items: Vec<u64> = (0..40).collect();
        let ask = |n: &u64| {
            std::thread::sleep(std::time::Duration::from_millis(n % 3));
            Ok(n * 2)
        };
        assert_eq!(map_parallel(&items, ask), Ok(items.iter().map(|n| n * 2).collect()));
        let refused = map_parallel(&items, |n| {
            if *n == 5 { Err(Box::new(Failure::new("five"))) } else { Ok(()) }
        });
        assert_eq!(refused.unwrap_err().summary, "five");
        assert_eq!(map_parallel(&[], |(): &()| Ok(1)), Ok(Vec::new()));
    }
}
