// The causes for which a node is degraded, and when each one counts.

export const degradationCauses = ['disk-space', 'memory', 'slow-disk', 'cut-off'] as const
export type DegradationCause = (typeof degradationCauses)[number]

interface Traits {
  /** Higher is worse. A node with a shortage still serves most clients well, so it takes over from one that serves none well. */
  readonly severity: number
  /** The node hands over only after this time, by which the others have announced the cause if they have it too. */
  readonly settleMs: number
  /** The node announces a cause this long after its end. One at its limit comes and goes, and the groups must not follow it. */
  readonly heldMs: number
}

const traits: Readonly<Record<DegradationCause, Traits>> = {
  'disk-space': { severity: 1, settleMs: 2_000, heldMs: 30_000 },
  memory: { severity: 1, settleMs: 2_000, heldMs: 30_000 },
  // A longer wait, because a needless election among slow disks could take very long.
  'slow-disk': { severity: 2, settleMs: 4_000, heldMs: 30_000 },
  // The processes of a cluster that starts are cut off until the others run.
  'cut-off': { severity: 2, settleMs: 10_000, heldMs: 0 },
}

/** The history of the causes of one node. */
export class Episodes {
  readonly #byCause = new Map<DegradationCause, { readonly beganMs: number; readonly lastMs: number }>()

  /** What the node tells the others. */
  get announced(): readonly DegradationCause[] {
    return degradationCauses.filter((cause) => this.#byCause.has(cause))
  }

  /** Takes the causes that the node has now. Returns those of them that have settled. */
  update(found: readonly DegradationCause[], nowMs: number): readonly DegradationCause[] {
    for (const [cause, { lastMs }] of this.#byCause)
      if (!found.includes(cause) && nowMs - lastMs >= traits[cause].heldMs) this.#byCause.delete(cause)
    return found.filter((cause) => {
      const beganMs = this.#byCause.get(cause)?.beganMs ?? nowMs
      this.#byCause.set(cause, { beganMs, lastMs: nowMs })
      return nowMs - beganMs >= traits[cause].settleMs
    })
  }
}

/** Returns the highest severity of the causes. 0: healthy. */
export function severityOf(causes: readonly DegradationCause[]): number {
  return Math.max(0, ...causes.map((cause) => traits[cause].severity))
}

/** Reads a gossip entry, such as `disk-space,slow-disk`. It ignores the causes of later versions. */
export function decodeCauses(text: string): readonly DegradationCause[] {
  const parts = text.split(',')
  return degradationCauses.filter((cause) => parts.includes(cause))
}
