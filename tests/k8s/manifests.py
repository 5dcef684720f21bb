"""This module loads the manifests as data and applies the patches of an overlay.

It implements only the few kustomize features that the overlays use. If kubectl is installed,
test_overlays.py compares the result with that of the real kustomize.
"""

from typing import Any

import yaml

from tests.conftest import ROOT

K8S = ROOT / "k8s"
FILES = ("storage.yaml", "zookeeper.yaml", "rbac.yaml", "app.yaml")
OVERLAYS = ("overlays/small", "overlays/multi-node", "hardening")
Object = dict[str, Any]


def read(path):
    """Return the objects in a YAML file."""
    return [
        manifest for manifest in yaml.safe_load_all(path.read_text(encoding="utf-8")) if manifest is not None
    ]


def built(folder=K8S):
    """Return the objects that `kubectl kustomize` would build from a folder."""
    (plan,) = read(folder / "kustomization.yaml")
    objects = [manifest for name in plan["resources"] for manifest in read(folder / name)]
    for patch in plan.get("patches", []):
        objects = _patched(objects, yaml.safe_load(patch["patch"]))
    for image in plan.get("images", []):
        for container in all_containers(objects):
            if container["image"].partition(":")[0] == image["name"]:
                container["image"] = f"{image['newName']}:{image['newTag']}"
    return objects


def _patched(objects, patch):
    fits = [manifest for manifest in objects if key(manifest) == key(patch)]
    assert len(fits) == 1, f"a patch for {key(patch)}, of which there are {len(fits)}"
    if patch.get("$patch") == "delete":
        return [manifest for manifest in objects if manifest is not fits[0]]
    return [_merged(manifest, patch) if manifest is fits[0] else manifest for manifest in objects]


def _merged(old, new):
    """Apply a strategic merge patch.

    Maps merge by key. Lists of named items merge by name, with new items first. Null removes a key, and
    any other value replaces the old one.
    """
    if isinstance(old, dict) and isinstance(new, dict):
        combined = {**old, **{name: _merged(old.get(name), value) for name, value in new.items()}}
        return {name: value for name, value in combined.items() if value is not None}
    if isinstance(old, list) and isinstance(new, list) and all("name" in item for item in old + new):
        changes = {item["name"]: item for item in new}
        merged = [_merged(item, changes.pop(item["name"], {})) for item in old]
        return [*changes.values(), *merged]
    return new


def key(one):
    return one["kind"], one["metadata"]["name"]


def find(objects, kind, name=None):
    """Return the only object of this kind, or of this kind and name."""
    found = [
        manifest
        for manifest in objects
        if manifest["kind"] == kind and name in (None, manifest["metadata"]["name"])
    ]
    assert len(found) == 1, f"{kind} {name or ''}: there are {[key(manifest) for manifest in found]}"
    return found[0]


def of_kind(objects, *kinds):
    return [manifest for manifest in objects if manifest["kind"] in kinds]


def workloads(objects):
    return of_kind(objects, "Deployment", "StatefulSet")


def labels_of_pods(workload):
    return workload["spec"]["template"]["metadata"]["labels"]


def pod(workload):
    return workload["spec"]["template"]["spec"]


def containers(workload):
    """Return all containers of a workload, init containers first."""
    return [*pod(workload).get("initContainers", []), *pod(workload)["containers"]]


def all_containers(objects):
    return [container for workload in workloads(objects) for container in containers(workload)]


def environment(container):
    """Return the container's environment variables that have a literal value."""
    return {
        variable["name"]: variable["value"] for variable in container.get("env", []) if "value" in variable
    }


def everything(value, wanted):
    """Yield every value, at any depth, whose key satisfies the predicate ``wanted``."""
    if isinstance(value, dict):
        for name, below in value.items():
            if wanted(name):
                yield below
            yield from everything(below, wanted)
    elif isinstance(value, list):
        for below in value:
            yield from everything(below, wanted)


def mebibytes(quantity):
    number, unit = int(quantity[:-2]), quantity[-2:]
    return number * {"Mi": 1, "Gi": 1024}[unit]
