import {
  isKubeError,
  type KubeClient,
  type KubeObject,
  type Resource,
  type WatchEvent,
  type WatchOptions,
} from "@coracle/kube";

/**
 * Watches a collection. Resolves after the first list, with the function that stops the watch. Rejects if the API
 * denies access before then, because the watch itself would retry for ever.
 */
export function watchCollection<T extends KubeObject>(
  kube: KubeClient,
  resource: Resource<T>,
  options: WatchOptions,
  onEvent: (event: WatchEvent<T>) => void,
): Promise<() => void> {
  return new Promise((resolve, reject) => {
    let isListed = false;
    const onInterrupt = (error: Error): void => {
      if (isListed || !isKubeError(error, "forbidden", "unauthorized")) return;
      watch.stop();
      reject(error);
    };
    const watch = kube.watch(resource, { ...options, onInterrupt });
    const follow = async (): Promise<void> => {
      for await (const event of watch) {
        onEvent(event);
        isListed = true;
        resolve(() => watch.stop());
      }
    };
    void follow();
  });
}
