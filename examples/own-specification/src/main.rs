//! Checks histories against a custom data type: bank accounts that cannot be overdrawn.
//!
//! The checker needs only the [`Specification`] implementation for [`Bank`]. The rest of this file builds two histories,
//! as a test of a real bank would record them, and prints their verdicts.
//!
//! Run it with `cargo run -p own-specification`.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use anachron_checker::{Budget, Event, Kept, Specification, Verdict, check_specification};

/// The sequential specification of a bank.
struct Bank;

/// An account name and a request on that account.
type Operation = (&'static str, Request);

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
    Balance(u64),
}

impl Specification for Bank {
    type State = BTreeMap<&'static str, u64>;
    type Operation = Operation;
    type Reply = Reply;

    fn initial(&self) -> Self::State {
        BTreeMap::new()
    }

    /// Returns the next state, or `None` if the operation cannot return `reply` in this state.
    /// A `reply` of `None` means that the outcome is unknown, so any result is valid.
    fn step(
        &self,
        state: &Self::State,
        (account, request): &Operation,
        reply: Option<&Reply>,
    ) -> Option<Self::State> {
        let before = state.get(account).copied().unwrap_or(0);
        let (after, expected) = match request {
            Request::Deposit(amount) => (before + amount, Reply::Done),
            Request::Withdraw(amount) => match before.checked_sub(*amount) {
                Some(after) => (after, Reply::Done),
                None => (before, Reply::Rejected),
            },
            Request::Balance => (before, Reply::Balance(before)),
        };
        let mut state = state.clone();
        state.insert(account, after);
        reply.is_none_or(|reply| *reply == expected).then_some(state)
    }

    // The next two methods are optional. They speed up the check without affecting the verdict.

    /// Identifies operations that never change the state.
    fn is_observer(&self, (_, request): &Operation, reply: Option<&Reply>) -> bool {
        *request == Request::Balance || reply == Some(&Reply::Rejected)
    }

    /// Accounts are independent, so each can be checked separately.
    fn part(&self, (account, _): &Operation) -> Option<u64> {
        Some(account.bytes().fold(0, |number, byte| number * 256 + u64::from(byte)))
    }
}

/// Records one operation with its call and return times. `reply` is `None` if the operation timed out.
fn event(
    account: &'static str,
    request: Request,
    reply: Option<Reply>,
    call: i64,
    returned: i64,
) -> Event<Bank> {
    Event { operation: (account, request), reply, call, returned }
}

/// Builds a history with two concurrent withdrawals from an account that can cover only one.
fn history(second: Reply) -> Vec<Event<Bank>> {
    use Request::{Balance, Deposit, Withdraw};
    vec![
        event("ann", Deposit(100), Some(Reply::Done), 0, 10),
        event("bob", Deposit(5), Some(Reply::Done), 0, 12),
        event("ann", Withdraw(80), Some(Reply::Done), 20, 40),
        event("ann", Withdraw(80), Some(second), 25, 45),
        event("bob", Deposit(7), None, 30, 0),
        event("ann", Balance, Some(Reply::Balance(20)), 50, 55),
        event("bob", Balance, Some(Reply::Balance(12)), 50, 56),
    ]
}

/// Formats an operation for display.
fn describe(event: &Event<Bank>) -> String {
    let (account, request) = &event.operation;
    match &event.reply {
        Some(reply) => format!("{account}: {request:?} -> {reply:?} ({} to {})", event.call, event.returned),
        None => format!("{account}: {request:?} -> no response (called at {})", event.call),
    }
}

const INFALLIBLE: &str = "writing to a string cannot fail";

/// Checks a history and explains the verdict.
fn check(events: &[Event<Bank>]) -> String {
    match check_specification(&Bank, events, &mut Budget::default()) {
        Verdict::Linearizable(order) => {
            let lines = order.0.iter().map(|id| format!("  {}\n", describe(&events[id.index()])));
            format!("linearizable, in this order:\n{}", lines.collect::<String>())
        }
        Verdict::NotLinearizable(counterexample) => {
            let mut text = "NOT linearizable. Counterexample:\n".to_owned();
            for kept in &counterexample.operations {
                writeln!(text, "  {}", describe(&events[kept.id.index()])).expect(INFALLIBLE);
            }
            // Replay the longest partial linearization, then list the operations that cannot extend it.
            let mut state = Bank.initial();
            for id in &counterexample.longest_order {
                let event = &events[id.index()];
                state = Bank
                    .step(&state, &event.operation, event.reply.as_ref())
                    .expect("a partial linearization is valid");
            }
            let placed = counterexample.longest_order.len();
            writeln!(
                text,
                "The longest partial linearization has length {placed} and ends in state {state:?}."
            )
            .expect(INFALLIBLE);
            for kept in counterexample
                .operations
                .iter()
                .filter(|kept| !counterexample.longest_order.contains(&kept.id))
            {
                let event = &events[kept.id.index()];
                let reply = event.reply.as_ref().filter(|_| kept.kept != Kept::AsUnknown);
                if Bank.step(&state, &event.operation, reply).is_none() {
                    writeln!(text, "  cannot come next: {}", describe(event)).expect(INFALLIBLE);
                }
            }
            text
        }
        Verdict::Undecided(progress) => format!("undecided: {} was reached\n", progress.limit),
    }
}

fn main() {
    println!("One of two concurrent withdrawals is rejected:\n{}", check(&history(Reply::Rejected)));
    println!("Both withdrawals succeed:\n{}", check(&history(Reply::Done)));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_overdraft_is_not_linearizable() {
        let fine = check(&history(Reply::Rejected));
        assert!(fine.starts_with("linearizable") && fine.contains("no response"), "{fine}");
        let overdrawn = check(&history(Reply::Done));
        assert!(overdrawn.starts_with("NOT linearizable"), "{overdrawn}");
        assert!(!overdrawn.contains("bob") && overdrawn.contains("cannot come next: ann"), "{overdrawn}");
    }
}
