{{- include "common.init" . }}
{{- $chain := .Values.testChain }}
{{- /* Once there is a chain, nobody needs the right to create Secrets. */}}
{{- $genesis := lookup "v1" "ConfigMap" .Release.Namespace (print .Installation "-genesis-config") }}
{{- $draft := lookup "v1" "Secret" .Release.Namespace (print .Installation "-chain-draft") }}
{{- if and $chain.create (or $draft (not $genesis)) }}
{{- if not .Values.ethereum.enabled }}
  {{- fail "A test chain begins with coins that no deposit backs, so it needs the test Ethereum. Set testChain.create=false, and create the chain as the README says." }}
{{- end }}
{{- $args := list "testnet" "init-cluster" (print "--v=" (int .Values.validatorCount)) (print "--chain-id=" $chain.chainId) }}
{{- with $chain.hardfork }}{{ $args = append $args (print "--hardfork=" .) }}{{ end }}
{{ include "common.setupJob" (dict "root" $ "command" "mezod" "repository" "coracle/mezo" "args" $args "rules" (include "mezo.setupRules" $)) }}
{{- end }}

{{- define "mezo.setupRules" -}}
# `create` can't be limited to names. It changes nothing that exists.
- { apiGroups: [""], resources: [configmaps, secrets], verbs: [create] }
- { apiGroups: [""], resources: [secrets], verbs: [get, delete], resourceNames: [{{ .Installation }}-chain-draft] }
- apiGroups: [""]
  resources: [configmaps, secrets]
  verbs: [get]
  resourceNames:
    - {{ .Installation }}-genesis-config
    - {{ .Installation }}-node-config
    - {{ .Installation }}-faucet-keystore
    {{- range int .Values.validatorCount | until }}
    - {{ $.Installation }}-node-{{ . }}-keystore
    {{- end }}
{{- end }}
