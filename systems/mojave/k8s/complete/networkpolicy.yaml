# Only sequencers may reach the prover. It opens no connections.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mojave-prover
  namespace: 1sixtech
  labels: { app: mojave-prover }
spec:
  podSelector:
    matchLabels: { app: mojave-prover }
  policyTypes: ["Ingress", "Egress"]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app: mojave-sequencer }
      ports:
        - { port: 3900 }
    - ports:
        - { port: 9595 }
---
# Anybody may reach the signers' exit port, and only sequencers the other. Signers connect to nothing but a Bitcoin node.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mojave-signer
  namespace: 1sixtech
  labels: { app: mojave-signer }
spec:
  podSelector:
    matchLabels: { app: mojave-signer }
  policyTypes: ["Ingress", "Egress"]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app: mojave-sequencer }
      ports:
        - { port: 3910 }
    - ports:
        - { port: 3911 }
        - { port: 9595 }
  egress:
    - ports:
        - { port: 18443 }
        - { port: 8332 }
    # DNS. OpenShift's listens on 5353 behind its Service.
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
        - { port: 5353, protocol: UDP }
        - { port: 5353, protocol: TCP }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: bitcoin
  namespace: 1sixtech
  labels: { app: bitcoin }
spec:
  podSelector:
    matchLabels: { app: bitcoin }
  policyTypes: ["Ingress", "Egress"]
  ingress:
    - from:
        - podSelector:
            # mojave-restore is the pod in which `coracle restore` adds the blocks on Bitcoin to a backup.
            matchExpressions:
              - { key: app, operator: In, values: [mojave-sequencer, mojave-node, mojave-signer, mojave-restore] }
      ports:
        - { port: 18443 }
    - ports:
        - { port: 9090 }
