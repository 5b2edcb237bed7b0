/** Finds the smallest non-malleable witness that satisfies a Miniscript expression. */
import type { KeyExpression } from "../descriptors/key.ts";
import type { Miniscript } from "../descriptors/miniscript/node.ts";

export interface Satisfier {
  sign(publicKey: Buffer): Buffer | undefined;
  /** The preimage of this hash, if it is known. */
  preimage(kind: string, hash: Buffer): Buffer | undefined;
  isAfter(lockTime: number): boolean;
  isOlder(sequence: number): boolean;
}

/** A witness stack: one item, or two stacks joined with the second on top. */
interface Satisfaction {
  readonly item?: Buffer;
  readonly parts?: readonly [Satisfaction, Satisfaction];
  readonly size: number;
  readonly isSigned: boolean;
  /** Whether a third party could change it. */
  readonly isMalleable: boolean;
}

/** Undefined if impossible. */
interface Satisfactions {
  readonly dissatisfy: Satisfaction | undefined;
  readonly satisfy: Satisfaction | undefined;
}

const nothing: Satisfaction = { size: 0, isSigned: false, isMalleable: false };
const item = (data: Buffer): Satisfaction => ({ ...nothing, item: data, size: data.length + 1 });
const zero = item(Buffer.alloc(0));
const one = item(Buffer.of(1));

function join(a: Satisfaction | undefined, b: Satisfaction | undefined): Satisfaction | undefined {
  if (!a || !b) return undefined;
  return {
    parts: [a, b],
    size: a.size + b.size,
    isSigned: a.isSigned || b.isSigned,
    isMalleable: a.isMalleable || b.isMalleable,
  };
}

const joinAll = (candidates: readonly Satisfaction[]): Satisfaction =>
  candidates.reduce((all, candidate) => join(all, candidate) as Satisfaction, nothing);

function itemsOf(candidate: Satisfaction): readonly Buffer[] {
  const items: Buffer[] = [];
  const pending = [candidate];
  for (let next = pending.pop(); next; next = pending.pop()) {
    if (next.item) items.push(next.item);
    if (next.parts) pending.push(...next.parts);
  }
  return items.reverse();
}

const malleable = (candidate: Satisfaction | undefined): Satisfaction | undefined =>
  candidate && { ...candidate, isMalleable: true };

/** Chooses between two ways to satisfy or dissatisfy the same expression. */
function preferred(a: Satisfaction | undefined, b: Satisfaction | undefined): Satisfaction | undefined {
  if (!a || !b) return a ?? b;
  // A third party can always use the stack without a signature, so a witness must not rely on the other one.
  if (a.isSigned !== b.isSigned) return a.isSigned ? b : a;
  if (a.isSigned && a.isMalleable !== b.isMalleable) return a.isMalleable ? b : a;
  const smaller = a.size <= b.size ? a : b;
  return a.isSigned ? smaller : malleable(smaller);
}

/** The best ways to satisfy 0, 1, 2... of several parts. Later parts stand higher on the stack. */
const satisfactionsByCount = (
  parts: readonly Satisfactions[],
  start: Satisfaction,
): readonly (Satisfaction | undefined)[] =>
  parts.reduce<readonly (Satisfaction | undefined)[]>(
    (before, { dissatisfy, satisfy }) =>
      Array.from({ length: before.length + 1 }, (_, count) =>
        preferred(join(before[count], dissatisfy), count > 0 ? join(before[count - 1], satisfy) : undefined),
      ),
    [start],
  );

/** Undefined if something is missing, or if others could change the witness. */
export function satisfy(node: Miniscript, satisfier: Satisfier): readonly Buffer[] | undefined {
  const candidate = satisfactionsOf(node, satisfier).satisfy;
  return candidate?.isSigned && !candidate.isMalleable ? itemsOf(candidate) : undefined;
}

function satisfactionsOf(node: Miniscript, satisfier: Satisfier): Satisfactions {
  const subs = node.subs.map((sub) => satisfactionsOf(sub, satisfier));
  return subs.length === 0
    ? leafSatisfactions(node, satisfier)
    : combinedSatisfactions(node, subs as [Satisfactions, Satisfactions, Satisfactions]);
}

/** The `count` smallest of the possible candidates. Undefined if there are too few. */
function smallest(
  candidates: readonly (Satisfaction | undefined)[],
  count: number,
): ReadonlySet<Satisfaction> | undefined {
  const known = candidates.filter((candidate) => candidate !== undefined);
  return known.length < count ? undefined : new Set(known.sort((a, b) => a.size - b.size).slice(0, count));
}

const bytesOf = (key: KeyExpression): Buffer => key.derive(0)?.publicKey as Buffer;

function leafSatisfactions({ fragment, keys, number, hash }: Miniscript, satisfier: Satisfier): Satisfactions {
  const signed = keys.map((key): Satisfaction | undefined => {
    const signature = satisfier.sign(bytesOf(key));
    return signature && { ...item(signature), isSigned: true };
  });
  const neverDissatisfied = (candidate: Satisfaction | undefined): Satisfactions => ({
    dissatisfy: undefined,
    satisfy: candidate,
  });
  switch (fragment) {
    case "0":
      return { dissatisfy: nothing, satisfy: undefined };
    case "1":
      return neverDissatisfied(nothing);
    case "older":
      return neverDissatisfied(satisfier.isOlder(number) ? nothing : undefined);
    case "after":
      return neverDissatisfied(satisfier.isAfter(number) ? nothing : undefined);
    case "pk_k":
      return { dissatisfy: zero, satisfy: signed[0] };
    case "pk_h": {
      const key = item(bytesOf(keys[0] as KeyExpression));
      return { dissatisfy: join(zero, key), satisfy: join(signed[0], key) };
    }
    case "multi": {
      const used = smallest(signed, number);
      return {
        dissatisfy: joinAll(Array<Satisfaction>(number + 1).fill(zero)),
        satisfy:
          used && joinAll([zero, ...signed.filter((candidate) => candidate && used.has(candidate))] as Satisfaction[]),
      };
    }
    case "multi_a": {
      // The script takes the signature for its first key from the top of the stack.
      const candidates = signed.reverse();
      const used = smallest(candidates, number);
      return {
        dissatisfy: joinAll(candidates.map(() => zero)),
        satisfy: used && joinAll(candidates.map((candidate) => (candidate && used.has(candidate) ? candidate : zero))),
      };
    }
    default: {
      const preimage = satisfier.preimage(fragment, hash as Buffer);
      return { dissatisfy: malleable(item(Buffer.alloc(32))), satisfy: preimage && item(preimage) };
    }
  }
}

/** The table of satisfactions in BIP 379. As there, `x`, `y` and `z` are the fragment's subexpressions. */
function combinedSatisfactions(
  { fragment, number }: Miniscript,
  subs: [Satisfactions, Satisfactions, Satisfactions],
): Satisfactions {
  const [x, y, z] = subs;
  switch (fragment) {
    case "v":
      return { dissatisfy: undefined, satisfy: x.satisfy };
    case "d":
      return { dissatisfy: zero, satisfy: join(x.satisfy, one) };
    case "j":
      return { dissatisfy: x.dissatisfy && !x.dissatisfy.isSigned ? malleable(zero) : zero, satisfy: x.satisfy };
    case "and_v":
      return { dissatisfy: join(y.dissatisfy, x.satisfy), satisfy: join(y.satisfy, x.satisfy) };
    case "and_b": {
      const dissatisfy = preferred(join(y.dissatisfy, x.dissatisfy), malleable(join(y.satisfy, x.dissatisfy)));
      return {
        dissatisfy: preferred(dissatisfy, malleable(join(y.dissatisfy, x.satisfy))),
        satisfy: join(y.satisfy, x.satisfy),
      };
    }
    case "or_b": {
      const either = preferred(join(y.dissatisfy, x.satisfy), join(y.satisfy, x.dissatisfy));
      return {
        dissatisfy: join(y.dissatisfy, x.dissatisfy),
        satisfy: preferred(either, malleable(join(y.satisfy, x.satisfy))),
      };
    }
    case "or_c":
      return { dissatisfy: undefined, satisfy: preferred(x.satisfy, join(y.satisfy, x.dissatisfy)) };
    case "or_d":
      return {
        dissatisfy: join(y.dissatisfy, x.dissatisfy),
        satisfy: preferred(x.satisfy, join(y.satisfy, x.dissatisfy)),
      };
    case "or_i":
      return {
        dissatisfy: preferred(join(x.dissatisfy, one), join(y.dissatisfy, zero)),
        satisfy: preferred(join(x.satisfy, one), join(y.satisfy, zero)),
      };
    case "andor":
      return {
        dissatisfy: preferred(join(y.dissatisfy, x.satisfy), join(z.dissatisfy, x.dissatisfy)),
        satisfy: preferred(join(y.satisfy, x.satisfy), join(z.satisfy, x.dissatisfy)),
      };
    case "thresh": {
      const candidates = satisfactionsByCount([...subs].reverse(), nothing);
      const others = candidates.map((candidate, count) => (count === 0 ? candidate : malleable(candidate)));
      return {
        dissatisfy: others.filter((_, count) => count !== number).reduce(preferred, undefined),
        satisfy: candidates[number],
      };
    }
    default:
      return x;
  }
}
