"""What no schema sees: that the objects fit each other, and the code."""

import re
from pathlib import Path

import pytest

from app import settings
from app.mapreduce.uploads import MOST_AT_ONCE
from app.settings import WorkerSettings
from app.web.site import probe_site
from tests.conftest import ROOT
from tests.k8s.manifests import (
    K8S,
    OVERLAYS,
    all_containers,
    built,
    containers,
    environment,
    everything,
    find,
    key,
    labels_of_pods,
    mebibytes,
    of_kind,
    pod,
    workloads,
)

APP_CODE = "\n".join(path.read_text(encoding="utf-8") for path in sorted((ROOT / "app").rglob("*.py")))
# Set by the elected pod itself, so that no template has it.
GIVEN_LATER = {"role": "master"}


@pytest.fixture(scope="module", params=[".", *OVERLAYS])
def objects(request):
    return built(K8S / str(request.param))


@pytest.fixture(scope="module")
def app(objects):
    return find(objects, "Deployment", "zk-app")


@pytest.fixture(scope="module")
def zookeeper(objects):
    return find(objects, "StatefulSet", "zookeeper")


def chosen(objects, selector):
    """The workloads whose pods fit."""
    wanted = {name: value for name, value in selector.items() if GIVEN_LATER.get(name) != value}
    return [one for one in workloads(objects) if wanted and wanted.items() <= labels_of_pods(one).items()]


def ports_of(workload):
    """By number and by name."""
    ports = [port for container in containers(workload) for port in container.get("ports", [])]
    return {known: port["containerPort"] for port in ports for known in (port["containerPort"], port["name"])}


# -- labels and ports --


def test_every_selector_chooses_pods_that_there_are(objects):
    selectors = list(everything(objects, lambda name: name in ("labelSelector", "podSelector")))
    selectors += [one["spec"]["selector"] for one in of_kind(objects, "PodDisruptionBudget")]
    assert len(selectors) >= 6
    for selector in selectors:
        assert chosen(objects, selector["matchLabels"]), selector


def test_every_workload_owns_the_pods_of_its_template(objects):
    for workload in workloads(objects):
        assert workload["spec"]["selector"]["matchLabels"] == labels_of_pods(workload)


def test_every_service_leads_to_a_port_that_its_pods_listen_on(objects):
    for service in of_kind(objects, "Service"):
        (workload,) = chosen(objects, service["spec"]["selector"])
        for port in service["spec"]["ports"]:
            assert port.get("targetPort", port["port"]) in ports_of(workload), key(service)


def test_every_policy_lets_pods_through_to_ports_that_they_listen_on(objects):
    checked = 0
    for policy in of_kind(objects, "NetworkPolicy"):
        (own,) = chosen(objects, policy["spec"]["podSelector"]["matchLabels"])
        for rule in policy["spec"]["ingress"]:
            assert {port["port"] for port in rule["ports"]} <= ports_of(own).keys(), key(policy)
        for rule in policy["spec"].get("egress", []):
            for peer in rule.get("to", []):
                (other,) = chosen(objects, peer["podSelector"]["matchLabels"])
                assert {port["port"] for port in rule["ports"]} <= ports_of(other).keys(), key(policy)
                checked += 1
    assert checked == 2


def test_a_worker_reaches_what_it_needs_and_only_its_page_is_reached(objects):
    policy = find(objects, "NetworkPolicy", "zk-app")["spec"]
    leads_to = {"zookeeper": set(), "zk-app": set(), None: set()}
    for rule in policy["egress"]:
        to = rule["to"][0]["podSelector"]["matchLabels"]["app"] if "to" in rule else None
        leads_to[to] |= {port["port"] for port in rule["ports"]}

    assert policy["policyTypes"] == ["Ingress", "Egress"]
    assert policy["ingress"] == [{"ports": [{"port": settings.DEFAULT_PORT}]}], "and not the probes"
    names, api = {53, 5353}, {443, 6443, 8443, 16443}
    assert leads_to == {"zookeeper": {2181}, "zk-app": {settings.DEFAULT_PORT}, None: names | api}


def test_the_network_lets_in_clients_and_peers_and_nobody_else(objects):
    clients, servers = ({"podSelector": {"matchLabels": {"app": app}}} for app in ("zk-app", "zookeeper"))
    assert find(objects, "NetworkPolicy", "zookeeper")["spec"] == {
        **servers,
        "policyTypes": ["Ingress"],
        "ingress": [
            {"from": [clients], "ports": [{"port": 2181}]},
            {"from": [servers], "ports": [{"port": 2888}, {"port": 3888}]},
        ],
    }


def test_what_the_notes_name_keeps_its_name(objects, app):
    master = find(objects, "Service", "master-service")["spec"]
    assert master["selector"] == {"app": "zk-app", "role": "master"}
    assert [(port["port"], port["targetPort"]) for port in master["ports"]] == [(80, 5000)]
    assert app["spec"]["replicas"] == 5
    assert labels_of_pods(app) == {"app": "zk-app"}
    account = find(objects, "ServiceAccount")["metadata"]["name"]
    assert pod(app)["serviceAccountName"] == account == "app-service-account"
    assert find(objects, "PersistentVolumeClaim")["metadata"]["name"] == "shared-data-pvc"


def test_the_master_label_is_the_one_that_the_code_sets():
    label = (ROOT / "app/cluster/label.py").read_text(encoding="utf-8")
    assert 'set_label, "role"' in label
    assert '"master" if wanted' in label


# -- storage --


def test_the_volume_and_the_claim_bind_each_other():
    objects = built()
    volume, claim = find(objects, "PersistentVolume"), find(objects, "PersistentVolumeClaim")

    assert key(volume) == ("PersistentVolume", "shared-data-pv")
    assert claim["spec"]["volumeName"] == volume["metadata"]["name"]
    assert volume["spec"]["claimRef"] == {"namespace": "default", "name": claim["metadata"]["name"]}
    # Absent is not the same: it would become the default class.
    assert volume["spec"]["storageClassName"] == claim["spec"]["storageClassName"] == ""
    assert set(claim["spec"]["accessModes"]) <= set(volume["spec"]["accessModes"])
    assert claim["spec"]["resources"]["requests"] == volume["spec"]["capacity"]
    assert volume["spec"]["hostPath"]["path"] == "/data/shared"


def test_every_mount_has_its_volume_and_every_volume_its_mount(objects):
    for workload in workloads(objects):
        templates = workload["spec"].get("volumeClaimTemplates", [])
        declared = {one["name"] for one in pod(workload).get("volumes", [])}
        declared |= {one["metadata"]["name"] for one in templates}
        mounted = {mount["name"] for one in containers(workload) for mount in one.get("volumeMounts", [])}
        assert mounted == declared, key(workload)


def test_every_claim_that_a_pod_names_is_there(objects):
    claims = {one["metadata"]["name"] for one in of_kind(objects, "PersistentVolumeClaim")}
    named = everything(objects, lambda name: name == "persistentVolumeClaim")
    assert {one["claimName"] for one in named} == claims


def test_a_worker_can_write_where_it_does_and_nowhere_else(app, monkeypatch):
    monkeypatch.setattr(settings, "_writable", lambda name, text: Path(text))
    local = WorkerSettings.from_environment(environment(pod(app)["containers"][0]))
    (worker,) = pod(app)["containers"]

    mounted = {Path(mount["mountPath"]) for mount in worker["volumeMounts"]}
    assert mounted == {local.shared_dir, local.backup_dir, Path("/tmp")}
    assert worker["securityContext"]["readOnlyRootFilesystem"] is True


def test_zookeeper_keeps_all_that_it_writes_on_its_volume(zookeeper):
    (server,) = containers(zookeeper)
    environ = {"ZOO_DATA_DIR": "/data", "ZOO_DATA_LOG_DIR": "/datalog", **environment(server)}
    mounted = {mount["mountPath"] for mount in server["volumeMounts"]}
    assert mounted == {environ["ZOO_DATA_DIR"], environ["ZOO_DATA_LOG_DIR"]}
    (template,) = zookeeper["spec"]["volumeClaimTemplates"]
    assert "storageClassName" not in template["spec"], "the default class, whatever its name"


def test_only_the_giving_away_of_the_folder_is_roots(app):
    (giving,) = pod(app)["initContainers"]
    assert giving["command"] == ["chown", "1000:1000", "/shared"]
    assert giving["securityContext"]["capabilities"] == {"drop": ["ALL"], "add": ["CHOWN"]}
    assert [mount["mountPath"] for mount in giving["volumeMounts"]] == ["/shared"]


# -- who it is, and what it may do --


def unrestricted(spec, container):
    """Where a container falls short of "restricted" (Kubernetes' documentation, "Pod Security Standards")."""
    own, pods = container["securityContext"], spec.get("securityContext", {})
    both = {**pods, **own}
    volumes = {kind for volume in spec.get("volumes", []) for kind in volume if kind != "name"}
    added = set(own.get("capabilities", {}).get("add", []))
    fits = {
        "host namespaces": not any(spec.get(name) for name in ("hostNetwork", "hostPID", "hostIPC")),
        "host ports": not any("hostPort" in port for port in container.get("ports", [])),
        "volumes": volumes <= {"configMap", "emptyDir", "persistentVolumeClaim", "projected", "secret"},
        "privileged": not own.get("privileged"),
        "escalation": own.get("allowPrivilegeEscalation") is False,
        "non-root": both.get("runAsNonRoot") is True and both.get("runAsUser") != 0,
        "seccomp": both.get("seccompProfile") == {"type": "RuntimeDefault"},
        "capabilities dropped": own.get("capabilities", {}).get("drop") == ["ALL"],
        "capabilities added": added <= {"NET_BIND_SERVICE"},
    }
    return {rule for rule, kept in fits.items() if not kept}


def test_all_is_restricted_but_for_the_one_that_gives_the_folder_away(objects):
    short = {
        container["name"]: rules
        for workload in workloads(objects)
        for container in containers(workload)
        if (rules := unrestricted(pod(workload), container))
    }
    assert short == {"give-shared-to-app": {"non-root", "capabilities added"}}
    assert {pod(workload)["securityContext"]["runAsUser"] for workload in workloads(objects)} == {1000}
    zookeeper = pod(find(objects, "StatefulSet", "zookeeper"))
    assert zookeeper["automountServiceAccountToken"] is False, "it asks nothing of Kubernetes"


def test_kubectl_exec_knows_which_container_is_meant(app):
    notes = app["spec"]["template"]["metadata"]["annotations"]
    assert notes["kubectl.kubernetes.io/default-container"] == pod(app)["containers"][0]["name"]


def test_a_worker_may_do_exactly_what_its_code_does(objects):
    code = (ROOT / "app/cluster/label.py").read_text(encoding="utf-8")
    used = {
        (verb.lower(), what)
        for verb in re.findall(r'\.request\("(\w+)"', code)
        for what in re.findall(r"/api/v1/namespaces/\{[^}]+\}/(\w+)/", code)
    }
    (rule,) = find(objects, "Role")["rules"]

    assert {(verb, what) for verb in rule["verbs"] for what in rule["resources"]} == used
    assert used, "or this test reads the code wrongly"
    assert rule["apiGroups"] == [""]


def test_nobody_but_the_label_talks_to_kubernetes():
    code = {path: path.read_text(encoding="utf-8") for path in (ROOT / "app").rglob("*.py")}
    users = [path for path, text in code.items() if re.search(r"/api/v1|/apis/", text)]
    assert users == [ROOT / "app/cluster/label.py"]


def test_the_role_is_given_to_the_workers(objects):
    binding = find(objects, "RoleBinding")
    assert binding["roleRef"]["name"] == find(objects, "Role")["metadata"]["name"]
    namespace = find(built(), "PersistentVolume")["spec"]["claimRef"]["namespace"]
    account = find(objects, "ServiceAccount")["metadata"]["name"]
    assert binding["subjects"] == [{"kind": "ServiceAccount", "name": account, "namespace": namespace}]


# -- probes, settings, images --


def test_every_probe_of_a_worker_asks_a_route_that_there_is(app):
    client = probe_site(object()).test_client()
    (worker,) = pod(app)["containers"]
    probes = {name: worker[name]["httpGet"] for name in worker if name.endswith("Probe")}

    assert {name: probe["path"] for name, probe in probes.items()} == {
        "startupProbe": "/healthz",
        "readinessProbe": "/readyz",
        "livenessProbe": "/healthz",
    }
    for probe in probes.values():
        assert str(ports_of(app)[probe["port"]]) == environment(worker)["PROBE_PORT"]
    assert client.get("/healthz").status_code == 200
    rules = {rule.rule for rule in client.application.url_map.iter_rules()}
    assert {probe["path"] for probe in probes.values()} == rules


def test_no_service_leads_strangers_to_the_probes(objects, app):
    service = find(objects, "Service", settings.SERVICE)["spec"]
    assert [port["targetPort"] for port in service["ports"]] == [settings.DEFAULT_PORT]
    assert str(settings.DEFAULT_PORT) != environment(pod(app)["containers"][0])["PROBE_PORT"]


def test_zookeeper_is_ready_with_a_quorum_and_alive_without(zookeeper):
    (server,) = containers(zookeeper)
    ready, alive = (" ".join(server[name]["exec"]["command"]) for name in ("readinessProbe", "livenessProbe"))
    words = environment(server)["ZOO_4LW_COMMANDS_WHITELIST"].split(",")

    assert "printf srvr" in ready
    assert "Mode: (leader|follower|standalone)" in ready
    assert "printf ruok" in alive
    assert {"srvr", "ruok"} == set(words), "every word that a probe asks, and no other"


def test_no_probe_outlives_the_time_that_it_is_given(objects):
    for container in all_containers(objects):
        for probe in (container[name] for name in container if name.endswith("Probe")):
            if "exec" in probe:
                limit, seconds = probe["exec"]["command"][:2]
                assert limit == "timeout"
                assert float(seconds) < probe["timeoutSeconds"]
            assert probe["timeoutSeconds"] <= max(probe.get("periodSeconds", 10), 2)


def test_every_setting_that_a_worker_is_given_is_one_that_it_reads(app):
    (worker,) = pod(app)["containers"]
    for variable in worker["env"]:
        assert f'"{variable["name"]}"' in APP_CODE, variable
    given = {one["name"]: one["valueFrom"] for one in worker["env"] if "valueFrom" in one}
    secret = given.pop("ZK_AUTH")["secretKeyRef"]
    assert secret == {"name": "zk-auth", "key": "ZK_AUTH", "optional": True}, "without it all is as before"
    assert {name: one["fieldRef"]["fieldPath"] for name, one in given.items()} == {
        "POD_NAME": "metadata.name",
        "POD_NAMESPACE": "metadata.namespace",
        "POD_IP": "status.podIP",
        "NODE_NAME": "spec.nodeName",
    }


def test_workers_find_zookeeper_at_its_service(objects, app):
    hosts = environment(pod(app)["containers"][0])["ZK_HOSTS"]
    name, _, port = hosts.partition(":")
    assert hosts == settings.DEFAULT_ZK_HOSTS
    assert [one["port"] for one in find(objects, "Service", name)["spec"]["ports"]] == [int(port)]


def test_the_servers_of_an_ensemble_are_its_pods(objects, zookeeper):
    (server,) = containers(zookeeper)
    headless = find(objects, "Service", zookeeper["spec"]["serviceName"])["spec"]
    listed = re.findall(r"server\.(\d+)=([\w.-]+):(\d+):(\d+);(\d+)", environment(server)["ZOO_SERVERS"])
    name, service = zookeeper["metadata"]["name"], zookeeper["spec"]["serviceName"]

    assert [(int(number), host) for number, host, *_ in listed] == [
        (ordinal + 1, f"{name}-{ordinal}.{service}") for ordinal in range(zookeeper["spec"]["replicas"])
    ]
    assert {port for *_, peer, election, client in listed for port in (peer, election, client)} == {
        str(port) for port in ports_of(zookeeper) if isinstance(port, int)
    }
    assert headless["clusterIP"] == "None"
    assert headless["publishNotReadyAddresses"] is True
    assert {port["port"] for port in headless["ports"]} == {2888, 3888}
    assert zookeeper["spec"]["podManagementPolicy"] == "Parallel"
    assert 'let "ZOO_MY_ID = ${HOSTNAME##*-} + 1"' in server["args"][0]


def test_sessions_of_two_seconds_and_of_the_workers_are_allowed(zookeeper):
    environ = environment(containers(zookeeper)[0])
    longest = re.search(r"maxSessionTimeout=(\d+)", environ["ZOO_CFG_EXTRA"])
    assert longest
    least_ms = 2 * int(environ["ZOO_TICK_TIME"])
    assert least_ms <= 2000 <= settings.DEFAULT_SESSION_TIMEOUT_S * 1000 <= int(longest[1])


def test_zookeepers_heap_fits_well_into_its_limit(zookeeper):
    (server,) = containers(zookeeper)
    environ = environment(server)
    heap = re.search(r"-Xmx(\d+)m", environ["SERVER_JVMFLAGS"])
    assert heap
    limit = mebibytes(server["resources"]["limits"]["memory"])
    assert (int(heap[1]), limit) == (256, 512)
    assert int(heap[1]) + int(environ["ZK_CLIENT_HEAP"]) + 100 <= limit, "zkCli.sh runs within it, too"


def test_what_a_purge_leaves_fits_on_the_volume_and_a_full_one_leads_to_a_purge(zookeeper):
    (server,) = containers(zookeeper)
    environ = environment(server)
    set_to = dict(re.findall(r"(\w+)=(\d+)", environ["ZOO_CFG_EXTRA"]))
    every, step = (int(set_to[name]) / 1024 for name in ("snapSizeLimitInKb", "preAllocSize"))
    heap = float(re.findall(r"-Xmx(\d+)m", environ["SERVER_JVMFLAGS"])[0])
    transaction, snapshots = 1, 3  # jute.maxbuffer in MiB; autopurge.snapRetainCount, by default and at least
    (volume,) = zookeeper["spec"]["volumeClaimTemplates"]
    left = snapshots * heap + (snapshots + 1) * (every + step + transaction)

    assert left < mebibytes(volume["spec"]["resources"]["requests"]["storage"])
    assert step < every / 2, "or each transaction has a snapshot: the file counts as large as it is made"
    assert int(environ["ZOO_AUTOPURGE_PURGEINTERVAL"]) == 1
    assert "stat -f -c '%a*%S' /data) >> 20" in server["livenessProbe"]["exec"]["command"][-1]


def test_memory_is_asked_for_and_limited_and_the_processor_not(objects):
    found = {container["name"]: container["resources"] for container in all_containers(objects)}
    assert {name: (its["requests"]["memory"], its["limits"]["memory"]) for name, its in found.items()} == {
        "give-shared-to-app": ("16Mi", "64Mi"),
        "zk-app": ("96Mi", "700Mi"),
        "zookeeper": ("192Mi", "512Mi"),
    }
    assert all("cpu" not in its["limits"] for its in found.values())


def test_a_workers_own_disk_holds_all_uploads_that_are_admitted(app):
    """Or the kubelet evicts the pod."""
    folders = {one["name"]: one["emptyDir"] for one in pod(app)["volumes"] if "emptyDir" in one}
    sizes = {name: mebibytes(folder["sizeLimit"]) for name, folder in folders.items()}
    whole = pod(app)["containers"][0]["resources"]["limits"]["ephemeral-storage"]
    log_mib = 64
    assert sizes["backup"] > 2 * MOST_AT_ONCE * settings.DEFAULT_MAX_UPLOAD_MIB
    assert sum(sizes.values()) + log_mib <= mebibytes(whole)


def test_images_of_others_carry_a_version_and_ours_is_not_pulled(objects):
    for container in all_containers(objects):
        _, _, tag = container["image"].rpartition(":")
        if container["image"] == "zk-app:latest":
            # Without this line, a tag of latest is always pulled.
            assert container["imagePullPolicy"] == "IfNotPresent"
        else:
            assert re.fullmatch(r"[\w.-]*\d[\w.-]*", tag), container["image"]


def test_a_worker_goes_only_when_another_has_come(app):
    one_more_first = {"maxSurge": 1, "maxUnavailable": 0}
    assert app["spec"]["strategy"] == {"type": "RollingUpdate", "rollingUpdate": one_more_first}


def test_pods_spread_where_they_can_and_start_where_they_can_not(app, zookeeper):
    assert [one["whenUnsatisfiable"] for one in pod(app)["topologySpreadConstraints"]] == ["ScheduleAnyway"]
    apart = pod(zookeeper)["affinity"]["podAntiAffinity"]
    assert set(apart) == {"preferredDuringSchedulingIgnoredDuringExecution"}


def test_a_silent_node_loses_its_workers_at_once_and_keeps_its_server(app, zookeeper):
    silent = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute"}
    assert pod(app)["tolerations"] == [silent | {"tolerationSeconds": 0}]
    assert pod(zookeeper)["tolerations"] == [silent]


@pytest.mark.parametrize("name", ["zookeeper", "zk-app"])
def test_one_pod_of_each_kind_may_be_drained_at_a_time(objects, name):
    budget = find(objects, "PodDisruptionBudget", name)["spec"]
    assert budget == {"maxUnavailable": 1, "selector": {"matchLabels": {"app": name}}}
