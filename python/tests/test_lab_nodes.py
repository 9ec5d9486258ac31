"""Per-node state of the lab, tested without starting servers or creating namespaces."""

from pathlib import Path
from unittest.mock import Mock, patch

from anachron._lab.namespaces import Namespaces
from anachron._lab.servers import Node


def test_nodes_with_dotted_names_have_separate_logs(tmp_path: Path) -> None:
    logs = [Node(name, tmp_path / name, None, Mock(), Mock()).log for name in ("db.1", "db.2")]
    assert logs == [tmp_path / "db.1.log", tmp_path / "db.2.log"]


def test_overlapping_delays_add_up_and_end_separately() -> None:
    with patch.object(Namespaces, "_create_namespace"), patch.object(Namespaces, "_run_in") as run_in:
        network = Namespaces()
        rules = [network.add_rule({"from": ["n1"], "to": ["n2"], "delay": delay}) for delay in (0.1, 0.05)]
        for rule in rules:
            network.remove_rule(rule)
    commands = [call.args for call in run_in.call_args_list if call.args[1] == "tc"]
    assert [command[-2] for command in commands[:-1]] == ["100ms", "150ms", "50ms"]
    assert "delete" in commands[-1]
