{{- include "common.init" . }}
{{- if or .Values.startFromBackup.enabled .Values.standby.url }}
  {{- with include "kvstore.orphanedLeases" . }}{{ fail . }}{{ end }}
{{- end }}
{{ include "common.backupAgent" (dict "root" . "command" "kvstore" "repository" "coracle/kvstore"
  "env" (include "kvstore.agentEnv" .)
  "volumeMounts" (include "kvstore.agentMounts" .)
  "volumes" (print (include "kvstore.authVolume" .) "\n" (include "kvstore.tlsVolume" .) "\n" (include "kvstore.membersVolume" .))
  "rules" (include "kvstore.agentRules" .)) }}

{{- define "kvstore.agentEnv" -}}
- { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
- { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
- { name: KVSTORE_HOST, value: {{ .Installation }}-headless }
- { name: KVSTORE_PORT, value: "5555" }
- { name: KVSTORE_PASSWORDS_FILE, value: /auth/password }
- { name: KVSTORE_TLS_DIR, value: /tls }
- { name: MEMBERS_SECRET_FILE, value: /members/secret }
{{ include "common.startFromBackupEnv" . }}
{{ include "common.standbyEnv" . }}
{{- end }}

{{- define "kvstore.agentMounts" -}}
- { name: auth, mountPath: /auth, readOnly: true }
- { name: tls, mountPath: /tls, readOnly: true }
- { name: members, mountPath: /members, readOnly: true }
{{- end }}

{{- define "kvstore.membersVolume" -}}
- { name: members, secret: { secretName: {{ .Installation }}-members, optional: true } }
{{- end }}

{{- define "kvstore.agentRules" -}}
{{- if or .Values.startFromBackup.enabled .Values.standby.url -}}
# The Lease says whether the store still waits for its backup.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [{{ .Installation }}-leader]
  verbs: [get, patch]
{{- end }}
{{- end }}
