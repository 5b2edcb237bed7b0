{{- include "common.init" . }}
{{ include "common.backupAgent" (dict "root" . "command" "whitewater" "repository" "whitewater"
  "env" (include "whitewater.agentEnv" .)
  "volumeMounts" "- { name: members, mountPath: /members, readOnly: true }"
  "volumes" (include "whitewater.agentVolumes" .)
  "rules" `- { apiGroups: [""], resources: [pods], verbs: [list] }`) }}

{{- define "whitewater.agentEnv" -}}
- { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
- { name: LABEL_SELECTOR, value: app={{ .Installation }} }
- { name: MEMBERS_SECRET_FILE, value: /members/secret }
- { name: TLS_CA_FILE, value: /members/ca.crt }
{{ include "common.startFromBackupEnv" . }}
{{ include "common.standbyEnv" . }}
{{- end }}

{{- define "whitewater.agentVolumes" -}}
# Neither the members' private key nor a password.
- name: members
  projected:
    sources:
      - secret:
          name: {{ .Installation }}-members
          optional: true
          items:
            - { key: secret, path: secret }
      {{- include "whitewater.caSource" . | nindent 6 }}
{{- end }}
