/** Decides which packages a release publishes, in which order, and with which manifests. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * The packages of the checkout in `root` that are not private, each after those that it needs, and the reasons why they
 * can't be published. `url` is the address of the repository. npm refuses a package with provenance unless its manifest
 * names the repository in which it was built. `rootName`, if given, replaces the name of the root's package.
 */
export function releasePlan(root, url, rootName) {
  const all = workspacesOf(root);
  const byName = new Map(all.map((workspace) => [workspace.manifest.name, workspace]));
  const dependenciesOf = ({ manifest }) =>
    Object.keys(manifest.dependencies ?? {}).flatMap((name) => byName.get(name) ?? []);
  const withDependencies = (workspace) => [...dependenciesOf(workspace).flatMap(withDependencies), workspace];
  const published = all.filter(({ manifest }) => !manifest.private);
  const { version } = all.at(-1).manifest;
  const problems = published.flatMap((workspace) => {
    const { name, version: packageVersion } = workspace.manifest;
    const privateDependencies = dependenciesOf(workspace).filter(({ manifest }) => manifest.private);
    return [
      ...(packageVersion === version
        ? []
        : [`${name} has the version ${packageVersion}, but the release has ${version}.`]),
      ...privateDependencies.map(({ manifest }) => `${name} depends on ${manifest.name}, which is private.`),
    ];
  });
  const packages = [...new Set(published.flatMap(withDependencies))].map(({ folder, manifest }) => ({
    folder,
    manifest: {
      ...manifest,
      ...(rootName && !folder && { name: rootName }),
      repository: { type: "git", url: `git+${url}.git`, ...(folder && { directory: folder }) },
    },
    // `npm install` must not pick a version such as 1.0.0-rc.1.
    tag: version.includes("-") ? "next" : "latest",
  }));
  return { packages, problems };
}

/** What npm publishes in the place of a new package, until its first version is approved. */
export const PLACEHOLDER = "0.0.0-stage";

/**
 * Gives each package of a plan its `action`. A new one can only be staged: `stage`, or `approve` if that is done. One that
 * has users gets `hold` while it needs a package that can't be installed yet. The others get `publish` or `skip`.
 */
export function withActions(packages, versionsOf) {
  const unavailable = new Set();
  const actionFor = ({ name, version, dependencies = {} }) => {
    const { published, staged } = versionsOf(name);
    if (published.includes(version)) return "skip";
    if (published.every((each) => each === PLACEHOLDER)) return staged.includes(version) ? "approve" : "stage";
    return Object.keys(dependencies).some((each) => unavailable.has(each)) ? "hold" : "publish";
  };
  return packages.map((planned) => {
    const action = actionFor(planned.manifest);
    if (action !== "skip" && action !== "publish") unavailable.add(planned.manifest.name);
    return { ...planned, action };
  });
}

/** The root's own package comes last. */
function workspacesOf(root) {
  const folders = ["packages", "systems"].flatMap((kind) =>
    readdirSync(join(root, kind)).map((name) => `${kind}/${name}`),
  );
  return [...folders, ""].flatMap((folder) => {
    const file = join(root, folder, "package.json");
    return existsSync(file) ? [{ folder, manifest: JSON.parse(readFileSync(file, "utf8")) }] : [];
  });
}
