/** The reaper's program (see start.ts). Its argument is the folder of a temporary cluster whose process has ended. */
import { join } from "node:path";
import { endPodsIn } from "../kubelet/pod/left-pods.ts";
import { removeFolder } from "./remove-folder.ts";

const [, , dir] = process.argv;
if (dir !== undefined) {
  await endPodsIn(join(dir, "pods"));
  await removeFolder(dir);
}
