/** Applies unified diffs to files in memory. Context and removed lines must match at exactly the given line numbers. */

/** Applies `patch` to `files`. File names in the patch have no folder, and text before the first file is ignored. */
export function applyPatch(files: Map<string, string>, patch: string): void {
  for (const part of patch.split(/^--- /m).slice(1)) {
    const [name, , ...rest] = part.split('\n');
    const old = files.get(name)?.split('\n');
    if (old === undefined) throw new Error(`cannot patch ${name}: the file does not exist`);
    const changed: string[] = [];
    let at = 0;
    for (const line of rest) {
      const start = /^@@ -(\d+)/.exec(line)?.[1];
      const text = line.slice(1);
      if (start !== undefined) {
        while (at < Number(start) - 1) changed.push(old[at++]);
      } else if (line.startsWith('+')) {
        changed.push(text);
      } else if (line !== '') {
        if (old[at++] !== text) throw new Error(`the patch does not match ${name}:${at}`);
        if (line.startsWith(' ')) changed.push(text);
      }
    }
    files.set(name, [...changed, ...old.slice(at)].join('\n'));
  }
}
