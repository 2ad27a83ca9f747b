/** Validates the names that clients set for their connections. */

/** The maximum length, in bytes, of a client name, library name or library version. CLIENT LIST shows all three. */
const NAME_BYTES_MAX = 512;

/** Accepts printable ASCII without spaces (Redis: validateClientAttr). `name` has one character per byte. */
export function isClientName(name: string): boolean {
  return name.length <= NAME_BYTES_MAX && /^[!-~]*$/.test(name);
}
