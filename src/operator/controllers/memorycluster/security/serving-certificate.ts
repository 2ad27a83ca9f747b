/**
 * Maintains the Secret with the certificate that members present to clients. The cluster's client CA signs that
 * certificate, or it is a copy of the one from cert-manager. Members mount the same Secret in both cases, so a change
 * of the signer restarts no member.
 *
 * A signer that clients do not trust yet takes over in three steps. `announce` adds its CA to `ca.crt`, `switch`
 * replaces the certificate, and `drop` removes the former CA. The key `other-ca.crt` holds the part of `ca.crt` that
 * does not belong to the current signer. certificate-plan.ts decides when a step is due.
 */
import { memberDnsNames, memberServiceHost, servingSecretName } from '#api/names.ts';
import { ownedBy } from '#kube/apply.ts';
import { listAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type {
  Certificates,
  CertificateState,
  SignerStep,
} from '#operator/controllers/memorycluster/observed.ts';
import { REFERENCED_SECRET_MS, secretText } from '#operator/controllers/secrets.ts';
import { issue } from '#control/pki/certificate.ts';
import {
  expiryMs,
  inspect,
  isNamed,
  lacksRoot,
  pairProblem,
  renewalReason,
  signerOf,
} from '#control/pki/inspect.ts';
import { joinBundle, splitBundle, trustBundle, withoutBundle } from '#control/pki/rotation.ts';
import type { ClusterScope } from '#control/resources/manifest.ts';
import { CLIENT_TLS_VOLUME } from '#control/resources/member.ts';
import { servingSecret } from '#control/resources/secrets.ts';
import type { PemIdentity, ServingIdentity } from '#control/resources/secrets.ts';
import type { Member } from '#control/topology/members.ts';
import { type Authority, pairOf } from './authorities.ts';
import { type Issuers, type IssuerState, missingRoot } from './issuer.ts';
import type { ServingSubject } from './serving-names.ts';

/** A cross-signed CA is no longer sent this long before it expires, because some clients would reject the chain. */
const CROSS_MARGIN_MS = 3_600_000;
const GOOD: CertificateState = { renew: null, notAfter: null };

export interface ServingInputs {
  readonly context: ClusterScope;
  readonly subject: ServingSubject;
  readonly ca: Authority | null;
  /** The cluster's objects, by `Kind/name`. */
  readonly live: ReadonlyMap<string, KubeObject>;
}

type ServingState = Pick<Certificates, 'serving' | 'shown' | 'given' | 'trusted' | 'signer'>;

interface Sources {
  /** The content of the Secret; null if it is missing or unreadable. */
  readonly served: ServingIdentity | null;
  /** null without `tls.issuerRef`. */
  readonly issuer: IssuerState | null;
  /** Around a change to or from an issuer: the content of another Secret that some members still mount. */
  readonly former: PemIdentity | null;
}

export class ServingCertificate {
  readonly #env: ControllerEnv;
  readonly #issuers: Issuers;

  constructor(env: ControllerEnv, issuers: Issuers) {
    this.#env = env;
    this.#issuers = issuers;
  }

  /** @param running the members that may already be advertised to clients */
  async state(inputs: ServingInputs, running: readonly Member[]): Promise<ServingState> {
    const { context, ca } = inputs;
    const sources = await this.#sources(inputs);
    const { served, issuer, former } = sources;
    const hasCertificate = this.#issuers.isKnown(context);
    const { secretName } = context.spec.tls;
    if (secretName !== '') {
      const secret = await this.#env.secrets.read(
        context.namespace,
        secretName,
        REFERENCED_SECRET_MS,
      );
      const { ca: given = '' } = identityOf(secret) ?? {};
      const problem = secret === null ? 'SecretNotFound' : given === '' ? 'SecretInvalid' : null;
      const pem = { certificate: secretText(secret, 'tls.crt'), ca: given };
      return {
        serving: GOOD,
        shown: presented(context, pem, running),
        given: { problem, ca: given },
        trusted: former === null ? given : joinBundle([given, former.ca]),
        signer: {
          ...NO_SIGNER,
          problem: missingRoot(secretName, pem),
          certificate: hasCertificate ? 'unwanted' : 'current',
        },
      };
    }
    const step = nextStep(inputs, sources);
    const isOwn = usesOwnCa(sources);
    const stored = served === null ? '' : joinBundle([served.ca, served.otherCa]);
    const unwanted = issuer === null && (hasCertificate || step === 'announce');
    return {
      serving: servingState(inputs, sources),
      shown: served === null ? null : presented(context, served, running),
      given: null,
      trusted: joinBundle([
        stored || (isOwn && ca !== null ? trustBundle(ca) : ''),
        former?.ca ?? '',
      ]),
      signer: {
        usesOwnCa: isOwn,
        step,
        since: served?.since ?? '',
        problem: issuer?.problem ?? null,
        certificate: unwanted ? 'unwanted' : issuer?.isOutdated === true ? 'outdated' : 'current',
      },
    };
  }

  /** Issues the certificate from the cluster's own CA. */
  async issue(inputs: ServingInputs): Promise<void> {
    const served = await this.#served(inputs.context);
    const identity = await issueOwn(inputs, served);
    if (identity === null) return;
    const { otherCa = '', since = '' } = served ?? {};
    await this.#write(inputs.context, { ...identity, isCopy: false, otherCa, since });
  }

  /** Performs `step` if it is still the next one. */
  async change(inputs: ServingInputs, step: SignerStep, time: string): Promise<void> {
    const { context, ca } = inputs;
    const sources = await this.#sources(inputs);
    if (nextStep(inputs, sources) !== step) return;
    const { served, issuer, former } = sources;
    const { otherCa = '', since = '' } = served ?? {};
    if (step === 'keep' && former !== null) {
      await this.#write(context, { ...former, isCopy: true, otherCa: '', since: '' });
    } else if (step === 'drop' && served !== null) {
      await this.#write(context, { ...served, otherCa: '', since: '' });
    } else if (step === 'announce' && served !== null) {
      const both = joinBundle([otherCa, wantedCa(ca, issuer)]);
      await this.#write(context, { ...served, otherCa: both, since: time });
    } else {
      const identity = issuer === null ? await issueOwn(inputs, served) : issuer.identity;
      if (identity === null) return;
      const rest =
        step === 'switch'
          ? { otherCa: joinBundle([served?.ca ?? '', otherCa]), since: time }
          : { otherCa, since };
      await this.#write(context, { ...identity, isCopy: issuer !== null, ...rest });
    }
  }

  async #sources({ context, subject, live }: ServingInputs): Promise<Sources> {
    const { issuerRef, secretName } = context.spec.tls;
    const own = servingSecretName(context.name);
    const other = mountedSecrets(live).find((name) => name !== (secretName || own));
    const served = secretName === '' || other === own ? await this.#served(context) : null;
    const issuer = issuerRef === undefined ? null : await this.#issuers.state(context, subject);
    const former =
      other === undefined || (issuer === null && served?.isCopy !== true)
        ? null
        : identityOf(await this.#env.secrets.read(context.namespace, other, REFERENCED_SECRET_MS));
    return { served, issuer, former };
  }

  async #served({ namespace, name, uid }: ClusterScope): Promise<ServingIdentity | null> {
    const secret = await this.#env.secrets.readOwned(namespace, servingSecretName(name), uid);
    const pair = pairOf(secret);
    if (pair === null || expiryMs(pair.certificate) === 0) return null;
    const otherCa = secretText(secret, 'other-ca.crt');
    return {
      ...pair,
      ca: withoutBundle(secretText(secret, 'ca.crt'), otherCa),
      otherCa,
      isCopy: secretText(secret, 'source') === 'copy',
      since: secretText(secret, 'other-ca-since'),
    };
  }

  async #write(context: ClusterScope, identity: ServingIdentity): Promise<void> {
    const { applier, secrets } = this.#env;
    const otherCa = withoutBundle(identity.otherCa, identity.ca);
    const ca = joinBundle([identity.ca, otherCa]);
    const since = otherCa === '' ? '' : identity.since;
    const manifest = servingSecret(context, { ...identity, ca, otherCa, since });
    const live = (await secrets.read(context.namespace, manifest.metadata.name, 0)) ?? undefined;
    secrets.wrote((await applier.apply(manifest, live, ownedBy(context.uid))).object);
  }
}

export const NO_SIGNER: Certificates['signer'] = {
  usesOwnCa: false,
  step: null,
  since: '',
  problem: null,
  certificate: 'current',
};

/** A new cluster waits for its issuer, unless cert-manager is missing. A running cluster keeps its signer meanwhile. */
function usesOwnCa({ served, issuer, former }: Sources): boolean {
  if (issuer === null) return true;
  if (former !== null) return false;
  return served === null ? issuer.problem?.reason === 'IssuerNotSupported' : !served.isCopy;
}

/** Returns the CAs of the signer that the spec asks for; '' if that signer is not available. */
function wantedCa(ca: Authority | null, issuer: IssuerState | null): string {
  if (issuer !== null) return issuer.identity?.ca ?? '';
  return ca === null || expiryMs(ca.current.certificate) <= Date.now() ? '' : trustBundle(ca);
}

function nextStep({ ca }: ServingInputs, { served, issuer, former }: Sources): SignerStep | null {
  // Members that restart to leave `tls.secretName` keep that certificate until the issuer has taken over.
  if (issuer !== null && former !== null && served?.isCopy !== true) return 'keep';
  const issued = issuer?.identity ?? null;
  if (served === null) return issued === null ? null : 'copy';
  const wanted = wantedCa(ca, issuer);
  if (wanted === '' || (issued !== null && losesRoot(served, issued))) return null;
  const isSameSigner =
    issued === null
      ? !served.isCopy
      : served.isCopy && signerOf(issued.certificate, served.ca) !== null;
  if (isSameSigner) {
    const isRenewed =
      issued !== null && (issued.certificate !== served.certificate || issued.ca !== served.ca);
    return isRenewed ? 'copy' : served.otherCa === '' ? null : 'drop';
  }
  if (expiryMs(served.certificate) <= Date.now()) return 'copy';
  const isAnnounced = withoutBundle(wanted, served.ca + served.otherCa) === '';
  return isAnnounced ? 'switch' : 'announce';
}

/** Returns true if OpenSSL clients accept the served certificate and would reject the issued one. */
function losesRoot(served: PemIdentity, issued: PemIdentity): boolean {
  const isAccepted =
    expiryMs(served.certificate) > Date.now() && !lacksRoot(served.certificate, served.ca);
  return isAccepted && lacksRoot(issued.certificate, issued.ca);
}

function servingState({ subject, ca }: ServingInputs, sources: Sources): CertificateState {
  const { served } = sources;
  if (served === null) return usesOwnCa(sources) ? { renew: 'Missing', notAfter: null } : GOOD;
  const notAfter = new Date(expiryMs(served.certificate)).toISOString();
  if (served.isCopy || !usesOwnCa(sources)) return { renew: null, notAfter };
  if (ca === null) return { renew: 'Missing', notAfter };
  const renew = renewalReason(served.certificate, subject, ca.current.certificate, Date.now());
  const chain = splitBundle(served.certificate).slice(1).join('');
  const isCurrent = served.ca === trustBundle(ca) && chain === crossOf(ca);
  return { renew: renew ?? (isCurrent ? null : 'OtherIssuer'), notAfter };
}

async function issueOwn(
  { context, subject, ca }: ServingInputs,
  served: ServingIdentity | null,
): Promise<PemIdentity | null> {
  if (ca === null) return null;
  const replaces = served?.certificate ?? '';
  const pair = await issue({ ca: ca.current, commonName: context.name, ...subject, replaces });
  return { certificate: pair.certificate + crossOf(ca), key: pair.key, ca: trustBundle(ca) };
}

function crossOf({ cross }: Authority): string {
  return expiryMs(cross) - CROSS_MARGIN_MS > Date.now() ? cross : '';
}

function presented(
  context: ClusterScope,
  { certificate, ca }: Pick<PemIdentity, 'certificate' | 'ca'>,
  running: readonly Member[],
): Certificates['shown'] {
  if (expiryMs(certificate) === 0) return null;
  const info = inspect(certificate);
  const dnsNames = new Set(info.dnsNames);
  const hosts = memberDnsNames(context, running);
  const signer = signerOf(certificate, ca);
  const named = (): readonly string[] =>
    running
      .map(({ name }) => name)
      .filter((name) => isNamed(dnsNames, memberServiceHost(context, name)));
  return {
    namesMembers: hosts.length > 0 && hosts.every((host) => isNamed(dnsNames, host)),
    notAfter: info.notAfter.toISOString(),
    ...(context.spec.tls.issuerRef === undefined ? {} : { named: named() }),
    ...(signer === null ? {} : { caNotAfter: new Date(expiryMs(signer)).toISOString() }),
  };
}

/** Returns the content of a Secret if members can use it. */
function identityOf(secret: KubeObject | null): PemIdentity | null {
  const pair = pairOf(secret);
  const ca = secretText(secret, 'ca.crt');
  return pair !== null && pairProblem(pair, ca) === null ? { ...pair, ca } : null;
}

/** Returns the names of the Secrets from which the members' templates mount the server certificate. */
function mountedSecrets(live: ReadonlyMap<string, KubeObject>): readonly string[] {
  return [...live.values()]
    .flatMap((object) => listAt(object, 'spec', 'template', 'spec', 'volumes'))
    .filter((volume) => stringAt(volume, 'name') === CLIENT_TLS_VOLUME)
    .map((volume) => stringAt(volume, 'secret', 'secretName'));
}
