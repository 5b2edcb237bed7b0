apiVersion: v1
kind: Service
metadata:
  name: whitewater-headless
  namespace: default
  labels:
    app: whitewater
spec:
  clusterIP: None
  # Members must be able to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    app: whitewater
  # `tcp` keeps a service mesh from taking Raft's upgraded connections for plain HTTP.
  ports:
    - port: 8090
      appProtocol: tcp
      name: raft
    - port: 2379
      appProtocol: tcp
      name: etcd
---
# Members find each other through this Service, even before they are ready. Kubernetes puts its address into their
# environment, so this works without DNS.
apiVersion: v1
kind: Service
metadata:
  name: whitewater-members
  namespace: default
  labels:
    app: whitewater
spec:
  type: ClusterIP
  publishNotReadyAddresses: true
  selector:
    app: whitewater
  ports:
    - port: 8090
      appProtocol: tcp
      targetPort: raft
      name: raft
