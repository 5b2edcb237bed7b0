/** A cache of the Kubernetes objects of one kind, kept up to date by one watch for all dashboard pages. */
import type { KubeClient, KubeObject, KubeWatch, Resource } from "@coracle/kube";

export interface InformerOptions<T> {
  /** Called after every change, with the object if it is new or has changed. */
  readonly changed: (object?: T) => void;
  readonly interrupted?: (error: Error) => void;
}

export class Informer<T extends KubeObject> {
  readonly #objects = new Map<string, T>();
  readonly #watch: KubeWatch<T>;

  constructor(kube: KubeClient, resource: Resource<T>, { changed, interrupted }: InformerOptions<T>) {
    this.#watch = kube.watch(resource, { namespace: "*", ...(interrupted && { onInterrupt: interrupted }) });
    void this.#follow(changed);
  }

  all(): readonly T[] {
    return [...this.#objects.values()];
  }

  stop(): void {
    this.#watch.stop();
  }

  async #follow(changed: (object?: T) => void): Promise<void> {
    for await (const event of this.#watch) {
      if (event.type === "replaced") {
        this.#objects.clear();
        for (const object of event.objects) this.#objects.set(keyOf(object), object);
        changed();
      } else if (event.type === "deleted") {
        this.#objects.delete(keyOf(event.object));
        changed();
      } else {
        this.#objects.set(keyOf(event.object), event.object);
        changed(event.object);
      }
    }
  }
}

const keyOf = ({ metadata }: KubeObject): string => `${metadata?.namespace ?? ""}/${metadata?.name}`;
