"""This module joins the viewer's static files into one script and one style sheet.

The scripts are written as ES modules, so that they can be type-checked. A page that is opened from a file
cannot load modules, so the modules of each view are joined into one function, within the scope of the shared
modules.
"""

import re
from pathlib import Path

_STATIC = Path(__file__).parent / "static"
# The modules of each folder, in dependency order.
_MODULES = {
    "shared": ("compressed_json", "dom", "ruler", "time_window", "keyboard_shortcuts"),
    "replay": (
        "track", "cluster", "znode_tree", "failure", "diagram", "svg_file", "details", "player", "controls",
        "panel", "viewer",
    ),
    "history": (
        "scene", "canvas_style", "operation_drawing", "lane_drawing", "overview", "descriptions", "chart",
        "history_view",
    ),
}  # fmt: skip
_MODULE_SYNTAX = re.compile(r"^(?:import .*;\n|export )", re.MULTILINE)


def static_file(name: str) -> str:
    """Return the text of a file in the folder ``static``."""
    return (_STATIC / name).read_text(encoding="utf-8")


def replay_script() -> str:
    """Return a classic script that defines the global function ``mountReplay``, with D3 and its licence."""
    body = f"{_shared_scripts()}{_modules('replay')}return mountReplay;\n"
    return f"{_licence()}globalThis.mountReplay = (() => {{\n{body}}})();\n"


def replay_style() -> str:
    """Return the replay viewer's style sheet. Its rules apply only within the viewer's element."""
    return "".join(map(static_file, ("shared/theme.css", "replay/replay.css", "replay/znode_tree.css")))


def page_script() -> str:
    """Return the script of a timeline page. Each of its two tabs is set up when it is first shown."""
    replay = f"() => {{\n{_modules('replay')}return mountReplay;\n}}"
    history = f"() => {{\n{_modules('history')}return mountHistory;\n}}"
    body = f"{_shared_scripts()}{_module('tabs')}openTabs({replay}, {history});\n"
    return f"{_licence()}(() => {{\n{body}}})();\n"


def page_style() -> str:
    """Return the style sheet of a timeline page."""
    return replay_style() + static_file("timeline.css")


def _module(name: str) -> str:
    return _MODULE_SYNTAX.sub("", static_file(f"{name}.js"))


def _modules(folder: str) -> str:
    return "".join(_module(f"{folder}/{name}") for name in _MODULES[folder])


def _shared_scripts() -> str:
    return f'"use strict";\n{static_file("replay/vendor/d3.js")}\n{_modules("shared")}'


def _licence() -> str:
    return f"/*!\n{static_file('replay/vendor/LICENSE.d3')}*/\n"
