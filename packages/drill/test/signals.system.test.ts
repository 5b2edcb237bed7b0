/** Signals on a cluster that is not the embedded one. A PID namespace of the test's own stands for the container. */
import { spawnSync } from "node:child_process";
import { type KubeClient, KubeError } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { expect, it } from "vitest";
import { killProgram, pauseProgram, signalCommand } from "../src/faults/signals.ts";
import { undoFault } from "../src/faults/undo.ts";
import type { UndoStep } from "../src/undo-step.ts";

const podOf = (spec: object): Pod => ({ metadata: { name: "a-0" }, spec: { containers: [], ...spec } });

/** Runs a script as the first process of a container. `"$@"` is the command under test. */
const inContainer = (script: string, command: readonly string[] = []) =>
  spawnSync("unshare", ["-rpf", "--kill-child", "--mount-proc", "sh", "-c", script, "sh", ...command], {
    encoding: "utf8",
    timeout: 30_000,
    killSignal: "SIGKILL",
  });
const hasNamespaces = inContainer("command -v prlimit").status === 0;
if (!hasNamespaces) console.warn("the tests of signals are skipped: they need user namespaces, unshare and prlimit");

it.runIf(hasNamespaces)(
  "kills a container's PID 1, although that ignores signals sent from inside the container",
  () => {
    const { stdout, status, error } = inContainer(
      'trap "echo TERM" TERM; kill -s KILL 1; echo alive; "$@"; while :; do :; done',
      signalCommand(podOf({}), "KILL", 1),
    );
    expect([stdout, error]).toEqual(["alive\n", undefined]);
    expect(status).not.toBe(0);
  },
);

it.runIf(hasNamespaces)("kills the processes of its own container in a shared namespace, and no others", () => {
  // The first process stands for the sandbox, and the first sleep for a sidecar.
  const script = `sleep 60 & sidecar=$!
    unshare -m sh -c 'sleep 60 & echo $! $$; exec "$@"' sh "$@" | { read -r server _; cat; echo sent; }
    kill -s 0 $sidecar && echo sidecar lives`;
  // The pipe ends only when the server, which has it as its output, has ended.
  const { stdout } = inContainer(script, signalCommand(podOf({ shareProcessNamespace: true }), "KILL", undefined));
  expect(stdout).toBe("sent\nsidecar lives\n");
});

it("kill and pause fail with advice to set shareProcessNamespace where no signal can be sent", async () => {
  const kube = { raw: () => Promise.reject(new KubeError("not-found", "no")) } as unknown as KubeClient;
  const context = { kube, namespace: "n", exec: async () => ({ code: 127, output: "prlimit: not found\n" }) };
  const refusal = (text: RegExp) => ({ code: "impossible", message: expect.stringMatching(text) });
  const target = { pod: podOf({}), container: "a" };
  await expect(killProgram(context, target)).rejects.toMatchObject(
    refusal(/prlimit: not found.*shareProcessNamespace/),
  );
  await expect(pauseProgram(context, target, 1)).rejects.toMatchObject(refusal(/SIGSTOP.*shareProcessNamespace/));
  expect(signalCommand(podOf({ hostPID: true }), "KILL", undefined)).toBeUndefined();
});

it("a pause does not count as impossible if a liveness probe has restarted the frozen container", async () => {
  const restarted = { ...podOf({}), status: { containerStatuses: [{ name: "a", restartCount: 1 }] } };
  const kube = { raw: async () => undefined, get: async () => restarted };
  const codes = [0, 1];
  const context = { kube, namespace: "n", exec: async () => ({ code: codes.shift(), output: "" }) };
  const resume = await pauseProgram(context, { pod: podOf({}), container: "a", processId: async () => 7 }, 1);
  await expect(resume()).resolves.toBeUndefined();
});

it.each([
  ["same", ["SIGSTOP", "SIGCONT"]],
  ["next", ["SIGSTOP"]],
])("a recorded pause is undone only in the pod that was frozen: the %s one gets %j", async (uid, expected) => {
  const [steps, sent]: [UndoStep[], unknown[]] = [[], []];
  const context = {
    kube: { raw: async () => undefined, get: async () => ({ metadata: { uid } }) } as unknown as KubeClient,
    namespace: "n",
    async exec(_pod: string, _container: string, command: readonly string[]) {
      sent.push(/SIG\w+/.exec(command.join())?.[0]);
      return { code: 0, output: "" };
    },
    recordUndo(step: UndoStep) {
      steps.push(step);
      return () => {};
    },
  };
  await pauseProgram(context, { pod: { metadata: { uid: "same" } }, container: "a", processId: async () => 7 }, 1);
  for (const step of steps) await undoFault(context, step);
  expect(sent).toEqual(expected);
});
