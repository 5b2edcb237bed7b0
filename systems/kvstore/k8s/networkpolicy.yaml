apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: kvstore-netpol
  namespace: kvstore
  labels:
    app: kvstore
spec:
  podSelector:
    matchLabels:
      app: kvstore
  policyTypes: ["Ingress", "Egress"]
  ingress:
    # Clients from anywhere, through the load balancer. If you know their addresses, restrict this with `from`.
    - ports:
        - port: 5555
          protocol: TCP
        - port: 26379
          protocol: TCP
    # Replication and the bus between shards, only between members.
    - from:
        - podSelector:
            matchLabels:
              app: kvstore
      ports:
        - port: 5556
          protocol: TCP
        - port: 5557
          protocol: TCP
    # A restore after the loss of all disks.
    - from:
        - podSelector:
            matchLabels:
              app: kvstore-backup-agent
      ports:
        - port: 5559
          protocol: TCP
    # Metrics. The kubelet's probes are always allowed.
    - ports:
        - port: 8080
          protocol: TCP
  egress:
    - to:
        - podSelector:
            matchLabels:
              app: kvstore
    # DNS. OpenShift's listens on 5353 behind its Service.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
    # The Kubernetes API. Its address depends on the cluster, but it has one of these ports.
    - ports:
        - port: 443
          protocol: TCP
        - port: 6443
          endPort: 6445
          protocol: TCP
        # The ports of minikube and MicroK8s.
        - port: 8443
          protocol: TCP
        - port: 16443
          protocol: TCP
---
# Backups read from any member.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: kvstore-backup-netpol
  namespace: kvstore
  labels:
    app: kvstore-backup
spec:
  podSelector:
    matchLabels:
      app: kvstore-backup
  policyTypes: ["Ingress", "Egress"]
  egress:
    - to:
        - podSelector:
            matchLabels:
              app: kvstore
      ports:
        - port: 5555
          protocol: TCP
    # DNS. OpenShift's listens on 5353 behind its Service.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
