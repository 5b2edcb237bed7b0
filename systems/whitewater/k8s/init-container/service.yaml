apiVersion: v1
kind: Service
metadata:
  name: whitewater-service
  namespace: default
  labels:
    app: whitewater
spec:
  type: ClusterIP
  selector:
    app: whitewater
  ports:
    - port: 8090
      appProtocol: tcp
      targetPort: 8090
---
# For etcd's clients: etcdctl --endpoints whitewater-etcd:2379
apiVersion: v1
kind: Service
metadata:
  name: whitewater-etcd
  namespace: default
  labels:
    app: whitewater
spec:
  type: ClusterIP
  selector:
    app: whitewater
  ports:
    - port: 2379
      appProtocol: tcp
      targetPort: etcd
      name: etcd
