/** Lists the reasons of the MemoryCluster condition `TLSReady`. */

export const TLS_READY = {
  meaning: 'All certificates exist and are valid.',
  reasons: {
    Issued: 'All certificates exist and are valid.',
    Issuing: [
      'Certificates are being issued.',
      'Wait a few seconds. With `tls.issuerRef`, check that cert-manager is running and has approved the request.',
    ],
    SecretNotFound: ['The Secret named in `tls.secretName` does not exist.', 'Create the Secret.'],
    SecretInvalid: [
      'The Secret named in `tls.secretName` has no valid certificate.',
      'Put `tls.crt`, the matching `tls.key` and `ca.crt` in the Secret.',
    ],
    Expired: [
      'The certificate from `tls.secretName` or `tls.issuerRef` has expired, so clients reject it (`certificate has expired`).',
      'Renew `tls.crt` and `tls.key` in that Secret, or fix the issuer. Members load them within a minute or two, without a restart.',
    ],
    Disabled: 'Clients connect without TLS; the links between members are still encrypted.',
    Rotating:
      'All certificates are valid, and a CA is being replaced. The message names what the next step waits for.',
    CAExpiring: [
      'A CA that is still needed expires within 30 days, or has expired.',
      "For a CA of the cluster, fix what the message says its rotation waits for. Otherwise renew your issuer's CA and the certificate.",
    ],
    IssuerNotSupported: [
      '`tls.issuerRef` is set, but cert-manager is not installed or the operator may not use it. The cluster keeps its certificate; a new cluster gets one from its own CA.',
      'Install cert-manager and upgrade the chart, or remove the field.',
    ],
    IssuerNotFound: [
      'The issuer in `tls.issuerRef` does not exist.',
      'Create the issuer, or correct its name and kind. An Issuer must be in the namespace of the cluster.',
    ],
    IssuerNotReady: [
      'The issuer in `tls.issuerRef` is not ready.',
      'Fix the error in the message, and check that cert-manager is running.',
    ],
    IssuerRefused: [
      'The issuer did not sign the certificate, or omitted some of its names.',
      'Allow the names and the ECDSA P-256 key of the Certificate `<cluster>-tls-issued`, or use `tls.secretName`.',
    ],
    RootCaMissing: [
      '`ca.crt` has an intermediate CA without its root, so OpenSSL clients reject the certificate (`unable to get issuer certificate`). With `tls.issuerRef`, a cluster keeps a working certificate until that expires.',
      "Add the root and every intermediate to `ca.crt`. For a cert-manager CA issuer, append them to `tls.crt` in the issuer's Secret, and renew the Certificate.",
    ],
    IssuerCaMissing: [
      'The issuer provides no `ca.crt` that verifies the certificate, so the operator cannot publish its CA.',
      'Use an issuer that provides its CA, or use `tls.secretName` with a Secret that has one.',
    ],
  },
} as const;
