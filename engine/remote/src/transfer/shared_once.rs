//! A lazily created value that is shared by concurrent callers.

use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use language::diagnostic::{Diagnostic, Kind, Result};
use std::sync::{Mutex, MutexGuard, PoisonError};

type Creation<T> = Shared<BoxFuture<'static, Result<T>>>;

/// A slot for a value that is slow to create and may become invalid. All callers during creation
/// get the same value or error. After an error, the next caller tries again.
pub(crate) struct SharedOnce<T> {
    creation: Mutex<Option<Creation<T>>>,
}

impl<T> Default for SharedOnce<T> {
    fn default() -> SharedOnce<T> {
        SharedOnce { creation: Mutex::new(None) }
    }
}

impl<T: Clone + Send + Sync + 'static> SharedOnce<T> {
    /// Returns the cached value if `is_alive` accepts it. Otherwise waits for the creation in
    /// progress, or starts one with `create`.
    pub(crate) async fn get_or_create<F>(
        &self,
        is_alive: impl Fn(&T) -> bool,
        create: impl FnOnce() -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T>> + Send + 'static,
    {
        let creation = {
            let mut slot = self.lock();
            match &*slot {
                Some(creation)
                    if let Some(Ok(created)) =
                        creation.peek().filter(|created| created.as_ref().is_ok_and(&is_alive)) =>
                {
                    return Ok(created.clone());
                }
                Some(creation) if creation.peek().is_none() => creation.clone(),
                _ => slot.insert(spawn(create())).clone(),
            }
        };
        creation.await
    }

    /// Starts the first creation without waiting for it. The next caller of `get_or_create` gets its
    /// value or its error, so a failed attempt is not made twice.
    pub(crate) fn begin<F>(&self, create: impl FnOnce() -> F)
    where
        F: Future<Output = Result<T>> + Send + 'static,
    {
        self.lock().get_or_insert_with(|| spawn(create()));
    }

    /// Returns the value if it is ready.
    pub(crate) fn get(&self) -> Option<T> {
        self.lock().as_ref()?.peek()?.as_ref().ok().cloned()
    }

    /// Discards the value.
    pub(crate) fn clear(&self) {
        self.lock().take();
    }

    fn lock(&self) -> MutexGuard<'_, Option<Creation<T>>> {
        self.creation.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs a creation as a task, because the first caller may be cancelled while others still wait.
fn spawn<T: Clone + Send + 'static>(
    creation: impl Future<Output = Result<T>> + Send + 'static,
) -> Creation<T> {
    let interrupted = |error: tokio::task::JoinError| {
        let summary = "the connection attempt was interrupted";
        Err(Box::new(Diagnostic::new(Kind::System, summary).note(error.to_string())))
    };
    tokio::spawn(creation).map(move |joined| joined.unwrap_or_else(interrupted)).boxed().shared()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

    #[tokio::test]
    async fn the_error_of_an_early_attempt_goes_to_the_next_caller() {
        let slot = SharedOnce::<u8>::default();
        slot.begin(|| async { Err(Box::new(Diagnostic::new(Kind::Unreachable, "refused"))) });
        tokio::task::yield_now().await;
        let retry = || async { Ok(1) };
        assert_eq!(slot.get_or_create(|_| true, retry).await.unwrap_err().summary, "refused");
        assert_eq!(slot.get_or_create(|_| true, retry).await.unwrap(), 1);
    }

    #[tokio::test]
    async fn computed_once_and_retried_after_an_error() {
        static MADE: AtomicUsize = AtomicUsize::new(0);
        let make = || async {
            tokio::task::yield_now().await;
            match MADE.fetch_add(1, SeqCst) {
                0 => Err(Box::new(Diagnostic::new(Kind::Unreachable, "down"))),
                n => Ok(n),
            }
        };
        let slot = SharedOnce::default();
        let (a, b) =
            tokio::join!(slot.get_or_create(|_| true, make), slot.get_or_create(|_| true, make));
        assert!(a.is_err() && b.is_err());
        assert_eq!(MADE.load(SeqCst), 1, "one attempt for both");
        let (a, b) =
            tokio::join!(slot.get_or_create(|_| true, make), slot.get_or_create(|_| true, make));
        assert_eq!((a.unwrap(), b.unwrap()), (1, 1));
        assert_eq!(
            slot.get_or_create(|n| *n > 1, make).await.unwrap(),
            2,
            "a dead value is replaced"
        );
        slot.clear();
        assert_eq!(slot.get(), None);
    }
}
