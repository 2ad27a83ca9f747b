/** Lists the reasons of the MemoryCluster condition `ExternalReady`, in the same form as conditions.ts. */

export const EXTERNAL_READY = {
  meaning:
    'Every data member has an address for clients outside Kubernetes. The condition exists only if `spec.external` is set.',
  reasons: {
    Exposed: 'The addresses are allocated, in the certificate and advertised.',
    Exposing: [
      'A member waits for its address, or for a certificate with that address.',
      'Wait up to two minutes. If this persists, check that the member is running and that the names [fit in the certificate](limits.md).',
    ],
    Suspended: 'The cluster is suspended. It keeps its external Services and their addresses.',
    NotExposed: [
      '`spec.external` is invalid for this cluster, so the operator does not apply it. The cluster keeps running, with the external Services that it has unless it lacks TLS or an ACL.',
      'Fix the error in the message, or remove `spec.external`.',
    ],
    ServiceRefused: [
      'An external Service cannot be written, for example because no node port is free or a quota forbids it.',
      'Fix the error in the message. The operator retries automatically.',
    ],
    LoadBalancerPending: [
      'A Service has no load balancer address.',
      'If this lasts more than a few minutes, read the Events of the Service. If your Kubernetes has no load balancer controller, use `NodePort`.',
    ],
    NamesMissing: [
      'The certificate in `tls.secretName` lacks an external name, so that name is not advertised.',
      'Add the names in the message to the certificate. With `external.hostTemplate`, one wildcard can cover all members.',
    ],
    PortUnavailable: [
      'A member cannot listen on its external port.',
      'Stop the sidecar that uses the port in the message. The member retries automatically.',
    ],
  },
} as const;
