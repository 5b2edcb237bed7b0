/** Applies the `images` of a kustomization, which change the names and tags of images, as kustomize does. Pure. */

export interface ImageChange {
  /** The name in the manifests, without tag and digest. */
  readonly name: string;
  readonly newName?: string;
  readonly newTag?: string;
  readonly digest?: string;
}

/** Returns a copy of `object` in which `changes` are applied to the images of all containers, at any depth. */
export function withImages<T>(object: T, changes: readonly ImageChange[]): T {
  if (Array.isArray(object)) return object.map((each) => withImages(each, changes)) as T;
  if (object === null || typeof object !== "object") return object;
  const entries = Object.entries(object).map(([key, value]) => {
    const isContainers = (key === "containers" || key === "initContainers") && Array.isArray(value);
    return [key, isContainers ? value.map((each) => withImage(each, changes)) : withImages(value, changes)];
  });
  return Object.fromEntries(entries) as T;
}

function withImage(container: { readonly image?: string }, changes: readonly ImageChange[]) {
  const [, name = "", tag = ""] = /^(.+?)((?::[^:/]+)?(?:@.+)?)$/.exec(container.image ?? "") ?? [];
  const change = changes.find((each) => each.name === name);
  if (change === undefined) return container;
  const newTag = change.digest ? `@${change.digest}` : change.newTag === undefined ? tag : `:${change.newTag}`;
  return { ...container, image: `${change.newName ?? name}${newTag}` };
}
