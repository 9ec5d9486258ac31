//! Reuses the boxes of requests and responses, which would otherwise cost two allocations per request.

/// A free list of boxes. Their old contents are dropped on reuse.
#[allow(clippy::vec_box)] // the list exists to keep the allocations
pub(crate) struct SpareBoxes<T>(Vec<Box<T>>);

impl<T> SpareBoxes<T> {
    pub(crate) fn new() -> Self {
        Self(Vec::new())
    }

    /// Like [`Box::new`], but uses a spare box if there is one.
    #[inline]
    #[allow(clippy::unnecessary_box_returns)] // the caller needs the reused allocation
    pub(crate) fn fill(&mut self, value: T) -> Box<T> {
        let Some(mut spare) = self.0.pop() else { return Box::new(value) };
        *spare = value;
        spare
    }

    #[inline]
    pub(crate) fn recycle(&mut self, spare: Box<T>) {
        self.0.push(spare);
    }
}
