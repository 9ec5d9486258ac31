//! What the hosts of a cluster did besides the history. `web/src/hosts.ts` displays it.

use anachron_history::History;
use anachron_report::{Style, text};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};
use serde_json::{Value as Json, json};

use crate::View;
use crate::data::Timebase;
use crate::operations::Operations;

/// The number of intervals in which packets are counted.
const BINS: u64 = 400;
/// The maximum number of additional events of each category.
const MAX_EVENTS: usize = 20_000;
/// The time before the end of a failed run that the timeline initially shows, in nanoseconds.
const FAILURE_WINDOW: i64 = 5_000_000_000;
/// The width at which error texts are truncated.
const MAX_ERROR_WIDTH: usize = 300;

/// The traffic, servers, errors and additional events of a cluster's run. Times are those of the history.
#[derive(Clone, Debug, Default)]
pub struct HostActivity {
    end: VirtualTime,
    /// The duration of a bin, in nanoseconds.
    bin_width: u64,
    links: SortedMap<(NodeId, NodeId), Link>,
    servers: Vec<(OperationId, NodeId)>,
    errors: Vec<(OperationId, String)>,
    boot_log: Vec<(i64, NodeId, String)>,
    discarded: Vec<(i64, NodeId, String)>,
}

/// The packets from one host to another.
#[derive(Clone, Debug, Default)]
struct Link {
    bytes: u64,
    /// The numbers of delivered and dropped packets in each bin that has any.
    bins: SortedMap<u64, [u64; 2]>,
}

impl HostActivity {
    /// Creates the activity of a run that ends at `end`.
    pub fn new(end: VirtualTime) -> Self {
        Self { end, bin_width: end.0 / BINS + 1, ..Self::default() }
    }

    /// Counts a packet with a payload of `bytes` bytes.
    pub fn add_packet(&mut self, sent: VirtualTime, link: (NodeId, NodeId), bytes: u64, is_dropped: bool) {
        let link = self.links.entry(link).or_default();
        link.bytes += bytes;
        link.bins.entry(sent.0 / self.bin_width.max(1)).or_default()[usize::from(is_dropped)] += 1;
    }

    /// Records the server that handled an operation.
    pub fn set_server(&mut self, operation: OperationId, server: NodeId) {
        self.servers.push((operation, server));
    }

    /// Records the error with which an operation ended.
    pub fn set_error(&mut self, operation: OperationId, error: &str) {
        let style = Style::default();
        self.errors.push((operation, text::truncate(&text::sanitize(error, style), MAX_ERROR_WIDTH, style)));
    }

    /// Adds a line that a host logged before the history began, at a negative time in nanoseconds.
    pub fn add_boot_line(&mut self, time: i64, host: NodeId, line: &str) {
        self.boot_log.push((time, host, text::sanitize(line, Style::default())));
    }

    /// Adds a description of data that a host's disk discarded in a power loss.
    pub fn add_discarded(&mut self, time: i64, host: NodeId, description: &str) {
        self.discarded.push((time, host, text::sanitize(description, Style::default())));
    }

    /// Adds the activity to a view's data. A run that failed without a counterexample opens at its end, where it failed.
    pub(crate) fn add_to(
        &self,
        data: &mut Json,
        view: &View<'_>,
        operations: &Operations<'_>,
        timebase: Timebase,
    ) {
        let end = timebase.virtual_offset(self.end);
        let end = (end + end / 50 + 1).max(data["end"].as_i64().unwrap_or(0));
        data["end"] = end.into();
        if view
            .ruling
            .as_ref()
            .is_some_and(|ruling| ruling.is_right == Some(false) && ruling.operations.is_empty())
        {
            data["window"] = json!([(end - FAILURE_WINDOW).max(0), end]);
        }
        data["hosts"] = self.json(view.telling.history, operations, timebase);
    }

    fn json(&self, history: &History, operations: &Operations<'_>, timebase: Timebase) -> Json {
        let links = self.links.iter().map(|((from, to), link)| {
            let bins: Vec<[u64; 3]> =
                link.bins.iter().map(|(&bin, &[delivered, dropped])| [bin, delivered, dropped]).collect();
            json!({ "from": from.0, "to": to.0, "bytes": link.bytes, "bins": bins })
        });
        let mut servers = vec![None; operations.len()];
        for (index, server) in
            self.servers.iter().filter_map(|&(id, server)| Some((operations.find(id)?, server)))
        {
            servers[index] = Some(server.0);
        }
        let errors = self.errors.iter().filter_map(|(id, error)| {
            let end = history.record(*id).end.map(|end| timebase.offset(end.0));
            Some((operations.find(*id)?.to_string(), json!({ "at": end, "text": error })))
        });
        let events = |events: &[(i64, NodeId, String)]| -> Json {
            let last = &events[events.len().saturating_sub(MAX_EVENTS)..];
            last.iter().map(|(time, host, text)| json!([timebase.offset(*time), host.0, text])).collect()
        };
        json!({
            "width": self.bin_width,
            "links": links.collect::<Vec<_>>(),
            "servers": servers,
            "errors": errors.collect::<serde_json::Map<_, _>>(),
            "boot": events(&self.boot_log),
            "discarded": events(&self.discarded),
        })
    }
}
