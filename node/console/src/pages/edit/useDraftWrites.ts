// Saves the editor's edits as drafts, and deletes drafts. Each write is an audit event, so none happens while typing.
import type { UseMutationResult } from "@tanstack/react-query";

import { deleteDraft, putDraft } from "../../api/drafts";
import { useSingleMutation } from "../../api/mutation";
import type { Draft, Submission } from "../../api/types";
import { changeOf, type Edit, type UnsentState } from "../../edits";

interface DraftWrites {
  save: UseMutationResult<unknown, Error, Edit[]>;
  remove: UseMutationResult<unknown, Error, Draft[]>;
  /** Submits edits of drafts as those drafts, so that their authors count as contributors and no old draft is left. */
  prepare: (submission: Submission) => Promise<Submission>;
}

export function useDraftWrites(namespace: string, { unsent, update, drafts }: UnsentState): DraftWrites {
  const saveAll = async (edits: Edit[]): Promise<Map<string, Edit>> => {
    const saved = new Map<string, Edit>();
    if (edits.length === 0) return saved;
    try {
      for (const edit of edits) {
        // A request has its own copy of a submitted draft, so replacing that one loses nothing.
        const existing = drafts.data?.get(edit.key);
        const replaces = existing?.submittedIn ? existing.digest : edit.draft;
        saved.set(edit.key, { ...edit, draft: await putDraft(namespace, changeOf(edit), replaces) });
      }
      return saved;
    } finally {
      const { data } = await drafts.refetch();
      const mark = (edit: Edit): Edit => {
        const sent = saved.get(edit.key);
        if (!sent) return edit;
        const isUnchanged = JSON.stringify(changeOf(sent)) === JSON.stringify(changeOf(edit));
        return { ...edit, draft: sent.draft, isSaved: isUnchanged && data?.get(edit.key)?.digest === sent.draft };
      };
      update((current) => ({ ...current, edits: current.edits.map(mark) }));
    }
  };
  const prepare = async (submission: Submission): Promise<Submission> => {
    const drafted = unsent.edits.filter(({ draft }) => draft);
    const saved = await saveAll(drafted.filter(({ isSaved }) => !isSaved));
    const digests = new Map([...drafted, ...saved.values()].map(({ key, draft }) => [key, draft]));
    const changes = submission.changes?.map((change) => {
      const { key, operation, expectedVersion } = change;
      return digests.has(key) && !operation ? { key, draft: digests.get(key), expectedVersion } : change;
    });
    return { ...submission, changes };
  };
  const remove = useSingleMutation({
    mutationFn: async (all: Draft[]) => {
      for (const draft of all) await deleteDraft(draft);
    },
    onSettled: () => drafts.refetch(),
  });
  return { save: useSingleMutation({ mutationFn: saveAll }), remove, prepare };
}
