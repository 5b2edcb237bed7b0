/**
 * Calls the application (`prepareProposal`, `processProposal` and so on, as in CometBFT's ABCI) for the consensus core.
 * The chain survives late answers and failures, except those of `commit`.
 */
import type { Block, ChainState, Commit, Hash, Input, PrepareRequest } from "../core/types.ts";
import { powerOf, type ValidatorSet } from "../core/validators.ts";
import { BftError } from "../errors.ts";
import type { Settings } from "../options.ts";
import type { CommitContext, VoteExtension } from "../types.ts";

type Answer<Type extends Input["type"]> = Extract<Input, { readonly type: Type }>;

export class ApplicationCalls {
  readonly #settings: Settings;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  /** Leaves out extensions that the application rejects, because validators would refuse a proposal with one. */
  async prepare(request: PrepareRequest, { lastValidators }: ChainState): Promise<Answer<"prepared">> {
    const { application, limits } = this.#settings;
    const lastCommit = await this.#withValidExtensions(request.lastCommit, lastValidators);
    const payload = await application.prepareProposal({
      height: BigInt(request.height),
      time: BigInt(request.time),
      extensions: extensionsOf(lastCommit, lastValidators),
      voters: votersOf(lastValidators),
      maxBytes: limits.maxPayloadBytes,
    });
    if (payload.length > limits.maxPayloadBytes)
      throw new BftError(
        "invalid",
        `the application's payload has ${payload.length} bytes; at most ${limits.maxPayloadBytes} are allowed`,
      );
    return { type: "prepared", request: { ...request, lastCommit }, payload };
  }

  async process(hash: Hash, block: Block, { lastValidators }: ChainState): Promise<Answer<"processed">> {
    const { application, logger } = this.#settings;
    const validCommit = await this.#withValidExtensions(block.lastCommit, lastValidators);
    const isValid = validCommit === block.lastCommit;
    const { accept, reason } = isValid
      ? await application.processProposal(block.payload, contextOf(block, lastValidators))
      : { accept: false, reason: "it has an extension that the application does not accept" };
    if (!accept)
      logger.warn({ height: block.header.height, proposer: block.header.proposer, reason }, "proposal refused");
    return { type: "processed", hash, isAccepted: accept };
  }

  /** Returns an empty extension if the application has none, fails, or takes too long. */
  async extend(height: number, block: Block | undefined): Promise<string> {
    const { application, timing, limits, logger } = this.#settings;
    if (!application.extendVote || !block) return "";
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      const giveUp = () => reject(new BftError("failed", `no extension within ${timing.extensionMs} ms`));
      timer = setTimeout(giveUp, timing.extensionMs);
    });
    try {
      const data = await Promise.race([
        application.extendVote(BigInt(height), Buffer.from(block.header.payload, "hex")),
        late,
      ]);
      if (data.length > limits.maxExtensionBytes)
        throw new BftError(
          "invalid",
          `an extension of ${data.length} bytes; at most ${limits.maxExtensionBytes} are allowed`,
        );
      return Buffer.from(data).toString("base64");
    } catch (error) {
      logger.warn({ height, error: String(error) }, "this vote goes without an extension");
      return "";
    } finally {
      clearTimeout(timer);
    }
  }

  /** Rejects with BftError `failed`. */
  async commit(
    block: Block,
    { lastValidators, validators }: ChainState,
  ): Promise<Pick<Answer<"committed">, "appHash" | "updates">> {
    const context: CommitContext = {
      ...contextOf(block, lastValidators),
      evidence: block.evidence,
      validators: votersOf(validators),
    };
    try {
      const { appHash, validatorUpdates = [] } = await this.#settings.application.commit(block.payload, context);
      return { appHash: Buffer.from(appHash).toString("hex"), updates: validatorUpdates };
    } catch (cause) {
      throw new BftError("failed", `the application failed at height ${block.header.height}: ${String(cause)}`, {
        cause,
      });
    }
  }

  /** Removes the extensions that the application rejects. Returns the same object if there are none. */
  async #withValidExtensions(commit: Commit | undefined, set: ValidatorSet): Promise<Commit | undefined> {
    const { application } = this.#settings;
    if (!commit || !application.verifyVoteExtension) return commit;
    const height = BigInt(commit.height);
    const verdicts = await Promise.all(
      extensionsOf(commit, set).map(async ({ validator, data }) => {
        const isValid = await application.verifyVoteExtension?.(data, validator, height).catch(() => false);
        return isValid ? undefined : validator.publicKey;
      }),
    );
    const refused = new Set(verdicts);
    if (!commit.signatures.some(({ validator }) => refused.has(validator))) return commit;
    const signatures = commit.signatures.map(({ extension, ...signature }) =>
      extension && !refused.has(signature.validator) ? { ...signature, extension } : signature,
    );
    return { ...commit, signatures };
  }
}

const contextOf = ({ header, lastCommit }: Block, lastValidators: ValidatorSet) => ({
  height: BigInt(header.height),
  time: BigInt(header.time),
  proposer: header.proposer,
  extensions: extensionsOf(lastCommit, lastValidators),
  voters: votersOf(lastValidators),
});

const votersOf = ({ members }: ValidatorSet) => members.map(({ publicKey, power }) => ({ publicKey, power }));

/**
 * Decodes the UTF-8 that was signed and hashed. All lone surrogates are the same there, but base64 decodes them
 * differently, so a validator could otherwise give two nodes different data in one block.
 */
const decodeExtension = (data: string): Buffer => Buffer.from(Buffer.from(data).toString(), "base64");

const extensionsOf = (commit: Commit | undefined, set: ValidatorSet): readonly VoteExtension[] =>
  (commit?.signatures ?? []).flatMap(({ validator: publicKey, extension }) =>
    extension
      ? [{ validator: { publicKey, power: powerOf(set, publicKey) }, data: decodeExtension(extension.data) }]
      : [],
  );
