/** What containers get from the kubelet: their command, variables, user and files, and how their ends are told. */
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { hasEnded, isRunning, podSpec, script } from "./objects.ts";
import { call, hasContainers, must, namespace, useServer, waitFor } from "./server.ts";

useServer("auto");

const main = (fields: ApiObject, spec: ApiObject = {}) =>
  podSpec({ image: "busybox:1.36", ...fields }, { restartPolicy: "Never", ...spec });
const variable = (name: string, valueFrom: ApiObject) => ({ name, valueFrom });
const field = (name: string, fieldPath: string) => variable(name, { fieldRef: { fieldPath } });
const resource = (name: string, path: string) => variable(name, { resourceFieldRef: { resource: path } });
const printed = (env: readonly ApiObject[], fields: ApiObject = {}) => main({ command: ["env"], env, ...fields });
const resources = { requests: { cpu: "250m", memory: "32Mi" }, limits: { cpu: "1250m", memory: "64Mi" } };

/** Creates a pod, waits for its end, and returns it with its output. */
async function ended(spec: ApiObject, space?: string) {
  const pods = `/api/v1/namespaces/${space ?? (await namespace())}/pods`;
  await must("POST", pods, { metadata: { name: "walked" }, spec });
  const pod = await waitFor(`${pods}/walked`, hasEnded, 30_000);
  return { pod, text: (await call("GET", `${pods}/walked/log?container=main`)).text, path: `${pods}/walked` };
}

/** The title, the pod, and what it prints. */
const outputs: readonly (readonly [string, ApiObject, RegExp])[] = [
  ["Containers, with command", main({ command: ["echo", "from command"] }), /^from command$/m],
  ["Containers, with command and arguments", main({ command: ["echo"], args: ["from", "args"] }), /^from args$/m],
  [
    "Containers, with arguments",
    main({ args: ["echo", "by the default entry point"] }),
    /^by the default entry point$/m,
  ],
  [
    "Environment variables, expansion",
    printed([
      { name: "FOO", value: "foo-value" },
      { name: "BAR", value: "bar-value" },
      { name: "FOOBAR", value: "$(FOO);;$(BAR)" },
    ]),
    /^FOOBAR=foo-value;;bar-value$/m,
  ],
  [
    "Environment variables, command expansion",
    main({ env: [{ name: "A", value: "value" }], command: ["sh", "-c", "A='wrong' echo \"$(A)\""] }),
    /^value$/m,
  ],
  [
    "Environment variables, command argument expansion",
    main({ env: [{ name: "A", value: "value" }], command: ["sh", "-c"], args: ["A='wrong' echo \"$(A)\""] }),
    /^value$/m,
  ],
  [
    "DownwardAPI, environment for name, namespace and ip",
    printed([field("NAME", "metadata.name"), field("SPACE", "metadata.namespace"), field("IP", "status.podIP")]),
    /(?=.*^NAME=walked$)(?=.*^SPACE=walk-)(?=.*^IP=127\.)/ms,
  ],
  ["DownwardAPI, environment for host ip", printed([field("IP", "status.hostIP")]), /^IP=(\d+\.){3}\d+$/m],
  ["DownwardAPI, environment for hostIPs", printed([field("IPS", "status.hostIPs")]), /^IPS=(\d+\.){3}\d+$/m],
  ["DownwardAPI, environment for Pod UID", printed([field("ID", "metadata.uid")]), /^ID=[0-9a-f-]{36}$/m],
  [
    "DownwardAPI, environment for CPU and memory limits and requests",
    printed(
      [
        resource("CPU_LIMIT", "limits.cpu"),
        resource("MEMORY_LIMIT", "limits.memory"),
        resource("CPU_REQUEST", "requests.cpu"),
        resource("MEMORY_REQUEST", "requests.memory"),
      ],
      { resources },
    ),
    /(?=.*^CPU_LIMIT=2$)(?=.*^MEMORY_LIMIT=67108864$)(?=.*^CPU_REQUEST=1$)(?=.*^MEMORY_REQUEST=33554432$)/ms,
  ],
  [
    "DownwardAPI, environment for default CPU and memory limits and requests",
    printed([resource("CPU_LIMIT", "limits.cpu"), resource("MEMORY_LIMIT", "limits.memory")]),
    /(?=.*^CPU_LIMIT=[1-9]\d*$)(?=.*^MEMORY_LIMIT=[1-9]\d*$)/ms,
  ],
  [
    "Kubelet, log output, default",
    script("echo to stdout; echo to stderr >&2"),
    /(?=.*^to stdout$)(?=.*^to stderr$)/ms,
  ],
  [
    "Kubelet, hostAliases",
    script("cat /etc/hosts", { hostAliases: [{ ip: "123.45.67.89", hostnames: ["foo", "bar"] }] }),
    /^123\.45\.67\.89\s+foo\s+bar$/m,
  ],
  ["Kubelet, managed etc hosts", script("cat /etc/hosts"), /^# Kubernetes-managed hosts file/m],
  [
    "Kubelet, pod with read only root file system",
    main({
      command: ["sh", "-c", "echo test > /file || echo refused"],
      securityContext: { readOnlyRootFilesystem: true },
    }),
    /^refused$/m,
  ],
  [
    "Security Context, readOnlyRootFilesystem=false.",
    main({
      command: ["sh", "-c", "echo checked > /file; cat /file"],
      securityContext: { readOnlyRootFilesystem: false },
    }),
    /^checked$/m,
  ],
  [
    "Security Context, runAsUser=65534",
    main({ command: ["id", "-u"], securityContext: { runAsUser: 65534 } }),
    /^65534$/m,
  ],
  [
    "Security Context, test RunAsGroup at container level",
    main({ command: ["sh", "-c", "id -u; id -g"], securityContext: { runAsUser: 1001, runAsGroup: 2002 } }),
    /^1001\n2002$/m,
  ],
  [
    "Security Context, test RunAsGroup at pod level",
    script("id -u; id -g", { securityContext: { runAsUser: 1001, runAsGroup: 2002 } }),
    /^1001\n2002$/m,
  ],
  [
    "Security Context, allowPrivilegeEscalation=false.",
    main({ command: ["id", "-u"], securityContext: { runAsUser: 1000, allowPrivilegeEscalation: false } }),
    /^1000$/m,
  ],
];

describe.skipIf(!hasContainers)("Output of containers", () => {
  it.each(outputs)("%s", async (_, spec, expected) => {
    expect((await ended(spec)).text).toMatch(expected);
  });

  it.each([
    [
      "ConfigMap",
      "configmaps",
      "configMapKeyRef",
      "configMapRef",
      { data: { "data-1": "value-1", DATA_2: "value-2" } },
    ],
    ["Secrets", "secrets", "secretKeyRef", "secretRef", { stringData: { "data-1": "value-1", DATA_2: "value-2" } }],
  ])("%s, from environment field, variables, and with various prefixes", async (_, plural, keyRef, ref, fields) => {
    const space = await namespace();
    await must("POST", `/api/v1/namespaces/${space}/${plural}`, { metadata: { name: "source" }, ...fields });
    const from = (prefix: string) => ({ prefix, [ref]: { name: "source" } });
    const env = [variable("ONE", { [keyRef]: { name: "source", key: "data-1" } })];
    const { text } = await ended(printed(env, { envFrom: [from(""), from("p-"), from("1."), from("$_-")] }), space);
    for (const line of ["ONE=value-1", "data-1=value-1", "p-DATA_2=value-2", "1.data-1=value-1", "$_-DATA_2=value-2"])
      expect(text.split("\n")).toContain(line);
  });

  it("Pods, service environment variables", async () => {
    const space = await namespace();
    const spec = { ports: [{ port: 8765, targetPort: 8080 }] };
    await must("POST", `/api/v1/namespaces/${space}/services`, { metadata: { name: "fooservice" }, spec });
    const { text } = await ended(printed([]), space);
    for (const name of [
      "SERVICE_HOST",
      "SERVICE_PORT",
      "PORT",
      "PORT_8765_TCP_PORT",
      "PORT_8765_TCP_PROTO",
      "PORT_8765_TCP",
      "PORT_8765_TCP_ADDR",
    ])
      expect(text).toMatch(new RegExp(`^FOOSERVICE_${name}=.`, "m"));
  });
});

/** The title, the container, and the message of its end. */
const messages: readonly (readonly [string, ApiObject, string])[] = [
  [
    "from log output of succeeding container",
    { command: ["sh", "-c", "echo DONE"], terminationMessagePolicy: "FallbackToLogsOnError" },
    "",
  ],
  [
    "from file of succeeding container",
    {
      command: ["sh", "-c", "printf OK > /dev/termination-log"],
      terminationMessagePolicy: "FallbackToLogsOnError",
    },
    "OK",
  ],
  [
    "from container's log output of failing container",
    { command: ["sh", "-c", "printf DONE; exit 1"], terminationMessagePolicy: "FallbackToLogsOnError" },
    "DONE",
  ],
  [
    "non-root user and non-default path",
    {
      command: ["sh", "-c", "printf DONE > /dev/termination-custom-log"],
      terminationMessagePath: "/dev/termination-custom-log",
      securityContext: { runAsUser: 1000 },
    },
    "DONE",
  ],
];

const stateOf = ({ status }: ApiObject): ApiObject => status?.containerStatuses?.[0]?.state ?? {};

describe.skipIf(!hasContainers)("Ends of containers", () => {
  it.each(messages)("Container Runtime, TerminationMessage, %s", async (_, container, message) => {
    const { pod } = await ended(main(container));
    expect(stateOf(pod).terminated.message ?? "").toBe(message);
  });

  it("Kubelet, failed pod, terminated reason and delete", async () => {
    const { pod, path } = await ended(main({ command: ["false"] }));
    expect(stateOf(pod).terminated).toMatchObject({ reason: "Error", exitCode: 1 });
    await must("DELETE", path);
    await eventually(
      () => call("GET", path),
      ({ status }) => status === 404,
    );
  });

  /** The policy, the exit code of the first run, the phase in the end, and how often it restarts. */
  it.each([
    ["Always", 1, "Running", 1],
    ["OnFailure", 1, "Succeeded", 1],
    ["Never", 1, "Failed", 0],
  ])("Container Runtime, Restart Policy, Pod Phases: %s", async (restartPolicy, code, phase, restarts) => {
    const end = restartPolicy === "Always" ? "sleep 1000" : "exit 0";
    const text = `[ -e /v/again ] && ${end}; touch /v/again; exit ${code}`;
    const path = `/api/v1/namespaces/${await namespace()}/pods`;
    const volumes = [{ name: "v", emptyDir: {} }];
    const container = { command: ["sh", "-c", text], volumeMounts: [{ name: "v", mountPath: "/v" }] };
    await must("POST", path, { metadata: { name: "walked" }, spec: main(container, { restartPolicy, volumes }) });
    await waitFor(
      `${path}/walked`,
      ({ status }) => status?.phase === phase && status.containerStatuses[0].restartCount === restarts,
    );
  });
});

describe.skipIf(!hasContainers)("InitContainer", () => {
  const init = (name: string, ...command: string[]) => ({ name, image: "busybox:1.36", command });
  const start = async (restartPolicy: string, first: string, command: readonly string[]) => {
    const path = `/api/v1/namespaces/${await namespace()}/pods`;
    const initContainers = [init("init1", first), init("init2", "true")];
    await must("POST", path, {
      metadata: { name: "walked" },
      spec: main({ command }, { restartPolicy, initContainers }),
    });
    return (fits: (pod: ApiObject) => boolean) => waitFor(`${path}/walked`, fits, 30_000);
  };

  it("init-container-starts-app-restartnever-pod", async () => {
    const pod = await (await start("Never", "true", ["true"]))(({ status }) => status?.phase === "Succeeded");
    expect(pod.status.initContainerStatuses.map(({ state }: ApiObject) => state.terminated.exitCode)).toEqual([0, 0]);
  });
  it("init-container-starts-app-restartalways-pod", async () => {
    const pod = await (await start("Always", "true", ["sleep", "1000"]))(isRunning);
    expect(pod.status.initContainerStatuses.every(({ ready }: ApiObject) => ready)).toBe(true);
  });
  it("init-container-fails-stops-app-restartalways-pod", async () => {
    const again = ({ status }: ApiObject) => status?.initContainerStatuses?.[0]?.restartCount >= 3;
    const pod = await (await start("Always", "false", ["true"]))(again);
    expect([pod.status.phase, stateOf(pod).waiting?.reason]).toEqual(["Pending", "PodInitializing"]);
  });
  it("init-container-fails-stops-app-restartnever-pod", async () => {
    const pod = await (await start("Never", "false", ["true"]))(({ status }) => status?.phase === "Failed");
    expect(stateOf(pod).waiting?.reason).toBe("PodInitializing");
  });
});
