// Decides whether a run begins, continues or is refused, from the progress marker that an earlier run left in the target.
import { counted, type PlanOptions } from './plan.ts'

export interface SavedSource {
  /** Names the saved content, and with it the order of its keys. */
  readonly source: string
  readonly savedAt: string
}

export interface UnfinishedRestore extends SavedSource {
  /** When the restore began. It also tells two restores of one source apart. */
  readonly begunMs: number
  /** It was begun with --replace. */
  readonly replaces: boolean
}

type Resumption = 'begin' | 'continue' | 'refuse'

/**
 * A marker of another source leads to `refuse`, because its position does not tell which keys of this source were delivered. Only
 * --replace may ignore that, because it asks for exactly the saved keys.
 */
export function resumptionOf(
  marker: UnfinishedRestore | undefined,
  { source, onConflict }: SavedSource & PlanOptions,
): Resumption {
  if (marker === undefined) return 'begin'
  if (onConflict === 'replace') return marker.source === source && marker.replaces ? 'continue' : 'begin'
  return marker.source === source ? 'continue' : 'refuse'
}

export function continuationText({ begunMs }: UnfinishedRestore, nowMs: number): string {
  const minutes = Math.max(Math.round((nowMs - begunMs) / 60_000), 0)
  const age = minutes < 120 ? counted(minutes, 'minute') : counted(Math.round(minutes / 60), 'hour')
  return `continues the restore that began ${age} ago, and leaves out the keys that it has delivered`
}

/** `markers` names the keys that hold the progress. */
export function otherRestoreText({ savedAt }: UnfinishedRestore, markers: string): string {
  return (
    `the target has an unfinished restore of another part or time, as of ${savedAt}. Complete it with its own command and ` +
    `--at. Or give it up, with --replace or by deleting ${markers}: keys that clients have deleted since can then come back`
  )
}

export function restartWarnings(
  marker: UnfinishedRestore | undefined,
  options: SavedSource & PlanOptions,
): readonly string[] {
  return marker !== undefined && resumptionOf(marker, options) === 'begin'
    ? [
        `this gives up the unfinished restore as of ${marker.savedAt}, and undoes what clients have done since`,
      ]
    : []
}

/** Returns the error text for a run whose marker is gone. */
export function lostProgressText(markers: string): string {
  return (
    `the progress of the restore is lost: ${markers} was deleted, or another restore has taken it over. ` +
    'A new restore also brings back the keys that clients have deleted meanwhile'
  )
}
