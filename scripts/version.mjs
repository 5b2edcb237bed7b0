// Run by `npm version NUMBER`: writes the new number into packages, manifests and guides.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./release/images/names.mjs";
import { outdatedFiles, releaseOf } from "./release/version.mjs";

for (const { path, text } of outdatedFiles(root, releaseOf(root))) writeFileSync(join(root, path), text);
