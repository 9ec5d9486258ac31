//! Reuses the boxes of requests and responses, which would otherwise be half of a run's allocations.

/// Boxes whose contents are no longer needed.
#[allow(clippy::vec_box)] // the allocations are what is kept
pub(crate) struct SpareBoxes<T>(Vec<Box<T>>);

impl<T> SpareBoxes<T> {
    pub(crate) fn new() -> Self {
        Self(Vec::new())
    }

    /// Like [`Box::new`], but uses a spare box if there is one.
    #[inline]
    #[allow(clippy::unnecessary_box_returns)] // as above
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
