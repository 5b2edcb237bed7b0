{{- include "common.init" . }}
{{- $policy := dict "externalTrafficPolicy" (include "kvstore.defaultTrafficPolicy" .) }}
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" . "name" "kvstore-headless" "app" "kvstore") | nindent 2 }}
spec:
  clusterIP: None
  # Members must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    app: {{ .Installation }}
  ports:
    - { name: client, port: 5555, targetPort: client }
    - { name: replication, port: 5556, targetPort: replication }
    - { name: health, port: 8080, targetPort: health }
    - { name: sentinel, port: 26379, targetPort: sentinel }
    - { name: bus, port: 5557, targetPort: bus }
{{- with merge (deepCopy .Values.service) $policy (dict "type" (include "kvstore.defaultServiceType" .)) }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "kvstore-master" "app" "kvstore" "labels" .labels "annotations" .annotations) | nindent 2 }}
spec:
  {{- include "common.serviceSpec" . | nindent 2 }}
  # The primary labels its own pod. Waiting for readiness would only add a pause.
  publishNotReadyAddresses: true
  selector:
    app: {{ $.Installation }}
    role: master
  ports:
    - name: client
      port: {{ .port }}
      targetPort: client
      {{- include "common.nodePort" . | nindent 6 }}
{{- end }}
{{- with merge (deepCopy .Values.sentinelService) (dict "externalTrafficPolicy" "Local") }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "kvstore-sentinel" "app" "kvstore" "labels" .labels "annotations" .annotations) | nindent 2 }}
spec:
  {{- include "common.serviceSpec" . | nindent 2 }}
  selector:
    app: {{ $.Installation }}
  ports:
    - name: sentinel
      port: {{ .port }}
      targetPort: sentinel
      {{- include "common.nodePort" . | nindent 6 }}
{{- end }}
{{- if ne (.Values.config.READ_FROM_REPLICA | default "never") "never" }}
{{- with merge (deepCopy .Values.readService) $policy }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "kvstore-read" "app" "kvstore" "labels" .labels "annotations" .annotations) | nindent 2 }}
spec:
  {{- include "common.serviceSpec" . | nindent 2 }}
  selector:
    app: {{ $.Installation }}
  ports:
    - name: client
      port: {{ .port }}
      targetPort: client
      {{- include "common.nodePort" . | nindent 6 }}
{{- end }}
{{- end }}
