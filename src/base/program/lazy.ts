type Action<A extends unknown[]> = (...args: A) => Promise<void> | void;

/** Returns an action that loads its code when it runs, so that a program's other commands do not pay for it. */
export function lazy<A extends unknown[]>(load: () => Promise<Action<A>>): (...args: A) => Promise<void> {
  return async (...args) => {
    const action = await load();
    await action(...args);
  };
}
