//! Checks histories against a custom data type: a bank account that cannot be overdrawn.
//!
//! Run it with `cargo run -p own-specification`.

use anachron::check::Report;
use anachron::record::{Recorder, Specification};

/// The sequential specification of one account. The recorder checks each key against its own instance.
struct Account;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Request {
    Deposit(u64),
    Withdraw(u64),
    Balance,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Reply {
    Done,
    Rejected,
    Amount(u64),
}

impl Specification for Account {
    type State = u64;
    type Operation = Request;
    type Reply = Reply;

    fn initial(&self) -> u64 {
        0
    }

    fn step(&self, &balance: &u64, request: &Request, reply: Option<&Reply>) -> Option<u64> {
        let (next, expected) = match *request {
            Request::Deposit(amount) => (balance + amount, Reply::Done),
            Request::Withdraw(amount) if amount <= balance => (balance - amount, Reply::Done),
            Request::Withdraw(_) => (balance, Reply::Rejected),
            Request::Balance => (balance, Reply::Amount(balance)),
        };
        // An operation whose outcome is unknown has no reply to compare.
        reply.is_none_or(|reply| *reply == expected).then_some(next)
    }

    // Optional: identifies read-only operations, which the checker may leave out of a counterexample.
    fn is_observer(&self, request: &Request, reply: Option<&Reply>) -> bool {
        *request == Request::Balance || reply == Some(&Reply::Rejected)
    }
}

/// Checks two concurrent withdrawals from an account that can cover only one. The second one returns `second_reply`.
fn check(second_reply: Reply) -> Report {
    let log = Recorder::of(Account);
    log.call("ann", Request::Deposit(100), || Reply::Done);

    let first = log.begin("ann", Request::Withdraw(80));
    let second = log.begin("ann", Request::Withdraw(80));
    first.complete(Reply::Done);
    second.complete(second_reply);
    log.call("ann", Request::Balance, || Reply::Amount(20));

    // This deposit times out, but the balance shows that it took effect.
    log.begin("bob", Request::Deposit(7)).unknown();
    log.call("bob", Request::Balance, || Reply::Amount(7));
    log.check()
}

fn main() {
    println!("One of two concurrent withdrawals is rejected:\n\n{}", check(Reply::Rejected));
    println!("Both withdrawals succeed:\n\n{}", check(Reply::Done));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rejected_withdrawal_is_linearizable() {
        check(Reply::Rejected).assert();
    }

    #[test]
    #[should_panic(expected = "Withdraw(80) cannot return Done in state 20")]
    fn an_overdraft_is_not_linearizable() {
        check(Reply::Done).assert();
    }
}
