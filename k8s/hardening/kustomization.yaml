# The manifests of k8s/, hardened for a shared cluster. They need Kubernetes 1.30 or newer. Follow these steps in
# order.
#
# Step 1: Create a ZooKeeper login. With a login, only the workers and their demos can create, read, change and delete
# znodes, and no other application can use these servers. Create the login before the servers have data. Of the znodes
# that were created without it, only / and the top-level znodes are protected afterwards.
#   kubectl create secret generic zk-auth --from-literal=ZK_AUTH=app:$(openssl rand -hex 16)
# The login has three limits: anyone can list the top-level names, the password is sent unencrypted, and anyone can
# use up the servers' time and connections. The NetworkPolicies cover all three, if the network enforces policies.
#
# Step 2: Pin the images by digest, because a tag can later refer to a different image. `docker pull zookeeper:3.9`
# prints the digest. Replace newTag below with `digest: sha256:...`. Pass the digest of python:3.15-slim to the build:
#   docker build --build-arg BASE=python:3.15-slim@sha256:... -t zk-app:latest .
#
# Step 3: Apply the manifests. kustomize needs --load-restrictor, because they are outside this folder:
#   kubectl kustomize --load-restrictor LoadRestrictionsNone k8s/hardening | kubectl apply -f -
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../storage.yaml
  - ../zookeeper.yaml
  - ../rbac.yaml
  - ../app.yaml
  - own-label.yaml
images:
  - name: zookeeper
    newName: zookeeper
    newTag: "3.9"
