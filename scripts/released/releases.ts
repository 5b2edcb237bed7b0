/** The names of releases, and their order. */

/** Two previews came before the first release with a number. */
const PREVIEWS = ["preview-1", "preview-2"];

export const isReleaseName = (name: string): boolean =>
  PREVIEWS.includes(name) || /^\d+\.\d+\.\d+(-[\w.]+)?$/.test(name);

/** Whether `release` is `first` or a later one. */
export function isSince(release: string, first: string): boolean {
  const sortable = (name: string) => (PREVIEWS.includes(name) ? `0.0.${PREVIEWS.indexOf(name)}` : name);
  return sortable(release).localeCompare(sortable(first), "en", { numeric: true }) >= 0;
}
