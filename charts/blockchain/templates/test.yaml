{{- include "common.init" . }}
{{- $url := print "http://" (include "common.name" (list $ "webserver-service:8080")) }}
{{ include "common.scriptTest" (dict "root" $ "command" "blockchain" "repository" "blockchain-node" "script" (include "blockchain.testScript" $) "args" (list $url)) }}

{{- define "blockchain.testScript" -}}
for (const path of ["/api/health/ready", "/api/v1/blockchain"]) {
  const answer = await fetch(process.argv[1] + path, { signal: AbortSignal.timeout(30_000) });
  console.log(path, answer.status, await answer.text());
  if (!answer.ok) process.exit(1);
}
{{- end }}
