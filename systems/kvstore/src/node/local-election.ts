/** Leader election without Kubernetes: this process is always the primary. The data folder's lock excludes others. */
import {
  type Candidacy,
  type LeaderElection,
  type LeaderTerm,
  LeaseLogError,
  type ObservedLease,
} from "@coracle/lease-log";
import { KvStoreError } from "../errors.ts";

type State = { readonly observed: ObservedLease | undefined; readonly term: LeaderTerm | undefined };

export interface LocalElection extends LeaderElection {
  /** Makes this process the primary. Rejects with `bad-config` if its data belongs to a replicated kvstore. */
  start(candidacy: (record: ObservedLease | undefined) => Candidacy): Promise<void>;
  stop(): Promise<void>;
}

export function createLocalElection(id: string): LocalElection {
  const listeners = new Set<(state: State) => void>();
  let observed: ObservedLease | undefined;
  let leadership: { readonly term: LeaderTerm; readonly end: AbortController } | undefined;

  const publish = (): void => {
    for (const listener of listeners) listener({ observed, term: leadership?.term });
  };
  const end = (reason: string): void => {
    leadership?.end.abort(new LeaseLogError("closed", reason));
    leadership = undefined;
    publish();
  };

  return {
    get observed() {
      return observed;
    },
    get term() {
      return leadership?.term;
    },
    start: async (candidacy) => {
      const answer = candidacy(undefined);
      if ("abstain" in answer) throw belongsToGroup(answer.abstain);
      const epoch = (answer.epochAbove ?? 0) + 1;
      observed = { holder: id, epoch, annotations: withoutNulls(answer.annotations ?? {}) };
      leadership = termOf(epoch);
      publish();
    },
    stop: async () => end("the server stops"),
    stepDown: async (reason) => end(reason),
    annotate: async (change) => {
      if (!observed || !leadership) throw new LeaseLogError("not-primary", "this process no longer leads");
      observed = {
        ...observed,
        annotations: withoutNulls({ ...observed.annotations, ...change(observed.annotations) }),
      };
      publish();
      return observed;
    },
    subscribe: (listener) => {
      listeners.add(listener);
      listener({ observed, term: leadership?.term });
      return () => listeners.delete(listener);
    },
  };
}

function termOf(epoch: number): { readonly term: LeaderTerm; readonly end: AbortController } {
  const end = new AbortController();
  const isValid = (): boolean => !end.signal.aborted;
  const remainingMs = (): number => (isValid() ? Number.MAX_SAFE_INTEGER : 0);
  return { term: { epoch, signal: end.signal, isValid, remainingMs }, end };
}

const withoutNulls = (annotations: Readonly<Record<string, string | null>>): Record<string, string> =>
  Object.fromEntries(Object.entries(annotations).filter((entry): entry is [string, string] => entry[1] !== null));

const belongsToGroup = (why: string): KvStoreError =>
  new KvStoreError(
    "bad-config",
    `This folder's data can't be served alone: ${why}. It belongs to a replicated kvstore; start it there, or restore a backup into an empty folder.`,
  );
