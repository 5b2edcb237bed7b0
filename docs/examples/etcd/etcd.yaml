# Three members of etcd. Each has a Service, whose address stays when its pod is replaced. So no member waits
# for a cached DNS answer to expire.
apiVersion: v1
kind: Namespace
metadata: { name: etcd }
---
apiVersion: v1
kind: Service
metadata: { name: peer-0, namespace: etcd }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: etcd-0 }
  ports: [{ port: 2380 }]
---
apiVersion: v1
kind: Service
metadata: { name: peer-1, namespace: etcd }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: etcd-1 }
  ports: [{ port: 2380 }]
---
apiVersion: v1
kind: Service
metadata: { name: peer-2, namespace: etcd }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: etcd-2 }
  ports: [{ port: 2380 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: etcd, namespace: etcd }
spec:
  serviceName: etcd
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: etcd } }
  template:
    metadata: { labels: { app: etcd } }
    spec:
      containers:
        - name: etcd
          image: quay.io/coreos/etcd:v3.4.23
          command:
            - etcd
            - --name=$(POD_NAME)
            - --data-dir=/data/etcd
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --advertise-client-urls=http://$(POD_IP):2379
            - --initial-advertise-peer-urls=http://peer-$(INDEX):2380
            - --initial-cluster=etcd-0=http://peer-0:2380,etcd-1=http://peer-1:2380,etcd-2=http://peer-2:2380
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: INDEX, valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } } }
          ports: [{ containerPort: 2379 }, { containerPort: 2380 }]
          readinessProbe: { httpGet: { path: /health, port: 2379 }, periodSeconds: 1 }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
