"""The faults that a lab can inject, and the methods that schedule them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeAlias

from .faults import Fault, FaultLog, PeriodicFaults, to_seconds
from .network import CLIENTS
from .servers import Node, SupervisorHandle

Targets: TypeAlias = "Node | Sequence[Node]"
Duration: TypeAlias = "float | str"


class Injector:
    """Creates faults and stores their schedule until a workload runs."""

    def __init__(self, supervisor: SupervisorHandle, fault_log: FaultLog) -> None:
        self._supervisor, self._fault_log = supervisor, fault_log
        self._nodes: dict[str, Node] = {}
        self._periodic: list[PeriodicFaults] = []
        self._one_shot: list[tuple[float, Fault]] = []

    def every(self, period: Duration, *faults: Fault) -> None:
        """Injects one of `faults` in each `period` of a workload. The seed determines the fault and its target.

        These faults never overlap each other: a long one postpones the next.
        """
        self._periodic.append(PeriodicFaults(to_seconds(period), faults))

    def at(self, time: Duration, fault: Fault) -> None:
        """Injects `fault` once, at `time` after the start of a workload."""
        self._one_shot.append((to_seconds(time), fault))

    def pause(self, nodes: Targets, duration: Duration = "1s") -> Fault:
        """Returns a fault that suspends one of `nodes`, like a long GC pause. Its connections stay open."""

        def inject(node: Node) -> Callable[[], None]:
            node.pause()
            return node.resume

        return Fault("pause", _as_tuple(nodes), to_seconds(duration), inject)

    def kill(self, nodes: Targets, restart: Duration = "1s") -> Fault:
        """Returns a fault that kills one of `nodes` and restarts it after `restart`, with its data intact."""

        def inject(node: Node) -> Callable[[], None]:
            def restart_node() -> None:
                if not node.running:
                    node.start()

            node.kill()
            return restart_node

        return Fault("kill", _as_tuple(nodes), to_seconds(restart), inject)

    def partition(
        self,
        nodes: Targets,
        duration: Duration = "2s",
        *,
        peers: Targets | None = None,
        clients: bool = False,
        one_way: bool = False,
    ) -> Fault:
        """Returns a fault that isolates one of `nodes` from all other nodes, or only from those in `peers`.

        Clients can still reach it unless `clients` is true. With `one_way`, only its incoming traffic is
        blocked.
        """
        return self._network_fault("cut", nodes, duration, peers, clients, one_way, partitioned=True)

    def slow(
        self,
        nodes: Targets,
        delay: Duration = "100ms",
        duration: Duration = "2s",
        *,
        jitter: Duration = 0,
        peers: Targets | None = None,
        clients: bool = False,
    ) -> Fault:
        """Returns a fault that delays the traffic to and from one of `nodes`.

        The delay is `delay` plus a random amount up to `jitter`. `peers` and `clients` are as in `partition`.

        With network namespaces, the delay varies by up to `jitter` in either direction. It applies to everything
        that the node and its peers send, whatever the destination, and to nothing that clients send.
        """
        return self._network_fault(
            "slow", nodes, duration, peers, clients, False, delay=to_seconds(delay), jitter=to_seconds(jitter)
        )

    def drop_packets(
        self,
        nodes: Targets,
        probability: float = 0.05,
        duration: Duration = "2s",
        *,
        peers: Targets | None = None,
        clients: bool = False,
    ) -> Fault:
        """Returns a fault that drops each packet to or from one of `nodes` with `probability`.

        TCP retransmits a dropped packet after a delay. `peers` and `clients` are as in `partition`.
        """
        return self._network_fault("lose", nodes, duration, peers, clients, False, loss=probability)

    def custom(
        self,
        name: str,
        begin: Callable[[], object],
        end: Callable[[], object] | None = None,
        duration: Duration = 0,
    ) -> Fault:
        """Creates a custom fault or action: `lab.at("3s", lab.custom("promote the standby", promote))`."""

        def inject(_: Node | None) -> Callable[[], None]:
            self._fault_log.record_start(name)
            begin()

            def heal() -> None:
                if end is not None:
                    end()
                self._fault_log.record_end(name)

            return heal

        return Fault(name, (None,), to_seconds(duration), inject)

    def _network_fault(
        self,
        name: str,
        nodes: Targets,
        duration: Duration,
        peers: Targets | None,
        clients: bool,
        one_way: bool,
        **rule: object,
    ) -> Fault:
        def inject(node: Node) -> Callable[[], None]:
            remotes = [
                other.name
                for other in (self._nodes.values() if peers is None else _as_tuple(peers))
                if other is not node
            ]
            remotes += [CLIENTS] if clients else []
            directions = [(remotes, [node.name])] + ([] if one_way else [([node.name], remotes)])
            self._fault_log.record_start(name, node)
            rule_ids = [
                self._supervisor.request("add-rule", **{"from": sources, "to": targets}, **rule)["rule"]
                for sources, targets in directions
            ]

            def heal() -> None:
                for rule_id in rule_ids:
                    self._supervisor.request("remove-rule", rule=rule_id)
                self._fault_log.record_end(name, node)

            return heal

        return Fault(name, _as_tuple(nodes), to_seconds(duration), inject)


def _as_tuple(nodes: Targets) -> tuple[Node, ...]:
    return (nodes,) if isinstance(nodes, Node) else tuple(nodes)
