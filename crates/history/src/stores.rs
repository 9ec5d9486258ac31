//! The typed contents of histories whose operations are raw: those of etcd, and those with watches.

pub mod etcd;
pub mod watch;
