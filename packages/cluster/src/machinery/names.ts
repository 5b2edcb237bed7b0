/** Generates the random suffixes of `metadata.generateName`, and encodes hashes for use in names. */
import { randomInt } from "node:crypto";

/**
 * The characters of generated names, as in Kubernetes. There are no vowels and no look-alikes, so no words appear by
 * accident.
 */
const ALPHABET = "bcdfghjklmnpqrstvwxz2456789";
const SUFFIX_LENGTH = 5;
const MAX_GENERATED_NAME_LENGTH = 63;

/** A random suffix of these characters. */
export const randomSuffix = (length = SUFFIX_LENGTH): string =>
  Array.from({ length }, () => ALPHABET[randomInt(ALPHABET.length)]).join("");

/** Makes a name of at most 63 characters from `metadata.generateName`. */
export const generateName = (prefix: string): string =>
  prefix.slice(0, MAX_GENERATED_NAME_LENGTH - SUFFIX_LENGTH) + randomSuffix();

/** Encodes digits and letters as Kubernetes does for hashes in names (pod-template-hash, revisions). */
export const safeEncode = (text: string): string =>
  Array.from(text, (character) => ALPHABET[character.charCodeAt(0) % ALPHABET.length]).join("");
