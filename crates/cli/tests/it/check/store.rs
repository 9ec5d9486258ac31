//! A directory of Jepsen's `store` is answered with the path of its history.

use std::fs;

use crate::harness::TestDir;

#[test]
fn a_directory_of_the_store_gets_a_path_that_works() {
    let history = "{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value nil}\n";
    let dir = TestDir::new();
    for run in ["etcd/20240101T000000", "etcd/20240301T000000", "zk/20240201T000000"] {
        fs::create_dir_all(dir.path().join("store").join(run)).unwrap();
        dir.write(&format!("store/{run}/history.edn"), history);
    }
    let suggested = |directory: &str| {
        let output = dir.anachron(&format!("check {directory}")).run().assert_code(2);
        let (_, path) = output.stderr.trim_end().split_once("hint: pass the history in it: ")?;
        let path = path.trim_matches(['\'', '"']).replace('\\', "/");
        dir.anachron(&format!("check {path}")).run().assert_code(0);
        Some(path)
    };

    for (directory, run) in [
        ("store/etcd/20240101T000000", "etcd/20240101T000000"),
        ("store/zk", "zk/20240201T000000"),
        ("store/etcd", "etcd/20240301T000000"),
        ("store", "etcd/20240301T000000"),
    ] {
        assert_eq!(suggested(directory), Some(format!("store/{run}/history.edn")));
    }
    fs::create_dir(dir.path().join("store/latest")).unwrap();
    assert_eq!(suggested("store/latest"), None);
    dir.write("store/latest/history.edn", history);
    assert_eq!(suggested("store").as_deref(), Some("store/latest/history.edn"));
}
