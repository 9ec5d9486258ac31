//! Deprecated aliases of released names.

#![allow(deprecated, missing_docs, clippy::pedantic)]

pub(crate) mod root {
    #[deprecated(since = "0.1.0", note = "renamed to `PropertyVerdict`")]
    #[doc(hidden)]
    pub type Ruling = crate::PropertyVerdict;

    #[deprecated(since = "0.1.0", note = "renamed to `ScenarioRun`")]
    #[doc(hidden)]
    pub type Told<'a> = crate::ScenarioRun<'a>;

    #[deprecated(since = "0.1.0", note = "renamed to `handle_request`")]
    #[doc(hidden)]
    #[inline]
    pub fn answer(request: &[u8]) -> Result<Vec<u8>, String> {
        crate::handle_request(request)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `engine_manifest`")]
    #[doc(hidden)]
    pub fn stamp() -> String {
        crate::engine_manifest()
    }
}

impl<'a> crate::ScenarioRun<'a> {
    #[deprecated(since = "0.1.0", note = "renamed to `report_input`")]
    #[doc(hidden)]
    pub fn telling<'b>(&self, nodes: &'b [anachron_report::NodeName]) -> anachron_report::ReportInput<'b>
    where
        'a: 'b,
    {
        self.report_input(nodes)
    }
}
