import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { Pod } from "kubernetes-types/core/v1.js";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { configMap } from "../machinery/support.ts";
import { type Fixture, isolationLevels, isReady, openFixture, phaseIs, sh } from "./cluster-fixture.ts";

const statusOf = (pod: Pod | undefined, index = 0) => pod?.status?.containerStatuses?.[index];
const forever = "trap 'exit 0' TERM; while :; do sleep 0.05; done";
/** A pod is ready before its shell has set a trap, so this script says when it has. */
const onTerm = (action: string) => `trap '${action}' TERM; echo trapped; while :; do sleep 0.05; done`;

describe.each(isolationLevels)("the kubelet with isolation %s", (isolation) => {
  // Defines a test for one isolation level. It does not exist at the other level, so it is not reported as skipped
  // there.
  const only = (level: string) => (name: string, run: () => Promise<void>) => isolation === level && it(name, run);
  const withNamespaces = only("namespaces");
  const withPlain = only("plain");
  let fixture: Fixture;
  beforeAll(async () => {
    fixture = await openFixture(isolation);
  });
  afterAll(() => fixture.close());

  const removed = async (name: string, gracePeriodSeconds?: number): Promise<void> => {
    await fixture.registry.delete("pods", "default", name, { gracePeriodSeconds });
    await fixture.until(name, (pod) => pod === undefined);
  };

  it("uses the requested isolation", () => expect(fixture.kubelet.isolation).toBe(isolation));

  it("registers nodes with a spec, since clients read spec.taints without a null check", () =>
    expect(fixture.registry.list("nodes").map(({ spec }) => spec)).toEqual([{}]));

  it("fails a pod that is too large with OutOfcpu, and reserves nothing for it", async () => {
    const using = (cpu: string) => ({
      restartPolicy: "Never",
      containers: [{ ...sh("main", "true"), resources: { requests: { cpu } } }],
    });
    await Promise.all([fixture.run("too-large", using("100k")), fixture.run("small", using("1m"))]);
    expect((await fixture.until("too-large", phaseIs("Failed"))).status?.reason).toBe("OutOfcpu");
    const { status } = await fixture.until("small", (pod) => phaseIs("Succeeded")(pod) || phaseIs("Failed")(pod));
    expect(status?.phase).toBe("Succeeded");
  });

  it("runs init containers in order, then the main container to completion", async () => {
    const work = { volumeMounts: [{ name: "work", mountPath: "/work-dir" }] };
    await fixture.run("job", {
      restartPolicy: "Never",
      volumes: [{ name: "work", emptyDir: {} }],
      initContainers: [
        { ...sh("one", "echo one >> /work-dir/log"), ...work },
        { ...sh("two", "echo two >> /work-dir/log"), ...work },
      ],
      containers: [{ ...sh("main", "cat /work-dir/log; echo done; exit 3"), ...work }],
    });
    const pod = await fixture.until("job", phaseIs("Failed"));
    expect(await fixture.logs("job")).toBe("one\ntwo\ndone\n");
    expect(statusOf(pod)?.state?.terminated).toMatchObject({ exitCode: 3, reason: "Error" });
    const inits = pod.status?.initContainerStatuses?.map(({ state }) => state?.terminated?.reason);
    expect(inits).toEqual(["Completed", "Completed"]);
  });

  it("sets variables from an init container's env file, and those with names invalid in a shell", async () => {
    await fixture.run("variables", {
      restartPolicy: "Never",
      volumes: [{ name: "work", emptyDir: {} }],
      initContainers: [
        {
          ...sh("write", "echo \"DB='a b'\" > /settings/vars; ln -s /etc/passwd /settings/out"),
          volumeMounts: [{ name: "work", mountPath: "/settings" }],
        },
      ],
      containers: [
        {
          ...sh("main", ""),
          command: ["env"],
          env: [
            { name: "DB", valueFrom: { fileKeyRef: { volumeName: "work", path: "vars", key: "DB" } } },
            { name: "NO", valueFrom: { fileKeyRef: { volumeName: "work", path: "vars", key: "NO", optional: true } } },
            { name: "spring.url", value: "v1" },
            { name: "A-B", value: "v2" },
          ],
        },
        {
          ...sh("out", "true"),
          env: [{ name: "X", valueFrom: { fileKeyRef: { volumeName: "work", path: "out", key: "root" } } }],
        },
      ],
    });
    const pod = await fixture.until("variables", (each) => statusOf(each)?.state?.terminated !== undefined);
    const lines = (await fixture.logs("variables", { container: "main" })).split("\n");
    expect(lines).toEqual(expect.arrayContaining(["DB=a b", "spring.url=v1", "A-B=v2"]));
    expect(lines.filter((line) => line.startsWith("NO="))).toEqual([]);
    expect(statusOf(pod, 1)?.state?.waiting).toMatchObject({
      message: expect.stringContaining("outside of the volume"),
    });
    await removed("variables");
  });

  it("restarts a container by its own restart rules, against the pod's policy", async () => {
    await fixture.run("rules", {
      restartPolicy: "Never",
      volumes: [{ name: "d", emptyDir: {} }],
      containers: [
        {
          ...sh("main", "test -f /d/x && exit 0; touch /d/x; exit 42"),
          restartPolicy: "Never",
          restartPolicyRules: [{ action: "Restart", exitCodes: { operator: "In", values: [42] } }],
          volumeMounts: [{ name: "d", mountPath: "/d" }],
        },
      ],
    });
    expect(statusOf(await fixture.until("rules", phaseIs("Succeeded")))?.restartCount).toBe(1);
  });

  it("makes a pod without probes ready at once, and stops it with SIGTERM on deletion", async () => {
    const pod = await fixture.runReady("web", {
      terminationGracePeriodSeconds: 10,
      containers: [sh("main", onTerm("exit 0"))],
    });
    await expect.poll(() => fixture.logs("web")).toBe("trapped\n");
    const address = expect.stringMatching(/^127\./);
    expect(pod.status).toMatchObject({ phase: "Running", hostIP: address, podIP: address, qosClass: "BestEffort" });
    let last: Pod | undefined;
    const stop = fixture.registry.subscribe("pods", ({ object }) => {
      if (object.metadata.name === "web") last = object;
    });
    await removed("web");
    stop();
    expect(statusOf(last)?.state?.terminated).toMatchObject({ exitCode: 0, reason: "Completed" });
    expect(fixture.events.map(({ reason }) => reason)).toContain("Killing");
  });

  it("kills a container that ignores SIGTERM after the grace period, with exit code 137", async () => {
    await fixture.runReady("stubborn", { containers: [sh("main", onTerm(""))] });
    await expect.poll(() => fixture.logs("stubborn")).toBe("trapped\n");
    const codes: (number | undefined)[] = [];
    const stop = fixture.registry.subscribe("pods", ({ object }) => {
      if (object.metadata.name === "stubborn") codes.push(statusOf(object)?.state?.terminated?.exitCode);
    });
    await removed("stubborn", 1);
    stop();
    expect(codes).toContain(137);
  });

  it("restarts a crashing container with CrashLoopBackOff, and reports its last state", async () => {
    await fixture.run("crash", { containers: [sh("main", "echo run; exit 7")] });
    const backingOff = (each: Pod | undefined) =>
      statusOf(each)?.state?.waiting?.reason === "CrashLoopBackOff" && (statusOf(each)?.restartCount ?? 0) >= 2;
    const pod = await fixture.until("crash", backingOff);
    expect(statusOf(pod)?.lastState?.terminated).toMatchObject({ exitCode: 7, reason: "Error" });
    expect(statusOf(pod)?.state?.waiting?.message).toMatch(
      /^back-off 0\.\ds restarting failed container=main pod=crash_default\(/,
    );
    expect(await fixture.logs("crash", { previous: true })).toBe("run\n");
    await removed("crash");
  });

  it("does not restart a successful container under OnFailure", async () => {
    await fixture.run("once", { restartPolicy: "OnFailure", containers: [sh("main", "exit 0")] });
    const pod = await fixture.until("once", phaseIs("Succeeded"));
    expect(statusOf(pod)).toMatchObject({ restartCount: 0, state: { terminated: { reason: "Completed" } } });
  });

  it("sets environment variables, and expands $(VAR) in commands", async () => {
    const { registry } = fixture;
    const metadata = { name: "settings", namespace: "default" };
    await registry.create("configmaps", { metadata, data: { MODE: "fast" } });
    await registry.create("secrets", { metadata, data: { TOKEN: Buffer.from("hidden").toString("base64") } });
    const env = [
      { name: "NAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
      { name: "TIER", valueFrom: { fieldRef: { fieldPath: "metadata.labels['tier']" } } },
      { name: "IP", valueFrom: { fieldRef: { fieldPath: "status.podIP" } } },
      { name: "CPU", valueFrom: { resourceFieldRef: { resource: "limits.cpu", divisor: "1m" } } },
      { name: "SECRET", valueFrom: { secretKeyRef: { name: "settings", key: "TOKEN" } } },
      { name: "MIXED", value: "$(NAME)-$(MODE)-$$(X)-$(UNKNOWN)" },
    ];
    const main = {
      ...sh("main", 'echo $NAME $TIER $IP $CPU $SECRET; echo "$MIXED"; echo $0 $KUBERNETES_SERVICE_PORT'),
      args: ["$(NAME)"],
      env,
      envFrom: [{ configMapRef: { name: "settings" } }],
      resources: { limits: { cpu: "250m" } },
    };
    await fixture.run(
      "env",
      { restartPolicy: "Never", containers: [main] },
      { name: "env", namespace: "default", labels: { tier: "gold" } },
    );
    const pod = await fixture.until("env", phaseIs("Succeeded"));
    expect(await fixture.logs("env")).toBe(
      `env gold ${pod.status?.podIP} 250 hidden\nenv-fast-$(X)-$(UNKNOWN)\nenv 6443\n`,
    );
  });

  it("waits for a config map that is missing, and continues when it appears", async () => {
    const ref = { configMapKeyRef: { name: "later", key: "x" } };
    await fixture.run("waiting", { containers: [{ ...sh("main", forever), env: [{ name: "X", valueFrom: ref }] }] });
    const pod = await fixture.until(
      "waiting",
      (each) => statusOf(each)?.state?.waiting?.reason === "CreateContainerConfigError",
    );
    expect(statusOf(pod)?.state?.waiting?.message).toBe('configmap "later" not found');
    await fixture.registry.create("configmaps", configMap("later", { x: "1" }));
    await fixture.until("waiting", isReady);
    await removed("waiting");
  });

  it("mounts volumes, and shows changes of a config map without a restart", async () => {
    const { registry } = fixture;
    await registry.create("configmaps", configMap("files", { "a.txt": "one" }));
    await fixture.run(
      "volumes",
      {
        volumes: [
          { name: "config", configMap: { name: "files" } },
          { name: "info", downwardAPI: { items: [{ path: "labels", fieldRef: { fieldPath: "metadata.labels" } }] } },
        ],
        containers: [
          {
            ...sh("main", forever),
            volumeMounts: [
              { name: "config", mountPath: "/app/config" },
              { name: "info", mountPath: "/pod-info" },
              { name: "config", mountPath: "/single/b.txt", subPath: "a.txt" },
            ],
          },
        ],
      },
      { name: "volumes", namespace: "default", labels: { app: "x" } },
    );
    await fixture.until("volumes", isReady);
    expect(
      (await fixture.exec("volumes", "cat", "/app/config/a.txt", "/pod-info/labels", "/single/b.txt")).stdout,
    ).toBe('oneapp="x"one');
    await registry.modify("configmaps", "default", "files", (draft) => {
      draft.data = { "a.txt": "two" };
    });
    await expect.poll(async () => (await fixture.exec("volumes", "cat", "/app/config/a.txt")).stdout).toBe("two");
    // A subPath mount keeps its first content. Without namespaces there are no mounts, so the new content shows.
    const kept = isolation === "namespaces" ? "one" : "two";
    expect((await fixture.exec("volumes", "cat", "/single/b.txt")).stdout).toBe(kept);
    await removed("volumes");
  });

  it("updates labels in a downward API volume, and creates a missing workingDir", async () => {
    const info = { path: "role", fieldRef: { fieldPath: "metadata.labels['role']" } };
    const main = {
      ...sh("main", forever),
      workingDir: "/app/made",
      volumeMounts: [{ name: "info", mountPath: "/pod-info" }],
    };
    await fixture.runReady("labelled", {
      volumes: [{ name: "info", downwardAPI: { items: [info] } }],
      containers: [main],
    });
    expect((await fixture.exec("labelled", "pwd")).stdout).toMatch(/\/app\/made\n$/);
    await fixture.registry.modify("pods", "default", "labelled", (draft) => {
      draft.metadata = { ...draft.metadata, labels: { role: "master" } };
    });
    await expect.poll(async () => (await fixture.exec("labelled", "cat", "/pod-info/role")).stdout).toBe("master");
    await removed("labelled");
  });

  withNamespaces("gives the container its own root file system, host name and PID namespace", async () => {
    await fixture.runReady("rooted", { containers: [{ ...sh("main", forever) }] });
    const script = "hostname; touch /usr/mine /tmp/mine && ls /tmp /var; cat /etc/hosts /etc/resolv.conf; ps | wc -l";
    const { stdout } = await fixture.exec("rooted", "sh", "-c", script);
    expect(stdout).toMatch(/^rooted\n/);
    expect(stdout).toContain("search default.svc.cluster.local");
    expect(existsSync("/usr/mine")).toBe(false);
    expect(existsSync("/tmp/mine")).toBe(false);
    expect(Number(stdout.trim().split("\n").at(-1))).toBeLessThan(12);
    await removed("rooted");
  });

  withNamespaces("delivers a SIGTERM for PID 1 to the container's program", async () => {
    await fixture.runReady("first", {
      containers: [sh("main", "trap 'exit 9' TERM; touch /tmp/up; while :; do sleep 0.05; done")],
    });
    await expect.poll(async () => (await fixture.exec("first", "test", "-e", "/tmp/up")).exitCode).toBe(0);
    await fixture.exec("first", "kill", "1");
    const pod = await fixture.until("first", (each) => statusOf(each)?.restartCount === 1);
    expect(statusOf(pod)?.lastState?.terminated?.exitCode).toBe(9);
    await removed("first");
  });

  withNamespaces("honours a read-only root, volumes excepted", async () => {
    const main = {
      ...sh("main", forever),
      securityContext: { readOnlyRootFilesystem: true },
      volumeMounts: [{ name: "w", mountPath: "/w" }],
    };
    await fixture.runReady("sealed", { volumes: [{ name: "w", emptyDir: {} }], containers: [main] });
    const touch = async (path: string) => (await fixture.exec("sealed", "touch", path)).exitCode;
    expect([await touch("/usr/x"), await touch("/x"), await touch("/tmp/x"), await touch("/w/x")]).toEqual([
      1, 1, 1, 0,
    ]);
    await removed("sealed");
  });

  withPlain("points a kubeconfig at the pod's token", async () => {
    await fixture.run("client", { restartPolicy: "Never", containers: [sh("main", "cat $KUBECONFIG")] });
    await fixture.until("client", phaseIs("Succeeded"));
    const kubeconfig = JSON.parse(await fixture.logs("client")) as { users: [{ user: { tokenFile: string } }] };
    expect(kubeconfig.users[0].user.tokenFile).toMatch(/\/volumes\/kube-api-access[^/]*\/token$/);
  });

  it("gives the pod its service-account token", async () => {
    const script =
      "cat /var/run/secrets/kubernetes.io/serviceaccount/token; echo; cat /var/run/secrets/kubernetes.io/serviceaccount/namespace";
    await fixture.run("token", { restartPolicy: "Never", containers: [sh("main", script)] });
    await fixture.until("token", phaseIs("Succeeded"));
    expect(await fixture.logs("token")).toBe("token-of-default\ndefault");
  });

  it("runs exec commands, and returns exit code, stdout and stderr separately", async () => {
    await fixture.runReady("shell", {
      containers: [{ ...sh("main", forever), env: [{ name: "COLOR", value: "blue" }] }],
    });
    const ended = await fixture.exec("shell", "sh", "-c", "echo $COLOR; echo bad >&2; exit 42");
    expect(ended).toEqual({ exitCode: 42, stdout: "blue\n", stderr: "bad\n" });
    await expect(fixture.exec("shell", "no-such-program")).rejects.toThrow(
      /^Internal error occurred: error executing command in container: failed to exec in container: failed to start exec "[0-9a-f]{64}": OCI runtime exec failed: exec failed: unable to start container process: exec: "no-such-program": executable file not found in \$PATH: unknown$/,
    );
    const ofShell = await fixture.exec("shell", "sh", "-c", "no-such-program");
    expect(ofShell).toMatchObject({ exitCode: 127, stderr: expect.stringContaining("no-such-program") });
    await removed("shell");
  });

  it("reports an unknown image, and how to map it", async () => {
    await fixture.run("ghost", { containers: [{ name: "main", image: "ghcr.io/nobody/ghost:1" }] });
    const pod = await fixture.until("ghost", (each) => statusOf(each)?.state?.waiting?.reason === "ImagePullBackOff");
    expect(pod.status?.phase).toBe("Pending");
    const messages = fixture.events.filter(({ reason }) => reason === "Failed").map(({ message }) => message);
    expect(messages.join("\n")).toMatch(/Failed to pull image "ghcr\.io\/nobody\/ghost:1": .*`images`/);
    await removed("ghost");
  });

  it("reports a command that does not exist as StartError", async () => {
    await fixture.run("typo", {
      restartPolicy: "Never",
      containers: [{ name: "main", image: "busybox", command: ["no-such-program"] }],
    });
    const pod = await fixture.until("typo", phaseIs("Failed"));
    expect(statusOf(pod)?.state?.terminated).toMatchObject({ exitCode: 128, reason: "StartError" });
    expect(statusOf(pod)?.state?.terminated?.message).toContain(
      'exec: "no-such-program": executable file not found in $PATH',
    );
  });

  it("makes a pod ready by its readiness probe, and restarts it when liveness fails", async () => {
    const server = createServer((_, response) => response.writeHead(healthy ? 200 : 503).end());
    let healthy = false;
    const listening = new Promise<number>((resolve) => {
      server.listen(0, "127.0.0.1", () => resolve((server.address() as { port: number }).port));
    });
    const httpGet = { host: "127.0.0.1", port: await listening, path: "/" };
    await fixture.run("probed", {
      terminationGracePeriodSeconds: 0,
      containers: [
        {
          ...sh("main", forever),
          readinessProbe: { httpGet, periodSeconds: 1 },
          livenessProbe: {
            exec: { command: ["sh", "-c", "test ! -e /work-dir/sick"] },
            periodSeconds: 1,
            // Use a long timeout, because a single late answer would count as the failure that this test waits for.
            timeoutSeconds: 60,
            failureThreshold: 1,
          },
          volumeMounts: [{ name: "work", mountPath: "/work-dir" }],
        },
      ],
      volumes: [{ name: "work", emptyDir: {} }],
    });
    const pod = await fixture.until("probed", (each) => statusOf(each)?.started === true);
    expect(isReady(pod)).toBe(false);
    healthy = true;
    await fixture.until("probed", isReady);
    await fixture.exec("probed", "touch", "/work-dir/sick");
    await fixture.until("probed", (each) => (statusOf(each)?.restartCount ?? 0) > 0);
    expect(fixture.events.some(({ message }) => message.startsWith("Liveness probe failed"))).toBe(true);
    await removed("probed");
    server.close();
  });

  it("runs lifecycle hooks", async () => {
    const hook = (script: string) => ({ exec: { command: ["sh", "-c", script] } });
    const folder = `${fixture.dir}/hooks`;
    await fixture.runReady("hooks", {
      terminationGracePeriodSeconds: 10,
      volumes: [{ name: "out", hostPath: { path: folder, type: "DirectoryOrCreate" } }],
      containers: [
        {
          ...sh("main", forever),
          lifecycle: { postStart: hook("echo started >> /out/log"), preStop: hook("echo stopping >> /out/log") },
          volumeMounts: [{ name: "out", mountPath: "/out" }],
        },
      ],
    });
    await removed("hooks");
    expect(readFileSync(`${folder}/log`, "utf8")).toBe("started\nstopping\n");
  });

  it("stops a pod after activeDeadlineSeconds", async () => {
    await fixture.run("late", { activeDeadlineSeconds: 1, containers: [sh("main", forever)] });
    const pod = await fixture.until("late", phaseIs("Failed"));
    expect(pod.status).toMatchObject({ reason: "DeadlineExceeded" });
  });

  it("measures a pod's resource usage", async () => {
    await fixture.runReady("busy", { containers: [sh("main", forever)] });
    const [usage] = (await fixture.kubelet.usage({ namespace: "default", name: "busy" })) ?? [];
    expect(usage).toMatchObject({ name: "main", memoryBytes: expect.any(Number) });
    expect(usage?.memoryBytes).toBeGreaterThan(100_000);
    await removed("busy");
  });
});
