/** Splits the names of a certificate into DNS names and IP addresses, which it encodes differently. */

export interface SplitNames {
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  /** Names that look like IP addresses but are invalid. */
  readonly broken: readonly string[];
}

const BYTE = '(25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])';
const IPV4 = new RegExp(`^${BYTE}(\\.${BYTE}){3}$`);

/** Removes duplicates and splits the names by kind. */
export function splitNames(names: readonly string[]): SplitNames {
  const unique = [...new Set(names)];
  const looksLikeAddress = (name: string): boolean => /^[0-9.]+$|:/.test(name);
  const candidates = unique.filter(looksLikeAddress);
  return {
    dnsNames: unique.filter((name) => !looksLikeAddress(name)),
    ipAddresses: candidates.filter(isAddress),
    broken: candidates.filter((name) => !isAddress(name)),
  };
}

function isAddress(name: string): boolean {
  return name.includes(':') ? URL.canParse(`http://[${name}]/`) : IPV4.test(name);
}
