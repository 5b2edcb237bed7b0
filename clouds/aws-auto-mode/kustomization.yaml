# Amazon EKS in Auto Mode, which has a provisioner of its own. Ingresses need an IngressClass named alb.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components: [../aws]
patches:
  - target: { kind: StorageClass, name: coracle-storage }
    patch: |
      - { op: replace, path: /provisioner, value: ebs.csi.eks.amazonaws.com }
      - { op: add, path: /parameters/encrypted, value: "true" }
