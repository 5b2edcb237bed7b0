/** The functions behind `coracle backup`, `backups`, `restore` and `down` for mojave. */
export { saveKeys } from "./backup/keys.ts";
export { findLosses } from "./backup/losses.ts";
export { restore } from "./backup/restore.ts";
export { save } from "./backup/save.ts";
