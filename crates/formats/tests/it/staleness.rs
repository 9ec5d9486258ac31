//! Measures how stale the reads of small histories are.

use anachron_formats::parse;
use anachron_history::staleness::measure_reads;
use anachron_vocabulary::Value;

/// Measures comma-separated operations of the form `f value call return`. A return time of `-` means that
/// the operation never returns.
fn measure(operations: &str) -> Vec<(u64, u64)> {
    let mut lines: Vec<String> = Vec::new();
    for (client, operation) in operations.split(", ").enumerate() {
        let [f, value, call, end] = operation.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{operation}")
        };
        let end = end.replace('-', "null");
        let value = if f == "read" { format!(r#""ret":{value}"#) } else { format!(r#""arg":{value}"#) };
        lines.push(format!(r#"{{"client":{client},"f":"{f}",{value},"call":{call},"return":{end}}}"#));
    }
    let history = parse(lines.join("\n").as_bytes(), None).expect("a history").history;
    measure_reads(&history.records, |_| &Value::Integer(0))
        .iter()
        .map(|read| (read.versions, read.time))
        .collect()
}

#[test]
fn counts_only_definite_overwrites() {
    let three_writes = "write 1 0 10, write 2 20 30, write 3 40 50";
    assert_eq!(measure(&format!("{three_writes}, read 1 100 110")), [(2, 70)]);
    assert_eq!(measure(&format!("{three_writes}, read 2 100 110")), [(1, 50)]);
    assert_eq!(measure(&format!("{three_writes}, read 3 100 110")), [(0, 0)]);
    assert_eq!(measure(&format!("{three_writes}, read 0 100 110")), [(3, 90)]);
    // A write that is still pending when the read is called does not count. A read of an unwritten value
    // is skipped.
    assert_eq!(measure("write 1 0 10, write 2 20 130, read 1 100 110, read 7 100 110"), [(0, 0)]);
    // Concurrent writes may take effect in either order, and a write with an unknown outcome at any time.
    assert_eq!(measure("write 1 0 30, write 2 20 40, read 1 100 110"), [(0, 0)]);
    assert_eq!(measure("write 1 0 -, write 2 20 40, read 1 100 110"), [(0, 0)]);
    // A value that was written twice is matched with the later write.
    assert_eq!(measure("write 1 0 10, write 2 20 30, write 1 40 50, read 1 100 110"), [(0, 0)]);
}
