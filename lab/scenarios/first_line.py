"""This module parses the first line of a scenario, which chooses the protocol, variant and options."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from lab.scenarios.errors import ScenarioError
from lab.scenarios.protocol_loading import patch_files, protocol_files

_OPTION = re.compile(r"([A-Za-z][A-Za-z_-]*)(?:=([A-Za-z0-9_,-]{1,60}))?")
_SHARED = {"patch": "", "follower": ""}
# The options that choose another variant than the correct version. off= and only= switch its guarantees.
_VARIANTS = ("naive", "patch", "off", "only")


@dataclass(frozen=True, slots=True)
class FirstLine:
    """A first line.

    Attributes:
        protocol: The name of the protocol.
        given: The options as they are written, with their names in small letters. A flag has the value None.
    """

    protocol: str
    given: Mapping[str, str | None]

    @classmethod
    def parse(cls, text: str) -> FirstLine:
        """Parse a first line.

        Raises:
            ScenarioError: The line is malformed, or names an unknown protocol or patch.
        """
        protocol, *words = re.sub(r"\s*=\s*", "=", text).split() or [""]
        if protocol not in (known := protocol_files()):
            raise ScenarioError(f"{protocol!r} is not a protocol: begin with one of {', '.join(known)}")
        given: dict[str, str | None] = {}
        for word in words:
            if word.lower().startswith("solution="):
                raise ScenarioError("a scenario cannot name code to run: use the option --solution FILE")
            if not (found := _OPTION.fullmatch(word.removesuffix(","))):
                raise ScenarioError(
                    f"{word!r} is not an option: give each name one value, as in n=3 initial=green"
                )
            if (name := found[1].lower()) in given:
                raise ScenarioError(f"the option {name} is given twice: remove one")
            given[name] = found[2]
        if len(variants := [name for name in given if name in ("full", *_VARIANTS)]) > 1:
            raise ScenarioError(f"{' and '.join(variants)} each choose a variant: use only one of them")
        if "patch" in given and given["patch"] not in (patches := patch_files(protocol)):
            raise ScenarioError(f"there is no patch {given['patch']!r}: use one of {', '.join(patches)}")
        return cls(
            protocol, {name: value for name, value in given.items() if (name, value) != ("full", None)}
        )

    def __str__(self) -> str:
        options = (name if value is None else f"{name}={value}" for name, value in self.given.items())
        return " ".join([self.protocol, *options])

    @property
    def variant(self) -> str:
        """The variant: "full", "naive", the name of a patch, or the option ``off=`` or ``only=``."""
        switches = (f"{name}={self.given[name]}" for name in ("off", "only") if name in self.given)
        return "naive" if "naive" in self.given else self.given.get("patch") or next(switches, "full")

    def with_variant(self, variant: str) -> FirstLine:
        """Return this line with another variant, and with the same options.

        Raises:
            ScenarioError: There is no such variant.
        """
        variant = variant.removeprefix("patch=")
        if variant not in (known := ["full", "naive", *patch_files(self.protocol)]):
            raise ScenarioError(f"there is no variant {variant!r}: use one of {', '.join(known)}")
        chosen: dict[str, dict[str, str | None]] = {"full": {}, "naive": {"naive": None}}
        others = {name: value for name, value in self.given.items() if name not in _VARIANTS}
        return replace(self, given=chosen.get(variant, {"patch": variant}) | others)

    def options(self, declared: Mapping[str, str | int | bool]) -> dict[str, Any]:
        """Return the value of each option that a protocol declares, and of those that all protocols have.

        Raises:
            ScenarioError: An option is unknown, or its value has the wrong type.
        """
        options: dict[str, Any] = {**declared, **_SHARED}
        for name, value in self.given.items():
            if name not in options:
                raise ScenarioError(f"{self.protocol} has no option {name}: use {', '.join(options)}")
            if isinstance(options[name], bool):
                if value is not None:
                    raise ScenarioError(f"the option {name} takes no value: write only {name}")
                options[name] = True
            elif value is None:
                raise ScenarioError(f"the option {name} needs a value: write {name}=VALUE")
            elif isinstance(options[name], int):
                if not value.isdecimal():
                    raise ScenarioError(f"{name}={value} is not a number: use digits")
                options[name] = int(value)
            else:
                options[name] = value
        return options
