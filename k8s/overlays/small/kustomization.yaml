# This overlay runs one ZooKeeper server instead of three, for a laptop with 8 GB of memory. The cluster is
# unavailable while that server is down. kustomize needs --load-restrictor, because the four manifests are outside
# this folder:
#   kubectl kustomize --load-restrictor LoadRestrictionsNone k8s/overlays/small | kubectl apply -f -
# To remove the deployment, run the same command with delete instead of apply.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../storage.yaml
  - ../../zookeeper.yaml
  - ../../rbac.yaml
  - ../../app.yaml
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: zookeeper
      spec:
        replicas: 1
        # A selector cannot change, so Kubernetes refuses to turn one server into three, or three into one.
        selector: {matchLabels: {servers: one}}
        template:
          metadata: {labels: {servers: one}}
          spec:
            containers:
              - name: zookeeper
                env:
                  - name: ZOO_SERVERS # a single server runs in standalone mode
                    value: server.1=zookeeper-0.zookeeper-headless:2888:3888;2181
