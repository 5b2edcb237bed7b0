/** Feeds one group's pods, faults, logs and events to the open dashboard pages. Idle while no page shows it. */
import type { Writable } from "node:stream";
import type { KubeClient } from "@coracle/kube";
import type { Event, Pod } from "kubernetes-types/core/v1.js";
import type { ClusterAccess } from "../connection/details.ts";
import { rolesOf } from "../deployment/roles.ts";
import { reportOf } from "../faults/faults.ts";
import type { ClusterRef } from "../hints.ts";
import { actionsFor } from "./actions.ts";
import { faultRow, type PodReports, podRow } from "./cards.ts";
import type { ClusterState } from "./cluster-state.ts";
import { drillChoice } from "./drill-launcher.ts";
import { DrillRecordWatcher } from "./drill-record-watcher.ts";
import { eventLine, isAbout, timeOf } from "./events.ts";
import { FaultSupport } from "./fault-support.ts";
import type { Group } from "./groups.ts";
import { backupHealthOf, healthOf } from "./health.ts";
import { Logs } from "./logs.ts";
import { PageFeed } from "./page-feed.ts";
import { PodPoller } from "./pod-poller.ts";
import type { GroupRow } from "./protocol.ts";
import { recordFile } from "./record-file.ts";

const EARLIER_EVENTS = 50;

export interface ViewOptions extends ClusterAccess {
  readonly group: Group;
  readonly state: ClusterState;
  readonly clusterRef: ClusterRef;
  /** A separate client for logs, which need many connections. */
  readonly logKube: KubeClient;
}

export class View {
  readonly group: Group;
  readonly #state: ClusterState;
  readonly #clusterRef: ClusterRef;
  readonly #feed = new PageFeed();
  readonly #logs: Logs;
  readonly #poller: PodPoller | undefined;
  readonly #drills: DrillRecordWatcher | undefined;
  readonly #faultSupport: FaultSupport | undefined;
  #pages = 0;
  #hasPublishedEarlier = false;
  #pods: readonly Pod[] = [];
  #desiredPods = 0;
  #reports: PodReports = { roles: new Map(), details: new Map() };
  #publishedKeys: readonly string[] = [];

  constructor({ group, state, clusterRef, logKube, ...access }: ViewOptions) {
    this.group = group;
    this.#state = state;
    this.#clusterRef = clusterRef;
    const { deployment } = group;
    const system = deployment?.system;
    this.#logs = new Logs(logKube, (each) => this.#feed.publish(each));
    if (deployment) {
      this.#poller = new PodPoller(
        deployment,
        { ...access, ...clusterRef },
        () => this.#pods,
        (reports) => {
          this.#reports = reports;
          void this.#publishRows();
        },
      );
      this.#drills = new DrillRecordWatcher(recordFile(clusterRef, deployment.system), (rows) => this.#feed.put(rows));
    }
    if (clusterRef.context === undefined)
      this.#faultSupport = new FaultSupport(access.kube, () => void this.#publishRows());
    this.#feed.put({ actions: actionsFor(clusterRef) });
    if (system?.drill)
      void drillChoice(system, clusterRef).then(
        (drills) => this.#feed.put({ drills }),
        () => undefined, // Without a choice, pages offer no drill.
      );
  }

  get isOpen(): boolean {
    return this.#pages > 0;
  }

  join(page: Writable, pods: readonly Pod[], groups: readonly GroupRow[]): void {
    this.#pages++;
    this.update(pods, groups);
    if (!this.#hasPublishedEarlier) this.#publishEarlierEvents();
    if (this.#pages === 1) {
      this.#poller?.start();
      this.#drills?.start();
      this.#faultSupport?.start();
    }
    this.#feed.join(page);
    page.once("close", () => {
      if (--this.#pages === 0) this.#pause();
    });
  }

  update(pods: readonly Pod[], groups: readonly GroupRow[]): void {
    this.#pods = pods;
    this.#desiredPods = groups.find(({ id }) => id === this.group.id)?.pods ?? 0;
    this.#feed.put({ view: this.group.id, groups });
    this.#logs.follow(pods);
    this.#poller?.pollSoon();
    void this.#publishRows();
  }

  publish(event: Event): void {
    if (this.#isAboutGroup(event)) this.#feed.publish(eventLine(event));
  }

  stop(): void {
    this.#pause();
    this.#feed.stop();
  }

  #pause(): void {
    this.#logs.stop();
    this.#poller?.stop();
    this.#drills?.stop();
    this.#faultSupport?.stop();
  }

  #publishEarlierEvents(): void {
    this.#hasPublishedEarlier = true;
    const earlier = this.#state.events.filter((event) => this.#isAboutGroup(event));
    const sorted = earlier.sort((a, b) => timeOf(a).localeCompare(timeOf(b)));
    for (const event of sorted.slice(-EARLIER_EVENTS)) this.#feed.publish(eventLine(event));
  }

  #isAboutGroup(event: Event): boolean {
    const names = this.#pods.map(({ metadata: { name = "", namespace = "" } = {} }) => ({ name, namespace }));
    return isAbout(event, names, this.group.workloads);
  }

  async #publishRows(): Promise<void> {
    const { deployment } = this.group;
    const system = deployment?.system;
    // Roles from labels are always current. Other roles come from the last poll of the pods.
    const hasRoleLabel = system?.role !== undefined && "label" in system.role;
    const roles =
      deployment && hasRoleLabel ? await rolesOf(deployment, this.#pods, this.#clusterRef) : this.#reports.roles;
    const pods = this.#pods.map((pod) => ({
      ...podRow(pod, system, { ...this.#reports, roles }, this.#state.partitionPolicies),
      refusedActions: this.#faultSupport?.refusedActions(pod),
    }));
    const faults = this.#state.faults.map((fault) => faultRow(reportOf(fault))).filter((row) => row !== undefined);
    const { problem } = this.#state;
    const hasReports = hasRoleLabel || this.#reports.roles.size > 0;
    const health = healthOf(
      pods,
      this.#desiredPods,
      hasReports && system?.role?.leader !== undefined,
      this.#reports.shards,
    );
    const rows: Record<string, unknown> = { health: problem ? { state: "ill", text: problem } : health };
    if (this.#reports.backups) rows.backups = backupHealthOf(this.#reports.backups);
    for (const pod of pods) rows[`pod/${pod.namespace}/${pod.name}`] = pod;
    for (const fault of faults) rows[`fault/${fault.name}`] = fault;
    // A row that is set to null is removed from the pages.
    const gone = this.#publishedKeys.filter((key) => !(key in rows)).map((key) => [key, null] as const);
    this.#publishedKeys = Object.keys(rows);
    this.#feed.put({ ...rows, ...Object.fromEntries(gone) });
  }
}
