{{- include "common.init" . }}
{{- $url := print "http://" (include "common.name" (list $ "mezo-rpc:8545")) }}
{{ include "common.scriptTest" (dict "root" $ "command" "mezod" "repository" "coracle/mezo" "script" (include "common.evmTestScript" $) "args" (list $url)) }}
