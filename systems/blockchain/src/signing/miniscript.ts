/** Finds the smallest non-malleable witness that satisfies a Miniscript expression. */
import type { KeyExpression } from "../descriptors/key.ts";
import type { Miniscript } from "../descriptors/miniscript/node.ts";

export interface Satisfier {
  sign(publicKey: Buffer): Buffer | undefined;
  /** What has this hash. */
  preimage(kind: string, hash: Buffer): Buffer | undefined;
  isAfter(lockTime: number): boolean;
  isOlder(sequence: number): boolean;
}

/** Items for the stack: one, or those of two other ways, the second on top. */
interface Satisfaction {
  readonly item?: Buffer;
  readonly parts?: readonly [Satisfaction, Satisfaction];
  readonly size: number;
  readonly isSigned: boolean;
  /** Whether others could change it. */
  readonly isMalleable: boolean;
}

/** Undefined where there is no way. */
interface Satisfactions {
  readonly refuse: Satisfaction | undefined;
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

const joinAll = (ways: readonly Satisfaction[]): Satisfaction =>
  ways.reduce((all, way) => join(all, way) as Satisfaction, nothing);

function itemsOf(way: Satisfaction): readonly Buffer[] {
  const items: Buffer[] = [];
  const left = [way];
  for (let next = left.pop(); next; next = left.pop()) {
    if (next.item) items.push(next.item);
    if (next.parts) left.push(...next.parts);
  }
  return items.reverse();
}

const malleable = (way: Satisfaction | undefined): Satisfaction | undefined => way && { ...way, isMalleable: true };

function better(a: Satisfaction | undefined, b: Satisfaction | undefined): Satisfaction | undefined {
  if (!a || !b) return a ?? b;
  // Others can always take the way without a signature, so a witness must not rely on the other one.
  if (a.isSigned !== b.isSigned) return a.isSigned ? b : a;
  if (a.isSigned && a.isMalleable !== b.isMalleable) return a.isMalleable ? b : a;
  const smaller = a.size <= b.size ? a : b;
  return a.isSigned ? smaller : malleable(smaller);
}

/** The best ways to satisfy 0, 1, 2... of several parts. Later parts stand higher on the stack. */
const choices = (parts: readonly Satisfactions[], start: Satisfaction): readonly (Satisfaction | undefined)[] =>
  parts.reduce<readonly (Satisfaction | undefined)[]>(
    (before, { refuse, satisfy }) =>
      Array.from({ length: before.length + 1 }, (_, count) =>
        better(join(before[count], refuse), count > 0 ? join(before[count - 1], satisfy) : undefined),
      ),
    [start],
  );

/** Undefined if something is missing, or if others could change the witness. */
export function satisfy(node: Miniscript, satisfier: Satisfier): readonly Buffer[] | undefined {
  const way = waysOf(node, satisfier).satisfy;
  return way?.isSigned && !way.isMalleable ? itemsOf(way) : undefined;
}

function waysOf(node: Miniscript, satisfier: Satisfier): Satisfactions {
  const subs = node.subs.map((sub) => waysOf(sub, satisfier));
  return subs.length === 0
    ? plainWays(node, satisfier)
    : combinedWays(node, subs as [Satisfactions, Satisfactions, Satisfactions]);
}

/** Undefined if there are too few. */
function smallest(ways: readonly (Satisfaction | undefined)[], count: number): ReadonlySet<Satisfaction> | undefined {
  const known = ways.filter((way) => way !== undefined);
  return known.length < count ? undefined : new Set(known.sort((a, b) => a.size - b.size).slice(0, count));
}

const bytesOf = (key: KeyExpression): Buffer => key.derive(0)?.publicKey as Buffer;

function plainWays({ fragment, keys, number, hash }: Miniscript, satisfier: Satisfier): Satisfactions {
  const signed = keys.map((key): Satisfaction | undefined => {
    const signature = satisfier.sign(bytesOf(key));
    return signature && { ...item(signature), isSigned: true };
  });
  const only = (way: Satisfaction | undefined): Satisfactions => ({ refuse: undefined, satisfy: way });
  switch (fragment) {
    case "0":
      return { refuse: nothing, satisfy: undefined };
    case "1":
      return only(nothing);
    case "older":
      return only(satisfier.isOlder(number) ? nothing : undefined);
    case "after":
      return only(satisfier.isAfter(number) ? nothing : undefined);
    case "pk_k":
      return { refuse: zero, satisfy: signed[0] };
    case "pk_h": {
      const key = item(bytesOf(keys[0] as KeyExpression));
      return { refuse: join(zero, key), satisfy: join(signed[0], key) };
    }
    case "multi": {
      const used = smallest(signed, number);
      return {
        refuse: joinAll(Array<Satisfaction>(number + 1).fill(zero)),
        satisfy: used && joinAll([zero, ...signed.filter((way) => way && used.has(way))] as Satisfaction[]),
      };
    }
    case "multi_a": {
      // The script takes the signature for its first key from the top of the stack.
      const ways = signed.reverse();
      const used = smallest(ways, number);
      return {
        refuse: joinAll(ways.map(() => zero)),
        satisfy: used && joinAll(ways.map((way) => (way && used.has(way) ? way : zero))),
      };
    }
    default: {
      const preimage = satisfier.preimage(fragment, hash as Buffer);
      return { refuse: malleable(item(Buffer.alloc(32))), satisfy: preimage && item(preimage) };
    }
  }
}

function combinedWays(
  { fragment, number }: Miniscript,
  subs: [Satisfactions, Satisfactions, Satisfactions],
): Satisfactions {
  const [x, y, z] = subs;
  switch (fragment) {
    case "v":
      return { refuse: undefined, satisfy: x.satisfy };
    case "d":
      return { refuse: zero, satisfy: join(x.satisfy, one) };
    case "j":
      return { refuse: x.refuse && !x.refuse.isSigned ? malleable(zero) : zero, satisfy: x.satisfy };
    case "and_v":
      return { refuse: join(y.refuse, x.satisfy), satisfy: join(y.satisfy, x.satisfy) };
    case "and_b": {
      const refuse = better(join(y.refuse, x.refuse), malleable(join(y.satisfy, x.refuse)));
      return { refuse: better(refuse, malleable(join(y.refuse, x.satisfy))), satisfy: join(y.satisfy, x.satisfy) };
    }
    case "or_b": {
      const either = better(join(y.refuse, x.satisfy), join(y.satisfy, x.refuse));
      return {
        refuse: join(y.refuse, x.refuse),
        satisfy: better(either, malleable(join(y.satisfy, x.satisfy))),
      };
    }
    case "or_c":
      return { refuse: undefined, satisfy: better(x.satisfy, join(y.satisfy, x.refuse)) };
    case "or_d":
      return { refuse: join(y.refuse, x.refuse), satisfy: better(x.satisfy, join(y.satisfy, x.refuse)) };
    case "or_i":
      return {
        refuse: better(join(x.refuse, one), join(y.refuse, zero)),
        satisfy: better(join(x.satisfy, one), join(y.satisfy, zero)),
      };
    case "andor":
      return {
        refuse: better(join(y.refuse, x.satisfy), join(z.refuse, x.refuse)),
        satisfy: better(join(y.satisfy, x.satisfy), join(z.satisfy, x.refuse)),
      };
    case "thresh": {
      const ways = choices([...subs].reverse(), nothing);
      const others = ways.map((way, count) => (count === 0 ? way : malleable(way)));
      return { refuse: others.filter((_, count) => count !== number).reduce(better, undefined), satisfy: ways[number] };
    }
    default:
      return x;
  }
}
