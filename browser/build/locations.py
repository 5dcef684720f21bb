"""This module names the folders that the site's build reads and writes."""

from app.project.folders import TOP

SOURCE = TOP / "browser" / "static"
TEMPLATES = TOP / "browser" / "templates"
COURSE = TOP / "browser" / "course"
BUILD = TOP / "browser" / "build"
SHIMS = TOP / "browser" / "shims"
OWN_PAGES = TOP / "lab" / "tab"  # users' own pages, scripts and style sheets are published from here, too
CACHE = TOP / ".venv" / "tab"
