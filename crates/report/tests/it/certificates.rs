//! Tests that certificates written by released versions still verify.
//!
//! The files in `certificates/` were written by commit 7cbd060, which serialized
//! [`Start::WithOthers`](anachron_checker::Start::WithOthers) as `amid`.

use std::fs;
use std::path::Path;

use anachron_formats::parse;
use anachron_report::certificate::Certificate;

#[test]
fn released_certificates_still_verify() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/certificates");
    for (name, start) in [("lock", "amid"), ("swaps", "amid"), ("counter", "any"), ("register", "initial")] {
        let read = |extension: &str| {
            fs::read(directory.join(format!("{name}.{extension}"))).expect("the fixture exists")
        };
        let (history, stored) = (read("jsonl"), read("certificate.json"));
        let has_start = String::from_utf8_lossy(&stored).contains(&format!("\"start\":\"{start}\""));
        assert!(has_start, "{name} must have the start {start}");
        let history = parse(&history, None).expect("a history").history;
        let certificate = Certificate::read(&stored).expect("a certificate");
        let summary = certificate.verify_partial(&history).expect("the certificate verifies");
        assert_eq!((summary.cores.len(), summary.open), (1, None), "{name}");
        // The certificate also round-trips through the current format.
        let mut written = Vec::new();
        certificate.write(&mut written).expect("writing to a Vec cannot fail");
        assert_eq!(Certificate::read(&written), Ok(certificate), "{name}");
    }
}
