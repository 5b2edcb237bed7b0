# The backup agent, for every variant in k8s/. It pulls base backups and the log from the members, and writes them to
# BACKUP_URL. `coracle up whitewater --backup-to URL` applies this file, with the ConfigMap and the Secret that
# docs/guides/backups.md describes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: whitewater-backup-agent
  namespace: default
  labels:
    app: whitewater-backup-agent
---
# It finds the members by their pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: whitewater-backup-agent
  namespace: default
  labels:
    app: whitewater-backup-agent
rules:
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["list"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: whitewater-backup-agent
  namespace: default
  labels:
    app: whitewater-backup-agent
subjects:
  - kind: ServiceAccount
    name: whitewater-backup-agent
    namespace: default
roleRef:
  kind: Role
  name: whitewater-backup-agent
  apiGroup: rbac.authorization.k8s.io
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: whitewater-backup-agent
  namespace: default
  labels:
    app: whitewater-backup-agent
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app: whitewater-backup-agent
  template:
    metadata:
      labels:
        app: whitewater-backup-agent
    spec:
      serviceAccountName: whitewater-backup-agent
      # Nothing is archived while its node is dead, so it moves soon.
      tolerations:
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 10 }
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 10 }
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: agent
          image: whitewater:0.4.0
          imagePullPolicy: IfNotPresent
          args: ["backups", "agent"]
          ports:
            - containerPort: 8080
              name: health
          envFrom:
            - configMapRef:
                name: whitewater-backup-agent
            - secretRef:
                name: whitewater-backup-agent
                optional: true
          env:
            # Where the store runs, which tells a copy of it from the original.
            - name: CLUSTER_CA
              valueFrom:
                configMapKeyRef:
                  name: kube-root-ca.crt
                  key: ca.crt
                  optional: true
            - name: BACKUP_SCRATCH
              value: /scratch
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # With this secret it needs no user, once authentication is on.
            - name: MEMBERS_SECRET_FILE
              value: /members/secret
            # Only read if the members' probes use HTTPS.
            - name: TLS_CA_FILE
              value: /members/ca.crt
          startupProbe:
            httpGet:
              path: /healthz/live
              port: health
            periodSeconds: 1
            failureThreshold: 120
          livenessProbe:
            httpGet:
              path: /healthz/live
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet:
              path: /healthz/ready
              port: health
            periodSeconds: 2
            timeoutSeconds: 3
          # Archiving streams. But to verify or restore, a second process holds the whole store, as a member does. So
          # keep the limit 512 MiB above the members'.
          resources:
            requests:
              cpu: 50m
              memory: 192Mi
            limits:
              cpu: "2"
              memory: 2560Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: scratch
              mountPath: /scratch
            - name: members
              mountPath: /members
              readOnly: true
      volumes:
        - name: scratch
          emptyDir: {}
        # Neither the members' private key nor an operator's password.
        - name: members
          secret:
            secretName: whitewater-members
            optional: true
            items:
              - { key: secret, path: secret }
              - { key: ca.crt, path: ca.crt }
---
# whitewater-netpol admits everyone to the members' port 8090. If you restrict that, admit this pod.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: whitewater-backup-agent
  namespace: default
  labels:
    app: whitewater-backup-agent
spec:
  podSelector:
    matchLabels:
      app: whitewater-backup-agent
  policyTypes: ["Ingress", "Egress"]
  ingress:
    - ports:
        - port: 8080
          protocol: TCP
  # The members, DNS, the Kubernetes API, and the bucket, which may have any address and port.
  egress:
    - {}
