/** systems/NAME/backup-agent.yaml. */
import { AGENTS } from "./backup-agents.mjs";
import { compact, GENERATED, head, role } from "./text.mjs";

const DEFAULTS = {
  tolerationSeconds: 10,
  podSecurity: "",
  namespaceVariable: "POD_NAMESPACE",
  env: "",
  startupProbe: "",
  livenessFailures: 6,
  readinessTimeoutSeconds: 5,
  resources: `
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 1Gi }`,
  volumeMounts: "",
  volumes: "",
  policyNote: "",
};

export function backupAgent({ system, namespace, image }) {
  const agent = { ...DEFAULTS, ...AGENTS[system] };
  const name = `${system}-backup-agent`;
  const object = { name, namespace };
  return compact(`
# ${GENERATED}/backup-agent.mjs.
# The backup agent: it copies ${agent.copies} to a bucket or folder.
# \`coracle up ${system} --backup-to URL\` installs it, with a ConfigMap and a Secret of its name.
# See docs/operate/back-up.md.
${head("v1", "ServiceAccount", object)}
${agent.rules ? `---${role(agent.rules, object)}` : WITHOUT_ROLE}
---
${head("apps/v1", "Deployment", object)}
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: ${name} }
  template:
    metadata:
      # Not the members' label, because they find each other by it.
      labels: { app: ${name} }
    spec:
      serviceAccountName: ${name}
      terminationGracePeriodSeconds: 30
      # By default, a pod stays on a dead node for five minutes. Nothing would be backed up meanwhile.
      tolerations:
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: ${agent.tolerationSeconds} }
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: ${agent.tolerationSeconds} }
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        ${agent.podSecurity}
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: agent
          image: ${image}
          imagePullPolicy: IfNotPresent
          args: ["backups", "agent"]
          ports:
            - { name: health, containerPort: 8080 }
          envFrom:
            - configMapRef: { name: ${name} }
            - secretRef: { name: ${name}, optional: true }
          env:
            # Where the store runs, which tells a copy of it from the original.
            - { name: ${agent.namespaceVariable}, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - name: CLUSTER_CA
              valueFrom:
                configMapKeyRef: { name: kube-root-ca.crt, key: ca.crt, optional: true }
            - { name: BACKUP_SCRATCH, value: /scratch }${agent.env}${agent.startupProbe}
          livenessProbe:
            httpGet: { path: /healthz/live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: ${agent.livenessFailures}
          readinessProbe:
            httpGet: { path: /healthz/ready, port: health }
            periodSeconds: 2
            timeoutSeconds: ${agent.readinessTimeoutSeconds}
          resources:${agent.resources}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - { name: scratch, mountPath: /scratch }${agent.volumeMounts}
      volumes:
        # ${agent.scratchNote}
        - { name: scratch, emptyDir: {} }${agent.volumes}
---
${agent.policyNote}
${head("networking.k8s.io/v1", "NetworkPolicy", object)}
spec:
  podSelector:
    matchLabels: { app: ${name} }
  policyTypes: ["Ingress", "Egress"]
  ingress:
    # Metrics and status.
    - ports:
        - { port: 8080, protocol: TCP }
  egress:
    # ${agent.reaches}, DNS and the bucket, which may have any address and port.
    # If you know them, restrict this.
    - {}`);
}

const WITHOUT_ROLE = `
# It has no Role, since the agent does not use the Kubernetes API. Annotate it for your cloud's workload identity.
automountServiceAccountToken: false`;
