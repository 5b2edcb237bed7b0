{{- include "common.init" . }}
{{- if .Values.startFromBackup.enabled }}
  {{- with include "kvstore.orphanedLeases" . }}{{ fail . }}{{ end }}
{{- end }}
{{ include "common.backupAgent" (dict "root" . "command" "kvstore" "repository" "coracle/kvstore"
  "env" (include "kvstore.agentEnv" .)
  "volumeMounts" (include "kvstore.agentMounts" .)
  "volumes" (print (include "kvstore.authVolume" .) "\n" (include "kvstore.tlsVolume" .))
  "rules" (include "kvstore.agentRules" .)) }}

{{- define "kvstore.agentEnv" -}}
- { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
- { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
- { name: KVSTORE_HOST, value: {{ .Installation }}-headless }
- { name: KVSTORE_PORT, value: "5555" }
- { name: KVSTORE_PASSWORDS_FILE, value: /auth/password }
- { name: KVSTORE_TLS_DIR, value: /tls }
{{ include "common.startFromBackupEnv" . }}
{{- end }}

{{- define "kvstore.agentMounts" -}}
- { name: auth, mountPath: /auth, readOnly: true }
- { name: tls, mountPath: /tls, readOnly: true }
{{- end }}

{{- define "kvstore.agentRules" -}}
{{- if .Values.startFromBackup.enabled -}}
# The Lease says whether the store still waits for its backup.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [{{ .Installation }}-leader]
  verbs: [get, patch]
{{- end }}
{{- end }}
