//! Records the operations of the built-in models.

use std::fmt::Display;

use super::log::Status;
use super::{End, Operation, Pending, Recorder, Reply, ToReply, ToValue, Value};

impl Pending {
    /// Records that the operation took effect and returned `result`, which is `()` for an operation without a result.
    ///
    /// A lock operation that returns `false`, or an acquire that returns `None`, was rejected and had no effect.
    #[expect(clippy::needless_pass_by_value, reason = "callers pass a temporary")]
    pub fn complete(self, result: impl ToReply) {
        self.complete_with(&result);
    }

    fn complete_with(self, result: &impl ToReply) {
        use Operation::{
            Acquire, AcquireAs, AcquirePermits, Add, Claim, CompareAndSet, Contains, Remove, Resign,
        };
        self.finish(|operation| {
            let reply = result.to_reply();
            // As in a history file, `false` means that a lock rejected the request.
            if is_lock_operation(operation) && reply == false.to_reply() {
                return Status::Failed;
            }
            if matches!(operation, Acquire | AcquireAs(_) | AcquirePermits(_))
                && reply == Reply::Value(Value::Null)
            {
                return Status::Failed;
            }
            Status::Ok(match (operation, reply) {
                // For these operations, a `bool` indicates success or membership and is not a stored value.
                (
                    CompareAndSet { .. } | Contains(_) | Add(_) | Remove(_) | Claim(_) | Resign(_),
                    Reply::Value(Value::Literal(text)),
                ) if matches!(&*text, "true" | "false") => Reply::Answer(&*text == "true"),
                (_, reply) => reply,
            })
        });
    }
}

pub(crate) fn is_lock_operation(operation: &Operation) -> bool {
    use Operation::{Acquire, AcquireAs, AcquirePermits, Release, ReleaseAs, ReleasePermits, ReleaseToken};
    matches!(
        operation,
        Acquire
            | AcquireAs(_)
            | AcquirePermits(_)
            | Release
            | ReleaseAs(_)
            | ReleasePermits(_)
            | ReleaseToken(_)
    )
}

/// Blocking operations. Each method runs its closure, records the interval and the result, and returns the result.
///
/// If the closure returns, the operation counts as successful, unless the result means that a lock rejected the
/// request (see [`Pending::complete`]). For an operation that can fail in other ways, use [`begin`](Self::begin).
impl Recorder {
    /// Records any [`Operation`].
    pub fn call<T: ToReply>(&self, key: impl Display, operation: Operation, run: impl FnOnce() -> T) -> T {
        let pending = self.begin_blocking(key, operation);
        let result = run();
        pending.complete_with(&result);
        result
    }

    /// Records an operation without its result, which is returned to the caller and may be a lock guard.
    fn call_with_guard<G>(&self, key: impl Display, operation: Operation, run: impl FnOnce() -> G) -> G {
        let pending = self.begin_blocking(key, operation);
        let guard = run();
        pending.complete(());
        guard
    }

    /// Records a read of a register, key, counter or leader, or of an entire list, set or multiset.
    pub fn read<T: ToValue>(&self, key: impl Display, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::Read, run)
    }

    /// Records a write to a register or key.
    pub fn write(&self, key: impl Display, value: impl ToValue, run: impl FnOnce()) {
        self.call(key, Operation::Write(value.to_value()), run);
    }

    /// Records a compare-and-set. The closure returns whether it replaced `expected` with `new`.
    pub fn cas(
        &self,
        key: impl Display,
        expected: impl ToValue,
        new: impl ToValue,
        run: impl FnOnce() -> bool,
    ) -> bool {
        self.call(key, Operation::CompareAndSet { expected: expected.to_value(), new: new.to_value() }, run)
    }

    /// Records the deletion of a key from a key-value store.
    pub fn delete(&self, key: impl Display, run: impl FnOnce()) {
        self.call(key, Operation::Delete, run);
    }

    /// Records appending an element to a list, or text to a key of a key-value store.
    pub fn append(&self, key: impl Display, value: impl ToValue, run: impl FnOnce()) {
        self.call(key, Operation::Append(value.to_value()), run);
    }

    /// Records adding to a counter. The closure returns `()` or the value *after* the addition.
    pub fn increment<T: ToReply>(&self, key: impl Display, amount: i64, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::Increment(amount), run)
    }

    /// Records adding an element to the tail of a queue.
    pub fn enqueue(&self, key: impl Display, element: impl ToValue, run: impl FnOnce()) {
        self.call(key, Operation::Enqueue(element.to_value()), run);
    }

    /// Records taking the head of a queue. The closure returns `None` if the queue is empty.
    pub fn dequeue<T: ToValue>(&self, key: impl Display, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::Dequeue, run)
    }

    /// Records taking all elements of a queue. The closure returns them, head first.
    pub fn drain<T: ToValue>(&self, key: impl Display, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::Drain, run)
    }

    /// Records a push onto a stack.
    pub fn push(&self, key: impl Display, element: impl ToValue, run: impl FnOnce()) {
        self.call(key, Operation::Push(element.to_value()), run);
    }

    /// Records a pop from a stack. The closure returns `None` if the stack is empty.
    pub fn pop<T: ToValue>(&self, key: impl Display, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::Pop, run)
    }

    /// Records an insertion into a priority queue. Integers must fit in `i64` to be ordered correctly.
    pub fn insert(&self, key: impl Display, element: impl ToValue, run: impl FnOnce()) {
        self.call(key, Operation::Insert(element.to_value()), run);
    }

    /// Records taking the smallest element of a priority queue. The closure returns `None` if the queue is empty.
    pub fn extract_min<T: ToValue>(&self, key: impl Display, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::ExtractMin, run)
    }

    /// Records a read of the next element of a queue, stack or priority queue.
    pub fn peek<T: ToValue>(&self, key: impl Display, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::Peek, run)
    }

    /// Records adding an element to one end of a deque.
    pub fn push_at(&self, key: impl Display, end: End, element: impl ToValue, run: impl FnOnce()) {
        self.call(key, Operation::PushAt(end, element.to_value()), run);
    }

    /// Records taking the element at one end of a deque. The closure returns `None` if the deque is empty.
    pub fn pop_at<T: ToValue>(&self, key: impl Display, end: End, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::PopAt(end), run)
    }

    /// Records a read of the element at one end of a deque.
    pub fn peek_at<T: ToValue>(&self, key: impl Display, end: End, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::PeekAt(end), run)
    }

    /// Records adding an element to a set or multiset. The closure returns `()` or whether it added the element.
    pub fn add<T: ToReply>(&self, key: impl Display, element: impl ToValue, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::Add(element.to_value()), run)
    }

    /// Records removing an element from a set or multiset. The closure returns `()` or whether it was present.
    pub fn remove<T: ToReply>(&self, key: impl Display, element: impl ToValue, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::Remove(element.to_value()), run)
    }

    /// Records a membership test on a set or multiset.
    pub fn contains(&self, key: impl Display, element: impl ToValue, run: impl FnOnce() -> bool) -> bool {
        self.call(key, Operation::Contains(element.to_value()), run)
    }

    /// Records acquiring a mutex. The closure blocks until it holds the lock, and may return a guard.
    ///
    /// Any result counts as success, even `Err`, `false` or a future. For `try_lock` or an async lock, use
    /// [`begin`](Self::begin).
    pub fn acquire<G>(&self, key: impl Display, run: impl FnOnce() -> G) -> G {
        self.call_with_guard(key, Operation::Acquire, run)
    }

    /// Records releasing a mutex.
    pub fn release(&self, key: impl Display, run: impl FnOnce()) {
        self.call(key, Operation::Release, run);
    }

    /// Records `owner` acquiring an owned or reentrant lock. The closure blocks until it succeeds, and may return a guard.
    pub fn acquire_as<G>(&self, key: impl Display, owner: impl ToValue, run: impl FnOnce() -> G) -> G {
        self.call_with_guard(key, Operation::AcquireAs(owner.to_value()), run)
    }

    /// Records `owner` releasing an owned or reentrant lock.
    pub fn release_as(&self, key: impl Display, owner: impl ToValue, run: impl FnOnce()) {
        self.call(key, Operation::ReleaseAs(owner.to_value()), run);
    }

    /// Records acquiring a fencing lock. The closure returns the fencing token.
    pub fn acquire_token<T: ToValue>(&self, key: impl Display, run: impl FnOnce() -> T) -> T {
        self.call(key, Operation::Acquire, run)
    }

    /// Records releasing a fencing lock that was granted with `token`.
    pub fn release_token(&self, key: impl Display, token: i64, run: impl FnOnce()) {
        self.call(key, Operation::ReleaseToken(token), run);
    }

    /// Records taking permits from a semaphore. The closure blocks until it has them, and may return a guard.
    pub fn acquire_permits<G>(&self, key: impl Display, permits: i64, run: impl FnOnce() -> G) -> G {
        self.call_with_guard(key, Operation::AcquirePermits(permits), run)
    }

    /// Records returning permits to a semaphore.
    pub fn release_permits(&self, key: impl Display, permits: i64, run: impl FnOnce()) {
        self.call(key, Operation::ReleasePermits(permits), run);
    }

    /// Records a claim of leadership. The closure returns whether `candidate` is the leader afterwards.
    pub fn claim(&self, key: impl Display, candidate: impl ToValue, run: impl FnOnce() -> bool) -> bool {
        self.call(key, Operation::Claim(candidate.to_value()), run)
    }

    /// Records a resignation. The closure returns whether `candidate` was the leader.
    pub fn resign(&self, key: impl Display, candidate: impl ToValue, run: impl FnOnce() -> bool) -> bool {
        self.call(key, Operation::Resign(candidate.to_value()), run)
    }

    /// Records an atomic read of several registers. The closure returns their values in the order of `keys`.
    pub fn multi_read<T: ToValue>(
        &self,
        keys: impl IntoIterator<Item: Display>,
        run: impl FnOnce() -> T,
    ) -> T {
        self.call("", Operation::MultiRead(keys.into_iter().map(|key| key.to_string().into()).collect()), run)
    }

    /// Records an atomic write of several registers.
    pub fn multi_write<K: Display, V: ToValue>(
        &self,
        writes: impl IntoIterator<Item = (K, V)>,
        run: impl FnOnce(),
    ) {
        let writes = writes.into_iter().map(|(key, value)| (key.to_string().into(), value.to_value()));
        self.call("", Operation::MultiWrite(writes.collect()), run);
    }
}
