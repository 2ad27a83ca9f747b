/** `holdfast token`: prints a token that logs in to a local cluster or to the local AWS gateway. */
import { existsSync } from 'node:fs';
import { CommandError, type Subcommand, UsageError } from '#cli/subcommand.ts';
import { clusterFiles, sharedFiles } from '#local/files.ts';
import { readState } from '#local/state.ts';
import { MAX_TOKEN_SECONDS, TokenIssuer } from '#local/tokens.ts';
import { DATA_FLAG } from '#cli/commands/local.ts';

const DEFAULT_SECONDS = '3600';

interface Login {
  readonly subject: string;
  readonly audience: string;
}

export const token: Subcommand = {
  group: 'other',
  summary: 'Print a login token for a local cluster',
  synopsis: 'token CLUSTER USER [--data DIR] [--seconds N]',
  description: [
    'Print a token for a user with the authentication type `iam`. A client sends the token as its password. On Kubernetes, use a ServiceAccount token instead.',
  ],
  examples: ['token shop app', 'token --gateway'],
  options: {
    data: DATA_FLAG,
    seconds: {
      type: 'string',
      value: 'N',
      help: `The lifetime of the token, up to ${MAX_TOKEN_SECONDS}.`,
      fallback: DEFAULT_SECONDS,
    },
    gateway: {
      type: 'boolean',
      help: 'Print a web identity token for the API of `local --aws`. Omit `CLUSTER` and `USER`.',
    },
  },
  async run({ data = '.data', seconds = DEFAULT_SECONDS, gateway }, operands) {
    const directory = String(data);
    const lifetime = Number(seconds);
    if (!Number.isInteger(lifetime) || lifetime < 1 || lifetime > MAX_TOKEN_SECONDS) {
      throw new UsageError(
        `invalid --seconds ${String(seconds)}: expected 1 to ${MAX_TOKEN_SECONDS}`,
      );
    }
    if (operands.length !== (gateway === true ? 0 : 2)) {
      throw new UsageError('token requires either CLUSTER and USER, or --gateway');
    }
    const { subject, audience } =
      gateway === true ? await gatewayLogin(directory) : userLogin(directory, operands);
    console.log(new TokenIssuer(directory).issue(subject, audience, lifetime));
  },
};

async function gatewayLogin(directory: string): Promise<Login> {
  if (!existsSync(sharedFiles(directory).gateway)) {
    throw new CommandError(`"holdfast local --aws" has never run in ${directory}: check --data`);
  }
  const { GATEWAY_AUDIENCE } = await import('#gateway/local.ts');
  return { subject: 'system:serviceaccount:default:local', audience: GATEWAY_AUDIENCE };
}

function userLogin(directory: string, [cluster, user]: readonly string[]): Login {
  const settings = readState(clusterFiles(directory, cluster))?.settings ?? null;
  if (settings === null) {
    throw new CommandError(
      `cluster ${cluster} not found in ${directory}: check the name and --data`,
    );
  }
  const subject = settings.users.find(({ name }) => name === user)?.tokenSubjects?.at(0);
  if (subject === undefined || settings.tokenTrust === undefined) {
    throw new CommandError(
      `cluster ${cluster} has no user ${user} with the authentication type iam: check the User and the ACL`,
    );
  }
  return { subject, audience: settings.tokenTrust.audience };
}
