/**
 * The handshake between peers, as a state machine without I/O: it takes frames, and returns those to send. Each side
 * authenticates with a proof: an HMAC of the transcript by a shared secret, or a signature of it.
 *
 *     dialler                     acceptor
 *     hello      ──────────▶                   protocol, cluster, id, and a nonce if there is a secret
 *                ◀──────────     challenge     the same from the acceptor
 *     prove      ──────────▶                   a proof over both
 *                ◀──────────     welcome       the acceptor's proof
 *
 * If either side has no secret, the first frame is answered with `welcome`, which contains the acceptor's hello. The
 * dialler proves itself first, so a stranger who merely connects gets nothing that would help to guess a secret.
 *
 * On a TLS channel the proofs also cover its `binding`, so they can't be passed on from another connection. On a plain
 * channel they cover whether each side supports TLS, so nobody in between can make two members do without it.
 */
import { WireError } from "./errors.ts";
import { type Frame, FrameType } from "./frame.ts";
import { checkHello, encodeHello, type Hello } from "./hello.ts";
import type { WireIdentity, WireProof } from "./options.ts";
import { newNonce, type Prover, proverOf } from "./proof.ts";

export interface KnownPeer {
  readonly id: string;
  readonly isProven: boolean;
}

export interface Answer {
  readonly type: FrameType;
  readonly payload: Buffer;
}

export interface Step {
  readonly answer?: Answer;
  /** Set once the handshake is done. */
  readonly peer?: KnownPeer;
}

/** Throws WireError if the peer is refused. The handshake can't be used after that. */
export type Handshake = (frame: Frame) => Step;

type Proof = WireProof | WireIdentity | undefined;

export const isRequired = (proof: Proof): boolean =>
  proof !== undefined && ("sign" in proof || (proof.isRequired?.() ?? true));

/** `first` is the frame that opens the conversation. Throws if the secrets can't be read. */
export function beginDialling(
  ownHello: Hello,
  dialledId: string,
  proof: Proof,
  binding?: Buffer,
): { readonly first: Answer; readonly onReply: Handshake } {
  const prover = proverOf(proof);
  const hello = encodeHello(prover ? { ...ownHello, nonce: newNonce() } : ownHello);
  let transcript: readonly Buffer[] | undefined;

  const onHello: Handshake = ({ type, payload }) => {
    if (type !== FrameType.welcome && (type !== FrameType.challenge || !prover)) throw unexpected(type);
    const { id, nonce } = readHello(payload, ownHello, binding);
    if (id !== dialledId) throw new WireError("unreachable", `the address of ${dialledId} leads to ${id}`);
    if (type === FrameType.welcome || !prover) return { peer: unproven(id, proof) };
    if (nonce === undefined) throw new WireError("protocol", "a challenge without a nonce");
    transcript = transcriptOf(hello, payload, binding);
    return { answer: { type: FrameType.prove, payload: prover.prove("dialler", transcript) } };
  };
  const onReply: Handshake = (frame) => {
    if (!transcript) return onHello(frame);
    if (frame.type !== FrameType.welcome) throw unexpected(frame.type);
    if (!prover?.verify("acceptor", transcript, frame.payload, dialledId)) throw notProven(proof);
    return { peer: { id: dialledId, isProven: true } };
  };
  return { first: { type: FrameType.hello, payload: hello }, onReply };
}

export function beginAccepting(ownHello: Hello, proof: Proof, binding?: Buffer): Handshake {
  let challenged: { readonly id: string; readonly prover: Prover; readonly transcript: readonly Buffer[] } | undefined;

  const onHello: Handshake = ({ type, payload }) => {
    if (type !== FrameType.hello) throw unexpected(type);
    const { id, nonce } = readHello(payload, ownHello, binding);
    const prover = nonce === undefined ? undefined : proverOf(proof);
    if (!prover)
      return { peer: unproven(id, proof), answer: { type: FrameType.welcome, payload: encodeHello(ownHello) } };
    const challenge = encodeHello({ ...ownHello, nonce: newNonce() });
    challenged = { id, prover, transcript: transcriptOf(payload, challenge, binding) };
    return { answer: { type: FrameType.challenge, payload: challenge } };
  };
  return (frame) => {
    if (!challenged) return onHello(frame);
    if (frame.type !== FrameType.prove) throw unexpected(frame.type);
    const { id, prover, transcript } = challenged;
    if (!prover.verify("dialler", transcript, frame.payload, id)) throw notProven(proof);
    const payload = prover.prove("acceptor", transcript);
    return { peer: { id, isProven: true }, answer: { type: FrameType.welcome, payload } };
  };
}

const transcriptOf = (hello: Buffer, challenge: Buffer, binding: Buffer | undefined): readonly Buffer[] =>
  binding ? [hello, challenge, binding] : [hello, challenge];

function readHello(payload: Buffer, ownHello: Hello, binding: Buffer | undefined): Hello {
  const hello = checkHello(payload, ownHello);
  if (!binding && ownHello.tls && hello.tls)
    throw new WireError(
      "refused",
      `${hello.id} and this member both speak TLS, but something between them prevents it`,
    );
  return hello;
}

function unproven(id: string, proof: Proof): KnownPeer {
  if (isRequired(proof)) throw withoutProof(id);
  return { id, isProven: false };
}

export const withoutProof = (id: string): WireError =>
  new WireError(
    "refused",
    `${id} and this member have not proven to each other that they share a secret: give both the same`,
  );

const notProven = (proof: Proof): WireError =>
  new WireError(
    "refused",
    proof && "sign" in proof
      ? "the other side has not proven that its id is its own: it needs the key that the id was made from"
      : "the other side has a different secret: give both the same",
  );

const unexpected = (type: number): WireError =>
  new WireError("protocol", `a frame of type ${type} at this point of the handshake`);
