/** Runs the programs that turn a kustomization or a chart into manifests. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { usageError } from "../errors.ts";

const INSTALL_GUIDES = {
  kubectl: "https://kubernetes.io/docs/tasks/tools/",
  helm: "https://helm.sh/docs/intro/install/",
};
const TIMEOUT_MS = 120_000;
const MAX_OUTPUT_BYTES = 2 ** 27;

/** Resolves with YAML. Rejects with CliError and the program's own words. */
export async function render(
  program: keyof typeof INSTALL_GUIDES,
  path: string,
  args: readonly string[],
): Promise<string> {
  try {
    return (await promisify(execFile)(program, args, { timeout: TIMEOUT_MS, maxBuffer: MAX_OUTPUT_BYTES })).stdout;
  } catch (error) {
    // Its message is left out, since it repeats the arguments, which may have passwords.
    const { code, killed, stderr = "" } = error as { code?: string | number; killed?: boolean; stderr?: string };
    if (code === "ENOENT")
      throw usageError(
        `It takes ${program} to render ${path}, and ${program} is not on the PATH. Install it: ${INSTALL_GUIDES[program]}\n` +
          "What runs already can be drilled without it: coracle drill statefulset/NAME --namespace NAMESPACE",
      );
    const reason = killed ? `It did not end within ${TIMEOUT_MS / 1000} s.` : stderr.trim() || `It ended with ${code}.`;
    throw usageError(`${program} could not render ${path}. Nothing was changed.\n${reason}`);
  }
}
