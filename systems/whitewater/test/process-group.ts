import { ownProgram } from "@coracle/testing";
import { ProcessGroup, type ProcessGroupOptions } from "../src/testing/process-group.ts";

/** Members that run the bundled program, as pods do. */
export const processGroup = (options: ProcessGroupOptions) =>
  new ProcessGroup({ program: ownProgram("systems/whitewater/bin/whitewater.js"), ...options });
