//! Converts a compact notation for transactions into Jepsen's EDN events.

/// Returns the EDN events for `transactions`, in time order.
///
/// Each input line describes one transaction: its client, call time, end time, outcome, and steps with the
/// values that they read.
///
/// ```
/// let text = anachron_checker::testing::events("1 0 9 :ok [[:r x nil] [:w y 1]]");
/// assert!(text.starts_with("{:type :invoke, :f :txn, :process 1, :value [[:r x nil] [:w y 1]]}"));
/// ```
///
/// # Panics
/// Panics if a line has fewer than five fields, or a time that is not a `u32`.
#[inline]
pub fn events(transactions: &str) -> String {
    let mut events: Vec<(u32, String)> = Vec::new();
    for line in transactions.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let fields: Vec<&str> = line.splitn(5, ' ').collect();
        let [client, call, end, kind, steps] = fields[..] else { panic!("expected five fields: {line}") };
        let event = |kind: &str| format!("{{:type {kind}, :f :txn, :process {client}, :value {steps}}}\n");
        events.push((call.parse().expect("the call time is a u32"), event(":invoke")));
        events.push((end.parse().expect("the end time is a u32"), event(kind)));
    }
    anachron_sorted::by_key(&mut events, |&(time, _)| time);
    events.into_iter().map(|(_, event)| event).collect()
}
