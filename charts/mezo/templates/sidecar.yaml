{{- include "common.init" . }}
{{- $c := dict "root" $ "values" .Values.sidecar "app" "mezo" "command" "mezod" "repository" "coracle/mezo"
  "selector" (dict "type" "ethereum-sidecar") "annotations" (dict "checksum/secrets" (toJson .Values.secrets | sha256sum)) }}
{{- include "common.component" $c }}
{{- $optional := dict "coracle.dev/optional" "the chain goes on, and no coins come over from Ethereum" }}
{{- $secret := $c.values.existingSecret | default (include "common.name" (list $ "ethereum-sidecar-config")) }}
{{ include "common.secret" (dict "root" $ "name" "ethereum-sidecar-config") }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "ethereum-sidecar" "app" "mezo" "labels" $c.labels "annotations" $optional) | nindent 2 }}
spec:
  replicas: {{ int $c.values.replicaCount }}
  selector:
    matchLabels: {{ toJson $c.selector }}
  template:
    metadata:
      {{- include "common.podMetadata" $c | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      {{- include "common.componentPodSpec" $c | nindent 6 }}
      {{- include "common.extraField" (list $c "initContainers" "extraInitContainers") | nindent 6 }}
      containers:
        - name: ethereum-sidecar
          {{- include "common.mainContainer" $c | nindent 10 }}
          args: [ethereum-sidecar]
          env:
            {{- range list "ethereum-node-address" "network" "bridge-address" "mnemonic" "max-fee-gwei" }}
            - name: MEZOD_ETHEREUM_SIDECAR_SERVER_{{ upper . | replace "-" "_" }}
              valueFrom:
                secretKeyRef: { name: {{ quote $secret }}, key: {{ . }}, optional: {{ ne . "ethereum-node-address" }} }
            {{- end }}
            {{- include "common.componentEnv" (list $c) | nindent 12 }}
          ports:
            - { name: server, containerPort: 7500 }
            - { name: health, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /healthz/ready, port: health }
            periodSeconds: 1
            failureThreshold: 12
          livenessProbe:
            httpGet: { path: /healthz/live, port: health }
            periodSeconds: 10
            failureThreshold: 6
          {{- include "common.extraField" (list $c "volumeMounts" "extraVolumeMounts") | nindent 10 }}
        {{- include "common.list" $c.root.Values.extraContainers | nindent 8 }}
      {{- include "common.extraField" (list $c "volumes" "extraVolumes") | nindent 6 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "ethereum-sidecar" "app" "mezo" "labels" (merge dict $c.labels ($c.values.service.labels | default dict)) "annotations" (merge dict $optional ($c.values.service.annotations | default dict))) | nindent 2 }}
spec:
  {{- include "common.serviceSpec" $c.values.service | nindent 2 }}
  selector: {{ toJson $c.selector }}
  ports:
    - name: server
      port: 7500
      targetPort: server
      {{- include "common.nodePort" $c.values.service | nindent 6 }}
