/** One group of pods as pages see it. While no page shows it, it costs nothing. */
import type { Writable } from "node:stream";
import type { KubeClient } from "@coracle/kube";
import type { Event, Pod } from "kubernetes-types/core/v1.js";
import type { Line } from "../details.ts";
import { recordFile } from "../drill-record.ts";
import { reportOf } from "../faults.ts";
import type { Place } from "../hints.ts";
import { rolesOf } from "../roles.ts";
import { actionsFor } from "./actions.ts";
import { faultRow, podRow, type Told } from "./cards.ts";
import { Channel } from "./channel.ts";
import type { ClusterState } from "./cluster-state.ts";
import { drillChoice } from "./drill-start.ts";
import { DrillWatch } from "./drill-watch.ts";
import { eventLine, isAbout, timeOf } from "./events.ts";
import type { Group } from "./groups.ts";
import { healthOf } from "./health.ts";
import { Logs } from "./logs.ts";
import { Probe } from "./probe.ts";
import type { GroupRow } from "./protocol.ts";

const earlierEvents = 50;

export interface ViewOptions extends Line {
  readonly group: Group;
  readonly state: ClusterState;
  readonly place: Place;
  /** Another client, because logs need many connections. */
  readonly logKube: KubeClient;
}

export class View {
  readonly group: Group;
  readonly #state: ClusterState;
  readonly #place: Place;
  readonly #channel = new Channel();
  readonly #logs: Logs;
  readonly #probe: Probe | undefined;
  readonly #drills: DrillWatch | undefined;
  #pages = 0;
  #hasToldEarlier = false;
  #pods: readonly Pod[] = [];
  #wanted = 0;
  #told: Told = { roles: new Map(), details: new Map() };
  #keys: readonly string[] = [];

  constructor({ group, state, place, logKube, ...line }: ViewOptions) {
    this.group = group;
    this.#state = state;
    this.#place = place;
    const { deployment } = group;
    const system = deployment?.system;
    this.#logs = new Logs(logKube, (each) => this.#channel.tell(each));
    if (deployment) {
      this.#probe = new Probe(
        deployment,
        { ...line, ...place },
        () => this.#pods,
        (told) => {
          this.#told = told;
          void this.#show();
        },
      );
      this.#drills = new DrillWatch(recordFile(place, deployment.system), (rows) => this.#channel.put(rows));
    }
    this.#channel.put({ actions: actionsFor(place) });
    if (system?.drill)
      void drillChoice(system, place).then(
        (drills) => this.#channel.put({ drills }),
        () => undefined, // Without a choice, pages offer no drill.
      );
  }

  get isOpen(): boolean {
    return this.#pages > 0;
  }

  join(page: Writable, pods: readonly Pod[], groups: readonly GroupRow[]): void {
    this.#pages++;
    this.update(pods, groups);
    if (!this.#hasToldEarlier) this.#tellEarlierEvents();
    if (this.#pages === 1) {
      this.#probe?.start();
      this.#drills?.start();
    }
    this.#channel.join(page);
    page.once("close", () => {
      if (--this.#pages === 0) this.#rest();
    });
  }

  /** Call this when something has changed on the cluster. */
  update(pods: readonly Pod[], groups: readonly GroupRow[]): void {
    this.#pods = pods;
    this.#wanted = groups.find(({ id }) => id === this.group.id)?.pods ?? 0;
    this.#channel.put({ view: this.group.id, groups });
    this.#logs.follow(pods);
    this.#probe?.hurry();
    void this.#show();
  }

  tell(event: Event): void {
    if (this.#isOurs(event)) this.#channel.tell(eventLine(event));
  }

  stop(): void {
    this.#rest();
    this.#channel.stop();
  }

  #rest(): void {
    this.#logs.stop();
    this.#probe?.stop();
    this.#drills?.stop();
  }

  #tellEarlierEvents(): void {
    this.#hasToldEarlier = true;
    const earlier = this.#state.events.filter((event) => this.#isOurs(event));
    const sorted = earlier.sort((a, b) => timeOf(a).localeCompare(timeOf(b)));
    for (const event of sorted.slice(-earlierEvents)) this.#channel.tell(eventLine(event));
  }

  #isOurs(event: Event): boolean {
    const names = this.#pods.map(({ metadata: { name = "", namespace = "" } = {} }) => ({ name, namespace }));
    return isAbout(event, names, this.group.workloads);
  }

  async #show(): Promise<void> {
    const { deployment } = this.group;
    const system = deployment?.system;
    // Labels are known at once. Other roles are those that the pods told last.
    const isLabel = system?.role !== undefined && "label" in system.role;
    const roles = deployment && isLabel ? await rolesOf(deployment, this.#pods, this.#place) : this.#told.roles;
    const pods = this.#pods.map((pod) => podRow(pod, system, { ...this.#told, roles }, this.#state.cuts));
    const faults = this.#state.faults.map((fault) => faultRow(reportOf(fault))).filter((row) => row !== undefined);
    const { trouble } = this.#state;
    const isToldYet = isLabel || this.#told.roles.size > 0;
    const health = healthOf(pods, this.#wanted, isToldYet && system?.role?.leader !== undefined, this.#told.shards);
    const rows: Record<string, unknown> = { health: trouble ? { state: "ill", text: trouble } : health };
    for (const pod of pods) rows[`pod/${pod.namespace}/${pod.name}`] = pod;
    for (const fault of faults) rows[`fault/${fault.name}`] = fault;
    const gone = this.#keys.filter((key) => !(key in rows)).map((key) => [key, null] as const);
    this.#keys = Object.keys(rows);
    this.#channel.put({ ...rows, ...Object.fromEntries(gone) });
  }
}
