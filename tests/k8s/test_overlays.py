"""These tests check what the overlays change, and that manifests.py builds them as kustomize does."""

import shutil

import pytest
import yaml

from tests.commands import ended
from tests.k8s.manifests import FILES, K8S, OVERLAYS, built, containers, environment, find, key, pod, read


def by_key(objects):
    return {key(manifest): manifest for manifest in objects}


@pytest.mark.parametrize("folder", [".", *OVERLAYS])
def test_every_kustomization_includes_the_four_base_files(folder):
    (plan,) = read(K8S / folder / "kustomization.yaml")
    names = [(K8S / folder / name).resolve() for name in plan["resources"]]
    assert names[: len(FILES)] == [K8S / name for name in FILES]


def test_no_object_is_defined_twice():
    keys = [key(manifest) for manifest in built()]
    assert sorted(keys) == sorted(set(keys))


def test_small_overlay_changes_only_the_number_of_servers():
    base, small = by_key(built()), by_key(built(K8S / "overlays/small"))
    server = find(list(small.values()), "StatefulSet")
    changed = [name for name in base if base[name] != small[name]]

    assert base.keys() == small.keys()
    assert changed == [("StatefulSet", "zookeeper")]
    assert server["spec"]["replicas"] == 1
    before = environment(containers(find(list(base.values()), "StatefulSet"))[0])
    after = environment(containers(server)[0])
    assert {name for name in before if before[name] != after[name]} == {"ZOO_SERVERS"}


def test_hardening_only_adds_an_admission_policy():
    base, hardened = by_key(built()), by_key(built(K8S / "hardening"))
    added = {kind for kind, _ in hardened.keys() - base.keys()}

    assert all(hardened[name] == base[name] for name in base)
    assert added == {"ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "Role", "RoleBinding"}


def test_the_admission_policy_binds_only_an_account_that_the_overlay_marks():
    objects = built(K8S / "hardening")
    (mark,) = find(objects, "Role", "obey-own-label")["rules"]
    (group,), (resource,), (verb,) = mark["apiGroups"], mark["resources"], mark["verbs"]
    check = f"authorizer.group('{group}').resource('{resource}').namespace(request.namespace).check('{verb}')"
    conditions = find(objects, "ValidatingAdmissionPolicy")["spec"]["matchConditions"]
    assert f"{check}.allowed()" in [condition["expression"] for condition in conditions]


@pytest.mark.parametrize("folder", [".", "overlays/multi-node", "hardening"])
def test_one_server_has_another_selector_than_three(folder):
    """Kubernetes refuses to change a selector."""
    one, three = (find(built(K8S / name), "StatefulSet") for name in ("overlays/small", folder))
    assert one["spec"]["selector"] != three["spec"]["selector"]


def test_multi_node_overlay_uses_shared_storage_and_a_registry():
    objects = built(K8S / "overlays/multi-node")
    claim = find(objects, "PersistentVolumeClaim")["spec"]

    assert ("PersistentVolume", "shared-data-pv") not in by_key(objects)
    assert "volumeName" not in claim
    assert claim["storageClassName"]
    assert claim["accessModes"] == ["ReadWriteMany"]
    images = {container["image"] for container in containers(find(objects, "Deployment"))}
    assert len(images) == 1
    assert "/" in images.pop(), "from a registry that every node reaches"


@pytest.mark.parametrize("folder", [".", "overlays/small", "hardening"])
def test_a_short_stall_of_the_only_node_evicts_no_worker(folder):
    """Without a toleration of its own, a pod gets Kubernetes' default of five minutes."""
    assert "tolerations" not in pod(find(built(K8S / folder), "Deployment"))


def test_multi_node_overlay_replaces_the_workers_of_an_unreachable_node_at_once():
    unreachable = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute"}
    workers = pod(find(built(K8S / "overlays/multi-node"), "Deployment"))
    assert workers["tolerations"] == [unreachable | {"tolerationSeconds": 0}]


@pytest.mark.parametrize("folder", [".", *OVERLAYS])
def test_real_kustomize_builds_the_same_objects(folder):
    if shutil.which("kubectl") is None:
        pytest.skip("no kubectl on this machine to compare with")
    result = ended("kubectl", "kustomize", "--load-restrictor", "LoadRestrictionsNone", K8S / folder)
    assert result.returncode == 0, result.stderr
    objects = list(yaml.safe_load_all(result.stdout))
    assert by_key(objects) == by_key(built(K8S / folder))
