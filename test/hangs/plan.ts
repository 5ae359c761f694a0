// Draws the faults of a run. They are dealt from a shuffled deck, so a short run strikes every node and role in every way.
import type { SeededRandom } from '../../src/base/util/index.ts'

/** `freeze`: the node hangs and its network is silent, as with a paused VM. */
export const faultKinds = ['hang', 'cut-from-peers', 'cut-from-all', 'freeze'] as const
export type FaultKind = (typeof faultKinds)[number]

/** A node, or whichever has a role when the fault begins. Every node leads partitions. */
export type Victim = 'n1' | 'n2' | 'n3' | 'leader of keys' | 'leader of Redis'

export interface Target {
  readonly kind: FaultKind
  readonly victim: Victim
  /** Only this process of the node hangs. */
  readonly process?: 'main' | 'kafka-1' | 'redis-1'
}

export interface Fault extends Target {
  readonly durationMs: number
  /** Clients that are cut off too reach the node for so long. It then holds requests, and cannot see their clients give up. */
  readonly clientsLaterMs: number
}

const nodes = ['n1', 'n2', 'n3'] as const
const durationMsMin = 1_000
/** A node does not notice a much shorter freeze. */
const freezeMsMin = 2_500
const durationMsMax = 15_000
const clientsLaterMsMax = 800

export function deckOf(hasProcesses: boolean, kinds: readonly FaultKind[]): Target[] {
  const victims = [...nodes, 'leader of keys', 'leader of Redis'] as const
  const whole = kinds.flatMap((kind) => victims.map((victim) => ({ kind, victim })))
  if (!hasProcesses || !kinds.includes('hang')) return whole
  const hangsOf = (process: NonNullable<Target['process']>, ...leaders: Victim[]): Target[] =>
    [...nodes, ...leaders].map((victim) => ({ kind: 'hang', victim, process }))
  return [
    ...whole,
    ...hangsOf('main', 'leader of keys'),
    ...hangsOf('kafka-1'),
    ...hangsOf('redis-1', 'leader of Redis'),
  ]
}

export function drawFaults(random: SeededRandom, deck: readonly Target[], count: number): Fault[] {
  const faults: Fault[] = []
  const left: Target[] = []
  while (faults.length < count) {
    if (left.length === 0) left.push(...deck)
    for (const target of left.splice(random.between(0, left.length), 1)) {
      // Half of the faults last less than four seconds, where elections and the timeouts of clients race with their end.
      const leastMs = target.kind === 'freeze' ? freezeMsMin : durationMsMin
      const durationMs = Math.round(leastMs * (durationMsMax / leastMs) ** random.unit())
      faults.push({ ...target, durationMs, clientsLaterMs: random.between(0, clientsLaterMsMax) })
    }
  }
  return faults
}
