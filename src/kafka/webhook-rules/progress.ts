/**
 * The attempts for the next event of a webhook, stored in the metadata of its committed offset. So the next node knows how often
 * the event has failed, and users see why a webhook waits.
 */
export interface Progress {
  /** Failed attempts to deliver the next event. */
  readonly attempts: number
  /** The problem of the last attempt. Empty: none. */
  readonly problem: string
}

/** Offsets with longer metadata are refused. */
const problemLengthMax = 500

export function progressText({ attempts, problem }: Progress): string {
  return problem === '' ? 'ok' : `${attempts} failed: ${problem.slice(0, problemLengthMax)}`
}

/** Undefined if the offset was committed by somebody else, such as `quorate group reset`. */
export function readProgress(text: string): Progress | undefined {
  if (text === 'ok') return { attempts: 0, problem: '' }
  const [, attempts, problem = ''] = /^(\d{1,9}) failed: (.+)$/s.exec(text) ?? []
  return attempts === undefined ? undefined : { attempts: Number(attempts), problem }
}
