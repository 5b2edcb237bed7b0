{{- include "common.init" . }}
{{- if .Values.ethereum.enabled }}
{{- $c := dict "root" $ "values" .Values.ethereum "app" "mezo" "command" "mezod" "repository" "coracle/mezo" "selector" (dict "type" "ethereum") }}
{{- include "common.component" $c }}
{{- $optional := dict "coracle.dev/optional" "there is no Ethereum to lock tokens on" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "ethereum" "app" "mezo" "labels" $c.labels "annotations" $optional "maxLength" 52) | nindent 2 }}
spec:
  serviceName: {{ include "common.name" (list $ "ethereum") }}
  replicas: {{ int $c.values.replicaCount }}
  selector:
    matchLabels: {{ toJson $c.selector }}
  template:
    metadata:
      {{- include "common.podMetadata" $c | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      {{- include "common.componentPodSpec" $c | nindent 6 }}
      {{- include "common.extraField" (list $c "initContainers" "extraInitContainers") | nindent 6 }}
      containers:
        - name: ethereum
          {{- include "common.mainContainer" $c | nindent 10 }}
          args: [testnet, ethereum, --data-dir, /data, --address, "0.0.0.0:8545", --genesis, /genesis/genesis.json]
          env:
            {{- include "common.identityEnv" (list "POD_NAME") | nindent 12 }}
            {{- include "common.componentEnv" (list $c) | nindent 12 }}
          ports:
            - { name: json-rpc, containerPort: 8545 }
            - { name: health, containerPort: 8080 }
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
            - { name: genesis, mountPath: /genesis, readOnly: true }
            {{- include "common.list" $c.root.Values.extraVolumeMounts | nindent 12 }}
        {{- include "common.list" $c.root.Values.extraContainers | nindent 8 }}
      volumes:
        # The bridge's contract must know the chain's validators.
        - name: genesis
          configMap: { name: {{ include "common.name" (list $ "mezo-genesis-config") }} }
        {{- include "common.list" $c.root.Values.extraVolumes | nindent 8 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        {{- include "common.claimTemplateSpec" (dict "root" $c.root "set" (include "common.name" (list $ "ethereum")) "claim" "data") | nindent 8 }}
{{- /* It keeps the client's address, by which the node refuses public ones. */}}
{{- $_ := merge $c.values.service (dict "externalTrafficPolicy" "Local") }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "ethereum" "app" "mezo" "labels" (merge dict $c.labels ($c.values.service.labels | default dict)) "annotations" (merge dict $optional ($c.values.service.annotations | default dict))) | nindent 2 }}
spec:
  {{- include "common.publicServiceSpec" (list $ "ethereum" $c.values.service) | nindent 2 }}
  selector: {{ toJson $c.selector }}
  ports:
    - name: json-rpc
      port: 8545
      targetPort: json-rpc
      {{- include "common.nodePort" $c.values.service | nindent 6 }}
{{- end }}
