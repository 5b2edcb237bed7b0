/** The dashboard's backend: groups the cluster's pods for the open pages, and runs their faults and drills. */
import type { Writable } from "node:stream";
import { isPodReady, type KubeClient, resources } from "@coracle/kube";
import { connect, officialConfig } from "../connection/connect.ts";
import { CliError } from "../errors.ts";
import { inject, removeFault, unusedFaultName } from "../faults/faults.ts";
import type { ClusterRef } from "../hints.ts";
import { installationOf } from "../installations/labels.ts";
import { actions } from "./actions.ts";
import { ClusterState } from "./cluster-state.ts";
import { DrillLauncher } from "./drill-launcher.ts";
import {
  folderGroups,
  type Group,
  type GroupPods,
  podsByGroup,
  systemGroups,
  wantedPods,
  withChartGroups,
} from "./groups.ts";
import type { GroupRow } from "./protocol.ts";
import { View } from "./view.ts";

const DEBOUNCE_MS = 50;
const MAX_SECONDS = 86_400;

export class Dashboard {
  readonly #clusterRef: ClusterRef;
  readonly #kube: KubeClient;
  readonly #logKube: KubeClient;
  readonly #builtIn: readonly Group[];
  /** The built-in systems, and the folders of manifests that the user has applied. */
  #systems: readonly Group[];
  readonly #state: ClusterState;
  readonly #views = new Map<string, View>();
  readonly #drill = new DrillLauncher();
  /** The StatefulSets of charts that `#systems` knows of. */
  #chartSets = "";
  #timer: NodeJS.Timeout | undefined;

  /** Rejects with CliError or KubeError if the cluster can't be reached. */
  static async open(clusterRef: ClusterRef): Promise<Dashboard> {
    const [kube, logKube] = await Promise.all([connect(clusterRef), connect(clusterRef)]);
    const systems = await systemGroups(kube);
    const dashboard = new Dashboard(clusterRef, kube, logKube, systems);
    await dashboard.#state.synced;
    return dashboard;
  }

  private constructor(clusterRef: ClusterRef, kube: KubeClient, logKube: KubeClient, systems: readonly Group[]) {
    this.#clusterRef = clusterRef;
    this.#kube = kube;
    this.#logKube = logKube;
    this.#builtIn = systems;
    this.#systems = systems;
    this.#state = new ClusterState(kube, clusterRef.context === undefined, {
      changed: () => {
        this.#timer ??= setTimeout(() => this.#update(), DEBOUNCE_MS);
      },
      event: (event) => {
        for (const view of this.#views.values()) view.publish(event);
      },
    });
  }

  /** Whether somebody uses it: a page is open, or a drill that a page started is running. */
  get isUsed(): boolean {
    return this.#drill.isRunning || [...this.#views.values()].some(({ isOpen }) => isOpen);
  }

  /** Shows a group of pods to a page until the page closes. If there is no such group, shows the first one. */
  async show(id: string, page: Writable): Promise<void> {
    await this.#findSystems();
    if (page.destroyed) return;
    const all = podsByGroup(this.#state.pods, this.#systems);
    const { group, pods } = all.get(id) ?? [...all.values()][0] ?? { group: emptyGroup, pods: [] };
    const access = { kube: this.#kube, config: () => officialConfig(this.#clusterRef) };
    const view =
      this.#views.get(group.id) ??
      new View({ group, state: this.#state, clusterRef: this.#refOf(group), logKube: this.#logKube, ...access });
    this.#views.set(group.id, view);
    view.join(page, pods, this.#rowsOf(all));
  }

  /** `id` is that of an action, a button on a pod's card. Resolves with the fault's name once it is in effect. */
  async injectFault(id: string, namespace: string, pod: string, seconds: number): Promise<string> {
    const action = actions.find((each) => each.id === id);
    if (!action) throw new CliError(`There is no action ${id}.`);
    if (this.#clusterRef.context !== undefined) return this.#deleteAtOnce(id, namespace, pod);
    if (action.lasts && !(seconds >= 1 && seconds <= MAX_SECONDS))
      throw new CliError(`A fault lasts from 1 to ${MAX_SECONDS} seconds.`);
    const { kind, settings, lasts } = action;
    const end = lasts && { durationMs: Math.round(seconds * 1000) };
    const name = await unusedFaultName(this.#kube, kind);
    return (await inject(this.#kube, name, { kind, namespace, pods: [pod], ...settings, ...end })).id;
  }

  async endFault(name: string): Promise<void> {
    await removeFault(this.#kube, name);
  }

  startDrill(system: string, fault: string): void {
    const group = this.#systems.find(({ id }) => id === system);
    if (!group?.deployment?.system.drill) throw new CliError(`There is no drill for ${system}.`);
    if (!/^[a-z][a-z-]*$/.test(fault)) throw new CliError(`There is no fault ${fault}.`);
    this.#drill.start(this.#refOf(group), group.deployment.system.name, fault);
  }

  async endDrill(): Promise<void> {
    if (!this.#drill.isRunning)
      throw new CliError(
        "No drill that was started here is running. To end another one, press Ctrl-C in its terminal.",
      );
    await this.#drill.stop();
  }

  async stop(): Promise<void> {
    clearTimeout(this.#timer);
    this.#state.stop();
    for (const view of this.#views.values()) view.stop();
    this.#views.clear();
    await this.#drill.stop();
    this.#kube.close();
    this.#logKube.close();
  }

  async #deleteAtOnce(id: string, namespace: string, name: string): Promise<string> {
    if (id !== "kill") throw new CliError("Only the embedded cluster can inject this fault.");
    await this.#kube.delete(resources.pods, name, { namespace, gracePeriodSeconds: 0 });
    return name;
  }

  #refOf({ scope }: Group): ClusterRef {
    return { ...this.#clusterRef, release: undefined, ...scope };
  }

  /** Releases and folders come and go while the dashboard runs. While the API does not answer, the known ones stay. */
  async #findSystems(): Promise<void> {
    this.#chartSets = chartSetsIn(this.#state);
    const found = await Promise.all([
      this.#chartSets ? withChartGroups(this.#builtIn) : this.#builtIn,
      folderGroups(this.#kube, this.#clusterRef.home),
    ]).catch(() => undefined);
    if (found) this.#systems = found.flat();
  }

  #update(): void {
    this.#timer = undefined;
    const open = [...this.#views.values()].filter(({ isOpen }) => isOpen);
    if (open.length === 0) return;
    if (chartSetsIn(this.#state) !== this.#chartSets) void this.#findSystems().then(() => this.#update());
    const all = podsByGroup(this.#state.pods, this.#systems);
    for (const view of open) view.update(all.get(view.group.id)?.pods ?? [], this.#rowsOf(all));
  }

  #rowsOf(all: ReadonlyMap<string, GroupPods>): GroupRow[] {
    return [...all.values()].map((members) => ({
      id: members.group.id,
      title: members.group.title,
      ready: members.pods.filter(isPodReady).length,
      pods: wantedPods(members, this.#state.statefulSets),
    }));
  }
}

const chartSetsIn = ({ statefulSets }: ClusterState): string =>
  statefulSets
    .flatMap((set) => (installationOf(set) ? set.metadata?.uid : []))
    .sort()
    .join();

/** What pages show while the cluster has no pods. */
const emptyGroup: Group = { id: "", title: "", workloads: [] };
