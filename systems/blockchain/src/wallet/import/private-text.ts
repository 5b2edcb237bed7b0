/** Keeps the private keys that a wallet has of a descriptor, when the same descriptor is imported again with fewer. */
import { withChecksum } from "../../address/descriptor.ts";
import { parseDescriptor } from "../../descriptors/descriptor.ts";
import { keysOf, withKeys } from "../../descriptors/expression.ts";
import type { KeyExpression } from "../../descriptors/key.ts";
import type { DescriptorPrefixes } from "../../descriptors/parse-key.ts";
import { expressionText } from "../../descriptors/text.ts";

/** The descriptor with the private keys of both texts. They differ in nothing but which keys are private. */
export function mergePrivateKeys(known: string | undefined, given: string, prefixes: DescriptorPrefixes): string {
  if (known === undefined) return given;
  const { expression } = parseDescriptor(given, prefixes);
  const earlier = keysOf(parseDescriptor(known, prefixes).expression);
  const knownPrivateKeys = new Map<KeyExpression, KeyExpression>();
  for (const [at, key] of keysOf(expression).entries())
    if (!key.hasPrivateKey && earlier[at]?.hasPrivateKey) knownPrivateKeys.set(key, earlier[at]);
  if (knownPrivateKeys.size === 0) return given;
  return withChecksum(
    expressionText(
      withKeys(expression, (key) => preferPrivate(knownPrivateKeys.get(key) ?? key)),
      "private",
    )!,
  );
}

/** Wraps a key so that its private form falls back to the public one if there is no private key. */
const preferPrivate = (key: KeyExpression): KeyExpression => ({
  isRange: key.isRange,
  hasPrivateKey: key.hasPrivateKey,
  publicKeyBytes: key.publicKeyBytes,
  text: (form) => key.text(form) ?? key.text("public"),
  derive: (index) => key.derive(index),
  derivePrivate: (index) => key.derivePrivate(index),
});
