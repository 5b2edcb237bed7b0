{{/* Takes a Service's values, and leaves out what Kubernetes refuses for its type. */}}
{{- define "common.serviceSpec" -}}
{{- $spec := dict "type" (.type | default "ClusterIP") }}
{{- $fields := list "clusterIP" "ipFamilyPolicy" "ipFamilies" }}
{{- if ne $spec.type "ClusterIP" }}{{ $fields = append $fields "externalTrafficPolicy" }}{{ end }}
{{- if eq $spec.type "LoadBalancer" }}
  {{- $fields = concat $fields (list "loadBalancerClass" "loadBalancerIP" "loadBalancerSourceRanges") }}
  {{- $spec = merge (pick . "allocateLoadBalancerNodePorts") $spec }}
{{- end }}
{{- range $field := $fields }}
  {{- with get $ $field }}{{ $_ := set $spec $field . }}{{ end }}
{{- end }}
{{- /* kube-proxy lets everybody in by an IP family that has no range. Clouds refuse ranges of a family that the Service lacks. */}}
{{- $ranges := $spec.loadBalancerSourceRanges }}
{{- if and $ranges (not (regexMatch ":|/0" (join "," $ranges))) (regexMatch "IPv6|RequireDualStack" (print .ipFamilies .ipFamilyPolicy)) }}
  {{- $_ := set $spec "loadBalancerSourceRanges" (append $ranges "fc00::/7") }}
{{- end }}
{{- toYaml $spec }}
{{- end }}

{{- define "common.nodePort" -}}
{{- if and .nodePort (ne (.type | default "ClusterIP") "ClusterIP") }}nodePort: {{ int .nodePort }}{{ end }}
{{- end }}

{{- define "common.dnsEgress" -}}
# DNS. OpenShift's listens on 5353 behind its Service.
- ports:
    - { port: 53, protocol: UDP }
    - { port: 53, protocol: TCP }
    - { port: 5353, protocol: UDP }
    - { port: 5353, protocol: TCP }
{{- end }}

{{- define "common.apiEgress" -}}
# The Kubernetes API. Its address depends on the cluster, but it has one of these ports.
- ports:
    - { port: 443, protocol: TCP }
    - { port: 6443, endPort: 6445, protocol: TCP }
    - { port: 8443, protocol: TCP }
    - { port: 16443, protocol: TCP }
{{- end }}
