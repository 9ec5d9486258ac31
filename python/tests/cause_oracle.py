"""Checks each statement of a cause against the output of `--trace`, without the code that produced it.

Every form of clause has a rule, and a clause without one is an error. The rules recognize an update by its
value alone, so they need scenarios with one key and unique values.
"""

import math
import re
from collections import defaultdict
from collections.abc import Callable

# Times are printed to a tenth of a millisecond.
ROUNDING = 50_000
PARTS = {
    "N": r"(\w+)",
    "NS": r"(\w+(?:(?:, | and )\w+)*)",
    "OP": r"((?:\w+'s )?op\d+(?: \([^)]*\))?|\w+'s `[^`]*`)",
    "T": r"([\d.]+ [nµm]?s)",
    "I": r"(\d+)",
    "CLOCK": r"(\([^)]*\)|(?:\w+:\d+ after )?\{[^}]*\})",
    "ROLE": r"(?: as ([\w-]+)(?: in term (\d+))?)?",
    "WHY": r"\(([a-z ,]+)\)",
    "TOKEN": r"(?:, with token (\d+))?",
}
RULES: list[tuple[re.Pattern[str], Callable[..., None]]] = []


def rule(pattern):
    compiled = re.compile(re.sub(r"<(\w+)>", lambda match: PARTS[match[1]], pattern))
    return lambda check: RULES.append((compiled, check))


def nanoseconds(text):
    number, unit = text.split()
    return float(number) * {"ns": 1, "µs": 1e3, "ms": 1e6, "s": 1e9}[unit]


def near(text, time):
    return abs(nanoseconds(text) - time) <= ROUNDING + 1


def names(text):
    return set(re.split(", | and ", text)) if text else set()


def values(fact):
    """Returns the written values in a stored value, a version or a log entry."""
    datum = fact.get("is")
    if fact["property"] == "entry":
        return [datum.get("arg")] if datum else []
    if fact["property"] not in ("value", "holds") or datum is None:
        return []
    items = datum if isinstance(datum, list) else [datum]
    return [item.get("value") if isinstance(item, dict) else item for item in items]


class Run:
    """A trace, and the time of the line that is being checked."""

    def __init__(self, events, numbered):
        self.events, self.numbered, self.now = events, numbered, 0
        self.origin = None  # The update that the last read has returned.
        self.attempts = []  # The messages that carried the last update that did not arrive.
        self.last_attempt = None  # The last of them that was said to be lost.
        self.calls = {event["operation"]: event for event in self.find("call")}
        self.returns = {event["operation"]: event for event in self.find("return")}
        self.nodes = {event["node"] for event in self.find("booted")}
        ends = {event["message"]: event for event in events if event["what"] in ("delivered", "lost")}
        self.messages = [dict(event) for event in self.find("sent")]
        for message in self.messages:
            end = ends.get(message["message"], {})
            message["end"], message["why"] = end.get("at_ns", math.inf), end.get("why")
            message["arrival"] = math.inf if message["why"] else message["end"]

    def find(self, what, until=math.inf, **fields):
        wanted = {"what": what, **fields}.items()
        return [event for event in self.events if wanted <= event.items() and event["at_ns"] <= until]

    def operation(self, text):
        if match := re.match(r"(?:(\w+)'s )?op(\d+)", text):
            call = self.calls[self.numbered[int(match[2]) - 1]]
            assert match[1] in (None, call["client"])
            return call
        (call,) = [call for call in self.calls.values() if call["client"] == text.split("'")[0]]
        return call

    def result(self, call):
        return self.returns[call["operation"]]["ret"]

    def role(self, node):
        return self.find("role", self.now, node=node)[-1]

    def states(self, node, since=None):
        """Returns each state that a node had from `since` to now. By default, those of this instant."""
        state, states = {}, [{}]
        for event in self.events:
            if (
                event["at_ns"] <= self.now
                and event.get("node") == node
                and event["what"] in ("facts", "booted")
            ):
                changes = {(fact["property"], fact.get("index")): fact for fact in event.get("state", [])}
                state = {**state, **changes} if changes else {}
                states = (
                    [*states, state] if event["at_ns"] >= (self.now if since is None else since) else [state]
                )
        return states

    def fact(self, node, name, index=None):
        return self.states(node)[-1].get((name, index), {}).get("is")

    def stored(self, node, since=None):
        return [
            values(state["value", None]) if ("value", None) in state else []
            for state in self.states(node, since)
        ]

    def has(self, node, value, since=None):
        return [any(value in values(fact) for fact in state.values()) for state in self.states(node, since)]

    def link(self, source=None, target=None):
        return [m for m in self.messages if source in (None, m["from"]) and target in (None, m["to"])]

    def carriers(self, value, target):
        return [
            message
            for message in self.link(target=target)
            if message["from"] in self.nodes
            and any(value in values(fact) and fact["property"] != "holds" for fact in message["carries"])
        ]

    def about(self, call, source=None, target=None):
        return [
            message for message in self.link(source, target) if call["operation"] in message["operations"]
        ]

    def receives(self, node, value):
        requests = [
            m for call in self.calls.values() if call["arg"] == value for m in self.about(call, target=node)
        ]
        return any(message["arrival"] == self.now for message in self.carriers(value, node) + requests)

    def responds(self, node, call, role, term):
        assert any(
            m["at_ns"] == self.now and m["type"] == "ok" for m in self.about(call, node, call["client"])
        )
        assert role in (None, self.role(node)["role"])
        assert term in (None, str(self.role(node)["term"]))

    def clocks(self, value):
        facts = [fact for event in self.events for fact in event.get("state", []) + event.get("carries", [])]
        versions = [version for fact in facts if isinstance(fact.get("is"), list) for version in fact["is"]]
        return [
            clock(version["at"])
            for version in versions
            if isinstance(version, dict) and version.get("value") == value
        ]

    def faults(self, *kinds, until=None):
        started = self.find("fault-begins", self.now if until is None else until)
        return [fault for fault in started if fault["label"].startswith(kinds)]

    def is_delayed(self, message):
        kinds = ("slow-", "narrow", "reordering", "pause", "busy")
        faults = self.faults(*kinds, until=message["end"])
        faults = [
            fault
            for fault in faults
            if not self.find("fault-ends", message["at_ns"] - 1, fault=fault["fault"])
        ]
        return not message["why"] and any(
            message["to"] in fault["nodes"] or not fault["nodes"] for fault in faults
        )


def clock(text):
    """Parses a timestamp as a pair, or a vector as the set of writes in its history, in either notation."""
    if match := re.fullmatch(r"\(?(-?[\d.]+)( [nµm]?s)?(?:@|, )(\w+)\)?", text):
        return (round(nanoseconds(match[1] + match[2]) / 1e3) if match[2] else int(match[1]), match[3])
    dot, _, past = text.rpartition(" after ")
    counts = re.findall(r"(\w+):(\d+)", past) or [
        (f"n{i + 1}", n) for i, n in enumerate(re.findall(r"\d+", past))
    ]
    return {f"{node}:{n + 1}" for node, count in counts for n in range(int(count))} | ({dot} - {""})


@rule(r"<N> acknowledged <OP><ROLE> when it was in no other node's log")
def _(run, node, operation, role, term):
    call = run.operation(operation)
    run.responds(node, call, role, term)
    assert not any(all(run.has(other, call["arg"])) for other in run.nodes - {node})


@rule(r"<OP> was not in <N>'s log")
def _(run, operation, node):
    assert not any(run.has(node, run.operation(operation)["arg"], since=0))


@rule(r"<N> last changed \w+ here, from \S+ to (\S+)")
def _(run, node, value):
    assert run.find("facts", node=node, at_ns=run.now)
    assert value == "nothing" or any(int(value) in stored for stored in run.stored(node, run.now))


@rule(r"<N> restarted, which changed its copy from .+ to (.+)")
def _(run, node, value):
    assert run.find("booted", node=node, at_ns=run.now)
    assert not value.isdigit() or any(int(value) in stored for stored in run.stored(node, run.now))


@rule(r"<N> acknowledged <OP><ROLE>(?: after <NS> had (?:logged|stored) it)?")
def _(run, node, operation, role, term, holders):
    call = run.operation(operation)
    run.responds(node, call, role, term)
    assert all(any(run.has(holder, call["arg"], since=0)) for holder in names(holders))


@rule(r"<N> acknowledged <OP><ROLE> before it had reached another node")
def _(run, node, operation, role, term):
    call = run.operation(operation)
    run.responds(node, call, role, term)
    for other in run.nodes - {node}:
        arrival = min((message["arrival"] for message in run.carriers(call["arg"], other)), default=math.inf)
        is_known = any(run.has(other, call["arg"], since=0))
        assert arrival == run.now or not (arrival < run.now or is_known)


@rule(
    r"<N> served <OP><ROLE>( from its own copy| from the cop(?:y|ies) on <NS>)?"
    r"(?:, with the value from <OP>|(, which held no written value))?"
)
def _(run, node, operation, *details):
    role, term, has_source, copies, origin, is_empty = details
    call = run.operation(operation)
    run.responds(node, call, role, term)
    seen = []
    for copy in (names(copies) or {node}) if has_source else ():
        answers = [m["carries"] for m in run.about(call, copy, node) if m["arrival"] <= run.now]
        seen.append(
            run.stored(node, call["at_ns"])
            if copy == node
            else [values(facts[-1]) for facts in answers if facts]
        )
        assert seen[-1]
    if origin:
        run.origin = run.operation(origin)
        assert run.origin["arg"] == run.result(call)
        assert any(run.result(call) in stored for states in seen for stored in states)
    assert not is_empty or all(any(not any(stored) for stored in states) for states in seen)


@rule(r"that update had not completed")
def _(run):
    assert not run.find("return", run.now, operation=run.origin["operation"], outcome="ok")


@rule(r"<N> did not answer in time")
def _(run, node):
    assert any(message["type"] == "Query" for message in run.link(target=node))
    assert all(message["arrival"] >= run.now for message in run.link(node) if message["type"] == "Found")


@rule(r"<N> sent <OP> to <N>, but (?:the message was lost <WHY>|every attempt up to <T> was lost <WHY>)")
def _(run, source, operation, target, *details):
    carriers = run.carriers(run.operation(operation)["arg"], target)
    assert (carriers[0]["from"], carriers[0]["at_ns"]) == (source, run.now)
    attempts = (
        [m for m in carriers if m["at_ns"] < nanoseconds(details[1]) - ROUNDING]
        if details[1]
        else carriers[:1]
    )
    run.attempts, run.last_attempt = carriers, attempts[-1]
    assert {message["why"] for message in attempts} == names(details[0] or details[2])


@rule(
    r"<N> sent <OP> to <N>, but (it did not arrive until|it was still in flight at|"
    r"(?:every attempt was lost|it was lost at first) <WHY>"
    r"(?: or still in flight|, and a later attempt was still queued) at) <T>"
)
def _(run, source, operation, target, *details):
    claim, reasons, time = details
    carriers = run.attempts = run.carriers(run.operation(operation)["arg"], target)
    assert (carriers[0]["from"], carriers[0]["at_ns"]) == (source, run.now)
    arrival = min(message["arrival"] for message in carriers)
    assert near(time, arrival) if "until" in claim else arrival >= nanoseconds(time) - ROUNDING
    assert names(reasons) <= {message["why"] for message in carriers}


@rule(r"no node had sent <OP> to <N>")
def _(run, operation, node):
    assert all(message["at_ns"] >= run.now for message in run.carriers(run.operation(operation)["arg"], node))


@rule(r"(?:a message|messages) from <N> to <NS> (?:was|were) (?:delayed|lost <WHY>)")
def _(run, source, targets, reasons):
    for target in names(targets):
        assert any(
            m["why"] in names(reasons) if reasons else run.is_delayed(m) for m in run.link(source, target)
        )


@rule(r"a message for <OP> from <N> to <N> was (?:lost <WHY>|delayed(?: until <T>)?)")
def _(run, operation, source, target, *details):
    reason, time = details
    sent = [m for m in run.about(run.operation(operation), source, target) if m["at_ns"] == run.now]
    assert any(
        m["why"] == reason if reason else run.is_delayed(m) and (not time or near(time, m["end"]))
        for m in sent
    )


@rule(r"<OP> consulted no node that had <OP>")
def _(run, read, update):
    answers = [m for m in run.about(run.operation(read)) if m["arrival"] < run.now]
    assert all(run.operation(update)["arg"] not in values(fact) for m in answers for fact in m["carries"])


@rule(r"<N> (crashed at|was paused from) <T>(?: to <T>)?")
def _(run, node, verb, start, end):
    assert any(
        near(start, event["at_ns"])
        for event in run.find("crashed" if "crash" in verb else "paused", node=node)
    )
    assert not end or any(
        near(end, e["at_ns"]) for e in run.find("resumed", node=node) + run.find("crashed", node=node)
    )


@rule(r"fault: ([\w -]+?)(?: \(until <T>\))?")
def _(run, label, end):
    (fault,) = run.find("fault-begins", label=label, at_ns=run.now)
    assert not end or near(end, run.find("fault-ends", fault=fault["fault"])[0]["at_ns"])


@rule(
    r"<N> restarted without (?:<OP>|the grant to <N>), after a crash at <T>(?: in which it lost <I> unsynced records?)?"
)
def _(run, node, operation, *details):
    _, time, lost = details
    crash = run.find("crashed", run.now, node=node)[-1]
    assert run.find("booted", node=node, at_ns=run.now)
    assert near(time, crash["at_ns"])
    assert crash["lost_records"] == int(lost or 0)
    had = (
        run.has(node, run.operation(operation)["arg"])
        if operation
        else [("grant", None) in s for s in run.states(node)]
    )
    assert (had[0], had[-1]) == (True, False)


@rule(r"<N> had <OP> at index <I> of its log, but its commit index was only <I>")
def _(run, node, operation, index, commit):
    assert run.fact(node, "entry", int(index))["arg"] == run.operation(operation)["arg"]
    assert int(commit) in [run.find("role", time, node=node)[-1]["commit"] for time in (run.now - 1, run.now)]
    assert int(commit) < int(index)


@rule(
    r"(?:in addition to this violation, a failover undid the update: )?"
    r"<N> removed <OP> from index <I> of its log on a message from <N>"
)
def _(run, node, operation, index, source):
    entries = [
        values(state["entry", int(index)]) for state in run.states(node) if ("entry", int(index)) in state
    ]
    assert entries[0] == [run.operation(operation)["arg"]] != entries[-1]
    assert any(message["arrival"] == run.now for message in run.link(source, node))


@rule(r"<N> rejected <OP>, because (its message was from an older term|its log lacked an earlier entry)")
def _(run, node, operation, reason):
    value = run.operation(operation)["arg"]
    stated = "outdated term" if "term" in reason else "log mismatch"
    assert run.find("step-fact", node=node, at_ns=run.now, property=stated)
    assert run.receives(node, value)
    assert not all(run.has(node, value))


@rule(r"<N> received <OP> but had not applied it by <T>")
def _(run, node, operation, time):
    value = run.operation(operation)["arg"]
    changes = run.find("facts", nanoseconds(time) - ROUNDING, node=node)
    assert not any(value in values(fact) for event in changes for fact in event["state"])
    assert run.receives(node, value)
    assert not all(run.has(node, value))


@rule(
    r"(an operator promoted )?<N> (?:to|became) leader in term <I>(?: with the votes of <NS>)?(?:, although it lacked <OP>)?"
)
def _(run, is_promoted, node, term, *details):
    voters, lacked = details
    assert run.find("role", node=node, at_ns=run.now, role="leader", term=int(term))
    assert bool(is_promoted) == bool(run.find("operator", node=node, at_ns=run.now))
    vote = [{"property": "term", "is": int(term)}, {"property": "granted", "is": True}]
    for voter in names(voters) - {node}:
        assert any(
            m["type"] == "Vote" and m["carries"] == vote and m["arrival"] <= run.now
            for m in run.link(voter, node)
        )
    assert not lacked or not all(run.has(node, run.operation(lacked)["arg"]))


@rule(r"<N> restarted and resumed its role as leader")
def _(run, node):
    assert run.find("booted", node=node, at_ns=run.now)
    assert run.role(node)["role"] == "leader"


@rule(r"no message had announced the commit to <N> yet")
def _(run, node):
    facts = [fact for m in run.link(target=node) if m["arrival"] < run.now for fact in m["carries"]]
    assert all(fact["is"] <= run.role(node)["commit"] for fact in facts if fact["property"] == "committed")


@rule(r"<N> restarted, which rolled its copy back from commit index <I> to <I>")
def _(run, node, before, after):
    assert run.find("booted", node=node, at_ns=run.now)
    assert [event["commit"] for event in run.find("role", run.now, node=node)[-2:]] == [
        int(before),
        int(after),
    ]


@rule(r"the read returned only one of the siblings, though neither supersedes the other")
def _(run):
    (first, *_), (second, *_) = run.clocks(1), run.clocks(2)
    assert not first <= second
    assert not second <= first


@rule(r"the request had been held up since <T>")
def _(run, time):
    assert any(m["type"] == "write" and near(time, m["at_ns"]) and run.is_delayed(m) for m in run.messages)


@rule(r"<N> was already leader in term <I>")
def _(run, node, term):
    assert (run.role(node)["role"], run.role(node)["term"]) == ("leader", int(term))


@rule(r"<N> trusted its lease from <T>, which had <T> left by its own clock")
def _(run, node, renewed, left):
    renewals = [event for event in run.find("facts", run.now, node=node) if "lease" in event["changed"]]
    assert run.fact(node, "lease")
    assert near(renewed, renewals[-1]["at_ns"])
    assert near(
        left, run.find("step-fact", node=node, at_ns=run.now, property="lease read")[0]["is"]["at_ns"]
    )


@rule(r"<N>'s clock (had jumped forward by <T>|had jumped back by <T>|was frozen|ran [\d.]+% (?:slow|fast))")
def _(run, node, change, *_):
    kind = {"had": "clock-step", "was": "clock-freeze", "ran": "clock-drift"}[change[:3]]
    assert any(node in fault["nodes"] for fault in run.faults(kind))


@rule(r"<N>'s clock was <T> (ahead|behind)")
def _(run, node, skew, direction):
    readings = [
        reading
        for call in run.calls.values()
        for reading, issuer in run.clocks(call["arg"] or 0)
        if issuer == node
    ]
    arrivals = [message["arrival"] for message in run.link(target=node) if message["type"] == "write"]
    sign = 1 if direction == "ahead" else -1
    assert any(near(skew, sign * (reading * 1e3 - arrival)) for reading in readings for arrival in arrivals)


@rule(r"<N> gave <OP> the (?:timestamp|vector) <CLOCK>")
def _(run, node, operation, version):
    call = run.operation(operation)
    assert clock(version) in run.clocks(call["arg"])
    assert any(message["arrival"] <= run.now for message in run.about(call, call["client"], node))


@rule(r"<N> (did not have|had received) <OP>(?:, but it was not in this write's causal context)?")
def _(run, node, verb, operation):
    assert (verb == "had received") in run.has(node, run.operation(operation)["arg"])


@rule(
    r"<N> (received|replaced|found|combined) <I> (?:but kept|with|but chose|with its sibling) <I>, "
    r"whose \w+ <CLOCK> ([a-z ]+) <CLOCK>( by node ID)?"
)
def _(run, node, verb, *details):
    (loser, winner), (first, relation, second, is_tie) = map(int, details[:2]), details[2:]
    first, second = clock(first), clock(second)
    assert not is_tie or first[0] == second[0]
    assert first in run.clocks(winner)
    assert second in run.clocks(loser)
    is_concurrent = not first <= second and not second <= first
    assert {
        "is greater than": first > second,
        "dominates": first > second,
        "is concurrent with": is_concurrent,
    }[relation]
    stored = run.stored(node)
    if verb == "received":
        assert run.receives(node, loser) or any(m["at_ns"] == run.now for m in run.carriers(loser, None))
        assert stored[-1] == [winner]
    elif verb == "replaced":
        assert [loser] in stored
        assert stored[-1] == [winner]
    else:
        results = [
            m["carries"][0]["is"]
            for m in run.link(node)
            if m["at_ns"] == run.now and m["type"] == "ok" and m["carries"]
        ]
        assert (winner if verb == "found" else sorted([loser, winner])) in results


@rule(r"<N> obtained the lock(?: from <NS>)? for <OP><TOKEN>")
def _(run, worker, grantors, operation, token):
    holder = run.fact(worker, "holder")
    assert (holder["client"], holder.get("token")) == (
        run.operation(operation)["client"],
        token and int(token),
    )
    assert not run.states(worker)[0].get(("holder", None), {}).get("is")
    for node in names(grantors):
        assert grants(run, node, worker)


def grants(run, node, worker):
    """Returns the times at which a lock node has stored a grant on a message from a worker."""
    steps = {event["step"]: event["message"] for event in run.find("delivered")}
    senders = defaultdict(str, {message["message"]: message["from"] for message in run.messages})
    stores = [
        e
        for e in run.find("facts", run.now, node=node)
        if any(f["property"] == "grant" and "is" in f for f in e["state"])
    ]
    return [event["at_ns"] for event in stores if senders[steps.get(event["step"])] == worker]


@rule(r"<NS> had not stored the grant to <N>")
def _(run, nodes, worker):
    assert not any(grants(run, node, worker) for node in names(nodes))


@rule(r"<NS> considered <N>'s lease of <T> expired(?: after only <T>)?")
def _(run, nodes, worker, ttl, age):
    requests = run.find("step-fact", node=worker, property="lock requested")
    for node in names(nodes):
        assert any("expire" in note["text"] for note in run.find("note", run.now, node=node))
        record, length = run.find("step-fact", run.now, node=node, property="lock expired")[-1]["is"]
        elapsed = run.now - next(request["at_ns"] for request in requests if request["is"][0] == record)
        assert near(ttl, length)
        assert near(age, elapsed) if age else elapsed >= length


@rule(r"(it|its last renewal) was requested at <T>(?:, and not renewed after that)?")
def _(run, subject, time):
    record, _ = run.find("step-fact", run.now, property="lock expired")[-1]["is"]
    requests = run.find("step-fact", property="lock requested")
    request = next(request for request in requests if request["is"][0] == record)
    assert near(time, request["at_ns"])
    changes = [fact for e in run.find("facts", request["at_ns"], node=request["node"]) for fact in e["state"]]
    assert (subject != "it") == any(fact["property"] == "holder" and "is" in fact for fact in changes)


@rule(r"<N> had not released it")
def _(run, client):
    assert run.find("call", run.now, client=client)[-1]["f"] == "acquire"


@rule(r"<N> had sent nothing since <T>")
def _(run, node, time):
    assert near(time, max(message["at_ns"] for message in run.link(node) if message["at_ns"] < run.now))


@rule(r"<N> received <OP> only now, from <N>")
def _(run, node, operation, source):
    first = min(run.carriers(run.operation(operation)["arg"], node), key=lambda message: message["arrival"])
    assert (first["arrival"], first["from"]) == (run.now, source)


@rule(r"<OP> had not reached <N> yet, <T> after it was called")
def _(run, operation, node, age):
    call = run.operation(operation)
    assert near(age, run.now - call["at_ns"])
    assert all(message["arrival"] >= run.now for message in run.carriers(call["arg"], node))


@rule(r"the last was sent by <N> at <T>")
def _(run, source, time):
    assert run.last_attempt["from"] == source
    assert near(time, run.last_attempt["at_ns"])


@rule(r"<N> did not learn of the promotion")
def _(run, node):
    (command,) = run.find("operator", at_ns=run.now)
    response = run.about(run.calls[run.numbered[-1]], node)[-1]
    assert run.find("role", response["at_ns"], node=node)[-1]["term"] < run.role(command["node"])["term"]


@rule(r"<OP> did not first write <OP> back to <NS>")
def _(run, read, update, nodes):
    value = run.operation(update)["arg"]
    assert run.result(run.operation(read)) == value
    assert not any(all(run.has(node, value)) for node in names(nodes))


@rule(r"<N> also sent it")
def _(run, node):
    assert any(message["from"] == node for message in run.attempts)


@rule(r"<N> restarted at <T>")
def _(run, node, time):
    assert any(near(time, event["at_ns"]) for event in run.find("booted", node=node)[1:])


@rule(r"<N> sent <OP> to <N>, but it was in flight at <T>, and then lost <WHY>")
def _(run, source, operation, target, *details):
    time, reasons = details
    first, *_ = run.attempts = run.carriers(run.operation(operation)["arg"], target)
    assert (first["from"], first["at_ns"]) == (source, run.now)
    assert first["end"] >= nanoseconds(time) - ROUNDING
    assert first["why"] in names(reasons)


@rule(r"it had not been sent again by <T>")
def _(run, time):
    assert all(message["at_ns"] >= nanoseconds(time) - ROUNDING for message in run.attempts[1:])


@rule(r"<N> accepted <OP> from <N><TOKEN>")
def _(run, node, operation, worker, token):
    call = run.operation(operation)
    assert call["arg"] in run.stored(node)[-1]
    writes = [m for m in run.about(call, worker, node) if m["type"] == "Write" and m["arrival"] == run.now]
    assert {"property": "token", "is": int(token)} in writes[0]["carries"]


@rule(r"<N> had read the value at <T>, so this erased <OP>")
def _(run, worker, time, operation):
    assert any(message["type"] == "Read" and near(time, message["arrival"]) for message in run.link(worker))
    had = run.has("disk", run.operation(operation)["arg"])
    assert (any(had), had[-1]) == (True, False)


@rule(r"<N> first deviated from the correct protocol")
def _(run, node):
    assert any(message["at_ns"] == run.now for message in run.link(node))


@rule(r"<N> does not check tokens")
def _(run, node):
    assert all(("fence", None) not in state for state in run.states(node, since=0))


def check(events, explanation):
    """Raises an `AssertionError` for the first false or unknown statement. Returns the number of statements."""
    run, count = Run(events, explanation["numbered"]), 0
    for line in explanation["story"]:
        run.now = line["at_ns"]
        text, _, faults = re.sub(r" \[bug `.*`\]$", "", line["text"]).partition(" [fault")
        assert set(re.findall("`([^`]*)`", faults)) <= set(explanation["faults"])
        for clause in text.split("; "):
            rules = [(test, match) for pattern, test in RULES if (match := pattern.fullmatch(clause))]
            assert rules, f"no rule for: {clause}"
            try:
                rules[0][0](run, *rules[0][1].groups())
            except (AssertionError, LookupError, TypeError, ValueError, StopIteration) as error:
                raise AssertionError(f"false: {clause}") from error
            count += 1
    return count
