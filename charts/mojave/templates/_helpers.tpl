{{- define "mojave.bitcoinSecret" -}}
{{- .Values.bitcoin.existingSecret | default (include "common.name" (list $ "bitcoin-rpc")) | quote }}
{{- end }}

{{/* Takes a component. A pod waits for the password: it reads it only once, and the setup Job may be late. */}}
{{- define "mojave.bitcoinEnv" -}}
{{- $bitcoin := .root.Values.bitcoin }}
{{- if eq $bitcoin.enabled (not (empty $bitcoin.url)) }}
  {{- fail "For your own Bitcoin node, set both bitcoin.url and bitcoin.enabled=false." }}
{{- end -}}
- { name: BITCOIN_URL, value: {{ $bitcoin.url | default (print "http://" (include "common.name" (list .root "bitcoin:18443"))) | toJson }} }
- { name: BITCOIN_USER, value: {{ toJson $bitcoin.user }} }
- name: BITCOIN_PASSWORD
  valueFrom:
    secretKeyRef: { name: {{ include "mojave.bitcoinSecret" .root }}, key: password, optional: {{ not (or $bitcoin.enabled $bitcoin.existingSecret) }} }
{{- end }}

{{/* For the NetworkPolicies, if bitcoin.url has none of the usual ports. */}}
{{- define "mojave.otherBitcoinPort" -}}
{{- with .Values.bitcoin.url }}
  {{- $url := urlParse . }}
  {{- $port := regexFind ":[0-9]+$" $url.host | trimPrefix ":" | default (ternary "443" "80" (eq $url.scheme "https")) }}
  {{- if not (has $port (list "18443" "8332")) }}- { port: {{ $port }} }{{ end }}
{{- end }}
{{- end }}

{{- define "mojave.tokenEnv" -}}
{{- $secret := .Values.signer.existingSecret | default (include "common.name" (list $ "mojave-signer-token")) -}}
- name: SIGNER_TOKEN
  valueFrom:
    secretKeyRef: { name: {{ quote $secret }}, key: token }
{{- end }}

{{/* Completes a component whose pods must restart when a password in the values changes. */}}
{{- define "mojave.component" -}}
{{- $values := .root.Values }}
{{- $given := list $values.bitcoin.password $values.signer.token (omit ($values.secrets | default dict) "sequencer-secrets") }}
{{- $annotations := dict "checksum/secrets" (toJson $given | sha256sum) "kubectl.kubernetes.io/default-container" .app }}
{{- include "common.component" (set . "annotations" (merge $annotations (.annotations | default dict))) }}
{{- end }}

{{/* Leaves room for `kubectl scale`. */}}
{{- define "mojave.sequencerPods" -}}
{{- range max 9 .Values.sequencer.replicaCount | int | until }}
- {{ include "common.name" (list $ "mojave-sequencer-deployment") }}-{{ . }}
{{- end }}
{{- end }}
