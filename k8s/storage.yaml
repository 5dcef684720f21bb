# The volume that all workers mount at /shared. It holds uploads and results, which are too large for znodes. It is a
# folder on the cluster's only node. For several nodes, see overlays/multi-node.
apiVersion: v1
kind: PersistentVolume
metadata: {name: shared-data-pv}
spec:
  capacity: {storage: 5Gi} # only used to match the claim; a folder's size is not enforced
  accessModes: [ReadWriteMany]
  # The storage class is empty here and in the claim. Otherwise the claim would get a new volume from the default
  # class, and this volume would stay unused.
  storageClassName: ""
  # The folder keeps its files when these objects are deleted, so a later deployment finds the files again.
  persistentVolumeReclaimPolicy: Retain
  # The volume and the claim name each other, so that no other claim can take this volume. The reference has no uid,
  # because a uid would reject a new claim with the same name. To deploy to another namespace, change the namespace
  # here.
  claimRef:
    namespace: default
    name: shared-data-pvc
  hostPath:
    path: /data/shared # minikube keeps /data across restarts
    # The kubelet creates a folder that only root can write to. The init container in app.yaml changes its owner.
    type: DirectoryOrCreate
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: shared-data-pvc}
spec:
  storageClassName: "" # see above
  volumeName: shared-data-pv
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: 5Gi}}
