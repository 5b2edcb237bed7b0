# Three members of etcd. Each has a Service, whose address stays when its pod is replaced. Pods learn these addresses
# from variables, because on the embedded cluster only root can give cluster DNS to programs that are not Node.js.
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
          image: quay.io/coreos/etcd:v3.4.23 # on a real cluster, any image with etcd and a shell
          command: [sh, -c]
          args:
            - |
              peer() { echo "http://$(printenv "PEER_${1}_SERVICE_HOST"):2380"; }
              exec etcd --name "$POD_NAME" --data-dir "$DATA_DIR/etcd" \
                --listen-client-urls "http://$POD_IP:2379" --advertise-client-urls "http://$POD_IP:2379" \
                --listen-peer-urls "http://$POD_IP:2380" --initial-advertise-peer-urls "$(peer "${POD_NAME##*-}")" \
                --initial-cluster "etcd-0=$(peer 0),etcd-1=$(peer 1),etcd-2=$(peer 2)"
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: DATA_DIR, value: /data }
          ports: [{ containerPort: 2379 }, { containerPort: 2380 }]
          readinessProbe: { httpGet: { path: /health, port: 2379 }, periodSeconds: 1 }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
