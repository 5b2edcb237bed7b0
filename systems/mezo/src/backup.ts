/** The functions behind `coracle backup`, `restore` and `down` for mezo, and its scheduled backups. */
export { fillDisk } from "./backup/fill-disk.ts";
export { saveKeys } from "./backup/keys.ts";
export { findLosses } from "./backup/losses.ts";
export { restore } from "./backup/restore.ts";
export { hasReadyMember, save } from "./backup/save.ts";
export { backupSystem } from "./backup/system.ts";
