//! Old names.

use crate::OperationKind;

#[allow(non_upper_case_globals, missing_docs)]
#[doc(hidden)]
impl OperationKind {
    #[deprecated(since = "0.1.0", note = "use `CompareAndSet` instead")]
    pub const Cas: Self = Self::CompareAndSet;
}
