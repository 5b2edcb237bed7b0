apiVersion: v1
kind: Service
metadata:
  name: kvstore-headless
  namespace: kvstore
  labels:
    app: kvstore
spec:
  clusterIP: None
  # Members must be able to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    app: kvstore
  ports:
    - name: client
      port: 5555
      targetPort: client
    - name: replication
      port: 5556
      targetPort: replication
    - name: health
      port: 8080
      targetPort: health
    - name: sentinel
      port: 26379
      targetPort: sentinel
    - name: bus
      port: 5557
      targetPort: bus
