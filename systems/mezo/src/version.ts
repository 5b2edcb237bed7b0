import { packageVersion } from "@coracle/base/cli";

export const versionOf = (): string => packageVersion("../package.json", import.meta.url);
