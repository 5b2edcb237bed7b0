/** Carries out the actions of one pod on its folder, address, volumes and containers. Makes no decisions. */

import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { chmod, chown, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import type { Container, Pod } from "kubernetes-types/core/v1.js";
import { inBackground } from "../../machinery/background.ts";
import { containersOf } from "../containers.ts";
import { ContainerError } from "../errors.ts";
import { type KubeletHost, volumeSources } from "../host.ts";
import { joinContainer, joinSandbox } from "../isolation/network.ts";
import type { Launch } from "../isolation/types.ts";
import { ContainerLog } from "../logs/container-log.ts";
import { runHook } from "../probes/hooks.ts";
import type { ProbeTarget } from "../probes/run-probe.ts";
import { adoptContainer, type ContainerProcess, recordedExit, spawnContainer } from "../process/container-process.ts";
import { type ExecResult, runToEnd } from "../process/exec.ts";
import { killAllProcesses } from "../process/kill-all.ts";
import { ptyLaunch } from "../process/pty.ts";
import { adoptRootFiles } from "../volumes/ownership.ts";
import type { MountedVolume } from "../volumes/types.ts";
import { mountVolumes } from "../volumes/volumes.ts";
import { containerSpec } from "./container-spec.ts";
import { hostnameOf, hostsFile, resolvConf } from "./etc-files.ts";
import { PodFolder, removeFolder } from "./folders.ts";
import { PodNetwork } from "./pod-network.ts";
import type { FoundRun } from "./restore.ts";
import { type RunRecord, writeRecord } from "./run-record.ts";
import { RunningContainer } from "./running-container.ts";

const RUNTIME_NAME = "coracle";

/** The container's program could not start. As with runc, this counts as a run that ended with code 128. */
export class StartError extends ContainerError {
  readonly containerID: string;

  constructor(containerID: string, message: string) {
    super("RunContainerError", message);
    this.containerID = containerID;
  }
}

export class PodRuntime {
  readonly folder: PodFolder;
  readonly containers = new Map<string, RunningContainer>();
  readonly network: PodNetwork;
  /** The logs of the current and the previous run, by container. */
  readonly #logs = new Map<string, ContainerLog[]>();
  readonly #host: KubeletHost;
  #volumes: readonly MountedVolume[] = [];
  /** Resolves when processes that an earlier cluster left behind have ended. */
  #leftovers: Promise<unknown> = Promise.resolve();
  #podIP: string | undefined;
  #hostsText = "";

  constructor(host: KubeletHost, pod: Pod) {
    this.#host = host;
    this.folder = new PodFolder(host.podsFolder, pod);
    this.network = new PodNetwork(host, this.containers);
  }

  get podIP(): string {
    return this.#podIP ?? "";
  }

  get volumes(): readonly MountedVolume[] {
    return this.#volumes;
  }

  /** Sets up the address, /etc files and volumes. Returns the time to refresh the volumes. Throws FailedMount. */
  async prepare(pod: Pod, startedAt: number, wantedIP: string | undefined): Promise<number> {
    const { addresses, options } = this.#host;
    this.#podIP ??= pod.spec?.hostNetwork ? this.#host.hostIP(pod) : addresses.take(wantedIP);
    await mkdir(this.folder.etc(""), { recursive: true });
    const { namespace = "", name = "", uid = "" } = pod.metadata ?? {};
    await writeRecord(this.folder.record, { namespace, name, uid, podIP: this.podIP, startedAt });
    const hostResolv =
      pod.spec?.dnsPolicy === "Default" ? await readFile("/etc/resolv.conf", "utf8").catch(() => "") : "";
    await this.network.rejoin(pod, this.podIP);
    this.#writeHosts(pod);
    await writeFile(this.folder.etc("resolv.conf"), resolvConf(pod, options.plan, hostResolv));
    await writeFile(this.folder.etc("hostname"), `${hostnameOf(pod)}\n`);
    return await this.refreshVolumes(pod);
  }

  /** Only if its text changes, so that what a container has added stays. */
  #writeHosts(pod: Pod): void {
    const text = hostsFile(pod, this.podIP, this.#host.options.plan, this.network.namespace !== undefined);
    if (text !== this.#hostsText) writeFileSync(this.folder.etc("hosts"), text);
    this.#hostsText = text;
  }

  /** Updates the volumes whose content comes from the API. Returns the time at which to do so again. */
  async refreshVolumes(pod: Pod): Promise<number> {
    const { options } = this.#host;
    const addresses = { podIP: this.podIP, hostIP: this.#host.hostIP(pod) };
    const context = {
      pod,
      addresses,
      sources: volumeSources(options),
      now: options.clock.now(),
    };
    const { volumes, refreshAt } = await mountVolumes(this.folder.volumes, context);
    this.#volumes = volumes;
    return refreshAt;
  }

  /** Starts a container's process. `attempt` is 1 for the first run. Throws ContainerError. */
  async start(pod: Pod, name: string, attempt: number): Promise<RunningContainer> {
    const { isolation, options, timing } = this.#host;
    await this.#leftovers;
    const container = containersOf(pod).find((each) => each.container.name === name)?.container;
    if (container === undefined)
      throw new ContainerError("CreateContainerError", `container ${name} is not in the pod`);
    const folder = this.folder.container(name);
    await mkdir(folder.path, { recursive: true });
    const id = randomBytes(32).toString("hex");
    const sandbox = await this.network.prepare(pod, this.podIP);
    this.#writeHosts(pod);
    const context = {
      hasOwnNetwork: sandbox !== undefined,
      host: this.#host,
      pod,
      podIP: this.podIP,
      volumes: this.#volumes,
      podFolder: this.folder,
      folder,
    };
    const spec = await containerSpec(container, { ...context, containerID: id });
    if (spec.command.length === 0) throw new ContainerError("CreateContainerError", "no command specified");
    const containerID = `${RUNTIME_NAME}://${id}`;
    const record = { container: name, containerID, attempt, startedAt: options.clock.now(), spec };
    // Record the run before it has a process (pid 0), so that it is known even if the cluster is killed right now.
    await writeRecord(folder.record, { ...record, identity: { pid: 0, startTicks: "" } });
    const launchWithoutPty = await isolation.launch(spec, folder.path);
    const launch = spec.hasTty ? ptyLaunch(launchWithoutPty) : launchWithoutPty;
    // The program must be able to open /dev/stdout, so its user needs to own the log.
    if (spec.user && isolation.users === "switched") {
      await writeFile(folder.log(attempt), "", { flag: "a", mode: 0o640 });
      await chown(folder.log(attempt), spec.user.uid, spec.user.gid);
      await chmod(folder.terminationMessage, 0o666);
      await this.#adoptVolumes(pod, container, spec.user.uid);
    }
    const result = await spawnContainer(sandbox ? joinSandbox(sandbox.pid, launch) : launch, {
      containerID: id,
      log: folder.log(attempt),
      exitRecord: folder.exitRecord(attempt),
      hasStdin: container.stdin ?? false,
      limitMs: timing.startTimeoutMs,
      clock: options.clock,
      record: (identity) => writeRecord(folder.record, { ...record, identity }),
    });
    if (!result.ok)
      throw new StartError(
        containerID,
        `failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error during container init: ${result.message}: unknown`,
      );
    return await this.#openRun(result.process, record);
  }

  /** Only the cluster's own volumes: the owners of the machine's folders never change. */
  async #adoptVolumes({ spec }: Pod, { volumeMounts = [] }: Container, uid: number): Promise<void> {
    if (uid === 0) return;
    for (const { name, hostPath, isReadOnly } of this.#volumes) {
      const isOfMachine = spec?.volumes?.some((volume) => volume.name === name && volume.hostPath);
      if (isReadOnly || isOfMachine || !hostPath.startsWith(`${this.#host.options.dir}/`)) continue;
      if (volumeMounts.some((mount) => mount.name === name)) await adoptRootFiles(hostPath, uid);
    }
  }

  /**
   * Opens the log of the process and keeps track of it. If this fails, for example on a full disk, the process is ended,
   * since nobody else would do that later.
   */
  async #openRun(process: ContainerProcess, record: Omit<RunRecord, "identity">): Promise<RunningContainer> {
    const { container, containerID, spec, attempt } = record;
    try {
      const log = this.#openLog(container, attempt);
      return this.#register(new RunningContainer(container, containerID, spec, process, log, this.#host.options.clock));
    } catch (error) {
      process.kill();
      await process.exit;
      throw error;
    }
  }

  /** Determines the state of a run that an earlier cluster started. If it is still running, it is adopted. */
  adopt(record: RunRecord): FoundRun {
    const { timing, options } = this.#host;
    const folder = this.folder.container(record.container);
    const id = record.containerID.slice(`${RUNTIME_NAME}://`.length);
    const exitRecord = folder.exitRecord(record.attempt);
    const process = adoptContainer(record.identity, {
      containerID: id,
      exitRecord,
      clock: options.clock,
      pollMs: timing.adoptedPollMs,
    });
    const log = this.#openLog(record.container, record.attempt);
    if (process === undefined) {
      log.close();
      this.#leftovers = Promise.all([this.#leftovers, killAllProcesses(id)]);
      const exitCode = recordedExit(exitRecord);
      return {
        record,
        ended: {
          exitCode: exitCode ?? 255,
          at: options.clock.now(),
          ...(exitCode === undefined && { reason: "Unknown" }),
        },
      };
    }
    this.#register(
      new RunningContainer(record.container, record.containerID, record.spec, process, log, options.clock),
    );
    return { record, ended: undefined };
  }

  /** Sets the address that the pod had before. It was already reserved. */
  restorePodIP(podIP: string): void {
    this.#podIP = podIP;
  }

  #register(running: RunningContainer): RunningContainer {
    this.containers.set(running.name, running);
    running.ended.then(() => {
      if (this.containers.get(running.name) === running) this.containers.delete(running.name);
      void this.network.namespace?.sync();
    });
    return running;
  }

  #openLog(name: string, attempt: number): ContainerLog {
    const log = new ContainerLog(this.folder.container(name).log(attempt), this.#host.options.clock);
    log.open();
    const [current, ...older] = this.#logs.get(name) ?? [];
    for (const each of older) inBackground(() => removeLog(each.path));
    this.#logs.set(name, current ? [log, current] : [log]);
    return log;
  }

  /** The log of the current run or, if `previous` is set, of the run before it. */
  log(name: string, previous: boolean): ContainerLog | undefined {
    return this.#logs.get(name)?.[previous ? 1 : 0];
  }

  /**
   * What to start in order to run another command in a running container. It must be started at once. Undefined if the
   * container is not running, or has ended meanwhile: nobody would end a process that starts after its container.
   */
  async enter(name: string, command: readonly string[]): Promise<Launch | undefined> {
    const running = this.containers.get(name);
    if (running === undefined) return undefined;
    const { pid } = running.process.identity;
    await this.network.namespace?.sync();
    const launch = await this.#host.isolation.enter(running.spec, pid, command);
    if (this.containers.get(name) !== running) return undefined;
    return running.spec.hasOwnNetwork ? joinContainer(pid, launch) : launch;
  }

  /** Runs a command in a running container and waits until it ends. */
  async run(name: string, command: readonly string[], signal: AbortSignal): Promise<ExecResult> {
    const launch = await this.enter(name, command);
    if (launch === undefined) throw new ContainerError("CreateContainerError", `container ${name} is not running`);
    return await runToEnd(launch, signal);
  }

  target(container: Container): ProbeTarget {
    return { host: this.podIP, container, exec: (command, signal) => this.run(container.name, command, signal) };
  }

  /** Runs the preStop hook and sends TERM, and sends KILL after `graceMs`. Resolves when the process has ended. */
  async stop(container: Container, graceMs: number): Promise<void> {
    const running = this.containers.get(container.name);
    if (running === undefined) return;
    running.killAfter(graceMs);
    const preStop = container.lifecycle?.preStop;
    if (preStop && graceMs > 0) {
      const gone = new AbortController();
      const ended = running.ended.then(() => gone.abort());
      await Promise.race([runHook(preStop, this.target(container), gone.signal).catch(() => undefined), ended]);
    }
    running.terminate();
    await running.ended;
  }

  /** Deletes the pod's files and frees its address. Its processes must have ended. */
  async release(): Promise<void> {
    await this.close();
    if (this.#podIP !== undefined) this.#host.addresses.release(this.#podIP);
    await removeFolder(this.folder.path);
  }

  /** Closes the pod's logs and network, but deletes nothing and keeps the address. Its processes must have ended. */
  async close(): Promise<void> {
    for (const log of [...this.#logs.values()].flat()) log.close();
    await this.network.close();
    await this.#leftovers;
  }
}

const removeLog = async (path: string): Promise<void> => {
  const exit = path.replace(/\.log$/, ".exit");
  for (const each of [path, `${path}.1`, `${path}.times`, exit]) await rm(each, { force: true });
};
