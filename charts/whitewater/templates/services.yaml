{{- include "common.init" . }}
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" . "name" "whitewater-headless" "app" "whitewater") | nindent 2 }}
spec:
  clusterIP: None
  # Members must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    app: {{ .Installation }}
  ports:
    - { name: raft, port: 8090, appProtocol: tcp }
    - { name: etcd, port: 2379, appProtocol: tcp }
{{- range list
  (dict "name" "whitewater-etcd" "values" .Values.service "port" (dict "name" "etcd" "targetPort" "etcd"))
  (dict "name" "whitewater-service" "values" .Values.httpService "port" (dict "targetPort" 8090))
  (dict "name" "whitewater-members" "values" .Values.membersService "port" (dict "name" "raft" "targetPort" "raft")) }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" .name "app" "whitewater" "labels" .values.labels "annotations" .values.annotations) | nindent 2 }}
spec:
  {{- /* Without authentication the server refuses public addresses, which it sees only with Local. */}}
  {{- include "common.serviceSpec" (merge (deepCopy .values) (dict "externalTrafficPolicy" "Local")) | nindent 2 }}
  {{- if eq .name "whitewater-members" }}
  publishNotReadyAddresses: true
  {{- end }}
  selector:
    app: {{ $.Installation }}
  ports:
    - port: {{ .values.port }}
      appProtocol: tcp
      {{- toYaml .port | nindent 6 }}
      {{- include "common.nodePort" .values | nindent 6 }}
{{- end }}
