/** Uses of released types. `npm run check` compiles this file: add to it, but never adapt it to a change of a type. */
import type { RoleLabelOptions } from "@coracle/pod";

export const wordOf = ({ word }: RoleLabelOptions): string => word;

export const options = (rest: Pick<RoleLabelOptions, "kube" | "identity" | "election">): RoleLabelOptions[] => [
  { ...rest, word: "master" },
  { ...rest, leaderValue: "master" },
];
