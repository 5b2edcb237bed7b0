/** Tells users without kubectl how to install it. Nothing is downloaded here; the user runs the commands. */
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import { quoted } from "@coracle/base/quote";

/** The version of Kubernetes that the embedded cluster follows. */
export const KUBECTL_RELEASE = "v1.36.0";

interface Machine {
  readonly path: string;
  readonly platform: string;
  readonly arch: string;
}

const thisMachine = (): Machine => ({ path: process.env.PATH ?? "", platform: process.platform, arch: process.arch });

/** A folder for the user's own kubectl. It is searched in addition to the PATH. */
export const programFolder = (homeDir: string): string => join(homeDir, "bin");

/** Undefined if kubectl is installed. The text consists of shell comments, so that it can be evaluated safely. */
export function kubectlAdvice(homeDir: string, machine: Machine = thisMachine()): string | undefined {
  const folders = [...machine.path.split(delimiter), programFolder(homeDir)];
  const has = (name: string): boolean => folders.some((folder) => isProgram(join(folder, name)));
  if (has("kubectl")) return undefined;
  const lines = has("brew") ? ["brew install kubectl"] : officialInstallSteps(programFolder(homeDir), machine);
  return ["# kubectl is not on the PATH. To get it, run this and then `coracle env` again:", ...lines].join("\n#   ");
}

/** The instructions of https://kubernetes.io/docs/tasks/tools/ for an installation without root. */
function officialInstallSteps(folder: string, { platform, arch }: Machine): string[] {
  const file = `https://dl.k8s.io/release/${KUBECTL_RELEASE}/bin/${platform}/${arch === "x64" ? "amd64" : arch}/kubectl`;
  const check = platform === "darwin" ? "shasum -a 256 -c" : "sha256sum -c";
  return [
    `mkdir -p ${quoted(folder)} && cd ${quoted(folder)} && curl -fLO ${file} &&`,
    `echo "$(curl -fL ${file}.sha256)  kubectl" | ${check} && chmod +x kubectl; cd -`,
  ];
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
