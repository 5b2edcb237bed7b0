{{- include "common.init" . }}
{{- /* Logs in through the Service, and lists an empty prefix, which takes a majority. A standby would refuse that. */}}
{{- $check := ternary (list "get" "coracle/test" "--prefix" "--keys-only") (list "status") (empty .Values.standby.url) }}
{{- $endpoint := printf "%s-service:%v" .Installation .Values.httpService.port }}
{{ include "common.test" (dict "root" . "command" "whitewater" "repository" "whitewater"
  "args" (concat (list "--endpoint" $endpoint) $check)
  "env" (include "whitewater.testEnv" .)
  "volumeMounts" "- { name: members, mountPath: /members, readOnly: true }"
  "volumes" (include "whitewater.testVolumes" .)) }}

{{- define "whitewater.testEnv" -}}
- { name: MEMBERS_SECRET_FILE, value: /members/secret }
{{- range $name, $value := pick (include "whitewater.settings" . | fromYaml) "ROOT_PASSWORD_FILE" "TLS_CA_FILE" }}
- { name: {{ $name }}, value: {{ $value }} }
{{- end }}
{{- end }}

{{- define "whitewater.testVolumes" -}}
- name: members
  projected:
    sources:
      # An operator's login, if authentication was turned on by hand.
      - secret:
          name: {{ .Installation }}-members
          optional: true
          items:
            - { key: user, path: user }
            - { key: password, path: password }
      {{- include "whitewater.passwordSource" . | nindent 6 }}
      {{- include "whitewater.caSource" . | nindent 6 }}
{{- end }}
