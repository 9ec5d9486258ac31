"""Naive versions of the metrics, written from their definitions in the guide.

They see only a scenario and the output of `anachron run`: its operations, its trace and its verdict. The
operations that its end cuts off take their outcomes from a longer run.
"""

import math
import re
import sys
from collections import defaultdict
from fractions import Fraction
from itertools import chain, groupby, pairwise
from statistics import mean

MS, SECOND = 10**6, 10**9
PERCENTILES = ["50", "90", "99", "99.9"]


def nanos(text):
    number, unit = re.fullmatch(r"(\d+)(ms|s)", text).groups()
    return int(number) * {"ms": MS, "s": SECOND}[unit]


def share(name, flags):
    flags = list(flags)
    return {name: sum(flags) / len(flags)} if flags else {}


def percentile(values, percent):
    return sorted(values)[math.ceil(Fraction(percent) / 100 * len(values)) - 1]


def distribution(name, values, unit=MS):
    if not values:
        return {}
    statistics = {"mean": mean(values), "max": max(values)} | {
        f"p{p}": percentile(values, p) for p in PERCENTILES
    }
    return {f"{name}.{suffix}": value / unit for suffix, value in statistics.items()}


def is_ok(operation):
    return operation["outcome"] == "ok"


def returned(operation):
    return operation["end"] if is_ok(operation) else math.inf


def overlap(*intervals):
    return max(0, min(end for _, end in intervals) - max(start for start, _ in intervals))


def overwrites(read, updates, produces, is_initial):
    """Returns the fewest updates that lie between the read and an update that explains it, or `None` without one."""
    sources = [returned(update) for update in updates if produces(update) and update["call"] <= read["end"]]
    between = [
        [update for update in updates if source < update["call"] and returned(update) < read["call"]]
        for source in sources + [-1] * is_initial
    ]
    return min(between, key=len, default=None)


def written(update):
    return update["arg"][1] if update["f"] == "cas" else None if update["f"] == "resign" else update["arg"]


def missed_updates(read, operations, model):
    """Returns the updates that a read provably misses, or `None` if it has no staleness."""
    if read["f"] not in ("read", "contains") or not is_ok(read):
        return None
    updates = [
        other
        for other in operations
        if other["key"] == read["key"] and other["f"] not in ("read", "contains")
        if other["outcome"] != "fail" and other["ret"] is not False
    ]
    before = sorted((update for update in updates if returned(update) < read["call"]), key=returned)
    value = read["ret"]
    if model == "counter":
        return before[value:]
    if model == "list":
        for element in value or []:
            before = [u for u in before if u is not next((u for u in before if u["arg"] == element), None)]
        return before
    if model == "set":
        missed = []
        for element in {read["arg"]} if read["f"] == "contains" else {update["arg"] for update in updates}:
            has = value if read["f"] == "contains" else element in (value or [])
            own = [update for update in updates if update["arg"] == element]
            missed += (
                overwrites(read, own, lambda update, has=has: (update["f"] == "add") == has, not has) or []
            )
        return missed
    siblings = value if isinstance(value, list) else [value]
    return overwrites(read, updates, lambda update: written(update) in siblings, None in siblings)


def waits(operations):
    """Returns the intervals from the first pending instant after a success until the next success or the end."""
    ends = {op["until"] for op in operations if is_ok(op)} | {max(op["until"] for op in operations)}
    return [
        (min(max(op["arrival"], previous) for op in operations if op["until"] > previous), end)
        for previous, end in pairwise([0, *sorted(ends)])
    ]


def latencies(operations):
    groups = defaultdict(list)
    for op in operations:
        if op["end"] is not None:
            groups[f"latency.{op['f']}.{op['outcome'].replace('fail', 'failed')}"].append(
                op["end"] - op["arrival"]
            )
    return groups


class Oracle:
    """The metrics of one run."""

    def __init__(self, scenario, operations, events, continued=(), continued_events=()):
        self.scenario = scenario
        self.duration = nanos(scenario["duration"])
        self.warm_up = nanos(scenario.get("measurement", {}).get("warm_up", "0s"))
        self.max_wait = nanos(scenario["measurement"]["max_wait"])
        self.nodes = [f"n{number + 1}" for number in range(scenario["cluster"]["nodes"])]
        self.servers = self.nodes[: scenario["strategy"]["options"].get("lock_nodes")]
        self.events = [event for event in events if event["at_ns"] <= self.duration]
        self.followed_events = continued_events or self.events
        self.operations = [
            {"arrival": op["call"], "until": self.duration if op["end"] is None else op["end"], **op}
            for op in operations
            if op["call"] <= self.duration and op["client"] != "expiry"
        ]
        followed = ({"arrival": op["call"], **op} for op in continued if op["client"] != "expiry")
        self.followed = [op for op in followed if op["arrival"] <= self.duration] or self.operations
        self.start = max(self.warm_up, min(op["arrival"] for op in self.operations))
        self.end = max(op["until"] for op in self.operations)
        self.has_rate = any("rate" in client.get("workload", {}) for client in scenario["clients"])
        if self.has_rate:
            self.start, self.end = self.warm_up, self.duration

    def of_clients(self, is_member=lambda _: True, window=(0, math.inf)):
        """Returns the metrics that can be restricted to a group and a window."""
        window = (max(window[0], self.start), window[1])
        period = (window[0], min(window[1], self.end))
        members = [op for op in self.operations if is_member(op)]
        arrived = [op for op in members if window[0] <= op["arrival"] < window[1]]
        successes = sorted(op["end"] for op in members if is_ok(op))
        followed = [op for op in self.followed if is_member(op) and window[0] <= op["arrival"] < window[1]]
        found = share("completed", map(is_ok, followed)) | self.staleness(arrived)
        for name, values in latencies(followed).items():
            found |= distribution(name, values)
        if overlap(period):
            found["throughput"] = (
                sum(window[0] <= time < window[1] for time in successes) * SECOND / overlap(period)
            )
        if not members:
            return found
        gaps = waits(members)
        outages = [
            (max(overlap(part, period) for part in self.outages(gap, members)), gap[1] not in successes)
            for gap in gaps
            if overlap(gap, period) and gap[1] not in successes[:1]
        ]
        if outages:
            length, found["unfinished-outages"] = max(outages)
            found |= distribution("outage", [length])
        later = [op for op in members if is_ok(op) and op["arrival"] >= successes[0]]
        lead_time = min((op["end"] - op["arrival"] for op in later), default=0)
        long = [
            gap
            for gap in gaps
            if not successes or overlap(gap) >= self.max_wait + lead_time * (gap == gaps[0])
        ]
        if total := overlap((gaps[0][0], gaps[-1][1]), period):
            found["available"] = 1 - sum(overlap(gap, period) for gap in long) / total
        return found

    def outages(self, gap, members):
        """Splits a wait where the clients were idle and the system may have recovered."""
        begins = [event["at_ns"] for event in self.events if event["what"] == "fault-begins"]
        start = gap[0]
        for count, after in enumerate(members):
            if gap[0] < after["arrival"] < gap[1]:
                idle_since = max(op["until"] for op in members[:count])
                idle = after["arrival"] - idle_since
                is_prompt = returned(after) - after["arrival"] < idle
                has_begun = any(idle_since <= time < after["until"] for time in begins)
                is_brief = idle < members[count - 1]["until"] - members[count - 1]["arrival"]
                if idle >= 100 * MS and (is_prompt or (has_begun and not is_brief)):
                    yield start, idle_since
                    start = after["arrival"]
        yield start, gap[1]

    def staleness(self, operations):
        versions, times = [], []
        for read in operations:
            if (missed := missed_updates(read, self.operations, self.scenario["model"])) is not None:
                versions.append(len(missed))
                times.append(max((read["call"] - update["end"] for update in missed), default=0))
        found = distribution("versions-behind", versions, 1) | distribution("time-behind", times)
        for least, name in enumerate(["stale-reads", "stale-by-2", "stale-by-3", "stale-by-4"], 1):
            found |= share(name, (count >= least for count in versions))
        return found

    def states(self, events):
        """Yields each event, with the nodes that then reach a majority, and whether a leader reaches a running one."""
        leads, paused, crashed, cuts, down = {}, {}, {}, {}, []
        majority = self.nodes
        for event in events:
            if event["what"] in ("crashed", "booted"):
                crashed[event["node"]] = event["what"] == "crashed"
            if event["what"] in ("role", "crashed"):
                leads[event["node"]] = event.get("leads")
            elif event["what"] in ("paused", "resumed"):
                paused[event["node"]] = event["what"] == "paused"
            elif event["what"] in ("fault-begins", "fault-ends"):
                cuts[event["fault"]] = event.get("cuts", [])
                down = [set(link) for links in cuts.values() for link in links if link[0] != link[1]]
                majority = [
                    a
                    for a in self.nodes
                    if sum({a, b} not in down for b in self.servers) > len(self.servers) / 2
                ]
            running = [node for node in self.nodes if not paused.get(node) and not crashed.get(node)]
            followers = [
                sum(b in running and {a, b} not in down for b in self.servers)
                for a in running
                if leads.get(a)
            ]
            yield event, majority, any(count > len(self.servers) / 2 for count in followers)

    def requests(self):
        """Returns the requests of each operation, and the node to credit with it. A request ends when its node changes sides."""
        requests, senders, responders = defaultdict(list), {}, {}
        sides, sender = dict.fromkeys(self.nodes), None
        for event, majority, _ in self.states(self.followed_events):
            now = {node: None if majority == self.nodes else node in majority for node in self.nodes}
            for request in chain(*requests.values()) if now != sides else ():
                if request["until"] >= event["at_ns"]:
                    is_on_own_side = now[request["to"]] == request["is_majority"]
                    request["until"] = math.inf if is_on_own_side else event["at_ns"]
            sides = now
            if event["what"] == "sent":
                senders[event["message"]] = event["from"]
                if event["from"] not in self.nodes and event["operations"]:
                    request = {**event, "is_majority": sides[event["to"]], "until": math.inf}
                    requests[event["operations"][0]].append(request)
            elif event["what"] == "return" and requests[event["operation"]]:
                asked = [request["to"] for request in requests[event["operation"]]]
                responders[event["operation"]] = sender if sender in asked else asked[-1]
            sender = senders.get(event["message"]) if event["what"] == "delivered" else None
        return requests, responders

    def of_sides(self):
        """Returns `completed` for each side of a partition, and for each node."""
        requests, responders = self.requests()

        def answered(op):
            own = [request for request in requests[op["id"]] if request["to"] == responders.get(op["id"])]
            return [request for request in own if is_ok(op) and op["end"] <= request["until"]]

        slowest = max(
            (op["end"] - answered(op)[-1]["at_ns"] for op in self.followed if answered(op)), default=0
        )
        measured = [op for op in self.followed if op["arrival"] >= self.start]
        found = {}
        for side, is_majority in (("majority", True), ("minority", False)):
            outcomes = []
            for op in measured:
                sent = [request for request in requests[op["id"]] if request["is_majority"] == is_majority]
                if any(request in sent for request in answered(op)):
                    outcomes.append(True)
                elif sent and sent[0]["until"] > min(
                    op["end"] or sys.maxsize, sent[0]["at_ns"] + 2 * slowest
                ):
                    outcomes.append(False)
            found |= share(f"completed.{side}", outcomes)
        for node in self.nodes:
            sent = [op for op in measured if any(request["to"] == node for request in requests[op["id"]])]
            found |= share(f"{node}:completed", (is_ok(op) and responders[op["id"]] == node for op in sent))
        return found

    def of_leaders(self):
        states = self.states(self.events)
        has_leader = {event["at_ns"]: is_led for event, _, is_led in states if event["at_ns"] < self.duration}
        found = {}
        if not any(has_leader.values()):
            return found
        changes = [next(times) for _, times in groupby(has_leader, has_leader.get)]
        gaps = [gap for gap in pairwise([*changes[1:], self.duration]) if not has_leader[gap[0]]]
        finished = [end - start for start, end in gaps if start >= self.warm_up and end < self.duration]
        unfinished = [True for _, end in gaps if end == self.duration]
        found |= distribution("leaderless", [sum(overlap(gap, (self.warm_up, math.inf)) for gap in gaps)])
        return (
            found
            | distribution("election", finished)
            | share("unfinished-elections", [False] * len(finished) + unfinished)
        )

    def of_traffic(self):
        calls = sum(op["call"] >= self.start for op in self.operations)
        sent = [
            event
            for event in self.events
            if event["what"] == "sent" and len({event["from"], event["to"]}.intersection(self.nodes)) == 2
            if not event["label"].endswith("(duplicate)")
        ]
        senders = [event["from"] for event in sent if self.warm_up <= event["at_ns"] <= self.end]
        found = {"messages": len(senders) / calls} | {
            f"{node}:messages": senders.count(node) / calls for node in self.nodes
        }
        if self.duration - self.end >= SECOND:
            found["idle-messages"] = sum(0 < event["at_ns"] - self.end <= SECOND for event in sent)
        return found

    def of_faults(self):
        ends = {event["fault"]: event["at_ns"] for event in self.events if event["what"] == "fault-ends"}
        begins = [event for event in self.events if event["what"] == "fault-begins"]
        spans = {(event["at_ns"], ends.get(event["fault"], self.duration)) for event in begins} - {
            (0, self.duration)
        }
        pieces = pairwise(sorted({time for span in spans for time in span}))
        active = [piece for piece in pieces if any(overlap(piece, span) for span in spans)]
        return {
            "faulty": sum(overlap(piece, (self.start, self.end)) for piece in active)
            / (self.end - self.start)
        }

    def of_run(self, run):
        """Returns every metric of a closed-loop run except `bytes`, which a trace does not show."""
        verdicts = {
            "violations": run["verdict"] == "not-linearizable",
            "diverged": not run["converged"],
            "stuck": not run["progressed"],
            "broken-invariants": any("invariant" in trouble for trouble in run["troubles"]),
        }
        return (
            verdicts
            | self.of_clients()
            | self.of_sides()
            | self.of_leaders()
            | self.of_traffic()
            | self.of_faults()
        )
