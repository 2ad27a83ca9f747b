/** Explains an error response of the API server, such as a missing permission or an expired login. */

export interface ApiFailure {
  readonly status: number;
  readonly code: string;
  readonly message: string;
}

/** The API server reports the user and the verb only in its message. */
const FORBIDDEN =
  /User "(?<user>[^"]*)" cannot (?<verb>\w+) resource "(?<resource>[^"]*)"(?: in API group "(?<group>[^"]*)")?(?: in the namespace "(?<namespace>[^"]*)")?/;

export function describeApiFailure({ status, code, message }: ApiFailure): string {
  if (status === 401) {
    return 'Kubernetes authentication failed (401): log in again, or select another kubeconfig context';
  }
  if (status !== 403) return `Kubernetes rejected the request (${code}): ${message}`;
  const found = FORBIDDEN.exec(message)?.groups;
  if (found === undefined) return `Kubernetes denied the request: ${message}`;
  const { user, verb, resource, group = '', namespace } = found;
  const what = group === '' ? resource : `${resource}.${group}`;
  const where = namespace === undefined ? 'in all namespaces' : `in namespace ${namespace}`;
  return `user ${user} lacks permission to ${verb} ${what} ${where}`;
}
