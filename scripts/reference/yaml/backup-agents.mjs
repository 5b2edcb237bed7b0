/** How each system's backup agent differs from the template in backup-agent.mjs. */
import { range, resourceNames } from "./text.mjs";

const CHAIN = { copies: "the chain and the keys", reaches: "The Kubernetes API" };

const exec = (pods) => `
  - apiGroups: [""]
    resources: [pods/exec]
    verbs: [get, create]
    ${resourceNames(pods)}`;

const get = (resource, names) => `
  - apiGroups: [""]
    resources: [${resource}]
    verbs: [get]
    ${resourceNames(names)}`;

const withCopies = (secret, suffix) => [secret, ...range(5, (n) => `${secret}-${suffix}-${n + 1}`)];
const mezoValidators = range(10, (n) => `mezo-node-${n}`);
const mezoSecrets = [
  ...[...mezoValidators, "mezo-faucet"].flatMap((name) => withCopies(`${name}-keystore`, "replaced")),
  ...withCopies("ethereum-sidecar-config", "restored"),
];

export const AGENTS = {
  kvstore: {
    copies: "base backups and the log from the members",
    reaches: "The members",
    env: `
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: KVSTORE_HOST, value: kvstore-headless }
            - { name: KVSTORE_PORT, value: "5555" }
            # Both are read for each connection, so a new password or certificate needs no restart.
            - { name: KVSTORE_PASSWORDS_FILE, value: /auth/password }
            - { name: KVSTORE_TLS_DIR, value: /tls }
            # Members without data take a backup only from who knows their secret, and get it only if they know it too.
            - { name: MEMBERS_SECRET_FILE, value: /members/secret }`,
    resources: `
            requests: { cpu: 50m, memory: 128Mi }
            # A restore replays the log in this pod, so it needs as much as a member.
            limits: { memory: 1Gi }`,
    volumeMounts: `
            - { name: auth, mountPath: /auth, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true }
            - { name: members, mountPath: /members, readOnly: true }`,
    scratchNote:
      "For verification and restores into a running store, which need about three times a base backup's size.",
    volumes: `
        - { name: auth, secret: { secretName: kvstore-auth, optional: true } }
        - { name: tls, secret: { secretName: kvstore-tls, optional: true } }
        - { name: members, secret: { secretName: kvstore-members, optional: true } }`,
  },
  whitewater: {
    copies: "base backups and the log from the members",
    reaches: "The members, the Kubernetes API",
    rules: `
  # It finds the members by their pods, in every variant in k8s/.
  - { apiGroups: [""], resources: [pods], verbs: [list] }`,
    podSecurity: "fsGroupChangePolicy: OnRootMismatch",
    namespaceVariable: "NAMESPACE",
    env: `
            # With this secret it needs no user, once authentication is on.
            - { name: MEMBERS_SECRET_FILE, value: /members/secret }
            # Only read if the members' probes use HTTPS.
            - { name: TLS_CA_FILE, value: /members/ca.crt }`,
    startupProbe: `
          startupProbe:
            httpGet: { path: /healthz/live, port: health }
            periodSeconds: 1
            failureThreshold: 120`,
    livenessFailures: 3,
    readinessTimeoutSeconds: 3,
    resources: `
            requests: { cpu: 50m, memory: 192Mi }
            # Archiving streams. But to verify or restore, a second process holds the whole store, as a member does. So
            # keep the limit 512 MiB above the members'.
            limits: { cpu: "2", memory: 2560Mi }`,
    volumeMounts: `
            - { name: members, mountPath: /members, readOnly: true }`,
    scratchNote: "For verification and restores.",
    volumes: `
        # Neither the members' private key nor an operator's password.
        - name: members
          secret:
            secretName: whitewater-members
            optional: true
            items:
              - { key: secret, path: secret }
              - { key: ca.crt, path: ca.crt }`,
    policyNote: "# whitewater-netpol admits everyone to the members' port 8090. If you restrict that, admit this pod.",
  },
  blockchain: {
    ...CHAIN,
    rules: `
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list] }
  - { apiGroups: [""], resources: [pods, persistentvolumeclaims], verbs: [list] }
  # As many nodes as the autoscalers allow. With more, backups fail until you grant this for them too.
${exec([...range(5, (n) => `miner-${n}`), ...range(10, (n) => `webserver-${n}`)])}
  # For WALLET_PASSPHRASE.
${get("secrets", ["blockchain-secrets"])}`,
    env: `
            - { name: TMPDIR, value: /scratch }`,
    scratchNote: "Holds a backup, and the database in which its blocks are validated.",
  },
  mezo: {
    ...CHAIN,
    rules: `
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list] }
  - { apiGroups: [""], resources: [pods], verbs: [list] }
${exec(mezoValidators.map((name) => `${name}-0`))}
${get("configmaps", ["mezo-genesis-config", "mezo-node-config"])}
  # By name, because others may share the namespace: ten validators, faucet, sidecar, and the copies that restores keep.
  # If there may be more, backups fail and name the Secret. Grant it in a Role of your own.
${get("secrets", mezoSecrets)}`,
    scratchNote: "Holds one backup, until it is checked and uploaded.",
  },
  mojave: {
    ...CHAIN,
    copies: "the chain and the sequencers' key, but no signer's,",
    rules: `
  - { apiGroups: [""], resources: [pods], verbs: [list] }
  # Signers' pods must not be among these. Add names if you run more sequencers.
${exec(range(9, (n) => `mojave-sequencer-deployment-${n}`))}
  # The signers' public keys.
${get("configmaps", ["mojave-custody"])}`,
    tolerationSeconds: 15,
    scratchNote: "Holds one backup, until it is checked and uploaded.",
    policyNote: "# The signers' own policy keeps the agent out.",
  },
};
