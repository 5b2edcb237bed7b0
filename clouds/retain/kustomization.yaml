# Keeps a disk when its PVC or its namespace is deleted. List it after the cloud's folder.
# It is a component of its own because Kubernetes refuses to change the policy of an existing StorageClass.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { kind: StorageClass, name: coracle-storage }
    patch: |
      - { op: add, path: /reclaimPolicy, value: Retain }
