/** Where pods stand in their StatefulSet. An ordinal is a pod's number in the set. */
import type { Discovery } from "@coracle/pod";
import type { DesiredReplicas } from "../membership/desired-replicas.ts";
import { type OwnPod, ordinalIn, podsFrom } from "./identity.ts";
import type { ServerSettings } from "./settings.ts";

type OrdinalSettings = Pick<ServerSettings, "firstOrdinal" | "maxVoters">;

export class Ordinals {
  readonly #self: OwnPod;
  readonly #settings: OrdinalSettings;
  readonly #desired: () => DesiredReplicas;

  constructor(self: OwnPod, settings: OrdinalSettings, desired: () => DesiredReplicas) {
    this.#self = self;
    this.#settings = settings;
    this.#desired = desired;
  }

  /** A pod's ordinal, counted from the first one that the set wants. */
  relativeOrdinalOf(name: string): number | undefined {
    const ordinal = ordinalIn(this.#self.set)(name);
    return ordinal === undefined ? undefined : ordinal - this.#firstOrdinal();
  }

  isScaledDown(): boolean {
    const [ordinal, replicas] = [this.relativeOrdinalOf(this.#self.name), this.#desired().replicas()];
    return ordinal !== undefined && replicas !== undefined && (ordinal >= replicas || ordinal < 0);
  }

  isVoter(): boolean {
    const ordinal = this.relativeOrdinalOf(this.#self.name);
    return ordinal !== undefined && ordinal < this.#settings.maxVoters;
  }

  /** The pods that form the first cluster. */
  foundingPods(): readonly string[] {
    const { set, founderNames } = this.#self;
    return set === undefined ? founderNames : podsFrom(set, this.#firstOrdinal(), founderNames.length);
  }

  /** The discovered pods besides the founders. None if discovery reads a file, which may list pods that are gone. */
  otherPods(discovery: Pick<Discovery, "peers" | "source">): readonly string[] {
    if (discovery.source === "file") return [];
    const founderNames = this.foundingPods();
    return discovery
      .peers()
      .filter(({ id, terminating }) => terminating !== true && id !== this.#self.name && !founderNames.includes(id))
      .map(({ id }) => id);
  }

  #firstOrdinal(): number {
    return this.#desired().start() ?? this.#settings.firstOrdinal;
  }
}
