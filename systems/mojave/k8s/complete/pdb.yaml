# Draining removes one sequencer at a time, so there is always one that makes blocks.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mojave-sequencer
  namespace: 1sixtech
  labels: { app: mojave-sequencer }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app: mojave-sequencer }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mojave-node
  namespace: 1sixtech
  labels: { app: mojave-node }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app: mojave-node }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mojave-signer
  namespace: 1sixtech
  labels: { app: mojave-signer }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app: mojave-signer }
