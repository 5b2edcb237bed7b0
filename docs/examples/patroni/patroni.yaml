# PostgreSQL with Patroni, which elects its leader through the Kubernetes API. Replication is asynchronous, as by default.
apiVersion: v1
kind: Namespace
metadata: { name: patroni }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: pg, namespace: patroni }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: pg, namespace: patroni }
rules:
  - { apiGroups: [""], resources: [configmaps, endpoints, pods, services], verbs: [create, get, list, patch, update, watch, delete] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: pg, namespace: patroni }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: pg }
subjects: [{ kind: ServiceAccount, name: pg, namespace: patroni }]
---
apiVersion: v1
kind: Service
metadata: { name: pg-primary, namespace: patroni }
spec: { selector: { app: pg, role: master }, ports: [{ port: 5432 }] }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: pg-settings, namespace: patroni }
data:
  patroni.yml: |
    scope: pg
    kubernetes: { labels: { app: pg } }
    bootstrap:
      dcs: { ttl: 20, loop_wait: 2, retry_timeout: 5, postgresql: { use_pg_rewind: true } }
      initdb: [data-checksums, no-sync, { encoding: UTF8 }]
      pg_hba: ["host all all 0.0.0.0/0 md5", "host replication standby 0.0.0.0/0 md5"]
      post_init: psql -c "create table kv (key text primary key, value text)"
    postgresql:
      data_dir: /home/postgres/pgdata/data
      pgpass: /tmp/pgpass
      authentication: { superuser: { username: postgres, password: example }, replication: { username: standby, password: example } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: pg, namespace: patroni }
spec:
  serviceName: pg
  replicas: 2
  selector: { matchLabels: { app: pg, cluster-name: pg } }
  template:
    metadata: { labels: { app: pg, cluster-name: pg } }
    spec:
      serviceAccountName: pg
      terminationGracePeriodSeconds: 5
      securityContext: { runAsUser: 101, runAsGroup: 104, fsGroup: 104, fsGroupChangePolicy: OnRootMismatch }
      containers:
        - name: pg
          image: example/patroni:3
          args: [/etc/patroni/patroni.yml]
          ports: [{ containerPort: 8008 }, { containerPort: 5432 }]
          readinessProbe: { httpGet: { path: /readiness, port: 8008 }, periodSeconds: 2, timeoutSeconds: 5 }
          env:
            - { name: PATRONI_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: PATRONI_KUBERNETES_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: PATRONI_POSTGRESQL_LISTEN, value: "0.0.0.0:5432" }
            - { name: PATRONI_RESTAPI_LISTEN, value: "0.0.0.0:8008" }
            - { name: PATRONI_POSTGRESQL_CONNECT_ADDRESS, value: "$(POD_IP):5432" }
            - { name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: "$(POD_IP):8008" }
          volumeMounts: [{ name: data, mountPath: /home/postgres/pgdata }, { name: settings, mountPath: /etc/patroni }]
      volumes: [{ name: settings, configMap: { name: pg-settings } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
