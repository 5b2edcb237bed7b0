/**
 * Makes a Node.js program experience the faults of its pod. All functions are wrapped at the start, because programs
 * keep references to what they import.
 */
import { dirname } from "node:path";
import { followFile } from "../follow-file.ts";
import { wrapClock } from "./clock.ts";
import { wrapDisk } from "./disk.ts";
import type { PodFaults } from "./pod-faults.ts";
import { followPowerLoss } from "./power-loss.ts";
import { wrapReceiving } from "./receiving.ts";

/** Without a file, nothing is changed. */
export function installFaults(file: string | undefined, hasOwnNetwork = false): void {
  if (!file) return;
  const followed = followFile<PodFaults>(file, {});
  const { current } = followed;
  wrapClock(() => current().clock);
  const checkForPowerLoss = followPowerLoss(followed, dirname(file));
  wrapDisk(() => {
    checkForPowerLoss();
    return current().disk;
  });
  if (!hasOwnNetwork) wrapReceiving(followed);
}
