/** Serves the two STS operations that AWS tools need: identifying the caller, and exchanging a token for a key. */
import * as sdk from '@aws-sdk/client-sts';
import { accountOf, type Caller, GATEWAY_AUDIENCE, subjectOf } from './auth/identity.ts';
import { issueSession } from './auth/session.ts';
import { accessDenied, Fault } from './protocol/fault.ts';
import type { Call, Checked, Service } from './service.ts';

const MIN_SESSION_SECONDS = 900;
const MAX_SESSION_SECONDS = 3600;
/** Means the caller's own account in a role ARN, so that a pod spec does not depend on its namespace. */
const OWN_ACCOUNT = '000000000000';

export const STS: Service = {
  signingName: 'sts',
  selectors: ['2011-06-15', 'AWSSecurityTokenServiceV20110615'],
  model: sdk,
  usesQueryCodes: true,
  handlers: {
    GetCallerIdentity: (_input, { caller }): sdk.GetCallerIdentityResponse => ({
      UserId: subjectOf(caller),
      Account: accountOf(caller.namespace),
      Arn: assumedRoleArn(caller),
    }),
    AssumeRoleWithWebIdentity: assumeRole,
  },
};

/** The dispatcher has already authenticated the caller by the token in the request. */
function assumeRole(
  input: Checked<sdk.AssumeRoleWithWebIdentityRequest>,
  { caller, backend, nowMs }: Call,
): sdk.AssumeRoleWithWebIdentityResponse {
  const { RoleArn, Policy, PolicyArns = [], DurationSeconds = MAX_SESSION_SECONDS } = input;
  const roles = [accountOf(caller.namespace), OWN_ACCOUNT].map(
    (account) => `arn:aws:iam::${account}:role/${caller.serviceAccount}`,
  );
  if (!roles.includes(RoleArn)) throw accessDenied(`this token can assume only ${roles[0]}`);
  if (Policy || PolicyArns.length > 0) {
    const message = 'Holdfast has no session policies: limit the ServiceAccount with RBAC';
    throw new Fault('ValidationError', message);
  }
  if (DurationSeconds < MIN_SESSION_SECONDS || DurationSeconds > MAX_SESSION_SECONDS) {
    const message = `DurationSeconds must be ${MIN_SESSION_SECONDS} to ${MAX_SESSION_SECONDS}`;
    throw new Fault('ValidationError', message);
  }
  return {
    Credentials: issueSession(backend.sessionSecret(), caller, nowMs + DurationSeconds * 1000),
    SubjectFromWebIdentityToken: subjectOf(caller),
    AssumedRoleUser: { AssumedRoleId: subjectOf(caller), Arn: assumedRoleArn(caller) },
    Audience: GATEWAY_AUDIENCE,
  };
}

function assumedRoleArn({ namespace, serviceAccount }: Caller): string {
  return `arn:aws:sts::${accountOf(namespace)}:assumed-role/${serviceAccount}/${namespace}`;
}
