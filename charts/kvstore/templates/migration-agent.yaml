{{- include "common.init" . }}
{{- if .Values.migration.existingSecret }}
{{- $name := include "common.name" (list . "kvstore-migration") }}
{{- $metadata := dict "root" . "name" "kvstore-migration" "app" "kvstore-migration" }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "common.metadata" $metadata | nindent 2 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      app: {{ $name }}
  template:
    metadata:
      {{- include "common.podMetadata" (dict "root" . "app" "kvstore-migration" "labels" (dict (print .Installation "-client") "true")) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      {{- include "common.podSpec" (dict "root" . "tolerations" (include "common.agentTolerations" . | fromYamlArray)) | nindent 6 }}
      containers:
        - name: agent
          {{- include "kvstore.container" . | nindent 10 }}
          args: [migrate, agent, --dir, /spool]
          env:
            {{- include "common.env" . | nindent 12 }}
            - { name: KVSTORE_HOST, value: {{ .Installation }}-master }
            - { name: KVSTORE_PORT, value: "{{ int .Values.service.port }}" }
            - { name: KVSTORE_PASSWORDS_FILE, value: /auth/password }
            - { name: KVSTORE_TLS_DIR, value: /tls }
            - { name: KVSTORE_SOURCE_DIR, value: /source }
          resources:
            {{- toYaml .Values.migration.resources | nindent 12 }}
          volumeMounts:
            - { name: spool, mountPath: /spool }
            - { name: source, mountPath: /source, readOnly: true }
            {{- include "kvstore.agentMounts" . | nindent 12 }}
      volumes:
        - { name: spool, emptyDir: {} }
        - name: source
          secret:
            secretName: {{ quote .Values.migration.existingSecret }}
        {{- include "kvstore.authVolume" . | nindent 8 }}
        {{- include "kvstore.tlsVolume" . | nindent 8 }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "common.metadata" $metadata | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      app: {{ $name }}
  policyTypes: [Ingress, Egress]
  # The source's nodes may have any address and port.
  egress:
    - {}
{{- end }}
{{- end }}
