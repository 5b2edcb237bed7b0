{{- include "common.init" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "blockchain-config" "app" "blockchain" "labels" (dict "component" "config")) | nindent 2 }}
data:
  {{- include "blockchain.settings" $ | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "rate-limit-settings" "app" "blockchain" "labels" (dict "component" "rate-limit")) | nindent 2 }}
data:
  Settings.toml: {{ include "blockchain.rateLimits" $ | toJson }}
{{- $auth := .Values.auth }}
{{- $given := dict "BITCOIN_API_ADMIN_KEY" $auth.adminKey "BITCOIN_API_WALLET_KEY" $auth.walletKey "WALLET_PASSPHRASE" $auth.walletPassphrase }}
{{- if not $auth.existingSecret }}
---
{{ include "common.secret" (dict "root" $ "name" "blockchain-secrets" "app" "blockchain" "values" $given "isDeclared" true) }}
{{- else if values $given | compact }}
  {{- fail "With auth.existingSecret, the other values of auth would have no effect. Put them into that Secret." }}
{{- end }}
