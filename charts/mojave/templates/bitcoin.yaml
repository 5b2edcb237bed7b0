{{- include "common.init" . }}
{{- if .Values.bitcoin.enabled }}
{{- $c := dict "root" $ "values" .Values.bitcoin "app" "bitcoin" "command" "blockchain" "repository" "coracle/blockchain" }}
{{- include "mojave.component" $c }}
{{- $optional := dict "coracle.dev/optional" "batches are not committed, and wait" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "bitcoin" "app" "bitcoin" "annotations" $optional "maxLength" 52) | nindent 2 }}
spec:
  serviceName: {{ include "common.name" (list $ "bitcoin") }}
  replicas: {{ int $c.values.replicaCount }}
  selector:
    matchLabels: {{ toJson $c.selector }}
  template:
    metadata:
      {{- include "common.podMetadata" $c | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      {{- include "common.componentPodSpec" $c | nindent 6 }}
      {{- include "common.extraField" (list $c "initContainers" "extraInitContainers") | nindent 6 }}
      containers:
        - name: bitcoin
          {{- include "common.mainContainer" $c | nindent 10 }}
          env:
            - { name: BLOCKCHAIN_NETWORK, value: regtest }
            - { name: NODE_IS_MINER, value: "yes" }
            - { name: TREE_DIR, value: /data/chain }
            - { name: WALLET_FILE, value: /data/wallets/wallets.dat }
            - { name: RPC_HOST, value: 0.0.0.0 }
            - { name: RPC_USER, value: {{ toJson $c.values.user }} }
            - name: RPC_PASSWORD
              valueFrom:
                secretKeyRef: { name: {{ include "mojave.bitcoinSecret" $ }}, key: password }
            {{- include "common.componentEnv" (list $c) | nindent 12 }}
          ports:
            - { name: rpc, containerPort: 18443 }
            - { name: health, containerPort: 9090 }
          readinessProbe:
            httpGet: { path: /healthz/ready, port: health }
            periodSeconds: 1
            failureThreshold: 12
          livenessProbe:
            httpGet: { path: /healthz/live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            {{- include "common.list" $c.root.Values.extraVolumeMounts | nindent 12 }}
        {{- include "common.list" $c.root.Values.extraContainers | nindent 8 }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- include "common.list" $c.root.Values.extraVolumes | nindent 8 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        labels: { app: {{ include "common.name" (list $ "bitcoin") }} }
      spec:
        {{- include "common.claimTemplateSpec" (dict "root" $c.root "set" (include "common.name" (list $ "bitcoin")) "claim" "data") | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "bitcoin" "app" "bitcoin" "labels" $c.values.service.labels "annotations" (merge dict $optional ($c.values.service.annotations | default dict))) | nindent 2 }}
spec:
  {{- include "common.serviceSpec" $c.values.service | nindent 2 }}
  selector: {{ toJson $c.selector }}
  ports:
    - name: rpc
      port: 18443
      targetPort: rpc
      {{- include "common.nodePort" $c.values.service | nindent 6 }}
{{- end }}
