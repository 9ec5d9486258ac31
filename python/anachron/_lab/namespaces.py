"""Runs each node in its own network namespace. Requires root on Linux.

    node n1  10.23.0.2 ── bridge ── 10.23.0.3  node n2
                            │
                        10.23.0.1  the test and its clients

The kernel applies faults to individual packets, so a partition also blocks TCP handshakes and UDP. Only the
lab's processes keep the namespaces alive. The host's network is never modified, and nothing remains after
they exit.
"""

from __future__ import annotations

import pwd
import subprocess
from itertools import product
from typing import Any

CLIENTS = "clients"
HUB = "hub"
ADDRESS_TEMPLATE = "10.23.0.{}"


class Namespaces:
    """The namespaces of all nodes, with the same interface as `network.Proxies`."""

    def __init__(self) -> None:
        self._holders: dict[str, subprocess.Popen[bytes]] = {}
        self._addresses = {CLIENTS: ADDRESS_TEMPLATE.format(1)}
        self._rules: dict[int, dict[str, Any]] = {}
        self._last_rule_id = 0
        self._create_namespace(HUB)
        self._run_in(HUB, "ip", "link", "add", "bridge", "type", "bridge")
        self._run_in(HUB, "ip", "address", "add", f"{ADDRESS_TEMPLATE.format(1)}/24", "dev", "bridge")
        self._run_in(HUB, "ip", "link", "set", "bridge", "up")

    def namespace_path(self) -> str:
        """Returns the path of the namespace from which the test can reach every node."""
        return f"/proc/{self._holders[HUB].pid}/ns/net"

    def host(self, node: str) -> str:
        """Returns a node's address, creating its namespace on first use."""
        if node not in self._addresses:
            number = len(self._addresses) + 1
            self._create_namespace(node)
            link, holder_pid = f"to{number}", str(self._holders[node].pid)
            self._run_in(
                HUB, "ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", holder_pid
            )
            self._run_in(HUB, "ip", "link", "set", link, "master", "bridge", "up")
            self._run_in(node, "ip", "address", "add", f"{ADDRESS_TEMPLATE.format(number)}/24", "dev", "eth0")
            self._run_in(node, "ip", "link", "set", "eth0", "up")
            self._run_in(node, "nft", "add table inet lab")
            for hook, chain in (("input", "in"), ("output", "out")):
                self._run_in(
                    node, "nft", f"add chain inet lab {chain} {{ type filter hook {hook} priority 0; }}"
                )
            self._addresses[node] = ADDRESS_TEMPLATE.format(number)
        return self._addresses[node]

    async def expose_port(self, node: str, listen: int) -> int:
        """Returns `listen` unchanged, since no proxy is needed."""
        self.host(node)
        return listen

    def command_prefix(self, node: str, user: str | None) -> list[str]:
        """Returns the command prefix that runs a process in a node's namespace as `user`."""
        self.host(node)
        account = pwd.getpwnam(user) if user else None
        ids = [f"--setgid={account.pw_gid}", f"--setuid={account.pw_uid}"] if account else []
        return ["nsenter", f"--net=/proc/{self._holders[node].pid}/ns/net", *ids, "--"]

    def add_rule(self, request: dict[str, Any]) -> int:
        """Activates a rule and returns its ID. A delay affects everything that the source nodes send."""
        self._last_rule_id += 1
        self._rules[self._last_rule_id] = request
        self._apply_delays(request)
        self._apply_rules()
        return self._last_rule_id

    def remove_rule(self, rule_id: int) -> None:
        """Deactivates a rule."""
        if request := self._rules.pop(rule_id, None):
            self._apply_delays(request)
        self._apply_rules()

    def _apply_delays(self, changed: dict[str, Any]) -> None:
        """Sets the delay of each source node of `changed` to the sum over its active rules, as the proxies do."""
        if not (changed.get("delay") or changed.get("jitter")):
            return
        for node in {*changed["from"]} - {CLIENTS}:
            rules = [rule for rule in self._rules.values() if node in rule["from"]]
            totals = [sum(rule.get(name, 0) for rule in rules) for name in ("delay", "jitter")]
            if any(totals):
                times = [f"{total * 1000:.0f}ms" for total in totals]
                self._run_in(node, "tc", "qdisc", "replace", "dev", "eth0", "root", "netem", "delay", *times)
            else:
                self._run_in(node, "tc", "qdisc", "delete", "dev", "eth0", "root")

    def _apply_rules(self) -> None:
        """Rebuilds the nftables rules. Packets are dropped at the receiver, or at the sender if they go to a client."""
        scripts = {
            node: ["flush chain inet lab in", "flush chain inet lab out"]
            for node in self._addresses
            if node != CLIENTS
        }
        for rule in self._rules.values():
            loss = 1.0 if rule.get("partitioned") else rule.get("loss", 0.0)
            sampling = "" if loss == 1 else f"numgen random mod 1000 < {loss * 1000:.0f} "
            for source, target in product(rule["from"], rule["to"]):
                if loss and source != target:
                    node, chain, address_field, peer = (
                        (source, "out", "daddr", target)
                        if target == CLIENTS
                        else (target, "in", "saddr", source)
                    )
                    scripts[node].append(
                        f"add rule inet lab {chain} ip {address_field} {self._addresses[peer]} {sampling}drop"
                    )
        for node, commands in scripts.items():
            self._run_in(node, "nft", "-f", "-", stdin="\n".join(commands))

    def _create_namespace(self, name: str) -> None:
        """Creates a namespace with only a loopback interface, and a process that keeps it alive."""
        holder = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "ip link set lo up && echo up && exec sleep infinity"],
            stdout=subprocess.PIPE,
        )
        assert holder.stdout is not None
        if not holder.stdout.readline():
            raise RuntimeError(
                "cannot create a network namespace: this requires root on Linux and `ip` from iproute2"
            )
        self._holders[name] = holder

    def _run_in(self, name: str, *command: str, stdin: str | None = None) -> None:
        argv = ["nsenter", f"--net=/proc/{self._holders[name].pid}/ns/net", *command]
        result = subprocess.run(argv, input=stdin, capture_output=True, text=True)
        if result.returncode != 0:
            raise RuntimeError(f"{' '.join(command)}: {result.stderr.strip()}")
