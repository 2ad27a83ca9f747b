/** A maintenance window (UTC) that is days away, so that it is closed whenever a test runs. */
export function farWindow(): string {
  const inDays = new Date(Date.now() + 3 * 24 * 3600 * 1000);
  const day = inDays.toUTCString().slice(0, 3).toLowerCase();
  return `${day}:10:00-${day}:11:00`;
}
