"""Determines which standard field each column of a data frame holds, which decides what a missing cell means."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path

RULE = re.compile(r"(?:^|,)\s*([\w-]+\.)?(key|arg|ret|return|duration)\s*=((?:`[^`]*`|[^,#\n])*)", re.M)
SOURCE = re.compile(r"(?:^|\sor)\s*(?:`([^`]*)`|(.+?))(?=\s+or\s|\s+if\s|\s*$)")


def declared_fields(arguments: Sequence[str]) -> dict[str, str]:
    """Returns the standard field of each column that the options `--names` and `--mapping` map to one."""
    fields: dict[str, str] = {}
    for kind, field, right in RULE.findall(_rules(arguments)):
        sources, *condition = re.split(r"\sif\s", right)
        columns = [quoted or bare for quoted, bare in SOURCE.findall(sources)]
        # Only some rows need a column that the rule reads in only some cases.
        if field == "key" and (kind or condition or len(columns) > 1):
            continue
        for column in columns:
            if fields.get(column) != "ret":
                fields[column] = "return" if field == "duration" else field
    return fields


def _rules(arguments: Sequence[str]) -> str:
    texts = []
    for argument, following in pairwise([*arguments, ""]):
        option, has_value, value = argument.partition("=")
        value = value if has_value else following
        if option == "--names":
            texts.append(value)
        elif option == "--mapping" and Path(value).is_file():
            data = Path(value).read_bytes()
            texts.append(data.decode(json.detect_encoding(data), errors="replace"))
    return re.sub(r"(?m)(^|\s)#.*", "", "\n".join(texts))
