//! Remembers the answers to a command's questions, so that each is asked once, however many callers need it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::failure::Failure;

/// How long an answer is kept. While a person is in an editor or at a prompt, tokens expire and objects change.
const MAX_AGE: Duration = Duration::from_mins(1);

/// The latest answer to one question, and when it arrived. It is locked while the question is asked.
type Slot<T, E> = tokio::sync::Mutex<Option<(Instant, Result<T, E>)>>;

/// Answers by key. A failure goes to the callers that waited for it, and later callers ask again.
pub(crate) struct Memo<T, E = Failure> {
    slots: Mutex<BTreeMap<String, Arc<Slot<T, E>>>>,
}

impl<T, E> Default for Memo<T, E> {
    fn default() -> Self {
        Self {
            slots: Mutex::default(),
        }
    }
}

impl<T: Clone, E: Clone> Memo<T, E> {
    /// Returns the answer for `key`, and runs `ask` only if there is no recent one.
    pub(crate) async fn get(&self, key: &str, ask: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        self.get_if(key, is_any, ask).await
    }

    /// Like [`Self::get`], but treats an answer like a failure unless it `is_lasting`.
    pub(super) async fn get_if(
        &self,
        key: &str,
        is_lasting: impl Fn(&T) -> bool,
        ask: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        let (slot, asked_at) = (self.slot(key), Instant::now());
        let mut latest = slot.lock().await;
        if let Some((answered_at, answer)) = &*latest
            && (*answered_at > asked_at || (answered_at.elapsed() < MAX_AGE && answer.as_ref().is_ok_and(is_lasting)))
        {
            return answer.clone();
        }
        let answer = ask.await;
        *latest = Some((Instant::now(), answer.clone()));
        answer
    }

    pub(super) fn clear(&self) {
        self.slots.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }

    fn slot(&self, key: &str) -> Arc<Slot<T, E>> {
        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(slots.entry(key.to_owned()).or_default())
    }
}

const fn is_any<T>(_answer: &T) -> bool {
    true
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures::future::join_all;

    use super::*;

    /// Gives `answer` to 16 callers at once, and returns how often it was asked for.
    async fn count_questions(memo: &Memo<u8, u8>, answer: Result<u8, u8>) -> usize {
        let count = Cell::new(0);
        let ask = async || {
            count.set(count.get() + 1);
            tokio::task::yield_now().await;
            answer
        };
        let callers = (0..16).map(|_| memo.get("user", ask()));
        assert_eq!(join_all(callers).await, [answer; 16]);
        count.get()
    }

    #[tokio::test]
    async fn answer_is_kept_until_cleared() {
        let memo = Memo::default();
        assert_eq!(count_questions(&memo, Ok(1)).await, 1);
        assert_eq!(count_questions(&memo, Ok(1)).await, 0);
        assert_eq!(memo.get("other", async { Ok(2) }).await, Ok(2));
        memo.clear();
        assert_eq!(count_questions(&memo, Ok(3)).await, 1);
    }

    #[tokio::test]
    async fn old_answer_is_asked_again() {
        let memo = Memo::default();
        let long_ago = Instant::now().checked_sub(MAX_AGE).expect("an earlier time");
        let slot = memo.slot("user");
        *slot.lock().await = Some((long_ago, Ok(1)));
        assert_eq!(count_questions(&memo, Ok(2)).await, 1);
    }

    #[tokio::test]
    async fn failure_is_shared_only_by_those_who_waited() {
        let memo = Memo::default();
        assert_eq!(count_questions(&memo, Err(1)).await, 1);
        assert_eq!(count_questions(&memo, Ok(2)).await, 1);
    }

    #[tokio::test]
    async fn answer_that_does_not_last_is_asked_again() {
        let memo = Memo::<u8, u8>::default();
        for (fresh, expected) in [(0, 0), (1, 1), (2, 1)] {
            let answer = memo.get_if("roles", |count| *count > 0, async { Ok(fresh) }).await;
            assert_eq!(answer, Ok(expected));
        }
    }
}
