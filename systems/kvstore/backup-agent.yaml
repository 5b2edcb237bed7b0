# The backup agent: it copies base backups and the log from the members to a bucket or folder.
# `coracle up kvstore --backup-to URL` installs it, with a ConfigMap and a Secret of its name. See docs/guides/backups.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  # It has no Role, since the agent does not use the Kubernetes API. Annotate it for your cloud's workload identity.
  name: kvstore-backup-agent
  namespace: kvstore
  labels:
    app: kvstore-backup-agent
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kvstore-backup-agent
  namespace: kvstore
  labels:
    app: kvstore-backup-agent
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app: kvstore-backup-agent
  template:
    metadata:
      # Not `app: kvstore`, because members find each other by that label.
      labels:
        app: kvstore-backup-agent
    spec:
      serviceAccountName: kvstore-backup-agent
      terminationGracePeriodSeconds: 30
      # By default, a pod stays on a dead node for five minutes. Nothing would be archived meanwhile.
      tolerations:
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 10 }
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 10 }
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: agent
          image: coracle/kvstore:0.4.0
          imagePullPolicy: IfNotPresent
          args: ["backups", "agent"]
          ports:
            - name: health
              containerPort: 8080
          envFrom:
            - configMapRef:
                name: kvstore-backup-agent
            - secretRef:
                name: kvstore-backup-agent
                optional: true
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            # Where the store runs, which tells a copy of it from the original.
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: CLUSTER_CA
              valueFrom:
                configMapKeyRef:
                  name: kube-root-ca.crt
                  key: ca.crt
                  optional: true
            - name: BACKUP_SCRATCH
              value: /scratch
            - name: KVSTORE_HOST
              value: kvstore-headless
            - name: KVSTORE_PORT
              value: "5555"
            # Both are read for each connection, so a new password or certificate needs no restart.
            - name: KVSTORE_PASSWORDS_FILE
              value: /auth/password
            - name: KVSTORE_TLS_DIR
              value: /tls
            # Members without data take a backup only from who knows their secret, and get it only if they know it too.
            - name: MEMBERS_SECRET_FILE
              value: /members/secret
          livenessProbe:
            httpGet:
              path: /healthz/live
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /healthz/ready
              port: health
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            # A restore replays the log in this pod, so it needs as much as a member.
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: scratch
              mountPath: /scratch
            - name: auth
              mountPath: /auth
              readOnly: true
            - name: tls
              mountPath: /tls
              readOnly: true
            - name: members
              mountPath: /members
              readOnly: true
      volumes:
        # Only used by verification and by restores into a running store, which need about three times the size of a base backup.
        - name: scratch
          emptyDir: {}
        - name: auth
          secret:
            secretName: kvstore-auth
            optional: true
        - name: tls
          secret:
            secretName: kvstore-tls
            optional: true
        - name: members
          secret:
            secretName: kvstore-members
            optional: true
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: kvstore-backup-agent
  namespace: kvstore
  labels:
    app: kvstore-backup-agent
spec:
  podSelector:
    matchLabels:
      app: kvstore-backup-agent
  policyTypes: ["Ingress", "Egress"]
  ingress:
    # Metrics and status.
    - ports:
        - port: 8080
          protocol: TCP
  egress:
    # The members, DNS and the bucket, which may have any address and port. If you know them, restrict this.
    - {}
