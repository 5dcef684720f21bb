# The workers' service account, and its only permission in the Kubernetes API: to patch pods.
apiVersion: v1
kind: ServiceAccount
metadata: {name: app-service-account}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: own-role-label}
rules:
  # The master adds the label role=master to its pod and later removes it (app/cluster/master_label.py), because
  # master-service selects by that label. A worker reads nothing, so it needs no get, list or watch. A Role cannot be
  # limited to the worker's own pod, because pod names are generated. A worker can therefore also patch other pods in
  # this namespace. On a shared cluster, use hardening/own-label.yaml to prevent that.
  - apiGroups: [""]
    resources: [pods]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: own-role-label}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: own-role-label}
subjects: [{kind: ServiceAccount, name: app-service-account}] # in the namespace of this binding
