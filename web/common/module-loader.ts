/** Runs the modules that `actors/edge/http/web/bundle.ts` has joined. It can import nothing. */
type Bind = (exports: object) => void;
type Sources = Record<string, (use: (id: string, bind: Bind) => void, load: (id: string) => Promise<object>) => object>;

/** During a rolling upgrade only some nodes have the version of this page, so the pauses are short and many. */
const retryPausesMs = [50, 50, 100, 100, 200, 500, 1_000];

/** @param restUrl of the modules that only `import()` reaches */
export function runModules(sources: Sources, entry: string, restUrl: string | null): void {
  const modules = new Map<string, { exports?: object; readonly waiting: Bind[] }>();
  let rest: Promise<void> | undefined;
  let attempts = 0;

  function use(id: string, bind: Bind): void {
    const known = modules.get(id);
    // A module without exports is still running: it is part of a cycle.
    if (known !== undefined) return void (known.exports ? bind(known.exports) : known.waiting.push(bind));
    const source = sources[id];
    if (source === undefined) throw new Error(`There is no module ${id}.`);
    const waiting = [bind];
    modules.set(id, { waiting });
    let exports: object;
    try {
      exports = source(use, load);
    } catch (error) {
      modules.delete(id);
      throw error;
    }
    modules.set(id, { exports, waiting: [] });
    for (const each of waiting) each(exports);
  }

  async function fetchRest(): Promise<void> {
    for (let failures = 0; ; failures++) {
      // A browser remembers that the import of a URL has failed.
      const url = attempts++ === 0 ? `${restUrl}` : `${restUrl}?attempt=${attempts}`;
      try {
        return void Object.assign(sources, ((await import(url)) as { default: Sources }).default);
      } catch (cause) {
        if (failures === retryPausesMs.length) {
          rest = undefined;
          throw new Error('This part of the page did not load. Check your connection, or reload the page.', { cause });
        }
        await new Promise((resolve) => setTimeout(resolve, retryPausesMs[failures]));
      }
    }
  }

  async function load(id: string): Promise<object> {
    await (id in sources ? undefined : (rest ??= fetchRest()));
    return await new Promise((resolve) => use(id, resolve));
  }

  // With all its code at hand, an open tab outlasts an upgrade of the server and a lost network.
  if (restUrl !== null) (rest = fetchRest()).catch(() => undefined);
  use(entry, () => undefined);
}
