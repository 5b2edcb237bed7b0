/**
 * The program that cleans up after a temporary cluster: its pods and its folder (see start.ts). Its argument is that
 * folder.
 */
import { join } from "node:path";
import { endPodsIn } from "../kubelet/pod/leftover-pods.ts";
import { removeFolder } from "./remove-folder.ts";

const [, , dir] = process.argv;
if (dir !== undefined) {
  await endPodsIn(join(dir, "pods"));
  await removeFolder(dir);
}
