/**
 * Descriptors whose last step is hardened, such as those of wallets that Bitcoin Core migrated from its legacy format.
 * Their public keys follow only from the private ones, so they are stored up to the gap limit. A locked wallet can't
 * add any.
 */
import type { Descriptor } from "../../descriptors/descriptor.ts";
import { parseDescriptor } from "../../descriptors/descriptor.ts";
import type { DescriptorPrefixes } from "../../descriptors/parse-key.ts";
import { descriptorTextAt } from "./derived-descriptor.ts";

export interface HardenedDescriptor extends Descriptor {
  /** The public descriptor of each index that has been derived. */
  readonly derived: Map<number, string>;
  /** Whether the stored descriptor of an index matches the private keys. Always true while the wallet is locked. */
  isGenuine(index: number): boolean;
}

/** `withPrivateKeys` returns the descriptor's private form while the wallet is unlocked. */
export function hardenedDescriptor(
  descriptor: Descriptor,
  derived: Map<number, string>,
  prefixes: DescriptorPrefixes,
  withPrivateKeys: () => string | undefined,
): HardenedDescriptor {
  const known = (index: number): string | undefined => {
    const text = derived.get(index) ?? derive(withPrivateKeys(), index, prefixes);
    if (text !== undefined) derived.set(index, text);
    return text;
  };
  return {
    ...descriptor,
    derived,
    isGenuine: (index) => {
      const text = derive(withPrivateKeys(), index, prefixes);
      return text === undefined || text === derived.get(index);
    },
    expand: (index) => {
      const text = known(index);
      return text === undefined ? undefined : parseDescriptor(text, prefixes).expand(0);
    },
  };
}

const derive = (text: string | undefined, index: number, prefixes: DescriptorPrefixes): string | undefined =>
  text === undefined ? undefined : descriptorTextAt(parseDescriptor(text, prefixes), index, prefixes);

export const isHardened = (descriptor: Descriptor): descriptor is HardenedDescriptor => "derived" in descriptor;
