import type { MemberView } from '../../etcd/codec/index.ts'

/** Returns the liveness of a member for `--json`. */
export function livenessOf(seen: MemberView | undefined): object {
  if (seen === undefined) return {}
  const { state, stateSeconds, suspicionHundredths, startedMs, entries } = seen
  return {
    state,
    stateSeconds,
    suspicion: suspicionHundredths / 100,
    ...(startedMs > 0 && { started: new Date(startedMs).toISOString() }),
    tells: Object.fromEntries(entries.map(({ name, value }) => [name, value])),
  }
}

/** The columns STATE, SUSPICION and ZONE. */
export function livenessCells(seen: MemberView | undefined, coordinator: bigint): (string | undefined)[] {
  if (seen === undefined) return ['not seen yet', undefined, undefined]
  const { id, suspicionHundredths, entries } = seen
  return [
    `${stateText(seen)}${id === coordinator ? ', coordinates' : ''}`,
    (suspicionHundredths / 100).toFixed(1),
    entries.find(({ name }) => name === 'zone')?.value,
  ]
}

/** Returns the version and commit that the node has last advertised. */
export function buildOf(seen: MemberView | undefined): {
  readonly quorateVersion: string | undefined
  readonly quorateCommit: string | undefined
} {
  const advertised = new Map(seen?.entries.map(({ name, value }) => [name, value]))
  return { quorateVersion: advertised.get('version'), quorateCommit: advertised.get('commit') }
}

function stateText({ state, stateSeconds }: MemberView): string {
  if (state === 'unknown') return 'not seen yet'
  const time = timeText(stateSeconds)
  if (state === 'alive') return `alive for ${time}`
  if (state === 'suspected') return `no answer for ${time}`
  return `${state === 'left' ? 'stopped' : state} ${time} ago`
}

/** Formats a duration in the largest unit of which it has at least two. */
function timeText(seconds: number): string {
  if (seconds < 120) return `${seconds} s`
  if (seconds < 7_200) return `${Math.floor(seconds / 60)} min`
  return seconds < 172_800 ? `${Math.floor(seconds / 3_600)} h` : `${Math.floor(seconds / 86_400)} days`
}
