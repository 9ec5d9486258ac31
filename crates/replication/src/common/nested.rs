//! Runs one replica inside another, so that strategies can be layered.
//!
//! A lock service runs on any replicated strategy, and total order broadcast runs on a consensus protocol.
//! Both own an inner replica and drive its steps. The inner replica's effects are returned as data, and the
//! outer replica translates them into its own messages, records and timers.
//!
//! The two replicas share their clocks, random stream and journal, so an append by one also advances the
//! other's journal position. This is safe because positions are only required to increase.

use anachron_node::{Context, ContextParts, Effect, Replica};

/// Runs a step of an inner replica whose cluster consists of the first `nodes` nodes. Returns the step's
/// result and its effects, in order.
pub fn nested<I: Replica, O: Replica, T>(
    cx: &mut Context<'_, O>,
    nodes: u16,
    step: impl FnOnce(&mut Context<'_, I>) -> T,
) -> (T, Vec<Effect<I>>) {
    let mut effects = Vec::new();
    let mut appended = cx.appended();
    let (node, observed) = (cx.me(), cx.observed());
    let wants_reasons = cx.wants_reasons();
    let clocks = cx.step_clocks();
    let traced_step = cx.traced_step();
    let (random, facts, version_facts) = cx.shared_parts();
    let mut inner = Context::new(ContextParts {
        node,
        nodes,
        now: clocks.monotonic,
        wall_clock: clocks.wall,
        observed,
        appended: &mut appended,
        random,
        effects: &mut effects,
    })
    .with_facts(facts)
    .with_reasons(wants_reasons)
    .with_version_facts(version_facts)
    .in_step(traced_step)
    .with_clock_reads(clocks.reads);
    let result = step(&mut inner);
    if let Some(reason) = inner.ignored_command() {
        cx.ignore_command(reason);
    }
    (result, effects)
}

/// Runs a step of an inner replica that has the outer one's messages, timers and records, and passes its effects on unchanged.
pub(crate) fn delegate<I, O, T>(cx: &mut Context<'_, O>, handler: impl FnOnce(&mut Context<'_, I>) -> T) -> T
where
    I: Replica,
    O: Replica<Message = I::Message, Timer: From<I::Timer>, Record = I::Record>,
{
    let nodes = u16::try_from(cx.nodes()).expect("nodes are numbered with 16 bits");
    let (result, effects) = nested(cx, nodes, handler);
    forward::<I, O>(effects, cx);
    result
}

#[inline(never)] // compiled once for all handlers
fn forward<I, O>(effects: Vec<Effect<I>>, cx: &mut Context<'_, O>)
where
    I: Replica,
    O: Replica<Message = I::Message, Timer: From<I::Timer>, Record = I::Record>,
{
    for effect in effects {
        cx.forwarding(|cx| match effect {
            Effect::Send { to, message } => cx.send(to, message),
            Effect::Multicast { message } => cx.multicast(message),
            Effect::Reply { to, answer } => cx.reply(to, answer),
            Effect::SendAfterSync { position, to, message } => cx.send_after_sync(position, to, message),
            Effect::ReplyAfterSync { position, to, answer } => cx.reply_after_sync(position, to, answer),
            Effect::SetTimer { timer, after } => cx.set_timer(timer.into(), after),
            Effect::CancelTimer { timer } => cx.cancel_timer(timer.into()),
            Effect::Append(record) => _ = cx.append(record),
            Effect::Sync => cx.sync(),
            Effect::Note(text) => cx.note(|| text),
            Effect::Broken { invariant, text } => cx.report_violation(invariant, text),
        });
    }
}
