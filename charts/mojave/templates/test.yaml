{{- include "common.init" . }}
{{- $url := print "http://" (include "common.name" (list $ "mojave-node:8545")) }}
{{ include "common.scriptTest" (dict "root" $ "command" "mojave-node" "repository" "coracle/mojave-node" "script" (include "common.evmTestScript" $) "args" (list $url)) }}
