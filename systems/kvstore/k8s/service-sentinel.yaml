# For clients that are set up for Redis Sentinel. Every member answers their questions.
apiVersion: v1
kind: Service
metadata:
  name: kvstore-sentinel
  namespace: kvstore
  labels:
    app: kvstore
spec:
  selector:
    app: kvstore
  ports:
    - name: sentinel
      port: 26379
      targetPort: sentinel
