/** The parts of a chart that configure the backup agent. They and the agent exist only if `backup.url` is set. */

export const backupValues = {
  url: "",
  schedule: "",
  retention: "",
  recipients: [],
  existingClaim: "",
  serviceAccountAnnotations: {},
};

export const backupNote = (system) =>
  [
    "url: s3://BUCKET/PREFIX, or file:///PATH with an existingClaim to mount there. Empty: no backup agent.",
    `recipients: age public keys. Put AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY into the Secret ${system}-backup-agent,`,
    "or use serviceAccountAnnotations for workload identity.",
  ].join("\n# ");

/** `helm upgrade --reuse-values` from an older chart has no `backup` at all. */
export const ifBackups = (text) => `{{- if (.Values.backup).url }}\n${text}{{- end }}\n`;

export const agentSettings = (
  name,
) => `{{- if ne (hasPrefix "file:" .Values.backup.url) (not (empty .Values.backup.existingClaim)) }}
{{- fail "A file:// backup.url needs backup.existingClaim, and a bucket takes none." }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: ${name}
  namespace: {{ toJson .Release.Namespace }}
  {{- with .Values.backup.existingClaim }}
  annotations:
    # coracle down spares this PVC, and coracle up mounts it again.
    coracle.dev/backup-claim: {{ quote . }}
  {{- end }}
data:
  BACKUP_URL: {{ toJson .Values.backup.url }}
  {{- with .Values.backup.schedule }}
  BACKUP_SCHEDULE: {{ quote . }}
  {{- end }}
  {{- with .Values.backup.retention }}
  BACKUP_RETENTION: {{ quote . }}
  {{- end }}
  {{- with .Values.backup.recipients }}
  BACKUP_RECIPIENTS: {{ join "," . | quote }}
  {{- end }}
`;

/** What becomes a value in the agent's objects, by kind. */
export const agentRows = {
  ServiceAccount({ template, object }) {
    template.setOptional(object.metadata, "annotations", ".Values.backup.serviceAccountAnnotations");
  },
  Deployment({ template, object }) {
    const { metadata, spec } = object.spec.template;
    // A changed setting restarts the agent.
    metadata.annotations ??= {};
    template.set(metadata.annotations, "checksum/settings", "toJson .Values.backup | sha256sum | quote");
    const claim = ".Values.backup.existingClaim";
    const withClaim = (fields) => `(ternary list (list (dict "name" "destination" ${fields})) (empty ${claim}))`;
    template.append(spec, "volumes", withClaim(`"persistentVolumeClaim" (dict "claimName" ${claim})`));
    template.append(spec.containers[0], "volumeMounts", withClaim(`"mountPath" (urlParse .Values.backup.url).path`));
  },
};
