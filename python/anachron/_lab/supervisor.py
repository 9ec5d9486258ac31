"""The supervisor process that owns a lab's servers and network.

The lab sends one JSON request per line and reads one response for each:

    {"action": "start", "node": "n1", "command": ["redis-server"], …}           {"pid": 4711}
    {"action": "add-rule", "from": ["n1"], "to": ["n2"], "partitioned": true}   {"rule": 1}

The pipe closes when the lab's process exits for any reason. The supervisor then kills every server that it
started and exits, so even a killed test leaves no processes behind.
"""

from __future__ import annotations

import asyncio
import json
import os
import signal
import subprocess
import sys
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

if __package__:
    from .namespaces import Namespaces
    from .network import Proxies
    from .process_groups import ProcessGroups, is_simulated
else:  # Run as a script.
    from namespaces import Namespaces  # type: ignore[import-not-found, no-redef]
    from network import Proxies  # type: ignore[import-not-found, no-redef]
    from process_groups import ProcessGroups, is_simulated  # type: ignore[import-not-found, no-redef]

if TYPE_CHECKING:
    from .process_tree import ProcessTree

    Servers = ProcessTree | ProcessGroups

NODE_ENV_VAR = "ANACHRON_NODE"
"""The environment variable that identifies the node of a daemonized process."""

SIGNALS = {"pause": signal.SIGSTOP, "resume": signal.SIGCONT, "kill": signal.SIGKILL, "stop": signal.SIGTERM}


def create_process_backend() -> Servers:
    """Returns `ProcessGroups` on a simulated host, where psutil cannot be used, and `ProcessTree` otherwise."""
    if is_simulated():
        return ProcessGroups()
    if __package__:
        from .process_tree import ProcessTree
    else:
        from process_tree import ProcessTree  # type: ignore[import-not-found, no-redef]
    return ProcessTree(NODE_ENV_VAR)


def start_server(servers: Servers, request: dict[str, Any], prefix: list[str]) -> int:
    """Starts a node's server, appends its output to the node's log and returns its PID."""
    name, user = request["node"], request["user"]
    if servers.state(name)["running"]:
        raise RuntimeError(f"{name} is already running")
    # Entering a namespace requires root, so in that case `nsenter` switches to the user.
    credentials = {"user": user, "group": user, "extra_groups": []} if user and not prefix else {}
    with Path(request["log"]).open("ab") as log:
        spawn: partial[subprocess.Popen[Any]] = partial(
            subprocess.Popen,
            [*prefix, *request["command"]],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            cwd=request["directory"],
            env={**os.environ, **request["env"], NODE_ENV_VAR: name},
            start_new_session=True,
            **credentials,
        )
        return servers.start(name, spawn)


async def handle(servers: Servers, network: Proxies | Namespaces, request: dict[str, Any]) -> dict[str, Any]:
    """Handles one request."""
    match request["action"]:
        case "start":
            prefix = network.command_prefix(request["namespace"], request["user"])
            return {"pid": start_server(servers, request, prefix)}
        case "signal":
            servers.signal(request["node"], SIGNALS[request["signal"]])
            return {}
        case "state":
            return servers.state(request["node"])
        case "exposed":
            return {
                "addresses": servers.exposed_addresses(request["node"])
                if isinstance(network, Proxies)
                else []
            }
        case "network":
            return {"path": network.namespace_path()}
        case "host":
            return {"host": network.host(request["node"])}
        case "proxy":
            return {"port": await network.expose_port(request["node"], request["listen"])}
        case "add-rule":
            return {"rule": network.add_rule(request)}
        case "remove-rule":
            network.remove_rule(request["rule"])
            return {}
        case other:
            raise ValueError(f"unknown request {other!r}")


async def main() -> None:
    """Serves requests until standard input closes."""
    servers = create_process_backend()
    network = Namespaces() if "namespaces" in sys.argv else Proxies(servers.connection_owners)
    requests = asyncio.StreamReader(limit=2**24)
    await asyncio.get_running_loop().connect_read_pipe(
        lambda: asyncio.StreamReaderProtocol(requests), sys.stdin
    )
    try:
        while line := await requests.readline():
            try:
                response = await handle(servers, network, json.loads(line))
            except Exception as error:
                response = {"error": str(error)}
            print(json.dumps(response), flush=True)
    except (BrokenPipeError, ConnectionError):
        pass
    finally:
        servers.kill_all()
        # Skip asyncio's shutdown, which would report every open connection as cancelled.
        os._exit(0)


if __name__ == "__main__":
    for ignored in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        # Exit only when the lab does. Use a no-op handler, because the servers would inherit SIG_IGN.
        signal.signal(ignored, lambda *_: None)
    asyncio.run(main())
