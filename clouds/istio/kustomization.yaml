# Lets kvstore and whitewater take part in an Istio mesh, with sidecars or in ambient mode.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  # Out: the mesh's tunnel, and its control plane.
  - target: { kind: NetworkPolicy, name: (kvstore|kvstore-backup|whitewater)-netpol }
    patch: |
      - op: add
        path: /spec/egress/-
        value: { ports: [{ port: 15008, protocol: TCP }, { port: 15012, protocol: TCP }] }
  # In: the tunnel, which leads to all of a pod's ports, and the sidecar's metrics.
  - target: { kind: NetworkPolicy, name: (kvstore|whitewater)-netpol }
    patch: |
      - op: add
        path: /spec/ingress/-
        value: { ports: [{ port: 15008, protocol: TCP }, { port: 15020, protocol: TCP }] }
