{{- include "common.init" . }}
{{- $c := dict "root" $ "values" .Values.miner "app" "miner" "command" "blockchain" "repository" "blockchain-node" }}
{{- include "blockchain.component" $c }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "miner" "app" "miner") | nindent 2 }}
automountServiceAccountToken: false
---
{{ include "common.renamingNote" $ }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "miner" "app" "miner" "labels" $c.labels "maxLength" 52) | nindent 2 }}
spec:
  serviceName: {{ include "common.name" (list $ "miner-headless") }}
  {{- include "blockchain.replicas" $c | nindent 2 }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ toJson $c.selector }}
  template:
    metadata:
      {{- include "common.podMetadata" $c | nindent 6 }}
    spec:
      serviceAccountName: {{ include "common.name" (list $ "miner") }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      {{- include "common.componentPodSpec" $c | nindent 6 }}
      {{- include "common.extraField" (list $c "initContainers" "extraInitContainers") | nindent 6 }}
      containers:
        - name: blockchain-node
          {{- include "common.mainContainer" $c | nindent 10 }}
          ports:
            - { name: p2p, containerPort: 2001 }
            - { name: health, containerPort: 9090 }
          envFrom:
            - configMapRef: { name: {{ include "common.name" (list $ "blockchain-config") }} }
          env:
            {{- include "blockchain.env" $c | nindent 12 }}
          startupProbe:
            tcpSocket: { port: 2001 }
            periodSeconds: 1
            failureThreshold: 300
          livenessProbe:
            tcpSocket: { port: 2001 }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: { path: /healthz/ready, port: health }
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          volumeMounts:
            - { name: miner-data, mountPath: /app/data }
            - { name: miner-wallets, mountPath: /app/wallets }
            - { name: tmp, mountPath: /tmp }
            - { name: witness-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
            {{- include "common.list" $c.root.Values.extraVolumeMounts | nindent 12 }}
        {{- include "common.list" $c.root.Values.extraContainers | nindent 8 }}
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: witness-token
          secret: { secretName: {{ $.Installation }}-witness, optional: true }
        {{- include "common.list" $c.root.Values.extraVolumes | nindent 8 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: miner-data
      spec:
        {{- include "common.claimTemplateSpec" (dict "root" $c.root "set" (include "common.name" (list $ "miner")) "claim" "miner-data") | nindent 8 }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: miner-wallets
      spec:
        {{- include "common.claimTemplateSpec" (dict "root" $c.root "set" (include "common.name" (list $ "miner")) "claim" "miner-wallets" "key" "walletsSize") | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "miner-headless" "app" "miner" "labels" (dict "service-type" "headless")) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ toJson $c.selector }}
  ports:
    - { name: p2p, port: 2001, targetPort: p2p }
    - { name: health, port: 9090, targetPort: health }
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "miner-service" "app" "miner" "labels" $c.values.service.labels "annotations" $c.values.service.annotations) | nindent 2 }}
spec:
  {{- include "common.serviceSpec" $c.values.service | nindent 2 }}
  sessionAffinity: ClientIP
  sessionAffinityConfig:
    clientIP: { timeoutSeconds: 10800 }
  selector: {{ toJson $c.selector }}
  ports:
    - name: p2p
      port: 2001
      targetPort: p2p
      {{- include "common.nodePort" $c.values.service | nindent 6 }}
---
{{ include "common.componentBudget" (list $c "miner-pdb") }}
