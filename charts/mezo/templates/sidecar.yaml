{{- include "common.init" . }}
{{- $optional := dict "coracle.dev/optional" "the chain goes on, and no coins come over from Ethereum" }}
{{- $secret := .Values.sidecar.existingSecret | default (include "common.name" (list $ "ethereum-sidecar-config")) }}
{{ include "common.secret" (dict "root" $ "name" "ethereum-sidecar-config") }}
{{- /* The first one pays withdrawals. The others only read, each for one validator, and don't get the mnemonic. */}}
{{- $sidecars := list (dict "suffix" "" "selector" (dict "type" "ethereum-sidecar") "keys" (list "mnemonic" "max-fee-gwei") "values" .Values.sidecar) }}
{{- if include "mezo.hasOwnSidecars" $ }}
  {{- $values := set (omit .Values.sidecar "service") "service" (dict "type" "ClusterIP") }}
  {{- range int .Values.validatorCount | until }}
    {{- $sidecars = append $sidecars (dict "suffix" (print "-" .) "selector" (dict "type" "deposit-sidecar" "id" (toString .)) "keys" list "values" $values) }}
  {{- end }}
{{- end }}
{{- range $sidecar := $sidecars }}
{{- $name := print "ethereum-sidecar" $sidecar.suffix }}
{{- $c := dict "root" $ "values" $sidecar.values "app" "mezo" "command" "mezod" "repository" "coracle/mezo"
  "selector" $sidecar.selector "annotations" (dict "checksum/secrets" (toJson $.Values.secrets | sha256sum)) }}
{{- include "common.component" $c }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "common.metadata" (dict "root" $ "name" $name "app" "mezo" "labels" $c.labels "annotations" $optional) | nindent 2 }}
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
            - name: MEZOD_ETHEREUM_SIDECAR_SERVER_ETHEREUM_NODE_ADDRESS
              valueFrom:
                secretKeyRef: { name: {{ quote $secret }}, key: ethereum-node-address{{ $sidecar.suffix }}, optional: false }
            {{- range concat (list "network" "bridge-address") $sidecar.keys }}
            - name: MEZOD_ETHEREUM_SIDECAR_SERVER_{{ upper . | replace "-" "_" }}
              valueFrom:
                secretKeyRef: { name: {{ quote $secret }}, key: {{ . }}, optional: true }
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
            timeoutSeconds: 5
            failureThreshold: 6
          {{- include "common.extraField" (list $c "volumeMounts" "extraVolumeMounts") | nindent 10 }}
        {{- include "common.list" $c.root.Values.extraContainers | nindent 8 }}
      {{- include "common.extraField" (list $c "volumes" "extraVolumes") | nindent 6 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" $name "app" "mezo" "labels" (merge dict $c.labels ($c.values.service.labels | default dict)) "annotations" (merge dict $optional ($c.values.service.annotations | default dict))) | nindent 2 }}
spec:
  {{- include "common.serviceSpec" $c.values.service | nindent 2 }}
  selector: {{ toJson $c.selector }}
  ports:
    - name: server
      port: 7500
      targetPort: server
      {{- include "common.nodePort" $c.values.service | nindent 6 }}
{{- end }}
