// Decides for every button that a double click acts once.
// eslint-disable-next-line no-restricted-imports -- Every other module gets the hook from here.
import { hashKey, useMutation, type UseMutationOptions, type UseMutationResult } from "@tanstack/react-query";
import { useRef } from "react";

/** Whether a mutation has started, or an edit has changed, since the first click of the latest series of clicks. */
let hasActed = false;

export function noteAction(): void {
  hasActed = true;
}

/**
 * Ignores the rest of a double click whose first click started a mutation. A node can answer between the two clicks,
 * and the second would then press whatever has appeared there, such as Publish in the place of Approve.
 */
export function ignoreRepeatedClicks(): void {
  const filter = (click: MouseEvent): void => {
    const isRepeated = click.detail > 1;
    if (!isRepeated) {
      hasActed = false;
    } else if (hasActed) {
      click.preventDefault();
      click.stopPropagation();
    }
  };
  window.addEventListener("click", filter, { capture: true });
}

/**
 * Works like `useMutation`, but `mutate` does nothing while a call with the same variables is running. Disabling the
 * button is not enough, because `isPending` reaches the page only in a later task.
 */
export function useSingleMutation<Data, Variables = void>(
  options: UseMutationOptions<Data, Error, Variables>,
): UseMutationResult<Data, Error, Variables> {
  const mutation = useMutation(options);
  const running = useRef(new Set<string>());

  const mutate: typeof mutation.mutate = (...call) => {
    const [variables] = call;
    const name = hashKey([variables]);
    const calls = running.current;
    if (calls.has(name)) return;
    calls.add(name);
    noteAction();
    // The caller finds a failure in `error`.
    const release = (): boolean => calls.delete(name);
    // eslint-disable-next-line no-restricted-properties -- This is the guarded call.
    mutation.mutateAsync(...call).then(release, release);
  };

  // A reset enables the button again, so the button must work again.
  const reset = (): void => {
    running.current = new Set();
    mutation.reset();
  };
  return { ...mutation, mutate, reset };
}
