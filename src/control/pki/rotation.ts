/**
 * Rotates a CA so that all parties trust each other throughout. Three steps lead from the phase `stable`, in which one
 * CA signs and is trusted, back to it:
 *
 * 1. Begin (phase `trusting`): the old CA still signs, and both are trusted. Wait until every member has loaded both.
 * 2. Adopt (phase `switching`): the new CA signs, and both are trusted. Wait until every leaf certificate is reissued
 *    and loaded.
 * 3. Finish (phase `stable`): the old CA is dropped.
 *
 * The functions only compute the next state; the caller must do the waiting. Each function is idempotent.
 */
import type { KeyPair } from './certificate.ts';

export interface CaState {
  /** The CA that signs certificates. */
  readonly current: KeyPair;
  /** The next CA. It is already trusted but does not sign yet. */
  readonly next: KeyPair | null;
  /** The certificate of the previous CA, which is still trusted. */
  readonly previous: string | null;
}

export type CaPhase = 'stable' | 'trusting' | 'switching';

export function caPhase(state: CaState): CaPhase {
  if (state.next !== null) return 'trusting';
  return state.previous === null ? 'stable' : 'switching';
}

/** Adds `next` to the trusted CAs. Does nothing if a rotation is in progress. */
export function beginRotation(state: CaState, next: KeyPair): CaState {
  return caPhase(state) === 'stable' ? { ...state, next } : state;
}

/** Makes the next CA the signer. Call it only after every member trusts both CAs. */
export function adoptNext(state: CaState): CaState {
  if (state.next === null) return state;
  return { current: state.next, next: null, previous: state.current.certificate };
}

/** Stops trusting the old CA. Call it only after every leaf in use is signed by the current CA. */
export function finishRotation(state: CaState): CaState {
  return caPhase(state) === 'switching' ? { ...state, previous: null } : state;
}

/** Returns the content of every `ca.crt`: all trusted CA certificates, with the signing one first. */
export function trustBundle(state: CaState): string {
  const certificates = [state.current.certificate];
  if (state.next !== null) certificates.push(state.next.certificate);
  if (state.previous !== null) certificates.push(state.previous);
  return joinBundle(certificates);
}

/** Concatenates PEM certificates or bundles without duplicates. */
export function joinBundle(certificates: readonly string[]): string {
  return [...new Set(certificates.flatMap(splitBundle))].join('');
}

/** The certificates of a bundle, in order. */
export function splitBundle(bundle: string): string[] {
  const blocks = bundle.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => `${block}\n`);
}

/** Returns the certificates of `bundle` that are not in `others`. */
export function withoutBundle(bundle: string, others: string): string {
  const excluded = new Set(splitBundle(others));
  return joinBundle(splitBundle(bundle).filter((pem) => !excluded.has(pem)));
}
