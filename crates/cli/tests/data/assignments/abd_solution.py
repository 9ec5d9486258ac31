"""A solution of `assignments/abd`. Each argument is the name of another correct design, or `quiet` to report no state."""

import itertools
import sys
from typing import Any

from runtime import KEY_DOES_NOT_EXIST, Body, Message, Node, error

SWITCHES = sys.argv[1:]
RETRANSMIT_INTERVAL = 0.1
UNWRITTEN: Body = {"timestamp": [0], "value": None}


class Phase:
    """A message that a quorum has yet to answer."""

    def __init__(self, request: Message, body: Body, quorum: int) -> None:
        self.request, self.body, self.quorum = request, body, quorum
        self.responses: list[Message] = []


class Abd(Node):
    def start(self) -> None:
        self.registers: dict[Any, Body] = {}
        self.phases: dict[int, Phase] = {}
        self.ids = itertools.count()
        self.every(RETRANSMIT_INTERVAL, self.retransmit)

    def reported_state(self) -> Body:
        return {} if "quiet" in SWITCHES else {"protocol": "abd", "registers": self.registers}

    # The coordinator.

    def on_read(self, request: Message) -> None:
        self.start_phase(request, {"type": "query"}, self.majority)

    def on_write(self, request: Message) -> None:
        self.start_phase(request, {"type": "query"}, self.majority)

    def start_phase(self, request: Message, body: Body, quorum: int) -> None:
        phase = Phase(request, {**body, "key": request.body["key"], "phase": next(self.ids)}, quorum)
        self.phases[phase.body["phase"]] = phase
        for node in self.nodes:
            self.deliver(node, phase.body)

    def deliver(self, dest: str, body: Body) -> None:
        if dest == self.id and "messages-to-self" not in SWITCHES:
            getattr(self, "on_" + body["type"])(Message(self.id, body))
        else:
            self.send(dest, body)

    def retransmit(self) -> None:
        for phase in self.phases.values():
            for node in self.peers:
                if all(response.src != node for response in phase.responses):
                    self.send(node, phase.body)

    def on_response(self, response: Message) -> None:
        number = response.body["phase"]
        phase = next((phase for phase in self.phases.values() if phase.body["phase"] == number), None)
        if phase is None:
            return
        if response.src not in [other.src for other in phase.responses]:
            phase.responses.append(response)
        if len(phase.responses) >= phase.quorum:
            del self.phases[phase.body["phase"]]
            if phase.body["type"] == "query":
                self.finish_query(phase.request, [other.body["register"] for other in phase.responses])
            else:
                self.respond(phase.request, phase.body["register"])

    def finish_query(self, request: Message, registers: list[Body]) -> None:
        latest = max(registers, key=lambda register: register["timestamp"])
        is_unanimous = all(register == latest for register in registers)
        if request.body["type"] == "write":
            self.write_after(request, latest)
        elif "fast-reads" in SWITCHES and is_unanimous:
            self.respond(request, latest)
        else:
            self.start_phase(request, {"type": "update", "register": latest}, self.majority)

    def write_after(self, request: Message, latest: Body) -> None:
        timestamp = [latest["timestamp"][0] + 1, self.id, next(self.ids)]
        register = {"timestamp": timestamp, "value": request.body["value"]}
        self.start_phase(request, {"type": "update", "register": register}, self.majority)

    def respond(self, request: Message, register: Body) -> None:
        if request.body["type"] == "write":
            self.reply(request, {"type": "write_ok"})
        elif register == UNWRITTEN:
            self.reply(request, error(KEY_DOES_NOT_EXIST, "key not found"))
        else:
            self.reply(request, {"type": "read_ok", "value": register["value"]})

    # The replica.

    def on_query(self, query: Message) -> None:
        self.answer(query, register=self.registers.get(query.body["key"], UNWRITTEN))

    def on_update(self, update: Message) -> None:
        key, register = update.body["key"], update.body["register"]
        if register["timestamp"] > self.registers.get(key, UNWRITTEN)["timestamp"]:
            self.registers[key] = register
        self.answer(update)

    def answer(self, message: Message, **content: object) -> None:
        self.deliver(message.src, {"type": "response", "phase": message.body["phase"], **content})


Abd().run()
